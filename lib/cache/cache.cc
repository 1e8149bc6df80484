#include "holdfast/cache.h"

#include <utility>

#include "base/status.h"
#include "cache/expiry.h"
#include "cache/state.h"

namespace holdfast {
namespace {

absl::StatusOr<std::shared_ptr<const detail::CacheState>> MakeState(Redis redis,
                                                                    std::optional<Client> locks,
                                                                    CacheOptions options) {
  RETURN_IF_ERROR(detail::CheckCacheOptions(options));
  return std::make_shared<const detail::CacheState>(
      detail::CacheState{std::move(redis), std::move(locks), std::move(options)});
}

}  // namespace

absl::StatusOr<Cache> Cache::Create(Redis redis, CacheOptions options) {
  ASSIGN_OR_RETURN(auto state, MakeState(std::move(redis), std::nullopt, std::move(options)));
  return Cache(std::move(state));
}

absl::StatusOr<Cache> Cache::Create(Client locks, CacheOptions options) {
  ASSIGN_OR_RETURN(Redis redis, locks.redis());
  return Create(std::move(locks), std::move(redis), std::move(options));
}

absl::StatusOr<Cache> Cache::Create(Client locks, Redis redis, CacheOptions options) {
  ASSIGN_OR_RETURN(auto state, MakeState(std::move(redis), std::move(locks), std::move(options)));
  return Cache(std::move(state));
}

Cache::StatusCall Cache::MakePing() const {
  return detail::Ask<absl::Status>(state_, {"PING"}, [](const Reply& reply) {
    return reply.text() == "PONG" ? absl::OkStatus()
                                  : absl::InternalError("PING: another answer than PONG");
  });
}

const Redis& Cache::redis() const { return state_->redis; }

const std::string& Cache::prefix() const { return state_->options.prefix; }

asio::any_io_executor Cache::get_executor() const { return state_->redis.get_executor(); }

}  // namespace holdfast
