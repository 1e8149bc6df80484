// The interface through which holdfast/testing.h connects a client to in-memory nodes instead of
// real servers, and learns about its locks.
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
  // Called for each new client, with `has_thread` false. For a BlockingClient, which has its own
  // I/O thread, a second call follows with `has_thread` true.
  virtual void OnClient(const std::shared_ptr<ClientHandle>& client, bool has_thread) = 0;
  // Called for each lock that a client acquires or attaches. An acquired lock has not reached its
  // holder yet. Ending `term` makes the holder see the lock as lost.
  virtual void OnLock(const std::string& key_prefix, std::span<const std::string> names,
                      const std::shared_ptr<LeaseTerm>& term) = 0;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_CONNECTOR_H_
