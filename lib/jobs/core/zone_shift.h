// Lets one local time have one run, although hosts may disagree on when it is. They do while they
// have different versions of tzdata, and so does one host before and after an update (J25 in
// docs/internals/jobs.md).
//
// The job record says up to which Unix time the job is settled, and by which UTC offset. Together
// they give the last settled local time. The *shift* is how much later this host's rules reach that
// local time. It is zero whenever the rules agree.
#ifndef HOLDFAST_JOBS_CORE_ZONE_SHIFT_H_
#define HOLDFAST_JOBS_CORE_ZONE_SHIFT_H_

#include "jobs/core/job_rules.h"
#include "jobs/core/job_state.h"

namespace holdfast::core {

// Returns the shift of `times`, which must be those of the stored schedule. Returns zero if the
// record has no offset, or if both rules give the same Unix times, as for "*/5 * * * *".
milliseconds ZoneShift(const JobState& state, const JobTimes& times);

// Returns the times at which this host handles the local times that are not settled yet. The result
// is valid until `state.settled_up_to()` changes.
JobTimes UnsettledTimes(const JobState& state, const JobTimes& own);

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_ZONE_SHIFT_H_
