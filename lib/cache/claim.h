// Claims keep GetOrCompute from overwriting a write that came during its computation.
//
// A claim is a short-lived key with a random token, next to the key of the value. GetOrCompute sets
// the claim before it computes, every write deletes the claim first, and the computed value is
// stored only if the claim still has its token. (Memcached calls this a lease.)
#ifndef HOLDFAST_CACHE_CLAIM_H_
#define HOLDFAST_CACHE_CLAIM_H_

#include <asio/any_io_executor.hpp>
#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "cache/expiry.h"
#include "cache/lookup.h"
#include "cache/state.h"

namespace holdfast::detail {

// The claims of one computation. Functions call `done` on any thread of the Redis client. To
// give up a call, destroy the claim on its strand: no further step follows then.
//
// Each step has its own net::CallScope. While a slot is migrating, its scripts may wait for a long
// time, and must not hold up other calls.
class Claim : public std::enable_shared_from_this<Claim> {
 public:
  using Done = std::function<void()>;

  // `key` has its prefix. `found` is what the computed value is to replace.
  Claim(Redis redis, asio::any_io_executor strand, std::string key, const Lookup& found,
        std::chrono::milliseconds ttl);

  // For the holder of the lock, who replaces the claims of others.
  void Take(Done done);
  // For a caller without the lock. If these callers replaced each other's claims, a key in demand
  // would never be stored.
  void TakeIfFree(Done done);
  void Renew() const;

  // Both end the claim. Store writes the value unless a later write has revoked the claim.
  // `value` must stay valid until `done` is called, or the call is given up.
  void Store(std::string_view value, CacheExpiry expiry, Done done);
  void Drop(Done done);

  // After Drop: whether a later write had revoked the claim, or nullopt if that is unknown.
  std::optional<bool> was_revoked() const { return was_revoked_; }

 private:
  void StoreWithoutScript(Command set, Done done) const;
  bool AllowStore(std::span<const absl::StatusOr<Reply>> replies) const;

  const Redis redis_;
  const asio::any_io_executor strand_;
  const std::string key_;
  const std::string replaced_sha1_;  // Empty if there is no value to replace.
  const std::chrono::milliseconds ttl_;
  const std::string token_;
  std::vector<std::string> claims_;
  // The claim was refused, or may arrive after a write that should have revoked it.
  bool unconfirmed_ = false;
  std::optional<bool> was_revoked_;
};

// Whether `key` is a claim, and a pattern for SCAN that matches the end of every claim.
bool IsClaim(std::string_view key);
inline constexpr char kClaimPattern[] = "*:holdfast-*";

// What a call does to its keys. kExpiry has no effect on a missing key, and so revokes only the
// claim to replace a stale value. Otherwise a sliding expiry could keep a key from being stored.
enum class CacheWrite { kValue, kRemoval, kExpiry };

// Returns the command that revokes the claims on `keys`, which have no prefix.
Command RevokeCommand(const CacheState& cache, CacheWrite write, const Keys& keys);

// Sends RevokeCommand and then `call`, without waiting in between, and completes with the result of
// `call` when both have ended.
template <class Result>
CacheCall<Result> Revoking(const CachePointer& cache, CacheWrite write, const Keys& keys,
                           CacheCall<Result> call) {
  struct Both {
    void End() {
      if (--missing != 0) return;
      done(result->ok() && !revoked.ok() ? Result(revoked) : *std::move(result));
    }
    Completion<Result> done;
    std::optional<Result> result;
    absl::Status revoked;
    std::atomic<int> missing = 2;
  };
  const bool forgets = cache->flights && write != CacheWrite::kExpiry;
  return [cache, write, revoke = RevokeCommand(*cache, write, keys),
          forgotten = forgets ? keys : Keys(),
          call = std::move(call)](Completion<Result> done) mutable {
    if (cache->flights) cache->flights->Forget(forgotten.list());
    const auto both = std::make_shared<Both>();
    both->done = std::move(done);
    cache->redis.Execute(std::move(revoke), [both, write](const absl::StatusOr<Reply>& reply) {
      // Claim::Store also notices a new value, but only the claim shows the removal of a missing
      // key. A user who has no permission for claims must still be able to write.
      if (write == CacheWrite::kRemoval && !absl::IsPermissionDenied(reply.status())) {
        both->revoked = reply.status();
      }
      both->End();
    });
    call([both](Result result) {
      both->result.emplace(std::move(result));
      both->End();
    });
  };
}

// Removes keys and their claims, and completes with what `read` makes of the reply to UNLINK.
template <class Result, class Read>
CacheCall<Result> Removing(const CachePointer& cache, const Keys& keys, Read read) {
  return Revoking(cache, CacheWrite::kRemoval, keys,
                  Ask<Result>(cache, cache->WithKeys("UNLINK", keys), std::move(read)));
}

}  // namespace holdfast::detail

#endif  // HOLDFAST_CACHE_CLAIM_H_
