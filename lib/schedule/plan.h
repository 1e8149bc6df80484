// Computes which planned runs of a job are due. Reads no clock.
#ifndef HOLDFAST_SCHEDULE_PLAN_H_
#define HOLDFAST_SCHEDULE_PLAN_H_

#include <chrono>
#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

#include "holdfast/cron.h"
#include "holdfast/scheduler.h"

namespace holdfast::detail {

// The planned times of one job that have passed.
struct DueRuns {
  std::vector<std::chrono::sys_seconds> planned = {};  // The earliest first.
  // The latest of `planned`. Set only for times before the scheduler started, for which the job may
  // or may not have run.
  std::optional<std::chrono::sys_seconds> catch_up_to = {};
  int left_out = 0;  // Earlier times that have passed as well.
};

class JobPlan {
 public:
  // `now` is the time at which the scheduler starts.
  JobPlan(std::string_view job, CronTimes times, std::chrono::seconds spread, Missed missed,
          std::chrono::sys_seconds now);

  // Returns the runs that became due since the last call. The first call also returns those that
  // were missed before the start. If the clock was set back, times that come again are returned
  // again, and the nodes refuse them.
  DueRuns Take(std::chrono::sys_seconds now);

  // Returns when the next run is due, assuming that the clock does not jump.
  std::chrono::sys_seconds next() const;
  // Returns the planned time that follows `planned`, with the delay of this job.
  std::chrono::sys_seconds NextAfter(std::chrono::sys_seconds planned) const;

 private:
  DueRuns MissedBefore(std::chrono::sys_seconds start) const;

  CronTimes times_;
  std::chrono::seconds delay_;
  Missed missed_;
  std::chrono::sys_seconds seen_;  // The planned times up to this one were returned.
  bool started_ = false;
};

// Returns the part of `spread` by which `job` is delayed. The delay is the same on all machines,
// and must stay the same in all versions.
std::chrono::seconds DelayOf(std::string_view job, std::chrono::seconds spread);

}  // namespace holdfast::detail

#endif  // HOLDFAST_SCHEDULE_PLAN_H_
