// The subcommands of the program `chaos`. Each returns the exit status.
#ifndef HOLDFAST_TESTS_CHAOS_SCENARIOS_SCENARIOS_H_
#define HOLDFAST_TESTS_CHAOS_SCENARIOS_SCENARIOS_H_

#include "chaos/run_options.h"

namespace holdfast::testing {

inline constexpr int kWrongUsage = 2;

// Prints why the host permits no network namespaces. Returns the usual status of a skipped test.
int SkipRun(const std::string& why);

int RunCluster(const RunOptions& options);
int RunJobs(const RunOptions& options);
int RunLogins(const RunOptions& options);
int RunNodes(const RunOptions& options);
int RunPartition(const RunOptions& options);
int RunReplicas(const RunOptions& options);
int RunSchedule(const RunOptions& options);
int RunShares(const RunOptions& options);
int RunSentinel(int argc, char** argv);

// The child processes of RunNodes and RunJobs.
int RunHolder(int argc, char** argv);
int RunJobWorker(int argc, char** argv);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_SCENARIOS_SCENARIOS_H_
