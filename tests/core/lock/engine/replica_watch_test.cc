// What an engine does with the verdicts of watch.lua (docs/internals/failover.md, F13 to F17,
// and F19).
#include "core/suite.h"

namespace holdfast::core::replica_watch_test {
namespace {

HandshakeResult MasterWithReplica() {
  HandshakeResult handshake = EngineHarness::GreetingOf(0);
  handshake.info.replication_id = "old-id";
  handshake.info.replicas = 1;
  handshake.info.listed_replicas = 1;
  handshake.info.shows_promotions = true;
  handshake.overlap = 12s;
  handshake.replica_timeout = 50s;
  handshake.replica_buffer_bytes = 999;
  return handshake;
}

HandshakeResult OnlyMasterOfCluster() {
  HandshakeResult handshake = MasterWithReplica();
  handshake.info.cluster = true;
  handshake.replicas_of_only_master = 1;
  return handshake;
}

EngineOptions OneSeat() {
  EngineOptions options = EngineHarness::OptionsFor(1);
  options.admission.tags = {"{a}"};
  return options;
}

class Watching : public EngineHarness {
 public:
  explicit Watching(const EngineOptions& options = OptionsFor(1),
                    const HandshakeResult& handshake = MasterWithReplica())
      : EngineHarness(options) {
    engine()->OnNodeReady(0, handshake, now());
  }

