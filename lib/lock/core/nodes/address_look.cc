#include "lock/core/nodes/address_look.h"

#include <utility>

#include "redis/core/auth.h"

namespace holdfast::core {

void AddressLook::Start(const Endpoint& endpoint, OnMaster on_master) {
  if (link_) return;
  endpoint_ = endpoint;
  on_master_ = std::move(on_master);
  replica_addresses_.clear();
  Connect();
}

void AddressLook::Connect() {
  // The local copy keeps the link alive if it ends at once.
  const std::shared_ptr<LinkBase> link = make_link_(*this, replica_addresses_);
  link_ = link;
  link->Start(endpoint_, LoginOptions());
}

void AddressLook::Stop() {
  if (const std::shared_ptr<LinkBase> link = std::exchange(link_, nullptr)) link->Detach();
}

void AddressLook::OnLoggedIn() {
  PushCommand(link_->pipeline(), /*tag=*/0, link_->connect_deadline(), {"INFO"});
  link_->ScheduleFlush();
}

void AddressLook::OnReply(Tag /*tag*/, ReplyView reply) {
  ServerInfo info;
  const bool is_valid = !reply.is_error() && ParseInfo(reply.text(), info);
  const std::shared_ptr<LinkBase> link = link_;
  Stop();
  if (!is_valid) return;
  if (!info.replica) {
    on_master_(info);
  } else if (link->has_more_addresses()) {
    // A host name may cover a master and its replicas, and a new client would try the others too.
    replica_addresses_.push_back(link->address());
    Connect();
  }
}

}  // namespace holdfast::core
