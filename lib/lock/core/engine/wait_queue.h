// WaitQueue: waiting for a lock in its queue on the nodes (docs/internals/locks.md, Queues). A node
// that has queued an attempt may grant the lock later, and then sends a notification.
// Owns: each acquisition's WaitProgress, each lease's LeaseInQueue, each round's QueueVotes; this
//   client's waiters by name; the presence timer, and the timer of a queued acquisition.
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

class WaitQueue {
 public:
  WaitQueue(Context& context, Report& report, NodeTable& nodes, Rounds& rounds, Leases& leases,
            Releases& releases, Permits& permits);

  // Whether the call may queue as soon as a quorum of nodes can notify this client.
  bool MayQueue(const Acquisition& call) const;
  bool IsListening() const { return nodes_.listening().count() >= context_.quorum(); }

  // Whether the call has no place in the queue, and expects none.
  bool Polls(const Acquisition& call, TimePoint now) const;

  bool NextAttemptQueues(Acquisition& call, TimePoint now);
  // The call's new attempt requests a place, in exchange for that of the previous attempt.
  void Enqueue(Acquisition& call, TimePoint now);
  // Returns the ticket that a reader or a permit shows without a place: 0 if the call polls.
  std::int64_t TicketOf(const Acquisition& call, TimePoint now) const;
  // After a failed attempt. Returns whether the call should queue without a pause.
  bool ChooseNameToWaitFor(Acquisition& call);
  // The call no longer waits for its name.
  void Leave(Acquisition& call);

  void CountEntry(Round& round, int node, const answer::Busy& busy, TimePoint now);
  // These two are for calls in the stage kQueued.
  Next Decide(Acquisition& call, TimePoint now);
  Next OnTimer(Acquisition& call, TimePoint now);

  struct Notified {
    Round* round = nullptr;  // Null if the notification needs nothing more.
    bool dropped = false;    // The round must be replaced. Otherwise it has a new grant.
  };
  Notified OnNotification(int node, std::string_view text, bool persisted, TimePoint now);
  void OnError(const Round& round, int node, std::string_view error);
  // The client no longer knows whether it has places on this node.
  void ForgetEntries(int node);
  // Nodes skip clients that are silent for too long. Returns true if that may have happened.
  bool ForgetStaleEntries(TimePoint now);
  void OnPresenceTimer(TimePoint now);

 private:
  using Line = std::map<std::pair<std::int64_t, AcquisitionNumber>, Acquisition*>;  // By ticket.

  bool IsFirstHere(const Acquisition& call) const;
  void WakeAt(const Acquisition& call, TimePoint time);
  Next DecideGrants(Acquisition& call, TimePoint now);
  void AwaitOtherNodes(Acquisition& call, TimePoint now);
  void SchedulePoll(Acquisition& call, TimePoint now);
  void ReleaseStray(int node, const Notification& notification, TimePoint now);

  Context& context_;
  Report& report_;
  NodeTable& nodes_;
  Rounds& rounds_;
  Leases& leases_;
  Releases& releases_;
  Permits& permits_;
  absl::flat_hash_map<std::string, Line> waiters_;  // By name.
  TimePoint present_at_ = kLongAgo;  // When the nodes last heard that this client waits.
  bool has_attempted_ = false;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_WAIT_QUEUE_H_
