// The heartbeats of all schedulers, and what they show about a job: whether a live scheduler still
// has it, and whether it was removed from its file (J14 to J17 in docs/internals/jobs.md).
//
// Several schedulers may have the same job. The job record names one as *responsible* for it.
// If that one goes away, another one takes over.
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
// If the scheduler that is responsible for a job is gone, another one takes over within this time,
// plus kPeriodicSyncTimePerJob for each job of the one that is gone (J15).
inline constexpr milliseconds kTakeoverTime{40'000};
// A scheduler periodically merges each job's record with the copies on the nodes, at a rate of one
// job in this time. That limits the requests of an idle scheduler with very many jobs.
inline constexpr milliseconds kPeriodicSyncTimePerJob{21};

// Returns the query that writes the heartbeat `own`, unless it is null, and reads all heartbeats.
// If the locks are spread over several groups of nodes, send the query to the first group.
Query HeartbeatQuery(const std::string& key_prefix, const SchedulerHeartbeat* own = nullptr);

// Returns a hash of a job's name that is the same on all machines, and in all versions.
std::uint64_t HashOfJobName(std::string_view name);
// Returns the lowest few hashes of `names`, for a heartbeat. If two schedulers have mostly the same
// jobs, their samples overlap.
std::string SampleOfJobNames(const std::vector<std::string_view>& names);

// Describes a job whose responsible scheduler has stopped, is silent, or no longer has the job.
struct SchedulerAbsence {
  JobTime since{};  // When that scheduler was last known to have the job.
  // Whether no scheduler is left to run the job: any other scheduler with the job's schedule would
  // have taken over by now (J15).
  bool is_unattended = false;
  // Whether a scheduler has loaded the jobs file again, and the job was missing from it (J17).
  bool is_dropped = false;
  // Whether the job is missing from the file on the responsible scheduler's own host. Another host
  // might only have an outdated copy of the file.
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
  // Returns since when and why the job's responsible scheduler is absent. Returns nullopt if that
  // scheduler is alive and has the job, or if no scheduler is responsible. `state` must have been
  // read after these heartbeats. No assertion checks that, because a JobState does not know when it
  // was read.
  std::optional<SchedulerAbsence> AbsenceOf(const JobState& state) const;
  // Whether `responsible` is alive, and has not reloaded its jobs since it took on the job.
  bool StillHasJob(const ResponsibleScheduler& responsible) const;
  // If a live scheduler reports that a user's job of this name is ignored, because the name belongs
  // to somebody else, returns that user and the scheduler's host (J19).
  std::optional<JobRecord::Conflict> NameConflictOf(std::string_view job) const;

 private:
  // Whether the scheduler has not stopped, and its heartbeat is recent.
  bool IsAlive(const SchedulerHeartbeat& heartbeat) const;
  // Returns the time of the latest reload that shows that a job was removed from its file, or zero.
  // Only reloads after `last_load_with_job` count. `responsible` is the scheduler that ran the job
  // until `absence.since`. A reload counts if it is on its host, or, with `any_host`, within
  // minutes of that time.
  JobTime LatestReloadWithoutJob(const SchedulerHeartbeat& responsible, JobTime last_load_with_job,
                                 const SchedulerAbsence& absence, bool any_host) const;

  // When the heartbeats were read, by the nodes' clocks. Zero if no quorum has answered.
  JobTime read_at_{};
  std::map<std::string, SchedulerHeartbeat> heartbeats_;  // By the scheduler's ID.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_HEARTBEATS_H_
