#include "lock/core/admission/prefixes.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <ranges>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/text.h"

namespace holdfast::core {
namespace {

// A longer key prefix is shortened before a node lists it.
constexpr std::size_t kMaxUncutPrefixBytes = 64;

// Cuts a long prefix, and appends its FNV-1a hash, so that prefixes that begin alike still differ.
std::string ShortenedPrefix(std::string_view prefix) {
  if (prefix.size() <= kMaxUncutPrefixBytes) return std::string(prefix);
  constexpr std::uint32_t kFnvOffsetBasis = 2'166'136'261U;
  constexpr std::uint32_t kFnvPrime = 16'777'619U;
  std::uint32_t hash = kFnvOffsetBasis;
  for (const char byte : prefix) hash = (hash ^ static_cast<unsigned char>(byte)) * kFnvPrime;
  return absl::StrCat(ToAbsl(prefix.substr(0, kMaxUncutPrefixBytes)), "...",
                      absl::Hex(hash, absl::kZeroPad8));
}

std::string QuotedPrefix(std::string_view prefix) { return "\"" + Printable(prefix) + "\""; }

}  // namespace

std::string PrefixEntry(std::string_view prefix) {
  return "=" + absl::BytesToHexString(ShortenedPrefix(prefix));
}

std::vector<std::string> OtherPrefixes(std::string_view list, std::string_view own) {
  const std::string own_entry = PrefixEntry(own);
  std::vector<std::string> others;
  for (const absl::string_view entry : absl::StrSplit(ToAbsl(list), ' ')) {
    // A valid entry is "=" and two digits for each byte.
    const bool has_valid_length = entry.size() % 2 == 1;
    if (!has_valid_length || entry == own_entry) continue;
    const absl::string_view digits = entry.substr(1);
    if (!std::ranges::all_of(digits, absl::ascii_isxdigit)) continue;
    // The digits are decoded by hand, because the only absl::HexStringToBytes that old versions of
    // Abseil have is deprecated in new ones.
    std::string& prefix = others.emplace_back();
    for (std::size_t at = 0; at < digits.size(); at += 2) {
      unsigned char byte = 0;
      std::from_chars(&digits[at], &digits[at] + 2, byte, 16);
      prefix += static_cast<char>(byte);
    }
  }
  return others;
}

std::string PrefixConflictText(std::string_view own, std::span<const std::string> others) {
  const auto quoted = others | std::views::transform(QuotedPrefix) | std::ranges::to<std::vector>();
  return absl::StrCat("other clients use the key prefix", others.size() == 1 ? " " : "es ",
                      Joined(quoted), ", and this one uses ", QuotedPrefix(own),
                      ", so they neither see nor exclude each other's locks");
}

}  // namespace holdfast::core
