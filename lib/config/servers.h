// The kinds of configuration files, and what they have in common: servers, and how to reach them.
#ifndef HOLDFAST_CONFIG_SERVERS_H_
#define HOLDFAST_CONFIG_SERVERS_H_

#include "config/reader.h"
#include "holdfast/sync/atomize.h"
#include "holdfast/sync/config.h"
#include "redis/core/limits.h"

namespace holdfast::config {

// Reads a file, or a part of one, of a certain kind. After an error `config` must not be used.
using ReadFile = void(const ConfigValue& file, ConfigReader& reader, Config& config);
ReadFile ReadOwn;  // Holdfast's own options.
// Those that name no server. They replace the values in `config`, whose other values stay.
ReadFile ReadOwnOverlay;

ReadFile* ReaderOf(ConfigFormat format);

// Bounds of times, in milliseconds.
inline constexpr std::int64_t kHour = 3'600'000;
inline constexpr std::int64_t kDay = 24 * kHour;

// What a kind of list allows beyond the fields of a server.
struct ServerRules {
  Table more = {};
  Table inner = {};  // Within `socket` and `tls`.
  std::uint16_t port = Endpoint().port;
};

// Read a list of servers, each a URL or a map. The first is for nodes of locks, which must be
// different. The second is for nodes of a cluster, which have no unix socket and no database but 0.
std::vector<Endpoint> ReadNodes(const ConfigValue& list, ConfigReader& reader,
                                const ServerRules& rules);
std::vector<Endpoint> ReadRoots(const ConfigValue& list, ConfigReader& reader,
                                const ServerRules& rules);

// Reports an empty or null `url` or `host` in the options of one server, unless something else
// names the server. A template leaves such values, and they would mean localhost on each host.
void CheckAddressIsNotBlank(const ConfigValue& map, ConfigReader& reader);

// Returns URLs with commas between them as a list.
ConfigValue ListOfUrls(std::string_view list);

// Reads such URLs by one of the functions above. Errors begin with `source`, the name of a flag or
// a variable.
absl::StatusOr<std::vector<Endpoint>> ReadUrls(const char* source, std::string_view list,
                                               decltype(ReadNodes)* read = &ReadNodes);

// Returns the host and the port of a valid URL, as typed.
std::string_view AddressIn(std::string_view url);

// Returns why ParseUrl refused `url`. The text has the masked URL, unless it may still hold a
// secret.
std::string UrlProblem(std::string_view url, const absl::Status& status);

// Splits a list at its commas, and strips white space from the URLs.
std::vector<std::string> SplitUrls(std::string_view list);
std::vector<std::string> UrlsOf(const std::vector<Endpoint>& endpoints);

// Removes the certificates that plain servers have inherited, which a client would refuse. Call it
// when the servers are final, and their use of TLS has been checked.
void DropInheritedCertificates(ClientOptions& locks);

// Takes the data to the cluster of `roots`, with the login and the TLS of the first one.
void UseCluster(const std::vector<Endpoint>& roots, RedisOptions& redis);

Table AddressRows(Endpoint& server);  // `host`, `port` and `path`.
Table LoginRows(Endpoint& server);    // `username` and `password`.
Table OwnTlsRows(TlsOptions& tls);
// Wins over the other fields, and must be read after them. `port` is for a URL without a port.
Row UrlRow(Endpoint& server, std::uint16_t port = Endpoint().port);
Reading ToTls(bool& on, const Table& details);      // A flag, or a map, which turns TLS on.
Reading ToPem(std::string& text);                   // One or several texts.
Reading ToReconnect(ReconnectStrategy& reconnect);  // false, or a pause.
Reading ToAddressMap(NodeAddressMap& map);          // {"10.0.0.1:30001": {host: a, port: 6379}}
Reading ToChannel(AtomizeOptions& atomize);

}  // namespace holdfast::config

#endif  // HOLDFAST_CONFIG_SERVERS_H_
