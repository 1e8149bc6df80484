// The metrics of clients on real servers, and the example alert rules.
#include "cli/manual.h"
#include "holdfast/stats.h"

namespace holdfast::testing::lock_alerts_test {
namespace {

constexpr char kRules[] = "docs/examples/lock-alerts.yaml";

std::string Reference() {
  return manual::Part(manual::Read("docs/reference/monitoring.md"), "\n## Client metrics\n",
                      "\n## ");
}

struct MetricShape {
  std::string type;
  manual::Set labels;

  bool operator==(const MetricShape&) const = default;
};

void PrintTo(const MetricShape& shape, std::ostream* out) {
  *out << shape.type << " " << ::testing::PrintToString(shape.labels);
}

using ShapesByName = std::map<std::string, MetricShape>;

// Reads a text in the format of Prometheus.
ShapesByName ShapesInText(const std::string& text) {
  const std::regex type_line("# TYPE (\\w+) (\\w+)");
  ShapesByName shapes;
  std::string name;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    std::smatch match;
    if (std::regex_match(line, match, type_line)) {
      name = match[1];
      shapes[name].type = match[2];
    } else if (!line.starts_with('#')) {
      shapes[name].labels.merge(manual::Matches(line, "[{,](\\w+)=\""));
    }
  }
  return shapes;
}

ShapesByName ShapesInReference() {
  const std::regex row(R"(\| `(holdfast_\w+)` \| (\w+) \|([^|]*)\| [^|]+\. \|)");
  ShapesByName shapes;
  std::istringstream lines(Reference());
  for (std::string line; std::getline(lines, line);) {
    std::smatch match;
    if (!std::regex_match(line, match, row)) continue;
    shapes[match[1]] = {match[2], manual::Matches(match[3], "`(\\w+)`")};
  }
  return shapes;
}

class LockAlertsTest : public ProgramTest {
 protected:
  bool Shows(const std::string& sample) const {
    return Eventually([&] {
      return PrometheusText(client_.GetStats().value()).find("\nholdfast_" + sample + "\n") !=
             std::string::npos;
    });
  }

  std::string Page() {
    const std::string name = "a\"\n\\\xff";
    return JoinPrometheusTexts(
               {PrometheusText(client_.GetStats().value(), R"(client="a",node="x")"),
                PrometheusText(NewClient(nodes_).GetStats().value(), R"(client="b")"),
                PrometheusText(std::vector<JobStats>{{.job = name}}),
                PrometheusText(std::vector<JobStats>{{.job = "other"}}),
                PrometheusText(LeaderStats{.name = name}),
                PrometheusText(LeaderStats{.name = "other"})})
        .value();
  }

  BlockingClient client_ = NewClient(nodes_);
};

TEST_F(LockAlertsTest, GaugesFollowANodeThatStopsAndComesBackEmpty) {
  const std::string node = "{lock_node=\"" + nodes_[1].address() + "\"";
  EXPECT_TRUE(Shows("nodes 3") && Shows("quorum 2") && Shows("nodes_voting 3"));
  nodes_[1].Command({"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"});
  nodes_[1].Command({"CLIENT", "KILL", "TYPE", "normal"});
  EXPECT_TRUE(Shows("node_warning" + node + "} 1") && Shows("node_voting" + node + "} 1"));
  nodes_[1].Kill();
  EXPECT_TRUE(Shows("nodes_voting 2") && Shows("node_connected" + node + "} 0"));
  ASSERT_TRUE(Eventually([&] { return client_.GetStats()->per_node.at(1).downs > 0; }));
  nodes_[1].RestartEmpty();
  ASSERT_TRUE(Shows("node_events_total" + node + ",node_event=\"quarantine\"} 1"));
  const Stats stats = client_.GetStats().value();
  const NodeStats& back = stats.per_node.at(1);
  EXPECT_TRUE(back.connected && !back.voting && back.votes_in.count() > 0 && back.downs >= 1);
  EXPECT_TRUE(stats.nodes_voting == 2 && stats.node_ups == back.ups + 2);
}

TEST_F(LockAlertsTest, AJobThatHasRunOrIsPausedIsNoOtherRefusal) {
  const auto now = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  const AcquireOptions once = {.wait = std::chrono::minutes(1), .firing = Firing{.instant = now}};
  ASSERT_TRUE(client_.Acquire("job", once).value().Release().ok());
  ASSERT_EQ(Run({"jobs", "pause", "--yes", "paused"}).exit_status, 0);
  for (const char* const job : {"job", "paused"}) {
    EXPECT_TRUE(IsAlreadyRun(client_.Acquire(job, once).status())) << job;
  }
  EXPECT_TRUE(Shows(R"(refused_total{reason="already_run"} 2)"));
  EXPECT_TRUE(Shows(R"(refused_total{reason="other"} 0)"));
  EXPECT_EQ(client_.GetStats().value().refused_other, 2U) << "as in the releases";
}

TEST_F(LockAlertsTest, TheRulesAndThePageHaveOnlyMetricsThatExist) {
  const manual::Set metrics = manual::Matches(Page(), "\n(holdfast_[a-z_]+)");
  const std::string recipe = manual::Part(manual::Read("docs/advanced/integrations.md"),
                                          "## Metrics and tracing\n", "\n## ");
  for (const std::string& text : {manual::Read(kRules), recipe}) {
    const manual::Set used = manual::Matches(text, "(holdfast_[a-z_]+)");
    EXPECT_TRUE(used.contains("holdfast_nodes_voting")) << text;
    EXPECT_THAT(metrics, IsSupersetOf(used)) << text;
  }
}

TEST_F(LockAlertsTest, TheReferenceHasEveryMetricWithItsTypeAndLabels) {
  Stats stats = client_.GetStats().value();
  stats.per_label.push_back({.label = "order"});
  const ShapesByName exported =
      ShapesInText(PrometheusText(stats) + PrometheusText(LeaderStats{.name = "leader"}) +
                   PrometheusText(std::vector<JobStats>{{.job = "report"}}));
  EXPECT_EQ(ShapesInReference(), exported);

  manual::Set labels;
  for (const auto& [name, shape] : exported) {
    labels.insert(shape.labels.begin(), shape.labels.end());
  }
  const std::string table = manual::Part(Reference(), "\n### Labels\n", "\n#");
  EXPECT_EQ(manual::Matches(table, "\n\\| `(\\w+)`"), labels);
}

TEST_F(LockAlertsTest, PromtoolAcceptsAJoinedPageAndTheRules) {
  if (!manual::IsInstalled("promtool")) GTEST_SKIP() << "promtool is not installed";
  const std::string page = Page();
  EXPECT_THAT(page, AllOf(HasSubstr(R"(client="a")"), HasSubstr(R"(client="b")")));
  for (const Words& words : {Words{"promtool", "check", "metrics"},
                             Words{"promtool", "check", "rules", manual::PathOf(kRules)},
                             Words{"promtool", "test", "rules",
                                   manual::PathOf("tests/cli/locks/lock_alerts_test.yaml")}}) {
    const Finished end = Process(words, {}, words.size() == 3 ? page : "").Wait();
    EXPECT_EQ(end.exit_status, 0) << end;
  }
}

}  // namespace
}  // namespace holdfast::testing::lock_alerts_test
