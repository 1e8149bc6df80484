// Engines against each other, on nodes that run the scripts themselves on a model of Redis, under
// random delays, broken connections, clients that sleep or die, drifting and stepping clocks, and
// nodes that forget. (The program `sim` explores more of the same.)
#include "sim/locks/run.h"
#include "sim/suite.h"

namespace holdfast::core::engine_random_test {
namespace {

// A sanitizer makes the runs many times slower. scripts/soak searches for much longer.
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
constexpr int kSchedules = 1'000;
#else
constexpr int kSchedules = 3'000;
#endif

TEST(EngineRandomTest, KeepsItsPromisesWhateverHappens) {
  const std::uint64_t first = std::uint64_t{TestSeed()} << 24;
  LuaRunner lua;
  Happenings seen;
  for (int i = 0; i < kSchedules; ++i) {
    const Outcome outcome = Simulate({.seed = first + i}, lua, seen);
    ASSERT_TRUE(outcome.good()) << outcome.checker << ": " << outcome.text << "; sim --seed "
                                << first + i;
  }
  constexpr std::uint64_t n = kSchedules;
  EXPECT_GT(seen.acquired, n);
  EXPECT_GT(seen.several, n / 20);
  EXPECT_GT(seen.refused, n);
  EXPECT_GT(seen.extended, n / 4);
  EXPECT_GT(seen.kept, n / 4);
  EXPECT_GT(seen.finalised, n / 4);
  EXPECT_GT(seen.lost, n / 20);
  EXPECT_GT(seen.released, n / 4);
  EXPECT_GT(seen.compared, 20 * seen.unknown);
  EXPECT_GT(seen.forgot(), 3 * seen.histories_lost);
  EXPECT_GT(seen.histories, n / 4);
  EXPECT_GT(seen.judged_on_nodes, n);
  EXPECT_GT(seen.writes, n / 4);
  EXPECT_GT(seen.late_writes, n / 100);
  EXPECT_GT(seen.readers, n / 10);
  EXPECT_GT(seen.permits, n / 10);
  EXPECT_GT(seen.repaired, n / 100);
  // The rest is too rare for a short search.
  if (kSchedules < 3'000) return;
  EXPECT_GT(seen.downgraded, n / 200);
  EXPECT_GT(seen.resized, n / 200);
  EXPECT_GT(seen.passed_on, n / 200);
  EXPECT_GT(seen.turns, n / 50);
  EXPECT_GT(seen.repairs_refused, 0U);
  EXPECT_GT(seen.rolled, 0U);
  EXPECT_GT(seen.broken, 0U);
  // The rarest fault occurs once in 250 schedules.
  for (int i = 0; i < kFaults; ++i) {
    EXPECT_GT(seen.faults[static_cast<Fault>(i)], 0U) << NameOf(static_cast<Fault>(i));
  }
}

}  // namespace
}  // namespace holdfast::core::engine_random_test
