// Functions of users that may end after the call that starts them. Not for direct use.
#ifndef HOLDFAST_DETAIL_ASYNC_CALL_H_
#define HOLDFAST_DETAIL_ASYNC_CALL_H_

#include <exception>

#include "asio/any_io_executor.hpp"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/completion.h"

namespace holdfast::detail {

// What a function has returned, or thrown.
struct CallEnd {
  absl::Status status = {};
  std::exception_ptr error = {};
};

// Is called on `strand`, and calls `done` there. The function and `argument` live until then.
template <class Argument>
using AsyncCall = absl::AnyInvocable<void(const asio::any_io_executor& strand,
                                          const Argument& argument, Completion<CallEnd> done)>;

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_ASYNC_CALL_H_
