// Reading and writing durations.
#include "base/time.h"
#include "core/suite.h"

namespace holdfast::core::duration_test {
namespace {

milliseconds Read(std::string_view text) {
  const auto duration = ParseDuration(text);
  EXPECT_TRUE(duration.ok()) << duration.status();
  return duration.value_or(-1ms);
}

TEST(DurationTest, HasANumberAndAUnit) {
  EXPECT_EQ(Read("500ms"), 500ms);
  EXPECT_EQ(Read("10s"), 10s);
  EXPECT_EQ(Read("2m"), 2min);
  EXPECT_EQ(Read("1h"), 1h);
  EXPECT_EQ(Read("0s"), 0s);
  EXPECT_EQ(Read("007s"), 7s);
}

TEST(DurationTest, PartsAreAddedUp) {
  EXPECT_EQ(Read("1h30m"), 90min);
  EXPECT_EQ(Read("1s500ms"), 1500ms);
}

TEST(DurationTest, DaysAndWeeksHaveAFixedLength) {
  EXPECT_EQ(Read("1d"), 24h);
  EXPECT_EQ(Read("2w"), 14 * 24h);
  EXPECT_EQ(Read("1w2d3h4m5s6ms"), 9 * 24h + 3h + 4min + 5s + 6ms);
  EXPECT_EQ(Read("52w1d"), Read("365d"));
  EXPECT_THAT(ParseDuration("1d12"), IsRefusedFor("needs a unit"));
  EXPECT_THAT(ParseDuration("1y"), IsRefusedFor("1d or 2w"));
}

TEST(DurationTest, NumberWithoutAUnitIsRefused) {
  EXPECT_THAT(ParseDuration("5"), IsRefusedFor("'5' needs a unit, such as 5s"));
  EXPECT_THAT(ParseDuration("99999999999999999999"), IsRefusedFor("needs a unit"));
  EXPECT_THAT(ParseDuration("1h30"), IsRefusedFor("needs a unit"));
}

TEST(DurationTest, AnythingElseIsRefused) {
  for (const std::string text : {"", "s", "-1s", "+1s", " 1s", "1 s", "1.5s", "1y", "1D", "1day",
                                 "d", "1dw", "1S", "1sec", "1s ", "/s", ":s", "ms", "\x1b"}) {
    EXPECT_THAT(ParseDuration(text), IsRefusedFor("is not a duration of up to a year, such as"))
        << text;
  }
  EXPECT_THAT(ParseDuration("1\x1b"), IsRefusedFor("'1\\x1b'"));
}

TEST(DurationTest, IsNotLongerThanAYear) {
  EXPECT_EQ(Read("8760h"), 8760h);
  for (const std::string text :
       {"8761h", "366d", "53w", "365d1ms", "9223372036854775807w", "31536000001ms",
        "9223372036854775807ms", "9223372036854775807h", "99999999999999999999s"}) {
    EXPECT_THAT(ParseDuration(text), IsRefusedFor("is not a duration of up to a year")) << text;
  }
}

TEST(DurationTest, IsShownRoundedDown) {
  EXPECT_EQ(FormatDuration(999ms), "999 ms");
  EXPECT_EQ(FormatDuration(8'299ms), "8.2 s");
  EXPECT_EQ(FormatDuration(59'999ms), "59.9 s");
  EXPECT_EQ(FormatDuration(10s), "10 s");
  EXPECT_EQ(FormatDuration(125s), "2 min 5 s");
  EXPECT_EQ(FormatDuration(63min + 59s), "1 h 3 min");
  EXPECT_EQ(FormatDuration(1'999us), "1 ms");
}

}  // namespace
}  // namespace holdfast::core::duration_test
