// The replica watch, F13 to F17: a master that may have been replaced stops counting.
#include "holdfast/log_observer.h"
#include "server/fixtures.h"
#include "server/lock/cluster/cluster_locks.h"
#include "support/replicated_master.h"

namespace holdfast::testing::replica_watch_test {
namespace {

using std::chrono::seconds;
using std::chrono::steady_clock;

constexpr seconds kDefaultLag{10};
constexpr seconds kShortOverlap{4};  // With the lag of ReplicationSetup.
constexpr AcquireOptions kLong = {.ttl = 30s, .wait = kPatience};

NodeStatus NodeOf(const BlockingClient& client) { return client.Nodes().value().front(); }

bool Hears(const BlockingClient& client, int replicas) {
  const auto watched = NodeOf(client).watched_replicas;
  return watched && watched->heard == replicas;
}

bool IsStopped(const BlockingClient& client) {
  return NodeOf(client).cause == NodeCause::kTooFewReplicas;
}

int ConnectionsTo(RedisServer& server) {
  return std::stoi(FieldOf(server.Command({"INFO", "stats"}), "total_connections_received"));
}

class ReplicaWatchTest : public ::testing::Test {
 protected:
  void StartService(const ReplicationSetup& setup = {}) { service_.emplace(setup); }
  RedisServer& master() { return service_->master(); }

  ClientOptions Options() const { return {.nodes = {service_->url()}}; }

  ClientOptions OptionsAcknowledging(const std::string& warning) const {
    return {.nodes = {service_->url()}, .acknowledged_warnings = {warning}};
  }

  void Configure(const std::string& setting, const std::string& value) {
    ASSERT_EQ(master().Command({"CONFIG", "SET", setting, value}), "OK");
  }

  bool ListsNoReplica() {
    return FieldOf(master().Command({"INFO", "replication"}), "connected_slaves") == "0";
  }

  ClientOptions OptionsWithLog() {
    const auto keep = [this](std::string_view line) {
      const std::lock_guard guard(mutex_);
      absl::StrAppend(&log_, std::string(line), "\n");
    };
    ClientOptions options = Options();
    options.observer = std::make_shared<LogObserver>(keep);
    return options;
  }

  std::string Log() {
    const std::lock_guard guard(mutex_);
    return log_;
  }

  void CutOff(const BlockingClient& client) {
    service_->Silence();
    ASSERT_TRUE(Eventually([&] { return IsStopped(client); }));
  }

  // Waits until any client that watches would have stopped.
  void AwaitLongSilence() {
    ASSERT_TRUE(Eventually([&] {
      const std::string state = FieldOf(master().Command({"INFO", "replication"}), "slave0");
      return seconds(std::stoi(state.substr(state.find("lag=") + 4))) > kShortOverlap;
    }));
  }

  std::optional<ReplicatedMaster> service_;

