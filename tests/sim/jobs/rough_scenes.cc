// Scenes in which much is lost. No time may run twice, and no outcome may be wrong.
#include "sim/jobs/director.h"

namespace holdfast::core::job_sim {

// Any fault at any time.
void Director::Wild() {
  period = 5s;
  most_skew = Chance(50) ? 900ms : 200ms;
  max_running = Chance(20) ? 1 : 0;
  Set(AnyMissed(), 1, Chance(70));
  if (Chance(25)) AddJob(static_cast<Overlap>(Below(3)), AnyMissed(), world.Between(0s, 7s));
  for (Ledger& ledger : jobs) ledger.keeps = false;
  const bool loses_data = Chance(60);
  job().deploys = Chance(40);
  world.lost_percent = std::array{0, 3, 10, 20}[Below(4)];
  world.late_percent = std::array{0, 3, 15}[Below(3)];
  mishaps = {.bare_quorums = 20, .stalls = 2, .failed_starts = 8, .long_runs = 15};
  if (loses_data) LayAmbush(10, true);
  if (recoveries > 0 && Chance(70)) InterruptRuns(40);
  SendLatecomers(20);
  StartHosts(3);
  Wait(0s, 10s);
  // The registration counts once a server has it.
  if (!loses_data && !job().deploys && world.Record("job0").schedule().number > 0) {
    job().Owe(Owed::kOutcome, world.now() + 2s);
  }
  while (world.now() < T(12)) {
    if (loses_data && Chance(25)) {
      LoseData(Below(world.size()), static_cast<Restart>(Below(4)));
    } else {
      WildFault();
    }
    Wait(0s, 4s);
  }
  mishaps = {};
  world.lost_percent = world.late_percent = 0;
  for (Server& server : world.servers) server.down_till = {};
  // The last host to start has the last word about the schedule.
  Wait(12s, 12s);
  StartHost();
  Finish(12s);
}

void Director::WildFault() {
  Process& process = Chance(70)
                         ? hosts[hosts.size() - 1 - Below(std::min<int>(hosts.size(), 3))].process
                         : processes[Below(static_cast<int>(processes.size()))];
  const int node = Below(world.size());
  switch (Below(9)) {
    case 0:
      return Kill(process);
    case 1:
      return Call(job(), {job().spec.next_time_after(world.now() - period), period / 2});
    case 2:
      return world.Stall(process, world.Between(0s, 10s));
    case 3:
      world.servers[node].down_till = world.now() + world.Between(0s, 15s);
      return world.Say("scene", "server ", node, " is down until ",
                       Show(world.servers[node].down_till));
    case 4:
      return Snapshot();
    case 5:
      return Command(Chance(40) ? JobChange::kPause : JobChange::kResume);
    case 6:
      return world.Refuse(node, AnyRefusal(world.now() + world.Between(0s, 10s)));
    case 7:
      if (job().deploys) Deploy(std::array{"UTC all", "UTC even", "UTC odd"}[Below(3)]);
      [[fallthrough]];
    default:
      Kill(process);
      StartHost();
  }
}

// The runner dies before it reports its run, and one of its voters loses the mark.
void Director::LayAmbush(int percent, bool replaces_host) {
  mishaps.on_start = [this, percent, replaces_host](Process& runner, int voter) {
    if (!Chance(percent)) return;
    Kill(runner);
    LoseData(voter, AnyRestart());
    // Any client may be the first to find the server empty.
    world.At(world.now() + world.Between(1ms, 200ms), [this, replaces_host] {
      replaces_host ? void(StartHost()) : Call(job(), {kEpoch - 1h});
    });
  };
}

// A scheduler stalls after it has reported a gap, and a slow host still tries one of these times.
void Director::SendLatecomers(int percent) {
  mishaps.on_gap = [this, percent](Process& reporter, Ledger& ledger, const JobGap& gap) {
    if (!Chance(percent)) return;
    world.Stall(reporter, 3s);
    for (const milliseconds delay : {0ms, world.Between(0ms, 2800ms)}) {
      world.At(world.now() + delay, [this, &ledger, gap] { Call(ledger, {gap.last, 1s}); });
    }
  };
}

// J3, J5: runs that only a bare quorum knows of, with clocks that let votes come early.
void Director::Ambush() {
  most_skew = 900ms;
  Set(AnyMissed()).keeps = false;
  mishaps.bare_quorums = 100;
  LayAmbush(70, true);
  StartHosts(2);
  for (int k = 1; k <= 3; ++k) {
    Until(T(k) - 1500ms);
    Snapshot();
  }
  job().Owe(Owed::kOutcome, T(1) - 1s);
  job().OweNothingAfter(world.size() == 1 ? kEpoch : kJobNever);
  Until(T(3) + 5s);
  Finish(8s);
}

// J3: `run --once-per` on hosts whose timers differ, without any scheduler.
void Director::Callers() {
  if (evicts_ && world.eviction_random.Chance(50)) return PolicyChange();
  most_skew = 900ms;
  Set(Missed::kLatest).keeps = false;
  Call(job(), {kEpoch - 1s, 1s});
  Until(kEpoch + 3s);
  if (!job().HasRun(kEpoch - 1s)) world.Fail("new servers refuse a job");
  mishaps.bare_quorums = 100;
  LayAmbush(70, false);
  period = 20s;
  for (int k = 1; k <= 4; ++k) {
    const milliseconds apart = Chance(50) ? period / 2 : 0ms;
    const JobTime early = T(k) - world.Between(0ms, 900ms);
    Until(early);
    Snapshot();
    Call(job(), {T(k), 1s, apart});
    for (Until(T(k) + 7s); world.now() < T(k) + 10s; Wait(500ms, 1s)) {
      Call(job(), {apart > 0ms ? world.now() : T(k), 0s, apart});
    }
  }
  mishaps = {};
  Until(T(6));
  Call(job(), {T(6), 1s, period / 2});
  Until(T(6) + 2s);
  CheckRunsSince(T(6));
}

// E1: a new client turns the shadows on while an attempt is under way. Others try its time later.
void Director::PolicyChange() {
  evicts_ = false;  // This scene sets the policies itself.
  world.sends_all_unwrapped = true;
  Set(Missed::kLatest).keeps = false;
  Call(job(), {kEpoch, 1s});
  Until(T(1));
  Call(job(), {T(1), 5s});
  Wait(0ms, 30ms);
  BeginEvictions();
  Call(job(), {kEpoch});
  for (Until(T(1) + 4s); world.now() < T(2); Wait(1s, 2s)) Call(job(), {T(1), 1s});
  Call(job(), {T(2), 1s});
  Wait(2s, 2s);
  CheckRunsSince(T(2));
}

// J5: times are closed while a later mark is in place, which is then withdrawn.
void Director::Race() {
  Set(Chance(50) ? Missed::kLatest : Missed::kNone).Owe(Owed::kOutcome, T(1) - 1s);
  job().keeps = false;
  StartHosts(2);
  Until(T(1) + 2s);
  StopHosts();
  Until(T(3));
  if (Chance(70)) Call(job(), {.planned = T(3), .hesitates = world.Between(500ms, 2s)});
  Wait(100ms, 400ms);
  SendLatecomers(100);
  StartHost();
  Wait(1s, 1s);
  Finish(8s);
}

// J5: calls whose syncs fail run the job for so long that the servers trim their marks.
void Director::Trimming() {
  period = 5s;
  Set(AnyMissed(), 3).Owe(Owed::kOutcome, T(1) - 1s);
  StartHost();
  Until(T(1) + 2s);
  StopHosts();
  const int last = 20 + Below(12), away = std::array{0, 50, 80}[Below(3)];
  PlanCalls(2, last);
  for (int k = 2; k <= last; ++k) {
    Until(T(k) - 1s);
    if (Chance(away)) world.servers[0].down_till = T(k) + 3s;
  }
  Until(T(last) + 1s);
  // The resume line is a bar over all trimmed times.
  if (Chance(35)) {
    Order(JobChange::kPause);
    Order(JobChange::kResume);
  }
  Until(T(last) + 4s);
  // Marks that are withdrawn leave room at the end of a list.
  for (int k = 1; k <= 2 && Chance(85); ++k) {
    Until(T(last + k));
    Call(job(), {.planned = T(last + k), .hesitates = T(last + 2) + 1s - world.now()});
  }
  Until(T(last + 2) + 2s);
  StartHosts(2);
  Finish();
}

// Servers keep their data, but refuse commands. Late callers try times that have an outcome.
void Director::Refusals() {
  period = 5s;
  Set(AnyMissed()).Owe(Owed::kOutcome, T(1) - 1s);
  StartHosts(3);
  Until(T(1) + 1s);
  mishaps = {.bare_quorums = 20, .failed_starts = 20};
  SendLatecomers(20);
  for (bool pauses = true; world.now() < T(9); Wait(1s, 4s)) {
    const Refusal refusal = AnyRefusal(world.now() + world.Between(0s, 8s));
    const int percent = Chance(40) ? 100 : 40;
    for (int node = 0; node < world.size(); ++node) {
      if (Chance(percent)) world.Refuse(node, refusal);
    }
    if (Chance(25)) {
      Command(std::exchange(pauses, !pauses) ? JobChange::kPause : JobChange::kResume);
    }
    if (Chance(60)) {
      Call(job(), {job().spec.next_time_after(world.now() - (1 + Below(2)) * period), 1s});
    }
  }
  Finish(25s);
}

}  // namespace holdfast::core::job_sim
