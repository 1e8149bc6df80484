// The interface between a client and the in-memory nodes of holdfast/testing.h.
#ifndef HOLDFAST_LOCK_CONNECTOR_H_
#define HOLDFAST_LOCK_CONNECTOR_H_

#include <memory>
#include <span>
#include <string>

#include "absl/status/statusor.h"
#include "holdfast/endpoint.h"
#include "net/system.h"

namespace holdfast::detail {

class ClientHandle;
class LeaseTerm;

// All functions may be called from any thread.
class Connector {
 public:
  virtual ~Connector() = default;

  // Returns a connected, non-blocking socket.
  virtual absl::StatusOr<net::UniqueFd> Connect(const Endpoint& node) = 0;
  // Called for each new client. For a BlockingClient it is called again, with `has_thread`.
  virtual void OnClient(const std::shared_ptr<ClientHandle>& client, bool has_thread) = 0;
  // Called for each lock, before its holder gets it.
  virtual void OnLock(const std::string& key_prefix, std::span<const std::string> names,
                      const std::shared_ptr<LeaseTerm>& term) = 0;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_CONNECTOR_H_
