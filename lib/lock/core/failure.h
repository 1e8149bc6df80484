// Creates the absl::Status errors of locks. Their payload is a Failure (holdfast/errors.h).
#ifndef HOLDFAST_LOCK_CORE_FAILURE_H_
#define HOLDFAST_LOCK_CORE_FAILURE_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "holdfast/errors.h"

namespace holdfast::core {

// Ends the message of a failure that has `may_stay_taken`.
inline constexpr char kMayStayTakenText[] =
    ". The servers have not confirmed the release of this call's lock, so it may stay taken for "
    "its whole kept time: if `holdfast inspect` still shows this caller, use `holdfast break`";

// Returns the caller's position in the queue, to be appended to the summary: ", number 3 of 5 in
// the queue". Empty if the caller was not queued.
std::string QueuePositionText(const Failure& failure);

// Returns an error whose code follows from the kind of `failure`; for kOther it is
// kPermissionDenied. The message is "<name>: <summary><position> (<node> <vote>: <reason>; ...)".
// It also describes `kept_until` and `may_stay_taken`. It omits pending votes, and has no
// unprintable characters.
absl::Status MakeFailure(std::string_view name, Failure failure);

// A server that Holdfast has never used may not vote at first: it is in quarantine. Returns the
// text that explains this wait if one of `votes` has it as its reason, or else "". All new servers
// have the same text, so messages show it only once.
std::string NewServerQuarantineReason(const std::vector<NodeVote>& votes);

// Whether the call has failed because the servers look new. MakeFailure() then makes their reason
// the summary, so that messages need not repeat it for each node.
bool IsFirstWait(const Failure& failure);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_FAILURE_H_
