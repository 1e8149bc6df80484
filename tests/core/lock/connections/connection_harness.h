// A NodeConnection on links, Sentinels and a clock that the test controls.
#ifndef HOLDFAST_TESTS_CORE_LOCK_CONNECTIONS_CONNECTION_HARNESS_H_
#define HOLDFAST_TESTS_CORE_LOCK_CONNECTIONS_CONNECTION_HARNESS_H_

#include "core/fake_link.h"
#include "core/suite.h"
#include "lock/core/connections/node_connection.h"
#include "redis/core/sentinel.h"

namespace holdfast::core::connection_harness {

inline const std::string kMaster =
    "run_id:" + std::string(40, 'a') + "\nmaxmemory_policy:noeviction\n";
inline const std::string kReplica = kMaster + "role:slave\n";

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

}  // namespace holdfast::core::connection_harness

#endif  // HOLDFAST_TESTS_CORE_LOCK_CONNECTIONS_CONNECTION_HARNESS_H_
