// Rule 18: a server whose URL has `disposable=true`.
#include "holdfast/sync/run_once.h"
#include "server/suite.h"

namespace holdfast::testing::disposable_test {
namespace {

constexpr char kParameter[] = "?disposable=true";
constexpr char kGuard[] = "holdfast:guard";

// Nothing is declared new, and a wait would outlast the test.
BlockingClient ClientOf(const std::string& url, std::chrono::milliseconds max_ttl = 1h) {
  return NewClient({.nodes = {url}, .max_ttl = max_ttl, .connect_timeout = kPatientTimeout},
                   kNoWait);
}

Firing::Time Now() {
  return std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
}

absl::Status RunDailyJob(const BlockingClient& client, std::string_view name = "report") {
  return RunOnce(client, name, {.instant = Now(), .apart = 12h}, [] {});
}

void AwaitUptime(RedisServer& server, int seconds) {
  ASSERT_TRUE(Eventually([&] {
    return std::stoi(FieldOf(server.Command({"INFO"}), "uptime_in_seconds")) >= seconds;
  }));
}

// Expects that the client grants no lock, and returns why.
std::string RefusalOf(const BlockingClient& client) {
  NodeStatus node;
  bool is_granted = false;
  EXPECT_TRUE(Eventually([&] {
    is_granted = client.Acquire("refused").ok();
    node = client.Nodes().value().at(0);
    return is_granted || node.votes_in.has_value();
  }));
  EXPECT_FALSE(is_granted || client.Acquire("refused").ok());
  return node.reason;
}

class DisposableServerTest : public ::testing::Test {
 protected:
  std::string url() const { return server_.url() + kParameter; }

  void RestartEmpty() {
    server_.Kill();
    server_.RestartEmpty();
  }
  void RestartFromSnapshot() {
    ASSERT_EQ(server_.Command({"SAVE"}), "OK");
    server_.Kill();
    server_.RestartFromSnapshot();
    ASSERT_EQ(server_.Command({"EXISTS", kGuard}), "1");
  }

  // Each of 200 tests begins with `lose_data`. Returns the median of the script calls for a lock.
  int RunTests(const std::function<void()>& lose_data) {
    const BlockingClient client = ClientOf(url());
    std::int64_t last_fence = 0;
    std::vector<int> calls;
    for (int test = 0; test < 200; ++test) {
      SCOPED_TRACE(test);
      lose_data();
      const bool is_job_first = test % 2 == 1;
      if (is_job_first) {
        EXPECT_THAT(RunDailyJob(client), IsOk());
      }
      const int calls_before = ScriptCalls(server_);
      auto lock = client.Acquire("a");
      EXPECT_THAT(lock, IsOk());
      if (HasFailure()) return 0;
      if (!is_job_first) {
        calls.push_back(ScriptCalls(server_) - calls_before);
        EXPECT_THAT(RunDailyJob(client), IsOk());
      }
      EXPECT_GT(lock->fence(), last_fence);
      last_fence = lock->fence();
      EXPECT_TRUE(IsHeldByOther(client.Acquire("a").status()));
      EXPECT_TRUE(IsAlreadyRun(RunDailyJob(client)));
      EXPECT_THAT(lock->Release(), IsOk());
    }
    std::ranges::sort(calls);
    return calls[calls.size() / 2];
  }

