// Checks the health of scheduled jobs, as `holdfast jobs --check` and `--prometheus` do.
//
//   absl::StatusOr<JobList> list = blocking_client.ListJobs();
//   if (!list.ok()) return list.status();
//   const auto problems = CheckJobs(list->jobs, {.schedulers = list->schedulers});
//   for (const JobProblem& problem : problems) Alert(problem.job, problem.text);
//
// These functions send no requests, and any thread may call them. They take `JobRecord::read_at` as
// the current time. The rules are in docs/reference/jobs.md, The health check.
#ifndef HOLDFAST_JOB_HEALTH_H_
#define HOLDFAST_JOB_HEALTH_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/admin.h"
#include "holdfast/nodes.h"

namespace holdfast {

// One entry in a job's history: either a run, or a gap. A gap is a series of scheduled times for
// which no run is recorded.
struct JobOutcome {
  // What happened at a scheduled time of the job.
  enum class Kind : std::uint8_t {
    // The run ended with the outcome "ok", or ended without setting an outcome
    // (`Lock::SetOutcome`).
    kSucceeded,
    // The run ended with an outcome other than "ok", such as "exit 3".
    kFailed,
    // The run is in progress. No end is recorded, and the run still holds the job's lock, or needs
    // no lock because runs may overlap (Overlap::kAllow).
    kRunning,
    // No run started, because the job was paused or its previous run was still in progress.
    kSkipped,
    // The job should have run, but no host started it.
    kMissed,
    // It is unknown whether the job ran, or how it ended. Either Redis may have lost the record of
    // the run, or the run's host died or lost the lock before it recorded an end.
    kUnknown,
  };

  // How the run ended, or why no run is recorded.
  Kind kind = Kind::kUnknown;
  // The first scheduled time that this entry covers. For a run, it equals `last`.
  JobRecord::Time first{};
  // The last scheduled time that this entry covers. For a run, it equals `first`.
  JobRecord::Time last{};
  // The details of the run, or nullopt if this entry stands for scheduled times without a recorded
  // run (`gap`).
  std::optional<JobRecord::Run> run = {};
  // The details of the scheduled times for which no run is recorded, or nullopt if this entry
  // stands for a run.
  std::optional<JobRecord::Gap> gap = {};
  // Who told the health check to ignore this outcome, and when (see `Client::AcknowledgeJob`). Only
  // an outcome of the kind kFailed, kMissed or kUnknown can have an acknowledgement.
  std::optional<JobRecord::Acknowledgement> acknowledgement = {};
};

// Returns the history of `job` as one list, the latest entry first. The list has the job's runs,
// and one entry for each stretch of consecutive scheduled times without a recorded run (a gap).
std::vector<JobOutcome> JobOutcomes(const JobRecord& job);

// Returns the entry of the job's history that decides whether the health check reports the job as
// failed, missed or unknown. This is normally the latest entry. Returns nullopt if there is none,
// or if somebody has acknowledged it (`Client::AcknowledgeJob`). These entries are passed over:
//   - Runs in progress (kRunning) and skipped runs (kSkipped).
//   - Entries from before the job was removed or disabled (`JobRecord::retired_since`).
//   - Scheduled times without a run during the job's current pause.
//   - A run that began less than a second ago and has not ended. If the job allows overlapping
//     runs, such a run can briefly look as if its host had died.
//   - An operator's successful repeat of an old run, if it would hide the outcome of a later
//     scheduled time.
std::optional<JobOutcome> DecisiveOutcome(const JobRecord& job);

// Returns the start times of the job's next `count` runs. They include the delay from
// `JobOptions::spread`, and ignore whether the job is paused. The result is empty if the job has no
// schedule, or if this process cannot parse the schedule.
std::vector<JobRecord::Time> NextJobStarts(const JobRecord& job, std::size_t count);

// Returns whether the job has ever been scheduled or run. Use it to detect a misspelt name. A pause
// does not count, because any name can be paused.
bool IsKnownJob(const JobRecord& job);

// Returns whether the job is retired, which means that it was deleted or disabled, and has not run
// since.
bool IsRetiredJob(const JobRecord& job);

// The options of CheckJob, CheckJobs and JobMetricsText.
struct JobCheckOptions {
  // How late a run may be before the job is reported as kOverdue. Three other problems also depend
  // on this time:
  //   - A long run is reported as kStuck only after it has lasted half of this time.
  //   - A disagreement between schedulers is reported as kStandby or kShared only after it has
  //     lasted this long, and at least 30 s.
  std::chrono::milliseconds overdue_after{60'000};
  // The names of the jobs that a scheduler must have registered, such as the enabled jobs of a jobs
  // file. If one of them has no schedule in Redis, it is reported as kUnregistered.
  std::set<std::string> scheduled = {};
  // The names of jobs that must exist in Redis but need no schedule there, such as the jobs that
  // RunOnce starts. A listed job that has never been scheduled or run is reported as kNotFound. It
  // is reported as kUnattended if its scheduler has stopped and Holdfast only assumes that the job
  // was deleted (`JobRecord::is_retirement_guessed`).
  std::set<std::string> known = {};
  // The state of the servers, as `Client::Nodes` returns it. JobMetricsText adds a gauge for each
  // server.
  std::vector<NodeStatus> servers = {};
  // The schedulers, from `JobList::schedulers`. Without them, CheckJobs cannot report that a
  // scheduler has failed to reload its jobs file.
  std::vector<SchedulerRecord> schedulers = {};
  // If set, a job is reported as kStale if its last successful run ended longer ago than this, or
  // if it has never succeeded. A job that RunOnce starts has no schedule in Redis, so only this
  // option detects that nobody starts it any more. Paused jobs are not reported. Neither are
  // disabled or deleted jobs, until they run again. A job that Holdfast only assumes to be deleted
  // (`JobRecord::is_retirement_guessed`) is still reported.
  std::optional<std::chrono::milliseconds> max_age = {};
};

// A problem that the health check has found.
struct JobProblem {
  // The problems that the health check can find (docs/reference/jobs.md, The health check).
  enum class Kind : std::uint8_t {
    // The job's latest finished run failed, and nobody has acknowledged the failure. Skipped runs
    // and runs in progress do not clear this problem (see DecisiveOutcome).
    kFailed,
    // The job's latest scheduled run was missed, because no host started it.
    kMissed,
    // It is unknown whether the job's latest scheduled run took place, or how it ended.
    kUnknown,
    // A run was due more than `JobCheckOptions::overdue_after` ago, and no scheduler has started or
    // skipped it. This is never reported for a paused job.
    kOverdue,
    // The job cannot run, because a wrong clock caused a run to be recorded for a time in the
    // future (`JobRecord::blocked_until`).
    kBlocked,
    // This process cannot parse the job's schedule, so it cannot tell whether the job is overdue.
    kUnreadable,
    // The job is listed in `JobCheckOptions::scheduled`, but Redis has no schedule for it.
    kUnregistered,
    // The job is listed in `JobCheckOptions::known`, but Redis has no schedule and no run of it.
    kNotFound,
    // Redis has no record of any job, and so may have lost its data. `JobProblem::job` is empty.
    kNoJobs,
    // No running scheduler has the job any more (`JobRecord::Schedule::unattended_since`). This is
    // never reported for a paused job.
    kUnattended,
    // A run seems to hang. It is still in progress, has kept three later runs from starting, and
    // has exceeded the job's time limit if the job has one.
    kStuck,
    // A job in a user's crontab has a name that is already taken by a job in a system file or in
    // another user's crontab (`JobRecord::conflict`).
    kConflict,
    // Schedulers disagree about the job's schedule, or about whether it is enabled, so that one of
    // them does not run it (`JobRecord::standby`). To allow for a deploy, it is reported only after
    // `JobCheckOptions::overdue_after`, and at least 30 s. This is never reported for a paused job.
    kStandby,
    // It is unknown whether a running scheduler still has the job, because there are too many
    // schedulers to store all their heartbeats (`JobRecord::Schedule::unmonitored_since`). This is
    // never reported for a paused job.
    kUnmonitored,
    // Schedulers with different `SchedulerOptions::group` names, such as two services, have this
    // job, so each run takes place in only one of the groups (`JobRecord::sharing`). To allow for a
    // deploy, it is reported only after `JobCheckOptions::overdue_after`, and at least 30 s. This
    // is never reported for a paused job.
    kShared,
    // A running scheduler has failed to reload its jobs file
    // (`SchedulerRecord::reload_failed_since`). `JobProblem::job` is empty.
    kReloadFailed,
    // The job has not succeeded within `JobCheckOptions::max_age`.
    kStale,
  };

