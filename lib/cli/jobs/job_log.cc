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
    const std::lock_guard lock(mutex_);
    closed_ = true;
  }
  changed_.notify_all();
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
  const std::lock_guard lock(mutex_);
  if (lines_.size() < kMostQueuedLines) {
    lines_.push_back(std::move(line));
  } else {
    ++dropped_;
  }
  changed_.notify_all();
}

void JobLog::WriteOfRun(const char* event, const std::string& job, JobRecord::Time planned,
                        const std::string& text, const Fields& fields) {
  Fields all = {{"planned", InUtc(planned)}};
  all.update(fields);
  Write(event, job, absl::StrCat("the run of ", InUtc(planned), " ", text), all);
}

void JobLog::Flush(std::chrono::milliseconds limit) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, limit, [this] { return lines_.empty(); });
}

void JobLog::Drain() {
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [this] { return closed_ || !lines_.empty(); });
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
    changed_.notify_all();
  }
}

}  // namespace holdfast::cli
