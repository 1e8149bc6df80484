// How fire.lua votes on the recovery of an interrupted run (J26).
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "core/seed.h"
#include "jobs/core/run_entries.h"
#include "lock/core/limits.h"
#include "scripts/script_node.h"
#include "sim/random.h"
#include "support/googletest.h"

namespace holdfast::testing::recovery_script_test {
namespace {

constexpr char kEntries[] = "holdfast:fired:lock:job";

// A call of fire.lua by bob. All times in these tests count in milliseconds from the run's time.
struct Call {
  int most = 3;  // With 0, the caller does not have the option.
  int recovery = 0;
  std::optional<int> recorded_time = {};  // By default, `recovery`.
  int scheduled_time = 0;
  int window = 0;
  bool catches_up = false;
  std::string owner = "bob";
  Words more = {};
};

class RecoveryScriptTest : public ::testing::Test {
 protected:
  RecoveryScriptTest() {
    node_.SetGuard("pass", kPass);
    node_.SetGuard("till", "1");
  }

  std::string At(std::int64_t time) const { return absl::StrCat(run_time_ + time); }

  // Returns the record of alice's start with this number. It has no end without an outcome.
  std::string Start(int recovery, const std::string& outcome = "", int scheduled_time = 0) const {
    return absl::StrCat(Unmarked(scheduled_time + recovery, outcome), "\t", recovery);
  }
  std::string Unmarked(int time, const std::string& outcome = "") const {
    const std::string ended = outcome.empty() ? "" : At(500);
    return absl::StrCat(At(time), ":", kAlice, ":7:", At(100), ":", ended, ":", outcome, ":alice");
  }
  std::string Cutoff(int time, const std::string& reason) const {
    return absl::StrCat(At(time), ":::", At(100), "::", reason, ":eve");
  }
  std::string Pause() const { return "9007199254740991::1:" + At(100) + "::paused:eve"; }

  // `lines` begins with the latest entry.
  void SetEntries(const Words& lines) {
    node_.Command({"SET", kEntries, absl::StrJoin(lines, "\n")});
  }
  void Hold(const std::string& nonce) { node_.Command({"SET", "lock:job", nonce + ":7:me"}); }

  // Both return the elements of the reply, separated by spaces.
  std::string Check(const Call& call = {}) { return Run(call, /*fence=*/""); }
  std::string Record(const Call& call) {
    Hold(kBob);
    return Run(call, /*fence=*/"8");
  }
  std::string Open(int next_recovery, int next_time, bool holds_lock = false) const {
    return absl::StrCat("OPEN alice ", next_recovery, " ", At(next_time), holds_lock ? " 1" : " 0");
  }
  std::string End(const std::string& outcome) {
    return node_.Run(core::kEndedScript, keys_, {kBob, "3600000", outcome});
  }
  core::StartedRun LatestRun() {
    return core::RunEntries::Parse(node_.Get(kEntries)).lines().at(0).AsRun();
  }

