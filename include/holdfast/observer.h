// Notifications about locks and servers, for logs and alerts.
//
//   struct Log final : holdfast::Observer {
//     void OnLost(const LockEvent& lock, std::string_view why) override {
//       async_logger.Warn("lost {}: {}", lock.name, why);  // Must not wait for output.
//     }
//   };
//   auto client = BlockingClient::Create({.nodes = {…}, .observer = std::make_shared<Log>()});
//
// Your observer replaces the client's log on stderr. To keep that log, derive it from LogObserver
// (holdfast/log_observer.h). For counters and latencies, use holdfast/stats.h, which needs no
// observer.
#ifndef HOLDFAST_OBSERVER_H_
#define HOLDFAST_OBSERVER_H_

#include <chrono>
#include <cstdint>
#include <memory>
#include <string_view>

#include "holdfast/detail/abseil.h"

namespace holdfast {

// Describes the lock in a call of an Observer function. Copy `name` if you need it after that
// function has returned.
struct LockEvent {
  // The lock's name. If the lock has several names, they are separated by ", ".
  std::string_view name;

  // The lock's fencing token, or 0 if the lock has not been acquired. A lock with several names
  // has one token for all of them.
  std::uint64_t fence = 0;

  // How long the Acquire call took to get the lock. In OnRefused, it is the time until Acquire
  // failed, and in OnAttemptFailed it is 0.
  std::chrono::nanoseconds waited{};

  // How long the lock was held, from the moment it was acquired or taken over until Release was
  // called or the lock was lost. It is set only in OnReleased and OnLost.
  std::chrono::nanoseconds held{};
};

// Receives a client's events about locks and servers. Override the functions for the events that
// you need, and set `ClientOptions::observer`. A `node` argument is the name of a server, usually
// its host:port (`NodeStatus::node`).
//
// Calls: the functions are called on the client's executor, one at a time, in the order of the
//   events. They must be short, and must not block or throw. A function may start operations of an
//   asynchronous client, but must not make a blocking call.
// Exceptions: if a function throws anyway, the exception propagates out of the executor's run().
//   The client is then closed, all its locks are lost, and later calls fail.
// Order: a lock ends with either OnLost or OnReleased, never both. Neither is called for a lock
//   that you pass on with `Lock::Detach`, or that this client removes with `Client::Break`. If an
//   extension is in progress when the lock is lost, OnExtendFailed follows OnLost.
class Observer {
 public:
  // Lets a derived observer be destroyed through a pointer to this class.
  virtual ~Observer() = default;

  // Called when a lock has been acquired. `took` is how long the Acquire call took, and `attempts`
  // is how often it tried to get the lock. A call that waited in the lock's queue may have made
  // only one attempt.
  virtual void OnAcquired(const LockEvent&, std::chrono::nanoseconds /*took*/, int /*attempts*/) {}

  // Called when an attempt to acquire a lock has failed, and the call goes on waiting. `why` names
  // the lock's holder, or lists each server's reply. If the call waits in the lock's queue,
  // `GetFailure(why)` has its position in the queue, and this function may be called more than once
  // for one attempt.
  virtual void OnAttemptFailed(const LockEvent&, const absl::Status& /*why*/) {}

  // Called when a call to acquire a lock has failed or was cancelled. `why` is the call's error.
  virtual void OnRefused(const LockEvent&, const absl::Status& /*why*/) {}

  // Called when a lock has been extended, and is now certain to be held for `valid_for`.
  // `automatic` is true if the client extended it because of `AcquireOptions::auto_extend`.
  virtual void OnExtended(const LockEvent&, std::chrono::nanoseconds /*valid_for*/,
                          bool /*automatic*/) {}

  // Called when an extension of a lock has failed. `why` names the servers on which it failed.
  // `automatic` is true for an extension by `AcquireOptions::auto_extend`, which the client retries
  // until the lock is about to expire. A failed automatic extension is not reported if you have
  // released or detached the lock meanwhile.
  virtual void OnExtendFailed(const LockEvent&, const absl::Status& /*why*/, bool /*automatic*/) {}

