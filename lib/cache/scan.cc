// The members of Cache that scan all keys.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "asio/execution/outstanding_work.hpp"
#include "asio/post.hpp"
#include "asio/prefer.hpp"
#include "base/status.h"
#include "base/text.h"
#include "cache/claim.h"
#include "cache/lock_keys.h"
#include "cache/state.h"
#include "holdfast/cache.h"
#include "holdfast/redis.h"

namespace holdfast {
namespace {

constexpr int kLargestPage = 100'000;
// Bounds the scan of a master that never returns the last cursor.
constexpr std::size_t kMostPages = 10'000'000;

// Returns a pattern that matches exactly these bytes.
std::string EscapedPattern(std::string_view bytes) {
  std::string pattern;
  for (const char byte : bytes) {
    if (std::string_view("*?[]\\").contains(byte)) pattern += '\\';
    pattern += byte;
  }
  return pattern;
}

// Visits all keys that match a pattern, page by page, on one master after the other. Keeps itself
// alive until the end.
class ScanWalk : public std::enable_shared_from_this<ScanWalk> {
 public:
  using Next = std::function<void(absl::Status)>;

  // Receives the keys of each page, with their prefix. It calls `next` to go on, or to end the walk
  // with an error. A page may be empty, and several pages may have the same key.
  using OnPage = std::function<void(std::vector<std::string> keys, Next next)>;

  enum class Of { kValues, kClaims };

  ScanWalk(Redis redis, Of of, std::string pattern, int page, OnPage on_page)
      : redis_(std::move(redis)),
        of_(of),
        pattern_(std::move(pattern)),
        page_(page),
        on_page_(std::move(on_page)) {}

  void Start(absl::AnyInvocable<void(absl::Status)> done) {
    done_ = std::move(done);
    redis_.Nodes([self = shared_from_this()](absl::StatusOr<std::vector<RedisNode>> nodes) {
      if (!nodes.ok()) return self->done_(nodes.status());
      for (RedisNode& node : *nodes) {
        if (node.role == RedisNode::Role::kMaster) self->masters_.push_back(std::move(node.client));
      }
      if (self->masters_.empty()) return self->done_(absl::UnavailableError("SCAN: no master"));
      self->Ask("0");
    });
  }

 private:
  void Ask(const std::string& cursor) {
    Command scan("SCAN", cursor, "MATCH", pattern_, "COUNT", page_);
    masters_.back().Execute(std::move(scan),
                            [self = shared_from_this()](const absl::StatusOr<Reply>& reply) {
                              const absl::Status status = self->OnReply(reply);
                              if (!status.ok()) self->done_(status);
                            });
  }

  absl::Status OnReply(const absl::StatusOr<Reply>& reply) {
    if (!reply.ok()) return reply.status();
    ASSIGN_OR_RETURN(auto page, reply->As<std::tuple<std::string, std::vector<std::string>>>());
    if (++pages_ > kMostPages) return absl::ResourceExhaustedError("SCAN does not come to an end");
    auto& [cursor, keys] = page;
    std::erase_if(keys, [this](const std::string& key) {
      return detail::IsClaim(key) != (of_ == Of::kClaims);
    });
    on_page_(std::move(keys),
             [self = shared_from_this(), cursor = cursor](const absl::Status& status) {
               if (!status.ok()) return self->done_(status);
               self->GoOn(cursor);
             });
    return absl::OkStatus();
  }

  void GoOn(const std::string& cursor) {
    if (cursor != "0") return Ask(cursor);
    masters_.pop_back();
    pages_ = 0;
    if (masters_.empty()) return done_(absl::OkStatus());
    Ask("0");
  }

  const Redis redis_;
  const Of of_;
  const std::string pattern_;
  const int page_;
  const OnPage on_page_;
  std::vector<Redis> masters_;  // The masters that are not finished. The last one is visited now.
  std::size_t pages_ = 0;       // Pages of the current master.
  absl::AnyInvocable<void(absl::Status)> done_;
};

absl::Status CheckPage(int page) {
  if (page >= 1 && page <= kLargestPage) return absl::OkStatus();
  return core::InvalidArgument("page must be 1 to 100000");
}

// Returns the COUNT for SCAN. It leaves room in the reply, because the server may return more keys
// than that, and their lengths are unknown.
int PageThatFits(const detail::CacheState& cache, int page) {
  constexpr std::size_t kBytesPerKey = 1024, kElementsPerKey = 4;
  const RedisOptions& limits = cache.redis_options();
  const std::size_t most =
      std::min(limits.max_reply_bytes / kBytesPerKey, limits.max_reply_elements / kElementsPerKey);
  return std::clamp(static_cast<int>(most), 1, page);
}

// Collects keys without duplicates and without their prefix.
class FoundKeys {
 public:
  FoundKeys(std::size_t prefix_size, std::size_t most) : prefix_size_(prefix_size), most_(most) {}

  absl::Status Add(const std::vector<std::string>& keys) {
    for (const std::string& key : keys) {
      if (key.size() < prefix_size_) return absl::InternalError("SCAN: a key without the prefix");
      keys_.insert(key.substr(prefix_size_));
    }
    if (keys_.size() <= most_) return absl::OkStatus();
    return absl::ResourceExhaustedError("SCAN: more than max_keys (" + std::to_string(most_) +
                                        ") keys");
  }
  std::vector<std::string> Take() const { return {keys_.begin(), keys_.end()}; }

