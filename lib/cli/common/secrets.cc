#include "cli/common/secrets.h"

#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/text.h"
#include "holdfast/endpoint.h"

namespace holdfast::cli {
namespace {

constexpr std::size_t kNowhere = std::string::npos;
constexpr std::string_view kBehindScheme = "://";
constexpr std::string_view kPasswordKey = "password=";
constexpr char kBlanks[] = " \t\r\n";

struct Secret {
  std::string text;
  std::string masked;
  Secrecy from;
};

std::vector<Secret>& KnownSecrets() {
  static auto* const secrets = new std::vector<Secret>;  // Threads may print after main().
  return *secrets;
}

// Notes `text` in each spelling that a message may have.
void RecordSpellings(const std::string& text, const std::string& masked, Secrecy from) {
  for (std::string spelling : {text, core::Visible(text)}) {
    KnownSecrets().push_back({std::move(spelling), masked, from});
  }
}

// Returns where the scheme begins that ends at `end`.
std::size_t StartOfScheme(std::string_view text, std::size_t end) {
  while (end > 0 && (absl::ascii_isalnum(text[end - 1]) || text[end - 1] == '+')) --end;
  return end;
}

// Returns where the URL at `start` ends: at the next URL of a list, or at `limit`.
std::size_t EndOfUrl(std::string_view text, std::size_t start, std::size_t limit) {
  text = text.substr(0, limit);
  for (std::size_t next = start; (next = text.find(kBehindScheme, next + 1)) != kNowhere;) {
    const std::size_t scheme = StartOfScheme(text, next);
    if (text[scheme - 1] == ',') return scheme - 1;
  }
  return text.size();
}

bool IsRedisScheme(std::string_view text, std::size_t end) {
  const std::size_t start = StartOfScheme(text, end);
  const std::string scheme = absl::AsciiStrToLower(core::ToAbsl(text.substr(start, end - start)));
  return scheme.contains("redis") || scheme.contains("valkey") || scheme.ends_with("unix");
}

// Returns where the value of the next parameter `password` begins.
std::size_t FindPasswordValue(const std::string& text, std::size_t from) {
  for (std::size_t sign = from; (sign = text.find('=', sign)) != kNowhere;) {
    const absl::string_view before(text.data(), ++sign);
    if (absl::EndsWithIgnoreCase(before, core::ToAbsl(kPasswordKey))) return sign;
  }
  return kNowhere;
}

// Returns whether the last URL seems to end inside of its password.
bool RecordUrls(const std::string& word) {
  bool unfinished = false;
  for (std::size_t at = 0; (at = word.find(kBehindScheme, at)) != kNowhere;) {
    const std::size_t start = StartOfScheme(word, at), end = EndOfUrl(word, at, word.size());
    const std::string masked = MaskUrl(word.substr(start, end - start));
    // Without the scheme, because the parser takes the letter of an option from -wredis://….
    if (masked.contains("***")) {
      RecordSpellings(word.substr(at, end - at), masked.substr(masked.find(kBehindScheme)),
                      IsRedisScheme(word, at) ? Secrecy::kData : Secrecy::kMistake);
    }
    unfinished = masked.ends_with(":***");
    at = end;
  }
  return unfinished;
}

// Returns as RecordUrls().
bool RecordWord(std::string word) {
  if (word.starts_with("--") && word.find('=') < word.find(':')) word.erase(0, word.find('=') + 1);
  const std::size_t colon = word.find(':'), at = word.rfind('@');
  if (at != kNowhere && colon < at && colon != word.find(kBehindScheme)) {
    const bool mistyped = IsRedisScheme(word, colon) && word[colon + 1] == '/';
    RecordSpellings(word.substr(colon, at + 1 - colon), ":***@",
                    mistyped ? Secrecy::kData : Secrecy::kMistake);
  }
  const bool unfinished = RecordUrls(word);
  if (const std::size_t value = FindPasswordValue(word, 0); value < word.size()) {
    const std::string parameter = word.substr(value - kPasswordKey.size());
    RecordSpellings(parameter, parameter.substr(0, kPasswordKey.size()) + "***", Secrecy::kMessage);
  }
  return unfinished;
}

// The shell splits an unquoted password at its blanks. Usage errors quote the stray words.
void RecordRestOfPassword(const std::vector<std::string>& words, std::size_t first) {
  for (std::size_t last = first; last < words.size(); ++last) {
    if (!words[last].contains('@')) continue;
    for (std::size_t i = first; i <= last; ++i) {
      RecordSpellings("'" + words[i] + "'", "'***'", Secrecy::kMistake);
    }
    return;
  }
}

// Returns how many bytes at the start of `text` are `secret`, or its beginning: messages cut long
// values with "...", and the name of a configuration file ends at a '#'.
std::size_t LengthOfSecret(std::string_view text, std::string_view secret) {
  if (text.starts_with(secret)) return secret.size();
  const auto differ = std::ranges::mismatch(text, secret);
  const auto same = static_cast<std::size_t>(differ.in1 - text.begin());
  if (same <= kBehindScheme.size()) return 0;
  if (secret[same] == '#') return same;
  const std::size_t dots = text.substr(0, same + 3).find("...", same - 2);
  return dots == kNowhere ? 0 : dots + 3;
}

void HideKnown(std::string& text, const Secret& secret) {
  for (std::size_t at = 0; (at = text.find(secret.text.front(), at)) != kNowhere;) {
    const std::size_t length = LengthOfSecret(std::string_view(text).substr(at), secret.text);
    if (length > 0) text.replace(at, length, secret.masked);
    at += length > 0 ? secret.masked.size() : 1;
  }
}

// For URLs from files and servers. Those such as https://host:8080/@name have no login.
void HideLogins(std::string& text) {
  for (std::size_t at = 0; (at = text.find(kBehindScheme, at)) != kNowhere;) {
    const std::size_t end = EndOfUrl(text, at, text.find_first_of(kBlanks, at));
    const bool redis = IsRedisScheme(text, at);
    at += kBehindScheme.size();
    const std::string_view rest = std::string_view(text).substr(at, end - at);
    const std::string_view login = rest.substr(0, rest.rfind('@'));
    if (login.size() == rest.size()) continue;
    // Remedies show where a password belongs.
    if (rest.starts_with(":PASSWORD@HOST") && login == ":PASSWORD") continue;
    const std::size_t colon = login.find(':'), slash = login.find('/');
    const bool port = colon < slash && slash != kNowhere &&
                      core::ParseNumber<int>(login.substr(colon + 1, slash - colon - 1));
    const bool is_redis_login = redis && slash != 0;
    const bool has_password = colon < slash && !port;
    if (is_redis_login || has_password) text.replace(at, login.size(), "***");
  }
}

void HideParameters(std::string& text) {
  for (std::size_t at = 0; (at = FindPasswordValue(text, at)) != kNowhere;) {
    const std::size_t end = std::min(text.find_first_of(kBlanks, at), text.size());
    if (end > at && text.compare(at, 3, "***") != 0) text.replace(at, end - at, "***");
  }
}

}  // namespace

void RecordSecrets(const std::vector<std::string>& arguments) {
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    if (RecordWord(arguments[i])) RecordRestOfPassword(arguments, i + 1);
  }
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view variable = *entry;
    if (!variable.starts_with("HOLDFAST_")) continue;
    RecordWord(std::string(variable.substr(variable.find('=') + 1)));
  }
  // One secret may be the beginning of another.
  std::ranges::sort(KnownSecrets(),
                    [](const Secret& a, const Secret& b) { return a.text.size() > b.text.size(); });
}

std::string HideSecrets(std::string text, Secrecy secrecy) {
  for (const Secret& secret : KnownSecrets()) {
    if (secret.from <= secrecy) HideKnown(text, secret);
  }
  if (secrecy == Secrecy::kData) return text;
  HideLogins(text);
  HideParameters(text);
  return text;
}

std::string OverwriteUrlPasswords(const std::string& word) {
  std::string result = word;
  const auto overwrite = [&result](std::size_t from, std::size_t to) {
    if (from < to) result.replace(from, to - from, to - from, '*');
  };
  for (std::size_t at = 0; (at = word.find(kBehindScheme, at)) != kNowhere;) {
    const bool is_redis = IsRedisScheme(word, at);
    const std::size_t end = EndOfUrl(word, at, word.size());
    at += kBehindScheme.size();
    if (!is_redis) continue;
    const std::size_t end_of_login = word.rfind('@', end - 1);
    if (end_of_login != kNowhere) overwrite(at, end_of_login);
    // What seems to be the next parameter may be the rest of a password with an '&'.
    overwrite(FindPasswordValue(word, at), end);
    at = end;
  }
  return result;
}

}  // namespace holdfast::cli
