#include "cli/common/connect.h"

#include <unistd.h>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/common/exit_codes.h"
#include "cli/common/logins.h"
#include "cli/common/report.h"
#include "cli/common/voter_flags.h"
#include "config/environment.h"
#include "config/file.h"
#include "config/format.h"
#include "config/passwords.h"
#include "config/sentinels.h"
#include "holdfast/blocking.h"
#include "holdfast/client.h"
#include "holdfast/config.h"
#include "holdfast/endpoint.h"
#include "holdfast/options.h"
#include "lock/core/limits.h"
#include "net/system.h"

namespace holdfast::cli {
namespace {

constexpr char kFileVariable[] = "HOLDFAST_CONFIG";
constexpr char kFormatVariable[] = "HOLDFAST_CONFIG_FORMAT";
constexpr char kNodesVariable[] = "HOLDFAST_NODES";
constexpr char kClusterVariable[] = "HOLDFAST_CLUSTER";
constexpr char kSentinelVariable[] = "HOLDFAST_SENTINEL";
constexpr char kMasterVariable[] = "HOLDFAST_SENTINEL_MASTER";
constexpr char kPasswordFileVariable[] = "HOLDFAST_PASSWORD_FILE";
constexpr char kPasswordCommandVariable[] = "HOLDFAST_PASSWORD_COMMAND";
constexpr char kCacheVariable[] = "HOLDFAST_CACHE";
constexpr char kMaxTtlVariable[] = "HOLDFAST_MAX_TTL";
constexpr char kMembershipVariable[] = "HOLDFAST_MEMBERSHIP";
constexpr char kPauseVariable[] = "HOLDFAST_PAUSE_FOR_POLLERS";

// Returns "alice report.sh", for example: whom to ask about a lock that does not end.
std::string LabelFor(const std::string& job) {
  std::string user = detail::GetVariable("LOGNAME");
  if (user.empty()) user = detail::GetVariable("USER");
  const std::string program = job.substr(job.rfind('/') + 1);  // All of it if there is no slash.
  return Printable(absl::StrJoin({user, program}, user.empty() || program.empty() ? "" : " "))
      .substr(0, 100);
}

bool FlagsGivePassword(const CommonOptions& options) {
  return !options.password_file.empty() || !options.password_command.empty();
}

// A variable is not read, and may be invalid, if its flag is given. The program has no use for the
// variable of the cache.
bool IsOverruled(const CommonOptions& options, std::string_view variable) {
  if (variable == kCacheVariable) return true;
  const bool of_voters = variable == kNodesVariable || variable == kClusterVariable ||
                         variable == kSentinelVariable || variable == kMasterVariable;
  const bool of_password =
      variable == kPasswordFileVariable || variable == kPasswordCommandVariable;
  return (of_voters && FlagsNameVoters(options)) || (of_password && FlagsGivePassword(options)) ||
         (variable == kMaxTtlVariable && !options.max_ttl.empty()) ||
         (variable == kPauseVariable && !options.pause_for_pollers.empty()) ||
         (variable == kMembershipVariable && !options.membership.empty());
}

// Returns the variable that names voters, or null.
const char* VariableOfVoters() {
  for (const char* const variable : {kNodesVariable, kClusterVariable, kSentinelVariable}) {
    if (!detail::GetVariable(variable).empty()) return variable;
  }
  return nullptr;
}

bool VariablesNameVoters() { return VariableOfVoters() != nullptr; }

// Returns the user's file and the machine's file, if they exist.
std::vector<std::string> DefaultFiles() {
  const std::string home = detail::GetVariable("HOME");
  std::string folder = detail::GetVariable("XDG_CONFIG_HOME");
  if (folder.empty() && !home.empty()) folder = home + "/.config";
  std::vector<std::string> files;
  if (folder.starts_with('/')) files.push_back(folder + "/holdfast.yaml");
  files.emplace_back("/etc/holdfast.yaml");
  std::erase_if(files, [](const std::string& file) { return access(file.c_str(), F_OK) != 0; });
  return files;
}

// Returns the first of these files, or "".
std::string DefaultFile() {
  const std::vector<std::string> files = DefaultFiles();
  return files.empty() ? "" : files.front();
}

std::string FileOf(const CommonOptions& options) {
  if (!options.config.empty()) return options.config;
  const std::string named = detail::GetVariable(kFileVariable);
  if (!named.empty()) return named;
  // A file for some nodes must not change how others are reached.
  return FlagsNameVoters(options) || VariablesNameVoters() ? "" : DefaultFile();
}

// Returns the name of the file's format, or "". If HOLDFAST_CONFIG is set, HOLDFAST_CONFIG_FORMAT
// describes that file, and not another one that --config names.
std::string FormatNameOf(const CommonOptions& options) {
  if (!options.config_format.empty()) return options.config_format;
  const std::string named = detail::GetVariable(kFileVariable);
  return named.empty() || named == FileOf(options) ? detail::GetVariable(kFormatVariable) : "";
}

// Reads a file without the variables, for anything but the keys of its locks.
absl::StatusOr<detail::FileConfig> PeekAtFile(const std::string& path,
                                              const std::string& format_name) {
  const auto format = detail::ReadFormatName(kFormatVariable, format_name);
  if (!format.ok()) return format.status();
  return detail::LoadConfigFile(
      path, *format, {.names_servers = true, .replaces_servers = true, .key_prefix = true});
}

void Warn(const CommonOptions& options, const std::string& text) {
  if (!options.has_warned) PrintStderr("warning: " + text);
}

// Returns the times of `run` and `acquire`. The default file's times apply whichever nodes are
// used.
AcquireOptions TimesOf(const CommonOptions& options, const Config& config) {
  const std::string file = FileOf(options).empty() ? DefaultFile() : "";
  if (file.empty()) return config.program;
  const auto defaults = PeekAtFile(file, FormatNameOf(options));
  if (defaults.ok()) return defaults->config.program;
  Warn(options, Printable(std::string(defaults.status().message())));
  return config.program;
}

// A file that names no server must not move the locks to localhost if a default file names servers.
// The files cannot be merged, because each has its own key prefix and login.
absl::Status CheckDefaultFiles(const CommonOptions& options) {
  if (FlagsNameVoters(options) || VariablesNameVoters()) return absl::OkStatus();
  const std::string path = FileOf(options);
  for (const std::string& other : DefaultFiles()) {
    if (other == path) continue;
    const auto used = PeekAtFile(path, FormatNameOf(options));
    if (!used.ok() || used->names_servers()) break;
    const auto hidden = PeekAtFile(other, "");
    if (!hidden.ok() || !hidden->names_servers()) continue;
    return detail::ConfigError(
        path, absl::StrCat("no nodes given: this file names no server, and hides ", other,
                           ", which does. Name the servers in this file, or use --config ", other));
  }
  return absl::OkStatus();
}

// Without --sentinel, --sentinel-master names the group of HOLDFAST_SENTINEL.
absl::Status CheckLoneMaster(const CommonOptions& options) {
  const std::vector<std::string>& masters = options.sentinel_masters;
  if (masters.empty() || !options.sentinels.empty()) return absl::OkStatus();
  if (masters.size() > 1 || FlagsNameVoters(options) ||
      detail::GetVariable(kSentinelVariable).empty()) {
    return detail::ConfigError("--sentinel-master",
                               "needs --sentinel URL,URL, the Sentinels of the group");
  }
  SentinelGroup unused;
  return detail::ReadSentinelMaster("--sentinel-master", masters.front(), unused);
}

// Reads the file and the variables.
absl::StatusOr<Config> ReadConfigured(const CommonOptions& options) {
  const auto format = detail::ReadFormatName("--config-format", options.config_format);
  if (!format.ok()) return format.status();
  if (absl::Status status = CheckLoneMaster(options); !status.ok()) return status;
  const auto environment = [&options](const char* variable) -> std::string {
    if (std::string_view(variable) == kFileVariable) return FileOf(options);
    if (std::string_view(variable) == kFormatVariable) return FormatNameOf(options);
    if (IsOverruled(options, variable)) return "";
    const bool by_flag =
        std::string_view(variable) == kMasterVariable && !options.sentinel_masters.empty();
    return by_flag ? options.sentinel_masters.front() : detail::GetVariable(variable);
  };
  auto config =
      detail::ReadEnvironment(environment, {.names_servers = FlagsNameVoters(options),
                                            .replaces_servers = FlagsNameVoters(options),
                                            .key_prefix = options.key_prefix.has_value()});
  const absl::Status status = config.ok() ? CheckDefaultFiles(options) : config.status();
  if (!status.ok()) return WithExitCode(status, kExitConfig);
  for (const std::string& notice : config->notices) Warn(options, notice);
  return config;
}

// Warns if an environment variable overrides the nodes of the --config file, because the user may
// have forgotten the variable.
void WarnOfVariable(const CommonOptions& options, const ClientOptions& made) {
  if (options.config.empty() || FlagsNameVoters(options) || !VariablesNameVoters()) return;
  const auto file = PeekAtFile(options.config, FormatNameOf(options));
  if (!file.ok() || !file->names_servers()) return;
  const ClientOptions& locks = file->config.locks;
  const auto is_same = [](const SentinelGroup& a, const SentinelGroup& b) {
    return a.name == b.name && a.sentinels == b.sentinels;
  };
  if (locks.nodes == made.nodes && locks.clusters == made.clusters &&
      std::ranges::equal(locks.sentinel_groups, made.sentinel_groups, is_same)) {
    return;
  }
  Warn(options,
       absl::StrCat(VariableOfVoters(), " overrides the nodes of ", Printable(options.config)));
}

// Adds the source of the configuration to an error of the client. The flags were checked before, so
// the error is about the nodes, or about the file and what it refers to.
absl::Status BlameConfiguration(const absl::Status& status, const CommonOptions& options) {
  if (status.code() != absl::StatusCode::kInvalidArgument) return status;
  std::string source = FileOf(options);
  if (source.empty() && FlagsNameVoters(options)) return status;
  if (source.empty() && VariablesNameVoters()) source = VariableOfVoters();
  return WithExitCode(absl::InvalidArgumentError(absl::StrCat(source, ": ", status.message())),
                      kExitConfig);
}

absl::Status TakePasswordFlags(const CommonOptions& options, ClientOptions& made) {
  const auto given = detail::ReadPasswordOptions("--password-file", options.password_file,
                                                 "--password-command", options.password_command);
  if (!given.ok()) return given.status();
  detail::UseDefaultPassword(given->empty() ? detail::TableOf(made.credentials).fallback : *given,
                             made);
  if (options.private_servers) made.credentials = nullptr;
  if (!given->empty() && !UsesDefaultPassword(made)) {
    Warn(options,
         absl::StrCat(given->file.empty() ? "--password-command" : "--password-file",
                      " has no effect: it is for servers without a password of their own"));
  }
  const absl::Status readable = CheckPasswordFiles(made);
  return readable.ok() ? readable : WithExitCode(readable, kExitConfig);
}

// Returns the function that reads the logins again, if the voters of `made` are those of the file.
Reread RereadOf(const CommonOptions& options, const ClientOptions& made) {
  const std::string path = FileOf(options);
  // The file's nodes rank above a cluster or a group in a variable.
  const bool by_variable =
      !detail::GetVariable(kNodesVariable).empty() || (VariablesNameVoters() && made.nodes.empty());
  if (path.empty() || FlagsNameVoters(options) || by_variable) return nullptr;
  std::optional<detail::PasswordSource> fallback;
  if (FlagsGivePassword(options) || !detail::GetVariable(kPasswordFileVariable).empty() ||
      !detail::GetVariable(kPasswordCommandVariable).empty()) {
    fallback = detail::TableOf(made.credentials).fallback;
  }
  // A file may refer to variables, which the program does not change once it has threads.
  return [path = detail::AbsolutePath(path), format = FormatNameOf(options),
          fallback]() -> absl::StatusOr<ClientOptions> {
    auto file = PeekAtFile(path, format);
    if (!file.ok()) return file.status();
    if (fallback) detail::UseDefaultPassword(*fallback, file->config.locks);
    return std::move(file->config.locks);
  };
}

// Replaces what the variables and the file say by what the flags say.
absl::Status TakeFlags(const CommonOptions& options, ClientOptions& made) {
  absl::Status status = TakeVoterFlags(options, made);
  if (status.ok()) status = TakePasswordFlags(options, made);
  if (status.ok()) status = detail::ReadMaxTtl("--max-ttl", options.max_ttl, made);
  if (status.ok()) status = detail::ReadMembership("--membership", options.membership, made);
  if (status.ok()) {
    status = detail::ReadPauseForPollers("--pause-for-pollers", options.pause_for_pollers, made);
  }
  if (options.key_prefix.has_value()) {
    made.key_prefix = *options.key_prefix;
    made.prefix_check.implied.reset();
  }
  made.prefix_check.setting = "--key-prefix";
  made.prefix_check.records = options.takes_locks;
  if (!options.owner.empty()) made.owner = options.owner;
  if (made.owner.empty() && made.label.empty()) made.label = LabelFor(options.job);
  if (made.owner.empty() && options.process != 0) {
    made.owner = absl::StrCat(net::HostName(), ":", options.process, " ", made.label);
  }
  if (options.new_installation) made.new_installation = true;
  return status;
}

}  // namespace

std::string WhoAsks(const CommonOptions& options) {
  if (!options.owner.empty()) return options.owner;
  const std::string user = LabelFor("");
  return absl::StrCat(user, user.empty() ? "" : "@", net::HostName());
}

absl::StatusOr<Settings> ReadSettings(const CommonOptions& options) {
  auto config = ReadConfigured(options);
  if (!config.ok()) return config.status();
  WarnOfVariable(options, config->locks);
  const absl::Status status = TakeFlags(options, config->locks);
  if (!status.ok()) return status;
  ClientOptions& made = config->locks;
  PrefetchPasswords(made);
  FollowLogins(RereadOf(options, made), made);
  const AcquireOptions times = TimesOf(options, *config);
  return Settings{std::move(config->locks), times};
}

absl::StatusOr<ClientOptions> MakeClientOptions(const CommonOptions& options) {
  auto settings = ReadSettings(options);
  if (!settings.ok()) return settings.status();
  return std::move(settings->client);
}

absl::StatusOr<Client> OpenClient(asio::any_io_executor executor, const CommonOptions& options,
                                  ClientOptions made) {
  auto client = Client::Create(std::move(executor), std::move(made));
  if (!client.ok()) return BlameConfiguration(client.status(), options);
  return client;
}

absl::StatusOr<BlockingClient> OpenBlockingClient(const CommonOptions& options) {
  auto made = MakeClientOptions(options);
  if (!made.ok()) return made.status();
  return OpenBlockingClient(options, *std::move(made));
}

absl::StatusOr<BlockingClient> OpenBlockingClient(const CommonOptions& options,
                                                  ClientOptions made) {
  auto client = BlockingClient::Create(std::move(made));
  if (!client.ok()) return BlameConfiguration(client.status(), options);
  return client;
}

}  // namespace holdfast::cli