 private:
  std::mutex mutex_;
  std::string log_;
};

TEST_F(ReplicaWatchTest, AHealthyPairGivesNoWarning) {
  StartService({.max_lag = kDefaultLag});
  const BlockingClient client = NewClient(OptionsWithLog());
  EXPECT_THAT(client.Acquire("a"), IsOk());
  const NodeStatus status = NodeOf(client);
  EXPECT_EQ(status.warning, "");
  EXPECT_EQ(status.replica_watch, WatchMode::kOn);
  ASSERT_TRUE(status.watched_replicas.has_value());
  EXPECT_EQ(status.watched_replicas->expected, 1);
  EXPECT_EQ(status.watched_replicas->heard, 1);
  EXPECT_EQ(Log(), "");
}

TEST_F(ReplicaWatchTest, ACycleNeedsNoFurtherRequest) {
  constexpr int kCycles = 200;
  constexpr seconds kCheckInterval{5};
  StartService({.max_lag = kDefaultLag});
  const BlockingClient client = NewClient(Options());
  ASSERT_TRUE(Hears(client, 1));
  ASSERT_THAT(client.Acquire("a").value().Release(), IsOk());
  const auto start = steady_clock::now();
  ASSERT_EQ(master().Command({"CONFIG", "RESETSTAT"}), "OK");
  for (int i = 0; i < kCycles; ++i) ASSERT_THAT(client.Acquire("a").value().Release(), IsOk());
  const int infos = master().CallsOf("info");
  const int scripts = ScriptCalls(master());
  const auto checks = 1 + (steady_clock::now() - start) / kCheckInterval;
  EXPECT_LE(scripts, 2 * kCycles + checks);
  EXPECT_LE(infos, 2 * checks) << "the client may also check the server's identity";
}

TEST_F(ReplicaWatchTest, ACutOffMasterGrantsNothingUntilItHearsItsReplica) {
  StartService();
  const BlockingClient client = NewClient(Options());
  const auto now = std::chrono::floor<seconds>(std::chrono::system_clock::now());
  const std::pair<Names, AcquireOptions> calls[] = {{"plain", {}},
                                                    {"waited", {.wait = 100ms}},
                                                    {"read", {.shared = true}},
                                                    {"permit", {.max_holders = 2}},
                                                    {{"first", "second"}, {}},
                                                    {"kept", {.keep_for = 1h}},
                                                    {"job", {.firing = Firing{.instant = now}}}};
  ASSERT_NO_FATAL_FAILURE(CutOff(client));
  const BlockingClient newcomer = NewClient(Options(), kNoWait);
  ASSERT_TRUE(IsStopped(newcomer));
  for (const auto& [names, options] : calls) {
    EXPECT_THAT(client.Acquire(names, options), FailsAs(IsNoQuorum));
    EXPECT_THAT(newcomer.Acquire(names, options), FailsAs(IsNoQuorum));
  }
  EXPECT_EQ(master().Command({"KEYS", "lock:*"}), "");

  service_->Resume();
  for (auto [names, options] : calls) {
    options.wait = kPatience;
    EXPECT_THAT(client.Acquire(names, options), IsOk());
  }
  EXPECT_THAT(newcomer.Acquire("other", kLong), IsOk());
  for (const BlockingClient& each : {client, newcomer}) {
    EXPECT_EQ(each.GetStats().value().node_quarantines, 0U);
  }
}

TEST_F(ReplicaWatchTest, ACutOffMasterExtendsNothingButReleasesAndAnswers) {
  StartService();
  const BlockingClient client = NewClient(Options());
  std::vector<BlockingLock> locks;
  locks.push_back(client.Acquire("plain", kLong).value());
  locks.push_back(client.Acquire({"first", "second"}, kLong).value());
  locks.push_back(client.Acquire("read", {.ttl = 30s, .wait = kPatience, .shared = true}).value());
  locks.push_back(
      client.Acquire("permit", {.ttl = 30s, .wait = kPatience, .max_holders = 2}).value());
  BlockingLock survivor = client.Acquire("survivor", kLong).value();
  ASSERT_NO_FATAL_FAILURE(CutOff(client));
  EXPECT_EQ(client.Inspect("plain").value().nodes[0].state, NodeView::State::kHeld);
  for (BlockingLock& lock : locks) {
    const std::vector<std::string> read_expiry = {"PEXPIRETIME", "lock:" + lock.name()};
    const std::string expiry = master().Command(read_expiry);
    EXPECT_THAT(lock.Extend(30s), StatusIs(absl::StatusCode::kUnavailable,
                                           ExplainsSilentReplicas(/*had=*/1, /*hears=*/0)));
    EXPECT_EQ(master().Command(read_expiry), expiry) << lock.name();
    EXPECT_THAT(lock.Release(), IsOk());
  }
  EXPECT_EQ(master().Command({"KEYS", "lock:*"}), "lock:survivor\n");

  service_->Resume();
  AwaitNodes(client, 1);
  EXPECT_THAT(survivor.Extend(30s), IsOk());
}

TEST_F(ReplicaWatchTest, AWaiterDoesNotGetALockThatIsReleasedOnACutOffMaster) {
  StartService();
  const BlockingClient holder = NewClient(Options());
  const BlockingClient waiter = NewClient(Options());
  BlockingLock lock = holder.Acquire("a", kLong).value();
  auto next = std::async(std::launch::async, [&] { return waiter.Acquire("a", kLong); });
  ASSERT_TRUE(Eventually([&] { return holder.Inspect("a").value().waiters.size() == 1; }));
  ASSERT_NO_FATAL_FAILURE(CutOff(waiter));
  ASSERT_THAT(lock.Release(), IsOk());
  ASSERT_NO_FATAL_FAILURE(AwaitLongSilence());
  EXPECT_EQ(next.wait_for(0s), std::future_status::timeout);
  service_->Resume();
  EXPECT_THAT(next.get(), IsOk());
}

TEST_F(ReplicaWatchTest, HalfOfTheReplicasAreEnoughAndAnOutageIsExplained) {
  StartService({.replicas = 2});
  const BlockingClient client = NewClient(OptionsWithLog());
  service_->Silence(1);
  ASSERT_TRUE(Eventually([&] { return Hears(client, 1); }));
  EXPECT_THAT(client.Acquire("a", kLong), IsOk());

  service_->Silence(0);
  ASSERT_TRUE(Eventually([&] { return IsStopped(client) && Hears(client, 0); }));
  const auto explains = ExplainsSilentReplicas(/*had=*/2, /*hears=*/0);
  const NodeStatus status = NodeOf(client);
  EXPECT_FALSE(status.ready);
  EXPECT_THAT(status.reason, explains);
  EXPECT_THAT(status.remedies, Contains(HasSubstr("holdfast reconfigure")));
  EXPECT_EQ(status.votes_in, std::nullopt);
  EXPECT_EQ(status.watched_replicas.value().expected, 2);
  const absl::Status refusal = client.Acquire("b").status();
  EXPECT_THAT(refusal, StatusIs(absl::StatusCode::kUnavailable, explains));
  EXPECT_EQ(GetFailure(refusal).value().votes.at(0).cause, NodeCause::kTooFewReplicas);
  EXPECT_THAT(Log(), explains);

  service_->Resume(1);
  EXPECT_TRUE(Eventually([this] { return Log().ends_with(" grants locks again\n"); })) << Log();
}

TEST_F(ReplicaWatchTest, AHolderLearnsWhyItHasLostItsLock) {
  StartService();
  const BlockingClient client = NewClient(OptionsWithLog());
  BlockingLock lock =
      client.Acquire("a", {.ttl = 3s, .wait = kPatience, .auto_extend = true}).value();
  service_->Silence();
  ASSERT_TRUE(Eventually([this] { return absl::StrContains(Log(), "the lock was lost"); }));
  EXPECT_TRUE(lock.lost().stop_requested());
  EXPECT_THAT(Log(), ContainsRegex("the lock was lost: [^\n]*had 1 replica and now hears 0"));
  for (const absl::Status& loss : {lock.Extend(3s), lock.Release()}) {
    EXPECT_THAT(loss, StatusIs(absl::StatusCode::kFailedPrecondition,
                               ExplainsSilentReplicas(/*had=*/1, /*hears=*/0)));
    EXPECT_THAT(GetFailure(loss).value().votes,
                ElementsAre(::testing::Field(&NodeVote::cause, NodeCause::kTooFewReplicas)));
  }
}

TEST_F(ReplicaWatchTest, IsOffForClientsThatHaveChosenSo) {
  StartService();
  const BlockingClient watching = NewClient(OptionsAcknowledging("fail-over"));
  const BlockingClient choosers[] = {
      NewClient(OptionsAcknowledging("lost-replicas")),
      NewClient({.nodes = {service_->url()}, .trust_failover = true})};
  ASSERT_NO_FATAL_FAILURE(CutOff(watching));
  ASSERT_NO_FATAL_FAILURE(AwaitLongSilence());
  for (const BlockingClient& client : choosers) {
    EXPECT_THAT(client.Acquire("a").value().Release(), IsOk());
    EXPECT_FALSE(NodeOf(client).watched_replicas.has_value());
  }
  EXPECT_EQ(NodeOf(choosers[0]).replica_watch, WatchMode::kAcknowledged);
  EXPECT_EQ(NodeOf(choosers[1]).replica_watch, WatchMode::kTrustedFailover);
  EXPECT_EQ(NodeOf(watching).replica_watch, WatchMode::kOn);
  EXPECT_THAT(watching.Acquire("a"),
              StatusIs(absl::StatusCode::kUnavailable, HasSubstr("lost-replicas")));
}

// F17
TEST_F(ReplicaWatchTest, ProtectsAClientThatConnectedBeforeMinReplicasWasLowered) {
  StartService();
  Configure("min-replicas-to-write", "1");
  const BlockingClient client = NewClient(Options());
  Configure("min-replicas-to-write", "0");
  ASSERT_NO_FATAL_FAILURE(CutOff(client));
  EXPECT_THAT(client.Acquire("a"), StatusIs(absl::StatusCode::kUnavailable,
                                            ExplainsSilentReplicas(/*had=*/1, /*hears=*/0)));
}

// F19
TEST_F(ReplicaWatchTest, OnlyAClientThatTheOldMasterHasServedStartsASecondQuarantine) {
  StartService();
  RedisServer& successor = service_->replica();
  const auto options_for = [](const std::string& url) {
    return ClientOptions{.nodes = {url}, .max_ttl = 1s, .membership = "service"};
  };
  const auto quarantine_end = [&] { return successor.Command({"HGET", "holdfast:guard", "till"}); };
  ASSERT_TRUE(Hears(NewClient(options_for(service_->url())), 1));
  service_->AwaitCopies();
  service_->Silence();
  ASSERT_EQ(successor.Command({"REPLICAOF", "NO", "ONE"}), "OK");
  const BlockingClient early = NewClient(options_for(successor.url()));
  const std::string first_end = quarantine_end();

  // The address still leads to the old master.
  ASSERT_NO_FATAL_FAILURE(AwaitLongSilence());
  const BlockingClient refused = NewClient(options_for(service_->url()), kNoWait);
  ASSERT_TRUE(Eventually([&] { return IsStopped(refused); }));
  ClientOptions unwatched = options_for(service_->url());
  unwatched.acknowledged_warnings = {"lost-replicas"};
  const BlockingClient served = NewClient(unwatched);

  service_->LeadAddressTo(successor);
  ASSERT_THAT(refused.Acquire("a", {.ttl = 1s, .wait = kPatience}), IsOk());
  EXPECT_EQ(quarantine_end(), first_end);
  EXPECT_EQ(refused.GetStats().value().node_quarantines, 0U);

  master().Kill();
  EXPECT_TRUE(Eventually([&] { return quarantine_end() != first_end; }));
}

TEST_F(ReplicaWatchTest, AClustersOnlyMasterIsWatchedToo) {
  RedisCluster cluster(1, 1, {.node_timeout_ms = 4000});
  const BlockingClient client = NewClient(LockOptions(cluster));
  ASSERT_TRUE(Eventually([&] { return Hears(client, 1); }));
  cluster[1].Stop();
  AwaitNodes(client, 0);
  const BlockingClient newcomer = NewClient(LockOptions(cluster), kNoWait);
  for (const BlockingClient& each : {client, newcomer}) {
    ASSERT_TRUE(Eventually([&] { return IsStopped(each); }));
    EXPECT_THAT(each.Acquire("a"), StatusIs(absl::StatusCode::kUnavailable,
                                            ExplainsSilentReplicas(/*had=*/1, /*hears=*/0)));
  }
  cluster[1].Continue();
  EXPECT_THAT(client.Acquire("a", kLong), IsOk());
  EXPECT_EQ(client.GetStats().value().node_quarantines, 0U);
}

// F14: the master lists neither a replica that it has dropped, nor one that has left.
class DroppedReplicaTest : public ReplicaWatchTest {
 protected:
  // The replica is dropped before its silence alone would stop locks.
  DroppedReplicaTest() { StartService({.max_lag = 4s}); }

