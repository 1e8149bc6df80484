// What lock clients have learned about their clusters, for clients that start later with the same
// configured addresses. Those addresses may have been removed from the cluster by then.
#ifndef HOLDFAST_REDIS_CLUSTER_HINTS_H_
#define HOLDFAST_REDIS_CLUSTER_HINTS_H_

#include <map>
#include <string>
#include <vector>

#include "holdfast/detail/checked_mutex.h"
#include "holdfast/endpoint.h"
#include "redis/core/cluster/known_cluster.h"

namespace holdfast::detail {

// Thread-safe. A cluster is identified by `roots`, its configured addresses in any order.
class ClusterHints {
 public:
  struct Hint {
    std::string trusted_root = {};  // The name of the root whose login applies to all servers.
    std::vector<core::KnownServer> servers = {};
    core::milliseconds node_timeout{0};  // As a server has reported it; 0 if none has.
  };

  void StoreServers(const std::vector<Endpoint>& roots, std::string trusted_root,
                    std::vector<core::KnownServer> servers);
  void StoreNodeTimeout(const std::vector<Endpoint>& roots, core::milliseconds node_timeout);
  // Returns a hint without servers if none is stored.
  Hint Find(const std::vector<Endpoint>& roots) const;

  // These pass the servers on to a child process of the same program. They contain no credentials.
  std::vector<std::string> Lines() const;
  void AddLines(const std::vector<std::string>& lines);

 private:
  mutable CheckedMutex mutex_;
  std::map<std::string, Hint> hints_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_REDIS_CLUSTER_HINTS_H_
