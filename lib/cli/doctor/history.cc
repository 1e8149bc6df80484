#include "cli/doctor/history.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <future>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "base/time.h"
#include "holdfast/endpoint.h"
#include "holdfast/observer.h"
#include "holdfast/sync/client.h"
#include "holdfast/sync/redis.h"
#include "lock/core/connections/server_info.h"

namespace holdfast::cli {
namespace {

// A health check must end soon, even if the servers have millions of other keys.
constexpr std::chrono::seconds kJobListingLimit{3};

// What a node's guard and INFO show of its past. A field that cannot be read stays unset.
struct NodeHistory {
  JobRecord::Time now{};
  std::optional<JobRecord::Time> set_up_at;
  std::optional<JobRecord::Time> waived_at;
  core::ServerInfo info;
};

// Reads a number of `Unit`s since 1970.
template <class Unit>
std::optional<JobRecord::Time> ToTime(const std::optional<std::string>& text) {
  const std::optional<std::int64_t> number = core::ParseNumber<std::int64_t>(text.value_or(""));
  if (!number) return std::nullopt;
  return JobRecord::Time(std::chrono::floor<std::chrono::milliseconds>(Unit(*number)));
}

NodeHistory ReadHistory(const ClientOptions& options, std::size_t index, const NodeStatus& node) {
  NodeHistory history;
  if (!node.memory) return history;
  const auto redis = BlockingRedis::Create(RedisOptionsOf(options, index));
  if (!redis.ok()) return history;
  const auto ask = [&](holdfast::Command command) {
    return redis->Execute(std::move(command)).value_or(Reply());
  };
  using Texts = std::vector<std::optional<std::string>>;
  const Texts time = ask({"TIME"}).As<Texts>().value_or(Texts());
  if (time.empty()) return history;
  history.now = ToTime<std::chrono::seconds>(time.front()).value_or(JobRecord::Time());
  const Texts guard =
      ask({"HMGET", node.memory->guard_key, "config", "waived"}).As<Texts>().value_or(Texts());
  if (guard.size() != 2) return history;
  history.set_up_at = ToTime<std::chrono::microseconds>(guard.front());
  history.waived_at = ToTime<std::chrono::milliseconds>(guard.back());
  core::ParseInfo(ask({"INFO"}).text(), history.info);
  core::ParseInfo(ask({"INFO", "commandstats"}).text(), history.info);
  return history;
}

// A server that has restarted empty cannot be told from a new one.
bool ShowsLoss(const NodeHistory& history) {
  const core::ServerInfo& info = history.info;
  if (info.flushed || info.evicted || info.was_replica()) return true;
  const JobRecord::Time earliest_start = history.now - std::chrono::seconds(info.uptime_s + 1);
  return !info.run_id.empty() && history.set_up_at && *history.set_up_at < earliest_start;
}

// A scheduler's next times are in the future, and a job that has run since is past its refusal.
bool MayBeRefused(const JobRecord& job) {
  if (!job.forgotten_up_to || job.schedule || job.retired_since || job.paused_since) return false;
  return job.runs.empty() || job.runs.front().planned <= *job.forgotten_up_to;
}

bool MayRefuseStoredJob(ClientOptions options) {
  options.read_only = true;
  options.new_installation = false;
  options.observer = SilentObserver();
  const auto client = BlockingClient::Create(std::move(options));
  if (!client.ok()) return false;
  auto listing = std::async(std::launch::async, [&] { return client->ListJobs(); });
  if (listing.wait_for(kJobListingLimit) == std::future_status::timeout) client->Close();
  const absl::StatusOr<JobList> list = listing.get();
  return list.ok() && std::ranges::any_of(list->jobs, MayBeRefused);
}

}  // namespace

core::Explanation WaiverWarning(const ClientOptions& options, std::size_t index,
                                const NodeStatus& node) {
  if (options.nodes.size() != 1 || index != 0) return {};
  const core::Remedies remedies = {"Outside development, remove that parameter from every URL"};
  if (ParseUrl(options.nodes.front()).value_or(Endpoint()).settings.disposable) {
    return {
        "its URL has disposable=true, so after a flush or a restart, a lock can have two "
        "holders, and a job can run twice",
        remedies};
  }
  const NodeHistory history = ReadHistory(options, index, node);
  if (!history.waived_at || history.now > *history.waived_at + std::chrono::days(1)) return {};
  return {absl::StrCat("at ", core::FormatUtc(*history.waived_at),
                       ", a client with disposable=true skipped the wait after a loss of data, for "
                       "all clients of this server"),
          remedies};
}

std::string BriefJobNote(const JobRefusal& refusal, const ClientOptions& options,
                         std::span<const NodeStatus> nodes) {
  if (!refusal.daily_job_refused_until) return "";
  if (refusal.shortest_refused_period <= std::chrono::minutes(1)) return refusal.note;
  bool is_relevant = false;
  for (std::size_t i = 0; i < nodes.size() && !is_relevant; ++i) {
    is_relevant = ShowsLoss(ReadHistory(options, i, nodes[i]));
  }
  if (!is_relevant && !MayRefuseStoredJob(options)) return "";
  const auto period = std::chrono::floor<std::chrono::minutes>(refusal.shortest_refused_period);
  return absl::StrCat(
      "note: the records of earlier runs may be missing, so --once-per jobs with periods over ",
      period.count(), " min are still refused (1d: until ",
      core::FormatUtc(*refusal.daily_job_refused_until), ")", kRefusedJobsRemedies);
}

}  // namespace holdfast::cli
