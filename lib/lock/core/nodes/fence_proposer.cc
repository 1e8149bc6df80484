#include "lock/core/nodes/fence_proposer.h"

#include <algorithm>

namespace holdfast::core {

// Each acquire attempt proposes a larger fencing token than the one before, even within the same
// microsecond. For a lock without a counter, a node picks the proposal or its own largest counter
// plus one, whichever is larger. A repeated proposal would lose to that counter, which can differ
// between nodes, and so they would disagree on the token. Attempts with the same `now` share one
// reading of the wall clock.
std::int64_t FenceProposer::Propose(TimePoint now) {
  // A longer lead of the last proposal means that the clock was set back.
  constexpr std::int64_t kLongestLeadUs = 1'000'000;
  if (!is_enabled_) return 0;
  const bool is_same_moment = proposed_at_ == now;
  proposed_at_ = now;
  const std::int64_t by_clock = is_same_moment ? last_proposal_ + 1 : wall_clock_.UnixMicros();
  const std::int64_t least = std::max(by_clock, largest_counter_ + 1);
  if (last_proposal_ - least >= kLongestLeadUs) return least;
  return std::max(least, last_proposal_ + 1);
}

// Fencing counters are Unix times in microseconds, and one that is over a day ahead is ignored.
// Nodes accept no proposal that is so far ahead, so a single wrong counter would otherwise spoil
// all later proposals. The nodes' limit, max_ttl, would be too strict here, because this client's
// clock may be the one that is wrong.
void FenceProposer::ObserveCounter(std::int64_t counter) {
  constexpr std::int64_t kDayUs = 86'400'000'000;
  if (counter <= largest_counter_) return;
  // Usually the counter is this client's own proposal. Then the clock need not be read again.
  if (counter <= last_proposal_ || counter < wall_clock_.UnixMicros() + kDayUs) {
    largest_counter_ = counter;
  }
}

}  // namespace holdfast::core
