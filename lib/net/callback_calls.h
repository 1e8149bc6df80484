// The calls of a blocking client for which no thread waits.
#ifndef HOLDFAST_NET_CALLBACK_CALLS_H_
#define HOLDFAST_NET_CALLBACK_CALLS_H_

#include <cstdint>
#include <stop_token>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "holdfast/detail/checked_mutex.h"
#include "net/io_loop.h"

namespace holdfast::detail {

// Calls `done`, if it is set. The callback's captures are destroyed before this returns.
template <class Result>
void CallOnce(absl::AnyInvocable<void(Result) &&>& done, Result result) {
  if (done) std::exchange(done, nullptr)(std::move(result));
}

// Counts the calls whose callbacks have not returned yet, so that the client's destructor can wait
// for them. The calls must not own the client or its thread, or that destructor would return early.
//
// Threads: all members may be called from any thread.
class CallbackCalls {
 public:
  // `loop` must exist whenever a member is called.
  explicit CallbackCalls(IoLoop& loop) : loop_(loop) {}

  // No caller drives the loop for such a call, so the client's thread stays in it until End().
  void Begin();
  // Must be called once for each Begin(), after the callback has returned and has been destroyed.
  void End();

  // Fires when calls that wait for a lock must end.
  std::stop_token closing() const { return closing_.get_token(); }
  void Close() { closing_.request_stop(); }

  // Returns when no call is under way. A handler of the loop must not call this.
  void AwaitAll();

 private:
  IoLoop& loop_;
  std::stop_source closing_;
  CheckedMutex mutex_;
  Condition none_left_;
  std::int64_t count_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_NET_CALLBACK_CALLS_H_
