// Which tool a file belongs to, and files that name no server.
#include "config/suite.h"

namespace holdfast::formats_test {
namespace {

using testing::DataOf;
using testing::ErrorOf;

constexpr absl::StatusCode kInvalid = absl::StatusCode::kInvalidArgument;
constexpr char kAddresses[] = R"({"nodes": [{"host": "a", "port": 1}, {"host": "b"}]})";

// Each is a tool's file that means localhost:6379 if nothing else names a server.
constexpr const char* kWithoutServer[] = {"socket: {connectTimeout: 1000}",
                                          "socket: {}\npassword: p\ndatabase: 2",
                                          "connector: redis",
                                          R"({"r": {"connector": "kv-redis", "port": 0}})",
                                          "connector: redis\noptions: {host: a}",
                                          "cache: {name: redis, options: {ttl: 5}}",
                                          "redlockTTL: 5000"};

class ConfigFormatsTest : public ::testing::Test {
 protected:
  absl::StatusOr<Config> Read(const std::string& text,
                              std::map<std::string, std::string> variables) const {
    variables["HOLDFAST_CONFIG"] = dir_.File("holdfast.yaml");
    std::ofstream(variables["HOLDFAST_CONFIG"]) << text;
    return testing::Merge(variables);
  }

  Config MustRead(const std::string& text,
                  const std::map<std::string, std::string>& variables) const {
    auto config = Read(text, variables);
    EXPECT_TRUE(config.ok()) << config.status();
    return config.ok() ? *std::move(config) : Config();
  }

