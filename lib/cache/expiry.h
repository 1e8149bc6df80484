// When a key expires: the options of callers, and the arguments of commands.
#ifndef HOLDFAST_CACHE_EXPIRY_H_
#define HOLDFAST_CACHE_EXPIRY_H_

#include <chrono>
#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/cache_options.h"
#include "holdfast/command.h"

namespace holdfast::detail {

struct CacheExpiry {
  enum class Kind { kNone, kKeep, kAfter, kAt, kPast };
  Kind kind = Kind::kNone;
  std::int64_t ms = 0;  // For kAfter from now, for kAt since 1970.

  bool past() const { return kind == Kind::kPast; }

  // Adds `words`, and then the options of SET. One step, so that a large value is copied once.
  template <class... Words>
  void AddTo(Command& set, const Words&... words) const {
    if (kind == Kind::kAfter) {
      set.Add(words..., "PX", ms);
    } else if (kind == Kind::kAt) {
      set.Add(words..., "PXAT", ms);
    } else if (kind == Kind::kKeep) {
      set.Add(words..., "KEEPTTL");
    } else {
      set.Add(words...);
    }
  }
};

absl::Status CheckCacheOptions(const CacheOptions& options);

// Returns the expiry for the ttl of a call. `fallback` is the ttl of the cache, 0 if it has none.
absl::StatusOr<CacheExpiry> ExpiryOf(std::optional<std::chrono::milliseconds> ttl,
                                     std::chrono::milliseconds fallback);

absl::StatusOr<CacheExpiry> ExpiryOf(const SetOptions& options, std::chrono::milliseconds fallback,
                                     std::chrono::system_clock::time_point now);

// Checks all of `options` but those of the lock. The result includes `stale_for`.
absl::StatusOr<CacheExpiry> ExpiryOfComputed(const ComputeOptions& options,
                                             std::chrono::milliseconds fallback);

// Returns `when` in milliseconds since 1970. If it is too far away, the error names the option
// `name`.
absl::StatusOr<std::int64_t> UnixMs(const char* name, std::chrono::system_clock::time_point when,
                                    std::chrono::system_clock::time_point now);

}  // namespace holdfast::detail

#endif  // HOLDFAST_CACHE_EXPIRY_H_
