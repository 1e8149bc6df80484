#include "redis/call.h"

#include <algorithm>
#include <asio/post.hpp>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "base/status.h"
#include "redis/core/cluster/command_table.h"
#include "redis/core/errors.h"

namespace holdfast::detail {
namespace {

using Results = std::vector<absl::StatusOr<Reply>>;

// A request for a part of a pipeline ends at this size, so that a long pipeline is written in
// pieces, and its unsent commands can wait for the next connection.
constexpr std::size_t kPipelinePieceBytes = std::size_t{64} << 10;

absl::Status CheckWords(const Command& command) {
  if (command.empty()) return absl::InvalidArgumentError("an empty command");
  const std::string_view words[] = {command.word(0), command.word(1)};
  const std::string refused =
      core::RefusedOnSharedConnection(std::span(words, std::min<std::size_t>(command.size(), 2)));
  return refused.empty() ? absl::OkStatus() : absl::InvalidArgumentError(refused);
}

// A user without the right to MULTI may have the right to the other commands.
bool ExecutedWithoutMulti(const wire::Replies& replies) {
  if (!replies.front().is_error()) return false;
  return !std::ranges::all_of(replies, [](const Reply& reply) { return reply.is_error(); });
}

template <class T>
void AdviseOfCluster(bool expects_cluster, absl::StatusOr<T>& result) {
  if (!result.ok() && !expects_cluster) result = WithClusterAdvice(result.status());
}

absl::StatusOr<Reply> OnlyResultOf(absl::StatusOr<wire::Replies>& replies) {
  if (!replies.ok()) return replies.status();
  return wire::ResultOf(std::move(replies->front()));
}

// Sends the commands of a pipeline in as few requests as the router takes, and collects their
// results. Lives on the strand.
class PipelineRun final : public std::enable_shared_from_this<PipelineRun> {
 public:
  PipelineRun(const RedisState& state, std::size_t commands, Completion<Results> done)
      : polls_(state.session_options().link.polls),
        expects_cluster_(state.session_options().expects_cluster),
        results_(commands, Reply()),
        done_(std::move(done)) {}

  // `model` has what all requests share, and the keys of all commands.
  void Start(RedisState& state, wire::Request& model, std::vector<Command>& commands) {
    const bool joins = state.router().takes_pipelines() && model.parts_of_reply == 1;
    const auto send = [&](std::size_t first, std::size_t end) {
      if (first < end) state.ExecuteNow(MakeRequest(model, commands, first, end));
    };
    std::size_t first = 0;
    std::size_t bytes = 0;
    for (std::size_t i = 0; i < commands.size(); ++i) {
      if (absl::Status refusal = CheckWords(commands[i]); !refusal.ok()) {
        results_[i] = std::move(refusal);
        send(std::exchange(first, i + 1), i);
        continue;
      }
      bytes += commands[i].encoded_size();
      if (joins && bytes < kPipelinePieceBytes) continue;
      send(std::exchange(first, i + 1), i + 1);
      bytes = 0;
    }
    send(first, commands.size());
    OnRequestEnded();
  }

 private:
  wire::Request MakeRequest(wire::Request& model, std::vector<Command>& commands, std::size_t first,
                            std::size_t end) {
    wire::Request request = {.deadline = model.deadline,
                             .node = model.node,
                             .call = model.call,
                             .parts_of_reply = model.parts_of_reply};
    const auto move_part = [=](auto& from, auto& to) {
      const auto begin = std::make_move_iterator(from.data());
      to.assign(begin + static_cast<std::ptrdiff_t>(first),
                begin + static_cast<std::ptrdiff_t>(end));
    };
    move_part(commands, request.commands);
    if (!model.deleted_first.empty()) move_part(model.deleted_first, request.deleted_first);
    const bool is_single = end - first == 1;
    if (!is_single) request.results = std::span(results_).subspan(first, end - first);
    ++unfinished_;
    request.done = [self = shared_from_this(), first,
                    is_single](absl::StatusOr<wire::Replies> replies) {
      if (is_single) self->results_[first] = OnlyResultOf(replies);
      self->OnRequestEnded();
    };
    return request;
  }

  void OnRequestEnded() {
    if (--unfinished_ > 0) return;
    for (absl::StatusOr<Reply>& result : results_) AdviseOfCluster(expects_cluster_, result);
    polls_->Defer([self = shared_from_this()] { self->done_(std::move(self->results_)); });
  }

