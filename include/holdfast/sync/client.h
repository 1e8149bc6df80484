// The lock client for threads that block.
//
//   auto client = BlockingClient::Create({.nodes = {"redis://a", "redis://b", "redis://c:6380"}});
//   if (!client.ok()) return client.status();
//   auto lock = client->Acquire("order:42", {.wait = 5s, .auto_extend = true});
//   if (!lock.ok()) return lock.status();
//   …                                       // The destructor of `lock` releases it.
//
// Without `auto_extend`, the lock expires after its TTL, by default 10 s, even during your work.
#ifndef HOLDFAST_SYNC_CLIENT_H_
#define HOLDFAST_SYNC_CLIENT_H_

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/admin.h"
#include "holdfast/detail/admin_calls.h"
#include "holdfast/detail/asio_check.h"
#include "holdfast/errors.h"
#include "holdfast/names.h"
#include "holdfast/nodes.h"
#include "holdfast/options.h"
#include "holdfast/stats.h"

namespace holdfast {

class BlockingLock;
class BlockingRedis;
class Client;
class Lock;

namespace detail {
class IoThread;
// Returns the result of Finish. With `in_background`, a lock that is still valid is left to its
// destructor instead, which must follow. So is any lock if there is no memory to wait.
absl::Status Finish(BlockingLock& lock, bool in_background) noexcept;
// An adapter to an event loop calls this just before it passes a lock to the user's handler. If the
// call was cancelled or the lock has expired, the lock is given back unused and becomes an error.
void CheckHandOver(absl::StatusOr<BlockingLock>& lock, bool is_cancelled);
// Calls `done` with IsLost when `lost` fires, or with kCancelled when `cancel` does. `done` runs on
// the thread that fires the token, or inside this call.
void StartWaitLost(std::span<const std::string> names, const std::stop_token& lost,
                   const std::stop_token& cancel, absl::AnyInvocable<void(absl::Status) &&> done);
}  // namespace detail

// A lock that you hold, as `BlockingClient::Acquire` returns it. The destructor releases the lock.
// A lock can be lost while you hold it, so long work should check `lost()` and pass on `fence()`.
//
// This is `Lock` (holdfast/lock.h) for threads that block. Lock has the details of each member. The
// differences are:
//   - Extend, Downgrade, Release and Finish block, for up to the client's command timeout.
//   - In a callback of the client, such as one of `lost()`, these calls fail at once with
//     kFailedPrecondition, and do nothing. Use StartExtend, StartRelease and StartFinish there.
//   - If no BlockingClient is left, the destructor of the last lock waits (see BlockingClient).
class BlockingLock {
 public:
  // Receives the result of StartExtend, StartRelease or StartFinish. The rules of
  // `BlockingClient::Callback` apply. It may be null if you do not need the result.
  using Callback = absl::AnyInvocable<void(absl::Status) &&>;

  // Takes the lock from `other`, which may then only be destroyed or assigned to.
  BlockingLock(BlockingLock&& other) noexcept;

  // Ends this object's lock as the destructor does, and takes the lock from `other`.
  BlockingLock& operator=(BlockingLock&& other) noexcept;

  // Releases the lock in the background, unless it was acquired with `keep_for`. Call Release or
  // Finish instead if you need the result.
  ~BlockingLock();

  // Returns the lock's name, without the key prefix. Several names are separated by ", ".
  const std::string& name() const;

  // Returns all names of the lock, sorted and without duplicates.
  std::span<const std::string> names() const;

  // Returns the fencing token, a number that is larger than those of all earlier holders of this
  // name. Send it with each write, so that your database can reject a former holder. It is 0 for a
  // lock from Attach or TakeOver, and if fencing is turned off.
  std::uint64_t fence() const;

  // Returns one fencing token for each of names(), in the same order.
  std::span<const std::uint64_t> fences() const;

  // Returns the number of this semaphore permit, starting at 1, or 0 if the lock is not a permit.
  int slot() const;

  // Returns whether this run of a job may be a repeat, because Redis may have lost the record of an
  // earlier run.
  bool may_repeat() const;

  // Returns whether this is a read lock, which other readers may hold at the same time.
  bool shared() const;

