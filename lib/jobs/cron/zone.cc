// Loads the time zone of a cron schedule, and explains what is wrong with an invalid name.
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <string_view>
#include <system_error>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/text.h"
#include "jobs/cron/rule.h"
#include "net/fork.h"

namespace holdfast::detail {
namespace {

constexpr const char* kZoneAdvice = ": write an IANA name such as Europe/Berlin, or UTC";

// Whether the name means a different zone on each host. `localtime` and `posixrules` are links to a
// zone that the host chooses, and `Local` is Go's name for the host's zone.
bool IsZoneOfHost(std::string_view name) {
  const std::string last = absl::AsciiStrToLower(core::ToAbsl(name.substr(name.rfind('/') + 1)));
  return last == "localtime" || last == "local" || last == "posixrules";
}

// Loads a zone only by its IANA name. Abseil alone would also accept the path of any file, and
// names of its own, such as "libc:localtime".
bool LoadNamedZone(std::string_view name, absl::TimeZone& zone) {
  const bool is_iana = std::all_of(name.begin(), name.end(), [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '/' || c == '_' || c == '-' || c == '+';
  });
  // Abseil's table of zones has a mutex, which a fork must not copy while it is locked.
  const net::ForkGuard guard;
  return is_iana && !name.empty() && name[0] != '/' && !IsZoneOfHost(name) &&
         absl::LoadTimeZone(core::ToAbsl(name), &zone);
}

// Returns the directory from which Abseil loads time zones.
std::filesystem::path ZoneDirectory() {
  const char* const tzdir = std::getenv("TZDIR");
  return tzdir != nullptr && *tzdir != '\0' ? tzdir : "/usr/share/zoneinfo";
}

// Returns a zone to suggest for a mistyped name, such as America/New_York for "new york", or "". It
// is the shortest zone that equals `name` or ends with it, apart from letter case and blanks.
std::string SimilarZone(std::string_view name) {
  std::string ending = absl::StrCat("/", absl::StripAsciiWhitespace(core::ToAbsl(name)));
  std::replace(ending.begin(), ending.end(), ' ', '_');
  const std::filesystem::path root = ZoneDirectory();
  std::string best;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator file(root, error), end; !error && file != end;
       file.increment(error)) {
    if (!absl::EndsWithIgnoreCase(file->path().native(), ending)) continue;
    const std::string found = file->path().lexically_relative(root).string();
    absl::TimeZone unused;
    if ((best.empty() || found.size() < best.size()) && LoadNamedZone(found, unused)) best = found;
  }
  return best;
}

// Whether the name is an offset, such as +02:00, UTC+2 or GMT-5.
bool IsZoneOffset(std::string_view name) {
  const std::string upper = absl::AsciiStrToUpper(core::ToAbsl(name));
  if (upper.starts_with("UTC") || upper.starts_with("GMT")) name.remove_prefix(3);
  return name.starts_with('+') || name.starts_with('-');
}

std::string WhyNoZone(std::string_view name) {
  if (IsZoneOfHost(name) || name.ends_with(":localtime")) {
    return absl::StrCat("depends on the host, so each host would have its own times", kZoneAdvice);
  }
  if (name.starts_with('/') || name.starts_with('.') || name.starts_with(':') ||
      name.starts_with("file:") || name.find("..") != name.npos) {
    return absl::StrCat("names a file, which may differ between hosts", kZoneAdvice);
  }
  if (IsZoneOffset(name)) {
    return absl::StrCat("is an offset, whose sign ISO 8601 and POSIX read in opposite ways",
                        kZoneAdvice, "; two hours east of UTC all year is Etc/GMT-2");
  }
  if (name.starts_with("right/")) {
    return absl::StrCat("counts leap seconds, which the system's clock does not", kZoneAdvice);
  }
  if (const std::string similar = SimilarZone(name); !similar.empty()) {
    return absl::StrCat("is unknown: names must be complete and exact, also in letter case; write ",
                        similar);
  }
  std::error_code error;
  if (!std::filesystem::exists(ZoneDirectory() / "Europe", error)) {
    return absl::StrCat("is unknown, because ", core::Printable(ZoneDirectory().native()),
                        " has no time zones: install the package tzdata, or write UTC");
  }
  return absl::StrCat("is unknown to this host's tzdata", kZoneAdvice);
}

}  // namespace

absl::StatusOr<absl::TimeZone> LoadCronZone(std::string_view name) {
  absl::TimeZone zone;
  if (LoadNamedZone(name, zone)) return zone;
  return core::InvalidArgument(absl::StrCat("time zone ", QuotedCron(name), " ", WhyNoZone(name)));
}

}  // namespace holdfast::detail
