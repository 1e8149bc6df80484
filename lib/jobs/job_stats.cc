#include "jobs/job_stats.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/text.h"
#include "jobs/core/job_acknowledgement.h"
#include "jobs/job_health.h"
#include "metrics/prometheus.h"

namespace holdfast {
namespace {

// The member of JobStats that counts one kind of event.
struct JobCounter {
  JobEvent::Kind kind;
  std::uint64_t JobStats::* count;
};

constexpr std::array<JobCounter, 6> kJobCounters = {
    {{JobEvent::Kind::kRan, &JobStats::ran},
     {JobEvent::Kind::kFailed, &JobStats::failed},
     {JobEvent::Kind::kLost, &JobStats::lost},
     {JobEvent::Kind::kElsewhere, &JobStats::elsewhere},
     {JobEvent::Kind::kSkipped, &JobStats::skipped},
     {JobEvent::Kind::kNotRun, &JobStats::not_run}}};

enum class JobGauge : std::uint8_t {
  kReadAt,
  kWatched,
  kFailedReloads,
  kServer,
  kHealthy,
  kOverdue,
  kBlocked,
  kUnattended,
  kUnmonitored,
  kStandby,
  kStuck,
  kPaused,
  kRunning,
  kOutcome,
  kSuccess,
  kMissed,
  kFailure,
  kUnknown,
  kStart,
  kDuration,
  kNext,
};

// The name and the help text of each gauge, in the order of JobGauge.
constexpr std::array<std::pair<const char*, const char*>, 21> kJobGauges = {{
    {"jobs_read_timestamp_seconds", "When these metrics were read from the servers."},
    {"jobs_watched",
     "How many of the requested jobs the servers know, without retired and disabled ones."},
    {"jobs_failed_reloads", "How many live schedulers have failed to reload their jobs file."},
    {"jobs_server_up", "1 if the server in the label lock_node grants locks."},
    {"job_healthy", "1 if holdfast jobs --check finds no problem with the job."},
    {"job_overdue", "1 if no host has started a run that is due."},
    {"job_blocked", "1 if the job counts as run up to a time in the future."},
    {"job_unattended", "1 if all schedulers of the job are gone."},
    {"job_unmonitored", "1 if the servers have no room for the heartbeat of the job's scheduler."},
    {"job_standby", "1 if a scheduler has the job enabled, but keeps standing by."},
    {"job_stuck", "1 if a run keeps several later runs from starting."},
    {"job_paused", "1 if the job is paused."},
    {"job_running", "1 if the latest run holds the lock of the job."},
    {"job_last_outcome",
     "1 if the label outcome is the job's last outcome, ignoring skips and runs in progress."},
    {"job_last_success_timestamp_seconds", "When the last successful run ended."},
    {"job_last_missed_timestamp_seconds", "The last scheduled time that was missed."},
    {"job_last_failure_timestamp_seconds", "When the last failed run ended."},
    {"job_last_unknown_timestamp_seconds", "The last scheduled time whose outcome is unknown."},
    {"job_last_start_timestamp_seconds", "When the latest run started."},
    {"job_last_duration_seconds", "The duration of the last run that has ended."},
    {"job_next_run_timestamp_seconds", "When the next run starts."},
}};

constexpr std::array<std::pair<JobOutcome::Kind, const char*>, 4> kOutcomeLabels = {{
    {JobOutcome::Kind::kSucceeded, "ok"},
    {JobOutcome::Kind::kFailed, "failed"},
    {JobOutcome::Kind::kMissed, "missed"},
    {JobOutcome::Kind::kUnknown, "unknown"},
}};

// Collects samples by gauge, because Prometheus's text format needs all samples of a gauge
// together.
class JobSamples {
 public:
  explicit JobSamples(std::string_view labels) {
    for (const auto& [name, help] : kJobGauges) {
      gauges_.emplace_back(labels).Metric(name, "gauge", help);
    }
  }

  void AddNumber(JobGauge gauge, const std::string& labels, const absl::AlphaNum& value) {
    gauges_[static_cast<std::size_t>(gauge)].Sample("", labels, core::ToStd(value.Piece()));
  }
  void AddFlag(JobGauge gauge, const std::string& labels, bool value) {
    AddNumber(gauge, labels, value ? 1 : 0);
  }
  void AddDuration(JobGauge gauge, const std::string& labels, std::chrono::milliseconds value) {
    const std::int64_t ms = std::max<std::int64_t>(value.count(), 0);
    AddNumber(gauge, labels, absl::StrCat(ms / 1000, ".", absl::Dec(ms % 1000, absl::kZeroPad3)));
  }
  void AddTime(JobGauge gauge, const std::string& labels, JobRecord::Time value) {
    AddDuration(gauge, labels, value.time_since_epoch());
  }

