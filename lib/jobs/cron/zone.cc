// Loads the time zone of a cron schedule.
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <string_view>
#include <system_error>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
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

std::string WhyNoZone() {
  std::error_code error;
  if (!std::filesystem::exists(ZoneDirectory() / "Europe", error)) {
    return absl::StrCat("is unknown, because ", core::Printable(ZoneDirectory().native()),
                        " has no time zones: install the package tzdata, or write UTC");
  }
  return "is not a known IANA name: write an exact name such as Europe/Berlin, or UTC";
}

}  // namespace

absl::StatusOr<absl::TimeZone> LoadCronZone(std::string_view name) {
  absl::TimeZone zone;
  if (LoadNamedZone(name, zone)) return zone;
  return core::InvalidArgument(absl::StrCat("time zone ", QuotedCron(name), " ", WhyNoZone()));
}

}  // namespace holdfast::detail