  testing::TempDir dir_;
};

TEST_F(ConfigFormatsTest, ATimeoutAloneNamesNoServer) {
  for (const char* const text : {R"({"connectTimeout": 1000})", R"({"connectTimeout": "1000"})"}) {
    const Config alone = testing::MustParse(text);
    EXPECT_THAT(alone.locks.nodes, IsEmpty());
    EXPECT_FALSE(alone.locks.cache.has_value());
    EXPECT_THAT(alone.notices,
                ElementsAre(AllOf(HasSubstr("names no server"), HasSubstr("localhost:6379"),
                                  HasSubstr("ConfigFormat::kNodeRedis"))));
    const Config beside = MustRead(text, {{"HOLDFAST_CLUSTER", "redis://c"}});
    EXPECT_THAT(beside.locks.nodes, IsEmpty());
    EXPECT_THAT(beside.locks.clusters, SizeIs(1));
    EXPECT_THAT(beside.notices, IsEmpty());
    EXPECT_EQ(beside.locks.connect_timeout, std::chrono::seconds(1));
    EXPECT_THAT(MustRead(text, {{"HOLDFAST_CONFIG_FORMAT", "node-redis"}}).locks.nodes,
                ElementsAre("redis://localhost:6379"));
  }
}

TEST_F(ConfigFormatsTest, TheDefaultServerOfAToolRanksLast) {
  for (const char* const text : kWithoutServer) {
    SCOPED_TRACE(text);
    EXPECT_THAT(MustRead(text, {}).locks.nodes, ElementsAre(HasSubstr("localhost:6379")));
    const Config cluster = MustRead(text, {{"HOLDFAST_CLUSTER", "redis://c"}});
    EXPECT_THAT(cluster.locks.nodes, IsEmpty());
    EXPECT_THAT(cluster.locks.clusters, ElementsAre(ElementsAre("redis://c:6379")));
    const Config node = MustRead(text, {{"HOLDFAST_NODES", "redis://n/1"}});
    EXPECT_THAT(node.locks.nodes, ElementsAre("redis://n/1"));
    EXPECT_EQ(DataOf(node).server, (Endpoint{.host = "n", .database = 1}));
    const Config both =
        MustRead(text, {{"HOLDFAST_NODES", "redis://n"}, {"HOLDFAST_CACHE", "redis://d"}});
    EXPECT_EQ(DataOf(both).server.host, "d");
  }
}

TEST_F(ConfigFormatsTest, AServerThatIsNamedKeepsItsRank) {
  for (const char* const text :
       {"{host: localhost, redlockOptions: {}}", "{port: 6379, redlockOptions: {}}",
        "url: redis://localhost", "socket: {host: localhost}", "{connector: redis, port: 6379}",
        "cache: {name: redis, options: {host: localhost}}"}) {
    SCOPED_TRACE(text);
    EXPECT_THAT(MustRead(text, {{"HOLDFAST_CLUSTER", "redis://c"}}).locks.nodes,
                ElementsAre("redis://localhost:6379"));
    EXPECT_EQ(DataOf(MustRead(text, {{"HOLDFAST_NODES", "redis://n"}})).server, Endpoint());
  }
}

TEST_F(ConfigFormatsTest, AddressesAloneInJsonAreRefusedWithBothReadings) {
  const auto both = AllOf(HasSubstr("independent servers"), HasSubstr("one cluster"),
                          HasSubstr("HOLDFAST_CONFIG_FORMAT"));
  EXPECT_THAT(ErrorOf(kAddresses), both);
  EXPECT_THAT(ErrorOf(R"({"keyPrefix": "x:", "nodes": [{"host": "a"}]})"), both);
  for (const char* const variable : {"HOLDFAST_NODES", "HOLDFAST_CLUSTER"}) {
    EXPECT_THAT(Read(kAddresses, {{variable, "redis://n"}}), StatusIs(kInvalid, both));
  }
  EXPECT_FALSE(Read(kAddresses, {{"HOLDFAST_CLUSTER", "redis://n"}, {"--key-prefix", ""}}).ok());
  EXPECT_TRUE(Read(kAddresses, {{"HOLDFAST_NODES", "redis://n"}, {"--key-prefix", ""}}).ok())
      << "both readings give the same locks";
}

TEST_F(ConfigFormatsTest, TheFormatChoosesTheReading) {
  const auto own = ParseConfig(kAddresses, "f", ConfigFormat::kHoldfast);
  ASSERT_TRUE(own.ok()) << own.status();
  EXPECT_THAT(own->locks.nodes, ElementsAre("redis://a:1", "redis://b:6379"));
  EXPECT_EQ(own->locks.key_prefix, "lock:");
  const Config alova = MustRead(kAddresses, {{"HOLDFAST_CONFIG_FORMAT", "alova"}});
  EXPECT_THAT(alova.locks.clusters, ElementsAre(own->locks.nodes));
  EXPECT_EQ(alova.locks.key_prefix, "");
  EXPECT_EQ(alova.cache.prefix, "alova:");
  EXPECT_EQ(MustRead("host: a", {{"HOLDFAST_CONFIG_FORMAT", "LoopBack"}}).locks.key_prefix,
            "lock:");
}

TEST_F(ConfigFormatsTest, ALoginAloneDoesNotEmptyTheKeyPrefixOfOtherServers) {
  for (const char* const text :
       {"password: p", "{username: u, password: p}", "db: 0", "host: ''"}) {
    SCOPED_TRACE(text);
    for (const char* const variable : {"HOLDFAST_NODES", "HOLDFAST_CLUSTER"}) {
      EXPECT_THAT(Read(text, {{variable, "redis://n"}}),
                  StatusIs(kInvalid, AllOf(HasSubstr("no key prefix"), HasSubstr("'lock:'"))));
      const Config chosen =
          MustRead(text, {{variable, "redis://n"}, {"HOLDFAST_CONFIG_FORMAT", "loopback"}});
      EXPECT_EQ(chosen.locks.key_prefix, "lock:");
    }
  }
}

TEST_F(ConfigFormatsTest, AWrongFormatIsAnError) {
  EXPECT_THAT(Read("owner: me", {{"HOLDFAST_CONFIG_FORMAT", "redis://:s3cr3t@a"}}),
              StatusIs(kInvalid, AllOf(HasSubstr("HOLDFAST_CONFIG_FORMAT: must be auto, holdfast"),
                                       Not(HasSubstr("s3cr3t")))));
  for (const char* const format : {"loopback", "deepstream", "node-redis", "alova"}) {
    EXPECT_THAT(Read("owner: me", {{"HOLDFAST_CONFIG_FORMAT", format}}), StatusIs(kInvalid))
        << format;
  }
  EXPECT_THAT(Read("url: redis://a", {{"HOLDFAST_CONFIG_FORMAT", "holdfast"}}),
              StatusIs(kInvalid, HasSubstr("unknown key 'url' in Holdfast's options")));
}

}  // namespace
}  // namespace holdfast::formats_test
