// A held lock.
#ifndef HOLDFAST_LOCK_H_
#define HOLDFAST_LOCK_H_

#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/detail/initiate.h"
#include "holdfast/detail/stoppable.h"

namespace holdfast {

class BlockingLock;

namespace detail {
class ClientHandle;
class LockState;
enum class LockEnd : std::uint8_t { kRelease, kFinish };  // The functions of Lock with these names.
}  // namespace detail

// A lock that you hold, on one or several names, as `Client::Acquire` returns it. The destructor
// releases the lock.
//
// The lock expires by itself unless it is extended, and its holder may notice that late. So work
// that must not be done twice should check `valid_for()` as late as possible, stop when `lost()`
// fires, and pass `fence()` to the resource that it changes.
//
// A lock is not recursive: its holder is refused like any other client.
//
// Threads: all members except assignment and the destructor may be called concurrently, from any
//   threads. Moving from a Lock counts as assignment.
// Lifetime: a Lock may outlive its Client, and its operations may outlive the Lock. The connections
//   stay open until all Clients and Locks are destroyed, or until `Client::Close`. Views that
//   members return are valid as long as the Lock, or the Lock that it was moved into. A moved-from
//   Lock may only be destroyed or assigned to.
// Destruction: starts Finish in the background, which releases the lock unless it was acquired with
//   `keep_for`. It never blocks or throws. Call Release or Finish to get the result.
// Cancellation: Extend, Downgrade, Release and Finish cannot be cancelled.
// Exceptions: only std::bad_alloc.
class Lock {
 public:
  // Takes the lock from another object, which may then only be destroyed or assigned to.
  Lock(Lock&&) noexcept = default;

  // Ends this object's lock in the background as the destructor does, and takes the lock from
  // `other`.
  Lock& operator=(Lock&& other) noexcept;

  // Releases the lock in the background, unless it was acquired with `keep_for`. Call Release or
  // Finish instead if you need the result.
  ~Lock() {
    if (parts_.state != nullptr) ReleaseInBackground(parts_);
  }

  // Returns the lock's name, without the key prefix. Several names are separated by ", ".
  const std::string& name() const;

  // Returns all names of the lock, sorted and without duplicates.
  std::span<const std::string> names() const;

  // Returns the fencing token, a number that is larger than those of all earlier holders of this
  // name. That is true even if clocks jump, except after data loss (docs/advanced/locks.md,
  // Clocks).
  //
  // Send the token with each write, and have the resource refuse a token that is smaller than one
  // it has seen (`FencedSet` for Redis; `… WHERE fence <= :fence` in SQL). Then a holder that was
  // paused, and does not know yet that it has lost the lock, can do no harm.
  //
  // The token never changes, and is below 2^53. It is 0 without `ClientOptions::fencing`, and for a
  // lock from Attach or TakeOver. For a lock on several names, it is the token of the first name.
  // Limits: fencing tokens do not order concurrent holders. Two readers, or two permits with
  //   different slots, may have equal tokens. So a resource must keep one token for each slot, and
  //   must not store the tokens of readers.
  std::uint64_t fence() const;

  // Returns one fencing token for each of names(), in the same order.
  std::span<const std::uint64_t> fences() const;

  // Returns the number of this semaphore permit, from 1 to `AcquireOptions::max_holders`, or 0 if
  // the lock is not a permit. No other holder has the same slot at the same time. A later Resize
  // does not change the slot.
  int slot() const;

  // Returns whether this run of a job may be a repeat, because Redis may have lost the record of an
  // earlier run. That can happen with Unknown::kRun, and after a failover with
  // `ClientOptions::trust_failover`.
  bool may_repeat() const;

  // Returns whether this is a read lock, because of `AcquireOptions::shared` or Downgrade.
  bool shared() const;

  // Returns whether the lock was acquired with `AcquireOptions::keep_for`, by this or another
  // process, so that it can outlive its holder.
  bool kept() const;

  // Returns the release token. Anybody who knows it can extend and release the lock
  // (`Client::Attach`), so do not log it. It consists of 32 hexadecimal digits, which are new for
  // each attempt to acquire a lock. For a read lock or a permit, a hyphen and slot() follow the
  // digits.
  std::string_view token() const;

  // Returns how much longer the lock is certain to be held. Does not contact Redis. The result
  // becomes 0 when `lost()` fires, which is shortly before the lock expires, and is also 0 for a
  // lock that was released or detached. The time is measured by the boot-time clock, which also
  // runs while the machine is suspended.
  std::chrono::nanoseconds valid_for() const;

