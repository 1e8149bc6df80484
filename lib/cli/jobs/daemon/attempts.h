// The scheduler's side of the processes that compete for scheduled runs, and run them.
#ifndef HOLDFAST_CLI_JOBS_DAEMON_ATTEMPTS_H_
#define HOLDFAST_CLI_JOBS_DAEMON_ATTEMPTS_H_

#include <sys/types.h>

#include <cstddef>
#include <functional>
#include <map>
#include <string>

#include "asio/io_context.hpp"
#include "asio/posix/stream_descriptor.hpp"
#include "cli/common/app.h"
#include "cli/jobs/file/jobs.h"
#include "cli/jobs/job_log.h"
#include "cli/jobs/job_protocol.h"
#include "jobs/scheduler_io.h"

namespace holdfast::cli {

// Each attempt is a `holdfast run --once-at`, so that a job keeps its lock if the scheduler is
// killed. This class passes the reports of these processes on to the scheduler.
class JobAttempts {
 public:
  // Is called when a run on this host has ended, with kRan, kFailed or kLost.
  using RunEnded = std::function<void(const core::JobAttempt&, JobEvent::Kind)>;

  JobAttempts(asio::io_context& io, detail::SchedulerIo& scheduler, JobLog& log,
              CommonOptions common, bool prefix_output, RunEnded on_run_ended);

  // Calls the scheduler only later.
  void Start(const Job& job, const core::JobAttempt& attempt);

  // Reaps all children that have ended, including the orphans that process 1 adopts.
  void Reap();

  // Ends the attempts whose commands have not started.
  void Withdraw();
  // Also forbids retries.
  void Stop();
  // Sends SIGTERM to the running jobs.
  void Terminate() const;

  bool empty() const { return processes_.empty(); }
  // Counts the processes that the scheduler has to wait for, and those whose run is in progress.
  std::size_t running() const;
  std::size_t CountRunsInProgress() const;

 private:
  struct JobProcess {
    core::JobAttempt attempt;
    asio::posix::stream_descriptor channel;
    bool allowed = false;  // It may start the command.
    bool withdrawn = false;
    bool ended = false;  // It has reported the end of the run.
    bool over = false;   // The scheduler knows that the attempt is over.
  };

  absl::Status Spawn(const Job& job, const core::JobAttempt& attempt);
  void Listen(pid_t pid);
  bool Read(JobProcess& process);
  void OnMessage(JobProcess& process, const JobMessage& message);
  void OnExit(JobProcess& process, int status);
  void End(JobProcess& process, const std::string& error, bool failed_start);
  bool FailedBefore(const core::JobAttempt& attempt) const;

  asio::io_context& io_;
  detail::SchedulerIo& scheduler_;
  JobLog& log_;
  CommonOptions common_;
  const bool prefix_output_;
  const RunEnded on_run_ended_;
  const int open_files_;  // The original limit. It is raised, because each run takes a socket.
  std::map<pid_t, JobProcess> processes_;
  // For each job, the last scheduled time whose command could not be started.
  std::map<std::string, core::JobTime> failed_starts_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_DAEMON_ATTEMPTS_H_
