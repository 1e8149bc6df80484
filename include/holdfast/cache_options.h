// The options and argument types of Cache (holdfast/cache.h) and BlockingCache.
#ifndef HOLDFAST_CACHE_OPTIONS_H_
#define HOLDFAST_CACHE_OPTIONS_H_

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/returned.h"
#include "holdfast/detail/standard.h"

namespace holdfast {

// The TTL of a cache key that never expires.
inline constexpr std::chrono::milliseconds kNoExpiry = std::chrono::milliseconds::max();

// The longest finite TTL that the cache accepts, 100 years. An absolute expiry time may be at most
// this far in the future. For a key that never expires, use kNoExpiry.
inline constexpr std::chrono::milliseconds kLongestTtl = std::chrono::hours(24 * 365 * 100);

// The default of `ComputeOptions::wait`, which lets GetOrCompute wait longer where that option says
// so. It differs from 5 s by a millisecond, so that a `wait` of 5 s that you set is never extended.
inline constexpr std::chrono::milliseconds kDefaultComputeWait{5'001};

// Converts cached values to the bytes that are stored in Redis, and back, for example to compress
// them. Set both functions or neither.
// Errors: if `decode` returns an error, a read such as Get fails with that error, and adds the key
//   to the message. GetOrCompute instead logs the error, computes the value again, and replaces the
//   rejected bytes. If `decode` cannot judge the bytes at present, for example because a key
//   service is down, return kUnavailable. GetOrCompute then fails too, and replaces nothing.
// Exceptions: an exception from either function counts as an error with the code kInternal.
// Formats: if processes with different formats run at the same time, as in a rolling deployment,
//   give each format its own `CacheOptions::prefix`. Otherwise they replace each other's values.
// Threads: both functions must be thread-safe, and must not block. They are called concurrently, on
//   the threads that call the cache and on the threads of its executor.
struct CacheCodec {
  // Returns the bytes to store in Redis for `value`.
  std::function<std::string(std::string_view value)> encode = {};

  // Returns the value for the bytes that were read from Redis, or an error if they are invalid. The
  // result may be an absl::StatusOr<std::string> or a std::expected<std::string, absl::Status>.
  detail::StatusOrFunction<std::function, std::string, std::string_view> decode = {};
};

// The settings of a cache. `Cache::Create` fails with kInvalidArgument if one is out of range.
struct CacheOptions {
  // The string that the cache puts before every key in Redis, such as "price:". It may have any
  // bytes. The keys in results do not include it.
  std::string prefix = {};

  // The default TTL, for values whose call gives no `ttl`. 0 means that these values never expire.
  // Note that 0 has a different meaning in the options of a call such as Set, where it removes the
  // key. There, use kNoExpiry for a value that never expires.
  std::chrono::milliseconds ttl{0};

  // Converts values before they are stored and after they are read, for example to compress them.
  // It applies to the values of hash fields too, but not to their names, and not to counters.
  CacheCodec codec = {};

  // Whether GetOrCompute computes the value instead of failing when the cache's server or the lock
  // is unavailable. It then computes without the lock, so all processes may compute the same value
  // at once. Only the callers of one key in this Cache object and its copies still share one
  // computation. The details depend on what has failed:
  //   - If the cache's server is down or loading, nothing is stored. If the server hangs, the call
  //     first waits for one command timeout. If the key's master in a cluster is down, the call
  //     first waits for 500 ms.
  //   - If the cache's server rejects writes (READONLY, NOREPLICAS, OOM), the call computes under
  //     the lock, and stores nothing.
  //   - If too few servers can grant the lock, only the first process that began to compute the key
  //     stores its value, and only if nobody has written the key meanwhile. Storing needs the ACL
  //     permissions +eval +evalsha. A server cannot grant locks while it is down, rejects writes,
  //     or is in quarantine (a waiting period for a server that may have lost its locks).
  //   - If a server fails during the call, any wait ends within about a second.
  //   - If the client is making its first attempt to connect, the call waits for that attempt.
  //   - If the credentials, a certificate or the server list are wrong, or a lock server is a
  //     replica, the call still fails. A wrong host or port looks like an outage, so alert on
  //     connection errors.
  //
  // Callers that share a computation get the same value or error, with these exceptions. If the
  // computation throws, each of the other callers starts its own at once. If the computation is
  // cancelled or exceeds `max_hold`, one caller starts a new shared computation, but callers whose
  // `wait` is over start their own. After a write to the key through this cache, later callers do
  // not join the running computation. A write by another process does not have that effect.
  bool compute_when_unavailable = false;
};

// The options of `Cache::Set`. Set at most one of `ttl`, `expires_at` and `keep_ttl`, and at most
// one of `only_if_absent` and `only_if_present`.
struct SetOptions {
  // How long until the value expires. The default is `CacheOptions::ttl`. With kNoExpiry, the value
  // never expires. A TTL of 0 or less removes the key instead of storing the value.
  std::optional<std::chrono::milliseconds> ttl = {};

  // The time at which the value expires, by the server's clock. It is rounded down to milliseconds.
  // This option needs Redis 6.2 or later. If the time is in the past by this machine's clock, the
  // key is removed.
  std::optional<std::chrono::system_clock::time_point> expires_at = {};

  // Whether to keep the key's present expiry when its value is replaced (KEEPTTL). If the key does
  // not exist yet, it is created without an expiry.
  bool keep_ttl = false;

  // Whether to store the value only if the key does not exist yet (NX).
  bool only_if_absent = false;

  // Whether to store the value only if the key already exists (XX).
  bool only_if_present = false;
};

// The options of `Cache::SetMany`.
struct SetManyOptions {
  // How long until each value expires. The default is `CacheOptions::ttl`. With kNoExpiry, the
  // values never expire. A TTL of 0 or less removes the keys.
  std::optional<std::chrono::milliseconds> ttl = {};
};

// The options of `Cache::SetFields`.
struct SetFieldsOptions {
  // How long until the whole hash expires. The default is `CacheOptions::ttl`. If this option is
  // not set and `CacheOptions::ttl` is 0, the hash keeps its present expiry.
  std::optional<std::chrono::milliseconds> ttl = {};
};

// The options of `Cache::Increment`.
struct IncrementOptions {
  // The amount to add to the counter, which may be negative.
  std::int64_t by = 1;

  // The TTL that the counter gets if this call creates it. An existing counter keeps its expiry.
  // The TTL must be more than 0, and the default is `CacheOptions::ttl`.
  std::optional<std::chrono::milliseconds> ttl = {};
};

// The options of `Cache::Scan`.
struct ScanOptions {
  // How many keys the server examines for each SCAN command (COUNT), from 1 to 100,000. The server
  // serves no other client during that command. So that the reply fits, the cache asks for at most
  // one key per KiB of `RedisOptions::max_reply_bytes`, and for a quarter of `max_reply_elements`.
  int page = 1'000;

  // The most keys that Scan may return. If more keys match, it fails with kResourceExhausted.
  std::size_t max_keys = 1'000'000;
};

// The options of `Cache::Clear`.
struct ClearOptions {
  // Whether Clear may run on a cache without a prefix, where it removes all keys of the database.
  // Never set this for a database that has locks, because Clear would also remove the locks and the
  // counters of their fencing tokens.
  bool whole_database = false;

  // How many keys the server examines for each SCAN command (COUNT), from 1 to 100,000.
  int page = 1'000;
};

// The options of `Cache::GetOrCompute`.
struct ComputeOptions {
  // How long a computed value is fresh, which means that GetOrCompute returns it without computing
  // again. It must be more than 0, and the default is `CacheOptions::ttl`.
  std::optional<std::chrono::milliseconds> ttl = {};

  // How long the value stays in the cache after `ttl`, as a stale value that callers can fall back
  // on. This option needs a finite `ttl`, here or in CacheOptions. A caller gets the stale value
  // if its `wait` ends before it has the lock. To get the stale value at once while another caller
  // computes, set `wait` to 0.
  //
  // GetOrCompute treats a value as stale if its remaining TTL in Redis is within `stale_for`. All
  // callers must therefore use the same `stale_for` for a key. If you store a value with Set and a
  // TTL of at most `stale_for`, that value is stale from the start.
  // Errors: the stale value does not hide every error. The call still fails if Redis denies access
  //   (kPermissionDenied), or if the lock client's configuration does not fit the servers
  //   (IsMisconfigured(status) is true). Without `stale_on_error`, it also fails if the computation
  //   fails.
  std::chrono::milliseconds stale_for{0};

  // How long GetOrCompute waits while another caller computes the value, from 0 to kWaitForever.
  // When the time runs out, the call returns the stale value if there is one, and fails otherwise.
  //
  // By default, the call waits for 5 s. If it would then fail because another caller has the lock,
  // it goes on waiting for the lock's TTL plus 10 s. So if the computing process has crashed, its
  // lock expires in time for another caller to compute the value. A `wait` that you set is not
  // extended.
  std::chrono::milliseconds wait = kDefaultComputeWait;

  // The TTL of the lock that is held during the computation. The lock is extended automatically
  // until the computation ends, so this TTL is how long a crashed process can block the others.
  std::chrono::milliseconds lock_ttl{10'000};

  // How long a computation may keep extending its lock. After that, the lock expires, and another
  // process may compute the value. 0 means no limit, so a computation that hangs blocks the key in
  // all other processes.
  std::chrono::milliseconds max_hold{0};

  // Whether a call that is waiting for another caller's computation returns that computation's
  // error, instead of computing the value itself. Errors are shared only within one Cache object
  // and its copies. Without this option, the waiting callers compute one after another, and the
  // last of them may run out of `wait`.
  //
  // Errors are not stored, so other processes and later calls compute again. An error is never
  // shared if the computing call was cancelled, threw an exception or lost its lock, or if it
  // detected that the key was written during the computation.
  //
  // A waiting caller gets the shared error even if there is a stale value, unless that caller has
  // set `stale_on_error`.
  bool share_errors = false;

  // Whether the call returns the stale value if the computation that should refresh it returns an
  // error or throws. The lock client then logs the error (`Observer::OnNodeWarning`). The value
  // stays stale, so the next call tries to refresh it again. This option needs `stale_for`.
  // Errors: the call still fails if the stale value has expired or was removed during the
  //   computation, if the call was cancelled, or if the computation's error is kCancelled.
  bool stale_on_error = false;
};

// An ordered list of cache keys, or of the field names of a hash. Functions that take Keys accept
// strings in braces, such as `{"EUR", "GBP"}`, or a vector of strings.
class Keys {
 public:
  // Makes an empty list.
  Keys() = default;

  // Makes a list from copies of one or more strings.
  template <std::convertible_to<std::string_view> First,
            std::convertible_to<std::string_view>... More>
  Keys(const First& first, const More&... more)  // NOLINT(google-explicit-constructor)
      : list_{std::string(std::string_view(first)), std::string(std::string_view(more))...} {}

  // Makes a list from a vector of strings. This is a template so that the compiler cannot mistake
  // strings in braces for the arguments of a vector's constructor.
  template <std::same_as<std::vector<std::string>> Strings>
  Keys(Strings keys)  // NOLINT(google-explicit-constructor)
      : list_(std::move(keys)) {}

  // Returns the keys in the order in which they were given.
  const std::vector<std::string>& list() const { return list_; }

 private:
  std::vector<std::string> list_;
};

// A list of cache keys with their values, or of hash fields with their values. If a key is given
// twice, its last value counts. Functions that take Entries accept a map, a vector of pairs, and
// these forms:
//
//   {{"EUR", "1.08"}, {"GBP", "0.86"}}
//   Entries().Add("EUR", "1.08")
class Entries {
 public:
  // A key or field name, and its value.
  using Entry = std::pair<std::string, std::string>;

  // Makes an empty list, which you can fill with Add.
  Entries() = default;

  // Makes a list from pairs in braces, such as `{{"EUR", "1.08"}, {"GBP", "0.86"}}`.
  Entries(std::initializer_list<std::pair<std::string_view, std::string_view>> entries) {
    AddAll(entries);
  }

  // Makes a list from copies of the elements of a map, or of another container of pairs.
  template <class Range>
    requires requires(const Range& range) { Entry(*range.begin()); }
  Entries(const Range& entries) {  // NOLINT(google-explicit-constructor)
    AddAll(entries);
  }

  // Appends a key and its value, and returns this list so that calls can be chained.
  Entries& Add(std::string_view key, std::string_view value) & {
    list_.emplace_back(key, value);
    return *this;
  }

  // Appends a key and its value to a temporary list, as in `Entries().Add("EUR", "1.08")`.
  Entries&& Add(std::string_view key, std::string_view value) && {
    return std::move(Add(key, value));
  }

  // Returns the entries in the order in which they were added, including repeated keys.
  const std::vector<Entry>& list() const { return list_; }

 private:
  template <class Range>
  void AddAll(const Range& entries) {
    for (const auto& [key, value] : entries) Add(key, value);
  }

  std::vector<Entry> list_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CACHE_OPTIONS_H_
