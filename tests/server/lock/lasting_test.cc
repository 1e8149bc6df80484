// A lock that is taken without any option lasts as long as its work.
#include "server/lock/async_runs.h"

namespace holdfast::testing::lasting_test {
namespace {

using LastingLockTest = AsyncRuns;

TEST_F(LastingLockTest, Blocking) {
  BlockingLock lock = NewClient(nodes_).Acquire("a").value();
  EXPECT_TRUE(IsRefusedForThreeTtls(other_, "a"));
  EXPECT_THAT(lock.Release(), IsOk());
}

TEST_F(LastingLockTest, Callbacks) {
  const BlockingClient client = NewClient(nodes_);
  std::promise<absl::StatusOr<BlockingLock>> granted;
  client.StartAcquire("a", {}, {}, [&](auto lock) { granted.set_value(std::move(lock)); });
  BlockingLock lock = granted.get_future().get().value();
  EXPECT_TRUE(IsRefusedForThreeTtls(other_, "a"));
  EXPECT_THAT(lock.Release(), IsOk());
}

TEST_F(LastingLockTest, Asio) {
  Lock lock = Await(client_->Acquire("a", {}, asio::use_future)).value();
  EXPECT_TRUE(IsRefusedForThreeTtls(other_, "a"));
  EXPECT_THAT(Await(lock.Release(asio::use_future)), IsOk());
}

TEST_F(LastingLockTest, TakeOver) {
  const std::string token = other_.Acquire("a").value().Detach();
  BlockingLock lock = NewClient(nodes_).TakeOver("a", token).value();
  EXPECT_TRUE(IsRefusedForThreeTtls(other_, "a"));
  EXPECT_THAT(other_.TakeOver("a", token), FailsAs(IsHeldByOther));
  EXPECT_THAT(lock.Release(), IsOk());
}

}  // namespace
}  // namespace holdfast::testing::lasting_test
