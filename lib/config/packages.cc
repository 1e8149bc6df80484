#include "config/packages.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "base/text.h"
#include "config/config.h"
#include "config/exclude.h"
#include "config/guessed_variables.h"
#include "config/hidden_file.h"
#include "config/passwords.h"
#include "config/settings.h"
#include "config/sources.h"
#include "lock/core/connections/server_info.h"
#include "lock/core/limits.h"

namespace holdfast::config {
namespace {

// Whether `source` would be the password of a server that now has none, or another default.
bool WouldChangePassword(const PasswordSource& source, const ClientOptions& locks) {
  const PasswordTable present = PasswordTableOf(locks.credentials);
  PasswordTable changed = present;
  changed.fallback = source;
  return std::ranges::any_of(LockLoginsOf(locks), [&](const Endpoint& server) {
    return changed.SourceOf(server) != present.SourceOf(server);
  });
}

// Returns what a configuration says about locks, besides the servers and their password.
auto LockValuesOf(const Config& config) {
  const AcquireOptions& lock = config.lock;
  const TlsOptions& tls = config.locks.tls;
  return std::tuple_cat(
      SettingValuesOf(config.locks),
      std::make_tuple(lock.ttl, lock.wait, lock.retry_delay, lock.retry_jitter, lock.max_hold,
                      config.lifts_lock_max_hold, lock.max_attempts, lock.fair, lock.gives_way),
      std::make_tuple(tls.ca_file, tls.ca, tls.certificate_file, tls.certificate, tls.key_file,
                      tls.key, tls.server_name));
}

using LockValues = decltype(LockValuesOf(Config()));

// Whether the file has a value that is neither the default nor that of the client.
template <std::size_t... Index>
bool AddsValue(const LockValues& file, const LockValues& defaults, const LockValues& client,
               std::index_sequence<Index...> /*all*/) {
  const auto is_new = [](const auto& value, const auto& by_default, const auto& present) {
    return value != by_default && value != present;
  };
  return (is_new(std::get<Index>(file), std::get<Index>(defaults), std::get<Index>(client)) || ...);
}

// Finds the variables that would have changed a client which has a configuration of its own.
class IgnoredVariables {
 public:
  IgnoredVariables(const Config& config, bool has_password_function)
      : config_(config), has_password_function_(has_password_function) {
    variables_.AddProcessVariables();
  }

  std::vector<std::string> Find() const {
    std::vector<std::string> ignored;
    for (const Setting& setting : AllSettings()) {
      const char* const variable = setting.names.variable;
      if (variables_.Has(variable) && WouldMatter(setting)) ignored.emplace_back(variable);
    }
    return ignored;
  }

 private:
  bool WouldMatter(const Setting& setting) const {
    const std::string variable = setting.names.variable;
    const std::string text = variables_.Text(variable);
    if (variable == setting::kConfig.variable) return FileWouldMatter();
    if (variable == setting::kConfigFormat.variable) return !ReadFormatName("", text).ok();
    if (variable == setting::kPasswordFile.variable) {
      return PasswordWouldMatter(Anchored({.file = text}, ""));
    }
    if (variable == setting::kPasswordCommand.variable) {
      return PasswordWouldMatter(Anchored({.command = text}, ""));
    }
    if (variable == setting::kCache.variable) return false;  // It has a notice of its own.
    if (variable == setting::kAcknowledgedWarnings.variable) return false;  // It applies.
    if (variable == setting::kMinTtl.variable) return false;                // It applies.
    if (variable == setting::kSkipVerification.variable && !core::LocksUseTls(config_.locks)) {
      return false;
    }
    if (setting.parser == nullptr) return ServersWouldMatter();
    return WouldChange(setting, text, config_.locks);
  }

  bool PasswordWouldMatter(const PasswordSource& source) const {
    return !source.empty() && !has_password_function_ && WouldChangePassword(source, config_.locks);
  }

  bool ServersWouldMatter() const {
    const auto servers = ServersNamedBy(variables_);
    return !servers.ok() || !HaveSameServers(*servers, config_.locks);
  }

