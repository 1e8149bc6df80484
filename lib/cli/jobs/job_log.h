// The log of the scheduler and of its runs: lines on stderr, as text or as JSON.
#ifndef HOLDFAST_CLI_JOBS_JOB_LOG_H_
#define HOLDFAST_CLI_JOBS_JOB_LOG_H_

#include <chrono>
#include <cstddef>
#include <deque>
#include <string>
#include <thread>

#include "holdfast/admin.h"
#include "holdfast/detail/checked_mutex.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {

// Returns "2027-03-28T02:30:00Z", with the fraction of the second if there is one.
std::string InUtc(JobRecord::Time time);

// A thread writes each line with one call, so that a slow reader delays neither jobs nor the
// extension of locks. While the log exists, PrintStderr() writes to it. The destructor waits for
// the reader.
class JobLog {
 public:
  using Fields = nlohmann::ordered_json;

  explicit JobLog(bool json);
  JobLog(const JobLog&) = delete;
  JobLog& operator=(const JobLog&) = delete;
  ~JobLog();

  // `job` is empty for a line about all jobs. Only JSON shows `event` and `fields`.
  void Write(const char* event, const std::string& job, const std::string& text,
             const Fields& fields = Fields::object());
  // The text continues "the run of 2027-03-28T02:30:00Z ".
  void WriteOfRun(const char* event, const std::string& job, JobRecord::Time planned,
                  const std::string& text, const Fields& fields = Fields::object());

  // Waits until the lines so far are written, but no longer than `limit`.
  void Flush(std::chrono::milliseconds limit);

 private:
  std::string Line(const char* event, const std::string& job, const std::string& text,
                   const Fields& fields) const;
  void Drain();

  const bool json_;
  detail::CheckedMutex mutex_;
  detail::Condition changed_;
  std::deque<std::string> lines_ ABSL_GUARDED_BY(mutex_);
  std::size_t dropped_ ABSL_GUARDED_BY(mutex_) = 0;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  std::thread writer_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_JOB_LOG_H_
