// The schedule of a job, in crontab(5) syntax or as an interval.
//
//   absl::StatusOr<CronTimes> times = CronTimes::Parse("30 2 * * mon-fri", "Europe/Berlin");
//   std::chrono::sys_seconds next = times->After(now);
#ifndef HOLDFAST_CRON_H_
#define HOLDFAST_CRON_H_

#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "holdfast/detail/standard.h"

namespace holdfast {

namespace detail {
struct CronRule;
}  // namespace detail

// The times at which a job is due. Parse follows crontab(5), in a given time zone. Copies are
// cheap, and any thread may call any member.
//
// Changes of the clocks (daylight saving) are handled as Debian's cron(8) does:
//   If the minute or the hour begins with `*`, the job runs by real time: at each local time that
//   exists, and twice if the clocks show this time twice.
//   All other jobs are neither lost nor doubled. If the clocks skip times of a job, the job is due
//   once, right after the change. If the clocks show a time twice, the job is due at the first.
class CronTimes {
 public:
  // `fields` are minute (0-59), hour (0-23), day of month (1-31), month (1-12, jan or january) and
  // day of week (0-7, sun or sunday; 0 and 7 are Sunday), with blanks or tabs between them. Each
  // field is a list of `*`, values and ranges, which may wrap: `1,3`, `1-5`, `22-2`. Each may have
  // a step: `*/15`, `10-50/20`, `5/15`. The day of month may have `L` (the last), `L-3`, `LW` and
  // `15W` (the nearest from Monday to Friday), and the day of week `5L` (the last Friday) and `5#2`
  // (the second). A day field of `?` is `*`. Instead of the fields, there may be one of @hourly,
  // @daily, @midnight, @weekly, @monthly, @yearly and @annually, or `@every 1h30m` (see Every).
  // Letter case does not matter. docs/reference/jobs.md is the reference.
  // If neither the day of month nor the day of week begins with `*` or is `?`, it is enough that
  // one of them matches: `0 0 13 * fri` is each 13th and each Friday.
  // `zone` is an IANA name such as "Europe/Berlin". It has no effect on an interval.
  // Errors: kInvalidArgument names the invalid field and what is allowed, a schedule that never
  //   comes (30 February), a zone that the system's tzdata does not have, or one that depends on
  //   the host ("localtime", a path).
  // Limits: there are no seconds, no years, no @reboot, and no `H` and `~`. A step is at most the
  //   number of the field's values: `*/90` minutes would mean every hour.
  static absl::StatusOr<CronTimes> Parse(std::string_view fields, std::string_view zone = "UTC");

  // Returns a schedule that is due at each multiple of `period` since 1970-01-01 00:00 UTC, so all
  // machines compute the same times.
  // Errors: kInvalidArgument if `period` is not 1 s to 366 days.
  static absl::StatusOr<CronTimes> Every(std::chrono::seconds period);

  // Returns the first time after `time` at which the job is due.
  // Limits: a `time` before the year 1 counts as the start of that year. After the year 9999 no job
  //   is due, and the result is sys_seconds::max().
  std::chrono::sys_seconds After(std::chrono::sys_seconds time) const;

  // Return the arguments for which Parse returns this schedule. The text has single blanks between
  // its fields. For an interval, it is "@every 90s", and the zone is "UTC".
  const std::string& text() const;
  const std::string& zone() const;

 private:
  explicit CronTimes(std::shared_ptr<const detail::CronRule> rule) : rule_(std::move(rule)) {}

  std::shared_ptr<const detail::CronRule> rule_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CRON_H_
