// When a node may be asked for locks.
#include "scripts/admission_scripts.h"

namespace holdfast::testing::admission_scripts {
namespace {

class AdmitScriptTest : public AdmissionScriptsTest {};

TEST_F(AdmitScriptTest, ANewNodeIsShutUntilLeasesThatItMayHaveForgottenAreOver) {
  const State state = Admit({.uptime = "1000"});
  EXPECT_THAT(state, IsShutForAMinute()) << "how long it is empty does not follow from its uptime";
  EXPECT_EQ(state.young, "0");
  EXPECT_EQ(state.hwm, 0);
  EXPECT_EQ(node_.Acquire({.pass = state.pass}), "SHUT\n");
}

// The node's disk may have been wiped or replaced before its last start.
TEST_F(AdmitScriptTest, ANewNodeIsShutHoweverDurableItIs) {
  const State state = Admit({.trust = "1"});
  EXPECT_THAT(state, IsShutForAMinute());
  EXPECT_EQ(state.cause, "empty");
}

TEST_F(AdmitScriptTest, AFlushThatAResetOfTheStatisticsHidesIsNoticed) {
  OpenedLongAgo();
  node_.Command({"FLUSHALL"});
  node_.Command({"CONFIG", "RESETSTAT"});
  EXPECT_THAT(Admit({.trust = "1"}), IsShutForAMinute());
}

TEST_F(AdmitScriptTest, ANodeThatItsMakerMarkedAsNewIsOpenAtOnceAndOnce) {
  node_.SetGuard("new", "r1");
  EXPECT_THAT(Admit({}), IsOpen());
  EXPECT_EQ(node_.Guard("new"), "");
  node_.Command({"DEL", kGuard});
  EXPECT_THAT(Admit({}), IsShutForAMinute());
}

TEST_F(AdmitScriptTest, AMarkOfAnEarlierStartCountsForNothing) {
  node_.SetGuard("new", "r0");
  EXPECT_THAT(Admit({.trust = "1"}), IsShutForAMinute());
}

TEST_F(AdmitScriptTest, AMarkIsNoExcuseForAFlush) {
  OpenedLongAgo();
  node_.Command({"FLUSHALL"});
  node_.SetGuard("new", "r1");
  EXPECT_THAT(Admit({}), IsShutForAMinute());
}

TEST_F(AdmitScriptTest, ANewNodeOfANewInstallationGetsAPass) {
  const std::int64_t before = node_.NowUs();
  const State state = Admit({.fresh = "1"});
  EXPECT_THAT(state, IsOpen());
  EXPECT_EQ(state.young, "1");
  EXPECT_THAT(std::stoll(state.pass), AllOf(Ge(before), Le(node_.NowUs())));
  EXPECT_THAT(state.now, AllOf(Ge(before / 1000), Le(node_.NowMs())));
  EXPECT_EQ(node_.Acquire({.pass = state.pass}), "1");
}

// The first client did not declare a new installation, and its error told the user to do so.
TEST_F(AdmitScriptTest, ThatNobodyHeldAnythingIsHeededLaterToo) {
  EXPECT_EQ(Admit({}).cause, "empty");
  const State state = Admit({.fresh = "1"});
  EXPECT_THAT(state, IsOpen());
  EXPECT_EQ(state.young, "1");
  EXPECT_EQ(Admit({}).pass, state.pass);
}

TEST_F(AdmitScriptTest, ThatNobodyHeldAnythingAlsoEndsAQuarantineThatAnEarlierInitShortened) {
  Admit({});
  node_.SetGuard("cause", "started");
  EXPECT_THAT(Admit({.fresh = "1"}), IsOpen());
}

TEST_F(AdmitScriptTest, ThatNobodyHeldAnythingIsNotHeededOfANodeThatLostItsData) {
  OpenedLongAgo();
  node_.Command({"FLUSHALL"});
  EXPECT_EQ(Admit({}).cause, "flushed");
  EXPECT_THAT(Admit({.fresh = "1"}), IsShutForAMinute());
}

TEST_F(AdmitScriptTest, ThatNobodyHeldAnythingIsNotHeededAfterARestart) {
  OpenedLongAgo();
  EXPECT_THAT(Admit({.run_id = "r2", .uptime = "0"}), IsShutForAMinute());
  EXPECT_THAT(Admit({.run_id = "r2", .uptime = "0", .fresh = "1"}), IsShutForAMinute());
}

TEST_F(AdmitScriptTest, ANewNodeOfANewInstallationIsOpenAtOnce) {
  const State state = Admit({.fresh = "1"});
  EXPECT_THAT(state, IsOpen());
  EXPECT_EQ(state.young, "1");
}

TEST_F(AdmitScriptTest, ANodeThatLostItsDataIsShutWhateverIsSaidOfIt) {
  OpenedLongAgo();
  node_.Command({"FLUSHALL"});
  EXPECT_THAT(Admit({.trust = "1", .fresh = "1", .wiped = "1"}), IsShutForAMinute());
  EXPECT_EQ(node_.Guard("hwm"), "0");
  EXPECT_EQ(node_.Guard("floor"), "0");
}

TEST_F(AdmitScriptTest, ACounterThatCameFirstDoesNotMakeItAKnownNode) {
  node_.Release({"a"}, {"90"});
  const State state = Admit({});
  EXPECT_THAT(state, IsShutForAMinute());
  EXPECT_EQ(state.hwm, 90);
}

TEST_F(AdmitScriptTest, AskedAgainNothingChanges) {
  const State first = Admit({.fresh = "1"});
  const std::string before = node_.Everything();
  const int writes = node_.server().CallsOf("hset");
  const State second = Admit({.uptime = "1", .trust = "0", .fresh = "1", .wiped = "1"});
  EXPECT_EQ(second.pass, first.pass);
  EXPECT_EQ(second.left, 0);
  EXPECT_EQ(second.young, "1");
  EXPECT_EQ(node_.Everything(), before);
  EXPECT_EQ(node_.server().CallsOf("hset"), writes) << "each write may cost the disk a turn";
}

TEST_F(AdmitScriptTest, AskedAgainWhileItIsShutItGetsNoFurtherTime) {
  Admit({});
  const std::string before = node_.Everything();
  EXPECT_THAT(Admit({.trust = "1", .force = "1"}), IsShutForAMinute());
  EXPECT_EQ(node_.Everything(), before);
}

TEST_F(AdmitScriptTest, TellsTheHighWaterMark) {
  EXPECT_EQ(OpenedLongAgo().hwm, 70);
  node_.Release({"a"}, {"1700000000000001"});
  EXPECT_EQ(Admit({}).hwm, 1'700'000'000'000'001);
}

TEST_F(AdmitScriptTest, IsYoungOnlyForAWhile) {
  Admit({.fresh = "1"});
  node_.SetGuard("young", std::to_string(node_.NowMs() - 1));
  EXPECT_EQ(Admit({}).young, "0");
}

// It may have been started from a backup, long before the address moved to it.
TEST_F(AdmitScriptTest, ARestartedNodeIsShutFromTheFirstContactWhateverItsUptime) {
  const State old = OpenedLongAgo();
  const State state = Admit({.run_id = "r2", .uptime = "3600"});
  EXPECT_THAT(state, IsShutForAMinute());
  EXPECT_EQ(state.cause, "restart");
  EXPECT_EQ(node_.Acquire({.pass = old.pass}), "SHUT\n");
}

TEST_F(AdmitScriptTest, ARestartDoesNotShortenTheTimeOfBeingShut) {
  Admit({});
  EXPECT_THAT(Admit({.run_id = "r2", .uptime = "59"}), IsShutForAMinute());
}

// A promoted replica's id ends with an offset until the server drops its backlog.
TEST_F(AdmitScriptTest, AMasterThatForgotThatItWasAReplicaIsTheSame) {
  const State old = OpenedLongAgo();
  const State promoted = Admit({.run_id = "r2:65", .uptime = "61"});
  EXPECT_THAT(promoted, IsShut());
  node_.SetGuard("till", "1");
  const State opened = Parse(AskToOpen("0", "0", "r2"));
  EXPECT_THAT(opened, IsOpen());
  EXPECT_EQ(Admit({.run_id = "r2"}).pass, opened.pass);
  EXPECT_EQ(Admit({.run_id = "r2:65"}).pass, opened.pass) << "as a connection from before says";
  EXPECT_THAT(Admit({.run_id = "r2:90"}), IsShut()) << "a replica once more";
  EXPECT_THAT(Admit({.run_id = "r", .uptime = "0"}), IsShutForAMinute())
      << "only the whole id counts";
}

TEST_F(AdmitScriptTest, TimesOfAnotherServersClockAreNotBelieved) {
  OpenedLongAgo();
  node_.SetGuard("till", std::to_string(node_.NowMs() + 3'600'000));
  node_.SetGuard("young", std::to_string(node_.NowMs() + 3'600'000));
  const State moved = Admit({.run_id = "r2", .uptime = "0"});
  EXPECT_THAT(moved, IsShutForAMinute());
  EXPECT_LE(std::stoll(node_.Guard("young")), node_.NowMs() + 60'000);
  node_.SetGuard("till", std::to_string(node_.NowMs() + 3'600'000));
  EXPECT_THAT(Admit({.run_id = "r3", .uptime = "0"}), IsShutForAMinute());
}

TEST_F(AdmitScriptTest, ARestartedNodeThatForgetsNothingIsOpenWithAnotherPass) {
  const State old = OpenedLongAgo();
  const State state = Admit({.run_id = "r2", .uptime = "0", .trust = "1"});
  EXPECT_THAT(state, IsOpen());
  EXPECT_NE(state.pass, old.pass);
  EXPECT_EQ(state.young, "0");
  EXPECT_EQ(node_.Acquire({.pass = old.pass}), "SHUT\n");
  EXPECT_EQ(node_.Acquire({.pass = state.pass}), "71");
}

// A first-version guard has only run_id, pass and times, and its clients trust every durable node.
TEST_F(AdmitScriptTest, AGuardOfTheFirstVersionIsTrustedOnce) {
  OpenedLongAgo();
  node_.Command({"HDEL", kGuard, "durable", "copied", "wall", "cause", "new"});
  EXPECT_THAT(Admit({.run_id = "r2", .uptime = "0", .trust = "1"}), IsOpen());
  EXPECT_EQ(node_.Guard("durable"), "1");
}

TEST_F(AdmitScriptTest, ARestartedNodeThatWasNotDurableBeforeIsShut) {
  OpenedLongAgo();
  Admit({.durable = "0"});
  const State state = Admit({.run_id = "r2", .uptime = "0", .trust = "1"});
  EXPECT_THAT(state, IsShutForAMinute());
  EXPECT_EQ(state.cause, "restart");
}

// Any server that starts with this data may be the replica, which lacks the latest locks.
TEST_F(AdmitScriptTest, ARestartedNodeThatHadAReplicaIsShutFromNowOn) {
  OpenedLongAgo();
  const RedisServer replica;
  const std::string port = std::to_string(node_.server().port());
  RedisConnection connection = replica.Connect();
  connection.Command({"REPLICAOF", "127.0.0.1", port});
  ASSERT_TRUE(Eventually([&] {
    return node_.Command({"INFO", "replication"}).find("connected_slaves:1") != std::string::npos;
  }));
  Admit({});
  EXPECT_EQ(node_.Guard("copied"), "1");
  const State state = Admit({.run_id = "r2", .uptime = "1000", .trust = "1"});
  EXPECT_THAT(state, IsShutForAMinute());
  EXPECT_EQ(state.cause, "copy");
}

// The node may have started from an older disk state or from an unknown copy.
TEST_F(AdmitScriptTest, ARestartedNodeThatLacksACounterIsShut) {
  OpenedLongAgo();
  EXPECT_THAT(Admit({.run_id = "r2", .uptime = "0", .trust = "1", .seen = "71"}),
              IsShutForAMinute());
}

// A backup that was made before the restart has a guard, and lacks the last locks.
TEST_F(AdmitScriptTest, ARestartedNodeThatABackupWasRestoredOnIsShut) {
  OpenedLongAgo();
  for (int i = 0; i < 2; ++i) node_.Command({"SWAPDB", "0", "1"});
  EXPECT_THAT(Admit({.run_id = "r2", .uptime = "1000", .trust = "1"}), IsShutForAMinute());
}

TEST_F(AdmitScriptTest, ADurableNodeWhoseClockIsAheadAfterARestartIsShut) {
  OpenedLongAgo();
  EXPECT_THAT(Admit({.run_id = "r2", .uptime = "0", .trust = "1", .clock_ahead_ms = -3'000}),
              IsShutForAMinute());
  EXPECT_EQ(node_.Guard("cause"), "restart");
}

TEST_F(AdmitScriptTest, ThatItIsNoLongerDurableIsKeptWhereTheClientDoesNotKnow) {
  OpenedLongAgo();
  Admit({.durable = "0"});
  Admit({.durable = ""});
  EXPECT_EQ(node_.Guard("durable"), "0");
  Admit({.durable = "1"});
  Admit({.durable = ""});
  EXPECT_EQ(node_.Guard("durable"), "1");
}

TEST_F(AdmitScriptTest, AClockThatIsSetForwardDoesNotEndTheTimeOfBeingShut) {
  Admit({});
  node_.SetGuard("till", "1");
  EXPECT_THAT(Admit({}), IsShutForAMinute());
  EXPECT_EQ(Admit({.waited = "1"}).left, 0) << "for a client that has waited by its own clock";
  EXPECT_THAT(Admit({.waited = "2"}), IsShutForAMinute()) << "for something else";
}

TEST_F(AdmitScriptTest, AClockThatIsSetBackDoesNotProlongIt) {
  Admit({});
  node_.SetGuard("till", std::to_string(node_.NowMs() + 3'600'000));
  EXPECT_THAT(Admit({}), IsShutForAMinute());
  EXPECT_LE(std::stoll(node_.Guard("till")), node_.NowMs() + 60'000);
}

TEST_F(AdmitScriptTest, ClientsWhoseClocksAreApartWaitNoLongerThanALease) {
  Admit({.clock_ahead_ms = 3'600'000});
  EXPECT_THAT(Admit({}), IsShutForAMinute());
  EXPECT_THAT(Admit({.clock_ahead_ms = 3'600'000}), IsShutForAMinute())
      << "a client whose clock is behind changes nothing for others";
}

// Otherwise every later client would restart the wait until the hour is over.
TEST_F(AdmitScriptTest, AClientWhoseClockIsAheadProlongsItOnce) {
  Admit({.clock_ahead_ms = 3'600'000});
  Admit({});
  EXPECT_LE(std::stoll(node_.Guard("wall")), node_.NowMs() + 60'000);
}

// A durable node also remembers that it was shut.
TEST_F(AdmitScriptTest, ARestartDoesNotOpenANodeThatWasShut) {
  Admit({});
  EXPECT_THAT(Admit({.run_id = "r2", .trust = "1"}), IsShutForAMinute());
}

TEST_F(AdmitScriptTest, ANewInstallationIsNoReasonToOpenARestartedNode) {
  OpenedLongAgo();
  EXPECT_THAT(Admit({.run_id = "r2", .uptime = "0", .fresh = "1"}), IsShutForAMinute());
}

TEST_F(AdmitScriptTest, ARestartKeepsTheCountersMarks) {
  OpenedLongAgo();
  for (const std::string trust : {"1", "0"}) {
    EXPECT_EQ(Admit({.run_id = "r" + trust, .trust = trust}).hwm, 70);
    EXPECT_EQ(node_.Guard("hwm"), "70");
    EXPECT_EQ(node_.Guard("floor"), "50");
  }
}

TEST_F(AdmitScriptTest, RefusesAnotherConfiguration) {
  OpenedLongAgo();
  const std::string before = node_.Everything();
  EXPECT_EQ(Ask({.fingerprint = "f2", .trust = "1", .fresh = "1"}), "MISMATCH\nf1\n60000\n");
  EXPECT_EQ(Ask({.run_id = "r2", .fingerprint = "f2"}), "MISMATCH\nf1\n60000\n");
  EXPECT_EQ(node_.Everything(), before);
}

TEST_F(AdmitScriptTest, ForcedItTakesTheConfigurationAndIsShut) {
  const State old = OpenedLongAgo();
  EXPECT_THAT(Admit({.fingerprint = "f2", .trust = "1", .fresh = "1", .force = "1"}),
              IsShutForAMinute());
  EXPECT_EQ(node_.Guard("fingerprint"), "f2");
  EXPECT_EQ(node_.Guard("hwm"), "70");
  EXPECT_EQ(node_.Acquire({.pass = old.pass}), "SHUT\n");
  EXPECT_EQ(Ask({.fingerprint = "f1"}), "MISMATCH\nf2\n60000\n");
}

TEST_F(AdmitScriptTest, ForcedItWaitsForTheLongerLeasesOfTheTwo) {
  OpenedLongAgo();
  Admit({.fingerprint = "f2", .max_ttl = "1000", .force = "1"});
  EXPECT_THAT(Admit({.fingerprint = "f2"}), IsShutForAMinute()) << "leases under f1";
  EXPECT_THAT(Admit({.fingerprint = "f3", .max_ttl = "1000", .force = "1"}), IsShutForAMinute())
      << "leases under f1, still";
  const State last = Admit({.fingerprint = "f4", .max_ttl = "600000", .force = "1"});
  EXPECT_THAT(last.left, AllOf(Gt(300'000), Le(600'000))) << "leases under f4";
  EXPECT_EQ(node_.Guard("max_ttl"), "600000");
}

TEST_F(AdmitScriptTest, ForcedWithTheSameConfigurationNothingChanges) {
  OpenedLongAgo();
  const std::string before = node_.Everything();
  EXPECT_THAT(Admit({.force = "1"}), IsOpen());
  EXPECT_EQ(node_.Everything(), before);
}

TEST_F(AdmitScriptTest, ForcedItWaitsForLeasesThatOnlyOtherNodesKnow) {
  const State known = OpenedLongAgo();
  EXPECT_THAT(Admit({.max_ttl = "1000", .force = "1", .others = kMinute}), IsShutForAMinute());
  EXPECT_EQ(node_.Acquire({.pass = known.pass}), "SHUT\n");
  EXPECT_THAT(Admit({.max_ttl = "1000"}), IsShutForAMinute());
  node_.Command({"DEL", kGuard});
  EXPECT_THAT(Admit({.max_ttl = "1000", .fresh = "1", .force = "1", .others = kMinute}),
              IsShutForAMinute());
}

TEST_F(AdmitScriptTest, ForcedANewNodeIsTakenAsAnyNewOne) {
  EXPECT_THAT(Admit({.force = "1"}), IsShutForAMinute());
  EXPECT_EQ(node_.Guard("run_id"), "r1");
  EXPECT_EQ(node_.Guard("floor"), "0");
  node_.Command({"DEL", kGuard});
  EXPECT_THAT(Admit({.fresh = "1", .force = "1"}), IsOpen());
}

TEST_F(AdmitScriptTest, NamesTheConfigurationUntilAnotherIsInstalled) {
  const State first = OpenedLongAgo();
  EXPECT_EQ(Admit({.run_id = "r2", .uptime = "0"}).config, first.config);
  const State second = Admit({.run_id = "r2", .fingerprint = "f2", .force = "1"});
  EXPECT_NE(second.config, first.config);
  EXPECT_EQ(node_.Extend({"a"}, "30000", "99999999999999", first.config), "SHUT\n");
  EXPECT_EQ(node_.Extend({"a"}, "30000", "99999999999999", second.config), "ABSENT");
}

// A restart right after a forced admission must not bypass the wait.
TEST_F(AdmitScriptTest, ForcedAndRestartedItStaysShut) {
  OpenedLongAgo();
  Admit({.fingerprint = "f2", .force = "1"});
  EXPECT_THAT(Admit({.run_id = "r2", .fingerprint = "f2", .trust = "1"}), IsShutForAMinute());
}

TEST_F(AdmitScriptTest, EachMisspelledNameFailsBeforeAnyWrite) {
  const std::vector<std::string> all = core::AdmitArguments({});
  for (std::size_t i = 0; i < all.size(); i += 2) {
    std::vector<std::string> arguments = all;
    arguments[i] += "x";
    EXPECT_THAT(node_.Run(core::kAdmitScript, {kGuard}, arguments),
                ::testing::HasSubstr("missing argument: " + all[i]));
  }
  EXPECT_EQ(node_.Command({"EXISTS", kGuard}), "0");
}

}  // namespace
}  // namespace holdfast::testing::admission_scripts
