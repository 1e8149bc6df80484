// Finds out which master a new connection to an address would reach, while the client stays
// connected to the present one (docs/internals/failover.md, F15).
#ifndef HOLDFAST_LOCK_CORE_NODES_ADDRESS_LOOK_H_
#define HOLDFAST_LOCK_CORE_NODES_ADDRESS_LOOK_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "holdfast/endpoint.h"
#include "lock/core/nodes/server_info.h"
#include "redis/core/locator.h"

namespace holdfast::core {

// Makes a link, that is, one socket. The vector lists IP addresses that have failed. If the host
// name has others, the link tries those first.
using LinkFactory =
    std::function<std::shared_ptr<LinkBase>(LinkBase::Owner&, std::vector<std::string>)>;

class AddressLook final : private LinkBase::Owner {
 public:
  using OnMaster = std::function<void(const ServerInfo&)>;

  // Keeps a reference to `make_link`.
  explicit AddressLook(const LinkFactory& make_link) : make_link_(make_link) {}
  AddressLook(const AddressLook&) = delete;
  AddressLook& operator=(const AddressLook&) = delete;
  ~AddressLook() { Stop(); }

  // Connects, reads INFO, and disconnects. Calls `on_master` only if a master has answered. Does
  // nothing if the previous look is still under way.
  void Start(const Endpoint& endpoint, OnMaster on_master);
  void Stop();

 private:
  void Connect();

  // The events of the link (LinkBase::Owner).
  void OnLoggedIn() override;
  void OnReply(Tag tag, ReplyView reply) override;
  void OnNoReply(Tag /*tag*/) override {}
  void OnEnd(NodeProblem /*problem*/) override { link_ = nullptr; }

  const LinkFactory& make_link_;
  Endpoint endpoint_;
  OnMaster on_master_;
  std::vector<std::string> replica_addresses_;  // The host name's IP addresses that have replicas.
  std::shared_ptr<LinkBase> link_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_ADDRESS_LOOK_H_
