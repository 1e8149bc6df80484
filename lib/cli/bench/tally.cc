#include "cli/bench/tally.h"

#include <algorithm>
#include <cmath>
#include <limits>

#include "base/assert.h"

namespace holdfast::cli {
namespace {

// A paced run that gets less than this share of its locks has missed its rate.
constexpr double kEnoughOfRate = 0.99;

double InSeconds(Tally::Time time) { return std::chrono::duration<double>(time).count(); }

// A run that reaches this rate is limited by its hold time, and not by the server.
double LeastRateThatHoldExplains(const LoadPlan& plan) {
  // Even with an idle server, timers and round trips add about this much to each hold.
  constexpr std::chrono::milliseconds kOverhead{1};
  constexpr double kShare = 0.8;
  if (plan.hold.count() == 0) return std::numeric_limits<double>::infinity();
  return kShare * plan.MostPerSecond() * InSeconds(plan.hold) / InSeconds(plan.hold + kOverhead);
}

}  // namespace

void Tally::Waits::Record(Time wait, bool is_unfinished) {
  times.Record(wait);
  if (!is_unfinished) return;
  ++unfinished;
  longest_unfinished = std::max(longest_unfinished, wait);
}

Tally::Tally(const LoadPlan& plan, const Bursts& bursts)
    : plan_(plan),
      bursts_(bursts),
      arrivals_(plan),
      callers_(static_cast<std::size_t>(plan.clients)),
      names_(plan.names.size(), Name{.contest = Contest(plan.sharing.max_holders)}),
      end_(plan.duration) {}

void Tally::OnAsk(int client, Time now) {
  if (!AdvanceTo(now)) return;
  Caller& caller = Move(client, Step::kIdle, Step::kWaiting);
  caller.since = now;
  caller.name = plan_.NameOf(client, caller.calls);
  ++caller.calls;
  names_[caller.name].used = true;
  ChangeName(caller.name, /*waiters=*/+1, /*holders=*/0);
}

void Tally::OnGrant(const Contest::Lease& lease, Time now) {
  if (!AdvanceTo(now)) return;
  EndGap();
  RecordWait(lease.client, /*is_unfinished=*/false);
  Caller& caller = Move(lease.client, Step::kWaiting, Step::kHolding);
  ChangeName(caller.name, /*waiters=*/-1, /*holders=*/+1);

  const Contest::Entry entry = names_[caller.name].contest.Enter(lease, now);
  if (entry.overlaps) ++result_.overlaps;
  if (entry.stale_fence) ++result_.stale_fences;
  if (entry.again) ++result_.again;
  if (entry.let_go > caller.since) result_.hand_over.Record(now - entry.let_go);

  ++caller.grants;
  ++result_.acquired;
  const auto second = static_cast<std::size_t>(now / std::chrono::seconds(1));
  result_.by_second.resize(second + 1);
  ++result_.by_second[second];

  caller.cycle_start = std::max(caller.since - caller.last_release, entry.let_go);
  caller.lease = lease;
  caller.since = now;
}

void Tally::OnExtended(int client, Time valid_until, Time now) {
  if (!AdvanceTo(now)) return;
  Caller& caller = callers_[client];
  core::Assert(caller.step == Step::kHolding, "only a held lock is extended");
  names_[caller.name].contest.Extend(caller.lease, valid_until);
}

void Tally::OnLetGo(int client, Time now) {
  if (!AdvanceTo(now)) return;
  Caller& caller = Move(client, Step::kHolding, Step::kReleasing);
  ChangeName(caller.name, /*waiters=*/0, /*holders=*/-1);
  names_[caller.name].contest.Leave(caller.lease, now);
  CountCycle(caller.cycle_start, now);
  ++releases_;
  caller.since = now;
}

void Tally::OnReleased(int client, Time now) {
  if (!AdvanceTo(now)) return;
  Caller& caller = Move(client, Step::kReleasing, Step::kIdle);
  --releases_;
  caller.last_release = now - caller.since;
  caller.held_up = HeldUpByRelease(caller);
  result_.release.Record(caller.last_release);
  caller.since = now;
}

void Tally::OnFailedAttempt(const std::string& cause, Time now) {
  if (!AdvanceTo(now)) return;
  ++result_.errors_by_cause[cause];
  if (!std::ranges::contains(gap_.causes, cause)) gap_.causes.push_back(cause);
}

void Tally::OnFailedCall(const std::string& kind, const std::string& cause, Time now) {
  if (!AdvanceTo(now)) return;
  ++result_.errors[kind];
  OnFailedAttempt(cause, now);
}

LoadResult Tally::Finish(Time now) {
  end_ = std::min(end_, now);
  AdvanceTo(end_);
  gap_.unfinished = IsWaiting();
  EndGap();
  EndSteps();

  result_.took = end_;
  result_.measured = bursts_.MeasuredUntil(end_);
  result_.bursts = bursts_;
  if (result_.measured > Time::zero()) {
    result_.per_second = measured_cycles_ / InSeconds(result_.measured);
  }
  result_.by_second.resize(std::chrono::ceil<std::chrono::seconds>(end_).count());
  result_.names_used = std::ranges::count(names_, true, &Name::used);

  double squares = 0;
  for (const Caller& caller : callers_) {
    const auto grants = static_cast<double>(caller.grants);
    squares += grants * grants;
  }
  const auto all = static_cast<double>(result_.acquired);
  if (squares > 0) result_.fairness = all * all / (squares * plan_.clients);

  result_.pace = JudgePace();
  const bool is_paced = result_.pace == Pace::kReached || result_.pace == Pace::kInterrupted;
  if (is_paced) EndPacedRun();
  if (result_.pace == Pace::kUnreachable) CountNextLateCalls();
  const bool should_reach_rate =
      plan_.is_requested_workload && plan_.rate > 0 && plan_.rate <= plan_.MostPerSecond();
  result_.counts_from_due_time = is_paced || should_reach_rate;
  // Just below the rate that the hold time allows, even the fastest server would miss it.
  const bool is_limited_by_hold = result_.per_second >= LeastRateThatHoldExplains(plan_);
  result_.is_overloaded = should_reach_rate && !is_paced && !is_limited_by_hold;
  const Waits& waits = result_.counts_from_due_time ? from_due_time_ : from_call_;
  result_.acquire = waits.times;
  result_.median_call = from_call_.times.Quantile(0.5);
  result_.unfinished_waits = waits.unfinished;
  result_.longest_wait_is_unfinished =
      waits.unfinished > 0 && waits.longest_unfinished == waits.times.max();
  return result_;
}

// Returns false if the run is over.
bool Tally::AdvanceTo(Time now) {
  core::Assert(now >= now_, "events come in the order of time");
  const Time until = std::min(now, end_);
  if (IsWaiting()) {
    // A gap may begin with an ordinary release, long before the outage that follows a hold or a
    // pause. So its start is fixed only once it has become an outage.
    if (gap_.length < kShortestOutage) gap_.start = now_ - gap_.length;
    gap_.length += until - now_;
  }
  now_ = until;
  return now < end_;
}

Tally::Caller& Tally::Move(int client, Step from, Step to) {
  Caller& caller = callers_[client];
  core::Assert(caller.step == from, "a client takes its steps in order");
  caller.step = to;
  return caller;
}

void Tally::ChangeName(std::size_t index, int waiters, int holders) {
  Name& name = names_[index];
  // One reader keeps the writer waiting, and the waiting writer keeps further readers out.
  const int full = plan_.with_writer ? 1 : plan_.HoldersPerName();
  const auto is_awaited = [&] { return name.waiters > 0 && name.holders < full; };
  if (is_awaited()) --awaited_names_;
  name.waiters += waiters;
  name.holders += holders;
  if (is_awaited()) ++awaited_names_;
  core::Assert(name.waiters >= 0 && name.holders >= 0, "a client leaves only what it has joined");
}

// A release that hangs in an outage keeps its client from calling for the next lock. That counts as
// waiting, or else it would be a matter of chance whether a short outage shows in the waits.
Tally::Time Tally::HeldUpByRelease(const Caller& caller) const {
  const bool met_outage = gap_.length >= kShortestOutage || last_outage_end_ > caller.since;
  return met_outage ? now_ - caller.since : Time::zero();
}

void Tally::RecordWait(int client, bool is_unfinished) {
  const Caller& caller = callers_[client];
  const Time wait = now_ - caller.since + caller.held_up;
  if (!bursts_.IsWarmUp(wait, now_)) from_call_.Record(wait, is_unfinished);
  if (plan_.rate == 0) return;
  from_due_time_.Record(now_ - arrivals_.DueAt(client, caller.calls - 1), is_unfinished);
}

// A cycle lasts until its holder lets the lock go, from the moment when this client or the previous
// holder last did so. It counts with the share of that time that is measured. The cycles of one
// lock do not overlap, so the rate is right even if only a few of them fit into a run or a burst.
void Tally::CountCycle(Time start, Time end) {
  core::Assert(start <= end, "a cycle ends after its start");
  const Time measured = bursts_.MeasuredUntil(std::min(end, end_)) - bursts_.MeasuredUntil(start);
  if (measured > Time::zero()) measured_cycles_ += InSeconds(measured) / InSeconds(end - start);
}

void Tally::EndGap() {
  result_.longest_gap = std::max(result_.longest_gap, gap_.length);
  if (gap_.length >= kShortestOutage) {
    result_.outages.push_back(gap_);
    last_outage_end_ = now_;
  } else {
    longest_stall_ = std::max(longest_stall_, gap_.length);
  }
  gap_ = {};
}

// Counts what each client is doing at the end of the run, with the time that it has lasted.
void Tally::EndSteps() {
  for (int client = 0; client < plan_.clients; ++client) {
    const Caller& caller = callers_[client];
    switch (caller.step) {
      case Step::kIdle:
        break;
      case Step::kWaiting:
        RecordWait(client, /*is_unfinished=*/true);
        break;
      case Step::kHolding:
        CountCycle(caller.cycle_start, std::max<Time>(end_, caller.since + plan_.hold));
        break;
      case Step::kReleasing: {
        result_.release.Record(end_ - caller.since);
        const Time wait = HeldUpByRelease(caller);
        if (wait > Time::zero()) from_call_.Record(wait, /*is_unfinished=*/true);
        break;
      }
    }
  }
}

// Whether the run has acquired clearly fewer locks than were due in `time`. The last call, and
// those of the last two round trips, may still be under way. Random arrivals also form a queue by
// chance, which stays below the square root of their number while the lock can keep up.
bool Tally::FallsShortOf(Time time) {
  const Time round_trip = result_.release.Quantile(0.5);
  const auto acquired = static_cast<double>(result_.acquired);
  const double under_way = 1 + (plan_.has_random_arrivals ? std::sqrt(acquired) : 0);
  return arrivals_.DueAfter((acquired + under_way) / kEnoughOfRate) < time - 2 * round_trip;
}

Pace Tally::JudgePace() {
  if (plan_.rate == 0) return Pace::kNoRate;
  Time available = end_ - longest_stall_;
  for (const Gap& outage : result_.outages) available -= outage.length;
  if (plan_.rate > plan_.MostPerSecond() || FallsShortOf(available)) return Pace::kUnreachable;
  return FallsShortOf(end_) ? Pace::kInterrupted : Pace::kReached;
}

// Far behind its rate, a client can have millions of calls that were due but never began. Only the
// oldest one counts, so that the longest wait includes an outage that has held up its last release.
void Tally::CountNextLateCalls() {
  for (int client = 0; client < plan_.clients; ++client) {
    const Time due = arrivals_.DueAt(client, callers_[client].calls);
    if (due < end_) from_due_time_.Record(end_ - due, /*is_unfinished=*/true);
  }
}

// Calls that were due but never began have waited too.
void Tally::EndPacedRun() {
  std::uint64_t due_calls = 0;
  for (int client = 0; client < plan_.clients; ++client) {
    std::uint64_t call = callers_[client].calls;
    for (; arrivals_.DueAt(client, call) < end_; ++call) {
      from_due_time_.Record(end_ - arrivals_.DueAt(client, call), /*is_unfinished=*/true);
    }
    due_calls += call;
  }
  // Here the arrivals set the pace, so a lock that is still held at the end counts in full.
  const auto acquired = static_cast<double>(result_.acquired);
  const double served = acquired / static_cast<double>(due_calls);
  result_.per_second = plan_.has_random_arrivals ? acquired / InSeconds(end_) : served * plan_.rate;
}

}  // namespace holdfast::cli
