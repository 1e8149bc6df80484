// The lock client for threads that block.
//
//   auto client = BlockingClient::Create({.nodes = {"redis://a", "redis://b", "redis://c:6380"}});
//   if (!client.ok()) return client.status();
//   auto lock = client->Acquire("order:42", {.wait = 5s, .auto_extend = true});
//   if (!lock.ok()) return lock.status();
//   …                                       // The destructor of `lock` releases it.
//
// Without `auto_extend`, the lock expires after its TTL, by default 10 s, even during your work.
#ifndef HOLDFAST_SYNC_CLIENT_H_
#define HOLDFAST_SYNC_CLIENT_H_

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/admin.h"
#include "holdfast/detail/admin_calls.h"
#include "holdfast/detail/asio_check.h"
#include "holdfast/errors.h"
#include "holdfast/names.h"
#include "holdfast/nodes.h"
#include "holdfast/options.h"
#include "holdfast/stats.h"

namespace holdfast {

class BlockingLock;
class BlockingRedis;
class Client;
class Lock;

namespace detail {
class IoThread;
// Returns the result of Finish. With `in_background`, a lock that is still valid is left to its
// destructor instead, which must follow. So is any lock if there is no memory to wait.
absl::Status Finish(BlockingLock& lock, bool in_background) noexcept;
}  // namespace detail

// `Lock` for threads that block. holdfast/lock.h describes the members. The differences are:
//   - Extend, Downgrade, Release and Finish block, for up to the client's command timeout.
//   - In a callback of the client, such as one of `lost()`, these calls fail at once with
//     kFailedPrecondition, and do nothing.
//   - If no BlockingClient is left, the destructor of the last lock waits (see BlockingClient).
class BlockingLock {
 public:
  BlockingLock(BlockingLock&& other) noexcept;
  BlockingLock& operator=(BlockingLock&& other) noexcept;
  ~BlockingLock();

  const std::string& name() const;
  std::span<const std::string> names() const;
  std::uint64_t fence() const;
  std::span<const std::uint64_t> fences() const;
  int slot() const;
  bool may_repeat() const;
  bool shared() const;
  bool kept() const;
  std::string_view token() const;
  std::chrono::nanoseconds valid_for() const;
  std::stop_token lost() const;

  absl::Status Extend(std::chrono::milliseconds ttl);
  absl::Status Downgrade();
  absl::Status Release();
  absl::Status Finish();
  void NotRun() noexcept;
  void SetOutcome(std::string_view how);
  std::string Detach();

 private:
  friend class BlockingClient;
  friend absl::Status detail::Finish(BlockingLock& lock, bool in_background) noexcept;
  BlockingLock(std::shared_ptr<detail::IoThread> thread, Lock&& lock);

  void LetGo() noexcept;
  void TrackRelease();

  std::shared_ptr<detail::IoThread> thread_;  // Declared first, so that it outlives lock_.
  std::unique_ptr<Lock> lock_;
};

// `Client` with its own thread for the connections. Copies are cheap.
//
// Threads: any member may be called from any thread. Each call blocks its caller, at most until the
//   deadline of the call.
// Callbacks: those of `lost()` and of an observer run one at a time. They run on the client's
//   thread, or on a thread that is blocked in a call of the client. So do not hold a mutex during a
//   call if a callback locks the same mutex, and do not let a callback wait for a thread that may
//   be in a call. In a callback, calls of the same client fail at once with kFailedPrecondition,
//   except Attach, redis() and Close, which do not block.
// Destruction: the destructor of the last copy or BlockingLock waits for releases that are under
//   way, for 200 ms, or for up to 1 s if a lock would stay taken otherwise. Locks that are not
//   released by then expire with their ttl. After an unanswered acquire request, it waits for up to
//   the command timeout plus 0.7 s.
class BlockingClient {
 public:
  BlockingClient(const BlockingClient&) = default;
  BlockingClient(BlockingClient&&) noexcept = default;
  BlockingClient& operator=(BlockingClient other) noexcept {
    client_ = std::move(other.client_);  // First, because ~IoThread() waits for the last client.
    thread_ = std::move(other.thread_);
    return *this;
  }
  ~BlockingClient() = default;

  // As `Client::Create`. Does not wait for the connections.
  static absl::StatusOr<BlockingClient> Create(ClientOptions options);

  // As `Client::Acquire`.
  // Cancellation: a stop request on `cancel` ends the call with kCancelled, unless the lock has
  //   been acquired by then. Example: `client.Acquire("a", {}, stop)`.
  absl::StatusOr<BlockingLock> Acquire(const Names& names, AcquireOptions options = {},
                                       std::stop_token cancel = {}) const;
  // As `Client::TakeOver`, and cancelled like Acquire.
  absl::StatusOr<BlockingLock> TakeOver(const Names& names, std::string_view token,
                                        AcquireOptions options = {},
                                        const std::stop_token& cancel = {}) const;

  // These functions are described in `Client`.
  absl::StatusOr<BlockingLock> Attach(const Names& names, std::string_view token) const;
  absl::Status Resize(std::string_view name, int max_holders) const;
  absl::StatusOr<Inspection> Inspect(std::string_view name) const;
  absl::StatusOr<Inspection> Inspect(std::initializer_list<const char*>) const = delete;
  absl::StatusOr<LockPage> ListLocks(const LockCursor& cursor) const;
  absl::StatusOr<BreakPlan> PrepareBreak(std::string_view name) const;
  absl::StatusOr<BreakResult> Break(const BreakPlan& plan) const;
  absl::StatusOr<JobList> ListJobs() const;
  absl::StatusOr<JobInspection> InspectJob(std::string_view name) const;
  absl::StatusOr<bool> PauseJob(std::string_view name, std::string_view by) const;
  absl::StatusOr<bool> ResumeJob(std::string_view name, std::string_view by) const;
  absl::StatusOr<bool> ResetJob(std::string_view name) const;
  absl::StatusOr<bool> RetireJob(std::string_view name) const;
  absl::StatusOr<bool> AcknowledgeJob(std::string_view name, std::string_view by) const;
  absl::StatusOr<JobList> SyncJobs() const;
  absl::StatusOr<std::vector<NodeStatus>> Nodes() const;
  absl::StatusOr<std::vector<NodeVote>> Probe() const;
  absl::StatusOr<Stats> GetStats() const;
  absl::StatusOr<std::vector<NodeStatus>> Reconfigure() const;
  absl::StatusOr<RestartCheck> CheckRestart(const RestartCheckOptions& options = {}) const;
  void Close() const;

  // Returns a client for ordinary Redis commands, as `Client::redis` does. It needs
  // holdfast/sync/redis.h.
  // Limits: that client shares the thread that extends the locks, so a slow Pub/Sub handler or a
  //   very large batch can make them expire. For such work, create a separate BlockingRedis.
  absl::StatusOr<BlockingRedis> redis() const;

 private:
  friend class BlockingCache;
  friend struct detail::AdminCalls;

  BlockingClient(std::shared_ptr<detail::IoThread> thread, std::shared_ptr<const Client> client)
      : thread_(std::move(thread)), client_(std::move(client)) {}

  // Calls `start(handler)`, and waits for the lock that the handler gets.
  template <class Start>
  absl::StatusOr<BlockingLock> AwaitLock(const std::stop_token& cancel, Start start) const;

  std::shared_ptr<detail::IoThread> thread_;  // Declared first, so that it outlives client_.
  std::shared_ptr<const Client> client_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_CLIENT_H_
