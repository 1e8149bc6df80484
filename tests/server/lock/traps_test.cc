// One test for each bug observed in other lock libraries. This file covers acquiring a lock;
// traps_held_test.cc covers holding and releasing.
#include "server/suite.h"

namespace holdfast::testing::traps_test {
namespace {

// Far below the command timeout of Patient(), so a call that waits for a silent node fails.
constexpr std::chrono::milliseconds kSoon = 5s;

BlockingClient Patient(const Nodes& nodes) {
  return NewClient({.nodes = nodes.urls(), .command_timeout = 20s});
}

// Three nodes in this process, which do what a test wants.
class Peers {
 public:
  explicit Peers(const Override& instead) {
    for (int i = 0; i < 3; ++i) peers_.push_back(std::make_unique<FakePeer>(instead));
  }

  BlockingClient Connected() const {
    ClientOptions options{.command_timeout = 20s};
    for (const auto& peer : peers_) options.nodes.push_back(peer->url());
    return NewClient(options);
  }

  const FakePeer& operator[](int i) const { return *peers_[i]; }

 private:
  std::vector<std::unique_ptr<FakePeer>> peers_;
};

// Two clients each kept one of two votes forever, and neither retried.
TEST(AcquireTrap, ATieAmongAnEvenNumberOfNodesIsSettled) {
  Nodes nodes(2);
  const auto contend = [&nodes] {
    return NewClient(nodes).Acquire("a",
                                    {.wait = kPatience, .retry_delay = 20ms, .retry_jitter = 20ms});
  };
  std::thread other([&] { EXPECT_THAT(contend(), IsOk()); });
  EXPECT_THAT(contend(), IsOk());
  other.join();
}

// A lock was handed out 706 ms after it had expired.
TEST(AcquireTrap, WhatExpiredOnTheWayIsNotHandedOut) {
  const Peers peers([](const Received& received) -> std::optional<Answer> {
    if (NameOf(received.argv) != "acquire") return std::nullopt;
    const auto start = std::chrono::steady_clock::now();
    Eventually([&] { return std::chrono::steady_clock::now() - start > 300ms; });
    return std::nullopt;  // Then it is granted.
  });
  EXPECT_THAT(peers.Connected().Acquire("a", {.ttl = 150ms}), Not(IsOk()));
}

// The keys of a failed try were in the way of the next one, until they expired.
TEST(AcquireTrap, OwnFailedTryIsNotInTheWayOfTheNext) {
  Nodes nodes(3);
  const BlockingClient client = Patient(nodes);
  for (const int node : {0, 1}) nodes[node].Command({"SET", "lock:a", "in the way"});
  EXPECT_THAT(client.Acquire("a", {.ttl = 30s}), FailsAs(IsHeldByOther));
  for (const int node : {0, 1}) nodes[node].Command({"DEL", "lock:a"});
  nodes[0].Kill();  // The quorum now needs the node that granted the failed attempt.
  EXPECT_THAT(client.Acquire("a", {.ttl = 30s}), IsOk());
}

// With one hung node, or with two of three, the call never came back.
TEST(AcquireTrap, HungNodesDoNotHangTheCall) {
  Nodes nodes(3);
  const BlockingClient client = Patient(nodes);
  nodes[0].Stop();
  EXPECT_THAT(TimeOf([&] { EXPECT_THAT(client.Acquire("a"), IsOk()); }), Lt(kSoon));
  nodes[1].Stop();
  EXPECT_THAT(TimeOf([&] { EXPECT_THAT(client.Acquire("b", {.wait = 300ms}), Not(IsOk())); }),
              Lt(kSoon));
}

// One dead node made the call throw, and the keys on the others stayed.
TEST(AcquireTrap, DeadNodesAreVotesAndNoKeyStays) {
  Nodes nodes(3);
  const BlockingClient client = Patient(nodes);
  nodes[0].Kill();
  EXPECT_THAT(client.Acquire("a"), IsOk());
  nodes[1].Kill();
  EXPECT_THAT(client.Acquire("a", {.ttl = 30s}), FailsAs(IsNoQuorum));
  EXPECT_TRUE(nodes.AwaitNoKey("lock:a"));
}

// Filtering for live nodes turned a quorum of two of three into two of two, or one of one.
TEST(AcquireTrap, QuorumIsCountedOfAllNodesWhicheverAreUp) {
  Nodes nodes(3);
  for (const int node : {0, 1}) nodes[node].Kill();
  const auto lock = NewClient({.nodes = nodes.urls()}, kNoWait).Acquire("a");
  EXPECT_THAT(lock, StatusIs(absl::StatusCode::kUnavailable, HasSubstr("2 votes are needed")));
}

// A retry reused the random value, so the first attempt's late release freed the lock.
TEST(AcquireTrap, EachTryHasANonceOfItsOwn) {
  const Peers peers(AnswerTo("acquire", {.bytes = "", .close = true}, 3));
  // The end of the client waits for the unanswered tries, whose deadlines the ttl limits.
  const auto lock = peers.Connected().Acquire(
      "a", {.ttl = 2s, .wait = kPatience, .retry_delay = 20ms, .retry_jitter = 5ms});
  ASSERT_THAT(lock, IsOk());
  std::set<std::string> nonces;
  for (const Received& acquire : peers[0].Commands("acquire")) {
    EXPECT_TRUE(nonces.insert(NonceOf(acquire.argv)).second);
  }
  EXPECT_THAT(nonces.size(), Gt(1U));
}

std::string TokenOf(const std::string& url, const std::string& name) {
  const auto lock = NewClient({.nodes = {url}}).Acquire(name);
  return lock.ok() ? std::string(lock->token()) : "";
}

// Values drawn from a 32-bit seed repeat, and after fork(2) at once.
TEST(AcquireTrap, TokensOfForkedProcessesDiffer) {
  RedisServer node;
  std::set<std::string> tokens;
  for (int i = 0; i < 4; ++i) {
    std::array<int, 2> ends{};
    ASSERT_EQ(pipe(ends.data()), 0);
    const pid_t child = fork();
    if (child == 0) {
      const std::string token = TokenOf(node.url(), std::to_string(i));
      _exit(write(ends[1], token.data(), token.size()) > 0 ? 0 : 1);
    }
    close(ends[1]);
    std::array<char, 64> token;
    const ssize_t size = read(ends[0], token.data(), token.size());
    tokens.insert(std::string(token.data(), size > 0 ? static_cast<std::size_t>(size) : 0));
    close(ends[0]);
    waitpid(child, nullptr, 0);
  }
  EXPECT_EQ(tokens.size(), 4U);
  EXPECT_FALSE(tokens.contains(""));
}

// Setting a clock changed how long locks lasted. Here the nodes' clocks are a day off.
TEST(AcquireTrap, WallClocksHaveNoPartInTheValidity) {
  for (const int off_s : {-86'400, 86'400}) {
    const std::string seconds = std::to_string(time(nullptr) + off_s);
    const std::string bulk = "$" + std::to_string(seconds.size()) + "\r\n" + seconds + "\r\n";
    const Peers peers(AnswerTo("time", {.bytes = "*2\r\n" + bulk + "$1\r\n0\r\n"}));
    const auto lock = peers.Connected().Acquire("a", {.ttl = 20s});
    ASSERT_THAT(lock, IsOk());
    EXPECT_THAT(lock->valid_for(), AllOf(Gt(10s), Lt(20s)));
  }
}

// Evicted, the key of a lock is gone long before it expires.
TEST(AcquireTrap, ServerThatMayEvictLocksIsWarnedOf) {
  RedisServer node;
  node.Command({"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"});
  const BlockingClient client = NewClient({.nodes = {node.url()}});
  EXPECT_THAT(client.Nodes()->at(0).warning, HasSubstr("allkeys-lru"));
}

// The second of two equal names met the key of the first.
TEST(AcquireTrap, NameThatIsGivenTwiceIsOneName) {
  Nodes nodes(3);
  auto lock = NewClient(nodes).Acquire({"a", "b", "a"});
  ASSERT_THAT(lock, IsOk());
  EXPECT_THAT(lock->names(), ElementsAre("a", "b"));
  EXPECT_THAT(lock->Release(), IsOk());
}

// A program stayed alive until the timeout of a wait that was long over.
TEST(AcquireTrap, NoTimerIsLeftWhenTheWorkIsDone) {
  Nodes nodes(3);
  asio::io_context io;
  auto client = Client::Create(io.get_executor(), {.nodes = nodes.urls()});
  ASSERT_THAT(client, IsOk());
  client->Acquire("a", {.ttl = 30s, .wait = 30s, .auto_extend = true},
                  [&](const absl::StatusOr<Lock>& lock) {
                    EXPECT_THAT(lock, IsOk());
                    client = absl::CancelledError();
                  });
  EXPECT_THAT(TimeOf([&] { io.run(); }), Lt(kSoon));
}

}  // namespace
}  // namespace holdfast::testing::traps_test
