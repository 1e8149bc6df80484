// Decides who holds a lock, from the keys that the nodes have for it. All administrative calls use
// this one implementation.
#ifndef HOLDFAST_LOCK_ADMIN_LOCK_VERDICT_H_
#define HOLDFAST_LOCK_ADMIN_LOCK_VERDICT_H_

#include <cstdint>
#include <span>
#include <string>

#include "holdfast/verdict.h"
#include "lock/admin/lock_key.h"

namespace holdfast::admin {

// Returns the state of the lock `name`, and its holders. `keys` has one element for each node.
LockVerdict DecideHolder(std::string name, std::span<const LockKey> keys, int quorum);

// Returns the claim that holds a lock in the state kHeld.
const LockVerdict::Claim& HoldersClaim(const LockVerdict& lock);

core::NodeSet NodesOf(const LockVerdict::Claim& claim);

// Returns the ID by which a LockVerdict identifies a holder. It is a hash of the holder's nonce,
// because the nonce itself would allow anybody to release the lock.
std::uint64_t GrantId(const std::string& nonce);

}  // namespace holdfast::admin

#endif  // HOLDFAST_LOCK_ADMIN_LOCK_VERDICT_H_
