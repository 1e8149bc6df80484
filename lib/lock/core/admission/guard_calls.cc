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

// The arguments of admit.lua that follow the server's identity and the fingerprint, in their order.
struct AdmitArguments {
  milliseconds quarantine{0};        // How long a quarantine must last.
  std::int64_t uptime_s = 0;         // The server's uptime, or 0 if its data may be younger.
  bool trusts_persistence = false;   // A restart alone needs no quarantine.
  bool is_new_installation = false;  // The user declares that the servers have never had a lock.
  // The node is known to have had data, so missing metadata means a loss, not a new server.
  bool has_had_data = false;
  bool reconfigures = false;  // Our configuration replaces the stored one.
  // The server persists each write. With nullopt, the stored value stays.
  std::optional<bool> is_durable;
  std::int64_t largest_counter_seen = 0;  // The largest fencing counter seen on this node.
  std::int64_t client_unix_ms = 0;
  // The stored end time of the node's quarantine, if that time is over by the client's own clock.
  // Otherwise empty.
  std::string_view elapsed_quarantine_end;
  // When reconfiguring: the old configuration's max_ttl, because locks that long may still be held.
  milliseconds replaced_max_ttl{0};
  // How long the server still accepts writes after losing its replicas. For that long, it may
  // overlap with a new master.
  milliseconds master_overlap{0};
  // The time for which the server accepts writes without its replicas was just read from its
  // configuration, so it may replace a longer stored value.
  bool was_overlap_just_read = false;
  std::optional<bool> has_io_threads;  // Set only for Redis 8 or later.
  // This client only reads, so the script must neither create a guard nor start a quarantine.
  bool is_read_only = false;
  // If the last check found the node open, that is, granting locks: the end of its latest
  // quarantine, as stored then. Otherwise empty.
  std::string_view open_node_quarantine_end;
  // When another server last served at this address, by the present server's clock.
  std::optional<std::int64_t> previous_server_unix_ms;
  // The present server was already running while that other one served, so this is no restart.
  bool ran_beside_previous_server = false;
  std::string key_prefix_entry;  // Our entry for the node's list of key prefixes, or empty.
  bool may_evict_keys = false;

  // The remaining arguments are sent only by a client that trusts failovers (F9).
  bool trusts_failover = false;
  // The server's uptime, if it has just been found to have been a replica since its start.
  std::optional<std::int64_t> replica_uptime_s;
  std::string_view previous_server_identity;
  // The server may have failed over since the handshake, and admit.lua can tell that from INFO.
  bool may_identity_be_outdated = false;
};

// Returns a boolean in the form in which admit.lua takes it.
std::string_view FlagArgument(bool flag) { return flag ? "1" : "0"; }

std::string_view OptionalFlagArgument(std::optional<bool> flag) {
  if (!flag.has_value()) return "";
  return FlagArgument(*flag);
}

void AppendOptionalNumber(std::optional<std::int64_t> number, ScriptCall& call) {
  if (number.has_value()) {
    call.Argument(*number);
  } else {
    call.Argument("");
  }
}

void AppendAdmitArguments(const AdmitArguments& arguments, ScriptCall& call) {
  call.Argument(arguments.quarantine.count());
  call.Argument(arguments.uptime_s);
  call.Argument(FlagArgument(arguments.trusts_persistence));
  call.Argument(FlagArgument(arguments.is_new_installation));
  call.Argument(FlagArgument(arguments.has_had_data));
  call.Argument(FlagArgument(arguments.reconfigures));
  call.Argument(OptionalFlagArgument(arguments.is_durable));
  call.Argument(arguments.largest_counter_seen);
  call.Argument(arguments.client_unix_ms);
  call.Argument(arguments.elapsed_quarantine_end);
  call.Argument(arguments.replaced_max_ttl.count());
  call.Argument(arguments.master_overlap.count());
  call.Argument(FlagArgument(arguments.was_overlap_just_read));
  call.Argument(OptionalFlagArgument(arguments.has_io_threads));
  call.Argument(FlagArgument(arguments.is_read_only));
  call.Argument(arguments.open_node_quarantine_end);
  AppendOptionalNumber(arguments.previous_server_unix_ms, call);
  call.Argument(FlagArgument(arguments.ran_beside_previous_server));
  call.Argument(arguments.key_prefix_entry);
  call.Argument(FlagArgument(arguments.may_evict_keys));
  if (!arguments.trusts_failover) return;
  call.Argument(kTrustedFailoverPause.count());
  AppendOptionalNumber(arguments.replica_uptime_s, call);
  call.Argument(arguments.previous_server_identity);
  call.Argument(FlagArgument(arguments.may_identity_be_outdated));
}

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

