// Finds out whether the servers would accept a run of a job, without changing anything on them.
//
// A read-only client does not learn that from its nodes' states. It never writes, does not watch
// replicas, and uses servers whose setup has a risk. So a forecast makes these three checks.
#ifndef HOLDFAST_JOBS_ADMIN_RUN_FORECAST_H_
#define HOLDFAST_JOBS_ADMIN_RUN_FORECAST_H_

#include <optional>
#include <vector>

#include "base/remedies.h"
#include "holdfast/detail/admin_calls.h"

namespace holdfast::admin {

struct RunForecast {
  // As Client::Nodes would return them to a client that takes locks.
  std::vector<NodeStatus> nodes = {};
  // The nodes that leave a group without a quorum. Empty if runs would start, or only wait.
  std::vector<NodeStatus> obstacles = {};
};

// `done` may be called at once, or later on the client's strand.
void ForecastRuns(const Client& client, detail::AdminDone<RunForecast> done);
absl::StatusOr<RunForecast> ForecastRuns(const BlockingClient& client);

// Returns why the servers would refuse a run that is due now, or nullopt if they would not.
std::optional<core::Explanation> WhyRunsAreRefused(const RunForecast& forecast,
                                                   const std::vector<JobRecord>& jobs);

}  // namespace holdfast::admin

#endif  // HOLDFAST_JOBS_ADMIN_RUN_FORECAST_H_
