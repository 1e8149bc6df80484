// The series of nodes and leaders, and several texts on one page.
#include "core/suite.h"

namespace holdfast::prometheus_page_test {
namespace {

TEST(PrometheusPage, HasSeriesOfNodesAndLeaders) {
  const NodeStats node = {"{fjl}\"", true, false, true, std::chrono::milliseconds(1'500), 1, 2, 3};
  const std::string text = PrometheusText({.per_node = {node}}) +
                           PrometheusText(LeaderStats{"a\n", true, 7}, R"(zone="a")");
  for (const std::string line :
       {R"(node_connected{lock_node="{fjl}\""} 1)", R"(node_voting{lock_node="{fjl}\""} 0)",
        R"(node_warning{lock_node="{fjl}\""} 1)",
        R"(node_votes_in_seconds{lock_node="{fjl}\""} 1.5)",
        R"(node_events_total{lock_node="{fjl}\"",node_event="up"} 1)",
        R"(node_events_total{lock_node="{fjl}\"",node_event="down"} 2)",
        R"(node_events_total{lock_node="{fjl}\"",node_event="quarantine"} 3)",
        R"(leader_leading{zone="a",lock_name="a\n"} 1)",
        R"(leader_terms_total{zone="a",lock_name="a\n"} 7)"}) {
    EXPECT_THAT(text, HasSubstr("\nholdfast_" + line + "\n"));
  }
}

TEST(PrometheusPage, LeavesASingleTextAsItIs) {
  const std::string text = PrometheusText({}, R"(a="\"},\\",b="\n")");
  EXPECT_EQ(JoinPrometheusTexts({text, ""}).value(), text);
}

TEST(PrometheusPage, HasEachFamilyOnce) {
  const auto page = JoinPrometheusTexts(
      {"# HELP h First.\n# TYPE h histogram\nh_bucket{le=\"+Inf\"} 1\nh_count 1\n# note\nx -Inf 17",
       "\nx_count 2\n# HELP h Second.\n# TYPE h histogram\n h_sum { c = \"b\", } NaN\n"});
  EXPECT_EQ(page.value(),
            "# HELP h First.\n# TYPE h histogram\nh_bucket{le=\"+Inf\"} 1\nh_count 1\n"
            "h_sum { c = \"b\", } NaN\nx -Inf 17\nx_count 2\n");
}

TEST(PrometheusPage, RefusesWhatAScrapeWouldRefuse) {
  const std::vector<std::pair<std::vector<std::string>, std::string>> cases = {
      {{PrometheusText({}), PrometheusText({})},
       "text 2 of 2, 'holdfast_attempts_total 0': the series occurs twice"},
      {{R"(x{a="1",b="2"} 1)", R"(x{b="2",c="",a="1"} 2)"}, "occurs twice"},
      {{"# TYPE x gauge", "# TYPE x counter"}, "another type"},
      {{PrometheusText({}, "client=billing")}, "expected name{"},
      {{PrometheusText({}, R"(reason="a")")}, "no label twice"},
      {{R"(x{a="\t"} 1)"}, "expected"},
      {{R"(x{a="\)"}, "expected"},
      {{R"(x{a="1" b="2"} 1)"}, "expected"},
      {{"x{"}, "expected"},
      {{"x 1", R"({"x"} 2)"}, "occurs twice"},
      {{R"(x{a="1"} 1)", R"(x{"a"="1"} 2)"}, "occurs twice"},
      {{R"(x{"y"} 1)"}, "expected"},
      {{R"({x} 1)"}, "expected"},
      {{R"({a="1"} 1)"}, "expected"},
      {{R"({"x","y"} 1)"}, "expected"},
      {{"x"}, "expected"},
      {{"<html>"}, "expected"}};
  for (const auto& [texts, problem] : cases) {
    const absl::Status status = JoinPrometheusTexts(texts).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << texts[0];
    EXPECT_THAT(std::string(status.message()), HasSubstr(problem));
  }
}

TEST(PrometheusPage, NamesMayBeInQuotes) {
  const std::string comments = "# HELP \"shop.time\" Of orders.\n# TYPE \"shop.time\" summary\n";
  const std::string first = "{\"shop.time_sum\",\"shop.region\"=\"eu\"} 3\n";
  const std::string second = "{region=\"us\", \"shop.time_count\"} 4\n";
  const std::string other = "# TYPE \"1st\" gauge\n{\"1st\"} 1\n";
  EXPECT_EQ(JoinPrometheusTexts({comments + first + other, comments + second}).value(),
            comments + first + second + other);
}

}  // namespace
}  // namespace holdfast::prometheus_page_test
