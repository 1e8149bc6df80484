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

// `Watch` for threads that block.
class BlockingWatch {
 public:
  BlockingWatch(BlockingWatch&& other) noexcept;
  BlockingWatch& operator=(BlockingWatch&& other) noexcept;
  ~BlockingWatch();

  absl::StatusOr<Reply> Execute(Command command) const;
  absl::StatusOr<std::optional<std::vector<Reply>>> Transaction(Batch batch) const;

 private:
  friend class BlockingRedis;
  BlockingWatch(std::shared_ptr<detail::IoThread> thread, Watch&& watch);

  std::shared_ptr<detail::IoThread> thread_;  // Before watch_: must outlive it.
  std::unique_ptr<Watch> watch_;
};

// `Subscription` for threads that block. Its handler is a callback in the sense of BlockingRedis.
class BlockingSubscription {
 public:
  BlockingSubscription(BlockingSubscription&&) noexcept = default;
  BlockingSubscription& operator=(BlockingSubscription&& other) noexcept {
    subscription_ = std::move(other.subscription_);  // First, as in BlockingWatch.
    thread_ = std::move(other.thread_);
    return *this;
  }
  ~BlockingSubscription() = default;

 private:
  friend class BlockingRedis;
  BlockingSubscription(std::shared_ptr<detail::IoThread> thread, Subscription subscription)
      : thread_(std::move(thread)), subscription_(std::move(subscription)) {}

  std::shared_ptr<detail::IoThread> thread_;  // Before subscription_: must outlive it.
  Subscription subscription_;
};

// `Redis` (holdfast/redis.h) for threads that block, with the same errors, times and limits. The
// client has its own thread for the connections.
//
// Callbacks (`on_event`, and handlers of subscriptions) run one at a time: on the thread of the
// client, or on a thread that waits in a call of the client and does the work of that thread
// meanwhile. So do not hold a mutex during a call if a callback takes it, too, and do not let a
// callback wait for a thread that may be in a call. Calls of the same client within a callback fail
// at once with kFailedPrecondition.
//
// The destructor of the last copy, BlockingWatch or BlockingSubscription waits for the thread to
// end, which takes no longer than a running callback.
class BlockingRedis {
 public:
  BlockingRedis(const BlockingRedis&) = default;
  BlockingRedis(BlockingRedis&&) noexcept = default;
  BlockingRedis& operator=(BlockingRedis other) noexcept {
    redis_ = std::move(other.redis_);  // First, because the thread waits for its last client.
    thread_ = std::move(other.thread_);
    return *this;
  }
  ~BlockingRedis() = default;

  // As Redis::Create().
  // Errors: also kResourceExhausted if no thread can be started.
  static absl::StatusOr<BlockingRedis> Create(RedisOptions options);

  // As the functions of `Redis`.
  absl::StatusOr<Reply> Execute(Command command) const;
  std::vector<absl::StatusOr<Reply>> Pipeline(Batch batch) const;
  absl::StatusOr<std::vector<Reply>> Transaction(Batch batch) const;
  absl::StatusOr<BlockingWatch> WatchKeys(Arguments keys) const;
  absl::StatusOr<Reply> Run(const Script& script, const Arguments& keys,
                            const Arguments& arguments) const;
  absl::StatusOr<BlockingSubscription> Subscribe(Channels channels,
                                                 SubscriptionHandler handler) const;
  absl::StatusOr<std::vector<BlockingRedisNode>> Nodes() const;
  bool is_open() const;
  bool is_connected() const;
  bool is_ready() const;
  absl::Status Quit() const;
  void Disconnect() const;

  // Returns the underlying asynchronous client, which must not outlive this object. The rules for
  // callbacks above apply to that client's handlers. After this call, blocked callers no longer do
  // the work of the client's thread, so blocking calls cost a little more.
  const Redis& async() const;

 private:
  friend class BlockingClient;
  friend class BlockingCache;

  BlockingRedis(std::shared_ptr<detail::IoThread> thread, Redis&& redis);

  std::shared_ptr<detail::IoThread> thread_;  // Before redis_: must outlive it.
  std::shared_ptr<const Redis> redis_;
};

// As RedisNode, for threads that block.
struct BlockingRedisNode {
  std::string address = {};
  std::string id = {};
  RedisRole role = RedisRole::kMaster;
  std::string master = {};
  BlockingRedis client;
};

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_REDIS_H_
