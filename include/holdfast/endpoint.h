// The address and the credentials of a server, as fields and as a URL.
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

// The client options that the query parameters of a URL can set. A field that is empty or 0 is not
// set. The other fields replace the client's options, for all its servers. Creating a client fails
// with kInvalidArgument if two URLs have different values, or if a URL and the client's TlsOptions
// name different files.
struct UrlSettings {
  // The name that CLIENT LIST shows for the connections, from a parameter such as `client_name`.
  std::string client_name = {};

  // The time limit for connecting, from a parameter such as `socket_connect_timeout`.
  std::chrono::milliseconds connect_timeout{0};

  // The time limit for each reply, from a parameter such as `socket_timeout`.
  std::chrono::milliseconds command_timeout{0};

  // The path of a PEM file with the trusted CA certificates, from the parameter `ssl_ca_certs`.
  std::string ca_file = {};

  // The path of a PEM file with the client's certificate, from the parameter `ssl_certfile`.
  std::string certificate_file = {};

  // The path of a PEM file with the client's private key, from the parameter `ssl_keyfile`.
  std::string key_file = {};

  // For development only: lets an empty, flushed or restarted server grant locks at once. Normally,
  // locks and jobs first wait, because such a server may have lost locks that are still in use.
  // With this setting, a flush or restart can give a lock two holders, among all clients of the
  // server. A lock client accepts it only if it has a single, independent server.
  bool disposable = false;

  // Returns whether all fields are equal.
  friend bool operator==(const UrlSettings&, const UrlSettings&) = default;
};

// The address, credentials and settings of one server, as ParseUrl reads them from a URL. The
// strings are not percent-encoded, and an IPv6 address has no brackets.
struct Endpoint {
  // The server's host name, IPv4 address or IPv6 address.
  std::string host = "localhost";

  // The server's TCP port.
  std::uint16_t port = 6379;

  // The absolute path of a Unix socket. If it is set, `host`, `port` and `tls` are ignored.
  std::string unix_socket = {};

  // Whether the connection uses TLS, as with `rediss://`.
  bool tls = false;

  // The ACL user, or empty for the server's default user.
  std::string username = {};

  // The user's password. If it and `username` are both empty, the client sends no AUTH command.
  std::string password = {};

  // The number of the database to select.
  int database = 0;

  // The client options that the URL's query parameters set.
  UrlSettings settings = {};

  // For a server that the client has discovered in a TLS cluster, the host name in the URL that led
  // to it. If `host` is an IP address, the server's certificate may be for this name instead. The
  // client sets this field itself, and it is not part of a URL.
  std::string seed_host = {};

  // Returns the address for messages: host:port, with an IPv6 address in brackets, or unix:/path.
  std::string name() const;

  // Returns whether all fields are equal, including the credentials and the settings.
  friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

// A function that translates the address that a cluster or a Sentinel announces for a server into
// an address that the client can reach. Use it behind NAT or a tunnel. It is called on the client's
// executor, and must not block, throw, or use the client.
using NodeAddressMap = std::function<Endpoint(const Endpoint& announced)>;

// Parses the URL of a Redis server. It must have one of these forms:
//
//   redis://[[username][:password]@][host][:port][/db][?query]    rediss:// is the same through TLS
//   unix://[[username][:password]@]/path[?query]                  redis+unix:// is the same
//
// valkey:// and valkeys:// mean redis:// and rediss://. The query has the parameters of redis-py,
// ioredis or go-redis, such as `db=1&socket_timeout=0.5` (docs/reference/configuration.md, URLs).
// Celery's redis+socket:// means unix://, and its `virtual_host` means `db`.
//
// The default host is localhost. An IPv6 address must be in brackets. White space around the URL is
// ignored.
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

// Returns `url` in a form that is safe to log, with `***` in place of the password. The URL may be
// malformed, in which case every part that might be a password is masked.
std::string MaskUrl(std::string_view url);

}  // namespace holdfast

#endif  // HOLDFAST_ENDPOINT_H_
