// Switches on one mutant after the other, and simulates until a checker notices it. The same run
// without the mutant must be good.
//   sim_mutants [--schedules N] [--jobs J] [--keep-seeds] [NAME...]
// All of them, or those named; each for at most N schedules (400000). Those named job_* run in
// the scenes of schedulers, sentinel_* in those of Sentinel groups, and watch_* in those of the
// replica watch. Those named kept_* run with kept locks and takeovers, trusted_* with trusted
// failovers, clock_* with one wrong clock, and shadow_* on servers that evict. Those named
// recovery_* run with callers that recover runs, and scheduled_* with schedulers that do.
// A mutant first gets the seed that killed it before (seeds.txt, which --keep-seeds writes). If
// that makes another run by now, most further runs are set up like it. Their seeds come from
// HOLDFAST_TEST_SEED, or differ each time. Exit 1 if one stays alive.
#include <getopt.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cinttypes>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <map>
#include <new>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <vector>

#include "base/text.h"
#include "core/seed.h"
#include "sim/families.h"
#include "sim/locks/run.h"
#include "sim/mutants.h"

namespace holdfast::core {
namespace {

using mutants::Mutant;

// How one mutant ended.
struct Hunt {
  std::uint64_t schedules = 0;  // The number of schedules tried.
  std::uint64_t seed = 0;       // The seed of the last schedule.
  bool killed = false;
  bool unjust = false;  // The run is bad without the mutant, too.
  char how[120] = {};   // How the mutant was detected.
};

// In memory that all processes see.
struct Board {
  std::atomic<int> next = 0;
  Hunt hunts[600];
};

using Seeds = std::map<std::string, std::uint64_t, std::less<>>;  // By mutant.

Seeds ReadSeeds() {
  Seeds seeds;
  std::ifstream file(HOLDFAST_MUTANT_SEEDS);
  for (std::string name; file >> name;) file >> seeds[name];
  return seeds;
}

struct Settings {
  Seeds seeds = ReadSeeds();
  bool keep_seeds = false;
  std::uint64_t first_seed = static_cast<std::uint64_t>(TestSeed()) << 24;
  std::uint64_t schedules = 400'000;
  int jobs = std::max(1U, std::thread::hardware_concurrency());
  std::vector<const Mutant*> mutants;
};

// Returns the first seed from `seed` on whose run is of the same kind as that of `model`. Its
// servers evict only if that is needed, because evictions hide some faults, and take time.
std::uint64_t NextLike(std::uint64_t model, std::uint64_t seed, bool needs_evictions) {
  const auto kind = [](const Shape& shape) {
    return std::tuple(shape.scene, shape.line, shape.successor, shape.plot, shape.cast, shape.seats,
                      shape.clocks_step, shape.queues, shape.jobs, shape.in_step, shape.stranger,
                      shape.permit_percent, shape.shares(), shape.resizes, shape.handed_over,
                      shape.refusals != 0, shape.loss_before_init, shape.trouble > shape.max_ttl);
  };
  const Shape wanted = ShapeOf(model);
  const auto fits = [&](const Shape& shape) {
    if (kind(shape) != kind(wanted) || shape.evicts() != needs_evictions) return false;
    return !needs_evictions || shape.evictions.policy_changes == wanted.evictions.policy_changes;
  };
  while (!fits(ShapeOf(seed))) ++seed;
  return seed;
}

const Family* FamilyOf(const Mutant& mutant) {
  for (const Family* family : kFamilies) {
    if (mutant.name.starts_with(family->mutants)) return family;
  }
  return nullptr;
}

void HuntFor(const Mutant& mutant, const Settings& settings, Hunt& hunt) {
  mutants::Select(mutant.name);
  LuaRunner lua(&mutants::ScriptOf);
  Happenings happenings;
  const Mistake mistake = MistakeOf(mutant.name);
  const auto known = settings.seeds.find(mutant.name);
  const bool led = known != settings.seeds.end();
  const Family* const family = FamilyOf(mutant);
  const auto simulate = SimulatorOf(family);
  const bool needs_evictions = mutant.name.starts_with("shadow_");
  std::uint64_t next = settings.first_seed;
  while (hunt.schedules < settings.schedules && !hunt.killed) {
    if (led && hunt.schedules % 4 != 0) {
      if (family == nullptr) next = NextLike(known->second, next, needs_evictions);
      while (family != nullptr && next % family->scenes != known->second % family->scenes) ++next;
    }
    while (needs_evictions && !ShapeOf(next).evicts()) ++next;
    hunt.seed = led && hunt.schedules == 0 ? known->second : next++;
    ++hunt.schedules;
    const Outcome outcome =
        simulate({.seed = hunt.seed, .mistake = mistake}, lua, happenings, nullptr);
    hunt.killed = !outcome.good();
    snprintf(hunt.how, sizeof hunt.how, "%s: %s", outcome.checker.c_str(), outcome.text.c_str());
  }
  mutants::Select("");
  hunt.unjust = hunt.killed && !simulate({.seed = hunt.seed}, lua, happenings, nullptr).good();
}

// Takes mutants as long as there are any.
void Work(const Settings& settings, Board& board) {
  const int count = static_cast<int>(settings.mutants.size());
  for (int i; (i = board.next++) < count;) HuntFor(*settings.mutants[i], settings, board.hunts[i]);
}

pid_t StartWorker(const Settings& settings, Board& board) {
  const pid_t child = fork();
  if (child != 0) return child;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  Work(settings, board);
  _exit(0);
}

bool EndedWell(pid_t child) {
  int status = 0;
  return child > 0 && waitpid(child, &status, 0) == child && WIFEXITED(status) &&
         WEXITSTATUS(status) == 0;
}

bool Print(const Mutant& mutant, const Hunt& hunt) {
  const bool good = hunt.killed && !hunt.unjust;
  const char* what = hunt.unjust ? "NOT THE MUTANT'S DOING" : good ? "killed" : "ALIVE";
  printf("%-42.*s %s by schedule %" PRIu64 ", seed %" PRIu64 "  %s\n",
         static_cast<int>(mutant.name.size()), mutant.name.data(), what, hunt.schedules, hunt.seed,
         hunt.how);
  return good;
}

bool KeepSeeds(const Settings& settings, const Board& board) {
  Seeds seeds = ReadSeeds();
  for (std::size_t i = 0; i < settings.mutants.size(); ++i) {
    const Hunt& hunt = board.hunts[i];
    if (hunt.killed && !hunt.unjust) seeds[std::string(settings.mutants[i]->name)] = hunt.seed;
  }
  std::ofstream file(HOLDFAST_MUTANT_SEEDS);
  for (const Mutant& mutant : mutants::All()) {
    const auto seed = seeds.find(mutant.name);
    if (seed != seeds.end()) file << mutant.name << ' ' << seed->second << '\n';
  }
  return file.flush().good();
}

int Run(const Settings& settings) {
  void* memory =
      mmap(nullptr, sizeof(Board), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) return perror("sim_mutants: mmap"), 2;
  Board& board = *new (memory) Board;
  printf("%zu mutants, first seed %" PRIu64 "\n", settings.mutants.size(), settings.first_seed);
  fflush(stdout);  // Otherwise each child would inherit the buffered output.
  std::vector<pid_t> workers;
  for (int i = 0; i < settings.jobs; ++i) workers.push_back(StartWorker(settings, board));
  bool ended = true;
  for (const pid_t worker : workers) ended = EndedWell(worker) && ended;
  int alive = 0;
  std::uint64_t schedules = 0;
  for (std::size_t i = 0; i < settings.mutants.size(); ++i) {
    alive += Print(*settings.mutants[i], board.hunts[i]) ? 0 : 1;
    schedules += board.hunts[i].schedules;
  }
  if (!ended) printf("a process crashed\n");
  printf("%" PRIu64 " schedules; %d mutants alive\n", schedules, alive);
  if (settings.keep_seeds && !KeepSeeds(settings, board)) return perror(HOLDFAST_MUTANT_SEEDS), 2;
  return ended && alive == 0 ? 0 : 1;
}

bool AddMutant(std::string_view name, Settings& settings) {
  const auto all = mutants::All();
  const auto found = std::find_if(all.begin(), all.end(),
                                  [name](const Mutant& mutant) { return mutant.name == name; });
  if (found == all.end()) {
    fprintf(stderr, "no mutant '%s'\n", std::string(name).c_str());
    return false;
  }
  settings.mutants.push_back(&*found);
  return true;
}

bool ReadWords(int argc, char** argv, Settings& settings) {
  static const option kOptions[] = {{"schedules", required_argument, nullptr, 'n'},
                                    {"jobs", required_argument, nullptr, 'j'},
                                    {"keep-seeds", no_argument, nullptr, 'k'},
                                    {nullptr, 0, nullptr, 0}};
  for (int option; (option = getopt_long(argc, argv, "", kOptions, nullptr)) != -1;) {
    if (option == 'k') {
      settings.keep_seeds = true;
      continue;
    }
    const auto number = ParseNumber<std::uint64_t>(optarg == nullptr ? "" : optarg);
    if (!number || *number == 0 || (option == 'j' && *number > 64)) return false;
    if (option == 'n') settings.schedules = *number;
    if (option == 'j') settings.jobs = static_cast<int>(*number);
  }
  for (int i = optind; i < argc; ++i) {
    if (!AddMutant(argv[i], settings)) return false;
  }
  if (!settings.mutants.empty()) return true;
  for (const auto& mutant : mutants::All()) settings.mutants.push_back(&mutant);
  return settings.mutants.size() <= std::size(Board().hunts);
}

}  // namespace
}  // namespace holdfast::core

int main(int argc, char** argv) {
  holdfast::core::Settings settings;
  if (holdfast::core::ReadWords(argc, argv, settings)) return holdfast::core::Run(settings);
  fprintf(stderr, "usage: sim_mutants [--schedules N] [--jobs J] [--keep-seeds] [NAME...]\n");
  return 2;
}
