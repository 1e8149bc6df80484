// The lock client for threads that block.
//
//   auto client = BlockingClient::Create({.nodes = {"redis://a", "redis://b", "redis://c:6380"}});
//   if (!client.ok()) return client.status();
//   auto lock = client->Acquire("order:42", {.wait = 5s});
//   if (!lock.ok()) return lock.status();
//   …                                       // The destructor of `lock` releases it.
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

#include "holdfast/admin.h"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/admin_calls.h"
#include "holdfast/detail/asio_check.h"
#include "holdfast/errors.h"
#include "holdfast/names.h"
#include "holdfast/nodes.h"
#include "holdfast/options.h"
#include "holdfast/stats.h"

namespace holdfast {

class BlockingClient;
class BlockingLock;
class BlockingRedis;
class Client;
class Lock;

namespace detail {
class IoThread;
// Returns the result of Finish. With `in_background`, a lock that is still valid is left to its
// destructor instead, which must follow. So is any lock if there is no memory to wait.
absl::Status Finish(BlockingLock& lock, bool in_background) noexcept;
// As above. If it waits for the release, it first calls `on_start` on the thread that runs the
// client's event loop. The client's calls that begin after that follow the release.
absl::Status Finish(BlockingLock& lock, bool in_background,
                    absl::FunctionRef<void()> on_start) noexcept;
// Fails in a callback of the client, and in a forked child, where a wait might never end.
absl::Status CheckMayBlock(const BlockingClient& client);
// An adapter to an event loop calls this just before it passes a lock to the user's handler. If the
// call was cancelled or the lock has expired, the lock is given back unused and becomes an error.
void CheckHandOver(absl::StatusOr<BlockingLock>& lock, bool is_cancelled);
// Calls `done` with IsLost when `lost` fires, or with kCancelled when `cancel` does. `done` runs on
// the thread that fires the token, or inside this call.
void StartWaitLost(std::span<const std::string> names, const std::stop_token& lost,
                   const std::stop_token& cancel, absl::AnyInvocable<void(absl::Status) &&> done);
}  // namespace detail

// A lock that you hold, as `BlockingClient::Acquire` returns it. The destructor releases the lock.
// A lock can be lost while you hold it, so long work should stop when `lost()` fires, and send the
// fencing token (`fence()`) with its writes.
//
// `Lock` (holdfast/lock.h) is the asynchronous form, and describes the members in more detail. A
// BlockingLock differs from it in these ways:
//   - Extend, Downgrade, Release and Finish block, for up to `ClientOptions::command_timeout`.
//     The getters do not wait for Redis, nor does the destructor while the client exists.
//   - In a callback that the client runs, such as a std::stop_callback on `lost()`, these four
//     calls fail at once with kFailedPrecondition, and do nothing. Use StartExtend, StartRelease
//     and StartFinish there.
//   - If all copies of the BlockingClient are gone, the destructor of the last lock blocks briefly,
//     so that its release can reach Redis.
class BlockingLock {
 public:
  // A function that receives the result of StartExtend, StartRelease or StartFinish. It may be null
  // if you do not need the result. Like a `BlockingClient::Callback`, it runs on the thread that
  // extends your locks, so it must not block or throw.
  using Callback = absl::AnyInvocable<void(absl::Status) &&>;

  // Takes the lock from `other`, which may then only be destroyed or assigned to.
  BlockingLock(BlockingLock&& other) noexcept;

  // Releases this object's lock as the destructor would, and then takes the lock from `other`.
  BlockingLock& operator=(BlockingLock&& other) noexcept;

  // Releases the lock in the background. Only a lock that you have acquired yourself with
  // `keep_for` stays taken until that time is over. If you need to know whether the release
  // succeeded, call Release or Finish first.
  ~BlockingLock();

  // Returns the lock's name, without the key prefix. If you locked several names together, they are
  // separated by ", ".
  const std::string& name() const;

  // Returns all names of the lock, sorted and without duplicates.
  std::span<const std::string> names() const;