  // The client reads the master's limits when it connects.
  void ConnectWith(const std::string& setting, const std::string& value) {
    ASSERT_NO_FATAL_FAILURE(Configure(setting, value));
    client_ = NewClient(Options());
    ASSERT_TRUE(Eventually([this] { return Hears(*client_, 1); }));
  }

  // Writes more than the kernel's buffers take. Redis checks its limits only when it writes.
  void OverflowBuffer() {
    const std::string megabyte(1 << 20, 'x');
    for (int i = 0; i < 32; ++i) master().Command({"SET", "load", megabyte});
    ASSERT_TRUE(Eventually([this] {
      master().Command({"SET", "load", "x"});
      return ListsNoReplica();
    }));
  }

  void ExpectNoLocksUntilTheReplicaIsBack() {
    const BlockingClient newcomer = NewClient(Options(), kNoWait);
    for (const BlockingClient& client : {newcomer, *client_}) {
      ASSERT_TRUE(Eventually([&] { return IsStopped(client); }));
      EXPECT_THAT(client.Acquire("a"), StatusIs(absl::StatusCode::kUnavailable,
                                                ExplainsSilentReplicas(/*had=*/1, /*hears=*/0)));
    }
    service_->Resume();
    EXPECT_THAT(client_->Acquire("a", kLong), IsOk());
  }

