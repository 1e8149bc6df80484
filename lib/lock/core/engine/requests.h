// The kinds of requests that the engine sends to the nodes: one table of their properties, and the
// functions that write the arguments of their scripts. Similar requests can be joined, which means
// that they share one script call.
// To add a kind, see docs/internals/architecture.md, A new kind of request.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_REQUESTS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_REQUESTS_H_

#include <cstdint>
#include <span>

#include "lock/core/engine/answers.h"
#include "lock/core/engine/records.h"
#include "lock/core/nodes/node_table.h"
#include "redis/core/script_call.h"

namespace holdfast::core {

// What a request asks the nodes to do. The rows of kRequestTraits have the same order.
enum class RequestKind : std::uint8_t {
  kAcquire,
  kWait,             // As kAcquire, but nodes that refuse put the attempt into the lock's queue.
  kFinalise,         // Raises the nodes' fencing counters to the holder's fencing token.
  kSetOwner,         // Replaces the client's owner in the keys by that of one call.
  kKeep,             // Extends a new lock by its `keep_for`.
  kCheckSurvival,    // Reads what would preserve a kept lock if the server crashed.
  kCheckRun,         // Checks whether somebody has started a job's scheduled run.
  kRecordRun,        // Records the start of a run, so that nobody else starts it.
  kEndRun,           // Adds the outcome of a run to its record.
  kMovePermit,       // Renumbers a semaphore's permit to the number that a quorum has granted.
  kBlockReaders,     // Blocks new readers and permits, for a writer that has no queue entry.
  kRefreshPresence,  // Shows the nodes that a waiting client is still alive.
  kExtend,
  kRepair,  // Puts the keys of a held lock on nodes that lack them.
  kRelease,
  kFinish,   // Lets a kept lock expire at its kept time, instead of releasing it.
  kDequeue,  // Removes the queue entries of a lock that the caller gives up without a release.
  kResize,   // Sets the number of permits of a semaphore.
  kQuery,    // Runs any script, for Engine::Run().
};

// While a lock has a queue, clients that poll would never find it free. So once in each interval of
// kPausePeriodUs, a release may pause the queue, and leave the lock free for kPollerPause.
inline constexpr milliseconds kPollerPause{300};
inline constexpr std::int64_t kPausePeriodUs = 9'000'000;

// The requests that are sent together in one script call.
using RoundsInCall = std::span<const Round* const>;

// How a request is sent: its script, and the function that writes its keys and arguments.
struct ScriptEncoder {
  const Script* script;  // Null for a query, which brings its own script.
  void (*write)(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
  // Whether the call can be written once for all nodes, apart from the arguments that
  // WriteNodeArguments() sets for each.
  bool is_same_for_all_nodes = false;
};

// The properties of one kind of request: a row of the table kRequestTraits.
struct RequestTraits {
  // The nodes that may get the request.
  enum Recipients : std::uint8_t {
    kVoters,     // The nodes that may grant locks.
    kExtenders,  // The voters, and the nodes that may extend locks but not yet grant any.
    kConnected,
  };
  // What the request does to the keys of its lock.
  enum EffectOnKeys : std::uint8_t { kUntouched, kCreates, kExtends, kDeletes };
  // For how long a request is resent to a node that did not execute it, as after NOSCRIPT.
  enum Resend : std::uint8_t {
    kWhileActive,     // Until the outcome of the vote is known.
    kWhileHeld,       // Also while the lock is held, so that all nodes get it, not only a quorum.
    kUntilConfirmed,  // Until the node confirms it, even after errors and broken connections.
    kAlways,          // Even when nobody waits for the outcome any more.
  };
  // The class whose Decide() acts on the nodes' votes; kNobody for a request in the background.
  enum Decider : std::uint8_t { kNobody, kAcquirer, kExtensions, kReleases, kQueries };

  RequestKind kind;
  const ScriptEncoder& encoder;         // The script for exclusive locks.
  const ScriptEncoder& shared_encoder;  // The script for read locks and permits.
  Answer (*parse)(const Round& round, ReplyView reply);
  Decider decider;  // The part of the engine that acts on the nodes' votes.
  Recipients recipients;
  Resend resend;
  EffectOnKeys effect = kUntouched;  // What the request does to the keys of its lock.
  bool is_joinable = false;          // Whether several such requests can share one script call.

  bool sends_ttl() const { return effect == kCreates || effect == kExtends; }
  bool needs_confirmation() const { return resend == kUntilConfirmed; }
};

extern const RequestTraits kRequestTraits[];
inline const RequestTraits& TraitsOf(const Round& round) {
  return kRequestTraits[static_cast<int>(round.kind())];
}

inline bool IsRelease(const Round& round) { return round.kind() == RequestKind::kRelease; }

// Whether the request can give a node a key or a queue entry that it did not have.
inline bool CreatesKeys(const Round& round) {
  return TraitsOf(round).effect == RequestTraits::kCreates || round.kind() == RequestKind::kRepair;
}

// Returns the script for the round's request, which depends on the current state of its lease.
const ScriptEncoder& ScriptEncoderOf(const Round& round);

inline const Script& ScriptToSend(const ScriptEncoder& encoder, const Round& round) {
  return encoder.script != nullptr ? *encoder.script : *round.query->query.script;
}
// Whether the request needs its wrapper against eviction even on a node that seems to evict no
// keys.
bool AlwaysNeedsWrapper(const Round* round);
// Whether the round's request may share a script call with others.
bool MayBeJoined(const Round& round);

// For a request with a ttl, writes the two arguments that differ between nodes, in place of any
// written before. One is the deadline by the node's clock. The other lets the node verify this
// client: the node's pass (its token for granting locks), or the ID of the client's configuration.
void WriteNodeArguments(const Round& round, const Recipient& to, ScriptCall& call);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_REQUESTS_H_
