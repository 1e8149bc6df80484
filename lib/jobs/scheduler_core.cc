#include "jobs/scheduler_core.h"

#include <algorithm>

#include "base/text.h"

namespace holdfast::core {
namespace {

constexpr std::size_t kMostSyncs = 64;
// Each attempt has a process or a thread, and all but one host's are in vain.
constexpr std::size_t kMostStarting = 32;

// The clock is read at least this often, because it may be set, and the host may be suspended.
constexpr milliseconds kLongestTick{10'000};
constexpr milliseconds kDegradedTick{1'000};
constexpr std::size_t kLongestFileName = 300;
// All heartbeats share one key. Further conflicts are reported once these are resolved.
constexpr std::size_t kMostReportedConflicts = 20;
constexpr std::size_t kLongestUserName = 32;
constexpr milliseconds kSaveAgainAfter{200};
// On a lossy network, the quorum comes and goes with each sync.
constexpr milliseconds kOutageNoticePause{10'000};

}  // namespace

void SchedulerCore::Introduce(std::string id, SchedulerRecord self) {
  self.host = Printable(self.host);
  self.file = Printable(self.file, kLongestFileName);
  schedulers_.self = {std::move(id), std::move(self)};
  jobs_changed_ = true;
}

void SchedulerCore::Put(JobSpec spec, JobTime start, std::vector<JobSpec> rivals) {
  Entry& entry =
      entries_.try_emplace(spec.name, Entry{{host_, listener_, schedulers_}}).first->second;
  // The timers refer to the name.
  Schedule(entry, kJobNever);
  entry.removed = false;
  jobs_changed_ = true;
  entry.tracker.Define(std::move(spec), start, std::move(rivals));
  SyncSoon(entry);
}

void SchedulerCore::Remove(const std::string& name) {
  const auto found = entries_.find(name);
  if (found == entries_.end()) return;
  found->second.removed = true;
  found->second.tracker.Leave();
  jobs_changed_ = true;
  EraseIfDone(found->second);
}

void SchedulerCore::UseNodes(std::string key_prefix, milliseconds max_ttl) {
  options_.key_prefix = std::move(key_prefix);
  options_.max_ttl = max_ttl;
  troubled_.clear();
  beat_at_ = {};
  for (auto& [name, entry] : entries_) SyncSoon(entry);
}

bool SchedulerCore::EraseIfDone(Entry& entry) {
  if (!entry.removed || entry.syncing || entry.unsaved || entry.attempts > 0) return false;
  Schedule(entry, kJobNever);
  entries_.erase(entries_.find(entry.tracker.spec().name));
  return true;
}

void SchedulerCore::Schedule(Entry& entry, JobTime time) {
  const std::string_view name = entry.tracker.spec().name;
  timers_.erase({entry.sync_at, name});
  entry.sync_at = std::min(time, kJobNever);
  if (time < kJobNever) timers_.emplace(time, name);
}

// The present time, not an earlier one, so that a busy job cannot starve the others.
void SchedulerCore::SyncSoon(Entry& entry) {
  entry.outdated = entry.syncing;
  if (!entry.syncing) Schedule(entry, std::min(entry.sync_at, host_.Now()));
}

JobTime SchedulerCore::Advance() {
  const JobTime now = host_.Now();
  const milliseconds tick =
      std::min(options_.max_ttl / 3, troubled_.empty() ? kLongestTick : kDegradedTick);
  if (std::exchange(jobs_changed_, false)) NoteLoad();
  const JobTime next_beat = Beat(now);
  // After the clock was set back, the timers are too late.
  if (now < last_tick_) {
    for (auto& [name, entry] : entries_) SyncSoon(entry);
  }
  if (now < last_tick_ || now >= last_tick_ + tick) {
    last_tick_ = now;
    to_sweep_ =
        std::max<std::size_t>({to_sweep_, 1, static_cast<std::size_t>(tick / kSweepSpacing)});
    if (std::exchange(readmit_, false)) host_.Readmit();
  }
  while (!awaiting_slot_.empty() && HasSlot(syncing_for_slot_) && !stopped_) {
    const auto found = entries_.find(awaiting_slot_.front());
    awaiting_slot_.pop_front();
    if (found == entries_.end()) continue;
    found->second.awaits_slot = false;
    Sync(found->second, true);
  }
  while (syncing_ < kMostSyncs && !timers_.empty() && timers_.begin()->first <= host_.Now()) {
    Entry& entry = entries_.at(std::string(timers_.begin()->second));
    stopped_ && !entry.unsaved ? Schedule(entry, kJobNever) : Sync(entry, false);
  }
  Sweep();
  const bool has_timer = !timers_.empty() && syncing_ < kMostSyncs;
  return std::min({next_beat, last_tick_ + tick, has_timer ? timers_.begin()->first : kJobNever});
}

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

// J14. Returns when the next heartbeat is due.
JobTime SchedulerCore::Beat(JobTime now) {
  if (schedulers_.self.id.empty() || schedulers_.self.stopped || beating_) return kJobNever;
  const auto is_listed = [](const auto& each) {
    return each.second.removed || each.second.tracker.is_listed();
  };
  const milliseconds pause = schedulers_.heartbeats.known() ? kHeartbeatPause : kDegradedTick;
  const bool is_due = stopped_ || now < beat_at_ || now >= beat_at_ + pause;
  // J17: from now on, a record that does not show this load belongs to no job of this scheduler.
  const bool has_loaded = !incomplete_ && published_ != schedulers_.self.loaded &&
                          (is_due || syncing_ == 0) && std::ranges::all_of(entries_, is_listed);
  if (has_loaded) published_ = schedulers_.self.loaded;
  if (!is_due && !has_loaded) return beat_at_ + pause;
  beat_at_ = now;
  schedulers_.self.stopped = stopped_;
  SendHeartbeat();
  return kJobNever;
}

void SchedulerCore::SendHeartbeat() {
  SchedulerHeartbeat own = schedulers_.self;
  own.loaded = published_;
  for (const auto& [name, entry] : entries_) {
    own.scheduler.standing_by += entry.tracker.stands_by() ? 1 : 0;
  }
  reported_conflicts_ = Conflicts();
  own.conflicts = reported_conflicts_;
  beating_ = true;
  ++syncing_;
  host_.Send(0, HeartbeatQuery(options_.key_prefix, &own), [this](const QueryResult& result) {
    beating_ = false;
    --syncing_;
    schedulers_.heartbeats = Heartbeats(result);
    schedulers_.known_since =
        schedulers_.heartbeats.known() ? std::min(schedulers_.known_since, host_.Now()) : kJobNever;
    // The other heartbeats may show that a displaced scheduler is gone (J19).
    if (Conflicts() != reported_conflicts_) beat_at_ = {};
  });
}

// Returns SchedulerHeartbeat::conflicts.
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

void SchedulerCore::Sweep() {
  to_sweep_ = stopped_ ? 0 : std::min(to_sweep_, entries_.size());
  for (; to_sweep_ > 0 && syncing_ < kMostSyncs; --to_sweep_) {
    auto next = entries_.upper_bound(swept_);
    if (next == entries_.end()) next = entries_.begin();
    swept_ = next->first;
    Sync(next->second, false);
  }
}

void SchedulerCore::Sync(Entry& entry, bool for_slot) {
  // The result of the running sync still counts. Otherwise a slow node could prevent all decisions.
  entry.sync_again = entry.syncing;
  if (entry.syncing) return;
  const std::string& name = entry.tracker.spec().name;
  const int group = host_.GroupOf(name);
  Schedule(entry, kJobNever);
  entry.syncing = true;
  entry.unsaved = false;
  ++syncing_;
  syncing_for_slot_ += for_slot ? 1 : 0;
  const auto send = [this, group](Query query, QueryDone done) {
    host_.Send(group, std::move(query), std::move(done));
  };
  SyncJob(send, options_.key_prefix + name, entry.tracker.state(), entry.tracker.closing(),
          [this, &entry, group, for_slot](const JobSyncResult& result) {
            entry.syncing = false;
            --syncing_;
            syncing_for_slot_ -= for_slot ? 1 : 0;
            Watch(group, result.nodes);
            OnSynced(entry, result);
          });
}

void SchedulerCore::OnSynced(Entry& entry, const JobSyncResult& result) {
  if (std::exchange(entry.outdated, false)) return SyncSoon(entry);
  if (EraseIfDone(entry) || entry.removed) return;
  if (stopped_) return;
  const std::string conflicting_user = entry.tracker.ConflictingUser();
  ScheduledJob::Turn turn = entry.tracker.Decide(result.nodes);
  // J19: the heartbeat reports conflicts to the health check.
  if (entry.tracker.ConflictingUser() != conflicting_user) beat_at_ = {};
  if (turn.wants_attempt && HasSlot()) {
    attempts_[++last_attempt_] = {&entry};
    ++entry.attempts;
    ++starting_;
    entry.tracker.BeginAttempt(last_attempt_);
  } else if (turn.wants_attempt) {
    turn = entry.tracker.AwaitSlot(is_full());
    if (!std::exchange(entry.awaits_slot, true)) {
      awaiting_slot_.push_back(entry.tracker.spec().name);
    }
  }
  const JobTime now = host_.Now();
  if (result.nodes.answered() && !result.complete) {
    turn.sync_at = std::min(turn.sync_at, now + kSaveAgainAfter);
  }
  Schedule(entry, entry.sync_again ? now : std::max(turn.sync_at, now));
}

// J1: a node that has restarted or returned needs all records before the next node restarts.
void SchedulerCore::Watch(int group, const JobNodes& nodes) {
  std::vector<std::string>& lives = lives_[group];
  const bool is_first = lives.empty();
  lives.resize(std::max(lives.size(), nodes.all().size()));
  int open = 0;
  for (std::size_t i = 0; i < nodes.all().size(); ++i) {
    const JobNode& node = nodes.all()[i];
    open += node.open ? 1 : 0;
    readmit_ = readmit_ || node.awaits_admission;
    const bool changed = std::exchange(lives[i], node.life) != node.life;
    if (changed && !node.life.empty() && !is_first) to_sweep_ = entries_.size();
  }
  // Only reads count: a node that refuses writes would seem to come and go.
  troubled_[group] = open < nodes.quorum() ? Health::kNoQuorum : Health::kDegraded;
  if (open >= std::max<int>(nodes.quorum(), static_cast<int>(nodes.all().size()))) {
    troubled_.erase(group);
  }
  ReportHealth(group, nodes);
}

void SchedulerCore::ReportHealth(int group, const JobNodes& nodes) {
  Health health = Health::kAllVote;
  for (const auto& each : troubled_) health = std::max(health, each.second);
  if (health < reported_) {
    const bool had_quorum = std::exchange(reported_, health) != Health::kNoQuorum;
    if (nodes.all().size() == 1) {
      return listener_.OnLogLine("", "the server grants locks, so jobs start again");
    }
    return listener_.OnLogLine("", had_quorum ? "all servers can vote again"
                                              : "enough servers can vote, so jobs start again");
  }
  // The loss of the quorum is reported at once if the last line was about a single server.
  const bool is_soon = std::chrono::abs(host_.Now() - trouble_reported_at_) < kOutageNoticePause;
  const bool may_repeat = !is_soon || health > worst_reported_;
  if (health == reported_ || !may_repeat || !troubled_.contains(group)) return;
  reported_ = worst_reported_ = health;
  trouble_reported_at_ = host_.Now();
  const char* const lead = health == Health::kNoQuorum ? "no job can start: " : "jobs go on, but ";
  const std::string wait = nodes.FirstWait();
  listener_.OnLogLine("", wait.empty() ? lead + nodes.Troubles() : "jobs are waiting: " + wait);
}

bool SchedulerCore::is_full(std::size_t reserved) const {
  return options_.max_running > 0 && attempts_.size() + reserved >= options_.max_running;
}

bool SchedulerCore::HasSlot(std::size_t reserved) const {
  return !is_full(reserved) && starting_ + reserved < kMostStarting;
}

bool SchedulerCore::MayStart(std::uint64_t attempt) {
  Entry& entry = *attempts_.at(attempt).entry;
  return !stopped_ && !entry.removed && entry.tracker.MayStart(attempt);
}

void SchedulerCore::OnRun(std::uint64_t attempt, const StartedRun& run) {
  Attempt& known = attempts_.at(attempt);
  if (!std::exchange(known.started, true)) --starting_;
  known.entry->tracker.OnRun(attempt, run);
  known.entry->unsaved = true;
  SyncSoon(*known.entry);
}

void SchedulerCore::OnAttemptOver(std::uint64_t attempt, const std::string& error,
                                  bool failed_start) {
  const Attempt known = attempts_.extract(attempt).mapped();
  if (!known.started) --starting_;
  Entry& entry = *known.entry;
  --entry.attempts;
  entry.tracker.OnAttemptOver(attempt, error, failed_start);
  if (!EraseIfDone(entry)) SyncSoon(entry);
}

}  // namespace holdfast::core
