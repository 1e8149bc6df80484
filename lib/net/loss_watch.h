// Reports deadlines even if all executors are busy.
#ifndef HOLDFAST_NET_LOSS_WATCH_H_
#define HOLDFAST_NET_LOSS_WATCH_H_

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/pool.h"
#include "base/time.h"
#include "base/timer_heap.h"
#include "holdfast/detail/checked_mutex.h"
#include "net/clock.h"

namespace holdfast::net {

// A thread that watches deadlines by CLOCK_BOOTTIME, whatever the executors of the clients are
// doing. There is one for the whole process. It sleeps while nothing is due, and only ends with the
// process.
//
// Threads: all members may be called from any thread.
// fork(2): in a forked child, calls do nothing, because the thread does not exist there, and
//   another thread may have held the mutex.
class LossWatch {
 public:
  class Target {
   public:
    // Called on the watch thread, with no mutex locked. All other targets wait meanwhile. The call
    // may come just after another thread has moved or removed the deadline, so the target must
    // check whether anything is due.
    virtual void OnDeadline() noexcept = 0;

   protected:
    ~Target() = default;
  };
  using Ticket = std::uint32_t;

  // Returns the watch of this process. The first call creates it, and a forked child gets its own.
  // The watch is never destroyed.
  // Errors: kResourceExhausted if no thread or descriptor is available. The next call tries again.
  static absl::StatusOr<LossWatch*> Get();

  ~LossWatch();
  LossWatch(const LossWatch&) = delete;
  LossWatch& operator=(const LossWatch&) = delete;

  // Whether the caller runs on the watch thread.
  static bool IsThisThread();

  // Calls `target` back once, at `when`. The ticket is valid until Remove(), which must be called
  // even if the target is destroyed.
  Ticket Add(std::weak_ptr<Target> target, core::TimePoint when);

  // Sets a new deadline, even if the old one was reported already. kNever: no deadline for now.
  void Move(Ticket ticket, core::TimePoint when);

  void Remove(Ticket ticket);

 private:
  struct Slot {
    bool used = false;
    std::weak_ptr<Target> target;
  };

  explicit LossWatch(int timer) : timer_(timer) {}
  static absl::StatusOr<std::unique_ptr<LossWatch>> Make();
  absl::Status Start();

  bool stale() const { return ForkGeneration() != fork_generation_; }

  void Set(Ticket ticket, core::TimePoint when) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Arm(core::TimePoint when) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // These run on the watch thread.
  void Run();
  bool AwaitTimer() const;
  std::shared_ptr<Target> NextDue();

  const int timer_;
  const int fork_generation_ = ForkGeneration();
  detail::CheckedMutex mutex_;
  bool started_ ABSL_GUARDED_BY(mutex_) = false;
  core::Pool<Slot> slots_ ABSL_GUARDED_BY(mutex_);
  core::TimerHeap deadlines_ ABSL_GUARDED_BY(mutex_);
  core::TimePoint armed_ ABSL_GUARDED_BY(mutex_) = core::kNever;
};

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_LOSS_WATCH_H_
