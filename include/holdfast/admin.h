// The arguments and results of administrative calls, such as `Client::ListLocks`, `Break` and
// `ListJobs`. The result of `Client::Inspect` is in holdfast/nodes.h.
//
//   const LockCursor cursor("order:*");
//   for (bool done = false; !done;) {
//     absl::StatusOr<LockPage> page = blocking_client.ListLocks(cursor);
//     if (!page.ok()) return page.status();
//     for (const LockVerdict& lock : page->locks) std::cout << lock.name << "\n";
//     done = page->done;
//   }
//
// Each result has a list `missing`, which names the servers whose data may be missing from it, with
// the reason. Such a server either did not reply, or it replied but grants no locks (kQuarantined
// or kRefused) and may lack keys. So check `missing` before you trust an empty result. If fewer
// than a quorum of the servers reply, the call fails with IsNoQuorum or kPermissionDenied, and
// `Failure::votes` lists the missing servers.
#ifndef HOLDFAST_ADMIN_H_
#define HOLDFAST_ADMIN_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "holdfast/errors.h"
#include "holdfast/options.h"
#include "holdfast/verdict.h"

namespace holdfast {

namespace detail {
struct AdminCalls;
struct BreakTargets;
struct LockListing;
enum class JobChange : std::uint8_t { kPause, kResume, kReset, kRetire, kAcknowledge };
}  // namespace detail

// The position in a listing of locks, which you pass to each call of `Client::ListLocks`. Copies
// share the position. Make a new cursor for each listing, and use it with one client, for one call
// at a time. A cursor may be destroyed before the end of the listing.
class LockCursor {
 public:
  // Makes a cursor for the locks whose names match the glob `pattern`. The pattern does not include
  // the key prefix. As in Redis, `*`, `?` and `[ab]` are wildcards, and a backslash escapes them.
  explicit LockCursor(std::string pattern = "*");

  // Makes a cursor for the locks that match `pattern`, with a time limit. A listing scans all keys
  // of the servers. If it is not finished within `limit` of its first call, it fails with
  // kDeadlineExceeded.
  LockCursor(std::string pattern, std::optional<std::chrono::milliseconds> limit);

 private:
  friend struct detail::AdminCalls;
  std::shared_ptr<detail::LockListing> listing_;
};

// One page of a listing of locks, as `Client::ListLocks` returns it.
struct LockPage {
  // The locks on this page, in no particular order. Only the last page has none.
  std::vector<LockVerdict> locks = {};

  // Whether the listing is complete. This is true only on the last page, which has no locks.
  bool done = false;

  // The servers whose locks may be missing from the listing, because they are unresponsive or grant
  // no locks. This is set only on the last page.
  std::vector<NodeVote> missing = {};
};

// The holders that `Client::Break` will remove by force, as `Client::PrepareBreak` found them.
struct BreakPlan {
  // The state of the lock, including all its readers or permits. If `lock.claims` is empty, there
  // is nothing to remove.
  LockVerdict lock = {};

  // The servers that are unresponsive or grant no locks, so that the plan may lack their keys.
  std::vector<NodeVote> missing = {};

  // Opaque data that tells Break which keys to remove. Pass it on unchanged.
  std::shared_ptr<const detail::BreakTargets> targets = {};
};

// The result of `Client::Break`, which removes a lock by force.
struct BreakResult {
  // Whether the call removed anything. It is false if the keys in the plan were already gone, or if
  // somebody has acquired the lock since the plan was made.
  bool removed = false;

  // The state of the lock after the call. Somebody else may hold it by now.
  LockVerdict lock = {};

  // The servers that are unresponsive or grant no locks. A server that did not reply may keep the
  // lock's key until it expires.
  std::vector<NodeVote> missing = {};
};

// The options of `Client::CheckRestart`.
struct RestartCheckOptions {
  // How long the check waits for locks that would not survive the stop of another server. In that
  // time, their holders may release them, or write them back to the servers that lack them. The
  // wait is capped at half of `ClientOptions::max_ttl`, because every lock with `auto_extend` has
  // been extended by then.
  std::chrono::milliseconds patience{1'000};

  // The time limit for each listing of all locks that the check makes (see LockCursor).
  std::optional<std::chrono::milliseconds> scan_limit = {};
};

// The result of `Client::CheckRestart`, which says whether you can stop any one server now without
// interrupting locks.
struct RestartCheck {
  // The possible answers of a restart check.
  enum class State {
    // Any one server may be stopped now. On a cluster, this permits only a failover.
    kSafe,
    // Waiting will not help, because there is no quorum without one of the servers even when all
    // are healthy. That is always so with a single server.
    kNever,
    // Too few servers grant locks, or the servers changed during the check. Check again later.
    kNodes,
    // Stopping a server could end some held locks, or let leftover keys block a name.
    kLocks,
    // The check failed, because the locks could not be read or the servers refuse this client.
    kUnknown,
  };

