// The records of the engine: leases, rounds and acquisitions. This header is private to the engine.
#ifndef HOLDFAST_LOCK_CORE_RECORDS_H_
#define HOLDFAST_LOCK_CORE_RECORDS_H_

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "holdfast/detail/completion.h"
#include "holdfast/nodes.h"
#include "holdfast/options.h"
#include "lock/core/key_set.h"
#include "lock/core/limits.h"
#include "lock/core/nodes/quorum.h"
#include "lock/core/outcome.h"
#include "lock/core/share.h"
#include "lock/core/validity.h"

namespace holdfast::core {

class Engine;

// The numbers of the engine's slots. Each kind of slot has its own type.
enum class LeaseNo : std::uint32_t { kNone = 0xFFFF'FFFF };
enum class RoundNo : std::uint32_t { kNone = 0xFFFF'FFFF };
enum class AcquisitionNo : std::uint32_t { kNone = 0xFFFF'FFFF };

// Identifies a lease while it is open. A request with the id of a closed lease fails as lost.
struct LeaseId {
  LeaseNo slot = LeaseNo::kNone;
  std::uint32_t generation = 0;
};

// The engine reports changes of a lease to its holder through this interface.
class LeaseObserver {
 public:
  // `lost_at` is when OnLost() will be called if the validity does not change. Returns false if the
  // holder's own clock has already reported the loss. Then the lease is lost.
  virtual bool OnValidity(TimePoint valid_until, TimePoint lost_at) = 0;
  virtual void OnLost() = 0;  // Called once. The loss is final.

 protected:
  ~LeaseObserver() = default;
};

using AcquireDone = absl::AnyInvocable<void(Engine&, absl::StatusOr<LeaseId>)>;
using StatusDone = detail::Completion<absl::Status>;
using InspectDone = absl::AnyInvocable<void(Inspection)>;
using VotesDone = absl::AnyInvocable<void(std::vector<NodeVote>)>;

// The members that have their defaults in each new lease.
struct LeaseFacts {
  enum class Phase : std::uint8_t {
    kAcquiring,
    kHeld,
    kLost,   // Expired, or gone on so many nodes that no quorum is left. Final.
    kEnded,  // Released, undone or forgotten: the holder has no claim any more.
  };

  Phase phase = Phase::kAcquiring;
  bool open = false;                   // A caller has its LeaseId.
  bool stretched = false;              // An extension was sent.
  bool attached = false;               // Taken over by its token, and not extended yet.
  bool kept = false;                   // Extended automatically.
  NodeSet told;                        // Nodes that may have its keys.
  NodeSet adrift;                      // Nodes that lost a connection with a request unanswered.
  TimePoint adrift_until = kLongAgo;   // Such a request may be executed until then.
  int rounds = 0;                      // Rounds that refer to the lease.
  int extending = 0;                   // The number of extensions under way.
  RoundNo extension = RoundNo::kNone;  // The latest extension.
  TimePoint gone_by = kLongAgo;        // By then all its keys have expired.
  TimePoint valid_until = kLongAgo;
  TimePoint kept_until = kNever;  // The end of max_hold.
  milliseconds ttl{0};
  nanoseconds margin{0};  // The holder is notified this long before the end.
  LeaseObserver* observer = nullptr;
  bool fires = false;       // The instant of its job may be marked, although the job does not run.
  bool unlocked = false;    // The job continues without the lock. See Overlap::kAllow.
  bool queued = false;      // Nodes may have the lease in the lock's queue.
  bool gives_way = false;   // See AcquireOptions::gives_way.
  bool retaken = false;     // The caller retakes the lock at once, so there is no hand-over.
  std::int64_t ticket = 0;  // The place in the queue: the smallest ticket is served first.
  TimePoint wanted_since = kNever;  // When the caller began to wait; kNever if attached.
  RoundNo wait = RoundNo::kNone;    // The kWait round, while its grants count.
  NodeSet places;                   // Nodes that may still queue the lease after its grant.
  Share share;

  // Returns until when the release is retried on unreached nodes. A lease with a job's mark is
  // retried for longer, because the mark outlives the lock.
  TimePoint owed_until() const { return fires ? gone_by + std::chrono::hours(1) : gone_by; }
};

// The job that runs under a lease.
struct LeaseJob {
  Firing firing;
  std::vector<std::string> earlier;  // The nonces of earlier attempts that may have left marks.
  std::string how_ended;             // May be empty.
};

// A nonce and its keys, from the first request until no key can be left.
struct LeaseSlot : LeaseFacts {
  bool used = false;
  std::uint32_t generation = 0;  // See LeaseId.
  std::array<char, kNonceDigits> nonce;
  KeySet keys;
  absl::InlinedVector<std::int64_t, 1> fences;  // One for each name; 0 while there are none.
  Validity validity;
  std::unique_ptr<LeaseJob> job;  // Null for most locks.

  std::string_view token() const { return {nonce.data(), nonce.size()}; }
};

// The members that have their defaults in each new round.
struct RoundFacts {
  enum class Kind : std::uint8_t {
    kAcquire,
    kWait,  // As kAcquire, but nodes that refuse put the attempt into the lock's queue.
    kFinalise,
    kFire,     // Marks the instant of a job.
    kFired,    // Asks whether the instant is marked.
    kEnded,    // Notes how the job ended.
    kDrop,     // Takes a detached lock out of the queues.
    kPresent,  // Tells the nodes that a waiting client is still alive.
    kAlign,    // Moves a permit to the slot that its quorum agreed on.
    kResize,   // Sets the number of permits.
    kWant,     // Keeps new readers and permits out, for a writer without a place.
    kExtend,
    kRelease,
    kInspect
  };

