#include "cli/jobs/daemon/daemon.h"

#include <malloc.h>
#include <signal.h>

#include <algorithm>
#include <cassert>
#include <chrono>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/time.h"
#include "cli/common/connect.h"
#include "cli/common/report.h"
#include "cli/jobs/daemon/run_words.h"
#include "cli/jobs/file/files.h"
#include "config/exclude.h"
#include "jobs/core/job_retries.h"
#include "jobs/cron/zone.h"
#include "lock/core/admission/lock_timing.h"
#include "net/system.h"

namespace holdfast::cli {
namespace {

constexpr std::chrono::milliseconds kLongestSettingsCheck{10'000};
constexpr std::chrono::seconds kFolderCheck{1};

auto FieldsOf(const TlsOptions& tls) {
  return std::tuple(tls.ca_file, tls.ca, tls.certificate_file, tls.certificate, tls.key_file,
                    tls.key, tls.server_name, tls.unsafe_skip_verification);
}

// A provider follows a changed login by itself.
std::vector<std::string> WithoutLogins(std::vector<std::string> urls,
                                       const CredentialsProvider& provider) {
  if (!provider) return urls;
  for (std::string& url : urls) {
    Endpoint server = ParseUrl(url).value_or(Endpoint());
    server.username = server.password = "";
    url = FormatUrl(server);
  }
  return urls;
}

auto AccessOf(const SentinelGroup& group) {
  return std::tuple(group.name, WithoutLogins(group.sentinels, group.sentinel_credentials),
                    group.database, group.tls, group.sentinel_tls.has_value(),
                    FieldsOf(group.sentinel_tls.value_or(TlsOptions())),
                    group.credentials != nullptr, group.sentinel_credentials != nullptr,
                    group.node_address != nullptr);
}

// Without a filter, the zones have no effect.
std::map<std::string, std::string> ZonesForFilter(const ClientOptions& options) {
  if (!options.node_filter) return {};
  return options.zones;
}

// The options that decide which keys a client reaches, and whether the nodes accept it.
auto AccessOf(const ClientOptions& options) {
  std::vector<std::vector<std::string>> clusters;
  for (const auto& roots : options.clusters) {
    clusters.push_back(WithoutLogins(roots, options.credentials));
  }
  std::vector<decltype(AccessOf(SentinelGroup()))> groups;
  for (const SentinelGroup& group : options.sentinel_groups) groups.push_back(AccessOf(group));
  return std::tuple(WithoutLogins(options.nodes, options.credentials), clusters, groups,
                    options.credentials != nullptr, options.seats, options.groups,
                    options.key_prefix, options.max_ttl, options.membership, options.fencing,
                    options.tolerate_forgetful, options.trust_failover, FieldsOf(options.tls),
                    config::ExcludedBy(options), ZonesForFilter(options));
}

// Returns the jobs of this name. There are several if the crontabs of different users have one.
std::span<const Job> JobsNamed(const std::vector<Job>& sorted, const std::string& name) {
  const auto first =
      std::ranges::partition_point(sorted, [&name](const Job& job) { return job.name < name; });
  const auto end =
      std::find_if(first, sorted.end(), [&name](const Job& job) { return job.name != name; });
  return {first, end};
}

// J19: a system file gets a name first, then root's crontab, and then the other users.
bool HasPrecedence(const Job& a, const Job& b) {
  const auto rank = [](const Job& job) {
    const bool is_of_user = !job.spool_user.empty();
    const bool is_unprivileged = job.spool_user != "root";
    const bool is_disabled = !job.enabled;
    return std::tuple(std::string_view(job.name), is_of_user, is_unprivileged, is_disabled,
                      std::string_view(job.spool_user));
  };
  return rank(a) < rank(b);
}

// Returns how long a run may last if each attempt reaches its timeout, or 0 if there is no limit.
std::chrono::milliseconds TimeLimitOf(const Job& job) {
  const JobOptions& options = job.options;
  if (job.settings.timeout.count() == 0) return options.max_run;
  const auto attempt =
      job.settings.timeout + job.settings.grace.value_or(core::kLongestDefaultGrace);
  std::chrono::milliseconds all_attempts = attempt;
  for (int retry = 1; retry <= options.retries; ++retry) {
    all_attempts += core::PauseBeforeRetry(retry, options.retry_delay, options.max_retry_delay);
    all_attempts += attempt;
  }
  return options.max_run.count() > 0 ? std::min(all_attempts, options.max_run) : all_attempts;
}

core::JobSpec SpecOfJob(const Job& job) {
  const auto times = job.enabled ? std::optional(job.times) : std::nullopt;
  core::JobSpec spec = detail::SpecOf(job.name, times, job.options, OriginOf(job));
  spec.user = job.spool_user;
  spec.time_limit = TimeLimitOf(job);
  return spec;
}

const char* GapEvent(JobRecord::Gap::Kind kind) {
  if (kind == JobRecord::Gap::Kind::kSkipped) return "skipped";
  return kind == JobRecord::Gap::Kind::kMissed ? "missed" : "unknown";
}

// Counts a gap as the library's Scheduler does.
JobEvent::Kind EventKindOfGap(core::GapReason reason) {
  if (reason == core::GapReason::kPaused) return JobEvent::Kind::kElsewhere;
  return reason == core::GapReason::kOverlap ? JobEvent::Kind::kSkipped : JobEvent::Kind::kNotRun;
}

}  // namespace

SettingsWatch::SettingsWatch(CommandContext& context, CommonOptions common,
                             Reconnected on_reconnected)
    : context_(context),
      common_(std::move(common)),
      on_reconnected_(std::move(on_reconnected)),
      timer_(context.io()) {
  common_.has_warned = true;
  CheckLater();
}

void SettingsWatch::Check(bool always) {
  const std::string error(Apply(always).message());
  const bool is_new = std::exchange(error_, error) != error;
  if (!error.empty() && (is_new || always)) {
    PrintStderr("no job can start on this host until its configuration is corrected: " + error);
  }
  CheckLater();
}

absl::Status SettingsWatch::Apply(bool always) {
  ASSIGN_OR_RETURN(Settings settings, ReadSettings(common_));
  const bool changed = AccessOf(settings.client) != AccessOf(context_.options());
  if (!changed && !always) return absl::OkStatus();
  RETURN_IF_ERROR(context_.Open(common_, std::move(settings), /*is_first_start=*/false));
  if (changed) {
    PrintStderr("the configuration of the servers has changed, so the scheduler reconnects");
  }
  on_reconnected_(changed);
  return absl::OkStatus();
}

void SettingsWatch::CheckLater() {
  timer_.expires_after(std::min(context_.max_ttl() / 3, kLongestSettingsCheck));
  timer_.async_wait([this](const asio::error_code& error) {
    if (!error && !stopped_) Check(/*always=*/false);
  });
}

void SettingsWatch::Stop() {
  stopped_ = true;
  timer_.cancel();
}

void SchedulerDaemon::CatchSignals(CommandContext& context) {
  // Under nohup, too: SIGHUP does not end the scheduler.
  const SignalHold hold({SIGHUP});
  signal(SIGHUP, SIG_DFL);
  // SIGQUIT is the stop signal of images with PHP-FPM or nginx.
  context.signals().Catch({SIGCHLD, SIGINT, SIGQUIT, SIGTERM, SIGHUP});
  signal(SIGPIPE, SIG_IGN);  // Nobody may read the log.
}

SchedulerDaemon::SchedulerDaemon(CommandContext& context, JobLog& log, const RunnerOptions& options)
    : context_(context),
      log_(log),
      options_(options),
      scheduler_(context.io(), context.client(), *this, options.max_running),
      attempts_(context.io(), scheduler_, log, options.common, options.prefix_output,
                [this](const core::JobAttempt& attempt, JobEvent::Kind kind) {
                  CountEvent(attempt.job, kind, attempt.late);
                }),
      settings_(context, options.common, [this](bool has_changed) { OnReconnected(has_changed); }),
      stop_timer_(context.io()),
      folder_timer_(context.io()),
      report_timer_(context.io()) {}

void SchedulerDaemon::Listen(ListeningSocket listening, const JobsFile& file) {
  listener_.emplace(std::move(listening), log_, context_.options(), file.jobs);
  has_reloaded_well_ = file.errors.empty();
  ReportStateRegularly();
}

void SchedulerDaemon::Run(JobsFile file, core::JobTime start) {
  Announce("ready", "", file);
  const std::vector<int> early_signals = Connect();
  stamps_ = file.stamps;
  if (IsFolder(options_.file)) WatchFolder(stamps_);
  SetHasReloadedWell(file.errors.empty());
  Load(std::move(file), start);
  scheduler_.StartHeartbeat(net::AbsolutePath(options_.file));
  attempts_.Reap();
  for (const int signal : early_signals) OnSignal(signal);
  context_.signals().OnSignal([this](int signal) { OnSignal(signal); });
  context_.RunUntil([this] { return stopping_ && attempts_.empty() && scheduler_.is_idle(); });
  context_.signals().OnSignal(nullptr);
  stop_timer_.cancel();
  folder_timer_.cancel();
  listener_.reset();
  report_timer_.cancel();
  context_.io().poll();  // Handlers that are already queued refer to this object.
}

// Tries all servers once, and returns the signals that have arrived meanwhile. Loading very many
// jobs blocks the loop, and would make the handshakes time out.
std::vector<int> SchedulerDaemon::Connect() {
  std::vector<int> signals;
  bool tried = false;
  context_.signals().OnSignal([&signals](int signal) { signals.push_back(signal); });
  context_.client().Nodes([&tried](auto&&) { tried = true; });
  context_.RunUntil([&tried] { return tried; });
  context_.signals().OnSignal(nullptr);
  return signals;
}

void SchedulerDaemon::Announce(const char* event, const std::string& lead, const JobsFile& file) {
  const auto others =
      std::ranges::count_if(file.jobs, [&file](const Job& job) { return job.zone != file.zone; });
  log_.Write(event, "",
             absl::StrCat(lead, "jobs: ", file.jobs.size(), "; time zone: ", file.zone,
                          others > 0 ? absl::StrCat(" (another for ", others, " of them)") : "",
                          "; holdfast schedule --check shows when they are due"),
             {{"jobs", file.jobs.size()}, {"zone", file.zone}});
  for (const std::string& warning : file.warnings) OnLogLine("", "warning: " + warning);
  if (const std::string warning = WritersWarning(options_.file); !warning.empty()) {
    OnLogLine("", "warning: " + warning);
  }
  for (const auto& [path, error] : file.errors) {
    log_.Write("reload_failed", "",
               absl::StrCat("a file has an error, and keeps its previous jobs, if any: ",
                            error.message()));
  }
  const auto unnamed = std::ranges::find_if(file.jobs, &Job::has_generated_name);
  if (unnamed == file.jobs.end()) return;
  OnLogLine(
      "",
      absl::StrCat(
          "warning: unnamed jobs: ", std::ranges::count_if(file.jobs, &Job::has_generated_name),
          ", the first at ", unnamed->file, ":", unnamed->line,
          ". Editing such a command renames its job, which can then run twice. To add # "
          "holdfast: name= comments, run: holdfast schedule --write-names ",
          options_.file, options_.format == JobsFormat::kAuto ? "" : " (with the same --format)"));
}

void SchedulerDaemon::Load(JobsFile file, core::JobTime start) {
  scheduler_.SetGroup(file.group);
  scheduler_.SetHasUnreadableJobs(!file.errors.empty() || file.may_lack_jobs);
  std::vector<Job> jobs = std::move(file.jobs);
  std::ranges::sort(jobs, HasPrecedence);
  for (const Job& old : jobs_) {
    if (!JobsNamed(jobs, old.name).empty()) continue;
    scheduler_.Remove(old.name);
    OnLogLine(old.name, "removed from the file, so this host no longer runs it");
  }
  jobs_ = std::move(jobs);
  for (const Job& job : jobs_) {
    const std::span<const Job> namesakes = JobsNamed(jobs_, job.name);
    if (&job != &namesakes.front()) continue;
    std::vector<core::JobSpec> rivals;
    for (const Job& rival : namesakes.subspan(1)) {
      rivals.push_back(SpecOfJob(rival));
      OnLogLine(job.name, absl::StrCat("conflict: the jobs at ", OriginOf(job), " and ",
                                       OriginOf(rival), " have the same name, so only its owner's ",
                                       "job runs. Give the other its own # holdfast: name="));
    }
    scheduler_.Put(SpecOfJob(job), start, std::move(rivals));
  }
  malloc_trim(0);  // Parsing a large file takes much more memory than its jobs.
}

void SchedulerDaemon::Reload() {
  settings_.Check(/*always=*/true);
  const core::JobTime start = detail::UnixNow();
  absl::StatusOr<JobsFile> file =
      ReadJobs(options_.file, options_.format, context_.job_defaults(), jobs_, options_.flags);
  SetHasReloadedWell(file.ok() && file->errors.empty());
  if (!file.ok()) {
    return log_.Write("reload_failed", "",
                      absl::StrCat("cannot reload, so the previous jobs stay in force: ",
                                   file.status().message()));
  }
  stamps_ = file->stamps;
  attempts_.Withdraw();  // They have the old commands. The scheduler starts them again.
  Announce("reloaded", "reloaded; ", *file);
  if (listener_) listener_->SetJobs(file->jobs);
  Load(*std::move(file), start);
}

void SchedulerDaemon::SetHasReloadedWell(bool has_reloaded_well) {
  has_reloaded_well_ = has_reloaded_well;
  scheduler_.SetHasReloadFailed(!has_reloaded_well);
}

// Packages put files into cron's folders and send no signal. A change counts once it has been
// `seen` twice, because the file may be half written.
void SchedulerDaemon::WatchFolder(FileStamps seen) {
  folder_timer_.expires_after(kFolderCheck);
  folder_timer_.async_wait([this, seen = std::move(seen)](const asio::error_code& error) {
    if (error || stopping_) return;
    FileStamps now = StampsAt(options_.file).value_or(FileStamps());
    const bool has_settled = now == seen;
    // A file may have been skipped because its zone was missing.
    const std::uint64_t zone_changes = detail::CountZoneChanges();
    const bool may_be_cured = !has_reloaded_well_ && zone_changes != zone_changes_;
    if (has_settled && (now != stamps_ || may_be_cured)) {
      stamps_ = now;
      zone_changes_ = zone_changes;
      Reload();
    }
    WatchFolder(std::move(now));
  });
}

void SchedulerDaemon::OnReconnected(bool has_changed) {
  scheduler_.UseClient(context_.client());
  if (listener_) listener_->UseServers(context_.options(), has_changed);
}

// The reports also show that this loop is responsive, so they go on during a stop.
void SchedulerDaemon::ReportStateRegularly() {
  if (!listener_) return;
  listener_->ReportState({.standby_jobs = scheduler_.CountStandingBy(),
                          .running_jobs = attempts_.CountRunsInProgress(),
                          .has_reloaded_well = has_reloaded_well_,
                          .has_valid_configuration = settings_.is_valid(),
                          .has_sent_heartbeat = scheduler_.has_sent_heartbeat()});
  report_timer_.expires_after(SchedulerListener::kReportInterval);
  report_timer_.async_wait([this](const asio::error_code& error) {
    if (!error) ReportStateRegularly();
  });
}

void SchedulerDaemon::CountEvent(const std::string& job, JobEvent::Kind kind, bool is_late) {
  if (listener_) listener_->CountEvent(job, kind, is_late);
}

void SchedulerDaemon::OnSignal(int signal) {
  if (signal == SIGCHLD) {
    attempts_.Reap();
    scheduler_.Wake();
  } else if (signal == SIGHUP) {
    if (stopping_) {
      OnLogLine("", "not reloading, because the scheduler is stopping");
    } else {
      Reload();
    }
  } else if (stopping_) {
    attempts_.Terminate();
  } else {
    Stop();
  }
}

void SchedulerDaemon::Stop() {
  stopping_ = true;
  settings_.Stop();
  scheduler_.Stop();
  attempts_.Stop();
  if (const std::size_t running = attempts_.running(); running > 0) {
    log_.Write(
        "stopping", "",
        absl::StrCat("stopping, and waiting up to ", core::FormatDuration(options_.stop_timeout),
                     " for ", running, running == 1 ? " job" : " jobs"),
        {{"running", running}});
  }
  stop_timer_.expires_after(options_.stop_timeout);
  stop_timer_.async_wait([this](const asio::error_code& error) {
    if (error || attempts_.running() == 0) return;
    OnLogLine("", "the --stop-timeout is over, so the running jobs get SIGTERM");
    attempts_.Terminate();
  });
}

void SchedulerDaemon::StartAttempt(const core::JobAttempt& attempt) {
  const std::span<const Job> namesakes = JobsNamed(jobs_, attempt.job);
  const auto job = std::ranges::find(namesakes, attempt.user, &Job::spool_user);
  // The scheduler starts no attempt for a job that was removed.
  assert(job != namesakes.end());
  attempts_.Start(*job, attempt);
}

void SchedulerDaemon::OnRunElsewhere(const std::string& job, const JobRecord::Run& run) {
  CountEvent(job, JobEvent::Kind::kElsewhere);
  if (!options_.verbose) return;
  log_.WriteOfRun("elsewhere", job, run.planned, "was started by " + run.owner,
                  {{"owner", run.owner}, {"recovery", run.recovery}});
}

void SchedulerDaemon::OnGap(const std::string& job, const core::JobGap& gap,
                            const std::string& detail) {
  CountEvent(job, EventKindOfGap(gap.reason));
  const JobRecord::Gap words = gap.AsPublicGap();
  const char* const event = GapEvent(words.kind);
  const bool is_one = words.first == words.last;
  const std::string runs =
      is_one ? "the run of " + InUtc(words.first)
             : absl::StrCat("the runs from ", InUtc(words.first), " to ", InUtc(words.last));
  const std::string outcome = words.kind == JobRecord::Gap::Kind::kUnknown
                                  ? absl::StrCat(is_one ? " has" : " have", " an unknown outcome")
                                  : absl::StrCat(is_one ? " was " : " were ", event);
  std::string why = detail.empty() ? words.reason : words.reason + "; " + detail;
  // The detail of an overlap repeats the reason, and names the run.
  if (gap.reason == core::GapReason::kOverlap && !detail.empty()) why = detail;
  log_.Write(
      event, job, absl::StrCat(runs, outcome, ": ", why),
      {{"first", InUtc(words.first)}, {"last", InUtc(words.last)}, {"reason", words.reason}});
}

void SchedulerDaemon::OnLogLine(const std::string& job, const std::string& text) {
  log_.Write("notice", job, text);
}

}  // namespace holdfast::cli
