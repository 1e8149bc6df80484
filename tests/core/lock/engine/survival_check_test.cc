// A kept lock that its only server cannot keep is refused (docs/internals/kept.md, K9).
#include "core/suite.h"

namespace holdfast::core::survival_check_test {
namespace {

const AcquireOptions kKept = {.ttl = 10s, .keep_for = 1h};
const AcquireOptions kWaiting = {.ttl = 10s, .wait = 1min, .fair = false, .keep_for = 1h};

// An answer of survival.lua.
struct Facts {
  std::string policy = "noeviction";
  bool lacks_file = true;
  int replicas = 0;
  bool expects_replica = false;
  bool has_backlog = false;
  std::string replication_id = "id";
  int offset = 100;
  int copied_offset = -1;
  bool awaits_file = false;
};
const Facts kPlain = {};
const Facts kWithFile = {.lacks_file = false};
const Facts kWritingFirstFile = {.awaits_file = true};
const Facts kBehind = {.replicas = 1, .copied_offset = 99};
const Facts kCaughtUp = {.replicas = 1, .offset = 200, .copied_offset = 100};

EngineOptions Acknowledging(const std::string& risk) {
  EngineOptions options = EngineHarness::OptionsFor(1);
  options.admission.acknowledged_warnings = {risk};
  return options;
}

EngineOptions ThreeSeats() {
  EngineOptions options = EngineHarness::OptionsFor(3);
  options.admission.tags = {"{a}", "{b}", "{c}"};
  options.admission.is_single_cluster = true;
  return options;
}

class Keeping : public EngineHarness {
 public:
  using EngineHarness::EngineHarness;

  // Answers the check, and lets an attempt start that follows from it.
  void Show(const Facts& facts, int node = 0) {
    ASSERT_EQ(At(node).script, "survival");
    const auto number = [](int value) { return ":" + std::to_string(value); };
    Answer(node, {facts.policy, number(facts.lacks_file), number(facts.replicas),
                  number(facts.expects_replica), number(facts.has_backlog), facts.replication_id,
                  number(facts.offset), number(facts.copied_offset), number(facts.awaits_file)});
    Advance(0ms);
  }
  void ConnectSeat(int seat, int server) {
    HandshakeResult handshake = GreetingOf(server);
    handshake.info.cluster = true;
    engine()->OnNodeReady(seat, handshake, now());
    Admit(seat);
  }
  Failure failure() const { return GetFailure(status()).value_or(Failure()); }
};

class OneServer : public Keeping {
 public:
  explicit OneServer(const EngineOptions& options = OptionsFor(1)) : Keeping(options) { Up(0); }