  // Returns entries around the run's time, in the order in which a node keeps them.
  Words DrawEntries(core::Random& random) const {
    const Words outcomes = {"", "", "stopped", "lost", "ok", "max hold", "lock lost"};
    const Words reasons = {"closed", "closed", "closed late", "closed overlap", "resumed", "new"};
    const auto one_of = [&random](const Words& words) {
      return words[random.Below(static_cast<int>(words.size()))];
    };
    Words lines;
    if (random.Chance(5)) lines.push_back(Pause());
    for (const int time : {1'000, 4, 3, 2, 1, 0, -1, -1'000}) {
      if (random.Chance(time == 1'000 ? 3 : 12)) lines.push_back(Cutoff(time, one_of(reasons)));
      if (!random.Chance(time > 0 ? 10 : 50)) continue;
      if (random.Chance(20)) {
        lines.push_back(Unmarked(time, one_of(outcomes)));
      } else if (time >= 0 && time < 1'000) {
        lines.push_back(Start(time, one_of(outcomes)));
      } else {
        lines.push_back(Start(0, one_of(outcomes), time));
      }
    }
    return lines;
  }

  ScriptNode node_;
  const std::int64_t run_time_ = (node_.NowMs() / 1'000 - 60) * 1'000;
  const Words keys_ = {kGuard, "lock:job", kEntries};

 private:
  std::string Run(const Call& call, const std::string& fence) {
    Words arguments = {
        kBob,       At(call.scheduled_time),      absl::StrCat(call.window), fence, "3600000",
        call.owner, call.catches_up ? At(0) : "0"};
    if (call.most > 0) {
      arguments.push_back(absl::StrCat("recover:", call.most, ":", call.recovery, ":",
                                       At(call.recorded_time.value_or(call.recovery))));
    }
    arguments.append_range(call.more);
    const std::string reply = node_.Run(core::kFireScript, keys_, arguments);
    return std::string(
        absl::StripTrailingAsciiWhitespace(absl::StrReplaceAll(reply, {{"\n", " "}})));
  }
};

TEST_F(RecoveryScriptTest, OnlyACallerWithTheOptionMarksItsRecord) {
  EXPECT_EQ(Check(), "FREE");
  ASSERT_EQ(Record({}), "FIRED");
  EXPECT_THAT(node_.Get(kEntries), AllOf(StartsWith(At(0) + ":" + kBob), EndsWith(":::bob\t0")));
  SetEntries({});
  ASSERT_EQ(Record({.most = 0}), "FIRED");
  EXPECT_THAT(node_.Get(kEntries), EndsWith(":::bob"));
}

TEST_F(RecoveryScriptTest, ARecoveryNeedsTheNextNumberAndTime) {
  SetEntries({Start(0)});
  EXPECT_EQ(Check(), Open(1, 1));
  EXPECT_EQ(Check({.recovery = 1}), Open(1, 1)) << "a check never grants a recovery";
  EXPECT_EQ(Record({}), Open(1, 1));
  EXPECT_EQ(Record({.recovery = 1, .recorded_time = 0}), Open(1, 1));
  EXPECT_EQ(Record({.recovery = 0, .recorded_time = 1}), Open(1, 1));
  EXPECT_EQ(node_.Get(kEntries), Start(0));

  EXPECT_EQ(Record({.recovery = 1}), "FIRED");
  EXPECT_EQ(Record({.recovery = 1}), "FIRED") << "the request may be repeated";
  EXPECT_THAT(node_.Get(kEntries),
              AllOf(StartsWith(At(1) + ":" + kBob), EndsWith(":::bob\t1\n" + Start(0))));
}

TEST_F(RecoveryScriptTest, ANodeThatHasMissedStartsAcceptsAHigherNumber) {
  for (const Words& entries : {Words{Start(0)}, Words{Unmarked(-1'000, "ok")}, Words()}) {
    SetEntries(entries);
    EXPECT_EQ(Record({.recovery = 3, .catches_up = true}), "FIRED");
    EXPECT_EQ(LatestRun().mark, 3);
  }
}

TEST_F(RecoveryScriptTest, OnlyAStopOrALossLeavesARunOpen) {
  for (const std::string outcome : {"stopped", "lost"}) {
    SetEntries({Start(0, outcome)});
    EXPECT_EQ(Check(), Open(1, 1));
    EXPECT_EQ(Record({.recovery = 1}), "FIRED");
  }
  for (const std::string outcome : {"ok", "exit 1", "timeout", "max hold", "lock lost"}) {
    SetEntries({Start(1, outcome), Start(0)});
    EXPECT_EQ(Check(), "DONE alice " + outcome);
    EXPECT_EQ(Record({.recovery = 2}), "DONE alice " + outcome);
  }
}

TEST_F(RecoveryScriptTest, AnEmptyOutcomeIsAResultUntilALossReplacesIt) {
  ASSERT_EQ(Record({}), "FIRED");
  ASSERT_EQ(End(""), "NOTED");
  EXPECT_FALSE(LatestRun().is_open());
  EXPECT_EQ(Record({.recovery = 1}), "DONE bob");
  ASSERT_EQ(End("lost"), "NOTED");
  EXPECT_TRUE(LatestRun().is_open());
  EXPECT_EQ(Record({.recovery = 1}), "FIRED");
}

TEST_F(RecoveryScriptTest, TheCallersLimitEndsRecovery) {
  SetEntries({Start(2, "stopped"), Start(1), Start(0)});
  EXPECT_EQ(Check({.most = 2}), "DONE alice stopped");
  EXPECT_EQ(Record({.most = 2, .recovery = 2}), "DONE alice stopped");
  EXPECT_EQ(Check({.most = 3}), Open(3, 3));
}

TEST_F(RecoveryScriptTest, ARunThatHoldsItsLockIsInProgressEvenAtTheLimit) {
  Hold(kAlice);
  SetEntries({Start(0)});
  EXPECT_EQ(Check(), Open(1, 1, /*holds_lock=*/true));
  SetEntries({Start(3)});
  EXPECT_EQ(Check(), Open(4, 4, /*holds_lock=*/true));
  EXPECT_EQ(Check({.recorded_time = 1'000, .scheduled_time = 1'000}), "RUNS alice " + At(100));
  SetEntries({Start(3, "stopped")});
  EXPECT_EQ(Check(), "DONE alice stopped") << "only its release is still to come";
}

TEST_F(RecoveryScriptTest, APauseOrAnyLaterEntryEndsRecovery) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {Pause(), "DONE eve paused"},
      {Cutoff(3, "closed"), "DONE eve closed"},
      {Cutoff(1'000, "closed overlap"), "DONE eve closed overlap"},
      {Cutoff(700, "resumed"), "DONE eve resumed"},
      {Unmarked(1'000, "ok"), "DONE alice ok"},
      {Start(0, "stopped", /*scheduled_time=*/1'000), "DONE alice stopped"}};
  for (const auto& [later, refusal] : cases) {
    SetEntries({later, Start(0)});
    EXPECT_EQ(Check(), refusal);
    EXPECT_EQ(Record({.recovery = 3}), refusal);
  }
}

TEST_F(RecoveryScriptTest, ACutoffWithinTheLimitOnlyUsesUpNumbers) {
  for (const std::string reason : {"closed", "closed late", "resumed"}) {
    SetEntries({Cutoff(2, reason), Start(0)});
    EXPECT_EQ(Record({.recovery = 1}), Open(3, 3));
    EXPECT_EQ(Record({.recovery = 3}), "FIRED");
  }
}

TEST_F(RecoveryScriptTest, WithoutTheOpenRecordOnlyAPlainCutoffLetsARecoveryPass) {
  SetEntries({Cutoff(1, "closed")});
  EXPECT_EQ(Record({}), "DONE eve closed");
  EXPECT_EQ(Record({.recovery = 1}), "DONE eve closed");
  EXPECT_EQ(Record({.recovery = 2}), "FIRED");
  for (const std::string reason : {"closed late", "closed paused", "resumed", "new"}) {
    SetEntries({Cutoff(0, reason)});
    EXPECT_EQ(Record({.recovery = 2}), "DONE eve " + reason);
  }
}

TEST_F(RecoveryScriptTest, TimersWithinTheWindowRecoverTheRunUnderItsOwnTime) {
  for (const int own_time : {-29'999, 29'999}) {
    SetEntries({Start(1), Start(0)});
    EXPECT_EQ(Check({.scheduled_time = own_time, .window = 30'000}), Open(2, 2));
    EXPECT_EQ(Record({.recovery = 2, .scheduled_time = own_time, .window = 30'000}), "FIRED");
    EXPECT_EQ(core::UnixMs(LatestRun().scheduled_time()), run_time_);
  }
  SetEntries({Start(1)});
  EXPECT_EQ(Check({.scheduled_time = 30'000, .window = 30'000}), "FREE");
  EXPECT_EQ(Check({.scheduled_time = -30'000, .window = 30'000}), "DONE alice");
}

TEST_F(RecoveryScriptTest, BothTheRecordAndTheCallerNeedTheOption) {
  SetEntries({Start(0, "stopped")});
  EXPECT_EQ(Check({.most = 0}), "DONE alice stopped") << "the mark is no part of the owner";
  EXPECT_EQ(Record({.most = 0}), "DONE alice stopped");
  SetEntries({Unmarked(0, "stopped")});
  EXPECT_EQ(Check(), "DONE alice stopped");
  EXPECT_EQ(Record({.recovery = 1}), "DONE alice stopped");
}

TEST_F(RecoveryScriptTest, TheRecordOfTheCallersFailedAttemptUsesNoNumber) {
  SetEntries({Start(0)});
  EXPECT_EQ(Record({.more = {kAlice}}), "FIRED");
  EXPECT_EQ(LatestRun().mark, 0);
}

TEST_F(RecoveryScriptTest, ANodeThatMayHaveLostTheResultRefusesUnlessUnknownIsRun) {
  node_.SetGuard("till", At(5'000));
  SetEntries({Start(0)});
  EXPECT_THAT(Record({.recovery = 1}), StartsWith("FORGOT"));
  EXPECT_EQ(Record({.recovery = 1, .more = {"run"}}), "UNSURE");
}

TEST_F(RecoveryScriptTest, TheLongestOwnerKeepsTheLongestMark) {
  const std::string owner = std::string(core::kMaxOwnerBytes - 2, 'o') + ":7";
  const int most = core::kMaxRecoveries;
  ASSERT_EQ(Record({.most = most, .recovery = most, .owner = owner}), "FIRED");
  ASSERT_EQ(End("ok"), "NOTED");
  EXPECT_EQ(LatestRun().run.owner, owner);
  EXPECT_EQ(LatestRun().mark, most);
  EXPECT_EQ(Check({.most = most}), "DONE " + owner + " ok");
}

TEST_F(RecoveryScriptTest, SchedulersPredictTheVoteForRandomEntries) {
  constexpr int kCases = 2'000;
  const std::uint32_t seed = core::TestSeed();
  SCOPED_TRACE(core::SeedText(seed));
  core::Random random(seed);
  int accepted = 0;
  for (int i = 0; i < kCases; ++i) {
    SetEntries(DrawEntries(random));
    const core::RunEntries entries = core::RunEntries::Parse(node_.Get(kEntries));
    const int most = 1 + random.Below(5);
    // A node that accepts any recovery also accepts the one with the highest number.
    const bool is_accepted = Record({.most = most, .recovery = most}) == "FIRED";
    ASSERT_EQ(entries.AcceptsRecovery(core::ParseJobTime(At(0)), most), is_accepted)
        << most << " recoveries of " << At(0) << " after\n"
        << entries.Text();
    if (is_accepted) ++accepted;
  }
  EXPECT_THAT(accepted, AllOf(Gt(kCases / 10), Lt(kCases * 9 / 10)));
}

}  // namespace
}  // namespace holdfast::testing::recovery_script_test
