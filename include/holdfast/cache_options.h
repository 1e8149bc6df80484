// Options and arguments of holdfast/cache.h.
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
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "holdfast/detail/standard.h"

namespace holdfast {

// The ttl of a key that does not expire.
inline constexpr std::chrono::milliseconds kNoExpiry = std::chrono::milliseconds::max();

// The longest ttl other than kNoExpiry. An absolute time must not be further away.
inline constexpr std::chrono::milliseconds kLongestTtl = std::chrono::hours(24 * 365 * 100);

// Converts values to the bytes that are stored, and back, for example to compress them. Set both
// functions or none.
// Errors: an error of `decode` becomes the error of the operation, with the key in its message.
// Threads: the functions are called on the threads that call the cache and on the threads of its
//   executor, several at a time. The functions must not block or throw.
struct CacheCodec {
  std::function<std::string(std::string_view value)> encode = {};
  std::function<absl::StatusOr<std::string>(std::string_view stored)> decode = {};
};

// `Cache::Create` returns kInvalidArgument for values that are out of bounds.
struct CacheOptions {
  // Arbitrary bytes before every key. Results have the keys without the prefix.
  std::string prefix = {};

  // The ttl of values that are stored without one. 0 means that they do not expire. (In the options
  // of a call, 0 is in the past and removes the key; kNoExpiry means that it does not expire.)
  std::chrono::milliseconds ttl{0};

  // Used for all values, including those of fields, but not for counters and names of fields.
  CacheCodec codec = {};

  // Whether GetOrCompute returns the computed value when the cache's server or the lock is
  // unavailable, instead of an error. It then computes without the lock and without waiting, and
  // callers of one key in this cache and its copies share one computation. So all processes may
  // compute the same value at once.
  //   - The cache's server is down or loading: nothing is stored. If it hangs, the call first waits
  //     for one command timeout. If the key's master in a cluster is down, it waits for 500 ms.
  //   - That server rejects writes (READONLY, NOREPLICAS, OOM): the call computes under the lock,
  //     and stores nothing.
  //   - Too many lock servers are down, reject writes or are in quarantine: only the process with
  //     the first claim stores its value, unless the key was written. That needs +eval +evalsha.
  //   - A server fails during the call: any wait ends within about a second.
  //   - The client is making its first attempt to connect: the call waits for that attempt.
  //   - A login, a certificate or the server list is wrong, or a lock server is a replica: the call
  //     still fails. A wrong host or port looks like an outage, so alert on connection errors.
  // Callers that share a computation get the same value or error. After an exception, they all
  // compute for themselves at once. After a cancellation or `max_hold`, one of them computes for
  // the others, but callers whose `wait` is over compute for themselves. A write through this cache
  // makes later callers start a new computation, but a write by another process does not.
  bool compute_when_unavailable = false;
};

// The options of single calls own no memory, because of gcc 12 (holdfast/client.h).

// At most one of `ttl`, `expires_at` and `keep_ttl`, and at most one of the conditions may be set.
struct SetOptions {
  // The default is `CacheOptions::ttl`. 0 or less is in the past.
  std::optional<std::chrono::milliseconds> ttl = {};
  // In whole milliseconds, rounded down, by the server's clock. Needs Redis 6.2. If the time is in
  // the past by this machine's clock, the key is removed.
  std::optional<std::chrono::system_clock::time_point> expires_at = {};
  // An existing key keeps its expiry; a new key does not expire.
  bool keep_ttl = false;

