// What the clients of one benchmark run do, and when. All times count from the start of the run.
#ifndef HOLDFAST_CLI_BENCH_PLAN_H_
#define HOLDFAST_CLI_BENCH_PLAN_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "cli/common/sharing.h"

namespace holdfast::cli {

// A client is one caller, which acquires a lock, holds it, releases it, and begins again.
struct LoadPlan {
  int clients = 1;
  int connections = 1;  // The number of library clients, which the callers share.
  int threads = 1;      // Each connection runs on one of them.
  std::vector<std::string> names = {};
  std::chrono::milliseconds duration{};
  std::chrono::milliseconds ttl{};
  bool may_extend = true;  // Otherwise a hold that outlasts the TTL loses its lock.
  std::chrono::milliseconds hold{};
  // How many locks all clients together take in a second. If it is 0, each client takes the next
  // one at once.
  double rate = 0;
  bool has_random_arrivals = false;  // See Arrivals.
  // Whether this run has the clients and names for which the user has chosen that rate.
  bool is_requested_workload = false;
  bool in_bursts = false;  // See Bursts.
  Sharing sharing = {};
  bool with_writer = false;  // The first client takes the lock exclusively all the same.

  int HoldersPerName() const;
  // How many clients can hold a lock at the same time.
  int MostHolders() const;
  // Whether some clients have to wait for others if all of them call at once.
  bool IsContended() const { return MostHolders() < clients; }
  // Whether two clients ever ask for the same name.
  bool SharesNames() const;
  // Whether a client can find its lock taken, even if only by chance.
  bool MayWait() const;
  // The rate that the hold time allows. It is infinite without a hold time.
  double MostPerSecond() const;
  // Whether the clients could overload a server if they neither paused nor had a rate.
  bool IsHeavy() const;

  // Returns the index of the name for a client's call, of which the first has the number 0. With
  // random arrivals, that is any name. Otherwise clients share names only if there are too few.
  std::size_t NameOf(int client, std::uint64_t call) const;
};

// When the calls of a run with a rate are due. The first is due at once, and the clients take the
// calls in turn. The gaps between calls are either equal, or exponentially distributed, as those of
// independent callers are. Every run has the same random gaps, so that results can be compared.
class Arrivals {
 public:
  using Time = std::chrono::nanoseconds;

  explicit Arrivals(const LoadPlan& plan);

  // Returns when a client's call is due, of which the first has the number 0. Requires a rate.
  Time DueAt(int client, std::uint64_t call);
  // Returns when the call is due that has so many earlier ones, among those of all clients.
  Time DueAfter(double earlier_calls);

 private:
  double RandomGapsBefore(std::uint64_t index);

  const int clients_;
  const double rate_;
  const bool is_random_;
  // The sums of the gaps before every few calls. Storing each time would take too much memory.
  std::vector<double> checkpoints_ = {0};
};

// To leave the servers to their other users, the clients of a heavy run work together for a tenth
// of the time, and pause for the rest. The start of each burst is a warm-up that is not measured:
// queues are still empty then, and all clients call at the same moment.
class Bursts {
 public:
  using Time = std::chrono::nanoseconds;

  // For a run that never pauses, and is measured from its start.
  Bursts() = default;
  // `cycle` is how long it takes MostHolders() clients to acquire and release a lock together.
  Bursts(const LoadPlan& plan, Time cycle);

  Time length() const { return length_; }
  // From the start of one burst to the next: half a second or whole seconds. 0 without bursts.
  Time period() const;

  // Returns `time`, or the start of the next burst if `time` is in a pause.
  Time NextTurn(Time time) const;
  // Returns how much of the time up to `time` is neither a pause nor a warm-up.
  Time MeasuredUntil(Time time) const;
  // Whether a wait that has lasted for `wait` at `time` lies within one warm-up.
  bool IsWarmUp(Time wait, Time time) const;

 private:
  Time length_{};
  Time warm_up_{};
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_PLAN_H_
