// The files of other tools: LoopBack's data sources, deepstream's cache, the options of node-redis,
// and alova's storage. docs/configuration.md has their keys.
#include "config/environment.h"
#include "config/servers.h"
#include "lock/core/limits.h"

namespace holdfast::detail {
namespace {

constexpr char kCode[] = "code cannot come from a file";

Table NodeTlsRows(TlsOptions& tls) {
  return {{"ca", ToPem(tls.ca)},
          {"cert", ToPem(tls.certificate)},
          {"key", ToPem(tls.key)},
          {"servername", &tls.server_name},
          {"passphrase", Refuse("the key must have no passphrase")},
          {"rejectUnauthorized", Opposite(tls.unsafe_skip_verification)}};
}

// What ioredis and node-redis have in common. Settings that only one of them has are harmless.
Table ClientRows(RedisOptions& redis) {
  const Reading to_keep_alive = [&redis](const ConfigValue& value, ConfigReader& reader) {
    const bool is_flag = value.text == "true" || value.text == "false";
    if (value.text == "false") redis.keep_alive = std::chrono::milliseconds(0);
    if (!is_flag) reader.Put(value, {"", &redis.keep_alive, 0, kDay});
  };
  return Join({LoginRows(redis.server),
               {{"tls", ToTls(redis.server.tls, NodeTlsRows(redis.tls))},
                {"connectTimeout", &redis.connect_timeout, 1, kHour},
                {"commandTimeout", &redis.command_timeout, 1, kHour},
                {"keepAliveInitialDelay", &redis.keep_alive, 1, kDay},
                {"keepAlive", to_keep_alive},
                {"noDelay", &redis.no_delay},
                {"enableOfflineQueue", &redis.offline_queue},
                {"disableOfflineQueue", Opposite(redis.offline_queue)},
                {"reconnectStrategy", ToReconnect(redis.reconnect)},
                {"reconnectionStrategy", ToReconnect(redis.reconnect)}},  // As the guide has it.
               Alike({"retryStrategy", "reconnectOnError"}, Refuse(kCode)),
               Alike({"family", "lazyConnect", "debug", "maxRetriesPerRequest", "enableReadyCheck",
                      "autoResubscribe", "socketTimeout"})});
}

// Reads the nodes of the cluster for data. A node without a login has that of `redis.server`, which
// must be read before.
Reading ToCluster(RedisOptions& redis) {
  return [&redis](const ConfigValue& list, ConfigReader& reader) {
    const std::vector<Endpoint> nodes = ReadRoots(list, reader);
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      Endpoint node = nodes[i];
      // `password: null` says that the node has none.
      const ConfigValue& item = list.children[i];
      const bool open = item.Find("password") != nullptr && !item.Has("password");
      Complete(open ? Endpoint{.tls = redis.server.tls} : redis.server, node);
      if (node.username != redis.server.username || node.password != redis.server.password) {
        redis.cluster_credentials[node.name()] = {node.username, node.password};
      }
      redis.cluster.push_back(FormatUrl(node));
    }
  };
}

// Uses the server or the cluster of `redis` for data and for locks.
void UseForAll(const RedisOptions& redis, const ConfigValue& file, ConfigReader& reader,
               ClientOptions& locks) {
  if (redis.cluster.empty()) {
    locks.nodes = {FormatUrl(redis.server)};
  } else if (redis.server.name() != Endpoint().name() || redis.server.database != 0) {
    reader.Report(file, "a cluster has no host, port, path or database of its own");
  } else {
    locks.clusters = {redis.cluster};
  }
  locks.tls = redis.tls;
  locks.client_name = redis.client_name;
  locks.connect_timeout = redis.connect_timeout;
  locks.cache = redis;
}

// What ioredis reads, which LoopBack, deepstream and alova use.
Table IoServerRows(RedisOptions& redis) {
  return Join({AddressRows(redis.server),
               ClientRows(redis),
               {{"db", &redis.server.database, 0, kMaxDatabase},
                {"connectionName", &redis.client_name, kWord},
                {"sentinels", Refuse("Sentinel is not supported; name the servers")},
                {"readOnly", Refuse("reads go to replicas by scaleReads of a cluster", "false")}}});
}

Table IoClusterRows(RedisOptions& redis) {
  const Reading to_scale = [&redis](const ConfigValue& value, ConfigReader& reader) {
    redis.read_from_replicas = value.text == "all";
    if (value.text == "all" || value.text == "master") return;
    reader.Report(value, "must be master or all (replicas take turns with their master)");
  };
  return Join({{{"maxRedirections", &redis.max_redirections, 0, 1'000},
                {"scaleReads", to_scale},
                {"natMap", ToAddressMap(redis.node_address)},
                {"enableOfflineQueue", &redis.offline_queue},
                {"redisOptions", IoServerRows(redis)}},
               Alike({"clusterRetryStrategy", "dnsLookup"}, Refuse(kCode)),
               Alike({"enableReadyCheck", "lazyConnect", "slotsRefreshTimeout"})});
}

void ReadLoopBack(const ConfigValue& file, ConfigReader& reader, Config& config) {
  const ConfigValue* const connector = file.Find("connector");
  if (connector != nullptr && !connector->text.ends_with("redis")) {
    return reader.Report(*connector, "must be redis or kv-redis; no other is read here");
  }
  const ConfigValue source = WithVariables(file, reader);
  const ConfigValue* const database = source.Has("db") ? source.Find("database") : nullptr;
  if (database != nullptr) reader.Report(*database, "not besides db");
  RedisOptions redis;
  reader.Read(&source, "a LoopBack data source",
              Join({IoServerRows(redis),
                    {{"database", &redis.server.database, 0, kMaxDatabase},
                     {"keyPrefix", &config.cache.prefix},
                     UrlRow(redis.server),
                     {"options"},
                     {"name", &Skip},
                     {"connector", &Skip}}}));
  UseForAll(redis, source, reader, config.locks);
}

void ReadDeepstream(const ConfigValue& file, ConfigReader& reader, Config& config) {
  const ConfigValue* const part = file.Has("cache") ? &file : file.Find("plugins");
  const ConfigValue* const found = part == nullptr ? nullptr : part->Find("cache");
  if (found == nullptr) return reader.Report(file, "deepstream's file has no cache");
  const ConfigValue cache = WithVariables(*found, reader);
  if (!cache.Has("name")) reader.Report(cache, "has no name, which must be redis");
  if (!cache.Has("options")) return reader.Report(cache, "has no options");
  RedisOptions redis;
  std::size_t ttl = 0;  // In seconds.
  const Table more = {{"nodes", ToCluster(redis)},
                      {"prefix", &config.cache.prefix},
                      {"ttl", &ttl, 0, kLongestTtl.count() / 1'000}};
  reader.Read(&cache, "deepstream's cache",
              {{"name", Refuse("must be redis; no other cache is read here", "redis")},
               {"options", Join({IoServerRows(redis), IoClusterRows(redis), more})}});
  config.cache.ttl = std::chrono::seconds(ttl);
  UseForAll(redis, cache, reader, config.locks);
}

Table NodeClientRows(RedisOptions& redis, std::string& prefix) {
  const Table socket = Join({AddressRows(redis.server), ClientRows(redis), NodeTlsRows(redis.tls)});
  return Join({ClientRows(redis),
               {{"socket", socket},
                {"name", &redis.client_name, kWord},
                {"keyPrefix", &prefix},
                {"pingInterval", &redis.ping_interval, 10, kDay},
                {"commandsQueueMaxLength", &redis.max_queued, 1, 1'000'000'000},
                {"commandOptions", Table{{"timeout", &redis.command_timeout, 1, kHour}}},
                {"readonly", Refuse("reads go to replicas by useReplicas of a cluster", "false")},
                {"database", &redis.server.database, 0, kMaxDatabase},
                UrlRow(redis.server)},
               Alike({"modules", "scripts", "functions", "credentialsProvider"}, Refuse(kCode)),
               Alike({"clientSideCache", "isolationPoolOptions", "RESP", "legacyMode",
                      "disableClientInfo", "minimizeConnections"})});
}

void ReadNodeRedis(const ConfigValue& file, ConfigReader& reader, Config& config) {
  RedisOptions redis;
  const Table client = NodeClientRows(redis, config.cache.prefix);
  reader.Read(&file, "options of node-redis",
              Join({client,
                    {{"defaults", client},
                     {"rootNodes", ToCluster(redis)},
                     {"useReplicas", &redis.read_from_replicas},
                     {"maxCommandRedirections", &redis.max_redirections, 0, 1'000},
                     {"nodeAddressMap", ToAddressMap(redis.node_address)}}}));
  UseForAll(redis, file, reader, config.locks);
}

void ReadAlova(const ConfigValue& file, ConfigReader& reader, Config& config) {
  AcquireOptions& lock = config.lock;
  AtomizeOptions& atomize = config.atomize;
  // The defaults of alova, and of the packages that it uses for locks.
  config.cache.prefix = "alova:";
  config.locks.key_prefix = "";
  lock.ttl = std::chrono::seconds(5);
  lock.wait = kWaitForever;
  atomize.retry_delay = std::chrono::milliseconds(100);
  atomize.retry_jitter = std::chrono::milliseconds(0);
  int retries = 10;
  RedisOptions redis;
  Endpoint locks;  // For its database: the locks have one of their own.
  const Table redlock = {
      {"retryCount", &retries, -1, 1'000'000'000},
      {"retryDelay", &lock.retry_delay, 1, kHour},
      {"retryJitter", &lock.retry_jitter, 0, kHour},
      {"driftFactor", &config.locks.drift_factor},
      {"automaticExtensionThreshold",
       Refuse("can only be 500, the default: a lock is extended at each third of its ttl", "500")},
      {"db", &locks.database, 0, kMaxDatabase}};
  const Table storage = {
      {"options", IoClusterRows(redis)},
      {"nodes", ToCluster(redis)},
      {"keyPrefix", &config.cache.prefix},
      {"redlockOptions", redlock},
      {"redlockTTL", &lock.ttl, core::kMinTtl.count(), config.locks.max_ttl.count()},
      {"redlockFilter", Refuse("a function must not change a quorum")},
      {"atomize", Table{{"channel", ToChannel(atomize)},
                        {"timeout", &atomize.wait, 0, kWaitForever.count()},
                        {"interval", &atomize.retry_delay, 1, kHour}}}};
  reader.Read(&file, "alova's Redis storage", Join({IoServerRows(redis), storage}));
  lock.max_attempts = retries + 1;  // alova's -1 and our 0 both mean an unlimited number.
  atomize.ttl = lock.ttl;
  UseForAll(redis, file, reader, config.locks);
  if (redis.cluster.empty()) {
    redis.server.database = locks.database;
    config.locks.nodes = {FormatUrl(redis.server)};
  } else if (locks.database != 0) {
    reader.Report(*file.Find("redlockOptions"), "db: a cluster has no database but 0");
  }
}

}  // namespace

ReadFile* ReaderOf(ConfigFormat format) {
  switch (format) {
    case ConfigFormat::kLoopBack:
      return &ReadLoopBack;
    case ConfigFormat::kDeepstream:
      return &ReadDeepstream;
    case ConfigFormat::kNodeRedis:
      return &ReadNodeRedis;
    case ConfigFormat::kAlova:
      return &ReadAlova;
    default:
      return &ReadOwn;
  }
}

}  // namespace holdfast::detail
