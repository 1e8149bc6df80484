// The computations that are under way in one cache. Callers that cannot get the lock share them.
#ifndef HOLDFAST_CACHE_FLIGHTS_H_
#define HOLDFAST_CACHE_FLIGHTS_H_

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "net/clock.h"

namespace holdfast::detail {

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
  std::mutex mutex_;  // Also for the followers of all flights.
  std::map<std::string, std::weak_ptr<Flight>> flights_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_CACHE_FLIGHTS_H_
