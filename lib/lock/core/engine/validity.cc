#include "lock/core/engine/validity.h"

#include <algorithm>
#include <array>
#include <limits>

namespace holdfast::core {

TimePoint CertainUntil(TimePoint sent, milliseconds ttl, double drift_factor) {
  const auto drift = nanoseconds(
      static_cast<nanoseconds::rep>(static_cast<double>(nanoseconds(ttl).count()) * drift_factor));
  return sent + ttl - drift - milliseconds(2);
}

nanoseconds LossMargin(milliseconds ttl) {
  const nanoseconds least = std::min<nanoseconds>(milliseconds(5), nanoseconds(ttl) / 4);
  return std::clamp<nanoseconds>(nanoseconds(ttl) / 20, least, milliseconds(250));
}

void Validity::Reset(int nodes) {
  confirmed_.resize(2 * static_cast<std::size_t>(nodes));
  std::fill_n(confirmed_.begin(), nodes, Confirmed());
  moved_ = false;
}

void Validity::Confirm(int node, TimePoint until, std::uint32_t run, std::uint32_t seen) {
  Confirmed& known = confirmed_[node];
  if (run != known.run) {
    if (known.until != kLongAgo) Move(node);
    known = {.run = run};
  }
  known.until = std::max(known.until, until);
  known.seen = std::max(known.seen, seen);
}

// Keeps the old confirmation of a node that leads to another run from now on.
void Validity::Move(int node) {
  if (!moved_) std::fill(confirmed_.begin() + nodes(), confirmed_.end(), Confirmed());
  moved_ = true;
  confirmed_[nodes() + node] = confirmed_[node];
}

void Validity::Deny(int node) {
  confirmed_[node] = {};
  if (moved_) confirmed_[nodes() + node] = {};
}

// If runs have a moment in common, they all existed when the latest of them was first seen. So only
// these moments are checked.
TimePoint Validity::Until(int quorum) const {
  const TimePoint last = Last();
  if (IsConfirmedBy(quorum, last)) return last;
  TimePoint until = kLongAgo;
  for (const Confirmed& latest : All()) {
    if (latest.until <= until) continue;
    until = std::max(until, UntilOfThoseRunningAt(latest.run, quorum));
  }
  return until;
}

NodeSet Validity::ConfirmedBeyond(TimePoint time) const {
  NodeSet found;
  for (std::size_t node = 0; node < nodes(); ++node) {
    if (confirmed_[node].until > time) found.set(static_cast<int>(node));
  }
  return found;
}

TimePoint Validity::Last() const {
  TimePoint last = kLongAgo;
  for (const Confirmed& confirmed : All()) last = std::max(last, confirmed.until);
  return last;
}

// A fast check for the usual case, in which all nodes have confirmed the same time. False can also
// mean that a full check is needed.
bool Validity::IsConfirmedBy(int quorum, TimePoint until) const {
  std::uint32_t begin = 0, end = std::numeric_limits<std::uint32_t>::max();
  std::uint64_t runs = 0;
  int servers = 0;
  for (const Confirmed& confirmed : Now()) {
    if (confirmed.until != until) continue;
    begin = std::max(begin, confirmed.run);
    end = std::min(end, confirmed.seen);
    const std::uint64_t run = std::uint64_t{1} << (confirmed.run % 64);
    servers += (runs & run) == 0 ? 1 : 0;
    runs |= run;
  }
  return begin <= end && servers >= quorum;
}

// Each node has one vote, and so does each server.
TimePoint Validity::UntilOfThoseRunningAt(std::uint32_t moment, int quorum) const {
  std::array<Confirmed, kMaxNodes> votes;
  auto end = votes.begin();
  for (std::size_t node = 0; node < nodes(); ++node) {
    const Confirmed vote = RunningAt(moment, node);
    if (vote.until == kLongAgo) continue;
    const auto same = std::find_if(votes.begin(), end,
                                   [&](const Confirmed& other) { return other.run == vote.run; });
    if (same == end) {
      *end++ = vote;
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

Validity::Confirmed Validity::RunningAt(std::uint32_t moment, std::size_t node) const {
  Confirmed latest;
  for (std::size_t i = node; i < All().size(); i += nodes()) {
    const Confirmed& confirmed = confirmed_[i];
    const bool ran = confirmed.run <= moment && moment <= confirmed.seen;
    if (ran && confirmed.until > latest.until) latest = confirmed;
  }
  return latest;
}

}  // namespace holdfast::core
