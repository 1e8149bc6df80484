#include "base/time.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/text.h"
#include "holdfast/options.h"

namespace holdfast::core {
namespace {

struct DurationUnit {
  std::string_view name;
  milliseconds length;
};

// "ms" comes before "m", with which it begins.
constexpr std::array<DurationUnit, 6> kDurationUnits = {{{"ms", milliseconds(1)},
                                                         {"s", std::chrono::seconds(1)},
                                                         {"m", std::chrono::minutes(1)},
                                                         {"h", std::chrono::hours(1)},
                                                         {"d", std::chrono::days(1)},
                                                         {"w", std::chrono::weeks(1)}}};

}  // namespace

absl::StatusOr<milliseconds> ParseDuration(std::string_view text) {
  return ParseDuration(text, kWaitForever);
}

absl::StatusOr<milliseconds> ParseDuration(std::string_view text, milliseconds year) {
  const std::string shown = "'" + Printable(text) + "'";
  milliseconds sum(0);
  do {
    const std::size_t digits = text.find_first_not_of("0123456789");
    if (digits == text.npos && !text.empty()) {
      return InvalidArgument(shown + " needs a unit, such as 5s");
    }
    const auto number = ParseNumber<std::int64_t>(text.substr(0, digits));
    const auto unit = std::ranges::find_if(kDurationUnits, [&](const DurationUnit& it) {
      return number && text.substr(digits).starts_with(it.name);
    });
    if (!number || unit == kDurationUnits.end() || *number > (year - sum) / unit->length) {
      return InvalidArgument(
          shown + " is not a duration of up to a year, such as 500ms, 10s, 2m, 1h30m, 1d or 2w");
    }
    sum += *number * unit->length;
    text.remove_prefix(digits + unit->name.size());
  } while (!text.empty());
  return sum;
}

std::string FormatDuration(milliseconds duration) {
  const std::int64_t ms = duration.count(), seconds = ms / 1'000, minutes = seconds / 60;
  if (seconds < 1) return absl::StrCat(ms, " ms");
  const std::int64_t tenths = ms / 100;
  if (minutes < 1) return absl::StrCat(static_cast<double>(tenths) / 10, " s");
  if (minutes < 60) return absl::StrCat(minutes, " min ", seconds % 60, " s");
  const std::int64_t hours = minutes / 60;
  if (hours < 48) return absl::StrCat(hours, " h ", minutes % 60, " min");
  return absl::StrCat(hours / 24, " d ", hours % 24, " h");
}

std::string FormatUtc(std::chrono::sys_time<milliseconds> time) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S UTC",
                          absl::FromUnixMillis(time.time_since_epoch().count()),
                          absl::UTCTimeZone());
}

}  // namespace holdfast::core
