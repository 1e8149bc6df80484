

#include <asio/execution_context.hpp>

#include "net/poll_set_harness.h"

namespace holdfast::net::poll_set_test {
namespace {

TEST_F(PollSetTest, AllAreReadBeforeWhatCameOfItGoesOut) {
  const auto a = Join("a");
  const auto b = Join("b");
  a->on_read = [&] {
    set_->ScheduleFlush(b);
    set_->ScheduleFlush(a);
  };
  b->on_read = [&] { set_->ScheduleFlush(b); };
  b->on_flush = [&] {
    a->Leave();
    b->Leave();
  };
  a->Say("1");
  b->Say("2");
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a reads 1", "b reads 2", "b flushes", "a flushes", "b flushes"));
}

TEST_F(PollSetTest, OutsideATurnTheHandlersThatAreReadyRunBeforeTheFlush) {
  const auto a = std::make_shared<Member>(*set_, log_, "a");
  asio::post(io_, [&] { set_->ScheduleFlush(a); });
  asio::post(io_, [&] { log_.push_back("another handler"); });
  RunOut();
  EXPECT_THAT(log_, ElementsAre("another handler", "a flushes"));
}

TEST_F(PollSetTest, WhatAFlushSchedulesGoesOutAsWell) {
  const auto a = Join("a");
  const auto b = Join("b");
  a->on_read = [&] { set_->ScheduleFlush(a); };
  a->on_flush = [&] { set_->ScheduleFlush(b); };
  b->on_flush = [&] {
    a->Leave();
    b->Leave();
  };
  a->Say("1");
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a reads 1", "a flushes", "b flushes"));
}

TEST_F(PollSetTest, WhatIsNotReadIsSaidAgain) {
  const auto a = Join("a");
  a->on_read = [&] {
    if (log_.size() == 2) a->Leave();
  };
  a->Say(std::string(100, 'x'));
  RunOut();
  EXPECT_THAT(log_,
              ElementsAre("a reads " + std::string(64, 'x'), "a reads " + std::string(36, 'x')));
}

TEST_F(PollSetTest, RoomIsToldOnce) {
  const auto a = Join("a");
  a->Fill();
  set_->AwaitRoom(a->socket());
  a->on_room = [&] { a->Say("end"); };
  a->on_read = [&] { a->Leave(); };
  asio::post(io_, [&] { a->Drain(); });
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a has room", "a reads end"));
}

TEST_F(PollSetTest, RoomIsToldToTheLastOfSeveralWhoWaitForIt) {
  const auto a = Join("a");
  const auto b = Join("b");
  for (const auto& member : {a, b}) {
    member->Fill();
    set_->AwaitRoom(member->socket());
  }
  a->on_room = [&] {
    a->Leave();
    b->Drain();
  };
  b->on_room = [&] { b->Leave(); };
  a->Drain();
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a has room", "b has room"));
}

TEST_F(PollSetTest, WhatIsNotAwaitedIsReadAlongWithTheRest) {
  const auto a = Join("a");
  const auto b = Join("b");
  set_->SetAwaited(a->socket(), false);
  b->on_read = [&] { b->Leave(); };
  a->on_read = [&] { a->Leave(); };
  a->Say("1");
  b->Say("2");
  RunOut();
  EXPECT_THAT(log_, ElementsAre("b reads 2", "a reads 1")) << "who was first woke nobody";
}

TEST_F(PollSetTest, WhatIsNotAwaitedIsReadSoonAllTheSame) {
  const auto a = Join("a");
  set_->SetAwaited(a->socket(), false);
  a->on_read = [&] {
    if (log_.back() == "a reads 2") return a->Leave();
    if (log_.size() == 3) a->Say("2");
  };
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a reads ", "a reads ", "a reads ", "a reads 2"));
}

TEST_F(PollSetTest, WhoAwaitsNothingElseIsStillToldOfRoom) {
  const auto a = Join("a");
  a->Fill();
  set_->AwaitRoom(a->socket());
  set_->SetAwaited(a->socket(), false);
  a->on_room = [&] { a->Leave(); };
  a->Drain();
  RunOut();
  EXPECT_EQ(log_.back(), "a has room");
}

TEST_F(PollSetTest, LoopIsAtRestOnceAllAreAwaitedAgain) {
  const auto a = Join("a");
  set_->SetAwaited(a->socket(), false);
  a->on_read = [&] { set_->SetAwaited(a->socket(), true); };
  a->Say("1");
  io_.run_for(std::chrono::milliseconds(20));
  EXPECT_LE(io_.run_for(std::chrono::milliseconds(50)), 1U);
  a->on_read = [&] { a->Leave(); };
  a->Say("2");
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a reads 1", "a reads 2"));
}

TEST_F(PollSetTest, WhoHasLeftInTheSameTurnHearsNothing) {
  const auto a = Join("a");
  const auto b = Join("b");
  a->on_read = [&] {
    a->Leave();
    b->Leave();
  };
  b->on_read = a->on_read;
  a->Say("1");
  b->Say("2");
  RunOut();
  EXPECT_EQ(log_.size(), 1U);
}

TEST_F(PollSetTest, WhoComesInATurnIsHeardToo) {
  const auto a = Join("a");
  std::shared_ptr<Member> b;
  a->on_read = [&] {
    a->Leave();
    b = Join("b");
    b->on_read = [&] { b->Leave(); };
    b->Say("2");
  };
  a->Say("1");
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a reads 1", "b reads 2"));
}

TEST_F(PollSetTest, MembersThatAreGoneAreForgotten) {
  auto a = Join("a");
  const auto b = Join("b");
  const int socket = a->socket();
  a->Say("1");
  set_->ScheduleFlush(a);
  b->on_read = [&] {
    set_->Remove(socket);
    b->Leave();
  };
  a = nullptr;
  b->Say("2");
  RunOut();
  EXPECT_THAT(log_, ElementsAre("b reads 2"));
}

// A forked child shares the set's kernel object with its parent.
TEST_F(PollSetTest, ForkedChildTakesNothingOutOfIt) {
  const auto a = Join("a");
  a->on_read = [&] { a->Leave(); };
  const pid_t child = fork();
  if (child == 0) {
    a->Leave();
    _exit(log_.empty() ? 0 : 1);
  }
  int status = -1;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
  a->Say("1");
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a reads 1"));
}

}  // namespace
}  // namespace holdfast::net::poll_set_test
