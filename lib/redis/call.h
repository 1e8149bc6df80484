// Turns calls of the public API into requests, and replies into results.
#ifndef HOLDFAST_REDIS_CALL_H_
#define HOLDFAST_REDIS_CALL_H_

#include <cstddef>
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

// These do the work of the members of Redis with the same names, and may be called from any thread.
// `deleted_first` is described in wire::CommandBatch. For a pipeline, it is empty or has one key
// for each command. `parts` multiplies the limits of each reply.
void Execute(const Redis& client, Command command, Completion<absl::StatusOr<Reply>> done,
             wire::KeyList deleted_first = {});
void Pipeline(const Redis& client, Batch batch, Completion<std::vector<absl::StatusOr<Reply>>> done,
              wire::KeyList deleted_first = {}, std::size_t parts = 1);
void Transaction(const Redis& client, Batch batch,
                 Completion<absl::StatusOr<std::vector<Reply>>> done,
                 wire::KeyList deleted_first = {});

// Returns the callback for a request with one command. It passes the result to `done` outside of
// the library's work, so `done` may be code of the user.
wire::ReplyCallback ForOneReply(const RedisState& state, Completion<absl::StatusOr<Reply>> done);

// Adds the batch's commands to the request, between MULTI and EXEC.
absl::Status AddTransaction(const RedisState& state, Batch batch, wire::Request& request);

// Reads the replies to a transaction, and returns the reply to EXEC; nullopt if a watched key had
// changed.
absl::StatusOr<std::optional<std::vector<Reply>>> ReadTransaction(const wire::Replies& replies);

}  // namespace holdfast::detail

#endif  // HOLDFAST_REDIS_CALL_H_
