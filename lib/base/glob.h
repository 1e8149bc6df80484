// The patterns of Redis, as in SCAN's MATCH.
#ifndef HOLDFAST_BASE_GLOB_H_
#define HOLDFAST_BASE_GLOB_H_

#include <string_view>

namespace holdfast::core {

// Whether all of `text` matches `pattern`, which may have `*`, `?`, `[sets]` and `\` escapes.
bool MatchesGlob(std::string_view pattern, std::string_view text);

}  // namespace holdfast::core

#endif  // HOLDFAST_BASE_GLOB_H_
