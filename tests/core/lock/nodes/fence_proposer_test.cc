// The fencing tokens that one client proposes.
#include "lock/core/nodes/fence_proposer.h"

#include "core/suite.h"

namespace holdfast::core::fence_proposer_test {
namespace {

constexpr std::int64_t kStartUs = 1'800'000'000'000'000;

class FenceProposerTest : public ::testing::Test, public WallClock {
 protected:
  std::int64_t UnixMicros() override { return clock_us_; }

  // Each attempt has its own moment, although the wall clock stands still.
  std::int64_t ProposeAgain() {
    now_ += nanoseconds(1);
    return proposer_.ProposeForAttempt(now_);
  }

  std::int64_t clock_us_ = kStartUs;
  TimePoint now_{1000s};
  FenceProposer proposer_{true, *this};
};

TEST_F(FenceProposerTest, AttemptsWithinOneMicrosecondProposeRisingTokens) {
  for (int i = 0; i < 100; ++i) EXPECT_EQ(ProposeAgain(), kStartUs + i);
  clock_us_ += 1'000;
  EXPECT_EQ(ProposeAgain(), clock_us_);
}

TEST_F(FenceProposerTest, TheyAlsoRiseIfOtherClientsAreAnHourAhead) {
  const std::int64_t counter = kStartUs + 3'600'000'000;
  proposer_.ObserveCounter(counter);
  for (int i = 1; i < 100; ++i) EXPECT_EQ(ProposeAgain(), counter + i);
}

TEST_F(FenceProposerTest, AProposalOfAClockThatWasFarAheadIsForgotten) {
  clock_us_ += 2 * 86'400'000'000;
  ProposeAgain();
  clock_us_ = kStartUs;
  EXPECT_EQ(ProposeAgain(), kStartUs);
}

}  // namespace
}  // namespace holdfast::core::fence_proposer_test
