// J4, J5: decides what to do about the oldest scheduled time of a job that has no outcome.
#ifndef HOLDFAST_JOBS_JOB_RULES_H_
#define HOLDFAST_JOBS_JOB_RULES_H_

#include <functional>
#include <optional>
#include <string>

#include "holdfast/options.h"
#include "jobs/job_nodes.h"
#include "jobs/job_state.h"

namespace holdfast::core {

// Returns the first scheduled time after its argument. After the last one, it returns kJobNever.
using NextJobTime = std::function<JobTime(JobTime)>;
inline constexpr JobTime kJobNever{milliseconds(std::int64_t{1} << 60)};

// A job as one scheduler has it.
struct JobSpec {
  std::string name = {};
  std::string times = {};  // As JobSchedule::times. Empty for a job that is disabled.
  NextJobTime after = {};
  milliseconds delay{0};
  Overlap overlap = Overlap::kSkip;
  Missed missed = Missed::kLatest;
  Unknown unknown = Unknown::kSkip;
  std::string origin = {};  // As in JobRecord::Schedule.
  std::string user = {};    // J19: the user whose crontab has the job. Empty for a system file.
};

// Advances `settled` over the times that have outcomes, and returns the first time that has none.
JobTime FirstOpenTime(JobState& state, const NextJobTime& after);

struct JobVerdict {
  enum class Kind {
    kAttempt,  // Try to run the job.
    kWait,     // Sync again soon.
    kClose,    // Sync again, and close `gap` on the nodes.
    kClosed,   // Add `gap` to the record.
  };
  Kind kind = Kind::kWait;
  JobGap gap = {};
  std::string why = {};               // For people. Empty for a wait that is routine.
  JobTime start_by = JobTime::max();  // kAttempt: the run must not start later.
  bool is_contested = false;          // kAttempt: some node refuses the time.
  bool lacks_servers = false;         // kWait: too few nodes vote.
};

// One decision about the open time `time`, from the answers of a quorum.
class JobRules {
 public:
  struct Situation {
    const JobState& state;
    const JobNodes& nodes;
    const NextJobTime& after;
    JobTime time;
    std::optional<JobGap> closing;  // The gap that the last sync has closed.
    // Since when some time has always been due. The times before that are the missed ones.
    JobTime behind_since = kJobNever;
    milliseconds tried_in_vain{0};  // How long the contested attempts for `time` have taken.
  };
  explicit JobRules(const Situation& situation) : at_(situation) {}

  // `time` must be due at `now`. `own` is a run of this scheduler that is in progress.
  JobVerdict Decide(const JobSpec& spec, JobTime now, const std::optional<StartedRun>& own) const;
  // Closes the times from `time` up to `end`, or the first part of them.
  JobVerdict Close(JobTime end, GapReason reason) const;

 private:
  std::optional<JobVerdict> JoinClosing() const;
  std::optional<JobVerdict> SkipIfOverrun(const JobSpec& spec, JobTime now) const;
  std::optional<JobVerdict> CloseIfLate(const JobSpec& spec, JobTime now, JobTime start_by) const;
  JobVerdict Compete(bool is_backlog, Unknown unknown) const;
  bool IsClaimedByTimer(JobTime time) const;
  JobVerdict Conclude(JobGap gap) const;
  // Returns the `count`-th latest scheduled time from `time` up to `end`, or zero.
  JobTime Latest(JobTime end, std::size_t count = 1) const;

  Situation at_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_JOB_RULES_H_
