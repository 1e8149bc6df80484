// The lines that one run of a job writes to the log of `holdfast schedule` or `holdfast jobs run`.
#ifndef HOLDFAST_CLI_RUN_RUN_LOG_H_
#define HOLDFAST_CLI_RUN_RUN_LOG_H_

#include <chrono>
#include <string>

#include "cli/jobs/job_log.h"
#include "cli/run/run_command.h"
#include "cli/run/supervisor.h"
#include "jobs/core/job_state.h"

namespace holdfast::cli {

// Returns why a try of the job has failed, such as "its lock was lost".
std::string FailureText(const RunCommand& run, const RunResult& result);

// A run without an order has no log, and then nothing is written. Tries are counted from 1.
class RunLog {
 public:
  // Keeps references to `run` and `started`. `log` is null unless `run` has an order.
  RunLog(JobLog* log, const RunCommand& run, const core::StartedRun& started)
      : log_(log), run_(run), started_(started) {}

  void WriteFailedStart(const std::string& reason);
  void WriteStart(int try_number);
  // The try has failed, and another one follows after `pause`.
  void WriteRetry(int try_number, const RunResult& result, std::chrono::milliseconds took,
                  std::chrono::milliseconds pause);
  void WriteNoRetry(const std::string& reason);
  void WriteEnd(int tries, const RunResult& result, std::chrono::milliseconds took,
                bool may_be_recovered);
  void WriteFailedHook(const absl::Status& error);
  void WriteNotice(const std::string& text);

 private:
  const std::string& name() const { return run_.names.front(); }
  JobLog::Fields FieldsOfResult(int try_number, const RunResult& result,
                                std::chrono::milliseconds took) const;
  void WriteOfRun(const char* event, const std::string& text,
                  const JobLog::Fields& fields = JobLog::Fields::object());

  JobLog* const log_;
  const RunCommand& run_;
  const core::StartedRun& started_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_RUN_LOG_H_
