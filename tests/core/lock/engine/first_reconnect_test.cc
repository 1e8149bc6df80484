// Rule 13: calls survive the end of an idle connection.
#include "core/lock/engine/engine_harness.h"
#include "core/lock/engine/event_log.h"
#include "core/suite.h"

namespace holdfast::core::first_reconnect_test {
namespace {

class FirstReconnectTest : public ::testing::Test {
 protected:
  FirstReconnectTest() { log_.Take(); }

  EngineOptions Observed() {
    EngineOptions options = EngineHarness::OptionsFor(1);
    options.observer = &log_;
    return options;
  }

  EventLog log_;
  Connected h_{Observed()};
};

TEST_F(FirstReconnectTest, ACallWaitsAndNothingIsReported) {
  h_.Interrupt(0);
  h_.Acquire();
  h_.Up(0);
  EXPECT_THAT(log_.Take(), IsEmpty());
  h_.Grant(0);
  EXPECT_TRUE(h_.acquired());
}

TEST_F(FirstReconnectTest, AWaitingAttemptDoesNotUseBufferedRandomBytes) {
  h_.Interrupt(0);
  const auto before = h_.discards();
  h_.Acquire();
  EXPECT_GT(h_.discards(), before);
}

TEST_F(FirstReconnectTest, AFailedReconnectEndsTheWait) {
  h_.Interrupt(0);
  h_.Acquire();
  h_.Down(0, "refused");
  EXPECT_TRUE(IsNoQuorum(h_.status()));
  EXPECT_THAT(log_.Take(), Contains("down n0: refused"));
}

TEST_F(FirstReconnectTest, TheWaitIsBounded) {
  h_.Interrupt(0);
  h_.Acquire();
  h_.Advance(1'499ms);
  EXPECT_FALSE(h_.done());
  h_.Advance(1ms);
  EXPECT_TRUE(IsNoQuorum(h_.status()));
  EXPECT_THAT(log_.Take(), Contains("down n0: reset"));
}

TEST_F(FirstReconnectTest, ABrokenAttemptIsReleasedAndRepeatedOnce) {
  h_.Acquire();
  const std::string nonce = h_.At(0).nonce();
  h_.Interrupt(0);
  h_.Advance(1ms);
  h_.Up(0);
  ASSERT_EQ(h_.Waiting(0), "release acquire");
  h_.Deleted(0);
  EXPECT_NE(h_.At(0).nonce(), nonce);
  h_.Interrupt(0);
  EXPECT_TRUE(IsNoQuorum(h_.status()));
}

TEST_F(FirstReconnectTest, AReleaseWhoseScriptMayBeMissingCarriesItsText) {
  h_.Acquire({.max_holders = 2});
  h_.Interrupt(0);
  h_.Advance(1ms);
  h_.Up(0);
  ASSERT_EQ(h_.Waiting(0), "share_release share_acquire");
  EXPECT_TRUE(h_.At(0).with_text);
}

TEST_F(FirstReconnectTest, ABrokenExtensionIsRepeated) {
  h_.Extend(h_.Hold(), 10s);
  h_.Interrupt(0);
  EXPECT_FALSE(h_.extended().has_value());
  h_.Up(0);
  h_.Extended(0);
  EXPECT_EQ(h_.extended(), absl::OkStatus());
}

TEST_F(FirstReconnectTest, ABrokenQueryIsRepeatedUnlessItBreaksALock) {
  int ended = 0;
  for (const Script* script : {&kInspectScript, &kBreakScript}) {
    h_.engine()->Run({script, {"a"}}, [&](const QueryResult&) { ++ended; }, h_.now());
  }
  h_.engine()->Resize("a", 2, [&](const absl::Status&) { ++ended; }, h_.now());
  h_.Interrupt(0);
  EXPECT_EQ(ended, 1);
  h_.Up(0);
  EXPECT_EQ(h_.Waiting(0), "inspect share_resize");
  h_.Down(0);
  EXPECT_EQ(ended, 3);
}

TEST_F(FirstReconnectTest, OnlyANodeThatCompletesAQuorumIsAwaited) {
  Connected three(3);
  three.Interrupt(0);
  three.Acquire();
  three.Grant(1);
  three.Grant(2);
  EXPECT_TRUE(three.acquired());
  three.Down(1);
  three.Acquire({}, {"b"});
  EXPECT_FALSE(three.done());
  three.Down(2);
  EXPECT_TRUE(IsNoQuorum(three.status()));
}

}  // namespace
}  // namespace holdfast::core::first_reconnect_test
