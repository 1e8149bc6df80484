#include "jobs/job_table.h"

#include <algorithm>
#include <ranges>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/text.h"
#include "base/time.h"
#include "holdfast/detail/ttl.h"
#include "jobs/core/job_retries.h"
#include "jobs/core/scheduler_heartbeat.h"
#include "jobs/job_stats.h"
#include "jobs/scheduler_io.h"
#include "lock/core/limits.h"

namespace holdfast::detail {
namespace {

constexpr int kMostJobRetries = 100;

absl::Status CheckJobToAdd(const std::string& job, const JobOptions& options) {
  constexpr std::chrono::milliseconds kNone{0};
  constexpr std::chrono::milliseconds kDay = std::chrono::hours(24);
  absl::Status status = core::CheckName(job);
  status.Update(core::CheckRange("spread", options.spread, kNone, kDay));
  status.Update(core::CheckRange("retry_delay", options.retry_delay, kNone, kDay));
  status.Update(core::CheckNumber("retries", options.retries, 0, kMostJobRetries));
  status.Update(core::CheckRange("max_retry_delay", options.max_retry_delay, kNone, kDay));
  status.Update(core::CheckRetryDelays(
      {options.retries, options.retry_delay, options.max_retry_delay, options.max_run},
      {"retry_delay", "max_retry_delay", "max_run"}));
  status.Update(core::CheckRecoveries(options.recoveries, options.overlap));
  const std::chrono::milliseconds ttl =
      ResolveTtl({.ttl = options.ttl, .max_hold = options.max_run});
  status.Update(core::CheckAcquire({.ttl = ttl, .max_hold = options.max_run}, kDay));
  return status;
}

// Returns the TTL with which the job's runs ask for their lock.
absl::StatusOr<std::chrono::milliseconds> TtlOfJob(const JobOptions& options,
                                                   std::chrono::milliseconds max_ttl) {
  const TtlTerms terms = {.ttl = options.ttl, .max_hold = options.max_run};
  if (ResolveTtl(terms) <= max_ttl) return options.ttl;
  if (terms.is_default) return max_ttl;
  return core::InvalidArgument(
      absl::StrCat("JobOptions::ttl of ", core::FormatDuration(options.ttl),
                   " exceeds ClientOptions::max_ttl of ", core::FormatDuration(max_ttl)),
      {"Set a shorter ttl, even for a long job, because its lock is extended while it runs"});
}

}  // namespace

absl::StatusOr<SoleRun::Ticket> JobTable::BeginRun() {
  const std::string& group = options().group;
  if (!group.empty() && !core::IsGroupName(group)) {
    return core::InvalidArgument(absl::StrCat("SchedulerOptions::group ", core::kGroupNameRule));
  }
  return run_.Begin("the scheduler");
}

absl::Status JobTable::Add(const std::string& job, CronTimes times, AsyncCall<JobRun> call,
                           JobOptions options) {
  RETURN_IF_ERROR(CheckJobToAdd(job, options));
  ASSIGN_OR_RETURN(options.ttl, TtlOfJob(options, max_ttl_));
  if (is_read_only_) {
    return core::InvalidArgument("a client with the option `read_only` cannot run jobs",
                                 {"Give the scheduler another client"});
  }
  const MutexLock lock(mutex_);
  ++last_job_number_;
  const auto entry = std::make_shared<Entry>(Entry{.times = std::move(times),
                                                   .call = std::move(call),
                                                   .options = options,
                                                   .added_at = UnixNow(),
                                                   .number = last_job_number_,
                                                   .stats = {.job = job}});
  const bool is_new = entries_.try_emplace(job, entry).second;
  if (!is_new) {
    return core::InvalidArgument(
        absl::StrCat("there is a job \"", core::Printable(job), "\" already"));
  }
  if (watcher_) watcher_(job);
  return absl::OkStatus();
}

bool JobTable::Remove(const std::string& job) {
  const MutexLock lock(mutex_);
  if (watcher_) watcher_(job);
  std::erase(run_requests_, job);
  return entries_.erase(job) > 0;
}

absl::Status JobTable::RunNow(const std::string& job) {
  const MutexLock lock(mutex_);
  if (!entries_.contains(job)) {
    return absl::NotFoundError(
        absl::StrCat("the scheduler has no job \"", core::Printable(job), "\"; call Add first"));
  }
  if (!std::ranges::contains(run_requests_, job)) run_requests_.push_back(job);
  if (watcher_) watcher_("");
  return absl::OkStatus();
}

std::optional<std::string> JobTable::TakeRunRequest() {
  const MutexLock lock(mutex_);
  if (run_requests_.empty()) return std::nullopt;
  std::string job = std::move(run_requests_.front());
  run_requests_.pop_front();
  return job;
}

std::vector<JobStats> JobTable::GetStats() const {
  const MutexLock lock(mutex_);
  std::map<std::uint64_t, JobStats> in_order;
  for (const auto& [job, entry] : entries_) in_order[entry->number] = entry->stats;
  return in_order | std::views::values | std::views::as_rvalue | std::ranges::to<std::vector>();
}

void JobTable::Watch(Watcher watcher) {
  const MutexLock lock(mutex_);
  watcher_ = std::move(watcher);
  if (!watcher_) return;
  for (const auto& [job, entry] : entries_) watcher_(job);
  watcher_("");
}

std::shared_ptr<JobTable::Entry> JobTable::Find(const std::string& job) const {
  const MutexLock lock(mutex_);
  const auto found = entries_.find(job);
  return found == entries_.end() ? nullptr : found->second;
}

void JobTable::Report(Entry* entry, const JobEvent& event) {
  if (entry != nullptr) {
    const MutexLock lock(mutex_);
    CountEvent(event, entry->stats);
  }
  if (options_.on_event) options_.on_event(event);
}

}  // namespace holdfast::detail
