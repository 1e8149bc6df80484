// What `holdfast schedule` passes to its runs, and what it logs about them.
#include <signal.h>

#include <memory>
#include <string>

#include "cli/program.h"

namespace holdfast::testing::job_process_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class JobProcessTest : public ::testing::Test {
 protected:
  // Runs `script` as a job each second, and sends stderr to stdout.
  std::unique_ptr<Process> Start(Words arguments, const std::string& script) {
    const std::string job = folder_.Write("job", script);
    arguments.push_back(folder_.Write(
        "jobs.yaml", "jobs: {job: {every: 1s, ttl: 5s, command: [sh, " + job + "]}}"));
    Words argv = {"sh", "-c", "exec \"$0\" \"$@\" 2>&1"};
    for (const std::string& word : ProgramWith(arguments)) argv.push_back(word);
    return std::make_unique<Process>(argv);
  }

  std::unique_ptr<Process> Schedule(const std::string& script) {
    return Start({"schedule", "--nodes", server_.url()}, script);
  }

  void TearDown() override {
    if (!host_) return;
    EXPECT_TRUE(Eventually([&] {
      host_->Signal(SIGTERM);  // The second signal ends the jobs.
      return !Running(host_->pid());
    }));
  }

  RedisServer server_;
  TempDir folder_;
  std::unique_ptr<Process> host_;
};

TEST_F(JobProcessTest, ACommandsStatusIsNotTakenForHoldfasts) {
  host_ = Schedule("cd " + folder_.path() + "; mkdir once 2>/dev/null && exit 75; exit 74");
  EXPECT_TRUE(host_->WaitForOutput("failed: its command exited with 75")) << host_->out();
  EXPECT_TRUE(host_->WaitForOutput("failed: its command exited with 74")) << host_->out();
}

TEST_F(JobProcessTest, ALossIsNotTakenForTheCommandsStatus) {
  host_ = Schedule("echo up; exec sleep 60");
  ASSERT_TRUE(host_->WaitForOutput("up\n"));
  server_.Command({"DEL", "lock:job"});
  EXPECT_TRUE(host_->WaitForOutput("an error of holdfast, not of its command (exit status 74)"))
      << host_->out();
}

TEST_F(JobProcessTest, APasswordIsNeitherInTheArgumentsOfARunNorInItsJobsEnvironment) {
  server_.Command({"ACL", "SETUSER", "cron", "on", ">s3\\cret", "~*", "&*", "+@all"});
  const std::string script = "tr '\\0' ' ' </proc/$PPID/cmdline; env; echo done";
  const std::string url = server_.url("cron:s3\\cret@");
  host_ = Start({"schedule", "--nodes", url}, script);
  ASSERT_TRUE(host_->WaitForOutput("done\n")) << host_->out();
  EXPECT_THAT(host_->out(), AllOf(HasSubstr("--once-at"), Not(HasSubstr("cret@"))));
}

TEST_F(JobProcessTest, NewInstallationAppliesOnlyWhenTheSchedulerStarts) {
  server_.Command({"DEL", "holdfast:guard"});
  const std::string file = folder_.Write("holdfast.yaml", "newInstallation: true\n");
  host_ = Start({"schedule", "--config", file, "--nodes", server_.url()}, "echo ran");
  ASSERT_TRUE(host_->WaitForOutput("ran\n")) << host_->out();
  server_.Kill();
  server_.RestartEmpty();
  ASSERT_TRUE(Eventually([&] { return server_.Command({"EXISTS", "holdfast:guard"}) == "1"; }));
  ASSERT_TRUE(host_->WaitForOutput("votes in")) << host_->out();
}

}  // namespace
}  // namespace holdfast::testing::job_process_test
