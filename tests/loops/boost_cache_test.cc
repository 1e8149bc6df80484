// BoostCache: the forms of a computation, executors, cancellation and lifetimes.
#include <expected>

#include "loops/boost_fixture.h"

namespace holdfast::testing::boost_test {
namespace {

using Cached = absl::StatusOr<std::string>;

class BoostCacheTest : public BoostTest {
 protected:
  BoostCache Pages() { return {loop_->get_executor(), *cache_}; }

  template <class Compute>
  Cached Get(Compute compute) {
    auto value = Pages().GetOrCompute("a", {.wait = kLongWait}, std::move(compute), io::use_future);
    RunLoop();
    return Await(std::move(value));
  }

  static io::awaitable<std::string> Render() {
    co_await Pause(1ms);
    co_return "page";
  }

  std::optional<BlockingCache> cache_ = BlockingCache::Create(*client_).value();
};

io::awaitable<Cached> GetInCoroutine(BoostCache pages) {
  auto render = [text = std::string(40, 'p')]() -> io::awaitable<Cached> {
    co_await Pause(1ms);
    co_return text;
  };
  co_return co_await pages.GetOrCompute("a", {}, render, io::use_awaitable);
}

TEST_F(BoostCacheTest, ACoroutineComputesOnlyAMissingValue) {
  EXPECT_EQ(Run(GetInCoroutine(Pages())).value(), std::string(40, 'p'));
  EXPECT_EQ(Get(Render).value(), std::string(40, 'p'));
}

TEST_F(BoostCacheTest, AFunctionWithACallbackRunsOnTheExecutorOfTheHandler) {
  const auto strand = io::make_strand(*loop_);
  auto compute = [&, text = std::make_unique<std::string>("page")](BlockingCache::Done done) {
    EXPECT_TRUE(strand.running_in_this_thread());
    done(*text);
  };
  Cached result;
  const auto keep = [&](Cached value) { result = std::move(value); };
  Pages().GetOrCompute("a", {}, std::move(compute), io::bind_executor(strand, keep));
  RunLoop();
  EXPECT_EQ(result.value(), "page");
}

TEST_F(BoostCacheTest, ACoroutineMayReturnAnExpected) {
  using Page = std::expected<std::string, absl::Status>;
  const auto fail = []() -> io::awaitable<Page> {
    co_return std::unexpected(absl::NotFoundError("mine"));
  };
  EXPECT_THAT(Get(fail), StatusIs(absl::StatusCode::kNotFound, "mine"));
  EXPECT_EQ(Get([]() -> io::awaitable<Page> { co_return "page"; }).value(), "page");
}

TEST_F(BoostCacheTest, AnExceptionIsAnErrorAndReleasesTheLock) {
  const auto coroutine = []() -> io::awaitable<std::string> {
    co_await Pause(1ms);
    throw std::runtime_error("mine");
  };
  const auto function = [](BlockingCache::Done) { throw std::runtime_error("mine"); };
  const auto is_mine = StatusIs(absl::StatusCode::kInternal, "the computation threw: mine");
  EXPECT_THAT(Get(coroutine), is_mine);
  EXPECT_THAT(Get(function), is_mine);
  EXPECT_FALSE(IsTaken("compute:a"));
}

TEST_F(BoostCacheTest, AWaitOccupiesNoThreadAndCanBeCancelled) {
  const BlockingLock lock = Hold("compute:a");
  Cached result;
  const auto keep = [&](Cached value) { result = std::move(value); };
  Pages().GetOrCompute("a", {.wait = kLongWait}, Render,
                       io::bind_cancellation_slot(signal_.slot(), keep));
  ASSERT_TRUE(QueueBecomes("compute:a", 1));
  signal_.emit(io::cancellation_type::terminal);
  RunLoop();
  EXPECT_THAT(result, IsCancelled());
}

TEST_F(BoostCacheTest, TheLoopMayBeDestroyedDuringAComputationAndAWait) {
  bool computes = false;
  const auto hang = [&]() -> io::awaitable<std::string> {
    computes = true;
    co_await Pause(kLongWait);
    co_return "never";
  };
  for (int i = 0; i < 3; ++i) {
    Pages().GetOrCompute("a", {.wait = kLongWait, .lock_ttl = 30s}, hang,
                         [pages = Pages()](const Cached&) { ADD_FAILURE() << "completed"; });
  }
  ASSERT_TRUE(RunUntil([&] { return computes; }));
  cache_.reset();  // The handlers have the last copies.
  loop_.reset();
  EXPECT_TRUE(BecomesFree("compute:a"));
}

}  // namespace
}  // namespace holdfast::testing::boost_test
