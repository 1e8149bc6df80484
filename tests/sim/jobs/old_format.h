// Makes today's scheduler sync a job as one of format 8 does, which takes the mark of a run (J26)
// for a part of its owner. For that, the mark's tab is replaced while the scheduler has the text.
#ifndef HOLDFAST_TESTS_SIM_JOBS_OLD_FORMAT_H_
#define HOLDFAST_TESTS_SIM_JOBS_OLD_FORMAT_H_

#include "lock/core/query.h"

namespace holdfast::core::job_sim {

// Both functions are for job.lua.
void HideMarks(QueryResult& result);
void RestoreMarks(Query& query);

}  // namespace holdfast::core::job_sim

#endif  // HOLDFAST_TESTS_SIM_JOBS_OLD_FORMAT_H_
