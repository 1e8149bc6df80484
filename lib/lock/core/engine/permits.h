// Permits: what readers and permits need beyond exclusive locks (docs/internals/locks.md, Several
// holders). Above all, a quorum of nodes must grant a permit the same slot.
// Owns: each acquisition's SlotChoice, each lease's Share, each round's `slots`.
// Calls: Extensions, Leases, Rounds.
// Invariant: only the grants of one slot count for a held permit (S4).
#ifndef HOLDFAST_LOCK_CORE_ENGINE_PERMITS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_PERMITS_H_

#include "lock/core/engine/extensions.h"

namespace holdfast::core {

// Whether the call is for a reader or a permit.
inline bool Shares(const AcquireOptions& options) {
  return options.shared || options.max_holders > 0;
}

inline constexpr milliseconds kLongestSplitDelay{640};

// Returns the pause before an attempt is repeated whose grants are split between callers or slots.
// It doubles with each of `splits`.
nanoseconds SplitDelay(const Votes& votes, int splits);

class Permits {
 public:
  Permits(Context& context, Rounds& rounds, Leases& leases, Extensions& extensions)
      : context_(context), rounds_(rounds), leases_(leases), extensions_(extensions) {}

  // Makes the call's new attempt one for a reader or a permit.
  void PrepareAttempt(Acquisition& call);
  // Whether a quorum has granted the same slot. Always true without permits.
  static bool HasSlot(const Round& round);
  // These two are for an attempt that a quorum has granted, but not at the same slot.
  void ChooseNextSlot(Acquisition& call);
  Next DecideDisagreement(Acquisition& call, TimePoint now);
  void KeepAgreedSlot(Round& round, TimePoint now);

  // Moves a grant to the permit's agreed slot. Returns false if that is not needed.
  bool Align(Lease& lease, int node, const Grant& grant, TimePoint now);
  // Counts the grant of a single lock, whatever the node has answered before.
  void CountGrant(Round& round, int node, const Grant& grant);
  static void Count(Round& round, int node, answer::OtherLimit other);
  // Describes the readers or permits that hold a busy lock.
  static void CountHolders(Round& round, int node, const answer::Busy& busy);

  // S3: keeps new readers and permits out for a writer whose attempt has failed. `queues`: the
  // writer will wait in a queue.
  void BarReaders(Acquisition& call, bool queues, TimePoint next_attempt, TimePoint now);
  void AdmitReaders(Acquisition& call, TimePoint now);
  // See Engine::Downgrade().
  void Downgrade(LeaseId id, StatusDone done, TimePoint now);

 private:
  void StartAlign(Lease& lease, NodeSet wrong_slot, TimePoint now);
  void StartWant(const Acquisition& call, milliseconds time, TimePoint now);

  Context& context_;
  Rounds& rounds_;
  Leases& leases_;
  Extensions& extensions_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_PERMITS_H_
