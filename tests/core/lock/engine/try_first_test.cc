// A call tries a lock before it joins the queue (docs/internals/locks.md, Q5).
#include "core/suite.h"

namespace holdfast::core::try_first_test {
namespace {

constexpr int kNodes = 3;
constexpr int kTicket = 8;  // The index of that argument of `wait`.
constexpr AcquireOptions kWaiting = {.ttl = 10s, .wait = 60s};

// The client has waited for the lock `busy`, and has given up.
class TryFirstTest : public ::testing::Test {
 protected:
  TryFirstTest() {
    h_.Acquire(kWaiting, {"busy"});
    Refuse();
    for (int node = 0; node < kNodes; ++node) h_.engine()->OnListening(node, true, h_.now());
    GiveUp();
  }

  void Refuse() {
    for (int node = 0; node < kNodes; ++node) h_.Busy(node);
  }
  void GiveUp() {
    h_.Cancel();
    h_.AnswerAll("FOREIGN");
  }
  std::string FirstScriptFor(const std::string& name, AcquireOptions options = kWaiting) {
    h_.Acquire(options, {name});
    std::string script = h_.Waiting(0);
    GiveUp();
    return script;
  }

  Connected h_{kNodes};
};

TEST_F(TryFirstTest, AttemptsAndReleasesOfFreeLocksAreJoined) {
  {
    const auto turn = h_.engine();
    h_.Acquire(kWaiting, {"a"});
    h_.Acquire(kWaiting, {"b"});
  }
  ASSERT_EQ(h_.Waiting(0), "acquire acquire");
  EXPECT_EQ(h_.At(0).together, 2U);
  h_.AnswerAll(":1");
  h_.Release(h_.id());
  EXPECT_EQ(h_.Waiting(0), "release");
}

TEST_F(TryFirstTest, AttemptsOfReadersAreJoined) {
  {
    const auto turn = h_.engine();
    h_.Acquire({.wait = 60s, .shared = true}, {"a"});
    h_.Acquire({.wait = 60s, .shared = true}, {"b"});
  }
  EXPECT_EQ(h_.At(0).together, 2U);
}

// One script call treats all its attempts alike, and only those that can queue yield to a queue.
TEST_F(TryFirstTest, ACallThatPollsIsNotJoinedWithOneThatCanQueue) {
  {
    const auto turn = h_.engine();
    h_.Acquire(kWaiting, {"a"});
    h_.Acquire({.ttl = 10s}, {"b"});
  }
  EXPECT_EQ(h_.At(0).together, 1U);
}

TEST_F(TryFirstTest, ARefusedCallQueuesAtOnceWithTheTicketOfItsStart) {
  h_.Acquire(kWaiting, {"busy"});
  const std::string ticket_of_now = h_.At(0).arguments.at(kTicket);
  GiveUp();
  h_.Acquire(kWaiting);
  h_.Freeze(30ms);
  Refuse();
  h_.Advance(0ms);
  ASSERT_EQ(h_.Waiting(0), "release wait");
  EXPECT_EQ(h_.At(0).arguments.back(), "0") << "and does not say that it polls";
  EXPECT_EQ(h_.history().back().arguments.at(kTicket), ticket_of_now);
}

TEST_F(TryFirstTest, ACallWithAVeryShortWaitQueuesToo) {
  h_.Acquire({.wait = 10ms});
  Refuse();
  h_.Advance(0ms);
  EXPECT_EQ(h_.Waiting(0), "release wait");
  h_.Advance(10ms);
  EXPECT_TRUE(IsHeldByOther(h_.status())) << "the error is that of the attempt that was answered";
}

TEST_F(TryFirstTest, ASilentNodeDoesNotKeepASplitVoteFromTheQueue) {
  h_.Acquire(kWaiting);
  h_.Busy(0);
  h_.Advance(10ms);
  EXPECT_EQ(h_.Waiting(0), "") << "the other two may still grant the lock";
  h_.Grant(1);
  h_.Advance(15ms);
  EXPECT_EQ(h_.Waiting(0), "release wait");
}

TEST_F(TryFirstTest, AGrantThatSoonFollowsASplitVoteWins) {
  h_.Acquire(kWaiting);
  h_.Busy(0);
  h_.Grant(1);
  h_.Advance(1ms);
  h_.Grant(2);
  EXPECT_TRUE(h_.acquired());
}

TEST_F(TryFirstTest, AClientWithoutItsSubscriptionsTriesAsAPollerDoes) {
  for (int node = 0; node < kNodes; ++node) h_.engine()->OnListening(node, false, h_.now());
  const auto turn = h_.engine();
  h_.Acquire(kWaiting, {"a"});
  h_.Acquire({.ttl = 10s}, {"b"});
  turn->SendPending(h_.now());
  EXPECT_EQ(h_.At(0).together, 2U);
}

TEST_F(TryFirstTest, ANameThatWasBusyLatelyGoesToTheQueueAtOnce) {
  h_.Advance(4s);
  h_.AnswerAll("OK");
  EXPECT_EQ(FirstScriptFor("busy"), "wait");
  h_.Advance(2s);
  h_.AnswerAll("OK");
  EXPECT_EQ(FirstScriptFor("busy"), "acquire");
}

TEST_F(TryFirstTest, ANameWithAWaiterOfThisClientGoesToTheQueueAtOnce) {
  h_.Acquire(kWaiting, {"busy"});
  for (int node = 0; node < kNodes; ++node) {
    h_.Answer(node, {"BUSY", ":9000", "other:1", ":1", ":1", /*position*/ ":1", ":1"});
  }
  h_.Freeze(6s);
  h_.Acquire(kWaiting, {"busy"});
  EXPECT_EQ(h_.Waiting(0), "wait");
}

TEST_F(TryFirstTest, TheMemoryOfBusyNamesIsBounded) {
  for (int number = 0; number < 1'024; ++number) {
    h_.Acquire(kWaiting, {std::to_string(number)});
    Refuse();
    GiveUp();
  }
  EXPECT_EQ(FirstScriptFor("busy"), "acquire");
  EXPECT_EQ(FirstScriptFor("1023"), "wait");
}

}  // namespace
}  // namespace holdfast::core::try_first_test
