// Acquirer: makes attempts at a lock until one succeeds or the time is over
// (docs/internals/locks.md, rules 1 to 5). The parts below return a Next, and Act() carries it out.
// Owns: the pool of acquisitions, the Progress of each, and the fences of leases.
// Calls: all parts below it but Queries.
// Invariants:
//   - A call has an active round unless its stage is kBetweenAttempts. Only SetStage() changes the
//   two.
//   - Each attempt has a new nonce, and a failed attempt is released (rules 4 and 5).
//   - `done` is called once, as the last step.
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

  // See the functions of Engine.
  void Acquire(std::uint64_t call_id, std::span<const std::string> names,
               const AcquireOptions& options, AcquireDone done, TimePoint now);
  void Cancel(std::uint64_t call_id, TimePoint now);
  void CancelAll(TimePoint now);
  void Abandon(const absl::Status& status);

  void Count(Round& round, int node, const answer::Busy& busy, TimePoint now);
  void Decide(Round& round, TimePoint now);
  void OnTimer(AcquisitionNumber number, TimePoint now);
  // Replaces the attempt of a queued call by a new one with the same ticket.
  void Requeue(Acquisition& call, TimePoint now);
  // Lets callers that poll queue, and callers that queue request their places again.
  void WakeWaiters(TimePoint now);
  // Sets the gauges of waiting calls.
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
  bool EarnsRepeat(Acquisition& call, const Next& failure, TimePoint now) const;
  void Repeat(Acquisition& call, TimePoint at, TimePoint now);
  void FailAttempt(Acquisition& call, const Next& failure, TimePoint now);
  absl::Status LastFailureOf(const Acquisition& call, bool is_forgotten = false) const;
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
  bool closed_ = false;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_ACQUIRER_H_
