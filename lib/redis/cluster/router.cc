#include "redis/cluster/router.h"

#include <algorithm>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/status.h"
#include "base/text.h"
#include "redis/cluster/command.h"
#include "redis/cluster/state.h"
#include "redis/core/cluster/command_table.h"
#include "redis/core/cluster/multi_key.h"
#include "redis/core/errors.h"
#include "redis/core/reply.h"
#include "redis/core/slots.h"
#include "redis/wire/router.h"

namespace holdfast::cluster {
namespace {

// Sends the parts of a command, and joins their results.
class SplitExecution final : public std::enable_shared_from_this<SplitExecution> {
 public:
  SplitExecution(std::shared_ptr<ClusterState> cluster, wire::Request request)
      : cluster_(std::move(cluster)), request_(std::move(request)) {}

  // False if the command cannot be split. Then call TakeBack().
  bool Start() {
    const std::vector<std::string_view> words = request_.commands.front().words();
    auto split = core::Split(words);
    if (!split) return false;
    split_ = *std::move(split);
    replies_.resize(split_.parts.size());
    missing_ = split_.parts.size();
    for (std::size_t i = 0; i < split_.parts.size(); ++i) StartPart(i);
    return true;
  }

  wire::Request TakeBack() { return std::move(request_); }

 private:
  void StartPart(std::size_t index) {
    const core::SplitCommand::Part& part = split_.parts[index];
    wire::Request request;
    request.commands.emplace_back(std::span<const std::string_view>(part.words));
    request.deadline = request_.deadline;
    request.call = request_.call;
    request.parts_of_reply = request_.parts_of_reply;
    auto at = std::make_shared<const ClusterCommand*>(nullptr);
    request.done = [self = shared_from_this(), index, at](absl::StatusOr<wire::Replies> replies) {
      self->OnPart(index, **at, std::move(replies));
    };
    const ClusterTarget target = *TargetOf(request, cluster_->options.read_from_replicas);
    auto command = std::make_shared<ClusterCommand>(cluster_, std::move(request), target);
    *at = command.get();
    command->Start();
  }

  void OnPart(std::size_t index, const ClusterCommand& command,
              absl::StatusOr<wire::Replies> replies) {
    absl::Status status = replies.status();
    if (status.ok()) {
      replies_[index] = std::move(replies->front());
      if (!core::IsReplyTo(split_, index, replies_[index])) {
        const std::string why =
            "the reply is none that " + core::Printable(split_.name) + " can have";
        status = absl::InternalError(why);
        cluster_->nodes->Break(command.address(), why);
      }
    }
    if (!status.ok()) {
      if (failed_ == 0) first_failure_ = status;
      ++failed_;
    }
    all_unsent_ = all_unsent_ && WasNotSent(status);
    --missing_;
    if (missing_ > 0) return;
    if (failed_ > 0) return request_.done(Failure());
    const core::Reply joined = core::JoinReplies(split_, replies_);
    request_.done(wire::Replies{detail::ReplyAccess::Copy(joined.root())});
  }

  // If a part may have been executed, so may the command.
  absl::Status Failure() const {
    if (all_unsent_) return first_failure_;
    return detail::MayBeExecuted(first_failure_.code(),
                                 std::to_string(failed_) + " of its " +
                                     std::to_string(split_.parts.size()) +
                                     " parts failed: " + std::string(first_failure_.message()));
  }

