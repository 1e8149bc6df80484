// What a SchedulerCore needs from the process that it runs in: a JobHost for the clock and the
// nodes, and a JobRunner that runs the jobs and writes the log.
#ifndef HOLDFAST_JOBS_CORE_JOB_HOST_H_
#define HOLDFAST_JOBS_CORE_JOB_HOST_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "jobs/core/job_rules.h"
#include "jobs/core/job_state.h"
#include "lock/core/query.h"

namespace holdfast::core {

// An attempt to acquire the lock of a job for a scheduled time, and then to run the job.
struct JobAttempt {
  std::uint64_t id = 0;  // Identifies the attempt in later reports on its progress.
  std::string job = {};  // The job's name.
  JobTime planned{};     // The scheduled time.
  milliseconds wait{0};  // How long the attempt may wait for the lock.
  bool late = false;     // Whether the run catches up on a missed time.
  // The user whose crontab has the job, or "". Several users may have a job of the same name.
  std::string user = {};
  // Whether this is for an extra run outside the schedule (SchedulerCore::BeginExtraRun()).
  bool is_extra = false;
};

// Runs a scheduler's jobs, and writes its log. No function of this class may call the scheduler
// before it returns. SchedulerCore asserts that.
class JobRunner {
 public:
  virtual ~JobRunner() = default;

  // Begins to acquire the job's lock, and then to run the job. The implementation later reports its
  // progress to the SchedulerCore, with MayStartRun(), OnRunStartedOrEnded() and OnAttemptOver().
  virtual void StartAttempt(const JobAttempt& attempt) = 0;

  // Reports a run that another host or process has started.
  virtual void OnRunElsewhere(const std::string& job, const JobRecord::Run& run) = 0;
  // Reports a gap in the job's history: a range of scheduled times without a run. `detail` says why
  // this scheduler could not start one of these runs, and may be empty.
  virtual void OnGap(const std::string& job, const JobGap& gap, const std::string& detail) = 0;

  // A line for the log, such as why a run has to wait. `job` is empty if it concerns all jobs.
  virtual void OnLogLine(const std::string& job, const std::string& text) = 0;
};

using JobNamesDone = absl::AnyInvocable<void(absl::StatusOr<std::vector<std::string>>)>;

// Gives a scheduler its clock and its access to the nodes. No function of this class may call the
// scheduler before it returns. SchedulerCore asserts that.
class JobHost {
 public:
  virtual ~JobHost() = default;

  virtual JobTime Now() = 0;
  // Parses a schedule as the nodes store it: a time zone, a blank, and an expression, such as
  // "UTC 0 3 * * *". The result has no functions if this process cannot parse it.
  virtual JobTimes ParseStoredSchedule(const std::string& zone_and_expression) = 0;

  // Locks may be spread over several groups of nodes. Returns the number of the group that stores
  // the job's lock and records.
  virtual int GroupOf(const std::string& job) = 0;
  // Runs a script on the nodes of a group, and later passes their answers to `done`.
  virtual void Send(int group, Query query, QueryDone done) = 0;
  // Searches all groups for jobs, and later passes their names to `done`. A scheduler that stops
  // does not wait for that, so `done` must not be called once the scheduler is destroyed.
  virtual void ListJobs(JobNamesDone done) = 0;
  // Makes the client repeat its check for lost data (admit.lua) on the nodes that were wiped while
  // they were connected. Such a node does not vote until it has been checked.
  virtual void ReadmitNodes() = 0;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_JOB_HOST_H_
