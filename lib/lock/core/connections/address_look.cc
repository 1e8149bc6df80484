#include "lock/core/connections/address_look.h"

#include <utility>

#include "redis/core/auth.h"

namespace holdfast::core {

void InfoRequest::Start(const std::shared_ptr<LinkBase>& link, const Endpoint& endpoint,
                        Done done) {
  link_ = link;
  done_ = std::move(done);
  link->Start(endpoint, LoginOptions());
}

void InfoRequest::Stop() {
  if (const std::shared_ptr<LinkBase> link = std::exchange(link_, nullptr)) link->Detach();
}

void InfoRequest::OnLoggedIn() {
  PushCommand(link_->pipeline(), /*tag=*/0, link_->connect_deadline(), {"INFO"});
  link_->ScheduleFlush();
}

void InfoRequest::OnReply(Tag /*tag*/, ReplyView reply) {
  ServerInfo info;
  if (reply.is_error() || !ParseInfo(reply.text(), info)) {
    Finish(absl::UnavailableError("its INFO cannot be read"));
  } else {
    Finish(info);
  }
}

void InfoRequest::Finish(const absl::StatusOr<ServerInfo>& info) {
  const std::shared_ptr<LinkBase> link = link_;
  Stop();
  std::exchange(done_, nullptr)(*link, info);
}

void AddressLook::Start(const Endpoint& endpoint, OnMaster on_master) {
  if (request_.is_under_way()) return;
  endpoint_ = endpoint;
  on_master_ = std::move(on_master);
  replica_addresses_.clear();
  Connect();
}

void AddressLook::Connect() {
  request_.Start(make_link_(request_, replica_addresses_), endpoint_,
                 std::bind_front(&AddressLook::OnInfo, this));
}

void AddressLook::OnInfo(const LinkBase& link, const absl::StatusOr<ServerInfo>& info) {
  if (!info.ok()) return;
  if (!info->replica) {
    on_master_(*info);
  } else if (link.has_more_addresses()) {
    // A host name may cover a master and its replicas, and a new client would try the others too.
    replica_addresses_.push_back(link.address());
    Connect();
  }
}

}  // namespace holdfast::core
