// Rounds: sends requests to the nodes, and collects their votes until a deadline. A round is one
// such request.
// Owns: the pool of rounds, the outbox, and the resending of requests that a node did not execute.
// Calls: Confirmations, Outbox, NodeTable, and the functions of requests.h.
// Invariants:
//   - No function here decides a round. A round that needs a decision goes on a list, which Engine
//     empties before it sends. So Start() and End() never re-enter the part that calls them.
//   - A round has a pin, which is a counted reference, for each unanswered request, for each entry
//     on that list, and while it is being decided. Only Unpin() frees a round: when it has ended,
//     has no pin, and is not repeated for any node.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_ROUNDS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_ROUNDS_H_

#include <cstddef>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/pool.h"
#include "lock/core/engine/confirmations.h"
#include "lock/core/engine/outbox.h"
#include "lock/core/nodes/node_table.h"

namespace holdfast::core {

// Keeps all rounds. A round is one request to the nodes, with their votes.
class Rounds {
 public:
  Rounds(Context& context, NodeTable& nodes);

  // Returns a new round whose outcome is awaited. The caller sets its RoundRequest, and starts it.
  Round& New(RequestKind kind, Lease& lease, TimePoint deadline);
  // Sends the round's request. It first waits until a new client has made its first connections,
  // and for any reconnect that the quorum needs.
  void Start(Round& round, TimePoint now);
  // Makes Start() wait briefly for the first connections of all nodes, not only for a quorum. The
  // wait counts from `since`, and takes at most half of the time until `limit`.
  static void AwaitFirstConnects(Round& round, TimePoint since, TimePoint limit);
  // Whether the round can reach a quorum only after a reconnect that is under way (rule 13).
  bool NeedsReconnect(const Round& round, TimePoint now) const;
  // Like Start(), but waits until the first connection to every node has succeeded or failed.
  void StartAfterFirstConnects(Round& round, TimePoint now);
  // Sends the request to `nodes` at once. Nobody waits for its outcome.
  void StartInBackground(Round& round, NodeSet nodes, TimePoint now);
  // Retries Start() for the requests that wait for connections, if any connection has changed.
  void RetryDelayedStarts(TimePoint now);
  // Stops waiting for answers at `time`, if that is before the round's deadline.
  void StopWaitingAt(Round& round, TimePoint time);
  // Makes the round inactive, because it is decided or no longer needed.
  void End(Round& round);
  // Ends the round, and calls its `done`, if it has one.
  void Complete(Round& round, absl::Status status);

  // These four return the affected round with its reference count raised. The caller must act on
  // its votes, and then call Unpin().
  Round& OnReply(int node, Tag tag, TimePoint now);
  Round& OnNoReply(int node, Tag tag, TimePoint now);
  Round* OnTimer(Tag tag, TimePoint now);  // Null if the timer only sent a delayed request.
  Round* NextToDecide();                   // Null if no round is listed by DecideLater().
  // Keeps the round from being freed until Unpin().
  static void Pin(Round& round) { ++round.state_.pin_count; }
  // The result of Unpin().
  struct UnpinResult {
    Lease* lease = nullptr;  // The lease of the freed round; null if the round still exists.
    // Whether the round was a release that all nodes have confirmed.
    bool is_confirmed_release = false;
  };
  // Drops a counted reference. After the last one, frees an inactive round, or schedules the next
  // repetition of its request.
  UnpinResult Unpin(Round& round, TimePoint now);
  // Lists the round, so that Engine evaluates its votes before it sends further requests.
  void DecideLater(Round& round) {
    Pin(round);
    to_decide_.push_back(&round);
  }

