#include "jobs/heartbeats.h"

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
    return {host, {.host = host, .file = "file"}, world_.now(), SampleOfJobNames(jobs)};
  }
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
  EXPECT_TRUE(Heartbeats(Send(nullptr)).Schedulers().at(0).alive);
  EXPECT_FALSE(Heartbeats(Send(nullptr)).AbsenceOf(job_));
  world_.RunUntil(kEpoch + 20s);
  EXPECT_FALSE(Heartbeats(Send(nullptr)).Schedulers().at(0).alive);
  EXPECT_FALSE(Heartbeats(Send(nullptr)).AbsenceOf(job_).value().is_unattended);
  world_.RunUntil(kEpoch + 2h);
  EXPECT_TRUE(Heartbeats(Send(nullptr)).AbsenceOf(job_).value().is_unattended);
  EXPECT_TRUE(Heartbeats(Send(nullptr)).Schedulers().empty());
}

TEST_F(HeartbeatsTest, OnlySchedulersOfTheSameFileDropAJob) {
  sponsor_.stopped = true;
  EXPECT_TRUE(Heartbeats(Send(&sponsor_)).Schedulers().empty());
  EXPECT_FALSE(After(Loaded("b", {"unrelated"})).is_dropped);
  SchedulerHeartbeat other = Loaded("c", {"1", "2"});
  other.scheduler.file = "another";
  EXPECT_FALSE(After(other).is_dropped);
  const SchedulerHeartbeat successor = Loaded("d", {"1", "2"});
  EXPECT_TRUE(After(successor).is_dropped);
  SchedulerHeartbeat slow = Loaded("e", {"1", "2"});
  slow.loaded_at = kEpoch;
  EXPECT_FALSE(After(slow).is_dropped) << "it may still have the job";
  world_.RunUntil(kEpoch + 1min);
  EXPECT_TRUE(After(slow).is_dropped) << "it would be the sponsor by now";
}

TEST_F(HeartbeatsTest, ALoadLongBeforeTheSponsorsEndDropsNothing) {
  const SchedulerHeartbeat other = Loaded("b", {"1", "2"});
  world_.RunUntil(kEpoch + 1h);
  sponsor_.stopped = true;
  Send(&sponsor_);
  EXPECT_FALSE(After(other).is_dropped);
}

TEST_F(HeartbeatsTest, AfterACrashOnlyTheSponsorsHostDropsAJob) {
  world_.RunUntil(kEpoch + 1min);
  EXPECT_FALSE(After(Loaded("b", {"1", "2"})).is_dropped);
  SchedulerHeartbeat restarted = Loaded("a", {"unrelated"});
  restarted.id = "restarted";
  EXPECT_TRUE(After(restarted).is_dropped);
}

TEST_F(HeartbeatsTest, AnEmptyFileDropsAJobButNotLongAfterTheSponsorsEnd) {
  sponsor_.stopped = true;
  Send(&sponsor_);
  EXPECT_TRUE(After(Loaded("b", {})).is_dropped);
  world_.RunUntil(kEpoch + 1h);
  EXPECT_FALSE(After(Loaded("b", {})).is_dropped);
}

TEST_F(HeartbeatsTest, SchedulersThatAreGoneGetLittleRoom) {
  for (int i = 0; i < 20; ++i) {
    world_.RunUntil(world_.now() + 1min);
    EXPECT_TRUE(After(Loaded(std::string(500 + i, 'h'), {})).is_unattended);
  }
  EXPECT_LE(Send(nullptr).nodes[0].reply[0].text().size(), 8'000U);
  EXPECT_FALSE(After(Loaded("b", {"1", "2"})).is_dropped) << "the sponsor may have crashed";
  SchedulerHeartbeat successor = Loaded("a", {"1", "2"});
  successor.id = "restarted";
  EXPECT_EQ(After(successor).since, successor.loaded_at) << "the job stays dropped";
}

TEST_F(HeartbeatsTest, RefusedNodesDoNotCount) {
  QueryResult result = Send(nullptr);
  result.nodes[0].status.vote = result.nodes[1].status.vote = Vote::kRefused;
  EXPECT_FALSE(Heartbeats(result).has_quorum());
  EXPECT_FALSE(Heartbeats(result).AbsenceOf(job_));
}

}  // namespace
}  // namespace holdfast::core::job_sim
