// The times of jobs where the clocks change, as cron(8) has them.
#include "jobs/cron_texts.h"
#include "support/googletest.h"

namespace holdfast::testing::cron_changes_test {
namespace {

// All times are UTC, in 2027.
struct ChangeCase {
  const char* fields;
  std::string after;
  std::vector<std::string> due;
};

void ExpectDue(const char* zone, const std::vector<ChangeCase>& cases) {
  for (const ChangeCase& it : cases) {
    std::vector<std::string> due = it.due;
    for (std::string& time : due) time.insert(0, "2027-");
    EXPECT_EQ(Due(it.fields, zone, "2027-" + it.after, static_cast<int>(due.size())), due)
        << it.fields << " in " << zone << " after " << it.after;
  }
}

// At 01:00 UTC, the clocks go from 02:00 to 03:00 on 28 March, and from 03:00 to 02:00 on
// 31 October.
TEST(CronChangeTest, Berlin) {
  ExpectDue("Europe/Berlin",
            {
                {"30 2 * * *", "03-27 00:00", {"03-27 01:30", "03-28 01:00", "03-29 00:30"}},
                {"30 2 * * *", "10-30 00:00", {"10-30 00:30", "10-31 00:30", "11-01 01:30"}},
                {"30 2 * * *", "10-31 01:10", {"11-01 01:30"}},
                {"0 * * * *", "03-28 00:00", {"03-28 01:00", "03-28 02:00"}},
                {"0 * * * *", "10-30 23:00", {"10-31 00:00", "10-31 01:00", "10-31 02:00"}},
                {"*/15 * * * *", "03-28 00:30", {"03-28 00:45", "03-28 01:00", "03-28 01:15"}},
                {"*/15 * * * *", "10-31 00:30", {"10-31 00:45", "10-31 01:00", "10-31 01:15"}},
            });
}

// The clocks go from 02:00 to 03:00 on 14 March, at 07:00 UTC, and from 02:00 to 01:00 on
// 7 November, at 06:00 UTC.
TEST(CronChangeTest, NewYork) {
  ExpectDue("America/New_York",
            {
                {"30 2 * * *", "03-13 00:00", {"03-13 07:30", "03-14 07:00", "03-15 06:30"}},
                {"30 2 * * *", "11-06 00:00", {"11-06 06:30", "11-07 07:30", "11-08 07:30"}},
                {"30 1 * * *", "11-06 00:00", {"11-06 05:30", "11-07 05:30", "11-08 06:30"}},
                {"0 * * * *", "03-14 06:00", {"03-14 07:00", "03-14 08:00"}},
                {"0 * * * *", "11-07 04:00", {"11-07 05:00", "11-07 06:00", "11-07 07:00"}},
                {"*/15 * * * *", "03-14 06:30", {"03-14 06:45", "03-14 07:00"}},
                {"*/15 * * * *", "11-07 05:30", {"11-07 05:45", "11-07 06:00"}},
            });
}

// The clocks go from 02:00 to 01:30 on 4 April, and from 02:00 to 02:30 on 3 October. In UTC, this
// is 15:00 and 15:30 of the day before.
TEST(CronChangeTest, LordHoweChangesByHalfAnHour) {
  ExpectDue("Australia/Lord_Howe",
            {
                {"30 2 * * *", "04-02 00:00", {"04-02 15:30", "04-03 16:00", "04-04 16:00"}},
                {"45 1 * * *", "04-02 00:00", {"04-02 14:45", "04-03 14:45", "04-04 15:15"}},
                {"30 2 * * *", "10-01 00:00", {"10-01 16:00", "10-02 15:30", "10-03 15:30"}},
                {"15 2 * * *", "10-01 00:00", {"10-01 15:45", "10-02 15:30", "10-03 15:15"}},
                {"0 * * * *", "04-03 13:00", {"04-03 14:00", "04-03 15:30", "04-03 16:30"}},
                {"0 * * * *", "10-02 14:00", {"10-02 14:30", "10-02 16:00", "10-02 17:00"}},
                {"*/15 * * * *",
                 "04-03 14:30",
                 {"04-03 14:45", "04-03 15:00", "04-03 15:15", "04-03 15:30"}},
                {"*/15 * * * *", "10-02 15:00", {"10-02 15:15", "10-02 15:30", "10-02 15:45"}},
            });
}

// At 01:00 UTC, the clocks go from 01:00 to 03:00 on 28 March, and from 03:00 to 01:00 on
// 31 October.
TEST(CronChangeTest, TrollChangesByTwoHours) {
  ExpectDue("Antarctica/Troll",
            {
                {"30 2 * * *", "03-27 00:00", {"03-27 02:30", "03-28 01:00", "03-29 00:30"}},
                {"30 2 * * *", "10-30 00:00", {"10-30 00:30", "10-31 00:30", "11-01 02:30"}},
                {"0 * * * *", "03-28 00:00", {"03-28 01:00", "03-28 02:00"}},
                {"0 * * * *",
                 "10-30 23:00",
                 {"10-31 00:00", "10-31 01:00", "10-31 02:00", "10-31 03:00"}},
                {"*/15 * * * *", "03-28 00:30", {"03-28 00:45", "03-28 01:00"}},
                {"*/15 * * * *", "10-31 00:30", {"10-31 00:45", "10-31 01:00"}},
            });
}

// The clocks go from 24:00 to 23:00 on 3 April, which is 03:00 UTC of the next day, and from 00:00
// to 01:00 on 5 September, at 04:00 UTC.
TEST(CronChangeTest, SantiagoChangesAtMidnight) {
  ExpectDue("America/Santiago",
            {
                {"@daily", "04-03 00:00", {"04-03 03:00", "04-04 04:00"}},
                {"30 23 * * *", "04-04 00:00", {"04-04 02:30", "04-05 03:30"}},
                {"@daily", "09-04 00:00", {"09-04 04:00", "09-05 04:00", "09-06 03:00"}},
            });
}

// After 29 December came 31 December, at 10:00 UTC.
TEST(CronChangeTest, ApiaSkippedADay) {
  const char* zone = "Pacific/Apia";
  EXPECT_THAT(Due("30 2 * * *", zone, "2011-12-29 00:00"),
              ElementsAre("2011-12-29 12:30", "2011-12-30 10:00", "2011-12-30 12:30"));
  EXPECT_THAT(Due("0 12 30 12 *", zone, "2011-01-01 00:00", 2),
              ElementsAre("2011-12-30 10:00", "2012-12-29 22:00"));
  EXPECT_THAT(Due("0 */12 * * *", zone, "2011-12-29 12:00", 2),
              ElementsAre("2011-12-29 22:00", "2011-12-30 10:00"));
}

TEST(CronChangeTest, AStarInTheMinuteOrHourMeansRealTime) {
  ExpectDue("Europe/Berlin",
            {
                {"*/30 2 * * *", "03-27 12:00", {"03-29 00:00", "03-29 00:30"}},
                {"*/30 2 * * *",
                 "10-30 12:00",
                 {"10-31 00:00", "10-31 00:30", "10-31 01:00", "10-31 01:30", "11-01 01:00"}},
                {"@hourly", "10-31 00:00", {"10-31 01:00"}},
                {"0 0-23 * * *", "10-30 23:00", {"10-31 00:00", "10-31 02:00"}},
            });
}

TEST(CronChangeTest, SeveralSkippedTimesAreDueOnce) {
  EXPECT_THAT(Due("0,10,50 2,3 * * *", "Europe/Berlin", "2027-03-28 00:00"),
              ElementsAre("2027-03-28 01:00", "2027-03-28 01:10", "2027-03-28 01:50"));
}

}  // namespace
}  // namespace holdfast::testing::cron_changes_test
