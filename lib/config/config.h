// Reads a configuration file whose settings may be overridden.
#ifndef HOLDFAST_CONFIG_CONFIG_H_
#define HOLDFAST_CONFIG_CONFIG_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "config/reader.h"
#include "holdfast/sync/config.h"
#include "lock/core/limits.h"

namespace holdfast::config {

struct FileConfig {
  Config config = {};
  // The file names no server, and `config` has localhost:6379 as the default of the file's tool.
  bool has_default_server = false;
  ConfigFormat format = ConfigFormat::kAuto;  // As the caller gave it.

  bool names_servers() const {
    return !has_default_server && core::CountListedVoters(config.locks) > 0;
  }
};

// An empty text is kAuto. Errors begin with `source`, the name of a flag or a variable.
absl::StatusOr<ConfigFormat> ReadFormatName(const char* source, const std::string& text);

// As ReadConfigFile, but the caller checks whether the client's options fit together.
absl::StatusOr<FileConfig> LoadConfigFile(const std::string& path, ConfigFormat format,
                                          const Overrides& overrides);

// ReadConfigFile and ParseConfig for the packages. `trusts_failover` applies unless they have the
// key `trustFailover`. The second adds a notice about a bare {host, port}.
absl::StatusOr<Config> ReadConfigFileInCode(const std::string& path, bool trusts_failover);
absl::StatusOr<Config> ParseConfigInCode(std::string_view text, bool trusts_failover = false);

// Returns the contents of a package's configuration if that is an *overlay*: Holdfast's own options
// without any key for servers, not even an empty one.
std::optional<ConfigValue> ParseOverlay(std::string_view text);
// Returns `config` with the values of `overlay` in place of its own.
absl::StatusOr<Config> ApplyOverlay(const ConfigValue& overlay, Config config);

}  // namespace holdfast::config

#endif  // HOLDFAST_CONFIG_CONFIG_H_
