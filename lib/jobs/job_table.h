// JobTable: the jobs that the application has added to a Scheduler or a CoScheduler, with their
// counters. The application's threads change it, and the scheduler's event loop watches it.
#ifndef HOLDFAST_JOBS_JOB_TABLE_H_
#define HOLDFAST_JOBS_JOB_TABLE_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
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
    std::string warning;   // Guarded by mutex_. Empty once it has been reported.
  };
  using Watcher = std::function<void(const std::string& job)>;

  // `max_ttl` is that of the client.
  JobTable(SchedulerOptions options, std::chrono::milliseconds max_ttl)
      : options_(std::move(options)), max_ttl_(max_ttl) {}

  // These three implement Scheduler's functions of the same names.
  absl::Status Add(const std::string& job, CronTimes times, AsyncCall<JobRun> call,
                   const JobOptions& options);
  bool Remove(const std::string& job);
  std::vector<JobStats> GetStats() const;

  const SchedulerOptions& options() const { return options_; }
  // Fails if the scheduler is running already. It counts as running while the ticket lives.
  absl::StatusOr<SoleRun::Ticket> BeginRun();

  // Calls `watcher` for each job now, and for each job that is added or removed later. The watcher
  // must not call the table. A null watcher ends the calls.
  void Watch(Watcher watcher);
  // Returns null if there is no such job.
  std::shared_ptr<Entry> Find(const std::string& job) const;
  // Adds the event to the job's counters, unless `entry` is null, and passes it to the
  // application's SchedulerOptions::on_event.
  void Report(Entry* entry, const JobEvent& event);
  // Passes the job's warning to SchedulerOptions::on_notice, once.
  void ReportWarning(const std::string& job, Entry& entry);

 private:
  const SchedulerOptions options_;
  const std::chrono::milliseconds max_ttl_;
  SoleRun run_;
  mutable CheckedMutex mutex_;
  std::map<std::string, std::shared_ptr<Entry>> entries_ ABSL_GUARDED_BY(mutex_);
  std::uint64_t last_job_number_ ABSL_GUARDED_BY(mutex_) = 0;
  Watcher watcher_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_JOBS_JOB_TABLE_H_
