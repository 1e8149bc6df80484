#include "cli/jobs/job_log.h"

#include <chrono>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/text.h"
#include "cli/common/report.h"
#include "cli/common/secrets.h"
#include "net/stderr_log.h"

namespace holdfast::cli {
namespace {

std::string JobLogLine(bool json, const char* event, const std::string& job,
                       const std::string& text, const JobLog::Fields& fields) {
  using Fields = JobLog::Fields;
  if (!json) {
    return absl::StrCat("holdfast: ", Printable(job.empty() ? text : job + ": " + text), "\n");
  }
  Fields line = {
      {"time", absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::Now(), absl::UTCTimeZone())},
      {"event", event},
      {"job", job.empty() ? Fields() : Fields(job)}};
  line.update(fields);
  line["message"] = HideSecrets(text, Secrecy::kMessage);
  return JsonLine(std::move(line));
}

template <bool kIsJson>
std::string AsJobLogNotices(std::string_view text) {
  std::string notices;
  for (const absl::string_view line : absl::StrSplit(core::ToAbsl(text), '\n')) {
    notices += JobLogLine(kIsJson, "notice", "", std::string(line), JobLog::Fields::object());
  }
  return notices;
}

}  // namespace

std::string InUtc(JobRecord::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E*SZ", absl::FromChrono(time), absl::UTCTimeZone());
}

JobLog::JobLog(bool json) : json_(json) {
  net::SetStderrLogFormat(json ? AsJobLogNotices<true> : AsJobLogNotices<false>);
}

// Waits for the reader, because the child of FinishStderr() would drop the events after a while.
JobLog::~JobLog() {
  constexpr std::chrono::years kNoLimit{100};
  net::FlushStderrLog(kNoLimit, kNoLimit);
  net::SetStderrLogFormat(nullptr);
}

void JobLog::Write(const char* event, const std::string& job, const std::string& text,
                   const Fields& fields) {
  net::WriteToStderr(JobLogLine(json_, event, job, text, fields), net::LogTopic::kEvent);
}

void JobLog::WriteOfRun(const char* event, const std::string& job, JobRecord::Time planned,
                        const std::string& text, const Fields& fields) {
  Fields all = {{"planned", InUtc(planned)}};
  all.update(fields);
  Write(event, job, absl::StrCat("the run of ", InUtc(planned), " ", text), all);
}

}  // namespace holdfast::cli
