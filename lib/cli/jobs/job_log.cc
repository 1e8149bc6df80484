#include "cli/jobs/job_log.h"

#include <unistd.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "cli/common/process.h"
#include "cli/common/report.h"
#include "cli/common/secrets.h"

namespace holdfast::cli {
namespace {

constexpr std::size_t kMostQueuedLines = 20'000;

}  // namespace

std::string InUtc(JobRecord::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E*SZ", absl::FromChrono(time), absl::UTCTimeZone());
}

JobLog::JobLog(bool json) : json_(json), writer_([this] { Drain(); }) {
  RedirectStderr([this](const std::string& text) { Write("notice", "", text); });
}

JobLog::~JobLog() {
  RedirectStderr(nullptr);
  {
    const detail::MutexLock lock(mutex_);
    closed_ = true;
  }
  changed_.NotifyAll();
  writer_.join();
}

std::string JobLog::Line(const char* event, const std::string& job, const std::string& text,
                         const Fields& fields) const {
  if (!json_) {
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

void JobLog::Write(const char* event, const std::string& job, const std::string& text,
                   const Fields& fields) {
  std::string line = Line(event, job, text, fields);
  const detail::MutexLock lock(mutex_);
  if (lines_.size() < kMostQueuedLines) {
    lines_.push_back(std::move(line));
  } else {
    ++dropped_;
  }
  changed_.NotifyAll();
}

void JobLog::WriteOfRun(const char* event, const std::string& job, JobRecord::Time planned,
                        const std::string& text, const Fields& fields) {
  Fields all = {{"planned", InUtc(planned)}};
  all.update(fields);
  Write(event, job, absl::StrCat("the run of ", InUtc(planned), " ", text), all);
}

void JobLog::Flush(std::chrono::milliseconds limit) {
  const auto deadline = std::chrono::steady_clock::now() + limit;
  const detail::MutexLock lock(mutex_);
  while (!lines_.empty() && changed_.WaitUntil(mutex_, deadline)) {
  }
}

void JobLog::Drain() {
  detail::MutexLock lock(mutex_);
  for (;;) {
    while (!closed_ && lines_.empty()) changed_.Wait(mutex_);
    if (lines_.empty()) return;
    const std::string line = std::move(lines_.front());
    lock.unlock();
    WriteAll(STDERR_FILENO, line);
    lock.lock();
    lines_.pop_front();
    if (lines_.empty() && dropped_ > 0) {
      const std::string text = absl::StrCat("dropped ", std::exchange(dropped_, 0),
                                            " lines of this log, because stderr was not read");
      lines_.push_back(Line("notice", "", text, Fields::object()));
    }
    changed_.NotifyAll();
  }
}

}  // namespace holdfast::cli
