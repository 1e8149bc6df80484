// A wrapper's errors "held", "no quorum", "undecided" and "already run" are never its function's.
#include "holdfast/co_atomize.h"
#include "holdfast/co_leader.h"
#include "holdfast/co_schedule.h"
#include "server/lock/async_runs.h"

namespace holdfast::testing::inner_lock_test {
namespace {

class InnerLockTest : public AsyncRuns {
 protected:
  // `wrap` must run a function that returns its argument.
  static void ExpectOnlyRefusalsWrapped(const std::function<absl::Status(absl::Status)>& wrap) {
    for (const absl::Status& inner :
         {HeldByOtherError("b"), NoQuorumError("b"), UndecidedError("b"), AlreadyRunError("b")}) {
      const absl::Status outer = wrap(inner);
      EXPECT_THAT(outer, StatusIs(absl::StatusCode::kUnknown, HasSubstr("the function has run")));
      EXPECT_FALSE(GetFailure(outer)) << outer;
      EXPECT_EQ(GetInnerLockError(outer), inner);
    }
    for (const absl::Status& own : {LostError("b"), absl::AbortedError("no stock")}) {
      EXPECT_EQ(wrap(own), own);
      EXPECT_EQ(GetInnerLockError(own), std::nullopt);
    }
  }

  std::string NewJob() { return absl::StrCat("job", ++job_count_); }
  static RunOnceOptions Now() {
    return {.instant = floor<std::chrono::milliseconds>(std::chrono::system_clock::now())};
  }

  int job_count_ = 0;
};

absl::Status Same(absl::Status status) { return status; }
asio::awaitable<absl::Status> CoSame(absl::Status status) { co_return status; }

TEST_F(InnerLockTest, Atomize) {
  ExpectOnlyRefusalsWrapped(Atomize(other_, {.channel = "a"}, Same));
  const auto with_value = Atomize(other_, {.channel = "a"},
                                  [](absl::Status error) -> absl::StatusOr<int> { return error; });
  ExpectOnlyRefusalsWrapped([&](absl::Status inner) { return with_value(inner).status(); });
}

TEST_F(InnerLockTest, NestedWrappersKeepTheFirstCause) {
  const auto middle = Atomize(other_, {.channel = "middle"}, Same);
  ExpectOnlyRefusalsWrapped(
      Atomize(other_, {.channel = "outer"}, [&](absl::Status inner) { return middle(inner); }));
}

TEST_F(InnerLockTest, ARealRefusalKeepsItsDetails) {
  const BlockingLock stock = NewClient(nodes_, "carol").Acquire("stock").value();
  const auto reserve = Atomize(other_, {.channel = "stock", .wait = 0ms}, [] {});
  EXPECT_THAT(reserve(), FailsAs(IsHeldByOther));
  const absl::Status placed = Atomize(other_, {.channel = "orders"}, [&] { return reserve(); })();
  EXPECT_EQ(GetFailure(GetInnerLockError(placed).value()).value().holder, "carol");
}

TEST_F(InnerLockTest, RunOnce) {
  ExpectOnlyRefusalsWrapped(
      [&](absl::Status inner) { return RunOnce(other_, NewJob(), Now(), [&] { return inner; }); });
}

TEST_F(InnerLockTest, Coroutines) {
  const auto run = [&](asio::awaitable<absl::Status> call) {
    return Await(asio::co_spawn(client_->get_executor(), std::move(call), asio::use_future));
  };
  const auto atomized = CoAtomize(*client_, {.channel = "a"}, CoSame);
  ExpectOnlyRefusalsWrapped([&](absl::Status inner) { return run(atomized(inner)); });
  ExpectOnlyRefusalsWrapped([&](absl::Status inner) {
    return run(CoRunOnce(*client_, NewJob(), Now(), [&] { return CoSame(inner); }));
  });
}

TEST_F(InnerLockTest, Leaders) {
  ExpectOnlyRefusalsWrapped(
      [&](absl::Status inner) { return Leader(other_, "a").Run([&] { return inner; }); });
  ExpectOnlyRefusalsWrapped([&](absl::Status inner) {
    CoLeader leader(*client_, "a", [&] { return CoSame(inner); });
    return Await(leader.Run(asio::use_future));
  });
}

TEST_F(InnerLockTest, GetOrCompute) {
  const RedisServer server;
  const auto cache = BlockingCache::Create(NewClient({.nodes = {server.url()}}), {}).value();
  ExpectOnlyRefusalsWrapped([&](absl::Status inner) {
    const auto compute = [&]() -> absl::StatusOr<std::string> { return inner; };
    return cache.GetOrCompute("a", {.ttl = 1min}, compute).status();
  });
}

TEST_F(InnerLockTest, TheEventOfAFailedJob) {
  std::promise<absl::Status> failed;
  std::once_flag first;
  Scheduler scheduler(other_, {.on_event = [&](const JobEvent& event) {
                        if (event.kind != JobEvent::Kind::kFailed) return;
                        std::call_once(first, [&] { failed.set_value(event.status); });
                      }});
  ASSERT_THAT(
      scheduler.Add("job", CronTimes::Every(1s).value(), [] { return AlreadyRunError("b"); }),
      IsOk());
  ASSERT_THAT(scheduler.Start(), IsOk());
  EXPECT_EQ(GetInnerLockError(Await(failed.get_future())), AlreadyRunError("b"));
}

}  // namespace
}  // namespace holdfast::testing::inner_lock_test
