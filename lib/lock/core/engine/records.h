// The records of the engine: leases, rounds and acquisitions. Each group of members names the part
// that maintains it. The records stay in pools, so that a lock allocates nothing.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_RECORDS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_RECORDS_H_

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/pool.h"
#include "base/time.h"
#include "holdfast/detail/completion.h"
#include "holdfast/options.h"
#include "holdfast/stats.h"
#include "lock/core/engine/outcome.h"
#include "lock/core/engine/validity.h"
#include "lock/core/key_set.h"
#include "lock/core/limits.h"
#include "lock/core/query.h"
#include "lock/core/share.h"
#include "redis/core/pipeline.h"

namespace holdfast::core {

class Engine;
class Round;
struct Acquisition;
enum class RequestKind : std::uint8_t;  // See requests.h.

enum class LeaseNumber : std::uint32_t { kNone = 0xFFFF'FFFF };
enum class AcquisitionNumber : std::uint32_t {};

// Identifies a lease while it is open. A request with the id of a closed lease fails as lost.
struct LeaseId {
  LeaseNumber slot = LeaseNumber::kNone;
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
using VotesDone = absl::AnyInvocable<void(std::vector<NodeVote>)>;

// Where a lease may have left keys, and for how long. Rounds updates this with each request.
struct LeaseOnNodes {
  NodeSet may_have_keys;
  NodeSet unanswered = {};       // Nodes that lost a connection during a request.
  NodeSet may_get_keys = {};     // Nodes where such a request may still create keys (rule 4).
  bool extended = false;         // An extension was sent.
  bool overtook = false;         // Rule 16. Set by Acquirer, and never reset.
  bool release_overdue = false;  // A caller has waited for the release in vain.
  int rounds = 0;                // Rounds that refer to the lease.
  TimePoint may_get_keys_until = kLongAgo;  // No node executes a request for keys any later.
  TimePoint gone_by = kLongAgo;             // By then all keys have expired.
};

// Written by Extensions.
struct ExtensionState {
  int pending = 0;                // The number of extensions under way.
  SlotPtr<Round> latest;          // Null once the latest extension has ended.
  TimePoint hold_until = kNever;  // The end of max_hold.
  // When the next automatic extension starts; kNever if none is scheduled. A lease without
  // automatic extension has kLongAgo, so that nothing can bring this time forward.
  TimePoint due = kLongAgo;
  TimePoint regular;  // An extension before this time is only made for a repair.

  bool is_automatic() const { return due != kLongAgo; }
};

// Written by Report, from the grant on.
struct HoldTimes {
  LabelStats* stats = nullptr;  // Null for an attached lock.
  TimePoint since = {};
  TimePoint near_max_hold = kNever;  // kNever without a limit, and once the lock is counted.
  nanoseconds waited{0};
  nanoseconds held{0};  // Set at the end.
};

// Written by Repairs.
struct RepairState {
  int removed_on = -1;    // The node where somebody has removed a key. No key is repaired since.
  bool reported = false;  // The observer knows of the removal.
};

// For each node, the client's name in the place that an attempt has requested there, or 0. Empty if
// the attempt did not wait. The name changes with each connection.
using Subscribers = std::vector<std::uint64_t>;

// Identifies the place of an attempt, which the next attempt of the call replaces.
struct EntryId {
  std::array<char, kNonceDigits> nonce;
  int preferred_slot;  // See Share::slot_argument().
  Subscribers subscribers = {};
};

// A request that a quorum has granted, and that further nodes may grant by a notification.
struct LateGrants {
  NodeSet awaited;  // A node leaves this set when it answers an extension.
  std::uint32_t incarnations_seen = 0;
  TimePoint sent;
  NodeSet notified = {};  // Nodes that have granted the request since.
};

// A lease in the queue of its lock. Written by WaitQueue, and read for the release.
struct LeaseInQueue {
  bool may_pause = false;   // See AcquireOptions::gives_way.
  bool polls = false;       // Q1: the caller does not queue, so a refusal leaves a mark.
  bool retaken = false;     // The caller retakes the lock at once, so no node hands it over.
  NodeSet queued_on;        // Nodes that may still queue the lease after its grant.
  std::int64_t ticket = 0;  // The smallest ticket is served first.
  TimePoint wanted_since = kNever;  // When the caller began to wait; kNever if attached.
  Subscribers subscribers;          // Written by Rounds.
  std::optional<EntryId> previous;
  LateGrants late;
  SlotPtr<Round> wait;  // The round that waits in the queue, while it is active.