  // Returns the fencing token, a number that is larger than those of all earlier holders of any
  // of names(). Send it with each write, so that your database can reject a former holder. It is 0
  // if the lock comes from TakeOver, or if `ClientOptions::fencing` is off.
  std::uint64_t fence() const;

  // Returns fence() once for each of names(), because all names have the same fencing token.
  std::span<const std::uint64_t> fences() const;

  // Returns the number of this semaphore permit, starting at 1, or 0 if the lock is not a permit.
  int slot() const;

  // For the lock of a scheduled job, returns whether the job may already have run for the same
  // scheduled time. That is possible if Redis may have lost the record of that run in a restart or
  // failover.
  bool may_repeat() const;

  // For the lock of a job with `Firing::recoveries`, returns 0 if this is the first start of the
  // run, and otherwise the number of this recovery, from 1. Returns 0 for any other lock.
  int recovery() const;

  // Returns whether this is a read lock, which other readers may hold at the same time.
  bool shared() const;

  // Returns whether the lock was acquired with `AcquireOptions::keep_for`, which keeps it taken for
  // a fixed time even if its holder exits.
  bool kept() const;

  // Returns the release token, the secret string that identifies this holder to Redis. Anybody who
  // knows the token can extend and release the lock, so do not log it.
  std::string_view token() const;

  // Returns how much longer the lock is certain to be held, or 0 if it is lost or released. Does
  // not contact Redis.
  std::chrono::nanoseconds valid_for() const;

  // Returns a stop token that fires when you should stop working: shortly before the lock expires,
  // or when it is lost, released or detached.
  std::stop_token lost() const;

  // Makes the lock last for `ttl` from now. Never shortens the lock.
  // Errors: IsLost(status) is true if you no longer hold the lock. After any other error, you still
  //   hold it for the time that `valid_for()` returns.
  absl::Status Extend(std::chrono::milliseconds ttl);

  // Turns an exclusive lock into a read lock, with no gap in which a writer could take it. Complete
  // all your writes first, because other readers may get the lock even if this call fails.
  absl::Status Downgrade();

  // Releases the lock, and waits until Redis has confirmed that.
  // Errors: IsLost(status) is true if the lock had already been lost, released or detached.
  //   IsNoQuorum(status) is true if too few servers could be reached, in which case the lock
  //   expires by itself.
  //   A loss does not undo your writes. If your database has checked the fencing token and accepted
  //   them, log the error and treat the work as done, because a retry would do the work twice.
  absl::Status Release();

  // Releases the lock as Release does, unless you acquired it with `keep_for` and that time is not
  // over yet. In that case, the lock stays taken until the time is over. This exception does not
  // apply to a lock from TakeOver.
  absl::Status Finish();

  // Extends the lock as Extend does, but without blocking. The client later passes the result to
  // `done`. You may move or destroy the lock before `done` is called.
  void StartExtend(std::chrono::milliseconds ttl, Callback done);

  // Releases the lock as Release does, but without blocking. The client later passes the result to
  // `done`. You may move or destroy the lock before `done` is called.
  void StartRelease(Callback done);

  // Releases the lock, or leaves it taken for the rest of its `keep_for`, as Finish does, but
  // without blocking. The client later passes the result to `done`. You may move or destroy the
  // lock before `done` is called.
  void StartFinish(Callback done);

  // Declares that you did not start the work for which you acquired the lock. Call it before Finish
  // or the destructor. If the lock belongs to a scheduled job, another client may then run the job
  // for the same scheduled time. If the lock was acquired with `keep_for`, Finish and the
  // destructor release it at once. A lock from TakeOver is instead left to the next worker.
  void NotRun() noexcept;

  // For the lock of a scheduled job, records how the run ended, such as "ok" or "exit 3". The
  // command `holdfast jobs` shows this string. Call it before you release the lock. Only the first
  // 64 bytes are stored.
  void SetOutcome(std::string_view how);

  // Disconnects this object from the lock without releasing the lock in Redis, and returns its
  // release token. Until the lock expires, another process can pass that token to
  // `BlockingClient::TakeOver` to become the holder. Keep the token out of logs, because anybody
  // who knows it can extend or release the lock. If the other process may start later than the TTL,
  // acquire the lock with `keep_for`.
  std::string Detach();

