// J14 to J17: the heartbeats of all schedulers, and what they say about a job.
#ifndef HOLDFAST_JOBS_HEARTBEATS_H_
#define HOLDFAST_JOBS_HEARTBEATS_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "jobs/job_state.h"
#include "lock/core/query.h"

namespace holdfast::core {

inline constexpr milliseconds kHeartbeatPause{5'000};
// J15: the time in which another scheduler succeeds a sponsor, plus kSweepSpacing for each job.
inline constexpr milliseconds kSuccessionTime{40'000};
// Limits the load of a scheduler with very many jobs while nothing happens.
inline constexpr milliseconds kSweepSpacing{21};

// Returns the query, for the first group of nodes, that writes `own` and reads all heartbeats.
Query HeartbeatQuery(const std::string& key_prefix, const SchedulerHeartbeat* own = nullptr);

// The same on all machines, and in all versions.
std::uint64_t HashOfJob(std::string_view name);
// Returns SchedulerHeartbeat::sample. Similar sets of names have overlapping samples.
std::string SampleOfJobs(const std::vector<std::string_view>& names);

// The sponsor of a job has stopped, is silent, or no longer has the job.
struct SchedulerAbsence {
  JobTime since{};
  bool unattended = false;  // J16: any other scheduler with the schedule would have succeeded it.
  bool dropped = false;     // J17: the schedulers of its file no longer have the job.
  bool certain = false;     // The sponsor's own host has dropped it. Others may have stale files.
};

class Heartbeats {
 public:
  Heartbeats() = default;
  explicit Heartbeats(const QueryResult& result);

  // Whether a quorum has answered. Otherwise the roster finds no vacancy.
  bool known() const { return read_at_ != JobTime(); }
  // As JobList::schedulers.
  std::vector<SchedulerRecord> Schedulers() const;
  // `state` must have been read after the roster.
  std::optional<SchedulerAbsence> AbsenceOf(const JobState& state) const;
  // Whether the sponsor is alive, and has not loaded its jobs again.
  bool StillHasJob(const ResponsibleScheduler& responsible) const;
  // J19: returns what a live scheduler reports about two owners of this name.
  std::optional<JobRecord::Conflict> ConflictOf(std::string_view job) const;

 private:
  bool IsAlive(const SchedulerHeartbeat& beat) const;
  // Returns the latest load that shows the job to be dropped, or zero.
  JobTime DroppedBy(const SchedulerHeartbeat& responsible, JobTime listed,
                    const SchedulerAbsence& absence, bool any_host) const;

  JobTime read_at_{};
  std::map<std::string, SchedulerHeartbeat> beats_;  // By ID.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_HEARTBEATS_H_
