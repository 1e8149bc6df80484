// The TTLs that the program takes from the setting minTtl, and from the section `program`.
#include "cli/program.h"

namespace holdfast::testing::min_ttl_test {
namespace {

class ProgramTtlTest : public ::testing::Test {
 protected:
  Finished Run(const Words& arguments) { return RunAlone(arguments, env_); }

  // Returns the TTL of the lock, as its command sees it.
  int TtlOfRun(Words arguments) {
    arguments.insert(arguments.end(), {"a", "--"});
    const Words ask = AskTtl();
    arguments.insert(arguments.end(), ask.begin(), ask.end());
    const Finished end = Run(arguments);
    EXPECT_EQ(end.exit_status, 0) << end;
    return std::atoi(end.out.c_str());
  }

  Words AskTtl() const {
    return {ServerCli(), "-p", std::to_string(server_.port()), "PTTL", "lock:a"};
  }

  RedisServer server_;
  TempDir dir_;
  Words env_ = {"HOLDFAST_NODES=" + UrlWithTimeout(server_.url()), "HOLDFAST_MAX_TTL=2h",
                "HOLDFAST_MIN_TTL=1h"};
};

TEST_F(ProgramTtlTest, MinTtlRaisesTheTtlOfRunButNotBeyondMaxHold) {
  EXPECT_THAT(TtlOfRun({"run"}), AllOf(Gt(3'000'000), Le(3'600'000)));
  EXPECT_THAT(TtlOfRun({"run", "--ttl", "1s", "--grace", "1m"}), Gt(3'000'000));
  EXPECT_THAT(TtlOfRun({"run", "--ttl", "2h"}), Gt(3'600'000));
  for (const std::string policy : {"term", "ignore"}) {
    EXPECT_THAT(TtlOfRun({"run", "--max-hold", "10m", "--on-lost", policy}),
                AllOf(Gt(300'000), Le(600'000)));
  }
  EXPECT_THAT(TtlOfRun({"run", "--max-hold", "9s"}), Le(9'000));
}

TEST_F(ProgramTtlTest, MinTtlRaisesTheTtlOfAcquireOnlyIfAProcessExtendsIt) {
  EXPECT_EQ(Json::parse(Run({"acquire", "--ttl", "10s", "--json", "plain"}).out)["ttl_ms"], 10'000);
  const Json kept =
      Json::parse(Run({"acquire", "--json", "--keep", std::to_string(getpid()), "a"}).out);
  EXPECT_EQ(kept["ttl_ms"], 3'600'000);
  EXPECT_GT(kept["valid_ms"], 3'000'000);
  EXPECT_EQ(Run({"release", "a", kept["token"]}).exit_status, 0);
}

TEST_F(ProgramTtlTest, MinTtlRaisesTheTtlsOfJobs) {
  const std::string ask = absl::StrJoin(AskTtl(), ", ");
  dir_.Write("jobs.yaml", absl::StrCat("jobs:\n  a: {every: 1s, command: [", ask, "]}\n",
                                       "  b: {every: 1h, ttl: 5s, maxHold: 1m, command: ls}\n"));
  const Json jobs = Json::parse(Run({"schedule", "--check", "--json", dir_.File("jobs.yaml")}).out);
  EXPECT_EQ(jobs["jobs"][0]["ttl_ms"], 3'600'000);
  EXPECT_EQ(jobs["jobs"][1]["ttl_ms"], 60'000);

  Process scheduler(ProgramWith({"schedule", dir_.File("jobs.yaml")}), env_);
  EXPECT_TRUE(scheduler.WaitForOutput("359"));  // The first digits of the TTL.
  scheduler.Signal(SIGTERM);
  scheduler.Wait();
}

TEST_F(ProgramTtlTest, AnInvalidMinTtlIsRefused) {
  const std::pair<std::string, std::string> refusals[] = {
      {"3h", "HOLDFAST_MIN_TTL: `minTtl` of 3 h 0 min exceeds `maxTtl`"}, {"30", "needs a unit"}};
  for (const auto& [value, words] : refusals) {
    env_.back() = "HOLDFAST_MIN_TTL=" + value;
    const Finished end = Run({"run", "a", "--", "true"});
    EXPECT_EQ(end.exit_status, 78) << end;
    EXPECT_THAT(end.err, HasSubstr(words));
  }
}

TEST_F(ProgramTtlTest, ExtendUsesALongerTtlOfTheFileUnlessTheLockIsKept) {
  env_.back() = "HOLDFAST_CONFIG=" + dir_.File("holdfast.yaml");
  const auto extension_of = [&](const std::string& ttl, Words acquire) {
    dir_.Write("holdfast.yaml", "program: {ttl: " + ttl + "}");
    acquire.insert(acquire.begin(), {"acquire", "--json", "--ttl", "30s", ttl});
    const std::string token = Json::parse(Run(acquire).out)["token"];
    return Json::parse(Run({"extend", "--json", ttl, token}).out)["ttl_ms"];
  };
  EXPECT_EQ(extension_of("1h", {}), 3'600'000);
  EXPECT_GT(std::stoi(server_.Command({"PTTL", "lock:1h"})), 3'000'000);
  EXPECT_EQ(extension_of("2s", {}), 10'000);
  EXPECT_EQ(extension_of("50m", {"--keep-for", "1m"}), 10'000);
}

}  // namespace
}  // namespace holdfast::testing::min_ttl_test
