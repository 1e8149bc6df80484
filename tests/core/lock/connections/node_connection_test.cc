// The life cycle of a connection, on links and a clock that the test controls.
#include "lock/core/connections/node_connection.h"

#include "core/fake_link.h"
#include "core/suite.h"
#include "redis/core/sentinel.h"

namespace holdfast::core::node_connection_test {
namespace {

const std::string kMaster = "run_id:" + std::string(40, 'a') + "\nmaxmemory_policy:noeviction\n";
const std::string kReplica = kMaster + "role:slave\n";

struct Loop {
  TimePoint now{1000s};
  std::multimap<TimePoint, std::pair<const Alarm*, std::function<void()>>> events;
};

struct LoopAlarm final : Alarm {
  explicit LoopAlarm(Loop& its_loop) : loop(its_loop) {}

  TimePoint Now() const override { return loop.now; }
  void Set(nanoseconds pause, std::function<void()> action) override {
    Cancel();
    due = loop.now + pause;
    loop.events.insert({due, {this, action}});
  }
  void Cancel() override {
    std::erase_if(loop.events, [this](const auto& event) { return event.second.first == this; });
  }
  nanoseconds remaining() const override { return due - loop.now; }
  void Post(std::function<void()> action) override {
    loop.events.insert({loop.now, {nullptr, action}});
  }

  Loop& loop;
  TimePoint due;
};

struct Sentinels final : MasterLocator {
  using MasterLocator::MasterLocator;

  void AskSentinel(std::size_t, bool, TimePoint, Answered done) override {
    questions.push_back(std::move(done));
  }
  void Answer(const absl::StatusOr<GroupView>& view) {
    ASSERT_EQ(questions.size(), 3);
    for (Answered& done : std::exchange(questions, {})) done(view);
  }
  void Name(const char* host) { Answer(GroupView{.master = {host, 1}}); }
  void NameByMinority(const char* host) {
    ASSERT_EQ(questions.size(), 3);
    std::vector<Answered> round = std::exchange(questions, {});
    round[0](GroupView{.master = {host, 1}});
    round[1](absl::UnavailableError("silent"));
    round[2](absl::UnavailableError("silent"));
  }

  std::vector<Answered> questions;
};

// Locates a seat on the server a:1.
struct FilteringLocator final : Locator {
  void Locate(TimePoint, Located done) override {
    if (excludes) return done(absl::FailedPreconditionError("left out"));
    done(server);
  }
  bool has_filter() const override { return true; }
  std::optional<Endpoint> excluded_server() const override {
    return excludes ? std::optional(server) : std::nullopt;
  }
  bool IsServerExcluded() const override { return excludes; }

  Endpoint server = {.host = "a", .port = 1};
  bool excludes = true;
};

class NodeConnectionTest : public ::testing::Test, public NodeConnection::Listener {
 protected:
  void Start(std::string_view tag = "") {
    loop_.events.clear();
    links_.clear();
    auto alarm = std::make_unique<LoopAlarm>(loop_);
    alarm_ = alarm.get();
    const auto make_link = [this](LinkBase::Owner& owner, std::vector<std::string> tried) {
      tried_ = std::move(tried);
      return links_.emplace_back(std::make_shared<FakeLink>(owner, 5s));
    };
    connection_ = std::make_shared<NodeConnection>(
        0, tag, policy_, NodeConnection::Io{locator_, 5s, std::move(alarm), make_link, name_check_},
        *this);
    connection_->Start();
  }
  void StartGroup(NodeAddressMap map = {}) {
    locator_ = sentinels_ = std::make_shared<Sentinels>(Endpoint{.host = "g"}, std::move(map), 3,
                                                        std::make_unique<LoopAlarm>(loop_));
    config_ = {"min-replicas-to-write", "1", "min-replicas-max-lag", "2"};  // T is 4 s.
    Start();
  }
  void Greet(const std::string& info = kMaster + "min_slaves_good_slaves:2\n") {
    FakeLink& greeted = link();
    greeted.Open();
    const ServerFacts facts = {.info = info, .config = config_, .has_scripts = false};
    for (int trip = 0; trip < 2; ++trip) {
      for (const CommandWords& command : greeted.TakeCommands()) {
        greeted.Receive(facts.ReplyTo(command));
      }
    }
  }
  void Connect(std::string_view tag = "") {
    Start(tag);
    Greet();
    ASSERT_THAT(Heard(), ElementsAre("ready a:1"));
  }
  void ConnectGroup() {
    StartGroup();
    sentinels_->Name("a");
    Greet();
    ASSERT_THAT(Heard(), IsEmpty());
    sentinels_->Name("a");
    ASSERT_THAT(Heard(), ElementsAre("ready a:1"));
  }

