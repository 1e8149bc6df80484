// Syncs and verdicts for answers of the nodes that the scenes rarely produce.
#include "jobs/core/job_nodes.h"

#include "core/jobs/node_answers.h"
#include "jobs/core/job_rules.h"
#include "jobs/core/job_sync.h"
#include "jobs/core/refused_run.h"
#include "lock/core/failure.h"

namespace holdfast::core::job_nodes_test {
namespace {

using namespace node_answers;
using Kind = JobVerdict::Kind;

// Judges the time 20 s of a job that is due every 10 s and catches up on all times.
JobVerdict Decide(const std::vector<Node>& nodes, std::int64_t now = 25'000,
                  const std::optional<StartedRun>& own = {}) {
  const NextJobTime after = [](JobTime time) {
    return At((time.time_since_epoch().count() / 10'000 + 1) * 10'000);
  };
  const JobSpec spec = {"job", "UTC x", after, {}, Overlap::kAllow, Missed::kAll};
  const JobState state = Merged(nodes);
  const JobNodes all(Answers(nodes));
  return JobRules({state, all, after, At(20'000), {}}).Decide(spec, At(now), own);
}

// In format 2, a job has no record, and the line of a pause or resume has no version (J9).
constexpr char kRunOfFormat2[] =
    "10000:4560ba03aa662a9173d202800f0fe107:2014402:10016:10026:ok:host:1 me";
const Node kPausedInFormat2 = {
    absl::StrCat("9007199254740991:::12061::paused:operator\n", kRunOfFormat2)};
const Node kResumedInFormat2 = {absl::StrCat("12225:::12225::resumed:other\n", kRunOfFormat2)};

TEST(JobNodesTest, APauseOfFormat2EntersTheRecord) {
  const JobState state = Merged({kPausedInFormat2});
  EXPECT_TRUE(state.pause().paused);
  EXPECT_EQ(state.pause().at, At(12'061));
  EXPECT_EQ(state.pause().by, "operator");

  RunEntries rewritten = RunEntries::Parse(kPausedInFormat2.entries);
  rewritten.UpdatePauseEntries(state.pause());
  EXPECT_TRUE(rewritten.Text().starts_with("9007199254740991::12061:12061::paused:operator\n"));
  EXPECT_EQ(Merged({{rewritten.Text(), state.Text()}}).Text(), state.Text());
}

TEST(JobNodesTest, AResumeOfFormat2EndsThePauseOfANodeThatHasMissedIt) {
  const JobState state = Merged({kPausedInFormat2, kResumedInFormat2, kResumedInFormat2});
  EXPECT_FALSE(state.pause().paused);
  EXPECT_EQ(state.pause().at, At(12'225));
  EXPECT_EQ(state.pause().by, "other");

  RunEntries rewritten = RunEntries::Parse(kResumedInFormat2.entries);
  rewritten.UpdatePauseEntries(state.pause());
  EXPECT_EQ(Merged({{rewritten.Text(), state.Text()}}).Text(), state.Text()) << "it counts once";
}

TEST(JobNodesTest, TenLaterRunsEndAPauseOfFormat2WhoseResumeWasTrimmed) {
  const auto is_paused_after = [](int run_count) {
    Node running;
    for (int i = run_count; i > 0; --i) {
      const int time = 13'000 + i * 1'000;
      absl::StrAppend(&running.entries, time, ":", i, ":7:", time, ":", time + 10, ":ok:me\n");
    }
    return Merged({kPausedInFormat2, running, running}).pause().paused;
  };
  EXPECT_TRUE(is_paused_after(9));
  EXPECT_FALSE(is_paused_after(10));
}

TEST(JobNodesTest, ATrustedFailoverSupersedesNoRunThatItHasDelayed) {
  const NextJobTime each_second = [](JobTime time) { return time + seconds(1); };
  const auto starts = [&](std::int64_t due_at, std::int64_t now) {
    JobNodes nodes(Answers({{.now = std::to_string(now)}}));
    nodes.all().front().failover_pause = JobNode::Pause{At(20'000), At(22'000)};
    const JobState state;
    const JobRules rules({state, nodes, each_second, At(due_at), {}});
    return rules.Decide({"job", "UTC x", each_second}, At(now), {}).kind == Kind::kAttempt;
  };
  EXPECT_TRUE(starts(11'000, 23'000));
  EXPECT_TRUE(starts(21'000, 31'000));
  EXPECT_FALSE(starts(9'000, 23'000)) << "it was late before";
  EXPECT_FALSE(starts(21'000, 33'000)) << "the pause is long over";
}

TEST(JobNodesTest, AfterATrustedFailoverARunWaitsForThePreviousOne) {
  const NextJobTime each_second = [](JobTime time) { return time + seconds(1); };
  const StartedRun previous = {{.planned = At(20'000), .began = At(22'500)}};
  const auto waits = [&](std::int64_t now) {
    JobNodes nodes(Answers({{.now = std::to_string(now)}}));
    nodes.all().front().failover_pause = JobNode::Pause{At(20'000), At(22'000)};
    const JobState state;
    const JobRules rules({state, nodes, each_second, At(23'000), {}});
    return rules.Decide({"job", "UTC x", each_second}, At(now), previous).kind == Kind::kWait;
  };
  EXPECT_TRUE(waits(23'000));
  EXPECT_FALSE(waits(33'000)) << "the pause is long over";
}

TEST(JobNodesTest, OnlyAQuarantinedVoteMakesALackOfVotesARefusal) {
  const auto failure = [](Vote vote) {
    return MakeFailure("job", {.kind = Failure::Kind::kNoQuorum, .votes = {{.vote = vote}}});
  };
  EXPECT_TRUE(IsRefusal(failure(Vote::kQuarantined)));
  EXPECT_FALSE(IsRefusal(failure(Vote::kError)));
  EXPECT_FALSE(IsRefusal(absl::OkStatus()));
}

TEST(JobNodesTest, ARefusedRunIsRecordedOnlyIfItWasDue) {
  const auto is_recorded = [](std::int64_t time, const Node& node) {
    return Explained(Failure::Kind::kRunRefused, {At(time)}, {node}).trace.has_value();
  };
  const Node node = {.now = "9000000000"};
  EXPECT_TRUE(is_recorded(9'000'000'000, node));
  EXPECT_FALSE(is_recorded(9'100'000'000, node)) << "it is in the future";
  EXPECT_FALSE(is_recorded(1'000, node)) << "it is too old";
  EXPECT_FALSE(is_recorded(9'000'000'000, kDown));
  EXPECT_FALSE(is_recorded(9'000'000'000, {.entries = "9000000000:ab:1:1:2:ok:a", .now = node.now}))
      << "it has run";
}

TEST(JobNodesTest, ASkipIsRecordedUnlessItIsTheRunInProgress) {
  const Node running = {.entries = "10000:ab:1:10000:::alice"};
  const auto trace = [](const Firing& run, const Node& node) {
    return Explained(Failure::Kind::kHeld, run, {node}).trace;
  };
  EXPECT_EQ(trace({At(20'000)}, running).value().reason, GapReason::kOverlap);
  EXPECT_FALSE(trace({At(10'000)}, running));
  EXPECT_FALSE(trace({.instant = At(12'000), .apart = milliseconds(3'000)}, running));
  const Node forgetful = {.entries = running.entries, .refused_up_to = "21000"};
  EXPECT_EQ(trace({At(20'000)}, forgetful).value().reason, GapReason::kForgotten);
}

TEST(JobNodesTest, ATakenTimeIsExplainedByItsOwnRun) {
  const Node node = {.entries = "20000:cd:2:20000:::bob\n10000:ab:1:10000:11000:exit 3:alice",
                     .lock = "cd:2:bob"};
  const auto explained = [&](const Firing& run) {
    return Explained(Failure::Kind::kAlreadyRun, run, {node});
  };
  const ExplainedRefusal failed = explained({.instant = At(9'000), .apart = milliseconds(2'000)});
  EXPECT_EQ(failed.failure.outcome, "exit 3");
  EXPECT_EQ(failed.failure.holder, "alice");
  EXPECT_FALSE(failed.trace);
  EXPECT_EQ(explained({At(20'000)}).failure.outcome, "");
  EXPECT_FALSE(explained({At(20'000)}).trace);
  for (const std::int64_t time : {5'000, 15'000}) {
    EXPECT_EQ(explained({At(time)}).failure.outcome, kOutcomeOvertaken);
    EXPECT_EQ(explained({At(time)}).trace.value().reason, GapReason::kOvertaken);
  }
}

TEST(JobNodesTest, ARunWithNeitherAnEndNorItsLockHasAnUnknownOutcome) {
  const auto outcome = [](const std::string& lock, Overlap overlap) {
    const Node node = {.entries = "20000:cd:2:20000:::bob", .lock = lock};
    const Firing run = {.instant = At(20'000), .overlap = overlap};
    return Explained(Failure::Kind::kAlreadyRun, run, {node}).failure.outcome;
  };
  EXPECT_EQ(outcome("", Overlap::kSkip), kOutcomeUnknown);
  EXPECT_EQ(outcome("cd:2:bob", Overlap::kSkip), "");
  EXPECT_EQ(outcome("", Overlap::kAllow), "");
}

TEST(JobNodesTest, AStrayRunRecordIsNoRunOfATimeThatWasGivenUp) {
  const Node stray = {.entries = "20000:cd:2:20000:::bob"};
  const auto holder = [&](const Node& other) {
    return Explained(Failure::Kind::kAlreadyRun, {At(20'000)}, {stray, other, kDown})
        .failure.holder;
  };
  JobState missed;
  missed.MergeFact(JobGap{At(10'000), At(20'000), At(20'000), GapReason::kTooLate});
  EXPECT_EQ(holder({}), "bob") << "the node that is down may have the record too";
  EXPECT_EQ(holder({.record = missed.Text()}), "");
}

TEST(JobNodesTest, ATimeInAPauseOrBeforeANewJobIsNotRecordedAsMissed) {
  for (const std::string cutoff : {"resumed", "new"}) {
    const Node node = {.entries = "20000:cd:2:20000:::bob\n15000::1:15000::" + cutoff + ":eve"};
    EXPECT_FALSE(Explained(Failure::Kind::kAlreadyRun, {At(14'000)}, {node}).trace) << cutoff;
    EXPECT_TRUE(Explained(Failure::Kind::kAlreadyRun, {At(16'000)}, {node}).trace) << cutoff;
  }
}

TEST(JobNodesTest, ARunIsNotCalledOvertakenIfItsRecordMayBeGone) {
  const Node restarted = {.entries = "20000:cd:2:20000:::bob", .refused_up_to = "16000"};
  const ExplainedRefusal lost = Explained(Failure::Kind::kAlreadyRun, {At(15'000)}, {restarted});
  EXPECT_EQ(lost.failure.outcome, kOutcomeUnknown);
  EXPECT_EQ(lost.trace.value().reason, GapReason::kForgotten);

  Node full;
  for (int time = 24'000; time > 4'000; time -= 1'000) {
    absl::StrAppend(&full.entries, time, ":", time, ":1:1:2:ok:bob\n");
  }
  const ExplainedRefusal trimmed = Explained(Failure::Kind::kAlreadyRun, {At(4'000)}, {full});
  EXPECT_EQ(trimmed.failure.outcome, kOutcomeUnknown);
  EXPECT_FALSE(trimmed.trace) << "it may be a late duplicate of a run that has succeeded";
  EXPECT_EQ(Explained(Failure::Kind::kAlreadyRun, {At(5'500)}, {full}).failure.outcome,
            kOutcomeOvertaken);
}

TEST(JobNodesTest, RefusedNodeDoesNotCount) {
  QueryResult result = Answers({{.entries = "90000:::1::closed:"}});
  result.nodes[0].status.vote = Vote::kRefused;
  result.nodes[0].status.reason = "it is a replica";
  const JobNodes nodes(result);
  EXPECT_FALSE(nodes.has_quorum());
  EXPECT_EQ(nodes.WhyNodesDoNotVote(), "the server grants no locks (a: it is a replica)");
  EXPECT_EQ(nodes.BlockedUntil({}), std::nullopt);
  EXPECT_EQ(nodes.StartOfQuorumVoteHistory(), JobTime());
}

TEST(JobNodesTest, NodeWhoseAdmissionHasFailedNeitherVotesNorRemembers) {
  QueryResult result = Answers({{.entries = "10000:::1::closed:"}});
  EXPECT_EQ(JobNodes(result).StartOfQuorumVoteHistory(), At(10'000));
  result.nodes[0].status.vote = Vote::kError;
  EXPECT_GT(JobNodes(result).StartOfQuorumVoteHistory(), At(25'000));
  EXPECT_EQ(JobNodes(result).Count(&JobNode::is_open), 0);
}

TEST(JobNodesTest, AllNodesAcceptRunsOnceThePresentSecondIsAfterTheirRefusals) {
  const auto wait = [](const std::string& refused_up_to) {
    return JobNodes(Answers({{}, {.refused_up_to = refused_up_to}, kDown}))
        .TimeUntilAllAcceptRuns();
  };
  EXPECT_EQ(wait("0"), 0ms);
  EXPECT_EQ(wait("24000"), 0ms);
  EXPECT_EQ(wait("26001"), 2001ms);
  EXPECT_EQ(wait("99000"), 3s) << "a wrong clock";
}

TEST(JobNodesTest, NodeRefusesWhatIs31DaysBehindItsOwnClock) {
  const std::string now = std::to_string((kMaxScheduledTimeAge + milliseconds(20'000)).count());
  EXPECT_EQ(JobNodes(Answers({{.now = now}})).LatestTimeBlockedByRefusals(), At(20'000));
}

TEST(JobNodesTest, NodeWithOnlyAPauseLineRefusesAndRemembersNothing) {
  const JobNodes nodes(Answers({{.entries = "9007199254740991::1:5::paused:me"}}));
  EXPECT_EQ(nodes.LatestTimeBlockedByRefusals(), JobTime());
  EXPECT_GT(nodes.StartOfQuorumVoteHistory(), At(25'000));
}

TEST(JobNodesTest, ARunIsUnscheduledByItsFlagOrElseByItsMilliseconds) {
  const JobNodes nodes(Answers({{"20000:ab:1:020000:::me\n10000:cd:1:10000:::me"}}));
  EXPECT_TRUE(nodes.HasUnscheduledRunAt(At(20'000), {}));
  EXPECT_FALSE(nodes.HasUnscheduledRunAt(At(10'000), {}));
  EXPECT_TRUE(nodes.HasUnscheduledRunAt(At(5'001), {}));
  const JobState state = JobState::Parse("run:10000:cd:1:10000:0:0::me\ntimer:10000");
  EXPECT_TRUE(nodes.HasUnscheduledRunAt(At(10'000), state));
}

TEST(JobNodesTest, MissingPauseLineIsAResumeWhoseLineWasTrimmed) {
  const std::string paused = "pause:5000:1:5000:me\n";
  EXPECT_FALSE(Merged({{"20000:ab:1:20000:::old", paused}}).pause().paused);
  EXPECT_TRUE(Merged({{"", paused}}).pause().paused) << "the marks have expired";
}

TEST(JobNodesTest, OnlyRunsThatHaveEndedInThePastImplyAResume) {
  const auto paused_after = [](const char* times) {
    Node node = {"9007199254740991:::5000::paused:old"};
    for (int i = 10; i < 20; ++i) {
      node.record += "run:" + std::to_string(i) + ":ab:1:" + times + ":0::a\n";
    }
    return Merged({node}).pause().paused;
  };
  EXPECT_FALSE(paused_after("6000:6001"));
  EXPECT_TRUE(paused_after("6000:0"));
  EXPECT_TRUE(paused_after("90000:90001"));
  EXPECT_TRUE(Merged({{"9007199254740991:::5000::paused:old"}, kDown, kDown}).pause().paused);
}

TEST(JobNodesTest, RunThatHasEndedIsNotRunningWhileItsLockRemains) {
  const std::vector<Node> nodes = {{"20000:ab:1:20000:20001:ok:me", "", "ab:1:me"}};
  EXPECT_FALSE(JobNodes(Answers(nodes)).RunHoldingLock(Merged(nodes)).has_value());
}

TEST(JobNodesTest, WarningOfARepeatSurvivesCopiesWithoutIt) {
  const Node unsure = {"20000:ab:017:20000:20001:ok:me"}, sure = {"20000:ab:17:20000:20002:ok:me"};
  const std::string text = "success:20002\nrun:20000:ab:17:20000:20002:0:ok:me\nrepeat:20000\n";
  EXPECT_EQ(Merged({unsure, sure}).Text(), text);
  EXPECT_EQ(Merged({sure, unsure}).Text(), text);
  EXPECT_EQ(JobState::Parse(text + "repeat:5\n").Text(), text);
}

TEST(JobNodesTest, RunsAreForgottenUnlessAQuorumRemembersThem) {
  JobNodes nodes(Answers({{}, {}, {}}));
  nodes.all()[0].votes_lost_up_to = At(9'000);
  EXPECT_EQ(nodes.LatestTimeWithLostVotes(), JobTime());
  nodes.all()[1].votes_lost_up_to = At(7'000);
  EXPECT_EQ(nodes.LatestTimeWithLostVotes(), At(7'000));
  EXPECT_EQ(nodes.LatestTimeBlockedByRefusals(Unknown::kSkip), At(7'000));
  EXPECT_EQ(nodes.LatestTimeBlockedByRefusals(Unknown::kRun), JobTime());
  nodes.all()[1].has_guard = false;
  EXPECT_EQ(nodes.LatestTimeWithLostVotes(), JobTime()) << "it may yet be declared new";
}

TEST(JobRulesTest, NodeThatIsAwayHoldsUpATimeOnlyUntilTheNextOneIsDue) {
  const std::vector<Node> nodes = {{"20000:ab:1:20000:::me\n10000:::1::closed:"}, {}, kDown};
  EXPECT_THAT(Decide(nodes).why, HasSubstr("another one is needed in its place"));
  EXPECT_EQ(Decide(nodes, 30'000).kind, Kind::kWriteCutoff);
}

TEST(JobRulesTest, FreshMarkWithoutALockIsWaitedForInSilence) {
  const JobVerdict verdict = Decide({{"20000:ab:1:24900:::me"}});
  EXPECT_EQ(verdict.kind, Kind::kWait);
  EXPECT_EQ(verdict.why, "");
}

TEST(JobRulesTest, RunsThatMayOverlapAreCaughtUpOneAfterTheOther) {
  EXPECT_EQ(Decide({{}}, 25'000, StartedRun()).kind, Kind::kAttempt);
  EXPECT_EQ(Decide({{}}, 30'000, StartedRun()).kind, Kind::kWait);
}

TEST(JobRulesTest, BarInTheFutureIsNotJoined) {
  EXPECT_EQ(Decide({{"90000:::1::closed paused:"}, {}, {}}).kind, Kind::kAttempt);
}

TEST(JobRulesTest, GapEndsBeforeTheNextOutcome) {
  const JobVerdict verdict =
      Decide({{"50000:::1::closed paused:\n10000:::1::closed:", "gap:30000:40000:40000:late\n", "",
               "55000"}},
             55'000);
  EXPECT_EQ(verdict.kind, Kind::kRecordGap);
  EXPECT_EQ(verdict.gap.last, At(30'000));
  EXPECT_EQ(Merged({{"", "gap:30000:40000:40000:late\n"}}).EndOfRunOrGapCovering(At(30'000)),
            JobTime());
}

TEST(JobRulesTest, NodeWhoseClockIsBehindIsNotWaitedFor) {
  const Node barred = {"20000:::1::closed late:"};
  const JobVerdict verdict = Decide({barred, barred, {.now = "15000"}});
  EXPECT_EQ(verdict.kind, Kind::kRecordGap);
  EXPECT_EQ(verdict.gap.reason, GapReason::kForgotten);
}

class JobSyncTest : public ::testing::Test {
 protected:
  // Answers all queries with `result`, and returns their number.
  int AnswerAll(const QueryResult& result) {
    int count = 0;
    for (; !pending_.empty(); ++count) AnswerOne(result);
    return count;
  }
  void AnswerOne(const QueryResult& result) {
    QueryDone done = std::move(pending_.front());
    pending_.pop_front();
    done(result);
  }
  void Sync(const std::optional<JobGap>& closing = {}) {
    SyncJob(send_, "job", state_, closing,
            [this](const JobSyncResult& result) { complete_ = result.is_complete; });
  }

  std::deque<QueryDone> pending_;
  const SendJobQuery send_ = [this](const Query&, QueryDone done) {
    pending_.push_back(std::move(done));
  };
  JobState state_;
  std::optional<bool> complete_;
};

TEST_F(JobSyncTest, GivesUpOnANodeThatOthersKeepChanging) {
  state_.MergeFact(JobPause{1, true});
  Sync();
  EXPECT_EQ(AnswerAll(Answers({{}})), 6);
  EXPECT_EQ(complete_, false);
}

TEST_F(JobSyncTest, EndsIfTheEngineIsAbandoned) {
  state_.MergeFact(JobPause{1, true});
  Sync();
  AnswerOne(Answers({{}}));
  EXPECT_EQ(AnswerAll({}), 1);
  EXPECT_EQ(complete_, false);
}

TEST_F(JobSyncTest, DoesNotCloseTimesInTheFutureOfANode) {
  Sync(JobGap{At(0), At(90'000), At(90'000)});
  EXPECT_EQ(AnswerAll(Answers({{}})), 1);
  EXPECT_EQ(complete_, true);
}

TEST_F(JobSyncTest, ChangeThatNoQuorumHasStoredFails) {
  for (const JobChange change : {JobChange::kPause, JobChange::kReset, JobChange::kRetire}) {
    std::optional<bool> changed = false;
    ChangeJob(send_, "job", change, "me",
              [&](const JobChangeResult& result) { changed = result.changed; });
    AnswerAll(Answers({{"", "schedule:1:1:90000:0:UTC x\n"}}));
    EXPECT_EQ(changed, std::nullopt);
  }
}

}  // namespace
}  // namespace holdfast::core::job_nodes_test
