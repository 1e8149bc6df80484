// The settings of a job, and hosts that cannot start its command.
#include <pwd.h>

#include "cli/jobs/scheduler.h"

namespace holdfast::testing::job_settings_test {
namespace {

constexpr char kHook[] = "onFailure: 'echo \"hook $HOLDFAST_NAME $HOLDFAST_RESULT.\"'";

class JobSettingsTest : public SchedulerProgramTest {
 protected:
  void WriteProgram(const std::string& name, const std::string& text) const {
    std::filesystem::create_directory(folder_.File("bin"));
    std::filesystem::permissions(folder_.Write("bin/" + name, text), std::filesystem::perms::all);
  }

  // Returns the result of `jobs run` for a line for the shell.
  Finished RunLine(const std::string& line, const std::string& keys = "") const {
    WriteJobs("job: {every: 1h, command: '" + line + "', " + keys + "}");
    return RunJobNow();
  }
};

TEST_F(JobSettingsTest, VariablesAndTheDirectoryApplyAlsoToTheLookup) {
  WriteProgram("tool", "#!/bin/sh\nprintf %s \"$A in $(pwd).\"");
  WriteJobs(
      "job: {every: 1s, command: [tool], dir: ~/bin, env: {A: \"x=\\\\1\\ny\", PATH: ., HOME: " +
      folder_.path() + "}}");
  EXPECT_TRUE(Logs(StartHost(), "x=\\1\ny in " + folder_.File("bin") + "."));
}

TEST_F(JobSettingsTest, APathWithoutTheShellStillRunsLines) {
  WriteProgram("tool", "#!/bin/sh\necho ran");
  EXPECT_EQ(RunLine("tool --all", "env: {PATH: bin}").out, "ran\n");
}

TEST_F(JobSettingsTest, EachTryGetsTheInputOfACrontab) {
  folder_.Write("crontab",
                "# holdfast: name=job retries=1 retryDelay=0s dir=/\n"
                "0 0 * * * cat && false%one%two\n");
  const Finished end = Run({"jobs", "run", "job", "--file", "crontab"});
  EXPECT_EQ(end.out, "one\ntwo\none\ntwo\n") << end;
  EXPECT_EQ(end.exit_status, 1);
}

TEST_F(JobSettingsTest, NamingOnesOwnUserNeedsNoPrivilege) {
  env_.push_back("KEPT=yes");
  const std::string uid = std::to_string(geteuid());
  EXPECT_EQ(RunLine("echo $(id -u) $KEPT", "user: " + uid).out, uid + " yes\n");
}

TEST_F(JobSettingsTest, AnotherUserNeedsRootAndGetsNoCredentials) {
  const passwd* const user = getpwnam("daemon");
  if (user == nullptr || user->pw_uid == geteuid()) GTEST_SKIP() << "needs the user daemon";
  const std::string ids = std::to_string(user->pw_uid) + " " + std::to_string(user->pw_gid);
  const std::string home = user->pw_dir;
  env_.push_back("CREDENTIAL=hush");
  WriteJobs(
      "job: {every: 1s, user: daemon, dir: /, env: {A: b}, command: 'env; "
      "echo $(id -u) $(id -G) $USER $LOGNAME $HOME $A >/dev/stdout'}");
  Process& host = StartHost({"--prefix-output"});
  if (geteuid() != 0) {
    EXPECT_TRUE(Logs(host, "only root may run a command as the user 'daemon'"));
    return;
  }
  ASSERT_TRUE(Logs(host, "job | " + ids + " daemon daemon " + home + " b\n"));
  EXPECT_THAT(host.out(), AllOf(HasSubstr("HOLDFAST_FENCE="), Not(HasSubstr("hush")),
                                Not(HasSubstr("HOLDFAST_NODES"))));
}

TEST_F(JobSettingsTest, ATimeoutSendsTermAndThenKillWhateverOnLostSays) {
  Process& host = Schedule("trap 'echo term' TERM; while :; do sleep 0.05; done",
                           std::string("timeout: 1s, grace: 2s, onLost: ignore, ") + kHook);
  ASSERT_TRUE(Logs(host, "hook job timeout."));
  EXPECT_TRUE(Logs(host, "failed: its timeout of 1 s was over"));
  EXPECT_THAT(host.out(), AllOf(HasSubstr("term\n"), Not(HasSubstr("lost"))));
  EXPECT_EQ(FirstResult(), "timeout");
}

TEST_F(JobSettingsTest, ATimeoutIsAFailureEvenIfTheCommandExitsWithZero) {
  const Finished end = RunLine("trap \"exit 0\" TERM; sleep 60 & wait",
                               "timeout: 200ms, retries: 1, retryDelay: 0s");
  EXPECT_EQ(end.exit_status, 124) << end;
  EXPECT_EQ(Count(end.err, "its timeout of 200 ms was over"), 2) << end;
}

TEST_F(JobSettingsTest, RetriesKeepTheLockAndEndWithTheFirstSuccess) {
  Process& host = Schedule("echo $HOLDFAST_FENCE >>fences; [ $(wc -l <fences) -ge 3 ]",
                           std::string("retries: 5, retryDelay: 50ms, ") + kHook);
  ASSERT_TRUE(Logs(host, ", 3 tries)"));
  EXPECT_THAT(host.out(), AllOf(ContainsRegex("exited with 1 .*; try 2 of 6 follows in 50 ms"),
                                HasSubstr("started again (try 3 of 6)"), Not(HasSubstr("hook"))));
  const std::string fences = Read("fences");
  EXPECT_EQ(Count(fences, fences.substr(0, fences.find('\n'))), 3);
  EXPECT_EQ(FirstResult(), "ok");
}

TEST_F(JobSettingsTest, OnFailureRunsOnceAfterTheLastTryAndTheRelease) {
  const Finished end = RunLine(
      "echo try; exit 3",
      "retries: 1, retryDelay: 0s, env: {A: b}, onFailure: '" HOLDFAST_PROGRAM
      " run -n job -- echo $A $HOLDFAST_RESULT, $HOLDFAST_REASON, $HOLDFAST_INSTANT; exit 5'");
  EXPECT_EQ(end.exit_status, 3) << end;
  EXPECT_THAT(end.out,
              ::testing::MatchesRegex("try\ntry\nb exit 3, its command exited with 3, 2[^\n]*\n"));
  EXPECT_THAT(end.err, HasSubstr("job: onFailure failed: exit 5"));
}

TEST_F(JobSettingsTest, OnFailureEndsWithTheStopTimeout) {
  Process& host = Schedule("exit 1", "onFailure: 'echo hook; sleep 60'", {"--stop-timeout", "0s"});
  ASSERT_TRUE(Logs(host, "hook\n"));
  EXPECT_THAT(Stop(host).out, HasSubstr("onFailure failed: it was stopped by a signal"));
}

TEST_F(JobSettingsTest, ALossIsNotRetried) {
  Process& host =
      Schedule("trap 'echo term' TERM; echo up; sleep 60",
               std::string("ttl: 2s, onLost: kill, retries: 3, retryDelay: 0s, ") + kHook);
  ASSERT_TRUE(Logs(host, "up\n"));
  server_.Command({"DEL", "lock:job"});
  ASSERT_TRUE(Logs(host, "hook job lost."));
  EXPECT_THAT(host.out(), AllOf(Not(HasSubstr("try 2")), Not(HasSubstr("term\n"))));
}

TEST_F(JobSettingsTest, ALossBetweenTriesEndsThem) {
  Process& host = Schedule("exit 1", "ttl: 2s, retries: 1, retryDelay: 1h");
  ASSERT_TRUE(Logs(host, "follows in"));
  server_.Command({"DEL", "lock:job"});
  EXPECT_TRUE(Logs(host, "is not retried, because the lock is lost"));
}

TEST_F(JobSettingsTest, AJobMayIgnoreALoss) {
  Process& host = Schedule(std::string("echo up; ") + kAwaitGo, "ttl: 2s, onLost: ignore");
  ASSERT_TRUE(Logs(host, "up\n"));
  server_.Command({"DEL", "lock:job"});
  ASSERT_TRUE(Logs(host, "the command keeps running"));
  Go();
  EXPECT_EQ(FirstResult(), "ok");
}

TEST_F(JobSettingsTest, MaxHoldCountsOverAllTriesAndIsNoLoss) {
  const Finished end =
      RunLine("mkdir once && exit 1; sleep 60",
              std::string("ttl: 4s, maxHold: 4s, retries: 5, retryDelay: 0s, ") + kHook);
  EXPECT_EQ(end.exit_status, 74) << end;
  EXPECT_EQ(end.out, "hook job max hold.\n");
  EXPECT_THAT(end.err, AllOf(HasSubstr("its maxHold of 4 s was over"), HasSubstr(", 2 tries)"),
                             Not(HasSubstr("lost"))));
  EXPECT_EQ(FirstResult(), "max hold");
  EXPECT_THAT(RunLine("false", "maxHold: 1m, retries: 1, retryDelay: 59s").err,
              HasSubstr("is not retried, because maxHold leaves no time"));
  EXPECT_EQ(RunLine("true", "maxHold: 5s").exit_status, 0);
}

TEST_F(JobSettingsTest, ADisabledJobDoesNotRun) {
  WriteJobs(
      "off: {every: 1s, enabled: false, command: echo wrong}, job: {every: 1s, command: date}");
  Process& host = StartHost();
  ASSERT_TRUE(Logs(host, "succeeded"));
  EXPECT_THAT(Stop(host).out, Not(HasSubstr("off: the run")));
}

TEST_F(JobSettingsTest, AJobThatIsPausedCannotBeRunByHand) {
  ASSERT_EQ(RunLine("true").exit_status, 0);
  ASSERT_EQ(Run({"jobs", "pause", "job"}).exit_status, 0);
  const Finished end = RunLine("echo ran");
  EXPECT_EQ(end.exit_status, 75) << end;
  EXPECT_EQ(end.out, "");
  EXPECT_THAT(end.err, AllOf(HasSubstr("not run: the job is paused"), HasSubstr("jobs resume")));
}

TEST_F(JobSettingsTest, AHostWithoutTheScriptReportsItOnceAndLeavesTheRunToAnother) {
  WriteProgram("report.sh", "#!/bin/sh\necho ran for $HOLDFAST_INSTANT");
  WriteJobs(std::string("job: {every: 2s, missed: all, command: report.sh --all, ") + kHook + "}");
  Process& lacking = StartHost();
  ASSERT_TRUE(Logs(lacking, "cannot start on this host: cannot execute 'report.sh'"));
  ASSERT_TRUE(Logs(lacking, "is waiting: cannot execute"));
  const std::string time = lacking.out().substr(lacking.out().find("the run of ") + 11, 19);
  EXPECT_TRUE(Logs(StartHost({}, "PATH=bin:$PATH exec \"$@\" 2>&1"), "ran for " + time));
  const std::string log = Stop(lacking).out;
  EXPECT_EQ(Count(log, time + "Z cannot start"), 1) << log;
  EXPECT_THAT(log, HasSubstr("hook job not started."));
  EXPECT_LE(Count(log, "hook job"), Count(log, "Z cannot start")) << log;
}

TEST_F(JobSettingsTest, ARunThatNoHostCanStartIsMissed) {
  WriteProgram("tool", "#!/\n");  // Only the exec finds that out.
  WriteJobs("job: {every: 2s, command: [bin/tool]}");
  EXPECT_TRUE(Logs(StartHost(), "was missed: its command could not be started; cannot execute"));
}

TEST_F(JobSettingsTest, WhatIsMissingIsNamed) {
  const Finished dir = RunLine("true", std::string("dir: /nothing, ") + kHook);
  EXPECT_EQ(dir.exit_status, 126);
  EXPECT_THAT(dir.err, HasSubstr("cannot enter the directory '/nothing'"));
  EXPECT_EQ(dir.out, "hook job not started.\n");
  const Finished user = RunLine("true", std::string("user: no-such-user, ") + kHook);
  EXPECT_THAT(user.err, HasSubstr("onFailure failed: there is no user 'no-such-user'"));
  EXPECT_EQ(user.out, "") << "the hook must not run as the scheduler's user";
  EXPECT_THAT(RunLine("./nothing 2>&1").err, HasSubstr("cannot execute './nothing'"));
}

TEST_F(JobSettingsTest, AFaultInTheFirstLineOfAScriptIsNamed) {
  WriteProgram("crlf", "#!/bin/sh\r\ntrue\r\n");
  WriteProgram("by-env", "#!/usr/bin/env sh\r\ntrue\r\n");
  WriteProgram("orphan", "#! /nothing -x\n");
  WriteProgram("nested", "#!bin/orphan\n");
  EXPECT_THAT(RunLine("bin/crlf --all").err, HasSubstr("#! line ends with a carriage return"));
  EXPECT_THAT(RunLine("bin/by-env").err, HasSubstr("#! line ends with a carriage return"));
  const Finished end = Run({"run", "a", "--", "bin/orphan"});
  EXPECT_EQ(end.exit_status, 127);
  EXPECT_THAT(end.err, HasSubstr("the interpreter '/nothing' of its #! line does not exist"));
  EXPECT_THAT(Run({"run", "b", "--", "bin/nested"}).err, HasSubstr("the file exists, but its"));
}

TEST_F(JobSettingsTest, WithoutAHomeDirectoryTheJobRunsInTheRoot) {
  EXPECT_EQ(RunLine("pwd", "dir: ~, env: {HOME: /nothing}").out, "/\n");
  EXPECT_EQ(RunLine("pwd", "dir: ~/a, env: {HOME: /nothing}").exit_status, 126);
}

TEST_F(JobSettingsTest, ALineIsRunIfThereIsDoubt) {
  for (const char* line : {"nothing || echo ran", "nothing; echo ran", "cd / && echo ran",
                           "A=1 echo ran", "$(echo echo) ran", "exec echo ran", ": && echo ran"}) {
    EXPECT_EQ(RunLine(line).out, "ran\n") << line;
  }
}

}  // namespace
}  // namespace holdfast::testing::job_settings_test
