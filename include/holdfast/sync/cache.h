// The cache for threads that block.
//
//   auto redis = BlockingRedis::Create({.url = "redis://localhost"});
//   auto cache = BlockingCache::Create(*redis, {.prefix = "price:"});
//   cache->Set("EUR", "1.08", {.ttl = 30s});
//   absl::StatusOr<std::optional<std::string>> price = cache->Get("EUR");
//   if (!price.ok()) return price.status();           // The server does not reply.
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
// With `compute_when_unavailable`, GetOrCompute computes a missing value even while Redis grants no
// locks, for example after a flush or a failover. All processes may then compute the value at once.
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

#include "holdfast/cache_options.h"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/returned.h"
#include "holdfast/sync/client.h"
#include "holdfast/sync/redis.h"

namespace holdfast {

class Cache;

namespace detail {
class CallbackCalls;
class IoThread;
}  // namespace detail

// A cache of byte strings in Redis, with blocking calls. Copies are cheap. For a missing key, calls
// return nullopt, false or 0. If the server cannot be reached, calls return an error.
//
// `Cache` (holdfast/cache.h) is the asynchronous form. Its members behave in the same way, and are
// described in more detail.
//
// Threads: any member may be called from any thread, and blocks that thread until the operation has
//   ended. For an event loop, StartGetOrCompute takes a callback instead.
// Callbacks: do not use the cache in a callback of the client that stores its data, because calls
//   fail there at once with kFailedPrecondition. If you created the cache with both a lock client
//   and a separate BlockingRedis, the lock client's `Observer` may use the cache. Even then,
//   GetOrCompute fails in the `Observer` if it has to acquire a lock.
// Lifetime: a cache keeps its clients alive. If nothing else uses them, destroying the last copy of
//   the cache destroys the clients too, which may block briefly.
class BlockingCache {
 public:
  // Makes a copy that shares the same connections and options.
  BlockingCache(const BlockingCache&) = default;

  // Moves the cache from another object, which may then only be destroyed or assigned to.
  BlockingCache(BlockingCache&&) noexcept = default;

  // Makes this object share the connections and options of `other`.
  BlockingCache& operator=(BlockingCache other) noexcept {
    // All change before the old cache is destroyed, because its callbacks may use this object.
    locks_thread_.swap(other.locks_thread_);
    thread_.swap(other.thread_);
    callback_calls_.swap(other.callback_calls_);
    cache_.swap(other.cache_);
    return *this;
  }

  // Closes the connections, unless a copy or a client still uses them. Destroying the last copy
  // also cancels the calls of StartGetOrCompute, and waits until their callbacks have returned.
  ~BlockingCache() = default;

  // Creates a cache that stores its data through `redis`. This cache has no lock client, so
  // GetOrCompute fails with kFailedPrecondition.
  static absl::StatusOr<BlockingCache> Create(const BlockingRedis& redis,
                                              CacheOptions options = {});

  // Creates a cache that stores its data through `locks.redis()`, and uses `locks` for the locks of
  // GetOrCompute. The data goes to the server of `ClientOptions::cache`, or by default to the
  // server or cluster that has the locks.
  static absl::StatusOr<BlockingCache> Create(const BlockingClient& locks,
                                              CacheOptions options = {});

  // Creates a cache that stores its data through `redis`, and uses `locks` for the locks of
  // GetOrCompute.
  static absl::StatusOr<BlockingCache> Create(const BlockingClient& locks,
                                              const BlockingRedis& redis,
                                              CacheOptions options = {});

  // Returns the value of `key`, or nullopt if there is no such key.
  absl::StatusOr<std::optional<std::string>> Get(std::string_view key) const;

  // Returns the values in the order of their keys, with nullopt for each missing key.
  absl::StatusOr<std::vector<std::optional<std::string>>> GetMany(const Keys& keys) const;

