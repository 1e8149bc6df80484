// The heartbeats of all schedulers, and what they show about a job: whether a live scheduler still
// has it, and whether it was removed from its file (J14 to J17 in docs/internals/jobs.md).
//
// A *load* is a start or reload of a scheduler. Of all schedulers that have a job, the job record
// names one, its *responsible scheduler*. If that one goes away, another one takes over.
#ifndef HOLDFAST_JOBS_HEARTBEATS_H_
#define HOLDFAST_JOBS_HEARTBEATS_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "jobs/job_state.h"
#include "lock/core/query.h"

namespace holdfast::core {

inline constexpr milliseconds kHeartbeatInterval{5'000};
// The time within which another scheduler takes over from a responsible scheduler that is gone
// (J15). It is longer by kPeriodicSyncTimePerJob for each job.
inline constexpr milliseconds kTakeoverTime{40'000};
// The periodic sync of all jobs takes one job in this time. That limits the requests of an idle
// scheduler with very many jobs.
inline constexpr milliseconds kPeriodicSyncTimePerJob{21};

// Returns the query that writes the heartbeat `own`, unless it is null, and reads all heartbeats.
// It is meant for the first group of nodes.
Query HeartbeatQuery(const std::string& key_prefix, const SchedulerHeartbeat* own = nullptr);

// Returns a hash of a job's name that is the same on all machines, and in all versions.
std::uint64_t HashOfJob(std::string_view name);
// Returns the lowest few hashes of `names`, for a heartbeat. If two schedulers have mostly the same
// jobs, their samples overlap.
std::string SampleOfJobs(const std::vector<std::string_view>& names);

// Describes a job whose responsible scheduler has stopped, is silent, or no longer has the job.
struct SchedulerAbsence {
  JobTime since{};
  // Whether the absence has lasted so long that any other scheduler with the job's schedule would
  // have taken over. So there is none (J15).
  bool is_unattended = false;
  // Whether schedulers have loaded the job's file again, and the job was no longer in it (J17).
  bool is_dropped = false;
  // Whether the responsible scheduler's own host has dropped the job. Another host might only have
  // an outdated copy of the file.
  bool is_drop_certain = false;
};

// The latest heartbeat of each scheduler, merged from the nodes' answers to a HeartbeatQuery().
class Heartbeats {
 public:
  Heartbeats() = default;
  explicit Heartbeats(const QueryResult& result);

  // Whether a quorum has answered. If not, no scheduler counts as absent for being silent.
  bool has_quorum() const { return read_at_ != JobTime(); }
  // Returns the schedulers that were seen in the last hour and have not stopped, sorted by host.
  std::vector<SchedulerRecord> Schedulers() const;
  // Returns nullopt if the job's responsible scheduler is alive and has the job, or if the job has
  // none. `state` must have been read after these heartbeats. That has no assertion, because a
  // JobState does not know when it was read.
  std::optional<SchedulerAbsence> AbsenceOf(const JobState& state) const;
  // Whether that scheduler is alive, and has not reloaded its jobs since it became responsible.
  bool StillHasJob(const ResponsibleScheduler& responsible) const;
  // Returns a live scheduler's report that a user has a job of this name without owning it (J19).
  std::optional<JobRecord::Conflict> ConflictOf(std::string_view job) const;

 private:
  bool IsAlive(const SchedulerHeartbeat& heartbeat) const;
  // Returns the latest start or reload that shows that the job was removed from its file, or zero.
  // `last_load_with_job` is the latest one that included the job. Schedulers on other hosts than
  // the responsible scheduler's count only with `any_host`.
  JobTime LoadThatDroppedJob(const SchedulerHeartbeat& responsible, JobTime last_load_with_job,
                             const SchedulerAbsence& absence, bool any_host) const;

  JobTime read_at_{};  // By the clocks of the nodes. Zero if no quorum has answered.
  std::map<std::string, SchedulerHeartbeat> heartbeats_;  // By the scheduler's ID.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_HEARTBEATS_H_
