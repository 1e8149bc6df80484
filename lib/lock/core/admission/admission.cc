#include "lock/core/admission/admission.h"

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/text.h"
#include "lock/core/admission/failover_cost.h"
#include "lock/core/admission/fingerprint.h"
#include "lock/core/admission/prefixes.h"
#include "lock/core/connections/handshake.h"
#include "scripts/scripts.h"

namespace holdfast::core {
namespace {

constexpr char kIdOfUnknownServer[] = "0000000000000000000000000000000000000000";

// The pass of a node that a read-only client regards as open. It grants nothing.
constexpr char kPlaceholderPass[] = "none";

// How often a node that stores another configuration is checked again.
constexpr milliseconds kMismatchPollInterval{5'000};

// How often a cluster's stored configuration is read, to notice a new one.
constexpr milliseconds kClusterConfigPollInterval{5'000};

// How often a node in its first quarantine is checked again, because a client with
// `new_installation` may end that at any moment.
constexpr milliseconds kFirstWaitPollInterval{1'000};

// How often a node that persists each write is checked again, so that admit.lua records a newly
// added replica.
constexpr milliseconds kDurableRecheckInterval{60'000};

// How often a node is checked again, so that it keeps listing this client's key prefix.
constexpr std::chrono::hours kPrefixRefreshInterval{1};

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

QuarantineCause ParseQuarantineCause(ReplyView field) {
  for (const auto& [word, cause] : kQuarantineCauseWords) {
    if (field.text() == word) return cause;
  }
  return QuarantineCause::kUnknown;
}

// Reads a duration in milliseconds from an answer of admit.lua or open.lua.
milliseconds ParseAnswerDuration(ReplyView field_ms) {
  return milliseconds(std::clamp<std::int64_t>(field_ms.integer(), 0, kMaxAnswerDurationMs));
}

// Whether a STATE answer of admit.lua or open.lua has all required fields, and a valid counter.
bool IsValidStateAnswer(ReplyView answer) {
  return answer.size() > GuardReply::kQuarantineCause &&
         IsValidFenceCounter(answer.at(GuardReply::kLargestCounter).integer());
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

// A server reports whole seconds, which can be up to a second more than its real uptime.
std::chrono::seconds LeastUptime(const ServerInfo& info) {
  return std::chrono::seconds(std::max<std::int64_t>(info.uptime_s - 1, 0));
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

// The times are rounded so that a mere restart never looks like a move between two servers.
bool RanBesidePreviousServer(const GuardState& node) {
  if (node.history.previous_server_served_at == kLongAgo) return false;
  const std::chrono::seconds least_uptime(node.info().uptime_s - 1);
  return least_uptime > TimeSincePreviousServer(node);
}

// Lets a read-only client use an empty, disposable server, as it uses one that is declared new.
void AssumeNeverLocked(GuardState& node) {
  node.connection.was_guard_read = true;
  node.connection.is_guard_info_current = true;
  node.history.had_metadata = false;
  node.history.has_shadows = false;
  node.connection.config_mismatch.clear();
  node.connection.request_problem = {};
  node.answer.pass = kPlaceholderPass;
  node.answer.quarantine_cause = QuarantineCause::kWaivedForNewServer;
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

Admission::Admission(AdmissionOptions options)
    : options_(std::move(options)), nodes_(options_.nodes.size()) {
  for (int i = 0; i < node_count(); ++i) {
    guard_keys_.push_back(GuardKeyOf(IsSeat(i) ? options_.tags[i] : ""));
  }
  if (options_.is_single_cluster) incarnations_seen_ = node_count();
}

// --- Connections --------------------------------------------------------------------------------

void Admission::OnConnected(int index, const HandshakeResult& handshake, TimePoint now) {
  const absl::Cleanup update_voters = [this] { UpdateVoters(); };
  OnDisconnected(index);
  Node& node = nodes_[index];
  if (IsSeat(index)) {
    RecordSlotServerChange(node, handshake);
  } else {
    guard_keys_[index] = GuardKeyOf(handshake.needs_one_slot ? kOneSlotTag : "");
    RecordServerChangeAtAddress(index, handshake, now);
  }
  node.connection.is_up = true;
  node.connection.handshake = handshake;
  node.connection.connected_at = now;
  // If the address has moved to an empty server, its guard will not show that.
  if (RanBesidePreviousServer(node)) waiver_.SuspendUntil(now + options_.max_ttl);
  waiver_.OnConnected(handshake.info, now);

  const std::uint32_t incarnations_before = incarnations_seen_;
  node.history.incarnation = AssignIncarnation(index, handshake.info.run_id);
  // Ending a quarantine needs the fencing counters of enough distinct servers. A new run_id may
  // belong to a restarted server that has already reported its counter as another node. The
  // counters read so far could include that server twice, so all are read again.
  if (incarnations_seen_ > incarnations_before) opening_policy_.RestartCounterReread(now);

  node.history.run_id = handshake.info.run_id;
  node.history.server = handshake.server;
  // A server without a run_id always counts as the same process (see MissingRunIdRefusal).
  node.history.server_identity =
      node.history.run_id.empty() ? kIdOfUnknownServer : node.history.run_id;
  // A server that became a replica and then a master again has the data of another server, but
  // still its own run_id. The replication offset makes it count as a different server.
  if (!handshake.info.promotion_offset.empty()) {
    node.history.server_identity += ":" + handshake.info.promotion_offset;
  }
  UpdateRefusals();
  const auto is_master = [](const Node& each) {
    return each.is_connected() && !each.connection.is_refused_by_handshake;
  };
  if (std::ranges::count_if(nodes_, is_master) >= options_.quorum) waits_for_masters_ = false;
}

// If all nodes are hash slots of one cluster, each counts as a server process of its own, numbered
// by its index, because it has its own vote even if it shares a server.
std::uint32_t Admission::AssignIncarnation(int index, const std::string& run_id) {
  if (options_.is_single_cluster) return index + 1;
  for (const Node& node : nodes_) {
    if (node.history.incarnation != 0 && node.history.run_id == run_id)
      return node.history.incarnation;
  }
  ++incarnations_seen_;
  return incarnations_seen_;
}

void Admission::RecordSlotServerChange(Node& node, const HandshakeResult& handshake) {
  if (node.history.run_id.empty() || node.history.run_id == handshake.info.run_id) return;
  if (node.history.server == handshake.server) {
    node.history.server_change = "its server was restarted and may have lost locks";
  } else {
    node.history.server_change = "its slot has moved to another server";
  }
}

// If the node's run_id has changed, records when the previous server last answered, so that
// admit.lua can distinguish a restart from a change to another server. A node that is a cluster
// slot needs no such record, because its metadata moves with the slot.
void Admission::RecordServerChangeAtAddress(int index, const HandshakeResult& handshake,
                                            TimePoint now) {
  Node& node = nodes_[index];
  if (node.history.run_id != handshake.info.run_id) {
    if (node.history.last_served_at > node.history.previous_server_served_at) {
      node.history.previous_server_served_at = node.history.last_served_at;
      node.history.previous_server_identity = node.history.server_identity;
    }
    // If another configured node leads to the old or the new server, the locks on that server are
    // not lost, and so the change is not reported as a move.
    const auto leads_to_either_server = [&](const Node& other) {
      if (&other == &node || other.history.run_id.empty()) return false;
      return other.history.run_id == node.history.run_id ||
             other.history.run_id == handshake.info.run_id;
    };
    if (std::ranges::any_of(nodes_, leads_to_either_server)) {
      node.history.previous_server_served_at = kLongAgo;
      node.history.open_node_quarantine_end.clear();
    }
  }
  if (!handshake.info.replica) node.history.last_served_at = now;
}

void Admission::OnDisconnected(int index) {
  const absl::Cleanup update_voters = [this] { UpdateVoters(); };
  nodes_[index] = {.history = std::move(nodes_[index].history)};
  reconfiguration_.Remove(index);
  UpdateRefusals();
}

void Admission::OnNotOpen(int index) {
  const absl::Cleanup update_voters = [this] { UpdateVoters(); };
  Node& node = nodes_[index];
  node.connection.is_guard_info_current = false;
  node.history.had_metadata = true;
  // The answer to a pending request may describe the node's earlier state, so it is ignored.
  node.connection.request_sent_at = kLongAgo;
}

void Admission::OnEvictionPolicyChanged(int index, std::string policy) {
  Node& node = nodes_[index];
  node.connection.handshake.info.maxmemory_policy = std::move(policy);
  node.connection.has_new_eviction_policy = true;
}

void Admission::SetWatchState(int index, WatchState state) {
  nodes_[index].connection.watch_state = state;
  UpdateVoters();
}

// --- Agreement on the stored configuration ------------------------------------------------------

void Admission::OnFirstCheckEnded(int index) {
  nodes_[index].history.has_first_check_ended = true;
  UpdateClusterAgreement();
}

// Updates whether the cluster accepts our configuration. Three fixed hash slots, the witnesses,
// each store a configuration, and their majority decides. A disconnected slot counts with its last
// answer. An acceptance stays valid until a majority reports another configuration.
void Admission::UpdateClusterAgreement() {
  if (!AreOwnNodesWitnesses()) return;
  const auto is_true_of_majority = [&](auto predicate) {
    return std::ranges::count_if(nodes_, predicate) > node_count() / 2;
  };
  const auto has_other_config = [](const Node& node) {
    return !node.history.last_mismatch.empty();
  };
  const auto has_our_config = [](const Node& node) { return node.history.had_our_fingerprint; };
  const auto was_checked = [](const Node& node) { return node.history.has_first_check_ended; };
  const bool is_refused = is_true_of_majority(has_other_config);
  WitnessState state;
  if (is_refused) {
    const Node& witness = *std::ranges::find_if(nodes_, has_other_config);
    state.refusal = witness.history.last_mismatch;
    state.cause = MismatchCause(witness.history.other_fingerprint, options_.fingerprint);
  } else {
    state.has_agreed = witness_state_.has_agreed || is_true_of_majority(has_our_config);
  }
  const bool were_all_checked = std::ranges::all_of(nodes_, was_checked);
  state.is_check_complete =
      witness_state_.is_check_complete || state.has_agreed || is_refused || were_all_checked;
  witness_state_ = std::move(state);
}

void Admission::SetWitnesses(const WitnessState& witness_state) {
  const absl::Cleanup update_voters = [this] { UpdateVoters(); };
  const bool is_new_agreement = witness_state.has_agreed && !witness_state_.has_agreed;
  witness_state_ = witness_state;
  if (is_new_agreement) {
    // The cluster has just accepted our configuration, so each node is checked again at once.
    for (Node& node : nodes_) {
      node.connection.is_guard_info_current = false;
      node.connection.request_sent_at = kLongAgo;
      node.connection.retry_at = kLongAgo;
      node.connection.request_problem = {};
    }
  }
  if (WaitsForWitnesses()) reconfiguration_.RemoveAll();
  UpdateRefusals();
}

// --- Requests -----------------------------------------------------------------------------------

Admission::Request Admission::TakeNextRequest(int index, TimePoint now) {
  opening_policy_.StartRereadIfDue(now);
  if (!MaySendRequestTo(index)) return Request::kNone;
  const Request request = ChooseRequest(index, now);
  if (request == Request::kNone) return request;
  Node& node = nodes_[index];
  reconfiguration_.Remove(index);
  node.connection.has_new_eviction_policy = false;
  node.connection.pending_request = request;
  node.connection.request_sent_at = now;
  return request;
}

// A node whose handshake shows that it must not vote gets no request. A node that stores another
// configuration still gets requests, because it may be reconfigured.
bool Admission::MayUseGuard(int index) const {
  const Node& node = nodes_[index];
  if (!node.is_connected()) return false;
  return !node.connection.is_refused_by_handshake && !WaitsForWitnesses() && !waits_for_masters_;
}

Admission::Request Admission::ChooseRequest(int index, TimePoint now) const {
  const Node& node = nodes_[index];
  if (reconfiguration_.IsDueOn(index)) return Request::kReconfigure;
  if (now < node.connection.retry_at) return Request::kNone;
  if (waiver_.is_due()) return Request::kWaive;
  if (!node.has_usable_guard_info()) return Request::kAdmit;
  if (node.connection.has_new_eviction_policy) return Request::kAdmit;
  if (node.connection.request_sent_at < opening_policy_.counter_reread_started_at())
    return Request::kAdmit;
  if (opening_policy_.ShouldEndQuarantine(index)) return Request::kOpen;
  if (now >= NextPeriodicReadAt(index)) return Request::kAdmit;
  return Request::kNone;
}

// A client normally learns that a node's configuration has changed when the node refuses a lock
// request. The three hash slots that store a cluster's configuration may get no lock requests, so
// they are polled.
TimePoint Admission::NextPeriodicReadAt(int index) const {
  const Node& node = nodes_[index];
  const TimePoint last_read_at = node.connection.request_sent_at;
  if (node.answer.quarantine_cause == QuarantineCause::kWaivedForNewServer) {
    return last_read_at + kGuardPollInterval;
  }
  if (node.answer.quarantine_cause == QuarantineCause::kEmpty || node.answer.is_unstored) {
    return last_read_at + kFirstWaitPollInterval;
  }
  // Another client may end this wait (rule 18).
  if (options_.disposability != Disposability::kNotPossible &&
      MayBeWaived(node.answer.quarantine_cause)) {
    return last_read_at + kFirstWaitPollInterval;
  }
  if (AreOwnNodesWitnesses()) return last_read_at + kClusterConfigPollInterval;
  if (node.handshake().durable && !IsSeat(index)) return last_read_at + kDurableRecheckInterval;
  if (ShouldRecordKeyPrefix()) return last_read_at + kPrefixRefreshInterval;
  return kNever;
}

TimePoint Admission::next_timer() const {
  TimePoint next = kNever;
  for (int i = 0; i < node_count(); ++i) {
    if (!MaySendRequestTo(i)) continue;
    const Node& node = nodes_[i];
    const bool awaits_retry =
        !node.connection.is_guard_info_current || !node.connection.config_mismatch.empty();
    if (awaits_retry) next = std::min(next, node.connection.retry_at);
    next = std::min(next, std::max(NextPeriodicReadAt(i), node.connection.retry_at));
    next = std::min(next, opening_policy_.RereadDueAt(node));
  }
  return next;
}

void Admission::WriteRequest(int index, Request request, std::int64_t unix_ms, TimePoint now,
                             ScriptCall& call) const {
  const bool reconfigures = request == Request::kReconfigure;
  call.Key(guard_keys_[index]);
  if (request == Request::kWaive) {
    waiver_.WriteArguments(unix_ms, fingerprint_, call);
    return;
  }
  // admit.lua and open.lua have the same first two arguments.
  call.Argument(nodes_[index].history.server_identity);
  call.Argument(reconfigures ? options_.fingerprint : fingerprint_);
  if (request == Request::kOpen) {
    // This client's clock may be wrong by years, which would use up the range of the counters.
    const std::int64_t latest_ms =
        FloorMs(now + std::chrono::days(1)) + nodes_[index].handshake().clock_offset_ms;
    WriteOpenArguments(index, std::min(unix_ms, latest_ms), call);
  } else {
    WriteAdmitArguments(index, reconfigures, unix_ms, now, call);
  }
}

// Returns how long a node must be quarantined. On a cluster, a master that is cut off may grant
// locks for the cluster-node-timeout, and these must expire too.
//
// Outside a cluster, admit.lua adds the time for which a replaced master may still write, because
// only the node's guard hash shows whether the server has replaced one (F2).
milliseconds Admission::QuarantineLength(int index) const {
  if (!IsSeat(index)) return options_.max_ttl;
  return options_.max_ttl + NodeTimeoutOf(index);
}

void Admission::WriteOpenArguments(int index, std::int64_t unix_ms, ScriptCall& call) const {
  // open.lua sets a lower bound for the node's fencing counters. If that bound may be too low, the
  // node is flagged for as long as a quarantine lasts. Clients do not trust the counters of a
  // flagged node when they compute such a bound for another node.
  const milliseconds may_lack_counters_for =
      opening_policy_.IsCounterFloorCertain(index) ? milliseconds(0) : QuarantineLength(index);
  call.Argument(nodes_[index].history.quarantine_end_text);
  // Lost counters were times by the clients' clocks. open.lua also allows for the node's own clock.
  call.Argument(std::max(opening_policy_.CounterFloor(), unix_ms * 1'000));
  call.Argument(may_lack_counters_for.count());
}

void Admission::WriteAdmitArguments(int index, bool reconfigures, std::int64_t unix_ms,
                                    TimePoint now, ScriptCall& call) const {
  const Node& node = nodes_[index];
  const HandshakeResult& handshake = node.handshake();
  const ServerInfo& info = handshake.info;
  // A server's uptime and persistence prove nothing about data that came from another server. That
  // is possible in a cluster, on a promoted replica, and in any check but the first on a
  // connection, because the data may have been replaced since the handshake.
  const bool may_have_foreign_data =
      IsSeat(index) || node.connection.was_guard_read || !info.promotion_offset.empty();
  const std::int64_t least_uptime_s = LeastUptime(info).count();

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
  if (node.history.quarantine_ends_at <= now)
    arguments.elapsed_quarantine_end = node.history.quarantine_end_text;
  if (reconfigures) arguments.replaced_max_ttl = reconfiguration_.replaced_max_ttl();
  // If a seat's guard had an overlap, version 1.5.0 would start a new master's quarantine again.
  if (!IsSeat(index)) {
    arguments.master_overlap = handshake.overlap;
    arguments.was_overlap_just_read =
        handshake.min_replicas.has_value() && !node.connection.was_guard_read;
  }
  if (info.is_redis_8_or_later()) arguments.has_io_threads = info.io_threads;
  arguments.is_read_only = options_.is_read_only;
  arguments.open_node_quarantine_end = node.history.open_node_quarantine_end;
  SetPreviousServerArguments(node, arguments);
  if (ShouldRecordKeyPrefix()) arguments.key_prefix_entry = PrefixEntry(*options_.key_prefix);
  arguments.may_evict_keys = info.may_evict_keys();
  arguments.trusts_failover = TrustsFailover(index);
  if (info.was_replica() && !node.connection.was_guard_read)
    arguments.replica_uptime_s = least_uptime_s;
  const bool was_admitted = node.connection.was_guard_read && node.history.had_our_fingerprint;
  arguments.may_identity_be_outdated = was_admitted && !node.answer.is_info_hidden_from_scripts;
  AppendAdmitArguments(arguments, call);
}

// --- Answers ------------------------------------------------------------------------------------

void Admission::OnAnswer(int index, ReplyView answer, TimePoint now) {
  const absl::Cleanup update_voters = [this] { UpdateVoters(); };
  Node& node = nodes_[index];
  const Request request = std::exchange(node.connection.pending_request, Request::kNone);
  const bool is_outdated = node.connection.request_sent_at == kLongAgo;
  if (is_outdated) return;
  const std::string_view kind = answer.at(GuardReply::kKind).text();
  if (kind == "MISMATCH" && AdoptStoredAddress(answer.at(GuardReply::kStoredFingerprint).text())) {
    OnNotOpen(index);  // Repeats the request, with the stored address.
    return;
  }
  if (request == Request::kWaive) {
    waiver_.OnAnswer(node, answer);
    node.connection.is_guard_info_current = false;
    return;
  }
  if (kind == "SHUT") {
    // open.lua could not end the quarantine, because the server has restarted or lost its data.
    node.connection.is_guard_info_current = false;
    node.connection.retry_at = now + kGuardPollInterval;
  } else if (kind == "MISMATCH") {
    ReadMismatchAnswer(index, answer, now);
  } else if (kind == "STATE" && IsValidStateAnswer(answer)) {
    // Only admit.lua reports whether the guard has shadows. Another client may have turned them on
    // since then, which changes the configuration's ID (E1).
    if (request == Request::kOpen &&
        answer.at(GuardReply::kConfigId).text() != node.answer.config_id) {
      OnNotOpen(index);
      return;
    }
    if (IsUnstored(answer)) {
      ReadUnstoredAnswer(node, answer, now);
    } else {
      ReadStateAnswer(node, answer, now);
    }
    waiver_.OnGuardRead(node, now);
  } else if (kind == "EMPTY") {
    node.answer.is_unstored = false;
    const QuarantineCause cause = ParseQuarantineCause(answer.at(GuardReply::kEmptyNodeCause));
    if (!waiver_.MayEndQuarantine(now) || cause == QuarantineCause::kForced) {
      OnNoAnswer(index, ProblemOfEmptyNode(index, cause), now);
      return;
    }
    AssumeNeverLocked(node);
  } else {
    OnNoAnswer(index, {Vote::kError, kUnparsableReplyReason}, now);
    return;
  }
  UpdateClusterAgreement();
  UpdateRefusals();
}

// With only one node, the configuration includes the server's address, but clients may reach that
// server under different addresses (rule 15).
bool Admission::AdoptStoredAddress(std::string_view stored) {
  std::string adapted = WithStoredAddress(stored, options_.fingerprint);
  if (adapted == fingerprint_) return false;
  fingerprint_ = std::move(adapted);
  return true;
}

void Admission::ReadMismatchAnswer(int index, ReplyView answer, TimePoint now) {
  const std::string_view stored = answer.at(GuardReply::kStoredFingerprint).text();
  const milliseconds stored_max_ttl = ParseAnswerDuration(answer.at(GuardReply::kStoredMaxTtlMs));
  Node& node = nodes_[index];
  node.history.had_metadata = true;
  node.answer.is_unstored = false;
  node.history.has_shadows =
      true;  // The answer does not say, and queries must not miss evicted keys.
  node.connection.was_guard_read = true;
  node.connection.is_guard_info_current = true;
  node.history.last_mismatch = MismatchText(index, stored);
  node.connection.config_mismatch = node.history.last_mismatch;
  node.history.other_fingerprint = stored;
  node.history.other_max_ttl = std::max(node.history.other_max_ttl, stored_max_ttl);
  node.history.had_our_fingerprint = false;
  node.connection.retry_at = now + kMismatchPollInterval;
}

void Admission::ReadStateAnswer(Node& node, ReplyView answer, TimePoint now) {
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
  node.answer.quarantine_cause = ParseQuarantineCause(answer.at(GuardReply::kQuarantineCause));
  if (node.answer.quarantine_cause == QuarantineCause::kWaivedForNewServer)
    node.history.had_metadata = false;
  if (has_pass) node.history.server_change.clear();
  if (has_pass || node.answer.largest_counter > 0) OnEvidenceOfEarlierLocks();
}

// A read-only client starts no quarantine, so each answer describes one that would start now. The
// client keeps to the first, and trusts what it reads once that time is over.
void Admission::ReadUnstoredAnswer(Node& node, ReplyView answer, TimePoint now) {
  const bool is_forced =
      ParseQuarantineCause(answer.at(GuardReply::kQuarantineCause)) == QuarantineCause::kForced;
  const bool is_newly_forced =
      is_forced && node.answer.quarantine_cause != QuarantineCause::kForced;
  if (!node.answer.is_unstored || is_newly_forced) ReadStateAnswer(node, answer, now);
  node.connection.is_guard_info_current = true;
  node.connection.request_problem = {};
  if (node.answer.pass.empty() && now < node.history.quarantine_ends_at) return;
  ForgetEvidenceOfLoss(node);
  node.answer.pass = kPlaceholderPass;
  node.answer.may_lack_counters = true;
}

void Admission::OnNoAnswer(int index, NodeProblem problem, TimePoint now) {
  const absl::Cleanup update_voters = [this] { UpdateVoters(); };
  Node& node = nodes_[index];
  const Request request = std::exchange(node.connection.pending_request, Request::kNone);
  node.connection.is_guard_info_current = false;
  if (request == Request::kWaive) {
    waiver_.OnError(problem.reason);
    return;
  }
  node.connection.request_problem = std::move(problem);
  node.connection.retry_at = now + kGuardPollInterval;
}

// --- Who may vote -------------------------------------------------------------------------------

void Admission::UpdateRefusals() {
  for (int i = 0; i < node_count(); ++i) {
    Node& node = nodes_[i];
    std::string handshake_refusal = HandshakeRefusal(i);
    node.connection.is_refused_by_handshake = !handshake_refusal.empty();
    if (node.connection.is_refused_by_handshake) {
      reconfiguration_.Remove(i);
      node.connection.refusal = std::move(handshake_refusal);
    } else {
      node.connection.refusal = ConfigRefusal(i);
    }
    node.connection.is_risky = !options_.is_read_only && !Risks(i).empty();
  }
}

// The event handlers call this through an absl::Cleanup, so that the voters stay correct even if a
// handler throws std::bad_alloc.
void Admission::UpdateVoters() {
  has_conflicting_quorum_ = HasConflictingQuorum();
  voters_.reset();
  for (int i = 0; i < node_count(); ++i) {
    if (voting_state(i) == VotingState::kVoting) voters_.set(i);
  }
}

bool Admission::HasConflictingQuorum() const {
  const auto other_fingerprint_of = [](const Node& node) -> std::string_view {
    return node.history.other_fingerprint;
  };
  return std::ranges::any_of(nodes_, [&](const Node& node) {
    const std::string_view fingerprint = other_fingerprint_of(node);
    if (fingerprint.empty()) return false;
    const auto nodes_with_it = std::ranges::count(nodes_, fingerprint, other_fingerprint_of);
    return nodes_with_it >= QuorumInFingerprint(fingerprint);
  });
}

NodeSet Admission::voters_for_extension(TimePoint now) const {
  NodeSet found;
  for (int i = 0; i < node_count(); ++i) {
    const bool is_open = state_apart_from_risks(i) == VotingState::kVoting;
    if (is_open || MayExtendInQuarantine(i, now)) found.set(i);
  }
  return found;
}

// A master that is younger than max_ttl may have loaded a released lock from an old snapshot.
NodeSet Admission::nodes_with_all_writes() const {
  NodeSet found;
  for (int i = 0; i < node_count(); ++i) {
    const VotingState state = state_apart_from_risks(i);
    if (state == VotingState::kVoting) found.set(i);
    if (state != VotingState::kQuarantined || !IsPausedByTrustedFailover(i)) continue;
    if (LeastUptime(nodes_[i].info()) >= options_.max_ttl) found.set(i);
  }
  return found;
}

// A quarantined node may extend the locks that it still has, because only its new grants could be
// wrong. The exception is a node that has replaced a master: the old master does not see the
// extensions, and can grant the same locks until it stops accepting writes. The quarantine ends
// max_ttl after those writes stop, so extensions count once at most max_ttl of it is left (F3).
// After a trusted failover, the old master has stopped (F9).
bool Admission::MayExtendInQuarantine(int index, TimePoint now) const {
  if (state_apart_from_risks(index) != VotingState::kQuarantined) return false;
  if (IsPausedByTrustedFailover(index)) return true;
  return now + options_.max_ttl >= nodes_[index].history.quarantine_ends_at;
}

bool Admission::is_check_complete(int index) const {
  if (StateOfGuard(index) != VotingState::kUnknown) return true;
  if (WaitsForWitnesses()) return witness_state_.is_check_complete;
  if (waits_for_masters_) {
    const auto was_tried = [](const Node& node) {
      return node.is_connected() || node.history.has_first_check_ended;
    };
    return std::ranges::all_of(nodes_, was_tried);
  }
  return nodes_[index].has_request_failed();
}

}  // namespace holdfast::core
