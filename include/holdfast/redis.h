// An asynchronous client for any Redis command, on one server or on a cluster.
//
//   asio::io_context io;
//   absl::StatusOr<Redis> redis = Redis::Create(io.get_executor(), {.url = "redis://localhost"});
//   redis->Execute({"HGETALL", "user:1"}, [&](absl::StatusOr<Reply> user) {
//     if (user.ok()) …                          // user->As<std::map<std::string, std::string>>()
//     redis = absl::CancelledError();           // Destroys the last copy, which ends io.run().
//   });
//   io.run();
#ifndef HOLDFAST_REDIS_H_
#define HOLDFAST_REDIS_H_

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "asio/any_io_executor.hpp"
#include "holdfast/batch.h"
#include "holdfast/command.h"
#include "holdfast/detail/initiate.h"
#include "holdfast/redis_errors.h"
#include "holdfast/redis_options.h"
#include "holdfast/reply.h"
#include "holdfast/script.h"
#include "holdfast/subscription.h"

namespace holdfast {

namespace detail {
class RedisHandle;
class WatchHandle;
}  // namespace detail

class Redis;
struct RedisNode;
class Watch;

// An asynchronous client for ordinary commands to one Redis server or a cluster. Copies are cheap,
// and share the connections. The connections close when the last copy, Watch and Subscription have
// been destroyed, and unfinished commands then fail. Call Quit() to let them finish first.
//
// Connections: all copies share one connection to each server. Commands that you start in the same
//   turn of the executor are sent in order, in a single write. If a connection breaks, the commands
//   that were already sent fail at once with MayHaveBeenExecuted, because nobody knows whether they
//   were executed. Unsent commands wait for the next connection, each until its deadline. The
//   client never sends a command twice by itself.
//
// Clusters: a command goes to the server that has its keys, and follows redirections. If the keys
//   of MGET, MSET, DEL, EXISTS, UNLINK or TOUCH are in several slots, the command is split, and is
//   then not atomic. Other commands with keys in several slots fail with kInvalidArgument
//   (CROSSSLOT). A command without a key goes to any master. To send it to every server, use
//   Nodes().
//
// Errors: an error reply becomes a status, as holdfast/redis_errors.h describes. A call fails with
//   kInvalidArgument if its command is empty, or would change the state of the shared connection,
//   as SUBSCRIBE, MULTI, SELECT and AUTH do.
//
// Time: each operation ends within the command timeout, plus `offline_timeout` if that is set.
// Cancellation: no operation can be cancelled.
// Threads: any member may be called from any thread, and the executor may have many threads.
//   Handlers of Execute() that have no associated executor are called one after another, so a
//   handler that blocks holds up the client.
//
// The rules of `Client` (holdfast/client.h) on completion tokens, lifetime, fork(2) and gcc 12
// apply here too.
class Redis {
 public:
  // Checks the options, reads the TLS certificates, and starts to connect. It does not wait for the
  // connection. If you need to wait, send a PING.
  // Errors: kInvalidArgument names the invalid option.
  static absl::StatusOr<Redis> Create(asio::any_io_executor executor, RedisOptions options);

  // Sends one command, such as `{"GET", key}`, and returns its reply.
  // Signature: void(absl::StatusOr<Reply>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Reply>)) CompletionToken>
  auto Execute(Command command, CompletionToken&& completion_token) const;

  // Sends several commands without waiting for the replies in between. Each command gets its own
  // result, in the order of the batch.
  // Signature: void(std::vector<absl::StatusOr<Reply>>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(std::vector<absl::StatusOr<Reply>>)) CompletionToken>
  auto Pipeline(Batch batch, CompletionToken&& completion_token) const;

  // Executes a batch as a transaction (MULTI and EXEC). The server executes all of the commands or
  // none, with no commands of other clients in between.
  // Signature: void(absl::StatusOr<std::vector<Reply>>).
  // Results: Redis does not roll back. If one command fails during the execution, the others still
  //   take effect and the call succeeds, so check the status() of each reply.
  // Errors: kAborted if the server rejected a command before the execution, and so executed none.
  //   MayHaveBeenExecuted if the ACL does not allow MULTI, because the server then executes the
  //   commands one by one, without a transaction.
  // Limits: on a cluster, all keys must be in one slot.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<Reply>>)) CompletionToken>
  auto Transaction(Batch batch, CompletionToken&& completion_token) const;

  // Sends WATCH on a separate connection, and returns a Watch whose transaction is executed only if
  // the keys have not changed.
  // Signature: void(absl::StatusOr<Watch>).
  // Limits: on a cluster, all keys must be in one slot.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Watch>)) CompletionToken>
  auto WatchKeys(Arguments keys, CompletionToken&& completion_token) const;

  // Runs a Lua script, and returns its reply. The client sends the script's SHA-1 digest, and sends
  // its text only if the server does not know the script.
  // Signature: void(absl::StatusOr<Reply>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Reply>)) CompletionToken>
  auto Run(const Script& script, const Arguments& keys, const Arguments& arguments,
           CompletionToken&& completion_token) const;

  // Subscribes to Pub/Sub channels, and completes when the server has confirmed all of them. All
  // subscriptions of the client share one separate connection. The functions of `handler` are
  // called on the client's executor, one at a time, until the Subscription is destroyed. The first
  // message may arrive before this call completes.
  // Signature: void(absl::StatusOr<Subscription>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Subscription>)) CompletionToken>
  auto Subscribe(Channels channels, SubscriptionHandler handler,
                 CompletionToken&& completion_token) const;