  // The clock jumps, as it does for a process that was stopped.
  void Pass(nanoseconds time) {
    loop_.now += time;
    while (!loop_.events.empty() && loop_.events.begin()->first <= loop_.now) {
      loop_.events.extract(loop_.events.begin()).mapped().second();
    }
  }
  bool Send(const std::vector<Tag>& tags, bool urgent = false) {
    const bool taken =
        connection_->Send(tags, ScriptCall(kInspectScript, false), urgent, loop_.now);
    link().TakeCommands();
    return taken;
  }
  void ProvokeError(const std::string& error) {
    ASSERT_TRUE(Send({1}));
    link().Receive("-" + error + "\r\n");
    ASSERT_THAT(Heard(), Contains("reply 1"));
  }
  FakeLink& link() { return *links_.back(); }
  std::vector<std::string> Heard() { return std::exchange(heard_, {}); }

  void OnConnecting(int, NodeProblem missing) override { problem_ = std::move(missing); }
  void OnExclusionChanged(int, const std::optional<Exclusion>& exclusion) override {
    heard_.push_back(exclusion ? exclusion->server + " is " + exclusion->reason : "accepted");
    if (closes_on_exclusion_) connection_->Close({Vote::kDown, "closed"});
  }
  void OnReady(int, const HandshakeResult& greeting) override {
    overlap_ = greeting.overlap;
    handshake_ = greeting;
    heard_.push_back("ready " + greeting.server);
  }
  void OnDown(int, NodeProblem problem) override {
    heard_.push_back("down " + problem.reason);
    problem_ = std::move(problem);
    backoff_ = alarm_->remaining();
  }
  void OnReply(int, Tag tag, ReplyView) override {
    heard_.push_back("reply " + std::to_string(tag));
  }
  void OnNoReply(int, Tag tag) override { heard_.push_back("no reply " + std::to_string(tag)); }
  void OnEvictionPolicyChanged(int, const std::string& policy) override {
    heard_.push_back("policy " + policy);
  }
  void OnOtherMaster(int, const ServerInfo& other) override {
    heard_.push_back("other master of " + other.previous_replication_id);
  }
  std::uint64_t Random() override { return 0; }

