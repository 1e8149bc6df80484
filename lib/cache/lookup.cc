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

// `ttl` is the reply to PTTL.
Lookup AgedLookup(const CacheState& cache, const std::string& key,
                  std::chrono::milliseconds stale_for, const absl::StatusOr<Reply>& ttl,
                  const absl::StatusOr<Reply>& value) {
  if (!ttl.ok()) return FailedLookup(cache, ttl.status());
  if (!value.ok()) return FailedLookup(cache, value.status());
  if (!ttl->is_integer()) return FailedLookup(cache, absl::InternalError("PTTL: no number"));
  const bool expires = ttl->integer() >= 0;
  return DecodedLookup(cache, key, *value, !expires || ttl->integer() > stale_for.count());
}

// These take the result of a single GET, of a pipeline, and of a transaction.

Lookup LookupOf(const CacheState& cache, const std::string& key, std::chrono::milliseconds,
                const absl::StatusOr<Reply>& value) {
  if (!value.ok()) return FailedLookup(cache, value.status());
  return DecodedLookup(cache, key, *value, /*fresh=*/true);
}

Lookup LookupOf(const CacheState& cache, const std::string& key,
                std::chrono::milliseconds stale_for,
                const std::vector<absl::StatusOr<Reply>>& results) {
  return AgedLookup(cache, key, stale_for, results.front(), results.back());
}

Lookup LookupOf(const CacheState& cache, const std::string& key,
                std::chrono::milliseconds stale_for,
                const absl::StatusOr<std::vector<Reply>>& replies) {
  if (!replies.ok()) return FailedLookup(cache, replies.status());
  if (replies->size() != 2) {
    return FailedLookup(cache, absl::InternalError("EXEC: replies are missing"));
  }
  return AgedLookup(cache, key, stale_for, replies->front(), replies->back());
}

}  // namespace

void ReadEntry(const CachePointer& cache, const std::string& key,
               std::chrono::milliseconds stale_for, ReadMode mode, Completion<Lookup> done) {
  const net::CallScope scope;  // No later command depends on a lookup.
  const std::string full_key = cache->KeyOf(key);
  // A read that its caller has given up must not keep the client open.
  auto handler = [weak = std::weak_ptr(cache), key, stale_for,
                  done = std::move(done)](const auto& result) mutable {
    const CachePointer alive = weak.lock();
    if (!alive) return done({.kind = Lookup::Kind::kAway});
    done(LookupOf(*alive, key, stale_for, result));
  };
  if (stale_for.count() == 0) return Execute(cache->redis, {"GET", full_key}, std::move(handler));
  // The expiry comes first, so that an old value never gets the expiry of its replacement.
  Batch batch = Batch().Add({"PTTL", full_key}).Add({"GET", full_key});
  if (mode == ReadMode::kPipeline) {
    return Pipeline(cache->redis, std::move(batch), std::move(handler));
  }
  cache->redis.Transaction(std::move(batch), std::move(handler));
}

void LookUp(const CachePointer& cache, const std::string& key, std::chrono::milliseconds stale_for,
            ReadMode mode, const asio::any_io_executor& strand,
            const std::function<void(Lookup)>& done) {
  if (SkipsServer(*cache)) {
    return asio::post(strand, [done] { done({.kind = Lookup::Kind::kAway}); });
  }
  const auto found = std::make_shared<Lookup>();
  auto ended = UnlessAway(cache, strand, [found, done](bool answered) {
    done(answered ? std::move(*found) : Lookup{.kind = Lookup::Kind::kAway});
  });
  ReadEntry(cache, key, stale_for, mode, [found, ended = std::move(ended)](Lookup result) {
    *found = std::move(result);
    ended();
  });
}

}  // namespace holdfast::detail
