// The metrics of `jobs --prometheus`, for a process that may be scraped at any rate.
#ifndef HOLDFAST_CLI_JOBS_DAEMON_JOB_METRICS_CACHE_H_
#define HOLDFAST_CLI_JOBS_DAEMON_JOB_METRICS_CACHE_H_

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "asio/io_context.hpp"
#include "asio/steady_timer.hpp"
#include "cli/jobs/daemon/http_server.h"
#include "cli/jobs/job_log.h"
#include "holdfast/client.h"
#include "holdfast/job_health.h"
#include "jobs/admin/run_forecast.h"

namespace holdfast::cli {

// A *refresh* reads the records of the jobs whose names are known. Only a scrape starts one, and at
// most every few seconds. A *listing* finds the names. It scans all keys of the servers, so it is
// much rarer, and the refreshes go on beside it.
//
// The cache has a client of its own, so that the scheduler's requests never queue behind these. It
// is connected only while somebody scrapes.
//
// Only one thread may run the io_context, and it must have stopped before the cache is destroyed.
class JobMetricsCache {
 public:
  JobMetricsCache(asio::io_context& io, JobLog& log);

  // Must be called before Refresh(). `has_changed` means that these may be other servers or keys.
  void UseServers(ClientOptions options, bool has_changed);
  // These jobs are read even if the servers cannot be scanned. `enabled` is a part of `names`.
  void SetOwnJobs(std::set<std::string> names, std::set<std::string> enabled);

  // Calls `done` once texts() is recent, or after a short wait for the servers.
  void Refresh(std::function<void()> done);
  std::vector<SharedText> texts() const { return {read_at_text_, servers_text_, jobs_text_}; }

 private:
  using Clock = std::chrono::steady_clock;
  using Servers = absl::StatusOr<admin::RunForecast>;

  // What ends with the client. Answers to its requests are ignored afterwards.
  struct Session {
    Client client;
    bool is_listing = false;
    bool read_awaits_listing = false;
  };

  // Returns a callback that posts its result to `step`, unless the session has ended by then.
  template <class Result>
  auto Then(void (JobMetricsCache::*step)(Result));

  void BeginRefresh();
  void OnConnected(Servers servers);
  void OnListed(absl::StatusOr<std::set<std::string>> names);
  void ReadIfAwaitingListing();
  void Read();
  void OnRead(absl::StatusOr<JobList> list);
  void ShowServers(Servers servers);
  void ShowJobs(const std::vector<JobRecord>& jobs);
  void OnReadFailed(const absl::Status& error);
  void EndRefresh(Servers servers);
  void EndWait();
  void Disconnect();
  void LogIfNew(const std::string& problem, const absl::Status& error);

  asio::io_context& io_;
  JobLog& log_;
  ClientOptions options_;
  std::shared_ptr<Session> session_;
  asio::steady_timer disconnect_timer_;

  std::set<std::string> own_names_;
  std::set<std::string> enabled_names_;
  std::set<std::string> names_;  // Those of the last listing, and all own names since.
  Clock::time_point listing_began_at_;
  Clock::time_point listing_due_at_;
  absl::Status listing_error_;
  asio::steady_timer listing_wait_timer_;

  bool is_refreshing_ = false;
  Clock::time_point refresh_due_at_;
  JobCheckOptions check_;  // For the read in progress.
  admin::RunForecast forecast_;
  bool may_wait_ = false;  // Whether a refresh is in progress, and has only just begun.
  std::vector<std::function<void()>> waiting_;
  asio::steady_timer wait_timer_;

  Clock::time_point last_read_at_;
  SharedText read_at_text_ = ShareText("");
  SharedText servers_text_ = ShareText("");
  SharedText jobs_text_ = ShareText("");
  std::string logged_problem_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_DAEMON_JOB_METRICS_CACHE_H_
