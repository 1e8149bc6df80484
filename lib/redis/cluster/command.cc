#include "redis/cluster/command.h"

#include <algorithm>
#include <asio/post.hpp>
#include <string>
#include <utility>

#include "base/status.h"
#include "base/text.h"
#include "redis/core/errors.h"
#include "redis/core/redirect.h"

namespace holdfast::cluster {
namespace {

using core::NodeAddress;
using Step = core::RouteAction::Step;

// The message without the remark that the command was not sent, since a later remark replaces it.
std::string Cause(const absl::Status& status) {
  return std::string(detail::WithoutDelivery(status).message());
}

bool IsError(const Reply& reply) { return reply.is_error(); }

bool IsRedirect(const Reply& reply) {
  return reply.is_error() && core::ReadRedirect(reply.text()).kind != core::Redirect::Kind::kNone;
}

// The error by which a node redirected the commands, or refused them for now. In both cases it
// executed none of them. Null: the replies are the result.
const Reply* FindRedirect(const wire::Replies& replies) {
  // A transaction was executed unless EXEC, its last command, failed.
  const Reply& last = replies.back();
  if (!last.is_error() || !(IsRedirect(last) || last.text().starts_with("EXECABORT"))) {
    return nullptr;
  }
  // If only MULTI was refused, the other commands may have been executed one by one.
  if (replies.front().is_error() && !std::all_of(replies.begin(), replies.end(), IsError)) {
    return nullptr;
  }
  for (const Reply& reply : replies) {
    if (IsRedirect(reply)) return &reply;
  }
  return nullptr;
}

}  // namespace

ClusterCommand::ClusterCommand(std::shared_ptr<ClusterState> cluster, wire::Request request,
                               ClusterTarget target)
    : cluster_(std::move(cluster)),
      request_(std::move(request)),
      target_(std::move(target)),
      route_(cluster_->options.max_redirections, request_.deadline) {}

void ClusterCommand::Start() {
  cluster_->CommandBegins();
  if (cluster_->map->known()) return Begin();
  const absl::Status problem = cluster_->map->problem();
  if (!cluster_->options.offline_queue) {
    return FinishLater(detail::NotSent(problem.code(), Cause(problem)));
  }
  const absl::Status crowd = Crowd();
  if (!crowd.ok()) return FinishLater(NotExecuted(crowd));
  AwaitRefresh({}, [this](const absl::Status& result) {
    if (!result.ok()) return Finish(NotExecuted(result));
    Begin();
  });
}

void ClusterCommand::Begin() {
  if (target_.node.empty()) return SendToOwner();
  for (const core::TopologyNode& node : cluster_->map->topology().nodes()) {
    if (node.address.name() == target_.node) return SendTo(node.address, false);
  }
  FinishLater(detail::NotSent(absl::StatusCode::kNotFound,
                              core::Printable(target_.node) + " is no node of the cluster"));
}

void ClusterCommand::SendToOwner() {
  replica_ = target_.or_replica;
  const auto node =
      target_.slot ? cluster_->NodeFor(*target_.slot, target_.or_replica) : cluster_->AnyMaster();
  if (node) return SendTo(*node, false);
  const std::string why = target_.slot ? "slot " + std::to_string(*target_.slot) + " has no owner"
                                       : "the cluster has no master";
  asio::post(cluster_->executor, [self = shared_from_this(), why] {
    self->OnFailure(detail::NotSent(absl::StatusCode::kUnavailable, why));
  });
}

void ClusterCommand::SendTo(const NodeAddress& address, bool asking) {
  address_ = address;
  asking_ = asking;
  wire::CommandBatch unit;
  if (asking) Command("ASKING").AppendTo(unit.bytes);
  for (const Command& command : request_.commands) command.AppendTo(unit.bytes);
  unit.commands = request_.commands.size() + (asking ? 1 : 0);
  unit.deadline = request_.deadline;
  unit.waiter.done = [self = shared_from_this()](absl::StatusOr<wire::Replies> replies) {
    self->OnReplies(std::move(replies));
  };
  cluster_->nodes->Send(address, std::move(unit));
}

void ClusterCommand::OnReplies(absl::StatusOr<wire::Replies> replies) {
  if (!replies.ok()) return OnFailure(replies.status());
  if (asking_) replies->erase(replies->begin());
  OnAnswer(*std::move(replies));
}

void ClusterCommand::OnAnswer(wire::Replies replies) {
  const Reply* redirect = target_.node.empty() ? FindRedirect(replies) : nullptr;
  if (redirect == nullptr) return Finish(std::move(replies));
  if (!IsScript()) return OnRedirect(*redirect);
  // A script that has ended with an error of its own was executed.
  const std::string_view error = redirect->text();
  const bool is_own_error = core::ReadScriptRedirect(error).kind == core::Redirect::Kind::kNone;
  if (is_own_error) return Finish(std::move(replies));
  if (core::ClusterRoute::NeedsConfirmation(error, address_, cluster_->map->topology())) {
    return ConfirmRedirect(std::move(replies));
  }
  OnRedirect(*redirect);
}

// Asks the same node for the script's first key. Unless the node redirects that command too, the
// script's replies are the result.
void ClusterCommand::ConfirmRedirect(wire::Replies of_script) {
  constexpr std::size_t kFirstKey = 3;  // It follows the command, the script and the key count.
  const Command& script = request_.commands.front();
  if (!target_.slot || script.size() <= kFirstKey) return Finish(std::move(of_script));
  wire::CommandBatch unit = {.deadline = request_.deadline};
  Command("EXISTS", script.word(kFirstKey)).AppendTo(unit.bytes);
  unit.waiter.done = [self = shared_from_this(), of_script = std::move(of_script)](
                         const absl::StatusOr<wire::Replies>& replies) mutable {
    const bool is_confirmed = replies.ok() && IsRedirect(replies->front());
    if (!is_confirmed) return self->Finish(std::move(of_script));
    self->OnRedirect(replies->front());
  };
  cluster_->nodes->Send(address_, std::move(unit));
}

void ClusterCommand::OnRedirect(const Reply& redirect) {
  const bool malformed =
      core::ReadRedirect(redirect.text()).kind == core::Redirect::Kind::kMalformed;
  if (replica_ && !malformed) {
    target_.or_replica = false;
    return SendToOwner();
  }
  Do(route_.OnError(redirect.text(), address_, cluster_->map->topology(), net::Now()));
}

bool ClusterCommand::IsScript() const {
  if (request_.commands.size() != 1) return false;
  const std::string name = request_.commands.front().name();
  return name.starts_with("EVAL") || name.starts_with("FCALL");
}

void ClusterCommand::OnFailure(const absl::Status& status) {
  // A command that may have been executed is never sent again.
  if (!WasNotSent(status) || !MayGoElsewhere(status)) return Finish(status);
  if (replica_) {
    target_.or_replica = false;
    return SendToOwner();
  }
  Do(route_.OnNotWritten(absl::Status(status.code(), core::ToAbsl(Cause(status))), net::Now()));
}

// Another node does not help if the client itself refused the command, or if the node would refuse
// it again.
bool ClusterCommand::MayGoElsewhere(const absl::Status& status) const {
  if (!absl::IsUnavailable(status) && !absl::IsInternal(status)) return false;
  return replica_ || (target_.node.empty() && cluster_->options.offline_queue);
}

// An error if too many commands are waiting already.
absl::Status ClusterCommand::Crowd() const {
  const std::size_t waiting = cluster_->waiting.size();
  if (waiting < cluster_->options.max_queued) return absl::OkStatus();
  return absl::ResourceExhaustedError(std::to_string(waiting) + " commands are waiting already");
}

void ClusterCommand::Do(Action action) {
  const bool must_wait = action.step == Step::kRefresh || action.step == Step::kWait;
  if (const absl::Status crowd = Crowd(); must_wait && !crowd.ok()) return GiveUp(crowd);
  if (action.moved_slot) cluster_->map->topology().Move(*action.moved_slot, action.address);
  if (action.refresh_behind) cluster_->map->RefreshBehind();
  switch (action.step) {
    case Step::kSendToOwner:
      return SendToOwner();
    case Step::kSendTo:
      return SendTo(action.address, action.asking);
    case Step::kRefresh:
      return AwaitRefresh(action.address, [this](const absl::Status& result) {
        Do(route_.OnRefreshed(result, cluster_->map->topology(), net::Now()));
      });
    case Step::kWait:
      return StartWait(action.until, [this] { Do(route_.OnWaited()); });
    default:
      return GiveUp(action.status);
  }
}

// Calls `then` with the result of a new reading of the topology.
void ClusterCommand::AwaitRefresh(const NodeAddress& first,
                                  std::function<void(const absl::Status&)> then) {
  StartWait(request_.deadline, [this] {
    const absl::Status problem = cluster_->map->problem();
    Finish(NotExecuted(absl::Status(absl::StatusCode::kUnavailable, problem.message())));
  });
  cluster_->map->Refresh(first, [self = shared_from_this(), wait_id = wait_id_,
                                 then = std::move(then)](const absl::Status& result) {
    if (self->EndWait(wait_id)) then(result);
  });
}

// Waits until EndWait(), or until `until`, and then calls `on_timeout`.
void ClusterCommand::StartWait(core::TimePoint until, std::function<void()> on_timeout) {
  const std::uint64_t wait_id = ++wait_id_;
  cluster_->waiting.emplace(this, shared_from_this());
  if (!timer_) timer_.emplace(cluster_->executor);
  timer_->expires_after(std::max<core::nanoseconds>(until - net::Now(), {}));
  timer_->async_wait([self = shared_from_this(), wait_id,
                      on_timeout = std::move(on_timeout)](asio::error_code error) {
    if (!error && self->EndWait(wait_id)) on_timeout();
  });
}

// False if this wait has already ended.
bool ClusterCommand::EndWait(std::uint64_t wait_id) {
  if (wait_id != wait_id_ || !request_.waiter) return false;
  ++wait_id_;
  timer_->cancel();
  cluster_->waiting.erase(this);
  return true;
}

void ClusterCommand::Cancel(const absl::Status& why) {
  if (EndWait(wait_id_)) Finish(NotExecuted(why));
}

void ClusterCommand::GiveUp(const absl::Status& why) {
  if (absl::IsInternal(why)) cluster_->nodes->Break(address_, Cause(why));
  Finish(NotExecuted(why));
}

// The error for a command that was not executed, even if it was sent and redirected. Sending it
// again is safe.
absl::Status ClusterCommand::NotExecuted(const absl::Status& why) const {
  const absl::Status not_sent = detail::NotSent(why.code(), Cause(why));
  if (address_.port == 0) return not_sent;
  return core::Reworded(not_sent, why.code(), Cause(why) + "; the command was not executed");
}

void ClusterCommand::FinishLater(absl::Status status) {
  asio::post(cluster_->executor,
             [self = shared_from_this(), status = std::move(status)] { self->Finish(status); });
}

void ClusterCommand::Finish(absl::StatusOr<wire::Replies> result) {
  std::exchange(request_.waiter.done, nullptr)(std::move(result));
  cluster_->CommandEnds();
}

}  // namespace holdfast::cluster
