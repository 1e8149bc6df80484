// Options from variables, and their precedence.
#include "config/suite.h"
#include "lock/core/admission/quorum.h"

namespace holdfast::environment_test {
namespace {

using testing::DataOf;
using testing::Merge;
using testing::TempDir;

using Variables = std::map<std::string, std::string>;

Config MustRead(const Variables& variables) {
  auto config = Merge(variables);
  EXPECT_TRUE(config.ok()) << config.status();
  return config.ok() ? *std::move(config) : Config();
}

TEST(ConfigEnvironmentTest, WithoutVariablesAllIsByDefault) {
  const Config config = MustRead({});
  EXPECT_THAT(config.locks.nodes, IsEmpty());
  EXPECT_FALSE(config.locks.cache.has_value());
  EXPECT_EQ(config.locks.max_ttl, 30s);
}

TEST(ConfigEnvironmentTest, EachVariableIsRead) {
  const Config config = MustRead({{"HOLDFAST_NODES", "redis://a,redis://b:1"},
                                  {"HOLDFAST_CACHE", "redis://:p@c/2"},
                                  {"HOLDFAST_MAX_TTL", "4s"},
                                  {"HOLDFAST_MEMBERSHIP", "all"}});
  EXPECT_THAT(config.locks.nodes, ElementsAre("redis://a", "redis://b:1"));
  EXPECT_EQ(DataOf(config).server, (Endpoint{.host = "c", .password = "p", .database = 2}));
  EXPECT_EQ(config.locks.max_ttl, 4s);
  EXPECT_EQ(config.lock.ttl, 4s);
  EXPECT_EQ(config.locks.membership, "all");
}

TEST(ConfigEnvironmentTest, WhiteSpaceAroundUrlsIsIgnored) {
  EXPECT_THAT(MustRead({{"HOLDFAST_NODES", "redis://a, redis://b:1 ,\n\tunix:///s\n"}}).locks.nodes,
              ElementsAre("redis://a", "redis://b:1", "unix:///s"));
  const Config clustered = MustRead({{"HOLDFAST_CLUSTER", " redis://a:1 , redis://b:1\n"}});
  EXPECT_THAT(clustered.locks.clusters, ElementsAre(ElementsAre("redis://a:1", "redis://b:1")));
  EXPECT_EQ(DataOf(MustRead({{"HOLDFAST_CACHE", " redis://c:1/2\n"}})).server,
            (Endpoint{.host = "c", .port = 1, .database = 2}));
}

TEST(ConfigEnvironmentTest, ACommaInAPasswordIsCalledThat) {
  const std::initializer_list<std::pair<std::string, std::string>> cases = {
      {"redis://u:s3c,r3t@a:1", "\"redis://***@a:1\""},
      {"redis://a,redis://:s3c,r3t,@b,redis://c", "\"redis://***@b\""},
      {"redis://:12,34@a", "\"redis://***@a\""},
      {"redis://u:s3c,r3t", "\"redis://u:***\""},
      {"redis://a,b", "\"redis://a,b\""},
  };
  for (const auto& [list, shown] : cases) {
    for (const std::string variable : {"HOLDFAST_NODES", "HOLDFAST_CLUSTER"}) {
      EXPECT_THAT(Merge({{variable, list}}),
                  StatusIs(absl::StatusCode::kInvalidArgument,
                           AllOf(HasSubstr(absl::StrCat(variable, ": server URL ", shown)),
                                 HasSubstr("%2C"), Not(HasSubstr("s3c")), Not(HasSubstr("r3t")),
                                 Not(HasSubstr("12")), Not(HasSubstr("port")))))
          << list;
    }
  }
}

TEST(ConfigEnvironmentTest, AClusterHasTheLoginOfItsFirstNode) {
  const RedisOptions redis =
      DataOf(MustRead({{"HOLDFAST_CLUSTER", "rediss://u:p@a:1,redis://b:2"}}));
  EXPECT_THAT(redis.cluster, ElementsAre("rediss://u:p@a:1", "redis://b:2"));
  EXPECT_EQ(redis.server.username, "u");
  EXPECT_EQ(redis.server.password, "p");
  EXPECT_TRUE(redis.server.tls);
}

TEST(ConfigEnvironmentTest, SingleVariablesWinOverTheFile) {
  const TempDir dir;
  const std::string path = dir.File("holdfast.yaml");
  std::ofstream(path) << "nodes: [redis://file]\nowner: me\nmaxTtl: 20s\nmembership: m\n"
                         "cache: {url: 'redis://:secret@file/7', commandTimeout: 1s}\n";
  const Config config = MustRead({{"HOLDFAST_CONFIG", path},
                                  {"HOLDFAST_NODES", "redis://variable"},
                                  {"HOLDFAST_CACHE", "redis://variable"},
                                  {"HOLDFAST_MAX_TTL", "5s"}});
  EXPECT_THAT(config.locks.nodes, ElementsAre("redis://variable"));
  EXPECT_EQ(config.locks.owner, "me");
  EXPECT_EQ(config.locks.max_ttl, 5s);
  EXPECT_EQ(config.locks.membership, "m");
  EXPECT_EQ(DataOf(config).server, (Endpoint{.host = "variable"})) << "no login of another server";
  EXPECT_EQ(DataOf(config).command_timeout, 1s);
  const Config clustered =
      MustRead({{"HOLDFAST_CONFIG", path}, {"HOLDFAST_CLUSTER", "redis://variable"}});
  EXPECT_EQ(DataOf(clustered).server, Endpoint()) << "no login of another server";
  EXPECT_THAT(MustRead({{"HOLDFAST_CONFIG", path}}).locks.nodes, ElementsAre("redis://file:6379"));
}

TEST(ConfigEnvironmentTest, WithoutNodesTheClusterIsForLocksToo) {
  const auto is_b = ElementsAre(ElementsAre("redis://b:6379"));
  EXPECT_THAT(MustRead({{"HOLDFAST_CLUSTER", "redis://b"}}).locks.clusters, is_b);
  const Config both =
      MustRead({{"HOLDFAST_NODES", "redis://a"}, {"HOLDFAST_CLUSTER", "redis://b"}});
  EXPECT_THAT(both.locks.nodes, ElementsAre("redis://a"));
  EXPECT_TRUE(both.locks.clusters.empty());
  const TempDir dir;
  const std::string path = dir.File("holdfast.yaml");
  std::ofstream(path) << "cluster: [redis://file]\nseats: 5\n";
  const Config replaced = MustRead({{"HOLDFAST_CONFIG", path}, {"HOLDFAST_CLUSTER", "redis://b"}});
  EXPECT_THAT(replaced.locks.clusters, is_b);
  EXPECT_EQ(replaced.locks.seats, 5) << "they are those of all of its clients";
  const Config nodes = MustRead({{"HOLDFAST_CONFIG", path}, {"HOLDFAST_NODES", "redis://a"}});
  EXPECT_TRUE(nodes.locks.clusters.empty());
  EXPECT_EQ(nodes.locks.seats, 3);
  std::ofstream(path) << "nodes: [redis://file]\n";
  const Config stays = MustRead({{"HOLDFAST_CONFIG", path}, {"HOLDFAST_CLUSTER", "redis://b"}});
  EXPECT_THAT(stays.locks.nodes, ElementsAre("redis://file:6379"));
  EXPECT_TRUE(stays.locks.clusters.empty());
}

TEST(ConfigEnvironmentTest, ErrorsNameTheVariableAndShowNoSecret) {
  const std::initializer_list<std::pair<std::string, std::string>> cases = {
      {"HOLDFAST_NODES", "redis://:s3cr3t@a:0"},
      {"HOLDFAST_NODES", "redis://a,"},
      {"HOLDFAST_NODES", "redis://a,redis://:s3cr3t@a"},
      {"HOLDFAST_CLUSTER", "redis://:s3cr3t@a/1"},
      {"HOLDFAST_CLUSTER", "unix:///s"},
      {"HOLDFAST_CACHE", "http://u:s3cr3t@a"},
      {"HOLDFAST_NODES", "redis://a,password=s3cr3t"},
      {"HOLDFAST_CACHE", "redis://a,password=s3cr3t"},
      {"HOLDFAST_MAX_TTL", "redis://:s3cr3t@a"},
      {"HOLDFAST_MAX_TTL", "5"},
      {"HOLDFAST_MAX_TTL", "25h"},
      {"HOLDFAST_MEMBERSHIP", "a\tb"},
      {"HOLDFAST_MEMBERSHIP", std::string(513, 'x')},
  };
  for (const auto& [variable, value] : cases) {
    EXPECT_THAT(Merge({{variable, value}}),
                StatusIs(absl::StatusCode::kInvalidArgument,
                         AllOf(HasSubstr(variable + ": "), Not(HasSubstr("s3cr3t")))))
        << value;
  }
  EXPECT_THAT(Merge({{"HOLDFAST_CLUSTER", "redis://a"}, {"HOLDFAST_CACHE", "redis://b"}}),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("HOLDFAST_CLUSTER")));
}

TEST(ConfigEnvironmentTest, WhereNodesHaveTheLocksTheCacheWinsOverTheCluster) {
  const Variables both = {{"HOLDFAST_CLUSTER", "redis://a"}, {"HOLDFAST_CACHE", "redis://:p@b/2"}};
  Variables all = both;
  all["HOLDFAST_NODES"] = "redis://c";
  const TempDir dir;
  Variables with_file = both;
  with_file["HOLDFAST_CONFIG"] = dir.File("holdfast.yaml");
  std::ofstream(with_file["HOLDFAST_CONFIG"]) << "nodes: [redis://c]\n";
  for (const Variables& variables : {all, with_file}) {
    const Config config = MustRead(variables);
    EXPECT_THAT(config.locks.nodes, ElementsAre(::testing::StartsWith("redis://c")));
    EXPECT_THAT(config.locks.clusters, IsEmpty());
    EXPECT_THAT(DataOf(config).cluster, IsEmpty());
    EXPECT_EQ(DataOf(config).server, (Endpoint{.host = "b", .password = "p", .database = 2}));
  }
}

TEST(ConfigEnvironmentTest, MoreNodesThanThereMayBeAreAnError) {
  std::string nodes = "redis://node0";
  for (int i = 1; i <= core::kMaxNodes; ++i) nodes += ",redis://node" + std::to_string(i);
  EXPECT_THAT(Merge({{"HOLDFAST_NODES", nodes}}),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("HOLDFAST_NODES: 16 nodes")));
}