  // Which problem was found.
  Kind kind = Kind::kFailed;
  // The job's name. It is empty for kNoJobs and kReloadFailed, which concern no single job.
  std::string job = {};
  // A message for people that describes the problem and its remedy. It may quote the job's record
  // in Redis, and so may contain control characters or invalid UTF-8.
  std::string text = {};
};

// Returns the name of a kind of problem, as `holdfast jobs --check` prints it. The names are
// "failed", "missed", "unknown", "overdue", "blocked", "unreadable", "unregistered", "not_found",
// "no_jobs", "unattended", "stuck", "conflict", "standby", "unmonitored", "shared", "reload_failed"
// and "stale".
const char* JobProblemName(JobProblem::Kind kind);

// Returns the problems of one job. A healthy job has none.
std::vector<JobProblem> CheckJob(const JobRecord& job, const JobCheckOptions& options = {});

// Returns the problems of all `jobs`, sorted by job. Jobs that are named in `options.scheduled` or
// `options.known` are checked too, even if they are not in `jobs`. Failed reloads of the schedulers
// in `options.schedulers` come last. If none of `jobs` has ever been scheduled or run, Redis may
// have lost its data, so at least one problem is reported.
std::vector<JobProblem> CheckJobs(const std::vector<JobRecord>& jobs,
                                  const JobCheckOptions& options = {});

// Returns gauges for alerts about jobs, in Prometheus' text exposition format. It covers `jobs` and
// the jobs that `options` names, but leaves out deleted or disabled jobs that have no problem.
// `labels`, such as `zone="a"`, is added to each sample. In the label `job_name`, invalid UTF-8 and
// invisible characters other than the newline become \xNN, and a literal \x becomes \x5cx.
std::string JobMetricsText(const std::vector<JobRecord>& jobs, const JobCheckOptions& options = {},
                           std::string_view labels = {});

}  // namespace holdfast

#endif  // HOLDFAST_JOB_HEALTH_H_
