// The program on a master whose replica falls silent (F13 to F16).
#include "cli/program.h"
#include "support/replicated_master.h"

namespace holdfast::testing::replica_watch_test {
namespace {

class SilentReplicaTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_EQ(Run({"run", "first", "--", "true"}).exit_status, 0); }

  std::unique_ptr<Process> Start(const Words& arguments) {
    const Words variables = {"HOLDFAST_NODES=" + UrlWithTimeout(service_.master().url())};
    return std::make_unique<Process>(ProgramWith(arguments), variables);
  }
  Finished Run(const Words& arguments) { return Start(arguments)->Wait(); }

  // No client is connected meanwhile, as with cron.
  void CutOff() {
    service_.Silence();
    const Words attempt = {"run", "-n", "a", "--", "true"};
    ASSERT_TRUE(Eventually([&] { return Run(attempt).exit_status == 69; }));
  }

  ReplicatedMaster service_;
};

TEST_F(SilentReplicaTest, StopsCommandsAndJobsButNotReleasesAndQueries) {
  const std::string token =
      Json::parse(Run({"acquire", "--keep-for", "1h", "--json", "kept"}).out)["token"];
  ASSERT_NO_FATAL_FAILURE(CutOff());
  const Words daily = {"run", "-w", kShortWait, "--once-per", "1d", "job", "--", "echo", "ran"};
  for (const Words& command :
       {Words{"run", "-n", "b", "--", "echo", "ran"}, Words{"extend", "kept", token}, daily}) {
    const Finished end = Run(command);
    EXPECT_EQ(end.exit_status, 69) << end;
    EXPECT_EQ(end.out, "");
    EXPECT_THAT(end.err, ExplainsSilentReplicas(/*had=*/1, /*hears=*/0));
  }
  EXPECT_THAT(Run({"list"}).out, HasSubstr("kept"));
  EXPECT_EQ(Run({"release", "kept", token}).exit_status, 0);
  EXPECT_EQ(service_.master().Command({"EXISTS", "lock:kept"}), "0");

  service_.Resume();
  EXPECT_TRUE(Eventually([&] { return Run(daily).out == "ran\n"; })) << LastFinished();
}

TEST_F(SilentReplicaTest, DoctorExplainsTheOutage) {
  ASSERT_NO_FATAL_FAILURE(CutOff());
  const Finished end = Run({"doctor"});
  EXPECT_EQ(end.exit_status, 69) << end;
  EXPECT_THAT(end.out, ExplainsSilentReplicas(/*had=*/1, /*hears=*/0));
  const Json node = Json::parse(Run({"doctor", "--json"}).out)["nodes"][0];
  EXPECT_EQ(node["watched_replicas"], Json({{"expected", 1}, {"heard", 0}}));
  EXPECT_THAT(node["reason"].get<std::string>(), ExplainsSilentReplicas(/*had=*/1, /*hears=*/0));
}

TEST_F(SilentReplicaTest, OnlyTheAcknowledgmentThatTheRefusalNamesLetsLocksGoOn) {
  ASSERT_NO_FATAL_FAILURE(CutOff());
  EXPECT_THAT(LastFinished().err, HasSubstr("HOLDFAST_ACKNOWLEDGED_WARNINGS=lost-replicas"));
  const auto status_with = [this](const std::string& name) {
    const Words variables = {"HOLDFAST_NODES=" + UrlWithTimeout(service_.master().url()),
                             "HOLDFAST_ACKNOWLEDGED_WARNINGS=" + name};
    return RunAlone({"run", "-n", "a", "--", "true"}, variables).exit_status;
  };
  EXPECT_EQ(status_with("fail-over"), 69) << LastFinished();
  EXPECT_EQ(status_with("lost-replicas"), 0) << LastFinished();
}

TEST_F(SilentReplicaTest, RunSaysWhyItHasLostItsLock) {
  const auto holder = Start({"run", "--ttl=4s", "a", "--", "sh", "-c", "echo up; exec sleep 60"});
  ASSERT_TRUE(holder->WaitForOutput("up"));
  service_.Silence();
  const Finished end = holder->Wait();
  EXPECT_EQ(end.exit_status, 74) << end;
  const Words lines = absl::StrSplit(end.err, "holdfast: ");
  EXPECT_THAT(lines,
              Contains(AllOf(HasSubstr("lost"), ExplainsSilentReplicas(/*had=*/1, /*hears=*/0))));
}

// A quarantine would last 30 s.
TEST_F(SilentReplicaTest, ReconfigureForgetsTheReplicaWithoutAQuarantine) {
  ASSERT_NO_FATAL_FAILURE(CutOff());
  const auto waiter = Start({"run", "-w", "20s", "waited", "--", "true"});
  service_.replica().Kill();
  const Finished reconfigured = Run({"reconfigure"});
  EXPECT_EQ(reconfigured.exit_status, 0) << reconfigured;
  const Finished next = Run({"run", "-n", "a", "--", "true"});
  EXPECT_EQ(next.exit_status, 0) << next;
  EXPECT_EQ(waiter->Wait().exit_status, 0) << LastFinished();
}

}  // namespace
}  // namespace holdfast::testing::replica_watch_test
