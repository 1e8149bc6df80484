// Locks and commands through real Sentinels.
#include "server/suite.h"
#include "support/sentinel_servers.h"

namespace holdfast::testing::sentinel_test {
namespace {

using std::chrono::steady_clock;

constexpr seconds kLease{6};
constexpr seconds kMaxTtl{1};
constexpr AcquireOptions kPatiently = {.ttl = 1s, .wait = 2 * kPatience};

// The servers have Redis's default settings.
GroupSetup DefaultGroup(int servers, int sentinels) {
  return {.servers = servers, .sentinels = sentinels, .min_replicas = 0, .max_lag_s = 10};
}

BlockingClient ClientOf(const SentinelGroup& group) {
  return NewClient({.max_ttl = kMaxTtl, .sentinel_groups = {group}}, kNoWait);
}

NodeStatus StatusOf(const BlockingClient& client) { return client.Nodes().value().front(); }

bool ComesToSay(const BlockingClient& client, const std::string& text) {
  return Eventually([&] { return StatusOf(client).reason.find(text) != std::string::npos; });
}

bool ComesToUse(const BlockingClient& client, const RedisServer& server) {
  return Eventually([&] { return StatusOf(client).server == server.address(); });
}

TEST(SentinelTest, LocksCommandsAndSubscriptionsFollowAFailOver) {
  SentinelServers servers({.max_lag_s = 3});
  const BlockingClient client = ClientOf(servers.group());
  const std::uint64_t fence = client.Acquire("a", kPatiently).value().fence();
  EXPECT_EQ(StatusOf(client).node, kGroupName);
  const BlockingRedis redis = client.redis().value();
  std::atomic<int> messages = 0;
  const auto subscription = redis.Subscribe("news", [&](const Message&) { ++messages; });
  ASSERT_THAT(subscription, IsOk());

  const auto before = steady_clock::now();
  RedisServer& master = servers.server(servers.FailOver());
  ASSERT_TRUE(ComesToUse(client, master));
  EXPECT_GT(client.Acquire("a", kPatiently).value().fence(), fence);
  EXPECT_GE(steady_clock::now() - before, 8'500ms);  // F7: max_ttl + 1.5 T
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
  EXPECT_TRUE(ComesToSay(late, "2 of 3 Sentinels answer, and 2 must name the same master"));
  servers.sentinel(0).Kill();
  servers.sentinel(1).Kill();
  EXPECT_TRUE(ComesToSay(late, "0 of 3 Sentinels answer"));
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

TEST(SentinelTest, AGroupWithDefaultSettingsGrantsLocksAndIsWatched) {
  const SentinelServers servers(DefaultGroup(/*servers=*/3, /*sentinels=*/3));
  const BlockingClient client = NewClient({.sentinel_groups = {servers.group()}});
  const auto lock = client.Acquire("a");
  ASSERT_THAT(lock, IsOk());
  const NodeStatus status = StatusOf(client);
  EXPECT_EQ(status.warning, "");
  EXPECT_EQ(status.replica_watch, WatchMode::kOn);
  EXPECT_EQ(status.watched_replicas.value().expected, 2);

  const BlockingClient trusting =
      NewClient({.sentinel_groups = {servers.group()}, .trust_failover = true});
  EXPECT_THAT(trusting.Acquire("a"), FailsAs(IsHeldByOther));
  EXPECT_EQ(StatusOf(trusting).replica_watch, WatchMode::kOn);
}

TEST(SentinelTest, AGroupWithoutReplicasGrantsLocks) {
  const SentinelServers servers(DefaultGroup(/*servers=*/1, /*sentinels=*/1));
  const BlockingClient client = ClientOf(servers.group());
  EXPECT_THAT(client.Acquire("a", kPatiently), IsOk());
  EXPECT_EQ(StatusOf(client).warning, "");
}

// F8
TEST(SentinelTest, AConnectedClientStopsWithoutAMajorityAndThenGoesOnWithItsLock) {
  constexpr char kExplanation[] = "1 of 3 Sentinels answers, and 2 must name the same master";
  SentinelServers servers(DefaultGroup(/*servers=*/1, /*sentinels=*/3));
  const BlockingClient client = NewClient({.max_ttl = 2min, .sentinel_groups = {servers.group()}});
  BlockingLock lock = client.Acquire("held", {.ttl = 2min}).value();

  servers.sentinel(1).Kill();
  servers.sentinel(2).Kill();
  const auto killed_at = steady_clock::now();
  auto last_granted_call = killed_at;
  ASSERT_TRUE(Eventually([&] {
    const auto called_at = steady_clock::now();
    auto other = client.Acquire("other");
    if (!other.ok()) return true;
    last_granted_call = called_at;
    other->Release().IgnoreError();
    return false;
  }));
  EXPECT_LT(last_granted_call - killed_at, kLease);
  EXPECT_TRUE(ComesToSay(client, kExplanation)) << StatusOf(client).reason;
  EXPECT_FALSE(StatusOf(client).ready);
  const auto is_explained = StatusIs(absl::StatusCode::kUnavailable, HasSubstr(kExplanation));
  EXPECT_THAT(client.Acquire("new"), AllOf(FailsAs(IsNoQuorum), is_explained));
  EXPECT_THAT(lock.Extend(2min), is_explained);

  servers.sentinel(1).Restart();
  AwaitNodes(client, 1);
  EXPECT_THAT(lock.Extend(2min), IsOk());
  EXPECT_THAT(client.Acquire("new"), IsOk());
  EXPECT_EQ(client.GetStats().value().node_quarantines, 0U);
}

// F8: it may have been promoted just before, so its predecessor may still have clients.
TEST(SentinelTest, TheQuarantineOfAnEmptiedMasterIncludesTheLease) {
  SentinelServers servers(DefaultGroup(/*servers=*/1, /*sentinels=*/1));
  servers.server(0).Kill();
  const auto emptied_at = steady_clock::now();
  servers.server(0).RestartEmpty();
  const BlockingClient client = ClientOf(servers.group());
  std::optional<milliseconds> votes_in;
  ASSERT_TRUE(Eventually([&] {
    votes_in = StatusOf(client).votes_in;
    return votes_in.has_value();
  }));
  constexpr seconds kQuarantine = kMaxTtl + kLease;
  EXPECT_GE(steady_clock::now() + *votes_in - emptied_at, kQuarantine);
  EXPECT_LE(*votes_in, kQuarantine + 1s) << "min-replicas-max-lag has no effect on this master";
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
