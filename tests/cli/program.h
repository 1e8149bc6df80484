// Runs the program under test, and the servers for it.
#ifndef HOLDFAST_TESTS_CLI_PROGRAM_H_
#define HOLDFAST_TESTS_CLI_PROGRAM_H_

#include <regex>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "holdfast/sync/scheduler.h"
#include "support/clients.h"
#include "support/eventually.h"
#include "support/fake_node.h"
#include "support/googletest.h"
#include "support/json.h"
#include "support/process.h"
#include "support/redis_cluster.h"
#include "support/redis_server.h"
#include "support/sentinel_servers.h"
#include "support/server_setup.h"
#include "support/sharding_proxy.h"
#include "support/temp_dir.h"

namespace holdfast::testing {

using Words = std::vector<std::string>;

// For a wait that is meant to run out. It includes connecting, which takes long on a busy host.
inline constexpr char kShortWait[] = "3s";

// A configuration with which a durable server needs no quarantine after a restart.
inline constexpr char kTrustPersistence[] = "trustPersistence: true";

inline std::vector<std::string> ProgramWith(const Words& arguments) {
  std::vector<std::string> argv = {HOLDFAST_PROGRAM};
  argv.insert(argv.end(), arguments.begin(), arguments.end());
  return argv;
}

// For a pid that the test has read from a program's output. After a failed start, that is still 0,
// and kill(2) would send the signal to the process group of the test runner.
inline void SendSignal(pid_t pid, int signal) {
  ASSERT_GT(pid, 0) << "the process has not started";
  kill(pid, signal);
}

// Runs the program without configured nodes.
inline Finished RunAlone(const Words& arguments, const std::vector<std::string>& env = {}) {
  return Process(ProgramWith(arguments), env).Wait();
}

class ProgramTest : public ::testing::Test {
 protected:
  // Starts the program with all servers in HOLDFAST_NODES.
  std::unique_ptr<Process> Start(const Words& arguments, const std::string& input = "") {
    return std::make_unique<Process>(ProgramWith(arguments), Env(), input);
  }

  Finished Run(const Words& arguments, const std::string& input = "") {
    return Start(arguments, input)->Wait();
  }

  std::vector<std::string> Env() const {
    Words variables = {"HOLDFAST_NODES=" +
                       (patient_ ? PatientUrls(nodes_) : absl::StrJoin(nodes_.urls(), ","))};
    if (configuration_) {
      variables.push_back("HOLDFAST_CONFIG=" + configuration_->File("trust.yaml"));
    }
    return variables;
  }

  // For a test that restarts servers, and needs them back without a quarantine.
  void TrustPersistence() { configuration_.emplace().Write("trust.yaml", kTrustPersistence); }

  // For a test in which the program waits for its command timeout.
  void UseDefaultTimeout() { patient_ = false; }

  bool Freed(const std::string& name) { return nodes_.AwaitNoKey("lock:" + name); }

  Nodes nodes_{3};

 private:
  bool patient_ = true;
  std::optional<TempDir> configuration_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLI_PROGRAM_H_
