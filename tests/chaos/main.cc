// Runs one chaos scenario. The file of the same name describes it.
#include "chaos/suite.h"

namespace holdfast::testing {
namespace {

struct Scenario {
  const char* name;
  int (*run)(const RunOptions&);
  int least_servers = 1;
  int most_servers = 20;
};

constexpr Scenario kScenarios[] = {
    {"nodes", RunNodes, 1, kMostNodes},
    {"cluster", RunCluster, 3},
    {"jobs", RunJobs},
    {"logins", RunLogins},
    {"partition", RunPartition, 2, kMostNodes},
    {"replicas", RunReplicas, 3},
    {"schedule", RunSchedule},
    {"shares", RunShares, 3, kMostHosts / 2},
};

int RunSubcommand(int argc, char** argv) {
  const std::string_view name = argc > 0 ? argv[0] : "";
  if (name == "sentinel") return RunSentinel(argc, argv);
  if (name == "holder") return RunHolder(argc, argv);
  if (name == "job-worker") return RunJobWorker(argc, argv);
  const auto options = ParseRunOptions(argc, argv);
  if (!options || (options->clock_steps && name != "nodes")) return kWrongUsage;
  for (const Scenario& scenario : kScenarios) {
    if (name != scenario.name) continue;
    if (options->servers < scenario.least_servers || options->servers > scenario.most_servers) {
      break;
    }
    printf("%d nodes, %d s, seed %" PRIu64 "%s\n", options->servers, options->seconds,
           options->seed, options->clock_steps ? ", clocks are set" : "");
    return scenario.run(*options);
  }
  return kWrongUsage;
}

void PrintUsage() {
  fputs(
      "usage: chaos sentinel FAILOVERS [--seed S] [--advised] [--min-replicas], "
      "with 1 to 1000 failovers\n",
      stderr);
  for (const Scenario& scenario : kScenarios) {
    fprintf(stderr, "       chaos %s SERVERS SECONDS [--seed S]%s, with %d to %d servers\n",
            scenario.name, scenario.run == RunNodes ? " [--clock-steps]" : "",
            scenario.least_servers, scenario.most_servers);
  }
}

}  // namespace

int SkipRun(const std::string& why) {
  printf("SKIPPED: %s. This test needs /dev/net/tun, and either root or user namespaces.\n",
         why.c_str());
  return 77;
}

}  // namespace holdfast::testing

int main(int argc, char** argv) {
  setvbuf(stdout, nullptr, _IOLBF, 0);  // Otherwise each child would inherit the buffered output.
  const int status = holdfast::testing::RunSubcommand(argc - 1, argv + 1);
  if (status == holdfast::testing::kWrongUsage) holdfast::testing::PrintUsage();
  return status;
}
