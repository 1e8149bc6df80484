// PasswordFromFile and PasswordFromCommand.
#include "net/passwords.h"

#include "holdfast/credentials.h"
#include "net/suite.h"
#include "support/process.h"

namespace holdfast::testing::passwords_test {
namespace {

// Returns "<password>", or the error.
std::string Ask(const CredentialsProvider& provider, const std::string& host = "a") {
  const auto login = provider({.host = host});
  return login.ok() ? "<" + login->password + ">" : login.status().ToString();
}

void ExpectAnswer(const CredentialsProvider& provider, const std::string& part) {
  const std::string answer = Ask(provider);
  EXPECT_THAT(answer, ::testing::HasSubstr(part));
  EXPECT_TRUE(answer.starts_with('<') || answer.find("s3cret") == answer.npos) << answer;
}

class PasswordsTest : public ::testing::Test {
 protected:
  // Returns the pid that a command has written, or 0.
  pid_t Pid() const {
    pid_t pid = 0;
    std::ifstream(dir_.File("pid")) >> pid;
    return pid;
  }

  const TempDir dir_;
};

TEST_F(PasswordsTest, FilesAsPeopleSaveThem) {
  const CredentialsProvider provider = PasswordFromFile(dir_.File("p"));
  ExpectAnswer(provider, "/p cannot be read: No such file");
  const std::string cases[][2] = {{"s3cret", "<s3cret>"},
                                  {"s3cret\n\n", "<s3cret>"},
                                  {"\xEF\xBB\xBFs3cret\r\n", "<s3cret>"},
                                  {" s3 cret#\t\n", "< s3 cret#\t>"},
                                  {std::string(64 << 10, 'x'), "xx>"},
                                  {std::string((64 << 10) + 1, 'x'), "larger than 64 KiB"},
                                  {"", "is empty"},
                                  {"\r\n", "is empty"},
                                  {"user\ns3cret\n", "several lines"},
                                  {"\xFF\xFEs\0t\0\r\0\n\0"s, "must be UTF-8"}};
  for (const auto& [text, answer] : cases) {
    dir_.Write("p", text);
    ExpectAnswer(provider, answer);
  }
  mkfifo(dir_.File("pipe").c_str(), 0600);
  for (const char* name : {"pipe", "."}) {
    ExpectAnswer(PasswordFromFile(dir_.File(name)), "is not a file: name a regular file");
  }
}

TEST_F(PasswordsTest, CommandsWorkWhetherOrNotSigchldIsIgnored) {
  const net::UniqueFd inheritable(fcntl(STDERR_FILENO, F_DUPFD, 9));
  const std::string cases[][2] = {
      {"echo s3cret", "<s3cret>"},
      {"printf s3cret # a comment", "<s3cret>"},
      {"cat; yes s3cret | head -c 300000 >&2; echo p", "<p>"},
      {"for n in 3 4 " + std::to_string(inheritable.get()) +
           "; do [ -e /dev/fd/$n ] && exit $n; done; echo p",
       "<p>"},
      {"echo s3cret; echo s3cret >&2; exit 3", "UNKNOWN: the password command exited with 3"},
      {"no-such-program s3cret", "exited with 127"},
      {"echo 's3cret", "exited with 2"},
      {"echo s3cret; kill -s KILL $$", "exited with 137"},
      {"echo s3cret; kill -s KILL 0", "UNAVAILABLE: the password command was killed"},
      {"true", "is empty"},
      {"echo Welcome; echo s3cret", "several lines"},
      {"printf 's\\000\\n\\000'", "must be UTF-8"},
      {"yes s3cret", "larger than 64 KiB"}};
  for (const auto handler : {SIG_IGN, SIG_DFL}) {
    signal(SIGCHLD, handler);
    for (const auto& [command, answer] : cases) ExpectAnswer(PasswordFromCommand(command), answer);
  }
}

TEST_F(PasswordsTest, RelativePathsOutlastAChangeOfDirectory) {
  dir_.Write("p", "here");
  const auto before = std::filesystem::current_path();
  std::filesystem::current_path(dir_.path());
  const CredentialsProvider providers[] = {PasswordFromFile("p"), PasswordFromCommand("cat p")};
  std::filesystem::current_path(before);
  for (const CredentialsProvider& provider : providers) ExpectAnswer(provider, "<here>");
}

TEST_F(PasswordsTest, OneRunServesEachServerOnce) {
  const auto provider = PasswordFromCommand("cd " + dir_.path() + "; echo >>runs; wc -l <runs", 1h);
  std::string answers;
  for (const char* host : {"a", "b", "c", "b", "a"}) answers += Ask(provider, host);
  EXPECT_EQ(answers, "<1><1><1><2><2>");
  const auto left = provider({}).value().expiry.value() - std::chrono::system_clock::now();
  EXPECT_TRUE(left > 59min && left <= 1h);
}

TEST_F(PasswordsTest, AgentOfACommandIsNeitherAwaitedNorKilled) {
  ExpectAnswer(PasswordFromCommand("sleep 100 & echo $! >" + dir_.File("pid") + "; echo p"), "<p>");
  ASSERT_TRUE(Pid() != 0 && Running(Pid()));
  kill(Pid(), SIGKILL);
}

constexpr char kHangs[] = "trap '' TERM; sleep 100 & echo $! >pid; wait";

TEST_F(PasswordsTest, HangingCommandIsKilledWithItsChildren) {
  absl::Status status;
  for (auto timeout = 100ms; Pid() == 0 && timeout < kPatience; timeout *= 2) {
    status = net::RunPasswordCommand(kHangs, dir_.path(), timeout).status();
  }
  EXPECT_THAT(status.ToString(),
              ::testing::HasSubstr("DEADLINE_EXCEEDED: the password command did not end within"));
  EXPECT_TRUE(Pid() != 0 && Eventually([&] { return !Running(Pid()); }));
}

TEST_F(PasswordsTest, HangingCommandEndsWithItsProcess) {
  const pid_t child = fork();
  ASSERT_GE(child, 0);
  if (child == 0) _exit(net::RunPasswordCommand(kHangs, dir_.path(), 100s).ok());
  const bool started = Eventually([&] { return Pid() != 0; });
  kill(child, SIGKILL);
  waitpid(child, nullptr, 0);
  EXPECT_TRUE(started && Eventually([&] { return !Running(Pid()); }));
}

}  // namespace
}  // namespace holdfast::testing::passwords_test
