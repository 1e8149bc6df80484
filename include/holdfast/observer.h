// Notifications about locks and servers, for logs and alerts.
//
//   struct Log final : holdfast::Observer {
//     void OnLost(const LockEvent& lock, std::string_view why) override {
//       std::clog << "lost " << lock.name << ": " << why << "\n";
//     }
//   };
//   auto client = BlockingClient::Create({.nodes = {…}, .observer = std::make_shared<Log>()});
//
// holdfast/log_observer.h has a ready-made observer that writes a log. For counters and latencies,
// use holdfast/stats.h, which needs no observer.
#ifndef HOLDFAST_OBSERVER_H_
#define HOLDFAST_OBSERVER_H_

#include <chrono>
#include <cstdint>
#include <string_view>

#include "absl/status/status.h"

namespace holdfast {

// The lock that an Observer is notified about. `name` is valid only until the notification returns.
struct LockEvent {
  // The lock's name. If the lock has several names, they are separated by ", ".
  std::string_view name;

  // The lock's fencing token, or 0 if the lock has not been acquired. If the lock has several
  // names, this is the token of the first.
  std::uint64_t fence = 0;

  // How long the call took to acquire the lock. In OnRefused, it is the time until the call failed,
  // and in OnAttemptFailed it is 0.
  std::chrono::nanoseconds waited{};

  // How long the lock was held, which is set only in OnReleased and OnLost. It counts from the
  // grant or from Attach, until the call of Release or the loss.
  std::chrono::nanoseconds held{};
};

// Receives a client's events about locks and servers. Override the functions for the events that
// you need, and set `ClientOptions::observer`. A `node` argument names a server, in the same way as
// `NodeStatus::node`.
//
// Calls: the functions are called on the client's executor, one at a time, in the order of the
//   events. They must be short, and must not block or throw. A function may start operations of an
//   asynchronous client, but must not make a blocking call.
// Exceptions: if a function throws anyway, the exception propagates out of the executor's run().
//   The client is then closed, all its locks are lost, and later calls fail.
// Order: a lock ends with either OnLost or OnReleased, never both. Neither is called for a lock
//   that is detached, or that this client breaks. If an extension is in progress when the lock is
//   lost, OnExtendFailed follows OnLost.
class Observer {
 public:
  // Lets a derived observer be destroyed through a pointer to this class.
  virtual ~Observer() = default;

  // Called when a lock has been acquired. `took` is the time from the call to the grant. `attempts`
  // is the number of attempts that the call made, which may be 1 even after a wait in a queue.
  virtual void OnAcquired(const LockEvent&, std::chrono::nanoseconds /*took*/, int /*attempts*/) {}

  // Called when an attempt to acquire a lock has failed, and the call goes on waiting. `why` names
  // the holder, or has each server's reply. If the call waits in a queue, `GetFailure(why)` has its
  // position, and this function may be called more than once for one attempt.
  virtual void OnAttemptFailed(const LockEvent&, const absl::Status& /*why*/) {}

  // Called when a call to acquire a lock has failed or was cancelled. `why` is the call's error.
  virtual void OnRefused(const LockEvent&, const absl::Status& /*why*/) {}

  // Called when a lock has been extended, and is now certain to be held for `valid_for`.
  // `automatic` is true if the client extended it because of `AcquireOptions::auto_extend`.
  virtual void OnExtended(const LockEvent&, std::chrono::nanoseconds /*valid_for*/,
                          bool /*automatic*/) {}

  // Called when an extension of a lock has failed. `why` names the servers on which it failed. The
  // client retries an `automatic` extension while there is time, and does not report its failure if
  // the holder has released or detached the lock meanwhile.
  virtual void OnExtendFailed(const LockEvent&, const absl::Status& /*why*/, bool /*automatic*/) {}

  // Called when the key of a held lock has disappeared from a server that did not restart. The
  // client assumes that somebody removed the key on purpose. The lock is still held, but the client
  // no longer repairs it, which means writing it back to servers that lack it.
  virtual void OnRepairEnded(const LockEvent&, std::string_view /*why*/) {}

  // Called when a lock has been lost. That is at about the time when its `lost()` token fires, or
  // later if the executor was busy. It is not called if the holder released or detached the lock.
  virtual void OnLost(const LockEvent&, std::string_view /*why*/) {}

  // Called when the holder has released a lock. `status` is the result of Release. A release by a
  // destructor is reported as OK as soon as it starts, whereas with `release_in_background`,
  // `status` is the real result.
  virtual void OnReleased(const LockEvent&, const absl::Status& /*status*/) {}

  // Called when the server `node` has not confirmed the release of a lock with `keep_for`, so that
  // the key may stay there for the rest of that time. This client retries for an hour. After that,
  // or if the client ends earlier, release the lock again with its release token, or break it.
  //
  // This function is called before OnReleased, except for a release in the background. It is also
  // called if a failed attempt to acquire such a lock may have left a key behind.
  virtual void OnKeyLeftBehind(const LockEvent&, std::string_view /*node*/) {}

  // Called when a lock with `keep_for` was acquired on so few servers that it ends if one more of
  // them loses its data. `why` names the servers that lack the lock. The call follows OnAcquired.
  // It never comes if even a lock on all servers could not survive that loss, as with a single
  // server.
  virtual void OnKeptWithoutSpare(const LockEvent&, std::string_view /*why*/) {}

  // Called when a server starts to grant locks, for the first time or after an interruption.
  virtual void OnNodeUp(std::string_view /*node*/) {}

  // Called when the connection to a server is lost, or when the first attempt to connect fails.
  virtual void OnNodeDown(std::string_view /*node*/, std::string_view /*why*/) {}

  // Called when a connected server is in quarantine, which means that it grants no locks yet
  // because it may have lost some. It will not grant any before `votes_in` has passed.
  virtual void OnNodeQuarantined(std::string_view /*node*/, std::string_view /*why*/,
                                 std::chrono::milliseconds /*votes_in*/) {}

  // Called when a server is connected, but must not grant locks to this client. It is set up for
  // another configuration, is a replica, or is already in use under another name.
  virtual void OnNodeRefused(std::string_view /*node*/, std::string_view /*why*/) {}

  // Called with a warning about a server that still grants locks. For example, the server has a
  // setting that can lose locks, such as an eviction policy, or two seats of a cluster are on the
  // same master. This function also reports that other key prefixes are in use (see PrefixCheck),
  // and that the client has moved to another cluster.
  virtual void OnNodeWarning(std::string_view /*node*/, std::string_view /*what*/) {}

  // Called when waiting callers have to poll, because a server does not let this client subscribe
  // or queue. For example, the server is at `maxclients`, or the ACL forbids channels. Locks stay
  // exclusive, but waiters lose their order and take longer. The client keeps trying, and reports
  // this only once, or once for each group on a cluster with several `groups`.
  virtual void OnQueueUnavailable(std::string_view /*node*/, std::string_view /*why*/) {}
};

}  // namespace holdfast

#endif  // HOLDFAST_OBSERVER_H_
