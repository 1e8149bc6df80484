// The end of a lock (docs/internals/locks.md, rules 4 and 7).
#include "core/suite.h"

namespace holdfast::core::releases_test {
namespace {

using Leftover = Leftover;

TEST(ReleaseTest, IsDoneWhenAQuorumIsFree) {
  Connected h(5);
  const LeaseId id = h.Hold();
  h.Release(id);
  h.Deleted(0);
  h.Deleted(1);
  EXPECT_FALSE(h.released());
  h.Deleted(2);
  ASSERT_TRUE(h.released());
  EXPECT_TRUE(h.released()->ok());
  h.Deleted(3);
  h.Deleted(4);
  EXPECT_EQ(h.engine()->rounds_in_use(), 0U);
  EXPECT_EQ(h.engine()->leases_in_use(), 0U);
}

TEST(ReleaseTest, OfALockHeldByTheLeastQuorumWorksWhenOneNodeDies) {
  Connected h(5);
  h.Down(3);
  h.Down(4);
  h.Acquire();
  for (const int node : {0, 1, 2}) h.Grant(node);
  h.Down(2);
  h.Release(h.id());
  h.Deleted(0);
  h.Deleted(1);
  ASSERT_TRUE(h.released());
  EXPECT_TRUE(h.released()->ok()) << *h.released();
}

TEST(ReleaseTest, WithoutAQuorumTellsWhoIsMissing) {
  Connected h(3);
  const LeaseId id = h.Hold();
  h.Down(0);
  h.Down(1);
  h.Release(id);
  h.Deleted(2);
  EXPECT_FALSE(h.released()) << "the others may soon be back";
  EXPECT_EQ(h.hurried_until(0), h.now() + 1s);
  h.Advance(1s);
  ASSERT_TRUE(h.released());
  EXPECT_TRUE(IsNoQuorum(*h.released())) << *h.released();
  EXPECT_EQ(h.engine()->leftover(), Leftover::kNothing) << "who waited knows of it";
  h.Up(0);
  EXPECT_EQ(h.Waiting(0), "release") << "told when it is back";
}

// A server may close a connection that has been idle for long.
TEST(ReleaseTest, IsRepeatedOnTheNextConnectionBeforeItsEndIsTold) {
  Connected h(1);
  const LeaseId id = h.Hold();
  h.Release(id);
  h.Down(0, "End of file");
  EXPECT_FALSE(h.released());
  EXPECT_EQ(h.engine()->leftover(), Leftover::kBlockingKeys);
  h.Advance(50ms);
  h.Up(0);
  EXPECT_EQ(h.Waiting(0), "release");
  h.Deleted(0);
  ASSERT_TRUE(h.released());
  EXPECT_TRUE(h.released()->ok()) << *h.released();
  EXPECT_EQ(h.engine()->leftover(), Leftover::kNothing);
}

// The node released the lock, but the connection broke before the reply.
TEST(ReleaseTest, WhoseAnswerWasLostIsNoLossOfTheLock) {
  Connected h(1);
  const LeaseId id = h.Hold();
  h.Release(id);
  h.Down(0);
  h.Up(0);
  h.Absent(0);
  ASSERT_TRUE(h.released());
  EXPECT_TRUE(h.released()->ok()) << *h.released();
}

// Rule 17.
TEST(ReleaseTest, WhoseAnswerWasLostReportsTheLossThatTombstonesProve) {
  Connected h(3);
  h.Release(h.Hold());
  for (const int node : {0, 1}) h.Down(node);
  h.Deleted(2);
  for (const int node : {0, 1}) h.Up(node);
  h.AnswerAll("ENDED");
  ASSERT_TRUE(h.released());
  EXPECT_TRUE(IsLost(*h.released())) << *h.released();
}

TEST(ReleaseTest, RemembersAMissingKeyUnlessAnUnansweredRequestMayHaveDeletedIt) {
  for (const bool is_first_request : {true, false}) {
    Connected h(1);
    h.Release(h.Hold());
    if (!is_first_request) {
      h.Down(0);
      h.Up(0);
    }
    h.AnswerText(0, ":-3");
    h.Down(0);
    h.Up(0);
    h.Absent(0);
    ASSERT_TRUE(h.released());
    EXPECT_EQ(IsLost(*h.released()), is_first_request) << *h.released();
  }
}

TEST(ReleaseTest, ThatHasFoundItsLockIsNotLostByALaterBreak) {
  Connected h(1);
  h.Release(h.Hold());
  h.AnswerText(0, ":-2");
  h.Down(0);
  h.Up(0);
  h.AnswerText(0, "ENDED");
  ASSERT_TRUE(h.released());
  EXPECT_TRUE(h.released()->ok()) << *h.released();
}

// After a fail-over the name leads to another server, which has the lock as well.
TEST(ReleaseTest, IsRepeatedWhereTheServerHasBecomeAReplica) {
  Connected h(1);
  const LeaseId id = h.Hold();
  h.Release(id);
  h.Error(0, "READONLY You can't write against a read only replica.");
  EXPECT_FALSE(h.released());
  h.Down(0);
  h.Up(0);
  h.Deleted(0);
  ASSERT_TRUE(h.released());
  EXPECT_TRUE(h.released()->ok()) << *h.released();
}

TEST(ReleaseTest, DoesNotWaitForNodesThatWereNeverReached) {
  EngineHarness h(1);
  h.Down(0);
  const LeaseId id = h.Attach("00112233445566778899aabbccddeeff");
  h.Release(id);
  ASSERT_TRUE(h.released());
  EXPECT_TRUE(IsNoQuorum(*h.released())) << *h.released();
  EXPECT_EQ(h.engine()->leftover(), Leftover::kNothing);
}

TEST(ReleaseTest, DoesNotWaitForANodeWithoutWhichAQuorumIsFree) {
  Connected h(3);
  const LeaseId id = h.Hold();
  h.Down(0);
  h.Release(id);
  h.Deleted(1);
  h.Absent(2);
  ASSERT_TRUE(h.released());
  EXPECT_TRUE(h.released()->ok()) << *h.released();
  EXPECT_EQ(h.hurried_until(0), kLongAgo);
  EXPECT_EQ(h.engine()->leftover(), Leftover::kHarmlessKeys);
}

TEST(ReleaseTest, OfALockThatWasTakenAwayIsLost) {
  Connected h(3);
  const LeaseId id = h.Hold();
  h.Release(id);
  h.Deleted(0);
  h.Absent(1);
  h.AnswerText(2, "FOREIGN");
  ASSERT_TRUE(h.released());
  EXPECT_TRUE(IsLost(*h.released())) << *h.released();
}

TEST(ReleaseTest, OfAnExpiredLockAnswersAtOnceAndAsksNobody) {
  Connected h(3);
  const LeaseId id = h.Hold({.ttl = 1s});
  h.Freeze(1s);
  h.history().clear();
  h.Release(id);
  ASSERT_TRUE(h.released());
  EXPECT_TRUE(IsLost(*h.released()));
  EXPECT_TRUE(h.history().empty());
  EXPECT_EQ(h.engine()->leases_in_use(), 0U);
}

// If the loop is late, the holder has already learned of the loss in another way.
TEST(ReleaseTest, OfALockWhoseLossIsDueIsLostAndSweepsTheRest) {
  Connected h(3);
  const LeaseId id = h.Hold({.ttl = 1s});
  h.Freeze(h.lost_at() - h.now());
  h.Release(id);
  ASSERT_TRUE(h.released());
  EXPECT_TRUE(IsLost(*h.released())) << *h.released();
  for (int node = 0; node < 3; ++node) EXPECT_EQ(h.Waiting(node), "release");
}

TEST(ReleaseTest, OfALockLostBeforeItExpiredSweepsTheRest) {
  Connected h(3);
  const LeaseId id = h.Hold();
  h.Extend(id, 10s);
  h.Absent(0);
  h.Absent(1);
  h.Extended(2);
  h.Release(id);
  EXPECT_TRUE(IsLost(*h.released()));
  EXPECT_EQ(h.Waiting(2), "release");
}

TEST(ReleaseTest, OfALostLockSweepsWhatALateExtensionMayHaveProlonged) {
  Connected h(3);
  const LeaseId id = h.Hold({.ttl = 1s, .auto_extend = false});
  h.Advance(900ms);
  h.Extend(id, 30s);
  h.Advance(150ms);
  h.Release(id);
  EXPECT_TRUE(IsLost(*h.released()));
  for (int node = 0; node < 3; ++node) EXPECT_EQ(h.Waiting(node), "extend release");
}

TEST(ReleaseTest, EndsWithAServerThatKnowsNoScriptEvenWithItsText) {
  Connected h(1);
  h.Acquire();
  h.Cancel();
  h.Error(0, "NOSCRIPT No matching script.");  // The acquire.
  h.Error(0, "NOSCRIPT No matching script.");
  EXPECT_EQ(h.Waiting(0), "release") << "with the text";
  h.Error(0, "NOSCRIPT No matching script.");
  EXPECT_EQ(h.Waiting(0), "");
}

// Rule 16.
TEST(ReleaseTest, RepeatsAnAttemptThatOvertookIt) {
  Connected h(3);
  h.Release(h.Hold());
  h.Acquire({.max_attempts = 1});
  h.Error(0, "NOSCRIPT No matching script.");
  h.Deleted(1);
  h.Grant(1);
  h.Busy(0, "me:1");
  h.Advance(0ms);
  ASSERT_EQ(h.Waiting(0), "release release acquire") << "without waiting for the silent node";
  for (const int node : {0, 0, 1}) h.Deleted(node);
  for (const int node : {0, 1}) h.Grant(node);
  EXPECT_TRUE(h.acquired());
}

TEST(ReleaseTest, OfAReplacedAttemptDoesNotRefuseItsSuccessor) {
  Connected h(3);
  h.Release(h.Hold());
  h.Acquire();
  h.Advance(1ms);
  h.Error(0, "NOSCRIPT No matching script.");
  h.Busy(0, "me:1");
  h.Advance(0ms);
  for (const int node : {1, 2}) {
    h.Deleted(node);
    h.Grant(node);
    h.Error(node, "NOSCRIPT No matching script.");
    h.Busy(node, "me:1");
  }
  ASSERT_FALSE(h.done()) << h.status();
  h.Advance(0ms);
  for (const int node : {1, 1, 2, 2}) h.Deleted(node);
  for (const int node : {1, 2}) h.Grant(node);
  EXPECT_TRUE(h.acquired());
}

TEST(ReleaseTest, RepeatsNoAttemptThatHasAQuorum) {
  for (const bool finalises : {false, true}) {
    Connected h(3);
    h.Release(h.Hold());
    h.Acquire();
    for (const int node : {1, 2}) h.Deleted(node);
    h.Grant(1, ":3");
    h.Grant(2, finalises ? ":2" : ":3");
    h.Error(0, "NOSCRIPT No matching script.");
    h.Busy(0, "me:1");
    if (finalises) h.Final(2);
    ASSERT_TRUE(h.acquired()) << finalises;
    EXPECT_EQ(h.engine()->fence(h.id()), 3);
    EXPECT_EQ(h.Waiting(1), "");
  }
}

TEST(ReleaseTest, RepeatsAnAttemptForAnyOfItsNamesUntilItIsAnswered) {
  Connected h(1);
  h.Release(h.Hold({}, {"b"}));
  h.Acquire({}, {"a", "b"});
  h.Error(0, "NOSCRIPT No matching script.");
  h.Busy(0, "me:1");
  h.Advance(0ms);
  ASSERT_EQ(h.Waiting(0), "release release acquire_all");
  h.Deleted(0);
  h.Absent(0);
  h.Busy(0);
  EXPECT_TRUE(IsHeldByOther(h.status()));
}

TEST(ReleaseTest, OfAFailedAttemptRepeatsNoOther) {
  Connected h(1);
  h.Acquire();
  h.Busy(0);
  h.Acquire();
  h.Error(0, "NOSCRIPT No matching script.");
  h.Busy(0);
  EXPECT_TRUE(IsHeldByOther(h.status()));
}

TEST(ReleaseTest, RepeatsNoAttemptOfAnotherNameOrAfterItsDeadline) {
  for (const auto& [name, delay] : {std::pair("a", 0s), std::pair("b", 3s), std::pair("c", 0s)}) {
    Connected h(1);
    h.Release(h.Hold({}, {"b"}));
    h.Acquire({}, {name});
    h.Error(0, "NOSCRIPT No matching script.");
    h.Freeze(delay);
    h.Busy(0);
    EXPECT_TRUE(IsHeldByOther(h.status())) << name;
  }
}

TEST(ReleaseTest, RepeatsNoAttemptThatFollowedItOrWasCalledEarlier) {
  for (const bool earlier : {false, true}) {
    Connected h(3);
    const LeaseId id = h.Hold();
    if (earlier) h.Acquire();
    h.Advance(1ms);
    h.Release(id);
    earlier ? h.Busy(0) : h.Acquire();
    h.Error(0, "NOSCRIPT No matching script.");
    for (const int node : {1, 2}) {
      if (!earlier) h.Deleted(node);
      h.Busy(node);
    }
    EXPECT_TRUE(IsHeldByOther(h.status())) << earlier;
  }
}

TEST(ReleaseTest, IsGivenItsTextAgainWhereTheScriptIsForgottenTwice) {
  Connected h(3);
  h.Release(h.Hold());
  h.Deleted(1);
  h.Deleted(2);
  h.Error(0, "NOSCRIPT No matching script.");
  h.Error(0, "LOADING Redis is loading the dataset in memory");
  h.Advance(1s);
  h.Error(0, "NOSCRIPT No matching script.");
  ASSERT_EQ(h.Waiting(0), "release");
  EXPECT_TRUE(h.At(0).with_text);
}

TEST(ReleaseTest, IsTriedAgainWhereItWasAnsweredWithAnError) {
  Connected h(3);
  const LeaseId id = h.Hold();
  h.Release(id);
  h.Error(0, "LOADING Redis is loading the dataset in memory");
  h.Deleted(1);
  h.Deleted(2);
  EXPECT_EQ(h.Waiting(0), "");
  h.Advance(1s);
  EXPECT_EQ(h.Waiting(0), "release");
  h.Answer(0, {"?"});
  h.Advance(1s);
  EXPECT_EQ(h.Waiting(0), "release") << "an answer of unknown form confirms nothing";
  h.Deleted(0);
  EXPECT_EQ(h.engine()->rounds_in_use(), 0U);
}

TEST(ReleaseTest, ThoseThatANodeRefusesTakeTurnsUntilOneSucceeds) {
  constexpr std::string_view kRefusal = "NOREPLICAS Not enough good replicas to write.";
  Connected h(3);
  for (const char* const name : {"a", "b", "c"}) {
    h.Release(h.Hold({}, {name}));
    h.Error(0, kRefusal);
    h.AnswerAll(EngineHarness::kDeleted);
    h.Advance(1ms);
  }
  for (const char* const key : {"lock:a", "lock:b", "lock:c", "lock:a"}) {
    h.Advance(500ms);
    ASSERT_EQ(h.Waiting(0), "release");
    EXPECT_EQ(h.At(0).keys.at(1), key);
    h.Error(0, kRefusal);
  }
  h.Advance(500ms);
  h.Deleted(0);
  EXPECT_EQ(h.Waiting(0), "release release");
}

TEST(ReleaseTest, IsOwedAsLongAsALateExtensionCouldProlong) {
  Connected h(1);
  const LeaseId id = h.Hold({.ttl = 10s});
  const TimePoint sent = h.now();
  h.Extend(id, 10s);
  EXPECT_EQ(h.sent().back().arguments.size(), 4U) << "with a deadline, like an acquire";
  h.Down(0);
  h.Release(id);
  h.Advance(sent + 11s - h.now());
  h.Up(0);
  EXPECT_EQ(h.Waiting(0), "release");
}

// The process slept before reading the answer, which may predate the request that was adrift.
TEST(ReleaseTest, IsOwedAgainIfItWasSentWhileARequestWasAdrift) {
  Connected h(3);
  h.Acquire({.ttl = 10s});
  for (const int node : {1, 2}) h.Busy(node);
  ASSERT_TRUE(h.done());
  for (const int node : {1, 2}) h.AnswerText(node, "FOREIGN");
  h.Down(0);
  h.Up(0);
  ASSERT_EQ(h.Waiting(0), "release");
  h.Freeze(5s);
  h.Absent(0);
  h.Advance(5s);
  ASSERT_EQ(h.Waiting(0), "release");
  h.Absent(0);
  h.Advance(5s);
  EXPECT_EQ(h.Waiting(0), "") << "that one was sent when nothing could follow it";
}

TEST(ForgetTest, LeavesTheKeysAlone) {
  Connected h(3);
  const LeaseId id = h.Hold();
  h.history().clear();
  h.engine()->Forget(id, h.now());
  h.Advance(60s);
  EXPECT_TRUE(h.history().empty());
  EXPECT_EQ(h.losses(), 0);
  EXPECT_EQ(h.engine()->leases_in_use(), 0U);
}

TEST(CloseTest, EndsWhatIsWaitedForAndKeepsReleasing) {
  Connected h(3);
  h.Acquire({.wait = 10s});
  h.engine()->CancelAll(h.now());
  EXPECT_TRUE(absl::IsCancelled(h.status())) << h.status();
  EXPECT_EQ(h.engine()->leftover(), Leftover::kBlockingKeys);
  for (int node = 0; node < 3; ++node) {
    h.Grant(node);
    h.Deleted(node);
  }
  EXPECT_EQ(h.engine()->leftover(), Leftover::kNothing);
}

TEST(CloseTest, AwaitsTheLastReleaseAfterAnUnansweredAcquire) {
  Connected h(1);
  h.Acquire({.ttl = 10s});
  h.Down(0);
  EXPECT_EQ(h.engine()->final_release_due_at(), kLongAgo) << "not connected";
  h.Advance(123ms);
  h.Up(0);
  h.Absent(0);
  const TimePoint due = h.engine()->final_release_due_at();
  ASSERT_GT(due, h.now());
  while (h.now() <= due) {
    EXPECT_EQ(h.engine()->final_release_due_at(), due);
    h.Advance(1ms);
    h.AnswerAll("ABSENT");
  }
  EXPECT_EQ(h.engine()->final_release_due_at(), kLongAgo);
  EXPECT_EQ(h.engine()->rounds_in_use(), 0U);
}

TEST(CloseTest, AwaitsAnAcquireThatIsUnderWayOnlyIfItCanKeepOthersOut) {
  Connected h(3);
  h.Acquire({.ttl = 10s});
  h.engine()->CancelAll(h.now());
  h.Grant(0);
  EXPECT_GT(h.engine()->final_release_due_at(), h.now());
  h.Grant(1);
  EXPECT_EQ(h.engine()->final_release_due_at(), kLongAgo);
}

TEST(CloseTest, DoesNotAwaitAnUnansweredAcquireThatHasArrived) {
  Connected h(1);
  h.Acquire({.ttl = 10s});
  h.Down(0);
  h.Up(0);
  h.Deleted(0);
  EXPECT_EQ(h.engine()->final_release_due_at(), kLongAgo);
}

TEST(CloseTest, DoesNotAwaitUnansweredRequestsThatCreateNoKeys) {
  Connected h(1);
  const LeaseId id = h.Hold();
  h.Extend(id, 10s);
  h.Release(id);
  h.Down(0);
  h.Up(0);
  h.Absent(0);
  EXPECT_EQ(h.engine()->final_release_due_at(), kLongAgo);
  EXPECT_EQ(h.engine()->rounds_in_use(), 0U);
}

TEST(CloseTest, EndsWhatIsAskedForLater) {
  Connected h(3);
  h.engine()->CancelAll(h.now());
  h.Acquire({.wait = 10s});
  EXPECT_TRUE(absl::IsCancelled(h.status())) << h.status();
  EXPECT_TRUE(h.sent().empty());
}

TEST(CloseTest, LeavesLocksToTheirHolders) {
  Connected h(3);
  const LeaseId id = h.Hold();
  h.engine()->CancelAll(h.now());
  EXPECT_TRUE(h.sent().empty());
  h.Extend(id, 10s);
  h.AnswerAll("EXTENDED");
  EXPECT_TRUE(h.extended().value().ok()) << *h.extended();
  EXPECT_EQ(h.losses(), 0);
}

TEST(ReleaseTest, OfALostLockInTheBackgroundSweepsTheRest) {
  Connected h(3);
  const LeaseId id = h.Hold();
  h.Extend(id, 10s);
  h.Absent(0);
  h.Absent(1);
  ASSERT_EQ(h.losses(), 1);
  h.engine()->Release(id, nullptr, h.now());
  EXPECT_EQ(h.Waiting(0), "release");
  h.AnswerAll("ABSENT");
  EXPECT_EQ(h.engine()->leases_in_use(), 0U);
}

}  // namespace
}  // namespace holdfast::core::releases_test
