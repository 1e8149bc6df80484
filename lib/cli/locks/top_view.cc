#include "cli/locks/top_view.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/time.h"
#include "cli/listing.h"
#include "cli/report.h"
#include "cli/verdict.h"

namespace holdfast::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::ptrdiff_t kMostOldest = 1'000;  // More than fit on a screen.

// Returns how many locks there are, which nodes vote, and why the others do not.
std::vector<std::string> HeadLines(const AdminClient& admin, const OldestLocks& oldest) {
  std::vector<std::string> lines = {absl::StrCat(
      oldest.held(), oldest.held() == 1 ? " lock is held" : " locks are held",
      oldest.others() == 0 ? ""
                           : absl::StrCat("; ", oldest.others(),
                                          oldest.others() == 1 ? " other name has keys"
                                                               : " other names have keys"))};
  std::vector<NodeVote> missing;
  const std::vector<NodeStatus> nodes = admin.Nodes();
  std::vector<std::string> voters;  // Of one group.
  int seen = 0;
  for (const NodeStatus& node : nodes) {
    if (node.ready) voters.push_back(node.node);
    if (!node.ready) missing.push_back({node.node, node.vote, node.reason});
    if (++seen % admin.group_size() != 0) continue;
    lines.push_back(absl::StrCat(voters.size(), " of ", admin.group_size(),
                                 " nodes vote (quorum: ", admin.quorum(),
                                 voters.empty() ? ")" : "): ", absl::StrJoin(voters, ", ")));
    voters.clear();
  }
  for (const std::string& line : MissingLines(missing)) lines.push_back(line);
  return lines;
}

std::string AgeText(const LockVerdict& lock) {
  if (!lock.since) return "-";
  const auto age = std::chrono::system_clock::now() - *lock.since;
  return core::FormatDuration(
      std::max(std::chrono::floor<std::chrono::milliseconds>(age), std::chrono::milliseconds(0)));
}

}  // namespace

void OldestLocks::Add(const std::vector<LockVerdict>& locks) {
  for (const LockVerdict& lock : locks) {
    ++(lock.state == LockVerdict::State::kHeld ? held_ : others_);
  }
  locks_.insert(locks_.end(), locks.begin(), locks.end());
  if (locks_.size() > 4 * kMostOldest) Sort();
}

void OldestLocks::Sort() {
  const auto key = [](const LockVerdict& lock) {
    return std::tuple(!lock.since.has_value(), lock.since, std::string_view(lock.name));
  };
  std::sort(locks_.begin(), locks_.end(),
            [&](const LockVerdict& a, const LockVerdict& b) { return key(a) < key(b); });
  if (locks_.size() > kMostOldest) locks_.erase(locks_.begin() + kMostOldest, locks_.end());
}

std::vector<std::string> TopLines(const AdminClient& admin, const OldestLocks& oldest,
                                  std::size_t height) {
  std::vector<std::string> lines = HeadLines(admin, oldest);
  lines.emplace_back();
  const std::size_t used = lines.size() + 2;  // With the headings and the number of further locks.
  const std::size_t room = height > used ? height - used : 0;
  const std::size_t count = std::min(oldest.locks().size(), room);
  Rows rows = {LockHeadings()};
  rows[0][2] = "AGE";
  for (std::size_t i = 0; i < count; ++i) {
    rows.push_back(LockRow(oldest.locks()[i]));
    rows.back()[2] = AgeText(oldest.locks()[i]);
  }
  for (const auto line : absl::StrSplit(Table(rows, ""), '\n', absl::SkipEmpty())) {
    lines.emplace_back(line);
  }
  const std::size_t more = oldest.held() + oldest.others() - count;
  if (more > 0) lines.push_back(absl::StrCat("... and ", more, " more"));
  return lines;
}

nlohmann::ordered_json TopAsJson(const AdminClient& admin, const OldestLocks& oldest) {
  Json voters = Json::array();
  for (const NodeStatus& node : admin.Nodes()) {
    voters.push_back({{"node", node.node}, {"votes", node.ready}, {"reason", node.reason}});
  }
  Json locks = Json::array();
  for (const LockVerdict& lock : oldest.locks()) locks.push_back(LockAsJson(lock));
  return {{"held", oldest.held()},
          {"others", oldest.others()},
          {"quorum", admin.quorum()},
          {"nodes", std::move(voters)},
          {"locks", std::move(locks)}};
}

}  // namespace holdfast::cli