  // A file matters unless each of its parts is absent, or is as in the client.
  bool FileWouldMatter() const {
    const auto format = ReadFormatName("", variables_.Text(setting::kConfigFormat));
    if (!format.ok()) return true;
    const Overrides overrides = {.trusts_failover = config_.locks.trust_failover,
                                 .consumer = Consumer::kPackages};
    const auto file = LoadConfigFile(variables_.Text(setting::kConfig), *format, overrides);
    if (!file.ok()) return true;
    const ClientOptions& locks = file->config.locks;
    const Config defaults = {.locks = {.trust_failover = overrides.trusts_failover}};
    return (file->names_servers() && !HaveSameServers(locks, config_.locks)) ||
           AddsValue(LockValuesOf(file->config), LockValuesOf(defaults), LockValuesOf(config_),
                     std::make_index_sequence<std::tuple_size_v<LockValues>>()) ||
           PasswordWouldMatter(PasswordTableOf(locks.credentials).fallback);
  }

  const Config& config_;
  const bool has_password_function_;
  Sources variables_;
};

std::string NoticeOfIgnored(const std::vector<std::string>& variables) {
  return absl::StrCat(
      core::Joined(variables), variables.size() == 1 ? " is" : " are",
      " ignored, because this client was opened with a URL, a configuration or a file. For "
      "variables to apply, open it without that argument, so that HOLDFAST_NODES gives the URL. Or "
      "move the settings into the argument");
}

// An unknown name gives only a warning here, so that a setup that works with 2.0.0 still starts.
void AddAcknowledgedWarnings(Config& config) {
  const char* const variable = setting::kAcknowledgedWarnings.variable;
  const std::string text = GetVariable(variable);
  for (const absl::string_view piece : absl::StrSplit(text, ',', absl::SkipWhitespace())) {
    const std::string name(absl::StripAsciiWhitespace(piece));
    const absl::Status known = core::CheckWarningNames({&name, 1});
    if (known.ok()) {
      config.locks.acknowledged_warnings.push_back(name);
    } else {
      config.notices.push_back(absl::StrCat(variable, ": ", known.message()));
    }
  }
}

// Returns the file of HOLDFAST_CONFIG, unless the argument is that file.
std::optional<HiddenFile> FileHiddenBy(const PackageArguments& arguments, ConfigFormat format) {
  const std::string path = GetVariable(setting::kConfig.variable);
  if (path.empty() || (arguments.path != nullptr && path == arguments.path)) return std::nullopt;
  return LoadHiddenFile(path, format);
}

absl::StatusOr<Config> ReadArgument(const PackageArguments& arguments) {
  // Unlike the others, the variables for failovers apply in any case. One client that does not
  // trust failovers would bring the full pause back for all.
  ASSIGN_OR_RETURN(const ClientOptions by_variables, ReadFailoverVariables());
  const bool trusts_failover = by_variables.trust_failover;
  const char* const of_format = setting::kConfigFormat.variable;
  ConfigFormat format =
      ReadFormatName(of_format, GetVariable(of_format)).value_or(ConfigFormat::kAuto);
  const std::optional<HiddenFile> hidden = FileHiddenBy(arguments, format);
  // LoopBack's format accepts ioredis's options too, but gives their locks other keys. A real
  // LoopBack file is recognized without the variable.
  if (format == ConfigFormat::kLoopBack) format = ConfigFormat::kAuto;
  ASSIGN_OR_RETURN(Config config,
                   arguments.path != nullptr
                       ? ReadConfigFileInCode(arguments.path, trusts_failover, format)
                       : ParseConfigInCode(arguments.text, trusts_failover, format));
  if (hidden) {
    Sources variables;
    variables.AddProcessVariables();
    RETURN_IF_ERROR(CheckHiddenFile(*hidden, variables, config.locks, Consumer::kPackages));
  }
  AddAcknowledgedWarnings(config);
  if (by_variables.min_ttl > config.locks.min_ttl) {
    config.locks.min_ttl = by_variables.min_ttl;
    const absl::Status fits = core::CheckMinTtl(config.locks, SettingStyle::kKeys);
    if (!fits.ok()) return ConfigError(setting::kMinTtl.variable, MessageOf(fits));
  }
  const std::vector<std::string> ignored =
      IgnoredVariables(config, arguments.has_password_function).Find();
  if (!ignored.empty()) config.notices.push_back(NoticeOfIgnored(ignored));
  return config;
}

// Whether the variables are valid, but name no servers.
bool VariablesLackServers() {
  Sources variables;
  variables.AddProcessVariables();
  const auto merged = MergeSources(variables, Consumer::kPackages);
  return merged.ok() && core::CountListedVoters(merged->config.locks) == 0;
}

absl::StatusOr<Config> ReadVariables(const std::optional<Overlay>& overlay) {
  Sources variables;
  variables.AddProcessVariables();
  if (overlay) variables.Set(setting::kAcknowledgedWarnings.variable, {});
  ASSIGN_OR_RETURN(MergedConfig merged, MergeSources(variables, Consumer::kPackages));
  Config& config = merged.config;
  if (overlay) {
    ASSIGN_OR_RETURN(config, ApplyOverlay(*overlay, std::move(config)));
    AddAcknowledgedWarnings(config);
  } else {
    NoticeUnknownExclusions(config);
  }
  if (core::CountListedVoters(config.locks) == 0) {
    return NoServersError("Or pass a URL or a configuration when you open the client");
  }
  const bool has_other_servers =
      variables.Has(setting::kNodes.variable) || merged.has_servers_of_file;
  for (const char* const variable : {setting::kCluster.variable, setting::kSentinel.variable}) {
    if (!variables.Has(variable) || !has_other_servers) continue;
    config.notices.push_back(absl::StrCat(
        variable, " has no effect, because HOLDFAST_NODES or the file's `nodes` name the servers"));
  }
  return std::move(config);
}

// The first client of a process whose runtime has other variables gets a notice.
void NoticeOtherVariables(const Variables& of_runtime, const char* runtime_name, Config& config) {
  static constinit std::atomic<bool> was_noticed = false;
  const Variables of_process = OwnVariablesOfProcess();
  std::set<std::string> names;
  for (const auto& [name, value] : of_runtime) {
    if (!of_process.contains(name) || of_process.at(name) != value) names.insert(name);
  }
  for (const auto& [name, value] : of_process) {
    if (!of_runtime.contains(name)) names.insert(name);
  }
  if (names.empty() || was_noticed.exchange(true)) return;
  config.notices.push_back(absl::StrCat(
      runtime_name, " is only a copy of the environment here, and its changes to ",
      core::Printable(absl::StrJoin(names, ", ")),
      " do not apply. Set variables before the process starts, or pass the settings when you "
      "open the client"));
}

}  // namespace

absl::StatusOr<Config> ReadPackageConfig(const PackageArguments& arguments) {
  std::optional<Overlay> overlay;
  if (arguments.text != nullptr && arguments.path == nullptr) {
    overlay = ParseOverlay(arguments.text);
  }
  const bool has_argument = arguments.text != nullptr || arguments.path != nullptr;
  const bool reads_variables = !has_argument || overlay;
  // The runtime's variables could move the locks of a program that works with the others.
  std::optional<ScopedVariables> replaced;
  if (arguments.runtime_variables && reads_variables && VariablesLackServers()) {
    replaced.emplace(*arguments.runtime_variables);
  }
  ASSIGN_OR_RETURN(Config config,
                   reads_variables ? ReadVariables(overlay) : ReadArgument(arguments));
  if (arguments.runtime_variables && !replaced) {
    NoticeOtherVariables(*arguments.runtime_variables, arguments.name_of_runtime_variables, config);
  }
  if (!GetVariable(setting::kCache.variable).empty()) {
    config.notices.emplace_back("HOLDFAST_CACHE has no effect: only the C++ library has a cache");
  }
  RETURN_IF_ERROR(CheckGuessedVariables(config.locks, Consumer::kPackages, config.notices));
  RETURN_IF_ERROR(CheckGuessedVariables(config.lock, Consumer::kPackages, config.notices));
  return config;
}

}  // namespace holdfast::config
