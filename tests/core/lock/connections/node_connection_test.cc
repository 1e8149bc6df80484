// The life cycle of a connection.
#include "core/lock/connections/connection_harness.h"

namespace holdfast::core::node_connection_test {
namespace {

using namespace connection_harness;

TEST_F(NodeConnectionTest, ConnectsToAnExcludedSeatAndKeepsAskingTheFilter) {
  const auto filter = std::make_shared<FilteringLocator>();
  locator_ = filter;
  Start("{54h}");
  Greet();
  EXPECT_THAT(Heard(), ElementsAre("a:1 is left out", "ready a:1"));
  Pass(1s);
  EXPECT_THAT(Heard(), IsEmpty());
  for (const std::string answer : {"accepted", "a:1 is left out"}) {
    filter->excludes = !filter->excludes;
    Pass(1s);
    Greet();
    EXPECT_THAT(Heard(), ElementsAre("down a:1: the node filter has changed its answer", answer,
                                     "ready a:1"));
  }
}

TEST_F(NodeConnectionTest, MayBeClosedWhenItReportsAnExclusion) {
  locator_ = std::make_shared<FilteringLocator>();
  closes_on_exclusion_ = true;
  Start("{54h}");
  EXPECT_THAT(Heard(), ElementsAre("a:1 is left out", "down closed"));
  EXPECT_THAT(links_, IsEmpty());
}

TEST_F(NodeConnectionTest, TakesCommandsUntilItIsClosed) {
  Connect();
  EXPECT_EQ(connection_->address(), link().address());
  EXPECT_FALSE(connection_->EndIfStale());
  connection_->SetAwaited(false);
  Send({1, 2});
  Send({3});
  link().Receive("*2\r\n:1\r\n:1\r\n");
  connection_->Close({Vote::kDown, "closed"});
  connection_->Close({Vote::kDown, "closed again"});
  connection_->EndBackoff();
  connection_->ShortenBackoff(kNever);
  connection_->SetAwaited(true);
  EXPECT_THAT(Heard(), ElementsAre("reply 1", "reply 2", "down closed", "no reply 3"));
  EXPECT_FALSE(link().awaited);
  EXPECT_FALSE(Send({4}, true));
  EXPECT_EQ(connection_->address(), "");
  EXPECT_TRUE(loop_.events.empty());
}

TEST_F(NodeConnectionTest, AnOverloadedNodeGetsOnlyUrgentCommands) {
  Connect();
  EXPECT_TRUE(Send(std::vector<Tag>(16 * 1024)));
  EXPECT_FALSE(Send({1}));
  EXPECT_TRUE(Send({1}, true));
}

TEST_F(NodeConnectionTest, TheBackoffGrowsUnlessACallerWaits) {
  Connect();
  Pass(1s);
  for (const milliseconds expected : {0ms, 100ms, 200ms}) {
    Pass(backoff_);
    link().Fail({});
    EXPECT_EQ(backoff_, expected);
    EXPECT_EQ(problem_.reconnects, expected == 0ms);
  }
  connection_->ShortenBackoff(loop_.now + 1s);
  Pass(10ms);
  connection_->ShortenBackoff(loop_.now);
  EXPECT_EQ(alarm_->remaining(), 40ms);
  connection_->EndBackoff();
  Pass(1s);
  link().Fail({});
  EXPECT_EQ(backoff_, 400ms);
}

TEST_F(NodeConnectionTest, AReplicaIsRefusedUnlessThereWasAMaster) {
  Start();
  Greet(kReplica);
  EXPECT_EQ(problem_.vote, Vote::kRefused);
  policy_.accepts_replica = true;
  Start();
  for (const std::string& info : {kReplica, kMaster}) {
    Greet(info);
    EXPECT_TRUE(link().ready);
    link().Fail({Vote::kError, "broken"});
    Pass(backoff_);
  }
  Greet(kReplica);
  EXPECT_EQ(problem_.vote, Vote::kDown);
}

TEST_F(NodeConnectionTest, OtherAddressesAreTriedAfterReplicasAndSilence) {
  policy_.accepts_replica = true;
  Start();
  link().more_addresses = true;
  Greet(kReplica);
  link().more_addresses = true;
  link().Open();
  link().Receive("-MASTERDOWN no master\r\n");
  EXPECT_THAT(Heard(), IsEmpty());
  for (const auto& [vote, tried] :
       {std::pair(Vote::kDown, 3), {Vote::kNoAnswer, 4}, {Vote::kDenied, 0}}) {
    link().more_addresses = true;
    link().Fail({vote, "why"});
    Pass(backoff_);
    EXPECT_THAT(Heard(), ElementsAre("down why"));
    EXPECT_EQ(tried_.size(), tried);
  }
}

TEST_F(NodeConnectionTest, ADemotionEndsTheLinkAfterItsRepliesAndWithGrowingBackoff) {
  Connect();
  Send({1, 2});
  link().Receive("-READONLY replica\r\n");
  ProvokeError("LOADING data");
  Pass(0s);
  EXPECT_THAT(Heard(), ElementsAre("down READONLY replica"));
  EXPECT_EQ(backoff_, 0s);
  Greet();
  ProvokeError("CROSSSLOT keys");
  Pass(0s);
  EXPECT_EQ(backoff_, 100ms);
}

TEST_F(NodeConnectionTest, ThePeriodicCheckEndsTheLinkToAChangedServer) {
  const std::tuple<std::string, std::string, bool> cases[] = {
      {kMaster, Bulk(kMaster), false},
      {kMaster, "-BUSY\r\n", false},
      {kMaster, "+OK\r\n", false},
      {kReplica, Bulk(kReplica), false},
      {kMaster + "second_repl_offset:5", Bulk(kMaster + "second_repl_offset:5"), false},
      {kMaster, Bulk(kMaster + "second_repl_offset:5"), true},
      {kMaster, Bulk(kReplica), true},
      {kMaster, Bulk("run_id:" + std::string(40, 'b')), true}};
  policy_.accepts_replica = true;
  for (const auto& [before, reply, ends] : cases) {
    Start();
    Greet(before);
    Pass(30s);
    EXPECT_THAT(link().TakeCommands(), ElementsAre(CommandWords{"INFO"}));
    link().Receive(reply);
    EXPECT_EQ(link().ended, ends) << reply;
    EXPECT_FALSE(problem_.reconnects) << reply;
    EXPECT_EQ(alarm_->remaining(), ends ? 0s : 30s) << reply;
  }
}

TEST_F(NodeConnectionTest, ReportsANewEvictionPolicyAndKeepsAnEvictableGuardInUse) {
  const auto change_policy_to = [this](const std::string& policy) {
    EXPECT_THAT(link().TakeCommands(), ElementsAre(CommandWords{"INFO"}));
    link().Receive(Bulk(kMaster + "maxmemory_policy:" + policy));
    EXPECT_THAT(Heard(), ElementsAre("policy " + policy));
  };
  Connect();
  Pass(30s);
  change_policy_to("allkeys-lru");
  for (int second = 0; second < 3; ++second) {
    Pass(1s);
    EXPECT_THAT(link().TakeCommands(), ElementsAre(CommandWords{"HGET", "holdfast:guard", "pass"}));
    link().Receive(Bulk("4711"));
  }
  ProvokeError("NOSCRIPT unknown");
  change_policy_to("volatile-lru");
  EXPECT_EQ(alarm_->remaining(), 27s);
}

TEST_F(NodeConnectionTest, ASeatReadsItsOwnGuardAndItsServersPolicy) {
  policy_.identity_interval = 1500ms;
  Start("{t}");
  Greet(kMaster + "maxmemory_policy:allkeys-lfu\n");
  Pass(1s);
  EXPECT_THAT(link().TakeCommands(),
              ElementsAre(CommandWords{"HGET", "{t}holdfast:guard", "pass"}));
  Pass(500ms);
  EXPECT_THAT(link().TakeCommands(), ElementsAre(CommandWords{"INFO"}));
}

TEST_F(NodeConnectionTest, AMissingScriptStartsTheCheckAtOnce) {
  Connect();
  ProvokeError("NOREPLICAS too few");
  ProvokeError("NOSCRIPT unknown");
  EXPECT_THAT(link().TakeCommands(), ElementsAre(CommandWords{"INFO"}));
}

TEST_F(NodeConnectionTest, ASeatFollowsItsSlot) {
  Connect("{t}");
  EXPECT_EQ(connection_->address(), "");
  for (const char* error : {"ASK 1 b:1", "TRYAGAIN later", "MOVED 1 b:1"}) ProvokeError(error);
  EXPECT_FALSE(Send({2}, true));
  Pass(0s);
  EXPECT_EQ(backoff_, 0s);
  Greet(kReplica);
  EXPECT_THAT(Heard(), ElementsAre("down a:1: MOVED 1 b:1", "down a:1: it is a replica"));
  EXPECT_EQ(backoff_, 100ms);
}

TEST_F(NodeConnectionTest, AnIdleSeatSendsHeartbeatsUntilItIsStale) {
  config_ = {"cluster-node-timeout", "4000"};
  Connect("{t}");
  EXPECT_EQ(link().command_timeout(), 2s);
  Pass(500ms);
  ProvokeError("ERR any");
  Pass(500ms);
  EXPECT_THAT(link().TakeCommands(), IsEmpty());
  Pass(500ms);
  EXPECT_THAT(link().TakeCommands(), ElementsAre(CommandWords{"EXISTS", "{t}holdfast:guard"}));
  link().Receive(":1\r\n");
  Pass(2001ms);
  EXPECT_THAT(Heard(), ElementsAre(HasSubstr("down a:1: silent for")));
}

TEST_F(NodeConnectionTest, RepliesAfterASilenceThatTheOverlapDoesNotCoverAreDropped) {
  ConnectGroup();
  EXPECT_EQ(overlap_, 4s + 2s);
  loop_.now += 2s;
  EXPECT_TRUE(Send({1, 2}));
  loop_.now += 1ms;
  EXPECT_TRUE(Send({3}, true));
  const Tag withheld[] = {4};
  EXPECT_TRUE(connection_->Send(withheld, ScriptCall(kInspectScript, false), false, loop_.now));
  EXPECT_THAT(link().TakeCommands(), IsEmpty());
  link().Receive("*2\r\n:1\r\n:1\r\n");
  Pass(0s);
  EXPECT_THAT(Heard(), ElementsAre("no reply 1", "no reply 2", HasSubstr("silent"), "no reply 4",
                                   "no reply 3"));
  EXPECT_TRUE(problem_.reconnects);
  EXPECT_EQ(backoff_, 0s);
}

TEST_F(NodeConnectionTest, AMasterMustBeConfirmedAfterItsHandshake) {
  StartGroup();
  EXPECT_THAT(problem_.reason, HasSubstr("still connecting: 0 of 3 Sentinels answer"));
  const std::pair<absl::StatusOr<GroupView>, std::string> cases[] = {
      {GroupView{.master = {"b", 1}}, "the Sentinels name b:1"},
      {absl::UnavailableError("silent"), "0 of 3 Sentinels answer"}};
  for (const auto& [second_answer, reason] : cases) {
    sentinels_->Name("a");
    Greet(kMaster);
    sentinels_->Answer(second_answer);
    EXPECT_THAT(Heard(), ElementsAre(HasSubstr(reason)));
    EXPECT_EQ(problem_.vote, Vote::kDown);
    links_.clear();
    Pass(backoff_);
  }
}

TEST_F(NodeConnectionTest, OnlyAMajorityOfSentinelsEndsTheLink) {
  ConnectGroup();
  Pass(2s);
  EXPECT_THAT(link().TakeCommands(), ElementsAre(CommandWords{"TIME"}));
  link().Receive(":0\r\n");
  sentinels_->Answer(absl::UnavailableError("silent"));
  Pass(2s);
  link().Receive(":0\r\n");
  sentinels_->Name("a");
  ProvokeError("NOREPLICAS asks at once");
  ProvokeError("NOREPLICAS but not twice");
  sentinels_->Name("b");
  EXPECT_THAT(Heard(), ElementsAre(HasSubstr("the Sentinels name b:1")));
}

TEST_F(NodeConnectionTest, ErrorsOfSentinelsAreFinalOnlyUntilAMasterWasFound) {
  StartGroup([](const Endpoint& named) { return Endpoint{.host = named.host + ".mapped"}; });
  const auto vote_after = [this](const absl::Status& error) {
    sentinels_->Answer(error);
    Pass(backoff_);
    return problem_.vote;
  };
  EXPECT_EQ(vote_after(absl::PermissionDeniedError("denied")), Vote::kDenied);
  EXPECT_EQ(vote_after(absl::NotFoundError("unknown")), Vote::kRefused);
  sentinels_->Name("a");
  EXPECT_EQ(link().endpoint().host, "a.mapped");
  link().Fail({});
  Pass(backoff_);
  EXPECT_EQ(vote_after(absl::NotFoundError("unknown")), Vote::kDown);
}

TEST_F(NodeConnectionTest, NothingHappensAfterTheEnd) {
  ConnectGroup();
  ProvokeError("NOREPLICAS too few");
  ProvokeError("READONLY replica");
  connection_->Close({Vote::kDown, "closed"});
  sentinels_->Name("b");
  sentinels_->Recheck();
  Pass(0s);
  EXPECT_TRUE(loop_.events.empty() && sentinels_->questions.empty());
  for (const bool destroyed : {false, true}) {
    StartGroup();
    destroyed ? connection_.reset() : connection_->Close({Vote::kDown, "closed early"});
    sentinels_->Name("a");
    EXPECT_THAT(links_, IsEmpty());
  }
  EXPECT_THAT(Heard(), ElementsAre("down closed", "down closed early"));
}

TEST_F(NodeConnectionTest, ALookReportsOnlyAnotherMasterAndLeavesTheConnectionAlone) {
  const std::string old_id(40, 'c');
  const std::string other = "run_id:" + std::string(40, 'b') + "\nmaster_replid2:" + old_id + "\n";
  const auto answer = [this](const std::string& reply) {
    const std::shared_ptr<FakeLink> look = links_.back();
    look->LogIn();
    EXPECT_THAT(look->TakeCommands(), ElementsAre(ElementsAre("INFO")));
    look->Receive(reply);
    EXPECT_TRUE(look->ended);
  };
  Connect();
  for (const std::string& reply :
       {Bulk(kMaster), Bulk(other + "role:slave\n"), Bulk("?"), std::string("-LOADING\r\n")}) {
    connection_->Look();
    answer(reply);
  }
  connection_->Look();
  link().Fail({Vote::kDown, "cannot connect"});
  EXPECT_THAT(Heard(), IsEmpty());

  // The host name's first address leads to a replica.
  connection_->Look();
  link().more_addresses = true;
  answer(Bulk(kReplica));
  EXPECT_THAT(tried_, ElementsAre("192.0.2.1"));
  answer(Bulk(other));
  EXPECT_THAT(Heard(), ElementsAre("other master of " + old_id));
  EXPECT_FALSE(links_.front()->ended);
}

TEST_F(NodeConnectionTest, ThereIsOneLookAtATimeWhichEndsWithTheConnection) {
  Connect();
  Pass(1s);
  connection_->Look();
  connection_->Look();
  connection_->Reconnect({Vote::kDown, "replaced"});
  connection_->Look();
  ASSERT_EQ(links_.size(), 2);
  Pass(0s);
  EXPECT_THAT(Heard(), ElementsAre("down replaced"));
  EXPECT_TRUE(problem_.reconnects);
  EXPECT_TRUE(links_[1]->ended);
  EXPECT_EQ(links_.size(), 3);
}

}  // namespace
}  // namespace holdfast::core::node_connection_test
