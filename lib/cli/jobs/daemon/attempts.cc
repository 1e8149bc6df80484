#include "cli/jobs/daemon/attempts.h"

#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "asio/post.hpp"
#include "base/status.h"
#include "cli/common/process.h"
#include "cli/jobs/daemon/run_words.h"
#include "cli/run/supervisor.h"
#include "net/system.h"

namespace holdfast::cli {
namespace {

JobEvent::Kind EventKindOfOutcome(const std::string& outcome) {
  if (outcome == kOutcomeOk) return JobEvent::Kind::kRan;
  return outcome == kOutcomeLost ? JobEvent::Kind::kLost : JobEvent::Kind::kFailed;
}

}  // namespace

JobAttempts::JobAttempts(asio::io_context& io, detail::SchedulerIo& scheduler, JobLog& log,
                         CommonOptions common, bool prefix_output, RunEnded on_run_ended)
    : io_(io),
      scheduler_(scheduler),
      log_(log),
      common_(std::move(common)),
      prefix_output_(prefix_output),
      on_run_ended_(std::move(on_run_ended)),
      open_files_(LimitOpenFiles(RLIM_INFINITY)) {
  common_.flags.Set(setting::kNewInstallation.flag, {});  // The scheduler applies it at its start.
}

void JobAttempts::Start(const Job& job, const core::JobAttempt& attempt) {
  const absl::Status spawned = Spawn(job, attempt);
  if (spawned.ok()) return;
  const std::string error(spawned.message());
  if (!FailedBefore(attempt)) {
    log_.WriteOfRun("start_failed", job.name, attempt.planned,
                    "cannot start on this host: " + error);
  }
  failed_starts_[job.name] = attempt.planned;
  asio::post(io_, [this, id = attempt.id, error] { scheduler_.OnAttemptOver(id, error, true); });
}

bool JobAttempts::FailedBefore(const core::JobAttempt& attempt) const {
  const auto failed = failed_starts_.find(attempt.job);
  return failed != failed_starts_.end() && failed->second == attempt.planned;
}

absl::Status JobAttempts::Spawn(const Job& job, const core::JobAttempt& attempt) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
    return SystemError("cannot make a socket for the run");
  }
  const net::UniqueFd theirs(ends[1]);
  asio::posix::stream_descriptor ours(io_, ends[0]);
  const JobOrder order = {.channel = theirs.get(),
                          .open_files = open_files_,
                          .prefix_output = prefix_output_,
                          .late = attempt.late,
                          .failed_before = FailedBefore(attempt)};
  ASSIGN_OR_RETURN(const pid_t pid, SpawnJob(job, attempt, order, common_));
  processes_.emplace(pid, JobProcess{attempt, std::move(ours)});
  Listen(pid);
  return absl::OkStatus();
}

void JobAttempts::Listen(pid_t pid) {
  processes_.at(pid).channel.async_wait(asio::posix::stream_descriptor::wait_read,
                                        [this, pid](const asio::error_code& error) {
                                          if (error) return;
                                          const auto found = processes_.find(pid);
                                          if (found != processes_.end() && Read(found->second)) {
                                            Listen(pid);
                                          }
                                        });
}

// Returns whether more messages may come.
bool JobAttempts::Read(JobProcess& process) {
  while (const auto message = ReceiveJobMessage(process.channel.native_handle())) {
    if (message->kind == JobMessage::Kind::kClosed) return false;
    if (!process.over) OnMessage(process, *message);
  }
  return true;
}

void JobAttempts::OnMessage(JobProcess& process, const JobMessage& message) {
  using Kind = JobMessage::Kind;
  const int channel = process.channel.native_handle();
  if (message.kind == Kind::kAsk) {
    process.allowed = !process.withdrawn && scheduler_.MayStartRun(process.attempt.id) &&
                      SendJobMessage(channel, {Kind::kYes});
    if (!process.allowed) shutdown(channel, SHUT_WR);
  } else if (message.kind != Kind::kRun) {
    // The process may still run onFailure, which must not hold up the next attempt.
    End(process, process.withdrawn ? "" : message.text, message.kind == Kind::kFailedStart);
  } else if (const auto run = message.run()) {
    if (run->run.ended && !process.ended) {
      on_run_ended_(process.attempt, EventKindOfOutcome(run->run.outcome));
    }
    process.ended = run->run.ended.has_value();
    scheduler_.OnRunStartedOrEnded(process.attempt.id, *run);
  }
}

void JobAttempts::End(JobProcess& process, const std::string& error, bool failed_start) {
  if (failed_start) failed_starts_[process.attempt.job] = process.attempt.planned;
  process.over = true;
  scheduler_.OnAttemptOver(process.attempt.id, error, failed_start);
}

void JobAttempts::Reap() {
  int status = 0;
  for (pid_t pid = 0; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
    if (auto ended = processes_.extract(pid)) OnExit(ended.mapped(), status);
  }
}

void JobAttempts::OnExit(JobProcess& process, int status) {
  Read(process);
  if (process.over) return;
  if (process.ended || process.withdrawn) return End(process, "", false);
  const std::string error =
      WIFSIGNALED(status)
          ? absl::StrCat("its holdfast process was ended by signal ", WTERMSIG(status))
          : absl::StrCat("its holdfast process exited with ", WEXITSTATUS(status));
  log_.WriteOfRun("died", process.attempt.job, process.attempt.planned,
                  (process.allowed ? "has no result: " : "has not started: ") + error);
  if (process.allowed) on_run_ended_(process.attempt, JobEvent::Kind::kFailed);
  End(process, error, false);
}

void JobAttempts::Withdraw() {
  for (auto& [pid, process] : processes_) {
    if (process.allowed || process.over || process.withdrawn) continue;
    process.withdrawn = true;
    kill(pid, SIGTERM);
  }
}

void JobAttempts::Stop() {
  Withdraw();
  for (auto& [pid, process] : processes_) shutdown(process.channel.native_handle(), SHUT_WR);
}

void JobAttempts::Terminate() const {
  for (const auto& [pid, process] : processes_) kill(pid, SIGTERM);
}

std::size_t JobAttempts::running() const {
  return std::ranges::count_if(processes_, [](const auto& each) { return !each.second.withdrawn; });
}

std::size_t JobAttempts::CountRunsInProgress() const {
  return std::ranges::count_if(processes_, [](const auto& each) {
    const JobProcess& process = each.second;
    return process.allowed && !process.ended && !process.over;
  });
}

}  // namespace holdfast::cli
