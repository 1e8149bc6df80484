// Turns calls of the public API into requests, and replies into results.
#ifndef HOLDFAST_REDIS_CALL_H_
#define HOLDFAST_REDIS_CALL_H_

#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/batch.h"
#include "holdfast/command.h"
#include "holdfast/reply.h"
#include "redis/state.h"
#include "redis/wire/router.h"

namespace holdfast::detail {

// OK if the command may be sent on the client's shared connection.
absl::Status CheckCommand(const RedisState& state, const Command& command);

// The batch's commands between MULTI and EXEC.
absl::StatusOr<wire::Request> MakeTransaction(const RedisState& state, Batch batch);

// Reads the replies to a transaction, and returns the reply to EXEC; nullopt if a watched key had
// changed.
absl::StatusOr<std::optional<std::vector<Reply>>> ReadTransaction(const wire::Replies& replies);

}  // namespace holdfast::detail

#endif  // HOLDFAST_REDIS_CALL_H_
