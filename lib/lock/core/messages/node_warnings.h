// Explains to users the risks of a node's setup.
#ifndef HOLDFAST_LOCK_CORE_MESSAGES_NODE_WARNINGS_H_
#define HOLDFAST_LOCK_CORE_MESSAGES_NODE_WARNINGS_H_

#include <optional>
#include <string>

#include "base/remedies.h"
#include "lock/core/admission/admission.h"

namespace holdfast::core {

// Returns why a node in the state kRisky grants no locks.
NodeProblem ProblemOfRisks(const Admission& admission, int node);

// Whether a warning includes the one that NeedsFailoverDecision() stands for.
enum class WarningDetail { kFull, kWithoutFailover };
// Returns the problems that do not keep the node from voting, or an empty text.
std::string WarningText(const Admission& admission, int node,
                        WarningDetail detail = WarningDetail::kFull);
// Returns the sentences in the node's full WarningText() that say what to do.
Remedies RemediesForWarnings(const Admission& admission, int node);
// Returns a warning if other clients use other key prefixes on the node, and this client's prefix
// is only a default. Otherwise returns an empty text.
std::string PrefixWarning(const Admission& admission, int node);

// Whether the replica watch protects the node's locks, unless the user has turned it off.
bool IsWatchPossible(const Admission& admission, int node);
// Whether the warning "fail-over" applies to the node, and trusting failovers would end it.
bool NeedsFailoverDecision(const Admission& admission, int node);
// Returns for how long the node's master could still accept writes after a failover has replaced
// it. Returns nullopt if the node is not connected, or if nothing suggests that it has a replica.
std::optional<milliseconds> ExpectedOverlap(const Admission& admission, int node);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_MESSAGES_NODE_WARNINGS_H_
