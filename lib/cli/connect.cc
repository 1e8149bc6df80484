#include "cli/connect.h"

#include <unistd.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/exit_codes.h"
#include "cli/report.h"
#include "config/environment.h"
#include "config/servers.h"
#include "holdfast/blocking.h"
#include "holdfast/client.h"
#include "holdfast/config.h"
#include "holdfast/endpoint.h"
#include "holdfast/options.h"
#include "holdfast/redis_options.h"
#include "net/host_name.h"

namespace holdfast::cli {
namespace {

constexpr char kFileVariable[] = "HOLDFAST_CONFIG";
constexpr char kNodesVariable[] = "HOLDFAST_NODES";
constexpr char kClusterVariable[] = "HOLDFAST_CLUSTER";
constexpr char kCacheVariable[] = "HOLDFAST_CACHE";
constexpr char kMaxTtlVariable[] = "HOLDFAST_MAX_TTL";
constexpr char kMembershipVariable[] = "HOLDFAST_MEMBERSHIP";

// Returns "alice report.sh", for example: whom to ask about a lock that does not end.
std::string LabelFor(const std::string& job) {
  std::string user = detail::GetVariable("LOGNAME");
  if (user.empty()) user = detail::GetVariable("USER");
  const std::string program = job.substr(job.rfind('/') + 1);  // All of it if there is no slash.
  return Printable(absl::StrJoin({user, program}, user.empty() || program.empty() ? "" : " "))
      .substr(0, 100);
}

absl::Status NoNodes() {
  return WithExitCode(
      absl::InvalidArgumentError(absl::StrCat(
          "no nodes given: use --nodes URL,URL or --cluster URL,URL, or set ", kNodesVariable,
          " or ", kClusterVariable,
          ", or name a file that has them with --config (to try things out on this machine: "
          "holdfast nodes up)")),
      kExitConfig);
}

bool FlagsNameVoters(const CommonOptions& options) {
  return !options.nodes.empty() || !options.clusters.empty();
}

// A variable is not read, and may be invalid, if its flag is given. The program has no use for the
// variable of the cache.
bool IsOverruled(const CommonOptions& options, std::string_view variable) {
  if (variable == kCacheVariable) return true;
  const bool of_voters = variable == kNodesVariable || variable == kClusterVariable;
  return (of_voters && FlagsNameVoters(options)) ||
         (variable == kMaxTtlVariable && !options.max_ttl.empty()) ||
         (variable == kMembershipVariable && !options.membership.empty());
}

// Returns the user's file, or else the machine's, or "" if there is none.
std::string DefaultFile() {
  const std::string home = detail::GetVariable("HOME");
  std::string folder = detail::GetVariable("XDG_CONFIG_HOME");
  if (folder.empty() && !home.empty()) folder = home + "/.config";
  for (const std::string& file : {folder + "/holdfast.yaml", std::string("/etc/holdfast.yaml")}) {
    if (file.starts_with('/') && access(file.c_str(), F_OK) == 0) return file;
  }
  return "";
}

std::string FileOf(const CommonOptions& options) {
  if (!options.config.empty()) return options.config;
  const std::string named = detail::GetVariable(kFileVariable);
  if (!named.empty()) return named;
  // A file for some nodes must not change how others are reached.
  const bool others = FlagsNameVoters(options) || !detail::GetVariable(kNodesVariable).empty() ||
                      !detail::GetVariable(kClusterVariable).empty();
  return others ? "" : DefaultFile();
}

// Returns the times of `run` and `acquire`. The default file's times apply whichever nodes are
// used.
AcquireOptions TimesOf(const CommonOptions& options, const Config& config) {
  const std::string file = FileOf(options).empty() ? DefaultFile() : "";
  if (file.empty()) return config.program;
  const auto defaults = ReadConfigFile(file);
  if (defaults.ok()) return defaults->program;
  Say("warning: " + Printable(std::string(defaults.status().message())));
  return config.program;
}

// Reads the file and the variables.
absl::StatusOr<Config> ReadConfigured(const CommonOptions& options) {
  auto config = detail::ReadEnvironment([&options](const char* variable) -> std::string {
    if (std::string_view(variable) == kFileVariable) return FileOf(options);
    return IsOverruled(options, variable) ? "" : detail::GetVariable(variable);
  });
  if (!config.ok()) return WithExitCode(config.status(), kExitConfig);
  for (const std::string& notice : config->notices) Say("warning: " + notice);
  return config;
}

absl::Status TakeClusters(const CommonOptions& options, ClientOptions& made) {
  for (const std::string& list : options.clusters) {
    const auto roots = detail::ReadUrls("--cluster", list, &detail::ReadRoots);
    if (!roots.ok()) return roots.status();
    made.clusters.push_back(detail::UrlsOf(*roots));
  }
  return absl::OkStatus();
}

// Warns if an environment variable overrides the nodes of the --config file, because the user may
// have forgotten the variable.
void WarnOfVariable(const CommonOptions& options, const ClientOptions& made) {
  const bool nodes = !detail::GetVariable(kNodesVariable).empty();
  const bool cluster = !detail::GetVariable(kClusterVariable).empty();
  if (options.config.empty() || FlagsNameVoters(options) || (!nodes && !cluster)) return;
  const auto file = ReadConfigFile(options.config);
  if (!file.ok() || (file->locks.nodes.empty() && file->locks.clusters.empty())) return;
  if (file->locks.nodes == made.nodes && file->locks.clusters == made.clusters) return;
  Say(absl::StrCat("warning: ", nodes ? kNodesVariable : kClusterVariable,
                   " overrides the nodes of ", Printable(options.config)));
}

bool IsOneCluster(const ClientOptions& made) {
  return made.nodes.empty() && made.clusters.size() == 1;
}

// Replaces all configured nodes and clusters by those of the flags. The number of seats and groups
// stays, because it must be the same for all clients of a cluster.
absl::Status TakeVoters(const CommonOptions& options, ClientOptions& made) {
  const ClientOptions configured = made;
  const std::string nodes = absl::StrJoin(options.nodes, ",");
  detail::VoteByNodes({}, made);
  if (!options.nodes.empty()) made.nodes = detail::SplitUrls(nodes);
  absl::Status status = TakeClusters(options, made);
  if (!status.ok()) return status;
  if (IsOneCluster(made)) {
    made.seats = configured.seats;
    made.groups = configured.groups;
  }
  if (options.nodes.empty()) return status;
  return detail::ReadUrls("--nodes", nodes).status();
}

absl::Status TakeSeats(const CommonOptions& options, ClientOptions& made) {
  if (!options.seats && !options.groups) return absl::OkStatus();
  if (!IsOneCluster(made)) {
    return detail::ConfigError(options.seats ? "--seats" : "--groups",
                               "only for one cluster without nodes");
  }
  made.seats = options.seats.value_or(made.seats);
  made.groups = options.groups.value_or(made.groups);
  return absl::OkStatus();
}

// Adds the source of the configuration to an error of the client. The flags were checked before, so
// the error is about the nodes, or about the file and what it refers to.
absl::Status BlameConfiguration(const absl::Status& status, const CommonOptions& options) {
  if (status.code() != absl::StatusCode::kInvalidArgument) return status;
  std::string source = FileOf(options);
  if (source.empty() && FlagsNameVoters(options)) return status;
  if (source.empty()) {
    source = detail::GetVariable(kNodesVariable).empty() ? kClusterVariable : kNodesVariable;
  }
  return WithExitCode(absl::InvalidArgumentError(absl::StrCat(source, ": ", status.message())),
                      kExitConfig);
}

// Replaces what the variables and the file say by what the flags say.
absl::Status TakeFlags(const CommonOptions& options, ClientOptions& made) {
  absl::Status status;
  if (FlagsNameVoters(options)) status = TakeVoters(options, made);
  if (status.ok() && made.nodes.empty() && made.clusters.empty()) status = NoNodes();
  if (status.ok()) status = TakeSeats(options, made);
  if (status.ok()) status = detail::ReadMaxTtl("--max-ttl", options.max_ttl, made);
  if (status.ok()) status = detail::ReadMembership("--membership", options.membership, made);
  if (options.key_prefix.has_value()) made.key_prefix = *options.key_prefix;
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

RedisOptions RedisOptionsOf(const ClientOptions& options) {
  RedisOptions made;
  made.tls = options.tls;
  made.client_name = options.client_name;
  made.connect_timeout = std::min(options.connect_timeout, options.command_timeout);
  made.command_timeout = options.command_timeout;
  return made;
}

}  // namespace holdfast::cli
