// The exclusion check of `holdfast bench` detects violations, which healthy servers never produce.
#include "cli/bench/contest.h"

#include "cli/program.h"

namespace holdfast::testing::contest_test {
namespace {

using cli::Contest;

constexpr Contest::Time kNow(std::chrono::seconds(1));
constexpr Contest::Time kLater(std::chrono::seconds(2));

TEST(BenchContest, AWriterMustBeAlone) {
  Contest contest(0);
  const Contest::Lease reader = {.shared = true, .fence = 5, .until = kLater};
  contest.Enter(reader, kNow);
  const Contest::Entry second = contest.Enter(reader, kNow);
  EXPECT_FALSE(second.overlaps || second.stale_fence);
  contest.Leave(reader, kNow);
  const Contest::Entry writer = contest.Enter({.fence = 5, .until = kLater}, kNow);
  EXPECT_TRUE(writer.overlaps && writer.stale_fence) << "one reader is left";
  const Contest::Entry third = contest.Enter(reader, kNow);
  EXPECT_TRUE(third.overlaps && third.stale_fence);
  const Contest::Entry late = contest.Enter({.fence = 6}, kLater);
  EXPECT_FALSE(late.overlaps || late.stale_fence) << "all leases have ended";
}

TEST(BenchContest, EachSlotIsALock) {
  Contest contest(2);
  contest.Enter({.slot = 1, .fence = 5, .until = kLater}, kNow);
  const Contest::Entry other = contest.Enter({.slot = 2, .fence = 4, .until = kLater}, kNow);
  EXPECT_FALSE(other.overlaps || other.stale_fence);
  EXPECT_TRUE(contest.Enter({.slot = 1, .fence = 5}, kLater).stale_fence);
  for (const int slot : {0, 1, 2, 3}) {
    EXPECT_TRUE(contest.Enter({.slot = slot, .fence = 9}, kNow).overlaps) << slot;
  }
}

}  // namespace
}  // namespace holdfast::testing::contest_test
