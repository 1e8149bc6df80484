#include "explore.h"

#include <sys/prctl.h>

namespace holdfast::core {
namespace {

using Clock = std::chrono::steady_clock;

// What one process has done.
struct Job {
  Happenings happenings = {};
  std::uint64_t seed = 0;  // The current seed.
  bool bad = false;        // The current seed's run failed.
};

// Lives in memory that all the processes share.
struct Board {
  std::atomic<bool> over = false;
  std::array<Job, kMostJobs> jobs = {};
};

Board* NewBoard() {
  void* memory =
      mmap(nullptr, sizeof(Board), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) {
    perror("sim: mmap");
    exit(2);
  }
  return new (memory) Board;
}

void PrintProgress(const Board& board, int jobs, double seconds) {
  std::uint64_t runs = 0;
  for (int i = 0; i < jobs; ++i) runs += board.jobs[i].happenings.runs;
  fprintf(stderr, "%8.0f s  %llu schedules\n", seconds, static_cast<unsigned long long>(runs));
}

void Work(const Goal& goal, int number, Board& board, Clock::time_point start) {
  constexpr std::chrono::seconds kProgress{30};
  LuaRunner lua;
  Job& job = board.jobs[number];
  auto next_progress = start + kProgress;
  std::uint64_t schedule = number;  // The processes take turns at the schedules, and at the seeds.
  for (std::uint64_t i = number; schedule < goal.schedules && !board.over; i += goal.jobs) {
    const Clock::time_point now = Clock::now();
    if (now >= start + goal.time) return;
    if (number == 0 && now >= next_progress) {
      PrintProgress(board, goal.jobs, std::chrono::duration<double>(now - start).count());
      next_progress += kProgress;
    }
    job.seed = goal.first_seed + i;
    if (!goal.wants(ShapeOf(job.seed))) continue;
    schedule += goal.jobs;
    const auto simulate = SimulatorOf(goal.family);
    job.bad = !simulate({.seed = job.seed}, lua, job.happenings, nullptr).good();
    if (job.bad) board.over = true;
  }
}

pid_t Start(const Goal& goal, int number, Board& board, Clock::time_point start) {
  const pid_t parent = getpid();
  const pid_t child = fork();
  if (child < 0) {
    perror("sim: fork");
    exit(2);
  }
  if (child > 0) return child;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(1);
  Work(goal, number, board, start);
  _exit(0);
}

bool EndedWell(pid_t child) {
  int status = 0;
  while (waitpid(child, &status, 0) < 0) {
  }
  return WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

void PrintFaults(const FaultCounts& faults) {
  printf("faults:");
  for (int i = 0; i < kFaults; ++i) {
    const Fault fault = static_cast<Fault>(i);
    printf("%s %" PRIu64 " x %s", i == 0 ? "" : ",", faults[fault],
           std::string(NameOf(fault)).c_str());
  }
  printf("\n");
}

}  // namespace

Explored Explore(const Goal& goal) {
  Board* board = NewBoard();
  const Clock::time_point start = Clock::now();
  fflush(nullptr);  // Otherwise each child would inherit the buffered output.
  std::vector<pid_t> children;
  for (int i = 0; i < goal.jobs; ++i) children.push_back(Start(goal, i, *board, start));
  Explored explored;
  for (int i = 0; i < goal.jobs; ++i) {
    const bool crashed = !EndedWell(children[i]);
    const Job& job = board->jobs[i];
    explored.happenings.Add(job.happenings);
    explored.crashed = explored.crashed || crashed;
    if (!job.bad && !crashed) continue;
    explored.bad_seed = std::min(explored.bad_seed.value_or(job.seed), job.seed);
    board->over = true;
  }
  explored.seconds = std::chrono::duration<double>(Clock::now() - start).count();
  munmap(board, sizeof(Board));
  return explored;
}

void Print(const Goal& goal, const Explored& explored) {
  const Happenings& seen = explored.happenings;
  printf("%" PRIu64 " schedules in %.0f s by %d processes: %.0f a second; first seed %" PRIu64 "\n",
         seen.runs, explored.seconds, goal.jobs, static_cast<double>(seen.runs) / explored.seconds,
         goal.first_seed);
  if (goal.family == &kSentinelGroups || goal.family == &kWatchedReplicas) {
    printf("locks: %" PRIu64 " acquired; %" PRIu64 " fail-overs\n%d findings\n", seen.acquired,
           seen.faults[Fault::kFailOver], explored.bad_seed ? 1 : 0);
    return;
  }
  if (goal.family == &kKeptLocks) {
    printf("locks: %" PRIu64 " acquired, %" PRIu64 " kept, %" PRIu64 " finished, %" PRIu64
           " lost; takeovers: %" PRIu64 " made, %" PRIu64 " refused\n",
           seen.acquired, seen.kept_for, seen.finished, seen.lost, seen.taken_over,
           seen.not_taken_over);
    PrintFaults(seen.faults);
    printf("%d findings\n", explored.bad_seed ? 1 : 0);
    return;
  }
  if (goal.family == &kRecoveries || goal.family == &kScheduledRecoveries) {
    printf("jobs: %" PRIu64 " runs, %" PRIu64 " recoveries\n%d findings\n", seen.jobs,
           seen.recoveries, explored.bad_seed ? 1 : 0);
    return;
  }
  if (goal.family == &kSchedulers) {
    printf("jobs: %" PRIu64 " runs\n%d findings\n", seen.jobs, explored.bad_seed ? 1 : 0);
    return;
  }
  printf("locks: %" PRIu64 " acquired, %" PRIu64 " refused, %" PRIu64
         " extended by call and %" PRIu64 " automatically, %" PRIu64 " lost, %" PRIu64
         " released; held for %.1f hours\n",
         seen.acquired, seen.refused, seen.extended, seen.kept, seen.lost, seen.released,
         static_cast<double>(seen.held.count()) / 3.6e12);
  printf("tokens: %" PRIu64 " compared, %" PRIu64 " that nodes could forget; finalised %" PRIu64
         " times, in vain %" PRIu64 " times\n",
         seen.compared, seen.unknown, seen.finalised, seen.not_finalised);
  printf("requests: %" PRIu64 " joined with the one before\n", seen.joined);
  printf("checks: %" PRIu64 " histories searched, %" PRIu64 " beliefs judged on the nodes, %" PRIu64
         " writes to the store let in and %" PRIu64 " refused\n",
         seen.histories, seen.judged_on_nodes, seen.writes, seen.late_writes);
  printf("jobs: %" PRIu64 " ran for their instants; queues: %" PRIu64 " turns were told\n",
         seen.jobs, seen.notices);
  printf("holders: %" PRIu64 " readers, %" PRIu64 " permits, %" PRIu64 " downgrades, %" PRIu64
         " resizes, %" PRIu64 " passed on; %" PRIu64 " turns checked\n",
         seen.readers, seen.permits, seen.downgraded, seen.resized, seen.passed_on, seen.turns);
  printf("repairs: %" PRIu64 " made, %" PRIu64 " refused; %" PRIu64
         " nodes replaced in rolling restarts, %" PRIu64 " breaks on all nodes\n",
         seen.repaired, seen.repairs_refused, seen.rolled, seen.broken);
  PrintFaults(seen.faults);
  printf("%d findings\n", explored.bad_seed ? 1 : 0);
}

}  // namespace holdfast::core
