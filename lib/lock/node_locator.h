// Finds the server of a lock's node.
#ifndef HOLDFAST_LOCK_NODE_LOCATOR_H_
#define HOLDFAST_LOCK_NODE_LOCATOR_H_

#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "base/time.h"
#include "holdfast/endpoint.h"
#include "lock/core/nodes/handshake.h"

namespace holdfast::net {

// A connection asks its route before each try to connect, because the seats of a cluster move from
// server to server. Routes and their callbacks are for one strand.
class Route {
 public:
  struct Place {
    Endpoint endpoint = {};
    core::NodeProblem problem = {};  // Its reason is set if there is no server.
  };
  using Found = absl::AnyInvocable<void(Place)>;

  virtual ~Route() = default;

  // Calls `found` once, perhaps inside this call, and by `deadline` at the latest.
  virtual void Find(core::TimePoint deadline, Found found) = 0;

  // For a cluster's seat, returns the key of its guard, which is in the slot of the seat. Otherwise
  // empty.
  virtual std::string guard_key() const { return ""; }
};

// The route to a server whose address does not change.
class FixedRoute final : public Route {
 public:
  explicit FixedRoute(Endpoint endpoint) : endpoint_(std::move(endpoint)) {}

  void Find(core::TimePoint, Found found) override { found({.endpoint = endpoint_}); }

 private:
  const Endpoint endpoint_;
};

}  // namespace holdfast::net

#endif  // HOLDFAST_LOCK_NODE_LOCATOR_H_
