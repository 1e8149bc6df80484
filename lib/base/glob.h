// The patterns of Redis, as in SCAN's MATCH.
#ifndef HOLDFAST_BASE_GLOB_H_
#define HOLDFAST_BASE_GLOB_H_

#include <optional>
#include <string>
#include <string_view>

namespace holdfast::core {

// Whether all of `text` matches `pattern`, which may have `*`, `?`, `[sets]` and `\` escapes.
bool MatchesGlob(std::string_view pattern, std::string_view text);

// Returns the only text that matches `pattern`, or nullopt if the pattern has a wildcard.
std::optional<std::string> LiteralOfGlob(std::string_view pattern);

}  // namespace holdfast::core

#endif  // HOLDFAST_BASE_GLOB_H_
