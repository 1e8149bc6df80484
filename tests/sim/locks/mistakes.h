// Mistakes by which the surrounding program breaks the assumptions of lib/lock/core. The simulator
// plays that program and makes at most one mistake per run.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_MISTAKES_H_
#define HOLDFAST_TESTS_SIM_LOCKS_MISTAKES_H_

#include "support/standard.h"

namespace holdfast::core {

enum class Mistake {
  kNone,
  kReleaseOnAnotherConnection,  // A release can overtake its acquire.
  kAcquireResent,               // An acquire is resent after its connection breaks.
  kMonotonicClock,              // The client's clock stops while its machine sleeps.
  kFilterChangesQuorum,         // The quorum is computed from the filtered nodes only.
  kVotePerNode,                 // A server gets one vote instead of one per seat.
  kRedirectCountedTwice,        // A grant from a seat's new server counts twice.
};

// The mistake that `mutant` makes, or kNone.
constexpr Mistake MistakeOf(std::string_view mutant) {
  if (mutant == "release_on_another_connection") return Mistake::kReleaseOnAnotherConnection;
  if (mutant == "acquire_resent") return Mistake::kAcquireResent;
  if (mutant == "monotonic_clock") return Mistake::kMonotonicClock;
  if (mutant == "filter_changes_quorum") return Mistake::kFilterChangesQuorum;
  if (mutant == "vote_per_node_not_per_seat") return Mistake::kVotePerNode;
  if (mutant == "redirect_counted_twice") return Mistake::kRedirectCountedTwice;
  return Mistake::kNone;
}

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_MISTAKES_H_
