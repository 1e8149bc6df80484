// Scenarios for combinations of faults that chance alone would produce too rarely.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_SCENES_SCENE_H_
#define HOLDFAST_TESTS_SIM_LOCKS_SCENES_SCENE_H_

#include "sim/random.h"

namespace holdfast::core {

struct Shape;

enum class Scene {
  kNone,
  kQuorumFailsOver,   // Most seats get new servers at one time, and the old ones go on.
  kPowerCut,          // All nodes start again from what they had saved.
  kOneServerTwice,    // Clients are given the same server under two names.
  kReconfigured,      // Clients with another max_ttl take over.
  kTokenForgotten,    // Of two nodes that know a token, one forgets it and the other is not asked.
  kCarriedOutTwice,   // Requests run twice, as behind a careless proxy, and locks vanish.
  kLateOpening,       // A node that was opened and lost its data again gets a stale open request.
  kStillNew,          // Clients keep declaring all nodes new while nodes are flushed.
  kHiddenFlush,       // Durable nodes lose all their data, and start again before anybody asks.
  kLateCopy,          // Copies that lack the last writes take the places of durable nodes.
  kClockSetLate,      // Nodes start with their clocks an hour behind, which are set right soon.
  kOwnMajorities,     // Each client is cut off from another node, and all want permits.
  kWaitingLine,       // Many callers wait for one lock, with few faults (waiting_line.h).
  kMastersFailOver,   // Replicas replace the masters of most nodes, and the old masters go on.
  kRepairs,           // Holders lack nodes, and must gain them (repair_scene.h).
  kLongHolds,         // Amid all usual faults, locks are held for long, miss nodes, and are broken.
  kResetReleases,     // Connections break during releases, often those of broken locks.
  kRefusals,          // Nodes refuse commands for a while, and callers wait (refusal_scene.h).
  kEvicted,           // Clients keep declaring all nodes new while nodes evict all their keys.
  kSwitchedBack,      // The only client's address moves between two servers that keep running.
  kInit,              // Nodes lose locks, and a new client such as init connects (rule 14).
  kOwnAddresses,      // Each client has its own address for the only server (rule 15).
  kTrustedFailovers,  // Replicas are promoted with all data, and the clients trust that (F9).
  kRestoredBackup,    // The address moves to servers that were started from a backup long before.
  kOlderFiles,        // Durable nodes start again from a backup of their files.
  kEvictionTurnedOn,  // Nodes get a policy, and evict keys that have no shadows yet (E1).
  kOneWrongClock,     // The nodes lose their tokens, while a client's or a node's clock is off.
  kLongReplica,       // A node is made a writable replica, for longer than a quarantine lasts.
};

// What else happens in Scene::kTrustedFailovers: a loss of locks, whose quarantine must last.
enum class LossAmidTrust {
  kNone,
  kRestart,           // From a snapshot, after which INFO shows an offset as after a promotion.
  kFlush,             // Just after a failover.
  kEmptyServer,       // The promoted replica has no data.
  kForcedQuarantine,  // The promoted replica lacks writes, and an operator orders a quarantine.
  kBeforeFailover,    // A flush, whose quarantine has begun when the next failover comes.
  kYoungReplica,      // A restart that no client sees, and a failover to a new replica.
  kReturn,            // The address leads to the promoted replica, and back to the old master.
};
inline constexpr int kLossesAmidTrust = 8;

// How the nodes lose locks in Scene::kInit. A move leads to servers that have run for long.
enum class LossBeforeInit {
  kRestore,        // A move to a backup, whose guard the operator deletes.
  kForcedRestore,  // The same, but the operator orders a quarantine.
  kForcedMove,     // A move to empty servers, on which the operator orders a quarantine.
  kMove,           // A move to empty servers.
  kMoveOfMost,     // A move of all nodes but one to empty servers.
  kDeletion,       // All keys are deleted.
  kRestart,        // Without data.
};
inline constexpr int kLossesBeforeInit = 7;

// What happens to the holders in Scene::kRepairs.
enum class Plot {
  kRollingRestart,  // One node after the other is restarted, or one seat after the other fails
                    // over.
  kBreakByToken,    // Another client releases their locks, which leaves tombstones.
  kDeletion,        // Their keys are deleted, as by DEL.
  kOvertaken,       // They release their locks while a repair is held up.
};
inline constexpr int kPlots = 4;

// The kind of lock that the holders in a repair scene take.
enum class Cast { kWriter, kNames, kReaders, kPermits, kJob };
inline constexpr int kCasts = 5;

// The variants of Scene::kMastersFailOver: what shows that the new server has replaced a master.
enum class Successor {
  kPromoted,    // Only its INFO: the replicas came after the guard was written.
  kRestarted,   // Only its guard: the server was restarted after its promotion.
  kShorterLag,  // Both, but only the guard knows how long the old master goes on.
  kEmpty,       // Only its INFO: not even the guard has reached the replica.
};
inline constexpr int kSuccessors = 4;

// The variants of Scene::kWaitingLine.
enum class Line {
  kPlain,
  kBrokenEars,     // Subscriptions break.
  kLongHold,       // The first holder stays for longer than nodes remember a silent client.
  kQuitter,        // A caller gives up while it reaches no node, so its places stay.
  kPollingWriter,  // One writer polls among readers that overlap.
  kPoller,         // One caller polls among writers whose queue never empties. Another comes late.
};
inline constexpr int kLines = 6;

// What the only call meets in a run of keeping_scene.h.
enum class Obstacle {
  kNone,                // The run has the usual callers of kept locks instead.
  kSlowConnect,         // One node connects later than a quorum.
  kRivalsAttempt,       // One node has a rival's key for a moment.
  kLeftoverKey,         // One node has a key that stays.
  kSlowNode,            // One node answers late, but in time.
  kSilentNode,          // One node answers too late.
  kRefusedExtension,    // One node grants the lock, but has it only for the ttl.
  kCutConnections,      // All connections fail once the nodes keep the lock.
  kDeniedTakeoverLock,  // The ACL allows the lock, but not its takeover lock.
  kCutOffMasters,       // After a slow extension, the nodes lose their replicas, and refuse writes.
};
inline constexpr int kObstacles = 10;

Scene DrawScene(Random& random);

// Adjusts `shape` so that the scene can occur.
void SetScene(Scene scene, Random& random, Shape& shape);

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_SCENES_SCENE_H_
