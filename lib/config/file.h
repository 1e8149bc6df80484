// Reads a configuration file whose servers and key prefix may be overridden.
#ifndef HOLDFAST_CONFIG_FILE_H_
#define HOLDFAST_CONFIG_FILE_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "holdfast/config.h"
#include "lock/core/limits.h"

namespace holdfast::detail {

// What flags and variables say about the locks. A guess at the format of a file matters only for
// what they leave to the file.
struct Overrides {
  bool names_servers = false;     // They name servers, which may rank below those of the file.
  bool replaces_servers = false;  // Their servers rank above those of the file.
  bool key_prefix = false;
  bool in_code = false;  // The text is no file, but the argument of holdfast_open().
};

struct FileConfig {
  Config config = {};
  // The file names no server, and `config` has localhost:6379 as the default of the file's tool.
  bool has_default_server = false;

  bool names_servers() const { return !has_default_server && core::NamedVoters(config.locks) > 0; }
};

// See ReadConfigFile.
absl::StatusOr<FileConfig> LoadConfigFile(const std::string& path, ConfigFormat format,
                                          const Overrides& overrides);

// ParseConfig for holdfast_open(), with a notice about a bare {host, port}.
absl::StatusOr<Config> ParseConfigInCode(std::string_view text);

}  // namespace holdfast::detail

#endif  // HOLDFAST_CONFIG_FILE_H_