 private:
  friend class BlockingClient;
  friend void detail::CheckHandOver(absl::StatusOr<BlockingLock>& lock, bool is_cancelled);
  friend absl::Status detail::Finish(BlockingLock& lock, bool in_background,
                                     absl::FunctionRef<void()> on_start) noexcept;
  BlockingLock(std::shared_ptr<detail::IoThread> thread, Lock&& lock);

  // Calls `start(handler)`, and passes the result that the handler gets to `done`.
  template <class Start>
  void StartCall(Callback done, Start start);
  absl::Status CheckUnexpired();
  void LetGo() noexcept;
  void TrackRelease() noexcept;

  std::shared_ptr<detail::IoThread> thread_;  // Declared first, so that it outlives lock_.
  std::unique_ptr<Lock> lock_;
};

// A client that acquires locks with blocking calls. Create one client and share it: copies are
// cheap, and use the same connections.
//
// The client has its own thread for the connections. `Client` (holdfast/client.h) is the
// asynchronous form, and describes the members in more detail.
//
// Threads: any member may be called from any thread. Each call blocks its caller, at most until the
//   deadline of the call. For an event loop, StartAcquire takes a callback instead.
// Callbacks: the client runs your callbacks one at a time, on its own thread or on a thread that is
//   blocked in one of its calls. This applies to observers, to callbacks on a lock's `lost()`, and
//   to the callbacks of StartAcquire and the other Start calls. Follow these rules:
//   - Do not hold a mutex while you call the client if a callback locks the same mutex.
//   - Do not let a callback wait for a thread that may be calling the client.
//   - In a callback, use only the calls that do not block: the Start calls, redis() and Close.
//     Other calls of the same client fail at once with kFailedPrecondition.
// Destruction: when the last copy of the client and its last BlockingLock are destroyed, the
//   destructor waits for unfinished releases. It waits for up to 200 ms, or for up to 1 s if a lock
//   would otherwise stay taken. Locks that are not released by then expire with their TTL. If a
//   server has not replied to a request for a lock, the destructor waits for up to
//   `ClientOptions::command_timeout` plus 0.7 s.
class BlockingClient {
 public:
  // A function that receives the lock or the error from StartAcquire. It must not block, because it
  // runs on the thread that extends your locks, so pass the lock on to your event loop. If it
  // throws, the process ends.
  // Threads: the function is called exactly once, and never inside StartAcquire itself, except in a
  //   forked child. Blocking calls of the same client fail in it with kFailedPrecondition.
  // Lifetime: let the function capture a reference to the client, and not a copy. Destroying the
  //   client's last copy ends all waiting calls with kCancelled, and waits until the callbacks of
  //   all Start calls have returned. That wait is impossible if the last copy is destroyed inside a
  //   callback.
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

  // Closes the connections if no other copy of the client and none of its locks is left. It first
  // waits briefly for unfinished releases. Destroying the last copy also cancels waiting
  // StartAcquire calls, and waits until the callbacks of all Start calls have returned.
  ~BlockingClient() = default;

  // Creates a client, and starts to connect in the background. Create does not wait for the
  // connections, so it succeeds even if Redis is down. You then get an error from the first call
  // that needs Redis.
  // Errors: kInvalidArgument if an option is invalid. The message names the option.
  static absl::StatusOr<BlockingClient> Create(ClientOptions options);

  // Acquires the lock of one name ("order:42"), or of several names together ({"from", "to"}). The
  // client extends the lock until you release it. By default, the call tries only once, so set
  // `options.wait` to wait for a busy lock.
  // Errors: IsHeldByOther(status) is true if the lock stayed busy, and IsNoQuorum(status) is true
  //   if Redis is unavailable. `Client::Acquire` lists the less common errors.
  // Cancellation: a stop request on `cancel` ends the call with kCancelled, unless the lock has
  //   been acquired by then. Example: `client.Acquire("a", {}, stop)`.
  absl::StatusOr<BlockingLock> Acquire(const Names& names, AcquireOptions options = {},
                                       std::stop_token cancel = {}) const;

