// SchedulerCore: the jobs of one scheduler. It decides when each job is synced, limits the syncs
// and runs in progress, and sends the scheduler's heartbeat. The library's Scheduler, the program
// and the simulator all run this class.
//
// A *sync* merges the scheduler's copy of a job's record with the copies on the nodes. An *attempt*
// tries to acquire a job's lock and run the job. A *slot* is room for one more attempt.
// Numbers such as J17 refer to the rules in docs/internals/jobs.md.
#ifndef HOLDFAST_JOBS_SCHEDULER_CORE_H_
#define HOLDFAST_JOBS_SCHEDULER_CORE_H_

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "jobs/job_host.h"
#include "jobs/job_sync.h"
#include "jobs/scheduled_job.h"

namespace holdfast::core {

struct SchedulerCoreOptions {
  std::string key_prefix = {};
  milliseconds max_ttl{0};      // The longest TTL of a lock, and so the length of a quarantine.
  std::size_t max_running = 0;  // The most attempts and runs at a time. 0 means no limit.
};

// The other functions only note what has to be done, and Advance() does it. So call Advance() after
// each of them, and after each answer of the nodes.
//
// The scheduler must not be destroyed while it waits for answers. That has no assertion, because a
// destructor cannot throw.
class SchedulerCore {
 public:
  SchedulerCore(JobHost& host, JobListener& listener, SchedulerCoreOptions options)
      : host_(host), listener_(listener), options_(std::move(options)) {}

  // Starts the heartbeat. Put() the first jobs before the next Advance(), or other schedulers
  // conclude that they were removed from this scheduler's file.
  void StartHeartbeat(std::string id, SchedulerRecord self);
  // Sets whether some jobs could not be read. While that is so, the heartbeat does not show a
  // reload, so nobody concludes that the missing jobs were removed (J17).
  void SetIncomplete(bool is_incomplete);

  // Adds a job, or replaces its definition. `defined_at` is when the scheduler got the definition.
  // Runs in progress continue, also after Remove().
  // `rivals` are jobs in the crontabs of other users, and must have the same name. If the name
  // belongs to one of these users, that job replaces `spec`, unless `spec` outranks it (J19).
  void Put(JobSpec spec, JobTime defined_at, std::vector<JobSpec> rivals = {});
  void Remove(const std::string& name);
  // Starts no further runs. The ends of the runs in progress are still recorded.
  void Stop();
  // After Stop() and Advance(): whether nothing is in progress or left to record.
  bool is_idle() const { return attempts_.empty() && syncs_in_progress_ == 0; }

  // Whether a sync or a heartbeat waits for the nodes' answers.
  bool is_syncing() const { return syncs_in_progress_ > 0; }
  // Syncs all jobs, because the host has connected again, perhaps to other nodes. is_syncing() must
  // be false.
  void UseNodes(std::string key_prefix, milliseconds max_ttl);

  // Starts the syncs and the heartbeat that are due. Returns when the next call is due.
  JobTime Advance();

  // The listener reports the progress of an attempt with the next three functions. `attempt_id`
  // must come from JobListener::StartAttempt(), and the attempt must not be over.
  //
  // Call this once the attempt has the lock. If it returns false, withdraw without running the job.
  bool MayStart(std::uint64_t attempt_id);
  // Call this when the run has started, and again when it has ended.
  void OnRun(std::uint64_t attempt_id, const StartedRun& run);
  // The last call for each attempt. `error` says why the run has not started, unless another host
  // has taken it. `failed_start` means that this host cannot start the job's command.
  void OnAttemptOver(std::uint64_t attempt_id, const std::string& error, bool failed_start);

 private:
  // A job, and the state of its syncs and attempts.
  struct Entry {
    ScheduledJob job;
    JobTime sync_at = kJobNever;
    int attempt_count = 0;  // How many of the job's attempts are not over yet.
    bool is_syncing = false;
    bool needs_another_sync = false;  // Whether another sync became due during the one in progress.
    // Whether the job was redefined, or an attempt has reported, since the current sync began.
    bool has_changed_during_sync = false;
    // Whether a run's start or end was reported after the last sync began.
    bool has_unsynced_run = false;
    bool is_removed = false;   // A removed job stays until its runs have ended and were synced.
    bool awaits_slot = false;  // Whether the job is queued in `awaiting_slot_`.
  };
  // How many nodes can vote: all, a quorum, or fewer. A later value is worse.
  enum class Health { kAllVote, kDegraded, kNoQuorum };
  struct Attempt {
    Entry* entry = nullptr;
    bool has_started_run = false;
  };
  class ReentryCheck;

