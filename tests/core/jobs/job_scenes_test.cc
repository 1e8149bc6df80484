// Each scene of the simulator of schedulers, with a few seeds. `sim --only jobs` tries many more.
#include "core/suite.h"
#include "sim/jobs/director.h"
#include "sim/jobs/scenes.h"

namespace holdfast::core::job_sim {
namespace {

TEST(JobScenesTest, NothingIsFound) {
  LuaRunner lua;
  for (std::uint64_t seed = 0; seed < 2 * kScenes; ++seed) {
    const Result result = Play(seed, lua);
    EXPECT_EQ(result.finding, "") << "sim --only jobs --seed " << seed;
    EXPECT_GT(result.runs, 0U) << "sim --only jobs --seed " << seed;
  }
}

TEST(JobScenesTest, ForgottenRunsAreRepeatedOnce) {
  LuaRunner lua;
  for (std::uint64_t seed = 0; seed < 4; ++seed) {
    Director director(seed, lua, nullptr);
    director.Repeats();
    EXPECT_EQ(director.world.finding(), "") << seed;
  }
}

TEST(JobScenesTest, ASystemFileKeepsItsJobAgainstAUser) {
  LuaRunner lua;
  for (std::uint64_t seed = 0; seed < 12; ++seed) {
    Director director(seed, lua, nullptr);
    director.Owners();
    EXPECT_EQ(director.world.finding(), "") << seed;
  }
}

TEST(JobScenesTest, JobsRetireOnlyOnCertainEvidenceAndNeverStopInSilence) {
  LuaRunner lua;
  for (const auto scene :
       {&Director::Successor, &Director::Stranger, &Director::Comeback, &Director::FullHeartbeats,
        &Director::Takeover, &Director::Standby, &Director::DisabledElsewhere, &Director::Rerun}) {
    for (std::uint64_t seed = 0; seed < 4; ++seed) {
      Director director(seed, lua, nullptr);
      std::invoke(scene, director);
      EXPECT_EQ(director.world.finding(), "") << seed;
    }
  }
}

TEST(JobScenesTest, DeploysThatGoWrongCauseNeitherSilenceNorFalseAlarms) {
  LuaRunner lua;
  for (const auto scene :
       {&Director::CanaryAddsJob, &Director::CanaryLeavesDoubt, &Director::CanaryBeforeOutage,
        &Director::TakeBack, &Director::PartialReload, &Director::FailedReload,
        &Director::TwoGroups, &Director::Acknowledgement}) {
    for (std::uint64_t seed = 0; seed < 6; ++seed) {
      Director director(seed, lua, nullptr);
      std::invoke(scene, director);
      EXPECT_EQ(director.world.finding(), "") << seed;
    }
  }
}

}  // namespace
}  // namespace holdfast::core::job_sim
