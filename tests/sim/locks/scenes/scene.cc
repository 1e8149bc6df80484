#include "sim/locks/scenes/scene.h"

#include "lock/core/admission/failover_cost.h"
#include "lock/core/admission/quorum.h"
#include "sim/locks/shape.h"

namespace holdfast::core {
namespace {

// Three nodes that forget, and that somebody has used before.
void SetPlainNodes(Shape& shape) {
  shape.seats = shape.clocks_step = shape.duplicates = shape.quiet = shape.patient = false;
  shape.node_timeout = milliseconds(0);
  shape.nodes = 3;
  shape.quorum = QuorumSize(shape.nodes, 0);
  shape.max_ttl = milliseconds(500);
  shape.installed = true;
  shape.durable_percent = 0;
}

// The old servers go on for longer than any lock can last.
void SetSeats(Random& random, Shape& shape) {
  SetPlainNodes(shape);
  shape.seats = true;
  shape.node_timeout = shape.max_ttl + milliseconds(300 + random.Below(500));
  shape.trouble = shape.node_timeout + milliseconds(600);
}

// The same for independent nodes, with a shorter overlap than any real server has.
void SetMasters(Random& random, Shape& shape) {
  SetSeats(random, shape);
  shape.seats = false;
  shape.nodes = random.Chance(60) ? 1 : 3;
  shape.quorum = QuorumSize(shape.nodes, 0);
  shape.durable_percent = 50;
  shape.successor = static_cast<Successor>(random.Below(kSuccessors));
  shape.trouble += shape.max_ttl;
}

// Locks must be able to outlast the pause of a trusted failover, or it would cover any loss.
void SetTrustedFailovers(Random& random, Shape& shape) {
  SetPlainNodes(shape);
  shape.nodes = random.Chance(80) ? 1 : 3;
  shape.max_ttl = kTrustedFailoverPause + milliseconds(400 + random.Below(400));
  shape.node_timeout = milliseconds(300);
  shape.trouble = milliseconds(2'500 + random.Below(2'500));
  shape.clients = 2 + random.Below(2);
  shape.users = 1;
  if (random.Chance(50)) {
    shape.loss_amid_trust = static_cast<LossAmidTrust>(random.Below(kLossesAmidTrust));
  }
  if (shape.loss_amid_trust == LossAmidTrust::kReturn) {
    // A client that has seen no move cannot protect itself.
    shape.nodes = shape.clients = 1;
    shape.users = 3;
  }
  shape.quorum = QuorumSize(shape.nodes, 0);
}

void SetOneWrongClock(Random& random, Shape& shape) {
  SetPlainNodes(shape);
  shape.nodes = 1 + 2 * random.Below(3);
  shape.quorum = QuorumSize(shape.nodes, 0);
  shape.seats = shape.nodes > 1 && random.Chance(25);
  if (shape.seats) shape.node_timeout = milliseconds(100);
  shape.clients = 2 + random.Below(2);
  shape.users = 1;
  shape.has_quick_network = random.Chance(80);
  shape.trouble = milliseconds(1'500 + random.Below(2'000));
  const std::chrono::hours error((1 + random.Below(12)) * (random.Chance(50) ? 1 : -1));
  (random.Chance(50) ? shape.client_clock_error : shape.node_clock_error) = error;
}

void SetReconfigured(Random& random, Shape& shape) {
  SetPlainNodes(shape);
  shape.next_max_ttl = shape.max_ttl;
  shape.max_ttl = milliseconds(1'500 + random.Below(1'000));
  shape.trouble = shape.max_ttl + milliseconds(500);
}

