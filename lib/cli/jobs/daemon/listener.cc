#include "cli/jobs/daemon/listener.h"

#include <chrono>
#include <exception>
#include <functional>
#include <map>
#include <ranges>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "asio/io_context.hpp"
#include "asio/post.hpp"
#include "cli/jobs/daemon/http_server.h"
#include "cli/jobs/daemon/job_metrics_cache.h"
#include "jobs/job_stats.h"
#include "metrics/prometheus.h"

namespace holdfast::cli {
namespace {

// Loading very many jobs blocks the scheduler's loop for seconds, which is no reason to restart it.
constexpr std::chrono::seconds kSilenceUntilHung{10};
constexpr std::chrono::seconds kLifeOfSchedulerText{1};

std::string EndpointText(const asio::ip::tcp::endpoint& endpoint) {
  const std::string host = endpoint.address().to_string();
  return absl::StrCat(endpoint.address().is_v6() ? "[" + host + "]" : host, ":", endpoint.port());
}

}  // namespace

// All that belongs to the listener's thread. Other threads may use only io().
class SchedulerListener::Pages {
 public:
  Pages(ListeningSocket listening, JobLog& log)
      : log_(log),
        cache_(io_, log),
        server_(io_, std::move(listening), std::bind_front(&Pages::Serve, this)) {}

  asio::io_context& io() { return io_; }
  JobMetricsCache& cache() { return cache_; }

  // A request that fails, as for lack of memory, must not end the scheduler.
  void RunUntilStopped() {
    while (!io_.stopped()) {
      try {
        io_.run();
      } catch (const std::exception& error) {
        log_.Write("notice", "", absl::StrCat("warning: --listen: ", error.what()));
      }
    }
  }

  void SetJobs(std::set<std::string> names, std::set<std::string> enabled) {
    std::erase_if(stats_, [&names](const auto& entry) { return !names.contains(entry.first); });
    for (const std::string& name : names) stats_[name].job = name;
    cache_.SetOwnJobs(std::move(names), std::move(enabled));
  }

  void SetState(const SchedulerState& state) {
    state_ = state;
    reported_at_ = Clock::now();
  }

  void Count(const std::string& job, JobEvent::Kind kind, bool is_late) {
    const auto found = stats_.find(job);
    if (found != stats_.end()) detail::CountEvent({.kind = kind, .late = is_late}, found->second);
  }

 private:
  using Clock = std::chrono::steady_clock;

  void Serve(std::string_view path, HttpServer::Respond respond) {
    if (path == "/metrics") {
      cache_.Refresh([this, respond = std::move(respond)] { respond(Metrics()); });
    } else if (path == "/healthz") {
      respond(Health());
    } else if (path == "/readyz") {
      respond(Readiness());
    } else {
      respond(HttpResponse::Plain("404 Not Found"));
    }
  }

  HttpResponse Health() const {
    if (Clock::now() - reported_at_ < kSilenceUntilHung) return {.body = {ShareText("ok\n")}};
    return {.status = "503 Service Unavailable",
            .body = {ShareText("the scheduler's event loop does not respond\n")}};
  }

  // A later outage of the servers changes nothing, because another pod would be no better.
  HttpResponse Readiness() const {
    if (state_.has_sent_heartbeat) return {.body = {ShareText("ok\n")}};
    return {.status = "503 Service Unavailable",
            .body = {ShareText("no heartbeat has reached the servers yet; see the log\n")}};
  }

  HttpResponse Metrics() {
    if (Clock::now() >= scheduler_text_expires_at_) {
      scheduler_text_ = ShareText(SchedulerText());
      scheduler_text_expires_at_ = Clock::now() + kLifeOfSchedulerText;
    }
    std::vector<SharedText> body = cache_.texts();
    body.push_back(scheduler_text_);
    return {.content_type = "text/plain; version=0.0.4; charset=utf-8", .body = std::move(body)};
  }

  // scripts/reference.py reads the names and the texts.
  std::string SchedulerText() const {
    core::MetricWriter gauges("");
    gauges.Gauge("scheduler_jobs", "The jobs in the scheduler's file, including disabled ones.",
                 stats_.size());
    gauges.Gauge("scheduler_standby_jobs", "The jobs for which the scheduler is on standby.",
                 state_.standby_jobs);
    gauges.Gauge("scheduler_running_jobs", "The runs in progress on this scheduler.",
                 state_.running_jobs);
    gauges.Gauge("scheduler_last_reload_successful",
                 "1 if the last start or reload could read all jobs files.",
                 state_.has_reloaded_well ? 1 : 0);
    gauges.Gauge("scheduler_configuration_valid",
                 "1 if the scheduler's configuration is valid. Otherwise it starts no runs.",
                 state_.has_valid_configuration ? 1 : 0);
    const auto stats = stats_ | std::views::values | std::ranges::to<std::vector>();
    return gauges.Take() + PrometheusText(stats);
  }

  JobLog& log_;
  asio::io_context io_;
  JobMetricsCache cache_;
  HttpServer server_;
  std::map<std::string, JobStats> stats_;  // Has an entry for each job of the file.
  SchedulerState state_;
  Clock::time_point reported_at_ = Clock::now();
  SharedText scheduler_text_;
  Clock::time_point scheduler_text_expires_at_;
};

SchedulerListener::SchedulerListener(ListeningSocket listening, JobLog& log,
                                     const ClientOptions& servers, const std::vector<Job>& jobs) {
  const std::string address = EndpointText(listening.endpoint);
  pages_ = std::make_unique<Pages>(std::move(listening), log);
  // These messages are queued before any request.
  UseServers(servers, /*has_changed=*/true);
  SetJobs(jobs);
  thread_ = net::StartThread("holdfast-listen", [this] { pages_->RunUntilStopped(); });
  log.Write("listening", "",
            absl::StrCat("listening on ", address, " for /metrics, /healthz and /readyz"),
            {{"address", address}});
}

SchedulerListener::~SchedulerListener() {
  pages_->io().stop();
  thread_.join();
}

void SchedulerListener::UseServers(const ClientOptions& servers, bool has_changed) {
  asio::post(pages_->io(), [this, options = servers, has_changed]() mutable {
    pages_->cache().UseServers(std::move(options), has_changed);
  });
}

void SchedulerListener::SetJobs(const std::vector<Job>& jobs) {
  std::set<std::string> names;
  std::set<std::string> enabled;
  for (const Job& job : jobs) {
    names.insert(job.name);
    if (job.enabled) enabled.insert(job.name);
  }
  asio::post(pages_->io(),
             [this, names = std::move(names), enabled = std::move(enabled)]() mutable {
               pages_->SetJobs(std::move(names), std::move(enabled));
             });
}

void SchedulerListener::ReportState(const SchedulerState& state) {
  asio::post(pages_->io(), [this, state] { pages_->SetState(state); });
}

void SchedulerListener::CountEvent(const std::string& job, JobEvent::Kind kind, bool is_late) {
  asio::post(pages_->io(), [this, job, kind, is_late] { pages_->Count(job, kind, is_late); });
}

}  // namespace holdfast::cli
