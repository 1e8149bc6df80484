// Tests the precedence of each pair of sources. It must stay as released, or users' locks would
// move.
#include "cli/program.h"

namespace holdfast::testing::precedence_test {
namespace {

// A source is a flag, a variable, a line of the --config file, or '~' and a line of the user's
// default file. '%' stands for its value.
std::string With(const std::string& source, const std::string& value) {
  return absl::StrReplaceAll(source, {{"%", value}});
}

class PrecedenceTest : public ::testing::Test {
 protected:
  Finished Run(Words words, const Words& sources) const {
    Words env = {"XDG_CONFIG_HOME=" + dir_.path()};
    std::string file, default_file = "{}";
    for (const std::string& source : sources) {
      if (source.starts_with("--")) {
        words.push_back(source);
      } else if (source.starts_with("HOLDFAST_")) {
        env.push_back(source);
      } else if (source.starts_with('~')) {
        default_file = source.substr(1);
      } else {
        file += source + "\n";
      }
    }
    dir_.Write("holdfast.yaml", default_file);
    if (!file.empty()) words.push_back("--config=" + dir_.Write("given.yaml", file));
    return RunAlone(words, env);
  }

  // Returns '<' if only the first server is used, '^' for the second, '+' for both, '!' for none.
  char UsedServers(const std::string& first, const std::string& second) {
    const Finished end =
        Run({"doctor", "--json", "--membership=m"}, {first, second, "HOLDFAST_SENTINEL_MASTER=m"});
    const bool has_second = absl::StrContains(end.out, nodes_[1].address());
    if (absl::StrContains(end.out, nodes_[0].address())) return has_second ? '+' : '<';
    return has_second ? '^' : '!';
  }

