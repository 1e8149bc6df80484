// Helpers for the statistics of jobs: counting a job's events, and naming a job in Prometheus
// metrics.
#ifndef HOLDFAST_SCHEDULE_JOB_STATS_H_
#define HOLDFAST_SCHEDULE_JOB_STATS_H_

#include "holdfast/scheduler.h"

namespace holdfast::detail {

void CountEvent(const JobEvent& event, JobStats& stats);

// Returns the Prometheus label job_name="NAME". Invisible characters in the name become \xNN.
std::string JobNameLabel(std::string_view name);

}  // namespace holdfast::detail

#endif  // HOLDFAST_SCHEDULE_JOB_STATS_H_
