// Reads the answers of the nodes, which change the lease and the votes.
#include <algorithm>
#include <chrono>
#include <optional>
#include <tuple>
#include <utility>

#include "lock/core/engine.h"
#include "redis/core/server_words.h"

namespace holdfast::core {
namespace {

// The key of another program may have an expiry that does not fit into nanoseconds.
constexpr milliseconds kLongestRemaining = std::chrono::hours(24 * 365 * 100);

// The year 5138, in Unix milliseconds. Later times of a node are invalid.
constexpr std::int64_t kMaxUnixMs = 100'000'000'000'000;

// The answer of the release script after a deletion.
constexpr std::int64_t kDeleted = -1;
// The answers of the release script when other callers wait. kAwaited: the lease held all its
// locks. kAwaitedInPart: the lease did not.
constexpr std::int64_t kAwaited = -2;
constexpr std::int64_t kAwaitedInPart = -3;

std::optional<milliseconds> TtlOf(ReplyView pttl) {
  if (pttl.integer() < 0) return std::nullopt;
  return std::min(milliseconds(pttl.integer()), kLongestRemaining);
}

int CountOf(ReplyView number) {
  return static_cast<int>(std::clamp<std::int64_t>(number.integer(), 0, 1'000'000'000));
}

// Reads the end of a BUSY that is about readers or permits. `mine` is what the caller asked for.
void ReadBusyHolders(ReplyView busy, const Share& mine, NodeView& view, Votes& votes) {
  const int holders = CountOf(busy.at(7));
  if (holders == 0) {
    view.holder = "a caller whose turn comes first";
    return;
  }
  const int limit = CountOf(busy.at(8));
  votes.holders = std::max(votes.holders, holders);
  // The node has accepted the caller's number. Holders may have an older one.
  const int known = limit > 0 && mine.limit > 0 ? mine.limit : limit;
  if (votes.other_limit.none()) votes.max_holders = known;
  view.holder = HoldersText(holders, known);
  if (mine.shares && mine.limit == 0 && limit == 0) view.holder += " with a writer waiting";
}

void ReadInspectedHolders(ReplyView shared, NodeView& view) {
  view.state = NodeView::State::kHeld;
  view.holders = CountOf(shared.at(2));
  view.max_holders = CountOf(shared.at(5));
  view.holder = HoldersText(view.holders, view.max_holders);
  const ReplyView listed = shared.at(6);
  for (std::size_t i = 0; i + 2 < listed.size(); i += 3) {
    view.leases.push_back({.owner = std::string(listed.at(i + 2).text()),
                           .slot = CountOf(listed.at(i)),
                           .ttl = TtlOf(listed.at(i + 1)).value_or(milliseconds(0))});
  }
  std::sort(view.leases.begin(), view.leases.end(), [](const auto& a, const auto& b) {
    return std::tie(a.slot, a.owner) < std::tie(b.slot, b.owner);
  });
}

// Whether the script was not executed because of one of its keys: the user may not access the key,
// or the key is missing while its slot is being moved. The key may belong to another question that
// was joined. (If the error came from inside the script, the script may have changed something.)
bool IsRefusedForKeys(std::string_view error) {
  const bool ran =
      error.find("@user_script") != error.npos || error.find("in script") != error.npos;
  const bool forbidden = error.starts_with("NOPERM") && !ran;
  return forbidden || error.starts_with("TRYAGAIN") || error.starts_with("ASK ");
}

}  // namespace

void Engine::ReadReply(RoundNo r, int node, ReplyView reply, TimePoint now) {
  Round& round = rounds_[r];
  if (reply.is_error()) return ReadError(r, node, reply.text(), now);
  switch (round.kind) {
    case Round::Kind::kAcquire:
    case Round::Kind::kWait:
      return ReadAcquireReply(round, node, reply, now);
    case Round::Kind::kFinalise:
      return ReadFinaliseReply(round, node, reply);
    case Round::Kind::kFire:
    case Round::Kind::kFired:
      return ReadFireReply(round, node, reply, now);
    case Round::Kind::kEnded:
    case Round::Kind::kPresent:
    case Round::Kind::kAlign:
    case Round::Kind::kWant:
      return;
    case Round::Kind::kResize:
      return ReadResizeReply(round, node, reply, now);
    case Round::Kind::kDrop:
      return Settle(round, node);
    case Round::Kind::kExtend:
      return ReadExtendReply(round, node, reply, now);
    case Round::Kind::kRelease:
      // If the lock has expired when it is to be handed over, it was held all the same.
      if (reply.integer() == kAwaited) round.unheard.set(node);
      if (reply.integer() == kAwaited || reply.integer() == kAwaitedInPart) {
        return HandOver(r, node, now);
      }
      ReadReleaseReply(round, node, reply);
      if (round.early.test(node) && admission_.settled(node)) {
        AddQuestion(r, NodeSet().set(node), false, now);
      }
      return;
    case Round::Kind::kInspect:
      return ReadInspectReply(round, node, reply);
  }
}

// A question that was not executed is asked again, but only while its answer still matters: if an
// acquire came after the release of its attempt, it would leave a lock behind.
void Engine::ReadError(RoundNo r, int node, std::string_view error, TimePoint now) {
  Round& round = rounds_[r];
  const bool wanted = StillWanted(round, node, now);
  const NodeSet it = NodeSet().set(node);
  if (error.starts_with("NOSCRIPT") && wanted) return AddQuestion(r, it, true, now);
  NodeProblem problem = ProblemOf(error);
  // The user may lack the rights for queues alone.
  const bool no_queues = round.kind == Round::Kind::kWait && problem.vote == Vote::kDenied;
  if (no_queues) queue_.listening.reset(node);
  if (IsJoined(round.kind) && IsRefusedForKeys(error) && !round.alone.test(node)) {
    round.alone.set(node);
    if (wanted) return AddQuestion(r, it, false, now);
    problem.vote = Vote::kError;  // Another question may have caused the error.
  }
  // The node will be connected again, perhaps to the server that has the lock.
  if (AwaitsReturn(round, node) && ShowsReplica(error)) return;
  round.votes.Cast(node, problem.vote, std::move(problem.reason));
}

// A node that was shut in the meantime is not asked again. An extension or a mark is still needed
// after the other nodes have decided, because otherwise fewer and fewer nodes would have it.
bool Engine::StillWanted(const Round& round, int node, TimePoint now) const {
  if (round.given_text.test(node)) return false;
  if (round.kind == Round::Kind::kRelease) return round.owed.test(node);
  if (round.kind == Round::Kind::kEnded || round.kind == Round::Kind::kDrop ||
      round.kind == Round::Kind::kPresent || round.kind == Round::Kind::kAlign ||
      round.kind == Round::Kind::kWant) {
    return true;
  }
  const bool held = leases_[round.lease].phase == LeaseSlot::Phase::kHeld;
  const bool kept = round.kind == Round::Kind::kExtend || round.kind == Round::Kind::kFire;
  return (round.active || (kept && held && now <= round.deadline)) &&
         MayBeAsked(round, now).test(node);
}

void Engine::ReadAcquireReply(Round& round, int node, ReplyView reply, TimePoint now) {
  const bool permit = leases_[round.lease].share.limit > 0;
  if (!permit && reply.type() == ReplyType::kInteger) return ReadGrant(round, node, reply);
  const std::string_view answer = reply.at(0).text();
  if (!permit && (answer == "OK" || answer == "OWN")) return ReadGrant(round, node, reply);
  if (permit && answer == "SLOT") return ReadSlot(round, node, reply, now);
  if (permit && answer == "LIMIT") return ReadLimit(round, node, reply);
  if (answer == "BUSY") return ReadBusy(round, node, reply, now);
  if (answer == "SHUT") return ReadShut(round, node, now);
  ReadLate(round, node, reply, now);
}

void Engine::ReadGrant(Round& round, int node, ReplyView reply) {
  if (!ReadCounters(round, node, reply)) {
    return round.votes.Cast(node, Vote::kError, kUnknownAnswer);
  }
  Confirm(round, node);
}

// Reads a counter for each name: a single integer, or the values after the first word. Refuses
// counters that are out of bounds, because they would be copied to the other nodes.
bool Engine::ReadCounters(Round& round, int node, ReplyView reply) {
  const std::size_t names = leases_[round.lease].fences.size();
  const bool alone = reply.type() == ReplyType::kInteger;
  if (names != (alone ? 1 : reply.size() - 1)) return false;
  if (options_.fencing && round.counters.empty()) round.counters.resize(names * nodes());
  const std::int64_t least = round.hint > 0 ? 1 : 0;
  const std::int64_t bound = options_.fencing ? kCounterBound : 1;  // Without fencing: only 0.
  std::int64_t largest = 0;
  ReplyView::Iterator given = reply.begin();
  for (std::size_t i = 0; i < names; ++i) {
    const std::int64_t counter = (alone ? reply : *++given).integer();
    if (counter < least || counter >= bound) return false;
    if (!options_.fencing) continue;
    largest = std::max(largest, counter);
    round.counters[node * names + i] = counter;
  }
  See(largest);
  admission_.OnCounter(node, largest);
  return true;
}

void Engine::Confirm(Round& round, int node) {
  const TimePoint until = CertainUntil(round.sent, round.ttl, options_.drift_factor);
  leases_[round.lease].validity.Confirm(node, until, admission_.run(node), round.runs_seen);
  round.votes.Cast(node, Vote::kGranted);
}

// Counts the grant of a single lock, whatever the node has answered before.
void Engine::CountGrant(Round& round, int node, const Grant& grant) {
  LeaseSlot& lease = leases_[round.lease];
  if (options_.fencing) {
    if (round.counters.empty()) round.counters.resize(nodes());
    round.counters[node] = grant.counter;
    See(grant.counter);
    admission_.OnCounter(node, grant.counter);
  }
  if (lease.share.limit > 0) round.slots[node] = grant.slots;
  lease.validity.Confirm(node, CertainUntil(round.sent, round.ttl, options_.drift_factor),
                         admission_.run(node), round.runs_seen);
  round.queued.reset(node);
  round.votes.Recast(node, Vote::kGranted);
}

// The next hint must be above this counter. But a node ignores hints that are far ahead of its
// clock, so a single wrong counter must not spoil all later hints.
void Engine::See(std::int64_t counter) {
  constexpr std::int64_t kDayUs = 86'400'000'000;
  if (counter <= largest_counter_) return;
  // Usually the counter is this client's own hint. Then the clock need not be read again.
  if (counter <= last_hint_ || counter < wall_clock_.UnixMicros() + kDayUs) {
    largest_counter_ = counter;
  }
}

void Engine::ReadBusy(Round& round, int node, ReplyView reply, TimePoint now) {
  round.votes.views.resize(nodes());
  NodeView& view = round.votes.views[node];
  view.ttl = TtlOf(reply.at(1));
  view.holder = reply.at(2).text();
  view.counter = static_cast<std::uint64_t>(std::max<std::int64_t>(reply.at(3).integer(), 0));
  See(reply.at(3).integer());
  if (reply.size() > 8 && reply.at(7).integer() >= 0) {
    ReadBusyHolders(reply, leases_[round.lease].share, view, round.votes);
  }
  const std::int64_t node_us = reply.at(9).integer();
  if (node_us > 0 && node_us / 1'000 <= kMaxUnixMs) ReadQueueTime(round, node, node_us, now);
  const KeySet& keys = leases_[round.lease].keys;
  const std::int64_t which = reply.at(4).integer();
  view.reason.clear();
  if (keys.size() > 1 && which >= 1 && which <= static_cast<std::int64_t>(keys.size())) {
    view.reason = keys.name(which - 1);
  }
  const bool is_call = round.active && round.acquisition != AcquisitionNo::kNone;
  if (is_call && acquisitions_[round.acquisition].names.size() > keys.size()) {
    view.reason = keys.name(0);
  }
  if (const int position = CountOf(reply.at(5)); position > 0) {
    // The notice of the grant may have overtaken this answer.
    if (round.votes.vote(node) != Vote::kGranted) round.queued.set(node);
    const int twice = round.renewed.test(node) ? 1 : 0;
    const int ahead = round.behind_last ? twice : 0;
    Votes& votes = round.votes;
    votes.queue_position = std::max({votes.queue_position, position - ahead, 1});
    votes.queue_length = std::max({votes.queue_length, CountOf(reply.at(6)) - twice, 1});
  }
  round.votes.Cast(node, Vote::kHeld);
}

// The node has another guard than the one that admitted this client: it lost its data while it ran,
// or was set up again.
void Engine::ReadShut(Round& round, int node, TimePoint now) {
  round.votes.Cast(node, Vote::kQuarantined, "it lost its data, or was set up anew");
  admission_.OnShut(node);
  AfterAdmission(node, now);
}

void Engine::ReadFinaliseReply(Round& round, int node, ReplyView reply) {
  if (reply.text() == "FINAL") return round.votes.Cast(node, Vote::kGranted);
  if (reply.text() == "GONE") return round.votes.Cast(node, Vote::kAbsent);
  round.votes.Cast(node, Vote::kError, kUnknownAnswer);
}

void Engine::ReadLate(Round& round, int node, ReplyView reply, TimePoint now) {
  const std::int64_t node_ms = reply.at(1).integer();
  if (reply.at(0).text() != "LATE" || node_ms < 0 || node_ms > kMaxUnixMs) {
    return round.votes.Cast(node, Vote::kError, kUnknownAnswer);
  }
  // The request was late by the node's clock, but in time by this machine's clock. So the node's
  // clock was set forward after the offset was measured.
  if (now <= round.deadline) nodes_[node].clock_offset_ms = node_ms + 1 - FloorMs(round.sent);
  round.votes.Cast(node, Vote::kLate, "it got the request after its deadline");
}

void Engine::ReadExtendReply(Round& round, int node, ReplyView reply, TimePoint now) {
  LeaseSlot& lease = leases_[round.lease];
  if (reply.text() == "EXTENDED") {
    // Rule 6: a confirmation that comes after the end of the old validity cannot renew the lock.
    if (lease.phase == LeaseSlot::Phase::kHeld && !lease.attached && now >= lease.valid_until) {
      Lose(round.lease, "it was not extended in time");
    }
    Confirm(round, node);
  } else if (reply.text() == "ABSENT" || reply.text() == "FOREIGN") {
    lease.validity.Deny(node);
    round.votes.Cast(node, Vote::kAbsent);
  } else if (reply.at(0).text() == "SHUT") {
    return ReadShut(round, node, now);
  } else {
    return ReadLate(round, node, reply, now);
  }
  Refresh(round.lease, now);
}

void Engine::ReadReleaseReply(Round& round, int node, ReplyView reply) {
  const bool deleted = reply.integer() == kDeleted;
  if (!deleted && reply.text() != "ABSENT" && reply.text() != "FOREIGN") {
    return round.votes.Cast(node, Vote::kError, kUnknownAnswer);
  }
  if (!round.early.test(node)) Settle(round, node);
  // If the lock is gone at a second release, the first one may have deleted it.
  round.votes.Cast(node, deleted || round.unheard.test(node) ? Vote::kGranted : Vote::kAbsent);
}

// Requests of a broken connection may still be executed after this release. It is not known when
// the node executed the release, only when it was sent. So the confirmation is final only if the
// release was sent when no such request could follow.
void Engine::Settle(Round& round, int node) {
  if (!leases_[round.lease].adrift.test(node) || round.settles.test(node)) round.owed.reset(node);
  round.undone.set(node);
}

void Engine::ReadInspectReply(Round& round, int node, ReplyView reply) {
  round.votes.views.resize(nodes());
  NodeView& view = round.votes.views[node];
  view = {};
  const std::string_view answer = reply.at(0).text();
  const bool free = answer == "FREE";
  const std::int64_t counter = reply.at(free ? 1 : 3).integer();
  view.queue_length = CountOf(reply.at(free ? 2 : 4));
  view.counter = static_cast<std::uint64_t>(std::max<std::int64_t>(counter, 0));
  if (!free) view.ttl = TtlOf(reply.at(1));
  if (answer == "HELD") {
    view.state = NodeView::State::kHeld;
    view.holder = reply.at(2).text();
  } else if (answer == "SHARED") {
    ReadInspectedHolders(reply, view);
  } else if (answer == "FOREIGN") {
    view.state = NodeView::State::kForeign;
    view.reason = reply.at(2).text();
  } else if (free) {
    view.state = NodeView::State::kFree;
    view.max_holders = CountOf(reply.at(3));
  } else {
    return round.votes.Cast(node, Vote::kError, kUnknownAnswer);
  }
  round.votes.Cast(node, Vote::kGranted);
}

}  // namespace holdfast::core
