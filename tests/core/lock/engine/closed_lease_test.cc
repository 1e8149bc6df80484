// Operations on a released lock affect neither the nodes nor another lock.
#include "core/suite.h"

namespace holdfast::core::closed_lease_test {
namespace {

class ClosedLeaseTest : public ::testing::Test, public LeaseObserver {
 protected:
  // Tries every operation on the lease.
  void ExpectClosed(LeaseId id) {
    const std::size_t sent = h_.history().size();
    h_.Extend(id, 10s);
    EXPECT_TRUE(IsLost(h_.extended().value())) << *h_.extended();
    EXPECT_THAT(std::string(h_.extended()->message()), HasSubstr("it was released before"));
    absl::Status released;
    h_.engine()->Release(id, [&](absl::Status status) { released = std::move(status); }, h_.now());
    EXPECT_TRUE(IsLost(released)) << released;
    h_.engine()->Release(id, nullptr, h_.now());
    h_.engine()->Observe(id, this);
    h_.engine()->Forget(id, h_.now());
    EXPECT_EQ(h_.history().size(), sent);
  }

  bool OnValidity(TimePoint, TimePoint) override {
    ADD_FAILURE() << "there is nothing to tell";
    return false;
  }
  void OnLost() override { ADD_FAILURE() << "there is nothing to lose"; }

  Connected h_{3};
};

TEST_F(ClosedLeaseTest, IsOneThatWasReleased) {
  const LeaseId id = h_.Hold();
  h_.Release(id);
  h_.AnswerAll(EngineHarness::kDeleted);
  ASSERT_TRUE(h_.released().value().ok());
  ExpectClosed(id);
}

TEST_F(ClosedLeaseTest, IsOneWhoseReleaseIsUnderWay) {
  const LeaseId id = h_.Hold();
  h_.Release(id);
  ExpectClosed(id);
  h_.AnswerAll(EngineHarness::kDeleted);
  EXPECT_TRUE(h_.released().value().ok()) << *h_.released();
  EXPECT_EQ(h_.engine()->leases_in_use(), 0U);
}

TEST_F(ClosedLeaseTest, IsNotTheLockThatHasItsPlaceNow) {
  const LeaseId id = h_.Hold();
  h_.engine()->Forget(id, h_.now());
  const LeaseId next = h_.Hold({}, {"b"});
  ASSERT_EQ(next.slot, id.slot);
  ExpectClosed(id);
  h_.Extend(next, 10s);
  h_.AnswerAll("EXTENDED");
  EXPECT_TRUE(h_.extended().value().ok()) << *h_.extended();
}

// As after an exception, when nothing else can be relied on.
TEST(AbandonedEngineTest, TellsAllHoldersAndCallers) {
  Connected h(3);
  const LeaseId id = h.Hold({.ttl = 10s});
  h.Extend(id, 10s);
  h.Acquire({.wait = 10s}, {"b"});
  int answers = 0;
  h.engine()->Run(
      {.script = &kInspectScript, .keys = {"lock:a", "holdfast:fence:lock:a"}},
      [&](const QueryResult&) { ++answers; }, h.now());
  h.engine()->Probe([&](const std::vector<NodeVote>&) { ++answers; }, h.now());
  h.engine()->Abandon();
  EXPECT_EQ(h.losses(), 1);
  EXPECT_EQ(h.status().code(), absl::StatusCode::kCancelled) << h.status();
  ASSERT_TRUE(h.extended());
  EXPECT_EQ(h.extended()->code(), absl::StatusCode::kCancelled) << *h.extended();
  EXPECT_EQ(answers, 2);
}

}  // namespace
}  // namespace holdfast::core::closed_lease_test
