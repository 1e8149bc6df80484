#include "jobs/scheduler_core.h"

#include <algorithm>

#include "base/assert.h"
#include "base/text.h"

namespace holdfast::core {
namespace {

constexpr std::size_t kMostSyncs = 64;
// Limits the attempts that have not started their run yet. Each has a process or a thread, and of
// all hosts' attempts at one run, only one succeeds.
constexpr std::size_t kMostStarting = 32;

// The clock is read at least this often, because it may be set, and the host may be suspended.
constexpr milliseconds kLongestTick{10'000};
// While nodes fail, the periodic sync and the heartbeat are repeated at this shorter interval.
constexpr milliseconds kDegradedTick{1'000};
// All schedulers' heartbeats share one key, so the size of each is limited. Further conflicts about
// job names are reported once the first ones are resolved.
constexpr std::size_t kLongestFileName = 300;
constexpr std::size_t kMostReportedConflicts = 20;
constexpr std::size_t kLongestUserName = 32;
// A sync that could not update all nodes that answered is repeated after this time.
constexpr milliseconds kSaveAgainAfter{200};
// The least time between two log lines about an outage. On a lossy network, the quorum comes and
// goes with each sync.
constexpr milliseconds kOutageNoticePause{10'000};

// The heartbeats are stored on the first group of nodes.
constexpr int kHeartbeatGroup = 0;

}  // namespace

// Lives for the duration of a call into the scheduler, and asserts that no other is in progress.
class SchedulerCore::ReentryCheck {
 public:
  explicit ReentryCheck(SchedulerCore& scheduler) : is_in_call_(scheduler.is_in_call_) {
    Assert(!is_in_call_, "neither the host nor the listener calls the scheduler back");
    is_in_call_ = true;
  }
  ReentryCheck(const ReentryCheck&) = delete;
  ReentryCheck& operator=(const ReentryCheck&) = delete;
  ~ReentryCheck() { is_in_call_ = false; }

 private:
  bool& is_in_call_;
};

void SchedulerCore::Introduce(std::string id, SchedulerRecord self) {
  const ReentryCheck check(*this);
  self.host = Printable(self.host);
  self.file = Printable(self.file, kLongestFileName);
  schedulers_.self = {std::move(id), std::move(self)};
  jobs_changed_ = true;
}

void SchedulerCore::SetIncomplete(bool is_incomplete) {
  const ReentryCheck check(*this);
  incomplete_ = is_incomplete;
}

void SchedulerCore::Put(JobSpec spec, JobTime defined_at, std::vector<JobSpec> rivals) {
  const ReentryCheck check(*this);
  if constexpr (kAssertions) {
    for (const JobSpec& rival : rivals) Assert(rival.name == spec.name, "rivals share one name");
  }
  Entry& entry =
      entries_.try_emplace(spec.name, Entry{{host_, listener_, schedulers_}}).first->second;
  // The job's timer points to the name in the old definition, so it is removed before that is.
  Schedule(entry, kJobNever);
  entry.removed = false;
  jobs_changed_ = true;
  entry.tracker.Define(std::move(spec), defined_at, std::move(rivals));
  SyncSoon(entry);
}

void SchedulerCore::Remove(const std::string& name) {
  const ReentryCheck check(*this);
  const auto found = entries_.find(name);
  if (found == entries_.end()) return;
  Entry& entry = found->second;
  entry.removed = true;
  entry.tracker.OnRemoved();
  jobs_changed_ = true;
  EraseIfDone(entry);
}

void SchedulerCore::Stop() {
  const ReentryCheck check(*this);
  stopped_ = true;
}

void SchedulerCore::UseNodes(std::string key_prefix, milliseconds max_ttl) {
  const ReentryCheck check(*this);
  Assert(!is_syncing(), "the nodes do not change during a sync");
  options_.key_prefix = std::move(key_prefix);
  options_.max_ttl = max_ttl;
  troubled_.clear();
  beat_at_ = {};
  SyncAllSoon();
}

// Erases a removed job that has nothing in progress or left to record. Returns whether it did.
bool SchedulerCore::EraseIfDone(Entry& entry) {
  if (!entry.removed || entry.syncing || entry.unsaved || entry.attempts > 0) return false;
  Schedule(entry, kJobNever);
  entries_.erase(entries_.find(entry.tracker.spec().name));
  return true;
}

// Sets the time of the job's next sync. kJobNever cancels that sync.
void SchedulerCore::Schedule(Entry& entry, JobTime time) {
  const std::string_view name = entry.tracker.spec().name;
  const bool had_timer = timers_.erase({entry.sync_at, name}) > 0;
  Assert(had_timer == (entry.sync_at < kJobNever), "a job has a timer if it has a sync time");
  entry.sync_at = std::min(time, kJobNever);
  if (time < kJobNever) timers_.emplace(time, name);
}

// Has the job synced as soon as possible. A sync in progress is outdated, and will be repeated.
void SchedulerCore::SyncSoon(Entry& entry) {
  entry.outdated = entry.syncing;
  // The timer gets the present time rather than zero, so that a busy job cannot starve the others.
  if (!entry.syncing) Schedule(entry, std::min(entry.sync_at, host_.Now()));
}

void SchedulerCore::SyncAllSoon() {
  for (auto& [name, entry] : entries_) SyncSoon(entry);
}

JobTime SchedulerCore::Advance() {
  const ReentryCheck check(*this);
  const JobTime now = host_.Now();
  const milliseconds tick_interval =
      std::min(options_.max_ttl / 3, troubled_.empty() ? kLongestTick : kDegradedTick);
  if (jobs_changed_) {
    jobs_changed_ = false;
    NoteLoad();
  }
  const JobTime next_heartbeat_at = Beat(now);
  // After the clock was set back, the jobs' timers would fire too late.
  const bool was_clock_set_back = now < last_tick_;
  if (was_clock_set_back) SyncAllSoon();
  if (was_clock_set_back || now >= last_tick_ + tick_interval) Tick(now, tick_interval);
  SyncJobsAwaitingSlot();
  SyncDueJobs();
  Sweep();
  const bool may_start_sync = !timers_.empty() && syncing_ < kMostSyncs;
  const JobTime next_sync_at = may_start_sync ? timers_.begin()->first : kJobNever;
  return std::min({next_heartbeat_at, last_tick_ + tick_interval, next_sync_at});
}

// Does the periodic work: lets the periodic sync take its next jobs, and readmits nodes.
void SchedulerCore::Tick(JobTime now, milliseconds interval) {
  // These checks visit all jobs, so they are too slow for each Advance().
  if constexpr (kAssertions) {
    CheckSyncInvariants();
    CheckAttemptInvariants();
  }
  last_tick_ = now;
  const auto jobs_per_tick = static_cast<std::size_t>(interval / kSweepSpacing);
  to_sweep_ = std::max<std::size_t>({to_sweep_, 1, jobs_per_tick});
  if (readmit_) {
    readmit_ = false;
    host_.Readmit();
  }
}

// For each free slot, syncs one of the jobs that wait for a slot. The sync may lead to an attempt.
void SchedulerCore::SyncJobsAwaitingSlot() {
  while (!awaiting_slot_.empty() && HasSlot(syncing_for_slot_) && !stopped_) {
    const auto found = entries_.find(awaiting_slot_.front());
    awaiting_slot_.pop_front();
    if (found == entries_.end()) continue;
    found->second.awaits_slot = false;
    Sync(found->second, /*is_for_slot=*/true);
  }
}

void SchedulerCore::SyncDueJobs() {
  while (syncing_ < kMostSyncs && !timers_.empty() && timers_.begin()->first <= host_.Now()) {
    Entry& entry = entries_.at(std::string(timers_.begin()->second));
    // After Stop(), a job is synced only to record the start or end of a run.
    if (stopped_ && !entry.unsaved) {
      Schedule(entry, kJobNever);
    } else {
      Sync(entry, /*is_for_slot=*/false);
    }
  }
}

// Treats the present set of jobs as a start or reload, and updates the heartbeat's summary of it.
void SchedulerCore::NoteLoad() {
  std::vector<std::string_view> names;
  for (const auto& [name, entry] : entries_) {
    if (!entry.removed) names.push_back(name);
  }
  SchedulerHeartbeat& self = schedulers_.self;
  self.scheduler.jobs = names.size();
  self.sample = SampleOfJobs(names);
  self.loaded = std::max(host_.Now(), self.loaded + milliseconds(1));
}

// Sends a heartbeat if one is due (J14). Returns when the next one is due, or kJobNever while one
// is in progress or none will follow.
JobTime SchedulerCore::Beat(JobTime now) {
  if (schedulers_.self.id.empty() || schedulers_.self.stopped || beating_) return kJobNever;
  const milliseconds interval = schedulers_.heartbeats.known() ? kHeartbeatPause : kDegradedTick;
  const bool is_due = stopped_ || now < beat_at_ || now >= beat_at_ + interval;
  // Once the heartbeat shows a start or reload, others conclude that this scheduler lacks each job
  // whose record does not show it. So the records of all its jobs must show it first (J17).
  const auto shows_load = [](const auto& name_and_entry) {
    const Entry& entry = name_and_entry.second;
    return entry.removed || entry.tracker.is_last_load_recorded();
  };
  const bool has_load_to_publish = !incomplete_ && published_ != schedulers_.self.loaded;
  const bool publishes_load =
      has_load_to_publish && (is_due || syncing_ == 0) && std::ranges::all_of(entries_, shows_load);
  if (publishes_load) published_ = schedulers_.self.loaded;
  if (!is_due && !publishes_load) return beat_at_ + interval;
  beat_at_ = now;
  schedulers_.self.stopped = stopped_;
  SendHeartbeat();
  return kJobNever;
}

void SchedulerCore::SendHeartbeat() {
  Assert(!beating_, "one heartbeat is in progress at most");
  SchedulerHeartbeat heartbeat = schedulers_.self;
  heartbeat.loaded = published_;
  for (const auto& [name, entry] : entries_) {
    if (entry.tracker.is_standing_by()) ++heartbeat.scheduler.standing_by;
  }
  reported_conflicts_ = Conflicts();
  heartbeat.conflicts = reported_conflicts_;
  beating_ = true;
  ++syncing_;
  host_.Send(kHeartbeatGroup, HeartbeatQuery(options_.key_prefix, &heartbeat),
             [this](const QueryResult& result) { OnHeartbeatAnswered(result); });
}

void SchedulerCore::OnHeartbeatAnswered(const QueryResult& result) {
  const ReentryCheck check(*this);
  Assert(beating_, "a heartbeat is answered once");
  beating_ = false;
  --syncing_;
  schedulers_.heartbeats = Heartbeats(result);
  if (schedulers_.heartbeats.known()) {
    schedulers_.heartbeats_known_since = std::min(schedulers_.heartbeats_known_since, host_.Now());
  } else {
    schedulers_.heartbeats_known_since = kJobNever;
  }
  // The other heartbeats may show that a conflict about a job's name has ended, because the
  // displaced scheduler is gone. Then the next heartbeat reports that at once (J19).
  if (Conflicts() != reported_conflicts_) beat_at_ = {};
}

// Returns the users who have a job whose name belongs to somebody else, by the hash of that name.
std::map<std::uint64_t, std::string> SchedulerCore::Conflicts() const {
  std::map<std::uint64_t, std::string> conflicts;
  for (const auto& [name, entry] : entries_) {
    const std::string user = entry.tracker.ConflictingUser();
    if (entry.removed || user.empty()) continue;
    conflicts[HashOfJob(name)] = Printable(user, kLongestUserName);
    if (conflicts.size() == kMostReportedConflicts) break;
  }
  return conflicts;
}

// Syncs the next jobs of the periodic sync, which cycles through all jobs by name (J1).
void SchedulerCore::Sweep() {
  to_sweep_ = stopped_ ? 0 : std::min(to_sweep_, entries_.size());
  while (to_sweep_ > 0 && syncing_ < kMostSyncs) {
    auto next = entries_.upper_bound(swept_);
    if (next == entries_.end()) next = entries_.begin();
    swept_ = next->first;
    Sync(next->second, /*is_for_slot=*/false);
    --to_sweep_;
  }
}

// Starts a sync of the job. With `is_for_slot`, a slot stays reserved until that sync has ended.
void SchedulerCore::Sync(Entry& entry, bool is_for_slot) {
  // If a sync is in progress, another one follows, but the first one's result is still used.
  // Otherwise a slow node could prevent all decisions.
  entry.sync_again = entry.syncing;
  if (entry.syncing) return;
  const std::string& name = entry.tracker.spec().name;
  const int group = host_.GroupOf(name);
  Schedule(entry, kJobNever);
  entry.syncing = true;
  entry.unsaved = false;
  ++syncing_;
  if (is_for_slot) ++syncing_for_slot_;
  const auto send = [this, group](Query query, QueryDone done) {
    host_.Send(group, std::move(query), std::move(done));
  };
  SyncJob(send, options_.key_prefix + name, entry.tracker.state(), entry.tracker.gap_to_close(),
          [this, &entry, group, is_for_slot](const JobSyncResult& result) {
            const ReentryCheck check(*this);
            Assert(entry.syncing, "a sync ends once");
            entry.syncing = false;
            --syncing_;
            if (is_for_slot) --syncing_for_slot_;
            Watch(group, result.nodes);
            OnSynced(entry, result);
          });
}

void SchedulerCore::OnSynced(Entry& entry, const JobSyncResult& result) {
  // Decide() may replace the job's definition, into which a timer would point.
  Assert(entry.sync_at == kJobNever, "a job gets no timer during its sync");
  if (entry.outdated) {
    entry.outdated = false;
    SyncSoon(entry);
    return;
  }
  if (entry.removed) {
    EraseIfDone(entry);
    return;
  }
  if (stopped_) return;
  const std::string conflicting_user = entry.tracker.ConflictingUser();
  ScheduledJob::NextStep next = entry.tracker.Decide(result.nodes);
  // The health check learns of conflicts about a job's name from the heartbeat, so a change makes
  // the next heartbeat due at once (J19).
  if (entry.tracker.ConflictingUser() != conflicting_user) beat_at_ = {};
  if (next.wants_attempt && HasSlot()) {
    BeginAttempt(entry);
  } else if (next.wants_attempt) {
    next = entry.tracker.AwaitSlot(is_full());
    if (!entry.awaits_slot) awaiting_slot_.push_back(entry.tracker.spec().name);
    entry.awaits_slot = true;
  }
  const JobTime now = host_.Now();
  if (result.nodes.answered() && !result.complete) {
    next.sync_at = std::min(next.sync_at, now + kSaveAgainAfter);
  }
  Schedule(entry, entry.sync_again ? now : std::max(next.sync_at, now));
}

// Notes what a sync has shown about the nodes of a group: which have restarted, and which vote.
void SchedulerCore::Watch(int group, const JobNodes& nodes) {
  std::vector<std::string>& incarnations = lives_[group];
  const bool is_first_sync = incarnations.empty();
  incarnations.resize(std::max(incarnations.size(), nodes.all().size()));
  int open_count = 0;
  for (std::size_t i = 0; i < nodes.all().size(); ++i) {
    const JobNode& node = nodes.all()[i];
    if (node.open) ++open_count;
    if (node.awaits_admission) readmit_ = true;
    const bool has_changed = incarnations[i] != node.life;
    incarnations[i] = node.life;
    // A node that has restarted or returned needs the records of all jobs before the next node
    // restarts, so all jobs are synced at once (J1).
    if (has_changed && !node.life.empty() && !is_first_sync) to_sweep_ = entries_.size();
  }
  // A node that was open when it was read counts as healthy, even if a write has failed since.
  // Otherwise a node that refuses writes would seem to come and go.
  if (open_count < nodes.quorum()) {
    troubled_[group] = Health::kNoQuorum;
  } else if (open_count < std::ssize(nodes.all())) {
    troubled_[group] = Health::kDegraded;
  } else {
    troubled_.erase(group);
  }
  ReportHealth(group, nodes);
}

// Logs a change in the health of the worst group. `nodes` are those of `group`, which has just
// answered a sync.
void SchedulerCore::ReportHealth(int group, const JobNodes& nodes) {
  Health health = Health::kAllVote;
  for (const auto& [unhealthy_group, its_health] : troubled_) health = std::max(health, its_health);
  if (health < reported_) {
    LogRecovery(health, nodes);
    return;
  }
  // Lines about failing nodes are spaced out. But a loss of the quorum is logged at once if the
  // last such line only said that some nodes fail.
  const bool was_logged_recently =
      std::chrono::abs(host_.Now() - trouble_reported_at_) < kOutageNoticePause;
  const bool may_log = !was_logged_recently || health > worst_reported_;
  if (health == reported_ || !may_log || !troubled_.contains(group)) return;
  reported_ = health;
  worst_reported_ = health;
  trouble_reported_at_ = host_.Now();
  const std::string first_use_wait = nodes.FirstWait();
  if (!first_use_wait.empty()) {
    listener_.OnLogLine("", "jobs are waiting: " + first_use_wait);
    return;
  }
  const char* const lead = health == Health::kNoQuorum ? "no job can start: " : "jobs go on, but ";
  listener_.OnLogLine("", lead + nodes.Troubles());
}

void SchedulerCore::LogRecovery(Health health, const JobNodes& nodes) {
  const bool had_quorum = reported_ != Health::kNoQuorum;
  reported_ = health;
  if (nodes.all().size() == 1) {
    listener_.OnLogLine("", "the server grants locks, so jobs start again");
  } else if (had_quorum) {
    listener_.OnLogLine("", "all servers can vote again");
  } else {
    listener_.OnLogLine("", "enough servers can vote, so jobs start again");
  }
}

bool SchedulerCore::is_full(std::size_t reserved) const {
  return options_.max_running > 0 && attempts_.size() + reserved >= options_.max_running;
}

bool SchedulerCore::HasSlot(std::size_t reserved) const {
  return !is_full(reserved) && starting_ + reserved < kMostStarting;
}

void SchedulerCore::BeginAttempt(Entry& entry) {
  Assert(!stopped_, "a stopped scheduler begins no attempt");
  Assert(!entry.removed, "a removed job gets no attempt");
  ++last_attempt_;
  attempts_[last_attempt_] = {.entry = &entry};
  ++entry.attempts;
  ++starting_;
  entry.tracker.BeginAttempt(last_attempt_);
}

SchedulerCore::Attempt& SchedulerCore::AttemptWithId(std::uint64_t attempt_id) {
  Assert(attempts_.contains(attempt_id), "an attempt is reported on only until it is over");
  return attempts_.at(attempt_id);
}

bool SchedulerCore::MayStart(std::uint64_t attempt_id) {
  const ReentryCheck check(*this);
  Entry& entry = *AttemptWithId(attempt_id).entry;
  return !stopped_ && !entry.removed && entry.tracker.MayStart(attempt_id);
}

void SchedulerCore::OnRun(std::uint64_t attempt_id, const StartedRun& run) {
  const ReentryCheck check(*this);
  Attempt& attempt = AttemptWithId(attempt_id);
  if (!attempt.started) --starting_;
  attempt.started = true;
  Entry& entry = *attempt.entry;
  entry.tracker.OnRun(attempt_id, run);
  entry.unsaved = true;
  SyncSoon(entry);
}

void SchedulerCore::OnAttemptOver(std::uint64_t attempt_id, const std::string& error,
                                  bool failed_start) {
  const ReentryCheck check(*this);
  const Attempt attempt = AttemptWithId(attempt_id);
  attempts_.erase(attempt_id);
  if (!attempt.started) --starting_;
  Entry& entry = *attempt.entry;
  Assert(entry.attempts > 0, "a job counts each of its attempts");
  --entry.attempts;
  entry.tracker.OnAttemptOver(attempt_id, error, failed_start);
  const bool was_erased = EraseIfDone(entry);
  if (!was_erased) SyncSoon(entry);
}

// Checks that the timers and the counts of syncs agree with the jobs.
void SchedulerCore::CheckSyncInvariants() const {
  std::size_t syncing_jobs = 0;
  std::size_t jobs_with_timer = 0;
  for (const auto& [name, entry] : entries_) {
    Assert(entry.tracker.spec().name == name, "a job is kept under its name");
    if (entry.syncing) ++syncing_jobs;
    if (entry.sync_at == kJobNever) continue;
    ++jobs_with_timer;
    Assert(!entry.syncing, "a job has no timer during its sync");
    Assert(timers_.contains({entry.sync_at, name}), "a job's timer is set to its sync time");
  }
  Assert(timers_.size() == jobs_with_timer, "each timer belongs to a job");
  const std::size_t heartbeats_in_progress = beating_ ? 1 : 0;
  Assert(syncing_ == syncing_jobs + heartbeats_in_progress, "each sync and heartbeat is counted");
  Assert(syncing_for_slot_ <= syncing_jobs, "a slot is reserved only during a sync");
}

// Checks that the counts of attempts agree with the attempts, and stay within their limits.
void SchedulerCore::CheckAttemptInvariants() const {
  std::map<const Entry*, int> attempts_by_job;
  std::size_t attempts_without_run = 0;
  for (const auto& [id, attempt] : attempts_) {
    ++attempts_by_job[attempt.entry];
    if (!attempt.started) ++attempts_without_run;
  }
  Assert(starting_ == attempts_without_run, "each attempt without a run counts as starting");
  Assert(starting_ <= kMostStarting, "the starting attempts stay within their limit");
  if (options_.max_running > 0) {
    Assert(attempts_.size() <= options_.max_running, "the attempts stay within max_running");
  }
  std::size_t jobs_awaiting_slot = 0;
  for (const auto& [name, entry] : entries_) {
    Assert(entry.attempts == attempts_by_job[&entry], "a job counts each of its attempts");
    if (entry.awaits_slot) ++jobs_awaiting_slot;
  }
  Assert(attempts_by_job.size() == entries_.size(), "a job is kept until its attempts are over");
  // The queue may be longer, because an erased job leaves its name there.
  Assert(jobs_awaiting_slot <= awaiting_slot_.size(), "each job that awaits a slot is queued");
}

}  // namespace holdfast::core
