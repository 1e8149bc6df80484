// The files of other tools: LoopBack's data sources, deepstream's cache, the options of node-redis,
// and alova's storage. Each key that these packages and ioredis document has a meaning, a notice or
// an error with its reason (docs/reference/configuration.md).
#include <cstdlib>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "config/sentinels.h"
#include "config/servers.h"
#include "config/settings.h"
#include "lock/core/limits.h"

namespace holdfast::config {
namespace {

// Rows for keys whose values are functions or objects of JavaScript.
Table CodeRows(std::initializer_list<std::string_view> keys) {
  const Reading to_code = [](const ConfigValue& value, ConfigReader& reader) {
    const bool none = value.kind == ConfigValue::kMap && value.children.empty();
    if (!none && FlagOf(value) != false) {
      return reader.Report(value, "code cannot come from a file");
    }
    reader.Notice(value, "'" + value.key + "' has no effect");
  };
  return Alike(keys, to_code);
}

// Returns the keys of `table` as settings without effect.
Table WithoutEffect(Table table) {
  for (Row& row : table) row.to = std::monostate();
  return table;
}

// In these packages a limit of 0 is no limit.
Row LimitRow(const Row& row) {
  return {row.key, [row](const ConfigValue& value, ConfigReader& reader) {
            if (WholeNumber(value) != 0) return reader.Put(value, row);
            reader.Notice(value, "'" + value.key + ": 0' has no effect: the default applies");
          }};
}

// The options of Node's net.connect().
Table NodeSocketRows() {
  return Join(
      {CodeRows({"lookup", "signal", "onread", "blockList", "fd"}),
       Alike({"family", "hints", "localAddress", "localPort", "autoSelectFamily",
              "autoSelectFamilyAttemptTimeout", "allowHalfOpen", "readable", "writable", "timeout",
              "highWaterMark", "noDelay", "keepAlive", "keepAliveInitialDelay"})});
}

// The options of Node's tls.connect() and tls.createSecureContext(), and Holdfast's own, which its
// messages advise.
Table NodeTlsRows(TlsOptions& tls) {
  return Join(
      {OwnTlsRows(tls),
       {{"servername", &tls.server_name},
        {"passphrase", Refuse("the key must have no passphrase")},
        {"rejectUnauthorized", Opposite(tls.unsafe_skip_verification)},
        {"pfx", Refuse("PKCS #12 is not read; give cert and key in PEM form")},
        {"crl", Refuse("revocation lists are not checked, so a revoked certificate would pass")},
        {"profile", Refuse("no certificates of providers are built in; give the authority in ca")}},
       Alike({"clientCertEngine", "privateKeyEngine", "privateKeyIdentifier"},
             Refuse("OpenSSL engines are not supported; give cert and key in PEM form")),
       CodeRows({"checkServerIdentity", "pskCallback", "secureContext", "session", "socket",
                 "SNICallback", "ALPNCallback"}),
       Alike({"minVersion", "maxVersion", "secureProtocol", "secureOptions", "ciphers", "sigalgs",
              "ecdhCurve", "dhparam", "minDHSize", "honorCipherOrder", "ALPNProtocols",
              "allowPartialTrustChain", "requestCert", "requestOCSP", "enableTrace",
              "sessionIdContext", "sessionTimeout", "ticketKeys"}),
       NodeSocketRows()});
}

// `place` has the rows for an address among the options of TLS.
Reading ToNodeTls(bool& on, TlsOptions& tls, const Table& place) {
  const Reading to_tls = ToTls(on, Join({NodeTlsRows(tls), place}));
  return [to_tls](const ConfigValue& value, ConfigReader& reader) {
    if (!value.text.starts_with("RedisCloud")) return to_tls(value, reader);
    reader.Report(value, "no certificates of providers are built in; give the authority in ca");
  };
}

// What ioredis and node-redis have in common. Settings that only one of them has are harmless.
Table ClientRows(RedisOptions& redis) {
  const Reading to_keep_alive = [&redis](const ConfigValue& value, ConfigReader& reader) {
    const std::optional<bool> flag = FlagOf(value);
    if (flag == false) redis.keep_alive = std::chrono::milliseconds(0);
    if (!flag) reader.Put(value, {"", &redis.keep_alive, 0, kDay});
  };
  return Join(
      {LoginRows(redis.server),
       {{"tls", ToNodeTls(redis.server.tls, redis.tls, AddressRows(redis.server))},
        LimitRow({"connectTimeout", &redis.connect_timeout, 1, kHour}),
        LimitRow({"commandTimeout", &redis.command_timeout, 1, kHour}),
        LimitRow({"keepAliveInitialDelay", &redis.keep_alive, 1, kDay}),
        {"keepAlive", to_keep_alive},
        {"noDelay", &redis.no_delay},
        {"enableOfflineQueue", &redis.offline_queue},
        {"disableOfflineQueue", Opposite(redis.offline_queue)},
        {"reconnectStrategy", ToReconnect(redis.reconnect)},
        {"reconnectionStrategy", ToReconnect(redis.reconnect)}},  // As the guide has it.
       Alike({"passwordFile", "passwordCommand"},
             Refuse("only Holdfast's own files have this key; name the server in `nodes`, or use "
                    "HOLDFAST_PASSWORD_FILE or HOLDFAST_PASSWORD_COMMAND")),
       CodeRows({"retryStrategy", "reconnectOnError", "scripts"}),
       Alike({"family", "lazyConnect", "debug", "maxRetriesPerRequest", "enableReadyCheck",
              "autoResubscribe", "socketTimeout", "disableClientInfo", "clientInfoTag",
              "maintNotifications", "maintEndpointType", "maintRelaxedCommandTimeout",
              "maintRelaxedSocketTimeout"})});
}

// Reads those of Holdfast's own settings that its messages advise, and that no other tool has. They
// may stand beside the address in any format. Returns rows that skip them.
Table ReadOwnSettings(const ConfigValue& map, ConfigReader& reader, ClientOptions& locks) {
  Table skipped;
  for (const Row& row : SettingRows(locks, Setting::kAllFiles)) {
    if (map.Has(row.key)) reader.PutOwnSetting(*map.Find(row.key), row);
    skipped.push_back({row.key, &Skip});
  }
  return skipped;
}

// ioredis has these for a server and for a cluster.
Table IoCommanderRows() {
  return Alike({"showFriendlyErrorStack", "enableAutoPipelining", "autoPipeliningIgnoredCommands",
                "maxScriptsCachingTime", "dropBufferSupport", "himportFieldsets"});
}

Table IoServerRows(RedisOptions& redis) {
  return Join({AddressRows(redis.server),
               ClientRows(redis),
               {{"db", &redis.server.database, 0, core::kMaxDatabase},
                {"connectionName", &redis.client_name, kWord},
                {"readOnly", Refuse("reads go to replicas by scaleReads of a cluster", "false")}},
               CodeRows({"Connector", "sentinelRetryStrategy", "sentinelReconnectStrategy"}),
               IoCommanderRows(),
               Alike({"autoResendUnfulfilledCommands", "blockingTimeout", "blockingTimeoutGrace",
                      "disconnectTimeout", "maxLoadingRetryTime", "stringNumbers", "protocol",
                      "replyMapping", "monitor", "offlineQueue", "commandQueue", "preferredSlaves",
                      "updateSentinels", "failoverDetector", "sentinelMaxConnections",
                      "sentinelCommandTimeout"})});
}

// What other tools say about the Sentinels of a group.
struct ForeignGroup {
  SentinelGroup group = {};
  RedisOptions sentinels = {};  // Only the login and TLS are used.
  bool data_tls = false;        // ioredis's enableTLSForSentinelMode.
};

Table IoSentinelRows(ForeignGroup& to) {
  Endpoint& common = to.sentinels.server;
  return {{"name", ToGroupName(to.group)},
          {"role", Refuse("must be master: locks and writes need the master", "master")},
          {"sentinelUsername", &common.username},
          {"sentinelPassword", &common.password},
          {"sentinelTLS", ToNodeTls(common.tls, to.sentinels.tls, Alike({"host", "port", "path"}))},
          {"enableTLSForSentinelMode", &to.data_tls},
          {"natMap", ToAddressMap(to.group.node_address)},
          {"sentinels", ToSentinels(to.group, common, Alike({"family"}))}};
}

// Moves the login, the database and the TLS setting of `redis.server` into the group.
void UseForeignGroup(ForeignGroup from, const ConfigValue& map, ConfigReader& reader,
                     RedisOptions& redis) {
  CheckGroupIsComplete(map, reader, from.group);
  if (map.Has("nodes") || map.Has("rootNodes")) {
    reader.Report(map, "names both Sentinels and the nodes of a cluster: choose one");
  }
  if (const ConfigValue* const url = map.Find("url"); url != nullptr && !url->text.empty()) {
    reader.Report(*url, "names one server, and the file also names Sentinels: choose one");
  }
  if (redis.server.name() != Endpoint().name()) {
    reader.Notice(map, "an address has no effect beside Sentinels, which name the master");
  }
  // Certificates for plain Sentinels are refused later, unless other servers replace those.
  const bool keeps_certificates =
      core::UsesTls(from.group.sentinels) || !reader.overrides().replaces_servers;
  if (from.sentinels.server.tls ||
      (keeps_certificates && core::HasCertificates(from.sentinels.tls))) {
    from.group.sentinel_tls = from.sentinels.tls;
  }
  UseForDataServers(std::exchange(redis.server, {}), from.group);
  redis.sentinel = std::move(from.group);
}

// Reads the nodes of the cluster for data. A node without a login has that of `redis.server`, which
// must be read before. Of the keys in `client`, a node can set only its address and its login.
Reading ToCluster(RedisOptions& redis, const Table& client) {
  TlsOptions unused;
  const Table inner = WithoutEffect(Join({ClientRows(redis), NodeTlsRows(unused)}));
  const ServerRules rules = {.more = WithoutEffect(client), .inner = inner};
  return [&redis, rules](const ConfigValue& list, ConfigReader& reader) {
    const std::vector<Endpoint> nodes = ReadRoots(list, reader, rules);
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      Endpoint node = nodes[i];
      // `password: null` says that the node has none.
      const ConfigValue& item = list.children[i];
      const bool open = item.Find("password") != nullptr && !item.Has("password");
      core::CompleteEndpoint(open ? Endpoint{.tls = redis.server.tls} : redis.server, node);
      if (node.username != redis.server.username || node.password != redis.server.password) {
        redis.cluster_credentials[node.name()] = {node.username, node.password};
      }
      redis.cluster.push_back(FormatUrl(node));
    }
  };
}

Table NodeClientRows(RedisOptions& redis, std::string& prefix) {
  const Table socket = Join({AddressRows(redis.server), ClientRows(redis), NodeTlsRows(redis.tls)});
  const Table commands = Join({{LimitRow({"timeout", &redis.command_timeout, 1, kHour}), {"asap"}},
                               CodeRows({"abortSignal", "typeMapping", "chainId"})});
  return Join({ClientRows(redis),
               {{"socket", socket},
                {"name", &redis.client_name, kWord},
                {"keyPrefix", &prefix},
                {"pingInterval", &redis.ping_interval, 10, kDay},
                LimitRow({"commandsQueueMaxLength", &redis.max_queued, 1, 1'000'000'000}),
                {"commandOptions", commands},
                {"readonly", Refuse("reads go to replicas by useReplicas of a cluster", "false")},
                {"database", &redis.server.database, 0, core::kMaxDatabase},
                UrlRow(redis.server)},
               CodeRows({"modules", "functions", "credentialsProvider"}),
               Alike({"clientSideCache", "isolationPoolOptions", "RESP", "legacyMode",
                      "unstableResp3", "emitInvalidate", "metrics", "minimizeConnections"})});
}

// Holdfast's connections to Sentinels take only a login and TLS from the file.
Table NodeSentinelClientRows(RedisOptions& sentinels) {
  std::string unused;
  const Row tls = {"tls", ToNodeTls(sentinels.server.tls, sentinels.tls, {})};
  const Table secure =
      Join({{tls},
            NodeTlsRows(sentinels.tls),
            WithoutEffect(Join({AddressRows(sentinels.server), ClientRows(sentinels)}))});
  return Join({LoginRows(sentinels.server),
               {tls, {"socket", secure}},
               CodeRows({"credentialsProvider"}),
               WithoutEffect(NodeClientRows(sentinels, unused))});
}

void ReadNodeSentinel(const ConfigValue& map, ConfigReader& reader, const Table& more,
                      RedisOptions& redis, std::string& prefix) {
  ForeignGroup from;
  const Table client = NodeClientRows(redis, prefix);
  Table top = client;
  std::erase_if(top, [](const Row& row) { return row.key == "name"; });
  reader.Read(&map, "options of node-redis's createSentinel",
              Join({top,
                    more,
                    {{"name", ToGroupName(from.group)},
                     {"nodeClientOptions", client},
                     {"sentinelClientOptions", NodeSentinelClientRows(from.sentinels)},
                     {"sentinelRootNodes", ToSentinels(from.group, from.sentinels.server)},
                     {"nodeAddressMap", ToAddressMap(from.group.node_address)},
                     {"rootNodes", &Skip}},  // Refused below.
                    Alike({"maxCommandRediscovers", "masterPoolSize", "replicaPoolSize",
                           "scanInterval", "passthroughClientErrorEvents", "reserveClient"})}));
  UseForeignGroup(std::move(from), map, reader, redis);
}

// Reads ioredis's options for one server or a Sentinel group, and the rows of `more`.
// `what` is for messages.
void ReadIoRedis(const ConfigValue& map, ConfigReader& reader, const std::string& what,
                 const Table& more, RedisOptions& redis) {
  ForeignGroup from;
  const Table group = IoSentinelRows(from);
  const ConfigValue* const list = map.Find("sentinels");
  if (list == nullptr || (list->kind <= ConfigValue::kText && list->text.empty())) {
    const Table unused = Join({{{"sentinels", &Skip}}, WithoutEffect(group)});
    reader.Read(&map, what, Join({IoServerRows(redis), more, unused}));
    if (redis.cluster.empty()) CheckAddressIsNotBlank(map, reader);
    return;
  }
  reader.Read(&map, what, Join({IoServerRows(redis), more, group}));
  if (redis.server.tls && !from.data_tls) {
    redis.server.tls = false;
    const std::string problem =
        "'tls' has no effect without enableTLSForSentinelMode, as in ioredis";
    if (core::UsesTls(from.group) || reader.overrides().replaces_servers) {
      reader.Notice(map, problem);
    } else {
      reader.Report(
          map, problem + ", so passwords and data would be sent in plain text",
          {"To use TLS, set enableTLSForSentinelMode to true, and also sentinelTLS if the "
           "Sentinels use TLS",
           "To connect without TLS, remove `tls`"});
    }
  }
  UseForeignGroup(std::move(from), map, reader, redis);
}

// ioredis's options for a cluster, and its list of nodes, which must be read after them.
Table IoClusterRows(RedisOptions& redis, std::string& prefix) {
  const Reading to_scale = [&redis](const ConfigValue& value, ConfigReader& reader) {
    redis.read_from_replicas = value.text != "master";
    if (value.text == "slave") {
      reader.Notice(value, "'scaleReads: slave' counts as 'all': masters serve reads, too");
    } else if (value.text != "all" && value.text != "master") {
      reader.Report(value, "must be master, slave or all");
    }
  };
  ForeignGroup unused;
  const Table of_nodes =
      Join({IoServerRows(redis), {{"keyPrefix", &prefix}}, WithoutEffect(IoSentinelRows(unused))});
  return Join(
      {{{"maxRedirections", &redis.max_redirections, 0, 1'000},
        {"scaleReads", to_scale},
        {"natMap", ToAddressMap(redis.node_address)},
        {"enableOfflineQueue", &redis.offline_queue},
        {"redisOptions", of_nodes},
        {"keyPrefix", &prefix},
        {"useSRVRecords", Refuse("SRV records are not looked up; name the nodes", "false")}},
       CodeRows({"clusterRetryStrategy", "clusterNodeRetryStrategy", "dnsLookup", "resolveSrv",
                 "scripts"}),
       IoCommanderRows(),
       Alike({"enableReadyCheck", "lazyConnect", "slotsRefreshTimeout", "slotsRefreshInterval",
              "retryDelayOnFailover", "retryDelayOnClusterDown", "retryDelayOnTryAgain",
              "retryDelayOnMoved", "shardedSubscribers", "shardedSubscriberHealthCheckInterval",
              "subscriberNodeRole"})});
}

Reading ToIoNodes(RedisOptions& redis) { return ToCluster(redis, IoServerRows(redis)); }

// Reads the argument of node-redis's createClient, createCluster or createSentinel, and the rows of
// `more`.
void ReadNodeRedisOptions(const ConfigValue& map, ConfigReader& reader, const Table& more,
                          RedisOptions& redis, std::string& prefix) {
  if (map.Find("sentinelRootNodes") != nullptr) {
    return ReadNodeSentinel(map, reader, more, redis, prefix);
  }
  const Table client = NodeClientRows(redis, prefix);
  reader.Read(&map, "options of node-redis",
              Join({client,
                    more,
                    {{"defaults", client},
                     {"rootNodes", ToCluster(redis, client)},
                     {"topologyRefreshOnReconnectionAttemptStrategy"},
                     {"useReplicas", &redis.read_from_replicas},
                     {"maxCommandRedirections", &redis.max_redirections, 0, 1'000},
                     {"nodeAddressMap", ToAddressMap(redis.node_address)}}}));
  if (redis.cluster.empty()) CheckAddressIsNotBlank(map, reader);
}

// Returns `value` with the variables of this process in the place of each ${NAME}.
ConfigValue WithVariables(ConfigValue value, ConfigReader& reader) {
  for (ConfigValue& child : value.children) child = WithVariables(child, reader);
  std::size_t start = value.text.find("${");
  while (start != std::string::npos) {
    const std::size_t end = value.text.find('}', start);
    if (end == std::string::npos) break;
    const std::string name = value.text.substr(start + 2, end - start - 2);
    const char* const found = std::getenv(name.c_str());
    if (found == nullptr) reader.Report(value, "the environment has no variable " + ShownKey(name));
    const std::string text = found == nullptr ? "" : found;
    value.text.replace(start, end + 1 - start, text);
    start = value.text.find("${", start + text.size());
  }
  return value;
}

// Uses the server, the cluster or the Sentinel group of `redis` for data and for locks.
void UseForAll(const RedisOptions& redis, const ConfigValue& file, ConfigReader& reader,
               ClientOptions& locks) {
  reader.Report(file, core::CheckSocketHasNoTls(redis.server));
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
  return Alike({"options", "packer", "bufferEncoding", "user", "hostname", "connectionTimeout",
                "maxOfflineRequests", "defaultForType", "strict", "allowExtendedOperators",
                "normalizeUndefinedInQuery", "prohibitHiddenPropertiesInQuery", "maxDepthOfQuery",
                "maxDepthOfData", "disableDefaultSort", "disableMigration"});
}

// Warns if `tool` would use another database for the file. Following the tool would move the locks
// away from those of processes that run version 2.0.0.
void NoticeOtherDatabase(const ConfigValue& file, const char* tool, int theirs, int ours,
                         ConfigReader& reader) {
  if (theirs == ours) return;
  reader.Notice(
      file,
      absl::StrCat("Holdfast uses database ", ours, ", but ", tool, " uses database ", theirs,
                   ". To state one for both, write it into the path of `url`, as in redis://HOST/",
                   ours));
}

// Returns the file's `url`, or an empty text.
std::string UrlIn(const ConfigValue& file) { return file.Has("url") ? file.Find("url")->text : ""; }

// This connector passes ioredis either the URL alone, or the other keys, where `database` is
// unknown.
void CompareWithKvRedis(const ConfigValue& source, int database, ConfigReader& reader) {
  const auto url = ParseUrl(UrlIn(source));
  if (!url.ok() && source.Has("db")) return;
  NoticeOtherDatabase(source, "LoopBack", url.ok() ? url->database : 0, database, reader);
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
  const Table own = {{"database", &redis.server.database, 0, core::kMaxDatabase},
                     {"keyPrefix", &config.cache.prefix},
                     UrlRow(redis.server),
                     {"name", &Skip},
                     {"connector", &Skip}};
  const Table settings = ReadOwnSettings(source, reader, config.locks);
  ReadIoRedis(source, reader, "a LoopBack data source", Join({own, settings, DataSourceRows()}),
              redis);
  if (connector != nullptr && connector->text.ends_with("kv-redis")) {
    CompareWithKvRedis(source, redis.server.database, reader);
  }
  UseForAll(redis, source, reader, config.locks);
}

void ReadDeepstream(const ConfigValue& file, ConfigReader& reader, Config& config) {
  const ConfigValue* const part = file.Has("cache") ? &file : file.Find("plugins");
  const ConfigValue* const found = part == nullptr ? nullptr : part->Find("cache");
  if (found == nullptr) return reader.Report(file, "deepstream's file has no cache");
  const ConfigValue cache = WithVariables(*found, reader);
  // `path` is the module of the plugin, which a file may give instead of its name.
  const bool by_path = cache.Has("path") && cache.Find("path")->text.contains("redis");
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
    const Table settings = ReadOwnSettings(options, report, config.locks);
    const Table rows = Join({IoClusterRows(redis, io_prefix), more, settings});
    ReadIoRedis(options, report, "options", rows, redis);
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
  const Table settings = ReadOwnSettings(file, reader, config.locks);
  ReadNodeRedisOptions(file, reader, settings, redis, config.cache.prefix);
  // node-redis ignores the query of a URL, except for a unix socket.
  const std::string url = UrlIn(file);
  const auto bare = ParseUrl(url.substr(0, url.find('?')));
  if (bare.ok() && bare->unix_socket.empty() && !file.Has("database")) {
    NoticeOtherDatabase(file, "node-redis", bare->database, redis.server.database, reader);
  }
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
      {"db", &locks.database, 0, core::kMaxDatabase}};
  std::string io_prefix;
  const Table settings = ReadOwnSettings(file, reader, config.locks);
  const Table storage = {{"options", IoClusterRows(redis, io_prefix)},
                         {"nodes", ToIoNodes(redis)},
                         {"keyPrefix", &config.cache.prefix},
                         {"redlockOptions", redlock},
                         {"redlockTTL", &lock.ttl, core::kMinTtl.count(),
                          reader.overrides().TtlBound(config.locks.max_ttl)},
                         {"redlockFilter", Refuse("a function cannot be used here. To leave out "
                                                  "servers of a cluster, list them in `exclude`")},
                         {"atomize", Table{{"channel", ToChannel(atomize)},
                                           {"timeout", &atomize.wait, 0, kWaitForever.count()},
                                           {"interval", &atomize.retry_delay, 1, kHour}}}};
  ReadIoRedis(file, reader, "alova's Redis storage",
              Join({storage, settings, CodeRows({"client"})}), redis);
  config.cache.prefix.insert(0, io_prefix);
  lock.max_attempts = retries + 1;  // alova's -1 and our 0 both mean an unlimited number.
  atomize.ttl = lock.ttl;
  config.sets_lock_ttl = file.Has("redlockTTL");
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

}  // namespace holdfast::config