  const std::shared_ptr<ClusterState> cluster_;
  wire::Request request_;  // `split_` has views of its words.
  core::SplitCommand split_;
  std::vector<Reply> replies_;  // One for each part.
  std::size_t missing_ = 0;
  std::size_t failed_ = 0;
  bool all_unsent_ = true;
  absl::Status first_failure_;
};

// Executes the request, which is a single command, in parts. False if the command cannot be split:
// then the request is unchanged.
bool ExecuteSplit(const std::shared_ptr<ClusterState>& cluster, wire::Request& request) {
  const auto execution = std::make_shared<SplitExecution>(cluster, std::move(request));
  if (execution->Start()) return true;
  request = execution->TakeBack();
  return false;
}

// Whether the request can send the DEL of its `deleted_first` along with its own commands.
bool CanCarryDelete(const wire::Request& request, const ClusterTarget& target) {
  return request.deleted_first.size() == 1 &&
         target.slot == core::SlotOf(request.deleted_first.front());
}

// Turns `deleted_first` into a request of its own.
wire::Request TakeDelete(wire::Request& request) {
  wire::Request deletion = DeleteRequestOf(request);
  deletion.done = [](const absl::StatusOr<wire::Replies>&) {};
  request.deleted_first.clear();
  return deletion;
}

// Commands for a node that is down fail at once, since another node may have taken over its slots.
wire::SessionOptions ForNodes(wire::SessionOptions session, const RedisOptions& options) {
  session.keep_queued = false;
  session.login.replica_reads = options.read_from_replicas;
  return session;
}

TopologyReader::Options ReaderOptions(const wire::SessionOptions& session,
                                      const std::shared_ptr<ClusterNodes>& nodes,
                                      std::shared_ptr<detail::ClusterHints> hints) {
  // No error shows that a replica has joined, or has a new address. That matters if replicas serve
  // reads, or if no other master could report it later (C3).
  const auto needs_polling = [nodes, replica_reads = session.login.replica_reads](
                                 const core::Topology& topology) {
    const auto masters = std::ranges::count_if(topology.nodes(), &core::TopologyNode::is_master);
    return (replica_reads || masters == 1) && nodes->AnyOpen();
  };
  return {.session = session,
          .pause = core::milliseconds(100),
          .longest_pause = core::milliseconds(1'000),
          .hints = std::move(hints),
          .needs_polling = needs_polling,
          .is_ready = [nodes](const core::NodeAddress& node) { return nodes->IsReady(node); },
          .on_read = [nodes](const core::Topology& topology) { nodes->Follow(topology); }};
}

}  // namespace

ClusterRouter::ClusterRouter(const asio::any_io_executor& executor, wire::SessionOptions session,
                             const RedisOptions& options,
                             std::shared_ptr<detail::ClusterHints> hints, wire::EventSink on_event)
    : executor_(executor), cluster_(std::make_shared<ClusterState>()) {
  session = ForNodes(std::move(session), options);
  cluster_->executor = executor;
  cluster_->polls = session.link.polls;
  cluster_->options = options;
  cluster_->endpoints = std::make_shared<ClusterEndpoints>(options);
  cluster_->known = std::make_shared<core::KnownCluster>();
  auto on_failure = [weak = std::weak_ptr(cluster_)] {
    if (const auto cluster = weak.lock()) cluster->map->RefreshBehind();
  };
  // The connection may be one for WATCH or a subscription, whose failures `nodes` does not see.
  cluster_->known->set_on_other_cluster(on_failure);
  cluster_->nodes =
      std::make_shared<ClusterNodes>(executor, session, cluster_->endpoints, cluster_->known,
                                     std::move(on_event), std::move(on_failure));
  auto reader = std::make_shared<TopologyReader>(
      executor, ReaderOptions(session, cluster_->nodes, std::move(hints)), cluster_->endpoints,
      cluster_->known);
  cluster_->map = std::make_shared<ClusterMap>(executor, session.reconnect, std::move(reader));
}

void ClusterRouter::Start() {
  open_ = true;
  cluster_->on_no_more = [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->EndIfDrained();
  };
  cluster_->map->Start([weak = weak_from_this()](const absl::Status& why) {
    if (const auto self = weak.lock()) self->End(why);
  });
}

bool ClusterRouter::is_ready() const {
  return is_open() && cluster_->map->known() && cluster_->nodes->any_ready();
}

wire::Outage ClusterRouter::outage() const {
  if (!cluster_->map->known()) {
    return cluster_->map->unreachable() ? wire::Outage::kTotal : wire::Outage::kNone;
  }
  const core::TimePoint now = net::Now();
  if (now >= cluster_->nodes->all_away_from()) return wire::Outage::kTotal;
  return now >= cluster_->nodes->any_away_from() ? wire::Outage::kPartial : wire::Outage::kNone;
}

void ClusterRouter::Execute(wire::Request&& request) {
  core::Assert(request.results.empty(), "a cluster gets the commands of a pipeline one by one");
  const absl::Status status = end_.ok() ? Dispatch(request) : detail::NotSent(end_);
  if (status.ok()) return;
  asio::post(executor_, [done = std::move(request.done), status]() mutable { done(status); });
}

// If this fails, the request still has its callback.
absl::Status ClusterRouter::Dispatch(wire::Request& request) {
  auto target = TargetOf(request, cluster_->options.read_from_replicas);
  if (!request.deleted_first.empty() && !(target.ok() && CanCarryDelete(request, *target))) {
    Execute(TakeDelete(request));
  }
  if (!target.ok() && request.commands.size() == 1) {
    if (ExecuteSplit(cluster_, request)) return absl::OkStatus();
  }
  if (!target.ok()) return target.status();
  std::make_shared<ClusterCommand>(cluster_, std::move(request), *std::move(target))->Start();
  return absl::OkStatus();
}

void ClusterRouter::LocateKeys(const std::vector<std::string>& keys, core::TimePoint deadline,
                               Located done) {
  WhenKnown(deadline, [this, keys, done = std::move(done)](const absl::Status& status) mutable {
    if (!status.ok()) return done(status);
    done(OwnerOf(keys));
  });
}

std::optional<std::string> ClusterRouter::IdleOwnerOf(const std::vector<std::string>& keys) const {
  if (!end_.ok() || !cluster_->map->known() || cluster_->under_way > 0) return std::nullopt;
  const absl::StatusOr<Endpoint> owner = OwnerOf(keys);
  return owner.ok() ? std::optional(owner->name()) : std::nullopt;
}

absl::StatusOr<Endpoint> ClusterRouter::OwnerOf(const std::vector<std::string>& keys) const {
  std::vector<std::string_view> words = {"WATCH"};
  words.append_range(keys);
  ASSIGN_OR_RETURN(const auto slot, core::SlotOfCommand(words));
  const auto node = slot ? cluster_->NodeFor(*slot, false) : cluster_->AnyMaster();
  if (node) return cluster_->endpoints->Reach(*node);
  return detail::NotSent(
      absl::StatusCode::kUnavailable,
      slot ? "slot " + std::to_string(*slot) + " has no owner" : "the cluster has no master");
}

// Reads the topology again, because no error shows that a node has joined. If that fails, lists the
// known nodes.
void ClusterRouter::Nodes(core::TimePoint deadline, Listed done) {
  WhenKnown(deadline, [this, deadline, done = std::move(done)](const absl::Status& known) mutable {
    if (!known.ok()) return done(known);
    WhenRead(deadline, [this, done = std::move(done)](const absl::Status&) mutable {
      if (!is_open()) return done(detail::NotSent(end_));
      done(ListNodes());
    });
  });
}

std::vector<wire::RoutedNode> ClusterRouter::ListNodes() const {
  const auto& nodes = cluster_->map->topology().nodes();
  std::vector<wire::RoutedNode> listed;
  for (const core::TopologyNode& node : nodes) {
    wire::RoutedNode info;
    info.endpoint = cluster_->endpoints->Announced(node.address);
    info.id = node.id;
    info.master = node.is_master();
    if (!info.master) {
      info.master_address = nodes[static_cast<std::size_t>(node.master)].address.name();
    }
    listed.push_back(std::move(info));
  }
  return listed;
}

void ClusterRouter::WhenKnown(core::TimePoint deadline, Then then) {
  if (!cluster_->map->known()) return WhenRead(deadline, std::move(then));
  asio::post(executor_, [self = shared_from_this(), then = std::move(then)]() mutable {
    then(absl::OkStatus());
  });
}

// Keeps the router alive until `then` is called.
void ClusterRouter::WhenRead(core::TimePoint deadline, Then then) {
  const auto once = std::make_shared<Then>(std::move(then));
  const auto timer = std::make_shared<asio::steady_timer>(executor_);
  const auto end = [self = shared_from_this(), once, timer](const absl::Status& status) {
    timer->cancel();
    if (!*once) return;
    const absl::Status error = status.ok() ? status : detail::NotSent(status);
    std::exchange(*once, nullptr)(error);
  };
  timer->expires_after(std::max<core::nanoseconds>(deadline - net::Now(), {}));
  timer->async_wait([self = shared_from_this(), end](asio::error_code error) {
    if (!error) end(self->cluster_->map->problem());
  });
  cluster_->map->Refresh({}, end);
}

void ClusterRouter::Quit(absl::AnyInvocable<void()> done) {
  if (!is_open()) return asio::post(executor_, std::move(done));
  on_quit_.push_back(std::move(done));
  end_ = absl::CancelledError("the client was told to quit");
  EndIfDrained();
}

void ClusterRouter::EndIfDrained() {
  if (on_quit_.empty() || cluster_->under_way > 0) return;
  cluster_->map->Stop(end_);
  cluster_->nodes->Quit([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->OnLastEnd();
  });
}

void ClusterRouter::OnLastEnd() {
  open_ = false;
  for (auto& done : std::exchange(on_quit_, {})) done();
}

void ClusterRouter::Disconnect() { End(absl::CancelledError("the client was disconnected")); }

void ClusterRouter::End(const absl::Status& why) {
  if (!open_.exchange(false)) return;
  end_ = why;
  const auto queues = cluster_->queues;
  for (const auto& [id, queue] : queues) queue->Cancel(why);
  const auto waiting = cluster_->waiting;
  // NOLINTNEXTLINE(bugprone-nondeterministic-pointer-iteration-order): all fail alike.
  for (const auto& [key, command] : waiting) command->Cancel(why);
  cluster_->map->Stop(why);
  cluster_->nodes->Disconnect();
}

}  // namespace holdfast::cluster
