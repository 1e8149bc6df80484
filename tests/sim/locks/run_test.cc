// Tests that a run can be reproduced and shrunk.
#include "sim/locks/digest.h"
#include "sim/locks/shrink.h"
#include "sim/suite.h"

namespace holdfast::core::run_test {
namespace {

std::string TraceOf(const Plan& plan) {
  LuaRunner lua;
  Happenings happenings;
  char* text = nullptr;
  std::size_t size = 0;
  std::FILE* file = open_memstream(&text, &size);
  Simulate(plan, lua, happenings, file);
  fclose(file);
  const std::unique_ptr<char, decltype(&free)> owned(text, &free);
  return {text, size};
}

TEST(RunTest, TheSameSeedGivesTheSameRun) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    ASSERT_EQ(TraceOf({.seed = seed}), TraceOf({.seed = seed})) << seed;
  }
}

TEST(RunTest, AnotherSeedGivesAnother) { EXPECT_NE(TraceOf({.seed = 1}), TraceOf({.seed = 2})); }

std::uint64_t DigestOf(Plan plan) {
  LuaRunner lua;
  Happenings happenings;
  Digest digest;
  plan.digest = &digest;
  Simulate(plan, lua, happenings);
  return digest.value();
}

TEST(RunTest, TheDigestChangesOnlyWithTheRun) {
  EXPECT_EQ(DigestOf({.seed = 1}), DigestOf({.seed = 1}));
  EXPECT_NE(DigestOf({.seed = 1}), DigestOf({.seed = 2}));
  EXPECT_NE(DigestOf({.seed = 1}), DigestOf({.seed = 1, .quick_network = true}));
}

// A seed that exposes a known bug. Changing the simulator changes each seed's run, so remove seeds
// that no longer expose their bugs. Most bugs also have a core test.
struct Regression {
  std::uint64_t seed;
  const char* bug;
};
constexpr Regression kRegressions[] = {
    {13889424291041328,
     "a release counted as confirmed by when its answer was heard, not by when it was sent"},
    {50620974596361178, "a release ended well after the loss was due, and may have been told"},
    {16849503, "a server counted twice that was started again between two of its names' answers"},
    {2000940, "a writer that lost its subscriptions for a moment kept readers from a free lock"},
    {27021677, "a caller paused although its subscriptions had come during its attempt"},
    {26003931, "of the grants to places that were left behind, only the first was released"},
    {47601822571044569,
     "a permit that was copied from a server with another clock counted as free"},
    {156040, "a check allowed no wait for a reconnect to an attempt that rule 16 had replaced"},
    {5086211, "a check expected acquire_all to undo its first lock on a node that refuses DEL"},
};

TEST(RunTest, BugsThatWereFoundAreGone) {
  for (const auto& [seed, bug] : kRegressions) {
    LuaRunner lua;
    Happenings happenings;
    EXPECT_TRUE(Simulate({.seed = seed}, lua, happenings, nullptr).good()) << seed << ": " << bug;
  }
}

constexpr Regression kKeptRegressions[] = {
    {90, "all nodes got the deadline of a release by the first node's clock"},
    {16777455, "a worker was told of a loss because its repeated proof took too long"},
    {33554493, "a finish that a node had refused was repeated long after its deadline"},
    {340075913152133, "a check blamed a failed call for the repeated extension of an earlier lock"},
};

TEST(RunTest, BugsOfKeptLocksAreGone) {
  for (const auto& [seed, bug] : kKeptRegressions) {
    LuaRunner lua;
    Happenings happenings;
    EXPECT_TRUE(SimulateKeptLocks({.seed = seed}, lua, happenings).good()) << seed << ": " << bug;
  }
}

TEST(RunTest, AFaultCanBeLeftOut) {
  const Plan plan = {.seed = 1};
  ASSERT_THAT(TraceOf(plan), HasSubstr("fault 2 "));
  const std::string trace = TraceOf({.seed = 1, .without = {2}});
  EXPECT_THAT(trace, HasSubstr("fault 1 "));
  EXPECT_THAT(trace, Not(HasSubstr("fault 2 ")));
}

// Stands in for a simulation: it finds something while the faults 3 and 5 are there, and the
// trouble lasts for 40 ms.
Outcome Pretend(const Plan& plan) {
  const milliseconds trouble = plan.length.value_or(milliseconds(900));
  Outcome outcome = {.trouble = trouble, .faults = 8};
  const bool bad =
      trouble >= milliseconds(40) && !plan.without.contains(3) && !plan.without.contains(5);
  if (bad) outcome.checker = "tokens";
  return outcome;
}

TEST(ShrinkTest, LeavesWhatItTakes) {
  const Plan smallest = Shrink({.seed = 7}, Pretend);
  EXPECT_FALSE(Pretend(smallest).good());
  EXPECT_EQ(OptionsOf(smallest), "--seed 7 --length 40 --without 1-2,4,6-8 --quick-network");
}

TEST(ShrinkTest, ReadsTheNumbersThatItWrites) {
  std::set<int> numbers;
  EXPECT_TRUE(ReadNumbers("1-2,4,6-8", numbers));
  EXPECT_EQ(numbers, (std::set<int>{1, 2, 4, 6, 7, 8}));
  for (const char* text : {"", "x", "0", "3-1", "1-", "1,,2", "1-2-3"}) {
    std::set<int> none;
    EXPECT_FALSE(ReadNumbers(text, none)) << text;
  }
}

}  // namespace
}  // namespace holdfast::core::run_test
