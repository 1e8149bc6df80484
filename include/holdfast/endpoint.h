// The address and the login of a server, as fields and as a URL.
#ifndef HOLDFAST_ENDPOINT_H_
#define HOLDFAST_ENDPOINT_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "holdfast/detail/standard.h"

namespace holdfast {

// Options of a client that the query of a URL can set. Empty or 0: not set. They replace the
// client's options for all its servers. Creating a client fails with kInvalidArgument if two URLs
// have different values, or if its TlsOptions name another file.
struct UrlSettings {
  std::string client_name = {};
  std::chrono::milliseconds connect_timeout{0};
  std::chrono::milliseconds command_timeout{0};
  std::string ca_file = {};
  std::string certificate_file = {};
  std::string key_file = {};
  // For development only: the server's data may vanish at any time, so locks and jobs do not wait
  // after its first use, a flush or a restart. Such an event can then give a lock two holders, for
  // all clients of the server. A lock client accepts this only for its single, independent server.
  bool disposable = false;

  friend bool operator==(const UrlSettings&, const UrlSettings&) = default;
};

// The strings have no brackets and no percent-encoding.
struct Endpoint {
  std::string host = "localhost";  // A name, an IPv4 or an IPv6 address.
  std::uint16_t port = 6379;
  std::string unix_socket = {};  // An absolute path. If set, host, port and tls are ignored.
  bool tls = false;
  std::string username = {};  // Empty: the server's default user.
  std::string password = {};  // No AUTH if the username is empty as well.
  int database = 0;
  UrlSettings settings = {};
  // Clients set this for a server of a TLS cluster: the host in the URL by which they found it. If
  // `host` is an IP address, the certificate may be for this name instead. Not part of a URL.
  std::string seed_host = {};

  // Returns the address for messages: host:port, with an IPv6 address in brackets, or unix:/path.
  std::string name() const;

  friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

// Returns the endpoint at which clients reach a server that its cluster or its Sentinels know by
// another address, as behind NAT or a tunnel. Called on the client's executor. Must not block,
// throw, or use the client.
using NodeAddressMap = std::function<Endpoint(const Endpoint& announced)>;

// Parses a URL of one of these forms:
//
//   redis://[[username][:password]@][host][:port][/db][?query]    rediss:// is the same through TLS
//   unix://[[username][:password]@]/path[?query]                  redis+unix:// is the same
//
// valkey:// and valkeys:// mean redis:// and rediss://. The query has the parameters of redis-py,
// ioredis or go-redis, such as `db=1&socket_timeout=0.5` (docs/reference/servers.md). Celery's
// redis+socket:// means unix://, and its `virtual_host` means `db`.
//
// The default host is localhost. An IPv6 address must be in brackets. White space around the URL
// is ignored.
//
// Some characters must be percent-encoded:
//   in the username   `/` (%2F), `@` (%40), `%` (%25) and `:` (%3A)
//   in the password   `/`, `@` and `%`
//   in the path       `@`, `%` and `?` (%3F)
//   in a parameter    `@`, `%`, `&` (%26), `+` (%2B) and `#` (%23)
//
// Errors: kInvalidArgument names the invalid part and the problem, and never shows the password.
absl::StatusOr<Endpoint> ParseUrl(std::string_view url);

// Returns the URL that ParseUrl reads as `endpoint`. The URL contains the password, so do not log
// it.
std::string FormatUrl(const Endpoint& endpoint);

// Returns `url`, which may be malformed, with `***` instead of the password and of all parts that
// might be one.
std::string MaskUrl(std::string_view url);

}  // namespace holdfast

#endif  // HOLDFAST_ENDPOINT_H_
