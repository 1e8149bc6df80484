// The judge of `chaos schedule`, with bad histories.
#include "chaos/judges/schedule_judge.h"

#include "support/googletest.h"

namespace holdfast::testing::schedule_judge_test {
namespace {

using Time = JobRecord::Time;

constexpr Time kDue{10s};
constexpr char kBegin[] = "begin a 1970-01-01T00:00:10+00:00 7\n";
constexpr char kEnd[] = "end a 1970-01-01T00:00:10+00:00 0\n";

class ScheduleJudgeTest : public ::testing::Test {
 protected:
  std::vector<std::string> Judge(const std::string& ledger) {
    std::istringstream lines(ledger);
    judge_.ReadLedger(lines);
    judge_.Observe(job_);
    return judge_.Judge(kDue);
  }
  void Show(const std::string& result) {
    job_.runs.push_back({.planned = kDue, .ended = kDue, .outcome = result, .fence = 7});
  }

  ScheduleJudge judge_;
  JobRecord job_ = {.name = "a", .schedule = JobRecord::Schedule{"@every 10s", "UTC"}};
};

TEST_F(ScheduleJudgeTest, AcceptsARunThatIsShownAsItWas) {
  Show("ok");
  EXPECT_THAT(Judge(std::string(kBegin) + kEnd), IsEmpty());
  EXPECT_EQ(judge_.counts().at("ran"), 1);
}

TEST_F(ScheduleJudgeTest, FindsADoubleRun) {
  Show("ok");
  EXPECT_THAT(Judge(std::string(kBegin) + kBegin + kEnd), ElementsAre(EndsWith("more than once")));
}

TEST_F(ScheduleJudgeTest, FindsATimeWithoutAnOutcome) {
  EXPECT_THAT(Judge(""), ElementsAre(EndsWith("has no outcome")));
}

TEST_F(ScheduleJudgeTest, FindsARunThatIsShownAsMissed) {
  job_.gaps.push_back({kDue, kDue, JobRecord::Gap::Kind::kMissed});
  EXPECT_THAT(Judge(kBegin), ElementsAre(EndsWith("shown as missed")));
}

TEST_F(ScheduleJudgeTest, FindsAResultWithoutARun) {
  Show("ok");
  EXPECT_THAT(Judge(""), ElementsAre(EndsWith("wrong result ok")));
}

TEST_F(ScheduleJudgeTest, FindsARunDuringAPause) {
  Show("ok");
  judge_.NotePause("a", kDue - 1s, kDue + 1s);
  EXPECT_THAT(Judge(std::string(kBegin) + kEnd), ElementsAre(EndsWith("was paused")));
}

}  // namespace
}  // namespace holdfast::testing::schedule_judge_test
