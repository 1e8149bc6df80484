// `holdfast acquire`: takes a lock that outlives the program, and prints its token.
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "asio/steady_timer.hpp"
#include "base/remedies.h"
#include "base/status.h"
#include "base/text.h"
#include "base/time.h"
#include "cli/common/admin_client.h"
#include "cli/common/app.h"
#include "cli/common/connect.h"
#include "cli/common/context.h"
#include "cli/common/exit_codes.h"
#include "cli/common/lock_text.h"
#include "cli/common/obtain.h"
#include "cli/common/report.h"
#include "cli/locks/background_holder.h"
#include "holdfast/lock.h"
#include "holdfast/options.h"
#include "lock/core/limits.h"
#include "net/output.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {
namespace {

using WallTime = std::chrono::system_clock::time_point;

struct AcquireCommand {
  CommonOptions common;
  WaitOptions wait;
  AcquireOptions acquire;
  pid_t keep = 0;  // Until this process ends; 0: for the ttl.
  std::vector<std::string> names;
  std::vector<std::string> behind_mark;  // Those of the names that stand behind `--`.
};

// `acquire NAME -- CMD` is meant as `run NAME -- CMD`, but would take a lock of the name CMD. So
// would `acquire -- NAME -- CMD`. No command begins with `-`, so such a word is meant as a name.
absl::Status CheckHasNoCommand(const AcquireCommand& command) {
  const std::vector<std::string>& words = command.names;
  const bool has_name_before_mark = words.size() > command.behind_mark.size();
  auto end_of_names = words.end() - std::ssize(command.behind_mark);
  auto program = end_of_names;
  if (!has_name_before_mark) {
    end_of_names = std::ranges::find(words, "--");
    if (end_of_names == words.begin() || end_of_names == words.end()) return absl::OkStatus();
    program = end_of_names + 1;
  }
  if (program == words.end() || program->starts_with('-')) return absl::OkStatus();
  const std::string names = Printable(absl::StrJoin(words.begin(), end_of_names, " "));
  // The command's arguments may be secret.
  const std::string rest = Printable(*program) + (program + 1 == words.end() ? "" : " ...");
  return core::InvalidArgument(
      "acquire does not run a command",
      {absl::StrCat("To run the command under the lock, use `holdfast run ",
                    has_name_before_mark ? "" : "-- ", names, " -- ", rest, "`"),
       absl::StrCat("If these are all lock names, use `holdfast acquire -- ", names, " ", rest,
                    "`")});
}

std::string RoleText(const Lock& lock, int max_holders) {
  if (lock.shared()) return " as a reader";
  return max_holders == 0 ? "" : absl::StrCat(", slot ", lock.slot(), " of ", max_holders);
}

// Returns what ps shows as the command of a process.
std::string CommandOf(pid_t process) {
  std::string command;
  std::getline(std::ifstream(absl::StrCat("/proc/", process, "/comm")), command);
  return command;
}

// Says how long the lock lasts.
std::string DurationText(const Lock& lock, pid_t keep, WallTime kept_until) {
  if (keep == 0 && lock.kept()) return "kept until " + LocalTimeText(kept_until);
  if (keep == 0) return "valid for " + core::FormatDuration(lock.valid_for());
  return absl::StrCat("kept until process ", keep, " ends",
                      lock.kept() ? ", and at least until " + LocalTimeText(kept_until) : "");
}

bool PrintLock(const Lock& lock, const AcquireCommand& command, WallTime granted_at) {
  const auto valid = std::chrono::floor<std::chrono::milliseconds>(lock.valid_for());
  WallTime kept_until = granted_at + command.acquire.keep_for;
  if (command.keep == 0) {
    // AwaitHandOver() may have extended the lock beyond its kept time.
    kept_until = std::max(kept_until, std::chrono::system_clock::now() + valid);
  }
  if (command.common.json) {
    nlohmann::ordered_json json = {{"names", lock.names()},
                                   {"token", lock.token()},
                                   {"fence", lock.fence()},
                                   {"fences", lock.fences()},
                                   {"mode", command.wait.sharing.mode()},
                                   {"slot", lock.slot()},
                                   {"max_holders", command.acquire.max_holders},
                                   {"ttl_ms", command.acquire.ttl.count()},
                                   {"valid_ms", valid.count()}};
    if (lock.kept()) json["kept_until"] = JsonTimeText(kept_until);
    return PrintJson(json);
  }
  if (!Print(std::string(lock.token()) + "\n")) return false;
  if (command.wait.quiet) return true;
  PrintStderr(absl::StrCat("acquired ", Printable(NamesText(lock.names())),
                           RoleText(lock, command.acquire.max_holders), ", fence ", lock.fence(),
                           ", ", DurationText(lock, command.keep, kept_until)));
  return true;
}

// Two waits would use up the ttl before the caller can begin its work: that for a full stdout, and,
// if the program `exits_next`, that for a last release after an unanswered request (rule 4). So the
// program waits before it prints the token, and extends the lock meanwhile.
void AwaitHandOver(CommandContext& context, std::chrono::milliseconds ttl, bool exits_next,
                   Obtained& obtained) {
  constexpr std::chrono::milliseconds kLongestPause{100};
  asio::steady_timer timer(context.io());
  const auto silent_until = std::chrono::steady_clock::now() + kSilentWait;
  const auto pause = [&](auto done) { timer.async_wait(done); };
  const auto extend = [&](auto done) { obtained.lock->Extend(ttl, done); };
  context.signals().OnSignal([&](int signal) {
    obtained.signal = signal;
    context.SkipLastRelease();
  });
  while (obtained.lock.ok() && obtained.signal == 0) {
    const bool awaits_release = exits_next && context.AwaitsLastRelease();
    if (!awaits_release && net::HasRoom(STDOUT_FILENO)) break;
    if (awaits_release && std::chrono::steady_clock::now() >= silent_until) {
      context.events().OnLongWaitForLastRelease();
    }
    timer.expires_after(std::min(ttl / 4, kLongestPause));
    context.Await<asio::error_code>(pause);
    context.Await(extend).IgnoreError();  // Only the remaining validity matters.
    Recheck(obtained.lock);
  }
  context.signals().OnSignal(nullptr);
  if (obtained.signal != 0 && obtained.lock.ok()) obtained.lock = GiveBack(context, *obtained.lock);
}

// From now on the caller has the lock, so the program must not end by a signal, as if it had
// failed.
void HoldSignalsBack() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) sigaddset(&signals, signal);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

