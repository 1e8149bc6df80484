// What an engine does with the verdicts of watch.lua (docs/internals/failover.md, F13 to F17).
#include "core/suite.h"

namespace holdfast::core::replica_watch_test {
namespace {

HandshakeResult MasterWithReplica() {
  HandshakeResult handshake = EngineHarness::GreetingOf(0);
  handshake.info.replication_id = "old-id";
  handshake.info.replicas = 1;
  handshake.info.lists_replicas = true;
  handshake.info.shows_promotions = true;
  handshake.overlap = 12s;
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
};

constexpr char kCutOffText[] =
    "it had 3 replicas and now hears 1, so a replica may have replaced it";

TEST(ReplicaWatchTest, TheFirstCheckPrecedesAdmitAndCallsWaitForBoth) {
  Watching h;
  h.Acquire({.wait = 0s});
  EXPECT_EQ(h.Waiting(0), "watch admit");
  EXPECT_THAT(h.At(0).keys, ElementsAre("holdfast:guard"));
  EXPECT_THAT(h.At(0).arguments, ElementsAre("12000", ""));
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
  EXPECT_THAT(h.At(0).arguments, ElementsAre("12000", "look"));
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
  EXPECT_THAT(h.At(0).arguments, ElementsAre("12000", "")) << "it would waste a turn to look";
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
    EXPECT_THAT(h.At(0).arguments, ElementsAre("12000", "found", "old-id"));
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
    if (!watches) options.admission.acknowledged_warnings = {"fail-over"};
    Watching h(options);
    if (watches) h.Refuse("CUT");
    h.Admit(0);
    std::optional<NodeStatus> result;
    h.engine()->Reconfigure([&](std::vector<NodeStatus> nodes) { result = nodes.at(0); }, h.now());
    EXPECT_THAT(h.At(0).arguments, ElementsAre("12000", "forget"));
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
  EXPECT_THAT(h.At(0).arguments, ElementsAre("6000", ""));
  EXPECT_THAT(h.Status().warning, Not(HasSubstr("two holders")));
}

TEST(ReplicaWatchTest, TheWatchIsOffWhereItIsNeedlessOrDeclined) {
  using Change = std::function<void(AdmissionOptions&, HandshakeResult&)>;
  const Change changes[] = {
      [](auto&, auto& server) { server.group.emplace(); },
      [](auto& client, auto& server) {
        client.tags = {"{a}"};
        server.info.cluster = true;
      },
      [](auto& client, auto&) { client.trust_failover = true; },
      [](auto& client, auto&) { client.is_read_only = true; },
      [](auto& client, auto&) { client.acknowledged_warnings = {"fail-over"}; }};
  for (const Change& change : changes) {
    EngineOptions options = EngineHarness::OptionsFor(1);
    HandshakeResult handshake = MasterWithReplica();
    change(options.admission, handshake);
    Watching h(options, handshake);
    EXPECT_EQ(h.Waiting(0), "admit");
    h.Admit(0);
    EXPECT_EQ(h.Status().warning, "");
  }
}

TEST(ReplicaWatchTest, AMasterThatObeysF1IsWatchedOnlyIfItsRecordSaysOtherwise) {
  HandshakeResult handshake = MasterWithReplica();
  handshake.info.needs_replicas = true;
  const std::tuple<const char*, const char*, bool> cases[] = {
      {"LONE", ":0", false}, {"CUT", ":2", false}, {"CUT", ":3", true}, {"REPLACED", ":2", true}};
  for (const auto& [verdict, expected, is_watched] : cases) {
    Watching h(EngineHarness::OptionsFor(1), handshake);
    EXPECT_THAT(h.At(0).arguments, ElementsAre("12000", "peek"));
    h.Answer(0, {verdict, ":0", ":0", ":1", expected});
    h.Admit(0);
    EXPECT_EQ(h.Status().ready, !is_watched);
    h.Advance(1min);
    EXPECT_EQ(h.Waiting(0), is_watched ? "watch" : "");
  }
}

TEST(ReplicaWatchTest, ASettingThatDoesNotProtectLeavesTheWatchOn) {
  HandshakeResult three_replicas = MasterWithReplica();
  three_replicas.info.replicas = 3;
  three_replicas.info.needs_replicas = true;
  three_replicas.min_replicas = 1;
  EXPECT_THAT(Watching(EngineHarness::OptionsFor(1), three_replicas).At(0).arguments,
              ElementsAre("12000", ""));

  EngineOptions trusting = EngineHarness::OptionsFor(1);
  trusting.admission.trust_failover = true;
  HandshakeResult hides_promotions = MasterWithReplica();
  hides_promotions.info.shows_promotions = false;
  EXPECT_EQ(Watching(trusting, hides_promotions).Waiting(0), "watch admit");
}

TEST(ReplicaWatchTest, TheWarningRemainsWhereTheWatchCannotWork) {
  HandshakeResult without_id = MasterWithReplica();
  without_id.info.replication_id.clear();
  HandshakeResult without_lag = MasterWithReplica();
  without_lag.info.lists_replicas = false;
  HandshakeResult too_quick = OnlyMasterOfCluster();
  too_quick.cluster_node_timeout = 2s;
  for (const HandshakeResult& handshake : {without_id, without_lag, too_quick}) {
    Watching h(handshake.info.cluster ? OneSeat() : EngineHarness::OptionsFor(1), handshake);
    EXPECT_EQ(h.Waiting(0), "admit");
    h.Admit(0);
    EXPECT_THAT(h.Status().warning, HasSubstr("two holders"));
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
    EXPECT_EQ(info.lists_replicas, can_be_watched) << line;
  }
}

}  // namespace
}  // namespace holdfast::core::replica_watch_test
