// Whoever has asked for a run of a job: cron or a shell, an operator by `holdfast jobs run`, or
// `holdfast schedule`. They differ in what the command gets, and in how they learn what happens.
#ifndef HOLDFAST_CLI_RUN_REQUESTER_H_
#define HOLDFAST_CLI_RUN_REQUESTER_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/common/context.h"
#include "cli/common/obtain.h"
#include "cli/run/held_run.h"
#include "cli/run/run_command.h"
#include "cli/run/run_log.h"
#include "jobs/core/job_state.h"

namespace holdfast::cli {

class Requester {
 public:
  // Returns the requester of `run`. It keeps references to all arguments.
  static std::unique_ptr<Requester> Of(CommandContext& context, const RunCommand& run, RunLog& log);

  virtual ~Requester() = default;

  // Returns how to start `command`, which is that of the job or of its onFailure.
  virtual absl::StatusOr<ChildPlan> Plan(const std::vector<std::string>& command) const = 0;
  // Adds the variables by which a nested `holdfast run` knows that it is a part of this run.
  virtual void DescribeRun(JobRecord::Time planned, ChildPlan& plan) const = 0;
  // How much to say while the lock is awaited.
  virtual Verbosity verbosity() const = 0;
  // Whether the requester has synced the job's record, so that the run need not.
  virtual bool syncs_job() const = 0;

  // Returns false if this host has reported a failed start for this scheduled time before.
  virtual bool ReportFailedStart(const absl::Status& error) = 0;
  virtual ExitStatus ReportNotObtained(const Obtained& obtained) = 0;
  // Returns whether the command may start. If not, the lock has been released.
  virtual bool ConfirmStart(HeldRun& hold) = 0;
  // The run has started or ended. Returns whether the requester will store that on the servers. It
  // may not live to store the run's output.
  virtual bool ReportRun(const core::StartedRun& run) = 0;
  // The run has ended with an error of Holdfast's own, such as a lost lock.
  virtual void ReportRunError(const RunResult& result) = 0;
  // Whether the requester has stopped, which forbids retries.
  virtual bool HasStopped() = 0;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_REQUESTER_H_
