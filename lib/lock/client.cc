#include "holdfast/client.h"

#include <algorithm>

#include "base/status.h"
#include "holdfast/detail/recycled.h"
#include "lock/client_state.h"
#include "lock/connector.h"
#include "lock/core/limits.h"
#include "lock/lock_state.h"
#include "lock/voters.h"
#include "net/tls.h"
#include "redis/cluster/hints.h"
#include "redis/core/limits.h"
#include "redis/core/resp.h"
#include "redis/state.h"

namespace holdfast {
namespace {

// Returns the callback for an extension by release token. It drops the lease, which has no holder,
// and passes its validity to `done`. A callback must not enter the engine, so that is a new step.
core::StatusDone ForgetAfterExtension(
    detail::ClientState& client, int group, core::LeaseId id,
    detail::Completion<absl::StatusOr<std::chrono::nanoseconds>> done) {
  return [&client, group, id, done = std::move(done)](absl::Status status) mutable {
    client.RunStep(group, [id, status = std::move(status), done = std::move(done)](
                              core::Engine& engine, core::TimePoint now) mutable {
      const core::TimePoint valid_until = std::max(engine.valid_until(id), now);
      engine.Forget(id, now);
      if (status.ok()) {
        done(valid_until - now);
      } else {
        done(std::move(status));
      }
    });
  };
}

// Returns the client for ordinary Redis commands, which Client::redis() hands out. Returns null if
// the options leave open which server such commands should go to.
absl::StatusOr<std::shared_ptr<detail::RedisHandle>> MakeRedis(
    const asio::any_io_executor& executor, const ClientOptions& options,
    const detail::Voters& voters) {
  RedisOptions redis_options;
  std::shared_ptr<wire::LoginSource> logins;
  net::Shortcut shortcut;
  if (options.cache) {
    redis_options = *options.cache;
  } else if (options.connector && !options.nodes.empty()) {
    redis_options.url = options.nodes.back();
    shortcut = std::bind_front(&detail::Connector::Connect, options.connector);
  } else if (core::CountListedVoters(options) == 1 && !options.connector) {
    if (!options.nodes.empty()) redis_options.url = options.nodes.front();
    if (!options.clusters.empty()) redis_options.cluster = options.clusters.front();
    if (!options.sentinel_groups.empty()) redis_options.sentinel = options.sentinel_groups.front();
    logins = voters.logins.front();
    redis_options.tls = options.tls;
    core::DropUnusedCertificates(redis_options);  // A filter may have left only a plain node.
    redis_options.client_name = options.client_name;
    redis_options.connect_timeout = options.connect_timeout;
  } else {
    return nullptr;
  }
  if (!options.busy_poll) redis_options.busy_poll = false;
  ASSIGN_OR_RETURN(auto state,
                   detail::RedisState::Make(executor, std::move(redis_options), std::move(logins),
                                            std::move(shortcut), options.cluster_hints));
  return std::make_shared<detail::RedisHandle>(std::move(state));
}

}  // namespace

absl::StatusOr<Client> Client::Create(asio::any_io_executor executor, ClientOptions options) {
  RETURN_IF_ERROR(core::CheckHiredisVersion());
  RETURN_IF_ERROR(core::ApplyUrlQuerySettings(options));
  ASSIGN_OR_RETURN(const auto voters, detail::ReadVoters(options));
  const bool uses_members = options.setting_style == SettingStyle::kMembers;
  ASSIGN_OR_RETURN(auto tls, net::TlsContext::CreateIfNeeded(
                                 voters.uses_tls(), options.tls,
                                 uses_members ? net::kTlsFileMembers : net::kTlsFileKeys));
  // The Redis client connects at its first use, when the configured servers may be gone.
  if (!options.cluster_hints) options.cluster_hints = std::make_shared<detail::ClusterHints>();
  ASSIGN_OR_RETURN(auto redis, MakeRedis(executor, options, voters));
  auto state = std::make_shared<detail::ClientState>(executor, std::move(options), voters,
                                                     std::move(tls), std::move(redis));
  RETURN_IF_ERROR(state->Start());
  auto handle = std::make_shared<detail::ClientHandle>(std::move(state));
  handle->state().SetHandle(handle);
  if (const auto& redis_handle = handle->state().redis()) redis_handle->SetLockClient(handle);
  if (const auto& connector = handle->state().options().connector) {
    connector->OnClient(handle, /*has_thread=*/false);
  }
  return Client(std::move(handle));
}

absl::StatusOr<Redis> Client::redis() const {
  absl::Status status = handle_->state().CheckOpen();
  if (!status.ok()) return status;
  const std::shared_ptr<detail::RedisHandle>& redis = handle_->state().redis();
  if (redis == nullptr) {
    const ClientOptions& options = handle_->state().options();
    return absl::FailedPreconditionError(
        "there are " + std::to_string(core::CountListedVoters(options)) +
        (options.clusters.empty() ? " nodes" : " nodes and clusters") +
        ": the option `cache` must say which server other commands go to");
  }
  redis->state().EnsureStarted();
  status = handle_->state().CheckOpen();
  if (status.ok()) return Redis(redis);
  redis->state().Disconnect();  // Another thread has closed the client meanwhile.
  return status;
}

void Client::Close() const {
  if (handle_->state().CheckProcess().ok()) handle_->state().Close();
}

detail::ClientState& detail::ClientAccess::StateOf(const Client& client) { return client.state(); }

detail::ClosingWatch::ClosingWatch(const Client& client)
    : state_(ClientAccess::StateOf(client).weak_from_this()) {}

bool detail::ClosingWatch::is_closed() const {
  const auto state = state_.lock();
  return state == nullptr || state->is_closed();
}

bool detail::ClosingWatch::awaits_last_release() const {
  return !is_closed() && state_.lock()->IsLastReleasePending(net::Now());
}

void detail::ClosingWatch::SkipLastRelease() const {
  if (const auto state = state_.lock()) state->SkipLastRelease();
}

asio::any_io_executor Client::get_executor() const { return executor(); }

detail::ClientState& Client::state() const { return handle_->state(); }

const asio::any_io_executor& Client::executor() const { return handle_->state().executor(); }

std::uint64_t Client::NextCallId() const { return handle_->state().NextCallId(); }

void Client::Cancel(const std::weak_ptr<detail::ClientHandle>& client, std::uint64_t call_id) {
  const auto handle = client.lock();
  if (handle == nullptr) return;
  handle->state().RunInAllGroups(
      [call_id](core::Engine& engine, core::TimePoint now) { engine.Cancel(call_id, now); });
}

void Client::StartAcquire(std::uint64_t call_id, Names&& names, const AcquireOptions& requested,
                          detail::Completion<absl::StatusOr<Lock>> done) const {
  AcquireOptions options = requested;
  options.ttl = state().TtlOf(requested);
  absl::Status status = core::CheckNames(names.list());
  const ClientOptions& client = handle_->state().options();
  if (status.ok()) status = core::CheckAcquire(options, client.max_ttl, client.setting_style);
  if (status.ok()) {
    status = core::CheckNameCount(names.list().size(), options, client.setting_style);
  }
  if (status.ok()) status = handle_->state().CheckProcess();
  if (status.ok() && client.read_only) status = state().CheckWritable();
  if (core::CompleteIfError(status, done)) return;
  const auto group = handle_->state().GroupOf(names.list());
  if (!group.ok()) {
    done(group.status());
    return;
  }
  auto lock = std::allocate_shared<detail::LockState>(
      detail::RecyclingAllocator<detail::LockState>(), handle_->state(), *group, std::move(names),
      std::move(done));
  detail::LockState::Acquire(std::move(lock), call_id, options);
}

void Client::StartTakeOver(std::uint64_t call_id, Names&& names, std::string_view token,
                           const AcquireOptions& requested,
                           detail::Completion<absl::StatusOr<Lock>> done) const {
  AcquireOptions options = requested;
  options.ttl = state().TtlOf(requested);
  const absl::StatusOr<int> group = state().GroupForTakeover(names.list(), token, options);
  if (!group.ok()) {
    done(group.status());
    return;
  }
  auto lock =
      std::make_shared<detail::LockState>(state(), *group, std::move(names), std::move(done));
  lock->SetToken(token, *core::ShareOfToken(token));
  detail::LockState::TakeOver(std::move(lock), call_id, options);
}

void Client::StartExtendByToken(
    Names names, std::string token, std::chrono::milliseconds ttl,
    detail::Completion<absl::StatusOr<std::chrono::nanoseconds>> done) const {
  const ClientOptions& options = state().options();
  absl::StatusOr<int> group = state().GroupForToken(names.list(), token);
  absl::Status status = group.status();
  if (status.ok()) status = core::CheckTtl(ttl, options.max_ttl, options.setting_style);
  if (core::CompleteIfError(status, done)) return;
  state().Run(*group, [&client = state(), group = *group, names = std::move(names),
                       token = std::move(token), ttl,
                       done = std::move(done)](core::Engine& engine, core::TimePoint now) mutable {
    const core::LeaseId id = engine.Attach(names.list(), token, now);
    engine.Extend(id, ttl, ForgetAfterExtension(client, group, id, std::move(done)), now);
  });
}

void Client::StartReleaseByToken(Names names, std::string token,
                                 detail::Completion<absl::Status> done) const {
  const absl::StatusOr<int> group = state().GroupForToken(names.list(), token);
  if (!group.ok()) {
    done(group.status());
    return;
  }
  state().Run(*group, [names = std::move(names), token = std::move(token), done = std::move(done)](
                          core::Engine& engine, core::TimePoint now) mutable {
    engine.Release(engine.Attach(names.list(), token, now), std::move(done), now);
  });
}

void Client::StartResize(std::string name, int max_holders,
                         detail::Completion<absl::Status> done) const {
  absl::Status status = core::CheckName(name);
  if (status.ok()) status = core::CheckPermits(max_holders);
  if (status.ok()) status = handle_->state().CheckWritable();
  if (core::CompleteIfError(status, done)) return;
  const int group = handle_->state().GroupOf(name);
  handle_->state().Run(group, [name = std::move(name), max_holders, done = std::move(done)](
                                  core::Engine& engine, core::TimePoint now) mutable {
    engine.Resize(name, max_holders, std::move(done), now);
  });
}

void Client::StartNodes(detail::Completion<absl::StatusOr<std::vector<NodeStatus>>> done) const {
  if (core::CompleteIfError(handle_->state().CheckOpen(), done)) return;
  handle_->state().AfterStartup(std::move(done));
}

void Client::StartProbe(detail::Completion<absl::StatusOr<std::vector<NodeVote>>> done) const {
  if (core::CompleteIfError(handle_->state().CheckWritable(), done)) return;
  handle_->state().Probe(std::move(done));
}

void Client::StartGetStats(detail::Completion<absl::StatusOr<Stats>> done) const {
  if (core::CompleteIfError(handle_->state().CheckProcess(), done)) return;
  handle_->state().GetStats(std::move(done));
}

void Client::StartReconfigure(
    detail::Completion<absl::StatusOr<std::vector<NodeStatus>>> done) const {
  if (core::CompleteIfError(handle_->state().CheckWritable(), done)) return;
  handle_->state().Reconfigure(std::move(done));
}

}  // namespace holdfast
