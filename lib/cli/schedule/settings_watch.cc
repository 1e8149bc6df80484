#include "cli/schedule/settings_watch.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "cli/connect.h"
#include "cli/report.h"

namespace holdfast::cli {
namespace {

constexpr std::chrono::milliseconds kLongestSettingsCheck{10'000};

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
                    options.tolerate_forgetful, FieldsOf(options.tls));
}

}  // namespace

SettingsWatch::SettingsWatch(Session& session, detail::SchedulerIo& driver, CommonOptions common)
    : session_(session), driver_(driver), common_(std::move(common)), timer_(session.io()) {
  common_.has_warned = true;
  CheckLater();
}

void SettingsWatch::Check(bool always) {
  const std::string error(Apply(always).message());
  const bool is_new = std::exchange(error_, error) != error;
  if (!error.empty() && (is_new || always)) {
    Say("no job can start on this host until its configuration is corrected: " + error);
  }
  CheckLater();
}

absl::Status SettingsWatch::Apply(bool always) {
  absl::StatusOr<Settings> settings = ReadSettings(common_);
  if (!settings.ok()) return settings.status();
  const bool changed = AccessOf(settings->client) != AccessOf(session_.options());
  if (!changed && !always) return absl::OkStatus();
  absl::Status opened = session_.Open(common_, *std::move(settings), /*is_first_start=*/false);
  if (!opened.ok()) return opened;
  if (changed) Say("the configuration of the servers has changed, so the scheduler reconnects");
  driver_.UseClient(session_.client());
  return absl::OkStatus();
}

void SettingsWatch::CheckLater() {
  timer_.expires_after(std::min(session_.max_ttl() / 3, kLongestSettingsCheck));
  timer_.async_wait([this](const asio::error_code& error) {
    if (!error && !stopped_) Check(/*always=*/false);
  });
}

void SettingsWatch::Stop() {
  stopped_ = true;
  timer_.cancel();
}

}  // namespace holdfast::cli
