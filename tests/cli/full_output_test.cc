// Output that nobody reads, as under a pager, neither costs a lock nor hides its loss.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/program.h"
#include "net/system.h"

namespace holdfast::testing::full_output_test {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;

class FullOutputTest : public ProgramTest {
 protected:
  void SetUp() override {
    ASSERT_EQ(mkfifo(path_.c_str(), 0600), 0);
    pipe_.Reset(open(path_.c_str(), O_RDWR | O_NONBLOCK | O_CLOEXEC));
    const std::string filler(4096, '\n');
    while (write(pipe_.get(), filler.data(), filler.size()) > 0) {
    }
  }

  // In `script`, $0 is the program, and $1 is the full pipe.
  std::unique_ptr<Process> StartScript(const std::string& script) {
    return std::make_unique<Process>(Words{"sh", "-c", script, HOLDFAST_PROGRAM, path_}, Env());
  }

  bool ReadsUntil(const std::string& text) {
    return Eventually([&] {
      std::array<char, 4096> piece = {};
      ssize_t size = 0;
      while ((size = read(pipe_.get(), piece.data(), piece.size())) > 0) {
        output_.append(piece.data(), static_cast<std::size_t>(size));
      }
      output_.erase(0, output_.find_first_not_of('\n'));
      return absl::StrContains(output_, text);
    });
  }

  // Returns whether the lock is extended twice, which takes a program that does not hang.
  bool IsExtended() {
    int last_ttl = std::numeric_limits<int>::max();
    int extensions = 0;
    return Eventually([&] {
      const int ttl = std::stoi(nodes_[2].Command({"PTTL", "lock:a"}));
      if (ttl > last_ttl && last_ttl > 0) ++extensions;
      last_ttl = ttl;
      return extensions >= 2;
    });
  }

  void DeleteTheKey() {
    for (const auto& node : nodes_) node->Command({"DEL", "lock:a"});
  }

  const TempDir folder_;
  const std::string path_ = folder_.File("pipe");
  net::UniqueFd pipe_;
  std::string output_;
};

TEST_F(FullOutputTest, RunKeepsItsLockAfterAWarning) {
  const auto run = StartScript(R"(exec "$0" run --ttl 4s a -- sh -c 'echo up; sleep 300' 2>"$1")");
  ASSERT_TRUE(run->WaitForOutput("up"));
  ASSERT_TRUE(Eventually([&] { return nodes_[0].Command({"DEL", "lock:a"}) == "1"; }));
  EXPECT_TRUE(IsExtended());
  EXPECT_TRUE(ReadsUntil("warning: a: ")) << output_;
}

TEST_F(FullOutputTest, RunReleasesItsLockAndExitsAndItsLinesFollowInOrder) {
  const Finished end = StartScript(R"(exec "$0" run --verbose a -- true 2>"$1")")->Wait();
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_TRUE(Freed("a"));
  ASSERT_TRUE(ReadsUntil("a: released\n")) << output_;
  EXPECT_THAT(output_, ContainsRegex("a: got it.*a: released"));
}

TEST_F(FullOutputTest, TheProcessWithTheLastLinesHasItsOwnNameAndLeavesTheDirectory) {
  const auto script = StartScript(R"sh(cd "${1%/*}"; "$0" run --verbose a -- true 2>"$1"
      while sleep 0.1; do
        for name in $(grep -lx holdfast-log /proc/[0-9]*/comm); do
          process=${name%/comm}
          [ "$process/fd/3" -ef "$1" ] && echo "in $(readlink "$process/cwd")." && exit
        done
      done)sh");
  EXPECT_TRUE(script->WaitForOutput("in /."));
}

TEST_F(FullOutputTest, RunReportsALoss) {
  const auto run = StartScript(R"(exec "$0" run --ttl 4s a -- sh -c 'echo up; sleep 300' 2>"$1")");
  ASSERT_TRUE(run->WaitForOutput("up"));
  DeleteTheKey();
  EXPECT_EQ(run->Wait().exit_status, 74);
  EXPECT_TRUE(ReadsUntil("the command was stopped")) << output_;
}

TEST_F(FullOutputTest, ElectLeadsAgainAfterALoss) {
  const auto elect = StartScript(R"(cd "${1%/*}"; exec "$0" elect --verbose --json --ttl 4s a -- \
      sh -c 'echo >>terms; echo term $(wc -l <terms) >&3; sleep 300' 3>&1 >"$1" 2>&1)");
  ASSERT_TRUE(elect->WaitForOutput("term 1"));
  DeleteTheKey();
  EXPECT_TRUE(elect->WaitForOutput("term 2"));
  EXPECT_TRUE(ReadsUntil(R"({"error":)")) << output_;
}

TEST_F(FullOutputTest, AKeeperExtendsItsLockAndEndsTheScriptAtALoss) {
  const auto script = StartScript(
      R"(exec 2>"$1"; "$0" acquire --verbose --ttl 4s --keep $$ a && echo up && exec sleep 300)");
  ASSERT_TRUE(script->WaitForOutput("up"));
  EXPECT_TRUE(IsExtended());
  DeleteTheKey();
  EXPECT_EQ(script->Wait().signal, SIGTERM);
  EXPECT_TRUE(ReadsUntil("acquired a") && ReadsUntil("lost a")) << output_;
}

TEST_F(FullOutputTest, AcquireExtendsItsLockUntilItCanPrintTheToken) {
  const auto acquire = StartScript(R"(exec "$0" acquire --json --ttl 4s a >"$1")");
  EXPECT_TRUE(IsExtended());
  ASSERT_TRUE(ReadsUntil("}\n"));
  EXPECT_THAT(output_, HasSubstr("token"));
  EXPECT_EQ(acquire->Wait().exit_status, 0);
}

TEST_F(FullOutputTest, AKeeperExtendsItsLockUntilItCanPrintTheToken) {
  const auto script = StartScript(R"("$0" acquire --json --ttl 4s --keep $$ a >"$1" && echo up)");
  EXPECT_TRUE(IsExtended());
  EXPECT_TRUE(ReadsUntil("token"));
  EXPECT_TRUE(script->WaitForOutput("up"));
  EXPECT_TRUE(Freed("a"));
}

}  // namespace
}  // namespace holdfast::testing::full_output_test
