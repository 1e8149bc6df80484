// `holdfast doctor`: shows which nodes vote, why the others do not, and settings that are risky.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <ranges>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/remedies.h"
#include "base/status.h"
#include "base/text.h"
#include "cli/common/admin_client.h"
#include "cli/common/app.h"
#include "cli/common/connect.h"
#include "cli/common/exit_codes.h"
#include "cli/common/failover_pause.h"
#include "cli/common/report.h"
#include "cli/doctor/checks.h"
#include "cli/doctor/exclusion.h"
#include "cli/doctor/failover.h"
#include "cli/doctor/history.h"
#include "cli/doctor/memory.h"
#include "cli/doctor/restart.h"
#include "cli/jobs/job_log.h"
#include "holdfast/errors.h"
#include "holdfast/nodes.h"
#include "holdfast/options.h"
#include "holdfast/version.h"
#include "lock/core/admission/quorum.h"
#include "lock/core/limits.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {
namespace {

using Json = nlohmann::ordered_json;

// A health check must end soon, even if the servers have millions of other keys.
constexpr std::chrono::seconds kDoctorScanLimit{3};

struct DoctorCommand {
  CommonOptions common;
  bool can_restart = false;
  bool verbose = false;
  std::chrono::milliseconds wait{0};
};

struct Finding {
  std::vector<NodeStatus> nodes;
  // Whether each node took a test lock, extended and released it. Absent if that was not tried.
  std::vector<std::optional<bool>> took_lock;
  std::vector<OptionalRights> rights;  // Empty if they were not tried.
  std::vector<MemoryFinding> memory;   // For each node.
  std::string key_prefix;
  std::vector<std::string> other_prefixes;
  std::string skipped_file;
  int quorum = 0;  // The quorum of each group.
  int groups = 1;
  int short_groups = 0;  // Groups without a quorum, whose locks cannot be taken.
  int exit_code = kExitOk;
  bool flawless = true;  // All nodes vote or are excluded, and there is no warning.
  RestartCheck restart;
  JobRefusal jobs;
  std::string brief_job_note;
  std::optional<FailoverForecast> failover;
  std::string limits_of_trust;
  std::string kept_locks_note;
  std::vector<std::string> masters_needing_full_coverage;
  std::optional<ExclusionFinding> exclusion;
};

std::size_t CountVoting(const std::vector<NodeStatus>& nodes) {
  return static_cast<std::size_t>(
      std::ranges::count_if(nodes, [](const NodeStatus& node) { return node.ready; }));
}

// Returns whether the node was sent the test lock.
bool WasTried(Vote vote) {
  return vote != Vote::kDown && vote != Vote::kQuarantined && vote != Vote::kRefused;
}

// The result of the test lock replaces what the node said about itself.
void Merge(NodeVote vote, NodeStatus& node) {
  node.ready = vote.vote == Vote::kGranted;
  node.vote = vote.vote;
  node.cause = vote.cause;
  node.reason = std::move(vote.reason);
  node.remedies = std::move(vote.remedies);
}

void AddWarning(const core::Explanation& warning, NodeStatus& node) {
  if (warning.problem.empty()) return;
  absl::StrAppend(&node.warning, node.warning.empty() ? "" : "; ", warning.line());
  core::AddRemedies(warning.remedies, node.warning_remedies);
}

Finding Examine(std::vector<NodeStatus> nodes, const ClientOptions& options) {
  Finding finding;
  const auto size = nodes.size() / static_cast<std::size_t>(options.groups);
  finding.groups = options.groups;
  finding.quorum = core::QuorumSize(static_cast<int>(size), options.tolerate_forgetful);
  for (std::size_t i = 0; i < nodes.size(); i += size) {
    const auto begin = nodes.begin() + static_cast<std::ptrdiff_t>(i);
    const std::vector<NodeStatus> group(begin, begin + static_cast<std::ptrdiff_t>(size));
    const auto quorum = static_cast<std::size_t>(finding.quorum);
    if (CountVoting(group) >= quorum) continue;
    if (finding.short_groups == 0) finding.exit_code = ExitCodeOf(group, quorum);
    ++finding.short_groups;
  }
  for (const NodeStatus& node : nodes) {
    if (!node.excluded_server.empty()) continue;
    if (!node.ready || !node.warning.empty()) finding.flawless = false;
  }
  if (finding.short_groups > 0) finding.flawless = false;
  if (finding.short_groups == 0 && !finding.flawless) finding.exit_code = kExitFlaws;
  finding.nodes = std::move(nodes);
  return finding;
}

std::string FindingSummary(const Finding& finding) {
  const std::size_t voting = CountVoting(finding.nodes);
  std::string text = absl::StrCat(voting, " of ", finding.nodes.size(), " nodes vote");
  if (finding.short_groups == 0) return text;
  if (finding.groups == 1) return text + ", which is too few to grant locks";
  return absl::StrCat(text, ": too few in ", finding.short_groups, " of ", finding.groups,
                      " groups of seats, whose locks cannot be taken");
}

// Locks work without queues, so this is no warning.
std::string MissingQueues(const Finding& finding) {
  std::string text;
  for (std::size_t i = 0; i < finding.rights.size(); ++i) {
    if (finding.rights[i].queues.ok()) continue;
    absl::StrAppend(
        &text, "note: ", finding.nodes[i].node,
        " grants locks, but waiters poll and are not served in order, because the user lacks the "
        "permissions for fair waiting: ",
        Printable(std::string(finding.rights[i].queues.message())),
        "\n    Add the ACL permissions that docs/advanced/security.md lists.\n");
  }
  return text;
}

// Exclusive locks work without these rights, so this is no warning.
std::string MissingSharing(const Finding& finding) {
  std::string nodes;
  for (std::size_t i = 0; i < finding.rights.size(); ++i) {
    if (finding.rights[i].sharing.ok()) continue;
    absl::StrAppend(&nodes, nodes.empty() ? "" : ", ", finding.nodes[i].node);
  }
  if (nodes.empty()) return "";
  return absl::StrCat("note: ", nodes,
                      ": the user lacks +hdel or +hgetall, which are needed only for names that "
                      "are used with --shared or --max-holders\n");
}

// An address without a server leads no client astray, so this is no warning.
std::string UncomparedAddresses(const Finding& finding) {
  std::string text;
  for (const NodeStatus& node : finding.nodes) {
    if (node.unchecked_addresses.empty()) continue;
    absl::StrAppend(&text, "note: ", node.node,
                    ": some addresses of its host name could not be checked for another master: ",
                    Printable(core::Joined(node.unchecked_addresses)), "\n");
  }
  return text;
}

// This is the default of Redis, and never causes a second holder, so it is no warning.
std::string FullCoverageText(const Finding& finding) {
  if (finding.masters_needing_full_coverage.empty()) return "";
  return absl::StrCat("note: cluster-require-full-coverage is yes on ",
                      Printable(core::Joined(finding.masters_needing_full_coverage)),
                      ", so one lost master stops all locks until a replica takes over"
                      "\n    Set cluster-require-full-coverage no on all servers.\n");
}

// Several prefixes may be intended, so this is no warning.
std::string PrefixText(const Finding& finding) {
  if (!finding.other_prefixes.empty()) {
    return PrefixNote(finding.key_prefix, finding.other_prefixes) + "\n";
  }
  return finding.key_prefix.empty() ? "note: the locks have no key prefix, so they do not exclude "
                                      "clients with the default prefix lock: (--key-prefix)\n"
                                    : "";
}

// The file may have the password or the CA that is missing.
std::string SkippedFileText(const Finding& finding) {
  if (finding.short_groups == 0 || finding.skipped_file.empty()) return "";
  return absl::StrCat("note: the password and TLS settings in ", Printable(finding.skipped_file),
                      " do not apply, because a flag or variable names the servers"
                      "\n    To use them, pass the file to --config.\n");
}

// The pause of a failover is no fault, so these are no warnings.
std::string FailoverText(const Finding& finding, bool verbose) {
  const std::string forecast = verbose && finding.failover ? FailoverNotes(*finding.failover) : "";
  return ReplicaWatchStates(finding.nodes) + ReplicaWatchNotes(finding.nodes) + forecast +
         finding.limits_of_trust;
}

std::string MemoryNotes(const Finding& finding, bool verbose) {
  std::string text;
  for (const MemoryFinding& memory : finding.memory) {
    text += memory.notes;
    if (verbose) text += memory.size_note;
  }
  return text;
}

std::string OneServerAsText(const NodeStatus& node) {
  const std::string server = "the server " + (node.server.empty() ? node.node : node.server);
  if (node.ready) return server + " grants locks\n";
  const std::string reason = WithRemedyLines(node.reason, node.remedies);
  if (node.cause == NodeCause::kFirstWait) return node.node + ": " + reason + "\n";
  return server + " grants no locks: " + reason + "\n";
}

// An excluded seat is missing only for this client, so its check says nothing about the others.
std::string RestartLine(const Finding& finding) {
  const bool uses_all_seats =
      std::ranges::all_of(finding.nodes, &std::string::empty, &NodeStatus::excluded_server);
  if (uses_all_seats || finding.restart.state == RestartCheck::State::kSafe) {
    return RestartText(finding.restart, false);
  }
  return "restart: may pause this client's locks"
         "\n    For clients without a filter, run holdfast doctor --can-restart.";
}

std::string FindingAsText(const Finding& finding, bool verbose) {
  const std::string notes =
      MemoryNotes(finding, verbose) + finding.kept_locks_note + UncomparedAddresses(finding) +
      MissingQueues(finding) + MissingSharing(finding) + PrefixText(finding) +
      SkippedFileText(finding) + FullCoverageText(finding) +
      (finding.exclusion ? ExclusionNotes(*finding.exclusion) : "") +
      FailoverText(finding, verbose) + (verbose ? finding.jobs.note : finding.brief_job_note);
  Rows rows = {{"NODE", "SERVER", "VOTES", "NOTE"}};
  std::vector<NodeVote> votes;
  std::string warnings;
  for (const NodeStatus& node : finding.nodes) {
    votes.push_back(VoteOf(node));
    rows.push_back(
        {node.node, node.server, node.ready ? "yes" : "no", ReasonInTable(votes.back())});
    if (node.warning.empty()) continue;
    absl::StrAppend(&warnings, "warning: ", node.node, ": ",
                    WithRemedyLines(node.warning, node.warning_remedies), "\n");
  }
  if (finding.nodes.size() == 1) return OneServerAsText(finding.nodes[0]) + warnings + notes;
  return absl::StrCat(FindingSummary(finding), " (quorum: ", finding.quorum, ")\n",
                      NodeTable(rows, NotesBelowNodes(votes)), warnings, notes,
                      RestartLine(finding), "\n");
}

Json NodeAsJson(const Finding& finding, std::size_t i) {
  const NodeStatus& node = finding.nodes[i];
  const std::optional<bool>& took_lock = finding.took_lock[i];
  Json json = {{"node", node.node},     {"server", node.server},  {"votes", node.ready},
               {"reason", node.reason}, {"votes_in_ms", nullptr}, {"warning", node.warning},
               {"took_lock", nullptr},  {"queues", nullptr},      {"sharing", nullptr}};
  if (node.votes_in) json["votes_in_ms"] = node.votes_in->count();
  if (node.failover) json["failover"] = FailoverCostAsJson(*node.failover);
  if (const std::optional<WatchedReplicas>& replicas = node.watched_replicas) {
    json["watched_replicas"] = {{"expected", replicas->expected}, {"heard", replicas->heard}};
  }
  if (node.replica_watch) json["replica_watch"] = node.replica_watch == WatchMode::kOn;
  if (!node.excluded_server.empty()) json["excluded_server"] = node.excluded_server;
  if (node.hides_replication) json["hides_replication"] = true;
  if (const auto& bytes = finding.memory[i].guard_bytes) json["guard_bytes"] = *bytes;
  if (took_lock) json["took_lock"] = *took_lock;
  if (i < finding.rights.size() && node.ready) {
    json["queues"] = finding.rights[i].queues.ok();
    json["sharing"] = finding.rights[i].sharing.ok();
  }
  return json;
}

Json FindingAsJson(const Finding& finding) {
  Json nodes = Json::array();
  for (std::size_t i = 0; i < finding.nodes.size(); ++i) {
    nodes.push_back(NodeAsJson(finding, i));
  }
  Json json = {{"flawless", finding.flawless},
               {"quorum", finding.quorum},
               {"quorum_votes", finding.short_groups == 0},
               {"nodes", std::move(nodes)},
               {"restart", RestartAsJson(finding.restart)},
               {"other_key_prefixes", finding.other_prefixes},
               {"version", HOLDFAST_VERSION}};
  if (const auto& time = finding.jobs.forgotten_up_to) json["jobs_refused_up_to"] = InUtc(*time);
  if (finding.failover) json["failover"] = FailoverAsJson(*finding.failover);
  if (!finding.masters_needing_full_coverage.empty()) json["requires_full_coverage"] = true;
  if (!finding.kept_locks_note.empty()) json["refuses_kept_locks"] = true;
  if (finding.exclusion) json["exclude"] = ExclusionAsJson(*finding.exclusion);
  return json;
}

// Sentinel groups are the last of the `nodes`. The reason of one that is down counts its Sentinels.
void WarnOfFailingSentinels(ClientOptions options, std::span<NodeStatus> nodes) {
  // A CA in one URL is for all. No error is new.
  core::ApplyUrlQuerySettings(options).IgnoreError();
  const std::span<NodeStatus> groups = nodes.last(options.sentinel_groups.size());
  for (auto&& [node, group] : std::views::zip(groups, options.sentinel_groups)) {
    const bool is_connected = node.memory.has_value();
    if (is_connected) AddWarning(CheckSentinels(options, group), node);
  }
}

absl::StatusOr<Finding> Look(const CommonOptions& common) {
  ASSIGN_OR_RETURN(const Settings settings, ReadSettings(common));
  WarnOfGuessedTimes(common, settings.lock);
  const ClientOptions& options = settings.client;
  ASSIGN_OR_RETURN(auto client, OpenBlockingClient(common, options));
  AwaitFailoverPause(client);
  ASSIGN_OR_RETURN(auto nodes, client.Nodes());
  ASSIGN_OR_RETURN(auto votes, client.Probe());
  std::vector<std::optional<bool>> took_lock(nodes.size());
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    NodeVote& vote = votes[i];
    if (WasTried(vote.vote)) took_lock[i] = vote.vote == Vote::kGranted;
    Merge(std::move(vote), nodes[i]);
  }
  WarnOfFailingSentinels(options, nodes);
  std::vector<MemoryFinding> memory = CheckMemory(options, nodes);
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    AddWarning(memory[i].warning, nodes[i]);
    AddWarning(WaiverWarning(options, i, nodes[i]), nodes[i]);
  }
  Finding finding = Examine(std::move(nodes), options);
  ASSIGN_OR_RETURN(finding.restart, client.CheckRestart({.scan_limit = kDoctorScanLimit}));
  // With a server to spare, the restart check has listed the locks already.
  const bool has_no_spare = finding.restart.state == RestartCheck::State::kNever ||
                            finding.restart.state == RestartCheck::State::kNodes;
  if (has_no_spare && finding.short_groups == 0) {
    CopyIdleKeys(client, finding.nodes, kDoctorScanLimit);
  }
  const auto is_on_first_server = [&](const NodeStatus& node) {
    return node.ready && node.server == finding.nodes.front().server;
  };
  if (std::ranges::all_of(finding.nodes, is_on_first_server)) {
    finding.kept_locks_note = KeptLocksNote(client, options);
  }
  finding.memory = std::move(memory);
  finding.took_lock = std::move(took_lock);
  finding.key_prefix = options.key_prefix;
  finding.other_prefixes = OtherKeyPrefixes(client);
  finding.skipped_file = SkippedDefaultFile(common);
  const auto quorum = static_cast<std::size_t>(finding.quorum);
  finding.failover = ForecastFailover(finding.nodes, quorum, settings);
  finding.limits_of_trust = LimitsOfTrust(finding.nodes, options);
  finding.masters_needing_full_coverage = MastersNeedingFullCoverage(options, finding.nodes);
  if (options.node_filter) finding.exclusion = CheckExclusion(options, finding.nodes, quorum);
  if (finding.short_groups == 0) finding.jobs = FindJobRefusal(client);
  if (!common.json && settings.jobs.unknown == Unknown::kSkip) {
    finding.brief_job_note = BriefJobNote(finding.jobs, options, finding.nodes);
  }
  if (!options.clusters.empty() && !core::IsOneCluster(options)) return finding;
  for (std::size_t i = 0; i < finding.nodes.size(); ++i) {
    const NodeStatus& node = finding.nodes[i];
    finding.rights.push_back(node.ready ? TryRights(options, i, node.node) : OptionalRights());
  }
  return finding;
}

