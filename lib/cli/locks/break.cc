// `holdfast break`: removes a lock whose holder is gone.
#include <unistd.h>

#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/remedies.h"
#include "base/status.h"
#include "cli/common/admin_client.h"
#include "cli/common/app.h"
#include "cli/common/exit_codes.h"
#include "cli/common/lock_text.h"
#include "cli/common/report.h"
#include "lock/core/limits.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {
namespace {

struct BreakCommand {
  CommonOptions common;
  std::string name;
  bool yes = false;
};

// Returns "held by alice since 2026-12-24 03:00:12, 8.2 s left".
std::string StateText(const LockVerdict& lock) {
  std::string text = NoteOf(lock);
  if (lock.state == LockVerdict::State::kHeld) {
    text = "held by " + HolderText(lock.holder);
    if (lock.since) absl::StrAppend(&text, " since ", SinceText(lock));
  }
  return absl::StrCat(text, ", ", LeftText(lock), lock.remaining ? " left" : "", KeptClause(lock),
                      WorkerClause(lock));
}

bool Confirm(const LockVerdict& lock) {
  if (lock.holders > 1) {
    PrintStderrVerbatim(absl::StrCat("    Those that still run lose the lock, too. Remove all ",
                                     lock.holders, " holders? [y/N] "));
  } else if (lock.worker) {
    PrintStderrVerbatim(
        "    If that worker still runs, two may work at once. Remove the lock? [y/N] ");
  } else {
    PrintStderrVerbatim(
        "    If its holder still runs, two may work at once. Remove the lock? [y/N] ");
  }
  std::string answer;
  std::getline(std::cin, answer);
  answer = absl::AsciiStrToLower(answer);
  return answer == "y" || answer == "yes";
}

// `found` is the lock as it was before the break.
int Report(const BreakCommand& command, const LockVerdict& found, bool removed,
           const std::string& text, int exit_code) {
  if (!command.common.json) {
    PrintStderr(absl::StrCat(Printable(command.name), ": ", text));
    return exit_code;
  }
  nlohmann::ordered_json json = {{"name", command.name}, {"removed", removed}, {"message", text}};
  AddWorkerToJson(found, json);
  return PrintJson(json) ? exit_code : kExitSystem;
}

std::string UnreachedText(const std::vector<NodeVote>& missing, bool was_kept) {
  std::string nodes;
  for (const NodeVote& node : missing) {
    if (node.vote == Vote::kQuarantined || node.vote == Vote::kRefused) continue;
    absl::StrAppend(&nodes, nodes.empty() ? "" : ", ", node.node);
  }
  if (nodes.empty()) return "";
  return absl::StrCat(
      "; not reached: ", nodes, ", where a key may remain until it expires",
      was_kept ? ". Run break again when all servers are back, if the lock is free" : "");
}

int ReportRemoved(const BreakCommand& command, const LockVerdict& found,
                  const BreakResult& result) {
  const LockVerdict& now = result.lock;
  std::string caveats = UnreachedText(result.missing, found.kept_until.has_value());
  if (found.worker) caveats += ". Its worker runs on until it notices the loss";
  if (now.claims.empty() || now.state == LockVerdict::State::kFree) {
    const std::string what = result.removed ? "removed" : "nothing was removed";
    return Report(command, found, result.removed, what + ", it is free" + caveats, kExitOk);
  }
  if (result.removed) {
    return Report(command, found, true, "removed; by now it is " + StateText(now) + caveats,
                  kExitOk);
  }
  return Report(command, found, false, "nothing was removed, since by now it is " + StateText(now),
                kExitNotObtained);
}

// Checks for usage errors.
absl::Status CheckBreak(const BreakCommand& command) {
  absl::Status status = core::CheckName(command.name);
  if (!status.ok() || command.yes || isatty(STDIN_FILENO) != 0) return status;
  return core::InvalidArgument("cannot ask for confirmation without a terminal",
                               {"Check the holder with `holdfast inspect`, and then pass --yes"});
}

CommandResult Break(const BreakCommand& command) {
  RETURN_IF_ERROR(CheckBreak(command));
  ASSIGN_OR_RETURN(const auto admin,
                   AdminClient::Open(command.common, AdminClient::Access::kWrite));
  const auto plan = admin.client.PrepareBreak(command.name);
  if (!plan.ok()) return ReportMissing(plan.status());
  WarnAboutMissing(plan->missing);
  const LockVerdict& lock = plan->lock;
  if (lock.claims.empty()) {
    return Report(command, lock, false, "free, there is nothing to remove", kExitOk);
  }
  PrintStderr(absl::StrCat(Printable(command.name), ": ", StateText(lock)));
  PrintStderrVerbatim(HoldersTable(lock, "    "));
  if (const std::string note = UnknownWorkerNote(lock); !note.empty()) PrintStderr(note);
  if (!command.yes && !Confirm(lock)) {
    return Report(command, lock, false, "nothing was removed", kExitNotObtained);
  }
  if (lock.state != LockVerdict::State::kHeld && lock.state != LockVerdict::State::kForeign) {
    PrintStderr(Printable(command.name) + ": waiting to see which keys belong to running clients");
  }
  const auto result = admin.client.Break(*plan);
  if (!result.ok()) return About(command.name, result.status());
  return ReportRemoved(command, lock, *result);
}

}  // namespace

Command AddBreak(CLI::App& app) {
  CLI::App* const sub = app.add_subcommand("break", "Remove a stuck lock by force");
  const auto command = std::make_shared<BreakCommand>();
  sub->add_option("NAME", command->name, "Name of the lock")->required();
  sub->add_flag("-y,--yes", command->yes,
                "Do not ask for confirmation. Required if there is no terminal");
  AddCommonOptions(*sub, command->common);
  sub->footer(
      "Shows the holder, asks for confirmation, and removes the lock from all nodes, including all "
      "readers or permit holders. First make sure that the holder (HOST:PID) is no longer running: "
      "a running holder continues its work until it detects the loss. The lock of a stopped holder "
      "expires by itself, so you need break only for a kept lock, a long TTL, or a key that "
      "another program has written.\n"
      "Example:\n"
      "  holdfast break nightly-report");
  return {sub, [command] { return Break(*command); }};
}

}  // namespace holdfast::cli
