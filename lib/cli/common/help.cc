#include "cli/common/help.h"

#include <array>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "cli/common/exit_codes.h"
#include "config/settings.h"

namespace holdfast::cli {
namespace {

constexpr std::size_t kWidth = 80;
constexpr std::size_t kIndent = 26;  // Of the texts beside the names.

std::vector<std::string> Lines(const std::string& text, std::size_t width) {
  std::vector<std::string> lines(1);
  for (const std::string& word :
       std::vector<std::string>(absl::StrSplit(text, ' ', absl::SkipEmpty()))) {
    if (!lines.back().empty() && lines.back().size() + 1 + word.size() > width) {
      lines.emplace_back();
    }
    absl::StrAppend(&lines.back(), lines.back().empty() ? "" : " ", word);
  }
  return lines;
}

// Returns `name`, with `text` beside it.
std::string Entry(const std::string& name, const std::string& text) {
  const std::string indent = "\n" + std::string(kIndent, ' ');
  std::string entry = "  " + name;
  entry += entry.size() + 2 > kIndent ? indent : std::string(kIndent - entry.size(), ' ');
  return absl::StrCat(entry, absl::StrJoin(Lines(text, kWidth - kIndent), indent), "\n");
}

// Breaks the lines that do not begin with a blank; those are examples and tables.
std::string Wrapped(const std::string& text) {
  std::vector<std::string> lines;
  for (const std::string& line : std::vector<std::string>(absl::StrSplit(text, '\n'))) {
    lines.push_back(line.starts_with(' ') ? line : absl::StrJoin(Lines(line, kWidth), "\n"));
  }
  return absl::StrJoin(lines, "\n") + "\n";
}

std::pair<std::string, std::string> SummaryAndUsage(const CLI::App& app) {
  return absl::StrSplit(app.get_description(), absl::MaxSplits('\n', 1));
}

std::string Section(const std::string& title, const std::string& entries) {
  return entries.empty() ? "" : absl::StrCat("\n", title, ":\n", entries);
}

bool IsArgument(const CLI::Option* option) { return option->get_positional(); }
bool IsServerOption(const CLI::Option* option) { return option->get_group() == kServerOptions; }

std::string OptionNames(const CLI::Option& option, const char* separator) {
  std::vector<std::string> names;
  for (const std::string& name : option.get_snames()) names.push_back("-" + name);
  for (const std::string& name : option.get_lnames()) names.push_back("--" + name);
  return absl::StrJoin(names, separator);
}

std::string OptionValue(const CLI::Option& option) {
  return option.get_items_expected_max() > 0 ? option.get_type_name() : "";
}

std::string OptionHelp(const CLI::Option& option) {
  const std::string usual = option.get_default_str();
  return option.get_description() + (usual.empty() ? "" : " (default: " + usual + ")");
}

std::string OptionEntry(const CLI::Option& option) {
  if (IsArgument(&option)) return Entry(option.get_name(true), OptionHelp(option));
  const std::string value = OptionValue(option);
  const std::string placeholder = value.empty() ? "" : " " + value.substr(0, value.find(':'));
  return Entry(OptionNames(option, ",") + placeholder, OptionHelp(option));
}

template <class Filter>
std::string OptionEntries(const CLI::App& app, Filter filter) {
  std::string entries;
  for (const CLI::Option* const option : app.get_options(filter)) entries += OptionEntry(*option);
  return entries;
}

std::string OwnOptionEntries(const CLI::App& app) {
  const CLI::Option* const help = app.get_help_ptr();
  const auto is_own = [help](const CLI::Option* option) {
    return option != help && !IsArgument(option) && !IsServerOption(option);
  };
  return OptionEntries(app, is_own) + OptionEntry(*help);
}

std::string CommandEntries(const CLI::App& app) {
  std::string entries;
  for (const CLI::App* const sub : app.get_subcommands({})) {
    entries += Entry(sub->get_name(), SummaryAndUsage(*sub).first);
  }
  return entries;
}

std::string UsageOf(const CLI::App& app) {
  std::string usage = SummaryAndUsage(app).second;
  if (!usage.empty()) return usage;
  for (const CLI::App* at = &app; at != nullptr; at = at->get_parent()) {
    usage.insert(0, at->get_name() + " ");
  }
  usage += "[OPTIONS]";
  const auto add = [&usage](const std::string& word, bool required) {
    usage += required ? " " + word : " [" + word + "]";
  };
  for (const CLI::Option* const argument : app.get_options(IsArgument)) {
    add(argument->get_name(true) + (argument->get_items_expected_max() > 1 ? "..." : ""),
        argument->get_required());
  }
  if (!app.get_subcommands({}).empty()) add("SUBCOMMAND", app.get_require_subcommand_min() > 0);
  return usage;
}

std::string ServersHelp(const CLI::App& program) {
  return Wrapped(
             "All commands except nodes accept these options, before or after the command's name. "
             "An option overrides its environment variable, and a variable overrides the "
             "configuration file. The file can also set the defaults of --ttl and --wait.") +
         Section("Options", OptionEntries(*program.get_subcommand("run"), IsServerOption)) +
         Section("Example",
                 "  export HOLDFAST_NODES=redis://a:6379,redis://b:6379,redis://c:6379\n"
                 "  holdfast doctor\n");
}

std::string EnvironmentHelp(const CLI::App& /*program*/) {
  const std::string set =
      Entry("HOLDFAST_NAME", "The name of the lock. Several names are sorted, one per line") +
      Entry("HOLDFAST_TOKEN", "The release token, for extend and release") +
      Entry("HOLDFAST_FENCE",
            "The fencing token, to send with each write. It is greater than that of every earlier "
            "holder. With several names, it belongs to the first name. With a semaphore, compare "
            "it only within one slot. Readers are not ordered. It is unset with --token") +
      Entry("HOLDFAST_FENCES", "The fencing tokens of all names, one per line") +
      Entry("HOLDFAST_INSTANT", "With --once-at and in scheduled jobs: the scheduled time in UTC") +
      Entry("HOLDFAST_MODE", "exclusive, shared or permit") +
      Entry("HOLDFAST_SCHEDULER_CONFIG",
            "In scheduled jobs: the path of the scheduler's configuration file, which holdfast "
            "reads if it finds no other servers") +
      Entry("HOLDFAST_SLOT",
            "With --max-holders N: the number of the permit (its slot), from 1 to N") +
      Entry("HOLDFAST_MAX_HOLDERS", "With --max-holders N: the number of permits, N");
  const std::string on_failure =
      Entry("HOLDFAST_NAME", "The name of the job") +
      Entry("HOLDFAST_INSTANT", "The scheduled time in UTC") +
      Entry("HOLDFAST_RESULT", "The result, such as \"exit 3\" or \"timeout\"") +
      Entry("HOLDFAST_REASON", "The cause of the failure, in words");
  std::string read;
  for (const config::Setting& each : config::AllSettings()) {
    const auto& [key, flag, variable] = each.names;
    if (*flag == '\0' && *variable != '\0') read += Entry(variable, each.help);
  }
  return "Variables that run and elect set for their command:\n" + set +
         Section("Variables for the onFailure command of a scheduled job", on_failure) +
         Section("Variables that holdfast reads (for more, see holdfast help servers)", read);
}

struct HelpTopic {
  const char* name;
  const char* summary;
  std::string (*page)(const CLI::App& program);
};

constexpr std::array<HelpTopic, 2> kHelpTopics = {{
    {"servers", "Connection options, such as --nodes and --config", ServersHelp},
    {"environment", "Variables that are set for a command under a lock", EnvironmentHelp},
}};

// Returns what all commands have in common, or where to find it.
std::string CommonHelp(const CLI::App& app) {
  if (app.get_parent() != nullptr) {
    const bool has_servers = !app.get_options(IsServerOption).empty();
    return absl::StrCat(
        "\n",
        has_servers ? "Connection options, such as --nodes and --config: holdfast help servers\n"
                    : "",
        "Exit codes: holdfast help\n");
  }
  std::string topics;
  for (const HelpTopic& topic : kHelpTopics) topics += Entry(topic.name, topic.summary);
  return Section("Help topics (holdfast help TOPIC)", topics) + "\n" + ExitCodeHelp();
}

// Returns the fields PLACEHOLDER and CHOICES.
std::string IndexOfValue(const std::string& value) {
  if (value.find(':') == value.npos) return value + "|";
  return absl::StrReplaceAll(value, {{"|", " "}, {":", "|"}});
}

// `path` is the full name of the command, such as "nodes up".
std::string IndexOfCommand(const CLI::App& app, const std::string& path) {
  std::string lines;
  for (const CLI::Option* const option : app.get_options()) {
    if (IsArgument(option)) continue;
    const std::string names = OptionNames(*option, " ");
    std::string excluded = option->get_expected_max() > 1 ? "" : names;
    for (const CLI::Option* other : option->get_excludes()) {
      excluded += " " + OptionNames(*other, " ");
    }
    absl::StrAppend(&lines, "option|", path, "|", names, "|", IndexOfValue(OptionValue(*option)),
                    "|", excluded, "|", OptionHelp(*option), "\n");
  }
  for (const CLI::App* const sub : app.get_subcommands({})) {
    const std::string& name = sub->get_name();
    absl::StrAppend(&lines, "command|", path, "|", name, "|", UsageOf(*sub), "|||",
                    SummaryAndUsage(*sub).first, "\n",
                    IndexOfCommand(*sub, path.empty() ? name : path + " " + name));
  }
  return lines;
}

std::string IndexOfProgram(const CLI::App& program) {
  std::string lines = IndexOfCommand(program, "");
  for (const HelpTopic& topic : kHelpTopics) {
    absl::StrAppend(&lines, "topic||", topic.name, "||||", topic.summary, "\n");
  }
  for (const config::Setting& each : config::AllSettings()) {
    absl::StrAppend(&lines, "setting|", each.names.key, "|", each.names.flag, "|",
                    IndexOfValue(each.value), "|", each.names.variable, "|", each.help, "\n");
  }
  return lines;
}

}  // namespace

std::string HelpFormatter::make_help(const CLI::App* app, std::string /*name*/,
                                     CLI::AppFormatMode /*mode*/) const {
  const std::string footer = app->get_footer();
  return absl::StrCat(Wrapped(SummaryAndUsage(*app).first), "\nUsage: ", UsageOf(*app), "\n",
                      Section("Arguments", OptionEntries(*app, IsArgument)),
                      Section("Options", OwnOptionEntries(*app)),
                      Section("Subcommands", CommandEntries(*app)),
                      footer.empty() ? "" : "\n" + Wrapped(footer), CommonHelp(*app));
}

std::vector<std::string> HelpTopics() {
  std::vector<std::string> names;
  names.reserve(kHelpTopics.size());
  for (const HelpTopic& topic : kHelpTopics) names.emplace_back(topic.name);
  return names;
}

std::string TopicHelp(const CLI::App& program, const std::string& topic) {
  for (const HelpTopic& each : kHelpTopics) {
    if (each.name == topic) return each.page(program);
  }
  return topic == "index" ? IndexOfProgram(program) : "";
}

}  // namespace holdfast::cli
