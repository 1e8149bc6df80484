// The commands that set servers up: `holdfast init`, and `holdfast reconfigure` for a change.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "base/time.h"
#include "cli/common/admin_client.h"
#include "cli/common/app.h"
#include "cli/common/connect.h"
#include "cli/common/context.h"
#include "cli/common/exit_codes.h"
#include "cli/common/lock_text.h"
#include "cli/common/report.h"
#include "cli/doctor/history.h"
#include "cli/jobs/job_log.h"
#include "holdfast/nodes.h"
#include "holdfast/sync/init.h"
#include "lock/core/failure.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {
namespace {

using Json = nlohmann::ordered_json;
struct Outcome {
  NodeStatus status;
  Events::Standing standing;
};

absl::StatusOr<std::vector<Outcome>> Install(CommandContext& context) {
  auto nodes = context.Await<absl::StatusOr<std::vector<NodeStatus>>>(
      [&](auto done) { context.client().Reconfigure(done); });
  if (!nodes.ok()) return nodes.status();
  std::vector<Outcome> outcomes;
  for (NodeStatus& status : *nodes) {
    const auto standing = context.events().StandingOf(status.node);
    outcomes.push_back({std::move(status), standing});
  }
  return outcomes;
}

std::size_t CountTaken(const std::vector<Outcome>& outcomes) {
  return static_cast<std::size_t>(std::ranges::count_if(
      outcomes, [](const Outcome& outcome) { return outcome.standing.configured; }));
}

std::string OutcomesSummary(const std::vector<Outcome>& outcomes) {
  const std::size_t taken = CountTaken(outcomes);
  if (outcomes.size() == 1) {
    return taken == 1 ? "the server has this configuration"
                      : "the server does not have this configuration: run this again";
  }
  std::string text = absl::StrCat(taken, " of ", outcomes.size(), " nodes have this configuration");
  if (taken == outcomes.size()) return text;
  for (const Outcome& outcome : outcomes) {
    if (!outcome.standing.configured) {
      absl::StrAppend(&text, ", ", outcome.status.node, " does not");
    }
  }
  return text + ": run this again for them";
}

std::string OutcomesAsText(const std::vector<Outcome>& outcomes) {
  Rows rows = {{"NODE", "SERVER", "STATE", "NOTE"}};
  std::vector<NodeVote> votes;
  for (const Outcome& outcome : outcomes) {
    const NodeStatus& status = outcome.status;
    const char* const state =
        outcomes.size() == 1 && status.ready ? "ready" : outcome.standing.name;
    votes.push_back(VoteOf(status));
    rows.push_back({status.node, status.server, state, ReasonInTable(votes.back())});
  }
  return absl::StrCat(OutcomesSummary(outcomes), "\n", NodeTable(rows, NotesBelowNodes(votes)));
}

Json OutcomeAsJson(const Outcome& outcome) {
  Json json = {{"node", outcome.status.node},          {"server", outcome.status.server},
               {"taken", outcome.standing.configured}, {"state", outcome.standing.name},
               {"reason", outcome.status.reason},      {"votes_in_ms", nullptr},
               {"warning", outcome.status.warning}};
  if (outcome.status.votes_in) json["votes_in_ms"] = outcome.status.votes_in->count();
  return json;
}

Json OutcomesAsJson(const std::vector<Outcome>& outcomes) {
  Json nodes = Json::array();
  for (const Outcome& outcome : outcomes) nodes.push_back(OutcomeAsJson(outcome));
  return {{"taken", CountTaken(outcomes) == outcomes.size()}, {"nodes", std::move(nodes)}};
}

int ExitCodeOfAll(const std::vector<Outcome>& outcomes) {
  std::vector<NodeStatus> missing;
  for (const Outcome& outcome : outcomes) {
    if (!outcome.standing.configured) missing.push_back(outcome.status);
  }
  return missing.empty() ? kExitOk : ExitCodeOf(missing, 1);
}

// Whether the lock outlasts the wait after a reconfiguration. If it has lost its quorum by the new
// configuration, only the lifetime of its keys shows that it was kept.
bool IsOrWasKept(const LockVerdict& lock, std::chrono::milliseconds max_ttl) {
  if (lock.kept_until) return true;
  const auto is_exclusive = [](const LockVerdict::Claim& claim) {
    return claim.kind == LockVerdict::Claim::Kind::kExclusive;
  };
  const bool is_held = lock.state == LockVerdict::State::kHeld;
  return !is_held && lock.remaining > max_ttl && std::ranges::any_of(lock.claims, is_exclusive);
}

void WarnOfKeptLocks(CommandContext& context) {
  constexpr std::chrono::seconds kLongestListing{10};
  constexpr std::size_t kMostNamed = 5;
  const LockCursor cursor("*", kLongestListing);
  std::size_t count = 0;
  std::string lines;
  for (bool is_listed = false; !is_listed;) {
    const auto page = context.Await<absl::StatusOr<LockPage>>(
        [&](auto done) { context.client().ListLocks(cursor, done); });
    if (!page.ok()) {
      PrintStderr("warning: a new configuration can end kept locks, which could not be listed: " +
                  Brief(page.status()));
      break;
    }
    for (const LockVerdict& lock : page->locks) {
      if (!IsOrWasKept(lock, context.max_ttl())) continue;
      ++count;
      if (count > kMostNamed) continue;
      absl::StrAppend(&lines, "\n    ", Printable(lock.name), ": ",
                      lock.kept_until ? "held by " + HolderText(lock.holder) : NoteOf(lock),
                      KeptClause(lock));
    }
    is_listed = page->done;
  }
  if (count == 0) return;
  if (count > kMostNamed) absl::StrAppend(&lines, "\n    ... and ", count - kMostNamed, " more");
  PrintStderr(absl::StrCat(
      "warning: a new configuration can end kept locks, because new servers lack them. Check these "
      "with holdfast list, and acquire them again before you start the clients:",
      lines));
}

void ReportForgottenReplicas(const std::vector<NodeStatus>& before,
                             const std::vector<Outcome>& outcomes) {
  std::set<std::string> servers;  // The seats of a cluster may share one.
  for (std::size_t i = 0; i < before.size(); ++i) {
    const bool was_cut_off = before[i].cause == NodeCause::kTooFewReplicas;
    if (was_cut_off && outcomes[i].standing.configured) servers.insert(before[i].server);
  }
  for (const std::string& server : servers) {
    PrintStderr("warning: " + Printable(server) +
                " no longer waits for its missing replicas. If one of them was promoted, stop this "
                "server now, or a lock can have two holders");
  }
}

CommandResult Reconfigure(const CommonOptions& options) {
  CommandContext context;
  RETURN_IF_ERROR(context.Open(options));
  const auto ask_for_nodes = [&](auto done) { context.client().Nodes(done); };
  ASSIGN_OR_RETURN(const auto nodes_before,
                   context.Await<absl::StatusOr<std::vector<NodeStatus>>>(ask_for_nodes));
  ASSIGN_OR_RETURN(const auto outcomes, Install(context));
  ReportForgottenReplicas(nodes_before, outcomes);
  const bool printed =
      options.json ? PrintJson(OutcomesAsJson(outcomes)) : Print(OutcomesAsText(outcomes));
  // A server whose configuration has changed is in quarantine.
  const auto may_have_changed = [](const Outcome& outcome) {
    return outcome.standing.configured && !outcome.status.ready;
  };
  if (std::ranges::any_of(outcomes, may_have_changed)) WarnOfKeptLocks(context);
  return printed ? ExitCodeOfAll(outcomes) : kExitSystem;
}

// Explains the wait of `init` on stderr. It is called once per second.
class InitCountdown {
 public:
  explicit InitCountdown(bool is_endless) : way_out_(is_endless ? kHowToLimitWait : "") {}