  Loop loop_;
  ConnectionPolicy policy_;
  HandshakeResult handshake_;
  std::vector<std::string> config_;
  std::shared_ptr<Locator> locator_ =
      std::make_shared<FixedLocator>(Endpoint{.host = "a", .port = 1});
  std::shared_ptr<Sentinels> sentinels_;
  std::shared_ptr<NameCheck> name_check_;
  std::shared_ptr<NodeConnection> connection_;
  const Alarm* alarm_ = nullptr;
  std::vector<std::shared_ptr<FakeLink>> links_;
  std::vector<std::string> tried_;
  std::vector<std::string> heard_;
  NodeProblem problem_;
  nanoseconds backoff_{0};
  milliseconds overlap_{0};
  bool closes_on_exclusion_ = false;
};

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

// --- The lease of a Sentinel group (F8) ---------------------------------------------------------

const std::string kLeaseHasEnded =
    "down a:1: the Sentinels have not named it as the master for 6 s";

class GroupLeaseTest : public NodeConnectionTest {
 protected:
  // The master has no min-replicas-to-write, and may be silent for much longer than the lease.
  void StartLeasedGroup() {
    StartGroup();
    config_ = {"min-replicas-to-write", "0", "min-replicas-max-lag", "60"};
    sentinels_->Name("a");
  }
  void ConnectLeasedGroup() {
    StartLeasedGroup();
    Greet(kMaster);
    sentinels_->Name("a");
    ASSERT_THAT(Heard(), ElementsAre("ready a:1"));
  }
  // Unlike in Pass(), each alarm is on time, and the master answers each ping.
  void Elapse(nanoseconds time) {
    const TimePoint end = loop_.now + time;
    while (!loop_.events.empty() && loop_.events.begin()->first <= end) {
      Pass(std::max<nanoseconds>(loop_.events.begin()->first - loop_.now, 0s));
      for (std::size_t i = link().TakeCommands().size(); i > 0; --i) link().Receive(":0\r\n");
    }
    loop_.now = end;
  }
};

TEST_F(GroupLeaseTest, EndsSixSecondsAfterTheStartOfTheLatestRoundWithAMajority) {
  ConnectLeasedGroup();
  Elapse(2s);
  const TimePoint round_start = loop_.now;
  Elapse(1500ms);
  sentinels_->Name("a");
  for (const milliseconds until_next_round : {500ms, 2000ms}) {
    Elapse(until_next_round);
    sentinels_->NameByMinority("a");
  }
  Elapse(round_start + 6s - 1ms - loop_.now);
  EXPECT_FALSE(connection_->EndIfStale());
  EXPECT_THAT(Heard(), IsEmpty());
  Elapse(1ms);
  EXPECT_THAT(Heard(),
              ElementsAre(kLeaseHasEnded + ": 1 of 3 Sentinels answers, and 2 must name the same "
                                           "master (one names a:1; silent; silent)"));
  EXPECT_EQ(problem_.vote, Vote::kDown);
  EXPECT_TRUE(problem_.reconnects);
}

TEST_F(GroupLeaseTest, AlsoAppliesToAMasterWithMinReplicasToWrite) {
  ConnectGroup();
  Elapse(6s - 1ms);
  EXPECT_THAT(Heard(), IsEmpty());
  Elapse(1ms);
  EXPECT_THAT(Heard(), ElementsAre(kLeaseHasEnded));
}

TEST_F(GroupLeaseTest, RoundsStartTwoSecondsApartHoweverLongTheyTake) {
  ConnectLeasedGroup();
  Elapse(2s);
  for (const milliseconds duration : {0ms, 1500ms, 1999ms}) {
    Elapse(duration);
    sentinels_->Name("a");
    Elapse(2s - duration - 1ms);
    EXPECT_THAT(sentinels_->questions, IsEmpty());
    Elapse(1ms);
  }
  Elapse(2s);
  sentinels_->Answer(absl::UnavailableError("timed out"));
  Elapse(0s);
  EXPECT_EQ(sentinels_->questions.size(), 3);
}

TEST_F(GroupLeaseTest, OutlastsSingleFailedRoundsAndDoesNotBlameThemLater) {
  ConnectLeasedGroup();
  for (int i = 0; i < 10; ++i) {
    Elapse(2s);
    sentinels_->NameByMinority("a");
    Elapse(2s);
    sentinels_->Name("a");
  }
  EXPECT_THAT(Heard(), IsEmpty());
  Elapse(6s);
  EXPECT_THAT(Heard(), ElementsAre(kLeaseHasEnded));
}

TEST_F(GroupLeaseTest, AnswersThatASuspendedClientReadsLateCountFromTheirQuestion) {
  for (const milliseconds suspension : {5999ms, 6000ms}) {
    ConnectLeasedGroup();
    Elapse(2s);
    loop_.now += suspension;
    sentinels_->Name("a");
    EXPECT_EQ(connection_->EndIfStale(), suspension == 6s);
  }
}

TEST_F(GroupLeaseTest, TheConfirmationOfANewConnectionCountsFromItsQuestionToo) {
  for (const milliseconds suspension : {5999ms, 6000ms}) {
    StartLeasedGroup();
    loop_.now += 1s;
    Greet(kMaster);
    loop_.now += suspension;
    sentinels_->Name("a");
    EXPECT_EQ(connection_->EndIfStale(), suspension == 6s);
  }
}

TEST_F(GroupLeaseTest, TheAnswersOfAnOvertakenRoundDoNotShortenIt) {
  StartLeasedGroup();
  Elapse(3s);
  auto overtaken = std::exchange(sentinels_->questions, {});
  Greet(kMaster);
  sentinels_->Name("a");
  sentinels_->questions = std::move(overtaken);
  sentinels_->Name("a");
  Elapse(6s - 1ms);
  EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
  Elapse(1ms);
  EXPECT_THAT(Heard(), ElementsAre(kLeaseHasEnded));
}

TEST_F(GroupLeaseTest, NoRequestIsSentAfterItsEndEvenBeforeTheAlarm) {
  ConnectLeasedGroup();
  loop_.now += 6s;
  const Tag withheld[] = {1};
  EXPECT_TRUE(connection_->Send(withheld, ScriptCall(kInspectScript, false), false, loop_.now));
  EXPECT_THAT(link().TakeCommands(), IsEmpty());
  Pass(0s);
  EXPECT_THAT(Heard(), ElementsAre(kLeaseHasEnded, "no reply 1"));
}

TEST_F(GroupLeaseTest, NoReplyCountsAfterItsEndEvenBeforeTheAlarm) {
  ConnectLeasedGroup();
  loop_.now += 6s - 1ms;
  EXPECT_TRUE(Send({1}));
  EXPECT_TRUE(Send({2}));
  link().Receive(":1\r\n");
  loop_.now += 1ms;
  link().Receive(":1\r\n");
  Pass(0s);
  EXPECT_THAT(Heard(), ElementsAre("reply 1", "no reply 2", kLeaseHasEnded));
}

TEST_F(GroupLeaseTest, IsTheOverlapUnlessMinReplicasToWriteMakesThatLonger) {
  const struct {
    bool needs_replicas;
    std::vector<std::string> config;
    milliseconds overlap;
  } cases[] = {{false, {"min-replicas-to-write", "0", "min-replicas-max-lag", "10"}, 6s},
               {false, {}, 6s},
               {true, {"min-replicas-to-write", "1", "min-replicas-max-lag", "1"}, 6s},
               {true, {"min-replicas-to-write", "1", "min-replicas-max-lag", "3"}, 7500ms},
               {true, {"min-replicas-to-write", "1", "min-replicas-max-lag", "10"}, 18s},
               {true, {}, 18s}};
  for (const auto& [needs_replicas, config, overlap] : cases) {
    StartLeasedGroup();
    config_ = config;
    Greet(needs_replicas ? kMaster + "min_slaves_good_slaves:1\n" : kMaster);
    sentinels_->Name("a");
    EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
    EXPECT_EQ(overlap_, overlap) << ::testing::PrintToString(config);
  }
}

// --- Host names (F18) ---------------------------------------------------------------------------

const std::string kOtherMaster = "run_id:" + std::string(40, 'b') + "\n";
const std::string kOtherReplica = kOtherMaster + "role:slave\n";

// The connection always reaches kMaster, at the address "1".
class NameCheckTest : public NodeConnectionTest {
 protected:
  using Addresses = std::vector<std::string>;

