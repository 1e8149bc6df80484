// ScheduledJob: one scheduler's copy of a job's record, and its part in registering the schedule
// and in giving each scheduled time an outcome (docs/internals/jobs.md, Job records).
#ifndef HOLDFAST_JOBS_SCHEDULED_JOB_H_
#define HOLDFAST_JOBS_SCHEDULED_JOB_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "jobs/job_host.h"
#include "jobs/job_nodes.h"
#include "jobs/job_rules.h"

namespace holdfast::core {

class ScheduledJob {
 public:
  // What the scheduler does next for this job.
  struct Turn {
    JobTime sync_at = kJobNever;  // Zero: at once.
    bool wants_attempt = false;   // The scheduler calls BeginAttempt() or AwaitSlot().
  };

  ScheduledJob(JobHost& host, JobListener& listener) : host_(host), listener_(listener) {}

  // `start` is when the scheduler got this definition (J6).
  void Define(JobSpec spec, JobTime start);
  const JobSpec& spec() const { return spec_; }

  // The arguments of the next sync.
  JobState& state() { return state_; }
  const std::optional<JobGap>& closing() const { return closing_; }

  // Takes the next step, after a sync with this result.
  Turn Decide(const JobNodes& nodes);
  void BeginAttempt(std::uint64_t id);
  Turn AwaitSlot(bool is_full);

  // See SchedulerCore.
  bool MayStart(std::uint64_t id);
  void OnRun(std::uint64_t id, const StartedRun& run);
  void OnAttemptOver(std::uint64_t id, const std::string& error, bool failed_start);

 private:
  // The open time that this scheduler works on.
  struct Work {
    JobTime time{};
    JobTime since{};  // By the host's clock, as `retry_at`.
    JobTime start_by{};
    JobTime retry_at{};
    bool failed_start = false;
    bool is_contested = false;  // As in the last verdict.
    milliseconds tried_in_vain{0};
    std::string detail = {};  // The last reason for a delay.
  };
  struct Attempt {
    std::uint64_t id = 0;
    JobTime began{};
  };

  Turn DecideWithQuorum(const JobNodes& nodes, JobTime now);
  Turn Register(const JobNodes& nodes);
  Turn Follow(JobVerdict verdict);
  Turn AwaitServers(const JobNodes& nodes);
  Turn Wait(const std::string& why, const char* kind = nullptr);
  void WorkOn(JobTime time);
  void ReportOutcomes();
  void Notify(const std::string& text, bool repeats, const std::string& topic = "");
  JobTime NextNotice() const;
  JobTime NextDue(JobTime time) const;

  JobHost& host_;
  JobListener& listener_;
  JobSpec spec_;
  JobTime start_{};
  JobState state_;
  std::optional<JobGap> closing_;
  Work work_;
  JobTime behind_since_ = kJobNever;
  std::optional<Attempt> attempt_;                // Until its run has started.
  std::map<std::uint64_t, StartedRun> own_runs_;  // Those in progress, by attempt.
  std::vector<JobTime> ran_here_;                 // Runs that ReportOutcomes() has not passed yet.
  std::optional<JobTime> reported_;               // The outcomes up to this time were reported.
  std::size_t notice_ = 0;                        // The hash of the last notice.
  JobTime noticed_at_{};
  milliseconds notice_pause_{0};
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_SCHEDULED_JOB_H_
