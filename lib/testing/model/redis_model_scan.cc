// The command SCAN.
#include <algorithm>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/glob.h"
#include "base/text.h"
#include "testing/model/redis_model.h"

namespace holdfast::core {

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
  std::ranges::sort(rest);
  const std::size_t array = call.reply.AddArray(Reply::kNone);
  call.reply.AddText(array, ReplyType::kString,
                     std::to_string(rest.size() > *count ? rest[*count].first : 0));
  rest.resize(std::min(rest.size(), *count));
  const std::size_t keys = call.reply.AddArray(array);
  for (const auto& [place, key] : rest) call.reply.AddText(keys, ReplyType::kString, key);
}

}  // namespace holdfast::core
