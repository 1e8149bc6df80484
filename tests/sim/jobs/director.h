// Plays scenes. Each scene sets the stage, lets things go wrong, and says what is owed despite
// that.
#ifndef HOLDFAST_TESTS_SIM_JOBS_DIRECTOR_H_
#define HOLDFAST_TESTS_SIM_JOBS_DIRECTOR_H_

#include "sim/jobs/stage.h"

namespace holdfast::core::job_sim {

class Director : public Stage {
 public:
  using Stage::Stage;

  // Faults at random (rough_scenes.cc).
  void Wild();
  void Ambush();
  void Callers();
  void Race();
  void Trimming();
  void Refusals();
  void PolicyChange();

  // What operators do, and little else, so that much is owed (calm_scenes.cc).
  void Outage();
  void Deadline();
  void Blackout();
  void Repeats();
  void Amnesia();
  void Rolling();
  void Deploys();
  void Pauses();
  void OldPause();
  void LossyPauses();
  void ClocksAhead();
  void Crowd();
  void Brink();
  void Canary();
  void Owners();
  void CronHost();
  void Rerun();

  // Schedulers that keep standing by (standby_scenes.cc).
  void Takeover();
  void Standby();
  void DisabledElsewhere();

  // Jobs that are deleted, or only seem so (retirement_scenes.cc).
  void Dropped();
  void Successor();
  void Stranger();
  void Comeback();
  void FullHeartbeats();

  // Deploys that go wrong (mishap_scenes.cc).
  void Mishap();
  void CanaryAddsJob();
  void CanaryLeavesDoubt();
  void CanaryBeforeOutage();
  void TakeBack();
  void PartialReload();
  void FailedReload();
  void TwoGroups();
  void Acknowledgement();

  // Deploys at random (services_scene.cc).
  void Services();

  // Runs that are interrupted and recovered (recovery_scenes.cc). `recoveries` must be set.
  void MustFinish();
  void Watch();
  void Downtime();
  void LongDowntime();
  void TimerDies();
  void LostLock();
  void FailingRecovery();
  void GivenUp();
  void MixedFormats();

  // Lets the servers of some seeds evict keys. Call it before the scene.
  void AllowEvictions();
  // For the end of any scene.
  void CheckRequests();

 private:
  bool Chance(int percent) { return world.random.Chance(percent); }
  int Below(int bound) { return world.random.Below(bound); }
  void Until(JobTime time) { world.RunUntil(time); }
  void Wait(milliseconds low, milliseconds high) { Until(world.now() + world.Between(low, high)); }
  Missed AnyMissed() { return static_cast<Missed>(Below(3)); }
  Restart AnyRestart() { return static_cast<Restart>(Below(3)); }

  void ChoosePolicies();
  Policy AnyEvictingPolicy();
  // All servers evict often from now on.
  void BeginEvictions();
  // Changes the policy of all servers at once, or of each at its own time.
  void PlanPolicyChange(Policy policy, milliseconds within);
  void ChangePolicyAt(JobTime time, int node, Policy policy);
  // Restarts the server. If its policy allows that, it may evict its guard instead.
  void LoseData(int node, Restart how);

  // Adds the servers and the first job, and lets a second pass.
  Ledger& Set(Missed missed, int least_servers = 1, bool as_new = true);
  // Likewise with `job_count` jobs, for long scenes in which the schedulers do little.
  Ledger& SetQuiet(Missed missed, int job_count = 1);
  void StopOrKill(Host& host);
  void StartHosts(int most);
  // Calls the first job at each time from T(first) to T(last). The calls do not sync it.
  void PlanCalls(int first, int last);
  void StopHosts();
  void KillAll();
  void StallAll(milliseconds length);
  void RestartAll();
  void Snapshot();
  Refusal AnyRefusal(JobTime till);
  // Waits for the result, which must be a success.
  void Order(JobChange change);
  // Ends the faults and waits for `rest`. Resumes the job, and checks that all is well again.
  void Finish(milliseconds rest = 3s);

  // Waits, and fails with `finding` if the first job's health has this flaw at any moment.
  void WaitWithout(bool Health::* flaw, milliseconds time, const std::string& finding);
  void CheckRunsSince(JobTime time);
  // Ends a scene whose hosts do not all have the same jobs. The first job must run again.
  void FinishWithFirstJob();
  // A deleted job returns, after a brief or a long absence.
  void RestoreDeletedJob(Host& successor, JobsFile file, JobTime deleted_at);

  void Disable(int node, JobTime till);
  void WildFault();
  void LayAmbush(int percent, bool replaces_host);
  void SendLatecomers(int percent);

  // As Set(), for the scenes about recoveries.
  Ledger& SetRecoverable(Overlap overlap, Missed missed, int least_servers = 1);
  // Kills the process, and soon starts a new host.
  void Replace(Process& runner);
  // Kills, stops or freezes the process.
  void Interrupt(Process& runner);
  void InterruptRuns(int percent);
  void CrashInNextRun(bool reports_start);
  void ExpectRecovery(JobTime run, bool is_owed);

  bool evicts_ = false;
  JobTime order_ends_{};  // When Order() stops waiting.
};

}  // namespace holdfast::core::job_sim

#endif  // HOLDFAST_TESTS_SIM_JOBS_DIRECTOR_H_
