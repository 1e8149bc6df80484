// RunRecords: makes sure that only one host starts a scheduled run of a job
// (docs/internals/jobs.md). After an attempt has got the job's lock, it must write a run record on
// a quorum. A run record is a node's vote for that attempt, and each node votes only once for a
// scheduled time, or once for each recovery of an interrupted run.
// Owns: each acquisition's RunCheckProgress, each lease's LeaseJob, each round's JobVotes.
// Calls: Releases, Leases, Rounds.
// Invariant: the release of an attempt withdraws its run records, unless the job was started.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_RUN_RECORDS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_RUN_RECORDS_H_

#include "lock/core/engine/releases.h"

namespace holdfast::core {

// Records on the nodes who starts each scheduled run of a job, so that only one host does.
class RunRecords {
 public:
  RunRecords(Context& context, Rounds& rounds, Leases& leases, Releases& releases)
      : context_(context), rounds_(rounds), leases_(leases), releases_(releases) {}

  // Asks the nodes whether the job has run, without writing a record. The request goes out with the
  // attempt, so that a late caller is refused after one round trip.
  void StartRunCheck(Acquisition& call, TimePoint now);
  // Returns kRefuseJob if a quorum says that the run is done or the previous one still in progress.
  // If this very run has no result yet, lets the call wait until a dead holder's lock has expired.
  NextAction DecideRunCheck(Acquisition& call, TimePoint now);
  // Ends the round of StartRunCheck(), if it is still active.
  void EndRunCheck(Acquisition& call);
  // Returns the round that writes the run records, once the lock is granted. The caller starts it.
  Round& NewRunRecordRound(Acquisition& call, TimePoint deadline);
  // Returns what the call must do next, given the nodes' answers to writing its run record.
  // The `unusable` nodes never vote for this client, for example because its filter excludes them.
  // `wall_time` only chooses the message.
  static NextAction DecideRunRecord(const Round& round, NodeSet unusable, Firing::Time wall_time);
  // For a call whose run record has failed. If a node has an interrupted start of this very run,
  // makes the next attempt ask for its recovery, and returns true (J26).
  bool SwitchToRecovery(Acquisition& call, TimePoint now);
  // Returns why the job must not run, after NextAction::Step::kRefuseJob.
  Failure RefusalOf(const Round& round) const;
  // Called when the caller gets the job's lock, so the run records must stay. Releases the lock at
  // once if runs may overlap.
  void OnAcquired(Lease& lease, milliseconds max_hold, TimePoint now);

  // Casts the vote of a node that knows of an earlier run, or cannot rule one out.
  static void CastEarlierRunVote(Round& round, int node, const answer::EarlierRun& run);

  // Notes that the job did not start, so the release must remove the records of its run.
  void WithdrawRunAtRelease(LeaseId id);
  // Notes how the job's run has ended. The release makes the run's outcome of it (J24).
  void SetRunEnd(LeaseId id, RunEnd end);

 private:
  Context& context_;
  Rounds& rounds_;
  Leases& leases_;
  Releases& releases_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_RUN_RECORDS_H_
