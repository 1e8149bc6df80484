// A poll set on a strand, as a client has it: handlers, calls and operations among its turns.
#include <asio/any_io_executor.hpp>
#include <asio/dispatch.hpp>
#include <asio/strand.hpp>

#include "holdfast/detail/queued.h"
#include "net/poll_set_harness.h"

namespace holdfast::net::poll_set_strand_test {
namespace {

// As a client's handlers do it: on the loop, and from there on the strand.
class PollSetOnAStrandTest : public PollSetTest {
 protected:
  PollSetOnAStrandTest() { set_ = std::make_shared<PollSet>(strand_); }

  void PostHandler(const std::string& name, const std::shared_ptr<Member>& writer,
                   std::function<void()> then = nullptr) {
    asio::post(io_, [=, this] {
      asio::dispatch(strand_, [=, this] {
        log_.push_back(name);
        set_->ScheduleFlush(writer);
        if (then) then();
      });
    });
  }

  const asio::any_io_executor strand_ = MakeStrand(io_.get_executor());
};

TEST_F(PollSetOnAStrandTest, HandlersThatAreReadyWriteTogether) {
  const auto a = std::make_shared<Member>(*set_, log_, "a");
  PostHandler("1", a);
  PostHandler("2", a);
  RunOut();
  EXPECT_THAT(log_, ElementsAre("1", "2", "a flushes", "a flushes"));
}

TEST_F(PollSetOnAStrandTest, HandlersThatATurnPostedWriteTogetherBeforeMoreIsRead) {
  const auto a = Join("a");
  const auto b = Join("b");
  a->on_read = [&] {
    set_->AwaitHandlers();
    set_->ScheduleFlush(b);
    PostHandler("1", a, [&] { b->Say("more"); });
    PostHandler("2", a);
  };
  b->on_read = [&] {
    a->Leave();
    b->Leave();
  };
  a->Say("begin");
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a reads begin", "b flushes", "1", "2", "a flushes", "a flushes",
                                "b reads more"));
}

TEST_F(PollSetOnAStrandTest, StartAndFlushWritesBeforeTheReadyHandlers) {
  const auto a = std::make_shared<Member>(*set_, log_, "a");
  asio::post(io_, [&] {
    PollSet::StartAndFlush([&] {
      set_->Call([&] {
        EXPECT_TRUE(IsOnStrand(strand_));
        set_->ScheduleFlush(a);
      });
      set_->Call([&] { log_.push_back("second call"); });
      log_.push_back("started");
    });
    set_->Call([&] { log_.push_back("later call"); });
  });
  asio::post(io_, [&] { log_.push_back("another handler"); });
  RunOut();
  EXPECT_THAT(log_,
              ElementsAre("started", "second call", "a flushes", "another handler", "later call"));
}

TEST_F(PollSetOnAStrandTest, StartAndFlushJoinsATurnThatIsPostedAlready) {
  asio::post(io_, [&] {
    set_->Call([&] { log_.push_back("first"); });
    PollSet::StartAndFlush([&] { set_->Call([&] { log_.push_back("second"); }); });
    log_.push_back("returned");
  });
  RunOut();
  EXPECT_THAT(log_, ElementsAre("returned", "first", "second"));
}

TEST_F(PollSetOnAStrandTest, StartAndFlushOvertakesNoHandlerOfTheStrand) {
  asio::post(io_, [&] {
    PollSet::StartAndFlush([&] {
      asio::post(strand_, [&] { log_.push_back("handler"); });
      set_->Call([&] { log_.push_back("call"); });
    });
  });
  RunOut();
  EXPECT_THAT(log_, ElementsAre("handler", "call"));
}

TEST_F(PollSetOnAStrandTest, StartAndFlushPostsTheTurnOfASecondSet) {
  const auto second_set = std::make_shared<PollSet>(MakeStrand(io_.get_executor()));
  asio::post(io_, [&] {
    PollSet::StartAndFlush([&] {
      set_->Call([&] { log_.push_back("first set"); });
      second_set->Call([&] { log_.push_back("second set"); });
    });
    log_.push_back("returned");
  });
  RunOut();
  EXPECT_THAT(log_, ElementsAre("first set", "returned", "second set"));
}

TEST_F(PollSetOnAStrandTest, CallsRunInTheirOrderOnceTheReadyHandlersHaveRun) {
  const auto a = std::make_shared<Member>(*set_, log_, "a");
  asio::post(io_, [&] {
    set_->Call([&] {
      log_.push_back("first");
      EXPECT_TRUE(IsOnStrand(strand_));
      set_->ScheduleFlush(a);
    });
    log_.push_back("not inside the call");
    set_->Call([&] { log_.push_back("second"); });
  });
  asio::post(io_, [&] { log_.push_back("another handler"); });
  RunOut();
  EXPECT_THAT(
      log_, ElementsAre("not inside the call", "another handler", "first", "second", "a flushes"));
}

