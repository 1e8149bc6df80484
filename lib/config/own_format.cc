// Files with Holdfast's own options.
#include <algorithm>
#include <utility>

#include "config/choices.h"
#include "config/passwords.h"
#include "config/sentinels.h"
#include "config/servers.h"
#include "config/settings.h"
#include "lock/core/admission/quorum.h"
#include "lock/core/limits.h"

namespace holdfast::config {
namespace {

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

// Reads independent servers, and adds the sources of their passwords to `passwords`.
std::vector<Endpoint> ReadOwnNodes(const ConfigValue& list, ConfigReader& reader,
                                   PasswordTable& passwords) {
  std::vector<Endpoint> nodes = ReadNodes(list, reader, {.more = PasswordKeys().Rows()});
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const PasswordSource source =
        PasswordKeys().Read(list.children[i], reader, !nodes[i].password.empty());
    if (!source.empty()) passwords.of_server[nodes[i].name()] = source;
  }
  return nodes;
}

// The same for a cluster, whose one source is known by the name of the first node.
std::vector<Endpoint> ReadOwnRoots(const ConfigValue& list, ConfigReader& reader,
                                   PasswordTable& passwords) {
  std::vector<Endpoint> roots = ReadRoots(list, reader, {.more = PasswordKeys().Rows()});
  const bool has_password =
      std::ranges::any_of(roots, [](const Endpoint& root) { return !root.password.empty(); });
  for (std::size_t i = 0; i < roots.size(); ++i) {
    const PasswordSource source = PasswordKeys().Read(list.children[i], reader, has_password);
    if (source.empty()) continue;
    if (roots.front().username.empty()) roots.front().username = roots[i].username;
    if (passwords.of_server.emplace(roots.front().name(), source).first->second == source) continue;
    reader.Report(list.children[i], "all nodes of a cluster need the same source of the password");
  }
  return roots;
}

// Reads a group, or a list of groups. Must be read after `tls`.
Reading ToGroups(ClientOptions& locks) {
  return [&locks](const ConfigValue& value, ConfigReader& reader) {
    const bool is_list = value.kind == ConfigValue::kList;
    if (is_list) CheckVoters(value, reader, " Sentinel groups");
    for (const ConfigValue& group : is_list ? value.children : std::vector{value}) {
      if (group.kind != ConfigValue::kMap) {
        return reader.Report(
            value, "must be {name: NAME, sentinels: [URL, URL, URL]}, or a list of such maps");
      }
      locks.sentinel_groups.push_back(ReadOwnGroup(group, reader, locks.tls));
    }
  };
}

Table ServerAndSectionRows(ClientOptions& locks, PasswordTable& passwords) {
  const Reading to_nodes = [&](const ConfigValue& list, ConfigReader& reader) {
    CheckVoters(list, reader, " nodes");
    locks.nodes = UrlsOf(ReadOwnNodes(list, reader, passwords));
  };
  const Reading to_clusters = [&](const ConfigValue& list, ConfigReader& reader) {
    CheckVoters(list, reader, " clusters, each a list of some of its nodes");
    for (const ConfigValue& cluster : list.children) {
      locks.clusters.push_back(UrlsOf(ReadOwnRoots(cluster, reader, passwords)));
    }
  };
  const auto zone_row = [&locks](const std::string& node) { return Row{node, &locks.zones[node]}; };
  return {{"nodes", to_nodes},
          {"clusters", to_clusters},
          {"zones", ToMap("a label", zone_row)},
          {"tls", OwnTlsRows(locks.tls)},
          {"sentinel", ToGroups(locks)},
          {"password", Refuse("belongs to a node, its URL, or `sentinel`; for all servers, write "
                              "it into a file and name that file in passwordFile")},
          {"sentinelPassword", Refuse("belongs under `sentinel`")},
          {"lock", &Skip},
          {"atomize", &Skip},
          {"cache", &Skip},
          {"program", &Skip},
          {"cluster", &Skip}};
}

bool SetsTtl(const ConfigValue* section) { return section != nullptr && section->Has("ttl"); }

// YAML spells infinity `.inf`, and the JSON of Python spells it `Infinity`.
bool IsForever(const ConfigValue* time) {
  return time != nullptr &&
         (time->text == "forever" || time->text == ".inf" || time->text == "Infinity");
}

// Returns a row for a time of up to a year that may also be `forever`, which stands for `endless`.
Row TimeOrForever(std::string_view key, std::chrono::milliseconds& time,
                  std::chrono::milliseconds endless) {
  return {key, [&time, endless](const ConfigValue& value, ConfigReader& reader) {
            if (IsForever(&value)) {
              time = endless;
            } else {
              reader.Put(value, {"", &time, 0, kWaitForever.count()});
            }
          }};
}

// Reads the members that AcquireOptions and AtomizeOptions have in common, and `more`. `had_ttl`
// says that a file below this part has set the TTL.
template <class Options>
void ReadTimes(const ConfigValue* part, ConfigReader& reader, std::chrono::milliseconds max_ttl,
               Options& options, bool had_ttl, const Table& more) {
  options.ttl = std::min(options.ttl, max_ttl);
  const std::int64_t longest = reader.overrides().TtlBound(max_ttl);
  const Table times = {{"ttl", &options.ttl, core::kMinTtl.count(), longest},
                       TimeOrForever("wait", options.wait, kWaitForever),
                       {"retryDelay", &options.retry_delay, 1, kHour},
                       {"retryJitter", &options.retry_jitter, 0, kHour},
                       TimeOrForever("maxHold", options.max_hold, {})};
  reader.Read(part, part == nullptr ? "" : part->key, Join({times, more}));
  if (options.max_hold.count() == 0 || part == nullptr) return;
  const ConfigValue* const hold = part->Find("maxHold");
  options.ttl = detail::ResolveTtl(
      {.ttl = options.ttl, .is_default = !had_ttl && !SetsTtl(part), .max_hold = options.max_hold});
  const auto ttl = std::min(options.ttl, reader.overrides().max_ttl.value_or(max_ttl));
  if (options.max_hold >= ttl) return;
  reader.Report(hold != nullptr ? *hold : *part,
                hold != nullptr ? "shorter than the ttl" : "its ttl exceeds the file's maxHold");
}

// The program does not use the section `lock`, but may share its file with a library.
void CheckAutoExtend(const ConfigValue& section, ConfigReader& reader, const AcquireOptions& lock) {
  const ConfigValue* const extends = section.Find("autoExtend");
  if (extends == nullptr || lock.auto_extend) return;
  const Consumer consumer = reader.overrides().consumer;
  const ConfigValue* const hold = section.Find("maxHold");
  if (consumer == Consumer::kPackages) {
    reader.Report(*extends,
                  "'autoExtend: false' would end locks during their work; remove it, and turn "
                  "extension off in the calls that need it");
  } else if (consumer == Consumer::kLibrary && hold != nullptr && lock.max_hold.count() > 0) {
    reader.Report(*hold, "bounds automatic extension, which is off: remove it or autoExtend");
  }
}

void ReadLockSection(const ConfigValue* section, ConfigReader& reader, Config& config) {
  AcquireOptions& lock = config.lock;
  ReadTimes(section, reader, config.locks.max_ttl, lock, config.sets_lock_ttl,
            {{"maxAttempts", &lock.max_attempts, 0, 1'000'000'000},
             {"autoExtend", &lock.auto_extend},
             {"fair", &lock.fair},
             {"givesWay", &lock.gives_way}});
  if (section == nullptr) return;
  config.sets_lock_ttl |= SetsTtl(section);
  if (section->Has("maxHold")) config.lifts_lock_max_hold = IsForever(section->Find("maxHold"));
  CheckAutoExtend(*section, reader, lock);
}

// The section is for C++. In the packages, `config.atomize.wait` is the wait of Python's `atomize`,
// which follows `lock.wait` if that is set. Must be read after the section `lock`.
void ReadAtomizeSection(const ConfigValue& file, ConfigReader& reader, Config& config) {
  const std::chrono::milliseconds earlier_wait = config.atomize.wait;
  ReadTimes(file.Find("atomize"), reader, config.locks.max_ttl, config.atomize, /*had_ttl=*/false,
            {{"channel", ToChannel(config.atomize)}});
  if (reader.overrides().consumer != Consumer::kPackages) return;
  const ConfigValue* const lock = file.Find("lock");
  const bool sets_wait = lock != nullptr && lock->Has("wait");
  config.atomize.wait = sets_wait ? config.lock.wait : earlier_wait;
}

// Takes the data to the cluster of `list`.
void UseOwnCluster(const ConfigValue& list, ConfigReader& reader, RedisOptions& redis) {
  PasswordTable passwords;
  UseCluster(ReadOwnRoots(list, reader, passwords), redis);
  if (passwords.of_server.empty()) return;
  redis.credentials = ProviderOf({.of_all = passwords.of_server.begin()->second});
}

// Sets where the data is, unless `cache` has keys for that. Returns what is wrong with it, or "".
const char* FindPlace(const ConfigValue& file, const ConfigValue& cache, ConfigReader& reader,
                      const ClientOptions& locks, RedisOptions& redis) {
  const bool alone =
      cache.Has("url") || cache.Has("host") || cache.Has("port") || cache.Has("path");
  const bool clustered = cache.Has("cluster") || file.Find("cluster") != nullptr;
  if (alone && clustered) return "one server or a cluster, not both";
  if (cache.Find("sentinel") != nullptr) {
    return alone || clustered ? "a Sentinel group, or a server or a cluster, not both" : "";
  }
  if (alone || clustered) return "";
  // The only voter of the locks has the data, too.
  if (core::CountListedVoters(locks) != 1) {
    return reader.overrides().names_data_server ? ""
                                                : "has no url, host, path, cluster or sentinel";
  }
  if (!locks.sentinel_groups.empty()) {
    redis.sentinel = locks.sentinel_groups.front();
  } else if (locks.nodes.empty()) {
    UseOwnCluster(file.Find("clusters")->children[0], reader, redis);
  } else {
    PasswordTable passwords;
    redis.server = ReadOwnNodes(*file.Find("nodes"), reader, passwords).front();
    redis.credentials = ProviderOf({.of_all = passwords.SourceOf(redis.server)});
  }
  return "";
}

// Reads the source of the cache's password. The cache's own password replaces the one that comes
// with the server of the locks.
void ReadCachePassword(const ConfigValue& cache, ConfigReader& reader, RedisOptions& redis) {
  const bool in_url = cache.Has("url") && !redis.server.password.empty();
  const bool has_text = cache.Has("password") || in_url;
  const PasswordSource source = PasswordKeys().Read(cache, reader, has_text);
  if (has_text || !source.empty()) {
    redis.credentials = ProviderOf({.of_all = source});
    if (redis.sentinel) {
      if (cache.Has("sentinel") &&
          (redis.sentinel->credentials || !redis.sentinel->password.empty())) {
        reader.Report(cache, "has a password, and so has its Sentinel group: choose one");
      }
      redis.sentinel->password.clear();
      redis.sentinel->credentials = nullptr;
    }
  }
  if (redis.credentials && !redis.cluster_credentials.empty()) {
    reader.Report(*cache.Find("clusterCredentials"),
                  "not together with passwordFile or passwordCommand");
  }
}

// A group has the fields of its data servers, which the keys of the cache override.
void MoveFieldsToGroup(const ConfigValue& cache, RedisOptions& redis) {
  const Endpoint fields = std::exchange(redis.server, {});
  SentinelGroup& group = *redis.sentinel;
  if (cache.Has("username")) group.username = fields.username;
  if (cache.Has("password")) group.password = fields.password;
  if (cache.Has("database")) group.database = fields.database;
  if (cache.Has("tls")) group.tls = fields.tls;
  if (redis.node_address) group.node_address = std::exchange(redis.node_address, nullptr);
}

Table CacheRows(RedisOptions& redis, CacheOptions& cache) {
  const auto login_row = [&redis](const std::string& node) {
    auto& [username, password] = redis.cluster_credentials[node];
    return Row{"a login", Table{{"username", &username}, {"password", &password}}};
  };
  const Reading to_group = [&redis](const ConfigValue& map, ConfigReader& reader) {
    redis.sentinel = ReadOwnGroup(map, reader, redis.tls);
  };
  const Table rows = {{"prefix", &cache.prefix},
                      {"ttl", &cache.ttl, 0, kLongestTtl.count()},
                      {"computeWhenUnavailable", &cache.compute_when_unavailable},
                      {"tls", ToTls(redis.server.tls, OwnTlsRows(redis.tls))},
                      {"sentinel", to_group},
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
                      {"database", &redis.server.database, 0, core::kMaxDatabase},
                      UrlRow(redis.server)};
  return Join({AddressRows(redis.server), LoginRows(redis.server), PasswordKeys().Rows(), rows});
}

// Reads where the data is, and the options of the cache. Must be read after the locks.
void ReadData(const ConfigValue& file, ConfigReader& reader, Config& config,
              PasswordTable& passwords) {
  ClientOptions& locks = config.locks;
  RedisOptions redis{.tls = locks.tls, .client_name = locks.client_name};
  const Reading to_cluster = [&redis](const ConfigValue& list, ConfigReader& report) {
    UseOwnCluster(list, report, redis);
  };
  const ConfigValue* const cluster = file.Find("cluster");
  if (cluster != nullptr) to_cluster(*cluster, reader);
  if (cluster && core::CountListedVoters(locks) == 0) {
    locks.clusters = {UrlsOf(ReadOwnRoots(*cluster, reader, passwords))};
  }
  const ConfigValue* const cache = file.Find("cache");
  // The options of the cache alone do not say that there is a server for data.
  const std::ptrdiff_t settings = cache == nullptr ? 0
                                                   : std::ssize(cache->children) -
                                                         cache->Has("prefix") - cache->Has("ttl") -
                                                         cache->Has("computeWhenUnavailable");
  const char* const problem = settings == 0 ? "" : FindPlace(file, *cache, reader, locks, redis);
  if (*problem != '\0') return reader.Report(*cache, problem);
  const Row cluster_row = {"cluster", cluster ? Refuse("also given at the top") : to_cluster};
  reader.Read(cache, "cache", Join({CacheRows(redis, config.cache), {cluster_row}}));
  const bool uses_cache = reader.overrides().consumer == Consumer::kLibrary;
  if (settings != 0 && uses_cache && !reader.overrides().names_data_server) {
    CheckAddressIsNotBlank(*cache, reader);
  }
  if (!redis.cluster.empty() && redis.server.database != 0) {
    reader.Report(*cache->Find("database"), "a cluster has no database but 0");
  }
  if (settings != 0) reader.Report(*cache, core::CheckSocketHasNoTls(redis.server));
  if (settings != 0) ReadCachePassword(*cache, reader, redis);
  if (settings != 0 && redis.sentinel) MoveFieldsToGroup(*cache, redis);
  if (settings != 0 || cluster != nullptr) locks.cache = std::move(redis);
}

// Reads all but the data's server and the default password.
void ReadLocks(const ConfigValue& file, ConfigReader& reader, Config& config,
               PasswordTable& passwords) {
  reader.Read(&file, "Holdfast's options",
              Join({ServerAndSectionRows(config.locks, passwords), SettingRows(config.locks),
                    PasswordKeys().Rows()}),
              {"List servers under `nodes`. Set `ttl` and `wait` under `program` for the command, "
               "or under `lock` for the libraries",
               "For all other keys, see docs/reference/configuration.md"});
  const std::chrono::milliseconds max_ttl = config.locks.max_ttl;
  ReadLockSection(file.Find("lock"), reader, config);
  ReadAtomizeSection(file, reader, config);
  const std::int64_t longest = reader.overrides().TtlBound(max_ttl);
  AcquireOptions& program = config.program;
  reader.Read(file.Find("program"), "program",
              {{"ttl", WithUnit({"ttl", &program.ttl, core::kMinTtl.count(), longest})},
               {"wait", WithUnit({"wait", &program.wait, 0, kWaitForever.count()})},
               {"unknown", ToUnknown(config.program_unknown)},
               {"missed", ToMissed(config.program_missed)}});
  config.sets_program_ttl = SetsTtl(file.Find("program"));
}

}  // namespace

void ReadOwnOverlay(const ConfigValue& overlay, ConfigReader& reader, Config& config) {
  PasswordTable of_no_server;
  ReadLocks(overlay, reader, config, of_no_server);
  const PasswordSource password = PasswordKeys().Read(overlay, reader, false);
  if (!password.empty()) UseDefaultPassword(password, config.locks);
}

void ReadOwn(const ConfigValue& file, ConfigReader& reader, Config& config) {
  PasswordTable passwords;
  ReadLocks(file, reader, config, passwords);
  ReadData(file, reader, config, passwords);
  config.locks.credentials = ProviderOf(std::move(passwords));
  UseDefaultPassword(PasswordKeys().Read(file, reader, false), config.locks);
}

}  // namespace holdfast::config
