// Sends several requests as one transaction, and gives each the replies that it would get alone.
#ifndef HOLDFAST_REDIS_CLUSTER_JOINED_COMMANDS_H_
#define HOLDFAST_REDIS_CLUSTER_JOINED_COMMANDS_H_

#include <cstddef>
#include <optional>
#include <string>

#include "redis/wire/router.h"
#include "redis/wire/session.h"

namespace holdfast::cluster {

class JoinedCommands {
 public:
  // `session` is the one that will send the unit, or null if there is none yet.
  explicit JoinedCommands(const wire::Session* session);

  // A request that is a transaction itself loses its own MULTI and EXEC.
  void Add(const wire::Request& request);

  // Returns the unit, which has the earliest deadline of the requests, and no callback yet.
  wire::CommandBatch Unit() &&;

 private:
  const wire::Session* const session_;
  wire::CommandBatch unit_;
  wire::KeyList deleted_;   // The `deleted_first` of all requests.
  std::string script_key_;  // A key of a script that follows another request.
  std::size_t parts_ = 0;   // Of the reply to EXEC.
};

class JoinedReplies {
 public:
  // `replies` must outlive this object.
  explicit JoinedReplies(const wire::Replies& replies) : replies_(replies) {}

  // If this is true, nothing else may be called.
  bool is_malformed() const;

  bool was_executed() const { return !replies_.back().is_error(); }
  // Without MULTI, the node has answered the commands one by one.
  bool was_aborted() const { return !replies_.front().is_error() && !was_executed(); }

  // Whether the node will never allow transactions to this client.
  bool is_forbidden() const;
  // Whether the transaction was aborted for a reason that has nothing to do with the cluster.
  bool has_rejected_command() const;

  // Returns the replies to each request, in the order in which they were added. Returns nullopt if
  // the transaction was aborted, and the node has not redirected that request itself.
  std::optional<wire::Replies> Next(const wire::Request& request);

 private:
  const wire::Replies& replies_;
  std::size_t taken_ = 0;  // Commands between MULTI and EXEC.
};

}  // namespace holdfast::cluster

#endif  // HOLDFAST_REDIS_CLUSTER_JOINED_COMMANDS_H_
