// `holdfast watch`: a line for each lock that is taken or let go.
#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <ranges>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "base/status.h"
#include "cli/common/admin_client.h"
#include "cli/common/app.h"
#include "cli/common/exit_codes.h"
#include "cli/common/lock_text.h"
#include "cli/common/report.h"

namespace holdfast::cli {
namespace {

struct WatchCommand {
  CommonOptions common;
  std::string pattern = "*";
};

constexpr std::chrono::milliseconds kPause{500};

bool HaveSameHolders(const LockVerdict& a, const LockVerdict& b) {
  return a.holder == b.holder && a.fence == b.fence &&
         std::ranges::equal(a.leases, b.leases,
                            [](const auto& x, const auto& y) { return x.id == y.id; });
}

std::vector<std::string> ChangeRow(LockVerdict lock) {
  std::string holder = lock.holder.empty() ? NoteOf(lock) : Printable(lock.holder);
  if (!lock.leases.empty()) holder += ": " + OwnersText(lock);
  // The time of the oldest holder does not tell when another one came or went.
  if (lock.holders > 0) {
    lock.since = std::chrono::floor<std::chrono::microseconds>(std::chrono::system_clock::now());
  }
  return {SinceText(lock), Printable(lock.name), IsTaken(lock) ? holder : "free"};
}

class LockWatch {
 public:
  LockWatch(const BlockingClient& client, const WatchCommand& command)
      : client_(client), pattern_(command.pattern), json_(command.common.json) {}

  // Returns the exit code, if too few nodes answer at the start or the output cannot be written.
  // Otherwise a signal ends the program.
  CommandResult Run() {
    for (bool first = true;; first = false) {
      const auto start = std::chrono::steady_clock::now();
      Locks taken;
      const auto last = SurveyLocks(client_, pattern_, [&](const std::vector<LockVerdict>& locks) {
        for (const LockVerdict& lock : locks) Note(lock, taken);
        return true;
      });
      if (first && !last.ok()) return ReportMissing(last.status());
      if (last.ok() == blind_) {
        blind_ = !last.ok();
        const absl::Status quorum = ReportMissing(last.status());
        PrintStderr(blind_ ? std::string(quorum.message()) : "the locks can be read again");
      }
      if (!blind_) WarnIfChanged(last->missing);
      if (!blind_ && !PrintChanges(std::move(taken))) return kExitSystem;
      std::this_thread::sleep_for(PauseAfter(start, kPause));
    }
  }

 private:
  using Locks = std::map<std::string, LockVerdict>;

  void WarnIfChanged(const std::vector<NodeVote>& missing) {
    const auto same = [](const auto& a, const auto& b) { return a.node == b.node; };
    if (!std::ranges::equal(missing, missing_, same)) WarnAboutMissing(missing);
    missing_ = missing;
  }

  // A lock on which the nodes do not agree yet stays what it was.
  void Note(const LockVerdict& lock, Locks& taken) const {
    const auto known = taken_.find(lock.name);
    if (IsTaken(lock)) {
      taken.emplace(lock.name, lock);
    } else if (lock.state != LockVerdict::State::kFree && known != taken_.end()) {
      taken.insert(*known);
    }
  }

  bool PrintChanges(Locks taken) {
    std::vector<LockVerdict> changes;
    for (const auto& [name, lock] : taken_) {
      if (taken.contains(name)) continue;
      changes.push_back({.name = name,
                         .state = LockVerdict::State::kFree,
                         .since = std::chrono::floor<std::chrono::microseconds>(
                             std::chrono::system_clock::now())});
    }
    for (const auto& [name, lock] : taken) {
      const auto before = taken_.find(name);
      const bool same = before != taken_.end() && HaveSameHolders(before->second, lock);
      if (!same) changes.push_back(lock);
    }
    taken_ = std::move(taken);
    return changes.empty() || Print(TextOf(changes));
  }

  std::string TextOf(const std::vector<LockVerdict>& changes) {
    if (!json_) {
      return table_.Add(changes | std::views::transform(ChangeRow) |
                        std::ranges::to<std::vector>());
    }
    std::string lines;
    for (const LockVerdict& lock : changes) lines += JsonLine(LockAsJson(lock));
    return lines;
  }

  const BlockingClient& client_;
  const std::string& pattern_;
  const bool json_;
  bool blind_ = false;  // Too few nodes answer.
  std::vector<NodeVote> missing_;
  Locks taken_;
  GrowingTable table_;
};

CommandResult WatchLocks(const WatchCommand& command) {
  ASSIGN_OR_RETURN(const auto admin, AdminClient::Open(command.common, AdminClient::Access::kRead));
  return LockWatch(admin.client, command).Run();
}

}  // namespace

Command AddWatch(CLI::App& app) {
  CLI::App* const sub =
      app.add_subcommand("watch", "Poll the locks, and print a line for each change");
  const auto command = std::make_shared<WatchCommand>();
  AddPattern(*sub, command->pattern);
  AddCommonOptions(*sub, command->common);
  sub->footer(
      "First prints the locks that are currently held, and then polls twice per second. A lock "
      "that is held for less than half a second may be missed. Press Ctrl-C to quit.\n"
      "Example:\n"
      "  holdfast watch 'order:*'");
  return {sub, [command] { return WatchLocks(*command); }};
}

}  // namespace holdfast::cli
