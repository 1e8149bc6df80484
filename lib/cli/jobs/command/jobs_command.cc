// `holdfast jobs`: its options and subcommands, and running a job by hand.
#include "cli/jobs/command/jobs_command.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <filesystem>
#include <memory>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/remedies.h"
#include "base/status.h"
#include "cli/common/connect.h"
#include "cli/common/exit_codes.h"
#include "cli/common/report.h"
#include "cli/common/usage.h"
#include "cli/jobs/command/repeated_time.h"
#include "cli/jobs/daemon/run_words.h"
#include "cli/jobs/file/files.h"
#include "cli/jobs/job_log.h"
#include "jobs/admin/run_forecast.h"
#include "jobs/job_health.h"
#include "jobs/job_stats.h"
#include "lock/core/limits.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {
namespace {

constexpr std::chrono::hours kAnyJobTtl{24};  // No `max_ttl` is longer.

// Named jobs are read one by one, which needs no scan of the servers' keys.
absl::StatusOr<JobList> ReadJobRecords(const BlockingClient& client,
                                       const std::set<std::string>& names) {
  if (names.empty()) return client.ListJobs();
  JobList list;
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(JobInspection found, client.InspectJob(name));
    list.jobs.push_back(std::move(found.job));
    if (found.missing.size() > list.missing.size()) list.missing = std::move(found.missing);
  }
  return list;
}

struct JobEdit {
  absl::StatusOr<bool> (*apply)(const BlockingClient&, const JobsCommand&);
  const char* if_changed;
  const char* if_unchanged;
  const char* key;  // The state afterwards, for JSON.
  bool value;
  bool reads_file = false;  // A job counts as known if the jobs file has it.
  bool accepts_unknown = false;
  bool accepts_unknown_if_paused = false;
  core::Remedies remedies_for_unknown = {};
};

// Returns a message if neither the servers nor the file know the job.
std::optional<std::string> UnknownJobText(const JobsCommand& command, const AdminClient& admin,
                                          const absl::StatusOr<JobInspection>& found,
                                          bool uses_file) {
  const bool may_be_known = !found.ok() || IsKnownJob(found->job) || found->job.blocked_until;
  if (may_be_known && !command.names_file) return std::nullopt;
  // A broken file must not keep anybody from pausing a job that the servers know.
  const auto read = uses_file ? ReadOptionalJobs(command) : JobsByName();
  if (!read.ok()) PrintStderr(absl::StrCat("warning: ", read.status().message()));
  if (may_be_known) return std::nullopt;
  const JobsByName file = read.value_or(JobsByName());
  if (file.contains(command.name)) return std::nullopt;
  return WithSuggestion(absl::StrCat("no job ", command.name, " is scheduled or has run"),
                        command.name, KnownJobNames(admin, file));
}

CommandResult EditJob(const JobsCommand& command, const JobEdit& edit) {
  const bool json = command.common.json;
  RETURN_IF_ERROR(core::CheckName(command.name));
  ASSIGN_OR_RETURN(const auto admin,
                   AdminClient::Open(command.common, AdminClient::Access::kWrite));
  // Before the change, because retiring makes a job known.
  const absl::StatusOr<JobInspection> found = admin.client.InspectJob(command.name);
  const auto unknown = UnknownJobText(command, admin, found, edit.reads_file);
  const bool is_paused = found.ok() && found->job.paused_since;
  if (unknown && !edit.accepts_unknown && !(edit.accepts_unknown_if_paused && is_paused)) {
    const absl::Status error = absl::NotFoundError(Printable(*unknown));
    return WithExitCode(core::WithRemedies(error, edit.remedies_for_unknown), kExitConfig);
  }
  const absl::StatusOr<bool> changed = edit.apply(admin.client, command);
  if (!changed.ok()) return About(command.name, changed.status());
  if (unknown && !command.yes) PrintStderr("warning: " + Printable(*unknown));
  if (json) {
    const bool printed =
        PrintJson({{"name", command.name}, {edit.key, edit.value}, {"changed", *changed}});
    return printed ? kExitOk : kExitSystem;
  }
  const char* const effect = *changed ? edit.if_changed : edit.if_unchanged;
  PrintStderr(absl::StrCat(Printable(command.name), ": ",
                           unknown && *changed && edit.value
                               ? "paused in advance, but the name is unknown, so no job has stopped"
                               : effect));
  return kExitOk;
}

