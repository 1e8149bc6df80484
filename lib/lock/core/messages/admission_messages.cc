// The part of Admission that explains to users why a node does not vote, or why it is a risk.
#include <algorithm>
#include <string>
#include <vector>

#include "base/text.h"
#include "lock/core/admission/admission.h"
#include "lock/core/admission/fingerprint.h"
#include "lock/core/admission/prefixes.h"
#include "lock/core/admission/replica_watch.h"
#include "lock/core/connections/seats.h"
#include "lock/core/connections/server_info.h"
#include "lock/core/messages/setting_names.h"
#include "scripts/scripts.h"

namespace holdfast::core {
namespace {

// Warns if the server's maxmemory-policy is known to let it evict the guard.
Explanation EvictionWarning(const ServerInfo& info) {
  if (info.maxmemory_policy.empty() || !info.may_evict_keys_without_ttl()) return {};
  return {"its maxmemory-policy is " + Printable(info.maxmemory_policy) +
              ", so it may evict Holdfast's own key, holdfast:guard. Each time that happens, no "
              "lock is granted for the maximum TTL, locks that are kept without a running holder "
              "can end early, and jobs can "
              "lose runs, pauses and history",
          {"Set maxmemory-policy to volatile-lru or noeviction"}};
}

// Warns if the master could go on writing after a failover, because its min-replicas-to-write is
// too low for this many replicas (F1).
Explanation FailOverWarning(const HandshakeResult& handshake) {
  const int replicas = handshake.replica_count();
  const int needed = NeededMinReplicas(replicas);
  if (handshake.enforced_min_replicas() >= needed) return {};
  const std::string has_replicas =
      "it has " + std::to_string(replicas) + (replicas == 1 ? " replica" : " replicas");
  const std::string setting = "min-replicas-to-write " + std::to_string(needed);
  if (handshake.info.needs_replicas && !handshake.min_replicas) {
    return {has_replicas + ", so a safe failover needs " + setting +
                " or more, which cannot be checked without CONFIG GET",
            {"Allow +config|get in the user's ACL"}};
  }
  Explanation warning = {
      has_replicas + " and would keep accepting writes after a failover, so a lock could have " +
          "two holders",
      {"Set " + setting + " and a min-replicas-max-lag above 0 on the master and all replicas"}};
  if (replicas == 1) {
    warning.remedies.emplace_back(
        "Add a second replica first: with one replica, min-replicas-to-write 1 stops the writes "
        "of all applications whenever that replica is down");
  }
  return warning;
}

// A cluster's only master is its own majority, so the cluster never stops it. F1 must do that, and
// within the `node_timeout` that a seat's quarantine allows for (F11).
Explanation OnlyMasterWarning(const HandshakeResult& handshake, milliseconds node_timeout) {
  if (!handshake.replicas_of_only_master || handshake.replica_count() == 0) return {};
  Explanation warning = FailOverWarning(handshake);
  const bool stops_writing = warning.problem.empty();
  const bool stops_in_time = handshake.overlap <= node_timeout;
  if (stops_writing && stops_in_time) return {};
  if (stops_writing) {
    warning.problem = "it would keep accepting writes for " + FormatDuration(handshake.overlap) +
                      " after a failover, which is longer than cluster-node-timeout (" +
                      FormatDuration(node_timeout) + "), so a lock could have two holders";
  }
  warning.problem = "its server is the only master of its cluster; " + warning.problem;
  if (!stops_in_time) {
    warning.remedies.emplace_back(
        "Keep min-replicas-max-lag at least 2 s below cluster-node-timeout; a lag of 2 is usual");
  }
  return warning;
}

// Warns if the client's options list only some of the Sentinels.
Explanation UnlistedSentinelsWarning(const GroupView& group) {
  if (group.named_sentinels >= group.sentinels) return {};
  return {"the client lists only " + std::to_string(group.named_sentinels) + " of its " +
              std::to_string(group.sentinels) +
              " Sentinels, which may keep reporting the old master if they are cut off",
          {"List all Sentinels (dead Sentinels count until SENTINEL RESET)"}};
}

Explanation IoThreadsWarning() {
  return {
      "it is not durable, and is quarantined after each restart, because Redis 8 or later with "
      "io-threads above 1 may acknowledge a write before its fsync, even with appendfsync always",
      {"Set io-threads 1"}};
}

Explanation HiddenInfoWarning() {
  return {
      "its scripts cannot call INFO, or see another server in it, so a proxy may be hiding "
      "restarts and failovers, after which a lock could have two holders",
      {"Allow +info, connect without the proxy, or use three independent servers"}};
}

Explanation SeveralMastersWarning(const std::vector<std::string>& masters) {
  if (masters.size() < 2) return {};
  return {"its host name resolves to " + std::to_string(masters.size()) + " different masters (" +
              Joined(masters) + "), so two clients could hold the same lock",
          {"List each server as a node of its own, with a name that resolves only to that server"}};
}

// Without a run_id, a restart or failover is noticed only if the guard is lost. A user may accept
// that of a single server. Among several, one server could also vote under two names.
std::string MissingRunIdRefusal(bool is_only_server, const AdmissionOptions& options) {
  const std::string problem =
      "its INFO shows no run_id, so Holdfast cannot notice a failover or a restart with old data, "
      "after which a lock could have two holders; ";
  if (!is_only_server) return problem + "such a server can only be used as a client's only server";
  if (IsAcknowledged(WarningKind::kHiddenFailOver, options.acknowledged_warnings)) return "";
  return problem + "use another server, or to accept this risk, set " +
         AcknowledgementOf(WarningKind::kHiddenFailOver, options.setting_style);
}

constexpr char kForcedQuarantineText[] = "an operator has put it into quarantine";

// A running server can lose its data by a flush or by evictions.
struct DataLoss {
  bool any() const { return was_flushed || has_evicted; }