  // Returns whether the lock was acquired with `keep_for`, so that it can outlive its holder.
  bool kept() const;

  // Returns the release token. Anybody who knows it can extend and release the lock, so do not log
  // it.
  std::string_view token() const;

  // Returns how much longer the lock is certain to be held, or 0 if it is lost or released. Does
  // not contact Redis.
  std::chrono::nanoseconds valid_for() const;

  // Returns a stop token that fires when you should stop working: shortly before the lock expires,
  // or when it is lost, released or detached.
  std::stop_token lost() const;

  // Makes the lock last for `ttl` from now. Never shortens the lock.
  // Errors: IsLost if the lock is gone. After another error, it is still held for `valid_for()`.
  absl::Status Extend(std::chrono::milliseconds ttl);

  // Turns an exclusive lock into a read lock, with no gap in which a writer could take it. Finish
  // all writes first, because readers may join even if the call fails.
  absl::Status Downgrade();

  // Releases the lock, and waits until Redis has confirmed that.
  // Errors: IsLost if the lock was lost, released or detached before. IsNoQuorum if too few servers
  //   could be reached, in which case the lock expires by itself.
  absl::Status Release();

  // Ends the work under the lock. This is the same as Release, except that a lock that was acquired
  // here with `keep_for` stays taken for the rest of that time.
  absl::Status Finish();

  // Starts Extend, and returns at once. You may move or destroy the lock before `done` is called.
  void StartExtend(std::chrono::milliseconds ttl, Callback done);

  // Starts Release, and returns at once. You may move or destroy the lock before `done` is called.
  void StartRelease(Callback done);

  // Starts Finish, and returns at once. You may move or destroy the lock before `done` is called.
  void StartFinish(Callback done);

  // Records that no work was started under the lock, so that another client may run the job, and a
  // kept lock is released at once. Call it before Finish or the destructor.
  void NotRun() noexcept;

  // Records how a job ended, such as "ok" or "exit 3", for `holdfast jobs`. Call it before you
  // release the lock. Only the first 64 bytes are stored.
  void SetOutcome(std::string_view how);

  // Gives up the lock without releasing it, and returns its release token. With that token, another
  // process can continue through `BlockingClient::TakeOver`, until the lock expires.
  std::string Detach();

 private:
  friend class BlockingClient;
  friend absl::Status detail::Finish(BlockingLock& lock, bool in_background) noexcept;
  friend void detail::CheckHandOver(absl::StatusOr<BlockingLock>& lock, bool is_cancelled);
  BlockingLock(std::shared_ptr<detail::IoThread> thread, Lock&& lock);

  // Calls `start(handler)`, and passes the result that the handler gets to `done`.
  template <class Start>
  void StartCall(Callback done, Start start);
  absl::Status CheckUnexpired();
  void LetGo() noexcept;
  void TrackRelease();

  std::shared_ptr<detail::IoThread> thread_;  // Declared first, so that it outlives lock_.
  std::unique_ptr<Lock> lock_;
};

// Acquires locks for threads that block. Create one client and share it: copies are cheap, and use
// the same connections.
//
// This is `Client` (holdfast/client.h) with its own thread for the connections. Client has the
// details of each member.
//
// Threads: any member may be called from any thread. Each call blocks its caller, at most until the
//   deadline of the call. For an event loop, StartAcquire takes a callback instead.
// Callbacks: those of `lost()`, of an observer and of the Start calls run one at a time, on the
//   client's thread or on a thread that is blocked in a call of the client. So do not hold a mutex
//   during a call if a callback locks the same mutex, and do not let a callback wait for a thread
//   that may be in a call. In a callback, calls of the same client fail at once with
//   kFailedPrecondition, except the Start calls, Attach, redis() and Close, which do not block.
// Destruction: the destructor of the last copy or BlockingLock waits for releases that are under
//   way, for 200 ms, or for up to 1 s if a lock would stay taken otherwise. Locks that are not
//   released by then expire with their TTL. After an unanswered acquire request, it waits for up to
//   the command timeout plus 0.7 s.
class BlockingClient {
 public:
  // Receives the result of StartAcquire.
  // Threads: it is called exactly once, as a callback of the client (see above). It is never called
  //   inside the Start call, except in a forked child. It must not block, because the same thread
  //   extends your locks, so pass the lock on to your event loop. An exception ends the process.
  // Lifetime: the destructor of the client's last copy ends all waits with kCancelled, and returns
  //   only after the callbacks of all Start calls have returned. It cannot wait if it runs in a
  //   callback itself, so let callbacks capture a reference to the client, and not a copy.
  using Callback = absl::AnyInvocable<void(absl::StatusOr<BlockingLock>) &&>;

