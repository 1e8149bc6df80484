#include "lock/core/messages/node_warnings.h"

#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/text.h"
#include "lock/core/admission/prefixes.h"
#include "lock/core/admission/replica_watch.h"
#include "lock/core/messages/setting_names.h"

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
  const int needed = (replicas + 1) / 2;  // With the master, these are a majority.
  // Without CONFIG GET, INFO shows only whether the setting is at least 1.
  const int enforced = handshake.info.needs_replicas ? handshake.min_replicas.value_or(1) : 0;
  if (enforced >= needed) return {};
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
          {"List all Sentinels (dead Sentinels count until SENTINEL RESET)",
           "If you cannot, set min-replicas-to-write on all servers (docs/advanced/servers.md, "
           "Sentinel)"}};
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
  return {"its host name resolves to " + std::to_string(masters.size()) + " different masters (" +
              Joined(masters) + "), so two clients could hold the same lock",
          {"List each server as a node of its own, with a name that resolves only to that server"}};
}

Explanation NodeFilterWarning(const AdmissionOptions& options) {
  const std::size_t listed = options.nodes.size() + options.filtered_out.size();
  return {"the node filter leaves out " + Joined(options.filtered_out) + ", so " +
              std::to_string(options.quorum) + " of the " + std::to_string(listed) +
              " listed servers can grant a lock, and a client with another filter could hold the "
              "same lock",
          {"List only the servers that all clients use, and remove the filter"}};
}

// Explains one of Admission::Risks().
Explanation ExplainRisk(const Admission& admission, int index, WarningKind risk) {
  if (risk == WarningKind::kHiddenFailOver) return HiddenInfoWarning();
  if (risk == WarningKind::kNodeFilter) return NodeFilterWarning(admission.options());
  Assert(risk == WarningKind::kSeveralMasters, "each risk has an explanation");
  return SeveralMastersWarning(admission.node(index).handshake().master_addresses);
}

// Warns if the user trusts failovers, but the node is a seat or a Sentinel group.
std::string UnusedTrustWarning(const Admission& admission, int index) {
  const AdmissionOptions& options = admission.options();
  if (!options.trust_failover || admission.TrustsFailover(index)) return "";
  if (!admission.node(index).is_connected()) return "";
  if (options.is_single_cluster && index > 0) return "";  // Once is enough for all seats.
  return kTrustFailoverSetting.ForStyle(options.setting_style) + " has no effect on " +
         (options.IsSeat(index) ? "a cluster" : "a Sentinel group") +
         ", whose failovers pause locks as usual";
}

// Warns if other voting slots of the cluster are on the same master, and so would fail together.
Explanation SharedMasterWarning(const Admission& admission, int index) {
  const AdmissionOptions& options = admission.options();
  const GuardState& node = admission.node(index);
  if (!options.is_single_cluster || !node.is_connected()) return {};
  std::vector<std::string> others;
  for (int i = 0; i < admission.node_count(); ++i) {
    const GuardState& other = admission.node(i);
    if (i != index && other.is_connected() && other.history.run_id == node.history.run_id) {
      others.push_back(options.nodes[i]);
    }
  }
  if (others.empty()) return {};
  const std::string server =
      node.history.server.empty() ? "" : " " + Printable(node.history.server);
  Explanation warning = {"it shares its master" + server + " with " + Joined(others)};
  if (options.seat_groups % 2 == 0 && !node.handshake().replicas_of_only_master) {
    warning.remedies.emplace_back(
        "Choose an odd number of groups near a third of the masters, because an even number puts "
        "seats on the boundaries between masters (docs/advanced/cluster.md, Seats and groups)");
  }
  return warning;
}

