// The state of a Client: the engines and connections of its locks, and their strand.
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
#include "holdfast/options.h"
#include "holdfast/stats.h"
#include "lock/cluster_seats.h"
#include "lock/core/engine/engine.h"
#include "lock/group.h"
#include "lock/voters.h"
#include "net/async.h"
#include "net/boot_timer.h"
#include "net/clock.h"
#include "net/loss_watch.h"
#include "net/poll_set.h"
#include "net/tls.h"

namespace holdfast::detail {

class ClientHandle;
class RedisHandle;

// Returns the owner that other processes see in the locks of such a client.
std::string OwnerOf(const ClientOptions& options);

// All members are for the strand only, unless they are const or their comments say otherwise.
class ClientState final : public std::enable_shared_from_this<ClientState>,
                          public LockGroup::Owner {
 public:
  // `redis` is the client for other commands. It may be null.
  ClientState(const asio::any_io_executor& executor, ClientOptions options, const Voters& voters,
              std::shared_ptr<const net::TlsContext> tls, std::shared_ptr<RedisHandle> redis);
  ~ClientState();

  absl::Status Start();

  // Any thread. There is one group of locks, or on a cluster as many as `ClientOptions::groups`.
  // The name of a lock decides its group.
  int group_count() const { return static_cast<int>(groups_.size()); }
  int GroupOf(const std::string& name) const;
  // Returns kInvalidArgument if the names belong to different groups.
  absl::StatusOr<int> GroupOf(std::span<const std::string> names) const;

  // Any thread. Runs `call(engine, now)` for the engine of the group, on the strand. Calls run in
  // the order in which they were made. `now` is not before the call of this function, but may be
  // slightly old when `call` runs. The caller must keep the client alive until this function
  // returns.
  template <class Call>
  void Run(int group, Call call) {
    polls_->Call([this, group, call = std::move(call)]() mutable { groups_[group]->Enter(call); });
  }
  // The same, for a step of a longer operation. Close() waits for the step.
  template <class Call>
  void RunStep(int group, Call call) {
    ++pending_steps_;
    Run(group, [self = shared_from_this(), call = std::move(call)](auto& engine, auto now) mutable {
      --self->pending_steps_;
      call(engine, now);
    });
  }
  // The same, after `delay`.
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
  // The same, for a call that has its own memory and enters the group itself.
  void Run(net::CallQueue::Call& call) noexcept { polls_->Push(call); }
  LockGroup& group(int group) const { return *groups_[group]; }

  // Sets the handle that Clients and Locks share. Must be called before any operation.
  void SetHandle(const std::shared_ptr<ClientHandle>& handle) { handle_ = handle; }
  // Returns null if there is no Client and no Lock any more.
  std::shared_ptr<ClientHandle> handle() const { return handle_.lock(); }

  // Any thread. Runs `call(engine, now)` for the engines of all groups.
  template <class Call>
  void RunOnAll(Call call) {
    polls_->Call([this, call = std::move(call)] { EnterAll(call); });
  }

  // Any thread.
  using StatusesDone = core::StatusesDone;
  void WhenSettled(StatusesDone done);
  void Reconfigure(StatusesDone done);
  void Probe(core::VotesDone done);
  void GetStats(absl::AnyInvocable<void(Stats)> done);

  // LockGroup::Owner
  void AfterCall(LockGroup& group) override;
  void OnException() override;

  // Gives the next call of an engine the exact time.
  void LookAtTheClock() { polls_->LookAtTheClock(); }

  // Any thread. Tries at once to restore the broken connections.
  void Reconnect();

  // Any thread. Cancels all waiting operations, gives releases some time to reach the nodes (on new
  // connections if the old ones broke), awaits the last release, and closes the connections.
  void Shutdown();

  // On the strand. See ClosingWatch.
  bool is_closed() const { return phase_ == Phase::kClosed; }
  bool IsLastReleasePending(core::TimePoint now) const;
  void SkipLastRelease() { skips_last_release_ = true; }

  // Any thread. Cancels all acquisitions, also later ones. Shuts down when the last lock and the
  // last operation have ended.
  void Close();

  // Any thread. Returns an error in a process that was forked after the client was created, because
  // the connections and nonces belong to the parent.
  absl::Status CheckProcess() const;
  // Returns an error also if the client was closed.
  absl::Status CheckOpen() const;
  // Returns an error also if the client is `read_only`.
  absl::Status CheckWritable() const;

  // Any thread.
  const asio::any_io_executor& executor() const { return executor_; }
  const ClientOptions& options() const { return options_; }
  net::LossWatch& watch() const { return *watch_; }  // Valid after Start().
  // Valid while there is a handle.
  const std::shared_ptr<RedisHandle>& redis() const { return redis_; }
  std::uint64_t NextCallId() { return next_call_id_.fetch_add(1); }

 private:
  void CancelAll();
  bool IsInUse() const;
  template <class Call>
  void EnterAll(const Call& call) {
    if (no_locks_) no_locks_->Enter(call);
    for (const auto& group : groups_) group->Enter(call);
  }

  void MakeGroups(const Voters& voters, const ConnectionOptions& connection);
  std::vector<wire::Route> RoutesOf(const Voters& voters, const std::vector<std::string>& tags,
                                    const ConnectionOptions& connection) const;
  void ShareWitnesses();
  core::Leftover Leftover() const;
  void Drain(core::TimePoint since);
  void CloseAll();

  const asio::any_io_executor executor_;
  const asio::any_io_executor strand_;
  const ClientOptions options_;
  const int fork_generation_;
  std::atomic<std::uint64_t> next_call_id_ = 1;
  std::weak_ptr<ClientHandle> handle_;
  const std::shared_ptr<net::PollSet> polls_;
  std::vector<std::shared_ptr<ClusterSeats>> clusters_;
  std::vector<std::unique_ptr<LockGroup>> groups_;
  std::unique_ptr<LockGroup> no_locks_;  // The witnesses' own group, if no other includes them.
  LockGroup* witnesses_ = nullptr;       // The group with the witnesses; null if nobody needs them.
  core::WitnessState shared_witnesses_;  // The state that all groups know.
  std::shared_ptr<RedisHandle> redis_;
  net::BootTimer timer_;
  net::LossWatch* watch_ = nullptr;
  asio::steady_timer drain_timer_;
  std::atomic<int> pending_steps_ = 0;
  std::atomic<bool> close_called_ = false;
  bool skips_last_release_ = false;
  // kClosing: gets no further locks, and waits for the end of the last one.
  enum class Phase { kOpen, kClosing, kShuttingDown, kClosed } phase_ = Phase::kOpen;
};

// All Clients and Locks share this handle. When the last of them is destroyed, the client shuts
// down.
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
