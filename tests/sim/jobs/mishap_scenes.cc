// Scenes in which a deploy goes wrong or is undone. The health check must be neither silent about a
// job that has stopped, nor alarmed by a healthy one.
#include "jobs/core/job_acknowledgement.h"
#include "sim/jobs/director.h"

namespace holdfast::core::job_sim {
namespace {

// By then, a job whose scheduler has gone is taken back, retired or reported.
constexpr milliseconds kUntilSettled = 70s;
// By then, the heartbeats show a change, even if an eviction has brought back older ones (E12).
constexpr milliseconds kUntilNoticed = 25s;

JobsFile StableFile(std::string group = "billing") {
  return {{{"job1", "UTC rare"}}, std::move(group)};
}

JobsFile CanaryFile(std::string group = "billing", std::string times = "UTC all") {
  return {{{"job0", std::move(times)}, {"job1", "UTC rare"}}, std::move(group)};
}

}  // namespace

void Director::Mishap() {
  constexpr std::array kMishaps = {
      &Director::CanaryAddsJob,      &Director::CanaryLeavesDoubt, &Director::CanaryLeavesDoubt,
      &Director::CanaryBeforeOutage, &Director::TakeBack,          &Director::PartialReload,
      &Director::FailedReload,       &Director::TwoGroups,         &Director::Acknowledgement};
  std::invoke(kMishaps[Below(kMishaps.size())], *this);
}

void Director::WaitWithout(bool Health::* flaw, milliseconds time, const std::string& finding) {
  const JobTime end = world.now() + time;
  while (world.now() < end) {
    Wait(500ms, 1500ms);
    if (HealthOf("job0").*flaw) return world.Fail(finding);
  }
}

// J15, J17: the job of a canary that has stopped cleanly retires, without an alert. That is a
// guess, because its host may only be rebooting.
void Director::CanaryAddsJob() {
  SetQuiet(Missed::kLatest, 2);
  Host& stable = StartHost({"stable"}, StableFile());
  if (Chance(50)) StartHost({"colleague"}, StableFile());
  Wait(1s, 2s);
  Host& canary = StartHost({"canary"}, CanaryFile());
  Until(T(Chance(50) ? 1 : 5) + 2s);  // A young scheduler judges no absence.
  canary.Stop();
  WaitWithout(&Health::is_retired, 25s, "a job retires before anybody can take it over");
  WaitWithout(&Health::is_unattended, kUntilSettled - 25s, "an aborted canary raises an alert");
  if (!HealthOf("job0").is_retired) world.Fail("the job of an aborted canary does not retire");
  if (!HealthOf("job0").is_retirement_guessed) world.Fail("a guess passes for a proof");
  const bool is_proven = Chance(30);
  if (is_proven) {
    stable.LoadFile(StableFile());
    Wait(kUntilNoticed, kUntilNoticed);
    if (HealthOf("job0").is_retirement_guessed) world.Fail("a later load proves no retirement");
  }
  const JobTime missed_time = job().spec.next_time_after(world.now());
  Until(missed_time + job().spec.delay + 3s);
  const bool is_same_host = Chance(50);
  StartHost({is_same_host ? "canary" : "canary again"}, CanaryFile());
  Wait(5s, 5s);
  const bool must_catch_up = is_same_host && !is_proven;
  if (job().HasRun(missed_time) != must_catch_up) {
    world.Fail(must_catch_up ? "a reboot loses a run" : "a deploy triggers a run");
  }
  FinishWithFirstJob();
}

// J17: the stable scheduler lacks the canary's job, but that proves nothing.
void Director::CanaryLeavesDoubt() {
  enum Doubt {
    kCrash,
    kNoGroup,
    kOtherGroup,
    kFailedReload,
    kSkippedFiles,
    kPartialSuccessor,
    kDoubtCount,
  };
  const int doubt = Below(kDoubtCount);
  SetQuiet(Missed::kLatest, 3);
  const std::string group = doubt == kNoGroup ? "" : "billing";
  JobsFile stable_file = StableFile(doubt == kOtherGroup ? "search" : group);
  Host& stable = StartHost({"stable"}, stable_file);
  Wait(1s, 2s);
  // The end of this one makes the stable scheduler look at all jobs, which a crash does not.
  Host& bystander = StartHost({"bystander"}, {{{"job2", "UTC rare"}}, stable_file.group});
  Wait(1s, 2s);
  Host& canary = StartHost({"canary"}, CanaryFile(group));
  Wait(1s, 2s);
  if (doubt != kCrash) bystander.Stop();
  Until(T(1) + 2s);
  if (doubt == kFailedReload) stable.FailReload();
  if (doubt == kSkippedFiles) {
    stable_file.has_skipped_files = true;
    stable.LoadFile(stable_file);
  }
  if (doubt == kPartialSuccessor) {
    StartHost({"successor"}, {.group = group, .has_skipped_files = true});
  }
  Wait(16s, 16s);  // After an eviction, the last heartbeat may seem 12.5 s old (E12).
  if (doubt == kCrash) {
    Kill(canary.process);
  } else {
    canary.Stop();
  }
  WaitWithout(&Health::is_retired, 43s, "a job retires without certain evidence");
  if (!HealthOf("job0").is_unattended) world.Fail("a job stops in silence");
  if (doubt == kCrash) bystander.Stop();
  WaitWithout(&Health::is_retired, 20s, "a job retires without certain evidence");
  StartHost({"canary again"}, CanaryFile(group));
  FinishWithFirstJob();
}

// J17: after an outage of the servers, a scheduler that has the canary's job needs time to return.
void Director::CanaryBeforeOutage() {
  SetQuiet(Missed::kLatest, 2);
  StartHost({"stable"}, StableFile());
  Wait(1s, 2s);
  Host& slow = StartHost({"slow"}, CanaryFile());
  Wait(1s, 2s);
  Host& canary = StartHost({"canary"}, CanaryFile());
  Until(T(1) + 2s);
  world.Stall(slow.process, 70s);
  canary.Stop();
  Wait(1s, 1s);
  for (Server& server : world.servers) server.down_till = world.now() + 45s;
  WaitWithout(&Health::is_retired, 80s, "a job retires because of an outage");
  FinishWithFirstJob();
}

// J15, J17: a job is neither unattended nor retired while a standby is about to take it back.
void Director::TakeBack() {
  SetQuiet(Missed::kLatest, 2);
  const std::string group = Chance(50) ? "billing" : "";
  StartHost({"without the job"}, StableFile(group));
  Wait(1s, 2s);
  StartHost({"stable"}, CanaryFile(group));
  Until(T(1) + 2s);
  Host& canary = StartHost({"canary"}, CanaryFile(group, "UTC even"));
  Wait(kUntilNoticed, kUntilNoticed + 10s);
  StopOrKill(canary);
  WaitWithout(&Health::is_unattended, kUntilSettled, "a job that is taken back raises an alert");
  FinishWithFirstJob();
}

// J15, J17: a reload that skips a file, or finds a bare `jobs:`, stops a job but does not retire
// it.
void Director::PartialReload() {
  SetQuiet(Missed::kLatest, 2);
  Host& host = StartHost({}, CanaryFile());
  Until(T(1) + 2s);
  JobsFile partial = StableFile();
  if (Chance(50)) partial.times.clear();
  partial.has_skipped_files = true;
  host.LoadFile(partial);
  WaitWithout(&Health::is_retired, 43s, "a partial reload retires a job");
  if (!HealthOf("job0").is_unattended) world.Fail("a job stops in silence");
  if (HealthOf("job1").is_unattended != partial.times.empty()) {
    world.Fail("a job that a partial reload has kept seems unattended");
  }
  host.LoadFile(CanaryFile());
  FinishWithFirstJob();
  if (HealthOf("job0").is_unattended) world.Fail("an alert outlasts its cause");
}

// J22.
void Director::FailedReload() {
  SetQuiet(AnyMissed(), 2);
  Host& host = StartHost({}, CanaryFile());
  Until(T(1) + 2s);
  host.FailReload();
  Wait(1s, 20s);
  if (!HealthOf("job0").has_failed_reload) world.Fail("a failed reload is not reported");
  host.LoadFile(CanaryFile());
  Wait(1s, 2s);
  if (HealthOf("job0").has_failed_reload) world.Fail("a failed reload outlasts a good one");
  FinishWithFirstJob();
}

// J21: two groups have the same job name and schedule, until one of them gives the job up.
void Director::TwoGroups() {
  SetQuiet(Missed::kLatest, 2);
  const std::string second_group = std::array{"search", "search", "billing", ""}[Below(4)];
  Host& first = StartHost({"first"}, CanaryFile());
  Wait(1s, 2s);
  Host& second = StartHost({"second"}, CanaryFile(second_group));
  const JobTime shared_at = world.now();
  Wait(kUntilNoticed, kUntilNoticed);
  const std::optional<JobRecord::Sharing> sharing = HealthOf("job0").sharing;
  if (sharing.has_value() != (second_group == "search")) {
    world.Fail(sharing ? "colleagues seem to share a job" : "two groups share a job in silence");
  }
  if (sharing && sharing->since > shared_at + 2s) world.Fail("a shared job is reported late");
  Host& leaving = Chance(50) ? first : second;
  if (Chance(50)) {
    leaving.LoadFile(StableFile(leaving.loads.back().file.group));
  } else {
    StopOrKill(leaving);
  }
  Wait(kUntilNoticed, kUntilNoticed);
  if (HealthOf("job0").sharing) world.Fail("a job stays shared without a second group");
  FinishWithFirstJob();
}

// J23: an acknowledgement covers the runs that were missed before it, but neither the run in
// progress, whose host then dies, nor later times.
void Director::Acknowledgement() {
  Ledger& ledger = SetQuiet(Missed::kLatest);
  ledger.spec.overlap = Overlap::kSkip;
  Host& host = StartHost();
  Until(T(1) + 2s);
  host.Stop();
  Until(T(3) + 2s);
  Host& successor = StartHost();
  Wait(2s, 2s);
  successor.Stop();
  Until(T(4));
  Call(ledger, {.planned = T(4), .wait = 1s, .lasts = 8s});
  Process& caller = processes.back();
  Wait(2s, 3s);
  Order(JobChange::kAcknowledge);
  if (changed != true) world.Fail("a missed run cannot be acknowledged");
  Order(JobChange::kAcknowledge);
  if (changed != false) world.Fail("a missed run is acknowledged twice");
  Kill(caller);
  Until(T(6) + 2s);
  StartHost();
  FinishWithFirstJob();
  const JobState record = world.Record("job0");
  const auto is_covered = [&record](JobTime time) {
    return AcknowledgementOf(record.acknowledgements(), time).has_value();
  };
  if (!is_covered(T(2))) world.Fail("an acknowledgement is lost");
  if (is_covered(T(5))) world.Fail("an acknowledgement covers a later time");
  if (is_covered(T(4))) world.Fail("an acknowledgement covers a run in progress");
}

}  // namespace holdfast::core::job_sim
