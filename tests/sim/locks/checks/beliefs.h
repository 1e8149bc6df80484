// Tracks which locks each holder believes it holds, and detects conflicting holders that overlap.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_CHECKS_BELIEFS_H_
#define HOLDFAST_TESTS_SIM_LOCKS_CHECKS_BELIEFS_H_

#include "base/time.h"
#include "sim/locks/checks/role.h"

namespace holdfast::core {

class Beliefs {
 public:
  // `exclusive` is false if clocks may step, since two clients may then hold the same lock.
  explicit Beliefs(bool exclusive = true) : exclusive_(exclusive) {}

  // Records that `holder` holds `key` until `until`, unless the belief is ended earlier. Returns
  // the violation, or "". A belief can be extended while it lasts, but not revived.
  std::string Begin(const void* holder, std::string_view key, TimePoint until, TimePoint now,
                    Role role = {}) {
    const Belief belief = {holder, std::string(key)};
    const auto mine = claims_.find(belief);
    if (mine != claims_.end() && mine->second.until <= now) return "a lock that was over came back";
    if (until <= now) return "a lock that is over was handed out";
    for (const auto& [other, claim] : claims_) {
      if (!exclusive_ || other.first == holder || other.second != key) continue;
      if (claim.until <= now || !role.Excludes(claim.role)) continue;
      const bool plain = role.writes() && claim.role.writes();
      return "two hold " + other.second + " at once" +
             (plain ? "" : ": " + claim.role.Text() + " and " + role.Text());
    }
    claims_[belief] = {until, role};
    return "";
  }

  void Downgrade(const void* holder) {
    for (auto& [belief, claim] : claims_) {
      if (belief.first == holder) claim.role.kind = Role::Kind::kReader;
    }
  }

  void End(const void* holder) {
    std::erase_if(claims_, [holder](const auto& entry) { return entry.first.first == holder; });
  }

 private:
  using Belief = std::pair<const void*, std::string>;  // Holder and key.
  struct Claim {
    TimePoint until;
    Role role;
  };

  bool exclusive_;
  std::map<Belief, Claim> claims_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_CHECKS_BELIEFS_H_
