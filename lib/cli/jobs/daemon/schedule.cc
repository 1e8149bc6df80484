// `holdfast schedule`: a crontab for many hosts.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "CLI/App.hpp"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "cli/common/admin_client.h"
#include "cli/common/app.h"
#include "cli/common/connect.h"
#include "cli/common/context.h"
#include "cli/common/exit_codes.h"
#include "cli/common/process.h"
#include "cli/common/report.h"
#include "cli/jobs/daemon/daemon.h"
#include "cli/jobs/daemon/host_check.h"
#include "cli/jobs/daemon/shown_job.h"
#include "cli/jobs/file/files.h"
#include "cli/jobs/file/jobs.h"
#include "cli/jobs/job_log.h"
#include "holdfast/options.h"
#include "jobs/cron/zone.h"
#include "jobs/scheduler_io.h"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;
using std::chrono::sys_seconds;

constexpr std::size_t kShownTimes = 3;
constexpr std::size_t kWidestColumn = 60;

// Returns when the job starts next. A time that has passed counts while its delay lasts.
std::vector<sys_seconds> NextStarts(const Job& job, sys_seconds now) {
  std::vector<sys_seconds> starts;
  const auto delay = detail::DelayOf(job.name, job.options.spread);
  for (sys_seconds time = now - delay; job.enabled && starts.size() < kShownTimes;) {
    time = job.times.After(time);
    if (time == sys_seconds::max()) break;
    starts.push_back(time + delay);
  }
  return starts;
}

std::vector<std::string> InZoneOf(const Job& job, const std::vector<sys_seconds>& times,
                                  const char* format) {
  const absl::TimeZone zone = detail::ZoneOrUtc(job.zone);
  std::vector<std::string> texts;
  texts.reserve(times.size());
  for (const sys_seconds time : times) {
    texts.push_back(absl::FormatTime(format, absl::FromChrono(time), zone));
  }
  return texts;
}

const char* OverlapWord(Overlap overlap) {
  if (overlap == Overlap::kSkip) return "skip";
  return overlap == Overlap::kQueue ? "queue" : "allow";
}

const char* MissedWord(Missed missed) {
  if (missed == Missed::kNone) return "none";
  return missed == Missed::kLatest ? "latest" : "all";
}

nlohmann::ordered_json PreviewAsJson(const Job& job, sys_seconds now) {
  using Json = nlohmann::ordered_json;
  const JobSettings& settings = job.settings;
  const JobOptions& options = job.options;
  const auto text = [](const std::string& value) { return value.empty() ? Json() : Json(value); };
  const auto time = [](milliseconds value) {
    return value.count() == 0 ? Json() : Json(value.count());
  };
  Json env = Json::object();
  for (const auto& [name, value] : settings.env) env[name] = value;
  return {{"name", job.name},
          {"cron", job.when},
          {"zone", job.zone},
          {"next", InZoneOf(job, NextStarts(job, now), absl::RFC3339_sec)},
          {"command", job.command},
          {"file", job.file},
          {"line", job.line},
          {"enabled", job.enabled},
          {"env", env},
          {"dir", text(settings.dir)},
          {"user", text(settings.user)},
          {"input", text(settings.input)},
          {"overlap", OverlapWord(options.overlap)},
          {"missed", MissedWord(options.missed)},
          {"unknown", options.unknown == Unknown::kRun ? "run" : "skip"},
          {"spread_ms", milliseconds(options.spread).count()},
          {"ttl_ms", time(std::max(options.ttl, job.raised_ttl))},
          {"max_hold_ms", time(options.max_run)},
          {"timeout_ms", time(settings.timeout)},
          {"retries", options.retries},
          {"retry_delay_ms", options.retry_delay.count()},
          {"max_retry_delay_ms", time(options.max_retry_delay)},
          {"recoveries", options.recoveries},
          {"on_lost", settings.on_lost.empty() ? "term" : settings.on_lost},
          {"grace_ms", settings.grace ? Json(settings.grace->count()) : Json()},
          {"on_failure", settings.on_failure.empty() ? Json() : Json(settings.on_failure)},
          {"signal_command_only", settings.signal_command_only},
          {"keep_output", settings.keep_output}};
}

