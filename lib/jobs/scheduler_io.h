// SchedulerIo runs a SchedulerCore, which makes a scheduler's decisions but does no I/O. It
// supplies an event loop, the connections of a client, and the system's clock.
#ifndef HOLDFAST_JOBS_SCHEDULER_IO_H_
#define HOLDFAST_JOBS_SCHEDULER_IO_H_

#include <asio/any_io_executor.hpp>
#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/client.h"
#include "holdfast/cron.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/sync/scheduler.h"
#include "jobs/core/scheduler_core.h"

namespace holdfast::detail {

// Returns the part of `spread` by which `job` is delayed. The delay is the same on all machines,
// and must stay the same in all versions.
std::chrono::seconds DelayOf(std::string_view job, std::chrono::seconds spread);

core::JobTime UnixNow();

// Converts a job's public options into its definition for the scheduler. Without `times`, the job
// is disabled.
core::JobSpec SpecOf(const std::string& name, const std::optional<CronTimes>& times,
                     const JobOptions& options, const std::string& origin);

// Call the members only on `strand`, which also calls the runner. The client may run on the same
// event loop or on another. Before destroying the object, call Stop(), and run the loop until
// is_idle() returns true.
class SchedulerIo final : private core::JobHost {
 public:
  SchedulerIo(const asio::any_io_executor& strand, Client client, core::JobRunner& runner,
              std::size_t max_running);
  // For an io_context that only one thread runs, and that therefore needs no strand.
  SchedulerIo(asio::io_context& io, Client client, core::JobRunner& runner, std::size_t max_running)
      : SchedulerIo(io.get_executor(), std::move(client), runner, max_running) {}

  ~SchedulerIo() override;

  // SchedulerCore describes the functions that have the same names there. `file` is where the jobs
  // are defined.
  void StartHeartbeat(const std::string& file);
  void SetGroup(std::string_view group) { scheduler_.SetGroup(group); }
  void SetHasUnreadableJobs(bool is_incomplete) { scheduler_.SetHasUnreadableJobs(is_incomplete); }
  void SetHasReloadFailed(bool has_failed);
  void Put(core::JobSpec spec, core::JobTime defined_at, std::vector<core::JobSpec> rivals = {});
  void Remove(const std::string& name);
  bool HasJob(const std::string& name) const { return scheduler_.HasJob(name); }
  bool MayBeginExtraRun() const { return scheduler_.MayBeginExtraRun(); }
  void BeginExtraRun(const std::string& name) { scheduler_.BeginExtraRun(name); }
  // `on_idle` is called once, when is_idle() has become true. It may destroy the scheduler.
  void Stop(std::function<void()> on_idle = nullptr);
  // Switches to this client, once it has tried to connect to all nodes, and the scheduler waits for
  // no more answers from the previous one.
  void UseClient(Client client);
  bool is_idle() const {
    return connecting_clients_ == 0 && !is_advance_posted_ && scheduler_.is_idle();
  }
  std::size_t CountStandingBy() const { return scheduler_.CountStandingBy(); }
  bool has_sent_heartbeat() const { return scheduler_.has_sent_heartbeat(); }

  bool MayStartRun(std::uint64_t attempt) { return scheduler_.MayStartRun(attempt); }
  void OnRunStartedOrEnded(std::uint64_t attempt, const core::StartedRun& run);
  void OnAttemptOver(std::uint64_t attempt, const std::string& error, bool failed_start);

  // Posts a call of SchedulerCore::Advance(), which does what is due, unless one is posted already.
  void Wake();

 private:
  // Lets callbacks that may come after the scheduler's end find it, also on the client's thread.
  struct Address {
    // Only on the scheduler's strand does the result stay valid.
    SchedulerIo* Find() {
      const MutexLock lock(mutex);
      return scheduler;
    }

    CheckedMutex mutex;
    SchedulerIo* scheduler ABSL_GUARDED_BY(mutex) = nullptr;  // Null once it is destroyed.
  };

  core::JobTime Now() override { return UnixNow(); }
  core::JobTimes ParseStoredSchedule(const std::string& times) override;
  int GroupOf(const std::string& job) override;
  void Send(int group, core::Query query, core::QueryDone done) override;
  void ListJobs(core::JobNamesDone done) override;
  void ReadmitNodes() override;

  void Advance();
  // Lets the jobs follow an update of tzdata.
  void WatchZones();
  ClientState& state() const { return *state_; }

  const asio::any_io_executor strand_;
  std::optional<Client> client_;
  ClientState* state_ = nullptr;       // Belongs to `client_`.
  std::optional<Client> next_client_;  // Replaces `client_` once no sync is in progress.
  core::SchedulerCore scheduler_;
  asio::steady_timer timer_;
  // It is changed only on the strand, so handlers on the strand read it without the mutex.
  const std::shared_ptr<Address> address_ = std::make_shared<Address>();
  std::function<void()> on_idle_;
  int connecting_clients_ = 0;  // How many clients are still trying to connect to their nodes.
  int last_client_number_ = 0;  // Numbers the calls of UseClient(), so that the last one wins.
  bool is_advance_posted_ = false;
  std::chrono::steady_clock::time_point next_zone_check_at_{};
  std::uint64_t zone_changes_ = 0;  // The last result of CountZoneChanges().
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_JOBS_SCHEDULER_IO_H_
