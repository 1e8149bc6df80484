// A cache: bytes under keys, which may expire, in a Redis server or a cluster.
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
// For threads that block see holdfast/sync/cache.h.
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

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "asio/any_io_executor.hpp"
#include "holdfast/cache_options.h"
#include "holdfast/client.h"
#include "holdfast/detail/initiate.h"
#include "holdfast/redis.h"

namespace holdfast {

namespace detail {
struct CacheState;

// An operation that can be started once.
template <class Result>
using CacheCall = absl::AnyInvocable<void(Completion<Result>)>;
}  // namespace detail

// Keys and values are arbitrary bytes; a value may be empty. Copies are cheap and share the Redis
// client, which may have other users.
//
// Results: a missing key is nullopt, false or 0. A server that does not answer is an error.
//
// Errors of all operations:
//   - the errors of holdfast/redis_errors.h, such as kFailedPrecondition (WRONGTYPE) for a key of
//     another type;
//   - kInvalidArgument for options that contradict each other or are out of bounds;
//   - the errors of the codec's `decode`.
//
// Time: each operation ends within the command timeout, unless its comment says otherwise.
// Cancellation: only GetOrCompute can be cancelled.
// Threads: all members may be called from any thread. Arguments are copied, and values are encoded,
// before a call returns.
// Completion, lifetime, fork(2) and gcc 12: as for `Client` (holdfast/client.h).
class Cache {
 public:
  // Creates a cache on `redis`. GetOrCompute needs a lock client, so on this cache it fails with
  // kFailedPrecondition.
  // Errors: kInvalidArgument for invalid options.
  static absl::StatusOr<Cache> Create(Redis redis, CacheOptions options = {});

  // Creates a cache that supports GetOrCompute. The data is stored through `redis` if given, or
  // else through `locks.redis()`.
  // Errors: kInvalidArgument for invalid options; without `redis`, the errors of `Client::redis`.
  static absl::StatusOr<Cache> Create(Client locks, CacheOptions options = {});
  static absl::StatusOr<Cache> Create(Client locks, Redis redis, CacheOptions options = {});

  // Returns the value, or nullopt if there is no such key.
  // Signature: void(absl::StatusOr<std::optional<std::string>>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::optional<std::string>>))
                CompletionToken>
  auto Get(std::string_view key, CompletionToken&& completion_token) const {
    return Start(MakeGet(key), std::forward<CompletionToken>(completion_token));
  }

  // Returns the values in the order of their keys (MGET). A key of another type counts as missing.
  // Signature: void(absl::StatusOr<std::vector<std::optional<std::string>>>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<std::optional<std::string>>>))
                CompletionToken>
  auto GetMany(const Keys& keys, CompletionToken&& completion_token) const {
    return Start(MakeGetMany(keys), std::forward<CompletionToken>(completion_token));
  }

  // Stores a value, and replaces a value of any type. Returns whether the value was stored: false
  // if a condition was not met, or if the expiry is in the past. An expiry in the past removes the
  // key, or does nothing if `only_if_absent` is set.
  // Signature: void(absl::StatusOr<bool>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto Set(std::string_view key, std::string_view value, SetOptions options,
           CompletionToken&& completion_token) const {
    return Start(MakeSet(key, value, options), std::forward<CompletionToken>(completion_token));
  }

  // Stores several values. Values that do not expire are stored atomically (MSET; on a cluster,
  // for the keys of each slot). With a ttl, from `options` or from `CacheOptions::ttl`, each value
  // is stored by itself, and an error has the number of failures and the reason for the first.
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

