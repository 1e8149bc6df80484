#include "holdfast/scheduler.h"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <exception>
#include <list>
#include <mutex>
#include <optional>
#include <system_error>
#include <thread>

#include "absl/strings/str_cat.h"
#include "base/checks.h"
#include "base/text.h"
#include "holdfast/errors.h"
#include "holdfast/schedule.h"
#include "lock/core/limits.h"
#include "schedule/plan.h"

namespace holdfast {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using std::chrono::sys_seconds;

// The scheduler reads the clock at least this often, because the clock may be set and the machine
// may be suspended.
constexpr seconds kLongestPause{10};

// A job that is due each second still needs some time for its answers.
constexpr milliseconds kShortestTry{500};

constexpr seconds kLateAfter{60};

sys_seconds NowInSeconds() { return std::chrono::floor<seconds>(std::chrono::system_clock::now()); }

}  // namespace

namespace detail {

class SchedulerState {
 public:
  SchedulerState(BlockingClient client, SchedulerOptions options)
      : client_(std::move(client)), options_(std::move(options)) {}

  absl::Status Add(std::string job, CronTimes times, StatusCall<JobRun> call,
                   const JobOptions& options) {
    const std::lock_guard lock(mutex_);
    for (const Entry& other : entries_) {
      if (other.stats.job != job) continue;
      return core::InvalidArgument(
          absl::StrCat("there is a job \"", core::Printable(job), "\" already"));
    }
    JobPlan plan(job, std::move(times), options.spread, options.missed, NowInSeconds());
    entries_.push_back({std::move(plan), std::move(call), options, {.job = std::move(job)}});
    added_ = true;
    changed_.notify_all();
    return absl::OkStatus();
  }

  absl::Status Run(const std::stop_token& stop) {
    std::unique_lock lock(mutex_);
    if (std::exchange(running_, true)) {
      return absl::FailedPreconditionError("the scheduler runs already");
    }
    std::stop_source hurry;
    while (!stop.stop_requested()) {
      const sys_seconds next = StartDue(stop, hurry.get_token());
      const auto pause = std::clamp<std::chrono::system_clock::duration>(
          next - std::chrono::system_clock::now(), milliseconds(1), kLongestPause);
      changed_.wait_for(lock, stop, pause, [this] { return std::exchange(added_, false); });
    }
    changed_.wait_for(lock, options_.patience, [this] {
      return std::all_of(workers_.begin(), workers_.end(), [](const Worker& w) { return w.done; });
    });
    lock.unlock();
    hurry.request_stop();
    for (Worker& worker : workers_) worker.thread.join();
    lock.lock();
    workers_.clear();
    running_ = false;
    return absl::OkStatus();
  }

  std::vector<JobStats> GetStats() const {
    const std::lock_guard lock(mutex_);
    std::vector<JobStats> stats;
    for (const Entry& entry : entries_) stats.push_back(entry.stats);
    return stats;
  }

 private:
  struct Entry {
    JobPlan plan;
    StatusCall<JobRun> call;
    JobOptions options;
    JobStats stats;
  };
  struct Worker {
    std::thread thread;
    bool done = false;
  };

  // Returns when the next job is due.
  sys_seconds StartDue(const std::stop_token& stop, const std::stop_token& hurry) {
    workers_.remove_if([](Worker& worker) {
      if (worker.done) worker.thread.join();
      return worker.done;
    });
    const sys_seconds now = NowInSeconds();
    sys_seconds next = sys_seconds::max();
    for (Entry& entry : entries_) {
      DueRuns due = entry.plan.Take(now);
      if (!due.planned.empty()) Start(entry, std::move(due), stop, hurry);
      next = std::min(next, entry.plan.next());
    }
    return next;
  }

  void Start(Entry& entry, DueRuns due, const std::stop_token& stop, const std::stop_token& hurry) {
    Worker& worker = workers_.emplace_back();
    try {
      worker.thread = std::thread([this, &entry, &worker, due = std::move(due), stop, hurry] {
        for (const sys_seconds planned : due.planned) {
          if (!stop.stop_requested()) RunFor(entry, planned, due, stop, hurry);
        }
        const std::lock_guard lock(mutex_);
        worker.done = true;
        changed_.notify_all();
      });
    } catch (const std::system_error&) {  // No thread could be started.
      workers_.pop_back();
      ++entry.stats.not_run;
    }
  }

