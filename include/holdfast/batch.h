// A list of Redis commands for a pipeline or a transaction.
#ifndef HOLDFAST_BATCH_H_
#define HOLDFAST_BATCH_H_

#include <concepts>
#include <cstddef>
#include <utility>
#include <vector>

#include "holdfast/command.h"

namespace holdfast {

// A list of commands for `Redis::Pipeline` or `Redis::Transaction`. The commands are executed in
// the order in which they were added. On a cluster, that holds for the commands of each slot (see
// `Redis`). An empty batch is allowed, and gives an empty list of
// replies.
//
//   redis.Transaction(Batch().Add({"DECR", "stock"}).Add({"RPUSH", "orders", order}), …)
class Batch {
 public:
  // Makes an empty batch, which you can fill with Add.
  Batch() = default;

  // Makes a batch from a vector of commands. The constructor is a template only to keep the
  // compiler from mistaking one command in braces, such as `{"GET", key}`, for a list of commands.
  template <std::same_as<std::vector<Command>> Commands>
  Batch(Commands commands)  // NOLINT(google-explicit-constructor)
      : commands_(std::move(commands)) {}

  // Appends a command, and returns this batch so that calls can be chained.
  Batch& Add(Command command) & {
    commands_.push_back(std::move(command));
    return *this;
  }

  // Appends a command to a temporary batch, as in `Batch().Add({"GET", key})`.
  Batch&& Add(Command command) && { return std::move(Add(std::move(command))); }

  // Returns the number of commands in the batch.
  std::size_t size() const { return commands_.size(); }

  // Returns whether the batch has no commands.
  bool empty() const { return commands_.empty(); }

  // Returns the commands in the order in which they were added.
  const std::vector<Command>& commands() const& { return commands_; }

  // Moves the commands out of a batch that is no longer needed.
  std::vector<Command> commands() && { return std::move(commands_); }

 private:
  std::vector<Command> commands_;
};

}  // namespace holdfast

#endif  // HOLDFAST_BATCH_H_
