// Confirmations: repeats a request until each node has confirmed it. Releases, removals of queue
// entries and the outcomes of jobs need that, because nothing else would make up for a lost one.
// Owns: each round's ConfirmationState, the timer of a round that has ended, and the nodes' timers
//   for refused requests.
// Calls: Outbox and NodeTable. Rounds reports what happens to each request.
// Invariant: while a node is outstanding, the round is kept, until RepeatUntil() has passed.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_CONFIRMATIONS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_CONFIRMATIONS_H_

#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "base/pool.h"
#include "lock/core/engine/outbox.h"
#include "lock/core/nodes/node_table.h"

namespace holdfast::core {

// What a closing client may leave on the nodes, because they have not confirmed its releases or the
// outcomes of its jobs. Nodes that never connected and requests past their deadline are ignored.
enum class Leftover {
  kNothing,
  kHarmlessKeys,  // Keys on so few nodes that other clients can take the lock.
  kBlockingKeys,  // Keys on so many nodes that other clients may be unable to take the lock.
};

class Confirmations {
 public:
  // `rounds` has all rounds, also those that need no confirmation.
  Confirmations(Context& context, NodeTable& nodes, Outbox& outbox, const Pool<Round, Tag>& rounds)
      : context_(context), nodes_(nodes), outbox_(outbox), rounds_(rounds) {}

  // Sets the nodes that must confirm the round's request.
  static void Expect(Round& round, NodeSet nodes) { round.confirmations_.outstanding = nodes; }
  static bool IsOutstanding(const Round& round, int node) {
    return round.confirmations_.outstanding.test(node);
  }
  static bool IsComplete(const Round& round) { return round.confirmations_.outstanding.none(); }

  // As Outbox::Add(), for a request that needs confirmation.
  void Send(Round& round, NodeSet nodes, bool with_text, TimePoint now);
  // These releases are about to be sent as one script call.
  static void OnReleasesSelected(std::span<Round* const> call);
  // Whether the latest script call carried only this release.
  static bool WasSentAlone(const Round& round) { return round.confirmations_.was_sent_alone; }
  // The node cannot hand the lock to a waiter, so a release that should do that is repeated.
  static void OnSentWithoutPass(Round& release, int node);
  static void OnNotSent(Round& round, NodeSet nodes) {
    round.confirmations_.in_flight.SetMembership(nodes, false);
  }

  static void OnReply(Round& round, int node) { round.confirmations_.in_flight.reset(node); }
  static void OnNoReply(Round& round, int node);
  // A node has confirmed a release or a job's outcome, so it normally needs no further repetition.
  void OnConfirmation(Round& round, int node, answer::Confirmation confirmation, TimePoint now);
  // The node has answered with an error. OnRetryTimer() will repeat the request.
  void OnRefused(Round& round, int node, TimePoint now);

  // For a round that has ended and awaits no answer: sets its timer and returns true if the request
  // must still be repeated. Otherwise the round may be freed.
  bool ScheduleRepetition(Round& round, TimePoint now);
  // Repeats the request on the connected nodes that must still confirm it, except those that have
  // it in flight or have refused it (rule 4).
  void ResendUnconfirmed(Round& round, TimePoint now);
  // Resends to the node each release and each job outcome that it has not confirmed.
  void ResendUnconfirmedTo(int node, TimePoint now);
  // Repeats one of the requests that the node has answered with an error instead of a confirmation.
  void OnRetryTimer(int node, TimePoint now);

  // Whether the caller waits for the node to reconnect and confirm the request. A broken connection
  // is usually restored soon, and gives the real result. A node that was never connected is not
  // waited for (rule 4).
  bool ShouldAwaitReconnect(const Round& round, int node) const;
  // Limits the wait for disconnected nodes. If the quorum needs them, speeds up their reconnects.
  void LimitWaitForReconnect(Round& round, TimePoint now);

  // Whether `node` may have refused the call's attempt only because this client's own resent
  // release of the same lock is still unanswered there. Two kinds of releases are considered: those
  // that began before the call, and those of attempts that were refused in this way (rule 16).
  bool MayHaveOvertakenRelease(const Acquisition& call, int node) const;
  // Returns what the unconfirmed releases may have left on the nodes.
  Leftover leftover() const;
  // A delayed acquire can create a lock's keys after its release, so the release is resent after
  // the acquire's deadline. Returns when the last such resend to a connected node is due, or
  // kLongAgo if none can be needed (rule 4).
  TimePoint final_release_due_at() const;

 private:
  // Records whether `release` is being resent, under each of its lock names. A new attempt at such
  // a lock can overtake the release, which MayHaveOvertakenRelease() detects.
  void TrackRepeatedRelease(const Round& release, bool is_repeated);
  // Whether the round is a release that must be repeated on a reachable node, because a request
  // from a broken connection may still create the keys there.
  bool MustRepeatRelease(const Round& round) const;
  // Whether the round is an acquire that is unanswered on so many nodes that it could keep other
  // clients out. That matters to a closing client: after it disconnects, a proxy may still deliver
  // the acquire, but drop the release behind it.
  bool MayPendingAcquireBlockOthers(const Round& round) const;

  Context& context_;
  NodeTable& nodes_;
  Outbox& outbox_;
  const Pool<Round, Tag>& rounds_;
  NodeSet nodes_with_retry_timer_;  // Nodes for which OnRetryTimer() is scheduled.
  // The lock names and tags of releases that were sent repeatedly, for MayHaveOvertakenRelease().
  std::set<std::pair<std::string_view, Tag>> repeated_releases_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_CONFIRMATIONS_H_
