// Transactions on watched keys.
#include <asio/post.hpp>
#include <memory>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "holdfast/redis.h"
#include "net/call_scope.h"
#include "redis/call.h"
#include "redis/cluster/command.h"
#include "redis/core/errors.h"
#include "redis/state.h"
#include "redis/wire/router.h"
#include "redis/wire/session.h"

namespace holdfast {
namespace detail {

// A separate connection, which is never made again when it breaks: the server has forgotten the
// watched keys then, and would execute a transaction unguarded.
class WatchHandle final {
 public:
  WatchHandle(std::shared_ptr<RedisHandle> client, Endpoint endpoint, bool stands_for_cluster)
      : client_(std::move(client)),
        session_(MakeSession(std::move(endpoint))),
        stands_for_cluster_(stands_for_cluster) {}
  // In a forked child the connection belongs to the parent, so the session is leaked.
  ~WatchHandle() {
    if (!state().CheckProcess().ok()) {
      static_cast<void>(new std::shared_ptr<wire::Session>(session_));
      return;
    }
    asio::post(state().strand(), [session = session_] { session->Disconnect(); });
  }
  WatchHandle(const WatchHandle&) = delete;
  WatchHandle& operator=(const WatchHandle&) = delete;

  void Start() {
    state().Run([session = session_](wire::Router&) { session->Start(); });
  }

  absl::Status CheckReach(const wire::Request& request) const {
    return stands_for_cluster_ ? cluster::CheckForSeveralMasters(request) : absl::OkStatus();
  }

  void Send(wire::Request request) {
    state().Run([session = session_, unit = wire::MakeUnit(std::move(request))](
                    wire::Router&) mutable { session->Send(std::move(unit)); });
  }

  RedisState& state() const { return client_->state(); }

  static Watch MakeWatch(std::shared_ptr<WatchHandle> handle) { return Watch(std::move(handle)); }

 private:
  std::shared_ptr<wire::Session> MakeSession(Endpoint endpoint) const {
    wire::SessionOptions options = state().session_options();
    options.reconnect = NeverReconnect();
    options.offline_queue = true;  // Until the connection is ready.
    options.max_queued = 1;        // For WATCH itself.
    const auto locator =
        std::make_shared<core::FixedLocator>(std::move(endpoint), state().router().cluster_check());
    return std::make_shared<wire::Session>(state().strand(), std::move(options), locator,
                                           [](const ConnectionEvent&) {});
  }

  const std::shared_ptr<RedisHandle> client_;
  const std::shared_ptr<wire::Session> session_;
  // The server is one of several masters, and the user has not chosen it.
  const bool stands_for_cluster_;
};

namespace {

absl::Status FirstError(const wire::Replies& replies) {
  for (const Reply& reply : replies) {
    if (reply.is_error()) return reply.status();
  }
  return absl::OkStatus();
}

// Connects to the server of the keys, and sends WATCH.
class Watching final : public std::enable_shared_from_this<Watching> {
 public:
  Watching(std::shared_ptr<RedisHandle> client, bool is_node_client, Arguments keys,
           Completion<absl::StatusOr<Watch>> done)
      : client_(std::move(client)),
        is_node_client_(is_node_client),
        keys_(std::move(keys)),
        deadline_(client_->state().Deadline()),
        done_(std::move(done)) {}

  // First sends a harmless command with the same keys: a cluster redirects it to the right server,
  // so that the topology is up to date when the server is looked up.
  void Start() {
    const net::CallScope scope;  // No later command depends on this one.
    Command exists("EXISTS");
    exists.AddAll(keys_.words());
    wire::Request request = MakeRequest(std::move(exists));
    request.waiter.one = [self = shared_from_this()](const absl::StatusOr<Reply>& reply) {
      if (!reply.ok()) return self->done_(WithContext("WATCH", reply.status()));
      self->Locate();
    };
    client_->state().Execute(std::move(request));
  }

