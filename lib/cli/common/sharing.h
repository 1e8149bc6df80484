// The flags --shared and --max-holders.
#ifndef HOLDFAST_CLI_COMMON_SHARING_H_
#define HOLDFAST_CLI_COMMON_SHARING_H_

#include "holdfast/options.h"

namespace holdfast::cli {

// Whether a lock is held alone, by readers, or by permits.
struct Sharing {
  bool shared = false;
  int max_holders = 0;

  bool is_exclusive() const { return !shared && max_holders == 0; }
  // The value of HOLDFAST_MODE, and of `mode` in JSON.
  const char* mode() const {
    if (shared) return "shared";
    return max_holders > 0 ? "permit" : "exclusive";
  }

  AcquireOptions AppliedTo(AcquireOptions options) const {
    options.shared = shared;
    options.max_holders = max_holders;
    return options;
  }
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_SHARING_H_
