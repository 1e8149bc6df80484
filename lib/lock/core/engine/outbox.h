// Outbox: collects the requests of rounds until they are sent. Consecutive requests that have
// enough in common are joined into one script call. Each node gets the requests in the order in
// which they were added, except that releases may pass the attempts of other leases.
// Owns: the queued requests. For each, it pins the round, and notes in LeaseOnNodes which nodes may
//   get keys.
// Calls: the functions of requests.h, and FenceProposer for readers and permits.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_OUTBOX_H_
#define HOLDFAST_LOCK_CORE_ENGINE_OUTBOX_H_

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "lock/core/engine/requests.h"
#include "lock/core/nodes/context.h"
#include "scripts/scripts.h"

namespace holdfast::core {

// Collects requests until they are sent, and joins similar ones into one script call.
class Outbox {
 public:
  explicit Outbox(Context& context)
      : context_(context), has_seats_(!context.options.admission.tags.empty()) {}

  // Queues the round's request for `nodes`. It counts as sent and unanswered from here on, because
  // later requests to these nodes depend on that. `with_text` sends the whole script with EVAL,
  // instead of its hash with EVALSHA.
  void Add(Round& round, NodeSet nodes, bool with_text, TimePoint now);
  // Undoes Add() for the nodes to which the request could not be sent.
  void OnNotSent(Round& round, NodeSet nodes);
  // Returns whether the request to `node`, which may lack the script, must carry the script's text.
  // It need not if an unanswered request already does. After a result of true, the caller must call
  // OnScriptTextDone() when the request is answered or has failed.
  bool NeedsScriptText(const Round& round, int node);
  void OnScriptTextDone(const Round& round, int node) {
    if (scripts_in_flight_.empty()) return;
    std::erase_if(scripts_in_flight_, [&](const ScriptInFlight& text) {
      return text.round == &round && text.node == node;
    });
  }
  bool empty() const { return entries_.empty() && held_back_attempts_.empty(); }

  // Moves on to the next requests that can be sent in one call. Returns false if there are none.
  bool SelectNextCall();
  // The requests in the current script call, the tags that identify their replies, and the nodes
  // that get the call.
  std::span<Round* const> rounds() const { return rounds_; }
  std::span<const Tag> tags() const { return tags_; }
  NodeSet nodes() const { return call_join_criteria_.nodes; }
  // Returns the current call for one of these nodes. The result is valid until the next CallFor().
  const ScriptCall& CallFor(const Recipient& to);

 private:
  // Requests can share one script call only if all these values are equal.
  struct JoinCriteria {
    bool is_joinable = false;
    bool with_text = false;  // Whether to use EVAL, for nodes that do not know the script.
    NodeSet nodes;
    // The script, and how its arguments are written. Add() chooses it, because the state of the
    // lock may change before the request is sent.
    const ScriptEncoder* encoder = nullptr;
    std::size_t name_count = 0;  // The number of lock names in each request.
    milliseconds ttl{0};
    std::int64_t deadline_ms = 0;  // Absolute, by this host's steady clock; 0 without a ttl.

    friend bool operator==(const JoinCriteria&, const JoinCriteria&) = default;
  };
  struct Entry {
    Round* round;
    JoinCriteria join_criteria;
  };

  // An unanswered request that carries the text of a script to a node.
  struct ScriptInFlight {
    const Script* script;
    const Round* round;
    int node;
  };

  // Adds the entry at its position in the order of sending.
  void Insert(const Entry& entry);
  // Moves `held_back_attempts_` to the end of `entries_`.
  void AppendAttempts();
  // Returns how many of the next requests can be sent in one call.
  std::size_t CountJoinableRequests() const;

  // The properties of a node that decide how a call is written for it.
  struct CallVariant {
    bool needs_one_slot = false;  // The keys begin with kOneSlotTag.
    bool is_wrapped = false;
    bool denies_exists = false;
    CounterCreation counter_creation = CounterCreation::kAlways;
    bool operator==(const CallVariant&) const = default;
  };

  Context& context_;
  // Whether the nodes are seats: hash slots of one Redis Cluster that vote like servers. Each seat
  // has keys of its own.
  const bool has_seats_;
  std::vector<ScriptInFlight> scripts_in_flight_;
  std::vector<Entry> entries_;
  // Attempts that follow all `entries_`, and that further releases may still pass.
  std::vector<Entry> held_back_attempts_;
  std::size_t next_ = 0;  // The index of the next entry to send.

  // The selected call: what its requests have in common, and their rounds.
  JoinCriteria call_join_criteria_;
  std::vector<Round*> rounds_;
  std::vector<Tag> tags_;  // For each of `rounds_`: the ID that comes back with its reply.
  ScriptCall call_{kAcquireScript, false};
  CallVariant call_variant_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_OUTBOX_H_
