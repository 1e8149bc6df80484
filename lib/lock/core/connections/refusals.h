// Completes a server's refusal of a command or a key with what the server leaves out: which one.
#ifndef HOLDFAST_LOCK_CORE_CONNECTIONS_REFUSALS_H_
#define HOLDFAST_LOCK_CORE_CONNECTIONS_REFUSALS_H_

#include <string_view>

#include "redis/core/auth.h"
#include "redis/core/script_call.h"

namespace holdfast::core {

// Returns the problem to report if `error_reply` says that the server lacks a Redis command.
// `script` is the one that has failed, or null for the reply to another command.
NodeProblem MissingCommandProblem(std::string_view error_reply, const Script* script);

// As ProblemOf(), for the reply to a script. The reason names a command that the server lacks, and
// what the ACL must allow. `hash_tag` is that of the node's keys, or empty.
NodeProblem ProblemOfScript(std::string_view error_reply, const Script& script,
                            std::string_view hash_tag, std::string_view key_prefix);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_CONNECTIONS_REFUSALS_H_
