// JobTable: the jobs that the application has added to a Scheduler or a CoScheduler, with their
// counters. The application's threads change it, and the scheduler's event loop watches it.
#ifndef HOLDFAST_JOBS_JOB_TABLE_H_
#define HOLDFAST_JOBS_JOB_TABLE_H_

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/detail/async_call.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/sync/scheduler.h"
#include "jobs/core/job_host.h"
#include "net/background.h"

namespace holdfast::detail {

// Any thread may call the members.
class JobTable {
 public:
  struct Entry {
    CronTimes times;
    AsyncCall<JobRun> call;
    JobOptions options;
    core::JobTime added_at;
    std::uint64_t number;  // Orders the jobs as they were added.
    JobStats stats;        // Guarded by mutex_.
  };
  using Watcher = std::function<void(const std::string& job)>;

  // `client` has the options of the client that runs the jobs.
  JobTable(SchedulerOptions options, const ClientOptions& client)
      : options_(std::move(options)), max_ttl_(client.max_ttl), is_read_only_(client.read_only) {}

  // These four implement Scheduler's functions of the same names.
  absl::Status Add(const std::string& job, CronTimes times, AsyncCall<JobRun> call,
                   JobOptions options);
  bool Remove(const std::string& job);
  absl::Status RunNow(const std::string& job);
  std::vector<JobStats> GetStats() const;

  const SchedulerOptions& options() const { return options_; }
  // Fails if the scheduler is running already. It counts as running while the ticket lives.
  absl::StatusOr<SoleRun::Ticket> BeginRun();

  // Calls `watcher` for each job now, and for each job that is added or removed later. It gets ""
  // if TakeRunRequest() may have a result. The watcher must not call the table. A null watcher ends
  // the calls.
  void Watch(Watcher watcher);
  // Removes the oldest request of RunNow(), and returns its job.
  std::optional<std::string> TakeRunRequest();
  // Returns null if there is no such job.
  std::shared_ptr<Entry> Find(const std::string& job) const;
  // Adds the event to the job's counters, unless `entry` is null, and passes it to the
  // application's SchedulerOptions::on_event.
  void Report(Entry* entry, const JobEvent& event);

 private:
  const SchedulerOptions options_;
  const std::chrono::milliseconds max_ttl_;
  const bool is_read_only_;
  SoleRun run_;
  mutable CheckedMutex mutex_;
  std::map<std::string, std::shared_ptr<Entry>> entries_ ABSL_GUARDED_BY(mutex_);
  std::uint64_t last_job_number_ ABSL_GUARDED_BY(mutex_) = 0;
  std::deque<std::string> run_requests_ ABSL_GUARDED_BY(mutex_);  // Each names one of `entries_`.
  Watcher watcher_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_JOBS_JOB_TABLE_H_