CommandResult Doctor(const DoctorCommand& command) {
  ASSIGN_OR_RETURN(const auto finding, Look(command.common));
  const bool printed =
      command.common.json
          ? PrintJson(FindingAsJson(finding))
          : Print(FindingAsText(finding, command.verbose) + "holdfast " HOLDFAST_VERSION "\n");
  return printed ? finding.exit_code : kExitSystem;
}

}  // namespace

Command AddDoctor(CLI::App& app) {
  CLI::App* const sub = app.add_subcommand("doctor", "Check the servers and report risky settings");
  const auto command = std::make_shared<DoctorCommand>();
  CLI::Option* const can_restart = sub->add_flag(
      "--can-restart", command->can_restart,
      "Check whether it is safe to restart one more server, and copy the job records to all "
      "servers. Exit with 0 if it is safe, 75 if it is not safe yet, 77 if the ACL permission "
      "+scan is missing, and 78 if the quorum always depends on one server");
  AddDuration(*sub, "-w,--wait", command->wait,
              "With --can-restart: wait at most this long for a restart to become safe")
      ->needs(can_restart);
  sub->add_flag("--verbose", command->verbose,
                "Also explain what a failover does, and which jobs are refused")
      ->excludes(can_restart);
  AddCommonOptions(*sub, command->common);
  sub->footer(
      "Shows which servers grant locks, and acquires and releases a test lock on each of them. "
      "Always pass "
      "the complete server list: an empty server stores the list of its first client, and then "
      "rejects clients with a different list.\n"
      "Example, to run before you restart each server:\n"
      "  holdfast doctor --can-restart -w 5m || exit");
  return {sub, [command] {
            command->common.uses_filter = !command->can_restart;
            return command->can_restart ? AwaitRestart(command->common, command->wait)
                                        : Doctor(*command);
          }};
}

}  // namespace holdfast::cli
