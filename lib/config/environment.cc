#include "config/environment.h"

#include <algorithm>
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "base/time.h"
#include "config/format.h"
#include "config/passwords.h"
#include "config/sentinels.h"
#include "config/servers.h"
#include "lock/core/limits.h"
#include "lock/core/nodes/server_info.h"

namespace holdfast {
namespace detail {
namespace {

absl::Status TakeNodes(const std::string& list, ClientOptions& locks) {
  const absl::Status urls = ReadUrls("HOLDFAST_NODES", list).status();
  if (!urls.ok()) return urls;
  VoteByNodes(SplitUrls(list), locks);
  // The settings of a file may not fit the nodes of the variable.
  const absl::Status status = core::CheckClient(locks);
  return status.ok() ? status : ConfigError("HOLDFAST_NODES", MessageOf(status));
}

// Returns the options for data without the file's servers, and without its login.
RedisOptions& Elsewhere(ClientOptions& locks) {
  if (!locks.cache) locks.cache = RedisOptions{.tls = locks.tls};
  locks.cache->server = {};
  locks.cache->cluster.clear();
  locks.cache->cluster_credentials.clear();
  locks.cache->sentinel.reset();
  locks.cache->credentials = nullptr;
  return *locks.cache;
}

// Removes the voters, and the sources of their own passwords.
void ForgetVoters(ClientOptions& locks) {
  locks.nodes.clear();
  locks.clusters.clear();
  locks.sentinel_groups.clear();
  locks.credentials = ProviderOf({.fallback = TableOf(locks.credentials).fallback});
}

absl::Status ReadCluster(const std::string& list, ClientOptions& locks) {
  const auto roots = ReadUrls("HOLDFAST_CLUSTER", list, &ReadRoots);
  if (!roots.ok()) return roots.status();
  UseCluster(*roots, Elsewhere(locks));
  if (!locks.nodes.empty()) return absl::OkStatus();
  ForgetVoters(locks);
  locks.clusters = {locks.cache->cluster};
  return absl::OkStatus();
}

absl::Status ReadSentinel(const std::string& list, const std::string& master,
                          ClientOptions& locks) {
  if (master.empty()) {
    return ConfigError("HOLDFAST_SENTINEL",
                       "needs HOLDFAST_SENTINEL_MASTER, the name that SENTINEL MASTERS lists");
  }
  SentinelGroup group;
  absl::Status status = ReadSentinelUrls("HOLDFAST_SENTINEL", list, group);
  status.Update(ReadSentinelMaster("HOLDFAST_SENTINEL_MASTER", master, group));
  if (!status.ok()) return status;
  Elsewhere(locks).sentinel = group;
  if (!locks.nodes.empty()) return status;
  VoteByNodes({}, locks);
  locks.sentinel_groups = {std::move(group)};
  return status;
}

absl::Status ReadDefaultPassword(const Environment& environment, ClientOptions& locks) {
  const auto source =
      ReadPasswordOptions("HOLDFAST_PASSWORD_FILE", environment("HOLDFAST_PASSWORD_FILE"),
                          "HOLDFAST_PASSWORD_COMMAND", environment("HOLDFAST_PASSWORD_COMMAND"));
  if (!source.ok()) return source.status();
  UseDefaultPassword(source->empty() ? TableOf(locks.credentials).fallback : *source, locks);
  return absl::OkStatus();
}

// `other` is the variable that also says where the data is, or null.
absl::Status ReadCache(const std::string& url, const char* other, ClientOptions& locks) {
  const auto server = ParseUrl(url);
  if (!server.ok()) return ConfigError("HOLDFAST_CACHE", UrlProblem(url, server.status()));
  Elsewhere(locks).server = *server;
  if (other == nullptr || !locks.nodes.empty()) return absl::OkStatus();
  return ConfigError(
      "HOLDFAST_CACHE",
      absl::StrCat("not together with ", other,
                   ", unless HOLDFAST_NODES says where the locks are; to keep the data elsewhere, "
                   "use a file with `cache`, and `clusters` or `sentinel`"));
}

// The variables that name a cluster, a Sentinel group or a server for data.
struct PlaceVariables {
  std::string cluster, sentinel, master, cache;
};

absl::Status ReadPlaces(const PlaceVariables& places, Config& config) {
  const auto& [cluster, sentinel, master, cache] = places;
  if (!cluster.empty() && !sentinel.empty()) {
    return ConfigError("HOLDFAST_SENTINEL", "not together with HOLDFAST_CLUSTER: unset one");
  }
  absl::Status status;
  const char* other = nullptr;
  if (!cluster.empty()) {
    other = "HOLDFAST_CLUSTER";
    status = ReadCluster(cluster, config.locks);
  }
  if (!sentinel.empty()) {
    other = "HOLDFAST_SENTINEL";
    status = ReadSentinel(sentinel, master, config.locks);
  } else if (!master.empty()) {
    config.notices.emplace_back("HOLDFAST_SENTINEL_MASTER has no effect without HOLDFAST_SENTINEL");
  }
  return status.ok() && !cache.empty() ? ReadCache(cache, other, config.locks) : status;
}

// Takes the default server of a file's tool away from the locks, because `nodes` or a cluster are
// named elsewhere. A single node also gets the data, as it does without a file.
void YieldDefaultServer(const std::string& nodes, ClientOptions& locks) {
  locks.nodes.clear();
  const auto servers = ReadUrls("HOLDFAST_NODES", nodes);
  if (servers.ok() && servers->size() == 1) Elsewhere(locks).server = servers->front();
}

}  // namespace

absl::Status ReadMaxTtl(const char* source, const std::string& text, ClientOptions& locks) {
  if (text.empty()) return absl::OkStatus();
  const auto max_ttl = core::ParseDuration(text);
  if (!max_ttl.ok()) {
    // The parser's error quotes the text, which may be a misplaced URL.
    const bool plain = text.find_first_of(":@=") == text.npos;
    return ConfigError(source,
                       plain ? MessageOf(max_ttl.status()) : "is not a duration, such as 30s");
  }
  if (*max_ttl < core::kMinTtl || max_ttl->count() > kDay) {
    return ConfigError(source, "must be 10ms to 24h");
  }
  locks.max_ttl = *max_ttl;
  return absl::OkStatus();
}

absl::Status ReadMembership(const char* source, const std::string& text, ClientOptions& locks) {
  if (text.empty()) return absl::OkStatus();
  ConfigReader reader(source, false);
  reader.Put({.kind = ConfigValue::kText, .text = text},
             {"", &locks.membership, 0, core::kMaxMembershipBytes});
  return reader.status();
}

absl::Status ReadPauseForPollers(const char* source, const std::string& text,
                                 ClientOptions& locks) {
  if (text.empty()) return absl::OkStatus();
  ConfigReader reader(source, false);
  reader.Put({.kind = ConfigValue::kText, .text = text}, {"", ToPause(locks.pause_for_pollers)});
  return reader.status();
}

void VoteByNodes(std::vector<std::string> nodes, ClientOptions& locks) {
  ForgetVoters(locks);
  locks.nodes = std::move(nodes);
  locks.seats = ClientOptions().seats;
  locks.groups = ClientOptions().groups;
}

std::string GetVariable(const char* variable) {
  const char* const found = std::getenv(variable);
  std::string value = found == nullptr ? "" : found;
  value.erase(value.find_last_not_of("\r\n") + 1);
  return value;
}

ConfigValue WithVariables(ConfigValue value, ConfigReader& reader) {
  for (ConfigValue& child : value.children) child = WithVariables(child, reader);
  std::size_t start = 0, end = 0;
  while ((start = value.text.find("${", end)) != std::string::npos &&
         (end = value.text.find('}', start)) != std::string::npos) {
    const std::string name = value.text.substr(start + 2, end - start - 2);
    const char* const found = std::getenv(name.c_str());
    if (found == nullptr) reader.Report(value, "the environment has no variable " + ShownKey(name));
    const std::string text = found == nullptr ? "" : found;
    value.text.replace(start, end + 1 - start, text);
    end = start + text.size();
  }
  return value;
}

absl::StatusOr<Config> ReadEnvironment(const Environment& environment, Overrides flags) {
  const std::string path = environment("HOLDFAST_CONFIG"), nodes = environment("HOLDFAST_NODES"),
                    max_ttl = environment("HOLDFAST_MAX_TTL"),
                    membership = environment("HOLDFAST_MEMBERSHIP");
  const PlaceVariables places = {environment("HOLDFAST_CLUSTER"), environment("HOLDFAST_SENTINEL"),
                                 environment("HOLDFAST_SENTINEL_MASTER"),
                                 environment("HOLDFAST_CACHE")};
  const auto format =
      ReadFormatName("HOLDFAST_CONFIG_FORMAT", environment("HOLDFAST_CONFIG_FORMAT"));
  if (!format.ok()) return format.status();
  const Overrides overrides = {.names_servers = flags.names_servers || !nodes.empty() ||
                                                !places.cluster.empty() || !places.sentinel.empty(),
                               .replaces_servers = flags.replaces_servers || !nodes.empty(),
                               .key_prefix = flags.key_prefix};
  auto file = path.empty() ? FileConfig() : LoadConfigFile(path, *format, overrides);
  if (!file.ok()) return file.status();
  Config config = std::move(file->config);
  ClientOptions& locks = config.locks;
  if (file->has_default_server && overrides.names_servers) YieldDefaultServer(nodes, locks);
  absl::Status status;
  if (!nodes.empty()) status = TakeNodes(nodes, locks);
  if (status.ok()) status = ReadPlaces(places, config);
  if (status.ok()) status = ReadDefaultPassword(environment, locks);
  if (status.ok()) status = ReadMaxTtl("HOLDFAST_MAX_TTL", max_ttl, locks);
  if (status.ok()) status = ReadMembership("HOLDFAST_MEMBERSHIP", membership, locks);
  constexpr char kPause[] = "HOLDFAST_PAUSE_FOR_POLLERS";
  if (status.ok()) status = ReadPauseForPollers(kPause, environment(kPause), locks);
  if (!status.ok()) return status;
  for (std::string& name : SplitUrls(environment("HOLDFAST_ACKNOWLEDGED_WARNINGS"))) {
    if (!name.empty()) locks.acknowledged_warnings.push_back(std::move(name));
  }
  status = core::CheckWarningNames(locks.acknowledged_warnings);
  if (!status.ok()) return status;
  config.lock.ttl = std::min(config.lock.ttl, locks.max_ttl);
  config.atomize.ttl = std::min(config.atomize.ttl, locks.max_ttl);
  return config;
}

}  // namespace detail

absl::StatusOr<Config> ConfigFromEnvironment() {
  return detail::ReadEnvironment(&detail::GetVariable);
}

}  // namespace holdfast
