#include "holdfast/fenced_set.h"

#include <ranges>
#include <string_view>

#include "scripts/scripts.h"

namespace holdfast {
namespace {

// Returns the command that runs fenced_set.lua. `command` is "EVAL" with the text of the script in
// `script`, or "EVALSHA" with its SHA-1.
std::vector<std::string> CommandWords(std::string_view command, std::string_view script,
                                      const FencedSet& write) {
  constexpr char kKeyCount[] = "2";
  std::vector<std::string> words = {
      std::string(command), std::string(script),        kKeyCount, write.key, FenceKey(write.key),
      write.value,          std::to_string(write.fence)};
  if (write.ttl.has_value()) words.push_back(std::to_string(write.ttl->count()));
  return words;
}

}  // namespace

std::vector<std::string> FencedSetCommand(const FencedSet& write) {
  return CommandWords("EVAL", core::kFencedSetScript.Text(), write);
}

std::vector<std::string> FencedSetShaCommand(const FencedSet& write) {
  return CommandWords("EVALSHA", core::kFencedSetScript.sha1, write);
}

std::string FenceKey(const std::string& key) { return key + ":fence"; }

std::vector<const char*> WordPointers(const std::vector<std::string>& words) {
  return words | std::views::transform(std::ranges::cdata) | std::ranges::to<std::vector>();
}

std::vector<std::size_t> WordSizes(const std::vector<std::string>& words) {
  return words | std::views::transform(std::ranges::size) | std::ranges::to<std::vector>();
}

}  // namespace holdfast
