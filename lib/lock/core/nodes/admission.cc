#include "lock/core/nodes/admission.h"

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/text.h"
#include "lock/core/nodes/fingerprint.h"
#include "lock/core/nodes/handshake.h"
#include "lock/core/nodes/prefixes.h"
#include "lock/core/scripts/scripts.h"

namespace holdfast::core {
namespace {

// How often the guard of a node with another configuration is read again.
constexpr milliseconds kRefusedAgain{5'000};

// How often the guards of the witnesses are read, to notice a new configuration.
constexpr milliseconds kWitnessesAgain{5'000};

// How often the guard of a node is read while init may shorten its quarantine.
constexpr milliseconds kProvenAgain{1'000};

// How often a durable node is admitted again, so that its guard records a new replica.
constexpr milliseconds kDurableAgain{60'000};

// How often a node is admitted again, so that the client's key prefix stays listed.
constexpr std::chrono::hours kPrefixAgain{1};

// 11 days. Longer times are invalid, and could cause overflows.
constexpr std::int64_t kLongestLeaseMs = 1'000'000'000;

// A client that does not set nodes up polls an empty node until another client has written the
// guard. A node that is marked as new is "unused", and votes.
constexpr std::string_view kUnusedCause = "unused";

// The position of `proven` in the answer of admit.lua.
constexpr std::size_t kProvenField = 11;

}  // namespace

Admission::Admission(AdmissionOptions options)
    : options_(std::move(options)), nodes_(options_.nodes.size()) {
  for (int i = 0; i < count(); ++i) {
    guard_keys_.push_back(GuardKeyOf(IsSeat(i) ? options_.tags[i] : ""));
  }
  if (options_.one_cluster) incarnations_seen_ = count();
}

void Admission::OnConnected(int index, const HandshakeResult& handshake, TimePoint now) {
  const absl::Cleanup after_all = [this] { UpdateVoters(); };
  OnDisconnected(index);
  Node& node = nodes_[index];
  if (IsSeat(index)) RecordChange(node, handshake);
  if (!IsSeat(index)) guard_keys_[index] = GuardKeyOf(handshake.one_slot ? kOneSlotTag : "");
  if (!IsSeat(index)) RecordMove(index, handshake, now);
  node.connected = true;
  node.handshake = handshake;
  node.connected_at = now;
  const std::uint32_t known = incarnations_seen_;
  node.incarnation = IncarnationOf(index, handshake.info.run_id);
  // Earlier answers of other nodes may have come from this server, so the survey starts again.
  if (incarnations_seen_ > known) survey_.Restart(now);
  node.run_id = handshake.info.run_id;
  node.server = handshake.server;
  node.identity = node.run_id;
  // A server that became a replica and then a master again has the data of another server, but its
  // own run_id.
  if (!handshake.info.promoted.empty()) node.identity += ":" + handshake.info.promoted;
  UpdateRefusals();
}

// Seats of one cluster count separately, even if they are on one server.
std::uint32_t Admission::IncarnationOf(int index, const std::string& run_id) {
  if (options_.one_cluster) return index + 1;
  for (const Node& node : nodes_) {
    if (node.incarnation != 0 && node.run_id == run_id) return node.incarnation;
  }
  return ++incarnations_seen_;
}

void Admission::RecordChange(Node& node, const HandshakeResult& handshake) {
  if (node.run_id.empty() || node.run_id == handshake.info.run_id) return;
  node.change = node.server == handshake.server ? "its server was started again, and may lack locks"
                                                : "its slot is with another server than before";
}

// Notes when the address last led to another server. The admit script decides whether that was a
// restart. A seat needs no such note, because its guard moves with its slot.
void Admission::RecordMove(int index, const HandshakeResult& handshake, TimePoint now) {
  Node& node = nodes_[index];
  if (node.run_id != handshake.info.run_id) {
    node.elsewhere = std::max(node.elsewhere, node.heard);
    // What a server has done under another of this client's addresses is not lost.
    const auto has_either = [&](const Node& other) {
      return &other != &node && !other.run_id.empty() &&
             (other.run_id == node.run_id || other.run_id == handshake.info.run_id);
    };
    if (std::ranges::any_of(nodes_, has_either)) {
      node.elsewhere = kLongAgo;
      node.seen_till.clear();
    }
  }
  if (!handshake.info.replica) node.heard = now;
}

void Admission::OnDisconnected(int index) {
  const absl::Cleanup after_all = [this] { UpdateVoters(); };
  Node forgotten;
  forgotten.run_id = std::move(nodes_[index].run_id);
  forgotten.incarnation = nodes_[index].incarnation;
  forgotten.server = std::move(nodes_[index].server);
  forgotten.change = std::move(nodes_[index].change);
  forgotten.had_guard = nodes_[index].had_guard;
  forgotten.seen = nodes_[index].seen;
  forgotten.seen_till = std::move(nodes_[index].seen_till);
  forgotten.heard = nodes_[index].heard;
  forgotten.elsewhere = nodes_[index].elsewhere;
  forgotten.till_text = std::move(nodes_[index].till_text);
  forgotten.till = nodes_[index].till;
  forgotten.tried = nodes_[index].tried;
  forgotten.agreed = nodes_[index].agreed;
  forgotten.differed = std::move(nodes_[index].differed);
  forgotten.installed = std::move(nodes_[index].installed);
  forgotten.installed_ttl = nodes_[index].installed_ttl;
  nodes_[index] = std::move(forgotten);
  UpdateRefusals();
}

void Admission::OnNotOpen(int index) {
  const absl::Cleanup after_all = [this] { UpdateVoters(); };
  Node& node = nodes_[index];
  node.known = false;
  node.had_guard = true;
  // The answer to a request that is under way may be from before this change, so it is ignored.
  node.sent = kLongAgo;
}

void Admission::OnTried(int index) {
  nodes_[index].tried = true;
  CountWitnesses();
}

// Only one configuration can have a majority of witnesses. A disconnected witness keeps its last
// answer, and an agreement stays valid until most witnesses disagree.
void Admission::CountWitnesses() {
  if (!HasWitnesses()) return;
  const auto enough = [&](auto is) {
    return std::count_if(nodes_.begin(), nodes_.end(), is) > count() / 2;
  };
  const auto differs = [](const Node& node) { return !node.differed.empty(); };
  WitnessState state;
  if (enough(differs)) {
    const Node& witness = *std::find_if(nodes_.begin(), nodes_.end(), differs);
    state.refusal = witness.differed;
    state.cause = MismatchCause(witness.installed, options_.fingerprint);
  } else {
    state.agreed = witnesses_.agreed || enough([](const Node& node) { return node.agreed; });
  }
  const bool all_tried =
      std::all_of(nodes_.begin(), nodes_.end(), [](const Node& node) { return node.tried; });
  state.tried = witnesses_.tried || state.agreed || !state.refusal.empty() || all_tried;
  witnesses_ = std::move(state);
}

void Admission::SetWitnesses(const WitnessState& witnesses) {
  const absl::Cleanup after_all = [this] { UpdateVoters(); };
  const bool newly_agreed = witnesses.agreed && !witnesses_.agreed;
  witnesses_ = witnesses;
  for (int i = 0; newly_agreed && i < count(); ++i) {
    nodes_[i].known = false;
    nodes_[i].sent = nodes_[i].retry_at = kLongAgo;
    nodes_[i].problem = {};
  }
  if (WaitsForWitnesses()) {
    for (Node& node : nodes_) node.install = false;
  }
  UpdateRefusals();
}

void Admission::Install() {
  replaced_ttl_ = milliseconds(0);
  for (const Node& node : nodes_) {
    if (rivals_) replaced_ttl_ = std::max(replaced_ttl_, node.installed_ttl);
  }
  for (Node& node : nodes_) {
    node.install = node.connected && !node.barred && !WaitsForWitnesses();
  }
}

bool Admission::installing() const {
  for (const Node& node : nodes_) {
    if (node.install || node.request == Request::kInstall) return true;
  }
  return false;
}

Admission::Request Admission::Next(int index, TimePoint now) {
  survey_.StartIfDue(now);
  Node& node = nodes_[index];
  if (!node.connected || node.pending() || GetsNoRequest(index)) return Request::kNone;
  const Request request = Choose(index, now);
  if (request == Request::kNone) return request;
  node.install = false;
  node.request = request;
  node.sent = now;
  return request;
}

Admission::Request Admission::Choose(int index, TimePoint now) const {
  const Node& node = nodes_[index];
  if (node.install) return Request::kInstall;
  if (now < node.retry_at) return Request::kNone;
  if (!node.known || !node.refusal.empty() || node.sent < survey_.started()) return Request::kAdmit;
  if (survey_.IsToBeOpened(index)) return Request::kOpen;
  return now >= ReadAgainAt(index) ? Request::kAdmit : Request::kNone;
}

// Returns when a guard is read again although no change is known. Witnesses need that, because
// there may be no locks on them whose errors would show a new configuration.
TimePoint Admission::ReadAgainAt(int index) const {
  const Node& node = nodes_[index];
  if (node.cause == kUnusedCause) return node.sent + kGuardPoll;
  if (node.has_proof) return node.sent + kProvenAgain;
  if (HasWitnesses()) return node.sent + kWitnessesAgain;
  if (node.handshake.durable && !IsSeat(index)) return node.sent + kDurableAgain;
  return RecordsPrefix() ? node.sent + kPrefixAgain : kNever;
}

void Admission::Write(int index, Request request, std::int64_t unix_ms, TimePoint now,
                      ScriptCall& call) const {
  const Node& node = nodes_[index];
  call.Key(guard_keys_[index]);
  call.Argument(node.identity);
  call.Argument(request == Request::kInstall ? options_.fingerprint : fingerprint_);
  if (request != Request::kOpen) {
    return WriteAdmit(index, request == Request::kInstall, unix_ms, now, call);
  }
  call.Argument(node.till_text);
  call.Argument(survey_.Floor());
  call.Argument(survey_.EnoughGrown(index) ? 0 : QuarantineOf(index).count());
}

// Returns how long a node must be quarantined. The admit script adds the overlap of a master with
// replicas (F2), because only the guard shows whether the server has replaced one. On a cluster, a
// master that is cut off may grant locks for the cluster-node-timeout, and these must have expired,
// too. If the server and the options have different timeouts, the longer one is used, which can
// only cost time.
milliseconds Admission::QuarantineOf(int index) const {
  if (!IsSeat(index)) return options_.max_ttl;
  const milliseconds timeout =
      std::max(options_.cluster_node_timeout, nodes_[index].handshake.cluster_node_timeout);
  return options_.max_ttl + (timeout.count() > 0 ? timeout : kDefaultNodeTimeout);
}

void Admission::WriteAdmit(int index, bool install, std::int64_t unix_ms, TimePoint now,
                           ScriptCall& call) const {
  const Node& node = nodes_[index];
  // The uptime and the persistence of a server say nothing if its data came from elsewhere. This is
  // so for a server of a cluster, for a master that was a replica, and for a server whose guard has
  // been replaced since it was read.
  const bool replaced = IsSeat(index) || node.read || !node.handshake.info.promoted.empty();
  // A server whose clock was set back was ahead when it loaded its data, and took locks for
  // expired.
  const bool trust = options_.trust_persistence && node.handshake.durable && !replaced &&
                     !node.handshake.info.started_later;
  const bool wiped = node.had_guard || node.handshake.info.flushed || node.handshake.info.evicted;
  call.Argument(QuarantineOf(index).count());
  // A server reports whole seconds, which can be up to a second more than its real uptime.
  const std::int64_t uptime_s = std::max<std::int64_t>(node.handshake.info.uptime_s - 1, 0);
  call.Argument(replaced ? 0 : uptime_s);
  call.Argument(trust ? 1 : 0);
  call.Argument(options_.new_installation ? 1 : 0);
  call.Argument(wiped ? 1 : 0);
  call.Argument(install ? 1 : 0);
  // The persistence may have been changed since the handshake. Then a newer client has noted it.
  call.Argument(node.read ? "" : node.handshake.durable ? "1" : "0");
  call.Argument(node.seen);
  call.Argument(unix_ms);
  call.Argument(node.till <= now ? std::string_view(node.till_text) : std::string_view());
  call.Argument(install ? replaced_ttl_.count() : 0);
  call.Argument(node.handshake.overlap.count());
  call.Argument(node.handshake.min_replicas && !node.read ? 1 : 0);
  const ServerInfo& info = node.handshake.info;
  call.Argument(!info.is_redis_8_or_later() ? "" : info.io_threads ? "1" : "0");
  call.Argument(options_.sets_up ? 0 : 1);
  WriteHistory(index, call);
  call.Argument(RecordsPrefix() ? PrefixEntry(*options_.key_prefix) : "");
}

// The times are rounded so that a restart does not look like a move of the address.
void Admission::WriteHistory(int index, ScriptCall& call) const {
  const Node& node = nodes_[index];
  call.Argument(node.seen_till);
  if (node.elsewhere == kLongAgo) {
    call.Argument("");
    return call.Argument(0);
  }
  const milliseconds ago = std::chrono::ceil<milliseconds>(node.connected_at - node.elsewhere);
  call.Argument(node.handshake.unix_ms - ago.count());
  call.Argument(std::chrono::seconds(node.handshake.info.uptime_s - 1) > ago ? 1 : 0);
}

void Admission::OnAnswer(int index, ReplyView answer, TimePoint now) {
  const absl::Cleanup after_all = [this] { UpdateVoters(); };
  Node& node = nodes_[index];
  node.request = Request::kNone;
  if (node.sent == kLongAgo) return;  // The request is outdated.
  const std::string_view kind = answer.at(0).text();
  if (kind == "SHUT") {
    // The guard changed or disappeared while the node was being opened.
    node.known = false;
    node.retry_at = now + kGuardPoll;
  } else if (kind == "MISMATCH") {
    std::string adapted = WithStoredAddress(answer.at(1).text(), options_.fingerprint);
    if (adapted != fingerprint_) {
      fingerprint_ = std::move(adapted);
      return OnNotOpen(index);  // Rule 15: the admission starts again.
    }
    node.known = node.read = node.had_guard = true;
    node.other_setup = node.differed = MismatchOf(index, answer.at(1).text());
    node.installed = answer.at(1).text();
    const std::int64_t ttl_ms =
        std::clamp<std::int64_t>(answer.at(2).integer(), 0, kLongestLeaseMs);
    node.installed_ttl = std::max(node.installed_ttl, milliseconds(ttl_ms));
    node.agreed = false;
    node.retry_at = now + kRefusedAgain;
  } else if (kind == "STATE" && answer.size() >= 9 && IsCounter(answer.at(3).integer())) {
    Read(node, answer, now);
  } else if (kind == "EMPTY") {
    return OnNoAnswer(index, NotSetUp(index, answer.at(1).text()), now);
  } else {
    return OnNoAnswer(index, {Vote::kError, kUnknownAnswer}, now);
  }
  CountWitnesses();
  UpdateRefusals();
}

void Admission::Read(Node& node, ReplyView answer, TimePoint now) {
  node.known = node.read = node.had_guard = true;
  node.retry_at = kLongAgo;
  node.other_setup.clear();
  node.differed.clear();
  node.installed.clear();
  node.installed_ttl = milliseconds(0);
  node.agreed = true;
  node.problem = {};
  node.pass = answer.at(1).text();
  const std::int64_t left = std::clamp<std::int64_t>(answer.at(2).integer(), 0, kLongestLeaseMs);
  // A quarantine that is over stays over. When the guard is read again for a survey, the quarantine
  // must not seem to end only now.
  const bool was_over = node.over && node.till_text == answer.at(7).text();
  node.over = left == 0;
  // If the guard is read again during the quarantine, a client whose wall clock is slow must not
  // start to wait again.
  const bool waits = now < node.till && node.till_text == answer.at(7).text();
  const TimePoint till = now + milliseconds(left);
  if (!was_over || !node.over) node.till = waits ? std::min(node.till, till) : till;
  node.largest_counter = answer.at(3).integer();
  // The script has dealt with what the client saw before, so that must not shut the node again.
  node.seen = node.largest_counter;
  node.seen_till = node.pass.empty() ? std::string_view() : answer.at(7).text();
  node.elsewhere = kLongAgo;
  if (answer.size() > 9) node.hides_info = answer.at(9).text() != node.run_id;
  if (answer.size() > 10 && options_.key_prefix) {
    node.other_prefixes = OtherPrefixes(answer.at(10).text(), *options_.key_prefix);
  }
  node.has_proof = answer.at(kProvenField).text() == "1";
  node.young = answer.at(4).text() == "1";
  node.config = answer.at(6).text();
  node.till_text = answer.at(7).text();
  node.cause = answer.at(8).text();
  if (node.cause == kUnusedCause) node.had_guard = false;
  if (!node.pass.empty()) node.change.clear();
  if (!node.pass.empty() || node.largest_counter > 0) OnEarlierUse();
}

void Admission::OnNoAnswer(int index, NodeProblem problem, TimePoint now) {
  const absl::Cleanup after_all = [this] { UpdateVoters(); };
  Node& node = nodes_[index];
  node.request = Request::kNone;
  node.known = false;  // Earlier answers do not count any more.
  node.problem = std::move(problem);
  node.retry_at = now + kGuardPoll;
}

void Admission::UpdateRefusals() {
  for (int i = 0; i < count(); ++i) {
    std::string bar = BarOf(i);
    nodes_[i].barred = !bar.empty();
    if (nodes_[i].barred) nodes_[i].install = false;
    nodes_[i].refusal = nodes_[i].barred ? std::move(bar) : RefusalOf(i);
  }
}

// This also runs if the function before it ended with std::bad_alloc.
void Admission::UpdateVoters() {
  rivals_ = HasRivals();
  voters_.reset();
  for (int i = 0; i < count(); ++i) {
    if (standing(i) == Standing::kVoting) voters_.set(i);
  }
}

// Whether so many nodes have the same other configuration that its clients need no further node.
bool Admission::HasRivals() const {
  return std::any_of(nodes_.begin(), nodes_.end(), [&](const Node& node) {
    if (node.installed.empty()) return false;
    const auto has_it = [&](const Node& other) { return other.installed == node.installed; };
    return std::count_if(nodes_.begin(), nodes_.end(), has_it) >= QuorumOf(node.installed);
  });
}

// A node that its handshake bars gets no request. A node with another configuration still gets
// them.
bool Admission::GetsNoRequest(int index) const {
  return nodes_[index].barred || WaitsForWitnesses();
}

TimePoint Admission::next_timer() const {
  TimePoint next = kNever;
  for (int i = 0; i < count(); ++i) {
    const Node& node = nodes_[i];
    if (!node.connected || node.pending() || GetsNoRequest(i)) continue;
    if (!node.known || !node.other_setup.empty()) next = std::min(next, node.retry_at);
    next = std::min(next, std::max(ReadAgainAt(i), node.retry_at));
    next = std::min(next, survey_.DueAt(node));
  }
  return next;
}

NodeSet Admission::extenders(TimePoint now) const {
  NodeSet found = voters_;
  for (int i = 0; i < count(); ++i) {
    if (MayExtend(i, now)) found.set(i);
  }
  return found;
}

// A quarantined node may extend the locks that it still has, because only its new grants could be
// wrong. But while the previous master may still be writing, it may grant locks that have expired
// there, even if they were extended on the new server (F3). That is the time by which a quarantine
// exceeds max_ttl.
bool Admission::MayExtend(int index, TimePoint now) const {
  if (standing(index) != Standing::kQuarantined) return false;
  return now + options_.max_ttl >= nodes_[index].till;
}

bool Admission::settled(int index) const {
  const Node& node = nodes_[index];
  if (standing(index) != Standing::kUnknown) return true;
  return WaitsForWitnesses() ? witnesses_.tried : !node.problem.reason.empty();
}

}  // namespace holdfast::core
