// WaitQueue: lets an Acquire call wait in the queue that each node keeps for a held lock
// (docs/internals/locks.md, Queues). When it is the call's turn, the node grants the lock and sends
// a notification. Queues are sorted by ticket: the time when a call began to wait.
// Owns: each acquisition's WaitProgress, each lease's LeaseInQueue, each round's QueueVotes; this
//   client's waiters by name; the names that it has found busy; the presence timer, and the timer
//   of a queued acquisition.
// Calls: the functions of polling.h, Permits, Releases, Leases, Rounds, NodeTable.
// Invariants: a call keeps its ticket over all attempts. It waits for one name at a time.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_WAIT_QUEUE_H_
#define HOLDFAST_LOCK_CORE_ENGINE_WAIT_QUEUE_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "lock/core/engine/permits.h"
#include "lock/core/engine/releases.h"

namespace holdfast::core {

// Lets Acquire calls wait in the queue that each node keeps for a held lock.
class WaitQueue {
 public:
  WaitQueue(Context& context, EventReporter& report, NodeTable& nodes, Rounds& rounds,
            Leases& leases, Releases& releases, Permits& permits);

  // Whether the call's options and the nodes allow it to queue. Does not check that the client is
  // subscribed to notifications, which queuing needs too.
  bool MayQueue(const Acquisition& call) const;
  // Whether this client is subscribed to notifications on a quorum of nodes.
  bool IsListening() const { return nodes_.listening().count() >= context_.quorum(); }

  // Tells the observer if so many subscriptions have failed that calls must poll.
  void OnSubscriptionFailed(int node, std::string_view why);
  void OnSubscribed(int node) { failed_subscriptions_.reset(node); }

  // Whether the call retries on a timer, because it has no queue entry and expects none.
  bool IsPolling(const Acquisition& call, TimePoint now) const;

  // Returns whether the attempt that starts now uses the queue. Call it once for each attempt.
  bool NextAttemptQueues(Acquisition& call, TimePoint now);
  // Whether the nodes should refuse the call a free lock for which others wait, if its attempt
  // requests no queue entry.
  bool YieldsToQueue(const Acquisition& call) const;
  // Call this while an attempt without a queue entry is undecided. If its call can queue and the
  // vote is split, the attempt waits only briefly for the other nodes.
  void LimitWaitForVerdict(Acquisition& call, TimePoint now);
  // Makes the call's new attempt request a queue entry, in place of the previous attempt's entry.
  void Enqueue(Acquisition& call, TimePoint now);
  // Returns the ticket that an attempt at a read lock or a permit sends. A ticket is the time when
  // a call began to wait, and lets the node refuse an attempt that would overtake earlier waiters.
  // A call without one gets the largest value, so it comes last. A call that polls sends 0.
  std::int64_t TicketOf(const Acquisition& call, TimePoint now) const;
  // After a failed attempt at several names, chooses the name in whose queue the call waits.
  // Returns whether it should queue at once, without the retry delay.
  bool ChooseNameToWaitFor(Acquisition& call);
  // Removes the call from this client's list of waiters. Sends nothing to the nodes.
  void RemoveWaiter(Acquisition& call);

  // Records that the lock is busy, and the queue position and node's time that the refusal reports.
  void RecordRefusal(Round& round, int node, const answer::LockBusy& busy, TimePoint now);
  // These return what a queued call must do next, after a vote or when its timer fires.
  NextAction Decide(Acquisition& call, TimePoint now);
  NextAction OnTimer(Acquisition& call, TimePoint now);

  // What Engine must do after a notification.
  struct NotificationResult {
    Round* round = nullptr;  // The waiting attempt that it affects; null if nothing is to be done.
    // If true, the node will not serve the attempt, which must be replaced. Otherwise the round has
    // a new grant, and must be decided.
    bool must_requeue = false;
  };
  NotificationResult OnNotification(int node, std::string_view text, bool persisted, TimePoint now);
  // Handles a node's error reply, which matters here only if it refuses to keep this client's queue
  // entries alive.
  void OnError(const Round& round, int node, std::string_view error);
  // Stops relying on this client's queue entries on the node, which may have dropped them.
  void ForgetEntries(int node);
  // A node drops the queue entries of a client that has not refreshed its presence key, which shows
  // that it is alive. If that may have happened, forgets all entries and returns true.
  bool ForgetStaleEntries(TimePoint now);
  // Refreshes the key that shows the nodes that this client is alive, while any of its calls waits.
  void OnPresenceTimer(TimePoint now);

 private:
  void ReportDenial(const Round& round);
  // This client's calls that wait for one lock, ordered by when they began to wait.
  using Waiters = std::map<std::pair<std::int64_t, AcquisitionNumber>, Acquisition*>;

  // Whether this client has waiters for the lock, or has lately found it busy.
  bool IsLikelyBusy(const std::string& name, TimePoint now) const;
  // Whether the call has waited longest among this client's waiters for its lock.
  bool IsOldestLocalWaiter(const Acquisition& call) const;
  // Sets the call's timer to `time`, or to its deadline if that is earlier.
  void WakeAt(const Acquisition& call, TimePoint time);
  // Returns what the call must do next, after a quorum has granted its queued attempt.
  NextAction DecideAfterQuorumGranted(Acquisition& call, TimePoint now);
  // After a split vote, gives the other nodes some time to grant before the attempt is replaced.
  void AwaitOtherNodes(Acquisition& call, TimePoint now);
  // Sets the timer at which the call repeats its attempt if no grant comes.
  void SchedulePoll(Acquisition& call, TimePoint now);
  // Releases a lock that the node has granted to an attempt that has ended. This happens if the
  // node has missed the attempt's release, and so has kept its queue entry.
  void ReleaseStrayGrant(int node, const Notification& notification, TimePoint now);

  Context& context_;
  EventReporter& event_reporter_;
  NodeTable& nodes_;
  Rounds& rounds_;
  Leases& leases_;
  Releases& releases_;
  Permits& permits_;
  absl::flat_hash_map<std::string, Waiters> waiters_;  // By name.
  // When a call that may queue was last refused each name.
  absl::flat_hash_map<std::string, TimePoint> found_busy_at_;
  // When this client last showed the nodes that it is alive; kLongAgo if no refresh is planned.
  TimePoint presence_refreshed_at_ = kLongAgo;
  NodeSet failed_subscriptions_;  // Nodes whose last attempt to subscribe has failed.
  bool has_attempted_ = false;    // Whether this client has made any attempt.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_WAIT_QUEUE_H_
