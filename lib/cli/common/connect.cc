#include "cli/common/connect.h"

#include <unistd.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/remedies.h"
#include "base/status.h"
#include "cli/common/exit_codes.h"
#include "cli/common/logins.h"
#include "cli/common/report.h"
#include "config/guessed_variables.h"
#include "config/hidden_file.h"
#include "config/passwords.h"
#include "config/sources.h"
#include "holdfast/observer.h"
#include "net/system.h"

namespace holdfast::cli {
namespace {

// Returns "alice report.sh", for example: whom to ask about a lock that does not end.
std::string LabelFor(const std::string& job) {
  std::string user = config::GetVariable("LOGNAME");
  if (user.empty()) user = config::GetVariable("USER");
  const std::string program = job.substr(job.rfind('/') + 1);  // All of it if there is no slash.
  return Printable(absl::StrJoin({user, program}, user.empty() || program.empty() ? "" : " "))
      .substr(0, 100);
}

void Warn(const CommonOptions& options, const std::string& text) {
  if (!options.has_warned) PrintStderr("warning: " + text);
}

void WarnOfEach(const CommonOptions& options, const std::vector<std::string>& texts) {
  for (const std::string& text : texts) Warn(options, text);
}

absl::Status WithExitCodeOfSource(const absl::Status& status) {
  return config::IsFlagError(status) ? status : WithExitCode(status, kExitConfig);
}

// Returns the user's file and the machine's file, if they exist.
std::vector<std::string> DefaultFiles() {
  const std::string home = config::GetVariable("HOME");
  std::string folder = config::GetVariable("XDG_CONFIG_HOME");
  if (folder.empty() && !home.empty()) folder = home + "/.config";
  std::vector<std::string> files;
  if (folder.starts_with('/')) files.push_back(folder + "/holdfast.yaml");
  files.emplace_back("/etc/holdfast.yaml");
  std::erase_if(files, [](const std::string& file) { return access(file.c_str(), F_OK) != 0; });
  return files;
}

// A file with an error counts, so that the error is reported.
bool MayNameServers(const std::string& path) {
  const auto file = config::LoadConfigFile(path, ConfigFormat::kAuto, config::Overrides::All());
  return !file.ok() || file->names_servers() || file->has_default_server;
}

// Whether HOLDFAST_CONFIG is the scheduler's own relative path, which a job has inherited, but
// which leads nowhere from the job's directory.
bool IsRelativeToScheduler(const std::string& path, const std::string& of_scheduler) {
  const std::string file = path.substr(0, path.rfind('#'));
  return of_scheduler.ends_with("/" + path) && access(file.c_str(), F_OK) != 0;
}

// Returns the flags and the variables. A default file, or else that of the scheduler which has
// started this process, counts as the value of HOLDFAST_CONFIG.
config::Sources SourcesWithFile(const CommonOptions& options) {
  config::Sources sources = options.flags;
  sources.AddProcessVariables();
  const char* const variable = setting::kConfig.variable;
  const std::string path = sources.Text(setting::kConfig);
  // HOLDFAST_CONFIG_FORMAT describes the file of HOLDFAST_CONFIG, not another one in --config.
  if (sources.Has(variable) && sources.Text(variable) != path) {
    sources.Set(setting::kConfigFormat.variable, {});
  }
  const std::string of_scheduler = config::GetVariable(kSchedulerConfigVariable);
  if (IsRelativeToScheduler(sources.Text(variable), of_scheduler)) {
    sources.Set(variable, {of_scheduler});
  }
  // A default file for some nodes must not change how others are reached.
  if (!path.empty() || sources.NameServers()) return sources;
  const std::vector<std::string> files = DefaultFiles();
  if (!of_scheduler.empty() && std::ranges::none_of(files, MayNameServers)) {
    sources.Set(variable, {of_scheduler});
  } else if (!files.empty()) {
    sources.Set(variable, {files.front()});
  }
  return sources;
}

config::Sources SourcesOf(const CommonOptions& options) {
  config::Sources sources = SourcesWithFile(options);
  const std::string path = sources.Text(setting::kConfig);
  sources.has_file_of_scheduler =
      !path.empty() && net::AbsolutePath(path) == config::GetVariable(kSchedulerConfigVariable);
  sources.has_private_servers = options.private_servers;
  return sources;
}

// Says where the path of a configuration file that cannot be used comes from. That may be the
// scheduler, whose file another user's job may well be unable to read.
absl::Status WithRemedyForFile(const absl::Status& status, const config::Sources& sources) {
  if (config::IsFlagError(status)) return status;
  const std::string of_scheduler = config::GetVariable(kSchedulerConfigVariable);
  if (!of_scheduler.empty() && sources.Text(setting::kConfig) == of_scheduler) {
    return core::WithRemedies(
        status, {"This is the scheduler's configuration, which applies because the job names no "
                 "servers: give the job its own with --config or HOLDFAST_CONFIG"});
  }
  if (!absl::IsNotFound(status)) return status;
  return core::WithRemedies(status, {"Check the path in --config or HOLDFAST_CONFIG"});
}

// The files that would apply if no flag, variable or other file took their place.
struct HiddenFiles {
  std::optional<config::HiddenFile> of_variable = {};
  std::vector<config::HiddenFile> by_default = {};  // In the order of DefaultFiles().
};

HiddenFiles LoadHiddenFiles(const config::Sources& sources, const config::MergedConfig& merged) {
  const std::string used = sources.Text(setting::kConfig);
  const std::string of_variable = config::GetVariable(setting::kConfig.variable);
  HiddenFiles hidden;
  if (!of_variable.empty() && of_variable != used) {
    const char* const variable = setting::kConfigFormat.variable;
    const auto format = config::ReadFormatName(variable, config::GetVariable(variable));
    hidden.of_variable = config::LoadHiddenFile(of_variable, format.value_or(ConfigFormat::kAuto));
  }
  const config::Overrides overrides = config::Overrides::All(merged.config.locks.max_ttl);
  for (const std::string& path : DefaultFiles()) {
    if (path == used) continue;
    // A named format describes the file in use, or else the first default file.
    const bool has_named_format = used.empty() && hidden.by_default.empty();
    const ConfigFormat format = has_named_format ? merged.file.format : ConfigFormat::kAuto;
    hidden.by_default.push_back(config::LoadHiddenFile(path, format, overrides));
  }
  return hidden;
}

// Returns the file whose section `program` applies. That of a default file applies to any servers.
Config FileOfProgramSection(const CommonOptions& options, const config::Sources& sources,
                            const config::MergedConfig& merged, const HiddenFiles& hidden) {
  if (!sources.Text(setting::kConfig).empty() || hidden.by_default.empty()) return merged.config;
  const absl::StatusOr<config::FileConfig>& file = hidden.by_default.front().contents;
  if (file.ok()) return file->config;
  Warn(options, Printable(std::string(file.status().message())));
  return merged.config;
}

JobDefaults JobDefaultsOf(const Config& file, const ClientOptions& client) {
  return {.max_ttl = client.max_ttl,
          .min_ttl = client.min_ttl,
          .ttl = std::min(file.program.ttl, client.max_ttl),
          .unknown = file.program_unknown,
          .missed = file.program_missed};
}

// A file that names no server must not move the locks to localhost if a default file names servers.
// The files cannot be merged, because each has its own key prefix and login.
absl::Status CheckServersAreNamed(const config::Sources& sources,
                                  const config::MergedConfig& merged) {
  if (sources.NameServers() || merged.file.names_servers()) return absl::OkStatus();
  const std::string path = sources.Text(setting::kConfig);
  for (const std::string& other : DefaultFiles()) {
    if (other == path) continue;
    const auto hidden =
        config::LoadConfigFile(other, ConfigFormat::kAuto, config::Overrides::All());
    if (!hidden.ok() || !hidden->names_servers()) continue;
    return config::ConfigError(
        path, absl::StrCat("no servers given: this file names no server, and hides ", other,
                           ", which does. Name the servers in this file, or use --config ", other));
  }
  if (merged.file.has_default_server) return absl::OkStatus();
  return config::NoServersError("For --nodes, --config and --cluster, see `holdfast help servers`");
}

void WarnOfIgnoredFlags(const CommonOptions& options, const config::Sources& sources,
                        const config::MergedConfig& merged) {
  const ClientOptions& client = merged.config.locks;
  const bool by_variable = !merged.has_servers_of_file && !sources.FlagsNameServers();
  if (by_variable && sources.Has(setting::kConfig.flag) && merged.file.names_servers() &&
      !config::HaveSameServers(merged.file.config.locks, client)) {
    Warn(options, absl::StrCat(sources.VariableOfServers(), " overrides the servers of ",
                               Printable(sources.Text(setting::kConfig))));
  }
  for (const char* const flag : {setting::kPasswordFile.flag, setting::kPasswordCommand.flag}) {
    if (!sources.Has(flag) || UsesDefaultPassword(client)) continue;
    Warn(options,
         absl::StrCat(flag, " has no effect: it is for servers without a password of their own"));
  }
}

// Refuses a variable or a hidden file that is meant to put the locks elsewhere, and a variable that
// cannot turn TLS on. Adds the warnings about other variables.
absl::Status CheckIgnoredSources(const HiddenFiles& hidden, const config::Sources& sources,
                                 const ClientOptions& client, std::vector<std::string>& warnings) {
  constexpr config::Consumer kProgram = config::Consumer::kProgram;
  if (hidden.of_variable) {
    RETURN_IF_ERROR(config::CheckHiddenFile(*hidden.of_variable, sources, client, kProgram));
  }
  for (const config::HiddenFile& file : hidden.by_default) {
    RETURN_IF_ERROR(config::CheckHiddenFile(file, sources, client, kProgram));
  }
  return config::CheckGuessedVariables(client, kProgram, warnings);
}

// Returns the file whose logins the client must follow, if any.
std::optional<LoginFile> LoginFileOf(const config::Sources& sources,
                                     const config::MergedConfig& merged) {
  if (!merged.has_servers_of_file) return std::nullopt;
  LoginFile file = {net::AbsolutePath(sources.Text(setting::kConfig)), merged.file.format,
                    merged.config.locks.max_ttl};
  if (!sources.Text(setting::kPasswordFile).empty() ||
      !sources.Text(setting::kPasswordCommand).empty()) {
    file.fallback = config::PasswordTableOf(merged.config.locks.credentials).fallback;
  }
  return file;
}

void DescribeCaller(const CommonOptions& options, ClientOptions& client) {
  client.setting_style = SettingStyle::kFlags;
  client.observer = SilentObserver();  // Each command prints its own messages.
  client.prefix_check.setting = setting::kKeyPrefix.flag;
  client.prefix_check.records = options.takes_locks;
  if (client.owner.empty() && client.label.empty()) client.label = LabelFor(options.job);
  if (client.owner.empty() && options.process != 0) {
    client.owner = absl::StrCat(net::HostName(), ":", options.process, " ", client.label);
  }
}

}  // namespace

// The settings were checked before, so the error is about what they refer to, such as certificates.
absl::Status BlameConfiguration(const absl::Status& status, const CommonOptions& options) {
  if (!absl::IsInvalidArgument(status)) return status;
  return WithExitCodeOfSource(config::BlameSources(status, SourcesOf(options)));
}

std::string SkippedDefaultFile(const CommonOptions& options) {
  const std::vector<std::string> files = DefaultFiles();
  return files.empty() || !SourcesOf(options).Text(setting::kConfig).empty() ? "" : files.front();
}

std::string FileThatNamesServers(const CommonOptions& options) {
  const config::Sources sources = SourcesOf(options);
  const std::string path = sources.Text(setting::kConfig);
  if (path.empty()) return "";
  const auto merged = config::MergeSources(sources, config::Consumer::kProgram);
  if (!merged.ok()) return "";
  const ClientOptions& client = merged->config.locks;
  const auto file =
      config::LoadConfigFile(path, ConfigFormat::kAuto, config::Overrides::All(client.max_ttl));
  return file.ok() && config::HaveSameServers(file->config.locks, client) ? net::AbsolutePath(path)
                                                                          : "";
}

std::string WhoAsks(const CommonOptions& options) {
  if (options.flags.Has(setting::kOwner.flag)) return options.flags.Text(setting::kOwner);
  const std::string user = LabelFor("");
  return absl::StrCat(user, user.empty() ? "" : "@", net::HostName());
}

absl::StatusOr<Settings> ReadSettings(const CommonOptions& options) {
  const config::Sources sources = SourcesOf(options);
  auto merged = config::MergeSources(sources, config::Consumer::kProgram);
  if (!merged.ok()) return WithExitCodeOfSource(WithRemedyForFile(merged.status(), sources));
  WarnOfEach(options, merged->config.notices);
  ClientOptions& client = merged->config.locks;
  if (options.private_servers) client.credentials = nullptr;
  if (!options.takes_locks && !options.uses_filter) client.node_filter = nullptr;
  absl::Status status = CheckServersAreNamed(sources, *merged);
  status.Update(CheckPasswordFiles(client));
  if (!status.ok()) return WithExitCode(status, kExitConfig);
  WarnOfIgnoredFlags(options, sources, *merged);
  const HiddenFiles hidden = LoadHiddenFiles(sources, *merged);
  if (!options.private_servers) {
    std::vector<std::string> warnings;
    status = CheckIgnoredSources(hidden, sources, client, warnings);
    if (!status.ok()) return WithExitCode(status, kExitConfig);
    WarnOfEach(options, warnings);
  }
  DescribeCaller(options, client);
  client.cluster_hints = options.cluster_hints;
  PrefetchPasswords(client);
  FollowLogins(LoginFileOf(sources, *merged), client);
  const Config file = FileOfProgramSection(options, sources, *merged, hidden);
  AcquireOptions lock = file.program;
  if (!file.sets_program_ttl) lock.ttl = std::min(lock.ttl, client.max_ttl);
  return Settings{client, lock, file.sets_program_ttl, JobDefaultsOf(file, client)};
}

absl::Status CheckGuessedTimes(const CommonOptions& options, const AcquireOptions& lock) {
  std::vector<std::string> warnings;
  const absl::Status status =
      config::CheckGuessedVariables(lock, config::Consumer::kProgram, warnings);
  if (!status.ok()) return WithExitCode(status, kExitConfig);
  WarnOfEach(options, warnings);
  return absl::OkStatus();
}

void WarnOfGuessedTimes(const CommonOptions& options, const AcquireOptions& lock) {
  const absl::Status status = CheckGuessedTimes(options, lock);
  if (status.ok()) return;
  Warn(options, "`holdfast run` would refuse to start: " +
                    WithRemedyLines(config::MessageOf(status), core::RemediesOf(status)));
}

JobDefaults ConfiguredJobDefaults(const CommonOptions& options) {
  const config::Sources sources = SourcesOf(options);
  const auto merged = config::MergeSources(sources, config::Consumer::kProgram);
  if (!merged.ok()) return {};
  WarnOfEach(options, merged->config.notices);
  WarnOfIgnoredFlags(options, sources, *merged);
  const HiddenFiles hidden = LoadHiddenFiles(sources, *merged);
  std::vector<std::string> warnings;
  CheckIgnoredSources(hidden, sources, merged->config.locks, warnings).IgnoreError();
  WarnOfEach(options, warnings);
  const Config file = FileOfProgramSection(options, sources, *merged, hidden);
  WarnOfGuessedTimes(options, file.program);
  return JobDefaultsOf(file, merged->config.locks);
}

absl::Status CheckConfigFile(const CommonOptions& options) {
  const config::Sources sources = SourcesOf(options);
  const std::string path = sources.Text(setting::kConfig);
  if (!path.empty()) {
    const char* const of_format = sources.Winner(setting::kConfigFormat);
    ASSIGN_OR_RETURN(const ConfigFormat format,
                     config::ReadFormatName(of_format, sources.Text(of_format)));
    // The scheduler may get these from variables that the check lacks.
    config::Overrides overrides = config::OverridesOf(sources, config::Consumer::kProgram);
    overrides.names_data_server = true;
    overrides.max_ttl = config::Overrides::All().max_ttl;
    ASSIGN_OR_RETURN(const config::FileConfig file,
                     config::LoadConfigFile(path, format, overrides));
    RETURN_IF_ERROR(config::CheckFileGetsTls(file, sources, config::Consumer::kProgram));
  }
  const auto merged = config::MergeSources(sources, config::Consumer::kProgram);
  if (!merged.ok()) return absl::OkStatus();
  std::vector<std::string> unused;
  return CheckIgnoredSources(LoadHiddenFiles(sources, *merged), sources, merged->config.locks,
                             unused);
}

absl::StatusOr<ClientOptions> MakeClientOptions(const CommonOptions& options) {
  ASSIGN_OR_RETURN(auto settings, ReadSettings(options));
  return std::move(settings.client);
}

absl::StatusOr<Client> OpenClient(asio::any_io_executor executor, const CommonOptions& options,
                                  ClientOptions made) {
  auto client = Client::Create(std::move(executor), std::move(made));
  if (!client.ok()) return BlameConfiguration(client.status(), options);
  return client;
}

absl::StatusOr<BlockingClient> OpenBlockingClient(const CommonOptions& options) {
  ASSIGN_OR_RETURN(auto made, MakeClientOptions(options));
  return OpenBlockingClient(options, std::move(made));
}

absl::StatusOr<BlockingClient> OpenBlockingClient(const CommonOptions& options,
                                                  ClientOptions made) {
  auto client = BlockingClient::Create(std::move(made));
  if (!client.ok()) return BlameConfiguration(client.status(), options);
  return client;
}

}  // namespace holdfast::cli
