// Locks and commands through real Sentinels.
#include "server/suite.h"
#include "support/sentinel_servers.h"

namespace holdfast::testing::sentinel_test {
namespace {

constexpr AcquireOptions kPatiently = {.ttl = 1s, .wait = 2 * kPatience};

BlockingClient ClientOf(const SentinelGroup& group) {
  return NewClient({.max_ttl = 1s, .sentinel_groups = {group}}, kNoWait);
}

NodeStatus StatusOf(const BlockingClient& client) { return client.Nodes().value().front(); }

bool ComesToSay(const BlockingClient& client, const std::string& text) {
  return Eventually([&] { return StatusOf(client).reason.find(text) != std::string::npos; });
}

bool ComesToUse(const BlockingClient& client, const RedisServer& server) {
  return Eventually([&] { return StatusOf(client).server == server.address(); });
}

TEST(SentinelTest, LocksCommandsAndSubscriptionsFollowAFailOver) {
  SentinelServers servers;
  const BlockingClient client = ClientOf(servers.group());
  const std::uint64_t fence = client.Acquire("a", kPatiently).value().fence();
  EXPECT_EQ(StatusOf(client).node, kGroupName);
  const BlockingRedis redis = client.redis().value();
  std::atomic<int> messages = 0;
  const auto subscription = redis.Subscribe("news", [&](const Message&) { ++messages; });
  ASSERT_THAT(subscription, IsOk());

  const auto before = std::chrono::steady_clock::now();
  RedisServer& master = servers.server(servers.FailOver());
  ASSERT_TRUE(ComesToUse(client, master));
  EXPECT_GT(client.Acquire("a", kPatiently).value().fence(), fence);
  EXPECT_GE(std::chrono::steady_clock::now() - before, 5'500ms);  // F7: max_ttl + 1.5 T
  EXPECT_TRUE(Eventually([&] {
    return redis.Execute({"SET", "k", "v"}).ok() && master.Command({"GET", "k"}) == "v";
  }));
  EXPECT_TRUE(Eventually([&] {
    master.Command({"PUBLISH", "news", "x"});
    return messages > 0;
  }));
}

// F6
TEST(SentinelTest, OnlyAMajorityOfSentinelsNamesTheMaster) {
  SentinelServers servers;
  servers.Monitor(0, 1);
  const BlockingClient connected = ClientOf(servers.group());
  EXPECT_THAT(connected.Acquire("a", kPatiently), IsOk());

  servers.sentinel(2).Kill();
  const BlockingClient late = ClientOf(servers.group());
  EXPECT_TRUE(ComesToSay(late, "2 of 3 Sentinels must name the same master"));
  servers.sentinel(0).Kill();
  servers.sentinel(1).Kill();
  EXPECT_TRUE(ComesToSay(late, "no Sentinel answers"));
  EXPECT_THAT(late.Acquire("b", {.ttl = 1s}), FailsAs(IsNoQuorum));
  for (int i = 0; i < 3; ++i) servers.sentinel(i).Restart();
  EXPECT_THAT(late.Acquire("b", kPatiently), IsOk());
}

// F6: the old master is healthy, and gives no hint.
TEST(SentinelTest, ClientsLeaveAMasterThatTheSentinelsNoLongerName) {
  SentinelServers servers({.sentinels = 1});
  const BlockingClient client = ClientOf(servers.group());
  const BlockingRedis redis = BlockingRedis::Create({.sentinel = servers.group()}).value();
  EXPECT_THAT(client.Acquire("a", kPatiently), IsOk());
  EXPECT_TRUE(Eventually([&] { return redis.is_ready(); }));
  servers.Monitor(0, 1);
  EXPECT_TRUE(ComesToSay(client, "it is a replica"));
  EXPECT_TRUE(Eventually([&] { return !redis.is_ready(); }));
}

// F6
TEST(SentinelTest, AMasterThatIsReplacedDuringTheHandshakeGetsNoRequest) {
  SentinelServers servers({.sentinels = 1});
  SentinelGroup group = servers.group();
  int located = 0;
  group.node_address = [&](const Endpoint& master) {
    if (located++ == 0) servers.Monitor(0, 1);
    return master;
  };
  const BlockingClient client = ClientOf(group);
  EXPECT_TRUE(ComesToSay(client, "it is a replica"));
  EXPECT_EQ(servers.server(0).Command({"HGET", "holdfast:guard", "fingerprint"}), "(nil)");
}

// F7
TEST(SentinelTest, AnIdleClientGivesUpASilentMaster) {
  SentinelServers servers({.sentinels = 1});
  const BlockingClient client =
      NewClient({.max_ttl = 1s, .command_timeout = 1h, .sentinel_groups = {servers.group()}});
  EXPECT_THAT(client.Acquire("a", kPatiently), IsOk());
  servers.server(0).Stop();
  EXPECT_TRUE(ComesToSay(client, "silent for"));
  servers.server(0).Continue();
  EXPECT_THAT(client.Acquire("b", kPatiently), IsOk());
}

// F8
TEST(SentinelTest, AnUnsafeGroupIsRefusedUntilItsSettingsAreCorrected) {
  SentinelServers servers({.sentinels = 1, .min_replicas = 0});
  const BlockingClient client = ClientOf(servers.group());
  const absl::Status refusal = client.Acquire("a", kPatiently).status();
  EXPECT_TRUE(IsMisconfigured(refusal));
  EXPECT_THAT(refusal.ToString(), HasSubstr("set min-replicas-to-write 1"));
  EXPECT_THAT(client.redis().value().Execute({"SET", "k", "v"}), IsOk());
  servers.server(0).Command({"CONFIG", "SET", "min-replicas-to-write", "1"});
  EXPECT_TRUE(Eventually([&] { return client.Acquire("a", {.ttl = 1s}).ok(); }));
}

TEST(SentinelTest, ABackupIsNoReplica) {
  SentinelServers servers({.sentinels = 1, .max_lag_s = 60});
  servers.server(0).Command({"CONFIG", "SET", "repl-diskless-sync-delay", "600"});
  Process backup(
      {ServerCli(), "-p", std::to_string(servers.server(0).port()), "--rdb", "/dev/null"});
  ASSERT_TRUE(Eventually(
      [&] { return FieldOf(servers.server(0).Command({"INFO"}), "connected_slaves") == "3"; }));
  servers.Monitor(0, 0);
  ASSERT_TRUE(Eventually([&] {
    return servers.sentinel(0).Command({"SENTINEL", "MASTER", kGroupName}).find("num-slaves\n3") !=
           std::string::npos;
  }));
  EXPECT_THAT(ClientOf(servers.group()).Acquire("a", kPatiently), IsOk());
}

TEST(SentinelTest, MistakesInTheOptionsEndAWaitAtOnce) {
  SentinelServers servers(
      {.sentinels = 1, .sentinel = {.durability = Durability::kNone, .password = "s3cret"}});
  const std::string sentinel = servers.group().sentinels.front();
  const std::pair<SentinelGroup, const char*> cases[] = {
      {{.name = "other", .sentinels = {sentinel}}, "no Sentinel knows the group other"},
      {{.name = kGroupName, .sentinels = {servers.server(0).url()}}, "it is not a Sentinel"},
      {{.name = kGroupName, .sentinels = {servers.sentinel(0).url()}, .password = "s3cret"},
       "their own login"},
  };
  for (const auto& [group, error] : cases) {
    EXPECT_THAT(ClientOf(group).Acquire("a", {.ttl = 1s, .wait = kWaitForever}).status().ToString(),
                AllOf(HasSubstr(error), Not(HasSubstr("s3cret"))));
  }
  EXPECT_THAT(BlockingClient::Create({.sentinel_groups = {servers.group(), servers.group()}}),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("given twice")));
}

TEST(SentinelTest, SentinelsHaveTheirOwnLoginAndCertificates) {
  const TempDir dir;
  const CertificateAuthority authority;
  const CertificateFiles files = WriteTo(dir, "sentinel", authority.Issue({.ips = {"127.0.0.1"}}));
  SentinelServers servers({.sentinels = 1,
                           .max_lag_s = 60,
                           .server = {.durability = Durability::kNone, .password = "data"},
                           .sentinel = {.durability = Durability::kNone,
                                        .password = "watch",
                                        .tls_certificate_file = files.certificate,
                                        .tls_key_file = files.key}});
  const auto fixed = [](const char* password) {
    return [password](const Endpoint&) { return Credentials{.password = password}; };
  };
  const SentinelGroup group = {.name = kGroupName,
                               .sentinels = {servers.sentinel(0).tls_url()},
                               .sentinel_tls = TlsOptions{.ca = authority.pem()},
                               .sentinel_credentials = fixed("watch")};
  const BlockingClient client =
      NewClient({.max_ttl = 1s, .sentinel_groups = {group}, .credentials = fixed("data")});
  EXPECT_THAT(client.Acquire("a", kPatiently), IsOk());
  EXPECT_THAT(client.redis().value().Execute({"SET", "k", "v"}), IsOk());
}

TEST(SentinelTest, EachGroupHasOneVoteBesideNodes) {
  SentinelServers first({.servers = 2, .sentinels = 1});
  SentinelServers second({.servers = 2, .sentinels = 1});
  RedisServer node;
  const BlockingClient client = NewClient(
      {.nodes = {node.url()}, .max_ttl = 1s, .sentinel_groups = {first.group(), second.group()}});
  EXPECT_EQ(client.Nodes().value()[2].node, "mymaster@" + second.sentinel(0).address());
  // A group of the same name on other Sentinels is another voter.
  const SentinelGroup third = {.name = kGroupName, .sentinels = {"redis://127.0.0.1:1"}};
  const BlockingClient other = NewClient(
      {.nodes = {node.url()}, .max_ttl = 1s, .sentinel_groups = {first.group(), third}}, kNoWait);
  EXPECT_THAT(other.Acquire("a", kPatiently), FailsAs(IsMisconfigured));
  first.server(0).Kill();
  EXPECT_THAT(client.Acquire("a", kPatiently), IsOk());
  node.Kill();
  EXPECT_THAT(client.Acquire("b", {.ttl = 1s}), FailsAs(IsNoQuorum));
}

}  // namespace
}  // namespace holdfast::testing::sentinel_test
