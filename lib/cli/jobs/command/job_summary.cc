#include "cli/jobs/command/job_summary.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "jobs/job_health.h"

namespace holdfast::cli {
namespace {

using OutcomeKind = JobOutcome::Kind;
using ProblemKind = JobProblem::Kind;

constexpr std::size_t kOutcomesInStrip = 10;

struct OutcomeSymbol {
  OutcomeKind kind;
  char symbol;
  const char* meaning;
};

constexpr std::array<OutcomeSymbol, 6> kOutcomeSymbols = {{
    {OutcomeKind::kSucceeded, '.', "ok"},
    {OutcomeKind::kFailed, 'x', "failed"},
    {OutcomeKind::kMissed, 'm', "missed"},
    {OutcomeKind::kUnknown, '?', "unknown"},
    {OutcomeKind::kSkipped, '-', "skipped"},
    {OutcomeKind::kRunning, '>', "running"},
}};

// A cause comes before its effects: a job without a scheduler soon is overdue too.
constexpr std::array kProblemsByUrgency = {ProblemKind::kBlocked, ProblemKind::kUnattended,
                                           ProblemKind::kStuck, ProblemKind::kOverdue};

const JobProblem& MainProblem(const JobView& view) {
  for (const ProblemKind kind : kProblemsByUrgency) {
    const auto problem = std::ranges::find(view.problems, kind, &JobProblem::kind);
    if (problem != view.problems.end()) return *problem;
  }
  return view.problems.front();
}

// Returns "web-1 (PID 4711)". An owner is "HOST:PID LABEL", unless the user has chosen another
// text.
std::string ProcessOf(const JobRecord::Run& run) {
  const std::pair<std::string, std::string> host_and_rest =
      absl::StrSplit(run.owner, absl::MaxSplits(':', 1));
  const auto& [host, rest] = host_and_rest;
  const std::string pid = rest.substr(0, rest.find(' '));
  return core::ParseNumber<int>(pid) ? absl::StrCat(host, " (PID ", pid, ")") : run.owner;
}

std::optional<std::string> BriefFailedStart(const JobRecord& job, JobRecord::Time planned) {
  const std::optional<JobRecord::FailedStart> start = detail::FailedStartOf(job, planned);
  if (!start) return std::nullopt;
  return absl::StrCat("on ", start->host, ", ", start->reason);
}

std::string BriefOutcome(const JobRecord& job) {
  const JobOutcome outcome = DecisiveOutcome(job).value_or(JobOutcome());
  if (const auto& run = outcome.run) {
    if (!run->ended) {
      return absl::StrCat("the last run on ", ProcessOf(*run), " died without a result");
    }
    return absl::StrCat("the last run ended with ", run->outcome, " on ", ProcessOf(*run));
  }
  const char* const lead =
      outcome.kind == OutcomeKind::kMissed ? "did not run: " : "may not have run: ";
  const JobRecord::Gap gap = outcome.gap.value_or(JobRecord::Gap());
  const std::string text = lead + gap.reason;
  return gap.failed_start ? BriefFailedStart(job, gap.last).value_or(text) : text;
}

std::string BriefOverdue(const JobRecord& job, const JobRecord::Schedule& schedule) {
  const JobRecord::Time due = schedule.due.value_or(job.read_at);
  return BriefFailedStart(job, due - schedule.delay)
      .value_or(absl::StrCat("was due ", RoughText(job.read_at - due),
                             " ago, but no host has started it"));
}

}  // namespace

std::string StateWord(const JobView& view) {
  const JobRecord& job = view.record;
  if (!view.problems.empty()) return JobProblemName(MainProblem(view).kind);
  if (view.disabled && !job.schedule) return "disabled";
  if (IsRetiredJob(job)) return "retired";
  if (job.paused_since) return "paused";
  const auto is_acknowledged = [](const JobOutcome& each) {
    return each.acknowledgement.has_value();
  };
  const bool would_fail =
      !DecisiveOutcome(job) && std::ranges::any_of(view.outcomes, is_acknowledged);
  return would_fail ? "acked" : "ok";
}

std::string OutcomeStrip(const JobView& view) {
  std::string strip;
  for (const JobOutcome& outcome : view.outcomes) {
    if (strip.size() == kOutcomesInStrip) break;
    strip += std::ranges::find(kOutcomeSymbols, outcome.kind, &OutcomeSymbol::kind)->symbol;
  }
  std::ranges::reverse(strip);
  return strip;
}

std::string StripLegend(const std::string& strips) {
  if (strips.empty()) return "";
  std::string legend = "HISTORY, newest last:";
  for (const OutcomeSymbol& each : kOutcomeSymbols) {
    if (!strips.contains(each.symbol)) continue;
    absl::StrAppend(&legend, "  ", std::string(1, each.symbol), " ", each.meaning);
  }
  return legend + "\n";
}

std::string BriefProblem(const JobView& view) {
  const JobRecord& job = view.record;
  const JobProblem& problem = MainProblem(view);
  const JobRecord::Schedule schedule = job.schedule.value_or(JobRecord::Schedule());
  switch (problem.kind) {
    case ProblemKind::kFailed:
    case ProblemKind::kMissed:
    case ProblemKind::kUnknown:
      return BriefOutcome(job);
    case ProblemKind::kOverdue:
      return BriefOverdue(job, schedule);
    case ProblemKind::kUnattended:
      return absl::StrCat("no live scheduler has it; the last one was seen ",
                          RoughText(job.read_at - schedule.unattended_since.value_or(job.read_at)),
                          " ago");
    case ProblemKind::kStuck:
      return absl::StrCat("running for ", RoughText(job.read_at - job.runs.front().began), " on ",
                          ProcessOf(job.runs.front()), ", blocking later runs");
    case ProblemKind::kStandby:
      return absl::StrCat("hosts disagree on its schedule, so ",
                          job.standby.value_or(JobRecord::Standby()).host, " does not run it");
    case ProblemKind::kShared:
      return absl::StrCat("its runs are split between the groups ",
                          detail::GroupsText(job.sharing.value_or(JobRecord::Sharing())));
    case ProblemKind::kBlocked:
      return "a wrong clock has recorded a run in the future";
    default:
      return problem.text;
  }
}

}  // namespace holdfast::cli
