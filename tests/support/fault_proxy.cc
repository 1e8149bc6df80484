#include "support/fault_proxy.h"

namespace holdfast::testing {
namespace {

// Messages are small: they fit into the kernel's buffers.
void SendAll(const Fd& to, std::string_view bytes) {
  while (!bytes.empty()) {
    pollfd polled{to.get(), POLLOUT, 0};
    if (poll(&polled, 1, static_cast<int>(kPatience.count())) != 1) return;
    const ssize_t n = send(to.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (n < 0 && errno != EAGAIN) return;
    if (n > 0) bytes.remove_prefix(static_cast<std::size_t>(n));
  }
}

}  // namespace

std::ostream& operator<<(std::ostream& os, StepFault fault) {
  constexpr std::array<const char*, 6> kNames = {"Refused",   "ResetBefore", "ResetAfter",
                                                 "CutInside", "Silence",     "Garbage"};
  return os << kNames[static_cast<std::size_t>(fault)];
}

FaultProxy::FaultProxy(std::uint16_t target_port, StepFault fault, int step)
    : LoopbackServer(Port::kReserved), target_port_(target_port), fault_(fault), step_(step) {
  Start();
}

std::vector<Argv> FaultProxy::delivered() const {
  const std::lock_guard lock(mutex_);
  return delivered_;
}

void FaultProxy::Serve() {
  for (Link& link : links_) Pump(link);
  links_.remove_if([](const Link& link) { return !link.client.is_open(); });
  open_ = static_cast<int>(links_.size());
}

void FaultProxy::AddSockets(std::vector<pollfd>& polled) const {
  for (const Link& link : links_) {
    polled.push_back({link.client.get(), POLLIN, 0});
    if (link.target.is_open()) polled.push_back({link.target.get(), POLLIN, 0});
  }
}

void FaultProxy::OnAccepted(Fd client) {
  Link& link = links_.emplace_back();
  link.client = std::move(client);
  link.target = StartConnecting(target_port_);
  if (IsStruck()) Strike(link, Direction::kToTarget, "");
}

void FaultProxy::Pump(Link& link) {
  if (!link.client.is_open()) return;
  const bool client_goes_on = Read(link.client, link.from_client);
  ForwardAll(link, Direction::kToTarget);
  if (!link.client.is_open()) return;
  const bool target_goes_on = !link.target.is_open() || Read(link.target, link.from_target);
  ForwardAll(link, Direction::kToClient);
  if (!target_goes_on) link.target.Close();
  // A silent link does not pass on the server's close either.
  if (!client_goes_on || (!target_goes_on && !link.silent)) link.client.Close();
}

bool FaultProxy::Read(const Fd& from, std::string& to) {
  std::array<char, 16 * 1024> buffer;
  for (;;) {
    const ssize_t n = recv(from.get(), buffer.data(), buffer.size(), 0);
    if (n <= 0) return n < 0 && errno == EAGAIN;
    to.append(buffer.data(), static_cast<std::size_t>(n));
  }
}

void FaultProxy::ForwardAll(Link& link, Direction direction) {
  std::string& bytes = direction == Direction::kToTarget ? link.from_client : link.from_target;
  while (link.client.is_open()) {
    const auto size = RespMessageSize(bytes);
    if (!size) return;
    std::string message = bytes.substr(0, *size);
    bytes.erase(0, *size);
    Forward(link, direction, std::move(message));
  }
}

void FaultProxy::Forward(Link& link, Direction direction, std::string message) {
  if (link.silent) return;
  if (IsStruck()) return Strike(link, direction, std::move(message));
  Pass(link, direction, message);
}

void FaultProxy::Pass(Link& link, Direction direction, const std::string& message) {
  SendAll(direction == Direction::kToTarget ? link.target : link.client, message);
  if (direction == Direction::kToClient || message.empty()) return;
  RequestParser parser;
  parser.Feed(message);
  const std::lock_guard lock(mutex_);
  delivered_.push_back(*parser.Next());
}

// Only the client's side is reset: the server reads what got through, and then the end.
void FaultProxy::Strike(Link& link, Direction direction, std::string message) {
  fired_ = true;
  switch (fault_) {
    case StepFault::kRefused:
      SetRefusing(true);
      for (Link& each : links_) each.client.Reset();
      return;
    case StepFault::kResetBefore:
      return link.client.Reset();
    case StepFault::kResetAfter:
      Pass(link, direction, message);
      return link.client.Reset();
    case StepFault::kCutInside:
      SendAll(direction == Direction::kToTarget ? link.target : link.client,
              std::string_view(message).substr(0, message.size() / 2));
      return link.client.Close();
    case StepFault::kSilence:
      link.silent = true;
      return;
    case StepFault::kGarbage:
      if (message.empty()) return link.client.Reset();
      // A request keeps its first byte, or the server would parse it as an inline command.
      message[direction == Direction::kToTarget ? 1 : 0] = '\1';
      return SendAll(direction == Direction::kToTarget ? link.target : link.client, message);
  }
}

}  // namespace holdfast::testing
