// Stores that a deleted job is retired (J17 in docs/internals/jobs.md).
//
// The heartbeats prove that a job was deleted, but only until those of later schedulers displace
// them. So the scheduler that has dropped the job, or its successor, writes the conclusion into the
// job record. A successor does not know the names of the jobs that it lacks, and lists all jobs.
//
// The heartbeats cannot prove that an older scheduler lacks the job of an aborted canary. Only that
// scheduler knows it, and retires the job in the same way. But a host that is shut down looks like
// such a canary, so this retirement is marked as a guess, until a later load proves it.
#ifndef HOLDFAST_JOBS_CORE_JOB_RETIRER_H_
#define HOLDFAST_JOBS_CORE_JOB_RETIRER_H_

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "jobs/core/heartbeats.h"
#include "jobs/core/job_host.h"
#include "jobs/core/job_nodes.h"

namespace holdfast::core {

class JobRetirer {
 public:
  // Returns whether the scheduler has the job with this name.
  using HasJob = std::function<bool(const std::string&)>;

  JobRetirer(JobHost& host, JobRunner& runner, const KnownSchedulers& schedulers, HasJob has_job)
      : host_(host), runner_(runner), schedulers_(schedulers), has_job_(std::move(has_job)) {}

  // Notes that the scheduler no longer has this job.
  void OnJobRemoved(const std::string& name) { candidates_.insert(name); }
  // Call this when the heartbeats have been read. The jobs that may be deleted are examined again.
  void OnHeartbeatsRead();
  // Sends the requests that are due.
  void Advance(const std::string& key_prefix);
  // Whether a read or a write of a job record is waiting for the nodes' answers.
  bool is_waiting() const { return jobs_in_progress_ > 0; }

 private:
  // Makes candidates of all jobs on the nodes, if this scheduler has replaced or outlasted one with
  // other jobs.
  void ListJobsOfPredecessors();
  void OnJobsListed(const std::vector<std::string>& predecessor_ids,
                    const absl::StatusOr<std::vector<std::string>>& names);
  // Reads a candidate's record, and stores its retirement if the heartbeats prove it.
  void Examine(const std::string& name, const std::string& lock_key);
  void OnJobRead(const std::string& name, const std::string& lock_key, const JobNodes& nodes);
  // Whether a member of this scheduler's group has stopped cleanly, and nobody has taken over.
  bool WasLeftToGroup(const JobState& state, const SchedulerAbsence& absence) const;
  // Whether this scheduler's jobs are certainly those of its group, and nobody wants the job back.
  bool SpeaksForGroup(const std::string& name, const JobState& state) const;
  void StoreRetirement(const std::string& name, const std::string& lock_key, JobState state);
  // Stores when this scheduler removed the job, so that its later loads do not prolong the time
  // until the job is unattended (J15).
  void StoreRemoval(const std::string& name, const std::string& lock_key, JobState state);
  // Merges `state` with the nodes' copies. If that fails, the job is examined again. Otherwise
  // `on_stored` gets the merged record.
  void Store(const std::string& name, const std::string& lock_key, JobState state,
             std::function<void(const JobState&)> on_stored);

  JobHost& host_;
  JobRunner& runner_;
  const KnownSchedulers& schedulers_;
  const HasJob has_job_;

  std::set<std::string> candidates_;      // The jobs that may be deleted.
  std::vector<std::string> to_examine_;   // Those that were not read since the last heartbeats.
  int jobs_in_progress_ = 0;              // How many are being read or written.
  std::set<std::string> searched_after_;  // The IDs of the predecessors whose jobs were listed.
  bool is_listing_ = false;
  // The jobs whose retirement is a guess. A load after `examined_load_` may prove it.
  std::set<std::string> guessed_;
  JobTime examined_load_{};
  // After a failure, the jobs are listed again at `next_listing_at_`, after ever longer pauses.
  milliseconds listing_pause_{0};
  JobTime next_listing_at_{};
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_JOB_RETIRER_H_
