// The scheduler of the program: keeps the jobs of a file on a SchedulerIo, and logs what happens.
#ifndef HOLDFAST_CLI_JOBS_DAEMON_DAEMON_H_
#define HOLDFAST_CLI_JOBS_DAEMON_DAEMON_H_

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "asio/steady_timer.hpp"
#include "cli/common/app.h"
#include "cli/common/context.h"
#include "cli/jobs/daemon/attempts.h"
#include "cli/jobs/daemon/listen_address.h"
#include "cli/jobs/daemon/listener.h"
#include "cli/jobs/file/jobs.h"
#include "cli/jobs/job_log.h"
#include "holdfast/options.h"
#include "jobs/scheduler_io.h"

namespace holdfast::cli {

// Keeps the scheduler on the same servers as its runs, each of which reads the
// configuration again.
class SettingsWatch {
 public:
  // Is called when the context has a new client. `has_changed`: its servers or keys may differ.
  using Reconnected = std::function<void(bool has_changed)>;

  SettingsWatch(CommandContext& context, CommonOptions common, Reconnected on_reconnected);

  // Reads the configuration now, and again every few seconds. Reconnects if it has changed, or with
  // `always`, which also loads renewed certificates.
  void Check(bool always);
  void Stop();

  bool is_valid() const { return error_.empty(); }

 private:
  absl::Status Apply(bool always);
  void CheckLater();

  CommandContext& context_;
  CommonOptions common_;
  const Reconnected on_reconnected_;
  asio::steady_timer timer_;
  std::string error_;  // The last one that was logged.
  bool stopped_ = false;
};

struct RunnerOptions {
  CommonOptions common;
  std::string file;
  JobsFormat format = JobsFormat::kAuto;
  ScheduleFlags flags;  // JobsFile has the group and the zones that are in force.
  std::chrono::milliseconds stop_timeout{25'000};  // Kubernetes kills after 30 s.
  std::size_t max_running = 0;                     // 0: no limit.
  bool prefix_output = false;
  bool verbose = false;
  std::optional<ListenAddress> listen;
};

class SchedulerDaemon final : private core::JobRunner {
 public:
  // Catches the signals of the scheduler, which wait until Run() handles them.
  static void CatchSignals(CommandContext& context);

  // The context must be open.
  SchedulerDaemon(CommandContext& context, JobLog& log, const RunnerOptions& options);

  // Serves /metrics, /healthz and /readyz from now on. Call this before Run(), with the same file.
  void Listen(ListeningSocket listening, const JobsFile& file);

  // Runs jobs until a signal ends that, and until the running jobs have ended. `start` is when the
  // file was read.
  void Run(JobsFile file, core::JobTime start);

 private:
  std::vector<int> Connect();
  void Announce(const char* event, const std::string& lead, const JobsFile& file);
  void Load(JobsFile file, core::JobTime start);
  void Reload();
  void SetHasReloadedWell(bool has_reloaded_well);
  void WatchFolder(FileStamps seen);
  void OnReconnected(bool has_changed);
  void ReportStateRegularly();
  void CountEvent(const std::string& job, JobEvent::Kind kind, bool is_late = false);
  void OnSignal(int signal);
  void Stop();

  void StartAttempt(const core::JobAttempt& attempt) override;
  void OnRunElsewhere(const std::string& job, const JobRecord::Run& run) override;
  void OnGap(const std::string& job, const core::JobGap& gap, const std::string& detail) override;
  void OnLogLine(const std::string& job, const std::string& text) override;

  CommandContext& context_;
  JobLog& log_;
  const RunnerOptions& options_;
  detail::SchedulerIo scheduler_;
  JobAttempts attempts_;
  SettingsWatch settings_;
  asio::steady_timer stop_timer_;
  asio::steady_timer folder_timer_;
  asio::steady_timer report_timer_;
  std::optional<SchedulerListener> listener_;
  FileStamps stamps_;               // Of the last reading.
  std::uint64_t zone_changes_ = 0;  // The last result of CountZoneChanges().
  std::vector<Job> jobs_;           // Sorted by name.
  bool has_reloaded_well_ = true;   // The last start or reload could read all files.
  bool stopping_ = false;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_DAEMON_DAEMON_H_
