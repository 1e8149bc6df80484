// Releases: deletes the keys of held locks and of failed attempts, and records the outcomes of jobs
// (docs/internals/locks.md, rules 4 and 7).
// Owns: the list of deferred releases. Rounds repeats these requests until each node confirms them.
// Calls: Extensions, Leases, Rounds, NodeTable.
// Invariant: a lease has ended before its release is sent, unless its job runs on without the lock.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_RELEASES_H_
#define HOLDFAST_LOCK_CORE_ENGINE_RELEASES_H_

#include <span>
#include <string>
#include <vector>

#include "lock/core/engine/extensions.h"

namespace holdfast::core {

// Deletes the keys of held locks and of failed attempts, and records the outcomes of jobs.
class Releases {
 public:
  Releases(Context& context, EventReporter& report, NodeTable& nodes, Rounds& rounds,
           Leases& leases, Extensions& extensions)
      : context_(context),
        event_reporter_(report),
        nodes_(nodes),
        rounds_(rounds),
        leases_(leases),
        extensions_(extensions) {}

  // Invalidates `id` and releases the lock, in the background if `done` is null.
  void Release(LeaseId id, StatusDone done, TimePoint now);
  // As Release(), but a lock whose kept time is not over is left to expire at that time (K4).
  void Finish(LeaseId id, StatusDone done, TimePoint now);
  // Gives up the lock without releasing it, so its keys are left to expire.
  void Forget(LeaseId id, TimePoint now);

  // Whether the release of one of these locks waits for the nodes to store its job's outcome (J26).
  bool IsReleaseDeferred(std::span<const std::string> names) const;

  // Ends the failed attempt that `round` belongs to, and releases its keys.
  void UndoAttempt(Round& round, TimePoint now);
  // Deletes the keys of a lease, in the background if `done` is null.
  void Start(Lease& lease, StatusDone done, TimePoint now);
  // Handles a node's confirmation of a release or of a job's outcome.
  void OnConfirmation(Round& round, int node, answer::Confirmation confirmation, TimePoint now);
  // Completes a release or the recording of an outcome, if the votes so far allow it.
  void Decide(Round& round, TimePoint now);

 private:
  // Ends a lease whose keys stay on the nodes, and removes its queue entries.
  void EndWithoutRelease(Lease& lease, TimePoint now);
  // Reports each node that has not confirmed the release of a kept lock (K5).
  void ReportKeysLeftBehind(const Round& release);
  // Writes the outcome of a job's run into its run records, in the background if `done` is null.
  void RecordOutcome(Lease& lease, StatusDone done, TimePoint deadline, TimePoint now);
  // Ends a release that has found its job's lock gone, and replaces the stored outcome (J24).
  void CorrectOutcome(Round& release, absl::Status loss, TimePoint now);
  // Calls back once a quorum has stored the outcome of a job's run, or no answer is pending.
  // Reports success even without a quorum: the run holds no lock that could stay taken, and the
  // request is repeated in the background. If the release was deferred, starts it instead.
  void CompleteIfOutcomeStored(Round& round, TimePoint now);
  // Sets the arguments with which a release hands the lock to the next waiter. All nodes get the
  // same ones, so they agree on the next fencing token, and on when to pause for pollers.
  void PlanHandOver(Round& release, TimePoint now);

  Context& context_;
  EventReporter& event_reporter_;
  NodeTable& nodes_;
  Rounds& rounds_;
  Leases& leases_;
  Extensions& extensions_;
  std::vector<const Lease*> deferred_;  // Each has an active round that stores its outcome.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_RELEASES_H_
