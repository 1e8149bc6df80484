// Finds out which master a new connection to an address would reach, while the client stays
// connected to the present one (docs/internals/failover.md, F15).
#ifndef HOLDFAST_LOCK_CORE_CONNECTIONS_ADDRESS_LOOK_H_
#define HOLDFAST_LOCK_CORE_CONNECTIONS_ADDRESS_LOOK_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "holdfast/endpoint.h"
#include "lock/core/connections/server_info.h"
#include "redis/core/locator.h"

namespace holdfast::core {

// Makes a link, that is, one socket. The vector lists IP addresses that have failed. If the host
// name has others, the link tries those first.
using LinkFactory =
    std::function<std::shared_ptr<LinkBase>(LinkBase::Owner&, std::vector<std::string>)>;

// Connects, reads INFO, and disconnects.
class InfoRequest final : public LinkBase::Owner {
 public:
  // Gets the link, which has ended. It may start the request again, but must not destroy it.
  using Done = std::function<void(const LinkBase&, const absl::StatusOr<ServerInfo>&)>;

  InfoRequest() = default;
  InfoRequest(const InfoRequest&) = delete;
  InfoRequest& operator=(const InfoRequest&) = delete;
  ~InfoRequest() { Stop(); }

  // `link` must be new, and have this object as its owner. `done` may be called inside this call.
  void Start(const std::shared_ptr<LinkBase>& link, const Endpoint& endpoint, Done done);
  // Disconnects without calling `done`.
  void Stop();
  bool is_under_way() const { return link_ != nullptr; }

 private:
  void Finish(const absl::StatusOr<ServerInfo>& info);

  // The events of the link (LinkBase::Owner).
  void OnLoggedIn() override;
  void OnReply(Tag tag, ReplyView reply) override;
  void OnNoReply(Tag /*tag*/) override {}
  void OnEnd(NodeProblem problem) override { Finish(absl::UnavailableError(problem.reason)); }

  std::shared_ptr<LinkBase> link_;
  Done done_;
};

class AddressLook {
 public:
  using OnMaster = std::function<void(const ServerInfo&)>;

  // Keeps a reference to `make_link`.
  explicit AddressLook(const LinkFactory& make_link) : make_link_(make_link) {}

  // Calls `on_master` only if a master has answered. Does nothing if the previous look is still
  // under way.
  void Start(const Endpoint& endpoint, OnMaster on_master);
  void Stop() { request_.Stop(); }

 private:
  void Connect();
  void OnInfo(const LinkBase& link, const absl::StatusOr<ServerInfo>& info);

  const LinkFactory& make_link_;
  Endpoint endpoint_;
  OnMaster on_master_;
  std::vector<std::string> replica_addresses_;  // The host name's IP addresses that have replicas.
  InfoRequest request_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_CONNECTIONS_ADDRESS_LOOK_H_
