// The comment at the top of each script lists its keys and arguments.
#include "lock/core/engine/requests.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/assert.h"
#include "base/text.h"
#include "lock/core/nodes/handshake.h"
#include "lock/core/scripts/scripts.h"

namespace holdfast::core {
namespace {

// How long a node keeps the fencing counter of a name that is not used. After that, the name
// continues above the node's largest counter. This costs an extra round trip at most, and no
// safety.
constexpr milliseconds kRetention = std::chrono::hours(1);

// S6: clocks drift apart, so an older permit cannot say when it was requested by a node's clock.
constexpr milliseconds kLongestWitness = std::chrono::minutes(1);

// The name of a probe is never used again, so its counter may expire at once.
std::int64_t RetentionOf(const Round& round) { return round.probe ? 1 : kRetention.count(); }

std::string_view SlotTagOf(const Recipient& to) { return to.one_slot ? kOneSlotTag : ""; }

// Returns a place in a queue, without the nonce (scripts/parts/hand_over.lua).
std::string EntryText(const Lease& lease, const Recipient& to, const Subscribers& subscribers,
                      int preferred_slot) {
  const std::uint64_t subscriber = subscribers.empty() ? 0 : subscribers[to.node];
  std::string entry = absl::StrCat(":", SubscriberText(subscriber), ":", lease.ttl().count(), ":",
                                   ToAbsl(to.queue_pass));
  const Share& share = lease.share;
  if (share.shares && !share.downgraded) {
    absl::StrAppend(&entry, "/", share.limit, "/", preferred_slot);
  }
  return entry;
}

// The same for the place that `lease` may have on the node, or "".
std::string EntryText(const Lease& lease, const Recipient& to) {
  if (!lease.queue.has_requested_entry(to.node)) return "";
  return EntryText(lease, to, lease.queue.subscribers, lease.share.slot_argument());
}

// Returns the whole place of the attempt that `lease` replaces, or "".
std::string PreviousEntryText(const Lease& lease, const Recipient& to) {
  const std::optional<EntryId>& previous = lease.queue.previous;
  if (!previous) return "";
  return std::string(previous->nonce.data(), kNonceDigits) +
         EntryText(lease, to, previous->subscribers, previous->preferred_slot);
}

// Writes the guard, and for each name its lock and, if `counters`, its fencing counter.
void WriteKeys(CallRounds rounds, const Recipient& to, ScriptCall& call, bool counters = true) {
  call.Key(to.guard_key);
  for (const Round* round : rounds) {
    const KeySet& keys = round->lease().keys;
    if (counters && !to.one_slot) {
      call.Keys(2 * keys.size(), keys.Written(to.node));
      continue;
    }
    for (std::size_t i = 0; i < keys.size(); ++i) {
      call.Key(SlotTagOf(to), keys.lock(to.node, i));
      if (counters) call.Key(SlotTagOf(to), keys.counter(to.node, i));
    }
  }
}

// Scripts derive the following keys themselves. Calls declare them all the same, behind the other
// keys, for servers and proxies that allow a script no others.
void DeclareTombstone(const Lease& lease, const Recipient& to, ScriptCall& call) {
  call.Key(to.guard_key,
           absl::StrCat(ToAbsl(kRevokedPrefix.substr(kGuardKey.size())), ToAbsl(lease.token())));
}

void DeclareQueues(const Lease& lease, const Recipient& to, ScriptCall& call) {
  for (std::size_t i = 0; i < lease.keys.size(); ++i) {
    call.Key(SlotTagOf(to), QueueKeyOf(lease.keys.counter(to.node, i)));
  }
}

void DeclareWaits(const Recipient& to, ScriptCall& call) {
  call.Key(to.guard_key, kWaitsKey.substr(kGuardKey.size()));
}

// R9: a lease that was taken over by its token has no fences. Its release leaves a tombstone, which
// must outlast the repeats of the release and the holder's last repair: max_ttl each. For the
// number that takes the place of a fence, see scripts/parts/revoke.lua.
void WriteFences(const Lease& lease, ScriptCall& call) {
  for (const std::int64_t fence : lease.fences) {
    if (lease.by_token()) {
      call.Argument(absl::StrCat("-", 2 * lease.ttl().count(), ".", lease.releaser_id()));
    } else {
      call.Argument(fence);
    }
  }
}

void WriteAcquire(CallRounds rounds, const Recipient& to, ScriptCall& call) {
  const Round& first = *rounds.front();
  WriteKeys(rounds, to, call);
  call.Argument(first.lease().token());
  call.Argument(first.ttl.count());
  WriteDeadline(first, to, call);
  call.Argument(first.proposed_fence);
  call.Argument(RetentionOf(first));
  call.Argument(to.owner);
  for (const Round* round : rounds.subspan(1)) {
    call.Argument(round->lease().token());
    call.Argument(round->proposed_fence);
  }
}

void WriteWait(CallRounds rounds, const Recipient& to, ScriptCall& call) {
  WriteAcquire(rounds, to, call);
  DeclareQueues(rounds.front()->lease(), to, call);
  call.Argument(to.notifies ? SubscriberText(to.subscriber) : "");
  call.Argument(rounds.front()->lease().queue.ticket);
  call.Argument(PreviousEntryText(rounds.front()->lease(), to));
  if (rounds.front()->expects_pollers) call.Argument("polled");
}

void WriteExtend(CallRounds rounds, const Recipient& to, ScriptCall& call) {
  const Round& first = *rounds.front();
  WriteKeys(rounds, to, call, /*counters=*/false);
  call.Argument(first.lease().token());
  call.Argument(first.ttl.count());
  WriteDeadline(first, to, call);
  for (const Round* round : rounds.subspan(1)) call.Argument(round->lease().token());
}

// Writes the start that the scripts finalise, release and leave have in common. Returns the first
// round's lease.
const Lease& WriteHead(CallRounds rounds, const Recipient& to, ScriptCall& call) {
  WriteKeys(rounds, to, call);
  call.Argument(rounds.front()->lease().token());
  call.Argument(RetentionOf(*rounds.front()));
  return rounds.front()->lease();
}

void WriteFinalise(CallRounds rounds, const Recipient& to, ScriptCall& call) {
  const Lease& lease = WriteHead(rounds, to, call);
  for (std::size_t i = 0; i < lease.keys.size(); ++i) {
    call.Argument(rounds.front()->counters[to.node * lease.keys.size() + i]);
    call.Argument(lease.fences[i]);
  }
}

// A release by token writes a tombstone (R9), and one that has lost an answer reads it (rule 17).
bool UsesTombstone(const Round* release) {
  return release->lease().by_token() || release->has_lost_an_answer();
}

void WriteRelease(CallRounds rounds, const Recipient& to, ScriptCall& call) {
  WriteHead(rounds, to, call);
  for (const Round* round : rounds) {
    const Lease& lease = round->lease();
    if (round != rounds.front()) call.Argument(lease.token());
    if (!lease.queue.polls) {
      WriteFences(lease, call);
      continue;
    }
    for (std::size_t i = 0; i < lease.keys.size(); ++i) call.Argument("polls");
  }
  DeclareWaits(to, call);
  if (std::ranges::none_of(rounds, UsesTombstone)) return;
  for (const Round* round : rounds) DeclareTombstone(round->lease(), to, call);
}

std::string PauseText(const Round& release) {
  const bool waited = release.lease().queue.wanted_since != kNever;
  return absl::StrCat(kPollerPause.count(), ":", release.pause_period_us, waited ? ":1" : ":0",
                      release.expects_pollers ? "" : ":if-polled");
}

void WriteLeave(CallRounds rounds, const Recipient& to, ScriptCall& call) {
  const Round& round = *rounds.front();
  const Lease& lease = WriteHead(rounds, to, call);
  DeclareWaits(to, call);
  DeclareQueues(lease, to, call);
  call.Argument(lease.queue.retaken ? "" : to.pass);
  call.Argument(round.proposed_fence);
  const std::string entry = EntryText(lease, to);
  call.Argument(entry.empty() ? ":" + SubscriberText(to.subscriber) : entry);
  if (round.kind() == RequestKind::kDrop) return call.Argument("keep");
  call.Argument(round.pause_period_us == 0 ? "0" : PauseText(round));
  WriteFences(lease, call);
}

void WritePresent(CallRounds, const Recipient& to, ScriptCall& call) {
  call.Key(to.guard_key);
  call.Argument(SubscriberText(to.subscriber));
  call.Argument(to.owner);
}

void WriteWant(CallRounds rounds, const Recipient& to, ScriptCall& call) {
  WriteKeys(rounds, to, call);
  call.Argument(rounds.front()->ttl.count());
}

// Writes the start that the scripts of jobs have in common.
void WriteJobHead(const Lease& lease, const Recipient& to, ScriptCall& call) {
  call.Key(to.guard_key);
  call.Key(SlotTagOf(to), lease.keys.lock(to.node, 0));
  call.Key(SlotTagOf(to), RunsKeyOf(lease.keys.counter(to.node, 0)));
  call.Argument(lease.token());
}

void WriteRun(CallRounds rounds, const Recipient& to, ScriptCall& call) {
  const Lease& lease = rounds.front()->lease();
  const Firing& run = lease.job->scheduled_run;
  WriteJobHead(lease, to, call);
  call.Argument(run.instant.time_since_epoch().count());
  call.Argument(run.apart.count());
  rounds.front()->kind() == RequestKind::kRecordRun ? call.Argument(lease.fences[0])
                                                    : call.Argument("");
  call.Argument(kRunsRetention.count());
  call.Argument(to.owner);
  call.Argument(run.catch_up_to ? run.catch_up_to->time_since_epoch().count() : 0);
  for (const std::string& nonce : lease.job->earlier) call.Argument(nonce);
  if (run.unknown == Unknown::kRun) call.Argument("run");
}

void WriteWithdraw(CallRounds rounds, const Recipient& to, ScriptCall& call) {
  WriteJobHead(rounds.front()->lease(), to, call);
  call.Argument(kRunsRetention.count());
}

void WriteEnded(CallRounds rounds, const Recipient& to, ScriptCall& call) {
  WriteWithdraw(rounds, to, call);
  const Round& outcome = *rounds.front();
  call.Argument(outcome.lease().job->how_ended);
  call.Argument(std::chrono::floor<milliseconds>(to.now - outcome.sent()).count());
}

// Returns the argument that each script of scripts/parts/share_call.lua calls the time of a lease.
std::int64_t TimeOfShare(const Round& round, const Recipient& to) {
  const Lease& lease = round.lease();
  if (RowOf(round).keys == KindRow::kCreates) return lease.queue.ticket;
  // R6: without automatic extension, the next repair comes at about a third of the ttl.
  if (round.kind() == RequestKind::kRepair) {
    return lease.extension.is_automatic() ? 0 : round.ttl.count() / 2;
  }
  const bool recent = lease.share.asked > to.now - kLongestWitness && to.now <= round.deadline;
  return recent ? FloorMs(lease.share.asked) + to.clock_offset_ms : 0;
}

// See scripts/parts/share_call.lua.
void WriteShares(CallRounds rounds, const Recipient& to, ScriptCall& call) {
  const Round& first = *rounds.front();
  const bool acquires = RowOf(first).keys == KindRow::kCreates;
  WriteKeys(rounds, to, call);
  call.Argument(first.ttl.count());
  call.Argument(FloorMs(first.deadline) + 1 + to.clock_offset_ms);
  call.Argument(first.lease().queue.retaken ? "" : to.pass);
  call.Argument(to.config);
  call.Argument(kRetention.count());
  call.Argument(to.owner);
  call.Argument(static_cast<std::int64_t>(first.lease().keys.size()));
  for (const Round* round : rounds) {
    const Lease& lease = round->lease();
    const Share& share = lease.share;
    const bool leaves =
        round->kind() == RequestKind::kRelease || round->kind() == RequestKind::kRepair;
    call.Argument(lease.token());
    call.Argument(round->proposed_fence);
    call.Argument(share.limit);
    call.Argument(!share.shares ? -1 : acquires ? share.slot_argument() : share.slot);
    call.Argument(to.notifies || leaves ? EntryText(lease, to) : "");
    call.Argument(TimeOfShare(*round, to));
    if (acquires && lease.queue.previous) {
      call.Argument(PreviousEntryText(lease, to));
    } else {
      WriteFences(lease, call);
    }
  }
}

void WriteRepair(CallRounds rounds, const Recipient& to, ScriptCall& call) {
  WriteShares(rounds, to, call);
  for (const Round* round : rounds) {
    DeclareTombstone(round->lease(), to, call);
    DeclareQueues(round->lease(), to, call);
  }
}

void WriteQuery(CallRounds rounds, const Recipient& to, ScriptCall& call) {
  const Query& query = rounds.front()->query->query;
  // The key of the guard begins with the node's hash tag.
  const std::string_view tag = to.guard_key.substr(0, to.guard_key.size() - kGuardKey.size());
  for (const std::string& key : query.keys) call.Key(tag, key);
  for (const std::string& argument : query.arguments) call.Argument(argument);
  call.Argument(tag);
}

constexpr CallForm kAcquireForm = {&kAcquireScript, WriteAcquire, true};
constexpr CallForm kAcquireAllForm = {&kAcquireAllScript, WriteAcquire, true};
constexpr CallForm kWaitForm = {&kWaitScript, WriteWait};
constexpr CallForm kFinaliseForm = {&kFinaliseScript, WriteFinalise};
constexpr CallForm kExtendForm = {&kExtendScript, WriteExtend, true};
constexpr CallForm kReleaseForm = {&kReleaseScript, WriteRelease, true};
constexpr CallForm kLeaveForm = {&kLeaveScript, WriteLeave};
constexpr CallForm kPresentForm = {&kPresentScript, WritePresent};
constexpr CallForm kWantForm = {&kWantScript, WriteWant};
constexpr CallForm kRunForm = {&kFireScript, WriteRun};
constexpr CallForm kWithdrawForm = {&kWithdrawScript, WriteWithdraw};
constexpr CallForm kEndedForm = {&kEndedScript, WriteEnded};
constexpr CallForm kShareAcquireForm = {&kShareAcquireScript, WriteShares};
constexpr CallForm kShareExtendForm = {&kShareExtendScript, WriteShares};
constexpr CallForm kShareReleaseForm = {&kShareReleaseScript, WriteShares};
constexpr CallForm kRepairForm = {&kRepairScript, WriteRepair};
constexpr CallForm kResizeForm = {&kShareResizeScript, WriteShares};
constexpr CallForm kQueryForm = {nullptr, WriteQuery};

using Row = KindRow;

}  // namespace

constexpr KindRow kKindRows[] = {
    {RequestKind::kAcquire, kAcquireForm, kShareAcquireForm, ParseAcquire,  //
     Row::kAcquirer, Row::kVoters, Row::kWhileActive, Row::kCreates, /*joined=*/true},
    {RequestKind::kWait, kWaitForm, kShareAcquireForm, ParseAcquire,  //
     Row::kAcquirer, Row::kVoters, Row::kWhileActive, Row::kCreates},
    {RequestKind::kFinalise, kFinaliseForm, kFinaliseForm, ParseFinalise,  //
     Row::kAcquirer, Row::kVoters, Row::kWhileActive},
    {RequestKind::kCheckRun, kRunForm, kRunForm, ParseRun,  //
     Row::kAcquirer, Row::kConnected, Row::kWhileActive},
    {RequestKind::kRecordRun, kRunForm, kRunForm, ParseRun,  //
     Row::kAcquirer, Row::kVoters, Row::kWhileHeld},
    {RequestKind::kEndRun, kEndedForm, kEndedForm, ParseConfirmation,  //
     Row::kReleases, Row::kConnected, Row::kWhileOwed},
    {RequestKind::kAlign, kShareExtendForm, kShareExtendForm, ParseNothing,  //
     Row::kNobody, Row::kVoters, Row::kAlways},
    {RequestKind::kWant, kWantForm, kWantForm, ParseNothing,  //
     Row::kNobody, Row::kVoters, Row::kAlways},
    {RequestKind::kPresent, kPresentForm, kPresentForm, ParseNothing,  //
     Row::kNobody, Row::kConnected, Row::kAlways},
    {RequestKind::kExtend, kExtendForm, kShareExtendForm, ParseExtend,  //
     Row::kExtensions, Row::kExtenders, Row::kWhileHeld, Row::kExtends, /*joined=*/true},
    {RequestKind::kRepair, kRepairForm, kRepairForm, ParseExtend,  //
     Row::kNobody, Row::kVoters, Row::kWhileHeld, Row::kExtends, /*joined=*/true},
    {RequestKind::kRelease, kReleaseForm, kShareReleaseForm, ParseRelease,  //
     Row::kReleases, Row::kConnected, Row::kWhileOwed, Row::kDeletes, /*joined=*/true},
    {RequestKind::kDrop, kLeaveForm, kLeaveForm, ParseConfirmation,  //
     Row::kNobody, Row::kConnected, Row::kWhileOwed, Row::kDeletes},
    {RequestKind::kResize, kResizeForm, kResizeForm, ParseResize,  //
     Row::kQueries, Row::kExtenders, Row::kWhileActive},
    {RequestKind::kQuery, kQueryForm, kQueryForm, KeepReply,  //
     Row::kQueries, Row::kConnected, Row::kWhileActive},
};

const CallForm& FormOf(const Round& round) {
  const KindRow& row = RowOf(round);
  Assert(row.kind == round.kind(), "the rows of kKindRows are in the order of RequestKind");
  const Lease& lease = round.lease();
  if (lease.share.shares) return row.shared_form;
  if (row.kind == RequestKind::kAcquire && lease.keys.size() > 1) return kAcquireAllForm;
  if (row.kind == RequestKind::kRelease && lease.must_withdraw_run()) return kWithdrawForm;
  if (row.kind == RequestKind::kRelease && lease.queued()) return kLeaveForm;
  return row.form;
}

// Extensions of attached leases are not joined, because their audience depends on attached(), which
// may change before the call is sent.
bool MayBeJoined(const Round& round) {
  const Lease& lease = round.lease();
  const bool special = RowOf(round).keys == KindRow::kExtends ? lease.attached() : lease.queued();
  return RowOf(round).joined && !special && !lease.must_withdraw_run() &&
         lease.keys.Written(0).size() <= kLongestJoinedKeys;
}

void WriteDeadline(const Round& round, const Recipient& to, ScriptCall& call) {
  const KindRow& row = RowOf(round);
  if (!row.sends_ttl()) return;
  call.ArgumentsOfServer(FloorMs(round.deadline) + 1 + to.clock_offset_ms,
                         row.keys == KindRow::kCreates ? to.pass : to.config);
}

}  // namespace holdfast::core
