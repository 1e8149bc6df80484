// Rounds: sends requests to the nodes, and collects their votes until a deadline. A round is one
// such request. Releases, removals of queue entries and the outcomes of jobs need confirmation:
// they are repeated until each node has confirmed them.
// Owns: the pool of rounds, the outbox, all resending, and each lease's LeaseOnNodes.
// Calls: NodeTable, and the functions of requests.h.
// Invariants:
//   - No function here decides a round. A round that needs a decision goes on a list, which Engine
//     empties before it sends. So Start() and End() never re-enter the part that calls them.
//   - A round has a pin, which is a counted reference, for each unanswered request, for each entry
//     on that list, and while it is being decided. Only Unpin() frees a round: when it has ended,
//     has no pin, and is not repeated for any node.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_ROUNDS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_ROUNDS_H_

#include <cstddef>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/pool.h"
#include "lock/core/engine/outbox.h"
#include "lock/core/nodes/node_table.h"

namespace holdfast::core {

// What the releases that are still unconfirmed may have left on nodes that were ever connected. A
// release past its deadline does not count. A job's unrecorded outcome counts like a release.
enum class Leftover {
  kNothing,
  kKeys,   // Keys on so few nodes that other clients can take the lock.
  kLocks,  // Keys on so many nodes that other clients may be unable to take the lock.
};

class Rounds {
 public:
  Rounds(Context& context, NodeTable& nodes);

  // Returns an active round. The caller sets its RoundRequest, and starts it.
  Round& New(RequestKind kind, Lease& lease, TimePoint deadline);
  // Sends the round's request. It first waits for the gate, which holds back the requests of a new
  // client until its first connections are made, and for a reconnect that the quorum needs.
  void Start(Round& round, TimePoint now);
  // Whether the round can reach a quorum only after a reconnect that is under way (rule 13).
  bool NeedsReconnect(const Round& round, TimePoint now) const;
  // Like Start(), but waits until the first connection to every node has succeeded or failed.
  void StartWhenSettled(Round& round, TimePoint now);
  // Sends the request to `nodes` at once, as an inactive round: no part waits for its decision.
  void StartInBackground(Round& round, NodeSet nodes, TimePoint now);
  // Starts the rounds that wait for connections, if the gate has opened or a node has come or gone.
  void StartGated(TimePoint now);
  // Stops waiting for answers at `time`, if that is before the round's deadline.
  void CutShort(Round& round, TimePoint time);
  // Makes the round inactive, because it is decided or no longer needed.
  void End(Round& round);
  // Ends the round, and calls its `done`, if it has one.
  void Complete(Round& round, absl::Status status);

  // These four return a round with a pin. The caller must decide the round, and then unpin it.
  Round& OnReply(int node, Tag tag, TimePoint now);
  Round& OnNoReply(int node, Tag tag, TimePoint now);
  Round* OnTimer(Tag tag, TimePoint now);  // Null if the timer has only started a gated round.
  Round* NextToDecide();                   // Null if no round is listed by DecideLater().
  // Keeps the round from being freed until Unpin().
  static void Pin(Round& round) { ++round.state_.pin_count; }
  struct Freed {
    Lease* lease = nullptr;    // The lease of the freed round; null if the round still exists.
    bool is_released = false;  // Whether the round was a release that all nodes have confirmed.
  };
  // Removes a pin. If it was the last, frees an inactive round, or schedules its next repetition.
  Freed Unpin(Round& round, TimePoint now);
  // Puts the round on the list that Engine decides before it sends.
  void DecideLater(Round& round) {
    Pin(round);
    to_decide_.push_back(&round);
  }

  // Sends the node all releases and outcomes of jobs that it has not confirmed.
  void ResendUnconfirmedTo(int node, TimePoint now);
  // Repeats one of the requests that the node has answered with an error instead of a confirmation.
  void OnRetryTimer(int node, TimePoint now);
  // Notes that the node has executed a script, so its ACL does not deny everything.
  void OnExecuted(int node) { denying_.reset(node); }
  // These four handle a reply: each casts the node's vote, or sends the request again.
  void OnError(Round& round, int node, std::string_view error, TimePoint now);
  void OnNotOpen(Round& round, int node, TimePoint now);
  void OnLate(Round& round, int node, std::int64_t node_ms, TimePoint now);
  void CountConfirmation(Round& round, int node, answer::Confirmation confirmation, TimePoint now);
  // Whether the call's attempt has overtaken this client's own release of one of its names: `node`
  // has yet to answer a repetition of that release. Only releases count that began before the call,
  // or that undo an attempt which was replaced for this reason (rule 16).
  bool HasOvertaken(const Acquisition& call, int node) const;
  // Casts a vote for each node that has not answered: kNoAnswer, or the reason why it cannot vote.
  void CastUnanswered(Round& round, TimePoint now);
  // Returns the nodes that may be sent the round's request now.
  NodeSet RecipientsOf(const Round& round, TimePoint now) const;

  bool has_pending() const { return !outbox_.empty() || !to_decide_.empty(); }
  // Sends the outbox's next script call to its nodes. Returns false if the outbox is empty.
  bool SendNext(TimePoint now);

  const Round& at(Tag tag) const { return pool_[tag]; }
  template <class Function>
  void ForEachActive(const Function& function) const {
    pool_.ForEach([&](Tag, Round& round) {
      if (round.is_active()) function(round);
    });
  }
  std::size_t in_use() const { return pool_.in_use(); }
  Leftover leftover() const;
  // A release is repeated while an unanswered request can still create its keys. Returns when the
  // last such repetition to a connected node is due, or kLongAgo if none can be needed (rule 4).
  TimePoint last_release_at() const;

 private:
  void AwaitGate(Round& round);
  void LeaveGate(Round& round);
  void Launch(Round& round, TimePoint now);
  void AddRequest(Round& round, NodeSet nodes, bool with_text, TimePoint now);
  void SetRepeatedRelease(const Round& release, bool is_repeated);
  void CastProblem(Round& round, int node, TimePoint now);
  void ResendUnconfirmed(Round& round, TimePoint now);
  void OnConfirmationRefused(Round& round, int node, TimePoint now);
  bool MaySplit(int node, TimePoint now);
  bool MayResend(const Round& round, int node, TimePoint now) const;
  bool AwaitsReconnect(const Round& round, int node) const;
  void AwaitReconnect(Round& round, TimePoint now);
  bool NeedsLastRelease(const Round& round) const;
  bool IsAcquireUnderWay(const Round& round) const;
  bool SendTo(int node, TimePoint now);
  void OnNotSent(Round& round, NodeSet nodes, TimePoint now);

  Context& context_;
  NodeTable& nodes_;
  Pool<Round, Tag> pool_;
  Outbox outbox_;
  NodeSet retrying_;  // Nodes whose Timer::kRetry is set.
  // Nodes that have refused a request that was sent alone for its keys, and have executed none
  // since.
  NodeSet denying_;
  // When the requests of a joined call were last resent one by one to a node in `denying_`.
  TimePoint split_at_ = kLongAgo;
  // The rounds that wait for connections. An entry is null if its round has started or ended.
  std::vector<Round*> gated_;
  // The lock names and tags of releases that have been sent more than once, for HasOvertaken().
  std::set<std::pair<std::string_view, Tag>> repeated_releases_;
  std::vector<Round*> to_decide_;
  std::size_t decided_count_ = 0;  // The number of entries of `to_decide_` that are done.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_ROUNDS_H_
