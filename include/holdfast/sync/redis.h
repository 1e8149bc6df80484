// The Redis client for threads that block.
//
//   auto redis = BlockingRedis::Create({.url = "redis://localhost"});
//   if (!redis.ok()) return redis.status();
//   auto user = redis->Execute({"HGETALL", "user:1"});
//   if (!user.ok()) return user.status();
//   auto fields = user->As<std::map<std::string, std::string>>();
#ifndef HOLDFAST_SYNC_REDIS_H_
#define HOLDFAST_SYNC_REDIS_H_

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/batch.h"
#include "holdfast/command.h"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/asio_check.h"
#include "holdfast/redis_errors.h"
#include "holdfast/redis_options.h"
#include "holdfast/reply.h"
#include "holdfast/script.h"
#include "holdfast/subscription.h"

namespace holdfast {

namespace detail {
class IoThread;
}

struct BlockingRedisNode;
class Redis;
class Watch;

// A set of keys that are watched (WATCH) for a transaction, on a separate connection.
// `BlockingRedis::WatchKeys` returns a BlockingWatch. It is the blocking form of `Watch`.
class BlockingWatch {
 public:
  // Takes the watch from `other`, which may then only be destroyed or assigned to.
  BlockingWatch(BlockingWatch&& other) noexcept;

  // Ends this object's watch, and takes the watch from `other`.
  BlockingWatch& operator=(BlockingWatch&& other) noexcept;

  // Ends the watch, and gives its connection back to the client.
  ~BlockingWatch();

  // Sends one command on the watch's connection, for example to read the watched keys.
  absl::StatusOr<Reply> Execute(Command command) const;

  // Executes all commands as one transaction, and returns their replies. Returns nullopt, and
  // executes nothing, if a watched key has changed.
  absl::StatusOr<std::optional<std::vector<Reply>>> Transaction(Batch batch) const;

 private:
  friend class BlockingRedis;
  BlockingWatch(std::shared_ptr<detail::IoThread> thread, Watch&& watch);

  std::shared_ptr<detail::IoThread> thread_;  // Before watch_: must outlive it.
  std::unique_ptr<Watch> watch_;
};

// A Pub/Sub subscription, which lasts until this object is destroyed. Its handler runs as a
// callback of the BlockingRedis, so blocking calls of that client fail in the handler with
// kFailedPrecondition. BlockingRedis describes the other rules for callbacks.
class BlockingSubscription {
 public:
  // Takes over the subscription of another object.
  BlockingSubscription(BlockingSubscription&&) noexcept = default;

  // Ends this object's subscription, and takes over the subscription of `other`.
  BlockingSubscription& operator=(BlockingSubscription&& other) noexcept {
    subscription_ = std::move(other.subscription_);  // First, as in BlockingWatch.
    thread_ = std::move(other.thread_);
    return *this;
  }

  // Unsubscribes from the channels.
  ~BlockingSubscription() = default;

 private:
  friend class BlockingRedis;
  BlockingSubscription(std::shared_ptr<detail::IoThread> thread, Subscription subscription)
      : thread_(std::move(thread)), subscription_(std::move(subscription)) {}

  std::shared_ptr<detail::IoThread> thread_;  // Before subscription_: must outlive it.
  Subscription subscription_;
};

// A client that sends any Redis command to one server or a cluster, with blocking calls. It has its
// own thread for the connections. `Redis` (holdfast/redis.h) is the asynchronous form, and has the
// same errors and limits.
//
// Callbacks: the client runs `RedisOptions::on_event` and the handlers of subscriptions one at a
//   time, on its own thread or on a thread that is blocked in one of its calls. Follow these rules:
//   - Do not hold a mutex while you call the client if a callback locks the same mutex.
//   - Do not let a callback wait for a thread that may be calling the client.
//   - Do not send commands through the same client in a callback, because its blocking calls fail
//     there at once with kFailedPrecondition.
// Destruction: when the last copy of the client and its last BlockingWatch and BlockingSubscription
//   are destroyed, the destructor waits for the client's thread to end. That takes time only if a
//   callback is still running.
class BlockingRedis {
 public:
  // Makes a copy that shares the same connections.
  BlockingRedis(const BlockingRedis&) = default;

  // Moves the client from another object, which may then only be destroyed or assigned to.
  BlockingRedis(BlockingRedis&&) noexcept = default;

