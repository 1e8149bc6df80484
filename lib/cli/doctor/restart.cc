#include "cli/doctor/restart.h"

#include <algorithm>
#include <optional>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "base/time.h"
#include "cli/common/connect.h"
#include "cli/common/exit_codes.h"
#include "cli/common/lock_text.h"
#include "cli/common/report.h"
#include "lock/core/failure.h"

namespace holdfast::cli {
namespace {

using RestartState = RestartCheck::State;
using Leftover = RestartCheck::Leftover;

std::string HowToRemove(const Leftover& leftover) {
  const std::string name = NameForShell(leftover.name);
  if (!leftover.holder) return "To remove it, run: holdfast break " + name;
  return absl::StrCat("To remove it, repeat holdfast release ", name,
                      " with the old token. Without that token, wait until the name is free, and "
                      "run holdfast break: now it would remove the lock of ",
                      HolderText(*leftover.holder), ".");
}

std::string LeftoverText(const Leftover& leftover) {
  const std::string name = Printable(leftover.name);
  const std::string owner = HolderText(leftover.owner);
  const std::string nodes = absl::StrJoin(leftover.nodes, ", ");
  if (!leftover.is_certain) {
    return absl::StrCat("\n    ", name, ": perhaps held by ", owner, ", who has a key on ", nodes,
                        ". Check again when all nodes vote.");
  }
  return absl::StrCat(
      "\nwarning: ", name, ": a leftover key of ", owner, " is on ", nodes, " (",
      leftover.remaining ? core::FormatDuration(*leftover.remaining) + " left" : "never ends",
      "), so the name cannot be granted there. A release has missed that key, or the other "
      "servers have lost the lock.\n    ",
      HowToRemove(leftover));
}

// Describes the first few leftover keys, and how to remove those that are certain. Each line begins
// with a line end.
std::string LeftoversText(std::vector<Leftover> leftovers) {
  constexpr std::size_t kMostDescribed = 5;
  const auto forbids_restart = [](const Leftover& leftover) { return leftover.forbids_restart; };
  std::ranges::stable_partition(leftovers, forbids_restart);
  const std::size_t more = leftovers.size() - std::min(leftovers.size(), kMostDescribed);
  leftovers.resize(leftovers.size() - more);
  std::string text;
  for (const Leftover& leftover : leftovers) text += LeftoverText(leftover);
  if (more > 0) absl::StrAppend(&text, "\n    ... and ", more, " more, which --json lists");
  return text;
}

nlohmann::ordered_json LeftoversAsJson(const std::vector<Leftover>& leftovers) {
  auto all = nlohmann::ordered_json::array();
  for (const Leftover& leftover : leftovers) {
    nlohmann::ordered_json json = {{"name", leftover.name},
                                   {"owner", leftover.owner},
                                   {"nodes", leftover.nodes},
                                   {"remaining_ms", nullptr},
                                   {"holder", nullptr},
                                   {"certain", leftover.is_certain},
                                   {"forbids_restart", leftover.forbids_restart}};
    if (leftover.remaining) json["remaining_ms"] = leftover.remaining->count();
    if (leftover.holder) json["holder"] = *leftover.holder;
    all.push_back(std::move(json));
  }
  return all;
}

const char* RestartStateName(RestartState state) {
  switch (state) {
    case RestartState::kSafe:
      return "safe";
    case RestartState::kNever:
      return "never";
    case RestartState::kNodes:
      return "nodes";
    case RestartState::kLocks:
      return "locks";
    case RestartState::kUnknown:
      break;
  }
  return "unknown";
}

std::string OwnerAtRisk(const LockVerdict& lock) {
  if (lock.state != LockVerdict::State::kHeld) return NoteOf(lock);
  const auto lease =
      std::ranges::find_if(lock.leases, [](const auto& each) { return each.without_spare; });
  return "held by " + HolderText(lease == lock.leases.end() ? lock.holder : lease->owner) +
         KeptClause(lock);
}

std::string AdviceForLocks(const std::vector<LockVerdict>& locks) {
  const auto is_kept = [](const LockVerdict& lock) { return lock.kept_until.has_value(); };
  const bool has_kept = std::ranges::any_of(locks, is_kept);
  std::string text;
  if (has_kept) {
    text =
        "\n    Nobody repairs a kept lock after its holder has exited. Until it ends or is "
        "released,"
        "\n    restart only servers that lack it (holdfast inspect NAME shows them), or that keep "
        "their data.";
  }
  if (std::ranges::all_of(locks, is_kept)) return text;
  return absl::StrCat(text, "\n    Wait until ", has_kept ? "the other" : "these",
                      " locks are repaired or released."
                      "\n    Locks that are extended by token are not repaired.");
}

// Returns lines that each begin with a line end.
std::string KeptLocksWarning(const RestartCheck& check) {
  const std::size_t count = check.kept_locks_at_risk;
  if (count == 0) return "";
  std::string text = absl::StrCat(
      "\nwarning: ", count, count == 1 ? " kept lock" : " kept locks",
      " will stop a rolling restart halfway if servers restart without their data, because nobody "
      "repairs a kept lock:");
  for (const LockVerdict& lock : check.kept_locks) {
    absl::StrAppend(&text, "\n    ", Printable(lock.name), ": ", OwnerAtRisk(lock));
  }
  const std::size_t more = count - check.kept_locks.size();
  if (more > 0) absl::StrAppend(&text, "\n    ... and ", more, " more");
  return text +
         "\n    Begin when no lock is kept, or first turn on appendonly on all servers "
         "(docs/advanced/servers.md, Server settings).";
}

std::string RestartAnswer(const RestartCheck& check) {
  if (check.state == RestartState::kSafe) {
    return check.on_cluster ? "one master may be failed over now; restart only replicas"
                            : "one server may be restarted now";
  }
  const char* answer = "not yet";
  if (check.state == RestartState::kNever) answer = "would interrupt locks";
  if (check.state == RestartState::kUnknown) answer = "cannot tell whether it is safe";
  return absl::StrCat(answer, ": ", Printable(check.reason));
}

nlohmann::ordered_json LocksAsJson(const std::vector<LockVerdict>& locks) {
  auto json = nlohmann::ordered_json::array();
  for (const LockVerdict& lock : locks) json.push_back(LockAsJson(lock));
  return json;
}

std::string RestartAdvice(const RestartCheck& check, bool with_nodes) {
  std::string text;
  if (check.state == RestartState::kSafe) return text;
  if (check.state == RestartState::kNever && check.on_cluster) {
    return "\n    Fail over at a quiet time, because locks pause afterwards "
           "(docs/advanced/cluster.md, Restarting a cluster).";
  }
  if (check.state == RestartState::kNever) {
    return "\n    Restart at a quiet time. Locks continue during a restart only with three or more "
           "servers, and a quorum that does not need all of them.";
  }
  if (with_nodes) {
    for (const std::string& line : MissingLines(check.missing)) text += "\n    " + line;
    text += RemedyLines(core::RemediesOf(check.missing));
  }
  if (absl::IsDeadlineExceeded(check.error)) {
    return "\n    holdfast doctor --can-restart has no such limit.";
  }
  if (check.state == RestartState::kUnknown) {
    return text + "\n    Check the login, the settings, and the ACL permission +scan.";
  }
  if (check.state == RestartState::kNodes) {
    const auto waits = [](const NodeVote& node) { return node.vote == Vote::kQuarantined; };
    if (std::ranges::all_of(check.missing, waits)) return text + "\n    Wait until the nodes vote.";
    if (std::ranges::contains(check.missing, NodeCause::kTooFewReplicas, &NodeVote::cause)) {
      return text + "\n    Bring back the missing replicas, and wait until the nodes vote.";
    }
    if (check.on_cluster) {
      return text + "\n    Wait until the seats vote. If a server is down, start it.";
    }
    return text + "\n    Start the servers that are down, and wait until the nodes vote.";
  }
  for (const LockVerdict& lock : check.locks) {
    absl::StrAppend(&text, "\n    ", Printable(lock.name), ": ", OwnerAtRisk(lock));
  }
  return text + AdviceForLocks(check.locks);
}

// kExitNotObtained means that waiting may help.
int RestartExitCode(const RestartCheck& check) {
  if (check.state == RestartState::kSafe) return kExitOk;
  if (check.state == RestartState::kNever || absl::IsFailedPrecondition(check.error)) {
    return kExitConfig;
  }
  return absl::IsPermissionDenied(check.error) ? kExitDenied : kExitNotObtained;
}

// A restarted server refuses the times before its restart. This is only a warning, because with
// many jobs some run is nearly always waiting.
void WarnAboutWaitingRuns(const std::vector<JobRecord>& jobs) {
  constexpr std::size_t kMostNamed = 5;
  constexpr std::chrono::seconds kUsualDelay{3};
  std::vector<std::string> names;
  for (const JobRecord& job : jobs) {
    if (!job.schedule || !job.schedule->due || job.paused_since) continue;
    const JobRecord::Time due = *job.schedule->due;
    const bool waits = std::chrono::abs(due - job.read_at) > kUsualDelay;
    if (waits && due - job.schedule->delay <= job.read_at) names.push_back(job.name);
  }
  if (names.empty()) return;
  const std::size_t more = names.size() - std::min(names.size(), kMostNamed);
  names.resize(names.size() - more);
  PrintStderr(
      absl::StrCat("warning: these jobs have a run that is waiting for its spread, another run or ",
                   "a scheduler: ", absl::StrJoin(names, ", "),
                   more > 0 ? absl::StrCat(" and ", more, " more") : "",
                   ". Such a run is lost if most servers lose their data before it starts"));
}

// Jobs without a running scheduler have nobody else to copy their pauses and histories to a server
// that has lost them. If that fails for a passing reason, the restart is not safe yet.
void SyncJobsBeforeRestart(const BlockingClient& client, RestartCheck& check) {
  const auto warn = [](const std::string& why) {
    PrintStderr(
        "warning: the pauses and histories of jobs were not copied to all servers, so a restart "
        "may lose them: " +
        why + ". Run this check as a user who may take locks and run SCAN (+scan)");
  };
  const absl::StatusOr<JobList> synced = client.SyncJobs();
  const absl::Status& error = synced.status();
  if (absl::IsPermissionDenied(error) || absl::IsFailedPrecondition(error)) {
    return warn(Brief(error));
  }
  if (!synced.ok()) {
    check.state = RestartState::kUnknown;
    check.reason = "the records of jobs could not be copied: " + Brief(error);
    check.error = error;
    return;
  }
  WarnAboutWaitingRuns(synced->jobs);
  for (const NodeVote& node : synced->missing) {
    // The check has found the restart safe without these nodes.
    if (std::ranges::contains(check.missing, node.node, &NodeVote::node)) continue;
    if (node.vote == Vote::kDenied) {
      warn(absl::StrCat(node.node, ": ", Printable(node.reason)));
      continue;
    }
    check.state = RestartState::kNodes;
    check.reason = "a node failed while the records of jobs were copied";
    check.missing.push_back(node);
  }
}

}  // namespace

std::string RestartText(const RestartCheck& check, bool with_nodes) {
  return absl::StrCat("restart: ", RestartAnswer(check), RestartAdvice(check, with_nodes),
                      LeftoversText(check.leftovers), KeptLocksWarning(check));
}

nlohmann::ordered_json RestartAsJson(const RestartCheck& check) {
  auto missing = nlohmann::ordered_json::array();
  for (const NodeVote& node : check.missing) {
    missing.push_back({{"node", node.node}, {"reason", node.reason}});
  }
  return {{"safe", check.state == RestartState::kSafe},
          {"state", RestartStateName(check.state)},
          {"reason", check.reason},
          {"missing", std::move(missing)},
          {"locks_without_spare", check.locks_without_spare},
          {"locks", LocksAsJson(check.locks)},
          {"leftovers", LeftoversAsJson(check.leftovers)},
          {"kept_locks_at_risk", check.kept_locks_at_risk},
          {"kept_locks", LocksAsJson(check.kept_locks)}};
}

CommandResult AwaitRestart(const CommonOptions& common, std::chrono::milliseconds wait) {
  using std::chrono::milliseconds;
  const auto start = std::chrono::steady_clock::now();
  ASSIGN_OR_RETURN(auto made, MakeClientOptions(common));
  made.new_installation = false;  // It would admit a restarted server without its quarantine.
  ASSIGN_OR_RETURN(const auto client, OpenBlockingClient(common, std::move(made)));
  RestartCheckOptions options;
  std::optional<RestartState> told;
  while (true) {
    ASSIGN_OR_RETURN(auto check, client.CheckRestart(options));
    if (check.state == RestartState::kSafe) SyncJobsBeforeRestart(client, check);
    const int code = RestartExitCode(check);
    const milliseconds left =
        wait - std::chrono::floor<milliseconds>(std::chrono::steady_clock::now() - start);
    if (code != kExitNotObtained || left.count() <= 0) {
      const bool printed = common.json ? PrintJson({{"restart", RestartAsJson(check)}})
                                       : Print(RestartText(check) + "\n");
      return printed ? code : kExitSystem;
    }
    if (std::exchange(told, check.state) != check.state) PrintStderr(RestartText(check));
    // The first check of the locks is short, so that the user learns soon what the wait is for.
    if (check.state == RestartState::kLocks) options.patience = left;
    std::this_thread::sleep_for(std::min(left, milliseconds(250)));
  }
}

}  // namespace holdfast::cli
