// Locks whose connections break just before they are released: a new connection takes the release
// there, also where the client ends with it.
#include "server/suite.h"

namespace holdfast::testing::owed_release_test {
namespace {

// Far beyond what the tests take, so that no key ends by itself.
constexpr AcquireOptions kLong = {.ttl = 30s};

class OwedRelease : public ::testing::Test {
 protected:
  bool IsHeld() { return server_.Command({"EXISTS", "lock:a"}) == "1"; }

  RedisServer server_;
  Proxy proxy_{server_.port()};
};

TEST_F(OwedRelease, EndsWellOnTheNextConnection) {
  const BlockingClient client = NewClient({.nodes = {proxy_.url()}});
  auto lock = client.Acquire("a", kLong);
  ASSERT_THAT(lock, IsOk());
  proxy_.Reset();
  EXPECT_THAT(lock->Release(), IsOk());
  EXPECT_FALSE(IsHeld());
}

TEST_F(OwedRelease, IsWaitedForByTheEndOfTheClient) {
  {
    const BlockingClient client = NewClient({.nodes = {proxy_.url()}});
    const auto lock = client.Acquire("a", kLong);
    ASSERT_THAT(lock, IsOk());
    proxy_.Reset();
  }
  EXPECT_FALSE(IsHeld());
}

// The server is back by then, but the pauses between two tries have become long.
TEST_F(OwedRelease, IsWaitedForAfterManyTries) {
  {
    const BlockingClient client = NewClient({.nodes = {proxy_.url()}});
    const auto lock = client.Acquire("a", kLong);
    ASSERT_THAT(lock, IsOk());
    proxy_.Refuse();
    proxy_.Reset();
    std::this_thread::sleep_for(2s);
    proxy_.Accept();
  }
  EXPECT_FALSE(IsHeld());
}

TEST_F(OwedRelease, HoldsNobodyUpForLongWhereTheServerIsGone) {
  std::optional<BlockingClient> client = NewImpatientClient({.nodes = {server_.url()}});
  auto lock = client->Acquire("a", kLong);
  ASSERT_THAT(lock, IsOk());
  server_.Kill();
  EXPECT_THAT(TimeOf([&] { EXPECT_THAT(lock->Release(), FailsAs(IsNoQuorum)); }), Lt(5s));
  lock = absl::CancelledError();
  EXPECT_THAT(TimeOf([&] { client.reset(); }), Lt(900ms)) << "who was told does not wait again";
}

TEST_F(OwedRelease, HoldsNobodyUpForLongWhereTheServerIsStopped) {
  std::optional<BlockingClient> client = NewImpatientClient({.nodes = {server_.url()}});
  {
    const auto lock = client->Acquire("a", kLong);
    ASSERT_THAT(lock, IsOk());
    server_.Stop();
  }
  EXPECT_THAT(TimeOf([&] { client.reset(); }), Lt(5s));
  server_.Continue();
}

// Released in the moment in which the server has just closed the connection.
TEST_F(OwedRelease, FollowsTheEndOfAnIdleConnection) {
  for (int round = 0; round < 2; ++round) {
    const BlockingClient client = NewClient({.nodes = {server_.url()}});
    auto lock = client.Acquire("a", kLong);
    ASSERT_THAT(lock, IsOk());
    server_.Command({"CLIENT", "KILL", "TYPE", "normal"});
    EXPECT_THAT(lock->Release(), IsOk());
    EXPECT_FALSE(IsHeld());
  }
}

// Nobody runs the loop until then, so the client does not know that the connection is closed.
TEST_F(OwedRelease, FollowsTheEndOfAnIdleConnectionThatNobodyHasNoticed) {
  ASSERT_EQ(server_.Command({"CONFIG", "SET", "timeout", "1"}), "OK");
  asio::io_context io;
  auto client = Client::Create(io.get_executor(), {.nodes = {server_.url()}});
  ASSERT_THAT(client, IsOk());
  std::optional<Lock> lock;
  client->Acquire("a", kLong, [&](absl::StatusOr<Lock> result) {
    ASSERT_THAT(result, IsOk());
    lock = *std::move(result);
  });
  while (!lock) io.run_one();
  const auto clients = [this] { return server_.Command({"INFO", "clients"}); };
  ASSERT_TRUE(
      Eventually([&] { return clients().find("connected_clients:1\r") != std::string::npos; }));
  std::optional<absl::Status> released;
  lock->Release([&](const absl::Status& status) { released = status; });
  lock.reset();
  client = absl::CancelledError();
  io.restart();
  io.run_for(kPatience);
  ASSERT_TRUE(released);
  EXPECT_THAT(*released, IsOk());
  EXPECT_FALSE(IsHeld());
}

}  // namespace
}  // namespace holdfast::testing::owed_release_test
