// The statistics of several engines as one.
#include "core/suite.h"
#include "lock/core/engine/report.h"

namespace holdfast::core::stats_sum_test {
namespace {

constexpr std::size_t kCounters = offsetof(Stats, acquire) / sizeof(std::uint64_t);

std::vector<std::uint64_t> CountersOf(const Stats& stats) {
  std::vector<std::uint64_t> counters(kCounters);
  std::memcpy(counters.data(), static_cast<const void*>(&stats), kCounters * sizeof(std::uint64_t));
  return counters;
}

// Each counter has a value of its own.
Stats Numbered(std::uint64_t first) {
  std::vector<std::uint64_t> counters(kCounters);
  for (std::uint64_t& counter : counters) counter = first++;
  Stats stats;
  std::memcpy(static_cast<void*>(&stats), counters.data(), kCounters * sizeof(std::uint64_t));
  return stats;
}

Histogram HistogramOf(nanoseconds duration) {
  Histogram histogram;
  histogram.Record(duration);
  return histogram;
}

TEST(StatsSumTest, EveryCounterIsAdded) {
  StatsSum sum;
  sum.Add(Numbered(1), {}, {}, {}, {});
  sum.Add(Numbered(1'000), {}, {}, {}, {});
  std::vector<std::uint64_t> expected;
  for (std::uint64_t i = 0; i < kCounters; ++i) expected.push_back(1'001 + 2 * i);
  EXPECT_EQ(CountersOf(sum.Total()), expected);
}

TEST(StatsSumTest, LatenciesAreOfAllOfThemTogether) {
  StatsSum sum;
  sum.Add({}, HistogramOf(1ms), HistogramOf(2ms), HistogramOf(3ms), HistogramOf(4ms));
  sum.Add({}, HistogramOf(5ms), {}, {}, {});
  const Stats total = sum.Total();
  EXPECT_EQ(total.acquire.count, 2U);
  EXPECT_EQ(total.acquire.sum, 6ms);
  EXPECT_EQ(total.acquire.max, 5ms);
  EXPECT_EQ(total.extend.max, 2ms);
  EXPECT_EQ(total.release.max, 3ms);
  EXPECT_EQ(total.queue_wait.max, 4ms);
}

TEST(StatsSumTest, PositionAndLengthAreThoseOfTheWorstQueue) {
  StatsSum sum;
  sum.Add({.queued = 1, .queue_position = 5, .queue_length = 6}, {}, {}, {}, {});
  sum.Add({.queued = 2, .queue_position = 3, .queue_length = 9}, {}, {}, {}, {});
  EXPECT_EQ(sum.Total().queued, 3U);
  EXPECT_EQ(sum.Total().queue_position, 5U);
  EXPECT_EQ(sum.Total().queue_length, 9U);
}

TEST(StatsSumTest, TheQuorumIsThatOfTheWorstGroup) {
  StatsSum sum;
  for (const std::uint64_t voting : {3, 0, 2}) {
    sum.Add({.nodes = 3, .nodes_voting = voting, .quorum = 2, .per_node = {{.ups = voting}}}, {},
            {}, {}, {});
  }
  const Stats total = sum.Total();
  EXPECT_TRUE(total.nodes == 3 && total.nodes_voting == 0 && total.quorum == 2);
  EXPECT_EQ(total.per_node.at(2).ups, 2U);
}

}  // namespace
}  // namespace holdfast::core::stats_sum_test
