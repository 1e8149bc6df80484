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
// Changes of the clocks for daylight saving time are handled as in Debian's cron(8):
//   - If the minute or the hour begins with `*`, the job follows real time. It is due at each
//     matching local time that exists, and twice if the clocks show that time twice.
//   - Any other job is neither skipped nor run twice. If the clocks skip its times, it is due once,
//     right after the change. If the clocks show its time twice, it is due the first time.
class CronTimes {
 public:
  // Parses a cron expression such as "30 2 * * mon-fri", whose times are local times in `zone`.
  // `zone` is an IANA name such as "Europe/Berlin", and has no effect on an interval.
  //
  // `fields` has five fields, separated by spaces or tabs: minute (0-59), hour (0-23), day of month
  // (1-31), month (1-12, jan or january) and day of week (0-7, sun or sunday; 0 and 7 are Sunday).
  // Letter case does not matter. The full syntax is in docs/reference/jobs.md, Schedules.
  //   - Each field is a list of `*`, values and ranges, which may wrap: `1,3`, `1-5`, `22-2`. Each
  //     of these may have a step: `*/15`, `10-50/20`, `5/15`.
  //   - The day of month may be `L` (the last), `L-3`, `LW` or `15W` (the nearest day from Monday
  //     to Friday). The day of week may be `5L` (the last Friday) or `5#2` (the second Friday). In
  //     both day fields, `?` means `*`.
  //   - If neither day field begins with `*` or is `?`, it is enough that one of them matches: `0 0
  //     13 * fri` is each 13th and each Friday.
  //   - Instead of the five fields, you may write @hourly, @daily, @midnight, @weekly, @monthly,
  //     @yearly or @annually, or an interval such as `@every 1h30m` (see Every).
  //
  // Errors: kInvalidArgument names the invalid field and what is allowed there. The same error
  //   reports a schedule that is never due (30 February), a zone that the system's tzdata does not
  //   have, and a zone that depends on the host ("localtime", or a path).
  // Limits: there are no fields for seconds or years, and no @reboot, `H` or `~`. A step may not
  //   exceed the number of the field's values, because `*/90` minutes would mean every hour.
  static absl::StatusOr<CronTimes> Parse(std::string_view fields, std::string_view zone = "UTC");

  // Returns a schedule that is due at each multiple of `period` since 1970-01-01 00:00 UTC, so all
  // hosts compute the same times.
  // Errors: kInvalidArgument if `period` is not 1 s to 366 days.
  static absl::StatusOr<CronTimes> Every(std::chrono::seconds period);

  // Returns the first time after `time` at which the job is due.
  // Limits: a `time` before the year 1 counts as the start of that year. After the year 9999 no job
  //   is due, and the result is sys_seconds::max().
  std::chrono::sys_seconds After(std::chrono::sys_seconds time) const;

  // Returns the expression from which Parse would create this schedule, with single spaces between
  // its fields. For an interval, it has the form "@every 90s".
  const std::string& text() const;

  // Returns the name of the schedule's time zone, as Parse accepts it. For an interval, it is
  // "UTC".
  const std::string& zone() const;

 private:
  explicit CronTimes(std::shared_ptr<const detail::CronRule> rule) : rule_(std::move(rule)) {}

  std::shared_ptr<const detail::CronRule> rule_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CRON_H_
