// J1: merges a copy of a job's record with the records of the nodes, in both directions.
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

// Runs a query on the nodes of the job. It must call back later, not from within the call.
using SendJobQuery = std::function<void(Query, QueryDone)>;

struct JobSyncResult {
  JobNodes nodes = {};    // What the nodes store now.
  bool complete = false;  // A quorum has answered, and none of these nodes lacks anything.
};
using JobSyncDone = absl::AnyInvocable<void(JobSyncResult)>;

// Reads the nodes, merges their facts into `state`, and writes back what they lack. With `closing`,
// the nodes also refuse the times of that gap from now on. Without a quorum, nothing changes.
// `state` must live until `done` is called, and may be changed meanwhile.
void SyncJob(SendJobQuery send, const std::string& lock_key, JobState& state,
             const std::optional<JobGap>& closing, JobSyncDone done);

using detail::JobChange;

struct JobChangeResult {
  JobNodes nodes = {};
  // Whether there was anything to change. nullopt if no quorum has confirmed the new state.
  std::optional<bool> changed = {};
};

// J8, J11: reads a quorum, so that the change replaces all earlier ones, and writes to a quorum.
void ChangeJob(SendJobQuery send, const std::string& lock_key, JobChange change, std::string by,
               absl::AnyInvocable<void(JobChangeResult)> done);

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_JOB_SYNC_H_
