// The part of Admission that explains to users why a node does not vote, or why it is a risk.
#include <algorithm>
#include <string>
#include <vector>

#include "base/text.h"
#include "lock/core/nodes/admission.h"
#include "lock/core/nodes/fingerprint.h"
#include "lock/core/nodes/prefixes.h"
#include "lock/core/nodes/seats.h"
#include "lock/core/nodes/server_info.h"
#include "lock/core/nodes/setting_names.h"
#include "scripts/scripts.h"

namespace holdfast::core {
namespace {

// Returns a warning if the server's maxmemory-policy is known to let it evict the guard, and
// otherwise an empty text.
std::string EvictionWarning(const ServerInfo& info) {
  if (info.maxmemory_policy.empty() || !info.may_evict_keys_without_ttl()) return "";
  return "its maxmemory-policy is " + Printable(info.maxmemory_policy) +
         ", under which it may evict holdfast:guard. Each time, locks stop for the maximum TTL, "
         "an idle kept lock can end early, and jobs can lose runs, pauses and history: set it to "
         "volatile-lru or noeviction";
}

// Warns if the master could go on writing after a fail-over, because its min-replicas-to-write is
// too low to require a majority of the servers (F1). Only connected replicas can be counted.
std::string FailOverWarning(const HandshakeResult& handshake) {
  const int replicas = handshake.info.replicas;
  const int needed = (replicas + 1) / 2;
  const int configured = handshake.info.needs_replicas ? handshake.min_replicas.value_or(1) : 0;
  if (configured >= needed) return "";
  const std::string has_replicas =
      "it has " + std::to_string(replicas) + (replicas == 1 ? " replica" : " replicas");
  const std::string setting = "min-replicas-to-write " + std::to_string(needed);
  if (handshake.info.needs_replicas && !handshake.min_replicas) {
    return has_replicas + ", so a safe fail-over needs " + setting +
           " or more, which cannot be checked without CONFIG GET: allow +config|get";
  }
  std::string warning =
      has_replicas +
      " and would go on writing after a fail-over, so a lock could have two holders: set " +
      setting + " and a min-replicas-max-lag above 0 on the master and all replicas";
  if (replicas == 1) {
    warning +=
        ". Add a second replica first: with one replica, min-replicas-to-write 1 stops the writes "
        "of all applications whenever that replica is down";
  }
  return warning;
}

// The same warning in one line, with the two ways that are open to the user of a managed service.
std::string BriefFailOverWarning(milliseconds pause, SettingStyle style) {
  return "a failover to its replica stops locks for " + FormatDuration(pause) +
         ", and may still allow two holders. Skip that pause with " +
         kTrustFailoverSetting.ForStyle(style) + ", or keep it and hide this with " +
         kAcknowledgeFailoverSetting.ForStyle(style) + "; `holdfast doctor` explains both";
}

// Returns a warning if the client's options list only some of the Sentinels, or an empty text.
std::string UnlistedSentinelsWarning(const GroupView& group) {
  if (group.named_sentinels >= group.sentinels) return "";
  return "the client names " + std::to_string(group.named_sentinels) + " of its " +
         std::to_string(group.sentinels) +
         " Sentinels, and those may go on naming the old master when they are cut off: name all of "
         "them (dead Sentinels count until SENTINEL RESET)";
}

constexpr char kIoThreadsWarning[] =
    "it is not durable, and is quarantined after each restart, because Redis 8 or later with "
    "io-threads above 1 may acknowledge a write before its fsync in spite of appendfsync always: "
    "set io-threads 1";

constexpr char kHiddenInfoWarning[] =
    "its scripts cannot call INFO, or see another server in it, so a proxy may be hiding restarts "
    "and fail-overs, after which a lock could have two holders: allow +info, connect without the "
    "proxy, or use three independent servers";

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
  return std::string(loss.was_flushed ? "it was flushed, and" : "it") +
         " has evicted keys for lack of memory, so it may have lost locks";
}

// Returns the name of the setting that declares the servers new, and where to put it.
std::string NewInstallationAdvice(SettingStyle style) {
  std::string name = kNewInstallationSetting.ForStyle(style);
  if (style != SettingStyle::kKeys) return name;
  return name + " (in the client's configuration)";
}

}  // namespace

// Servers that have all restarted without their data look new as well. So the message says that the
// wait may be skipped only if no lock was ever taken.
std::string FirstQuarantineText(std::size_t nodes, milliseconds wait, InitAdvice advice,
                                SettingStyle style) {
  std::string text = nodes == 1 ? "the server looks new, and grants locks in "
                                : "the servers look new, and a quorum votes in ";
  text += FormatDuration(wait) + ". On new servers this is a one-time safety wait";
  if (advice == InitAdvice::kRunInitNow) {
    text += ". Run `holdfast init`, which counts it from their start";
  } else if (advice == InitAdvice::kRunInitNextTime) {
    text += " (next time, run `holdfast init` before taking a lock)";
  }
  return text + ". Skip it with " + NewInstallationAdvice(style) +
         " only if no lock was ever taken on them, never after a restart";
}

