#include "lock/core/engine/wait_queue.h"

#include <algorithm>
#include <optional>

#include "base/assert.h"
#include "lock/core/engine/polling.h"

namespace holdfast::core {
namespace {

// For so long, a call expects its client's subscriptions, and overtakes no queue. Then it polls.
constexpr milliseconds kSubscribing{1'000};

// A call that the nodes deny the queue polls for this long, and then tries the queue again.
constexpr milliseconds kDeniedTime{3'000};

// How often in a row a call for several names queues at once for a name that a minority refused.
constexpr int kMostMinorities = 3;

// How often a call checks whether it has become this client's first waiter for its lock.
constexpr milliseconds kStandBy{1'000};

// A node skips a client that was silent for 5 s. Each request for a place counts as a sign of life.
constexpr milliseconds kPresenceInterval{2'000};
constexpr milliseconds kPresenceStale{4'500};

// Returns how many nodes have refused an attempt at several names because of this one.
int RefusalsOf(const Votes& votes, const std::string& name) {
  int refusals = 0;
  for (const int node : votes.nodes_with(Vote::kHeld)) {
    if (votes.views[node].reason == name) ++refusals;
  }
  return refusals;
}

const std::string& AwaitedName(const Acquisition& call) { return call.names[call.waiting.name]; }

}  // namespace

WaitQueue::WaitQueue(Context& context, Report& report, NodeTable& nodes, Rounds& rounds,
                     Leases& leases, Releases& releases, Permits& permits)
    : context_(context),
      report_(report),
      nodes_(nodes),
      rounds_(rounds),
      leases_(leases),
      releases_(releases),
      permits_(permits) {}

bool WaitQueue::MayQueue(const Acquisition& call) const {
  const AcquireOptions& options = *call.options;
  return options.fair && options.wait.count() > 0 && options.max_attempts == 0 && !options.firing &&
         !nodes_.any_needs_one_slot() && call.waiting.polls_until == kLongAgo;
}

// A client's first call respects the queue, although it cannot be notified yet. Otherwise
// short-lived programs that take one lock and exit would starve the queued callers.
bool WaitQueue::NextAttemptQueues(Acquisition& call, TimePoint now) {
  if (now >= call.waiting.polls_until) call.waiting.polls_until = kLongAgo;
  const bool first = !std::exchange(has_attempted_, true);
  const bool subscribing = call.failed_as == Failure::Kind::kHeld && call.names.size() == 1 &&
                           now < call.started + kSubscribing;
  return MayQueue(call) && call.waiting.name >= 0 && (first || subscribing || IsListening());
}

// The ticket is the start of the wait. It is 0 until the first node is connected.
void WaitQueue::Enqueue(Acquisition& call, TimePoint now) {
  WaitProgress& waiting = call.waiting;
  waiting.splitting = false;
  waiting.poll_at = kNever;
  if (waiting.ticket == 0) {
    Leave(call);
    waiting.ticket = nodes_.NodeMicros(call.started);
  }
  if (!std::exchange(waiting.is_listed, true)) {
    waiters_[AwaitedName(call)][{waiting.ticket, call.number}] = &call;
  }
  Lease& lease = call.round->lease();
  leases_.SetQueued(lease);
  lease.queue.ticket = waiting.ticket;
  lease.queue.wait = call.round;
  // Q3: the holder may not know, above all if it releases by the token.
  call.round->expects_pollers = nodes_.any_has_old_clients();
  lease.queue.previous = std::exchange(waiting.latest, {{{}, lease.share.slot_argument()}});
  lease.token().copy(waiting.latest->nonce.data(), kNonceDigits);
  if (auto& previous = lease.queue.previous) {
    const Lease* const old = leases_.FindQueued({previous->nonce.data(), kNonceDigits});
    if (old != nullptr) previous->subscribers = old->queue.subscribers;
  }
  if (nodes_.has_subscribed()) nodes_.Subscribe(now);
  context_.SetTimer(Timer::kAcquisition, call.number, std::max(call.deadline, now));
  if (present_at_ != kLongAgo) return;
  present_at_ = now;
  context_.SetTimer(Timer::kPresence, 0, now + kPresenceInterval);
}

bool WaitQueue::Polls(const Acquisition& call, TimePoint now) const {
  return !MayQueue(call) || (!IsListening() && now >= call.started + kSubscribing);
}

std::int64_t WaitQueue::TicketOf(const Acquisition& call, TimePoint now) const {
  if (Polls(call, now)) return 0;
  return call.waiting.ticket != 0 ? call.waiting.ticket : kCounterBound;
}

// If one of several names is held, the caller waits in the queue of that name, and holds nothing
// meanwhile.
bool WaitQueue::ChooseNameToWaitFor(Acquisition& call) {
  if (call.names.size() == 1) return false;
  WaitProgress& waiting = call.waiting;
  const bool was_queued = waiting.is_listed;  // Such an attempt found no place, and needs a pause.
  Leave(call);
  waiting.name = -1;
  if (call.failed_as != Failure::Kind::kHeld || !MayQueue(call)) return false;
  int most = 0;
  for (int name = 0; name < std::ssize(call.names); ++name) {
    const int refusals = RefusalsOf(call.votes, call.names[name]);
    const bool fresher = refusals == most && most > 0 && waiting.name == waiting.last_name;
    if (refusals > most || fresher) waiting.name = name;
    most = std::max(most, refusals);
  }
  // A name that only a minority refuses may be granted at once. If the names stay held on
  // different minorities, the caller would spin without a pause.
  waiting.minorities = call.votes.Blocks(most) ? 0 : waiting.minorities + 1;
  return most > 0 && waiting.minorities <= kMostMinorities && !was_queued && IsListening();
}

void WaitQueue::Leave(Acquisition& call) {
  if (!std::exchange(call.waiting.is_listed, false)) return;
  context_.ClearTimer(Timer::kAcquisition, call.number);
  const auto line = waiters_.find(AwaitedName(call));
  const bool found =
      line != waiters_.end() && line->second.erase({call.waiting.ticket, call.number}) > 0;
  Assert(found, "a call keeps its name and ticket while it is in a line");
  if (line->second.empty()) waiters_.erase(line);
}

bool WaitQueue::IsFirstHere(const Acquisition& call) const {
  return waiters_.at(AwaitedName(call)).begin()->second == &call;
}

void WaitQueue::WakeAt(const Acquisition& call, TimePoint time) {
  context_.SetTimer(Timer::kAcquisition, call.number, std::min(time, call.deadline));
}

void WaitQueue::CountEntry(Round& round, int node, const answer::Busy& busy, TimePoint now) {
  if (busy.node_us > 0) nodes_.RefineClock(node, busy.node_us, round.sent(), now);
  if (busy.position == 0) return;
  Votes& votes = round.votes;
  // The notification of the grant may have overtaken this answer.
  if (votes.vote(node) != Vote::kGranted) round.queue.queued.set(node);
  votes.queue_position = std::max(votes.queue_position, busy.position);
  votes.queue_length = std::max(votes.queue_length, busy.queue_length);
}

Next WaitQueue::Decide(Acquisition& call, TimePoint now) {
  const Round& round = *call.round;
  const Votes& votes = round.votes;
  const int granted = votes.count(Vote::kGranted);
  const int pending = votes.count(Vote::kPending);
  const int queued = round.queue.queued.count();
  if (granted >= votes.quorum()) return DecideGrants(call, now);
  // The next attempt gets these grants in its replies.
  const int reported = (votes.nodes_with(Vote::kGranted) | round.queue.unproven).count();
  if (reported >= votes.quorum()) return {Next::Step::kRequeue};
  if (granted + pending + queued < votes.quorum()) {
    const Failure::Kind kind = KindOf(votes);
    const bool contended = kind == Failure::Kind::kHeld || kind == Failure::Kind::kUndecided;
    if (round.queue.denied.none() || contended) return Next::Fail(kind);
    // Rule 12: the denial may be about this name, or may end soon, so it affects only this call.
    call.waiting.polls_until = now + kDeniedTime;
    return {Next::Step::kRequeue};
  }
  if (round.lease().share.pinned) {
    // A pinned attempt holds up the queue until its slot is free, so it must not last long.
    if (std::exchange(call.waiting.splitting, true)) return {};
    WakeAt(call, now + SplitDelay(votes, call.slot.disagreements++));
    return {};
  }
  // Until a quorum has answered, a grant only shows that one node is nearer than the others.
  if (granted + votes.count(Vote::kHeld) < votes.quorum()) return {};
  if (reported > 0) {
    IsSplit(round) ? AwaitOtherNodes(call, now) : SchedulePoll(call, now);
  } else if (pending == 0) {
    if ((nodes_.listening() - round.queue.queued).none()) {
      present_at_ = std::max(present_at_, round.sent());
    }
    SchedulePoll(call, now);
    if (report_.observed()) report_.AttemptFailed(call.names, leases_.FailureOf(round));
  } else if (queued >= votes.quorum() && IsFirstHere(call)) {
    SchedulePoll(call, now);  // A silent node must not keep the client from polling.
  }
  return {};
}

// A quorum has granted the attempt.
Next WaitQueue::DecideGrants(Acquisition& call, TimePoint now) {
  Round& round = *call.round;
  if (call.names.size() > 1) {
    // The caller lets this name go, and takes all names in the same write. If another name is held
    // by now, the caller queues for that one with the old ticket.
    Leave(call);
    call.waiting.last_name = std::exchange(call.waiting.name, -1);
    round.lease().queue.retaken = true;
    return {Next::Step::kTakeAll};
  }
  if (!Permits::HasSlot(round)) {
    permits_.ChooseNextSlot(call);
    const bool complete = round.votes.count(Vote::kPending) == 0 && round.queue.queued.none();
    if (complete) return {Next::Step::kRequeue};
    AwaitOtherNodes(call, now);
    return {};
  }
  call.slot.likeliest = 0;
  // The validity counts from the request, so little is left of a late grant. A new attempt gets the
  // lock from this one.
  const bool late = now > round.sent() + round.ttl / 4;
  if (late && !std::exchange(call.waiting.refreshed, true)) return {Next::Step::kRequeue};
  context_.ClearTimer(Timer::kAcquisition, call.number);
  // A node whose answer is missing may have the attempt in the queue all the same.
  LeaseInQueue& entry = round.lease().queue;
  entry.queued_on = round.queue.requested - round.votes.nodes_with(Vote::kGranted);
  entry.late = {entry.queued_on, round.incarnations_seen(), round.sent()};
  entry.wait = nullptr;
  round.deadline = std::min(call.deadline, context_.Deadline(now));
  return {Next::Step::kProceed};
}

void WaitQueue::AwaitOtherNodes(Acquisition& call, TimePoint now) {
  if (std::exchange(call.waiting.splitting, true)) return;
  WakeAt(call, PlanSplit(call, std::ssize(waiters_), now));
}

void WaitQueue::SchedulePoll(Acquisition& call, TimePoint now) {
  call.waiting.splitting = false;
  WakeAt(call, PlanPoll(call, std::ssize(waiters_), context_, now));
}

Next WaitQueue::OnTimer(Acquisition& call, TimePoint now) {
  Round& round = *call.round;
  if (now >= call.deadline) {
    rounds_.CastUnanswered(round, now);
    return Next::Fail(KindOf(round.votes));
  }
  if (call.waiting.splitting) return {Next::Step::kRequeue};
  // This client's first waiter polls for all of them, as long as their places are safe.
  const NodeSet listening = nodes_.listening();
  const bool safe =
      (round.queue.queued & listening) == (rounds_.RecipientsOf(round, now) & listening);
  if (safe && !IsFirstHere(call)) {
    WakeAt(call, now + kStandBy);
    return {};
  }
  // A quorum has refused this attempt, so earlier splits and late grants were about another turn.
  if (round.votes.count(Vote::kHeld) >= context_.quorum()) {
    call.waiting.splits = 0;
    call.waiting.refreshed = false;
  }
  return {Next::Step::kRequeue};
}

// A notification is the late answer to the attempt's request. So the validity counts from that
// request, and only on the server that got it, which has the pass that the request showed. (The
// name of the node may lead to another server by now.)
WaitQueue::Notified WaitQueue::OnNotification(int node, std::string_view text, bool persisted,
                                              TimePoint now) {
  using Event = Notification::Event;
  const std::optional<Notification> notification = ParseNotification(text);
  if (!notification) return {};
  Lease* const lease = leases_.FindQueued(notification->nonce);
  // A release by the token alone leaves the places, so further nodes may grant them afterwards.
  if (lease == nullptr || lease->attached()) {
    if (notification->event == Event::kGrant) ReleaseStray(node, *notification, now);
    return {};
  }
  const bool polls = notification->event != Event::kGrant && notification->event != Event::kOut;
  if (!polls) lease->on_nodes.gone_by = std::max(lease->on_nodes.gone_by, now + lease->ttl());
  const std::optional<Grant> grant = ReadGrantText(notification->grant, lease->share.limit);
  if (grant && permits_.Align(*lease, node, *grant, now)) return {};
  // An attempt that is over is being released on that node. A held lock is safer with one more
  // node.
  if (!lease->queue.wait) {
    const Admission& admission = nodes_.admission();
    const bool current =
        admission.voters().test(node) && notification->pass == admission.pass(node);
    if (grant && persisted && current) leases_.CountLateGrant(*lease, node);
    return {};
  }
  Round& round = *lease->queue.wait;
  if (notification->pass != nodes_.queue_pass(node)) return {};
  const NodeSet pending = round.votes.nodes_with(Vote::kPending) & round.queue.requested;
  const NodeSet expected = (pending | round.queue.queued) & nodes_.listening();
  if (!(expected & rounds_.RecipientsOf(round, now)).test(node)) return {};
  Acquisition& call = *round.acquisition;
  // A call that is about to replace its attempt must keep its timer.
  if (call.stage == Acquisition::Stage::kRequeuing) return {};
  if (polls && MovePoll(call.waiting, *notification, now)) WakeAt(call, call.waiting.poll_at);
  if (notification->event == Event::kOut) return {&round, /*dropped=*/true};
  if (!grant) return {};
  round.queue.notified = true;
  // A client without fencing hands a lock over without a counter.
  if (!persisted || (context_.options.fencing && grant->counter == 0)) {
    round.queue.unproven.set(node);
    return {&round};
  }
  permits_.CountGrant(round, node, *grant);
  return {&round};
}

// A node that missed a release has given the attempt its turn.
void WaitQueue::ReleaseStray(int node, const Notification& notification, TimePoint now) {
  const std::vector<std::string>& tags = context_.options.admission.tags;
  const std::size_t before =
      context_.options.key_prefix.size() + (tags.empty() ? 0 : tags[node].size());
  if (leases_.IsRetired(notification.nonce) || notification.nonce.size() != kNonceDigits ||
      notification.key.size() <= before) {
    return;
  }
  const std::string name(notification.key.substr(before));
  // A release does not depend on the slot.
  const bool shares = notification.grant.find(',') != std::string_view::npos;
  const std::string token = std::string(notification.nonce) + (shares ? TokenSuffix(0) : "");
  Lease& stray = leases_.NewOfToken(std::span(&name, 1), token, now);
  // Rule 11: only the present connection proves that the grant is not for a copy of this process.
  stray.on_nodes = {.may_have_keys = NodeSet().set(node)};
  releases_.Start(stray, nullptr, now);
}

// A node that refuses the sign of life will soon skip this client's places.
void WaitQueue::OnError(const Round& round, int node, std::string_view error) {
  if (round.kind() == RequestKind::kPresent && !error.starts_with("NOSCRIPT")) ForgetEntries(node);
}

void WaitQueue::ForgetEntries(int node) {
  if (waiters_.empty()) return;
  rounds_.ForEachActive([&](Round& round) {
    if (!round.queue.queued.test(node)) return;
    round.queue.queued.reset(node);
    rounds_.DecideLater(round);
  });
}

bool WaitQueue::ForgetStaleEntries(TimePoint now) {
  if (now < present_at_ + kPresenceStale) return false;
  for (const int node : nodes_.listening()) ForgetEntries(node);
  return true;
}

void WaitQueue::OnPresenceTimer(TimePoint now) {
  const TimePoint due = present_at_ + kPresenceInterval;
  if (now < due) return context_.SetTimer(Timer::kPresence, 0, due);
  present_at_ = kLongAgo;
  Lease* const waiting = leases_.FindWaiting();
  if (waiting == nullptr) return;
  present_at_ = now;
  context_.SetTimer(Timer::kPresence, 0, now + kPresenceInterval);
  Round& round = rounds_.New(RequestKind::kPresent, *waiting, context_.Deadline(now));
  rounds_.StartInBackground(round, nodes_.listening(), now);
}

}  // namespace holdfast::core
