// The program as a part of a scheduled job.
#include "cli/jobs/scheduler.h"

namespace holdfast::testing::job_nesting_test {
namespace {

class JobNestingTest : public SchedulerProgramTest {
 protected:
  // The script has the program in $H.
  void WriteNested(const std::string& script, const std::string& keys = "") const {
    WriteJob(absl::StrCat("H=", HOLDFAST_PROGRAM, "\n", script), keys);
  }

  void UseOnlyAFile() {
    folder_.Write("servers.yaml", "nodes: ['" + server_.url() + "']\n");
    env_ = {"XDG_CONFIG_HOME=" + folder_.File("xdg")};
    std::filesystem::create_directory(folder_.File("xdg"));
  }

  Finished RunJobWith(const Words& options) const {
    Words words = {"jobs", "run", "job", "--file", "jobs.yaml"};
    words.insert(words.end(), options.begin(), options.end());
    return Run(words);
  }
};

TEST_F(JobNestingTest, InTheBackgroundItWaitsForTheEndOfItsJob) {
  for (const std::string start : {"", "setsid ", "timeout 60 "}) {
    WriteNested("rm -f said after; " + start +
                "$H run job -- touch after >said 2>&1 &\n"
                "until [ -s said ]; do sleep 0.05; done; [ ! -e after ]");
    EXPECT_EQ(RunJobNow().exit_status, 0) << start;
    ASSERT_TRUE(Appears("after")) << start << Read("said");
    ASSERT_TRUE(Eventually([&] { return server_.Command({"EXISTS", "lock:job"}) == "0"; }));
  }
}

TEST_F(JobNestingTest, AsAnOrphanItWaitsForTheEndOfItsJob) {
  WriteNested(
      "(setsid $H run job -- touch after >said 2>&1 &)\n"
      "until [ -s said ]; do sleep 0.05; done");
  EXPECT_EQ(RunJobNow().exit_status, 0);
  EXPECT_TRUE(Appears("after")) << Read("said");
}

TEST_F(JobNestingTest, InTheForegroundItFails) {
  for (const char* const line :
       {"exec $H run job -- true", "$H run job -- true; true",
        "$H run job -- true 2>&1 | cat | cat >&2", "x=$($H run job -- true)",
        "$H run job -- true & wait", "$H run other -- $H run job -- true; true"}) {
    WriteNested(line);
    EXPECT_THAT(RunJobNow().err, HasSubstr("would wait forever")) << line;
  }
}

TEST_F(JobNestingTest, ItFindsTheSchedulersFileFromAnyDirectory) {
  UseOnlyAFile();
  folder_.Write("xdg/holdfast.yaml", "program: {missed: none}\n");
  WriteNested("$H run other -- echo nested", "dir: /");
  EXPECT_TRUE(Logs(StartHost({"--config", "servers.yaml"}), "nested\n"));
}

TEST_F(JobNestingTest, ARelativeVariableStillLeadsToTheSchedulersFile) {
  UseOnlyAFile();
  env_.emplace_back("HOLDFAST_CONFIG=servers.yaml");
  WriteNested("$H run other -- echo nested", "dir: /");
  EXPECT_EQ(RunJobNow().out, "nested\n");
}

TEST_F(JobNestingTest, ItsOwnServersComeFirst) {
  UseOnlyAFile();
  RedisServer other;
  folder_.Write("xdg/holdfast.yaml", "nodes: ['" + other.url() + "']\n");
  WriteNested("$H run --once-per 1m --unknown run other -- true");
  EXPECT_EQ(RunJobWith({"--config", "servers.yaml"}).exit_status, 0);
  EXPECT_EQ(other.Command({"EXISTS", "holdfast:job:lock:other"}), "1");
}

TEST_F(JobNestingTest, AFileWhoseServersAreOverriddenIsNotPassedOn) {
  UseOnlyAFile();
  folder_.Write("unused.yaml", "nodes: ['unix://" + folder_.File("none") + "']\n");
  WriteNested("env");
  const Finished end = RunJobWith({"--config", "unused.yaml", "--nodes", server_.url()});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, AllOf(Not(HasSubstr("unused.yaml")), Not(HasSubstr(server_.url()))));
}

TEST_F(JobNestingTest, AnErrorSaysThatTheFileIsTheSchedulers) {
  UseOnlyAFile();
  WriteNested("rm servers.yaml; $H run other -- true");
  const Finished end = RunJobWith({"--config", "servers.yaml"});
  EXPECT_EQ(end.exit_status, 78);
  EXPECT_THAT(end.err, HasSubstr("This is the scheduler's configuration"));
}

}  // namespace
}  // namespace holdfast::testing::job_nesting_test
