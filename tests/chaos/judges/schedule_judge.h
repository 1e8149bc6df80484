// Compares the histories of jobs, as the nodes show them over time, with a ledger that the jobs'
// commands write themselves.
#ifndef HOLDFAST_TESTS_CHAOS_JUDGES_SCHEDULE_JUDGE_H_
#define HOLDFAST_TESTS_CHAOS_JUDGES_SCHEDULE_JUDGE_H_

#include <istream>

#include "holdfast/admin.h"
#include "support/standard.h"

namespace holdfast::testing {

class ScheduleJudge {
 public:
  using Time = JobRecord::Time;

  // The nodes keep only the latest outcomes, so call this often.
  void Observe(const JobRecord& job);
  // The job was certainly paused between these times.
  void NotePause(const std::string& job, Time from, Time to);
  // Reads lines "begin JOB TIME FENCE" and "end JOB TIME STATUS".
  void ReadLedger(std::istream& ledger);

  // Returns the violations. Each scheduled time up to `end` needs an outcome.
  std::vector<std::string> Judge(Time end);
  // How many scheduled times had each outcome, after Judge().
  const std::map<std::string, int>& counts() const { return counts_; }

 private:
  struct Evidence {
    std::vector<std::uint64_t> fences = {};  // Of the runs in the ledger.
    std::string ended_with = {};
    std::set<std::pair<std::string, std::uint64_t>> results = {};  // Shown, with their fences.
    bool shown_as_started = false;
  };
  struct Job {
    std::map<Time, Evidence> times = {};
    std::vector<JobRecord::Schedule> schedules = {};
    std::map<std::pair<Time, JobRecord::Gap::Kind>, Time> gaps = {};  // The last time of each.
    std::vector<std::pair<Time, Time>> pauses = {};
  };

  static std::string GapAt(const Job& job, Time time);
  static std::string Contradiction(const Job& job, Time time, const Evidence& evidence);
  static std::string OutcomeAt(const Job& job, Time time);

  std::map<std::string, Job> jobs_;
  std::map<std::string, int> counts_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_JUDGES_SCHEDULE_JUDGE_H_
