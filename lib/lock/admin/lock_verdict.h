// The only code that decides who holds a lock from the keys on the nodes.
#ifndef HOLDFAST_LOCK_ADMIN_LOCK_VERDICT_H_
#define HOLDFAST_LOCK_ADMIN_LOCK_VERDICT_H_

#include <cstdint>
#include <span>
#include <string>

#include "holdfast/verdict.h"
#include "lock/admin/lock_key.h"

namespace holdfast::admin {

// `keys` has one entry for each node.
LockVerdict DecideHolder(std::string name, std::span<const LockKey> keys, int quorum);

// Returns the public id of a grant. The id is a hash of the nonce, and cannot release
// the lock.
std::uint64_t GrantId(const std::string& nonce);

}  // namespace holdfast::admin

#endif  // HOLDFAST_LOCK_ADMIN_LOCK_VERDICT_H_
