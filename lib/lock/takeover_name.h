// The name of the lock that a worker holds while it uses a release token (docs/internals/kept.md,
// T1).
#ifndef HOLDFAST_LOCK_TAKEOVER_NAME_H_
#define HOLDFAST_LOCK_TAKEOVER_NAME_H_

#include <string>
#include <string_view>

#include "holdfast/script.h"
#include "lock/core/limits.h"

namespace holdfast::detail {

// Others can list this name, so it has a hash in place of the secret.
inline std::string TakeoverLockName(std::string_view token) {
  const Script hashed("takeover:" + std::string(token.substr(0, core::kNonceDigits)));
  return std::string(core::kTakeoverLockPrefix) + hashed.sha1();
}

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_TAKEOVER_NAME_H_
