// Threads that are woken together.
#include "net/sleepers.h"

#include "net/suite.h"

namespace holdfast::testing::sleepers_test {
namespace {

using net::Sleepers;

TEST(SleepersTest, ARoundWakesExactlyItsThreads) {
  constexpr int kThreads = 70;  // More than two futexes hold.
  Sleepers sleepers;
  std::vector<Sleepers::Place> places;
  std::atomic<int> woken = 0;
  std::vector<std::jthread> threads;
  for (int i = 0; i < kThreads; ++i) {
    places.push_back(sleepers.Enter());
    threads.emplace_back([&woken, place = places.back()] {
      EXPECT_TRUE(place.SleepUntil(Sleepers::Clock::time_point::max()));
      ++woken;
    });
  }
  Sleepers::Round round;
  for (int i = 0; i < kThreads; i += 2) round.Add(places[i]);
  round.Wake();
  EXPECT_TRUE(Eventually([&] { return woken == kThreads / 2; }));
  for (int i = 0; i < kThreads; ++i) EXPECT_EQ(places[i].is_woken(), i % 2 == 0) << i;

  for (int i = 1; i < kThreads; i += 2) round.Add(places[i]);
  round.Wake();
  threads.clear();
  EXPECT_EQ(woken, kThreads);
}

TEST(SleepersTest, APlaceThatIsTakenAgainSleepsUntilItsDeadline) {
  Sleepers sleepers;
  const Sleepers::Place first = sleepers.Enter();
  Sleepers::Round round;
  round.Add(first);
  round.Wake();
  Sleepers::Leave(first);

  const auto deadline = Sleepers::Clock::now() + std::chrono::milliseconds(2);
  EXPECT_FALSE(sleepers.Enter().SleepUntil(deadline));
  EXPECT_GE(Sleepers::Clock::now(), deadline);
}

}  // namespace
}  // namespace holdfast::testing::sleepers_test
