// Scenes of schedulers whose job has `recoveries` (J26). RunStarts checks each start, and these
// scenes say which recoveries are owed.
#include "sim/jobs/director.h"

namespace holdfast::core::job_sim {
namespace {

// By then, a dead holder's lock has expired, and a scheduler has acted on that.
constexpr milliseconds kUntilRecovered = kLockTtl + 1500ms;

}  // namespace

Ledger& Director::SetRecoverable(Overlap overlap, Missed missed, int least_servers) {
  Ledger& first = Set(missed, least_servers);
  first.spec.overlap = overlap;
  world.Say("scene", recoveries, " recoveries, and overlap ", static_cast<int>(overlap));
  return first;
}

void Director::Replace(Process& runner) {
  Kill(runner);
  world.At(world.now() + world.Between(0s, 3s), [this] { StartHost(); });
}

void Director::Interrupt(Process& runner) {
  if (!runner.alive) return;
  const auto host = std::ranges::find(hosts, &runner, [](Host& each) { return &each.process; });
  if (host == hosts.end() || host->was_stopped() || Chance(40)) return Replace(runner);
  if (Chance(40)) return world.Stall(runner, world.Between(2s, 8s));
  host->Stop();
  StartHost();
}

void Director::InterruptRuns(int percent) {
  mishaps.run_time = 1500ms;
  mishaps.on_start = [this, percent](Process& runner, int) {
    if (!Chance(percent)) return;
    if (Chance(25)) return Replace(runner);  // It has not reported the start yet.
    world.At(world.now() + world.Between(0ms, 1s), [this, &runner] { Interrupt(runner); });
  };
  mishaps.dies_at_record = [this, percent](Process& runner) {
    if (!Chance(percent / 4)) return false;
    world.At(world.now() + 1ms, [this, &runner] { Replace(runner); });
    return true;
  };
}

// Kills all processes during the first run that starts from now on.
void Director::CrashInNextRun(bool reports_start) {
  mishaps.run_time = 2s;
  mishaps.on_start = [this, reports_start](Process&, int) {
    if (!reports_start) KillAll();
    world.At(world.now() + 1s, [this] {
      KillAll();
      mishaps = {};
    });
  };
}

void Director::ExpectRecovery(JobTime run, bool is_owed) {
  const RunStarts::Start* const last = job().run_starts->LastOf(run);
  if (last == nullptr) return world.Fail("a run has not even started");
  if ((last->number > 0) == is_owed) return;
  world.Fail(is_owed ? "an interrupted run is not recovered" : "a run is recovered out of turn");
}

// With `overlap: queue` and `missed: all`, every time finishes, or uses up its recoveries.
void Director::MustFinish() {
  constexpr int kTimes = 6;
  enum Hindrance {
    kNone,
    kServersDown,
    kBareQuorums,
    kFailedStarts,
    kLossyNetwork,
    kHindranceCount
  };
  period = Chance(50) ? 2s : 5s;
  SetRecoverable(Overlap::kQueue, Missed::kAll);
  StartHosts(3);
  Wait(500ms, 500ms);
  InterruptRuns(std::array{30, 50, 80}[Below(3)]);
  const int hindrance = Below(kHindranceCount);
  world.Say("scene", "hindrance ", hindrance);
  for (int node = world.quorum(); node < world.size() && hindrance == kServersDown; ++node) {
    world.servers[node].down_till = T(kTimes) + 10s;
  }
  if (hindrance == kBareQuorums) mishaps.bare_quorums = 50;
  if (hindrance == kFailedStarts) mishaps.failed_starts = 30;
  if (hindrance == kLossyNetwork) world.lost_percent = world.late_percent = 4;
  Until(T(kTimes) + 10s);
  Finish(25s);
  const RunStarts& starts = *job().run_starts;
  for (int k = 2; k <= kTimes; ++k) {
    if (starts.HasFinished(T(k)) || starts.HasUsedUpRecoveries(T(k))) continue;
    world.Fail("a time neither finishes nor uses up its recoveries: " + Show(T(k)));
  }
}

// The other hosts leave a run in progress alone, but notice its death without a periodic sync.
void Director::Watch() {
  period = 30s;
  world.max_ttl = 30s;
  SetRecoverable(Chance(50) ? Overlap::kSkip : Overlap::kQueue, AnyMissed());
  StartHost();
  StartHosts(2);
  mishaps.run_time = 10s;
  Until(T(1) + 2s);
  const auto count_attempts = [this] {
    std::size_t count = 0;
    for (const Host& host : hosts) count += host.started_attempts.size();
    return count;
  };
  const std::size_t attempts = count_attempts();
  Wait(1s, 6s);
  if (count_attempts() > attempts) world.Fail("a host attempts a run that is in progress");
  mishaps = {};
  const RunStarts::Start* const holder = job().run_starts->ValidHolder();
  if (holder == nullptr) return world.Fail("a run has not even started");
  Kill(*std::ranges::find(processes, holder->owner, &Process::name));
  Wait(kUntilRecovered, kUntilRecovered);
  ExpectRecovery(T(1), true);
  Finish();
}

// All hosts die during a run. What becomes of it depends on what happens before one is back.
void Director::Downtime() {
  period = 20s;
  const Missed missed = AnyMissed();
  SetRecoverable(Chance(50) ? Overlap::kSkip : Overlap::kQueue, missed);
  StartHosts(2);
  CrashInNextRun(/*reports_start=*/Chance(60));
  Until(T(1) + 6s);
  const bool pauses = Chance(25);
  if (pauses) Order(JobChange::kPause);
  if (pauses && Chance(50)) Order(JobChange::kResume);
  const bool is_later_run_due = Chance(60);
  if (is_later_run_due) Until(T(2) + world.Between(1s, 25s));
  StartHosts(2);
  Wait(5s, 5s);
  ExpectRecovery(T(1), !pauses && (!is_later_run_due || missed == Missed::kAll));
  Finish();
}

// Even with `missed: all`, a run is not recovered once the times after it are given up.
void Director::LongDowntime() {
  period = 2s;
  SetRecoverable(Overlap::kQueue, Missed::kAll);
  StartHost();
  CrashInNextRun(/*reports_start=*/true);
  Until(T(110));
  StartHost();
  Wait(2s, 2s);
  ExpectRecovery(T(1), false);
  CheckRunsSince(T(2));
}

// A host's own timer has started the run, so that host is to repeat it, and no scheduler.
void Director::TimerDies() {
  period = 20s;
  SetRecoverable(Overlap::kSkip, AnyMissed());
  StartHosts(2);
  const JobTime run = T(1) + 3s;
  Until(run);
  Call(job(), {.planned = run, .wait = 1s, .trigger = Trigger::kTimer, .lasts = 5s});
  Wait(1s, 2s);
  Kill(processes.back());
  Until(T(2) - 1s);
  ExpectRecovery(run, false);
  Finish();
}

// An outage costs a run its lock. Its host recovers it, but only once the work has ended.
void Director::LostLock() {
  period = 30s;
  SetRecoverable(Chance(50) ? Overlap::kSkip : Overlap::kQueue, AnyMissed());
  StartHost();
  mishaps.run_time = 12s;
  Until(T(1) + 1s);
  mishaps = {};
  for (Server& server : world.servers) server.down_till = world.now() + kUntilRecovered;
  Until(T(1) + 12s + kUntilRecovered);
  ExpectRecovery(T(1), true);
  Finish();
}

// The recovery fails for a long time. It holds up later runs unless they would fare better.
void Director::FailingRecovery() {
  evicts_ = false;  // The other program's lock has no shadow.
  SetRecoverable(Overlap::kQueue, Missed::kAll, 3);
  StartHost();
  CrashInNextRun(/*reports_start=*/true);
  Until(T(1) + 1500ms);
  const bool is_refused = Chance(50);
  if (is_refused) {
    // The nodes that have lost data refuse this run, and a node that it needs is locked for good.
    for (int node = world.quorum(); node < world.size(); ++node) {
      world.RestartServer(node, Restart::kEmpty);
    }
    world.LockAsOtherProgram(0, job().spec.name);
  } else {
    mishaps.lacks_quorum = true;
  }
  StartHosts(2);
  Until(T(3) + 5s);
  Finish(25s);
  ExpectRecovery(T(1), !is_refused);
}

// J5: a time with a dead attempt's record on one node is given up, and a late caller then tries it.
void Director::GivenUp() {
  SetRecoverable(Overlap::kSkip, Missed::kLatest, 3).Owe(Owed::kOutcome, T(1) - 1s);
  job().keeps = false;
  StartHost();
  Until(T(1) + 2s);
  StopHosts();
  Until(T(2));
  mishaps.dies_at_record = [this](Process& caller) {
    world.At(world.now() + 1ms, [this, &caller] { Kill(caller); });
    return true;
  };
  Call(job(), {T(2), 1s});
  Until(T(3) + 1s);
  mishaps = {.bare_quorums = 100};
  SendLatecomers(100);
  StartHost();
  Wait(4s, 4s);
  Finish(8s);
}

// Schedulers of format 8 sync the job, and run it without a mark.
void Director::MixedFormats() {
  // Format 8 lets a recovery replace the unknown outcome of a time less than a minute before it.
  period = 60s;
  world.max_ttl = 30s;
  SetRecoverable(Chance(50) ? Overlap::kSkip : Overlap::kQueue, AnyMissed());
  job().Owe(Owed::kOutcome, T(1) - 1s);
  StartHosts(2);
  for (int k = 1; k <= 3; ++k) {
    const auto is_old = [](const Host& host) { return host.process.alive && host.site.is_old; };
    if (std::ranges::none_of(hosts, is_old)) StartOldHost();
    Until(T(k) - 1s);
    InterruptRuns(60);
    Until(T(k) + 30s);
  }
  Finish();
}

}  // namespace holdfast::core::job_sim
