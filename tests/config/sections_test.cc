// One section of a file, which `#name` behind the file's name chooses.
#include "config/suite.h"

namespace holdfast::sections_test {
namespace {

using testing::DataOf;
using testing::TempDir;

constexpr char kSources[] = R"({
  "carts": {"connector": "kv-redis", "host": "a"},
  "orders": {"connector": "memory"},
  "sessions": {"connector": "redis", "host": "b"}
})";

std::string HostOf(const absl::StatusOr<Config>& config) {
  EXPECT_TRUE(config.ok()) << config.status();
  return config.ok() ? DataOf(*config).server.host : "";
}

TEST(ConfigSectionsTest, TheNameChoosesADataSource) {
  EXPECT_EQ(HostOf(ParseConfig(kSources, "datasources.json#carts")), "a");
  EXPECT_EQ(HostOf(ParseConfig(kSources, "datasources.json#sessions")), "b");
}

TEST(ConfigSectionsTest, WithoutAUsefulNameTheErrorListsThem) {
  const auto lists_names = AllOf(HasSubstr("'carts'"), HasSubstr("'sessions'"));
  EXPECT_THAT(ParseConfig(kSources, "f"),
              StatusIs(absl::StatusCode::kInvalidArgument,
                       AllOf(lists_names, HasSubstr("f#NAME"), Not(HasSubstr("orders")))));
  for (const std::string name : {"orders", "none"}) {
    EXPECT_THAT(ParseConfig(kSources, "f#" + name),
                StatusIs(absl::StatusCode::kInvalidArgument,
                         AllOf(lists_names, HasSubstr("'" + name + "'"))));
  }
}

TEST(ConfigSectionsTest, AnApplicationsOwnFileHasASectionForRedis) {
  constexpr char kSettings[] = "web: {port: 80}\nredis: {socket: {host: a, port: 7000}}\n";
  EXPECT_THAT(ParseConfig(kSettings, "app.yaml"),
              StatusIs(absl::StatusCode::kInvalidArgument,
                       "app.yaml: no section is chosen; app.yaml#NAME chooses one of 'redis'"));
  EXPECT_EQ(HostOf(ParseConfig(kSettings, "app.yaml#redis")), "a");
}

TEST(ConfigSectionsTest, ASectionIsReadLikeAWholeFile) {
  for (const std::string section :
       {"{nodes: [redis://a, redis://b, redis://c], keyPrefix: 'shop:'}", "{cluster: [redis://a]}",
        "{sentinel: {name: main, sentinels: ['redis://a:26379']}}", "{maxTtl: 1m}",
        "{rootNodes: [{url: redis://a}]}", "{nodes: [{host: a}], options: {}}"}) {
    const auto whole = ParseConfig(section, "app.yaml");
    ASSERT_THAT(whole, IsOk()) << section;
    for (const std::string name : {"locks", "cache"}) {
      const auto chosen =
          ParseConfig("http: {threads: 4}\n" + name + ": " + section, "app.yaml#" + name);
      ASSERT_THAT(chosen, IsOk()) << section;
      EXPECT_EQ(chosen->locks.nodes, whole->locks.nodes) << section;
      EXPECT_EQ(chosen->locks.clusters, whole->locks.clusters) << section;
      EXPECT_EQ(chosen->locks.sentinel_groups.size(), whole->locks.sentinel_groups.size());
      EXPECT_EQ(chosen->locks.key_prefix, whole->locks.key_prefix) << section;
      EXPECT_EQ(chosen->locks.max_ttl, whole->locks.max_ttl) << section;
    }
  }
}

TEST(ConfigSectionsTest, ErrorsNameASectionInOurOwnFormat) {
  constexpr char kSettings[] = "name: shop\nhttp: {threads: 4}\nlocks: {nodes: [redis://a]}\n";
  const auto error_for = [&](const std::string& path) {
    return std::string(ParseConfig(kSettings, path).status().message());
  };
  EXPECT_EQ(error_for("f"), "f: no section is chosen; f#NAME chooses one of 'locks'");
  EXPECT_EQ(error_for("f#lock"), "f: there is no section 'lock'; f#NAME chooses one of 'locks'");
  EXPECT_EQ(error_for("f#name"),
            "f: no Redis server for locks in 'name'; f#NAME chooses one of 'locks'");
  EXPECT_THAT(error_for("f#http"), HasSubstr("f:2: unknown key 'threads'"));
}

TEST(ConfigSectionsTest, AWrongNameSelectsNoOtherServer) {
  for (const char* const text :
       {"a: {port: 8080}", "a: {username: app, password: secret}", "a: {path: /var/log/app}"}) {
    EXPECT_THAT(ParseConfig(text, "f#a"),
                StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("no Redis server")));
  }
  EXPECT_THAT(ParseConfig("nodes: [redis://a]\ncache: {url: redis://d}", "f#cache"),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("no Redis server")));
}

TEST(ConfigSectionsTest, OurSectionDoesNotCompeteWithTheOnlyDataSource) {
  constexpr char kBoth[] = "carts: {connector: redis, host: a}\nlocks: {nodes: [redis://b]}\n";
  EXPECT_EQ(HostOf(ParseConfig(kBoth, "f")), "a");
  EXPECT_THAT(ParseConfig(kBoth, "f#locks")->locks.nodes, ElementsAre(HasSubstr("//b")));
  EXPECT_THAT(ParseConfig(kBoth, "f#none"),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("'carts', 'locks'")));
}

TEST(ConfigSectionsTest, ATypoInOurOwnFileIsNoSectionToChoose) {
  EXPECT_EQ(testing::ErrorOf("nodes: [redis://a]\ncahce: {host: b}\n"),
            "test.yaml:2: unknown key 'cahce' (did you mean 'cache'?)");
}

TEST(ConfigSectionsTest, APathMayHaveTheName) {
  const TempDir dir;
  const std::string path = dir.File("sources.json");
  std::ofstream(path) << kSources;
  EXPECT_EQ(HostOf(ReadConfigFile(path + "#sessions")), "b");
  EXPECT_EQ(HostOf(testing::Merge({{"HOLDFAST_CONFIG", path + "#carts"}})), "a");
  EXPECT_THAT(ReadConfigFile(dir.File("none#carts")), StatusIs(absl::StatusCode::kNotFound));
}

TEST(ConfigSectionsTest, AFileOfThatNameWins) {
  const TempDir dir;
  std::ofstream(dir.File("sources.json")) << kSources;
  std::ofstream(dir.File("sources.json#carts")) << "url: redis://c\n";
  EXPECT_EQ(HostOf(ReadConfigFile(dir.File("sources.json#carts"))), "c");
}

}  // namespace
}  // namespace holdfast::sections_test
