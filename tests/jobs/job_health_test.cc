// The judgement of job records, and their metrics.
#include "holdfast/job_health.h"

#include "support/googletest.h"

namespace holdfast::job_health_test {
namespace {

using GapKind = JobRecord::Gap::Kind;

JobRecord::Time At(int second) { return JobRecord::Time(seconds(1'800'000'000 + second)); }

JobRecord::Run Ended(int planned, const std::string& outcome) {
  return {At(planned), At(planned), At(planned) + std::chrono::milliseconds(1'050), outcome, "a:1"};
}

JobRecord::Run Repeat(int began, int repeated, const std::string& outcome) {
  JobRecord::Run run = Ended(began, outcome);
  run.trigger = Trigger::kRepeat;
  run.repeat_of = At(repeated);
  return run;
}

JobRecord::Run Open(int planned) { return {At(planned), At(planned)}; }

JobRecord::Gap Gap(int first, int last, GapKind kind) { return {At(first), At(last), kind, "why"}; }

// Due each minute, and up to date.
JobRecord Job(std::vector<JobRecord::Run> runs, std::vector<JobRecord::Gap> gaps = {}) {
  return {.name = "j",
          .runs = std::move(runs),
          .gaps = std::move(gaps),
          .schedule = JobRecord::Schedule{"* * * * *", "UTC", seconds(0), At(0), At(660)},
          .read_at = At(610)};
}

std::string Found(const std::vector<JobRecord>& jobs, const JobCheckOptions& options = {}) {
  std::string names;
  for (const JobProblem& problem : CheckJobs(jobs, options)) {
    names += (names.empty() ? "" : " ") + std::string(JobProblemName(problem.kind));
  }
  return names;
}

TEST(JobHealth, TheLastOutcomeDecides) {
  EXPECT_EQ(Found({Job({})}), "");
  EXPECT_EQ(Found({Job({Ended(600, "ok"), Ended(540, "exit 1")})}), "");
  EXPECT_EQ(Found({Job({Ended(600, "")})}), "");
  for (const char* outcome : {"exit 1", "signal 9", "timeout", "lost", "max hold", "INTERNAL"}) {
    EXPECT_EQ(Found({Job({Ended(600, outcome), Ended(540, "ok")})}), "failed") << outcome;
  }
  EXPECT_EQ(Found({Job({Ended(60, "ok")}, {Gap(120, 600, GapKind::kMissed)})}), "missed");
  EXPECT_EQ(Found({Job({Ended(60, "ok")}, {Gap(120, 600, GapKind::kUnknown)})}), "unknown");
  EXPECT_EQ(Found({Job({Ended(600, "ok")}, {Gap(120, 540, GapKind::kMissed)})}), "");
  EXPECT_EQ(Found({Job({Ended(600, "ok")}, {Gap(120, 600, GapKind::kUnknown)})}), "")
      << "the run was reported late";
}

TEST(JobHealth, AJobIsStaleWithoutARecentSuccess) {
  const JobCheckOptions options = {.max_age = seconds(100)};
  EXPECT_EQ(Found({Job({Ended(540, "ok")})}, options), "");
  EXPECT_EQ(Found({Job({Ended(540, "")})}, options), "");
  EXPECT_EQ(Found({Job({Ended(480, "ok")})}, options), "stale");
  EXPECT_EQ(Found({Job({})}, options), "stale");
  EXPECT_EQ(Found({}, {.known = {"j"}, .max_age = seconds(100)}), "not_found");

  JobRecord hung = Job({Open(600), Ended(480, "ok")});
  hung.running = true;
  EXPECT_EQ(Found({hung}, options), "stale");

  JobRecord acknowledged = Job({Ended(600, "exit 1")});
  acknowledged.acknowledgements = {{At(600), At(605), "carol"}};
  EXPECT_EQ(Found({acknowledged}, options), "stale");
  acknowledged.last_success = At(510);
  EXPECT_EQ(Found({acknowledged}, options), "") << "that run is no longer in the history";
}

TEST(JobHealth, AJobThatIsSwitchedOffIsNotStale) {
  const JobCheckOptions options = {.max_age = seconds(100)};
  JobRecord paused = Job({});
  paused.paused_since = At(0);
  EXPECT_EQ(Found({paused}, options), "");

  JobRecord retired = {.name = "j", .retired_since = At(0), .read_at = At(610)};
  EXPECT_EQ(Found({retired}, options), "");
  retired.runs = {Ended(60, "ok")};
  EXPECT_EQ(Found({retired}, options), "stale") << "cron has run it since";
  retired.is_disabled = true;
  EXPECT_EQ(Found({retired}, options), "stale") << "also if a scheduler has disabled it";
  retired.retired_since = At(120);
  EXPECT_EQ(Found({retired}, options), "") << "it has not run since";
}

TEST(JobHealth, AGuessedRetirementSilencesNeitherANameNorAnAge) {
  JobRecord job = {
      .name = "j", .retired_since = At(0), .read_at = At(610), .is_retirement_guessed = true};
  EXPECT_EQ(Found({job}), "");
  EXPECT_EQ(Found({job}, {.known = {"j"}}), "unattended");
  EXPECT_EQ(Found({job}, {.max_age = seconds(100)}), "stale");
  job.runs = {Ended(60, "ok")};
  EXPECT_EQ(Found({job}, {.known = {"j"}}), "unattended") << "a run by hand is no scheduler";
  job.paused_since = At(0);
  EXPECT_EQ(Found({job}, {.known = {"j"}}), "");
}

TEST(JobHealth, AnAcknowledgementCoversOnlyTheOutcomesBeforeIt) {
  JobRecord job =
      Job({Ended(480, "exit 1"), Open(420), Ended(360, "ok")}, {Gap(540, 540, GapKind::kMissed)});
  job.last_failure = job.runs[0].ended;
  job.last_unknown = At(420);
  job.acknowledgements = {{At(540), At(550), "carol"}, {At(420), At(430), "alice"}};
  EXPECT_EQ(Found({job}), "");
  std::string by;
  for (const JobOutcome& outcome : JobOutcomes(job)) {
    by += outcome.acknowledgement ? outcome.acknowledgement->by + " " : "- ";
  }
  EXPECT_EQ(by, "carol carol alice - ");
  const auto has_bad_times = ContainsRegex("\nholdfast_job_last_(failure|missed|unknown)");
  EXPECT_THAT(JobMetricsText({job}),
              AllOf(Not(has_bad_times), Not(ContainsRegex("outcome=\"[a-z]+\"} 1"))));

  JobRecord grown = job;
  grown.gaps[0].last = At(600);
  EXPECT_EQ(Found({grown}), "missed");
  EXPECT_THAT(JobMetricsText({grown}), HasSubstr("\nholdfast_job_last_missed"));
  JobRecord backfilled = job;
  backfilled.gaps.push_back({.first = At(60), .last = At(60), .refused_at = At(600)});
  EXPECT_EQ(Found({backfilled}), "unknown") << "an earlier time was refused later";
  JobRecord overlapping = job;
  overlapping.runs[2] = {At(360), At(360), At(600), "exit 2"};
  overlapping.last_failure = At(600);
  EXPECT_EQ(Found({overlapping}), "failed") << "an older run has failed since";
  EXPECT_THAT(JobMetricsText({overlapping}), HasSubstr("\nholdfast_job_last_failure"));
  job.read_at = At(800);
  EXPECT_EQ(Found({job}), "overdue");
}

TEST(JobHealth, ASharedJobIsReportedOnceItOutlastsADeploy) {
  JobRecord job = Job({});
  job.sharing = JobRecord::Sharing{{"billing", "search"}, At(570)};
  EXPECT_EQ(Found({job}), "");
  EXPECT_EQ(Found({job}, {.overdue_after = seconds(1)}), "shared");
  EXPECT_THAT(CheckJob(job, {.overdue_after = seconds(1)}).at(0).text,
              HasSubstr("billing and search"));
  job.paused_since = At(600);
  EXPECT_EQ(Found({job}, {.overdue_after = seconds(1)}), "");
}

TEST(JobHealth, AFailedReloadCountsWhileItsSchedulerIsAlive) {
  JobCheckOptions options = {.schedulers = {{.alive = true}, {.reload_failed_since = At(0)}}};
  EXPECT_EQ(Found({Job({})}, options), "");
  options.schedulers[1].alive = true;
  EXPECT_EQ(Found({Job({})}, options), "reload_failed");
  EXPECT_THAT(JobMetricsText({}, options), HasSubstr("\nholdfast_jobs_failed_reloads 1\n"));
}

TEST(JobHealth, AGroupIsAdvisedOnlyIfThereIsNone) {
  JobRecord job = Job({});
  JobRecord::Schedule schedule = {.due = At(660), .unattended_since = At(0)};
  job.schedule = schedule;
  EXPECT_THAT(CheckJob(job).at(0).text, HasSubstr("`group`"));
  schedule.group = "shop";
  job.schedule = schedule;
  EXPECT_THAT(CheckJob(job).at(0).text, Not(HasSubstr("`group`")));
}

TEST(JobHealth, AnOverdueJobSaysWhyItsCommandCannotStart) {
  JobRecord job = Job({});
  job.read_at = At(800);
  job.failed_starts = {{At(600), "web-1", "no such file"}};
  EXPECT_THAT(CheckJob(job).at(0).text, Not(HasSubstr("web-1"))) << "that was an earlier run";
  job.failed_starts[0].planned = At(660);
  EXPECT_THAT(CheckJob(job).at(0).text, HasSubstr("cannot start (on web-1: no such file)"));
}

TEST(JobHealth, SkipsAndRunsInProgressHideNothing) {
  JobRecord job = Job({Open(480), Ended(420, "exit 1")}, {Gap(540, 600, GapKind::kSkipped)});
  job.running = true;
  EXPECT_EQ(Found({job}), "failed");
  job.runs[1].outcome = "ok";
  EXPECT_EQ(Found({job}), "");
  job.runs[1].ended.reset();
  EXPECT_EQ(Found({job}), "unknown") << "only the latest run can hold the lock";
}

TEST(JobHealth, ARunWithoutEndAndLockIsUnknownUnlessItOverlaps) {
  JobRecord job = Job({Open(600), Ended(540, "ok")});
  EXPECT_EQ(Found({job}), "unknown");
  job.runs[0].overlaps = true;
  EXPECT_EQ(Found({job}), "");
  EXPECT_EQ(Found({Job({Open(610)})}), "") << "it may be about to report that it overlaps";
}

TEST(JobHealth, AJobIsOverdueUnlessSomethingExplainsTheWait) {
  JobRecord job = Job({Ended(420, "ok")});
  job.schedule->due = At(480);
  EXPECT_EQ(Found({job}), "overdue");
  EXPECT_EQ(Found({job}, {.overdue_after = seconds(130)}), "");
  const auto found_if = [&job](auto change) {
    JobRecord changed = job;
    change(changed);
    return Found({changed});
  };
  EXPECT_EQ(found_if([](JobRecord& j) { j.paused_since = At(600); }), "");
  EXPECT_EQ(found_if([](JobRecord& j) { j.running = true; }), "stuck");
  EXPECT_EQ(found_if([](JobRecord& j) { j.runs[0].ended = At(609); }), "") << "it was queued";
  EXPECT_EQ(found_if([](JobRecord& j) { j.runs = {Ended(605, "ok")}; }), "overdue") << "by hand";
  EXPECT_EQ(found_if([](JobRecord& j) { j.runs[0].outcome = "exit 1"; }), "failed overdue");
  EXPECT_EQ(found_if([](JobRecord& j) { j.blocked_until = At(9'000); }), "blocked");
  EXPECT_EQ(found_if([](JobRecord& j) { j.schedule->due.reset(); }), "unreadable");
}

TEST(JobHealth, APauseKeepsAFailureAndCausesNone) {
  JobRecord job = Job({Ended(60, "ok")}, {Gap(120, 600, GapKind::kUnknown)});
  job.paused_since = At(100);
  EXPECT_EQ(Found({job}), "");
  job.runs[0].outcome = "exit 1";
  EXPECT_EQ(Found({job}), "failed");
}

TEST(JobHealth, WhatPrecedesARetirementDoesNotCount) {
  JobRecord job = Job({Ended(60, "exit 1")}, {Gap(120, 180, GapKind::kMissed)});
  job.schedule.reset();
  job.retired_since = At(200);
  EXPECT_EQ(Found({job}), "");
  EXPECT_THAT(JobMetricsText({job}), Not(HasSubstr("job_name")));
  EXPECT_EQ(Found({job}, {.scheduled = {"j"}}), "unregistered");
  job.runs.insert(job.runs.begin(), Open(600));
  job.running = true;
  EXPECT_EQ(Found({job}), "");
  job.runs[0] = Ended(600, "exit 2");
  EXPECT_EQ(Found({job}), "failed");
}

TEST(JobHealth, AHungRunAndLostSchedulersAreProblemsUnlessPaused) {
  JobRecord job = Job({Open(420)}, {Gap(480, 600, GapKind::kSkipped)});
  job.running = true;
  EXPECT_EQ(Found({job}), "stuck");
  EXPECT_EQ(Found({job}, {.overdue_after = seconds(600)}), "");
  job.schedule->unattended_since = At(500);
  EXPECT_EQ(Found({job}), "unattended stuck");
  job.paused_since = At(605);
  EXPECT_EQ(Found({job}), "");
}

TEST(JobHealth, ARunWithinItsTimeLimitIsNotStuck) {
  JobRecord job = Job({Open(420)}, {Gap(480, 600, GapKind::kSkipped)});
  job.running = true;
  job.schedule->time_limit = seconds(190);
  EXPECT_EQ(Found({job}), "");
  job.schedule->time_limit = seconds(189);
  EXPECT_EQ(Found({job}), "stuck");
  EXPECT_THAT(CheckJobs({job}).at(0).text, HasSubstr("despite its timeout"));
}

TEST(JobHealth, AStandbyIsAProblemOnceItOutlastsADeploy) {
  JobRecord job = Job({});
  job.standby = JobRecord::Standby{.host = "web-1", .file = "/etc/jobs.yaml", .since = At(580)};
  EXPECT_EQ(Found({job}, {.overdue_after = seconds(1)}), "");
  job.standby->since = At(560);
  EXPECT_EQ(Found({job}, {.overdue_after = seconds(1)}), "standby");
  EXPECT_EQ(Found({job}), "");
  job.standby->since = At(500);
  EXPECT_THAT(CheckJobs({job}).at(0).text,
              AllOf(HasSubstr("web-1 (/etc/jobs.yaml)"), HasSubstr("a different schedule")));
  job.paused_since = At(600);
  EXPECT_EQ(Found({job}), "");
}

TEST(JobHealth, AStandbyIsAProblemAlthoughAnotherSchedulerHasDisabledTheJob) {
  JobRecord job = Job({Ended(60, "ok")});
  job.schedule.reset();
  job.retired_since = At(100);
  job.standby = JobRecord::Standby{.host = "web-1", .since = At(100)};
  EXPECT_EQ(Found({job}), "standby");
  EXPECT_THAT(CheckJobs({job}).at(0).text,
              AllOf(HasSubstr("web-1 has the job enabled"), HasSubstr("disabled the job")));
}

TEST(JobHealth, TheLimitOfTheHeartbeatsIsReportedAsSuch) {
  JobRecord job = Job({});
  job.schedule->unmonitored_since = At(500);
  EXPECT_EQ(Found({job}), "unmonitored");
  job.paused_since = At(600);
  EXPECT_EQ(Found({job}), "");
}

TEST(JobHealth, ARepeatClearsNoLaterFailure) {
  const JobRecord::Run failed = Ended(540, "exit 1");
  EXPECT_EQ(Found({Job({Repeat(570, 480, "ok"), failed})}), "failed");
  EXPECT_EQ(Found({Job({Repeat(570, 540, "ok"), failed})}), "");
  EXPECT_EQ(Found({Job({Repeat(580, 480, "ok"), Repeat(570, 540, "ok"), failed})}), "");
  EXPECT_EQ(Found({Job({Repeat(570, 480, "ok")}, {Gap(420, 540, GapKind::kMissed)})}), "missed");
  JobRecord::Run of_unknown_time = Repeat(570, 540, "ok");
  of_unknown_time.repeat_of.reset();
  EXPECT_EQ(Found({Job({of_unknown_time, failed})}), "failed");
  JobRecord::Run of_timer = failed;
  of_timer.planned += std::chrono::milliseconds(300);
  EXPECT_EQ(Found({Job({Repeat(570, 540, "ok"), of_timer})}), "") << "the history shows seconds";
}

TEST(JobHealth, AFailedRepeatCountsUntilItsTimeIsRepeatedWell) {
  const JobRecord::Run failed = Repeat(560, 480, "exit 1");
  EXPECT_EQ(Found({Job({failed, Ended(540, "ok")})}), "failed");
  EXPECT_EQ(Found({Job({Repeat(570, 420, "ok"), failed, Ended(540, "ok")})}), "failed");
  EXPECT_EQ(Found({Job({Repeat(570, 480, "ok"), failed, Ended(540, "ok")})}), "");
  EXPECT_EQ(Found({Job({Repeat(570, 480, "ok"), failed, Ended(540, "exit 1")})}), "failed");
  EXPECT_EQ(DecisiveOutcome(Job({Repeat(570, 480, "ok"), Ended(540, "ok")})).value().last, At(570));
}

TEST(JobHealth, AbsenceIsNoSuccess) {
  const JobRecord misspelt = {.name = "k", .paused_since = At(0)};
  EXPECT_EQ(Found({}), "no_jobs");
  EXPECT_EQ(Found({misspelt}), "no_jobs");
  EXPECT_EQ(Found({Job({}), misspelt}), "");
  EXPECT_EQ(Found({Job({}), misspelt}, {.known = {"j", "k", "l"}}), "not_found not_found");
  EXPECT_EQ(Found({Job({})}, {.scheduled = {"j", "k"}}), "unregistered");
}

TEST(JobHealth, TheNextStartIncludesATimeThatWaitsForItsDelay) {
  JobRecord job = Job({});
  EXPECT_THAT(NextJobStarts(job, 2), ElementsAre(At(660), At(720)));
  job.schedule->delay = seconds(25);
  job.schedule->due = At(685);
  EXPECT_THAT(NextJobStarts(job, 1), ElementsAre(At(685))) << "the earlier time is not owed";
  job.schedule->due = At(625);
  EXPECT_THAT(NextJobStarts(job, 2), ElementsAre(At(625), At(685)));
  job.blocked_until = At(6'000);
  EXPECT_THAT(NextJobStarts(job, 1), ElementsAre(At(6'085)));
  job.schedule->zone = "Nowhere/Land";
  EXPECT_THAT(NextJobStarts(job, 1), IsEmpty());
}

TEST(JobHealth, TheNextStartIsNoTimeThatAResumeOrAManualRunHasClosed) {
  JobRecord job = Job({});
  job.schedule->delay = seconds(25);
  job.schedule->due = At(625);
  job.schedule->closed_up_to = At(599);
  EXPECT_THAT(NextJobStarts(job, 1), ElementsAre(At(625)));
  job.schedule->closed_up_to = At(605);
  EXPECT_THAT(NextJobStarts(job, 2), ElementsAre(At(685), At(745)));
}

TEST(JobMetrics, HaveTheStateOfEachJob) {
  JobRecord job = Job({Open(600), Ended(540, "exit 1")}, {Gap(60, 120, GapKind::kMissed)});
  job.running = true;
  job.last_success = At(1);
  const std::string text = JobMetricsText({job}, {.scheduled = {"new"}}, R"(dc="a")");
  for (const char* line : {
           R"(jobs_read_timestamp_seconds{dc="a"} 1800000610.000)",
           R"(jobs_watched{dc="a"} 1)",
           R"(job_healthy{dc="a",job_name="j"} 0)",
           R"(job_healthy{dc="a",job_name="new"} 0)",
           R"(job_overdue{dc="a",job_name="j"} 0)",
           R"(job_running{dc="a",job_name="j"} 1)",
           R"(job_last_outcome{dc="a",job_name="j",outcome="ok"} 0)",
           R"(job_last_outcome{dc="a",job_name="j",outcome="failed"} 1)",
           R"(job_last_success_timestamp_seconds{dc="a",job_name="j"} 1800000001.000)",
           R"(job_last_missed_timestamp_seconds{dc="a",job_name="j"} 1800000120.000)",
           R"(job_last_start_timestamp_seconds{dc="a",job_name="j"} 1800000600.000)",
           R"(job_last_duration_seconds{dc="a",job_name="j"} 1.050)",
           R"(job_next_run_timestamp_seconds{dc="a",job_name="j"} 1800000660.000)",
       }) {
    EXPECT_THAT(text, HasSubstr(std::string("\nholdfast_") + line + "\n"));
  }
}

TEST(JobMetrics, KeepNamesApartAndHarmless) {
  std::vector<JobRecord> jobs;
  for (const char* name : {"a\"\n\\", "\xff", "\\xff", "\x1b"}) {
    jobs.emplace_back(Job({})).name = name;
  }
  EXPECT_THAT(JobMetricsText(jobs), AllOf(HasSubstr(R"(healthy{job_name="a\"\n\\"} 1)"),
                                          HasSubstr(R"(healthy{job_name="\\xff"} 1)"),
                                          HasSubstr(R"(healthy{job_name="\\x5cxff"} 1)"),
                                          HasSubstr(R"(healthy{job_name="\\x1b"} 1)")));
}

}  // namespace
}  // namespace holdfast::job_health_test
