#include "cache/lookup.h"

#include <asio/post.hpp>
#include <memory>
#include <utility>
#include <vector>

#include "cache/outage.h"
#include "net/call_scope.h"

namespace holdfast::detail {
namespace {

Lookup FailedLookup(const CacheState& cache, const absl::Status& error) {
  const bool away = cache.options.compute_when_unavailable && IsOutage(error);
  return {.kind = away ? Lookup::Kind::kAway : Lookup::Kind::kFailed, .error = error};
}

Lookup DecodedLookup(const CacheState& cache, const std::string& key, const Reply& reply,
                     bool fresh) {
  auto value = cache.Decode(key, reply);
  if (!value.ok()) {
    // With kUnavailable, the codec says that it cannot judge the value at present.
    const bool is_rejected = reply.is_string() && !absl::IsUnavailable(value.status());
    if (!is_rejected) return {.kind = Lookup::Kind::kFailed, .error = value.status()};
    return {.kind = Lookup::Kind::kRejected,
            .encoded = std::string(reply.text()),
            .error = value.status()};
  }
  if (!*value) return {};
  if (fresh) return {Lookup::Kind::kFresh, **std::move(value)};
  if (!cache.options.codec.decode) return {Lookup::Kind::kStale, **std::move(value)};
  return {Lookup::Kind::kStale, **std::move(value), std::string(reply.text())};
}

Lookup LookupOf(const CacheState& cache, const std::string& key, std::chrono::milliseconds,
                const Reply& reply) {
  return DecodedLookup(cache, key, reply, true);
}

Lookup LookupOf(const CacheState& cache, const std::string& key,
                std::chrono::milliseconds stale_for, const std::vector<Reply>& replies) {
  const Reply ttl = replies.size() == 2 ? replies.front() : Reply();
  if (!ttl.is_integer()) return FailedLookup(cache, absl::InternalError("PTTL: no number"));
  const bool expires = ttl.integer() >= 0;
  return DecodedLookup(cache, key, replies.back(), !expires || ttl.integer() > stale_for.count());
}

absl::StatusOr<std::vector<Reply>> AllOrError(std::vector<absl::StatusOr<Reply>> results) {
  std::vector<Reply> replies;
  for (absl::StatusOr<Reply>& result : results) {
    if (!result.ok()) return result.status();
    replies.push_back(*std::move(result));
  }
  return replies;
}

// Returns the handler for a read whose result is a T.
template <class T>
auto LookupHandler(const CachePointer& cache, const std::string& key,
                   std::chrono::milliseconds stale_for, const asio::any_io_executor& strand,
                   const std::function<void(Lookup)>& done) {
  const auto reply = std::make_shared<absl::StatusOr<T>>();
  auto ended = UnlessAway(cache, strand, [=](bool answered) {
    if (!answered) return done({.kind = Lookup::Kind::kAway});
    done(reply->ok() ? LookupOf(*cache, key, stale_for, **reply)
                     : FailedLookup(*cache, reply->status()));
  });
  return [reply, ended = std::move(ended)](absl::StatusOr<T> result) {
    *reply = std::move(result);
    ended();
  };
}

}  // namespace

void LookUp(const CachePointer& cache, const std::string& key, std::chrono::milliseconds stale_for,
            ReadMode mode, const asio::any_io_executor& strand,
            const std::function<void(Lookup)>& done) {
  if (SkipsServer(*cache)) {
    return asio::post(strand, [done] { done({.kind = Lookup::Kind::kAway}); });
  }
  const net::CallScope scope;  // No later command depends on a lookup.
  const std::string full_key = cache->KeyOf(key);
  if (stale_for.count() == 0) {
    return cache->redis.Execute({"GET", full_key},
                                LookupHandler<Reply>(cache, key, stale_for, strand, done));
  }
  // The expiry comes first, so that an old value never gets the expiry of its replacement.
  Batch batch = Batch().Add({"PTTL", full_key}).Add({"GET", full_key});
  auto handler = LookupHandler<std::vector<Reply>>(cache, key, stale_for, strand, done);
  if (mode == ReadMode::kTransaction) {
    return cache->redis.Transaction(std::move(batch), std::move(handler));
  }
  cache->redis.Pipeline(std::move(batch),
                        [handler = std::move(handler)](std::vector<absl::StatusOr<Reply>> results) {
                          handler(AllOrError(std::move(results)));
                        });
}

}  // namespace holdfast::detail
