// Transactions on watched keys.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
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
#include "redis/core/redirect.h"
#include "redis/state.h"
#include "redis/wire/router.h"
#include "redis/wire/session.h"

namespace holdfast {
namespace detail {
namespace {

absl::Status FirstError(const absl::StatusOr<wire::Replies>& replies) {
  if (!replies.ok()) return replies.status();
  const auto* const error = std::ranges::find_if(*replies, &Reply::is_error);
  return error == replies->end() ? absl::OkStatus() : error->status();
}

// Whether the server has become a replica, or has lost the slot.
bool ShowsWrongServer(const Reply& reply) {
  return reply.is_error() && (core::ShowsReplica(reply.text()) || core::IsRedirect(reply));
}

}  // namespace

// A separate connection, which is never made again when it breaks: the server has forgotten the
// watched keys then, and would execute a transaction unguarded.
class WatchHandle final {
 public:
  // Must be called on the strand.
  WatchHandle(std::shared_ptr<RedisHandle> client, WatchPool::Session session,
              bool stands_for_cluster)
      : client_(std::move(client)),
        session_(std::move(session)),
        generation_(state().watch_pool().generation()),
        stands_for_cluster_(stands_for_cluster) {}
  // In a forked child the connection belongs to the parent, so the session is leaked.
  ~WatchHandle() {
    if (!state().CheckProcess().ok()) {
      static_cast<void>(new WatchPool::Session(session_));
      return;
    }
    state().Run([&pool = state().watch_pool(), session = session_,
                 generation = generation_](wire::Router&) { pool.Give(session, generation); });
  }
  WatchHandle(const WatchHandle&) = delete;
  WatchHandle& operator=(const WatchHandle&) = delete;

  absl::Status CheckReach(const wire::Request& request) const {
    return stands_for_cluster_ ? cluster::CheckForSeveralMasters(request) : absl::OkStatus();
  }

  void Send(wire::Request request) {
    request.done = [pool = state().watch_pool().shared_from_this(),
                    done = std::move(request.done)](absl::StatusOr<wire::Replies> replies) mutable {
      if (!replies.ok() || std::ranges::any_of(*replies, ShowsWrongServer)) pool->Clear();
      done(std::move(replies));
    };
    state().Run([session = session_, unit = wire::MakeUnit(std::move(request))](
                    wire::Router&) mutable { session->Send(std::move(unit)); });
  }

  RedisState& state() const { return client_->state(); }

  static Watch MakeWatch(std::shared_ptr<WatchHandle> handle) { return Watch(std::move(handle)); }

 private:
  const std::shared_ptr<RedisHandle> client_;
  const WatchPool::Session session_;
  const std::uint64_t generation_;  // Of the pool.
  // The server is one of several masters, and the user has not chosen it.
  const bool stands_for_cluster_;
};

namespace {

// Finds a connection to the server of the keys, and sends WATCH. Lives on the strand.
class Watching final : public std::enable_shared_from_this<Watching> {
 public:
  Watching(std::shared_ptr<RedisHandle> client, bool is_node_client, const Arguments& keys,
           Completion<absl::StatusOr<Watch>> done)
      : client_(std::move(client)),
        is_node_client_(is_node_client),
        keys_(keys.words() | std::ranges::to<std::vector<std::string>>()),
        deadline_(state().Deadline()),
        done_(std::move(done)) {}

  void Start() {
    const std::optional<std::string> server = state().router().IdleOwnerOf(keys_);
    if (!server || !Reuse(*server)) Locate();
  }

 private:
  RedisState& state() const { return client_->state(); }

  // First sends a harmless command with the same keys. It follows earlier commands, and a cluster
  // redirects it, so that the topology is up to date when the server is looked up.
  void Locate() {
    const net::CallScope scope;  // No later command depends on this one.
    wire::Request request = {.deadline = deadline_};
    request.commands.push_back(Command("EXISTS").AddAll(keys_));
    request.done =
        ForOneReply(state(), [self = shared_from_this()](const absl::StatusOr<Reply>& reply) {
          if (!reply.ok()) return self->done_(WithContext("WATCH", reply.status()));
          self->state().router().LocateKeys(self->keys_, self->deadline_,
                                            std::bind_front(&Watching::OnLocated, self));
        });
    state().ExecuteNow(std::move(request));
  }

  void OnLocated(absl::StatusOr<Endpoint> endpoint) {
    if (!endpoint.ok()) return done_(endpoint.status());
    if (!state().is_open()) {
      return done_(NotSent(absl::StatusCode::kCancelled, "WATCH: the client was disconnected"));
    }
    if (!Reuse(endpoint->name())) SendWatch(Connect(*std::move(endpoint)), /*is_reused=*/false);
  }

