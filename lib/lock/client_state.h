// The state behind a Client: its engines, their connections, and the strand on which they all run.
//
// An engine (core::Engine) implements the lock protocol without doing any I/O. A group (LockGroup)
// is one engine with its connections. A client has one group, except on a Redis Cluster. There the
// voters are seats, which are fixed hash slots, and the seats may form several groups. Three fixed
// slots, the witnesses, store the configuration on which all clients of the cluster must agree.
#ifndef HOLDFAST_LOCK_CLIENT_STATE_H_
#define HOLDFAST_LOCK_CLIENT_STATE_H_

#include <asio/any_io_executor.hpp>
#include <asio/steady_timer.hpp>
#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/detail/ttl.h"
#include "holdfast/options.h"
#include "holdfast/stats.h"
#include "lock/cluster_seats.h"
#include "lock/core/engine/engine.h"
#include "lock/group.h"
#include "lock/voters.h"
#include "net/async.h"
#include "net/boot_timer.h"
#include "net/loss_watch.h"
#include "net/poll_set.h"
#include "net/tls.h"

namespace holdfast::detail {

class ClientHandle;
class RedisHandle;

// Returns the text that identifies a client with these options as the holder of its locks:
// `options.owner`, or by default "<host>:<pid>" and the label.
std::string OwnerTextOf(const ClientOptions& options);

// Members may be used only on the client's strand, unless they are const or marked as thread-safe.
class ClientState final : public std::enable_shared_from_this<ClientState>,
                          public LockGroup::Owner {
 public:
  // `redis` is what Client::redis() returns, for ordinary Redis commands. It may be null.
  ClientState(const asio::any_io_executor& executor, ClientOptions options, const Voters& voters,
              std::shared_ptr<const net::TlsContext> tls, std::shared_ptr<RedisHandle> redis);
  ~ClientState();

  // Starts the engines' timer, and begins to connect to the nodes.
  absl::Status Start();

  // Thread-safe. A client has one group, or on a cluster as many as `ClientOptions::groups`. The
  // name of a lock determines its group.
  int group_count() const { return static_cast<int>(groups_.size()); }
  int GroupOf(const std::string& name) const;
  // Returns kInvalidArgument if the names belong to different groups.
  absl::StatusOr<int> GroupOf(std::span<const std::string> names) const;
  // The same, but first checks the names and the release token, and that the client may use them.
  absl::StatusOr<int> GroupForToken(std::span<const std::string> names,
                                    std::string_view token) const;
  // The same, but first checks all arguments of Client::TakeOver.
  absl::StatusOr<int> GroupForTakeover(std::span<const std::string> names, std::string_view token,
                                       const AcquireOptions& takeover) const;

  // Thread-safe. Returns the TTL that a lock with these options gets from this client.
  core::milliseconds TtlOf(const AcquireOptions& lock) const {
    return ResolveTtl({.ttl = lock.ttl,
                       .auto_extend = lock.auto_extend,
                       .max_hold = lock.max_hold,
                       .min_ttl = options_.min_ttl});
  }

  // Thread-safe. Runs `call(engine, now)` on the strand, with the engine of `group`. Calls run in
  // the order in which they were made. `now` is never earlier than the call of this function, but
  // may be slightly old when `call` runs. The caller must keep the client alive until this function
  // returns.
  template <class Call>
  void Run(int group, Call call) {
    poll_set_->Call(
        [this, group, call = std::move(call)]() mutable { groups_[group]->Enter(call); });
  }
  // Like Run(), for one step of a longer operation. A client that is closing does not shut down
  // while such a step is pending.
  template <class Call>
  void RunStep(int group, Call call) {
    ++pending_steps_;
    Run(group, [self = shared_from_this(), call = std::move(call)](auto& engine, auto now) mutable {
      --self->pending_steps_;
      call(engine, now);
    });
  }
  // Like RunStep(), but runs the step after `delay`.
  template <class Call>
  void RunStepAfter(core::nanoseconds delay, int group, Call call) {
    ++pending_steps_;
    const auto timer = std::make_shared<asio::steady_timer>(executor_, delay);
    timer->async_wait([self = shared_from_this(), timer, group, call](asio::error_code) {
      self->Run(group, [self, call](auto& engine, auto now) {
        --self->pending_steps_;
        call(engine, now);
      });
    });
  }
  // Thread-safe. Queues `call` for the strand without allocating memory. To reach an engine, the
  // call must use LockGroup::Enter() itself.
  void Run(net::CallQueue::Call& call) noexcept { poll_set_->Push(call); }
  LockGroup& group(int group) const { return *groups_[group]; }

  // Sets the handle that Clients and Locks share. Must be called before any operation.
  void SetHandle(const std::shared_ptr<ClientHandle>& handle) { handle_ = handle; }
  // Returns null if there is no Client and no Lock any more.
  std::shared_ptr<ClientHandle> handle() const { return handle_.lock(); }

  // Thread-safe. Runs `call(engine, now)` on the strand, once with the engine of each group.
  template <class Call>
  void RunInAllGroups(Call call) {
    poll_set_->Call([this, call = std::move(call)] { EnterAllGroups(call); });
  }

  // Thread-safe. These call the engine's function of the same name in every group, and pass the
  // combined results to `done`.
  using NodeStatusesCallback = core::NodeStatusesCallback;
  void AfterStartup(NodeStatusesCallback done);
  void Reconfigure(NodeStatusesCallback done);
  void Probe(core::VotesDone done);
  void GetStats(absl::AnyInvocable<void(Stats)> done);

  // Implements LockGroup::Owner.
  void AfterCall(LockGroup& group) override;
  void OnException() override;

  // Makes the next call of an engine read the clock, instead of using the time that the event loop
  // has cached.
  void ForgetCachedTime() { poll_set_->ForgetCachedTime(); }

  // See PollSet::NewDescriptor().
  absl::StatusOr<net::UniqueFd> NewSocketsDescriptor() { return poll_set_->NewDescriptor(); }

  // Thread-safe. Calls Observer::OnNodeWarning() on the strand.
  void Warn(std::string node, std::string what);

  // Thread-safe. Retries all broken connections at once, without waiting for their backoff.
  void Reconnect();

  // Thread-safe. Cancels all waiting operations, and closes the connections. Before it closes them,
  // it gives pending releases some time to reach the nodes, on new connections if the old ones
  // broke, and waits while IsLastReleasePending().
  void Shutdown();

  // Whether the shutdown is complete, and the connections are closed.
  bool is_closed() const { return phase_ == Phase::kClosed; }
  // Whether a shutdown must still wait for the release that follows an unanswered acquire request.
  // Such a request can take the lock until its deadline, so the release is repeated after that.
  // Otherwise the name could stay locked for a whole TTL (rule 4). Only for the strand.
  bool IsLastReleasePending(core::TimePoint now) const;
  // Makes IsLastReleasePending() return false, so that a shutdown does not wait for that release.
  void SkipLastRelease() { skips_last_release_ = true; }

  // Thread-safe. Cancels all present and future calls to acquire a lock. The client shuts down when
  // its last lock and its last operation have ended.
  void Close();

  // Thread-safe. Returns an error in a process that was forked after the client was created,
  // because the connections and nonces belong to the parent.
  absl::Status CheckProcess() const;
  // Like CheckProcess(), but also returns an error if the client was closed.
  absl::Status CheckOpen() const;
  // Like CheckOpen(), but also returns an error if the client is `read_only`.
  absl::Status CheckWritable() const;

  // These accessors and NextCallId() are thread-safe.
  const asio::any_io_executor& executor() const { return executor_; }
  const ClientOptions& options() const { return options_; }
  net::LossWatch& loss_watch() const { return *loss_watch_; }  // Valid after Start().
  // The client for ordinary Redis commands, or null. Call this only while holding a ClientHandle.
  const std::shared_ptr<RedisHandle>& redis() const { return redis_; }
  std::uint64_t NextCallId() { return next_call_id_.fetch_add(1); }

 private:
  // The phases follow each other in this order. Shutdown() may skip kClosing.
  enum class Phase {
    kOpen,
    kClosing,       // Acquires no further locks, and waits until the last one has ended.
    kShuttingDown,  // Waits for the last releases to reach the nodes.
    kClosed,
  };

  void CancelAll();
  bool IsInUse() const;
  template <class Call>
  void EnterAllGroups(const Call& call) {
    if (witness_only_group_) witness_only_group_->Enter(call);
    for (const auto& group : groups_) group->Enter(call);
  }

  void MakeGroups(const Voters& voters, const ConnectionOptions& connection);
  std::vector<wire::Route> RoutesOf(const Voters& voters, const std::vector<std::string>& tags,
                                    const ConnectionOptions& connection) const;
  void WarnOfReplacedCluster(const std::string& root);
  void BroadcastWitnessState();
  core::Leftover WorstLeftover() const;
  void CloseAfterReleases(core::TimePoint shutdown_began_at);
  void CloseAll();

  const asio::any_io_executor executor_;
  const asio::any_io_executor strand_;
  const ClientOptions options_;
  const std::shared_ptr<Observer> observer_;  // Null if the client is silent.
  const int fork_generation_;
  std::atomic<std::uint64_t> next_call_id_ = 1;
  std::weak_ptr<ClientHandle> handle_;
  const std::shared_ptr<net::PollSet> poll_set_;
  std::vector<std::shared_ptr<ClusterSeats>> clusters_;
  std::vector<std::unique_ptr<LockGroup>> groups_;
  // A group that holds no locks, and only checks the configuration on the cluster's witnesses. Null
  // if the witnesses need no check, or are the seats of one of `groups_`.
  std::unique_ptr<LockGroup> witness_only_group_;
  // The group that is connected to the witnesses. Null if no other group depends on them.
  LockGroup* witness_group_ = nullptr;
  // The state of the witnesses that was last passed on to the other groups.
  core::WitnessState last_witness_state_;
  std::shared_ptr<RedisHandle> redis_;
  net::BootTimer engine_timer_;  // Calls OnTimer() of all engines.
  net::LossWatch* loss_watch_ = nullptr;
  asio::steady_timer shutdown_timer_;
  std::atomic<int> pending_steps_ = 0;
  std::atomic<bool> was_close_called_ = false;
  bool skips_last_release_ = false;
  Phase phase_ = Phase::kOpen;
};

// Keeps a client running. All copies of a Client, and all its Locks, share one handle. When the
// last of them is destroyed, the client shuts down.
class ClientHandle {
 public:
  explicit ClientHandle(std::shared_ptr<ClientState> state) : state_(std::move(state)) {}
  ~ClientHandle();
  ClientHandle(const ClientHandle&) = delete;
  ClientHandle& operator=(const ClientHandle&) = delete;

  ClientState& state() const { return *state_; }

 private:
  std::shared_ptr<ClientState> state_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_CLIENT_STATE_H_
