// Rule 14: InitServers shortens the first wait only for servers that prove to be unused.
#include "holdfast/init.h"

#include "server/suite.h"

namespace holdfast::testing::init_test {
namespace {

class InitTest : public ::testing::Test {
 protected:
  // Expects that the servers have to wait.
  InitProgress Refusal() {
    InitProgress last;
    const absl::Status status = InitServers(
        options_, {.wait = 0s, .on_progress = [&](const InitProgress& now) { last = now; }});
    EXPECT_TRUE(IsNoQuorum(status)) << status;
    return last;
  }
  void ExpectNoProof(const std::string& why) {
    EXPECT_THAT(Refusal().unproven, HasSubstr(why));
    EXPECT_EQ(Guard("unused"), "(nil)");
  }
  void Use() {
    ClientOptions first = options_;
    first.new_installation = true;
    NewClient(first, kNoWait).Acquire("a", {.ttl = 1h, .wait = kPatience}).value().Detach();
  }
  void Renew() {
    server_.Kill();
    server_.RestartEmpty();
  }
  void AwaitUptime(int seconds) {
    const auto uptime = [&] { return FieldOf(server_.Command({"INFO"}), "uptime_in_seconds"); };
    ASSERT_TRUE(Eventually([&] { return std::stoi(uptime()) >= seconds; }));
  }
  // As `holdfast doctor` does.
  BlockingClient CheckHealth() {
    EXPECT_THAT(InitServers(options_, {.only_examines = true}), IsOk());
    BlockingClient client = NewClient(options_, kNoWait);
    EXPECT_THAT(client.Nodes(), IsOk());
    return client;
  }
  void ForceQuarantine() {
    server_.Command({"HSET", "holdfast:guard", "run_id", "quarantine", "copied", "1", "pass", ""});
  }
  std::string Guard(const std::string& field) {
    return server_.Command({"HGET", "holdfast:guard", field});
  }

