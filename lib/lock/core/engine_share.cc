// Readers and permits (docs/protocol.md, Several holders) use the same attempts, queues and leases
// as exclusive locks. This file contains the differences.
#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lock/core/engine.h"

namespace holdfast::core {
namespace {

// How often a call that does not queue tries again because the nodes granted different slots.
constexpr int kMostDisagreements = 6;

// New readers are kept out for this much longer than the pause of a writer that polls, but never
// for longer than kLongestWant: the writer may be gone.
constexpr milliseconds kWantMargin{100};
constexpr milliseconds kLongestWant{5'000};
constexpr int kWantCycle = 32;  // In attempts.

// How many calls of a client wait in the queue of one name as readers, or for permits.
constexpr int kMostPlaces = 32;

}  // namespace

// Callers begin their search at different slots, so that the order of their requests rarely
// matters.
void Engine::WishShare(AcquisitionNo a, RoundNo r) {
  Acquisition& acquisition = acquisitions_[a];
  Round& round = rounds_[r];
  LeaseSlot& lease = leases_[round.lease];
  lease.ticket = acquisition.ticket;
  Share& share = lease.share = {.shares = true, .limit = acquisition.options->max_holders};
  if (share.limit == 0) return;
  round.slots.assign(nodes(), {});
  const int likeliest = std::exchange(acquisition.likeliest_slot, 0);
  share.wish = likeliest > 0 ? likeliest : 1 + static_cast<int>(Random64() % share.limit);
  share.pinned = likeliest > 0 && round.kind == Round::Kind::kWait;
}

void Engine::ReadSlot(Round& round, int node, ReplyView reply, TimePoint now) {
  const Share& share = leases_[round.lease].share;
  const auto grant = ReadGrantText(reply.at(1).text(), share.limit);
  if (!grant || (grant->counter > 0) != options_.fencing) {
    return round.votes.Cast(node, Vote::kError, kUnknownAnswer);
  }
  if (share.slot != 0 && grant->slots.front() != share.slot) {
    return Align(round.lease, NodeSet().set(node), now);
  }
  CountGrant(round, node, *grant);
}

void Engine::ReadLimit(Round& round, int node, ReplyView reply) {
  const std::int64_t limit = reply.at(1).integer();
  if (limit < 1 || limit > kMaxPermits) return round.votes.Cast(node, Vote::kError, kUnknownAnswer);
  round.votes.other_limit.set(node);
  round.votes.max_holders = static_cast<int>(limit);
  round.votes.asked_holders = leases_[round.lease].share.limit;
  round.votes.Cast(node, Vote::kRefused, absl::StrCat("its number of permits is ", limit));
}

// S4: only the grants of one slot count together. Returns false if no slot has a quorum.
bool Engine::HasSlot(const Round& round) const {
  return leases_[round.lease].share.limit == 0 || AgreedSlot(round.slots, quorum()) != 0;
}

void Engine::KeepAgreedSlot(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  LeaseSlot& lease = leases_[round.lease];
  lease.share.slot = AgreedSlot(round.slots, quorum());
  lease.share.asked = round.sent;
  NodeSet astray;
  for (int node = 0; node < nodes(); ++node) {
    if (round.slots[node].empty() || round.slots[node].front() == lease.share.slot) continue;
    lease.validity.Deny(node);
    round.votes.Recast(node, Vote::kAbsent);
    astray.set(node);
  }
  if (astray.any()) Align(round.lease, astray, now);
}

// S5: the nodes in `astray` have granted a different slot than the quorum. Without a correction,
// these nodes would hand the wrong slot to the next holder, too.
void Engine::Align(LeaseNo lease, NodeSet astray, TimePoint now) {
  if (leases_[lease].phase == LeaseSlot::Phase::kEnded) return;
  const RoundNo r = NewRound(Round::Kind::kAlign, lease, now + options_.command_timeout);
  rounds_[r].active = false;
  rounds_[r].ttl = milliseconds(0);
  rounds_[r].spared = NodeSet::First(nodes()) - astray;
  Launch(r, now);
}

// A quorum has room for the caller, but not at the same slot.
void Engine::JudgeDisagreement(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  const AcquisitionNo a = round.acquisition;
  Acquisition& acquisition = acquisitions_[a];
  // At first all callers follow the first node, which has given each caller a different slot.
  acquisition.likeliest_slot =
      LikeliestSlot(round.slots, acquisition.disagreements == 0 ? 0 : Random64());
  const bool undecided = round.votes.count(Vote::kPending) > 0 || round.queued.any();
  if (round.kind == Round::Kind::kWait && undecided) return AwaitRest(r, now);
  if (round.kind == Round::Kind::kWait) return Renew(a, now);
  const nanoseconds pause = SplitPause(round, 0);
  if (undecided) return SetTimer(TimerKind::kRound, r, std::min(now + pause, round.deadline));

  const TimePoint next = now + nanoseconds(Random64() % static_cast<std::uint64_t>(pause.count()));
  if (++acquisition.disagreements > kMostDisagreements || next + pause >= acquisition.deadline) {
    return FailAttempt(r, Failure::Kind::kUndecided, "the nodes granted different permits", now);
  }
  // A permit is probably free, so even a caller that wants a single attempt gets another one.
  Undo(r, now);
  --acquisition.attempts;
  SetTimer(TimerKind::kAcquisition, a, next);
}

// A pinned attempt holds up the queue until its slot is free, so it does not last long.
void Engine::AwaitPinnedSlot(RoundNo r, TimePoint now) {
  const Round& round = rounds_[r];
  Acquisition& acquisition = acquisitions_[round.acquisition];
  if (std::exchange(acquisition.splitting, true)) return;
  const TimePoint end = now + SplitPause(round, acquisition.disagreements++);
  SetTimer(TimerKind::kAcquisition, round.acquisition, std::min(end, acquisition.deadline));
}

// S3: a place in the queue keeps new readers and permits out. But a writer that polls has none, and
// a writer of several names has only one.
void Engine::KeepReadersOut(AcquisitionNo a, TimePoint next_attempt, TimePoint now) {
  const Acquisition& acquisition = acquisitions_[a];
  const AcquireOptions& options = *acquisition.options;
  if (acquisition.votes.holders == 0 || options.shared || options.max_holders > 0) return;
  // A client that can queue subscribes after its first attempt.
  const bool queues = MayQueue(acquisition) && (acquisition.attempts == 1 || IsListening());
  const bool several = acquisition.names.size() > 1;
  if (queues && !several) return;
  // The client has just lost its subscriptions, and queues again as soon as they are back.
  if (acquisition.votes.queue_position > 0) return;
  // A reader of one name may wait for another one, so the names must not be barred for ever.
  if (several && !queues && acquisition.attempts % kWantCycle >= kWantCycle * 3 / 4) return;
  const nanoseconds time = queues ? now - acquisition.started : next_attempt - now;
  Want(a, std::min(std::chrono::ceil<milliseconds>(time) + kWantMargin, kLongestWant), now);
}

void Engine::Want(AcquisitionNo a, milliseconds time, TimePoint now) {
  acquisitions_[a].wants = true;
  const LeaseNo lease = NewLease(acquisitions_[a].names, time);
  const RoundNo r = NewRound(Round::Kind::kWant, lease, now + options_.command_timeout);
  rounds_[r].active = false;
  Launch(r, now);
}

// A node may serve thousands of readers at once, but a client does not count notices that arrive in
// a large burst. So only the client's first calls for a name take places in the queue. Later calls
// keep their tickets and are parked until a queued call ends, or their wait is nearly over.
bool Engine::Parks(AcquisitionNo a, TimePoint now) {
  Acquisition& acquisition = acquisitions_[a];
  if (acquisition.parked) Unpark(a);
  const TimePoint last_chance = acquisition.deadline - kLastChance;
  if (acquisition.in_line || acquisition.busy < 0 || now >= last_chance || !MayQueue(acquisition)) {
    return false;
  }
  const std::string& name = acquisition.names[acquisition.busy];
  const auto line = queue_.waits.find(name);
  if (line == queue_.waits.end() || std::ssize(line->second) < kMostPlaces) return false;
  if (acquisition.ticket == 0) acquisition.ticket = NodeMicros(acquisition.started);
  if (acquisition.ticket < std::next(line->second.begin(), kMostPlaces - 1)->first) return false;
  acquisition.parked = true;
  queue_.parked[name].emplace(acquisition.ticket, a);
  SetTimer(TimerKind::kAcquisition, a, last_chance);
  return true;
}

void Engine::Unpark(AcquisitionNo a) {
  Acquisition& acquisition = acquisitions_[a];
  acquisition.parked = false;
  const auto line = queue_.parked.find(acquisition.names[acquisition.busy]);
  line->second.erase({acquisition.ticket, a});
  if (line->second.empty()) queue_.parked.erase(line);
}

void Engine::WakeParked(const std::string& name) {
  const auto line = queue_.parked.find(name);
  if (line == queue_.parked.end()) return;
  const AcquisitionNo a = line->second.begin()->second;
  Unpark(a);
  Acquisition& acquisition = acquisitions_[a];
  acquisition.in_line = true;
  queue_.waits[name].emplace(acquisition.ticket, a);
  SetTimer(TimerKind::kAcquisition, a, acquisition.started);  // That is, at once.
}

// S7: a node that misses the downgrade still keeps writers out, so the validity does not change.
void Engine::Downgrade(LeaseId id, StatusDone done, TimePoint now) {
  if (IsOpen(id) && !leases_[id.slot].share.shares) {
    leases_[id.slot].share = {.shares = true, .downgraded = true};
  }
  Extend(id, milliseconds(0), std::move(done), now);
}

void Engine::Resize(const std::string& name, int max_holders, StatusDone done, TimePoint now) {
  const LeaseNo lease = NewLease(std::span(&name, 1), milliseconds(0));
  leases_[lease].share = {.shares = true, .limit = max_holders};
  const RoundNo r = NewRound(Round::Kind::kResize, lease, now + options_.command_timeout);
  rounds_[r].done = std::move(done);
  Begin(r, now);
}

void Engine::ReadResizeReply(Round& round, int node, ReplyView reply, TimePoint now) {
  if (reply.text() == "RESIZED") return round.votes.Cast(node, Vote::kGranted);
  if (reply.at(0).text() == "SHUT") return ReadShut(round, node, now);
  ReadLate(round, node, reply, now);
}

// Waits for all nodes, because the caller may end its process next.
void Engine::JudgeResize(RoundNo r, TimePoint now) {
  const Round& round = rounds_[r];
  if (round.votes.count(Vote::kPending) > 0) return;
  Complete(r, round.votes.verdict() == Verdict::kWon ? absl::OkStatus() : FailureOf(round), now);
}

}  // namespace holdfast::core
