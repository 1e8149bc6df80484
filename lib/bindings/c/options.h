// Converts the options of the C interface to those of the C++ library.
#ifndef HOLDFAST_BINDINGS_C_OPTIONS_H_
#define HOLDFAST_BINDINGS_C_OPTIONS_H_

#include <chrono>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "holdfast/c.h"
#include "holdfast/options.h"

namespace holdfast::c {

// The `wait_ms` that stands for `LockDefaults::atomize_wait`. It is no part of the C interface:
// only the Python package passes it, which contains its own copy of this library.
inline constexpr std::int64_t kWaitOfAtomize = -(std::int64_t{1} << 62);

// The `lock` section of a client's configuration.
struct LockDefaults {
  AcquireOptions options;
  bool sets_ttl = false;
  bool lifts_max_hold = false;               // Whether `maxHold` is `forever`.
  SettingStyle style = SettingStyle::kKeys;  // How errors name the options of a call.
  // The configured wait, or else the default of Python's `atomize`.
  std::chrono::milliseconds atomize_wait{0};
};

struct CallOptions {
  AcquireOptions acquire;  // Without `owner`, which would point into an object that moves.
  std::string owner = {};
  bool needs_confirmation = false;
  bool detaches_on_failure = false;
  std::chrono::milliseconds max_hold_if_forgotten{0};  // 0 is no limit.
};

// `given` may be null, or have the size that it has in another version of holdfast/c.h.
absl::StatusOr<CallOptions> ToCallOptions(const holdfast_options* given,
                                          const LockDefaults& defaults);
// The same for a lock that is taken over by its release token.
absl::StatusOr<CallOptions> ToTakeoverOptions(const holdfast_options* given,
                                              const LockDefaults& defaults);

// Converts the `ttl_ms` of an extension.
absl::StatusOr<std::chrono::milliseconds> ToTtl(std::int64_t ttl_ms);

}  // namespace holdfast::c

#endif  // HOLDFAST_BINDINGS_C_OPTIONS_H_
