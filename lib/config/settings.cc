#include "config/settings.h"

#include <chrono>
#include <variant>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "config/servers.h"
#include "lock/core/connections/seats.h"
#include "lock/core/connections/server_info.h"
#include "lock/core/limits.h"

namespace holdfast::config {
namespace {

// The parser for a member that needs no other check than its bounds.
template <auto member, std::int64_t low = 0, std::int64_t high = 0>
Row Into(ClientOptions& options) {
  return {"", &(options.*member), low, high};
}

// The parser that calls `read`.
template <void (*read)(const ConfigValue&, ConfigReader&, ClientOptions&)>
Row Using(ClientOptions& options) {
  return {"", [&options](const auto& value, auto& reader) { read(value, reader, options); }};
}

void ReadMinTtl(const ConfigValue& value, ConfigReader& reader, ClientOptions& options) {
  WithUnit({"", &options.min_ttl, 0, kDay})(value, reader);
}

void ReadPause(const ConfigValue& value, ConfigReader& reader, ClientOptions& options) {
  if (value.text == "auto") {
    options.pause_for_pollers = PauseForPollers::kAuto;
  } else if (value.text == "always") {
    options.pause_for_pollers = PauseForPollers::kAlways;
  } else if (value.text == "never") {
    options.pause_for_pollers = PauseForPollers::kNever;
  } else {
    reader.Report(value, "must be auto, always or never");
  }
}

// Only a file's prefix must be free of control characters.
void ReadKeyPrefix(const ConfigValue& value, ConfigReader& reader, ClientOptions& options) {
  const std::int64_t most = value.is_in_file() ? core::kMaxNameBytes : 0;
  CheckQuotes(value, reader);
  reader.Put(value, {"", &options.key_prefix, 0, most});
  options.prefix_check.implied.reset();
}

void AddWarningNames(const ConfigValue& value, ConfigReader& reader, ClientOptions& options) {
  std::vector<std::string>& names = options.acknowledged_warnings;
  reader.Put(value.is_in_file() ? value : ListOfUrls(value.text), {"", &names});
  std::erase(names, "");
  const absl::Status known = core::CheckWarningNames(names);
  if (!known.ok()) reader.Report(value, MessageOf(known));
}

// In a variable, 0 and 1 are customary too.
bool ReadSwitch(const ConfigValue& value, ConfigReader& reader) {
  bool on = value.text == "1";
  if (!on && value.text != "0") reader.Put(value, {"", &on});
  return on;
}

void ReadBusyPoll(const ConfigValue& value, ConfigReader& reader, ClientOptions& options) {
  options.busy_poll = ReadSwitch(value, reader);
}

void ReadTrustFailover(const ConfigValue& value, ConfigReader& reader, ClientOptions& options) {
  options.trust_failover = ReadSwitch(value, reader);
}

// Applies to the data and to the Sentinels, too, which may have TLS options of their own.
void ReadSkipVerification(const ConfigValue& value, ConfigReader& reader, ClientOptions& options) {
  const bool skips = ReadSwitch(value, reader);
  const auto apply = [skips](SentinelGroup& group) {
    if (group.sentinel_tls) group.sentinel_tls->unsafe_skip_verification = skips;
  };
  options.tls.unsafe_skip_verification = skips;
  for (SentinelGroup& group : options.sentinel_groups) apply(group);
  if (!options.cache) return;
  options.cache->tls.unsafe_skip_verification = skips;
  if (options.cache->sentinel) apply(*options.cache->sentinel);
}

constexpr Setting kSettingsTable[] = {
    {setting::kConfig, "FILE",
     "Configuration file in YAML or JSON. If no option or variable names a file or a server, "
     "holdfast reads ~/.config/holdfast.yaml or /etc/holdfast.yaml"},
    {setting::kConfigFormat, "FORMAT:auto|holdfast|loopback|deepstream|node-redis|alova",
     "Format of the configuration file: auto, holdfast, loopback, deepstream, node-redis or alova "
     "(default: auto)"},
    {setting::kNodes, "URL,URL",
     "The URL of your Redis or Valkey. With several independent servers, list them all", nullptr,
     Setting::kRepeatable},
    {setting::kCluster, "URL,URL",
     "One or more nodes of a Redis Cluster. A single cluster has --seats votes. With several "
     "clusters, or with --nodes, each cluster has one vote. Locks ignore the variable if "
     "HOLDFAST_NODES or the file lists nodes",
     nullptr, Setting::kRepeatable},
    {setting::kSentinel, "URL,URL",
     "All Sentinels of one group, which has one vote. The default port is 26379. Credentials in "
     "these URLs are used for the Sentinels. Locks ignore the variable if HOLDFAST_NODES or the "
     "file lists nodes",
     nullptr, Setting::kRepeatable},
    {setting::kSentinelMaster, "NAME",
     "Master name of the Sentinel group. To set the credentials and database of the data servers, "
     "write redis://USER:PASSWORD@NAME/DB, or rediss:// for TLS",
     nullptr, Setting::kRepeatable},
    {setting::kCache, "URL", "The server of the C++ cache, which holdfast itself does not use"},
    {setting::kSeats, "N",
     "Number of votes (seats) of a single cluster, 1 to 7. Must be the same for all clients "
     "(default: 3)",
     Into<&ClientOptions::seats, 1, core::kMaxSeats>},
    {setting::kGroups, "G",
     "Spread the locks of a single cluster over this many groups of seats, 1 to 16. Must be the "
     "same for all clients (default: 1)",
     Into<&ClientOptions::groups, 1, core::kMaxSeatGroups>},
    {setting::kExclude, "ADDRESS,ZONE",
     "Take no locks on these servers of a single cluster: host:port as the cluster announces it, "
     "or names from the file's zones. Commands that take no locks use all servers",
     Using<ReadExclude>, Setting::kRepeatable, Setting::kAllFiles},
    {setting::kPasswordFile, "FILE",
     "File that contains the password for servers that have none in their URL, except Sentinels. "
     "The file is reread every 10s and for each new connection"},
    {setting::kPasswordCommand, "TEXT",
     "Shell command that prints the password, instead of --password-file. The command runs every "
     "150s, and whenever a server rejects the password"},
    {{"passwordLifetime"},
     "TIME",
     "How long a password from the file's passwordCommand is valid, 1s to 24h. The command runs "
     "again after half this time (default: 5m)"},
    {setting::kSkipVerification, "",
     "Accept any TLS certificate, as Heroku requires. Anybody on the network path can then read "
     "the password and change the locks",
     Using<ReadSkipVerification>},
    {setting::kMaxTtl, "TIME",
     "Longest TTL that a lock may have, 10ms to 24h. A server that may have lost locks grants none "
     "for this long. Must be the same for all clients (default: 30s)",
     Into<&ClientOptions::max_ttl, core::kMinTtl.count(), kDay>, Setting::kSingle,
     Setting::kAllFiles},
    {setting::kMinTtl, "TIME",
     "Shortest TTL of every lock that is extended automatically, up to maxTtl. A longer one helps "
     "holders to survive a failover, but a crashed holder blocks others for that long (default: "
     "0s)",
     Using<ReadMinTtl>, Setting::kSingle, Setting::kAllFiles},
    {{"membership", "--membership", "HOLDFAST_MEMBERSHIP"},
     "TEXT",
     "Name for this set of servers. Set it if clients reach the servers under different addresses "
     "(default: the list of addresses)",
     Into<&ClientOptions::membership, 0, core::kMaxMembershipBytes>,
     Setting::kSingle,
     Setting::kAllFiles},
    {{"pauseForPollers", "--pause-for-pollers", "HOLDFAST_PAUSE_FOR_POLLERS"},
     "WHEN:auto|always|never",
     "When a lock's queue pauses for 300ms every 9s, so that polling clients can get the lock: "
     "always, never, or auto, which pauses only if polling clients are detected (default: auto)",
     Using<ReadPause>},
    {setting::kNewInstallation, "",
     "Skip the one-time quarantine (--max-ttl) of new servers. Use this only if the servers have "
     "never granted a lock. If a server is empty because it has lost its data, two clients may get "
     "the same lock",
     Into<&ClientOptions::new_installation>, Setting::kSingle, Setting::kAllFiles},
    {setting::kKeyPrefix, "TEXT", "Prefix of the Redis keys of locks (default: lock:)",
     Using<ReadKeyPrefix>, Setting::kMayBeEmpty},
    {setting::kOwner, "TEXT",
     "The holder's name, as other clients see it (default: HOST:PID, to which holdfast adds "
     "USER COMMAND)",
     Into<&ClientOptions::owner, 0, core::kMaxOwnerBytes>},
    {{"label"},
     "TEXT",
     "What follows HOST:PID in the default name of the holder",
     Into<&ClientOptions::label, 0, core::kMaxLabelBytes>},
    {setting::kAcknowledgedWarnings, "NAME,NAME",
     "Warnings to suppress, and risks to accept. The variable is comma-separated, and adds to the "
     "file's list. The name lost-replicas turns off the protection against a replaced master",
     Using<AddWarningNames>, Setting::kSingle, Setting::kAllFiles},
    {{"clientName"},
     "TEXT",
     "Name of the connections in CLIENT LIST",
     Into<&ClientOptions::client_name, kWord>},
    {{"connectTimeout"},
     "TIME",
     "Time limit for connecting to a server (default: 5s)",
     Into<&ClientOptions::connect_timeout, 1, kHour>},
    {{"commandTimeout"},
     "TIME",
     "Time limit for each reply (default: 2s)",
     Into<&ClientOptions::command_timeout, 1, kHour>},
    {{"clusterNodeTimeout"},
     "TIME",
     "The cluster-node-timeout of a cluster whose servers do not allow CONFIG GET",
     Into<&ClientOptions::cluster_node_timeout, 0, 600'000>},
    {{"driftFactor"},
     "NUMBER",
     "Fraction by which a server's clock may run faster than the client's (default: 0.01)",
     Into<&ClientOptions::drift_factor>},
    {{"tolerateForgetful"},
     "N",
     "How many servers may silently lose their locks within one TTL without causing two holders. "
     "With a higher value, more servers must grant each lock (default: 0)",
     Into<&ClientOptions::tolerate_forgetful, 0, 14>},
    {{"fencing"},
     "",
     "Whether locks get fencing tokens (default: true)",
     Into<&ClientOptions::fencing>},
    {{"trustPersistence"},
     "",
     "Whether a server that writes every change to disk before it replies may grant locks "
     "immediately after a restart. If such a server starts from older files, such as a backup, two "
     "clients can hold a lock. Set this for all clients (default: false)",
     Into<&ClientOptions::trust_persistence>},
    {setting::kTrustFailover, "",
     "Whether your service stops the old master before it promotes a replica, and loses no write. "
     "The quarantine after a failover then lasts only 2s. If a failover does lose a lock, two "
     "clients can hold it. Set this for all clients (default: false)",
     Using<ReadTrustFailover>, Setting::kSingle, Setting::kAllFiles},
    {{"busyPoll", "", "HOLDFAST_BUSY_POLL"},
     "",
     "Whether a busy client of nearby servers polls briefly for replies, which trades CPU time for "
     "latency (default: true)",
     Using<ReadBusyPoll>},
};

// Unlike a file, a flag or a variable needs a unit even for 0.
absl::Status CheckTimeText(const char* source, const std::string& text, const Row& row) {
  const auto time = core::ParseDuration(text);
  if (!time.ok()) {
    // The parser's error quotes the text, which may be a misplaced URL.
    const bool plain = text.find_first_of(":@=") == text.npos;
    return ConfigError(source, plain ? MessageOf(time.status()) : "is not a duration, such as 30s");
  }
  if (time->count() >= row.low && time->count() <= row.high) return absl::OkStatus();
  return ConfigError(source, "must be " + TimeBounds(row));
}

}  // namespace

std::span<const Setting> AllSettings() { return kSettingsTable; }

Table SettingRows(ClientOptions& options, Setting::Files files) {
  Table rows;
  for (const Setting& setting : kSettingsTable) {
    if (setting.parser == nullptr || *setting.names.key == '\0') continue;
    if (files == Setting::kAllFiles && setting.files != Setting::kAllFiles) continue;
    rows.push_back(setting.parser(options));
    rows.back().key = setting.names.key;
  }
  return rows;
}

absl::Status ParseSetting(const Setting& setting, const char* source, const std::string& text,
                          ClientOptions& options) {
  if (setting.parser == nullptr) return absl::OkStatus();
  const Row row = setting.parser(options);
  if (std::holds_alternative<std::chrono::milliseconds*>(row.to)) {
    RETURN_IF_ERROR(CheckTimeText(source, text, row));
  }
  ConfigReader reader(source, false);
  reader.Put({.kind = ConfigValue::kText, .text = text}, row);
  return reader.status();
}

bool HaveSameSettings(const ClientOptions& one, const ClientOptions& other) {
  return SettingValuesOf(one) == SettingValuesOf(other);
}

bool WouldChange(const Setting& setting, const std::string& text, const ClientOptions& options) {
  ClientOptions changed = options;
  return !ParseSetting(setting, "", text, changed).ok() || !HaveSameSettings(changed, options);
}

}  // namespace holdfast::config