std::string Admission::HandshakeRefusal(int index) const {
  const Node& node = nodes_[index];
  if (!node.connected) return "";
  if (node.handshake.info.replica) return "it is a replica, and only masters can hold locks";
  const SettingStyle style = options_.setting_style;
  if (IsSeat(index) && !node.handshake.info.cluster) {
    return "it is not part of a Redis Cluster: name it in " + kNodesSetting.ForStyle(style) +
           ", not in " + kClusterSetting.ForStyle(style);
  }
  if (!IsSeat(index) && node.handshake.info.cluster) {
    return "it is part of a Redis Cluster: name its cluster in " + kClusterSetting.ForStyle(style) +
           ", not in " + kNodesSetting.ForStyle(style);
  }
  // Each voting slot of a single cluster has its own vote, even if several are on one server.
  if (options_.is_single_cluster) return "";
  for (int other = 0; other < index; ++other) {
    if (nodes_[other].connected && nodes_[other].run_id == node.run_id) {
      return "it is the same server as " + options_.nodes[other] + ", and has one vote only";
    }
  }
  return "";
}

std::string Admission::ConfigRefusal(int index) const {
  if (!nodes_[index].connected) return "";
  if (WaitsForWitnesses() && !witness_state_.refusal.empty()) {
    return "by its witnesses, " + witness_state_.refusal;
  }
  return nodes_[index].config_mismatch;
}

NodeCause Admission::RefusalCause(int index) const {
  const Node& node = nodes_[index];
  if (node.is_refused_by_handshake) {
    return node.handshake.info.replica ? NodeCause::kReplica : NodeCause::kOther;
  }
  if (WaitsForWitnesses() && !witness_state_.refusal.empty()) return witness_state_.cause;
  return MismatchCause(node.other_fingerprint, fingerprint_);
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
  if (node.is_refused()) return {Vote::kRefused, node.refusal, RefusalCause(index)};
  if (WaitsForWitnesses()) {
    return {Vote::kQuarantined,
            "it waits for two of {54h}, {fjl} and {1x3} to "
            "say how its cluster is set up"};
  }
  if (waits_for_masters_) {
    return {Vote::kQuarantined,
            "it is not set up until a quorum of the servers answers as masters"};
  }
  if (!node.is_guard_info_current && node.has_request_failed()) return node.request_problem;
  if (node.is_guard_info_current && has_conflicting_quorum_) {
    return {Vote::kRefused, "other clients may use some of the nodes with another configuration"};
  }
  if (!node.is_guard_info_current) return {Vote::kQuarantined, "connected, but not admitted yet"};
  const std::optional<milliseconds> time_left = QuarantineTimeLeft(index, now);
  const NodeCause cause =
      IsPausedByTrustedFailover(index) ? NodeCause::kTrustedFailover : NodeCause::kOther;
  if (!time_left) {
    if (is_leaving_quarantine(index) || node_count() == 1) {
      return {Vote::kQuarantined, "it is about to be opened: try again", cause};
    }
    return {Vote::kQuarantined, "it waits for the other nodes, whose counters it needs"};
  }
  if (DoAllNodesLookNew()) {
    return {Vote::kQuarantined, NewServersText(now) + WhyNotWaived(), NodeCause::kFirstWait};
  }
  const char* const until_open = node_count() == 1 ? ", grants locks in " : ", votes in ";
  return {Vote::kQuarantined,
          WhyQuarantined(index, now) + until_open + FormatDuration(*time_left) +
              QuarantineAdvice(index) + WhyNotWaived(),
          cause};
}

std::string Admission::WhyNotWaived() const {
  if (waiver_.applies()) return "; disposable=true does not end this wait";
  const std::string warning = waiver_.Warning();
  return warning.empty() ? "" : "; " + warning;
}

bool Admission::MayBeNew(int index) const {
  const Node& node = nodes_[index];
  if (node.quarantine_cause != QuarantineCause::kEmpty) return false;
  if (FindDataLoss(node.quarantine_cause, node.handshake.info).any()) return false;
  return !options_.new_installation && !may_nodes_have_had_locks_;
}

NodeProblem Admission::ProblemOfEmptyNode(int index, QuarantineCause cause) const {
  const DataLoss loss = FindDataLoss(QuarantineCause::kEmpty, nodes_[index].handshake.info);
  std::string reason;
  if (cause == QuarantineCause::kForced) {
    reason = kForcedQuarantineText;
  } else if (loss.any()) {
    reason = DataLossText(loss);
  } else {
    return {Vote::kQuarantined, "it is new, or lost its data, and is not set up yet",
            NodeCause::kNotSetUp};
  }
  return {Vote::kQuarantined,
          reason + "; its quarantine begins when a client that takes locks connects"};
}

