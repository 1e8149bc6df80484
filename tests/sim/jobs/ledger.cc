#include "sim/jobs/ledger.h"

#include <ranges>

namespace holdfast::core::job_sim {
namespace {

// Covers the skew of the clocks and the messages of a run, if nothing fails.
constexpr milliseconds kLeeway = 1500ms;

bool IsUnknown(const JobGap& gap) {
  return gap.AsPublicGap().kind == JobRecord::Gap::Kind::kUnknown;
}

}  // namespace

NextJobTime TimesOf(const std::string& times, milliseconds period) {
  if (!times.starts_with("UTC ")) return nullptr;
  milliseconds step = times == "UTC all" ? period : 2 * period;
  if (times == "UTC rare") step = 1'000 * period;
  const milliseconds offset = times == "UTC odd" ? period : 0ms;
  return [step, offset](JobTime time) {
    return JobTime(((time.time_since_epoch() + step - offset) / step) * step + offset);
  };
}

Ledger::Ledger(World& world, JobSpec job, milliseconds period)
    : spec(std::move(job)), world_(world), period_(period) {
  if (spec.recoveries == 0) return;
  run_starts.emplace(RunStarts::Setup{.quorum = world.quorum(),
                                      .most_recoveries = spec.recoveries,
                                      .now = [&world] { return AsTimePoint(world.now()); },
                                      .fail = std::bind_front(&World::Fail, &world)});
}

void Ledger::Fail(const std::string& what, JobTime planned) {
  world_.Fail(absl::StrCat(what, ": ", spec.name, " at ", Show(planned)));
}

void Ledger::Claimed(const std::string& nonce, JobTime planned) {
  claims_[nonce] = {planned, world_.now()};
}

void Ledger::Unclaimed(const std::string& nonce, JobTime end) {
  if (claims_.contains(nonce)) claims_[nonce].to = end;
}

void Ledger::Started(const Process& by, JobTime planned, JobTime attempt_began, milliseconds apart,
                     bool may_repeat) {
  ++starts_;
  const auto near = runs_.lower_bound(planned - std::max(apart - 1ms, 0ms));
  const bool repeats = near != runs_.end() && near->first <= planned;
  if (repeats && !may_repeat && !run_starts) Fail("a time runs twice", planned);
  runs_[planned] = world_.now();
  known_.emplace(&by, planned);
  if (said_not_run_.contains(planned)) Fail("a time runs that was shown as not run", planned);
  if (keeps && attempt_began > paused_from) Fail("a paused job runs", planned);
  if (!keeps || deployed == JobTime() || attempt_began < deployed) return;
  if (planned + spec.delay < deployed - kLeeway) {
    Fail("a time from before the deploy runs", planned);
  }
  if (spec.next_time_after(planned - 1ms) != planned) Fail("two schedules are in force", planned);
}

void Ledger::OnRunElsewhere(const Process& host, JobTime planned) {
  world_.Say(host.name, spec.name, " has run elsewhere for ", Show(planned));
  if (!HasRun(planned)) Fail("a run is reported that never was", planned);
  const bool is_new = known_.emplace(&host, planned).second;
  if (!is_new && keeps && !is_removed) Fail("a run is reported twice", planned);
}

void Ledger::OnGap(const Process& host, const JobGap& gap) {
  world_.Say(host.name, spec.name, " has a gap from ", Show(gap.first), " to ", Show(gap.last),
             ": ", std::string(GapReasonWord(gap.reason)));
  CheckGap(gap);
  for (const JobTime time : TimesIn(gap)) known_.emplace(&host, time);
}

void Ledger::CheckGap(const JobGap& gap) {
  if (IsUnknown(gap)) return;
  for (const JobTime time : TimesIn(gap)) {
    // A reset takes back what was said while the clocks were ahead.
    if (time < world_.now() + 2 * kLeeway) said_not_run_.insert(time);
    if (HasRun(time)) Fail("a time that ran is shown as not run", time);
    if (keeps && gap.reason == GapReason::kOverlap && !WasBusy(time)) {
      Fail("a time is skipped although no run was in progress", time);
    }
  }
}

// A gap does not name its schedule, so these are the times that it includes in any case.
std::vector<JobTime> Ledger::TimesIn(const JobGap& gap) const {
  const bool every_other = deploys && (gap.last - gap.first) % (2 * period_) < period_;
  std::vector<JobTime> times;
  for (JobTime time = gap.first; time <= gap.last; time += period_ * (every_other ? 2 : 1)) {
    times.push_back(time);
  }
  return times;
}

bool Ledger::WasBusy(JobTime planned) const {
  const JobTime due = planned + spec.delay;
  const bool skips_after_overrun =
      is_crowded && spec.overlap == Overlap::kSkip && spec.missed == Missed::kAll;
  return std::any_of(claims_.begin(), claims_.end(), [&](const auto& entry) {
    const Claim& claim = entry.second;
    // The catch-up begins while a run waits for room. If that run then takes longer than a period,
    // the times that became due meanwhile are skipped.
    const bool is_last = runs_.upper_bound(claim.planned) == runs_.lower_bound(planned);
    const bool overran =
        skips_after_overrun && is_last && claim.from + period_ <= std::min(claim.to, world_.now());
    return claim.planned < planned && (overran || claim.from <= due + kLeeway) &&
           due - kLeeway <= claim.to;
  });
}

void Ledger::Owe(Owed owed, JobTime from, JobTime to) {
  debts_.push_back({owed, spec.next_time_after, from, to});
}

void Ledger::OweNothingAfter(JobTime time) {
  for (Debt& debt : debts_) debt.to = std::min(debt.to, time);
}

void Ledger::CheckPause() {
  if (!keeps || !paused || world_.Record(spec.name).pause().paused == *paused) return;
  Fail(*paused ? "a pause is lost" : "a resume is lost", world_.now());
}

void Ledger::CheckEnd() {
  CheckPause();
  const JobState record = world_.Record(spec.name);
  for (const auto& [planned, run] : record.runs()) {
    if (!HasRun(run.scheduled_time())) Fail("a run is recorded that never was", planned);
  }
  if (run_starts) CheckHistoryOfStarts(record);
  for (const JobGap& gap : record.gaps()) CheckGap(gap);
  for (const Debt& debt : debts_) {
    const JobTime last = std::min(debt.to, world_.now() - 2 * kLeeway) - spec.delay;
    for (JobTime t = debt.after(debt.from - spec.delay); t <= last; t = debt.after(t)) {
      CheckDebt(record, debt.owed, t);
    }
  }
}

void Ledger::CheckHistoryOfStarts(const JobState& record) {
  const auto runs = record.runs() | std::views::values;
  const bool is_full = record.runs().size() == JobState::kMostRunsOrGaps;
  for (const RunStarts::Start& start : run_starts->all()) {
    const auto found = std::ranges::find(runs, start.nonce, &StartedRun::nonce);
    if (found == runs.end()) {
      const bool may_be_trimmed = is_full && start.run <= runs.front().scheduled_time();
      if (keeps && start.is_final && !may_be_trimmed) Fail("the history lacks a result", start.run);
      continue;
    }
    const JobRecord::Run shown = (*found).AsPublicRun();
    if (shown.planned != start.run || shown.recovery != start.number.value_or(0)) {
      Fail("the history shows a start under another time or number", start.run);
    }
  }
}

void Ledger::CheckDebt(const JobState& record, Owed owed, JobTime planned) {
  const JobGap* gap = nullptr;
  for (const JobGap& other : record.gaps()) {
    const bool includes = other.first <= planned && planned <= other.last;
    if (includes && (gap == nullptr || other.reason > gap->reason)) gap = &other;
  }
  const auto& runs = record.runs();
  const bool trimmed =
      HasRun(planned)
          ? runs.size() == JobState::kMostRunsOrGaps && planned < runs.begin()->first
          : record.gaps().size() == JobState::kMostRunsOrGaps && planned < record.gaps()[0].last;
  const bool shown_as_run =
      std::ranges::contains(runs | std::views::values, planned, &StartedRun::scheduled_time);
  if (!shown_as_run && gap == nullptr && !trimmed) return Fail("a time has no outcome", planned);
  if (owed >= Owed::kKnownOutcome && !shown_as_run && gap != nullptr && IsUnknown(*gap)) {
    return Fail("an outcome is unknown without need", planned);
  }
  if (owed < Owed::kRun) return;
  if (gap != nullptr && gap->reason == GapReason::kOverlap && WasBusy(planned)) return;
  if (!HasRun(planned)) return Fail("a run is lost without need", planned);
  if (owed == Owed::kPunctualRun && runs_[planned] > planned + spec.delay + kLeeway) {
    Fail("a run is late without need", planned);
  }
}

void Ledger::CheckReports(const Process& host, JobTime from, JobTime to) {
  for (JobTime t = spec.next_time_after(from - spec.delay); t + spec.delay <= to;
       t = spec.next_time_after(t)) {
    if (!known_.contains({&host, t})) Fail(host.name + " does not report an outcome", t);
  }
}

}  // namespace holdfast::core::job_sim
