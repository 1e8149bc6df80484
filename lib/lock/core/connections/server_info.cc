#include "lock/core/connections/server_info.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/text.h"

namespace holdfast::core {
namespace {

constexpr std::size_t kRunIdDigits = 40;
// The lengths to which a replication offset, a maxmemory-policy and a warning's name are cut.
constexpr std::size_t kMaxOffsetBytes = 24;
constexpr std::size_t kMaxPolicyBytes = 40;
constexpr std::size_t kMaxShownWarningNameBytes = 40;
// A longer uptime than this, about 3000 years, counts as invalid, because it could cause overflows.
constexpr std::int64_t kMaxUptimeSeconds = 100'000'000'000;

bool IsDigit(char c) { return c >= '0' && c <= '9'; }
bool IsHexDigit(char c) { return IsDigit(c) || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F'); }

// Whether `c` may occur in the name of a field of INFO.
bool IsFieldNameCharacter(char c) {
  return IsDigit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || c == '-' ||
         c == '|' || c == '.';
}

// One line of a reply to INFO.
struct Line {
  std::string_view key;  // Empty if the line is not `key:value`.
  std::string_view value;
};

Line ParseLine(std::string_view line) {
  const std::size_t colon = line.find(':');
  if (colon == std::string_view::npos) return {};
  const std::string_view key = line.substr(0, colon);
  if (!std::ranges::all_of(key, IsFieldNameCharacter)) return {};
  return {.key = key, .value = line.substr(colon + 1)};
}

// Removes the first line from `text`, and returns it without its line break.
std::string_view TakeLine(std::string_view& text) {
  const std::size_t end = std::min(text.find('\n'), text.size());
  std::string_view line = text.substr(0, end);
  text.remove_prefix(std::min(end + 1, text.size()));
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

std::string ParseRunId(std::string_view value) {
  const bool is_valid = value.size() == kRunIdDigits && std::ranges::all_of(value, IsHexDigit);
  return std::string(is_valid ? value : "");
}

// An invalid uptime counts as 0, so that a quarantine is too long rather than too short.
std::int64_t ParseUptime(std::string_view value) {
  const std::int64_t seconds = ParseNumber<std::int64_t>(value).value_or(0);
  const bool is_valid = seconds >= 0 && seconds <= kMaxUptimeSeconds;
  return is_valid ? seconds : 0;
}

// Whether the line is about a command that can remove all data while the run_id stays the same.
bool IsFlushStatistic(std::string_view key) {
  return key == "cmdstat_flushall" || key == "cmdstat_flushdb" || key == "cmdstat_swapdb";
}

// Whether a command's statistics, such as `calls=1,usec=3,...`, show any calls.
bool WasCalled(std::string_view statistics) {
  constexpr std::string_view kCalls = "calls=";
  if (!statistics.starts_with(kCalls)) return false;
  statistics.remove_prefix(kCalls.size());
  return statistics.substr(0, statistics.find(',')) != "0";
}

// Whether the line describes a backup with `redis-cli --rdb`, which INFO lists as a replica without
// a port. It never comes online, so it does not count towards min-replicas-to-write.
bool IsRdbBackupClient(const Line& line) {
  return line.key.starts_with("slave") && line.value.contains(",port=0,") &&
         !line.value.contains(",state=online");
}

// Whether the line describes a replica in the form that watch.lua reads. Some services list a
// placeholder without a port.
bool IsReplicaWithLag(const Line& line) {
  const std::size_t start = line.value.find(",port=");
  if (!line.key.starts_with("slave") || start == line.value.npos) return false;
  const std::vector<std::string> fields = absl::StrSplit(ToAbsl(line.value.substr(start + 1)), ',');
  return fields.size() >= 4 && fields[0] != "port=0" && fields[1].starts_with("state=") &&
         fields[2].starts_with("offset=") && fields[3].starts_with("lag=");
}

// With dual-channel replication, Valkey lists a replica twice while it receives its first copy of
// the data. Before and after that, it has only one of the two channels, and then counts as it is.
class SyncChannels {
 public:
  void Count(const Line& line) {
    if (!line.key.starts_with("slave") || IsRdbBackupClient(line)) return;
    if (line.value.contains(",type=rdb-channel")) ++for_snapshots_;
    if (line.value.contains(",type=main-channel")) ++for_changes_;
  }

  int replicas_listed_twice() const { return std::min(for_snapshots_, for_changes_); }

 private:
  int for_snapshots_ = 0;
  int for_changes_ = 0;
};

// Copies the line's value to `into`, if it is one of the fields that matter.
void ApplyInfoLine(const Line& line, ServerInfo& into) {
  if (line.key == "run_id") {
    into.run_id = ParseRunId(line.value);
  } else if (line.key == "uptime_in_seconds") {
    into.uptime_s = ParseUptime(line.value);
    into.was_clock_set_back = line.value.starts_with('-');
  } else if (line.key == "role") {
    into.replica = line.value == "slave" || line.value == "replica";
  } else if (line.key == "second_repl_offset") {
    into.promotion_offset = line.value == "-1" ? "" : Printable(line.value, kMaxOffsetBytes);
    into.shows_promotions = true;
  } else if (line.key == "total_net_repl_input_bytes") {
    into.has_replicated = ParseNumber<std::uint64_t>(line.value).value_or(0) > 0;
    into.shows_promotions = true;
  } else if (line.key == "master_replid") {
    into.replication_id = ParseRunId(line.value);
  } else if (line.key == "master_replid2") {
    into.previous_replication_id = ParseRunId(line.value);
  } else if (line.key == "aof_enabled") {
    into.aof = line.value == "1";
  } else if (line.key == "cluster_enabled") {
    into.cluster = line.value == "1";
  } else if (line.key == "redis_mode" || line.key == "server_mode") {
    into.sentinel = line.value == "sentinel";
  } else if (line.key == "maxmemory") {
    into.maxmemory = ParseNumber<std::uint64_t>(line.value).value_or(0);
  } else if (line.key == "maxmemory_policy") {
    into.maxmemory_policy = Printable(line.value, kMaxPolicyBytes);
  } else if (line.key == "connected_slaves") {
    into.replicas = ParseNumber<std::uint16_t>(line.value).value_or(0);
  } else if (IsRdbBackupClient(line)) {
    into.replicas = std::max(into.replicas - 1, 0);
  } else if (IsReplicaWithLag(line)) {
    ++into.listed_replicas;
  } else if (line.key == "min_slaves_good_slaves") {
    into.needs_replicas = true;
  } else if (line.key == "redis_version") {
    into.major_version = ParseNumber<int>(line.value.substr(0, line.value.find('.'))).value_or(0);
  } else if (line.key == "valkey_version") {
    into.valkey = true;
  } else if (line.key == "io_threads_active") {
    into.io_threads = line.value == "1";
  } else if (line.key == "evicted_keys") {
    into.evicted = ParseNumber<std::uint64_t>(line.value).value_or(0) > 0;
  } else if (IsFlushStatistic(line.key) && WasCalled(line.value)) {
    into.flushed = true;
  }
}

// The name of each WarningKind, in that order. Users' configurations contain these names, so they
// must never change.
constexpr const char* kWarningNames[] = {"eviction",    "fail-over",        "few-sentinels",
                                         "guard-size",  "hidden-fail-over", "io-threads",
                                         "key-prefix",  "lost-replicas",    "node-filter",
                                         "persistence", "several-masters",  "shared-master"};

}  // namespace

bool ParseInfo(std::string_view text, ServerInfo& into) {
  bool is_info = false;
  SyncChannels channels;
  while (!text.empty()) {
    const std::string_view text_line = TakeLine(text);
    const Line line = ParseLine(text_line);
    ApplyInfoLine(line, into);
    channels.Count(line);
    // A section may consist of its heading only.
    if (!line.key.empty() || text_line.starts_with("# ")) is_info = true;
  }
  into.replicas = std::max(into.replicas - channels.replicas_listed_twice(), 0);
  return is_info;
}

bool IsAcknowledged(WarningKind kind, std::span<const std::string> acknowledged) {
  return std::ranges::contains(acknowledged, kWarningNames[static_cast<int>(kind)]);
}

std::string AcknowledgementOf(WarningKind kind, SettingStyle style) {
  const std::string name(kWarningNames[static_cast<int>(kind)]);
  if (style == SettingStyle::kFlags) return "HOLDFAST_ACKNOWLEDGED_WARNINGS=" + name;
  if (style == SettingStyle::kMembers) return "`acknowledged_warnings = {\"" + name + "\"}`";
  return "`acknowledgedWarnings: ['" + name + "']`";
}

Explanation WarningUnlessAcknowledged(WarningKind kind, Explanation warning,
                                      std::span<const std::string> acknowledged,
                                      SettingStyle style) {
  if (warning.problem.empty() || IsAcknowledged(kind, acknowledged)) return {};
  warning.remedies.push_back("To accept this and hide the warning, set " +
                             AcknowledgementOf(kind, style));
  return warning;
}

absl::Status CheckWarningNames(std::span<const std::string> names) {
  for (const std::string& name : names) {
    if (std::ranges::contains(kWarningNames, name)) continue;
    return InvalidArgument(
        absl::StrCat("acknowledged warnings: \"", Printable(name, kMaxShownWarningNameBytes),
                     "\" is no warning; the names are ", absl::StrJoin(kWarningNames, ", ")));
  }
  return absl::OkStatus();
}

}  // namespace holdfast::core
