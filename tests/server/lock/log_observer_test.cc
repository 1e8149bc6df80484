// The lines of LogObserver.
#include "holdfast/log_observer.h"

#include "server/suite.h"

namespace holdfast::testing::log_observer_test {
namespace {

class LogObserverTest : public ::testing::Test {
 protected:
  BlockingClient Connect(const RedisServer& server) {
    const auto keep = [this](std::string_view line) {
      const std::lock_guard guard(mutex_);
      absl::StrAppend(&log_, std::string(line), "\n");
    };
    return NewClient({.nodes = {server.url()},
                      .trust_persistence = true,
                      .observer = std::make_shared<LogObserver>(keep)});
  }

  std::string Log() {
    const std::lock_guard guard(mutex_);
    return log_;
  }

  bool Logs(const std::string& text) {
    return Eventually([&] { return Log().find(text) != std::string::npos; });
  }

 private:
  std::mutex mutex_;
  std::string log_;
};

TEST_F(LogObserverTest, AHealthyClientLogsNothing) {
  const RedisServer server;
  {
    const BlockingClient client = Connect(server);
    BlockingLock lock = client.Acquire("a", {.wait = kPatience}).value();
    EXPECT_THAT(client.Acquire("a", {.wait = 1s}), FailsAs(IsHeldByOther));
    EXPECT_THAT(lock.Release(), IsOk());
  }
  EXPECT_EQ(Log(), "");
}

TEST_F(LogObserverTest, AClientThatIsClosedWhileItConnectsLogsNothing) {
  RedisServer server;
  server.Stop();
  const auto observer =
      std::make_shared<LogObserver>([](std::string_view line) { FAIL() << line; });
  EXPECT_THAT(BlockingClient::Create({.nodes = {UrlWithTimeout(server.url())},
                                      .connect_timeout = kPatience,
                                      .observer = observer}),
              IsOk());
}

TEST_F(LogObserverTest, LogsAnOutageItsEndAndAQuarantine) {
  RedisServer server;
  const BlockingClient client = Connect(server);
  ASSERT_THAT(client.Acquire("a", {.wait = kPatience}), IsOk());
  server.Kill();
  EXPECT_TRUE(Logs(server.address() + " cannot be used: "));
  server.Restart();
  EXPECT_TRUE(Logs(server.address() + " grants locks again"));
  server.Kill();
  server.RestartEmpty();
  EXPECT_TRUE(Logs("it must wait another")) << Log();
}

TEST_F(LogObserverTest, LogsOnceThatWaitersPollBecauseTheServerIsFullOfClients) {
  RedisServer server;
  const BlockingClient client = Connect(server);
  const BlockingLock lock = client.Acquire("a", {.ttl = 30s, .wait = kPatience}).value();
  server.Command({"CONFIG", "SET", "maxclients", "1"});
  EXPECT_TRUE(Eventually([&] {
    client.Acquire("a", {.wait = 100ms}).IgnoreError();
    return !Log().empty();
  }));
  EXPECT_THAT(client.Acquire("a", {.wait = 300ms}), FailsAs(IsHeldByOther));
  EXPECT_THAT(Log(), AllOf(HasSubstr("waiters poll"), HasSubstr("max number of clients")));
  EXPECT_EQ(std::ranges::count(Log(), '\n'), 1) << Log();
}

TEST_F(LogObserverTest, LogsALostLockOnOneLineWhoeverNoticesTheLoss) {
  RedisServer server;
  const BlockingClient client = Connect(server);
  const BlockingLock expiring =
      client.Acquire("a\nb", {.ttl = 1s, .wait = kPatience, .auto_extend = false}).value();
  EXPECT_TRUE(Logs(": the lock was lost: "));
  EXPECT_EQ(std::ranges::count(Log(), '\n'), 1) << Log();

  BlockingLock broken = client.Acquire("broken", {.ttl = 30s}).value();
  server.Command({"DEL", "lock:broken"});
  EXPECT_THAT(broken.Release(), FailsAs(IsLost));
  EXPECT_TRUE(Logs("a release has failed: broken: "));
}

}  // namespace
}  // namespace holdfast::testing::log_observer_test