  RedisServer server_{Durability::kNone};
};

TEST_F(DisposableServerTest, AFlushCostsAtMostFiveCalls) {
  for (const char* const flush : {"FLUSHALL", "FLUSHDB"}) {
    EXPECT_LE(RunTests([&] { server_.Command({flush}); }), 1 + 5) << flush;
  }
  EXPECT_EQ(server_.CallsOf("flushall"), 200) << "the statistics are never reset";
}

TEST_F(DisposableServerTest, EmptyRestartsCostNoWait) {
  RunTests([this] { RestartEmpty(); });
}

TEST_F(DisposableServerTest, ARestartFromASnapshotCostsNoWait) {
  const BlockingClient client = ClientOf(url());
  EXPECT_THAT(client.Acquire("a"), IsOk());
  RestartFromSnapshot();
  EXPECT_THAT(RunDailyJob(client), IsOk());
}

TEST_F(DisposableServerTest, EndsTheWaitsThatAnOrdinaryClientHasBegun) {
  const std::function<void()> losses[] = {[] {}, [this] { RestartFromSnapshot(); },
                                          [this] { server_.Command({"FLUSHALL"}); }};
  int job = 0;
  for (const auto& lose_data : losses) {
    lose_data();
    RefusalOf(ClientOf(server_.url()));
    EXPECT_THAT(RunDailyJob(ClientOf(url()), std::to_string(++job)), IsOk());
    EXPECT_THAT(ClientOf(server_.url()).Acquire("a"), IsOk());
  }
}

TEST_F(DisposableServerTest, RefusesNoJobAfterAnOrdinaryClientHasWaited) {
  const BlockingClient idle = ClientOf(url(), 1s);
  ASSERT_THAT(idle.Acquire("first", {.ttl = 1s, .wait = kPatience}), IsOk());
  server_.Command({"FLUSHALL"});
  const BlockingClient ordinary = ClientOf(server_.url(), 1s);
  ASSERT_THAT(ordinary.Acquire("a", {.ttl = 1s, .wait = kPatience}), IsOk());
  const RunOnceOptions daily = {.instant = Now(), .apart = 12h, .wait = kPatience, .ttl = 1s};
  EXPECT_FALSE(RunOnce(ordinary, "report", daily, [] {}).ok());
  EXPECT_THAT(RunOnce(idle, "report", daily, [] {}), IsOk());
}

TEST_F(DisposableServerTest, AWaitingOrdinaryClientFollows) {
  server_.Command({"FLUSHALL"});
  const BlockingClient ordinary = ClientOf(server_.url());
  RefusalOf(ordinary);
  EXPECT_THAT(ClientOf(url()).Acquire("a"), IsOk());
  EXPECT_THAT(ordinary.Acquire("b", {.wait = kPatience}), IsOk());
}

TEST_F(DisposableServerTest, AReadOnlyClientNeedsNoWaitAndWritesNothing) {
  server_.Command({"FLUSHALL"});
  const BlockingClient reader = NewClient({.nodes = {url()}, .read_only = true}, kNoWait);
  EXPECT_EQ(reader.Inspect("a").value().verdict.state, LockVerdict::State::kFree);
  EXPECT_EQ(server_.Command({"DBSIZE"}), "0");
}

TEST_F(DisposableServerTest, AJobsRecordShowsNoLossAfterAFlush) {
  const BlockingClient client = ClientOf(url());
  EXPECT_THAT(client.Acquire("a"), IsOk());
  server_.Command({"FLUSHALL"});
  EXPECT_EQ(client.InspectJob("report").value().job.forgotten_up_to, std::nullopt);
  EXPECT_THAT(server_.Command({"HGET", kGuard, "lost"}), StartsWith("0:"));
}

TEST_F(DisposableServerTest, AFlushCostsNoWaitWhereOnlyKeysWithATtlAreEvicted) {
  server_.Command({"CONFIG", "SET", "maxmemory-policy", "volatile-lru"});
  server_.Command({"SET", "cached", "x", "EX", "3600"});
  server_.Command({"CONFIG", "SET", "maxmemory", "1"});
  ASSERT_TRUE(Eventually([this] { return server_.Command({"DBSIZE"}) == "0"; }));
  server_.Command({"CONFIG", "SET", "maxmemory", "0"});
  server_.Command({"FLUSHALL"});
  EXPECT_THAT(RunDailyJob(ClientOf(url())), IsOk());
}

TEST_F(DisposableServerTest, AnotherClientKeepsALockThatWasTakenAfterTheFlush) {
  const BlockingClient first = ClientOf(url());
  const BlockingClient second = ClientOf(url());
  for (int flush = 0; flush < 20; ++flush) {
    server_.Command({"FLUSHALL"});
    BlockingLock lock = first.Acquire("a").value();
    EXPECT_TRUE(IsHeldByOther(second.Acquire("a").status()));
    EXPECT_THAT(lock.Extend(10s), IsOk());
  }
}

TEST_F(DisposableServerTest, HasNoEffectOnAServerThatHasOrWasAReplica) {
  RedisServer replica(Durability::kNone);
  replica.Command({"REPLICAOF", "127.0.0.1", std::to_string(server_.port())});
  ASSERT_TRUE(
      Eventually([&] { return FieldOf(replica.Command({"INFO"}), "master_link_status") == "up"; }));
  EXPECT_THAT(RefusalOf(ClientOf(url())), HasSubstr("no effect, because it has a replica"));

  replica.Command({"REPLICAOF", "NO", "ONE"});
  replica.Command({"FLUSHALL"});
  EXPECT_THAT(RefusalOf(ClientOf(replica.url() + kParameter)),
              HasSubstr("no effect, because it is or was a replica"));
}

TEST_F(DisposableServerTest, AClientThatHasSeenAReplicaNeverWaives) {
  RedisServer replica(Durability::kNone);
  replica.Command({"REPLICAOF", "127.0.0.1", std::to_string(server_.port())});
  ASSERT_TRUE(
      Eventually([&] { return FieldOf(replica.Command({"INFO"}), "master_link_status") == "up"; }));
  const BlockingClient client = ClientOf(url());
  RefusalOf(client);
  replica.Kill();
  RestartEmpty();
  EXPECT_TRUE(Eventually([&] {
    EXPECT_FALSE(client.Acquire("refused").ok());
    return server_.Command({"EXISTS", kGuard}) == "1";
  }));
  EXPECT_THAT(RefusalOf(client), HasSubstr("only while a replica is connected"));
}

TEST_F(DisposableServerTest, ARejectedClientEndsNoQuarantine) {
  RefusalOf(ClientOf(server_.url()));
  const ClientOptions others[] = {{.nodes = {url()}, .max_ttl = 1min},
                                  {.nodes = {url()}, .max_ttl = 1min, .read_only = true},
                                  {.nodes = {url()}, .max_ttl = 1h, .membership = "other"}};
  for (const ClientOptions& options : others) {
    const BlockingClient rejected = NewClient(options, kNoWait);
    EXPECT_TRUE(Eventually([&] { return rejected.Nodes()->at(0).vote == Vote::kRefused; }));
    EXPECT_EQ(server_.Command({"HGET", kGuard, "pass"}), "");
  }
}

TEST(DisposableOneOfThreeTest, ARejectedClientEndsNoQuarantine) {
  Nodes nodes(3, Durability::kNone);
  const BlockingClient production = NewClient({.nodes = nodes.urls(), .max_ttl = 1h}, kNoWait);
  ASSERT_TRUE(nodes.AwaitKey(kGuard));
  const BlockingClient rejected = ClientOf(nodes[0].url() + kParameter);
  EXPECT_THAT(rejected.Acquire("a", {.wait = kPatience}), FailsAs(IsMisconfigured));
  EXPECT_EQ(nodes[0].Command({"HGET", kGuard, "pass"}), "");
}

// Without an OPEN from before the first admit.lua, this restart's quarantine would stay.
TEST_F(DisposableServerTest, AnotherAddressIsNoOtherConfigurationAfterARestartFromASnapshot) {
  const std::string by_name = absl::StrCat("redis://localhost:", server_.port(), kParameter);
  EXPECT_THAT(ClientOf(url()).Acquire("a"), IsOk());
  RestartFromSnapshot();
  server_.Command({"EVAL", "redis.call('SELECT', 1) redis.call('FLUSHDB')", "0"});
  EXPECT_THAT(RunDailyJob(ClientOf(by_name)), IsOk());
  RestartFromSnapshot();
  EXPECT_THAT(ClientOf(by_name).Acquire("b"), IsOk());
  EXPECT_THAT(server_.Command({"HGET", kGuard, "fingerprint"}), HasSubstr(server_.address()));
}

TEST(DisposableTlsServerTest, HasNoEffect) {
  const TempDir dir;
  const CertificateAuthority authority;
  const CertificateFiles files = WriteTo(dir, "node", authority.Issue({.ips = {"127.0.0.1"}}));
  const std::string ca_file = authority.WriteTo(dir);
  const RedisServer server(ServerSetup{.durability = Durability::kNone,
                                       .tls_certificate_file = files.certificate,
                                       .tls_key_file = files.key,
                                       .tls_ca_file = ca_file});
  EXPECT_THAT(RefusalOf(ClientOf(server.tls_url() + kParameter + "&ssl_ca_certs=" + ca_file)),
              HasSubstr("no effect, because it uses TLS"));
}

enum class Cause { kOperator, kReconfigure, kMovedAddress, kEviction };

void PrintTo(Cause cause, std::ostream* out) {
  constexpr const char* kNames[] = {"Operator", "Reconfigure", "MovedAddress", "Eviction"};
  *out << kNames[static_cast<int>(cause)];
}

class LastingQuarantineTest : public DisposableServerTest,
                              public ::testing::WithParamInterface<Cause> {
 protected:
  LastingQuarantineTest() { EXPECT_THAT(ClientOf(url()).Acquire("a"), IsOk()); }

  std::string url() const { return address_.url() + kParameter; }

  // Returns a client with the parameter that has seen the quarantine begin.
  BlockingClient BeginQuarantine() {
    if (GetParam() == Cause::kMovedAddress) return MoveAddress();
    if (GetParam() == Cause::kOperator) {
      server_.Command({"HSET", kGuard, "run_id", "quarantine", "copied", "1", "pass", ""});
    } else if (GetParam() == Cause::kReconfigure) {
      max_ttl_ = 2h;
      EXPECT_THAT(ClientOf(url(), max_ttl_).Reconfigure(), IsOk());
    } else {
      Evict();
    }
    return ClientOf(url(), max_ttl_);
  }

  Proxy address_{server_.port()};
  std::chrono::milliseconds max_ttl_ = 1h;

 private:
  void Evict() {
    server_.Command({"CONFIG", "SET", "maxmemory-policy", "allkeys-random"});
    server_.Command({"CONFIG", "SET", "maxmemory", "1"});
    EXPECT_TRUE(Eventually([this] { return server_.Command({"DBSIZE"}) == "0"; }));
    server_.Command({"CONFIG", "SET", "maxmemory", "0"});
  }

  BlockingClient MoveAddress() {
    const RedisServer previous(Durability::kNone);
    address_.LeadTo(previous.port());
    BlockingClient client = ClientOf(url());
    AwaitUptime(server_, 4);  // Otherwise the move looks like a restart.
    EXPECT_THAT(client.Acquire("a"), IsOk());
    address_.LeadTo(server_.port());
    return client;
  }
};

TEST_P(LastingQuarantineTest, StaysForNewClientsAlsoAfterRestarts) {
  EXPECT_THAT(RefusalOf(BeginQuarantine()), HasSubstr("disposable=true does not end this wait"));
  RefusalOf(ClientOf(url(), max_ttl_));
  RestartFromSnapshot();
  RefusalOf(ClientOf(url(), max_ttl_));
  RestartFromSnapshot();
  RefusalOf(ClientOf(address_.url(), max_ttl_));
  RefusalOf(ClientOf(url(), max_ttl_));
}

TEST_P(LastingQuarantineTest, StaysForAnOpenClientAfterAnEmptyRestart) {
  const BlockingClient client = BeginQuarantine();
  RefusalOf(client);
  RestartEmpty();
  EXPECT_TRUE(Eventually([&] {
    EXPECT_FALSE(client.Acquire("refused").ok());
    return server_.Command({"EXISTS", kGuard}) == "1";
  }));
  RefusalOf(client);
}

INSTANTIATE_TEST_SUITE_P(Causes, LastingQuarantineTest,
                         ::testing::Values(Cause::kOperator, Cause::kReconfigure,
                                           Cause::kMovedAddress, Cause::kEviction));

}  // namespace
}  // namespace holdfast::testing::disposable_test
