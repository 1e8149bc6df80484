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
  constexpr char kSettings[] = "web: {port: 80}\nredis: {host: a, port: 7000}\n";
  EXPECT_THAT(ParseConfig(kSettings, "app.yaml"),
              StatusIs(absl::StatusCode::kInvalidArgument,
                       "app.yaml: no section is chosen; app.yaml#NAME chooses one of 'redis'"));
  EXPECT_EQ(HostOf(ParseConfig(kSettings, "app.yaml#redis")), "a");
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
