// Writes the keys and arguments of all script calls. The comment at the top of each Lua script
// lists them. Two of them recur: the guard is the key with a node's metadata, and the pass is what
// the guard gave this client on admission. A node grants no lock without the current pass.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_ARGUMENTS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_ARGUMENTS_H_

#include <cstdint>
#include <span>

#include "lock/core/engine/records.h"
#include "lock/core/nodes/node_table.h"
#include "redis/core/script_call.h"

namespace holdfast::core {

// While a lock has a queue, clients that poll would never find it free. So once in each interval of
// kPausePeriodUs, a release may pause the queue, and leave the lock free for kPollerPause.
inline constexpr milliseconds kPollerPause{300};
inline constexpr std::int64_t kPausePeriodUs = 9'000'000;

// The requests that are sent together in one script call.
using RoundsInCall = std::span<const Round* const>;

// Each of these writes a whole call to the node `to`. requests.cc pairs them with their scripts.
void WriteAcquire(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteYieldingAcquire(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteAcquireOrQueue(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteExtend(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteSetOwner(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteFinish(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteFinaliseFence(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteRelease(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteLeaveQueue(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteSurvivalCheck(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteWaiterPresence(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteCallToBlockReaders(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteCheckOrRecordRun(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteRunRecordRemoval(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteRunOutcome(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteSharedLockArguments(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteSharedLockRelease(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteRepair(RoundsInCall rounds, const Recipient& to, ScriptCall& call);
void WriteQuery(RoundsInCall rounds, const Recipient& to, ScriptCall& call);

// For an attempt or an extension, writes the two arguments that differ between nodes, in place of
// any written before. One is the deadline by the node's clock. The other lets the node verify this
// client: the node's pass, or the ID of the client's configuration. A release has neither.
void WriteNodeArguments(const Round& round, const Recipient& to, ScriptCall& call);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_ARGUMENTS_H_
