#include "sim/jobs/director.h"

#include "sim/jobs/scenes.h"

namespace holdfast::core::job_sim {
namespace {

struct Scene {
  const char* name;
  void (Director::*play)();
};

Result PlayScene(const Scene& scene, Director& director) {
  director.world.Say("scene", scene.name);
  director.AllowEvictions();
  (director.*scene.play)();
  director.CheckRequests();
  Result result = {director.world.finding()};
  if (!result.finding.empty()) absl::StrAppend(&result.finding, " (", scene.name, ")");
  for (const Ledger& job : director.jobs) {
    result.runs += job.runs();
    result.recoveries += job.recoveries();
  }
  return result;
}

}  // namespace

Result Play(std::uint64_t seed, LuaRunner& lua, std::FILE* trace) {
  static constexpr std::array<Scene, kScenes> kAll = {{
      {"wild", &Director::Wild},
      {"ambush", &Director::Ambush},
      {"callers", &Director::Callers},
      {"race", &Director::Race},
      {"trimming", &Director::Trimming},
      {"outage", &Director::Outage},
      {"deadline", &Director::Deadline},
      {"blackout", &Director::Blackout},
      {"lossy pauses", &Director::LossyPauses},
      {"amnesia", &Director::Amnesia},
      {"rolling", &Director::Rolling},
      {"deploys", &Director::Deploys},
      {"pauses", &Director::Pauses},
      {"old pause", &Director::OldPause},
      {"clocks ahead", &Director::ClocksAhead},
      {"crowd", &Director::Crowd},
      {"brink", &Director::Brink},
      {"refusals", &Director::Refusals},
      {"canary", &Director::Canary},
      {"dropped", &Director::Dropped},
      {"cron host", &Director::CronHost},
  }};
  Director director(seed, lua, trace);
  return PlayScene(kAll[seed % kScenes], director);
}

Result PlayRecovery(std::uint64_t seed, LuaRunner& lua, std::FILE* trace) {
  static constexpr std::array<Scene, kRecoveryScenes> kAll = {{
      {"must finish", &Director::MustFinish},
      {"watch", &Director::Watch},
      {"downtime", &Director::Downtime},
      {"long downtime", &Director::LongDowntime},
      {"timer dies", &Director::TimerDies},
      {"must finish", &Director::MustFinish},
      {"lost lock", &Director::LostLock},
      {"failing recovery", &Director::FailingRecovery},
      {"given up", &Director::GivenUp},
      {"must finish", &Director::MustFinish},
      {"mixed formats", &Director::MixedFormats},
      {"wild", &Director::Wild},
      {"ambush", &Director::Ambush},
      {"refusals", &Director::Refusals},
  }};
  Director director(seed, lua, trace);
  director.recoveries = 1 + director.world.random.Below(3);
  return PlayScene(kAll[seed % kRecoveryScenes], director);
}

void Director::AllowEvictions() { evicts_ = world.eviction_random.Chance(50); }

Policy Director::AnyEvictingPolicy() {
  return world.eviction_random.Chance(60) ? Policy::kVolatile : Policy::kAllKeys;
}

void Director::ChoosePolicies() {
  Random& random = world.eviction_random;
  const int percent = std::array{3, 25, 100}[random.Below(3)];
  for (Server& server : world.servers) server.evictor.percent = percent;
  const bool evicts_from_start = random.Chance(50);
  PlanPolicyChange(AnyEvictingPolicy(), evicts_from_start ? 0ms : 3 * period);
  if (random.Chance(25)) PlanPolicyChange(Policy::kNoEviction, 6 * period);
  if (random.Chance(25)) PlanPolicyChange(AnyEvictingPolicy(), 6 * period);
}

void Director::BeginEvictions() {
  for (int node = 0; node < world.size(); ++node) {
    world.servers[node].evictor.percent = world.eviction_random.Chance(70) ? 100 : 25;
    world.SetPolicy(node, AnyEvictingPolicy());
  }
}

void Director::PlanPolicyChange(Policy policy, milliseconds within) {
  Random& random = world.eviction_random;
  const bool is_at_once = random.Chance(70);
  milliseconds delay{0};
  for (int node = 0; node < world.size(); ++node) {
    if (node == 0 || !is_at_once) delay = floor<milliseconds>(random.Between(0ms, within));
    ChangePolicyAt(world.now() + delay, node, policy);
  }
}

// The change waits for the end of an Order(), which would fail if it were answered with SHUT.
void Director::ChangePolicyAt(JobTime time, int node, Policy policy) {
  world.At(time, [this, node, policy] {
    if (world.now() < order_ends_) return ChangePolicyAt(order_ends_, node, policy);
    world.SetPolicy(node, policy);
  });
}

void Director::LoseData(int node, Restart how) {
  const bool may_evict_guard = world.servers[node].evictor.policy == Policy::kAllKeys;
  if (may_evict_guard && world.eviction_random.Chance(70)) return world.EvictGuard(node);
  world.RestartServer(node, how);
}

Ledger& Director::Set(Missed missed, int least_servers, bool as_new) {
  world.AddServers(std::max(least_servers, Chance(70) ? 3 : Chance(50) ? 1 : 5), as_new);
  world.Say("scene", world.size(), " servers");
  if (evicts_) ChoosePolicies();
  Ledger& first = AddJob(Chance(60) ? Overlap::kSkip : static_cast<Overlap>(Below(3)), missed);
  Until(kEpoch + 1s);
  return first;
}

Ledger& Director::SetQuiet(Missed missed, int job_count) {
  world.max_ttl = 30s;
  Ledger& first = Set(missed);
  while (std::ssize(jobs) < job_count) AddJob(Overlap::kSkip, missed);
  return first;
}

void Director::StopOrKill(Host& host) {
  if (Chance(50)) {
    host.Stop();
  } else {
    Kill(host.process);
  }
}

void Director::StartHosts(int most) {
  for (int count = 1 + Below(most); count > 0; --count) {
    StartHost();
    Wait(0ms, 40ms);
  }
}

void Director::PlanCalls(int first, int last) {
  for (int k = first; k <= last; ++k) {
    world.At(T(k), [this, k] { Call(job(), {T(k), period / 2}); });
  }
}

void Director::StopHosts() {
  for (Host& host : hosts) host.Stop();
}

void Director::KillAll() {
  for (Process& process : processes) Kill(process);
}

void Director::StallAll(milliseconds length) {
  for (Process& process : processes) {
    if (process.alive) world.Stall(process, length);
  }
}

void Director::RestartAll() {
  for (int node = 0; node < world.size(); ++node) world.RestartServer(node, Restart::kEmpty);
}

void Director::Snapshot() {
  for (Server& server : world.servers) server.snapshot = server.node.redis().entries();
}

Refusal Director::AnyRefusal(JobTime till) {
  constexpr std::array kErrors = {"NOPERM", "NOREPLICAS", "OOM", "MISCONF", "READONLY"};
  constexpr std::array kCommands = {"EVAL", "GET", "GET", "SET", "DEL", "HMGET", "TIME", "PTTL"};
  if (Chance(40)) return {till, kErrors[Below(5)], {}, 2 + Below(20)};
  if (Chance(40)) {
    return {till, kErrors[1 + Below(4)], {"SET", "SETRANGE", "DEL", "HSET", "PEXPIRE"}};
  }
  return {till, "NOPERM", {kCommands[Below(8)]}, Chance(50) ? 100 : 40};
}

void Director::Order(JobChange change) {
  changed.reset();
  Command(change);
  order_ends_ = world.now() + 1200ms;
  Until(order_ends_);
  if (!changed) world.Fail("a command fails without need");
}

void Director::Finish(milliseconds rest) {
  mishaps = {};
  world.lost_percent = world.late_percent = 0;
  for (Server& server : world.servers) server.refusal = {};
  Until(world.now() + rest);
  job().CheckPause();
  Order(JobChange::kResume);
  const JobTime calm_from = world.now() + 2s;
  for (Ledger& ledger : jobs) {
    ledger.Owe(max_running > 0 ? Owed::kRun : Owed::kPunctualRun, calm_from);
  }
  Until(calm_from);
  for (Host& host : hosts) host.calm_syncs = 0;
  const NextJobTime& after = job().spec.next_time_after;
  Until(after(after(calm_from)) + 4s);
  CheckRunsSince(calm_from);
  for (Ledger& ledger : jobs) ledger.CheckEnd();
  for (Host& host : hosts) host.CheckEnd(calm_from);
}

void Director::CheckRunsSince(JobTime time) {
  for (const Ledger& ledger : jobs) {
    if (!ledger.HasRunSince(time)) world.Fail(ledger.spec.name + " does not run again");
  }
}

void Director::FinishWithFirstJob() {
  const JobTime calm_from = world.now();
  Until(calm_from + 2 * period + 2s);
  if (!job().HasRunSince(calm_from)) world.Fail("the job does not run again");
  for (Ledger& ledger : jobs) ledger.CheckEnd();
}

// Whatever the faults, no process asks more than an attempt that is repeated all the time.
void Director::CheckRequests() {
  constexpr std::ptrdiff_t kMostPerServer = 600;
  const std::ptrdiff_t most = kMostPerServer * world.size() * std::ssize(jobs);
  for (const Process& process : processes) {
    const std::vector<JobTime>& sent = process.requests;
    for (std::ptrdiff_t i = most; i < std::ssize(sent); ++i) {
      if (sent[i] - sent[i - most] < 10s) return world.Fail(process.name + " floods the servers");
    }
  }
}

}  // namespace holdfast::core::job_sim
