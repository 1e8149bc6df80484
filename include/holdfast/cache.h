// An asynchronous cache that stores bytes under keys in a Redis server or cluster.
//
//   asio::io_context io;
//   auto cache = Cache::Create(*Redis::Create(io.get_executor(), {}), {.prefix = "price:"});
//   cache->Set("EUR", "1.08", {.ttl = 30s}, [&](absl::StatusOr<bool> set) {
//     cache->Get("EUR", [&](absl::StatusOr<std::optional<std::string>> price) {
//       if (price.ok() && *price) std::cout << **price << "\n";
//       cache = absl::CancelledError();       // Destroys the last copy, so that io.run() returns.
//     });
//   });
//   io.run();
//
// For threads that block, use BlockingCache (holdfast/sync/cache.h).
#ifndef HOLDFAST_CACHE_H_
#define HOLDFAST_CACHE_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "asio/any_io_executor.hpp"
#include "holdfast/cache_options.h"
#include "holdfast/client.h"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/initiate.h"
#include "holdfast/detail/returned.h"
#include "holdfast/redis.h"

namespace holdfast {

namespace detail {
struct CacheState;

// An operation that can be started once.
template <class Result>
using CacheCall = absl::AnyInvocable<void(Completion<Result>)>;
}  // namespace detail

// A cache in Redis, with asynchronous calls. Keys and values are arbitrary bytes, and a value may
// be empty. Copies of a Cache are cheap, and share one Redis client, which other code may use too.
//
// Results: a missing key is reported as nullopt, false or 0. A server that does not reply is an
//   error, and not a cache miss.
//
// Errors: every operation can fail with
//   - the error of a Redis command (holdfast/redis_errors.h), such as kFailedPrecondition
//     (WRONGTYPE) for a key of another type;
//   - kInvalidArgument for options that contradict each other or are out of range;
//   - the error that your `CacheCodec::decode` function returns for a stored value.
//
// Sizes: a value may have at most `RedisOptions::max_reply_bytes` bytes after encoding, because a
//   larger one could not be read back. Set, SetMany and SetFields fail with kInvalidArgument if a
//   value is too large, and then store none of their values. The values that GetMany or GetAll
//   returns may be larger together.
// Order: the writes that one thread starts for a key take effect in that order, even if the thread
//   does not wait for their results. Clear is the exception.
// Time: each operation ends within the Redis client's `command_timeout`, unless its comment says
//   otherwise.
// Cancellation: only GetOrCompute can be cancelled.
// Threads: any member may be called from any thread. Arguments are copied, and values are encoded,
//   before a call returns.
//
// Completion: the last argument of an operation is an Asio completion token, such as a callback or
//   use_awaitable. Errors are returned as values, and are not thrown.
// Lifetime: a Cache must not outlive the context of its executor. A child of fork(2) must create
//   its own, because operations on the parent's object fail with kFailedPrecondition.
//
// The rules of `Client` (holdfast/client.h) on completion tokens, lifetime and fork(2) apply here
// in full.
class Cache {
 public:
  // Creates a cache that stores its data through `redis`. All operations work except GetOrCompute,
  // which needs a lock client and fails with kFailedPrecondition.
  // Errors: kInvalidArgument for invalid options.
  static absl::StatusOr<Cache> Create(Redis redis, CacheOptions options = {});

  // Creates a cache that stores its data through `locks.redis()`, and uses `locks` for the locks of
  // GetOrCompute.
  // Errors: kInvalidArgument for invalid options, and kFailedPrecondition if `locks` has several
  //   servers or clusters, but no `ClientOptions::cache` that says where to store the data.
  static absl::StatusOr<Cache> Create(Client locks, CacheOptions options = {});

  // Creates a cache that stores its data through `redis`, and uses `locks` for the locks of
  // GetOrCompute.
  // Errors: kInvalidArgument for invalid options.
  static absl::StatusOr<Cache> Create(Client locks, Redis redis, CacheOptions options = {});

