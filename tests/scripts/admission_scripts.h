// The guard of one real server, and the scripts that ask and open it.
#ifndef HOLDFAST_TESTS_SCRIPTS_ADMISSION_SCRIPTS_H_
#define HOLDFAST_TESTS_SCRIPTS_ADMISSION_SCRIPTS_H_

#include "core/admit_arguments.h"
#include "scripts/script_node.h"
#include "server/suite.h"

namespace holdfast::testing::admission_scripts {

inline constexpr char kMinute[] = "60000";  // The max_ttl.

struct AdmitCall {
  std::string run_id = "r1";
  std::string fingerprint = "f1";
  std::string max_ttl = kMinute;
  std::string uptime = "1000";
  std::string trust = "0";
  std::string fresh = "0";
  std::string wiped = "0";
  std::string force = "0";
  std::string durable = "1";
  std::string seen = "0";
  std::int64_t clock_ahead_ms = 0;  // The client's clock beside the node's.
  std::string waited = "";
  std::string others = "0";
};

struct State {
  std::string kind, pass;
  std::int64_t left = 0, hwm = 0;
  std::string young;
  std::int64_t now = 0;
  std::string config, till, cause;
};

inline State Parse(const std::string& answer) {
  std::istringstream lines(answer);
  std::vector<std::string> words(9);
  for (std::string& word : words) std::getline(lines, word);
  return {words[0],
          words[1],
          std::atoll(words[2].c_str()),
          std::atoll(words[3].c_str()),
          words[4],
          std::atoll(words[5].c_str()),
          words[6],
          words[7],
          words[8]};
}

class AdmissionScriptsTest : public ::testing::Test {
 protected:
  std::string Ask(const AdmitCall& call) {
    return node_.Run(
        core::kAdmitScript, {kGuard},
        core::AdmitArguments({{"run_id", call.run_id},
                              {"fingerprint", call.fingerprint},
                              {"max_ttl_ms", call.max_ttl},
                              {"uptime_s", call.uptime},
                              {"trusts_disk", call.trust},
                              {"is_declared_new", call.fresh},
                              {"saw_data_loss", call.wiped},
                              {"reconfigures", call.force},
                              {"durability", call.durable},
                              {"seen_counter", call.seen},
                              {"client_now", std::to_string(node_.NowMs() + call.clock_ahead_ms)},
                              {"waited_till", call.waited},
                              {"other_leases_ms", call.others}}));
  }
  State Admit(const AdmitCall& call) { return Parse(Ask(call)); }

  std::string AskToOpen(const std::string& floor = "0", const std::string& young = "0",
                        const std::string& run_id = "r1", const std::string& fingerprint = "f1") {
    return node_.Run(core::kOpenScript, {kGuard},
                     {run_id, fingerprint, node_.Guard("till"), floor, young});
  }
  State Open(const std::string& floor = "0", const std::string& young = "0") {
    return Parse(AskToOpen(floor, young));
  }

  // An old node that was opened long ago, and has this in its guard.
  State OpenedLongAgo() {
    Admit({.fresh = "1"});
    node_.SetGuard("till", "1");
    node_.SetGuard("young", "1");
    node_.SetGuard("hwm", "70");
    node_.SetGuard("floor", "50");
    return Admit({});
  }

  // Ends the node's quarantine, so that the node only needs to be opened.
  void ShutLongEnough() {
    Admit({});
    node_.SetGuard("till", "1");
  }

  ScriptNode node_;
};

MATCHER(IsOpen, "") { return arg.kind == "STATE" && !arg.pass.empty() && arg.left == 0; }
MATCHER(IsShut, "") { return arg.kind == "STATE" && arg.pass.empty() && arg.young == "0"; }
// For about a minute from now; the test itself may take a while.
MATCHER(IsShutForAMinute, "") {
  return arg.kind == "STATE" && arg.pass.empty() && arg.left > 20'000 && arg.left <= 60'000;
}

}  // namespace holdfast::testing::admission_scripts

#endif  // HOLDFAST_TESTS_SCRIPTS_ADMISSION_SCRIPTS_H_