void SuggestJobNames(const JobsReading& reading, std::vector<JobProblem>& problems) {
  std::optional<std::vector<std::string>> names;
  for (JobProblem& problem : problems) {
    if (problem.kind != JobProblem::Kind::kNotFound || reading.file.contains(problem.job)) continue;
    if (!names) names = KnownJobNames(reading.admin, reading.file);
    problem.text = WithSuggestion(problem.text, problem.job, *names);
  }
}

std::string AllWellText(const std::vector<JobRecord>& jobs) {
  int active = 0, paused = 0, retired = 0;
  for (const JobRecord& job : jobs) {
    if (IsRetiredJob(job)) {
      ++retired;
    } else if (IsKnownJob(job)) {
      ++(job.paused_since ? paused : active);
    }
  }
  return absl::StrCat("ok: ", active, " active, ", paused, " paused, ", retired, " retired\n");
}

nlohmann::ordered_json ProblemsAsJson(const std::optional<core::Explanation>& refusal,
                                      const std::vector<JobProblem>& problems) {
  auto list = nlohmann::ordered_json::array();
  if (refusal) {
    list.push_back({{"name", nullptr}, {"problem", "no_quorum"}, {"message", refusal->line()}});
  }
  for (const JobProblem& problem : problems) {
    list.push_back(
        {{"name", nullptr}, {"problem", JobProblemName(problem.kind)}, {"message", problem.text}});
    if (!problem.job.empty()) list.back()["name"] = problem.job;
  }
  const bool healthy = list.empty();
  return {{"healthy", healthy}, {"problems", std::move(list)}};
}

// These jobs still run, as they were last loaded. So only a check of all jobs fails (J22).
void WarnOfFailedReloads(const std::vector<JobRecord>& named_jobs) {
  std::set<std::string> warnings;
  for (const JobRecord& job : named_jobs) {
    for (const SchedulerRecord& scheduler : job.failed_reloads) {
      warnings.insert(detail::ProblemOfReload(scheduler).text);
    }
  }
  for (const std::string& warning : warnings) PrintStderr("warning: " + Printable(warning));
}

int PrintJobProblems(const JobsCommand& command, const JobsReading& reading) {
  if (!command.names.empty()) WarnOfFailedReloads(reading.records);
  std::vector<JobProblem> problems = CheckJobs(reading.records, reading.options);
  SuggestJobNames(reading, problems);
  const std::optional<core::Explanation>& refusal = reading.refusal;
  const int code = !refusal && problems.empty() ? kExitOk : kExitFlaws;
  const JobRefusal lost_records = FindJobRefusal(reading.admin.client, reading.records);
  if (command.common.json) {
    nlohmann::ordered_json json = ProblemsAsJson(refusal, problems);
    if (const auto& time = lost_records.forgotten_up_to) json["jobs_refused_up_to"] = InUtc(*time);
    return PrintJson(json) ? code : kExitSystem;
  }
  std::string lines;
  if (refusal) lines = Printable(refusal->problem) + RemedyLines(refusal->remedies) + "\n";
  for (const JobProblem& problem : problems) absl::StrAppend(&lines, ProblemLine(problem), "\n");
  if (code == kExitOk) lines = AllWellText(reading.records);
  return Print(lines + lost_records.note) ? code : kExitSystem;
}

int PrintJobMetrics(const JobsCommand&, const JobsReading& reading) {
  const detail::JobGaugeTexts texts =
      detail::JobGaugeTextsOf(reading.records, reading.options, reading.refusal.has_value());
  const std::string servers = detail::ServerGaugesText(reading.options.servers);
  return PrintVerbatim(texts.read_at + servers + texts.jobs) ? kExitOk : kExitSystem;
}

