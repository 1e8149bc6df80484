#include "cli/run/own_job.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/text.h"
#include "base/time.h"
#include "cli/common/connect.h"
#include "cli/common/exit_codes.h"
#include "cli/common/process.h"
#include "cli/common/process_tree.h"
#include "cli/common/report.h"
#include "cli/jobs/job_log.h"
#include "cli/run/child.h"
#include "cli/run/watchdog.h"
#include "holdfast/job_health.h"

namespace holdfast::cli {
namespace {

bool WasStartedWith(pid_t pid, const std::string& argument) {
  return ReadProcFile(absl::StrCat("/proc/", pid, "/cmdline")).contains('\0' + argument + '\0');
}

// Whether this is the `holdfast run` that the scheduler or `jobs run` has started.
bool IsRunOf(pid_t pid, const std::string& planned) {
  if (ReadStat(pid).program == kWatchdogName) return false;  // It has its parent's arguments.
  return WasStartedWith(pid, "--once-at=" + planned);
}

// Finds out whether a job cannot end before this process does. Nothing marks a process as being in
// the background, so this looks at what the processes above it are doing. Any doubt means no.
class WaitChain {
 public:
  enum class Verdict { kJobWaits, kUncertain, kOutsideOfJob };

  // `planned` is the scheduled time of the job's run. Call this once.
  Verdict Follow(const std::string& planned) {
    bool all_wait = true;
    pid_t child = SelfInProc();
    for (pid_t parent = ReadStat(child).parent; parent > 0; parent = ReadStat(child).parent) {
      all_wait = all_wait && WaitsFor(parent, child);
      if (IsRunOf(parent, planned)) return all_wait ? Verdict::kJobWaits : Verdict::kUncertain;
      child = parent;
    }
    return Verdict::kOutsideOfJob;
  }

 private:
  static std::string PathOf(pid_t pid, const std::string& file) {
    return absl::StrCat("/proc/", pid, "/", file);
  }

  // Returns a text such as "pipe:[1234]".
  static std::string TargetOf(pid_t pid, int fd) {
    std::error_code error;
    return std::filesystem::read_symlink(PathOf(pid, absl::StrCat("fd/", fd)), error).string();
  }

  // Whether the process has one thread, which sleeps in this function of the kernel.
  static bool SleepsIn(pid_t pid, const char* function) {
    return NumbersIn(PathOf(pid, "task")).size() == 1 &&
           ReadProcFile(PathOf(pid, "wchan")).contains(function);
  }

  void AddOutputsOf(pid_t pid) {
    for (const int fd : {STDOUT_FILENO, STDERR_FILENO}) {
      const std::string target = TargetOf(pid, fd);
      if (target.starts_with("pipe:")) open_pipes_.insert(target);
    }
  }

  // Whether the process waits for the end of our output, as in a pipeline or with $(...).
  bool ReadsOpenPipe(pid_t pid) const {
    const auto is_read_end = [&](int fd) {
      struct stat link{};
      const bool exists = lstat(PathOf(pid, absl::StrCat("fd/", fd)).c_str(), &link) == 0;
      return exists && (link.st_mode & S_IRUSR) != 0 && open_pipes_.contains(TargetOf(pid, fd));
    };
    return SleepsIn(pid, "pipe_read") &&
           std::ranges::any_of(NumbersIn(PathOf(pid, "fd")), is_read_end);
  }

  bool WaitsFor(pid_t parent, pid_t child) {
    AddOutputsOf(child);
    const ProcessStat of_child = ReadStat(child);
    if (of_child.program == kWatchdogName) return true;
    const std::vector<pid_t> children = tree_.ChildrenOf(parent);
    if (children.empty()) return false;
    // A watchdog waits for its command, but not for the orphans that it adopts later.
    if (ReadStat(parent).program == kWatchdogName) {
      return child == children.front() && of_child.group == child;
    }
    if (ReadsOpenPipe(parent)) return true;
    // The parent may be waiting for any of its children, so none of the others must be able to end.
    for (const pid_t sibling : children) {
      if (sibling != child && !ReadsOpenPipe(sibling)) return false;
      AddOutputsOf(sibling);
    }
    // Some shells, and timeout(1), wait for SIGCHLD instead.
    return SleepsIn(parent, "do_wait") || SleepsIn(parent, "sigsuspend");
  }