  // Returns false if a new connection is needed. A call tries only one of the old ones.
  bool Reuse(std::string_view server) {
    const WatchPool::Session session = has_reused_ ? nullptr : state().watch_pool().Take(server);
    if (session == nullptr) return false;
    has_reused_ = true;
    SendWatch(session, /*is_reused=*/true);
    return true;
  }

  WatchPool::Session Connect(Endpoint endpoint) const {
    wire::SessionOptions options = state().session_options();
    options.reconnect = NeverReconnect();
    options.offline_queue = true;  // Until the connection is ready.
    options.max_queued = 1;        // For WATCH itself.
    const auto locator =
        std::make_shared<core::FixedLocator>(std::move(endpoint), state().router().cluster_check());
    auto session = std::make_shared<wire::Session>(state().strand(), std::move(options), locator,
                                                   [](const ConnectionEvent&) {});
    session->Start();
    return session;
  }

  void SendWatch(const WatchPool::Session& session, bool is_reused) {
    const bool stands_for_cluster = !is_node_client_ && state().router().has_several_masters();
    auto handle = std::make_shared<WatchHandle>(client_, session, stands_for_cluster);
    // Tries MULTI first: if the user has no right to it, the server would execute the commands of a
    // transaction one by one, unguarded. DISCARD also forgets the keys of an earlier WATCH.
    wire::Request request = {.deadline = deadline_};
    request.commands.reserve(3);
    request.commands.emplace_back("MULTI");
    request.commands.emplace_back("DISCARD");
    request.commands.push_back(Command("WATCH").AddAll(keys_));
    request.done = [self = shared_from_this(), handle,
                    is_reused](const absl::StatusOr<wire::Replies>& replies) mutable {
      const absl::Status status = FirstError(replies);
      if (status.ok()) return self->done_(WatchHandle::MakeWatch(std::move(handle)));
      self->state().watch_pool().Clear();
      // The server may have closed the old connection, or given the keys to another one.
      if (is_reused && net::Now() < self->deadline_) return self->Locate();
      self->done_(WithContext("WATCH", status));
    };
    session->Send(wire::MakeUnit(std::move(request)));
  }

  const std::shared_ptr<RedisHandle> client_;
  const bool is_node_client_;
  const std::vector<std::string> keys_;
  const core::TimePoint deadline_;
  Completion<absl::StatusOr<Watch>> done_;
  bool has_reused_ = false;
};

}  // namespace
}  // namespace detail

void Redis::StartWatch(const Arguments& keys,
                       detail::Completion<absl::StatusOr<Watch>> done) const {
  const absl::Status status = handle_->state().CheckProcess();
  if (!status.ok()) return done(status);
  if (keys.empty()) return done(absl::InvalidArgumentError("WATCH: no keys"));
  auto watching =
      std::make_shared<detail::Watching>(handle_, !node_.empty(), keys, std::move(done));
  handle_->state().Run([watching = std::move(watching)](wire::Router&) { watching->Start(); });
}

asio::any_io_executor Watch::get_executor() const { return handle_->state().executor(); }

void Watch::StartExecute(Command command, detail::Completion<absl::StatusOr<Reply>> done) const {
  wire::Request request = {.deadline = handle_->state().Deadline()};
  request.commands.push_back(std::move(command));
  absl::Status status = detail::CheckCommand(handle_->state(), request.commands.front());
  status.Update(handle_->CheckReach(request));
  if (!status.ok()) return done(status);
  request.done = [name = core::Printable(request.commands.front().word(0)),
                  done = std::move(done)](absl::StatusOr<wire::Replies> replies) mutable {
    const absl::Status error = detail::FirstError(replies);
    if (!error.ok()) return done(detail::WithContext(name, error));
    done(std::move(replies->front()));
  };
  handle_->Send(std::move(request));
}

void Watch::StartTransaction(
    Batch batch, detail::Completion<absl::StatusOr<std::optional<std::vector<Reply>>>> done) const {
  wire::Request request = {.deadline = handle_->state().Deadline()};
  absl::Status status = detail::AddTransaction(handle_->state(), std::move(batch), request);
  if (status.ok()) status = handle_->CheckReach(request);
  if (!status.ok()) return done(status);
  request.done = [done = std::move(done)](absl::StatusOr<wire::Replies> replies) mutable {
    if (!replies.ok()) return done(replies.status());
    done(detail::ReadTransaction(*replies));
  };
  handle_->Send(std::move(request));
}

}  // namespace holdfast
