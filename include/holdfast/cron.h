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

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/standard.h"

namespace holdfast {

namespace detail {
struct CronRule;
}  // namespace detail

// The schedule of a job: the times at which the job is due. Create a schedule with Parse, from a
// crontab(5) expression and a time zone, or with Every, from an interval. Copies are cheap, and any
// thread may call any member.
//
// Changes of the clocks for daylight saving time are handled as in Debian's cron(8):
//   - If the minute or hour field begins with `*`, the job is due whenever the local clock shows a
//     matching time. So it is not due at times that the clocks skip, and is due twice at times that
//     they repeat.
//   - Any other job is neither skipped nor run twice. If the clocks skip one or more of its times,
//     the job is due once, right after the change. If the clocks repeat one of its times, the job
//     is due only the first time.
//
// A schedule follows updates of tzdata. Its zone is read again by each call of Parse for that zone,
// and every few seconds while a scheduler runs in the process.
class CronTimes {
 public:
  // Parses a cron expression such as "30 2 * * mon-fri", whose times are local times in `zone`.
  // `zone` is an IANA name such as "Europe/Berlin", and has no effect on an `@every` interval.
  //
  // `fields` has five fields, separated by spaces or tabs: minute (0-59), hour (0-23), day of month
  // (1-31), month (1-12, jan or january) and day of week (0-7, sun or sunday; 0 and 7 are Sunday).
  // Letter case does not matter. The full syntax is in docs/reference/jobs.md, Schedules.
  //   - Each field is a list of `*`, values and ranges, which may wrap: `1,3`, `1-5`, `22-2`. Each
  //     of these may have a step: `*/15`, `10-50/20`, `5/15`.
  //   - The day of month may be `L` (the last), `L-3`, `LW` or `15W` (the nearest day from Monday
  //     to Friday). The day of week may be `5L` (the last Friday) or `5#2` (the second Friday). In
  //     both day fields, `?` means `*`.
  //   - If both day fields are restricted, that is, neither begins with `*` or is `?`, the job is
  //     due on days that match either field. For example, `0 0 13 * fri` is due on each 13th and on
  //     each Friday.
  //   - Instead of the five fields, you may write @hourly, @daily, @midnight, @weekly, @monthly,
  //     @yearly or @annually, or an interval such as `@every 1h30m` (see Every).
  //
  // Errors: kInvalidArgument if a field is invalid, with a message that names the field and says
  //   what it allows. The code is the same for a schedule that is never due (30 February), for a
  //   zone that is missing from the system's tzdata, and for a zone that depends on the host
  //   ("localtime", or a path).
  // Limits: there are no fields for seconds or years, and no @reboot, `H` or `~`. A step may not be
  //   larger than the field's range. For example, `*/90` is refused for minutes, because it would
  //   mean every hour instead of every 90 minutes.
  static absl::StatusOr<CronTimes> Parse(std::string_view fields, std::string_view zone = "UTC");

  // Returns a schedule that is due at each multiple of `period` since 1970-01-01 00:00 UTC, so all
  // hosts compute the same times.
  // Errors: kInvalidArgument if `period` is not 1 s to 366 days.
  static absl::StatusOr<CronTimes> Every(std::chrono::seconds period);

  // Returns the first time after `time` at which the job is due.
  // Limits: a `time` before the year 1 counts as the start of that year. After the year 9999 no job
  //   is due, and the result is sys_seconds::max().
  std::chrono::sys_seconds After(std::chrono::sys_seconds time) const;

  // Returns the schedule as a cron expression that Parse accepts, with single spaces between the
  // fields. For an interval, the result has the form "@every 90s".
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
