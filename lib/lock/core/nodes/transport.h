// What the engine needs of its surroundings: connections, and its options.
#ifndef HOLDFAST_LOCK_CORE_NODES_TRANSPORT_H_
#define HOLDFAST_LOCK_CORE_NODES_TRANSPORT_H_

#include <span>
#include <string>

#include "base/time.h"
#include "holdfast/observer.h"
#include "lock/core/nodes/admission.h"
#include "redis/core/pipeline.h"
#include "redis/core/script_call.h"

namespace holdfast::core {

// Sends commands to the nodes, in one ordered stream for each node.
class Transport {
 public:
  // Sends `call`. The answer to each of `tags` is a call of Engine::OnNodeReply or OnNodeNoReply.
  // Returns false if the node cannot take the command, for example because it has too many
  // unanswered commands and this one is not `urgent`.
  virtual bool Send(int node, std::span<const Tag> tags, const ScriptCall& call, bool urgent,
                    TimePoint now) = 0;

  // Keeps the pauses between tries to connect to `node` short until `until`, because a caller waits
  // for the node.
  virtual void Hurry(int /*node*/, TimePoint /*until*/) {}

  // Subscribes to `channel` on all nodes, for as long as the client lives. At a cluster's seat, its
  // tag stands in front. Engine::OnListening() and Engine::OnNotice() tell what comes of it.
  virtual void Listen(const std::string& /*channel*/) {}

 protected:
  ~Transport() = default;
};

struct EngineOptions {
  AdmissionOptions admission;  // Names the nodes and the quorum.
  std::string key_prefix;
  std::string owner;
  double drift_factor = 0.01;
  milliseconds connect_timeout{5'000};
  milliseconds command_timeout{2'000};
  bool fencing = true;
  Observer* observer = nullptr;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_TRANSPORT_H_
