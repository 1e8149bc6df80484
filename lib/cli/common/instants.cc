#include "cli/common/instants.h"

#include <map>
#include <ranges>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/civil_time.h"

namespace holdfast::cli {
namespace {

// The parts of "Sun 2027-03-28 03:30:00 CEST".
struct ClockReading {
  absl::CivilSecond clock;
  bool has_weekday = false;
  std::string zone = {};  // An abbreviation, an offset, or nothing.
};

std::optional<ClockReading> ParseClockReading(const std::string& text) {
  std::vector<std::string> words = absl::StrSplit(text, ' ', absl::SkipEmpty());
  std::string weekday;
  if (!words.empty() && absl::ascii_isalpha(words.front().front())) {
    weekday = words.front();
    words.erase(words.begin());
  }
  if (words.size() != 2 && words.size() != 3) return std::nullopt;
  const absl::TimeZone utc = absl::UTCTimeZone();
  const std::string date_and_time = words[0] + " " + words[1];
  absl::Time time;
  if (!absl::ParseTime("%E4Y-%m-%d %H:%M:%S", date_and_time, &time, nullptr) &&
      !absl::ParseTime("%E4Y-%m-%d %H:%M", date_and_time, &time, nullptr)) {
    return std::nullopt;
  }
  if (!weekday.empty() && weekday != absl::FormatTime("%a", time, utc)) return std::nullopt;
  return ClockReading{.clock = absl::ToCivilSecond(time, utc),
                      .has_weekday = !weekday.empty(),
                      .zone = words.size() == 3 ? words[2] : ""};
}

// Returns the time if its zone means the same on every host, as "UTC" and "+0545" do.
std::optional<absl::Time> ByFixedOffset(const ClockReading& reading) {
  const std::string offset = reading.zone == "UTC" || reading.zone == "GMT" ? "Z" : reading.zone;
  const std::string text = absl::FormatCivilTime(reading.clock) + offset;
  const bool is_offset = offset == "Z" || offset.starts_with('+') || offset.starts_with('-');
  absl::Time time;
  if (!is_offset || !absl::ParseTime(absl::RFC3339_sec, text, &time, nullptr)) return std::nullopt;
  return time;
}

// Returns each time at which a clock in one of the zones shows `reading`, with its exact text. An
// hour occurs twice when clocks are set back.
std::map<absl::Time, std::string> TimesThatShow(const ClockReading& reading,
                                                const std::vector<absl::TimeZone>& zones) {
  std::map<absl::Time, std::string> times;
  for (const absl::TimeZone zone : zones) {
    const absl::TimeZone::TimeInfo passes = zone.At(reading.clock);
    for (const absl::Time time : {passes.pre, passes.post}) {
      const absl::TimeZone::CivilInfo shown = zone.At(time);
      if (shown.cs != reading.clock) continue;
      if (!reading.zone.empty() && reading.zone != shown.zone_abbr) continue;
      times.emplace(time, absl::FormatTime(absl::RFC3339_sec, time, zone));
    }
  }
  return times;
}

absl::Status InstantError(const std::string& text, const std::string& why) {
  return absl::InvalidArgumentError(absl::StrCat("'", text, "' ", why));
}

absl::Status NoInstantError(const std::string& text) {
  return InstantError(text, "is not a time with a zone, such as 2027-03-28T02:30:00Z");
}

absl::StatusOr<absl::Time> ReadClockText(const std::string& text,
                                         std::optional<absl::TimeZone> job_zone) {
  const std::optional<ClockReading> reading = ParseClockReading(text);
  // Hosts in different zones must not take one text for different runs.
  if (!reading || (reading->zone.empty() && !job_zone)) return NoInstantError(text);
  if (const std::optional<absl::Time> time = ByFixedOffset(*reading)) return *time;
  std::vector<absl::TimeZone> zones;
  if (job_zone) zones.push_back(*job_zone);
  if (!reading->has_weekday || !reading->zone.empty()) zones.push_back(absl::LocalTimeZone());
  const std::map<absl::Time, std::string> times = TimesThatShow(*reading, zones);
  if (times.empty()) {
    return InstantError(
        text, absl::StrCat("is not a time in this host's zone", job_zone ? " or the job's" : "",
                           "; give its offset, as in 2027-03-28T03:30:00+02:00"));
  }
  if (times.size() == 1) return times.begin()->first;
  const auto readings = times | std::views::values | std::ranges::to<std::vector>();
  return InstantError(text, "is ambiguous; write " + absl::StrJoin(readings, " or "));
}

}  // namespace

absl::StatusOr<absl::Time> ReadInstant(const std::string& text,
                                       std::optional<absl::TimeZone> job_zone) {
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, text, &time, nullptr)) {
    const absl::StatusOr<absl::Time> shown = ReadClockText(text, job_zone);
    if (!shown.ok()) return shown.status();
    time = *shown;
  }
  if (time <= absl::UnixEpoch() || time == absl::InfiniteFuture()) return NoInstantError(text);
  return time;
}

bool IsClockText(const std::string& text) { return ParseClockReading(text).has_value(); }

}  // namespace holdfast::cli
