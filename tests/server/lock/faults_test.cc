// Real servers that were killed or are stopped.
#include "server/suite.h"

namespace holdfast::testing::faults_test {
namespace {

enum class Fault { kKilled, kStopped };

struct Case {
  int nodes;
  int faulty;
  Fault fault;
};
std::ostream& operator<<(std::ostream& os, const Case& c) {
  return os << c.faulty << "Of" << c.nodes << (c.fault == Fault::kKilled ? "Killed" : "Stopped");
}

class FaultTest : public ::testing::TestWithParam<Case> {
 protected:
  void Break() {
    for (int i = 0; i < GetParam().faulty; ++i) {
      GetParam().fault == Fault::kKilled ? nodes_[i].Kill() : nodes_[i].Stop();
    }
  }

  // The timeout exceeds kSoon, so a call that waits for a broken node fails the test.
  static constexpr milliseconds kCommandTimeout = 8s;
  static constexpr milliseconds kSoon = kCommandTimeout / 2;

  Nodes nodes_{GetParam().nodes};
  ClientOptions options_{.nodes = nodes_.urls(),
                         .connect_timeout = kCommandTimeout,
                         .command_timeout = kCommandTimeout};
};

class MinorityTest : public FaultTest {};
INSTANTIATE_TEST_SUITE_P(Faults, MinorityTest,
                         ::testing::Values(Case{3, 1, Fault::kKilled}, Case{5, 2, Fault::kKilled},
                                           Case{3, 1, Fault::kStopped},
                                           Case{5, 2, Fault::kStopped}),
                         ::testing::PrintToStringParamName());

void ExpectQuickRoundTrip(const BlockingClient& client, milliseconds soon) {
  EXPECT_THAT(TimeOf([&] {
                auto lock = client.Acquire("a");
                ASSERT_THAT(lock, IsOk());
                EXPECT_THAT(lock->Extend(20s), IsOk());
                EXPECT_GT(lock->valid_for(), 10s);
                EXPECT_THAT(lock->Release(), IsOk());
              }),
              Lt(soon));
}

// Some clients throw at the first dead server and leave keys behind, and wait for a hung one.
TEST_P(MinorityTest, CostsAConnectedClientNothingButItsVotes) {
  const BlockingClient client = NewClient(options_);
  Break();
  for (int round = 0; round < 3; ++round) ExpectQuickRoundTrip(client, kSoon);
}

TEST_P(MinorityTest, CostsANewClientNothingButItsVotes) {
  Break();
  ExpectQuickRoundTrip(NewClient(options_, kNoWait), kSoon);
}

TEST_P(MinorityTest, MayBreakWhileTheLockIsHeld) {
  const BlockingClient client = NewClient(options_);
  auto lock = client.Acquire("a");
  ASSERT_THAT(lock, IsOk());
  Break();
  EXPECT_THAT(TimeOf([&] {
                EXPECT_THAT(lock->Extend(20s), IsOk());
                EXPECT_THAT(lock->Release(), IsOk());
              }),
              Lt(kSoon));
}

class MajorityTest : public FaultTest {
 protected:
  // Every broken node has its say, and the text names it.
  void ExpectNamesTheNodes(const absl::Status& status) {
    const auto failure = GetFailure(status);
    ASSERT_TRUE(failure.has_value()) << status;
    ASSERT_EQ(failure->votes.size(), nodes_.size());
    for (int i = 0; i < GetParam().nodes; ++i) {
      EXPECT_EQ(failure->votes[i].node, nodes_[i].address());
      if (i >= GetParam().faulty) continue;
      EXPECT_THAT(failure->votes[i].vote, ::testing::AnyOf(Vote::kDown, Vote::kNoAnswer));
      EXPECT_NE(failure->votes[i].reason, "") << nodes_[i].address();
      EXPECT_THAT(std::string(status.message()), HasSubstr(nodes_[i].address()));
    }
  }
};
INSTANTIATE_TEST_SUITE_P(Faults, MajorityTest,
                         ::testing::Values(Case{3, 2, Fault::kKilled}, Case{3, 2, Fault::kStopped},
                                           Case{5, 3, Fault::kStopped},
                                           Case{1, 1, Fault::kStopped}),
                         ::testing::PrintToStringParamName());

TEST_P(MajorityTest, EndsAConnectedClientsAttemptWithTheReasons) {
  options_.command_timeout = 500ms;
  const BlockingClient client = NewClient(options_);
  Break();
  EXPECT_THAT(TimeOf([&] {
                const auto lock = client.Acquire("a");
                ASSERT_THAT(lock, FailsAs(IsNoQuorum));
                ExpectNamesTheNodes(lock.status());
              }),
              Lt(kCommandTimeout));
}

TEST_P(MajorityTest, EndsANewClientsAttemptWithTheReasons) {
  options_.command_timeout = 500ms;
  options_.connect_timeout = 500ms;
  Break();
  EXPECT_THAT(TimeOf([&] {
                const auto lock = NewClient(options_, kNoWait).Acquire("a");
                ASSERT_THAT(lock, FailsAs(IsNoQuorum));
                ExpectNamesTheNodes(lock.status());
              }),
              Lt(kCommandTimeout));
}

// Another library was seen to take 1857 ms for a 1000 ms wait.
TEST_P(MajorityTest, WaitBoundsTheWholeCall) {
  const BlockingClient client = NewClient(options_);
  Break();
  constexpr auto kWait = 2000ms;
  EXPECT_THAT(TimeOf([&] { EXPECT_THAT(client.Acquire("a", {.wait = kWait}), Not(IsOk())); }),
              Lt(kWait * 1857 / 1000));
}

TEST_P(MajorityTest, LeavesTheLockHeldAsLongAsItWasWhenItCannotBeExtended) {
  options_.command_timeout = 500ms;
  const BlockingClient client = NewClient(options_);
  auto lock = client.Acquire("a", {.ttl = 20s});
  ASSERT_THAT(lock, IsOk());
  Break();
  const absl::Status extended = lock->Extend(30s);
  EXPECT_FALSE(extended.ok());
  EXPECT_FALSE(IsLost(extended)) << extended;
  EXPECT_GT(lock->valid_for(), 0s);
  EXPECT_FALSE(lock->lost().stop_requested());
  EXPECT_THAT(TimeOf([&] { EXPECT_THAT(lock->Release(), FailsAs(IsNoQuorum)); }),
              Lt(kCommandTimeout));
}

TEST(ForgetfulPolicy, TakesMoreThanAMajority) {
  Nodes nodes(3);
  const BlockingClient strict = NewClient({.nodes = nodes.urls(), .tolerate_forgetful = 1});
  EXPECT_THAT(strict.Acquire("a"), IsOk());
  nodes[0].Kill();
  EXPECT_THAT(strict.Acquire("a"), FailsAs(IsNoQuorum));
}

// With half of the nodes gone there is no quorum, and nothing to wait for.
TEST(HalfOfTheNodes, KilledEndsAtOnce) {
  for (const int count : {2, 4}) {
    Nodes nodes(count);
    const BlockingClient client = NewClient({.nodes = nodes.urls(), .command_timeout = 8s});
    for (int i = 0; i < count / 2; ++i) nodes[i].Kill();
    EXPECT_THAT(TimeOf([&] { EXPECT_THAT(client.Acquire("a"), FailsAs(IsNoQuorum)); }), Lt(4s));
    EXPECT_TRUE(nodes.AwaitNoKey("lock:a"));
  }
}

}  // namespace
}  // namespace holdfast::testing::faults_test
