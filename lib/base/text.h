// Conversions between text and values, and text from outside made safe to show.
#ifndef HOLDFAST_BASE_TEXT_H_
#define HOLDFAST_BASE_TEXT_H_

#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "base/time.h"

namespace holdfast::core {

// Debian's absl::string_view is a type of its own.
inline absl::string_view ToAbsl(std::string_view s) { return {s.data(), s.size()}; }
inline std::string_view ToStd(absl::string_view s) { return {s.data(), s.size()}; }

inline absl::Status InvalidArgument(const std::string& message) {
  return absl::InvalidArgumentError(message);
}

// Parses the whole of `text` as a decimal number.
template <class Integer>
std::optional<Integer> ParseNumber(std::string_view text) {
  Integer value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

// A number's decimal digits without an allocation.
class Digits {
 public:
  explicit Digits(std::int64_t value)
      : end_(std::to_chars(digits_.data(), digits_.data() + digits_.size(), value).ptr) {}
  Digits(const Digits&) = delete;
  Digits& operator=(const Digits&) = delete;
  std::string_view view() const {
    return {digits_.data(), static_cast<std::size_t>(end_ - digits_.data())};
  }

 private:
  std::array<char, 20> digits_;
  const char* end_;
};

// The texts with ", " between them.
std::string Joined(std::span<const std::string> texts);

// Returns how many letters must be added, removed, replaced or swapped with the next one.
std::size_t EditDistance(std::string_view typed, std::string_view meant);

// Makes text from outside safe to show, and keeps the letters of all languages.
struct Utf8Character {
  char32_t code = 0;
  std::size_t bytes = 0;  // 0 if the text does not begin with valid UTF-8.
};

Utf8Character FirstCharacter(std::string_view text);

// Whether the character controls a terminal, reorders text, or has no glyph of its own.
bool IsInvisible(char32_t code);

// Returns `text` with \xNN for each byte of invisible characters and of invalid UTF-8.
std::string Visible(std::string_view text);

// As Visible(), but "..." replaces what follows the first `limit` bytes.
std::string Printable(std::string_view text, std::size_t limit = 120);

// Returns `text` with `escape` and two hexadecimal digits for each byte of invalid UTF-8.
std::string ValidUtf8(std::string_view text, std::string_view escape);

}  // namespace holdfast::core

#endif  // HOLDFAST_BASE_TEXT_H_
