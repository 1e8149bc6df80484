// Decides who holds a lock from the views of all nodes.
#ifndef HOLDFAST_CLI_VERDICT_H_
#define HOLDFAST_CLI_VERDICT_H_

#include <chrono>
#include <optional>
#include <string>

#include "cli/holders.h"
#include "holdfast/nodes.h"

namespace holdfast::cli {

struct Verdict {
  enum class State { kFree, kHeld, kForeign, kSplit, kUnknown };
  State state = State::kUnknown;
  std::string summary = {};  // For people: "held by host:12 on 5 of 5 nodes, 8.2 s left".
  std::string holder = {};   // For kHeld.
  // For kHeld and kForeign, the time until a quorum is free. Absent if the lock never expires.
  std::optional<std::chrono::milliseconds> remaining = {};
  bool quorum_votes = false;  // If false, nobody can take the lock now.
  Holders holders = {};       // For kHeld, if readers or permits hold the lock.
};

Verdict Judge(const Inspection& inspection);

// Returns why a node does not vote, or which foreign key it has; may be empty.
std::string NoteOf(const NodeView& view);

// Returns "free", "held" and so on.
const char* StateName(Verdict::State state);

// Returns kExitOk if the nodes tell the state of the lock, and otherwise why they do not.
int ExitCodeOf(const Verdict& verdict, const Inspection& inspection);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_VERDICT_H_
