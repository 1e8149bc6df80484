#include "redis/cluster/state.h"

#include <asio/post.hpp>
#include <utility>
#include <vector>

#include "base/backoff.h"
#include "base/status.h"
#include "redis/cluster/slot_queue.h"
#include "redis/core/cluster/topology.h"

namespace holdfast::cluster {
namespace {

// The nodes could be reached, and refused the client. Waiting does not help.
bool IsLasting(const absl::Status& problem) { return !problem.ok() && !IsUnavailable(problem); }

}  // namespace

ClusterMap::ClusterMap(const asio::any_io_executor& executor, ReconnectStrategy reconnect,
                       std::shared_ptr<TopologyReader> reader)
    : executor_(executor),
      reconnect_(std::move(reconnect)),
      reader_(std::move(reader)),
      timer_(executor) {}

void ClusterMap::Start(Done on_give_up) {
  on_give_up_ = std::move(on_give_up);
  ReadFirst();
}

void ClusterMap::Refresh(const core::NodeAddress& first, Done done) {
  if (reader_->stopped() || (!known() && IsLasting(reader_->problem()))) {
    asio::post(executor_,
               [done = std::move(done), why = reader_->problem()]() mutable { done(why); });
  } else if (known()) {
    reader_->Read({.first = first, .done = std::move(done)});
  } else {
    waiting_.push_back(std::move(done));
  }
}

void ClusterMap::RefreshBehind() {
  if (known()) reader_->Read({.done = [](const absl::Status&) {}});
}

absl::Status ClusterMap::problem() const {
  RETURN_IF_ERROR(reader_->problem());
  return absl::UnavailableError(known() ? "the topology of the cluster was not read again in time"
                                        : "the nodes of the cluster are not known yet");
}

void ClusterMap::Stop(const absl::Status& why) {
  timer_.cancel();
  reader_->Stop(why);
  for (Done& done : std::exchange(waiting_, {})) done(why);
}

void ClusterMap::ReadFirst() {
  reader_->Read({.done = [weak = weak_from_this()](const absl::Status& result) {
    if (const auto self = weak.lock()) self->OnFirstRead(result);
  }});
}

void ClusterMap::OnFirstRead(const absl::Status& result) {
  if (reader_->stopped()) return;
  unreachable_ = IsUnavailable(result);
  if (result.ok()) {
    known_ = true;
  } else {
    TryAgain(result);
  }
  if (!result.ok() && !IsLasting(result)) return;
  for (Done& done : std::exchange(waiting_, {})) done(result);
}

void ClusterMap::TryAgain(const absl::Status& problem) {
  const ReconnectDecision decision = reconnect_(retries_++, problem);
  if (!decision.pause()) return on_give_up_(decision.error().ok() ? problem : decision.error());
  timer_.expires_after(core::BoundedPause(*decision.pause()));
  timer_.async_wait([self = shared_from_this()](asio::error_code error) {
    if (!error && !self->reader_->stopped()) self->ReadFirst();
  });
}

std::optional<core::NodeAddress> ClusterState::AnyMaster() {
  std::vector<const core::NodeAddress*> masters;
  std::vector<const core::NodeAddress*> ready;
  for (const core::TopologyNode& node : map->topology().nodes()) {
    if (!node.is_master()) continue;
    masters.push_back(&node.address);
    if (nodes->IsReady(node.address)) ready.push_back(&node.address);
  }
  const auto& choice = ready.empty() ? masters : ready;
  if (choice.empty()) return std::nullopt;
  return *choice[turn++ % choice.size()];
}

// A call has its own queue, unless it has to wait behind asynchronous commands.
std::shared_ptr<SlotQueue> ClusterState::QueueFor(QueueId id) {
  for (const QueueId& candidate : {id, QueueId(id.first, net::CallScope::kNone)}) {
    if (const auto found = queues.find(candidate); found != queues.end()) return found->second;
  }
  return queues[id] = std::make_shared<SlotQueue>(*this, id);
}

const core::NodeAddress* ClusterState::OwnerOf(std::uint16_t slot) const {
  const core::Topology& topology = map->topology();
  const int owner = topology.OwnerOf(slot);
  if (owner == core::Topology::kNobody) return nullptr;
  return &topology.nodes()[static_cast<std::size_t>(owner)].address;
}

std::optional<core::NodeAddress> ClusterState::NodeFor(std::uint16_t slot, bool or_replica) {
  const core::Topology& topology = map->topology();
  const int owner = topology.OwnerOf(slot);
  if (owner == core::Topology::kNobody) return std::nullopt;
  if (!or_replica) return *OwnerOf(slot);
  std::vector<int> choice = {owner};
  choice.append_range(topology.ReplicasOf(owner));
  const int node = choice[turn++ % choice.size()];
  return topology.nodes()[static_cast<std::size_t>(node)].address;
}

}  // namespace holdfast::cluster
