// `holdfast schedule`: a crontab for many hosts.
#include <memory>
#include <string>
#include <utility>

#include "CLI/App.hpp"
#include "absl/status/statusor.h"
#include "cli/admin_client.h"
#include "cli/app.h"
#include "cli/connect.h"
#include "cli/exit_codes.h"
#include "cli/job_log.h"
#include "cli/jobs_file/jobs.h"
#include "cli/report.h"
#include "cli/schedule/preview.h"
#include "cli/schedule/runner.h"
#include "cli/session.h"
#include "holdfast/options.h"

namespace holdfast::cli {
namespace {

struct ScheduleCommand : RunnerOptions {
  bool check = false;
};

int CheckJobsFile(const ScheduleCommand& command) {
  const bool json = command.common.json;
  const ClientOptions client = MakeClientOptions(command.common).value_or(ClientOptions());
  const absl::StatusOr<JobsFile> jobs = ReadJobs(command.file, command.format, client.max_ttl);
  if (!jobs.ok()) return ReportError(jobs.status(), kExitConfig, json);
  for (const std::string& warning : jobs->warnings) Say("warning: " + warning);
  return PrintJobsFile(*jobs, json) ? kExitOk : kExitSystem;
}

int Schedule(const ScheduleCommand& command) {
  const bool json = command.common.json;
  JobLog log(json);
  Session session;
  absl::StatusOr<Settings> settings = ReadSettings(command.common);
  if (!settings.ok()) return ReportError(settings.status(), json);
  JobRunner::CatchSignals(session);
  const core::JobTime start = detail::UnixNow();
  absl::StatusOr<JobsFile> jobs = ReadJobs(command.file, command.format, settings->client.max_ttl);
  if (!jobs.ok()) return ReportError(jobs.status(), kExitConfig, json);
  if (settings->client.new_installation) DeclareNewInstallation(command.common, settings->client);
  const absl::Status opened =
      session.Open(command.common, *std::move(settings), /*is_first_start=*/false);
  if (!opened.ok()) return ReportError(opened, json);
  JobRunner(session, log, command).Run(*std::move(jobs), start);
  return kExitOk;
}

void AddRunnerOptions(CLI::App& app, RunnerOptions& options) {
  app.add_option("--max-running", options.max_running,
                 "Run at most this many jobs at a time on this host (default: no limit)")
      ->type_name("N")
      ->check(CLI::Range(1, 100'000).description(""));
  AddDuration(
      app, "--stop-timeout", options.stop_timeout,
      "How long running jobs may continue after the scheduler receives SIGTERM (default: 25s)");
  app.add_flag("--prefix-output", options.prefix_output,
               "Put the job's name before each line of its output");
  app.add_flag("--verbose", options.verbose, "Also log the runs of other hosts");
}

}  // namespace

Command AddSchedule(CLI::App& app) {
  CLI::App* const sub =
      app.add_subcommand("schedule", "Run scheduled jobs, as a cron daemon for many hosts");
  const auto command = std::make_shared<ScheduleCommand>();
  sub->add_option("FILE", command->file, "The jobs file. Use the same file on all hosts")
      ->required();
  sub->add_flag("--check", command->check,
                "Check the file, show the next scheduled times and exit");
  AddJobsFormat(*sub, command->format);
  AddRunnerOptions(*sub, *command);
  AddCommonOptions(*sub, command->common);
  command->common.takes_locks = true;
  sub->footer(
      "Each scheduled run takes place on only one host. The log goes to stderr. SIGHUP reloads the "
      "file. On SIGTERM, the scheduler starts no more jobs and waits for the running jobs.\n"
      "Example: holdfast schedule jobs.yaml, with this file:\n"
      "  zone: Europe/Berlin\n"
      "  jobs:\n"
      "    nightly-report:\n"
      "      cron: \"30 2 * * *\"\n"
      "      command: ./report.sh --all");
  return {sub, [command] { return command->check ? CheckJobsFile(*command) : Schedule(*command); }};
}

}  // namespace holdfast::cli
