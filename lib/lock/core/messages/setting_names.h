// The names by which messages refer to settings. A setting has one name for each SettingStyle, so
// that the advice fits the way in which the user has configured the client.
#ifndef HOLDFAST_LOCK_CORE_MESSAGES_SETTING_NAMES_H_
#define HOLDFAST_LOCK_CORE_MESSAGES_SETTING_NAMES_H_

#include <string>

#include "holdfast/options.h"

namespace holdfast::core {

// How messages spell one setting, in each of the ways to configure a client.
struct SettingName {
  // Returns the setting's name as a user of this `style` knows it.
  std::string ForStyle(SettingStyle style) const {
    if (style == SettingStyle::kFlags) return flag;
    return style == SettingStyle::kMembers ? member : key;
  }

  const char* member;  // The name in the C++ options.
  const char* key;     // The name in a configuration file or object.
  const char* flag;    // The name on the command line.
};

// How messages spell an option of a single call. Python and C spell these as C++ does.
struct CallOptionName {
  std::string ForStyle(SettingStyle style) const {
    if (style == SettingStyle::kFlags) return flag;
    return style == SettingStyle::kCamelCase ? in_camel_case : member;
  }

  const char* member;
  const char* in_camel_case;
  const char* flag;
};

inline constexpr CallOptionName kTtlOption = {"ttl", "ttl", "--ttl"};
inline constexpr CallOptionName kKeepForOption = {"keep_for", "keepFor", "--keep-for"};
inline constexpr CallOptionName kMaxHoldOption = {"max_hold", "maxHold", "--max-hold"};
inline constexpr CallOptionName kMaxHoldersOption = {"max_holders", "maxHolders", "--max-holders"};

inline constexpr SettingName kNodesSetting = {"`nodes`", "`nodes` or HOLDFAST_NODES",
                                              "--nodes or HOLDFAST_NODES"};
inline constexpr SettingName kClusterSetting = {"`clusters`", "`cluster` or HOLDFAST_CLUSTER",
                                                "--cluster or HOLDFAST_CLUSTER"};
inline constexpr SettingName kMaxTtlSetting = {"`max_ttl`", "`maxTtl`", "--max-ttl"};
inline constexpr SettingName kMinTtlSetting = {"`min_ttl`", "`minTtl`", "`minTtl`"};
inline constexpr SettingName kMembershipSetting = {"`membership`", "`membership`", "--membership"};
inline constexpr SettingName kPasswordFileSetting = {
    "`credentials`", "`passwordFile` in the configuration", "--password-file"};
inline constexpr SettingName kAutoExtendSetting = {"`auto_extend`", "automatic extension",
                                                   "automatic extension"};
inline constexpr SettingName kNewInstallationSetting = {
    "`new_installation`", "`newInstallation: true`", "--new-installation"};
inline constexpr SettingName kTrustFailoverSetting = {
    "`trust_failover`", "`trustFailover: true` or HOLDFAST_TRUST_FAILOVER=true",
    "HOLDFAST_TRUST_FAILOVER=true"};
inline constexpr SettingName kCaFileSetting = {"`tls.ca_file`", "`tls.caFile` in the configuration",
                                               "tls.caFile in the file of --config"};
inline constexpr SettingName kTlsServerNameSetting = {"`tls.server_name`",
                                                      "`tls.serverName` in the configuration",
                                                      "tls.serverName in the file of --config"};
inline constexpr SettingName kClientCertificateSetting = {
    "`tls.certificate_file` and `tls.key_file`",
    "`tls.certFile` and `tls.keyFile` in the configuration",
    "tls.certFile and tls.keyFile in the file of --config"};
inline constexpr SettingName kSkipVerificationSetting = {
    "`tls.unsafe_skip_verification`",
    "`tls.unsafeSkipVerification` (or, with the URL in HOLDFAST_NODES, "
    "HOLDFAST_UNSAFE_SKIP_TLS_VERIFICATION=true)",
    "--unsafe-skip-tls-verification or HOLDFAST_UNSAFE_SKIP_TLS_VERIFICATION=true"};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_MESSAGES_SETTING_NAMES_H_