TEST(ConfigEnvironmentTest, NodesThatDoNotFitTheFileAreAnErrorOfTheVariable) {
  const TempDir dir;
  const std::string path = dir.File("holdfast.yaml");
  std::ofstream(path) << "nodes: [redis://a, redis://b, redis://c]\ntolerateForgetful: 1\n";
  EXPECT_THAT(Merge({{"HOLDFAST_CONFIG", path}, {"HOLDFAST_NODES", "redis://a"}}),
              StatusIs(absl::StatusCode::kInvalidArgument,
                       HasSubstr("HOLDFAST_NODES: tolerate_forgetful of 1")));
}

TEST(ConfigEnvironmentTest, AFileIsValidatedTogetherWithWhatOverridesIt) {
  const TempDir dir;
  const std::pair<const char*, Variables> cases[] = {
      {"lock: {ttl: 2m}", {{"HOLDFAST_MAX_TTL", "5m"}}},
      {"atomize: {ttl: 2m}\nmaxTtl: 1m", {{"HOLDFAST_MAX_TTL", "5m"}}},
      {"program: {ttl: 2m}", {{"--max-ttl", "5m"}, {"HOLDFAST_MAX_TTL", "1m"}}},
      {"redlockTTL: 120000", {{"HOLDFAST_MAX_TTL", "5m"}}},
      {"atomize: {ttl: 5s, maxHold: 4s}", {{"HOLDFAST_MAX_TTL", "3s"}}},
      {"nodes: [redis://a]\ntolerateForgetful: 1", {{"HOLDFAST_NODES", "redis://a,redis://b"}}},
      {"cluster: [redis://a]\ntolerateForgetful: 3", {{"--seats", "7"}}},
      {"cache: {commandTimeout: 1s}", {{"HOLDFAST_CACHE", "redis://a"}}}};
  for (auto [text, sources] : cases) {
    const std::string path = sources["HOLDFAST_CONFIG"] = dir.Write("h.yaml", text);
    EXPECT_FALSE(Merge({{"HOLDFAST_CONFIG", path}}).ok()) << text;
    EXPECT_EQ(Merge(sources).status(), absl::OkStatus()) << text;
  }
}

