// What a client without an observer writes to stderr.
#include "holdfast/log_observer.h"
#include "net/stderr_log.h"
#include "server/suite.h"

namespace holdfast::testing::default_log_test {
namespace {

class DefaultLogTest : public ::testing::Test {
 protected:
  // Returns what is logged while `use` works with a client, and until that client has closed.
  std::string LogOf(const std::function<void(const BlockingClient&)>& use) {
    ::testing::internal::CaptureStderr();
    use(NewClient(options_, kNoWait));
    net::FlushStderrLog(kPatience);
    return ::testing::internal::GetCapturedStderr();
  }

  void Remove(const std::string& name) { ASSERT_EQ(server_.Command({"DEL", "lock:" + name}), "1"); }

  RedisServer server_;
  ClientOptions options_ = {.nodes = {server_.url()}};
  const AcquireOptions patient_ = {.ttl = 30s, .wait = kPatience};
};

TEST_F(DefaultLogTest, AHealthyClientLogsNothing) {
  EXPECT_EQ(LogOf([&](const BlockingClient& client) {
              const BlockingLock lock = client.Acquire("a", patient_).value();
              EXPECT_THAT(client.Acquire("a", {.wait = 1s}), FailsAs(IsHeldByOther));
            }),
            "");
}

TEST_F(DefaultLogTest, ALossThatAnExtensionFindsIsLoggedOnce) {
  const std::string log = LogOf([&](const BlockingClient& client) {
    BlockingLock lock = client.Acquire("ledger", patient_).value();
    Remove("ledger");
    EXPECT_THAT(lock.Extend(30s), FailsAs(IsLost));
  });
  EXPECT_THAT(log, ::testing::StartsWith("holdfast: ledger: the lock was lost"));
  EXPECT_EQ(std::ranges::count(log, '\n'), 1) << log;
}

TEST_F(DefaultLogTest, ALossThatOnlyADestructorFindsIsLogged) {
  for (const AcquireOptions& options :
       {patient_, AcquireOptions{.ttl = 30s, .wait = kPatience, .shared = true},
        AcquireOptions{.ttl = 30s, .wait = kPatience, .keep_for = 20s}}) {
    const std::string log = LogOf([&](const BlockingClient& client) {
      const BlockingLock lock = client.Acquire("ledger", options).value();
      Remove("ledger");
    });
    EXPECT_THAT(log, HasSubstr("ledger: lost"));
  }
}

TEST_F(DefaultLogTest, ALossThatOnlyUnlockFindsIsLogged) {
  for (const bool in_background : {false, true}) {
    const std::string log = LogOf([&](const BlockingClient& client) {
      Mutex account(client, "account", {.ttl = 30s, .release_in_background = in_background});
      const std::scoped_lock guard(account);
      Remove("account");
    });
    EXPECT_THAT(log, HasSubstr("account: lost"));
  }
}

TEST_F(DefaultLogTest, AFailedMassReleaseIsCountedAndHidesNoLoss) {
  const std::string log = LogOf([](const BlockingClient& /*client*/) {
    LogObserver observer;
    const absl::Status failure = absl::UnavailableError("no reply");
    for (int i = 0; i < 1'000; ++i) observer.OnReleased({.name = "order"}, failure);
    observer.OnLost({.name = "ledger"}, "it has expired");
  });
  EXPECT_LT(std::ranges::count(log, '\n'), 110);
  EXPECT_THAT(log, HasSubstr("ledger: the lock was lost"));
  EXPECT_THAT(log, HasSubstr("about failed releases were dropped"));
}

TEST_F(DefaultLogTest, ASchedulerWithAWrongPasswordSaysSo) {
  server_.Command({"ACL", "SETUSER", "jobs", "on", ">right", "~*", "+@all"});
  options_.nodes = {"redis://jobs:wrong@" + server_.address()};
  const std::string log = LogOf([](const BlockingClient& client) {
    Scheduler scheduler(client);
    ASSERT_THAT(scheduler.Add("job", CronTimes::Every(1s).value(), [] {}), IsOk());
    ASSERT_THAT(scheduler.Start(), IsOk());
    ASSERT_THAT(client.Nodes(), IsOk());  // Waits for the first login.
  });
  EXPECT_THAT(log, HasSubstr("WRONGPASS"));
}

TEST_F(DefaultLogTest, ASilentClientLogsNothing) {
  options_.observer = SilentObserver();
  EXPECT_EQ(LogOf([&](const BlockingClient& client) {
              const BlockingLock lock = client.Acquire("ledger", patient_).value();
              Remove("ledger");
            }),
            "");
}

}  // namespace
}  // namespace holdfast::testing::default_log_test
