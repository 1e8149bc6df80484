// The commands on a Sentinel group whose servers have the default settings of Redis.
#include "cli/program.h"

namespace holdfast::testing::sentinel_test {
namespace {

Words With(Words words, const Words& more) {
  words.insert(words.end(), more.begin(), more.end());
  return words;
}

void ExpectEnd(const Finished& end, int status, const std::string& text) {
  EXPECT_EQ(end.exit_status, status) << end;
  EXPECT_THAT(end.out + end.err, AllOf(HasSubstr(text), Not(HasSubstr("s3cr3t"))));
}

class SentinelProgramTest : public ::testing::Test {
 protected:
  Finished Run(const Words& words) const { return RunAlone(words, env_); }

  // Makes two Sentinels `fail`, and checks what a holder and new clients say.
  void ExpectLocksStopWithOneSentinel(void (RedisServer::*fail)()) {
    Process holder(ProgramWith({"run", "a", "--", "sh", "-c", "echo in; exec sleep 600"}), env_);
    ASSERT_TRUE(holder.WaitForOutput("in")) << holder.Wait();
    (servers_.sentinel(2).*fail)();
    ExpectEnd(Run({"doctor"}), 1, "only 2 of 3 Sentinels answer, and locks stop with fewer than 2");
    ExpectEnd(Run({"run", "-w", "20s", "b", "--", "true"}), 0, "");

    (servers_.sentinel(1).*fail)();
    const std::string count = "1 of 3 Sentinels answers, and 2 must name the same master";
    ExpectEnd(Run({"doctor"}), 69, count);
    ExpectEnd(Run({"doctor", "--json"}), 69, count);
    ExpectEnd(Run({"run", "-n", "b", "--", "true"}), 69, count);
    ExpectEnd(holder.Wait(), 74, count);
  }

