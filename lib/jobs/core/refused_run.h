// A caller without a scheduler asks for one run of a job, and the nodes may refuse it. This file
// decides what the caller is told, and what the job's history notes (J20 in
// docs/internals/jobs.md).
#ifndef HOLDFAST_JOBS_CORE_REFUSED_RUN_H_
#define HOLDFAST_JOBS_CORE_REFUSED_RUN_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "holdfast/errors.h"
#include "holdfast/options.h"
#include "jobs/core/job_nodes.h"
#include "jobs/core/job_state.h"

namespace holdfast::core {

// Whether `result` says that the nodes have refused a run, so that ExplainRefusal() applies. They
// may have lost data, the job's lock is held, or the scheduled time is taken.
bool IsRefusal(const absl::Status& result);

struct ExplainedRefusal {
  Failure failure;                       // For the caller.
  std::optional<RefusedRun> trace = {};  // For the history, unless that has nothing to learn.
  // Whether this very run has started, and has neither an end nor its lock. A run that has just
  // ended may look like that for a moment.
  bool is_run_dead = false;

  absl::Status AsStatus(const std::string& job) const;
};

// Returns `is_run_dead` of the refusal whose AsStatus() this is.
bool ShowsDeadRun(const absl::Status& refusal);

// `state` must have been merged with the copies on `nodes`, which were read after the refusal.
ExplainedRefusal ExplainRefusal(const Firing& run, Failure refusal, const JobNodes& nodes,
                                const JobState& state);

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_REFUSED_RUN_H_
