// Reads a value for GetOrCompute.
//
// The expiry of the key tells fresh values from stale ones: a value is stored for `ttl` and
// `stale_for` together, and is stale during the last `stale_for`. So the cache keeps only one key,
// with the plain value.
#ifndef HOLDFAST_CACHE_LOOKUP_H_
#define HOLDFAST_CACHE_LOOKUP_H_

#include <asio/any_io_executor.hpp>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "cache/state.h"

namespace holdfast::detail {

struct Lookup {
  enum class Kind {
    kFresh,
    kStale,
    kMissing,
    kRejected,  // The codec cannot decode the value.
    kFailed,
    kAway,  // The server is unavailable. Only with `compute_when_unavailable`.
  };

  bool needs_computation() const { return kind == Kind::kMissing || needs_replacement(); }
  bool needs_replacement() const { return kind == Kind::kStale || kind == Kind::kRejected; }
  // With needs_replacement(): the value as the server has it.
  std::string_view stored() const { return encoded ? *encoded : value; }

  Kind kind = Kind::kMissing;
  std::string value = {};
  std::optional<std::string> encoded = {};  // With a codec: the result of stored().
  absl::Status error = {};                  // kFailed and kRejected.
};

// How a value and its expiry are read. A transaction takes two more commands. Without one, a value
// that is written during the read may be mistaken for a stale one.
enum class ReadMode { kPipeline, kTransaction };

// Calls `done` on any thread of the Redis client, and inside this call only in a forked child. It
// waits for the reply even if the server is known to be away. The caller must keep `cache` alive.
void ReadEntry(const CachePointer& cache, const std::string& key,
               std::chrono::milliseconds stale_for, ReadMode mode, Completion<Lookup> done);

// The same, but gives up during an outage if the cache's options say so. Must be called on
// `strand`, and calls `done` there, never inside this call.
void LookUp(const CachePointer& cache, const std::string& key, std::chrono::milliseconds stale_for,
            ReadMode mode, const asio::any_io_executor& strand,
            const std::function<void(Lookup)>& done);

}  // namespace holdfast::detail

#endif  // HOLDFAST_CACHE_LOOKUP_H_
