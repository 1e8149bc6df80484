#include "lock/core/nodes/one_slot.h"

#include <string>

#include "lock/core/nodes/seats.h"
#include "redis/core/auth.h"

namespace holdfast::core {

// Redis and most services have an error code for this; other proxies only say "keys must be in same
// slot".
bool IsCrossSlot(std::string_view error_reply) {
  return error_reply.starts_with("CROSSSLOT") || error_reply.find("same slot") != error_reply.npos;
}

// The slots are a third of the key space apart, because some services only check whether the keys
// are on different servers.
void AskForOneSlot(Pipeline& pipeline, Tag tag, TimePoint deadline) {
  std::string keys[kWitnesses];
  for (int i = 0; i < kWitnesses; ++i) keys[i] = "holdfast:" + std::string(kWitnessTags[i]);
  PushCommand(pipeline, tag, deadline, {"EVAL", "return 0", "3", keys[0], keys[1], keys[2]});
}

}  // namespace holdfast::core
