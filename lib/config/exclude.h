// The setting `exclude`, which gives a node filter to clients that have only a configuration.
#ifndef HOLDFAST_CONFIG_EXCLUDE_H_
#define HOLDFAST_CONFIG_EXCLUDE_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "config/reader.h"
#include "holdfast/node_filter.h"
#include "holdfast/options.h"
#include "holdfast/sync/config.h"

namespace holdfast::config {

// Whether `entry` of the setting is the address or the zone of `server`.
bool ExcludesServer(const std::string& entry, const NodeInfo& server);

// Replaces `options.node_filter` with the filter for the list in `value`. An empty list removes it.
void ReadExclude(const ConfigValue& value, ConfigReader& reader, ClientOptions& options);

// Returns the list from which ReadExclude() has made `options.node_filter`, or an empty one.
std::vector<std::string> ExcludedBy(const ClientOptions& options);

// Checks the setting against the final servers. The error does not name the setting's source.
absl::Status CheckExclude(const ClientOptions& options);

// Adds a notice for each entry that can never match. `config` must have its final zones.
void NoticeUnknownExclusions(Config& config);

}  // namespace holdfast::config

#endif  // HOLDFAST_CONFIG_EXCLUDE_H_
