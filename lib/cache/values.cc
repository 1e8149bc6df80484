// The members of Cache that read, store and count values.
#include <algorithm>
#include <cstddef>
#include <ranges>
#include <utility>

#include "base/status.h"
#include "base/text.h"
#include "cache/claim.h"
#include "cache/expiry.h"
#include "cache/state.h"
#include "holdfast/cache.h"
#include "redis/core/errors.h"

namespace holdfast {
namespace {

using detail::CacheExpiry;
using detail::CacheState;
using detail::CacheWrite;
using Value = std::optional<std::string>;
using Values = std::vector<Value>;

// The server does nothing else during an MGET, and before Redis 7 it limits the arguments.
constexpr std::size_t kMostKeysOfRead = 100'000;

// `replies` are those to an MGET for each part of `keys`.
absl::StatusOr<Values> DecodeAll(const CacheState& cache, const std::vector<std::string>& keys,
                                 const std::vector<absl::StatusOr<Reply>>& replies) {
  std::size_t count = 0;
  for (const absl::StatusOr<Reply>& reply : replies) {
    RETURN_IF_ERROR(reply.status());
    count += reply->size();
  }
  if (count != keys.size()) return absl::InternalError("MGET: not as many values as keys");
  Values values;
  for (const absl::StatusOr<Reply>& reply : replies) {
    for (const Reply& stored : *reply) {
      ASSIGN_OR_RETURN(auto value, cache.Decode(keys[values.size()], stored));
      values.push_back(std::move(value));
    }
  }
  return values;
}

absl::StatusOr<Command> SetCommand(const CacheState& cache, std::string_view key,
                                   std::string_view value, const CacheExpiry& expiry) {
  std::string buffer;
  ASSIGN_OR_RETURN(const std::string_view encoded, cache.Encode(key, value, buffer));
  Command set;
  expiry.AddTo(set, "SET", cache.KeyOf(key), encoded);
  return set;
}

Keys KeysOf(const Entries& entries) {
  return entries.list() | std::views::keys | std::ranges::to<std::vector>();
}

// Returns OK, or the first error with the number of all errors.
absl::Status FirstError(const std::vector<std::string>& keys,
                        const std::vector<absl::StatusOr<Reply>>& replies) {
  std::size_t failed = 0, first = 0;
  for (std::size_t i = replies.size(); i-- > 0;) {
    if (replies[i].ok()) continue;
    first = i;
    ++failed;
  }
  if (failed == 0) return absl::OkStatus();
  return detail::WithContext(std::to_string(failed) + " of " + std::to_string(replies.size()) +
                                 " keys not set, the first " + core::Printable(keys[first]),
                             replies[first].status());
}

}  // namespace

Cache::Call<Value> Cache::MakeGet(std::string_view key) const {
  return detail::Ask<absl::StatusOr<Value>>(
      state_, {"GET", state_->KeyOf(key)},
      [cache = state_, key = std::string(key)](const Reply& reply) {
        return cache->Decode(key, reply);
      });
}

Cache::Call<Values> Cache::MakeGetMany(const Keys& keys) const {
  if (keys.list().empty()) return detail::Answered<absl::StatusOr<Values>>(Values());
  const std::size_t most_keys =
      std::min({keys.list().size(), kMostKeysOfRead, state_->redis_options().max_reply_elements});
  std::vector<Command> reads;
  for (const std::string& key : keys.list()) {
    if (reads.empty() || reads.back().size() > most_keys) reads.emplace_back("MGET");
    reads.back().Add(state_->KeyOf(key));
  }
  auto decode = [cache = state_, keys](const std::vector<absl::StatusOr<Reply>>& replies) {
    return DecodeAll(*cache, keys.list(), replies);
  };
  return detail::AskEach<absl::StatusOr<Values>>(state_, std::move(reads), std::move(decode),
                                                 /*revocation=*/{}, most_keys);
}

Cache::Call<bool> Cache::MakeSet(std::string_view key, std::string_view value,
                                 const SetOptions& options) const {
  using Result = absl::StatusOr<bool>;
  const auto expiry =
      detail::ExpiryOf(options, state_->options.ttl, std::chrono::system_clock::now());
  if (!expiry.ok()) return detail::Answered<Result>(expiry.status());
  if (expiry->past()) {
    const auto not_stored = [](const Reply&) { return false; };
    if (!options.only_if_absent) return detail::Removing<Result>(state_, key, not_stored);
    // There is nothing to remove, but the command shows whether the server answers.
    return detail::Ask<Result>(state_, {"EXISTS", state_->KeyOf(key)}, not_stored);
  }
  auto set = SetCommand(*state_, key, value, *expiry);
  if (!set.ok()) return detail::Answered<Result>(set.status());
  if (options.only_if_absent) set->Add("NX");
  if (options.only_if_present) set->Add("XX");
  return detail::AskFor<bool>(state_, *std::move(set),
                              detail::RevocationOf(*state_, CacheWrite::kValue, key));
}

Cache::StatusCall Cache::MakeSetMany(const Entries& entries, const SetManyOptions& options) const {
  const auto expiry = detail::ExpiryOf(options.ttl, state_->options.ttl);
  if (!expiry.ok()) return detail::Answered(expiry.status());
  if (entries.list().empty()) return detail::Answered(absl::OkStatus());
  const auto ok = [](const Reply&) { return absl::OkStatus(); };
  if (expiry->past()) return detail::Removing<absl::Status>(state_, KeysOf(entries), ok);
  detail::Revocation revocation;
  revocation.claims.reserve(entries.list().size());
  for (const auto& [key, value] : entries.list()) {
    detail::AddRevocation(*state_, CacheWrite::kValue, key, revocation);
  }
  if (expiry->kind == CacheExpiry::Kind::kNone) {
    Command mset("MSET");
    std::string buffer;
    for (const auto& [key, value] : entries.list()) {
      const auto encoded = state_->Encode(key, value, buffer);
      if (!encoded.ok()) return detail::Answered(encoded.status());
      mset.Add(state_->KeyOf(key), *encoded);
    }
    return detail::Ask<absl::Status>(state_, std::move(mset), ok, std::move(revocation));
  }
  Batch batch;
  for (const auto& [key, value] : entries.list()) {
    auto set = SetCommand(*state_, key, value, *expiry);
    if (!set.ok()) return detail::Answered(set.status());
    batch.Add(*std::move(set));
  }
  auto first_error = [keys = KeysOf(entries)](const std::vector<absl::StatusOr<Reply>>& replies) {
    return FirstError(keys.list(), replies);
  };
  return detail::AskEach<absl::Status>(state_, std::move(batch), std::move(first_error),
                                       std::move(revocation));
}

Cache::Call<std::int64_t> Cache::MakeIncrement(std::string_view key,
                                               const IncrementOptions& options) const {
  using Result = absl::StatusOr<std::int64_t>;
  const auto expiry = detail::ExpiryOf(options.ttl, state_->options.ttl);
  if (!expiry.ok()) return detail::Answered<Result>(expiry.status());
  if (expiry->past()) {
    return detail::Answered<Result>(core::InvalidArgument("ttl of a counter must be more than 0"));
  }
  const std::string full = state_->KeyOf(key);
  Command add("INCRBY", full, options.by);
  detail::Revocation revocation = detail::RevocationOf(*state_, CacheWrite::kValue, key);
  if (expiry->kind == CacheExpiry::Kind::kNone) {
    return detail::AskFor<std::int64_t>(state_, std::move(add), std::move(revocation));
  }
  // The SET does nothing to an existing counter, so that it keeps its expiry.
  Command create;
  expiry->AddTo(create, "SET", full, 0);
  Batch batch;
  batch.Add(std::move(create.Add("NX"))).Add(std::move(add));
  return [cache = state_, batch = std::move(batch),
          revocation = std::move(revocation)](detail::Completion<Result> done) mutable {
    auto on_replies =
        [done = std::move(done)](const absl::StatusOr<std::vector<Reply>>& replies) mutable {
          if (!replies.ok()) return done(replies.status());
          done(replies->size() == 2 ? replies->back().As<std::int64_t>()
                                    : absl::InternalError("EXEC: replies are missing"));
        };
    detail::Transaction(cache->redis, std::move(batch), std::move(on_replies),
                        cache->Revoke(std::move(revocation)));
  };
}

}  // namespace holdfast
