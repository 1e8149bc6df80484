// Functions that run on the machine that leads.
#include "server/suite.h"

namespace holdfast::testing::leader_test {
namespace {

class LeaderTest : public ::testing::Test {
 protected:
  Nodes nodes_{3};
  BlockingClient client_ = NewClient(nodes_, "alice");
  BlockingClient other_ = NewClient(nodes_, "bob");
};

TEST_F(LeaderTest, OneLeadsAndTheNextFollowsWhenItStops) {
  Leader first(client_, "office"), second(other_, "office");
  const auto lead = [](const Term& term) {
    while (!term.stop().stop_requested()) Yield();
  };
  std::stop_source stop_first, stop_second;
  std::thread one([&] { EXPECT_THAT(first.Run(lead, stop_first.get_token()), IsOk()); });
  ASSERT_TRUE(Eventually([&] { return first.term() > 0; }));
  std::thread two([&] { EXPECT_THAT(second.Run(lead, stop_second.get_token()), IsOk()); });
  const std::uint64_t term = first.term();
  EXPECT_EQ(second.term(), 0U);
  stop_first.request_stop();
  EXPECT_TRUE(Eventually([&] { return second.term() > term; }));
  EXPECT_EQ(first.term(), 0U);
  stop_second.request_stop();
  one.join();
  two.join();
}

TEST_F(LeaderTest, AfterALossItStandsAgain) {
  Leader leader(client_, "office", {.ttl = 3s});
  std::atomic<int> terms = 0;
  std::stop_source stop;
  std::thread thread([&] {
    EXPECT_THAT(leader.Run(
                    [&](const Term& term) {
                      ++terms;
                      while (!term.stop().stop_requested()) Yield();
                    },
                    stop.get_token()),
                IsOk());
  });
  ASSERT_TRUE(Eventually([&] { return terms == 1; }));
  const std::uint64_t first = leader.term();
  for (const auto& node : nodes_) node->Command({"DEL", "lock:office"});
  EXPECT_TRUE(Eventually([&] { return terms == 2 && leader.term() > first; }));
  stop.request_stop();
  thread.join();
}

TEST_F(LeaderTest, TheResultOfAFunctionThatReturnsByItselfIsTheResult) {
  Leader leader(client_, "office");
  EXPECT_THAT(leader.Run([] { return absl::DataLossError("mine"); }),
              StatusIs(absl::StatusCode::kDataLoss));
  EXPECT_THROW(static_cast<void>(leader.Run([] { throw std::runtime_error("mine"); })),
               std::runtime_error);
  EXPECT_EQ(leader.term(), 0U);
  EXPECT_THAT(other_.Acquire("office", {.wait = 5s}), IsOk()) << "the lead was given up";
}

}  // namespace
}  // namespace holdfast::testing::leader_test