  Kind kind = Kind::kAcquire;
  bool active = false;       // The decision is still needed.
  bool gated = false;        // Waits for the first connections; nothing was sent.
  bool automatic = false;    // kExtend: made by the keeper.
  bool hasty = false;        // Began while some nodes were connecting for the first time.
  bool probe = false;        // Made by Engine::Probe().
  bool overdue = false;      // The deadline passed before the decision.
  NodeSet spared;            // Nodes that need not be asked.
  NodeSet owed;              // kRelease: nodes that must still confirm.
  NodeSet undone;            // kRelease: nodes that have confirmed at least once.
  NodeSet unheard;           // kRelease: nodes whose answer was lost.
  NodeSet asked;             // kRelease: nodes that have not answered yet.
  NodeSet settles;           // kRelease: nodes whose confirmation will be final.
  NodeSet early;             // kRelease: nodes that were asked too early to hand the lock over.
  NodeSet given_text;        // Nodes that were sent the text of the script.
  NodeSet alone;             // Nodes whose call must not be joined.
  NodeSet runs;              // kFired: nodes on which the last run of the job goes on.
  NodeSet forgot;            // kFire: nodes that may have forgotten whether the job has run.
  NodeSet queued;            // kWait: nodes that have the attempt in the queue.
  NodeSet asked_in;          // kWait: nodes that were asked for a place in the queue.
  NodeSet renewed;           // kWait: nodes that still have the place of the attempt before.
  bool behind_last = false;  // kWait: there it is behind that place.
  std::size_t gate_index = 0;
  int outstanding = 0;  // Commands without an answer.
  LeaseNo lease = LeaseNo::kNone;
  AcquisitionNo acquisition = AcquisitionNo::kNone;  // kAcquire, kFinalise, kFire, kFired
  std::uint32_t runs_seen = 0;                       // Runs that had been seen at `sent`.
  TimePoint sent;                                    // Read before the first byte was sent.
  milliseconds ttl{0};                               // kAcquire, kExtend
  std::int64_t hint = 0;                             // kAcquire, kWait, kRelease
  std::int64_t way_us = 0;                           // kRelease: see Engine::PlanHandOver().
  TimePoint deadline;
};

// Whether such a round takes a lock.
inline bool Acquires(RoundFacts::Kind kind) {
  return kind == RoundFacts::Kind::kAcquire || kind == RoundFacts::Kind::kWait;
}

// Whether such a round goes on until all nodes that it is about have confirmed it.
inline bool IsOwed(RoundFacts::Kind kind) {
  return kind == RoundFacts::Kind::kRelease || kind == RoundFacts::Kind::kDrop;
}

// A question to all nodes, and their votes. A round exists until the last answer, even after its
// decision, because late answers count, too: a late grant makes a held lock safer.
struct Round : RoundFacts {
  bool used = false;
  Votes votes;
  absl::InlinedVector<std::int64_t, 5> counters;  // kAcquire: for each node and name.
  std::vector<Slots> slots;                       // An attempt at a permit: for each node.
  StatusDone done;                                // kExtend, kRelease, kResize
  InspectDone inspected;                          // kInspect
};

// A call of Engine::Probe().
struct RunningProbe {
  std::vector<NodeVote> votes;
  VotesDone done;
  RoundNo round = RoundNo::kNone;
};

// The members that have their defaults in each new acquisition.
struct AcquisitionFacts {
  int attempts = 0;
  RoundNo round = RoundNo::kNone;  // kNone: between two attempts.
  RoundNo fired = RoundNo::kNone;  // The kFired round of the latest attempt, if it is under way.
  std::uint64_t call_id = 0;       // See Engine::Cancel(); 0: it cannot be cancelled.
  TimePoint started;
  TimePoint deadline;
  std::span<const std::string> names;       // Owned by the caller.
  const AcquireOptions* options = nullptr;  // Owned by the caller.

  // Why the latest attempt failed. The text is only created if it is needed.
  Failure::Kind failed_as = Failure::Kind::kOther;
  const char* summary = nullptr;  // A literal, or null if the votes give the reason.
  bool final = false;             // Further attempts would fail as well.

  // These fields are for the queue (engine_queue.cc).
  int busy = 0;             // The index of the name that the call waits for; -1 if unknown.
  int had_turn = -1;        // The index of the name that the call waited for last; -1 if none.
  int minorities = 0;       // Attempts in a row in which no single name prevented a quorum.
  bool in_line = false;     // The call is in QueueState::waits.
  std::int64_t ticket = 0;  // 0 before the first attempt that queues.
  int splits = 0;           // Attempts in a row that too few nodes granted.
  bool splitting = false;   // Too few nodes have granted the current attempt.
  bool refreshed = false;   // The last attempt was granted late, and was made anew.
  int position = 0;         // As the nodes last told it; 0 if the call never had a place.
  int queue_length = 0;
  std::uint64_t holder_counter = 0;  // The holder's counter at that time.
  bool overtaken = false;            // The holder has changed, and the call has not moved up.
  TimePoint look_at = kNever;        // When the current attempt is made anew if no grant comes.

  // These fields are for readers and permits (engine_share.cc).
  bool parked = false;     // The call is in QueueState::parked.
  bool wants = false;      // A writer has told the nodes to keep new holders out.
  int likeliest_slot = 0;  // For the next attempt, if the nodes granted different slots.
  int disagreements = 0;   // How often the nodes granted different slots.
};

// A call of Acquire. Each attempt has its own lease and its own round.
struct Acquisition : AcquisitionFacts {
  bool used = false;
  AcquireDone done;
  std::vector<std::string> marked;  // The nonces of attempts that may have left marks.
  Votes votes;                      // The votes of the latest attempt that failed.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_RECORDS_H_
