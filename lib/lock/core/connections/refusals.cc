#include "lock/core/connections/refusals.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "redis/core/errors.h"

namespace holdfast::core {
namespace {

// Returns the word that follows `start` in `text`, or "".
std::string_view WordAfter(std::string_view start, std::string_view text) {
  const std::size_t found = text.find(start);
  if (found == text.npos) return "";
  text.remove_prefix(found + start.size());
  return {text.begin(), std::ranges::find_if_not(text, absl::ascii_isalnum)};
}

// Returns the command that the script calls in this line, or "".
std::string CommandInLine(const Script& script, std::size_t number) {
  const std::string text = script.Text();
  const std::vector<std::string> lines = absl::StrSplit(text, '\n');
  if (number == 0 || number > lines.size()) return "";
  const std::string& line = lines[number - 1];
  const bool is_repeated_write = line.ends_with("return call(...)");  // See allow_writes.lua.
  if (is_repeated_write) return std::string(WordAfter("_when_full(redis.call, '", text));
  return std::string(WordAfter("redis.call('", line));
}

// Returns the command that `script` was refused, or "". The error has only the number of the line.
std::string RefusedCommand(std::string_view error_reply, const Script& script) {
  const auto number = ParseNumber<std::size_t>(WordAfter("@user_script:", error_reply));
  if (!number) {
    // Scripts return the refusal of SET instead of raising it, so the server adds no line.
    const bool is_bare = error_reply.ends_with("script") || error_reply.ends_with("subcommand");
    const bool names_command = error_reply.contains("run the '");
    return is_bare && !names_command ? "SET" : "";
  }
  std::string plain = CommandInLine(script, *number);
  if (script.wrapped == nullptr || error_reply.contains(script.sha1)) return plain;
  std::string wrapped = CommandInLine(*script.wrapped, *number);
  if (plain.empty() || error_reply.contains(script.wrapped->sha1)) return wrapped;
  // Valkey 9.1 leaves out the SHA-1, which would show whether the script ran inside its wrapper.
  return wrapped.empty() || wrapped == plain ? plain : plain + " or " + wrapped;
}

}  // namespace

NodeProblem MissingCommandProblem(std::string_view error_reply, const Script* script) {
  // Leaves out the arguments that the error quotes, which may be a script or a lock's token.
  const std::string_view words = error_reply.substr(0, error_reply.find(", with args beginning"));
  std::string command = script == nullptr ? "" : RefusedCommand(error_reply, *script);
  if (!command.empty()) command += " inside scripts: ";
  NodeProblem problem = {
      Vote::kRefused,
      absl::StrCat("it lacks a command that locks need: ", command, Printable(words))};
  problem.Advise({"If the server's configuration has a rename-command for it, remove that line",
                  "Otherwise use another server; docs/advanced/servers.md lists those that work"});
  return problem;
}

NodeProblem ProblemOfScript(std::string_view error_reply, const Script& script,
                            std::string_view hash_tag, std::string_view key_prefix) {
  NodeProblem problem = ProblemOf(error_reply);
  if (problem.vote == Vote::kError && LacksCommand(error_reply)) {
    const NodeProblem missing = MissingCommandProblem(error_reply, &script);
    problem.reason = missing.reason;
    problem.remedies = missing.remedies;
  }
  if (problem.cause != NodeCause::kLacksPermission) return problem;
  const auto mentions = [error_reply](std::string_view word) { return error_reply.contains(word); };
  if (mentions(" key")) {
    const char* const any_tag = hash_tag.empty() ? "" : "{*}";
    absl::StrAppend(&problem.reason, "; the ACL must allow the keys ", any_tag, "holdfast:* and ",
                    any_tag, Printable(key_prefix), "*");
  } else if (mentions(" command")) {
    const std::string command = RefusedCommand(error_reply, script);
    if (!command.empty()) absl::StrAppend(&problem.reason, "; the ACL must allow ", command);
  }
  return problem;
}

}  // namespace holdfast::core