  void SetSyncTime(Entry& entry, JobTime time);
  void SyncSoon(Entry& entry);
  void SyncAllSoon();
  void Tick(JobTime now, milliseconds interval);
  void SyncJobsAwaitingSlot();
  void SyncDueJobs();
  void ContinuePeriodicSync();
  void Sync(Entry& entry, bool is_for_slot);
  void OnSynced(Entry& entry, const JobSyncResult& result);
  bool EraseIfDone(Entry& entry);

  void NoteLoad();
  JobTime SendHeartbeatIfDue(JobTime now);
  void SendHeartbeat();
  void OnHeartbeatAnswered(const QueryResult& result);
  std::map<std::uint64_t, std::string> Conflicts() const;

  void ObserveNodes(int group, const JobNodes& nodes);
  void LogHealthChange(int group, const JobNodes& nodes);
  void LogRecovery(Health health, const JobNodes& nodes);

  // `reserved` counts slots that are promised to jobs whose sync is in progress.
  bool IsAtMaxRunning(std::size_t reserved = 0) const;
  bool HasSlot(std::size_t reserved = 0) const;
  void BeginAttempt(Entry& entry);
  Attempt& AttemptWithId(std::uint64_t attempt_id);

  void CheckSyncInvariants() const;
  void CheckAttemptInvariants() const;

  JobHost& host_;
  JobListener& listener_;
  SchedulerCoreOptions options_;
  std::map<std::string, Entry> entries_;  // By the job's name.
  // The `sync_at` and name of each job that has a sync scheduled. The names point into the jobs.
  std::set<std::pair<JobTime, std::string_view>> sync_timers_;
  // The names of the jobs whose due run waits until fewer attempts are in progress, oldest first.
  std::deque<std::string> awaiting_slot_;
  std::map<std::uint64_t, Attempt> attempts_;  // The attempts that are not over, by ID.
  std::uint64_t last_attempt_id_ = 0;
  std::size_t starting_attempt_count_ = 0;  // How many attempts have not started their run yet.
  std::size_t syncs_in_progress_ = 0;  // How many syncs are in progress. A heartbeat counts as one.
  // How many of the syncs in progress are of jobs that have been promised a slot.
  std::size_t reserved_slots_ = 0;

  // The heartbeat, which shows other schedulers that this one is alive (J14).
  KnownSchedulers schedulers_;
  JobTime published_load_{};  // The start or reload that the heartbeat shows.
  // When the last heartbeat was sent. Zero makes the next one due at once.
  JobTime last_heartbeat_at_{};
  std::map<std::uint64_t, std::string> reported_conflicts_;  // As sent in the last heartbeat.
  bool have_jobs_changed_ = false;  // Whether a job was put or removed since the last Advance().
  bool is_incomplete_ = false;      // Whether some jobs could not be read at the last load.
  bool is_sending_heartbeat_ = false;

  // The periodic sync, which takes all jobs in turn, some at each tick (J1).
  std::string last_periodic_job_;  // The name of the job that the periodic sync took last.
  // How many more jobs the periodic sync takes without waiting for the next tick.
  std::size_t periodic_syncs_left_ = 0;
  JobTime last_tick_at_{};

  // What the syncs have shown about the nodes.
  // The last JobNode::incarnation, by group and node.
  std::map<int, std::vector<std::string>> node_incarnations_;
  std::map<int, Health> unhealthy_groups_;   // The groups in which some node does not vote.
  Health logged_health_ = Health::kAllVote;  // What the log last said about the nodes.
  // What the last log line about failing nodes said, and when it was written.
  Health last_logged_failure_ = Health::kAllVote;
  JobTime failure_logged_at_{};
  bool needs_readmission_ = false;  // Whether the next tick calls JobHost::Readmit().

  bool is_stopped_ = false;
  bool is_in_call_ = false;  // Whether a call of this class, or a callback into it, is in progress.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_SCHEDULER_CORE_H_