// Prints job by job, because a tree of all jobs would take several times their memory.
bool PrintJobsAsJson(const JobsFile& file, sys_seconds now) {
  const auto dump = [](nlohmann::ordered_json json) {
    std::string line = JsonLine(std::move(json));
    line.pop_back();
    return line;
  };
  if (!Print("{\"jobs\":[")) return false;
  const char* before = "";
  for (const Job& job : file.jobs) {
    if (!Print(std::exchange(before, ",") + dump(PreviewAsJson(job, now)))) return false;
  }
  const std::string group = file.group.empty() ? "null" : dump(file.group);
  return Print(absl::StrCat("],\"warnings\":", dump(file.warnings), ",\"group\":", group, "}\n"));
}

// Shows where a word begins and ends.
std::string ShownWord(const std::string& word) {
  if (!word.empty() && word.find_first_of(" \t\n'\"") == word.npos) return word;
  return "'" + absl::StrReplaceAll(word, {{"'", "'\\''"}}) + "'";
}

std::string ShownCommand(const std::vector<std::string>& words, bool is_shell_line) {
  return absl::StrJoin(words, " ", [&](std::string* out, const std::string& word) {
    *out += absl::StrReplaceAll(is_shell_line ? word : ShownWord(word), {{"\n", "\\n"}});
  });
}

// Returns the settings that differ from the defaults, in the form of a crontab's comment.
std::vector<std::string> ChangedSettings(const Job& job) {
  const JobSettings& settings = job.settings;
  const JobOptions& options = job.options;
  const JobOptions usual;
  std::vector<std::string> words;
  const auto add = [&](const char* key, const std::string& value) {
    if (!value.empty()) words.push_back(absl::StrCat(key, "=", ShownWord(value)));
  };
  const auto add_time = [&](const char* key, milliseconds time, milliseconds unset = {}) {
    if (time == unset) return;
    add(key, time.count() == 0 ? "0s" : absl::FormatDuration(absl::FromChrono(time)));
  };
  add("user", settings.user);
  add("dir", settings.dir);
  if (options.overlap != usual.overlap) add("overlap", OverlapWord(options.overlap));
  if (options.missed != usual.missed) add("missed", MissedWord(options.missed));
  if (options.unknown == Unknown::kRun) add("unknown", "run");
  add_time("spread", options.spread);
  add_time("ttl", std::max(options.ttl, job.raised_ttl));
  add_time("maxHold", options.max_run);
  add_time("timeout", settings.timeout);
  if (options.retries != usual.retries) add("retries", absl::StrCat(options.retries));
  add_time("retryDelay", options.retry_delay, usual.retry_delay);
  add_time("maxRetryDelay", options.max_retry_delay);
  if (options.recoveries != usual.recoveries) add("recoveries", absl::StrCat(options.recoveries));
  add("onLost", settings.on_lost);
  if (settings.grace) add_time("grace", *settings.grace, milliseconds(-1));
  if (settings.signal_command_only) add("signalCommandOnly", "true");
  if (settings.keep_output) add("keepOutput", "true");
  return words;
}

// Returns the lines below a job's row.
std::string JobDetails(const Job& job) {
  std::string text;
  const auto add = [&](const char* label, const std::string& value) {
    if (!value.empty()) absl::StrAppend(&text, "    ", label, Printable(value), "\n");
  };
  add("settings:  ", absl::StrJoin(ChangedSettings(job), " "));
  for (const auto& [name, value] : job.settings.env) {
    add("env:       ", absl::StrCat(name, "=", ShownWord(value)));
  }
  add("input:     ", absl::StrReplaceAll(job.settings.input, {{"\n", "\\n"}}));
  add("onFailure: ", ShownCommand(job.settings.on_failure, false));
  return text;
}

std::vector<std::string> PreviewRow(const Job& job, sys_seconds now) {
  const std::vector<sys_seconds> starts = NextStarts(job, now);
  const bool has_seconds = std::ranges::any_of(
      starts, [](sys_seconds time) { return time.time_since_epoch().count() % 60 != 0; });
  std::vector<std::string> row =
      InZoneOf(job, starts, has_seconds ? "%a %Y-%m-%d %H:%M:%S" : "%a %Y-%m-%d %H:%M");
  if (!job.enabled) row.emplace_back("disabled");
  row.resize(kShownTimes, "-");
  row.insert(row.begin(), Printable(job.name));
  row.push_back(job.zone);
  row.push_back(Printable(ShownCommand(job.command, job.settings.is_shell_line)));
  return row;
}

