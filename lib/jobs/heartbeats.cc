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

constexpr milliseconds kSilentAfter = 3 * kHeartbeatPause;
constexpr milliseconds kListedFor = std::chrono::hours(1);
constexpr milliseconds kLongestDeploy = std::chrono::minutes(10);
constexpr std::size_t kSampledJobs = 4;

// J17: unrelated hosts may have different files under one path.
bool HasSameFile(const SchedulerHeartbeat& a, const SchedulerHeartbeat& b) {
  if (a.scheduler.file.empty() || a.scheduler.file != b.scheduler.file) return false;
  for (const absl::string_view hash : absl::StrSplit(a.sample, ' ', absl::SkipEmpty())) {
    if (absl::StrContains(b.sample, hash)) return true;
  }
  return b.sample.empty() || a.scheduler.host == b.scheduler.host;
}

}  // namespace

// Earlier releases know that keys with this prefix are no locks.
Query HeartbeatQuery(const std::string& key_prefix, const SchedulerHeartbeat* own) {
  Query query = {&kHeartbeatScript, {std::string(kWaitingPrefix) + "schedulers:" + key_prefix}};
  if (own != nullptr) query.arguments = {own->Text(), absl::StrCat(kRunsRetention.count())};
  return query;
}

std::string SampleOfJobs(const std::vector<std::string_view>& names) {
  std::set<std::uint32_t> lowest;
  for (const std::string_view name : names) {
    lowest.insert(static_cast<std::uint32_t>(HashOfJob(name)));
    if (lowest.size() > kSampledJobs) lowest.erase(std::prev(lowest.end()));
  }
  std::string sample;
  for (const std::uint32_t hash : lowest) {
    absl::StrAppend(&sample, absl::Hex(hash, absl::kZeroPad8), " ");
  }
  return sample;
}

Heartbeats::Heartbeats(const QueryResult& result) {
  std::vector<std::pair<JobTime, std::string>> copies;  // With the clock of the node.
  for (const QueryAnswer& answer : result.nodes) {
    if (answer.reply.size() != 2 || answer.status.vote == Vote::kRefused) continue;
    copies.emplace_back(ParseJobTime(answer.reply[1].text()), answer.reply[0].text());
  }
  const int quorum = std::max(result.quorum, 1);
  if (std::ssize(copies) < quorum) return;
  std::sort(copies.rbegin(), copies.rend());
  read_at_ = copies[quorum - 1].first;
  const auto rank = [](const SchedulerHeartbeat& beat) {
    return std::tie(beat.stopped, beat.loaded, beat.scheduler.seen);
  };
  for (const auto& [clock, text] : copies) {
    for (const absl::string_view line : absl::StrSplit(text, '\n')) {
      std::optional<SchedulerHeartbeat> beat = SchedulerHeartbeat::Parse(ToStd(line));
      if (!beat) continue;
      beat->scheduler.seen += read_at_ - clock;  // Only the age counts, since clocks may differ.
      SchedulerHeartbeat& latest = beats_[beat->id];
      if (rank(*beat) > rank(latest)) latest = *beat;
    }
  }
}

bool Heartbeats::IsAlive(const SchedulerHeartbeat& beat) const {
  return !beat.stopped && read_at_ < beat.scheduler.seen + kSilentAfter;
}

std::vector<SchedulerRecord> Heartbeats::Schedulers() const {
  std::vector<SchedulerRecord> schedulers;
  for (const auto& [id, beat] : beats_) {
    if (beat.stopped || beat.scheduler.seen + kListedFor < read_at_) continue;
    schedulers.emplace_back(beat.scheduler).alive = IsAlive(beat);
  }
  std::ranges::stable_sort(schedulers, {}, &SchedulerRecord::host);
  return schedulers;
}

std::optional<SchedulerAbsence> Heartbeats::AbsenceOf(const JobState& state) const {
  if (state.responsible_scheduler() == nullptr) return std::nullopt;
  const SchedulerHeartbeat& responsible = state.responsible_scheduler()->heartbeat;
  const auto found = beats_.find(responsible.id);
  SchedulerHeartbeat last = found == beats_.end() ? responsible : found->second;
  JobTime& seen = last.scheduler.seen;
  seen = std::max(seen, responsible.scheduler.seen);
  const bool has_job = last.loaded <= responsible.loaded;
  if (has_job && IsAlive(last)) return std::nullopt;
  SchedulerAbsence absence = {has_job ? seen : std::min(seen, last.loaded)};
  const auto jobs = static_cast<std::int64_t>(responsible.scheduler.jobs);
  absence.unattended = absence.since + kSuccessionTime + jobs * kSweepSpacing <= read_at_;
  // A crash is no deploy, so then other hosts have no say.
  const JobTime load = DroppedBy(responsible, state.listed(), absence, last.stopped || !has_job);
  absence.certain =
      DroppedBy(responsible, state.listed(), absence, /*any_host=*/false) != JobTime();
  absence.dropped = load != JobTime();
  // A sponsor whose heartbeat was trimmed may have run the job until it was dropped.
  if (found == beats_.end()) absence.since = std::max(absence.since, load);
  return absence;
}

bool Heartbeats::StillHasJob(const ResponsibleScheduler& responsible) const {
  const auto found = beats_.find(responsible.heartbeat.id);
  if (found == beats_.end()) return false;
  return IsAlive(found->second) && found->second.loaded <= responsible.heartbeat.loaded;
}

std::optional<JobRecord::Conflict> Heartbeats::ConflictOf(std::string_view job) const {
  const std::uint64_t hash = HashOfJob(job);
  for (const auto& [id, beat] : beats_) {
    const auto conflict = beat.conflicts.find(hash);
    if (conflict == beat.conflicts.end() || !IsAlive(beat)) continue;
    return JobRecord::Conflict{.user = conflict->second, .host = beat.scheduler.host};
  }
  return std::nullopt;
}

JobTime Heartbeats::DroppedBy(const SchedulerHeartbeat& responsible, JobTime listed,
                              const SchedulerAbsence& absence, bool any_host) const {
  JobTime load{};
  for (const auto& [id, beat] : beats_) {
    if (beat.loaded == JobTime() || !HasSameFile(responsible, beat)) continue;
    if (beat.loaded <= listed) {
      if (IsAlive(beat) && !absence.unattended) return {};  // It may have the job.
      continue;
    }
    // A canary that has ended before the sponsor has no say.
    if (beat.scheduler.seen < absence.since) continue;
    if (beat.scheduler.host == responsible.scheduler.host ||
        (any_host && std::chrono::abs(beat.loaded - absence.since) < kLongestDeploy)) {
      load = std::max(load, beat.loaded);
    }
  }
  return load;
}

std::uint64_t HashOfJob(std::string_view name) {
  std::uint64_t hash = 0xCBF2'9CE4'8422'2325;  // FNV-1a
  for (const char c : name) hash = (hash ^ static_cast<unsigned char>(c)) * 0x0000'0100'0000'01B3;
  return hash;
}

}  // namespace holdfast::core