  std::optional<BlockingClient> client_;
};

TEST_F(DroppedReplicaTest, IsStillExpectedAfterTheHardBufferLimit) {
  ASSERT_NO_FATAL_FAILURE(ConnectWith("client-output-buffer-limit", "replica 2mb 0 0"));
  service_->Silence();
  ASSERT_NO_FATAL_FAILURE(OverflowBuffer());
  ExpectNoLocksUntilTheReplicaIsBack();
}

TEST_F(DroppedReplicaTest, IsStillExpectedAfterTheSoftBufferLimit) {
  ASSERT_NO_FATAL_FAILURE(ConnectWith("client-output-buffer-limit", "replica 1gb 2mb 1"));
  service_->Silence();
  ASSERT_NO_FATAL_FAILURE(OverflowBuffer());
  ExpectNoLocksUntilTheReplicaIsBack();
}

TEST_F(DroppedReplicaTest, IsStillExpectedAfterTheTimeout) {
  ASSERT_NO_FATAL_FAILURE(ConnectWith("repl-timeout", "3"));
  service_->Silence();
  ASSERT_TRUE(Eventually([this] { return ListsNoReplica(); }));
  ExpectNoLocksUntilTheReplicaIsBack();
}

TEST_F(DroppedReplicaTest, IsNotConfusedWithOneThatRestarts) {
  ASSERT_NO_FATAL_FAILURE(ConnectWith("client-output-buffer-limit", "replica 4mb 2mb 1"));
  service_->replica().Kill();
  ASSERT_TRUE(Eventually([this] { return ListsNoReplica(); }));
  const BlockingClient newcomer = NewClient(Options(), kNoWait);
  EXPECT_THAT(newcomer.Acquire("a"), IsOk());
  ASSERT_TRUE(Eventually([this] { return !NodeOf(*client_).watched_replicas; }));
  EXPECT_THAT(client_->Acquire("b"), IsOk());
}

// The parameter is the servers' password.
class ReplacedMasterTest : public ReplicaWatchTest,
                           public ::testing::WithParamInterface<std::string> {
 protected:
  BlockingClient Connect(const std::string& url, ClientStart start = kAwaitAllServers) {
    return NewClient({.nodes = {url}, .max_ttl = 2s, .membership = "service"}, start);
  }

  const std::string login_ = GetParam().empty() ? "" : ":" + GetParam() + "@";
};

// The promoted replica closes its connection, as one that restarts does.
TEST_P(ReplacedMasterTest, IsFoundByALookAndStopsForAllClients) {
  constexpr AcquireOptions kShort = {.ttl = 2s, .wait = kPatience};
  StartService({.password = GetParam()});
  const BlockingClient clients[] = {Connect(service_->url(login_)), Connect(service_->url(login_))};
  service_->Replace();
  for (const BlockingClient& client : clients) {
    ASSERT_TRUE(Eventually([&] { return NodeOf(client).vote == Vote::kQuarantined; }));
  }
  const BlockingClient stayer = Connect(master().url(login_), kNoWait);
  EXPECT_TRUE(IsStopped(stayer));
  EXPECT_THAT(stayer.Acquire("a", {.ttl = 2s}),
              StatusIs(absl::StatusCode::kUnavailable,
                       AllOf(HasSubstr("another master"), HasSubstr("holdfast reconfigure"))));
  for (const BlockingClient& client : clients) {
    const auto lock = client.Acquire("a", kShort);
    EXPECT_THAT(lock, IsOk());
    EXPECT_EQ(master().Command({"EXISTS", "lock:a"}), "0");
  }

  service_->LeadAddressTo(master());
  service_->Attach();
  EXPECT_THAT(stayer.Acquire("b", kShort), IsOk()) << "the failover has been undone";
}

INSTANTIATE_TEST_SUITE_P(Passwords, ReplacedMasterTest, ::testing::Values("", "secret"));

// TSan cannot follow a child that was forked while other threads ran.
#if !defined(HOLDFAST_TSAN)

class SuspendedWatcherTest : public ReplicaWatchTest {
 protected:
  // Returns a process that has stopped itself. When it continues, it makes one call without a wait,
  // and exits with the status code of that call.
  pid_t StartSuspendedClient() {
    const pid_t child = fork();
    if (child == 0) {
      // Copies of the proxy's sockets would keep the replica's connection open.
      for (int fd = STDERR_FILENO + 1; fd < FD_SETSIZE; ++fd) close(fd);
      const BlockingClient client = NewClient(Options());
      raise(SIGSTOP);
      _exit(static_cast<int>(client.Acquire("a").status().code()));
    }
    waitpid(child, nullptr, WUNTRACED);
    return child;
  }