  // Returns whether there is a key of any type.
  // Signature: void(absl::StatusOr<bool>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto Exists(std::string_view key, CompletionToken&& completion_token) const {
    return Start(MakeExists(key), std::forward<CompletionToken>(completion_token));
  }

  // Returns for each key whether it exists.
  // Signature: void(absl::StatusOr<std::vector<bool>>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<bool>>)) CompletionToken>
  auto ExistsMany(const Keys& keys, CompletionToken&& completion_token) const {
    return Start(MakeExistsMany(keys), std::forward<CompletionToken>(completion_token));
  }

  // Returns the time until the key expires, rounded down; kNoExpiry if it does not expire; nullopt
  // if there is no such key.
  // Signature: void(absl::StatusOr<std::optional<std::chrono::milliseconds>>).
  template <ASIO_COMPLETION_TOKEN_FOR(
      void(absl::StatusOr<std::optional<std::chrono::milliseconds>>)) CompletionToken>
  auto Ttl(std::string_view key, CompletionToken&& completion_token) const {
    return Start(MakeTtl(key), std::forward<CompletionToken>(completion_token));
  }

  // Sets when a key of any type expires: after `ttl`, or at `when` by the server's clock. `when`
  // is rounded down to milliseconds. An expiry in the past removes the key. Returns whether the
  // key existed.
  // Signature: void(absl::StatusOr<bool>).
  // Errors: kInvalidArgument if `ttl` is kNoExpiry. Use Persist instead.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto Expire(std::string_view key, std::chrono::milliseconds ttl,
              CompletionToken&& completion_token) const {
    return Start(MakeExpire(key, ttl), std::forward<CompletionToken>(completion_token));
  }
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto ExpireAt(std::string_view key, std::chrono::system_clock::time_point when,
                CompletionToken&& completion_token) const {
    return Start(MakeExpireAt(key, when), std::forward<CompletionToken>(completion_token));
  }

  // Removes the expiry of a key. Returns whether the key existed and had one.
  // Signature: void(absl::StatusOr<bool>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto Persist(std::string_view key, CompletionToken&& completion_token) const {
    return Start(MakePersist(key), std::forward<CompletionToken>(completion_token));
  }

  // The callback for the result of a computation. Call a Done once, on any thread. If a Done is
  // destroyed without a call, the computation counts as kCancelled.
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;
  // A function that starts a computation. The function is called on the cache's executor and must
  // not block. If the function throws, the computation fails with kInternal.
  using Compute = absl::AnyInvocable<void(Done)>;

  // Returns the value if it is fresh. Otherwise calls `compute` under a lock, so that only one
  // caller computes at a time, and stores the result for `ttl` plus `stale_for`. The result is a
  // plain value, so Get returns it too, even when it is stale.
  // Waiting: other callers wait in the lock's queue, and read the cache every 100 ms. A caller
  //   that finds a fresh value leaves the queue, and counts in `Stats::cancelled`.
  //
  // Limits: the lock's name is "compute:", the prefix and the key, at most 1 KiB together. A longer
  //   name, or an invalid `lock_ttl` or `max_hold`, is kInvalidArgument, but only when the value is
  //   missing or stale.
  //
  // Signature: void(absl::StatusOr<std::string>).
  // Errors:
  //   - The cache cannot be read: the call returns that error, and computes nothing.
  //   - `compute` fails: the call returns that error, and stores nothing. Callers that wait then
  //     compute in turn, unless they have set `ComputeOptions::share_errors`.
  //   - `wait` ends before the call has the lock: the call returns the stale value, or if there is
  //     none, the error of `Client::Acquire`, such as IsHeldByOther.
  //   - The value cannot be stored: the call returns it all the same.
  // Outages: with `CacheOptions::compute_when_unavailable`, an unavailable server or lock is no
  //   error and causes no wait. Refused logins and IsMisconfigured stay errors. A caller without
  //   the lock may get the result of another caller's `compute`. Unless there is a stale value, it
  //   waits for that result beyond `wait`, up to `max_hold`. So `compute` must not ask for its own
  //   key. A wait for the lock is made of several calls of Acquire, which all count in `Stats`.
  // Later writes win: if any process sets, removes or clears the key through a Cache while
  //   `compute` runs, or changes the expiry of its stale value, the computed value is returned but
  //   not stored. That includes a Remove of a missing key, and a Set whose condition is not met.
  //   Of a program that writes to Redis directly, a SET is respected, but a DEL goes unnoticed.
  // Claims: to detect writes, the call first creates the key KEY:holdfast-compute:XXXX, and for a
  //   stale value also KEY:holdfast-refresh:XXXX, in the slot of the value. Each write deletes the
  //   claim in the same round trip, and a script stores the value only if the claim still exists.
  //   Scan and Clear do not report claims. After a crash, they expire within the lock's TTL plus a
  //   minute. While the slot migrates, the call waits, and stores nothing if the command times out.
  // ACL permissions: +get +set +del +pexpire +eval +evalsha on all keys with the prefix. With
  //   fewer, the value is still stored, but may overwrite some later writes:
  //   - Without scripts: a write in the last round trip, or a direct write over a stale value.
  //   - Without +del for the writer: a change of the ttl, or a Set of the same value. If scripts
  //     are forbidden too, any Set over a stale value.
  //   - Without access to the claims: as without +del, and a removed key may be created again.
  //   Without +pexpire, the claim is not extended. If it expires, the value is not stored.
  // Lost lock: the value is returned but not stored, because another process may have stored a
  //   newer one.
  // Time: up to `wait`, plus the duration of `compute`, plus a few command timeouts. The call
  //   releases the lock before it completes.
  // Cancellation: completes with kCancelled, unless the call has found a fresh value or `compute`
  //   has begun. A computation is not interrupted, and the call returns its result.
  // gcc 12: with `co_await`, a `compute` that captures objects with memory must be a variable (see
  //   `Client`).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::string>)) CompletionToken>
  auto GetOrCompute(std::string_view key, ComputeOptions options, Compute compute,
                    CompletionToken&& completion_token) const {
    auto [start, cancel] =
        MakeGetOrCompute(key, options, std::move(compute), /*lock_access=*/absl::OkStatus());
    return detail::Initiate<absl::StatusOr<std::string>>(
        std::forward<CompletionToken>(completion_token), get_executor(), std::move(start),
        std::move(cancel));
  }

  // Adds to a counter and returns its new value. A missing counter starts at 0.
  // Limits: a counter is stored as a decimal number, without the codec. Get applies the codec, so
  //   use Get for counters only in a cache without a codec.
  // Signature: void(absl::StatusOr<std::int64_t>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::int64_t>)) CompletionToken>
  auto Increment(std::string_view key, IncrementOptions options,
                 CompletionToken&& completion_token) const {
    return Start(MakeIncrement(key, options), std::forward<CompletionToken>(completion_token));
  }

  // Hashes have fields with values under one key. The names of fields have no prefix. A hash
  // without fields does not exist.

  // Sets fields and returns how many of them are new. A ttl in the past removes the hash.
  // Signature: void(absl::StatusOr<std::int64_t>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::int64_t>)) CompletionToken>
  auto SetFields(std::string_view key, const Entries& fields, SetFieldsOptions options,
                 CompletionToken&& completion_token) const {
    return Start(MakeSetFields(key, fields, options),
                 std::forward<CompletionToken>(completion_token));
  }

  // Returns the value of a field, or nullopt if there is no such field or key.
  // Signature: void(absl::StatusOr<std::optional<std::string>>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::optional<std::string>>))
                CompletionToken>
  auto GetField(std::string_view key, std::string_view field,
                CompletionToken&& completion_token) const {
    return Start(MakeGetField(key, field), std::forward<CompletionToken>(completion_token));
  }

  // Returns all fields; none if there is no such key.
  // Signature: void(absl::StatusOr<std::map<std::string, std::string>>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::map<std::string, std::string>>))
                CompletionToken>
  auto GetAll(std::string_view key, CompletionToken&& completion_token) const {
    return Start(MakeGetAll(key), std::forward<CompletionToken>(completion_token));
  }

  // Removes fields and returns how many of them existed.
  // Signature: void(absl::StatusOr<std::int64_t>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::int64_t>)) CompletionToken>
  auto RemoveFields(std::string_view key, const Keys& fields,
                    CompletionToken&& completion_token) const {
    return Start(MakeRemoveFields(key, fields), std::forward<CompletionToken>(completion_token));
  }

  // Returns the keys below the prefix that match a pattern, sorted and without duplicates. `*`, `?`
  // and `[a-c]` are wildcards; `\` escapes them.
  // Signature: void(absl::StatusOr<std::vector<std::string>>).
  // Time: many command timeouts, because each master is scanned page by page.
  // Limits: keys that are added or removed during the scan may be missing or included; so may, on a
  //   cluster, keys of slots that move.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<std::string>>))
                CompletionToken>
  auto Scan(std::string_view pattern, ScanOptions options,
            CompletionToken&& completion_token) const {
    return Start(MakeScan(pattern, options), std::forward<CompletionToken>(completion_token));
  }

  // Removes all keys below the prefix, of any type, and returns their number. Clear finds the keys
  // as Scan does, but scans twice: the first pass keeps running computations from storing a value.
  // Signature: void(absl::StatusOr<std::int64_t>).
  // Locks: if the cache uses a server and database of its lock client, Clear skips Holdfast's own
  //   keys, and all keys under a longer `ClientOptions::key_prefix`, such as "shop:lock:" under
  //   "shop:". It cannot detect every overlap (docs/reference/cpp.md, Clearing a cache). Without a
  //   prefix, it skips nothing.
  // Errors: kInvalidArgument if the cache has no prefix and `whole_database` is not set, or if the
  //   locks on its server have the same prefix. After any other error, some keys may be left.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::int64_t>)) CompletionToken>
  auto Clear(ClearOptions options, CompletionToken&& completion_token) const {
    return Start(MakeClear(options, /*may_await_lock_client=*/true),
                 std::forward<CompletionToken>(completion_token));
  }

  // Returns OK if a server answers.
  // Signature: void(absl::Status).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Ping(CompletionToken&& completion_token) const {
    return Start(MakePing(), std::forward<CompletionToken>(completion_token));
  }

  // Returns the Redis client, for other commands. The client applies neither prefix nor codec.
  const Redis& redis() const;
  const std::string& prefix() const;

  using executor_type = asio::any_io_executor;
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
