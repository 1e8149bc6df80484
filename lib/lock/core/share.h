// What distinguishes a read lock or a semaphore's permit from an exclusive lock
// (docs/internals/locks.md, Several holders). Each permit has a slot, a number from 1 to the
// semaphore's limit. It has nothing to do with the hash slots of a cluster.
#ifndef HOLDFAST_LOCK_CORE_SHARE_H_
#define HOLDFAST_LOCK_CORE_SHARE_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "base/time.h"

namespace holdfast::core {

// The state that only a read lock or a semaphore's permit needs. Each permit has a slot number,
// from 1 to `limit`. An exclusive lock keeps the defaults.
struct Share {
  bool is_shared = false;             // The lock is a read lock or a permit.
  bool was_downgraded = false;        // The read lock began as an exclusive lock.
  bool needs_preferred_slot = false;  // The attempt accepts no slot but `preferred_slot`.
  int limit = 0;  // The number of permits. 0 for a reader, and if only the release token is known.
  int preferred_slot = 0;  // The slot at which nodes begin to search for a free one.
  int slot = 0;            // The slot that a quorum has granted; 0 before, and for a reader.
  TimePoint requested_at = kLongAgo;  // When the request that won `slot` was sent.

  // The preferred slot as the scripts expect it: negative if no other slot is acceptable.
  int slot_argument() const { return needs_preferred_slot ? -preferred_slot : preferred_slot; }
};

// The number of the permit that a node has granted, followed by other numbers that it had free.
using Slots = absl::InlinedVector<int, 4>;

// What a node returns when it grants a lock. The scripts write it as the fencing counter, followed
// for a reader or a permit by ",<slot>" for each slot.
struct Grant {
  std::int64_t counter = 0;
  // For a semaphore: the number of the granted permit, followed by other numbers that were free.
  Slots slots;
};

// Returns nullopt unless `text` is a grant, with slots from 1 to `limit` if `limit` is not 0.
std::optional<Grant> ParseGrant(std::string_view text, int limit);

// Returns the permit's slot number that `quorum` nodes have granted, or 0. `grants` has an entry
// for each node, which is empty if the node has granted nothing.
int AgreedPermitSlot(std::span<const Slots> grants, int quorum);

// Returns a permit's slot number that the most nodes have granted or had free, or 0 if there is
// none. `choice` selects among equally good numbers; 0 selects the first one of the first node.
int MostOfferedPermitSlot(std::span<const Slots> grants, std::uint64_t choice);

// Returns "-<slot>", with which the release token of a read lock or a permit ends. A read lock has
// slot 0.
std::string TokenSuffix(int slot);

// Returns the lock mode (exclusive, read lock or permit) and the permit number that a release token
// encodes, or nullopt if its suffix is malformed.
std::optional<Share> ShareOfToken(std::string_view token);

// Returns "3 readers" or "4 of 5 permits".
std::string HoldersText(int holders, int limit);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_SHARE_H_
