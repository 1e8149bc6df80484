#include "lock/core/outbox.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "lock/core/nodes/one_slot.h"

namespace holdfast::core {
namespace {

// How long a node keeps the fencing counter of a name that is not used. After that, the name
// continues above the node's largest counter. This costs an extra round trip at most, and no
// safety.
constexpr milliseconds kRetention = std::chrono::hours(1);
// The name of a probe is never used again, so its counter is not needed.
constexpr milliseconds kProbeRetention{1};

// S6: clocks drift apart, so an older permit cannot say when it was asked for by a node's clock.
constexpr milliseconds kLongestWitness = std::chrono::minutes(1);

const Script& ScriptOf(Round::Kind kind, const LeaseSlot& lease) {
  const bool shares = lease.share.shares;
  switch (kind) {
    case Round::Kind::kAcquire:
      return shares ? kShareAcquireScript : AcquireScriptFor(lease.keys.size());
    case Round::Kind::kWait:
      return shares ? kShareAcquireScript : kWaitScript;
    case Round::Kind::kFinalise:
      return kFinaliseScript;
    case Round::Kind::kFire:
    case Round::Kind::kFired:
      return kFireScript;
    case Round::Kind::kEnded:
      return kEndedScript;
    case Round::Kind::kDrop:
      return kLeaveScript;
    case Round::Kind::kPresent:
      return kPresentScript;
    case Round::Kind::kExtend:
    case Round::Kind::kAlign:
      return shares ? kShareExtendScript : kExtendScript;
    case Round::Kind::kResize:
      return kShareResizeScript;
    case Round::Kind::kWant:
      return kWantScript;
    case Round::Kind::kRelease:
      if (shares) return kShareReleaseScript;
      if (lease.fires) return kWithdrawScript;
      return lease.queued ? kLeaveScript : kReleaseScript;
    case Round::Kind::kInspect:
      break;
  }
  return kInspectScript;
}

bool IsAboutJob(const Script& script) {
  return &script == &kFireScript || &script == &kEndedScript || &script == &kWithdrawScript;
}

bool IsAboutPlace(const Script& script) {
  return &script == &kWaitScript || &script == &kLeaveScript;
}

bool IsAboutShare(const Script& script) {
  return &script == &kShareAcquireScript || &script == &kShareExtendScript ||
         &script == &kShareReleaseScript || &script == &kShareResizeScript;
}

int WishOf(const Share& share) { return share.pinned ? -share.wish : share.wish; }

// Returns the place of a lease in a queue, without the nonce (scripts/parts/hand_over.lua).
std::string PlaceText(const LeaseSlot& lease, const Outbox::Recipient& to) {
  std::string place =
      absl::StrCat(":", ToAbsl(to.client), ":", lease.ttl.count(), ":", ToAbsl(to.queue_pass));
  const Share& share = lease.share;
  if (share.shares && !share.downgraded) {
    absl::StrAppend(&place, "/", share.limit, "/", WishOf(share));
  }
  return place;
}

// See scripts/leave.lua.
std::string WayText(const Round& round, const LeaseSlot& lease) {
  if (round.way_us == 0) return "0";
  return absl::StrCat(kWayTime.count(), ":", round.way_us,
                      lease.wanted_since == kNever ? ":0" : ":1");
}

bool HasTtl(Round::Kind kind) { return Acquires(kind) || kind == Round::Kind::kExtend; }

}  // namespace

void Outbox::Add(RoundNo round, NodeSet nodes, bool with_text) {
  questions_.push_back({round, TermsOf(rounds_[round], nodes, with_text)});
}

Outbox::Terms Outbox::TermsOf(const Round& round, NodeSet nodes, bool with_text) const {
  const LeaseSlot& lease = leases_[round.lease];
  Terms terms;
  // Extensions of attached leases are not joined, because the nodes that may be asked depend on
  // `attached`, which may change before the call is sent.
  terms.joined = IsJoined(round.kind) && (round.alone & nodes).none() && !lease.fires &&
                 (!lease.queued || round.kind == Round::Kind::kExtend) &&
                 !(lease.attached && round.kind == Round::Kind::kExtend) &&
                 lease.keys.Written(0).size() <= kLongestJoinedKeys;
  terms.with_text = with_text;
  terms.kind = round.kind;
  terms.script = &ScriptOf(round.kind, lease);
  terms.nodes = nodes;
  terms.names = lease.keys.size();
  if (!HasTtl(round.kind)) return terms;
  terms.ttl = round.ttl;
  terms.deadline_ms = FloorMs(round.deadline);
  return terms;
}

bool Outbox::Next() {
  tags_.clear();
  call_.Clear();
  if (next_ == questions_.size()) {
    questions_.clear();
    next_ = 0;
    return false;
  }
  terms_ = questions_[next_].terms;
  for (std::size_t count = CountJoined(); count > 0; --count) {
    tags_.push_back(TagOf(questions_[next_++].round));
  }
  return true;
}

// Returns how many of the next questions can be sent in one call.
std::size_t Outbox::CountJoined() const {
  if (!terms_.joined) return 1;
  const std::size_t most =
      std::min({questions_.size() - next_, kMostJoinedCalls, kMostJoinedKeys / (2 * terms_.names)});
  std::size_t count = 1;
  while (count < most && questions_[next_ + count].terms == terms_) ++count;
  return count;
}

const ScriptCall& Outbox::CallFor(const Recipient& to) {
  // If the keys are the same for two nodes, only a few arguments differ.
  const bool alike = !has_seats_ && !IsAboutPlace(*terms_.script) &&
                     !IsAboutShare(*terms_.script) && terms_.kind != Round::Kind::kFinalise &&
                     !call_.empty() && in_one_slot_ == to.one_slot;
  if (alike) {
    WriteArgumentsOfNode(first(), to);
  } else {
    Write(to);
  }
  return call_;
}

// The comment at the top of each script lists its keys and arguments.
void Outbox::Write(const Recipient& to) {
  in_one_slot_ = to.one_slot;
  const LeaseSlot& lease = leases_[first().lease];
  call_.Clear(*terms_.script, terms_.with_text);
  if (IsAboutJob(*terms_.script)) return WriteJob(lease, to);
  if (terms_.kind != Round::Kind::kInspect) call_.Key(to.guard_key);
  if (terms_.kind == Round::Kind::kPresent) {
    call_.Argument(to.client);
    return call_.Argument(owner_);
  }
  for (const Tag tag : tags_) WriteKeys(leases_[rounds_[RoundOf(tag)].lease].keys, to);
  if (terms_.kind == Round::Kind::kWant) return call_.Argument(lease.ttl.count());
  if (IsAboutShare(*terms_.script)) return WriteShares(to);
  WriteArguments(first(), to);
  for (const Tag tag : tags()) {
    if (tag != tags_.front()) WriteOwn(rounds_[RoundOf(tag)]);
  }
}

void Outbox::WriteJob(const LeaseSlot& lease, const Recipient& to) {
  const std::string_view tag = to.one_slot ? kOneSlotTag : std::string_view();
  call_.Key(to.guard_key);
  call_.Key(tag, lease.keys.lock(to.node, 0));
  call_.Key(tag, RunsKeyOf(lease.keys.counter(to.node, 0)));
  call_.Argument(lease.token());
  if (terms_.kind == Round::Kind::kFire || terms_.kind == Round::Kind::kFired) {
    return WriteFiring(lease);
  }
  call_.Argument(kRunsRetention.count());
  if (terms_.kind == Round::Kind::kEnded) call_.Argument(lease.job->how_ended);
}

void Outbox::WriteFiring(const LeaseSlot& lease) {
  const Firing& firing = lease.job->firing;
  call_.Argument(firing.instant.time_since_epoch().count());
  call_.Argument(firing.apart.count());
  if (terms_.kind == Round::Kind::kFired) {
    call_.Argument("");
  } else {
    call_.Argument(lease.fences.front());
  }
  call_.Argument(kRunsRetention.count());
  call_.Argument(owner_);
  call_.Argument(firing.catch_up_to ? firing.catch_up_to->time_since_epoch().count() : 0);
  for (const std::string& nonce : lease.job->earlier) call_.Argument(nonce);
}

void Outbox::WriteKeys(const KeySet& keys, const Recipient& to) {
  // An extension does not touch the counters.
  const bool counters = terms_.script != &kExtendScript;
  const std::string_view tag = to.one_slot ? kOneSlotTag : std::string_view();
  if (counters && tag.empty()) return call_.Keys(2 * keys.size(), keys.Written(to.node));
  for (std::size_t i = 0; i < keys.size(); ++i) {
    call_.Key(tag, keys.lock(to.node, i));
    if (counters) call_.Key(tag, keys.counter(to.node, i));
  }
}

void Outbox::WriteArguments(const Round& round, const Recipient& to) {
  if (round.kind == Round::Kind::kInspect) return;
  const LeaseSlot& lease = leases_[round.lease];
  call_.Argument(lease.token());
  if (HasTtl(round.kind)) {
    call_.Argument(round.ttl.count());
    WriteArgumentsOfNode(round, to);
  }
  if (round.kind == Round::Kind::kExtend) return;
  if (Acquires(round.kind)) call_.Argument(round.hint);
  call_.Argument((round.probe ? kProbeRetention : kRetention).count());
  if (Acquires(round.kind)) call_.Argument(owner_);
  if (IsAboutPlace(*terms_.script)) return WritePlace(round, to);
  if (round.kind == Round::Kind::kAcquire) return;
  for (std::size_t i = 0; i < lease.keys.size(); ++i) {
    if (round.kind == Round::Kind::kFinalise) {
      call_.Argument(round.counters[to.node * lease.keys.size() + i]);
    }
    call_.Argument(lease.fences[i]);
  }
}

// Writes what the queue needs to know of the attempt.
void Outbox::WritePlace(const Round& round, const Recipient& to) {
  const LeaseSlot& lease = leases_[round.lease];
  if (round.kind == Round::Kind::kWait) {
    call_.Argument(to.notifies ? to.client : std::string_view());
    return call_.Argument(lease.ticket);
  }
  call_.Argument(lease.retaken ? std::string_view() : to.pass);
  call_.Argument(round.hint);
  call_.Argument(PlaceText(lease, to));
  if (round.kind == Round::Kind::kDrop) return call_.Argument("keep");
  call_.Argument(WayText(round, lease));
  for (const std::int64_t each : lease.fences) call_.Argument(each);
}

// See scripts/parts/share_call.lua.
void Outbox::WriteShares(const Recipient& to) {
  const Round& round = first();
  call_.Argument(round.ttl.count());
  call_.Argument(FloorMs(round.deadline) + 1 + to.clock_offset_ms);
  call_.Argument(leases_[round.lease].retaken ? std::string_view() : to.pass);
  call_.Argument(to.config);
  call_.Argument(kRetention.count());
  call_.Argument(owner_);
  call_.Argument(static_cast<std::int64_t>(terms_.names));
  for (const Tag tag : tags_) WriteShare(rounds_[RoundOf(tag)], to);
}

void Outbox::WriteShare(const Round& round, const Recipient& to) {
  const LeaseSlot& lease = leases_[round.lease];
  const Share& share = lease.share;
  const bool acquires = Acquires(round.kind);
  const bool has_place = to.notifies || (lease.queued && round.kind == Round::Kind::kRelease);
  const bool recent = share.asked > to.now - kLongestWitness && to.now <= round.deadline;
  const std::int64_t asked_ms = recent ? FloorMs(share.asked) + to.clock_offset_ms : 0;
  call_.Argument(lease.token());
  call_.Argument(round.hint);
  call_.Argument(share.limit);
  call_.Argument(acquires ? WishOf(share) : share.slot);
  call_.Argument(has_place ? PlaceText(lease, to) : "");
  call_.Argument(acquires ? lease.ticket : asked_ms);
  for (const std::int64_t fence : lease.fences) call_.Argument(fence);
}

// Writes the deadline by the node's own clock in ms, and the proof that this client knows the
// node's present state.
void Outbox::WriteArgumentsOfNode(const Round& round, const Recipient& to) {
  if (!HasTtl(round.kind)) return;
  call_.ArgumentsOfServer(FloorMs(round.deadline) + 1 + to.clock_offset_ms,
                          Acquires(round.kind) ? to.pass : to.config);
}

// Writes the arguments of a further round in the same call.
void Outbox::WriteOwn(const Round& round) {
  const LeaseSlot& lease = leases_[round.lease];
  call_.Argument(lease.token());
  if (round.kind == Round::Kind::kAcquire) return call_.Argument(round.hint);
  if (round.kind != Round::Kind::kRelease) return;
  for (const std::int64_t fence : lease.fences) call_.Argument(fence);
}

}  // namespace holdfast::core
