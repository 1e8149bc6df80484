// Parses the replies of the scripts, and the notifications of the nodes. Changes nothing. The
// comment at the top of each script lists its replies.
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

// A vote, and nothing else.
struct PlainVote {
  Vote vote;
  const char* reason = nullptr;
};
// The node rejects this client's pass: it was flushed, or set up again.
struct NotOpen {};
// By the node's clock, the request came after its deadline.
struct Late {
  std::int64_t node_ms;
};
// The grant of an exclusive lock or of a reader. The grant of a permit is a Grant (share.h).
struct Granted {
  absl::InlinedVector<std::int64_t, 1> counters;  // One for each name.
};
// The semaphore has another number of permits than the caller's.
struct OtherLimit {
  int limit;
};
struct Busy {
  std::optional<milliseconds> ttl;
  std::string_view holder;
  std::int64_t counter;
  int name;      // The index of the name that is held; -1 if unknown.
  int position;  // In the queue, from 1; 0 without a place.
  int queue_length;
  std::optional<int> holders;  // The number of readers or permits, if the lock has such holders.
  int limit;                   // Their number of permits; 0 for readers.
  std::int64_t node_us;        // The node's time; 0 if unknown.
};
struct Extended {
  bool has_lock;
  bool revoked = false;  // Somebody has released the lease by its token.
};
struct Released {
  bool had_lock;
  bool others_wait = false;  // The node has kept the lock, and awaits a release with a hand-over.
  std::string_view notification = {};  // The next holder is a caller of this client.
  bool revoked = false;                // Somebody else has deleted the lock by its token.
};
// The job has run, is still running, or may have run before the node lost its data.
struct EarlierRun {
  // kUnsure is kForgotten under Unknown::kRun: the node has marked the run anyway.
  enum class State { kDone, kRunning, kForgotten, kUnsure } state;
  std::string_view owner = {};
  // How the run ended, or since when it is running.
  std::string detail = {};
  Firing::Time refused_up_to = {};  // For kForgotten.
};

}  // namespace answer

// Views point into the reply. A ReplyView is the answer to a query.
using Answer = std::variant<answer::PlainVote, answer::NotOpen, answer::Late, answer::Granted,
                            Grant, answer::OtherLimit, answer::Busy, answer::Extended,
                            answer::Released, answer::EarlierRun, ReplyView>;

// For the table of kinds (requests.cc). `reply` is not an error.
Answer ParseAcquire(const Round& round, ReplyView reply);
Answer ParseFinalise(const Round& round, ReplyView reply);
Answer ParseRun(const Round& round, ReplyView reply);
Answer ParseResize(const Round& round, ReplyView reply);
Answer ParseExtend(const Round& round, ReplyView reply);
Answer ParseRelease(const Round& round, ReplyView reply);
// For an owed request that deletes no lock: any reply confirms it.
inline Answer ParseConfirmation(const Round&, ReplyView) { return answer::Released{false}; }
inline Answer ParseNothing(const Round&, ReplyView) { return answer::PlainVote{Vote::kGranted}; }
inline Answer KeepReply(const Round&, ReplyView reply) { return reply; }

// A node's late answer to a request for a place in a queue: <nonce>:<event>:<pass>:<lock key>.
struct Notification {
  enum class Event {
    kGrant,             // `grant` is for ReadGrantText().
    kPause,             // The lock is free, but left to polling clients for kPollerPause.
    kPauseBehindFirst,  // The same, for the callers behind the first one.
    kExpiry,            // The lock expires in `left`, which is sooner than the node may have said.
    kOut,               // The node will not serve the attempt.
  };

  std::string_view nonce;
  Event event;
  std::string_view grant;
  std::string_view pass;
  std::string_view key;
  milliseconds left;
};
std::optional<Notification> ParseNotification(std::string_view text);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_ANSWERS_H_
