#include "cli/jobs/file/own_run_flags.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "CLI/App.hpp"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "base/time.h"
#include "cli/common/app.h"
#include "cli/common/shell_line.h"

namespace holdfast::cli {
namespace {

using CallWords = std::vector<std::string>;

// These run the command that follows their options.
constexpr std::string_view kCallPrefixes[] = {"exec",    "env",  "if",     "then",  "else",
                                              "!",       "nice", "ionice", "nohup", "timeout",
                                              "chronic", "time", "setsid", "flock"};

// What decides whether a job's command calls `holdfast run` with the job's name.
struct Caller {
  const std::string& name;
  const std::vector<std::pair<std::string, std::string>>& env;
  bool is_shell_line;
};

// The names and flags of a `holdfast run`.
struct RunCall {
  std::vector<std::string> names = {};
  std::map<std::string, std::string> flags = {};
  CallWords command = {};
};

std::string ProgramFileName(const std::string& word) { return word.substr(word.rfind('/') + 1); }

// Removes the quotes around a word or a flag's value, and expands it if it is a job's variable.
std::string ValueOfWord(std::string word, const Caller& job) {
  if (const std::size_t sign = word.find('='); word.starts_with("--") && sign != word.npos) {
    return word.substr(0, sign + 1) + ValueOfWord(word.substr(sign + 1), job);
  }
  const bool is_literal = word.starts_with('\'');
  const bool is_quoted = (is_literal || word.starts_with('"')) && word.ends_with(word.front());
  if (is_quoted) word = word.substr(1, word.size() - 2);
  if (is_literal || !word.starts_with('$')) return word;
  for (const auto& [name, value] : job.env) {
    if (word == "$" + name || word == absl::StrCat("${", name, "}")) return value;
  }
  return word;
}

// Returns the words of each command of a shell line.
std::vector<CallWords> CallsInLine(const std::string& line, const Caller& job) {
  const std::string outline = OutlineOf(line);
  std::vector<CallWords> calls;
  for (const absl::string_view part : absl::StrSplit(outline, absl::ByAnyChar(";&|\n"))) {
    CallWords& words = calls.emplace_back();
    for (const auto word : absl::StrSplit(part, absl::ByAnyChar(" \t"), absl::SkipEmpty())) {
      std::string typed = line.substr(word.data() - outline.data(), word.size());
      if (typed != "\\\n") words.push_back(ValueOfWord(std::move(typed), job));
    }
  }
  return calls;
}

// Commands in brackets are a single word.
bool IsCommandGroup(const std::string& word) {
  return (word.starts_with('(') && word.ends_with(')')) ||
         (word.starts_with('{') && word.ends_with('}'));
}

// Skips assignments, and the commands that only run another one, with their options.
CallWords::const_iterator FindProgramWord(const CallWords& words) {
  std::string_view previous;
  bool lock_file_follows = false;
  for (auto word = words.begin(); word != words.end(); previous = *word++) {
    if (IsCommandGroup(*word)) return word;
    const bool is_value = !lock_file_follows && (previous == "-s" || previous == "-u");
    if (is_value || word->empty() || word->starts_with('-') || absl::ascii_isdigit(word->front()) ||
        word->contains('=') || std::exchange(lock_file_follows, false)) {
      continue;
    }
    const std::string name = ProgramFileName(*word);
    if (!std::ranges::contains(kCallPrefixes, name)) return word;
    lock_file_follows = name == "flock";
  }
  return words.end();
}

// Asks the parser of `run`, so that its flags are listed in only one place.
bool RunFlagTakesValue(const std::string& flag) {
  static CLI::App parser;
  static const CallWords no_command;
  static const Command run = AddRun(parser, no_command);
  const CLI::Option* const option = run.app->get_option_no_throw(flag);
  return option != nullptr && option->get_items_expected_max() > 0;
}

// Takes the words after `holdfast`. Returns nothing for other commands than `run`.
std::optional<RunCall> ParseRunCall(std::span<const std::string> words) {
  RunCall call;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    const std::size_t sign = word.find('=');
    if (word == "--") {
      if (call.names.size() < 2) continue;  // As in: run -- NAME -- COMMAND
      call.command.assign(words.begin() + static_cast<std::ptrdiff_t>(i) + 1, words.end());
      break;
    }
    if (!word.starts_with('-')) {
      call.names.push_back(word);
    } else if (sign != word.npos) {
      call.flags[word.substr(0, sign)] = word.substr(sign + 1);
    } else if (i + 1 < words.size() && RunFlagTakesValue(word)) {
      call.flags[word] = words[++i];
    }
  }
  if (call.names.empty() || call.names.front() != "run") return std::nullopt;
  call.names.erase(call.names.begin());
  return call;
}

std::optional<RunCall> FindOwnRun(const CallWords& words, const Caller& job, int depth);

std::optional<RunCall> FindOwnRunInLine(const std::string& line, const Caller& job, int depth) {
  for (const CallWords& words : CallsInLine(line, job)) {
    if (std::optional<RunCall> call = FindOwnRun(words, job, depth + 1)) return call;
  }
  return std::nullopt;
}

// Also looks into the line of a shell, and into the command of another lock.
std::optional<RunCall> FindOwnRun(const CallWords& words, const Caller& job, int depth) {
  constexpr int kDeepestCall = 8;
  const auto program = FindProgramWord(words);
  if (program == words.end() || depth > kDeepestCall) return std::nullopt;
  if (IsCommandGroup(*program)) {
    return FindOwnRunInLine(program->substr(1, program->size() - 2), job, depth);
  }
  const std::span<const std::string> arguments(program + 1, words.end());
  if (ProgramFileName(*program) == "holdfast") {
    std::optional<RunCall> call = ParseRunCall(arguments);
    if (!call) return std::nullopt;
    if (call->flags.contains("--once-per") && call->names == CallWords{job.name}) return call;
    return FindOwnRun(call->command, job, depth + 1);
  }
  const Shell shell = {.path = *program, .has_variable = [](const std::string&) { return false; }};
  const bool is_jobs_shell = depth == 0 && job.is_shell_line;
  if (!is_jobs_shell && !shell.IsKnown()) return std::nullopt;
  const auto option = std::ranges::find_if(arguments, [](const std::string& word) {
    return word.starts_with('-') && word.ends_with('c');
  });
  if (arguments.end() - option < 2) return std::nullopt;
  return FindOwnRunInLine(option[1], job, depth);
}

std::optional<std::chrono::milliseconds> TimeOfFlag(const std::string& value) {
  if (value == "0") return std::chrono::milliseconds(0);
  const auto time = core::ParseDuration(value);
  return time.ok() ? std::optional(*time) : std::nullopt;
}

bool IsActionOnLoss(const std::string& value) {
  return value == "term" || value == "kill" || value == "ignore";
}

std::vector<OwnRunFlag> OwnRunFlagsIn(const CallWords& command, const Caller& job) {
  const auto mentions_flag = [](const std::string& word) { return word.contains("--once-per"); };
  if (std::ranges::none_of(command, mentions_flag)) return {};
  std::optional<RunCall> call = FindOwnRun(command, job, 0);
  if (!call) return {};
  std::vector<OwnRunFlag> flags;
  const auto add = [&](const char* flag, const char* key, auto parse) {
    const std::string& value = call->flags[flag];
    if (parse(value)) flags.push_back({.flag = flag, .key = key, .value = value});
  };
  add("--max-hold", "maxHold", TimeOfFlag);
  add("--ttl", "ttl", TimeOfFlag);
  add("--on-lost", "onLost", IsActionOnLoss);
  add("--recoveries", "recoveries", core::ParseNumber<int>);
  return flags;
}

bool IsSettingOfJob(const OwnRunFlag& flag, const Job& job) {
  if (flag.key == "maxHold") return TimeOfFlag(flag.value) == job.options.max_run;
  if (flag.key == "ttl") return TimeOfFlag(flag.value) == job.options.ttl;
  if (flag.key == "onLost") return flag.value == job.settings.on_lost;
  return core::ParseNumber<int>(flag.value) == job.options.recoveries;
}

}  // namespace

