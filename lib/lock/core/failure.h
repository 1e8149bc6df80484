// Creates the absl::Status errors of locks. Their payload is a Failure (holdfast/errors.h).
#ifndef HOLDFAST_LOCK_CORE_FAILURE_H_
#define HOLDFAST_LOCK_CORE_FAILURE_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/remedies.h"
#include "holdfast/errors.h"

namespace holdfast::core {

// Ends the message of a failure that has `may_stay_taken`.
inline constexpr char kMayStayTakenText[] =
    ". The servers have not confirmed the release of this call's lock, so it may stay taken for "
    "its whole kept time: if `holdfast inspect` still shows this caller, use `holdfast break`";

// Why the calls of a client that has shut down fail, and why its nodes are down.
inline constexpr char kClosedByUser[] = "the client was closed";

// The remedy for a lock that was lost while its holder worked.
inline constexpr char kCheckWorkAfterLoss[] =
    "Check the work that relied on this lock, because another client may have acquired it";

// Returns the caller's position in the queue, to be appended to the summary: ", and this call is
// number 3 of 5 in the queue". Empty if the caller was not queued.
std::string QueuePositionText(const Failure& failure);

absl::StatusCode CodeOf(Failure::Kind kind);

// Returns an error whose code follows from the kind of `failure`; for kOther it is
// kPermissionDenied. The message is "<name>: <summary><position> (<node> <vote>: <reason>; ...)".
// It also describes `kept_until` and `may_stay_taken`, and ends with the nodes' remedies. It omits
// pending votes, and has no unprintable characters.
absl::Status MakeFailure(std::string_view name, Failure failure);

// A server that Holdfast has never used may not vote at first: it is in quarantine. Returns the
// explanation of this wait if one of `votes` has it as its reason, or else no problem. All new
// servers have the same explanation, so messages show it only once.
Explanation ExplainFirstWait(const std::vector<NodeVote>& votes);

// Returns the remedies of all `votes`, each only once.
Remedies RemediesOf(const std::vector<NodeVote>& votes);

// Whether the call has failed because the servers look new. MakeFailure() then makes their reason
// the summary, so that messages need not repeat it for each node.
bool IsFirstWait(const Failure& failure);

// Returns the line that logs and the program show for Observer::OnQueueUnavailable.
std::string QueueUnavailableText(std::string_view node, std::string_view why);

// Returns " (<node> <vote>: <reason>; …)", or "" if there is no vote to show.
std::string VotesText(const Failure& failure);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_FAILURE_H_
