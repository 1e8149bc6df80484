// The connection of a cluster's seat follows it from server to server.
#include "net/suite.h"

namespace holdfast::testing::seat_connection_test {
namespace {

constexpr char kMoved[] = "-MOVED 3999 127.0.0.1:7001\r\n";
constexpr char kFree[] = "*2\r\n$4\r\nFREE\r\n:1\r\n";

std::shared_ptr<ListedLocator> SeatAt(std::vector<Place> places) {
  return std::make_shared<ListedLocator>(kSeatTag, std::move(places));
}

// Answers inspections from the list, in order. Later inspections get the node's own answer.
Override AnswerInspections(std::vector<std::string> answers) {
  return [answers = std::move(answers),
          next = std::size_t{0}](const Received& received) mutable -> std::optional<Answer> {
    if (NameOf(received.argv) != "inspect" || next == answers.size()) return std::nullopt;
    return Answer{.bytes = answers[next++]};
  };
}

TEST(SeatConnection, RedirectionIsAnsweredThenLeadsToTheNextServer) {
  // The first two replies in one read; the third command gets none.
  FakePeer old(AnswerInspections({"", std::string(kMoved) + kFree, ""}));
  FakePeer next;
  const auto locator = SeatAt({PlaceAt(old.url()), PlaceAt(next.url())});
  Listened seat(locator);
  seat.on_ready = [&] {
    if (seat.CountOf("ready") == 1) {
      for (const core::Tag tag : {1, 2, 3}) EXPECT_TRUE(seat.Send(tag));
    }
  };
  seat.on_reply = [&] { EXPECT_FALSE(seat.Send(4, true)); };
  ASSERT_TRUE(seat.AwaitLine("ready", 2));
  const std::string down = "down " + old.peer().address() + ": MOVED 3999 127.0.0.1:7001";
  EXPECT_THAT(seat.heard,
              ElementsAre("ready " + old.peer().address(), "reply 1 MOVED 3999 127.0.0.1:7001",
                          "reply 2 FREE", down, "no reply 3", "ready " + next.peer().address()));
  EXPECT_EQ(locator->found_at.size(), 2U);
}

TEST(SeatConnection, EachErrorThatLeadsElsewhereEndsTheConnection) {
  for (const std::string error :
       {"CLUSTERDOWN The cluster is down", "READONLY You can't write against a read only replica.",
        "LOADING Redis is loading the dataset in memory", "MASTERDOWN Link with MASTER is down",
        "MOVED nowhere"}) {
    FakePeer peer(AnswerInspections({"-" + error + "\r\n"}));
    Listened seat(SeatAt({PlaceAt(peer.url())}));
    ASSERT_TRUE(seat.AwaitLine("ready"));
    ASSERT_TRUE(seat.Send(1));
    ASSERT_TRUE(seat.AwaitLine("ready", 2)) << error;
    EXPECT_EQ(seat.heard[1], "reply 1 " + error);
    EXPECT_EQ(seat.heard[2], "down " + peer.peer().address() + ": " + error);
  }
}

TEST(SeatConnection, SlotThatIsOnItsWayIsStillThere) {
  FakePeer peer(AnswerInspections({"-ASK 3999 127.0.0.1:7001\r\n",
                                   "-TRYAGAIN Multiple keys request during rehashing of slot\r\n",
                                   "-NOSCRIPT No matching script.\r\n", kFree}));
  Listened seat(SeatAt({PlaceAt(peer.url())}));
  ASSERT_TRUE(seat.AwaitLine("ready"));
  for (const core::Tag tag : {1, 2, 3, 4}) ASSERT_TRUE(seat.Send(tag));
  ASSERT_TRUE(seat.AwaitLine("reply 4 FREE"));
  EXPECT_EQ(seat.CountOf("down"), 0);
}

// Only the first retry is immediate. The pauses have no jitter here.
TEST(SeatConnection, ServersThatSendOnAndOnAreAskedMoreAndMoreRarely) {
  FakePeer peer(AnswerTo("inspect", {.bytes = kMoved}));
  const auto locator = SeatAt({PlaceAt(peer.url())});
  Listened seat(locator);
  seat.on_ready = [&] { EXPECT_TRUE(seat.Send(1)); };
  ASSERT_TRUE(seat.RunUntil([&] { return locator->found_at.size() == 4; }));
  EXPECT_GE(locator->found_at[2] - locator->found_at[1], 100ms);
  EXPECT_GE(locator->found_at[3] - locator->found_at[2], 200ms);
}

TEST(SeatConnection, ReplicaIsNeverReady) {
  const std::string info = "run_id:" + std::string(40, '7') + "\r\nrole:slave\r\n";
  FakePeer replica(
      AnswerTo("info", {.bytes = "$" + std::to_string(info.size()) + "\r\n" + info + "\r\n"}));
  FakePeer master;
  Listened seat(SeatAt({PlaceAt(replica.url()), PlaceAt(master.url())}));
  ASSERT_TRUE(seat.AwaitLine("ready"));
  EXPECT_THAT(seat.heard, ElementsAre("down " + replica.peer().address() + ": it is a replica",
                                      "ready " + master.peer().address()));
}

TEST(SeatConnection, ProblemOfTheConnectionNamesTheServer) {
  const Fd bound = BindLoopback(0);  // Nobody listens, and nobody else gets the port.
  const std::string address = "127.0.0.1:" + std::to_string(PortOf(bound));
  Listened seat(SeatAt({PlaceAt("redis://" + address)}));
  ASSERT_TRUE(seat.AwaitLine("down"));
  EXPECT_THAT(seat.heard[0], StartsWith("down " + address + ": "));
  EXPECT_THAT(seat.heard[0], HasSubstr("refused"));
}

TEST(SeatConnection, ProblemOfTheLocatorIsToldAndTheLocatorAskedAgain) {
  FakePeer peer;
  const auto locator =
      SeatAt({absl::UnavailableError("nobody owns its slot"), PlaceAt(peer.url())});
  Listened seat(locator);
  ASSERT_TRUE(seat.AwaitLine("ready"));
  EXPECT_EQ(seat.heard[0], "down nobody owns its slot");
  EXPECT_GE(locator->found_at[1] - locator->found_at[0], 50ms);
}

// Answers when it is told to.
class LateLocator final : public core::Locator {
 public:
  void Locate(core::TimePoint, Located done) override { answer = std::move(done); }
  Located answer;
};

TEST(SeatConnection, AnswerOfTheLocatorBehindTheEndIsIgnored) {
  FakePeer peer;
  const auto locator = std::make_shared<LateLocator>();
  Listened seat(locator, "");
  seat.connection->Close({Vote::kDown, "the client was closed"});
  EXPECT_THAT(seat.heard, ElementsAre("down the client was closed"));
  locator->answer(PlaceAt(peer.url()));
  seat.io.poll();
  EXPECT_EQ(peer.peer().connections(), 0);
  EXPECT_EQ(seat.heard.size(), 1U);
}

TEST(SeatConnection, IndependentNodeTakesARedirectionForAnyError) {
  FakePeer peer(AnswerInspections({kMoved, kFree}));
  Listened node(std::make_shared<core::FixedLocator>(*ParseUrl(peer.url())), "");
  ASSERT_TRUE(node.AwaitLine("ready"));
  ASSERT_TRUE(node.Send(1));
  ASSERT_TRUE(node.AwaitLine("reply 1 MOVED"));
  ASSERT_TRUE(node.Send(2));
  ASSERT_TRUE(node.AwaitLine("reply 2 FREE"));
  EXPECT_EQ(node.CountOf("down"), 0);
}

}  // namespace
}  // namespace holdfast::testing::seat_connection_test
