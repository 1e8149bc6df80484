#include "holdfast/redis.h"

#include "base/status.h"
#include "redis/call.h"
#include "redis/core/resp.h"
#include "redis/state.h"

namespace holdfast {

absl::StatusOr<Redis> Redis::Create(asio::any_io_executor executor, RedisOptions options) {
  if (!executor) return absl::InvalidArgumentError("the executor is empty");
  RETURN_IF_ERROR(core::CheckHiredisVersion());
  ASSIGN_OR_RETURN(auto state, detail::RedisState::Make(executor, std::move(options)));
  state->EnsureStarted();
  return Redis(std::make_shared<detail::RedisHandle>(std::move(state)));
}

asio::any_io_executor Redis::get_executor() const { return handle_->state().executor(); }

void Redis::StartExecute(Command command, detail::Completion<absl::StatusOr<Reply>> done) const {
  detail::Execute(*this, std::move(command), std::move(done));
}

void Redis::StartPipeline(Batch batch,
                          detail::Completion<std::vector<absl::StatusOr<Reply>>> done) const {
  detail::Pipeline(*this, std::move(batch), std::move(done));
}

void Redis::StartTransaction(Batch batch,
                             detail::Completion<absl::StatusOr<std::vector<Reply>>> done) const {
  detail::Transaction(*this, std::move(batch), std::move(done));
}

void Redis::StartNodes(detail::Completion<absl::StatusOr<std::vector<RedisNode>>> done) const {
  detail::RedisState& state = handle_->state();
  const absl::Status status = state.CheckProcess();
  if (!status.ok()) return done(status);
  auto listed = [redis = *this, done = std::move(done)](
                    absl::StatusOr<std::vector<wire::RoutedNode>> nodes) mutable {
    if (!nodes.ok()) return done(nodes.status());
    std::vector<RedisNode> made;
    for (const wire::RoutedNode& node : *nodes) {
      made.push_back({node.address(), node.id,
                      node.master ? RedisNode::Role::kMaster : RedisNode::Role::kReplica,
                      node.master_address, Redis(redis.handle_, node.address())});
    }
    done(std::move(made));
  };
  state.Run([deadline = state.Deadline(), listed = std::move(listed)](
                wire::Router& router) mutable { router.Nodes(deadline, std::move(listed)); });
}

bool Redis::is_open() const { return handle_->state().is_open(); }

bool Redis::is_connected() const { return handle_->state().router().is_connected(); }

bool Redis::is_ready() const { return handle_->state().router().is_ready(); }

void Redis::StartQuit(detail::Completion<absl::Status> done) const {
  const absl::Status status = handle_->state().CheckProcess();
  if (!status.ok()) return done(status);
  detail::RedisState& state = handle_->state();
  auto ended = [polls = state.session_options().link.polls, done = std::move(done)]() mutable {
    // Behind the callbacks of the last commands.
    polls->Defer([done = std::move(done)]() mutable { done(absl::OkStatus()); });
  };
  state.Run(
      [subscriber = state.subscriber(), ended = std::move(ended)](wire::Router& router) mutable {
        subscriber->End(absl::CancelledError("the client was told to quit"));
        router.Quit(std::move(ended));
      });
}

void Redis::Disconnect() const { handle_->state().Disconnect(); }

}  // namespace holdfast
