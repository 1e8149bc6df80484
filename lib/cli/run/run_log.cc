#include "cli/run/run_log.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/text.h"
#include "base/time.h"
#include "cli/run/job_launch.h"

namespace holdfast::cli {

std::string FailureText(const RunCommand& run, const RunResult& result) {
  if (result.outcome == kOutcomeLost) return "its lock was lost";
  if (result.outcome == kOutcomeStopped) {
    return result.stopped_by != 0 ? "its command was told to stop" : "a shutdown has cut it short";
  }
  if (result.outcome == kOutcomeMaxHold) {
    return absl::StrCat("its maxHold of ", core::FormatDuration(run.max_hold), " was over");
  }
  if (result.outcome == kOutcomeTimeout) {
    const std::chrono::milliseconds timeout = run.order.value_or(JobOrder()).settings.timeout;
    return absl::StrCat("its timeout of ", core::FormatDuration(timeout), " was over");
  }
  return absl::StrReplaceAll(result.outcome, {{"exit", "its command exited with"},
                                              {"signal", "its command was ended by signal"}});
}

void RunLog::WriteFailedStart(const std::string& reason) {
  WriteOfRun("start_failed", "cannot start on this host: " + reason);
}

void RunLog::WriteStart(int try_number) {
  if (log_ == nullptr) return;
  const JobOrder& order = *run_.order;
  std::string text = order.late ? "started late" : "started";
  if (started_.recovery() > 0) {
    text = absl::StrCat("started again (recovery ", started_.recovery(), " of ",
                        run_.recoveries.value_or(0), ")");
  }
  if (started_.run.may_repeat) text += ", and may be a repeat";
  if (try_number > 1) {
    text = absl::StrCat("started again (try ", try_number, " of ", order.retries + 1, ")");
  }
  if (order.repeat_of) text += ", to repeat that of " + InUtc(*order.repeat_of);
  // The rest of a command may have passwords, and no masking finds them all.
  const std::string command =
      absl::StrCat(ProgramNameOf(run_.command, order.settings.is_shell_line), " at ", order.origin);
  absl::StrAppend(&text, " (command: ", core::Printable(command), ")");
  WriteOfRun("start", text,
             {{"try", try_number},
              {"recovery", started_.recovery()},
              {"late", order.late},
              {"fence", started_.run.fence},
              {"command", command}});
}

void RunLog::WriteRetry(int try_number, const RunResult& result, std::chrono::milliseconds took,
                        std::chrono::milliseconds pause) {
  if (log_ == nullptr) return;
  const JobOrder& order = *run_.order;
  const std::string text = absl::StrCat(
      "failed: ", FailureText(run_, result), " (took ", core::FormatDuration(took), "); try ",
      try_number + 1, " of ", order.retries + 1, " follows in ", core::FormatDuration(pause));
  WriteOfRun("retry", text, FieldsOfResult(try_number, result, took));
}

void RunLog::WriteNoRetry(const std::string& reason) {
  WriteOfRun("notice", "is not retried, because " + reason);
}

void RunLog::WriteEnd(int tries, const RunResult& result, std::chrono::milliseconds took,
                      bool may_be_recovered) {
  std::string text = "succeeded";
  if (result.outcome != kOutcomeOk) {
    text = (may_be_recovered ? "was interrupted: " : "failed: ") + FailureText(run_, result);
  }
  absl::StrAppend(&text, " (took ", core::FormatDuration(took),
                  tries > 1 ? absl::StrCat(", ", tries, " tries)") : ")");
  WriteOfRun("end", text, FieldsOfResult(tries, result, took));
}

void RunLog::WriteFailedHook(const absl::Status& error) {
  if (log_ == nullptr) return;
  log_->Write("hook_failed", name(), absl::StrCat("onFailure failed: ", error.message()),
              {{"planned", InUtc(started_.scheduled_time())}});
}

void RunLog::WriteNotice(const std::string& text) {
  if (log_ != nullptr) log_->Write("notice", name(), text);
}

JobLog::Fields RunLog::FieldsOfResult(int try_number, const RunResult& result,
                                      std::chrono::milliseconds took) const {
  return {{"try", try_number},
          {"recovery", started_.recovery()},
          {"result", result.outcome},
          {"duration_ms", took.count()}};
}

void RunLog::WriteOfRun(const char* event, const std::string& text, const JobLog::Fields& fields) {
  if (log_ != nullptr) log_->WriteOfRun(event, name(), started_.scheduled_time(), text, fields);
}

}  // namespace holdfast::cli
