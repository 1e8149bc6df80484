// The shadows of locks with many readers or permits (docs/internals/eviction.md, E14).
#include "absl/strings/str_split.h"
#include "core/seed.h"
#include "scripts/scripts.h"
#include "server/lock/eviction/evicting_server.h"
#include "sim/random.h"

namespace holdfast::testing::eviction::pages_test {
namespace {

constexpr int kPermits = 250;
constexpr std::size_t kNonceLength = 32;
constexpr AcquireOptions kPermit = {.ttl = 30s, .max_holders = kPermits};

class PagesTest : public EvictionTest {
 protected:
  void Hold(int count, const AcquireOptions& options = kPermit) {
    for (int i = 0; i < count; ++i) holders_.push_back(alice_.Acquire("a", options).value());
  }
  // Returns the fields and values of the lock's hash, in sorted order.
  std::vector<std::string> Content() {
    std::vector<std::string> lines = absl::StrSplit(server().Command({"HGETALL", "lock:a"}), '\n');
    std::ranges::sort(lines);
    return lines;
  }
  void ExpectToSurviveEviction() {
    const std::vector<std::string> before = Content();
    Evict(server());
    EXPECT_TRUE(IsHeldByOther(bob_.Acquire("a").status()));
    EXPECT_EQ(Content(), before);
  }
  std::int64_t BytesOfCycle() {
    const auto file_size = [&] {
      const std::string info = server().Command({"INFO", "persistence"});
      const std::string_view label = "aof_current_size:";
      return std::stoll(info.substr(info.find(label) + label.size()));
    };
    constexpr int kCycles = 50;
    const std::int64_t before = file_size();
    for (int i = 0; i < kCycles; ++i) EXPECT_THAT(bob_.Acquire("a", kPermit)->Release(), IsOk());
    return (file_size() - before) / kCycles;
  }

  std::vector<BlockingLock> holders_;
};

TEST_F(PagesTest, APermitWritesLittleMoreBeside200OthersThanBeside10) {
  Hold(10);
  const std::int64_t beside_few = BytesOfCycle();
  Hold(190);
  const int reads_of_all_holders = server().CallsOf("hgetall");
  EXPECT_LT(BytesOfCycle(), 2 * beside_few);
  EXPECT_EQ(server().CallsOf("hgetall"), reads_of_all_holders);
}

TEST_F(PagesTest, EachChangeSurvivesAnEviction) {
  core::Random random(core::TestSeed());
  SCOPED_TRACE(core::SeedText(core::TestSeed()));
  Hold(40);
  for (int step = 0; step < 200; ++step) {
    const auto holder = holders_.begin() + random.Below(std::ssize(holders_));
    if (random.Chance(30) || holders_.size() == 1) {
      Hold(1);
    } else if (random.Chance(30)) {
      ASSERT_THAT(holder->Extend(30s), IsOk());
    } else {
      ASSERT_THAT(holder->Release(), IsOk());
      holders_.erase(holder);
    }
    if (random.Chance(20)) ExpectToSurviveEviction();
  }
}

TEST_F(PagesTest, InspectSeesEvictedHoldersAndBreakRemovesThem) {
  Hold(30, kReader);
  Evict(server());
  EXPECT_EQ(bob_.Inspect("a").value().verdict.holders, 30);
  EXPECT_TRUE(bob_.Break(bob_.PrepareBreak("a").value()).value().removed);
  Hold(9, kReader);
  ExpectToSurviveEviction();
  EXPECT_EQ(bob_.Inspect("a").value().verdict.holders, 9);
}

TEST_F(PagesTest, HoldersAreListedAgainOnceThereAre256) {
  Hold(257, kReader);
  ASSERT_THAT(holders_.front().Release(), IsOk());
  ExpectToSurviveEviction();
}

TEST_F(PagesTest, AReleaseWithoutAWrapperIsNoticedByTheNextCall) {
  Hold(20, kReader);
  const std::string nonce = holders_.back().Detach().substr(0, kNonceLength);
  ASSERT_EQ(server().Command({"EVAL",   core::kShareReleaseScript.Text(),
                              "3",      kGuard,
                              "lock:a", "holdfast:fence:lock:a",
                              "0",      "0",
                              "",       "",
                              "1000",   "old",
                              "1",      nonce,
                              "0",      "0",
                              "0",      "",
                              "0",      "0"}),
            "-1");
  Hold(1, kReader);
  ExpectToSurviveEviction();
}

TEST_F(PagesTest, OneCallWritesAllPagesOfEightLocks) {
  std::vector<std::string> names;
  for (int i = 0; i < 8; ++i) names.push_back(absl::StrCat("name", i));
  for (int i = 0; i < 257; ++i) holders_.push_back(alice_.Acquire(names, kReader).value());
  ASSERT_THAT(holders_.front().Release(), IsOk());
  Evict(server());
  EXPECT_THAT(holders_.back().Extend(30s), IsOk());
}

TEST_F(PagesTest, ReadersOfManyNamesGetNoPages) {
  const std::vector<std::string> names = {"1", "2", "3", "4", "5", "6", "7", "8", "9"};
  for (int i = 0; i < 20; ++i) holders_.push_back(alice_.Acquire(names, kReader).value());
  EXPECT_EQ(Counts(), "256:9");
}

}  // namespace
}  // namespace holdfast::testing::eviction::pages_test