  // Gets as far as the first check of the kept lock.
  void Keep(const Facts& facts, const AcquireOptions& options = kKept) {
    Acquire(options);
    Show(facts);
    Grant(0);
    Extended(0);
  }
  bool IsGranted(const Facts& facts) {
    Keep(facts);
    Show(facts);
    return acquired();
  }
  absl::Status RefusalOf(const Facts& facts, const AcquireOptions& options = kKept) {
    Acquire(options);
    Show(facts);
    EXPECT_THAT(sent(), IsEmpty()) << "no lock is requested";
    return status();
  }
  // Returns for how long the call has asked again before it gave the lock back.
  nanoseconds StayBehind() {
    const TimePoint start = now();
    while (Waiting(0) != "release" && now() < start + 1min) {
      if (sent().empty()) {
        Advance(10ms);
      } else {
        Show(kBehind);
      }
    }
    return now() - start;
  }
};

TEST(SurvivalCheckTest, AServerWithoutFileAndReplicaRefusesEvenAWaitingCallAtOnce) {
  OneServer h;
  const absl::Status status = h.RefusalOf(kPlain, kWaiting);
  EXPECT_TRUE(IsMisconfigured(status)) << status;
  EXPECT_THAT(status.ToString(), AllOf(HasSubstr("longer than 30 s"), HasSubstr("appendonly yes"),
                                       HasSubstr("\"persistence\"")));
  EXPECT_FALSE(h.failure().may_stay_taken);
  EXPECT_TRUE(h.IsGranted(kWithFile)) << "each call asks the server";
}

TEST(SurvivalCheckTest, ALockForMaxTtlIsNotChecked) {
  OneServer h;
  h.Acquire({.keep_for = 30s});
  h.Grant(0);
  h.Extended(0);
  EXPECT_TRUE(h.acquired());
  EXPECT_TRUE(IsMisconfigured(h.RefusalOf(kPlain, {.keep_for = 30'001ms})));
}

TEST(SurvivalCheckTest, EachRiskNeedsItsOwnAcknowledgement) {
  const Facts both = {.policy = "allkeys-lru"};
  EXPECT_THAT(OneServer().RefusalOf(both).ToString(),
              AllOf(HasSubstr("\"persistence\""), HasSubstr("\"eviction\"")));
  OneServer without_file(Acknowledging("persistence"));
  EXPECT_THAT(without_file.RefusalOf(both).ToString(),
              AllOf(HasSubstr("allkeys-lru"), Not(HasSubstr("persistence"))));
  EXPECT_TRUE(without_file.IsGranted({.policy = "volatile-lru"}));
  OneServer evicting(Acknowledging("eviction"));
  EXPECT_TRUE(IsMisconfigured(evicting.RefusalOf(both)));
  EXPECT_TRUE(evicting.IsGranted({.policy = "allkeys-lru", .lacks_file = false}));
}

TEST(SurvivalCheckTest, AServerThatHidesItsFactsKeepsLocks) {
  OneServer h;
  h.Acquire(kKept);
  h.Answer(0, {""});
  h.Advance(0ms);
  h.Grant(0);
  h.Extended(0);
  h.Answer(0, {""});
  EXPECT_TRUE(h.acquired());
}

TEST(SurvivalCheckTest, ADisposableServerIsNotChecked) {
  EngineOptions options = EngineHarness::OptionsFor(1);
  options.admission.disposability = Disposability::kDeclared;
  Keeping h(options);
  HandshakeResult handshake = Keeping::GreetingOf(0);
  handshake.info.shows_promotions = true;
  h.engine()->OnNodeReady(0, handshake, h.now());
  h.Answer(0, {"OPEN"});
  h.Admit(0);
  h.Acquire(kKept);
  h.Grant(0);
  h.Extended(0);
  EXPECT_TRUE(h.acquired());
}

TEST(SurvivalCheckTest, ACheckFailsLikeAnAttempt) {
  OneServer h;
  h.Acquire(kKept);
  h.AnswerText(0, "nonsense");
  EXPECT_TRUE(IsNoQuorum(h.status()));
  h.Down(0);
  h.Acquire(kKept);
  EXPECT_THAT(h.status().ToString(), HasSubstr("Connection refused"));
}

TEST(SurvivalCheckTest, ARiskThatAppearsDuringTheCallGivesTheLockBack) {
  OneServer h;
  h.Keep(kWithFile, kWaiting);
  h.Show(kPlain);
  ASSERT_EQ(h.Waiting(0), "release");
  h.Deleted(0);
  h.Advance(5ms);
  EXPECT_TRUE(IsMisconfigured(h.status()));
  EXPECT_FALSE(h.failure().may_stay_taken);
}

TEST(SurvivalCheckTest, TheWaitForReplicasOutlastsTheCallsWaitAndCostsNeitherTtlNorKeptTime) {
  OneServer h;
  h.Keep(kBehind, {.ttl = 200ms, .wait = 10ms, .keep_for = 1h});
  for (int i = 0; i < 30; ++i) {
    h.Show(kBehind);
    h.Advance(50ms);
  }
  h.Show(kCaughtUp);
  ASSERT_EQ(h.Waiting(0), "extend");
  EXPECT_EQ(h.At(0).arguments.at(1), "3600000");
  h.Extended(0);
  ASSERT_TRUE(h.acquired()) << h.status();
  h.engine()->Observe(h.id(), &h);
  EXPECT_GT(h.valid_until(), h.now() + 190ms);
}

TEST(SurvivalCheckTest, ALockThatTheReplicasDoNotGetIsGivenBack) {
  OneServer h;
  h.Keep(kBehind);
  EXPECT_EQ(h.StayBehind(), 2500ms);
  h.Advance(100ms);
  EXPECT_FALSE(h.done()) << "the call waits for its release";
  h.Deleted(0);
  h.Advance(5ms);
  EXPECT_TRUE(IsNoQuorum(h.status()));
  EXPECT_EQ(h.failure().votes.at(0).cause, NodeCause::kTooFewReplicas);
  EXPECT_FALSE(h.failure().may_stay_taken);
}

TEST(SurvivalCheckTest, ALockWhoseReturnIsNotConfirmedMayStayTaken) {
  OneServer h;
  h.Keep(kBehind);
  h.Down(0);
  h.Advance(2s);
  EXPECT_TRUE(IsNoQuorum(h.status()));
  EXPECT_TRUE(h.failure().may_stay_taken);
}

TEST(SurvivalCheckTest, ACancelledWaitForReplicasReleasesTheLock) {
  OneServer h;
  h.Keep(kBehind);
  h.Cancel();
  EXPECT_TRUE(h.failure().may_stay_taken);
  h.Show(kCaughtUp);
  EXPECT_EQ(h.Waiting(0), "release");
}

TEST(SurvivalCheckTest, AWaitingCallTakesTheLockAgainOnlyWhenTheReplicasHaveCaughtUp) {
  const Facts restarted = {.replicas = 1, .replication_id = "new", .offset = 0, .copied_offset = 0};
  for (const Facts& recovered : {kCaughtUp, restarted}) {
    OneServer h;
    h.Keep(kBehind, kWaiting);
    h.StayBehind();
    h.Deleted(0);
    h.Advance(1s);
    h.Show(kBehind);
    h.Advance(1s);
    h.Show(recovered);
    EXPECT_EQ(h.Waiting(0), "acquire");
  }
}

TEST(SurvivalCheckTest, MissingReplicasAreATemporaryProblem) {
  EXPECT_TRUE(IsNoQuorum(OneServer().RefusalOf({.lacks_file = false, .replicas = 1})));
  EXPECT_TRUE(IsNoQuorum(OneServer().RefusalOf({.expects_replica = true})));
  EXPECT_TRUE(OneServer().IsGranted({.lacks_file = false, .expects_replica = true}));
  EXPECT_TRUE(IsMisconfigured(OneServer().RefusalOf({.has_backlog = true})));
}

TEST(SurvivalCheckTest, UsersWhoAcceptFailoversNeedNoReplicaThatIsUpToDate) {
  EngineOptions trusting = EngineHarness::OptionsFor(1);
  trusting.admission.trust_failover = true;
  for (const EngineOptions& options : {Acknowledging("lost-replicas"), trusting}) {
    EXPECT_TRUE(OneServer(options).IsGranted(kBehind));
    EXPECT_TRUE(OneServer(options).IsGranted({.expects_replica = true}));
    EXPECT_TRUE(OneServer(options).IsGranted({.has_backlog = true}));
    EXPECT_TRUE(IsMisconfigured(OneServer(options).RefusalOf(kPlain)));
  }
}

TEST(SurvivalCheckTest, AcknowledgingTheFailOverWarningDoesNotSkipTheWaitForReplicas) {
  OneServer h(Acknowledging("fail-over"));
  h.Keep(kBehind);
  EXPECT_EQ(h.StayBehind(), 2500ms);
  EXPECT_TRUE(
      IsNoQuorum(OneServer(Acknowledging("fail-over")).RefusalOf({.expects_replica = true})));
  EXPECT_TRUE(
      IsMisconfigured(OneServer(Acknowledging("fail-over")).RefusalOf({.has_backlog = true})));
}

TEST(SurvivalCheckTest, TheFirstAppendOnlyFileIsATemporaryProblem) {
  OneServer h;
  const absl::Status status = h.RefusalOf(kWritingFirstFile);
  EXPECT_TRUE(IsNoQuorum(status)) << status;
  EXPECT_THAT(status.ToString(), AllOf(HasSubstr("still writing its first append-only file"),
                                       Not(HasSubstr("replicas"))));
  EXPECT_FALSE(h.failure().may_stay_taken);
}

TEST(SurvivalCheckTest, AWaitingCallTakesTheLockOnceTheFirstFileIsWritten) {
  OneServer h;
  h.Acquire(kWaiting);
  h.Show(kWritingFirstFile);
  h.Advance(1s);
  h.Show(kWithFile);
  EXPECT_EQ(h.Waiting(0), "acquire");
}

TEST(SurvivalCheckTest, ALockThatIsKeptAlreadyWaitsBrieflyForTheFirstFile) {
  OneServer h;
  h.Keep(kWithFile);
  h.Show(kWritingFirstFile);
  h.Advance(50ms);
  EXPECT_FALSE(h.done());
  h.Show(kWithFile);
  h.Extended(0);
  EXPECT_TRUE(h.acquired());
}

TEST(SurvivalCheckTest, TheFirstFileIsNotAwaitedWhereNoFileIsNeeded) {
  EXPECT_TRUE(OneServer(Acknowledging("persistence")).IsGranted(kWritingFirstFile));
  EXPECT_TRUE(OneServer().IsGranted({.replicas = 1, .copied_offset = 100, .awaits_file = true}));
  EXPECT_TRUE(IsNoQuorum(OneServer(Acknowledging("lost-replicas")).RefusalOf(kWritingFirstFile)));
}

TEST(SurvivalCheckTest, TheFirstFileHidesNoOtherProblem) {
  EXPECT_TRUE(
      IsMisconfigured(OneServer().RefusalOf({.policy = "allkeys-lru", .awaits_file = true})));
  EXPECT_THAT(OneServer().RefusalOf({.replicas = 1, .awaits_file = true}).ToString(),
              HasSubstr("fewer than half of its replicas"));
}

TEST(SurvivalCheckTest, SeatsOnOneMasterAreChecked) {
  Keeping h(ThreeSeats());
  for (int seat = 0; seat < 3; ++seat) h.ConnectSeat(seat, /*server=*/0);
  h.Acquire(kKept);
  for (int seat = 0; seat < 3; ++seat) h.Show(kWithFile, seat);
  h.AnswerAll(":1");
  h.AnswerAll("EXTENDED");
  h.Show(kWithFile, 0);
  EXPECT_FALSE(h.done());
  h.Show(kWithFile, 1);
  EXPECT_TRUE(h.acquired());
}

TEST(SurvivalCheckTest, SeatsThatTurnOutToBeOnSeveralMastersAreNotRefused) {
  Keeping h(ThreeSeats());
  h.Acquire(kKept);
  for (int seat = 0; seat < 3; ++seat) h.ConnectSeat(seat, /*server=*/seat / 2);
  for (int seat = 0; seat < 3; ++seat) h.Show(kPlain, seat);
  h.AnswerAll(":1");
  h.AnswerAll("EXTENDED");
  EXPECT_TRUE(h.acquired());
}

}  // namespace
}  // namespace holdfast::core::survival_check_test