  void operator()(const InitProgress& progress) {
    if (!progress.ready_in) {
      // The first call may just precede the end of the wait, or an error that says the same.
      const bool is_due = stalled_ % 30 == 1;
      ++stalled_;
      if (!is_due) return;
      PrintStderr(Reasons(progress) + way_out_);
      return;
    }
    stalled_ = 0;
    if (counted_ == 0) PrintStderr(Reasons(progress));
    const bool is_due = counted_ % 60 == 0;
    ++counted_;
    if (!is_due) return;
    PrintStderr("expected to be ready in " +
                core::FormatDuration(std::chrono::ceil<std::chrono::seconds>(*progress.ready_in)));
  }

 private:
  static std::string Reasons(const InitProgress& progress) {
    return "waiting until locks can be acquired\n    " +
           absl::StrJoin(MissingLines(progress.missing), "\n    ") +
           RemedyLines(core::RemediesOf(progress.missing));
  }

  const char* way_out_;
  int counted_ = 0;
  int stalled_ = 0;
};

struct InitCommand {
  CommonOptions common;
  std::chrono::milliseconds wait = kWaitForever;
  bool verbose = false;
};

// `lines` is empty, or ends with a line end.
void PrintNote(const std::string& lines) {
  if (!lines.empty()) PrintStderr(std::string(absl::StripSuffix(lines, "\n")));
}

// Servers that have only just opened refuse even a job with a period of a minute.
std::string JobNoteOfInit(const JobRefusal& refusal, const ClientOptions& options,
                          const std::vector<NodeStatus>& nodes) {
  const auto time_left = (std::chrono::minutes(1) - refusal.shortest_refused_period) / 2;
  if (!refusal.daily_job_refused_until || time_left.count() <= 0) {
    return BriefJobNote(refusal, options, nodes);
  }
  return absl::StrCat(
      "note: Redis has no records of earlier runs, so a --once-per job is refused for half its "
      "period (1m: for another ",
      std::chrono::ceil<std::chrono::seconds>(time_left).count(), " s; 1d: for 12 h)",
      kRefusedJobsRemedies);
}

void WarnIfNotDeclaredNew(const BlockingClient& client, const JobRefusal& jobs) {
  if (jobs.forgotten_up_to) {
    return PrintStderr(
        "warning: --new-installation had no effect: it applies only to new servers, and only "
        "before their first wait has ended");
  }
  for (const NodeStatus& node : client.Nodes().value_or(std::vector<NodeStatus>())) {
    if (node.ready) continue;
    PrintStderr(absl::StrCat("warning: --new-installation had no effect on ", node.node, ": ",
                             ReasonInTable(VoteOf(node)),
                             "\n    If that server is still starting, run this command again."));
  }
}

// Says what is left to know about servers that grant locks: until when they refuse jobs.
JobRefusal ReportCaveats(const InitCommand& command, const Settings& settings) {
  ClientOptions options = settings.client;
  const bool declared_new = std::exchange(options.new_installation, false);
  options.read_only = true;
  const auto client = OpenBlockingClient(command.common, options);
  if (!client.ok()) return {};

  JobRefusal refusal = FindJobRefusal(*client);
  if (declared_new) WarnIfNotDeclaredNew(*client, refusal);
  const std::vector<NodeStatus> nodes = client->Nodes().value_or(std::vector<NodeStatus>());
  if (settings.jobs.unknown == Unknown::kSkip) {
    PrintNote(command.verbose ? refusal.note : JobNoteOfInit(refusal, options, nodes));
  }
  return refusal;
}

CommandResult Init(const InitCommand& command) {
  ASSIGN_OR_RETURN(const Settings settings, ReadSettings(command.common));
  ClientOptions observed = settings.client;
  observed.observer = std::make_shared<Events>();  // Prints warnings about the servers.
  const std::chrono::milliseconds wait = std::min(command.wait, kWaitForever);
  const absl::Status status = InitServers(
      std::move(observed), {.wait = wait, .on_progress = InitCountdown(wait == kWaitForever)});
  if (GetFailure(status)) return About("init", status);
  RETURN_IF_ERROR(BlameConfiguration(status, command.common));

  const JobRefusal jobs = ReportCaveats(command, settings);
  Json json = {{"ready", true}};
  if (jobs.forgotten_up_to) json["jobs_refused_up_to"] = InUtc(*jobs.forgotten_up_to);
  const bool printed = command.common.json ? PrintJson(json) : Print("ready for locks\n");
  return printed ? kExitOk : kExitSystem;
}

}  // namespace

