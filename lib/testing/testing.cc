#include "holdfast/testing.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "base/text.h"
#include "holdfast/observer.h"
#include "lock/core/admission/quorum.h"
#include "lock/lease_term.h"
#include "testing/memory_connector.h"

namespace holdfast::testing {

// With one node too many, the client reports the limit.
InMemoryNodes::InMemoryNodes(int count, ClientOptions options)
    : connector_(detail::MemoryConnector::Make(std::clamp(count, 0, core::kMaxNodes + 1))),
      options_(std::move(options)) {
  options_.connector = connector_;
  options_.nodes = connector_->urls();
  options_.new_installation = true;  // Safe, because these nodes never lose data.
  const ClientOptions none;
  options_.clusters = none.clusters;
  options_.seats = none.seats;
  options_.groups = none.groups;
  options_.sentinel_groups = none.sentinel_groups;
  options_.node_filter = none.node_filter;
  options_.zones = none.zones;
  options_.tls = none.tls;
  options_.credentials = none.credentials;
  options_.cache = none.cache;
}

absl::StatusOr<BlockingLock> InMemoryNodes::Hold(const Names& names, std::string owner,
                                                 AcquireOptions how) const {
  ClientOptions other = options_;
  other.owner = std::move(owner);
  other.observer = SilentObserver();
  ASSIGN_OR_RETURN(const auto client, BlockingClient::Create(std::move(other)));
  how.auto_extend = true;
  how.ttl = std::min(how.ttl, options_.max_ttl);
  return client.Acquire(names, how);
}

absl::Status InMemoryNodes::TakeAway(std::string_view name) const {
  ClientOptions other = options_;
  other.observer = SilentObserver();
  ASSIGN_OR_RETURN(const auto client, BlockingClient::Create(std::move(other)));
  ASSIGN_OR_RETURN(const BreakPlan plan, client.PrepareBreak(name));
  // Before the break, after which the next waiter gets the lock.
  const auto terms = connector_->TermsOf(options_.key_prefix + std::string(name));
  ASSIGN_OR_RETURN(const BreakResult result, client.Break(plan));
  if (!result.removed) return absl::NotFoundError(core::Printable(name) + ": nobody holds it");
  for (const auto& term : terms) term->End();
  return absl::OkStatus();
}

absl::Status InMemoryNodes::Stop(int node) const { return SetReachable(node, 1, false); }

absl::Status InMemoryNodes::Restore(int node) const { return SetReachable(node, 1, true); }

absl::Status InMemoryNodes::StopQuorum() const {
  return SetReachable(0, static_cast<int>(options_.nodes.size()) / 2 + 1, false);
}

absl::Status InMemoryNodes::RestoreQuorum() const {
  return SetReachable(0, static_cast<int>(options_.nodes.size()), true);
}

absl::Status InMemoryNodes::SetReachable(int first, int count, bool reachable) const {
  const int last = static_cast<int>(options_.nodes.size()) - count;
  const absl::Status status = core::CheckNumber("node", first, 0, last);
  return status.ok() ? connector_->SetReachable(first, first + count, reachable) : status;
}

}  // namespace holdfast::testing
