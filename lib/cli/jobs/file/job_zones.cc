#include "cli/jobs/file/job_zones.h"

#include <algorithm>
#include <bitset>
#include <chrono>
#include <ctime>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "cli/common/process.h"
#include "config/sources.h"
#include "holdfast/cron.h"
#include "jobs/cron/zone.h"

namespace holdfast::cli {
namespace {

// Asks the C library, as cron does, because it also understands rules such as TZ=CET-1CEST.
bool HostUsesUtc() {
  // Without tzdata, a name such as Etc/GMT or Asia/Tokyo still says where the host is.
  const std::string name = config::GetVariable("TZ");
  for (const char* const alias : {"/GMT", "/GMT0", "/Greenwich", "/UCT", "/Universal", "/Zulu"}) {
    if (name.ends_with(alias)) return true;
  }
  const bool names_place = name.contains('/') && !name.ends_with("/localtime");
  if (names_place && LacksLocalZone()) return false;
  tzset();
  const auto now = std::chrono::system_clock::now();
  // London has the offset 0 for five months.
  return std::ranges::all_of(std::vector{0, 90, 180, 270}, [now](int days) {
    const std::time_t time = std::chrono::system_clock::to_time_t(now + std::chrono::days(days));
    std::tm local{};
    return localtime_r(&time, &local) != nullptr && local.tm_gmtoff == 0;
  });
}

// Whether a schedule with these fields is due at each of the first `count` multiples of `step`.
bool IsDueAtEachStep(const std::string& fields, std::chrono::seconds step, int count) {
  const absl::StatusOr<CronTimes> times = CronTimes::Parse(fields);
  if (!times.ok()) return false;
  for (int i = 0; i < count; ++i) {
    const std::chrono::sys_seconds time(i * step);
    if (times->After(time) != time + step) return false;
  }
  return true;
}

bool RepeatsEachQuarterHour(const std::string& minute_field) {
  constexpr int kHour = 60;
  constexpr int kQuarter = 15;
  const absl::StatusOr<CronTimes> times = CronTimes::Parse(minute_field + " * * * *");
  if (!times.ok()) return false;
  std::bitset<kHour> minutes;
  for (int minute = 0; minute < kHour; ++minute) {
    const std::chrono::sys_seconds time = std::chrono::sys_seconds() + std::chrono::minutes(minute);
    minutes[minute] = times->After(time - std::chrono::seconds(1)) == time;
  }
  return minutes == (minutes << kQuarter | minutes >> (kHour - kQuarter));
}

// Zones differ by multiples of a quarter of an hour.
bool IsSameInAllZones(const CronTimes& times) {
  constexpr int kDaysUntilCalendarRepeats = 28 * 366;
  if (times.text().starts_with("@every")) return true;
  const std::vector<std::string> fields = absl::StrSplit(times.text(), ' ');
  if (fields.size() != 5) return false;
  const std::string& minute = fields[0];
  const std::string& hour = fields[1];
  const std::string days = absl::StrCat(fields[2], " ", fields[3], " ", fields[4]);
  // Only such a job runs in both occurrences of an hour that the clocks repeat.
  const bool follows_clock = minute.starts_with('*') || hour.starts_with('*');
  return follows_clock && RepeatsEachQuarterHour(minute) &&
         IsDueAtEachStep(absl::StrCat("0 ", hour, " * * *"), std::chrono::hours(1), 24) &&
         (days == "* * *" ||
          IsDueAtEachStep("0 0 " + days, std::chrono::days(1), kDaysUntilCalendarRepeats));
}

}  // namespace

absl::Status CheckZoneName(const std::string& zone) { return detail::FindZone(zone).status(); }

const Job* FirstJobThatNeedsZone(const std::vector<Job>& jobs) {
  if (HostUsesUtc()) return nullptr;
  std::set<std::string> checked;
  for (const Job& job : jobs) {
    if (job.has_stated_zone || !job.enabled) continue;
    const bool is_new = checked.insert(job.times.text()).second;
    if (is_new && !IsSameInAllZones(job.times)) return &job;
  }
  return nullptr;
}

}  // namespace holdfast::cli
