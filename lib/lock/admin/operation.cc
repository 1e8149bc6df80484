#include "lock/admin/operation.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/glob.h"
#include "base/status.h"
#include "lock/core/failure.h"
#include "scripts/scripts.h"

namespace holdfast::admin {
namespace {

// The elements of the reply of scan.lua.
struct ScanReply {
  static constexpr std::size_t kCursor = 0;
  static constexpr std::size_t kKeys = 1;
  static constexpr std::size_t kNameOffset = 2;  // The number of bytes before the name in each key.
  // 1 if the keys come from the guard's shadows (E11). The script has not applied the pattern then.
  static constexpr std::size_t kIsUnfiltered = 3;
};

}  // namespace

void Operation::Send(int group, core::Query query, core::QueryDone done) {
  auto record = [self = shared_from_this(), group,
                 done = std::move(done)](core::QueryResult result) mutable {
    self->RecordAnswers(group, result);
    done(std::move(result));
  };
  Post(group, [this, group, query = std::move(query), record = std::move(record)](
                  core::Engine& engine, core::TimePoint now) mutable {
    query.nodes = query.nodes - groups_[group].failed_nodes;
    engine.Run(std::move(query), std::move(record), now);
  });
}

// Records which nodes have failed the query, and which have answered but may not vote.
void Operation::RecordAnswers(int group_index, const core::QueryResult& result) {
  GroupStatus& group = groups_[group_index];
  // A result has no nodes if an exception has closed the client. Then all nodes count as failed.
  if (result.nodes.empty()) group.failed_nodes = core::NodeSet::First(core::kMaxNodes);
  group.quorum = std::max({group.quorum, result.quorum, 1});
  group.votes.resize(std::max(group.votes.size(), result.nodes.size()));
  for (int node = 0; node < std::ssize(result.nodes); ++node) {
    if (group.failed_nodes.test(node)) continue;
    const core::QueryAnswer& answer = result.nodes[node];
    const NodeStatus& status = answer.status;
    NodeVote& vote = group.votes[node];
    vote = {status.node, answer.vote, status.ready ? answer.reason : status.reason};
    vote.cause = status.ready ? answer.cause : status.cause;
    vote.remedies = status.ready ? answer.remedies : status.remedies;
    // kGranted means that the script has run, and kPending that the node was not asked.
    const bool has_failed = answer.vote != Vote::kGranted && answer.vote != Vote::kPending;
    if (has_failed) {
      group.failed_nodes.set(node);
    } else if (status.ready || status.vote == Vote::kRefused || !answer.connected) {
      vote.vote = status.vote;
    } else {
      vote.vote = Vote::kQuarantined;
    }
  }
}

std::vector<NodeVote> Operation::MissingNodes() const {
  std::vector<NodeVote> missing;
  for (const auto& [index, group] : groups_) {
    for (const NodeVote& vote : group.votes) {
      if (vote.vote != Vote::kGranted) missing.push_back(vote);
    }
  }
  return missing;
}

absl::Status Operation::CheckQuorumAnswered(std::string_view subject,
                                            std::string_view summary) const {
  for (const auto& [index, group] : groups_) {
    const int node_count = static_cast<int>(group.votes.size());
    const int answered_count = (core::NodeSet::First(node_count) - group.failed_nodes).count();
    if (answered_count >= group.quorum) continue;
    RETURN_IF_ERROR(client_.CheckOpen());
    const auto denied_count = std::ranges::count_if(
        group.votes, [](const auto& vote) { return vote.vote == Vote::kDenied; });
    const bool lacks_permissions = denied_count > 0 && node_count - denied_count < group.quorum;
    Failure failure = {.kind = lacks_permissions ? Failure::Kind::kOther : Failure::Kind::kNoQuorum,
                       .summary = node_count == 1 ? "the server cannot be read"
                                                  : absl::StrCat("only ", answered_count, " of ",
                                                                 node_count, " nodes replied, and ",
                                                                 group.quorum, " are needed"),
                       .votes = MissingNodes()};
    if (!summary.empty()) failure.summary = summary;
    return core::MakeFailure(subject, failure);
  }
  return absl::OkStatus();
}

void Operation::ScanNext(Scanned scanned, const std::string& pattern,
                         absl::AnyInvocable<void(NamePage)> done) {
  const Scan scan = std::move(scans_.front());
  scans_.pop_front();
  auto on_page = [this, pattern, page = NamePage{scan.group, scan.node},
                  done = std::move(done)](const core::QueryResult& result) mutable {
    const Reply reply = result.nodes.empty() ? Reply() : result.nodes[page.node].reply;
    const auto name_offset = static_cast<std::size_t>(reply[ScanReply::kNameOffset].integer());
    for (const Reply& key : reply[ScanReply::kKeys]) {
      if (key.text().size() >= name_offset) page.names.emplace_back(key.text().substr(name_offset));
    }
    if (reply[ScanReply::kIsUnfiltered].integer() == 1) {
      std::erase_if(page.names,
                    [&](const std::string& name) { return !core::MatchesGlob(pattern, name); });
    }
    const Reply cursor = reply[ScanReply::kCursor];
    const bool has_more_pages = cursor.is_string() && cursor.text() != kInitialCursor;
    if (has_more_pages) {
      scans_.push_back({page.group, page.node, std::string(cursor.text())});
    } else if (page.node == 0) {
      // The group's first node is done. Its other nodes follow, and the next group's first node.
      for (int node = 1; node < std::ssize(result.nodes); ++node) {
        scans_.push_back({page.group, node, kInitialCursor});
      }
      if (page.group + 1 < client_.group_count()) {
        scans_.push_back({.group = page.group + 1, .node = 0, .cursor = kInitialCursor});
      }
    }
    done(std::move(page));
  };
  const bool scans_jobs = scanned == Scanned::kJobs;
  const std::string key_start =
      std::string(scans_jobs ? core::kRunRecordsPrefix : "") + key_prefix();
  Send(scan.group,
       {.script = &core::kScanScript,
        .keys = {key_start},
        .arguments = {scan.cursor, pattern, scans_jobs ? "jobs" : "locks"},
        .nodes = core::NodeSet().set(scan.node)},
       std::move(on_page));
}

}  // namespace holdfast::admin
