// The setting `exclude`, and the node filter that it becomes.
#include "config/exclude.h"

#include "config/suite.h"

namespace holdfast::exclude_test {
namespace {

using testing::Merge;

constexpr char kCluster[] = "cluster: ['redis://a:7000']\n";

absl::StatusOr<Config> Parse(const std::string& text) { return ParseConfig(text, "test.yaml"); }

TEST(ExcludeTest, ListsAddressesAndZones) {
  const auto config =
      Parse(std::string(kCluster) + "zones: {'c:7000': far}\nexclude: [B:7000, far, '[::1]:7001']");
  ASSERT_THAT(config, IsOk());
  const NodeFilter& may_use = config->locks.node_filter;
  EXPECT_TRUE(may_use({.address = "a:7000"}));
  EXPECT_TRUE(may_use({.address = "b:7001", .zone = "near"}));
  EXPECT_FALSE(may_use({.address = "b:7000"}));
  EXPECT_FALSE(may_use({.address = "c:7000", .zone = "far"}));
  EXPECT_FALSE(may_use({.address = "[::1]:7001"}));
  EXPECT_TRUE(config::ExcludesServer("::1:7001", {.address = "[::1]:7001"}));
  EXPECT_THAT(config->notices, IsEmpty());
}

TEST(ExcludeTest, AnEmptyListIsNoFilter) {
  EXPECT_EQ(Parse("nodes: ['redis://a']\nexclude: []").value().locks.node_filter, nullptr);
}

TEST(ExcludeTest, AnEntryThatCanNeverMatchGetsANotice) {
  const auto config = Parse(std::string(kCluster) + "exclude: [10.0.2.1, 'b:7000', 'c:1 d:1']");
  EXPECT_THAT(config.value().notices,
              ElementsAre(HasSubstr("\"10.0.2.1\" has no effect"), HasSubstr("c:1 d:1")));
}

TEST(ExcludeTest, AUrlIsRefusedWithoutBeingShown) {
  EXPECT_THAT(Parse(std::string(kCluster) + "exclude: ['redis://:s3cr3t@b:7000']"),
              StatusIs(absl::StatusCode::kInvalidArgument,
                       AllOf(HasSubstr("write host:port"), Not(HasSubstr("s3cr3t")))));
}

TEST(ExcludeTest, IsOnlyForASingleCluster) {
  const auto says_to_remove = [](const std::string& source) {
    return StatusIs(absl::StatusCode::kInvalidArgument,
                    AllOf(HasSubstr(source), HasSubstr("remove the server from the list")));
  };
  EXPECT_THAT(Parse("nodes: ['redis://a:1', 'redis://b:1']\nexclude: ['b:1']"),
              says_to_remove("exclude: "));
  EXPECT_THAT(Parse("clusters: [['redis://a:1'], ['redis://b:1']]\nexclude: ['b:1']"),
              says_to_remove("exclude: "));
  EXPECT_THAT(Merge({{"HOLDFAST_NODES", "redis://a:1"}, {"HOLDFAST_EXCLUDE", "a:1"}}),
              says_to_remove("HOLDFAST_EXCLUDE"));
}

TEST(ExcludeTest, VariablesRankAboveTheFile) {
  const testing::TempDir dir;
  const std::string file = dir.File("holdfast.yaml");
  std::ofstream(file) << kCluster << "exclude: ['b:7000']\n";
  const auto excluded_with = [&](const std::string& variable, const std::string& text) {
    return config::ExcludedBy(Merge({{"HOLDFAST_CONFIG", file}, {variable, text}}).value().locks);
  };
  EXPECT_THAT(excluded_with("HOLDFAST_EXCLUDE", "c:1, d:1"), ElementsAre("c:1", "d:1"));
  EXPECT_THAT(excluded_with("HOLDFAST_CLUSTER", "redis://c:7000"), ElementsAre("b:7000"));
  EXPECT_THAT(excluded_with("HOLDFAST_NODES", "redis://c"), IsEmpty());
}

}  // namespace
}  // namespace holdfast::exclude_test
