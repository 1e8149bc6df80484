#include "schedule/job_stats.h"

#include <array>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/text.h"
#include "metrics/prometheus.h"

namespace holdfast {
namespace {

struct JobCounter {
  JobEvent::Kind kind;
  std::uint64_t JobStats::*count;
};

constexpr std::array<JobCounter, 6> kJobCounters = {
    {{JobEvent::Kind::kRan, &JobStats::ran},
     {JobEvent::Kind::kFailed, &JobStats::failed},
     {JobEvent::Kind::kLost, &JobStats::lost},
     {JobEvent::Kind::kElsewhere, &JobStats::elsewhere},
     {JobEvent::Kind::kSkipped, &JobStats::skipped},
     {JobEvent::Kind::kNotRun, &JobStats::not_run}}};

std::string PlainJobLabel(std::string_view name) { return core::MetricLabel("job", name); }

// Returns the metrics whose names begin with `prefix`. `label` names a job.
std::string JobCountersText(const std::vector<JobStats>& stats, const std::string& before,
                            const std::string& prefix, std::string (*label)(std::string_view)) {
  std::string runs, late;
  for (const JobStats& job : stats) {
    const std::string labels = before + label(job.job);
    for (const JobCounter& counter : kJobCounters) {
      absl::StrAppend(&runs, prefix, "_runs_total{", labels, ",result=\"",
                      JobEventName(counter.kind), "\"} ", job.*counter.count, "\n");
    }
    absl::StrAppend(&late, prefix, "_late_total{", labels, "} ", job.late, "\n");
  }
  const auto header = [&prefix](const char* name, const char* help) {
    return absl::StrCat("# HELP ", prefix, name, " ", help, "\n# TYPE ", prefix, name,
                        " counter\n");
  };
  return absl::StrCat(header("_runs_total", "Scheduled runs of jobs, by their outcome here."), runs,
                      header("_late_total", "Runs that caught up on a missed time."), late);
}

}  // namespace

// The text is also printed on terminals, which a name must not control.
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
  const std::string before = labels.empty() ? "" : std::string(labels) + ",";
  // The released series stay as they are: with one more label, they would be other series.
  std::string text = JobCountersText(stats, before, "holdfast_job", PlainJobLabel);
  // A repeated label would make Prometheus refuse the whole page.
  if (("," + before).find(",job_name=") == std::string::npos) {
    text += JobCountersText(stats, before, "holdfast_scheduler", detail::JobNameLabel);
  }
  return core::ValidUtf8(text, R"(\\x)");
}

}  // namespace holdfast
