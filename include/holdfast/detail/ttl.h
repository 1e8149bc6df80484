// Decides which TTL a lock gets. Not for direct use.
#ifndef HOLDFAST_DETAIL_TTL_H_
#define HOLDFAST_DETAIL_TTL_H_

#include <algorithm>
#include <chrono>

#include "holdfast/options.h"

namespace holdfast::detail {

inline constexpr std::chrono::milliseconds kShortestTtl{10};

// Everything that has a say in the TTL of a call.
struct TtlTerms {
  std::chrono::milliseconds ttl = AcquireOptions{}.ttl;
  // Whether nobody has chosen `ttl`. Options do not record that, so their default value counts.
  bool is_default = ttl == AcquireOptions{}.ttl;
  bool auto_extend = true;
  std::chrono::milliseconds max_hold{0};  // 0 is no limit.
  std::chrono::milliseconds min_ttl{0};
};

// `max_hold` lowers a default TTL, and `min_ttl` raises any TTL, but not beyond `max_hold`. A TTL
// that is invalid stays so, and is refused later.
constexpr std::chrono::milliseconds ResolveTtl(const TtlTerms& terms) {
  if (!terms.auto_extend || terms.ttl < kShortestTtl) return terms.ttl;
  const std::chrono::milliseconds raised = std::max(terms.ttl, terms.min_ttl);
  const bool has_limit = terms.max_hold.count() > 0;
  if (!has_limit) return raised;
  const std::chrono::milliseconds least = terms.is_default ? kShortestTtl : terms.ttl;
  return std::max(least, std::min(raised, terms.max_hold));
}

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_TTL_H_
