// The seats of a Redis Cluster: fixed slots that vote, whichever server owns them
// (docs/internals/failover.md, Clusters).
#ifndef HOLDFAST_LOCK_CORE_NODES_SEATS_H_
#define HOLDFAST_LOCK_CORE_NODES_SEATS_H_

#include <string>
#include <string_view>
#include <vector>

namespace holdfast::core {

inline constexpr int kMaxSeats = 7;
inline constexpr int kMaxSeatGroups = 16;

// The witnesses are seats that all clients of a cluster have in common, whatever seats they vote
// by.
inline constexpr int kWitnesses = 3;
inline constexpr std::string_view kWitnessTags[kWitnesses] = {"{54h}", "{fjl}", "{1x3}"};

// Returns the hash tags of the seats of each group, with their braces. Each seat has its own slot,
// and the seats of a group are spread evenly over all slots. Group 0 does not depend on the number
// of groups; with three seats it consists of the witnesses. The tags must be the same in all
// versions, because they decide where the locks are.
std::vector<std::vector<std::string>> SeatTags(int seats, int groups);

// Returns the group of a lock's name. It depends on the hash tag of the name, if there is one.
int SeatGroupOf(std::string_view name, int groups);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_SEATS_H_
