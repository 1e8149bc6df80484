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

// A lease on one or several names, as `Client::Acquire` returns it.
//
// The lease ends by itself when its validity is over, and its holder may notice that late. So work
// that must not be done twice should check `valid_for()` as late as possible, stop when `lost()`
// fires, and pass `fence()` to the resource that it changes.
//
// A lock is not recursive: its holder is refused like any other client.
//
// Threads: all members except assignment and the destructor may be called at once, from any
//   threads. Moving from a Lock counts as assignment.
// Lifetime: a Lock may outlive its Client, and its operations may outlive the Lock. The connections
//   stay open until all Clients and Locks are destroyed, or until `Client::Close`. Views that
//   members return are valid as long as the Lock, or the Lock that it was moved into. A moved-from
//   Lock may only be destroyed or assigned to.
// Destruction: starts Finish in the background, which releases a lock that is not kept. It never
//   blocks or throws. Call Release or Finish to get the result.
// Cancellation: Extend, Downgrade, Release and Finish cannot be cancelled.
// Exceptions: only std::bad_alloc.
class Lock {
 public:
  Lock(Lock&&) noexcept = default;
  // Releases this object's lock in the background, as the destructor does, and takes over `other`.
  Lock& operator=(Lock&& other) noexcept;
  ~Lock() {
    if (parts_.state != nullptr) ReleaseInBackground(parts_);
  }

  // Returns the name without the key prefix. Several names are separated by ", ".
  const std::string& name() const;
  // Returns the names, sorted and without duplicates.
  std::span<const std::string> names() const;

  // Returns the fence (fencing token): a number that is larger than those of all earlier holders of
  // this name, also if clocks jump. docs/advanced/locks.md has the limits after data loss.
  // Pass the fence to the resource with each write. The resource must refuse a fence that is
  // smaller than one it has seen (`FencedSet` for Redis; `… WHERE fence <= :fence` in SQL). Then a
  // holder that was stopped, and does not know yet that it lost the lock, can do no harm.
  // The fence never changes, and is below 2^53. It is 0 without `ClientOptions::fencing`, and for
  // an attached lock. For a lock on several names, fence() returns the fence of the first name.
  // Limits: fences do not order concurrent holders. Two readers, or two permits with different
  //   slots, may have equal fences. So a resource must keep one fence for each slot, and must not
  //   store the fences of readers.
  std::uint64_t fence() const;
  // Returns one fence for each of names(), in the same order.
  std::span<const std::uint64_t> fences() const;

  // Returns the number of this permit, from 1 to `AcquireOptions::max_holders`, or 0 if the lock is
  // not a permit. No other holder has the same slot at the same time. A later Resize does not
  // change the slot.
  int slot() const;

  // Whether this run of a job may be a repeat, because a node accepted it only under Unknown::kRun,
  // or after a trusted failover.
  bool may_repeat() const;
  // Returns whether the holder is a reader, by `AcquireOptions::shared` or after Downgrade.
  bool shared() const;
  // Returns whether the lock was acquired with `AcquireOptions::keep_for`, by any process.
  bool kept() const;

  // Returns the token, the secret of this lease: 32 hexadecimal digits, which are new for each
  // attempt. Anybody who knows the token can extend and release the lock (`Client::Attach`), so do
  // not log it. For a reader or a permit, a hyphen and slot() follow the digits.
  std::string_view token() const;

  // Returns how long the lock is certain to be held. Sends nothing.
  // The time is measured by the boot-time clock, which also runs while the machine is suspended.
  // valid_for() becomes 0 when `lost()` fires, which is a margin before the end of the validity.
  // It is also 0 for a lock that was released or detached.
  std::chrono::nanoseconds valid_for() const;

