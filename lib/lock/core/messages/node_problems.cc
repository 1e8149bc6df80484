#include "lock/core/messages/node_problems.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/text.h"
#include "lock/core/admission/fingerprint.h"
#include "lock/core/messages/setting_names.h"

namespace holdfast::core {
namespace {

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

std::string MissingRunIdText(const Admission& admission, int index) {
  const std::string problem =
      "its INFO shows no run_id, so Holdfast cannot notice a failover or a restart with old data, "
      "after which a lock could have two holders; ";
  if (!admission.IsOnlyServer(index)) {
    return problem + "such a server can only be used as a client's only server";
  }
  return problem + "use another server, or to accept this risk, set " +
         AcknowledgementOf(WarningKind::kHiddenFailOver, admission.options().setting_style);
}

std::string WhyNodeIsRefused(const Admission& admission, int index) {
  const GuardConnection& connection = admission.node(index).connection;
  const SettingStyle style = admission.options().setting_style;
  switch (connection.refusal) {
    case GuardRefusal::kNone:
      break;
    case GuardRefusal::kOtherConfiguration:
      if (!admission.is_refused_by_witnesses()) return connection.config_mismatch;
      return "by its witnesses, " + admission.witness_state().refusal;
    case GuardRefusal::kReplica:
      return "it is a replica, and only masters can hold locks";
    case GuardRefusal::kNoRunId:
      return MissingRunIdText(admission, index);
    case GuardRefusal::kNotInCluster:
      return "it is not part of a Redis Cluster, so list it in " + kNodesSetting.ForStyle(style) +
             ", not in " + kClusterSetting.ForStyle(style);
    case GuardRefusal::kInCluster:
      return "it is part of a Redis Cluster, so list it in " + kClusterSetting.ForStyle(style) +
             ", not in " + kNodesSetting.ForStyle(style) +
             "; if cluster mode was turned on for a server in use, that change ends its kept locks "
             "(docs/advanced/cluster.md, Turning on cluster mode)";
    case GuardRefusal::kSameServer:
      return "it is the same server as " +
             admission.options().nodes[admission.FirstNodeOnServer(index)] +
             ", and a server has only one vote";
  }
  return "";
}

NodeCause RefusalCause(const Admission& admission, int index) {
  const GuardState& node = admission.node(index);
  if (node.is_refused_by_handshake()) {
    return node.info().replica ? NodeCause::kReplica : NodeCause::kOther;
  }
  if (admission.is_refused_by_witnesses()) return admission.witness_state().cause;
  return MismatchCause(node.history.other_fingerprint, admission.fingerprint());
}

NodeProblem ProblemOfRefusedNode(const Admission& admission, int index) {
  const GuardState& node = admission.node(index);
  NodeProblem problem = {Vote::kRefused, WhyNodeIsRefused(admission, index),
                         RefusalCause(admission, index)};
  if (admission.options().filtered_out.empty() || node.is_refused_by_handshake()) return problem;
  if (!HaveDifferentNodes(node.history.other_fingerprint, admission.fingerprint())) return problem;
  problem.reason +=
      "; this client's node filter leaves out " + Joined(admission.options().filtered_out);
  problem.Advise({"Use the same filter in all clients, or none",
                  "To set the servers up for the filtered list, stop the other clients, and run "
                  "`holdfast reconfigure` with only the servers that the filter keeps"});
  return problem;
}

// Returns why the node's last check has failed, and why its guard is missing if that is known.
NodeProblem ProblemOfRequest(const GuardState& node) {
  NodeProblem problem = node.connection.request_problem;
  if (problem.cause != NodeCause::kNotSetUp) return problem;
  const DataLoss loss = FindDataLoss(QuarantineCause::kEmpty, node.info());
  if (!node.answer.is_forced_while_empty && !loss.any()) return problem;
  problem.reason = node.answer.is_forced_while_empty ? kForcedQuarantineText : DataLossText(loss);
  problem.reason += "; its quarantine begins when a client that takes locks connects";
  problem.Advise({"To begin it now, run `holdfast doctor` with the clients' settings"});
  return problem;
}

// Returns why the guard of an excluded seat cannot be read. For other nodes the text is empty.
std::string TroubleOfExcludedSeat(const Admission& admission, int index) {
  const GuardState& seat = admission.node(index);
  if (!seat.history.exclusion) return "";
  if (!seat.is_connected()) return seat.history.why_unreachable;
  return seat.is_refused() ? WhyNodeIsRefused(admission, index) : ProblemOfRequest(seat).reason;
}

// Returns why a node does not vote although the time of its quarantine is over.
NodeProblem ProblemAfterQuarantine(const Admission& admission, int index) {
  const auto is_first_answer_due = [](const GuardState& other) {
    return !other.history.exclusion && !other.history.has_first_check_ended;
  };
  const bool may_have_enough_counters = admission.opening_policy().HaveEnoughNodesAnswered(index) ||
                                        std::ranges::any_of(admission.nodes(), is_first_answer_due);
  for (int i = 0; i < admission.node_count() && !may_have_enough_counters; ++i) {
    const GuardState& seat = admission.node(i);
    const std::string trouble = TroubleOfExcludedSeat(admission, i);
    if (trouble.empty()) continue;
    return AdvisedProblem(
        Vote::kQuarantined,
        "its quarantine cannot end without the fencing counters of " +
            admission.options().nodes[i] +
            ", which the node filter excludes, and which this client cannot read (" + trouble + ")",
        {"If " + seat.history.exclusion->server + " is down, start it or fail it over",
         "Otherwise let this client reach it and log in there, or run `holdfast init` on a host "
         "that can"});
  }
  if (admission.is_leaving_quarantine(index) || admission.node_count() == 1) {
    return {Vote::kQuarantined, "its wait is just ending, so try again",
            CauseOfQuarantine(admission.node(index))};
  }
  return {Vote::kQuarantined, "it is waiting for the other nodes, whose fencing counters it needs"};
}

// Returns the problem of a node that has to wait, and says why `disposable=true` does not help.
NodeProblem QuarantineProblem(const Admission& admission, Explanation explanation,
                              NodeCause cause) {
  const Explanation unused_waiver = admission.waiver().Warning();
  if (admission.waiver().applies()) {
    explanation.problem += "; disposable=true does not end this wait";
  } else if (!unused_waiver.problem.empty()) {
    explanation.problem += "; " + unused_waiver.problem;
    AddRemedies(unused_waiver.remedies, explanation.remedies);
  }
  NodeProblem problem = {Vote::kQuarantined, explanation.problem, cause};
  problem.Advise(explanation.remedies);
  return problem;
}

// Whether the node could be a new server that has never had a lock. Only the user can know.
bool MayBeNew(const Admission& admission, int index) {
  const GuardState& node = admission.node(index);
  if (node.answer.quarantine_cause != QuarantineCause::kEmpty) return false;
  if (FindDataLoss(node.answer.quarantine_cause, node.info()).any()) return false;
  return !admission.options().new_installation && !admission.MayNodesHaveHadLocks();
}

// Whether all nodes are in quarantine, and may never have had a lock.
bool DoAllNodesLookNew(const Admission& admission) {
  for (int i = 0; i < admission.node_count(); ++i) {
    const GuardState& node = admission.node(i);
    if (node.history.exclusion || !node.is_quarantined() || !MayBeNew(admission, i)) return false;
  }
  return true;
}

// Explains the first quarantine of nodes that all look new.
Explanation ExplainNewServers(const Admission& admission, TimePoint now) {
  const AdmissionOptions& options = admission.options();
  std::vector<milliseconds> waits;
  for (int i = 0; i < admission.node_count(); ++i) {
    waits.push_back(admission.QuarantineTimeLeft(i, now).value_or(milliseconds(0)));
  }
  std::ranges::sort(waits);
  const milliseconds wait_for_quorum = waits[options.quorum - 1];

  Explanation explanation = ExplainFirstQuarantine(admission.nodes().size(), wait_for_quorum,
                                                   /*advises_init=*/true, options.setting_style);
  const ServerInfo& info = admission.nodes().front().info();
  const bool is_fit = info.shows_promotions && info.replicas == 0 && !info.was_replica();
  if (options.disposability == Disposability::kNotDeclared && is_fit) {
    explanation.remedies.emplace_back(
        "In development only, add ?disposable=true to the URL to skip every such wait");
  }
  return explanation;
}

// Returns what the user can do about the node's quarantine.
Remedies QuarantineRemedies(const Admission& admission, int index) {
  const GuardState& node = admission.node(index);
  const AdmissionOptions& options = admission.options();
  const QuarantineCause cause = node.answer.quarantine_cause;
  const SettingStyle style = options.setting_style;
  if (node.answer.is_unstored && !node.is_paused_by_trusted_failover()) {
    return {
        "This client only reads, so the wait has not begun for others. It begins when a "
        "client that takes locks connects, such as `holdfast doctor` with the clients' settings"};
  }
  Remedies remedies = {"The wait ends by itself, when any earlier locks have expired"};
  if (MayBeNew(admission, index)) {
    remedies.push_back(NewInstallationRemedy(style));
    return remedies;
  }
  const bool is_after_failover =
      cause == QuarantineCause::kCopiedData || cause == QuarantineCause::kAddressMovedOrRollback;
  if (admission.TrustsFailover(index) && is_after_failover && node.info().was_replica()) {
    remedies.push_back("After a failover, one client without " +
                       kTrustFailoverSetting.ForStyle(style) + " causes this wait for all clients");
    return remedies;
  }
  if (cause == QuarantineCause::kTrustedFailover) return {"The wait ends by itself"};
  const DataLoss loss = FindDataLoss(cause, node.info());
  const bool is_known_not_new = cause == QuarantineCause::kForced || loss.any();
  if (options.new_installation && is_known_not_new) {
    remedies.push_back("On such a server, " + kNewInstallationSetting.ForStyle(style) +
                       " has no effect");
  }
  if (loss.was_flushed) {
    remedies.emplace_back("To avoid such waits, never flush the database that has the locks");
  }
  return remedies;
}

std::string WhyQuarantined(const Admission& admission, int index, TimePoint now) {
  const GuardState& node = admission.node(index);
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
  if (admission.options().IsSeat(index)) return "it may have lost its locks";
  if (node.handshake().durable && cause == QuarantineCause::kRestarted) {
    return "it was restarted and may have lost its last locks";
  }
  if (node.handshake().durable || uptime > admission.options().max_ttl) {
    if (cause == QuarantineCause::kLostData) return "it lost its data";
    const bool is_empty = node.handshake().durable || cause == QuarantineCause::kEmpty;
    if (is_empty) return "it is new or has lost its data";
    return "it was restarted and may have lost its locks";
  }
  return "it started " + (uptime.count() == 0 ? "less than 1 s" : FormatDuration(uptime)) +
         " ago and may have lost locks";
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

NodeProblem ProblemOfAdmission(const Admission& admission, int index, TimePoint now) {
  const GuardState& node = admission.node(index);
  if (node.is_refused()) return ProblemOfRefusedNode(admission, index);
  if (admission.WaitsForWitnesses()) {
    return {Vote::kQuarantined,
            "it waits for two of {54h}, {fjl} and {1x3} to "
            "say how its cluster is set up"};
  }
  if (admission.waits_for_masters()) {
    return {Vote::kQuarantined,
            "it is not set up until a quorum of the servers answers as masters"};
  }
  const bool is_current = node.connection.is_guard_info_current;
  if (!is_current && node.has_request_failed()) return ProblemOfRequest(node);
  if (is_current && admission.has_conflicting_quorum()) {
    return {Vote::kRefused, "other clients may use some of the nodes with another configuration"};
  }
  if (!is_current || node.connection.watch_state == WatchState::kUnchecked) {
    return {Vote::kQuarantined, "connected, but not admitted yet"};
  }
  const std::optional<milliseconds> time_left = admission.QuarantineTimeLeft(index, now);
  if (!time_left) return ProblemAfterQuarantine(admission, index);
  if (DoAllNodesLookNew(admission)) {
    return QuarantineProblem(admission, ExplainNewServers(admission, now), NodeCause::kFirstWait);
  }
  const std::string why = WhyQuarantined(admission, index, now) + ", so it must wait another " +
                          FormatDuration(*time_left);
  return QuarantineProblem(admission, {why, QuarantineRemedies(admission, index)},
                           CauseOfQuarantine(node));
}

}  // namespace holdfast::core
