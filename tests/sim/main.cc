// The simulator: the lock protocol itself (lib/lock/core) and its scripts, by
// many clients on many nodes, in virtual time, with all that can go wrong; each run from a seed.
//
//   sim [--schedules N] [--minutes T] [--jobs J] [--first-seed S]
//       [--only shares|queues|line|masters|repairs|refusals|setup|evictions]
//       [--only jobs|sentinel|replicas|kept|trusted|clocks|recovery|scheduled-recovery]
//     explores: runs from the first seed on (default: HOLDFAST_TEST_SEED, or one that differs each
//     time). The first that shows something wrong is made smaller, and printed as a command.
//     --only skips the seeds without readers or permits, without queues, without a waiting line,
//     without masters that fail over, without a scene of repairs, without refused commands, without
//     init, maintenance and differing addresses, or without servers that evict. Skipped seeds do
//     not count towards N.
//     --only jobs simulates schedulers instead, --only sentinel a Sentinel group, --only replicas
//     the replica watch, --only kept kept locks and takeovers, --only trusted clients that trust
//     failovers, and --only clocks the loss of tokens while one clock is wrong. --only recovery
//     simulates callers that recover interrupted runs, and --only scheduled-recovery schedulers.
//   sim --seed S [--length MS] [--without N,...] [--quick-network]
//   sim --only jobs|sentinel|replicas|kept|trusted|clocks|recovery|scheduled-recovery --seed S
//     repeats one run, and tells what happens in it.
//   sim --digest N [--first-seed S]
//     prints a hash of all requests and results for each of N runs (default: from seed 1), and last
//     one of all runs. Compare the output before and after a refactoring.
//
// The exit status is 0 for no finding, 1 for a finding, and 2 for a usage error.
#include <getopt.h>

#include "base/text.h"
#include "core/seed.h"
#include "explore.h"
#include "sim/locks/digest.h"
#include "sim/locks/shrink.h"

