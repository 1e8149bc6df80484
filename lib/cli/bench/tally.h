// Turns the events of one benchmark run into its figures. It does no I/O and reads no clock.
#ifndef HOLDFAST_CLI_BENCH_TALLY_H_
#define HOLDFAST_CLI_BENCH_TALLY_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cli/bench/contest.h"
#include "cli/bench/plan.h"
#include "metrics/histogram.h"

namespace holdfast::cli {

// The time between two grants in which some client waited for the servers: for a lock that the
// benchmark did not hold itself, or for the reply to a release.
struct Gap {
  std::chrono::nanoseconds start{};
  std::chrono::nanoseconds length{};
  bool unfinished = false;               // Clients were still waiting when the run ended.
  std::vector<std::string> causes = {};  // Of the errors in it, in the order of their appearance.
};

// A gap of this length is an outage.
inline constexpr std::chrono::milliseconds kShortestOutage{500};

// Whether a run has kept up with its rate.
enum class Pace {
  kNoRate,
  kReached,
  kInterrupted,  // The clients were fast enough, but fell behind in an outage or a stall.
  kUnreachable,  // The clients were too slow even while locks were granted.
};

struct LoadResult {
  std::chrono::nanoseconds took{};
  std::chrono::nanoseconds measured{};  // Without pauses and warm-ups.
  Bursts bursts;
  std::uint64_t acquired = 0;
  double per_second = 0;                 // Not lowered by pauses.
  std::vector<std::uint64_t> by_second;  // What was acquired in each second.
  std::size_t names_used = 0;
  Pace pace = Pace::kNoRate;

  core::Histogram acquire;  // From the call to the lock, or to the end of the run.
  // With a rate, waits count from the time when the call was due, because a client that is held up
  // is late for its next calls too. But a rate that is too high for the hold time, or was chosen
  // for more clients or names, says nothing about the servers if the run cannot reach it.
  bool counts_from_due_time = false;
  bool is_overloaded = false;  // The servers have kept the requested workload from its rate.
  std::chrono::nanoseconds median_call{};  // The median wait without any late start.
  std::uint64_t unfinished_waits = 0;
  bool longest_wait_is_unfinished = false;
  core::Histogram release;
  // From the holder's call of Release to the lock of the next one, if that one was waiting.
  core::Histogram hand_over;
  double fairness = 1;      // Jain's index of what the clients got: 1 is fair, 1/clients is not.
  std::uint64_t again = 0;  // Locks that went to the client that had just released them.

  std::chrono::nanoseconds longest_gap{};
  std::vector<Gap> outages;
  std::map<std::string, std::uint64_t> errors;  // Failed calls, by their kind.
  // Also counts the failed attempts of calls that went on waiting.
  std::map<std::string, std::uint64_t> errors_by_cause;

  // Safety violations. Both counters must stay 0.
  std::uint64_t overlaps = 0;  // As in Contest::Entry.
  std::uint64_t stale_fences = 0;
};

// Each client repeats OnAsk, OnGrant, OnLetGo and OnReleased. A failed call for a lock is retried,
// and remains the same wait. Times count from the start of the run, and never decrease. Events
// after the planned duration are ignored.
class Tally {
 public:
  using Time = std::chrono::nanoseconds;

  // `plan` must outlive the tally.
  Tally(const LoadPlan& plan, const Bursts& bursts);

  void OnAsk(int client, Time now);
  void OnGrant(const Contest::Lease& lease, Time now);
  void OnExtended(int client, Time valid_until, Time now);
  void OnLetGo(int client, Time now);
  void OnReleased(int client, Time now);
  void OnFailedAttempt(const std::string& cause, Time now);
  void OnFailedCall(const std::string& kind, const std::string& cause, Time now);

  std::uint64_t acquired() const { return result_.acquired; }
  Arrivals& arrivals() { return arrivals_; }

  // Ends the run, at its planned duration or earlier. Must be called only once.
  LoadResult Finish(Time now);

 private:
  enum class Step { kIdle, kWaiting, kHolding, kReleasing };

  struct Caller {
    Step step = Step::kIdle;
    Time since{};  // When the step began.
    std::uint64_t calls = 0;
    std::uint64_t grants = 0;
    std::size_t name = 0;
    Contest::Lease lease = {};
    Time last_release{};  // How long it took.
    Time held_up{};       // By that release, in an outage.
    Time cycle_start{};
  };

  struct Name {
    Contest contest;
    int waiters = 0;
    int holders = 0;
    bool used = false;
  };

  struct Waits {
    void Record(Time wait, bool is_unfinished);

    core::Histogram times;
    std::uint64_t unfinished = 0;
    Time longest_unfinished{};
  };

  bool IsWaiting() const { return awaited_names_ > 0 || releases_ > 0; }
  bool AdvanceTo(Time now);
  Caller& Move(int client, Step from, Step to);
  void ChangeName(std::size_t index, int waiters, int holders);
  Time HeldUpByRelease(const Caller& caller) const;
  void RecordWait(int client, bool is_unfinished);
  void CountCycle(Time start, Time end);
  void EndGap();
  void EndSteps();
  bool FallsShortOf(Time time);
  Pace JudgePace();
  void CountNextLateCalls();
  void EndPacedRun();

  const LoadPlan& plan_;
  const Bursts bursts_;
  Arrivals arrivals_;
  std::vector<Caller> callers_;
  std::vector<Name> names_;
  Time now_{};
  Time end_;
  int awaited_names_ = 0;  // They have a waiter that no holder accounts for.
  int releases_ = 0;       // Under way.
  Gap gap_;
  Time last_outage_end_{};
  Time longest_stall_{};  // The longest gap that is no outage.
  Waits from_call_;
  Waits from_due_time_;
  double measured_cycles_ = 0;
  LoadResult result_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_TALLY_H_
