#include "cache/expiry.h"

#include <initializer_list>
#include <string>
#include <utility>

#include "base/status.h"
#include "base/text.h"
#include "holdfast/options.h"

namespace holdfast::detail {
namespace {

using std::chrono::milliseconds;
using std::chrono::system_clock;
using Kind = CacheExpiry::Kind;

// Returns an error if several of these options are set.
absl::Status AtMostOne(std::initializer_list<std::pair<const char*, bool>> options) {
  const char* first = nullptr;
  for (const auto& [name, set] : options) {
    if (!set) continue;
    if (first != nullptr) {
      return core::InvalidArgument(std::string(first) + " and " + name + " exclude each other");
    }
    first = name;
  }
  return absl::OkStatus();
}

absl::Status TooLong(const char* name) {
  return core::InvalidArgument(std::string(name) +
                               " is more than 100 years away; what shall not expire has kNoExpiry");
}

}  // namespace

absl::Status CheckCacheOptions(const CacheOptions& options) {
  if (options.ttl < milliseconds(0)) return core::InvalidArgument("ttl of the cache is negative");
  if (options.ttl > kLongestTtl && options.ttl != kNoExpiry) return TooLong("ttl of the cache");
  if (!options.codec.encode != !options.codec.decode) {
    return core::InvalidArgument("codec has only one of encode and decode");
  }
  return absl::OkStatus();
}

absl::StatusOr<CacheExpiry> ExpiryOf(std::optional<milliseconds> ttl, milliseconds fallback) {
  if (!ttl && fallback == milliseconds(0)) return CacheExpiry();
  const milliseconds chosen = ttl.value_or(fallback);
  if (chosen == kNoExpiry) return CacheExpiry();
  if (chosen > kLongestTtl) return TooLong("ttl");
  if (chosen <= milliseconds(0)) return CacheExpiry{Kind::kPast};
  return CacheExpiry{Kind::kAfter, chosen.count()};
}

absl::StatusOr<CacheExpiry> ExpiryOf(const SetOptions& options, milliseconds fallback,
                                     system_clock::time_point now) {
  absl::Status status = AtMostOne({{"ttl", options.ttl.has_value()},
                                   {"expires_at", options.expires_at.has_value()},
                                   {"keep_ttl", options.keep_ttl}});
  status.Update(AtMostOne(
      {{"only_if_absent", options.only_if_absent}, {"only_if_present", options.only_if_present}}));
  if (!status.ok()) return status;
  if (options.keep_ttl) return CacheExpiry{Kind::kKeep};
  if (!options.expires_at) return ExpiryOf(options.ttl, fallback);
  ASSIGN_OR_RETURN(const auto at, UnixMs("expires_at", *options.expires_at, now));
  if (*options.expires_at <= now) return CacheExpiry{Kind::kPast};
  return CacheExpiry{Kind::kAt, at};
}

absl::StatusOr<std::int64_t> UnixMs(const char* name, system_clock::time_point when,
                                    system_clock::time_point now) {
  if (when > now + kLongestTtl) return TooLong(name);
  return std::chrono::floor<milliseconds>(when.time_since_epoch()).count();
}

absl::StatusOr<CacheExpiry> ExpiryOfComputed(const ComputeOptions& options,
                                             std::chrono::milliseconds fallback) {
  if (options.wait.count() < 0 || options.wait > kWaitForever) {
    return core::InvalidArgument("wait must be 0 to kWaitForever");
  }
  if (options.stale_for.count() < 0 || options.stale_for > kLongestTtl) {
    return core::InvalidArgument("stale_for must be 0 to kLongestTtl");
  }
  if (options.stale_on_error && options.stale_for.count() == 0) {
    return core::InvalidArgument("stale_on_error needs stale_for: without it no value is stale");
  }
  auto expiry = ExpiryOf(options.ttl, fallback);
  if (!expiry.ok()) return expiry;
  if (expiry->past()) return core::InvalidArgument("ttl must be more than 0");
  const bool expires = expiry->kind == CacheExpiry::Kind::kAfter;
  if (!expires && options.stale_for.count() != 0) {
    return core::InvalidArgument("stale_for needs a ttl: without one no value becomes stale");
  }
  if (expires) expiry->ms += options.stale_for.count();
  return expiry;
}

}  // namespace holdfast::detail
