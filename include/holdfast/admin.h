// The arguments and results of administration: `Client::ListLocks`, `Break`, `ListJobs` and so on.
// The result of `Client::Inspect` is in holdfast/nodes.h.
//
//   const LockCursor cursor("order:*");
//   for (bool done = false; !done;) {
//     absl::StatusOr<LockPage> page = blocking_client.ListLocks(cursor);
//     if (!page.ok()) return page.status();
//     for (const LockVerdict& lock : page->locks) std::cout << lock.name << "\n";
//     done = page->done;
//   }
//
// Each result names the `missing` nodes, with the reason. Such a node has failed to answer, or its
// vote is kQuarantined or kRefused: the node has answered, but does not vote, and may lack keys. So
// check `missing` before you trust an empty result. If fewer than a quorum of nodes answer, the
// call fails with IsNoQuorum or kPermissionDenied, and `Failure::votes` has the missing nodes.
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

// The position in a listing of locks. Copies share the position. Make a new cursor for each
// listing, and use it with one client, for one call at a time. A cursor may be destroyed before the
// end of the listing.
class LockCursor {
 public:
  // `pattern` is a glob for names without the key prefix, as in Redis: *, ?, [ab], and \ to escape.
  explicit LockCursor(std::string pattern = "*");
  // A listing scans all keys of the servers. If that takes longer than `limit` from the first call,
  // the listing ends with kDeadlineExceeded.
  LockCursor(std::string pattern, std::optional<std::chrono::milliseconds> limit);

 private:
  friend struct detail::AdminCalls;
  std::shared_ptr<detail::LockListing> listing_;
};

struct LockPage {
  std::vector<LockVerdict> locks = {};  // In no order. Empty only on the last page.
  bool done = false;                    // This is the last page, which has no locks.
  std::vector<NodeVote> missing = {};   // Set on the last page.
};

// A lock as `Client::PrepareBreak` found it.
struct BreakPlan {
  LockVerdict lock = {};  // With all readers or permits. Without `claims`, there is nothing to do.
  std::vector<NodeVote> missing = {};
  std::shared_ptr<const detail::BreakTargets> targets = {};  // Identifies the keys.
};

struct BreakResult {
  bool removed = false;   // False if the keys of the plan were gone, or are in use.
  LockVerdict lock = {};  // The lock afterwards. Somebody else may hold it by now.
  std::vector<NodeVote> missing = {};
};

struct RestartCheckOptions {
  // How long the holders without a spare node get to release their locks, or to be repaired.
  // Capped at half of `ClientOptions::max_ttl`. By then, each lock with `auto_extend` was extended.
  std::chrono::milliseconds patience{1'000};
  // The longest time for one listing of the locks, as in LockCursor.
  std::optional<std::chrono::milliseconds> scan_limit = {};
};

// Whether any one server may be stopped now, as `Client::CheckRestart` found it.
struct RestartCheck {
  enum class State {
    kSafe,
    kNever,    // The quorum depends on one server even if all nodes vote.
    kNodes,    // Too few nodes vote, or the nodes changed during the check. Check again later.
    kLocks,    // Some holders have no node to spare, or leftover keys are in the way.
    kUnknown,  // The locks could not be read, or the nodes refuse this client.
  };

  // The keys of a kept lock that have no quorum, usually because its release has missed these
  // nodes. Until the keys expire, these nodes cannot grant the name.
  struct Leftover {
    std::string name = {};
    std::string owner = {};
    std::vector<std::string> nodes = {};                      // As NodeStatus::node.
    std::optional<std::chrono::milliseconds> remaining = {};  // nullopt if the keys never expire.
    // The owner of the lock that now has this name, if there is one. In that case, `Client::Break`
    // removes that lock, and the leftover keys stay.
    std::optional<std::string> holder = {};
    // False if some node does not answer or does not vote. Then the lock is perhaps still held.
    bool is_certain = false;
    bool forbids_restart = false;  // Nobody could acquire the name if one more server stopped.
  };

