// `holdfast nodes`: private servers on this machine, to try things out.
#include <algorithm>
#include <cstddef>
#include <memory>
#include <ranges>
#include <string>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "cli/common/app.h"
#include "cli/common/exit_codes.h"
#include "cli/common/report.h"
#include "cli/nodes/local_nodes.h"
#include "cli/nodes/local_server.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr int kDefaultCount = 5;
constexpr int kMaxCount = 15;

struct NodesCommand {
  std::string folder = DefaultNodesFolder();
  int count = 0;  // 0 if it is not given.
  bool json = false;
};

std::string CountText(std::size_t count) {
  return absl::StrCat(count, count == 1 ? " node" : " nodes");
}

Json ServerAsJson(const LocalServer& server, ServerState state) {
  return {{"url", server.url()},
          {"port", server.port},
          {"pid", server.pid},
          {"state", ServerStateName(state)}};
}

std::vector<ServerState> StatesOf(const std::vector<LocalServer>& servers) {
  return servers | std::views::transform(StateOf) | std::ranges::to<std::vector>();
}

bool AllRun(const std::vector<ServerState>& states) {
  return std::ranges::all_of(states,
                             [](ServerState state) { return state == ServerState::kRunning; });
}

Json ServersAsJson(const std::vector<LocalServer>& servers,
                   const std::vector<ServerState>& states) {
  Json list = Json::array();
  for (std::size_t i = 0; i < servers.size(); ++i) {
    list.push_back(ServerAsJson(servers[i], states[i]));
  }
  return list;
}

std::string ServersAsText(const std::vector<LocalServer>& servers,
                          const std::vector<ServerState>& states) {
  Rows rows = {{"NODE", "PID", "STATE"}};
  for (std::size_t i = 0; i < servers.size(); ++i) {
    rows.push_back({servers[i].url(), absl::StrCat(servers[i].pid), ServerStateName(states[i])});
  }
  return Table(rows, "  ");
}

std::string UpText(const LocalNodes& nodes, bool already, const std::vector<ServerState>& states) {
  const char* const verb = states.size() == 1 ? " is " : " are ";
  const std::string all = CountText(states.size()), in = " in " + nodes.folder();
  if (AllRun(states)) return absl::StrCat(all, verb, already ? "already up" : "up", in);
  const auto running = std::ranges::count(states, ServerState::kRunning);
  return absl::StrCat("only ", running, " of ", all, " answer", in);
}

// Prints only the command for the shell on stdout, for eval "$(holdfast nodes up)".
bool PrintUp(const LocalNodes& nodes, bool already, const std::vector<ServerState>& states,
             bool json) {
  const std::string urls = JoinUrls(nodes.servers());
  if (json) {
    return PrintJson({{"dir", nodes.folder()},
                      {"already_up", already},
                      {"nodes", ServersAsJson(nodes.servers(), states)},
                      {"HOLDFAST_NODES", urls}});
  }
  PrintStderr(UpText(nodes, already, states));
  PrintStderrVerbatim(ServersAsText(nodes.servers(), states));
  return Print(absl::StrCat("export HOLDFAST_NODES=", urls, "\n"));
}

absl::Status CheckCount(const LocalNodes& nodes, int count) {
  const std::size_t up = nodes.servers().size();
  if (up == 0 || count == 0 || static_cast<std::size_t>(count) == up) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("-N ", count, ": ", CountText(up), " exist in ",
                                                 nodes.folder(),
                                                 "; end them with holdfast nodes down first"));
}

CommandResult Up(const NodesCommand& command) {
  ASSIGN_OR_RETURN(auto nodes, LocalNodes::Open(command.folder, true));
  RETURN_IF_ERROR(CheckCount(nodes, command.count));
  auto states = StatesOf(nodes.servers());
  const bool already = !states.empty() && AllRun(states);
  if (!already) {
    const int fresh = command.count == 0 ? kDefaultCount : command.count;
    RETURN_IF_ERROR(nodes.Start(states.empty() ? fresh : static_cast<int>(states.size())));
    states = StatesOf(nodes.servers());
  }
  if (!PrintUp(nodes, already, states, command.json)) return kExitSystem;
  return AllRun(states) ? kExitOk : kExitNoQuorum;
}

int PrintDown(const std::string& folder, std::size_t count, bool json) {
  if (json) return PrintJson({{"dir", folder}, {"stopped", count}}) ? kExitOk : kExitSystem;
  PrintStderr(count == 0 ? absl::StrCat("no nodes are up in ", folder)
                         : absl::StrCat(CountText(count), " stopped, and ", folder, " removed"));
  return kExitOk;
}

CommandResult Down(const NodesCommand& command) {
  auto nodes = LocalNodes::Open(command.folder, false);
  if (absl::IsNotFound(nodes.status())) return PrintDown(command.folder, 0, command.json);
  if (!nodes.ok()) return nodes.status();
  RETURN_IF_ERROR(nodes->Stop());
  return PrintDown(nodes->folder(), nodes->servers().size(), command.json);
}

CommandResult Status(const NodesCommand& command) {
  auto nodes = LocalNodes::Open(command.folder, false);
  if (absl::IsNotFound(nodes.status())) {
    return WithExitCode(nodes.status(), kExitNoQuorum);
  }
  if (!nodes.ok()) return nodes.status();
  const auto states = StatesOf(nodes->servers());
  const bool printed = command.json ? PrintJson({{"dir", nodes->folder()},
                                                 {"nodes", ServersAsJson(nodes->servers(), states)},
                                                 {"HOLDFAST_NODES", JoinUrls(nodes->servers())}})
                                    : Print(ServersAsText(nodes->servers(), states));
  if (!printed) return kExitSystem;
  return !states.empty() && AllRun(states) ? kExitOk : kExitNoQuorum;
}

Command AddNodesCommand(CLI::App& nodes, const std::string& name, const std::string& text,
                        const std::shared_ptr<NodesCommand>& command,
                        CommandResult (*run)(const NodesCommand&)) {
  CLI::App* const sub = nodes.add_subcommand(name, text);
  sub->add_option("--dir", command->folder, "Directory of the test servers")
      ->type_name("DIR")
      ->capture_default_str();
  AddJson(*sub, command->json);
  sub->footer("Example:\n  holdfast nodes " + name);
  return {sub, [command, run] { return run(*command); }};
}

}  // namespace

std::vector<Command> AddNodes(CLI::App& app) {
  CLI::App* const nodes =
      app.add_subcommand("nodes", "Start or stop Redis test servers on this host");
  nodes->require_subcommand(1);
  nodes->footer("Example:\n  eval \"$(holdfast nodes up -N 3)\"\n  holdfast nodes down");
  const auto command = std::make_shared<NodesCommand>();
  const Command up = AddNodesCommand(*nodes, "up", "Start the servers", command, Up);
  up.app->add_option("-N,--count", command->count, "Number of servers, 1 to 15 (default: 5)")
      ->type_name("COUNT")
      ->check(CLI::Range(1, kMaxCount).description(""));
  up.app->footer(
      "Example, which also sets HOLDFAST_NODES in the current shell:\n"
      "  eval \"$(holdfast nodes up)\"");
  return {up, AddNodesCommand(*nodes, "status", "Show which servers are running", command, Status),
          AddNodesCommand(*nodes, "down", "Stop the servers and delete their data", command, Down)};
}

}  // namespace holdfast::cli