  // Returns a stop token that fires when you should stop working under the lock. It fires once, at
  // the first of these events:
  //   - The lock is about to expire. The margin is a twentieth of the TTL, from 5 to 250 ms, and at
  //     most a quarter of the TTL.
  //   - The client finds that the lock is gone from so many servers that no quorum is left.
  //   - The lock is released, detached or destroyed.
  //
  // The margin gives you time to stop the work, but it is too late for an extension then. Extend
  // the lock after a third of its TTL, or set `AcquireOptions::auto_extend`. For a lock from
  // Attach, the client watches the expiry only after the first extension.
  //
  // Each call of lost() reads the clock, so for an expired lock it returns a stopped token even if
  // the executor is blocked. The call itself runs no callbacks.
  // Callbacks: they run on the client's executor. If the executor is busy for a quarter of the
  //   margin, they run on a thread of the library instead. They may then run in parallel with your
  //   handlers, even if the executor has only one thread, so only set a flag, or post the rest of
  //   the work. Callbacks must be short, and must not throw. If a callback should not run when you
  //   end the lock yourself, destroy the std::stop_callback first.
  std::stop_token lost() const;

  // Waits until `lost()` fires. Does not contact Redis. For example, this stops `work` when the
  // lock is lost:
  //   auto first = co_await (work() || lock.WaitLost(asio::use_awaitable));
  // The wait does not keep the lock held, and any number of waits may be pending.
  // Signature: void(absl::Status). The result is never OK:
  //   - IsLost: the lock is lost, released, detached or destroyed, or was so before the call.
  //   - kCancelled: the wait was cancelled by the handler's cancellation slot, with any type of
  //     cancellation. The lock is not affected.
  // Limits: unlike a callback of `lost()`, the handler is late if the executor is busy. If `work`
  //   throws, Asio's `||` goes on waiting for the loss, so let `work` return its errors as values.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto WaitLost(CompletionToken&& completion_token) const;

  // Makes the lock last for `ttl` from now. Never shortens the lock.
  // Signature: void(absl::Status). Completes when a quorum of the servers has confirmed.
  // Errors:
  //   - IsLost: the lock was lost, released or detached.
  //   - IsNoQuorum, IsUndecided, IsMisconfigured, kPermissionDenied: the lock was not extended, but
  //     is still held for `valid_for()`. You may try again until `lost()` fires.
  //   - kInvalidArgument: `ttl` is not within 10 ms to `ClientOptions::max_ttl`.
  // Time: up to the command timeout.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Extend(std::chrono::milliseconds ttl, CompletionToken&& completion_token);

  // Turns an exclusive lock into a read lock, with no gap in which a writer could take the lock.
  // Readers may join as soon as the call starts, even if the call fails, so finish all writes
  // first. The fencing token and the expiry do not change, but token() does, and the old release
  // token no longer works. If the holder is a reader already, it stays a reader.
  // Signature: void(absl::Status). Completes when a quorum of the servers admits readers.
  // Errors:
  //   - The errors of Extend. Unless the lock is lost, it is now held as a read lock, and the next
  //     Downgrade or extension updates the remaining servers.
  //   - kFailedPrecondition without a payload: the lock is a permit, was acquired with `keep_for`,
  //     belongs to a job, or comes from Attach and was not extended yet. Nothing has changed.
  // Time: up to the command timeout.
  // Limits: a reader cannot upgrade, because two readers that both waited to become the writer
  //   would deadlock.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Downgrade(CompletionToken&& completion_token);

  // Releases the lock. Treat it as released as soon as you make the call, or with use_awaitable, as
  // soon as you co_await it.
  // Signature: void(absl::Status). Completes when the lock is free on a quorum of the servers.
  // Errors:
  //   - IsLost: the lock was lost, released or detached before. If the client knows that already,
  //     the call ends without waiting for a server. If a connection breaks during the call, the
  //     client still detects that somebody used Break or the release token, but not that the key
  //     was deleted or evicted.
  //   - IsNoQuorum: too few servers could be reached. The servers that were not reached release the
  //     lock when they are connected again, or keep it until its TTL or its `keep_for` is over.
  //   - IsMisconfigured, kPermissionDenied: too many servers refuse this client.
  // Time: up to the command timeout, of which up to 1 s is for restoring broken connections.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Release(CompletionToken&& completion_token);

  // Ends the work under the lock, which normally releases it. This is the same as Release, except
  // that a lock that was acquired here with `AcquireOptions::keep_for` stays taken for the rest of
  // that time, and no longer. If that time is already over, the lock is released. To hand a lock to
  // another process, call Detach instead.
  // Signature, errors and time: as for Release. After an error, a lock with `keep_for` may stay
  //   taken until its TTL is over.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Finish(CompletionToken&& completion_token);

