// Shared locks (docs/internals/locks.md, S1 to S3 and S7).
#include <shared_mutex>

#include "holdfast/client.h"
#include "holdfast/sync/shared_mutex.h"
#include "server/share/harness.h"

namespace holdfast::testing::readers_test {
namespace {

using ReadersTest = ShareTest;

TEST_F(ReadersTest, ReadersHoldTogetherAndAWriterAlone) {
  BlockingLock one = Take(kToRead), two = Take(kToRead);
  EXPECT_TRUE(one.shared());
  const absl::Status refused = bob_.Acquire("a").status();
  ASSERT_THAT(refused, FailsAs(IsHeldByOther));
  EXPECT_EQ(GetFailure(refused)->holders, 2);
  EXPECT_THAT(std::string(refused.message()), HasSubstr("held by 2 readers"));
  EXPECT_THAT(bob_.Acquire("a", OneOf(5)), FailsAs(IsHeldByOther));
  EXPECT_EQ(nodes_[0].Command({"SET", "lock:a", "other library", "NX"}), "(nil)");

  ASSERT_THAT(two.Release(), IsOk());
  EXPECT_THAT(bob_.Acquire("a"), FailsAs(IsHeldByOther));
  ASSERT_THAT(one.Release(), IsOk());
  ASSERT_TRUE(BecomesFree());
  const BlockingLock writer = Take(kToWrite);
  EXPECT_GT(writer.fence(), std::max(one.fence(), two.fence()));
  EXPECT_EQ(GetFailure(bob_.Acquire("a", kToRead).status())->holder, "alice");
}

TEST_F(ReadersTest, TheHashOfAnotherProgramIsLeftAlone) {
  for (const char* const field : {"x", "holders"}) {
    ASSERT_TRUE(OnAllNodes({"HSET", "lock:a", field, "theirs"}, "0"));
    EXPECT_THAT(bob_.Acquire("a", kToRead), FailsAs(IsHeldByOther));
    EXPECT_EQ(bob_.Inspect("a")->nodes[0].state, NodeView::State::kForeign);
  }
  EXPECT_EQ(nodes_[0].Command({"HLEN", "lock:a"}), "2");
  EXPECT_EQ(nodes_[0].Command({"PTTL", "lock:a"}), "-1");
}

TEST_F(ReadersTest, TheKeyEndsWithTheLastReaderThatIsLeft) {
  BlockingLock lasting = Take(kToRead);
  const std::string token = Take({.ttl = 1s, .shared = true}).Detach();
  EXPECT_GT(std::stoi(nodes_[0].Command({"PTTL", "lock:a"})), 1'000);
  ASSERT_THAT(lasting.Release(), IsOk());
  EXPECT_TRUE(BecomesFree());
  EXPECT_THAT(bob_.ExtendByToken("a", token, 1s).status(), FailsAs(IsLost));
}

TEST_F(ReadersTest, ReadersWaitBehindAWriterAndEnterTogether) {
  BlockingLock first = Take(kToRead);
  Waiter writer = Wait(kToWrite, 1);
  EXPECT_THAT(std::string(bob_.Acquire("a", kToRead).status().message()),
              HasSubstr("1 reader with a writer waiting"));
  Waiter second = Wait(kToRead, 2), third = Wait(kToRead, 3);
  ASSERT_THAT(first.Release(), IsOk());
  auto written = writer.get();
  ASSERT_THAT(written, IsOk());
  EXPECT_TRUE(Waits(second) && Waits(third));
  ASSERT_THAT(written->Release(), IsOk());
  const auto read = second.get();
  ASSERT_THAT(read, IsOk());
  EXPECT_GT(read->fence(), written->fence());
  EXPECT_THAT(third.get(), IsOk());
}

TEST_F(ReadersTest, OnlyAReaderThatPollsUsesTheWindowForPollingClients) {
  const std::string way = "way:99999999999999:300:0:1";
  ASSERT_TRUE(OnAllNodes({"ZADD", "holdfast:wait:lock:a", "0", way}, "1"));
  const AcquireOptions fair = {.wait = 500ms, .shared = true};
  EXPECT_FALSE(bob_.Acquire("a", fair).ok()) << "as the client's first call";
  ASSERT_THAT(alice_.Acquire("b"), IsOk());
  EXPECT_FALSE(alice_.Acquire("a", fair).ok()) << "as a later call";
  EXPECT_THAT(alice_.Acquire("a", kToRead), IsOk());
}

TEST_F(ReadersTest, AWriterThatGivesUpLetsReadersIn) {
  const BlockingLock first = Take(kToRead);
  std::stop_source give_up;
  Waiter writer = Wait(kToWrite, 1, give_up.get_token());
  Waiter second = Wait(kToRead, 2);
  give_up.request_stop();
  EXPECT_THAT(writer.get(), StatusIs(absl::StatusCode::kCancelled));
  EXPECT_THAT(second.get(), IsOk());
}

TEST_F(ReadersTest, AWriterThatPollsDoesNotStarve) {
  auto reader = alice_.Acquire("a", kToRead);
  Waiter writer = std::async(std::launch::async,
                             [&] { return bob_.Acquire("a", {.wait = 15s, .fair = false}); });
  // Each reader goes only after the next one has come, or was refused.
  while (reader.ok() && Waits(writer)) reader = alice_.Acquire("a", kToRead);
  EXPECT_THAT(writer.get(), IsOk());
}

TEST_F(ReadersTest, AWriterOfSeveralNamesDoesNotStarve) {
  auto a = alice_.Acquire("a", kToRead), b = alice_.Acquire("b", kToRead);
  Waiter writer =
      std::async(std::launch::async, [&] { return bob_.Acquire({"a", "b"}, {.wait = 15s}); });
  while (Waits(writer)) {
    auto next_a = alice_.Acquire("a", kToRead), next_b = alice_.Acquire("b", kToRead);
    a = std::move(next_a);
    b = std::move(next_b);
  }
  EXPECT_THAT(writer.get(), IsOk());
}

TEST_F(ReadersTest, ACrowdOfOneClientEntersWithFewCallsEach) {
  constexpr int kReaders = 1'000;
  // On a busy host, the readers' calls can delay the writer's release for seconds.
  const ClientOptions patient = {.nodes = nodes_.urls(), .command_timeout = kPatience};
  alice_ = NewClient(patient);
  BlockingLock writer = Take(kToWrite);
  asio::io_context io;
  const auto client = Client::Create(io.get_executor(), patient);
  std::vector<absl::StatusOr<Lock>> readers;
  for (int i = 0; i < kReaders; ++i) {
    client->Acquire("a", {.ttl = kPatience, .wait = 4 * kPatience, .shared = true},
                    [&](absl::StatusOr<Lock> reader) { readers.push_back(std::move(reader)); });
  }
  ASSERT_TRUE(Eventually([&] {
    io.poll();
    return nodes_.CountWith("holdfast:wait:lock:a") == 3;
  }));
  const int calls = ScriptCalls(nodes_[0]);
  ASSERT_THAT(writer.Release(), IsOk());
  while (std::ssize(readers) < kReaders) io.run_one();
  for (const auto& reader : readers) ASSERT_THAT(reader, IsOk());
  EXPECT_LT(ScriptCalls(nodes_[0]) - calls, 8 * kReaders);
}

TEST_F(ReadersTest, ManyThatExpireAreNotSweptOneByOne) {
  BlockingLock living = Take(kToRead);
  constexpr char kAddDying[] =
      "local time = redis.call('TIME') local now = time[1] * 1000 + math.floor(time[2] / 1000) "
      "for i = 1, 5000 do "
      "redis.call('HSET', KEYS[1], string.format('%032x', i), '1:' .. now + i .. ':0:dead') end "
      "redis.call('HSET', KEYS[1], 'holders', '5001:0:1:1:')";
  nodes_[0].Command({"EVAL", kAddDying, "1", "lock:a"});
  nodes_[2].Kill();
  const auto took = TimeOf([&] {
    for (int i = 0; i < 30; ++i) EXPECT_THAT(living.Extend(kPatience), IsOk());
  });
  EXPECT_LE(nodes_[0].CallsOf("hgetall"), 1 + took / 150ms);
}

TEST_F(ReadersTest, AnExpiredReaderThatIsNotSweptYetStaysExpired) {
  BlockingLock reader = Take(kToRead);
  ASSERT_TRUE(OnAllNodes({"HSET", "lock:a", NonceOf(reader), "1:1:0:alice"}, "0"));
  EXPECT_THAT(reader.Extend(kPatience), FailsAs(IsLost));
}

TEST_F(ReadersTest, ADowngradeAdmitsReadersAndNoWriter) {
  BlockingLock lock = Take(kToWrite);
  Waiter reader = Wait(kToRead, 1), writer = Wait(kToWrite, 2);
  ASSERT_THAT(lock.Downgrade(), IsOk());
  EXPECT_TRUE(lock.shared());
  EXPECT_THAT(reader.get(), IsOk());
  const std::string token = lock.Detach();
  EXPECT_THAT(bob_.ExtendByToken("a", token, kPatience), IsOk());
  EXPECT_TRUE(Waits(writer));
  EXPECT_THAT(bob_.ReleaseByToken("a", token), IsOk());
  EXPECT_THAT(writer.get(), IsOk());
}

TEST_F(ReadersTest, OnlyAHeldExclusiveLockIsDowngraded) {
  constexpr auto kRefused = absl::StatusCode::kFailedPrecondition;
  EXPECT_THAT(alice_.Acquire("b", OneOf(2))->Downgrade(), StatusIs(kRefused));
  BlockingLock writer = Take(kToWrite);
  ASSERT_TRUE(OnAllNodes({"DEL", "lock:a"}, "0"));
  EXPECT_THAT(writer.Downgrade(), FailsAs(IsLost));
  EXPECT_EQ(nodes_.CountWith("lock:a"), 0);
}

TEST_F(ReadersTest, SeveralNamesAreReadAllOrNone) {
  BlockingLock writer = Take(kToWrite);
  Waiter both = std::async(std::launch::async,
                           [&] { return bob_.Acquire({"A", "a"}, {.wait = 15s, .shared = true}); });
  ASSERT_TRUE(OnAllNodes({"EXISTS", "holdfast:wait:lock:a"}, "1"));
  EXPECT_EQ(nodes_.CountWith("lock:A"), 0);
  Waiter later = Wait(kToWrite, 2);
  ASSERT_THAT(writer.Release(), IsOk());
  auto read = both.get();
  ASSERT_THAT(read, IsOk());
  EXPECT_THAT(alice_.Acquire("A"), FailsAs(IsHeldByOther));
  EXPECT_THAT(read->Extend(kPatience), IsOk());
  EXPECT_THAT(read->Release(), IsOk());
  EXPECT_THAT(later.get(), IsOk());
}

TEST_F(ReadersTest, MissingRightsAreNamedAndCostNoLock) {
  ASSERT_TRUE(OnAllNodes({"ACL", "SETUSER", "default", "-hdel"}, "OK"));
  const absl::Status denied = alice_.Acquire("a", kToRead).status();
  EXPECT_THAT(denied, StatusIs(absl::StatusCode::kPermissionDenied));
  EXPECT_THAT(std::string(denied.message()), HasSubstr("+hdel"));
  BlockingLock lock = Take(kToWrite);
  EXPECT_THAT(bob_.Acquire("a", kToRead), StatusIs(absl::StatusCode::kPermissionDenied));
  EXPECT_THAT(lock.Downgrade(), StatusIs(absl::StatusCode::kPermissionDenied));
  EXPECT_THAT(lock.Extend(kPatience), IsOk());
  EXPECT_THAT(lock.Release(), IsOk());
  EXPECT_TRUE(BecomesFree());
}

TEST_F(ReadersTest, AFullServerStillExtendsAndReleases) {
  BlockingLock one = Take(kToRead), two = Take(kToRead);
  ASSERT_TRUE(OnAllNodes({"CONFIG", "SET", "maxmemory", "1"}, "OK"));
  EXPECT_THAT(bob_.Acquire("a", kToRead), FailsAs(IsNoQuorum));
  EXPECT_THAT(one.Extend(kPatience), IsOk());
  EXPECT_THAT(two.Release(), IsOk());
  EXPECT_THAT(one.Release(), IsOk());
  EXPECT_TRUE(BecomesFree());
}

TEST_F(ReadersTest, EachThreadOfASharedMutexHasItsOwnLease) {
  SharedMutex mutex(alice_, "a"), other(bob_, "a");
  std::shared_lock reading(mutex);
  const std::uint64_t fence = mutex.fence();
  std::thread([&] {
    mutex.unlock_shared();
    EXPECT_THAT(mutex.status(), StatusIs(absl::StatusCode::kFailedPrecondition));
    const std::shared_lock beside(mutex, std::chrono::steady_clock::now() + kPatience);
    EXPECT_GT(mutex.fence(), fence);
  }).join();
  EXPECT_THROW(mutex.lock(), LockError);
  EXPECT_THROW(mutex.lock_shared(), LockError);
  EXPECT_FALSE(other.try_lock());
  EXPECT_FALSE(mutex.lost().stop_requested());
  reading.unlock();
  EXPECT_EQ(mutex.valid_for(), 0ns);
  EXPECT_TRUE(other.try_lock_for(kPatience));
  EXPECT_THROW(other.lock_shared(), LockError);
  std::thread([&] { other.unlock_and_lock_shared(); }).join();
  EXPECT_FALSE(mutex.try_lock_shared());
}

TEST_F(ReadersTest, ASharedMutexLetsNoWriterInAtADowngrade) {
  SharedMutex mutexes[] = {{alice_, "a"}, {bob_, "a"}};
  std::atomic<int> count = 0;
  const auto work = [&](SharedMutex* mutex) {
    for (int i = 0; i < 10; ++i) {
      mutex->lock();
      const int written = count + 1;
      Yield();
      count = written;
      mutex->unlock_and_lock_shared();
      const std::shared_lock reading(*mutex, std::adopt_lock);
      Yield();
      EXPECT_EQ(count, written);
    }
  };
  {
    const std::jthread a(work, &mutexes[0]), b(work, &mutexes[0]), c(work, &mutexes[1]);
  }
  EXPECT_EQ(count, 30);
  EXPECT_TRUE(BecomesFree());
}

}  // namespace
}  // namespace holdfast::testing::readers_test
