// The scripts that mark for which instant a job runs.
#include "jobs/core/run_entries.h"
#include "sim/suite.h"

namespace holdfast::core::run_record_scripts_test {
namespace {

constexpr std::int64_t kNowMs = 1'700'000'000'000;
constexpr std::int64_t kMinute = 60'000;
const std::string kA(32, 'a');
const std::string kB(32, 'b');

class RunRecordsScriptsTest : public ::testing::Test {
 protected:
  // The node was opened an hour ago.
  void SetUp() override { SetGuard(kNowMs - 60 * kMinute); }

  void SetGuard(std::int64_t till) {
    Do({"HSET", "holdfast:guard", "pass", "1", "till", std::to_string(till)});
  }

  std::string Do(const std::vector<std::string_view>& words) {
    Reply reply;
    node_.redis().Execute(words, kNowMs * 1000, reply);
    return std::string(reply.root().text());
  }

  void Hold(const std::string& nonce) { Do({"SET", "lock:job", nonce + ":7:me"}); }

  std::string Run(const Script& script, std::vector<std::string_view> arguments) {
    const std::vector<std::string_view> keys = {"holdfast:guard", "lock:job", kRuns};
    Reply reply;
    node_.Eval(script, keys, arguments, kNowMs * 1000, reply);
    const ReplyView answer = reply.root();
    return std::string(answer.size() > 0 ? answer.at(0).text() : answer.text());
  }
  // Marks the instant if there is a fence.
  std::string Fire(const std::string& nonce, std::int64_t instant, const std::string& apart = "0",
                   const std::string& fence = "7", std::int64_t catch_up_to = 0) {
    const std::string due = std::to_string(instant), late = std::to_string(catch_up_to);
    std::vector<std::string_view> arguments = {nonce, due, apart, fence, "3600000", "host:1", late};
    if (!earlier_.empty()) arguments.push_back(earlier_);
    if (runs_unknown_) arguments.emplace_back("run");
    return Run(kFireScript, arguments);
  }
  std::string Ask(const std::string& nonce, std::int64_t instant) {
    return Fire(nonce, instant, "0", "");
  }
  std::string Withdraw(const std::string& nonce) {
    return Run(kWithdrawScript, {nonce, "3600000"});
  }
  std::string End(const std::string& nonce, std::string_view how) {
    return Run(kEndedScript, {nonce, "3600000", how});
  }
  // Writes the lines of a pause or resume, as a sync does.
  void SetPaused(bool paused) {
    const JobTime now{milliseconds(kNowMs)};
    const JobPause command = {kNowMs, paused, now, "me"};
    RunEntries entries = RunEntries::Parse(Runs());
    entries.UpdatePauseEntries(command);
    if (!paused) entries.AddResumeCutoff(now, command);
    Do({"SET", kRuns, entries.Text()});
  }
  std::string Runs() { return Do({"GET", kRuns}); }

  bool runs_unknown_ = false;
  static constexpr std::string_view kRuns = "holdfast:fired:lock:job";

