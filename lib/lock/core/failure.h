// Makes the errors that holdfast/errors.h describes.
#ifndef HOLDFAST_LOCK_CORE_FAILURE_H_
#define HOLDFAST_LOCK_CORE_FAILURE_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "holdfast/errors.h"

namespace holdfast::core {

// Returns the caller's place in the queue, to be put behind the summary: ", number 3 of 5 in the
// queue". Empty without one.
std::string QueueText(const Failure& failure);

// The code follows from the kind; for kOther it is kPermissionDenied. The message is
// "<name>: <summary><place> (<node> <vote>: <reason>; …)" without the votes still pending, and with
// nothing unprintable in it.
absl::Status MakeFailure(std::string_view name, const Failure& failure);

// Returns the reason that the votes share during the servers' first wait, or else an empty text.
// Messages show it only once.
std::string FirstWaitIn(const std::vector<NodeVote>& votes);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_FAILURE_H_
