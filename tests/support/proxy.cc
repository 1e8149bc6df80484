#include "support/proxy.h"

namespace holdfast::testing {
namespace {

constexpr std::array<Direction, 2> kBoth = {Direction::kToTarget, Direction::kToClient};

Direction Other(Direction direction) {
  return direction == Direction::kToTarget ? Direction::kToClient : Direction::kToTarget;
}

// The server closes the connection when it has executed the requests.
void Deliver(std::uint16_t port, const std::string& requests) {
  TcpClient client(port);
  if (client.AwaitConnected() && client.Send(requests + "QUIT\r\n")) client.ReceiveAll();
}

}  // namespace

Proxy::Proxy(std::uint16_t target_port, ProxyFaults faults)
    : LoopbackServer(Port::kReserved), target_port_(target_port), faults_(faults) {
  Start();
}

void Proxy::Serve() {
  for (Link& link : links_) Pump(link);
  links_.remove_if([](const Link& link) { return !link.client.is_open(); });
}

void Proxy::AddSockets(std::vector<pollfd>& polled) const {
  const auto add = [&polled](const Fd& fd, short events) {
    if (fd.is_open() && events != 0) polled.push_back({fd.get(), events, 0});
  };
  for (const Link& link : links_) {
    add(link.client, EventsOf(link, Direction::kToTarget));
    add(link.target, EventsOf(link, Direction::kToClient));
  }
}

// The poll events for the socket that feeds direction `from`. With no events, the socket must not
// be polled at all, or its hang-up would wake the thread repeatedly.
short Proxy::EventsOf(const Link& link, Direction from) const {
  const Stream& out = link.streams[IndexOf(from)];
  const Stream& in = link.streams[IndexOf(Other(from))];
  short events = 0;
  if (!Frozen(from) && out.pending.empty()) events |= POLLIN;
  if (!Frozen(Other(from)) && !in.pending.empty()) events |= POLLOUT;
  return events;
}

void Proxy::OnAccepted(Fd client) {
  Link& link = links_.emplace_back();
  link.client = std::move(client);
  link.target = StartConnecting(target_port_);
  if (connections_++ == 0 || !faults_.first_connection_only) {
    link.streams[IndexOf(Direction::kToTarget)].limit = faults_.cut_to_target;
    link.streams[IndexOf(Direction::kToClient)].limit = faults_.cut_to_client;
  }
}

void Proxy::Pump(Link& link) {
  for (const Direction direction : kBoth) {
    if (link.client.is_open() && !Frozen(direction)) Forward(link, direction);
  }
}

void Proxy::Forward(Link& link, Direction direction) {
  const Fd& from = direction == Direction::kToTarget ? link.client : link.target;
  Stream& stream = link.streams[IndexOf(direction)];
  if (stream.pending.empty()) {
    std::array<char, 16 * 1024> buffer;
    const ssize_t n = recv(from.get(), buffer.data(), buffer.size(), 0);
    if (n > 0) stream.pending.assign(buffer.data(), static_cast<std::size_t>(n));
    stream.ended = n == 0 || (n < 0 && errno != EAGAIN);
  }
  const bool may_reset = direction == Direction::kToTarget && !reset_at_.empty();
  if (may_reset && stream.pending.find(reset_at_) != std::string::npos) return ResetAtRequest(link);
  Write(link, direction);
  if (stream.limit && stream.forwarded >= *stream.limit) return Close(link, faults_.reset);
  if (stream.ended && stream.pending.empty()) Close(link, false);
}

void Proxy::ResetAtRequest(Link& link) {
  reset_at_.clear();
  held_back_ = link.streams[IndexOf(Direction::kToTarget)].pending;
  if (fate_ == Fate::kExecuted) Deliver(target_port_, held_back_);
  Close(link, true);
}

void Proxy::Write(Link& link, Direction direction) {
  const Fd& to = direction == Direction::kToTarget ? link.target : link.client;
  Stream& stream = link.streams[IndexOf(direction)];
  std::size_t size = stream.pending.size();
  if (stream.limit) size = std::min(size, *stream.limit - stream.forwarded);
  if (size == 0) return;
  const ssize_t n = send(to.get(), stream.pending.data(), size, MSG_NOSIGNAL);
  if (n < 0 && errno == EAGAIN) return;
  if (n < 0) {
    stream.pending.clear();
    stream.ended = true;
    return;
  }
  stream.pending.erase(0, static_cast<std::size_t>(n));
  stream.forwarded += static_cast<std::size_t>(n);
  bytes_[IndexOf(direction)] += static_cast<std::size_t>(n);
}

void Proxy::Close(Link& link, bool reset) {
  for (Fd* socket : {&link.client, &link.target}) {
    if (reset) socket->Reset();
    socket->Close();
  }
}

void Proxy::CloseAll(bool reset) {
  for (Link& link : links_) Close(link, reset);
  links_.clear();
}

int Proxy::connections() {
  int count = 0;
  Do([&] { count = connections_; });
  return count;
}

int Proxy::open_connections() {
  std::size_t count = 0;
  Do([&] { count = links_.size(); });
  return static_cast<int>(count);
}

std::size_t Proxy::bytes(Direction direction) {
  std::size_t count = 0;
  Do([&] { count = bytes_[IndexOf(direction)]; });
  return count;
}

void Proxy::CutAfter(Direction direction, std::size_t count) {
  Do([=, this] {
    for (Link& link : links_) {
      Stream& stream = link.streams[IndexOf(direction)];
      stream.limit = stream.forwarded + count;
    }
  });
}

void Proxy::ResetAt(std::string text, Fate fate) {
  Do([&] {
    reset_at_ = std::move(text);
    fate_ = fate;
    held_back_.clear();
  });
}

bool Proxy::has_reset() {
  bool reset = false;
  Do([&] { reset = !held_back_.empty(); });
  return reset;
}

void Proxy::DeliverHeldBack() {
  Do([this] { Deliver(target_port_, held_back_); });
}

void Proxy::Freeze() {
  Do([this] { frozen_[0] = frozen_[1] = true; });
}

void Proxy::Freeze(Direction direction) {
  Do([this, direction] { frozen_[IndexOf(direction)] = true; });
}

void Proxy::Thaw() {
  Do([this] { frozen_[0] = frozen_[1] = false; });
}

void Proxy::Drop() {
  Do([this] { CloseAll(false); });
}

void Proxy::Reset() {
  Do([this] { CloseAll(true); });
}

void Proxy::LeadTo(std::uint16_t target_port) {
  Do([this, target_port] {
    target_port_ = target_port;
    CloseAll(false);
  });
}

void Proxy::Refuse() {
  Do([this] { SetRefusing(true); });
}

void Proxy::Accept() {
  Do([this] { SetRefusing(false); });
}

}  // namespace holdfast::testing
