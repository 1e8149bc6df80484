// Splits commands whose keys are in several slots of a cluster, and joins the replies to the parts.
// The parts are executed one by one: together they are not atomic.
#ifndef HOLDFAST_REDIS_CORE_CLUSTER_MULTI_KEY_H_
#define HOLDFAST_REDIS_CORE_CLUSTER_MULTI_KEY_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/reply.h"
#include "redis/core/reply.h"

namespace holdfast::core {

struct SplitCommand {
  enum class Join { kArray, kSum, kOk };

  struct Part {
    std::uint16_t slot = 0;
    std::vector<std::string_view> words = {};  // Views of the whole command's words.
    // The indices of these keys among those of the whole command.
    std::vector<std::size_t> positions = {};
  };

  Join join = Join::kArray;
  std::string name = {};  // The whole command's first word.
  std::size_t keys = 0;
  std::vector<Part> parts = {};  // In the order of their first keys; at least two.
};

// Splits MGET, MSET, DEL, UNLINK, EXISTS and TOUCH if their keys are in different slots; nullopt
// for all other commands. Of a key that is given twice to MSET, the last value counts.
std::optional<SplitCommand> Split(std::span<const std::string_view> words);

// Whether `reply` is a possible reply to this part. If not, the node violates the protocol.
bool IsReplyTo(const SplitCommand& split, std::size_t part, const holdfast::Reply& reply);

// The reply to the whole command, from the replies to all its parts in their order: for MGET an
// array in the order of the keys, for MSET OK, for the others a sum. If a part was refused: the
// first error, with the number of refused parts.
Reply JoinReplies(const SplitCommand& split, const std::vector<holdfast::Reply>& replies);

}  // namespace holdfast::core

#endif  // HOLDFAST_REDIS_CORE_CLUSTER_MULTI_KEY_H_