  // Notes that the node has executed a script, so its ACL does not deny everything.
  void OnExecuted(int node) { denying_nodes_.reset(node); }
  // Handles an error reply: casts the node's vote, or sends the request again.
  void OnError(Round& round, int node, std::string_view error, TimePoint now);
  // Handles the reply that the node may not vote, because it has lost its data or was set up again.
  void OnNotOpen(Round& round, int node, TimePoint now);
  // Handles the reply that the request came after its deadline. `node_ms` is the node's Unix time.
  void OnArrivedPastDeadline(Round& round, int node, std::int64_t node_ms, TimePoint now);
  // Casts a vote for each node that has not answered: kNoAnswer, or the reason why it cannot vote.
  void CastMissingVotes(Round& round, TimePoint now);
  // Returns the nodes that may be sent the round's request now.
  NodeSet RecipientsOf(const Round& round, TimePoint now) const;

  // Whether there are requests to send or rounds to decide.
  bool has_pending() const { return !outbox_.empty() || !to_decide_.empty(); }
  // Sends the outbox's next script call to its nodes. Returns false if the outbox is empty.
  bool SendNext(TimePoint now);

  // Repeats the requests that each node must confirm, such as releases.
  Confirmations& confirmations() { return confirmations_; }
  const Confirmations& confirmations() const { return confirmations_; }

  const Round& at(Tag tag) const { return pool_[tag]; }
  template <class Function>
  void ForEachActive(const Function& function) const {
    pool_.ForEach([&](Tag, Round& round) {
      if (round.is_active()) function(round);
    });
  }
  std::size_t in_use() const { return pool_.in_use(); }

 private:
  // Start() without a new wait for a disposable server.
  void StartOrDelay(Round& round, TimePoint now);
  // Whether this kind of request waits for a reconnect that it needs.
  bool MayAwaitReconnect(const Round& round) const;
  // Holds the round back until nodes have connected, at most until `limit`.
  void AwaitConnections(Round& round, TimePoint limit);
  // Takes the round off the list of those that wait for connections.
  void StopAwaitingConnections(Round& round);
  // Sets the round's deadline, and puts its request into the outbox for the nodes that can take it.
  void LaunchRequest(Round& round, TimePoint now);
  // Puts the request into the outbox, by way of Confirmations if it needs one.
  void AddRequest(Round& round, NodeSet nodes, bool with_text, TimePoint now);
  // Casts the vote of a node that cannot take the request, with the reason why.
  void CastUnavailableVote(Round& round, int node, TimePoint now);
  // After a node has refused a script call with several requests: whether they may be resent one by
  // one. If the node's ACL seems to deny everything, that only doubles its load. So unless the
  // quorum needs such a node, it is done at most once per kSeparateResendInterval (rule 12).
  bool MayResendSeparately(int node, TimePoint now);
  // Whether a request that the node did not execute may be sent again. An acquire may not once its
  // attempt has ended: it would arrive after the attempt's release, and leave a lock behind.
  bool MayResend(const Round& round, int node, TimePoint now) const;
  // Sends the outbox's current script call to the node. Returns false if it was not sent.
  bool SendTo(int node, TimePoint now);
  // Called if the request could not be sent to `nodes`. Stops expecting their answers, and casts
  // kNoAnswer for each, or the reason why it is unavailable.
  void OnNotSent(Round& round, NodeSet nodes, TimePoint now);

  Context& context_;
  NodeTable& nodes_;
  Pool<Round, Tag> pool_;
  Outbox outbox_;
  Confirmations confirmations_{context_, nodes_, outbox_, pool_};
  // Nodes that seem to deny everything: they have refused a single request because of its keys, and
  // have executed no script since.
  NodeSet denying_nodes_;
  // When the requests of one script call were last resent one by one to a node in `denying_nodes_`.
  TimePoint resent_separately_at_ = kLongAgo;
  // The rounds that wait for connections. An entry is null if its round has started or ended.
  std::vector<Round*> awaiting_connections_;
  std::vector<Round*> to_decide_;  // The rounds that DecideLater() has listed.
  std::size_t decided_count_ = 0;  // The number of entries of `to_decide_` that are done.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_ROUNDS_H_
