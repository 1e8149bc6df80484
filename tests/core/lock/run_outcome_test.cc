// The rule that decides the outcome of a job's run (J24).
#include "lock/core/run_outcome.h"

#include "core/suite.h"
#include "lock/core/failure.h"
#include "lock/core/revocation.h"

namespace holdfast::core::run_outcome_test {
namespace {

TEST(RunOutcomeTest, ARunIsASuccessOnlyIfItKeptItsLockAndWasLeftAlone) {
  struct Case {
    RunEnd end;
    Loss loss;
    std::string outcome;
  };
  const std::vector<Case> cases = {
      {{"ok"}, Loss::kNone, "ok"},
      {{""}, Loss::kNone, ""},
      {{"ok"}, Loss::kLost, "lost"},
      {{""}, Loss::kMaxHold, "max hold"},
      {{"mine"}, Loss::kLost, "mine"},
      {{.result = "ok", .was_told_to_stop = true}, Loss::kNone, "stopped"},
      {{.result = "mine", .was_told_to_stop = true}, Loss::kNone, "mine"},
      {{.result = "ok", .was_told_to_stop = true}, Loss::kLost, "lost"},
      {{.result = "exit 3", .loss_replaces = LossReplaces::kAnyResult}, Loss::kLost, "lost"},
      {{.result = "ok", .loss_replaces = LossReplaces::kNothing}, Loss::kLost, "ok"},
      {{.result = "ok", .is_from_c = true}, Loss::kMaxHold, "lock lost"},
  };
  for (const Case& each : cases) EXPECT_EQ(OutcomeOfRun(each.end, each.loss), each.outcome);
}

TEST(RunOutcomeTest, AnInterruptionReplacesAnyResultOfARecoverableRun) {
  const auto outcome = [](RunEnd end, Loss loss = Loss::kNone) {
    end.is_recoverable = true;
    return OutcomeOfRun(end, loss);
  };
  EXPECT_EQ(outcome({"ok"}), "ok");
  EXPECT_EQ(outcome({"exit 3"}), "exit 3");
  EXPECT_EQ(outcome({.result = "signal 15", .was_told_to_stop = true}), "stopped");
  EXPECT_EQ(outcome({"CANCELLED"}), "stopped");
  EXPECT_EQ(outcome({kClosedByUser}), "stopped");
  EXPECT_EQ(outcome({"exit 3"}, Loss::kLost), "lost");
  EXPECT_EQ(outcome({.result = "CANCELLED", .was_told_to_stop = true}, Loss::kMaxHold), "max hold");
  EXPECT_EQ(outcome({.result = "ok", .is_from_c = true}, Loss::kLost), "lost");
  EXPECT_EQ(outcome({.result = "ok", .is_from_c = true}, Loss::kMaxHold), "max hold");
  EXPECT_EQ(outcome({.result = "timeout", .loss_replaces = LossReplaces::kNothing}, Loss::kLost),
            "timeout");
}

TEST(RunOutcomeTest, TheResultOfTheReleaseCarriesTheCauseOfALoss) {
  EXPECT_EQ(LossShownBy(absl::OkStatus()), Loss::kNone);
  EXPECT_EQ(LossShownBy(NoQuorumError("job")), Loss::kNone);
  EXPECT_EQ(LossShownBy(LostError("job")), Loss::kLost);
  absl::Status limited = LostError("job");
  MarkAsMaxHold(limited);
  EXPECT_EQ(LossShownBy(limited), Loss::kMaxHold);
  absl::Status released = LostError("job");
  MarkAsGone(released, Revocation::kReleased);
  EXPECT_EQ(LossShownBy(released), Loss::kNone);
}

}  // namespace
}  // namespace holdfast::core::run_outcome_test