  State state = State::kUnknown;
  std::string reason = {};             // For people. Empty for kSafe.
  absl::Status error = {};             // kUnknown: the cause.
  std::vector<NodeVote> missing = {};  // The nodes that do not vote.
  std::size_t locks_without_spare = 0;
  std::vector<LockVerdict> locks = {};  // At most 5 of these locks.
  // The nodes are seats of one cluster. Then kSafe permits a fail-over, but not the stop of a
  // master, which may take the whole cluster down.
  bool on_cluster = false;
  std::vector<Leftover> leftovers = {};  // Sorted by name. Set for kSafe, kLocks and kNever.
  // The kept locks that have a node to spare now, but not after the nodes with `may_restart_empty`
  // have restarted. Nobody repairs them, so they would stop a rolling restart halfway.
  std::size_t kept_locks_at_risk = 0;
  std::vector<LockVerdict> kept_locks = {};  // At most 5 of these locks.
};

// A scheduler, as its last heartbeat describes it.
struct SchedulerRecord {
  using Time = std::chrono::sys_time<std::chrono::milliseconds>;

  std::string host = {};
  std::int64_t pid = 0;
  std::string version = {};
  std::string file = {};  // The jobs file or folder, or SchedulerOptions::source.
  std::size_t jobs = 0;
  std::size_t standing_by = 0;  // The jobs among these for which another schedule is in force.
  Time seen{};                  // By the clocks of the nodes.
  bool alive = false;           // False after 15 s without a heartbeat.
  std::string group = {};       // See SchedulerOptions::group.
  // Since when its reloads have failed, so that it runs jobs that its file may no longer have.
  std::optional<Time> reload_failed_since = {};
};

// What the nodes have recorded of a scheduled job.
struct JobRecord {
  using Time = std::chrono::sys_time<std::chrono::milliseconds>;

  struct Run {
    Time planned{};                  // The scheduled time.
    Time began{};                    // By the clock of a node, as `ended`.
    std::optional<Time> ended = {};  // nullopt while the job runs, or if its process died.
    std::string outcome = {};        // See Lock::SetOutcome.
    std::string owner = {};
    std::uint64_t fence = 0;
    bool overlaps = false;    // The run holds no lock (Overlap::kAllow), so it may be in progress.
    bool may_repeat = false;  // See Lock::may_repeat.
    Trigger trigger = Trigger::kSchedule;
    // With kRepeat, the scheduled time that the run repeats. It may be missing until the run's end.
    std::optional<Time> repeat_of = {};
    // The end of the stderr of a failed run, if its job has `keepOutput`. It may have any bytes.
    std::string output = {};
    int retries = 0;  // How often a failed attempt was repeated. 0 until the run has ended.
  };

  // Consecutive scheduled times for which no run is recorded, all for the same reason.
  struct Gap {
    enum class Kind : std::uint8_t {
      kUnknown,  // The job may have run: its host died, or too many nodes lost their data.
      kMissed,   // The job should have run, and did not.
      kSkipped,  // The job was paused, or its previous run was still in progress.
    };
    Time first{};
    Time last{};
    Kind kind = Kind::kUnknown;
    std::string reason = {};    // For people.
    bool failed_start = false;  // kMissed: a host tried, and could not start the command.
    Time refused_at{};          // kUnknown: when the nodes refused the run, if they have done so.
  };

  // The schedule that the job's schedulers have registered.
  struct Schedule {
    std::string times = {};  // The arguments of CronTimes::Parse.
    std::string zone = {};
    std::chrono::seconds delay{0};  // The job's part of JobOptions::spread.
    Time since{};                   // When the scheduler started that registered it.
    // When the oldest scheduled time without an outcome is due, including the delay. It is in the
    // past if the job is late. nullopt if this process cannot parse the schedule.
    std::optional<Time> due = {};
    // Where the job is defined, such as "/etc/crontab:12". Empty if its scheduler does not say.
    std::string origin = {};
    // All schedulers that had this schedule are gone. Never set for those of earlier releases.
    std::optional<Time> unattended_since = {};
    // Set instead if the nodes have no room for the heartbeat of the job's scheduler, which may
    // therefore be alive.
    std::optional<Time> unmonitored_since = {};
    // How long a run may last with all its retries, by its `timeout` or `max_run`. 0: no limit.
    std::chrono::milliseconds time_limit{0};
    // No scheduled time up to this one starts any more, as after a resume, even if its delay puts
    // it in the future.
    Time closed_up_to{};
    std::string group = {};  // Of the scheduler that `origin` is from. See SchedulerOptions::group.
  };

