// Finds leftover keys: those of a kept lock that have no quorum, and that nobody will remove.
//
// One reading cannot tell such a key from that of an attempt, or of a release that is on its way.
// So a key counts only if it lacks a quorum in each of several listings, which span more time than
// an attempt has (rule 10). The keys of ordinary locks are ignored: busy servers always have some
// without a quorum, and they expire within `max_ttl`, like the lock of a holder that has crashed.
#ifndef HOLDFAST_LOCK_ADMIN_LEFTOVERS_H_
#define HOLDFAST_LOCK_ADMIN_LEFTOVERS_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"
#include "holdfast/admin.h"
#include "holdfast/options.h"
#include "lock/admin/probed_nodes.h"

namespace holdfast::admin {

// Returns how long after it was sent a node may still execute a request to acquire a lock. That
// depends on the sender's command timeout. Most clients have the default, so a shorter timeout of
// this client does not count. No attempt outlasts its TTL, which is at most `max_ttl`.
core::nanoseconds LongestAttempt(const ClientOptions& options);

class LeftoverFinder {
 public:
  using Clock = std::chrono::steady_clock;

  explicit LeftoverFinder(const ClientOptions& options)
      : max_ttl_(options.max_ttl), longest_attempt_(LongestAttempt(options)) {}

  // For each listing, call these in this order.
  void StartListing();
  void Add(const LockVerdict& lock, const ProbedNodes::Group& nodes);
  void EndListing(bool have_all_nodes_voted);

  // Returns from when on a listing would decide about the keys, or nullopt if none is needed.
  std::optional<Clock::time_point> NeedsListingAt() const;
  // Returns the result, once no listing is needed.
  std::vector<RestartCheck::Leftover> Take();

 private:
  // By the lock's name and the claim's ID.
  using Suspects = std::map<std::pair<std::string, std::uint64_t>, RestartCheck::Leftover>;

  bool IsSuspect(const LockVerdict& lock, const LockVerdict::Claim& claim, int quorum) const;

  const std::chrono::milliseconds max_ttl_;
  const core::nanoseconds longest_attempt_;
  // The keys that all listings have found, up to the previous one and up to the current one.
  Suspects previous_suspects_;
  Suspects suspects_;
  Clock::time_point listing_began_at_;
  // When the attempts that the first listing may have seen are over. Set at its end.
  std::optional<Clock::time_point> attempts_end_at_;
  bool have_all_nodes_voted_ = true;
};

}  // namespace holdfast::admin

#endif  // HOLDFAST_LOCK_ADMIN_LEFTOVERS_H_
