// What all parts of an engine share: options, timers, counters, random numbers, the wall clock and
// the proposals of fencing tokens.
#ifndef HOLDFAST_LOCK_CORE_NODES_CONTEXT_H_
#define HOLDFAST_LOCK_CORE_NODES_CONTEXT_H_

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "base/environment.h"
#include "base/time.h"
#include "base/timer_heap.h"
#include "holdfast/observer.h"
#include "holdfast/options.h"
#include "holdfast/stats.h"
#include "lock/core/admission/guard_state.h"
#include "lock/core/admission/quorum.h"
#include "lock/core/nodes/fence_proposer.h"

namespace holdfast::core {

class LabelTable;

// The settings of an Engine, which runs the lock protocol on one set of nodes.
struct EngineOptions {
  AdmissionOptions admission;  // Also has the nodes' names and the quorum.
  std::string key_prefix;
  std::string owner;           // The text that others see as the holder of this client's locks.
  double drift_factor = 0.01;  // The fraction of a TTL that is set aside for clock drift.
  milliseconds connect_timeout{5'000};
  milliseconds command_timeout{2'000};
  bool fencing = true;  // Whether locks get fencing tokens.
  // Whether a lock's queue pauses at times, so that clients that only poll can get the lock.
  PauseForPollers pause_for_pollers = PauseForPollers::kAuto;
  Observer* observer = nullptr;
  // Set for the default log, which ignores the events of healthy calls and returns at once.
  bool reports_only_problems = false;
  // The labels under which statistics group locks. All engines of a client share this table. If
  // null, the engine makes its own.
  std::shared_ptr<LabelTable> labels = {};
  // If null, the scripts on a server that evicts keys hash all keys themselves, which is slower.
  Sha1Function sha1 = nullptr;

  // Returns the observer for the events that every call has, or null.
  Observer* call_observer() const { return reports_only_problems ? nullptr : observer; }
};

// The kinds of timers. Engine::OnTimer() passes each kind to the part of the engine that sets it.
enum class Timer {
  kStartupGate,       // A new client stops waiting for its first connections.
  kAdmission,         // A node is due for a check of its right to vote.
  kRound,             // A request to several nodes times out, or is due to be repeated.
  kLeaseLoss,         // A held lock that was not extended in time counts as lost.
  kAutoExtend,        // A held lock is due for its automatic extension.
  kQueuePresence,     // The client confirms to the nodes that it still waits in their queues.
  kAcquisition,       // An acquire call makes its next attempt, or reaches its deadline.
  kResendToNode,      // A request that a node has answered with an error is sent again.
  kReconnectTimeout,  // Calls stop waiting for a node to reconnect.
  kTakeoverRetry      // Some calls of Engine::TakeOver() are due for their next attempt.
};
inline constexpr std::uint32_t kTimerKindCount = 10;

// The state that all parts of one lock engine share.
struct Context {
  // Returns a timer's ID in `timers`. `number` identifies the request, held lock, acquire call or
  // node that the timer is for.
  template <class Number>
  static std::uint32_t TimerId(Timer kind, Number number) {
    return static_cast<std::uint32_t>(number) * kTimerKindCount + static_cast<std::uint32_t>(kind);
  }
  template <class Number>
  void SetTimer(Timer kind, Number number, TimePoint when) {
    timers.Set(TimerId(kind, number), when);
  }
  template <class Number>
  void ClearTimer(Timer kind, Number number) {
    timers.Clear(TimerId(kind, number));
  }

  int node_count() const { return node_count_; }
  NodeSet all_nodes() const { return NodeSet::First(node_count()); }
  int quorum() const { return options.admission.quorum; }
  // The deadline of a request that starts at `now`.
  TimePoint Deadline(TimePoint now) const { return now + options.command_timeout; }

  // How long calls wait for a connection. The rest of their time is for the request.
  milliseconds max_connect_wait() const {
    return std::min(options.connect_timeout, options.command_timeout * 3 / 4);
  }

  std::uint64_t Random() {
    std::uint64_t value = 0;
    randomness.Fill(std::as_writable_bytes(std::span(&value, 1)));
    return value;
  }
  // Returns a random time from 0 to just below `bound`, which must be positive.
  nanoseconds RandomTime(nanoseconds bound) {
    return nanoseconds(Random() % static_cast<std::uint64_t>(bound.count()));
  }

  const EngineOptions options;
  Randomness& randomness;
  WallClock& wall_clock;
  FenceProposer fences{options.fencing, wall_clock};
  const int node_count_ = static_cast<int>(options.admission.nodes.size());
  TimerHeap timers = {};
  Stats counters = {};  // The statistics, except for latencies and those about nodes.
  // How many acquisitions, extensions and releases have ended.
  std::uint64_t completed_operations = 0;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_CONTEXT_H_