void WarnAboutJobsFile(const JobsFile& file) {
  for (const std::string& warning : file.warnings) PrintStderr("warning: " + warning);
  for (const auto& [path, error] : file.errors) {
    PrintStderr(absl::StrCat("warning: ", error.message()));
  }
}

// J18: a repeat is recorded for `now`, so it would serve or overtake a pending time.
absl::Status CheckNoRunIsPending(const JobRecord& job, JobRecord::Time now) {
  const auto& schedule = job.schedule;
  if (!schedule || !schedule->due || job.paused_since) return absl::OkStatus();
  const JobRecord::Time pending = *schedule->due - schedule->delay;
  if (pending > now) return absl::OkStatus();
  const std::string text = absl::StrCat(
      Printable(job.name), ": the run of ", InUtc(pending),
      " is pending, and a repeat would displace it. Try again once a scheduler has run it");
  return WithExitCode(absl::FailedPreconditionError(text), kExitNotObtained);
}

absl::StatusOr<JobRecord> ReadJobRecord(const JobsCommand& command) {
  ASSIGN_OR_RETURN(const auto admin, AdminClient::Open(command.common, AdminClient::Access::kRead));
  const auto found = admin.client.InspectJob(command.name);
  if (!found.ok()) return About(command.name, found.status());
  return found->job;
}

// The repeat takes the place of this process.
absl::Status RepeatRun(const JobsCommand& command, const Job& job) {
  const JobRecord::Time now = TimeOfTimerRun();
  ASSIGN_OR_RETURN(const JobRecord record, ReadJobRecord(command));
  ASSIGN_OR_RETURN(const JobRecord::Time given, ReadRepeatedTime(*command.repeated, job, record));
  RETURN_IF_ERROR(CheckNoRunIsPending(record, now));
  return ExecJobNow(job, now, command.common, FindRepeatedRun(given, job, record));
}

// Returns the defaults for a job that is run by hand. Its `holdfast run` checks the TTL, and prints
// the warnings about the settings.
JobDefaults LenientJobDefaults(CommonOptions common) {
  common.has_warned = true;
  JobDefaults defaults = ConfiguredJobDefaults(common);
  defaults.max_ttl = kAnyJobTtl;
  return defaults;
}

// The job takes the place of this process.
CommandResult RunNow(const JobsCommand& command) {
  if (LacksUsualJobsFile(command)) {
    const std::string text = command.file + " does not exist: name your jobs file with --file";
    return WithExitCode(absl::NotFoundError(text), kExitConfig);
  }
  auto jobs = ReadJobs(command.file, command.format, LenientJobDefaults(command.common));
  if (!jobs.ok()) return WithExitCode(jobs.status(), kExitConfig);
  WarnAboutJobsFile(*jobs);
  if (const std::string warning = WritersWarning(command.file); !warning.empty()) {
    PrintStderr("warning: " + warning);
  }
  if (const absl::Status owner = CheckOneOwner(jobs->jobs, command.name); !owner.ok()) {
    return WithExitCode(owner, kExitConfig);
  }
  Arguments names;
  for (const Job& job : jobs->jobs) {
    names.push_back(job.name);
    if (job.name != command.name) continue;
    if (command.repeated) return RepeatRun(command, job);
    return ExecJobNow(job, TimeOfTimerRun(), command.common, std::nullopt);
  }
  const std::string text = absl::StrCat(command.file, " has no job ", command.name);
  return WithExitCode(absl::NotFoundError(Printable(WithSuggestion(text, command.name, names))),
                      kExitConfig);
}

struct JobsSubcommand {
  const char* name;
  const char* text;
  CommandResult (*run)(const JobsCommand&);
  bool reads_file;
};

constexpr std::array<JobsSubcommand, 7> kJobsSubcommands = {{
    {"history", "Show a job's recent outcomes", ShowJobHistory, true},
    {"run", "Run a job now, on this host", RunNow, true},
    {"ack",
     "Acknowledge a job's failures, which ends their alerts\nholdfast jobs ack [OPTIONS] "
     "NAME",
     AcknowledgeNamedJob, false},
    {"pause", "Pause a job on all hosts", PauseNamedJob, true},
    {"resume", "Resume a paused job", ResumeNamedJob, true},
    {"reset", "Unblock a job whose last run is dated in the future", ResetNamedJob, false},
    {"retire", "Stop scheduling and checking an obsolete job", RetireNamedJob, false},
}};

