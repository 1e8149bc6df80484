// The log of the scheduler and of its runs: lines on stderr, as text or as JSON.
#ifndef HOLDFAST_CLI_JOBS_JOB_LOG_H_
#define HOLDFAST_CLI_JOBS_JOB_LOG_H_

#include <string>

#include "holdfast/admin.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {

// Returns "2027-03-28T02:30:00Z", with the fraction of the second if there is one.
std::string InUtc(JobRecord::Time time);

// The lines go through the queue of net/stderr_log.h. While the log exists, PrintStderr() has its
// format. The destructor waits for the reader.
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

 private:
  const bool json_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_JOB_LOG_H_
