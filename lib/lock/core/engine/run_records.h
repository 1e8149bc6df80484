// RunRecords: makes sure that only one host starts a scheduled run (docs/internals/jobs.md, Once
// per firing). An attempt at the lock of a job also marks the run on a quorum. Owns: each
// acquisition's JobCheck, each lease's LeaseJob, each round's JobVotes. Calls: Releases, Leases,
// Rounds. Invariant: the mark of an attempt is undone with its release, unless the job was started.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_RUN_RECORDS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_RUN_RECORDS_H_

#include <string>

#include "lock/core/engine/releases.h"

namespace holdfast::core {

class RunRecords {
 public:
  RunRecords(Context& context, Rounds& rounds, Leases& leases, Releases& releases)
      : context_(context), rounds_(rounds), leases_(leases), releases_(releases) {}

  // Checks whether the job has run. The request goes out with the attempt, so that a late caller is
  // refused after one round trip.
  void StartCheck(Acquisition& call, TimePoint now);
  Next DecideCheck(Acquisition& call);
  void EndCheck(Acquisition& call);
  // Returns the round that marks the run, after the lock was granted. The caller starts it.
  Round& NewRecordRound(Acquisition& call, TimePoint deadline);
  static Next DecideRecord(const Round& round);
  // Returns why the job must not run, after Next::Step::kRefuseJob.
  Failure RefusalOf(const Round& round) const;
  void OnAcquired(Lease& lease, milliseconds max_hold, TimePoint now);

  static void Count(Round& round, int node, const answer::EarlierRun& run);

  // See the functions of Engine.
  void WithdrawRun(LeaseId id);
  void SetHowEnded(LeaseId id, std::string how);

 private:
  Context& context_;
  Rounds& rounds_;
  Leases& leases_;
  Releases& releases_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_RUN_RECORDS_H_
