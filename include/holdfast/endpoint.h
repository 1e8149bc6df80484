// The address and the credentials of a server, as fields and as a URL.
#ifndef HOLDFAST_ENDPOINT_H_
#define HOLDFAST_ENDPOINT_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/standard.h"

namespace holdfast {

// The client options that a URL sets through query parameters, such as `?socket_timeout=0.5`. A
// field is empty or 0 if the URL lacks the parameter. A parameter overrides the corresponding
// option of the client for all its servers, not only for the server in that URL. Creating a client
// therefore fails with kInvalidArgument if two of its URLs give one setting different values. It
// also fails if a URL and the client's TlsOptions name different files for the same purpose.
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
  // Holdfast waits before it uses a server in that state, because the server may have lost locks
  // that are still in use. With this setting (`?disposable=true`), two clients can hold the same
  // lock after a flush or restart, even clients that do not use the setting. It is allowed only if
  // the lock client has exactly one server, and no cluster or Sentinel group.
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

  // The absolute path of a Unix socket. If it is set, `host` and `port` are ignored, and `tls` must
  // be false.
  std::string unix_socket = {};

  // Whether the connection uses TLS, as with `rediss://`.
  bool tls = false;

  // The ACL user, or empty for the server's default user.
  std::string username = {};

  // The user's password. If the password and `username` are both empty, the client sends no AUTH
  // command.
  std::string password = {};

  // The number of the database to select.
  int database = 0;

  // The client options that the URL's query parameters set.
  UrlSettings settings = {};

  // Leave this field empty, because the client sets it itself for the servers of a TLS cluster. It
  // is the host name in the cluster URL that you configured, and through which the client
  // discovered this server. If the cluster announces this server by IP address, the client also
  // accepts a certificate for `seed_host`. The field is not part of a URL.
  std::string seed_host = {};

  // Returns the address for messages: host:port, with an IPv6 address in brackets, or unix:/path.
  std::string name() const;

  // Returns whether all fields are equal, including the credentials and the settings.
  friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

// A function that translates server addresses, for a cluster or Sentinel group behind NAT or a
// tunnel. It gets the address that the cluster or a Sentinel announces for a server, and returns an
// address that the client can reach. The function is called on the client's executor, and must not
// block, throw, or use the client.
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
// Errors: kInvalidArgument for an invalid URL. The message names the invalid part and the problem,
//   and never shows the password.
absl::StatusOr<Endpoint> ParseUrl(std::string_view url);

// Formats `endpoint` as a URL, which ParseUrl can read back. The URL contains the password, so do
// not log it.
std::string FormatUrl(const Endpoint& endpoint);

// Returns `url` in a form that is safe to log, with `***` in place of the password. The URL may be
// malformed, in which case every part that might be a password is masked.
std::string MaskUrl(std::string_view url);

}  // namespace holdfast

#endif  // HOLDFAST_ENDPOINT_H_
