#include "cli/doctor/memory.h"

#include <algorithm>
#include <cstddef>
#include <map>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "cli/common/admin_client.h"
#include "holdfast/admin.h"
#include "holdfast/command.h"
#include "holdfast/sync/redis.h"
#include "lock/core/connections/server_info.h"
#include "scripts/scripts.h"

namespace holdfast::cli {
namespace {

constexpr std::uint64_t kMostPercentOfMaxmemory = 25;

bool MayEvictKeys(const NodeStatus& node) {
  return node.memory && node.memory->policy != "noeviction";
}

// The units are those of redis.conf, in which `maxmemory 100mb` means 100 MiB.
std::string MemoryText(std::uint64_t bytes) {
  constexpr double kKiB = 1024;
  const double kib = static_cast<double>(bytes) / kKiB;
  if (kib < kKiB) return absl::StrFormat("%.0f KiB", std::max(kib, 1.0));
  if (kib < kKiB * kKiB) return absl::StrFormat("%.1f MiB", kib / kKiB);
  return absl::StrFormat("%.1f GiB", kib / kKiB / kKiB);
}

// The test lock reports the errors of a server, so they need no message here.
std::optional<std::uint64_t> MeasureGuard(const ClientOptions& options, std::size_t index,
                                          const std::string& guard_key) {
  const auto redis = BlockingRedis::Create(RedisOptionsOf(options, index));
  if (!redis.ok()) return std::nullopt;
  const auto reply =
      redis->Execute(holdfast::Command("EVAL", core::kMeasureGuardScript.Text(), 1, guard_key));
  if (!reply.ok() || !reply->is_integer()) return std::nullopt;
  return static_cast<std::uint64_t>(reply->integer());
}

std::string PolicyNote(const NodeStatus& node) {
  if (!node.memory->policy.empty()) return "";
  return absl::StrCat("note: ", node.server,
                      " does not report its maxmemory-policy, so Holdfast protects locks against "
                      "eviction, but cannot warn of an allkeys-* policy"
                      "\n    Check the policy in your provider's settings "
                      "(docs/advanced/maintenance.md, Eviction).\n");
}

std::string GuardSizeNote(const NodeStatus& node, std::uint64_t bytes) {
  const std::uint64_t maxmemory = node.memory->maxmemory;
  return absl::StrCat("holdfast:guard takes about ", MemoryText(bytes), " on ", node.server,
                      maxmemory == 0 ? "" : ", whose maxmemory is " + MemoryText(maxmemory), "\n");
}

core::Explanation GuardSizeWarning(std::uint64_t bytes, std::uint64_t maxmemory) {
  const std::uint64_t percent = maxmemory == 0 ? 0 : 100 * bytes / maxmemory;
  if (percent < kMostPercentOfMaxmemory) return {};
  return {absl::StrCat("holdfast:guard takes about ", percent,
                       " % of maxmemory for copies of locks and jobs, which the server cannot "
                       "evict before they expire"),
          {"Keep fewer names or keep them for less time, or raise maxmemory"}};
}

}  // namespace

std::vector<MemoryFinding> CheckMemory(const ClientOptions& options,
                                       std::span<const NodeStatus> nodes) {
  std::vector<MemoryFinding> findings(nodes.size());
  // By the first node of each server.
  std::map<std::size_t, std::optional<std::uint64_t>> bytes_on_servers;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (!nodes[i].memory) continue;
    findings[i].guard_bytes = MeasureGuard(options, i, nodes[i].memory->guard_key);
    const auto is_on_this_server = [&](const NodeStatus& node) {
      return node.memory && node.server == nodes[i].server;
    };
    const auto first = std::ranges::find_if(nodes, is_on_this_server) - nodes.begin();
    std::optional<std::uint64_t>& sum = bytes_on_servers[static_cast<std::size_t>(first)];
    if (findings[i].guard_bytes) sum = sum.value_or(0) + *findings[i].guard_bytes;
  }
  for (const auto& [i, bytes] : bytes_on_servers) {
    findings[i].notes = PolicyNote(nodes[i]);
    if (!bytes) continue;
    findings[i].size_note = GuardSizeNote(nodes[i], *bytes);
    findings[i].warning = core::WarningUnlessAcknowledged(
        core::WarningKind::kGuardSize, GuardSizeWarning(*bytes, nodes[i].memory->maxmemory),
        options.acknowledged_warnings, options.setting_style);
  }
  return findings;
}

void CopyIdleKeys(const BlockingClient& client, std::span<const NodeStatus> nodes,
                  std::chrono::milliseconds limit) {
  if (std::ranges::none_of(nodes, MayEvictKeys)) return;
  const LockCursor cursor("*", limit);
  absl::StatusOr<LockPage> page = client.ListLocks(cursor);
  while (page.ok() && !page->done) page = client.ListLocks(cursor);
}

}  // namespace holdfast::cli
