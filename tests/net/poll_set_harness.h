// Ends of connections in a poll set, and a log of what they hear; the test has the other ends.
#ifndef HOLDFAST_TESTS_NET_POLL_SET_HARNESS_H_
#define HOLDFAST_TESTS_NET_POLL_SET_HARNESS_H_

#include "net/suite.h"

namespace holdfast::net {

// A wait that takes longer fails the test.
inline constexpr std::chrono::seconds kDeadline{10};

using Log = std::vector<std::string>;

// One end of a connection, in the set; the test has the other.
class Member final : public PollSet::Member, public std::enable_shared_from_this<Member> {
 public:
  Member(PollSet& set, Log& log, std::string name) : set_(set), log_(log), name_(std::move(name)) {
    std::array<int, 2> ends = {-1, -1};
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()), 0);
    ours_.Reset(ends[0]);
    theirs_.Reset(ends[1]);
  }

  void Join() { EXPECT_FALSE(set_.Add(ours_.get(), shared_from_this())); }

  void Leave() {
    set_.Remove(ours_.get());
    ours_.Reset();
  }

  void Say(const std::string& text) const {
    EXPECT_EQ(write(theirs_.get(), text.data(), text.size()), static_cast<ssize_t>(text.size()));
  }

  // Writes until there is no more room; and reads that much from the other end.
  void Fill() const {
    const std::string piece(4096, 'x');
    while (write(ours_.get(), piece.data(), piece.size()) > 0) {
    }
  }
  void Drain() const {
    std::array<char, 4096> piece;
    while (read(theirs_.get(), piece.data(), piece.size()) > 0) {
    }
  }

  bool Read(bool sleeps) override {
    if (sleeps) log_.push_back(name_ + " may sleep");
    std::array<char, 64> bytes;
    const ssize_t size = read(ours_.get(), bytes.data(), bytes.size());
    log_.push_back(name_ + " reads " + std::string(bytes.data(), size > 0 ? size : 0));
    if (on_read) on_read();
    return size >= 0;
  }
  void OnWritable() override {
    log_.push_back(name_ + " has room");
    if (on_room) on_room();
  }
  void Flush() override {
    log_.push_back(name_ + " flushes");
    if (on_flush) on_flush();
  }
  core::TimePoint OldestRequest() const override { return oldest_request(); }
  core::nanoseconds ShortestRoundTrip() const override { return round_trip; }

  int socket() const { return ours_.get(); }

  std::function<void()> on_read, on_room, on_flush;
  std::function<core::TimePoint()> oldest_request = [] { return core::kNever; };
  core::nanoseconds round_trip = std::chrono::microseconds(50);

 private:
  PollSet& set_;
  Log& log_;
  const std::string name_;
  UniqueFd ours_;
  UniqueFd theirs_;
};

class PollSetTest : public ::testing::Test {
 protected:
  std::shared_ptr<Member> Join(const std::string& name) {
    auto member = std::make_shared<Member>(*set_, log_, name);
    member->Join();
    return member;
  }

  // Runs the loop until nothing is left to wait for.
  void RunOut() {
    io_.restart();
    io_.run_for(kDeadline);
    EXPECT_TRUE(io_.stopped()) << "the loop has something left to wait for";
  }

  Log log_;
  asio::io_context io_{1};
  std::shared_ptr<PollSet> set_ = std::make_shared<PollSet>(io_.get_executor());
};

}  // namespace holdfast::net

#endif  // HOLDFAST_TESTS_NET_POLL_SET_HARNESS_H_
