// What Engine and InProcessRun do to run a job for one time, reduced to their calls of the scripts.
#ifndef HOLDFAST_TESTS_SIM_JOBS_ATTEMPT_H_
#define HOLDFAST_TESTS_SIM_JOBS_ATTEMPT_H_

#include "sim/jobs/ledger.h"

namespace holdfast::core::job_sim {

inline constexpr milliseconds kLockTtl = 3s;

// What goes wrong with attempts. The numbers are percentages.
struct Mishaps {
  int bare_quorums = 0;       // The attempt reaches only a quorum of the servers.
  int stalls = 0;             // The process stalls before a step.
  int failed_starts = 0;      // The command cannot be started.
  int long_runs = 0;          // The run lasts for up to 12 s.
  bool hangs = false;         // The attempt never does anything.
  bool lacks_quorum = false;  // The attempt reaches only a minority of the servers.
  milliseconds run_time{0};   // How long a run takes. Zero leaves that to chance.
  // Called before the run records are written. If it returns true, they reach only some servers,
  // and the scene must kill the process.
  std::function<bool(Process&)> dies_at_record = nullptr;
  // Called when a run has started, before it is reported. `voter` has marked the run.
  std::function<void(Process&, int voter)> on_start = nullptr;
  // Called when a scheduler has reported a gap.
  std::function<void(Process&, Ledger&, const JobGap&)> on_gap = nullptr;
};

struct AttemptPlan {
  JobTime planned{};
  milliseconds wait{0};
  milliseconds apart{0};
  // If not zero, the attempt keeps its marks for this long, and then withdraws them.
  milliseconds hesitates{0};
  Trigger trigger = Trigger::kSchedule;
  milliseconds lasts{0};  // How long the run takes. Zero leaves that to chance.
  int recoveries = 0;
  std::function<bool()> may_start = [] { return true; };
  std::function<bool()> is_told_to_stop = [] { return false; };
  std::function<void(const StartedRun&)> on_run = [](const StartedRun&) {};
  std::function<void(const std::string& error, bool failed_start)> on_over = [](auto&&...) {};
};

void StartAttempt(World& world, Process& process, Ledger& job, const Mishaps& mishaps,
                  AttemptPlan plan);

}  // namespace holdfast::core::job_sim

#endif  // HOLDFAST_TESTS_SIM_JOBS_ATTEMPT_H_