  NameCheckTest() {
    NameCheck::Io io;
    io.alarm = std::make_unique<LoopAlarm>(loop_);
    io.make_link = [this](LinkBase::Owner& owner, const std::string& address) {
      return asked_[address] = std::make_shared<FakeLink>(owner, 5s);
    };
    io.with_login = [](Endpoint endpoint) {
      endpoint.password = "latest";
      return endpoint;
    };
    name_check_ = std::make_shared<NameCheck>(std::move(io), kLongestWaitForAddresses);
  }

  static void Resolve(FakeLink& resolving, const Addresses& addresses) {
    resolving.own_address = "1";
    resolving.addresses_of_name = addresses;
  }
  void GreetAt(const Addresses& addresses) {
    if (!connection_) Start();
    Resolve(link(), addresses);
    Greet();
  }
  void Answer(const std::string& address, const std::string& info) {
    const std::shared_ptr<FakeLink> asked = asked_.at(address);
    asked->LogIn();
    asked->Receive(Bulk(info));
    EXPECT_TRUE(asked->ended);
  }
  void Refuse(const std::string& address) { asked_.at(address)->Fail({Vote::kDenied, "no login"}); }
  void FindTwoMasters() {
    GreetAt({"1", "2"});
    Answer("2", kOtherMaster);
    ASSERT_THAT(Heard(), ElementsAre("ready a:1"));
    ASSERT_THAT(handshake_.master_addresses, ElementsAre("1", "2"));
  }
  // Returns whether the name is resolved again within a second.
  bool ResolvesAgain() {
    asked_.clear();
    Pass(1s);
    return asked_.contains("");
  }
  void SurveyAgain(const Addresses& addresses) {
    ASSERT_TRUE(ResolvesAgain());
    Resolve(*asked_.at(""), addresses);
    Answer("", kMaster);
  }
  void ExpectReconnectWith(const Addresses& masters) {
    Pass(0s);
    EXPECT_THAT(Heard(), ElementsAre("down the masters at its host name have changed"));
    connection_->EndBackoff();
    GreetAt({"1"});
    EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
    EXPECT_EQ(handshake_.master_addresses, masters);
  }

