// Messages about the standing of nodes.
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
#include "lock/core/scripts/scripts.h"

namespace holdfast::core {
namespace {

std::string EvictionWarning(const std::string& policy) {
  if (policy.empty() || policy == "noeviction") return "";
  return "its maxmemory-policy is " + Printable(policy) +
         ", under which it may evict locks: set it to noeviction";
}

// F1. Only connected replicas can be counted.
std::string FailOverWarning(const HandshakeResult& handshake) {
  const int replicas = handshake.info.replicas;
  const int needed = (replicas + 1) / 2;
  const int known = handshake.info.needs_replicas ? handshake.min_replicas.value_or(1) : 0;
  if (known >= needed) return "";
  const std::string has =
      "it has " + std::to_string(replicas) + (replicas == 1 ? " replica" : " replicas");
  const std::string setting = "min-replicas-to-write " + std::to_string(needed);
  if (handshake.info.needs_replicas && !handshake.min_replicas) {
    return has + ", so a safe fail-over needs " + setting +
           " or more, which cannot be checked without CONFIG GET: allow +config|get";
  }
  return has +
         " and would go on writing after a fail-over, so a lock could have two holders: set " +
         setting + " and a min-replicas-max-lag above 0 on the master and all replicas";
}

std::string SentinelsWarning(const GroupView& group) {
  if (group.named_sentinels >= group.sentinels) return "";
  return "the client names " + std::to_string(group.named_sentinels) + " of its " +
         std::to_string(group.sentinels) +
         " Sentinels, and those may go on naming the old master when they are cut off: name all of "
         "them (dead Sentinels count until SENTINEL RESET)";
}

constexpr char kThreadsWarning[] =
    "it is not durable, and is quarantined after each restart, because Redis 8 or later with "
    "io-threads above 1 may acknowledge a write before its fsync in spite of appendfsync always: "
    "set io-threads 1";

constexpr char kHiddenInfoWarning[] =
    "its scripts cannot call INFO, or see another server in it, so a proxy may be hiding restarts "
    "and fail-overs, after which a lock could have two holders: allow +info, connect without the "
    "proxy, or use three independent servers";

constexpr char kForcedQuarantine[] = "an operator has put it into quarantine";

// Returns what has emptied a running server, or an empty text. `cause` is from the admit script,
// which has the later facts, but may be unable to call INFO.
std::string HowEmptied(std::string_view cause, const ServerInfo& info) {
  const bool unnamed = cause == "empty" || cause == "lost";
  const bool both = cause == "flushed or evicted";
  const bool flushed = both || cause == "flushed" || (unnamed && info.flushed);
  const bool evicted = both || cause == "evicted" || (unnamed && info.evicted);
  if (!evicted) return flushed ? "it lost its data in a flush (FLUSHALL, FLUSHDB or SWAPDB)" : "";
  return std::string(flushed ? "it was flushed, and" : "it") +
         " has evicted keys for lack of memory, so it may have lost locks";
}

// Returns how to declare a new installation.
std::string NewInstallationAdvice(SettingStyle style) {
  std::string name = kNewInstallationName.In(style);
  if (style != SettingStyle::kKeys) return name;
  return name + " (beside `nodes` or `url` in the client's configuration)";
}

}  // namespace

// Servers that all restarted without their data look the same, so the advice has a condition.
std::string FirstWaitText(std::size_t nodes, milliseconds wait, InitAdvice advice,
                          SettingStyle style) {
  std::string text = nodes == 1 ? "the server looks new, and grants locks in "
                                : "the servers look new, and a quorum votes in ";
  text += FormatDuration(wait) + ". On new servers this is a one-time safety wait";
  if (advice == InitAdvice::kShortensIt) {
    text += ". Run `holdfast init`, which counts it from their start";
  } else if (advice == InitAdvice::kComesTooLate) {
    text += " (next time, run `holdfast init` before taking a lock)";
  }
  return text + ". Skip it with " + NewInstallationAdvice(style) +
         " only if no lock was ever taken on them, never after a restart";
}

// Returns why the handshake bars the node from voting, or an empty text.
std::string Admission::BarOf(int index) const {
  const Node& node = nodes_[index];
  if (!node.connected) return "";
  if (node.handshake.info.replica) return "it is a replica, and only masters can hold locks";
  const SettingStyle style = options_.setting_style;
  if (IsSeat(index) && !node.handshake.info.cluster) {
    return "it is not part of a Redis Cluster: name it in " + kNodesName.In(style) + ", not in " +
           kClusterName.In(style);
  }
  if (!IsSeat(index) && node.handshake.info.cluster) {
    return "it is part of a Redis Cluster: name its cluster in " + kClusterName.In(style) +
           ", not in " + kNodesName.In(style);
  }
  // Seats of one cluster count separately, even if they are on one server.
  for (int other = 0; other < index && !options_.one_cluster; ++other) {
    if (nodes_[other].connected && nodes_[other].run_id == node.run_id) {
      return "it is the same server as " + options_.nodes[other] + ", and has one vote only";
    }
  }
  return "";
}

std::string Admission::RefusalOf(int index) const {
  if (!nodes_[index].connected) return "";
  if (WaitsForWitnesses() && !witnesses_.refusal.empty()) {
    return "by its witnesses, " + witnesses_.refusal;
  }
  return nodes_[index].other_setup;
}

NodeCause Admission::RefusalCause(int index) const {
  const Node& node = nodes_[index];
  if (node.barred) return node.handshake.info.replica ? NodeCause::kReplica : NodeCause::kOther;
  if (WaitsForWitnesses() && !witnesses_.refusal.empty()) return witnesses_.cause;
  return MismatchCause(node.installed, fingerprint_);
}

std::string Admission::MismatchOf(int index, std::string_view stored) const {
  std::string difference = FingerprintDifference(stored, fingerprint_);
  if (!AreOfOtherSeats(stored, options_.fingerprint)) return difference;
  std::vector<std::string> guards;
  for (const std::string_view tag : kWitnessTags) guards.push_back(GuardKeyOf(tag));
  if (!std::count(guards.begin(), guards.end(), guard_keys_[index])) guards = {guard_keys_[index]};
  return difference + "; to change that, stop all clients and delete " + Joined(guards);
}

NodeProblem Admission::Problem(int index, TimePoint now) const {
  const Node& node = nodes_[index];
  if (!node.refusal.empty()) return {Vote::kRefused, node.refusal, RefusalCause(index)};
  if (WaitsForWitnesses()) {
    return {Vote::kQuarantined,
            "it waits for two of {54h}, {fjl} and {1x3} to "
            "say how its cluster is set up"};
  }
  if (!node.known && !node.problem.reason.empty()) return node.problem;
  if (node.known && rivals_) {
    return {Vote::kRefused, "other clients may use some of the nodes with another configuration"};
  }
  if (!node.known) return {Vote::kQuarantined, "connected, but not admitted yet"};
  const auto left = VotesIn(index, now);
  if (!left && opening(index)) return {Vote::kQuarantined, "it is about to be opened: try again"};
  if (!left) return {Vote::kQuarantined, "it waits for the other nodes, whose counters it needs"};
  if (std::string wait = FirstWait(now); !wait.empty()) {
    return {Vote::kQuarantined, std::move(wait), NodeCause::kFirstWait};
  }
  return {Vote::kQuarantined, WhyQuarantined(index, now) +
                                  (count() == 1 ? ", grants locks in " : ", votes in ") +
                                  FormatDuration(*left) + QuarantineAdvice(index)};
}

// Whether this may be the node's first use, which only the user can confirm.
bool Admission::MayBeNew(int index) const {
  const Node& node = nodes_[index];
  return node.cause == "empty" && HowEmptied(node.cause, node.handshake.info).empty() &&
         !options_.new_installation && !used_;
}

NodeProblem Admission::NotSetUp(int index, std::string_view cause) const {
  const std::string how =
      cause == "forced" ? kForcedQuarantine : HowEmptied("empty", nodes_[index].handshake.info);
  if (how.empty()) {
    return {Vote::kQuarantined, "it is new, or lost its data, and is not set up yet",
            NodeCause::kNotSetUp};
  }
  return {Vote::kQuarantined,
          how + "; its quarantine begins when a client that takes locks connects"};
}

// Returns an empty text unless all nodes answer, and look new.
std::string Admission::FirstWait(TimePoint now) const {
  std::vector<milliseconds> waits;
  for (int i = 0; i < count(); ++i) {
    if (!nodes_[i].connected || !nodes_[i].in_quarantine() || !MayBeNew(i)) return "";
    waits.push_back(VotesIn(i, now).value_or(milliseconds(0)));
  }
  std::ranges::sort(waits);
  InitAdvice advice = InitAdvice::kComesTooLate;
  if (std::ranges::all_of(nodes_, &Node::has_proof)) advice = InitAdvice::kShortensIt;
  const auto cannot_be_proven = [](const Node& node) {
    return node.handshake.info.cluster || node.handshake.group;
  };
  if (std::ranges::any_of(nodes_, cannot_be_proven)) advice = InitAdvice::kNone;
  return FirstWaitText(nodes_.size(), waits[options_.quorum - 1], advice, options_.setting_style);
}

// Returns a hint on how to skip the quarantine at the nodes' first use, or why that has failed.
std::string Admission::QuarantineAdvice(int index) const {
  const Node& node = nodes_[index];
  const SettingStyle style = options_.setting_style;
  if (MayBeNew(index)) {
    return ", or at once with " + NewInstallationAdvice(style) +
           ": once, and only if no lock was ever taken here; never after a restart";
  }
  const bool only_looks_new =
      node.cause == "forced" || !HowEmptied(node.cause, node.handshake.info).empty();
  if (!options_.new_installation || !only_looks_new) return "";
  return "; " + kNewInstallationName.In(style) + " has no effect on such a server";
}

std::string Admission::WhyQuarantined(int index, TimePoint now) const {
  const Node& node = nodes_[index];
  const ServerInfo& info = node.handshake.info;
  if (std::string how = HowEmptied(node.cause, info); !how.empty()) return how;
  if (!node.change.empty()) return node.change;
  // Servers report their uptime in whole seconds.
  const auto up = std::chrono::seconds(info.uptime_s) +
                  std::chrono::floor<std::chrono::seconds>(now - node.connected_at);
  if (node.cause == "started") return "it started recently, and may have had locks before";
  if (node.cause == "forced") return kForcedQuarantine;
  if (node.cause == "setup") return "its configuration was changed";
  // A restarted master that had replicas cannot be told from a promoted replica.
  if (node.cause == "copy" || !info.promoted.empty()) {
    return "it may have the data of a replica, and lack locks";
  }
  if (node.cause == "moved") {
    return "its address has led to another server, or its data has gone back, so it may lack locks";
  }
  if (IsSeat(index)) return "it may have lost its locks";
  if (node.handshake.durable && node.cause == "restart") {
    return "it was restarted, and may lack its last locks";
  }
  if (node.handshake.durable || up > options_.max_ttl) {
    if (node.cause == "lost") return "it lost its data";
    const bool is_empty = node.handshake.durable || node.cause == "empty";
    if (is_empty) return "it is new, or lost its data";
    return "it was restarted, and may have lost its locks";
  }
  return "started " + (up.count() == 0 ? "less than 1 s" : FormatDuration(up)) +
         " ago without durable locks";
}

std::optional<milliseconds> Admission::VotesIn(int index, TimePoint now) const {
  const Node& node = nodes_[index];
  if (!node.in_quarantine() || node.till <= now) return std::nullopt;
  return std::chrono::ceil<milliseconds>(node.till - now);
}

std::string Admission::server(int index) const {
  const Node& node = nodes_[index];
  const std::string& server = node.connected ? node.handshake.server : std::string();
  return server.empty() && !IsSeat(index) ? options_.nodes[index] : server;
}

std::string Admission::Warning(int index) const {
  const HandshakeResult& handshake = nodes_[index].handshake;
  std::string all;
  const auto add = [&](WarningKind kind, const std::string& text) {
    const std::string warning = NamedWarning(kind, text, options_.acknowledged_warnings);
    if (!warning.empty()) all += (all.empty() ? "" : "; ") + warning;
  };
  add(WarningKind::kEviction, EvictionWarning(handshake.info.maxmemory_policy));
  if (!handshake.info.cluster) add(WarningKind::kFailOver, FailOverWarning(handshake));
  if (nodes_[index].hides_info) add(WarningKind::kHiddenFailOver, kHiddenInfoWarning);
  if (handshake.group) add(WarningKind::kFewSentinels, SentinelsWarning(*handshake.group));
  if (handshake.answers_early && options_.trust_persistence) {
    add(WarningKind::kIoThreads, kThreadsWarning);
  }
  add(WarningKind::kSharedMaster, SharedServer(index));
  return all;
}

std::string Admission::PrefixWarning(int index) const {
  const std::vector<std::string>& others = nodes_[index].other_prefixes;
  const std::optional<std::string>& own = options_.key_prefix;
  if (others.empty() || !own || own != options_.prefix_check.implied) return "";
  return NamedWarning(WarningKind::kKeyPrefix,
                      PrefixSplitText(*own, others) + ": to choose this client's prefix, set " +
                          options_.prefix_check.setting,
                      options_.acknowledged_warnings);
}

std::string Admission::SharedServer(int index) const {
  const Node& node = nodes_[index];
  if (!options_.one_cluster || !node.connected) return "";
  std::vector<std::string> others;
  for (int i = 0; i < count(); ++i) {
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
