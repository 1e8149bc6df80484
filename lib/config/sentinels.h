// Sentinel groups in files, flags and variables.
#ifndef HOLDFAST_CONFIG_SENTINELS_H_
#define HOLDFAST_CONFIG_SENTINELS_H_

#include <string_view>

#include "config/reader.h"
#include "holdfast/sentinel.h"

namespace holdfast::config {

// Reads a list of Sentinels, each a URL or a map. A Sentinel without a login or TLS gets those of
// `common`, which must be read before. `more` has further keys of the maps.
Reading ToSentinels(SentinelGroup& group, const Endpoint& common, const Table& more = {});
Reading ToGroupName(SentinelGroup& group);

// Reports if `map`, from which `group` was read, lacks the name or the list of Sentinels.
void CheckGroupIsComplete(const ConfigValue& map, ConfigReader& reader, const SentinelGroup& group);

// Gives `group` the login, the database and the TLS setting of `data`.
void UseForDataServers(const Endpoint& data, SentinelGroup& group);

// Returns the endpoint by which a provider knows the data servers of `group`.
Endpoint DataServersOf(const SentinelGroup& group);

// Reads a group of Holdfast's own file. `tls` has the client's options.
SentinelGroup ReadOwnGroup(const ConfigValue& map, ConfigReader& reader, const TlsOptions& tls);

// Read the two flags or variables of a group: URLs with commas between them, and a name or a URL
// whose host is the name. Errors begin with `source`, the name of the flag or variable.
absl::Status ReadSentinelUrls(const char* source, std::string_view list, SentinelGroup& group);
absl::Status ReadSentinelMaster(const char* source, std::string_view text, SentinelGroup& group);

}  // namespace holdfast::config

#endif  // HOLDFAST_CONFIG_SENTINELS_H_
