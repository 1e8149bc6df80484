// SchedulerCore: the jobs of one scheduler. Decides when each job is synced, and bounds the syncs
// and the runs in progress. The library's Scheduler, the program and the simulator all run this
// class.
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
  milliseconds max_ttl{0};      // The length of a quarantine.
  std::size_t max_running = 0;  // 0: no limit.
};

// Calls only note what has to be done. After any of them, and after any answer of the nodes, the
// owner calls Advance(). The scheduler must not be destroyed while it waits for answers.
class SchedulerCore {
 public:
  SchedulerCore(JobHost& host, JobListener& listener, SchedulerCoreOptions options)
      : host_(host), listener_(listener), options_(std::move(options)) {}

  // Starts the heartbeat. Put the first jobs before the next Advance(), or they count as dropped.
  void Introduce(std::string id, SchedulerRecord self);
  // While some jobs could not be read, none counts as dropped (J17).
  void SetIncomplete(bool incomplete) { incomplete_ = incomplete; }

  // Adds a job, or replaces its definition. Runs in progress continue, also after Remove().
  // `rivals` are jobs of the same name in the crontabs of other users. If the name belongs to one
  // of these users, that job takes the place of `spec`, unless `spec` is from a system file (J19).
  void Put(JobSpec spec, JobTime start, std::vector<JobSpec> rivals = {});
  void Remove(const std::string& name);
  // Starts nothing more. The ends of the runs in progress are still recorded.
  void Stop() { stopped_ = true; }
  // Whether nothing is in progress or left to record, after Stop() and Advance().
  bool idle() const { return attempts_.empty() && syncing_ == 0; }

  bool is_syncing() const { return syncing_ > 0; }
  // The host has connected again, perhaps to other nodes. No sync may be in progress.
  void UseNodes(std::string key_prefix, milliseconds max_ttl);

  // Starts the syncs that are due, and returns when it must be called again.
  JobTime Advance();

  // The progress of an attempt. Once the listener has the lock, it calls MayStart(), and withdraws
  // if that returns false. It calls OnRun() when the run has started, and again with its end.
  bool MayStart(std::uint64_t attempt);
  void OnRun(std::uint64_t attempt, const StartedRun& run);
  // The last call for each attempt. `error` says why the run has not started, unless another host
  // has taken it. With `failed_start`, this host cannot start the job's command.
  void OnAttemptOver(std::uint64_t attempt, const std::string& error, bool failed_start);

 private:
  struct Entry {
    ScheduledJob tracker;
    JobTime sync_at = kJobNever;
    int attempts = 0;
    bool syncing = false;
    bool sync_again = false;
    bool outdated = false;  // The job or its run has changed during the sync.
    bool unsaved = false;   // A run was reported, and no sync has begun since.
    bool removed = false;
    bool awaits_slot = false;
  };
  enum class Health { kAllVote, kDegraded, kNoQuorum };
  struct Attempt {
    Entry* entry = nullptr;
    bool started = false;
  };

  void Schedule(Entry& entry, JobTime time);
  void SyncSoon(Entry& entry);
  void NoteLoad();
  JobTime Beat(JobTime now);
  void SendHeartbeat();
  std::map<std::uint64_t, std::string> Conflicts() const;
  void Sweep();
  void Sync(Entry& entry, bool for_slot);
  void OnSynced(Entry& entry, const JobSyncResult& result);
  void Watch(int group, const JobNodes& nodes);
  void ReportHealth(int group, const JobNodes& nodes);
  bool is_full(std::size_t reserved = 0) const;
  bool HasSlot(std::size_t reserved = 0) const;
  bool EraseIfDone(Entry& entry);

  JobHost& host_;
  JobListener& listener_;
  SchedulerCoreOptions options_;
  std::map<std::string, Entry> entries_;
  std::set<std::pair<JobTime, std::string_view>> timers_;
  std::deque<std::string> awaiting_slot_;
  std::map<std::uint64_t, Attempt> attempts_;
  std::uint64_t last_attempt_ = 0;
  std::size_t starting_ = 0;  // The attempts whose runs have not started.
  std::size_t syncing_ = 0;
  std::size_t syncing_for_slot_ = 0;

  // J14
  KnownSchedulers schedulers_;
  JobTime published_{};  // SchedulerHeartbeat::loaded.
  JobTime beat_at_{};
  std::map<std::uint64_t, std::string> reported_conflicts_;
  bool jobs_changed_ = false;  // Since the last Advance().
  bool incomplete_ = false;
  bool beating_ = false;

  // J1: all jobs are synced in turn.
  std::string swept_;         // The job that was synced last.
  std::size_t to_sweep_ = 0;  // How many jobs follow without a pause.
  JobTime last_tick_{};
  std::map<int, std::vector<std::string>> lives_;  // JobNode::life, by group and node.
  std::map<int, Health> troubled_;                 // The groups in which some node does not vote.
  Health reported_ = Health::kAllVote;
  Health worst_reported_ = Health::kAllVote;  // At trouble_reported_at_.
  JobTime trouble_reported_at_{};
  bool readmit_ = false;
  bool stopped_ = false;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_SCHEDULER_CORE_H_
