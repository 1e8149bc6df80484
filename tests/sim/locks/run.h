// One run: some clients and nodes, some seconds of trouble, then time to come to rest.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_RUN_H_
#define HOLDFAST_TESTS_SIM_LOCKS_RUN_H_

#include "sim/happenings.h"
#include "sim/jobs/scenes.h"
#include "sim/locks/shape.h"

namespace holdfast::core {

struct Outcome {
  std::string checker = {};  // The checker that failed, and its finding; empty if none failed.
  std::string text = {};
  milliseconds trouble{0};  // The length of the fault phase, up to the finding at most.
  int faults = 0;           // The number of faults in that phase.

  bool good() const { return checker.empty(); }
};

// How the run of this seed is set up.
inline Shape ShapeOf(std::uint64_t seed) {
  Random random(seed);
  return DrawShape(seed, random);
}

// Same plan, same run. Writes what happens to `trace`, if there is one.
Outcome Simulate(const Plan& plan, LuaRunner& lua, Happenings& happenings,
                 std::FILE* trace = nullptr);

// As Simulate, for a run about kept locks and takeovers.
Outcome SimulateKeptLocks(const Plan& plan, LuaRunner& lua, Happenings& happenings,
                          std::FILE* trace = nullptr);

// As Simulate, for a run in which the clients trust failovers.
Outcome SimulateTrustedFailovers(const Plan& plan, LuaRunner& lua, Happenings& happenings,
                                 std::FILE* trace = nullptr);

// As Simulate, for a run in which one clock is hours off, and the nodes lose their tokens.
Outcome SimulateWrongClocks(const Plan& plan, LuaRunner& lua, Happenings& happenings,
                            std::FILE* trace = nullptr);

// As Simulate, for a run in which the callers of a job recover its interrupted runs.
Outcome SimulateRecoveries(const Plan& plan, LuaRunner& lua, Happenings& happenings,
                           std::FILE* trace = nullptr);

// As Simulate, for a scene of schedulers (jobs/scenes.h). Only the seed of the plan counts.
template <auto play>
Outcome SimulateSchedulers(const Plan& plan, LuaRunner& lua, Happenings& happenings,
                           std::FILE* trace = nullptr) {
  const job_sim::Result result = play(plan.seed, lua, trace);
  ++happenings.runs;
  happenings.jobs += result.runs;
  happenings.recoveries += result.recoveries;
  return {result.finding.empty() ? "" : "schedulers", result.finding};
}

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_RUN_H_