TEST_F(PollSetOnAStrandTest, WhatACallAsksForRunsBehindIt) {
  set_->Call([&] {
    set_->Call([&] { log_.push_back("inner"); });
    log_.push_back("outer");
  });
  RunOut();
  EXPECT_THAT(log_, ElementsAre("outer", "inner"));
}

TEST_F(PollSetOnAStrandTest, CallsOfManyThreadsAllRunOneAtATime) {
  constexpr int kThreads = 4;
  constexpr int kCalls = 5'000;
  std::vector<int> next(kThreads);  // The next expected call of each thread.
  int out_of_order = 0;
  std::vector<std::thread> threads;
  for (int thread = 0; thread < kThreads; ++thread) {
    threads.emplace_back([&, thread] {
      for (int i = 0; i < kCalls; ++i) {
        set_->Call([&, thread, i] { out_of_order += next[thread]++ == i ? 0 : 1; });
      }
    });
  }
  std::thread other([&] { io_.run_for(std::chrono::milliseconds(1)); });
  for (std::thread& thread : threads) thread.join();
  other.join();
  RunOut();
  EXPECT_THAT(next, ::testing::Each(kCalls));
  EXPECT_EQ(out_of_order, 0);
}

// Like handlers that never run, unrun calls destroy their captures, even captures whose destructors
// make further calls.
TEST(PollSetCallTest, GoesUnrunWithTheContext) {
  struct Held {
    explicit Held(std::shared_ptr<PollSet> poll_set) : set(std::move(poll_set)) {}
    Held(const Held&) = delete;
    Held& operator=(const Held&) = delete;
    ~Held() {
      set->Call([copy = set] { ADD_FAILURE() << "nobody runs the loop"; });
    }
    std::shared_ptr<PollSet> set;
  };
  std::weak_ptr<PollSet> left;
  {
    asio::io_context io;
    const auto set = std::make_shared<PollSet>(MakeStrand(io.get_executor()));
    left = set;
    set->Call([held = std::make_shared<Held>(set)] { ADD_FAILURE() << "nobody runs the loop"; });
  }
  EXPECT_TRUE(left.expired());
}

// Returns whether a poll set is freed if it gets a call while its context is being destroyed.
// Objects destroyed after the pending flush can make such calls.
bool IsLetGo(const std::function<asio::any_io_executor(asio::io_context&)>& executor_of) {
  std::weak_ptr<PollSet> left;
  {
    asio::io_context io;
    const auto set = std::make_shared<PollSet>(MakeStrand(executor_of(io)));
    left = set;
    set->Call([] {});
    const std::shared_ptr<void> last(nullptr, [set](void*) { set->Call([set] {}); });
    asio::post(io, [last] {});
  }
  return left.expired();
}

TEST(PollSetCallTest, IsLetGoAlsoIfItIsAskedForWhileTheContextGoes) {
  EXPECT_TRUE(IsLetGo([](asio::io_context& io) { return io.get_executor(); }));
  EXPECT_TRUE(IsLetGo([](asio::io_context& io) { return asio::make_strand(io); })) << "of the user";
}

TEST_F(PollSetOnAStrandTest, GoesOnAfterAnException) {
  const auto a = Join("a");
  a->on_read = [&] {
    if (log_.size() > 1) return a->Leave();
    set_->Call([] { throw std::bad_alloc(); });
    set_->Call([&] { a->Say("2"); });
  };
  a->Say("1");
  EXPECT_THROW(io_.run_for(kDeadline), std::bad_alloc);
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a reads 1", "a reads 2"));
}

TEST_F(PollSetOnAStrandTest, WhatAnExceptionLeftRunsBeforeWhatWasAskedForSince) {
  set_->Call([] { throw std::bad_alloc(); });
  set_->Call([&] { log_.push_back("left"); });
  EXPECT_THROW(io_.run_for(kDeadline), std::bad_alloc);
  set_->Call([&] { log_.push_back("since"); });
  RunOut();
  EXPECT_THAT(log_, ElementsAre("left", "since"));
}

TEST_F(PollSetOnAStrandTest, WhatRunsTogetherHasOneTimeUnlessOthersRanInBetween) {
  core::TimePoint first, second, third;
  const core::TimePoint before = Now();
  set_->Call([&] { first = set_->now(); });
  set_->Call([&] {
    second = set_->now();
    set_->ForgetCachedTime();
    third = set_->now();
  });
  RunOut();
  EXPECT_GE(first, before);
  EXPECT_EQ(second, first);
  EXPECT_GT(third, second);
  EXPECT_GT(set_->now(), third) << "outside there is none that could be old";
}

