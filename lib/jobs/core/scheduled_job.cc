#include "jobs/core/scheduled_job.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/assert.h"
#include "base/text.h"
#include "jobs/core/zone_shift.h"

namespace holdfast::core {
namespace {

using std::chrono::seconds;

// The job is to be synced with the nodes again without delay.
constexpr ScheduledJob::NextStep kSyncAtOnce = {.sync_at = JobTime()};
// The job has nothing to wait for. The scheduler still reads it from the nodes periodically.
constexpr ScheduledJob::NextStep kNothingToDo = {.sync_at = kJobNever};

// The bounds of the time between two polls of the nodes while a due run has to wait.
constexpr milliseconds kShortestPollInterval{20};
constexpr milliseconds kLongestPollInterval{2'000};
// The bounds of the time for which an attempt waits for the job's lock.
constexpr milliseconds kShortestLockWait{1'000};
constexpr milliseconds kLongestLockWait{10'000};
// An attempt that has not started its run after this time is assumed to be in a suspended process,
// and must not hold up the job.
constexpr milliseconds kAttemptStalledAfter{60'000};
// The longest time between a failed attempt to run a job and the next attempt.
constexpr milliseconds kLongestRetryPause{30'000};
// A due run that has waited for less than this is not worth a line in the log.
constexpr milliseconds kShortestLoggedWait{1'000};
// A run that starts later than this after its due time is reported as catching up on a missed run.
constexpr milliseconds kCountsAsCatchUpAfter{60'000};
// Once attempts at a recovery have been refused for this long, it no longer delays later runs.
constexpr milliseconds kLongestFailingRecovery{3'000};
// How long a newly added job waits for the schedulers' heartbeats, and how often it checks.
constexpr milliseconds kLongestWaitForHeartbeats{3'000};
constexpr milliseconds kHeartbeatsPollInterval{100};
// If a deleted job returns within this time, it may have been missing by accident (J17).
constexpr milliseconds kLongestBriefAbsence = std::chrono::hours(1);

// Formats a stored schedule, "<zone> <times>", for the log.
std::string ScheduleText(const std::string& times) {
  const std::size_t blank = times.find(' ');
  if (blank == times.npos) return "none, the job is disabled or retired";
  return absl::StrCat("\"", times.substr(blank + 1), "\" in ", times.substr(0, blank));
}

}  // namespace

void ScheduledJob::Define(JobSpec spec, JobTime defined_at, std::vector<JobSpec> rivals) {
  const bool is_first_definition = spec_.name.empty();
  if (is_first_definition) {
    was_added_by_reload_ = schedulers_.self.loaded_at != JobTime();
    // The last load did not have this job, so its announcement need not wait for it.
    last_handled_reload_at_ = schedulers_.self.loaded_at;
  } else {
    Assert(spec.name == spec_.name, "a job keeps its name");
  }
  if (spec.zone_and_expression != spec_.zone_and_expression) owes_times_of_standby_ = false;
  if (owes_times_of_standby_) standby_ended_at_ = defined_at;
  spec_ = std::move(spec);
  ownership_.SetRivals(std::move(rivals));
  schedule_effective_from_ = defined_at;
  was_retired_ = false;
  pending_run_.retry_at = {};
}

ScheduledJob::NextStep ScheduledJob::Decide(const JobNodes& nodes) {
  const JobTime now = host_.Now();
  AdjustToClockSetBack(now);
  const bool is_attempt_in_progress =
      attempt_ && std::chrono::abs(now - attempt_->began) < kAttemptStalledAfter;
  if (is_attempt_in_progress) return {.sync_at = attempt_->began + kAttemptStalledAfter};
  attempt_.reset();
  // Attempts that failed during an outage say nothing about whether the run is still possible.
  if (!nodes.QuorumAgrees(&JobNode::is_open)) {
    pending_run_.time_failing_with_refusals = {};
    recovery_.time_failing = {};
  }
  if (!nodes.has_quorum()) return AwaitServers(nodes);

  // The current time is capped by the nodes' clocks, because a host whose clock is ahead must not
  // give up runs that are still to come.
  const JobTime agreed_now = std::min(now, nodes.QuorumClock() + kJobClockSlack);
  schedule_effective_from_ = std::min(schedule_effective_from_, agreed_now);
  if (!has_checked_for_removal_) {
    first_synced_at_ = std::min(first_synced_at_, now);
    if (MustWaitForHeartbeats(now)) return {.sync_at = now + kHeartbeatsPollInterval};
    NotePreviousScheduler();
    PreventCatchUpAfterRemoval(agreed_now);
    has_checked_for_removal_ = true;
  }

  const NameClaim claim = ownership_.ClaimName(spec_, state_, nodes.QuorumClock(), was_retired_,
                                               [&] { return IsStoredScheduleAbandoned(nodes); });
  if (!claim.log_line.empty()) reporter_.Log(spec_, claim.log_line);
  const bool runs_job =
      claim.result == NameClaim::kGranted && spec_.next_time_after && IsOwnScheduleStored();
  sharing_.Update(state_, runs_job, agreed_now);
  if (claim.result == NameClaim::kRefused) return StandByForOtherOwner();
  // If the job is still disabled or retired, StandByForNewerSchedule() sets this flag again.
  was_retired_ = false;
  if (claim.result == NameClaim::kInherited) {
    // This job must not catch up on the runs that the previous owner's job has missed.
    schedule_effective_from_ = agreed_now;
    RetireStoredSchedule();
  }

  const bool was_standing_by = std::exchange(is_standing_by_, false);
  if (IsOwnScheduleStored()) {
    owes_times_of_standby_ = false;
  } else if (was_standing_by && IsStoredScheduleAbandoned(nodes)) {
    EndStandby(agreed_now);
  }
  NextStep next = RegisterOrHandleDueRun(nodes, agreed_now);
  const bool has_changed_record = RecordReloadAndResponsibility(nodes);
  if (has_changed_record) next.sync_at = kSyncAtOnce.sync_at;
  ReportOutcomes();
  return next;
}

void ScheduledJob::AdjustToClockSetBack(JobTime now) {
  for (JobTime* const time : {&schedule_effective_from_, &no_catch_up_before_,
                              &pending_run_.waiting_since, &last_abandoned_time_}) {
    *time = std::min(*time, now);
  }
  reporter_.AdjustToClockSetBack(now);
  if (pending_run_.retry_at > now + kLongestRetryPause) pending_run_.retry_at = now;
}

bool ScheduledJob::MustWaitForHeartbeats(JobTime now) const {
  return state_.responsible_scheduler() != nullptr && !schedulers_.heartbeats.has_quorum() &&
         now < first_synced_at_ + kLongestWaitForHeartbeats;
}

void ScheduledJob::NotePreviousScheduler() {
  if (state_.responsible_scheduler() == nullptr) return;
  const SchedulerHeartbeat& previous = state_.responsible_scheduler()->heartbeat;
  const SchedulerHeartbeat& self = schedulers_.self;
  if (previous.id == self.id) return;
  if (HasSameHostAndFile(previous.scheduler, self.scheduler)) predecessor_id_ = previous.id;
  // With equal schedules, neither stands by, and each run goes to only one of the two commands.
  const bool has_groups = !previous.scheduler.group.empty() && !self.scheduler.group.empty();
  if (has_groups && !HasSameGroup(previous.scheduler, self.scheduler) &&
      schedulers_.heartbeats.StillHasJob(*state_.responsible_scheduler())) {
    reporter_.Log(spec_, absl::StrCat("warning: the group ", previous.scheduler.group,
                                      " has a job of this name too, and only one of them runs at "
                                      "each time. If they are different jobs, rename one"));
  }
}

// After a long absence, the stored schedule is cleared, so that the job starts afresh like a new
// one. After a brief absence, the runs in between are recorded as missed (J17).
void ScheduledJob::PreventCatchUpAfterRemoval(JobTime now) {
  const std::optional<SchedulerAbsence> absence = schedulers_.heartbeats.AbsenceOf(state_);
  const bool was_wrong_guess = absence && absence->is_drop_guessed && HasReturnedUnchanged();
  const bool was_dropped = absence && absence->is_dropped && !was_wrong_guess;
  if (was_dropped && now - absence->since > kLongestBriefAbsence) {
    RetireStoredSchedule();
    return;
  }
  const ResponsibleScheduler* const responsible = state_.responsible_scheduler();
  const bool lacks_other_scheduler =
      responsible == nullptr ? state_.schedule().number > 0
                             : absence || responsible->heartbeat.id == schedulers_.self.id;
  const bool was_restored_by_reload =
      was_added_by_reload_ && lacks_other_scheduler && !schedulers_.self.scheduler.file.empty();
  if (was_dropped || was_restored_by_reload) no_catch_up_before_ = schedule_effective_from_;
}

bool ScheduledJob::HasReturnedUnchanged() const {
  Assert(state_.responsible_scheduler() != nullptr, "only a scheduler's job can return");
  const SchedulerRecord& previous = state_.responsible_scheduler()->heartbeat.scheduler;
  const SchedulerRecord& self = schedulers_.self.scheduler;
  if (previous.host != self.host || previous.file != self.file) return false;
  return !IsStoredForOtherOwner(spec_, state_) && IsOwnScheduleStored();
}

// Leaves the record of the other user's or system's job untouched. If this scheduler stored its
// reload time there as usual, that job would seem to be still in its file after a removal (J17).
ScheduledJob::NextStep ScheduledJob::StandByForOtherOwner() {
  is_standing_by_ = true;
  owes_times_of_standby_ = false;
  last_handled_reload_at_ = schedulers_.self.loaded_at;
  reporter_.SkipOutcomesUpTo(state_.settled_up_to());
  gap_to_give_up_.reset();
  return kNothingToDo;
}

void ScheduledJob::RetireStoredSchedule() {
  const JobSchedule empty_schedule = {.number = state_.schedule().number + 1,
                                      .since = schedule_effective_from_ - milliseconds(1)};
  state_.MergeFact(empty_schedule, state_.settled_up_to());
}

bool ScheduledJob::RecordReloadAndResponsibility(const JobNodes& nodes) {
  const JobTime loaded_at = schedulers_.self.loaded_at;
  if (state_.schedule().number == 0) {
    // A job that has never been enabled gets no job record, so the reload need not be stored.
    if (!spec_.next_time_after) last_handled_reload_at_ = loaded_at;
    return false;
  }
  const bool becomes_responsible = MustBecomeResponsible();
  if (becomes_responsible) {
    taking_back_from_.clear();
    SchedulerHeartbeat self = schedulers_.self;
    self.scheduler.seen = nodes.QuorumClock();
    const bool is_system_file_in_spool = spec_.user.empty() && spec_.origin.contains(kSpoolFolder);
    state_.SetResponsibleScheduler(
        self, spec_.origin, is_system_file_in_spool ? std::string(kSystemOwner) : spec_.user);
  }
  const milliseconds stored_limit = state_.time_limit();
  const bool has_limit = spec_.time_limit.count() > 0 || stored_limit.count() > 0;
  if (has_limit && IsOwnScheduleStored()) {
    // A takeover counts as a load, or the limit of an aborted canary would stay.
    const JobTime takeover_at = becomes_responsible ? nodes.QuorumClock() : JobTime();
    state_.MergeFact(JobTimeLimit{std::max(loaded_at, takeover_at), spec_.time_limit});
  }
  const bool has_changed = becomes_responsible || state_.last_loaded_at() < loaded_at ||
                           state_.time_limit() != stored_limit;
  state_.NoteLoadedAt(loaded_at);
  const auto shows_load = [&](const JobNode& node) {
    return node.state.last_loaded_at() >= loaded_at;
  };
  if (!has_changed && nodes.QuorumAgrees(shows_load)) last_handled_reload_at_ = loaded_at;
  return has_changed;
}

// This scheduler takes over if no scheduler is responsible for the job. It also does if the
// responsible one has loaded its jobs earlier, is gone, no longer has the job, or has a different
// user's or the system's job of the same name (J15).
bool ScheduledJob::MustBecomeResponsible() const {
  if (!IsOwnScheduleStored()) return false;
  const ResponsibleScheduler* const responsible = state_.responsible_scheduler();
  if (responsible == nullptr || IsStoredForOtherOwner(spec_, state_)) return true;
  const bool is_wrongly_retired = responsible->dropped_at != JobTime();
  if (is_wrongly_retired) return true;
  const SchedulerHeartbeat& self = schedulers_.self;
  const bool has_loaded_later = responsible->heartbeat.loaded_at < self.loaded_at;
  if (responsible->heartbeat.id == self.id) return has_loaded_later;
  const std::optional<SchedulerAbsence> absence = schedulers_.heartbeats.AbsenceOf(state_);
  // A scheduler without a heartbeat could not show that it is alive, so it replaces only one that
  // is known to be gone (J14).
  if (schedulers_.heartbeats.IsUnlisted(self.id)) return absence && !absence->is_unlisted;
  return has_loaded_later || absence.has_value();
}

bool ScheduledJob::IsStoredScheduleAbandoned(const JobNodes& nodes) {
  // A disabled or retired job stays off.
  if (state_.schedule().zone_and_expression.empty()) return false;
  if (!schedulers_.MayJudgeAbsence(host_.Now())) return false;
  const ResponsibleScheduler* const responsible = state_.responsible_scheduler();
  // To disable an unattended job would end its alert, although it may be another service's job.
  const bool is_own_service =
      responsible != nullptr &&
      HasSameGroup(responsible->heartbeat.scheduler, schedulers_.self.scheduler);
  if (!spec_.next_time_after && !is_own_service) return false;
  if (responsible != nullptr) {
    return schedulers_.heartbeats.AbsenceOf(state_).value_or(SchedulerAbsence()).is_unattended;
  }
  // A record of format 3 names no scheduler, so only an overdue run shows that all of them are
  // gone.
  const JobTimes stored_times = host_.ParseStoredSchedule(state_.schedule().zone_and_expression);
  if (!stored_times.next_time_after || nodes.RunHoldingLock(state_) ||
      !nodes.QuorumAgrees(&JobNode::is_open)) {
    return false;
  }
  const JobTime pending_time = AdvanceToPendingTime(state_, stored_times);
  return pending_time + state_.schedule().delay + kTakeoverTime < nodes.QuorumClock();
}

void ScheduledJob::EndStandby(JobTime now) {
  reporter_.Log(spec_, "the schedulers of the stored schedule are gone, so this host replaces it");
  // This scheduler's schedule then counts as the newer one, and is registered (J16).
  schedule_effective_from_ = now;
  // Runs that were due while no other scheduler was left are caught up, as after any outage.
  const std::optional<SchedulerAbsence> absence = schedulers_.heartbeats.AbsenceOf(state_);
  standby_ended_at_ = absence ? absence->since : now;
  if (absence && owes_times_of_standby_) {
    taking_back_from_ = state_.responsible_scheduler()->heartbeat.id;
  }
}

// It takes a few syncs until the job record names this scheduler. A heartbeat that dropped the
// standby meanwhile would make the job seem unattended.
bool ScheduledJob::IsTakingBack() const {
  const ResponsibleScheduler* const responsible = state_.responsible_scheduler();
  if (responsible == nullptr || responsible->heartbeat.id != taking_back_from_) return false;
  return spec_.next_time_after && schedulers_.heartbeats.AbsenceOf(state_).has_value();
}

ScheduledJob::NextStep ScheduledJob::RegisterOrHandleDueRun(const JobNodes& nodes, JobTime now) {
  Assert(nodes.has_quorum(), "a decision rests on the answers of a quorum");
  const std::optional<JobGap> synced_gap = std::exchange(gap_to_give_up_, std::nullopt);
  const JobSchedule& stored = state_.schedule();
  if (!reporter_.reports_outcomes() && stored.number > 0) {
    reporter_.SkipOutcomesUpTo(state_.settled_up_to());
  }
  const std::optional<JobTime> blocked_until = nodes.BlockedUntil(state_);
  if (blocked_until && spec_.next_time_after) return WaitWhileBlocked(nodes, *blocked_until);
  if (!IsOwnScheduleStored()) {
    gap_to_give_up_ = synced_gap;
    return RegisterSchedule(nodes);
  }
  if (!spec_.next_time_after) return kNothingToDo;

  const JobTime time = AdvanceToPendingTime(state_, spec_.times());
  const JobTimes times = UnsettledTimes(state_, spec_.times());
  LogZoneShift();
  NoteAwaitedTime(time, times);
  LogAbandonedRun(nodes);
  const JobTime due_at = time + spec_.delay;
  const std::optional<InterruptedRun> interrupted =
      own_runs_.empty() ? FindInterruptedRun(spec_, state_, nodes, time) : std::nullopt;
  if (interrupted) {
    // A run whose host has died before it reported the start is still the pending one.
    const bool is_pending = interrupted->last_start.scheduled_time() == time;
    const JobTime later_due_at = is_pending ? times.next_time_after(time) + spec_.delay : due_at;
    if (later_due_at > host_.Now()) return Recover(*interrupted);
  }
  if (due_at > host_.Now()) {
    reporter_.ForgetLastLine();
    behind_schedule_since_ = kJobNever;
    const std::optional<milliseconds> watch = TimeUntilDeathShows(spec_, nodes);
    return {.sync_at = watch ? std::min(due_at, host_.Now() + *watch) : due_at};
  }
  if (due_at > now) {
    SetPendingTime(time);
    return PostponeRun("the clocks of the servers have not reached that time");
  }
  behind_schedule_since_ = std::min(behind_schedule_since_, now);
  std::optional<StartedRun> own_run;
  if (!own_runs_.empty()) own_run = own_runs_.rbegin()->second;
  const milliseconds time_failing =
      pending_run_.time == time ? pending_run_.time_failing_with_refusals : milliseconds(0);
  const JobRules rules({state_, nodes, times.next_time_after, time, synced_gap,
                        behind_schedule_since_, time_failing});
  const JobVerdict verdict =
      due_at < no_catch_up_before_
          ? rules.GiveUp(no_catch_up_before_ - spec_.delay, GapReasonForScheduleChange())
          : rules.Decide(spec_, now, own_run);
  // The start of the later run would end all recovery.
  if (verdict.kind == JobVerdict::Kind::kAttempt && interrupted &&
      MayDelayLaterRuns(*interrupted)) {
    return Recover(*interrupted);
  }
  SetPendingTime(time);
  return ApplyVerdict(verdict, times);
}

bool ScheduledJob::MayDelayLaterRuns(const InterruptedRun& interrupted) const {
  const bool is_failing = recovery_.nonce == interrupted.last_start.nonce &&
                          recovery_.time_failing >= kLongestFailingRecovery;
  return spec_.missed == Missed::kAll && !is_failing;
}

ScheduledJob::NextStep ScheduledJob::Recover(const InterruptedRun& interrupted) {
  const StartedRun& last = interrupted.last_start;
  if (recovery_.nonce != last.nonce) {
    recovery_ = {.nonce = last.nonce};
    pending_run_ = {};
    const std::string how =
        last.run.ended ? last.run.outcome : "no result was stored before its lock ended";
    reporter_.Log(spec_, absl::StrCat("the run of ", JobTimeText(last.scheduled_time()), " by ",
                                      Visible(last.run.owner), " was interrupted (", how,
                                      "), so one host will start it again"));
  }
  SetPendingTime(last.scheduled_time());
  pending_run_.is_recovery = true;
  return ApplyVerdict({.kind = JobVerdict::Kind::kAttempt,
                       .is_refused_by_some_node = interrupted.is_refused_by_some_node});
}

void ScheduledJob::LogAbandonedRun(const JobNodes& nodes) {
  const std::optional<AbandonedRun> abandoned = FindAbandonedRun(spec_, state_, nodes);
  if (!abandoned || abandoned->last_start.scheduled_time() <= last_abandoned_time_) return;
  last_abandoned_time_ = abandoned->last_start.scheduled_time();
  reporter_.Log(spec_,
                absl::StrCat("the run of ", JobTimeText(last_abandoned_time_),
                             " was interrupted, and will not be recovered: ", abandoned->reason));
}

void ScheduledJob::LogZoneShift() {
  const milliseconds shift = ZoneShift(state_, spec_.times());
  if (shift.count() == 0 || shift == logged_zone_shift_) return;
  logged_zone_shift_ = shift;
  reporter_.Log(
      spec_, absl::StrCat("the rules of the job's time zone have changed, or differ between hosts: "
                          "this host's rules make it due ",
                          absl::FormatDuration(absl::FromChrono(std::chrono::abs(shift))),
                          shift.count() > 0 ? " later" : " earlier",
                          ". Install the same version of tzdata on all hosts"));
}

void ScheduledJob::NoteAwaitedTime(JobTime time, const JobTimes& times) {
  const JobTime since = state_.schedule().since;
  const JobTime settled = state_.settled_up_to();
  const bool is_same_run = awaited_.schedule_since == since && awaited_.settled_up_to == settled;
  if (!is_same_run) awaited_ = {time - ZoneShift(state_, times), since, settled};
}

bool ScheduledJob::WasMovedIntoPast(JobTime time) const {
  return time < awaited_.time && host_.Now() < awaited_.time + spec_.delay;
}

ScheduledJob::NextStep ScheduledJob::WaitWhileBlocked(const JobNodes& nodes,
                                                      JobTime blocked_until) {
  reporter_.LogWithBackoff(
      spec_,
      absl::StrCat("blocked: the job counts as run up to ", JobTimeText(blocked_until),
                   ", which is in the future, so a clock is or was wrong. If the clocks are ",
                   "right now, reset the job (holdfast jobs reset)"));
  const JobTime log_again_at =
      std::max(spec_.NextDueAfter(host_.Now()), reporter_.NextRepeatAt(spec_));
  const JobTime unblocked_at = host_.Now() + (blocked_until - nodes.QuorumClock());
  return {.sync_at = std::min(log_again_at, unblocked_at)};
}

ScheduledJob::NextStep ScheduledJob::RegisterSchedule(const JobNodes& nodes) {
  Assert(!IsOwnScheduleStored(), "a schedule is registered only if the stored one differs");
  const std::optional<JobGap> synced_gap = std::exchange(gap_to_give_up_, std::nullopt);
  const JobSchedule stored = state_.schedule();
  // The schedule that was deployed last applies (J7). The exception is a job from a system file or
  // root's crontab, which always replaces a less privileged user's job of the same name (J19).
  const bool displaces_owner = OutranksOwner(spec_, state_);
  const bool is_stored_newer = stored.number > 0 && stored.since >= schedule_effective_from_;
  if (is_stored_newer && !displaces_owner) return StandByForNewerSchedule();
  // While nodes are in quarantine after a restart, other schedulers may still be restoring the job
  // record on them (J6).
  if (!nodes.QuorumAgrees(&JobNode::is_open)) return AwaitServers(nodes);

  // If the scheduled times are unchanged, only `spec_.delay`, the offset of each run from its
  // scheduled time, differs. Runs that are still outstanding are then kept.
  const bool has_same_times = stored.zone_and_expression == spec_.zone_and_expression;
  JobTime settled = has_same_times ? state_.settled_up_to() : schedule_effective_from_;
  const JobTimes old_times =
      has_same_times ? JobTimes() : host_.ParseStoredSchedule(stored.zone_and_expression);
  const JobTime old_pending_time =
      old_times.next_time_after ? AdvanceToPendingTime(state_, old_times) : kJobNever;
  if (!has_same_times && !displaces_owner) InheritTimesOfStandby();
  if (owes_times_of_standby_ && !has_same_times) {
    const std::optional<JobVerdict> verdict =
        GiveUpTimesOfStandby(nodes, old_pending_time, synced_gap);
    if (verdict) return ApplyVerdict(*verdict);
  }
  if (old_pending_time <= schedule_effective_from_) {
    SetPendingTime(old_pending_time);
    const JobTimes times = UnsettledTimes(state_, old_times);
    const JobRules old_rules({state_, nodes, times.next_time_after, old_pending_time, synced_gap});
    return ApplyVerdict(old_rules.GiveUp(schedule_effective_from_, GapReasonForScheduleChange()),
                        times);
  }
  if (stored.number == 0) settled = StartOfFirstSchedule(nodes);
  if (owes_times_of_standby_) settled = std::min(settled, state_.settled_up_to());
  owes_times_of_standby_ = false;
  if (displaces_owner) {
    // This job is taking its name from a less privileged user's job, which may have been registered
    // after the load. The runs since the load are still caught up, unless they have an outcome.
    settled = std::max(settled, state_.settled_up_to());
    // Schedulers tell schedules apart by their dates, and the later one applies (J7).
    schedule_effective_from_ = std::max(schedule_effective_from_, stored.since + milliseconds(1));
  }
  const bool keeps_offset = has_same_times && settled == state_.settled_up_to();
  const std::optional<milliseconds> utc_offset =
      keeps_offset ? state_.settled_utc_offset() : spec_.times().UtcOffsetAt(settled);
  ReportOutcomes();
  state_.MergeFact(JobSchedule{stored.number + 1, schedule_effective_from_, spec_.delay,
                               spec_.zone_and_expression},
                   settled);
  state_.SettleUpTo(settled, utc_offset);
  reporter_.SkipOutcomesUpTo(settled);
  reporter_.Log(
      spec_,
      absl::StrCat(stored.number == 0 ? "registered the schedule: " : "changed the schedule to: ",
                   ScheduleText(spec_.zone_and_expression),
                   spec_.next_time_after
                       ? ", from " + JobTimeText(spec_.next_time_after(settled)) + " on"
                       : ""));
  return kSyncAtOnce;
}

// A rollback often starts new schedulers, rather than reloading those that have stood by.
void ScheduledJob::InheritTimesOfStandby() {
  if (owes_times_of_standby_ || state_.is_retired_by_operator()) return;
  if (!schedulers_.heartbeats.HasStandbyWith(spec_.name, spec_.zone_and_expression)) return;
  owes_times_of_standby_ = true;
  standby_ended_at_ = schedule_effective_from_;
}

// This precedes the registration, after which other schedulers would catch up on these times.
std::optional<JobVerdict> ScheduledJob::GiveUpTimesOfStandby(
    const JobNodes& nodes, JobTime old_pending_time, const std::optional<JobGap>& synced_gap) {
  // The times of both schedules are given up in order. No time before a given-up one can run.
  const JobTime before = old_pending_time <= schedule_effective_from_
                             ? old_pending_time
                             : std::min(standby_ended_at_, schedule_effective_from_) - spec_.delay;
  JobState advanced = state_;
  // The stored UTC offset belongs to the other schedule, whose zone may differ.
  const JobTime time = AdvanceToPendingTime(advanced, {.next_time_after = spec_.next_time_after});
  if (time >= before) return std::nullopt;
  SetPendingTime(time);
  const JobRules rules({advanced, nodes, spec_.next_time_after, time, synced_gap});
  return rules.GiveUp(before - milliseconds(1), GapReasonForScheduleChange());
}

ScheduledJob::NextStep ScheduledJob::StandByForNewerSchedule() {
  const JobSchedule& stored = state_.schedule();
  is_standing_by_ = true;
  was_retired_ = stored.zone_and_expression.empty();
  owes_times_of_standby_ = spec_.next_time_after && !state_.is_retired_by_operator();
  reporter_.SkipOutcomesUpTo(state_.settled_up_to());
  reporter_.Log(
      spec_, absl::StrCat("standing by: another schedule was registered at ",
                          JobTimeText(stored.since), " (", ScheduleText(stored.zone_and_expression),
                          "). If the schedule of this host should apply, reload or restart it"));
  return kNothingToDo;
}

JobTime ScheduledJob::StartOfFirstSchedule(const JobNodes& nodes) const {
  // The job may not be new, because format 2 stores runs without a schedule. If its last
  // run came from a scheduler, the job continues from that run, and catches up.
  const JobTime last_run = std::max(state_.LatestDecidedTime(), nodes.LatestTimeTakenOrBlocked());
  if (last_run != JobTime() && !nodes.HasUnscheduledRunAt(last_run, state_)) {
    return std::min(last_run, schedule_effective_from_);
  }
  // A new job begins after the times that newly started nodes refuse, so that it misses no run.
  return std::max(schedule_effective_from_, nodes.StartOfAcceptedTimes(spec_.lost_votes_policy));
}

GapReason ScheduledJob::GapReasonForScheduleChange() const {
  return state_.pause().paused ? GapReason::kPaused : GapReason::kScheduleChanged;
}

ScheduledJob::NextStep ScheduledJob::ApplyVerdict(JobVerdict verdict, const JobTimes& times) {
  if (verdict.kind == JobVerdict::Kind::kWait) {
    return PostponeRun(verdict.why, verdict.lacks_quorum ? "servers" : nullptr);
  }
  if (verdict.kind == JobVerdict::Kind::kAttempt) {
    pending_run_.start_by = verdict.start_by;
    pending_run_.is_refused_by_some_node = verdict.is_refused_by_some_node;
    if (host_.Now() < pending_run_.retry_at) return PostponeRun(pending_run_.wait_reason, "retry");
    return {.wants_attempt = true};
  }
  JobGap& gap = verdict.gap;
  Assert(gap.first <= gap.last, "a gap has at least one scheduled time");
  if (!verdict.why.empty()) pending_run_.wait_reason = verdict.why;
  const bool is_late = gap.reason == GapReason::kTooLate || gap.reason == GapReason::kSuperseded;
  if (is_late && pending_run_.failed_start) {
    gap.reason = GapReason::kFailedStart;
    gap.last = gap.first;
  } else if (is_late && WasMovedIntoPast(gap.first)) {
    gap.reason = GapReason::kScheduleChanged;
    pending_run_.wait_reason = "new rules of its time zone have moved it into the past";
  }
  if (verdict.kind == JobVerdict::Kind::kRecordGap) {
    state_.MergeFact(gap);
    state_.SettleUpTo(gap.last, times.UtcOffsetAt(gap.last));
    ReportOutcomes();
  } else {
    gap_to_give_up_ = gap;
  }
  return kSyncAtOnce;
}

ScheduledJob::NextStep ScheduledJob::AwaitServers(const JobNodes& nodes) {
  if (!spec_.next_time_after) return kNothingToDo;
  const bool has_same_times = state_.schedule().zone_and_expression == spec_.zone_and_expression;
  const JobTime time = has_same_times ? AdvanceToPendingTime(state_, spec_.times())
                                      : spec_.next_time_after(schedule_effective_from_);
  const JobTime due_at = time + spec_.delay;
  if (due_at > host_.Now()) return {.sync_at = due_at};
  SetPendingTime(time);
  return PostponeRun(nodes.WhyNodesDoNotVote(), "servers");
}

ScheduledJob::NextStep ScheduledJob::PostponeRun(const std::string& why, const char* category) {
  const JobTime now = host_.Now();
  const milliseconds waited = now - pending_run_.waiting_since;
  if (!why.empty()) pending_run_.wait_reason = why;
  // Once a wait has been logged, a new reason for it is not logged at once, because on a lossy
  // network the reason changes with each sync.
  const JobTime logged_at = reporter_.last_logged_at();
  const bool was_wait_logged = logged_at >= pending_run_.waiting_since + kShortestLoggedWait;
  const bool may_log = !was_wait_logged || now >= logged_at + JobReporter::kShortestRepeatInterval;
  if (!why.empty() && waited >= kShortestLoggedWait && may_log) {
    const std::string lead =
        absl::StrCat("the run of ", JobTimeText(pending_run_.time), " is waiting: ");
    const std::string topic = category == nullptr ? "" : lead + category;
    reporter_.LogWithBackoff(spec_, lead + why, topic);
  }
  const milliseconds poll_interval =
      std::clamp(waited / 4, kShortestPollInterval, kLongestPollInterval);
  // Read the nodes and decide again no later than when the next run is due, because that run may
  // replace the waiting one.
  return {.sync_at = std::min(now + poll_interval, spec_.NextDueAfter(now))};
}

void ScheduledJob::SetPendingTime(JobTime time) {
  if (time != pending_run_.time) pending_run_ = {.time = time, .waiting_since = host_.Now()};
}

// The scheduler syncs the job again as soon as it has room for an attempt. Until then, the decision
// changes only when the next run is due, or when this run has become too late.
ScheduledJob::NextStep ScheduledJob::AwaitRoomForAttempt(bool is_at_max_running) {
  if (is_at_max_running) {
    pending_run_.wait_reason = "this host is running its maximum number of jobs";
    reporter_.Log(spec_, absl::StrCat("the run of ", JobTimeText(pending_run_.time),
                                      " is waiting: ", pending_run_.wait_reason));
  }
  const JobTime too_late_at = std::min(pending_run_.start_by, kJobNever) + seconds(1);
  return {.sync_at = std::min(spec_.NextDueAfter(host_.Now()), too_late_at)};
}

void ScheduledJob::BeginAttempt(std::uint64_t id) {
  Assert(!attempt_.has_value(), "a job has one current attempt at most");
  Assert(spec_.next_time_after != nullptr, "a disabled job is not attempted");
  const JobTime now = host_.Now();
  const JobTime due_at = pending_run_.time + spec_.delay;
  const milliseconds until_next_run = spec_.NextDueAfter(due_at) - now;
  const milliseconds waited = now - pending_run_.waiting_since;
  const milliseconds lock_wait =
      std::clamp(std::max(until_next_run, waited), kShortestLockWait, kLongestLockWait);
  const bool is_catch_up =
      !pending_run_.is_recovery &&
      due_at < std::max(schedule_effective_from_ - seconds(1), now - kCountsAsCatchUpAfter);
  const JobTimes times = UnsettledTimes(state_, spec_.times());
  attempt_ = {id, now, state_.schedule().since, times.UtcOffsetAt(pending_run_.time)};
  runner_.StartAttempt({id, spec_.name, pending_run_.time, lock_wait, is_catch_up, spec_.user});
}

bool ScheduledJob::IsCurrentAttempt(std::uint64_t id) const {
  return attempt_ && attempt_->id == id;
}

// While the attempt waited for the lock, the job may have been disabled, or the run may have become
// too late (J4).
bool ScheduledJob::MayStartRun(std::uint64_t id) {
  return IsCurrentAttempt(id) && spec_.next_time_after && host_.Now() <= pending_run_.start_by;
}

void ScheduledJob::OnRunStartedOrEnded(std::uint64_t id, const StartedRun& run) {
  if (IsCurrentAttempt(id)) {
    // A host with other rules for the zone recognizes the run only once its time is settled (J25).
    if (attempt_->schedule_since == state_.schedule().since && run.recovery() == 0) {
      state_.SettleUpTo(run.run.planned, attempt_->utc_offset);
    }
    attempt_.reset();
  }
  state_.MergeFact(run);
  if (run.run.ended) {
    own_runs_.erase(id);
    return;
  }
  own_runs_[id] = run;
  reporter_.NoteOwnRun(run.scheduled_time());
}

void ScheduledJob::OnAttemptOver(std::uint64_t id, const std::string& error, bool failed_start) {
  own_runs_.erase(id);
  if (!IsCurrentAttempt(id)) return;
  const JobTime now = host_.Now();
  if (pending_run_.is_refused_by_some_node && !failed_start) {
    pending_run_.time_failing_with_refusals += now - attempt_->began;
  }
  // Without an error, the nodes have refused the run outright, which takes hardly any time.
  const bool was_refused = pending_run_.is_refused_by_some_node || error.empty();
  if (pending_run_.is_recovery && was_refused && !failed_start) {
    recovery_.time_failing += std::max(now - attempt_->began, kShortestLockWait);
  }
  attempt_.reset();
  // A host that cannot start the command pauses longer, so that other hosts get their chance. It
  // does try again, because the cause may be fixed before the run is given up (J10).
  const milliseconds shortest_pause = failed_start ? kShortestLockWait : kShortestPollInterval;
  const milliseconds waited = now - pending_run_.waiting_since;
  pending_run_.retry_at = now + std::clamp(waited / 2, shortest_pause, kLongestRetryPause);
  pending_run_.failed_start = failed_start;
  pending_run_.wait_reason = error;
  if (failed_start && !error.empty()) {
    state_.MergeFact(JobRecord::FailedStart{
        .planned = pending_run_.time, .host = schedulers_.self.scheduler.host, .reason = error});
  }
}

void ScheduledJob::ReportOutcomes() {
  reporter_.ReportOutcomes(spec_, state_, pending_run_.time, pending_run_.wait_reason);
}

}  // namespace holdfast::core