  bool only_if_absent = false;
  bool only_if_present = false;
};
static_assert(std::is_trivially_destructible_v<SetOptions>);

struct SetManyOptions {
  std::optional<std::chrono::milliseconds> ttl = {};  // As in SetOptions.
};
static_assert(std::is_trivially_destructible_v<SetManyOptions>);

struct SetFieldsOptions {
  // The ttl of the whole hash. The default is `CacheOptions::ttl`; if that is 0, the hash keeps its
  // expiry.
  std::optional<std::chrono::milliseconds> ttl = {};
};
static_assert(std::is_trivially_destructible_v<SetFieldsOptions>);

struct IncrementOptions {
  std::int64_t by = 1;  // May be negative.
  // The ttl of a new counter, more than 0. An existing counter keeps its expiry. The default is
  // `CacheOptions::ttl`.
  std::optional<std::chrono::milliseconds> ttl = {};
};
static_assert(std::is_trivially_destructible_v<IncrementOptions>);

struct ScanOptions {
  // How many keys the server examines for one reply, 1 to 100,000. The server serves no other
  // client meanwhile.
  int page = 1'000;
  // If there are more keys, Scan fails with kResourceExhausted.
  std::size_t max_keys = 1'000'000;
};
static_assert(std::is_trivially_destructible_v<ScanOptions>);

struct ClearOptions {
  // Must be set to clear a cache without a prefix, because that removes all keys of the database.
  // Never do this where there are locks: their keys and fencing counters would be removed, too.
  bool whole_database = false;
  int page = 1'000;  // As in ScanOptions.
};
static_assert(std::is_trivially_destructible_v<ClearOptions>);

struct ComputeOptions {
  // How long a computed value is fresh, more than 0. The default is `CacheOptions::ttl`.
  std::optional<std::chrono::milliseconds> ttl = {};

  // How long the value is kept after `ttl`, as a stale value. Needs a ttl. A caller gets the stale
  // value only if its `wait` ends before it has the lock. To get the stale value at once while
  // another caller computes, set `wait` to 0.
  // Errors: a stale value does not hide a failed computation, kPermissionDenied or IsMisconfigured.
  //
  // A value counts as stale if it expires within `stale_for`. So all users of a key must have the
  // same `stale_for`, and a value that Set stored with a shorter ttl is stale from the start.
  std::chrono::milliseconds stale_for{0};

  // How long to wait for the computation of another process, 0 to kWaitForever.
  std::chrono::milliseconds wait{5'000};

  // Options of the lock that guards the computation; see AcquireOptions. The lock is extended until
  // the computation ends, but not beyond `max_hold`, after which another process may compute. A
  // `max_hold` of 0 means no limit, so a computation that hangs keeps the lock from all other
  // processes.
  std::chrono::milliseconds lock_ttl{10'000};
  std::chrono::milliseconds max_hold{0};

  // Whether this call returns the error of a computation that it waits for, if that runs in this
  // cache or a copy of it. Otherwise the waiting callers compute one after another, and the last
  // ones may run out of `wait`. Errors are not stored, so other processes and later calls compute
  // again. These errors are never shared: that of a cancelled call, an exception, and that of a
  // computation during which the lock was lost, or whose claim (holdfast/cache.h) shows a write of
  // the key.
  // Do not combine this option with `stale_for`: a waiting caller then gets the shared error, even
  // if there is a stale value.
  bool share_errors = false;
};
static_assert(std::is_trivially_destructible_v<ComputeOptions>);

// Several keys, or names of fields, in their order: `{"EUR", "GBP"}`, or a vector.
class Keys {
 public:
  Keys() = default;
  template <std::convertible_to<std::string_view> First,
            std::convertible_to<std::string_view>... More>
  Keys(const First& first, const More&... more)  // NOLINT(google-explicit-constructor)
      : list_{std::string(std::string_view(first)), std::string(std::string_view(more))...} {}
  // A template, because the compiler could take words in braces for arguments of a vector.
  template <std::same_as<std::vector<std::string>> Strings>
  Keys(Strings keys)  // NOLINT(google-explicit-constructor)
      : list_(std::move(keys)) {}

  const std::vector<std::string>& list() const { return list_; }

 private:
  std::vector<std::string> list_;
};

// Keys, or names of fields, with their values. If a key is given twice, the last value counts.
// Functions that take Entries accept a map, a vector of pairs, and these:
//
//   {{"EUR", "1.08"}, {"GBP", "0.86"}}     // With `co_await`, gcc 12 does not compile this.
//   Entries().Add("EUR", "1.08")
class Entries {
 public:
  using Entry = std::pair<std::string, std::string>;

  Entries() = default;
  Entries(std::initializer_list<std::pair<std::string_view, std::string_view>> entries) {
    AddAll(entries);
  }
  template <class Range>
  requires requires(const Range& range) { Entry(*range.begin()); }
  Entries(const Range& entries) {  // NOLINT(google-explicit-constructor)
    AddAll(entries);
  }

  Entries& Add(std::string_view key, std::string_view value) & {
    list_.emplace_back(key, value);
    return *this;
  }
  Entries&& Add(std::string_view key, std::string_view value) && {
    return std::move(Add(key, value));
  }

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
