// Detects the format of a configuration by its keys, and refuses keys that leave in doubt where the
// locks are (docs/reference/configuration.md, Files of other tools).
#ifndef HOLDFAST_CONFIG_DETECTION_H_
#define HOLDFAST_CONFIG_DETECTION_H_

#include <initializer_list>
#include <string_view>

#include "config/reader.h"
#include "holdfast/sync/config.h"

namespace holdfast::config {

bool HasAny(const ConfigValue& file, std::initializer_list<std::string_view> keys);

// Returns the format that the keys of `file` suggest; never kAuto.
ConfigFormat GuessFormat(const ConfigValue& file);

// Whether `file` can be read in two ways that put the locks in different places.
bool IsAmbiguous(const ConfigValue& file);

// Whether `file` is {"connectTimeout": NUMBER}, as in the guide of node-redis. It fits Holdfast's
// format too, but the number is in that tool's unit.
bool HasOnlyTimeout(const ConfigValue& file);

// Reports an ambiguous `file`, unless the overrides make both readings the same. `reader` has read
// the file in the format of GuessFormat.
void CheckGuess(const ConfigValue& file, ConfigReader& reader);

// Whether `file` is in the format of node-redis, with the `keyPrefix` that its locks have anyway.
bool StatesDefaultPrefix(const ConfigValue& file);

}  // namespace holdfast::config

#endif  // HOLDFAST_CONFIG_DETECTION_H_
