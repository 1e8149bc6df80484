// The simulator of schedulers: the real SchedulerCore and the real scripts, in scenes from a seed.
#ifndef HOLDFAST_TESTS_SIM_JOBS_SCENES_H_
#define HOLDFAST_TESTS_SIM_JOBS_SCENES_H_

#include "support/standard.h"
#include "testing/model/lua_runner.h"

namespace holdfast::core::job_sim {

// A seed's remainder by this number chooses its scene.
inline constexpr std::uint64_t kScenes = 21;
inline constexpr std::uint64_t kRecoveryScenes = 14;

struct Result {
  std::string finding = {};  // Empty if all checks have passed.
  std::uint64_t runs = 0;    // Of jobs.
  std::uint64_t recoveries = 0;
};

// Same seed, same run. Writes what happens to `trace`, if there is one.
Result Play(std::uint64_t seed, LuaRunner& lua, std::FILE* trace = nullptr);
// The same for the scenes whose jobs have `recoveries` (J26).
Result PlayRecovery(std::uint64_t seed, LuaRunner& lua, std::FILE* trace = nullptr);

}  // namespace holdfast::core::job_sim

#endif  // HOLDFAST_TESTS_SIM_JOBS_SCENES_H_
