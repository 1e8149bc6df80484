// SchedulerCore: the jobs of one scheduler. It decides when each job is synced, limits the syncs
// and runs in progress, and sends the scheduler's heartbeat. The library's Scheduler, the program
// and the simulator all run this class.
//
// A *sync* merges the scheduler's copy of a job's record with the copies on the nodes. An *attempt*
// tries to acquire a job's lock and run the job.
// Numbers such as J17 refer to the rules in docs/internals/jobs.md.
#ifndef HOLDFAST_JOBS_CORE_SCHEDULER_CORE_H_
#define HOLDFAST_JOBS_CORE_SCHEDULER_CORE_H_

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "jobs/core/job_host.h"
#include "jobs/core/job_retirer.h"
#include "jobs/core/job_sync.h"
#include "jobs/core/node_watch.h"
#include "jobs/core/scheduled_job.h"

namespace holdfast::core {

struct SchedulerCoreOptions {
  std::string key_prefix = {};  // Put before a job's name to form the key of its lock.
  // The longest TTL of a lock. A node that has lost its data does not vote for this long.
  milliseconds max_ttl{0};
  std::size_t max_running = 0;  // The most attempts and runs at a time. 0 means no limit.
};

// Schedules the jobs of one process. Most functions only note what has to be done, and Advance()
// does it. So call Advance() after each of them, and after each answer of the nodes.
//
// The scheduler must not be destroyed while it waits for answers. No assertion checks that, because
// a destructor cannot throw.
class SchedulerCore {
 public:
  SchedulerCore(JobHost& host, JobRunner& runner, SchedulerCoreOptions options);

  // Starts the heartbeat. Put() the first jobs before the next Advance(), or other schedulers
  // conclude that they were removed from this scheduler's file.
  void StartHeartbeat(std::string id, SchedulerRecord self);
  // Names the schedulers that should have the same jobs, or "" (J17). It counts as a reload, so
  // Put() all jobs before the next Advance().
  void SetGroup(std::string_view group);
  // Sets whether some job definitions could not be read. While that is so, the heartbeat does not
  // announce a reload, so nobody concludes that the missing jobs were removed (J17).
  void SetHasUnreadableJobs(bool is_incomplete);
  // Sets whether the last start or reload has met an error. The heartbeat reports that (J22).
  void SetHasReloadFailed(bool has_failed);

  // Adds a job, or replaces its definition. `defined_at` is when the scheduler got the definition.
  // Runs in progress continue.
  //
  // `rivals` are jobs of the same name in other users' crontabs. Only one job of a name runs.
  // `spec` wins if it is from a system file or root's crontab. Otherwise a rival wins if the nodes
  // already store its user as the name's owner (J19).
  void Put(JobSpec spec, JobTime defined_at, std::vector<JobSpec> rivals = {});
  // Removes a job, if it exists. Its runs in progress continue, and their ends are recorded.
  void Remove(const std::string& name);
  bool HasJob(const std::string& name) const;
  // Whether BeginExtraRun() may be called now.
  bool MayBeginExtraRun() const { return !is_stopped_ && HasRoomForAttempt(); }
  // Begins an attempt at a run for the present time, which settles no scheduled time (J18). Does
  // nothing if the scheduler lacks the job.
  void BeginExtraRun(const std::string& name);
  // Starts no further runs. The ends of the runs in progress are still recorded.
  void Stop();
  // After Stop() and Advance(): whether nothing is in progress or left to record.
  bool is_idle() const { return attempts_.empty() && !is_syncing(); }

  // Returns for how many jobs this scheduler stands by.
  std::size_t CountStandingBy() const;

  // Whether any heartbeat has reached a quorum since the start.
  bool has_sent_heartbeat() const { return has_sent_heartbeat_; }

  // Whether a job's SyncJob() or a heartbeat is waiting for the nodes' answers.
  bool is_syncing() const { return syncs_in_progress_ > 0 || retirer_.is_waiting(); }
  // Call this when the host has connected again, perhaps to other nodes. All jobs are then synced
  // with these nodes. is_syncing() must be false.
  void OnReconnected(std::string key_prefix, milliseconds max_ttl);

  // Call this when the rules of a time zone have changed, so that the jobs' times may have moved.
  void OnZonesChanged();

