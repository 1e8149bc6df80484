// Acquirer: makes attempts at a lock until one succeeds or the time is over
// (docs/internals/locks.md, rules 1 to 5). An attempt passes through the stages of Progress::Stage.
// Each stage decides on the nodes' votes and returns a Next, which Act() carries out.
// Owns: the pool of acquisitions, the Progress of each, and the fencing tokens of leases.
// Calls: all other parts of the engine except Queries and Repairs.
// Invariants:
//   - A call has an active round unless its stage is kBetweenAttempts. Only SetStage() changes the
//     stage and the round.
//   - Each attempt has a new nonce, and a failed attempt is released (rules 4 and 5).
//   - A call's `done` is called once, as the last step.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_ACQUIRER_H_
#define HOLDFAST_LOCK_CORE_ENGINE_ACQUIRER_H_

#include <cstdint>
#include <span>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "lock/core/engine/run_records.h"
#include "lock/core/engine/throttle.h"
#include "lock/core/engine/wait_queue.h"

namespace holdfast::core {

class Acquirer {
 public:
  // `engine` is only passed on to each AcquireDone.
  Acquirer(Engine& engine, Context& context, Report& report, NodeTable& nodes, Rounds& rounds,
           Leases& leases, Extensions& extensions, Releases& releases, RunRecords& jobs,
           Permits& permits, WaitQueue& queue);

  // These implement the functions of the same names in engine.h.
  void Acquire(std::uint64_t call_id, std::span<const std::string> names,
               const AcquireOptions& options, AcquireDone done, TimePoint now);
  void Cancel(std::uint64_t call_id, TimePoint now);
  void CancelAll(TimePoint now);
  void Abandon(const absl::Status& status);

  // Records that a node has refused an attempt because the lock is held.
  void Count(Round& round, int node, const answer::Busy& busy, TimePoint now);
  // Advances the call that waits for `round`, if the votes so far allow it.
  void Decide(Round& round, TimePoint now);
  void OnTimer(AcquisitionNumber number, TimePoint now);
  // Replaces the attempt of a queued call by a new one that keeps its position in the queue.
  void Requeue(Acquisition& call, TimePoint now);
  // Makes each waiting call that may queue start an attempt now. A call that polled then joins the
  // queue, and a queued call requests its entries again.
  void WakeWaiters(TimePoint now);
  // Sets the members of `stats` that describe waiting calls.
  void CountWaiting(Stats& stats) const;

 private:
  using Stage = Acquisition::Stage;

  static void SetStage(Acquisition& call, Stage stage, Round* round);
  void StartAttempt(Acquisition& call, TimePoint now);
  Next DecideStage(Acquisition& call, TimePoint now);
  Next DecideFinalise(const Round& round);
  void Act(Acquisition& call, const Next& next, TimePoint now);
  void Proceed(Acquisition& call, TimePoint now);
  Round& NewFinalise(const Round& grants);
  TimePoint DeadlineAfter(const Round& last) const;
  void Advance(Acquisition& call, Stage stage, Round& round, TimePoint now);
  void Win(Acquisition& call, TimePoint now);
  void Undo(Acquisition& call, TimePoint now);
  bool GrantExtraAttempt(Acquisition& call, const Next& failure, TimePoint now) const;
  void Repeat(Acquisition& call, TimePoint at, TimePoint now);
  void FailAttempt(Acquisition& call, const Next& failure, TimePoint now);
  // `has_forgotten_runs`: the attempt failed because nodes may have lost the job's run records.
  absl::Status LastFailureOf(const Acquisition& call, bool has_forgotten_runs = false) const;
  void WaitForQuarantine(Acquisition& call, TimePoint now) const;
  bool IsHopeless(const Acquisition& call, TimePoint now) const;
  bool ScheduleRetry(Acquisition& call, TimePoint now);
  void Abort(Acquisition& call, const Failure& failure, TimePoint now);
  void Refuse(Acquisition& call, Failure::Kind kind, absl::Status status, TimePoint now);
  void Finish(Acquisition& call, absl::StatusOr<LeaseId> result);

  Engine& engine_;
  Context& context_;
  Report& report_;
  NodeTable& nodes_;
  Rounds& rounds_;
  Leases& leases_;
  Extensions& extensions_;
  Releases& releases_;
  RunRecords& jobs_;
  Permits& permits_;
  WaitQueue& queue_;
  Throttle throttle_{context_};
  Pool<Acquisition, AcquisitionNumber> pool_;
  absl::flat_hash_map<std::uint64_t, Acquisition*> cancellable_;  // By call id.
  bool is_closed_ = false;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_ACQUIRER_H_