  static absl::StatusCode Continue(pid_t child) {
    kill(child, SIGCONT);
    const int status = StatusOf(child);
    EXPECT_TRUE(WIFEXITED(status));
    return static_cast<absl::StatusCode>(WEXITSTATUS(status));
  }
};

TEST_F(SuspendedWatcherTest, ItsFirstCallSucceeds) {
  StartService({.max_lag = kDefaultLag});
  const pid_t child = StartSuspendedClient();
  const int connections = ConnectionsTo(master());
  std::this_thread::sleep_for(kDefaultLag + 2s);  // No verdict is valid for longer.
  EXPECT_EQ(Continue(child), absl::StatusCode::kOk);
  EXPECT_EQ(ConnectionsTo(master()), connections);
}

TEST_F(SuspendedWatcherTest, ItsFirstCallSucceedsAfterARestartOfTheReplica) {
  StartService();
  const pid_t child = StartSuspendedClient();
  const BlockingClient witness = NewClient(Options());
  service_->replica().Kill();
  EXPECT_TRUE(Eventually([&] { return !NodeOf(witness).watched_replicas; }));
  service_->replica().Restart();
  service_->Attach();
  std::this_thread::sleep_for(kShortOverlap);
  EXPECT_EQ(Continue(child), absl::StatusCode::kOk);
}

// The new master is in quarantine.
TEST_F(SuspendedWatcherTest, ItsFirstCallFailsIfTheMasterWasReplacedMeanwhile) {
  StartService();
  const pid_t child = StartSuspendedClient();
  service_->Replace();
  EXPECT_TRUE(Eventually([this] { return ListsNoReplica(); }));
  std::this_thread::sleep_for(kShortOverlap);
  EXPECT_EQ(Continue(child), absl::StatusCode::kUnavailable);
  EXPECT_EQ(master().Command({"EXISTS", "lock:a"}), "0");
}

TEST_F(SuspendedWatcherTest, ItsFirstCallFailsIfTheMasterWasCutOffMeanwhile) {
  StartService();
  const pid_t child = StartSuspendedClient();
  service_->Silence();
  AwaitLongSilence();
  EXPECT_EQ(Continue(child), absl::StatusCode::kUnavailable);
  EXPECT_EQ(master().Command({"EXISTS", "lock:a"}), "0");
}

#endif

// Each of 200 clients takes free locks, and also waits in the queue of one held lock.
class WatchingCrowdTest : public ReplicaWatchTest {
 protected:
  static constexpr int kClients = 200;
  static constexpr seconds kPhase{15};  // Longer than any verdict, and three checks of each client.

