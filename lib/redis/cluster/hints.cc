#include "redis/cluster/hints.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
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
  std::vector<std::string> names;
  for (const Endpoint& root : roots) names.push_back(root.name());
  std::ranges::sort(names);
  const core::Sha1Digits digits = net::Sha1Hex(core::Joined(names));
  return {digits.begin(), digits.end()};
}

}  // namespace

void ClusterHints::Store(const std::vector<Endpoint>& roots, Hint hint) {
  std::ranges::stable_partition(hint.servers, &core::KnownServer::is_master);
  if (hint.servers.size() > kMaxHintedServers) hint.servers.resize(kMaxHintedServers);
  const std::string key = KeyOfRoots(roots);
  const MutexLock lock(mutex_);
  hints_[key] = std::move(hint);
}

ClusterHints::Hint ClusterHints::Find(const std::vector<Endpoint>& roots) const {
  const std::string key = KeyOfRoots(roots);
  const MutexLock lock(mutex_);
  const auto found = hints_.find(key);
  return found == hints_.end() ? Hint() : found->second;
}

std::vector<std::string> ClusterHints::Lines() const {
  std::vector<std::string> lines;
  const MutexLock lock(mutex_);
  for (const auto& [key, hint] : hints_) {
    for (const core::KnownServer& server : hint.servers) {
      lines.push_back(absl::StrCat(key, " ", hint.trusted_root, " ", server.address.host, " ",
                                   server.address.port, " ", server.id, " ",
                                   server.is_master ? "master" : "replica"));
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
    if (!port) continue;
    Hint& hint = hints_[words[HintField::kCluster]];
    hint.trusted_root = words[HintField::kTrustedRoot];
    hint.servers.push_back({.address = {.host = words[HintField::kHost], .port = *port},
                            .id = words[HintField::kId],
                            .is_master = words[HintField::kRole] == "master"});
  }
}

}  // namespace holdfast::detail
