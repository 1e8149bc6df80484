#include "sim/locks/shape.h"

#include "lock/core/admission/quorum.h"

namespace holdfast::core {
namespace {

// Most runs are short, because many short runs find more than a few long runs.
milliseconds DrawLength(Random& random) {
  if (random.Chance(90)) return milliseconds(80 + random.Below(300));
  if (random.Chance(80)) return milliseconds(400 + random.Below(900));
  return milliseconds(1'500 + random.Below(2'500));
}

Shape DrawGround(Random& random) {
  Shape shape;
  shape.seats = random.Chance(25);
  shape.clocks_step = !shape.seats && random.Chance(30);
  shape.nodes = random.Chance(65) ? 3 : 1 + random.Below(5);
  shape.quorum = QuorumSize(shape.nodes, 0);
  shape.max_ttl = milliseconds(500 + random.Below(random.Chance(70) ? 500 : 2'000));
  if (shape.seats) shape.node_timeout = milliseconds(100 + random.Below(1'400));
  shape.installed = random.Chance(80);
  shape.durable_percent = shape.seats || random.Chance(50) ? 0 : random.Below(101);
  shape.quiet = random.Chance(30);
  shape.patient = random.Chance(5);
  shape.wrong_wall_clocks = random.Chance(70);
  shape.clients = 2 + random.Below(2);
  shape.users = random.Chance(75) ? 1 : 2;
  shape.trouble = DrawLength(random);
  shape.stranger = !shape.seats && !shape.clocks_step && shape.nodes > 1 && random.Chance(3);
  if (shape.stranger) shape.installed = true;
  shape.no_hints = random.Chance(20);
  if (random.Chance(20)) shape.retention = milliseconds(20 + random.Below(400));
  if (!shape.stranger) SetScene(DrawScene(random), random, shape);
  return shape;
}

// In some runs, masters fail over. A separate random stream leaves the other runs unchanged.
void DrawMasters(std::uint64_t seed, Shape& shape) {
  Random random(~seed * 13);
  if (shape.scene != Scene::kNone || shape.stranger || !random.Chance(2)) return;
  SetScene(Scene::kMastersFailOver, random, shape);
}

// Some runs join requests. A separate random stream leaves the seed's other draws unchanged.
void DrawStep(std::uint64_t seed, Shape& shape) {
  if (shape.scene != Scene::kNone || !Random(~seed).Chance(15)) return;
  shape.in_step = true;
  shape.users = 3;
}

// Some runs have jobs that run once for each instant.
void DrawJobs(std::uint64_t seed, Shape& shape) {
  shape.jobs = !shape.in_step && !shape.clocks_step && shape.scene != Scene::kClockSetLate &&
               Random(~seed * 3).Chance(25);
  // A node refuses the first second.
  if (shape.jobs) shape.trouble += milliseconds(1'000);
  shape.overlaps = shape.jobs && Random(~seed * 7).Chance(30);
}

// In some runs, clients wait in the queues of locks.
void DrawQueues(std::uint64_t seed, Shape& shape) {
  shape.queues = !shape.jobs && Random(~seed * 5).Chance(40);
}

// Some runs have readers, permits or both.
void DrawShares(std::uint64_t seed, Shape& shape) {
  Random random(~seed * 11);
  if (shape.jobs || !random.Chance(30)) return;
  const int scene = random.Below(100);
  if (shape.scene == Scene::kNone && !shape.stranger && scene < 10) {
    SetScene(scene < 6 ? Scene::kOwnMajorities : Scene::kWaitingLine, random, shape);
  }
  const int mix = shape.scene == Scene::kOwnMajorities ? 0 : random.Below(5);
  constexpr int kReaders[] = {0, 0, 35, 50, 75};
  constexpr int kPermits[] = {100, 85, 40, 0, 0};
  shape.reader_percent = kReaders[mix];
  shape.permit_percent = kPermits[mix];
  shape.permits = random.Chance(50) ? 2 : 1 + random.Below(4);
  if (shape.scene == Scene::kWaitingLine) {
    if (random.Chance(30)) shape.reader_percent = shape.permit_percent = 0;
    return;
  }
  shape.resizes = shape.permit_percent > 0 && random.Chance(25);
  shape.other_limits = shape.permit_percent > 0 && random.Chance(20);
  if (!shape.in_step) ++shape.users;
}

// A few runs are about repairs. They are long, so each costs as much as several others.
void DrawRepairs(std::uint64_t seed, Shape& shape) {
  Random random(~seed * 17);
  const int per_mille = random.Below(1'000);
  if (shape.scene != Scene::kNone || shape.stranger || per_mille >= 27) return;
  if (per_mille >= 15) {
    if (!shape.clocks_step && shape.nodes >= 3) SetScene(Scene::kLongHolds, random, shape);
    return;
  }
  shape = {.wrong_wall_clocks = shape.wrong_wall_clocks, .no_hints = shape.no_hints};
  SetScene(Scene::kRepairs, random, shape);
  shape.handed_over = shape.plot == Plot::kRollingRestart && !shape.jobs && random.Chance(40);
}

// In a few runs, the answers to releases are lost.
void DrawResetReleases(std::uint64_t seed, Shape& shape) {
  Random random(~seed * 41);
  if (shape.scene != Scene::kNone || shape.stranger || !random.Chance(3)) return;
  SetScene(Scene::kResetReleases, random, shape);
}

// In some runs, nodes refuse commands.
void DrawRefusals(std::uint64_t seed, Shape& shape) {
  Random random(~seed * 19);
  const int per_mille = random.Below(1'000);
  if (shape.scene != Scene::kNone || shape.stranger || per_mille >= 200) return;
  shape.refusals = random.Next();
  if (per_mille >= 8) return;
  shape = {};
  SetScene(Scene::kRefusals, random, shape);
}

// In a few runs, keys are evicted, or an address moves.
void DrawHiddenLoss(std::uint64_t seed, Shape& shape) {
  Random random(~seed * 29);
  const int per_mille = random.Below(1'000);
  if (shape.scene != Scene::kNone || shape.stranger || per_mille >= 8) return;
  shape = {.wrong_wall_clocks = shape.wrong_wall_clocks, .clients = 2, .users = 1};
  SetScene(per_mille < 4 ? Scene::kEvicted : Scene::kSwitchedBack, random, shape);
}

// In a few runs, somebody runs init, or the clients spell a server's address differently.
void DrawSetUp(std::uint64_t seed, Shape& shape) {
  Random random(~seed * 43);
  const int per_mille = random.Below(1'000);
  if (shape.scene != Scene::kNone || shape.stranger || per_mille >= 25) return;
  shape = {.clients = 2, .users = 2};
  SetScene(per_mille < 21 ? Scene::kInit : Scene::kOwnAddresses, random, shape);
}

// In a few runs, an operator restores a backup or turns eviction on, or corrects a clock amid jobs.
void DrawMaintenance(std::uint64_t seed, Shape& shape) {
  constexpr std::array kScenes = {Scene::kRestoredBackup, Scene::kOlderFiles,
                                  Scene::kEvictionTurnedOn, Scene::kClockSetLate};
  Random random(~seed * 71);
  if (shape.scene != Scene::kNone || shape.stranger || random.Below(1'000) >= 12) return;
  shape = {.clients = 2, .users = 2, .jobs = true};
  SetScene(kScenes[random.Below(std::ssize(kScenes))], random, shape);
}

// Among the usual faults, a node is a master again before its quarantine is over.
void DrawLongReplica(std::uint64_t seed, Shape& shape) {
  Random random(~seed * 83);
  if (shape.scene != Scene::kNone || shape.stranger || random.Below(1'000) >= 3) return;
  shape = {.clients = 2, .users = 2};
  SetScene(Scene::kLongReplica, random, shape);
}

// Runs of all kinds may have servers that evict keys.
void DrawEvictions(std::uint64_t seed, Shape& shape) {
  Random random(~seed * 47);
  // That scene needs locks that vanish, and shadows would bring them back.
  if (shape.scene == Scene::kCarriedOutTwice || !random.Chance(15)) return;
  shape.evictions = Evictions::Draw(random);
  if (!shape.scripted()) return;
  // The checks of these scenes allow for no further faults.
  shape.evictions.policy_changes = false;
  shape.evictions.resets_statistics = false;
}

// In some runs on a cluster, clients have node filters.
void DrawFilters(std::uint64_t seed, Shape& shape) {
  Random random(~seed * 59);
  if (!shape.seats || shape.nodes < 3 || shape.scene != Scene::kNone || !random.Chance(20)) return;
  shape.filters = random.Next();
  // Otherwise tokens follow the clocks, and would rise even from a counter that is too low.
  if (random.Chance(50)) shape.no_hints = true;
}

Shape DrawObstacle(Random& random) {
  Shape shape = {.keeps_locks = true, .is_faultless = true};
  shape.obstacle = static_cast<Obstacle>(1 + random.Below(kObstacles - 1));
  shape.nodes = 3;
  shape.quorum = QuorumSize(shape.nodes, 0);
  shape.max_ttl = milliseconds(500);
  shape.installed = true;
  shape.clients = 1;
  shape.trouble = milliseconds(1'500);
  return shape;
}

}  // namespace

Shape DrawShape(std::uint64_t seed, Random& random) {
  Shape shape = DrawGround(random);
  DrawMasters(seed, shape);
  DrawStep(seed, shape);
  DrawJobs(seed, shape);
  DrawQueues(seed, shape);
  DrawShares(seed, shape);
  DrawRepairs(seed, shape);
  DrawRefusals(seed, shape);
  DrawHiddenLoss(seed, shape);
  DrawSetUp(seed, shape);
  DrawResetReleases(seed, shape);
  DrawMaintenance(seed, shape);
  DrawLongReplica(seed, shape);
  if (!shape.has_maintenance()) DrawEvictions(seed, shape);
  DrawFilters(seed, shape);
  return shape;
}

Shape DrawTrustingShape(std::uint64_t seed, Random& random) {
  Shape shape;
  SetScene(Scene::kTrustedFailovers, random, shape);
  shape.quiet = random.Chance(50);
  DrawJobs(seed, shape);
  DrawQueues(seed, shape);
  DrawShares(seed, shape);
  DrawEvictions(seed, shape);
  // Under allkeys policies the guard may be evicted, which is a loss of its own.
  if (shape.evicts()) shape.evictions.policy = Policy::kVolatile;
  shape.evictions.policy_changes = false;
  return shape;
}

Shape DrawWrongClockShape(std::uint64_t seed, Random& random) {
  Shape shape;
  SetScene(Scene::kOneWrongClock, random, shape);
  DrawQueues(seed, shape);
  DrawShares(seed, shape);
  DrawEvictions(seed, shape);
  shape.evictions.policy_changes = false;
  return shape;
}

Shape DrawRecoveryShape(std::uint64_t seed, Random& random) {
  enum Surroundings { kHealthy, kPartitioned, kRough };
  const auto surroundings = static_cast<Surroundings>(seed % kRecoveryShapes);
  Shape shape = {.jobs = true};
  shape.recoveries = 1 + random.Below(3);
  shape.is_faultless = surroundings != kRough;
  shape.is_partitioned = surroundings == kPartitioned;
  shape.has_quick_network = random.Chance(50);
  shape.nodes = std::array{3, 5, 1}[random.Below(shape.is_partitioned ? 2 : 3)];
  shape.quorum = QuorumSize(shape.nodes, 0);
  shape.max_ttl = milliseconds(500 + random.Below(1'000));
  shape.installed = true;
  shape.durable_percent = random.Chance(50) ? 0 : 100;
  shape.clients = 1 + random.Below(4);
  shape.trouble = milliseconds(500 + random.Below(2'500));
  DrawEvictions(seed, shape);
  // After a change of policy, an eviction may undo a result that was sent without its wrapper.
  shape.evictions.policy_changes = false;
  return shape;
}

Shape DrawKeptShape(std::uint64_t seed, Random& random) {
  if (Random chooser(~seed * 53); chooser.Chance(8)) return DrawObstacle(chooser);
  Shape shape = {.keeps_locks = true};
  shape.is_faultless = random.Chance(15);
  shape.seats = random.Chance(15);
  if (shape.seats) shape.node_timeout = milliseconds(100 + random.Below(1'400));
  shape.nodes = random.Chance(60) ? 3 : 1 + random.Below(5);
  shape.quorum = QuorumSize(shape.nodes, 0);
  shape.max_ttl = milliseconds(500 + random.Below(300));
  shape.installed = true;
  if (!shape.seats && random.Chance(50)) shape.durable_percent = random.Below(101);
  shape.clients = 2 + random.Below(3);
  shape.users = random.Chance(75) ? 1 : 2;
  shape.queues = random.Chance(50);
  shape.trouble = milliseconds(500 + random.Below(random.Chance(70) ? 1'000 : 3'000));
  if (random.Chance(10)) shape.refusals = random.Next();
  if (random.Chance(20)) shape.evictions = Evictions::Draw(random);
  shape.evictions.resets_statistics = shape.evicts() && random.Chance(50);
  shape.has_busy_workers = random.Chance(40);
  // After a change of policy, a release without its wrapper leaves a shadow for the kept time.
  shape.evictions.policy_changes = false;
  return shape;
}

}  // namespace holdfast::core
