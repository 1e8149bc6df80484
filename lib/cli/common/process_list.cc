#include "cli/common/process_list.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "cli/common/secrets.h"
#include "config/sources.h"

namespace holdfast::cli {
namespace {

// The kernel reads /proc/PID/cmdline from this memory.
std::span<char*> shown_arguments;

// Returns `word` with the same length, but without passwords. `previous` is the word before it.
std::string WithoutPasswords(const std::string& previous, std::string word) {
  // A command such as `echo PASSWORD` may have the password anywhere. A --token may be that of
  // another holdfast command, which this one starts.
  for (const std::string flag : {config::setting::kPasswordCommand.flag, "--token"}) {
    if (previous == flag) return std::string(word.size(), '*');
    if (!word.starts_with(flag + "=")) continue;
    const std::size_t length = word.size() - flag.size() - 1;
    return word.replace(flag.size() + 1, length, length, '*');
  }
  return OverwriteUrlPasswords(word);
}

}  // namespace

void HidePasswordsInProcessList(std::span<char*> arguments) {
  shown_arguments = arguments;
  std::string previous;
  for (char* const argument : arguments) {
    const std::string shown = WithoutPasswords(previous, argument);
    previous = argument;
    std::ranges::copy(shown, argument);
  }
}

void HideInProcessList(std::string_view secret) {
  if (secret.empty()) return;
  for (char* const argument : shown_arguments) {
    const std::string word = argument;
    for (std::size_t at = 0; (at = word.find(secret, at)) != word.npos; at += secret.size()) {
      std::fill_n(argument + at, secret.size(), '*');
    }
  }
}

}  // namespace holdfast::cli
