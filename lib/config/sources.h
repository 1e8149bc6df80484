// Merges flags, variables and a file into one configuration (docs/reference/configuration.md,
// Precedence).
#ifndef HOLDFAST_CONFIG_SOURCES_H_
#define HOLDFAST_CONFIG_SOURCES_H_

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "config/config.h"
#include "config/settings.h"
#include "config/variables.h"

namespace holdfast::config {

// The flags and variables that are given.
struct Sources {
  // Such as {"--seats", "5"} and {"HOLDFAST_MAX_TTL", "1m"}. A flag may occur several times.
  std::vector<std::pair<std::string, std::string>> entries = {};
  // The scheduler that has started this process uses the file, and may have named its format.
  bool has_file_of_scheduler = false;
  // The program has started the servers of --nodes itself, so the file is not meant for them.
  bool has_private_servers = false;

  void AddProcessVariables();
  void Set(std::string_view name, const std::vector<std::string>& texts);

  std::vector<std::string> All(std::string_view name) const;
  std::string Text(std::string_view name) const;  // All texts, with commas between them.
  bool Has(std::string_view name) const { return !All(name).empty(); }

  // Returns the name of the setting's flag if that is given, and otherwise of its variable.
  const char* Winner(const SettingNames& names) const {
    return Has(names.flag) ? names.flag : names.variable;
  }
  std::string Text(const SettingNames& names) const { return Text(Winner(names)); }

  bool FlagsNameServers() const;
  const char* VariableOfServers() const;  // The first variable that names lock servers, or null.
  bool NameServers() const { return FlagsNameServers() || VariableOfServers() != nullptr; }
};

struct MergedConfig {
  Config config;
  FileConfig file;  // What the file alone says.
  bool has_servers_of_file = true;
};

// Returns what `sources` say about the servers and the key prefix, which a file need not settle.
Overrides OverridesOf(const Sources& sources, Consumer consumer);

// Reads the file that `sources` name, applies the variables and the flags, and validates the
// result, which need not name a server. A variable may be invalid if a flag overrides it.
absl::StatusOr<MergedConfig> MergeSources(const Sources& sources,
                                          Consumer consumer = Consumer::kLibrary);

// Errors: kInvalidArgument if `file` asks for TLS, but neither its own servers use it, nor any that
//   `sources` name for `consumer`. Part of MergeSources.
absl::Status CheckFileGetsTls(const FileConfig& file, const Sources& sources, Consumer consumer);

// Returns default options with the servers that `sources` name, whatever their file says.
absl::StatusOr<ClientOptions> ServersNamedBy(const Sources& sources);

// Whether both name the same lock servers, with the same logins.
bool HaveSameServers(const ClientOptions& one, const ClientOptions& other);

// Returns the error for a process without servers. It ends with a line to paste into a shell.
// `other_ways` is a sentence on how else the caller can name servers.
absl::Status NoServersError(std::string_view other_ways);

// Returns the default options, changed only by HOLDFAST_TRUST_FAILOVER and HOLDFAST_MIN_TTL.
absl::StatusOr<ClientOptions> ReadFailoverVariables();

// Adds the name of the file, or else of the servers' variable, to an error about the whole result.
absl::Status BlameSources(const absl::Status& status, const Sources& sources);

// Whether an error of these functions is caused by a flag.
bool IsFlagError(const absl::Status& status);

}  // namespace holdfast::config

#endif  // HOLDFAST_CONFIG_SOURCES_H_
