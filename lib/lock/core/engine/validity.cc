#include "lock/core/engine/validity.h"

#include <algorithm>
#include <array>
#include <limits>

#include "lock/core/admission/lock_timing.h"

namespace holdfast::core {
namespace {

// A lock is reported as lost at least this long before its validity ends.
constexpr milliseconds kShortestLossMargin{5};

}  // namespace

TimePoint CertainUntil(TimePoint sent, milliseconds ttl, double drift_factor) {
  const auto drift = nanoseconds(
      static_cast<nanoseconds::rep>(static_cast<double>(nanoseconds(ttl).count()) * drift_factor));
  return sent + ttl - drift - kExpiryPrecision;
}

nanoseconds LossMargin(milliseconds ttl) {
  const nanoseconds shortest = std::min<nanoseconds>(kShortestLossMargin, nanoseconds(ttl) / 4);
  return std::clamp<nanoseconds>(nanoseconds(ttl) / 20, shortest, kLongestLossMargin);
}

void Validity::Reset(int nodes) {
  confirmed_.resize(2 * static_cast<std::size_t>(nodes));
  std::fill_n(confirmed_.begin(), nodes, Confirmed());
  has_previous_incarnations_ = false;
}

void Validity::Confirm(int node, TimePoint until, std::uint32_t incarnation,
                       std::uint32_t incarnations_seen) {
  Confirmed& current = confirmed_[node];
  if (incarnation != current.incarnation) {
    if (current.until != kLongAgo) KeepAsPrevious(node);
    current = {.incarnation = incarnation};
  }
  current.until = std::max(current.until, until);
  current.incarnations_seen = std::max(current.incarnations_seen, incarnations_seen);
}

void Validity::KeepAsPrevious(int node) {
  if (!has_previous_incarnations_) {
    std::fill(confirmed_.begin() + node_count(), confirmed_.end(), Confirmed());
  }
  has_previous_incarnations_ = true;
  confirmed_[node_count() + node] = confirmed_[node];
}

void Validity::RemoveConfirmation(int node) {
  confirmed_[node] = {};
  if (has_previous_incarnations_) confirmed_[node_count() + node] = {};
}

// Confirmations form a quorum only if their server processes all ran at the same time, which proves
// that they are different servers. It is enough to try each process as the newest member of the
// quorum, and to count those that were running when the client first saw it.
TimePoint Validity::ValidUntil(int quorum) const {
  const TimePoint last = LatestExpiry();
  if (IsSurelyValidUntil(quorum, last)) return last;
  TimePoint until = kLongAgo;
  for (const Confirmed& latest : All()) {
    if (latest.until <= until) continue;
    until = std::max(until, ValidUntilAmongRunningAt(latest.incarnation, quorum));
  }
  return until;
}

NodeSet Validity::ConfirmedBeyond(TimePoint time) const {
  NodeSet found;
  for (std::size_t node = 0; node < node_count(); ++node) {
    if (confirmed_[node].until > time) found.set(static_cast<int>(node));
  }
  return found;
}

TimePoint Validity::LatestExpiry() const {
  TimePoint last = kLongAgo;
  for (const Confirmed& confirmed : All()) last = std::max(last, confirmed.until);
  return last;
}

bool Validity::IsSurelyValidUntil(int quorum, TimePoint until) const {
  // The range of moments at which all matching servers were running. Moment n is when the client
  // first saw its n-th server process.
  std::uint32_t first_moment = 0;
  std::uint32_t last_moment = std::numeric_limits<std::uint32_t>::max();
  // One bit for each server process. Two that share a bit count as one, which is safe.
  std::uint64_t incarnation_bits = 0;
  int server_count = 0;
  for (const Confirmed& confirmed : Current()) {
    if (confirmed.until != until) continue;
    first_moment = std::max(first_moment, confirmed.incarnation);
    last_moment = std::min(last_moment, confirmed.incarnations_seen);
    const std::uint64_t bit = std::uint64_t{1} << (confirmed.incarnation % 64);
    if ((incarnation_bits & bit) == 0) ++server_count;
    incarnation_bits |= bit;
  }
  return first_moment <= last_moment && server_count >= quorum;
}

TimePoint Validity::ValidUntilAmongRunningAt(std::uint32_t moment, int quorum) const {
  std::array<Confirmed, kMaxNodes> votes;
  auto end = votes.begin();
  for (std::size_t node = 0; node < node_count(); ++node) {
    const Confirmed vote = ConfirmationOfServerAt(moment, node);
    if (vote.until == kLongAgo) continue;
    const auto same = std::find_if(votes.begin(), end, [&](const Confirmed& other) {
      return other.incarnation == vote.incarnation;
    });
    if (same == end) {
      *end = vote;
      ++end;
    } else if (vote.until > same->until) {
      *same = vote;
    }
  }
  if (end - votes.begin() < quorum) return kLongAgo;
  const auto nth = votes.begin() + (quorum - 1);
  std::nth_element(votes.begin(), nth, end,
                   [](const Confirmed& a, const Confirmed& b) { return a.until > b.until; });
  return nth->until;
}

Validity::Confirmed Validity::ConfirmationOfServerAt(std::uint32_t moment, std::size_t node) const {
  Confirmed latest;
  for (std::size_t i = node; i < All().size(); i += node_count()) {
    const Confirmed& confirmed = confirmed_[i];
    const bool was_running =
        confirmed.incarnation <= moment && moment <= confirmed.incarnations_seen;
    if (was_running && confirmed.until > latest.until) latest = confirmed;
  }
  return latest;
}

}  // namespace holdfast::core
