// How a node that was shut is opened.
#include "scripts/admission_scripts.h"

namespace holdfast::testing::admission_scripts {
namespace {

class OpenScriptTest : public AdmissionScriptsTest {};

// Counters from here on are later than the node's time.
constexpr std::int64_t kFuture = 5'000'000'000'000'000;

std::string Future(int offset) { return std::to_string(kFuture + offset); }

TEST_F(OpenScriptTest, OpensANodeThatWasShutLongEnough) {
  ShutLongEnough();
  const std::int64_t before = node_.NowUs();
  const State state = Open();
  EXPECT_THAT(state, IsOpen());
  EXPECT_THAT(std::stoll(state.pass), AllOf(Ge(before), Le(node_.NowUs())));
  EXPECT_EQ(state.young, "0");
  EXPECT_EQ(Admit({}).pass, state.pass);
}

TEST_F(OpenScriptTest, RaisesTheFloorToTheNodesTime) {
  ShutLongEnough();
  const std::int64_t before = node_.NowUs();
  const State state = Open("500");
  EXPECT_THAT(state.hwm, AllOf(Ge(before), Le(node_.NowUs())));
  EXPECT_EQ(node_.Guard("floor"), std::to_string(state.hwm));
  EXPECT_EQ(node_.Acquire({.pass = state.pass}), std::to_string(state.hwm + 1));
}

TEST_F(OpenScriptTest, DoesNotOpenOneTooEarly) {
  Admit({});
  const std::string before = node_.Everything();
  EXPECT_THAT(Open("500"), IsShutForAMinute());
  EXPECT_EQ(node_.Everything(), before);
}

TEST_F(OpenScriptTest, ChangesNothingOnAnOpenNode) {
  const State old = OpenedLongAgo();
  const std::string before = node_.Everything();
  const State state = Open("500", kMinute);
  EXPECT_EQ(state.pass, old.pass);
  EXPECT_EQ(state.hwm, 70);
  EXPECT_EQ(node_.Everything(), before);
}

TEST_F(OpenScriptTest, RaisesTheFloorUnderAllCounters) {
  node_.Release({"old"}, {"70"});
  ShutLongEnough();
  const State state = Open(Future(500));
  EXPECT_EQ(state.hwm, kFuture + 500);
  EXPECT_EQ(node_.Acquire({.names = {"old"}, .pass = state.pass}), Future(501));
  EXPECT_EQ(node_.Acquire({.names = {"new"}, .pass = state.pass}), Future(502));
}

TEST_F(OpenScriptTest, NeverLowersTheFloorOrTheMark) {
  ShutLongEnough();
  node_.SetGuard("floor", Future(50));
  node_.SetGuard("hwm", Future(70));
  EXPECT_EQ(Open(Future(20)).hwm, kFuture + 70);
  EXPECT_EQ(node_.Guard("floor"), Future(50));
}

TEST_F(OpenScriptTest, WritesMarksWithAllTheirDigits) {
  ShutLongEnough();
  EXPECT_EQ(Open(Future(1)).hwm, kFuture + 1);
  EXPECT_EQ(node_.Guard("floor"), Future(1));
  EXPECT_EQ(node_.Guard("hwm"), Future(1));
}

TEST_F(OpenScriptTest, ANodeMayCountAsYoung) {
  ShutLongEnough();
  EXPECT_EQ(Open("0", kMinute).young, "1");
  EXPECT_EQ(Admit({}).young, "1");
  node_.SetGuard("young", std::to_string(node_.NowMs() - 1));
  EXPECT_EQ(Admit({}).young, "0");
}

TEST_F(OpenScriptTest, RefusesAnotherConfiguration) {
  ShutLongEnough();
  const std::string before = node_.Everything();
  EXPECT_EQ(AskToOpen("0", "0", "r1", "f2"), "MISMATCH\nf1\n");
  EXPECT_EQ(node_.Everything(), before);
}

TEST_F(OpenScriptTest, DoesNotOpenANodeThatIsAnotherByNow) {
  ShutLongEnough();
  const std::string before = node_.Everything();
  EXPECT_EQ(AskToOpen("0", "0", "r2"), "SHUT\n");
  EXPECT_EQ(node_.Everything(), before);
  node_.Command({"FLUSHALL"});
  EXPECT_EQ(AskToOpen(), "SHUT\n");
  EXPECT_EQ(node_.Everything(), "");
}

// The floor was read before the node was shut again, and misses later counter values.
TEST_F(OpenScriptTest, DoesNotOpenANodeThatWasShutAnew) {
  Admit({});
  node_.SetGuard("till", "1000");
  EXPECT_EQ(Parse(node_.Run(core::kOpenScript, {kGuard}, {"r1", "f1", "999", "500", "0"})).pass,
            "");
  EXPECT_THAT(Parse(node_.Run(core::kOpenScript, {kGuard}, {"r1", "f1", "1000", "500", "0"})),
              IsOpen());
}

TEST_F(OpenScriptTest, OnlyTheFirstOfTwoCounts) {
  ShutLongEnough();
  const State first = Open(Future(500));
  const State second = Open(Future(600));
  EXPECT_EQ(second.pass, first.pass);
  EXPECT_EQ(second.hwm, kFuture + 500);
}

}  // namespace
}  // namespace holdfast::testing::admission_scripts
