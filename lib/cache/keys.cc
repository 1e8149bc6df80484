// The members of Cache for keys with values of any type.
#include <utility>

#include "base/status.h"
#include "base/text.h"
#include "cache/claim.h"
#include "cache/expiry.h"
#include "cache/state.h"
#include "holdfast/cache.h"

namespace holdfast {
namespace {

using std::chrono::milliseconds;
using std::chrono::system_clock;

// PTTL returns -2 if there is no such key, and -1 if it does not expire.
absl::StatusOr<std::optional<milliseconds>> ReadTtl(const Reply& reply) {
  ASSIGN_OR_RETURN(const auto ttl, reply.As<std::int64_t>());
  if (ttl == -2) return std::optional<milliseconds>();
  return std::optional(ttl == -1 ? kNoExpiry : milliseconds(ttl));
}

absl::StatusOr<std::vector<bool>> ReadEach(const std::vector<absl::StatusOr<Reply>>& replies) {
  std::vector<bool> there;
  for (const auto& reply : replies) {
    ASSIGN_OR_RETURN(const auto exists, reply.ok() ? reply->As<bool>() : reply.status());
    there.push_back(exists);
  }
  return there;
}

// Sends a command that changes the expiry of `key`. An expiry in the past `removes` the key.
detail::CacheCall<absl::StatusOr<bool>> ChangeExpiry(const detail::CachePointer& cache,
                                                     std::string_view key, Command command,
                                                     bool removes) {
  if (removes) {
    return detail::Removing<absl::StatusOr<bool>>(
        cache, key, std::move(command), [](const Reply& reply) { return reply.As<bool>(); });
  }
  return detail::AskFor<bool>(cache, std::move(command),
                              detail::RevocationOf(*cache, detail::CacheWrite::kExpiry, key));
}

}  // namespace

Cache::Call<bool> Cache::MakeRemove(std::string_view key) const {
  return detail::Removing<absl::StatusOr<bool>>(
      state_, key, [](const Reply& reply) { return reply.As<bool>(); });
}

Cache::Call<std::int64_t> Cache::MakeRemoveMany(const Keys& keys) const {
  if (keys.list().empty()) return detail::Answered<absl::StatusOr<std::int64_t>>(0);
  return detail::Removing<absl::StatusOr<std::int64_t>>(
      state_, keys, [](const Reply& reply) { return reply.As<std::int64_t>(); });
}

Cache::Call<bool> Cache::MakeExists(std::string_view key) const {
  return detail::AskFor<bool>(state_, {"EXISTS", state_->KeyOf(key)});
}

Cache::Call<std::vector<bool>> Cache::MakeExistsMany(const Keys& keys) const {
  Batch batch;
  for (const std::string& key : keys.list()) batch.Add({"EXISTS", state_->KeyOf(key)});
  return detail::AskEach<absl::StatusOr<std::vector<bool>>>(state_, std::move(batch), ReadEach);
}

Cache::Call<std::optional<milliseconds>> Cache::MakeTtl(std::string_view key) const {
  return detail::Ask<absl::StatusOr<std::optional<milliseconds>>>(
      state_, {"PTTL", state_->KeyOf(key)}, ReadTtl);
}

Cache::Call<bool> Cache::MakeExpire(std::string_view key, milliseconds ttl) const {
  if (ttl == kNoExpiry) {
    return detail::Answered<absl::StatusOr<bool>>(
        core::InvalidArgument("ttl is kNoExpiry: to let a key not expire is what Persist does"));
  }
  const auto expiry = detail::ExpiryOf(ttl, milliseconds(0));
  if (!expiry.ok()) return detail::Answered<absl::StatusOr<bool>>(expiry.status());
  return ChangeExpiry(state_, key, {"PEXPIRE", state_->KeyOf(key), expiry->ms}, expiry->past());
}

Cache::Call<bool> Cache::MakeExpireAt(std::string_view key, system_clock::time_point when) const {
  const system_clock::time_point now = system_clock::now();
  const auto at = detail::UnixMs("when", when, now);
  if (!at.ok()) return detail::Answered<absl::StatusOr<bool>>(at.status());
  return ChangeExpiry(state_, key, {"PEXPIREAT", state_->KeyOf(key), *at}, when <= now);
}

Cache::Call<bool> Cache::MakePersist(std::string_view key) const {
  return ChangeExpiry(state_, key, {"PERSIST", state_->KeyOf(key)}, false);
}

}  // namespace holdfast
