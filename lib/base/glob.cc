#include "base/glob.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace holdfast::core {
namespace {

// Removes the rest of a set such as [^a-f] from `pattern`, and returns whether the set has `c`.
bool TakeSet(std::string_view& pattern, char c) {
  const bool negated = pattern.starts_with('^');
  if (negated) pattern.remove_prefix(1);
  bool found = false;
  while (!pattern.empty() && pattern[0] != ']') {
    const bool escaped = pattern[0] == '\\' && pattern.size() > 1;
    const bool range = !escaped && pattern.size() > 2 && pattern[1] == '-';
    const std::size_t last = range ? 2 : static_cast<std::size_t>(escaped);
    const auto [low, high] = std::minmax(pattern[range ? 0 : last], pattern[last]);
    found = found || (low <= c && c <= high);
    pattern.remove_prefix(last + 1);
  }
  if (!pattern.empty()) pattern.remove_prefix(1);
  return found != negated;
}

// Removes the first element of `pattern`, which is no `*`, and returns whether it matches `c`.
bool TakeElement(std::string_view& pattern, char c) {
  const char first = pattern[0];
  pattern.remove_prefix(1);
  if (first == '[') return TakeSet(pattern, c);
  if (first != '\\' || pattern.empty()) return first == '?' || first == c;
  return std::exchange(pattern, pattern.substr(1))[0] == c;
}

}  // namespace

bool MatchesGlob(std::string_view pattern, std::string_view text) {
  std::string_view after_star, unmatched;  // Where to go on after a mismatch.
  while (!text.empty()) {
    if (pattern.starts_with('*')) {
      pattern.remove_prefix(1);
      after_star = pattern;
      unmatched = text;
    } else if (!pattern.empty() && TakeElement(pattern, text[0])) {
      text.remove_prefix(1);
    } else if (unmatched.empty()) {
      return false;
    } else {
      unmatched.remove_prefix(1);
      pattern = after_star;
      text = unmatched;
    }
  }
  return pattern.find_first_not_of('*') == pattern.npos;
}

std::optional<std::string> LiteralOfGlob(std::string_view pattern) {
  std::string text;
  while (!pattern.empty()) {
    const char first = pattern[0];
    if (first == '*' || first == '?' || first == '[') return std::nullopt;
    const bool is_escape = first == '\\' && pattern.size() > 1;
    if (is_escape) pattern.remove_prefix(1);
    text += pattern[0];
    pattern.remove_prefix(1);
  }
  return text;
}

}  // namespace holdfast::core
