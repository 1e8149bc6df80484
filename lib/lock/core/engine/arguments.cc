#include "lock/core/engine/arguments.h"

#include <algorithm>
#include <charconv>

#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "lock/core/connections/handshake.h"
#include "scripts/scripts.h"

namespace holdfast::core {
namespace {

// How long a node keeps the fencing counter of a lock that is not used. After that, the counter
// restarts above the node's largest counter. This is safe, and costs an extra round trip at most.
// parts/usual_retention.lua has this time too, for calls that do not send it.
constexpr milliseconds kCounterRetention = std::chrono::hours(1);

// A request for a permit carries a timestamp: when a quorum accepted the semaphore's number of
// permits. A timestamp older than this is not sent, because clocks drift apart, and it could not be
// converted to a node's clock (S6).
constexpr milliseconds kMaxLimitTimestampAge = std::chrono::minutes(1);

// Special arguments of the scripts that release a lock.
constexpr std::string_view kNoHandover = "";    // Do not grant the lock to the next waiter.
constexpr std::string_view kNoPause = "0";      // Do not leave the lock free for polling clients.
constexpr std::string_view kKeepLock = "keep";  // Remove only the queue entry, not the lock.
constexpr std::string_view kCallerPolls = "polls";  // The caller polls, so the queue should pause.

// Tells release.lua that the call may take its shortcut.
constexpr std::string_view kUsualRelease = "usual";

// Special arguments of fire.lua, which records the start of a job's run.
constexpr std::string_view kOnlyCheck = "";        // Look for an earlier run, but record nothing.
constexpr std::string_view kRunIfUnknown = "run";  // Run even if the node may have forgotten a run.
constexpr std::string_view kTimerRun = "timer";    // The record is to say Trigger::kTimer.
constexpr std::string_view kRepeatRun = "repeat";  // The record is to say Trigger::kRepeat.

constexpr int kSlotOfExclusiveLock = -1;  // Sent in place of a permit's slot number.

// Returns for how many ms the nodes keep the fencing counter. A probe only tests the nodes, with a
// lock that is never used again, so its counter may expire at once.
std::int64_t CounterRetentionMsOf(const Round& round) {
  return round.is_probe ? 1 : kCounterRetention.count();
}

// Returns the hash tag that puts all keys into one hash slot, or "" if the node does not need it.
std::string_view HashTagOf(const Recipient& to) { return to.needs_one_slot ? kOneSlotTag : ""; }

// Returns `time` in Unix milliseconds by the node's clock, rounded up.
std::int64_t TimeOnNode(TimePoint time, const Recipient& to) {
  return FloorMs(time) + 1 + to.clock_offset_ms;
}

std::int64_t DeadlineOnNode(const Round& round, const Recipient& to) {
  return TimeOnNode(round.deadline, to);
}

std::string_view OwnerOf(const Lease& lease, const Recipient& to) {
  return lease.owner.empty() ? to.owner : lease.owner;
}

// Returns the pass, the token that lets a script grant the lock to the next waiter, or kNoHandover
// if the caller wants the lock again at once.
std::string_view HandoverPassOf(const Lease& lease, const Recipient& to) {
  return lease.queue.will_be_retaken ? kNoHandover : to.pass;
}

// Returns a queue entry without its leading nonce: ":<client>:<ttl>:<pass>", and for a reader or a
// permit also "/<limit>/<slot>". The pass is the token that lets the node grant the lock.
std::string QueueEntryText(const Lease& lease, const Recipient& to,
                           const SubscriberIds& subscribers, int preferred_slot) {
  const std::uint64_t subscriber = subscribers.empty() ? 0 : subscribers[to.node];
  std::string entry = absl::StrCat(":", SubscriberText(subscriber), ":", lease.ttl().count(), ":",
                                   ToAbsl(to.queue_pass));
  const Share& share = lease.share;
  if (share.is_shared && !share.was_downgraded) {
    absl::StrAppend(&entry, "/", share.limit, "/", preferred_slot);
  }
  return entry;
}

// Returns the queue entry that `lease` may have on the node, without its nonce; "" if it has none.
std::string QueueEntryText(const Lease& lease, const Recipient& to) {
  if (!lease.queue.has_requested_entry(to.node)) return "";
  return QueueEntryText(lease, to, lease.queue.subscribers, lease.share.slot_argument());
}

// Returns the queue entry of the attempt that `lease` replaces, including its nonce, or "".
std::string PreviousEntryText(const Lease& lease, const Recipient& to) {
  const std::optional<QueueEntryId>& previous = lease.queue.previous_entry;
  if (!previous) return "";
  return std::string(previous->nonce.data(), kNonceDigits) +
         QueueEntryText(lease, to, previous->subscribers, previous->preferred_slot);
}

// Writes the key of the node's metadata, and then the key of each lock. With `with_counters`, each
// lock is followed by the key of its fencing counter.
void WriteKeys(RoundsInCall rounds, const Recipient& to, ScriptCall& call,
               bool with_counters = true) {
  call.Key(to.guard_key);
  for (const Round* round : rounds) {
    const KeySet& keys = round->lease().keys;
    if (with_counters && !to.needs_one_slot) {
      call.Keys(2 * keys.size(), keys.Encoded(to.node));
      continue;
    }
    for (std::size_t i = 0; i < keys.size(); ++i) {
      call.Key(HashTagOf(to), keys.lock(to.node, i));
      if (with_counters) call.Key(HashTagOf(to), keys.counter(to.node, i));
    }
  }
}

// The Declare functions list keys whose names the scripts compute themselves, because some servers
// and proxies let a script access only the keys in KEYS. The tombstone is a key that marks a lock
// as released by another process.
void DeclareTombstone(const Lease& lease, const Recipient& to, ScriptCall& call) {
  call.Key(to.guard_key,
           absl::StrCat(ToAbsl(kTombstonePrefix.substr(kGuardKey.size())), ToAbsl(lease.nonce())));
}

// Adds the key of each lock's queue to the script's KEYS.
void DeclareQueueKeys(const Lease& lease, const Recipient& to, ScriptCall& call) {
  for (std::size_t i = 0; i < lease.keys.size(); ++i) {
    const std::string_view counter = lease.keys.counter(to.node, i);
    const std::size_t tag_size = counter.find(kCounterPrefix);
    call.Key(HashTagOf(to), counter.substr(0, tag_size), kQueuePrefix,
             counter.substr(tag_size + kCounterPrefix.size()));
  }
}

// Declares the key that shows whether anybody has queued on the node recently.
void DeclareRecentWaitersKey(const Recipient& to, ScriptCall& call) {
  call.Key(to.guard_key, kRecentWaitersKey.substr(kGuardKey.size()));
}

// Writes the keys by which a script finds out whether anybody waits for the locks of `rounds`.
void WriteKeysToFindQueues(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  if (to.denies_exists) {
    DeclareRecentWaitersKey(to, call);
    return;
  }
  for (const Round* round : rounds) DeclareQueueKeys(round->lease(), to, call);
}

// Writes the fencing token once for each lock.
//
// A client that has taken the lock over from another process knows no fencing token. It writes
// "-<tombstone ttl in ms>.<releaser ID>" instead. Its release then leaves a tombstone, a key that
// keeps the original holder from restoring the lock. The tombstone must outlast both the resending
// of the release and the holder's last repair, which take up to max_ttl each (R9). The ID gets a
// leading zero, because parts/revocation.lua recognizes a break, whose ID is 0, by the text "00".
void WriteFencesOrTombstone(const Lease& lease, ScriptCall& call) {
  for (std::size_t i = 0; i < lease.keys.size(); ++i) {
    if (lease.is_attached_by_token()) {
      call.Argument(absl::StrCat("-", lease.tombstone_ttl().count(), ".0", lease.releaser_id()));
    } else {
      call.Argument(lease.fence);
    }
  }
}

// Adds the last argument of a release that has a deadline (parts/release_deadline.lua).
void WriteReleaseDeadline(const Lease& lease, const Recipient& to, ScriptCall& call) {
  const TimePoint deadline = lease.takeover.release_by;
  if (deadline != kNever) call.Argument(absl::StrCat("before:", TimeOnNode(deadline, to)));
}

// Adds the last arguments of a call that takes, extends or releases exclusive locks. They save its
// wrapper from working out the bucket of each lock (parts/given_buckets.lua).
void WriteBucketsOfLocks(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  if (!call.is_wrapped()) return;
  constexpr std::size_t kHashDigits = 7;
  const std::size_t locks_per_request = rounds.front()->lease().keys.size();
  const std::size_t lock_count = rounds.size() * locks_per_request;
  if (to.sha1 == nullptr) {
    for (std::size_t i = 0; i < lock_count + 1; ++i) call.Argument(std::string_view());
    return;
  }
  std::string hashes;
  hashes.reserve(to.guard_key.size() + lock_count * kHashDigits);
  hashes.append(to.guard_key);
  for (const Round* round : rounds) {
    for (std::size_t i = 0; i < locks_per_request; ++i) {
      const Sha1Digits digits = to.sha1(HashTagOf(to), round->lease().keys.lock(to.node, i));
      unsigned hash = 0;
      std::from_chars(digits.data(), digits.data() + kHashDigits, hash, /*base=*/16);
      hashes.append(digits.data(), kHashDigits);
      call.Argument(std::string("l").append(Digits(hash % kBucketsOfNewTable).view()));
    }
  }
  call.Argument(hashes);
}

// Writes the argument of an attempt that says when the node creates a missing fencing counter
// (parts/counter_rule.lua).
void WriteCounterRule(const Round& round, const Recipient& to, ScriptCall& call) {
  const bool has_several_locks = round.lease().keys.size() > 1;
  if (has_several_locks || round.is_probe || to.counter_creation == CounterCreation::kAlways) {
    call.Argument(CounterRetentionMsOf(round));
  } else if (to.counter_creation == CounterCreation::kIfOvertaken) {
    call.Argument("if-overtaken");
  } else {
    call.Argument("never");
  }
}

// Writes the keys and arguments that acquire.lua, acquire_all.lua and wait.lua have in common.
void WriteAttempts(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  const Round& first = *rounds.front();
  WriteKeys(rounds, to, call);
  call.Argument(first.lease().nonce());
  call.Argument(first.ttl.count());
  WriteNodeArguments(first, to, call);
  call.Argument(first.proposed_fence);
  WriteCounterRule(first, to, call);
  call.Argument(to.owner);
  for (const Round* round : rounds.subspan(1)) {
    call.Argument(round->lease().nonce());
    call.Argument(round->proposed_fence);
  }
}

// Writes the keys and the first two arguments of finalise.lua and leave.lua.
void WriteCommonArguments(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  const Round& first = *rounds.front();
  WriteKeys(rounds, to, call);
  call.Argument(first.lease().nonce());
  call.Argument(CounterRetentionMsOf(first));
}

// Whether the release needs the tombstone, the key that marks a lock as released by token. A
// release by token writes it (R9). A release whose answer was lost reads it, to learn whether
// somebody else has deleted the lock (rule 17). The release after a job's run reads it, to learn
// whether the job has released the lock itself (J24).
bool UsesTombstone(const Round* release) {
  const Lease& lease = release->lease();
  return lease.is_attached_by_token() || release->has_lost_an_answer() || lease.has_started_run();
}

// Returns the argument that lets leave.lua pause the queue, so that polling clients get a chance:
// "<pause in ms>:<start of the current pause interval>:<waited>". <waited> is 1 if this client
// acquired the lock itself. Releases::PlanHandOver() has then checked that it began to wait before
// that interval. With the suffix ":if-polled", the node pauses only if it knows of a polling
// client.
std::string QueuePauseArgument(const Round& release) {
  const bool has_waited = release.lease().queue.wanted_since != kNever;
  return absl::StrCat(kPollerPause.count(), ":", release.pause_period_start_us,
                      has_waited ? ":1" : ":0", release.expects_pollers ? "" : ":if-polled");
}

// Writes the keys and the first argument of fire.lua, withdraw.lua and ended.lua.
void WriteCommonJobArguments(const Lease& lease, const Recipient& to, ScriptCall& call) {
  call.Key(to.guard_key);
  call.Key(HashTagOf(to), lease.keys.lock(to.node, 0));
  call.Key(HashTagOf(to), RunRecordsKeyOf(lease.keys.counter(to.node, 0)));
  call.Argument(lease.nonce());
}

// Returns the time that WriteSharedLockArguments() sends for each lease: the queue ticket for an
// attempt, the length of a pause for a repair, and otherwise the timestamp of the permit limit.
std::int64_t TimeArgumentOf(const Round& round, const Recipient& to) {
  const Lease& lease = round.lease();
  // An attempt sends its ticket, which orders the queue: the time when its caller began to wait.
  if (IsAttempt(round)) return lease.queue.ticket;
  // If a node cannot restore the keys (a repair), it pauses the lock's queue for this many ms; 0
  // selects the default. Without automatic extension, the next repair is expected after about a
  // third of the ttl, so half the ttl covers it (R6). An attempt that keeps its lock is quicker.
  if (round.kind() == RequestKind::kRepair) {
    const bool is_keeping = lease.phase() == Lease::Phase::kAcquiring;
    return lease.extension.is_automatic() || is_keeping ? 0 : round.ttl.count() / 2;
  }
  // Other requests send the time at which a quorum accepted the number of permits, or 0. A node
  // keeps the number with the later time (S6).
  const bool is_recent =
      lease.share.requested_at > to.now - kMaxLimitTimestampAge && to.now <= round.deadline;
  return is_recent ? FloorMs(lease.share.requested_at) + to.clock_offset_ms : 0;
}

// Returns the permit number to send: the preferred one for an attempt, otherwise the granted one.
std::int64_t PermitSlotArgumentOf(const Share& share, bool is_attempt) {
  if (!share.is_shared) return kSlotOfExclusiveLock;
  return is_attempt ? share.slot_argument() : share.slot;
}

}  // namespace

void WriteNodeArguments(const Round& round, const Recipient& to, ScriptCall& call) {
  if (IsRelease(round)) return;
  call.ArgumentsOfServer(DeadlineOnNode(round, to), IsAttempt(round) ? to.pass : to.config_id);
}

void WriteAcquire(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  WriteAttempts(rounds, to, call);
  WriteBucketsOfLocks(rounds, to, call);
}

// For acquire.lua, which refuses a lock that has a queue if it gets these further keys.
void WriteYieldingAcquire(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  WriteAcquire(rounds, to, call);
  WriteKeysToFindQueues(rounds, to, call);
}

// For wait.lua, which grants the lock or puts the attempt into its queue.
void WriteAcquireOrQueue(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  const Round& round = *rounds.front();
  const Lease& lease = round.lease();
  WriteAttempts(rounds, to, call);
  DeclareQueueKeys(lease, to, call);
  // Without a client ID, the node creates no queue entry.
  const std::string client_id = to.can_be_notified ? SubscriberText(to.subscriber) : "";
  call.Argument(client_id);
  call.Argument(lease.queue.ticket);
  call.Argument(PreviousEntryText(lease, to));
}

void WriteExtend(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  const Round& first = *rounds.front();
  WriteKeys(rounds, to, call, /*with_counters=*/false);
  call.Argument(first.lease().nonce());
  call.Argument(first.ttl_on_nodes().count());
  WriteNodeArguments(first, to, call);
  for (const Round* round : rounds.subspan(1)) call.Argument(round->lease().nonce());
  WriteBucketsOfLocks(rounds, to, call);
}

// For set_owner.lua.
void WriteSetOwner(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  const Lease& lease = rounds.front()->lease();
  WriteKeys(rounds, to, call, /*with_counters=*/false);
  call.Argument(lease.nonce());
  call.Argument(lease.owner);
}

// For finish.lua, which lets a kept lock expire at its kept time.
void WriteFinish(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  const Round& round = *rounds.front();
  const milliseconds left = std::max(round.lease().KeptTimeLeft(to.now), milliseconds(1));
  WriteKeys(rounds, to, call);
  call.Argument(round.lease().nonce());
  call.Argument(left.count());
  call.Argument(DeadlineOnNode(round, to));
}

// For finalise.lua, which raises the node's fencing counters to the holder's fencing token.
void WriteFinaliseFence(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  const Round& round = *rounds.front();
  const Lease& lease = round.lease();
  WriteCommonArguments(rounds, to, call);
  for (std::size_t i = 0; i < lease.keys.size(); ++i) {
    const std::int64_t granted_counter = round.counters[to.node * lease.keys.size() + i];
    call.Argument(granted_counter);
    call.Argument(lease.fence);
  }
}

void WriteRelease(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  const Round& first = *rounds.front();
  const bool uses_tombstones = std::ranges::any_of(rounds, UsesTombstone);
  const bool has_deadline = first.lease().takeover.release_by != kNever;
  const bool is_usual =
      first.lease().keys.size() == 1 && !uses_tombstones && !has_deadline && !first.is_probe;
  WriteKeys(rounds, to, call);
  call.Argument(first.lease().nonce());
  if (is_usual) {
    call.Argument(kUsualRelease);
  } else {
    call.Argument(CounterRetentionMsOf(first));
  }
  for (const Round* round : rounds) {
    const Lease& lease = round->lease();
    if (round != rounds.front()) call.Argument(lease.nonce());
    if (lease.queue.is_caller_polling) {
      for (std::size_t i = 0; i < lease.keys.size(); ++i) call.Argument(kCallerPolls);
    } else {
      WriteFencesOrTombstone(lease, call);
    }
  }
  if (is_usual) {
    WriteKeysToFindQueues(rounds, to, call);
    WriteBucketsOfLocks(rounds, to, call);
    return;
  }
  WriteReleaseDeadline(first.lease(), to, call);
  WriteBucketsOfLocks(rounds, to, call);
  DeclareRecentWaitersKey(to, call);
  if (!uses_tombstones) return;
  for (const Round* round : rounds) DeclareTombstone(round->lease(), to, call);
}

// For leave.lua, which removes the lease's queue entry and hands the lock to the next waiter.
void WriteLeaveQueue(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  const Round& round = *rounds.front();
  const Lease& lease = round.lease();
  WriteCommonArguments(rounds, to, call);
  DeclareRecentWaitersKey(to, call);
  DeclareQueueKeys(lease, to, call);
  call.Argument(HandoverPassOf(lease, to));
  call.Argument(round.proposed_fence);
  const std::string entry = QueueEntryText(lease, to);
  // The text of a queue entry includes this client's ID. Without an entry, send the ID alone. If
  // the next waiter belongs to this client too, the node can then report the handover in its reply.
  call.Argument(entry.empty() ? ":" + SubscriberText(to.subscriber) : entry);
  if (round.kind() == RequestKind::kDequeue) {
    call.Argument(kKeepLock);
    return;
  }
  if (round.pause_period_start_us == 0) {
    call.Argument(kNoPause);
  } else {
    call.Argument(QueuePauseArgument(round));
  }
  WriteFencesOrTombstone(lease, call);
  WriteReleaseDeadline(lease, to, call);
}

void WriteSurvivalCheck(RoundsInCall, const Recipient& to, ScriptCall& call) {
  call.Key(to.guard_key);
}

// For present.lua, which shows the node that this waiting client is still alive.
void WriteWaiterPresence(RoundsInCall, const Recipient& to, ScriptCall& call) {
  call.Key(to.guard_key);
  call.Argument(SubscriberText(to.subscriber));
  call.Argument(to.owner);
}

// For want.lua, which blocks new readers and permits while a writer waits.
void WriteCallToBlockReaders(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  const milliseconds block_for = rounds.front()->ttl;
  WriteKeys(rounds, to, call);
  call.Argument(block_for.count());
}

// For fire.lua, which checks or writes a run record.
void WriteCheckOrRecordRun(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  const Round& round = *rounds.front();
  const Lease& lease = round.lease();
  const Firing& run = lease.job->scheduled_run;
  const std::int64_t scheduled_ms = run.instant.time_since_epoch().count();
  const std::int64_t deduplication_window_ms = run.apart.count();
  const std::int64_t catch_up_to_ms =
      run.catch_up_to ? run.catch_up_to->time_since_epoch().count() : 0;
  WriteCommonJobArguments(lease, to, call);
  call.Argument(scheduled_ms);
  call.Argument(deduplication_window_ms);
  if (round.kind() == RequestKind::kRecordRun) {
    call.Argument(lease.fence);
  } else {
    call.Argument(kOnlyCheck);
  }
  call.Argument(kRunRecordRetention.count());
  call.Argument(OwnerOf(lease, to));
  call.Argument(catch_up_to_ms);
  for (const std::string& nonce : lease.job->earlier_nonces) call.Argument(nonce);
  if (run.trigger == Trigger::kTimer) call.Argument(kTimerRun);
  if (run.trigger == Trigger::kRepeat) call.Argument(kRepeatRun);
  if (lease.job->is_recoverable()) {
    const RunStart& start = lease.job->start;
    call.Argument(absl::StrCat("recover:", run.recoveries, ":", start.recovery, ":",
                               start.recorded_time.time_since_epoch().count()));
  }
  if (run.unknown == Unknown::kRun) call.Argument(kRunIfUnknown);
}

// For withdraw.lua, which removes the run record of a job that did not start.
void WriteRunRecordRemoval(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  WriteCommonJobArguments(rounds.front()->lease(), to, call);
  call.Argument(kRunRecordRetention.count());
}

// For ended.lua, which records how a run ended. Its arguments begin with those of withdraw.lua.
void WriteRunOutcome(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  WriteRunRecordRemoval(rounds, to, call);
  const Round& outcome = *rounds.front();
  const milliseconds ended_ago = std::chrono::floor<milliseconds>(to.now - outcome.sent_at());
  call.Argument(outcome.lease().job->outcome);
  call.Argument(ended_ago.count());
}

// For repair.lua and all share_*.lua scripts, which take the same keys and arguments.
void WriteSharedLockArguments(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  const Round& first = *rounds.front();
  const bool is_attempt = IsAttempt(first);
  const auto names_per_lease = static_cast<std::int64_t>(first.lease().keys.size());
  WriteKeys(rounds, to, call);
  call.Argument(first.ttl_on_nodes().count());
  call.Argument(DeadlineOnNode(first, to));
  call.Argument(HandoverPassOf(first.lease(), to));
  call.Argument(to.config_id);
  call.Argument(kCounterRetention.count());
  call.Argument(OwnerOf(first.lease(), to));
  call.Argument(names_per_lease);
  for (const Round* round : rounds) {
    const Lease& lease = round->lease();
    const bool removes_entry =
        round->kind() == RequestKind::kRelease || round->kind() == RequestKind::kRepair;
    const bool sends_entry = to.can_be_notified || removes_entry;
    call.Argument(lease.nonce());
    call.Argument(round->proposed_fence);
    call.Argument(lease.share.limit);
    call.Argument(PermitSlotArgumentOf(lease.share, is_attempt));
    call.Argument(sends_entry ? QueueEntryText(lease, to) : "");
    call.Argument(TimeArgumentOf(*round, to));
    // An attempt has no fencing token yet. In the token's position, it sends the queue entry of the
    // call's previous attempt, which the node replaces.
    if (is_attempt && lease.queue.previous_entry) {
      call.Argument(PreviousEntryText(lease, to));
    } else {
      WriteFencesOrTombstone(lease, call);
    }
  }
}

void WriteSharedLockRelease(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  WriteSharedLockArguments(rounds, to, call);
  WriteReleaseDeadline(rounds.front()->lease(), to, call);
}

// For repair.lua, which restores the keys of a held lock on a node that lacks them.
void WriteRepair(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  WriteSharedLockArguments(rounds, to, call);
  for (const Round* round : rounds) {
    DeclareTombstone(round->lease(), to, call);
    DeclareQueueKeys(round->lease(), to, call);
  }
}

void WriteQuery(RoundsInCall rounds, const Recipient& to, ScriptCall& call) {
  const Query& query = rounds.front()->query->query;
  // The key of the node's metadata begins with the node's hash tag.
  const std::string_view tag = to.guard_key.substr(0, to.guard_key.size() - kGuardKey.size());
  for (const std::string& key : query.keys) call.Key(tag, key);
  // A query's own keys need not include the guard, so its wrapper gets it as the last key.
  if (call.is_wrapped()) call.Key(to.guard_key);
  for (const std::string& argument : query.arguments) call.Argument(argument);
  call.Argument(tag);
}

}  // namespace holdfast::core
