#include "redis/cluster/command.h"

#include <algorithm>
#include <asio/post.hpp>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/hash/hash.h"
#include "base/status.h"
#include "base/text.h"
#include "redis/core/cluster/command_table.h"
#include "redis/core/errors.h"
#include "redis/core/redirect.h"

namespace holdfast::cluster {
namespace {

using core::IsRedirect;
using core::NodeAddress;
using Step = core::RouteAction::Step;

// The message without the remark that the command was not sent, since a later remark replaces it.
std::string Cause(const absl::Status& status) {
  return std::string(detail::WithoutDelivery(status).message());
}

bool IsError(const Reply& reply) { return reply.is_error(); }

// The error by which a node redirected the commands, or refused them for now. In both cases it
// executed none of them. Null: the replies are the result.
const Reply* FindRedirect(const wire::Replies& replies) {
  // A transaction was executed unless EXEC, its last command, failed.
  const Reply& last = replies.back();
  if (!last.is_error() || !(IsRedirect(last) || last.text().starts_with("EXECABORT"))) {
    return nullptr;
  }
  // If only MULTI was refused, the other commands may have been executed one by one.
  if (replies.front().is_error() && !std::ranges::all_of(replies, IsError)) {
    return nullptr;
  }
  for (const Reply& reply : replies) {
    if (IsRedirect(reply)) return &reply;
  }
  return nullptr;
}

absl::Status CrossSlot(std::string_view command, std::uint16_t slot, std::uint16_t other) {
  return core::InvalidArgument(
      "CROSSSLOT the keys of the transaction are not all in one slot: those of " +
      core::Printable(command) + " are in slot " + std::to_string(slot) +
      ", those before it in slot " + std::to_string(other));
}

}  // namespace

absl::StatusOr<ClusterTarget> TargetOf(const wire::Request& request, bool read_from_replicas) {
  ClusterTarget target;
  target.node = request.node;
  if (!target.node.empty()) return target;
  std::size_t keys = 0;
  for (const Command& command : request.commands) {
    const std::vector<std::string_view> words = command.words();
    const core::CommandTraits traits = core::TraitsOf(words);
    if (!traits.is_read_only) target.is_read_only = false;
    if (!traits.fits_into_transaction) target.is_joinable = false;
    ASSIGN_OR_RETURN(const auto slot, core::SlotOfKeys(words[0], traits.keys));
    if (!slot) continue;
    if (target.slot && *target.slot != *slot) return CrossSlot(words[0], *slot, *target.slot);
    target.slot = slot;
    for (const std::string_view key : traits.keys) target.keys = absl::HashOf(target.keys, key);
    keys += traits.keys.size();
  }
  target.has_one_key = keys == 1;
  target.or_replica = read_from_replicas && target.slot && target.is_read_only;
  return target;
}

wire::Request DeleteRequestOf(const wire::Request& request) {
  wire::Request deletion = {
      .deadline = request.deadline, .node = request.node, .call = request.call};
  deletion.commands.push_back(Command("DEL").AddAll(request.deleted_first));
  return deletion;
}

absl::Status CheckForSeveralMasters(const wire::Request& request) {
  for (const Command& command : request.commands) {
    const std::string refusal = core::RefusedOnSeveralMasters(command.word(0));
    if (!refusal.empty()) return absl::InvalidArgumentError(refusal);
  }
  return absl::OkStatus();
}

ClusterCommand::ClusterCommand(std::shared_ptr<ClusterState> cluster, wire::Request&& request,
                               ClusterTarget target)
    : cluster_(std::move(cluster)),
      request_(std::move(request)),
      target_(std::move(target)),
      route_(cluster_->options.max_redirections, request_.deadline) {}

void ClusterCommand::Start() {
  cluster_->CommandBegins();
  if (cluster_->map->known()) return Begin();
  const absl::Status problem = cluster_->map->problem();
  if (!cluster_->options.offline_queue) return Drop(problem);
  if (const absl::Status crowd = Crowd(); !crowd.ok()) return Drop(crowd);
  AwaitRefresh({}, [this](const absl::Status& result) {
    if (!result.ok()) return Finish(NotExecuted(result));
    Begin();
  });
}

void ClusterCommand::Begin() {
  if (!target_.node.empty()) return SendToNode();
  const bool has_keyless_command = !target_.slot || request_.commands.size() > 1;
  if (has_keyless_command && cluster_->map->topology().has_several_masters()) {
    if (absl::Status refusal = CheckForSeveralMasters(request_); !refusal.ok()) {
      cluster_->map->RefreshBehind();  // No error shows that the cluster has shrunk to one master.
      return FinishLater(std::move(refusal));
    }
  }
  Enqueue();
}

void ClusterCommand::SendToNode() {
  for (const core::TopologyNode& node : cluster_->map->topology().nodes()) {
    if (node.address.name() == target_.node) return SendTo(node.address, false);
  }
  Drop(absl::NotFoundError(core::Printable(target_.node) + " is no node of the cluster"));
}

void ClusterCommand::Enqueue() {
  // Replicas lag behind their master, so their reads have no order to keep.
  if (!target_.slot || target_.or_replica || !target_.keeps_order) return SendToOwner();
  const std::shared_ptr<SlotQueue> queue = cluster_->QueueFor({*target_.slot, request_.call});
  const absl::Status crowd = queue->is_stalled() ? Crowd() : absl::OkStatus();
  if (!crowd.ok()) return Drop(crowd);
  queue->Add(shared_from_this());
}

void ClusterCommand::Enter(std::shared_ptr<SlotQueue> queue, SlotQueue::Place place) {
  queue_ = std::move(queue);
  place_ = place;
}

void ClusterCommand::SendToOwner() {
  replica_ = target_.or_replica;
  const auto node =
      target_.slot ? cluster_->NodeFor(*target_.slot, target_.or_replica) : cluster_->AnyMaster();
  if (node) return SendTo(*node, false);
  const std::string why = target_.slot ? "slot " + std::to_string(*target_.slot) + " has no owner"
                                       : "the cluster has no master";
  asio::post(cluster_->executor, [self = shared_from_this(), why] {
    self->OnAttempt(detail::NotSent(absl::StatusCode::kUnavailable, why));
  });
}

void ClusterCommand::SendTo(const NodeAddress& address, bool asking) {
  address_ = address;
  is_sent_ = true;
  wire::CommandBatch unit = {.deadline = request_.deadline};
  if (!request_.deleted_first.empty()) {
    if (asking) unit.Add("ASKING");
    unit.Add({"DEL", request_.deleted_first.front()});
  }
  if (asking) unit.Add("ASKING");
  wire::AddRequest(request_, request_.script ? cluster_->nodes->SessionOf(address) : nullptr, unit);
  unit.done = [self = shared_from_this(), asking](Outcome outcome) {
    if (!outcome.ok()) return self->OnAttempt(std::move(outcome));
    self->OnReplies(*std::move(outcome), asking);
  };
  cluster_->nodes->Send(address, std::move(unit));
}

// Removes the replies to the commands that SendTo() has put in front of the request's own.
void ClusterCommand::OnReplies(wire::Replies replies, bool asking) {
  const bool is_delete_refused =
      !request_.deleted_first.empty() && IsRedirect(replies[asking ? 1 : 0]);
  replies.erase(replies.begin(), replies.end() - request_.commands.size());
  if (is_delete_refused && FindRedirect(replies) == nullptr) return DeleteLate(std::move(replies));
  OnAttempt(std::move(replies));
}

// While a slot is migrating, its owner executes a command for a key that it has, but redirects the
// DEL for a key that it lacks. The request, and so its queue, waits until that DEL has been
// repeated.
void ClusterCommand::DeleteLate(wire::Replies replies) {
  wire::Request deletion = DeleteRequestOf(request_);
  deletion.done = [self = shared_from_this(), replies = std::move(replies)](
                      const Outcome&) mutable { self->OnAttempt(std::move(replies)); };
  const ClusterTarget target = {.slot = target_.slot, .is_read_only = false, .keeps_order = false};
  std::make_shared<ClusterCommand>(cluster_, std::move(deletion), target)->Start();
}

void ClusterCommand::OnAttempt(Outcome outcome) {
  is_sent_ = false;
  if (queue_) return queue_->OnAttempt(place_, std::move(outcome));
  if (RefusalIn(outcome).empty()) return Finish(std::move(outcome));
  Retry(std::move(outcome));
}

std::string ClusterCommand::RefusalIn(const Outcome& outcome) const {
  if (!outcome.ok()) {
    // A command that may have been executed is never sent again.
    const absl::Status& status = outcome.status();
    return WasNotSent(status) && MayGoElsewhere(status) ? Cause(status) : "";
  }
  const Reply* redirect = target_.node.empty() ? FindRedirect(*outcome) : nullptr;
  if (redirect == nullptr) return "";
  // A script that has ended with an error of its own was executed.
  const bool is_own_error =
      IsScript() && core::ReadScriptRedirect(redirect->text()).kind == core::Redirect::Kind::kNone;
  return is_own_error ? "" : core::Printable(redirect->text());
}

void ClusterCommand::Retry(Outcome refusal) {
  if (!refusal.ok()) return OnNotWritten(refusal.status());
  const Reply& redirect = *FindRedirect(*refusal);
  if (IsScript() &&
      core::ClusterRoute::NeedsConfirmation(redirect.text(), address_, cluster_->map->topology())) {
    return ConfirmRedirect(*std::move(refusal));
  }
  OnRedirect(redirect);
}

// Asks the same node for the script's first key. Unless the node redirects that command too, the
// script's replies are the result.
void ClusterCommand::ConfirmRedirect(wire::Replies of_script) {
  constexpr std::size_t kFirstKey = 3;  // It follows the command, the script and the key count.
  const Command& script = request_.commands.front();
  if (!target_.slot || script.size() <= kFirstKey) return Finish(std::move(of_script));
  wire::CommandBatch unit = {.deadline = request_.deadline};
  unit.Add({"EXISTS", script.word(kFirstKey)});
  unit.done = [self = shared_from_this(), of_script = std::move(of_script)](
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
  return request_.commands.size() == 1 && core::IsScript(request_.commands.front().word(0));
}

void ClusterCommand::OnNotWritten(const absl::Status& status) {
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
  // A command that has its turn must not fail for those behind it.
  const std::size_t waiting = cluster_->waiting.size() + (queue_ ? 0 : cluster_->queued);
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
  if (wait_id != wait_id_ || !request_.done) return false;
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

absl::Status ClusterCommand::NotExecuted(const absl::Status& why) const {
  if (address_.port == 0) return detail::NotSent(why.code(), Cause(why));
  return detail::NotExecuted(why.code(), Cause(why));
}

void ClusterCommand::Drop(const absl::Status& why) {
  FinishLater(NotExecuted(why));
  LeaveQueue();
}

void ClusterCommand::FinishLater(absl::Status status) {
  asio::post(cluster_->executor,
             [self = shared_from_this(), status = std::move(status)] { self->Finish(status); });
}

void ClusterCommand::Finish(Outcome result) {
  const auto self = shared_from_this();  // The queue may be the last owner.
  request_.done(std::move(result));
  LeaveQueue();
  cluster_->CommandEnds();
}

void ClusterCommand::LeaveQueue() {
  if (const auto queue = std::exchange(queue_, nullptr)) queue->OnEnd(place_);
}

}  // namespace holdfast::cluster
