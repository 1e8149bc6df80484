// The table of the client's settings. Flags, variables, the keys of Holdfast's own files, --help,
// the completions, the man page and docs/reference all come from it.
#ifndef HOLDFAST_CONFIG_SETTINGS_H_
#define HOLDFAST_CONFIG_SETTINGS_H_

#include <set>
#include <span>
#include <string>
#include <tuple>
#include <vector>

#include "absl/status/status.h"
#include "config/exclude.h"
#include "config/reader.h"
#include "holdfast/options.h"

namespace holdfast::config {

// The names of a setting. A source that cannot give the setting has an empty name.
struct SettingNames {
  const char* key = "";
  const char* flag = "";
  const char* variable = "";
};

// The settings that code outside the table refers to.
namespace setting {
inline constexpr SettingNames kConfig = {"", "--config", "HOLDFAST_CONFIG"};
inline constexpr SettingNames kConfigFormat = {"", "--config-format", "HOLDFAST_CONFIG_FORMAT"};
inline constexpr SettingNames kNodes = {"nodes", "--nodes", "HOLDFAST_NODES"};
inline constexpr SettingNames kCluster = {"cluster", "--cluster", "HOLDFAST_CLUSTER"};
inline constexpr SettingNames kSentinel = {"sentinel", "--sentinel", "HOLDFAST_SENTINEL"};
inline constexpr SettingNames kSentinelMaster = {"", "--sentinel-master",
                                                 "HOLDFAST_SENTINEL_MASTER"};
inline constexpr SettingNames kCache = {"cache", "", "HOLDFAST_CACHE"};
inline constexpr SettingNames kSeats = {"seats", "--seats"};
inline constexpr SettingNames kGroups = {"groups", "--groups"};
inline constexpr SettingNames kExclude = {"exclude", "--exclude", "HOLDFAST_EXCLUDE"};
inline constexpr SettingNames kPasswordFile = {"passwordFile", "--password-file",
                                               "HOLDFAST_PASSWORD_FILE"};
inline constexpr SettingNames kPasswordCommand = {"passwordCommand", "--password-command",
                                                  "HOLDFAST_PASSWORD_COMMAND"};
inline constexpr SettingNames kSkipVerification = {"", "--unsafe-skip-tls-verification",
                                                   "HOLDFAST_UNSAFE_SKIP_TLS_VERIFICATION"};
inline constexpr SettingNames kMaxTtl = {"maxTtl", "--max-ttl", "HOLDFAST_MAX_TTL"};
inline constexpr SettingNames kMinTtl = {"minTtl", "", "HOLDFAST_MIN_TTL"};
inline constexpr SettingNames kNewInstallation = {"newInstallation", "--new-installation"};
inline constexpr SettingNames kTrustFailover = {"trustFailover", "", "HOLDFAST_TRUST_FAILOVER"};
inline constexpr SettingNames kAcknowledgedWarnings = {"acknowledgedWarnings", "",
                                                       "HOLDFAST_ACKNOWLEDGED_WARNINGS"};
inline constexpr SettingNames kKeyPrefix = {"keyPrefix", "--key-prefix"};
inline constexpr SettingNames kOwner = {"owner", "--owner"};
}  // namespace setting

struct Setting {
  enum Form {
    kSingle,  // An empty flag counts as not given.
    kMayBeEmpty,
    kRepeatable,
  };

  // The files that may have the key.
  enum Files {
    kOwnFiles,
    kAllFiles,  // Holdfast's messages advise the setting, and no other tool has such a key.
  };

  SettingNames names;
  // The placeholder in --help, with the choices, if any: "WHEN:always|never". Empty for a Boolean.
  const char* value;
  const char* help;
  // Returns where the value goes, and its bounds. Null for the settings that choose the file, the
  // servers and their password, which depend on each other (sources.cc and own_format.cc).
  Row (*parser)(ClientOptions& options) = nullptr;
  Form form = kSingle;
  Files files = kOwnFiles;
};

std::span<const Setting> AllSettings();

// Returns the rows that read these settings from Holdfast's own file, or from that of any tool.
Table SettingRows(ClientOptions& options, Setting::Files files = Setting::kOwnFiles);

// Applies the text of a flag or a variable. Errors begin with `source`, its name.
absl::Status ParseSetting(const Setting& setting, const char* source, const std::string& text,
                          ClientOptions& options);

// Returns what the settings' parsers set, as a tuple.
inline auto SettingValuesOf(const ClientOptions& options) {
  const std::vector<std::string>& warnings = options.acknowledged_warnings;
  return std::make_tuple(options.seats, options.groups, options.tls.unsafe_skip_verification,
                         options.max_ttl, options.min_ttl, options.membership,
                         options.pause_for_pollers, options.new_installation, options.key_prefix,
                         options.owner, options.label, std::set(warnings.begin(), warnings.end()),
                         options.client_name, options.connect_timeout, options.command_timeout,
                         options.cluster_node_timeout, options.drift_factor,
                         options.tolerate_forgetful, options.fencing, options.trust_persistence,
                         options.trust_failover, options.busy_poll, ExcludedBy(options));
}

// Whether both have the same value for each setting that has a parser.
bool HaveSameSettings(const ClientOptions& one, const ClientOptions& other);

// Whether applying `text` would change `options`. An invalid text counts as a change.
bool WouldChange(const Setting& setting, const std::string& text, const ClientOptions& options);

}  // namespace holdfast::config

#endif  // HOLDFAST_CONFIG_SETTINGS_H_
