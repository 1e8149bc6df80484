#include "config/sources.h"

#include <algorithm>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/remedies.h"
#include "base/status.h"
#include "config/exclude.h"
#include "config/guessed_variables.h"
#include "config/passwords.h"
#include "config/sentinels.h"
#include "config/servers.h"
#include "lock/core/limits.h"

namespace holdfast::config {
namespace {

constexpr char kFlagErrorPayload[] = "holdfast.config/flag-error";

// Marks an error for IsFlagError if `source` is the name of a flag.
absl::Status CausedBy(std::string_view source, absl::Status status) {
  if (source.starts_with("--")) status.SetPayload(kFlagErrorPayload, absl::Cord());
  return status;
}

absl::Status SourceError(const char* source, const std::string& message) {
  return CausedBy(source, ConfigError(source, message));
}

// Applies the settings that have a parser in the table.
absl::Status ApplySettings(const Sources& sources, ClientOptions& locks) {
  absl::Status status;
  for (const Setting& setting : AllSettings()) {
    const char* const source = sources.Winner(setting.names);
    if (!sources.Has(source)) continue;
    status.Update(CausedBy(source, ParseSetting(setting, source, sources.Text(source), locks)));
  }
  return status;
}

// The servers that the flags name, or else the variables.
struct NamedServers {
  std::vector<std::string> nodes;
  std::vector<std::vector<Endpoint>> clusters;
  std::vector<SentinelGroup> groups;
};

// `source` is the flag or the variable with the Sentinels. The name may come from either.
absl::Status ReadNamedGroups(const Sources& sources, const char* source, NamedServers& named) {
  const char* const of_master = sources.Winner(setting::kSentinelMaster);
  const std::vector<std::string> lists = sources.All(source), masters = sources.All(of_master);
  if (lists.empty()) {
    if (!sources.Has(setting::kSentinelMaster.flag)) return absl::OkStatus();
    return SourceError(of_master, "needs --sentinel URL,URL, the Sentinels of the group");
  }
  if (masters.empty()) {
    const char* const flag = sources.FlagsNameServers() ? "--sentinel-master NAME or " : "";
    return SourceError(
        source, absl::StrCat("needs ", flag, of_master, ", the name that SENTINEL MASTERS lists"));
  }
  if (masters.size() > 1 && masters.size() != lists.size()) {
    return SourceError(of_master, "give it once, or once for each --sentinel");
  }
  absl::Status status;
  for (std::size_t i = 0; i < lists.size(); ++i) {
    SentinelGroup& group = named.groups.emplace_back();
    const std::string& master = masters[i % masters.size()];
    status.Update(CausedBy(source, ReadSentinelUrls(source, lists[i], group)));
    status.Update(CausedBy(of_master, ReadSentinelMaster(of_master, master, group)));
  }
  return status;
}

absl::Status ReadNamedServers(const Sources& sources, NamedServers& named) {
  const bool by_flags = sources.FlagsNameServers();
  const auto name = by_flags ? &SettingNames::flag : &SettingNames::variable;
  const char* const nodes = setting::kNodes.*name;
  const char* const cluster = setting::kCluster.*name;
  const char* const sentinel = setting::kSentinel.*name;
  if (!by_flags && sources.Has(cluster) && sources.Has(sentinel)) {
    return SourceError(sentinel, "not together with HOLDFAST_CLUSTER: unset one");
  }
  if (sources.Has(nodes)) {
    const auto servers = ReadUrls(nodes, sources.Text(nodes));
    if (!servers.ok()) return CausedBy(nodes, servers.status());
    named.nodes = SplitUrls(sources.Text(nodes));
  }
  for (const std::string& list : sources.All(cluster)) {
    const auto roots = ReadUrls(cluster, list, &ReadRoots);
    if (!roots.ok()) return CausedBy(cluster, roots.status());
    named.clusters.push_back(*roots);
  }
  return ReadNamedGroups(sources, sentinel, named);
}

// Replaces the file's lock servers, and forgets the sources of their own passwords.
void ReplaceServers(const NamedServers& named, ClientOptions& locks) {
  const bool was_one_cluster = core::IsOneCluster(locks);
  locks.nodes = named.nodes;
  locks.clusters.clear();
  for (const std::vector<Endpoint>& roots : named.clusters) locks.clusters.push_back(UrlsOf(roots));
  locks.sentinel_groups = named.groups;
  locks.credentials = ProviderOf({.fallback = PasswordTableOf(locks.credentials).fallback});
  // A cluster keeps these numbers, because they must be the same for all of its clients.
  if (core::IsOneCluster(locks)) return;
  locks.seats = ClientOptions().seats;
  locks.groups = ClientOptions().groups;
  if (was_one_cluster) locks.node_filter = nullptr;  // It was about the servers of that cluster.
}

// Returns the options for data without the file's servers, and without its login.
RedisOptions& ResetDataServer(ClientOptions& locks) {
  if (!locks.cache) locks.cache = RedisOptions{.tls = locks.tls};
  locks.cache->server = {};
  locks.cache->cluster.clear();
  locks.cache->cluster_credentials.clear();
  locks.cache->sentinel.reset();
  locks.cache->credentials = nullptr;
  return *locks.cache;
}

void ApplyServers(const Sources& sources, NamedServers named, MergedConfig& merged) {
  ClientOptions& locks = merged.config.locks;
  const bool by_default = merged.file.has_default_server;
  if (!sources.FlagsNameServers()) {
    // In the place of a tool's default server, a single node also gets the data.
    if (by_default && named.nodes.size() == 1) {
      ResetDataServer(locks).server = *ParseUrl(named.nodes.front());
    }
    // A variable's cluster or group gets the data, but the locks only if there are no nodes.
    if (!named.clusters.empty()) UseCluster(named.clusters.front(), ResetDataServer(locks));
    if (!named.groups.empty()) ResetDataServer(locks).sentinel = named.groups.front();
    if (!named.nodes.empty()) {
      named.clusters.clear();
      named.groups.clear();
    } else if (!locks.nodes.empty() && !by_default) {
      return;
    }
  }
  ReplaceServers(named, locks);
  merged.has_servers_of_file = false;
}

absl::Status ApplyCache(const Sources& sources, ClientOptions& locks) {
  const char* const source = setting::kCache.variable;
  const std::string url = sources.Text(source);
  if (url.empty()) return absl::OkStatus();
  const auto server = ParseUrl(url);
  if (!server.ok()) return SourceError(source, UrlProblem(url, server.status()));
  ResetDataServer(locks).server = *server;
  if (sources.VariableOfServers() == nullptr || !locks.nodes.empty()) return absl::OkStatus();
  return SourceError(
      source,
      absl::StrCat("not together with ", sources.VariableOfServers(),
                   ", unless HOLDFAST_NODES says where the locks are; to keep the data elsewhere, "
                   "use a file with `cache`, and `clusters` or `sentinel`"));
}

// Either flag overrides both variables.
absl::Status ApplyPassword(const Sources& sources, ClientOptions& locks) {
  const bool by_flag =
      sources.Has(setting::kPasswordFile.flag) || sources.Has(setting::kPasswordCommand.flag);
  const auto name = by_flag ? &SettingNames::flag : &SettingNames::variable;
  const char* const file = setting::kPasswordFile.*name;
  const char* const command = setting::kPasswordCommand.*name;
  if (sources.Has(file) && sources.Has(command)) {
    return SourceError(command, absl::StrCat("not together with ", file, ": choose one"));
  }
  const PasswordSource given = Anchored({sources.Text(file), sources.Text(command)}, "");
  UseDefaultPassword(given.empty() ? PasswordTableOf(locks.credentials).fallback : given, locks);
  return absl::OkStatus();
}

absl::StatusOr<FileConfig> ReadNamedFile(const Sources& sources, Consumer consumer) {
  const char* const of_format = sources.Winner(setting::kConfigFormat);
  const auto format = ReadFormatName(of_format, sources.Text(of_format));
  if (!format.ok()) return CausedBy(of_format, format.status());
  const std::string path = sources.Text(setting::kConfig);
  if (path.empty()) return FileConfig{.format = *format};
  Overrides overrides = OverridesOf(sources, consumer);
  ClientOptions given;
  RETURN_IF_ERROR(ApplySettings(sources, given));
  if (!sources.Text(setting::kMaxTtl).empty()) overrides.max_ttl = given.max_ttl;
  return LoadConfigFile(path, *format, overrides);
}

// Returns the URLs in the flags, and in the variables that `consumer` would use without flags.
std::vector<std::string> UrlsWithEffect(const FileConfig& file, const Sources& sources,
                                        Consumer consumer) {
  std::vector<std::string> urls;
  const auto add = [&](const char* source) { urls.append_range(SplitUrls(sources.Text(source))); };
  for (const SettingNames& names :
       {setting::kNodes, setting::kCluster, setting::kSentinel, setting::kSentinelMaster}) {
    add(names.flag);
  }
  add(setting::kNodes.variable);
  const bool has_cache = consumer == Consumer::kLibrary;
  if (has_cache) urls.append_range(sources.All(setting::kCache.variable));
  // Beside nodes, a variable's cluster or group gets only the data.
  const bool has_nodes = sources.Has(setting::kNodes.variable) ||
                         (!file.config.locks.nodes.empty() && !file.has_default_server);
  const bool is_used = !has_nodes || (has_cache && !sources.Has(setting::kCache.variable));
  if (is_used) {
    add(setting::kCluster.variable);
    add(setting::kSentinel.variable);
  }
  if (sources.Has(setting::kSentinel.flag) ||
      (is_used && sources.Has(setting::kSentinel.variable))) {
    add(setting::kSentinelMaster.variable);
  }
  std::erase_if(urls, [](const std::string& url) { return !url.contains("://"); });
  return urls;
}

absl::Status CheckMerged(const Sources& sources, const ClientOptions& locks) {
  if (core::CountListedVoters(locks) == 0) return absl::OkStatus();
  if (const absl::Status excluded = CheckExclude(locks); !excluded.ok()) {
    const char* const source = sources.Winner(setting::kExclude);
    if (sources.Has(source)) return SourceError(source, MessageOf(excluded));
    return ConfigError(sources.Text(setting::kConfig), "exclude: " + MessageOf(excluded));
  }
  if (const absl::Status ttl = core::CheckMinTtl(locks, SettingStyle::kKeys); !ttl.ok()) {
    const char* const source = setting::kMinTtl.variable;
    if (sources.Has(source)) return SourceError(source, MessageOf(ttl));
    return ConfigError(sources.Text(setting::kConfig), MessageOf(ttl));
  }
  for (const char* const flag : {setting::kSeats.flag, setting::kGroups.flag}) {
    if (!sources.Has(flag) || core::IsOneCluster(locks)) continue;
    return SourceError(flag, "only for one cluster without nodes");
  }
  const absl::Status status = core::CheckClient(locks);
  if (status.ok()) return status;
  const char* const nodes = setting::kNodes.variable;
  if (sources.FlagsNameServers() || !sources.Has(nodes)) return BlameSources(status, sources);
  return SourceError(nodes, MessageOf(status));  // The file's settings do not fit these nodes.
}

}  // namespace

void Sources::AddProcessVariables() {
  for (const Setting& setting : AllSettings()) {
    const std::string text = GetVariable(setting.names.variable);
    if (!text.empty()) entries.emplace_back(setting.names.variable, text);
  }
}

void Sources::Set(std::string_view name, const std::vector<std::string>& texts) {
  std::erase_if(entries, [name](const auto& entry) { return entry.first == name; });
  for (const std::string& text : texts) entries.emplace_back(name, text);
}

std::vector<std::string> Sources::All(std::string_view name) const {
  std::vector<std::string> texts;
  for (const auto& [source, text] : entries) {
    if (source == name) texts.push_back(text);
  }
  return texts;
}

std::string Sources::Text(std::string_view name) const { return absl::StrJoin(All(name), ","); }

bool Sources::FlagsNameServers() const {
  return Has(setting::kNodes.flag) || Has(setting::kCluster.flag) || Has(setting::kSentinel.flag);
}

const char* Sources::VariableOfServers() const {
  for (const SettingNames& names : {setting::kNodes, setting::kCluster, setting::kSentinel}) {
    if (Has(names.variable)) return names.variable;
  }
  return nullptr;
}

Overrides OverridesOf(const Sources& sources, Consumer consumer) {
  return {.names_servers = sources.NameServers(),
          .replaces_servers = sources.FlagsNameServers() || sources.Has(setting::kNodes.variable),
          .names_data_server = sources.Has(setting::kCache.variable) ||
                               sources.Has(setting::kCluster.variable) ||
                               sources.Has(setting::kSentinel.variable),
          .key_prefix = sources.Has(setting::kKeyPrefix.flag),
          .accepts_guess = sources.has_file_of_scheduler,
          .consumer = consumer};
}

absl::StatusOr<MergedConfig> MergeSources(const Sources& sources, Consumer consumer) {
  ASSIGN_OR_RETURN(const FileConfig file, ReadNamedFile(sources, consumer));
  NamedServers named;
  absl::Status status = ReadNamedServers(sources, named);
  if (!status.ok()) return status;
  MergedConfig merged = {file.config, file};
  Config& config = merged.config;
  if (named.groups.empty() && !sources.FlagsNameServers() &&
      sources.Has(setting::kSentinelMaster.variable)) {
    config.notices.emplace_back("HOLDFAST_SENTINEL_MASTER has no effect without HOLDFAST_SENTINEL");
  }
  if (sources.NameServers()) ApplyServers(sources, std::move(named), merged);
  if (consumer != Consumer::kProgram) status = ApplyCache(sources, config.locks);
  // A variable's cache, which no package uses, must not justify the certificates of an overlay.
  if (consumer == Consumer::kPackages) config.locks.cache = file.config.locks.cache;
  status.Update(ApplyPassword(sources, config.locks));
  status.Update(ApplySettings(sources, config.locks));
  status.Update(CheckMerged(sources, config.locks));
  status.Update(CheckFileGetsTls(file, sources, consumer));
  if (!status.ok()) return status;
  DropInheritedCertificates(config.locks);
  // A package's overlay may still add zones.
  if (consumer != Consumer::kPackages) NoticeUnknownExclusions(config);
  config.lock.ttl = std::min(config.lock.ttl, config.locks.max_ttl);
  config.atomize.ttl = std::min(config.atomize.ttl, config.locks.max_ttl);
  return merged;
}

absl::Status CheckFileGetsTls(const FileConfig& file, const Sources& sources, Consumer consumer) {
  const std::vector<std::string> urls = UrlsWithEffect(file, sources, consumer);
  if (core::UsesTls(urls) || sources.has_private_servers) return absl::OkStatus();
  const std::string path = sources.Text(setting::kConfig);
  const ClientOptions& of_file = file.config.locks;
  // The TLS of a tool's default server is meant for the servers that take its place.
  if (file.has_default_server && sources.NameServers() && core::LocksUseTls(of_file)) {
    return ConfigError(path, core::NoTlsError("`tls` is set"));
  }
  // Only the use of TLS counts here, so any kind of server can stand as a node.
  ClientOptions named = of_file;
  named.nodes.append_range(urls);
  const absl::Status status = core::CheckCertificatesAreUsed(named);
  return status.ok() ? status : ConfigError(path, status);
}

absl::StatusOr<ClientOptions> ServersNamedBy(const Sources& sources) {
  NamedServers named;
  RETURN_IF_ERROR(ReadNamedServers(sources, named));
  MergedConfig merged;
  ApplyServers(sources, std::move(named), merged);
  return std::move(merged.config.locks);
}

bool HaveSameServers(const ClientOptions& one, const ClientOptions& other) {
  const auto is_same = [](const SentinelGroup& a, const SentinelGroup& b) {
    return a.name == b.name && a.sentinels == b.sentinels;
  };
  const auto is_same_url = [](const std::string& a, const std::string& b) {
    const auto server = ParseUrl(a);
    return a == b || (server.ok() && server == ParseUrl(b));
  };
  return std::ranges::equal(one.nodes, other.nodes, is_same_url) &&
         one.clusters == other.clusters &&
         std::ranges::equal(one.sentinel_groups, other.sentinel_groups, is_same);
}

absl::Status NoServersError(std::string_view other_ways) {
  const char* const by_variable =
      GetVariable("REDIS_URL").empty()
          ? "Set the server's URL, as in `export HOLDFAST_NODES=redis://localhost`"
          : "Holdfast does not read REDIS_URL, so run `export HOLDFAST_NODES=\"$REDIS_URL\"`";
  return core::InvalidArgument("no servers given", {by_variable, std::string(other_ways)});
}

absl::StatusOr<ClientOptions> ReadFailoverVariables() {
  Sources sources;
  for (const char* const variable : {setting::kTrustFailover.variable, setting::kMinTtl.variable}) {
    const std::string text = GetVariable(variable);
    if (!text.empty()) sources.Set(variable, {text});
  }
  ClientOptions options;
  RETURN_IF_ERROR(ApplySettings(sources, options));
  return options;
}

absl::Status BlameSources(const absl::Status& status, const Sources& sources) {
  const std::string path = sources.Text(setting::kConfig);
  if (!path.empty()) return ConfigError(path, MessageOf(status));
  if (sources.FlagsNameServers()) return CausedBy(setting::kNodes.flag, status);
  const char* const variable = sources.VariableOfServers();
  return variable == nullptr ? status : SourceError(variable, MessageOf(status));
}

bool IsFlagError(const absl::Status& status) {
  return status.GetPayload(kFlagErrorPayload).has_value();
}

}  // namespace holdfast::config

absl::StatusOr<holdfast::Config> holdfast::ConfigFromEnvironment() {
  config::Sources sources;
  sources.AddProcessVariables();
  ASSIGN_OR_RETURN(auto merged, config::MergeSources(sources));
  Config& result = merged.config;
  RETURN_IF_ERROR(
      config::CheckGuessedVariables(result.locks, config::Consumer::kLibrary, result.notices));
  return std::move(result);
}