  // The keys of a `keep_for` lock that remain on too few servers for the lock to be held. Usually,
  // the lock's release did not reach these servers. Until the keys expire, these servers cannot
  // grant the lock to anybody else.
  struct Leftover {
    // The name of the lock that has left the keys behind.
    std::string name = {};

    // The `ClientOptions::owner` of the client that wrote the keys.
    std::string owner = {};

    // The servers that still have a key, named as in `NodeStatus::node`.
    std::vector<std::string> nodes = {};

    // The time until the leftover keys expire, or nullopt if they never do.
    std::optional<std::chrono::milliseconds> remaining = {};

    // The owner that holds a newer lock of this name on the other servers, if there is one. In that
    // case, `Client::Break` would remove the newer lock, and the leftover keys would stay.
    std::optional<std::string> holder = {};

    // Whether the keys are certainly leftovers. It is false if some server does not reply or grants
    // no locks, because the lock may then still be held.
    bool is_certain = false;

    // Whether these keys would keep everybody from acquiring the lock if one more server stopped.
    bool forbids_restart = false;
  };

  // The answer of the check. Stop a server only if it is kSafe.
  State state = State::kUnknown;

  // Why no server should be stopped now, as a message for people. Empty for kSafe.
  std::string reason = {};

  // The error that made the check fail, if `state` is kUnknown.
  absl::Status error = {};

  // The servers that grant no locks now, each with the reason.
  std::vector<NodeVote> missing = {};

  // The number of held locks that could be lost if one more server stopped.
  std::size_t locks_without_spare = 0;

  // Up to 5 of the locks that `locks_without_spare` counts.
  std::vector<LockVerdict> locks = {};

  // Whether the locks are stored on a single Redis Cluster. In that case, kSafe permits a failover,
  // but not stopping a master, which could take the whole cluster down.
  bool on_cluster = false;

  // The keys that `keep_for` locks have left behind, sorted by name. The check looks for them if
  // `state` is kSafe, kLocks or kNever.
  std::vector<Leftover> leftovers = {};

  // The number of `keep_for` locks that would stop a rolling restart halfway. They would survive
  // the stop of one server now, but not after the servers with `NodeStatus::may_restart_empty` have
  // restarted, because nobody writes these locks back.
  std::size_t kept_locks_at_risk = 0;

  // Up to 5 of the locks that `kept_locks_at_risk` counts.
  std::vector<LockVerdict> kept_locks = {};
};

// A scheduler process, as described by the last heartbeat that it wrote to the servers.
struct SchedulerRecord {
  // A wall-clock time, in milliseconds since 1970.
  using Time = std::chrono::sys_time<std::chrono::milliseconds>;

  // The name of the host on which the scheduler runs.
  std::string host = {};

  // The scheduler's process ID on its host.
  std::int64_t pid = 0;

  // The version of Holdfast that the scheduler runs.
  std::string version = {};

  // The file or directory from which the scheduler reads its jobs, or its
  // `SchedulerOptions::source`.
  std::string file = {};

  // The number of jobs that the scheduler has, including those in `standing_by`.
  std::size_t jobs = 0;

  // The number of jobs that this scheduler has but does not run, because a different schedule is in
  // force for them.
  std::size_t standing_by = 0;

  // The time of the scheduler's last heartbeat, by the servers' clocks.
  Time seen{};

  // Whether the scheduler has sent a heartbeat within the last 15 s.
  bool alive = false;

  // The name that this scheduler shares with all others that should have the same jobs
  // (`SchedulerOptions::group`).
  std::string group = {};

  // Since when the scheduler has failed to reload its jobs, or nullopt if it has not failed. After
  // a failed reload, it may run jobs that are no longer in its file.
  std::optional<Time> reload_failed_since = {};
};

// The history, schedule and state of a job, as the servers have recorded them.
struct JobRecord {
  // A wall-clock time, in milliseconds since 1970.
  using Time = std::chrono::sys_time<std::chrono::milliseconds>;

  // One run of a job, which may still be in progress.
  struct Run {
    // The scheduled time of this run.
    Time planned{};

    // When the run started, by a server's clock.
    Time began{};

    // When the run ended, by a server's clock. It is nullopt while the run is in progress, and if
    // its process died.
    std::optional<Time> ended = {};

    // How the run ended, such as "ok" or "exit 3" (see `Lock::SetOutcome`).
    std::string outcome = {};

    // The `ClientOptions::owner` of the client that ran the job.
    std::string owner = {};

    // The fencing token of the lock under which the run started.
    std::uint64_t fence = 0;

    // Whether the run holds no lock, because the job allows overlapping runs (`Overlap::kAllow`).
    // If such a run has not `ended`, it may be in progress even though `running` is false.
    bool overlaps = false;

