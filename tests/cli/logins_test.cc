// Passwords from files and commands, and logins that change while the program runs.
#include "cli/jobs/scheduler.h"

namespace holdfast::testing::logins_test {
namespace {

class LoginsTest : public SchedulerProgramTest {
 protected:
  LoginsTest() {
    server_.Command({"ACL", "SETUSER", "u", "on", ">one", "~*", "&*", "+@all"});
    env_ = {};
    Replace("secret", "one\n");
  }

  void Replace(const std::string& name, const std::string& text) const {
    const std::string path = folder_.Write("new", text);
    std::filesystem::permissions(path, std::filesystem::perms::owner_all);
    std::filesystem::rename(path, folder_.File(name));
  }

  // Cuts the program's connections, and returns whether it logs in and renews its lock again.
  bool Survives() {
    server_.Command({"CLIENT", "KILL", "USER", "u"});
    const int before = server_.CallsOf("pexpire");
    return Eventually([&] { return server_.CallsOf("pexpire") > before; });
  }

  bool SurvivesRotation(const std::string& file, const std::string& text) {
    server_.Command({"ACL", "SETUSER", "u", ">two"});
    Replace(file, text);
    server_.Command({"ACL", "SETUSER", "u", "<one"});
    return Survives();
  }

  std::string FileWith(const std::string& password) const {
    return "url: " + server_.url("u:" + password + "@");
  }
};

TEST_F(LoginsTest, ASingleAttemptWaitsForASlowCommandWhichRunsOnce) {
  Replace("h.yaml", "nodes: ['" + server_.url("u@") +
                        "']\nconnectTimeout: 1m\n"
                        "passwordCommand: echo run >>runs; sleep 2.5; cat secret");
  const Finished end = Run({"run", "--config", "h.yaml", "-n", "a", "--", "cat", "runs"});
  EXPECT_EQ(end.out, "run\n") << end;
}

TEST_F(LoginsTest, ANewTermUsesTheLastGoodPassword) {
  const std::string secret = folder_.File("secret");
  Process leader(ProgramWith(
      {"elect", "--nodes", server_.url("u@"), "--password-command", "cat " + secret, "a", "--",
       "sh", "-c", "if rm \"$0\"; then echo first; else echo second; fi; exec sleep 600", secret}));
  ASSERT_TRUE(leader.WaitForOutput("first"));
  server_.Command({"DEL", "lock:a"});
  EXPECT_TRUE(leader.WaitForOutput("second"));
}

TEST_F(LoginsTest, EachSourceServesAllConnections) {
  const std::string url = server_.url("u@");
  Replace("h.yaml", "nodes: [{url: '" + url + "', passwordCommand: cat secret}]");
  for (Words words :
       {Words{"--nodes", url, "--password-file", "secret"},
        Words{"--nodes", url, "--password-command", "cat secret"}, Words{"--config", "h.yaml"}}) {
    words.insert(words.begin(), {"doctor", "--json"});
    server_.Command({"ACL", "SETUSER", "u", "-zadd"});
    const Finished end = Run(words);
    // Only a side connection that has logged in is refused the command.
    EXPECT_THAT(end.out, AllOf(HasSubstr("\"took_lock\":true"), HasSubstr("\"queues\":false")))
        << end;
  }
}

TEST_F(LoginsTest, MistakesEndAtOnceAndShowNoSecret) {
  const std::string url = server_.url("u@");
  const std::tuple<Words, int, const char*> cases[] = {
      {{"--password-file", "none"}, 78, "/none cannot be read"},
      {{"--password-file", "/dev/null"}, 78, "not a regular file"},
      {{"--password-file", "secret", "--password-command", "echo s3cr3t"}, 64, "choose one"},
      {{"--password-command", "echo s3cr3t >&2; false"}, 77, "exited with 1"},
      {{"--password-command", "echo s3cr3t"}, 77, "WRONGPASS"}};
  for (auto [words, status, text] : cases) {
    words.insert(words.begin(), {"acquire", "--ttl", "10s", "a", "--nodes", url});
    const Finished end = Run(words);
    EXPECT_EQ(end.exit_status, status) << end;
    EXPECT_THAT(end.err, AllOf(HasSubstr(text), Not(HasSubstr("s3cr3t"))));
  }
}

TEST_F(LoginsTest, RunFollowsItsFileAndWarnsOnceIfThatBreaks) {
  Replace("h.yaml", FileWith("one"));
  Process run(
      ProgramWith({"run", "--config", folder_.File("h.yaml"), "--ttl", "6s", "a", "--", "sh", "-c",
                   "echo in; cd \"$0\"; " + std::string(kAwaitGo), folder_.path()}));
  ASSERT_TRUE(run.WaitForOutput("in"));
  EXPECT_TRUE(SurvivesRotation("h.yaml", FileWith("two")));
  Replace("h.yaml", "url: [");
  EXPECT_TRUE(Survives());
  EXPECT_TRUE(Survives());
  Go();
  const Finished end = run.Wait();
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_EQ(Count(end.err, "cannot renew the login"), 1) << end;
}

TEST_F(LoginsTest, TheBackgroundHolderFindsRelativePathsAfterItLeftTheDirectory) {
  Process owner({"sleep", "600"});
  const Finished end = Run({"acquire", "a", "--ttl", "6s", "--keep", std::to_string(owner.pid()),
                            "--nodes", server_.url("u@"), "--password-command", "cat secret"});
  ASSERT_EQ(end.exit_status, 0) << end;
  EXPECT_TRUE(SurvivesRotation("secret", "two"));
}

TEST_F(LoginsTest, JobsGetThePasswordCommand) {
  Process& host =
      Schedule("true", "", {"--nodes", server_.url("u@"), "--password-command", "cat secret"});
  EXPECT_TRUE(Logs(host, "succeeded"));
}

}  // namespace
}  // namespace holdfast::testing::logins_test