bool Admission::DoAllNodesLookNew() const {
  for (int i = 0; i < node_count(); ++i) {
    if (!nodes_[i].connected || !nodes_[i].is_quarantined() || !MayBeNew(i)) return false;
  }
  return true;
}

std::string Admission::NewServersText(TimePoint now) const {
  std::vector<milliseconds> waits;
  for (int i = 0; i < node_count(); ++i) {
    waits.push_back(QuarantineTimeLeft(i, now).value_or(milliseconds(0)));
  }
  std::ranges::sort(waits);
  const milliseconds wait_for_quorum = waits[options_.quorum - 1];

  InitAdvice advice = InitAdvice::kRunInitNextTime;
  if (std::ranges::all_of(nodes_, &Node::is_proven_never_locked)) advice = InitAdvice::kRunInitNow;
  const auto is_proof_impossible = [](const Node& node) {
    return node.handshake.info.cluster || node.handshake.group;
  };
  if (std::ranges::any_of(nodes_, is_proof_impossible)) advice = InitAdvice::kNone;
  const std::string text =
      FirstQuarantineText(nodes_.size(), wait_for_quorum, advice, options_.setting_style);
  const ServerInfo& info = nodes_.front().handshake.info;
  const bool is_fit = info.shows_promotions && info.replicas == 0 && !info.was_replica();
  if (options_.disposability != Disposability::kNotDeclared || !is_fit) return text;
  return text +
         ". For development only, ?disposable=true in the URL skips every such wait (redis-py and "
         "Holdfast 1.2 reject it)";
}

std::string Admission::QuarantineAdvice(int index) const {
  const Node& node = nodes_[index];
  const SettingStyle style = options_.setting_style;
  if (MayBeNew(index)) {
    return ", or at once with " + NewInstallationAdvice(style) +
           ": once, and only if no lock was ever taken here; never after a restart";
  }
  const bool is_after_failover = node.quarantine_cause == QuarantineCause::kCopiedData ||
                                 node.quarantine_cause == QuarantineCause::kAddressMovedOrRollback;
  if (TrustsFailover(index) && is_after_failover && node.handshake.info.was_replica()) {
    return "; after a failover, one client without " + kTrustFailoverSetting.ForStyle(style) +
           " causes this wait for all";
  }
  const bool is_known_not_new = node.quarantine_cause == QuarantineCause::kForced ||
                                FindDataLoss(node.quarantine_cause, node.handshake.info).any();
  if (!options_.new_installation || !is_known_not_new) return "";
  return "; " + kNewInstallationSetting.ForStyle(style) + " has no effect on such a server";
}

std::string Admission::WhyQuarantined(int index, TimePoint now) const {
  const Node& node = nodes_[index];
  const ServerInfo& info = node.handshake.info;
  const QuarantineCause cause = node.quarantine_cause;
  const DataLoss loss = FindDataLoss(cause, info);
  if (loss.any()) return DataLossText(loss);
  const bool was_promoted = !info.promotion_offset.empty();
  if (!node.server_change.empty()) {
    return was_promoted ? "after a failover or restart, " + node.server_change : node.server_change;
  }
  // Servers report their uptime in whole seconds.
  const auto uptime = std::chrono::seconds(info.uptime_s) +
                      std::chrono::floor<std::chrono::seconds>(now - node.connected_at);
  if (cause == QuarantineCause::kEmptyButNeverLocked) {
    return "it started recently, and may have had locks before";
  }
  if (cause == QuarantineCause::kForced) return kForcedQuarantineText;
  if (cause == QuarantineCause::kTrustedFailover) return "it pauses after a failover";
  if (cause == QuarantineCause::kReconfigured) return "its configuration was changed";
  // A restarted master that had replicas looks the same as a promoted replica.
  if (cause == QuarantineCause::kCopiedData || was_promoted) {
    return "after a failover or restart, it may have the data of a replica, and lack locks";
  }
  if (cause == QuarantineCause::kAddressMovedOrRollback) {
    return "its address has led to another server, as in a failover, or its data has gone back, so "
           "it may lack locks";
  }
  if (IsSeat(index)) return "it may have lost its locks";
  if (node.handshake.durable && cause == QuarantineCause::kRestarted) {
    return "it was restarted, and may lack its last locks";
  }
  if (node.handshake.durable || uptime > options_.max_ttl) {
    if (cause == QuarantineCause::kLostData) return "it lost its data";
    const bool is_empty = node.handshake.durable || cause == QuarantineCause::kEmpty;
    if (is_empty) return "it is new, or lost its data";
    return "it was restarted, and may have lost its locks";
  }
  return "started " + (uptime.count() == 0 ? "less than 1 s" : FormatDuration(uptime)) +
         " ago without durable locks";
}