  Nodes nodes_{2};
  TempDir dir_;
  const std::string first_node_ = "--nodes=" + nodes_[0].url();
};

TEST_F(PrecedenceTest, OfServers) {
  // Each source against each one above it.
  const std::pair<std::string, std::string> rows[] = {
      {"--nodes=%", ""},
      {"--cluster=%", "+"},
      {"--sentinel=%", "++"},
      {"HOLDFAST_NODES=%", "^^^"},
      {"HOLDFAST_CLUSTER=%", "^^^^"},
      {"HOLDFAST_SENTINEL=%", "^^^^!"},
      {"nodes: [%]", "^^^^<<"},
      {"cluster: [%]", "^^^^^^^"},
      {"clusters: [[%]]", "^^^^^^+<"},
      {"sentinel: {name: m, sentinels: [%]}", "^^^^^^+<+"},
      {"~nodes: [%]", "^^^^^^^^^^"},
      {"url: %", "^^^^<<!!!!<"}};
  Words above;
  for (const auto& [source, expected] : rows) {
    std::string used;
    for (const std::string& other : above) {
      used += UsedServers(With(source, nodes_[0].url()), other);
    }
    EXPECT_EQ(used, expected) << source;
    above.push_back(With(source, nodes_[1].url()));
  }
}

TEST_F(PrecedenceTest, OfFiles) {
  const std::string first = dir_.Write("first.yaml", "url: " + nodes_[0].url());
  const std::string second = "url: " + nodes_[1].url();
  EXPECT_EQ(UsedServers("HOLDFAST_CONFIG=" + first, second), '^');
  EXPECT_EQ(UsedServers("HOLDFAST_CONFIG=" + first, "~" + second), '<');
}

// The server stores the values of its first client, and refuses clients with others.
TEST_F(PrecedenceTest, OfStoredSettings) {
  ASSERT_EQ(Run({"doctor", first_node_, "--max-ttl=20s", "--membership=20s"}, {}).exit_status, 0);
  const std::pair<std::string, Words> rankings[] = {
      {"--membership=20s", {"--max-ttl=%", "HOLDFAST_MAX_TTL=%", "maxTtl: %", "~maxTtl: %"}},
      {"--max-ttl=20s",
       {"--membership=%", "HOLDFAST_MEMBERSHIP=%", "membership: %", "~membership: %"}}};
  for (const auto& [other, sources] : rankings) {
    const Words doctor = {"doctor", first_node_, other};
    for (auto high = sources.begin(); high != sources.end(); ++high) {
      for (auto low = high + 1; low != sources.end(); ++low) {
        SCOPED_TRACE(*high + " and " + *low);
        EXPECT_EQ(Run(doctor, {With(*high, "20s"), With(*low, "25s")}).exit_status, 0);
        EXPECT_EQ(Run(doctor, {With(*high, "25s"), With(*low, "20s")}).exit_status, 78);
      }
    }
  }
}

TEST_F(PrecedenceTest, OfPasswords) {
  nodes_[0].Command({"ACL", "SETUSER", "u", "on", ">right", "~*", "&*", "+@all"});
  const std::string right = dir_.Write("right", "right"), wrong = dir_.Write("wrong", "wrong");
  const Words doctor = {"doctor", "--nodes=" + nodes_[0].url("u@")};
  // In pairs of equal rank, which exclude each other.
  const Words sources = {"--password-file=%",        "--password-command=cat %",
                         "HOLDFAST_PASSWORD_FILE=%", "HOLDFAST_PASSWORD_COMMAND=cat %",
                         "passwordFile: %",          "passwordCommand: cat %"};
  std::filesystem::permissions(dir_.Write("given.yaml", ""), std::filesystem::perms::owner_all);
  for (std::size_t high = 0; high < sources.size(); ++high) {
    for (std::size_t low = high + 1; low < sources.size(); ++low) {
      const Finished end = Run(doctor, {With(sources[high], right), With(sources[low], wrong)});
      const int refusal = high == 0 ? 64 : 78;
      EXPECT_EQ(end.exit_status, high / 2 == low / 2 ? refusal : 0) << sources[low] << end;
    }
  }
}

TEST_F(PrecedenceTest, OfTheKeyAndTheHolder) {
  const std::tuple<Words, std::string, std::string> cases[] = {
      {{"keyPrefix: 'file:'", "--key-prefix=flag:", "owner: file", "--owner=flag"},
       "flag:a",
       "flag"},
      {{"keyPrefix: 'file:'", "owner: file", "~{keyPrefix: x, owner: x}"}, "file:a", "file"},
      {{"~keyPrefix: x", "--key-prefix=lock:", "--owner=flag"}, "lock:a", "flag"}};
  for (const auto& [sources, key, owner] : cases) {
    EXPECT_EQ(Run({"acquire", first_node_, "--ttl=30s", "a"}, sources).exit_status, 0);
    EXPECT_THAT(nodes_[0].Command({"GET", key}), HasSubstr(owner));
  }
  EXPECT_EQ(Run({"acquire", first_node_, "--ttl=30s", "b"}, {"~keyPrefix: x"}).exit_status, 78);
}

TEST_F(PrecedenceTest, AFlagHidesAnInvalidVariableButNoInvalidKey) {
  const Words doctor = {"doctor", first_node_, "--max-ttl=30s", "--pause-for-pollers=never"};
  const Words variables = {"HOLDFAST_MAX_TTL=x",  "HOLDFAST_PAUSE_FOR_POLLERS=x",
                           "HOLDFAST_NODES=x",    "HOLDFAST_CLUSTER=x",
                           "HOLDFAST_SENTINEL=x", "HOLDFAST_CACHE=x"};
  EXPECT_EQ(Run(doctor, variables).exit_status, 0);
  EXPECT_EQ(Run(doctor, {"maxTtl: x"}).exit_status, 78);
}

TEST_F(PrecedenceTest, AnEmptyFlagOrVariableIsNotGiven) {
  const Words acquire = {"acquire", first_node_, "--max-ttl", "", "--ttl=40s", "a"};
  EXPECT_EQ(Run(acquire, {"HOLDFAST_MAX_TTL=", "maxTtl: 1m"}).exit_status, 0);
}

}  // namespace
}  // namespace holdfast::testing::precedence_test