void AddJobsFile(CLI::App& app, JobsCommand& command) {
  app.add_option("--file", command.file, "The jobs file that holdfast schedule uses")
      ->type_name("FILE")
      ->each([&command](const std::string&) { command.names_file = true; })
      ->capture_default_str();
  AddJobsFormat(app, command.format);
}

void AddJobsMonitoring(CLI::App& jobs, JobsCommand& command) {
  jobs.add_option("NAME", command.names, "Limit --check or --prometheus to these jobs");
  CLI::Option* const check = jobs.add_flag("--check", command.check,
                                           "Print each problem, and exit with 1 if there is any");
  jobs.add_flag("--prometheus", command.prometheus,
                "Print the state of the jobs as Prometheus metrics")
      ->excludes(check);
  jobs.add_flag("--schedulers", command.schedulers, "Show only the schedulers")
      ->excludes(check)
      ->excludes("--prometheus");
  jobs.add_flag("--wide", command.wide, "Also show hosts, results, schedules and schedulers")
      ->excludes(check)
      ->excludes("--prometheus")
      ->excludes("--schedulers");
  AddDuration(jobs, "--overdue-after", command.overdue_after,
              "A job is overdue if a run is this late (default: 1m)");
  AddDuration(jobs, "--max-age", command.max_age,
              "With --check: a job needs a success within this time")
      ->needs(check);
}

void AddRepeatedTime(CLI::App& run, JobsCommand& command) {
  // The text is parsed later, because it may be in the job's zone.
  const auto take = [&command](const std::string& text) {
    const absl::Status checked = CheckRepeatedTime(text);
    if (!checked.ok()) throw CLI::ValidationError(std::string(checked.message()));
    command.repeated = text;
  };
  run.add_option_function<std::string>(
         "--for", take, "Repeat the run of this time, which the command gets in HOLDFAST_INSTANT")
      ->type_name("DATETIME");
}

CommandResult RunJobsCommand(const JobsCommand& command) {
  if (command.check) return ShowJobProblems(command);
  if (command.prometheus) {
    return command.common.json ? absl::InvalidArgumentError("--prometheus excludes --json")
                               : ShowJobMetrics(command);
  }
  if (command.names.empty()) return ShowJobs(command);
  Arguments known;
  for (const JobsSubcommand& sub : kJobsSubcommands) known.emplace_back(sub.name);
  return absl::InvalidArgumentError(NoCommandText(command.names, known));
}

// Before `ack` was a command, `jobs --check ack` checked a job of that name. It still does. So the
// parser passes on what `ack` does not know, and does not insist on its NAME.
CommandResult RunAck(JobsCommand command) {
  if (command.check || command.prometheus) {
    command.names.emplace_back("ack");
    if (!command.name.empty()) command.names.push_back(command.name);
    return RunJobsCommand(command);
  }
  if (command.name.empty()) return absl::InvalidArgumentError("NAME is required");
  if (!command.names.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("unexpected argument '", Printable(command.names.front()), "'"));
  }
  return AcknowledgeNamedJob(command);
}

CommandResult RunJobsSubcommand(const JobsCommand& command, const JobsSubcommand& sub) {
  if (sub.run == AcknowledgeNamedJob) return RunAck(command);
  // `jobs --check pause backup` may mean two jobs, and must not pause one.
  if (!command.check && !command.prometheus && command.names.empty()) return sub.run(command);
  return absl::InvalidArgumentError(absl::StrCat(
      "'", sub.name, "' is a command, which takes no --check, no --prometheus and no name ",
      "before it. To check a job of that name, put -- before the names"));
}

}  // namespace

bool LacksUsualJobsFile(const JobsCommand& command) {
  std::error_code error;
  return !command.names_file && !std::filesystem::exists(command.file, error);
}

