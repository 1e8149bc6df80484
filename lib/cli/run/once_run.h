// A run of a job for one scheduled time: takes the lock, tries the command, and records the
// outcome. Whatever depends on who has asked for the run is in Requester.
#ifndef HOLDFAST_CLI_RUN_ONCE_RUN_H_
#define HOLDFAST_CLI_RUN_ONCE_RUN_H_

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "cli/common/context.h"
#include "cli/jobs/job_log.h"
#include "cli/run/held_run.h"
#include "cli/run/output_relay.h"
#include "cli/run/requester.h"
#include "cli/run/run_command.h"
#include "cli/run/run_log.h"
#include "jobs/core/job_state.h"

namespace holdfast::cli {

class OnceRun {
 public:
  // `log` is null unless the command has an order.
  OnceRun(CommandContext& context, const RunCommand& run, JobLog* log);

  // `opened` is the result of opening the context. Prints all errors.
  ExitStatus Run(const absl::Status& opened);

 private:
  // What keeps a failed command from being tried again.
  struct RetryObstacle {
    const char* reason;
    const char* interruption =
        nullptr;  // The outcome of a run with recoveries, unless it is final.
  };

  const std::string& name() const { return run_.names.front(); }
  bool is_recoverable() const { return options_.firing->recoveries > 0; }

  ExitStatus FailStart(const absl::Status& status);
  ExitStatus RunHolding(HeldRun& hold, ChildPlan plan);
  void NoteStart(const Lock& lock);
  void NoteStop(RunResult& result) const;
  bool MayBeRecovered(const RunResult& result) const;
  RunResult RunTries(HeldRun& hold, const ChildPlan& plan);
  RunResult Try(HeldRun& hold, const ChildPlan& plan);
  bool AwaitRetry(const HeldRun& hold, RunResult& result);
  std::optional<RetryObstacle> FindRetryObstacle(const HeldRun& hold, const RunResult& result,
                                                 std::chrono::milliseconds pause);
  void Record();
  void Sync(const core::StartedRun* ended);
  Obtained ExplainRefusal(Obtained refused);
  absl::Status RecordIfRefused(const absl::Status& failure);

  absl::Status RelayOutput(ChildPlan& plan);
  void FlushOutput(RunResult& result);
  void OnFailure(const std::string& outcome, const std::string& reason);

  CommandContext& context_;
  const RunCommand& run_;
  const JobOrder order_;  // Has only defaults if the command has no order.
  const AcquireOptions options_;
  core::StartedRun started_;
  RunLog log_;
  const std::unique_ptr<Requester> requester_;
  std::optional<OutputRelay> relay_;
  int tries_ = 0;  // Those that have started.
  core::TimePoint began_, try_began_;
  std::chrono::milliseconds took_{0};  // From the first start to the end of the last try.
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_ONCE_RUN_H_