  // Starts the work that is due: syncs of jobs with the nodes, and the heartbeat. Returns when to
  // call it again.
  JobTime Advance();

  // The next three functions report the progress of an attempt. `attempt_id` must come from
  // JobRunner::StartAttempt(), and the attempt must not be over.
  //
  // Call this once the attempt has the lock. If it returns false, withdraw without running the job.
  bool MayStartRun(std::uint64_t attempt_id);
  // Call this when the run has started, and again when it has ended.
  void OnRunStartedOrEnded(std::uint64_t attempt_id, const StartedRun& run);
  // The last call for each attempt. `error` is used only if this host has not started the run, and
  // says why, for the log. No reason is needed if another host got the run. `failed_start` means
  // that this host cannot start the job's command. The nodes then store `error`, so it must contain
  // no secret.
  void OnAttemptOver(std::uint64_t attempt_id, const std::string& error, bool failed_start);

 private:
  // A job, and the state of its syncs and attempts.
  struct JobEntry {
    ScheduledJob job;
    JobTime sync_at = kJobNever;   // When the job is next synced with the nodes.
    int attempts_in_progress = 0;  // How many of the job's attempts are not over yet.
    // Whether SyncJob() is merging the job's record with the nodes' copies.
    bool is_syncing = false;
    bool needs_another_sync = false;  // Whether another sync became due during the one in progress.
    // Whether the job was redefined, or one of its attempts has made progress, since the current
    // sync began.
    bool has_changed_during_sync = false;
    // Whether a run has started or ended, and no write of that to the nodes has begun yet.
    bool has_unsynced_run = false;
    bool is_removed = false;  // A removed job stays until its runs have ended and were synced.
    // Whether the job's due run is queued until fewer attempts are in progress.
    bool has_queued_run = false;
  };
  // An attempt to acquire a job's lock and run the job. It lasts until that run has ended.
  struct Attempt {
    JobEntry* entry = nullptr;  // The job.
    bool has_started_run = false;
    bool is_extra = false;  // Whether BeginExtraRun() has begun it.
  };
  class ReentryCheck;  // Asserts that no callback calls back into the scheduler.

  // Sets when the job's record is next merged with the nodes' copies. kJobNever cancels that.
  void SetSyncTime(JobEntry& entry, JobTime time);
  // Makes a merge of the job's record with the nodes' copies due at once. One that is in progress
  // counts as outdated, and is repeated.
  void SyncSoon(JobEntry& entry);
  void SyncAllSoon();
  // Allows the next batch of jobs to be routinely synced with the nodes. `interval`, the time
  // between two calls, determines the batch's size. Also lets nodes that have lost their data be
  // checked, so that they can vote again.
  void BeginPeriodicSyncBatch(JobTime now, milliseconds interval);
  // Syncs the jobs whose due run was queued because too many attempts were in progress, as many as
  // there is room for now. Each of these jobs may then attempt its run.
  void SyncJobsWithQueuedRun();
  // Calls StartSync() for each job whose `sync_at` has come, as far as the limit on concurrent
  // calls of SyncJob() allows.
  void SyncDueJobs();
  // All jobs take turns, by name, to have their records merged with the nodes' copies (J1). Starts
  // the merges for the next jobs of the current batch.
  void ContinuePeriodicSync();
  // Starts to merge the job's record with the nodes' copies. With `reserves_attempt`, room for one
  // attempt stays reserved until the sync has ended.
  void StartSync(JobEntry& entry, bool reserves_attempt);
  // Called when the job's record has been merged with the nodes' copies. Lets the job decide what
  // to do, starts or queues its attempt to run, and schedules the next merge.
  void OnSynced(JobEntry& entry, const JobSyncResult& result);
  // Erases a removed job that has nothing in progress or left to record. Returns whether it did.
  bool EraseIfRemovedAndIdle(JobEntry& entry);

  // Updates the job count and the sample of job names for the heartbeat.
  void DescribeJobs();
  // Begins a new load after a start or reload, or after jobs were put or removed (J17).
  void BeginLoadIfDue();
  // Sends a heartbeat if one is due (J14). Returns when the next one is due, or kJobNever while one
  // is in progress or none will follow.
  JobTime SendHeartbeatIfDue(JobTime now);
  // Lets the heartbeat show the last load, if the records of all jobs have it. Returns whether that
  // is new.
  bool AnnounceLoad();
  void SendHeartbeat();
  void OnHeartbeatAnswered(const QueryResult& result);
  // Returns the jobs that are ignored because their name belongs to somebody else. Maps the hash of
  // the name to the user whose job is ignored.
  std::map<std::uint64_t, std::string> JobNameConflicts() const;

