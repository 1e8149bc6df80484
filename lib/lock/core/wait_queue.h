// WaitQueue: waiting for a lock in its queue on the nodes (docs/protocol.md, Queues). A node that
// has queued an attempt may grant the lock later, and then sends a notification.
// Owns: each acquisition's QueuePlace, each lease's QueueEntry, each round's QueueVotes; this
//   client's waiters by name; the presence timer, and the timer of a queued or parked acquisition.
// Calls: Permits, Releases, Leases, Rounds, NodeTable.
// Invariants: a call keeps its ticket over all attempts. It is in at most one of this client's
//   lines: that of the waiters for its name, or that of the parked calls.
#ifndef HOLDFAST_LOCK_CORE_WAIT_QUEUE_H_
#define HOLDFAST_LOCK_CORE_WAIT_QUEUE_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "lock/core/permits.h"
#include "lock/core/releases.h"

namespace holdfast::core {

// How long before the end of a wait its last attempt starts.
inline constexpr milliseconds kLastChance{20};

class WaitQueue {
 public:
  WaitQueue(Context& context, Report& report, NodeTable& nodes, Rounds& rounds, Leases& leases,
            Releases& releases, Permits& permits);

  // Whether the call may queue as soon as a quorum of nodes can notify this client.
  bool MayQueue(const Acquisition& call) const;
  bool IsListening() const { return nodes_.listening().count() >= context_.quorum(); }

  // Before an attempt. Park() returns true if the call must wait in this client first.
  bool Park(Acquisition& call, TimePoint now);
  bool NextAttemptQueues(const Acquisition& call);
  // The call's new attempt requests a place.
  void Enqueue(Acquisition& call, TimePoint now);
  // The attempt of `round` replaces that of `old`.
  static void Inherit(Round& round, const Round& old);
  // After a failed attempt. Returns whether the call should queue without a pause.
  bool ChooseName(Acquisition& call);
  // The call no longer waits for its name.
  void Leave(Acquisition& call);

  void CountPlace(Round& round, int node, const answer::Busy& busy, TimePoint now);
  // These two are for calls in the stage kQueued.
  Next Judge(Acquisition& call, TimePoint now);
  Next OnTimer(Acquisition& call, TimePoint now);

  struct Notified {
    Round* round = nullptr;  // Null if the notification needs nothing more.
    bool dropped = false;    // The round must be replaced. Otherwise it has a new grant.
  };
  Notified OnNotification(int node, std::string_view text, TimePoint now);
  // The client no longer knows whether it has places on this node.
  void ForgetPlaces(int node);
  // Nodes skip clients that are silent for too long. Returns true if that may have happened.
  bool ForgetStalePlaces(TimePoint now);
  void OnPresenceTimer(TimePoint now);

 private:
  using Line = std::map<std::pair<std::int64_t, AcquisitionNo>, Acquisition*>;  // By ticket.
  using Lines = absl::flat_hash_map<std::string, Line>;                         // By name.

  static void Insert(Lines& lines, Acquisition& call);
  static void Erase(Lines& lines, const Acquisition& call);
  bool IsFirstHere(const Acquisition& call) const;
  void WakeAt(const Acquisition& call, TimePoint time);
  Next JudgeGrants(Acquisition& call, TimePoint now);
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
  Lines waiters_;
  Lines parked_;
  TimePoint present_at_ = kLongAgo;  // When the nodes last heard that this client waits.
  bool has_attempted_ = false;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_WAIT_QUEUE_H_