  // Makes a copy that shares the same connections.
  BlockingClient(const BlockingClient&) = default;

  // Moves the client from another object, which may then only be destroyed or assigned to.
  BlockingClient(BlockingClient&&) noexcept = default;

  // Makes this object share the connections of `other`.
  BlockingClient& operator=(BlockingClient other) noexcept {
    // Both change before the old client is destroyed, because its callbacks may use this object.
    client_.swap(other.client_);
    thread_.swap(other.thread_);
    return *this;
  }

  // Closes the connections if no copy and no lock is left, after a short wait for unfinished
  // releases. The last copy also waits for the callbacks of Start calls (see Callback).
  ~BlockingClient() = default;

  // Checks the options, and starts to connect. It does not wait for the connections, so the first
  // call reports a server that is down.
  // Errors: kInvalidArgument names the invalid option.
  static absl::StatusOr<BlockingClient> Create(ClientOptions options);

  // Acquires the lock of one name ("order:42"), or of several names together ({"from", "to"}). By
  // default, it tries only once, and the lock expires after 10 s: see `wait` and `auto_extend` in
  // AcquireOptions.
  // Errors: IsHeldByOther if the lock stays busy, IsNoQuorum if Redis is unavailable, and the other
  //   errors of `Client::Acquire`.
  // Cancellation: a stop request on `cancel` ends the call with kCancelled, unless the lock has
  //   been acquired by then. Example: `client.Acquire("a", {}, stop)`.
  absl::StatusOr<BlockingLock> Acquire(const Names& names, AcquireOptions options = {},
                                       std::stop_token cancel = {}) const;

  // Starts Acquire, and returns at once. No thread is occupied while the call waits, so this suits
  // any event loop. For Boost.Asio, holdfast/sync/boost_asio.h builds on it.
  // Cancellation: a stop request on `cancel` ends the call with kCancelled, and leaves no lock
  //   behind. If the request comes too late, `done` gets the lock. If you then do not use it, call
  //   NotRun before you destroy it. Do the same if `valid_for()` has become 0 on the way to your
  //   event loop.
  // Limits: each waiting call takes about 2.5 kB of memory.
  void StartAcquire(Names names, AcquireOptions options, std::stop_token cancel,
                    Callback done) const;

  // Continues with a lock that some process has detached. `token` is the result of
  // `BlockingLock::Detach`. If several workers have the token, only one at a time gets the lock.
  // Errors: those of Acquire. IsLost if the lock has ended, or the token is not its own.
  // Cancellation: as for Acquire.
  absl::StatusOr<BlockingLock> TakeOver(const Names& names, std::string_view token,
                                        AcquireOptions options = {},
                                        const std::stop_token& cancel = {}) const;

  // Returns an object with which you can extend or release a lock by its release token. Its
  // destructor releases the lock, unless you call Detach. Several processes can attach the same
  // lock at once, so use TakeOver if you want to work under the lock.
  absl::StatusOr<BlockingLock> Attach(const Names& names, std::string_view token) const;

  // Changes the number of permits of the semaphore `name`. Holders keep their permits, and callers
  // that ask with another number fail with IsMisconfigured.
  absl::Status Resize(std::string_view name, int max_holders) const;

  // Asks the servers who holds the lock `name`, and who waits for it. The answer is in
  // `Inspection::verdict`, and may be out of date by the time you read it.
  absl::StatusOr<Inspection> Inspect(std::string_view name) const;

  // Deleted, because only one name can be inspected at a time.
  absl::StatusOr<Inspection> Inspect(std::initializer_list<const char*>) const = delete;

