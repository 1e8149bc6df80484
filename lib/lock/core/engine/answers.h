// Parses the replies of the Lua scripts into the structs of the namespace `answer`, and the Pub/Sub
// messages of the nodes into Notification. The comment at the top of each script lists its replies.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_ANSWERS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_ANSWERS_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>

#include "lock/core/engine/records.h"
#include "redis/core/reply.h"

namespace holdfast::core {
namespace answer {

// An answer that needs no handling except to count its vote.
struct PlainVote {
  Vote vote;
  const char* reason = nullptr;  // Explains the vote in error messages. May be null.
};
// The node refuses to vote: it is in quarantine, or was flushed or reconfigured since this client
// last checked it.
struct MayNotVote {};
// By the node's clock, the request came after its deadline.
struct Late {
  std::int64_t node_ms;  // The node's Unix time.
};
// The node has granted an exclusive lock or a read lock. For the permit of a semaphore, the answer
// is a Grant (share.h) instead.
struct Granted {
  absl::InlinedVector<std::int64_t, 1> counters;  // The fencing counter of each lock name.
};
// The node refuses, because the semaphore has `limit` permits, not the caller's number.
struct LimitMismatch {
  int limit;
};
// The node refuses an attempt, because somebody else holds the lock or is ahead in the queue.
struct LockBusy {
  std::optional<milliseconds> ttl;  // Until the holder's key expires; nullopt if it never does.
  std::string_view holder;          // The holder's `owner` text.
  std::int64_t counter;             // The holder's fencing counter; 0 if it has none.
  int name_index;                   // The index of the name that is held; -1 if unknown.
  int position;  // The attempt's position in the queue, from 1; 0 without a queue entry.
  int queue_length;
  std::optional<int> holders;  // The number of readers or permits, if the lock has such holders.
  int limit;                   // The semaphore's number of permits; 0 for readers.
  std::int64_t node_us;        // The node's Unix time; 0 if unknown.
  bool is_kept;                // Whether the holder has requested the lock with `keep_for`.
};
// The answer to an extension, or to a repair, which restores a held lock's missing keys.
struct Extended {
  bool has_lock;  // Whether the node has the lock for this holder.
  Revocation revocation = Revocation::kNone;
};
// The node has executed a release, removed a queue entry, or stored a job's outcome. These requests
// are repeated until each node confirms them. Only a release sets all members.
struct Confirmation {
  // Whether the node had the lock for this holder when the release arrived, or has stored the
  // outcome in this holder's run record.
  bool had_lock;
  // The node has kept the lock because others wait, and needs a release that can hand it over.
  bool needs_handover = false;
  // If the node has handed the lock to a waiter of this client: the notification of that grant.
  std::string_view notification = {};
  Revocation revocation = Revocation::kNone;  // Only that by somebody else.
};
// The node knows of an earlier run of the job, or cannot rule one out.
struct EarlierRun {
  enum class State {
    kDone,         // The scheduled time has a run or another outcome; `refusal` says which.
    kRunning,      // The previous run is still in progress.
    kForgotten,    // The node may have lost the record of this run, and refuses it.
    kUnsure,       // Like kForgotten, but the node accepts the run, as the caller has asked.
    kInProgress,   // This very run has started, may be recovered, and still holds the lock (J26).
    kInterrupted,  // The same, but the run has been stopped, or no longer holds the lock.
  };

  State state;
  std::string_view owner = {};  // Who has started the run, or has paused or resumed the job.
  std::string detail = {};      // For messages: how the run ended, or since when it is running.
  // Why the node refuses the run, if `state` is kDone.
  RunRefusal refusal = RunRefusal::kAlreadyRun;
  Firing::Time refused_up_to = {};  // For kForgotten: the latest scheduled time that is refused.
  RunStart next_start = {};  // For kInProgress and kInterrupted: what a recovery needs at least.
};
// What would preserve a kept lock if the node's server crashed. survival.lua explains the members.
// All but the policy are 0 or empty if the server hides its replicas.
struct Safeguards {
  std::string_view policy;
  bool lacks_file;
  std::int64_t replicas;
  bool expects_replica;
  bool has_backlog;
  std::string_view replication_id;
  std::int64_t offset;
  std::int64_t copied_offset;
  bool awaits_file;
};

}  // namespace answer

// Any parsed reply. Its string views point into the reply. The answer to a query stays a ReplyView.
using Answer =
    std::variant<answer::PlainVote, answer::MayNotVote, answer::Late, answer::Granted, Grant,
                 answer::LimitMismatch, answer::LockBusy, answer::Extended, answer::Confirmation,
                 answer::EarlierRun, answer::Safeguards, ReplyView>;

// The parsers of the scripts' replies, which must not be errors. kRequestTraits (requests.cc)
// assigns one to each kind of request.
Answer ParseAcquire(const Round& round, ReplyView reply);
// For a request that raises the node's fencing counters to the holder's fencing token.
Answer ParseFinalise(const Round& round, ReplyView reply);
Answer ParseSetOwner(const Round& round, ReplyView reply);
// For a request that checks or records whether a job's scheduled run has been started.
Answer ParseRun(const Round& round, ReplyView reply);
// For a request that changes a semaphore's number of permits.
Answer ParseResize(const Round& round, ReplyView reply);
Answer ParseExtend(const Round& round, ReplyView reply);
Answer ParseSafeguards(const Round& round, ReplyView reply);
Answer ParseRelease(const Round& round, ReplyView reply);
// For the outcome of a job's run. Any reply confirms it, but not every node has the run's record.
inline Answer ParseRunEnd(const Round&, ReplyView reply) {
  return answer::Confirmation{.had_lock = reply.text() == "NOTED"};
}
// For a request that needs confirmation but deletes no lock: any reply confirms it.
inline Answer ParseConfirmation(const Round&, ReplyView) {
  return answer::Confirmation{.had_lock = false};
}
// For a request whose reply does not matter: any reply counts as a grant.
inline Answer IgnoreReply(const Round&, ReplyView) { return answer::PlainVote{Vote::kGranted}; }
// For a query, whose caller parses any reply but SHUT.
Answer ParseQuery(const Round& round, ReplyView reply);

// A node's Pub/Sub message to an attempt that waits in its queue. Its format is
// <nonce>:<event>:<pass>:<lock key>.
struct Notification {
  enum class Event {
    kGrant,             // The node has handed the lock to the attempt.
    kPause,             // The lock is free, but left to polling clients for kPollerPause.
    kPauseBehindFirst,  // As kPause, but the attempt is not the first in the queue.
    kExpiry,     // The holder's key expires in `expires_in`, maybe earlier than last reported.
    kNotServed,  // The node will not serve this attempt, so the caller must queue again.
  };

  std::string_view nonce;  // The random ID of the attempt.
  Event event;
  std::string_view event_text;  // The unparsed <event>. For kGrant, ParseGrant() parses it.
  // The pass that the attempt's request carried. Each server issues its own pass to a client, so
  // this shows which server has queued the attempt.
  std::string_view pass;
  std::string_view key;     // The Redis key of the lock.
  milliseconds expires_in;  // For kExpiry.
};
std::optional<Notification> ParseNotification(std::string_view text);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_ANSWERS_H_
