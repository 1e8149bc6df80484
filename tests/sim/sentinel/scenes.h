// The simulator of Sentinel groups: the real engine, scripts and rules F6 to F8, in scenes from a
// seed.
#ifndef HOLDFAST_TESTS_SIM_SENTINEL_SCENES_H_
#define HOLDFAST_TESTS_SIM_SENTINEL_SCENES_H_

#include <cstdint>
#include <cstdio>

#include "sim/locks/run.h"

namespace holdfast::core::sentinel_sim {

// A seed's remainder by this number chooses its scene.
inline constexpr std::uint64_t kScenes = 20;

// As Simulate. Only the seed of the plan counts.
Outcome Play(const Plan& plan, LuaRunner& lua, Happenings& happenings, std::FILE* trace = nullptr);

}  // namespace holdfast::core::sentinel_sim

#endif  // HOLDFAST_TESTS_SIM_SENTINEL_SCENES_H_
