// Whether a lock is held alone, by readers, or by permits.
#ifndef HOLDFAST_CLI_SHARING_H_
#define HOLDFAST_CLI_SHARING_H_

#include "holdfast/options.h"

namespace holdfast::cli {

struct Sharing {
  bool shared = false;
  int max_holders = 0;

  bool is_exclusive() const { return !shared && max_holders == 0; }
  // The value of HOLDFAST_MODE, and of `mode` in JSON.
  const char* mode() const { return shared ? "shared" : max_holders > 0 ? "permit" : "exclusive"; }

  AcquireOptions AppliedTo(AcquireOptions options) const {
    options.shared = shared;
    options.max_holders = max_holders;
    return options;
  }
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_SHARING_H_
