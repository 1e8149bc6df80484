// Parses the parts of INFO that show whether a server can be trusted. Also has the names by which
// users acknowledge warnings (docs/reference/configuration.md, Warnings).
#ifndef HOLDFAST_LOCK_CORE_CONNECTIONS_SERVER_INFO_H_
#define HOLDFAST_LOCK_CORE_CONNECTIONS_SERVER_INFO_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/remedies.h"
#include "holdfast/options.h"

namespace holdfast::core {

// The parts of a server's INFO that show whether its votes can be trusted.
struct ServerInfo {
  // 40 hexadecimal digits, which are new at each start. Empty if the server does not show them.
  std::string run_id = {};
  std::int64_t uptime_s = 0;
  // The uptime is negative, so the clock was set back since the start.
  bool was_clock_set_back = false;
  bool replica = false;
  // The replication offset at which the server was promoted, or empty if it never was a replica.
  // The data of a promoted replica may lack writes that the old master has acknowledged.
  std::string promotion_offset = {};
  // Whether the server has received data from a master since its start. Redis 7 and later show it.
  std::optional<bool> has_replicated = {};
  bool shows_promotions = false;    // INFO has the field for one of the two members above.
  std::string replication_id = {};  // A replica has that of its master, once it has synchronized.
  // The replication ID that the server had before it was promoted or restarted.
  std::string previous_replication_id = {};
  bool aof = false;                   // The server writes an append-only file.
  std::uint64_t maxmemory = 0;        // The limit of its memory in bytes, or 0 for none.
  std::string maxmemory_policy = {};  // What the server does when memory runs out.
  bool cluster = false;               // The server is a node of a Redis Cluster.
  bool sentinel = false;              // The server is a Sentinel, which has no keys.
  int replicas = 0;                   // How many replicas are connected.
  int listed_replicas = 0;            // For how many of them INFO shows the port and the lag.
  bool needs_replicas = false;        // min-replicas-to-write and min-replicas-max-lag are above 0.
  int major_version = 0;              // From `redis_version`, which Valkey reports too.
  bool valkey = false;                // The server is Valkey, not Redis.
  bool io_threads = false;            // `io-threads` is above 1. Reliable only from Redis 8 on.
  bool flushed = false;               // FLUSHALL, FLUSHDB or SWAPDB ran since the start.
  bool evicted = false;               // Keys were evicted since the start.

  // `promotion_offset` is no sure sign. Redis 7 also sets it when a master loads a snapshot at its
  // start, and clears it after an hour without replicas.
  bool was_replica() const { return has_replicated.value_or(!promotion_offset.empty()); }
  // With I/O threads, Redis 8 and later may acknowledge a write before its fsync. Valkey does not.
  bool is_redis_8_or_later() const { return major_version >= 8 && !valkey; }
  // A server that does not show its policy may have any.
  bool may_evict_keys() const { return maxmemory_policy != "noeviction"; }
  bool may_evict_keys_without_ttl() const {
    return may_evict_keys() && !maxmemory_policy.starts_with("volatile-");
  }
};

// Adds the facts from an answer to INFO or `INFO commandstats` to `into`. Unknown lines are
// skipped, and invalid values count as absent. Returns false, with `into` unchanged, if the text is
// not such an answer.
bool ParseInfo(std::string_view text, ServerInfo& into);

// The risks of a setup that Holdfast warns about. Users can turn off each warning by its name.
enum class WarningKind {
  kEviction,        // The server's maxmemory-policy may evict the guard.
  kFailOver,        // The master would go on writing after a fail-over.
  kFewSentinels,    // The client's options list only some of the Sentinels.
  kGuardSize,       // The copies of keys in the guard take much of maxmemory.
  kHiddenFailOver,  // A proxy, or the lack of a run_id, may be hiding restarts and fail-overs.
  kIoThreads,       // I/O threads may acknowledge a write before its fsync.
  kKeyPrefix,       // Other clients use another key prefix.
  kLostReplicas,    // The master has lost its replicas, one of which may have replaced it.
  kNodeFilter,      // The filtered quorum is no majority of the listed servers.
  kPersistence,     // A kept lock would not survive a crash of its only server.
  kSeveralMasters,  // One host name leads to several masters.
  // Cluster hash slots that act as separate Redlock nodes are on the same master.
  kSharedMaster
};

// Whether the name of this kind of warning is among the `acknowledged` ones.
bool IsAcknowledged(WarningKind kind, std::span<const std::string> acknowledged);

// Returns the setting that acknowledges this kind of warning, with its value.
std::string AcknowledgementOf(WarningKind kind, SettingStyle style);

// Returns `warning`, with its acknowledgement as the last remedy. Returns no problem if `warning`
// has none, or if the name of the kind is among the `acknowledged` ones.
Explanation WarningUnlessAcknowledged(WarningKind kind, Explanation warning,
                                      std::span<const std::string> acknowledged,
                                      SettingStyle style);

// Returns an error if one of `names` is not the name of a WarningKind.
absl::Status CheckWarningNames(std::span<const std::string> names);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_CONNECTIONS_SERVER_INFO_H_
