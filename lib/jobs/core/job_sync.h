// A *sync* merges a client's copy of a job record, which holds the job's schedule and history, with
// the copies on the nodes, in both directions (J1 in docs/internals/jobs.md). An operator's
// commands, such as a pause, consist of two syncs.
#ifndef HOLDFAST_JOBS_CORE_JOB_SYNC_H_
#define HOLDFAST_JOBS_CORE_JOB_SYNC_H_

#include <functional>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "jobs/core/job_nodes.h"
#include "jobs/core/job_state.h"
#include "lock/core/query.h"

namespace holdfast::core {

// Runs a query on the nodes of the job. It must call back later, not from within the call. No
// assertion checks that, because another thread may rightly call back before the call has returned.
using SendJobQuery = std::function<void(Query, QueryDone)>;

// The result of SyncJob(), which merges a job's record with the copies on the nodes.
struct JobSyncResult {
  JobNodes nodes = {};  // What each node stores after the merge.
  // Whether a quorum has answered, and all nodes that answered are up to date.
  bool is_complete = false;
};
// Called once, when SyncJob() has finished.
using JobSyncDone = absl::AnyInvocable<void(JobSyncResult)>;

// Reads the nodes, merges their job records into `state`, and writes back what they lack.
// `gap_to_give_up` is a range of scheduled times that the caller has decided not to run. The sync
// blocks them on the nodes, so that no other host runs them. If no quorum answers, nothing changes.
//
// The caller may change `state` during the sync, but must keep it alive until `done` is called. No
// assertion can check the lifetime of a reference.
void SyncJob(SendJobQuery send, const std::string& lock_key, JobState& state,
             const std::optional<JobGap>& gap_to_give_up, JobSyncDone done);

using detail::JobChange;

// The result of an operator's change of a job, such as a pause.
struct JobChangeResult {
  JobNodes nodes = {};  // The nodes' last answers about the job.
  // Whether there was anything to change. nullopt if no quorum has confirmed the new state.
  std::optional<bool> changed = {};
};

// Pauses, resumes, resets or retires a job, or acknowledges its outcomes. It reads from a quorum
// first, so that the change replaces all earlier ones, and then writes to a quorum (J8, J11, J23).
// `by` names the operator.
void ChangeJob(SendJobQuery send, const std::string& lock_key, JobChange change, std::string by,
               absl::AnyInvocable<void(JobChangeResult)> done);

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_JOB_SYNC_H_