  void SetUp() override {
    StartService({.max_lag = kDefaultLag});
    for (int i = 0; i < kClients; ++i) {
      clients_.push_back(NewClient({.nodes = {master().url()}, .busy_poll = false}));
    }
    held_ = clients_[0].Acquire("a", {.ttl = 30s, .auto_extend = true}).value();
    for (int i = 0; i < kClients; ++i) ASSERT_NO_FATAL_FAILURE(Enqueue(i));
  }

  void Enqueue(int number) {
    const auto note_turn = [this, number](const absl::StatusOr<BlockingLock>& lock) {
      EXPECT_THAT(lock, IsOk());
      const std::lock_guard guard(turns_mutex_);
      turns_.push_back(number);
    };
    clients_[number].StartAcquire("a", {.wait = kWaitForever}, {}, note_turn);
    ASSERT_TRUE(Eventually([&] { return QueueLength() == number + 1; }));
    ASSERT_TRUE(Eventually([this] { return TicketsHavePassed(master()); }));
  }

  int QueueLength() { return std::stoi(master().Command({"ZCARD", "holdfast:wait:lock:a"})); }

  std::vector<int> Turns() {
    const std::lock_guard guard(turns_mutex_);
    return turns_;
  }

  // Makes calls that do not wait, and returns the master's new connections per second.
  double WorkThrough(const char* phase, const std::function<void()>& event) {
    const auto start = steady_clock::now();
    const int before = ConnectionsTo(master());
    event();
    int cycles = 0;
    for (; steady_clock::now() < start + kPhase; ++cycles) {
      auto lock = clients_[cycles % kClients].Acquire("free");
      EXPECT_THAT(lock.ok() ? lock->Release() : lock.status(), IsOk()) << phase;
      std::this_thread::sleep_for(2ms);
    }
    const int connections = ConnectionsTo(master()) - before;
    const double elapsed = std::chrono::duration<double>(steady_clock::now() - start).count();
    std::cout << phase << ": " << cycles << " cycles and " << connections << " new connections in "
              << elapsed << " s\n";
    return connections / elapsed;
  }

