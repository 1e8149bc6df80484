// Loopback sockets.
#ifndef HOLDFAST_TESTS_SUPPORT_SOCKET_H_
#define HOLDFAST_TESTS_SUPPORT_SOCKET_H_

#include "support/eventually.h"

namespace holdfast::testing {

// Owns a file descriptor.
class Fd {
 public:
  Fd() = default;
  explicit Fd(int fd) : fd_(fd) {}
  Fd(Fd&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Fd& operator=(Fd&& other) noexcept;
  ~Fd() { Close(); }

  int get() const { return fd_; }
  bool is_open() const { return fd_ >= 0; }
  void Close();
  void Reset();  // Closes a socket with a RST instead of a FIN.

 private:
  int fd_ = -1;
};

// Bound to 127.0.0.1:`port` (0: any), not yet listening; closed when the port is taken.
Fd BindLoopback(std::uint16_t port);

std::uint16_t PortOf(const Fd& socket);

// Returns a free port, reserved against other tests until this process ends. The port is below the
// kernel's ephemeral range, where a client that dials a dead server may connect to itself.
std::uint16_t FreePort();

struct Pipe {
  Fd read;
  Fd write;
};

Pipe MakePipe();

// A plain TCP connection to a loopback port.

// A socket that does not block, and may not be connected yet.
Fd StartConnecting(std::uint16_t port);

// Not thread-safe.
class TcpClient {
 public:
  explicit TcpClient(std::uint16_t port) : socket_(StartConnecting(port)) {}

  // False: refused, or not in time.
  bool AwaitConnected(std::chrono::milliseconds deadline = kPatience) const;

  // False when the connection is broken, or the peer does not read.
  bool Send(std::string_view bytes, std::chrono::milliseconds deadline = kPatience) const;

  // Reads exactly `count` bytes, or fewer at the end of the stream or at the deadline.
  std::string Receive(std::size_t count, std::chrono::milliseconds deadline = kPatience);

  // Reads until the end of the stream or the deadline.
  std::string ReceiveAll(std::chrono::milliseconds deadline = kPatience);

  // Whether Receive saw the stream end, and whether the end was a reset.
  bool ended() const { return ended_; }
  bool was_reset() const { return was_reset_; }

 private:
  // False when there is nothing more to come now.
  bool ReceiveSome(std::string& to, std::size_t most);
  bool Await(short events, std::chrono::steady_clock::time_point end) const;

  Fd socket_;
  bool ended_ = false;
  bool was_reset_ = false;
};

// A port that leads nowhere.

enum class Hole {
  kConnecting,  // Connecting neither succeeds nor fails.
  kAnswering,   // Connecting succeeds; nobody reads, answers or closes.
};

class BlackHole {
 public:
  explicit BlackHole(Hole hole);

  std::uint16_t port() const { return port_; }
  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }
  std::string url() const { return "redis://" + address(); }

 private:
  Fd listener_;
  std::uint16_t port_;
  Fd filler_;  // Takes the only place in the listener's queue.
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_SOCKET_H_
