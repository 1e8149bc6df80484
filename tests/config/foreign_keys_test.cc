// Each option that the other tools document has a meaning, a notice or an error with its reason.
#include "config/suite.h"

namespace holdfast::foreign_keys_test {
namespace {

using testing::MustParse;

// Settings with " | " between them.
struct Settings {
  std::string meant = {};
  std::string noticed = {};
  std::string refused = {};
};

Settings operator+(const Settings& a, const Settings& b) {
  return {a.meant + " | " + b.meant, a.noticed + " | " + b.noticed, a.refused + " | " + b.refused};
}

std::string FateOf(const char* file, absl::string_view setting) {
  const auto config = ParseConfig(absl::StrReplaceAll(file, {{"%", setting}}), "f");
  if (config.ok()) return config->notices.empty() ? "meant" : "noticed";
  const std::string message(config.status().message());
  return message.find("unknown key") == message.npos ? "refused" : message;
}

// `file` has a % where the setting belongs.
void ExpectFates(const char* file, const Settings& settings) {
  for (const auto& [fate, list] : {std::pair{"meant", settings.meant},
                                   {"noticed", settings.noticed},
                                   {"refused", settings.refused}}) {
    for (const absl::string_view setting : absl::StrSplit(list, " | ", absl::SkipEmpty())) {
      EXPECT_EQ(FateOf(file, setting), fate) << setting << " in " << file;
    }
  }
}

TEST(AdvisedKeysTest, TheyWorkBesideTheAddressInEachFormat) {
  constexpr char kAdvised[] =
      "newInstallation: true, maxTtl: 2s, membership: m, acknowledgedWarnings: [eviction], "
      "trustFailover: true, tls: {serverName: redis, unsafeSkipVerification: true}";
  for (const char* file :
       {"{nodes: ['rediss://a'], %}", "{url: 'rediss://a', %}", "{socket: {host: a}, %}",
        "{rootNodes: [{url: 'rediss://a'}], %}", "{name: g, sentinelRootNodes: [{host: a}], %}",
        "{host: a, redlockOptions: {}, %}", "{connector: redis, host: a, %}",
        "{cache: {name: redis, options: {host: a, %}}}"}) {
    SCOPED_TRACE(file);
    const Config config = MustParse(absl::StrReplaceAll(file, {{"%", kAdvised}}));
    EXPECT_TRUE(config.locks.new_installation);
    EXPECT_TRUE(config.locks.trust_failover);
    EXPECT_EQ(config.locks.max_ttl, std::chrono::seconds(2));
    EXPECT_EQ(config.lock.ttl, std::chrono::seconds(2));
    EXPECT_EQ(config.locks.membership, "m");
    EXPECT_EQ(config.locks.acknowledged_warnings, std::vector<std::string>{"eviction"});
    EXPECT_EQ(config.locks.tls.server_name, "redis");
    EXPECT_TRUE(config.locks.tls.unsafe_skip_verification);
  }
}

Settings OfSocket() {
  return {"",
          "family: 4 | hints: 0 | localAddress: a | localPort: 1 | autoSelectFamily: true | "
          "autoSelectFamilyAttemptTimeout: 1 | allowHalfOpen: true | readable: true | "
          "writable: true | timeout: 1 | highWaterMark: 1",
          "lookup: f | signal: f | onread: f | blockList: f | fd: 3"};
}

Settings OfTls() {
  return OfSocket() +
         Settings{"ca: x | cert: x | key: x | servername: a | rejectUnauthorized: False",
                  "minVersion: TLSv1.2 | maxVersion: TLSv1.3 | secureProtocol: a | ciphers: a | "
                  "secureOptions: 1 | sigalgs: a | ecdhCurve: a | dhparam: a | minDHSize: 1 | "
                  "honorCipherOrder: true | ALPNProtocols: [a] | allowPartialTrustChain: true | "
                  "requestCert: true | requestOCSP: true | enableTrace: true | ticketKeys: a | "
                  "sessionIdContext: a | sessionTimeout: 1",
                  "passphrase: a | pfx: a | crl: a | clientCertEngine: a | privateKeyEngine: a | "
                  "privateKeyIdentifier: a | checkServerIdentity: f | pskCallback: f | "
                  "secureContext: f | session: a | profile: RedisCloudFixed"};
}

Settings OfAnyClient() {
  return {"username: a | password: a",
          "disableClientInfo: true | clientInfoTag: a | maintNotifications: auto | scripts: {} | "
          "maintEndpointType: auto | maintRelaxedCommandTimeout: 1 | maintRelaxedSocketTimeout: 1",
          "scripts: {a: b} | passwordFile: a | passwordCommand: a"};
}

Settings OfIoRedis() {
  return OfAnyClient() +
         Settings{
             "db: 0 | tls: False | connectTimeout: 1 | commandTimeout: 1 | keepAlive: 0 | "
             "keepAlive: True | noDelay: TRUE | connectionName: a | enableOfflineQueue: False | "
             "readOnly: False | retryStrategy: null",
             "connectTimeout: 0 | commandTimeout: 0 | blockingTimeout: 1 | family: 6 | "
             "blockingTimeoutGrace: 1 | socketTimeout: 1 | autoResubscribe: true | protocol: 3 | "
             "autoResendUnfulfilledCommands: true | stringNumbers: true | replyMapping: resp3 | "
             "monitor: false | maxRetriesPerRequest: null | maxLoadingRetryTime: 1 | "
             "enableAutoPipelining: true | autoPipeliningIgnoredCommands: [] | lazyConnect: true | "
             "offlineQueue: true | commandQueue: true | enableReadyCheck: true | "
             "himportFieldsets: [] | showFriendlyErrorStack: true | dropBufferSupport: true | "
             "maxScriptsCachingTime: 1 | disconnectTimeout: 1 | reconnectOnError: false | "
             "updateSentinels: true | failoverDetector: true | sentinelMaxConnections: 1 | "
             "sentinelCommandTimeout: 1 | preferredSlaves: []",
             "Connector: f | retryStrategy: f | reconnectOnError: f | readOnly: true | "
             "tls: RedisCloudFixed | sentinelRetryStrategy: f | sentinelReconnectStrategy: f"};
}

TEST(ToolKeysTest, IoRedis) {
  const Settings unused = {.noticed = "role: master | sentinelPassword: a | sentinelTLS: {}"};
  for (const char* const file :
       {"{connector: kv-redis, %}", "{cache: {name: redis, options: {%}}}",
        "{host: a, redlockOptions: {}, %}", "{nodes: [redis://a], options: {redisOptions: {%}}}"}) {
    ExpectFates(file, OfIoRedis() + unused + Settings{"keyPrefix: a | tls: {}"});
  }
  ExpectFates("{host: a, redlockOptions: {}, tls: {%}}", OfTls() + Settings{"host: a | port: 1"});
  ExpectFates("{name: m, sentinels: [{host: a}], redlockOptions: {}, sentinelTLS: {%}}", OfTls());
  ExpectFates("{name: m, sentinels: [{host: a}], redlockOptions: {}, %}",
              OfIoRedis() + Settings{"role: master | sentinelUsername: a | sentinelPassword: a | "
                                     "enableTLSForSentinelMode: true | natMap: {}",
                                     "host: b", "tls: {} | role: slave | natMap: f"});
  const Settings cluster = {
      "scaleReads: master | scaleReads: all | maxRedirections: 1 | natMap: {} | keyPrefix: a | "
      "enableOfflineQueue: true | useSRVRecords: false",
      "scaleReads: slave | subscriberNodeRole: all | retryDelayOnFailover: 1 | lazyConnect: true | "
      "retryDelayOnClusterDown: 1 | retryDelayOnTryAgain: 1 | retryDelayOnMoved: 1 | "
      "slotsRefreshTimeout: 1 | slotsRefreshInterval: 1 | shardedSubscribers: true | "
      "shardedSubscriberHealthCheckInterval: 1 | enableReadyCheck: true | himportFieldsets: [] | "
      "enableAutoPipelining: true | autoPipeliningIgnoredCommands: [] | showFriendlyErrorStack: 1",
      "scaleReads: f | clusterRetryStrategy: f | clusterNodeRetryStrategy: f | dnsLookup: f | "
      "resolveSrv: f | useSRVRecords: true | scripts: {a: b}"};
  ExpectFates("{nodes: [redis://a], options: {%}}", cluster);
  ExpectFates("{cache: {name: redis, options: {nodes: [redis://a], %}}}", cluster);
  ExpectFates("{nodes: [{host: a, %}], options: {}}", {"password: a | tls: {}", "family: 4"});
}

TEST(ToolKeysTest, NodeRedis) {
  const Settings client =
      OfAnyClient() +
      Settings{
          "name: a | database: 0 | keyPrefix: a | commandsQueueMaxLength: 1 | "
          "disableOfflineQueue: true | readonly: false | pingInterval: 0 | "
          "commandOptions: {timeout: 1}",
          "RESP: 3 | unstableResp3: true | legacyMode: true | isolationPoolOptions: {} | "
          "clientSideCache: {} | emitInvalidate: true | commandsQueueMaxLength: 0 | "
          "commandOptions: {timeout: 0} | commandOptions: {asap: true} | modules: {}",
          "modules: f | functions: f | credentialsProvider: f | readonly: true | "
          "commandOptions: {typeMapping: f} | commandOptions: {abortSignal: f}"};
  ExpectFates("{socket: {host: a}, %}", client);
  ExpectFates("{rootNodes: [redis://a], defaults: {%}}", client);
  ExpectFates("{name: m, sentinelRootNodes: [{host: a}], nodeClientOptions: {%}}", client);
  ExpectFates("{socket: {tls: true, %}}", OfTls());
  ExpectFates(
      "{socket: {%}}",
      Settings{"host: a | port: 1 | path: /a | tls: True | connectTimeout: 1 | "
               "noDelay: true | keepAlive: false | keepAliveInitialDelay: 1 | "
               "reconnectStrategy: False | reconnectStrategy: 1",
               "socketTimeout: 1 | keepAliveInitialDelay: 0", "reconnectStrategy: () => 1"});
  ExpectFates("{rootNodes: [redis://a], %}",
              {"useReplicas: true | maxCommandRedirections: 1 | nodeAddressMap: {}",
               "minimizeConnections: true", "nodeAddressMap: f"});
  ExpectFates("{rootNodes: [{%}]}",
              {"socket: {host: a, tls: true}",
               "name: a | socket: {connectTimeout: 1} | socket: {tls: true, ca: x}"});
  ExpectFates("{name: m, sentinelRootNodes: [{host: a}], %}",
              {"nodeAddressMap: {} | sentinelClientOptions: {password: a, socket: {tls: true}}",
               "maxCommandRediscovers: 1 | masterPoolSize: 1 | replicaPoolSize: 1 | RESP: 3 | "
               "scanInterval: 1 | passthroughClientErrorEvents: true | reserveClient: true | "
               "sentinelClientOptions: {name: a} | sentinelClientOptions: {socket: {noDelay: 1}}",
               "url: redis://b | rootNodes: [redis://b]"});
}

TEST(ToolKeysTest, TheToolsOwnKeys) {
  ExpectFates("{connector: redis, %}",
              {"name: a b | url: redis://a | database: 1",
               "options: {} | packer: msgpack | user: a | debug: true | maxOfflineRequests: 1"});
  ExpectFates("{cache: {path: '@deepstream/cache-redis', options: {%}}}",
              {"url: redis://a | prefix: a | ttl: 1", "serverName: a"});
  ExpectFates("{host: a, %}", {"redlockTTL: 100 | redlockOptions: {retryCount: 1}", "",
                               "client: f | redlockFilter: f"});
}

TEST(ToolKeysTest, ValuesArrive) {
  const Config by_url = MustParse(
      "cache: {name: redis, options: {url: 'redis://a:7', db: 2, keyPrefix: x, prefix: y}}");
  EXPECT_EQ(by_url.locks.nodes, std::vector<std::string>{"redis://a:7/2"});
  EXPECT_EQ(by_url.cache.prefix, "xy");
  const char* const replicas = "{nodes: [redis://a], options: {scaleReads: slave}}";
  EXPECT_TRUE(testing::DataOf(MustParse(replicas)).read_from_replicas);
  EXPECT_FALSE(MustParse("fencing: False").locks.fencing);
  EXPECT_TRUE(MustParse("newInstallation: True").locks.new_installation);
}

TEST(ToolDatabaseTest, LocksStayWhereTheToolWouldUseAnotherDatabase) {
  for (const char* const text :
       {"{connector: kv-redis, url: 'redis://a', db: 2}",
        "{connector: kv-redis, host: a, database: 2}", "{url: 'redis://a?db=2'}"}) {
    const Config config = MustParse(text);
    EXPECT_THAT(config.locks.nodes, ElementsAre("redis://a:6379/2")) << text;
    EXPECT_THAT(config.notices, ElementsAre(HasSubstr("uses database 0"))) << text;
  }
  for (const char* const text :
       {"{connector: kv-redis, url: 'redis://a/2', db: 0}", "{connector: kv-redis, host: a, db: 2}",
        "{url: 'redis://a', database: 2}", "{url: 'unix:///s?db=2'}"}) {
    EXPECT_THAT(MustParse(text).notices, IsEmpty()) << text;
  }
}

TEST(ToolTuningTest, HasNoEffect) {
  for (const char* const text :
       {"{connector: kv-redis, host: a, bufferEncoding: base64}",
        "{url: 'redis://a', metrics: {customAttributes: {a: b}}}",
        "{rootNodes: [{url: 'redis://a'}], topologyRefreshOnReconnectionAttemptStrategy: 1000}"}) {
    EXPECT_THAT(MustParse(text).notices, ElementsAre(HasSubstr("no effect"))) << text;
  }
}

}  // namespace
}  // namespace holdfast::foreign_keys_test
