// The program `holdfast`.
#include <signal.h>
#include <sys/prctl.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <functional>
#include <memory>
#include <new>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "CLI/App.hpp"
#include "CLI/Config.hpp"
#include "CLI/Formatter.hpp"
#include "absl/status/status.h"
#include "cli/common/app.h"
#include "cli/common/exit_codes.h"
#include "cli/common/help.h"
#include "cli/common/process.h"
#include "cli/common/process_list.h"
#include "cli/common/report.h"
#include "cli/common/secrets.h"
#include "cli/common/signals.h"
#include "cli/common/usage.h"
#include "holdfast/version.h"

namespace holdfast::cli {
namespace {

struct CommandAdder {
  std::string_view name;
  std::function<void()> add;
};

// Building the options of all commands takes longer than taking a lock. So if `arguments` begin
// with a command, only that one is added. The general help and errors need all of them.
std::vector<Command> AddCommands(CLI::App& app, const Arguments& arguments,
                                 const Arguments& behind_mark) {
  std::vector<Command> commands;
  const CommandAdder adders[] = {
      {"run", [&] { commands.push_back(AddRun(app, behind_mark)); }},
      {"acquire", [&] { commands.push_back(AddAcquire(app, behind_mark)); }},
      {"extend", [&] { commands.push_back(AddExtend(app)); }},
      {"release", [&] { commands.push_back(AddRelease(app)); }},
      {"inspect", [&] { commands.push_back(AddInspect(app)); }},
      {"list", [&] { commands.push_back(AddList(app)); }},
      {"top", [&] { commands.push_back(AddTop(app)); }},
      {"watch", [&] { commands.push_back(AddWatch(app)); }},
      {"wait", [&] { commands.push_back(AddWait(app)); }},
      {"break", [&] { commands.push_back(AddBreak(app)); }},
      {"resize", [&] { commands.push_back(AddResize(app)); }},
      {"init", [&] { commands.push_back(AddInit(app)); }},
      {"doctor", [&] { commands.push_back(AddDoctor(app)); }},
      {"reconfigure", [&] { commands.push_back(AddReconfigure(app)); }},
      {"bench", [&] { commands.push_back(AddBench(app)); }},
      {"schedule", [&] { commands.push_back(AddSchedule(app)); }},
      {"elect", [&] { commands.push_back(AddElect(app, behind_mark)); }},
      {"jobs", [&] { commands.append_range(AddJobs(app, arguments)); }},
      {"nodes", [&] { commands.append_range(AddNodes(app)); }},
  };
  const std::string first_word = arguments.empty() ? "" : arguments.front();
  const bool has_command = std::ranges::contains(adders, first_word, &CommandAdder::name);
  for (const CommandAdder& adder : adders) {
    if (!has_command || adder.name == first_word) adder.add();
  }
  for (const Command& each : commands) ReadNames(*each.app);
  return commands;
}

// Returns the exit code, or nullopt if `word` neither is a topic nor resembles one.
std::optional<int> ShowTopic(const CLI::App& app, const std::string& word) {
  const std::string page = TopicHelp(app, word);
  if (!page.empty()) return Print(page) ? kExitOk : kExitSystem;
  const std::string suggestion = WithSuggestion("", word, HelpTopics());
  if (suggestion.empty()) return std::nullopt;
  return ReportError(absl::InvalidArgumentError("unknown topic '" + word + "'" + suggestion),
                     false);
}

bool WantsJson(const CLI::App& command) {
  const CLI::Option* const flag = command.get_option_no_throw("--json");
  if (flag != nullptr && flag->count() > 0) return flag->as<bool>();
  return command.get_parent() != nullptr && WantsJson(*command.get_parent());
}

ExitStatus Main(Arguments arguments) {
  CLI::App app("Distributed locks and distributed cron on Redis or Valkey", "holdfast");
  app.set_version_flag("-V,--version", "holdfast " HOLDFAST_VERSION, "Show the version and exit");
  app.set_help_flag("-h,--help", "Show this help and exit");
  app.formatter(std::make_shared<HelpFormatter>());
  app.require_subcommand(1);
  arguments = CommandFirst(std::move(arguments));
  const Arguments behind_mark = TakeBehindMark(arguments);
  const std::vector<Command> commands = AddCommands(app, arguments, behind_mark);
  // The parser would show the general help, as if there were such a command.
  const bool asks_help = arguments.size() == 2 && arguments[1] == "--help";
  const auto is_meant = [&](const CLI::App* sub) { return sub->get_name() == arguments[0]; };
  if (asks_help && app.get_subcommands(is_meant).empty()) {
    if (const std::optional<int> code = ShowTopic(app, arguments[0])) return *code;
    arguments.pop_back();
  }
  try {
    app.parse(Arguments(arguments.rbegin(), arguments.rend()));  // CLI11 reads them from the back.
  } catch (const CLI::Success& help) {
    return app.exit(help);
  } catch (const CLI::ParseError& error) {
    return ReportUsage(error, app, arguments);
  }
  for (const Command& candidate : commands) {
    if (!candidate.app->parsed()) continue;
    const CommandResult result = candidate.run();
    return result.ok() ? *result : ReportError(result.status(), WantsJson(*candidate.app));
  }
  return kExitUsage;
}

// Ends the process by the signal, if there is one. Otherwise returns the exit code; so it does in
// process 1 of a container, which the kernel does not end by its own signals.
int End(const ExitStatus& ending) {
  FinishStderr();
  if (ending.signal == 0) return ending.exit_code;
  std::fflush(nullptr);
  prctl(PR_SET_DUMPABLE, 0);  // Our core would overwrite that of the command.
  signal(ending.signal, SIG_DFL);
  sigset_t unblocked;
  sigemptyset(&unblocked);
  sigaddset(&unblocked, ending.signal);
  pthread_sigmask(SIG_UNBLOCK, &unblocked, nullptr);
  raise(ending.signal);
  return ending.exit_code;
}

// Lack of memory in a destructor or on another thread is no bug, and needs no core dump.
[[noreturn]] void OnTerminate() {
  bool is_bug = true;
  try {
    if (std::current_exception()) throw;
    PrintStderr("unexpected error");
  } catch (const std::bad_alloc&) {
    std::fputs("holdfast: out of memory; check the limit (ulimit -v)\n", stderr);
    std::_Exit(kExitSystem);
  } catch (...) {
    is_bug = ReportError(StatusOfException(), false) != kExitSystem;
  }
  FinishStderr();
  if (is_bug) std::abort();
  std::_Exit(kExitSystem);
}

}  // namespace
}  // namespace holdfast::cli

int main(int argc, char** argv) {
  using namespace holdfast::cli;
  OccupyStandardStreams();
  ExitOnStopSignalsAsProcess1();
  std::set_terminate(OnTerminate);
  const std::span<char*> given(argv + std::min(argc, 1), argv + argc);
  const Arguments arguments(given.begin(), given.end());
  try {
    HidePasswordsInProcessList(given);
    RecordSecrets(arguments);
    return End(Main(arguments));
  } catch (...) {
    return End(ReportError(StatusOfException(), AsksForJson(arguments)));
  }
}
