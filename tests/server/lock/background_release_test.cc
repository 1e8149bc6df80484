// The option `release_in_background`.
#include "holdfast/client.h"
#include "holdfast/co_atomize.h"
#include "holdfast/sync/shared_mutex.h"
#include "server/fixtures.h"
#include "server/lock/cluster/cluster_locks.h"

namespace holdfast::testing::background_release_test {
namespace {

AtomizeOptions OneAttempt() {
  return {.channel = "a", .ttl = 30s, .wait = 0s, .release_in_background = true};
}

// Takes "a" in each way directly after each other way.
void ExpectNoRefusal(const BlockingClient& client, const std::function<void()>& work) {
  std::vector<AtomizeOptions> ways(4, OneAttempt());
  ways[1].shared = true;
  ways[2].max_holders = 1;
  ways[3].channel = {"a", "b"};
  for (const AtomizeOptions& first : ways) {
    for (const AtomizeOptions& second : ways) {
      ASSERT_THAT(Atomize(client, first, work)(), IsOk());
      ASSERT_THAT(Atomize(client, second, work)(), IsOk());
    }
  }
}

class BackgroundReleaseTest : public LoopTest {
 protected:
  Nodes nodes_{1};
  RedisServer& server_ = nodes_[0];
  const ClientOptions options_ = {.nodes = nodes_.urls(), .command_timeout = 1h};
  const BlockingClient client_ = NewClient(options_);
};

TEST_F(BackgroundReleaseTest, DoesNotWaitForTheServer) {
  SharedMutex read(client_, "r", {.release_in_background = true});
  Mutex written(client_, "w", {.release_in_background = true});
  read.lock_shared();
  written.lock();
  const auto name = [] { return "a"; };
  const auto stop = [&] { server_.Stop(); };
  EXPECT_THAT(Atomize(client_, name, {.release_in_background = true}, stop)(), IsOk());
  read.unlock_shared();
  written.unlock();
  EXPECT_THAT(written.status(), IsOk());
  EXPECT_EQ(client_.GetStats()->released, 0U);
  server_.Continue();
  EXPECT_TRUE(read.try_lock() && written.try_lock());
  EXPECT_TRUE(Eventually([&] { return client_.GetStats()->released == 3; }));
}

TEST_F(BackgroundReleaseTest, ReportsAKnownLossAndCountsAnUnknownOne) {
  const auto remove = [&] { server_.Command({"DEL", "lock:a"}); };
  AtomizeOptions options = OneAttempt();
  EXPECT_THAT(Atomize(client_, options, remove)(), IsOk());
  EXPECT_TRUE(Eventually([&] { return client_.GetStats()->release_failed == 1; }));
  options.ttl = options.max_hold = 500ms;
  options.wait = kPatience;
  const auto outlast = [](const Held& held) {
    EXPECT_TRUE(Eventually([&] { return held.valid_for() == 0s; }));
  };
  EXPECT_TRUE(IsLost(Atomize(client_, options, outlast)()));
}

TEST_F(BackgroundReleaseTest, RefusesNoCallIfOnlyItsScriptIsMissing) {
  ExpectNoRefusal(client_, [&] {
    server_.Command({"SCRIPT", "FLUSH"});
    server_.Command({"SCRIPT", "LOAD", core::kAcquireScript.Text()});
  });
}

TEST_F(BackgroundReleaseTest, RefusesNoCallIfAWaiterHasDied) {
  ExpectNoRefusal(client_, [&] {
    server_.Command({"SET", "holdfast:guard:waits", "1"});
    server_.Command({"ZADD", "holdfast:wait:lock:a", "1", "dead:dead:1000:1"});
  });
}

TEST_F(BackgroundReleaseTest, RefusesNoCallIfOneOfThreeServersIsSilent) {
  Nodes three(3);
  const BlockingClient client = NewClient(three);
  three[2].Stop();
  ExpectNoRefusal(client, [&] { three[0].Command({"SCRIPT", "FLUSH"}); });
}

TEST_F(BackgroundReleaseTest, RefusesNoCallOfAnotherThread) {
  std::array<std::mutex, 6> turns;
  std::vector<std::jthread> threads(2 * turns.size());
  for (std::size_t i = 0; i < threads.size(); ++i) {
    threads[i] = std::jthread([&, pair = i / 2] {
      Mutex mutex(client_, std::to_string(pair), {.release_in_background = true});
      for (int cycle = 0; cycle < 50; ++cycle) {
        const std::lock_guard turn(turns[pair]);
        ASSERT_TRUE(mutex.try_lock()) << mutex.status();
        mutex.unlock();
      }
    });
  }
}

TEST(BackgroundReleaseExitTest, WaitsForAClientThatIsNeverDestroyed) {
  RedisServer server;
  const pid_t child = fork();
  if (child == 0) {
    const BlockingClient client = NewClient({.nodes = {server.url()}});
    const auto delay = [&] {
      server.Command({"SCRIPT", "FLUSH"});
      server.Command({"CLIENT", "PAUSE", "20"});
    };
    if (!Atomize(client, OneAttempt(), delay)().ok()) _exit(1);
    std::exit(0);
  }
  EXPECT_EQ(StatusOf(child), 0);
  EXPECT_TRUE(Eventually([&] { return server.Command({"EXISTS", "lock:a"}) == "0"; }, 15s));
}

TEST_F(BackgroundReleaseTest, OfACoroutineEndsBeforeItsClosedClient) {
  const Client client = *Client::Create(io_.get_executor(), options_);
  const auto stop = CoAtomize(client, OneAttempt(), [&]() -> asio::awaitable<void> {
    server_.Stop();
    co_return;
  });
  const auto twice = [&]() -> asio::awaitable<void> {
    for (int i = 0; i < 2; ++i) {
      const absl::Status result = co_await stop();
      EXPECT_THAT(result, IsOk());
      server_.Continue();
    }
    client.Close();
  };
  Run(twice());
  io_.run();
  EXPECT_EQ(nodes_.CountWith("lock:a"), 0);
}

TEST(BackgroundReleaseClusterTest, RefusesNoCall) {
  const RedisCluster cluster(3, 0);
  ExpectNoRefusal(NewClient(LockOptions(cluster)), [] {});
}

}  // namespace
}  // namespace holdfast::testing::background_release_test
