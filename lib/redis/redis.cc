#include "holdfast/redis.h"

#include <asio/post.hpp>
#include <cstddef>

#include "base/status.h"
#include "net/call_scope.h"
#include "redis/call.h"
#include "redis/core/errors.h"
#include "redis/core/resp.h"
#include "redis/state.h"

namespace holdfast {
namespace {

using detail::RedisState;

// Collects the replies of a pipeline.
struct PipelineReplies {
  std::vector<absl::StatusOr<Reply>> replies;
  std::size_t missing = 0;
  detail::Completion<std::vector<absl::StatusOr<Reply>>> done;
};

}  // namespace

absl::StatusOr<Redis> Redis::Create(asio::any_io_executor executor, RedisOptions options) {
  if (!executor) return absl::InvalidArgumentError("the executor is empty");
  RETURN_IF_ERROR(core::CheckHiredisVersion());
  ASSIGN_OR_RETURN(auto state, RedisState::Make(executor, std::move(options)));
  state->EnsureStarted();
  return Redis(std::make_shared<detail::RedisHandle>(std::move(state)));
}

asio::any_io_executor Redis::get_executor() const { return handle_->state().executor(); }

void Redis::StartExecute(Command command, detail::Completion<absl::StatusOr<Reply>> done,
                         std::size_t parts) const {
  RedisState& state = handle_->state();
  absl::Status status = detail::CheckCommand(state, command);
  if (!status.ok()) {
    return asio::post(state.strand(), [done = std::move(done),
                                       status = std::move(status)]() mutable { done(status); });
  }
  wire::Request request = {.deadline = state.Deadline(), .node = node_, .parts_of_reply = parts};
  request.waiter.one = std::move(done);
  request.commands.push_back(std::move(command));
  state.Execute(std::move(request));
}

void Redis::StartPipeline(Batch batch, detail::Completion<std::vector<absl::StatusOr<Reply>>> done,
                          std::size_t parts) const {
  const auto collected = std::make_shared<PipelineReplies>();
  collected->missing = batch.size();
  collected->replies.resize(batch.size(), absl::UnknownError("no reply yet"));
  collected->done = std::move(done);
  if (batch.empty()) return collected->done({});
  std::vector<Command> commands = std::move(batch).commands();
  // All commands are added in one turn of the strand, so that they are sent in one write.
  handle_->state().Run([redis = *this, collected, parts, call = net::CallScope::current(),
                        commands = std::move(commands)](wire::Router&) mutable {
    const net::CallScope scope(call);
    std::size_t i = 0;
    for (Command& command : commands) {
      auto collect = [collected, at = i++](absl::StatusOr<Reply> reply) {
        collected->replies[at] = std::move(reply);
        if (--collected->missing == 0) collected->done(std::move(collected->replies));
      };
      redis.StartExecute(std::move(command), std::move(collect), parts);
    }
  });
}

void Redis::StartTransaction(Batch batch,
                             detail::Completion<absl::StatusOr<std::vector<Reply>>> done) const {
  RedisState& state = handle_->state();
  auto request = detail::MakeTransaction(state, std::move(batch));
  if (!request.ok()) return done(request.status());
  request->node = node_;
  request->waiter.done = [expects_cluster = state.session_options().expects_cluster,
                          done = std::move(done)](absl::StatusOr<wire::Replies> replies) mutable {
    if (!replies.ok()) return done(replies.status());
    auto executed = detail::ReadTransaction(*replies);
    if (!executed.ok() && !expects_cluster) {
      return done(detail::WithClusterAdvice(executed.status()));
    }
    if (!executed.ok()) return done(executed.status());
    if (*executed) return done(**std::move(executed));
    done(absl::InternalError("EXEC: the server says that a key was changed, but none was watched"));
  };
  state.Execute(*std::move(request));
}

void Redis::StartNodes(detail::Completion<absl::StatusOr<std::vector<RedisNode>>> done) const {
  RedisState& state = handle_->state();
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
  handle_->state().Run([subscriber = handle_->state().subscriber(),
                        done = std::move(done)](wire::Router& router) mutable {
    subscriber->End(absl::CancelledError("the client was told to quit"));
    router.Quit([done = std::move(done)]() mutable { done(absl::OkStatus()); });
  });
}

void Redis::Disconnect() const { handle_->state().Disconnect(); }

}  // namespace holdfast