TEST(ConfigEnvironmentTest, TheMergedMaxTtlBoundsTheFilesTtl) {
  const TempDir dir;
  const auto with = [&](const char* text, const char* max_ttl) {
    return Variables{{"HOLDFAST_CONFIG", dir.Write("h.yaml", text)}, {"HOLDFAST_MAX_TTL", max_ttl}};
  };
  EXPECT_EQ(MustRead(with("lock: {ttl: 2m}", "5m")).lock.ttl, 2min);
  EXPECT_EQ(MustRead(with("lock: {ttl: 2m}\nmaxTtl: 5m", "1m")).lock.ttl, 1min);
  EXPECT_THAT(Merge(with("lock: {ttl: 2m}", "1m")),
              StatusIs(absl::StatusCode::kInvalidArgument,
                       HasSubstr("h.yaml:1: ttl: must be a duration from 10ms to 1m")));
}

TEST(ConfigEnvironmentTest, AnErrorShowsOfAPathWhatCanBePrinted) {
  const std::string node = "unix:///a\xf7";
  const auto config = Merge({{"HOLDFAST_NODES", node + "," + node}});
  ASSERT_FALSE(config.ok());
  EXPECT_NE(config.status().ToString().find("/a\\xf7 is given twice"), std::string::npos)
      << config.status();
}