  std::mutex turns_mutex_;
  std::vector<int> turns_;
  std::vector<BlockingClient> clients_;
  std::optional<BlockingLock> held_;
};

TEST_F(WatchingCrowdTest, AReplicasRestartCostsAboutOneConnectionPerSecondAndNoCall) {
  constexpr double kAboutOne =
      1.2;  // A phase begins within a second, and the replica connects too.
  const auto stop_replica = [this] { service_->replica().Kill(); };
  const auto start_replica = [this] {
    service_->replica().Restart();
    service_->Attach();
  };
  EXPECT_EQ(WorkThrough("healthy", [] {}), 0);
  EXPECT_THAT(WorkThrough("replica down", stop_replica), AllOf(Gt(0), Le(kAboutOne)));
  EXPECT_LE(WorkThrough("replica back", start_replica), kAboutOne);

  EXPECT_THAT(Turns(), IsEmpty());
  ASSERT_THAT(held_->Release(), IsOk());
  ASSERT_TRUE(Eventually([this] { return Turns().size() == kClients; }));
  EXPECT_TRUE(std::ranges::is_sorted(Turns())) << ::testing::PrintToString(Turns());
  for (const BlockingClient& client : clients_) EXPECT_EQ(client.GetStats().value().node_downs, 0U);
}

}  // namespace
}  // namespace holdfast::testing::replica_watch_test
