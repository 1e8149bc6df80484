// Permits: what read locks and semaphores need beyond exclusive locks (docs/internals/locks.md,
// Several holders). Each permit of a semaphore has a slot, a number from 1 to its limit, and a
// quorum of nodes must grant it the same slot.
// Owns: each acquisition's SharingProgress, each lease's Share, each round's `slots`.
// Calls: Extensions, Leases, Rounds.
// Invariant: only the grants of one slot count for a held permit (S4).
#ifndef HOLDFAST_LOCK_CORE_ENGINE_PERMITS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_PERMITS_H_

#include "lock/core/engine/extensions.h"

namespace holdfast::core {

// Whether the call is for a read lock or a semaphore's permit.
inline bool WantsSharedLock(const AcquireOptions& options) {
  return options.shared || options.max_holders > 0;
}

// The limit up to which SplitVoteDelay() doubles.
inline constexpr milliseconds kMaxSplitVoteDelay{640};

// Returns the delay before an attempt is repeated because the nodes' grants are split between
// callers or slots. It doubles with each of `earlier_splits`, and exceeds the slowest round trip.
nanoseconds SplitVoteDelay(const Votes& votes, int earlier_splits);

// Handles locks with several holders: read locks, and the permits of semaphores.
class Permits {
 public:
  Permits(Context& context, Rounds& rounds, Leases& leases, Extensions& extensions)
      : context_(context), rounds_(rounds), leases_(leases), extensions_(extensions) {}

  // Records in the call's new attempt that it wants a read lock or a semaphore's permit. Permits
  // are numbered slots, so for a permit it also picks the slot to ask for.
  void PrepareAttempt(Acquisition& call);
  // Whether a quorum of nodes agrees on which of a semaphore's numbered permits the attempt gets.
  // Always true for other locks.
  static bool HasAgreedPermitSlot(const Round& round);
  // After the nodes have granted different permit numbers, chooses one for the next attempt.
  void ChooseNextPermitSlot(Acquisition& call);
  // Returns what to do after a quorum has granted a permit, but with different slot numbers. Only
  // for attempts that do not queue.
  NextAction DecideSlotMismatch(Acquisition& call, TimePoint now);
  // Stores in the lease the slot number that a quorum has granted. Asks nodes that granted another
  // number to move the permit.
  void KeepAgreedPermitSlot(Round& round, TimePoint now);

  // If `grant` is for another slot number than a quorum has given the permit, asks the node to move
  // the permit, and returns true. Such a grant must not be counted.
  bool MovePermitIfWrongSlot(Lease& lease, int node, const Grant& grant, TimePoint now);
  // Counts the grant of one lock name as the node's vote, even if the node has refused before.
  void CastGrantVote(Round& round, int node, const Grant& grant);
  // Records that the node refuses because the semaphore has another number of permits.
  static void CastLimitMismatchVote(Round& round, int node, answer::LimitMismatch other);
  // If readers or permits hold a busy lock, records their number and describes them for messages.
  static void RecordSharedHolders(Round& round, int node, const answer::LockBusy& busy);

  // After a writer's attempt has failed, asks the nodes to block new readers and permits, which
  // would otherwise starve it. `will_queue`: the writer's next attempt waits in a queue (S3).
  void BlockReaders(Acquisition& call, bool will_queue, TimePoint next_attempt, TimePoint now);
  // Undoes BlockReaders(), if the call has blocked any.
  void UnblockReaders(Acquisition& call, TimePoint now);
  // Turns an exclusive lock into a read lock, for Engine::Downgrade().
  void Downgrade(LeaseId id, StatusDone done, TimePoint now);

 private:
  // Asks the nodes in `wrong_slot` to change the number of the lease's permit to the one that a
  // quorum has granted. Otherwise they would hand the wrong number to the next holder, too (S5).
  void StartRenumberingPermit(Lease& lease, NodeSet wrong_slot, TimePoint now);
  // Blocks new readers and permits of the call's names. A duration of 0 lifts the block.
  void SendReaderBlock(const Acquisition& call, milliseconds block_for, TimePoint now);

  Context& context_;
  Rounds& rounds_;
  Leases& leases_;
  Extensions& extensions_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_PERMITS_H_