void SetMaintenance(Random& random, Shape& shape) {
  SetPlainNodes(shape);
  shape.nodes = random.Chance(70) ? 1 : 3;
  shape.quorum = QuorumSize(shape.nodes, 0);
  shape.jobs = random.Chance(50);
  shape.trouble = milliseconds(2'500);
  // The restored server's uptime must exceed max_ttl, and for jobs the margins of J3 as well.
  if (shape.scene == Scene::kRestoredBackup) {
    shape.trouble = milliseconds(shape.jobs ? 7'000 : 4'500);
  }
  if (shape.scene == Scene::kOlderFiles) shape.durable_percent = 100;
  if (shape.scene == Scene::kEvictionTurnedOn) {
    shape.evictions = {.seed = random.Next(), .policy = Policy::kVolatile, .policy_changes = true};
  }
}

// A floor matters only if no clock keeps the tokens growing.
void SetTokenForgotten(Random& random, Shape& shape) {
  SetPlainNodes(shape);
  shape.no_hints = true;
  shape.retention = milliseconds(0);
  shape.users = 1;
  shape.trouble = milliseconds(2'200 + random.Below(600));
}

void SetCarriedOutTwice(Shape& shape) {
  SetPlainNodes(shape);
  shape.clocks_step = shape.duplicates = shape.no_hints = true;
  shape.clients = 3;
  shape.trouble = milliseconds(900);
}

void SetWaitingLine(Random& random, Shape& shape) {
  SetPlainNodes(shape);
  shape.queues = true;
  shape.in_step = false;
  shape.clients = 4 + random.Below(3);
  shape.line = static_cast<Line>(random.Below(kLines));
  shape.trouble = milliseconds(shape.line == Line::kPoller ? 14'000 : 1'500);
  if (shape.line == Line::kPoller) ++shape.clients;
  if (shape.line == Line::kLongHold) shape.max_ttl = milliseconds(60'000);
}

void SetRepairs(Random& random, Shape& shape) {
  SetPlainNodes(shape);
  shape.plot = static_cast<Plot>(random.Below(kPlots));
  shape.cast = static_cast<Cast>(random.Below(kCasts));
  shape.jobs = shape.cast == Cast::kJob;
  shape.queues = true;
  const bool shared = shape.cast == Cast::kReaders || shape.cast == Cast::kPermits;
  shape.holders = shared ? 1 + random.Below(3) : 1;
  shape.clients = shape.holders + random.Below(3) + 1;
  shape.nodes = random.Chance(70) ? 3 : 5;
  shape.quorum = QuorumSize(shape.nodes, 0);
  shape.seats = random.Chance(25);
  if (shape.seats) shape.node_timeout = milliseconds(100 + random.Below(1'400));
  if (!shape.seats && random.Chance(25)) shape.durable_percent = 50;
  // With a long ttl, the regular extensions are too rare for the repairs of a rolling restart.
  const bool slow = shape.plot == Plot::kRollingRestart && random.Chance(40);
  shape.max_ttl = milliseconds(slow ? 4'000 + random.Below(8'000) : 1'000 + random.Below(2'000));
  // An upper bound: the scene ends by itself, and idle time costs nothing.
  shape.trouble = (shape.nodes + 1) * (2 * shape.max_ttl + milliseconds(6'000));
}

// The holder's lease outlasts the refusal.
void SetRefusals(Random& random, Shape& shape) {
  SetPlainNodes(shape);
  shape.queues = true;
  shape.nodes = random.Chance(70) ? 3 : 1;
  shape.quorum = QuorumSize(shape.nodes, 0);
  shape.clients = 3 + random.Below(3);
  shape.max_ttl = milliseconds(20'000);
  shape.trouble = milliseconds(80'000);  // An upper bound.
}

}  // namespace

Scene DrawScene(Random& random) {
  const int kind = random.Below(200);
  if (kind < 3) return Scene::kQuorumFailsOver;
  if (kind < 5) return Scene::kPowerCut;
  if (kind < 11) return Scene::kOneServerTwice;
  if (kind < 14) return Scene::kReconfigured;
  if (kind < 15) return Scene::kLateOpening;
  if (kind < 17) return Scene::kTokenForgotten;
  if (kind < 21) return Scene::kCarriedOutTwice;
  if (kind < 23) return Scene::kHiddenFlush;
  if (kind < 25) return Scene::kLateCopy;
  if (kind < 27) return Scene::kClockSetLate;
  if (kind < 29) return Scene::kStillNew;
  return Scene::kNone;
}

void SetScene(Scene scene, Random& random, Shape& shape) {
  shape.scene = scene;
  switch (scene) {
    case Scene::kNone:
      return;
    case Scene::kQuorumFailsOver:
      return SetSeats(random, shape);
    case Scene::kMastersFailOver:
      return SetMasters(random, shape);
    case Scene::kTrustedFailovers:
      return SetTrustedFailovers(random, shape);
    case Scene::kOneWrongClock:
      return SetOneWrongClock(random, shape);
    case Scene::kRestoredBackup:
    case Scene::kOlderFiles:
    case Scene::kEvictionTurnedOn:
      return SetMaintenance(random, shape);
    case Scene::kPowerCut:
      SetPlainNodes(shape);
      shape.trouble = milliseconds(1'000);
      return;
    case Scene::kOneServerTwice:
      SetPlainNodes(shape);
      shape.durable_percent = 80;
      shape.trouble = milliseconds(1'500);
      return;
    case Scene::kReconfigured:
      return SetReconfigured(random, shape);
    case Scene::kTokenForgotten:
      return SetTokenForgotten(random, shape);
    case Scene::kCarriedOutTwice:
      return SetCarriedOutTwice(shape);
    case Scene::kLateOpening:
    case Scene::kLongReplica:
      SetPlainNodes(shape);
      shape.trouble = milliseconds(2'500);
      return;
    case Scene::kOwnMajorities:
      SetPlainNodes(shape);
      shape.clients = 3;
      shape.trouble = milliseconds(700);
      return;
    case Scene::kWaitingLine:
      return SetWaitingLine(random, shape);
    case Scene::kRepairs:
      return SetRepairs(random, shape);
    case Scene::kRefusals:
      return SetRefusals(random, shape);
    case Scene::kResetReleases:
      SetPlainNodes(shape);
      if (random.Chance(50)) shape.nodes = shape.quorum = 1;
      shape.trouble = milliseconds(1'500);
      return;
    case Scene::kLongHolds:
      shape.quiet = false;
      shape.max_ttl = milliseconds(500);
      shape.trouble = milliseconds(1'200 + random.Below(1'500));
      return;
    case Scene::kSwitchedBack:
      SetPlainNodes(shape);
      // A client that has seen no move cannot protect itself.
      shape.nodes = shape.quorum = shape.clients = 1;
      shape.users = 3;
      shape.trouble = milliseconds(2'500);
      return;
    case Scene::kInit:
      SetPlainNodes(shape);
      shape.nodes = random.Chance(50) ? 1 : 3;
      shape.quorum = QuorumSize(shape.nodes, 0);
      shape.loss_before_init = static_cast<LossBeforeInit>(random.Below(kLossesBeforeInit));
      shape.trouble = milliseconds(1'400);
      return;
    case Scene::kOwnAddresses:
      SetPlainNodes(shape);
      shape.nodes = shape.quorum = 1;
      shape.stranger = random.Chance(50);
      shape.trouble = milliseconds(1'000);
      return;
    case Scene::kEvicted:
    case Scene::kStillNew:
      SetPlainNodes(shape);
      shape.trouble = milliseconds(1'000);
      return;
    case Scene::kHiddenFlush:
    case Scene::kLateCopy:
      SetPlainNodes(shape);
      shape.durable_percent = 100;
      shape.trouble = milliseconds(1'000);
      return;
    case Scene::kClockSetLate:
      SetPlainNodes(shape);
      // Only a counter that came from a right clock contradicts a wrong one.
      shape.wrong_wall_clocks = shape.no_hints = false;
      shape.trouble = milliseconds(1'000);
      return;
  }
}

}  // namespace holdfast::core
