#include "lock/core/nodes/node_table.h"

#include <algorithm>

#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "base/assert.h"
#include "lock/core/nodes/setting_names.h"
#include "lock/core/scripts/scripts.h"
#include "redis/core/errors.h"

namespace holdfast::core {
namespace {

using Standing = Admission::Standing;

// The tag of an admission request is kGuardTag + its kind, + kWithText if it has the script's text.
constexpr Tag kWithText = 16;

constexpr char kChannelPrefix[] = "holdfast:to:";
constexpr milliseconds kSubscribeAgain{5'000};

// Returns how many nodes must be ready before the first operations start without the others. At a
// first start these are all nodes, because a node that is not set up then would be quarantined
// later.
int ReadyNodes(const AdmissionOptions& options) {
  return options.new_installation ? static_cast<int>(options.nodes.size()) : options.quorum;
}

// Returns how long calls wait for a connection. The rest of their time is for the request.
milliseconds ConnectWait(const EngineOptions& options) {
  return std::min(options.connect_timeout, options.command_timeout * 3 / 4);
}

std::int64_t MicrosOf(TimePoint time) { return time.time_since_epoch().count() / 1'000; }

// Returns what follows the reason for a refused certificate, or an empty text.
std::string CertificateAdvice(NodeCause cause, SettingStyle style) {
  switch (cause) {
    case NodeCause::kUnknownAuthority:
      return ": to name its CA, add ?ssl_ca_certs=FILE to the URL, or set " +
             kCaFileName.In(style) + ". If there is no CA file, as on Heroku, " +
             kSkipVerificationName.In(style) + " accepts any server";
    case NodeCause::kWrongCertificateName:
      return ": use a host name from the certificate in the URL, or as " + kTlsServerName.In(style);
    case NodeCause::kNeedsClientCertificate:
      return ": set " + kClientCertificateName.In(style);
    case NodeCause::kInvalidCertificate:
      return ": replace that certificate, or check this host's clock";
    default:
      return "";
  }
}

}  // namespace

std::string SubscriberText(std::uint64_t subscriber) {
  return absl::StrCat(absl::Hex(subscriber, absl::kZeroPad16));
}

NodeTable::NodeTable(Context& context, Transport& transport, WallClock& wall_clock, TimePoint now)
    : context_(context),
      transport_(transport),
      wall_clock_(wall_clock),
      admission_(context.options.admission),
      gate_(context.node_count(), ReadyNodes(context.options.admission), now,
            ConnectWait(context.options)),
      nodes_(context.node_count()),
      backlogs_(nodes_.size()) {
  context_.SetTimer(Timer::kGate, 0, gate_.opens_at());
}

void NodeTable::OnReady(int node, const HandshakeResult& handshake, TimePoint now) {
  // Rule 11: this process may be one of several copies of a memory snapshot.
  context_.randomness.Discard();
  if (has_subscribed()) {
    Rename(nodes_[node], context_.Random());
    transport_.Listen(node, nodes_[node].channel);
  }
  connected_.set(node);
  returning_.set(node);
  lacking_.reset(node);
  handshake.one_slot ? one_slot_.set(node) : one_slot_.reset(node);
  // The boot clock may stand still in a memory snapshot, so an old restart would look like a move
  // of the address. Both wall clocks must show the gap, because either may have been set.
  const std::int64_t wall_offset_ms = wall_clock_.UnixMicros() / 1'000 - FloorMs(now);
  const milliseconds missed(std::min(wall_offset_ms - nodes_[node].wall_offset_ms,
                                     handshake.clock_offset_ms - nodes_[node].clock_offset_ms));
  if (missed > std::chrono::seconds(1)) admission_.OnMissedTime(node, missed);
  nodes_[node].wall_offset_ms = wall_offset_ms;
  nodes_[node].clock_offset_ms = handshake.clock_offset_ms;
  nodes_[node].fine_offset_us.reset();
  backlogs_.OnConnected(node);
  admission_.OnConnected(node, handshake, now);
}

void NodeTable::OnDown(int node, NodeProblem problem, TimePoint now) {
  EndReconnect(node);
  if (problem.reconnects && gate_.open() && admission_.voters().test(node)) {
    reconnecting_.set(node);
    context_.SetTimer(Timer::kReconnect, node, now + ConnectWait(context_.options));
  }
  connected_.reset(node);
  // If the address has led to a Redis server before, it may soon do so again.
  if (!returning_.test(node) && problem.cause == NodeCause::kNotRedis) {
    problem.vote = Vote::kRefused;
  }
  problem.reason += CertificateAdvice(problem.cause, context_.options.admission.setting_style);
  nodes_[node].problem = std::move(problem);
  admission_.OnDisconnected(node);
  SettleNode(node, now);
  Update(node, now);
}

// Any node that comes or goes may decide whether a reconnect is still worth waiting for.
void NodeTable::EndReconnect(int node) {
  if (reconnecting_.any()) gate_event_ = true;
  if (!reconnecting_.test(node)) return;
  reconnecting_.reset(node);
  context_.ClearTimer(Timer::kReconnect, node);
}

void NodeTable::OnReconnectTimer(int node, TimePoint now) {
  EndReconnect(node);
  ReportStanding(node, now);
}

void NodeTable::OnNotOpen(int node, TimePoint now) {
  admission_.OnNotOpen(node);
  Update(node, now);
}

void NodeTable::Update(int node, TimePoint now) {
  Assert((admission_.voters() - connected_).none(), "voters are connected");
  SendGuardRequests(now);
  for (int i = 0; i < context_.node_count(); ++i) {
    // Another node is reported as down only when its own first try has ended.
    if (i == node || admission_.standing(i) != Standing::kDown) ReportStanding(i, now);
  }
  if (admission_.settled(node)) {
    admission_.OnTried(node);
    if (!admission_.opening(node)) SettleNode(node, now);
  }
  SettleConnected(now);
  FinishReconfigure(now);
}

void NodeTable::SetWitnesses(const WitnessState& witnesses, TimePoint now) {
  admission_.SetWitnesses(witnesses);
  SendGuardRequests(now);
  for (int node = 0; node < context_.node_count(); ++node) {
    if (admission_.standing(node) != Standing::kDown) ReportStanding(node, now);
  }
  SettleConnected(now);
  FinishReconfigure(now);
}

void NodeTable::SendGuardRequests(TimePoint now) {
  for (int node = 0; node < context_.node_count(); ++node) {
    const Admission::Request request = admission_.Next(node, now);
    if (request != Admission::Request::kNone) SendGuardRequest(node, request, false, now);
  }
  context_.SetTimer(Timer::kAdmission, 0, admission_.next_timer());
}

void NodeTable::SendGuardRequest(int node, Admission::Request request, bool with_text,
                                 TimePoint now) {
  ScriptCall call(request == Admission::Request::kOpen ? kOpenScript : kAdmitScript, with_text);
  admission_.Write(node, request, wall_clock_.UnixMicros() / 1000, now, call);
  nodes_[node].guard_sent = now;
  const Tag tag = kGuardTag + static_cast<Tag>(request) + (with_text ? kWithText : 0);
  transport_.Send(node, std::span(&tag, 1), call, true, now);
}

void NodeTable::OnGuardReply(int node, Tag tag, ReplyView reply, TimePoint now) {
  if (!reply.is_error()) {
    admission_.OnAnswer(node, reply, now);
    // The clock offset is too large if the server was slow in the handshake.
    if (const std::int64_t node_ms = reply.at(5).integer(); node_ms > 0) {
      std::int64_t& offset_ms = nodes_[node].clock_offset_ms;
      offset_ms = std::min(offset_ms, node_ms + 1 - FloorMs(nodes_[node].guard_sent));
    }
  } else if (reply.text().starts_with("NOSCRIPT") && (tag & kWithText) == 0) {
    return SendGuardRequest(node, static_cast<Admission::Request>(tag % kWithText), true, now);
  } else if (LacksCommand(reply.text())) {
    OnLackOfCommand(node);
    admission_.OnNoAnswer(node, LackOf(reply.text()), now);
  } else {
    admission_.OnNoAnswer(node, core::ProblemOf(reply.text()), now);
  }
  Update(node, now);
  ReportPrefixes(node);
}

void NodeTable::ReportPrefixes(int node) {
  Observer* const observer = context_.options.observer;
  if (reported_prefixes_ || observer == nullptr) return;
  const std::string warning = admission_.PrefixWarning(node);
  if (warning.empty()) return;
  reported_prefixes_ = true;
  observer->OnNodeWarning(context_.options.admission.nodes[node], warning);
}

void NodeTable::ReportStanding(int node, TimePoint now) {
  const Standing standing = admission_.standing(node);
  if (standing == nodes_[node].reported || standing == Standing::kUnknown) return;
  if (standing == Standing::kDown && reconnecting_.test(node)) return;
  nodes_[node].reported = standing;
  if (standing == Standing::kDown) ++nodes_[node].events.downs;
  if (standing == Standing::kQuarantined) ++nodes_[node].events.quarantines;
  if (standing == Standing::kVoting) ++nodes_[node].events.ups;
  Observer* const observer = context_.options.observer;
  if (observer == nullptr) return;
  const std::string& name = context_.options.admission.nodes[node];
  if (standing == Standing::kVoting) {
    observer->OnNodeUp(name);
    const std::string warning = admission_.Warning(node);
    if (!warning.empty()) observer->OnNodeWarning(name, warning);
    return;
  }
  const std::string why = ProblemOf(node, now).reason;
  if (standing == Standing::kDown) return observer->OnNodeDown(name, why);
  if (standing == Standing::kRefused) return observer->OnNodeRefused(name, why);
  observer->OnNodeQuarantined(name, why, admission_.VotesIn(node, now).value_or(milliseconds(0)));
}

// A node that only waited for the witnesses, or for the counters of other nodes, may be settled
// now.
void NodeTable::SettleConnected(TimePoint now) {
  for (int node = 0; node < context_.node_count(); ++node) {
    if (connected_.test(node) && admission_.settled(node) && !admission_.opening(node)) {
      EndReconnect(node);
      SettleNode(node, now);
    }
  }
}

void NodeTable::SettleNode(int node, TimePoint now) {
  if (gate_.all_settled()) return;
  gate_.Settle(node, admission_.voters().count(), now);
  OnGateTimer(now);
}

void NodeTable::OnGateTimer(TimePoint now) {
  if (!gate_.open() && gate_.opens_at() <= now) OpenGate();
  if (gate_.all_settled_at() <= now) return SettleAll(now);
  context_.SetTimer(Timer::kGate, 0, gate_.open() ? gate_.all_settled_at() : gate_.opens_at());
}

void NodeTable::OpenGate() {
  gate_.Open();
  gate_event_ = true;
}

void NodeTable::SettleAll(TimePoint now) {
  if (gate_.all_settled()) return;
  context_.ClearTimer(Timer::kGate, 0);
  gate_.SettleAll();
  OpenGate();
  for (StatusesDone& done : std::exchange(settle_waiters_, {})) done(Statuses(now));
  if (!reconfigurers_.empty()) Install(now);
}

void NodeTable::WhenSettled(StatusesDone done, TimePoint now) {
  if (gate_.all_settled()) return done(Statuses(now));
  settle_waiters_.push_back(std::move(done));
}

void NodeTable::Reconfigure(StatusesDone done, TimePoint now) {
  reconfigurers_.push_back(std::move(done));
  if (gate_.all_settled()) Install(now);
}

void NodeTable::Install(TimePoint now) {
  admission_.Install();
  SendGuardRequests(now);
  FinishReconfigure(now);
}

void NodeTable::FinishReconfigure(TimePoint now) {
  if (reconfigurers_.empty() || !gate_.all_settled() || admission_.installing()) return;
  for (StatusesDone& done : std::exchange(reconfigurers_, {})) done(Statuses(now));
}

void NodeTable::CancelAll(TimePoint now) {
  for (const int node : context_.all_nodes()) EndReconnect(node);
  SettleAll(now);
  for (StatusesDone& done : std::exchange(reconfigurers_, {})) done(Statuses(now));
}

void NodeTable::Abandon() {
  for (StatusesDone& done : std::exchange(settle_waiters_, {})) done({});
  for (StatusesDone& done : std::exchange(reconfigurers_, {})) done({});
}

std::optional<int> NodeTable::DecidingNode() const {
  return backlogs_.DecidingNode(admission_.voters(), context_.quorum());
}

NodeProblem NodeTable::ProblemOf(int node, TimePoint now) const {
  return connected_.test(node) ? admission_.Problem(node, now) : nodes_[node].problem;
}

std::vector<NodeStatus> NodeTable::Statuses(TimePoint now) const {
  std::vector<NodeStatus> statuses;
  for (int node = 0; node < context_.node_count(); ++node) {
    NodeStatus& status = statuses.emplace_back();
    status.node = context_.options.admission.nodes[node];
    status.server = admission_.server(node);
    status.ready = admission_.standing(node) == Standing::kVoting;
    status.vote = Vote::kGranted;
    if (!status.ready) {
      NodeProblem problem = ProblemOf(node, now);
      status.vote = problem.vote;
      status.cause = problem.cause;
      status.reason = std::move(problem.reason);
    }
    status.votes_in = admission_.VotesIn(node, now);
    status.warning = admission_.Warning(node);
    status.other_key_prefixes = admission_.other_prefixes(node);
  }
  return statuses;
}

void NodeTable::CountNodes(Stats& stats, TimePoint now) const {
  stats.nodes = nodes_.size();
  stats.nodes_voting = static_cast<std::uint64_t>(admission_.voters().count());
  stats.quorum = static_cast<std::uint64_t>(context_.quorum());
  for (int node = 0; node < context_.node_count(); ++node) {
    NodeStats& each = stats.per_node.emplace_back(nodes_[node].events);
    each.node = context_.options.admission.nodes[node];
    each.connected = connected_.test(node);
    each.voting = admission_.voters().test(node);
    each.warning = !admission_.Warning(node).empty();
    each.votes_in = admission_.VotesIn(node, now).value_or(milliseconds(0));
    stats.node_ups += each.ups;
    stats.node_downs += each.downs;
    stats.node_quarantines += each.quarantines;
  }
}

int NodeTable::CountRefusing(Patience patience) const {
  int refusing = 0;
  for (int node = 0; node < context_.node_count(); ++node) {
    const NodeProblem& problem = nodes_[node].problem;
    const bool may_pass = patience.for_fail_over && problem.cause == NodeCause::kReplica;
    // After a connection has worked, the certificates are probably being rotated.
    const bool awaits_certificate = patience.for_certificate || returning_.test(node);
    const bool untrusted = !awaits_certificate && detail::IsAboutCertificate(problem.cause);
    const bool refused = untrusted || (problem.vote == Vote::kRefused && !may_pass);
    const bool refuses = connected_.test(node) ? admission_.standing(node) == Standing::kRefused ||
                                                     lacking_.test(node)
                                               : refused || problem.vote == Vote::kDenied;
    refusing += refuses ? 1 : 0;
  }
  return refusing;
}

Recipient NodeTable::PrepareRequest(int node, bool queues, TimePoint now) {
  const bool notifies = queues && listening_.test(node);
  if (notifies) nodes_[node].queue_pass = admission_.pass(node);
  return {.node = node,
          .guard_key = admission_.guard_key(node),
          // A release needs the pass, too: it may grant the lock to the next in the queue.
          .pass = admission_.voters().test(node) ? admission_.pass(node) : std::string_view(),
          .config = admission_.config(node),
          .clock_offset_ms = nodes_[node].clock_offset_ms,
          .one_slot = one_slot_.test(node),
          .owner = context_.options.owner,
          .subscriber = nodes_[node].subscriber,
          .queue_pass = nodes_[node].queue_pass,
          .now = now,
          .notifies = notifies};
}

bool NodeTable::Send(int node, std::span<const Tag> tags, const ScriptCall& call, bool urgent,
                     TimePoint now) {
  if (!transport_.Send(node, tags, call, urgent, now)) return false;
  backlogs_.OnSent(node, tags.size(), now);
  return true;
}

void NodeTable::Subscribe(TimePoint now) {
  if (has_subscribed() && now < subscribed_at_ + kSubscribeAgain) return;
  if (std::exchange(subscribed_at_, now) == kLongAgo) {
    const std::uint64_t subscriber = context_.Random();
    for (Node& node : nodes_) Rename(node, subscriber);
  }
  for (const int node : context_.all_nodes() - listening_) {
    transport_.Listen(node, nodes_[node].channel);
  }
}

void NodeTable::Rename(Node& node, std::uint64_t subscriber) {
  node.subscriber = subscriber;
  node.channel = kChannelPrefix + SubscriberText(subscriber);
}

std::int64_t NodeTable::NodeMicros(TimePoint time) const {
  absl::InlinedVector<std::int64_t, kMaxNodes> offsets;
  for (int node = 0; node < context_.node_count(); ++node) {
    if (!returning_.test(node)) continue;
    offsets.push_back(nodes_[node].fine_offset_us.value_or(nodes_[node].clock_offset_ms * 1'000));
  }
  if (offsets.empty()) return 0;
  const auto middle = offsets.begin() + std::ssize(offsets) / 2;
  std::nth_element(offsets.begin(), middle, offsets.end());
  return MicrosOf(time) + *middle;
}

void NodeTable::ResetClock(int node, std::int64_t node_ms, TimePoint sent) {
  nodes_[node].clock_offset_ms = node_ms + 1 - FloorMs(sent);
}

// The handshake measures a clock only to some milliseconds. Tickets need more, or one client could
// overtake the others at each turn.
void NodeTable::RefineClock(int node, std::int64_t node_us, TimePoint sent, TimePoint now) {
  std::optional<std::int64_t>& offset = nodes_[node].fine_offset_us;
  const std::int64_t known = offset.value_or(nodes_[node].clock_offset_ms * 1'000);
  offset = std::min(std::max(known, node_us - MicrosOf(now)), node_us - MicrosOf(sent));
}

// Attempts with the same `now` share one reading of the clock, but each gets a larger hint. If two
// names are new to a node, the counter of the second one is above that of the first one. All nodes
// agree on that counter only if the second hint is larger as well.
std::int64_t NodeTable::ProposeFence(TimePoint now) {
  if (!context_.options.fencing) return 0;
  const bool again = std::exchange(proposed_at_, now) == now;
  return std::max(again ? last_proposed_fence_ + 1 : wall_clock_.UnixMicros(),
                  largest_counter_ + 1);
}

// The next hint must be above this counter. But a node ignores hints that are far ahead of its
// clock, so a single wrong counter must not spoil all later hints.
void NodeTable::ObserveCounter(std::int64_t counter) {
  constexpr std::int64_t kDayUs = 86'400'000'000;
  if (counter <= largest_counter_) return;
  // Usually the counter is this client's own hint. Then the clock need not be read again.
  if (counter <= last_proposed_fence_ || counter < wall_clock_.UnixMicros() + kDayUs) {
    largest_counter_ = counter;
  }
}

void NodeTable::OnCounterWritten(int node, std::int64_t counter) {
  ObserveCounter(counter);
  admission_.OnCounter(node, counter);
}

}  // namespace holdfast::core
