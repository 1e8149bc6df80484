// The Lua scripts that run on the nodes: the text of the .lua files in lib/scripts, embedded at
// build time. Most have a second version for servers that evict keys: Script::wrapped.
#ifndef HOLDFAST_SCRIPTS_SCRIPTS_H_
#define HOLDFAST_SCRIPTS_SCRIPTS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "redis/core/script_call.h"

namespace holdfast::core {

extern const Script kAcquireScript;
extern const Script kAcquireAllScript;  // Takes several locks together.
extern const Script kReleaseScript;
extern const Script kExtendScript;
extern const Script kFinishScript;        // Lets a kept lock expire at its kept time.
extern const Script kSurvivalScript;      // Reads what would preserve a kept lock in a crash.
extern const Script kSetOwnerScript;      // Replaces the owner's name in a held lock.
extern const Script kRepairScript;        // Restores a held lock on a node that lacks it.
extern const Script kInspectScript;       // Reads the state of a lock.
extern const Script kFinaliseScript;      // Raises fencing counters to the holder's token.
extern const Script kAdmitScript;         // Checks whether a node may vote for this client.
extern const Script kOpenScript;          // Lets a node vote after its quarantine.
extern const Script kWatchScript;         // Checks that a master still hears its replicas.
extern const Script kWaiveScript;         // Ends the quarantine of a disposable server.
extern const Script kFireScript;          // Checks or records the start of a scheduled run.
extern const Script kWithdrawScript;      // Removes the record of a run that did not start.
extern const Script kEndedScript;         // Records how a run ended.
extern const Script kJobScript;           // Reads or updates the stored state of a job.
extern const Script kHeartbeatScript;     // Reads and writes the schedulers' heartbeats.
extern const Script kWaitScript;          // Takes a lock, or joins its queue.
extern const Script kLeaveScript;         // Leaves a queue, and hands the lock to the next waiter.
extern const Script kPresentScript;       // Shows that a waiting client is still alive.
extern const Script kShareAcquireScript;  // Takes a read lock or a permit.
extern const Script kShareExtendScript;   // Extends a read lock or a permit.
extern const Script kShareReleaseScript;  // Releases a read lock or a permit.
extern const Script kShareResizeScript;   // Sets a semaphore's number of permits.
extern const Script kWantScript;          // Blocks new readers while a writer waits.
extern const Script kFencedSetScript;     // Writes a key unless a newer fencing token has.
extern const Script kScanScript;          // Finds one page of keys.
extern const Script kListScript;          // Reads the state of many locks.
extern const Script kBreakScript;         // Frees a lock by force.
extern const Script kPurgeScript;         // Deletes the keys that outlast a lock.
extern const Script kMeasureGuardScript;  // Estimates the memory that shadows take.
// Only returns 1. Its text contains a hash of all scripts above, and it is loaded last. So if a
// server has it, the handshake need not load scripts (docs/internals/locks.md, Loading scripts).
extern const Script kReceiptScript;

// The key of a node's guard: a hash with metadata that says whether the node may grant locks
// (docs/internals/locks.md, Admission).
inline constexpr std::string_view kGuardKey = "holdfast:guard";

// Returns the key of a node's guard, the metadata that says whether it may grant locks. `tag` is
// the node's Redis Cluster hash tag, or empty outside a cluster.
inline std::string GuardKeyOf(std::string_view tag) { return std::string(tag).append(kGuardKey); }

extern const unsigned kBucketsOfNewTable;  // Its value comes from eviction/parts/new_table.lua.

// Fencing counters stay below this bound, because Lua's numbers are exact only up to it.
inline constexpr std::int64_t kFenceCounterBound = std::int64_t{1} << 53;
inline bool IsValidFenceCounter(std::int64_t value) {
  return value >= 0 && value < kFenceCounterBound;
}

// The reason in a node's kError vote if its reply cannot be parsed.
inline constexpr char kUnparsableReplyReason[] = "an answer of unknown form";

}  // namespace holdfast::core

#endif  // HOLDFAST_SCRIPTS_SCRIPTS_H_
