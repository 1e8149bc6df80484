// The members of Cache for hashes.
#include <utility>

#include "base/status.h"
#include "cache/claim.h"
#include "cache/expiry.h"
#include "cache/state.h"
#include "holdfast/cache.h"

namespace holdfast {
namespace {

using detail::CacheState;
using detail::CacheWrite;
using Value = std::optional<std::string>;
using Fields = std::map<std::string, std::string>;

// The size of a hash is not known before it is read, so its reply gets ample room.
constexpr std::size_t kMostFields = std::size_t{1} << 20;

// Sets fields and the expiry. After a MULTI, the expiry would also be set for a key that is not a
// hash. Lua's stack has room for only some thousand arguments, so the script takes 1000 at a time.
constexpr char kSetFieldsScript[] = R"(
    local new = 0
    for i = 2, #ARGV, 1000 do
      new = new + redis.call('HSET', KEYS[1], unpack(ARGV, i, math.min(i + 999, #ARGV)))
    end
    if ARGV[1] == 'none' then
      redis.call('PERSIST', KEYS[1])
    else
      redis.call('PEXPIRE', KEYS[1], ARGV[1])
    end
    return new)";

// Names a field in messages.
std::string FieldOf(std::string_view key, std::string_view field) {
  return std::string(field) + " of " + std::string(key);
}

absl::StatusOr<Fields> DecodeFields(const CacheState& cache, std::string_view key,
                                    const Reply& reply) {
  if (!cache.options.codec.decode) return reply.As<Fields>();
  ASSIGN_OR_RETURN(auto stored, reply.As<std::map<std::string, Reply>>());
  Fields fields;
  for (const auto& [field, element] : stored) {
    auto value = cache.Decode(FieldOf(key, field), element);
    if (!value.ok()) return value.status();
    fields.emplace(field, std::move(*value).value_or(""));
  }
  return fields;
}

}  // namespace

Cache::Call<std::int64_t> Cache::MakeSetFields(std::string_view key, const Entries& fields,
                                               const SetFieldsOptions& options) const {
  using Result = absl::StatusOr<std::int64_t>;
  const auto expiry = detail::ExpiryOf(options.ttl, state_->options.ttl);
  if (!expiry.ok()) return detail::Answered<Result>(expiry.status());
  const std::string full = state_->KeyOf(key);
  if (expiry->past()) {
    return detail::Removing<Result>(state_, key, [](const Reply&) { return 0; });
  }
  if (fields.list().empty()) return detail::Answered<Result>(0);
  Command set("HSET", full);
  if (options.ttl || state_->options.ttl != std::chrono::milliseconds(0)) {
    // Not EVALSHA: after NOSCRIPT, the second attempt would come after the caller's later writes.
    const bool none = expiry->kind == detail::CacheExpiry::Kind::kNone;
    set = Command("EVAL", kSetFieldsScript, 1, full, none ? "none" : std::to_string(expiry->ms));
  }
  std::string buffer;
  for (const auto& [field, value] : fields.list()) {
    const auto encoded = state_->Encode(FieldOf(key, field), value, buffer);
    if (!encoded.ok()) return detail::Answered<Result>(encoded.status());
    set.Add(field, *encoded);
  }
  return detail::AskFor<std::int64_t>(state_, std::move(set),
                                      detail::RevocationOf(*state_, CacheWrite::kValue, key));
}

Cache::Call<Value> Cache::MakeGetField(std::string_view key, std::string_view field) const {
  return detail::Ask<absl::StatusOr<Value>>(
      state_, {"HGET", state_->KeyOf(key), field},
      [cache = state_, name = FieldOf(key, field)](const Reply& reply) {
        return cache->Decode(name, reply);
      });
}

Cache::Call<Fields> Cache::MakeGetAll(std::string_view key) const {
  using Result = absl::StatusOr<Fields>;
  auto decode = [cache = state_, key = std::string(key)](
                    const std::vector<absl::StatusOr<Reply>>& replies) -> Result {
    RETURN_IF_ERROR(replies.front().status());
    return DecodeFields(*cache, key, *replies.front());
  };
  return detail::AskEach<Result>(state_, Batch().Add({"HGETALL", state_->KeyOf(key)}),
                                 std::move(decode), /*revocation=*/{}, kMostFields);
}

Cache::Call<std::int64_t> Cache::MakeRemoveFields(std::string_view key, const Keys& fields) const {
  if (fields.list().empty()) return detail::Answered<absl::StatusOr<std::int64_t>>(0);
  Command remove("HDEL", state_->KeyOf(key));
  remove.AddAll(fields.list());
  return detail::AskFor<std::int64_t>(state_, std::move(remove),
                                      detail::RevocationOf(*state_, CacheWrite::kValue, key));
}

}  // namespace holdfast