std::vector<Explanation> Warnings(const Admission& admission, int index, WarningDetail detail) {
  const AdmissionOptions& options = admission.options();
  const GuardState& node = admission.node(index);
  if (node.history.exclusion) return {};
  const HandshakeResult& handshake = node.handshake();
  const SettingStyle style = options.setting_style;
  std::vector<Explanation> warnings;
  const auto add = [&](WarningKind kind, const Explanation& warning) {
    warnings.push_back(
        WarningUnlessAcknowledged(kind, warning, options.acknowledged_warnings, style));
  };
  add(WarningKind::kEviction, EvictionWarning(handshake.info));
  if (NeedsFailoverDecision(admission, index) && detail == WarningDetail::kFull) {
    add(WarningKind::kFailOver, FailOverWarning(handshake));
  }
  // Only the first seat on a server has the warning about it, so that it is given once.
  const bool is_first_seat = options.IsSeat(index) && admission.FirstNodeOnServer(index) == index;
  if (is_first_seat && !IsWatchPossible(admission, index)) {
    add(WarningKind::kFailOver, OnlyMasterWarning(handshake, options.NodeTimeoutOf(handshake)));
  }
  warnings.push_back({UnusedTrustWarning(admission, index)});
  warnings.push_back(admission.waiver().Warning());
  if (node.answer.is_info_hidden_from_scripts && !node.answer.is_behind_hiding_proxy) {
    add(WarningKind::kHiddenFailOver, HiddenInfoWarning());
  }
  if (options.is_read_only) {
    for (const WarningKind risk : admission.Risks(index)) {
      add(risk, ExplainRisk(admission, index, risk));
    }
  }
  if (handshake.group) add(WarningKind::kFewSentinels, UnlistedSentinelsWarning(*handshake.group));
  if (handshake.acknowledges_before_fsync && options.trust_persistence) {
    add(WarningKind::kIoThreads, IoThreadsWarning());
  }
  add(WarningKind::kSharedMaster, SharedMasterWarning(admission, index));
  std::erase_if(warnings, [](const Explanation& warning) { return warning.problem.empty(); });
  return warnings;
}

}  // namespace

NodeProblem ProblemOfRisks(const Admission& admission, int index) {
  std::string reason;
  Remedies remedies;
  for (const WarningKind kind : admission.Risks(index)) {
    const Explanation risk = ExplainRisk(admission, index, kind);
    reason += (reason.empty() ? "" : "; ") + risk.problem;
    AddRemedies(risk.remedies, remedies);
    remedies.push_back("To accept this risk, set " +
                       AcknowledgementOf(kind, admission.options().setting_style));
  }
  return AdvisedProblem(Vote::kRefused, std::move(reason), std::move(remedies));
}

std::string WarningText(const Admission& admission, int index, WarningDetail detail) {
  std::string text;
  for (const Explanation& warning : Warnings(admission, index, detail)) {
    if (!text.empty()) text += "; ";
    text += warning.line();
  }
  return text;
}

Remedies RemediesForWarnings(const Admission& admission, int index) {
  Remedies remedies;
  for (const Explanation& warning : Warnings(admission, index, WarningDetail::kFull)) {
    AddRemedies(warning.remedies, remedies);
  }
  return remedies;
}

std::string PrefixWarning(const Admission& admission, int index) {
  const AdmissionOptions& options = admission.options();
  const std::vector<std::string>& others = admission.node(index).answer.other_prefixes;
  const std::optional<std::string>& own = options.key_prefix;
  if (admission.node(index).history.exclusion) return "";
  if (others.empty() || !own || own != options.prefix_check.implied) return "";
  const Explanation warning = {
      PrefixConflictText(*own, others),
      {"To choose this client's prefix, set " + options.prefix_check.setting}};
  return WarningUnlessAcknowledged(WarningKind::kKeyPrefix, warning, options.acknowledged_warnings,
                                   options.setting_style)
      .line();
}

bool IsWatchPossible(const Admission& admission, int index) {
  const GuardState& node = admission.node(index);
  return CanWatchReplicas(node.handshake(), admission.options()) &&
         !node.answer.is_info_hidden_from_scripts;
}

bool NeedsFailoverDecision(const Admission& admission, int index) {
  const HandshakeResult& handshake = admission.node(index).handshake();
  if (handshake.info.cluster || handshake.group || IsWatchPossible(admission, index)) return false;
  if (admission.TrustsFailover(index)) return false;
  if (handshake.info.run_id.empty()) return false;  // Its failovers go unnoticed in any case.
  return !IsAcknowledged(WarningKind::kFailOver, admission.options().acknowledged_warnings) &&
         !FailOverWarning(handshake).problem.empty();
}

std::optional<milliseconds> ExpectedOverlap(const Admission& admission, int index) {
  const GuardState& node = admission.node(index);
  if (!node.is_connected() || node.history.run_id.empty()) return std::nullopt;
  const ServerInfo& info = node.info();
  // Just after a failover, the old master is not a replica yet.
  const bool was_promoted = !info.promotion_offset.empty();
  const bool has_sentinels = node.handshake().group.has_value();
  const bool may_fail_over =
      info.replicas > 0 || info.needs_replicas || was_promoted || has_sentinels;
  if (!may_fail_over) return std::nullopt;
  if (admission.options().IsSeat(index)) return admission.options().NodeTimeoutOf(node.handshake());
  return node.handshake().overlap;
}

}  // namespace holdfast::core