  // Lists the servers that the cluster has now, or the only server if there is no cluster. Each
  // entry has a client that sends commands to just that server.
  // Signature: void(absl::StatusOr<std::vector<RedisNode>>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<RedisNode>>)) CompletionToken>
  auto Nodes(CompletionToken&& completion_token) const;

  // Returns whether the client is connected or is trying to connect. This differs from `isOpen` in
  // node-redis, which is documented as false while the client connects. The equivalent of `isOpen`
  // is is_connected().
  bool is_open() const;

  // Returns whether the socket is open, even if the client is still logging in. On a cluster, this
  // is the same as is_ready().
  bool is_connected() const;

  // Returns whether a command would be sent at once, without waiting for a connection. A cluster is
  // ready when its topology is known and at least one of its servers is ready.
  bool is_ready() const;

  // Refuses new commands, waits for pending commands, and closes the connections.
  // Signature: void(absl::Status).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Quit(CompletionToken&& completion_token) const;

  // Closes the connections at once. Unfinished commands fail with kCancelled.
  void Disconnect() const;

  // The type of the client's Asio executor.
  using executor_type = asio::any_io_executor;

  // Returns the executor on which the client runs.
  executor_type get_executor() const;

 private:
  friend class detail::RedisHandle;
  friend class BlockingRedis;
  friend class Client;

  explicit Redis(std::shared_ptr<detail::RedisHandle> handle, std::string node = {})
      : handle_(std::move(handle)), node_(std::move(node)) {}

  // Calls `done` in a handler of its own on the client's strand, so that an exception there harms
  // nothing else.
  void StartExecute(Command command, detail::Completion<absl::StatusOr<Reply>> done) const;
  void StartPipeline(Batch batch,
                     detail::Completion<std::vector<absl::StatusOr<Reply>>> done) const;
  void StartTransaction(Batch batch,
                        detail::Completion<absl::StatusOr<std::vector<Reply>>> done) const;
  void StartWatch(Arguments keys, detail::Completion<absl::StatusOr<Watch>> done) const;
  void StartRun(const Script& script, const Arguments& keys, const Arguments& arguments,
                detail::Completion<absl::StatusOr<Reply>> done) const;
  void StartSubscribe(Channels channels, SubscriptionHandler handler,
                      detail::Completion<absl::StatusOr<Subscription>> done) const;
  void StartNodes(detail::Completion<absl::StatusOr<std::vector<RedisNode>>> done) const;
  void StartQuit(detail::Completion<absl::Status> done) const;

  std::shared_ptr<detail::RedisHandle> handle_;
  std::string node_;  // The node that gets all commands; empty: the owner of the keys.
};

// One server as `Redis::Nodes` lists it, with a client for that server.
struct RedisNode {
  // Whether a server is a master or a replica.
  using Role = RedisRole;

  // The server's address, as host:port or unix:/path (see `Endpoint::name`).
  std::string address = {};

  // The server's node ID in its cluster. Empty if it is not part of a cluster.
  std::string id = {};

  // Whether this server is a master or a replica.
  Role role = Role::kMaster;

  // The address of this server's master, if this server is a replica.
  std::string master = {};

  // A client that sends every command to this server, whatever the command's keys are.
  Redis client;
};

// A set of watched keys, with a transaction that is executed only if none of them has changed. The
// keys are watched until the transaction ends or the Watch is destroyed. For another attempt, call
// `Redis::WatchKeys` again.
//
// A Watch has its own connection, and does not reconnect. If the connection breaks, all further
// calls fail. The rules of `Redis` on errors, time, cancellation and threads apply here too.
class Watch {
 public:
  // Takes over the connection and the watched keys of another Watch.
  Watch(Watch&&) noexcept = default;

  // Stops watching this object's keys, and takes over those of another Watch.
  Watch& operator=(Watch&&) noexcept = default;

  // Stops watching the keys, and closes the connection that was opened for them.
  ~Watch() = default;

  // Sends one command on this Watch's connection, for example to read the watched keys. It rejects
  // the same commands as `Redis::Execute`.
  // Signature: void(absl::StatusOr<Reply>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Reply>)) CompletionToken>
  auto Execute(Command command, CompletionToken&& completion_token) const;

  // Executes a batch as `Redis::Transaction` does, unless a watched key has changed. In that case,
  // nothing is executed, and the result is nullopt.
  // Signature: void(absl::StatusOr<std::optional<std::vector<Reply>>>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::optional<std::vector<Reply>>>))
                CompletionToken>
  auto Transaction(Batch batch, CompletionToken&& completion_token) const;

 private:
  friend class detail::WatchHandle;
  explicit Watch(std::shared_ptr<detail::WatchHandle> handle) : handle_(std::move(handle)) {}

  asio::any_io_executor get_executor() const;
  void StartExecute(Command command, detail::Completion<absl::StatusOr<Reply>> done) const;
  void StartTransaction(
      Batch batch,
      detail::Completion<absl::StatusOr<std::optional<std::vector<Reply>>>> done) const;

  std::shared_ptr<detail::WatchHandle> handle_;
};

}  // namespace holdfast

#include "holdfast/detail/redis_calls.h"  // IWYU pragma: export

#endif  // HOLDFAST_REDIS_H_
