// The setting `exclude` in the program, on a real cluster.
#include "cli/program.h"

namespace holdfast::testing::exclude_test {
namespace {

// The file excludes the zone of the first master, and of the second master's replica.
class ExcludeTest : public ::testing::Test {
 protected:
  ExcludeTest() {
    std::ofstream(dir_.File("holdfast.yaml"))
        << "cluster: ['" << cluster_[1].url() << "']\nnewInstallation: true\ncommandTimeout: 10s\n"
        << "zones: {'" << cluster_[0].address() << "': far, '" << far_replica_ << "': far}\n"
        << "exclude: [far]\n";
  }

  Words WithFile(Words words) const {
    words.insert(words.begin() + 1, {"--config", dir_.File("holdfast.yaml")});
    return words;
  }
  Finished Run(const Words& words) const { return RunAlone(WithFile(words)); }

  RedisCluster cluster_{3, 1, {.require_full_coverage = false}};
  const std::string far_replica_ = cluster_[cluster_.ReplicaOf(1)].address();
  TempDir dir_;
};

TEST_F(ExcludeTest, LocksAndJobsAvoidTheServerAndOtherCommandsUseIt) {
  ASSERT_EQ(Run({"init"}).exit_status, 0);
  EXPECT_EQ(cluster_[0].Command({"KEYS", "*"}), "{54h}holdfast:guard\n");
  const Finished acquired = Run({"acquire", "--ttl", "10s", "a"});
  ASSERT_EQ(acquired.exit_status, 0) << acquired;
  EXPECT_EQ(Run({"run", "b", "--", "true"}).exit_status, 0);

  std::ofstream(dir_.File("jobs.yaml"))
      << "zone: UTC\njobs:\n  tick: {every: 1s, command: 'echo ticked'}\n";
  Process scheduler(ProgramWith(WithFile({"schedule", dir_.File("jobs.yaml")})));
  EXPECT_TRUE(scheduler.WaitForOutput("ticked", kPatience));
  scheduler.Signal(SIGTERM);
  EXPECT_EQ(scheduler.Wait().exit_status, 0);
  EXPECT_EQ(cluster_[0].Command({"KEYS", "*"}), "{54h}holdfast:guard\n");

  const Finished inspected = Run({"inspect", "a"});
  EXPECT_THAT(inspected.out, AllOf(HasSubstr(cluster_[0].address()), Not(HasSubstr("filter"))));
}

TEST_F(ExcludeTest, ARunThatOneOfTheTwoOtherSeatsRefusesIsGivenUpAtOnce) {
  ASSERT_EQ(Run({"init"}).exit_status, 0);
  // This seat looks as if its quarantine had ended a minute ago.
  std::string guard = cluster_[2].Command({"KEYS", "*guard"});
  guard.pop_back();
  const absl::Time now = absl::Now();
  const std::string till = absl::StrCat(absl::ToUnixMillis(now - absl::Minutes(1)));
  cluster_[2].Command({"HSET", guard, "till", till});
  const std::string due =
      absl::FormatTime(absl::RFC3339_sec, now - absl::Minutes(2), absl::UTCTimeZone());
  const Finished refused = Run({"run", "-w", "1h", "--once-at", due, "job", "--", "true"});
  EXPECT_EQ(refused.exit_status, 69) << refused;
  EXPECT_THAT(refused.err, HasSubstr("the servers refuse runs up to"));
}

TEST_F(ExcludeTest, DoctorNotesWhatAFailoverCosts) {
  ASSERT_EQ(Run({"init"}).exit_status, 0);
  cluster_.AwaitListed(cluster_.ReplicaOf(1));
  const Finished text = Run({"doctor", "--exclude", "far", "--exclude", "gone:1"});
  EXPECT_EQ(text.exit_status, 0) << text;
  EXPECT_THAT(text.out, AllOf(HasSubstr("a failover of " + cluster_[1].address() + " pauses"),
                              HasSubstr("a failover of " + cluster_[2].address() + " pauses"),
                              HasSubstr("excluded replica " + far_replica_ + " stops"),
                              HasSubstr("entries of `exclude`: gone:1\n")));
  const Json json = Json::parse(Run({"doctor", "--json"}).out);
  EXPECT_EQ(json["flawless"], true);
  EXPECT_TRUE(json.contains("failover")) << "either of the other masters is needed";
  EXPECT_EQ(json["nodes"][0]["excluded_server"], cluster_[0].address());
  EXPECT_EQ(json["exclude"]["stopping_replicas"], Json::array({far_replica_}));

  const Finished no_quorum = Run({"doctor", "--exclude", "far," + cluster_[2].address()});
  EXPECT_EQ(no_quorum.exit_status, 78) << no_quorum;
  EXPECT_THAT(no_quorum.out, HasSubstr("`exclude` leaves too few seats"));
  EXPECT_THAT(Run({"doctor", "--exclude", ""}).out, StartsWith("3 of 3 nodes vote"));
}

}  // namespace
}  // namespace holdfast::testing::exclude_test
