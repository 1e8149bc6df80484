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

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/batch.h"
#include "holdfast/command.h"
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
// `BlockingRedis::WatchKeys` returns it. This is `Watch` for threads that block.
class BlockingWatch {
 public:
  // Takes the watch from `other`, which may then only be destroyed or assigned to.
  BlockingWatch(BlockingWatch&& other) noexcept;

  // Ends this object's watch, and takes the watch from `other`.
  BlockingWatch& operator=(BlockingWatch&& other) noexcept;

  // Stops watching the keys.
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

// A Pub/Sub subscription, which lasts until this object is destroyed. The rules for callbacks in
// BlockingRedis apply to its handler.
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

// Sends any Redis command to one server or a cluster, for threads that block. This is `Redis`
// (holdfast/redis.h) with its own thread for the connections, and has the same errors and limits.
//
// Callbacks: `on_event` and the handlers of subscriptions run one at a time, on the client's thread
//   or on a thread that is blocked in a call of the client. So do not hold a mutex during a call if
//   a callback locks the same mutex, and do not let a callback wait for a thread that may be in a
//   call. In a callback, calls of the same client fail at once with kFailedPrecondition.
// Destruction: the destructor of the last copy, BlockingWatch or BlockingSubscription waits for the
//   client's thread to end, which takes only as long as a callback that is still running.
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

  // Checks the options, reads certificates, and starts to connect. It does not wait for the
  // connection; to wait, send a PING.
  // Errors: kInvalidArgument names the invalid option. kResourceExhausted if no thread can be
  //   started.
  static absl::StatusOr<BlockingRedis> Create(RedisOptions options);

  // Sends one command, and returns its reply. An error reply of the server becomes an error status.
  absl::StatusOr<Reply> Execute(Command command) const;

  // Sends all commands without waiting for replies in between. Returns one result for each, in the
  // order of the batch.
  std::vector<absl::StatusOr<Reply>> Pipeline(Batch batch) const;

  // Executes all commands without those of other clients in between (MULTI and EXEC). Redis does
  // not roll back if one of them fails, so check the status() of each reply.
  absl::StatusOr<std::vector<Reply>> Transaction(Batch batch) const;

  // Watches keys for a later transaction, which is executed only if none of them has changed.
  absl::StatusOr<BlockingWatch> WatchKeys(Arguments keys) const;

  // Runs a Lua script by its SHA-1 digest. A server that does not know the script gets its text.
  absl::StatusOr<Reply> Run(const Script& script, const Arguments& keys,
                            const Arguments& arguments) const;

  // Subscribes to Pub/Sub channels, and waits until the server has confirmed them. `handler` gets
  // the messages until the result is destroyed.
  absl::StatusOr<BlockingSubscription> Subscribe(Channels channels,
                                                 SubscriptionHandler handler) const;

  // Returns the server, or all current servers of the cluster, each with a client that sends
  // commands only to that server.
  absl::StatusOr<std::vector<BlockingRedisNode>> Nodes() const;

  // Returns whether the client is connected or is trying to connect.
  bool is_open() const;

  // Returns whether the socket is open, even if the client is still logging in. For a cluster, this
  // is the same as is_ready().
  bool is_connected() const;

  // Returns whether commands are sent at once, instead of waiting for a connection.
  bool is_ready() const;

  // Refuses new commands, waits for pending ones, and closes the connections.
  absl::Status Quit() const;

  // Closes the connections at once. Unfinished commands fail with kCancelled.
  void Disconnect() const;

  // Returns the underlying asynchronous client, which must not outlive this object. Its handlers
  // count as callbacks, so the rules in the description of BlockingRedis apply to them. After this
  // call, all network I/O happens on the client's thread instead of the caller's, so blocking calls
  // become slightly slower.
  const Redis& async() const;

 private:
  friend class BlockingClient;
  friend class BlockingCache;

  BlockingRedis(std::shared_ptr<detail::IoThread> thread, Redis&& redis);

  std::shared_ptr<detail::IoThread> thread_;  // Before redis_: must outlive it.
  std::shared_ptr<const Redis> redis_;
};

// A server, and a client that sends all commands to it. This is RedisNode for threads that block.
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
