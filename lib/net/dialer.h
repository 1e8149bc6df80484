// Connects to a server, by its addresses one after another, or by its unix socket.
#ifndef HOLDFAST_NET_DIALER_H_
#define HOLDFAST_NET_DIALER_H_

#include <asio/any_io_executor.hpp>
#include <asio/generic/stream_protocol.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/steady_timer.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "holdfast/endpoint.h"
#include "net/clock.h"
#include "net/system.h"

namespace holdfast::net {

// Makes one look-up at a time. getaddrinfo(3) can take half a minute, and cannot be cancelled. Asio
// calls it on a thread that the destructor of the io_context waits for. This class calls it on a
// detached thread, which stores the result in shared memory, so that a look-up can be abandoned at
// any time.
class Resolver {
 public:
  using Addresses = std::vector<asio::ip::tcp::endpoint>;
  using Done = absl::AnyInvocable<void(const std::string& error, Addresses)>;

  explicit Resolver(const asio::any_io_executor& executor) : ready_(executor) {}

  // Calls `done` on the executor, unless Cancel() is called before. If `host` is an address, or no
  // descriptor is available, `done` is called inside this function.
  void Resolve(const std::string& host, std::uint16_t port, Done done);

  void Cancel();

  // Cancels, but leaves a running look-up to the next Resolve() of that name in this process.
  // Otherwise a name server that is slower than the connect timeout would prevent all connections.
  void LeaveForNextTry();

 private:
  struct Lookup;
  class LateLookups;

  std::shared_ptr<Lookup> lookup_;
  asio::posix::stream_descriptor ready_;
};

// Which of the IP addresses of a host name a connection may use.
struct AddressChoice {
  std::string only = {};               // If set, the name is not resolved.
  std::vector<std::string> last = {};  // These are tried after all others.
};

// The IP address that a connection uses. Empty for a unix socket, or if there is no connection.
struct Dialed {
  std::string address = {};
  bool has_more = false;  // The name has untried addresses besides those in `last`.
  // An address of the same IP version was tried before, and has failed. Many servers listen on IPv4
  // only, although their name has an IPv6 address too.
  bool has_skipped = false;
  std::vector<std::string> all_addresses = {};  // Of the host name.
};

// Returns a connected, non-blocking socket without the network.
using Shortcut = std::function<absl::StatusOr<UniqueFd>(const Endpoint& endpoint)>;

// Makes a single connection. Each try needs a new Dialer. All calls must be made on one strand,
// `executor`. That is not asserted, because the executor may be of any type.
class Dialer final : public std::enable_shared_from_this<Dialer> {
 public:
  // If `problem` is empty, the socket is connected and non-blocking. Otherwise `problem` says why
  // there is no connection.
  using Done = absl::AnyInvocable<void(std::string problem, UniqueFd socket)>;

  Dialer(const asio::any_io_executor& executor, core::milliseconds timeout,
         AddressChoice choice = {}, Shortcut shortcut = {});

  // Calls `done` once, within the timeout, unless Cancel() is called before.
  void Dial(const Endpoint& endpoint, Done done);

  void Cancel();

  const Dialed& dialed() const { return dialed_; }

 private:
  using Address = asio::generic::stream_protocol::endpoint;

  void TakeShortcut(const Endpoint& endpoint);
  void OnAddresses(const std::string& error, const Resolver::Addresses& addresses);
  bool IsPreferred(const asio::ip::tcp::endpoint& address) const;
  void TryAddress(std::size_t index);
  void Connect(std::size_t index);
  void OnConnect(std::size_t index, asio::error_code error);
  asio::error_code OpenSocket(const Address& address);
  void WaitForBacklog(std::size_t index);
  void SetTimer(core::nanoseconds pause);
  void OnTimer();
  std::string TimeoutReason() const;
  void Finish(std::string problem);

  const core::milliseconds timeout_;
  const AddressChoice choice_;
  const Shortcut shortcut_;
  bool started_ = false;
  Dialed dialed_;
  core::TimePoint deadline_;
  core::TimePoint timer_due_;
  Resolver resolver_;
  asio::generic::stream_protocol::socket socket_;
  asio::steady_timer timer_;
  asio::steady_timer backlog_timer_;
  std::vector<Address> addresses_;
  Resolver::Addresses resolved_;  // The same addresses, unless there is a unix socket.
  asio::error_code last_error_;
  Done done_;  // Empty after its call, and after Cancel().
};

// Describes a network error for people.
std::string ErrorText(const asio::error_code& error);

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_DIALER_H_
