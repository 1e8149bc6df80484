// Scenes in which schedulers stand by, because another one has registered a different schedule.
#include "sim/jobs/director.h"

namespace holdfast::core::job_sim {
namespace {

JobsFile FileWith(std::string times, std::string group = "") {
  return {{{"job0", std::move(times)}}, std::move(group)};
}

}  // namespace

// J16: a standby ends by a takeover, a reload or a restart. Its times get an outcome, but
// run only if the canary was gone when they were due.
void Director::Takeover() {
  Ledger& ledger = SetQuiet(Missed::kAll);
  Host& stable = StartHost({"stable"}, FileWith("UTC all"));
  if (Chance(50)) StartHost({"colleague"}, FileWith("UTC all"));
  Until(T(1) + 2s);
  const std::string canarys_times = std::array{"UTC rare", "UTC even", ""}[Below(3)];
  Host& canary = StartHost({"canary"}, FileWith(canarys_times));
  Until(T(4) + 6s);
  StopOrKill(canary);
  const bool has_own_runs = canarys_times == "UTC even";
  ledger.Owe(Owed::kKnownOutcome, has_own_runs ? world.now() : T(1));
  if (canarys_times.empty() || Chance(30)) {
    Until(T(6) + 3s);
    if (Chance(50)) {
      stable.LoadFile(FileWith("UTC all"));
    } else {
      StopOrKill(stable);
      StartHost({"rollback"}, FileWith("UTC all"));
    }
    ledger.deployed = world.now();
  } else {
    if (!has_own_runs) ledger.Owe(Owed::kRun, world.now());
    Until(T(10) + 3s);
  }
  FinishWithFirstJob();
  if (ledger.HasRun(T(3))) world.Fail("a time runs although another schedule was in force");
}

// J7: the heartbeats name a job on standby, unless an operator has paused or retired it.
void Director::Standby() {
  SetQuiet(AnyMissed());
  const auto expect_report = [this](bool is_expected, const std::string& otherwise) {
    Wait(16s, 18s);
    if (HealthOf("job0").standby.has_value() != is_expected) world.Fail(otherwise);
  };
  Host& stable = StartHost({"stable"}, FileWith("UTC all"));
  Until(T(1) + 2s);
  const bool disables = Chance(50);
  Host& other = StartHost({"other"}, FileWith(disables ? "" : "UTC even"));
  Wait(1s, 2s);
  if (disables) StopOrKill(other);
  expect_report(true, "a standby is not reported");
  Order(JobChange::kPause);
  expect_report(false, "a standby is reported during a pause");
  Order(JobChange::kResume);
  expect_report(true, "a standby is not reported after a pause");
  if (!disables) {
    Order(JobChange::kRetire);
    expect_report(false, "a standby is reported for a retired job");
    // What the operator has switched off is not owed.
    job().deployed = world.now();
  }
  stable.LoadFile(FileWith("UTC all"));
  FinishWithFirstJob();
  if (!disables && !stable.gaps.empty()) world.Fail("a retired job has missed runs");
}

// J16: a scheduler that has the job disabled ends its alert only within its own group.
void Director::DisabledElsewhere() {
  SetQuiet(AnyMissed());
  const bool is_same_group = Chance(30);
  const std::string group = is_same_group || Chance(50) ? "billing" : "";
  const std::string other_group = Chance(50) ? "search" : "";
  StartHost({"disabled"}, FileWith("", is_same_group ? group : other_group));
  Wait(1s, 2s);
  Host& enabled = StartHost({"enabled"}, FileWith("UTC all", group));
  Until(T(1) + 2s);
  StopOrKill(enabled);
  Wait(60s, 65s);
  if (HealthOf("job0").is_unattended == is_same_group) {
    world.Fail(is_same_group ? "an aborted canary leaves a disabled job enabled"
                             : "a disabled job silences that of another service");
  }
  job().CheckEnd();
}

}  // namespace holdfast::core::job_sim
