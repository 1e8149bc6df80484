// `holdfast inspect`: shows who holds a lock, by the view of each node.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "CLI/App.hpp"
#include "absl/strings/str_cat.h"
#include "base/duration.h"
#include "cli/app.h"
#include "cli/connect.h"
#include "cli/exit_codes.h"
#include "cli/holders.h"
#include "cli/report.h"
#include "cli/verdict.h"
#include "holdfast/nodes.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {
namespace {

using Json = nlohmann::ordered_json;

struct InspectCommand {
  CommonOptions common;
  std::string name;
  bool quiet = false;
};

const char* NodeStateName(NodeView::State state) {
  switch (state) {
    case NodeView::State::kFree:
      return "free";
    case NodeView::State::kHeld:
      return "held";
    case NodeView::State::kForeign:
      return "foreign";
    case NodeView::State::kUnreachable:
      break;
  }
  return "unreachable";
}

bool HasKey(const NodeView& view) {
  return view.state == NodeView::State::kHeld || view.state == NodeView::State::kForeign;
}

std::string TtlText(const NodeView& view) {
  if (!HasKey(view)) return "-";
  return view.ttl ? core::FormatDuration(*view.ttl) : "never ends";
}

std::string ViewsAsText(const Inspection& inspection) {
  Rows rows = {{"NODE", "SERVER", "STATE", "LEFT", "COUNTER", "HOLDER", "NOTE"}};
  for (const NodeView& view : inspection.nodes) {
    rows.push_back({view.node, view.server, NodeStateName(view.state), TtlText(view),
                    view.counter == 0 ? "-" : absl::StrCat(view.counter),
                    view.holder.empty() ? "-" : Printable(view.holder), NoteOf(view)});
  }
  return NodeTable(rows);
}

Json ViewsAsJson(const Inspection& inspection) {
  Json nodes = Json::array();
  for (const NodeView& view : inspection.nodes) {
    Json node = {{"node", view.node},
                 {"server", view.server},
                 {"state", NodeStateName(view.state)},
                 {"holder", view.holder},
                 {"ttl_ms", nullptr},
                 {"counter", view.counter},
                 {"reason", view.reason},
                 {"admission", view.admission},
                 {"holders", view.holders},
                 {"max_holders", view.max_holders}};
    if (view.ttl) node["ttl_ms"] = view.ttl->count();
    nodes.push_back(std::move(node));
  }
  return nodes;
}

int LengthOfQueue(const Inspection& inspection) {
  int longest = 0;
  for (const NodeView& view : inspection.nodes) longest = std::max(longest, view.queue_length);
  return longest;
}

Json InspectionAsJson(const std::string& name, const Verdict& verdict,
                      const Inspection& inspection) {
  Json json = {{"name", name},
               {"state", StateName(verdict.state)},
               {"holder", nullptr},
               {"remaining_ms", nullptr},
               {"summary", verdict.summary},
               {"queue_length", LengthOfQueue(inspection)},
               {"quorum", inspection.quorum},
               {"quorum_votes", verdict.quorum_votes},
               {"nodes", ViewsAsJson(inspection)}};
  if (verdict.state == Verdict::State::kHeld) json["holder"] = verdict.holder;
  if (verdict.remaining) json["remaining_ms"] = verdict.remaining->count();
  AddHoldersToJson(verdict.holders, verdict.state == Verdict::State::kHeld, json);
  return json;
}

std::string InspectionAsText(const std::string& name, const Verdict& verdict,
                             const Inspection& inspection) {
  const int waiting = LengthOfQueue(inspection);
  const std::string queue = waiting > 0 ? absl::StrCat(", ", waiting, " in the queue") : "";
  return absl::StrCat(Printable(name), ": ", verdict.summary, queue,
                      " (quorum: ", inspection.quorum, " of ", inspection.nodes.size(), ")\n",
                      ViewsAsText(inspection), verdict.holders.count > 0 ? "\n" : "",
                      HoldersTable(verdict.holders, "  "));
}

int Inspect(const InspectCommand& command) {
  auto client = OpenBlockingClient(command.common);
  if (!client.ok()) return ReportError(client.status(), command.common.json);
  // Waits for the first connections, or else a node that connects late would be shown as down.
  client->Nodes().IgnoreError();
  const auto inspection = client->Inspect(command.name);
  if (!inspection.ok()) {
    return ReportError(About(command.name, inspection.status()), command.common.json);
  }
  const Verdict verdict = Judge(*inspection);
  if (command.quiet) {
    const int code = ExitCodeOf(verdict, *inspection);
    return code == kExitOk && verdict.state != Verdict::State::kFree ? kExitFlaws : code;
  }
  const bool printed = command.common.json
                           ? PrintJson(InspectionAsJson(command.name, verdict, *inspection))
                           : Print(InspectionAsText(command.name, verdict, *inspection));
  if (!printed) return kExitSystem;
  return ExitCodeOf(verdict, *inspection);
}

}  // namespace

Command AddInspect(CLI::App& app) {
  CLI::App* const sub = app.add_subcommand("inspect", "Show who holds a lock, node by node");
  const auto command = std::make_shared<InspectCommand>();
  sub->add_option("NAME", command->name, "Name of the lock")->required();
  sub->add_flag("-q,--quiet", command->quiet,
                "Print nothing; the exit code is 0 if the lock is free, and 1 if it is held");
  AddCommonOptions(*sub, command->common);
  return {sub, [command] { return Inspect(*command); }};
}

}  // namespace holdfast::cli
