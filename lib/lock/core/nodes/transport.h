// What the engine needs of its connections.
#ifndef HOLDFAST_LOCK_CORE_NODES_TRANSPORT_H_
#define HOLDFAST_LOCK_CORE_NODES_TRANSPORT_H_

#include <span>
#include <string>

#include "base/time.h"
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

  // Subscribes to `channel` on `node`, instead of any other channel. The subscription outlasts
  // broken connections, but ends if the server refuses it. Until then, a repeated call has no
  // effect. On a cluster, the seat's hash tag precedes the channel. Reports to
  // Engine::OnListening() and Engine::OnNotice(), but not inside this call.
  virtual void Listen(int /*node*/, const std::string& /*channel*/) {}

 protected:
  ~Transport() = default;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_TRANSPORT_H_
