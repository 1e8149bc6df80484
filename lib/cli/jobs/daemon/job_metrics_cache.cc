#include "cli/jobs/daemon/job_metrics_cache.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "asio/post.hpp"
#include "cli/common/admin_client.h"
#include "holdfast/observer.h"
#include "jobs/admin/jobs.h"
#include "jobs/core/heartbeats.h"
#include "jobs/job_stats.h"

namespace holdfast::cli {
namespace {

// The time between refreshes grows with the number of jobs. Its limit keeps the metrics younger
// than the 90 s after which the example rules call them stale.
constexpr std::chrono::milliseconds kShortestRefreshPause{5'000};
constexpr std::chrono::milliseconds kLongestRefreshPause{30'000};

// A listing is followed by a pause of 100 times its duration, so that a large server is spared.
constexpr int kListingPauseFactor = 100;
constexpr std::chrono::minutes kShortestListingPause{2};
constexpr std::chrono::minutes kLongestListingPause{60};

constexpr std::chrono::seconds kLongestWaitForListing{1};
constexpr std::chrono::seconds kLongestWaitForRefresh{3};  // Prometheus gives up after 10 s.
constexpr std::chrono::minutes kIdleTimeUntilDisconnect{3};

// While reads fail, the last series stay for this long, so that a short outage resets no alert.
// Then they go, or a scheduler that is cut off would contradict the others for good.
constexpr std::chrono::minutes kLifeOfOutdatedSeries{2};

// Returns the error with the first reason that a server gives.
std::string ReasonOfFailedRead(const absl::Status& error) {
  const std::string summary(WithoutNodes(error).message());
  const std::vector<NodeVote> votes = GetFailure(error).value_or(Failure()).votes;
  if (votes.empty()) return summary;
  return absl::StrCat(summary, " (", votes.front().node, ": ", votes.front().reason, ")");
}

}  // namespace

template <class Result>
auto JobMetricsCache::Then(void (JobMetricsCache::*step)(Result)) {
  return [this, &io = io_, step, session = std::weak_ptr(session_)](Result result) {
    if (session.expired()) return;
    asio::post(io, [this, step, session, result = std::move(result)]() mutable {
      if (!session.expired()) (this->*step)(std::move(result));
    });
  };
}

JobMetricsCache::JobMetricsCache(asio::io_context& io, JobLog& log)
    : io_(io), log_(log), disconnect_timer_(io), listing_wait_timer_(io), wait_timer_(io) {}

void JobMetricsCache::UseServers(ClientOptions options, bool has_changed) {
  options_ = std::move(options);
  options_.read_only = true;
  options_.observer = SilentObserver();  // It belongs to the scheduler's thread.
  if (has_changed) {
    names_ = own_names_;
    listing_due_at_ = {};
    listing_error_ = absl::OkStatus();
    refresh_due_at_ = {};
    read_at_text_ = ShareText("");
    servers_text_ = ShareText("");
    jobs_text_ = ShareText("");
  }
  Disconnect();
  if (!waiting_.empty()) BeginRefresh();
}

void JobMetricsCache::SetOwnJobs(std::set<std::string> names, std::set<std::string> enabled) {
  own_names_ = std::move(names);
  enabled_names_ = std::move(enabled);
  names_.insert_range(own_names_);
}

void JobMetricsCache::Refresh(std::function<void()> done) {
  if (!is_refreshing_ && Clock::now() >= refresh_due_at_) BeginRefresh();
  if (may_wait_) {
    waiting_.push_back(std::move(done));
  } else {
    done();
  }
}

void JobMetricsCache::BeginRefresh() {
  is_refreshing_ = true;
  may_wait_ = true;
  wait_timer_.expires_after(kLongestWaitForRefresh);
  wait_timer_.async_wait([this](const asio::error_code& error) {
    if (!error) EndWait();
  });
  disconnect_timer_.expires_after(kIdleTimeUntilDisconnect);
  disconnect_timer_.async_wait([this](const asio::error_code& error) {
    if (!error) Disconnect();
  });
  if (!session_) {
    absl::StatusOr<Client> client = Client::Create(io_.get_executor(), options_);
    if (!client.ok()) {
      OnReadFailed(client.status());
      EndRefresh(client.status());
      return;
    }
    session_ = std::make_shared<Session>(Session{.client = *std::move(client)});
  }
  admin::ForecastRuns(session_->client, Then(&JobMetricsCache::OnConnected));
}

// The client has tried all servers. The read gives a new listing a moment to finish.
void JobMetricsCache::OnConnected(Servers servers) {
  ShowServers(std::move(servers));
  if (session_->is_listing || Clock::now() < listing_due_at_) {
    Read();
    return;
  }
  session_->is_listing = true;
  session_->read_awaits_listing = true;
  listing_began_at_ = Clock::now();
  admin::ListJobNames(session_->client, Then(&JobMetricsCache::OnListed));
  listing_wait_timer_.expires_after(kLongestWaitForListing);
  listing_wait_timer_.async_wait([this](const asio::error_code& error) {
    if (!error) ReadIfAwaitingListing();
  });
}

void JobMetricsCache::OnListed(absl::StatusOr<std::set<std::string>> names) {
  session_->is_listing = false;
  listing_error_ = names.status();
  Clock::duration pause = kShortestListingPause;
  if (names.ok()) {
    const Clock::duration took = Clock::now() - listing_began_at_;
    pause = std::clamp<Clock::duration>(kListingPauseFactor * took, pause, kLongestListingPause);
    const bool has_new_names = !std::ranges::includes(names_, *names);
    if (has_new_names) refresh_due_at_ = {};
    names_ = *std::move(names);
    names_.insert_range(own_names_);
  }
  listing_due_at_ = Clock::now() + pause;
  ReadIfAwaitingListing();
}

void JobMetricsCache::ReadIfAwaitingListing() {
  if (session_ && std::exchange(session_->read_awaits_listing, false)) Read();
}

void JobMetricsCache::Read() {
  check_.scheduled = enabled_names_;
  admin::ReadJobs(session_->client, names_, Then(&JobMetricsCache::OnRead));
}

void JobMetricsCache::OnRead(absl::StatusOr<JobList> list) {
  if (list.ok()) {
    check_.schedulers = std::move(list->schedulers);
    ShowJobs(list->jobs);
  } else {
    OnReadFailed(list.status());
  }
  // The read may have shown that a server hangs.
  admin::ForecastRuns(session_->client, Then(&JobMetricsCache::EndRefresh));
}

void JobMetricsCache::ShowServers(Servers servers) {
  forecast_ = std::move(servers).value_or(admin::RunForecast());
  servers_text_ = ShareText(detail::ServerGaugesText(forecast_.nodes));
}

void JobMetricsCache::ShowJobs(const std::vector<JobRecord>& jobs) {
  const bool are_runs_refused = admin::WhyRunsAreRefused(forecast_, jobs).has_value();
  detail::JobGaugeTexts texts = detail::JobGaugeTextsOf(jobs, check_, are_runs_refused);
  read_at_text_ = ShareText(std::move(texts.read_at));
  jobs_text_ = ShareText(std::move(texts.jobs));
  last_read_at_ = Clock::now();
  if (listing_error_.ok()) {
    logged_problem_.clear();
    return;
  }
  LogIfNew("/metrics may lack the jobs of other schedulers, because they cannot be listed",
           listing_error_);
}

void JobMetricsCache::OnReadFailed(const absl::Status& error) {
  LogIfNew("/metrics has no current state of the jobs", error);
  if (Clock::now() - last_read_at_ > kLifeOfOutdatedSeries) jobs_text_ = ShareText("");
  // The same outage explains a failed listing, so that is repeated with the next refresh.
  if (!listing_error_.ok()) listing_due_at_ = {};
}

void JobMetricsCache::EndRefresh(Servers servers) {
  ShowServers(std::move(servers));
  is_refreshing_ = false;
  refresh_due_at_ =
      Clock::now() + std::clamp<Clock::duration>(std::ssize(names_) * core::kPeriodicSyncTimePerJob,
                                                 kShortestRefreshPause, kLongestRefreshPause);
  EndWait();
}

void JobMetricsCache::EndWait() {
  may_wait_ = false;
  wait_timer_.cancel();
  for (const auto& done : std::exchange(waiting_, {})) done();
}

void JobMetricsCache::Disconnect() {
  session_.reset();
  is_refreshing_ = false;
}

void JobMetricsCache::LogIfNew(const std::string& problem, const absl::Status& error) {
  if (std::exchange(logged_problem_, problem) == problem) return;
  log_.Write("notice", "", absl::StrCat("warning: ", problem, ": ", ReasonOfFailedRead(error)));
}

}  // namespace holdfast::cli
