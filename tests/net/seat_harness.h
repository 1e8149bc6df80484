// One connection on a loop that the test itself runs, and what its listener hears.
#ifndef HOLDFAST_TESTS_NET_SEAT_HARNESS_H_
#define HOLDFAST_TESTS_NET_SEAT_HARNESS_H_

#include <asio/io_context.hpp>

#include "lock/group.h"
#include "net/clock.h"
#include "redis/core/locator.h"
#include "redis/core/script_call.h"
#include "scripts/scripts.h"
#include "support/eventually.h"

namespace holdfast::testing {

// Runs `io` in this thread until the condition holds; false when it did not in time.
inline bool RunUntil(asio::io_context& io, const std::function<bool()>& condition) {
  const core::TimePoint deadline = net::Now() + kPatience;
  while (!condition()) {
    if (net::Now() > deadline) return false;
    io.restart();
    io.run_one_for(std::chrono::milliseconds(5));
  }
  return true;
}

using Place = absl::StatusOr<Endpoint>;

// Goes through the places that it was given, and stays at the last one.
class ListedLocator final : public core::Locator {
 public:
  ListedLocator(std::string its_tag, std::vector<Place> places)
      : tag(std::move(its_tag)), places_(std::move(places)) {}

  void Locate(core::TimePoint, Located done) override {
    found_at.push_back(net::Now());
    done(places_[std::min(found_at.size(), places_.size()) - 1]);
  }

  const std::string tag;  // Of the seat; empty for other nodes.
  std::vector<core::TimePoint> found_at;

 private:
  const std::vector<Place> places_;
};

inline Place PlaceAt(const std::string& url) { return *ParseUrl(url); }

inline constexpr char kSeatTag[] = "{fjl}";
inline constexpr char kGuardKey[] = "{fjl}holdfast:guard";

// Hears of one connection, as lines: "ready 127.0.0.1:7000", "down it is a replica", "reply 1 OK",
// "no reply 2".
class Listened final : public core::NodeConnection::Listener {
 public:
  Listened(const std::shared_ptr<ListedLocator>& locator, detail::ConnectionOptions options = {})
      : Listened(locator, locator->tag, std::move(options)) {}
  Listened(std::shared_ptr<core::Locator> locator, const std::string& tag,
           detail::ConnectionOptions options = {})
      : connection(detail::MakeConnection(io.get_executor(), 0, std::move(locator), tag,
                                          std::move(options), *this)) {
    connection->Start();
  }
  ~Listened() {
    connection->Close({Vote::kDown, "the client was closed"});
    io.restart();
    io.poll();
  }

  void OnReady(int, const core::HandshakeResult& greeting) override {
    heard.push_back("ready " + greeting.server);
    if (on_ready) on_ready();
  }
  void OnDown(int, core::NodeProblem problem) override {
    heard.push_back("down " + problem.reason);
  }
  void OnReply(int, core::Tag tag, core::ReplyView reply) override {
    const std::string text(reply.size() > 0 ? reply.at(0).text() : reply.text());
    heard.push_back("reply " + std::to_string(tag) + " " + text);
    if (on_reply) on_reply();
  }
  void OnNoReply(int, core::Tag tag) override {
    heard.push_back("no reply " + std::to_string(tag));
  }
  std::uint64_t Random() override { return 0; }

  bool Send(core::Tag tag, bool urgent = false) const { return SendFor({tag}, urgent); }
  // One call for several, as joined ones are.
  bool SendFor(std::initializer_list<core::Tag> tags, bool urgent = false) const {
    core::ScriptCall call(core::kInspectScript, false);
    call.Key("{fjl}lock:a");
    return connection->Send(std::span(tags.begin(), tags.size()), call, urgent, net::Now());
  }

  bool RunUntil(const std::function<bool()>& condition) { return testing::RunUntil(io, condition); }
  int CountOf(const std::string& start) const {
    int count = 0;
    for (const std::string& line : heard) count += line.starts_with(start) ? 1 : 0;
    return count;
  }
  bool AwaitLine(const std::string& start, int times = 1) {
    return RunUntil([&] { return CountOf(start) >= times; });
  }

  asio::io_context io;
  std::vector<std::string> heard;
  std::function<void()> on_ready;
  std::function<void()> on_reply;
  std::shared_ptr<core::NodeConnection> connection;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_NET_SEAT_HARNESS_H_
