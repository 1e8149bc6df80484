#include "lock/core/admission/admission.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "lock/core/admission/fingerprint.h"

namespace holdfast::core {
namespace {

constexpr char kIdOfUnknownServer[] = "0000000000000000000000000000000000000000";

// Only a read-only client has this problem, because other clients create the guard.
constexpr char kNotSetUpReason[] = "it is new or has lost its data, and is not set up yet";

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

// Records whether a seat's server was restarted or replaced, so that messages can say so.
void RecordSlotServerChange(GuardHistory& history, const HandshakeResult& handshake) {
  if (history.run_id.empty() || history.run_id == handshake.info.run_id) return;
  if (history.server == handshake.server) {
    history.server_change = "its server was restarted and may have lost locks";
  } else {
    history.server_change = "its slot has moved to another server";
  }
}

// Records that the server of a connection that ends may have granted locks. A master that the watch
// has only refused has granted none, so it must not cause a quarantine of its successor (F19).
void RecordService(GuardState& node, bool was_only_refused) {
  GuardHistory& history = node.history;
  if (was_only_refused) {
    const bool has_served_before = history.last_served_identity == history.server_identity;
    if (!has_served_before) history.open_node_quarantine_end.clear();
  } else if (node.is_connected() && !node.info().replica) {
    history.last_served_at = std::max(history.last_served_at, node.connection.connected_at);
    history.last_served_identity = history.server_identity;
  }
}

// Whether clients with the same list of servers and another filter could have a second quorum.
bool MayOtherFilterHaveQuorum(const AdmissionOptions& options) {
  const auto listed = std::ssize(options.nodes) + std::ssize(options.filtered_out);
  return !options.filtered_out.empty() && 2 * options.quorum <= listed;
}

}  // namespace

Admission::Admission(AdmissionOptions options)
    : options_(std::move(options)), nodes_(options_.nodes.size()) {
  if (options_.is_single_cluster) incarnations_seen_ = node_count();
}

// --- Connections --------------------------------------------------------------------------------

void Admission::OnConnected(int index, const HandshakeResult& handshake, TimePoint now) {
  const absl::Cleanup update_voters = [this] { UpdateVoters(); };
  OnDisconnected(index);
  Node& node = nodes_[index];
  if (options_.IsSeat(index)) {
    RecordSlotServerChange(node.history, handshake);
  } else {
    calls_.ChooseKey(index, handshake.needs_one_slot);
    RecordServerChangeAtAddress(index, handshake);
  }
  node.connection.is_up = true;
  node.connection.handshake = handshake;
  node.connection.connected_at = now;
  // If the address has moved to an empty server, its guard will not show that.
  if (RanBesidePreviousServer(node)) waiver_.SuspendUntil(now + options_.max_ttl);
  waiver_.OnConnected(handshake.info, now);

  const std::uint32_t incarnations_before = incarnations_seen_;
  const std::string& run_id = handshake.info.run_id;
  node.history.incarnation = AssignIncarnation(index, run_id);
  // Ending a quarantine needs the fencing counters of enough distinct servers. A new run_id may
  // belong to a restarted server that has already reported its counter as another node. The
  // counters read so far could include that server twice, so all are read again.
  if (incarnations_seen_ > incarnations_before) opening_policy_.RestartCounterReread(now);

  node.history.run_id = run_id;
  node.history.server = handshake.server;
  // A server without a run_id always counts as the same process (see FindRefusal).
  node.history.server_identity = run_id.empty() ? kIdOfUnknownServer : run_id;
  // A server that became a replica and then a master again has the data of another server, but
  // still its own run_id. The replication offset makes it count as a different server.
  if (!handshake.info.promotion_offset.empty()) {
    node.history.server_identity += ":" + handshake.info.promotion_offset;
  }
  UpdateRefusals();
  const auto is_master = [](const Node& each) {
    return each.is_connected() && !each.is_refused_by_handshake();
  };
  if (std::ranges::count_if(nodes_, is_master) >= options_.quorum) waits_for_masters_ = false;
}

// If all nodes are hash slots of one cluster, each counts as a server process of its own, numbered
// by its index, because it has its own vote even if it shares a server.
std::uint32_t Admission::AssignIncarnation(int index, const std::string& run_id) {
  if (options_.is_single_cluster) return index + 1;
  for (const Node& node : nodes_) {
    const GuardHistory& history = node.history;
    if (history.incarnation != 0 && history.run_id == run_id) return history.incarnation;
  }
  ++incarnations_seen_;
  return incarnations_seen_;
}

// If the node's run_id has changed, records when the previous server last answered, so that
// admit.lua can distinguish a restart from a change to another server. A node that is a cluster
// slot needs no such record, because its metadata moves with the slot.
void Admission::RecordServerChangeAtAddress(int index, const HandshakeResult& handshake) {
  GuardHistory& history = nodes_[index].history;
  if (history.run_id == handshake.info.run_id) return;
  if (history.last_served_at > history.previous_server_served_at) {
    history.previous_server_served_at = history.last_served_at;
    history.previous_server_identity = history.last_served_identity;
  }
  const bool is_same_server = history.previous_server_identity.starts_with(handshake.info.run_id);
  if (is_same_server) history.previous_server_served_at = kLongAgo;
  // If another configured node leads to the old or the new server, the locks on that server are not
  // lost, and so the change is not reported as a move.
  const auto leads_to_either_server = [&](const GuardHistory& other) {
    if (&other == &history || other.run_id.empty()) return false;
    return other.run_id == history.run_id || other.run_id == handshake.info.run_id;
  };
  if (std::ranges::any_of(nodes_, leads_to_either_server, &Node::history)) {
    history.previous_server_served_at = kLongAgo;
    history.open_node_quarantine_end.clear();
  }
}

void Admission::OnDisconnected(int index, bool was_only_refused) {
  const absl::Cleanup update_voters = [this] { UpdateVoters(); };
  if (!options_.IsSeat(index)) RecordService(nodes_[index], was_only_refused);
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
  const auto histories = nodes_ | std::views::transform(&Node::history);
  const auto is_true_of_majority = [&](auto predicate) {
    return std::ranges::count_if(histories, predicate) > node_count() / 2;
  };
  const auto has_other_config = [](const GuardHistory& node) {
    return !node.last_mismatch.empty();
  };
  const bool is_refused = is_true_of_majority(has_other_config);
  WitnessState state;
  if (is_refused) {
    const GuardHistory& witness = *std::ranges::find_if(histories, has_other_config);
    state.refusal = witness.last_mismatch;
    state.cause = MismatchCause(witness.other_fingerprint, options_.fingerprint);
  } else {
    state.has_agreed =
        witness_state_.has_agreed || is_true_of_majority(&GuardHistory::had_our_fingerprint);
  }
  const bool were_all_checked =
      std::ranges::all_of(histories, &GuardHistory::has_first_check_ended);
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
  return !node.is_refused_by_handshake() && !WaitsForWitnesses() && !waits_for_masters_;
}

Admission::Request Admission::ChooseRequest(int index, TimePoint now) const {
  const GuardConnection& connection = nodes_[index].connection;
  if (reconfiguration_.IsDueOn(index)) return Request::kReconfigure;
  if (now < connection.retry_at) return Request::kNone;
  if (waiver_.is_due()) return Request::kWaive;
  if (!nodes_[index].has_usable_guard_info()) return Request::kAdmit;
  if (connection.has_new_eviction_policy) return Request::kAdmit;
  const TimePoint reread_started_at = opening_policy_.counter_reread_started_at();
  if (connection.request_sent_at < reread_started_at) return Request::kAdmit;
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
  const QuarantineCause cause = node.answer.quarantine_cause;
  if (cause == QuarantineCause::kWaivedForNewServer) return last_read_at + kGuardPollInterval;
  if (cause == QuarantineCause::kEmpty || node.answer.is_unstored) {
    return last_read_at + kFirstWaitPollInterval;
  }
  // Another client may end this wait (rule 18).
  if (options_.disposability != Disposability::kNotPossible && MayBeWaived(cause)) {
    return last_read_at + kFirstWaitPollInterval;
  }
  if (AreOwnNodesWitnesses()) return last_read_at + kClusterConfigPollInterval;
  if (node.handshake().durable && !options_.IsSeat(index)) {
    return last_read_at + kDurableRecheckInterval;
  }
  if (options_.records_key_prefix()) return last_read_at + kPrefixRefreshInterval;
  return kNever;
}

TimePoint Admission::next_timer() const {
  TimePoint next = kNever;
  for (int i = 0; i < node_count(); ++i) {
    if (!MaySendRequestTo(i)) continue;
    const GuardConnection& connection = nodes_[i].connection;
    const bool awaits_retry =
        !connection.is_guard_info_current || !connection.config_mismatch.empty();
    if (awaits_retry) next = std::min(next, connection.retry_at);
    next = std::min(next, std::max(NextPeriodicReadAt(i), connection.retry_at));
    next = std::min(next, opening_policy_.RereadDueAt(nodes_[i]));
  }
  return next;
}

void Admission::WriteRequest(int index, Request request, std::int64_t unix_ms, TimePoint now,
                             ScriptCall& call) const {
  call.Key(guard_key(index));
  if (request == Request::kWaive) {
    waiver_.WriteArguments(unix_ms, fingerprint(), call);
  } else if (request == Request::kOpen) {
    calls_.WriteOpenArguments(index, unix_ms, now, call);
  } else {
    const bool reconfigures = request == Request::kReconfigure;
    calls_.WriteAdmitArguments(index, reconfigures, unix_ms, now, call);
  }
}

// --- Answers ------------------------------------------------------------------------------------

void Admission::OnAnswer(int index, ReplyView answer, TimePoint now) {
  const absl::Cleanup update_voters = [this] { UpdateVoters(); };
  Node& node = nodes_[index];
  const Request request = std::exchange(node.connection.pending_request, Request::kNone);
  const bool is_outdated = node.connection.request_sent_at == kLongAgo;
  if (is_outdated) return;
  const std::string_view kind = answer.at(GuardReply::kKind).text();
  if (kind == "MISMATCH" &&
      calls_.AdoptStoredAddress(answer.at(GuardReply::kStoredFingerprint).text())) {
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
    calls_.ReadMismatchAnswer(index, answer, now);
  } else if (kind == "STATE" && IsValidStateAnswer(answer)) {
    // Only admit.lua reports whether the guard has shadows. Another client may have turned them on
    // since then, which changes the configuration's ID (E1).
    if (request == Request::kOpen &&
        answer.at(GuardReply::kConfigId).text() != node.answer.config_id) {
      OnNotOpen(index);
      return;
    }
    calls_.ReadStateAnswer(index, answer, now);
    waiver_.OnGuardRead(node, now);
  } else if (kind == "EMPTY") {
    node.answer.is_unstored = false;
    const QuarantineCause cause = ParseQuarantineCause(answer.at(GuardReply::kEmptyNodeCause));
    node.answer.is_forced_while_empty = cause == QuarantineCause::kForced;
    if (!waiver_.MayEndQuarantine(now) || node.answer.is_forced_while_empty) {
      OnNoAnswer(index, {Vote::kQuarantined, kNotSetUpReason, NodeCause::kNotSetUp}, now);
      return;
    }
    calls_.AssumeNeverLocked(index);
  } else {
    OnNoAnswer(index, {Vote::kError, kUnparsableReplyReason}, now);
    return;
  }
  UpdateClusterAgreement();
  UpdateRefusals();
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
    node.connection.refusal = FindRefusal(i);
    if (node.is_refused_by_handshake()) reconfiguration_.Remove(i);
    node.connection.is_risky = !options_.is_read_only && !Risks(i).empty();
  }
}

