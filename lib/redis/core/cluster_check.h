// The interface through which a new connection checks that its server belongs to the client's Redis
// Cluster. Another cluster may have taken over the address (docs/internals/failover.md, C1).
#ifndef HOLDFAST_REDIS_CORE_CLUSTER_CHECK_H_
#define HOLDFAST_REDIS_CORE_CLUSTER_CHECK_H_

#include <memory>
#include <optional>

#include "redis/core/auth.h"
#include "redis/core/pipeline.h"
#include "redis/core/reply.h"
#include "redis/core/resp.h"

namespace holdfast::core {

class LinkBase;

// Lives on the strand of the connections that share it.
class ClusterCheck {
 public:
  struct Result {
    std::optional<NodeProblem> problem = {};  // Set if the server must not be used.
    // If the cluster has only one master with slots: how many replicas the reply lists for it.
    std::optional<int> replicas_of_only_master = {};
  };

  virtual ~ClusterCheck() = default;

  // Appends the command whose reply Check() needs.
  static void Ask(Pipeline& pipeline, Tag tag, TimePoint deadline) {
    PushCommand(pipeline, tag, deadline, {"CLUSTER", "SLOTS"});
  }
  virtual Result Check(ReplyView reply) const = 0;

  // Ends `link` if the client moves to another cluster.
  virtual void Track(const std::shared_ptr<LinkBase>& link) = 0;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_REDIS_CORE_CLUSTER_CHECK_H_