TEST_F(PollSetOnAStrandTest, GoesOnReadingWhereTheHandlersWroteNothing) {
  const auto a = Join("a");
  a->on_read = [&] {
    if (log_.size() == 2) return a->Leave();
    set_->AwaitHandlers();
    asio::post(io_, [&] { a->Say("2"); });
  };
  a->Say("1");
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a reads 1", "a reads 2"));
}

// A handler of the user's, on its way.
class Operation final : public detail::Queued {
 public:
  Operation(const asio::any_io_executor& executor, std::function<void()> run)
      : Queued(executor), run_(std::move(run)) {}
  void Run() override {
    const auto run = std::move(run_);
    delete this;
    run();
  }

 private:
  std::function<void()> run_;
};

TEST_F(PollSetOnAStrandTest, FirstOperationThatATurnCompletesRunsAtOnceAndOffTheStrand) {
  const auto a = Join("a");
  const auto start = [&](const std::string& name) {
    return std::make_unique<Operation>(io_.get_executor(), [&, name] {
      log_.push_back(name + (IsOnStrand(strand_) ? " on the strand" : ""));
    });
  };
  auto first = start("first");
  auto second = start("second");
  a->on_read = [&] {
    asio::post(io_, [&] { log_.push_back("posted before"); });
    detail::Post(std::move(first));
    detail::Post(std::move(second));
    set_->ScheduleFlush(a);
    a->Leave();
  };
  a->Say("1");
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a reads 1", "a flushes", "first", "posted before", "second"));
}

// Otherwise a client with one lock in flight would wait for a socket poll in each round trip.
TEST_F(PollSetOnAStrandTest, WhatALoneOperationAsksForGoesOutAtOnce) {
  const auto a = Join("a");
  auto operation = std::make_unique<Operation>(io_.get_executor(), [&] {
    asio::post(io_, [&] { log_.push_back("another handler"); });
    set_->Call([&] { log_.push_back(IsOnStrand(strand_) ? "call" : "call off the strand"); });
  });
  a->on_read = [&] {
    detail::Post(std::move(operation));
    a->Leave();
  };
  a->Say("1");
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a reads 1", "call", "another handler"));
}

TEST_F(PollSetOnAStrandTest, NothingGoesOutOnceTheLoopWasStopped) {
  const auto a = Join("a");
  auto operation = std::make_unique<Operation>(io_.get_executor(), [&] {
    set_->Call([&] { log_.push_back("call"); });
    io_.stop();
  });
  a->on_read = [&] {
    detail::Post(std::move(operation));
    a->Leave();
  };
  a->Say("1");
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a reads 1"));
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a reads 1", "call"));
}

TEST_F(PollSetOnAStrandTest, WhatSeveralOperationsAskForGoesOutTogether) {
  const auto a = Join("a");
  const auto start = [&](const std::string& name) {
    return std::make_unique<Operation>(io_.get_executor(), [&, name] {
      log_.push_back(name);
      set_->Call([&, name] { log_.push_back("call of the " + name); });
    });
  };
  a->on_read = [&] {
    for (const char* name : {"first", "second"}) {
      detail::Post(start(name));
    }
    a->Leave();
  };
  a->Say("1");
  RunOut();
  EXPECT_THAT(
      log_, ElementsAre("a reads 1", "first", "second", "call of the first", "call of the second"));
}

// The callback that starts the operation may block until the operation ends.
TEST_F(PollSetTest, OperationThatWasStartedInTheTurnIsNotLeftToItsThread) {
  asio::io_context io{2};  // With one, Asio would keep what is posted to the thread.
  set_ = std::make_shared<PollSet>(MakeStrand(io.get_executor()));
  const auto a = Join("a");
  std::atomic<bool> answered = false;
  a->on_read = [&] {
    detail::Post(std::make_unique<Operation>(io.get_executor(), [&] { answered = true; }));
    std::thread another([&] { io.run_one_for(kDeadline); });
    another.join();
    EXPECT_TRUE(answered);
    a->Leave();
  };
  a->Say("1");
  io.run_for(kDeadline);
  EXPECT_TRUE(answered);
  set_ = nullptr;  // The set must go before its loop.
}

TEST_F(PollSetOnAStrandTest, OperationForAnotherExecutorIsPostedThere) {
  asio::io_context other;
  const auto a = Join("a");
  auto operation =
      std::make_unique<Operation>(other.get_executor(), [&] { log_.push_back("there"); });
  a->on_read = [&] {
    detail::Post(std::move(operation));
    a->Leave();
  };
  a->Say("1");
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a reads 1"));
  other.run_for(kDeadline);
  EXPECT_THAT(log_, ElementsAre("a reads 1", "there"));
}

}  // namespace
}  // namespace holdfast::net::poll_set_strand_test