  // Returns the value of a key, or nullopt if there is no such key.
  // Signature: void(absl::StatusOr<std::optional<std::string>>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::optional<std::string>>))
                CompletionToken>
  auto Get(std::string_view key, CompletionToken&& completion_token) const {
    return Start(MakeGet(key), std::forward<CompletionToken>(completion_token));
  }

  // Returns the values of several keys, in the order of `keys`. A key that is missing, or has
  // another Redis type, gives nullopt. The values are read atomically (MGET), although on a cluster
  // that holds only for the keys of each slot.
  // Signature: void(absl::StatusOr<std::vector<std::optional<std::string>>>).
  // Limits: more than 100,000 keys, or more than `RedisOptions::max_reply_elements`, are read in
  //   several parts, which is not atomic.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<std::optional<std::string>>>))
                CompletionToken>
  auto GetMany(const Keys& keys, CompletionToken&& completion_token) const {
    return Start(MakeGetMany(keys), std::forward<CompletionToken>(completion_token));
  }

  // Stores a value, replacing any existing key of that name, whatever its Redis type. Returns false
  // if the value was not stored, because `only_if_absent` or `only_if_present` prevented it, or
  // because the expiry is in the past. An expiry in the past removes the key, unless
  // `only_if_absent` is set.
  // Signature: void(absl::StatusOr<bool>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto Set(std::string_view key, std::string_view value, SetOptions options,
           CompletionToken&& completion_token) const {
    return Start(MakeSet(key, value, options), std::forward<CompletionToken>(completion_token));
  }

