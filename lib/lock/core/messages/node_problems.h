// Explains to users why Admission does not let a node vote.
#ifndef HOLDFAST_LOCK_CORE_MESSAGES_NODE_PROBLEMS_H_
#define HOLDFAST_LOCK_CORE_MESSAGES_NODE_PROBLEMS_H_

#include <cstddef>

#include "base/remedies.h"
#include "lock/core/admission/admission.h"

namespace holdfast::core {

// Returns why a connected node does not vote, apart from risks.
NodeProblem ProblemOfAdmission(const Admission& admission, int node, TimePoint now);

// Explains why no locks are granted yet: all servers look new, and so are in their first
// quarantine. `nodes` is the number of servers, and `wait` is the remaining time.
Explanation ExplainFirstQuarantine(std::size_t nodes, milliseconds wait, bool advises_init,
                                   SettingStyle style);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_MESSAGES_NODE_PROBLEMS_H_
