// SCAN, and its patterns.
#include <algorithm>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text.h"
#include "testing/model/redis_model.h"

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

}  // namespace

// The cursor is a hash value, as in Redis, so a key that exists during the whole scan is returned.
void RedisModel::Scan(const Call& call) {
  if (call.argv.size() != 6) NotModelled("SCAN without MATCH and COUNT");
  const auto cursor = ParseNumber<std::size_t>(call.argv[1]);
  const auto count = ParseNumber<std::size_t>(call.argv[5]);
  if (!cursor || !count) return call.AnswerError("ERR invalid cursor");
  std::vector<std::pair<std::size_t, std::string_view>> rest;
  for (const auto& [key, entry] : Live(call.now_us)) {
    const std::size_t place = std::hash<std::string>()(key) | 1;
    if (place >= *cursor && MatchesGlob(call.argv[3], key)) rest.emplace_back(place, key);
  }
  std::sort(rest.begin(), rest.end());
  const std::size_t array = call.reply.AddArray(Reply::kNone);
  call.reply.AddText(array, ReplyType::kString,
                     std::to_string(rest.size() > *count ? rest[*count].first : 0));
  rest.resize(std::min(rest.size(), *count));
  const std::size_t keys = call.reply.AddArray(array);
  for (const auto& [place, key] : rest) call.reply.AddText(keys, ReplyType::kString, key);
}

}  // namespace holdfast::core
