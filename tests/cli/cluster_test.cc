// The program with a Redis Cluster that is named by flags, variables and files.
#include "cli/program.h"

namespace holdfast::testing::cluster_test {
namespace {

constexpr char kNode[] = "redis://127.0.0.1:1";
constexpr char kRoot[] = "redis://127.0.0.1:2";
constexpr char kOtherRoot[] = "redis://127.0.0.1:3";

Words With(Words words, const Words& more) {
  words.insert(words.end(), more.begin(), more.end());
  return words;
}

// No server runs here, so the error names the nodes that the program used.
Finished Acquire(const Words& flags, const std::vector<std::string>& env = {}) {
  return RunAlone(With({"acquire", "--ttl", "10s", "-n", "a"}, flags), env);
}

auto Asks(const Words& names) {
  std::vector<::testing::Matcher<std::string>> all;
  for (const std::string& name : names) all.push_back(HasSubstr(name));
  return ::testing::AllOfArray(all);
}

TEST(ClusterFlagsTest, OneClusterHasSeats) {
  const Finished end = Acquire({"--cluster", std::string(kRoot) + "," + kOtherRoot});
  EXPECT_EQ(end.exit_status, 69) << end;
  EXPECT_THAT(end.err, Asks({"{54h}", "{fjl}", "{1x3}", "127.0.0.1:2", "127.0.0.1:3"}));
  const Finished five = Acquire({"--cluster", kRoot, "--seats", "5", "--groups", "2", "--json"});
  EXPECT_EQ(Json::parse(five.out)["error"]["votes"].size(), 5U) << five;
}

TEST(ClusterFlagsTest, SeveralClustersAndNodesHaveOneVoteEach) {
  EXPECT_THAT(Acquire({"--cluster", kRoot, "--cluster", kOtherRoot}).err,
              Asks({"{fjl}@127.0.0.1:2", "{fjl}@127.0.0.1:3"}));
  EXPECT_THAT(Acquire({"--nodes", kNode, "--cluster", kRoot}).err,
              Asks({"127.0.0.1:1", "{fjl}@127.0.0.1:2"}));
}

TEST(ClusterFlagsTest, WithoutNodesTheVariableNamesTheCluster) {
  const std::string variable = std::string("HOLDFAST_CLUSTER=") + kRoot;
  EXPECT_THAT(Acquire({}, {variable}).err, Asks({"{fjl}"}));
  const Finished nodes = Acquire({}, {variable, std::string("HOLDFAST_NODES=") + kNode});
  EXPECT_THAT(nodes.err, AllOf(HasSubstr("127.0.0.1:1"), Not(HasSubstr("{fjl}"))));
}

TEST(ClusterFlagsTest, AFlagWinsOverVariables) {
  const std::string nodes = std::string("HOLDFAST_NODES=") + kNode;
  EXPECT_THAT(Acquire({"--cluster", kRoot}, {nodes}).err,
              AllOf(HasSubstr("{fjl}"), Not(HasSubstr("127.0.0.1:1"))));
  EXPECT_THAT(Acquire({"--nodes", kNode}, {"HOLDFAST_CLUSTER=nonsense"}).err,
              AllOf(HasSubstr("127.0.0.1:1"), Not(HasSubstr("{fjl}"))));
}

TEST(ClusterFlagsTest, AFileNamesTheClusterAndItsSeats) {
  const TempDir dir;
  const std::string path = dir.File("holdfast.yaml");
  std::ofstream(path) << "cluster: [" << kRoot << "]\nseats: 5\n";
  const auto votes = [&](const Words& flags) {
    return Json::parse(Acquire(With({"--config", path, "--json"}, flags)).out)["error"]["votes"];
  };
  EXPECT_EQ(votes({}).size(), 5U);
  EXPECT_EQ(votes({"--seats", "7"}).size(), 7U);
  EXPECT_EQ(votes({"--cluster", kOtherRoot}).size(), 5U) << "the same cluster, by another node";
  EXPECT_EQ(votes({"--nodes", kNode}).size(), 1U);
}

TEST(ClusterFlagsTest, BadFlagsAre64AndNamed) {
  const std::vector<std::pair<Words, std::string>> cases = {
      {{"--cluster", "redis://u:s3cr3t@h:0"}, "--cluster"},
      {{"--cluster", "redis://u:s3cr3t@h/3"}, "--cluster"},
      {{"--cluster", "redis://h,redis://u:s3cr3t@h"}, "--cluster"},
      {{"--cluster", kRoot, "--cluster", kRoot}, "127.0.0.1:2"},
      {{"--nodes", kRoot, "--cluster", kRoot}, "127.0.0.1:2"},
      {{"--nodes", kNode, "--seats", "5"}, "--seats"},
      {{"--nodes", kNode, "--groups", "2"}, "--groups"},
      {{"--cluster", kRoot, "--cluster", kOtherRoot, "--seats", "5"}, "--seats"},
      {{"--cluster", kRoot, "--seats", "8"}, "--seats"},
      {{"--cluster", kRoot, "--groups", "0"}, "--groups"},
  };
  for (const auto& [flags, named] : cases) {
    const Finished end = Acquire(flags);
    EXPECT_EQ(end.exit_status, 64) << ::testing::PrintToString(flags) << end;
    EXPECT_THAT(end.err, AllOf(HasSubstr(named), Not(HasSubstr("s3cr3t"))));
  }
}

TEST(ClusterFlagsTest, BadVariablesAndFilesAre78AndNamed) {
  for (const std::string bad : {"http://h", "redis://u:s3cr3t@h:0", "redis://h/3", "unix:///s"}) {
    const Finished end = Acquire({}, {"HOLDFAST_CLUSTER=" + bad});
    EXPECT_EQ(end.exit_status, 78) << bad << end;
    EXPECT_THAT(end.err, AllOf(HasSubstr("HOLDFAST_CLUSTER"), Not(HasSubstr("s3cr3t"))));
  }
  const TempDir dir;
  const std::string path = dir.File("holdfast.yaml");
  std::ofstream(path) << "clusters: [[" << kRoot << "], [" << kRoot << "]]\n";
  const Finished twice = Acquire({"--config", path});
  EXPECT_EQ(twice.exit_status, 78) << twice;
  EXPECT_THAT(twice.err, AllOf(HasSubstr(path), HasSubstr("127.0.0.1:2")));
  const Finished none = Acquire({});
  EXPECT_EQ(none.exit_status, 78) << none;
  EXPECT_THAT(none.err, AllOf(HasSubstr("--cluster"), HasSubstr("holdfast help servers")));
}

class ClusterProgramTest : public ::testing::Test {
 protected:
  // The cluster is new for each test, so the nodes need not wait for old locks.
  Finished Run(const Words& words) { return Started(words)->Wait(); }