Command AddInit(CLI::App& app) {
  CLI::App* const sub = app.add_subcommand("init", "Wait until the servers grant locks");
  const auto command = std::make_shared<InitCommand>();
  AddDuration(*sub, "-w,--wait", command->wait, "Wait at most this long (default: no limit)");
  sub->add_flag("--verbose", command->verbose, "Also explain which jobs are refused");
  AddCommonOptions(*sub, command->common);
  sub->footer(
      "Exits with 0 when locks can be taken. An empty server may have lost locks, so it grants "
      "none for --max-ttl after its first client has connected. This command connects, and waits "
      "for that time. Give it the complete list of servers. You may run it in every deploy, but "
      "without --new-installation.\n"
      "Example:\n"
      "  holdfast init -w 2m");
  return {sub, [command] { return Init(*command); }};
}

Command AddReconfigure(CLI::App& app) {
  CLI::App* const sub =
      app.add_subcommand("reconfigure", "Store a new configuration on the servers");
  const auto options = std::make_shared<CommonOptions>();
  AddCommonOptions(*sub, *options);
  sub->footer(
      "The servers store the server list (or --membership), --max-ttl and the quorum, and reject "
      "clients with different values. To change these values, stop all clients, run reconfigure "
      "with the new values, and then start the clients with the new values.\n"
      "The command does not ask for confirmation. Afterwards, existing locks cannot be extended, "
      "and the servers grant no lock until those locks have expired. This takes the old or the new "
      "--max-ttl, whichever is longer. A lock with --keep-for ends early if too few of the new "
      "servers have it.\n"
      "The command also makes a master forget the replicas that it no longer hears, so that it "
      "grants locks without them. Make sure first that none of them was promoted. If the values "
      "above stay the same, the clients can keep running, and there is no wait.\n"
      "Example:\n"
      "  holdfast reconfigure --nodes redis://a,redis://b,redis://new");
  return {sub, [options] { return Reconfigure(*options); }};
}

}  // namespace holdfast::cli
