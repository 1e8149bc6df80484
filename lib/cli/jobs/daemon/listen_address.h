// The address of `schedule --listen`, and the socket that listens there.
#ifndef HOLDFAST_CLI_JOBS_DAEMON_LISTEN_ADDRESS_H_
#define HOLDFAST_CLI_JOBS_DAEMON_LISTEN_ADDRESS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "asio/ip/tcp.hpp"
#include "net/system.h"

namespace holdfast::cli {

struct ListenAddress {
  std::string host;        // Without brackets. Empty: all interfaces.
  std::uint16_t port = 0;  // 0: any free port.
};

// Accepts HOST:PORT, [IPv6]:PORT and :PORT. Does not look the host up.
absl::StatusOr<ListenAddress> ParseListenAddress(std::string_view text);

struct ListeningSocket {
  net::UniqueFd fd;  // It does not block, and child processes do not inherit it.
  asio::ip::tcp::endpoint endpoint;
};

// Listens on the first usable address of the host, preferably one of IPv4.
absl::StatusOr<ListeningSocket> ListenOn(const ListenAddress& address);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_DAEMON_LISTEN_ADDRESS_H_
