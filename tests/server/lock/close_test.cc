// `Client::Close`: waiting calls end at once, held locks are kept until their holders let them go,
// and then the loop has nothing left to do, whatever copies of the client there are.
#include "server/suite.h"

namespace holdfast::testing::close_test {
namespace {

template <class T>
using Result = std::optional<absl::StatusOr<T>>;

class CloseTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_THAT(client_, IsOk()); }

  template <class T>
  static auto Into(Result<T>& result) {
    return [&result](absl::StatusOr<T> value) { result.emplace(std::move(value)); };
  }

  void RunUntil(const std::function<bool()>& done) {
    while (!done() && io_.run_one_for(10s) > 0) continue;
    ASSERT_TRUE(done());
  }

  std::optional<Lock> Hold(const AcquireOptions& options) {
    Result<Lock> held;
    client_->Acquire("a", options, Into(held));
    RunUntil([&] { return held.has_value(); });
    return *std::move(*held);
  }

  // Whether the loop ends by itself.
  bool Ends() {
    io_.run_for(10s);
    return io_.stopped();
  }

  Nodes nodes_{3};
  asio::io_context io_;
  absl::StatusOr<Client> client_ =
      Client::Create(io_.get_executor(), {.nodes = nodes_.urls(), .cache = Data()});

 private:
  RedisOptions Data() { return {.url = nodes_[0].url()}; }
};

TEST_F(CloseTest, EndsTheLoop) {
  const Client copy = *client_;
  const absl::StatusOr<Redis> redis = copy.redis();
  ASSERT_THAT(redis, IsOk());
  Result<Reply> set;
  redis->Execute({"SET", "a", "1"}, Into(set));
  RunUntil([&] { return set.has_value(); });
  Result<Lock> late, waiting;
  Result<Inspection> inspected;
  copy.Acquire("a", {.wait = 60s}, Into(waiting));
  client_->Close();
  client_->Close();
  copy.Acquire("b", {.wait = 60s}, Into(late));
  copy.Inspect("a", Into(inspected));
  EXPECT_TRUE(Ends());
  for (const absl::Status& status :
       {waiting->status(), late->status(), inspected->status(), copy.redis().status()}) {
    EXPECT_TRUE(absl::IsCancelled(status)) << status;
    EXPECT_THAT(std::string(status.message()), ::testing::HasSubstr("the client was closed"));
  }
  for (const std::string key : {"lock:a", "lock:b"}) EXPECT_EQ(nodes_.CountWith(key), 0) << key;
}

TEST_F(CloseTest, KeepsHeldLocks) {
  Result<Lock> held;
  client_->Acquire("a", {.ttl = 20s}, Into(held));
  RunUntil([&] { return held.has_value(); });
  ASSERT_THAT(*held, IsOk());
  Lock lock = **std::exchange(held, std::nullopt);
  client_->Close();
  io_.run_for(100ms);
  EXPECT_FALSE(io_.stopped()) << "the lock needs its connections";
  EXPECT_FALSE(lock.lost().stop_requested());
  EXPECT_TRUE(IsHeldByOther(NewClient(nodes_).Acquire("a").status()));
  std::optional<absl::Status> extended, released;
  lock.Extend(20s, [&](absl::Status status) { extended = std::move(status); });
  RunUntil([&] { return extended.has_value(); });
  EXPECT_THAT(*extended, IsOk());
  lock.Release([&](absl::Status status) { released = std::move(status); });
  EXPECT_TRUE(Ends());
  ASSERT_TRUE(released);
  EXPECT_THAT(*released, IsOk());
  EXPECT_EQ(nodes_.CountWith("lock:a"), 0);
}

// The holder may come back late, when it is slow to hear of the loss.
TEST_F(CloseTest, ReleasesWhatALateExtensionProlonged) {
  std::optional<Lock> lock = Hold({.ttl = 1s, .auto_extend = false});
  client_->Close();
  for (int node = 0; node < 3; ++node) nodes_[node].Stop();
  lock->Extend(20s, [](const absl::Status&) {});
  io_.poll();
  for (int node = 0; node < 3; ++node) nodes_[node].Continue();
  while (lock->valid_for() > 0ns) std::this_thread::sleep_for(10ms);
  io_.run_for(100ms);
  EXPECT_EQ(lock->valid_for(), 0ns);
  lock.reset();
  io_.restart();
  EXPECT_TRUE(Ends());
  EXPECT_EQ(nodes_.CountWith("lock:a"), 0);
}

TEST_F(CloseTest, AReleaseEndsThoughNobodyAnswers) {
  std::optional<Lock> lock = Hold({.ttl = 20s});
  client_->Close();
  for (int node = 0; node < 3; ++node) nodes_[node].Stop();
  std::optional<absl::Status> released;
  lock->Release([&](absl::Status status) { released = std::move(status); });
  EXPECT_TRUE(Ends());
  ASSERT_TRUE(released);
  EXPECT_TRUE(IsNoQuorum(*released)) << *released;
}

TEST_F(CloseTest, AProbeEndsThoughNobodyAnswers) {
  {
    const std::optional<Lock> connected = Hold({.ttl = 20s});
  }
  io_.run_for(100ms);
  for (int node = 0; node < 3; ++node) nodes_[node].Stop();
  Result<std::vector<NodeVote>> probed;
  client_->Probe(Into(probed));
  io_.poll();
  client_->Close();
  EXPECT_TRUE(Ends());
  EXPECT_TRUE(probed);
}

// The first connections are still under way.
TEST_F(CloseTest, EndsTheReleaseByTokenOfANewClient) {
  const std::string token = NewClient(nodes_).Acquire("a", {.ttl = 20s})->Detach();
  std::optional<absl::Status> released;
  client_->ReleaseByToken("a", token, [&](absl::Status status) { released = std::move(status); });
  client_->Close();
  EXPECT_TRUE(Ends());
  ASSERT_TRUE(released);
  EXPECT_THAT(*released, IsOk());
  EXPECT_LT(nodes_.CountWith("lock:a"), 2) << "only a node that connects late keeps its key";
}

TEST_F(CloseTest, ClosesTheConnectionsOfRedisAlsoWithoutTheClient) {
  const absl::StatusOr<Redis> redis = client_->redis();
  ASSERT_THAT(redis, IsOk());
  Result<Reply> set;
  redis->Execute({"SET", "a", "1"}, Into(set));
  RunUntil([&] { return set.has_value(); });
  client_->Close();
  client_ = absl::CancelledError();
  EXPECT_TRUE(Ends());
}

TEST(BlockingCloseTest, EndsTheCallsOfOtherThreads) {
  const Nodes nodes(3);
  const BlockingClient client = NewClient(nodes);
  auto held = client.Acquire("a", {.ttl = 20s});
  ASSERT_THAT(held, IsOk());
  auto acquire = std::async(std::launch::async,
                            [client] { return client.Acquire("a", {.wait = 60s}).status(); });
  auto lock = std::async(std::launch::async, [client] {
    Mutex mutex(client, "a");
    mutex.lock();
  });
  ASSERT_TRUE(Eventually([&] { return client.GetStats()->waiting == 2; }));
  client.Close();
  const absl::Status status = acquire.get();
  EXPECT_TRUE(absl::IsCancelled(status)) << status;
  EXPECT_THROW(lock.get(), LockError);
  EXPECT_THAT(held->Release(), IsOk());
}

}  // namespace
}  // namespace holdfast::testing::close_test
