// Network namespaces that a chaos run makes for itself: what happens in them reaches nobody else,
// and they end with the processes in them.
#ifndef HOLDFAST_TESTS_CHAOS_NAMESPACES_H_
#define HOLDFAST_TESTS_CHAOS_NAMESPACES_H_

#include "support/socket.h"

namespace holdfast::testing {

// Moves this process and its future children into an empty network namespace. Must be called before
// any thread starts. Returns the reason for a failure, or "".
std::string LeaveNetwork();

// A further network with a loopback device and a TUN device of the given IPv4 address, in a /24.
class NetworkNamespace {
 public:
  // Call LeaveNetwork first. If no TUN device is available, `why` gets the reason.
  NetworkNamespace(const std::string& address, std::string& why);

  const std::string& address() const { return address_; }
  int handle() const { return handle_.get(); }

  // The device that carries packets out of and into the namespace.
  const Fd& tun() const { return tun_; }
  void CloseTun() { tun_.Close(); }

 private:
  std::string address_;
  Fd handle_;
  Fd tun_;
};

// While this object lives, the calling thread creates sockets and processes in `network`.
class Inside {
 public:
  explicit Inside(const NetworkNamespace& network);
  ~Inside();
  Inside(const Inside&) = delete;
  Inside& operator=(const Inside&) = delete;

 private:
  Fd before_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_NAMESPACES_H_
