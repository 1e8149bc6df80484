// Locks and their holders as text, as JSON and as exit codes.
#ifndef HOLDFAST_CLI_COMMON_LOCK_TEXT_H_
#define HOLDFAST_CLI_COMMON_LOCK_TEXT_H_

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/statusor.h"
#include "base/remedies.h"
#include "holdfast/nodes.h"
#include "holdfast/sync/client.h"
#include "holdfast/verdict.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {

// Returns "held by host:12 on 5 of 5 nodes, 8.2 s left".
std::string SummaryOf(const Inspection& inspection);

// If this returns false, nobody can take the lock now.
bool QuorumVotes(const Inspection& inspection);

// Returns whether a holder or another program has the lock.
bool IsTaken(const LockVerdict& lock);

// Returns the owner, or "somebody without a name".
std::string HolderText(const std::string& owner);

// Returns the name for a command that may be pasted into a shell, or "NAME" if it needs quotes.
std::string NameForShell(const std::string& name);

// Returns why nobody holds a lock that has keys, which foreign key it has, or which lock a takeover
// lock belongs to; may be empty.
std::string NoteOf(const LockVerdict& lock);

// Returns why a node does not vote, or which foreign key it has; may be empty.
std::string ReasonOf(const NodeView& view);

// Returns what to do about the nodes that do not vote.
core::Remedies RemediesOf(const Inspection& inspection);

// Returns "free", "held" and so on.
const char* StateName(LockVerdict::State state);

// Returns kExitOk if a quorum of nodes says whether it has a key, and otherwise why it does not.
int ExitCodeOf(const Inspection& inspection);

// Returns the first few owners: "alice, bob and 3 more".
std::string OwnersText(const LockVerdict& lock);

// Returns a line for each holder. Empty if there is none.
std::string HoldersTable(const LockVerdict& lock, const std::string& indent);

// Adds `mode`, `holders`, `max_holders` and `leases`, and `kept_until` if the lock is kept.
void AddHoldersToJson(const LockVerdict& lock, nlohmann::ordered_json& json);

// Adds PATTERN, which selects locks by their names.
void AddPattern(CLI::App& app, std::string& pattern);

// The headings of LockRow().
std::vector<std::string> LockHeadings();
std::vector<std::string> LockRow(const LockVerdict& lock);

nlohmann::ordered_json LockAsJson(const LockVerdict& lock);

// Return "2026-12-24 03:00:12" in the local zone, and "2026-12-24T02:00:12Z".
std::string LocalTimeText(std::chrono::system_clock::time_point time);
std::string JsonTimeText(std::chrono::system_clock::time_point time);

// Returns ", kept until 2026-12-24 03:00:12", or "" if the lock is not kept.
std::string KeptClause(const LockVerdict& lock);

// Returns ", in use by the worker bob", or "" if no worker is known to have taken the lock over.
std::string WorkerClause(const LockVerdict& lock);

// Returns a line without its end if the nodes did not tell whether there is a worker, or else "".
std::string UnknownWorkerNote(const LockVerdict& lock);

// Adds `worker` and `worker_unknown` if the lock is kept.
void AddWorkerToJson(const LockVerdict& lock, nlohmann::ordered_json& json);

// Returns the local time of the grant, or "-" if it is not known.
std::string SinceText(const LockVerdict& lock);

// Returns "8.2 s" or "never ends".
std::string LeftText(const LockVerdict& lock);

// Passes each page of locks to `take`, until `take` returns false. Returns the last page.
absl::StatusOr<LockPage> SurveyLocks(const BlockingClient& client, const std::string& pattern,
                                     const std::function<bool(std::vector<LockVerdict>)>& take);

// Returns the pause after a survey that began at `start`: `usual`, or longer where there are so
// many locks that the nodes would have little time for others.
std::chrono::milliseconds PauseAfter(std::chrono::steady_clock::time_point start,
                                     std::chrono::milliseconds usual);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_LOCK_TEXT_H_
