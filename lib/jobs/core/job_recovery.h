// Finds the interrupted run of a job that a scheduler should start again (J26 in
// docs/internals/jobs.md). The scheduler then makes an ordinary attempt for that run's scheduled
// time, in which the nodes decide whether it may be recovered.
#ifndef HOLDFAST_JOBS_CORE_JOB_RECOVERY_H_
#define HOLDFAST_JOBS_CORE_JOB_RECOVERY_H_

#include <optional>

#include "jobs/core/job_nodes.h"
#include "jobs/core/job_rules.h"
#include "jobs/core/job_state.h"

namespace holdfast::core {

struct InterruptedRun {
  StartedRun last_start;
  bool is_refused_by_some_node = false;  // Whether a node that can vote would refuse its recovery.
};

// Returns the job's latest run if it is open, its lock is free, and a quorum would accept its
// recovery. `pending_time` is the first scheduled time without an outcome.
std::optional<InterruptedRun> FindInterruptedRun(const JobSpec& spec, const JobState& state,
                                                 const JobNodes& nodes, JobTime pending_time);

// An interrupted run whose recovery so many nodes refuse that no quorum is left.
struct AbandonedRun {
  StartedRun last_start;
  const char* reason;  // For the log.
};

// Returns such a run if it is the job's latest, or the one before that.
std::optional<AbandonedRun> FindAbandonedRun(const JobSpec& spec, const JobState& state,
                                             const JobNodes& nodes);

// Decides about the pending `time` of a job whose runs must all finish, if some node has an open
// record for it, and a quorum would accept a recovery. Otherwise returns nullopt. Giving that time
// up would make the nodes that have missed the record refuse the recovery.
std::optional<JobVerdict> DecideUnreportedRun(const JobSpec& spec, const JobNodes& nodes,
                                              JobTime time);

// Returns after how long the job's lock will have expired if its holder has died. Returns nullopt
// if the job has no `recoveries`, or no node has a lock that expires.
std::optional<milliseconds> TimeUntilDeathShows(const JobSpec& spec, const JobNodes& nodes);

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_JOB_RECOVERY_H_