absl::StatusOr<JobsByName> ReadOptionalJobs(const JobsCommand& command) {
  JobsByName jobs;
  if (LacksUsualJobsFile(command)) return jobs;
  ASSIGN_OR_RETURN(auto read, ReadJobs(command.file, command.format, {.max_ttl = kAnyJobTtl}));
  // Monitoring must not pass over a folder's broken file, because nobody reads its warnings.
  const bool needs_all_files = command.prometheus || read.jobs.empty();
  if (command.check || (needs_all_files && !read.errors.empty())) {
    RETURN_IF_ERROR(FirstError(read));
  }
  WarnAboutJobsFile(read);
  for (Job& job : read.jobs) jobs.emplace(job.name, std::move(job));
  return jobs;
}

CommandResult WithJobs(const JobsCommand& command, const std::vector<std::string>& names,
                       int (*use)(const JobsCommand&, const JobsReading&)) {
  auto file = ReadOptionalJobs(command);
  if (!file.ok()) {
    if (command.names_file) return WithExitCode(file.status(), kExitConfig);
    PrintStderr(absl::StrCat("warning: the jobs file is ignored: ", file.status().message()));
    file = JobsByName();
  }
  ASSIGN_OR_RETURN(auto admin, AdminClient::Open(command.common, AdminClient::Access::kRead));
  JobCheckOptions options = {.overdue_after = command.overdue_after,
                             .known = {names.begin(), names.end()},
                             .max_age = command.max_age};
  auto list = ReadJobRecords(admin.client, options.known);
  if (!list.ok()) return ReportMissing(list.status());
  ASSIGN_OR_RETURN(admin::RunForecast forecast, admin::ForecastRuns(admin.client));
  std::optional<core::Explanation> refusal = admin::WhyRunsAreRefused(forecast, list->jobs);
  const bool check_names_nodes = command.check && !forecast.obstacles.empty();
  if (!check_names_nodes) WarnAboutMissing(list->missing);
  options.servers = std::move(forecast.nodes);
  options.schedulers = std::move(list->schedulers);
  for (const auto& [name, job] : *file) {
    const bool is_wanted = names.empty() || options.known.contains(name);
    if (is_wanted && job.enabled) options.scheduled.insert(name);
  }
  return use(command, {std::move(admin), *std::move(file), std::move(list->jobs),
                       std::move(options), list->has_unlisted_schedulers, std::move(refusal)});
}

std::vector<std::string> KnownJobNames(const AdminClient& admin, const JobsByName& file) {
  auto names = file | std::views::keys | std::ranges::to<std::vector>();
  // A suggestion is not worth an error.
  const JobList list = admin.client.ListJobs().value_or(JobList());
  for (const JobRecord& job : list.jobs) {
    if (IsKnownJob(job)) names.push_back(job.name);
  }
  return names;
}

CommandResult PauseNamedJob(const JobsCommand& command) {
  const auto pause = [](const BlockingClient& client, const JobsCommand& job) {
    return client.PauseJob(job.name, WhoAsks(job.common));
  };
  const std::string in_advance =
      absl::StrCat("To pause a job before its first deploy, use `holdfast jobs pause --yes ",
                   command.name.starts_with('-') ? "-- " : "", Printable(command.name), "`");
  return EditJob(command, {.apply = pause,
                           .if_changed = "paused; a run that goes on is not stopped",
                           .if_unchanged = "was paused already",
                           .key = "paused",
                           .value = true,
                           .reads_file = true,
                           .accepts_unknown = command.yes,
                           .remedies_for_unknown = {in_advance}});
}

CommandResult ResumeNamedJob(const JobsCommand& command) {
  const auto resume = [](const BlockingClient& client, const JobsCommand& job) {
    return client.ResumeJob(job.name, WhoAsks(job.common));
  };
  // A job that was paused before its first deploy is still unknown.
  return EditJob(command, {.apply = resume,
                           .if_changed = "runs again at its next time",
                           .if_unchanged = "was not paused",
                           .key = "paused",
                           .value = false,
                           .reads_file = true,
                           .accepts_unknown_if_paused = true});
}

