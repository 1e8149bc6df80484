// Makes text from outside safe to show, and keeps the letters of all languages.
#ifndef HOLDFAST_BASE_UNICODE_H_
#define HOLDFAST_BASE_UNICODE_H_

#include <cstddef>
#include <string>
#include <string_view>

namespace holdfast::core {

struct Utf8Character {
  char32_t code = 0;
  std::size_t bytes = 0;  // 0 if the text does not begin with valid UTF-8.
};

Utf8Character FirstCharacter(std::string_view text);

// Whether the character controls a terminal, reorders text, or has no glyph of its own.
bool IsInvisible(char32_t code);

// Returns `text` with \xNN for each byte of invisible characters and of invalid UTF-8.
std::string Visible(std::string_view text);

// Returns `text` with `escape` and two hexadecimal digits for each byte of invalid UTF-8.
std::string ValidUtf8(std::string_view text, std::string_view escape);

}  // namespace holdfast::core

#endif  // HOLDFAST_BASE_UNICODE_H_
