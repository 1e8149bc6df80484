#include "jobs/scheduler_io.h"

#include <unistd.h>

#include <asio/post.hpp>
#include <cstdint>
#include <ranges>
#include <utility>

#include "absl/strings/str_cat.h"
#include "holdfast/version.h"
#include "jobs/admin/job_record.h"
#include "jobs/cron/zone.h"
#include "lock/client_state.h"
#include "net/clock.h"
#include "net/system.h"

namespace holdfast::detail {
namespace {

using std::chrono::seconds;

// The least time between two readings of the zones. An idle scheduler reads them with each
// heartbeat.
constexpr seconds kZoneCheckInterval{1};

absl::StatusOr<std::vector<std::string>> JobNamesOf(const absl::StatusOr<JobList>& list) {
  if (!list.ok()) return list.status();
  return list->jobs | std::views::transform(&JobRecord::name) | std::ranges::to<std::vector>();
}

}  // namespace

seconds DelayOf(std::string_view job, seconds spread) {
  if (spread.count() <= 0) return seconds(0);
  return seconds(core::HashOfJobName(job) % static_cast<std::uint64_t>(spread.count()));
}

core::JobTime UnixNow() {
  return std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
}

core::JobSpec SpecOf(const std::string& name, const std::optional<CronTimes>& times,
                     const JobOptions& options, const std::string& origin) {
  const core::JobTimes job_times = times ? admin::JobTimesOf(*times) : core::JobTimes();
  return {.name = name,
          .zone_and_expression = times ? admin::FormatStoredTimes(*times) : "",
          .next_time_after = job_times.next_time_after,
          .delay = DelayOf(name, options.spread),
          .overlap = options.overlap,
          .missed = options.missed,
          .lost_votes_policy = options.unknown,
          .origin = origin,
          .time_limit = options.max_run,
          .utc_offset_at = job_times.utc_offset_at,
          .recoveries = options.recoveries};
}

SchedulerIo::SchedulerIo(const asio::any_io_executor& strand, Client client,
                         core::JobRunner& runner, std::size_t max_running)
    : strand_(strand), scheduler_(*this, runner, {.max_running = max_running}), timer_(strand) {
  address_->scheduler = this;
  zone_changes_ = CountZoneChanges();
  UseClient(std::move(client));
}

SchedulerIo::~SchedulerIo() {
  const MutexLock lock(address_->mutex);
  address_->scheduler = nullptr;
}

void SchedulerIo::UseClient(Client client) {
  ClientState& state = ClientAccess::StateOf(client);
  ++connecting_clients_;
  ++last_client_number_;
  auto on_connected = [this, client = std::move(client),
                       number = last_client_number_](auto&&) mutable {
    asio::post(strand_, [this, client = std::move(client), number] {
      --connecting_clients_;
      if (number == last_client_number_) next_client_ = client;
      Wake();
    });
  };
  // The scheduler waits until the client has tried all nodes. Otherwise it would log those that are
  // still connecting as unavailable.
  if (state.CheckOpen().ok()) {
    state.AfterStartup(std::move(on_connected));
  } else {
    on_connected(nullptr);
  }
}

void SchedulerIo::StartHeartbeat(const std::string& file) {
  scheduler_.StartHeartbeat(absl::StrCat(absl::Hex(net::RandomNumber())),
                            {net::HostName(), getpid(), HOLDFAST_VERSION, file});
  Wake();
}

void SchedulerIo::SetHasReloadFailed(bool has_failed) {
  scheduler_.SetHasReloadFailed(has_failed);
  Wake();
}

void SchedulerIo::Put(core::JobSpec spec, core::JobTime defined_at,
                      std::vector<core::JobSpec> rivals) {
  scheduler_.Put(std::move(spec), defined_at, std::move(rivals));
  Wake();
}

void SchedulerIo::Remove(const std::string& name) {
  scheduler_.Remove(name);
  Wake();
}

void SchedulerIo::Stop(std::function<void()> on_idle) {
  on_idle_ = std::move(on_idle);
  scheduler_.Stop();
  Wake();
}

void SchedulerIo::OnRunStartedOrEnded(std::uint64_t attempt, const core::StartedRun& run) {
  scheduler_.OnRunStartedOrEnded(attempt, run);
  Wake();
}

void SchedulerIo::OnAttemptOver(std::uint64_t attempt, const std::string& error,
                                bool failed_start) {
  scheduler_.OnAttemptOver(attempt, error, failed_start);
  Wake();
}

void SchedulerIo::Wake() {
  if (is_advance_posted_) return;
  is_advance_posted_ = true;
  asio::post(strand_, [this] {
    Advance();
    if (!on_idle_ || !is_idle()) return;
    // The callback is moved out first, because it may destroy this object.
    const std::function<void()> on_idle = std::exchange(on_idle_, nullptr);
    on_idle();
  });
}

void SchedulerIo::Advance() {
  is_advance_posted_ = false;
  if (next_client_) {
    if (scheduler_.is_syncing()) return;
    state_ = &ClientAccess::StateOf(*next_client_);
    client_ = std::exchange(next_client_, std::nullopt);
    scheduler_.OnReconnected(state().options().key_prefix, state().options().max_ttl);
  }
  if (!client_) return;
  WatchZones();
  const core::JobTime advance_at = scheduler_.Advance();
  timer_.expires_after(advance_at - std::chrono::system_clock::now());
  timer_.async_wait([address = address_](const asio::error_code& error) {
    // This handler may already be queued when the scheduler is destroyed.
    SchedulerIo* const scheduler = address->Find();
    if (!error && scheduler != nullptr) scheduler->Wake();
  });
}

void SchedulerIo::WatchZones() {
  const auto now = std::chrono::steady_clock::now();
  if (now < next_zone_check_at_) return;
  next_zone_check_at_ = now + kZoneCheckInterval;
  RereadZones();
  const std::uint64_t changes = CountZoneChanges();
  if (std::exchange(zone_changes_, changes) != changes) scheduler_.OnZonesChanged();
}

core::JobTimes SchedulerIo::ParseStoredSchedule(const std::string& times) {
  return admin::ParseStoredTimes(times);
}

int SchedulerIo::GroupOf(const std::string& job) { return state().GroupOf(job); }

void SchedulerIo::Send(int group, core::Query query, core::QueryDone done) {
  auto post_result = [this, done = std::move(done)](core::QueryResult result) mutable {
    asio::post(strand_, [this, done = std::move(done), result = std::move(result)]() mutable {
      done(std::move(result));
      Wake();
    });
  };
  if (const absl::Status status = state().CheckWritable(); !status.ok()) {
    core::QueryResult refusal = {.quorum = 1, .nodes = std::vector<core::QueryAnswer>(1)};
    refusal.nodes[0].status.node = "this client";
    refusal.nodes[0].status.reason = std::string(status.message());
    post_result(std::move(refusal));
    return;
  }
  state().RunStep(group, [query = std::move(query), post_result = std::move(post_result)](
                             core::Engine& engine, core::TimePoint now) mutable {
    engine.Run(std::move(query), std::move(post_result), now);
  });
}

// A scan of a large cache may take minutes, so the scheduler may be gone before it ends.
void SchedulerIo::ListJobs(core::JobNamesDone done) {
  auto on_listed = [address = address_,
                    done = std::move(done)](absl::StatusOr<JobList> list) mutable {
    const MutexLock lock(address->mutex);
    if (address->scheduler == nullptr) return;
    asio::post(address->scheduler->strand_,
               [address, done = std::move(done), names = JobNamesOf(list)]() mutable {
                 SchedulerIo* const scheduler = address->Find();
                 if (scheduler == nullptr) return;
                 done(std::move(names));
                 scheduler->Wake();
               });
  };
  JobCalls::ListJobs(state(), std::move(on_listed));
}

// The probe asks each node for a lock. A node that has lost its data refuses, and that makes the
// client check and admit it again.
void SchedulerIo::ReadmitNodes() {
  if (state().CheckWritable().ok()) state().Probe([](auto&&) {});
}

}  // namespace holdfast::detail
