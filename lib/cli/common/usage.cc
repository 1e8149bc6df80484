#include "cli/common/usage.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/remedies.h"
#include "base/text.h"
#include "cli/common/app.h"
#include "cli/common/report.h"

namespace holdfast::cli {
namespace {

// CLI11 loses words behind a `--` that follows a name. So `--` is removed, and each word behind it
// gets this prefix, which makes it a plain word even if it begins with `-`. Arguments of a program
// never contain this character.
constexpr char kShield = '\0';

// An option that users know from other tools, and one of ours that they may mean by it.
struct ForeignOption {
  const char* typed;
  const char* meant;
};

constexpr ForeignOption kForeignOptions[] = {
    {"--timeout", "--wait"},
    {"--timeout", "--max-hold"},
    {"--expire", "--ttl"},
    {"--lease", "--ttl"},
    {"--force", "--yes"},
    {"-f", "--yes"},
    {"--password", "--password-file"},
    {"--pass", "--password-file"},
    {"-a", "--password-file"},
    {"--host", "--nodes"},
    {"--port", "--nodes"},
    {"-p", "--nodes"},
    {"--redis", "--nodes"},
    {"--server", "--nodes"},
    {"--url", "--nodes"},
    {"-u", "--nodes"},
};

// Returns those of a command's `options` that do what `typed` does in other tools.
Arguments CounterpartsOf(const std::string& typed, const Arguments& options) {
  Arguments counterparts;
  for (const ForeignOption& foreign : kForeignOptions) {
    if (typed == foreign.typed && std::ranges::contains(options, foreign.meant)) {
      counterparts.emplace_back(foreign.meant);
    }
  }
  return counterparts;
}

std::string Bare(const std::string& word) {
  return word.starts_with(kShield) ? word.substr(1) : word;
}

// Returns how many words the options take with which the arguments begin, if all commands have
// them.
std::size_t LeadingOptions(const Arguments& arguments) {
  // Usually the command comes first, which saves building the options.
  if (arguments.empty() || !arguments[0].starts_with("--")) return 0;
  CLI::App common;
  CommonOptions ignored;
  AddCommonOptions(common, ignored);
  common.set_help_flag();
  std::size_t words = 0;
  while (words < arguments.size()) {
    const std::string& word = arguments[words];
    const std::size_t value = word.find('=');
    const CLI::Option* const option = common.get_option_no_throw(word.substr(0, value));
    if (option == nullptr || !word.starts_with("--")) break;
    words += option->get_items_expected_max() > 0 && value == word.npos ? 2 : 1;
  }
  return words;
}

// `nodes up` and `jobs pause` are commands of two words.
std::ptrdiff_t WordsOfCommand(const Arguments& arguments, std::size_t first) {
  const bool has_commands = arguments[first] == "nodes" || arguments[first] == "jobs";
  const std::size_t next = first + 1;
  return has_commands && next < arguments.size() && !arguments[next].starts_with('-') ? 2 : 1;
}

// Returns the names of the commands of which one is missing. Empty if there is a command.
Arguments MissingIn(const CLI::App& app) {
  const auto parsed = app.get_subcommands();
  if (!parsed.empty()) return MissingIn(*parsed.back());
  Arguments names;
  if (app.get_require_subcommand_min() == 0) return names;
  for (const CLI::App* const sub : app.get_subcommands({})) names.push_back(sub->get_name());
  return names;
}

// Hides the value of an option by which other programs accept a password.
std::string OptionText(const std::string& word) {
  if (word.size() > 2 && (word.starts_with("-a") || word.starts_with("-p"))) {
    return word.substr(0, 2) + "***";
  }
  const std::string name = word.substr(0, word.find('='));
  for (const char* const part : {"pass", "pw", "auth", "secret"}) {
    if (name != word && absl::AsciiStrToLower(name).contains(part)) return name + "=***";
  }
  return word;
}

// Returns the parsed command, such as `nodes up`, or the program itself.
const CLI::App& CommandIn(const CLI::App& app) {
  const auto parsed = app.get_subcommands();
  return parsed.empty() ? app : CommandIn(*parsed.back());
}

// Describes options that are given together or too often, which CLI11 words poorly. Returns "" if
// there are none.
std::string ConflictIn(const CLI::App& command) {
  for (const CLI::Option* const option : command.get_options()) {
    if (option->count() == 0 || option->get_positional()) continue;
    const bool takes_one_value = option->get_items_expected_max() == 1;
    if (takes_one_value && option->count() > 1) {
      return option->get_name() + " is given more than once";
    }
    for (const CLI::Option* const excluded : option->get_excludes()) {
      if (excluded->count() == 0) continue;
      return absl::StrCat(option->get_name(), " and ", excluded->get_name(),
                          " cannot be used together");
    }
  }
  return "";
}

std::string TextOf(const CLI::ParseError& error, const CLI::App& app) {
  const Arguments missing = MissingIn(app);
  if (!missing.empty()) return NoCommandText(UnexpectedIn(app), missing);
  if (dynamic_cast<const CLI::ExtrasError*>(&error) != nullptr) {
    return UnexpectedText(UnexpectedIn(app).front(), CommandIn(app));
  }
  const bool may_be_conflict = dynamic_cast<const CLI::ExcludesError*>(&error) != nullptr ||
                               dynamic_cast<const CLI::ArgumentMismatch*>(&error) != nullptr;
  const std::string conflict = may_be_conflict ? ConflictIn(CommandIn(app)) : "";
  return conflict.empty() ? error.what() : conflict;
}

}  // namespace

Arguments CommandFirst(Arguments arguments) {
  if (!arguments.empty() && arguments[0] == "help") {
    std::erase(arguments, "help");  // `help help` is the general help, too.
    arguments.emplace_back("--help");
    return arguments;
  }
  const std::size_t options = LeadingOptions(arguments);
  if (options >= arguments.size()) return arguments;
  const auto command = arguments.begin() + static_cast<std::ptrdiff_t>(options);
  std::rotate(arguments.begin(), command, command + WordsOfCommand(arguments, options));
  return arguments;
}

Arguments TakeBehindMark(Arguments& arguments) {
  const auto mark = std::ranges::find(arguments, "--");
  if (mark == arguments.end()) return {};
  Arguments words(mark + 1, arguments.end());
  arguments.erase(mark, arguments.end());
  if (arguments.empty() || (arguments[0] != "run" && arguments[0] != "elect")) {
    for (const std::string& word : words) arguments.push_back(kShield + word);
  }
  return words;
}

void ReadNames(CLI::App& parser) {
  for (CLI::Option* const option : parser.get_options()) {
    if (option->get_positional()) option->transform(Bare);
  }
}

bool AsksForJson(const Arguments& arguments) {
  const auto mark = std::ranges::find(arguments, "--");
  return std::find(arguments.begin(), mark, "--json") != mark;
}

Arguments UnexpectedIn(const CLI::App& app) {
  Arguments words = app.remaining(true);
  std::ranges::transform(words, words.begin(), Bare);
  return words;
}

std::string WithSuggestion(const std::string& text, const std::string& typed,
                           const Arguments& words) {
  if (words.empty()) return text;
  const auto closest = std::ranges::min_element(words, [&](const auto& one, const auto& other) {
    return core::EditDistance(typed, one) < core::EditDistance(typed, other);
  });
  const bool close = core::EditDistance(typed, *closest) <= (closest->size() > 4 ? 2 : 1);
  return close ? absl::StrCat(text, " (did you mean ", *closest, "?)") : text;
}

std::string NoCommandText(const Arguments& unexpected, const Arguments& commands) {
  std::string text = "no command given";
  if (!unexpected.empty()) {
    const std::string& first = unexpected[0];
    text = first.starts_with('-')
               ? absl::StrCat("no command before '", OptionText(first), "'")
               : WithSuggestion(absl::StrCat("unknown command '", first, "'"), first, commands);
  }
  return absl::StrCat(text, "; available commands: ", absl::StrJoin(commands, ", "));
}

std::string UnexpectedText(const std::string& word, const CLI::App& command) {
  if (!word.starts_with('-')) return absl::StrCat("unexpected argument '", word, "'");
  Arguments options;
  for (const CLI::Option* const option : command.get_options()) {
    for (const std::string& name : option->get_lnames()) options.push_back("--" + name);
  }
  const std::string text = absl::StrCat("unknown option '", OptionText(word), "'");
  const std::string typed = word.substr(0, word.find('='));
  const Arguments counterparts = CounterpartsOf(typed, options);
  if (counterparts.empty()) return WithSuggestion(text, typed, options);
  return absl::StrCat(text, " (did you mean ", absl::StrJoin(counterparts, " or "), "?)");
}

int ReportUsage(const CLI::ParseError& error, const CLI::App& app, const Arguments& arguments) {
  std::string command;
  for (const CLI::App* at = &CommandIn(app); at != nullptr; at = at->get_parent()) {
    command.insert(0, at->get_name() + " ");
  }
  const std::string remedy = absl::StrCat("See `", command, "--help`");
  return ReportError(core::InvalidArgument(TextOf(error, app), {remedy}), AsksForJson(arguments));
}

}  // namespace holdfast::cli
