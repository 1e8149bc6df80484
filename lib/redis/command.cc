#include "holdfast/command.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/text.h"
#include "holdfast/script.h"
#include "net/sha1.h"
#include "redis/core/resp.h"

namespace holdfast {
namespace {

// Removes the first word from the front of `body`, and returns it.
std::string_view TakeWord(std::string_view& body) {
  const std::size_t line = body.find('\n') + 1;
  const std::string_view digits = body.substr(1, line - 1 - core::kLineEndBytes);
  const std::size_t size = core::ParseNumber<std::size_t>(digits).value_or(0);
  const std::string_view word = body.substr(line, size);
  body.remove_prefix(line + size + core::kLineEndBytes);
  return word;
}

bool IsInNames(unsigned char c) {
  return absl::ascii_isalnum(c) || c == '.' || c == '_' || c == '-';
}

}  // namespace

void Command::AddWord(std::string_view word) {
  core::AppendArguments(body_, {&word, 1});
  ++size_;
}

std::string_view Command::word(std::size_t i) const {
  if (i >= size_) return {};
  std::string_view body = body_;
  while (i-- > 0) TakeWord(body);
  return TakeWord(body);
}

std::vector<std::string_view> Command::words() const {
  std::vector<std::string_view> words;
  words.reserve(size_);
  std::string_view body = body_;
  while (words.size() < size_) words.push_back(TakeWord(body));
  return words;
}

std::string Command::name() const {
  std::string name(word(0));
  absl::AsciiStrToUpper(&name);
  return name;
}

std::string Command::Describe() const {
  if (empty()) return "an empty command";
  // If a user passes a whole line as the name, the text behind its first word may be secret.
  constexpr std::size_t kLongest = 40;
  std::string name = this->name().substr(0, kLongest);
  const auto end = std::ranges::find_if_not(name, IsInNames);
  name = std::string(name.begin(), end) + (end - name.begin() < std::ssize(word(0)) ? "..." : "");
  const std::size_t arguments = size_ - 1;
  if (arguments == 0) return name + " without arguments";
  return name + " with " + std::to_string(arguments) +
         (arguments == 1 ? " argument" : " arguments");
}

void Command::AppendTo(std::string& out) const {
  core::AppendCount(out, size_);
  out.append(body_);
}

std::size_t Command::encoded_size() const {
  return std::to_string(size_).size() + 1 + core::kLineEndBytes + body_.size();
}

Script::Script(std::string text) : text_(std::move(text)) {
  const core::Sha1Digits digits = net::Sha1Hex(text_);
  sha1_.assign_range(digits);
}

}  // namespace holdfast
