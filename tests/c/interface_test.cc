// The functions of the C interface.
#include <regex>
#include <thread>

#include "c/fixture.h"
#include "support/process.h"
#include "support/redis_cluster.h"

namespace holdfast::testing::c_test {
namespace {

TEST_F(CInterfaceTest, ExcludesNamesTheHolderAndRaisesTheFence) {
  ASSERT_THAT(Acquire({"b", "a"}), Is(HOLDFAST_OK));
  const holdfast_lock first = lock_;
  const uint64_t fence = holdfast_fence(client_, first, "b", 1);
  EXPECT_EQ(holdfast_fence(client_, first, "a", 1), fence);
  EXPECT_EQ(holdfast_fence(client_, first, nullptr, 0), fence);
  EXPECT_EQ(holdfast_fence(client_, first, "c", 1), 0U);
  EXPECT_THAT(Result(holdfast_extend(client_, first, 30'000)), Is(HOLDFAST_OK));
  EXPECT_GT(holdfast_valid_ms(client_, first), 10'000);
  const Result refused = Acquire({"b"});
  EXPECT_THAT(refused, Is(HOLDFAST_HELD));
  EXPECT_EQ(refused.holder, "alice");
  // A client that is still connecting to a server may be refused without learning the time.
  EXPECT_TRUE(Eventually([&] { return Acquire({"b"}).remaining_ms > 0; }));
  EXPECT_THAT(Release(first), Is(HOLDFAST_OK));
  EXPECT_THAT(Release(first), Says(HOLDFAST_LOST, "released before"));
  ASSERT_THAT(Acquire({"b"}, {{&O::wait_ms, HOLDFAST_WAIT_FOREVER}}), Is(HOLDFAST_OK));
  EXPECT_GT(holdfast_fence(client_, lock_, nullptr, 0), fence);
}

TEST_F(CInterfaceTest, NamesMayHaveAnyBytes) {
  const char* name = "a\0\xff";
  const size_t length = 3;
  ASSERT_EQ(holdfast_acquire(client_, &name, &length, 1, nullptr, &lock_), nullptr);
  EXPECT_GT(holdfast_fence(client_, lock_, name, length), 0U);
  EXPECT_THAT(Acquire({"a"}), Is(HOLDFAST_OK));
}

TEST_F(CInterfaceTest, HasReadersAndPermits) {
  std::set<int> slots;
  for (int i = 0; i < 2; ++i) {
    EXPECT_THAT(Acquire({"r"}, {{&O::shared, 1}}), Is(HOLDFAST_OK));
    EXPECT_THAT(Acquire({"p"}, {{&O::max_holders, 2}, {&O::wait_ms, 20'000}}), Is(HOLDFAST_OK));
    slots.insert(holdfast_slot(client_, lock_));
  }
  EXPECT_EQ(slots, std::set({1, 2}));
  EXPECT_THAT(Acquire({"r"}), Is(HOLDFAST_HELD));
  EXPECT_THAT(Acquire({"p"}, {{&O::max_holders, 3}}), Is(HOLDFAST_MISCONFIGURED));
}

TEST_F(CInterfaceTest, JobRunsOnceUnlessItIsCancelled) {
  const Settings hourly = {{&O::once_per_ms, 3'600'000}};
  ASSERT_THAT(Acquire({"job"}, hourly), Is(HOLDFAST_OK));
  holdfast_cancel(client_, lock_);
  ASSERT_TRUE(Eventually([&] { return Acquire({"job"}, hourly).code == HOLDFAST_OK; }));
  EXPECT_THAT(Release(lock_, "exit 3"), Is(HOLDFAST_OK));
  EXPECT_THAT(Acquire({"job"}, hourly), Is(HOLDFAST_ALREADY_RUN));
  EXPECT_EQ(NewClient(nodes_).InspectJob("job").value().job.runs.at(0).outcome, "exit 3");
}

// A timer that fires on the second has the milliseconds of a scheduled time.
TEST_F(CInterfaceTest, JobWithOnlyAPeriodIsATimersRunEvenAtAWholeSecond) {
  const auto second = std::chrono::ceil<std::chrono::seconds>(std::chrono::system_clock::now());
  const int64_t second_ms = std::chrono::milliseconds(second.time_since_epoch()).count();
  std::this_thread::sleep_until(second);
  ASSERT_THAT(Acquire({"timer"}, {{&O::once_per_ms, 60'000}}), Is(HOLDFAST_OK));
  ASSERT_THAT(Release(lock_), Is(HOLDFAST_OK));
  ASSERT_THAT(Acquire({"scheduled"}, {{&O::once_at_ms, second_ms}}), Is(HOLDFAST_OK));
  ASSERT_THAT(Release(lock_), Is(HOLDFAST_OK));
  const BlockingClient reader = NewClient(nodes_);
  EXPECT_EQ(reader.InspectJob("timer").value().job.runs.at(0).trigger, Trigger::kTimer);
  EXPECT_EQ(reader.InspectJob("scheduled").value().job.runs.at(0).trigger, Trigger::kSchedule);
}

TEST_F(CInterfaceTest, RefusedJobHasTheOutcomeOfTheRunForItsTime) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const int64_t first = std::chrono::floor<std::chrono::milliseconds>(now).count();
  const auto run = [&](int64_t later_by) {
    return Acquire({"job"}, {{&O::once_at_ms, first + later_by}});
  };
  ASSERT_THAT(run(0), Is(HOLDFAST_OK));
  const holdfast_lock running = lock_;
  EXPECT_THAT(run(0), AllOf(Is(HOLDFAST_ALREADY_RUN), ::testing::Field(&Result::outcome, "")));
  ASSERT_THAT(Release(running, "ConnectionError"), Is(HOLDFAST_OK));
  Open(nodes_, "");
  EXPECT_EQ(run(0).outcome, "ConnectionError") << "also as the first call of a client";

  ASSERT_TRUE(Eventually([&] { return run(2).code == HOLDFAST_OK; }));
  ASSERT_THAT(Release(lock_), Is(HOLDFAST_OK));
  EXPECT_EQ(run(2).outcome, "ok");
  EXPECT_EQ(run(0).outcome, "ConnectionError") << "a later success hides no failure";
  EXPECT_THAT(run(1),
              AllOf(Is(HOLDFAST_ALREADY_RUN), ::testing::Field(&Result::outcome, "overtaken")));
}

TEST_F(CInterfaceTest, FailedPasswordFunctionIsAskedAgainWhileTheCallWaits) {
  Nodes guarded(1, {.password = "secret"});
  OpenWithQueue(guarded[0].url(), /*asks_password=*/true);
  Start("a", 1, {{&O::wait_ms, 60'000}});
  int requests = 0;
  holdfast_event event = {};
  while (event.type != HOLDFAST_EVENT_DONE) {
    holdfast_error_free(event.error);
    ASSERT_EQ(holdfast_queue_next(queue_, -1, &event), nullptr);
    if (event.type != HOLDFAST_EVENT_PASSWORD) continue;
    const bool fails = ++requests <= 2;
    holdfast_give_password(client_, event.tag, fails ? "no token" : "secret", fails);
  }
  EXPECT_THAT(Result(event.error), Is(HOLDFAST_OK));
  EXPECT_GT(requests, 2);
}

TEST_F(CInterfaceTest, JoinsMetricsWithDifferentLabels) {
  std::array<char*, 2> texts = {};
  ASSERT_EQ(holdfast_metrics(client_, R"(client="a")", &texts.at(0)), nullptr);
  ASSERT_EQ(holdfast_metrics(client_, R"(client="b")", &texts.at(1)), nullptr);
  char* joined = nullptr;
  ASSERT_EQ(holdfast_join_metrics(texts.data(), texts.size(), &joined), nullptr);
  EXPECT_THAT(joined, AllOf(HasSubstr(R"(client="a")"), HasSubstr(R"(client="b")")));
  EXPECT_LT(strlen(joined), strlen(texts[0]) + strlen(texts[1])) << "each metric has one header";
  free(joined);

  const Words twice = {texts[0], texts[0]};
  EXPECT_THAT(Result(holdfast_join_metrics(twice.data(), twice.size(), &joined)),
              Is(HOLDFAST_INVALID_ARGUMENT));
  for (char* text : texts) free(text);
}

TEST_F(CInterfaceTest, CancelledWaitEndsAndLeavesNoLock) {
  ASSERT_THAT(Acquire({"a"}), Is(HOLDFAST_OK));
  const holdfast_lock held = lock_;
  ASSERT_THAT(Start("a", 7, {{&O::wait_ms, HOLDFAST_WAIT_FOREVER}}), Is(HOLDFAST_OK));
  holdfast_cancel(client_, lock_);
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 7), Is(HOLDFAST_CANCELLED));
  EXPECT_FALSE(HasEvent(0));
  ASSERT_THAT(Start("a", 8, {{&O::wait_ms, HOLDFAST_WAIT_FOREVER}}), Is(HOLDFAST_OK));
  EXPECT_THAT(Release(held), Is(HOLDFAST_OK));
  EXPECT_TRUE(HasEvent(kPatience.count()));
  holdfast_cancel(client_, lock_);
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 8), Is(HOLDFAST_CANCELLED));
  EXPECT_THAT(Acquire({"a"}, {{&O::wait_ms, 20'000}}), Is(HOLDFAST_OK));
}

TEST_F(CInterfaceTest, MaxHoldLowersOnlyATtlThatIsNotSet) {
  EXPECT_THAT(Acquire({"a"}, {{&O::ttl_ms, 10'000}, {&O::max_hold_ms, 5'000}}),
              Says(HOLDFAST_INVALID_ARGUMENT, "max_hold"));
  ASSERT_THAT(Acquire({"a"}, {{&O::wait_ms, 20'000}, {&O::max_hold_ms, 5'000}}), Is(HOLDFAST_OK));
  EXPECT_LE(holdfast_valid_ms(client_, lock_), 5'000);
}

TEST_F(CInterfaceTest, RenewsUntilMaxHoldAndReportsOnlyTheLostReader) {
  ASSERT_THAT(Start("a", 1, {{&O::shared, 1}}), Is(HOLDFAST_OK));
  const holdfast_lock other = lock_;
  ASSERT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_OK));
  const auto held_for = TimeOf([&] {
    Start("a", 2, {{&O::shared, 1}, {&O::ttl_ms, 2'000}, {&O::max_hold_ms, 3'500}});
    EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 2), Is(HOLDFAST_OK));
    EXPECT_THAT(Next(HOLDFAST_EVENT_LOST, 2), Says(HOLDFAST_LOST, "max_hold"));
  });
  EXPECT_GT(held_for.count(), 2'000);
  EXPECT_EQ(holdfast_valid_ms(client_, lock_), 0);
  EXPECT_THAT(Release(lock_), Says(HOLDFAST_LOST, "max_hold"));
  EXPECT_THAT(Release(other), Is(HOLDFAST_OK));
  EXPECT_FALSE(HasEvent(0));
}

TEST_F(CInterfaceTest, DetachedLockOutlivesItsClientAndIsAttachedByItsToken) {
  const char* name = "a";
  char token[HOLDFAST_TOKEN_SIZE];
  ASSERT_THAT(Acquire({name}, {{&O::ttl_ms, 30'000}}), Is(HOLDFAST_OK));
  ASSERT_THAT(Result(holdfast_detach(client_, lock_, token)), Is(HOLDFAST_OK));
  Open(nodes_, "");
  ASSERT_EQ(holdfast_start_inspect(client_, name, 1, queue_, 1), nullptr);
  EXPECT_EQ(Next(HOLDFAST_EVENT_DONE, 1).holder, "alice");
  ASSERT_EQ(holdfast_start_acquire_with(client_, &name, nullptr, 1, token, nullptr, nullptr, queue_,
                                        2, &lock_),
            nullptr);
  ASSERT_THAT(Next(HOLDFAST_EVENT_DONE, 2), Is(HOLDFAST_OK));
  EXPECT_THAT(Release(lock_), Is(HOLDFAST_OK));
  EXPECT_THAT(Result(holdfast_detach(client_, lock_, token)), Is(HOLDFAST_LOST));
}

TEST_F(CInterfaceTest, CloseEndsAllCallsAndReleases) {
  Start("a", 1);
  ASSERT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_OK));
  Start("a", 2, {{&O::wait_ms, HOLDFAST_WAIT_FOREVER}});
  holdfast_close(client_);
  EXPECT_THAT(Next(HOLDFAST_EVENT_LOST, 1), Says(HOLDFAST_LOST, "closed"));
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 2), Is(HOLDFAST_CANCELLED));
  EXPECT_LT(nodes_.CountWith("lock:a"), 2);
  EXPECT_THAT(Acquire({"a"}), Says(HOLDFAST_CANCELLED, "closed"));
}

TEST_F(CInterfaceTest, SaysWhyNewServersWait) {
  const Nodes fresh(3, Durability::kNone);
  Open(fresh, "");
  Start("a", 1, {{&O::wait_ms, 20'000}});
  EXPECT_THAT(Next(HOLDFAST_EVENT_NOTICE, 0).message,
              HasSubstr("skip the wait once with `newInstallation: true`"));
  EXPECT_FALSE(HasEvent(1'000)) << "once";
  EXPECT_THAT(Acquire({"b"}), Is(HOLDFAST_NO_QUORUM));
}

TEST_F(CInterfaceTest, TellsAHolderOfAServerThatIsDown) {
  Start("a", 1);
  ASSERT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_OK));
  nodes_[0].Kill();
  EXPECT_THAT(Next(HOLDFAST_EVENT_NOTICE, 0).message,
              HasSubstr(nodes_[0].address() + " cannot be used"));
}

TEST_F(CInterfaceTest, AvoidsAnExcludedServerWithoutANotice) {
  RedisCluster cluster(3, 0);
  OpenWithQueue("{cluster: ['" + cluster[1].url() + "'], newInstallation: true, exclude: ['" +
                    cluster[0].address() + "']}",
                /*asks_password=*/false);
  Start("a", 1, {{&O::wait_ms, 20'000}});
  holdfast_event first;
  ASSERT_EQ(holdfast_queue_next(queue_, kPatience.count(), &first), nullptr);
  EXPECT_THAT(Result(first.error), Is(HOLDFAST_OK));
  EXPECT_EQ(first.type, HOLDFAST_EVENT_DONE);
  EXPECT_EQ(cluster[0].CallsOf("set"), 0);
}

TEST_F(CInterfaceTest, JobThatLostItsLockIsNoSuccess) {
  Start("job", 1, {{&O::once_per_ms, 60'000}, {&O::ttl_ms, 2'000}, {&O::auto_extend, 0}});
  ASSERT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_OK));
  EXPECT_THAT(Next(HOLDFAST_EVENT_NOTICE, 0).message, HasSubstr("lost the lock job"));
  EXPECT_THAT(Release(lock_, ""), Is(HOLDFAST_LOST));
  const BlockingClient other = NewClient(nodes_);
  EXPECT_TRUE(Eventually(
      [&] { return other.InspectJob("job").value().job.runs.at(0).outcome == "lock lost"; }));
}

TEST_F(CInterfaceTest, TakesDefaultsFromTheConfiguration) {
  Open(nodes_, "lock: {ttl: 25s, maxAttempts: 1}");
  ASSERT_THAT(Acquire({"a"}), Is(HOLDFAST_OK));
  EXPECT_GT(holdfast_valid_ms(client_, lock_), 10'000);
  EXPECT_GE(TimeOf([&] { Acquire({"a"}, {{&O::wait_ms, 1'000}}); }).count(), 500);
}

TEST_F(CInterfaceTest, MergesTheFileAndTheVariablesBeforeItValidates) {
  const Nodes nodes(1);
  const TempDir dir;
  setenv("HOLDFAST_CONFIG", dir.Write("h.yaml", ConfigOf(nodes, "lock: {ttl: 2m}")).c_str(), 1);
  setenv("HOLDFAST_MAX_TTL", "5m", 1);
  holdfast_free(client_);
  const Result opened(holdfast_open(nullptr, &client_));
  unsetenv("HOLDFAST_CONFIG");
  unsetenv("HOLDFAST_MAX_TTL");
  ASSERT_THAT(opened, Is(HOLDFAST_OK));
  ASSERT_THAT(Acquire({"a"}), Is(HOLDFAST_OK));
  EXPECT_GT(holdfast_valid_ms(client_, lock_), 30'000);
}

TEST_F(CInterfaceTest, NamesBadInput) {
  const std::vector<std::pair<Settings, const char*>> cases = {
      {{{&O::ttl_ms, 31'000}}, "maxTtl"},
      {{{&O::wait_ms, -2}}, "wait_ms of -2 is not between 0 and"},
      {{{&O::max_hold_ms, INT64_MAX}}, "max_hold_ms"},
      {{{&O::max_hold_ms, 20'000}, {&O::auto_extend, 0}}, "automatic extension"},
      {{{&O::max_holders, (1LL << 32) + 1}}, "max_holders"},
      {{{&O::shared, 2}}, "shared"},
      {{{&O::overlap, 1}}, "overlap is for jobs"},
      {{{&O::overlap, 3}, {&O::once_per_ms, 1'000}}, "overlap of 3"},
      {{{&O::once_at_ms, 1'800'000'000}}, "31 days ago"},
      {{{&O::once_per_ms, 60}}, "at least 2 s"},
      {{{&O::needs_confirmation, 2}}, "needs_confirmation"},
      {{{&O::size, sizeof(O) - 1}}, "HOLDFAST_OPTIONS_INIT"},
      {{{&O::size, 0}}, "HOLDFAST_OPTIONS_INIT"}};
  for (const auto& [settings, text] : cases) {
    EXPECT_THAT(Acquire({"a"}, settings), Says(HOLDFAST_INVALID_ARGUMENT, text));
  }
  EXPECT_THAT(Acquire({}, {{&O::once_per_ms, 5'000}}), Is(HOLDFAST_INVALID_ARGUMENT));
  holdfast_client* none = nullptr;
  EXPECT_THAT(Result(holdfast_open("nodez: [redis://a]", &none)),
              Says(HOLDFAST_INVALID_ARGUMENT, "nodez"));
  EXPECT_THAT(Result(holdfast_open_file("absent.yaml", &none)), Says(HOLDFAST_OTHER, "absent"));
}

TEST_F(CInterfaceTest, OptionsOfALaterHeaderWorkUnlessTheyAreSet) {
  struct {
    O options = HOLDFAST_OPTIONS_INIT;
    int64_t later = HOLDFAST_DEFAULT;
  } longer;
  longer.options.size = sizeof longer;
  const char* name = "a";
  const auto acquire = [&] {
    return Result(holdfast_acquire(client_, &name, nullptr, 1, &longer.options, &lock_));
  };
  EXPECT_THAT(acquire(), Is(HOLDFAST_OK));
  longer.later = 0;
  EXPECT_THAT(acquire(), Says(HOLDFAST_INVALID_ARGUMENT, "later version"));
}

TEST_F(CInterfaceTest, SmallerOptionsAskForARebuild) {
  O options = HOLDFAST_OPTIONS_INIT;
  options.size = offsetof(O, detach_on_failure);
  const char* name = "a";
  EXPECT_THAT(Result(holdfast_acquire(client_, &name, nullptr, 1, &options, &lock_)),
              Says(HOLDFAST_INVALID_ARGUMENT, "must be rebuilt"));
}

TEST_F(CInterfaceTest, UnknownIsOnlyForJobs) {
  EXPECT_THAT(Acquire({"a"}, {{&O::unknown, HOLDFAST_UNKNOWN_RUN}}),
              Says(HOLDFAST_INVALID_ARGUMENT, "unknown is for jobs"));
}

TEST_F(CInterfaceTest, ForkedChildLeavesTheParentsLocksAndEvents) {
  Start("a", 1);
  ASSERT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_OK));
  const holdfast_lock held = lock_;
  Start("b", 2);
  ASSERT_TRUE(HasEvent(kPatience.count()));
  const pid_t child = fork();
  if (child == 0) {
    holdfast_event event;
    const bool refused = holdfast_valid_ms(client_, held) == 0 &&
                         Release(held).code == HOLDFAST_OTHER &&
                         Result(holdfast_queue_next(queue_, 0, &event)).code == HOLDFAST_OTHER;
    holdfast_free(client_);
    holdfast_queue_free(queue_);
    _exit(refused ? 0 : 1);
  }
  int status = -1;
  waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 2), Is(HOLDFAST_OK));
  EXPECT_THAT(Release(held), Is(HOLDFAST_OK));
}

TEST_F(CInterfaceTest, WithstandsStress) {
  const char* const seed = std::getenv("HOLDFAST_TEST_SEED");
  const char* const rounds = std::getenv("HOLDFAST_TEST_LONG") ? "40000" : "2000";
  Process stress({HOLDFAST_C_STRESS, ConfigOf(nodes_), rounds, seed ? seed : "1"});
  const Finished end = stress.Wait(30 * kPatience);
  EXPECT_EQ(end.exit_status, 0) << end;
}

std::set<std::string> Matches(const std::string& text, const std::regex& pattern) {
  return {std::sregex_token_iterator(text.begin(), text.end(), pattern, 1), {}};
}

TEST(CLibraryTest, ExportsExactlyTheFunctionsOfItsHeader) {
  std::string header;
  std::getline(std::ifstream(HOLDFAST_C_HEADER), header, '\0');
  Process nm({"nm", "--dynamic", "--defined-only", HOLDFAST_C_LIBRARY});
  // "A" is the name of the symbols' version.
  EXPECT_EQ(Matches(nm.Wait().out, std::regex(R"( [^A] ([^@\n]+))")),
            Matches(header, std::regex(R"((holdfast_\w+)\()")));
}

}  // namespace
}  // namespace holdfast::testing::c_test
