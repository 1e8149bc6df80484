// The errors of the C interface: those that it makes itself, and their conversion for C.
#ifndef HOLDFAST_BINDINGS_C_ERRORS_H_
#define HOLDFAST_BINDINGS_C_ERRORS_H_

#include <pthread.h>

#include <exception>
#include <string_view>

#include "absl/status/status.h"
#include "holdfast/admin.h"
#include "holdfast/c.h"
#include "holdfast/nodes.h"

namespace holdfast::c {

inline constexpr char kClientClosed[] = "the client was closed";

absl::Status ClosedError();
absl::Status LossOf(std::string_view name, std::string_view why);
absl::Status NotHeldError(holdfast_lock number);
absl::Status WaitCancelledError();

// Returns the result of holdfast_start_inspect.
absl::Status StatusOf(const Inspection& inspection);
// Returns the result of holdfast_start_break.
absl::Status StatusOf(const BreakResult& result);

// Adds the way out to the failure of a job that has waited for servers in quarantine.
absl::Status WithQuarantineAdvice(const absl::Status& status);

// These return null for a success, and a static error if the memory is exhausted.
holdfast_error* ToError(const absl::Status& status) noexcept;
holdfast_error* ToError(const std::exception& exception) noexcept;

// Postpones pthread_cancel(3) for as long as it lives. A cancellation unwinds the stack, which
// would end the process at the first noexcept function.
class ScopedNoCancellation {
 public:
  ScopedNoCancellation() { pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before_); }
  ~ScopedNoCancellation() { pthread_setcancelstate(before_, nullptr); }
  ScopedNoCancellation(const ScopedNoCancellation&) = delete;
  ScopedNoCancellation& operator=(const ScopedNoCancellation&) = delete;

 private:
  int before_ = PTHREAD_CANCEL_ENABLE;
};

// Returns the status of `function()`, or its exception, as an error.
template <class Function>
holdfast_error* CallForError(const Function& function) noexcept {
  const ScopedNoCancellation no_cancellation;
  try {
    return ToError(function());
  } catch (const std::exception& exception) {
    return ToError(exception);
  }
}

}  // namespace holdfast::c

#endif  // HOLDFAST_BINDINGS_C_ERRORS_H_