GuardRefusal Admission::FindRefusal(int index) const {
  const Node& node = nodes_[index];
  if (!node.is_connected()) return GuardRefusal::kNone;
  if (node.info().replica) return GuardRefusal::kReplica;
  if (node.history.run_id.empty()) {
    // Without a run_id, a restart or failover is noticed only if the guard is lost. A user may
    // accept that of a single server. Among several, one server could also vote under two names.
    const bool is_accepted =
        IsAcknowledged(WarningKind::kHiddenFailOver, options_.acknowledged_warnings);
    if (!is_accepted || !IsOnlyServer(index)) return GuardRefusal::kNoRunId;
  }
  if (options_.IsSeat(index) && !node.info().cluster) return GuardRefusal::kNotInCluster;
  if (!options_.IsSeat(index) && node.info().cluster) return GuardRefusal::kInCluster;
  // Each voting slot of a single cluster has its own vote, even if several are on one server.
  const bool has_own_vote = options_.is_single_cluster || FirstNodeOnServer(index) == index;
  if (!has_own_vote) return GuardRefusal::kSameServer;
  const bool is_mismatch = is_refused_by_witnesses() || !node.connection.config_mismatch.empty();
  return is_mismatch ? GuardRefusal::kOtherConfiguration : GuardRefusal::kNone;
}

