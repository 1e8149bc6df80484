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

#include "asio/any_io_executor.hpp"
#include "holdfast/batch.h"
#include "holdfast/command.h"
#include "holdfast/detail/abseil.h"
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
// and share the connections. The connections close when you have destroyed all copies of the
// client, and all its Watch and Subscription objects. Unfinished commands then fail, so call Quit()
// first to let them finish.
//
// Connections: all copies share one connection to each server. Commands that you start in a row,
//   before the executor gets to send them, are sent in order and in a single write. If a connection
//   breaks, the commands that were already sent fail at once. Nobody knows whether the server
//   executed them, so MayHaveBeenExecuted(status) is true. Unsent commands wait for the next
//   connection, each until its time limit. The client never repeats a write that may have been
//   executed.
//
// Clusters: a command goes to the server that has its keys, and follows redirections. If the keys
//   of MGET, MSET, DEL, EXISTS, UNLINK or TOUCH are in several slots, the command is split, and is
//   then not atomic. Other commands with keys in several slots fail with kInvalidArgument
//   (CROSSSLOT). A command without a key goes to any master. If there are several, SCAN, KEYS,
//   RANDOMKEY, DBSIZE, FLUSHDB, FLUSHALL, WAIT and WAITAOF fail with kInvalidArgument, because one
//   master would give a partial result. Send them through the clients that Nodes() returns, after
//   you have the results of the commands that they should see.
//
// Order on a cluster: commands whose keys are in one slot take effect in the order in which you
//   start them, also while that slot moves to another server. To that end, the client may send
//   writes to different keys of a slot between MULTI and EXEC, but each still gets its own result.
//   If a server refuses a command and executes a later write to the slot all the same, the command
//   fails with kAborted, and WasNotSent(status) is true. That is rare: it can happen when a server
//   recovers, and at the start of a reshard if the cluster has only one master, the ACL forbids
//   MULTI, or a command blocks or is newer than Redis 7.0. While a slot is moving, writes to its
//   different keys take up to three round trips each, so a pipeline with thousands of them can time
//   out.
//
// Errors: if the server replies with an error, the call fails, and GetRedisError(status) returns
//   the server's error (holdfast/redis_errors.h lists the status codes). A call fails with
//   kInvalidArgument if its command is empty, or would change the state of the shared connection,
//   as SUBSCRIBE, MULTI, SELECT and AUTH do.
//
// Time: each operation ends within `RedisOptions::command_timeout`, plus `offline_timeout` if that
//   is set.
// Cancellation: no operation can be cancelled.
// Threads: any member may be called from any thread, and the executor may have many threads. The
//   callbacks of Execute() run one after another, unless you bind them to another executor, so a
//   callback that blocks holds up the client.
//
// Completion: the last argument of an operation is an Asio completion token, such as a callback or
//   use_awaitable. Errors are returned as values, and are not thrown.
// Lifetime: a client must not outlive the context of its executor. A child of fork(2) must create
//   its own, because operations on the parent's object fail with kFailedPrecondition.
//
// The rules of `Client` (holdfast/client.h) on completion tokens, lifetime and fork(2) apply here
// in full.
class Redis {
 public:
  // Creates a client, and starts to connect in the background. It checks the options and reads the
  // TLS certificates first. If you need to wait for the connection, send a PING.
  // Errors: kInvalidArgument if an option is invalid. The message names the option.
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

  // Sends a batch between MULTI and EXEC, so that the server executes it with no commands of other
  // clients in between. Returns one reply for each command.
  // Signature: void(absl::StatusOr<std::vector<Reply>>).
  // Results: check the status() of each reply, even if the call succeeds. Redis does not roll back,
  //   so if one command fails while it runs (WRONGTYPE, for example), the others still take effect.
  // Errors:
  //   - If the server refuses to queue a command, such as an unknown one, it executes none of them,
  //     and the call fails with kAborted.
  //   - If the user lacks the ACL permission for MULTI, the server executes the commands one by
  //     one, without a transaction. The call then fails, and MayHaveBeenExecuted(status) is true.
  // Limits: on a cluster, all keys must be in one slot.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<Reply>>)) CompletionToken>
  auto Transaction(Batch batch, CompletionToken&& completion_token) const;

  // Starts to watch keys for an optimistic transaction (WATCH), on a separate connection. Read the
  // keys through the returned Watch, and then call its Transaction, which is executed only if none
  // of the keys has changed meanwhile. The client keeps up to 64 connections of earlier Watch
  // objects for reuse, and closes each after 5 to 10 s without use.
  // Signature: void(absl::StatusOr<Watch>).
  // Limits: on a cluster, all keys must be in one slot.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Watch>)) CompletionToken>
  auto WatchKeys(Arguments keys, CompletionToken&& completion_token) const;

  // Runs a Lua script, and returns its reply. The client sends the script's text until a connection
  // has run it once, and then only its SHA-1 digest. If the server has lost the script since, as
  // after SCRIPT FLUSH, the client sends the text again.
  // Signature: void(absl::StatusOr<Reply>).
  // Errors: kAborted if the server has lost the script, or on the first calls of a user who may not
  // use EVAL, and you have meanwhile started a command with one of the same keys (on a cluster,
  // slots). The script has not run then, because it would have run too late.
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

  // Returns whether the client is connected or is trying to connect. If you come from node-redis,
  // note that its `isOpen` is documented as false while the client connects, and so corresponds to
  // is_connected() instead.
  bool is_open() const;

  // Returns whether the socket is open, even if the client is still logging in. On a cluster, this
  // is the same as is_ready().
  bool is_connected() const;

  // Returns whether a command would be sent at once, without waiting for a connection. A cluster is
  // ready when its topology is known and at least one of its servers is ready.
  bool is_ready() const;

  // Closes the client gracefully. It refuses new commands, waits for the pending commands, and then
  // closes the connections.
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

  // Calls `done` on the client's strand, but outside of its work, so that an exception there harms
  // nothing else.
  void StartExecute(Command command, detail::Completion<absl::StatusOr<Reply>> done) const;
  void StartPipeline(Batch batch,
                     detail::Completion<std::vector<absl::StatusOr<Reply>>> done) const;
  void StartTransaction(Batch batch,
                        detail::Completion<absl::StatusOr<std::vector<Reply>>> done) const;
  void StartWatch(const Arguments& keys, detail::Completion<absl::StatusOr<Watch>> done) const;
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

  // The server's address, as host:port or unix:/path.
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
// calls fail. As with `Redis`, calls may come from any thread, end within the same time limit,
// report errors in the same way, and cannot be cancelled.
class Watch {
 public:
  // Takes over the connection and the watched keys of another Watch.
  Watch(Watch&&) noexcept = default;

  // Ends this object's watch, and takes over that of another Watch.
  Watch& operator=(Watch&&) noexcept = default;

  // Ends the watch, and gives its connection back to the client.
  ~Watch() = default;

  // Sends one command on this Watch's connection, for example to read the watched keys. Like
  // `Redis::Execute`, it fails with kInvalidArgument for a command that would change the
  // connection's state, such as MULTI, SELECT or SUBSCRIBE.
  // Signature: void(absl::StatusOr<Reply>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Reply>)) CompletionToken>
  auto Execute(Command command, CompletionToken&& completion_token) const;

  // Executes a batch between MULTI and EXEC, and returns one reply for each command. If a watched
  // key has changed, nothing is executed, and the result is nullopt. As with `Redis::Transaction`,
  // a command that fails does not undo the others, so check the status() of each reply.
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
