#include "jobs/heartbeats.h"

#include <algorithm>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "lock/core/key_set.h"

namespace holdfast::core {
namespace {

// A scheduler counts as gone when its last heartbeat is this old.
constexpr milliseconds kHeartbeatTimeout = 3 * kHeartbeatInterval;
// How long a silent scheduler remains in the list of schedulers.
constexpr milliseconds kSilentSchedulerListedFor = std::chrono::hours(1);
// Reloads on different hosts count as one deployment if they are less than this time apart.
constexpr milliseconds kLongestDeployment = std::chrono::minutes(10);
constexpr std::size_t kJobNameSampleSize = 4;  // How many hashes of job names a heartbeat contains.

// The elements of heartbeat.lua's reply: all heartbeats, one on each line, and the node's clock.
enum HeartbeatReplyField { kHeartbeatReplyLines, kHeartbeatReplyClock, kHeartbeatReplySize };

// Whether two schedulers read the same jobs file. Unrelated hosts may have different files under
// one path. So `other` must also share a job or the host with `responsible`, or have no jobs (J17).
bool HasSameFile(const SchedulerHeartbeat& responsible, const SchedulerHeartbeat& other) {
  const std::string& file = responsible.scheduler.file;
  if (file.empty() || file != other.scheduler.file) return false;
  for (const absl::string_view hash :
       absl::StrSplit(responsible.job_name_sample, ' ', absl::SkipEmpty())) {
    if (absl::StrContains(other.job_name_sample, hash)) return true;
  }
  return other.job_name_sample.empty() || responsible.scheduler.host == other.scheduler.host;
}

}  // namespace

// The heartbeats' key begins with kClientKeyPrefix, so that older Holdfast versions do not mistake
// it for a lock.
Query HeartbeatQuery(const std::string& key_prefix, const SchedulerHeartbeat* own) {
  Query query = {&kHeartbeatScript, {std::string(kClientKeyPrefix) + "schedulers:" + key_prefix}};
  if (own != nullptr) query.arguments = {own->Text(), absl::StrCat(kRunRecordRetention.count())};
  return query;
}

std::string SampleOfJobNames(const std::vector<std::string_view>& names) {
  std::set<std::uint32_t> lowest;
  for (const std::string_view name : names) {
    lowest.insert(static_cast<std::uint32_t>(HashOfJobName(name)));
    if (lowest.size() > kJobNameSampleSize) lowest.erase(std::prev(lowest.end()));
  }
  std::string job_name_sample;
  for (const std::uint32_t hash : lowest) {
    absl::StrAppend(&job_name_sample, absl::Hex(hash, absl::kZeroPad8), " ");
  }
  return job_name_sample;
}

Heartbeats::Heartbeats(const QueryResult& result) {
  // For each node that has answered: its clock, and its copy of the heartbeats.
  std::vector<std::pair<JobTime, std::string>> copies;
  for (const QueryAnswer& answer : result.nodes) {
    const holdfast::Reply& reply = answer.reply;
    if (reply.size() != kHeartbeatReplySize || answer.status.vote == Vote::kRefused) continue;
    copies.emplace_back(ParseJobTime(reply[kHeartbeatReplyClock].text()),
                        reply[kHeartbeatReplyLines].text());
  }
  const int quorum = std::max(result.quorum, 1);
  if (std::ssize(copies) < quorum) return;
  std::sort(copies.rbegin(), copies.rend());
  read_at_ = copies[quorum - 1].first;  // The latest time that a quorum's clocks have reached.
  const auto recency = [](const SchedulerHeartbeat& heartbeat) {
    return std::tie(heartbeat.stopped, heartbeat.loaded_at, heartbeat.scheduler.seen);
  };
  for (const auto& [node_clock, text] : copies) {
    for (const absl::string_view line : absl::StrSplit(text, '\n')) {
      std::optional<SchedulerHeartbeat> heartbeat = SchedulerHeartbeat::Parse(ToStd(line));
      if (!heartbeat) continue;
      // The nodes' clocks may differ, so only the heartbeat's age on its node counts.
      heartbeat->scheduler.seen += read_at_ - node_clock;
      SchedulerHeartbeat& latest = heartbeats_[heartbeat->id];
      if (recency(*heartbeat) > recency(latest)) latest = *heartbeat;
    }
  }
}

bool Heartbeats::IsAlive(const SchedulerHeartbeat& heartbeat) const {
  return !heartbeat.stopped && read_at_ < heartbeat.scheduler.seen + kHeartbeatTimeout;
}

std::vector<SchedulerRecord> Heartbeats::Schedulers() const {
  std::vector<SchedulerRecord> schedulers;
  for (const auto& [id, heartbeat] : heartbeats_) {
    if (heartbeat.stopped || heartbeat.scheduler.seen + kSilentSchedulerListedFor < read_at_) {
      continue;
    }
    SchedulerRecord& scheduler = schedulers.emplace_back(heartbeat.scheduler);
    scheduler.alive = IsAlive(heartbeat);
  }
  std::ranges::stable_sort(schedulers, {}, &SchedulerRecord::host);
  return schedulers;
}

std::optional<SchedulerAbsence> Heartbeats::AbsenceOf(const JobState& state) const {
  if (state.responsible_scheduler() == nullptr) return std::nullopt;
  // The job record has the scheduler's heartbeat from the time when it became responsible.
  const SchedulerHeartbeat& responsible = state.responsible_scheduler()->heartbeat;
  const auto found = heartbeats_.find(responsible.id);
  const bool has_heartbeat = found != heartbeats_.end();
  SchedulerHeartbeat latest = has_heartbeat ? found->second : responsible;
  JobTime& last_seen_at = latest.scheduler.seen;
  last_seen_at = std::max(last_seen_at, responsible.scheduler.seen);
  // If the scheduler still had the job after a reload, it would have stored that reload in the job
  // record. So a reload that only its `latest` heartbeat shows has removed the job.
  const bool has_job = latest.loaded_at <= responsible.loaded_at;
  if (has_job && IsAlive(latest)) return std::nullopt;

  SchedulerAbsence absence = {.since = has_job ? last_seen_at
                                               : std::min(last_seen_at, latest.loaded_at)};
  const auto job_count = static_cast<std::int64_t>(responsible.scheduler.jobs);
  absence.is_unattended =
      absence.since + kTakeoverTime + job_count * kPeriodicSyncTimePerJob <= read_at_;
  // If another host has reloaded the jobs file without this job, its copy of the file may be
  // outdated. It is trusted only if a deployment may be under way, that is, if the job's own
  // scheduler has stopped cleanly or reloaded, rather than crashed.
  const bool may_be_deployment = latest.stopped || !has_job;
  const JobTime dropped_at =
      LatestReloadWithoutJob(responsible, state.last_loaded_at(), absence, may_be_deployment);
  absence.is_drop_certain = LatestReloadWithoutJob(responsible, state.last_loaded_at(), absence,
                                                   /*any_host=*/false) != JobTime();
  absence.is_dropped = dropped_at != JobTime();
  // If the nodes no longer have the responsible scheduler's heartbeat, assume that it ran the job
  // until the job was removed from the file.
  if (!has_heartbeat) absence.since = std::max(absence.since, dropped_at);
  return absence;
}

bool Heartbeats::StillHasJob(const ResponsibleScheduler& responsible) const {
  const auto found = heartbeats_.find(responsible.heartbeat.id);
  if (found == heartbeats_.end()) return false;
  return IsAlive(found->second) && found->second.loaded_at <= responsible.heartbeat.loaded_at;
}

std::optional<JobRecord::Conflict> Heartbeats::NameConflictOf(std::string_view job) const {
  const std::uint64_t hash = HashOfJobName(job);
  for (const auto& [id, heartbeat] : heartbeats_) {
    const auto conflict = heartbeat.conflicts.find(hash);
    if (conflict == heartbeat.conflicts.end() || !IsAlive(heartbeat)) continue;
    return JobRecord::Conflict{.user = conflict->second, .host = heartbeat.scheduler.host};
  }
  return std::nullopt;
}

JobTime Heartbeats::LatestReloadWithoutJob(const SchedulerHeartbeat& responsible,
                                           JobTime last_load_with_job,
                                           const SchedulerAbsence& absence, bool any_host) const {
  JobTime dropped_at{};
  for (const auto& [id, other] : heartbeats_) {
    if (other.loaded_at == JobTime() || !HasSameFile(responsible, other)) continue;
    const bool may_have_job = other.loaded_at <= last_load_with_job;
    if (may_have_job) {
      // This live scheduler may still have the job and take it over, so the job does not count as
      // removed yet.
      if (IsAlive(other) && !absence.is_unattended) return {};
      continue;
    }
    // Skip a scheduler that ended while the job's own scheduler was still running the job. Its
    // file, such as that of an aborted canary, does not prove that the job was removed.
    if (other.scheduler.seen < absence.since) continue;
    const bool is_on_same_host = other.scheduler.host == responsible.scheduler.host;
    const bool is_same_deployment =
        std::chrono::abs(other.loaded_at - absence.since) < kLongestDeployment;
    if (is_on_same_host || (any_host && is_same_deployment)) {
      dropped_at = std::max(dropped_at, other.loaded_at);
    }
  }
  return dropped_at;
}

// The hash function is FNV-1a, with 64 bits.
std::uint64_t HashOfJobName(std::string_view name) {
  constexpr std::uint64_t kOffsetBasis = 0xCBF2'9CE4'8422'2325;
  constexpr std::uint64_t kPrime = 0x0000'0100'0000'01B3;
  std::uint64_t hash = kOffsetBasis;
  for (const char c : name) hash = (hash ^ static_cast<unsigned char>(c)) * kPrime;
  return hash;
}

}  // namespace holdfast::core