CommandResult ResetNamedJob(const JobsCommand& command) {
  const auto reset = [](const BlockingClient& client, const JobsCommand& job) {
    return client.ResetJob(job.name);
  };
  return EditJob(command, {reset, "reset; runs that were recorded for future times are forgotten",
                           "was not blocked, so nothing has changed", "blocked", false});
}

CommandResult RetireNamedJob(const JobsCommand& command) {
  const auto retire = [](const BlockingClient& client, const JobsCommand& job) {
    return client.RetireJob(job.name);
  };
  return EditJob(command, {retire,
                           "retired; remove it from the jobs file too, or the next scheduler that "
                           "starts registers it again",
                           "was retired already", "retired", true});
}

CommandResult AcknowledgeNamedJob(const JobsCommand& command) {
  const auto acknowledge = [](const BlockingClient& client, const JobsCommand& job) {
    return client.AcknowledgeJob(job.name, WhoAsks(job.common));
  };
  return EditJob(command,
                 {acknowledge,
                  "acknowledged; the check ignores its failed, missed and unknown runs up to now, "
                  "or up to a run in progress, and still reports any other problem",
                  "has no failed, missed or unknown run to acknowledge", "acknowledged", true});
}

std::string ProblemLine(const JobProblem& problem) {
  if (problem.kind == JobProblem::Kind::kNoJobs) return problem.text;
  const std::string lead = problem.job.empty() ? "" : Printable(problem.job) + ": ";
  return absl::StrCat(lead, JobProblemName(problem.kind), ": ", Printable(problem.text));
}

CommandResult ShowJobProblems(const JobsCommand& command) {
  if (command.max_age == std::chrono::milliseconds(0)) {
    return absl::InvalidArgumentError("--max-age: must be more than 0; for no limit, omit it");
  }
  return WithJobs(command, command.names, PrintJobProblems);
}

CommandResult ShowJobMetrics(const JobsCommand& command) {
  return WithJobs(command, command.names, PrintJobMetrics);
}

std::vector<Command> AddJobs(CLI::App& app, const std::vector<std::string>& arguments) {
  CLI::App* const jobs = app.add_subcommand("jobs", "Show, check and control scheduled jobs");
  jobs->require_subcommand(0, 1);
  // Shared, so that options before a subcommand apply to it.
  const auto command = std::make_shared<JobsCommand>();
  AddJobsMonitoring(*jobs, *command);
  AddJobsFile(*jobs, *command);
  AddCommonOptions(*jobs, command->common);
  jobs->footer(
      "Shows all jobs, those with problems first. --json prints one line per job.\n"
      "Example:\n"
      "  holdfast jobs --check --max-age 26h nightly-report");
  // Without this command, the arguments may ask for the index of all options.
  const bool is_selected = !arguments.empty() && arguments.front() == jobs->get_name();
  std::vector<Command> commands;
  for (const JobsSubcommand& each : kJobsSubcommands) {
    CLI::App* const sub = jobs->add_subcommand(each.name, each.text);
    const bool is_ack = each.run == AcknowledgeNamedJob;
    sub->add_option("NAME", command->name, "Name of the job")->required(!is_ack);
    sub->fallthrough(is_ack);
    if (each.run == RunNow) AddRepeatedTime(*sub, *command);
    if (each.run == PauseNamedJob) {
      sub->add_flag("-y,--yes", command->yes,
                    "Pause the job even if its name is unknown, as before its first deploy");
    }
    if (each.reads_file) AddJobsFile(*sub, *command);
    if (!is_selected || std::ranges::contains(arguments, each.name)) {
      AddCommonOptions(*sub, command->common);
    }
    const char* const note = each.run != RunNow
                                 ? ""
                                 : "Exits with the command's status, with 124 if the job times "
                                   "out, or with 75 if the job is paused or still running.\n";
    sub->footer(absl::StrCat(note, "Example:\n  holdfast jobs ", each.name, " nightly-report"));
    commands.push_back({sub, [command, &each] { return RunJobsSubcommand(*command, each); }});
  }
  // The parser also counts `jobs` as given if one of its commands is, so it comes last.
  commands.push_back({jobs, [command] { return RunJobsCommand(*command); }});
  return commands;
}

}  // namespace holdfast::cli