  RedisServer server_{Durability::kNone};
  ClientOptions options_{.nodes = {server_.url()}, .max_ttl = 1h};
};

TEST_F(InitTest, AnOldUnusedServerIsReadyAtOnceEvenAfterAReader) {
  options_.max_ttl = 2s;
  ClientOptions reader = options_;
  reader.read_only = true;
  EXPECT_EQ(NewClient(reader, kNoWait).Nodes().value()[0].cause, NodeCause::kNotSetUp);
  EXPECT_EQ(server_.Command({"DBSIZE"}), "0");
  AwaitUptime(3);
  EXPECT_THAT(InitServers(options_, {.wait = 0s}), IsOk());
  const std::int64_t opened_ms = std::stoll(Guard("pass")) / 1000;
  EXPECT_LE(std::stoll(Guard("lost")), opened_ms - 2000) << "jobs are refused from the start";
}

TEST_F(InitTest, ARestartedServerWaitsForItsEarlierLocks) {
  Use();
  Renew();
  const InitProgress progress = Refusal();
  EXPECT_EQ(progress.unproven, "");
  EXPECT_GT(progress.ready_in, 55min);
  EXPECT_EQ(progress.missing.size(), 1U);
}

TEST_F(InitTest, AServerThatLostALockHasNoProof) {
  Use();
  server_.Command({"DEL", "holdfast:guard", "lock:a"});
  ExpectNoProof("a client has used it");
  ExpectNoProof("already set it up");
  server_.Command({"DEL", "holdfast:guard"});
  server_.Command({"SCRIPT", "FLUSH"});
  ExpectNoProof("SCRIPT FLUSH");
  server_.Command({"FLUSHALL"});
  server_.Command({"SCRIPT", "FLUSH"});
  server_.Command({"CONFIG", "RESETSTAT"});
  ExpectNoProof("CONFIG RESETSTAT");
}

TEST_F(InitTest, AServerThatLostOrGotDataHasNoProof) {
  server_.Command({"FLUSHDB"});
  ExpectNoProof("FLUSHDB");
  Renew();
  server_.Command({"SWAPDB", "0", "1"});
  ExpectNoProof("SWAPDB");
  Renew();
  server_.Command({"SET", "cached", "1"});
  server_.Command({"CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "1"});
  ASSERT_TRUE(Eventually([&] { return server_.Command({"DBSIZE"}) == "0"; }));
  server_.Command({"CONFIG", "SET", "maxmemory-policy", "noeviction", "maxmemory", "0"});
  ExpectNoProof("evicted keys");
}

TEST_F(InitTest, ARestoredServerHasNoProof) {
  const std::vector<std::vector<std::string>> file_formats = {
      {"--appendonly", "no"}, {"--aof-use-rdb-preamble", "yes"}, {"--aof-use-rdb-preamble", "no"}};
  for (const std::vector<std::string>& format : file_formats) {
    SCOPED_TRACE(format[0] + " " + format[1]);
    RedisServer restored(ServerSetup{.more = format});
    options_.nodes = {restored.url()};
    Use();
    restored.Command({"SAVE"});
    restored.Kill();
    restored.Restart();
    ASSERT_EQ(restored.Command({"DEL", "holdfast:guard"}), "1");
    EXPECT_THAT(Refusal().unproven, HasSubstr("loaded data"));
  }
}

// Only Valkey has this setting.
TEST_F(InitTest, AScriptCacheThatWasEmptiedByASettingProvesNothing) {
  Use();
  server_.Command({"DEL", "holdfast:guard", "lock:a"});
  // Only Valkey has this setting. It may refuse the change, which still counts in its statistics.
  server_.Command({"CONFIG", "SET", "lua-enable-insecure-api", "yes"});
  const bool is_valkey = server_.Command({"INFO"}).find("valkey_version:") != std::string::npos;
  ExpectNoProof(is_valkey ? "CONFIG SET" : "a client has used it");
}

TEST_F(InitTest, NothingSkipsAForcedQuarantine) {
  AwaitUptime(3);
  options_.new_installation = true;
  const auto expect_whole_wait = [&] {
    const auto start = std::chrono::steady_clock::now();
    ForceQuarantine();
    const InitProgress progress = Refusal();
    EXPECT_GE(*progress.ready_in + (std::chrono::steady_clock::now() - start), 1h - 10ms);
    EXPECT_THAT(progress.missing.at(0).reason,
                AllOf(HasSubstr("an operator"), HasSubstr("`new_installation` has no effect")));
    EXPECT_THAT(Refusal().unproven, HasSubstr("an operator"));
  };
  expect_whole_wait();
  expect_whole_wait();
}

TEST_F(InitTest, AForcedQuarantineStopsAConnectedClientAndEnds) {
  options_.max_ttl = 1s;
  options_.new_installation = true;
  server_.Command({"CONFIG", "SET", "min-replicas-max-lag", "1"});  // Its wait is added.
  const BlockingClient client = NewClient(options_, kNoWait);
  const std::int64_t fence = client.Acquire("a", {.ttl = 1s, .wait = kPatience}).value().fence();
  ForceQuarantine();
  EXPECT_FALSE(client.Acquire("b", {.ttl = 1s}).ok());
  EXPECT_GT(client.Acquire("a", {.ttl = 1s, .wait = kPatience}).value().fence(), fence);
}

TEST_F(InitTest, AHealthCheckKeepsTheProofButOnlyInitEndsTheWait) {
  AwaitUptime(5);  // The proof gives up to 2 s away, because servers round their uptime.
  const auto start = std::chrono::steady_clock::now();
  const BlockingClient first = CheckHealth();
  const NodeStatus waiting = CheckHealth().Nodes().value()[0];
  EXPECT_GE(*waiting.votes_in + (std::chrono::steady_clock::now() - start), 1h - 10ms);
  EXPECT_THAT(waiting.reason, HasSubstr("Run `holdfast init`"));

  const std::int64_t end_ms = std::stoll(Guard("till"));
  EXPECT_EQ(Refusal().unproven, "");
  EXPECT_LT(std::stoll(Guard("till")), end_ms);
  EXPECT_TRUE(Eventually([&] { return first.Nodes().value()[0].cause != NodeCause::kFirstWait; }))
      << "a connected client follows";
}

TEST_F(InitTest, ARecordedProofIsForOneDatabaseAndEndsWithItsGuard) {
  CheckHealth();
  options_.nodes = {server_.url("", "/1")};
  ExpectNoProof("a client has used it");
  options_.nodes = {server_.url()};
  server_.Command({"DEL", "holdfast:guard"});
  ExpectNoProof("a client has used it");
}

TEST_F(InitTest, TheProofWaitsForAServerThatStartsLater) {
  RedisServer first(Durability::kNone);
  RedisServer second(Durability::kNone);
  for (const auto& nodes :
       {std::vector{server_.url()}, std::vector{first.url(), second.url(), server_.url()}}) {
    server_.Kill();
    options_.nodes = nodes;
    std::stop_source stop;
    InitProgress last;
    const auto on_progress = [&](const InitProgress& progress) {
      last = progress;
      if (!server_.runs()) server_.RestartEmpty();
      if (progress.ready_in) stop.request_stop();
    };
    EXPECT_TRUE(
        absl::IsCancelled(InitServers(options_, {.on_progress = on_progress}, stop.get_token())));
    EXPECT_EQ(last.unproven, "");
    EXPECT_EQ(Guard("cause"), "started");
  }
}

TEST_F(InitTest, AServerThatStaysDownDoesNotStopAQuorum) {
  const RedisServer first(Durability::kNone);
  const RedisServer second(Durability::kNone);
  server_.Kill();
  EXPECT_TRUE(IsNoQuorum(InitServers(options_, {.wait = 100ms})));
  options_.nodes = {first.url(), second.url(), server_.url()};
  options_.max_ttl = 1s;
  EXPECT_THAT(InitServers(options_, {.wait = kPatience}), IsOk());
}

TEST_F(InitTest, ServersThatAreMarkedAsNewDoNotWaitForAnother) {
  const Nodes marked(2);
  server_.Kill();
  options_.nodes = {marked.urls()[0], marked.urls()[1], server_.url()};
  EXPECT_THAT(InitServers(options_), IsOk());
}

TEST_F(InitTest, ARecordedProofIsVoidInALaterQuarantine) {
  CheckHealth();
  // A later quarantine whose cause is unchanged, as in format 1.
  const std::int64_t later_ms = std::stoll(Guard("till")) + 1;
  server_.Command({"HSET", "holdfast:guard", "till", std::to_string(later_ms)});
  ExpectNoProof("already set it up");
}

TEST_F(InitTest, AJobThatRunsEachMinuteIsAcceptedAfterwards) {
  Use();
  // The guard as 30 s after the server's start, when its first quarantine has just ended.
  const std::int64_t opened_ms = std::stoll(Guard("till"));
  const std::string lost = absl::StrCat(opened_ms - 30'000, ":", opened_ms);
  server_.Command({"HSET", "holdfast:guard", "lost", lost});
  EXPECT_THAT(InitServers(options_, {.wait = 0s}), IsOk()) << "it never fails for this";
  EXPECT_THAT(InitServers(options_), IsOk());
  const auto now = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  const Firing run = {.instant = now, .apart = 30s};
  EXPECT_THAT(NewClient(options_, kNoWait).Acquire("job", {.wait = kPatience, .firing = run}),
              IsOk());
}

TEST_F(InitTest, ItDoesNotAdviseItself) {
  server_.Command({"SCRIPT", "FLUSH"});
  EXPECT_THAT(std::string(InitServers(options_, {.wait = 0s}).message()),
              AllOf(HasSubstr("`new_installation`"), Not(HasSubstr("holdfast init"))));
}

TEST_F(InitTest, AServerThatMayHaveReplacedAnotherHasNoProof) {
  const RedisServer master(Durability::kNone);
  server_.Command({"REPLICAOF", "127.0.0.1", std::to_string(master.port())});
  server_.Command({"REPLICAOF", "NO", "ONE"});
  ExpectNoProof("was a replica");
  Renew();
  RedisConnection sentinel = server_.Connect();
  sentinel.Command({"SUBSCRIBE", "__sentinel__:hello"});
  ExpectNoProof("Sentinels watch it");
}

TEST_F(InitTest, EveryServerNeedsAProof) {
  RedisServer other(Durability::kNone);
  other.Command({"ACL", "SETUSER", "default", "-script", "+script|load"});
  options_.nodes.push_back(other.url());
  ExpectNoProof(other.address() + ": it could not be examined");
}

TEST_F(InitTest, AClusterHasNoProofAndEachGroupIsTested) {
  RedisCluster cluster(1, 0);
  options_.nodes.clear();
  options_.clusters = {cluster.urls()};
  options_.groups = 2;
  EXPECT_THAT(Refusal().unproven, HasSubstr("outside clusters"));
  options_.new_installation = true;
  EXPECT_THAT(InitServers(options_, {.wait = kPatience}), IsOk());
}

TEST_F(InitTest, AMarkOfAnotherRunIsIgnored) {
  server_.Command({"HSET", "holdfast:guard", "unused", std::string(40, 'a')});
  EXPECT_EQ(NewClient(options_, kNoWait).Nodes().value()[0].cause, NodeCause::kFirstWait);
}

TEST_F(InitTest, InvalidOptionsWriteNothing) {
  EXPECT_TRUE(absl::IsInvalidArgument(InitServers({})));
  EXPECT_TRUE(absl::IsInvalidArgument(InitServers(options_, {.wait = -1s})));
  options_.read_only = true;
  EXPECT_TRUE(absl::IsInvalidArgument(InitServers(options_)));
  EXPECT_EQ(server_.Command({"DBSIZE"}), "0");
}

TEST_F(InitTest, BothFormsCanBeCancelled) {
  std::stop_source stop;
  const InitOptions stopping = {.on_progress = [&](const InitProgress&) { stop.request_stop(); }};
  EXPECT_TRUE(absl::IsCancelled(InitServers(options_, stopping, stop.get_token())));
  EXPECT_TRUE(absl::IsCancelled(InitServers(options_, {}, stop.get_token())));

  asio::io_context io;
  asio::cancellation_signal cancel;
  absl::Status result;
  Initializer(io.get_executor(), options_)
      .Run(asio::bind_cancellation_slot(cancel.slot(),
                                        [&](const absl::Status& status) { result = status; }));
  cancel.emit(asio::cancellation_type::terminal);
  io.run();
  EXPECT_TRUE(absl::IsCancelled(result));
}

}  // namespace
}  // namespace holdfast::testing::init_test