    // Whether this run may be a repeat, because Redis may have lost the record of an earlier run
    // (see `Lock::may_repeat`).
    bool may_repeat = false;

    // What started the run: a scheduler, a host's own timer such as cron, or an operator.
    Trigger trigger = Trigger::kSchedule;

    // The scheduled time that this run repeats, if `trigger` is kRepeat. It may be missing until
    // the run has ended.
    std::optional<Time> repeat_of = {};

    // The last part of what a failed run wrote to stderr, if the job has `keepOutput`. It may have
    // any bytes.
    std::string output = {};

    // How often the run was retried after a failed attempt. It is 0 until the run has ended.
    int retries = 0;
  };

  // A series of consecutive scheduled times for which no run is recorded, all for the same reason.
  struct Gap {
    // The reasons why a scheduled time can have no recorded run.
    enum class Kind : std::uint8_t {
      // The job may or may not have run, because its host died or too many servers lost their data.
      kUnknown,
      // The job should have run, and did not.
      kMissed,
      // The job was paused, or its previous run was still in progress.
      kSkipped,
    };

    // The first scheduled time that has no run.
    Time first{};

    // The last scheduled time that has no run. It equals `first` if there is only one.
    Time last{};

    // Whether the runs were missed, were skipped, or have an unknown outcome.
    Kind kind = Kind::kUnknown;

    // Why no run is recorded, as a message for people.
    std::string reason = {};

    // For kMissed, whether a host tried to run the job, but could not start its command.
    bool failed_start = false;

    // For kUnknown, the time at which the servers refused the run, if they did refuse it.
    Time refused_at{};
  };

  // A job's schedule, as its schedulers have registered it on the servers.
  struct Schedule {
    // The cron expression or interval, in the syntax of `CronTimes::Parse`.
    std::string times = {};

    // The time zone in which `times` is interpreted, such as "UTC" or "Europe/Berlin".
    std::string zone = {};

    // How long after each scheduled time this job starts, because of `JobOptions::spread`.
    std::chrono::seconds delay{0};

    // The start time of the scheduler that registered this schedule.
    Time since{};

    // When the next run is due, which is in the past if the job is late. It is the oldest scheduled
    // time that has no outcome yet, plus `delay`. It is nullopt if this process cannot parse the
    // schedule.
    std::optional<Time> due = {};

    // Where the job is defined, such as "/etc/crontab:12". Empty if its scheduler does not say.
    std::string origin = {};

    // Since when no scheduler with this schedule has been running, or nullopt if one is running. It
    // is never set for schedulers of old versions that write no heartbeats.
    std::optional<Time> unattended_since = {};

    // Since when it has been unknown whether the job's scheduler is alive, because the servers have
    // no room for its heartbeat. In that case, this is set instead of `unattended_since`.
    std::optional<Time> unmonitored_since = {};

    // How long a run may last with all its retries, according to the job's `timeout` or `max_run`.
    // 0 means no limit.
    std::chrono::milliseconds time_limit{0};

    // The latest scheduled time for which no run will start any more, for example because the job
    // was resumed after it. That holds for all earlier times too, even if `delay` would put their
    // start in the future.
    Time closed_up_to{};

    // The `SchedulerOptions::group` of the scheduler that reported `origin`.
    std::string group = {};
  };

  // A live scheduler that has the job enabled, but does not run it. Another scheduler has since
  // registered a different schedule for the job, or has disabled it.
  struct Standby {
    // The host of the scheduler that does not run the job.
    std::string host = {};

    // The file or directory from which that scheduler reads its jobs (see `SchedulerRecord::file`).
    std::string file = {};

    // Since when the other schedule has been in force, or the job has been disabled.
    Time since{};

    // Whether the scheduler has named this job as one that it does not run. A scheduler of version
    // 1.0.0 reports only the number of such jobs, so for it this record is a guess.
    bool is_certain = true;
  };

  // A clash of job names. A user's crontab has a job of this name, but the name belongs to a system
  // file or to another user.
  struct Conflict {
    // The user whose crontab has the conflicting job.
    std::string user = {};

    // The host of the scheduler that reports the conflict.
    std::string host = {};
  };

  // A report that live schedulers of different groups have this job, with the same schedule. Each
  // run then takes place in only one of the groups (see `SchedulerOptions::group`).
  struct Sharing {
    // The names of the scheduler groups that have the job, sorted. The group of a scheduler of
    // version 1.1.0 may be missing.
    std::vector<std::string> groups = {};

    // The earliest time at which one of the live schedulers found that the job is shared.
    Time since{};
  };

  // A report that a host could not start the job's command.
  struct FailedStart {
    // The latest scheduled time at which the start failed on this host for this reason.
    Time planned{};

    // The host that could not start the command.
    std::string host = {};

