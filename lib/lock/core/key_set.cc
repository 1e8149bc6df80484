#include "lock/core/key_set.h"

#include <algorithm>

namespace holdfast::core {

bool IsProtocolKey(std::string_view key) {
  constexpr std::string_view kPrefixes[] = {
      kTombstonePrefix, kCounterPrefix, kRunRecordsPrefix,  kJobPrefix,        kQueuePrefix,
      kClientKeyPrefix, kPausePrefix,   kPermitLimitPrefix, kReaderBlockPrefix};
  if (key == kGuardKey || key == kRecentWaitersKey) return true;
  return std::ranges::any_of(kPrefixes,
                             [key](std::string_view prefix) { return key.starts_with(prefix); });
}

std::string RunRecordsKeyOf(std::string_view counter) {
  std::string key(counter);
  return key.replace(key.find(kCounterPrefix), kCounterPrefix.size(), kRunRecordsPrefix);
}

void KeySet::Assign(std::span<const std::string> names, std::string_view prefix,
                    std::span<const std::string> tags) {
  text_.Clear();
  key_ranges_.resize(0);  // Unlike clear(), it keeps the memory.
  name_count_ = names.size();
  has_tags_ = !tags.empty();
  name_start_ = prefix.size() + (has_tags_ ? tags.front().size() : 0);
  const std::size_t variants = has_tags_ ? tags.size() : 1;
  for (std::size_t node = 0; node < variants; ++node) {
    const std::string_view tag = has_tags_ ? std::string_view(tags[node]) : std::string_view();
    for (const std::string& name : names) Append(tag, prefix, name);
  }
}

void KeySet::Append(std::string_view tag, std::string_view prefix, std::string_view name) {
  const auto range = [](std::size_t start, std::size_t size) {
    return Range{static_cast<std::uint32_t>(start), static_cast<std::uint32_t>(size)};
  };
  const std::size_t size = tag.size() + prefix.size() + name.size();
  const std::size_t lock_start = text_.Add(tag, prefix, name);
  const std::size_t counter_start = text_.Add(tag, kCounterPrefix, prefix, name);
  key_ranges_.push_back({.lock = range(lock_start, size),
                         .counter = range(counter_start, size + kCounterPrefix.size())});
}

std::string KeySet::Text() const {
  std::string text;
  for (std::size_t i = 0; i < size(); ++i) {
    if (i > 0) text += ", ";
    text += name(i);
  }
  return text;
}

}  // namespace holdfast::core