  // Stores `value` under `key`, replacing any existing value. Returns false if the value was not
  // stored, because `only_if_absent` or `only_if_present` prevented it, or because the expiry is in
  // the past.
  // Errors: kInvalidArgument if the value is larger than `RedisOptions::max_reply_bytes`, and so
  //   could not be read back. The same applies to SetMany and SetFields.
  absl::StatusOr<bool> Set(std::string_view key, std::string_view value,
                           SetOptions options = {}) const;

  // Stores several values in one call. Values without a TTL are stored atomically (MSET), although
  // on a cluster that holds only for the keys of each hash slot. Values with a TTL are stored one
  // by one.
  absl::Status SetMany(const Entries& entries, SetManyOptions options = {}) const;

  // Removes a key of any type. Returns whether the key existed.
  absl::StatusOr<bool> Remove(std::string_view key) const;

  // Removes several keys of any type. Returns how many of them existed.
  absl::StatusOr<std::int64_t> RemoveMany(const Keys& keys) const;

  // Returns whether the key exists, with a value of any type.
  absl::StatusOr<bool> Exists(std::string_view key) const;

  // Returns for each key whether it exists.
  absl::StatusOr<std::vector<bool>> ExistsMany(const Keys& keys) const;

  // Returns the time until the key expires, kNoExpiry if it never does, or nullopt if there is no
  // such key.
  absl::StatusOr<std::optional<std::chrono::milliseconds>> Ttl(std::string_view key) const;

  // Makes the key expire after `ttl`. A `ttl` of 0 or less removes the key. Returns whether the key
  // existed.
  absl::StatusOr<bool> Expire(std::string_view key, std::chrono::milliseconds ttl) const;

  // Makes the key expire at `when`, by the server's clock. A time in the past removes the key.
  // Returns whether the key existed.
  absl::StatusOr<bool> ExpireAt(std::string_view key,
                                std::chrono::system_clock::time_point when) const;

  // Removes the expiry of a key. Returns whether the key existed and had an expiry.
  absl::StatusOr<bool> Persist(std::string_view key) const;

  // The function with which GetOrCompute computes a value. It returns a std::string, an
  // absl::StatusOr<std::string> or a std::expected<std::string, absl::Status>. It may use the
  // cache, but a GetOrCompute of its own key does not wait: it returns the stale value, or fails
  // with an error for which IsHeldByOther is true.
  using Compute = detail::StatusOrFunction<absl::AnyInvocable, std::string>;

  // Returns the cached value of `key`. If the value is missing or stale (older than `options.ttl`),
  // calls `compute` on this thread, and stores the result. A lock lets only one caller on any host
  // compute at a time, while the others wait for its value. Of the threads that share this cache or
  // its copies, only one asks Redis for the lock, and the others wait within the process.
  // Errors: if `compute` fails, the call returns that error, and stores nothing. The call also
  //   fails if the cache cannot be read, or if `options.wait` ends before there is either a lock or
  //   a value to return. `Cache::GetOrCompute` describes the less common cases.
  // Exceptions: an exception from `compute` is rethrown after the lock is released.
  // Stale values: with `options.stale_on_error`, a stale value takes the place of the error or
  //   exception of `compute`.
  // Cancellation: a stop request on `cancel` cancels the call, unless `compute` has begun.
  absl::StatusOr<std::string> GetOrCompute(std::string_view key, ComputeOptions options,
                                           Compute compute, std::stop_token cancel = {}) const;

  // The callback through which a StartCompute function passes on its value or error. Call it once,
  // on any thread. If you destroy the callback without calling it, the computation fails with
  // kCancelled. You may still call or destroy it after the cache is gone. It takes anything that a
  // Compute function may return.
  using Done = absl::AnyInvocable<void(detail::Returned<std::string>)>;

  // A function that starts to compute a value for StartGetOrCompute, and later passes the result to
  // its Done argument. It must not block, because it runs on the client's thread, so pass the work
  // on to your event loop or thread pool. If it throws, the computation fails with kInternal.
  using StartCompute = absl::AnyInvocable<void(Done)>;

