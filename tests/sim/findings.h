// What a run showed to be wrong.
#ifndef HOLDFAST_TESTS_SIM_FINDINGS_H_
#define HOLDFAST_TESTS_SIM_FINDINGS_H_

#include "world.h"

namespace holdfast::core {

enum class Checker {
  kExclusion,     // Conflicting holders never believe that they hold a lock at the same time.
  kTokens,        // Fencing tokens are unique, and grow from holder to holder.
  kStore,         // A store that checks tokens never goes back, and loses no update.
  kHistory,       // The history is linearizable.
  kLiveness,      // Calls end in time, losses are reported, and free locks can be acquired.
  kNothingLeft,   // No key outlives its purpose, and the client leaks nothing.
  kHeldOnQuorum,  // A quorum of nodes protects every lock that a client believes it holds.
  kProtocol,      // No node sees a violation of the protocol.
  kFirings,       // A job runs once for each instant.
  kPermits,       // There are no more permits than the nodes were told.
  kTurns,         // Without faults, waiting callers are served in order and without delay.
  kRepairs,       // A lock outlasts rolling restarts, but neither a break nor its release.
  kShadows,       // Shadows match their keys, and an evicted lock is still held.
  kKept,          // A kept lock lasts until its kept time, and not much longer.
  kAssertions,    // The invariants of the engine hold, if its assertions are on.
};

constexpr std::string_view NameOf(Checker checker) {
  constexpr std::string_view kNames[] = {"exclusion", "tokens",       "store",          "history",
                                         "liveness",  "nothing left", "held on quorum", "protocol",
                                         "firings",   "permits",      "turns",          "repairs",
                                         "shadows",   "kept",         "assertions"};
  return kNames[static_cast<int>(checker)];
}

// The first finding ends the run, because later findings may be its consequences.
class Findings {
 public:
  explicit Findings(World& world) : world_(world) {}

  void Add(Checker checker, std::string text) {
    if (!empty()) return;
    checker_ = checker;
    text_ = std::move(text);
    when_ = world_.now();
    world_.Stop();
  }
  void Expect(bool good, Checker checker, const char* otherwise) {
    if (!good) Add(checker, otherwise);
  }

  bool empty() const { return text_.empty(); }
  // These accessors describe the first finding.
  Checker checker() const { return checker_; }
  const std::string& text() const { return text_; }
  TimePoint when() const { return when_; }

 private:
  World& world_;
  Checker checker_ = Checker::kProtocol;
  std::string text_;
  TimePoint when_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_FINDINGS_H_
