// A *sync* merges a client's copy of a job record, which holds the job's schedule and history, with
// the copies on the nodes, in both directions (J1 in docs/internals/jobs.md). An operator's
// commands, such as a pause, consist of two syncs.
#ifndef HOLDFAST_JOBS_JOB_SYNC_H_
#define HOLDFAST_JOBS_JOB_SYNC_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "jobs/job_nodes.h"
#include "jobs/job_state.h"
#include "lock/core/query.h"

namespace holdfast::core {

// Runs a query on the nodes of the job. It must call back later, not from within the call. That has
// no assertion here, because another thread may rightly call back before the call has returned.
using SendJobQuery = std::function<void(Query, QueryDone)>;

struct JobSyncResult {
  JobNodes nodes = {};  // What the nodes store after the sync.
  // Whether a quorum has answered, and all nodes that answered are up to date.
  bool is_complete = false;
};
using JobSyncDone = absl::AnyInvocable<void(JobSyncResult)>;

// Reads the nodes, merges their job records into `state`, and writes back what they lack. With
// `gap_to_give_up`, the nodes also refuse the scheduled times of that gap from then on. If no
// quorum answers, nothing changes.
//
// `state` may be changed during the sync. It must live until `done` is called, which no assertion
// can check through a reference.
void SyncJob(SendJobQuery send, const std::string& lock_key, JobState& state,
             const std::optional<JobGap>& gap_to_give_up, JobSyncDone done);

using detail::JobChange;

struct JobChangeResult {
  JobNodes nodes = {};
  // Whether there was anything to change. nullopt if no quorum has confirmed the new state.
  std::optional<bool> changed = {};
};

// Pauses, resumes, resets or retires a job. It reads from a quorum first, so that the change
// replaces all earlier ones, and then writes to a quorum (J8, J11). `by` names the operator.
void ChangeJob(SendJobQuery send, const std::string& lock_key, JobChange change, std::string by,
               absl::AnyInvocable<void(JobChangeResult)> done);

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_JOB_SYNC_H_
