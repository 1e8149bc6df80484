#include "redis/core/node_address.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/ascii.h"
#include "base/text.h"

namespace holdfast::core {
namespace {

constexpr std::size_t kMaxHostBytes = 255;

bool IsNameCharacter(unsigned char c) {
  return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_';
}

bool IsIpv6Character(unsigned char c) { return absl::ascii_isxdigit(c) || c == ':' || c == '.'; }

// As fe80::1%eth0: the zone behind the '%' is the name of an interface.
bool IsIpv6(std::string_view host) {
  const std::size_t end = std::min(host.find('%'), host.size());
  const std::string_view address = host.substr(0, end);
  if (!std::ranges::all_of(address, IsIpv6Character)) return false;
  if (end == host.size()) return true;
  const std::string_view zone = host.substr(end + 1);
  return !zone.empty() && std::ranges::all_of(zone, IsNameCharacter);
}

}  // namespace

std::string NodeAddress::name() const {
  const bool ipv6 = host.contains(':');
  return (ipv6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

std::optional<std::string> CleanHost(std::string_view host) {
  if (host.empty() || host.size() > kMaxHostBytes) return std::nullopt;
  // One spelling for each host, so that a node is the same wherever it is named.
  std::string clean = absl::AsciiStrToLower(ToAbsl(host));
  const bool valid =
      clean.contains(':') ? IsIpv6(clean) : std::ranges::all_of(clean, IsNameCharacter);
  if (!valid) return std::nullopt;
  return clean;
}

std::optional<std::uint16_t> CleanPort(std::int64_t port) {
  if (port < 1 || port > 65535) return std::nullopt;
  return static_cast<std::uint16_t>(port);
}

}  // namespace holdfast::core
