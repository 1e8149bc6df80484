// Each wrong schedule and zone is refused with its true cause.
#include "holdfast/cron.h"
#include "support/status_matchers.h"

namespace holdfast::testing::cron_errors_test {
namespace {

struct ErrorCase {
  std::string fields;
  std::vector<const char*> named;
};

void ExpectErrors(const std::vector<ErrorCase>& cases) {
  for (const ErrorCase& it : cases) {
    const auto times = CronTimes::Parse(it.fields);
    for (const char* part : it.named) {
      EXPECT_THAT(times, StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr(part)))
          << it.fields;
    }
  }
}

TEST(CronErrorTest, TheFieldAndWhatIsAllowedAreNamed) {
  ExpectErrors({
      {"60 * * * *", {"in the minute, \"60\" must be 0 to 59"}},
      {"* 24 * * *", {"in the hour, \"24\" must be 0 to 23"}},
      {"* * 0 * *", {"in the day of month, \"0\" must be 1 to 31"}},
      {"* * * 1-13 *", {"in the month, \"13\" must be 1 to 12 or jan to dec"}},
      {"* * * * 8", {"in the day of week, \"8\" must be 0 to 7 or sun to sat"}},
      {"* * * * mondays", {"\"mondays\" must be"}},
      {"* * * * mo", {"\"mo\" must be"}},
      {"* * * * weekday", {"\"weekday\" must be 0 to 7"}},
      {"* * * all *", {"\"all\" must be 1 to 12"}},
      {"* 2h * * *", {"\"2h\" must be 0 to 23"}},
      {"* * jul * *", {"in the day of month, \"jul\" is a month; the order is"}},
      {"* * * wed *", {"in the month, \"wed\" is a day of week"}},
      {"1,,2 * * * *", {"in the minute, \"1,,2\" has an empty item"}},
      {"* 1, * * *", {"in the hour, \"1,\" has an empty item"}},
      {"99999999999 * * * *", {"\"99999999999\" must be"}},
  });
}

TEST(CronErrorTest, RangesAndSteps) {
  ExpectErrors({
      {"-5 * * * *", {"in the minute, \"-5\" is not a range"}},
      {"5- * * * *", {"\"5-\" is not a range"}},
      {"1-2-3 * * * *", {"\"1-2-3\" is not a range"}},
      {"/5 * * * *", {"\"/5\" needs * or a value before the step"}},
      {"0 */36 * * *", {"@every"}},
      {"*/0 * * * *", {"in the minute, the step of \"*/0\" must be 1 to 60"}},
      {"*/90 * * * *", {"in the minute, the step of \"*/90\" must be 1 to 60"}},
      {"* */ * * *", {"in the hour, the step of \"*/\" must be 1 to 24"}},
      {"* */2/3 * * *", {"in the hour, the step of \"*/2/3\" must be 1 to 24"}},
  });
}

TEST(CronErrorTest, BothReadingsAreNamed) {
  ExpectErrors({
      {"0 0 * * mon/2", {"two ways", "write 1-6/2 or 1-7/2"}},
      {"0 0 * * 7/2", {"two ways", "write 0-6/2 or 7-7/2"}},
      {"0 0 25-5/2 * *", {"two ways", "last day", "day 31"}},
      {"0 0 * * L", {"two ways", "last day of the week", "last day of the month"}},
  });
}

TEST(CronErrorTest, MisplacedMarks) {
  ExpectErrors({
      {"L * * * *", {"in the minute, \"L\" has L, which belongs in the day of month or"}},
      {"0 0 5#2 * *", {"has #, which belongs in the day of week"}},
      {"0 0 * * 5W", {"has W, which belongs in the day of month"}},
      {"? * * * *", {"in the minute", "? must be the whole day of month or day of week"}},
      {"0 0 ?,1 * *", {"? must be the whole"}},
      {"0 0 * * 8L", {"\"8\" must be 0 to 7"}},
  });
  for (const std::string day : {"5L", "L-31", "L-", "15-L", "L/2", "W", "0W", "1-5W", "L-3W"}) {
    ExpectErrors({{"0 0 " + day + " * *", {"must be L (the last day), L-1 to L-30"}}});
  }
  for (const std::string day : {"5#0", "5#6", "5#", "#2", "L5", "5#L", "1-5L", "*#1", "5#1#2"}) {
    ExpectErrors({{"0 0 * * " + day, {"must be one day followed by L or by #1 to #5"}}});
  }
}

TEST(CronErrorTest, DialectsOfOtherSchedulers) {
  ExpectErrors({
      {"H * * * *", {"hashed value", "spread"}},
      {"0 H(0-7)/2 * * *", {"in the hour", "hashed value"}},
      {"0~30 * * * *", {"random value", "spread"}},
      {"0 0 * * ~", {"random value"}},
      {"0 0 12 * * ?", {"the number of fields is 6", "Spring) or the year", "Sunday as 1"}},
      {"0 0 12 ? * MON-FRI", {"the number of fields is 6", "seconds"}},
      {"0 15 10 ? * 6L 2027-2030", {"the number of fields is 7", "Spring) and the year"}},
      {"CRON_TZ=Asia/Tokyo 0 0 * * *", {"the time zone is not part of the schedule"}},
      {"rate(5 minutes)", {"of AWS are not supported"}},
  });
}

TEST(CronErrorTest, OtherNumbersOfWords) {
  ExpectErrors({
      {"", {"the number of fields is 0", "five fields (minute, hour,", "@hourly"}},
      {"* * * *", {"the number of fields is 4"}},
      {"0 0 * * /bin/report", {"the number of fields is 4", "looks like a command"}},
      {"0 0 * * ./report --all", {"the number of fields is 4", "looks like a command"}},
      {"0 0 * * * report", {"ends before \"report\"; a command"}},
      {"0 0 * * * root echo 'a'", {"ends before \"root\"; a command"}},
      {"0 0 * * * # nightly", {"a comment"}},
      {"0, 30 * * * *", {"a blank splits the field \"0, 30\""}},
      {"0 0 * * mon - fri", {"a blank splits the field \"mon -\""}},
      {"* /5 * * * *", {"a blank splits the field \"* /5\""}},
  });
}

TEST(CronErrorTest, Nicknames) {
  ExpectErrors({
      {"@reboot", {"@reboot is not a time", "holdfast run", "holdfast elect"}},
      {"@Reboot /bin/start", {"@reboot is not a time"}},
      {"@often", {"@often is unknown", "@hourly"}},
      {"daily", {"the @ is missing: write @daily"}},
      {"every 5m", {"the @ is missing: write @every"}},
      {"@daily /bin/report", {"ends before \"/bin/report\"; a command"}},
  });
}

TEST(CronErrorTest, Intervals) {
  ExpectErrors({
      {"@every", {"needs a duration"}},
      {"@every 90", {"needs a unit"}},
      {"@every 1500ms", {"whole number of seconds"}},
      {"@every 0s", {"at least 1s"}},
      {"@every -5s", {"is not a duration"}},
      {"@every 367d", {"up to a year"}},
      {"@every 1h 30m", {"one duration without blanks"}},
      {"@every 5 minutes", {"one duration without blanks"}},
      {"@every 5m report", {"ends before \"report\""}},
  });
}

TEST(CronErrorTest, CharactersThatLookRight) {
  ExpectErrors({
      {"0\u00a00 * * *", {"\\xc2\\xa0 is a Unicode blank"}},
      {"@every\u20095m", {"a Unicode blank"}},
      {"0 0 * * 1\u20135", {"a Unicode dash"}},
      {"\ufeff@daily", {"an invisible Unicode character"}},
      {"\u201c0 0 * * *\u201d", {"a quotation mark"}},
      {"'@daily'", {"a quotation mark"}},
      {"0 0 * * *\n0 1 * * *", {"a line break"}},
      {"0 0 \uff0a * *", {"is not printable ASCII"}},
  });
}

TEST(CronErrorTest, ADateThatNeverComes) {
  ExpectErrors({
      {"0 0 30 2 *", {"\"0 0 30 2 *\"", "this date never comes"}},
      {"0 0 31 2,4,6,9,11 *", {"this date never comes"}},
      {"0 0 30 feb */2", {"this date never comes", "one that the month has"}},
      {"0 0 L-29 2 *", {"this date never comes", "one that the month has"}},
      {"0 0 31W 4 ?", {"this date never comes"}},
      {"0 0 */20 * fri#2", {"this date never comes", "no day matches both"}},
      {"0 0 LW * */7", {"this date never comes", "no day matches both"}},
  });
  EXPECT_THAT(CronTimes::Parse("0 0 31 4,5 *"), IsOk());
  EXPECT_THAT(CronTimes::Parse("0 0 L-28 2 */7"), IsOk());
}

TEST(CronErrorTest, ATimeThatTheClocksAlwaysSkip) {
  for (const char* fields : {"* 2 * 3 0L", "*/5 2 25-31 3 */7"}) {
    EXPECT_THAT(CronTimes::Parse(fields, "Europe/Berlin"),
                StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("Europe/Berlin skip it")));
    EXPECT_THAT(CronTimes::Parse(fields, "Asia/Tokyo"), IsOk());
  }
  EXPECT_THAT(CronTimes::Parse("30 2 * 3 0L", "Europe/Berlin"), IsOk());
}

