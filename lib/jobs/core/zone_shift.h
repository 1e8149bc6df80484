// Lets one local time have one run, although hosts may disagree on when it is. They do while they
// have different versions of tzdata, and so does one host before and after an update (J25 in
// docs/internals/jobs.md).
//
// The job record has only Unix times. An *own* time is one that this host's rules give. Any other
// scheduled time that a scheduler has settled must come from other rules, and stands for an own
// time nearby. The difference between the two is the *shift*.
#ifndef HOLDFAST_JOBS_CORE_ZONE_SHIFT_H_
#define HOLDFAST_JOBS_CORE_ZONE_SHIFT_H_

#include "jobs/core/job_rules.h"
#include "jobs/core/job_state.h"

namespace holdfast::core {

// Returns the first scheduled time after `state.settled_up_to()` whose local time is not settled.
JobTime FirstUnsettledTime(const JobState& state, const NextJobTime& next_time_after);

// Returns the own time that is nearest to `time`, or `time` if no shift could explain the distance.
JobTime NearestOwnTime(JobTime time, const NextJobTime& next_time_after);

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_ZONE_SHIFT_H_
