// The state of a Redis client: its router, and its strand.
#ifndef HOLDFAST_REDIS_STATE_H_
#define HOLDFAST_REDIS_STATE_H_

#include <asio/any_io_executor.hpp>
#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "holdfast/redis.h"
#include "holdfast/redis_options.h"
#include "net/async.h"
#include "net/clock.h"
#include "redis/script_keys.h"
#include "redis/watch_pool.h"
#include "redis/wire/router.h"
#include "redis/wire/sentinel_locator.h"
#include "redis/wire/session.h"
#include "redis/wire/subscriber.h"

namespace holdfast::detail {

class ClientHandle;
class ClusterHints;

class RedisState final : public std::enable_shared_from_this<RedisState> {
 public:
  // Checks the options, and reads the files that they name. `logins`, if not null, takes the place
  // of `options.credentials`. `shortcut` is for in-memory nodes. `hints` are those of a lock
  // client.
  static absl::StatusOr<std::shared_ptr<RedisState>> Make(
      const asio::any_io_executor& executor, RedisOptions options,
      std::shared_ptr<wire::LoginSource> logins = {}, net::Shortcut shortcut = {},
      std::shared_ptr<ClusterHints> hints = {});

  // Use Make() instead.
  RedisState(const asio::any_io_executor& executor, RedisOptions options,
             wire::SessionOptions session, std::optional<wire::SentinelSetup> sentinel,
             std::shared_ptr<ClusterHints> hints);

  // Connects, unless that was done before. Unless they say otherwise, this function and all that
  // follow may be called from any thread.
  void EnsureStarted();

  // Runs `call(router)` on the strand, after the calls before it, and never inside this call.
  template <class Call>
  void Run(Call call) {
    polls().Call(
        [self = shared_from_this(), call = std::move(call)]() mutable { call(*self->router_); });
  }

  void Execute(wire::Request&& request) {
    polls().Call([self = shared_from_this(), request = std::move(request)]() mutable {
      self->ExecuteNow(std::move(request));
    });
  }

  void Disconnect();

  // An error in a process that was forked after the client was made: the connections belong to the
  // parent.
  absl::Status CheckProcess() const;

  core::TimePoint Deadline() const {
    return net::Now() + options_.offline_timeout + options_.command_timeout;
  }

  const asio::any_io_executor& executor() const { return executor_; }
  const asio::any_io_executor& strand() const { return strand_; }
  const RedisOptions& options() const { return options_; }
  wire::Router& router() const { return *router_; }  // Most of its members are for the strand.
  net::PollSet& polls() const { return *session_.link.polls; }
  bool is_open() const { return started_ && (!begun_ || router_->is_open()); }
  const std::shared_ptr<wire::Subscriber>& subscriber() const { return subscriber_; }
  const wire::SessionOptions& session_options() const { return session_; }

  // These must be called on the strand.
  void ExecuteNow(wire::Request&& request) {
    script_keys_.OnRequest(request);
    router_->Execute(std::move(request));
  }
  WatchPool& watch_pool() { return *watch_pool_; }
  ScriptKeys& script_keys() { return script_keys_; }
  bool lacks_eval() const { return lacks_eval_; }  // The permission for that command.
  void set_lacks_eval() { lacks_eval_ = true; }

 private:
  std::shared_ptr<wire::Router> MakeRouter(std::optional<wire::SentinelSetup> sentinel,
                                           std::shared_ptr<ClusterHints> hints) const;

  const asio::any_io_executor executor_;
  const asio::any_io_executor strand_;
  const RedisOptions options_;
  const wire::SessionOptions session_;
  const int fork_generation_ = net::ForkGeneration();
  std::atomic<bool> started_ = false;
  std::atomic<bool> begun_ = false;  // The router was started.
  const std::shared_ptr<WatchPool> watch_pool_ = std::make_shared<WatchPool>(strand_);
  const std::shared_ptr<wire::Router> router_;
  const std::shared_ptr<wire::Subscriber> subscriber_;
  ScriptKeys script_keys_{/*counts_slots=*/!options_.cluster.empty()};
  bool lacks_eval_ = false;
};

// Shared by all copies of a Redis, Watch and Subscription. The destructor closes the connections.
class RedisHandle {
 public:
  explicit RedisHandle(std::shared_ptr<RedisState> state) : state_(std::move(state)) {}
  ~RedisHandle();
  RedisHandle(const RedisHandle&) = delete;
  RedisHandle& operator=(const RedisHandle&) = delete;

  RedisState& state() const { return *state_; }
  static RedisState& StateOf(const Redis& client) { return client.handle_->state(); }

  // Returns a request of this client that has no commands yet, and whose time starts now.
  static wire::Request NewRequest(const Redis& client) {
    return {.deadline = StateOf(client).Deadline(), .node = client.node_};
  }

  // The lock client whose redis() returns this client, if any. Set it before other threads know
  // this object.
  void SetLockClient(std::weak_ptr<ClientHandle> client) { lock_client_ = std::move(client); }
  static std::shared_ptr<ClientHandle> LockClientOf(const Redis& client) {
    return client.handle_->lock_client_.lock();
  }

 private:
  std::shared_ptr<RedisState> state_;
  std::weak_ptr<ClientHandle> lock_client_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_REDIS_STATE_H_
