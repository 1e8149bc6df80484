#include "jobs/core/scheduler_core.h"

#include <algorithm>

#include "base/assert.h"
#include "base/text.h"

namespace holdfast::core {
namespace {

// Limits how many jobs are merging their records with the nodes' copies at a time.
constexpr std::size_t kMostSyncsInProgress = 64;
// Limits the attempts that have not started their run yet. Each occupies a process or a thread, and
// most are in vain, because only one host gets each run.
constexpr std::size_t kMostStartingAttempts = 32;
// How long an extra run waits for its lock, as `holdfast jobs run` does.
constexpr milliseconds kLockWaitOfExtraRun{10'000};

// The longest time between two calls of BeginPeriodicSyncBatch(). It also limits how long the
// scheduler sleeps, because the clock may be set, or the host suspended.
constexpr milliseconds kLongestPeriodicWorkInterval{10'000};
// While nodes fail, BeginPeriodicSyncBatch() and the heartbeat are repeated at this shorter
// interval.
constexpr milliseconds kIntervalWhileNodesFail{1'000};
// All schedulers' heartbeats share one key, so the next constants limit the size of each.
constexpr std::size_t kLongestFileName = 300;
constexpr std::size_t kLongestUserName = 32;
// If a job's record could not be written to all nodes that answered, that is retried this soon.
constexpr milliseconds kIncompleteSyncRetryDelay{200};

// Locks may be spread over several groups of nodes. The heartbeats are stored on the first group.
constexpr int kHeartbeatGroup = 0;

}  // namespace

// Lives for the duration of a call into the scheduler, and asserts that no other is in progress.
class SchedulerCore::ReentryCheck {
 public:
  explicit ReentryCheck(SchedulerCore& scheduler) : is_in_call_(scheduler.is_in_call_) {
    Assert(!is_in_call_, "neither the host nor the runner calls the scheduler back");
    is_in_call_ = true;
  }
  ReentryCheck(const ReentryCheck&) = delete;
  ReentryCheck& operator=(const ReentryCheck&) = delete;
  ~ReentryCheck() { is_in_call_ = false; }

 private:
  bool& is_in_call_;
};

SchedulerCore::SchedulerCore(JobHost& host, JobRunner& runner, SchedulerCoreOptions options)
    : host_(host),
      runner_(runner),
      options_(std::move(options)),
      retirer_(host, runner, schedulers_, [this](const std::string& name) { return HasJob(name); }),
      node_watch_(host, runner) {}

bool SchedulerCore::HasJob(const std::string& name) const {
  const auto found = entries_.find(name);
  return found != entries_.end() && !found->second.is_removed;
}

void SchedulerCore::StartHeartbeat(std::string id, SchedulerRecord self) {
  const ReentryCheck check(*this);
  self.host = Printable(self.host);
  self.file = Printable(self.file, kLongestFileName);
  self.group = schedulers_.self.scheduler.group;
  schedulers_.self = {std::move(id), std::move(self)};
  have_jobs_changed_ = true;
  is_reloading_ = true;
}

void SchedulerCore::SetGroup(std::string_view group) {
  const ReentryCheck check(*this);
  Assert(group.empty() || IsGroupName(group), "the group's name has been checked");
  schedulers_.self.scheduler.group = group;
  have_jobs_changed_ = true;
  is_reloading_ = true;
}

void SchedulerCore::SetHasUnreadableJobs(bool is_incomplete) {
  const ReentryCheck check(*this);
  has_unreadable_jobs_ = is_incomplete;
}

void SchedulerCore::SetHasReloadFailed(bool has_failed) {
  const ReentryCheck check(*this);
  if (has_failed == schedulers_.reload_failed_since.has_value()) return;
  schedulers_.reload_failed_since = has_failed ? std::optional(host_.Now()) : std::nullopt;
  last_heartbeat_at_ = {};
}

void SchedulerCore::Put(JobSpec spec, JobTime defined_at, std::vector<JobSpec> rivals) {
  const ReentryCheck check(*this);
  if constexpr (kAssertions) {
    for (const JobSpec& rival : rivals) Assert(rival.name == spec.name, "rivals share one name");
  }
  JobEntry& entry =
      entries_.try_emplace(spec.name, JobEntry{{host_, runner_, schedulers_}}).first->second;
  // The job's timer points to the name inside the old definition. So the timer is removed before
  // Define() replaces that definition.
  SetSyncTime(entry, kJobNever);
  entry.is_removed = false;
  have_jobs_changed_ = true;
  entry.job.Define(std::move(spec), defined_at, std::move(rivals));
  SyncSoon(entry);
}

void SchedulerCore::Remove(const std::string& name) {
  const ReentryCheck check(*this);
  const auto found = entries_.find(name);
  if (found == entries_.end()) return;
  JobEntry& entry = found->second;
  entry.is_removed = true;
  entry.job.OnRemoved();
  retirer_.OnJobRemoved(name);
  have_jobs_changed_ = true;
  EraseIfRemovedAndIdle(entry);
}

void SchedulerCore::Stop() {
  const ReentryCheck check(*this);
  is_stopped_ = true;
}

void SchedulerCore::OnReconnected(std::string key_prefix, milliseconds max_ttl) {
  const ReentryCheck check(*this);
  Assert(!is_syncing(), "the nodes do not change during a sync");
  options_.key_prefix = std::move(key_prefix);
  options_.max_ttl = max_ttl;
  node_watch_.OnReconnected();
  last_heartbeat_at_ = {};
  SyncAllSoon();
}

void SchedulerCore::OnZonesChanged() {
  const ReentryCheck check(*this);
  runner_.OnLogLine("", "the rules of a time zone have changed in tzdata, and apply from now on");
  SyncAllSoon();
}

bool SchedulerCore::EraseIfRemovedAndIdle(JobEntry& entry) {
  if (!entry.is_removed || entry.is_syncing || entry.has_unsynced_run ||
      entry.attempts_in_progress > 0) {
    return false;
  }
  SetSyncTime(entry, kJobNever);
  entries_.erase(entries_.find(entry.job.spec().name));
  return true;
}

void SchedulerCore::SetSyncTime(JobEntry& entry, JobTime time) {
  const std::string_view name = entry.job.spec().name;
  const bool had_timer = sync_timers_.erase({entry.sync_at, name}) > 0;
  Assert(had_timer == (entry.sync_at < kJobNever), "a job has a timer if it has a sync time");
  entry.sync_at = std::min(time, kJobNever);
  if (time < kJobNever) sync_timers_.emplace(time, name);
}

void SchedulerCore::SyncSoon(JobEntry& entry) {
  entry.has_changed_during_sync = entry.is_syncing;
  // The timer gets the present time rather than zero, so that a busy job cannot starve the others.
  if (!entry.is_syncing) SetSyncTime(entry, std::min(entry.sync_at, host_.Now()));
}

void SchedulerCore::SyncAllSoon() {
  for (auto& [name, entry] : entries_) SyncSoon(entry);
}

JobTime SchedulerCore::Advance() {
  const ReentryCheck check(*this);
  const JobTime now = host_.Now();
  const milliseconds work_interval =
      std::min(options_.max_ttl / 3,
               node_watch_.is_healthy() ? kLongestPeriodicWorkInterval : kIntervalWhileNodesFail);
  if (have_jobs_changed_) {
    have_jobs_changed_ = false;
    needs_load_ = true;
    DescribeJobs();
  }
  BeginLoadIfDue();
  const JobTime next_heartbeat_at = SendHeartbeatIfDue(now);
  // After the clock was set back, the jobs' timers would fire too late.
  const bool was_clock_set_back = now < last_periodic_work_at_;
  if (was_clock_set_back) SyncAllSoon();
  if (was_clock_set_back || now >= last_periodic_work_at_ + work_interval) {
    BeginPeriodicSyncBatch(now, work_interval);
  }
  SyncJobsWithQueuedRun();
  SyncDueJobs();
  ContinuePeriodicSync();
  if (!is_stopped_) retirer_.Advance(options_.key_prefix);
  const bool may_start_sync = !sync_timers_.empty() && syncs_in_progress_ < kMostSyncsInProgress;
  const JobTime next_sync_at = may_start_sync ? sync_timers_.begin()->first : kJobNever;
  return std::min({next_heartbeat_at, last_periodic_work_at_ + work_interval, next_sync_at});
}

void SchedulerCore::BeginPeriodicSyncBatch(JobTime now, milliseconds interval) {
  // These checks visit all jobs, so they are too slow for each Advance().
  if constexpr (kAssertions) {
    CheckSyncInvariants();
    CheckAttemptInvariants();
  }
  last_periodic_work_at_ = now;
  const auto jobs_per_batch = static_cast<std::size_t>(interval / kPeriodicSyncTimePerJob);
  periodic_syncs_left_ = std::max<std::size_t>({periodic_syncs_left_, 1, jobs_per_batch});
  if (needs_readmission_) {
    needs_readmission_ = false;
    host_.ReadmitNodes();
  }
}

void SchedulerCore::SyncJobsWithQueuedRun() {
  while (!jobs_with_queued_run_.empty() && HasRoomForAttempt(reserved_attempt_count_) &&
         !is_stopped_) {
    const auto found = entries_.find(jobs_with_queued_run_.front());
    jobs_with_queued_run_.pop_front();
    if (found == entries_.end()) continue;
    found->second.has_queued_run = false;
    StartSync(found->second, /*reserves_attempt=*/true);
  }
}

void SchedulerCore::SyncDueJobs() {
  while (syncs_in_progress_ < kMostSyncsInProgress && !sync_timers_.empty() &&
         sync_timers_.begin()->first <= host_.Now()) {
    JobEntry& entry = entries_.at(std::string(sync_timers_.begin()->second));
    // After Stop(), a job is synced only to record the start or end of a run.
    if (is_stopped_ && !entry.has_unsynced_run) {
      SetSyncTime(entry, kJobNever);
    } else {
      StartSync(entry, /*reserves_attempt=*/false);
    }
  }
}

void SchedulerCore::DescribeJobs() {
  std::vector<std::string_view> names;
  for (const auto& [name, entry] : entries_) {
    if (!entry.is_removed) names.push_back(name);
  }
  SchedulerHeartbeat& self = schedulers_.self;
  self.scheduler.jobs = names.size();
  self.job_name_sample = SampleOfJobNames(names);
  self.job_set_hash = HashOfJobSet(names);
}

void SchedulerCore::BeginLoadIfDue() {
  JobTime& loaded_at = schedulers_.self.loaded_at;
  // A load is announced once the periodic sync has reached all jobs. If each change of a single job
  // began a new load, a scheduler whose jobs keep changing would never announce one.
  const bool is_announced =
      std::max(announced_loaded_at_, announced_loaded_partly_at_) == loaded_at;
  if (!needs_load_ || !(is_announced || is_reloading_)) return;
  needs_load_ = false;
  loaded_at = std::max(host_.Now(), loaded_at + milliseconds(1));
  if (std::exchange(is_reloading_, false)) schedulers_.reloaded_at = loaded_at;
}

JobTime SchedulerCore::SendHeartbeatIfDue(JobTime now) {
  if (schedulers_.self.id.empty() || schedulers_.self.stopped || is_sending_heartbeat_) {
    return kJobNever;
  }
  const milliseconds interval =
      schedulers_.heartbeats.has_quorum() ? kHeartbeatInterval : kIntervalWhileNodesFail;
  const bool is_due =
      is_stopped_ || now < last_heartbeat_at_ || now >= last_heartbeat_at_ + interval;
  const bool publishes_load = (is_due || syncs_in_progress_ == 0) && AnnounceLoad();
  if (!is_due && !publishes_load) return last_heartbeat_at_ + interval;
  last_heartbeat_at_ = now;
  schedulers_.self.stopped = is_stopped_;
  SendHeartbeat();
  return kJobNever;
}

bool SchedulerCore::AnnounceLoad() {
  JobTime& announced_at = has_unreadable_jobs_ ? announced_loaded_partly_at_ : announced_loaded_at_;
  if (announced_at == schedulers_.self.loaded_at) return false;
  // Once the heartbeat announces a reload, other schedulers conclude that this one has dropped each
  // job whose record lacks the time of that reload. So the records of all its jobs must have that
  // time first (J17).
  const auto shows_load = [](const auto& name_and_entry) {
    const JobEntry& entry = name_and_entry.second;
    return entry.is_removed || entry.job.is_last_reload_recorded();
  };
  if (!std::ranges::all_of(entries_, shows_load)) return false;
  announced_loaded_partly_at_ = {};
  announced_at = schedulers_.self.loaded_at;
  return true;
}

void SchedulerCore::SendHeartbeat() {
  Assert(!is_sending_heartbeat_, "one heartbeat is in progress at most");
  SchedulerHeartbeat heartbeat = schedulers_.self;
  heartbeat.loaded_at = announced_loaded_at_;
  heartbeat.loaded_partly_at = announced_loaded_partly_at_;
  heartbeat.scheduler.reload_failed_since = schedulers_.reload_failed_since;
  heartbeat.scheduler.standing_by = CountStandingBy();
  for (const auto& [name, entry] : entries_) {
    if (entry.job.is_kept_from_running() && heartbeat.jobs_on_standby.size() < kMostReportedJobs) {
      heartbeat.jobs_on_standby.insert(HashOfJobName(name));
      const std::string& schedule = entry.job.spec().zone_and_expression;
      heartbeat.schedules_on_standby.insert(HashOfScheduledJob(name, schedule));
    }
    const std::optional<JobTime> shared_since = entry.job.SharedSince();
    if (shared_since && !entry.is_removed && heartbeat.shared_jobs.size() < kMostReportedJobs) {
      heartbeat.shared_jobs[HashOfJobName(name)] = *shared_since;
    }
    if (heartbeat.predecessor_id.empty()) heartbeat.predecessor_id = entry.job.predecessor_id();
  }
  reported_name_conflicts_ = JobNameConflicts();
  heartbeat.conflicts = reported_name_conflicts_;
  is_sending_heartbeat_ = true;
  ++syncs_in_progress_;
  host_.Send(kHeartbeatGroup, HeartbeatQuery(options_.key_prefix, &heartbeat),
             [this](const QueryResult& result) { OnHeartbeatAnswered(result); });
}

void SchedulerCore::OnHeartbeatAnswered(const QueryResult& result) {
  const ReentryCheck check(*this);
  Assert(is_sending_heartbeat_, "a heartbeat is answered once");
  is_sending_heartbeat_ = false;
  --syncs_in_progress_;
  const bool was_unlisted = schedulers_.heartbeats.IsUnlisted(schedulers_.self.id);
  schedulers_.heartbeats = Heartbeats(result);
  if (!was_unlisted && schedulers_.heartbeats.IsUnlisted(schedulers_.self.id)) {
    runner_.OnLogLine(
        "",
        "warning: the servers have no room for the heartbeat of this scheduler. Its "
        "jobs run, but the health check cannot tell whether it is alive. Use shorter paths, or "
        "another key prefix for some services");
  }
  if (!is_stopped_) retirer_.OnHeartbeatsRead();
  if (schedulers_.heartbeats.has_quorum()) {
    has_sent_heartbeat_ = true;
    schedulers_.heartbeats_succeed_since =
        std::min(schedulers_.heartbeats_succeed_since, host_.Now());
  } else {
    schedulers_.heartbeats_succeed_since = kJobNever;
  }
  // A conflict about a job's name ends when the scheduler that lost the name is gone. If the
  // heartbeats show such a change, the next heartbeat reports it at once (J19).
  if (JobNameConflicts() != reported_name_conflicts_) last_heartbeat_at_ = {};
}

std::map<std::uint64_t, std::string> SchedulerCore::JobNameConflicts() const {
  std::map<std::uint64_t, std::string> conflicts;
  for (const auto& [name, entry] : entries_) {
    const std::string user = entry.job.ConflictingUser();
    if (entry.is_removed || user.empty()) continue;
    conflicts[HashOfJobName(name)] = Printable(user, kLongestUserName);
    if (conflicts.size() == kMostReportedJobs) break;
  }
  return conflicts;
}

void SchedulerCore::ContinuePeriodicSync() {
  periodic_syncs_left_ = is_stopped_ ? 0 : std::min(periodic_syncs_left_, entries_.size());
  while (periodic_syncs_left_ > 0 && syncs_in_progress_ < kMostSyncsInProgress) {
    auto next = entries_.upper_bound(last_periodically_synced_job_);
    if (next == entries_.end()) next = entries_.begin();
    last_periodically_synced_job_ = next->first;
    StartSync(next->second, /*reserves_attempt=*/false);
    --periodic_syncs_left_;
  }
}

void SchedulerCore::StartSync(JobEntry& entry, bool reserves_attempt) {
  // If the job is being synced, another sync follows, but the result of the one in progress still
  // counts. Otherwise a slow node would make each result outdated, and the job would never run.
  entry.needs_another_sync = entry.is_syncing;
  if (entry.is_syncing) return;
  const std::string& name = entry.job.spec().name;
  const int group = host_.GroupOf(name);
  SetSyncTime(entry, kJobNever);
  entry.is_syncing = true;
  entry.has_unsynced_run = false;
  ++syncs_in_progress_;
  if (reserves_attempt) ++reserved_attempt_count_;
  const auto send = [this, group](Query query, QueryDone done) {
    host_.Send(group, std::move(query), std::move(done));
  };
  SyncJob(send, options_.key_prefix + name, entry.job.state(), entry.job.gap_to_give_up(),
          [this, &entry, group, reserves_attempt](const JobSyncResult& result) {
            const ReentryCheck check(*this);
            Assert(entry.is_syncing, "a sync ends once");
            entry.is_syncing = false;
            --syncs_in_progress_;
            if (reserves_attempt) --reserved_attempt_count_;
            OnNodesAnswered(group, result.nodes);
            OnSynced(entry, result);
          });
}

void SchedulerCore::OnSynced(JobEntry& entry, const JobSyncResult& result) {
  // The job must have no timer now: a timer points to the name inside the job's definition, and
  // Decide() may replace that definition.
  Assert(entry.sync_at == kJobNever, "a job gets no timer during its sync");
  if (entry.has_changed_during_sync) {
    entry.has_changed_during_sync = false;
    SyncSoon(entry);
    return;
  }
  if (entry.is_removed) {
    EraseIfRemovedAndIdle(entry);
    return;
  }
  if (is_stopped_) return;
  const std::string conflicting_user = entry.job.ConflictingUser();
  ScheduledJob::NextStep next = entry.job.Decide(result.nodes);
  // The health check learns of conflicts about a job's name from the heartbeat, so a change makes
  // the next heartbeat due at once (J19).
  if (entry.job.ConflictingUser() != conflicting_user) last_heartbeat_at_ = {};
  if (next.wants_attempt && HasRoomForAttempt()) {
    entry.job.BeginAttempt(AddAttempt(entry, /*is_extra=*/false));
  } else if (next.wants_attempt) {
    next = entry.job.AwaitRoomForAttempt(IsAtMaxRunning());
    if (!entry.has_queued_run) jobs_with_queued_run_.push_back(entry.job.spec().name);
    entry.has_queued_run = true;
  }
  const JobTime now = host_.Now();
  if (result.nodes.has_quorum() && !result.is_complete) {
    next.sync_at = std::min(next.sync_at, now + kIncompleteSyncRetryDelay);
  }
  SetSyncTime(entry, entry.needs_another_sync ? now : std::max(next.sync_at, now));
}

void SchedulerCore::OnNodesAnswered(int group, const JobNodes& nodes) {
  if (std::ranges::any_of(nodes.all(), &JobNode::needs_data_loss_check)) needs_readmission_ = true;
  // A node that has restarted or returned needs the records of all jobs before the next node
  // restarts, so all jobs are synced at once (J1).
  if (node_watch_.DetectRestart(group, nodes)) periodic_syncs_left_ = entries_.size();
  node_watch_.UpdateHealth(group, nodes);
}

std::size_t SchedulerCore::CountStandingBy() const {
  std::size_t count = 0;
  for (const auto& [name, entry] : entries_) {
    if (!entry.is_removed && entry.job.is_standing_by()) ++count;
  }
  return count;
}

bool SchedulerCore::IsAtMaxRunning(std::size_t reserved) const {
  return options_.max_running > 0 && attempts_.size() + reserved >= options_.max_running;
}

bool SchedulerCore::HasRoomForAttempt(std::size_t reserved) const {
  return !IsAtMaxRunning(reserved) && starting_attempt_count_ + reserved < kMostStartingAttempts;
}

std::uint64_t SchedulerCore::AddAttempt(JobEntry& entry, bool is_extra) {
  Assert(!is_stopped_, "a stopped scheduler begins no attempt");
  Assert(!entry.is_removed, "a removed job gets no attempt");
  ++last_attempt_id_;
  attempts_[last_attempt_id_] = {.entry = &entry, .is_extra = is_extra};
  ++entry.attempts_in_progress;
  ++starting_attempt_count_;
  return last_attempt_id_;
}

void SchedulerCore::BeginExtraRun(const std::string& name) {
  const ReentryCheck check(*this);
  Assert(MayBeginExtraRun(), "an extra run stays within the limits");
  if (!HasJob(name)) return;
  runner_.StartAttempt({.id = AddAttempt(entries_.at(name), /*is_extra=*/true),
                        .job = name,
                        .planned = TimeOfTimerRun(host_.Now()),
                        .wait = kLockWaitOfExtraRun,
                        .is_extra = true});
}

SchedulerCore::Attempt& SchedulerCore::AttemptWithId(std::uint64_t attempt_id) {
  Assert(attempts_.contains(attempt_id), "an attempt is reported on only until it is over");
  return attempts_.at(attempt_id);
}

bool SchedulerCore::MayStartRun(std::uint64_t attempt_id) {
  const ReentryCheck check(*this);
  const Attempt& attempt = AttemptWithId(attempt_id);
  if (is_stopped_ || attempt.entry->is_removed) return false;
  return attempt.is_extra || attempt.entry->job.MayStartRun(attempt_id);
}

void SchedulerCore::OnRunStartedOrEnded(std::uint64_t attempt_id, const StartedRun& run) {
  const ReentryCheck check(*this);
  Attempt& attempt = AttemptWithId(attempt_id);
  if (!attempt.has_started_run) --starting_attempt_count_;
  attempt.has_started_run = true;
  JobEntry& entry = *attempt.entry;
  entry.job.OnRunStartedOrEnded(attempt_id, run);
  entry.has_unsynced_run = true;
  SyncSoon(entry);
}

void SchedulerCore::OnAttemptOver(std::uint64_t attempt_id, const std::string& error,
                                  bool failed_start) {
  const ReentryCheck check(*this);
  const Attempt attempt = AttemptWithId(attempt_id);
  attempts_.erase(attempt_id);
  if (!attempt.has_started_run) --starting_attempt_count_;
  JobEntry& entry = *attempt.entry;
  Assert(entry.attempts_in_progress > 0, "a job counts each of its attempts");
  --entry.attempts_in_progress;
  entry.job.OnAttemptOver(attempt_id, error, failed_start);
  const bool was_erased = EraseIfRemovedAndIdle(entry);
  if (!was_erased) SyncSoon(entry);
}

void SchedulerCore::CheckSyncInvariants() const {
  std::size_t syncing_jobs = 0;
  std::size_t jobs_with_timer = 0;
  for (const auto& [name, entry] : entries_) {
    Assert(entry.job.spec().name == name, "a job is kept under its name");
    if (entry.is_syncing) ++syncing_jobs;
    if (entry.sync_at == kJobNever) continue;
    ++jobs_with_timer;
    Assert(!entry.is_syncing, "a job has no timer during its sync");
    Assert(sync_timers_.contains({entry.sync_at, name}), "a job's timer is set to its sync time");
  }
  Assert(sync_timers_.size() == jobs_with_timer, "each timer belongs to a job");
  const std::size_t heartbeats_in_progress = is_sending_heartbeat_ ? 1 : 0;
  Assert(syncs_in_progress_ == syncing_jobs + heartbeats_in_progress,
         "each sync and heartbeat is counted");
  Assert(reserved_attempt_count_ <= syncing_jobs, "a slot is reserved only during a sync");
}

void SchedulerCore::CheckAttemptInvariants() const {
  std::map<const JobEntry*, int> attempts_by_job;
  std::size_t attempts_without_run = 0;
  for (const auto& [id, attempt] : attempts_) {
    ++attempts_by_job[attempt.entry];
    if (!attempt.has_started_run) ++attempts_without_run;
  }
  Assert(starting_attempt_count_ == attempts_without_run,
         "each attempt without a run counts as starting");
  Assert(starting_attempt_count_ <= kMostStartingAttempts,
         "the starting attempts stay within their limit");
  if (options_.max_running > 0) {
    Assert(attempts_.size() <= options_.max_running, "the attempts stay within max_running");
  }
  std::size_t queued_job_count = 0;
  for (const auto& [name, entry] : entries_) {
    Assert(entry.attempts_in_progress == attempts_by_job[&entry],
           "a job counts each of its attempts");
    if (entry.has_queued_run) ++queued_job_count;
  }
  Assert(attempts_by_job.size() == entries_.size(), "a job is kept until its attempts are over");
  // The queue may be longer, because an erased job leaves its name there.
  Assert(queued_job_count <= jobs_with_queued_run_.size(), "each job that awaits a slot is queued");
}

}  // namespace holdfast::core
