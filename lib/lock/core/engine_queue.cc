// Waiting for a lock in its queue on the nodes (docs/protocol.md, Queues). A refused attempt is not
// over: a node that has it in the queue may grant the lock later, and then sends a notice.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "lock/core/engine.h"

namespace holdfast::core {
namespace {

// The shortest pause before an attempt is made anew that too few nodes have granted.
constexpr milliseconds kSplitPause{5};
constexpr int kMostSplits = 7;

// How often in a row a call for several names queues at once for a name that a minority refused.
constexpr int kMostMinorities = 3;

// How much later each further client asks again when the holder's lease is over.
constexpr milliseconds kTurnSpread{20};
constexpr milliseconds kLongestSpread{1'000};
constexpr milliseconds kExpiryMargin{2};

// How often clients look whether the lock was released by somebody who hands nothing over. All that
// wait share the work: at position n, a client looks within n * kLook.
constexpr milliseconds kLook{200};
constexpr milliseconds kShortestLook{50};
constexpr milliseconds kLongestLookOfFirst{1'800};
constexpr milliseconds kLongestLook{10'000};

// How often a wait looks whether it has become the first of this client for its lock.
constexpr milliseconds kStandBy{1'000};

std::int64_t MicrosOf(TimePoint time) { return time.time_since_epoch().count() / 1'000; }

// A holder without a counter belongs to another library.
bool IsForeign(const Votes& votes) {
  if (votes.holders > 0) return false;
  for (int node = 0; node < votes.nodes(); ++node) {
    if (votes.vote(node) == Vote::kHeld && votes.views[node].counter > 0) return false;
  }
  return true;
}

// Returns how many nodes have refused an attempt at several names because of this one.
int RefusalsOf(const Votes& votes, const std::string& name) {
  int refusals = 0;
  for (int node = 0; node < votes.nodes(); ++node) {
    if (votes.vote(node) == Vote::kHeld && votes.views[node].reason == name) ++refusals;
  }
  return refusals;
}

void NotePlace(const Votes& votes, Acquisition& acquisition) {
  bool same_holder = false;
  std::uint64_t counter = 0;
  for (int node = 0; node < votes.nodes(); ++node) {
    if (votes.vote(node) != Vote::kHeld) continue;
    same_holder = same_holder || votes.views[node].counter == acquisition.holder_counter;
    counter = std::max(counter, votes.views[node].counter);
  }
  if (!same_holder && acquisition.position > 0) {
    acquisition.overtaken = votes.queue_position >= acquisition.position;
  }
  acquisition.holder_counter = counter;
  acquisition.position = votes.queue_position;
  acquisition.queue_length = votes.queue_length;
}

}  // namespace

bool Engine::MayQueue(const Acquisition& acquisition) const {
  const AcquireOptions& options = *acquisition.options;
  return options.fair && options.wait.count() > 0 && options.max_attempts == 0 && !options.firing &&
         one_slot_.none();
}

// Returns `time` in µs by the nodes' clocks, which all clients know. Returns 0 while no node was
// ever connected.
std::int64_t Engine::NodeMicros(TimePoint time) const {
  absl::InlinedVector<std::int64_t, kMaxNodes> offsets;
  for (int node = 0; node < nodes(); ++node) {
    const Node& each = nodes_[node];
    if (met_.test(node)) {
      offsets.push_back(each.fine_offset_us.value_or(each.clock_offset_ms * 1'000));
    }
  }
  if (offsets.empty()) return 0;
  const auto middle = offsets.begin() + std::ssize(offsets) / 2;
  std::nth_element(offsets.begin(), middle, offsets.end());
  return MicrosOf(time) + *middle;
}

// The handshake tells a node's clock only to some milliseconds, which would let one client overtake
// the others at each turn. The node has read `node_us` between the request and its answer.
void Engine::ReadQueueTime(const Round& round, int node, std::int64_t node_us, TimePoint now) {
  std::optional<std::int64_t>& offset = nodes_[node].fine_offset_us;
  const std::int64_t known = offset.value_or(nodes_[node].clock_offset_ms * 1'000);
  offset = std::min(std::max(known, node_us - MicrosOf(now)), node_us - MicrosOf(round.sent));
}

// The ticket is the start of the wait. An attempt that is made anew keeps the ticket.
void Engine::Enqueue(AcquisitionNo a, RoundNo r, TimePoint now) {
  Acquisition& acquisition = acquisitions_[a];
  acquisition.splitting = false;
  acquisition.look_at = kNever;
  if (acquisition.ticket == 0) {
    if (acquisition.in_line) EndWait(a);
    acquisition.ticket = NodeMicros(acquisition.started);
  }
  if (!std::exchange(acquisition.in_line, true)) {
    queue_.waits[acquisition.names[acquisition.busy]].emplace(acquisition.ticket, a);
  }
  LeaseSlot& lease = leases_[rounds_[r].lease];
  lease.queued = true;
  lease.ticket = acquisition.ticket;
  lease.wait = r;
  queue_.leases[std::string(lease.token())] = rounds_[r].lease;
  SetTimer(TimerKind::kAcquisition, a, std::max(acquisition.deadline, now));
  KeepPresence(now);
}

void Engine::EndWait(AcquisitionNo a) {
  Acquisition& acquisition = acquisitions_[a];
  ClearTimer(TimerKind::kAcquisition, a);
  acquisition.in_line = false;
  const auto waits = queue_.waits.find(acquisition.names[acquisition.busy]);
  waits->second.erase({acquisition.ticket, a});
  if (waits->second.empty()) queue_.waits.erase(waits);
  if (!queue_.parked.empty()) WakeParked(acquisition.names[acquisition.busy]);
}

bool Engine::IsFirstHere(AcquisitionNo a) const {
  const Acquisition& acquisition = acquisitions_[a];
  return queue_.waits.at(acquisition.names[acquisition.busy]).begin()->second == a;
}

// An attempt at several names has failed. If one of them is held, the caller waits in the queue of
// that name, and holds nothing meanwhile. Returns whether it can do so at once.
bool Engine::ChooseQueue(AcquisitionNo a) {
  Acquisition& acquisition = acquisitions_[a];
  if (acquisition.names.size() == 1) return false;
  if (acquisition.in_line) EndWait(a);
  acquisition.busy = -1;
  if (acquisition.failed_as != Failure::Kind::kHeld || !MayQueue(acquisition)) return false;
  int most = 0;
  for (int name = 0; name < std::ssize(acquisition.names); ++name) {
    const int refusals = RefusalsOf(acquisition.votes, acquisition.names[name]);
    const bool fresher = refusals == most && most > 0 && acquisition.busy == acquisition.had_turn;
    if (refusals > most || fresher) acquisition.busy = name;
    most = std::max(most, refusals);
  }
  // A name that only a minority refuses may be granted at once. If the names stay held on
  // different minorities, the caller would spin without a pause.
  acquisition.minorities = nodes() - most < quorum() ? 0 : acquisition.minorities + 1;
  return most > 0 && acquisition.minorities <= kMostMinorities;
}

// It is the caller's turn for the name that was held. The caller lets it go, and takes all names in
// the same write. If another one is held by now, the queue of that one is next, by the old ticket.
void Engine::TakeAll(AcquisitionNo a, TimePoint now) {
  const RoundNo won = acquisitions_[a].round;
  EndWait(a);
  acquisitions_[a].had_turn = std::exchange(acquisitions_[a].busy, -1);
  leases_[rounds_[won].lease].retaken = true;
  UndoLease(won, now);
  StartAttempt(a, now);
}

// All nodes get the same hint and period, so they agree on the next counter, and leave the lock to
// polling clients at the same time. Most releases name no period, which saves the nodes work.
void Engine::PlanHandOver(Round& release, TimePoint now) {
  const LeaseSlot& lease = leases_[release.lease];
  release.hint = options_.fencing ? NextHint(now) : 0;
  if (!lease.gives_way) return;
  const std::int64_t period = NodeMicros(now) / kWayEveryUs * kWayEveryUs;
  if (lease.wanted_since == kNever || NodeMicros(lease.wanted_since) < period) {
    release.way_us = period;
  }
}

// Others wait for a lock that this client got without waiting. So the node has kept it.
void Engine::HandOver(RoundNo r, int node, TimePoint now) {
  Round& round = rounds_[r];
  LeaseSlot& lease = leases_[round.lease];
  if (!std::exchange(lease.queued, true)) {
    queue_.leases[std::string(lease.token())] = round.lease;
    PlanHandOver(round, now);
  }
  AddQuestion(r, NodeSet().set(node), false, now);
}

// A release that follows a new connection at once has no pass yet, so the node hands nothing over.
// Such a release stays owed, and is repeated after the admission.
void Engine::NoteEarlyReleases(int node) {
  if (admission_.settled(node)) return;
  for (const Tag tag : outbox_.tags()) {
    Round& round = rounds_[RoundOf(tag)];
    const LeaseSlot& lease = leases_[round.lease];
    if ((lease.queued || lease.share.shares) && !lease.retaken) round.early.set(node);
  }
}

// The process that takes over a detached lock does not know its places in queues. If a node handed
// the lock to such a place, nobody would release it there.
void Engine::DropPlaces(LeaseNo lease, TimePoint now) {
  queue_.detached.Add(leases_[lease].token());
  if (leases_[lease].places.none()) return;
  const RoundNo r = NewRound(Round::Kind::kDrop, lease, now + options_.command_timeout);
  rounds_[r].active = false;
  rounds_[r].spared = NodeSet::First(nodes()) - leases_[lease].places;
  Launch(r, now);
}

void Engine::JudgeWait(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  Acquisition& acquisition = acquisitions_[round.acquisition];
  const int granted = round.votes.count(Vote::kGranted);
  const int pending = round.votes.count(Vote::kPending);
  if (granted >= quorum()) {
    if (acquisition.names.size() > 1) return TakeAll(round.acquisition, now);
    if (!HasSlot(round)) return JudgeDisagreement(r, now);
    acquisition.likeliest_slot = 0;
    // What was asked for long ago does not last long any more. A new attempt gets the lock from the
    // old one.
    const bool late = now > round.sent + round.ttl / 4;
    if (late && !std::exchange(acquisition.refreshed, true)) return Renew(round.acquisition, now);
    ClearTimer(TimerKind::kAcquisition, round.acquisition);
    // A node whose answer is missing may have the attempt in the queue all the same.
    NodeSet& places = leases_[round.lease].places = round.asked_in;
    for (int node = 0; node < nodes(); ++node) {
      if (round.votes.vote(node) == Vote::kGranted) places.reset(node);
    }
    round.deadline = std::min(acquisition.deadline, now + options_.command_timeout);
    return HaveGrants(r, now);
  }
  if (granted + pending + round.queued.count() < quorum()) {
    // Without the rights for queues the client tries again and again.
    if (round.votes.count(Vote::kDenied) > 0 && !IsListening()) {
      return Renew(round.acquisition, now);
    }
    return FailAttempt(r, KindOf(round.votes), nullptr, now);
  }
  if (leases_[round.lease].share.pinned) return AwaitPinnedSlot(r, now);
  // Until a quorum has answered, a grant only shows that one node is nearer than the others.
  if (granted + round.votes.count(Vote::kHeld) < quorum()) return;
  if (granted > 0) return AwaitRest(r, now);
  if (pending == 0) return AwaitTurn(r, now);
  // A silent node must not keep the client from looking at the lock.
  if (round.queued.count() >= quorum() && IsFirstHere(round.acquisition)) PlanLook(round, now);
}

nanoseconds Engine::SplitPause(const Round& round, int splits) const {
  nanoseconds pause = kSplitPause * (1 << std::min(splits, kMostSplits));
  for (int node = 0; node < nodes(); ++node) {
    pause = std::max(pause, round.votes.took[node] * 5 / 4);
  }
  return pause;
}

// Nodes have granted the lock, but too few. If the others have given it to another client, both
// make their attempts anew, and the older one gets all nodes.
void Engine::AwaitRest(RoundNo r, TimePoint now) {
  const Round& round = rounds_[r];
  Acquisition& acquisition = acquisitions_[round.acquisition];
  if (std::exchange(acquisition.splitting, true)) return;
  nanoseconds pause = SplitPause(round, acquisition.splits++);
  // The other nodes may have a holder that died.
  if (const auto free = FreeIn(round.votes)) {
    pause = std::clamp<nanoseconds>(*free + kExpiryMargin, SplitPause(round, 0), pause);
  }
  SetTimer(TimerKind::kAcquisition, round.acquisition, std::min(now + pause, acquisition.deadline));
}

// All nodes have refused the attempt.
void Engine::AwaitTurn(RoundNo r, TimePoint now) {
  const Round& round = rounds_[r];
  const Acquisition& acquisition = acquisitions_[round.acquisition];
  if ((queue_.listening - round.queued).none()) {
    queue_.shown = std::max(queue_.shown, round.sent);
  }
  PlanLook(round, now);
  if (report_.observer() != nullptr) {
    report_.AttemptFailed(acquisition.names, FailureOf(round));
  }
}

// Usually the nodes send a notice when the turn has come. But a holder may die, or may release the
// lock without handing it over.
void Engine::PlanLook(const Round& round, TimePoint now) {
  Acquisition& acquisition = acquisitions_[round.acquisition];
  NotePlace(round.votes, acquisition);
  const auto random = [this](nanoseconds most) {
    return nanoseconds(static_cast<std::int64_t>(
        Random64() % static_cast<std::uint64_t>(std::max<std::int64_t>(most.count(), 1))));
  };
  const int position = std::clamp(round.votes.queue_position, 1, 1'000);
  const nanoseconds look = kShortestLook + random(position * kLook);
  const nanoseconds longest = position == 1 ? kLongestLookOfFirst : kLongestLook;
  // Other libraries and older versions hand nothing over. A caller that looked ever more rarely
  // would lose the lock to their polling clients each time.
  const bool competes = IsForeign(round.votes) || acquisition.overtaken;
  const nanoseconds waited = competes ? nanoseconds(0) : (now - acquisition.started) / 4;
  // An attempt is judged several times, which must not put off its look.
  TimePoint& next = acquisition.look_at;
  if (next == kNever) next = now + std::min(std::max(look, waited), longest);
  if (const auto free = FreeIn(round.votes)) {
    const nanoseconds spread = std::min<nanoseconds>(kTurnSpread * (position - 1), kLongestSpread);
    next = std::min(next, now + *free + kExpiryMargin + random(spread));
  }
  SetTimer(TimerKind::kAcquisition, round.acquisition, std::min(next, acquisition.deadline));
}

void Engine::OnWaitTimer(AcquisitionNo a, TimePoint now) {
  Acquisition& acquisition = acquisitions_[a];
  const RoundNo r = acquisition.round;
  if (r == RoundNo::kNone) return StartAttempt(a, now);
  if (now >= acquisition.deadline) {
    CastUnanswered(rounds_[r], now);
    return FailAttempt(r, KindOf(rounds_[r].votes), nullptr, now);
  }
  // One of this client's waits looks after the lock for all of them, as long as their places are
  // safe.
  const Round& round = rounds_[r];
  const NodeSet places = round.queued & queue_.listening;
  if (!acquisition.splitting && places == (queue_.listening & MayBeAsked(round, now)) &&
      !IsFirstHere(a)) {
    return SetTimer(TimerKind::kAcquisition, a, std::min(now + kStandBy, acquisition.deadline));
  }
  // No node has granted this attempt, so earlier splits and late grants were about another turn.
  if (!acquisition.splitting && round.votes.count(Vote::kHeld) >= quorum()) {
    acquisition.splits = 0;
    acquisition.refreshed = false;
  }
  Renew(a, now);
}

// The new request goes out before the release of the old attempt. So the new attempt is in the
// queue when the old one gives up what it has, and gets that if it is its turn.
void Engine::Renew(AcquisitionNo a, TimePoint now) {
  const RoundNo old = acquisitions_[a].round;
  CastUnanswered(rounds_[old], now);
  KeepResult(old, KindOf(rounds_[old].votes), nullptr);
  ClearTimer(TimerKind::kAcquisition, a);  // It would cut short an attempt that cannot queue.
  StartAttempt(a, now);
  const RoundNo r = acquisitions_[a].round;
  rounds_[r].renewed = rounds_[old].queued;
  rounds_[r].behind_last = leases_[rounds_[old].lease].token() < leases_[rounds_[r].lease].token();
  UndoLease(old, now);
}

}  // namespace holdfast::core
