// What really happened to one job, and the checks of what schedulers and servers say about it.
#ifndef HOLDFAST_TESTS_SIM_JOBS_LEDGER_H_
#define HOLDFAST_TESTS_SIM_JOBS_LEDGER_H_

#include "jobs/core/job_rules.h"
#include "sim/jobs/run_starts.h"
#include "sim/jobs/world.h"

namespace holdfast::core::job_sim {

// The schedules are "UTC all", "UTC even" and "UTC odd": these multiples of the period. "UTC rare"
// has no time within a scene.
NextJobTime TimesOf(const std::string& times, milliseconds period);

// What a scheduled time must get. Each level includes the levels before it.
enum class Owed { kOutcome, kKnownOutcome, kRun, kPunctualRun };

class Ledger {
 public:
  Ledger(World& world, JobSpec job, milliseconds period);

  // An attempt may have the marks of a quorum, or has lost its lock by `end`.
  void Claimed(const std::string& nonce, JobTime planned);
  void Unclaimed(const std::string& nonce, JobTime end);
  void Started(const Process& by, JobTime planned, JobTime attempt_began, milliseconds apart,
               bool may_repeat);
  bool HasRun(JobTime planned) const { return runs_.contains(planned); }
  bool HasRunSince(JobTime time) const {
    return runs_.lower_bound(time - spec.delay) != runs_.end();
  }
  int starts() const { return starts_; }  // Including repeats.
  std::size_t runs() const { return runs_.size(); }
  std::size_t recoveries() const { return run_starts ? starts_ - runs() : 0; }

  // What a scheduler reports to its listener.
  void OnRunElsewhere(const Process& host, JobTime planned);
  void OnGap(const Process& host, const JobGap& gap);

  // Promises something for the times of `spec` that are due in this span.
  void Owe(Owed owed, JobTime from, JobTime to = kJobNever);
  // Ends all promises at this time, because the schedule changes.
  void OweNothingAfter(JobTime time);
  void CheckPause();
  void CheckEnd();
  // The host must have run or reported each time that is due in this span.
  void CheckReports(const Process& host, JobTime from, JobTime to);

  JobSpec spec;             // As in the latest deploy.
  bool deploys = false;     // The job has more than one schedule.
  bool keeps = true;        // The faults are such that the job's state must survive.
  bool is_removed = false;  // Hosts remove the job, and so forget what they have reported.
  bool is_crowded = false;  // Runs may have to wait until a host has room.
  JobTime deployed{};       // From this time on, only the times of `spec` may run.
  std::optional<bool> paused = false;  // nullopt if the order of the commands is not promised.
  JobTime paused_from = kJobNever;
  JobTime repeat_ends_at{};  // A run that waits for an operator's repeat is not late until then.
  std::optional<RunStarts> run_starts;  // Set if the job has `recoveries`.

 private:
  struct Claim {
    JobTime planned{};
    JobTime from{};
    JobTime to = kJobNever;
  };
  struct Debt {
    Owed owed;
    NextJobTime after;
    JobTime from;
    JobTime to;
  };

  void Fail(const std::string& what, JobTime planned);
  void CheckGap(const JobGap& gap);
  void CheckHistoryOfStarts(const JobState& record);
  std::vector<JobTime> TimesIn(const JobGap& gap) const;
  bool WasBusy(JobTime planned) const;
  void CheckDebt(const JobState& record, Owed owed, JobTime planned);

  World& world_;
  const milliseconds period_;
  std::map<JobTime, JobTime> runs_;  // When each began.
  std::map<std::string, Claim> claims_;
  std::set<JobTime> said_not_run_;
  std::set<std::pair<const Process*, JobTime>> known_;  // Run by that host, or reported to it.
  std::vector<Debt> debts_;
  int starts_ = 0;
};

}  // namespace holdfast::core::job_sim

#endif  // HOLDFAST_TESTS_SIM_JOBS_LEDGER_H_