int Admission::FirstNodeOnServer(int index) const {
  const std::string& run_id = nodes_[index].history.run_id;
  for (int other = 0; other < index; ++other) {
    if (nodes_[other].is_connected() && nodes_[other].history.run_id == run_id) return other;
  }
  return index;
}

std::vector<WarningKind> Admission::Risks(int index) const {
  const Node& node = nodes_[index];
  if (!node.is_connected()) return {};
  std::vector<WarningKind> risks;
  const auto add = [&](WarningKind risk) {
    if (!IsAcknowledged(risk, options_.acknowledged_warnings)) risks.push_back(risk);
  };
  if (node.answer.is_behind_hiding_proxy) add(WarningKind::kHiddenFailOver);
  if (node.handshake().master_addresses.size() > 1) add(WarningKind::kSeveralMasters);
  if (MayOtherFilterHaveQuorum(options_)) add(WarningKind::kNodeFilter);
  return risks;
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
  const auto histories = nodes_ | std::views::transform(&Node::history);
  const auto fingerprints = histories | std::views::transform(&GuardHistory::other_fingerprint);
  return std::ranges::any_of(fingerprints, [&](const std::string& fingerprint) {
    if (fingerprint.empty()) return false;
    return std::ranges::count(fingerprints, fingerprint) >= QuorumInFingerprint(fingerprint);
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
    if (state != VotingState::kQuarantined || !nodes_[i].is_paused_by_trusted_failover()) continue;
    if (nodes_[i].least_uptime() >= options_.max_ttl) found.set(i);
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
  if (nodes_[index].is_paused_by_trusted_failover()) return true;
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
  return options_.IsSeat(index) ? "" : options_.nodes[index];
}

}  // namespace holdfast::core