// No process is left to extend the lock, so a default TTL could end it in the middle of the work.
absl::Status CheckLifetimeIsGiven(const AcquireCommand& command, const Settings& settings) {
  const WaitOptions& flags = command.wait;
  if (command.keep != 0 || flags.ttl || flags.keep_for || settings.sets_ttl) {
    return absl::OkStatus();
  }
  // The user may believe that a variable gives the TTL.
  RETURN_IF_ERROR(CheckGuessedTimes(command.common, settings.lock));
  core::Remedies remedies = {"To hold the lock until your script exits, use --keep $$",
                             "If your work takes only seconds, use --ttl TIME"};
  if (flags.sharing.is_exclusive()) {
    remedies.emplace_back("To hold the lock for minutes or days, use --keep-for TIME");
  }
  return core::InvalidArgument("acquire needs to know how long the lock should last", remedies);
}

absl::Status OpenToAcquire(CommandContext& context, const AcquireCommand& command) {
  const CommonOptions& common = command.common;
  ASSIGN_OR_RETURN(auto settings, ReadSettings(common));
  RETURN_IF_ERROR(CheckLifetimeIsGiven(command, settings));
  if (command.keep == 0) return context.Open(common, std::move(settings), /*is_first_start=*/true);
  // A server that is empty while the lock is kept has lost its data, and must not count as new.
  if (settings.client.new_installation) DeclareNewInstallation(common, settings.client);
  return context.Open(common, std::move(settings), /*is_first_start=*/false);
}

// Returns what to do instead of a --ttl that is too long.
core::Remedies RemediesForLongTtl(const WaitOptions& flags) {
  if (flags.keep_for) return {"Omit --ttl, because --keep-for sets how long the lock lasts"};
  core::Remedies remedies = {"To hold the lock until your script exits, use --keep $$"};
  if (flags.sharing.is_exclusive()) {
    remedies.emplace_back("To hold it for a fixed time, use --keep-for TIME");
  }
  return remedies;
}

// Returns the error for a value of --keep that is meant for --keep-for, or "".
std::string RefuseTime(const std::string& value) {
  const bool is_time = !core::ParseNumber<int>(value) && core::ParseDuration(value).ok();
  return is_time ? "expects a process ID; for a duration, use --keep-for " + value : "";
}

