// What the nodes store about a scheduler: its heartbeat, and its line in the record of each job for
// which it is responsible. Numbers such as J14 refer to the rules in docs/internals/jobs.md.
#ifndef HOLDFAST_JOBS_CORE_SCHEDULER_HEARTBEAT_H_
#define HOLDFAST_JOBS_CORE_SCHEDULER_HEARTBEAT_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>

#include "holdfast/admin.h"
#include "jobs/core/job_time.h"

namespace holdfast::core {

// The most characters that are stored of the place where a job is defined, "<file>:<line>".
inline constexpr std::size_t kMaxOriginLength = 300;

inline constexpr char kGroupNameRule[] =
    "must be 1 to 64 bytes of printable text, such as the service's name";
// Whether `name` can name a group of schedulers (J17).
bool IsGroupName(std::string_view name);

// What a scheduler regularly writes to the nodes about itself, to show that it is alive (J14).
struct SchedulerHeartbeat {
  static std::optional<SchedulerHeartbeat> Parse(std::string_view line);
  std::string Text() const;
  // The scheduler lacks each job whose record does not show this load.
  JobTime last_load() const { return std::max(loaded_at, loaded_partly_at); }

  std::string id = {};             // Identifies the scheduler that has written the heartbeat.
  SchedulerRecord scheduler = {};  // Its host, PID, jobs file and time of last contact.
  // When the scheduler last started or reloaded its jobs, or zero. The scheduler publishes a new
  // time here only after it has stored that time in the record of each of its jobs.
  JobTime loaded_at{};
  std::string job_name_sample = {};  // Hashes of some of its jobs' names, separated by blanks.
  bool stopped = false;              // Whether the scheduler has shut down cleanly.
  // The jobs that are ignored because another user or a system file has a job of the same name.
  // Maps the hash of the name to the user whose job is ignored (J19).
  std::map<std::uint64_t, std::string> conflicts = {};
  // A hash of all its jobs' names. Empty in format 4, which lacks the next two members too.
  std::string job_set_hash = {};
  // The ID of the scheduler that had one of its jobs before, on the same host and path (J17).
  std::string predecessor_id = {};
  // The hashes of the names of the enabled jobs for which it stands by (J7).
  std::set<std::uint64_t> jobs_on_standby = {};
  // For each of these jobs, the result of HashOfScheduledJob() (J16).
  std::set<std::uint64_t> schedules_on_standby = {};
  // The jobs that a scheduler of another group has too. Maps the hash of the name to the time since
  // when that is so (J21).
  std::map<std::uint64_t, JobTime> shared_jobs = {};
  // Set instead of `loaded_at` by a load that could not read all job definitions. Such a load does
  // not prove that a job was deleted (J17).
  JobTime loaded_partly_at{};
};

// The folder of the users' crontabs. A file whose path contains this text is such a crontab.
inline constexpr std::string_view kSpoolFolder = "/spool/cron/";
// Stored as the user of a system file in that folder, whose path would otherwise name one (J19).
inline constexpr std::string_view kSystemOwner = "/";

// Whether a job was retired only because its scheduler stopped, as an aborted canary does (J17).
// A merge keeps the later value.
enum class RetirementGuess : std::uint8_t {
  kNone,
  kOpen,    // The job may still be wanted, on a host that is down.
  kProven,  // A later load has shown that the job was deleted.
};

// The job record names one of the schedulers that have the job's schedule. That scheduler's
// heartbeat shows that the job can still run. If it goes away, another one takes over (J15).
struct ResponsibleScheduler {
  std::int64_t number = 0;  // Grows with each takeover. 0 if there has been no such scheduler.
  // When the schedule that this scheduler looks after took effect. It identifies that schedule.
  JobTime schedule_since{};
  std::string origin = {};  // Where its definition of the job is, such as a file and a line.
  SchedulerHeartbeat heartbeat = {};  // Its heartbeat at the time when it became responsible.
  // The user whose crontab has the job (J19). Empty for a system file, and in a job record of
  // format 4.
  std::string recorded_user = {};
  // When this scheduler last had the job, if the job has counted as deleted since. Otherwise
  // zero. A takeover replaces this whole struct, and so cancels the retirement (J17).
  JobTime dropped_at{};
  RetirementGuess guess = RetirementGuess::kNone;

  // Notes that the scheduler's load at `time` has removed the job (J15). The copy of its heartbeat
  // then says that it has stopped, and had the job until just before that load. A merge prefers
  // such a copy to the earlier one, but not to a takeover.
  void NoteRemovedAt(JobTime time) {
    heartbeat.stopped = true;
    heartbeat.loaded_at = time - milliseconds(1);
  }
  std::optional<JobTime> RemovedAt() const {
    if (!heartbeat.stopped) return std::nullopt;
    return heartbeat.loaded_at + milliseconds(1);
  }

  // Returns the user who owns the job, or "" for a system file.
  std::string User() const;
  // Whether another job, which `user` has defined at `job_origin`, has the same owner as this
  // scheduler's job. An owner is a user with a crontab, or the system.
  bool HasSameOwner(const std::string& user, std::string_view job_origin) const;

  // A merge keeps the copy with the higher rank.
  auto rank() const {
    return std::tie(number, heartbeat.id, heartbeat.loaded_at, schedule_since, guess, dropped_at,
                    recorded_user, heartbeat.scheduler.group);
  }
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_SCHEDULER_HEARTBEAT_H_
