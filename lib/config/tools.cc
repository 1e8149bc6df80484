// The files of other tools: LoopBack's data sources, deepstream's cache, the options of node-redis,
// and alova's storage. docs/configuration.md has their keys.
#include "absl/strings/match.h"
#include "config/clients.h"
#include "config/environment.h"
#include "config/servers.h"
#include "lock/core/limits.h"

namespace holdfast::detail {
namespace {

// Uses the server, the cluster or the Sentinel group of `redis` for data and for locks.
void UseForAll(const RedisOptions& redis, const ConfigValue& file, ConfigReader& reader,
               ClientOptions& locks) {
  if (redis.sentinel) {
    locks.sentinel_groups = {*redis.sentinel};
  } else if (redis.cluster.empty()) {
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

// The settings that LoopBack has for data sources of any kind, and those of its two connectors.
Table DataSourceRows() {
  return Alike({"options", "packer", "user", "hostname", "connectionTimeout", "maxOfflineRequests",
                "defaultForType", "strict", "allowExtendedOperators", "normalizeUndefinedInQuery",
                "prohibitHiddenPropertiesInQuery", "maxDepthOfQuery", "maxDepthOfData",
                "disableDefaultSort", "disableMigration"});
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
  // The connector passes the whole source to ioredis, so `name` also names a Sentinel group.
  const Table own = {{"database", &redis.server.database, 0, kMaxDatabase},
                     {"keyPrefix", &config.cache.prefix},
                     UrlRow(redis.server),
                     {"name", &Skip},
                     {"connector", &Skip}};
  ReadIoRedis(source, reader, "a LoopBack data source", Join({own, DataSourceRows()}), redis);
  UseForAll(redis, source, reader, config.locks);
}

void ReadDeepstream(const ConfigValue& file, ConfigReader& reader, Config& config) {
  const ConfigValue* const part = file.Has("cache") ? &file : file.Find("plugins");
  const ConfigValue* const found = part == nullptr ? nullptr : part->Find("cache");
  if (found == nullptr) return reader.Report(file, "deepstream's file has no cache");
  const ConfigValue cache = WithVariables(*found, reader);
  // `path` is the module of the plugin, which a file may give instead of its name.
  const bool by_path = cache.Has("path") && absl::StrContains(cache.Find("path")->text, "redis");
  if (!cache.Has("name") && !by_path) reader.Report(cache, "has no name, which must be redis");
  if (!cache.Has("options")) return reader.Report(cache, "has no options");
  RedisOptions redis;
  std::size_t ttl = 0;  // In seconds.
  std::string io_prefix;
  const Table more = {UrlRow(redis.server),
                      {"nodes", ToIoNodes(redis)},
                      {"prefix", &config.cache.prefix},
                      {"ttl", &ttl, 0, kLongestTtl.count() / 1'000},
                      {"serverName"}};
  const Reading to_options = [&](const ConfigValue& options, ConfigReader& report) {
    ReadIoRedis(options, report, "options", Join({IoClusterRows(redis, io_prefix), more}), redis);
  };
  reader.Read(&cache, "deepstream's cache",
              {{"name", Refuse("must be redis; no other cache is read here", "redis")},
               {"path", &Skip},
               {"options", to_options}});
  config.cache.prefix.insert(0, io_prefix);
  config.cache.ttl = std::chrono::seconds(ttl);
  UseForAll(redis, cache, reader, config.locks);
}

void ReadNodeRedis(const ConfigValue& file, ConfigReader& reader, Config& config) {
  RedisOptions redis;
  ReadNodeRedisOptions(file, reader, redis, config.cache.prefix);
  UseForAll(redis, file, reader, config.locks);
}

void ReadAlova(const ConfigValue& file, ConfigReader& reader, Config& config) {
  AcquireOptions& lock = config.lock;
  AtomizeOptions& atomize = config.atomize;
  // The defaults of alova, and of the packages that it uses for locks.
  config.cache.prefix = "alova:";
  config.locks.key_prefix = "";
  config.locks.prefix_check.implied = "";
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
  std::string io_prefix;
  const Table storage = {
      {"options", IoClusterRows(redis, io_prefix)},
      {"nodes", ToIoNodes(redis)},
      {"keyPrefix", &config.cache.prefix},
      {"redlockOptions", redlock},
      {"redlockTTL", &lock.ttl, core::kMinTtl.count(), config.locks.max_ttl.count()},
      {"redlockFilter", Refuse("a function must not change a quorum")},
      {"atomize", Table{{"channel", ToChannel(atomize)},
                        {"timeout", &atomize.wait, 0, kWaitForever.count()},
                        {"interval", &atomize.retry_delay, 1, kHour}}}};
  ReadIoRedis(file, reader, "alova's Redis storage", Join({storage, CodeRows({"client"})}), redis);
  config.cache.prefix.insert(0, io_prefix);
  lock.max_attempts = retries + 1;  // alova's -1 and our 0 both mean an unlimited number.
  atomize.ttl = lock.ttl;
  UseForAll(redis, file, reader, config.locks);
  if (redis.sentinel) {
    config.locks.sentinel_groups.front().database = locks.database;
  } else if (redis.cluster.empty()) {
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
