// Small conversions between text and what it means.
#include "base/text.h"

#include "core/suite.h"

namespace holdfast::core::text_test {
namespace {

TEST(ParseNumberTest, ReadsWholeDecimalNumbersOnly) {
  EXPECT_EQ(ParseNumber<int>("0"), 0);
  EXPECT_EQ(ParseNumber<int>("-12"), -12);
  EXPECT_EQ(ParseNumber<int>("007"), 7);
  for (const std::string_view bad : {"", "-", "+1", " 1", "1 ", "1.0", "0x1", "1e3"}) {
    EXPECT_EQ(ParseNumber<int>(bad), std::nullopt) << bad;
  }
}

TEST(ParseNumberTest, RefusesWhatDoesNotFit) {
  EXPECT_EQ(ParseNumber<std::uint8_t>("255"), 255);
  EXPECT_EQ(ParseNumber<std::uint8_t>("256"), std::nullopt);
  EXPECT_EQ(ParseNumber<std::uint32_t>("-1"), std::nullopt);
  EXPECT_EQ(ParseNumber<std::int64_t>("-9223372036854775808"),
            std::numeric_limits<std::int64_t>::min());
  EXPECT_EQ(ParseNumber<std::int64_t>("9223372036854775808"), std::nullopt);
}

TEST(DigitsTest, WritesEveryNumber) {
  EXPECT_EQ(Digits(0).view(), "0");
  EXPECT_EQ(Digits(-1).view(), "-1");
  EXPECT_EQ(Digits(std::numeric_limits<std::int64_t>::min()).view(), "-9223372036854775808");
  EXPECT_EQ(Digits(std::numeric_limits<std::int64_t>::max()).view(), "9223372036854775807");
}

// Sixteen-digit numbers take a separate code path.
TEST(DigitsTest, WritesNumbersOfSixteenDigits) {
  constexpr std::int64_t kFirst = 1'000'000'000'000'000;
  constexpr std::int64_t kStep = 7'654'321'987'654;  // Gets to all digits in all places.
  for (std::int64_t value = kFirst; value < 10 * kFirst; value += kStep) {
    ASSERT_EQ(Digits(value).view(), std::to_string(value));
  }
  for (const std::int64_t value : {kFirst - 1, kFirst + 99'999'999, 10 * kFirst - 1, 10 * kFirst}) {
    EXPECT_EQ(Digits(value).view(), std::to_string(value));
  }
}

TEST(PrintableTest, EscapesControlCharactersAndKeepsLetters) {
  EXPECT_EQ(Printable("a b~"), "a b~");
  EXPECT_EQ(Printable(std::string_view("\0\n\x1b\x7f\xc3\xbc", 6)), "\\x00\\x0a\\x1b\\x7fü");
  EXPECT_EQ(Printable(""), "");
}

TEST(EditDistanceTest, CountsEachKindOfTypoOnce) {
  for (const char* typed : {"lck", "locks", "lack", "lcok"}) {
    EXPECT_EQ(EditDistance(typed, "lock"), 1U) << typed;
  }
  EXPECT_EQ(EditDistance("", "lock"), 4U);
}

TEST(PrintableTest, CutsAtItsLimit) {
  EXPECT_EQ(Printable("abc", 3), "abc");
  EXPECT_EQ(Printable("abcd", 3), "abc...");
  EXPECT_EQ(Printable("abüd", 3), "ab...");
  const std::string most(120, 'x');
  EXPECT_EQ(Printable(most + "x"), most + "...");
}

TEST(AbslViewTest, ConvertsBothWays) {
  EXPECT_EQ(ToStd(ToAbsl("a")), "a");
  EXPECT_EQ(ToStd(ToAbsl(std::string_view("a\0b", 3))).size(), 3U);
}

// Text from outside, made safe to show.

TEST(VisibleTest, KeepsLetters) {
  const std::string text = "größe € 😀 עברית 注文 a\\b";
  EXPECT_EQ(Visible(text), text);
}

TEST(VisibleTest, EscapesInvisibleCharacters) {
  EXPECT_EQ(Visible("\n\x7f\xc2\x9b"), R"(\x0a\x7f\xc2\x9b)");
  EXPECT_EQ(Visible("z\xe2\x80\xaez\xe2\x80\x8b"), R"(z\xe2\x80\xaez\xe2\x80\x8b)");
  EXPECT_EQ(Visible("\xf3\xa0\x81\x81"), R"(\xf3\xa0\x81\x81)");
}

TEST(ValidUtf8Test, EscapesOnlyWhatIsInvalid) {
  EXPECT_EQ(ValidUtf8("\t\xe2\x80\x8b\xf4\x8f\xbf\xbf", "%"), "\t\xe2\x80\x8b\xf4\x8f\xbf\xbf");
  EXPECT_EQ(ValidUtf8("\xc0\xaf\xe0\x80\xaf\xf0\x8f\xbf\xbf", "%"), "%c0%af%e0%80%af%f0%8f%bf%bf");
  EXPECT_EQ(ValidUtf8("\xed\xa0\x80", "%"), "%ed%a0%80") << "a surrogate";
  EXPECT_EQ(ValidUtf8("\xf4\x90\x80\x80", "%"), "%f4%90%80%80") << "above U+10FFFF";
  EXPECT_EQ(ValidUtf8("\xe2\x82z\xe2\x82", "%"), "%e2%82z%e2%82") << "cut off";
}

}  // namespace
}  // namespace holdfast::core::text_test
