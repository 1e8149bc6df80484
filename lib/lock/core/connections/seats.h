// In a Redis Cluster, servers come and go, so the voters are *seats*: fixed hash slots, whichever
// server owns them. A cluster may have several independent *groups* of seats, and a lock's name
// determines which group votes on it (docs/internals/failover.md, Clusters).
#ifndef HOLDFAST_LOCK_CORE_CONNECTIONS_SEATS_H_
#define HOLDFAST_LOCK_CORE_CONNECTIONS_SEATS_H_

#include <string>
#include <string_view>
#include <vector>

namespace holdfast::core {

// A *seat* is a hash slot of a cluster that votes as one node. These are the limits for the seats
// that vote on one lock, and for the number of such groups of seats.
inline constexpr int kMaxSeats = 7;
inline constexpr int kMaxSeatGroups = 16;

// The *witnesses* are three fixed hash slots that store a cluster's configuration. All clients
// check them, so that clients that vote on different slots notice each other.
inline constexpr int kWitnessCount = 3;
// The hash tags that lead to the three slots that store the configuration.
inline constexpr std::string_view kWitnessTags[kWitnessCount] = {"{54h}", "{fjl}", "{1x3}"};

// Returns `groups` lists of `seats` hash tags each, with their braces. Each tag leads to a
// different *seat*, a hash slot that votes like a server. One list is a *group*: the seats that
// vote on the same locks, spread evenly over all slots. The first list is the same for any value of
// `groups`, and with three seats it equals kWitnessTags. The tags are part of the locks' keys, so
// no version may change them.
std::vector<std::vector<std::string>> SeatTags(int seats, int groups);

// Returns which group of cluster slots votes on the lock `name`. If the name has a hash tag, only
// that tag determines the group.
int SeatGroupOf(std::string_view name, int groups);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_CONNECTIONS_SEATS_H_
