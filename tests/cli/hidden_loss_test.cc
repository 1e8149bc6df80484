// Servers that lack locks although they were not restarted: a moved address, older data, evictions
// and a proxy that hides the server.
#include "cli/program.h"
#include "cli/refused_grants.h"
#include "support/status_matchers.h"

namespace holdfast::testing::hidden_loss_test {
namespace {

// The quarantine outlasts the test. The address is a symbolic link to one server's unix socket.
class HiddenLossTest : public ::testing::Test {
 protected:
  HiddenLossTest() { LeadTo(blue_); }

  void LeadTo(const RedisServer& server) {
    const std::string next = dir_.File("next");
    ASSERT_EQ(symlink(server.socket_path().c_str(), next.c_str()), 0);
    ASSERT_EQ(rename(next.c_str(), dir_.File("redis.sock").c_str()), 0);
    for (RedisServer* each : {&blue_, &green_}) each->Command({"CLIENT", "KILL", "TYPE", "normal"});
  }

  std::string url() const { return "unix://" + dir_.File("redis.sock"); }
  BlockingClient Connect() const {
    return NewClient({.nodes = {url()}, .max_ttl = std::chrono::hours(1)});
  }
  Finished Run(const Words& arguments) const {
    return RunAlone(arguments, {"HOLDFAST_NODES=" + UrlWithTimeout(url()), "HOLDFAST_MAX_TTL=1h"});
  }

  void ExpectNoLockBecause(const std::string& cause) {
    const Finished end = Run({"run", "-n", "a", "--", "true"});
    EXPECT_EQ(end.exit_status, 69) << end;
    EXPECT_THAT(end.err, AllOf(HasSubstr(cause), Not(HasSubstr("installation"))));
    EXPECT_EQ(Run({"run", "-n", "--new-installation", "a", "--", "true"}).exit_status, 69);
  }
  static bool IsShut(RedisServer& server) {
    return server.Command({"HGET", "holdfast:guard", "pass"}).empty();
  }

  TempDir dir_;
  RedisServer blue_{ServerSetup{.unix_socket = true}};
  RedisServer green_{ServerSetup{.unix_socket = true}};
};

TEST_F(HiddenLossTest, AddressThatMovesBackIsQuarantined) {
  const BlockingClient client = Connect();
  LeadTo(green_);
  ASSERT_TRUE(Eventually([this] { return IsShut(green_); }));
  LeadTo(blue_);
  ASSERT_TRUE(Eventually([this] { return IsShut(blue_); }));
  ExpectNoLockBecause("its address has moved to another server");
}

TEST_F(HiddenLossTest, CounterThatWentBackOnTheSameServerIsQuarantined) {
  const BlockingClient client = Connect();
  ASSERT_THAT(client.Acquire("a"), IsOk());
  blue_.Command({"HSET", "holdfast:guard", "hwm", "0"});
  LeadTo(blue_);
  ASSERT_TRUE(Eventually([this] { return IsShut(blue_); }));
  ExpectNoLockBecause("its data was rolled back");
}

TEST_F(HiddenLossTest, EvictedGuardIsNamedAndCannotBeDeclaredNew) {
  ASSERT_EQ(Run({"acquire", "--ttl", "10s", "a"}).exit_status, 0);
  blue_.Command({"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"});
  blue_.Command({"CONFIG", "SET", "maxmemory", "1"});
  ASSERT_TRUE(Eventually([this] { return blue_.Command({"DBSIZE"}) == "0"; }));
  blue_.Command({"CONFIG", "SET", "maxmemory", "0"});
  EXPECT_THAT(Run({"list"}).err, AllOf(HasSubstr("evicted keys"), Not(HasSubstr("installation"))));
  ExpectNoLockBecause("it has evicted keys");
}

TEST_F(HiddenLossTest, FlushIsNamed) {
  blue_.Command({"FLUSHALL"});
  ExpectNoLockBecause("in a flush");
}

TEST_F(HiddenLossTest, ProxyIsRefusedOnlyIfItHidesTheServer) {
  ShardingProxy proxy(blue_.port(), /*sharded=*/false);
  const auto run = [&proxy](const Words& arguments, Words env) {
    env.push_back("HOLDFAST_NODES=" + UrlWithTimeout(proxy.url()));
    return RunAlone(arguments, env);
  };
  EXPECT_EQ(run({"doctor"}, {}).exit_status, 0);

  blue_.Kill();
  blue_.RestartEmpty();
  proxy.HideRunId();
  const Words acknowledged = {"HOLDFAST_ACKNOWLEDGED_WARNINGS=hidden-fail-over"};
  ASSERT_EQ(run({"init", "--new-installation"}, acknowledged).exit_status, 0);
  ExpectOnlyGrantsAreRefused(run, "hidden-fail-over",
                             AllOf(HasSubstr("two holders"), HasSubstr("without the proxy")));
}

TEST_F(HiddenLossTest, ServerWhoseScriptsSeeNoInfoIsRefused) {
  const FakePeer proxy(AnswerTo("admit", {.bytes = "*10\r\n+STATE\r\n+4711\r\n:0\r\n:0\r\n+0\r\n"
                                                   ":0\r\n+42\r\n+0\r\n+\r\n+\r\n"}));
  const Words doctor = {"doctor", "--nodes", proxy.url()};
  const Finished end = RunAlone(doctor);
  EXPECT_EQ(end.exit_status, 78) << end;
  EXPECT_THAT(end.out, AllOf(HasSubstr("cannot call INFO"), HasSubstr("Allow +info")));
  EXPECT_EQ(RunAlone(doctor, {"HOLDFAST_ACKNOWLEDGED_WARNINGS=hidden-fail-over"}).exit_status, 0);
}

}  // namespace
}  // namespace holdfast::testing::hidden_loss_test
