// `jobs --check` fails while the servers would refuse a run, but not while runs only wait.
#include "cli/program.h"
#include "support/replicated_master.h"

namespace holdfast::testing::refusing_servers_test {
namespace {

using Text = ::testing::Matcher<std::string>;

class RefusingServersTest : public ::testing::Test {
 protected:
  // Runs the job once, and adds a user for the check who may not write. Without CONFIG, that user
  // also assumes other settings than those that the server's guard has on record.
  void Install(const std::vector<RedisServer*>& servers) {
    for (RedisServer* const server : servers) {
      ASSERT_EQ(server->Command({"ACL", "SETUSER", "monitor", "on", ">pw", "~lock:*", "~holdfast:*",
                                 "+@all", "-@write", "-config"}),
                "OK");
      urls_.push_back(UrlWithTimeout(server->url()));
      monitor_urls_.push_back(UrlWithTimeout(server->url("monitor:pw@")));
    }
    ASSERT_EQ(RunWith(urls_, {"init", "--new-installation"}).exit_status, 0) << LastFinished();
    ASSERT_EQ(RunJob("job").exit_status, 0) << LastFinished();
  }

  Finished RunWith(const Words& urls, const Words& arguments) const {
    Words env = env_;
    env.push_back("HOLDFAST_NODES=" + absl::StrJoin(urls, ","));
    return RunAlone(arguments, env);
  }
  Finished RunJob(const std::string& name) const {
    return RunWith(urls_, {"run", "-w", kShortWait, "--once-per", "1m", name, "--", "true"});
  }
  Finished Monitor(Words flags = {"--check", "job"}) const {
    flags.insert(flags.begin(), "jobs");
    return RunWith(monitor_urls_, flags);
  }

  void ExpectHealth() const {
    EXPECT_THAT(Monitor().out, StartsWith("ok: ")) << LastFinished();
    EXPECT_THAT(Monitor({"--prometheus"}).out, HasSubstr("job_healthy{job_name=\"job\"} 1"));
  }

  // Ends with a run, because its refusal may be recorded.
  void ExpectRefusal(const Text& explanation) const {
    const Finished check = Monitor();
    EXPECT_EQ(check.exit_status, 1) << check;
    EXPECT_THAT(check.out, explanation);
    const Json json = Json::parse(Monitor({"--check", "--json"}).out);
    EXPECT_EQ(json["healthy"], false);
    EXPECT_EQ(json["problems"][0]["problem"], "no_quorum");
    EXPECT_THAT(json["problems"][0]["message"].get<std::string>(), explanation);
    EXPECT_THAT(Monitor({"--prometheus"}).out, HasSubstr("job_healthy{job_name=\"job\"} 0"));
    EXPECT_THAT(Monitor({}).out, HasSubstr("1 problem"));
    EXPECT_NE(RunJob("other").exit_status, 0) << LastFinished();
  }

  static void Configure(RedisServer& server, const std::string& name, const std::string& value) {
    EXPECT_EQ(server.Command({"CONFIG", "SET", name, value}), "OK");
  }