  ProcessTree tree_;
  std::set<std::string> open_pipes_;  // These stay open for as long as this process lives.
};

// Looks for up to a second, because the other processes may still be starting. One look proves
// nothing, since they change while it lasts.
bool JobWaitsForThisProcess(const std::string& planned) {
  constexpr int kMostLooks = 10;
  constexpr int kLooksThatMustAgree = 3;
  int agreeing = 0;
  for (int look = 0; look < kMostLooks || agreeing > 0; ++look) {
    const WaitChain::Verdict verdict = WaitChain().Follow(planned);
    if (verdict == WaitChain::Verdict::kOutsideOfJob) return false;
    agreeing = verdict == WaitChain::Verdict::kJobWaits ? agreeing + 1 : 0;
    if (agreeing == kLooksThatMustAgree) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  return false;
}

// Returns the job if its run of `planned` is in progress. Only the servers can tell: `run` may use
// others or another key prefix, or have outlived its job.
absl::StatusOr<std::optional<JobRecord>> JobInProgress(const RunCommand& run,
                                                       const std::string& name,
                                                       const std::string& planned) {
  ASSIGN_OR_RETURN(const BlockingClient client, OpenBlockingClient(run.common));
  ASSIGN_OR_RETURN(const JobInspection found, client.InspectJob(name));
  const bool in_progress = std::ranges::any_of(found.job.runs, [&](const JobRecord::Run& each) {
    return !each.ended && InUtc(each.planned) == planned;
  });
  return in_progress ? std::optional(found.job) : std::nullopt;
}

// Whether the `holdfast run` that holds the job's lock, above this process, has this argument.
bool JobHasFlag(const std::string& planned, const std::string& flag) {
  for (pid_t pid = ReadStat(SelfInProc()).parent; pid > 0; pid = ReadStat(pid).parent) {
    if (IsRunOf(pid, planned)) return WasStartedWith(pid, flag);
  }
  return false;
}

absl::Status RefuseEndlessWait(const RunCommand& run, const std::string& name,
                               const std::string& planned) {
  if (run.once_at || run.wait.once || run.wait.wait) return absl::OkStatus();
  const auto job = JobInProgress(run, name, planned).value_or(std::nullopt);
  if (!job || !job->running || job->runs.front().overlaps) return absl::OkStatus();
  if (!JobWaitsForThisProcess(planned)) return absl::OkStatus();
  const std::string text = core::Printable(name) +
                           ": this command is part of the job that holds the lock, so it would "
                           "wait forever. Remove holdfast run from the job, or rename the job";
  return WithExitCode(absl::FailedPreconditionError(text), kExitConfig);
}

}  // namespace

absl::Status JoinScheduledRun(RunCommand& run) {
  const std::string outer = config::GetVariable(kRunVariable);
  const std::size_t blank = outer.find(' ');
  const std::string planned = outer.substr(0, blank), name = outer.substr(blank + 1);
  if (blank == outer.npos || !std::ranges::contains(run.names, name)) return absl::OkStatus();
  if (!run.once_per) return RefuseEndlessWait(run, name, planned);
  ASSIGN_OR_RETURN(const auto job, JobInProgress(run, name, planned));
  if (!job || run.names.size() > 1) return absl::OkStatus();
  const std::vector<JobRecord::Time> next = NextJobStarts(*job, 2);
  if (next.size() == 2 && next[1] - next[0] < *run.once_per / 2) {
    PrintStderr(absl::StrCat(
        "warning: ", core::Printable(name), " runs more often than once per ",
        core::FormatDuration(*run.once_per),
        ", because --once-per has no effect within the job's own run; change its schedule"));
  }
  // A call inside of a script is not seen when the jobs file is read.
  const std::string max_hold = absl::StrCat("--max-hold=", run.max_hold.count(), "ms");
  if (run.max_hold.count() > 0 && !JobHasFlag(planned, max_hold)) {
    PrintStderr("warning: --max-hold has no effect within the job's own run; set its maxHold");
  }
  const int recoveries = run.recoveries.value_or(0);
  // A run of `jobs run` has no recoveries, whatever the job's file says.
  const bool is_scheduled = job->runs.front().trigger == Trigger::kSchedule;
  if (recoveries > 0 && is_scheduled &&
      !JobHasFlag(planned, absl::StrCat("--recoveries=", recoveries))) {
    PrintStderr("warning: --recoveries has no effect within the job's own run; set its recoveries");
  }
  if (run.signal_command_only) {
    PrintStderr(
        "warning: --signal-command-only has no effect within the job's own run; remove it, and set "
        "the job's signalCommandOnly");
  }
  unsetenv(kRunVariable);  // A further call by the command is a repeat, as under cron.
  FinishStderr();
  execvp(run.command.front().c_str(), PointersTo(run.command).data());
  return CannotExecute(run.command.front(), errno);
}

}  // namespace holdfast::cli
