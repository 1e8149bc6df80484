// A TCP proxy in this process that cuts, freezes and refuses connections.
#ifndef HOLDFAST_TESTS_SUPPORT_PROXY_H_
#define HOLDFAST_TESTS_SUPPORT_PROXY_H_

#include "support/loopback_server.h"

namespace holdfast::testing {

enum class Direction { kToTarget, kToClient };

// The proxy cuts both sides of a connection after forwarding exactly this many bytes.
struct ProxyFaults {
  std::optional<std::size_t> cut_to_target = {};
  std::optional<std::size_t> cut_to_client = {};
  bool first_connection_only = false;
  bool reset = false;  // Cut with a RST instead of a FIN.
};

// What becomes of the request at which a connection is reset.
enum class Fate { kHeldBack, kExecuted };

// Listens on a loopback port, on its own thread, and connects each client to the target. When one
// side closes, the proxy delivers the remaining bytes and closes the other side. The methods are
// thread-safe and return once they have taken effect.
class Proxy final : public LoopbackServer {
 public:
  explicit Proxy(std::uint16_t target_port, ProxyFaults faults = {});
  ~Proxy() override { Stop(); }

  int connections();  // Accepted so far.
  int open_connections();
  std::size_t bytes(Direction direction);  // Forwarded so far, on all connections.

  // Cuts each open connection when `count` more bytes were forwarded; 0: at once.
  void CutAfter(Direction direction, std::size_t count);

  // Resets the connection of the next request that contains `text`, which gets no reply.
  void ResetAt(std::string text, Fate fate);
  bool has_reset();
  // Sends the request of Fate::kHeldBack to the target, and waits until it has been executed.
  void DeliverHeldBack();

  // Forwards nothing, while connections stay open and the kernel still accepts new ones. The end of
  // a connection is not passed on either.
  void Freeze();
  void Freeze(Direction direction);
  void Thaw();  // Both directions; what came meanwhile is forwarded.

  void Drop();   // Closes all connections; new ones are accepted.
  void Reset();  // As Drop, with a RST.

  // Closes all connections, and leads new ones to another server, as a failover does.
  void LeadTo(std::uint16_t target_port);

  void Refuse();  // Refuses new connections; open connections stay.
  void Accept();  // Accepts connections again, on the same port.

 private:
  struct Stream {
    std::string pending = {};
    std::size_t forwarded = 0;
    std::optional<std::size_t> limit = {};
    bool ended = false;
  };
  struct Link {
    Fd client;
    Fd target;
    Stream streams[2];
  };

  static std::size_t IndexOf(Direction direction) { return static_cast<std::size_t>(direction); }

  void AddSockets(std::vector<pollfd>& polled) const override;
  void Serve() override;
  void OnAccepted(Fd client) override;
  bool Accepts() const override { return !frozen_[0] || !frozen_[1]; }
  void Pump(Link& link);
  void Forward(Link& link, Direction direction);
  void ResetAtRequest(Link& link);
  void Write(Link& link, Direction direction);
  short EventsOf(const Link& link, Direction from) const;
  void Close(Link& link, bool reset);
  void CloseAll(bool reset);
  bool Frozen(Direction direction) const { return frozen_[IndexOf(direction)]; }

  // Once the proxy's thread has started, no other thread touches these members.
  std::uint16_t target_port_;
  const ProxyFaults faults_;
  std::list<Link> links_;
  std::string reset_at_;  // Empty if no reset is pending.
  Fate fate_ = Fate::kHeldBack;
  std::string held_back_;
  int connections_ = 0;
  std::size_t bytes_[2] = {0, 0};
  bool frozen_[2] = {false, false};
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_PROXY_H_
