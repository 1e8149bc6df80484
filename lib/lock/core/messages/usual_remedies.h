// What users can do about the problems that keep a node from voting.
#ifndef HOLDFAST_LOCK_CORE_MESSAGES_USUAL_REMEDIES_H_
#define HOLDFAST_LOCK_CORE_MESSAGES_USUAL_REMEDIES_H_

#include "holdfast/options.h"
#include "redis/core/auth.h"

namespace holdfast::core {

// Returns `problem` with the remedies that follow from its kind, unless it has remedies already.
NodeProblem WithUsualRemedies(NodeProblem problem, SettingStyle style);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_MESSAGES_USUAL_REMEDIES_H_
