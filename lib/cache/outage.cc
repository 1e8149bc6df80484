#include "cache/outage.h"

#include <algorithm>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <memory>
#include <string_view>
#include <utility>

#include "holdfast/errors.h"
#include "holdfast/redis_errors.h"
#include "net/clock.h"
#include "redis/core/errors.h"
#include "redis/state.h"

namespace holdfast::detail {
namespace {

constexpr core::milliseconds kOutagePoll{20};
// While some nodes of a cluster are away, a command that takes so long is probably for one of them.
constexpr core::milliseconds kPartialOutagePatience{500};

// The last three also fail reads, if these are in a transaction.
constexpr std::string_view kOutageCodes[] = {"BUSY",     "CLUSTERDOWN", "LOADING",    "MASTERDOWN",
                                             "TRYAGAIN", "MISCONF",     "NOREPLICAS", "OOM"};

wire::Outage OutageOf(const CacheState& cache) {
  const RedisState& state = RedisHandle::StateOf(cache.redis);
  // A client that was closed, or made before a fork, has an error to report.
  return state.is_open() && state.CheckProcess().ok() ? state.router().outage()
                                                      : wire::Outage::kNone;
}

class OutageWatch : public std::enable_shared_from_this<OutageWatch> {
 public:
  OutageWatch(CachePointer cache, const asio::any_io_executor& strand,
              std::function<void(bool)> then)
      : cache_(std::move(cache)), timer_(strand), then_(std::move(then)) {}

  void PollLater() {
    timer_.expires_after(kOutagePoll);
    timer_.async_wait([self = shared_from_this()](const asio::error_code&) { self->Poll(); });
  }

  void End(bool answered) {
    if (!then_) return;
    timer_.cancel();
    cache_ = nullptr;
    std::exchange(then_, nullptr)(answered);
  }

 private:
  void Poll() {
    if (!then_) return;
    const wire::Outage outage = OutageOf(*cache_);
    const bool slow = net::Now() >= began_ + kPartialOutagePatience;
    if (outage == wire::Outage::kNone || (outage == wire::Outage::kPartial && !slow)) {
      return PollLater();
    }
    End(false);
  }

  CachePointer cache_;
  const core::TimePoint began_ = net::Now();
  asio::steady_timer timer_;
  std::function<void(bool)> then_;
};

}  // namespace

bool IsOutage(const absl::Status& error) {
  if (GetRedisError(error)) return std::ranges::contains(kOutageCodes, ErrorCodeOf(error));
  return IsUnreachable(error) || (WasNotSent(error) && absl::IsResourceExhausted(error));
}

bool SkipsServer(const CacheState& cache) {
  return cache.options.compute_when_unavailable && OutageOf(cache) == wire::Outage::kTotal;
}

// A node that has failed a try has counted in `node_downs`.
bool AwaitsFirstConnection(const absl::Status& no_quorum, const Stats& stats) {
  const Failure failure = GetFailure(no_quorum).value_or(Failure());
  const auto down = std::ranges::count(failure.votes, Vote::kDown, &NodeVote::vote);
  if (std::cmp_greater(down, stats.node_downs)) return true;
  // Between its handshake and its admission, a node votes as if it were in quarantine.
  return stats.node_downs + stats.node_quarantines == 0 &&
         std::ranges::contains(failure.votes, Vote::kQuarantined, &NodeVote::vote);
}

std::function<void()> UnlessAway(const CachePointer& cache, const asio::any_io_executor& strand,
                                 std::function<void(bool)> then) {
  if (cache->options.compute_when_unavailable) {
    const auto watch = std::make_shared<OutageWatch>(cache, strand, std::move(then));
    watch->PollLater();
    then = [watch](bool answered) { watch->End(answered); };
  }
  return [strand, then = std::move(then)] { asio::post(strand, [then] { then(true); }); };
}

}  // namespace holdfast::detail
