// Rounds: sends a request to the nodes, and collects their votes until a deadline.
// Owns: the pool of rounds, the outbox, resending, owed releases, and each lease's Footprint.
// Calls: NodeTable, and the functions of requests.h.
// Invariants:
//   - No function judges a round. A round that needs a judgement goes on a list, which Engine works
//     off before it sends. So Start() and End() never re-enter the part that calls them.
//   - A round has a pin for each unanswered request, for each entry on that list, and while it is
//     judged. Only Unpin() frees a round: when it has ended, has no pin, and no node owes it a
//     confirmation.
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

// Whether released locks may still exist on nodes that were ever connected. Releases past their
// deadline do not count. The unrecorded outcome of a job counts like its lock.
enum class Leftover {
  kNothing,
  kKeys,   // On so few nodes that other clients can take the lock.
  kLocks,  // Other clients may be unable to take the lock.
};

class Rounds {
 public:
  Rounds(Context& context, NodeTable& nodes);

  // Returns an active round. The caller sets its RoundRequest, and starts it.
  Round& New(RequestKind kind, Lease& lease, TimePoint deadline);
  // Starts the round as soon as the gate is open: a new client waits for its first connections.
  void Start(Round& round, TimePoint now);
  // Rule 13: whether such a round can reach a quorum only after a reconnect. Start() waits for it.
  bool NeedsReconnect(const Round& round, TimePoint now) const;
  // Starts the round as soon as the first try to connect has ended for all nodes.
  void StartWhenSettled(Round& round, TimePoint now);
  // Ends the round, and sends its request to `nodes` at once. Nobody judges the answers.
  void StartInBackground(Round& round, NodeSet nodes, TimePoint now);
  // Starts the rounds that wait for the gate, if the gate has moved.
  void StartGated(TimePoint now);
  // Nodes that have not answered by `time` count as silent.
  void CutShort(Round& round, TimePoint time);
  // The round is decided, or no longer needed.
  void End(Round& round);
  // Ends the round, and calls its `done`, if it has one.
  void Complete(Round& round, absl::Status status);

  // These events return their round with a pin. The caller judges the round, and unpins it.
  Round& OnReply(int node, Tag tag, TimePoint now);
  Round& OnNoReply(int node, Tag tag, TimePoint now);
  Round* OnTimer(Tag tag, TimePoint now);  // Null if the round has only just started.
  Round* NextToDecide();                   // Null if the list is empty.
  static Round& Pin(Round& round) {
    ++round.state_.pins;
    return round;
  }
  struct Freed {
    Lease* lease = nullptr;  // Null if the round still exists.
    bool released = false;   // All nodes have confirmed the release of the lease.
  };
  Freed Unpin(Round& round, TimePoint now);
  void DecideLater(Round& round) { to_decide_.push_back(&Pin(round)); }

  // Sends the node all releases and outcomes of jobs that it has not confirmed.
  void ResendOwedTo(int node, TimePoint now);
  // Repeats one of the releases that the node has refused.
  void OnRetryTimer(int node, TimePoint now);
  void OnExecuted(int node) { denying_.reset(node); }
  void OnError(Round& round, int node, std::string_view error, TimePoint now);
  void OnNotOpen(Round& round, int node, TimePoint now);
  void OnLate(Round& round, int node, std::int64_t node_ms, TimePoint now);
  void CountRelease(Round& round, int node, answer::Released released, TimePoint now);
  // Rule 16: whether `node` has yet to answer the repetition of a release that has a name of
  // `call`, and began before it or undoes a replaced attempt.
  bool HasOvertaken(const Acquisition& call, int node) const;
  // Casts the votes of the nodes that have not answered.
  void CastUnanswered(Round& round, TimePoint now);
  // Returns the nodes that may be sent the round's request now.
  NodeSet RecipientsOf(const Round& round, TimePoint now) const;

  bool has_pending() const { return !outbox_.empty() || !to_decide_.empty(); }
  // Sends one call to its nodes. Returns false if the outbox is empty.
  bool SendNext(TimePoint now);

  const Round& at(Tag tag) const { return pool_[tag]; }
  template <class Function>
  void ForEachActive(const Function& function) const {
    pool_.ForEach([&](Tag, Round& round) {
      if (round.active()) function(round);
    });
  }
  std::size_t in_use() const { return pool_.in_use(); }
  Leftover leftover() const;
  // Rule 4: a release is repeated while an unanswered request can create keys. Returns when the
  // last such repetition to a connected node is due, or kLongAgo if none can be needed.
  TimePoint last_release_due() const;

 private:
  void AwaitGate(Round& round);
  void LeaveGate(Round& round);
  void Launch(Round& round, TimePoint now);
  void AddRequest(Round& round, NodeSet nodes, bool with_text, TimePoint now);
  void SetResent(const Round& release, bool resent);
  void CastProblem(Round& round, int node, TimePoint now);
  void ResendOwed(Round& round, TimePoint now);
  void OnReleaseRefused(Round& round, int node, TimePoint now);
  bool MaySplit(int node, TimePoint now);
  bool MayResend(const Round& round, int node, TimePoint now) const;
  bool AwaitsReturn(const Round& round, int node) const;
  void AwaitReturn(Round& round, TimePoint now);
  bool OwesLastRelease(const Round& round) const;
  bool IsAcquireUnderWay(const Round& round) const;
  bool SendTo(int node, TimePoint now);
  void OnNotSent(Round& round, NodeSet nodes, TimePoint now);

  Context& context_;
  NodeTable& nodes_;
  Pool<Round, Tag> pool_;
  Outbox outbox_;
  NodeSet retrying_;  // Nodes whose Timer::kRetry is set.
  NodeSet denying_;   // Nodes that have denied a single request, and have executed none since.
  TimePoint split_at_ = kLongAgo;                      // See MaySplit().
  std::vector<Round*> gated_;                          // Null for those that have left.
  std::set<std::pair<std::string_view, Tag>> resent_;  // Repeated releases under way, by name.
  std::vector<Round*> to_decide_;
  std::size_t decided_count_ = 0;  // The number of entries of `to_decide_` that are done.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_ROUNDS_H_
