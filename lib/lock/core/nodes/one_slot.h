// Support for services that spread their keys over several servers behind one address, and want all
// keys of a script in one hash slot (docs/protocol.md, One slot).
#ifndef HOLDFAST_LOCK_CORE_NODES_ONE_SLOT_H_
#define HOLDFAST_LOCK_CORE_NODES_ONE_SLOT_H_

#include <string_view>

#include "base/time.h"
#include "redis/core/pipeline.h"
#include "redis/core/reply.h"

namespace holdfast::core {

// The hash tag of all keys on such a service. It is the same for all clients.
inline constexpr std::string_view kOneSlotTag = "{holdfast}";

// Whether an error reply says that the keys of a script are in too many slots.
bool IsCrossSlot(std::string_view error_reply);

// Sends a script that does nothing, with keys in three slots. Only an IsCrossSlot() error matters
// as an answer.
void AskForOneSlot(Pipeline& pipeline, Tag tag, TimePoint deadline);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_ONE_SLOT_H_