  void RunFor(Entry& entry, sys_seconds planned, const DueRuns& due, const std::stop_token& stop,
              const std::stop_token& hurry) {
    JobEvent event{.job = entry.stats.job, .planned = planned};
    event.late = due.catch_up_to || planned < NowInSeconds() - kLateAfter;
    std::optional<absl::Status> result;
    const auto run = [&](const Held& held) {
      event.fence = held.fence();
      const auto began = std::chrono::steady_clock::now();
      result = Call(entry, planned, held, hurry);
      event.took = std::chrono::steady_clock::now() - began;
      return *result;
    };
    event.status = RunOnce(client_, event.job, OptionsFor(entry, planned, due), run, stop);
    if (result) {
      event.kind = IsLost(event.status) && result->ok() ? JobEvent::Kind::kLost
                   : result->ok()                       ? JobEvent::Kind::kRan
                                                        : JobEvent::Kind::kFailed;
    } else if (absl::IsCancelled(event.status)) {
      return;
    } else {
      event.kind = IsAlreadyRun(event.status)    ? JobEvent::Kind::kElsewhere
                   : IsHeldByOther(event.status) ? JobEvent::Kind::kSkipped
                                                 : JobEvent::Kind::kNotRun;
    }
    {
      const std::lock_guard lock(mutex_);
      Count(entry, event);
      if (event.late && result) ++entry.stats.late;
    }
    if (options_.on_event) options_.on_event(event);
  }

  // Tries until the next run is due.
  RunOnceOptions OptionsFor(const Entry& entry, sys_seconds planned, const DueRuns& due) const {
    const std::lock_guard lock(mutex_);
    const auto left = entry.plan.NextAfter(due.planned.back()) - std::chrono::system_clock::now();
    return {.instant = planned,
            .overlap = entry.options.overlap,
            .catch_up_to = due.catch_up_to,
            .wait = std::clamp(std::chrono::duration_cast<milliseconds>(left), kShortestTry,
                               kWaitForever),
            .ttl = entry.options.ttl,
            .max_run = entry.options.max_run};
  }

  static absl::Status Call(const Entry& entry, sys_seconds planned, const Held& held,
                           const std::stop_token& hurry) {
    std::stop_source stop;
    const auto request = [&stop] { stop.request_stop(); };
    const std::stop_callback on_hurry(hurry, request);
    const std::stop_callback on_lost(held.lost(), request);
    try {
      return entry.call(JobRun(planned, held, stop.get_token()));
    } catch (const std::exception& error) {
      return absl::UnknownError(absl::StrCat("the job threw an exception: ", error.what()));
    } catch (...) {
      return absl::UnknownError("the job threw an exception");
    }
  }

  static void Count(Entry& entry, const JobEvent& event) {
    JobStats& stats = entry.stats;
    switch (event.kind) {
      case JobEvent::Kind::kRan:
        ++stats.ran;
        break;
      case JobEvent::Kind::kFailed:
        ++stats.failed;
        break;
      case JobEvent::Kind::kLost:
        ++stats.lost;
        break;
      case JobEvent::Kind::kElsewhere:
        ++stats.elsewhere;
        break;
      case JobEvent::Kind::kSkipped:
        ++stats.skipped;
        break;
      case JobEvent::Kind::kNotRun:
        ++stats.not_run;
        break;
    }
  }

  const BlockingClient client_;
  const SchedulerOptions options_;
  mutable std::mutex mutex_;
  std::condition_variable_any changed_;
  std::list<Entry> entries_;  // A list, because threads refer to its elements.
  std::list<Worker> workers_;
  bool added_ = false;
  bool running_ = false;
};

}  // namespace detail

Scheduler::Scheduler(BlockingClient client, SchedulerOptions options)
    : state_(std::make_unique<detail::SchedulerState>(std::move(client), std::move(options))) {}

Scheduler::~Scheduler() = default;

absl::Status Scheduler::AddJob(std::string job, CronTimes times, detail::StatusCall<JobRun> call,
                               const JobOptions& options) {
  absl::Status status = core::CheckName(job);
  if (status.ok()) {
    status = core::CheckRange("spread", options.spread, milliseconds(0), std::chrono::hours(24));
  }
  const AcquireOptions lock = {
      .ttl = options.ttl, .auto_extend = true, .max_hold = options.max_run};
  if (status.ok()) status = core::CheckAcquire(lock, std::chrono::hours(24));
  if (!status.ok()) return status;
  return state_->Add(std::move(job), std::move(times), std::move(call), options);
}

absl::Status Scheduler::Run(std::stop_token stop) { return state_->Run(stop); }

std::vector<JobStats> Scheduler::GetStats() const { return state_->GetStats(); }

}  // namespace holdfast
