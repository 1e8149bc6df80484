#include "jobs/core/scheduler_heartbeat.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/text.h"

namespace holdfast::core {
namespace {

// Returns the file from "<file>:<line>", the place where a job is defined.
std::string_view FileOfOrigin(std::string_view origin) {
  return origin.substr(0, origin.rfind(':'));
}

// The tab-separated fields of a scheduler's heartbeat, in their stored order.
enum HeartbeatField {
  kHeartbeatWrittenAt,    // When the heartbeat was written.
  kHeartbeatSchedulerId,  // The scheduler's ID.
  kHeartbeatHost,
  kHeartbeatPid,
  kHeartbeatVersion,       // The scheduler's Holdfast version.
  kHeartbeatJobsFile,      // The path of its jobs file.
  kHeartbeatJobCount,      // How many jobs it has.
  kHeartbeatStandbyCount,  // How many of these it does not run, because another definition applies.
  kHeartbeatLoadedAt,      // When it last started or reloaded its jobs.
  kHeartbeatJobNameSample,  // The hashes of a few of its jobs' names.
  kHeartbeatStopped,        // "1" if it has shut down.
  // Format 4 ends here. Empty fields at the end of the line are left out.
  kHeartbeatNameConflicts,  // The jobs that are ignored because their name is taken.
  kHeartbeatGroupName,
  kHeartbeatJobSetHash,
  kHeartbeatPredecessorId,
  kHeartbeatJobsOnStandby,
  kHeartbeatSchedulesOnStandby,
  // Format 5 ends here.
  kHeartbeatSharedJobs,
  kHeartbeatLoadedPartlyAt,
  kHeartbeatReloadFailedSince,
  kHeartbeatFieldCount,
};

// Parses "<hash of name>=<value>:<hash of name>=<value>". A value has no colon.
std::map<std::uint64_t, std::string> ParseValuesOfJobs(const std::string& text) {
  std::map<std::uint64_t, std::string> values;
  for (const absl::string_view entry : absl::StrSplit(text, ':')) {
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(entry, absl::MaxSplits('=', 1));
    if (const auto hash = ParseNumber<std::uint64_t>(parts.first)) values[*hash] = parts.second;
  }
  return values;
}

std::map<std::uint64_t, JobTime> ParseTimesOfJobs(const std::string& text) {
  std::map<std::uint64_t, JobTime> times;
  for (const auto& [hash, value] : ParseValuesOfJobs(text)) times[hash] = ParseJobTime(value);
  return times;
}

std::string TimesOfJobsText(const std::map<std::uint64_t, JobTime>& times) {
  return absl::StrJoin(times, ":", [](std::string* text, const auto& hash_and_time) {
    absl::StrAppend(text, hash_and_time.first, "=", UnixMs(hash_and_time.second));
  });
}

std::optional<JobTime> ParseOptionalTime(const std::string& text) {
  if (text.empty()) return std::nullopt;
  return ParseJobTime(text);
}

// Parses numbers that colons separate.
std::set<std::uint64_t> ParseHashes(const std::string& text) {
  std::set<std::uint64_t> hashes;
  for (const absl::string_view entry : absl::StrSplit(text, ':')) {
    if (const auto hash = ParseNumber<std::uint64_t>(ToStd(entry))) hashes.insert(*hash);
  }
  return hashes;
}

}  // namespace

bool IsGroupName(std::string_view name) {
  constexpr std::size_t kLongestGroupName = 64;
  const bool is_blank = name.find_first_not_of(' ') == std::string_view::npos;
  return !is_blank && name.size() <= kLongestGroupName && Visible(name) == name;
}

std::optional<SchedulerHeartbeat> SchedulerHeartbeat::Parse(std::string_view line) {
  std::vector<std::string> fields = absl::StrSplit(ToAbsl(line), '\t');
  if (fields.size() <= kHeartbeatStopped) return std::nullopt;
  fields.resize(kHeartbeatFieldCount);
  const auto count_in = [&](HeartbeatField field) {
    return static_cast<std::size_t>(ParseStoredNumber(fields[field]));
  };
  return SchedulerHeartbeat{
      .id = fields[kHeartbeatSchedulerId],
      .scheduler = {.host = fields[kHeartbeatHost],
                    .pid = ParseStoredNumber(fields[kHeartbeatPid]),
                    .version = fields[kHeartbeatVersion],
                    .file = fields[kHeartbeatJobsFile],
                    .jobs = count_in(kHeartbeatJobCount),
                    .standing_by = count_in(kHeartbeatStandbyCount),
                    .seen = ParseJobTime(fields[kHeartbeatWrittenAt]),
                    .group = fields[kHeartbeatGroupName],
                    .reload_failed_since = ParseOptionalTime(fields[kHeartbeatReloadFailedSince])},
      .loaded_at = ParseJobTime(fields[kHeartbeatLoadedAt]),
      .job_name_sample = fields[kHeartbeatJobNameSample],
      .stopped = fields[kHeartbeatStopped] == "1",
      .conflicts = ParseValuesOfJobs(fields[kHeartbeatNameConflicts]),
      .job_set_hash = fields[kHeartbeatJobSetHash],
      .predecessor_id = fields[kHeartbeatPredecessorId],
      .jobs_on_standby = ParseHashes(fields[kHeartbeatJobsOnStandby]),
      .schedules_on_standby = ParseHashes(fields[kHeartbeatSchedulesOnStandby]),
      .shared_jobs = ParseTimesOfJobs(fields[kHeartbeatSharedJobs]),
      .loaded_partly_at = ParseJobTime(fields[kHeartbeatLoadedPartlyAt])};
}

std::string SchedulerHeartbeat::Text() const {
  std::vector<std::string> fields(kHeartbeatFieldCount);
  fields[kHeartbeatWrittenAt] = absl::StrCat(UnixMs(scheduler.seen));
  fields[kHeartbeatSchedulerId] = id;
  fields[kHeartbeatHost] = scheduler.host;
  fields[kHeartbeatPid] = absl::StrCat(scheduler.pid);
  fields[kHeartbeatVersion] = scheduler.version;
  fields[kHeartbeatJobsFile] = scheduler.file;
  fields[kHeartbeatJobCount] = absl::StrCat(scheduler.jobs);
  fields[kHeartbeatStandbyCount] = absl::StrCat(scheduler.standing_by);
  fields[kHeartbeatLoadedAt] = absl::StrCat(UnixMs(loaded_at));
  fields[kHeartbeatJobNameSample] = job_name_sample;
  fields[kHeartbeatStopped] = stopped ? "1" : "0";
  fields[kHeartbeatNameConflicts] = absl::StrJoin(conflicts, ":", absl::PairFormatter("="));
  fields[kHeartbeatGroupName] = scheduler.group;
  fields[kHeartbeatJobSetHash] = job_set_hash;
  fields[kHeartbeatPredecessorId] = predecessor_id;
  fields[kHeartbeatJobsOnStandby] = absl::StrJoin(jobs_on_standby, ":");
  fields[kHeartbeatSchedulesOnStandby] = absl::StrJoin(schedules_on_standby, ":");
  fields[kHeartbeatSharedJobs] = TimesOfJobsText(shared_jobs);
  if (loaded_partly_at != JobTime()) {
    fields[kHeartbeatLoadedPartlyAt] = absl::StrCat(UnixMs(loaded_partly_at));
  }
  if (scheduler.reload_failed_since) {
    fields[kHeartbeatReloadFailedSince] = absl::StrCat(UnixMs(*scheduler.reload_failed_since));
  }
  while (fields.back().empty()) fields.pop_back();
  return absl::StrJoin(fields, "\t");
}

std::string ResponsibleScheduler::User() const {
  if (recorded_user == kSystemOwner) return "";
  if (!recorded_user.empty()) return recorded_user;
  // A record of format 4 has no user. But a crontab in the spool folder is named after its user.
  const std::string_view file = FileOfOrigin(origin);
  if (!file.contains(kSpoolFolder)) return "";
  return std::string(file.substr(file.rfind('/') + 1));
}

bool ResponsibleScheduler::HasSameOwner(const std::string& user,
                                        std::string_view job_origin) const {
  if (User() == user) return true;
  const std::string origin_as_stored = Printable(job_origin, kMaxOriginLength);
  const std::string_view file = FileOfOrigin(origin);
  if (file != FileOfOrigin(origin_as_stored)) return false;
  // Without a stored user, the same file implies the same owner. User() cannot derive the user from
  // a path that is a link to a crontab, or from a file that is not named after its user.
  if (recorded_user.empty()) return true;
  // A record of format 5 may have a user's crontab as a system file, if --format was used.
  return recorded_user == kSystemOwner && file.ends_with("/" + user);
}

}  // namespace holdfast::core
