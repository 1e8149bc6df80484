// Schedules follow the files of their zones.
#include "jobs/cron/zone.h"

#include "jobs/cron_texts.h"
#include "support/googletest.h"
#include "support/zone_directory.h"

namespace holdfast::testing::zone_test {
namespace {

using std::chrono::hours;

class ZoneTest : public ::testing::Test {
 protected:
  static CronTimes Noon() { return MustParse("0 12 * * *", "City"); }
  static std::string FirstTimeOf(const CronTimes& times) {
    return Text(times.After(At("2027-01-01 00:00")));
  }

  ZoneDirectory zones_;
};

TEST_F(ZoneTest, ParsingReadsTheZoneAgain) {
  for (const int offset : {1, 2, 1}) {
    zones_.Install("City", hours(offset));
    EXPECT_EQ(FirstTimeOf(Noon()), Text(At("2027-01-01 12:00") - hours(offset)));
  }
}

TEST_F(ZoneTest, AnExistingScheduleFollowsAnUpdate) {
  zones_.Install("City", hours(1));
  const CronTimes times = Noon();
  detail::RereadZones();
  const std::uint64_t changes = detail::CountZoneChanges();

  zones_.Install("City", hours(1));
  detail::RereadZones();
  EXPECT_EQ(detail::CountZoneChanges(), changes) << "the rules are the same";

  zones_.Install("City", hours(2));
  detail::RereadZones();
  EXPECT_EQ(detail::CountZoneChanges(), changes + 1);
  EXPECT_EQ(FirstTimeOf(times), "2027-01-01 10:00");
}

TEST_F(ZoneTest, AMissingZoneIsFoundOnceItIsInstalled) {
  EXPECT_FALSE(CronTimes::Parse("@daily", "City").ok());
  const std::uint64_t changes = detail::CountZoneChanges();
  zones_.Install("City", hours(1));
  detail::RereadZones();
  EXPECT_GT(detail::CountZoneChanges(), changes);
  EXPECT_EQ(FirstTimeOf(Noon()), "2027-01-01 11:00");
}

TEST_F(ZoneTest, AHalfWrittenFileLeavesTheRulesInForce) {
  zones_.Install("City", hours(1));
  const CronTimes times = Noon();
  for (const char* const content : {"", "TZif"}) {
    zones_.Write("City", content);
    detail::RereadZones();
    EXPECT_EQ(FirstTimeOf(times), "2027-01-01 11:00");
  }
}

}  // namespace
}  // namespace holdfast::testing::zone_test