  // Makes this object share the connections of `other`.
  BlockingRedis& operator=(BlockingRedis other) noexcept {
    redis_ = std::move(other.redis_);  // First, because the thread waits for its last client.
    thread_ = std::move(other.thread_);
    return *this;
  }

  // Closes the connections if no copy, watch or subscription is left. Call Quit first to let the
  // commands of other threads finish.
  ~BlockingRedis() = default;

  // Creates a client, reads any TLS certificates, and starts to connect in the background. Create
  // does not wait for the connection. If you need to wait for it, send a PING.
  // Errors: kInvalidArgument if an option is invalid, with the option's name in the message.
  //   kResourceExhausted if no thread can be started.
  static absl::StatusOr<BlockingRedis> Create(RedisOptions options);

  // Sends one command, and returns its reply. An error reply of the server becomes an error status.
  absl::StatusOr<Reply> Execute(Command command) const;

  // Sends all commands without waiting for replies in between. Returns one result for each command,
  // in the order of the batch.
  std::vector<absl::StatusOr<Reply>> Pipeline(Batch batch) const;

  // Executes a batch as a transaction (MULTI and EXEC), so that no commands of other clients run in
  // between. Redis does not roll back: if one command fails, the others still take effect. So check
  // the status() of each reply.
  absl::StatusOr<std::vector<Reply>> Transaction(Batch batch) const;

  // Sends WATCH for `keys` on a separate connection. Call Transaction on the result to execute
  // commands only if none of these keys has changed in the meantime. The client keeps up to 64
  // connections of earlier watches for reuse, and closes each after 5 to 10 s without use.
  absl::StatusOr<BlockingWatch> WatchKeys(Arguments keys) const;

  // Runs a Lua script, and returns its reply. The client sends only the script's SHA-1 digest
  // (EVALSHA), unless the server does not know the script yet.
  absl::StatusOr<Reply> Run(const Script& script, const Arguments& keys,
                            const Arguments& arguments) const;

  // Subscribes to Pub/Sub channels, and waits until the server has confirmed them. `handler` gets
  // the messages until you destroy the returned BlockingSubscription.
  absl::StatusOr<BlockingSubscription> Subscribe(Channels channels,
                                                 SubscriptionHandler handler) const;

  // Lists all current servers of the cluster, or the only server if there is no cluster. Each entry
  // has a client that sends commands to just that server.
  absl::StatusOr<std::vector<BlockingRedisNode>> Nodes() const;

  // Returns whether the client is connected or is trying to connect.
  bool is_open() const;

  // Returns whether the socket is open, even if the client is still logging in. For a cluster, this
  // is the same as is_ready().
  bool is_connected() const;

  // Returns whether the client is connected and logged in, so that a command would be sent at once
  // instead of waiting for a connection.
  bool is_ready() const;

  // Closes the connections gracefully. From now on, new commands fail, but Quit waits for the
  // commands that are already pending.
  absl::Status Quit() const;

  // Closes the connections at once. Unfinished commands fail with kCancelled.
  void Disconnect() const;

  // Returns the underlying asynchronous client, which must not outlive this object. Its completion
  // handlers run on the client's thread, so they must not block, and blocking calls of this client
  // fail in them with kFailedPrecondition.
  //
  // Once you have called async(), blocking calls become slightly slower, because all network I/O
  // then happens on the client's thread instead of the caller's.
  const Redis& async() const;

 private:
  friend class BlockingClient;
  friend class BlockingCache;

  BlockingRedis(std::shared_ptr<detail::IoThread> thread, Redis&& redis);

  std::shared_ptr<detail::IoThread> thread_;  // Before redis_: must outlive it.
  std::shared_ptr<const Redis> redis_;
};

// One server as `BlockingRedis::Nodes` lists it, with a client that sends all commands to that
// server. It is the blocking form of RedisNode.
struct BlockingRedisNode {
  // The server's address, in the form that `Endpoint::name` returns, such as "10.0.0.1:6379".
  std::string address = {};
  // The server's node ID in its cluster. It is empty for a server that is not part of a cluster.
  std::string id = {};
  // Whether the server is a master or a replica.
  RedisRole role = RedisRole::kMaster;
  // For a replica, the address of its master. It is empty for a master.
  std::string master = {};
  // A client that sends every command to this server, whatever the command's keys.
  BlockingRedis client;
};

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_REDIS_H_