namespace holdfast::core {
namespace {

int Usage() {
  fprintf(stderr,
          "usage: sim [--schedules N] [--minutes T] [--jobs J] [--first-seed S]\n"
          "           [--only shares|queues|line|masters|repairs|refusals|setup|evictions]\n"
          "           [--only FAMILY]\n"
          "       sim --seed S [--length MS] [--without N,...] [--quick-network]\n"
          "       sim --only FAMILY --seed S\n"
          "       sim --digest N [--first-seed S]\n"
          "FAMILY: jobs|sentinel|replicas|kept|trusted|clocks|recovery|scheduled-recovery\n");
  return 2;
}

struct CommandLine {
  Plan plan;
  Goal goal;
  bool one = false;            // Repeat a single run.
  bool bounded = false;        // By a number, or a time.
  std::uint64_t digested = 0;  // The number of runs of --digest.
  std::uint64_t first_digested = 1;
};

template <class Integer>
bool Read(const char* text, Integer least, Integer most, Integer& into) {
  const auto number = ParseNumber<Integer>(text);
  if (!number || *number < least || *number > most) return false;
  into = *number;
  return true;
}

bool ReadOnly(std::string_view kind, Goal& goal) {
  for (const Family* family : kFamilies) {
    if (kind != family->name) continue;
    goal.family = family;
    return true;
  }
  if (kind == "shares") {
    goal.wants = [](const Shape& shape) { return shape.shares(); };
    return true;
  }
  if (kind == "queues") {
    goal.wants = [](const Shape& shape) { return shape.queues; };
    return true;
  }
  if (kind == "masters") {
    goal.wants = [](const Shape& shape) { return shape.scene == Scene::kMastersFailOver; };
    return true;
  }
  if (kind == "repairs") {
    goal.wants = [](const Shape& shape) {
      return shape.scene == Scene::kRepairs || shape.scene == Scene::kLongHolds;
    };
    return true;
  }
  if (kind == "refusals") {
    goal.wants = [](const Shape& shape) {
      return shape.scene == Scene::kRefusals || shape.refusals != 0;
    };
    return true;
  }
  if (kind == "evictions") {
    goal.wants = [](const Shape& shape) { return shape.evicts(); };
    return true;
  }
  if (kind == "setup") {
    goal.wants = [](const Shape& shape) {
      return shape.scene == Scene::kInit || shape.scene == Scene::kOwnAddresses ||
             shape.has_maintenance();
    };
    return true;
  }
  goal.wants = [](const Shape& shape) { return shape.scene == Scene::kWaitingLine; };
  return kind == "line";
}

bool ReadOption(int option, CommandLine& words) {
  int number = 0;
  switch (option) {
    case 's':
      words.one = true;
      return Read<std::uint64_t>(optarg, 0, UINT64_MAX, words.plan.seed);
    case 'l':
      if (!Read(optarg, 0, 1'000'000, number)) return false;
      words.plan.length = milliseconds(number);
      return true;
    case 'w':
      return ReadNumbers(optarg, words.plan.without);
    case 'q':
      words.plan.quick_network = true;
      return true;
    case 'n':
      words.bounded = true;
      return Read<std::uint64_t>(optarg, 1, UINT64_MAX, words.goal.schedules);
    case 'm':
      if (!Read(optarg, 1, 100'000, number)) return false;
      words.goal.time = std::chrono::minutes(number);
      words.bounded = true;
      return true;
    case 'j':
      return Read(optarg, 1, kMostJobs, words.goal.jobs);
    case 'o':
      return ReadOnly(optarg, words.goal);
    case 'f':
      return Read<std::uint64_t>(optarg, 0, UINT64_MAX, words.goal.first_seed) &&
             Read<std::uint64_t>(optarg, 0, UINT64_MAX, words.first_digested);
    case 'd':
      return Read<std::uint64_t>(optarg, 1, UINT64_MAX, words.digested);
    default:
      return false;
  }
}

bool ReadWords(int argc, char** argv, CommandLine& words) {
  static const option kOptions[] = {{"seed", required_argument, nullptr, 's'},
                                    {"length", required_argument, nullptr, 'l'},
                                    {"without", required_argument, nullptr, 'w'},
                                    {"quick-network", no_argument, nullptr, 'q'},
                                    {"schedules", required_argument, nullptr, 'n'},
                                    {"minutes", required_argument, nullptr, 'm'},
                                    {"jobs", required_argument, nullptr, 'j'},
                                    {"first-seed", required_argument, nullptr, 'f'},
                                    {"only", required_argument, nullptr, 'o'},
                                    {"digest", required_argument, nullptr, 'd'},
                                    {nullptr, 0, nullptr, 0}};
  words.goal.first_seed = static_cast<std::uint64_t>(TestSeed()) << 24;
  words.goal.jobs = std::max(1, std::min<int>(std::thread::hardware_concurrency(), kMostJobs));
  for (int option; (option = getopt_long(argc, argv, "", kOptions, nullptr)) != -1;) {
    if (!ReadOption(option, words)) return false;
  }
  if (!words.bounded) words.goal.time = std::chrono::minutes(1);
  return optind == argc;
}

void Print(const Outcome& outcome) {
  if (outcome.good()) return printf("nothing found\n"), void();
  printf("FOUND by %s: %s\n", outcome.checker.c_str(), outcome.text.c_str());
}

int Repeat(const Plan& plan, const Goal& goal, std::FILE* trace) {
  LuaRunner lua;
  Happenings happenings;
  const auto simulate = SimulatorOf(goal.family);
  const Outcome outcome = simulate(plan, lua, happenings, trace);
  Print(outcome);
  return outcome.good() ? 0 : 1;
}

int PrintDigests(std::uint64_t first_seed, std::uint64_t runs) {
  LuaRunner lua;
  Happenings happenings;
  Digest all;
  bool good = true;
  for (std::uint64_t seed = first_seed; seed - first_seed < runs; ++seed) {
    Digest digest;
    const Outcome outcome = Simulate({.seed = seed, .digest = &digest}, lua, happenings);
    printf("seed %" PRIu64 " %016" PRIx64 "\n", seed, digest.value());
    if (!outcome.good()) Print(outcome);
    good = good && outcome.good();
    all.Add(digest.value());
  }
  printf("digest %016" PRIx64 "\n", all.value());
  return good ? 0 : 1;
}

void PrintSmallest(std::uint64_t seed) {
  LuaRunner lua;
  Happenings happenings;
  Print(Simulate({.seed = seed}, lua, happenings));
  const Plan smallest =
      Shrink({.seed = seed}, [&](const Plan& plan) { return Simulate(plan, lua, happenings); });
  printf("seed %llu; made smaller:\n  sim %s\n", static_cast<unsigned long long>(seed),
         OptionsOf(smallest).c_str());
  Print(Simulate(smallest, lua, happenings));
}

int ExploreAll(const Goal& goal) {
  const Explored explored = Explore(goal);
  if (explored.bad_seed && goal.family != nullptr) {
    printf("a run failed:\n  sim --only %s --seed %" PRIu64 "\n", goal.family->name,
           *explored.bad_seed);
    if (!explored.crashed) Repeat({.seed = *explored.bad_seed}, goal, nullptr);
  } else if (explored.crashed) {
    printf("a process crashed; its run:\n  sim --seed %llu\n",
           static_cast<unsigned long long>(*explored.bad_seed));
  } else if (explored.bad_seed) {
    PrintSmallest(*explored.bad_seed);
  }
  Print(goal, explored);
  return explored.bad_seed ? 1 : 0;
}

}  // namespace
}  // namespace holdfast::core

int main(int argc, char** argv) {
  holdfast::core::CommandLine words;
  if (!holdfast::core::ReadWords(argc, argv, words)) return holdfast::core::Usage();
  if (words.digested > 0) return holdfast::core::PrintDigests(words.first_digested, words.digested);
  if (words.one) return holdfast::core::Repeat(words.plan, words.goal, stdout);
  return holdfast::core::ExploreAll(words.goal);
}
