#include "lock/core/admission/guard_calls.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "lock/core/admission/failover_cost.h"
#include "lock/core/admission/fingerprint.h"
#include "lock/core/admission/prefixes.h"
#include "lock/core/connections/seats.h"
#include "scripts/scripts.h"

namespace holdfast::core {
namespace {

// The pass of a node that a read-only client regards as open. It grants nothing.
constexpr char kPlaceholderPass[] = "none";

// How often a node that stores another configuration is checked again.
constexpr milliseconds kMismatchPollInterval{5'000};

// Durations in a node's answer are capped at this value, about 11 days, to avoid overflows.
constexpr std::int64_t kMaxAnswerDurationMs = 1'000'000'000;

// The words by which admit.lua names the cause of a quarantine.
constexpr std::pair<std::string_view, QuarantineCause> kQuarantineCauseWords[] = {
    {"empty", QuarantineCause::kEmpty},
    {"lost", QuarantineCause::kLostData},
    {"flushed", QuarantineCause::kFlushed},
    {"evicted", QuarantineCause::kEvicted},
    {"flushed or evicted", QuarantineCause::kFlushedAndEvicted},
    {"started", QuarantineCause::kEmpty},  // Stored by the `init` of earlier versions.
    {"forced", QuarantineCause::kForced},
    {"setup", QuarantineCause::kReconfigured},
    {"copy", QuarantineCause::kCopiedData},
    {"moved", QuarantineCause::kAddressMovedOrRollback},
    {"restart", QuarantineCause::kRestarted},
    {"failover", QuarantineCause::kTrustedFailover},
    {"unused", QuarantineCause::kWaivedForNewServer}};

// Reads a duration in milliseconds from an answer of admit.lua or open.lua.
milliseconds ParseAnswerDuration(ReplyView field_ms) {
  return milliseconds(std::clamp<std::int64_t>(field_ms.integer(), 0, kMaxAnswerDurationMs));
}

bool IsUnstored(ReplyView state_answer) {
  return state_answer.at(GuardReply::kIsUnstored).text() == "1";
}

// Writes each argument of admit.lua behind its name. The script needs all names in every call.
class NamedArguments {
 public:
  explicit NamedArguments(ScriptCall& call) : call_(call) {}

  // `value` is a text or a number. A boolean becomes 1 or 0.
  void Add(std::string_view name, const auto& value) {
    call_.Argument(name);
    call_.Argument(value);
  }
  // Sends an empty text in place of a value that does not apply.
  void AddIf(bool applies, std::string_view name, const auto& value) {
    if (applies) return Add(name, value);
    Add(name, "");
  }

 private:
  ScriptCall& call_;
};

// Returns how long before this connection another server last served at the node's address.
milliseconds TimeSincePreviousServer(const GuardState& node) {
  return std::chrono::ceil<milliseconds>(node.connection.connected_at -
                                         node.history.previous_server_served_at);
}

// admit.lua uses these values to detect lost data. The same loss must not cause a second
// quarantine.
void ForgetEvidenceOfLoss(GuardState& node) {
  node.history.largest_counter_seen = 0;
  node.history.open_node_quarantine_end.clear();
  node.history.previous_server_served_at = kLongAgo;
}

// Returns when another server last served at the node's address, by the present server's clock.
std::string PreviousServerTime(const GuardState& node) {
  if (node.history.previous_server_served_at == kLongAgo) return "";
  return std::to_string(node.handshake().unix_ms - TimeSincePreviousServer(node).count());
}

}  // namespace

QuarantineCause ParseQuarantineCause(ReplyView field) {
  for (const auto& [word, cause] : kQuarantineCauseWords) {
    if (field.text() == word) return cause;
  }
  return QuarantineCause::kUnknown;
}

bool IsValidStateAnswer(ReplyView answer) {
  return answer.size() > GuardReply::kQuarantineCause &&
         IsValidFenceCounter(answer.at(GuardReply::kLargestCounter).integer());
}

// The times are rounded so that a mere restart never looks like a move between two servers.
bool RanBesidePreviousServer(const GuardState& node) {
  if (node.history.previous_server_served_at == kLongAgo) return false;
  const std::chrono::seconds least_uptime(node.info().uptime_s - 1);
  return least_uptime > TimeSincePreviousServer(node);
}

GuardCalls::GuardCalls(const AdmissionOptions& options, std::vector<GuardState>& nodes,
                       const OpeningPolicy& opening_policy, const Reconfiguration& reconfiguration)
    : options_(options),
      nodes_(nodes),
      opening_policy_(opening_policy),
      reconfiguration_(reconfiguration) {
  for (int i = 0; i < std::ssize(nodes_); ++i) {
    guard_keys_.push_back(GuardKeyOf(options_.IsSeat(i) ? options_.tags[i] : ""));
  }
}

void GuardCalls::ChooseKey(int index, bool needs_one_slot) {
  Assert(!options_.IsSeat(index), "a seat's guard stays in its hash slot");
  guard_keys_[index] = GuardKeyOf(needs_one_slot ? kOneSlotTag : "");
}

// Returns how long a node must be quarantined. On a cluster, a master that is cut off may grant
// locks for the cluster-node-timeout, and these must expire too.
//
// Outside a cluster, admit.lua adds the time for which a replaced master may still write, because
// only the node's guard hash shows whether the server has replaced one (F2).
milliseconds GuardCalls::QuarantineLength(int index) const {
  if (!options_.IsSeat(index)) return options_.max_ttl;
  return options_.max_ttl + options_.NodeTimeoutOf(nodes_[index].handshake());
}

void GuardCalls::WriteOpenArguments(int index, std::int64_t unix_ms, TimePoint now,
                                    ScriptCall& call) const {
  const GuardState& node = nodes_[index];
  // This client's clock may be wrong by years, which would use up the range of the counters.
  const std::int64_t latest_ms =
      FloorMs(now + std::chrono::days(1)) + node.handshake().clock_offset_ms;
  unix_ms = std::min(unix_ms, latest_ms);
  // open.lua sets a lower bound for the node's fencing counters. If that bound may be too low, the
  // node is flagged for as long as a quarantine lasts. Clients do not trust the counters of a
  // flagged node when they compute such a bound for another node.
  const milliseconds may_lack_counters_for =
      opening_policy_.IsCounterFloorCertain(index) ? milliseconds(0) : QuarantineLength(index);
  call.Argument(node.history.server_identity);
  call.Argument(fingerprint_);
  call.Argument(node.history.quarantine_end_text);
  // Lost counters were times by the clients' clocks. open.lua also allows for the node's own clock.
  call.Argument(std::max(opening_policy_.CounterFloor(), unix_ms * 1'000));
  call.Argument(may_lack_counters_for.count());
}

// admit.lua explains each argument.
void GuardCalls::WriteAdmitArguments(int index, bool reconfigures, std::int64_t unix_ms,
                                     TimePoint now, ScriptCall& call) const {
  const GuardState& node = nodes_[index];
  const GuardHistory& history = node.history;
  const HandshakeResult& handshake = node.handshake();
  const ServerInfo& info = handshake.info;
  const bool is_seat = options_.IsSeat(index);
  const bool is_first_check = !node.connection.was_guard_read;
  // A server's uptime and persistence prove nothing about data that came from another server. That
  // is possible in a cluster, on a promoted replica, and in any check but the first on a
  // connection, because the data may have been replaced since the handshake.
  const bool may_have_foreign_data = is_seat || !is_first_check || !info.promotion_offset.empty();
  const std::int64_t least_uptime_s = node.least_uptime().count();

  NamedArguments arguments(call);
  arguments.Add("run_id", history.server_identity);
  arguments.Add("fingerprint", reconfigures ? options_.fingerprint : fingerprint_);
  arguments.Add("max_ttl_ms", QuarantineLength(index).count());
  arguments.Add("uptime_s", may_have_foreign_data ? 0 : least_uptime_s);
  // If the server's clock was set back, it was ahead while the server loaded its data, and so valid
  // locks may have been dropped as expired.
  const bool is_disk_sound =
      handshake.durable && !may_have_foreign_data && !info.was_clock_set_back;
  arguments.Add("trusts_disk", options_.trust_persistence && is_disk_sound);
  arguments.Add("is_declared_new", options_.new_installation);
  arguments.Add("saw_data_loss", history.had_metadata || info.flushed || info.evicted);
  arguments.Add("reconfigures", reconfigures);
  // Only the first check on a connection reports whether the server is durable. That setting may
  // change later, and a client with a more recent handshake may have stored the new value.
  arguments.AddIf(is_first_check, "durability", handshake.durable);
  arguments.Add("seen_counter", history.largest_counter_seen);
  arguments.Add("client_now", unix_ms);
  arguments.AddIf(history.quarantine_ends_at <= now, "waited_till", history.quarantine_end_text);
  arguments.Add("other_leases_ms", reconfigures ? reconfiguration_.replaced_max_ttl().count() : 0);
  // A seat has no overlap, because the length of its quarantine already allows for that (F11).
  arguments.Add("overlap_ms", is_seat ? 0 : handshake.overlap.count());
  const bool knows_overlap = handshake.min_replicas || (handshake.group && !info.needs_replicas);
  arguments.Add("is_overlap_exact", !is_seat && is_first_check && knows_overlap);
  arguments.AddIf(handshake.group.has_value(), "overlap_by_address_ms",
                  handshake.overlap_by_address.count());
  arguments.AddIf(info.is_redis_8_or_later(), "io_threads", info.io_threads);
  arguments.Add("is_read_only", options_.is_read_only);
  arguments.Add("seen_till", history.open_node_quarantine_end);
  arguments.Add("other_server_at", PreviousServerTime(node));
  arguments.Add("ran_beside_other", RanBesidePreviousServer(node));
  arguments.Add("prefix", options_.records_key_prefix() ? PrefixEntry(*options_.key_prefix) : "");
  arguments.Add("may_evict", info.may_evict_keys());

  // The remaining arguments have a value only if the user trusts failovers (F9).
  const bool trusts = options_.TrustsFailover(index, handshake);
  const bool was_replica = info.was_replica() && is_first_check;
  const bool saw_other_server = history.previous_server_served_at != kLongAgo;
  const bool was_admitted = !is_first_check && history.had_our_fingerprint;
  const bool may_be_outdated = was_admitted && !node.answer.is_info_hidden_from_scripts;
  arguments.AddIf(trusts, "failover_pause_ms", kTrustedFailoverPause.count());
  arguments.AddIf(trusts && was_replica, "replica_uptime_s", least_uptime_s);
  arguments.AddIf(trusts && saw_other_server, "other_server_id", history.previous_server_identity);
  arguments.AddIf(trusts, "may_be_outdated", may_be_outdated);
}

// With only one node, the configuration includes the server's address, but clients may reach that
// server under different addresses (rule 15).
bool GuardCalls::AdoptStoredAddress(std::string_view stored) {
  std::string adapted = WithStoredAddress(stored, options_.fingerprint);
  if (adapted == fingerprint_) return false;
  fingerprint_ = std::move(adapted);
  return true;
}

void GuardCalls::ReadMismatchAnswer(int index, ReplyView answer, TimePoint now) {
  const std::string_view stored = answer.at(GuardReply::kStoredFingerprint).text();
  const milliseconds stored_max_ttl = ParseAnswerDuration(answer.at(GuardReply::kStoredMaxTtlMs));
  GuardState& node = nodes_[index];
  node.history.had_metadata = true;
  node.answer.is_unstored = false;
  node.history.has_shadows = true;  // The answer does not say. Queries must not miss evicted keys.
  node.connection.was_guard_read = true;
  node.connection.is_guard_info_current = true;
  node.history.last_mismatch = MismatchText(index, stored);
  node.connection.config_mismatch = node.history.last_mismatch;
  node.history.other_fingerprint = stored;
  node.history.other_max_ttl = std::max(node.history.other_max_ttl, stored_max_ttl);
  node.history.had_our_fingerprint = false;
  node.connection.retry_at = now + kMismatchPollInterval;
}

std::string GuardCalls::MismatchText(int index, std::string_view stored) const {
  std::string difference = FingerprintDifference(stored, fingerprint_);
  if (!HaveDifferentSeats(stored, options_.fingerprint)) return difference;
  // The seats are the hash slots of a cluster that hold the locks. No reconfiguration can change
  // them, so the message names the metadata keys to delete: this node's, or all three if the node
  // is one of the three slots that store the cluster's configuration.
  auto guards = kWitnessTags | std::views::transform(GuardKeyOf) | std::ranges::to<std::vector>();
  const bool is_witness = std::ranges::contains(guards, guard_keys_[index]);
  if (!is_witness) guards = {guard_keys_[index]};
  return difference + "; to change that, stop all clients and delete " + Joined(guards);
}

void GuardCalls::ReadStateAnswer(int index, ReplyView answer, TimePoint now) {
  Assert(IsValidStateAnswer(answer), "only a valid answer changes a node's state");
  if (IsUnstored(answer)) {
    AdoptUnstoredState(nodes_[index], answer, now);
  } else {
    AdoptState(nodes_[index], answer, now);
  }
}

void GuardCalls::AdoptState(GuardState& node, ReplyView answer, TimePoint now) const {
  node.history.had_metadata = true;
  node.connection.was_guard_read = true;
  node.connection.is_guard_info_current = true;
  node.connection.retry_at = kLongAgo;
  node.connection.config_mismatch.clear();
  node.history.last_mismatch.clear();
  node.history.other_fingerprint.clear();
  node.history.other_max_ttl = milliseconds(0);
  node.history.had_our_fingerprint = true;
  node.connection.request_problem = {};
  node.answer.pass = answer.at(GuardReply::kPass).text();
  const bool has_pass = !node.answer.pass.empty();

  const std::string_view end_text = answer.at(GuardReply::kQuarantineEnd).text();
  const milliseconds time_left = ParseAnswerDuration(answer.at(GuardReply::kQuarantineLeftMs));
  const bool is_same_quarantine = node.history.quarantine_end_text == end_text;
  const bool is_over = time_left == milliseconds(0);
  // A quarantine that was already over keeps its end. Otherwise it would seem to end again with
  // each answer.
  const bool has_ended_earlier = node.answer.was_quarantine_over && is_same_quarantine && is_over;
  if (!has_ended_earlier) {
    TimePoint ends_at = now + time_left;
    // A later answer never postpones the end of the same quarantine. Otherwise a client whose wall
    // clock is slow would start to wait again.
    const bool is_already_waiting = now < node.history.quarantine_ends_at && is_same_quarantine;
    if (is_already_waiting) ends_at = std::min(node.history.quarantine_ends_at, ends_at);
    node.history.quarantine_ends_at = ends_at;
  }
  node.answer.was_quarantine_over = is_over;

  node.answer.largest_counter = answer.at(GuardReply::kLargestCounter).integer();
  node.answer.is_unstored = IsUnstored(answer);
  if (!node.answer.is_unstored) {
    ForgetEvidenceOfLoss(node);
    node.history.largest_counter_seen = node.answer.largest_counter;
    if (has_pass) node.history.open_node_quarantine_end = end_text;
  }

  if (answer.size() > GuardReply::kRunIdSeenByScripts) {
    node.answer.is_info_hidden_from_scripts =
        answer.at(GuardReply::kRunIdSeenByScripts).text() != node.history.run_id;
    const bool is_first_answer = node.answer.config_id.empty();
    node.answer.is_behind_hiding_proxy = node.answer.is_info_hidden_from_scripts &&
                                         (is_first_answer || node.answer.is_behind_hiding_proxy);
  }
  if (answer.size() > GuardReply::kKeyPrefixes && options_.key_prefix) {
    const std::string_view prefixes = answer.at(GuardReply::kKeyPrefixes).text();
    node.answer.other_prefixes = OtherPrefixes(prefixes, *options_.key_prefix);
  }
  if (answer.size() > GuardReply::kHasShadows) {
    node.history.has_shadows = answer.at(GuardReply::kHasShadows).text() == "1";
  }
  node.answer.may_lack_counters = answer.at(GuardReply::kMayLackCounters).text() == "1";
  node.answer.config_id = answer.at(GuardReply::kConfigId).text();
  node.history.quarantine_end_text = end_text;
  const QuarantineCause cause = ParseQuarantineCause(answer.at(GuardReply::kQuarantineCause));
  node.answer.quarantine_cause = cause;
  if (cause == QuarantineCause::kWaivedForNewServer) node.history.had_metadata = false;
  if (has_pass) node.history.server_change.clear();
  if (has_pass || node.answer.largest_counter > 0) node.history.may_have_had_locks = true;
}

// A read-only client starts no quarantine, so each answer describes one that would start now. The
// client keeps to the first, and trusts what it reads once that time is over.
void GuardCalls::AdoptUnstoredState(GuardState& node, ReplyView answer, TimePoint now) const {
  const bool is_forced =
      ParseQuarantineCause(answer.at(GuardReply::kQuarantineCause)) == QuarantineCause::kForced;
  const bool is_newly_forced =
      is_forced && node.answer.quarantine_cause != QuarantineCause::kForced;
  if (!node.answer.is_unstored || is_newly_forced) AdoptState(node, answer, now);
  node.connection.is_guard_info_current = true;
  node.connection.request_problem = {};
  if (node.answer.pass.empty() && now < node.history.quarantine_ends_at) return;
  ForgetEvidenceOfLoss(node);
  node.answer.pass = kPlaceholderPass;
  node.answer.may_lack_counters = true;
}

void GuardCalls::AssumeNeverLocked(int index) {
  GuardState& node = nodes_[index];
  node.connection.was_guard_read = true;
  node.connection.is_guard_info_current = true;
  node.history.had_metadata = false;
  node.history.has_shadows = false;
  node.connection.config_mismatch.clear();
  node.connection.request_problem = {};
  node.answer.pass = kPlaceholderPass;
  node.answer.quarantine_cause = QuarantineCause::kWaivedForNewServer;
}

}  // namespace holdfast::core
