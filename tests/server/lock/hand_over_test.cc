// Hand-overs that must not stall: in bursts, between different clients, and with lost
// notifications.
#include <set>
#include <sstream>

#include "scripts/script_node.h"
#include "server/suite.h"

namespace holdfast::testing::hand_over_test {
namespace {

constexpr char kQueue[] = "holdfast:wait:lock:a";
const std::string kCarol(32, 'c');

// The scripts, for callers whose clients are subscribed.
class HandOverScriptTest : public ::testing::Test {
 protected:
  HandOverScriptTest() { node_.SetGuard("pass", kPass); }

  static std::string Place(const std::string& ttl) { return ":feed:" + ttl + ":" + kPass; }
  std::string Wait(const std::string& nonce, const std::string& ticket,
                   const std::string& ttl = "20000", const std::string& previous = "") {
    return node_.Run(core::kWaitScript, keys_,
                     {nonce, ttl, "99999999999999", kPass, Hint(), "60000", "owner", "feed", ticket,
                      previous.empty() ? "" : previous + Place(ttl)});
  }
  void Leave(const std::string& nonce, const std::string& ttl = "20000") {
    const std::string value = node_.Lock();
    const std::string fence = value.starts_with(nonce) ? value.substr(33, 16) : "0";
    node_.Run(core::kLeaveScript, keys_, {nonce, "60000", kPass, Hint(), Place(ttl), "0", fence});
  }
  // Returns the start of each notification so far: a digit of the nonce, and two of the word.
  Words Heard() {
    node_.Command({"PUBLISH", "holdfast:to:feed", "end"});
    EXPECT_EQ(ended_.get_future().wait_for(kPatience), std::future_status::ready);
    return heard_;
  }

  ScriptNode node_;

 private:
  std::string Hint() { return std::to_string(++hint_); }
  void Hear(const std::string& text) {
    if (text == "end") return ended_.set_value();
    heard_.push_back(text.substr(31, 4));
  }

  const Words keys_ = {kGuard, LockKey("a"), CounterKey("a")};
  std::int64_t hint_ = 1'700'000'000'000'000;
  Words heard_;
  std::promise<void> ended_;
  BlockingRedis redis_ = *BlockingRedis::Create({.url = node_.server().url()});
  BlockingSubscription subscription_ = *redis_.Subscribe(
      "holdfast:to:feed", [this](const Message& message) { Hear(message.payload); });
};

TEST_F(HandOverScriptTest, AnAttemptReplacesThePlaceOfThePreviousOne) {
  Wait(kAlice, "1");
  Wait(kBob, "2");
  EXPECT_THAT(Wait(kCarol, "2", "20000", kBob), ::testing::HasSubstr("\n1\n1\n1\n-1\n"));
  EXPECT_EQ(node_.Command({"ZRANGE", kQueue, "0", "-1"}), kCarol + Place("20000") + "\n");
}

// So a caller whose notifications are lost gets the lock at its next poll.
TEST_F(HandOverScriptTest, AnAttemptGetsTheGrantOfThePreviousOneInItsReply) {
  Wait(kAlice, "1");
  Wait(kBob, "3");
  EXPECT_EQ(Wait(kCarol, "1", "20000", kAlice), "1700000000000003");
  EXPECT_THAT(node_.Lock(), StartsWith(kCarol));
  EXPECT_THAT(Heard(), ElementsAre());
}

TEST_F(HandOverScriptTest, TheGrantOfThePreviousAttemptGoesToAnOlderTicket) {
  Wait(kAlice, "3");
  Wait(kBob, "1");
  EXPECT_THAT(Wait(kCarol, "3", "20000", kAlice), StartsWith("BUSY"));
  EXPECT_THAT(node_.Lock(), StartsWith(kBob));
}

TEST_F(HandOverScriptTest, TheNextWaiterIsNotifiedOfAnEarlierExpiry) {
  Wait(kAlice, "1");
  Wait(kBob, "2", "3000");
  Wait(kCarol, "3");
  Leave(kAlice);
  EXPECT_THAT(Heard(), ElementsAre("b:17", "c:in"));
}

TEST_F(HandOverScriptTest, TheNotificationIsPassedOnByAWaiterThatLeaves) {
  Wait(kAlice, "1");
  Wait(kBob, "2");
  Wait(kCarol, "3");
  node_.Command({"PEXPIRE", LockKey("a"), "5000"});
  Leave(kBob);
  EXPECT_THAT(Heard(), ElementsAre("c:in"));
}

TEST_F(HandOverScriptTest, AHandOverWithTheSameTtlWakesNobodyElse) {
  for (const std::string& nonce : {kAlice, kBob, kCarol}) Wait(nonce, "1", "9000");
  Leave(kAlice, "9000");
  EXPECT_THAT(Heard(), ElementsAre("b:17"));
}

// A client on a thread of its own, which takes each of many names again and again.
class Player {
 public:
  Player(const Nodes& nodes, int names)
      : client_(*Client::Create(io_.get_executor(),
                                {.nodes = nodes.urls(), .command_timeout = kPatience})),
        locks_(names) {}
  ~Player() { io_.stop(); }
  Player(const Player&) = delete;
  Player& operator=(const Player&) = delete;

