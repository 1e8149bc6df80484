// Why the nodes no longer have a lock, as a value that the error of a release or extension carries.
#ifndef HOLDFAST_LOCK_CORE_REVOCATION_H_
#define HOLDFAST_LOCK_CORE_REVOCATION_H_

#include <cstdint>
#include <optional>

#include "absl/status/status.h"

namespace holdfast::core {

// How somebody has ended a lock by its release token, according to a node's tombstone (R9). kNone
// also stands for a request that has not read the tombstone.
enum class Revocation : std::uint8_t { kNone, kReleasedOrBroken, kReleased, kBroken };

// Notes in `loss` that so many nodes have replied that they lack the lock that it has no quorum.
void MarkAsGone(absl::Status& loss, Revocation why);

// Returns what MarkAsGone() has noted. Returns nullopt for all other results, including a loss that
// the client has only concluded from its clock.
std::optional<Revocation> WhyGone(const absl::Status& status);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_REVOCATION_H_
