#include "support/socket.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/un.h>

namespace holdfast::testing {
namespace {

sockaddr_in Loopback(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

using Clock = std::chrono::steady_clock;

}  // namespace

Fd& Fd::operator=(Fd&& other) noexcept {
  std::swap(fd_, other.fd_);
  return *this;
}

void Fd::Close() {
  if (fd_ >= 0) close(std::exchange(fd_, -1));
}

void Fd::Reset() {
  const linger at_once{.l_onoff = 1, .l_linger = 0};
  setsockopt(fd_, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
  Close();
}

Fd BindLoopback(std::uint16_t port) {
  Fd socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const int on = 1;
  setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  const sockaddr_in address = Loopback(port);
  const auto* generic = reinterpret_cast<const sockaddr*>(&address);
  if (bind(socket.get(), generic, sizeof address) != 0) socket.Close();
  return socket;
}

std::uint16_t PortOf(const Fd& socket) {
  sockaddr_in address{};
  socklen_t size = sizeof address;
  getsockname(socket.get(), reinterpret_cast<sockaddr*>(&address), &size);
  return ntohs(address.sin_port);
}

namespace {

// Takes a port for this process until it ends, also while nobody listens there. Else a client of
// one test that tries to find its dead server again might meet a server of another test.
bool Reserve(std::uint16_t port) {
  sockaddr_un name = {};
  name.sun_family = AF_UNIX;  // The name is an abstract one: it goes with the process.
  const int size = snprintf(name.sun_path + 1, sizeof name.sun_path - 1, "holdfast-test:%d", port);
  const int reservation = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + size);
  if (bind(reservation, reinterpret_cast<const sockaddr*>(&name), length) == 0) return true;
  close(reservation);
  return false;
}

}  // namespace

std::uint16_t FreePort() {
  // A detached client, such as a background holder, may outlive its test and the reservation. All
  // tests therefore go through the ports by the clock, so that a port is not used again for two
  // minutes.
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  for (auto tick = now / std::chrono::milliseconds(10);; ++tick) {
    const auto port = static_cast<std::uint16_t>(20'000 + tick % 12'000);
    Fd probe = BindLoopback(port);
    // SO_REUSEADDR lets two sockets bind: only listening shows that the port is free.
    const bool free = probe.is_open() && listen(probe.get(), 1) == 0;
    if (free && Reserve(port)) return port;
  }
}

Pipe MakePipe() {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) abort();
  return {Fd(ends[0]), Fd(ends[1])};
}

Fd StartConnecting(std::uint16_t port) {
  Fd socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const int on = 1;
  setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  const sockaddr_in address = Loopback(port);
  const auto* generic = reinterpret_cast<const sockaddr*>(&address);
  const int result = connect(socket.get(), generic, sizeof address);
  if (result != 0 && errno != EINPROGRESS) socket.Close();
  return socket;
}

bool TcpClient::Await(short events, Clock::time_point end) const {
  const auto left = std::chrono::ceil<milliseconds>(end - Clock::now()).count();
  pollfd polled{socket_.get(), events, 0};
  return poll(&polled, 1, static_cast<int>(std::max<std::int64_t>(left, 0))) == 1;
}

bool TcpClient::AwaitConnected(milliseconds deadline) const {
  if (!socket_.is_open() || !Await(POLLOUT, Clock::now() + deadline)) return false;
  int error = 0;
  socklen_t size = sizeof error;
  return getsockopt(socket_.get(), SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0;
}

bool TcpClient::Send(std::string_view bytes, milliseconds deadline) const {
  const Clock::time_point end = Clock::now() + deadline;
  while (!bytes.empty()) {
    if (!socket_.is_open() || !Await(POLLOUT, end)) return false;
    const ssize_t n = send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (n < 0 && errno != EAGAIN) return false;
    if (n > 0) bytes.remove_prefix(static_cast<std::size_t>(n));
  }
  return true;
}

bool TcpClient::ReceiveSome(std::string& to, std::size_t most) {
  std::array<char, 16 * 1024> buffer = {};
  const ssize_t n = recv(socket_.get(), buffer.data(), std::min(most, buffer.size()), 0);
  if (n > 0) to.append(buffer.data(), static_cast<std::size_t>(n));
  if (n < 0 && errno == EAGAIN) return true;
  was_reset_ = n < 0;
  ended_ = n <= 0;
  return !ended_;
}

std::string TcpClient::Receive(std::size_t count, milliseconds deadline) {
  const Clock::time_point end = Clock::now() + deadline;
  std::string received;
  while (received.size() < count && Await(POLLIN, end)) {
    if (!ReceiveSome(received, count - received.size())) break;
  }
  return received;
}

std::string TcpClient::ReceiveAll(milliseconds deadline) {
  return Receive(std::numeric_limits<std::size_t>::max(), deadline);
}

// A backlog of 0 takes one connection; the kernel silently drops later attempts.
BlackHole::BlackHole(Hole hole) : listener_(BindLoopback(0)), port_(PortOf(listener_)) {
  const int queue = hole == Hole::kConnecting ? 0 : 64;
  if (listen(listener_.get(), queue) != 0) {
    perror("listen");
    abort();
  }
  if (hole == Hole::kConnecting) filler_ = StartConnecting(port_);
}

}  // namespace holdfast::testing
