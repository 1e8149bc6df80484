// What a chaos run is told on its command line.
#ifndef HOLDFAST_TESTS_CHAOS_RUN_OPTIONS_H_
#define HOLDFAST_TESTS_CHAOS_RUN_OPTIONS_H_

#include "support/standard.h"

namespace holdfast::testing {

struct RunOptions {
  int servers = 0;
  int seconds = 0;
  std::uint64_t seed = 0;  // By default another one in each run.
  bool clock_steps = false;
};

// Parses SERVERS SECONDS [--seed S] [--clock-steps]. Returns nullopt for anything else.
std::optional<RunOptions> ParseRunOptions(int argc, char** argv);

// Whether a run that began at `start` (BootTime) must go on. On a busy machine it goes on after its
// time, for up to two minutes, until `done` is enough for DidEnough().
bool GoesOn(std::int64_t start, int done, int per_minute, const RunOptions& options);

// Whether a run did enough to be meaningful. `done`, the count of `what`, must reach `per_minute`
// per minute even on a slow machine. Prints a message if the count is too low.
bool DidEnough(const char* what, int done, int per_minute, const RunOptions& options);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_RUN_OPTIONS_H_
