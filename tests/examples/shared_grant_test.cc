// The example docs/examples/cpp/shared_grant.h. Each client stands for a process.
#include "shared_grant.h"

#include <future>
#include <map>

#include "support/clients.h"
#include "support/eventually.h"
#include "support/status_matchers.h"

namespace holdfast::testing {
namespace {

class SharedGrantTest : public ::testing::Test {
 protected:
  using Section = std::function<void(const Held&)>;
  using Result = std::future<absl::Status>;

  static constexpr std::chrono::milliseconds kTtl{6'000};
  static constexpr SharedGrantOptions kOptions = {.ttl = kTtl, .wait = kPatience};

  BlockingClient NewProcess() const {
    return NewClient({.nodes = {server_.url()}, .max_ttl = kTtl});
  }

  static Result Start(SharedGrant& grant, Section section) {
    return std::async(std::launch::async, &SharedGrant::Run, &grant, std::move(section));
  }

  // Call it in a section. It returns when the new thread waits behind all others.
  Result StartBehind(Section section) {
    const std::size_t before = grant_.waiters();
    Result result = Start(grant_, std::move(section));
    EXPECT_TRUE(Eventually([&] { return grant_.waiters() > before; }));
    return result;
  }

  // Returns a section that appends its fencing token to `fences_`.
  Section RecordFence() {
    return [this](const Held& held) { fences_.push_back(held.fence()); };
  }

  absl::Status TryLock() const { return other_.Acquire("a", {.ttl = kTtl}).status(); }

  RedisServer server_;
  const BlockingClient other_ = NewProcess();
  SharedGrant grant_{NewProcess(), "a", kOptions};
  std::vector<std::uint64_t> fences_;
};

TEST_F(SharedGrantTest, SixteenSectionsShareAGrantAndThenAnotherProcessGetsItsTurn) {
  SharedGrant other_grant(other_, "a", kOptions);
  std::vector<Result> results;
  const auto first = [&](const Held& held) {
    fences_.push_back(held.fence());
    for (int i = 0; i < 19; ++i) results.push_back(StartBehind(RecordFence()));
    results.push_back(Start(other_grant, RecordFence()));
    EXPECT_TRUE(Eventually([&] { return other_.Inspect("a")->nodes[0].queue_length > 0; }));
  };
  EXPECT_THAT(grant_.Run(first), IsOk());
  for (Result& result : results) EXPECT_THAT(result.get(), IsOk());

  std::map<std::uint64_t, int> sections_by_fence;
  for (const std::uint64_t fence : fences_) ++sections_by_fence[fence];
  using ::testing::_, ::testing::Pair;
  EXPECT_THAT(sections_by_fence, ElementsAre(Pair(_, 16), Pair(_, 1), Pair(_, 4)));
  EXPECT_TRUE(std::ranges::is_sorted(fences_));
  EXPECT_THAT(TryLock(), IsOk());
}

TEST_F(SharedGrantTest, TheLockIsExtendedDuringALongSection) {
  const auto section = [&](const Held& held) {
    const auto expiry = std::chrono::steady_clock::now() + kTtl;
    EXPECT_TRUE(Eventually([&] { return std::chrono::steady_clock::now() > expiry; }));
    EXPECT_FALSE(held.lost().stop_requested());
    EXPECT_TRUE(IsHeldByOther(TryLock()));
  };
  EXPECT_THAT(grant_.Run(section), IsOk());
}

TEST_F(SharedGrantTest, AnExceptionReachesItsCallerAndTheNextThreadGoesOn) {
  Result next;
  const auto throwing = [&](const Held& /*held*/) {
    next = StartBehind(RecordFence());
    throw std::runtime_error("failed");
  };
  EXPECT_THROW(grant_.Run(throwing).IgnoreError(), std::runtime_error);
  EXPECT_THAT(next.get(), IsOk());
  EXPECT_THAT(TryLock(), IsOk());
}

TEST_F(SharedGrantTest, ABrokenLockIsReportedAndTheNextThreadWaitsForTheNewHolder) {
  std::optional<BlockingLock> new_holder;
  Result next;
  const auto broken = [&](const Held& held) {
    next = StartBehind(RecordFence());
    EXPECT_THAT(other_.Break(other_.PrepareBreak("a").value()), IsOk());
    new_holder = other_.Acquire("a", {.ttl = kTtl, .wait = kPatience, .auto_extend = true}).value();
    EXPECT_TRUE(Eventually([&] { return held.lost().stop_requested(); }));
  };
  EXPECT_TRUE(IsLost(grant_.Run(broken)));
  EXPECT_TRUE(Eventually([&] { return other_.Inspect("a")->nodes[0].queue_length > 0; }));
  EXPECT_THAT(fences_, IsEmpty());
  const std::uint64_t fence_of_new_holder = new_holder->fence();
  EXPECT_THAT(new_holder->Release(), IsOk());
  EXPECT_THAT(next.get(), IsOk());
  EXPECT_THAT(fences_, ElementsAre(::testing::Gt(fence_of_new_holder)));
}

TEST_F(SharedGrantTest, TheEndOfAGrantReportsABreakThatWasNotNoticedBefore) {
  const auto broken = [&](const Held& /*held*/) {
    EXPECT_THAT(other_.Break(other_.PrepareBreak("a").value()), IsOk());
  };
  EXPECT_TRUE(IsLost(grant_.Run(broken)));
}

TEST_F(SharedGrantTest, ASectionDoesNotRunWithoutTheLock) {
  const BlockingLock held =
      other_.Acquire("a", {.ttl = kTtl, .wait = kPatience, .auto_extend = true}).value();
  SharedGrant impatient(other_, "a", {.ttl = kTtl, .wait = std::chrono::milliseconds(0)});
  EXPECT_TRUE(IsHeldByOther(impatient.Run(RecordFence())));
  EXPECT_THAT(fences_, IsEmpty());
}

TEST_F(SharedGrantTest, TheWaitAlsoEndsBehindAnotherThread) {
  SharedGrant grant(NewProcess(), "a", {.ttl = kTtl, .wait = std::chrono::seconds(2)});
  const auto outlasts_the_wait = [&](const Held& /*held*/) {
    EXPECT_TRUE(IsHeldByOther(Start(grant, RecordFence()).get()));
  };
  EXPECT_THAT(grant.Run(outlasts_the_wait), IsOk());
  EXPECT_THAT(fences_, IsEmpty());
  EXPECT_THAT(TryLock(), IsOk());
}

TEST_F(SharedGrantTest, NoSectionsOverlapWhileTheServerRestartsWithAndWithoutItsData) {
  SharedGrant other_grant(other_, "a", kOptions);
  std::atomic<int> inside = 0;
  std::atomic<int> overlaps = 0;
  std::atomic<int> sections = 0;
  const auto section = [&](const Held& /*held*/) {
    if (++inside > 1) ++overlaps;
    std::this_thread::sleep_for(std::chrono::microseconds(200));
    --inside;
    ++sections;
  };
  const auto keep_running = [&](const std::stop_token& stop, SharedGrant* grant) {
    while (!stop.stop_requested()) grant->Run(section).IgnoreError();
  };
  const auto makes_progress = [&] {
    const int before = sections;
    return Eventually([&] { return sections > before + 200; });
  };

  std::vector<std::jthread> threads;
  for (int i = 0; i < 16; ++i) {
    threads.emplace_back(keep_running, &grant_);
    threads.emplace_back(keep_running, &other_grant);
  }
  EXPECT_TRUE(makes_progress());
  server_.Kill();
  server_.Restart();
  EXPECT_TRUE(makes_progress());
  server_.Kill();
  server_.RestartEmpty();
  EXPECT_TRUE(makes_progress());
  threads.clear();
  EXPECT_EQ(overlaps, 0);
}

}  // namespace
}  // namespace holdfast::testing