  bool has_requested_entry(int node) const {
    return !subscribers.empty() && subscribers[node] != 0;
  }
};

// The scheduled run under a lease. Written by RunRecords.
struct LeaseJob {
  Firing scheduled_run;
  std::vector<std::string> earlier;  // The nonces of earlier attempts that may have left marks.
  std::string how_ended = {};        // May be empty.
  bool must_withdraw = false;        // The run may be marked, although the job does not run.
  bool may_repeat = false;           // J13.
};

// A nonce and its keys, from the first request until no key can be left.
class Lease {
 public:
  enum class Phase : std::uint8_t {
    kAcquiring,
    kHeld,
    kLost,   // Expired, or gone on so many nodes that no quorum is left. Final.
    kEnded,  // Released, undone or forgotten: the holder has no claim any more.
  };

  Phase phase() const { return state_.phase; }
  bool held() const { return state_.phase == Phase::kHeld; }
  bool attached() const { return state_.attached; }
  bool by_token() const { return state_.by_token; }
  // Rule 17: tells the tombstones of this lease's own release by token from those of others.
  std::uint64_t releaser_id() const { return releaser_id_; }
  bool unlocked() const { return state_.unlocked; }
  bool queued() const { return state_.queued; }
  TimePoint valid_until() const { return state_.valid_until; }
  milliseconds ttl() const { return state_.ttl; }
  std::string_view token() const { return {nonce_.data(), nonce_.size()}; }
  bool must_withdraw_run() const { return job != nullptr && job->must_withdraw; }
  // Returns the nodes that have confirmed the keys for longer than until `time`.
  NodeSet ConfirmedBeyond(TimePoint time) const { return validity_.ConfirmedBeyond(time); }

  bool used = false;
  LeaseNumber number = LeaseNumber::kNone;
  KeySet keys;
  absl::InlinedVector<std::int64_t, 1> fences;  // Written by Acquirer: one for each name, or 0.
  LeaseOnNodes on_nodes;
  ExtensionState extension;
  HoldTimes times;
  RepairState repair;
  LeaseInQueue queue;
  Share share;                    // Written by Permits.
  std::unique_ptr<LeaseJob> job;  // Null for most locks.

 private:
  friend class Leases;
  struct State {
    Phase phase = Phase::kAcquiring;
    bool open = false;      // A caller has its LeaseId.
    bool by_token = false;  // Taken over by its token.
    bool attached = false;  // The same, and not extended yet.
    bool unlocked = false;  // The job continues without the lock. See Overlap::kAllow.
    bool queued = false;    // Nodes may have the lease in the lock's queue.
    TimePoint valid_until = kLongAgo;
    milliseconds ttl{0};
    nanoseconds margin{0};  // The holder is notified this long before `valid_until`.
    LeaseObserver* observer = nullptr;
    TimePoint holder_lost_at = {};  // The last `lost_at` that the observer has accepted.
  };