  bool was_flushed = false;
  bool has_evicted = false;
};

// Returns whether the server was flushed or has evicted keys. The `cause` from admit.lua is more
// recent than the handshake's `info`. But the script may be unable to call INFO, so `info` decides
// if the script has only found the node empty.
DataLoss FindDataLoss(QuarantineCause cause, const ServerInfo& info) {
  switch (cause) {
    case QuarantineCause::kFlushed:
      return {.was_flushed = true};
    case QuarantineCause::kEvicted:
      return {.has_evicted = true};
    case QuarantineCause::kFlushedAndEvicted:
      return {.was_flushed = true, .has_evicted = true};
    case QuarantineCause::kEmpty:
    case QuarantineCause::kLostData:
      return {.was_flushed = info.flushed, .has_evicted = info.evicted};
    default:
      return {};
  }
}

// Describes a `loss` for which any() is true.
std::string DataLossText(DataLoss loss) {
  if (!loss.has_evicted) return "it lost its data in a flush (FLUSHALL, FLUSHDB or SWAPDB)";
  return std::string(loss.was_flushed ? "it was flushed," : "it") +
         " has evicted keys for lack of memory and may have lost locks";
}

// Servers that have restarted without their data look new as well. So the remedy says that the wait
// may be skipped only if no lock was ever taken.
std::string NewInstallationRemedy(SettingStyle style) {
  const bool is_key = style == SettingStyle::kKeys || style == SettingStyle::kCamelCase;
  return "If no lock was ever taken there, skip the wait once with " +
         kNewInstallationSetting.ForStyle(style) + (is_key ? " in the configuration" : "") +
         ", but never after a restart or a move from another server";
}

NodeCause CauseOfQuarantine(const GuardState& node) {
  if (node.answer.quarantine_cause == QuarantineCause::kRestarted) return NodeCause::kRestarted;
  const bool is_trusted = node.answer.quarantine_cause == QuarantineCause::kTrustedFailover;
  return is_trusted ? NodeCause::kTrustedFailover : NodeCause::kOther;
}

// Returns why the guard of an excluded seat cannot be read. For other nodes the text is empty.
std::string TroubleOfExcludedSeat(const GuardState& seat) {
  if (!seat.history.exclusion) return "";
  if (!seat.is_connected()) return seat.history.why_unreachable;
  return seat.is_refused() ? seat.connection.refusal : seat.connection.request_problem.reason;
}

}  // namespace

Explanation ExplainFirstQuarantine(std::size_t nodes, milliseconds wait, bool advises_init,
                                   SettingStyle style) {
  const std::string servers_are = nodes == 1 ? "the server is" : "the servers are";
  Explanation explanation = {servers_are + " empty and may have lost locks, so none can be " +
                             "acquired for another " + FormatDuration(wait)};
  std::string if_new = "If " + servers_are + " new, this wait happens only once";
  if (advises_init) if_new += ". `holdfast init` returns when it is over";
  explanation.remedies = {if_new, NewInstallationRemedy(style)};
  return explanation;
}

std::string Admission::HandshakeRefusal(int index) const {
  const Node& node = nodes_[index];
  if (!node.is_connected()) return "";
  if (node.info().replica) return "it is a replica, and only masters can hold locks";
  const SettingStyle style = options_.setting_style;
  if (node.history.run_id.empty()) {
    const bool is_only_server = node_count() == 1 && !IsSeat(index) && !node.handshake().group;
    std::string refusal = MissingRunIdRefusal(is_only_server, options_);
    if (!refusal.empty()) return refusal;
  }
  if (IsSeat(index) && !node.info().cluster) {
    return "it is not part of a Redis Cluster, so list it in " + kNodesSetting.ForStyle(style) +
           ", not in " + kClusterSetting.ForStyle(style);
  }
  if (!IsSeat(index) && node.info().cluster) {
    return "it is part of a Redis Cluster, so list it in " + kClusterSetting.ForStyle(style) +
           ", not in " + kNodesSetting.ForStyle(style) +
           "; if cluster mode was turned on for a server in use, that change ends its kept locks "
           "(docs/advanced/cluster.md, Turning on cluster mode)";
  }
  // Each voting slot of a single cluster has its own vote, even if several are on one server.
  if (options_.is_single_cluster) return "";
  for (int other = 0; other < index; ++other) {
    if (nodes_[other].is_connected() && nodes_[other].history.run_id == node.history.run_id) {
      return "it is the same server as " + options_.nodes[other] +
             ", and a server has only one vote";
    }
  }
  return "";
}

std::string Admission::ConfigRefusal(int index) const {
  if (!nodes_[index].is_connected()) return "";
  if (WaitsForWitnesses() && !witness_state_.refusal.empty()) {
    return "by its witnesses, " + witness_state_.refusal;
  }
  return nodes_[index].connection.config_mismatch;
}

NodeCause Admission::RefusalCause(int index) const {
  const Node& node = nodes_[index];
  if (node.connection.is_refused_by_handshake) {
    return node.info().replica ? NodeCause::kReplica : NodeCause::kOther;
  }
  if (WaitsForWitnesses() && !witness_state_.refusal.empty()) return witness_state_.cause;
  return MismatchCause(node.history.other_fingerprint, fingerprint_);
}

std::string Admission::MismatchText(int index, std::string_view stored) const {
  std::string difference = FingerprintDifference(stored, fingerprint_);
  if (!HaveDifferentSeats(stored, options_.fingerprint)) return difference;
  // The seats are the hash slots of a cluster that hold the locks. No reconfiguration can change
  // them, so the message names the metadata keys to delete: this node's, or all three if the node
  // is one of the three slots that store the cluster's configuration.
  std::vector<std::string> guards;
  for (const std::string_view tag : kWitnessTags) guards.push_back(GuardKeyOf(tag));
  const bool is_witness = std::ranges::count(guards, guard_keys_[index]) > 0;
  if (!is_witness) guards = {guard_keys_[index]};
  return difference + "; to change that, stop all clients and delete " + Joined(guards);
}

NodeProblem Admission::Problem(int index, TimePoint now) const {
  const Node& node = nodes_[index];
  if (node.is_refused()) return ProblemOfRefusedNode(index);
  if (WaitsForWitnesses()) {
    return {Vote::kQuarantined,
            "it waits for two of {54h}, {fjl} and {1x3} to "
            "say how its cluster is set up"};
  }
  if (waits_for_masters_) {
    return {Vote::kQuarantined,
            "it is not set up until a quorum of the servers answers as masters"};
  }
  if (!node.connection.is_guard_info_current && node.has_request_failed())
    return node.connection.request_problem;
  if (node.connection.is_guard_info_current && has_conflicting_quorum_) {
    return {Vote::kRefused, "other clients may use some of the nodes with another configuration"};
  }
  if (!node.connection.is_guard_info_current ||
      node.connection.watch_state == WatchState::kUnchecked) {
    return {Vote::kQuarantined, "connected, but not admitted yet"};
  }
  const std::optional<milliseconds> time_left = QuarantineTimeLeft(index, now);
  if (!time_left) return ProblemAfterQuarantine(index);
  if (DoAllNodesLookNew()) return QuarantineProblem(ExplainNewServers(now), NodeCause::kFirstWait);
  const std::string why =
      WhyQuarantined(index, now) + ", so it must wait another " + FormatDuration(*time_left);
  return QuarantineProblem({why, QuarantineRemedies(index)}, CauseOfQuarantine(nodes_[index]));
}

NodeProblem Admission::ProblemOfRefusedNode(int index) const {
  const Node& node = nodes_[index];
  NodeProblem problem = {Vote::kRefused, node.connection.refusal, RefusalCause(index)};
  if (options_.filtered_out.empty() || node.connection.is_refused_by_handshake) return problem;
  if (!HaveDifferentNodes(node.history.other_fingerprint, fingerprint_)) return problem;
  problem.reason += "; this client's node filter leaves out " + Joined(options_.filtered_out);
  problem.Advise({"Use the same filter in all clients, or none",
                  "To set the servers up for the filtered list, stop the other clients, and run "
                  "`holdfast reconfigure` with only the servers that the filter keeps"});
  return problem;
}

NodeProblem Admission::ProblemAfterQuarantine(int index) const {
  const auto is_first_answer_due = [](const Node& other) {
    return !other.history.exclusion && !other.history.has_first_check_ended;
  };
  const bool may_have_enough_counters = opening_policy_.HaveEnoughNodesAnswered(index) ||
                                        std::ranges::any_of(nodes_, is_first_answer_due);
  for (int i = 0; i < node_count() && !may_have_enough_counters; ++i) {
    const Node& seat = nodes_[i];
    const std::string trouble = TroubleOfExcludedSeat(seat);
    if (trouble.empty()) continue;
    return AdvisedProblem(
        Vote::kQuarantined,
        "its quarantine cannot end without the fencing counters of " + options_.nodes[i] +
            ", which the node filter excludes, and which this client cannot read (" + trouble + ")",
        {"If " + seat.history.exclusion->server + " is down, start it or fail it over",
         "Otherwise let this client reach it and log in there, or run `holdfast init` on a host "
         "that can"});
  }
  if (is_leaving_quarantine(index) || node_count() == 1) {
    return {Vote::kQuarantined, "its wait is just ending, so try again",
            CauseOfQuarantine(nodes_[index])};
  }
  return {Vote::kQuarantined, "it is waiting for the other nodes, whose fencing counters it needs"};
}

NodeProblem Admission::QuarantineProblem(Explanation explanation, NodeCause cause) const {
  const Explanation unused_waiver = waiver_.Warning();
  if (waiver_.applies()) {
    explanation.problem += "; disposable=true does not end this wait";
  } else if (!unused_waiver.problem.empty()) {
    explanation.problem += "; " + unused_waiver.problem;
    AddRemedies(unused_waiver.remedies, explanation.remedies);
  }
  NodeProblem problem = {Vote::kQuarantined, explanation.problem, cause};
  problem.Advise(explanation.remedies);
  return problem;
}

bool Admission::MayBeNew(int index) const {
  const Node& node = nodes_[index];
  if (node.answer.quarantine_cause != QuarantineCause::kEmpty) return false;
  if (FindDataLoss(node.answer.quarantine_cause, node.info()).any()) return false;
  return !options_.new_installation && !may_nodes_have_had_locks_;
}

NodeProblem Admission::ProblemOfEmptyNode(int index, QuarantineCause cause) const {
  const DataLoss loss = FindDataLoss(QuarantineCause::kEmpty, nodes_[index].info());
  std::string reason;
  if (cause == QuarantineCause::kForced) {
    reason = kForcedQuarantineText;
  } else if (loss.any()) {
    reason = DataLossText(loss);
  } else {
    return {Vote::kQuarantined, "it is new or has lost its data, and is not set up yet",
            NodeCause::kNotSetUp};
  }
  NodeProblem problem = {Vote::kQuarantined,
                         reason + "; its quarantine begins when a client that takes locks connects",
                         NodeCause::kNotSetUp};
  problem.Advise({"To begin it now, run `holdfast doctor` with the clients' settings"});
  return problem;
}

bool Admission::DoAllNodesLookNew() const {
  for (int i = 0; i < node_count(); ++i) {
    if (nodes_[i].history.exclusion || !nodes_[i].is_quarantined() || !MayBeNew(i)) return false;
  }
  return true;
}

Explanation Admission::ExplainNewServers(TimePoint now) const {
  std::vector<milliseconds> waits;
  for (int i = 0; i < node_count(); ++i) {
    waits.push_back(QuarantineTimeLeft(i, now).value_or(milliseconds(0)));
  }
  std::ranges::sort(waits);
  const milliseconds wait_for_quorum = waits[options_.quorum - 1];

  Explanation explanation = ExplainFirstQuarantine(nodes_.size(), wait_for_quorum,
                                                   /*advises_init=*/true, options_.setting_style);
  const ServerInfo& info = nodes_.front().info();
  const bool is_fit = info.shows_promotions && info.replicas == 0 && !info.was_replica();
  if (options_.disposability == Disposability::kNotDeclared && is_fit) {
    explanation.remedies.emplace_back(
        "In development only, add ?disposable=true to the URL to skip every such wait");
  }
  return explanation;
}

Remedies Admission::QuarantineRemedies(int index) const {
  const Node& node = nodes_[index];
  const SettingStyle style = options_.setting_style;
  if (node.answer.is_unstored && !IsPausedByTrustedFailover(index)) {
    return {
        "This client only reads, so the wait has not begun for others. It begins when a "
        "client that takes locks connects, such as `holdfast doctor` with the clients' settings"};
  }
  Remedies remedies = {"The wait ends by itself, when any earlier locks have expired"};
  if (MayBeNew(index)) {
    remedies.push_back(NewInstallationRemedy(style));
    return remedies;
  }
  const bool is_after_failover =
      node.answer.quarantine_cause == QuarantineCause::kCopiedData ||
      node.answer.quarantine_cause == QuarantineCause::kAddressMovedOrRollback;
  if (TrustsFailover(index) && is_after_failover && node.info().was_replica()) {
    remedies.push_back("After a failover, one client without " +
                       kTrustFailoverSetting.ForStyle(style) + " causes this wait for all clients");
    return remedies;
  }
  if (node.answer.quarantine_cause == QuarantineCause::kTrustedFailover) {
    return {"The wait ends by itself"};
  }
  const DataLoss loss = FindDataLoss(node.answer.quarantine_cause, node.info());
  const bool is_known_not_new =
      node.answer.quarantine_cause == QuarantineCause::kForced || loss.any();
  if (options_.new_installation && is_known_not_new) {
    remedies.push_back("On such a server, " + kNewInstallationSetting.ForStyle(style) +
                       " has no effect");
  }
  if (loss.was_flushed) {
    remedies.emplace_back("To avoid such waits, never flush the database that has the locks");
  }
  return remedies;
}

std::string Admission::WhyQuarantined(int index, TimePoint now) const {
  const Node& node = nodes_[index];
  const ServerInfo& info = node.info();
  const QuarantineCause cause = node.answer.quarantine_cause;
  const DataLoss loss = FindDataLoss(cause, info);
  if (loss.any()) return DataLossText(loss);
  const bool was_promoted = !info.promotion_offset.empty();
  if (!node.history.server_change.empty()) {
    return was_promoted ? "after a failover or restart, " + node.history.server_change
                        : node.history.server_change;
  }
  // Servers report their uptime in whole seconds.
  const auto uptime = std::chrono::seconds(info.uptime_s) +
                      std::chrono::floor<std::chrono::seconds>(now - node.connection.connected_at);
  if (cause == QuarantineCause::kForced) return kForcedQuarantineText;
  if (cause == QuarantineCause::kTrustedFailover) return "it has just taken over in a failover";
  if (cause == QuarantineCause::kReconfigured) return "its configuration was changed";
  // A restarted master that had replicas looks the same as a promoted replica.
  if (cause == QuarantineCause::kCopiedData || was_promoted) {
    return "after a failover or restart, it may have a replica's data, which can lack locks";
  }
  if (cause == QuarantineCause::kAddressMovedOrRollback) {
    return "its address has moved to another server, as in a failover, or its data was rolled back";
  }
  if (IsSeat(index)) return "it may have lost its locks";
  if (node.handshake().durable && cause == QuarantineCause::kRestarted) {
    return "it was restarted and may have lost its last locks";
  }
  if (node.handshake().durable || uptime > options_.max_ttl) {
    if (cause == QuarantineCause::kLostData) return "it lost its data";
    const bool is_empty = node.handshake().durable || cause == QuarantineCause::kEmpty;
    if (is_empty) return "it is new or has lost its data";
    return "it was restarted and may have lost its locks";
  }
  return "it started " + (uptime.count() == 0 ? "less than 1 s" : FormatDuration(uptime)) +
         " ago and may have lost locks";
}

std::optional<milliseconds> Admission::QuarantineTimeLeft(int index, TimePoint now) const {
  const Node& node = nodes_[index];
  if (node.history.exclusion || !node.is_quarantined()) return std::nullopt;
  if (node.history.quarantine_ends_at <= now) return std::nullopt;
  return std::chrono::ceil<milliseconds>(node.history.quarantine_ends_at - now);
}

std::string Admission::server(int index) const {
  const Node& node = nodes_[index];
  if (node.history.exclusion) return "";
  if (node.is_connected() && !node.handshake().server.empty()) return node.handshake().server;
  return IsSeat(index) ? "" : options_.nodes[index];
}

bool Admission::NeedsFailoverDecision(int index) const {
  const HandshakeResult& handshake = nodes_[index].handshake();
  if (handshake.info.cluster || TrustsFailover(index) || IsWatchPossible(index)) return false;
  if (handshake.info.run_id.empty()) return false;  // Its failovers go unnoticed in any case.
  return !IsAcknowledged(WarningKind::kFailOver, options_.acknowledged_warnings) &&
         !FailOverWarning(handshake).problem.empty();
}

bool Admission::IsWatchPossible(int index) const {
  const Node& node = nodes_[index];
  return CanWatchReplicas(node.handshake(), options_) && !node.answer.is_info_hidden_from_scripts;
}

std::vector<std::pair<WarningKind, Explanation>> Admission::Risks(int index) const {
  const Node& node = nodes_[index];
  if (!node.is_connected()) return {};
  std::vector<std::pair<WarningKind, Explanation>> risks = {
      {WarningKind::kHiddenFailOver,
       node.answer.is_behind_hiding_proxy ? HiddenInfoWarning() : Explanation()},
      {WarningKind::kSeveralMasters, SeveralMastersWarning(node.handshake().master_addresses)},
      {WarningKind::kNodeFilter, NodeFilterWarning()}};
  std::erase_if(risks, [this](const auto& risk) {
    return risk.second.problem.empty() ||
           IsAcknowledged(risk.first, options_.acknowledged_warnings);
  });
  return risks;
}

NodeProblem Admission::ProblemOfRisks(int index) const {
  std::string reason;
  Remedies remedies;
  for (const auto& [kind, risk] : Risks(index)) {
    reason += (reason.empty() ? "" : "; ") + risk.problem;
    AddRemedies(risk.remedies, remedies);
    remedies.push_back("To accept this risk, set " +
                       AcknowledgementOf(kind, options_.setting_style));
  }
  return AdvisedProblem(Vote::kRefused, std::move(reason), std::move(remedies));
}

std::vector<Explanation> Admission::Warnings(int index, Detail detail) const {
  if (nodes_[index].history.exclusion) return {};
  const HandshakeResult& handshake = nodes_[index].handshake();
  const SettingStyle style = options_.setting_style;
  std::vector<Explanation> warnings;
  const auto add = [&](WarningKind kind, const Explanation& warning) {
    warnings.push_back(
        WarningUnlessAcknowledged(kind, warning, options_.acknowledged_warnings, style));
  };
  add(WarningKind::kEviction, EvictionWarning(handshake.info));
  if (NeedsFailoverDecision(index) && detail == Detail::kFull) {
    add(WarningKind::kFailOver, FailOverWarning(handshake));
  }
  if (IsFirstSeatOnServer(index) && !IsWatchPossible(index)) {
    add(WarningKind::kFailOver, OnlyMasterWarning(handshake, NodeTimeoutOf(index)));
  }
  warnings.push_back({UnusedTrustWarning(index)});
  warnings.push_back(waiver_.Warning());
  if (nodes_[index].answer.is_info_hidden_from_scripts &&
      !nodes_[index].answer.is_behind_hiding_proxy) {
    add(WarningKind::kHiddenFailOver, HiddenInfoWarning());
  }
  if (options_.is_read_only) {
    for (const auto& [kind, risk] : Risks(index)) add(kind, risk);
  }
  if (handshake.group) add(WarningKind::kFewSentinels, UnlistedSentinelsWarning(*handshake.group));
  if (handshake.acknowledges_before_fsync && options_.trust_persistence) {
    add(WarningKind::kIoThreads, IoThreadsWarning());
  }
  add(WarningKind::kSharedMaster, SharedMasterWarning(index));
  std::erase_if(warnings, [](const Explanation& warning) { return warning.problem.empty(); });
  return warnings;
}

std::string Admission::Warning(int index, Detail detail) const {
  std::string text;
  for (const Explanation& warning : Warnings(index, detail)) {
    if (!text.empty()) text += "; ";
    text += warning.line();
  }
  return text;
}

Remedies Admission::RemediesForWarnings(int index) const {
  Remedies remedies;
  for (const Explanation& warning : Warnings(index, Detail::kFull)) {
    AddRemedies(warning.remedies, remedies);
  }
  return remedies;
}

std::optional<milliseconds> Admission::ExpectedOverlap(int index) const {
  const Node& node = nodes_[index];
  if (!node.is_connected() || node.history.run_id.empty()) return std::nullopt;
  const ServerInfo& info = node.info();
  // Just after a failover, the old master is not a replica yet.
  const bool was_promoted = !info.promotion_offset.empty();
  const bool has_sentinels = node.handshake().group.has_value();
  const bool may_fail_over =
      info.replicas > 0 || info.needs_replicas || was_promoted || has_sentinels;
  if (!may_fail_over) return std::nullopt;
  if (IsSeat(index)) return QuarantineLength(index) - options_.max_ttl;
  return node.handshake().overlap;
}

std::string Admission::PrefixWarning(int index) const {
  const std::vector<std::string>& others = nodes_[index].answer.other_prefixes;
  const std::optional<std::string>& own = options_.key_prefix;
  if (nodes_[index].history.exclusion) return "";
  if (others.empty() || !own || own != options_.prefix_check.implied) return "";
  const Explanation warning = {
      PrefixConflictText(*own, others),
      {"To choose this client's prefix, set " + options_.prefix_check.setting}};
  return WarningUnlessAcknowledged(WarningKind::kKeyPrefix, warning, options_.acknowledged_warnings,
                                   options_.setting_style)
      .line();
}

std::string Admission::UnusedTrustWarning(int index) const {
  if (!options_.trust_failover || !nodes_[index].is_connected() || TrustsFailover(index)) return "";
  if (options_.is_single_cluster && index > 0) return "";  // Once is enough for all seats.
  return kTrustFailoverSetting.ForStyle(options_.setting_style) + " has no effect on " +
         (IsSeat(index) ? "a cluster" : "a Sentinel group") +
         ", whose failovers pause locks as usual";
}

bool Admission::IsFirstSeatOnServer(int index) const {
  for (int i = 0; i < index; ++i) {
    if (nodes_[i].is_connected() && nodes_[i].history.run_id == nodes_[index].history.run_id)
      return false;
  }
  return IsSeat(index);
}

Explanation Admission::SharedMasterWarning(int index) const {
  const Node& node = nodes_[index];
  if (!options_.is_single_cluster || !node.is_connected()) return {};
  std::vector<std::string> others;
  for (int i = 0; i < node_count(); ++i) {
    const Node& other = nodes_[i];
    if (i != index && other.is_connected() && other.history.run_id == node.history.run_id) {
      others.push_back(options_.nodes[i]);
    }
  }
  if (others.empty()) return {};
  const std::string server =
      node.history.server.empty() ? "" : " " + Printable(node.history.server);
  Explanation warning = {"it shares its master" + server + " with " + Joined(others)};
  if (options_.seat_groups % 2 == 0 && !node.handshake().replicas_of_only_master) {
    warning.remedies.emplace_back(
        "Choose an odd number of groups near a third of the masters, because an even number puts "
        "seats on the boundaries between masters (docs/advanced/cluster.md, Seats and groups)");
  }
  return warning;
}

Explanation Admission::NodeFilterWarning() const {
  const int listed = node_count() + static_cast<int>(options_.filtered_out.size());
  if (options_.filtered_out.empty() || 2 * options_.quorum > listed) return {};
  return {"the node filter leaves out " + Joined(options_.filtered_out) + ", so " +
              std::to_string(options_.quorum) + " of the " + std::to_string(listed) +
              " listed servers can grant a lock, and a client with another filter could hold the "
              "same lock",
          {"List only the servers that all clients use, and remove the filter"}};
}

}  // namespace holdfast::core