  // Records that no work was started under the lock, so that another client can do the work. Call
  // it before you finish or destroy the Lock. It has these effects:
  //   - Another client may run the job (`AcquireOptions::firing`) for the same scheduled time.
  //   - Finish and the destructor release a lock with `keep_for` at once.
  //   - Finish and the destructor leave a lock from `Client::TakeOver` to the next worker, as
  //     Detach does.
  void NotRun() noexcept;

  // Records how a job (`AcquireOptions::firing`) ended, such as "ok" or "exit 3", for `holdfast
  // jobs`. SetOutcome must return before you release or destroy the Lock.
  // Limits: only the first 64 bytes are stored. Colons and control characters become spaces.
  void SetOutcome(std::string_view how);

  // Gives up the lock without releasing it, and returns its release token. The lock lasts for the
  // rest of its TTL or its `keep_for`, whichever is longer. Any process with the token may continue
  // with it (`Client::TakeOver`). After this call, Extend and Release fail with IsLost.
  std::string Detach();

 private:
  friend class BlockingLock;
  friend class Client;
  friend class detail::LockState;

  // `detail::Operation` calls this function just before it passes a result to the handler. A lock
  // that has expired by then becomes an error.
  friend void Recheck(absl::StatusOr<Lock>& result);

  // The state refers to the client, but does not own it, so both pointers are kept together.
  struct Parts {
    std::shared_ptr<detail::ClientHandle> client;
    std::shared_ptr<detail::LockState> state;
  };

  explicit Lock(Parts parts) : parts_(std::move(parts)) {}

  static const asio::any_io_executor& ExecutorOf(const Parts& lock);

  // Whether the lock was released or detached. Then the destructor does nothing.
  bool ended() const noexcept;

  // If the lock has expired on its way to the caller, calls NotRun, and returns the caller's error.
  absl::Status CheckUnexpired();
  static void StartExtend(Parts lock, std::chrono::milliseconds ttl,
                          detail::Completion<absl::Status> done);
  static void StartDowngrade(Parts lock, detail::Completion<absl::Status> done);
  template <class CompletionToken>
  auto End(detail::LockEnd end, CompletionToken&& completion_token);
  static void StartEnd(Parts lock, detail::LockEnd end, detail::Completion<absl::Status> done);
  static void ReleaseInBackground(const Parts& lock) noexcept;
  static void StartWaitLost(const Parts& lock, const std::stop_token& cancelled,
                            detail::Completion<absl::Status> done);

  Parts parts_;
};

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
auto Lock::WaitLost(CompletionToken&& completion_token) const {
  return detail::InitiateStoppable(
      std::forward<CompletionToken>(completion_token), ExecutorOf(parts_),
      [lock = parts_](const std::stop_token& cancelled, detail::Completion<absl::Status> done) {
        StartWaitLost(lock, cancelled, std::move(done));
      });
}

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
auto Lock::Extend(std::chrono::milliseconds ttl, CompletionToken&& completion_token) {
  return detail::Initiate<absl::Status>(
      std::forward<CompletionToken>(completion_token), ExecutorOf(parts_),
      [lock = parts_, ttl](detail::Completion<absl::Status> done) mutable {
        StartExtend(std::move(lock), ttl, std::move(done));
      });
}

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
auto Lock::Downgrade(CompletionToken&& completion_token) {
  return detail::Initiate<absl::Status>(
      std::forward<CompletionToken>(completion_token), ExecutorOf(parts_),
      [lock = parts_](detail::Completion<absl::Status> done) mutable {
        StartDowngrade(std::move(lock), std::move(done));
      });
}

template <class CompletionToken>
auto Lock::End(detail::LockEnd end, CompletionToken&& completion_token) {
  return asio::async_initiate<CompletionToken, void(absl::Status)>(
      [end](auto handler, Parts lock) {
        auto done = detail::MakeCompletion<absl::Status, detail::Hop::kPostTimed>(
            std::move(handler), ExecutorOf(lock));
        StartEnd(std::move(lock), end, std::move(done));
      },
      completion_token, parts_);
}

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
auto Lock::Release(CompletionToken&& completion_token) {
  return End(detail::LockEnd::kRelease, std::forward<CompletionToken>(completion_token));
}

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
auto Lock::Finish(CompletionToken&& completion_token) {
  return End(detail::LockEnd::kFinish, std::forward<CompletionToken>(completion_token));
}

}  // namespace holdfast

#endif  // HOLDFAST_LOCK_H_