 private:
  const std::size_t prefix_size_;
  const std::size_t most_;
  std::set<std::string> keys_;
};

// Removes the keys of a page. Uses the client for the whole cluster, which splits the command by
// slots.
void RemovePage(const Redis& redis, const std::vector<std::string>& keys,
                const std::shared_ptr<std::int64_t>& removed, ScanWalk::Next next) {
  if (keys.empty()) return next(absl::OkStatus());
  redis.Execute(Command("UNLINK").AddAll(keys),
                [removed, next = std::move(next)](const absl::StatusOr<Reply>& reply) {
                  const auto count = reply.ok() ? reply->As<std::int64_t>() : reply.status();
                  if (count.ok()) *removed += *count;
                  next(count.status());
                });
}

void RemoveAllValues(const Redis& redis, const std::string& prefix,
                     const detail::LockKeys& lock_keys, int page,
                     detail::Completion<absl::StatusOr<std::int64_t>> done) {
  if (lock_keys.HaveCachePrefix()) {
    return done(core::InvalidArgument(
        "cannot clear the cache, because the locks on its server have the same prefix, \"" +
        core::Printable(prefix) + "\", and would be removed too: give the cache another prefix"));
  }
  const auto remove = [&](ScanWalk::Of of, const char* pattern,
                          const std::shared_ptr<std::int64_t>& count) {
    auto on_page = [redis, lock_keys, count](std::vector<std::string> keys, ScanWalk::Next next) {
      std::erase_if(keys, [&](const std::string& key) { return lock_keys.Contains(key); });
      RemovePage(redis, keys, count, std::move(next));
    };
    return std::make_shared<ScanWalk>(redis, of, EscapedPattern(prefix) + pattern, page,
                                      std::move(on_page));
  };
  const auto removed = std::make_shared<std::int64_t>(0);
  const auto values = remove(ScanWalk::Of::kValues, "*", removed);
  const auto claims =
      remove(ScanWalk::Of::kClaims, detail::kClaimPattern, std::make_shared<std::int64_t>(0));
  // Claims go first. In a single pass, a computation could store its value behind the cursor while
  // its claim is still ahead of the cursor.
  claims->Start([values, removed, done = std::move(done)](const absl::Status& revoked) mutable {
    if (!revoked.ok()) return done(revoked);
    values->Start([removed, done = std::move(done)](const absl::Status& end) mutable {
      if (!end.ok()) return done(end);
      done(*removed);
    });
  });
}

}  // namespace

Cache::Call<std::vector<std::string>> Cache::MakeScan(std::string_view pattern,
                                                      const ScanOptions& options) const {
  using Result = absl::StatusOr<std::vector<std::string>>;
  if (absl::Status status = CheckPage(options.page); !status.ok()) {
    return detail::Answered<Result>(status);
  }
  const std::string& prefix = state_->options.prefix;
  const auto found = std::make_shared<FoundKeys>(prefix.size(), options.max_keys);
  const auto walk = std::make_shared<ScanWalk>(
      state_->redis, ScanWalk::Of::kValues, EscapedPattern(prefix) + std::string(pattern),
      PageThatFits(*state_, options.page),
      [found](const std::vector<std::string>& keys, const ScanWalk::Next& next) {
        next(found->Add(keys));
      });
  return [walk, found](detail::Completion<Result> done) {
    walk->Start([found, done = std::move(done)](const absl::Status& status) mutable {
      done(status.ok() ? Result(found->Take()) : Result(status));
    });
  };
}

Cache::Call<std::int64_t> Cache::MakeClear(const ClearOptions& options,
                                           bool may_await_lock_client) const {
  using Result = absl::StatusOr<std::int64_t>;
  absl::Status status = CheckPage(options.page);
  if (state_->options.prefix.empty() && !options.whole_database) {
    status = core::InvalidArgument(
        "a cache without a prefix is the whole database: clearing it needs whole_database");
  }
  if (!status.ok()) return detail::Answered<Result>(status);
  return [cache = state_, page = PageThatFits(*state_, options.page),
          may_await_lock_client](detail::Completion<Result> done) {
    if (cache->flights) cache->flights->ForgetAll();
    // The lock client keeps this callback, which therefore must not own that client.
    auto remove = [redis = cache->redis, prefix = cache->options.prefix, page,
                   done = std::move(done)](const detail::LockKeys& lock_keys) mutable {
      // This may be the lock client's thread, but a blocking caller waits in the cache's event
      // loop. That caller may return and end the loop at once, so this thread must not keep
      // `redis`.
      const auto loop =
          asio::prefer(redis.get_executor(), asio::execution::outstanding_work.tracked);
      auto in_loop = [redis = std::move(redis), prefix, lock_keys, page,
                      done = std::move(done)]() mutable {
        RemoveAllValues(redis, prefix, lock_keys, page, std::move(done));
      };
      asio::post(loop, std::move(in_loop));
    };
    detail::FindLockKeys(*cache, may_await_lock_client, std::move(remove));
  };
}

}  // namespace holdfast
