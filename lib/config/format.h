// Finds out which tool a configuration file belongs to.
#ifndef HOLDFAST_CONFIG_FORMAT_H_
#define HOLDFAST_CONFIG_FORMAT_H_

#include <string>

#include "absl/status/statusor.h"
#include "config/file.h"
#include "config/reader.h"

namespace holdfast::detail {

inline constexpr char kFormatNames[] = "auto, holdfast, loopback, deepstream, node-redis or alova";

// Reads one of kFormatNames. An empty text is kAuto. Errors begin with `source`, the name of a flag
// or a variable.
absl::StatusOr<ConfigFormat> ReadFormatName(const char* source, const std::string& text);

// Returns the format that the keys of `file` suggest; never kAuto.
ConfigFormat GuessFormat(const ConfigValue& file);

// Reports an error if `file` also fits another format than GuessFormat's, and the choice would
// change which servers or keys hold the locks.
void CheckGuess(const ConfigValue& file, const Overrides& overrides, ConfigReader& reader);

// Adds a notice if `text`, such as {host, port}, is taken for alova's without a key that only alova
// has. A file gets the notice only if it names a database: its locks are in database 0, where the
// clients of that database cannot see its key prefix.
void NoticeBareAddress(const ConfigValue& text, bool in_code, ConfigReader& reader);

// Whether a part of a file names a Redis server, as LoopBack's data sources do.
bool NamesRedis(const ConfigValue& part);

}  // namespace holdfast::detail

#endif  // HOLDFAST_CONFIG_FORMAT_H_
