// `holdfast schedule --listen`: serves /metrics, /healthz and /readyz.
#ifndef HOLDFAST_CLI_JOBS_DAEMON_LISTENER_H_
#define HOLDFAST_CLI_JOBS_DAEMON_LISTENER_H_

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "cli/jobs/daemon/listen_address.h"
#include "cli/jobs/file/jobs.h"
#include "cli/jobs/job_log.h"
#include "holdfast/options.h"
#include "holdfast/sync/scheduler.h"

namespace holdfast::cli {

struct SchedulerState {
  std::size_t standby_jobs = 0;
  std::size_t running_jobs = 0;
  bool has_reloaded_well = true;
  bool has_valid_configuration = true;
  bool has_sent_heartbeat = false;
};

// Serves requests on a thread of its own, so that they cannot delay a job. The scheduler's thread
// calls the members, which only queue a message. Nothing ever flows in the other direction.
class SchedulerListener {
 public:
  // The scheduler must call ReportState() this often, or /healthz concludes that it hangs.
  static constexpr std::chrono::seconds kReportInterval{1};

  SchedulerListener(ListeningSocket listening, JobLog& log, const ClientOptions& servers,
                    const std::vector<Job>& jobs);
  SchedulerListener(const SchedulerListener&) = delete;
  SchedulerListener& operator=(const SchedulerListener&) = delete;
  // Waits for no connection and for no server.
  ~SchedulerListener();

  // `has_changed` means that these may be other servers or keys.
  void UseServers(const ClientOptions& servers, bool has_changed);
  void SetJobs(const std::vector<Job>& jobs);
  void ReportState(const SchedulerState& state);
  void CountEvent(const std::string& job, JobEvent::Kind kind, bool is_late);

 private:
  class Pages;

  std::unique_ptr<Pages> pages_;
  std::thread thread_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_DAEMON_LISTENER_H_
