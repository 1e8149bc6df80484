#include "redis/call.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "base/status.h"
#include "redis/core/cluster/command_table.h"
#include "redis/core/errors.h"

namespace holdfast::detail {
namespace {

absl::Status CheckWords(const Command& command) {
  if (command.empty()) return absl::InvalidArgumentError("an empty command");
  const std::string_view words[] = {command.word(0), command.word(1)};
  const std::string refused =
      core::RefusedOnSharedConnection(std::span(words, std::min<std::size_t>(command.size(), 2)));
  return refused.empty() ? absl::OkStatus() : absl::InvalidArgumentError(refused);
}

// A user without the right to MULTI may have the right to the other commands.
bool ExecutedWithoutMulti(const wire::Replies& replies) {
  if (!replies.front().is_error()) return false;
  return !std::ranges::all_of(replies, [](const Reply& reply) { return reply.is_error(); });
}

}  // namespace

absl::Status CheckCommand(const RedisState& state, const Command& command) {
  const absl::Status status = state.CheckProcess();
  return status.ok() ? CheckWords(command) : status;
}

absl::StatusOr<wire::Request> MakeTransaction(const RedisState& state, Batch batch) {
  absl::Status status = state.CheckProcess();
  wire::Request request;
  request.deadline = state.Deadline();
  request.commands.push_back(Command("MULTI"));
  for (Command& command : std::move(batch).commands()) {
    if (status.ok()) status = CheckWords(command);
    request.commands.push_back(std::move(command));
  }
  request.commands.push_back(Command("EXEC"));
  if (!status.ok()) return status;
  return request;
}

absl::StatusOr<std::optional<std::vector<Reply>>> ReadTransaction(const wire::Replies& replies) {
  if (ExecutedWithoutMulti(replies)) {
    return MayBeExecuted(replies.front().status().code(),
                         "the server refused MULTI, and executed what followed one by one: " +
                             std::string(replies.front().status().message()));
  }
  // EXEC only reports that a command was refused. The reply to that command has the reason.
  for (const Reply& reply : replies) {
    if (!reply.is_error()) continue;
    const absl::Status error = reply.status();
    return core::Reworded(error, absl::StatusCode::kAborted,
                          "transaction: nothing was executed: " + std::string(error.message()));
  }
  if (replies.back().is_nil()) return std::nullopt;
  return std::vector<Reply>(replies.back().begin(), replies.back().end());
}

}  // namespace holdfast::detail
