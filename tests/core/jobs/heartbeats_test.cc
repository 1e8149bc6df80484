#include "jobs/core/heartbeats.h"

#include "core/suite.h"
#include "sim/jobs/world.h"

namespace holdfast::core::job_sim {
namespace {

class HeartbeatsTest : public ::testing::Test {
 protected:
  HeartbeatsTest() {
    world_.AddServers(3, true);
    world_.servers[0].skew = 1h;
    job_.MergeFact(JobSchedule{1, kEpoch, {}, "UTC all"}, kEpoch);
    job_.SetResponsibleScheduler(sponsor_, "file:1");
    job_.NoteLoadedAt(kEpoch);
    Send(&sponsor_);
  }

  SchedulerHeartbeat Loaded(const std::string& host,
                            const std::vector<std::string_view>& jobs) const {
    return {.id = host,
            .scheduler = {.host = host, .file = "file"},
            .loaded_at = world_.now(),
            .job_name_sample = SampleOfJobNames(jobs),
            .job_set_hash = HashOfJobSet(jobs)};
  }
  // Returns the heartbeat of another scheduler with the sponsor's host and path.
  SchedulerHeartbeat Restarted(const std::vector<std::string_view>& jobs) const {
    SchedulerHeartbeat heartbeat = Loaded(sponsor_.scheduler.host, jobs);
    heartbeat.id = "restarted";
    return heartbeat;
  }
  void StopSponsor() {
    sponsor_.stopped = true;
    Send(&sponsor_);
  }
  Heartbeats Read() { return Heartbeats(Send(nullptr)); }
  QueryResult Send(const SchedulerHeartbeat* beat) {
    QueryResult answers;
    world_.Send(process_, HeartbeatQuery("", beat),
                [&](QueryResult result) { answers = std::move(result); });
    world_.RunUntil(world_.now() + 1s);
    return answers;
  }
  SchedulerAbsence After(const SchedulerHeartbeat& beat) {
    return Heartbeats(Send(&beat)).AbsenceOf(job_).value();
  }

