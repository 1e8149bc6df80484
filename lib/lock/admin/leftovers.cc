#include "lock/admin/leftovers.h"

#include <algorithm>

#include "lock/admin/lock_verdict.h"

namespace holdfast::admin {

core::nanoseconds LongestAttempt(const ClientOptions& options) {
  // By the node's clock, a request's deadline may be late by one round trip (rule 4).
  constexpr core::milliseconds kMaxRoundTrip{500};
  const auto timeout = std::max(options.command_timeout, ClientOptions().command_timeout);
  return std::min(timeout, options.max_ttl) + kMaxRoundTrip;
}

void LeftoverFinder::StartListing() {
  listing_began_at_ = Clock::now();
  previous_suspects_ = std::exchange(suspects_, {});
}

bool LeftoverFinder::IsSuspect(const LockVerdict& lock, const LockVerdict::Claim& claim,
                               int quorum) const {
  if (claim.kind != LockVerdict::Claim::Kind::kExclusive || claim.nodes >= quorum) return false;
  const bool outlasts_any_attempt = !claim.remaining || *claim.remaining > max_ttl_;
  // A waiter keeps the grant of one node for as long as it waits for the others.
  const bool may_be_of_waiter = lock.state == LockVerdict::State::kHeld || lock.queue_length > 0;
  return outlasts_any_attempt || (claim.is_kept && !may_be_of_waiter);
}

void LeftoverFinder::Add(const LockVerdict& lock, const ProbedNodes::Group& nodes) {
  // The silent nodes may complete a quorum. The restart check counts such a lock as at risk.
  if (lock.state == LockVerdict::State::kUnknown) return;
  const bool is_first_listing = !attempts_end_at_.has_value();
  std::vector<const LockVerdict::Claim*> claims;
  core::NodeSet usable_nodes = nodes.Voters();
  for (const LockVerdict::Claim& claim : lock.claims) {
    if (!IsSuspect(lock, claim, nodes.quorum)) continue;
    if (!is_first_listing && !previous_suspects_.contains({lock.name, claim.id})) continue;
    claims.push_back(&claim);
    usable_nodes = usable_nodes - NodesOf(claim);
  }
  for (const LockVerdict::Claim* claim : claims) {
    RestartCheck::Leftover leftover = {
        .name = lock.name,
        .owner = claim->owner,
        .remaining = claim->remaining,
        .forbids_restart = !nodes.KeepsQuorumWithoutAnyServer(usable_nodes)};
    for (const int node : NodesOf(*claim)) leftover.nodes.push_back(nodes.nodes[node].node);
    if (lock.state == LockVerdict::State::kHeld) leftover.holder = lock.holder;
    if (lock.state == LockVerdict::State::kForeign) leftover.holder = "another program";
    suspects_[{lock.name, claim->id}] = std::move(leftover);
  }
}

void LeftoverFinder::EndListing(bool have_all_nodes_voted) {
  have_all_nodes_voted_ = have_all_nodes_voted_ && have_all_nodes_voted;
  if (!attempts_end_at_) attempts_end_at_ = Clock::now() + longest_attempt_;
}

std::optional<LeftoverFinder::Clock::time_point> LeftoverFinder::NeedsListingAt() const {
  if (suspects_.empty() || listing_began_at_ >= attempts_end_at_) return std::nullopt;
  return attempts_end_at_;
}

std::vector<RestartCheck::Leftover> LeftoverFinder::Take() {
  std::vector<RestartCheck::Leftover> leftovers;
  for (auto& [identity, leftover] : suspects_) {
    leftover.is_certain = have_all_nodes_voted_;
    leftovers.push_back(std::move(leftover));
  }
  suspects_.clear();
  return leftovers;
}

}  // namespace holdfast::admin
