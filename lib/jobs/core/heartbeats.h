// The heartbeats of all schedulers, and what they show about a job: whether a live scheduler still
// has it, and whether it was removed from its file (J14 to J17 in docs/internals/jobs.md).
//
// Several schedulers may have the same job. The job record names one as *responsible* for it.
// If that one goes away, another one takes over.
#ifndef HOLDFAST_JOBS_CORE_HEARTBEATS_H_
#define HOLDFAST_JOBS_CORE_HEARTBEATS_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "jobs/core/job_state.h"
#include "lock/core/query.h"

namespace holdfast::core {

inline constexpr milliseconds kHeartbeatInterval{5'000};
// The least time that other schedulers get to take over a job (J15).
inline constexpr milliseconds kTakeoverTime{40'000};
// A scheduler periodically merges each job's record with the copies on the nodes, at a rate of one
// job in this time. That limits the requests of an idle scheduler with very many jobs.
inline constexpr milliseconds kPeriodicSyncTimePerJob{21};

// A heartbeat names at most this many jobs in each of its lists, because all heartbeats share one
// key. Further jobs are named once the first are resolved.
inline constexpr std::size_t kMostReportedJobs = 20;

// Returns the time within which others take over the jobs of this scheduler, once it is gone (J15).
inline milliseconds TakeoverTimeOf(const SchedulerHeartbeat& heartbeat) {
  const auto job_count = static_cast<std::int64_t>(heartbeat.scheduler.jobs);
  return kTakeoverTime + job_count * kPeriodicSyncTimePerJob;
}

// Returns the query that writes the heartbeat `own`, unless it is null, and reads all heartbeats.
// If the locks are spread over several groups of nodes, send the query to the first group.
Query HeartbeatQuery(const std::string& key_prefix, const SchedulerHeartbeat* own = nullptr);

// Returns a hash of a job's name that is the same on all machines, and in all versions.
std::uint64_t HashOfJobName(std::string_view name);
// Returns a short hash of a job's name and its schedule, for a heartbeat.
std::uint32_t HashOfScheduledJob(const std::string& name, const std::string& zone_and_expression);
// Returns the lowest few hashes of `names`, for a heartbeat. If two schedulers have mostly the same
// jobs, their samples overlap.
std::string SampleOfJobNames(const std::vector<std::string_view>& names);
// Returns a hash of all `names`, which must be sorted, for a heartbeat.
std::string HashOfJobSet(const std::vector<std::string_view>& names);

// Whether both schedulers run on one host, and read their jobs from one path.
bool HasSameHostAndFile(const SchedulerRecord& a, const SchedulerRecord& b);
// Whether the user has put both schedulers into one group.
bool HasSameGroup(const SchedulerRecord& a, const SchedulerRecord& b);

// Describes a job whose responsible scheduler has stopped, is silent, or no longer has the job.
struct SchedulerAbsence {
  JobTime since{};  // When that scheduler was last known to have the job.
  // Whether no scheduler is left to run the job: any other scheduler with the job's schedule would
  // have taken over by now (J15).
  bool is_unattended = false;
  // Whether the job counts as deleted: that scheduler or its successor lacks it (J17).
  bool is_dropped = false;
  // Whether no load proves that. The scheduler has only stopped, and its group lacks the job.
  bool is_drop_guessed = false;
  // Whether that scheduler may be alive after all, because the nodes have no room for its
  // heartbeat. The job is then not unattended, but `is_unmonitored` after the same time (J14).
  bool is_unlisted = false;
  bool is_unmonitored = false;
  bool has_stopped_cleanly = false;  // Whether that scheduler's last heartbeat says so.
};

// The latest heartbeat of each scheduler, merged from the nodes' answers to a HeartbeatQuery().
class Heartbeats {
 public:
  Heartbeats() = default;
  explicit Heartbeats(const QueryResult& result);

  // Whether a quorum has answered. If not, no scheduler counts as absent for being silent.
  bool has_quorum() const { return read_at_ != JobTime(); }
  // Whether some scheduler has recently found no room for its heartbeat (J14).
  bool is_full() const { return is_full_; }
  // Whether the scheduler with this ID has no heartbeat, perhaps for lack of room.
  bool IsUnlisted(const std::string& id) const { return is_full_ && !heartbeats_.contains(id); }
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
  // Returns a live scheduler that has the job enabled, but stands by for another definition (J7).
  std::optional<JobRecord::Standby> StandbyOf(std::string_view job, const JobState& state) const;
  // Whether the health check is to report the job as unattended. It waits while a live scheduler is
  // about to take the job back, or to retire it (J15).
  bool ReportsAsUnattended(std::string_view job, const JobState& state,
                           const SchedulerAbsence& absence) const;
  // Returns the groups whose live schedulers share the runs of the job, if there are several (J21).
  std::optional<JobRecord::Sharing> SharingOf(std::string_view job, const JobState& state) const;
  // Returns the live schedulers of the job whose last reload has failed (J22).
  std::vector<SchedulerRecord> FailedReloadsOf(std::string_view job, const JobState& state) const;
  // Whether a live scheduler of the same group has loaded only a part of its jobs after this one.
  bool HasPartialLoadAfter(const SchedulerHeartbeat& responsible) const;
  // Whether a scheduler stands by with this schedule of the job, or did until it ended just now.
  bool HasStandbyWith(const std::string& job, const std::string& zone_and_expression) const;

  // Returns the complete load that the heartbeat of this scheduler shows, or zero.
  JobTime LoadOf(const std::string& id) const;
  // Returns the IDs of the schedulers that `self` has replaced, and that had other jobs. Of several
  // successors with the same jobs, only the one with the latest load gets them (J17).
  std::vector<std::string> ReplacedBy(const SchedulerHeartbeat& self) const;
  // Returns the IDs of the schedulers of its group that loaded other jobs after `self`, and have
  // stopped cleanly, such as an aborted canary (J17).
  std::vector<std::string> OutlastedBy(const SchedulerHeartbeat& self) const;

 private:
  // Whether the scheduler has not stopped, and its heartbeat is recent.
  bool IsAlive(const SchedulerHeartbeat& heartbeat) const;
  // Returns the time of the latest load that proves that a job was deleted, or zero. Only loads
  // after `last_load_with_job` count. `responsible` is the scheduler that had the job until
  // `absence.since`.
  JobTime LatestLoadWithoutJob(const SchedulerHeartbeat& responsible, JobTime last_load_with_job,
                               const SchedulerAbsence& absence) const;

  // When the heartbeats were read, by the nodes' clocks. Zero if no quorum has answered.
  JobTime read_at_{};
  std::map<std::string, SchedulerHeartbeat> heartbeats_;  // By the scheduler's ID.
  bool is_full_ = false;
};

// What a scheduler knows about itself and the other schedulers.
struct KnownSchedulers {
  // This scheduler's own details. Here, `loaded_at` changes as soon as the jobs are reloaded. The
  // heartbeats that are sent to the nodes show the new time only later.
  SchedulerHeartbeat self = {};
  // The load of the last start or reload. Later loads have only added or removed single jobs.
  JobTime reloaded_at{};
  Heartbeats heartbeats = {};  // The latest heartbeats of all schedulers, as read from the nodes.
  // Since when each of this scheduler's heartbeats has reached a quorum. kJobNever if the latest
  // heartbeat has failed.
  JobTime heartbeats_succeed_since = kJobNever;
  std::optional<JobTime> reload_failed_since = {};  // Unset by a reload that succeeds.

  // Whether the heartbeats show the last start or reload, and so prove which jobs it lacks.
  bool IsReloadShown() const { return heartbeats.LoadOf(self.id) >= reloaded_at; }
  // Whether other schedulers have had the time to show that they are alive. An outage of the nodes
  // silences all of them.
  bool MayJudgeAbsence(JobTime now) const {
    return now >= heartbeats_succeed_since + kTakeoverTime;
  }
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_HEARTBEATS_H_