  // Returns a token that fires once, when the lock is over:
  //   - a margin before the end of its validity: ttl/20, from 5 to 250 ms, and at most ttl/4;
  //   - at once if the lock is gone on so many nodes that no quorum is left;
  //   - when the lock is released, detached or destroyed.
  // The margin is for stopping the work. It is too late for an extension then: extend the lock at a
  // third of its ttl, or set `AcquireOptions::auto_extend`. The validity of an attached lock is not
  // watched before its first extension. Each call reads the clock, so for an expired lock it
  // returns a stopped token even if the executor is blocked. The call itself runs no callbacks.
  // Callbacks: run on the client's executor. If the executor is busy for a quarter of the margin,
  //   callbacks run on a thread of the library, possibly in parallel with your handlers, even if
  //   the executor has only one thread: set a flag, or post the rest of the work. Callbacks must be
  //   short, and must not throw. If a callback should not run when you end the lock yourself,
  //   destroy the std::stop_callback first.
  std::stop_token lost() const;

  // Waits until `lost()` fires. Sends nothing. This stops `work` when the lock is lost:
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
  // Signature: void(absl::Status). Completes when a quorum of nodes has confirmed.
  // Errors:
  //   - IsLost: the lock was lost, released or detached.
  //   - IsNoQuorum, IsUndecided, IsMisconfigured, kPermissionDenied: the lock was not extended,
  //     but is still held for `valid_for()`. You may try again until `lost()` fires.
  //   - kInvalidArgument: `ttl` is not within 10 ms to `ClientOptions::max_ttl`.
  // Time: up to the command timeout.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Extend(std::chrono::milliseconds ttl, CompletionToken&& completion_token);

  // Turns an exclusive lock into a shared lock, with no gap in which a writer could take the lock.
  // Readers may join as soon as the call starts, even if the call fails, so finish all writes
  // first. The fence and the validity do not change, but token() does, and the old token no longer
  // works. If the holder is a reader already, it stays a reader.
  // Signature: void(absl::Status). Completes when a quorum of nodes admits readers.
  // Errors:
  //   - The errors of Extend. Unless the lock is lost, it is now held as a shared lock, and the
  //     next Downgrade or extension tells the remaining nodes.
  //   - kFailedPrecondition without a payload: the lock is a permit, kept, the lock of a job, or
  //     an attached lock that was not extended yet. Nothing has changed.
  // Time: up to the command timeout.
  // Limits: a reader cannot upgrade, because two readers that both waited to become the writer
  //   would deadlock.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Downgrade(CompletionToken&& completion_token);

  // Releases the lock. The lock counts as released from the call on, or with use_awaitable, from
  // the co_await on.
  // Signature: void(absl::Status). Completes when a quorum of nodes is free.
  // Errors:
  //   - IsLost: the lock was lost, released or detached before. If the client knows that already,
  //     the call ends without waiting for a node. If a connection breaks during the call, only a
  //     break or a release by token is detected, not a deleted or evicted key.
  //   - IsNoQuorum: too few nodes could be reached. The nodes that were not reached release the
  //     lock when they are connected again, or keep it until its ttl or its kept time is over.
  //   - IsMisconfigured, kPermissionDenied: too many nodes refuse this client.
  // Time: up to the command timeout, of which up to 1 s is for restoring broken connections.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Release(CompletionToken&& completion_token);

  // Ends the work under the lock. This is Release, except for a lock that was acquired here with
  // `AcquireOptions::keep_for`: that one stays until its kept time, and no longer, unless the time
  // is over already. To hand a lock to another process, call Detach instead.
  // Signature, errors and time: as for Release. After an error, a kept lock may stay for its ttl.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Finish(CompletionToken&& completion_token);

  // Records that no work was started under the lock. Call it before you finish or destroy the Lock.
  //   - Another client may run the job of `AcquireOptions::firing` for this instant.
  //   - Finish and the destructor release a kept lock at once.
  //   - They leave a lock from `Client::TakeOver` to the next worker, as Detach does.
  void NotRun() noexcept;

  // Records how the job of `AcquireOptions::firing` ended, for `holdfast jobs`: "ok", "exit 3".
  // SetOutcome must return before you release or destroy the Lock.
  // Limits: longer texts are cut off after 64 bytes. Colons and control characters become spaces.
  void SetOutcome(std::string_view how);

  // Gives the lock up without releasing it, and returns its token. The lock lasts for the rest of
  // its ttl or its kept time, whichever is longer. Any process with the token may continue with it
  // (`Client::TakeOver`). After this call, Extend and Release fail with IsLost.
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
