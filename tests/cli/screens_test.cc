// The output that users see, with the variable parts masked.
#include "cli/program.h"

namespace holdfast::testing::screens_test {
namespace {

using Masks = std::vector<std::pair<std::string, std::string>>;

// Columns are as wide as what is in them.
const Masks kUsual = {{"127\\.0\\.0\\.1:[0-9]+", "NODE"},
                      {"[0-9]{4}-[0-9]{2}-[0-9]{2} [0-9:]{8}", "DATE"},
                      {"[0-9]{16}", "NUMBER"},
                      {"[0-9.]+ m?s", "TIME"},
                      {"  +", "  "}};
const Masks kFigures = {{"127\\.0\\.0\\.1:[0-9]+", "NODE"},
                        {"(redis|valkey) [0-9.]+", "SERVER"},
                        // A busy host causes these.
                        {"\n(warning: .*\n)+|at least ", ""},
                        // Small samples have no 99.9th percentile.
                        {"[0-9.]+ m?s\\b|-(?=  )", "TIME"},
                        {"[0-9][0-9.,]*[0-9]|[0-9]", "#"},
                        {"  +", "  "}};

std::string Masked(std::string text, const Masks& masks) {
  for (const auto& [pattern, word] : masks) {
    text = std::regex_replace(text, std::regex(pattern), word);
  }
  return "\n" + text;
}

// Each column of a table begins in the same place, in the lines from the one that has `heading`.
void ExpectColumns(const std::string& text, const std::string& heading) {
  std::istringstream lines(text.substr(text.rfind('\n', text.find(heading)) + 1));
  std::string head;
  std::getline(lines, head);
  for (std::string line; std::getline(lines, line) && !line.empty() && !line.starts_with("  -:");) {
    for (std::size_t at = head.find("  "); at != head.npos; at = head.find("  ", at + 2)) {
      const std::size_t column = head.find_first_not_of(' ', at);
      if (column >= line.size()) break;
      EXPECT_EQ(line.substr(column - 2, 2), "  ") << line << "\n" << text;
    }
  }
}

class ScreensTest : public ProgramTest {
 protected:
  // One lock, a key of another program, and one that is left of an attempt.
  void SetUp() override {
    ASSERT_EQ(Run({"acquire", "order:42", "--owner", "alice", "--ttl", "30s"}).exit_status, 0);
    nodes_.CopyToAll("lock:order:42");
    nodes_.CopyToAll("holdfast:fence:lock:order:42");
    for (const auto& node : nodes_) node->Command({"RPUSH", "lock:queue", "v"});
    nodes_[0].Command({"SET", "lock:rest", std::string(32, 'a') + ":0:bob", "PX", "20000"});
  }