// Sets the arguments from which admit.lua decides whether the node's address has moved.
void SetPreviousServerArguments(const GuardState& node, AdmitArguments& arguments) {
  if (node.history.previous_server_served_at == kLongAgo) return;
  arguments.previous_server_unix_ms =
      node.handshake().unix_ms - TimeSincePreviousServer(node).count();
  arguments.ran_beside_previous_server = RanBesidePreviousServer(node);
  arguments.previous_server_identity = node.history.previous_server_identity;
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

void GuardCalls::WriteAdmitArguments(int index, bool reconfigures, std::int64_t unix_ms,
                                     TimePoint now, ScriptCall& call) const {
  const GuardState& node = nodes_[index];
  const HandshakeResult& handshake = node.handshake();
  const ServerInfo& info = handshake.info;
  // A server's uptime and persistence prove nothing about data that came from another server. That
  // is possible in a cluster, on a promoted replica, and in any check but the first on a
  // connection, because the data may have been replaced since the handshake.
  const bool may_have_foreign_data =
      options_.IsSeat(index) || node.connection.was_guard_read || !info.promotion_offset.empty();
  const std::int64_t least_uptime_s = node.least_uptime().count();

  AdmitArguments arguments;
  arguments.quarantine = QuarantineLength(index);
  arguments.uptime_s = may_have_foreign_data ? 0 : least_uptime_s;
  // If the server's clock was set back, it was ahead while the server loaded its data, and so valid
  // locks may have been dropped as expired.
  arguments.trusts_persistence = options_.trust_persistence && handshake.durable &&
                                 !may_have_foreign_data && !info.was_clock_set_back;
  arguments.is_new_installation = options_.new_installation;
  arguments.has_had_data = node.history.had_metadata || info.flushed || info.evicted;
  arguments.reconfigures = reconfigures;
  // Only the first check on a connection reports whether the server is durable. That setting may
  // change later, and a client with a more recent handshake may have stored the new value.
  if (!node.connection.was_guard_read) arguments.is_durable = handshake.durable;
  arguments.largest_counter_seen = node.history.largest_counter_seen;
  arguments.client_unix_ms = unix_ms;
  if (node.history.quarantine_ends_at <= now) {
    arguments.elapsed_quarantine_end = node.history.quarantine_end_text;
  }
  if (reconfigures) arguments.replaced_max_ttl = reconfiguration_.replaced_max_ttl();
  // A seat has no overlap, because the length of its quarantine already allows for that (F11).
  if (!options_.IsSeat(index)) {
    arguments.master_overlap = handshake.overlap;
    arguments.was_overlap_just_read =
        handshake.min_replicas.has_value() && !node.connection.was_guard_read;
  }
  if (info.is_redis_8_or_later()) arguments.has_io_threads = info.io_threads;
  arguments.is_read_only = options_.is_read_only;
  arguments.open_node_quarantine_end = node.history.open_node_quarantine_end;
  SetPreviousServerArguments(node, arguments);
  if (options_.records_key_prefix()) arguments.key_prefix_entry = PrefixEntry(*options_.key_prefix);
  arguments.may_evict_keys = info.may_evict_keys();
  arguments.trusts_failover = options_.TrustsFailover(index, handshake);
  if (info.was_replica() && !node.connection.was_guard_read) {
    arguments.replica_uptime_s = least_uptime_s;
  }
  const bool was_admitted = node.connection.was_guard_read && node.history.had_our_fingerprint;
  arguments.may_identity_be_outdated = was_admitted && !node.answer.is_info_hidden_from_scripts;
  call.Argument(node.history.server_identity);
  call.Argument(reconfigures ? options_.fingerprint : fingerprint_);
  AppendAdmitArguments(arguments, call);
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