void AdoptOwnRunFlags(const config::ConfigValue& map, const config::Table& keys,
                      const JobEntry& entry, config::ConfigReader& reader) {
  const bool is_shell_line = !entry.command.line.empty();
  const CallWords command =
      is_shell_line ? CallWords{entry.shell, "-c", entry.command.line} : entry.command.words;
  const Caller job = {.name = map.key, .env = entry.settings.env, .is_shell_line = is_shell_line};
  config::ConfigValue adopted = {.kind = config::ConfigValue::kMap, .line = map.line};
  for (const OwnRunFlag& flag : OwnRunFlagsIn(command, job)) {
    if (map.Has(flag.key)) continue;
    adopted.children.push_back({.kind = config::ConfigValue::kText,
                                .line = map.line,
                                .key = flag.key,
                                .text = flag.value});
  }
  if (!adopted.children.empty()) reader.Read(&adopted, "the flags of holdfast run", keys);
}

std::vector<OwnRunFlag> UnheededFlagsOf(const Job& job) {
  const Caller caller = {
      .name = job.name, .env = job.settings.env, .is_shell_line = job.settings.is_shell_line};
  std::vector<OwnRunFlag> flags = OwnRunFlagsIn(job.command, caller);
  std::erase_if(flags, [&job](const OwnRunFlag& flag) { return IsSettingOfJob(flag, job); });
  return flags;
}

}  // namespace holdfast::cli
