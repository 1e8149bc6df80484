// Executes a command on keys in several slots.
#ifndef HOLDFAST_REDIS_CLUSTER_SPLIT_H_
#define HOLDFAST_REDIS_CLUSTER_SPLIT_H_

#include <memory>

#include "redis/cluster/state.h"
#include "redis/wire/router.h"

namespace holdfast::net {

// Executes the request, which is a single command, in parts. False if the command cannot be split:
// then the request is unchanged.
bool ExecuteSplit(const std::shared_ptr<ClusterState>& cluster, wire::Request& request);

}  // namespace holdfast::net

#endif  // HOLDFAST_REDIS_CLUSTER_SPLIT_H_
