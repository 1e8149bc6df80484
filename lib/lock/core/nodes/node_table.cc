#include "lock/core/nodes/node_table.h"

#include <algorithm>

#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "base/assert.h"
#include "lock/core/connections/refusals.h"
#include "lock/core/messages/node_warnings.h"
#include "lock/core/messages/usual_remedies.h"
#include "redis/core/errors.h"
#include "scripts/scripts.h"

namespace holdfast::core {
namespace {

using VotingState = Admission::VotingState;

// Set in the tag of a guard's script that is sent by EVAL rather than EVALSHA. The rest of the tag
// is kWatchTag, or kFirstGuardRequestTag plus the Admission::Request.
constexpr Tag kWithScriptTextBit = 16;
constexpr Tag kWatchTag = kFirstGuardRequestTag + kWithScriptTextBit - 1;

// The start of the name of the Pub/Sub channel on which a node notifies one client.
constexpr char kChannelPrefix[] = "holdfast:to:";
// How often a subscription that does not work is tried again.
constexpr milliseconds kResubscribeInterval{5'000};

std::int64_t MicrosOf(TimePoint time) { return time.time_since_epoch().count() / 1'000; }

const Script& ScriptOf(Admission::Request request) {
  if (request == Admission::Request::kOpen) return kOpenScript;
  return request == Admission::Request::kWaive ? kWaiveScript : kAdmitScript;
}

}  // namespace

std::string SubscriberText(std::uint64_t subscriber) {
  return absl::StrCat(absl::Hex(subscriber, absl::kZeroPad16));
}

NodeTable::NodeTable(Context& context, Transport& transport, TimePoint now)
    : context_(context),
      transport_(transport),
      admission_(context.options.admission),
      startup_gate_(context, now),
      nodes_(context.node_count()),
      watches_(nodes_.size()),
      backlogs_(nodes_.size()) {}

// To callers, an excluded seat is down and refuses the client, whatever its connection does.
void NodeTable::OnExclusionChanged(int node, const std::optional<Exclusion>& exclusion,
                                   TimePoint now) {
  admission_.SetExclusion(node, exclusion);
  SetProblem(node, {Vote::kDown, kStillConnecting});
  if (!exclusion) return;
  reporter_.OnExcluded(node, *exclusion);
  expected_back_.reset(node);
  StopAwaitingReconnect(node);
  ReportStateChange(node, now);
  RecordFirstCheck(node, now);
}

void NodeTable::SetProblem(int node, NodeProblem problem) {
  if (admission_.exclusion(node)) {
    admission_.OnExcludedSeatUnreachable(node, std::move(problem.reason));
  } else {
    reporter_.SetProblem(node, std::move(problem));
  }
}

void NodeTable::OnReady(int node, const HandshakeResult& handshake, TimePoint now) {
  if (admission_.exclusion(node)) {
    admission_.OnConnected(node, handshake, now);
    return;
  }
  // Several processes may have been restored from one VM snapshot, and must not share random
  // values. So each connection gets new random bytes, and a new ID in the node's queues (rule 11).
  context_.randomness.Discard();
  if (has_subscribed()) {
    SetSubscriberId(nodes_[node], context_.Random());
    transport_.Listen(node, nodes_[node].channel);
  }
  connected_.set(node);
  expected_back_.set(node);
  nodes_lacking_command_.reset(node);
  nodes_needing_one_slot_.SetMembership(NodeSet().set(node), handshake.needs_one_slot);
  nodes_denying_exists_.SetMembership(NodeSet().set(node), handshake.denies_exists);
  // In a process restored from a VM snapshot, the boot clock may have missed some time, so the
  // node's last vote seems more recent than it was. A restarted server would then seem to have been
  // running already at that vote, and be mistaken for a different server. The missed time is
  // measured by both our wall clock and the node's, because either may have been set.
  const std::int64_t wall_offset_ms = context_.wall_clock.UnixMicros() / 1'000 - FloorMs(now);
  const milliseconds missed(std::min(wall_offset_ms - nodes_[node].wall_offset_ms,
                                     handshake.clock_offset_ms - nodes_[node].clock_offset_ms));
  if (missed > std::chrono::seconds(1)) admission_.OnClientClockPaused(node, missed);
  nodes_[node].wall_offset_ms = wall_offset_ms;
  nodes_[node].clock_offset_ms = handshake.clock_offset_ms;
  nodes_[node].precise_clock_offset_us.reset();
  backlogs_.OnConnected(node);
  admission_.OnConnected(node, handshake, now);
  watches_[node] = ReplicaWatch(handshake, context_.options.admission);
  AdoptWatchState(node);
}

void NodeTable::OnDown(int node, NodeProblem problem, TimePoint now) {
  // A node whose verdict is being renewed has been a voter until just now.
  const bool awaits_verdict = reconnecting_.test(node) && watches_[node].is_renewing();
  StopAwaitingReconnect(node);
  const bool was_voter = admission_.voters().test(node) || awaits_verdict;
  if (problem.reconnects && startup_gate_.is_open() && was_voter) AwaitReconnect(node, now);
  connected_.reset(node);
  // If something other than Redis answers, the node is refused. An address that has led to Redis
  // before is exempt, because it may soon do so again.
  if (!expected_back_.test(node) && problem.cause == NodeCause::kNotRedis) {
    problem.vote = Vote::kRefused;
  }
  SetProblem(node, WithUsualRemedies(std::move(problem), style()));
  admission_.OnDisconnected(node, watches_[node].has_only_refused());
  watches_[node] = ReplicaWatch();
  AdoptWatchState(node);
  RecordFirstCheck(node, now);
  AdvanceAdmission(node, now);
}

void NodeTable::AwaitReconnect(int node, TimePoint now) {
  reconnecting_.set(node);
  context_.SetTimer(Timer::kReconnectTimeout, node, now + context_.max_connect_wait());
}

// Waiting requests are reconsidered even if the reconnecting node is not `node`, because any node
// that comes or goes may decide whether they still need to wait.
void NodeTable::StopAwaitingReconnect(int node) {
  if (reconnecting_.any()) has_connection_progress_ = true;
  if (!reconnecting_.test(node)) return;
  reconnecting_.reset(node);
  context_.ClearTimer(Timer::kReconnectTimeout, node);
}

// Tests restart or flush such a server, and then expect the next call to succeed.
void NodeTable::AwaitDisposableServer(TimePoint now) {
  if (!admission_.is_disposable() || !startup_gate_.is_open() || reconnecting_.any()) return;
  constexpr int kOnlyNode = 0;
  if (connected_.test(kOnlyNode) && admission_.is_check_complete(kOnlyNode)) return;
  AwaitReconnect(kOnlyNode, now);
  ShortenBackoff(kOnlyNode, now + context_.max_connect_wait());
}

void NodeTable::OnReconnectTimer(int node, TimePoint now) {
  StopAwaitingReconnect(node);
  ReportStateChange(node, now);
}

void NodeTable::OnNotOpen(int node, TimePoint now) {
  admission_.OnNotOpen(node);
  AdvanceAdmission(node, now);
}

void NodeTable::OnEvictionPolicyChanged(int node, std::string policy, TimePoint now) {
  const std::string old_warning = WarningText(admission_, node);
  admission_.OnEvictionPolicyChanged(node, std::move(policy));
  SendGuardRequests(now);
  reporter_.WarnIfChanged(node, old_warning);
}

void NodeTable::AdvanceAdmission(int node, TimePoint now) {
  Assert((admission_.voters() - connected_).none(), "voters are connected");
  SendGuardRequests(now);
  for (int i = 0; i < context_.node_count(); ++i) {
    // Other nodes are not reported as down here, because they may still be making their first
    // attempt to connect.
    if (i == node || admission_.voting_state(i) != VotingState::kDown) ReportStateChange(i, now);
  }
  if (admission_.is_check_complete(node)) {
    admission_.OnFirstCheckEnded(node);
    if (!admission_.is_leaving_quarantine(node)) RecordFirstCheck(node, now);
  }
  RecordCompletedChecks(now);
  FinishReconfigureIfDone(now);
}

void NodeTable::SetWitnesses(const WitnessState& witness_state, TimePoint now) {
  admission_.SetWitnesses(witness_state);
  SendGuardRequests(now);
  for (int node = 0; node < context_.node_count(); ++node) {
    if (admission_.voting_state(node) != VotingState::kDown) ReportStateChange(node, now);
  }
  RecordCompletedChecks(now);
  FinishReconfigureIfDone(now);
}

void NodeTable::SendGuardRequests(TimePoint now) {
  TimePoint next_check_at = kNever;
  for (int node = 0; node < context_.node_count(); ++node) {
    if (admission_.MayUseGuard(node)) {
      ReplicaWatch& watch = watches_[node];
      if (now >= watch.due_at()) {
        watch.StartCheck(now);
        SendWatchCheck(node, /*with_text=*/false, now);
      }
      next_check_at = std::min(next_check_at, watch.due_at());
    }
    const Admission::Request request = admission_.TakeNextRequest(node, now);
    if (request == Admission::Request::kNone) continue;
    SendGuardRequest(node, request, /*with_text=*/false, now);
  }
  context_.SetTimer(Timer::kAdmission, 0, std::min(next_check_at, admission_.next_timer()));
}

void NodeTable::SendWatchCheck(int node, bool with_text, TimePoint now) {
  ScriptCall call(kWatchScript, with_text);
  call.Key(admission_.guard_key(node));
  watches_[node].WriteArguments(call);
  const Tag tag = kWatchTag + (with_text ? kWithScriptTextBit : 0);
  transport_.Send(node, std::span(&tag, 1), call, /*urgent=*/true, now);
}

void NodeTable::OnWatchReply(int node, ReplyView reply, TimePoint now) {
  ReplicaWatch& watch = watches_[node];
  const ReplicaWatch::Action action =
      reply.is_error() ? watch.OnError(ProblemOfReply(node, kWatchScript, reply.text()))
                       : watch.OnAnswer(reply);
  AdoptWatchState(node);
  ExpireVerdicts(now);
  AdvanceAdmission(node, now);
  if (action == ReplicaWatch::Action::kLook) transport_.Look(node);
  if (action == ReplicaWatch::Action::kReconnect) transport_.Reconnect(node, watch.Problem());
}

void NodeTable::OnOtherMaster(int node, const ServerInfo& other, TimePoint now) {
  watches_[node].OnOtherMaster(other);
  AdoptWatchState(node);
  AdvanceAdmission(node, now);
}

void NodeTable::AdoptWatchState(int node) {
  admission_.SetWatchState(node, watches_[node].state());
  verdicts_valid_until_ = kNever;
  for (const ReplicaWatch& watch : watches_) {
    verdicts_valid_until_ = std::min(verdicts_valid_until_, watch.valid_until());
  }
}

bool NodeTable::does_quorum_await_verdicts() const {
  NodeSet renewing;
  for (const int node : reconnecting_) {
    if (watches_[node].is_renewing()) renewing.set(node);
  }
  const NodeSet voters = admission_.voters();
  return voters.count() < context_.quorum() && (voters | renewing).count() >= context_.quorum();
}

void NodeTable::AwaitNewVerdicts(TimePoint now) {
  for (const int node : connected_) {
    const bool was_voter = admission_.voters().test(node);
    watches_[node].ExpireVerdict(now);
    AdoptWatchState(node);
    if (was_voter && watches_[node].is_renewing()) AwaitReconnect(node, now);
  }
  SendGuardRequests(now);
}

void NodeTable::SendGuardRequest(int node, Admission::Request request, bool with_text,
                                 TimePoint now) {
  ScriptCall call(ScriptOf(request), with_text);
  admission_.WriteRequest(node, request, context_.wall_clock.UnixMicros() / 1000, now, call);
  nodes_[node].guard_request_sent_at = now;
  const Tag tag =
      kFirstGuardRequestTag + static_cast<Tag>(request) + (with_text ? kWithScriptTextBit : 0);
  transport_.Send(node, std::span(&tag, 1), call, /*urgent=*/true, now);
}

void NodeTable::OnGuardReply(int node, Tag tag, ReplyView reply, TimePoint now) {
  const bool needs_text =
      reply.is_error() && reply.text().starts_with("NOSCRIPT") && (tag & kWithScriptTextBit) == 0;
  if ((tag & ~kWithScriptTextBit) == kWatchTag) {
    if (needs_text) {
      SendWatchCheck(node, /*with_text=*/true, now);
    } else {
      OnWatchReply(node, reply, now);
    }
    return;
  }
  const auto request = static_cast<Admission::Request>(tag % kWithScriptTextBit);
  if (!reply.is_error()) {
    admission_.OnAnswer(node, reply, now);
    // The handshake overestimates the clock offset if the server was slow then. The time in this
    // reply may give a smaller, and so better, estimate.
    const std::int64_t node_ms = reply.at(GuardReply::kNodeUnixMs).integer();
    if (node_ms > 0) {
      std::int64_t& offset_ms = nodes_[node].clock_offset_ms;
      offset_ms = std::min(offset_ms, node_ms + 1 - FloorMs(nodes_[node].guard_request_sent_at));
    }
  } else if (needs_text) {
    SendGuardRequest(node, request, /*with_text=*/true, now);
    return;
  } else if (LacksCommand(reply.text())) {
    OnMissingCommand(node);
    admission_.OnNoAnswer(node, MissingCommandProblem(reply.text(), &ScriptOf(request)), now);
  } else {
    admission_.OnNoAnswer(node, ProblemOfReply(node, ScriptOf(request), reply.text()), now);
  }
  AdvanceAdmission(node, now);
  reporter_.WarnAboutPrefixes(node);
}

NodeProblem NodeTable::ProblemOfReply(int node, const Script& script,
                                      std::string_view error_reply) const {
  std::string_view hash_tag = admission_.guard_key(node);
  hash_tag.remove_suffix(kGuardKey.size());
  NodeProblem problem = ProblemOfScript(error_reply, script, hash_tag, context_.options.key_prefix);
  return WithUsualRemedies(std::move(problem), style());
}

void NodeTable::ReportStateChange(int node, TimePoint now) {
  const bool is_down = admission_.voting_state(node) == VotingState::kDown;
  if (!is_down || !reconnecting_.test(node)) reporter_.ReportStateChange(node, now);
}

// All nodes are visited, because an event on one node can complete the check of another, which may
// have waited for the first one's fencing counters or configuration.
void NodeTable::RecordCompletedChecks(TimePoint now) {
  for (int node = 0; node < context_.node_count(); ++node) {
    if (connected_.test(node) && admission_.is_check_complete(node) &&
        !admission_.is_leaving_quarantine(node)) {
      StopAwaitingReconnect(node);
      RecordFirstCheck(node, now);
    }
  }
}

void NodeTable::RecordFirstCheck(int node, TimePoint now) {
  // `node` may have supplied the fencing counters that another node lacked to end its quarantine.
  for (int i = 0; i < context_.node_count(); ++i) {
    if (connected_.test(i) && admission_.is_leaving_quarantine(i)) startup_gate_.OnCheckResumed(i);
  }
  OnStartupChange(startup_gate_.OnNodeChecked(node, admission_.voters().count(), now), now);
}

void NodeTable::OnStartupChange(StartupGate::Change change, TimePoint now) {
  if (change == StartupGate::Change::kNothing) return;
  has_connection_progress_ = true;
  if (change != StartupGate::Change::kStartupEnded) return;
  CompleteWaiters(startup_waiters_, now);
  if (!reconfigure_waiters_.empty()) StartReconfiguration(now);
}

// Empties the list before it calls the callbacks, because they may add new ones.
void NodeTable::CompleteWaiters(std::vector<NodeStatusesCallback>& waiters, TimePoint now) {
  std::vector<NodeStatusesCallback> callbacks = std::exchange(waiters, {});
  for (NodeStatusesCallback& done : callbacks) done(Statuses(now));
}

void NodeTable::AfterStartup(NodeStatusesCallback done, TimePoint now) {
  if (startup_gate_.is_startup_over()) {
    done(Statuses(now));
  } else {
    startup_waiters_.push_back(std::move(done));
  }
}

void NodeTable::Reconfigure(NodeStatusesCallback done, TimePoint now) {
  reconfigure_waiters_.push_back(std::move(done));
  if (startup_gate_.is_startup_over()) StartReconfiguration(now);
}

void NodeTable::StartReconfiguration(TimePoint now) {
  admission_.StartReconfiguration();
  for (const int node : connected_) {
    if (admission_.MayUseGuard(node)) watches_[node].ForgetReplicas();
  }
  SendGuardRequests(now);
  FinishReconfigureIfDone(now);
}

void NodeTable::FinishReconfigureIfDone(TimePoint now) {
  if (reconfigure_waiters_.empty() || !startup_gate_.is_startup_over()) return;
  const bool is_forgetting = std::ranges::any_of(watches_, &ReplicaWatch::is_forgetting);
  if (admission_.is_reconfiguring() || is_forgetting) return;
  CompleteWaiters(reconfigure_waiters_, now);
}

void NodeTable::CancelAll(TimePoint now) {
  for (const int node : context_.all_nodes()) StopAwaitingReconnect(node);
  OnStartupChange(startup_gate_.EndStartup(), now);
  CompleteWaiters(reconfigure_waiters_, now);
}

void NodeTable::Abandon() {
  for (std::vector<NodeStatusesCallback>* waiters : {&startup_waiters_, &reconfigure_waiters_}) {
    std::vector<NodeStatusesCallback> callbacks = std::exchange(*waiters, {});
    for (NodeStatusesCallback& done : callbacks) done({});
  }
}

std::optional<int> NodeTable::QuorumCompletingNode() const {
  return backlogs_.QuorumCompletingNode(admission_.voters(), context_.quorum());
}

NodeSet NodeTable::RefusingNodes(TolerableProblems tolerable) const {
  NodeSet refusing;
  for (int node = 0; node < context_.node_count(); ++node) {
    if (IsRefusing(node, tolerable)) refusing.set(node);
  }
  return refusing;
}

bool NodeTable::IsRefusing(int node, TolerableProblems tolerable) const {
  if (connected_.test(node)) {
    const VotingState state = admission_.voting_state(node);
    return state == VotingState::kRefused || state == VotingState::kRisky ||
           nodes_lacking_command_.test(node);
  }
  const NodeProblem& problem = last_problem(node);
  // If a connection has worked before, the certificates are probably just being rotated.
  const bool awaits_certificate = tolerable.bad_certificate || expected_back_.test(node);
  if (!awaits_certificate && detail::IsAboutCertificate(problem.cause)) return true;
  const bool awaits_fail_over = tolerable.replica_role && problem.cause == NodeCause::kReplica;
  if (problem.vote == Vote::kRefused) return !awaits_fail_over;
  return problem.vote == Vote::kDenied;
}

Recipient NodeTable::PrepareRequest(int node, bool joins_queue, TimePoint now) {
  const bool can_be_notified = joins_queue && listening_.test(node);
  if (can_be_notified) nodes_[node].queue_pass = admission_.pass(node);
  return {.node = node,
          .guard_key = admission_.guard_key(node),
          // A node grants a lock only if the request has its *pass*, a value that changes with each
          // quarantine. A release needs it too, because it may hand the lock to a waiter.
          .pass = admission_.voters().test(node) ? admission_.pass(node) : std::string_view(),
          .config_id = admission_.config_id(node),
          .clock_offset_ms = nodes_[node].clock_offset_ms,
          .needs_one_slot = nodes_needing_one_slot_.test(node),
          .needs_wrappers = admission_.MayHaveShadows(node),
          .sha1 = context_.options.sha1,
          .owner = context_.options.owner,
          .subscriber = nodes_[node].subscriber,
          .queue_pass = nodes_[node].queue_pass,
          .now = now,
          .can_be_notified = can_be_notified,
          .denies_exists = nodes_denying_exists_.test(node),
          .counter_creation = CounterCreationOn(node)};
}

CounterCreation NodeTable::CounterCreationOn(int node) const {
  // An evicted guard takes the largest counter with it. Then the counters keep the tokens rising.
  if (admission_.MayEvictGuard(node)) return CounterCreation::kAlways;
  if (context_.node_count() == 1) return CounterCreation::kNever;
  // The largest counters differ between nodes. Without a counter of its own, a name that is often
  // overtaken would need a second round trip each time.
  return CounterCreation::kIfOvertaken;
}

bool NodeTable::Send(int node, std::span<const Tag> tags, const ScriptCall& call, bool urgent,
                     TimePoint now) {
  if (admission_.exclusion(node)) return false;
  if (!transport_.Send(node, tags, call, urgent, now)) return false;
  backlogs_.OnSent(node, tags.size(), now);
  return true;
}

void NodeTable::Subscribe(TimePoint now) {
  if (has_subscribed() && now < subscribed_at_ + kResubscribeInterval) return;
  const bool is_first_call = !has_subscribed();
  subscribed_at_ = now;
  if (is_first_call) {
    const std::uint64_t subscriber = context_.Random();
    for (Node& node : nodes_) SetSubscriberId(node, subscriber);
  }
  for (const int node : context_.all_nodes() - listening_) {
    transport_.Listen(node, nodes_[node].channel);
  }
}

void NodeTable::SetSubscriberId(Node& node, std::uint64_t subscriber) {
  node.subscriber = subscriber;
  node.channel = kChannelPrefix + SubscriberText(subscriber);
}

std::int64_t NodeTable::ToNodeMicros(TimePoint time) const {
  absl::InlinedVector<std::int64_t, kMaxNodes> offsets;
  for (int node = 0; node < context_.node_count(); ++node) {
    if (!expected_back_.test(node)) continue;
    offsets.push_back(
        nodes_[node].precise_clock_offset_us.value_or(nodes_[node].clock_offset_ms * 1'000));
  }
  if (offsets.empty()) return 0;
  const auto middle = offsets.begin() + std::ssize(offsets) / 2;
  std::ranges::nth_element(offsets, middle);
  return MicrosOf(time) + *middle;
}

void NodeTable::ResetClockOffset(int node, std::int64_t node_ms, TimePoint sent_at) {
  nodes_[node].clock_offset_ms = node_ms + 1 - FloorMs(sent_at);
}

// The handshake measures a clock only to some milliseconds. Queues are sorted by the nodes' time,
// and need more precision, or one client could overtake the others at each turn.
void NodeTable::RefineClockOffset(int node, std::int64_t node_us, TimePoint sent_at,
                                  TimePoint now) {
  std::optional<std::int64_t>& offset_us = nodes_[node].precise_clock_offset_us;
  const std::int64_t estimate_us = offset_us.value_or(nodes_[node].clock_offset_ms * 1'000);
  // The node read its clock between the request and the reply, which bounds the true offset.
  const std::int64_t lower_bound_us = node_us - MicrosOf(now);
  const std::int64_t upper_bound_us = node_us - MicrosOf(sent_at);
  offset_us = std::min(std::max(estimate_us, lower_bound_us), upper_bound_us);
}

}  // namespace holdfast::core