  // A live scheduler has the job enabled, but does not run it, because another scheduler has since
  // registered a different schedule, or has disabled the job.
  struct Standby {
    std::string host = {};
    std::string file = {};
    Time since{};
    // A scheduler of version 1.0.0 says only how many of its jobs stand by, and not which.
    bool is_certain = true;
  };

  // A user's crontab has a job of this name, which belongs to a system file or to another user.
  struct Conflict {
    std::string user = {};
    std::string host = {};  // Of the scheduler that reports the conflict.
  };

  // Live schedulers of different groups have the job with the same schedule. Each run goes to only
  // one of the groups.
  struct Sharing {
    // Sorted. The group of a scheduler of version 1.1.0 may be missing.
    std::vector<std::string> groups = {};
    Time since{};
  };

  // A host could not start the job's command.
  struct FailedStart {
    Time planned{};  // The latest scheduled time for which this host had this reason.
    std::string host = {};
    std::string reason = {};  // It may name the program, but has none of its arguments.
  };

  // See Client::AcknowledgeJob.
  struct Acknowledgement {
    Time up_to{};  // It covers the scheduled times up to this one, unless their run ended later.
    Time at{};
    std::string by = {};
  };

  std::string name = {};
  std::vector<Run> runs = {};  // About the last 20 runs, the latest first.
  bool running = false;        // The latest run still holds the job's lock.
  std::optional<Time> paused_since = {};
  std::string paused_by = {};
  // About the last 20 gaps, the latest first. If a run was reported late, a gap of the kind
  // kUnknown may include its time. Then the run counts.
  std::vector<Gap> gaps = {};
  // nullopt if no scheduler has the job, as with RunOnce, or if the job is `retired_since`.
  std::optional<Schedule> schedule = {};
  std::optional<Time> retired_since = {};  // Disabled, dropped, or see Client::RetireJob.
  std::optional<Time> last_success = {};   // When the last run with the outcome "ok" ended.
  // The job counts as run up to this time, which is in the future. See Client::ResetJob.
  std::optional<Time> blocked_until = {};
  Time read_at{};  // When this record was read, by the clocks of the nodes.
  // Too many nodes may have lost the runs up to this time. Under Unknown::kSkip, they refuse
  // instants up to this time plus `Firing::apart`. Also set for a job that has never run.
  std::optional<Time> forgotten_up_to = {};
  // These two outlast `runs` and `gaps`.
  std::optional<Time> last_failure = {};  // When the last failed run ended.
  std::optional<Time> last_unknown = {};  // The last scheduled time whose outcome is unknown.
  std::optional<Conflict> conflict = {};
  std::optional<Standby> standby = {};
  std::optional<Sharing> sharing = {};
  std::vector<FailedStart> failed_starts = {};         // The last 5, the latest first.
  std::vector<Acknowledgement> acknowledgements = {};  // The last 10, the latest first.
  // The job is `retired_since` only because its scheduler has stopped, and the rest of its group
  // lacks it. Its host may just be down. Client::RetireJob confirms the retirement.
  bool is_retirement_guessed = false;
  bool is_disabled = false;  // The job is `retired_since` because its scheduler has disabled it.
  // The job's live schedulers whose last reload has failed. As heartbeats list only some names, a
  // scheduler that merely has other jobs in common with them may be included.
  std::vector<SchedulerRecord> failed_reloads = {};
};

struct JobList {
  std::vector<JobRecord> jobs = {};  // Sorted by name.
  std::vector<NodeVote> missing = {};
  // Those seen in the last hour that have not stopped, sorted by host. Earlier releases are absent.
  std::vector<SchedulerRecord> schedulers = {};
  bool has_unlisted_schedulers = false;  // The nodes have no room for all heartbeats.
};

struct JobInspection {
  JobRecord job = {};
  std::vector<NodeVote> missing = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_ADMIN_H_
