#include "redis/state.h"

#include "base/status.h"
#include "net/async.h"
#include "net/tls.h"
#include "redis/cluster/endpoints.h"
#include "redis/cluster/router.h"
#include "redis/core/limits.h"
#include "redis/wire/router.h"

namespace holdfast::detail {
namespace {

// One read can bring hundreds of messages, and their handlers may share a thread with the
// extensions of locks.
constexpr core::milliseconds kPushTimeSlice{5};

wire::SessionOptions MakeSessionOptions(const RedisOptions& options) {
  wire::SessionOptions session;
  session.link.connect_timeout = options.connect_timeout;
  session.link.command_timeout = options.command_timeout;
  session.link.keep_alive = options.keep_alive;
  session.link.no_delay = options.no_delay;
  session.link.reply_limits = {.bytes = options.max_reply_bytes,
                               .elements = options.max_reply_elements};
  session.link.push_time_slice = kPushTimeSlice;
  session.login.client_name = options.client_name;
  session.reconnect = options.reconnect ? options.reconnect : ReconnectWithBackoff();
  session.offline_queue = options.offline_queue;
  session.max_queued = options.max_queued;
  session.ping_interval = options.ping_interval;
  session.connect_event_at_start = options.connect_event_at_start;
  session.follows_master = options.cluster.empty();
  session.expects_cluster = !options.cluster.empty();
  return session;
}

// Sentinels have a TLS context of their own.
bool DataUsesTls(const RedisOptions& options) {
  return options.sentinel ? options.sentinel->tls : core::UsesTls(options);
}

std::shared_ptr<wire::LoginSource> LoginsOf(const RedisOptions& options) {
  if (options.sentinel) return wire::LoginSource::For(*options.sentinel, options.credentials);
  if (options.cluster.empty()) return wire::LoginSource::For(options.credentials, options.server);
  const cluster::ClusterEndpoints cluster(options);
  return wire::LoginSource::For(options.credentials, cluster.ReachRoot(cluster.roots().front()));
}

wire::SessionOptions OnStrand(wire::SessionOptions session, const asio::any_io_executor& strand,
                              bool busy_poll) {
  session.link.polls = std::make_shared<net::PollSet>(strand, busy_poll);
  return session;
}

}  // namespace

absl::StatusOr<std::shared_ptr<RedisState>> RedisState::Make(
    const asio::any_io_executor& executor, RedisOptions options,
    std::shared_ptr<wire::LoginSource> logins, net::Shortcut shortcut,
    std::shared_ptr<ClusterHints> hints) {
  RETURN_IF_ERROR(core::CheckRedisOptions(options));
  wire::SessionOptions session = MakeSessionOptions(options);
  ASSIGN_OR_RETURN(session.link.tls,
                   net::TlsContext::CreateIfNeeded(DataUsesTls(options), options.tls));
  session.link.shortcut = std::move(shortcut);
  session.link.logins = logins ? std::move(logins) : LoginsOf(options);
  std::optional<wire::SentinelSetup> sentinel;
  if (options.sentinel) {
    ASSIGN_OR_RETURN(sentinel, wire::SentinelSetup::Of(*options.sentinel, options.tls));
  }
  return std::make_shared<RedisState>(executor, std::move(options), std::move(session),
                                      std::move(sentinel), std::move(hints));
}

RedisState::RedisState(const asio::any_io_executor& executor, RedisOptions options,
                       wire::SessionOptions session, std::optional<wire::SentinelSetup> sentinel,
                       std::shared_ptr<ClusterHints> hints)
    : executor_(executor),
      strand_(net::MakeStrand(executor)),
      options_(std::move(options)),
      session_(OnStrand(std::move(session), strand_, options_.busy_poll)),
      router_(MakeRouter(std::move(sentinel), std::move(hints))),
      subscriber_(std::make_shared<wire::Subscriber>(strand_, session_, router_)) {}

std::shared_ptr<wire::Router> RedisState::MakeRouter(std::optional<wire::SentinelSetup> sentinel,
                                                     std::shared_ptr<ClusterHints> hints) const {
  wire::EventSink sink = [polls = session_.link.polls, watch_pool = watch_pool_,
                          on_event = options_.on_event](ConnectionEvent event) {
    using enum ConnectionEvent::Kind;
    // The name of the server may lead to another one from now on.
    if (event.kind == kError || event.kind == kEnd) watch_pool->Clear();
    // Deferred, so that no code of the user runs inside a call of the library.
    if (on_event) polls->Defer([on_event, event = std::move(event)] { on_event(event); });
  };
  if (!options_.cluster.empty()) {
    return std::make_shared<cluster::ClusterRouter>(strand_, session_, options_, std::move(hints),
                                                    std::move(sink));
  }
  std::shared_ptr<core::Locator> locator = std::make_shared<core::FixedLocator>(options_.server);
  if (sentinel) {
    locator = wire::MakeSentinelLocator(strand_, *std::move(sentinel), session_.link,
                                        options_.client_name);
  }
  return std::make_shared<wire::SingleRouter>(strand_, session_, locator, std::move(sink));
}

void RedisState::EnsureStarted() {
  if (started_.exchange(true)) return;
  Run([self = shared_from_this()](wire::Router& router) {
    router.Start();
    self->begun_ = true;
  });
}

void RedisState::Disconnect() {
  if (!CheckProcess().ok()) return;  // The connections belong to the parent.
  Run([this](wire::Router& router) {
    subscriber_->End(absl::CancelledError("the client was disconnected"));
    router.Disconnect();
  });
}

absl::Status RedisState::CheckProcess() const {
  return net::ForkGeneration() == fork_generation_ ? absl::OkStatus() : net::ForkedError();
}

RedisHandle::~RedisHandle() {
  if (state_->CheckProcess().ok()) {
    state_->Disconnect();
  } else {
    // In a forked child the state is leaked on purpose: closing the sockets would remove them from
    // the epoll set that both processes share.
    static_cast<void>(new std::shared_ptr<RedisState>(std::move(state_)));
  }
}

}  // namespace holdfast::detail