  // Acquires a lock as Acquire does, but returns at once, and later passes the lock or the error to
  // `done`. No thread is occupied while the call waits, so this suits any event loop. With
  // Boost.Asio, you can use BoostClient (holdfast/sync/boost_asio.h) instead.
  // Cancellation: a stop request on `cancel` ends the call with kCancelled, and leaves no lock
  //   behind. If the lock has already been acquired by then, `done` still gets it.
  // Result: if you get a lock but do not use it, call its NotRun before you destroy it, so that
  //   another client can do the work. Do that too if the lock has expired (`valid_for()` is 0) by
  //   the time it reaches your event loop.
  // Event loops: your loop does not know that a call is waiting, so keep it running until `done`
  //   has posted its result. With Boost.Asio, let `done` capture `make_work_guard(loop)` for that.
  //   Destroy the client before the loop, because the client's destructor calls `done` for each
  //   call that is still waiting.
  // Limits: a waiting call takes about 4.5 kB of memory once it has joined the lock's queue.
  void StartAcquire(Names names, AcquireOptions options, std::stop_token cancel,
                    Callback done) const;

  // Makes you the holder of a lock that another holder has handed over with `BlockingLock::Detach`.
  // `token` is the release token that Detach returned, and `names` are all names of the lock. If
  // several workers call TakeOver with the same token, only one at a time gets the lock.
  // Result: the lock's fence() is 0, so send the worker the original fencing token too.
  // Errors: the same as for Acquire. In addition, IsLost(status) is true if the lock has expired or
  //   was released, or if `token` does not belong to it.
  // Cancellation: a stop request on `cancel` ends the call with kCancelled, unless you have got the
  //   lock by then.
  absl::StatusOr<BlockingLock> TakeOver(const Names& names, std::string_view token,
                                        AcquireOptions options = {},
                                        const std::stop_token& cancel = {}) const;

  // Makes a lock that was acquired elsewhere last for `ttl` from now, but never shortens it.
  // `token` is that lock's release token, and `names` are all its names. Returns how long the lock
  // is now certain to last. The call does not make you its holder: to work under the lock, call
  // TakeOver.
  // Errors: IsLost(status) is true if the lock has ended, or if `token` does not belong to it.
  absl::StatusOr<std::chrono::nanoseconds> ExtendByToken(const Names& names, std::string_view token,
                                                         std::chrono::milliseconds ttl) const;

  // Releases a lock that was acquired elsewhere, even if a worker has taken it over. `token` is
  // that lock's release token, and `names` are all its names.
  // Errors: IsLost(status) is true if the lock had ended before, or if `token` does not belong to
  //   it.
  absl::Status ReleaseByToken(const Names& names, std::string_view token) const;

  // Changes the number of permits of the semaphore `name`. Current holders keep their permits. From
  // then on, a caller that passes a different `max_holders` gets an error for which
  // IsMisconfigured(status) is true.
  absl::Status Resize(std::string_view name, int max_holders) const;

  // Asks the servers who holds the lock `name`, and who waits for it. The answer is in
  // `Inspection::verdict`, and may be out of date by the time you read it.
  absl::StatusOr<Inspection> Inspect(std::string_view name) const;

  // Deleted, because only one name can be inspected at a time.
  absl::StatusOr<Inspection> Inspect(std::initializer_list<const char*>) const = delete;

  // Returns the next page of the locks that match the cursor's pattern. Call it again with the same
  // cursor until `LockPage::done` is true.
  absl::StatusOr<LockPage> ListLocks(const LockCursor& cursor) const;

  // Reads who holds the lock `name`, as the first step of removing the lock by force. Pass the
  // result to Break, which removes these holders. PrepareBreak itself changes nothing.
  absl::StatusOr<BreakPlan> PrepareBreak(std::string_view name) const;