  std::string Take(JobGauge gauge) {
    core::MetricWriter& writer = gauges_[static_cast<std::size_t>(gauge)];
    return std::exchange(writer, core::MetricWriter("")).Take();
  }
  // Returns all gauges that have not been taken.
  std::string TakeRest() {
    std::string text;
    for (core::MetricWriter& gauge : gauges_) text += gauge.Take();
    return text;
  }

 private:
  std::vector<core::MetricWriter> gauges_;
};

void AddJobStates(const JobRecord& job, const std::vector<JobProblem>& problems,
                  const std::string& labels, JobSamples& samples) {
  const auto has = [&problems](JobProblem::Kind kind) {
    return std::ranges::contains(problems, kind, &JobProblem::kind);
  };
  samples.AddFlag(JobGauge::kOverdue, labels, has(JobProblem::Kind::kOverdue));
  samples.AddFlag(JobGauge::kBlocked, labels, has(JobProblem::Kind::kBlocked));
  samples.AddFlag(JobGauge::kUnattended, labels, has(JobProblem::Kind::kUnattended));
  samples.AddFlag(JobGauge::kUnmonitored, labels, has(JobProblem::Kind::kUnmonitored));
  samples.AddFlag(JobGauge::kStandby, labels, has(JobProblem::Kind::kStandby));
  samples.AddFlag(JobGauge::kStuck, labels, has(JobProblem::Kind::kStuck));
  samples.AddFlag(JobGauge::kPaused, labels, job.paused_since.has_value());
  samples.AddFlag(JobGauge::kRunning, labels, job.running);
  const std::optional<JobOutcome> last = DecisiveOutcome(job);
  for (const auto& [kind, word] : kOutcomeLabels) {
    samples.AddFlag(JobGauge::kOutcome, absl::StrCat(labels, ",outcome=\"", word, "\""),
                    last && last->kind == kind);
  }
}

// Acknowledged outcomes have no sample, so that no alert rule fires for them.
void AddTimesOfBadOutcomes(const JobRecord& job, const std::string& labels, JobSamples& samples) {
  std::map<JobOutcome::Kind, JobRecord::Time> latest_unacknowledged;
  std::set<JobRecord::Time> times_of_runs;
  for (const JobOutcome& outcome : JobOutcomes(job)) {
    // Only the latest start of a recovered run counts. The list has the newest outcome first.
    if (outcome.run && !times_of_runs.insert(outcome.last).second) continue;
    if (!outcome.acknowledgement) latest_unacknowledged.try_emplace(outcome.kind, outcome.last);
  }
  // The last failure and the last unknown outcome may have been trimmed from the history.
  if (job.last_failure && (latest_unacknowledged.contains(JobOutcome::Kind::kFailed) ||
                           !core::AcknowledgementOf(job.acknowledgements, {}, *job.last_failure))) {
    samples.AddTime(JobGauge::kFailure, labels, *job.last_failure);
  }
  if (job.last_unknown && (latest_unacknowledged.contains(JobOutcome::Kind::kUnknown) ||
                           !core::AcknowledgementOf(job.acknowledgements, *job.last_unknown))) {
    samples.AddTime(JobGauge::kUnknown, labels, *job.last_unknown);
  }
  const auto missed = latest_unacknowledged.find(JobOutcome::Kind::kMissed);
  if (missed != latest_unacknowledged.end()) {
    samples.AddTime(JobGauge::kMissed, labels, missed->second);
  }
}

void AddJobTimes(const JobRecord& job, const std::string& labels, JobSamples& samples) {
  if (job.last_success) samples.AddTime(JobGauge::kSuccess, labels, *job.last_success);
  AddTimesOfBadOutcomes(job, labels, samples);
  if (!job.runs.empty()) samples.AddTime(JobGauge::kStart, labels, job.runs.front().began);
  for (const JobRecord::Run& run : job.runs) {
    if (!run.ended) continue;
    samples.AddDuration(JobGauge::kDuration, labels, *run.ended - run.began);
    break;
  }
  if (job.paused_since) return;
  for (const JobRecord::Time next : NextJobStarts(job, 1)) {
    samples.AddTime(JobGauge::kNext, labels, next);
  }
}

}  // namespace

// Invisible characters are escaped, because the metrics are also printed on terminals. A job's name
// must not send control sequences there.
std::string detail::JobNameLabel(std::string_view name) {
  const std::string label = core::MetricLabel("job_name", name);
  std::string visible;
  for (std::string_view rest = label; !rest.empty();) {
    const auto [code, bytes] = core::FirstCharacter(rest);
    const std::string_view character = rest.substr(0, bytes);
    if (core::IsInvisible(code)) {
      visible += absl::StrReplaceAll(core::Visible(character), {{"\\", "\\\\"}});
    } else {
      visible += character;
    }
    rest.remove_prefix(bytes);
  }
  return visible;
}

void detail::CountEvent(const JobEvent& event, JobStats& stats) {
  for (const JobCounter& counter : kJobCounters) {
    if (counter.kind == event.kind) ++(stats.*counter.count);
  }
  if (event.late) ++stats.late;
}

const char* JobEventName(JobEvent::Kind kind) {
  switch (kind) {
    case JobEvent::Kind::kRan:
      return "ran";
    case JobEvent::Kind::kFailed:
      return "failed";
    case JobEvent::Kind::kLost:
      return "lost";
    case JobEvent::Kind::kElsewhere:
      return "elsewhere";
    case JobEvent::Kind::kSkipped:
      return "skipped";
    case JobEvent::Kind::kNotRun:
      break;
  }
  return "not_run";
}

std::string PrometheusText(const std::vector<JobStats>& stats, std::string_view labels) {
  core::MetricWriter runs(labels);
  core::MetricWriter late(labels);
  runs.Metric("scheduler_runs_total", "counter", "Scheduled runs, by their result on this host.");
  late.Metric("scheduler_late_total", "counter", "Runs that caught up on a missed time.");
  for (const JobStats& job : stats) {
    const std::string job_label = detail::JobNameLabel(job.job);
    for (const JobCounter& counter : kJobCounters) {
      const std::string result = core::MetricLabel("result", JobEventName(counter.kind));
      runs.Sample("", job_label + "," + result, job.*counter.count);
    }
    late.Sample("", job_label, job.late);
  }
  return runs.Take() + late.Take();
}

std::string JobMetricsText(const std::vector<JobRecord>& jobs, const JobCheckOptions& options,
                           std::string_view labels) {
  const detail::JobGaugeTexts texts =
      detail::JobGaugeTextsOf(jobs, options, /*are_runs_refused=*/false, labels);
  return texts.read_at + detail::ServerGaugesText(options.servers, labels) + texts.jobs;
}

detail::JobGaugeTexts detail::JobGaugeTextsOf(const std::vector<JobRecord>& jobs,
                                              const JobCheckOptions& options, bool are_runs_refused,
                                              std::string_view labels) {
  JobSamples samples(labels);
  std::size_t watched_count = 0;
  JobRecord::Time read_at{};
  detail::ForEachCheckedJob(jobs, options, [&](const JobRecord& job) {
    read_at = std::max(read_at, job.read_at);
    const std::vector<JobProblem> problems = CheckJob(job, options);
    const bool is_watched = IsKnownJob(job) && !IsRetiredJob(job);
    if (!is_watched && problems.empty()) return;
    if (is_watched) ++watched_count;
    const std::string job_label = detail::JobNameLabel(job.name);
    samples.AddFlag(JobGauge::kHealthy, job_label, problems.empty() && !are_runs_refused);
    AddJobStates(job, problems, job_label, samples);
    AddJobTimes(job, job_label, samples);
  });
  if (read_at == JobRecord::Time()) {
    read_at = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  }
  samples.AddTime(JobGauge::kReadAt, "", read_at);
  samples.AddNumber(JobGauge::kWatched, "", watched_count);
  samples.AddNumber(JobGauge::kFailedReloads, "", SchedulersWithFailedReload(options).size());
  samples.Take(JobGauge::kServer);  // ServerGaugesText() has this one.
  std::string read_at_text = samples.Take(JobGauge::kReadAt);
  return {.read_at = std::move(read_at_text), .jobs = samples.TakeRest()};
}

std::string detail::ServerGaugesText(const std::vector<NodeStatus>& servers,
                                     std::string_view labels) {
  JobSamples samples(labels);
  // Several groups may have the same server. It counts as up only if it is ready in all of them.
  std::map<std::string, bool> is_up_by_server;
  for (const NodeStatus& server : servers) {
    is_up_by_server.try_emplace(server.node, true);
    if (!server.ready) is_up_by_server[server.node] = false;
  }
  for (const auto& [name, is_up] : is_up_by_server) {
    samples.AddFlag(JobGauge::kServer, core::MetricLabel("lock_node", name), is_up);
  }
  return samples.Take(JobGauge::kServer);
}

}  // namespace holdfast