  std::unique_ptr<Process> Started(const Words& words) {
    std::vector<std::string> argv = ProgramWith(words);
    argv.insert(argv.begin() + 2, {"--new-installation", "--cluster", cluster_[0].url()});
    return std::make_unique<Process>(argv);
  }

  std::string ServerOf(const std::string& tag) {
    return cluster_[cluster_.MasterOf(tag)].address();
  }

  // With full coverage, the whole cluster would be down without one master.
  RedisCluster cluster_{3, 0, {.require_full_coverage = false}};
};

TEST_F(ClusterProgramTest, ALockExcludesOthersAndIsShownSeatBySeat) {
  const auto held =
      Started({"run", "--owner", "alice", "a", "--", "sh", "-c", "echo up; sleep 60"});
  ASSERT_TRUE(held->WaitForOutput("up"));
  const Finished refused = Run({"run", "-n", "a", "--", "true"});
  EXPECT_EQ(refused.exit_status, 75) << refused;
  EXPECT_THAT(refused.err, HasSubstr("held by alice"));

  const Finished inspected = Run({"inspect", "a", "--json"});
  const Json seen = Json::parse(inspected.out);
  EXPECT_EQ(seen["state"], "held") << inspected;
  EXPECT_EQ(seen["holder"], "alice");
  EXPECT_EQ(seen["quorum"], 2);
  ASSERT_EQ(seen["nodes"].size(), kSeatTags.size());
  for (std::size_t i = 0; i < kSeatTags.size(); ++i) {
    EXPECT_EQ(seen["nodes"][i]["node"], kSeatTags[i]);
    EXPECT_EQ(seen["nodes"][i]["server"], ServerOf(kSeatTags[i]));
  }
  EXPECT_THAT(Run({"inspect", "a"}).out,
              AllOf(HasSubstr("SERVER"), HasSubstr("{fjl}"), HasSubstr(cluster_[0].address())));
}

TEST_F(ClusterProgramTest, DoctorNamesTheMissingRightToSubscribe) {
  EXPECT_THAT(Run({"doctor"}).out, Not(HasSubstr("queues")));
  for (int node = 0; node < cluster_.size(); ++node) {
    ASSERT_EQ(cluster_[node].Command({"ACL", "SETUSER", "default", "-ssubscribe"}), "OK");
  }
  EXPECT_THAT(Run({"doctor"}).out,
              AllOf(HasSubstr("permissions for fair waiting"), HasSubstr("SSUBSCRIBE")));
}

TEST_F(ClusterProgramTest, PermitsAreResizedListedAndBroken) {
  ASSERT_EQ(Run({"acquire", "--max-holders=2", "--ttl=30s", "a"}).exit_status, 0);
  EXPECT_EQ(Run({"resize", "a", "3"}).exit_status, 0);
  EXPECT_EQ(Json::parse(Run({"list", "--json"}).out)["max_holders"], 3);
  EXPECT_THAT(Run({"break", "-y", "a"}).err, HasSubstr("removed, it is free"));
}

TEST_F(ClusterProgramTest, TheNextHolderHasALargerFence) {
  std::uint64_t last = 0;
  for (int i = 0; i < 3; ++i) {
    const Finished end = Run({"run", "-w", "30s", "a", "--", "sh", "-c", "echo $HOLDFAST_FENCE"});
    ASSERT_EQ(end.exit_status, 0) << end;
    EXPECT_GT(std::stoull(end.out), last);
    last = std::stoull(end.out);
  }
}

TEST_F(ClusterProgramTest, DoctorIsContentWithSeatsOfDifferentMasters) {
  const Finished text = Run({"doctor"});
  EXPECT_EQ(text.exit_status, 0) << text;
  EXPECT_THAT(text.out, AllOf(HasSubstr("3 of 3 nodes vote"), HasSubstr("SERVER"),
                              HasSubstr(ServerOf("{fjl}")), Not(HasSubstr("warning"))));
}

TEST_F(ClusterProgramTest, DoctorNamesSeatsThatShareAMaster) {
  const Words five = {"doctor", "--seats", "5"};
  const Finished text = Run(five);
  EXPECT_EQ(text.exit_status, 1) << text;
  EXPECT_THAT(text.out, AllOf(HasSubstr("5 of 5 nodes vote"), HasSubstr("warning: {"),
                              HasSubstr("shares its master")));
  const Json seen = Json::parse(Run(With(five, {"--json"})).out);
  EXPECT_EQ(seen["flawless"], false);
  EXPECT_EQ(seen["quorum_votes"], true);
  EXPECT_EQ(seen["quorum"], 3);
}

TEST_F(ClusterProgramTest, AMasterThatIsGoneTakesItsSeatAlong) {
  const Finished before = Run({"doctor"});
  ASSERT_EQ(before.exit_status, 0) << before;
  cluster_.Kill(cluster_.MasterOf("{1x3}"));
  const Finished two = Run({"doctor", "--json"});
  EXPECT_EQ(two.exit_status, 1) << two;
  const Json seen = Json::parse(two.out);
  EXPECT_EQ(seen["nodes"][2]["votes"], false);
  EXPECT_NE(seen["nodes"][2]["reason"], "");
  cluster_.Kill(cluster_.MasterOf("{fjl}"));
  EXPECT_EQ(Run({"doctor"}).exit_status, 69);
}

TEST_F(ClusterProgramTest, ReconfigureShowsTheServersOfTheSeats) {
  const Finished before = Run({"doctor"});
  ASSERT_EQ(before.exit_status, 0) << before;
  const Finished end = Run({"reconfigure", "--max-ttl", "20s", "--json"});
  EXPECT_EQ(end.exit_status, 0) << end;
  const Json outcome = Json::parse(end.out);
  EXPECT_EQ(outcome["taken"], true);
  EXPECT_EQ(outcome["nodes"][1]["server"], ServerOf("{fjl}"));
  const Finished refused = Run({"acquire", "--ttl", "10s", "-n", "a"});
  EXPECT_EQ(refused.exit_status, 78) << refused;
  EXPECT_THAT(refused.err, HasSubstr("maxTtl of 20000 ms"));
}

TEST_F(ClusterProgramTest, DoctorNotesFullCoverageWithoutChangingItsExitStatus) {
  EXPECT_THAT(Run({"doctor"}).out, Not(HasSubstr("coverage")));
  ASSERT_EQ(cluster_[2].Command({"CONFIG", "SET", "cluster-require-full-coverage", "yes"}), "OK");
  const Finished end = Run({"doctor"});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, HasSubstr("note: cluster-require-full-coverage is yes on " +
                                 cluster_[2].address() + ", so"));
  EXPECT_EQ(Json::parse(Run({"doctor", "--json"}).out)["requires_full_coverage"], true);
}

TEST_F(ClusterProgramTest, DoctorAdvisesAnOddNumberOfGroups) {
  // redis-cli puts this boundary between the masters one slot higher than the fixture.
  cluster_.MigrateSlot(SlotOf("{bxv}"), 2, 1);
  EXPECT_THAT(Run({"doctor", "--groups", "2"}).out, HasSubstr("Choose an odd number of groups"));
}

TEST_F(ClusterProgramTest, TheAdviceToUseClusterModeMentionsKeptLocks) {
  const Finished end =
      RunAlone({"acquire", "--ttl", "10s", "-n", "--nodes", cluster_[0].url(), "a"});
  EXPECT_EQ(end.exit_status, 78) << end;
  EXPECT_THAT(end.err, AllOf(HasSubstr("--cluster"), HasSubstr("kept locks")));
}

// Expects this state for all seats, in one line of text and in JSON.
void ExpectReplicaWatch(const std::string& state, const Words& env) {
  const Words parts = absl::StrSplit(RunAlone({"doctor"}, env).out, "\nreplica watch");
  ASSERT_THAT(parts, SizeIs(2)) << LastFinished();
  EXPECT_THAT(parts[1], StartsWith(": " + state + "\n"));
  const Json seats = Json::parse(RunAlone({"doctor", "--json"}, env).out)["nodes"];
  ASSERT_FALSE(seats.empty());
  for (const Json& seat : seats) EXPECT_EQ(seat.at("replica_watch"), state == "on");
}

TEST_F(ClusterProgramTest, DoctorSaysThatSeveralShardsNeedNoReplicaWatch) {
  ExpectReplicaWatch("off, because a cluster with several shards stops a cut-off master by itself",
                     {"HOLDFAST_CLUSTER=" + cluster_[0].url()});
}

TEST(OneShardTest, DoctorAndInitWarnOnlyIfTheNodeTimeoutIsTooShortForTheWatch) {
  RedisCluster cluster(1, 1, {.node_timeout_ms = 2000});
  const Words env = {"HOLDFAST_CLUSTER=" + cluster[0].url(),
                     "HOLDFAST_ACKNOWLEDGED_WARNINGS=shared-master"};
  const auto warns = AllOf(HasSubstr("two holders"), HasSubstr("fail-over"),
                           Not(HasSubstr("TRUST")), Not(HasSubstr("trust")));
  EXPECT_THAT(RunAlone({"init", "--new-installation"}, env).err, warns);
  for (const Words& doctor : {Words{"doctor"}, Words{"doctor", "--verbose"}}) {
    const Finished end = RunAlone(doctor, env);
    EXPECT_EQ(end.exit_status, 1) << end;
    EXPECT_THAT(end.out, AllOf(warns, HasSubstr("second replica"), Not(HasSubstr("coverage"))));
  }
  ExpectReplicaWatch("off, because cluster-node-timeout is below 3 s", env);

  ASSERT_EQ(cluster[0].Command({"CONFIG", "SET", "min-replicas-to-write", "1"}), "OK");
  EXPECT_THAT(RunAlone({"doctor"}, env).out, AllOf(warns, HasSubstr("writes for 12 s")));
  const auto passes = [&] { return RunAlone({"doctor"}, env).exit_status == 0; };
  ASSERT_EQ(cluster[0].Command({"CONFIG", "SET", "cluster-node-timeout", "4000"}), "OK");
  EXPECT_TRUE(Eventually(passes));
  const Words notes = absl::StrSplit(LastFinished().out, "hears 1 of 1 replica");
  EXPECT_EQ(notes.size(), 2U) << "one note for all seats: " << LastFinished();
  ASSERT_EQ(cluster[0].Command({"CONFIG", "SET", "min-replicas-max-lag", "2"}), "OK");
  EXPECT_TRUE(Eventually(passes));
  EXPECT_THAT(LastFinished().out, HasSubstr("hears 1 of 1 replica"));
  ExpectReplicaWatch("on", env);
  for (const std::string field : {"overlap", "checked"}) {
    EXPECT_EQ(cluster[0].Command({"HEXISTS", GuardOf("{fjl}"), field}), "0") << field;
  }
}

TEST(ClusterRestartTest, AfterTheCheckEverySeatAcceptsARunThatIsDue) {
  RedisCluster cluster(3, 1, {.node_timeout_ms = 2000});
  const Words env = {"HOLDFAST_CLUSTER=" + cluster[0].url(), "HOLDFAST_MAX_TTL=3s"};
  ASSERT_EQ(RunAlone({"init", "--new-installation"}, env).exit_status, 0);
  std::string due;
  for (const int master : {0, 1}) {
    const int replica = cluster.ReplicaOf(master);
    const Finished check = RunAlone({"doctor", "--can-restart", "-w", "25s"}, env);
    ASSERT_EQ(check.exit_status, 0) << check;
    due = absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::Now(), absl::UTCTimeZone());
    cluster.Failover(replica);
  }
  const Finished run =
      RunAlone({"run", "-w", "20s", "--once-at", due, "a", "--", "echo", "ran"}, env);
  EXPECT_EQ(run.out, "ran\n") << run;
}

