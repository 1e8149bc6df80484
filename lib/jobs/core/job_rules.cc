#include "jobs/core/job_rules.h"

#include <algorithm>
#include <deque>

#include "absl/strings/str_cat.h"
#include "base/assert.h"
#include "base/text.h"
#include "holdfast/errors.h"
#include "jobs/core/job_recovery.h"
#include "jobs/core/zone_shift.h"

namespace holdfast::core {
namespace {

using VerdictKind = JobVerdict::Kind;

// The resolution of JobTime. Subtracting it gives the moment just before a time.
constexpr milliseconds kSmallestTimeStep{1};
// If a job is set not to catch up on missed runs, a run that is later than this is given up.
constexpr milliseconds kTooLateAfter{60'000};
// A run is given up in favor of a later one only if it is at least this late. A job that is due
// every second must not lose a run to each short delay.
constexpr milliseconds kSupersededAfter{3'000};
// After one run was given up in favor of a later one, the next run may be this late. Otherwise,
// with slow nodes, giving up one run could take so long that the next one is given up, too.
constexpr milliseconds kMaxLatenessAfterSuperseded{10'000};
// No run is skipped for another from this long before the pause of a trusted failover, when the
// address may have led to no master, until this long after it (F10).
constexpr milliseconds kTimeAroundFailover{10'000};
// The limit for a job that is set to catch up on all missed runs.
constexpr std::size_t kMostRunsToCatchUp = 100;
// Runs that are older than this are not caught up. That leaves an attempt one minute before the
// nodes refuse its scheduled time as too old.
constexpr milliseconds kMaxCatchUpAge = kMaxScheduledTimeAge - std::chrono::minutes(1);

// Returns the verdict to wait. `why` is for the log, and is empty for a routine wait.
JobVerdict WaitVerdict(std::string why) {
  return {.kind = VerdictKind::kWait, .why = std::move(why)};
}

// Returns the log text that says that `run` is still in progress, on which host, and since when.
std::string StillRunningText(const JobRecord::Run& run) {
  return absl::StrCat("the previous run is still in progress, by ", Visible(run.owner), " since ",
                      JobTimeText(run.began));
}

// Returns what to do about a run that is due during `previous`. An operator's repeat does the work
// of another scheduled time, so the due run waits for it rather than being skipped (J18).
Overlap OverlapPolicyFor(const JobSpec& spec, const JobRecord::Run& previous) {
  return previous.trigger == Trigger::kRepeat ? Overlap::kQueue : spec.overlap;
}

// Returns the time by which a run must start. Only a job that never catches up has such a limit.
JobTime StartDeadline(const JobSpec& spec, const JobState& state, JobTime due_at,
                      const JobRecord::Run* running) {
  if (spec.missed != Missed::kNone) return JobTime::max();
  // A run that waits for the previous run is not late before that run has ended.
  if (running != nullptr && OverlapPolicyFor(spec, *running) == Overlap::kQueue) {
    return JobTime::max();
  }
  JobTime late_from = due_at;
  if (!state.runs().empty()) {
    const JobRecord::Run& last_run = state.runs().rbegin()->second.run;
    const bool has_waited = OverlapPolicyFor(spec, last_run) == Overlap::kQueue;
    if (has_waited) late_from = std::max(due_at, last_run.ended.value_or(due_at));
  }
  return late_from + kTooLateAfter;
}

// Whether the run that was due at `due_at` may be late only because of a trusted failover.
bool IsDelayedByFailover(const JobNodes& nodes, JobTime due_at, JobTime now) {
  const auto has_paused = [&](const JobNode& node) {
    const std::optional<JobNode::Pause>& pause = node.failover_pause;
    return pause && pause->from - kTimeAroundFailover < due_at &&
           now < pause->until + kTimeAroundFailover;
  };
  return nodes.Count(has_paused) > 0;
}

// Whether the job record has a run that cron or a systemd timer started just after the scheduled
// `time`. Such a run counts as the run for that time (J18).
bool HasTimerRunFor(const JobState& state, const NextJobTime& next_time_after, JobTime time) {
  const auto run = state.runs().upper_bound(time);
  return run != state.runs().end() && TimerRunCountsFor(run->second.run, time) &&
         run->first < next_time_after(time);
}

}  // namespace

JobTime AdvanceToPendingTime(JobState& state, const JobTimes& own_times) {
  while (true) {
    const JobTimes times = UnsettledTimes(state, own_times);
    const NextJobTime& next_time_after = times.next_time_after;
    const JobTime time = next_time_after(state.settled_up_to());
    const JobTime outcome_end = state.EndOfRunOrGapCovering(time);
    if (outcome_end == JobTime() && !HasTimerRunFor(state, next_time_after, time)) return time;
    const JobTime settled = std::max(time, outcome_end);
    state.SettleUpTo(settled, times.UtcOffsetAt(settled));
  }
}

JobVerdict JobRules::Decide(const JobSpec& spec, JobTime now,
                            const std::optional<StartedRun>& own_run) const {
  // Because of the job's delay, only the scheduled times up to this one are due.
  const JobTime due_up_to = now - spec.delay;
  const JobTime due_at = situation_.time + spec.delay;
  Assert(due_at <= now, "a decision is about a run that is due");
  if (auto verdict = ContinueGivingUp()) return *verdict;
  const JobPause& pause = situation_.state.pause();
  if (pause.paused) return GiveUp(due_up_to, GapReason::kPaused);
  const bool was_resumed_later = situation_.time <= pause.at;
  if (was_resumed_later) return GiveUp(std::min(pause.at, due_up_to), GapReason::kPaused);

  std::optional<StartedRun> running = situation_.nodes.RunHoldingLock(situation_.state);
  if (!running && spec.overlap != Overlap::kAllow) running = own_run;
  const bool is_previous_running = running && running->run.planned < situation_.time;
  // The due run is skipped only if the previous run was already in progress at its due time. If the
  // previous run began later, the job is catching up, and the due run is next in line (J4). So it
  // is after a trusted failover, which may have delayed the previous run or its release (F10).
  if (is_previous_running && OverlapPolicyFor(spec, running->run) == Overlap::kSkip &&
      running->run.began <= due_at && !IsDelayedByFailover(situation_.nodes, due_at, now)) {
    JobVerdict skip = GiveUp(due_up_to, GapReason::kOverlap);
    skip.why = StillRunningText(running->run);
    return skip;
  }
  if (auto verdict = SkipIfCatchUpIsTooSlow(spec, now)) return *verdict;
  const JobRecord::Run* const previous_run = is_previous_running ? &running->run : nullptr;
  const JobTime start_by = StartDeadline(spec, situation_.state, due_at, previous_run);
  if (auto verdict = GiveUpIfLate(spec, now, start_by)) return *verdict;
  if (!is_previous_running && situation_.time_failing_with_refusals < kSupersededAfter) {
    if (auto verdict = DecideUnreportedRun(spec, situation_.nodes, situation_.time)) {
      return *verdict;
    }
  }
  const JobTime refused_up_to =
      situation_.nodes.LatestTimeBlockedByRefusals(spec.lost_votes_policy);
  if (situation_.time <= refused_up_to) {
    return GiveUp(std::min(refused_up_to, due_up_to), GapReason::kOvertaken);
  }

  const bool is_next_run_due = situation_.next_time_after(situation_.time) <= due_up_to;
  if (is_previous_running) return WaitVerdict(StillRunningText(running->run));
  // A run for this time, or a later one, may be in progress. If its host has not reported the
  // start, it is recorded only when it ends. Waiting for that would delay the next run, so this
  // time is given up once the next run is due.
  if (running && is_next_run_due) return GiveUp(situation_.time, GapReason::kOvertaken);
  // Missed runs are caught up one after the other, even if runs may overlap.
  const bool is_catching_up =
      own_run && is_next_run_due && due_at <= situation_.behind_schedule_since;
  if (running || is_catching_up) return WaitVerdict("");
  JobVerdict verdict = DecideFromNodeStates(is_next_run_due, spec.lost_votes_policy);
  verdict.start_by = start_by;
  return verdict;
}

std::optional<JobVerdict> JobRules::ContinueGivingUp() const {
  const RunEntry* nearest = nullptr;
  for (const JobNode& node : situation_.nodes.all()) {
    for (const RunEntry& line : node.run_entries.lines()) {
      if (!line.gap_reason() || line.scheduled_time < situation_.time) continue;
      if (nearest == nullptr || line.scheduled_time < nearest->scheduled_time) nearest = &line;
    }
  }
  if (nearest == nullptr) return std::nullopt;
  const bool is_in_future =
      nearest->scheduled_time > situation_.nodes.QuorumClock() + kJobClockSlack;
  if (is_in_future) return std::nullopt;
  return GiveUp(nearest->scheduled_time, nearest->gap_reason().value_or(GapReason::kOvertaken));
}

std::optional<JobVerdict> JobRules::SkipIfCatchUpIsTooSlow(const JobSpec& spec, JobTime now) const {
  const JobTime due_at = situation_.time + spec.delay;
  const bool catches_up = spec.missed == Missed::kAll && spec.overlap == Overlap::kSkip;
  if (!catches_up || due_at <= situation_.behind_schedule_since ||
      situation_.state.runs().empty()) {
    return std::nullopt;
  }
  const JobRecord::Run& last_run = situation_.state.runs().rbegin()->second.run;
  const JobTime ended = std::min(last_run.ended.value_or(JobTime()), now);
  if (ended < due_at || last_run.trigger == Trigger::kRepeat) return std::nullopt;
  const milliseconds interval = situation_.next_time_after(last_run.planned) - last_run.planned;
  if (ended - last_run.began < interval) return std::nullopt;
  return GiveUp(ended - spec.delay, GapReason::kOverlap);
}

std::optional<JobVerdict> JobRules::GiveUpIfLate(const JobSpec& spec, JobTime now,
                                                 JobTime start_by) const {
  const JobTime due_up_to = now - spec.delay;
  const JobTime oldest = std::max(now, situation_.nodes.QuorumClock()) - kMaxCatchUpAge;
  if (situation_.time < oldest) return GiveUp(std::min(oldest, due_up_to), GapReason::kTooLate);
  const std::size_t runs_to_keep = spec.missed == Missed::kAll ? kMostRunsToCatchUp : 1;
  const JobTime superseded_up_to =
      std::min(LatestScheduledTime(due_up_to, runs_to_keep + 1), due_up_to - kSupersededAfter);
  const std::vector<JobGap>& gaps = situation_.state.gaps();
  const bool was_previous_superseded = !gaps.empty() &&
                                       gaps.back().reason == GapReason::kSuperseded &&
                                       gaps.back().last == situation_.state.settled_up_to();
  const bool gets_more_time =
      was_previous_superseded && due_up_to - situation_.time < kMaxLatenessAfterSuperseded;
  const bool is_excused = IsDelayedByFailover(situation_.nodes, situation_.time + spec.delay, now);
  if (situation_.time <= superseded_up_to && !gets_more_time && !is_excused) {
    return GiveUp(superseded_up_to, GapReason::kSuperseded);
  }
  if (now > start_by) return GiveUp(situation_.time, GapReason::kTooLate);
  return std::nullopt;
}

JobVerdict JobRules::DecideFromNodeStates(bool is_next_run_due, Unknown lost_votes_policy) const {
  const JobNodes& nodes = situation_.nodes;
  if (!nodes.QuorumAgrees(&JobNode::is_open)) {
    return {.why = nodes.WhyNodesDoNotVote(), .lacks_quorum = true};
  }
  const auto accepts_time = [&](const JobNode& node) {
    return node.is_open && node.LatestRefusedTime(lost_votes_policy) < situation_.time;
  };
  const bool is_refused_by_some_node = nodes.Count(accepts_time) < nodes.Count(&JobNode::is_open);
  // A node that has lost data may refuse to vote for this run, but will vote for the next one. If
  // the remaining nodes give no quorum, this run is given up as soon as the next one is due (J4).
  // They may be down or locked by another program, or have a fault that shows only in failed
  // attempts, such as refusing writes.
  const auto is_usable = [](const JobNode& node) {
    const bool has_foreign_lock = node.is_locked && node.lock_nonce.empty();
    return node.is_open && !has_foreign_lock;
  };
  const bool lacks_votes = situation_.time_failing_with_refusals >= kSupersededAfter ||
                           !nodes.QuorumAgrees([&](const JobNode& node) {
                             return is_usable(node) && accepts_time(node);
                           });
  if (is_next_run_due && is_refused_by_some_node && lacks_votes && nodes.QuorumAgrees(is_usable)) {
    return GiveUp(situation_.time, GapReason::kSuperseded);
  }
  if (!nodes.QuorumAgrees(accepts_time)) {
    return WaitVerdict("a server refuses that time, and another one is needed in its place");
  }
  const auto is_free = [&](const JobNode& node) {
    return accepts_time(node) && !node.is_locked && node.run_entries.LatestTime() < situation_.time;
  };
  if (nodes.QuorumAgrees(is_free)) {
    return {.kind = VerdictKind::kAttempt, .is_refused_by_some_node = is_refused_by_some_node};
  }
  for (const JobNode& node : nodes.all()) {
    if (!node.is_locked) continue;
    return WaitVerdict("its lock is held by " +
                       (node.lock_nonce.empty() ? "another program" : Visible(node.lock_owner)));
  }
  return WaitVerdict("");
}

JobVerdict JobRules::GiveUp(JobTime end, GapReason reason) const {
  // All times in the range get one outcome, so the range must not mix times about which different
  // facts are known. The steps below move `end` back until that holds.
  end = std::min(end, situation_.state.NextTimeWithOutcome(situation_.time) - kSmallestTimeStep);
  if (situation_.gap_being_given_up && situation_.gap_being_given_up->first == situation_.time) {
    end = std::min(end, situation_.gap_being_given_up->last);
  }
  const JobTime remembered_after = situation_.nodes.StartOfQuorumVoteHistory();
  if (situation_.time <= remembered_after) end = std::min(end, remembered_after);
  for (const JobNode& node : situation_.nodes.all()) {
    for (const RunEntry& line : node.run_entries.lines()) {
      if (!line.is_run_record() || line.scheduled_time < situation_.time) continue;
      if (line.scheduled_time == situation_.time && node.MayStartReportBeUnderWay(line)) {
        return WaitVerdict("");
      }
      end = std::min(end, std::max(situation_.time, line.scheduled_time - kSmallestTimeStep));
    }
  }
  JobTime last = std::max(situation_.time, LatestScheduledTime(end));
  // If cron or a systemd timer has started the run for `last`, that time must not count as missed
  // (J18). It is left out of the range, or gets an unknown outcome if it is the only time in it.
  if (HasTimerRunFor(situation_.state, situation_.next_time_after, last) ||
      HasVoteForTimerRun(last)) {
    if (last == situation_.time) reason = GapReason::kUnreported;
    last = std::max(situation_.time, LatestScheduledTime(last - kSmallestTimeStep));
  }
  return NextStepToGiveUp({situation_.state.settled_up_to(), situation_.time, last, reason});
}

bool JobRules::HasVoteForTimerRun(JobTime time) const {
  const auto serves_time = [&](const RunEntry& line) {
    return line.is_run_record() && TimerRunCountsFor(line.AsRun().run, time) &&
           line.scheduled_time < situation_.next_time_after(time);
  };
  const auto has_such_run = [&](const JobNode& node) {
    return std::ranges::any_of(node.run_entries.lines(), serves_time);
  };
  return situation_.nodes.Count(has_such_run) > 0;
}

// Every run needs the votes of a quorum. So if a quorum has never voted for the times in `gap`, and
// never will, these times certainly have no run (J5).
JobVerdict JobRules::NextStepToGiveUp(JobGap gap) const {
  const auto has_run_record = [&](const JobNode& node) {
    return node.run_entries.HasRunRecordIn(gap.first, gap.last);
  };
  const auto rules_out_run = [&](const JobNode& node) {
    return node.run_entries.HasCutoffAtOrAfter(gap.last) && node.StartOfVoteHistory() < gap.first &&
           !has_run_record(node);
  };
  if (situation_.nodes.QuorumAgrees(rules_out_run)) return {VerdictKind::kRecordGap, gap};
  const auto awaits_cutoff = [&](const JobNode& node) {
    return !node.run_entries.HasCutoffAtOrAfter(gap.last) &&
           node.run_entries.OldestTime() < gap.last && gap.last <= node.now + kJobClockSlack;
  };
  if (situation_.nodes.Count(awaits_cutoff) > 0) return {VerdictKind::kWriteCutoff, gap};
  // No further node can be made to refuse these times, so it stays unknown whether the job has run.
  gap.reason =
      situation_.nodes.Count(has_run_record) > 0 ? GapReason::kUnreported : GapReason::kForgotten;
  return {VerdictKind::kRecordGap, gap};
}

// A schedule can only be read forwards, so this function searches a window that ends at `end`. The
// window grows step by step, because a job may be due each second, or not for months.
JobTime JobRules::LatestScheduledTime(JobTime end, std::size_t n) const {
  constexpr milliseconds kFirstWindow{4'000};
  constexpr int kWindowGrowth = 4;
  const JobTime before_pending = situation_.time - kSmallestTimeStep;
  for (milliseconds window = kFirstWindow;; window *= kWindowGrowth) {
    const JobTime from = std::max(before_pending, end - window);
    std::deque<JobTime> latest_times;
    for (JobTime time = situation_.next_time_after(from); time <= end;
         time = situation_.next_time_after(time)) {
      latest_times.push_back(time);
      if (latest_times.size() > n) latest_times.pop_front();
    }
    if (latest_times.size() == n) return latest_times.front();
    if (from == before_pending) return {};
  }
}

}  // namespace holdfast::core
