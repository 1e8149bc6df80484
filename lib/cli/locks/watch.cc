// `holdfast watch`: a line for each lock that is taken or let go.
#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "cli/app.h"
#include "cli/exit_codes.h"
#include "cli/holders.h"
#include "cli/locks/key_nodes.h"
#include "cli/locks/listed_lock.h"
#include "cli/locks/listing.h"
#include "cli/locks/survey.h"
#include "cli/report.h"
#include "cli/verdict.h"

namespace holdfast::cli {
namespace {

struct WatchCommand {
  CommonOptions common;
  std::string pattern = "*";
};

constexpr std::chrono::milliseconds kPause{500};

bool IsTaken(const ListedLock& lock) {
  return lock.state == Verdict::State::kHeld || lock.state == Verdict::State::kForeign;
}

bool HaveSameHolders(const ListedLock& a, const ListedLock& b) {
  const std::vector<Holder>& ours = a.holders.listed;
  const std::vector<Holder>& theirs = b.holders.listed;
  return a.holder == b.holder && a.fence == b.fence &&
         std::equal(ours.begin(), ours.end(), theirs.begin(), theirs.end(),
                    [](const Holder& x, const Holder& y) { return x.nonce == y.nonce; });
}

std::vector<std::string> ChangeRow(ListedLock lock) {
  std::string holder = lock.holder.empty() ? lock.note : Printable(lock.holder);
  if (!lock.holders.listed.empty()) holder += ": " + OwnersText(lock.holders);
  // The time of the oldest holder does not tell when another one came or went.
  if (lock.holders.count > 0) {
    lock.since = std::chrono::floor<std::chrono::microseconds>(std::chrono::system_clock::now());
  }
  return {SinceText(lock), Printable(lock.name), IsTaken(lock) ? holder : "free"};
}

class LockWatch {
 public:
  LockWatch(KeyNodes& nodes, const WatchCommand& command)
      : nodes_(nodes), pattern_(command.pattern), json_(command.common.json) {}

  // Returns the exit code, if the output cannot be written. Otherwise a signal ends the program.
  int Run() {
    while (true) {
      const auto start = std::chrono::steady_clock::now();
      nodes_.Refresh();
      if (!Look()) return kExitSystem;
      nodes_.RunFor(PauseAfter(start, kPause));
    }
  }

 private:
  using Locks = std::map<std::string, ListedLock>;

  bool Look() {
    Locks taken;
    SurveyLocks(nodes_, pattern_, [&](const std::vector<ListedLock>& locks) {
      for (const ListedLock& lock : locks) Note(lock, taken);
      return true;
    });
    const absl::Status quorum = CheckQuorum(nodes_);
    if (quorum.ok() == blind_) {
      blind_ = !quorum.ok();
      Say(blind_ ? std::string(quorum.message()) : "enough nodes answer again");
    }
    return blind_ || Tell(std::move(taken));
  }

  // A lock on which the nodes do not agree yet stays what it was.
  void Note(const ListedLock& lock, Locks& taken) const {
    const auto known = taken_.find(lock.name);
    if (IsTaken(lock)) {
      taken.emplace(lock.name, lock);
    } else if (lock.state != Verdict::State::kFree && known != taken_.end()) {
      taken.insert(*known);
    }
  }

  bool Tell(Locks taken) {
    std::vector<ListedLock> changes;
    for (const auto& [name, lock] : taken_) {
      if (taken.contains(name)) continue;
      changes.push_back({.name = name,
                         .state = Verdict::State::kFree,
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

  std::string TextOf(const std::vector<ListedLock>& changes) {
    if (!json_) {
      std::vector<std::vector<std::string>> rows;
      for (const ListedLock& lock : changes) rows.push_back(ChangeRow(lock));
      return table_.Add(rows);
    }
    std::string lines;
    for (const ListedLock& lock : changes) lines += JsonLine(LockAsJson(lock));
    return lines;
  }

  KeyNodes& nodes_;
  const std::string& pattern_;
  const bool json_;
  bool blind_ = false;  // Too few nodes answer.
  Locks taken_;
  GrowingTable table_;
};

int WatchLocks(const WatchCommand& command) {
  auto nodes = KeyNodes::Open(command.common);
  if (!nodes.ok()) return ReportError(nodes.status(), command.common.json);
  const absl::Status quorum = CheckQuorum(*nodes);
  if (!quorum.ok()) return ReportError(quorum, command.common.json);
  return LockWatch(*nodes, command).Run();
}

}  // namespace

Command AddWatch(CLI::App& app) {
  CLI::App* const sub =
      app.add_subcommand("watch", "Print a line for each lock that is taken or let go");
  const auto command = std::make_shared<WatchCommand>();
  AddPattern(*sub, command->pattern);
  AddCommonOptions(*sub, command->common);
  sub->footer(
      "Begins with the locks that are held now. Looks twice a second, so a lock that is held for a "
      "shorter time may be missed. Ctrl-C ends it.\n"
      "  holdfast watch 'order:*'");
  return {sub, [command] { return WatchLocks(*command); }};
}

}  // namespace holdfast::cli