  Words urls_;
  Words monitor_urls_;
  Words env_;
};

TEST_F(RefusingServersTest, AMasterThatHasLostItsReplica) {
  ReplicatedMaster service;
  ASSERT_NO_FATAL_FAILURE(Install({&service.master()}));
  // The check needs the master's short min-replicas-max-lag.
  service.master().Command({"ACL", "SETUSER", "monitor", "+config|get"});
  const Words read_record = {"HGET", "holdfast:guard", "replicas"};
  const std::string record = service.master().Command(read_record);
  service.Silence();
  ASSERT_TRUE(Eventually([&] { return RunWith(urls_, {"jobs", "--check"}).exit_status == 1; }));
  EXPECT_EQ(service.master().Command(read_record), record) << "even a user who may write";
  ExpectRefusal(ExplainsSilentReplicas(/*had=*/1, /*hears=*/0));
  EXPECT_THAT(Monitor({"--prometheus"}).out, HasSubstr(service.master().address() + "\"} 0\n"));

  env_ = {"HOLDFAST_ACKNOWLEDGED_WARNINGS=lost-replicas"};
  ExpectHealth();
  env_.clear();
  service.Resume();
  EXPECT_TRUE(Eventually([&] { return Monitor().exit_status == 0; })) << LastFinished();
}

TEST_F(RefusingServersTest, AFullServer) {
  RedisServer server;
  ASSERT_NO_FATAL_FAILURE(Install({&server}));
  Configure(server, "maxmemory", "1");
  ExpectRefusal(AllOf(HasSubstr("OOM"), HasSubstr("raise its maxmemory")));
}

TEST_F(RefusingServersTest, AServerThatNeedsMoreReplicas) {
  RedisServer server;
  ASSERT_NO_FATAL_FAILURE(Install({&server}));
  Configure(server, "min-replicas-to-write", "1");
  ExpectRefusal(AllOf(HasSubstr("NOREPLICAS"), HasSubstr("Start the replicas")));
}

TEST_F(RefusingServersTest, AServerThatCannotSave) {
  RedisServer server(Durability::kNone);
  ASSERT_NO_FATAL_FAILURE(Install({&server}));
  // A directory in the snapshot's place fails the save, even for root.
  const auto setting = [&server](const std::string& name) {
    const Words reply = absl::StrSplit(server.Command({"CONFIG", "GET", name}), '\n');
    return reply.at(1);
  };
  const std::filesystem::path snapshot = setting("dir") + "/" + setting("dbfilename");
  ASSERT_TRUE(std::filesystem::create_directory(snapshot));
  Configure(server, "save", "3600 1");
  server.Command({"BGSAVE"});
  ASSERT_TRUE(Eventually([&] { return server.Command({"PING"}).contains("MISCONF"); }));
  ExpectRefusal(HasSubstr("MISCONF"));
  EXPECT_THAT(Monitor().out, HasSubstr("server's log"));
}

TEST_F(RefusingServersTest, OnlyAMissingQuorumCounts) {
  Nodes nodes(3);
  ASSERT_NO_FATAL_FAILURE(Install({&nodes[0], &nodes[1], &nodes[2]}));
  Configure(nodes[0], "maxmemory", "1");
  ExpectHealth();
  nodes[1].Kill();
  ExpectRefusal(AllOf(HasSubstr(nodes[0].address()), HasSubstr(nodes[1].address())));
}

TEST_F(RefusingServersTest, AnotherConfiguration) {
  RedisServer server;
  ASSERT_NO_FATAL_FAILURE(Install({&server}));
  env_ = {"HOLDFAST_MAX_TTL=1m"};
  ExpectRefusal(HasSubstr("the same settings"));
}

TEST_F(RefusingServersTest, AClockThatWasAheadDuringAQuarantine) {
  RedisServer server;
  ASSERT_NO_FATAL_FAILURE(Install({&server}));
  const absl::Time end = absl::Now() + absl::Hours(1);
  server.Command({"HSET", "holdfast:guard", "till", absl::StrCat(absl::ToUnixMillis(end))});
  ExpectRefusal(HasSubstr("refuse all runs that are due up to"));
}

TEST_F(RefusingServersTest, RunsOnlyWaitAfterARestart) {
  RedisServer server;
  env_ = {"HOLDFAST_MAX_TTL=10m"};
  ASSERT_NO_FATAL_FAILURE(Install({&server}));
  server.Kill();
  server.Restart();
  monitor_urls_ = urls_;  // The restart has removed the user.
  ExpectHealth();
  ASSERT_THAT(RunWith(urls_, {"doctor"}).out, HasSubstr("must wait"));
  ExpectHealth();
}

}  // namespace
}  // namespace holdfast::testing::refusing_servers_test
