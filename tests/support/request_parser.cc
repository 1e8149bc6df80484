#include "support/request_parser.h"

namespace holdfast::testing {
namespace {

[[noreturn]] void Malformed(const std::string& bytes) {
  fprintf(stderr, "the client sent no RESP command: %s\n", bytes.c_str());
  abort();
}

}  // namespace

std::optional<std::size_t> RequestParser::Header(char mark, std::size_t& at) const {
  const std::size_t end = buffer_.find("\r\n", at);
  if (end == std::string::npos) return std::nullopt;
  if (buffer_[at] != mark) Malformed(buffer_.substr(at));
  const std::size_t number = std::strtoul(buffer_.c_str() + at + 1, nullptr, 10);
  at = end + 2;
  return number;
}

std::optional<Argv> RequestParser::Next() {
  std::size_t at = 0;
  const auto count = Header('*', at);
  if (!count) return std::nullopt;
  Argv argv;
  for (std::size_t i = 0; i < *count; ++i) {
    const auto size = Header('$', at);
    if (!size || buffer_.size() < at + *size + 2) return std::nullopt;
    argv.push_back(buffer_.substr(at, *size));
    at += *size + 2;
  }
  buffer_.erase(0, at);
  return argv;
}

std::optional<std::size_t> RespMessageSize(std::string_view bytes) {
  std::size_t at = 0;
  for (std::size_t left = 1; left > 0; --left) {
    const std::size_t end = bytes.find("\r\n", at);
    if (end == std::string_view::npos) return std::nullopt;
    const char mark = bytes[at];
    const long number = std::atol(std::string(bytes.substr(at + 1, end - at - 1)).c_str());
    at = end + 2;
    if (number < 0) continue;  // Nil.
    if (mark == '*') left += static_cast<std::size_t>(number);
    if (mark == '$') at += static_cast<std::size_t>(number) + 2;
    if (at > bytes.size()) return std::nullopt;
  }
  return at;
}

}  // namespace holdfast::testing
