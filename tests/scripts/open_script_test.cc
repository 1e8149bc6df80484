// How a node that was shut is opened.
#include "scripts/admission_scripts.h"

namespace holdfast::testing::admission_scripts {
namespace {

class OpenScriptTest : public AdmissionScriptsTest {};

TEST_F(OpenScriptTest, OpensANodeThatWasShutLongEnough) {
  ShutLongEnough();
  const std::int64_t before = node_.NowUs();
  const State state = Open();
  EXPECT_THAT(state, IsOpen());
  EXPECT_THAT(std::stoll(state.pass), AllOf(Ge(before), Le(node_.NowUs())));
  EXPECT_EQ(state.young, "0");
  EXPECT_EQ(Admit({}).pass, state.pass);
  EXPECT_EQ(node_.Acquire({.pass = state.pass}), "1");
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
  const State state = Open("500");
  EXPECT_EQ(state.hwm, 500);
  EXPECT_EQ(node_.Acquire({.names = {"old"}, .pass = state.pass}), "501");
  EXPECT_EQ(node_.Acquire({.names = {"new"}, .pass = state.pass}), "502");
}

TEST_F(OpenScriptTest, NeverLowersTheFloorOrTheMark) {
  ShutLongEnough();
  node_.SetGuard("floor", "50");
  node_.SetGuard("hwm", "70");
  EXPECT_EQ(Open("20").hwm, 70);
  EXPECT_EQ(node_.Guard("floor"), "50");
}

TEST_F(OpenScriptTest, WritesMarksWithAllTheirDigits) {
  ShutLongEnough();
  EXPECT_EQ(Open("1700000000000001").hwm, 1'700'000'000'000'001);
  EXPECT_EQ(node_.Guard("floor"), "1700000000000001");
  EXPECT_EQ(node_.Guard("hwm"), "1700000000000001");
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
  const State first = Open("500");
  const State second = Open("600");
  EXPECT_EQ(second.pass, first.pass);
  EXPECT_EQ(second.hwm, 500);
}

}  // namespace
}  // namespace holdfast::testing::admission_scripts