  void AcquireAll() {
    open_ = std::ssize(locks_);
    asio::post(io_, [this] {
      for (std::size_t i = 0; i < locks_.size(); ++i) {
        client_.Acquire("order:" + std::to_string(i), kOptions,
                        [this, i](absl::StatusOr<Lock> lock) {
                          EXPECT_THAT(lock, IsOk());
                          locks_[i] = std::move(lock);
                          --open_;
                        });
      }
    });
  }
  void ReleaseAll() {
    asio::post(io_, [this] {
      for (absl::StatusOr<Lock>& lock : locks_) lock = absl::CancelledError();
    });
  }
  void Stall() {
    asio::post(io_, [] { std::this_thread::sleep_for(300ms); });
  }
  bool HasAll() const { return open_ == 0; }
  Stats stats() { return client_.GetStats(asio::use_future).get().value(); }

 private:
  static constexpr AcquireOptions kOptions = {.ttl = 30s, .wait = kPatience, .gives_way = false};

  asio::io_context io_;
  asio::executor_work_guard<asio::io_context::executor_type> work_{io_.get_executor()};
  Client client_;
  std::vector<absl::StatusOr<Lock>> locks_;
  std::atomic<std::int64_t> open_ = 0;
  std::jthread thread_{[this] { io_.run(); }};
};

// Returns how many locks have a queue on any node. Stats::queued would not do: it leaves out calls
// with split votes, and those can stay split for as long as one of the holder's nodes lags behind.
int CountQueues(Nodes& nodes) {
  // This only spaces the polls of Eventually, because each count keeps the servers busy.
  std::this_thread::sleep_for(50ms);
  std::set<std::string> queues;
  for (const auto& node : nodes) {
    std::istringstream keys(node->Command({"KEYS", "holdfast:wait:*"}));
    for (std::string key; keys >> key;) queues.insert(key);
  }
  return static_cast<int>(queues.size());
}

TEST(HandOverTest, ABurstTakesFewAttemptsAlthoughTheWaiterStalls) {
  const char* const size = std::getenv("HOLDFAST_TEST_NAMES");  // NOLINT(concurrency-mt-unsafe)
  const int names = size != nullptr ? std::atoi(size) : 1'000;
  constexpr int kTurns = 4;
  Nodes nodes(3);
  Player players[] = {{nodes, names}, {nodes, names}};
  players[0].AcquireAll();
  ASSERT_TRUE(Eventually([&] { return players[0].HasAll(); }));
  const std::uint64_t before = players[0].stats().attempts;
  for (int turn = 0; turn < kTurns; ++turn) {
    Player& next = players[1 - turn % 2];
    next.AcquireAll();
    ASSERT_TRUE(Eventually([&] { return CountQueues(nodes) == names; })) << CountQueues(nodes);
    next.Stall();
    players[turn % 2].ReleaseAll();
    ASSERT_TRUE(Eventually([&] { return next.HasAll(); }));
  }
  const std::uint64_t attempts = players[0].stats().attempts + players[1].stats().attempts - before;
  const double each = static_cast<double>(attempts) / (kTurns * names);
  std::cout << names << " names: " << each << " attempts for each hand-over\n";
  // A slow host adds polls to the attempts, so only a run of a given size has the tight bound.
  EXPECT_LE(each, size != nullptr ? 3 : 8);
}

TEST(HandOverTest, WithinOneClientNeedsNoPubSubAndOvertakesNobody) {
  static constexpr AcquireOptions kQueued = {.ttl = 30s, .wait = kPatience, .gives_way = false};
  RedisServer server;
  const BlockingClient ours = NewClient({.nodes = {server.url()}});
  const BlockingClient other = NewClient({.nodes = {server.url()}});
  auto lock = ours.Acquire("a", kQueued);
  std::vector<std::future<std::uint64_t>> fences;
  for (const BlockingClient* client : {&ours, &ours, &other, &ours, &ours}) {
    fences.push_back(std::async(
        std::launch::async, [client] { return client->Acquire("a", kQueued).value().fence(); }));
    ASSERT_TRUE(Eventually([&] {
      return server.Command({"ZCARD", "holdfast:wait:lock:a"}) == std::to_string(fences.size());
    }));
    ASSERT_TRUE(Eventually([&] { return TicketsHavePassed(server); }));
  }
  std::uint64_t last = lock->fence();
  EXPECT_THAT(lock->Release(), IsOk());
  for (auto& fence : fences) {
    const std::uint64_t before = std::exchange(last, fence.get());
    EXPECT_GT(last, before);
  }
  EXPECT_EQ(server.CallsOf("publish"), 2) << "to the other client, and back";
}

TEST(HandOverTest, ALoneWaiterIsFirstOfOneAndHasAPlaceOnEachNode) {
  Nodes nodes(3);
  const BlockingClient holder = NewClient(nodes);
  for (int i = 0; i < 30; ++i) {
    const std::string name = std::to_string(i);
    auto lock = holder.Acquire(name, {.ttl = kPatience});
    ASSERT_TRUE(nodes.AwaitKey(LockKey(name)));
    const BlockingClient client = NewClient({.nodes = nodes.urls()}, kNoWait);
    auto waiter = std::async(std::launch::async,
                             [&] { return client.Acquire(name, {.wait = kPatience}).status(); });
    EXPECT_TRUE(Eventually([&] {
      const Stats stats = *client.GetStats();
      EXPECT_LE(stats.queue_length, 1U);
      return stats.queued == 1 && nodes.CountWith("holdfast:wait:lock:" + name) == 3;
    }));
    EXPECT_THAT(lock->Release(), IsOk());
    EXPECT_THAT(waiter.get(), IsOk());
  }
}

}  // namespace
}  // namespace holdfast::testing::hand_over_test
