// Acquirer: makes attempts at a lock for each Acquire call, until one succeeds or the time is over
// (docs/internals/locks.md, rules 1 to 5). Each call is a state machine. The table at the top of
// acquirer.cc lists its stages, what each waits for, and which stages may follow.
// Owns: the pool of acquisitions, the AcquireProgress of each, and the fencing tokens of leases.
// Calls: all other parts of the engine except Queries and Repairs.
// Invariants:
//   - A call has an active round unless its stage is kBetweenAttempts or kGivingUp. Only SetStage()
//     changes the stage and the round, and only as the table allows.
//   - Each attempt has a new nonce, and a failed attempt is released (rules 4 and 5).
//   - A call's `done` is called once, as the last step.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_ACQUIRER_H_
#define HOLDFAST_LOCK_CORE_ENGINE_ACQUIRER_H_

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "lock/core/engine/kept_locks.h"
#include "lock/core/engine/queue_request_limiter.h"
#include "lock/core/engine/retries.h"
#include "lock/core/engine/run_records.h"
#include "lock/core/engine/survival_check.h"
#include "lock/core/engine/wait_queue.h"

namespace holdfast::core {

// Carries out the Acquire calls of one engine.
class Acquirer {
 public:
  // `engine` is only passed on to each AcquireDone.
  Acquirer(Engine& engine, Context& context, EventReporter& report, NodeTable& nodes,
           Rounds& rounds, Leases& leases, Extensions& extensions, Releases& releases,
           RunRecords& run_records, Permits& permits, WaitQueue& queue);

  // These implement the functions of the same names in engine.h.
  void Acquire(std::uint64_t call_id, std::span<const std::string> names,
               const AcquireOptions& options, AcquireDone done, TimePoint now,
               LockPurpose purpose = LockPurpose::kCaller);
  void Cancel(std::uint64_t call_id, TimePoint now);
  void CancelAll(TimePoint now);  // Also cancels the calls that are made later.
  // Fails all calls with `status`, after an exception has left the engine unusable.
  void Abandon(const absl::Status& status);

  // Records that a node has refused an attempt because the lock is held.
  void RecordLockBusy(Round& round, int node, const answer::LockBusy& busy, TimePoint now);
  // Records a node's answer to the check whether its server can keep a lock.
  void RecordSafeguards(Round& round, int node, const answer::Safeguards& safeguards) const {
    survival_check_.CastVote(round, node, safeguards);
  }
  // Advances the call that waits for `round`, if the votes so far allow it.
  void Decide(Round& round, TimePoint now);
  // Advances the call whose timer has fired.
  void OnTimer(AcquisitionNumber number, TimePoint now);
  // Replaces the attempt of a queued call by a new one that keeps its position in the queue.
  void Requeue(Acquisition& call, TimePoint now);
  // Starts a new attempt for each waiting call that may use the queue. A call that was polling
  // thereby joins the queue, and a queued call requests its entries again.
  void WakeWaiters(TimePoint now);
  // Sets the members of `stats` that describe waiting calls.
  void FillWaiterStats(Stats& stats) const;

 private:
  using Stage = Acquisition::Stage;
  using enum Acquisition::Stage;

  // A row of the table of stages. A stage has a handler for each event that it waits for.
  struct StageRules {
    Stage stage;
    NextAction (Acquirer::*on_votes)(Acquisition& call, TimePoint now) = nullptr;
    void (Acquirer::*on_timer)(Acquisition& call, TimePoint now) = nullptr;
    std::initializer_list<Stage> next;  // The stages that may follow.
  };
  static const StageRules kStages[];

  static const StageRules& RulesOf(Stage stage);
  static void SetStage(Acquisition& call, Stage stage, Round* round);
  // Calls StartAttempt(), unless the server must first show that it can keep the lock (K9).
  void StartCheckOrAttempt(Acquisition& call, TimePoint now);
  // Requests the lock under a new nonce, unless QueueRequestLimiter defers the call.
  void StartAttempt(Acquisition& call, TimePoint now);

  // Each of these returns what the call must do next, given the votes in its current stage.
  NextAction DecideServerCheck(Acquisition& call, TimePoint now);
  NextAction DecideAttempt(Acquisition& call, TimePoint now);
  NextAction DecideQueuedAttempt(Acquisition& call, TimePoint now);
  NextAction DecideFenceRound(Acquisition& call, TimePoint now);
  NextAction DecideOwnerRound(Acquisition& call, TimePoint now);
  NextAction DecideRunRecord(Acquisition& call, TimePoint now);
  NextAction DecideKeepRound(Acquisition& call, TimePoint now);
  NextAction DecideKeptLockCheck(Acquisition& call, TimePoint now);

  // Lets a queued call poll or time out.
  void PollOrTimeOut(Acquisition& call, TimePoint now);
  // Carries out the step in `next`.
  void CarryOutStep(Acquisition& call, const NextAction& next, TimePoint now);
  // After a stage has succeeded, starts the next one or gives the lock to the caller.
  void ProceedAfterStage(Acquisition& call, TimePoint now);
  // Starts the first of the stages after the fencing token that the call still needs, or gives the
  // lock to the caller.
  void StartRemainingStage(Acquisition& call, TimePoint now);
  // Returns a round that raises the counters of the nodes in `grants` to the fencing token.
  Round& NewFenceRound(const Round& grants);
  // Returns the deadline of the round that follows `last` in the same attempt.
  TimePoint NextRoundDeadline(const Round& last) const;
  // Moves the call on to `stage`: ends its current request to the nodes, and starts `round`.
  void StartStage(Acquisition& call, Stage stage, Round& round, TimePoint now);
  // Gives the lock to the caller, or fails the attempt if its validity has run out.
  void CompleteWithLock(Acquisition& call, TimePoint now);
  // Ends the current attempt, and releases its keys.
  void UndoAttempt(Acquisition& call, TimePoint now);
  // Replaces the attempt by one that starts at `at`. The two count as one towards max_attempts.
  void RepeatAttempt(Acquisition& call, TimePoint at, TimePoint now);
  // Releases the failed attempt, and either schedules the next one or fails the call.
  void FailAttempt(Acquisition& call, const NextAction& failure, TimePoint now);
  // Releases the current attempt, if there is one, and fails the call.
  void AbortCall(Acquisition& call, const Failure& failure, TimePoint now);
  // Fails a call that has given a kept lock back, once its release is confirmed or overdue.
  void FailAfterRelease(Acquisition& call, TimePoint now);
  // Reports the failure of a call that has no attempt under way, and finishes the call.
  void FailCall(Acquisition& call, Failure failure, TimePoint now);
  // Frees the call's record, and passes `result` to its callback.
  void FinishCall(Acquisition& call, absl::StatusOr<LeaseId> result);

  Engine& engine_;
  Context& context_;
  EventReporter& event_reporter_;
  NodeTable& nodes_;
  Rounds& rounds_;
  Leases& leases_;
  Extensions& extensions_;
  Releases& releases_;
  RunRecords& run_records_;
  Permits& permits_;
  WaitQueue& queue_;
  QueueRequestLimiter limiter_{context_};  // Limits the unanswered requests for queue entries.
  Retries retries_{context_, nodes_, permits_, queue_};
  KeptLocks kept_locks_{context_, event_reporter_, nodes_, rounds_};
  SurvivalCheck survival_check_{context_, nodes_, rounds_};
  Pool<Acquisition, AcquisitionNumber> pool_;
  absl::flat_hash_map<std::uint64_t, Acquisition*> cancellable_;  // By call id.
  bool is_closed_ = false;                                        // Whether new calls fail at once.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_ACQUIRER_H_