  std::string Screen(const Words& words) {
    const Finished end = Run(words);
    EXPECT_EQ(end.exit_status, 0) << end;
    return Masked(end.out, kUsual);
  }
};

TEST_F(ScreensTest, List) {
  EXPECT_EQ(Screen({"list"}), R"(
NAME  HOLDER  SINCE  LEFT  FENCE  WAITING  NOTE
order:42  alice  DATE  TIME  NUMBER  -
queue  -  -  never ends  -  -  taken by a list of another program
rest  -  -  TIME  -  -  free: 1 of 3 nodes has a key of bob, from an attempt or a lost lock
)");
  ExpectColumns(Run({"list"}).out, "NAME");
}

// As in a cron job.
TEST_F(ScreensTest, NamesStayTheSameInAnEmptyEnvironment) {
  ASSERT_EQ(Run({"acquire", "--ttl", "10s", "prüfung"}).exit_status, 0);
  const Finished end =
      Process({"env", "-i", "LC_ALL=C", Env()[0], HOLDFAST_PROGRAM, "list", "pr*"}).Wait();
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, ::testing::HasSubstr("\nprüfung "));
}

TEST_F(ScreensTest, NamesInAnyScriptAreAligned) {
  // Each takes six columns. The last has a combining accent.
  const std::vector<std::string> names = {"x:abcdef", "x:größer", "x:日本語", "x:cafe\u0301xy"};
  for (const std::string& name : names) {
    ASSERT_EQ(Run({"acquire", "--ttl", "10s", name}).exit_status, 0);
  }
  const Finished end =
      Process({"env", "-i", "LC_ALL=C", Env()[0], HOLDFAST_PROGRAM, "list", "x:*"}).Wait();
  EXPECT_THAT(end.out, ::testing::ContainsRegex("^NAME {6}[^ ]"));
  for (const std::string& name : names) {
    EXPECT_THAT(end.out, ::testing::ContainsRegex("\n" + name + "  [^ ]"));
  }
}

TEST_F(ScreensTest, JsonIsAsciiAndValidForAnyName) {
  ASSERT_EQ(Run({"acquire", "--ttl", "10s", "x:ö😀\x7f\xff"}).exit_status, 0);
  EXPECT_THAT(Run({"list", "--json", "x:*"}).out,
              ::testing::HasSubstr(R"("x:\u00f6\ud83d\ude00\u007f\ufffd")"));
}

TEST_F(ScreensTest, Top) {
  EXPECT_EQ(Screen({"top", "--once"}), R"(
1 lock is held; 2 other names have keys
3 of 3 nodes vote (quorum: 2): NODE, NODE, NODE

NAME  HOLDER  AGE  LEFT  WAITING  FENCE  NOTE
order:42  alice  TIME  TIME  -  NUMBER
queue  -  -  never ends  -  -  taken by a list of another program
rest  -  -  TIME  -  -  free: 1 of 3 nodes has a key of bob, from an attempt or a lost lock
)");
  ExpectColumns(Run({"top", "--once"}).out, "NAME");
}

TEST_F(ScreensTest, Inspect) {
  EXPECT_EQ(Screen({"inspect", "order:42"}), R"(
order:42: held by alice on 3 of 3 nodes, TIME left (quorum: 2 of 3)
  NODE  STATE  LEFT  COUNTER  HOLDER  NOTE
  NODE  held  TIME  NUMBER  alice
  NODE  held  TIME  NUMBER  alice
  NODE  held  TIME  NUMBER  alice
)");
  ExpectColumns(Run({"inspect", "order:42"}).out, "NODE");
}

TEST_F(ScreensTest, Doctor) {
  nodes_[1].Kill();
  const Finished end = Run({"doctor"});
  EXPECT_EQ(end.exit_status, 1) << end;
  const std::size_t version = end.out.rfind("holdfast ");
  EXPECT_EQ(Masked(end.out.substr(0, version), kUsual), R"(
2 of 3 nodes vote (quorum: 2)
  NODE  VOTES  NOTE
  NODE  yes
  NODE  no  cannot connect: Connection refused
  NODE  yes
  Check that the server is running, and that its address is correct.
replica watch: on
restart: not yet: stopping another server would leave no quorum
  Start the servers that are down, and wait until the nodes vote.
)");
}

TEST_F(ScreensTest, Bench) {
  // A busy host needs longer to collect enough samples for the three medians.
  std::string screen;
  for (const char* const duration : {"300ms", "2s", "10s"}) {
    const Finished end = Run({"bench", "--duration", duration});
    ASSERT_EQ(end.exit_status, 0) << end;
    screen = end.out;
    if (std::regex_search(screen, std::regex("median.*\n.*median.*\n.*median"))) break;
  }
  EXPECT_EQ(Masked(screen, kFigures), R"(
# clients, each its own lock: # acquire/release cycles per second. Acquiring takes TIME (median). (The rate excludes pauses; --full runs without them.)
# client: # acquire/release cycles per second. Acquiring takes TIME (median).
# clients, the same lock: # acquire/release cycles per second. The lock reaches the next holder in TIME (median). The longest wait was TIME.
The servers fsync each write (appendfsync always), so requests wait for the disk.

Cycles, and the time to acquire a lock:
  WORKLOAD  CYCLES  PER SECOND  P#  P#  P#  P#  MAX
  # client  #  #  TIME  TIME  TIME  TIME  TIME
  # clients, each its own lock  #  #  TIME  TIME  TIME  TIME  TIME
  # clients, the same lock  #  #  TIME  TIME  TIME  TIME  TIME
  -: too few samples for this percentile; use a longer --duration

Server load and availability:
  WORKLOAD  SERVER CPU PER CYCLE  LONGEST GAP  ERRORS
  # client  TIME  TIME  #
  # clients, each its own lock  TIME  TIME  #
  # clients, the same lock  TIME  TIME  #
  The CPU time is that of the busiest server, and includes all its other traffic.
  A gap is a time in which clients waited for the servers, and no lock was granted.
  Errors include failed attempts that were retried.

# clients, the same lock: fairness # (# is fair); # % of the locks went to the previous holder.
No two clients held a lock at once, and fencing tokens always increased (# locks checked).

  NODE  SERVER  PERSISTENCE  PING  VOTE  GRANTED
  NODE  SERVER  fsync always  TIME  TIME  # of #
  NODE  SERVER  fsync always  TIME  TIME  # of #
  NODE  SERVER  fsync always  TIME  TIME  # of #
  quorum: #, CPUs on this host: #
Measured on #-#-# at #:#:# UTC, for TIME.
)");
  EXPECT_THAT(screen, ContainsRegex("P50 +P95 +P99 +P99\\.9 +MAX\n"));
  ExpectColumns(screen, "WORKLOAD");
}

}  // namespace
}  // namespace holdfast::testing::screens_test
