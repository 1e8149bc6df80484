// Helpers for the statistics of jobs: counting a job's events, and the parts of their Prometheus
// metrics.
#ifndef HOLDFAST_JOBS_JOB_STATS_H_
#define HOLDFAST_JOBS_JOB_STATS_H_

#include <string>
#include <string_view>
#include <vector>

#include "holdfast/job_health.h"
#include "holdfast/sync/scheduler.h"

namespace holdfast::detail {

void CountEvent(const JobEvent& event, JobStats& stats);

// Returns the Prometheus label job_name="NAME". Invisible characters in the name become \xNN.
std::string JobNameLabel(std::string_view name);

// The parts of JobMetricsText(), for a caller that knows about the servers when it cannot read the
// jobs. While the servers refuse runs, no job counts as healthy.
struct JobGaugeTexts {
  std::string read_at;
  std::string jobs;
};
JobGaugeTexts JobGaugeTextsOf(const std::vector<JobRecord>& jobs, const JobCheckOptions& options,
                              bool are_runs_refused, std::string_view labels = {});
std::string ServerGaugesText(const std::vector<NodeStatus>& servers, std::string_view labels = {});

}  // namespace holdfast::detail

#endif  // HOLDFAST_JOBS_JOB_STATS_H_
