// The Lua scripts that run on the nodes: the text of lib/lock/core/scripts/*.lua, embedded at build
// time.
#ifndef HOLDFAST_LOCK_CORE_SCRIPTS_SCRIPTS_H_
#define HOLDFAST_LOCK_CORE_SCRIPTS_SCRIPTS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "redis/core/script_call.h"

namespace holdfast::core {

extern const Script kAcquireScript;
extern const Script kAcquireAllScript;
extern const Script kReleaseScript;
extern const Script kExtendScript;
extern const Script kRepairScript;
extern const Script kInspectScript;
extern const Script kFinaliseScript;
extern const Script kAdmitScript;
extern const Script kOpenScript;
extern const Script kExamineScript;
extern const Script kFireScript;
extern const Script kWithdrawScript;
extern const Script kEndedScript;
extern const Script kJobScript;
extern const Script kHeartbeatScript;
extern const Script kWaitScript;
extern const Script kLeaveScript;
extern const Script kPresentScript;
extern const Script kShareAcquireScript;
extern const Script kShareExtendScript;
extern const Script kShareReleaseScript;
extern const Script kShareResizeScript;
extern const Script kWantScript;
extern const Script kFencedSetScript;
extern const Script kScanScript;
extern const Script kListScript;
extern const Script kBreakScript;
extern const Script kPurgeScript;
// Only returns 1. Its text contains a hash of all scripts above, and it is loaded last. So if a
// server has it, the handshake need not load scripts (docs/internals/locks.md, Loading scripts).
extern const Script kReceiptScript;

// Shows by its presence in the script cache that a server has been used: every client that can take
// locks loads it, and none runs it. Its text must never change (rule 14).
inline constexpr Script kMarkerScript = {"marker", "311a81292bb0d1fa1ec3a0954ca8bbf56e6fcd54",
                                         "return 'holdfast'"};

// The key of a node's guard: a hash with metadata that says whether the node may grant locks
// (docs/internals/locks.md, Admission).
inline constexpr std::string_view kGuardKey = "holdfast:guard";

// Returns the key of the guard on a node whose keys start with the hash tag `tag`. The tag is empty
// unless the node is a seat, which is a hash slot of a cluster.
inline std::string GuardKeyOf(std::string_view tag) { return std::string(tag).append(kGuardKey); }

// Fencing counters stay below this bound, because Lua's numbers are exact only up to it.
inline constexpr std::int64_t kCounterBound = std::int64_t{1} << 53;
inline bool IsCounter(std::int64_t value) { return value >= 0 && value < kCounterBound; }

// The reason in a node's kError vote if its reply cannot be parsed.
inline constexpr char kUnknownAnswer[] = "an answer of unknown form";

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_SCRIPTS_SCRIPTS_H_