// `holder` is null without --keep.
ExitStatus AcquireHere(AcquireCommand& command, BackgroundHolder* holder) {
  CommandContext context;
  if (command.wait.verbose) context.events().PrintAll();
  if (command.wait.is_silent()) {
    context.events().HideWarnings();
    command.common.has_warned |= !command.wait.verbose;
  }
  absl::Status opened = OpenToAcquire(context, command);
  command.acquire = command.wait.sharing.AppliedTo(context.lock_defaults());
  command.wait.SetTimes(command.acquire);
  if (opened.ok()) opened = CheckGuessedTimes(command.common, command.acquire);
  command.acquire.auto_extend = holder != nullptr;
  if (holder != nullptr) {
    command.acquire.max_hold = {};
    command.acquire.ttl =
        detail::ResolveTtl({.ttl = command.acquire.ttl, .min_ttl = context.min_ttl()});
  }
  if (opened.ok() && command.wait.ttl) {
    opened = CheckTtl(command.acquire.ttl, context.max_ttl(), RemediesForLongTtl(command.wait));
  }
  if (!opened.ok()) return ReportError(opened, command.common.json);
  if (holder == nullptr && command.wait.keep_for) {
    // A lock whose token is handed on is never shortened (K4), so a longer ttl would outlast it.
    command.acquire.ttl = std::min(command.acquire.ttl, command.acquire.keep_for);
  }
  const Verbosity verbosity = command.wait.is_silent() ? Verbosity::kNothing : Verbosity::kAll;
  Obtained obtained = TryAcrossRestart(context, command.names, command.wait, [&] {
    return AcquireInteractive(context, command.names, command.acquire, verbosity);
  });
  const WallTime granted_at = std::chrono::system_clock::now();
  if (obtained.lock.ok()) {
    // A failure from here on must release even a kept lock.
    if (holder == nullptr) obtained.lock->NotRun();
    AwaitHandOver(context, command.acquire.ttl, /*exits_next=*/holder == nullptr, obtained);
  }
  if (!obtained.lock.ok()) {
    const int code = ReportNotObtained(obtained, command.names, command.wait, command.common.json);
    // A shell's loop ends only if SIGINT ends the program. For other signals the exit code is
    // enough.
    return {code, obtained.signal == SIGINT ? SIGINT : 0};
  }
  HoldSignalsBack();
  if (holder != nullptr) holder->OnGranted(obtained.lock->token());
  // Without the token, nobody could release the lock.
  if (!PrintLock(*obtained.lock, command, granted_at)) {
    PrintStderr("nobody has the token: " + Brief(GiveBack(context, *obtained.lock)));
    return kExitSystem;
  }
  if (holder != nullptr) {
    holder->Hold(context, *obtained.lock);
  } else {
    obtained.lock->Detach();
    context.SkipLastRelease();
  }
  return kExitOk;
}

ExitStatus Acquire(AcquireCommand& command) {
  absl::Status checked = CheckHasNoCommand(command);
  if (checked.ok()) checked = CheckLockFlags(command.wait, command.names.size());
  if (!checked.ok()) return ReportError(checked, command.common.json);
  // If nobody reads the token, the program must survive to release the lock.
  signal(SIGPIPE, SIG_IGN);
  // The lock outlives this program, so the owner names the parent or the process of --keep.
  command.common.process = command.keep == 0 ? getppid() : command.keep;
  command.common.job = CommandOf(command.common.process);
  if (command.keep == 0) return AcquireHere(command, nullptr);
  return BackgroundHolder::Fork(command.keep, command.common.json, [&](BackgroundHolder& holder) {
    return AcquireHere(command, &holder);
  });
}

}  // namespace

Command AddAcquire(CLI::App& app, const std::vector<std::string>& behind_mark) {
  CLI::App* const sub =
      app.add_subcommand("acquire", "Acquire a lock, print its release token and exit");
  const auto command = std::make_shared<AcquireCommand>();
  command->behind_mark = behind_mark;
  AddNames(*sub, command->names);
  AddWaitOptions(*sub, command->wait);
  AddSharing(*sub, command->wait.sharing);
  AddDuration(*sub, "--ttl", command->wait.ttl, "How long the lock lasts unless it is extended");
  AddDuration(*sub, "--keep-for", command->wait.keep_for,
              "Keep the lock for this long (up to 30d), without any process. With --keep: for at "
              "least this long");
  sub->add_option(
         "--keep", command->keep,
         "Extend the lock until process PID exits, and then release it. If the lock is "
         "lost, send SIGTERM to that process, and to the commands that it has started since")
      ->type_name("PID")
      ->check(RefuseTime, "", "")
      ->check(CLI::Range(1, 1 << 22).description(""));  // The kernel has no higher numbers.
  AddCommonOptions(*sub, command->common);
  command->common.takes_locks = true;
  sub->footer(
      "Say how long the lock should last: pass --ttl, --keep or --keep-for, or set program.ttl in "
      "the configuration file.\n"
      "Examples:\n"
      "  TOKEN=$(holdfast acquire -w 30s --ttl 20s order:42) || exit\n"
      "  holdfast release order:42 \"$TOKEN\"\n"
      "  holdfast acquire --keep $$ deploy >/dev/null || exit  # until the script exits\n"
      "  TOKEN=$(holdfast acquire --keep-for 2h deploy) || exit  # even after it exits");
  return {sub, [command] { return Acquire(*command); }};
}

}  // namespace holdfast::cli
