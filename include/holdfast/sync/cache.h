// The cache for threads that block.
//
//   auto redis = BlockingRedis::Create({.url = "redis://localhost"});
//   auto cache = BlockingCache::Create(*redis, {.prefix = "price:"});
//   cache->Set("EUR", "1.08", {.ttl = 30s});
//   absl::StatusOr<std::optional<std::string>> price = cache->Get("EUR");
//   if (!price.ok()) return price.status();           // The server does not answer.
//   if (!*price) …                                    // There is no such key.
//
// Computing a value in one process at a time, under a lock:
//
//   auto client = BlockingClient::Create({.nodes = {"redis://localhost"}});
//   auto rates =
//       BlockingCache::Create(*client, {.prefix = "rates:", .compute_when_unavailable = true});
//   auto today = rates->GetOrCompute("today", {.ttl = 1h, .share_errors = true},
//                                    [&] { return Download(url); });
//
// With `compute_when_unavailable`, a miss also succeeds while no lock is available, as after a
// flush or a failover. All processes may then compute the value at once.
#ifndef HOLDFAST_SYNC_CACHE_H_
#define HOLDFAST_SYNC_CACHE_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/cache_options.h"
#include "holdfast/sync/client.h"
#include "holdfast/sync/redis.h"

namespace holdfast {

class Cache;

namespace detail {
class IoThread;
}

// Has the operations of `Cache` (holdfast/cache.h), with the same results and errors. Copies are
// cheap.
//
// Threads: all members may be called from any thread, and block it until the operation has ended.
//   In a callback of the client they fail at once with kFailedPrecondition.
// Lifetime: a cache keeps its clients alive. The thread that destroys the last copy waits as the
//   client's destructor does.
class BlockingCache {
 public:
  BlockingCache(const BlockingCache&) = default;
  BlockingCache(BlockingCache&&) noexcept = default;
  BlockingCache& operator=(BlockingCache other) noexcept {
    cache_ = std::move(other.cache_);  // First, because the threads wait for their last client.
    thread_ = std::move(other.thread_);
    locks_thread_ = std::move(other.locks_thread_);
    return *this;
  }
  ~BlockingCache() = default;

  // See `Cache::Create`.
  static absl::StatusOr<BlockingCache> Create(const BlockingRedis& redis,
                                              CacheOptions options = {});
  static absl::StatusOr<BlockingCache> Create(const BlockingClient& locks,
                                              CacheOptions options = {});
  static absl::StatusOr<BlockingCache> Create(const BlockingClient& locks,
                                              const BlockingRedis& redis,
                                              CacheOptions options = {});

  absl::StatusOr<std::optional<std::string>> Get(std::string_view key) const;
  absl::StatusOr<std::vector<std::optional<std::string>>> GetMany(const Keys& keys) const;
  absl::StatusOr<bool> Set(std::string_view key, std::string_view value,
                           SetOptions options = {}) const;
  absl::Status SetMany(const Entries& entries, SetManyOptions options = {}) const;
  absl::StatusOr<bool> Remove(std::string_view key) const;
  absl::StatusOr<std::int64_t> RemoveMany(const Keys& keys) const;
  absl::StatusOr<bool> Exists(std::string_view key) const;
  absl::StatusOr<std::vector<bool>> ExistsMany(const Keys& keys) const;
  absl::StatusOr<std::optional<std::chrono::milliseconds>> Ttl(std::string_view key) const;
  absl::StatusOr<bool> Expire(std::string_view key, std::chrono::milliseconds ttl) const;
  absl::StatusOr<bool> ExpireAt(std::string_view key,
                                std::chrono::system_clock::time_point when) const;
  absl::StatusOr<bool> Persist(std::string_view key) const;

  // See `Cache::GetOrCompute`. The calling thread runs `compute`, which returns a std::string or an
  // absl::StatusOr<std::string>, and may use the cache.
  // Exceptions: an exception from `compute` is rethrown after the lock is released.
  // Cancellation: a stop request on `cancel` cancels the call.
  using Compute = absl::AnyInvocable<absl::StatusOr<std::string>()>;
  absl::StatusOr<std::string> GetOrCompute(std::string_view key, ComputeOptions options,
                                           Compute compute, std::stop_token cancel = {}) const;

  absl::StatusOr<std::int64_t> Increment(std::string_view key, IncrementOptions options = {}) const;
  absl::StatusOr<std::int64_t> SetFields(std::string_view key, const Entries& fields,
                                         SetFieldsOptions options = {}) const;
  absl::StatusOr<std::optional<std::string>> GetField(std::string_view key,
                                                      std::string_view field) const;
  absl::StatusOr<std::map<std::string, std::string>> GetAll(std::string_view key) const;
  absl::StatusOr<std::int64_t> RemoveFields(std::string_view key, const Keys& fields) const;
  absl::StatusOr<std::vector<std::string>> Scan(std::string_view pattern = "*",
                                                ScanOptions options = {}) const;
  absl::StatusOr<std::int64_t> Clear(ClearOptions options = {}) const;
  absl::Status Ping() const;

  const std::string& prefix() const;

  // Returns the asynchronous cache, which needs holdfast/cache.h. See BlockingRedis::async().
  const Cache& async() const;

 private:
  BlockingCache(std::shared_ptr<detail::IoThread> locks_thread,
                std::shared_ptr<detail::IoThread> thread, Cache&& cache);

  // The threads must outlive the cache.
  std::shared_ptr<detail::IoThread> locks_thread_;  // Null if `thread_` also runs the lock client.
  std::shared_ptr<detail::IoThread> thread_;
  std::shared_ptr<const Cache> cache_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_CACHE_H_
