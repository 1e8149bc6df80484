// `holdfast doctor` takes a test lock, and a waiting program prints why the servers refuse.
#include "cli/program.h"

namespace holdfast::testing::doctor_test {
namespace {

class DoctorTest : public ProgramTest {
 protected:
  void SetUp() override { ASSERT_EQ(Run({"run", "-n", "first", "--", "true"}).exit_status, 0); }

  Json Examine(int exit_status) {
    const Finished end = Run({"doctor", "--json"});
    EXPECT_EQ(end.exit_status, exit_status) << end;
    return Json::parse(end.out);
  }

  // Sends stderr to stdout, because a test can only wait for stdout.
  std::unique_ptr<Process> StartHeard(const std::string& arguments) {
    return std::make_unique<Process>(
        Words{"sh", "-c", "exec \"$0\" " + arguments + " 2>&1", HOLDFAST_PROGRAM}, Env());
  }

  void SetEverywhere(const std::string& option, const std::string& value) {
    for (const auto& node : nodes_) node->Command({"CONFIG", "SET", option, value});
  }
};

TEST_F(DoctorTest, NotesTheWatchOfAMasterWhateverItsMinReplicasToWrite) {
  RedisServer replica(Durability::kNone);
  replica.Command({"REPLICAOF", "127.0.0.1", std::to_string(nodes_[0].port())});
  ASSERT_TRUE(Eventually([this] {
    return nodes_[0].Command({"INFO", "replication"}).find("state=online") != std::string::npos;
  }));
  const auto is_watched = [this] { return Examine(0)["nodes"][0].contains("watched_replicas"); };
  EXPECT_TRUE(is_watched());
  nodes_[0].Command({"CONFIG", "SET", "min-replicas-to-write", "1", "min-replicas-max-lag", "0"});
  EXPECT_TRUE(is_watched());
  nodes_[0].Command({"CONFIG", "SET", "min-replicas-max-lag", "60"});
  EXPECT_TRUE(is_watched()) << "somebody may lower min-replicas-to-write later";
  EXPECT_EQ(Examine(0)["flawless"], true);
  EXPECT_EQ(nodes_[0].Command({"HGET", "holdfast:guard", "overlap"}), "62000");
}

TEST(DoctorOfHiddenReplicasTest, WarnsBecauseTheyCannotBeWatched) {
  const FakePeer peer([](const Received& received) -> std::optional<Answer> {
    if (received.argv != Argv{"INFO"}) return std::nullopt;
    return Answer{.bytes = Bulk("redis_version:7.0.15\r\nrun_id:" + std::string(40, 'a') +
                                "\r\nrole:master\r\nconnected_slaves:1\r\n")};
  });
  const Finished end = RunAlone({"doctor", "--nodes", peer.url()});
  EXPECT_EQ(end.exit_status, 1) << end;
  EXPECT_THAT(end.out, AllOf(HasSubstr("it has 1 replica "), HasSubstr("two holders"),
                             HasSubstr("Set min-replicas-to-write 1"),
                             HasSubstr("all applications whenever that replica is down")));

  const std::string state = "off, because INFO does not show the replicas to scripts";
  EXPECT_THAT(end.out, HasSubstr("\nreplica watch: " + state + "\n"));
  const Json report = Json::parse(RunAlone({"doctor", "--json", "--nodes", peer.url()}).out);
  EXPECT_EQ(report["nodes"][0]["replica_watch"], false);
}

TEST(DoctorOfRedis8Test, SaysWhyThreadsAreNotDurable) {
  const FakePeer peer([](const Received& received) -> std::optional<Answer> {
    if (received.argv == Argv{"INFO"}) {
      return Answer{.bytes = Bulk("redis_version:8.8.0\r\nrun_id:" + std::string(40, 'a') +
                                  "\r\nio_threads_active:1\r\naof_enabled:1\r\n")};
    }
    if (received.argv.back() != "*appendfsync*") return std::nullopt;
    return Answer{.bytes = "*4\r\n" + Bulk("appendfsync") + Bulk("always") +
                           Bulk("no-appendfsync-on-rewrite") + Bulk("no")};
  });
  EXPECT_THAT(RunAlone({"doctor", "--nodes", peer.url()}).out, Not(HasSubstr("io-threads")))
      << "every restart causes a quarantine anyway";
  const TempDir folder;
  const std::string trusting = folder.Write("trust.yaml", kTrustPersistence);
  const Finished end = RunAlone({"doctor", "--nodes", peer.url(), "--config", trusting});
  EXPECT_EQ(end.exit_status, 1) << end;
  EXPECT_THAT(end.out, AllOf(HasSubstr("it is not durable"), HasSubstr("Set io-threads 1")));
}

TEST(DoctorOfDisposableServerTest, WarnsOfTheParameterAndOfAWaiverWithinTheLastDay) {
  RedisServer server(Durability::kNone);
  const std::string disposable = server.url() + "?disposable=true";
  const Finished first = RunAlone({"run", "-n", "--nodes", disposable, "a", "--", "true"});
  EXPECT_EQ(first.exit_status, 0) << first;
  EXPECT_EQ(first.err, "");
  const Finished declared = RunAlone({"doctor", "--nodes", disposable});
  EXPECT_EQ(declared.exit_status, 1) << declared;
  EXPECT_THAT(declared.out, HasSubstr("its URL has disposable=true"));

  const Finished ordinary = RunAlone({"doctor", "--nodes", server.url()});
  EXPECT_EQ(ordinary.exit_status, 1) << ordinary;
  EXPECT_THAT(ordinary.out, HasSubstr("a client with disposable=true skipped the wait"));
  server.Command({"HINCRBY", "holdfast:guard", "waived", "-86402000"});
  EXPECT_THAT(RunAlone({"doctor", "--nodes", server.url()}).out, Not(HasSubstr("disposable")));
}

TEST(DoctorOfDisposableServerTest, ReconfigureSucceeds) {
  const RedisServer server(Durability::kNone);
  const std::string disposable = server.url() + "?disposable=true";
  EXPECT_EQ(RunAlone({"init", "--nodes", disposable}).exit_status, 0);
  const Finished end = RunAlone({"reconfigure", "--nodes", disposable, "--max-ttl", "20s"});
  EXPECT_EQ(end.exit_status, 0) << end;
}

TEST(DoctorOfEvictingServerTest, ShowsTheSizeOfTheGuardAndWarnsIfItIsLarge) {
  RedisServer server({.more = {"--maxmemory-policy", "volatile-lru", "--maxmemory", "100mb"}});
  const Words doctor = {"doctor", "--nodes", server.url()};
  const BlockingClient client = NewClient({.nodes = {server.url()}});
  for (int i = 0; i < 2'000; ++i) {
    client.Acquire(absl::StrCat(std::string(900, 'x'), i), {.ttl = 30s}).value().Detach();
  }
  const Finished healthy = RunAlone({"doctor", "--verbose", "--nodes", server.url()});
  EXPECT_EQ(healthy.exit_status, 0) << healthy;
  EXPECT_THAT(healthy.out, ::testing::ContainsRegex("holdfast:guard takes about [12].. MiB on "
                                                    "127.0.0.1:[0-9]+, whose maxmemory is 100.0"));
  const Json json = Json::parse(RunAlone({"doctor", "--json", "--nodes", server.url()}).out);
  const double bytes =
      std::stod(server.Command({"MEMORY", "USAGE", "holdfast:guard", "SAMPLES", "0"}));
  EXPECT_NEAR(json["nodes"][0]["guard_bytes"].get<double>(), bytes, 0.2 * bytes);

  server.Command({"CONFIG", "SET", "maxmemory", "6mb"});
  const Finished crowded = RunAlone(doctor);
  EXPECT_EQ(crowded.exit_status, 1) << crowded;
  EXPECT_THAT(crowded.out, HasSubstr("% of maxmemory for copies of locks and jobs"));
  EXPECT_EQ(RunAlone(doctor, {"HOLDFAST_ACKNOWLEDGED_WARNINGS=guard-size"}).exit_status, 0);
}

TEST(DoctorOfEvictingServerTest, CopiesIdleKeysAfterAChangeOfPolicy) {
  RedisServer server;
  const Words environment = {"HOLDFAST_NODES=" + UrlWithTimeout(server.url())};
  ASSERT_EQ(RunAlone({"acquire", "--keep-for", "1h", "freeze"}, environment).exit_status, 0);
  ASSERT_EQ(RunAlone({"resize", "pool", "2"}, environment).exit_status, 0);
  EXPECT_THAT(RunAlone({"doctor"}, environment).out, Not(HasSubstr("holdfast:guard")));
  server.Command({"CONFIG", "SET", "maxmemory-policy", "volatile-lru"});
  ASSERT_EQ(RunAlone({"doctor"}, environment).exit_status, 0);
  EXPECT_EQ(server.Command({"HGET", "holdfast:guard", "shadows"}), "256:2");
}

TEST(DoctorOfEvictingServerTest, NotesAMissingPolicyWithoutAFlaw) {
  const FakePeer peer([](const Received& received) -> std::optional<Answer> {
    if (received.argv != Argv{"INFO"}) return std::nullopt;
    const std::string info = "redis_version:7.0.15\r\nrun_id:" + std::string(40, 'a') + "\r\n";
    return Answer{.bytes = absl::StrCat("$", info.size(), "\r\n", info, "\r\n")};
  });
  const Finished end = RunAlone({"doctor", "--nodes", peer.url()});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, HasSubstr("does not report its maxmemory-policy"));
  EXPECT_EQ(Json::parse(RunAlone({"doctor", "--json", "--nodes", peer.url()}).out)["flawless"],
            true);
}

TEST_F(DoctorTest, ManyAtOnceDoNotDisturbEachOther) {
  std::vector<std::unique_ptr<Process>> doctors;
  for (int i = 0; i < 8; ++i) doctors.push_back(Start({"doctor"}));
  for (const auto& doctor : doctors) {
    const Finished end = doctor->Wait();
    EXPECT_EQ(end.exit_status, 0) << end;
  }
}

TEST_F(DoctorTest, AJobThatWaitsSaysWhatTheServersSay) {
  SetEverywhere("maxmemory", "1mb");
  const auto job = StartHeard("run job -- echo ran");
  ASSERT_TRUE(job->WaitForOutput("OOM"));
  SetEverywhere("maxmemory", "0");
  const Finished end = job->Wait();
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, AllOf(HasSubstr("waiting for job: no quorum: "), HasSubstr("ran\n"),
                             Not(HasSubstr("held"))));
  EXPECT_THAT(end.out, ::testing::ContainsRegex("127.0.0.1:[0-9]+  OOM command not allowed"));
}

TEST_F(DoctorTest, AJobThatWaitsSaysWhenTheReasonChanges) {
  ASSERT_EQ(Run({"acquire", "--ttl", "10s", "job"}).exit_status, 0);
  const auto job = StartHeard("run job -- true");
  ASSERT_TRUE(job->WaitForOutput("waiting for job: held by"));
  SetEverywhere("maxmemory", "1mb");
  // A full server still serves its queue.
  for (const auto& node : nodes_) node->Command({"DEL", "lock:job", "holdfast:wait:lock:job"});
  EXPECT_TRUE(job->WaitForOutput("OOM"));
  SetEverywhere("maxmemory", "0");
  EXPECT_EQ(job->Wait().exit_status, 0);
}

}  // namespace
}  // namespace holdfast::testing::doctor_test
