#include "holdfast/command.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/text.h"
#include "redis/core/resp.h"

namespace holdfast {
namespace {

// Removes the first word from the front of `body`, and returns it.
std::string_view TakeWord(std::string_view& body) {
  std::size_t size = 0;
  std::size_t at = 1;
  for (; body[at] != '\r'; ++at) size = 10 * size + static_cast<std::size_t>(body[at] - '0');
  const std::string_view word(body.data() + at + core::kLineEndBytes, size);
  body.remove_prefix(at + size + 2 * core::kLineEndBytes);
  return word;
}

bool IsInNames(unsigned char c) {
  return absl::ascii_isalnum(c) || c == '.' || c == '_' || c == '-';
}

}  // namespace

void Command::AddWords(std::span<const std::string_view> words) {
  const std::size_t needed = body_.size() + core::MostBytesOf(words);
  size_ += words.size();
  if (needed <= body_.capacity()) return core::AppendArguments(body_, words);
  // The present body must stay where it is until the words have been read.
  std::string larger;
  larger.reserve(std::max(needed, 2 * body_.size()));
  larger.append(body_);
  core::AppendArguments(larger, words);
  body_ = std::move(larger);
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
  return 1 + core::Digits(static_cast<std::int64_t>(size_)).view().size() + core::kLineEndBytes +
         body_.size();
}

}  // namespace holdfast
