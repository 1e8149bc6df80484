#include "cli/locks/listing.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <ctime>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/duration.h"
#include "cli/exit_codes.h"
#include "cli/hints.h"
#include "cli/holders.h"
#include "cli/report.h"
#include "cli/verdict.h"
#include "holdfast/errors.h"
#include "holdfast/nodes.h"

namespace holdfast::cli {
namespace {

constexpr std::size_t kWidestColumn = 40;

std::string FormatTime(const std::tm& time, const char* format) {
  char text[32];
  return {text, std::strftime(text, sizeof text, format, &time)};
}

std::time_t SecondsOf(const ListedLock& lock) {
  return std::chrono::duration_cast<std::chrono::seconds>(lock.since->time_since_epoch()).count();
}

// Returns the nodes in the form that tells the exit code.
std::vector<NodeStatus> StatusesOf(const KeyNodeGroup& group) {
  std::vector<NodeStatus> statuses;
  for (const KeyNode& node : group.nodes) {
    const bool denied = node.failure.code() == absl::StatusCode::kPermissionDenied;
    NodeStatus& status = statuses.emplace_back();
    status.ready = node.failure.ok();
    if (status.ready) status.vote = Vote::kGranted;
    if (denied) status.vote = Vote::kDenied;
  }
  return statuses;
}

absl::Status CheckGroup(const KeyNodeGroup& group) {
  const auto quorum = static_cast<std::size_t>(group.quorum);
  const auto answered = std::count_if(group.nodes.begin(), group.nodes.end(),
                                      [](const KeyNode& node) { return node.failure.ok(); });
  if (std::cmp_greater_equal(answered, quorum)) return absl::OkStatus();
  return WithExitCode(absl::UnavailableError(absl::StrCat(
                          "only ", answered, " of ", group.nodes.size(),
                          group.nodes.size() == 1 ? " node" : " nodes", " answered, and ", quorum,
                          quorum == 1 ? " is needed" : " are needed")),
                      ExitCodeOf(StatusesOf(group), quorum));
}

// Returns why a node did not answer or does not vote.
std::string ReasonOf(const KeyNode& node) {
  if (!node.status.ready) return Printable(node.status.reason);
  const std::string reason(node.failure.message());
  return Printable(std::string(absl::StripPrefix(reason, node.name + ": ")));
}

}  // namespace

void AddPattern(CLI::App& app, std::string& pattern) {
  app.add_option("PATTERN", pattern,
                 "Names to show, with * for any text, ? for any character and [ab] for one of "
                 "several (default: all)")
      ->check([](const std::string& text) { return text.empty() ? "must not be empty" : ""; }, "",
              "");
}

std::vector<std::string> LockHeadings() {
  return {"NAME", "HOLDER", "SINCE", "LEFT", "FENCE", "NOTE"};
}

std::vector<std::string> LockRow(const ListedLock& lock) {
  const std::string holder = lock.holder.empty() ? "(no name)" : Printable(lock.holder);
  return {Printable(lock.name),
          lock.state == Verdict::State::kHeld ? holder : "-",
          SinceText(lock),
          LeftText(lock),
          lock.fence == 0 ? "-" : absl::StrCat(lock.fence),
          lock.holders.count > 0 ? OwnersText(lock.holders) : lock.note};
}

std::string SinceText(const ListedLock& lock) {
  if (!lock.since) return "-";
  const std::time_t seconds = SecondsOf(lock);
  std::tm time{};
  localtime_r(&seconds, &time);
  return FormatTime(time, "%Y-%m-%d %H:%M:%S");
}

std::string LeftText(const ListedLock& lock) {
  return lock.remaining ? core::FormatDuration(*lock.remaining) : "never ends";
}

nlohmann::ordered_json LockAsJson(const ListedLock& lock) {
  nlohmann::ordered_json json = {{"name", lock.name},       {"state", StateName(lock.state)},
                                 {"holder", nullptr},       {"since", nullptr},
                                 {"remaining_ms", nullptr}, {"fence", nullptr},
                                 {"note", lock.note}};
  if (lock.state == Verdict::State::kHeld) json["holder"] = lock.holder;
  if (lock.remaining) json["remaining_ms"] = lock.remaining->count();
  if (lock.fence != 0) json["fence"] = lock.fence;
  AddHoldersToJson(lock.holders, lock.state == Verdict::State::kHeld, json);
  if (!lock.since) return json;
  const std::time_t seconds = SecondsOf(lock);
  std::tm time{};
  gmtime_r(&seconds, &time);
  json["since"] = FormatTime(time, "%Y-%m-%dT%H:%M:%SZ");
  return json;
}

std::string GrowingTable::Add(const std::vector<std::vector<std::string>>& rows) {
  for (const auto& row : rows) {
    widths_.resize(std::max(widths_.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i) {
      widths_[i] = std::max(widths_[i], std::min(row[i].size(), kWidestColumn));
    }
  }
  std::string text;
  for (const auto& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      text += row[i];
      text.append(row[i].size() < widths_[i] ? widths_[i] - row[i].size() + 2 : 2, ' ');
    }
    text.erase(text.find_last_not_of(' ') + 1);
    text += '\n';
  }
  return text;
}

absl::Status CheckQuorum(const KeyNodes& nodes) {
  for (const KeyNodeGroup& group : nodes.groups()) {
    absl::Status status = CheckGroup(group);
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

void TellMissing(const KeyNodes& nodes) {
  std::set<std::string> hints;
  for (const KeyNodeGroup& group : nodes.groups()) {
    for (const KeyNode& node : group.nodes) {
      if (node.failure.ok() && node.status.ready) continue;
      const std::string reason = ReasonOf(node);
      Say(absl::StrCat(node.name,
                       node.failure.ok() ? " does not vote: " : " is left out: ", reason));
      hints.insert(HintFor(reason));
    }
  }
  hints.erase("");
  for (const std::string& hint : hints) Say(hint);
}

}  // namespace holdfast::cli
