// A script that the engine runs on chosen nodes, and the answers of these nodes.
#ifndef HOLDFAST_LOCK_CORE_QUERY_H_
#define HOLDFAST_LOCK_CORE_QUERY_H_

#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "holdfast/errors.h"
#include "holdfast/nodes.h"
#include "holdfast/reply.h"
#include "lock/core/admission/quorum.h"
#include "redis/core/script_call.h"

namespace holdfast::core {

// A request to run a Lua script on some nodes. The script must keep its reply short, because a
// large one delays the locks on the same connection.
struct Query {
  const Script* script = nullptr;
  // At least one key, including the key prefix. If the node needs a hash tag, as in a cluster, the
  // engine puts it in front of each key.
  std::vector<std::string> keys = {};
  // The engine adds the node's hash tag as the last argument.
  std::vector<std::string> arguments = {};
  // The nodes to ask, whether they vote or not. Numbers of nodes that do not exist are ignored.
  NodeSet nodes = NodeSet::First(kMaxNodes);
  // Whether a reply shows that the node grants no locks. If the node is a disposable server, it is
  // then opened, and asked once more (rule 18). May be null.
  bool (*shows_quarantine)(const holdfast::Reply& reply) = nullptr;
};

struct QueryAnswer {
  // Whether the script ran on this node, expressed as a Vote. kGranted: it ran, and `reply` is its
  // result. kPending: the node is not in Query::nodes. Otherwise it failed, and `reason` says why.
  Vote vote = Vote::kPending;
  std::string reason = {};
  holdfast::Reply reply = {};
  // The state of the node when the query ended, even if the script was not sent to it.
  NodeStatus status = {};
  bool connected = false;
  NodeCause cause = NodeCause::kOther;     // A machine-readable form of `reason`.
  std::vector<std::string> remedies = {};  // As in NodeVote.
};

struct QueryResult {
  int quorum = 0;
  // One answer for each node of the engine. Empty after Engine::Abandon().
  std::vector<QueryAnswer> nodes = {};
};

using QueryDone = absl::AnyInvocable<void(QueryResult)>;

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_QUERY_H_