// docs/advanced/security.md names these rights.
TEST(ClusterRightsTest, LeastRightsAreEnough) {
  RedisCluster cluster(
      3, 0,
      {.acl_users = {
           "holdfast on >secret ~{*}lock:* ~{*}holdfast:* resetchannels -@all +time "
           "+info +config|get +script|load +evalsha +eval +set +get +mget +del +pttl +pexpire "
           "+type +hget +hmget +hset +scan +exists +getrange +cluster|slots"}});
  const std::string url = cluster[0].url("holdfast:secret@");
  const Finished end =
      RunAlone({"run", "--new-installation", "--cluster", url, "a", "--", "echo", "done"});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_EQ(
      RunAlone({"acquire", "--ttl", "10s", "--cluster", url, "a", "--owner", "alice"}).exit_status,
      0);
  const Finished list = RunAlone({"list", "--cluster", url});
  EXPECT_EQ(list.exit_status, 0) << list;
  EXPECT_THAT(list.out, HasSubstr("alice"));
  const Finished denied = RunAlone(
      {"acquire", "--ttl", "10s", "-n", "--cluster", cluster[0].url("holdfast:wrong@"), "a"});
  EXPECT_EQ(denied.exit_status, 77) << denied;
}

}  // namespace
}  // namespace holdfast::testing::cluster_test