  SentinelServers servers_{{.min_replicas = 0,
                            .max_lag_s = 10,
                            .server = {.durability = Durability::kNone, .password = "s3cr3t-1"},
                            .sentinel = {.durability = Durability::kNone, .password = "s3cr3t-2"}}};
  const std::string list_ = absl::StrJoin(servers_.group().sentinels, ",");
  const Words env_ = {"HOLDFAST_SENTINEL=" + list_,
                      "HOLDFAST_SENTINEL_MASTER=redis://:s3cr3t-1@mymaster"};
  TempDir dir_;
};

TEST_F(SentinelProgramTest, EveryCommandWorks) {
  Process leader(ProgramWith({"elect", "a", "--", "sh", "-c", "echo leads; exec sleep 600"}), env_);
  ASSERT_TRUE(leader.WaitForOutput("leads")) << leader.Wait();
  const std::string secret = dir_.Write("secret", "s3cr3t-1");
  const std::string file = dir_.Write(
      "h.yaml", "sentinel: {name: mymaster, passwordFile: secret, sentinels: [" + list_ + "]}");
  const Words flags = {"--sentinel", list_, "--sentinel-master=mymaster", "--password-file",
                       secret};
  ExpectEnd(RunAlone(With({"acquire", "--ttl", "10s", "-n", "a"}, flags)), 75, "held by");
  ExpectEnd(RunAlone({"list", "--names", "--config", file}), 0, "a\n");
  ExpectEnd(Run({"inspect", "a", "--json"}), 0, "mymaster");
  ExpectEnd(Run({"acquire", "--keep", std::to_string(leader.pid()), "b"}), 0, "");
  ExpectEnd(Run({"bench", "--duration", "200ms", "--clients", "1", "--json"}), 0, "mymaster");
  ExpectEnd(Run({"init"}), 0, "ready for locks");
  ExpectEnd(Run({"reconfigure"}), 0, "the server has this configuration");
  const std::string jobs = dir_.Write("jobs.yaml", "jobs: {j: {every: 1s, command: echo ran}}");
  Process host(ProgramWith(With({"schedule", jobs}, flags)));
  EXPECT_TRUE(host.WaitForOutput("ran"));
  for (Process* const process : {&host, &leader}) {
    process->Signal(SIGTERM);
    process->Wait();
  }
}

TEST_F(SentinelProgramTest, DoctorApprovesOfTheGroupAndWatchesItsReplicas) {
  const Finished end = Run({"doctor"});
  ExpectEnd(end, 0, "\nreplica watch: on\n");
  EXPECT_THAT(end.out, Not(AnyOf(HasSubstr("warning"), HasSubstr("min-replicas"))));
  const Json node = Json::parse(Run({"doctor", "--json"}).out)["nodes"][0];
  EXPECT_EQ(node["queues"], true);
  EXPECT_EQ(node["watched_replicas"], Json({{"expected", 2}, {"heard", 2}}));

  EXPECT_THAT(RunAlone({"doctor"}, With(env_, {"HOLDFAST_TRUST_FAILOVER=true"})).out,
              HasSubstr("\nreplica watch: on\n"));
}

TEST_F(SentinelProgramTest, MessagesCountTheSentinelsIfSomeAreDown) {
  ExpectLocksStopWithOneSentinel(&RedisServer::Kill);
}

TEST_F(SentinelProgramTest, MessagesCountTheSentinelsIfSomeHang) {
  ExpectLocksStopWithOneSentinel(&RedisServer::Stop);
}

TEST_F(SentinelProgramTest, AWrongGroupNameIsReported) {
  const Words acquire = {"acquire", "--ttl", "10s", "a", "--sentinel-master", "other"};
  ExpectEnd(Run(acquire), 78, "no Sentinel knows the group other");
  servers_.sentinel(2).Kill();
  ExpectEnd(Run(acquire), 78, "no group of this name");
}

TEST_F(SentinelProgramTest, ASentinelUnderTwoNamesCountsOnce) {
  const std::string url = servers_.group().sentinels[0];
  const std::string twice = url + "," + absl::StrReplaceAll(url, {{"127.0.0.1", "localhost"}});
  servers_.sentinel(1).Kill();
  ExpectEnd(RunAlone({"doctor", "--sentinel", twice + "," + servers_.group().sentinels[1],
                      "--sentinel-master", "redis://:s3cr3t-1@mymaster"}),
            69, "1 of 2 Sentinels answers, and 2 must name");
}

TEST_F(SentinelProgramTest, TheSchedulerNoticesAChangedGroup) {
  const std::string group = "sentinel: {name: mymaster, password: s3cr3t-1, sentinels: [" + list_;
  const std::string file = dir_.Write("h.yaml", group + "]}");
  const std::string jobs = dir_.Write("jobs.yaml", "jobs: {j: {cron: '@yearly', command: a}}");
  Process host(With({"sh", "-c", "exec \"$@\" 2>&1", "sh"},
                    ProgramWith({"schedule", jobs, "--config", file})));
  ASSERT_TRUE(host.WaitForOutput("jobs: 1"));
  dir_.Write("h.yaml", group + "], database: 1}");
  host.Signal(SIGHUP);
  EXPECT_TRUE(host.WaitForOutput("the scheduler reconnects")) << host.out();
}

TEST_F(SentinelProgramTest, RunKeepsItsLockThroughAFailOver) {
  const std::string go = dir_.File("go");
  Process run(ProgramWith({"run", "--ttl", "30s", "a", "--", "sh", "-c",
                           "echo in; until [ -e \"$0\" ]; do sleep 0.05; done", go}),
              env_);
  ASSERT_TRUE(run.WaitForOutput("in"));
  for (const std::size_t replica : {1, 2}) {
    ASSERT_TRUE(
        Eventually([&] { return servers_.server(replica).Command({"EXISTS", "lock:a"}) == "1"; }));
  }
  RedisServer& master = servers_.server(servers_.FailOver());
  const auto expiry = [&] { return std::stoi(master.Command({"PTTL", "lock:a"})); };
  int last = expiry();
  EXPECT_TRUE(Eventually(
      [&] {
        const int before = std::exchange(last, expiry());
        return last > before;
      },
      std::chrono::seconds(30)));
  dir_.Write("go", "");
  ExpectEnd(run.Wait(), 0, "");
}

TEST(SentinelFlagsTest, MistakesAreNamed) {
  const std::string nobody = "--sentinel=redis://127.0.0.1:1";
  const std::pair<Words, const char*> cases[] = {
      {{nobody}, "needs --sentinel-master"},
      {{"--sentinel-master=m"}, "needs --sentinel URL"},
      {{nobody, "--sentinel-master=m", "--sentinel-master=n"}, "once for each"},
      {{nobody, "--sentinel-master=u:s3cr3t@m"}, "or a URL"},
      {{nobody, "--sentinel-master=redis://:s3cr3t@m:6379"}, "without a port"},
      {{nobody + "/2", "--sentinel-master=m"}, "no databases"}};
  for (const auto& [flags, text] : cases) ExpectEnd(RunAlone(With({"list"}, flags)), 64, text);
}

}  // namespace
}  // namespace holdfast::testing::sentinel_test