    // Why the command could not be started. The message may name the program, but never includes
    // its arguments.
    std::string reason = {};
  };

  // A record that somebody has told the health check to ignore the job's earlier failed, missed and
  // unknown runs (see `Client::AcknowledgeJob`).
  struct Acknowledgement {
    // The latest scheduled time that is acknowledged. Runs that ended only after the
    // acknowledgement are not covered.
    Time up_to{};

    // When the runs were acknowledged.
    Time at{};

    // Who acknowledged the runs, as passed to `Client::AcknowledgeJob`.
    std::string by = {};
  };

  // The job's name, which is also the name of its lock.
  std::string name = {};

  // About the last 20 runs, the latest first.
  std::vector<Run> runs = {};

  // Whether the latest run still holds the job's lock.
  bool running = false;

  // When the job was paused, or nullopt if it is not paused.
  std::optional<Time> paused_since = {};

  // Who paused the job, as passed to `Client::PauseJob`. Empty if the job is not paused.
  std::string paused_by = {};

  // About the last 20 series of scheduled times that have no run, the latest first. If a run was
  // reported late, its time may appear both in `runs` and in a gap of the kind kUnknown. In that
  // case, the run did take place.
  std::vector<Gap> gaps = {};

  // The job's registered schedule. It is nullopt if the job is retired, or if no scheduler has the
  // job, as with RunOnce.
  std::optional<Schedule> schedule = {};

  // When the job was retired, which means that no more runs are expected. A job retires when its
  // schedulers disable it or no longer have it, or through `Client::RetireJob`.
  std::optional<Time> retired_since = {};

  // When the last run with the outcome "ok" ended, or nullopt if none is recorded.
  std::optional<Time> last_success = {};

  // The future time until which the job cannot run, because it has already run for that time. This
  // happens if clocks were ahead, and `Client::ResetJob` unblocks the job.
  std::optional<Time> blocked_until = {};

  // When this record was read, by the servers' clocks.
  Time read_at{};

  // The time up to which too many servers may have lost the records of runs, so that the history
  // may be incomplete. With `Unknown::kSkip`, they refuse any run whose scheduled time is at most
  // `Firing::apart` after this time. It is also set for a job that has never run.
  std::optional<Time> forgotten_up_to = {};

  // When the last failed run ended, even if that run is too old to be in `runs`.
  std::optional<Time> last_failure = {};

  // The last scheduled time whose outcome is unknown, even if it is too old to be in `runs` or
  // `gaps`.
  std::optional<Time> last_unknown = {};

  // Set if a user's crontab has a job of this name, although the name belongs to a system file or
  // to another user.
  std::optional<Conflict> conflict = {};

  // Set if a live scheduler has this job but does not run it, because another scheduler has changed
  // its schedule or disabled it.
  std::optional<Standby> standby = {};

  // Set if schedulers of different groups have this job, so that each run takes place in only one
  // of the groups.
  std::optional<Sharing> sharing = {};

  // The last 5 reports that a host could not start the job's command, the latest first.
  std::vector<FailedStart> failed_starts = {};

  // The last 10 acknowledgements by `Client::AcknowledgeJob`, the latest first.
  std::vector<Acknowledgement> acknowledgements = {};

  // Whether `retired_since` is only a guess. The job's scheduler has stopped, and the other
  // schedulers of its group do not have the job, but its host may just be down. `Client::RetireJob`
  // confirms the retirement.
  bool is_retirement_guessed = false;

  // Whether the job is retired because its scheduler has disabled it.
  bool is_disabled = false;

  // The live schedulers of this job whose last reload has failed. A heartbeat lists only some of a
  // scheduler's jobs, so the list may include a scheduler that lacks this job, but has other jobs
  // in common with this job's schedulers.
  std::vector<SchedulerRecord> failed_reloads = {};
};

// All jobs and schedulers that the servers know, as `Client::ListJobs` returns them.
struct JobList {
  // The jobs that were scheduled, run or paused within the last 400 days, sorted by name.
  std::vector<JobRecord> jobs = {};

  // The servers that are unresponsive or grant no locks, so that their records may be missing.
  std::vector<NodeVote> missing = {};

  // The schedulers that have sent a heartbeat in the last hour and have not stopped, sorted by
  // host. Schedulers of old versions that write no heartbeats are not listed.
  std::vector<SchedulerRecord> schedulers = {};

  // Whether `schedulers` is incomplete, because the servers have no room for all heartbeats.
  bool has_unlisted_schedulers = false;
};

// The record of one job, as `Client::InspectJob` returns it.
struct JobInspection {
  // The job's history, schedule and state. If the job has never run, `job.runs` is empty.
  JobRecord job = {};

  // The servers that are unresponsive or grant no locks, so that their records may be missing.
  std::vector<NodeVote> missing = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_ADMIN_H_