  void Start() {
    Ok();
    Admit(0);
  }
  void Ok(std::string_view valid_ms = ":11000", std::string_view has_turn = ":0") {
    ASSERT_EQ(At(0).script, "watch");
    Answer(0, {"OK", valid_ms, has_turn, ":1", ":1"});
  }
  void Refuse(std::string_view verdict) {
    ASSERT_EQ(At(0).script, "watch");
    Answer(0, {verdict, ":0", ":0", ":1", ":3"});
  }
  // Returns the time until the next request, in steps of 10 ms.
  nanoseconds AwaitRequest() {
    const TimePoint start = now();
    while (sent().empty() && now() < start + 1h) Advance(10ms);
    return now() - start;
  }
  NodeStatus Status() {
    NodeStatus status;
    engine()->AfterStartup([&](std::vector<NodeStatus> nodes) { status = nodes.at(0); }, now());
    return status;
  }
  // The address moves to another server. Returns the arguments of admit.lua there.
  std::map<std::string, std::string> MoveTo(int server) {
    Down(0);
    HandshakeResult handshake = MasterWithReplica();
    handshake.info.run_id = GreetingOf(server).info.run_id;
    engine()->OnNodeReady(0, handshake, now());
    return ByName(sent().back().arguments);
  }
};

constexpr char kCutOffText[] =
    "it had 3 replicas and now hears 1, so a replica may have replaced it";

TEST(ReplicaWatchTest, TheFirstCheckPrecedesAdmitAndCallsWaitForBoth) {
  Watching h;
  h.Acquire({.wait = 0s});
  EXPECT_EQ(h.Waiting(0), "watch admit");
  EXPECT_THAT(h.At(0).keys, ElementsAre("holdfast:guard"));
  EXPECT_THAT(h.At(0).arguments, ElementsAre("12000", "50", "999", ""));
  h.Admit(0);
  EXPECT_EQ(h.Waiting(0), "watch");
  h.Ok();
  EXPECT_EQ(h.Waiting(0), "acquire");
  EXPECT_EQ(h.Status().warning, "");
  EXPECT_EQ(h.Status().watched_replicas.value().expected, 1);
}

TEST(ReplicaWatchTest, AVerdictIsRenewedBeforeItRunsOut) {
  Watching h;
  h.Start();
  EXPECT_EQ(h.AwaitRequest(), 5s);
  EXPECT_THAT(h.At(0).arguments, ElementsAre("12000", "50", "999", "look"));
  h.Ok(":1400");
  EXPECT_EQ(h.AwaitRequest(), 1s);
  h.Answer(0, {"LONE", ":0", ":0", ":0", ":0"});
  EXPECT_EQ(h.Status().watched_replicas, std::nullopt);
  EXPECT_EQ(h.AwaitRequest(), 30s);
}

TEST(ReplicaWatchTest, ACutOffMasterOnlyReleasesAndCountsAgainWithoutAQuarantine) {
  Watching h;
  h.Start();
  const LeaseId held = h.Hold({.ttl = 30s});
  h.AwaitRequest();
  h.Refuse("CUT");

  h.Acquire({.wait = 0s}, {"b"});
  EXPECT_TRUE(IsNoQuorum(h.status()));
  EXPECT_THAT(h.status().ToString(), AllOf(HasSubstr(kCutOffText), HasSubstr("reconfigure")));
  h.Extend(held, 30s);
  EXPECT_TRUE(IsNoQuorum(h.extended().value()));
  EXPECT_EQ(h.Waiting(0), "");
  const NodeStatus status = h.Status();
  EXPECT_EQ(status.cause, NodeCause::kTooFewReplicas);
  EXPECT_THAT(status.reason, StartsWith(kCutOffText));
  EXPECT_THAT(status.remedies, Contains(HasSubstr("\"lost-replicas\"")));
  EXPECT_EQ(status.watched_replicas.value().heard, 1);
  h.Release(held);
  h.Deleted(0);
  EXPECT_TRUE(h.released().value().ok());

  EXPECT_EQ(h.AwaitRequest(), 1s);
  h.Ok();
  EXPECT_TRUE(h.Status().ready);
  EXPECT_EQ(h.reconnects(), 0);
}

TEST(ReplicaWatchTest, AHolderThatLosesItsLockLearnsTheCause) {
  struct Log : Observer {
    void OnLost(const LockEvent&, std::string_view why) override { loss = why; }
    void OnNodeRefused(std::string_view, std::string_view why) override { refusal = why; }
    std::string loss;
    std::string refusal;
  } log;
  EngineOptions options = EngineHarness::OptionsFor(1);
  options.observer = &log;
  Watching h(options);
  h.Ok(":1400");
  h.Admit(0);
  const LeaseId held = h.Hold({.ttl = 6s, .auto_extend = true});
  while (h.losses() == 0) {
    h.AwaitRequest();
    h.Refuse("CUT");
  }
  EXPECT_THAT(log.refusal, StartsWith(kCutOffText));
  EXPECT_THAT(log.loss, AllOf(StartsWith("it was not extended in time"), HasSubstr(kCutOffText)));
  h.Extend(held, 6s);
  const Failure failure = GetFailure(h.extended().value()).value();
  EXPECT_EQ(failure.kind, Failure::Kind::kLost);
  EXPECT_EQ(failure.votes.at(0).cause, NodeCause::kTooFewReplicas);
}

TEST(ReplicaWatchTest, ASuspendedClientChecksAgainBeforeItAsksForALock) {
  for (const bool is_lone : {false, true}) {
    Watching h;
    h.Answer(0, {is_lone ? "LONE" : "OK", ":11000", ":0", ":0", ":0"});
    h.Admit(0);
    h.Freeze(is_lone ? 43s : 12s);
    h.Acquire({.wait = 0s});
    EXPECT_EQ(h.Waiting(0), "watch");
    h.Ok();
    h.Grant(0);
    EXPECT_TRUE(h.acquired());
  }
}

TEST(ReplicaWatchTest, ASuspendedClientReconnectsIfAReplicaHasGoneMissingAndItsCallWaits) {
  Watching h;
  h.Start();
  h.AwaitRequest();
  h.Answer(0, {"OK", ":7000", ":0", ":1", ":1", /*in_doubt=*/":1"});
  EXPECT_EQ(h.reconnects(), 0);
  h.Freeze(8s);
  h.Acquire({.wait = 0s});
  EXPECT_THAT(h.At(0).arguments, ElementsAre("12000", "50", "999", ""))
      << "it would waste a turn to look";
  h.Answer(0, {"OK", ":7000", ":0", ":1", ":1", /*in_doubt=*/":1"});
  EXPECT_EQ(h.reconnects(), 1);
  EXPECT_EQ(h.Waiting(0), "");
  h.Interrupt(0);
  EXPECT_FALSE(h.done());
  h.engine()->OnNodeReady(0, MasterWithReplica(), h.now());
  h.Start();
  EXPECT_EQ(h.Waiting(0), "acquire");
}

TEST(ReplicaWatchTest, AnAutomaticExtensionAfterASuspensionDoesNotFail) {
  Watching h;
  h.Start();
  h.Hold({.ttl = 30s, .auto_extend = true});
  h.Freeze(13s);
  h.Advance(10ms);
  h.Ok();
  EXPECT_LE(h.AwaitRequest(), 50ms);
  EXPECT_EQ(h.Waiting(0), "extend");
}

TEST(ReplicaWatchTest, AVerdictIsValidFromItsRequestNotFromItsAnswer) {
  Watching h;
  h.Start();
  const LeaseId held = h.Hold({.ttl = 30s});
  h.AwaitRequest();
  h.Freeze(12s);
  h.Ok();
  h.Extend(held, 30s);
  EXPECT_EQ(h.Waiting(0), "watch");
}

TEST(ReplicaWatchTest, AFailedCheckLeavesTheVerdictUntilItRunsOut) {
  Watching h;
  h.Ok(":7000");
  h.Admit(0);
  for (const bool counts : {true, true, true, false}) {
    h.AwaitRequest();
    h.Error(0, "BUSY Redis is busy running a script");
    EXPECT_EQ(h.Status().ready, counts);
  }
  EXPECT_THAT(h.Status().reason, StartsWith("BUSY"));
  EXPECT_EQ(h.AwaitRequest(), 1s);
  h.Ok();
  EXPECT_TRUE(h.Status().ready);
}

TEST(ReplicaWatchTest, ANewConnectionWithoutAVerdictDoesNotCount) {
  Watching h;
  h.Error(0, "NOSCRIPT No matching script");
  h.Admit(0);
  EXPECT_TRUE(h.At(0).with_text);
  h.AnswerText(0, "nonsense");
  EXPECT_EQ(h.Status().reason, kUnparsableReplyReason);
}

TEST(ReplicaWatchTest, TheFinderOfAnotherMasterStopsReportsItAndReconnects) {
  for (const bool is_check_pending : {false, true}) {
    Watching h;
    h.Start();
    h.AwaitRequest();
    h.Ok(":7000", /*has_turn=*/":1");
    EXPECT_EQ(h.looks(), 1);
    if (is_check_pending) h.AwaitRequest();
    h.engine()->OnOtherMaster(0, {.previous_replication_id = "old-id"}, h.now());
    if (is_check_pending) h.Ok();
    EXPECT_THAT(h.Status().reason, HasSubstr("a client has found another master"));
    EXPECT_THAT(h.At(0).arguments, ElementsAre("12000", "50", "999", "found", "old-id"));
    EXPECT_EQ(h.reconnects(), 0);
    h.Ok();  // Even an unrelated master is the one that new clients reach.
    EXPECT_EQ(h.reconnects(), 1);
    EXPECT_FALSE(h.Status().ready);
  }
}

TEST(ReplicaWatchTest, ClientsOfAReplacedMasterReconnectEveryFiveSeconds) {
  Watching h;
  h.Refuse("REPLACED");
  h.Admit(0);
  EXPECT_EQ(h.reconnects(), 0);
  EXPECT_EQ(h.AwaitRequest(), 5s);
  h.Refuse("REPLACED");
  EXPECT_EQ(h.reconnects(), 1);
}

TEST(ReplicaWatchTest, ReconfigureClearsTheRecordEvenIfThisClientDoesNotWatch) {
  for (const bool watches : {true, false}) {
    EngineOptions options = EngineHarness::OptionsFor(1);
    if (!watches) options.admission.acknowledged_warnings = {"lost-replicas"};
    Watching h(options);
    if (watches) h.Refuse("CUT");
    h.Admit(0);
    std::optional<NodeStatus> result;
    h.engine()->Reconfigure([&](std::vector<NodeStatus> nodes) { result = nodes.at(0); }, h.now());
    EXPECT_THAT(h.At(0).arguments, ElementsAre("12000", "50", "999", "forget"));
    h.Admit(0);
    EXPECT_FALSE(result.has_value());
    h.Ok();
    EXPECT_TRUE(result.value().ready);
    h.Advance(5s);
    EXPECT_EQ(h.Waiting(0), watches ? "watch" : "");
  }
}

TEST(ReplicaWatchTest, AClustersOnlyMasterIsWatchedWithinTheNodeTimeoutAndWithoutLooks) {
  HandshakeResult handshake = OnlyMasterOfCluster();
  handshake.cluster_node_timeout = 6s;
  // min-replicas-to-write would stop this master too late.
  handshake.info.needs_replicas = true;
  EngineOptions options = OneSeat();
  options.admission.trust_failover = true;
  Watching h(options, handshake);
  h.Start();
  EXPECT_EQ(h.AwaitRequest(), 2500ms);
  EXPECT_THAT(h.At(0).keys, ElementsAre("{a}holdfast:guard"));
  EXPECT_THAT(h.At(0).arguments, ElementsAre("6000", "50", "999", ""));
  EXPECT_THAT(h.Status().warning, Not(HasSubstr("two holders")));
}

TEST(ReplicaWatchTest, ASentinelGroupIsWatchedWithinItsLeaseAndWithoutLooks) {
  HandshakeResult handshake = MasterWithReplica();
  handshake.group.emplace();
  handshake.overlap = 18s;
  Watching h(EngineHarness::OptionsFor(1), handshake);
  h.Start();
  EXPECT_EQ(h.AwaitRequest(), 2500ms);
  EXPECT_THAT(h.At(0).arguments, ElementsAre("6000", "50", "999", ""));
}

using Change = std::function<void(AdmissionOptions&, HandshakeResult&)>;

TEST(ReplicaWatchTest, TheWatchIsOffWhereItIsNeedlessOrDeclined) {
  const std::pair<Change, WatchMode> cases[] = {
      {[](auto& client, auto& server) {
         client.tags = {"{a}"};
         server.info.cluster = true;
       },
       WatchMode::kSeveralShards},
      {[](auto& client, auto&) { client.trust_failover = true; }, WatchMode::kTrustedFailover},
      {[](auto& client, auto&) { client.is_read_only = true; }, WatchMode::kReadOnly},
      {[](auto& client, auto&) { client.acknowledged_warnings = {"lost-replicas"}; },
       WatchMode::kAcknowledged},
      {[](auto& client, auto& server) {
         client.acknowledged_warnings = {"lost-replicas"};
         server.group.emplace();
       },
       WatchMode::kAcknowledged}};
  for (const auto& [change, mode] : cases) {
    EngineOptions options = EngineHarness::OptionsFor(1);
    HandshakeResult handshake = MasterWithReplica();
    change(options.admission, handshake);
    Watching h(options, handshake);
    EXPECT_EQ(h.Waiting(0), "admit");
    h.Admit(0);
    EXPECT_EQ(h.Status().warning, "");
    EXPECT_EQ(h.Status().replica_watch, mode);
  }
}

TEST(ReplicaWatchTest, AnEngineThatOnlyReadsWitnessesDoesNotWatch) {
  AdmissionOptions options = OneSeat().admission;
  options.witness_role = WitnessRole::kOnlyReadsWitnesses;
  EXPECT_EQ(ReplicaWatch(OnlyMasterOfCluster(), options).mode(), WatchMode::kReadOnly);
}

TEST(ReplicaWatchTest, NothingElseTurnsTheWatchOff) {
  const Change changes[] = {
      [](auto& client, auto&) { client.acknowledged_warnings = {"fail-over"}; },
      [](auto&, auto& server) {
        server.info.needs_replicas = true;
        server.min_replicas = 1;
      },
      [](auto& client, auto& server) {
        client.trust_failover = true;
        server.group.emplace();
      },
      [](auto& client, auto& server) {
        client.trust_failover = true;
        server.info.shows_promotions = false;
      }};
  for (const Change& change : changes) {
    EngineOptions options = EngineHarness::OptionsFor(1);
    HandshakeResult handshake = MasterWithReplica();
    change(options.admission, handshake);
    Watching h(options, handshake);
    h.Start();
    EXPECT_TRUE(h.Status().ready);
    EXPECT_EQ(h.Status().replica_watch, WatchMode::kOn);
    h.AwaitRequest();
    h.Refuse("CUT");
    EXPECT_EQ(h.Status().cause, NodeCause::kTooFewReplicas);
  }
}

TEST(ReplicaWatchTest, TheStatusHasAModeOnlyWhileTheServerIsConnected) {
  HandshakeResult lone = MasterWithReplica();
  lone.info.replicas = lone.info.listed_replicas = 0;
  Watching h(EngineHarness::OptionsFor(1), lone);
  h.Answer(0, {"LONE", ":0", ":0", ":0", ":0"});
  h.Admit(0);
  EXPECT_EQ(h.Status().replica_watch, WatchMode::kOn);
  h.Down(0);
  EXPECT_EQ(h.Status().replica_watch, std::nullopt);
}

TEST(ReplicaWatchTest, TheWarningRemainsWhereTheWatchCannotWork) {
  HandshakeResult without_id = MasterWithReplica();
  without_id.info.replication_id.clear();
  HandshakeResult too_quick = OnlyMasterOfCluster();
  too_quick.cluster_node_timeout = 2999ms;
  for (const auto& [handshake, mode] : {std::pair(without_id, WatchMode::kHiddenReplicas),
                                        std::pair(too_quick, WatchMode::kShortNodeTimeout)}) {
    Watching h(handshake.info.cluster ? OneSeat() : EngineHarness::OptionsFor(1), handshake);
    EXPECT_EQ(h.Waiting(0), "admit");
    h.Admit(0);
    EXPECT_THAT(h.Status().warning, HasSubstr("two holders"));
    EXPECT_EQ(h.Status().replica_watch, mode);
  }
}

TEST(ReplicaWatchTest, AMasterThatListsNoneOfItsReplicasIsCheckedUntilItListsOne) {
  HandshakeResult handshake = MasterWithReplica();
  handshake.info.listed_replicas = 0;
  Watching h(EngineHarness::OptionsFor(1), handshake);
  h.Answer(0, {"LONE", ":0", ":0", ":0", ":0"});
  h.Admit(0);
  EXPECT_THAT(h.Status().warning, HasSubstr("two holders"));
  EXPECT_EQ(h.Status().replica_watch, WatchMode::kHiddenReplicas);
  h.AwaitRequest();
  h.Ok();
  EXPECT_EQ(h.Status().replica_watch, WatchMode::kOn);
}

TEST(ReplicaWatchTest, TheStatusSaysIfScriptsCannotSeeTheReplicas) {
  Watching h;
  h.Answer(0, {"LONE", ":0", ":0", ":0", ":0"});
  h.Answer(0, {"STATE", "4711", ":0", ":0", "0", ":0", "42", "0", "", /*run_id=*/""});
  EXPECT_EQ(h.Status().replica_watch, WatchMode::kHiddenReplicas);
}

TEST(ReplicaWatchTest, ASentinelGroupThatHidesItsReplicasGetsNoWarningBecauseOfItsLease) {
  HandshakeResult handshake = MasterWithReplica();
  handshake.info.replication_id.clear();
  handshake.group.emplace();
  Watching h(EngineHarness::OptionsFor(1), handshake);
  h.Admit(0);
  EXPECT_TRUE(h.Status().ready);
  EXPECT_EQ(h.Status().warning, "");
  EXPECT_EQ(h.Status().replica_watch, WatchMode::kHiddenReplicas);
}

TEST(ReplicaWatchTest, AConnectionCountsAsHavingServedUnlessAllItsVerdictsAreRefusals) {
  const std::pair<std::vector<std::string_view>, bool> cases[] = {{{"CUT"}, false},
                                                                  {{"REPLACED"}, false},
                                                                  {{"CUT", "REPLACED"}, false},
                                                                  {{"error", "CUT"}, false},
                                                                  {{"CUT", "error"}, false},
                                                                  {{}, true},
                                                                  {{"error"}, true},
                                                                  {{"OK"}, true},
                                                                  {{"CUT", "OK"}, true},
                                                                  {{"CUT", "LONE"}, true},
                                                                  {{"OK", "CUT"}, true},
                                                                  {{"CUT", "OK", "CUT"}, true}};
  for (const auto& [verdicts, has_served] : cases) {
    SCOPED_TRACE(::testing::PrintToString(verdicts));
    Watching h;
    h.AnswerState(0, Watching::kPass, ":0", ":0", "0", "", /*till=*/"777");
    for (const std::string_view verdict : verdicts) {
      h.AwaitRequest();
      ASSERT_EQ(h.Waiting(0), "watch");
      if (verdict == "error") {
        h.Error(0, "BUSY Redis is busy running a script");
      } else {
        h.Answer(0, {verdict, ":11000", ":0", ":1", ":1"});
      }
    }
    const auto arguments = h.MoveTo(1);
    EXPECT_EQ(!arguments.at("other_server_at").empty(), has_served);
    EXPECT_EQ(arguments.at("seen_till"), has_served ? "777" : "");
  }
}

TEST(ReplicaWatchTest, AConnectionWithoutAWatchCountsAsHavingServed) {
  EngineOptions options = EngineHarness::OptionsFor(1);
  options.admission.acknowledged_warnings = {"lost-replicas"};
  Watching h(options);
  h.Admit(0);
  EXPECT_NE(h.MoveTo(1).at("other_server_at"), "");
}

TEST(ReplicaWatchTest, ARefusedConnectionDoesNotUndoAnEarlierOneToTheSameServer) {
  Watching h;
  h.Start();
  h.MoveTo(0);
  h.Refuse("CUT");
  h.Admit(0);
  EXPECT_NE(h.MoveTo(1).at("other_server_at"), "");
}

TEST(ReplicaWatchTest, AfterARefusedServerOnlyAThirdOneLearnsOfTheServerThatHasServed) {
  for (const int next_server : {0, 2}) {
    Watching h;
    h.Start();
    h.MoveTo(1);
    h.Refuse("CUT");
    h.Admit(0);
    EXPECT_EQ(h.MoveTo(next_server).at("other_server_at").empty(), next_server == 0);
  }
}

TEST(ReplicaWatchTest, InfoShowsWhetherReplicasCanBeWatched) {
  const std::pair<const char*, bool> cases[] = {
      {"slave0:ip=10.0.0.2,port=6379,state=online,offset=7,lag=0\r\n", true},
      {"slave0:ip=10.0.0.2,port=6379,state=wait_bgsave,offset=0,lag=0\r\n", true},
      {"slave0:ip=0.0.0.0,port=0,state=online,offset=0,lag=0\r\n", false},
      {"slave0:ip=10.0.0.2,port=6379,state=online\r\n", false},
      {"slave0:ip=10.0.0.2,port=6379,state=online,lag=0,offset=7\r\n", false},
      {"slave0:10.0.0.2,6379,online\r\n", false}};
  for (const auto& [line, can_be_watched] : cases) {
    ServerInfo info;
    ASSERT_TRUE(ParseInfo(line, info));
    EXPECT_EQ(info.listed_replicas, can_be_watched ? 1 : 0) << line;
  }
}

}  // namespace
}  // namespace holdfast::core::replica_watch_test
