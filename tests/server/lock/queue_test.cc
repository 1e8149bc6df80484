// Waiting in the queue of a lock, on real servers.
#include "server/suite.h"

namespace holdfast::testing::queue_test {
namespace {

class QueueTest : public ::testing::Test {
 protected:
  // Starts a client that waits for the lock, and waits until it is in the queue.
  void Wait(const std::string& name, milliseconds hold = 0ms) {
    const std::size_t before = Queued();
    clients_.push_back(NewClient(nodes_, name));
    threads_.emplace_back([this, name, hold, client = clients_.back()] {
      const auto lock = client.Acquire("a", {.wait = 20s});
      ASSERT_THAT(lock, IsOk());
      const std::lock_guard guard(mutex_);
      order_.push_back(name);
      fences_.push_back(lock->fence());
      std::this_thread::sleep_for(hold);
    });
    ASSERT_TRUE(Eventually([&] { return Queued() > before && TicketsHavePassed(nodes_[0]); }));
  }
  // The number of clients in the queue.
  std::size_t Queued() {
    std::istringstream places(nodes_[0].Command({"ZRANGE", "holdfast:wait:lock:a", "0", "-1"}));
    std::set<std::string> clients;
    for (std::string place; places >> place;) clients.insert(place.substr(0, 49).substr(33));
    return clients.size();
  }
  void JoinAll() {
    for (std::thread& thread : threads_) thread.join();
    threads_.clear();
  }
  void TearDown() override { JoinAll(); }

