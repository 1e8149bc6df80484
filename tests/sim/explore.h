// Many runs, in several processes.
#ifndef HOLDFAST_TESTS_SIM_EXPLORE_H_
#define HOLDFAST_TESTS_SIM_EXPLORE_H_

#include "families.h"

namespace holdfast::core {

// The exploration ends at the first limit that it reaches.
struct Goal {
  std::uint64_t first_seed = 0;
  std::uint64_t schedules = UINT64_MAX;
  std::chrono::seconds time{1'000'000'000};
  int jobs = 1;
  const Family* family = nullptr;
  // Seeds whose shape fails this predicate are skipped.
  bool (*wants)(const Shape&) = [](const Shape&) { return true; };
};
inline constexpr int kMostJobs = 64;

struct Explored {
  Happenings happenings = {};
  double seconds = 0;
  std::optional<std::uint64_t> bad_seed = {};  // The smallest failing seed that was found.
  bool crashed = false;                        // A run crashed its process.
};

Explored Explore(const Goal& goal);

// A readable summary of many runs.

// Ends in a line with the number of findings.
void Print(const Goal& goal, const Explored& explored);

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_EXPLORE_H_
