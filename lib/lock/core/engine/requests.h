// The table of the kinds of requests that the engine sends to the nodes: how each is sent, parsed
// and repeated. Similar requests can be joined, which means that they share one script call.
// To add a kind, see docs/internals/architecture.md, A new kind of request.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_REQUESTS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_REQUESTS_H_

#include <cstdint>

#include "lock/core/engine/answers.h"
#include "lock/core/engine/arguments.h"

namespace holdfast::core {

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
  ScriptEncoder encoder;
  const ScriptEncoder* shared_encoder = nullptr;  // For read locks and permits, if it differs.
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

// Whether the request can give a node a key or a queue entry that it did not have.
inline bool CreatesKeys(const Round& round) {
  return TraitsOf(round).effect == RequestTraits::kCreates || round.kind() == RequestKind::kRepair;
}

// Returns the script for the round's request, which depends on the current state of its lease.
// Only requests whose encoders have the same address are joined.
const ScriptEncoder& ScriptEncoderOf(const Round& round);

inline const Script& ScriptToSend(const ScriptEncoder& encoder, const Round& round) {
  return encoder.script != nullptr ? *encoder.script : *round.query->query.script;
}
// Whether the request needs its wrapper against eviction even on a node that seems to evict no
// keys.
bool AlwaysNeedsWrapper(const Round* round);
// Whether the round's request may share a script call with others.
bool MayBeJoined(const Round& round);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_REQUESTS_H_