bool PrintJobs(const std::vector<Job>& jobs, sys_seconds now) {
  Rows rows = {{"JOB", "NEXT", "THEN", "AND THEN", "ZONE", "COMMAND"}};
  for (const Job& job : jobs) rows.push_back(PreviewRow(job, now));
  GrowingTable table(kWidestColumn);
  table.Add(rows);  // Only for the widths.
  for (std::size_t i = 0; i < rows.size(); ++i) {
    if (!Print(table.Add({rows[i]}) + (i == 0 ? "" : JobDetails(jobs[i - 1])))) return false;
  }
  return true;
}

// Returns false if stdout cannot be written.
bool PrintJobsFile(const JobsFile& file, bool json) {
  const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  if (json) return PrintJobsAsJson(file, now);
  if (!PrintJobs(file.jobs, now)) return false;
  return file.group.empty() || Print(absl::StrCat("\ngroup: ", Printable(file.group), "\n"));
}

struct ScheduleCommand : RunnerOptions {
  bool check = false;
};

int NameJobsInFile(const JobsFile& file, bool json) {
  if (const absl::Status status = WriteNames(file); !status.ok()) {
    return ReportError(status, absl::IsInternal(status) ? kExitSystem : kExitConfig, json);
  }
  auto named = nlohmann::ordered_json::array();
  std::string text;
  for (const Job& job : file.jobs) {
    if (!job.has_generated_name) continue;
    named.push_back({{"file", job.file}, {"name", job.name}});
    absl::StrAppend(&text, Printable(job.file), ": wrote name=", job.name, "\n");
  }
  if (text.empty()) text = "all jobs already have names\n";
  return (json ? PrintJson({{"named", named}}) : Print(text)) ? kExitOk : kExitSystem;
}

int CheckJobsFile(const ScheduleCommand& command) {
  const bool json = command.common.json;
  const absl::Status config = command.check ? CheckConfigFile(command.common) : absl::OkStatus();
  // A file with a password may be readable only for the scheduler's user.
  const bool is_unreadable = absl::IsPermissionDenied(config);
  // Another file may be meant for the scheduler's host, and be missing where the check runs.
  const bool is_named = command.common.flags.Has(setting::kConfig.flag);
  if (absl::IsInvalidArgument(config) || (!config.ok() && !is_unreadable && is_named)) {
    const std::string path = command.common.flags.Text(setting::kConfig);
    return ReportFileErrors({{path, config}}, kExitConfig, json);
  }
  absl::StatusOr<JobsFile> jobs = ReadJobs(
      command.file, command.format, ConfiguredJobDefaults(command.common), {}, command.flags);
  if (!jobs.ok()) return ReportFileErrors({{command.file, jobs.status()}}, kExitConfig, json);
  if (!config.ok()) {
    const char* const effect =
        is_unreadable
            ? "this user may not read the configuration, so the check uses the default settings: "
            : "a scheduler would not start with this configuration: ";
    const std::string warning = absl::StrCat(effect, config.message());
    jobs->warnings.insert(jobs->warnings.begin(), Printable(warning));
  }
  if (command.check) {
    AddWarnings(command.file, WarningsAboutHost(jobs->jobs, command.verbose), *jobs);
  }
  for (const std::string& warning : jobs->warnings) PrintStderr("warning: " + warning);
  if (const std::string warning = WritersWarning(command.file); !warning.empty()) {
    PrintStderr("warning: " + warning);
  }
  if (const FileErrors errors = AllErrors(*jobs); !errors.empty()) {
    return ReportFileErrors(errors, kExitConfig, json);
  }
  if (command.flags.writes_names) return NameJobsInFile(*jobs, json);
  if (!command.verbose) std::ranges::for_each(jobs->jobs, HideValuesOf);
  return PrintJobsFile(*jobs, json) ? kExitOk : kExitSystem;
}

