// Reports to GetOrCompute that its computation has thrown an exception. Not for direct use.
#ifndef HOLDFAST_DETAIL_THROWN_H_
#define HOLDFAST_DETAIL_THROWN_H_

#include <exception>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/standard.h"

namespace holdfast::detail {

// Stands for the exception of a computation. Its code is kCancelled, which is never shared.
absl::Status ThrownError(const std::exception_ptr& thrown = nullptr);
bool IsThrown(const absl::Status& status);

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_THROWN_H_
