#include "lock/admin/job_record.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_split.h"
#include "jobs/job_nodes.h"
#include "lock/admin/lock_verdict.h"

namespace holdfast::admin {
namespace {

// Returns the zone and the times.
std::pair<std::string, std::string> SplitStoredTimes(const std::string& times) {
  return absl::StrSplit(times, absl::MaxSplits(' ', 1));
}

// Adds the marks that a quorum has or may have. They are no facts, but most likely runs.
void AddClaimedRuns(const core::JobNodes& nodes, core::JobState& state) {
  const auto silent = std::ssize(nodes.all()) - nodes.Count(&core::JobNode::answered);
  for (const core::JobNode& node : nodes.all()) {
    for (const core::RunEntry& run_record : node.entries.lines()) {
      if (!run_record.is_run_record() || state.runs().contains(run_record.scheduled_time)) continue;
      const auto has_run_record = [&run_record](const core::JobNode& other) {
        return std::ranges::count(other.entries.lines(), run_record.nonce, &core::RunEntry::nonce) >
               0;
      };
      // A node that has barred the time never voted for it.
      const core::JobTime end = state.OutcomeEnd(run_record.scheduled_time);
      const bool may_have_run = end == core::JobTime() || nodes.Quorum(has_run_record);
      if (may_have_run && nodes.Count(has_run_record) + silent >= nodes.quorum()) {
        state.Note(run_record.AsRun());
      }
    }
  }
}

// Whether the grant with this nonce holds the lock, or may hold it on the silent nodes.
bool MayHold(const LockVerdict& lock, const std::string& nonce, int quorum) {
  return std::any_of(lock.claims.begin(), lock.claims.end(), [&](const LockVerdict::Claim& claim) {
    return claim.id == GrantId(nonce) && claim.nodes + lock.silent_nodes >= quorum;
  });
}

JobRecord::Schedule ScheduleOf(core::JobState state) {
  const core::JobSchedule& stored = state.schedule();
  auto [zone, times] = SplitStoredTimes(stored.times);
  JobRecord::Schedule schedule = {std::move(times), std::move(zone),
                                  std::chrono::floor<std::chrono::seconds>(stored.delay),
                                  stored.since};
  if (const core::NextJobTime after = ParseStoredTimes(stored.times)) {
    const core::JobTime time = core::FirstOpenTime(state, after);
    if (time < core::kJobNever) schedule.due = time + stored.delay;
  }
  if (state.responsible_scheduler() != nullptr)
    schedule.origin = state.responsible_scheduler()->origin;
  return schedule;
}

void AddSchedule(const core::JobState& state, const core::Heartbeats& heartbeats, JobRecord& job) {
  core::SchedulerAbsence absence = heartbeats.AbsenceOf(state).value_or(core::SchedulerAbsence());
  if ((absence.unattended || absence.dropped) && !job.runs.empty()) {
    const JobRecord::Run& last = job.runs.front();
    if (last.began < absence.since + 3 * core::kHeartbeatPause) {
      absence.since = std::max(absence.since, last.began);
    } else if (!core::IsClockReading(last.planned)) {
      absence = {};  // J15: a scheduler without a heartbeat has the job.
    }
  }
  if (absence.dropped) {
    job.retired_since = absence.since;
    return;
  }
  job.schedule = ScheduleOf(state);
  // J15: after a restart of the nodes, the schedulers need time to show that they are alive.
  const auto since_restart = job.read_at - job.forgotten_up_to.value_or(core::JobTime());
  if (std::chrono::abs(since_restart) < 3 * core::kHeartbeatPause) return;
  if (absence.unattended) job.schedule->unattended_since = absence.since;
}

void AddLastTroubles(const core::JobState& state, JobRecord& job) {
  core::JobTime failure = state.trimmed_failure(), unknown = state.trimmed_unknown();
  for (const auto& [planned, started] : state.runs()) {
    const JobRecord::Run& run = started.run;
    failure = std::max(failure, started.failed_at());
    // A run that has just begun may be about to report that it needs no lock.
    const bool may_be_running = run.overlaps || job.read_at < run.began + core::kJobClockSlack ||
                                (job.running && planned == job.runs.front().planned);
    if (!run.ended && !may_be_running) unknown = std::max(unknown, planned);
  }
  for (const JobRecord::Gap& gap : job.gaps) {
    if (gap.kind == JobRecord::Gap::Kind::kUnknown) unknown = std::max(unknown, gap.last);
  }
  if (failure != core::JobTime()) job.last_failure = failure;
  if (unknown != core::JobTime()) job.last_unknown = unknown;
}

}  // namespace

JobRecord ToJobRecord(const std::string& name, core::QueryResult result,
                      const core::Heartbeats& heartbeats) {
  const LockVerdict lock = DecideHolder(name, ReadKeys(result), result.quorum);
  // A node that must not vote still shows what it has.
  for (core::QueryAnswer& answer : result.nodes) answer.status.vote = Vote::kGranted;
  const core::JobNodes nodes(result);
  core::JobState state;
  nodes.MergeInto(state);
  JobRecord job = {
      .name = name, .blocked_until = nodes.BlockedUntil(state), .read_at = nodes.Clock()};
  if (const core::JobTime time = nodes.ForgottenUpTo(); time != core::JobTime()) {
    job.forgotten_up_to = time;
  }
  AddClaimedRuns(nodes, state);
  for (auto run = state.runs().rbegin(); run != state.runs().rend(); ++run) {
    if (job.runs.empty()) job.running = MayHold(lock, run->second.nonce, result.quorum);
    job.runs.push_back(run->second.run);
  }
  for (auto gap = state.gaps().rbegin(); gap != state.gaps().rend(); ++gap) {
    job.gaps.push_back(gap->AsPublicGap());
  }
  if (state.pause().paused) {
    job.paused_since = state.pause().at;
    job.paused_by = state.pause().by;
  }
  if (state.last_success() != core::JobTime()) job.last_success = state.last_success();
  AddLastTroubles(state, job);
  job.conflict = heartbeats.ConflictOf(name);
  if (!state.schedule().times.empty()) {
    AddSchedule(state, heartbeats, job);
  } else if (state.schedule().number > 0) {
    job.retired_since = state.schedule().since;
  }
  return job;
}

std::string StoredTimes(const CronTimes& times) { return times.zone() + " " + times.text(); }

core::NextJobTime ParseStoredTimes(const std::string& times) {
  const auto [zone, fields] = SplitStoredTimes(times);
  const absl::StatusOr<CronTimes> parsed = CronTimes::Parse(fields, zone);
  return parsed.ok() ? NextTimeOf(*parsed) : nullptr;
}

core::NextJobTime NextTimeOf(const CronTimes& times) {
  return [times](core::JobTime time) {
    const auto next = times.After(std::chrono::floor<std::chrono::seconds>(time));
    return next == std::chrono::sys_seconds::max() ? core::kJobNever : core::JobTime(next);
  };
}

}  // namespace holdfast::admin
