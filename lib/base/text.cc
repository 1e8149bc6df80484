#include "base/text.h"

#include <algorithm>
#include <array>
#include <vector>

#include "absl/strings/str_join.h"

namespace holdfast::core {
namespace {

struct CodeRange {
  char32_t first;
  char32_t last;
};

// The categories Cc, Cf, Zl and Zp and the property Default_Ignorable_Code_Point of Unicode 15.
constexpr auto kInvisible = std::to_array<CodeRange>(
    {{0x0, 0x1F},        {0x7F, 0x9F},       {0xAD, 0xAD},       {0x34F, 0x34F},
     {0x600, 0x605},     {0x61C, 0x61C},     {0x6DD, 0x6DD},     {0x70F, 0x70F},
     {0x890, 0x891},     {0x8E2, 0x8E2},     {0x115F, 0x1160},   {0x17B4, 0x17B5},
     {0x180B, 0x180F},   {0x200B, 0x200F},   {0x2028, 0x202E},   {0x2060, 0x206F},
     {0x3164, 0x3164},   {0xFE00, 0xFE0F},   {0xFEFF, 0xFEFF},   {0xFFA0, 0xFFA0},
     {0xFFF0, 0xFFFB},   {0x110BD, 0x110BD}, {0x110CD, 0x110CD}, {0x13430, 0x1343F},
     {0x1BCA0, 0x1BCA3}, {0x1D173, 0x1D17A}, {0xE0000, 0xE0FFF}});

std::string EscapeBytes(std::string_view text, std::string_view escape, bool also_invisible) {
  constexpr std::string_view kHexDigits = "0123456789abcdef";
  std::string safe;
  while (!text.empty()) {
    const auto [code, bytes] = FirstCharacter(text);
    if (bytes > 0 && !(also_invisible && IsInvisible(code))) {
      safe += text.substr(0, bytes);
      text.remove_prefix(bytes);
      continue;
    }
    // The other bytes of the character are invalid without this one.
    const auto byte = static_cast<unsigned char>(text.front());
    safe += escape;
    safe += {kHexDigits[byte / 16], kHexDigits[byte % 16]};
    text.remove_prefix(1);
  }
  return safe;
}

}  // namespace

std::string Printable(std::string_view text, std::size_t limit) {
  if (text.size() <= limit) return Visible(text);
  std::size_t end = 0;  // Between two characters.
  for (std::size_t next = 0; next <= limit;) {
    end = next;
    next += std::max<std::size_t>(FirstCharacter(text.substr(next)).bytes, 1);
  }
  return Visible(text.substr(0, end)) + "...";
}

std::string Joined(std::span<const std::string> texts) { return absl::StrJoin(texts, ", "); }

std::size_t EditDistance(std::string_view typed, std::string_view meant) {
  std::vector<std::vector<std::size_t>> typos(typed.size() + 1);
  for (std::size_t i = 0; i <= typed.size(); ++i) {
    typos[i].resize(meant.size() + 1, i);
    for (std::size_t j = 0; j <= meant.size(); ++j) {
      if (i == 0) typos[i][j] = j;
      if (i == 0 || j == 0) continue;
      const bool same = typed[i - 1] == meant[j - 1];
      typos[i][j] = std::min(
          {typos[i - 1][j] + 1, typos[i][j - 1] + 1, typos[i - 1][j - 1] + (same ? 0 : 1)});
      const bool swapped =
          i > 1 && j > 1 && typed[i - 1] == meant[j - 2] && typed[i - 2] == meant[j - 1];
      if (swapped) typos[i][j] = std::min(typos[i][j], typos[i - 2][j - 2] + 1);
    }
  }
  return typos.back().back();
}

Utf8Character FirstCharacter(std::string_view text) {
  if (text.empty()) return {};
  const auto first = static_cast<unsigned char>(text.front());
  if (first < 0x80) return {first, 1};
  std::size_t bytes = 2;
  if (first >= 0xE0) bytes = 3;
  if (first >= 0xF0) bytes = 4;
  if (first < 0xC2 || first > 0xF4 || text.size() < bytes) return {};
  char32_t code = first & (0x7FU >> bytes);
  for (const char c : text.substr(1, bytes - 1)) {
    const auto next = static_cast<unsigned char>(c);
    if ((next & 0xC0U) != 0x80U) return {};
    code = code << 6U | (next & 0x3FU);
  }
  const bool overlong = (bytes == 3 && code < 0x800) || (bytes == 4 && code < 0x10000);
  const bool surrogate = code >= 0xD800 && code <= 0xDFFF;
  if (overlong || surrogate || code > 0x10FFFF) return {};
  return {code, bytes};
}

bool IsInvisible(char32_t code) {
  if (code >= ' ' && code <= '~') return false;
  return std::ranges::any_of(
      kInvisible, [&](CodeRange range) { return code >= range.first && code <= range.last; });
}

std::string Visible(std::string_view text) { return EscapeBytes(text, "\\x", true); }

std::string ValidUtf8(std::string_view text, std::string_view escape) {
  return EscapeBytes(text, escape, false);
}

}  // namespace holdfast::core