  // A function that receives the value or the error from StartGetOrCompute. It must not block,
  // because it runs on the client's thread. If it throws, the process ends.
  // Threads: the function is called exactly once, and never inside StartGetOrCompute itself, except
  //   in a forked child. It may call StartGetOrCompute, but blocking calls of the same client fail
  //   in it with kFailedPrecondition.
  using Callback = absl::AnyInvocable<void(absl::StatusOr<std::string>) &&>;

  // Gets or computes a value as GetOrCompute does, but returns at once, and later passes the value
  // or the error to `done`. No thread is occupied while the call waits, so this suits any event
  // loop. With Boost.Asio, you can use BoostCache (holdfast/sync/boost_asio.h) instead.
  //
  // `compute` is called only if this caller has to compute the value. Like `done`, it must not
  // block, so it should pass the work on to your event loop or thread pool:
  //
  //   auto compute = [](BlockingCache::Done done) {
  //     PostToLoop([done = std::move(done)]() mutable { done(AskTheBank("EUR")); });
  //   };
  //
  // Cancellation: a stop request on `cancel` ends the call with kCancelled, unless the call has
  //   found a fresh value or `compute` has begun.
  // Lifetime: let `compute` and `done` capture a reference to the cache, and not a copy, and do not
  //   destroy the cache's last copy in a callback. Destroying the last copy ends all calls with
  //   kCancelled, and waits until their `done` has returned. It does not wait for a computation:
  //   the lock is released, and a later result is discarded.
  void StartGetOrCompute(std::string_view key, ComputeOptions options, StartCompute compute,
                         std::stop_token cancel, Callback done) const;

  // Adds `options.by`, by default 1, to the counter under `key`, and returns its new value. A
  // missing counter starts at 0.
  absl::StatusOr<std::int64_t> Increment(std::string_view key, IncrementOptions options = {}) const;

  // Sets fields of the hash under `key`. Returns how many of the fields are new.
  absl::StatusOr<std::int64_t> SetFields(std::string_view key, const Entries& fields,
                                         SetFieldsOptions options = {}) const;

  // Returns one field of the hash under `key`, or nullopt if there is no such field or key.
  absl::StatusOr<std::optional<std::string>> GetField(std::string_view key,
                                                      std::string_view field) const;

  // Returns all fields of the hash under `key`, or an empty map if there is no such key.
  absl::StatusOr<std::map<std::string, std::string>> GetAll(std::string_view key) const;

  // Removes fields from the hash under `key`. Returns how many of them existed.
  absl::StatusOr<std::int64_t> RemoveFields(std::string_view key, const Keys& fields) const;

  // Returns this cache's keys that match a glob pattern, sorted and without the prefix. It scans
  // the whole database, so it may take long.
  absl::StatusOr<std::vector<std::string>> Scan(std::string_view pattern = "*",
                                                ScanOptions options = {}) const;

  // Removes all keys that start with this cache's prefix, and returns their number. If the database
  // also has locks, make sure that their keys do not start with the cache's prefix. Clear cannot
  // always recognize a lock's key, and removing it lets a second client acquire the lock
  // (`Cache::Clear` lists the cases).
  // Errors: kInvalidArgument if the cache has no prefix and `whole_database` is not set.
  absl::StatusOr<std::int64_t> Clear(ClearOptions options = {}) const;

  // Sends a PING, and returns OK if the cache's server replies.
  absl::Status Ping() const;

  // Returns the prefix that this cache puts before each key.
  const std::string& prefix() const;

  // Returns the underlying asynchronous cache, which must not outlive this object. To use it,
  // include holdfast/cache.h. Its completion handlers run on the client's thread, so they must not
  // block, and blocking calls of the same client fail in them (see `BlockingRedis::async`).
  const Cache& async() const;

 private:
  BlockingCache(std::shared_ptr<detail::IoThread> locks_thread,
                std::shared_ptr<detail::IoThread> thread, Cache&& cache);

  // The threads must outlive the cache.
  std::shared_ptr<detail::IoThread> locks_thread_;  // Null if `thread_` also runs the lock client.
  std::shared_ptr<detail::IoThread> thread_;
  std::shared_ptr<detail::CallbackCalls> callback_calls_;
  std::shared_ptr<const Cache> cache_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_CACHE_H_
