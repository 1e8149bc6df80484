// Reads the error replies by which a cluster's nodes redirect commands.
#ifndef HOLDFAST_REDIS_CORE_REDIRECT_H_
#define HOLDFAST_REDIS_CORE_REDIRECT_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "holdfast/reply.h"

namespace holdfast::core {

struct Redirect {
  enum class Kind {
    kNone,         // The error is the command's result.
    kMoved,        // The slot now belongs to host:port.
    kAsk,          // Only this command goes to host:port.
    kTryAgain,     // The slot is being migrated, and its keys are on two nodes.
    kClusterDown,  // The cluster does not serve the slot now.
    kReadOnly,     // A write was sent to a replica.
    kLoading,      // The node is loading its data.
    kMasterDown,   // A replica has lost its master.
    kMalformed,    // MOVED or ASK without a valid slot and address.
  };
  Kind kind = Kind::kNone;

  // Set for kMoved and kAsk only.
  std::uint16_t slot = 0;
  std::string host = {};   // Lower case. Empty: the host of the node that answered. "?": unknown.
  std::uint16_t port = 0;  // 0: the cluster has lost the address.
};

// Reads the text of an error reply. After all kinds but kNone the command was not executed.
Redirect ReadRedirect(std::string_view error_reply);

// The same for a script, which may end with an error of its own, in any words, after it has changed
// data. Only the exact words of the server count as a redirection.
Redirect ReadScriptRedirect(std::string_view error_reply);

// Whether the reply is an error that ReadRedirect() knows.
inline bool IsRedirect(const holdfast::Reply& reply) {
  return reply.is_error() && ReadRedirect(reply.text()).kind != Redirect::Kind::kNone;
}

}  // namespace holdfast::core

#endif  // HOLDFAST_REDIS_CORE_REDIRECT_H_
