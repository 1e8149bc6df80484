// The times of jobs, for each form of a schedule.
#include "jobs/cron_texts.h"
#include "support/googletest.h"

namespace holdfast::testing::cron_test {
namespace {

TEST(CronTimesTest, OneOfTwoRestrictedDaysIsEnough) {
  EXPECT_THAT(
      Due("0 0 13 * fri", "UTC", "2027-08-30 00:00", 4),
      ElementsAre("2027-09-03 00:00", "2027-09-10 00:00", "2027-09-13 00:00", "2027-09-17 00:00"));
}

TEST(CronTimesTest, BothDaysMustMatchIfOneBeginsWithAStar) {
  EXPECT_THAT(Due("0 0 */13 * fri", "UTC", "2027-08-01 00:00", 2),
              ElementsAre("2027-08-27 00:00", "2027-10-01 00:00"));
  EXPECT_THAT(Due("0 0 13 * */5", "UTC", "2027-08-01 00:00", 2),
              ElementsAre("2027-08-13 00:00", "2028-02-13 00:00"));
  EXPECT_THAT(Due("0 0 13 * *", "UTC", "2027-08-30 00:00", 2),
              ElementsAre("2027-09-13 00:00", "2027-10-13 00:00"));
}

TEST(CronTimesTest, ListsRangesStepsAndBlanks) {
  EXPECT_THAT(Due("\t10-50/20,5  0 * * * ", "UTC", "2027-01-01 00:00", 5),
              ElementsAre("2027-01-01 00:05", "2027-01-01 00:10", "2027-01-01 00:30",
                          "2027-01-01 00:50", "2027-01-02 00:05"));
}

// 1 January 2027 is a Friday.
TEST(CronTimesTest, NamesInAnyCase) {
  EXPECT_THAT(Due("0 0 * FEB,Dec-dec MON-tue", "UTC", "2027-02-02 00:00"),
              ElementsAre("2027-02-08 00:00", "2027-02-09 00:00", "2027-02-15 00:00"));
  EXPECT_THAT(Due("0 0 * * sat-Sun", "UTC", "2027-01-01 00:00"),
              ElementsAre("2027-01-02 00:00", "2027-01-03 00:00", "2027-01-09 00:00"));
}

TEST(CronTimesTest, SundayIs0And7) {
  for (const char* fields :
       {"0 0 * * 0", "0 0 * * 7", "0 0 * * sun", "@weekly", "0 0 * * sun-sun"}) {
    EXPECT_THAT(Due(fields, "UTC", "2027-01-01 00:00", 2),
                ElementsAre("2027-01-03 00:00", "2027-01-10 00:00"))
        << fields;
  }
}

TEST(CronTimesTest, Nicknames) {
  const auto next = [](const char* name) { return Due(name, "UTC", "2027-01-31 05:06", 1)[0]; };
  EXPECT_EQ(next("@hourly"), "2027-01-31 06:00");
  EXPECT_EQ(next("@daily"), "2027-02-01 00:00");
  EXPECT_EQ(next("@midnight"), "2027-02-01 00:00");
  EXPECT_EQ(next("@weekly"), "2027-02-07 00:00");
  EXPECT_EQ(next("@monthly"), "2027-02-01 00:00");
  EXPECT_EQ(next("@yearly"), "2028-01-01 00:00");
  EXPECT_EQ(next("@annually"), "2028-01-01 00:00");
}

TEST(CronTimesTest, TheLeapDayOf2100DoesNotExist) {
  EXPECT_THAT(Due("0 0 29 2 *", "UTC", "2095-01-01 00:00"),
              ElementsAre("2096-02-29 00:00", "2104-02-29 00:00", "2108-02-29 00:00"));
}

TEST(CronTimesTest, SecondsAreRoundedUp) {
  const CronTimes times = MustParse("* * * * *");
  EXPECT_EQ(times.After(At("2027-01-01 00:00") - 1s), At("2027-01-01 00:00"));
  EXPECT_EQ(times.After(At("2027-01-01 00:00") + 1s), At("2027-01-01 00:01"));
  EXPECT_EQ(times.After(At("1969-12-31 23:58") + 59s), At("1969-12-31 23:59"));
}

TEST(CronTimesTest, TheCalendarEnds) {
  const CronTimes times = MustParse("0 0 1 1 *", "Europe/Berlin");
  EXPECT_EQ(times.After(sys_seconds::min()), times.After(At("0001-01-01 00:00")));
  EXPECT_EQ(times.After(At("9998-06-01 00:00")), At("9998-12-31 23:00"));
  EXPECT_EQ(times.After(At("9999-06-01 00:00")), sys_seconds::max());
  EXPECT_EQ(times.After(sys_seconds::max()), sys_seconds::max());
}

// The next days of a schedule at midnight, as "01-31 02-28".
std::string Days(const std::string& day_fields, const std::string& after, int count = 3) {
  std::string days;
  for (const std::string& time : Due("0 0 " + day_fields, "UTC", after + " 00:00", count)) {
    days += (days.empty() ? "" : " ") + time.substr(5, 5);
  }
  return days;
}

TEST(CronTimesTest, LastDaysOfTheMonth) {
  EXPECT_EQ(Days("L * *", "2027-01-01", 4), "01-31 02-28 03-31 04-30");
  EXPECT_EQ(Days("l 2 ?", "2027-01-01", 2), "02-28 02-29");
  EXPECT_EQ(Days("L-3 * *", "2027-01-01"), "01-28 02-25 03-28");
  EXPECT_EQ(Days("L-30 * *", "2027-01-01"), "03-01 05-01 07-01");
  EXPECT_EQ(Days("15,L * *", "2027-01-01"), "01-15 01-31 02-15");
}

TEST(CronTimesTest, TheNearestWeekdayStaysInItsMonth) {
  EXPECT_EQ(Days("15W 5,6,8 *", "2027-01-01"), "05-14 06-15 08-16");
  EXPECT_EQ(Days("1W 5,8 *", "2027-01-01", 2), "05-03 08-02");
  EXPECT_EQ(Days("31W * *", "2027-01-01"), "01-29 03-31 05-31");
  EXPECT_EQ(Days("LW * *", "2027-01-01"), "01-29 02-26 03-31");
}

TEST(CronTimesTest, LastAndNthDaysOfTheWeek) {
  EXPECT_EQ(Days("* * 5L", "2027-01-01"), "01-29 02-26 03-26");
  EXPECT_EQ(Days("? * fri#2", "2027-01-01"), "01-08 02-12 03-12");
  EXPECT_EQ(Days("* * 5#5", "2027-01-01"), "01-29 04-30 07-30");
  EXPECT_EQ(Days("* * 7#1,WEDL", "2027-01-01"), "01-03 01-27 02-07");
  EXPECT_THAT(Due("0 0 * 2 1#5", "UTC", "2073-01-01 00:00", 1), ElementsAre("2112-02-29 00:00"));
}

TEST(CronTimesTest, MarkedDaysAreRestrictedDays) {
  EXPECT_EQ(Days("L * mon#1", "2027-01-01"), "01-04 01-31 02-01");
  EXPECT_EQ(Days("*/2 * 5L", "2027-01-01", 2), "01-29 06-25");
  EXPECT_EQ(Days("30 2 mon", "2027-01-01", 1), "02-01");
}

TEST(CronTimesTest, FormsThatMeanTheSame) {
  const std::vector<std::pair<const char*, const char*>> pairs = {
      {"0 22-0 * * *", "0 0,22,23 * * *"},
      {"58-0 0 * * *", "0,58,59 0 * * *"},
      {"0 21-4/2 * * *", "0 1,3,21,23 * * *"},
      {"0 0 30-2 nov-feb *", "0 0 1,2,30,31 1,2,11,12 *"},
      {"0 0 * * fri-mon", "0 0 * * 0,1,5,6"},
      {"0 0 * * fri-tue/2", "0 0 * * 0,2,5"},
      {"0 0 * * 7-1", "0 0 * * 0,1"},
      {"0 0 * * 7-0", "0 0 * * 0"},
      {"0 0 * * 0-7", "0 0 * * *"},
      {"0/20 0 * * *", "0,20,40 0 * * *"},
      {"5/20 0 1/10 feb/6 *", "5,25,45 0 1,11,21,31 2,8 *"},
      {"0 0 * * 2/2", "0 0 * * 2,4,6"},
      {"0 0 * April,JULY,sept Monday-WEDNESDAY,thurs", "0 0 * 4,7,9 1-4"},
      {"0 0 13 * ?", "0 0 13 * *"},
      {"0 0 ? * fri", "0 0 * * 5"},
      {"@Daily", "0 0 * * *"}};
  for (const auto& [form, plain] : pairs) {
    EXPECT_EQ(Due(form, "UTC", "2027-01-01 00:00", 40), Due(plain, "UTC", "2027-01-01 00:00", 40))
        << form;
  }
}

TEST(CronTimesTest, AnIntervalIgnoresTheZone) {
  EXPECT_THAT(Due("@every 1h30m", "Asia/Kathmandu", "2027-01-01 00:00", 2),
              ElementsAre("2027-01-01 01:30", "2027-01-01 03:00"));
  EXPECT_THAT(Due("@every 1w", "UTC", "2027-01-01 00:00", 1), ElementsAre("2027-01-07 00:00"));
}

void ExpectStored(const CronTimes& times, const char* text, const char* zone) {
  EXPECT_EQ(times.text(), text);
  EXPECT_EQ(times.zone(), zone);
  const CronTimes again = MustParse(times.text(), times.zone());
  EXPECT_EQ(again.text(), text);
  EXPECT_EQ(again.zone(), zone);
  EXPECT_EQ(again.After(At("2027-01-01 00:00")), times.After(At("2027-01-01 00:00")));
}

TEST(CronTimesTest, TextAndZoneGiveTheSameSchedule) {
  const char* const tokyo = "Asia/Tokyo";
  ExpectStored(MustParse(" 0\t22-0  ? * 5L\r\n", tokyo), "0 22-0 ? * 5L", tokyo);
  ExpectStored(MustParse("@HOURLY\n", tokyo), "@hourly", tokyo);
  ExpectStored(MustParse(" @Every\t1h30m ", tokyo), "@every 5400s", "UTC");
  ExpectStored(MustParse("@every 2000ms"), "@every 2s", "UTC");
  ExpectStored(CronTimes::Every(std::chrono::days(366)).value(), "@every 31622400s", "UTC");
}

}  // namespace
}  // namespace holdfast::testing::cron_test
