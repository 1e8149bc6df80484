// Files with Holdfast's own options.
#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "config/servers.h"
#include "lock/core/limits.h"
#include "lock/core/nodes/quorum.h"
#include "lock/core/nodes/seats.h"

namespace holdfast::detail {
namespace {

// Reads the path of a PEM file. Errors about a path show it, so it must not be the key itself.
Reading ToPemPath(std::string& path) {
  return [&path](const ConfigValue& value, ConfigReader& reader) {
    if (value.text.find("-----BEGIN") == value.text.npos) return reader.Put(value, {"", &path});
    reader.Report(value, "must be the path of a file; ca, cert and key take texts in PEM form");
  };
}

Table OwnTlsRows(TlsOptions& tls) {
  return {{"caFile", ToPemPath(tls.ca_file)},
          {"ca", ToPem(tls.ca)},
          {"certFile", ToPemPath(tls.certificate_file)},
          {"cert", ToPem(tls.certificate)},
          {"keyFile", ToPemPath(tls.key_file)},
          {"key", ToPem(tls.key)},
          {"serverName", &tls.server_name},
          {"unsafeSkipVerification", &tls.unsafe_skip_verification}};
}

void CheckVoters(const ConfigValue& list, ConfigReader& reader, const char* what) {
  if (!list.children.empty() && list.children.size() <= core::kMaxNodes) return;
  reader.Report(list, "must be a list of 1 to " + std::to_string(core::kMaxNodes) + what);
}

// Reads a map whose keys are addresses. `row` returns where the value of a key goes.
Reading ToMap(const char* what, const std::function<Row(const std::string& address)>& row) {
  return [what, row](const ConfigValue& map, ConfigReader& reader) {
    if (map.kind != ConfigValue::kMap) {
      reader.Report(map, std::string("must be a map from \"host:port\" to ") + what);
    }
    for (const ConfigValue& entry : map.children) reader.Put(entry, row(entry.key));
  };
}

Table ClientOptionsRows(ClientOptions& locks) {
  const Reading to_nodes = [&locks](const ConfigValue& list, ConfigReader& reader) {
    CheckVoters(list, reader, " nodes");
    locks.nodes = UrlsOf(ReadNodes(list, reader));
  };
  const Reading to_clusters = [&locks](const ConfigValue& list, ConfigReader& reader) {
    CheckVoters(list, reader, " clusters, each a list of some of its nodes");
    for (const ConfigValue& cluster : list.children) {
      locks.clusters.push_back(UrlsOf(ReadRoots(cluster, reader)));
    }
  };
  const auto zone_row = [&locks](const std::string& node) { return Row{node, &locks.zones[node]}; };
  return {{"nodes", to_nodes},
          {"clusters", to_clusters},
          {"seats", &locks.seats, 1, core::kMaxSeats},
          {"groups", &locks.groups, 1, core::kMaxSeatGroups},
          {"zones", ToMap("a label", zone_row)},
          {"tls", OwnTlsRows(locks.tls)},
          {"clientName", &locks.client_name, kWord},
          {"keyPrefix", &locks.key_prefix, 0, core::kMaxNameBytes},
          {"owner", &locks.owner, 0, core::kMaxOwnerBytes},
          {"label", &locks.label, 0, core::kMaxLabelBytes},
          {"membership", &locks.membership, 0, core::kMaxMembershipBytes},
          {"maxTtl", &locks.max_ttl, core::kMinTtl.count(), kDay},
          {"connectTimeout", &locks.connect_timeout, 1, kHour},
          {"commandTimeout", &locks.command_timeout, 1, kHour},
          {"clusterNodeTimeout", &locks.cluster_node_timeout, 0, 600'000},
          {"driftFactor", &locks.drift_factor},
          {"tolerateForgetful", &locks.tolerate_forgetful, 0, 14},
          {"fencing", &locks.fencing},
          {"trustPersistence", &locks.trust_persistence},
          {"newInstallation", &locks.new_installation},
          {"lock", &Skip},
          {"atomize", &Skip},
          {"cache", &Skip},
          {"program", &Skip},
          {"cluster", &Skip}};
}

// Reads the members that AcquireOptions and AtomizeOptions have in common, and `more`.
template <class Options>
void ReadTimes(const ConfigValue* part, ConfigReader& reader, std::chrono::milliseconds max_ttl,
               Options& options, const bool& extends, const Table& more) {
  options.ttl = std::min(options.ttl, max_ttl);
  const Table times = {{"ttl", &options.ttl, core::kMinTtl.count(), max_ttl.count()},
                       {"wait", &options.wait, 0, kWaitForever.count()},
                       {"retryDelay", &options.retry_delay, 1, kHour},
                       {"retryJitter", &options.retry_jitter, 0, kHour},
                       {"maxHold", &options.max_hold, 0, kWaitForever.count()}};
  reader.Read(part, part == nullptr ? "" : part->key, Join({times, more}));
  if (options.max_hold.count() == 0) return;
  const ConfigValue& hold = *part->Find("maxHold");
  if (!extends) reader.Report(hold, "bounds automatic extension, which is off: set autoExtend");
  if (options.max_hold < options.ttl) reader.Report(hold, "shorter than the ttl");
}

// Sets where the data is, unless `cache` has keys for that. Returns what is wrong with it, or "".
const char* FindPlace(const ConfigValue& file, const ConfigValue& cache, ConfigReader& reader,
                      const ClientOptions& locks, RedisOptions& redis) {
  const bool alone =
      cache.Has("url") || cache.Has("host") || cache.Has("port") || cache.Has("path");
  const bool clustered = cache.Has("cluster") || file.Find("cluster") != nullptr;
  if (alone && clustered) return "one server or a cluster, not both";
  if (alone || clustered) return "";
  // The only server or cluster of the locks has the data, too.
  if (locks.nodes.size() + locks.clusters.size() != 1) return "has no url, host, path or cluster";
  if (!locks.nodes.empty()) redis.server = ReadNodes(*file.Find("nodes"), reader).front();
  if (locks.nodes.empty()) UseCluster(ReadRoots(file.Find("clusters")->children[0], reader), redis);
  return "";
}

Table CacheRows(RedisOptions& redis, CacheOptions& cache) {
  const auto login_row = [&redis](const std::string& node) {
    auto& [username, password] = redis.cluster_credentials[node];
    return Row{"a login", Table{{"username", &username}, {"password", &password}}};
  };
  const Table rows = {{"prefix", &cache.prefix},
                      {"ttl", &cache.ttl, 0, kLongestTtl.count()},
                      {"tls", ToTls(redis.server.tls, OwnTlsRows(redis.tls))},
                      {"clientName", &redis.client_name, kWord},
                      {"connectTimeout", &redis.connect_timeout, 1, kHour},
                      {"commandTimeout", &redis.command_timeout, 1, kHour},
                      {"pingInterval", &redis.ping_interval, 10, kDay},
                      {"keepAlive", &redis.keep_alive, 0, kDay},
                      {"noDelay", &redis.no_delay},
                      {"reconnect", ToReconnect(redis.reconnect)},
                      {"offlineQueue", &redis.offline_queue},
                      {"offlineTimeout", &redis.offline_timeout, 0, kDay},
                      {"maxQueued", &redis.max_queued, 0, 1'000'000'000},
                      {"maxReplyBytes", &redis.max_reply_bytes, 1024, std::int64_t{512} << 20},
                      {"maxReplyElements", &redis.max_reply_elements, 1, std::int64_t{16} << 20},
                      {"clusterCredentials", ToMap("a login", login_row)},
                      {"nodeAddressMap", ToAddressMap(redis.node_address)},
                      {"maxRedirections", &redis.max_redirections, 0, 1'000},
                      {"readFromReplicas", &redis.read_from_replicas},
                      {"database", &redis.server.database, 0, kMaxDatabase},
                      UrlRow(redis.server)};
  return Join({AddressRows(redis.server), LoginRows(redis.server), rows});
}

// Reads where the data is, and the options of the cache. Must be read after the locks.
void ReadData(const ConfigValue& file, ConfigReader& reader, Config& config) {
  ClientOptions& locks = config.locks;
  RedisOptions redis{.tls = locks.tls, .client_name = locks.client_name};
  const Reading to_cluster = [&redis](const ConfigValue& list, ConfigReader& report) {
    UseCluster(ReadRoots(list, report), redis);
  };
  const ConfigValue* const cluster = file.Find("cluster");
  if (cluster != nullptr) to_cluster(*cluster, reader);
  if (cluster && locks.nodes.empty() && locks.clusters.empty()) locks.clusters = {redis.cluster};
  const ConfigValue* const cache = file.Find("cache");
  const std::ptrdiff_t settings =
      cache == nullptr ? 0 : std::ssize(cache->children) - cache->Has("prefix") - cache->Has("ttl");
  // `prefix` and `ttl` alone do not say that there is a server for data.
  const char* const problem = settings == 0 ? "" : FindPlace(file, *cache, reader, locks, redis);
  if (*problem != '\0') return reader.Report(*cache, problem);
  const Row cluster_row = {"cluster", cluster ? Refuse("also given at the top") : to_cluster};
  reader.Read(cache, "cache", Join({CacheRows(redis, config.cache), {cluster_row}}));
  if (!redis.cluster.empty() && redis.server.database != 0) {
    reader.Report(*cache->Find("database"), "a cluster has no database but 0");
  }
  if (settings != 0 || cluster != nullptr) locks.cache = std::move(redis);
}

// Reads a time that must have its unit, as in the program's flags: there, "300" could mean seconds.
Reading WithUnit(const Row& row) {
  return [row](const ConfigValue& time, ConfigReader& reader) {
    if (absl::c_all_of(time.text, absl::ascii_isdigit)) {
      return reader.Report(time, "needs a unit, such as 30s or 5m");
    }
    reader.Put(time, row);
  };
}

}  // namespace

void ReadOwn(const ConfigValue& file, ConfigReader& reader, Config& config) {
  reader.Read(&file, "Holdfast's options", ClientOptionsRows(config.locks));
  const std::chrono::milliseconds max_ttl = config.locks.max_ttl;
  AcquireOptions& lock = config.lock;
  ReadTimes(file.Find("lock"), reader, max_ttl, lock, lock.auto_extend,
            {{"maxAttempts", &lock.max_attempts, 0, 1'000'000'000},
             {"autoExtend", &lock.auto_extend},
             {"fair", &lock.fair},
             {"givesWay", &lock.gives_way}});
  ReadTimes(file.Find("atomize"), reader, max_ttl, config.atomize, true,
            {{"channel", ToChannel(config.atomize)}});
  AcquireOptions& program = config.program;
  reader.Read(file.Find("program"), "program",
              {{"ttl", WithUnit({"ttl", &program.ttl, core::kMinTtl.count(), max_ttl.count()})},
               {"wait", WithUnit({"wait", &program.wait, 0, kWaitForever.count()})}});
  ReadData(file, reader, config);
}

}  // namespace holdfast::detail
