// The library's verdict on a lock, in words and as an exit code.
#ifndef HOLDFAST_CLI_VERDICT_H_
#define HOLDFAST_CLI_VERDICT_H_

#include <string>

#include "holdfast/nodes.h"
#include "holdfast/verdict.h"

namespace holdfast::cli {

// Returns "held by host:12 on 5 of 5 nodes, 8.2 s left".
std::string SummaryOf(const Inspection& inspection);

// If this returns false, nobody can take the lock now.
bool QuorumVotes(const Inspection& inspection);

// Returns whether a holder or another program has the lock.
bool IsTaken(const LockVerdict& lock);

// Returns the owner, or "somebody without a name".
std::string HolderText(const std::string& owner);

// Returns why nobody holds a lock that has keys, or which foreign key it has; may be empty.
std::string NoteOf(const LockVerdict& lock);

// Returns why a node does not vote, or which foreign key it has; may be empty.
std::string NoteOf(const NodeView& view);

// Returns "free", "held" and so on.
const char* StateName(LockVerdict::State state);

// Returns kExitOk if a quorum of nodes says whether it has a key, and otherwise why it does not.
int ExitCodeOf(const Inspection& inspection);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_VERDICT_H_
