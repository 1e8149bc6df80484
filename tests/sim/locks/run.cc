#include "sim/locks/run.h"

#include "base/assert.h"
#include "lock/core/admission/fingerprint.h"
#include "lock/core/connections/seats.h"
#include "sim/locks/keeping_user.h"
#include "sim/locks/model_user.h"
#include "sim/locks/probe.h"
#include "sim/locks/scenes/keeping_scene.h"
#include "sim/locks/scenes/recovery_scene.h"
#include "sim/locks/scenes/refusal_scene.h"
#include "sim/locks/scenes/repair_scene.h"
#include "sim/locks/scenes/waiting_line.h"

namespace holdfast::core {
namespace {

class Schedule {
 public:
  using Draw = Shape (*)(std::uint64_t seed, Random& random);

  Schedule(const Plan& plan, Draw draw_shape, LuaRunner& lua, Happenings& happenings,
           std::FILE* trace);

  Outcome Run();

 private:
  void AddNodes(LuaRunner& lua);
  void AddClient();
  std::string Membership() const;
  EngineOptions Options();
  ModelClient& AddIdleClient();
  void AddStranger();
  void ReconfigureIn(nanoseconds pause);
  void Reconfigure();
  void AddUsers(ModelClient& client);
  std::int64_t WallClock();
  void ComeToRest();
  void CheckEnd();
  void CheckOutcomes();
  void CountStats();

