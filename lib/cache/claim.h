// Claims keep GetOrCompute from overwriting a write that came during its computation.
//
// A claim is a short-lived key with a random token, next to the key of the value. GetOrCompute sets
// the claim before it computes, every write deletes the claim first, and the computed value is
// stored only if the claim still has its token. (Memcached calls this a lease.)
//
// If a server refuses that DEL but executes the write, the DEL is repeated afterwards. Until then,
// the comparison of values protects the write. That is not enough for a removal, whose command
// therefore never overtakes that for its claim.
#ifndef HOLDFAST_CACHE_CLAIM_H_
#define HOLDFAST_CACHE_CLAIM_H_

#include <asio/any_io_executor.hpp>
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

// Returns the name of the claim of this kind on `key`, which has its prefix. Every computation has
// the first claim. One that replaces a stale value also has the second. Processes of different
// versions must agree on these names.
inline constexpr std::string_view kComputeClaim = ":holdfast-compute:";
inline constexpr std::string_view kRefreshClaim = ":holdfast-refresh:";
std::string ClaimOf(std::string_view key, std::string_view kind);

// Whether `key` is a claim, and a pattern for SCAN that matches the end of every claim.
bool IsClaim(std::string_view key);
inline constexpr char kClaimPattern[] = "*:holdfast-*";

// What a call does to its keys. kExpiry has no effect on a missing key, and so revokes only the
// claim to replace a stale value. Otherwise a sliding expiry could keep a key from being stored.
enum class CacheWrite { kValue, kExpiry };

// Adds what a write to `key`, which has no prefix, revokes. The write succeeds even if the claim
// cannot be deleted, because Claim::Store also notices a new value.
void AddRevocation(const CacheState& cache, CacheWrite write, std::string_view key,
                   Revocation& all);

inline Revocation RevocationOf(const CacheState& cache, CacheWrite write, std::string_view key) {
  Revocation revocation;
  AddRevocation(cache, write, key, revocation);
  return revocation;
}

// Sends `command`, which removes `keys`, behind one that removes their claims. Completes with what
// `read` makes of its reply.
template <class Result, class Read>
CacheCall<Result> Removing(const CachePointer& cache, const Keys& keys, Command command,
                           Read read) {
  Revocation revocation;
  for (const std::string& key : keys.list()) {
    AddRevocation(*cache, CacheWrite::kValue, key, revocation);
  }
  Batch batch;
  // A user who may remove values has the permission for UNLINK, but perhaps not that for DEL.
  batch.Add(Command("UNLINK").AddAll(std::exchange(revocation.claims, {})));
  batch.Add(std::move(command));
  auto read_both =
      [read = std::move(read)](const std::vector<absl::StatusOr<Reply>>& replies) -> Result {
    const absl::Status& revoked = replies.front().status();
    if (!replies.back().ok()) return replies.back().status();
    Result result = read(*replies.back());
    // Only the claim shows the removal of a missing key, so its error counts. But a user who has no
    // permission for claims must still be able to write.
    if (result.ok() && !revoked.ok() && !absl::IsPermissionDenied(revoked)) return revoked;
    return result;
  };
  return AskEach<Result>(cache, std::move(batch), std::move(read_both), std::move(revocation));
}

// The same, with UNLINK as the command.
template <class Result, class Read>
CacheCall<Result> Removing(const CachePointer& cache, const Keys& keys, Read read) {
  return Removing<Result>(cache, keys, cache->WithKeys("UNLINK", keys), std::move(read));
}

}  // namespace holdfast::detail

#endif  // HOLDFAST_CACHE_CLAIM_H_
