#include "redis/cluster/hints.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <ranges>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "net/sha1.h"

namespace holdfast::detail {
namespace {

// A few servers are enough to find a cluster, and the hints must fit into an environment variable.
constexpr std::size_t kMaxHintedServers = 32;

// The words of a line, which describes one server.
struct HintField {
  enum : std::size_t { kCluster, kTrustedRoot, kHost, kPort, kId, kRole, kCount };
};

// The key is a hash, because each line repeats it, and a cluster can have 100 roots.
std::string KeyOfRoots(const std::vector<Endpoint>& roots) {
  auto names = roots | std::views::transform(&Endpoint::name) | std::ranges::to<std::vector>();
  std::ranges::sort(names);
  const core::Sha1Digits digits = net::Sha1Hex(core::Joined(names));
  return {digits.begin(), digits.end()};
}

}  // namespace

void ClusterHints::StoreServers(const std::vector<Endpoint>& roots, std::string trusted_root,
                                std::vector<core::KnownServer> servers) {
  std::ranges::stable_partition(servers, std::mem_fn(&core::KnownServer::is_master));
  if (servers.size() > kMaxHintedServers) servers.resize(kMaxHintedServers);
  const MutexLock lock(mutex_);
  Hint& hint = hints_[KeyOfRoots(roots)];
  hint.trusted_root = std::move(trusted_root);
  hint.servers = std::move(servers);
}

void ClusterHints::StoreNodeTimeout(const std::vector<Endpoint>& roots,
                                    core::milliseconds node_timeout) {
  const MutexLock lock(mutex_);
  hints_[KeyOfRoots(roots)].node_timeout = node_timeout;
}

ClusterHints::Hint ClusterHints::Find(const std::vector<Endpoint>& roots) const {
  const MutexLock lock(mutex_);
  const auto found = hints_.find(KeyOfRoots(roots));
  return found == hints_.end() ? Hint() : found->second;
}

std::vector<std::string> ClusterHints::Lines() const {
  std::vector<std::string> lines;
  const MutexLock lock(mutex_);
  for (const auto& [key, hint] : hints_) {
    for (const core::KnownServer& server : hint.servers) {
      lines.push_back(absl::StrCat(key, " ", hint.trusted_root, " ", server.address.host, " ",
                                   server.address.port, " ", server.id, " ",
                                   static_cast<int>(server.role)));
    }
  }
  return lines;
}

void ClusterHints::AddLines(const std::vector<std::string>& lines) {
  const MutexLock lock(mutex_);
  for (const std::string& line : lines) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    if (words.size() != HintField::kCount) continue;
    const auto port = core::ParseNumber<std::uint16_t>(words[HintField::kPort]);
    const auto role = core::ParseNumber<int>(words[HintField::kRole]);
    if (!port || !role) continue;
    Hint& hint = hints_[words[HintField::kCluster]];
    hint.trusted_root = words[HintField::kTrustedRoot];
    hint.servers.push_back({.address = {.host = words[HintField::kHost], .port = *port},
                            .id = words[HintField::kId],
                            .role = static_cast<core::KnownServer::Role>(*role)});
  }
}

}  // namespace holdfast::detail