  const std::shared_ptr<net::PollSet> polls_;
  const bool expects_cluster_;
  Results results_;
  Completion<Results> done_;
  std::size_t unfinished_ = 1;  // Start() counts as one.
};

}  // namespace

absl::Status CheckCommand(const RedisState& state, const Command& command) {
  const absl::Status status = state.CheckProcess();
  return status.ok() ? CheckWords(command) : status;
}

wire::ReplyCallback ForOneReply(const RedisState& state, Completion<absl::StatusOr<Reply>> done) {
  const wire::SessionOptions& options = state.session_options();
  return [polls = options.link.polls, expects_cluster = options.expects_cluster,
          done = std::move(done)](absl::StatusOr<wire::Replies> replies) mutable {
    absl::StatusOr<Reply> result = OnlyResultOf(replies);
    AdviseOfCluster(expects_cluster, result);
    polls->Defer([done = std::move(done), result = std::move(result)]() mutable {
      done(std::move(result));
    });
  };
}

void Execute(const Redis& client, Command command, Completion<absl::StatusOr<Reply>> done,
             wire::KeyList deleted_first) {
  RedisState& state = RedisHandle::StateOf(client);
  absl::Status status = CheckCommand(state, command);
  if (!status.ok()) {
    return asio::post(state.strand(), [done = std::move(done),
                                       status = std::move(status)]() mutable { done(status); });
  }
  wire::Request request = RedisHandle::NewRequest(client);
  request.commands.push_back(std::move(command));
  request.deleted_first = std::move(deleted_first);
  request.done = ForOneReply(state, std::move(done));
  state.Execute(std::move(request));
}

void Pipeline(const Redis& client, Batch batch, Completion<Results> done,
              wire::KeyList deleted_first, std::size_t parts) {
  RedisState& state = RedisHandle::StateOf(client);
  const absl::Status status = state.CheckProcess();
  if (!status.ok()) return done(Results(batch.size(), status));
  wire::Request model = RedisHandle::NewRequest(client);
  model.parts_of_reply = parts;
  model.deleted_first = std::move(deleted_first);
  auto run = std::make_shared<PipelineRun>(state, batch.size(), std::move(done));
  state.Run([&state, run = std::move(run), model = std::move(model),
             commands = std::move(batch).commands()](wire::Router&) mutable {
    run->Start(state, model, commands);
  });
}

void Transaction(const Redis& client, Batch batch,
                 Completion<absl::StatusOr<std::vector<Reply>>> done, wire::KeyList deleted_first) {
  RedisState& state = RedisHandle::StateOf(client);
  wire::Request request = RedisHandle::NewRequest(client);
  const absl::Status status = AddTransaction(state, std::move(batch), request);
  if (!status.ok()) return done(status);
  request.deleted_first = std::move(deleted_first);
  request.done = [expects_cluster = state.session_options().expects_cluster,
                  done = std::move(done)](absl::StatusOr<wire::Replies> replies) mutable {
    if (!replies.ok()) return done(replies.status());
    auto executed = ReadTransaction(*replies);
    AdviseOfCluster(expects_cluster, executed);
    if (!executed.ok()) return done(executed.status());
    if (*executed) return done(**std::move(executed));
    done(absl::InternalError("EXEC: the server says that a key was changed, but none was watched"));
  };
  state.Execute(std::move(request));
}

absl::Status AddTransaction(const RedisState& state, Batch batch, wire::Request& request) {
  RETURN_IF_ERROR(state.CheckProcess());
  request.commands.reserve(batch.size() + 2);
  request.commands.emplace_back("MULTI");
  for (Command& command : std::move(batch).commands()) {
    RETURN_IF_ERROR(CheckWords(command));
    request.commands.push_back(std::move(command));
  }
  request.commands.emplace_back("EXEC");
  return absl::OkStatus();
}

absl::StatusOr<std::optional<std::vector<Reply>>> ReadTransaction(const wire::Replies& replies) {
  if (ExecutedWithoutMulti(replies)) {
    return MayBeExecuted(replies.front().status().code(),
                         "the server refused MULTI, and executed what followed one by one: " +
                             std::string(replies.front().status().message()));
  }
  // EXEC only reports that a command was refused. The reply to that command has the reason.
  for (const Reply& reply : replies) {
    if (!reply.is_error()) continue;
    const absl::Status error = reply.status();
    return core::Reworded(error, absl::StatusCode::kAborted,
                          "transaction: nothing was executed: " + std::string(error.message()));
  }
  if (replies.back().is_nil()) return std::nullopt;
  return std::vector<Reply>(replies.back().begin(), replies.back().end());
}

}  // namespace holdfast::detail