  World world_;
  const Plan& plan_;
  Shape shape_;
  Stage stage_;
  Random random_;
  std::vector<std::string> names_;
  std::vector<std::string> tags_;
  std::string fingerprint_;
  milliseconds max_ttl_ = shape_.max_ttl;
  ModelClients clients_;
  std::vector<std::unique_ptr<ModelUser>> users_;
  std::vector<std::unique_ptr<KeepingUser>> keeping_users_;
  std::optional<KeepingScene> keeping_scene_;
  std::optional<RecoveryScene> recovery_;
  std::optional<Trouble> trouble_;
  std::optional<WaitingLine> line_;
  std::optional<RepairScene> repairs_;
  std::optional<RefusalScene> refusals_;
  std::optional<PermitProbe> permit_probe_;
};

Schedule::Schedule(const Plan& plan, Draw draw_shape, LuaRunner& lua, Happenings& happenings,
                   std::FILE* trace)
    : world_(plan.seed),
      plan_(plan),
      shape_(draw_shape(plan.seed, world_.random())),
      stage_{.world = world_,
             .shape = shape_,
             .happenings = happenings,
             .findings = Findings(world_),
             .trace = Trace(world_, trace),
             .store = FencedStore(lua),
             .beliefs = Beliefs(!shape_.clocks_step),
             .quick_network = plan.quick_network || shape_.has_quick_network || shape_.scripted(),
             .mistake = plan.mistake,
             .digest = plan.digest},
      random_(world_.NewStream()) {
  ++happenings.runs;
  AddNodes(lua);
  if (shape_.recoveries > 0) {
    recovery_.emplace(stage_, std::bind_front(&Schedule::AddIdleClient, this));
  }
  for (int i = 0; i < shape_.clients; ++i) AddClient();
  if (shape_.scene == Scene::kTokenForgotten) AddIdleClient();
  if (shape_.scene == Scene::kLongHolds || shape_.scene == Scene::kResetReleases) {
    stage_.breaker = &AddIdleClient();
  }
  if (shape_.stranger) AddStranger();
  if (shape_.scene == Scene::kWaitingLine) line_.emplace(stage_, clients_);
  if (shape_.scene == Scene::kRepairs) repairs_.emplace(stage_, clients_);
  if (shape_.scene == Scene::kRefusals) refusals_.emplace(stage_, clients_);
  trouble_.emplace(stage_, clients_, plan_.without, [this] { AddClient(); });
  if (shape_.next_max_ttl.count() > 0) ReconfigureIn(milliseconds(600));
}

Outcome Schedule::Run() {
  const TimePoint start = world_.now();
  const milliseconds trouble = plan_.length.value_or(shape_.trouble);
  try {
    world_.RunUntil(start + trouble);
    if (stage_.findings.empty()) ComeToRest();
  } catch (const BrokenInvariant& broken) {
    stage_.findings.Add(Checker::kAssertions, std::string("not true: ") + broken.what());
  }
  CountStats();
  Outcome outcome = {.trouble = trouble, .faults = trouble_->faults()};
  if (stage_.findings.empty()) return outcome;
  outcome.checker = NameOf(stage_.findings.checker());
  outcome.text = stage_.findings.text();
  const auto until = std::chrono::ceil<milliseconds>(stage_.findings.when() - start);
  outcome.trouble = std::min(trouble, until);
  return outcome;
}

void Schedule::ComeToRest() {
  world_.Heal();
  if (stage_.trace.on()) stage_.trace.Say("trouble", "is over");
  for (const auto& client : clients_) client->LeadNamesHome();
  if (line_) world_.RunUntil(world_.now() + line_->first_hold());
  const TimePoint healed = world_.now();
  const auto run_until = [&](milliseconds pause) {
    world_.RunUntil(healed + pause);
    return stage_.findings.empty();
  };
  if (!run_until(4s)) return;
  if (recovery_) recovery_->Redeliver();
  const bool must_succeed = !shape_.clocks_step && shape_.fair();
  // Most runs probe only one client; patient runs probe all clients.
  const int all = static_cast<int>(clients_.size());
  const int first = shape_.patient ? 0 : random_.Below(all);
  for (int i = first; i < (shape_.patient ? all : first + 1); ++i) {
    Probe(*clients_[i], must_succeed);
  }
  if (!run_until(9'500ms)) return;
  if (stage_.last_run > 0) {
    const auto died = [](const auto& each) { return each->dead(); };
    ProbeJob(*clients_[first],
             !stage_.AnyNodeForgot() && std::none_of(clients_.begin(), clients_.end(), died));
    if (!run_until(11s)) return;
  }
  if (shape_.permit_percent > 0 && must_succeed && !stage_.AnyRevivedLock()) {
    permit_probe_.emplace(*clients_[first]);
    if (!run_until(18s)) return;
  }
  // Each time that their queue is evicted, waiters may sleep until their next poll.
  if (stage_.has_evicted_queue && !run_until(40s)) return;
  CheckEnd();
}

void Schedule::CheckEnd() {
  if (recovery_) recovery_->CheckEnd();
  for (const auto& client : clients_) {
    if (shape_.fair()) client->ExpectRest();
  }
  if (shape_.clocks_step) return;
  CheckOutcomes();
  for (const auto& node : stage_.nodes) {
    stage_.findings.Expect(node->CountLivePlaces() == 0, Checker::kNothingLeft,
                           "an attempt has ended, and its client still has its place");
    for (const ModelNode::Lock& lock : node->locks()) {
      // A key copied from another server expires by that server's clock.
      stage_.findings.Expect(node->revived(lock.nonce), Checker::kNothingLeft,
                             "a key never expires");
    }
  }
  if (stage_.history_broken) return;
  ++stage_.happenings.histories;
  const std::string wrong = stage_.history.Check();
  if (!wrong.empty()) stage_.findings.Add(Checker::kHistory, wrong);
}

// A quorum has recorded the start of each run, so it must learn of the end from a live client.
void Schedule::CheckOutcomes() {
  if (!shape_.fair() || shape_.scene == Scene::kOneServerTwice || stage_.AnyNodeForgot()) return;
  for (const auto& ended : stage_.ended_runs) {
    if (ended.client->dead()) continue;
    const auto lacks_end = [&](const auto& node) { return node->LacksEndOf(ended.nonce); };
    stage_.findings.Expect(std::ranges::count_if(stage_.nodes, lacks_end) < shape_.quorum,
                           Checker::kFirings, "the outcome of a run was not recorded");
  }
}

void Schedule::CountStats() {
  Happenings& happenings = stage_.happenings;
  for (const auto& client : clients_) {
    const Stats stats = client->engine().GetStats();
    happenings.kept += stats.auto_extended;
    happenings.repaired += stats.repaired;
    happenings.repairs_refused += stats.repair_refused;
    happenings.finalised += stats.finalised;
    happenings.not_finalised += stats.finalise_failed;
  }
  happenings.writes += stage_.store.writes();
  happenings.late_writes += stage_.store.refused();
}

void Schedule::AddNodes(LuaRunner& lua) {
  if (shape_.seats) tags_ = SeatTags(shape_.nodes, 1).front();
  for (int i = 0; i < shape_.nodes; ++i) names_.push_back("n" + std::to_string(i));
  fingerprint_ = shape_.seats
                     ? MakeClusterFingerprint(shape_.nodes, 1, shape_.quorum, shape_.max_ttl, "sim")
                     : MakeFingerprint(shape_.nodes, shape_.quorum, shape_.max_ttl, Membership());
  for (int i = 0; i < shape_.nodes; ++i) {
    const bool durable = random_.Chance(shape_.durable_percent);
    stage_.nodes.push_back(
        std::make_unique<ModelNode>(stage_, lua, i, durable, shape_.seats ? tags_[i] : ""));
    const bool guard_knows_replicas = shape_.successor == Successor::kRestarted ||
                                      shape_.successor == Successor::kShorterLag ||
                                      shape_.trusts_failovers();
    if (shape_.scene == Scene::kLateCopy || guard_knows_replicas) stage_.nodes.back()->BeFollowed();
    if (!shape_.installed) continue;
    stage_.nodes.back()->Install(fingerprint_, shape_.max_ttl);
    if (shape_.scene == Scene::kReconfigured || guard_knows_replicas) stage_.nodes.back()->Save();
  }
}

// What the next client calls the set of nodes.
std::string Schedule::Membership() const {
  if (shape_.scene != Scene::kOwnAddresses) return "sim";
  return "host" + std::to_string(clients_.size()) + ":6379";
}

EngineOptions Schedule::Options() {
  EngineOptions options;
  options.admission = {
      .nodes = names_,
      .tags = tags_,
      .is_single_cluster = shape_.seats,
      .cluster_node_timeout = shape_.node_timeout,
      .quorum = shape_.quorum,
      .max_ttl = max_ttl_,
      .fingerprint = fingerprint_,
      .trust_persistence = random_.Chance(80) && shape_.scene != Scene::kOlderFiles,
      .trust_failover = shape_.trusts_failovers(),
      .new_installation = shape_.scene == Scene::kStillNew || shape_.scene == Scene::kEvicted};
  if (shape_.scene == Scene::kOwnAddresses) {
    options.admission.fingerprint = MakeFingerprint(1, 1, max_ttl_, Membership());
  }
  options.key_prefix = ModelNode::kKeyPrefix;
  options.owner = "client " + std::to_string(clients_.size());
  options.command_timeout = ModelLink::kCommandTimeout;
  options.connect_timeout = 500ms;
  options.sha1 = &LuaRunner::StandInForSha1;
  options.fencing = random_.Chance(90) || shape_.scene == Scene::kClockSetLate ||
                    shape_.scene == Scene::kWaitingLine;
  return options;
}

void Schedule::AddClient() {
  EngineOptions options = Options();
  const int some = plan_.mistake == Mistake::kNone ? 0 : 1 + random_.Below(shape_.nodes);
  const bool filtered = plan_.mistake == Mistake::kFilterChangesQuorum;
  if (filtered || (plan_.mistake == Mistake::kVotePerNode && shape_.seats)) {
    options.admission.quorum = QuorumSize(some, 0);
  }
  clients_.push_back(std::make_unique<ModelClient>(stage_, options, WallClock()));
  const int first = random_.Below(shape_.nodes);
  for (int i = some; filtered && i < shape_.nodes; ++i) {
    clients_.back()->link((first + i) % shape_.nodes).LeaveOut();
  }
  if (Random filter(shape_.filters + clients_.size()); shape_.filters != 0 && filter.Chance(80)) {
    clients_.back()->Exclude(filter.Below(shape_.nodes));
  }
  AddUsers(*clients_.back());
}

ModelClient& Schedule::AddIdleClient() {
  return *clients_.emplace_back(std::make_unique<ModelClient>(stage_, Options(), WallClock()));
}

// Adds a client with a smaller quorum or, on a single server, with a longer max_ttl.
void Schedule::AddStranger() {
  EngineOptions options = Options();
  AdmissionOptions& admission = options.admission;
  admission.quorum = 1;
  if (shape_.nodes == 1) admission.max_ttl *= 2;
  admission.fingerprint = MakeFingerprint(shape_.nodes, 1, admission.max_ttl, Membership());
  clients_.push_back(std::make_unique<ModelClient>(stage_, options, WallClock()));
  AddUsers(*clients_.back());
}

void Schedule::ReconfigureIn(nanoseconds pause) {
  world_.After(pause + random_.Between(milliseconds(0), milliseconds(200)), [this] {
    if (!world_.healed()) Reconfigure();
  });
}

// Clients with the old configuration keep running, and later clients get the new configuration. An
// unreachable node is reconfigured later.
void Schedule::Reconfigure() {
  ++stage_.happenings.faults[Fault::kReconfiguration];
  const bool first = max_ttl_ != shape_.next_max_ttl;
  max_ttl_ = shape_.next_max_ttl;
  fingerprint_ = MakeFingerprint(shape_.nodes, shape_.quorum, max_ttl_, "sim");
  if (first) AddClient();
  ModelClient& client = *clients_.back();
  client.Do([&client] { client.engine().Reconfigure([](const auto&) {}, client.now()); });
  ReconfigureIn(milliseconds(150));
}

void Schedule::AddUsers(ModelClient& client) {
  if (recovery_) return recovery_->AddUser(client);
  if (shape_.scripted() && !shape_.keeps_locks) return;
  if (shape_.obstacle != Obstacle::kNone) {
    keeping_scene_.emplace(client);
    return;
  }
  for (int i = 1 + random_.Below(shape_.users); i > 0; --i) {
    if (shape_.keeps_locks) {
      keeping_users_.push_back(std::make_unique<KeepingUser>(client));
    } else {
      users_.push_back(std::make_unique<ModelUser>(client));
    }
  }
}

// In microseconds: about right, or anything.
std::int64_t Schedule::WallClock() {
  std::int64_t right = stage_.nodes.front()->UnixUs();
  if (shape_.has_one_wrong_clock()) {
    right -= std::chrono::microseconds(shape_.node_clock_error).count();
    if (clients_.empty()) {
      return right + std::chrono::microseconds(shape_.client_clock_error).count();
    }
  }
  // A clock that is an hour behind (Scene::kClockSetLate) shows a time before the run began.
  if (right < 1'700'000'000'000'000) right += 3'600'000'000;
  constexpr std::int64_t kYear = 365LL * 86'400'000'000;
  if (shape_.no_hints) return -kYear;
  if (!shape_.wrong_wall_clocks) return right + random_.Below(4'000) - 2'000;
  const std::array<std::int64_t, 5> wrong = {right + 3'000'000, right - 3'000'000, 1, right + kYear,
                                             -kYear};
  return wrong[random_.Below(static_cast<int>(wrong.size()))];
}

}  // namespace

Outcome Simulate(const Plan& plan, LuaRunner& lua, Happenings& happenings, std::FILE* trace) {
  return Schedule(plan, &DrawShape, lua, happenings, trace).Run();
}

Outcome SimulateKeptLocks(const Plan& plan, LuaRunner& lua, Happenings& happenings,
                          std::FILE* trace) {
  return Schedule(plan, &DrawKeptShape, lua, happenings, trace).Run();
}

Outcome SimulateTrustedFailovers(const Plan& plan, LuaRunner& lua, Happenings& happenings,
                                 std::FILE* trace) {
  return Schedule(plan, &DrawTrustingShape, lua, happenings, trace).Run();
}

Outcome SimulateRecoveries(const Plan& plan, LuaRunner& lua, Happenings& happenings,
                           std::FILE* trace) {
  return Schedule(plan, &DrawRecoveryShape, lua, happenings, trace).Run();
}

Outcome SimulateWrongClocks(const Plan& plan, LuaRunner& lua, Happenings& happenings,
                            std::FILE* trace) {
  return Schedule(plan, &DrawWrongClockShape, lua, happenings, trace).Run();
}

}  // namespace holdfast::core
