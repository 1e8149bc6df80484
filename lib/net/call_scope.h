// Marks the Redis commands that belong to one call whose caller waits for the result.
#ifndef HOLDFAST_NET_CALL_SCOPE_H_
#define HOLDFAST_NET_CALL_SCOPE_H_

#include <atomic>
#include <cstdint>
#include <utility>

namespace holdfast::net {

// The commands that a thread starts while this object exists keep their order among themselves, and
// behind earlier asynchronous commands. Nothing else has to wait for them, because their caller
// starts nothing that depends on them before it has their result.
class CallScope {
 public:
  using Id = std::uint64_t;
  static constexpr Id kNone = 0;  // For asynchronous commands, which all share one order.

  CallScope() : CallScope(last_id_.fetch_add(1, std::memory_order_relaxed) + 1) {}
  // Continues a call on another thread, or later.
  explicit CallScope(Id id) : outer_(std::exchange(current_, id)) {}
  ~CallScope() { current_ = outer_; }
  CallScope(const CallScope&) = delete;
  CallScope& operator=(const CallScope&) = delete;

  static Id current() { return current_; }

 private:
  static inline std::atomic<Id> last_id_ = kNone;
  static inline thread_local Id current_ = kNone;

  const Id outer_;
};

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_CALL_SCOPE_H_