 private:
  wire::Request MakeRequest(Command command) const {
    wire::Request request;
    request.commands.push_back(std::move(command));
    request.deadline = deadline_;
    return request;
  }

  void Locate() {
    auto keys = keys_.words() | std::ranges::to<std::vector<std::string>>();
    auto located = [self = shared_from_this()](absl::StatusOr<Endpoint> endpoint) {
      if (!endpoint.ok()) return self->done_(endpoint.status());
      self->Connect(*std::move(endpoint));
    };
    client_->state().Run([keys = std::move(keys), deadline = deadline_,
                          located = std::move(located)](wire::Router& router) mutable {
      router.LocateKeys(keys, deadline, std::move(located));
    });
  }

  void Connect(Endpoint endpoint) {
    if (!client_->state().is_open()) {
      return done_(NotSent(absl::StatusCode::kCancelled, "WATCH: the client was disconnected"));
    }
    const bool stands_for_cluster =
        !is_node_client_ && client_->state().router().has_several_masters();
    auto handle = std::make_shared<WatchHandle>(client_, std::move(endpoint), stands_for_cluster);
    handle->Start();
    // Tries MULTI first: if the user has no right to it, the server would execute the commands of a
    // transaction one by one, unguarded.
    wire::Request request = MakeRequest("MULTI");
    request.commands.emplace_back("DISCARD");
    request.commands.push_back(Command("WATCH").AddAll(keys_.words()));
    request.waiter.done = [self = shared_from_this(),
                           handle](absl::StatusOr<wire::Replies> replies) mutable {
      const absl::Status status = replies.ok() ? FirstError(*replies) : replies.status();
      if (!status.ok()) return self->done_(WithContext("WATCH", status));
      self->done_(WatchHandle::MakeWatch(std::move(handle)));
    };
    handle->Send(std::move(request));
  }

  const std::shared_ptr<RedisHandle> client_;
  const bool is_node_client_;
  const Arguments keys_;
  const core::TimePoint deadline_;
  Completion<absl::StatusOr<Watch>> done_;
};

}  // namespace
}  // namespace detail

void Redis::StartWatch(Arguments keys, detail::Completion<absl::StatusOr<Watch>> done) const {
  const absl::Status status = handle_->state().CheckProcess();
  if (!status.ok()) return done(status);
  if (keys.empty()) return done(absl::InvalidArgumentError("WATCH: no keys"));
  std::make_shared<detail::Watching>(handle_, !node_.empty(), std::move(keys), std::move(done))
      ->Start();
}

asio::any_io_executor Watch::get_executor() const { return handle_->state().executor(); }

void Watch::StartExecute(Command command, detail::Completion<absl::StatusOr<Reply>> done) const {
  wire::Request request = {.deadline = handle_->state().Deadline()};
  request.commands.push_back(std::move(command));
  absl::Status status = detail::CheckCommand(handle_->state(), request.commands.front());
  status.Update(handle_->CheckReach(request));
  if (!status.ok()) return done(status);
  request.waiter.done = [name = core::Printable(request.commands.front().word(0)),
                         done = std::move(done)](absl::StatusOr<wire::Replies> replies) mutable {
    const absl::Status error = replies.ok() ? replies->front().status() : replies.status();
    if (!error.ok()) return done(detail::WithContext(name, error));
    done(std::move(replies->front()));
  };
  handle_->Send(std::move(request));
}

void Watch::StartTransaction(
    Batch batch, detail::Completion<absl::StatusOr<std::optional<std::vector<Reply>>>> done) const {
  auto request = detail::MakeTransaction(handle_->state(), std::move(batch));
  const absl::Status status = request.ok() ? handle_->CheckReach(*request) : request.status();
  if (!status.ok()) return done(status);
  request->waiter.done = [done = std::move(done)](absl::StatusOr<wire::Replies> replies) mutable {
    if (!replies.ok()) return done(replies.status());
    done(detail::ReadTransaction(*replies));
  };
  handle_->Send(*std::move(request));
}

}  // namespace holdfast
