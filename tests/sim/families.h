// The kinds of runs that have worlds of their own, and so seeds of their own.
#ifndef HOLDFAST_TESTS_SIM_FAMILIES_H_
#define HOLDFAST_TESTS_SIM_FAMILIES_H_

#include "replicas/scenes.h"
#include "sentinel/scenes.h"
#include "sim/locks/run.h"

namespace holdfast::core {

struct Family {
  const char* name;          // For `sim --only`.
  std::string_view mutants;  // The names of its mutants begin with this.
  std::uint64_t scenes;      // A seed's remainder by this number chooses its scene.
  decltype(&Simulate) simulate;
};

inline constexpr Family kSchedulers = {"jobs", "job_", job_sim::kScenes,
                                       &SimulateSchedulers<job_sim::Play>};
inline constexpr Family kSentinelGroups = {"sentinel", "sentinel_", sentinel_sim::kScenes,
                                           &sentinel_sim::Play};
inline constexpr Family kWatchedReplicas = {"replicas", "watch_", replica_sim::kScenes,
                                            &replica_sim::Play};
inline constexpr Family kKeptLocks = {"kept", "kept_", 1, &SimulateKeptLocks};
inline constexpr Family kTrustedFailovers = {"trusted", "trusted_", 1, &SimulateTrustedFailovers};
inline constexpr Family kWrongClocks = {"clocks", "clock_", 1, &SimulateWrongClocks};
inline constexpr Family kRecoveries = {"recovery", "recovery_", kRecoveryShapes,
                                       &SimulateRecoveries};
inline constexpr Family kScheduledRecoveries = {"scheduled-recovery", "scheduled_",
                                                job_sim::kRecoveryScenes,
                                                &SimulateSchedulers<job_sim::PlayRecovery>};
inline constexpr const Family* kFamilies[] = {&kSchedulers, &kSentinelGroups,     &kWatchedReplicas,
                                              &kKeptLocks,  &kTrustedFailovers,   &kWrongClocks,
                                              &kRecoveries, &kScheduledRecoveries};

// Null stands for the ordinary runs, which have no family.
inline auto SimulatorOf(const Family* family) {
  return family == nullptr ? &Simulate : family->simulate;
}

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_FAMILIES_H_
