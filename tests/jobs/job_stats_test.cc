// Labels of Prometheus.
#include "holdfast/stats.h"
#include "holdfast/sync/scheduler.h"
#include "support/googletest.h"

namespace holdfast::job_stats_test {
namespace {

TEST(PrometheusLabels, AreValidUtf8AndKeepJobsApart) {
  const std::vector<JobStats> jobs = {
      {.job = "a\xff"}, {.job = "a\xfe"}, {.job = R"(a\xff)"}, {.job = "größe\\\"\n"}};
  EXPECT_THAT(
      PrometheusText(jobs),
      AllOf(HasSubstr(R"({job_name="a\\xff"})"), HasSubstr(R"({job_name="a\\xfe"})"),
            HasSubstr(R"({job_name="a\\x5cxff"})"), HasSubstr(R"({job_name="größe\\\"\n"})")));
}

TEST(PrometheusLabels, JobNameIsAsInTheMetricsOfTheProgram) {
  const std::vector<JobStats> jobs = {{.job = "a\x1b", .failed = 2, .late = 1}};
  EXPECT_THAT(
      PrometheusText(jobs, R"(zone="a")"),
      AllOf(HasSubstr(R"(scheduler_runs_total{zone="a",job_name="a\\x1b",result="failed"} 2)"),
            HasSubstr(R"(scheduler_late_total{zone="a",job_name="a\\x1b"} 1)")));
}

TEST(PrometheusLabels, NoneClashesWithTheLabelJobOfPrometheus) {
  EXPECT_THAT(PrometheusText(std::vector<JobStats>(1)), Not(HasSubstr("job=")));
}

TEST(PrometheusLabels, OfTheCallerAreValidUtf8) {
  const std::string labels = "zone=\"\xff\"";
  for (const std::string& text :
       {PrometheusText(Stats(), labels), PrometheusText(std::vector<JobStats>(1), labels)}) {
    EXPECT_THAT(text, AllOf(HasSubstr(R"(zone="\\xff")"), Not(HasSubstr("\xff"))));
  }
}

}  // namespace
}  // namespace holdfast::job_stats_test
