// What a scheduler that runs as root keeps from other users, and its log from its readers.
#include <pwd.h>
#include <sys/stat.h>

#include "cli/jobs/scheduler.h"
#include "net/system.h"

namespace holdfast::testing::job_owners_test {
namespace {

class JobSecretsTest : public SchedulerProgramTest {
 protected:
  // Returns the log of one run of a crontab's line.
  std::string LogOf(const std::string& line) const {
    folder_.Write("crontab", "# holdfast: name=job\n@yearly " + line + "\n");
    return Run({"jobs", "run", "job", "--file", "crontab", "--format", "crontab", "--json"}).err;
  }
};

TEST_F(JobSecretsTest, TheLogHasOnlyTheProgramAndItsPlace) {
  const std::pair<std::string, std::string> programs[] = {
      {"/bin/true -psesame%sesame", "true"},
      {"A=sesame B='open sesame' C=open\\ sesame true", "true"},
      {"export A=sesame; cd / && exec true sesame", "true"},
      {"A=$(echo open sesame) true", "true"},
      {"A=\"$(echo \"open sesame now\")\" true", "sh"},
      {"${NONE:-true} -p sesame", "sh"},
      {">/dev/null echo sesame", "sh"}};
  for (const auto& [line, program] : programs) {
    const std::string command = absl::StrCat(program, " at ", folder_.File("crontab"), ":2");
    EXPECT_THAT(LogOf(line),
                AllOf(HasSubstr("\"command\":\"" + command + "\""), Not(HasSubstr("sesame"))))
        << line;
  }
}

TEST_F(JobSecretsTest, AMistakenCommandIsNotQuoted) {
  for (const std::string words : {"['mysql -psesame']", "[A=sesame, mysql]"}) {
    WriteJobs(absl::StrCat("job: {every: 1h, command: ", words, ", onFailure: ", words, "}"));
    EXPECT_THAT(RunJobNow().err, AllOf(HasSubstr("cannot execute"), Not(HasSubstr("sesame"))));
  }
}

TEST_F(JobSecretsTest, WrongTimesDoNotQuoteTheCommand) {
  for (const std::string text :
       {"0 2 * * A=sesame mysql x", "0 2 * mysql -psesame x", "@every A=sesame mysql",
        "* * * 7z -psesame x", "* * 99 -psesame x y",
        "jobs: {a: {cron: '0 2 * * * mysql -psesame', command: x}}"}) {
    const Finished end = Run({"schedule", folder_.Write("file", text + "\n")});
    EXPECT_EQ(end.exit_status, 78) << end;
    EXPECT_THAT(end.err, AllOf(HasSubstr("file:1"), Not(HasSubstr("sesame"))));
  }
}

class JobOwnersTest : public SchedulerProgramTest {
 protected:
  static constexpr char kSpool[] = "spool/cron/crontabs";

  void SetUp() override {
    const passwd* const user = getpwnam("nobody");
    if (geteuid() != 0 || user == nullptr) GTEST_SKIP() << "needs root, and the user nobody";
    nobody_ = user->pw_uid;
    chmod(folder_.path().c_str(), 0755);
    std::filesystem::create_directories(folder_.File(kSpool));
    std::filesystem::create_directories(folder_.File("cron.d"));
  }

  // Runs a copy of the program in the test's folder, whose parents that user may not enter.
  Finished RunAsNobody(const Words& arguments) const {
    const std::string copy = folder_.File("holdfast");
    std::filesystem::copy_file(ProgramWith({}).back(), copy,
                               std::filesystem::copy_options::skip_existing);
    Words argv = {"env",
                  "-C",
                  folder_.path(),
                  "setpriv",
                  absl::StrCat("--reuid=", nobody_),
                  "--clear-groups",
                  "./holdfast"};
    argv.insert(argv.end(), arguments.begin(), arguments.end());
    return Process(argv).Wait();
  }

  // `settings` go into the comment of the job "backup", which prints the name of its user.
  void WriteCrontab(const std::string& user, const std::string& settings = "") const {
    folder_.Write(absl::StrCat(kSpool, "/", user),
                  "# holdfast: name=backup " + settings + "\n@every 1s echo ran as $USER\n");
  }
  Process& StartOn(const std::string& path) {
    return StartHost({}, "exec \"$1\" schedule " + path + " 2>&1");
  }
  bool CheckFindsConflict() const {
    const Finished end = Run({"jobs", "--check"});
    return end.exit_status == 1 && absl::StrContains(end.out, "conflict: the crontab of nobody");
  }
  std::string WarningsAbout(const std::string& path) const {
    return Run({"schedule", "--check", path}).err;
  }

