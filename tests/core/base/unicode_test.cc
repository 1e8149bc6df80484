// Text from outside, made safe to show.
#include <gtest/gtest.h>

#include <string>

#include "base/text.h"

namespace holdfast::core::unicode_test {
namespace {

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
}  // namespace holdfast::core::unicode_test
