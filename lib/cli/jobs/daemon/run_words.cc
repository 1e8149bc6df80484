#include "cli/jobs/daemon/run_words.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <unistd.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "cli/common/process.h"
#include "cli/common/report.h"
#include "net/system.h"

namespace holdfast::cli {
namespace {

constexpr char kThisProgram[] = "/proc/self/exe";

std::vector<std::string> WordsFor(const Job& job, JobRecord::Time planned,
                                  std::chrono::milliseconds wait, Overlap overlap, int recoveries) {
  std::vector<std::string> words = {"holdfast", "run", "--once-at=" + InUtc(planned)};
  const auto add_time = [&words](const char* flag, std::chrono::milliseconds time) {
    if (time.count() > 0) words.push_back(absl::StrCat(flag, "=", time.count(), "ms"));
  };
  if (overlap == Overlap::kQueue) words.emplace_back("--overlap=queue");
  if (overlap == Overlap::kAllow) words.emplace_back("--overlap=allow");
  // Even "skip" is passed, because the job's file may override the configuration with it.
  words.emplace_back(job.options.unknown == Unknown::kRun ? "--unknown=run" : "--unknown=skip");
  if (recoveries > 0) words.push_back(absl::StrCat("--recoveries=", recoveries));
  add_time("--ttl", job.options.ttl);
  add_time("--max-hold", job.options.max_run);
  add_time("--wait", wait);
  words.insert(words.end(), {"--", job.name, "--"});
  words.append_range(job.command);
  return words;
}

std::vector<std::string> EnvironmentFor(const Job& job, JobOrder order,
                                        const CommonOptions& common) {
  order.settings = job.settings;
  order.origin = OriginOf(job);
  order.retries = job.options.retries;
  order.retry_delay = job.options.retry_delay;
  order.max_retry_delay = job.options.max_retry_delay;
  order.json = common.json;
  std::vector<std::string> entries = {OrderVariable(order, common)};
  for (char** entry = environ; *entry != nullptr; ++entry) entries.emplace_back(*entry);
  return entries;
}

}  // namespace

std::string OriginOf(const Job& job) {
  return absl::StrCat(net::AbsolutePath(job.file), ":", job.line);
}

absl::StatusOr<pid_t> SpawnJob(const Job& job, const core::JobAttempt& attempt, JobOrder order,
                               const CommonOptions& common) {
  // The scheduler does the waiting for a previous run.
  const Overlap overlap = job.options.overlap == Overlap::kAllow ? Overlap::kAllow : Overlap::kSkip;
  std::vector<std::string> words =
      WordsFor(job, attempt.planned, attempt.wait, overlap, job.options.recoveries);
  const int channel = order.channel;
  std::vector<std::string> environment = EnvironmentFor(job, std::move(order), common);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t defaults;
  sigemptyset(&defaults);
  sigaddset(&defaults, SIGPIPE);
  posix_spawnattr_setsigdefault(&attributes, &defaults);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_adddup2(&files, channel, channel);  // Clears FD_CLOEXEC.
  pid_t process = 0;
  const int error = posix_spawn(&process, kThisProgram, &files, &attributes,
                                PointersTo(words).data(), PointersTo(environment).data());
  posix_spawn_file_actions_destroy(&files);
  posix_spawnattr_destroy(&attributes);
  if (error != 0) return SystemError("cannot start a process", error);
  return process;
}

absl::Status ExecJobNow(const Job& job, JobRecord::Time now, const CommonOptions& common,
                        std::optional<JobRecord::Time> repeat_of) {
  // The schedulers recover only their own runs.
  std::vector<std::string> words = WordsFor(job, now, {}, job.options.overlap, /*recoveries=*/0);
  std::vector<std::string> environment = EnvironmentFor(job, {.repeat_of = repeat_of}, common);
  FinishStderr();
  execve(kThisProgram, PointersTo(words).data(), PointersTo(environment).data());
  return SystemError(HasProc() ? "cannot start the job" : "jobs run needs /proc to be mounted");
}

}  // namespace holdfast::cli
