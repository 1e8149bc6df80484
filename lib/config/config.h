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
// key `trustFailover`. `if_ambiguous` is the format of a text that can be read in two ways.
absl::StatusOr<Config> ReadConfigFileInCode(const std::string& path, bool trusts_failover,
                                            ConfigFormat if_ambiguous);
absl::StatusOr<Config> ParseConfigInCode(std::string_view text, bool trusts_failover = false,
                                         ConfigFormat if_ambiguous = ConfigFormat::kAuto);

// A package's configuration with Holdfast's own options, but without any key for servers, not even
// an empty one.
struct Overlay {
  ConfigValue tree = {};
  Overrides overrides = {};
};

std::optional<Overlay> ParseOverlay(std::string_view text);
// Returns `config` with the values of `overlay` in place of its own.
absl::StatusOr<Config> ApplyOverlay(const Overlay& overlay, Config config);

}  // namespace holdfast::config

#endif  // HOLDFAST_CONFIG_CONFIG_H_