  // Returns the user of the first job, or "" for the scheduler's.
  std::string UserOf(const std::string& path, const std::string& format = "auto") const {
    const Finished end = Run({"schedule", "--check", "--json", "--format", format, path});
    EXPECT_EQ(end.exit_status, 0) << end;
    const Json user = Json::parse(end.out).at("jobs").at(0).at("user");
    return user.is_null() ? "" : user.get<std::string>();
  }

  uid_t nobody_ = 0;
};

TEST_F(JobOwnersTest, ASystemFileDisplacesAUserUntilTheCrontabIsRemoved) {
  WriteCrontab("nobody");
  Process& users = StartOn(kSpool);
  ASSERT_TRUE(Logs(users, "ran as nobody"));
  folder_.Write("cron.d/backup", "# holdfast: name=backup\n@every 1s root echo ran as $USER\n");
  Process& system = StartOn("cron.d");
  EXPECT_TRUE(Logs(system, "ran as root"));
  EXPECT_TRUE(Logs(users, "conflict: the job at "));
  EXPECT_TRUE(Eventually([&] { return CheckFindsConflict(); }));
  std::filesystem::remove(folder_.File(absl::StrCat(kSpool, "/nobody")));
  EXPECT_TRUE(Eventually([&] { return Run({"jobs", "--check"}).exit_status == 0; }));
}

TEST_F(JobOwnersTest, InOneFolderTheOwnerKeepsItsJobAcrossARestart) {
  if (getpwnam("daemon") == nullptr) GTEST_SKIP() << "needs the user daemon";
  WriteCrontab("nobody");
  Process& first = StartOn(kSpool);
  ASSERT_TRUE(Logs(first, "ran as nobody"));
  Stop(first);
  WriteCrontab("daemon");  // It is read first.
  Process& second = StartOn(kSpool);
  EXPECT_TRUE(Logs(second, "ran as nobody"));
  EXPECT_TRUE(Eventually([&] {
    return absl::StrContains(Run({"jobs", "--check"}).out, "conflict: the crontab of daemon");
  }));
  EXPECT_THAT(Stop(second).out, Not(HasSubstr("ran as daemon")));
  EXPECT_EQ(Run({"schedule", "--check", kSpool}).exit_status, 78);
  EXPECT_EQ(Run({"jobs", "run", "backup", "--file", kSpool}).exit_status, 78);
}

TEST_F(JobOwnersTest, InANewFolderRootComesBeforeOtherUsers) {
  WriteCrontab("nobody", "enabled=false");
  WriteCrontab("root");
  EXPECT_TRUE(Logs(StartOn(kSpool), "ran as root"));
  EXPECT_TRUE(Eventually([&] { return CheckFindsConflict(); }));
}

TEST_F(JobOwnersTest, RootsCrontabDisplacesAUserOfTheSameFolder) {
  WriteCrontab("nobody");
  Process& host = StartOn(kSpool);
  ASSERT_TRUE(Logs(host, "ran as nobody"));
  WriteCrontab("root");
  host.Signal(SIGHUP);
  EXPECT_TRUE(Logs(host, "ran as root"));
  EXPECT_TRUE(Eventually([&] { return CheckFindsConflict(); }));
}

TEST_F(JobOwnersTest, UnderSpoolOnlyRootsFileKeepsTheSchedulersUser) {
  const std::string text = "jobs: {job: {every: 1h, command: 'true'}}\n";
  const std::string yaml = folder_.Write("spool/cron/jobs.yaml", text);
  const std::string crontab = folder_.Write("spool/cron/billing", "@daily true\n");
  EXPECT_EQ(UserOf(yaml), "");
  EXPECT_EQ(UserOf(crontab, "crontab"), "");
  EXPECT_EQ(UserOf(crontab), "billing");
  EXPECT_EQ(UserOf(folder_.Write("spool/cron/nobody", text)), "nobody");
  ASSERT_EQ(chown(yaml.c_str(), nobody_, 0), 0);
  ASSERT_EQ(chown(crontab.c_str(), 54321, 0), 0);
  EXPECT_EQ(UserOf(yaml), "nobody");
  EXPECT_EQ(UserOf(yaml, "yaml"), "nobody");
  EXPECT_EQ(UserOf(crontab, "crontab"), "54321");
  folder_.Write("spool/cron/jobs.yaml", "group: shop\n" + text);
  EXPECT_THAT(WarningsAbout(yaml), HasSubstr("group: a user's file"));
}

TEST_F(JobOwnersTest, AFormatDoesNotMakeAUsersCrontabRunAsRoot) {
  WriteCrontab("nobody");
  const std::string crontab = folder_.File(absl::StrCat(kSpool, "/nobody"));
  std::filesystem::create_symlink(crontab, folder_.File("link"));
  std::filesystem::create_symlink(crontab, folder_.File("spool/cron/current"));
  std::filesystem::create_symlink(folder_.File(kSpool), folder_.File("tabs"));
  for (const char* const path :
       {kSpool, "spool/cron/crontabs/nobody", "link", "spool/cron/current", "tabs/nobody"}) {
    EXPECT_EQ(UserOf(folder_.File(path), "crontab"), "nobody") << path;
  }
  const Finished end = Run({"jobs", "run", "backup", "--file", crontab, "--format", "crontab"});
  EXPECT_THAT(end.out, HasSubstr("ran as nobody")) << end;
  EXPECT_TRUE(Logs(StartOn("--format crontab spool/cron/crontabs/nobody"), "ran as nobody"));
}

TEST_F(JobOwnersTest, WithAFormatAnOrdinaryUserRunsOnlyRootsCrontabAsItself) {
  const auto user_of_jobs = [this](const std::string& name) {
    WriteCrontab(name);
    const std::string path = absl::StrCat(kSpool, "/", name);
    const Finished end =
        RunAsNobody({"schedule", "--check", "--json", "--format", "crontab", path});
    return Json::parse(end.out).at("jobs").at(0).at("user");
  };
  EXPECT_EQ(user_of_jobs("root"), nullptr);
  EXPECT_EQ(user_of_jobs("daemon"), "daemon");
}

TEST_F(JobOwnersTest, TheCheckOnlyWarnsOfAConfigurationThatItMayNotRead) {
  WriteJob("true");
  const std::string config = folder_.Write("secret.yaml", "maxTtl: 30s");
  chmod(config.c_str(), 0600);
  const Finished end = RunAsNobody({"schedule", "--check", "--config", "secret.yaml", "jobs.yaml"});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.err, HasSubstr("warning: this user may not read the configuration"));
}

TEST_F(JobOwnersTest, AUsersFileThatWasStoredAsASystemFileKeepsItsJobs) {
  folder_.Write("spool/cron/nobody", "jobs: {backup: {every: 1s, command: echo ran as $(id -un)}}");
  Process& first = StartOn("--format yaml spool/cron/nobody");
  ASSERT_TRUE(Logs(first, "ran as root"));
  Stop(first);
  Process& second = StartOn("spool/cron/nobody");
  EXPECT_TRUE(Logs(second, "ran as nobody"));
  EXPECT_THAT(Stop(second).out, Not(HasSubstr("conflict")));
}

TEST_F(JobOwnersTest, AUsersCrontabCannotNameRootInAUserColumn) {
  const std::string crontab = folder_.Write("spool/cron/nobody", "@daily root true\n");
  const Finished end = Run({"schedule", "--check", "--format", "system-crontab", crontab});
  EXPECT_EQ(end.exit_status, 78) << end;
  EXPECT_THAT(end.err, HasSubstr("cannot run a job as another user"));
}

TEST_F(JobOwnersTest, AYamlFileUnderSpoolIsASystemFile) {
  folder_.Write("spool/cron/jobs.yaml", "jobs: {backup: {every: 1s, command: echo ran as $USER}}");
  ASSERT_TRUE(Logs(StartOn("spool/cron/jobs.yaml"), "ran as "));
  WriteCrontab("root");
  EXPECT_TRUE(Logs(StartOn(kSpool), "conflict: "));
  EXPECT_TRUE(Eventually([&] {
    return absl::StrContains(Run({"jobs", "--check"}).out, "conflict: the crontab of root");
  }));
}

TEST_F(JobOwnersTest, ACrontabOfAnUnknownUserDoesNotRun) {
  for (const std::string name : {"no-such-user", "0", "+00"}) {
    WriteCrontab(name);
    const Finished end = Run({"jobs", "run", "backup", "--file", absl::StrCat(kSpool, "/", name)});
    EXPECT_EQ(end.out, "") << end;
    EXPECT_THAT(end.err, HasSubstr("there is no user '" + name + "'"));
    EXPECT_THAT(WarningsAbout(kSpool), HasSubstr("as by cron: there is no user '" + name + "'"));
  }
}

TEST_F(JobOwnersTest, TwoUsersMayHaveTheSameUnnamedCommand) {
  for (const std::string user : {"nobody", "root"}) {
    folder_.Write(absl::StrCat(kSpool, "/", user), "@every 1s echo ran as $USER\n");
  }
  Process& host = StartOn(kSpool);
  EXPECT_TRUE(Logs(host, "ran as nobody"));
  EXPECT_TRUE(Logs(host, "ran as root"));
  EXPECT_THAT(WarningsAbout(kSpool), HasSubstr("/nobody:1: the job is called "));
}

TEST_F(JobOwnersTest, RootIsWarnedOfEachFolderAndLinkOnTheWay) {
  std::filesystem::create_directories(folder_.File("top/cron.d"));
  folder_.Write("top/cron.d/jobs", "@daily root true\n");
  folder_.Write("top/cron.d/.yaml", "jobs: {job: {every: 1h, command: 'true'}}\n");
  const std::string top = folder_.File("top");
  const std::string link = folder_.File("link");
  std::filesystem::create_symlink("top", link);
  for (const std::string path : {"link/cron.d", "link/cron.d/.yaml"}) {
    chmod(top.c_str(), 0777);
    EXPECT_THAT(WarningsAbout(path), HasSubstr("/top, or let only root write that directory"));
    chmod(top.c_str(), 01777);
    EXPECT_EQ(WarningsAbout(path), "");
    ASSERT_EQ(lchown(link.c_str(), nobody_, 0), 0);
    EXPECT_THAT(WarningsAbout(path),
                AllOf(HasSubstr("/link belongs to another user"), Not(HasSubstr("ignored"))));
    ASSERT_EQ(lchown(link.c_str(), 0, 0), 0);
  }
}

TEST_F(JobOwnersTest, AnEntryThatLeadsThroughAFolderLinkOfAnotherUserIsSkipped) {
  folder_.Write("dangerous", "@daily root reboot\n");
  const std::string link = folder_.File("link");
  std::filesystem::create_symlink(".", link);
  std::filesystem::create_symlink("../link/dangerous", folder_.File("cron.d/entry"));
  EXPECT_THAT(Run({"schedule", "--check", "cron.d"}).out, HasSubstr("reboot"));
  ASSERT_EQ(lchown(link.c_str(), nobody_, 0), 0);
  const Finished end = Run({"schedule", "--check", "cron.d"});
  EXPECT_THAT(end.out, Not(HasSubstr("reboot")));
  EXPECT_THAT(end.err, HasSubstr("/link belongs to another user"));
}

TEST_F(JobOwnersTest, RootIsWarnedOfAFileThatOthersCanChange) {
  WriteJob("true");
  const std::string file = folder_.File("jobs.yaml");
  chmod(file.c_str(), 0644);
  EXPECT_EQ(WarningsAbout(file), "");
  chmod(folder_.path().c_str(), 0777);
  EXPECT_THAT(WarningsAbout(file), HasSubstr("let only root write that directory"));
  chmod(folder_.path().c_str(), 0755);
  ASSERT_EQ(chown(file.c_str(), nobody_, 0), 0);
  EXPECT_THAT(WarningsAbout(file), HasSubstr("chown it to root"));
  chmod(file.c_str(), 0664);
  EXPECT_THAT(RunJobNow().err, HasSubstr("chmod go-w"));
  EXPECT_TRUE(Logs(StartHost(), "chmod go-w"));
}

TEST_F(JobOwnersTest, ALinkOfAnotherUserIsSkipped) {
  const std::string target = folder_.Write("dangerous", "@daily root reboot\n");
  const std::string link = folder_.File("link");
  std::filesystem::create_symlink(target, link);
  std::filesystem::create_symlink("../link", folder_.File("cron.d/entry"));
  EXPECT_THAT(Run({"schedule", "--check", "cron.d"}).out, HasSubstr("reboot"));
  for (const std::string& owned : {link, folder_.File("cron.d/entry")}) {
    ASSERT_EQ(lchown(owned.c_str(), nobody_, 0), 0);
    const Finished end = Run({"schedule", "--check", "cron.d"});
    EXPECT_THAT(end.out, Not(HasSubstr("reboot")));
    EXPECT_THAT(end.err, HasSubstr("belongs to another user"));
    ASSERT_EQ(lchown(owned.c_str(), 0, 0), 0);
  }
}

TEST_F(JobOwnersTest, AJobOfAnotherUserHasNoControllingTerminal) {
  const net::UniqueFd terminal(posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC));
  std::array<char, 64> device{};
  ASSERT_EQ(unlockpt(terminal.get()), 0);
  ASSERT_EQ(ptsname_r(terminal.get(), device.data(), device.size()), 0);
  const std::string job =
      "{every: 1s, command: '(: </dev/tty) 2>/dev/null && echo $USER has it || echo $USER lacks "
      "it'";
  WriteJobs(absl::StrCat("own: ", job, ", user: root}, other: ", job, ", user: nobody}"));
  Process& host = StartHost({}, absl::StrCat("exec setsid -c \"$@\" 2>&1 <", device.data()));
  EXPECT_TRUE(Logs(host, "root has it"));
  EXPECT_TRUE(Logs(host, "nobody lacks it"));
  Stop(host);
}

}  // namespace
}  // namespace holdfast::testing::job_owners_test
