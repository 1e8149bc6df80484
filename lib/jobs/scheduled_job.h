// ScheduledJob: one scheduler's copy of a job's record, and its part in registering the schedule
// and in giving each scheduled time an outcome (docs/internals/jobs.md, Job records).
#ifndef HOLDFAST_JOBS_SCHEDULED_JOB_H_
#define HOLDFAST_JOBS_SCHEDULED_JOB_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "jobs/heartbeats.h"
#include "jobs/job_host.h"
#include "jobs/job_nodes.h"
#include "jobs/job_rules.h"

namespace holdfast::core {

// What a scheduler knows about itself and the other schedulers.
struct KnownSchedulers {
  SchedulerHeartbeat self =
      {};  // `loaded` is its last load, even if some records do not show that yet.
  Heartbeats heartbeats = {};
  JobTime known_since = kJobNever;  // Since when each heartbeat has reached a quorum.
};

class ScheduledJob {
 public:
  // What the scheduler does next for this job.
  struct Turn {
    JobTime sync_at = kJobNever;  // Zero: at once.
    bool wants_attempt = false;   // The scheduler calls BeginAttempt() or AwaitSlot().
  };

  ScheduledJob(JobHost& host, JobListener& listener, const KnownSchedulers& schedulers)
      : host_(host), listener_(listener), schedulers_(schedulers) {}

  // `start` is when the scheduler got this definition (J6). See SchedulerCore::Put for `rivals`.
  void Define(JobSpec spec, JobTime start, std::vector<JobSpec> rivals);
  // The job was removed, and may be defined again.
  void Leave() {
    arrived_ = false;
    added_by_reload_ = true;
  }
  const JobSpec& spec() const { return spec_; }
  bool stands_by() const { return stands_by_; }
  // J19: returns a user who has a job of this name without owning the name, or "".
  std::string ConflictingUser() const;
  // Whether the record on a quorum shows the scheduler's last load.
  bool is_listed() const { return listed_ == schedulers_.self.loaded; }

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
  bool IsInForce() const;
  bool Arrive(JobTime now);
  bool HasOtherOwner() const;
  bool OutranksOwner() const;
  void ChooseOwnersSpec();
  bool MustYield(const JobNodes& nodes);
  bool OwnerMayMissRetirement(const JobNodes& nodes) const;
  Turn Yield();
  Turn LeaveRecordAlone();
  void DisplaceOwner();
  void SucceedFormerOwner(JobTime now);
  bool Attend(const JobNodes& nodes);
  bool IsAbandoned(const JobNodes& nodes);
  Turn Register(const JobNodes& nodes);
  GapReason ReasonOfChange() const;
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
  const KnownSchedulers& schedulers_;
  JobSpec spec_;
  // J19: one name, and several owners.
  std::vector<JobSpec> rivals_;  // The jobs of other users that this scheduler has too.
  std::optional<ResponsibleScheduler>
      displaced_;        // An earlier release, which reports no conflict itself.
  bool yields_ = false;  // `spec_` does not own the name.
  std::optional<ResponsibleScheduler> yielded_to_;  // The last known owner, while `yields_`.
  bool retired_ = false;  // Since its last load, the job was retired, or disabled by another host.
  JobTime start_{};
  JobTime first_read_ = kJobNever;
  JobTime listed_{};
  JobTime restored_{};  // J17: runs that were due before this time are missed.
  bool added_by_reload_ = false;
  bool arrived_ = false;
  bool stands_by_ = false;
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
