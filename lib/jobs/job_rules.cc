#include "jobs/job_rules.h"

#include <algorithm>
#include <deque>

#include "absl/strings/str_cat.h"
#include "base/text.h"

namespace holdfast::core {
namespace {

using VerdictKind = JobVerdict::Kind;

constexpr milliseconds kSmallestTimeStep{1};
constexpr milliseconds kLateAfter{60'000};  // For Missed::kNone.
// A job that is due every second must not lose a run to each short delay.
constexpr milliseconds kSupersededAfter{3'000};
// Otherwise, with slow nodes, closing one time could take until the next one is superseded.
constexpr milliseconds kSupersededAgainAfter{10'000};
constexpr std::size_t kMostCaughtUp = 100;
// The minute leaves time for an attempt.
constexpr milliseconds kOldestCaughtUp = kOldestJobTime - std::chrono::minutes(1);

JobVerdict WaitFor(std::string why) { return {.kind = VerdictKind::kWait, .why = std::move(why)}; }

std::string StillRunning(const JobRecord::Run& run) {
  return absl::StrCat("the previous run is still in progress, by ", Visible(run.owner), " since ",
                      JobTimeText(run.began));
}

// A run that waits for the previous run is not late before that run has ended.
JobTime StartBy(const JobSpec& spec, const JobState& state, JobTime due, bool is_running) {
  if (spec.missed != Missed::kNone) return JobTime::max();
  if (spec.overlap != Overlap::kQueue) return due + kLateAfter;
  if (is_running) return JobTime::max();
  const auto ended = state.runs().empty() ? std::nullopt : state.runs().rbegin()->second.run.ended;
  return std::max(due, ended.value_or(due)) + kLateAfter;
}

// J18
bool IsServed(const JobState& state, const NextJobTime& after, JobTime time) {
  const auto run = state.runs().upper_bound(time);
  return run != state.runs().end() && ServesTime(run->first, time) && run->first < after(time);
}

}  // namespace

JobTime FirstOpenTime(JobState& state, const NextJobTime& after) {
  while (true) {
    const JobTime time = after(state.settled());
    const JobTime end = state.OutcomeEnd(time);
    if (end == JobTime() && !IsServed(state, after, time)) return time;
    state.Settle(std::max(time, end));
  }
}

JobVerdict JobRules::Decide(const JobSpec& spec, JobTime now,
                            const std::optional<StartedRun>& own) const {
  const JobTime due_up_to = now - spec.delay;
  const JobTime due = at_.time + spec.delay;
  if (auto joined = JoinClosing()) return *joined;
  const JobPause& pause = at_.state.pause();
  if (pause.paused) return Close(due_up_to, GapReason::kPaused);
  if (at_.time <= pause.at) return Close(std::min(pause.at, due_up_to), GapReason::kPaused);

  std::optional<StartedRun> running = at_.nodes.Running(at_.state);
  if (!running && spec.overlap != Overlap::kAllow) running = own;
  const bool is_previous = running && running->run.planned < at_.time;
  // J4: a run that began later is a catch-up, and this time is next in line.
  if (spec.overlap == Overlap::kSkip && is_previous && running->run.began <= due) {
    JobVerdict skip = Close(due_up_to, GapReason::kOverlap);
    skip.why = StillRunning(running->run);
    return skip;
  }
  if (auto overrun = SkipIfOverrun(spec, now)) return *overrun;
  const JobTime start_by = StartBy(spec, at_.state, due, is_previous);
  if (auto late = CloseIfLate(spec, now, start_by)) return *late;
  const JobTime refused = at_.nodes.RefusedUpTo(spec.unknown);
  if (at_.time <= refused) return Close(std::min(refused, due_up_to), GapReason::kOvertaken);

  const bool is_backlog = at_.after(at_.time) <= due_up_to;
  if (is_previous) return WaitFor(StillRunning(running->run));
  // Earlier releases do not report their starts. Later times must not wait for the end.
  if (running && is_backlog) return Close(at_.time, GapReason::kOvertaken);
  // Missed runs are caught up one after the other, even if runs may overlap.
  if (running || (own && is_backlog && due <= at_.behind_since)) return WaitFor("");
  JobVerdict verdict = Compete(is_backlog, spec.unknown);
  verdict.start_by = start_by;
  return verdict;
}

// A bar keeps the reason, which may no longer be visible when the gap is concluded.
std::optional<JobVerdict> JobRules::JoinClosing() const {
  const RunEntry* nearest = nullptr;
  for (const JobNode& node : at_.nodes.all()) {
    for (const RunEntry& line : node.entries.lines()) {
      if (!line.closed_for() || line.scheduled_time < at_.time) continue;
      if (nearest == nullptr || line.scheduled_time < nearest->scheduled_time) nearest = &line;
    }
  }
  if (nearest == nullptr || nearest->scheduled_time > at_.nodes.Clock() + kJobClockSlack) return {};
  return Close(nearest->scheduled_time, nearest->closed_for().value_or(GapReason::kOvertaken));
}

// A job that takes longer than its period would never catch up on the times that were due during
// its catch-up.
std::optional<JobVerdict> JobRules::SkipIfOverrun(const JobSpec& spec, JobTime now) const {
  const JobTime due = at_.time + spec.delay;
  const bool catches_up = spec.missed == Missed::kAll && spec.overlap == Overlap::kSkip;
  if (!catches_up || due <= at_.behind_since || at_.state.runs().empty()) return std::nullopt;
  const JobRecord::Run& last = at_.state.runs().rbegin()->second.run;
  const JobTime ended = std::min(last.ended.value_or(JobTime()), now);
  if (ended < due || ended - last.began < at_.after(last.planned) - last.planned) {
    return std::nullopt;
  }
  return Close(ended - spec.delay, GapReason::kOverlap);
}

std::optional<JobVerdict> JobRules::CloseIfLate(const JobSpec& spec, JobTime now,
                                                JobTime start_by) const {
  const JobTime due_up_to = now - spec.delay;
  const JobTime oldest = std::max(now, at_.nodes.Clock()) - kOldestCaughtUp;
  if (at_.time < oldest) return Close(std::min(oldest, due_up_to), GapReason::kTooLate);
  const std::size_t kept = spec.missed == Missed::kAll ? kMostCaughtUp : 1;
  const JobTime superseded = std::min(Latest(due_up_to, kept + 1), due_up_to - kSupersededAfter);
  const std::vector<JobGap>& gaps = at_.state.gaps();
  const bool is_spared = !gaps.empty() && gaps.back().reason == GapReason::kSuperseded &&
                         gaps.back().last == at_.state.settled() &&
                         due_up_to - at_.time < kSupersededAgainAfter;
  if (at_.time <= superseded && !is_spared) return Close(superseded, GapReason::kSuperseded);
  if (now > start_by) return Close(at_.time, GapReason::kTooLate);
  return std::nullopt;
}

JobVerdict JobRules::Compete(bool is_backlog, Unknown unknown) const {
  const JobNodes& nodes = at_.nodes;
  if (!nodes.Quorum(&JobNode::open)) return {.why = nodes.Troubles(), .lacks_servers = true};
  const auto may_vote = [&](const JobNode& node) {
    return node.open && node.RefusesUpTo(unknown) < at_.time;
  };
  const bool is_contested = nodes.Count(may_vote) < nodes.Count(&JobNode::open);
  // J4: a node that is of no use must not hold up later times, which the refusing nodes would
  // accept. Only attempts show that a node refuses writes, for example.
  const auto is_usable = [](const JobNode& node) {
    return node.open && !(node.locked && node.lock_nonce.empty());
  };
  const bool lacks_votes =
      at_.tried_in_vain >= kSupersededAfter ||
      !nodes.Quorum([&](const JobNode& node) { return is_usable(node) && may_vote(node); });
  if (is_backlog && is_contested && lacks_votes && nodes.Quorum(is_usable)) {
    return Close(at_.time, GapReason::kSuperseded);
  }
  if (!nodes.Quorum(may_vote)) {
    return WaitFor("a server refuses that time, and another one is needed in its place");
  }
  const auto is_free = [&](const JobNode& node) {
    return may_vote(node) && !node.locked && node.entries.Latest() < at_.time;
  };
  if (nodes.Quorum(is_free)) return {.kind = VerdictKind::kAttempt, .is_contested = is_contested};
  for (const JobNode& node : nodes.all()) {
    if (!node.locked) continue;
    return WaitFor("its lock is held by " +
                   (node.lock_nonce.empty() ? "another program" : Visible(node.lock_owner)));
  }
  return WaitFor("");
}

JobVerdict JobRules::Close(JobTime end, GapReason reason) const {
  // All times of a gap have the same outcome, so the gap ends where the evidence changes.
  end = std::min(end, at_.state.NextOutcome(at_.time) - kSmallestTimeStep);
  if (at_.closing && at_.closing->first == at_.time) end = std::min(end, at_.closing->last);
  const JobTime remembered = at_.nodes.RememberedAfter();
  if (at_.time <= remembered) end = std::min(end, remembered);
  for (const JobNode& node : at_.nodes.all()) {
    for (const RunEntry& line : node.entries.lines()) {
      if (!line.is_run_record() || line.scheduled_time < at_.time) continue;
      if (line.scheduled_time == at_.time && node.IsFresh(line)) return WaitFor("");
      end = std::min(end, std::max(at_.time, line.scheduled_time - kSmallestTimeStep));
    }
  }
  JobTime last = std::max(at_.time, Latest(end));
  if (IsServed(at_.state, at_.after, last) || IsClaimedByTimer(last)) {
    if (last == at_.time) reason = GapReason::kUnreported;
    last = std::max(at_.time, Latest(last - kSmallestTimeStep));
  }
  return Conclude({at_.state.settled(), at_.time, last, reason});
}

// J18: such a run enters the record only when it ends.
bool JobRules::IsClaimedByTimer(JobTime time) const {
  const auto serves = [&](const RunEntry& line) {
    return line.is_run_record() && ServesTime(line.scheduled_time, time) &&
           line.scheduled_time < at_.after(time);
  };
  return at_.nodes.Count([&](const JobNode& node) {
    return std::ranges::any_of(node.entries.lines(), serves);
  }) > 0;
}

// J5: every run has the marks of a quorum. So if a quorum vouches, there is no run, and none comes.
JobVerdict JobRules::Conclude(JobGap gap) const {
  const auto has_run_record = [&](const JobNode& node) {
    return node.entries.HasRunRecordIn(gap.first, gap.last);
  };
  const auto vouches = [&](const JobNode& node) {
    return node.entries.HasCutoffFrom(gap.last) && node.RemembersAfter() < gap.first &&
           !has_run_record(node);
  };
  if (at_.nodes.Quorum(vouches)) return {VerdictKind::kClosed, gap};
  const auto awaits_cutoff = [&](const JobNode& node) {
    return !node.entries.HasCutoffFrom(gap.last) && node.entries.Oldest() < gap.last &&
           gap.last <= node.now + kJobClockSlack;
  };
  if (at_.nodes.Count(awaits_cutoff) > 0) return {VerdictKind::kClose, gap};
  gap.reason = at_.nodes.Count(has_run_record) > 0 ? GapReason::kUnreported : GapReason::kForgotten;
  return {VerdictKind::kClosed, gap};
}

// The window grows step by step, because a job may be due each second, or not for months.
JobTime JobRules::Latest(JobTime end, std::size_t count) const {
  const JobTime before = at_.time - kSmallestTimeStep;
  for (milliseconds back{4'000};; back *= 4) {
    const JobTime from = std::max(before, end - back);
    std::deque<JobTime> times;
    for (JobTime time = at_.after(from); time <= end; time = at_.after(time)) {
      times.push_back(time);
      if (times.size() > count) times.pop_front();
    }
    if (times.size() == count) return times.front();
    if (from == before) return {};
  }
}

}  // namespace holdfast::core