  LuaRunner lua_;
  LuaNode node_{lua_, 1};
  std::string earlier_;  // The nonce of an attempt that is over.
};

TEST_F(RunRecordsScriptsTest, AnInstantIsMarkedOnceAndNoEarlierOneAfterIt) {
  Hold(kA);
  EXPECT_EQ(Fire(kA, kNowMs), "FIRED");
  EXPECT_EQ(Fire(kA, kNowMs), "FIRED") << "by the same attempt";
  Hold(kB);
  for (const std::int64_t instant : {kNowMs, kNowMs - kMinute}) {
    EXPECT_EQ(Fire(kB, instant), "DONE");
    EXPECT_EQ(Ask(kB, instant), "DONE");
  }
  EXPECT_EQ(Ask(kA, kNowMs), "FIRED") << "its own mark";
  EXPECT_EQ(Ask(kB, kNowMs + 1), "FREE");
  EXPECT_EQ(Fire(kB, kNowMs + 1), "FIRED");
}

TEST_F(RunRecordsScriptsTest, InstantsThatAreTooCloseAreTheSame) {
  Hold(kA);
  ASSERT_EQ(Fire(kA, kNowMs - kMinute), "FIRED");
  Hold(kB);
  EXPECT_EQ(Fire(kB, kNowMs - kMinute / 2 - 1, "30000"), "DONE");
  EXPECT_EQ(Fire(kB, kNowMs - kMinute / 2, "30000"), "FIRED");
}

// Else a request that was overtaken by its withdrawal would leave a mark that nobody takes back.
TEST_F(RunRecordsScriptsTest, OnlyTheHolderOfTheLockMarks) {
  EXPECT_EQ(Fire(kA, kNowMs), "GONE");
  Hold(kB);
  EXPECT_EQ(Fire(kA, kNowMs), "GONE");
}

TEST_F(RunRecordsScriptsTest, AWithdrawalTakesBackItsOwnMarkAlone) {
  Hold(kA);
  ASSERT_EQ(Fire(kA, kNowMs - kMinute), "FIRED");
  Hold(kB);
  ASSERT_EQ(Fire(kB, kNowMs), "FIRED");
  EXPECT_EQ(Withdraw(std::string(32, 'c')), "FOREIGN");
  EXPECT_EQ(Ask(kA, kNowMs), "DONE") << "it is the other one's";
  Withdraw(kB);
  EXPECT_EQ(Do({"GET", "lock:job"}), "") << "the lock is released as well";
  EXPECT_EQ(Ask(kA, kNowMs), "FREE");
  EXPECT_EQ(Ask(kB, kNowMs - kMinute), "DONE") << "the job has run for that one";
  EXPECT_EQ(Withdraw(kB), "ABSENT");
}

// A withdrawal may still be on its way.
TEST_F(RunRecordsScriptsTest, MarksOfEarlierAttemptsByTheSameCallerDoNotCount) {
  Hold(kA);
  ASSERT_EQ(Fire(kA, kNowMs), "FIRED");
  Hold(kB);
  EXPECT_EQ(Ask(kB, kNowMs), "DONE");
  earlier_ = kA;
  EXPECT_EQ(Ask(kB, kNowMs), "FREE");
  EXPECT_EQ(Fire(kB, kNowMs), "FIRED");
}

TEST_F(RunRecordsScriptsTest, ANodeRefusesWhatItMayHaveForgotten) {
  Hold(kA);
  const std::int64_t since = kNowMs - 60 * kMinute;
  EXPECT_EQ(Fire(kA, since + 1'001), "FORGOT");
  EXPECT_EQ(Fire(kA, since + 31'000, "30000"), "FORGOT") << "a mark that was as close may be lost";
  EXPECT_EQ(Fire(kA, since + 31'001, "30000"), "FIRED");
  Do({"DEL", "holdfast:guard"});
  EXPECT_EQ(Fire(kA, kNowMs), "SHUT");
}

TEST_F(RunRecordsScriptsTest, ARefusedReadIsAnErrorAndChangesNoMark) {
  Hold(kA);
  ASSERT_EQ(Fire(kA, kNowMs), "FIRED");
  const std::string runs = Runs();
  Hold(kB);
  node_.redis().SetRefuser([](std::string_view command, Words arguments) {
    return command == "GET" && arguments[0] == kRuns ? "NOPERM no" : "";
  });
  for (const std::string& answer :
       {Ask(kB, kNowMs), Fire(kB, kNowMs), End(kA, "ok"), Withdraw(kA)}) {
    EXPECT_NE(answer.find("NOPERM"), answer.npos) << answer;
  }
  EXPECT_EQ(Runs(), runs);
}

TEST_F(RunRecordsScriptsTest, ANodeRefusesWhatIsNotDueOrTooOld) {
  Hold(kA);
  SetGuard(1);
  EXPECT_EQ(Fire(kA, kNowMs + 1'001), "EARLY");
  EXPECT_EQ(Fire(kA, kNowMs - 31 * 24 * 60 * kMinute - 1), "FORGOT");
  EXPECT_EQ(Fire(kA, kNowMs + 1'000), "FIRED");
}

TEST_F(RunRecordsScriptsTest, TheLastRunsAreKeptWithTheirEnds) {
  for (int i = 0; i < 25; ++i) {
    const std::string nonce(32, "0123456789abcdef"[i % 16]);
    Hold(nonce);
    ASSERT_EQ(Fire(nonce, kNowMs - kMinute + i), "FIRED");
    if (i == 24) break;
    ASSERT_EQ(End(nonce, "ok"), "NOTED");
  }
  const std::string runs = Runs();
  EXPECT_EQ(std::count(runs.begin(), runs.end(), '\n'), 19);
  const std::string last(32, '8'), before(32, '7');
  EXPECT_EQ(runs.substr(0, runs.find('\n', runs.find('\n') + 1)),
            "1699999940024:" + last + ":7:1700000000000:::host:1\n" + "1699999940023:" + before +
                ":7:1700000000000:1700000000000:ok:host:1");
  EXPECT_EQ(End(before, "exit 3"), "GONE") << "its end is known";
  EXPECT_EQ(End(kA, "ok"), "GONE");
}

TEST_F(RunRecordsScriptsTest, OnlyALossReplacesAnOutcomeAndGetsALaterEnd) {
  Hold(kA);
  ASSERT_EQ(Fire(kA, kNowMs), "FIRED");
  ASSERT_EQ(End(kA, "ok"), "NOTED");
  EXPECT_EQ(End(kB, "lost"), "GONE") << "another attempt";
  EXPECT_EQ(End(kA, "lost"), "NOTED");
  EXPECT_EQ(End(kA, "lost"), "GONE") << "a repetition";
  EXPECT_EQ(End(kA, "ok"), "GONE") << "a request that was overtaken";
  EXPECT_TRUE(Runs().ends_with(":1700000000000:1700000000001:lost:host:1")) << Runs();
}

TEST_F(RunRecordsScriptsTest, ARunThatGoesOnIsTold) {
  Hold(kA);
  ASSERT_EQ(Fire(kA, kNowMs - kMinute), "FIRED");
  EXPECT_EQ(Ask(kB, kNowMs), "RUNS");
  EXPECT_EQ(Ask(kB, kNowMs - kMinute), "DONE");
  Hold(kB);
  EXPECT_EQ(Ask(kB, kNowMs), "FREE");
}

TEST_F(RunRecordsScriptsTest, OfANewJobNothingIsMadeUpFor) {
  Hold(kA);
  EXPECT_EQ(Fire(kA, kNowMs - 9 * kMinute, "0", "7", kNowMs - kMinute), "DONE");
  EXPECT_EQ(Fire(kA, kNowMs - kMinute, "0", "7", kNowMs - kMinute), "DONE");
  EXPECT_EQ(Fire(kA, kNowMs, "30000"), "FIRED");
  Hold(kB);
  EXPECT_EQ(Fire(kB, kNowMs + 500, "0", "7", kNowMs + 500), "FIRED") << "by now it is not new";
}

TEST_F(RunRecordsScriptsTest, APausedJobRunsForNoTimeUntilItIsResumed) {
  Hold(kA);
  ASSERT_EQ(Fire(kA, kNowMs - kMinute), "FIRED");
  SetPaused(true);
  EXPECT_EQ(End(kA, "ok"), "NOTED");
  Hold(kB);
  EXPECT_EQ(Fire(kB, kNowMs + 1'000), "DONE");
  SetPaused(false);
  EXPECT_EQ(Fire(kB, kNowMs, "30000"), "DONE") << "it was due while the job was paused";
  EXPECT_EQ(Fire(kB, kNowMs + 1, "30000"), "FIRED") << "however close that is";
}

TEST_F(RunRecordsScriptsTest, UnknownRunLiftsOnlyTheLimitOfLostMarks) {
  runs_unknown_ = true;
  SetGuard(kNowMs - kMinute);
  const std::int64_t due = kNowMs - 2 * kMinute;
  EXPECT_EQ(Fire(kA, due), "GONE");
  Hold(kA);
  EXPECT_EQ(Fire(kA, kNowMs - kMinute * 60 * 24 * 32), "FORGOT");
  EXPECT_EQ(Fire(kA, due, "0", "7", due), "UNSURE") << "the job need not be new";
  EXPECT_EQ(Fire(kA, due), "UNSURE") << "sent again";
  Hold(kB);
  EXPECT_EQ(Fire(kB, due), "DONE");
  EXPECT_EQ(Fire(kB, kNowMs), "FIRED");
}

TEST_F(RunRecordsScriptsTest, UnknownRunKeepsTheWindowOfARestoredRun) {
  runs_unknown_ = true;
  SetGuard(kNowMs);
  Do({"SET", kRuns, std::to_string(kNowMs - kMinute) + ":::1::closed:"});
  Hold(kA);
  EXPECT_EQ(Fire(kA, kNowMs - 1, "60000"), "DONE");
  EXPECT_EQ(Fire(kA, kNowMs, "60000"), "UNSURE");
}

}  // namespace
}  // namespace holdfast::core::run_record_scripts_test
