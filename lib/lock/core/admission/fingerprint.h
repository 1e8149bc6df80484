// A *fingerprint* is the configuration that all clients of the same nodes must share, as a text.
// Each node stores one, and refuses clients with another, because two configurations could each
// reach a quorum (docs/internals/locks.md, The configuration differs).
#ifndef HOLDFAST_LOCK_CORE_ADMISSION_FINGERPRINT_H_
#define HOLDFAST_LOCK_CORE_ADMISSION_FINGERPRINT_H_

#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "holdfast/errors.h"

namespace holdfast::core {

// Returns the sorted list of the nodes' names, as one text. It identifies the set of nodes in the
// stored configuration, unless the user has given the set a name.
std::string MembershipOf(std::vector<std::string> names);

// Returns `schema=1 nodes=5 quorum=3 max_ttl=30000 membership=a:6379,b:6379`, for example. The
// schema is the version of the keys and scripts. Key prefixes are not included, because several
// programs may share the nodes.
std::string MakeFingerprint(int nodes, int quorum, milliseconds max_ttl,
                            std::string_view membership);

// Returns the fingerprint for a single Redis Cluster, whose voters are `groups` groups of `seats`
// hash slots each: `schema=1 seats=3 groups=1 quorum=2 max_ttl=30000 membership=cluster`.
std::string MakeClusterFingerprint(int seats, int groups, int quorum, milliseconds max_ttl,
                                   std::string_view membership);

// Returns the configuration text `ours`. If both texts name just one server, its address is taken
// from `stored`, because clients may reach the same server under different addresses (rule 15).
std::string WithStoredAddress(std::string_view stored, std::string_view ours);

// Returns the quorum in a stored configuration text, or 1 if the text is not understood.
int QuorumInFingerprint(std::string_view fingerprint);

// Whether the fingerprints have different numbers of seats (cluster slots that vote) or of groups
// of seats, or only one of them has seats. Their locks are then under different keys, so neither
// configuration may replace the other.
bool HaveDifferentSeats(std::string_view stored, std::string_view ours);

// Whether both fingerprints are for lists of nodes, and differ in the number or the members.
bool HaveDifferentNodes(std::string_view stored, std::string_view ours);

// Returns how a node's fingerprint differs from ours, for people: "it is configured for quorum 2,
// not 3; for other members (a:1,b:2), not (a:1,c:3)". The result is empty if they are equal.
// `stored` may be any text.
std::string FingerprintDifference(std::string_view stored, std::string_view ours);

// Classifies how the `stored` configuration differs from `ours`: kOtherMembers or kOtherSettings,
// which a reconfiguration can fix. Returns kOther if the two keep their locks in different hash
// slots of a cluster, which it cannot fix.
NodeCause MismatchCause(std::string_view stored, std::string_view ours);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ADMISSION_FINGERPRINT_H_
