// The lease of a Sentinel group (docs/internals/failover.md, F8).
#include "core/lock/connections/connection_harness.h"

namespace holdfast::core::group_lease_test {
namespace {

using namespace connection_harness;

const std::string kLeaseHasEnded =
    "down a:1: the Sentinels have not named it as the master for 6 s";

class GroupLeaseTest : public NodeConnectionTest {
 protected:
  // The master has no min-replicas-to-write, and may be silent for much longer than the lease.
  void StartLeasedGroup() {
    StartGroup();
    config_ = {"min-replicas-to-write", "0", "min-replicas-max-lag", "60"};
    sentinels_->Name("a");
  }
  void ConnectLeasedGroup() {
    StartLeasedGroup();
    Greet(kMaster);
    sentinels_->Name("a");
    ASSERT_THAT(Heard(), ElementsAre("ready a:1"));
  }
  // Unlike in Pass(), each alarm is on time, and the master answers each ping.
  void Elapse(nanoseconds time) {
    const TimePoint end = loop_.now + time;
    while (!loop_.events.empty() && loop_.events.begin()->first <= end) {
      Pass(std::max<nanoseconds>(loop_.events.begin()->first - loop_.now, 0s));
      for (std::size_t i = link().TakeCommands().size(); i > 0; --i) link().Receive(":0\r\n");
    }
    loop_.now = end;
  }
};

TEST_F(GroupLeaseTest, EndsSixSecondsAfterTheStartOfTheLatestRoundWithAMajority) {
  ConnectLeasedGroup();
  Elapse(2s);
  const TimePoint round_start = loop_.now;
  Elapse(1500ms);
  sentinels_->Name("a");
  for (const milliseconds until_next_round : {500ms, 2000ms}) {
    Elapse(until_next_round);
    sentinels_->NameByMinority("a");
  }
  Elapse(round_start + 6s - 1ms - loop_.now);
  EXPECT_FALSE(connection_->EndIfStale());
  EXPECT_THAT(Heard(), IsEmpty());
  Elapse(1ms);
  EXPECT_THAT(Heard(),
              ElementsAre(kLeaseHasEnded + ": 1 of 3 Sentinels answers, and 2 must name the same "
                                           "master (one names a:1; silent; silent)"));
  EXPECT_EQ(problem_.vote, Vote::kDown);
  EXPECT_TRUE(problem_.reconnects);
}

TEST_F(GroupLeaseTest, AlsoAppliesToAMasterWithMinReplicasToWrite) {
  ConnectGroup();
  Elapse(6s - 1ms);
  EXPECT_THAT(Heard(), IsEmpty());
  Elapse(1ms);
  EXPECT_THAT(Heard(), ElementsAre(kLeaseHasEnded));
}

TEST_F(GroupLeaseTest, RoundsStartTwoSecondsApartHoweverLongTheyTake) {
  ConnectLeasedGroup();
  Elapse(2s);
  for (const milliseconds duration : {0ms, 1500ms, 1999ms}) {
    Elapse(duration);
    sentinels_->Name("a");
    Elapse(2s - duration - 1ms);
    EXPECT_THAT(sentinels_->questions, IsEmpty());
    Elapse(1ms);
  }
  Elapse(2s);
  sentinels_->Answer(absl::UnavailableError("timed out"));
  Elapse(0s);
  EXPECT_EQ(sentinels_->questions.size(), 3);
}

TEST_F(GroupLeaseTest, OutlastsSingleFailedRoundsAndDoesNotBlameThemLater) {
  ConnectLeasedGroup();
  for (int i = 0; i < 10; ++i) {
    Elapse(2s);
    sentinels_->NameByMinority("a");
    Elapse(2s);
    sentinels_->Name("a");
  }
  EXPECT_THAT(Heard(), IsEmpty());
  Elapse(6s);
  EXPECT_THAT(Heard(), ElementsAre(kLeaseHasEnded));
}

TEST_F(GroupLeaseTest, AnswersThatASuspendedClientReadsLateCountFromTheirQuestion) {
  for (const milliseconds suspension : {5999ms, 6000ms}) {
    ConnectLeasedGroup();
    Elapse(2s);
    loop_.now += suspension;
    sentinels_->Name("a");
    EXPECT_EQ(connection_->EndIfStale(), suspension == 6s);
  }
}

TEST_F(GroupLeaseTest, TheConfirmationOfANewConnectionCountsFromItsQuestionToo) {
  for (const milliseconds suspension : {5999ms, 6000ms}) {
    StartLeasedGroup();
    loop_.now += 1s;
    Greet(kMaster);
    loop_.now += suspension;
    sentinels_->Name("a");
    EXPECT_EQ(connection_->EndIfStale(), suspension == 6s);
  }
}

TEST_F(GroupLeaseTest, TheAnswersOfAnOvertakenRoundDoNotShortenIt) {
  StartLeasedGroup();
  Elapse(3s);
  auto overtaken = std::exchange(sentinels_->questions, {});
  Greet(kMaster);
  sentinels_->Name("a");
  sentinels_->questions = std::move(overtaken);
  sentinels_->Name("a");
  Elapse(6s - 1ms);
  EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
  Elapse(1ms);
  EXPECT_THAT(Heard(), ElementsAre(kLeaseHasEnded));
}

TEST_F(GroupLeaseTest, NoRequestIsSentAfterItsEndEvenBeforeTheAlarm) {
  ConnectLeasedGroup();
  loop_.now += 6s;
  const Tag withheld[] = {1};
  EXPECT_TRUE(connection_->Send(withheld, ScriptCall(kInspectScript, false), false, loop_.now));
  EXPECT_THAT(link().TakeCommands(), IsEmpty());
  Pass(0s);
  EXPECT_THAT(Heard(), ElementsAre(kLeaseHasEnded, "no reply 1"));
}

TEST_F(GroupLeaseTest, NoReplyCountsAfterItsEndEvenBeforeTheAlarm) {
  ConnectLeasedGroup();
  loop_.now += 6s - 1ms;
  EXPECT_TRUE(Send({1}));
  EXPECT_TRUE(Send({2}));
  link().Receive(":1\r\n");
  loop_.now += 1ms;
  link().Receive(":1\r\n");
  Pass(0s);
  EXPECT_THAT(Heard(), ElementsAre("reply 1", "no reply 2", kLeaseHasEnded));
}

TEST_F(GroupLeaseTest, IsTheOverlapUnlessMinReplicasToWriteMakesThatLonger) {
  const struct {
    bool needs_replicas;
    std::vector<std::string> config;
    milliseconds overlap;
  } cases[] = {{false, {"min-replicas-to-write", "0", "min-replicas-max-lag", "10"}, 6s},
               {false, {}, 6s},
               {true, {"min-replicas-to-write", "1", "min-replicas-max-lag", "1"}, 6s},
               {true, {"min-replicas-to-write", "1", "min-replicas-max-lag", "3"}, 7500ms},
               {true, {"min-replicas-to-write", "1", "min-replicas-max-lag", "10"}, 18s},
               {true, {}, 18s}};
  for (const auto& [needs_replicas, config, overlap] : cases) {
    StartLeasedGroup();
    config_ = config;
    Greet(needs_replicas ? kMaster + "min_slaves_good_slaves:1\n" : kMaster);
    sentinels_->Name("a");
    EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
    EXPECT_EQ(overlap_, overlap) << ::testing::PrintToString(config);
  }
}

}  // namespace
}  // namespace holdfast::core::group_lease_test
