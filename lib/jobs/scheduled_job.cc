#include "jobs/scheduled_job.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace holdfast::core {
namespace {

using std::chrono::seconds;

constexpr ScheduledJob::Turn kSyncAtOnce = {.sync_at = JobTime()};

constexpr milliseconds kShortestJobPoll{20};
constexpr milliseconds kLongestJobPoll{2'000};
constexpr milliseconds kShortestAttempt{1'000};
constexpr milliseconds kLongestAttempt{10'000};
// An attempt that takes longer is in a stopped process, and must not hold up the job.
constexpr milliseconds kStalledAttempt{60'000};
constexpr milliseconds kLongestRetryPause{30'000};
constexpr milliseconds kQuietWait{1'000};  // A shorter wait is not worth a line in the log.
constexpr milliseconds kNoticePause{10'000};
constexpr milliseconds kLongestNoticePause = std::chrono::hours(1);
constexpr milliseconds kCatchUpAfter{60'000};
constexpr milliseconds kLongestRosterWait{3'000};
constexpr milliseconds kRosterPoll{100};

std::string ScheduleText(const std::string& times) {
  const std::size_t blank = times.find(' ');
  if (blank == times.npos) return "none, the job is disabled or retired";
  return absl::StrCat("\"", times.substr(blank + 1), "\" in ", times.substr(0, blank));
}

// J19: a system file, whose user is "", outranks all crontabs, and root's outranks the others.
bool Outranks(const std::string& user, const std::string& other) {
  if (other.empty()) return false;
  return user.empty() || (user == "root" && other != "root");
}

}  // namespace

void ScheduledJob::Define(JobSpec spec, JobTime start, std::vector<JobSpec> rivals) {
  if (spec_.name.empty()) added_by_reload_ = schedulers_.self.loaded != JobTime();
  spec_ = std::move(spec);
  rivals_ = std::move(rivals);
  start_ = start;
  retired_ = false;
  work_.retry_at = {};
}

ScheduledJob::Turn ScheduledJob::Decide(const JobNodes& nodes) {
  const JobTime now = host_.Now();
  // The clock may have been set back.
  for (JobTime* const time : {&start_, &restored_, &work_.since, &noticed_at_}) {
    *time = std::min(*time, now);
  }
  if (work_.retry_at > now + kLongestRetryPause) work_.retry_at = now;
  if (attempt_ && std::chrono::abs(now - attempt_->began) < kStalledAttempt) {
    return {attempt_->began + kStalledAttempt};
  }
  attempt_.reset();
  // An outage explains why attempts have failed.
  if (!nodes.Quorum(&JobNode::open)) work_.tried_in_vain = {};
  if (!nodes.answered()) return AwaitServers(nodes);
  // A host whose clock is ahead must not close times that are still to come.
  const JobTime agreed = std::min(now, nodes.Clock() + kJobClockSlack);
  start_ = std::min(start_, agreed);
  if (!arrived_ && !Arrive(now)) return {now + kRosterPoll};
  ChooseOwnersSpec();
  if (MustYield(nodes)) return Yield();
  // J19: a retired job does not take its name back before its next load.
  if (retired_ && HasOtherOwner()) return LeaveRecordAlone();
  retired_ = false;  // Register() sets it again while the stored schedule is off.
  if (OutranksOwner()) {
    DisplaceOwner();
  } else {
    SucceedFormerOwner(agreed);
  }
  yields_ = false;
  yielded_to_.reset();
  if (std::exchange(stands_by_, false) && !IsInForce() && IsAbandoned(nodes)) {
    Notify("the schedulers of the stored schedule are gone, so this host replaces it", false);
    start_ = agreed;
  }
  Turn turn = DecideWithQuorum(nodes, agreed);
  if (Attend(nodes)) turn.sync_at = {};
  ReportOutcomes();
  return turn;
}

bool ScheduledJob::IsInForce() const {
  const JobSchedule& stored = state_.schedule();
  return stored.times == spec_.times && (!spec_.after || stored.delay == spec_.delay);
}

// J17: a dropped job returns as a retired one does. Returns false to wait for the roster.
bool ScheduledJob::Arrive(JobTime now) {
  first_read_ = std::min(first_read_, now);
  if (state_.responsible_scheduler() != nullptr && !schedulers_.heartbeats.known() &&
      now < first_read_ + kLongestRosterWait) {
    return false;
  }
  const std::optional<SchedulerAbsence> absence = schedulers_.heartbeats.AbsenceOf(state_);
  const bool dropped = absence && absence->dropped;
  const ResponsibleScheduler* const responsible = state_.responsible_scheduler();
  const bool is_absent = responsible == nullptr
                             ? state_.schedule().number > 0
                             : absence || responsible->heartbeat.id == schedulers_.self.id;
  if (dropped && absence->certain) {
    state_.Note(JobSchedule{state_.schedule().number + 1, start_ - milliseconds(1)},
                state_.settled());
  } else if (dropped ||
             (added_by_reload_ && is_absent && !schedulers_.self.scheduler.file.empty())) {
    restored_ = start_;
  }
  arrived_ = true;
  return true;
}

// Whether the stored schedule is known to come from another user, or from another kind of file.
bool ScheduledJob::HasOtherOwner() const {
  const ResponsibleScheduler* const responsible = state_.responsible_scheduler();
  return responsible != nullptr && !responsible->HasOwner(spec_.user, spec_.origin);
}

bool ScheduledJob::OutranksOwner() const {
  return HasOtherOwner() && Outranks(spec_.user, state_.responsible_scheduler()->User());
}

// J19: among the crontabs of unprivileged users, the owner keeps the name, also after a restart.
void ScheduledJob::ChooseOwnersSpec() {
  if (!HasOtherOwner() || OutranksOwner()) return;
  const auto owners =
      std::ranges::find(rivals_, state_.responsible_scheduler()->User(), &JobSpec::user);
  if (owners != rivals_.end()) std::swap(spec_, *owners);
}

// J19: a user's crontab gets no name that a system file or another user may still have.
bool ScheduledJob::MustYield(const JobNodes& nodes) {
  if (spec_.user.empty() || OutranksOwner()) return false;
  const bool is_switched_off = state_.schedule().times.empty();
  if (state_.responsible_scheduler() == nullptr) {
    if (is_switched_off) return OwnerMayMissRetirement(nodes);
    // Version 0.1.0 leaves no sign of the owner. An equal schedule most likely is this very job.
    return !IsInForce() && !IsAbandoned(nodes);
  }
  if (!HasOtherOwner()) return false;
  const SchedulerAbsence absence =
      schedulers_.heartbeats.AbsenceOf(state_).value_or(SchedulerAbsence());
  const bool is_dropped = absence.dropped && absence.certain;
  return !is_dropped && !(is_switched_off && absence.unattended);
}

// A scheduler that finds a user's job in the record, and never saw the retirement before it, would
// displace that job. So a live owner gets the time to sync.
bool ScheduledJob::OwnerMayMissRetirement(const JobNodes& nodes) const {
  if (!yielded_to_ || !schedulers_.heartbeats.StillHasJob(*yielded_to_)) return false;
  const auto jobs = static_cast<std::int64_t>(yielded_to_->heartbeat.scheduler.jobs);
  return nodes.Clock() < state_.schedule().since + kSuccessionTime + jobs * kSweepSpacing;
}

ScheduledJob::Turn ScheduledJob::Yield() {
  yields_ = true;
  if (state_.responsible_scheduler() != nullptr) yielded_to_ = *state_.responsible_scheduler();
  const bool has_origin = yielded_to_ && !yielded_to_->origin.empty();
  Notify(absl::StrCat("conflict: the job at ", spec_.origin, " is ignored, because its name ",
                      "belongs to ", has_origin ? yielded_to_->origin : "another scheduler's job",
                      ". Give it its own # holdfast: name=, or if the job has moved here, run: ",
                      "holdfast jobs retire ", spec_.name),
         false);
  return LeaveRecordAlone();
}

// Even a change of `listed` would hide that the owner has dropped the job (J17).
ScheduledJob::Turn ScheduledJob::LeaveRecordAlone() {
  stands_by_ = true;
  listed_ = schedulers_.self.loaded;
  reported_ = state_.settled();
  closing_.reset();
  return {};
}

// J19: begins to take the name from a user of lower rank. Register() and Attend() complete that.
void ScheduledJob::DisplaceOwner() {
  const ResponsibleScheduler& owner = *state_.responsible_scheduler();
  if (owner.recorded_user.empty()) displaced_ = owner;
  Notify(absl::StrCat("the job displaces that of the same name at ", owner.origin), false);
}

// J19: if another owner has given the name up, begins to take it for a user's job.
void ScheduledJob::SucceedFormerOwner(JobTime now) {
  if (spec_.user.empty()) return;
  const bool has_no_owner = state_.responsible_scheduler() == nullptr;
  const bool is_freed = HasOtherOwner() || (yields_ && has_no_owner && !IsInForce());
  if (!is_freed) return;
  // The former owner's job is retired first, so that the user's job owes none of its times.
  start_ = now;
  const JobSchedule retired = {state_.schedule().number + 1, start_ - milliseconds(1)};
  state_.Note(retired, state_.settled());
}

std::string ScheduledJob::ConflictingUser() const {
  if (yields_) return spec_.user;
  if (!rivals_.empty()) return rivals_.front().user;
  if (displaced_ && schedulers_.heartbeats.StillHasJob(*displaced_)) return displaced_->User();
  return "";
}

// J15, J17. Returns whether the record has changed.
bool ScheduledJob::Attend(const JobNodes& nodes) {
  const JobTime loaded = schedulers_.self.loaded;
  if (state_.schedule().number == 0) {
    if (!spec_.after) listed_ = loaded;  // A job that has never been enabled has no record.
    return false;
  }
  const ResponsibleScheduler* const responsible = state_.responsible_scheduler();
  const bool succeeds = IsInForce() && (responsible == nullptr || HasOtherOwner() ||
                                        responsible->heartbeat.loaded < loaded ||
                                        (responsible->heartbeat.id != schedulers_.self.id &&
                                         schedulers_.heartbeats.AbsenceOf(state_)));
  if (succeeds) {
    SchedulerHeartbeat self = schedulers_.self;
    self.scheduler.seen = nodes.Clock();
    state_.SetResponsibleScheduler(self, spec_.origin, spec_.user);
  }
  const bool changed = succeeds || state_.listed() < loaded;
  state_.List(loaded);
  const auto shows_load = [&](const JobNode& node) { return node.state.listed() >= loaded; };
  if (!changed && nodes.Quorum(shows_load)) listed_ = loaded;
  return changed;
}

// J16
bool ScheduledJob::IsAbandoned(const JobNodes& nodes) {
  if (state_.schedule().times.empty()) return false;  // A job that was switched off stays off.
  // After an outage, the other schedulers need time to show that they are alive.
  if (host_.Now() < schedulers_.known_since + kSuccessionTime) return false;
  if (state_.responsible_scheduler() != nullptr) {
    return schedulers_.heartbeats.AbsenceOf(state_).value_or(SchedulerAbsence()).unattended;
  }
  // An earlier release has no heartbeat, so only a neglected run shows that it is gone.
  const NextJobTime stored = host_.ParseTimes(state_.schedule().times);
  if (!stored || nodes.Running(state_) || !nodes.Quorum(&JobNode::open)) return false;
  return FirstOpenTime(state_, stored) + state_.schedule().delay + kSuccessionTime < nodes.Clock();
}

ScheduledJob::Turn ScheduledJob::DecideWithQuorum(const JobNodes& nodes, JobTime now) {
  const std::optional<JobGap> closed = std::exchange(closing_, std::nullopt);
  const JobSchedule& stored = state_.schedule();
  if (!reported_ && stored.number > 0) reported_ = state_.settled();
  if (const auto blocked = nodes.BlockedUntil(state_); blocked && spec_.after) {
    Notify(absl::StrCat("blocked: the job counts as run up to ", JobTimeText(*blocked),
                        ", which is in the future, so a clock is or was wrong. If the clocks are ",
                        "right now, reset the job (holdfast jobs reset)"),
           true);
    return {std::min(std::max(NextDue(host_.Now()), NextNotice()),
                     host_.Now() + (*blocked - nodes.Clock()))};
  }
  if (!IsInForce()) {
    closing_ = closed;
    return Register(nodes);
  }
  if (!spec_.after) return {};
  const JobTime time = FirstOpenTime(state_, spec_.after);
  const JobTime due = time + spec_.delay;
  if (due > host_.Now()) {
    notice_ = 0;
    behind_since_ = kJobNever;
    return {due};
  }
  WorkOn(time);
  if (due > now) return Wait("the clocks of the servers have not reached that time");
  behind_since_ = std::min(behind_since_, now);
  const auto own = own_runs_.empty() ? std::nullopt : std::optional(own_runs_.rbegin()->second);
  const JobRules rules(
      {state_, nodes, spec_.after, time, closed, behind_since_, work_.tried_in_vain});
  if (due < restored_) return Follow(rules.Close(restored_ - spec_.delay, ReasonOfChange()));
  return Follow(rules.Decide(spec_, now, own));
}

ScheduledJob::Turn ScheduledJob::Register(const JobNodes& nodes) {
  const std::optional<JobGap> closed = std::exchange(closing_, std::nullopt);
  const JobSchedule stored = state_.schedule();
  // J19: the higher rank wins, whichever job was loaded first.
  const bool displaces = OutranksOwner();
  // J7: the schedule that was deployed last is in force.
  if (stored.number > 0 && stored.since >= start_ && !displaces) {
    stands_by_ = true;
    retired_ = stored.times.empty();
    reported_ = state_.settled();
    Notify(absl::StrCat("standing by: another schedule was registered at ",
                        JobTimeText(stored.since), " (", ScheduleText(stored.times),
                        "). If the schedule of this host should apply, reload or restart it"),
           false);
    return {};
  }
  // J6: during a quarantine, other schedulers may still be restoring the record.
  if (!nodes.Quorum(&JobNode::open)) return AwaitServers(nodes);
  JobTime settled = stored.times == spec_.times ? state_.settled() : start_;
  const NextJobTime before = stored.times == spec_.times ? nullptr : host_.ParseTimes(stored.times);
  if (const JobTime time = before ? FirstOpenTime(state_, before) : kJobNever; time <= start_) {
    WorkOn(time);
    const GapReason why = ReasonOfChange();
    return Follow(JobRules({state_, nodes, before, time, closed}).Close(start_, why));
  }
  if (stored.number == 0) {
    // What new nodes refuse is not owed.
    settled = std::max(start_, nodes.AcceptedAfter(spec_.unknown));
    // Earlier releases leave no schedule. A run for a scheduled time shows that there was one.
    const JobTime last = std::max(state_.Decided(), nodes.RecordedUpTo());
    if (last != JobTime() && !IsClockReading(last)) settled = std::min(last, start_);
  }
  if (displaces) {
    // An earlier release may have replaced this schedule. The times since then are still owed.
    settled = std::max(settled, state_.settled());
    // That release stands by only for a schedule that is newer than its own.
    start_ = std::max(start_, stored.since + milliseconds(1));
  }
  ReportOutcomes();
  state_.Note(JobSchedule{stored.number + 1, start_, spec_.delay, spec_.times}, settled);
  reported_ = settled;
  Notify(
      absl::StrCat(stored.number == 0 ? "registered the schedule: " : "changed the schedule to: ",
                   ScheduleText(spec_.times),
                   spec_.after ? ", from " + JobTimeText(spec_.after(settled)) + " on" : ""),
      false);
  return kSyncAtOnce;
}

GapReason ScheduledJob::ReasonOfChange() const {
  return state_.pause().paused ? GapReason::kPaused : GapReason::kScheduleChanged;
}

ScheduledJob::Turn ScheduledJob::Follow(JobVerdict verdict) {
  if (verdict.kind == JobVerdict::Kind::kWait) {
    return Wait(verdict.why, verdict.lacks_servers ? "servers" : nullptr);
  }
  if (verdict.kind == JobVerdict::Kind::kAttempt) {
    work_.start_by = verdict.start_by;
    work_.is_contested = verdict.is_contested;
    return host_.Now() < work_.retry_at ? Wait(work_.detail, "retry") : Turn{.wants_attempt = true};
  }
  JobGap& gap = verdict.gap;
  if (!verdict.why.empty()) work_.detail = verdict.why;
  const bool is_late = gap.reason == GapReason::kTooLate || gap.reason == GapReason::kSuperseded;
  if (is_late && work_.failed_start) {
    gap.reason = GapReason::kFailedStart;
    gap.last = gap.first;
  }
  if (verdict.kind == JobVerdict::Kind::kClosed) {
    state_.Note(gap);
    state_.Settle(gap.last);
    ReportOutcomes();
  } else {
    closing_ = gap;
  }
  return kSyncAtOnce;
}

// The scheduler syncs all jobs when the nodes return.
ScheduledJob::Turn ScheduledJob::AwaitServers(const JobNodes& nodes) {
  if (!spec_.after) return {};
  const JobTime time = state_.schedule().times == spec_.times ? FirstOpenTime(state_, spec_.after)
                                                              : spec_.after(start_);
  if (time + spec_.delay > host_.Now()) return {time + spec_.delay};
  WorkOn(time);
  return Wait(nodes.Troubles(), "servers");
}

// Waits of one `kind` count as the same wait, although the details in `why` keep changing.
ScheduledJob::Turn ScheduledJob::Wait(const std::string& why, const char* kind) {
  const JobTime now = host_.Now();
  const milliseconds waited = now - work_.since;
  if (!why.empty()) work_.detail = why;
  // On a lossy network, the reason changes with each sync.
  const bool has_noticed = noticed_at_ >= work_.since + kQuietWait;
  if (!why.empty() && waited >= kQuietWait && (!has_noticed || now >= noticed_at_ + kNoticePause)) {
    const std::string lead = absl::StrCat("the run of ", JobTimeText(work_.time), " is waiting: ");
    Notify(lead + why, true, kind == nullptr ? "" : lead + kind);
  }
  // The next time may supersede this one, and must not be late for it.
  return {std::min(now + std::clamp(waited / 4, kShortestJobPoll, kLongestJobPoll), NextDue(now))};
}

void ScheduledJob::WorkOn(JobTime time) {
  if (time != work_.time) work_ = {.time = time, .since = host_.Now()};
}

// The scheduler syncs again when it has a slot. Until then, only a later time can change the
// verdict.
ScheduledJob::Turn ScheduledJob::AwaitSlot(bool is_full) {
  if (is_full) {
    work_.detail = "this host is running its maximum number of jobs";
    Notify(absl::StrCat("the run of ", JobTimeText(work_.time), " is waiting: ", work_.detail),
           false);
  }
  return {std::min(NextDue(host_.Now()), std::min(work_.start_by, kJobNever) + seconds(1))};
}

void ScheduledJob::BeginAttempt(std::uint64_t id) {
  const JobTime now = host_.Now();
  const JobTime due = work_.time + spec_.delay;
  const milliseconds wait = std::clamp(std::max(NextDue(due) - now, now - work_.since),
                                       kShortestAttempt, kLongestAttempt);
  const bool late = due < std::max(start_ - seconds(1), now - kCatchUpAfter);
  attempt_ = {id, now};
  listener_.StartAttempt({id, spec_.name, work_.time, wait, late, spec_.user});
}

// J4: the wait for the lock may have taken long.
bool ScheduledJob::MayStart(std::uint64_t id) {
  return attempt_ && attempt_->id == id && spec_.after && host_.Now() <= work_.start_by;
}

void ScheduledJob::OnRun(std::uint64_t id, const StartedRun& run) {
  if (attempt_ && attempt_->id == id) attempt_.reset();
  state_.Note(run);
  if (run.run.ended) {
    own_runs_.erase(id);
    return;
  }
  own_runs_[id] = run;
  ran_here_.push_back(run.run.planned);
}

void ScheduledJob::OnAttemptOver(std::uint64_t id, const std::string& error, bool failed_start) {
  own_runs_.erase(id);
  if (!attempt_ || attempt_->id != id) return;
  const JobTime now = host_.Now();
  if (work_.is_contested && !failed_start) work_.tried_in_vain += now - attempt_->began;
  attempt_.reset();
  // J10: other hosts get their chance, and the cause may be fixed before the time is closed.
  const milliseconds least = failed_start ? kShortestAttempt : kShortestJobPoll;
  work_.retry_at = now + std::clamp((now - work_.since) / 2, least, kLongestRetryPause);
  work_.failed_start = failed_start;
  work_.detail = error;
}

void ScheduledJob::ReportOutcomes() {
  if (!reported_) return;
  const JobTime last = state_.settled();
  const JobTime before = std::exchange(*reported_, last);
  if (before >= last) return;
  for (const auto& [planned, run] : state_.runs()) {
    const bool is_own = std::count(ran_here_.begin(), ran_here_.end(), planned) > 0;
    if (before < planned && planned <= last && !is_own) {
      listener_.OnRunElsewhere(spec_.name, run.run);
    }
  }
  std::erase_if(ran_here_, [&](JobTime planned) { return planned <= last; });
  for (JobGap gap : state_.gaps()) {
    if (gap.last <= before || gap.first > last) continue;
    // The gap has grown since it was reported.
    if (gap.first <= before) gap.first = spec_.after ? spec_.after(before) : gap.last;
    gap.first = std::min(gap.first, gap.last);
    const bool is_mine = gap.first <= work_.time && work_.time <= gap.last;
    listener_.OnGap(spec_.name, gap, is_mine ? work_.detail : "");
  }
}

// A notice that `repeats` comes again for later scheduled times, ever more rarely. With a `topic`,
// changes of the text do not make it a new notice.
void ScheduledJob::Notify(const std::string& text, bool repeats, const std::string& topic) {
  const JobTime now = host_.Now();
  const std::size_t hash = std::hash<std::string>()(topic.empty() ? text : topic);
  const bool is_same = std::exchange(notice_, hash) == hash;
  if (is_same && (!repeats || now < NextNotice())) return;
  notice_pause_ = is_same ? std::min(2 * notice_pause_, kLongestNoticePause) : kNoticePause;
  noticed_at_ = now;
  listener_.OnLogLine(spec_.name, text);
}

JobTime ScheduledJob::NextNotice() const {
  return std::max(NextDue(noticed_at_), noticed_at_ + notice_pause_);
}

JobTime ScheduledJob::NextDue(JobTime time) const {
  return spec_.after ? spec_.after(time - spec_.delay) + spec_.delay : kJobNever;
}

}  // namespace holdfast::core
