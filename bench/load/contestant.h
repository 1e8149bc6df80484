// The clients under comparison, which acquire locks and release them at once (see also limit.h).
#ifndef HOLDFAST_BENCH_LOAD_CONTESTANT_H_
#define HOLDFAST_BENCH_LOAD_CONTESTANT_H_

#include <chrono>
#include <memory>
#include <vector>

#include "load/setup.h"

namespace holdfast::bench {

using Clock = std::chrono::steady_clock;
using Durations = std::vector<Clock::duration>;

struct Times {
  Durations acquires;  // From the call to its success, decided by a quorum.
  Durations pairs;     // From the call until a quorum confirms the release that follows at once.

  void Add(Clock::time_point start, Clock::time_point acquired, Clock::time_point released) {
    acquires.push_back(acquired - start);
    pairs.push_back(released - start);
  }
};

// What each pair does. By default, it locks one name exclusively.
struct Operation {
  int names = 1;
  int permits = 0;  // The size of the semaphore from which the pair takes a permit, or 0.
  bool is_reader = false;
  int extensions = 0;  // Between the acquisition and the release.
};

class Contestant {
 public:
  virtual ~Contestant() = default;

  // Does the work before RunPairs that must not be timed.
  virtual void Prepare(int /*in_flight*/) {}

  // Acquires and releases `pairs` times, with `in_flight` callers at the same time.
  virtual void RunPairs(int in_flight, int pairs, Times& times) = 0;

  // Waits until every node has finished, so that leftover work does not slow the next measurement.
  virtual void Drain() = 0;
};

// A contestant that offers more than exclusive locks.
class VersatileContestant : public Contestant {
 public:
  // Applies to all later calls. Permits and readers all use one name.
  virtual void SetOperation(const Operation& operation) = 0;

  // Acquires `count` times, and leaves the locks to expire after 30 s.
  virtual void Occupy(int count) = 0;
};

// The library with callbacks, all on the thread that calls RunPairs.
std::unique_ptr<VersatileContestant> MakeAsync(const Setup& setup);

// The library's blocking API, with a thread for each caller and one client for all.
// kScoped is kOwnName, but leaves the release to the lock's destructor, which does not wait for it.
enum class Calls { kOwnName, kScoped, kOneName, kAtomize, kAtomizeInBackground };
std::unique_ptr<Contestant> MakeBlocking(const Setup& setup, Calls calls);

}  // namespace holdfast::bench

#endif  // HOLDFAST_BENCH_LOAD_CONTESTANT_H_
