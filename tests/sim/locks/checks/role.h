// The roles in which a lock can be held, and which roles are compatible.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_CHECKS_ROLE_H_
#define HOLDFAST_TESTS_SIM_LOCKS_CHECKS_ROLE_H_

#include "holdfast/options.h"
#include "support/standard.h"

namespace holdfast::core {

struct Role {
  enum class Kind { kWriter, kReader, kPermit };

  static Role Of(const AcquireOptions& options, int slot = 0) {
    if (options.max_holders > 0) return {.kind = Kind::kPermit, .slot = slot};
    return {.kind = options.shared ? Kind::kReader : Kind::kWriter};
  }

  bool writes() const { return kind == Kind::kWriter; }
  bool Excludes(const Role& other) const {
    return writes() || kind != other.kind || (kind == Kind::kPermit && slot == other.slot);
  }
  std::string Text() const {
    if (kind == Kind::kPermit) return slot == 0 ? "a permit" : "permit " + std::to_string(slot);
    return writes() ? "a writer" : "a reader";
  }

  Kind kind = Kind::kWriter;
  int slot = 0;  // The slot of a granted permit.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_CHECKS_ROLE_H_
