// Rule 14: InitServers waits until the servers grant locks, and shortens no quarantine.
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
  void Use() {
    ClientOptions first = options_;
    first.new_installation = true;
    NewClient(first, kNoWait).Acquire("a", {.ttl = 1h, .wait = kPatience}).value().Detach();
  }
  void AwaitUptime(int seconds) {
    const auto uptime = [&] { return FieldOf(server_.Command({"INFO"}), "uptime_in_seconds"); };
    ASSERT_TRUE(Eventually([&] { return std::stoi(uptime()) >= seconds; }));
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

// An address may just have moved to such a server.
TEST_F(InitTest, AnUnusedServerWaitsFromTheFirstContact) {
  AwaitUptime(3);
  const auto start = std::chrono::steady_clock::now();
  const InitProgress progress = Refusal();
  EXPECT_GE(*progress.ready_in + (std::chrono::steady_clock::now() - start), 1h - 10ms);
  EXPECT_EQ(progress.missing.at(0).cause, NodeCause::kFirstWait);

  const std::string end = Guard("till");
  Refusal();
  EXPECT_EQ(Guard("till"), end) << "another call changes nothing";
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

TEST_F(InitTest, ItWaitsForAServerThatStartsLater) {
  const RedisServer other(Durability::kNone);
  options_.max_ttl = 100ms;
  for (const auto& nodes : {std::vector{server_.url()}, std::vector{other.url(), server_.url()}}) {
    server_.Kill();
    options_.nodes = nodes;
    const auto on_progress = [&](const InitProgress& progress) {
      if (server_.runs()) return;
      EXPECT_EQ(progress.ready_in, std::nullopt);
      server_.RestartEmpty();
    };
    EXPECT_THAT(InitServers(options_, {.wait = kPatience, .on_progress = on_progress}), IsOk());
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

TEST_F(InitTest, AJobThatRunsEachMinuteIsAcceptedAfterwards) {
  Use();
  // The guard as 30 s after the first contact, when its first quarantine has just ended.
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
  EXPECT_THAT(std::string(InitServers(options_, {.wait = 0s}).message()),
              AllOf(HasSubstr("`new_installation`"), Not(HasSubstr("holdfast init"))));
}

TEST_F(InitTest, EachGroupOfAClusterIsTested) {
  RedisCluster cluster(1, 0);
  options_.nodes.clear();
  options_.clusters = {cluster.urls()};
  options_.groups = 2;
  EXPECT_EQ(Refusal().missing.size(), 6U);
  options_.new_installation = true;
  EXPECT_THAT(InitServers(options_, {.wait = kPatience}), IsOk());
}

TEST_F(InitTest, AProofOfAnOlderVersionIsIgnored) {
  const std::string run_id = FieldOf(server_.Command({"INFO"}), "run_id");
  server_.Command({"HSET", "holdfast:guard", "unused", run_id});
  EXPECT_EQ(Refusal().missing.at(0).cause, NodeCause::kFirstWait);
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