  // Returns the next page of the locks that match the cursor's pattern. Call it again with the same
  // cursor until `LockPage::done` is true.
  absl::StatusOr<LockPage> ListLocks(const LockCursor& cursor) const;

  // Reads who holds the lock `name`, and returns the plan that Break needs. Changes nothing.
  absl::StatusOr<BreakPlan> PrepareBreak(std::string_view name) const;

  // Removes by force the holders that PrepareBreak has seen. First make sure that they are gone,
  // because a running holder continues its work until it notices the loss.
  absl::StatusOr<BreakResult> Break(const BreakPlan& plan) const;

  // Returns all jobs that were scheduled, run or paused within the last 400 days.
  absl::StatusOr<JobList> ListJobs() const;

  // Returns the history of one job. A job that has never run has no runs, which is not an error.
  absl::StatusOr<JobInspection> InspectJob(std::string_view name) const;

  // Keeps all hosts from starting the job until ResumeJob. A run in progress continues. `by` tells
  // others who paused it. Returns false if the job was already paused.
  absl::StatusOr<bool> PauseJob(std::string_view name, std::string_view by) const;

  // Lets a paused job run again. Runs that were due during the pause are not caught up. Returns
  // false if the job was not paused.
  absl::StatusOr<bool> ResumeJob(std::string_view name, std::string_view by) const;

  // Unblocks a job whose last run was recorded for a time in the future, because a clock was ahead.
  // The job can then run again at the scheduled times up to that one. Returns false if the job was
  // not blocked.
  absl::StatusOr<bool> ResetJob(std::string_view name) const;

  // Removes the schedule of a job that is no longer wanted, so that it is not reported as overdue.
  // Its history stays. Returns false if the job is unknown or was already retired.
  absl::StatusOr<bool> RetireJob(std::string_view name) const;

  // Makes the health check ignore the job's failed, missed and unknown runs so far. `by` tells
  // others who did that. Returns false if there was nothing to acknowledge.
  absl::StatusOr<bool> AcknowledgeJob(std::string_view name, std::string_view by) const;

  // Returns all jobs as ListJobs does, and also copies their pauses, schedules and histories to
  // servers that have lost them.
  absl::StatusOr<JobList> SyncJobs() const;

  // Returns for each server whether it grants locks, and the reason if it does not.
  absl::StatusOr<std::vector<NodeStatus>> Nodes() const;

  // Acquires, extends and releases a test lock on each server, and returns the results in the order
  // of Nodes(). This finds missing ACL permissions and full servers.
  absl::StatusOr<std::vector<NodeVote>> Probe() const;

  // Returns the counters and latencies of this client since its creation. Does not contact Redis.
  absl::StatusOr<Stats> GetStats() const;

  // Makes the servers accept this client's server list and `max_ttl` instead of the stored ones.
  // Stop all other clients first, because their locks can no longer be extended.
  absl::StatusOr<std::vector<NodeStatus>> Reconfigure() const;

  // Returns whether one more server can be restarted now without interrupting locks.
  absl::StatusOr<RestartCheck> CheckRestart(const RestartCheckOptions& options = {}) const;

  // Closes the client and all its copies, without blocking. Waiting and later calls fail with
  // kCancelled. Held locks stay valid, and can still be extended and released.
  void Close() const;

  // Returns a client for ordinary Redis commands, as `Client::redis` does. It needs
  // holdfast/sync/redis.h.
  // Limits: that client shares the thread that extends the locks, so a slow Pub/Sub handler or a
  //   very large batch can make them expire. For such work, create a separate BlockingRedis.
  absl::StatusOr<BlockingRedis> redis() const;

 private:
  friend class BlockingCache;
  friend struct detail::AdminCalls;

  BlockingClient(std::shared_ptr<detail::IoThread> thread, std::shared_ptr<const Client> client)
      : thread_(std::move(thread)), client_(std::move(client)) {}

  // Calls `start(handler)`, and waits for the lock that the handler gets.
  template <class Start>
  absl::StatusOr<BlockingLock> AwaitLock(const std::stop_token& cancel, Start start) const;

  std::shared_ptr<detail::IoThread> thread_;  // Declared first, so that it outlives client_.
  std::shared_ptr<const Client> client_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_CLIENT_H_