TEST(ConfigEnvironmentTest, TheProcessHasAnEnvironment) {
  setenv("HOLDFAST_NODES", "redis://real", 1);
  setenv("HOLDFAST_MAX_TTL", "5s\n", 1);  // `echo` adds a line end to a secret.
  const auto config = ConfigFromEnvironment();
  unsetenv("HOLDFAST_NODES");
  unsetenv("HOLDFAST_MAX_TTL");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_THAT(config->locks.nodes, ElementsAre("redis://real"));
  EXPECT_EQ(config->locks.max_ttl, 5s);
}

TEST(ConfigEnvironmentTest, VerificationIsSkippedOnlyOnRequest) {
  const std::string variable = "HOLDFAST_UNSAFE_SKIP_TLS_VERIFICATION";
  for (const std::string value : {"true", "1", "false", "0"}) {
    const Config config = MustRead({{variable, value}, {"HOLDFAST_CACHE", "rediss://c"}});
    const bool skips = value == "true" || value == "1";
    EXPECT_EQ(config.locks.tls.unsafe_skip_verification, skips);
    EXPECT_EQ(DataOf(config).tls.unsafe_skip_verification, skips);
  }
  EXPECT_FALSE(Merge({{variable, "maybe"}}).ok());
}

}  // namespace
}  // namespace holdfast::environment_test