std::optional<milliseconds> Admission::QuarantineTimeLeft(int index, TimePoint now) const {
  const Node& node = nodes_[index];
  if (!node.is_quarantined() || node.quarantine_ends_at <= now) return std::nullopt;
  return std::chrono::ceil<milliseconds>(node.quarantine_ends_at - now);
}

std::string Admission::server(int index) const {
  const Node& node = nodes_[index];
  if (node.connected && !node.handshake.server.empty()) return node.handshake.server;
  return IsSeat(index) ? "" : options_.nodes[index];
}

bool Admission::NeedsFailoverDecision(int index) const {
  const HandshakeResult& handshake = nodes_[index].handshake;
  if (handshake.info.cluster || TrustsFailover(index)) return false;
  return !IsAcknowledged(WarningKind::kFailOver, options_.acknowledged_warnings) &&
         !FailOverWarning(handshake).empty();
}

std::string Admission::Warning(int index, Detail detail) const {
  const HandshakeResult& handshake = nodes_[index].handshake;
  std::string warnings;
  const auto append = [&](const std::string& warning) {
    if (warning.empty()) return;
    if (!warnings.empty()) warnings += "; ";
    warnings += warning;
  };
  const auto add = [&](WarningKind kind, const std::string& text) {
    append(WarningUnlessAcknowledged(kind, text, options_.acknowledged_warnings));
  };
  add(WarningKind::kEviction, EvictionWarning(handshake.info));
  if (NeedsFailoverDecision(index) && detail == Detail::kFull) {
    add(WarningKind::kFailOver, FailOverWarning(handshake));
  } else if (NeedsFailoverDecision(index) && detail == Detail::kBrief) {
    append(BriefFailOverWarning(handshake.overlap + options_.max_ttl, options_.setting_style));
  }
  append(UnusedTrustWarning(index));
  append(waiver_.Warning());
  if (nodes_[index].is_info_hidden_from_scripts) {
    add(WarningKind::kHiddenFailOver, kHiddenInfoWarning);
  }
  if (handshake.group) add(WarningKind::kFewSentinels, UnlistedSentinelsWarning(*handshake.group));
  if (handshake.acknowledges_before_fsync && options_.trust_persistence) {
    add(WarningKind::kIoThreads, kIoThreadsWarning);
  }
  add(WarningKind::kSharedMaster, SharedMasterWarning(index));
  return warnings;
}

std::optional<milliseconds> Admission::ExpectedOverlap(int index) const {
  const Node& node = nodes_[index];
  if (!node.connected) return std::nullopt;
  const ServerInfo& info = node.handshake.info;
  // Just after a failover, the old master is not a replica yet.
  const bool was_promoted = !info.promotion_offset.empty();
  const bool has_sentinels = node.handshake.group.has_value();
  const bool may_fail_over =
      info.replicas > 0 || info.needs_replicas || was_promoted || has_sentinels;
  if (!may_fail_over) return std::nullopt;
  if (IsSeat(index)) return QuarantineLength(index) - options_.max_ttl;
  return node.handshake.overlap;
}

std::string Admission::PrefixWarning(int index) const {
  const std::vector<std::string>& others = nodes_[index].other_prefixes;
  const std::optional<std::string>& own = options_.key_prefix;
  if (others.empty() || !own || own != options_.prefix_check.implied) return "";
  return WarningUnlessAcknowledged(WarningKind::kKeyPrefix,
                                   PrefixConflictText(*own, others) +
                                       ": to choose this client's prefix, set " +
                                       options_.prefix_check.setting,
                                   options_.acknowledged_warnings);
}

std::string Admission::UnusedTrustWarning(int index) const {
  if (!options_.trust_failover || !nodes_[index].connected || TrustsFailover(index)) return "";
  if (options_.is_single_cluster && index > 0) return "";  // Once is enough for all seats.
  return kTrustFailoverSetting.ForStyle(options_.setting_style) + " has no effect on " +
         (IsSeat(index) ? "a cluster" : "a Sentinel group") +
         ", whose failovers pause locks as usual";
}

std::string Admission::SharedMasterWarning(int index) const {
  const Node& node = nodes_[index];
  if (!options_.is_single_cluster || !node.connected) return "";
  std::vector<std::string> others;
  for (int i = 0; i < node_count(); ++i) {
    const Node& other = nodes_[i];
    if (i != index && other.connected && other.run_id == node.run_id) {
      others.push_back(options_.nodes[i]);
    }
  }
  if (others.empty()) return "";
  const std::string server = node.server.empty() ? "" : " " + Printable(node.server);
  return "it shares its master" + server + " with " + Joined(others);
}

}  // namespace holdfast::core
