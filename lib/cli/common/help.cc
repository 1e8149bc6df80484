#include "cli/common/help.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "cli/common/exit_codes.h"
#include "config/settings.h"

namespace holdfast::cli {
namespace {

constexpr std::size_t kWidth = 80;
constexpr std::size_t kIndent = 26;  // Of the texts beside the names.
constexpr char kUsualOptions[] = "Usual options";

constexpr char kFirstSteps[] = R"(
First steps:
  export HOLDFAST_NODES=redis://localhost  # the URL of your Redis
  holdfast init                            # waits until it grants locks
  holdfast run deploy -- ./deploy.sh       # one process at a time, on any host

To run a cron job on only one host, put this into the crontab of each:
  HOLDFAST_NODES=redis://redis.example
  0 3 * * * holdfast run --once-per 1m --ttl 30s --max-hold 1h job -- ./job.sh
This also stops the job if it still runs after an hour.
)";

struct CommandGroup {
  const char* title;
  const char* names;  // Separated by blanks.
};

// The program's remaining commands follow these groups.
constexpr std::array<CommandGroup, 3> kCommandGroups = {{
    {"Everyday commands", "run list inspect break"},
    {"Cron commands", "jobs schedule"},
    {"Setup commands", "init doctor nodes"},
}};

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
bool IsUsual(const CLI::Option* option) { return option->get_group() == kUsualOptions; }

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

// Newer versions of CLI11 also list the parent's options if a subcommand lets them fall through.
std::vector<const CLI::Option*> OptionsDeclaredBy(const CLI::App& app) {
  std::vector<const CLI::Option*> options = app.get_options();
  if (const CLI::App* const parent = app.get_parent()) {
    for (const CLI::Option* const inherited : parent->get_options()) std::erase(options, inherited);
  }
  return options;
}

template <class Filter>
std::string OptionEntries(const CLI::App& app, Filter filter) {
  std::string entries;
  for (const CLI::Option* const option : OptionsDeclaredBy(app)) {
    if (filter(option)) entries += OptionEntry(*option);
  }
  return entries;
}

std::string OptionSections(const std::string& usual, const std::string& others) {
  return Section(kUsualOptions, usual) +
         Section(usual.empty() ? "Options" : "More options", others);
}

std::string OwnOptionSections(const CLI::App& app) {
  const CLI::Option* const help = app.get_help_ptr();
  const auto is_other = [help](const CLI::Option* option) {
    return option != help && !IsArgument(option) && !IsServerOption(option) && !IsUsual(option);
  };
  return OptionSections(OptionEntries(app, IsUsual),
                        OptionEntries(app, is_other) + OptionEntry(*help));
}

std::string CommandEntries(const std::vector<const CLI::App*>& commands) {
  std::string entries;
  for (const CLI::App* const command : commands) {
    entries += Entry(command->get_name(), SummaryAndUsage(*command).first);
  }
  return entries;
}

std::string CommandSections(const CLI::App& program) {
  std::string sections;
  std::vector<const CLI::App*> remaining = program.get_subcommands({});
  for (const CommandGroup& group : kCommandGroups) {
    std::vector<const CLI::App*> commands;
    for (const absl::string_view name : absl::StrSplit(group.names, ' ')) {
      commands.push_back(program.get_subcommand(std::string(name)));
      std::erase(remaining, commands.back());
    }
    sections += Section(group.title, CommandEntries(commands));
  }
  return sections + Section("More commands", CommandEntries(remaining));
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

bool IsUsualServerOption(const CLI::Option* option) {
  namespace setting = config::setting;
  const auto names_option = [option](const config::SettingNames& names) {
    return option->check_name(names.flag);
  };
  const std::array usual = {setting::kNodes, setting::kConfig, setting::kPasswordFile,
                            setting::kKeyPrefix, setting::kOwner};
  return std::ranges::any_of(usual, names_option);
}

std::string ServersHelp(const CLI::App& program) {
  const CLI::App& run = *program.get_subcommand("run");
  const auto is_other = [](const CLI::Option* option) {
    return IsServerOption(option) && !IsUsualServerOption(option);
  };
  return "For one server, set its URL. This one has TLS, a password and database 1:\n"
         "  export HOLDFAST_NODES=rediss://:PASSWORD@redis.example:6380/1\n"
         "Or start test servers on this host:\n"
         "  eval \"$(holdfast nodes up)\"\n\n" +
         Wrapped(
             "All commands except nodes accept these options, before or after the command's name. "
             "An option overrides its environment variable, and a variable overrides the "
             "configuration file. The file can also set the defaults of --ttl and --wait.") +
         OptionSections(OptionEntries(run, IsUsualServerOption), OptionEntries(run, is_other)) +
         "\nSettings without an option, such as HOLDFAST_TRUST_FAILOVER:\n"
         "  holdfast help environment\n";
}

std::string TimesHelp(const CLI::App& /*program*/) {
  const std::string entries =
      Entry("--ttl TIME",
            "How long a lock lasts unless it is extended. run extends its lock, which therefore "
            "expires only after a crash or an outage (default for run: 10s)") +
      Entry("--max-ttl TIME",
            "The limit of --ttl, for all clients. A server that may have lost locks grants none "
            "for this long (default: 30s)") +
      Entry(
          "--max-hold TIME",
          "How long run may hold the lock. Unless --on-lost says otherwise, the command gets "
          "SIGTERM about --grace earlier. Use it against commands that hang (default: no limit)") +
      Entry("--keep PID",
            "Makes acquire extend the lock until process PID exits. Use it to lock the rest of a "
            "script") +
      Entry("--keep-for TIME",
            "How long the lock stays taken, even after its holder has exited. Use it for a deploy "
            "freeze or a throttle. Above --max-ttl, a single server needs an append-only file or "
            "a replica") +
      Entry("--once-per TIME",
            "Makes the command a job that runs on one host. Hosts that start it within half of "
            "TIME skip it. Use 1m with cron");
  return "Options that decide how long a lock lasts:\n" + entries +
         "\nA TIME needs a unit, as in 500ms, 10s, 5m, 2h or 1d.\n";
}

std::string EnvironmentHelp(const CLI::App& /*program*/) {
  const std::string set =
      Entry("HOLDFAST_NAME", "The name of the lock. Several names are sorted, one per line") +
      Entry("HOLDFAST_TOKEN", "The release token, for extend and release") +
      Entry("HOLDFAST_FENCE",
            "The fencing token, to send with each write. It is greater than that of every earlier "
            "holder. With several names, that holds for each of them. With a semaphore, compare "
            "it only within one slot. Readers are not ordered. It is unset with --token") +
      Entry("HOLDFAST_FENCES", "The same fencing token on one line for each name") +
      Entry("HOLDFAST_INSTANT", "With --once-at and in scheduled jobs: the scheduled time in UTC") +
      Entry("HOLDFAST_RECOVERY",
            "With --once-per or --once-at, and in scheduled jobs: 0 in the first start of a run, "
            "and otherwise the number of its recovery") +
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
      Entry("HOLDFAST_RECOVERY", "The number of the recovery that has failed, or else 0") +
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

constexpr std::array<HelpTopic, 3> kHelpTopics = {{
    {"servers", "Connection options, such as --nodes and --config", ServersHelp},
    {"times", "How --ttl, --max-hold, --keep-for and others differ", TimesHelp},
    {"environment", "Variables that are set for a command under a lock", EnvironmentHelp},
}};

std::string ProgramHelp(const CLI::App& program) {
  std::string topics;
  for (const HelpTopic& topic : kHelpTopics) topics += Entry(topic.name, topic.summary);
  return absl::StrCat(
      Wrapped(SummaryAndUsage(program).first), kFirstSteps, "\nUsage: ", UsageOf(program), "\n",
      CommandSections(program), OwnOptionSections(program),
      Section("Help topics (holdfast help TOPIC, or holdfast help COMMAND)", topics), "\n",
      ExitCodeHelp());
}

std::string CommandHelp(const CLI::App& command) {
  std::string page = absl::StrCat(
      Wrapped(SummaryAndUsage(command).first), "\nUsage: ", UsageOf(command), "\n",
      Section("Arguments", OptionEntries(command, IsArgument)), OwnOptionSections(command),
      Section("Subcommands", CommandEntries(command.get_subcommands({}))));
  if (!command.get_footer().empty()) page += "\n" + Wrapped(command.get_footer());
  page += "\n";
  if (command.get_option_no_throw("--keep-for") != nullptr) {
    page += "How --ttl, --keep-for and the other times differ: holdfast help times\n";
  }
  if (!command.get_options(IsServerOption).empty()) {
    page += "Connection options, such as --nodes and --config: holdfast help servers\n";
  }
  return page + "Exit codes: holdfast help\n";
}

// Returns the fields PLACEHOLDER and CHOICES.
std::string IndexOfValue(const std::string& value) {
  if (!value.contains(':')) return value + "|";
  return absl::StrReplaceAll(value, {{"|", " "}, {":", "|"}});
}

// `path` is the full name of the command, such as "nodes up".
std::string IndexOfCommand(const CLI::App& app, const std::string& path) {
  std::string lines;
  for (const CLI::Option* const option : OptionsDeclaredBy(app)) {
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
  return app->get_parent() == nullptr ? ProgramHelp(*app) : CommandHelp(*app);
}

void ShowFirst(CLI::App& command, std::initializer_list<const char*> flags) {
  for (const char* const flag : flags) command.get_option(flag)->group(kUsualOptions);
}

std::vector<std::string> HelpTopics() {
  return kHelpTopics | std::views::transform(&HelpTopic::name) |
         std::ranges::to<std::vector<std::string>>();
}

std::string TopicHelp(const CLI::App& program, const std::string& topic) {
  for (const HelpTopic& each : kHelpTopics) {
    if (each.name == topic) return each.page(program);
  }
  return topic == "index" ? IndexOfProgram(program) : "";
}

}  // namespace holdfast::cli
