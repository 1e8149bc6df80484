// The records of runs that may be recovered, and what callers and schedulers make of them (J26).
#include "jobs/core/job_recovery.h"

#include "absl/strings/str_cat.h"
#include "core/jobs/node_answers.h"
#include "jobs/core/job_acknowledgement.h"
#include "jobs/core/job_sync.h"
#include "jobs/core/scheduled_job.h"
#include "jobs/core/scheduler_core.h"

namespace holdfast::core::job_recovery_test {
namespace {

using namespace node_answers;

// A node's entries for the starts of the run of 20 s.
constexpr char kDead[] = "20000:a0:1:20000:::alice\t0";
constexpr char kStopped[] = "20000:a0:1:20000:21000:stopped:alice\t0";
constexpr char kRecovered[] = "20001:b1:2:22000:23000:ok:bob\t1\n20000:a0:1:20000:::alice\t0";
constexpr char kLockOfAlice[] = "a0:1:alice";

// Returns a start of the run of 20 s. It has no end without an outcome.
StartedRun Start(int recovery, const std::string& outcome = "") {
  const JobTime began = At(20'000 + 1'000 * recovery);
  JobRecord::Run run = {.planned = At(20'000 + recovery), .began = began, .owner = "alice"};
  run.outcome = outcome;
  if (!outcome.empty()) run.ended = began + 500ms;
  return {run, absl::StrCat("a", recovery), recovery};
}

JobState RecordOf(const std::vector<StartedRun>& runs) {
  JobState state;
  for (const StartedRun& run : runs) state.MergeFact(run);
  return state;
}

// A job that is due every 10 s.
JobSpec Job(Missed missed = Missed::kAll) {
  return {.name = "job",
          .zone_and_expression = "UTC x",
          .next_time_after = [](JobTime time) { return At((UnixMs(time) / 10'000 + 1) * 10'000); },
          .overlap = Overlap::kQueue,
          .missed = missed,
          .recoveries = 2};
}

TEST(MarkedRunTest, TheMarkIsStoredInTheOwnerAndHiddenFromUsers) {
  const std::string text = RecordOf({Start(0), Start(2, "exit 3")}).Text();
  EXPECT_EQ(text,
            "run:20000:a0:0:20000:0:0::alice\t0\n"
            "run:20002:a2:0:22000:22500:0:exit 3:alice\t2\ntimer:20002\n");
  const JobState read = JobState::Parse(text);
  EXPECT_EQ(read.Text(), text);
  const JobRecord::Run shown = read.runs().at(At(20'002)).AsPublicRun();
  EXPECT_EQ(shown.planned, At(20'000));
  EXPECT_EQ(shown.recovery, 2);
  EXPECT_EQ(shown.owner, "alice");
  EXPECT_EQ(shown.trigger, Trigger::kSchedule);

  const JobState timer = JobState::Parse("run:20401:a1:0:21000:0:0::alice\t1");
  EXPECT_EQ(timer.runs().at(At(20'401)).AsPublicRun().trigger, Trigger::kTimer);
  StartedRun repeat = Start(1);
  repeat.run.trigger = Trigger::kRepeat;
  EXPECT_EQ(repeat.AsPublicRun().trigger, Trigger::kRepeat);
}

TEST(MarkedRunTest, OnlyANumberAfterATabIsAMark) {
  for (const std::string owner : {"alice", "host:1", "a\tb", "a\t", "a\t-1", "a\t99999999999"}) {
    StartedRun started = Start(1);
    started.SetMarkedOwner(owner);
    EXPECT_EQ(started.mark, std::nullopt) << owner;
    EXPECT_EQ(started.MarkedOwner(), owner);
    EXPECT_FALSE(started.is_open());
  }
}

// Format 8 takes the mark for a part of the owner, and shortens both together.
TEST(MarkedRunTest, ALongOwnerKeepsItsMarkAlsoBesideACopyOfFormat8) {
  for (std::size_t length = kMaxOwnerBytes - 3; length <= kMaxOwnerBytes; ++length) {
    SCOPED_TRACE(length);
    StartedRun started = Start(kMaxRecoveries);
    started.run.owner = std::string(length, 'o');
    const std::string text = RecordOf({started}).Text();
    EXPECT_EQ(JobState::Parse(text).runs().begin()->second.MarkedOwner(), started.MarkedOwner());

    StartedRun shortened = started;
    shortened.run.owner = started.MarkedOwner().substr(0, kMaxOwnerBytes);
    shortened.mark.reset();
    const Node rewritten = {.record = RecordOf({shortened}).Text()};
    EXPECT_EQ(Merged({{.record = text}, rewritten}).Text(), text);
    EXPECT_EQ(Merged({rewritten, {.record = text}}).Text(), text);
  }
}

TEST(MarkedRunTest, OnlyTheLatestStartLeavesAnAlertWhenItIsTrimmed) {
  const auto trimmed = [](const std::vector<StartedRun>& starts) {
    JobState state = RecordOf(starts);
    for (std::size_t i = 0; i < JobState::kMostRunsOrGaps; ++i) {
      const JobTime time = At(30'000) + seconds(i);
      state.MergeFact(StartedRun{{time, time, time, "ok"}, "ab"});
    }
    return std::pair(UnixMs(state.last_trimmed_failure_at()),
                     UnixMs(state.latest_trimmed_unknown_run()));
  };
  EXPECT_THAT(trimmed({Start(0), Start(1, "stopped"), Start(2, "ok")}), Pair(0, 0));
  EXPECT_THAT(trimmed({Start(0), Start(1, "stopped")}), Pair(21'500, 0));
  EXPECT_THAT(trimmed({Start(0, "lost"), Start(1)}), Pair(0, 20'000));
}

TEST(MarkedRunTest, ARecoveryReplacesARefusalOfItsRun) {
  JobState state;
  state.MergeFact(RefusedRun{At(20'000)});
  state.MergeFact(Start(1, "ok"));
  EXPECT_THAT(state.refused_runs(), IsEmpty());
}

TEST(MarkedRunTest, OnlyTheLatestStartNeedsAnAcknowledgement) {
  const auto acknowledge = [](const std::vector<StartedRun>& starts, const std::string& lock = "") {
    const std::vector<Node> nodes = {{.record = RecordOf(starts).Text(), .lock = lock}};
    return AcknowledgeOutcomes(JobNodes(Answers(nodes)), Merged(nodes), "eve");
  };
  EXPECT_FALSE(acknowledge({Start(0), Start(1, "stopped"), Start(2, "ok")}));
  EXPECT_FALSE(acknowledge({Start(0, "stopped"), Start(1)}, "a1:2:alice")) << "it is in progress";
  EXPECT_EQ(acknowledge({Start(0), Start(1, "exit 3")}).value().up_to, At(20'000));
  EXPECT_EQ(acknowledge({Start(0), Start(1)}).value().up_to, At(20'000));
}

TEST(MarkedRunTest, AnEndIsCopiedOnlyIntoTheMarkedRecordOfTheSameStart) {
  const auto synced = [](const std::string& text, const StartedRun& known) {
    RunEntries entries = RunEntries::Parse(text);
    entries.CopyEndsOfMarkedRuns(RecordOf({known}));
    return entries.Text();
  };
  EXPECT_EQ(synced(kDead, Start(0, "ok")), "20000:a0:1:20000:20500:ok:alice\t0");
  EXPECT_EQ(synced(kDead, Start(0)), kDead);
  EXPECT_EQ(synced(kDead, Start(1, "ok")), kDead);
  for (const std::string text : {kStopped, "20000:ff:1:20000:::bob\t0", "20000:::1::closed:"}) {
    EXPECT_EQ(synced(text, Start(0, "ok")), text);
  }
  StartedRun unmarked = Start(0, "ok");
  unmarked.mark.reset();
  EXPECT_EQ(synced("20000:a0:1:20000:::alice", unmarked), "20000:a0:1:20000:::alice");
}

TEST(MarkedRunTest, ASyncSpreadsAResultThatOneNodeHas) {
  const std::string ended = "20000:a0:1:20000:21000:ok:alice\t0";
  std::vector<Query> queries;
  std::vector<QueryDone> callbacks;
  const auto send = [&](Query query, QueryDone done) {
    queries.push_back(std::move(query));
    callbacks.push_back(std::move(done));
  };
  JobState state;
  SyncJob(send, "job", state, {}, [](const JobSyncResult&) {});
  QueryDone on_read = std::move(callbacks.at(0));
  on_read(Answers({{ended}, {kDead}, {kDead}}));
  ASSERT_EQ(queries.size(), 4U);
  for (const Query& write : std::span(queries).subspan(1)) EXPECT_EQ(write.arguments.at(2), ended);
}

// tests/scripts compares this function with fire.lua.
TEST(MarkedRunTest, EntriesAcceptARecoveryUnlessTheyEndTheRun) {
  const auto accepts = [](const std::string& text) {
    return RunEntries::Parse(text).AcceptsRecovery(At(20'000), 2);
  };
  for (const char* text : {kDead, kStopped, "", "20001:::1::closed:", "10000:ab:1:1:2:ok:bob"}) {
    EXPECT_TRUE(accepts(text)) << text;
  }
  for (const char* text : {kRecovered, "20002:a2:1:1:::alice\t2", "20001:ab:1:1:::bob\t0",
                           "20000:ab:1:1:::bob", "20000:::1::closed late:"}) {
    EXPECT_FALSE(accepts(text)) << text;
  }
}

const Firing kCall = {.instant = At(20'000), .recoveries = 2};

TEST(RefusedRecoveryTest, TheLatestStartExplainsARefusal) {
  const ExplainedRefusal refusal = Explained(Failure::Kind::kAlreadyRun, kCall, {{kRecovered}});
  EXPECT_EQ(refusal.failure.outcome, "ok");
  EXPECT_EQ(refusal.failure.holder, "bob");
  EXPECT_FALSE(ShowsDeadRun(refusal.AsStatus("job")));
  const Firing earlier = {.instant = At(15'000)};
  EXPECT_THAT(Explained(Failure::Kind::kAlreadyRun, earlier, {{kRecovered}}).failure.summary,
              HasSubstr("00:00:20 UTC by bob has overtaken it"));
}

TEST(RefusedRecoveryTest, ARunThatMayStillBeRecoveredIsUnfinished) {
  const Node running = {.entries = kDead, .lock = kLockOfAlice};
  const std::vector<std::pair<Failure::Kind, Node>> cases = {
      {Failure::Kind::kHeld, running},
      {Failure::Kind::kAlreadyRun, running},
      {Failure::Kind::kHeld, {.entries = kStopped, .lock = "ff:2:bob"}}};
  for (const auto& [kind, node] : cases) {
    const ExplainedRefusal refusal = Explained(kind, kCall, {node});
    EXPECT_THAT(refusal.AsStatus("job"), FailsAs(IsHeldByOther));
    EXPECT_EQ(refusal.failure.outcome, kOutcomeUnfinished);
    EXPECT_EQ(refusal.failure.holder, "alice");
    EXPECT_FALSE(refusal.trace) << "no run was skipped";
  }
}

TEST(RefusedRecoveryTest, OtherCallersAreToldThatTheRunHasStarted) {
  const Firing scheduler = {.instant = At(20'000), .recoveries = 2, .waits_for_result = false};
  for (const Firing& call : {scheduler, Firing{.instant = At(20'000)}}) {
    const ExplainedRefusal refusal =
        Explained(Failure::Kind::kAlreadyRun, call, {{.entries = kDead, .lock = kLockOfAlice}});
    EXPECT_THAT(refusal.AsStatus("job"), FailsAs(IsAlreadyRun));
    EXPECT_EQ(refusal.failure.outcome, "");
    EXPECT_FALSE(refusal.is_run_dead);
  }
}

TEST(RefusedRecoveryTest, WithoutAFurtherRecoveryTheInterruptionIsTheResult) {
  const ExplainedRefusal stopped = Explained(Failure::Kind::kAlreadyRun, kCall, {{kStopped}});
  EXPECT_EQ(stopped.failure.outcome, "stopped");
  EXPECT_FALSE(stopped.is_run_dead);
  for (const char* entries : {kDead, "20000:a0:1:20000:::alice"}) {
    const ExplainedRefusal dead = Explained(Failure::Kind::kAlreadyRun, kCall, {{entries}});
    EXPECT_EQ(dead.failure.outcome, kOutcomeUnknown);
    EXPECT_TRUE(ShowsDeadRun(dead.AsStatus("job")));
  }
}

std::optional<InterruptedRun> Find(const std::vector<Node>& nodes, const JobSpec& spec = Job(),
                                   std::int64_t pending_time = 30'000) {
  return FindInterruptedRun(spec, Merged(nodes), JobNodes(Answers(nodes)), At(pending_time));
}

TEST(InterruptedRunTest, ItIsTheLatestScheduledRunIfThatIsOpenAndUnlocked) {
  EXPECT_EQ(Find({{kDead}}).value().last_start.nonce, "a0");
  EXPECT_TRUE(Find({{kStopped}}));
  EXPECT_TRUE(Find({{kDead}}, Job(), /*pending_time=*/20'000));
  EXPECT_FALSE(Find({{kDead}}, Job(), /*pending_time=*/10'000));
  EXPECT_FALSE(Find({{kDead}}, JobSpec()));
  EXPECT_FALSE(Find({{}}));
  EXPECT_FALSE(Find({{kRecovered}}));
  EXPECT_FALSE(Find({{.entries = kDead, .lock = kLockOfAlice}}));
  EXPECT_FALSE(Find({{"20000:a0:1:020000:::alice\t0"}})) << "a timer has started it";
  EXPECT_FALSE(Find({{"20002:a2:1:22000:::alice\t2"}})) << "no recovery is left";
}

TEST(InterruptedRunTest, AQuorumMustAcceptItsRecovery) {
  const Node forgetful = {.entries = kDead, .refused_up_to = "20000"};
  EXPECT_FALSE(Find({{kDead}, {kDead}, kDown}).value().is_refused_by_some_node);
  EXPECT_TRUE(Find({{kDead}, {kDead}, forgetful}).value().is_refused_by_some_node);
  EXPECT_FALSE(Find({{kDead}, forgetful, forgetful}));
  JobSpec accepts_repeats = Job();
  accepts_repeats.lost_votes_policy = Unknown::kRun;
  EXPECT_TRUE(Find({{kDead}, forgetful, forgetful}, accepts_repeats));
}

// Does nothing by itself, and notes what a scheduler asks of it.
class RecordingHost : public JobHost, public JobRunner {
 public:
  JobTime Now() override { return now; }
  JobTimes ParseStoredSchedule(const std::string&) override { return {}; }
  int GroupOf(const std::string&) override { return 0; }
  void Send(int, Query, QueryDone) override {}
  void ListJobs(JobNamesDone) override {}
  void ReadmitNodes() override {}

  void StartAttempt(const JobAttempt& attempt) override { attempts.push_back(attempt); }
  void OnRunElsewhere(const std::string&, const JobRecord::Run& run) override {
    runs_elsewhere.push_back(run);
  }
  void OnGap(const std::string&, const JobGap&, const std::string&) override {}
  void OnLogLine(const std::string&, const std::string& text) override { log.push_back(text); }

  JobTime now = At(25'000);
  std::vector<JobAttempt> attempts;
  std::vector<JobRecord::Run> runs_elsewhere;
  std::vector<std::string> log;
};

class RecoveringSchedulerTest : public ::testing::Test {
 protected:
  RecoveringSchedulerTest() {
    job_.Define(Job(), At(1), {});
    job_.state().MergeFact(JobSchedule{1, At(1), {}, "UTC x"}, /*settled=*/At(10'000));
  }

  ScheduledJob::NextStep Decide(std::vector<Node> nodes) {
    for (Node& node : nodes) node.now = absl::StrCat(UnixMs(host_.now));
    const JobNodes answers(Answers(nodes));
    answers.MergeInto(job_.state());
    const ScheduledJob::NextStep next = job_.Decide(answers);
    const bool has_only_changed_record = !next.wants_attempt && next.sync_at < host_.now;
    return has_only_changed_record ? job_.Decide(answers) : next;
  }
  // Returns the scheduled time of the attempt that the job begins, or 0.
  std::int64_t Attempt(const std::vector<Node>& nodes) {
    if (!Decide(nodes).wants_attempt) return 0;
    job_.BeginAttempt(last_id() + 1);
    return UnixMs(host_.attempts.back().planned);
  }
  // Ends the attempt without a run, and lets the pause after it pass.
  void FailAttempt(const std::string& error, bool failed_start = false) {
    job_.OnAttemptOver(last_id(), error, failed_start);
    host_.now += 2s;
  }
  std::uint64_t last_id() const { return host_.attempts.size(); }

  RecordingHost host_;
  KnownSchedulers schedulers_;
  ScheduledJob job_{host_, host_, schedulers_};
};

TEST_F(RecoveringSchedulerTest, ItWatchesALockedRunAndRecoversItOnceTheLockIsGone) {
  job_.state().MergeFact(Start(0));
  const Node running = {.entries = kDead, .lock = kLockOfAlice};
  EXPECT_THAT(Decide({running}).sync_at - host_.now, AllOf(Gt(100ms), Lt(1s)));
  EXPECT_EQ(Attempt({{kDead}}), 20'000);
  EXPECT_TRUE(job_.MayStartRun(last_id()));
  EXPECT_THAT(host_.log, ElementsAre(HasSubstr("by alice was interrupted (no result")));

  job_.OnRunStartedOrEnded(last_id(), Start(1));
  EXPECT_EQ(job_.state().settled_up_to(), At(20'000));
  EXPECT_EQ(Attempt({{kDead}}), 0) << "its own run goes on, even without the lock";
  job_.OnRunStartedOrEnded(last_id(), Start(1, "ok"));
  EXPECT_EQ(Decide({{kDead}}).sync_at, At(30'000));
}

TEST_F(RecoveringSchedulerTest, AJobWithoutTheOptionIsNeitherWatchedNorRecovered) {
  JobSpec plain = Job();
  plain.recoveries = 0;
  job_.Define(plain, At(1), {});
  EXPECT_EQ(Decide({{.entries = kStopped, .lock = kLockOfAlice}}).sync_at, At(30'000));
  EXPECT_EQ(Attempt({{kStopped}}), 0);
}

TEST_F(RecoveringSchedulerTest, ARunWhoseStartWasNeverReportedIsRecoveredToo) {
  job_.Define(Job(Missed::kNone), At(1), {});
  EXPECT_EQ(Attempt({{kDead}}), 20'000);
  job_.OnRunStartedOrEnded(last_id(), Start(1, "ok"));
  EXPECT_EQ(Decide({{kRecovered}}).sync_at, At(30'000));
  EXPECT_THAT(job_.state().gaps(), IsEmpty());
}

TEST_F(RecoveringSchedulerTest, ALaterRunGoesFirstUnlessAllRunsAreCaughtUp) {
  host_.now = At(30'000);
  job_.Define(Job(Missed::kLatest), At(1), {});
  EXPECT_EQ(Attempt({{kStopped}}), 30'000);
}

TEST_F(RecoveringSchedulerTest, ARecoveryGoesFirstUntilItHasBeenRefusedForThreeSeconds) {
  host_.now = At(90'000);
  for (int refusal = 0; refusal < 3; ++refusal) {
    ASSERT_EQ(Attempt({{kStopped}}), 20'000);
    EXPECT_FALSE(host_.attempts.back().late);
    FailAttempt("");
  }
  EXPECT_THAT(host_.log, ElementsAre(HasSubstr("was interrupted (stopped)")));
  EXPECT_EQ(Attempt({{kStopped}}), 30'000);
}

TEST_F(RecoveringSchedulerTest, FaultsThatALaterRunWouldMeetTooDoNotEndRecovery) {
  host_.now = At(30'000);
  for (int failure = 0; failure < 8; ++failure) {
    ASSERT_EQ(Attempt({{kStopped}}), 20'000);
    FailAttempt("out of memory", /*failed_start=*/failure % 2 == 0);
    EXPECT_EQ(Attempt({{.entries = kStopped, .lock = "ff:2:bob"}}), 0);
  }
}

TEST_F(RecoveringSchedulerTest, AnOutageRestartsTheThreeSeconds) {
  host_.now = At(30'000);
  for (int refusal = 0; refusal < 5; ++refusal) {
    ASSERT_EQ(Attempt({{kStopped}}), 20'000);
    FailAttempt("");
    EXPECT_EQ(Attempt({kDown}), 0);
  }
}

TEST_F(RecoveringSchedulerTest, ItLogsOnceThatARunHasUsedAllItsRecoveries) {
  const Node spent = {"20002:a2:3:22000:::alice\t2\n20000:a0:1:20000:::alice\t0"};
  EXPECT_EQ(Attempt({{.entries = spent.entries, .lock = "a2:3:alice"}}), 0);
  EXPECT_THAT(host_.log, IsEmpty()) << "the last recovery is still in progress";
  job_.state().MergeFact(Start(2));
  EXPECT_EQ(Attempt({spent}), 0);
  EXPECT_EQ(Attempt({spent}), 0);
  EXPECT_THAT(host_.log, ElementsAre(HasSubstr("will not be recovered: it has used all")));
}

TEST_F(RecoveringSchedulerTest, ItLogsThatALaterRunHasEndedTheRecovery) {
  host_.now = At(35'000);
  Decide({{absl::StrCat("30000:c1:2:30000:31000:ok:bob\t0\n", kStopped)}});
  EXPECT_THAT(host_.log, ElementsAre(HasSubstr("will not be recovered: a later run")));
}

TEST_F(RecoveringSchedulerTest, ItLogsNoLossForARecoveredRunOrWhileAQuorumIsPossible) {
  const Node skipped = {absl::StrCat("24000:::24000::closed late:\n", kStopped)};
  Decide({{kStopped}, skipped, kDown});
  Decide({{kRecovered}, {kRecovered}, {kRecovered}});
  EXPECT_THAT(host_.log, Each(Not(HasSubstr("will not be recovered"))));
}

TEST_F(RecoveringSchedulerTest, ARunWithSeveralStartsElsewhereIsReportedOnce) {
  host_.now = At(15'000);
  Decide({{}});
  host_.now = At(25'000);
  job_.state().MergeFact(Start(0));
  Decide({{kRecovered}});
  ASSERT_EQ(host_.runs_elsewhere.size(), 1U);
  EXPECT_EQ(host_.runs_elsewhere[0].planned, At(20'000));
  EXPECT_EQ(host_.runs_elsewhere[0].owner, "bob");
}

TEST(ExtraRunTest, ItHasATimersTimeAndCountsTowardsTheLimit) {
  RecordingHost host;
  SchedulerCore scheduler(host, host, {.max_ttl = 30s, .max_running = 1});
  scheduler.Put(Job(), At(1));
  scheduler.BeginExtraRun("other");
  EXPECT_THAT(host.attempts, IsEmpty());

  scheduler.BeginExtraRun("job");
  const JobAttempt attempt = host.attempts.at(0);
  EXPECT_TRUE(attempt.is_extra);
  EXPECT_EQ(attempt.planned, At(25'001));
  EXPECT_TRUE(scheduler.MayStartRun(attempt.id));
  EXPECT_FALSE(scheduler.MayBeginExtraRun());
  scheduler.OnAttemptOver(attempt.id, "", /*failed_start=*/false);

  host.now = At(25'400);
  scheduler.BeginExtraRun("job");
  EXPECT_EQ(host.attempts.at(1).planned, At(25'400));
  scheduler.Stop();
  EXPECT_FALSE(scheduler.MayStartRun(host.attempts.at(1).id));
  scheduler.OnAttemptOver(host.attempts.at(1).id, "", /*failed_start=*/false);
  EXPECT_FALSE(scheduler.MayBeginExtraRun());
}

}  // namespace
}  // namespace holdfast::core::job_recovery_test