TEST(CronErrorTest, MessagesArePrintable) {
  EXPECT_THAT(CronTimes::Parse("\x1b[2J\n * * * *"),
              StatusIs(absl::StatusCode::kInvalidArgument,
                       AllOf(HasSubstr("\\x1b[2J\\x0a"), Not(HasSubstr("\x1b")))));
  EXPECT_THAT(CronTimes::Parse("@\x1b"),
              StatusIs(absl::StatusCode::kInvalidArgument,
                       AllOf(HasSubstr("@\\x1b"), Not(HasSubstr("\x1b")))));
}

void ExpectZoneErrors(std::initializer_list<std::string> zones, const std::string& cause) {
  for (const std::string& zone : zones) {
    for (const char* fields : {"@daily", "@every 1h"}) {
      EXPECT_THAT(CronTimes::Parse(fields, zone),
                  StatusIs(absl::StatusCode::kInvalidArgument,
                           AllOf(HasSubstr("time zone \"" + zone + "\" "), HasSubstr(cause))));
    }
  }
}

TEST(CronErrorTest, ZonesThatDifferBetweenHosts) {
  ExpectZoneErrors({"localtime", "Local", "posixrules", "posix/localtime", "libc:localtime",
                    "/etc/localtime", "./localtime"},
                   "is not a known IANA name");
  ExpectZoneErrors({"/usr/share/zoneinfo/UTC", "../zoneinfo/UTC", "Etc/../UTC", "file:UTC", ":UTC"},
                   "is not a known IANA name");
}

TEST(CronErrorTest, UnknownZones) {
  ExpectZoneErrors({"Europe/Berlni", "", "Europe", "CEST", "europe/berlin", "Europe/Berlin ",
                    "+02:00", "UTC+2", "right/Europe/Berlin"},
                   "write an exact name such as Europe/Berlin, or UTC");
}

TEST(CronErrorTest, AHostWithoutTzdata) {
  const char* const set = std::getenv("TZDIR");
  const std::string before = set == nullptr ? "" : set;
  setenv("TZDIR", "/nonexistent", 1);
  // No other test uses this zone, so Abseil has not cached it.
  ExpectZoneErrors({"Europe/Vaduz"}, "/nonexistent has no time zones: install the package tzdata");
  EXPECT_THAT(CronTimes::Parse("@daily", "UTC"), IsOk());
  setenv("TZDIR", before.c_str(), 1);  // Empty counts as unset.
}

}  // namespace
}  // namespace holdfast::testing::cron_errors_test