  // Called when the client stops repairing a held lock, because the lock's key was deleted or
  // evicted on one of the servers. Normally, the client writes a held lock back to a server that
  // has lost it in a restart. But this server did not restart, so somebody may have removed the key
  // on purpose. The lock is still held on the other servers, but one more server failure may end
  // it.
  virtual void OnRepairEnded(const LockEvent&, std::string_view /*why*/) {}

  // Called when a lock has been lost. `why` gives the reason. The call comes at about the time when
  // the stop token `Lock::lost()` fires, or later if the executor is busy. This function is not
  // called if the holder released or detached the lock.
  virtual void OnLost(const LockEvent&, std::string_view /*why*/) {}

  // Called when the holder has released a lock. `status` is the result of the release, even if it
  // runs in the background, as that of the Lock's destructor does. IsLost(status) is true if only
  // the release has revealed that the lock was lost.
  virtual void OnReleased(const LockEvent&, const absl::Status& /*status*/) {}

  // Called when the key of a lock with `AcquireOptions::keep_for` may remain on the server `node`
  // until `keep_for` is over. Either the server has not confirmed the lock's release, or a failed
  // Acquire call may have left the key there.
  //
  // The client retries the removal for an hour. If that fails, or the client is closed earlier,
  // remove the key yourself: release the lock again with its release token, or use `Client::Break`.
  // For a release, this function is called before OnReleased.
  virtual void OnKeyLeftBehind(const LockEvent&, std::string_view /*node*/) {}

  // Called after OnAcquired if a lock with `AcquireOptions::keep_for` was stored on only some of
  // the servers, and would end early if one of these lost its data. `why` names the servers that
  // lack the lock. This function is never called in a setup in which no lock can survive the loss
  // of a server, such as a single server.
  virtual void OnKeptWithoutSpare(const LockEvent&, std::string_view /*why*/) {}

  // Called when a server starts to grant locks, for the first time or after an interruption.
  virtual void OnNodeUp(std::string_view /*node*/) {}

  // Called when the connection to a server is lost, or when the first attempt to connect fails. It
  // is not called when you close the client, or for a server that `ClientOptions::node_filter`
  // excludes from the start.
  virtual void OnNodeDown(std::string_view /*node*/, std::string_view /*why*/) {}

  // Called when a server is connected but grants no locks yet, because it may have lost locks that
  // are still in use, for example in a restart. This wait is called a quarantine. It lasts for at
  // least another `votes_in`.
  virtual void OnNodeQuarantined(std::string_view /*node*/, std::string_view /*why*/,
                                 std::chrono::milliseconds /*votes_in*/) {}

  // Called when a server is connected, but this client cannot use it for locks. The server is a
  // replica, may have been replaced by one, was set up by clients with a different configuration,
  // is already in this client's list under another address, or has a risk that you have not
  // acknowledged (`ClientOptions::acknowledged_warnings`). `why` says which.
  virtual void OnNodeRefused(std::string_view /*node*/, std::string_view /*why*/) {}

  // Called with a warning about a server that still grants locks, or with an error that no caller
  // receives (`node` is then "cache", "scheduler" or "leader"). `what` is for people, for example:
  //   - The server has a setting that can lose locks, such as an eviction policy.
  //   - In a cluster, two of the hash slots that store each lock are on the same master.
  //   - Other clients use a different key prefix, and so do not see this client's locks.
  //   - No server of the previous cluster replies, and the client has moved to a different cluster.
  virtual void OnNodeWarning(std::string_view /*node*/, std::string_view /*what*/) {}

  // Called when callers that wait for a lock have to poll, because a server does not let this
  // client use the lock's queue or Pub/Sub. For example, the server is at `maxclients`, or the ACL
  // forbids channels. Locks stay exclusive, but waiters are no longer served in order, and take
  // longer. The client keeps trying to use the queue. It calls this function only once, or on a
  // cluster at most once for each of its `ClientOptions::groups`.
  virtual void OnQueueUnavailable(std::string_view /*node*/, std::string_view /*why*/) {}
};

// Returns an observer that ignores all events. Set it as `ClientOptions::observer` for a client
// that must not log to stderr. You then learn of a lost lock only from its `lost()` token, and from
// the results of your calls.
std::shared_ptr<Observer> SilentObserver();

}  // namespace holdfast

#endif  // HOLDFAST_OBSERVER_H_