  std::map<std::string, std::shared_ptr<FakeLink>> asked_;  // By address. "" is the name itself.
};

TEST_F(NameCheckTest, OneAddressCostsNothing) {
  GreetAt({"1"});
  EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
  EXPECT_THAT(asked_, IsEmpty());
  EXPECT_FALSE(ResolvesAgain());
}

TEST_F(NameCheckTest, AsksAllAtOnceAndCountsEachMasterOnce) {
  GreetAt({"1", "2", "3", "4", "5", "6"});
  ASSERT_EQ(asked_.size(), 5);
  EXPECT_EQ(asked_.at("2")->endpoint().host, "a") << "the certificate is for the name";
  EXPECT_EQ(asked_.at("2")->endpoint().password, "latest");
  Answer("2", kMaster);
  Answer("3", "run_id:" + std::string(40, 'c') + "\nrole:slave\n");
  Answer("4", "run_id:" + std::string(40, 'd') + "\nredis_mode:sentinel\n");
  Answer("5", kOtherMaster);
  EXPECT_THAT(Heard(), IsEmpty());
  Answer("6", kOtherMaster);
  EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
  EXPECT_THAT(handshake_.master_addresses, ElementsAre("1", "5"));
  EXPECT_THAT(handshake_.unchecked_addresses, IsEmpty());
}

TEST_F(NameCheckTest, NotesWhatHasNotAnsweredAfter250Ms) {
  GreetAt({"1", "2", "3", "4", "::1"});
  Refuse("2");
  Answer("3", "no fields");
  Refuse("::1");
  Pass(249ms);
  EXPECT_THAT(Heard(), IsEmpty());
  Pass(1ms);
  EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
  EXPECT_THAT(handshake_.master_addresses, ElementsAre("1"));
  EXPECT_THAT(
      handshake_.unchecked_addresses,
      ElementsAre("2 (no login)", "3 (its INFO cannot be read)", "4 (it has not replied yet)"));
  Refuse("4");
  EXPECT_FALSE(ResolvesAgain());
  EXPECT_THAT(Heard(), IsEmpty());
}

TEST_F(NameCheckTest, ALateMasterStillCounts) {
  GreetAt({"1", "2", "3"});
  Pass(250ms);
  EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
  Answer("2", kOtherMaster);
  ExpectReconnectWith({"1", "2"});
}

TEST_F(NameCheckTest, AStoppedProcessWaitsAgain) {
  GreetAt({"1", "2"});
  Pass(2s);
  EXPECT_THAT(Heard(), IsEmpty());
  Answer("2", kOtherMaster);
  EXPECT_THAT(handshake_.master_addresses, ElementsAre("1", "2"));
}

TEST_F(NameCheckTest, AReconnectChecksNothing) {
  GreetAt({"1"});
  link().Fail({Vote::kDown, "reset"});
  connection_->EndBackoff();
  GreetAt({"1", "2"});
  EXPECT_THAT(Heard(), ElementsAre("ready a:1", "down reset", "ready a:1"));
  EXPECT_THAT(asked_, IsEmpty());
}

TEST_F(NameCheckTest, TheFirstSurveyOutlivesItsConnection) {
  GreetAt({"1", "2", "3"});
  link().Fail({Vote::kDown, "reset"});
  connection_->EndBackoff();
  GreetAt({"1"});
  Answer("2", kOtherMaster);
  link().Fail({Vote::kDown, "reset"});
  Refuse("3");
  EXPECT_THAT(Heard(), ElementsAre("down reset", "down reset"));
  connection_->EndBackoff();
  GreetAt({"1"});
  EXPECT_THAT(handshake_.master_addresses, ElementsAre("1", "2"));
}

TEST_F(NameCheckTest, RecoversWhenTheNameIsCorrected) {
  FindTwoMasters();
  SurveyAgain({"1", "2"});
  Answer("2", kOtherMaster);
  SurveyAgain({"1"});
  ExpectReconnectWith({"1"});
  EXPECT_FALSE(ResolvesAgain());
}

TEST_F(NameCheckTest, RecoversWhenTheOtherMasterBecomesAReplica) {
  FindTwoMasters();
  SurveyAgain({"1", "3", "2"});
  Answer("3", kOtherReplica);
  Pass(3s);
  EXPECT_THAT(Heard(), IsEmpty()) << "the second master may only be slow";
  Answer("2", kOtherReplica);
  ExpectReconnectWith({"1"});
  EXPECT_FALSE(ResolvesAgain());
}

TEST_F(NameCheckTest, ANameThatLeadsNowhereProvesNothing) {
  FindTwoMasters();
  ASSERT_TRUE(ResolvesAgain());
  Refuse("");
  EXPECT_TRUE(ResolvesAgain());
  EXPECT_THAT(Heard(), IsEmpty());
}

TEST_F(NameCheckTest, AMasterThatWasDownIsFoundAgain) {
  FindTwoMasters();
  SurveyAgain({"1", "2"});
  Refuse("2");
  ExpectReconnectWith({"1"});
  SurveyAgain({"1", "2"});
  Answer("2", kOtherMaster);
  ExpectReconnectWith({"1", "2"});
}

TEST_F(NameCheckTest, ClosingEndsIt) {
  GreetAt({"1", "2"});
  connection_->Close({Vote::kDown, "closed"});
  EXPECT_TRUE(asked_.at("2")->ended);
  EXPECT_THAT(loop_.events, IsEmpty());
}

TEST_F(NameCheckTest, AnAlarmThatWasDueMayOutliveIt) {
  GreetAt({"1", "2"});
  const auto due = loop_.events.begin()->second.second;
  connection_->Close({Vote::kDown, "closed"});
  due();
  connection_ = nullptr;
  name_check_ = nullptr;
  due();
  EXPECT_THAT(Heard(), ElementsAre("down closed"));
}

TEST_F(NameCheckTest, ClustersAreExempt) {
  for (const char* tag : {"{a}", ""}) {
    Start(tag);
    Resolve(link(), {"1", "2"});
    Greet(kMaster + "cluster_enabled:1\n");
    EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
  }
  EXPECT_THAT(asked_, IsEmpty());
}

TEST_F(NameCheckTest, SentinelGroupsAreExempt) {
  StartGroup();
  sentinels_->Name("a");
  GreetAt({"1", "2"});
  sentinels_->Name("a");
  EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
  EXPECT_THAT(asked_, IsEmpty());
}

}  // namespace
}  // namespace holdfast::core::node_connection_test
