// What the operations of a cache have in common.
#ifndef HOLDFAST_CACHE_STATE_H_
#define HOLDFAST_CACHE_STATE_H_

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "base/time.h"
#include "cache/error_listeners.h"
#include "cache/turns.h"
#include "holdfast/batch.h"
#include "holdfast/cache.h"
#include "holdfast/cache_options.h"
#include "holdfast/client.h"
#include "holdfast/command.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/redis.h"
#include "holdfast/reply.h"
#include "net/clock.h"
#include "redis/call.h"
#include "redis/state.h"

namespace holdfast::detail {

// The lock of a computation has this prefix, followed by the value's key.
inline constexpr char kComputeLockPrefix[] = "compute:";

// One computation, owned by the caller that runs it.
struct Flight {
  using Follower = std::function<void(const absl::StatusOr<std::string>&)>;

  const std::string key;
  const core::TimePoint overdue_at;  // From then on, others may compute.
  std::vector<Follower> followers = {};
};

// Thread-safe.
class Flights {
 public:
  // Later callers of the key follow `flight`.
  void Lead(const std::shared_ptr<Flight>& flight);

  // Adds `follower` to the key's flight, and returns its `overdue_at`. If there is no flight to
  // follow, leads with `own`, and returns nullopt.
  std::optional<core::TimePoint> FollowOrLead(const std::shared_ptr<Flight>& own,
                                              Flight::Follower follower);

  // Calls the followers.
  void End(const std::shared_ptr<Flight>& flight, const absl::StatusOr<std::string>& result);

  // Callers that come after a write must not get a value whose computation began before it.
  void Forget(const std::vector<std::string>& keys);
  void ForgetAll();

 private:
  // In a forked child, writes fail after they have called Forget(), and the mutex may be locked.
  const int fork_generation_ = net::ForkGeneration();
  CheckedMutex mutex_;  // Also for the followers of all flights.
  std::map<std::string, std::weak_ptr<Flight>> flights_ ABSL_GUARDED_BY(mutex_);
};

// What a write does to the computations of its keys. See claim.h.
struct Revocation {
  wire::KeyList claims = {};
  std::vector<std::string> flights = {};  // The keys, if the cache has flights.
};

// Shared by all copies of a cache.
struct CacheState {
  const Redis redis;
  const std::optional<Client> locks;
  const CacheOptions options;
  // Null without `compute_when_unavailable`.
  const std::shared_ptr<Flights> flights =
      options.compute_when_unavailable ? std::make_shared<Flights>() : nullptr;
  const std::shared_ptr<ErrorListeners> error_listeners = std::make_shared<ErrorListeners>();
  const std::shared_ptr<Turns> turns = std::make_shared<Turns>();

  const RedisOptions& redis_options() const;

  std::string KeyOf(std::string_view key) const {
    return absl::StrCat(options.prefix, core::ToAbsl(key));
  }

  // Called when a write starts. Returns the claims, which the write has to delete first.
  wire::KeyList Revoke(Revocation revocation) const {
    if (flights) flights->Forget(revocation.flights);
    return std::move(revocation.claims);
  }

  // Returns the command `name` with these keys.
  Command WithKeys(std::string_view name, const Keys& keys) const;

  // Returns the bytes to store for `value`, or an error if they could not be read back. The result
  // refers to `value` or `buffer`. `key` is for the message of an error.
  absl::StatusOr<std::string_view> Encode(std::string_view key, std::string_view value,
                                          std::string& buffer) const;

  // Returns the value in a reply, or nullopt for nil. `key` is for the message of an error.
  absl::StatusOr<std::optional<std::string>> Decode(std::string_view key, const Reply& reply) const;

  // Writes an error that the caller of GetOrCompute does not see to the log of the lock client.
  // `outcome` says what the call does instead.
  void LogHiddenError(std::string_view key, const absl::Status& error,
                      std::string_view outcome) const;
};

using CachePointer = std::shared_ptr<const CacheState>;

// Completes with a result that is known before any command is sent.
template <class Result>
CacheCall<Result> Answered(Result result) {
  return [result = std::move(result)](Completion<Result> done) mutable { done(std::move(result)); };
}

// Sends one command, and completes with what `read` makes of the reply.
template <class Result, class Read>
CacheCall<Result> Ask(CachePointer cache, Command command, Read read, Revocation revocation = {}) {
  return [cache = std::move(cache), command = std::move(command), read = std::move(read),
          revocation = std::move(revocation)](Completion<Result> done) mutable {
    auto on_reply = [read = std::move(read),
                     done = std::move(done)](const absl::StatusOr<Reply>& reply) mutable {
      if (!reply.ok()) return done(reply.status());
      done(read(*reply));
    };
    Execute(cache->redis, std::move(command), std::move(on_reply),
            cache->Revoke(std::move(revocation)));
  };
}

// Sends one command, and completes with its reply as a T.
template <class T>
CacheCall<absl::StatusOr<T>> AskFor(CachePointer cache, Command command,
                                    Revocation revocation = {}) {
  return Ask<absl::StatusOr<T>>(
      std::move(cache), std::move(command), [](const Reply& reply) { return reply.As<T>(); },
      std::move(revocation));
}

// Sends several commands, and completes with what `read` makes of all replies. `revocation` has no
// claim, or one for each command. Each reply has room for so many `values` of the largest size that
// the cache stores.
template <class Result, class Read>
CacheCall<Result> AskEach(CachePointer cache, Batch batch, Read read, Revocation revocation = {},
                          std::size_t values = 1) {
  return [cache = std::move(cache), batch = std::move(batch), read = std::move(read),
          revocation = std::move(revocation), values](Completion<Result> done) mutable {
    auto on_replies = [read = std::move(read), done = std::move(done)](
                          const std::vector<absl::StatusOr<Reply>>& replies) mutable {
      done(read(replies));
    };
    Pipeline(cache->redis, std::move(batch), std::move(on_replies),
             cache->Revoke(std::move(revocation)), values);
  };
}

}  // namespace holdfast::detail

#endif  // HOLDFAST_CACHE_STATE_H_
