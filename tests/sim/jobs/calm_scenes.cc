// Scenes in which the job's state must survive, and no run may be lost without need.
#include "sim/jobs/director.h"

namespace holdfast::core::job_sim {

// J2, J4, J6: all schedulers are away for a while, and some starts fail.
void Director::Outage() {
  Ledger& ledger = Set(Chance(50) ? Missed::kAll : AnyMissed());
  const bool all = ledger.spec.missed == Missed::kAll;
  ledger.Owe(all ? Owed::kRun : Owed::kKnownOutcome, world.now());
  StartHosts(3);
  const int away = Below(2), back = away + 1 + Below(4);
  if (away > 0) {
    // Another host is first, but cannot start the command.
    Until(T(1) - 500ms);
    Call(ledger, {.planned = T(1), .hesitates = world.Between(100ms, 2500ms)});
    ledger.Owe(Owed::kRun, T(1) - 1s, T(1));
  }
  Until(T(away) + 6s);
  StopHosts();
  Until(T(back) + world.Between(1s, 5s));
  ledger.Owe(Owed::kRun, T(back) - 1s);
  mishaps.failed_starts = all ? 20 : 0;
  StartHosts(3);
  Wait(3s, 3s);
  Finish(6s);
}

// J4: with `missed: none`, a host returns near the end of the minute, and its attempt is slow.
void Director::Deadline() {
  period = 90s;
  world.max_ttl = 30s;
  const bool starts_fail = Chance(30);
  // A host that stalls with its marks in place leaves the outcome unknown.
  Set(Missed::kNone).Owe(starts_fail ? Owed::kKnownOutcome : Owed::kOutcome, T(1) - 1s);
  StartHost();
  Until(T(1) - 5s);
  if (starts_fail) {
    mishaps.failed_starts = 100;
    Until(T(1) + 65s);
  } else {
    StopHosts();
    Until(T(1) + world.Between(55s, 62s));
    mishaps.stalls = 60;
    StartHosts(2);
    Wait(1s, 1s);
  }
  Finish(15s);
}

// J3: all servers restart at once, and a time becomes due during their quarantine.
void Director::Blackout() {
  if (Chance(40)) return Repeats();
  Set(AnyMissed()).Owe(Owed::kRun, world.now());
  StartHosts(3);
  Until(T(1 + Below(2)) - world.Between(4800ms, 7s));
  RestartAll();
  Finish(10s);
}

// J13: blackouts under `unknown: run`. The first erases a run, and the second hides a due time.
void Director::Repeats() {
  period = 20s;
  Ledger& ledger = Set(Missed::kAll);
  ledger.spec.lost_votes_policy = Unknown::kRun;
  Until(T(1));
  Call(ledger, {T(1), 1s});
  Wait(2s, 2s);
  RestartAll();
  for (int host = 0; host < 3; ++host) Call(ledger, {T(1), 12s});
  Until(T(1) + 15s);
  if (ledger.starts() != 2) return world.Fail("a forgotten run is not repeated exactly once");
  StartHosts(3);
  ledger.Owe(Owed::kRun, world.now());
  Until(T(2) - 1s);
  const JobState record = world.Record(ledger.spec.name);
  if (record.runs().empty() || !record.runs().begin()->second.run.may_repeat) {
    return world.Fail("the history hides a repeat");
  }
  StallAll(3s);
  Wait(0s, 2500ms);
  RestartAll();
  Finish(15s);
}

// J6, J8: after a blackout, others reach the servers before the scheduler that has the record.
void Director::Amnesia() {
  Set(AnyMissed()).Owe(Owed::kOutcome, world.now());
  StartHosts(2);
  Until(T(1) + 1s);
  Order(JobChange::kPause);
  Order(JobChange::kResume);
  Wait(2500ms, 5s);
  StallAll(3s);
  RestartAll();
  const Host& newcomer = StartHost();
  if (Chance(70)) Order(JobChange::kPause);
  Finish(10s);
  const auto registers = [](const std::string& text) { return text.starts_with("registered"); };
  if (std::any_of(newcomer.notices.begin(), newcomer.notices.end(), registers)) {
    world.Fail("a registered job is registered as new");
  }
}

// J1: a rolling restart, between two times or across many. Then the schedulers are replaced.
void Director::Rolling() {
  period = Chance(60) ? 90s : 5s;
  world.max_ttl = 9s;
  Set(AnyMissed(), 3).Owe(Owed::kKnownOutcome, world.now());
  StartHosts(2);
  Until(T(1) - 1s);
  Snapshot();
  Until(T(1) + 3s);
  const JobTime from = world.now();
  if (Chance(40)) Order(JobChange::kPause);
  for (int node = 0; node < world.size(); ++node) {
    Wait(3s, 4s);
    LoseData(node, Chance(70) ? Restart::kEmpty : static_cast<Restart>(Below(4)));
    Wait(world.max_ttl, world.max_ttl);
  }
  if (job().paused == false) job().Owe(Owed::kRun, from, world.now());
  Until(world.now() + 3s);
  if (period < 90s) Until(job().spec.next_time_after(world.now()) + 2s);
  KillAll();
  Until(job().spec.next_time_after(world.now()) + Below(2) * period + 3s);
  StartHost();
  Finish();
}

// J6, J7: the schedule changes, after an outage or while hosts with the old schedule stay.
void Director::Deploys() {
  if (Chance(50)) return Services();
  constexpr std::array kTimes = {"UTC all", "UTC even", "UTC odd"};
  period = 5s;
  Ledger& ledger = Set(AnyMissed());
  int times = Below(3);
  Deploy(kTimes[times]);
  StartHosts(2);
  for (int deploys = 1 + Below(2), k = 0; deploys > 0; --deploys) {
    ledger.Owe(Owed::kKnownOutcome, world.now());
    Until(T(k += 2) + 2s);
    const bool outage = Chance(50);
    if (outage) StopHosts();
    Until(T(k += Below(4)) + 3s);
    ledger.OweNothingAfter(world.now());
    Deploy(kTimes[times = (times + 1 + Below(2)) % 3]);
    ledger.deployed = world.now();
    outage || Chance(50) ? void(StartHost()) : hosts.back().Load();
  }
  ledger.Owe(Owed::kRun, world.now());
  Finish();
}

// J14 to J16: the schedule of two canaries stays in force until both are gone.
void Director::Canary() {
  if (Chance(40)) return Takeover();
  if (Chance(40)) return Standby();
  if (Chance(30)) return DisabledElsewhere();
  world.max_ttl = 30s;
  Set(AnyMissed());
  StartHosts(2);
  Until(T(1) + 2s);
  Deploy("UTC even");
  Host& first = StartHost();
  Wait(1s, 2s);
  Host& sponsor = StartHost();
  Wait(1s, 2s);
  for (Host* const canary : {&sponsor, &first}) {
    if (world.Record("job0").schedule().zone_and_expression != "UTC even") {
      world.Fail("the schedule of a live scheduler is replaced");
    }
    Chance(50) ? canary->Stop() : Kill(canary->process);
    Wait(58s, 60s);
  }
  Deploy("UTC all");
  Finish();
}

// J19: a user's crontab has the name of a system file's job, and is loaded before or after it.
void Director::Owners() {
  constexpr std::array kUsersTimes = {"UTC all", "UTC odd", ""};
  Ledger& ledger = Set(AnyMissed());
  const bool user_is_first = Chance(50);
  if (!user_is_first) StartHosts(2);
  Wait(1s, 2s);
  const std::string times = kUsersTimes[Below(3)];
  Host& spool = StartSpoolHost("alice", times);
  Until(T(1) + 2s);
  if (user_is_first) StartHosts(2);
  Wait(1s, 2s);
  ledger.Owe(Owed::kPunctualRun, world.now());
  if (!user_is_first && !spool.started_attempts.empty()) world.Fail("a user takes a system's job");
  spool.started_attempts.clear();
  Until(T(2) + 2s);
  spool.LoadCrontab("alice", times);
  Until(T(4) + 2s);
  if (!spool.started_attempts.empty()) world.Fail("a displaced job is started");
  if (ConflictingUser() != "alice") world.Fail("a conflict is not reported");
  spool.Stop();
  Wait(1s, 2s);
  if (!ConflictingUser().empty()) world.Fail("a conflict outlasts its cause");
  Finish();
}

// J6, J18: a host's own timer starts the job before its registration, and during an outage.
void Director::CronHost() {
  if (Chance(50)) return Rerun();
  Ledger& ledger = Set(AnyMissed());
  // A run record of format 4 has no flag, and only its milliseconds give it away.
  const Trigger trigger = Chance(60) ? Trigger::kTimer : Trigger::kSchedule;
  const milliseconds offset = trigger == Trigger::kTimer ? 1s : 300ms;
  Call(ledger, {.planned = kEpoch + offset, .wait = 1s, .trigger = trigger});
  Until(T(1) + 3s);
  StartHosts(2);
  Wait(1s, 2s);
  if (ledger.HasRun(T(1))) world.Fail("a first registration triggers a run");
  StopHosts();
  const JobTime served = T(2 + Below(3));
  Until(served + offset);
  Call(ledger, {.planned = world.now(), .wait = 1s, .trigger = trigger});
  Wait(500ms, 15s);
  StartHosts(2);
  Finish();
  if (world.Record("job0").EndOfRunOrGapCovering(served) != JobTime()) {
    world.Fail("a time that a cron host has served gets another outcome");
  }
}

// J18: an operator's repeat lasts until the next run is long due. It may also overtake a time that
// is pending, because the schedulers have stalled.
void Director::Rerun() {
  const Missed missed = AnyMissed();
  if (missed == Missed::kNone) period = 90s;
  Ledger& ledger = SetQuiet(missed);
  if (ledger.spec.overlap == Overlap::kAllow) ledger.spec.overlap = Overlap::kSkip;
  ledger.Owe(Owed::kOutcome, world.now());
  StartHosts(2);
  Until(T(1) - 1s);
  if (Chance(50)) StallAll(4s);
  Until(T(1) + 2300ms);
  const JobTime ends_at = T(2) + (missed == Missed::kNone ? 65s : 5s);
  ledger.repeat_ends_at = ends_at;
  Call(ledger, {.planned = world.now(),
                .wait = 1s,
                .trigger = Trigger::kRepeat,
                .lasts = ends_at - world.now()});
  Until(ends_at + 4s);
  if (!ledger.HasRun(T(2))) world.Fail("a repeat displaces the next run");
  Finish();
}

// J8: a pause stops schedulers, and also calls that do not read the job record.
void Director::Pauses() {
  period = 5s;
  Set(AnyMissed()).Owe(Owed::kOutcome, world.now());
  StartHosts(2);
  if (Chance(60)) PlanCalls(1, 8);
  Wait(1s, 5s);
  for (int commands = 2 + Below(4), pause = 1; commands > 0; --commands, pause ^= Chance(85)) {
    const milliseconds ahead = pause && Chance(30) ? 20s : 0s;
    if (ahead > 0s) StallAll(1300ms);
    for (Server& server : world.servers) server.skew += ahead;
    Order(pause ? JobChange::kPause : JobChange::kResume);
    for (Server& server : world.servers) server.skew -= ahead;
    Wait(0s, 7s);
    job().CheckPause();
  }
  Finish();
}

// E11: a job is paused before the servers begin to evict, and its keys are then only read.
void Director::OldPause() {
  evicts_ = false;  // This scene sets the policies itself.
  Set(AnyMissed());
  Order(JobChange::kPause);
  BeginEvictions();
  world.Send(NewProcess("check"), ReadJobQuery(job().spec.name), [](const QueryResult&) {});
  Until(T(1));
  Call(job(), {T(1), 1s});
  Wait(2s, 2s);
  StartHosts(2);
  Finish();
}

// J8: commands on a lossy network, each of which the operator repeats until it succeeds.
void Director::LossyPauses() {
  period = 5s;
  Set(AnyMissed());
  StartHosts(3);
  if (Chance(50)) PlanCalls(1, 8);
  Wait(1s, 1s);
  job().Owe(Owed::kOutcome, world.now());
  world.lost_percent = world.late_percent = 8;
  for (int commands = 2 + Below(4), pause = 1; commands > 0; --commands, pause ^= 1) {
    if (Chance(50)) world.servers[Below(world.size())].down_till = world.now() + 8s;
    for (changed.reset(); !changed && world.finding().empty(); Wait(4s, 5s)) {
      Command(pause ? JobChange::kPause : JobChange::kResume);
    }
  }
  Finish(10s);
}

// J11: all clocks are an hour ahead for a while. Later an operator resets the job.
void Director::ClocksAhead() {
  Set(Chance(50) ? Missed::kLatest : Missed::kNone).keeps = false;
  StartHosts(2);
  Until(T(1) + 2s);
  for (const milliseconds step : {1h, -1h}) {
    world.Say("scene", "all clocks step by ", step.count(), " ms");
    for (Server& server : world.servers) server.skew += step;
    for (Process& process : processes) process.skew += step;
    Wait(4s, 6s);
  }
  if (Chance(50)) StartHost();
  Wait(0s, 15s);
  if (world.size() > 1 && Chance(50)) world.servers[0].down_till = world.now() + 3s;
  if (Chance(50)) StallAll(2s);
  Order(JobChange::kReset);
  if (changed != true) world.Fail("a reset changes nothing");
  job().Owe(Owed::kRun, world.now() + 2s);
  Finish(4s);
}

// Several jobs with a spread and long runs share few slots, and hosts reload them.
void Director::Crowd() {
  period = 5s;
  max_running = Below(3);
  file = "";  // So a removed job does not retire.
  Set(AnyMissed());
  for (int more = 1 + Below(2); more > 0; --more) {
    AddJob(static_cast<Overlap>(Below(3)), AnyMissed(), Chance(50) ? world.Between(0s, 7s) : 0s);
  }
  for (Ledger& ledger : jobs) {
    ledger.Owe(Owed::kKnownOutcome, world.now() + 1s + ledger.spec.delay);
    ledger.is_crowded = max_running > 0;
  }
  job("job1").is_removed = true;
  mishaps.long_runs = 40;
  StartHosts(2);
  while (world.now() < T(4)) {
    Wait(1s, 8s);
    Host& host = hosts[Below(static_cast<int>(hosts.size()))];
    if (Chance(50)) host.Tell([](SchedulerCore& board) { board.Remove("job1"); });
    Wait(0s, 500ms);
    host.Load();
  }
  Finish(15s);
}

// J3, J4, J6: the limit up to which empty servers refuse lies within milliseconds of a scheduled
// time. Another server may be of no use for long, so that later times need the empty ones.
void Director::Brink() {
  Ledger& ledger = Set(Chance(70) ? Missed::kAll : AnyMissed());
  const bool is_new = Chance(25), one_is_out = world.size() > 1 && Chance(50);
  if (!is_new) {
    ledger.Owe(Owed::kOutcome, world.now());
    StartHosts(2);
  }
  Until(T(1) + 1s);
  int empty = one_is_out ? world.size() - world.quorum() : 1 + Below(world.size());
  if (is_new) empty = world.size() - (one_is_out ? 1 : 0);
  if (one_is_out && is_new) world.servers.back().down_till = T(5) + 3s;
  if (one_is_out && !is_new) Disable(world.size() - 1, T(5) + 3s);
  for (int node = 0; node < empty; ++node) {
    Process& finder = NewProcess("client");
    finder.skew = 0ms;
    world.At(T(2) - world.Between(0ms, 2ms) - 2s - world.servers[node].skew, [this, &finder, node] {
      world.RestartServer(node, Restart::kEmpty);
      world.Admit(finder, node);
    });
  }
  Until(T(2) - 1900ms);
  if (is_new) StartHosts(2);
  Until(T(5) + 2s);
  CheckRunsSince(T(4));
  if (is_new && !hosts.front().gaps.empty()) world.Fail("a new job has a gap");
  Finish();
}

// The server cannot vote, although it may look as if it could.
void Director::Disable(int node, JobTime till) {
  Server& server = world.servers[node];
  const auto execute = [&server](Words command) {
    Reply ignored;
    server.node.redis().Execute(command, 0, ignored);
  };
  switch (Below(4)) {
    case 0:
      server.down_till = till;
      return world.Say("scene", "server ", node, " is down");
    case 1:
      return world.Refuse(node, {till, "OOM", {"SET", "SETRANGE", "HSET"}});
    case 2:
      server.skew -= 1h;
      world.At(till, [&server] { server.skew += 1h; });
      return world.Say("scene", "the clock of server ", node, " is an hour behind");
    default:
      execute({{"SET", "job0", "of another program"}});
      world.At(till, [execute] { execute({{"DEL", "job0"}}); });
      return world.Say("scene", "another program locks the job on server ", node);
  }
}

}  // namespace holdfast::core::job_sim