  // Stores several values in one call. Without a TTL, the values are stored atomically with MSET,
  // although on a cluster that is atomic only for the keys of each slot. With a TTL, from `options`
  // or `CacheOptions::ttl`, each value gets its own SET, so some may be stored while others fail.
  // The error then says how many failed, and why the first one did.
  // Signature: void(absl::Status).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto SetMany(const Entries& entries, SetManyOptions options,
               CompletionToken&& completion_token) const {
    return Start(MakeSetMany(entries, options), std::forward<CompletionToken>(completion_token));
  }

  // Removes a key of any type. Returns whether the key existed.
  // Signature: void(absl::StatusOr<bool>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto Remove(std::string_view key, CompletionToken&& completion_token) const {
    return Start(MakeRemove(key), std::forward<CompletionToken>(completion_token));
  }

  // Removes keys of any type. Returns how many of them existed.
  // Signature: void(absl::StatusOr<std::int64_t>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::int64_t>)) CompletionToken>
  auto RemoveMany(const Keys& keys, CompletionToken&& completion_token) const {
    return Start(MakeRemoveMany(keys), std::forward<CompletionToken>(completion_token));
  }

  // Returns whether the key exists, whatever its Redis type.
  // Signature: void(absl::StatusOr<bool>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto Exists(std::string_view key, CompletionToken&& completion_token) const {
    return Start(MakeExists(key), std::forward<CompletionToken>(completion_token));
  }

  // Returns for each key whether it exists, in the order of `keys`.
  // Signature: void(absl::StatusOr<std::vector<bool>>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<bool>>)) CompletionToken>
  auto ExistsMany(const Keys& keys, CompletionToken&& completion_token) const {
    return Start(MakeExistsMany(keys), std::forward<CompletionToken>(completion_token));
  }

  // Returns the time until the key expires, rounded down to milliseconds. The result is kNoExpiry
  // if the key does not expire, and nullopt if there is no such key.
  // Signature: void(absl::StatusOr<std::optional<std::chrono::milliseconds>>).
  template <ASIO_COMPLETION_TOKEN_FOR(
      void(absl::StatusOr<std::optional<std::chrono::milliseconds>>)) CompletionToken>
  auto Ttl(std::string_view key, CompletionToken&& completion_token) const {
    return Start(MakeTtl(key), std::forward<CompletionToken>(completion_token));
  }

  // Makes a key of any type expire after `ttl`, and returns whether the key existed. A `ttl` of 0
  // or less removes the key.
  // Signature: void(absl::StatusOr<bool>).
  // Errors: kInvalidArgument if `ttl` is kNoExpiry. Use Persist instead.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto Expire(std::string_view key, std::chrono::milliseconds ttl,
              CompletionToken&& completion_token) const {
    return Start(MakeExpire(key, ttl), std::forward<CompletionToken>(completion_token));
  }

  // Makes a key of any type expire at `when`, and returns whether the key existed. The time is
  // rounded down to milliseconds, and is measured by the server's clock. A time in the past removes
  // the key.
  // Signature: void(absl::StatusOr<bool>).
  // Errors: kInvalidArgument if `when` is more than 100 years (kLongestTtl) from now.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto ExpireAt(std::string_view key, std::chrono::system_clock::time_point when,
                CompletionToken&& completion_token) const {
    return Start(MakeExpireAt(key, when), std::forward<CompletionToken>(completion_token));
  }

  // Removes the expiry of a key, so that it stays until it is deleted. Returns whether the key
  // existed and had an expiry.
  // Signature: void(absl::StatusOr<bool>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto Persist(std::string_view key, CompletionToken&& completion_token) const {
    return Start(MakePersist(key), std::forward<CompletionToken>(completion_token));
  }

  // The callback through which your Compute function hands its value or error to GetOrCompute. Call
  // it once, on any thread. If you destroy the callback without calling it, the computation fails
  // with kCancelled. It takes a string, an absl::Status with an error, an absl::StatusOr or a
  // std::expected<std::string, absl::Status>.
  using Done = absl::AnyInvocable<void(detail::Returned<std::string>)>;

  // Your function that starts to compute a value for GetOrCompute, and later passes the result to
  // its Done argument. It is called on the cache's executor, and must not block. If it throws, the
  // computation fails with kInternal.
  using Compute = absl::AnyInvocable<void(Done)>;

  // Returns the cached value, or computes and stores it if it is missing or stale, or if the codec
  // rejects it (CacheCodec). `compute` runs under a lock, so only one caller in all processes
  // computes a key at a time. With the prefix "price:" and the key "EUR", that lock has the name
  // "compute:price:EUR".
  //
  // A computed value is fresh for `ComputeOptions::ttl`, and then stays in the cache as a stale
  // value for `ComputeOptions::stale_for`. It is stored like any other value, so Get returns it
  // too, even when it is stale.
  //
  // Signature: void(absl::StatusOr<std::string>).
  // Waiting: of the callers of one key in this cache and its copies, only the first asks for the
  //   lock. It reads the cache every 100 ms, and passes a fresh value on to the others, which wait
  //   in the process, each with its own `wait` and cancellation. If the first caller fails, gives
  //   up or loses the lock, the next one takes its place. If the first caller finds a fresh value
  //   while it waits for the lock, the lock client counts the abandoned wait in `Stats::cancelled`.
  // Limits: the lock's name may have at most 1 KiB, and consists of "compute:", the prefix and the
  //   key. If the name is too long, or `lock_ttl` or `max_hold` is invalid, the call fails with
  //   kInvalidArgument. These are checked only when the value is missing or stale.
  // Errors: the result depends on the step that fails.
  //   - If the cache cannot be read, the call returns that error, and computes nothing.
  //   - If `compute` fails, the call stores nothing. It returns that error, or the stale value with
  //     `ComputeOptions::stale_on_error`. The waiting callers then compute in turn, unless they
  //     have set `ComputeOptions::share_errors`.
  //   - If `wait` ends before the call has the lock, the call returns the stale value. If there is
  //     none, it returns the error of `Client::Acquire`. For example, IsHeldByOther(status) is true
  //     if another caller is still computing.
  //   - If the computed value cannot be stored, the call still returns it. If the value is larger
  //     than `RedisOptions::max_reply_bytes`, the callers that wait in this cache and its copies
  //     get it too, and the lock client logs a warning.
  // Outages: with `CacheOptions::compute_when_unavailable`, the call neither fails nor waits when
  //   the cache's server or the lock is unavailable, but computes without the lock. It still fails
  //   if the credentials are rejected, or if the lock client's configuration does not fit the
  //   servers.
  //   - During an outage, callers of one key in this cache and its copies share one computation, so
  //     you may get the result of another caller's `compute`.
  //   - Unless there is a stale value, a caller waits for the shared result even beyond `wait`, up
  //     to `max_hold`. So `compute` must not call GetOrCompute for its own key.
  //   - With this option, the call waits for the lock by calling Acquire repeatedly, and `Stats`
  //     counts each Acquire.
  // Concurrent writes: if the key is written while `compute` runs, the computed value is returned
  //   but not stored. A write is any call of a Cache, in any process, that sets, removes or clears
  //   the key, or changes the expiry of its stale value. Even a Remove of a missing key counts, and
  //   so does a Set whose condition is not met. If a program writes to Redis directly, its SET
  //   counts too, but its DEL goes unnoticed.
  // Claims: to detect concurrent writes, the call first creates a marker key, called a claim, in
  //   the slot of the value. The claim is KEY:holdfast-compute:XXXX, and for a stale value there is
  //   also KEY:holdfast-refresh:XXXX. Each write deletes the claim in the same round trip, and a
  //   script stores the computed value only if the claim still exists. Scan and Clear do not report
  //   claims. After a crash, claims expire within the lock's TTL plus a minute. While the slot is
  //   migrating, the call waits, and stores nothing if the command times out.
  // Permissions: the ACL should allow +get +set +del +pexpire +eval +evalsha on all keys with the
  //   prefix. With fewer permissions, GetOrCompute still stores the computed value, but misses some
  //   concurrent writes and overwrites them:
  //   - Without +eval and +evalsha, it misses a write that arrives during its last round trip.
  //   - If the client that makes the concurrent write lacks +del, GetOrCompute misses a change of
  //     the TTL, and a Set of the same value.
  //   - If the ACL's key patterns exclude the claims, it misses the same writes as without +del,
  //     and can also bring back a key that was removed.
  //   - Without +pexpire, the claim is not extended. If a long computation outlasts the claim, the
  //     value is not stored.
  // Lost lock: if the lock is lost while `compute` runs, the value is returned but not stored,
  //   because another process may have stored a newer value.
  // Time: up to `wait`, plus the duration of `compute`, plus a few command timeouts. The call
  //   releases the lock before it completes.
  // Cancellation: completes with kCancelled, unless the call has found a fresh value or `compute`
  //   has begun. A computation is not interrupted, and the call returns its result.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::string>)) CompletionToken>
  auto GetOrCompute(std::string_view key, ComputeOptions options, Compute compute,
                    CompletionToken&& completion_token) const {
    auto [start, cancel] =
        MakeGetOrCompute(key, options, std::move(compute), /*lock_access=*/absl::OkStatus());
    return detail::Initiate<absl::StatusOr<std::string>>(
        std::forward<CompletionToken>(completion_token), get_executor(), std::move(start),
        std::move(cancel));
  }

  // Adds `options.by` to a counter, and returns its new value. A missing counter starts at 0.
  // Limits: a counter is stored as a plain decimal number, even if the cache has a codec
  //   (`CacheOptions::codec`). Get would try to decode that number, so read counters with Get only
  //   if the cache has no codec.
  // Signature: void(absl::StatusOr<std::int64_t>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::int64_t>)) CompletionToken>
  auto Increment(std::string_view key, IncrementOptions options,
                 CompletionToken&& completion_token) const {
    return Start(MakeIncrement(key, options), std::forward<CompletionToken>(completion_token));
  }

  // Sets fields of the Redis hash `key`, and returns how many of them are new. The cache's prefix
  // applies to `key`, but not to the names of the fields. If `options.ttl` is 0 or less, the call
  // removes the whole hash instead.
  // Signature: void(absl::StatusOr<std::int64_t>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::int64_t>)) CompletionToken>
  auto SetFields(std::string_view key, const Entries& fields, SetFieldsOptions options,
                 CompletionToken&& completion_token) const {
    return Start(MakeSetFields(key, fields, options),
                 std::forward<CompletionToken>(completion_token));
  }

  // Returns the value of one field of the hash `key`, or nullopt if there is no such field or key.
  // Signature: void(absl::StatusOr<std::optional<std::string>>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::optional<std::string>>))
                CompletionToken>
  auto GetField(std::string_view key, std::string_view field,
                CompletionToken&& completion_token) const {
    return Start(MakeGetField(key, field), std::forward<CompletionToken>(completion_token));
  }

  // Returns all fields of the hash `key` with their values, or an empty map if there is no such
  // key.
  // Signature: void(absl::StatusOr<std::map<std::string, std::string>>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::map<std::string, std::string>>))
                CompletionToken>
  auto GetAll(std::string_view key, CompletionToken&& completion_token) const {
    return Start(MakeGetAll(key), std::forward<CompletionToken>(completion_token));
  }

  // Removes fields from the hash `key`, and returns how many of them existed. When its last field
  // is removed, the hash no longer exists.
  // Signature: void(absl::StatusOr<std::int64_t>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::int64_t>)) CompletionToken>
  auto RemoveFields(std::string_view key, const Keys& fields,
                    CompletionToken&& completion_token) const {
    return Start(MakeRemoveFields(key, fields), std::forward<CompletionToken>(completion_token));
  }

  // Returns the keys of this cache that match a glob pattern, sorted and without duplicates. `*`,
  // `?` and `[a-c]` are wildcards, and a backslash escapes them. Neither the pattern nor the
  // returned keys include the cache's prefix.
  // Signature: void(absl::StatusOr<std::vector<std::string>>).
  // Time: the call can take many command timeouts, because it scans each master page by page.
  // Limits: a key that is added or removed during the scan may or may not be returned. On a
  //   cluster, the same applies to a key whose slot moves during the scan.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<std::string>>))
                CompletionToken>
  auto Scan(std::string_view pattern, ScanOptions options,
            CompletionToken&& completion_token) const {
    return Start(MakeScan(pattern, options), std::forward<CompletionToken>(completion_token));
  }

  // Removes all keys that start with the cache's prefix, whatever their type, and returns their
  // number. Clear scans the keys twice. The first pass ensures that GetOrCompute calls that are in
  // progress do not store their values afterwards, and the second pass removes the keys. Like Scan,
  // it can take many command timeouts. A key that is written meanwhile may or may not be removed,
  // so wait for the result before you store new values.
  // Signature: void(absl::StatusOr<std::int64_t>).
  // Locks: deleting the key of a held lock lets a second client acquire the lock. So give the cache
  //   its own database, or a prefix that does not overlap with the locks'
  //   `ClientOptions::key_prefix`.
  // Precautions: if the cache uses the same server and database as its lock client, Clear protects
  //   the locks as follows.
  //   - It skips Holdfast's internal keys, such as the counters of the fencing tokens.
  //   - If the locks' prefix extends the cache's prefix, as "shop:lock:" extends "shop:", it skips
  //     all keys under the locks' prefix, even a cached value.
  //   - If the two prefixes are equal, it fails.
  // Clusters: on a cluster or a sharded service, the key of each lock begins with a hash tag, so
  //   the prefixes cannot overlap, and only the first precaution applies. However, Clear takes all
  //   three on a sharded service while it cannot ask the lock client: when that client is closed or
  //   disconnected, and in its callbacks.
  // Limits: in the following cases, Clear cannot recognize the locks under the cache's prefix, so
  //   it deletes them.
  //   - The cache's prefix extends the locks' prefix. For example, with the key prefix "shop:", the
  //     lock "cache:a" has the key "shop:cache:a", which is under the cache prefix "shop:cache:".
  //   - Another lock library, or a Holdfast client with different settings, stores locks under the
  //     cache's prefix.
  //   - The cache and the lock client use different addresses for the same server, such as
  //     localhost and 127.0.0.1.
  //   - The cache was created without a lock client.
  //   - The cache has no prefix, and you pass `whole_database`.
  // Errors: kInvalidArgument if the cache has no prefix and `whole_database` is not set, or if the
  //   cache and the locks on its server have the same prefix. After any other error, some keys may
  //   be left.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::int64_t>)) CompletionToken>
  auto Clear(ClearOptions options, CompletionToken&& completion_token) const {
    return Start(MakeClear(options, /*may_await_lock_client=*/true),
                 std::forward<CompletionToken>(completion_token));
  }

  // Sends a PING, and returns OK if a server of the cache replies.
  // Signature: void(absl::Status).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Ping(CompletionToken&& completion_token) const {
    return Start(MakePing(), std::forward<CompletionToken>(completion_token));
  }

  // Returns the cache's Redis client, with which you can send any other command. Commands that you
  // send this way get no key prefix, and their values bypass `CacheOptions::codec`.
  const Redis& redis() const;

  // Returns `CacheOptions::prefix`, which the cache puts before every key.
  const std::string& prefix() const;

  // The type of the cache's Asio executor.
  using executor_type = asio::any_io_executor;

  // Returns the executor on which the cache runs, which is that of its Redis client.
  executor_type get_executor() const;

 private:
  friend class BlockingCache;

  template <class T>
  using Call = detail::CacheCall<absl::StatusOr<T>>;
  using StatusCall = detail::CacheCall<absl::Status>;

  explicit Cache(std::shared_ptr<const detail::CacheState> state) : state_(std::move(state)) {}

  template <class Result, class Token>
  auto Start(detail::CacheCall<Result> call, Token&& token) const {
    return detail::Initiate<Result>(std::forward<Token>(token), get_executor(), std::move(call));
  }

  Call<std::optional<std::string>> MakeGet(std::string_view key) const;
  Call<std::vector<std::optional<std::string>>> MakeGetMany(const Keys& keys) const;
  Call<bool> MakeSet(std::string_view key, std::string_view value, const SetOptions& options) const;
  StatusCall MakeSetMany(const Entries& entries, const SetManyOptions& options) const;
  Call<bool> MakeRemove(std::string_view key) const;
  Call<std::int64_t> MakeRemoveMany(const Keys& keys) const;
  Call<bool> MakeExists(std::string_view key) const;
  Call<std::vector<bool>> MakeExistsMany(const Keys& keys) const;
  Call<std::optional<std::chrono::milliseconds>> MakeTtl(std::string_view key) const;
  Call<bool> MakeExpire(std::string_view key, std::chrono::milliseconds ttl) const;
  Call<bool> MakeExpireAt(std::string_view key, std::chrono::system_clock::time_point when) const;
  Call<bool> MakePersist(std::string_view key) const;
  Call<std::int64_t> MakeIncrement(std::string_view key, const IncrementOptions& options) const;
  Call<std::int64_t> MakeSetFields(std::string_view key, const Entries& fields,
                                   const SetFieldsOptions& options) const;
  Call<std::optional<std::string>> MakeGetField(std::string_view key, std::string_view field) const;
  Call<std::map<std::string, std::string>> MakeGetAll(std::string_view key) const;
  Call<std::int64_t> MakeRemoveFields(std::string_view key, const Keys& fields) const;
  Call<std::vector<std::string>> MakeScan(std::string_view pattern,
                                          const ScanOptions& options) const;
  Call<std::int64_t> MakeClear(const ClearOptions& options, bool may_await_lock_client) const;
  StatusCall MakePing() const;
  // Also returns the function that cancels the operation. If `lock_access` is an error, the
  // operation ends with it instead of acquiring the lock.
  std::pair<Call<std::string>, std::function<void()>> MakeGetOrCompute(
      std::string_view key, const ComputeOptions& options, Compute compute,
      absl::Status lock_access) const;

  std::shared_ptr<const detail::CacheState> state_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CACHE_H_
