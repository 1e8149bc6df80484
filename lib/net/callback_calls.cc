#include "net/callback_calls.h"

#include "base/assert.h"

namespace holdfast::detail {

void CallbackCalls::Begin() {
  loop_.Stay();
  const MutexLock lock(mutex_);
  ++count_;
}

void CallbackCalls::End() {
  if (loop_.forked()) return;  // The callback has forked, and another thread may hold the mutex.
  loop_.EndStay();
  const MutexLock lock(mutex_);
  core::Assert(count_ > 0, "a call ends once");
  --count_;
  if (count_ == 0) none_left_.NotifyAll();
}

void CallbackCalls::AwaitAll() {
  const MutexLock lock(mutex_);
  while (count_ > 0) none_left_.Wait(mutex_);
}

}  // namespace holdfast::detail