  // Reacts to nodes of `group` that have restarted or lost their data, going by a sync's answers.
  void OnNodesAnswered(int group, const JobNodes& nodes);

  // Whether the attempts in progress, plus `reserved` future ones, have reached `max_running`.
  bool IsAtMaxRunning(std::size_t reserved = 0) const;
  // Whether another attempt may begin, if room is kept for `reserved` future ones.
  bool HasRoomForAttempt(std::size_t reserved = 0) const;
  // Counts a new attempt to run the job, and returns its ID.
  std::uint64_t AddAttempt(JobEntry& entry, bool is_extra);
  Attempt& AttemptWithId(std::uint64_t attempt_id);

  // Checks that the timers and the counts of syncs agree with the jobs.
  void CheckSyncInvariants() const;
  // Checks that the counts of attempts agree with the attempts, and stay within their limits.
  void CheckAttemptInvariants() const;

  JobHost& host_;      // Provides the clock, and the access to the nodes.
  JobRunner& runner_;  // Runs the jobs, and writes the log.
  SchedulerCoreOptions options_;
  std::map<std::string, JobEntry> entries_;  // By the job's name.
  // The `sync_at` and name of each job that has a sync scheduled. The names point into the jobs.
  std::set<std::pair<JobTime, std::string_view>> sync_timers_;
  // The names of the jobs whose due run waits until fewer attempts are in progress, oldest first.
  std::deque<std::string> jobs_with_queued_run_;
  std::map<std::uint64_t, Attempt> attempts_;  // The attempts that are not over, by ID.
  std::uint64_t last_attempt_id_ = 0;
  std::size_t starting_attempt_count_ = 0;  // How many attempts have not started their run yet.
  // How many calls of SyncJob() are waiting for the nodes. A heartbeat in progress counts as one.
  std::size_t syncs_in_progress_ = 0;
  // The number of attempts is limited. A job that leaves the queue is synced before it makes its
  // attempt, and meanwhile reserves one attempt within that limit. This counts the reservations.
  std::size_t reserved_attempt_count_ = 0;

  // This scheduler, and the heartbeats by which all schedulers show that they are alive (J14).
  KnownSchedulers schedulers_;
  // The time of the last start or reload, as the heartbeat publishes it. It changes only once the
  // records of all jobs have the new time.
  JobTime announced_loaded_at_{};
  JobTime announced_loaded_partly_at_{};  // Likewise, for a load with unreadable jobs.
  // When the last heartbeat was sent. Zero makes the next one due at once.
  JobTime last_heartbeat_at_{};
  // The conflicts about job names that the last heartbeat has reported.
  std::map<std::uint64_t, std::string> reported_name_conflicts_;
  bool have_jobs_changed_ = false;  // Whether a job was put or removed since the last Advance().
  bool is_reloading_ = false;       // Whether all jobs were put since the last Advance().
  bool needs_load_ = false;         // Whether a job was put or removed since the last load began.
  // Whether some job definitions could not be read at the last start or reload.
  bool has_unreadable_jobs_ = false;
  bool is_sending_heartbeat_ = false;
  bool has_sent_heartbeat_ = false;

  // All jobs take turns, in batches, to have their records merged with the nodes' copies (J1). This
  // is the name of the job whose turn came last.
  std::string last_periodically_synced_job_;
  // How many jobs of the current batch are still waiting for their turn.
  std::size_t periodic_syncs_left_ = 0;
  JobTime last_periodic_work_at_{};  // When BeginPeriodicSyncBatch() last ran.

  JobRetirer retirer_;
  NodeWatch node_watch_;
  // Whether some node has lost its data, and will not vote until JobHost::ReadmitNodes() is called.
  bool needs_readmission_ = false;

  bool is_stopped_ = false;
  bool is_in_call_ = false;  // Whether a call of this class, or a callback into it, is in progress.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_SCHEDULER_CORE_H_