  // Removes a lock by force from the holders in `plan`, which PrepareBreak returns. First make sure
  // that these holders are no longer running, because a running holder continues its work until it
  // notices that its lock is lost.
  absl::StatusOr<BreakResult> Break(const BreakPlan& plan) const;

  // Returns all jobs that were scheduled, run or paused within the last 400 days.
  absl::StatusOr<JobList> ListJobs() const;

  // Returns the history of one job. For a job that has never run, the history is empty, which is
  // not an error.
  absl::StatusOr<JobInspection> InspectJob(std::string_view name) const;

  // Pauses the job `name`, so that no host starts it until you call ResumeJob. A run in progress
  // continues. `by` says who paused the job, such as a user name, and is shown to others. Returns
  // false if the job was already paused.
  absl::StatusOr<bool> PauseJob(std::string_view name, std::string_view by) const;

  // Lets a paused job run again. Runs that were due during the pause are not made up for. `by` says
  // who resumed the job, such as a user name. Returns false if the job was not paused.
  absl::StatusOr<bool> ResumeJob(std::string_view name, std::string_view by) const;

  // Unblocks a job that has run for a time in the future, because a clock was ahead. Redis does not
  // let the job run for any earlier scheduled time, until this call removes the records of the
  // future runs. Returns false if the job was not blocked.
  absl::StatusOr<bool> ResetJob(std::string_view name) const;

  // Removes the stored schedule of a job that you no longer run, so that the job is not reported as
  // overdue. The job's history stays. Returns false if the job is unknown, or if it was already
  // retired.
  absl::StatusOr<bool> RetireJob(std::string_view name) const;

  // Acknowledges the job's past problems, so that the health check (`holdfast jobs --check`) no
  // longer reports them. This covers runs that failed, were missed, or have an unknown outcome.
  // `by` says who acknowledged them, such as a user name. Returns false if there was nothing to
  // acknowledge.
  absl::StatusOr<bool> AcknowledgeJob(std::string_view name, std::string_view by) const;

  // Copies each job's schedule, pause state and history to the servers that have lost them, for
  // example in a restart. Returns all jobs, as ListJobs does.
  absl::StatusOr<JobList> SyncJobs() const;

  // Returns for each server whether it grants locks, and the reason if it does not.
  absl::StatusOr<std::vector<NodeStatus>> Nodes() const;

  // Acquires, extends and releases a test lock on each server, and returns the results in the order
  // of Nodes(). This detects missing ACL permissions, and servers that are out of memory.
  absl::StatusOr<std::vector<NodeVote>> Probe() const;

  // Returns the counters and latencies of this client since its creation. Does not contact Redis.
  absl::StatusOr<Stats> GetStats() const;

  // Stores this client's list of servers and its `max_ttl` on the servers, which otherwise refuse a
  // client whose settings differ from the stored settings. Stop all other clients first, because
  // clients with the old settings can no longer extend their locks. Returns the state of each
  // server afterwards.
  absl::StatusOr<std::vector<NodeStatus>> Reconfigure() const;

  // Checks whether you can now restart any one of the servers without interrupting locks. The
  // answer is in `RestartCheck::state`.
  absl::StatusOr<RestartCheck> CheckRestart(const RestartCheckOptions& options = {}) const;

  // Closes the client and all its copies, without blocking. Calls that are waiting for a lock fail
  // with kCancelled, and so do later calls. Held locks stay valid, and can still be extended and
  // released.
  void Close() const;

  // Returns a client for ordinary Redis commands. It connects to the server of
  // `ClientOptions::cache`, or by default to the server or cluster that has the locks (see
  // `Client::redis`). To use the result, include holdfast/sync/redis.h.
  // Limits: the returned client runs on the thread that extends your locks, so a slow Pub/Sub
  //   handler or a very large batch can make the locks expire. For such work, create a separate
  //   BlockingRedis.
  absl::StatusOr<BlockingRedis> redis() const;

 private:
  friend class BlockingCache;
  friend struct detail::AdminCalls;
  friend struct detail::ClientAccess;
  friend struct detail::JobCalls;
  friend absl::Status detail::CheckMayBlock(const BlockingClient& client);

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
