// The log on stderr never waits for its reader.
#include "net/stderr_log.h"

#include <fcntl.h>
#include <unistd.h>

#include <csignal>

#include "net/suite.h"
#include "net/system.h"

namespace holdfast::testing::stderr_log_test {
namespace {

// Replaces stderr by a pipe.
class StderrLogTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::array<int, 2> ends = {};
    ASSERT_EQ(pipe(ends.data()), 0);
    reader_.Reset(ends[0]);
    const net::UniqueFd writer(ends[1]);
    ASSERT_EQ(fcntl(reader_.get(), F_SETFL, O_NONBLOCK), 0);
    ASSERT_EQ(dup2(writer.get(), STDERR_FILENO), STDERR_FILENO);
  }
  void TearDown() override {
    reader_.Reset();
    net::FlushStderrLog(kPatience);
    dup2(real_stderr_.get(), STDERR_FILENO);
  }

  bool ReadsUntil(const std::string& end) {
    return Eventually([&] {
      std::array<char, 4096> piece = {};
      ssize_t size = 0;
      while ((size = read(reader_.get(), piece.data(), piece.size())) > 0) {
        text_.append(piece.data(), static_cast<std::size_t>(size));
      }
      return text_.ends_with(end);
    });
  }

  const net::UniqueFd real_stderr_{dup(STDERR_FILENO)};
  net::UniqueFd reader_;
  std::string text_;
};

TEST_F(StderrLogTest, WritesLinesInOrder) {
  net::LogToStderr("one");
  net::LogToStderr("two");
  EXPECT_TRUE(ReadsUntil("holdfast: one\nholdfast: two\n")) << text_;
}

TEST_F(StderrLogTest, DropsAndCountsLinesWhileThePipeIsFull) {
  constexpr int kLines = 30'000;
  for (int i = 0; i < kLines; ++i) net::LogToStderr(std::string(100, 'x'), net::LogTopic::kEvent);
  ASSERT_TRUE(ReadsUntil("were dropped\n"));
  const auto written = std::ranges::count(text_, '\n') - 1;
  EXPECT_THAT(text_, HasSubstr("so " + std::to_string(kLines - written) + " of the lines"));
}

TEST_F(StderrLogTest, AFloodIsCountedAndHidesNoLoss) {
  for (int i = 0; i < 1'000; ++i) net::LogToStderr("flood", net::LogTopic::kFailedRelease);
  net::LogToStderr("lost", net::LogTopic::kLoss);
  ASSERT_TRUE(ReadsUntil("900 of the lines of this log about failed releases were dropped\n"));
  EXPECT_EQ(std::ranges::count(text_, '\n'), 102);
  EXPECT_THAT(text_, HasSubstr("holdfast: flood\nholdfast: lost\n"));
}

TEST_F(StderrLogTest, KeepsLinesWhileANonBlockingPipeIsFull) {
  ASSERT_EQ(fcntl(STDERR_FILENO, F_SETFL, O_NONBLOCK), 0);
  const std::string filler(4096, 'x');
  while (write(STDERR_FILENO, filler.data(), filler.size()) > 0) {
  }
  net::LogToStderr("taken");
  EXPECT_LT(TimeOf([] { net::FlushStderrLog(kPatience); }), kPatience / 2);
  EXPECT_EQ(net::TakeStderrLog(), "holdfast: taken\n");
  net::LogToStderr("written");
  EXPECT_TRUE(ReadsUntil("xholdfast: written\n"));
}

TEST_F(StderrLogTest, AClosedPipeRaisesNoSignal) {
  static std::atomic<int> signal_count = 0;
  const auto earlier = std::signal(SIGPIPE, [](int) { ++signal_count; });
  reader_.Reset();
  net::LogToStderr("one");
  net::FlushStderrLog(kPatience);
  static_cast<void>(std::signal(SIGPIPE, earlier));
  EXPECT_EQ(signal_count, 0);
}

TEST_F(StderrLogTest, LeavesADescriptorAloneThatHasOnlyTakenTheNumberOfStderr) {
  ASSERT_EQ(fcntl(STDERR_FILENO, F_SETFD, FD_CLOEXEC), 0);
  net::LogToStderr("one");
  net::FlushStderrLog(kPatience);
  ASSERT_EQ(fcntl(STDERR_FILENO, F_SETFD, 0), 0);
  net::LogToStderr("two");
  ASSERT_TRUE(ReadsUntil("two\n"));
  EXPECT_EQ(text_, "holdfast: two\n");
}

// Exit handlers run in reverse order, so this one runs after that of the log.
[[noreturn]] void LogBeforeAndDuringExit() {
  static_cast<void>(std::atexit([] { net::LogToStderr("late"); }));
  net::LogToStderr("early");
  std::exit(0);  // NOLINT(concurrency-mt-unsafe)
}

TEST(StderrLogDeathTest, TheExitWaitsForTheLastLines) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(LogBeforeAndDuringExit(), ::testing::ExitedWithCode(0), "early\nholdfast: late\n");
}

}  // namespace
}  // namespace holdfast::testing::stderr_log_test