  LuaRunner lua_;
  World world_{1, lua_, nullptr};
  Process process_;
  JobState job_;
  SchedulerHeartbeat sponsor_ = Loaded("a", {"1", "2", "3", "4", "5"});
};

TEST_F(HeartbeatsTest, ASilentSchedulerIsGoneAndLaterForgotten) {
  EXPECT_TRUE(Read().Schedulers().at(0).alive);
  EXPECT_FALSE(Read().AbsenceOf(job_));
  world_.RunUntil(kEpoch + 20s);
  EXPECT_FALSE(Read().Schedulers().at(0).alive);
  EXPECT_FALSE(Read().AbsenceOf(job_).value().is_unattended);
  world_.RunUntil(kEpoch + 2h);
  EXPECT_TRUE(Read().AbsenceOf(job_).value().is_unattended);
  EXPECT_TRUE(Read().Schedulers().empty());
}

TEST_F(HeartbeatsTest, ASuccessorHasTheSameHostAndPathAndAJobInCommon) {
  StopSponsor();
  EXPECT_TRUE(Read().Schedulers().empty());
  EXPECT_FALSE(After(Loaded("b", {"1", "2"})).is_dropped);
  EXPECT_FALSE(After(Restarted({})).is_dropped);
  EXPECT_FALSE(After(Restarted({"unrelated"})).is_dropped);
  SchedulerHeartbeat other = Restarted({"1", "2"});
  other.scheduler.file = "another";
  EXPECT_FALSE(After(other).is_dropped);
  EXPECT_TRUE(After(Restarted({"1", "2"})).is_dropped);
}

TEST_F(HeartbeatsTest, ThePredecessorsIdProvesAJobInCommon) {
  StopSponsor();
  SchedulerHeartbeat successor = Restarted({"outside the sample"});
  successor.predecessor_id = sponsor_.id;
  EXPECT_TRUE(After(successor).is_dropped);
}

TEST_F(HeartbeatsTest, ASchedulerThatMayStillHaveTheJobDelaysItsRetirement) {
  StopSponsor();
  SchedulerHeartbeat unrelated = Loaded("b", {"unrelated"});
  unrelated.loaded_at = kEpoch;
  Send(&unrelated);
  EXPECT_TRUE(After(Restarted({"1", "2"})).is_dropped);
  SchedulerHeartbeat slow = Loaded("c", {"1", "2"});
  slow.loaded_at = kEpoch;
  EXPECT_FALSE(After(slow).is_dropped) << "it may still have the job";
  world_.RunUntil(kEpoch + 1min);
  EXPECT_TRUE(After(slow).is_dropped) << "it would be the sponsor by now";
}

TEST_F(HeartbeatsTest, GroupsDecideIfBothSchedulersHaveOne) {
  // The job record lacks the group, as in format 4.
  sponsor_.scheduler.group = "billing";
  StopSponsor();
  SchedulerHeartbeat other = Restarted({"1", "2"});
  other.scheduler.group = "search";
  EXPECT_FALSE(After(other).is_dropped);
  other = Restarted({"1", "2"});
  EXPECT_TRUE(After(other).is_dropped) << "without a group, host and path decide";
  After(Restarted({}));
  SchedulerHeartbeat member = Loaded("b", {});
  member.scheduler.group = "billing";
  EXPECT_TRUE(After(member).is_dropped);
  member.id = "slow";
  member.loaded_at = kEpoch;
  EXPECT_FALSE(After(member).is_dropped) << "it may still have the job";
}

TEST_F(HeartbeatsTest, AReloadDropsAJobOnlyOfASchedulerWithAFileOrGroup) {
  sponsor_.scheduler.file = "";
  job_.SetResponsibleScheduler(sponsor_, "");
  sponsor_.loaded_at = world_.now();
  EXPECT_FALSE(After(sponsor_).is_dropped);
  sponsor_.scheduler.group = "billing";
  job_.SetResponsibleScheduler(sponsor_, "");
  sponsor_.loaded_at = world_.now();
  EXPECT_TRUE(After(sponsor_).is_dropped);
}

TEST_F(HeartbeatsTest, ALoadLongBeforeTheSponsorsEndDropsNothing) {
  const SchedulerHeartbeat other = Restarted({"1", "2"});
  world_.RunUntil(kEpoch + 1h);
  StopSponsor();
  EXPECT_FALSE(After(other).is_dropped);
}

TEST_F(HeartbeatsTest, AfterACrashOnlyALaterLoadDropsAJob) {
  const SchedulerHeartbeat neighbor = Restarted({"1", "2"});
  world_.RunUntil(kEpoch + 10s);
  Send(&sponsor_);
  world_.RunUntil(kEpoch + 1min);
  EXPECT_FALSE(After(neighbor).is_dropped);
  EXPECT_TRUE(After(Restarted({"1", "2"})).is_dropped);
}

TEST_F(HeartbeatsTest, ACanaryThatMayHaveEndedBeforeACrashDropsNothing) {
  SchedulerHeartbeat canary = Restarted({"1", "2"});
  canary.stopped = true;
  Send(&canary);
  world_.RunUntil(kEpoch + 1min);
  EXPECT_FALSE(Read().AbsenceOf(job_).value().is_dropped);
}

TEST_F(HeartbeatsTest, SchedulersThatAreGoneGetLittleRoom) {
  sponsor_.scheduler.version = std::string(600, 'v');  // A short line would fit into what is left.
  Send(&sponsor_);
  for (int i = 0; i < 20; ++i) {
    world_.RunUntil(world_.now() + 1min);
    EXPECT_TRUE(After(Loaded(std::string(500 + i, 'h'), {})).is_unattended);
  }
  EXPECT_LE(Send(nullptr).nodes[0].reply[0].text().size(), 9'000U) << "8,000 and a live one";
  EXPECT_FALSE(After(Loaded("b", {"1", "2"})).is_dropped);
  const SchedulerHeartbeat successor = Restarted({"1", "2"});
  EXPECT_EQ(After(successor).since, successor.loaded_at) << "the job stays dropped";
}

TEST_F(HeartbeatsTest, OnlyAHeartbeatContradictsAStoredRetirement) {
  job_.NoteDroppedAt(kEpoch + 1s);
  EXPECT_FALSE(Read().AbsenceOf(job_));
  const SchedulerAbsence absence = Heartbeats().AbsenceOf(job_).value();
  EXPECT_TRUE(absence.is_dropped);
  EXPECT_EQ(absence.since, kEpoch + 1s);
}

TEST_F(HeartbeatsTest, AMissingHeartbeatProvesNothingWhileThereIsNoRoom) {
  const SchedulerHeartbeat unlisted = Loaded(std::string(30'000, 'h'), {"1"});
  job_.SetResponsibleScheduler(unlisted, "file:1");
  const SchedulerAbsence absence = After(unlisted);
  EXPECT_TRUE(absence.is_unmonitored);
  EXPECT_FALSE(absence.is_unattended);
  EXPECT_FALSE(Read().IsUnlisted(sponsor_.id));
  world_.RunUntil(world_.now() + 15s);
  EXPECT_FALSE(Read().is_full());
  EXPECT_TRUE(Read().AbsenceOf(job_).value().is_unattended);
}

TEST_F(HeartbeatsTest, AStandbyIsReportedWhileItsSchedulerLivesAndTheJobIsNotRetired) {
  SchedulerHeartbeat standby = Loaded("b", {"1", "2"});
  standby.scheduler.standing_by = 1;
  standby.jobs_on_standby = {HashOfJobName("1")};
  const Heartbeats heartbeats(Send(&standby));
  const JobRecord::Standby reported = heartbeats.StandbyOf("1", job_).value();
  EXPECT_EQ(reported.host, "b");
  EXPECT_EQ(reported.since, kEpoch);
  EXPECT_TRUE(reported.is_certain);
  EXPECT_FALSE(heartbeats.StandbyOf("2", job_));
  EXPECT_FALSE(heartbeats.StandbyOf("1", JobState::Parse("schedule:2:5:5:0:")));
  standby.stopped = true;
  EXPECT_FALSE(Heartbeats(Send(&standby)).StandbyOf("1", job_));
}

TEST_F(HeartbeatsTest, TheScheduleOfAStandbyIsKnownUntilShortlyAfterItsEnd) {
  SchedulerHeartbeat standby = Loaded("b", {"1"});
  standby.schedules_on_standby = {HashOfScheduledJob("1", "UTC odd")};
  standby.stopped = true;
  Send(&standby);
  EXPECT_TRUE(Read().HasStandbyWith("1", "UTC odd"));
  EXPECT_FALSE(Read().HasStandbyWith("1", "UTC even"));
  world_.RunUntil(world_.now() + kTakeoverTime);
  EXPECT_FALSE(Read().HasStandbyWith("1", "UTC odd"));
}

TEST_F(HeartbeatsTest, AllFieldsAreStoredBehindThoseOfFormat4) {
  SchedulerHeartbeat heartbeat = {.id = "id", .scheduler = {.host = "h"}, .stopped = true};
  EXPECT_EQ(heartbeat.Text(), "0\tid\th\t0\t\t\t0\t0\t0\t\t1");
  heartbeat.conflicts = {{7, "alice"}};
  heartbeat.scheduler.group = "billing";
  heartbeat.job_set_hash = "abc";
  heartbeat.predecessor_id = "before";
  heartbeat.jobs_on_standby = {8, 9};
  heartbeat.schedules_on_standby = {6};
  const std::string text = heartbeat.Text();
  EXPECT_THAT(text, ::testing::EndsWith("\t1\t7=alice\tbilling\tabc\tbefore\t8:9\t6"));
  EXPECT_EQ(SchedulerHeartbeat::Parse(text + ":rubbish\tof a later version").value().Text(), text);
}

TEST_F(HeartbeatsTest, RefusedNodesDoNotCount) {
  QueryResult result = Send(nullptr);
  result.nodes[0].status.vote = result.nodes[1].status.vote = Vote::kRefused;
  EXPECT_FALSE(Heartbeats(result).has_quorum());
  EXPECT_FALSE(Heartbeats(result).AbsenceOf(job_));
}

}  // namespace
}  // namespace holdfast::core::job_sim
