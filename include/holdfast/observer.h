// Notifications about locks and nodes, for logs and alerts.
//
//   struct Log final : holdfast::Observer {
//     void OnLost(const LockEvent& lock, std::string_view why) override {
//       std::clog << "lost " << lock.name << ": " << why << "\n";
//     }
//   };
//   auto client = BlockingClient::Create({.nodes = {…}, .observer = std::make_shared<Log>()});
//
// holdfast/log_observer.h has an observer that writes a log.
// For counters and latencies see holdfast/stats.h, which needs no observer.
#ifndef HOLDFAST_OBSERVER_H_
#define HOLDFAST_OBSERVER_H_

#include <chrono>
#include <cstdint>
#include <string_view>

#include "absl/status/status.h"

namespace holdfast {

// The lock of an event. The views are valid until the notification returns.
struct LockEvent {
  std::string_view name;  // Several names are separated by ", ".
  // The fence of the first name, or 0 before the lock is acquired.
  std::uint64_t fence = 0;
  // The time from the call to the grant, or in OnRefused to the failure. 0 in OnAttemptFailed.
  std::chrono::nanoseconds waited{};
  // In OnReleased and OnLost: the time from the grant or Attach to the call of Release or the loss.
  std::chrono::nanoseconds held{};
};

// Override the functions for the events that you need.
//
// Calls: the functions are called on the client's executor, one at a time, in the order of the
//   events. The functions must be short, and must not block or throw. A function may start
//   operations of an asynchronous client, but must not make a blocking call.
// Exceptions: an exception leaves the run() of the executor. The client is then closed, all its
//   locks are lost, and later calls fail.
// Order: a lock ends with either OnLost or OnReleased, never both. A detached lock gets neither,
//   nor does one that this client breaks. If an extension is under way when the lock is lost,
//   OnExtendFailed follows OnLost.
class Observer {
 public:
  virtual ~Observer() = default;

  // `took` is the time from the call to the grant. `attempts` counts the call's attempts, and may
  // be 1 even after a wait in a queue.
  virtual void OnAcquired(const LockEvent&, std::chrono::nanoseconds /*took*/, int /*attempts*/) {}
  // An attempt was refused or failed, and the call goes on waiting. `why` names the holder, or has
  // the votes of the nodes. For a queued call, `GetFailure(why)` has the position in the queue,
  // and this event may come more than once for one attempt.
  virtual void OnAttemptFailed(const LockEvent&, const absl::Status& /*why*/) {}
  // The call failed or was cancelled.
  virtual void OnRefused(const LockEvent&, const absl::Status& /*why*/) {}
  // `automatic`: the extension was made by `AcquireOptions::auto_extend`.
  virtual void OnExtended(const LockEvent&, std::chrono::nanoseconds /*valid_for*/,
                          bool /*automatic*/) {}
  // `why` names the nodes that failed. An automatic extension is tried again while there is time,
  // and is not reported if the holder releases or detaches the lock meanwhile.
  virtual void OnExtendFailed(const LockEvent&, const absl::Status& /*why*/, bool /*automatic*/) {}
  // The lock is still held, but a node has lost its key without a restart. The client takes that
  // for a deliberate removal, and no longer writes the lock back to any node.
  virtual void OnRepairEnded(const LockEvent&, std::string_view /*why*/) {}
  // The lock was lost. The call comes at about the time when `lost()` fires, or later if the
  // executor was busy. OnLost is not called if the holder released or detached the lock.
  virtual void OnLost(const LockEvent&, std::string_view /*why*/) {}
  // The holder released the lock. `status` is the result of Release; a release by a destructor is
  // reported as OK when it starts. With `release_in_background`, it is the real result.
  virtual void OnReleased(const LockEvent&, const absl::Status& /*status*/) {}
  // `node` has not confirmed the release of a lock with `keep_for`, so its key may stay for the
  // rest of that time. This client tries again for an hour. After that, or if the client ends
  // earlier, release the lock again by its token, or break it. The call comes before OnReleased,
  // except for a release in the background. It also comes for the attempt of a failed call.
  virtual void OnKeyLeftBehind(const LockEvent&, std::string_view /*node*/) {}
  // A call with `keep_for` has succeeded, but so few nodes keep the lock that it ends if one more
  // server loses its data. `why` names the nodes that lack it. The call follows OnAcquired, and
  // never comes if even a lock on all nodes would have none to spare, as with a single server.
  virtual void OnKeptWithoutSpare(const LockEvent&, std::string_view /*why*/) {}

  // The node votes. `node` is the same as in NodeStatus.
  virtual void OnNodeUp(std::string_view /*node*/) {}
  virtual void OnNodeDown(std::string_view /*node*/, std::string_view /*why*/) {}
  // The node is connected, but does not vote before `votes_in` is over.
  virtual void OnNodeQuarantined(std::string_view /*node*/, std::string_view /*why*/,
                                 std::chrono::milliseconds /*votes_in*/) {}
  // The node is connected, but must not vote: it has another configuration, is a replica, or is a
  // server that already votes under another name.
  virtual void OnNodeRefused(std::string_view /*node*/, std::string_view /*why*/) {}
  // The node votes, but it has a setting that can lose locks, such as an eviction policy, or it
  // shares its server with another seat. Also reports other key prefixes (PrefixCheck), and that
  // the client has moved to another cluster.
  virtual void OnNodeWarning(std::string_view /*node*/, std::string_view /*what*/) {}

  // Waiting calls have to poll, because `node` does not let this client subscribe or queue. For
  // example, the server is at `maxclients`, or the ACL forbids channels. Locks stay exclusive, but
  // waiters lose their order and take longer. The client goes on trying, and reports this only once
  // (on a cluster with `groups`, once for each group).
  virtual void OnQueueUnavailable(std::string_view /*node*/, std::string_view /*why*/) {}
};

}  // namespace holdfast

#endif  // HOLDFAST_OBSERVER_H_