  State state_;
  std::uint32_t generation_ = 0;  // See LeaseId.
  std::uint64_t releaser_id_ = 0;
  std::array<char, kNonceDigits> nonce_;
  Validity validity_;
};

// What a round requests. The part that creates the round sets this before it starts the round.
struct RoundRequest {
  bool automatic = false;  // An extension that no caller has asked for.
  bool probe = false;      // Made by Engine::Probe().
  NodeSet skipped;         // Nodes that get no request.
  NodeSet alone;           // Nodes whose request must not be joined with others.
  NodeSet notified;        // LateGrants::notified before an extension is sent.
  milliseconds ttl{0};
  std::int64_t proposed_fence = 0;   // See NodeTable::ProposeFence().
  std::int64_t pause_period_us = 0;  // See Releases::PlanHandOver().
  bool expects_pollers = false;      // Q3: the nodes need no mark, or are to write one.
  TimePoint deadline;
  SlotPtr<Acquisition> acquisition;  // Null once the round has ended.
};

// The places of a waiting attempt. Written by WaitQueue; Rounds writes the first two.
struct QueueVotes {
  NodeSet requested;      // Nodes that were sent a request for a place.
  NodeSet denied;         // Nodes that deny or lack a command or key of the request.
  NodeSet queued;         // Nodes that have the attempt in the queue.
  NodeSet unproven;       // Nodes that have reported a grant which the client cannot count.
  bool notified = false;  // A grant has come later than the refusals, which may be outdated.
};

// Written by RunRecords.
struct JobVotes {
  NodeSet running;  // Nodes on which the previous run continues.
  NodeSet forgot;   // Nodes that may have forgotten whether the job has run.
};

// A call of Engine::Run(). Written by Queries.
struct RunningQuery {
  Query query;
  QueryResult result;
  QueryDone done;
};

// A request to the nodes, and their votes. A round exists until the last answer, even after its
// decision, because late answers count, too: a late grant makes a held lock safer.
class Round : public RoundRequest {
 public:
  RequestKind kind() const { return state_.kind; }
  Lease& lease() const { return *state_.lease; }
  bool active() const { return state_.active; }
  TimePoint sent() const { return state_.sent; }
  std::uint32_t incarnations_seen() const { return state_.incarnations_seen; }
  // Whether nodes that were still connecting may have missed the round, and there is time left.
  bool missed_nodes(TimePoint now) const {
    return state_.hasty && !state_.overdue && now < deadline;
  }
  // Whether a connected node has yet to answer a release.
  bool awaits_confirmation() const { return debt_.in_flight.any(); }
  // Whether a connection has broken while a request of this round was unanswered.
  bool has_lost_an_answer() const { return debt_.unanswered.any(); }

  bool used = false;
  Tag tag = 0;  // The number of its slot, by which the transport knows its requests.
  Votes votes;
  QueueVotes queue;
  JobVotes job;
  absl::InlinedVector<std::int64_t, 5> counters;  // Of grants: for each node and name.
  std::vector<Slots> slots;                       // Of granted permits: for each node.
  StatusDone done;                                // See Rounds::Complete().
  std::unique_ptr<RunningQuery> query;

 private:
  friend class Rounds;
  struct State {
    RequestKind kind = {};
    bool active = false;   // The decision is still needed.
    bool hasty = false;    // Began while some nodes were connecting for the first time.
    bool overdue = false;  // The deadline passed before the decision.
    NodeSet given_text;    // Nodes that were sent the text of the script.
    int gate_index = -1;   // The round's place among those that wait for the gate, or -1.
    int pins = 0;          // See Rounds.
    std::uint32_t incarnations_seen = 0;  // At `sent`. See Validity.
    TimePoint sent;                       // Read before the first byte was sent.
    SlotPtr<Lease> lease;
  };
  // Rule 4: a release is repeated until each node has confirmed it. So is the outcome of a job.
  struct ReleaseDebt {
    NodeSet owed;        // Nodes that must still confirm.
    NodeSet confirmed;   // Nodes that have confirmed at least once.
    NodeSet had_lock;    // Nodes that have answered a request that they had the lock.
    NodeSet lacked_key;  // Nodes that lacked a key before any request can have deleted it.
    NodeSet unanswered;  // Nodes whose connection broke before the answer to a request.
    NodeSet in_flight;   // Nodes that have a request without an answer.
    NodeSet final;       // Nodes that got the release when no older request could run any more.
    NodeSet early;       // Nodes that got the release too early to hand the lock over.
    NodeSet refused;  // Owing nodes that have answered with an error. See Rounds::OnRetryTimer().
    bool requested = false;    // Each further request is a repetition.
    bool sent_singly = false;  // The last call had no other release that could cause a denial.
    TimePoint refused_at;
  };

