// Event counts over many runs, which show whether the runs exercised anything.
#ifndef HOLDFAST_TESTS_SIM_HAPPENINGS_H_
#define HOLDFAST_TESTS_SIM_HAPPENINGS_H_

#include "base/time.h"
#include "support/standard.h"

namespace holdfast::core {

// What can go wrong in a run, and how often it did.

enum class Fault {
  kSlowMessage,
  kFailedConnect,
  kBrokenConnection,
  kBlockedConnection,
  kRepeatedRequest,
  kSleepingClient,
  kSteppedWallClock,
  kForgottenScripts,
  kDeadClient,
  kSteppedNodeClock,
  kDeletedLock,
  kRestart,
  kRestartWithLoss,
  kFlush,
  kCutOffNode,
  kReplica,
  kMovedSlot,
  kMovedName,
  kFailOver,
  kFallBack,
  kErrors,
  kRefusal,
  kPowerCut,
  kReconfiguration,
  kEvictedKey,
  kEvictedGuard,
  kNewPolicy,
  kResetStatistics,
  kOtherLibrary,
};
inline constexpr int kFaults = 29;

constexpr std::string_view NameOf(Fault fault) {
  constexpr std::string_view kNames[kFaults] = {"slow message",
                                                "failed connect",
                                                "broken connection",
                                                "blocked connection",
                                                "repeated request",
                                                "sleeping client",
                                                "stepped wall clock",
                                                "forgotten scripts",
                                                "dead client",
                                                "stepped node clock",
                                                "deleted lock",
                                                "restart",
                                                "restart with loss",
                                                "flush",
                                                "cut-off node",
                                                "node made a replica",
                                                "moved slot",
                                                "moved name",
                                                "fail-over",
                                                "fail-over and back",
                                                "node that answers errors",
                                                "node that refuses commands",
                                                "power cut",
                                                "reconfiguration",
                                                "evicted key",
                                                "evicted guard",
                                                "new eviction policy",
                                                "reset statistics",
                                                "lock of another library"};
  return kNames[static_cast<int>(fault)];
}

class FaultCounts {
 public:
  std::uint64_t& operator[](Fault fault) { return counts_[static_cast<int>(fault)]; }
  std::uint64_t operator[](Fault fault) const { return counts_[static_cast<int>(fault)]; }
  void Add(const FaultCounts& other) {
    for (int i = 0; i < kFaults; ++i) counts_[i] += other.counts_[i];
  }

 private:
  std::array<std::uint64_t, kFaults> counts_ = {};
};

// The struct holds only plain numbers, because it lives in shared memory.
struct Happenings {
  std::uint64_t runs = 0;
  std::uint64_t acquired = 0;
  std::uint64_t several = 0;  // Acquisitions of several names at once.
  std::uint64_t refused = 0;
  std::uint64_t extended = 0;
  std::uint64_t kept = 0;    // Extended automatically.
  std::uint64_t joined = 0;  // Requests joined to the previous request to the same node.
  std::uint64_t finalised = 0;
  std::uint64_t not_finalised = 0;
  std::uint64_t lost = 0;
  std::uint64_t released = 0;
  std::uint64_t compared = 0;  // Tokens that had to exceed earlier tokens.
  std::uint64_t unknown = 0;   // Tokens that the nodes could forget.
  std::uint64_t histories_lost = 0;
  std::uint64_t histories = 0;        // Histories checked for linearizability.
  std::uint64_t writes = 0;           // Writes that the store accepted.
  std::uint64_t late_writes = 0;      // Writes that the store refused.
  std::uint64_t judged_on_nodes = 0;  // Beliefs checked against the nodes' data.
  std::uint64_t jobs = 0;             // Job runs.
  std::uint64_t recoveries = 0;       // Further starts of an interrupted run.
  std::uint64_t notices = 0;          // Notices of a turn in a queue.
  std::uint64_t readers = 0;
  std::uint64_t permits = 0;
  std::uint64_t downgraded = 0;
  std::uint64_t resized = 0;
  std::uint64_t passed_on = 0;  // Locks handed over by token.
  std::uint64_t turns = 0;      // Turns whose order and timing were checked.
  std::uint64_t repaired = 0;
  std::uint64_t repairs_refused = 0;
  std::uint64_t rolled = 0;    // Nodes replaced in rolling restarts.
  std::uint64_t broken = 0;    // Breaks that reached all nodes.
  std::uint64_t kept_for = 0;  // Acquisitions with keep_for.
  std::uint64_t finished = 0;
  std::uint64_t taken_over = 0;
  std::uint64_t not_taken_over = 0;
  nanoseconds held{0};
  FaultCounts faults = {};

  // How often a node lost data.
  std::uint64_t forgot() const {
    return faults[Fault::kRestartWithLoss] + faults[Fault::kFlush] + faults[Fault::kFailOver];
  }

  void Add(const Happenings& other);
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_HAPPENINGS_H_
