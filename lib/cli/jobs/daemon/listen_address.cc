#include "cli/jobs/daemon/listen_address.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "asio/io_context.hpp"
#include "base/status.h"
#include "base/text.h"
#include "cli/common/process.h"

namespace holdfast::cli {
namespace {

using asio::ip::tcp;

bool IsHostCharacter(char c) { return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_'; }

std::string CannotListenText(const ListenAddress& address) {
  const bool is_ipv6 = address.host.contains(':');
  const std::string host = is_ipv6 ? "[" + address.host + "]" : address.host;
  return absl::StrCat("cannot listen on ", host, ":", address.port, " (--listen)");
}

// Returns the endpoints in the order in which to try them.
absl::StatusOr<std::vector<tcp::endpoint>> EndpointsOf(const ListenAddress& address) {
  // The first also accepts IPv4. The second is for hosts without IPv6.
  if (address.host.empty()) {
    return std::vector<tcp::endpoint>{{tcp::v6(), address.port}, {tcp::v4(), address.port}};
  }
  asio::io_context io;
  asio::error_code error;
  const auto found = tcp::resolver(io).resolve(address.host, absl::StrCat(address.port),
                                               tcp::resolver::numeric_service, error);
  if (error) {
    const std::string text = absl::StrCat(CannotListenText(address), ": ", error.message());
    return WithExitCode(absl::NotFoundError(text), kExitSystem);
  }
  std::vector<tcp::endpoint> endpoints;
  for (const bool wants_ipv4 : {true, false}) {
    for (const auto& entry : found) {
      if (entry.endpoint().address().is_v4() == wants_ipv4) endpoints.push_back(entry.endpoint());
    }
  }
  return endpoints;
}

// Returns 0, or the errno of the call that has failed. Fills in the port if it was 0.
int StartListening(ListeningSocket& listening) {
  tcp::endpoint& endpoint = listening.endpoint;
  const int fd =
      socket(endpoint.protocol().family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  listening.fd.Reset(fd);
  const int yes = 1;
  const int no = 0;
  // A restarted scheduler must not have to wait until the old connections have timed out.
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  if (endpoint.address().is_v6()) setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no);
  auto size = static_cast<socklen_t>(endpoint.size());
  if (bind(fd, endpoint.data(), size) != 0) return errno;
  if (listen(fd, SOMAXCONN) != 0) return errno;
  if (getsockname(fd, endpoint.data(), &size) != 0) return errno;
  return 0;
}

}  // namespace

absl::StatusOr<ListenAddress> ParseListenAddress(std::string_view text) {
  const std::string shown = core::Printable(text);
  if (core::ParseNumber<std::uint16_t>(text)) {
    return core::InvalidArgument(
        absl::StrCat("'", shown, "' names no host: write 127.0.0.1:", shown,
                     " for this host only, or :", shown, " for all interfaces"));
  }
  const absl::Status malformed = core::InvalidArgument(absl::StrCat(
      "'", shown,
      "' is not an address: write HOST:PORT, [IPv6]:PORT, or :PORT for all interfaces"));
  const std::size_t colon = text.rfind(':');
  if (colon == text.npos || text.ends_with(']')) return malformed;
  std::string host(text.substr(0, colon));
  if (host.starts_with('[') && host.ends_with(']')) {
    host = host.substr(1, host.size() - 2);
    asio::error_code error;
    asio::ip::make_address_v6(host, error);
    if (error) return malformed;
  } else if (!std::ranges::all_of(host, IsHostCharacter)) {
    return malformed;
  }
  const auto port = core::ParseNumber<std::uint16_t>(text.substr(colon + 1));
  if (!port) return core::InvalidArgument("'" + shown + "' must end with a port from 0 to 65535");
  return ListenAddress{std::move(host), *port};
}

absl::StatusOr<ListeningSocket> ListenOn(const ListenAddress& address) {
  ASSIGN_OR_RETURN(const auto endpoints, EndpointsOf(address));
  int error = EADDRNOTAVAIL;
  for (const tcp::endpoint& endpoint : endpoints) {
    ListeningSocket listening = {.fd = {}, .endpoint = endpoint};
    error = StartListening(listening);
    if (error == 0) return listening;
    // If the port is taken, another address would leave some clients with the other program.
    if (error == EADDRINUSE) break;
  }
  return SystemError(CannotListenText(address), error);
}

}  // namespace holdfast::cli
