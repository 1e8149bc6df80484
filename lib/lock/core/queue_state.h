// The engine's view of the queues in which its acquisitions wait. This header is private to the
// engine.
#ifndef HOLDFAST_LOCK_CORE_QUEUE_STATE_H_
#define HOLDFAST_LOCK_CORE_QUEUE_STATE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "base/text.h"
#include "base/time.h"
#include "lock/core/nodes/quorum.h"
#include "lock/core/records.h"

namespace holdfast::core {

// Remembers the last nonces that were added.
class RecentNonces {
 public:
  explicit RecentNonces(std::size_t most) : most_(most) {}

  void Add(std::string_view nonce) {
    if (!all_.emplace(nonce).second) return;
    order_.emplace_back(nonce);
    if (order_.size() <= most_) return;
    all_.erase(order_.front());
    order_.pop_front();
  }
  bool Has(std::string_view nonce) const { return all_.contains(ToAbsl(nonce)); }

 private:
  std::size_t most_;
  std::deque<std::string> order_;
  absl::flat_hash_set<std::string> all_;
};

struct QueueState {
  std::string client;          // The name of this engine in queues; empty before the first wait.
  NodeSet listening;           // Nodes whose messages arrive.
  TimePoint shown = kLongAgo;  // When the nodes last heard that this client waits.
  absl::flat_hash_map<std::string, LeaseNo> leases;  // Leases that have queued, by their nonces.
  RecentNonces detached{100'000};  // Nonces of such leases that others may have taken over.
  RecentNonces settled{1'000};     // Nonces that no node has any more.
  // The acquisitions that wait for a name, by their tickets.
  using Line = std::set<std::pair<std::int64_t, AcquisitionNo>>;
  absl::flat_hash_map<std::string, Line> waits;
  absl::flat_hash_map<std::string, Line> parked;  // Calls that have not asked for a place yet.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_QUEUE_STATE_H_
