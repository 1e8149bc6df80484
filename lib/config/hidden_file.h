// A variable, an argument or another file can take the place of a configuration file. If both name
// the same server, the file's key prefix would be lost, and its clients would not see these locks.
#ifndef HOLDFAST_CONFIG_HIDDEN_FILE_H_
#define HOLDFAST_CONFIG_HIDDEN_FILE_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "config/config.h"
#include "config/reader.h"
#include "config/sources.h"
#include "holdfast/options.h"
#include "holdfast/sync/config.h"

namespace holdfast::config {

struct HiddenFile {
  std::string path;
  absl::StatusOr<FileConfig> contents;
};

HiddenFile LoadHiddenFile(const std::string& path, ConfigFormat format,
                          const Overrides& overrides = Overrides::All());

// Errors: kInvalidArgument if the file names a server and database of `locks` with another key
//   prefix, and `locks` has its prefix only by default. A file without servers is meant for those
//   that `sources` name. A file that cannot be read is no error.
absl::Status CheckHiddenFile(const HiddenFile& hidden, const Sources& sources,
                             const ClientOptions& locks, Consumer consumer);

}  // namespace holdfast::config

#endif  // HOLDFAST_CONFIG_HIDDEN_FILE_H_
