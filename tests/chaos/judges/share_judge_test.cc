// The judge of readers, writers and permits finds what is wrong, and nothing in a good history.
#include "chaos/judges/judge.h"
#include "support/googletest.h"

namespace holdfast::testing::share_judge_test {
namespace {

Hold Writer(std::uint64_t fence, std::int64_t from, std::int64_t until) {
  return {.fence = fence, .from = from, .until = until};
}
Hold Reader(std::uint64_t fence, std::int64_t from, std::int64_t until) {
  return {.fence = fence, .from = from, .until = until, .reads = true};
}
Hold Permit(int slot, std::uint64_t fence, std::int64_t from, std::int64_t until) {
  return {.fence = fence, .from = from, .until = until, .slot = slot};
}
auto IsOnly(const char* what) { return ElementsAre(HasSubstr(what)); }

TEST(ShareJudgeTest, GoodHistoriesHaveNoViolations) {
  Hold downgraded = Reader(1, 21, 40);
  downgraded.downgraded = true;
  const std::vector<Hold> holds = {Writer(4, 60, 70), Writer(1, 10, 20), downgraded,
                                   Reader(3, 25, 50), Reader(2, 30, 35), Writer(0, 32, 32)};
  EXPECT_THAT(ShareViolations(holds, 0), IsEmpty());
  EXPECT_EQ(MostAtOnce(holds), 3);
  EXPECT_THAT(
      ShareViolations({Permit(1, 1, 10, 50), Permit(2, 1, 10, 20), Permit(2, 2, 21, 30)}, 2),
      IsEmpty());
}

TEST(ShareJudgeTest, FindsAWriterThatIsNotAlone) {
  EXPECT_THAT(ShareViolations({Writer(1, 10, 20), Writer(2, 20, 30)}, 0), IsOnly("not alone"));
  EXPECT_THAT(ShareViolations({Writer(1, 10, 20), Reader(2, 15, 30)}, 0), IsOnly("not alone"));
  EXPECT_THAT(ShareViolations({Reader(1, 10, 90), Reader(2, 20, 30), Writer(3, 40, 50)}, 0),
              IsOnly("not alone"));
}

TEST(ShareJudgeTest, FindsTooManyPermits) {
  EXPECT_THAT(
      ShareViolations({Permit(1, 1, 10, 50), Permit(2, 2, 20, 50), Permit(1, 3, 30, 50)}, 2),
      Contains("3 holders of 2 permits"));
  EXPECT_THAT(ShareViolations({Permit(1, 1, 10, 50), Permit(1, 2, 20, 50)}, 2), IsOnly("one slot"));
  EXPECT_THAT(ShareViolations({Permit(3, 1, 10, 50)}, 2), IsOnly("no such slot"));
  EXPECT_THAT(ShareViolations({Permit(0, 1, 10, 50)}, 2), IsOnly("no such slot"));
}

TEST(ShareJudgeTest, FindsFencesThatDoNotRise) {
  EXPECT_THAT(ShareViolations({Permit(1, 5, 10, 20), Permit(1, 5, 30, 40)}, 2), IsOnly("not rise"));
  EXPECT_THAT(ShareViolations({Reader(5, 10, 20), Reader(3, 15, 25), Writer(4, 30, 40)}, 0),
              IsOnly("not rise"));
  Hold later = Reader(5, 30, 40);
  later.asked = 15;
  EXPECT_THAT(ShareViolations({Reader(5, 10, 50), later}, 0), IsOnly("before its call"));
}

}  // namespace
}  // namespace holdfast::testing::share_judge_test
