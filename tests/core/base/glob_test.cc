// The patterns of Redis.
#include "base/glob.h"

#include "core/suite.h"

namespace holdfast::core::glob_test {
namespace {

TEST(GlobTest, MatchesAsRedisDoes) {
  struct Case {
    std::string_view pattern, match, mismatch;
  };
  const Case cases[] = {{"", "", "a"},        {"a*", "a", "ba"},    {"*a*b", "xaxbxb", "xaxbx"},
                        {"a?c", "abc", "ac"}, {"[abc]", "b", "d"},  {"[^a-c]", "d", "b"},
                        {"[c-a]", "b", "A"},  {"[\\]]", "]", "\\"}, {"[ab", "b", "c"},
                        {"\\*", "*", "a"},    {"a\\", "a\\", "a"}};
  for (const auto& [pattern, match, mismatch] : cases) {
    EXPECT_TRUE(MatchesGlob(pattern, match)) << pattern;
    EXPECT_FALSE(MatchesGlob(pattern, mismatch)) << pattern;
  }
}

}  // namespace
}  // namespace holdfast::core::glob_test