  State state_;
  ReleaseDebt debt_;
};

// Where a call waits. Written by WaitQueue.
struct WaitProgress {
  int name = 0;            // The index of the name that the call waits for; -1 if unknown.
  int last_name = -1;      // The index of the name whose turn the call had last; -1 if none.
  int minorities = 0;      // Attempts in a row in which no single name prevented a quorum.
  int splits = 0;          // Attempts in a row that too few nodes granted.
  bool splitting = false;  // Too few nodes have granted the current attempt.
  bool refreshed = false;  // The last attempt was granted late, and was repeated.
  bool is_listed = false;  // The call is among this client's waiters for the name.
  bool overtaken = false;  // The holder has changed, and the call has not moved up.
  int position = 0;        // As the nodes last reported it; 0 if the call never had a place.
  int length = 0;
  std::uint64_t holder_counter = 0;    // The holder's counter at that time.
  std::int64_t ticket = 0;             // 0 before the first attempt that queues.
  TimePoint poll_at = kNever;          // When the attempt is repeated if no grant comes.
  TimePoint polls_until = kLongAgo;    // Set while the call polls because nodes deny it the queue.
  std::optional<EntryId> latest = {};  // Of the latest attempt that queued.
};

// Written by Permits.
struct SlotChoice {
  bool bars_readers = false;  // A writer has told the nodes to keep new holders out.
  int likeliest = 0;          // The slot for the next attempt, if the nodes granted different ones.
  int disagreements = 0;      // How often the nodes granted different slots.
};

// Written by RunRecords.
struct JobCheck {
  SlotPtr<Round> round;  // Checks whether the job has run; null if none is active.
  std::vector<std::string> recorded_nonces;  // The nonces of attempts that may have left marks.
};

// Written by Throttle.
enum class ThrottleState : std::uint8_t { kIdle, kPutOff, kAdmitted };

// The progress of an acquisition. Written by Acquirer.
struct Progress {
  enum class Stage : std::uint8_t {
    kBetweenAttempts,  // Between two attempts. There is no round.
    kAsking,           // The nodes grant or refuse at once.
    kQueued,           // The nodes that refuse may grant later.
    kRequeuing,        // The same, but the attempt is to be replaced as soon as Throttle permits.
    kFinalising,       // A quorum has granted, and must agree on the fence.
    kRecordingRun,     // The lock of a job is granted, and a quorum must mark the run.
  };

  Stage stage = Stage::kBetweenAttempts;
  NodeSet repeated_for;  // Rule 13: the nodes whose reconnects have earned a new attempt.
  int attempts = 0;
  SlotPtr<Round> round;
  std::uint64_t call_id = 0;  // See Engine::Cancel(); 0: the call cannot be cancelled.
  TimePoint started;
  TimePoint deadline;
  std::span<const std::string> names;       // Owned by the caller.
  const AcquireOptions* options = nullptr;  // Owned by the caller.
  // Why the latest attempt failed. The text is only created if it is needed.
  Failure::Kind failed_as = Failure::Kind::kOther;
  const char* summary = nullptr;  // A literal, or null if the votes give the reason.
};

// A call of Acquire. Each attempt has its own lease.
struct Acquisition : Progress {
  bool used = false;
  ThrottleState throttle_state = ThrottleState::kIdle;
  AcquisitionNumber number = {};
  AcquireDone done;
  WaitProgress waiting;
  SlotChoice slot;
  JobCheck job;
  Votes votes;  // Of the latest attempt that failed.
};

// What an acquisition must do next. The parts below Acquirer return this instead of calling it.
struct Next {
  enum class Step : std::uint8_t {
    kWait,       // For further answers, or for a timer that is set.
    kProceed,    // To the next stage.
    kRequeue,    // Replace the attempt by a new one with the same ticket.
    kTakeAll,    // The awaited name is free: try all names.
    kRepeat,     // Undo the attempt without counting it, and start another one at `at`.
    kFail,       // The attempt has failed. Another one may follow, unless the failure is `final`.
    kRefuseJob,  // A quorum says that the job must not run.
  };
  static Next Fail(Failure::Kind kind, const char* summary = nullptr) {
    return {.step = Step::kFail, .kind = kind, .summary = summary};
  }

  Step step = Step::kWait;
  bool final = false;  // Too many nodes have forgotten the runs of a job, so no retry can help.
  Failure::Kind kind = Failure::Kind::kOther;
  const char* summary = nullptr;
  TimePoint at = {};
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_RECORDS_H_
