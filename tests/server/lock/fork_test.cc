// A client in a forked child: it works in its parent only.
#include "net/fork.h"

#include <latch>

#include "server/fixtures.h"

// TSan cannot follow a child that was forked while other threads ran.
#if !defined(HOLDFAST_TSAN)

namespace holdfast::testing::fork_test {
namespace {

// What the child found wrong is its exit status.
enum Finding { kFine, kValid, kAcquired, kInspected, kExtended, kReleased };

bool Refused(const absl::Status& status) {
  return status.code() == absl::StatusCode::kFailedPrecondition;
}

Finding UseInChild(const BlockingClient& client, BlockingLock& lock) {
  // The parent may release the lock at any time.
  if (lock.valid_for() > 0s || !lock.lost().stop_requested()) return kValid;
  if (!Refused(client.Acquire("b").status())) return kAcquired;
  if (!Refused(client.Inspect("b").status())) return kInspected;
  if (!Refused(lock.Extend(20s))) return kExtended;
  if (!Refused(lock.Release())) return kReleased;
  return kFine;
}

class ForkTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto lock = client_->Acquire("a", {.ttl = 20s});
    ASSERT_THAT(lock, IsOk());
    lock_.emplace(*std::move(lock));
    ASSERT_TRUE(nodes_.AwaitKey("lock:a"));
  }

  void ExpectStillHeld() {
    EXPECT_EQ(nodes_.CountWith("lock:a"), 3);
    EXPECT_THAT(lock_->Extend(20s), IsOk());
    EXPECT_THAT(lock_->Release(), IsOk());
  }

  Nodes nodes_{3};
  std::optional<BlockingClient> client_ = NewClient(nodes_);
  std::optional<BlockingLock> lock_;
};

TEST_F(ForkTest, EveryOperationFailsInTheChild) {
  const pid_t child = fork();
  if (child == 0) _exit(UseInChild(*client_, *lock_));
  EXPECT_EQ(StatusOf(child), kFine << 8);
  ExpectStillHeld();
}

TEST_F(ForkTest, DestructionInTheChildReleasesNothing) {
  const pid_t child = fork();
  if (child == 0) {
    lock_.reset();
    client_.reset();
    _exit(0);
  }
  EXPECT_EQ(StatusOf(child), 0);
  ExpectStillHeld();
}

TEST_F(ForkTest, ChildMakesAClientOfItsOwn) {
  const pid_t child = fork();
  if (child == 0) {
    const BlockingClient own = NewClient(nodes_, "child");
    const bool held = IsHeldByOther(own.Acquire("a").status());
    const bool free = own.Acquire("b").ok();
    _exit(held && free ? 0 : 1);
  }
  EXPECT_EQ(StatusOf(child), 0);
  ExpectStillHeld();
}

bool AcquiresByFuture(const std::string& url) {
  asio::io_context io;
  auto client = Client::Create(io.get_executor(), {.nodes = {url}});
  if (!client.ok()) return false;
  auto lock = client->Acquire("c", {.wait = kPatience}, asio::use_future);
  const auto ready = [&] {
    io.restart();
    io.poll();
    return lock.wait_for(0s) == std::future_status::ready;
  };
  return Eventually(ready, kPatience / 2) && lock.get().ok();
}

// A future must not be fulfilled by threads that only the parent has.
TEST(ForkedFutures, AreFulfilledAlsoWhenTheParentUsedSome) {
  const RedisServer node;
  EXPECT_TRUE(AcquiresByFuture(node.url()));
  const pid_t child = fork();
  if (child == 0) _exit(AcquiresByFuture(node.url()) ? 0 : 1);
  EXPECT_EQ(StatusOf(child), 0);
}

template <class Check>
bool HoldsInAChild(Check check) {
  const pid_t child = fork();
  if (child == 0) _exit(check() ? 0 : 1);
  return StatusOf(child) == 0;
}

TEST_F(ForkTest, SchedulersAndLeadersRefuseTheClientOfTheParent) {
  EXPECT_TRUE(HoldsInAChild([&] {
    Scheduler scheduler(*client_);
    Leader leader(*client_, "office");
    return absl::IsFailedPrecondition(scheduler.Start()) &&
           absl::IsFailedPrecondition(scheduler.Run({})) &&
           absl::IsFailedPrecondition(leader.Start([] {}));
  }));
}

bool StartsAHandshake(const TlsOptions& options) {
  const auto context = net::TlsContext::Create(options);
  std::string hello;
  if (context.ok()) net::TlsSession(**context, "localhost").Start(hello);
  return !hello.empty();
}

TEST(ForkedTls, WorksWhateverOtherThreadsDoInOpenSsl) {
#if defined(__SANITIZE_ADDRESS__)
  GTEST_SKIP() << "ASan's malloc hangs in a child that was forked while another thread was in it";
#endif
  const TlsOptions options = {.ca = CertificateAuthority().pem()};
  std::atomic<int> handshakes = 0;
  const std::jthread busy([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) std::jthread([&] { handshakes += StartsAHandshake(options); });
  });
  for (int i = 0; i < 300; ++i) {
    ASSERT_TRUE(HoldsInAChild([&] { return StartsAHandshake(options); })) << i;
  }
  EXPECT_GT(handshakes, 0);
}

// Forks while another thread has a guard, which it keeps until the fork is over.
template <class Check>
bool HoldsBesideAStuckThread(net::ForkGuard::Kind kind, Check check) {
  std::latch entered(1), forked(1);
  const std::jthread stuck([&] {
    const net::ForkGuard guard(kind);
    entered.count_down();
    forked.wait();
  });
  entered.wait();
  const bool holds = HoldsInAChild(check);
  forked.count_down();
  return holds;
}

TEST(ForkedTls, IsRefusedIfTheForkGaveUpItsWait) {
  const TlsOptions options = {.ca = CertificateAuthority().pem()};
  const RedisServer node;
  EXPECT_TRUE(HoldsBesideAStuckThread(net::ForkGuard::kWork, [&] {
    return Refused(net::TlsContext::Create(options).status()) && AcquiresByFuture(node.url());
  }));
  EXPECT_TRUE(StartsAHandshake(options));
}

TEST(ForkedLookup, DelaysTheForkOnlyWhileItIsYoung) {
  const core::TimePoint start = net::Now();
  EXPECT_TRUE(HoldsBesideAStuckThread(net::ForkGuard::kLookup, [&] {
    const net::ForkGuard own(net::ForkGuard::kLookup);
    return net::Now() - start >= 500ms && !net::ForkGuard::WasOverrun();
  }));
}

TEST(ForkedPasswordCommand, DoesNotWaitForTheRunOfTheParent) {
  const TempDir dir;
  const CredentialsProvider provider =
      PasswordFromCommand("cd '" + dir.File("") + "'; if mkdir first; then " +
                          "until [ -e go ]; do sleep 0.05; done; fi; echo secret");
  const std::jthread parent([&] { EXPECT_THAT(provider({}), IsOk()); });
  EXPECT_TRUE(Eventually([&] { return std::filesystem::exists(dir.File("first")); }));
  EXPECT_TRUE(HoldsInAChild([&] { return provider({}).ok(); }));
  std::ofstream(dir.File("go")) << "\n";
}

}  // namespace
}  // namespace holdfast::testing::fork_test

#endif  // !defined(HOLDFAST_TSAN)