int Schedule(const ScheduleCommand& command) {
  const bool json = command.common.json;
  if (const auto status = NeedProcAndDev("schedule"); !status.ok()) {
    return ReportError(status, json);
  }
  JobLog log(json);
  CommandContext context;
  absl::StatusOr<Settings> settings = ReadSettings(command.common);
  if (!settings.ok()) return ReportError(settings.status(), json);
  WarnOfGuessedTimes(command.common, settings->lock);
  SchedulerDaemon::CatchSignals(context);
  const core::JobTime start = detail::UnixNow();
  absl::StatusOr<JobsFile> jobs =
      ReadJobs(command.file, command.format, settings->jobs, {}, command.flags);
  if (!jobs.ok()) return ReportError(jobs.status(), kExitConfig, json);
  // To skip a file without a zone would lose jobs that have no mistake.
  if (jobs->lacks_zone || (jobs->jobs.empty() && !jobs->errors.empty())) {
    return ReportFileErrors(jobs->errors, kExitConfig, json);
  }
  auto listening = command.listen ? ListenOn(*command.listen) : ListeningSocket();
  if (!listening.ok()) return ReportError(listening.status(), json);
  if (settings->client.new_installation) DeclareNewInstallation(command.common, settings->client);
  const absl::Status opened =
      context.Open(command.common, *std::move(settings), /*is_first_start=*/false);
  if (!opened.ok()) return ReportError(opened, json);
  SchedulerDaemon daemon(context, log, command);
  if (command.listen) daemon.Listen(*std::move(listening), *jobs);
  daemon.Run(*std::move(jobs), start);
  return kExitOk;
}

void AddRunnerOptions(CLI::App& app, RunnerOptions& options) {
  app.add_option("--max-running", options.max_running,
                 "Most jobs at a time on this host (default: no limit)")
      ->type_name("N")
      ->check(CLI::Range(1, 100'000).description(""));
  AddDuration(
      app, "--stop-timeout", options.stop_timeout,
      "How long running jobs may continue after the scheduler receives SIGTERM (default: 25s)");
  const auto take_address = [&options](const std::string& text) {
    absl::StatusOr<ListenAddress> address = ParseListenAddress(text);
    if (!address.ok()) {
      throw CLI::ValidationError("--listen", std::string(address.status().message()));
    }
    options.listen = *std::move(address);
  };
  app.add_option_function<std::string>("--listen", take_address,
                                       "Serve /metrics, /healthz and /readyz on [HOST]:PORT")
      ->type_name("ADDRESS");
  app.add_flag("--prefix-output", options.prefix_output,
               "Put the job's name before each line of its output");
  app.add_flag("--verbose", options.verbose,
               "Also log the runs of other hosts. With --check, also show arguments and the values "
               "of variables");
}

}  // namespace

Command AddSchedule(CLI::App& app) {
  CLI::App* const sub =
      app.add_subcommand("schedule", "Run scheduled jobs, as a cron daemon for many hosts");
  const auto command = std::make_shared<ScheduleCommand>();
  sub->add_option("FILE", command->file, "Jobs file or crontab directory, the same on all hosts")
      ->required();
  sub->add_flag("--check", command->check,
                "Check the file, show the next scheduled times and exit");
  sub->add_flag("--write-names", command->flags.writes_names,
                "Store the generated names in the crontab, and exit")
      ->excludes("--check");
  AddJobsFormat(*sub, command->format);
  AddJobsGroup(*sub, command->flags.group);
  AddJobsZone(*sub, command->flags.zone);
  AddRunnerOptions(*sub, *command);
  AddCommonOptions(*sub, command->common);
  command->common.takes_locks = true;
  sub->footer(
      "Each scheduled run takes place on only one host. The log goes to stderr. SIGHUP reloads the "
      "file. On SIGTERM, it starts no more jobs and waits for running ones.\n"
      "Example: holdfast schedule jobs.yaml, with this file:\n"
      "  zone: Europe/Berlin\n"
      "  jobs:\n"
      "    nightly-report:\n"
      "      cron: \"30 2 * * *\"\n"
      "      command: ./report.sh --all");
  return {sub, [command] {
            return command->check || command->flags.writes_names ? CheckJobsFile(*command)
                                                                 : Schedule(*command);
          }};
}

}  // namespace holdfast::cli
