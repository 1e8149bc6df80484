// The simulator of the replica watch: the real engine, scripts and rules F13 to F19, in scenes from
// a seed.
#ifndef HOLDFAST_TESTS_SIM_REPLICAS_SCENES_H_
#define HOLDFAST_TESTS_SIM_REPLICAS_SCENES_H_

#include <cstdint>
#include <cstdio>

#include "sim/locks/run.h"

namespace holdfast::core::replica_sim {

// A seed's remainder by this number chooses its scene.
inline constexpr std::uint64_t kScenes = 37;

// As Simulate. Only the seed of the plan counts.
Outcome Play(const Plan& plan, LuaRunner& lua, Happenings& happenings, std::FILE* trace = nullptr);

}  // namespace holdfast::core::replica_sim

#endif  // HOLDFAST_TESTS_SIM_REPLICAS_SCENES_H_
