#include "jobs/cron/zone.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <limits>
#include <map>
#include <mutex>
#include <optional>
#include <sstream>
#include <string>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "jobs/cron/rule.h"
#include "net/fork.h"

namespace holdfast::detail {
namespace {

// Whether the name means a different zone on each host. `localtime` and `posixrules` are links to a
// zone that the host chooses, and `Local` is Go's name for the host's zone.
bool IsZoneOfHost(std::string_view name) {
  const std::string last = absl::AsciiStrToLower(core::ToAbsl(name.substr(name.rfind('/') + 1)));
  return last == "localtime" || last == "local" || last == "posixrules";
}

// Abseil alone would also accept the path of any file, and names of its own, such as
// "libc:localtime".
bool MayBeIanaName(std::string_view name) {
  const bool has_valid_characters = std::ranges::all_of(name, [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '/' || c == '_' || c == '-' || c == '+';
  });
  return has_valid_characters && !name.empty() && name[0] != '/' && !IsZoneOfHost(name);
}

// Returns the absolute path of the directory from which Abseil loads time zones.
std::filesystem::path ZoneDirectory() {
  const char* const tzdir = std::getenv("TZDIR");
  if (tzdir == nullptr || *tzdir == '\0') return "/usr/share/zoneinfo";
  std::error_code error;
  return std::filesystem::absolute(tzdir, error);
}

std::string WhyNoZone() {
  std::error_code error;
  if (!std::filesystem::exists(ZoneDirectory() / "Europe", error)) {
    return absl::StrCat("is unknown, because ", core::Printable(ZoneDirectory().native()),
                        " has no time zones: install the package tzdata, or write UTC");
  }
  return "is not a known IANA name: write an exact name such as Europe/Berlin, or UTC";
}

// Abseil reads a file once, and then remembers the result under its path, even a failure. So each
// content gets its own spelling of the path, with one of two redundant prefixes for each bit of its
// hash.
std::string SpellingOfZonePath(const std::string& path, const std::string& content) {
  const std::size_t hash = std::hash<std::string>()(content);
  std::string prefix;
  for (int bit = 0; bit < std::numeric_limits<std::size_t>::digits; ++bit) {
    prefix += (hash >> bit) % 2 == 0 ? "/." : "//.";
  }
  return prefix + path;
}

std::optional<absl::TimeZone> ReadZoneFile(const std::string& path) {
  std::error_code error;
  if (!std::filesystem::is_regular_file(path, error)) return std::nullopt;
  std::ostringstream content;
  content << std::ifstream(path, std::ios::binary).rdbuf();
  absl::TimeZone rules;
  if (!content || !absl::LoadTimeZone(SpellingOfZonePath(path, content.str()), &rules)) {
    return std::nullopt;
  }
  return rules;
}

// The zones that this process has asked for. A caller must hold a ForkGuard, because a fork must
// not copy this mutex or that of Abseil's zones while it is locked.
class ZoneTable {
 public:
  // There is no destructor, because threads may still use a zone while the process exits.
  static ZoneTable& Get() {
    static ZoneTable* const table = new ZoneTable();
    return *table;
  }

  // Returns null if the zone is missing.
  const ZoneRules* Find(std::string_view name) {
    const std::string path = ZoneDirectory() / name;
    const std::lock_guard lock(mutex_);
    const auto [entry, is_new] = zones_.try_emplace(path);
    std::optional<ZoneRules>& zone = entry->second;
    const bool has_changed = Update(path, zone);
    if (has_changed && !is_new) ++changes_;
    // An application may have linked zones into Abseil, which then have no file.
    absl::TimeZone built_in;
    if (!zone && absl::LoadTimeZone(core::ToAbsl(name), &built_in)) zone.emplace(built_in);
    if (zone) return &*zone;
    if (zones_.size() > kMostZonesToWatch) zones_.erase(entry);
    return nullptr;
  }

  void Reread() {
    const std::lock_guard lock(mutex_);
    for (auto& [path, zone] : zones_) {
      if (Update(path, zone)) ++changes_;
    }
  }

  std::uint64_t changes() {
    const std::lock_guard lock(mutex_);
    return changes_;
  }

 private:
  // tzdata has about 600 zones. Wrong names from an application's users must not pile up.
  static constexpr std::size_t kMostZonesToWatch = 1'000;

  // Returns whether the file has other rules than `zone` had.
  static bool Update(const std::string& path, std::optional<ZoneRules>& zone) {
    const std::optional<absl::TimeZone> rules = ReadZoneFile(path);
    if (!rules) return false;
    if (zone) return zone->exchange(*rules) != *rules;
    zone.emplace(*rules);
    return true;
  }

  std::mutex mutex_;
  std::map<std::string, std::optional<ZoneRules>> zones_;  // By path. A missing zone has no rules.
  std::uint64_t changes_ = 0;
};

}  // namespace

absl::StatusOr<const ZoneRules*> FindZone(std::string_view name) {
  const net::ForkGuard guard;
  static const ZoneRules utc(absl::UTCTimeZone());
  if (name == "UTC") return &utc;
  const ZoneRules* const zone = MayBeIanaName(name) ? ZoneTable::Get().Find(name) : nullptr;
  if (zone != nullptr) return zone;
  return core::InvalidArgument(absl::StrCat("time zone ", QuotedCron(name), " ", WhyNoZone()));
}

absl::TimeZone ZoneOrUtc(std::string_view name) {
  const absl::StatusOr<const ZoneRules*> zone = FindZone(name);
  return zone.ok() ? (*zone)->load() : absl::UTCTimeZone();
}

void RereadZones() {
  const net::ForkGuard guard;
  ZoneTable::Get().Reread();
}

std::uint64_t CountZoneChanges() {
  const net::ForkGuard guard;
  return ZoneTable::Get().changes();
}

}  // namespace holdfast::detail