  Nodes nodes_{3};
  BlockingClient holder_ = NewClient(nodes_, "holder");
  std::vector<BlockingClient> clients_;
  std::vector<std::thread> threads_;
  std::mutex mutex_;
  std::vector<std::string> order_;
  std::vector<std::uint64_t> fences_;
};

TEST_F(QueueTest, WaitersGetTheLockInTheOrderInWhichTheyCame) {
  auto lock = holder_.Acquire("a", {.ttl = 20s});
  ASSERT_THAT(lock, IsOk());
  for (const std::string name : {"first", "second", "third", "fourth"}) Wait(name);
  ASSERT_THAT(lock->Release(), IsOk());
  JoinAll();
  EXPECT_THAT(order_, ElementsAre("first", "second", "third", "fourth"));
  EXPECT_TRUE(std::is_sorted(fences_.begin(), fences_.end()));
  EXPECT_TRUE(nodes_.AwaitNoKey("lock:a"));
  EXPECT_EQ(nodes_.CountWith("holdfast:wait:lock:a"), 0);
}

// A leader may hold its lock for months, while the hosts that wait for it come and go.
TEST_F(QueueTest, ThePlacesOfDeadWaitersGoWhileTheLockIsHeld) {
  const auto lock = holder_.Acquire("a", {.ttl = 20s});
  ASSERT_THAT(lock, IsOk());
  for (const auto& node : nodes_) {
    for (const char digit : {'1', '2', '3'}) {
      node->Command(
          {"ZADD", "holdfast:wait:lock:a", "1", std::string(32, digit) + ":dead:20000:1"});
    }
    node->Command({"ZADD", "holdfast:wait:lock:a", "0", std::string(32, 'e') + ":feed:20000:1"});
    node->Command({"SET", "holdfast:client:feed", "a client that is subscribing again"});
  }
  const absl::Status refusal = NewClient(nodes_).Acquire("a", {.wait = 1s}).status();
  EXPECT_THAT(std::string(refusal.message()), ::testing::HasSubstr("number 2 of 2 in"));
}

TEST_F(QueueTest, ADeadWaiterIsSkipped) {
  auto lock = holder_.Acquire("a", {.ttl = 20s});
  ASSERT_THAT(lock, IsOk());
  for (const auto& node : nodes_) {
    node->Command(
        {"ZADD", "holdfast:wait:lock:a", "1", std::string(32, 'e') + ":feedfeedfeedfeed:20000:1"});
    node->Command({"SET", "holdfast:client:feedfeedfeedfeed", "a client that has just died"});
  }
  Wait("first");
  ASSERT_THAT(lock->Release(), IsOk());
  JoinAll();
  EXPECT_THAT(order_, ElementsAre("first"));
}

TEST_F(QueueTest, AFreeLockIsTakenAtOnceAlthoughADeadWaiterHasAPlace) {
  for (const auto& node : nodes_) {
    const std::string pass(node->Command({"HGET", "holdfast:guard", "pass"}), 0, 16);
    node->Command({"ZADD", "holdfast:wait:lock:a", "1",
                   std::string(32, 'e') + ":feedfeedfeedfeed:20000:" + pass});
  }
  const BlockingClient client = NewClient(nodes_, "first");
  ASSERT_THAT(client.Acquire("a", {.wait = 20s}), IsOk());
  EXPECT_EQ(client.GetStats()->attempts, 1U);
}

TEST_F(QueueTest, ALockWhoseHolderDiesIsTakenWhenItsLeaseIsOver) {
  for (const auto& node : nodes_) {
    node->Command({"SET", "lock:a", std::string(32, 'e') + ":7:dead", "PX", "1000"});
  }
  Wait("first");
  JoinAll();
  EXPECT_THAT(order_, ElementsAre("first"));
}

// As in a quarantine: the client that waits was admitted before.
TEST_F(QueueTest, ANodeThatIsShutHandsNothingOver) {
  auto lock = holder_.Acquire("a", {.ttl = 20s});
  ASSERT_THAT(lock, IsOk());
  Wait("first");
  std::vector<std::string> passes;
  for (const auto& node : nodes_) {
    passes.emplace_back(node->Command({"HGET", "holdfast:guard", "pass"}), 0, 16);
    node->Command({"HDEL", "holdfast:guard", "pass"});
  }
  ASSERT_THAT(lock->Release(), IsOk());
  EXPECT_TRUE(nodes_.AwaitNoKey("lock:a"));
  {
    const std::lock_guard guard(mutex_);
    EXPECT_EQ(order_.size(), 0U) << "somebody had the lock";
  }
  for (int i = 0; i < 3; ++i) {
    nodes_[i].Command({"HSET", "holdfast:guard", "pass", passes[static_cast<std::size_t>(i)]});
  }
}

TEST_F(QueueTest, AWaitThatEndsLeavesTheQueue) {
  auto lock = holder_.Acquire("a", {.ttl = 20s});
  ASSERT_THAT(lock, IsOk());
  const auto late = NewClient(nodes_, "late").Acquire("a", {.wait = 700ms});
  ASSERT_TRUE(IsHeldByOther(late.status())) << late.status();
  EXPECT_EQ(GetFailure(late.status())->holder, "holder");
  EXPECT_TRUE(nodes_.AwaitNoKey("holdfast:wait:lock:a"));
}

TEST_F(QueueTest, MutexAndAtomizeQueueAndAnErrorHasThePosition) {
  auto lock = holder_.Acquire("a", {.ttl = 20s});
  ASSERT_THAT(lock, IsOk());
  const auto note = [this](const char* name) {
    const std::lock_guard guard(mutex_);
    order_.emplace_back(name);
  };
  threads_.emplace_back([this, note] {
    Mutex mutex(NewClient(nodes_, "mutex"), "a");
    const std::lock_guard guard(mutex);
    note("mutex");
  });
  ASSERT_TRUE(Eventually([&] { return Queued() == 1 && TicketsHavePassed(nodes_[0]); }));
  threads_.emplace_back([this, note] {
    EXPECT_THAT(Atomize(NewClient(nodes_, "atomize"), {.channel = "a", .wait = 20s},
                        [&] { note("atomize"); })(),
                IsOk());
  });
  ASSERT_TRUE(Eventually([&] { return Queued() == 2 && TicketsHavePassed(nodes_[0]); }));
  // On a slow host, the wait may end before the caller has a place.
  EXPECT_TRUE(Eventually([&] {
    const auto failure = GetFailure(holder_.Acquire("a", {.wait = 300ms}).status());
    return failure && failure->queue_position == 3 && failure->queue_length == 3;
  }));
  ASSERT_THAT(lock->Release(), IsOk());
  JoinAll();
  EXPECT_THAT(order_, ElementsAre("mutex", "atomize"));
}

TEST_F(QueueTest, AUserThatCannotSkipADeadWaiterPolls) {
  ASSERT_THAT(holder_.Nodes(), IsOk());
  for (const auto& node : nodes_) {
    std::string place = std::string(32, 'e') + ":feed:20000:";
    ASSERT_TRUE(
        Eventually([&] { return node->Command({"HSTRLEN", "holdfast:guard", "pass"}) != "0"; }));
    place += node->Command({"HGET", "holdfast:guard", "pass"});
    node->Command({"ZADD", "holdfast:wait:lock:a", "1", place});
    node->Command({"SET", "holdfast:client:feed", "dead"});
    node->Command({"ACL", "SETUSER", "default", "-pubsub"});
  }
  EXPECT_THAT(NewClient(nodes_, "other").Acquire("a", {.wait = 20s}), IsOk());
}

// The pause between two tries would be longer than the test may take.
TEST_F(QueueTest, CallersForSeveralNamesAreToldWhenTheyAreFree) {
  const AcquireOptions patient = {.wait = 20s, .retry_delay = 15s, .retry_jitter = 0ms};
  const auto take = [this, patient](const Names& names) {
    return std::async(std::launch::async, [this, names, patient] {
      return NewClient(nodes_, "other").Acquire(names, patient).status();
    });
  };
  auto one = holder_.Acquire("a", {.ttl = 20s});
  ASSERT_THAT(one, IsOk());
  std::future<absl::Status> both = take({"a", "b"});
  ASSERT_TRUE(Eventually([&] { return nodes_.CountWith("holdfast:wait:lock:a") >= 2; }));
  EXPECT_EQ(nodes_.CountWith("lock:b"), 0) << "whoever waits holds nothing";
  auto other = holder_.Acquire("b", {.ttl = 20s});
  ASSERT_THAT(other, IsOk());
  const auto start = std::chrono::steady_clock::now();
  ASSERT_THAT(one->Release(), IsOk());
  ASSERT_TRUE(Eventually([&] { return nodes_.CountWith("holdfast:wait:lock:b") >= 2; }));
  ASSERT_THAT(other->Release(), IsOk());
  EXPECT_THAT(both.get(), IsOk());

  auto several = holder_.Acquire({"a", "b"}, {.ttl = 20s});
  ASSERT_THAT(several, IsOk());
  std::future<absl::Status> first = take("a"), second = take("b");
  for (const char* const queue : {"holdfast:wait:lock:a", "holdfast:wait:lock:b"}) {
    ASSERT_TRUE(Eventually([&] { return nodes_.CountWith(queue) >= 2; }));
  }
  ASSERT_THAT(several->Release(), IsOk());
  EXPECT_THAT(first.get(), IsOk());
  EXPECT_THAT(second.get(), IsOk());
  EXPECT_LT(std::chrono::steady_clock::now() - start, 14s);
}

// The rights that a user of the servers lacks, in the words of ACL SETUSER.
class QueueRightsTest : public QueueTest, public ::testing::WithParamInterface<const char*> {};

TEST_P(QueueRightsTest, WithoutThemClientsTryAgain) {
  for (const auto& node : nodes_) {
    ASSERT_EQ(node->Command({"ACL", "SETUSER", "default", GetParam()}), "OK");
  }
  auto lock = holder_.Acquire("a", {.ttl = 20s});
  ASSERT_THAT(lock, IsOk());
  const BlockingClient other = NewClient(nodes_, "other");
  auto waits = std::async(std::launch::async, [&] { return other.Acquire("a", {.wait = 20s}); });
  const int calls = ScriptCalls(nodes_[0]);
  EXPECT_TRUE(Eventually([&] { return ScriptCalls(nodes_[0]) > calls + 6; })) << "it tries again";
  ASSERT_THAT(lock->Release(), IsOk());
  EXPECT_THAT(waits.get(), IsOk());
  EXPECT_TRUE(nodes_.AwaitNoKey("lock:a"));
}

INSTANTIATE_TEST_SUITE_P(Rights, QueueRightsTest,
                         ::testing::Values("resetchannels", "-subscribe", "-publish", "-zadd",
                                           "-zrange", "-zrank", "-zrem", "-pubsub"),
                         [](const auto& right) { return "Lacks" + std::to_string(right.index); });

// The user may add entries to a queue, but lacks one of the permissions that a handover needs.
class HandoverRightsTest : public QueueRightsTest {};

TEST_P(HandoverRightsTest, WithoutThemCallersOfAllKindsPoll) {
  for (const auto& node : nodes_) {
    ASSERT_EQ(node->Command({"ACL", "SETUSER", "default", GetParam()}), "OK");
  }
  const std::pair<std::vector<std::string>, AcquireOptions> calls[] = {
      {{"writer"}, {}},
      {{"reader"}, {.shared = true}},
      {{"permit"}, {.max_holders = 2}},
      {{"first", "second"}, {}},
  };
  const BlockingClient other = NewClient(nodes_, "other");
  for (const auto& call : calls) {
    const std::vector<std::string>& names = call.first;
    auto lock = holder_.Acquire(names.front(), {.ttl = 20s});
    ASSERT_THAT(lock, IsOk());
    // A node that the waiter reaches first would grant the lock. The holder's repair would then
    // put a pause into that node's queue (R6).
    ASSERT_TRUE(nodes_.AwaitKey("lock:" + names.front()));
    AcquireOptions options = call.second;
    options.wait = 20s;
    options.retry_delay = 5ms;
    options.retry_jitter = 0ms;
    const int calls_before = ScriptCalls(nodes_[0]);
    auto waits = std::async(std::launch::async, [&] { return other.Acquire(names, options); });
    // A queued caller would ask about once per second.
    EXPECT_TRUE(Eventually([&] { return ScriptCalls(nodes_[0]) > calls_before + 200; }));
    EXPECT_EQ(nodes_.CountWith("holdfast:wait:lock:" + names.front()), 0) << names.front();
    ASSERT_THAT(lock->Release(), IsOk());
    EXPECT_THAT(waits.get(), IsOk()) << names.front();
  }
}

INSTANTIATE_TEST_SUITE_P(Rights, HandoverRightsTest,
                         ::testing::Values("-pubsub", "-publish", "-zrem"),
                         [](const auto& right) { return std::string(right.param + 1); });

TEST_F(QueueTest, AClientStillQueuesAfterOneNameWasDenied) {
  for (const auto& node : nodes_) {
    node->Command({"ACL", "SETUSER", "default", "resetkeys", "~lock:a", "~holdfast:*"});
  }
  const BlockingClient other = NewClient(nodes_, "other");
  for (int turn = 0; turn < 2; ++turn) {
    auto lock = holder_.Acquire("a", {.ttl = 20s, .wait = 20s});
    ASSERT_THAT(lock, IsOk());
    // A node that the waiter reaches before the holder would grant the lock, and get no queue.
    ASSERT_TRUE(nodes_.AwaitKey("lock:a"));
    auto waits = std::async(std::launch::async, [&] { return other.Acquire("a", {.wait = 20s}); });
    EXPECT_TRUE(nodes_.AwaitKey("holdfast:wait:lock:a"));
    ASSERT_THAT(lock->Release(), IsOk());
    EXPECT_THAT(waits.get(), IsOk());
    EXPECT_THAT(other.Acquire("b", {.wait = 20s}), StatusIs(absl::StatusCode::kPermissionDenied));
    ASSERT_TRUE(nodes_.AwaitNoKey("holdfast:wait:lock:a"));
    // A node that has not seen the release would refuse the next holder, and so get no queue.
    ASSERT_TRUE(nodes_.AwaitNoKey("lock:a"));
  }
}

TEST_F(QueueTest, APlaceThatANodeRefusedToRemoveIsRemovedLater) {
  auto lock = holder_.Acquire("a", {.ttl = 20s, .auto_extend = true});
  ASSERT_THAT(lock, IsOk());
  const BlockingClient other = NewClient(nodes_, "other");
  auto waits = std::async(std::launch::async, [&] { return other.Acquire("a", {.wait = 20s}); });
  ASSERT_TRUE(nodes_.AwaitKey("holdfast:wait:lock:a"));
  nodes_[0].Command({"CONFIG", "SET", "min-replicas-to-write", "1"});
  const std::string place = nodes_[0].Command({"ZRANGE", "holdfast:wait:lock:a", "0", "0"});
  const int calls = ScriptCalls(nodes_[0]);
  ASSERT_TRUE(Eventually([&] { return ScriptCalls(nodes_[0]) > calls + 6; }));
  nodes_[0].Command({"CONFIG", "SET", "min-replicas-to-write", "0"});
  EXPECT_TRUE(Eventually([&] {
    return nodes_[0].Command({"ZCARD", "holdfast:wait:lock:a"}) == "1" &&
           nodes_[0].Command({"ZRANGE", "holdfast:wait:lock:a", "0", "0"}) != place;
  }));
  ASSERT_THAT(lock->Release(), IsOk());
  EXPECT_THAT(waits.get(), IsOk());
}

// The lock is free without a handover, as in a pause or after its holder has died.
TEST_F(QueueTest, ACallThatTriesFirstLeavesAFreeLockToItsWaiter) {
  const auto lock = holder_.Acquire("a", {.ttl = 20s});
  ASSERT_THAT(lock, IsOk());
  Wait("first");
  ASSERT_TRUE(nodes_.AwaitKey("holdfast:wait:lock:a"));
  for (const auto& node : nodes_) node->Command({"DEL", "lock:a"});
  auto later = holder_.Acquire("a", {.wait = 20s});
  ASSERT_THAT(later, IsOk());
  const std::uint64_t fence = later->fence();
  ASSERT_THAT(later->Release(), IsOk());
  JoinAll();
  EXPECT_THAT(fences_, ElementsAre(Lt(fence)));
}

// Someone may lack the rights while others queue.
TEST_F(QueueTest, ALockIsReleasedWithoutTheRightsForQueues) {
  auto lock = holder_.Acquire("a", {.ttl = 20s});
  ASSERT_THAT(lock, IsOk());
  Wait("first", 2s);
  ASSERT_THAT(lock->Release(), IsOk());
  ASSERT_TRUE(Eventually([&] { return nodes_.CountWith("lock:a") >= 2; }));
  for (const auto& node : nodes_) {
    for (const char* const right : {"-publish", "-pubsub", "-zadd", "-zrange", "-zrank", "-zrem"}) {
      ASSERT_EQ(node->Command({"ACL", "SETUSER", "default", right}), "OK");
    }
  }
  JoinAll();
  EXPECT_TRUE(nodes_.AwaitNoKey("lock:a"));
}

}  // namespace
}  // namespace holdfast::testing::queue_test
