// What a SchedulerCore needs from the process that it runs in.
#ifndef HOLDFAST_JOBS_JOB_HOST_H_
#define HOLDFAST_JOBS_JOB_HOST_H_

#include <cstdint>
#include <string>

#include "jobs/job_rules.h"
#include "jobs/job_state.h"
#include "lock/core/query.h"

namespace holdfast::core {

// A try to acquire the lock of a job for a scheduled time, and then to run the job.
struct JobAttempt {
  std::uint64_t id = 0;
  std::string job = {};
  JobTime planned{};
  milliseconds wait{0};   // For AcquireOptions::wait.
  bool late = false;      // The run catches up on a missed time.
  std::string user = {};  // As JobSpec::user. Several users may have a job of this name.
};

// No function of these two classes may call the scheduler before it returns.
class JobListener {
 public:
  virtual ~JobListener() = default;

  // The listener reports the progress to the scheduler: see SchedulerCore::MayStart.
  virtual void StartAttempt(const JobAttempt& attempt) = 0;

  // The outcomes of scheduled times that this scheduler has not run. `detail` is what this
  // scheduler was waiting for, and may be empty.
  virtual void OnRunElsewhere(const std::string& job, const JobRecord::Run& run) = 0;
  virtual void OnGap(const std::string& job, const JobGap& gap, const std::string& detail) = 0;

  // A line for the log, such as why a run has to wait. `job` is empty if it concerns all jobs.
  virtual void OnLogLine(const std::string& job, const std::string& text) = 0;
};

class JobHost {
 public:
  virtual ~JobHost() = default;

  virtual JobTime Now() = 0;
  // Returns the function for a JobSchedule::times, or null if this process cannot parse it.
  virtual NextJobTime ParseTimes(const std::string& times) = 0;

  // Jobs of the same group have the same nodes.
  virtual int GroupOf(const std::string& job) = 0;
  virtual void Send(int group, Query query, QueryDone done) = 0;
  // Makes the client admit nodes that have lost their data while they were connected.
  virtual void Readmit() = 0;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_JOB_HOST_H_
