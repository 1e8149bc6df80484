// Splits a joined script call into one request per lock.
#ifndef HOLDFAST_TESTS_CORE_SEPARATE_H_
#define HOLDFAST_TESTS_CORE_SEPARATE_H_

#include "redis/core/resp.h"
#include "redis/core/script_call.h"
#include "scripts/scripts.h"
#include "support/standard.h"

namespace holdfast::core {

// The words of the command.
inline std::vector<std::string> WordsOf(const ScriptCall& call) {
  std::string bytes;
  call.AppendTo(bytes);
  ReplyReader reader({.bytes = 1 << 20, .elements = 4096});
  reader.Feed(bytes);
  if (reader.Next() != ReplyReader::Result::kReply) throw std::logic_error("no command");
  std::vector<std::string> words;
  for (const ReplyView word : reader.reply().root()) words.emplace_back(word.text());
  return words;
}

struct AskedAlone {
  std::vector<std::string> keys;
  std::vector<std::string> arguments;
  std::vector<std::string> own;  // The arguments that differ between joined calls.
};

// Whether `argument` differs between joined calls, as each script's header documents.
inline bool IsOwn(const Script& script, std::size_t argument) {
  if (script.name.starts_with("acquire")) return argument == 0 || argument == 4;
  if (&script == &kReleaseScript) return argument != 1;
  if (script.name.starts_with("share_") || &script == &kRepairScript) return argument >= 7;
  return argument == 0;
}

// Returns the number of keys without those at the end that are only declared.
inline std::size_t KeysOfLocks(const ScriptCall& call, const std::vector<std::string>& words) {
  std::size_t count = std::stoul(words.at(2));
  const Script* const declaring[] = {&kAcquireScript, &kReleaseScript, &kRepairScript, &kWaitScript,
                                     &kLeaveScript};
  if (std::ranges::count(declaring, &call.script()) == 0) return count;
  while (words.at(2 + count).find("holdfast:fence:") == std::string::npos) --count;
  return count;
}

// Returns the last arguments of the call, with the buckets of its locks, if it has them.
inline std::vector<std::string> BucketArgumentsOf(const ScriptCall& call) {
  const Script* const script = &call.script();
  const bool has_buckets = script == &kAcquireScript || script == &kAcquireAllScript ||
                           script == &kExtendScript || script == &kReleaseScript;
  if (!call.is_wrapped() || !has_buckets) return {};
  const std::vector<std::string> words = WordsOf(call);
  const std::size_t keys_per_lock = script == &kExtendScript ? 1 : 2;
  const std::size_t lock_count = (KeysOfLocks(call, words) - 1) / keys_per_lock;
  return {words.end() - static_cast<std::ptrdiff_t>(lock_count + 1), words.end()};
}

inline std::vector<AskedAlone> Separate(const ScriptCall& call, std::size_t calls) {
  std::vector<std::string> words = WordsOf(call);
  words.resize(words.size() - BucketArgumentsOf(call).size());
  const std::size_t key_count = std::stoul(words.at(2));
  const auto keys = words.begin() + 3;
  const auto arguments = keys + static_cast<std::ptrdiff_t>(key_count);
  const std::size_t keys_of_each = (KeysOfLocks(call, words) - 1) / calls;
  // Each joined call has as many arguments of its own as the first call.
  std::size_t of_first = static_cast<std::size_t>(words.end() - arguments);
  std::size_t own_of_each = 0;
  while (calls > 1) {
    own_of_each = 0;
    for (std::size_t i = 0; i < of_first; ++i) own_of_each += IsOwn(call.script(), i) ? 1 : 0;
    const std::size_t all = of_first + (calls - 1) * own_of_each;
    if (arguments + static_cast<std::ptrdiff_t>(all) == words.end()) break;
    if (--of_first == 0) throw std::logic_error("no joined calls");
  }
  std::vector<AskedAlone> separate(calls);
  auto key = keys + 1;
  auto own = arguments + static_cast<std::ptrdiff_t>(of_first);
  for (std::size_t i = 0; i < calls; ++i) {
    AskedAlone& alone = separate[i];
    alone.keys.push_back(*keys);
    for (std::size_t k = 0; k < keys_of_each; ++k) alone.keys.push_back(*key++);
    for (std::size_t a = 0; a < of_first; ++a) {
      const bool is_own = IsOwn(call.script(), a);
      alone.arguments.push_back(is_own && i > 0 ? *own++
                                                : arguments[static_cast<std::ptrdiff_t>(a)]);
      if (is_own) alone.own.push_back(alone.arguments.back());
    }
  }
  return separate;
}

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_CORE_SEPARATE_H_
