// Recognizes a thread that would wait for its own lock. Not for direct use.
#ifndef HOLDFAST_DETAIL_THREAD_HOLD_H_
#define HOLDFAST_DETAIL_THREAD_HOLD_H_

#include <cstdint>
#include <span>
#include <stop_token>
#include <string>

#include "holdfast/detail/abseil.h"
#include "holdfast/held.h"
#include "holdfast/names.h"
#include "holdfast/options.h"
#include "holdfast/sync/client.h"

namespace holdfast::detail {

// Records that the thread which creates this object holds a lock, and will itself release it. A
// BlockingLock has no such record of its own, because any thread may release it. Any thread may
// destroy this object.
class ThreadHold {
 public:
  // Records `lock` if the `options` with which it was acquired make it exclusive. The lock must
  // stay where it is, and outlive this object.
  ThreadHold(const BlockingClient& client, const BlockingLock& lock, const AcquireOptions& options);
  // For a lock that has no BlockingLock. `client` is any address that identifies the client.
  // If `held` is not null, it tells whether the lock is lost, and must outlive this object.
  ThreadHold(const void* client, std::span<const std::string> names, const Held* held = nullptr);
  ThreadHold(const ThreadHold&) = delete;
  ThreadHold& operator=(const ThreadHold&) = delete;
  ~ThreadHold();

  // Whether the calling thread holds one of `names` through `client`, and has not lost it.
  static bool Exists(const BlockingClient& client, const Names& names);
  static bool Exists(const void* client, std::span<const std::string> names);

  bool is_of_this_thread() const;

 private:
  ThreadHold(const void* client, std::span<const std::string> names, const BlockingLock* lock,
             const Held* held);

  bool is_lost() const;

  std::uint64_t thread_;
  const void* client_;
  std::span<const std::string> names_;
  const BlockingLock* lock_;
  const Held* held_;
};

// As `client.Acquire`, but does not wait for an exclusive lock that the calling thread holds.
absl::StatusOr<BlockingLock> AcquireForThread(const BlockingClient& client, const Names& names,
                                              const AcquireOptions& options,
                                              const std::stop_token& cancel);

// For the error of a call whose thread holds one of `names`. Replaces an error that invites the
// caller to wait with one that names the real cause, and for which IsHeldByOther is true.
absl::Status BlameOwnHold(std::span<const std::string> names, const absl::Status& error);

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_THREAD_HOLD_H_
