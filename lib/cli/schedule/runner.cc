#include "cli/schedule/runner.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/duration.h"
#include "cli/exit_codes.h"
#include "cli/job_process.h"
#include "cli/report.h"
#include "cli/schedule/run_words.h"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;
using std::chrono::sys_seconds;

// Clocks are set, and machines sleep, so the time is looked at now and then.
constexpr std::chrono::seconds kLook{10};

constexpr std::chrono::seconds kSecond{1};

// Kubernetes kills after 30 s.
constexpr std::chrono::seconds kPatienceWithJobs{25};

sys_seconds NowInSeconds() {
  return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

// Starts this very program with other words, in a process group of its own, so that Ctrl-C does not
// reach it. Returns 0 and sets errno if that fails.
pid_t StartSelf(const std::vector<std::string>& words, const std::vector<int>& caught) {
  std::vector<char*> argv;
  for (const std::string& word : words) argv.push_back(const_cast<char*>(word.c_str()));
  argv.push_back(nullptr);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t defaults;
  sigemptyset(&defaults);
  for (const int signal : caught) sigaddset(&defaults, signal);
  sigaddset(&defaults, SIGPIPE);
  posix_spawnattr_setsigdefault(&attributes, &defaults);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  pid_t process = 0;
  errno = posix_spawn(&process, "/proc/self/exe", &files, &attributes, argv.data(), environ);
  posix_spawn_file_actions_destroy(&files);
  posix_spawnattr_destroy(&attributes);
  return errno == 0 ? process : 0;
}

// The status is Holdfast's own: the process itself logs how the job's command ended.
std::string HowItEnded(int status) {
  const int code = WIFEXITED(status) ? WEXITSTATUS(status) : 0;
  if (code == kExitCannotExecute || code == kExitNotFound) {
    return " failed: its command could not be started";
  }
  return absl::StrCat(" ended with an error of holdfast, not of its command (",
                      WIFSIGNALED(status) ? absl::StrCat("signal ", WTERMSIG(status))
                                          : absl::StrCat("exit status ", WEXITSTATUS(status)),
                      ")");
}

}  // namespace

JobRunner::JobRunner(std::vector<Job> jobs, std::vector<std::string> options)
    : timer_(io_), signals_(io_), options_(std::move(options)) {
  for (Job& job : jobs) {
    detail::JobPlan plan(job.name, job.times, job.options.spread, job.options.missed,
                         NowInSeconds());
    entries_.push_back({std::move(job), std::move(plan)});
  }
}

void JobRunner::Run() {
  signals_.OnSignal([this](int signal) { OnSignal(signal); });
  signals_.Catch({SIGCHLD, SIGINT, SIGTERM, SIGHUP});
  signal(SIGPIPE, SIG_IGN);  // Nobody may read what it says.
  Tick();
  while (!stopping_ || running() > 0) io_.run_one();
}

void JobRunner::Tick() {
  if (stopping_) return;
  const Time now = NowInSeconds();
  Time next = now + kLook;
  for (Entry& entry : entries_) {
    Look(entry, now);
    next = std::min(next, entry.plan.next());
  }
  const auto pause = next - std::chrono::system_clock::now();
  timer_.expires_after(std::max(std::chrono::duration_cast<milliseconds>(pause), milliseconds(0)) +
                       milliseconds(1));
  timer_.async_wait([this](const asio::error_code& error) {
    if (!error) Tick();
  });
}

// Several missed times are made up for one after the other. Otherwise each run has its own process,
// which finds out from the nodes whether another run goes on.
void JobRunner::Look(Entry& entry, Time now) {
  detail::DueRuns due = entry.plan.Take(now);
  if (due.left_out > 0) {
    Say(absl::StrCat(Printable(entry.job.name), ": ", due.left_out, " earlier times have passed"));
  }
  for (const Time planned : due.planned) {
    const auto left = entry.plan.NextAfter(due.planned.back()) - now - kSecond;
    entry.waiting.push_back(
        {.planned = planned, .catch_up_to = due.catch_up_to, .wait = std::max(left, kSecond)});
  }
  if (due.planned.size() == 1 || entry.processes.empty()) StartNext(entry);
}

void JobRunner::StartNext(Entry& entry) {
  if (entry.waiting.empty()) return;
  const PlannedRun run = entry.waiting.front();
  entry.waiting.pop_front();
  const pid_t process = StartSelf(WordsFor(entry.job, run, options_), signals_.caught());
  if (process == 0) {
    Say(absl::StrCat(Printable(entry.job.name), ": cannot be started: ", std::strerror(errno)));
  } else {
    entry.processes.emplace(process, run.planned);
  }
}

void JobRunner::OnSignal(int signal) {
  if (signal == SIGCHLD) {
    Reap();
    return Tick();  // A job may have been due meanwhile.
  }
  if (stopping_) return EndJobs();
  Stop();
}

void JobRunner::Reap() {
  for (Entry& entry : entries_) {
    std::erase_if(entry.processes, [&entry](const auto& run) {
      int status = 0;
      if (waitpid(run.first, &status, WNOHANG) != run.first) return false;
      // If the job did not run, that process has said why.
      const bool skipped = WIFEXITED(status) && WEXITSTATUS(status) == kExitNotObtained;
      if (status != 0 && !skipped) {
        Say(RunText(entry.job.name, absl::FromChrono(run.second)) + HowItEnded(status));
      }
      return true;
    });
    if (!stopping_ && entry.processes.empty()) StartNext(entry);
  }
}

void JobRunner::Stop() {
  stopping_ = true;
  timer_.cancel();
  if (running() == 0) return;
  Say(absl::StrCat("stopping, and waiting up to ", core::FormatDuration(kPatienceWithJobs), " for ",
                   running(), running() == 1 ? " job" : " jobs"));
  timer_.expires_after(kPatienceWithJobs);
  timer_.async_wait([this](const asio::error_code& error) {
    if (!error) EndJobs();
  });
}

void JobRunner::EndJobs() {
  for (const Entry& entry : entries_) {
    for (const auto& run : entry.processes) kill(run.first, SIGTERM);
  }
}

std::size_t JobRunner::running() const {
  std::size_t count = 0;
  for (const Entry& entry : entries_) count += entry.processes.size();
  return count;
}

}  // namespace holdfast::cli
