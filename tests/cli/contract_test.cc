// What scripts rely on: the exit status of each command, and the keys of its JSON.
#include "cli/manual.h"

namespace holdfast::testing::contract_test {
namespace {

const std::string kError = "error";
const std::string kErrorKeys =
    "code holder holders kind max_holders message queue_length queue_position remaining_ms votes";

struct Case {
  std::string command;  // For sh, behind `holdfast`.
  int exit_status;
  std::string keys;  // Sorted. Empty: there is no JSON.
};

std::string KeysOf(const Json& object) {
  std::string keys;
  for (const auto& [key, value] : object.items()) keys += (keys.empty() ? "" : " ") + key;
  return keys;
}

class ContractTest : public ProgramTest {
 protected:
  Finished RunInShell(const std::string& command) {
    Words env = Env();
    env.push_back("TOKEN=" + token_);
    env.push_back("XDG_RUNTIME_DIR=" + dir_.path());
    return Process({"sh", "-c", "exec \"$0\" " + command, HOLDFAST_PROGRAM}, env).Wait();
  }

  void Expect(const std::vector<Case>& cases) {
    for (const auto& [command, exit_status, keys] : cases) {
      const Finished end = RunInShell(command);
      EXPECT_EQ(end.exit_status, exit_status) << command << ": " << end;
      seen_.insert(std::to_string(exit_status));
      if (keys.empty()) continue;
      const Json json = Json::parse(end.out.substr(0, end.out.find('\n')), nullptr, false);
      EXPECT_EQ(KeysOf(json), keys) << command << ": " << end;
      if (keys != kError) continue;
      EXPECT_EQ(KeysOf(json[kError]), kErrorKeys) << command;
    }
  }

  // A lock of somebody else. It is kept, because a slow host needs more than a TTL for all cases.
  void Hold(const std::string& name) {
    const std::string self = std::to_string(getpid());
    token_ = Run({"acquire", "--ttl", "30s", "--keep", self, name}).out.substr(0, 32);
  }

  TempDir dir_;
  std::string token_;
  std::set<std::string> seen_;  // Exit statuses.
};

TEST_F(ContractTest, CommandsEndWithTheirStatusAndTheirJson) {
  Hold("held");
  Expect({
      {"run a -- true", 0, ""},
      {"run a -- sh -c 'exit 5'", 5, ""},
      {"run --json -n held -- true", 75, kError},
      {"run -n -E 9 held -- true", 9, ""},
      {"run -n -E 0 held -- true", 0, ""},
      {"run a -- /dev/null", 126, ""},
      {"run a -- ./nothing", 127, ""},
      {"acquire --ttl 10s --json b", 0,
       "fence fences max_holders mode names slot token ttl_ms valid_ms"},
      {"acquire --ttl 10s --json -n held", 75, kError},
      {"inspect --json held", 0,
       "holder holders leases max_holders mode name nodes other_key_prefixes queue_length quorum "
       "quorum_votes "
       "remaining_ms state summary waiters without_spare"},
      {"inspect -q held", 1, ""},
      {"inspect -q free", 0, ""},
      {"inspect held >/dev/full", 71, ""},
      {"list --json", 0,
       "fence holder holders leases max_holders mode name note queue_length remaining_ms since "
       "state "
       "without_spare"},
      {"top --json", 0, "held locks nodes others quorum"},
      {"wait --json free", 0, "name state"},
      {"wait --json -w 10ms held", 75, kError},
      {"init --json", 0, "ready"},
      {"doctor --json", 0, "flawless nodes other_key_prefixes quorum quorum_votes restart version"},
      {"resize --json c 2", 0, "holders max_holders name"},
      {"acquire --ttl 10s --json --max-holders 3 c", 78, kError},
      {"reconfigure --json", 0, "nodes taken"},
      {"extend --json held $TOKEN", 0, "names ttl_ms valid_ms"},
      {"release --json held $TOKEN", 0, "names released"},
      {"release --json held $TOKEN", 74, kError},
      {"break --json --yes held", 0, "message name removed"},
      {"nodes status --json", 69, kError},
      {"nodes up --json -N 1", 0, "HOLDFAST_NODES already_up dir nodes"},
      {"nodes status --json", 0, "HOLDFAST_NODES dir nodes"},
      {"nodes down --json", 0, "dir stopped"},
      {"run --json", 64, kError},
      {"acquire --ttl 10s --json -n a --nodes redis://127.0.0.1:1", 69, kError},
      {"inspect --json a --config ./nothing.yaml", 78, kError},
  });
  for (const auto& node : nodes_) node->Command({"CONFIG", "SET", "requirepass", "secret"});
  Expect({{"acquire --ttl 10s --json -n a", 77, kError}, {"doctor --json", 77, ""}});
  // 70 is for what should not happen.
  manual::Set documented = manual::Matches(RunAlone({"--help"}).out, "\n  ([0-9]+)\t");
  documented.erase("70");
  EXPECT_THAT(seen_, IsSupersetOf(documented));
}

}  // namespace
}  // namespace holdfast::testing::contract_test
