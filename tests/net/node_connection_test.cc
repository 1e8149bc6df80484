// The connection to an independent node whose server stops being a master.
#include "net/suite.h"

namespace holdfast::testing::node_connection_test {
namespace {

constexpr char kReadOnly[] = "-READONLY You can't write against a read only replica.\r\n";
constexpr char kReplica[] = "it is a replica, and only masters can hold locks";

Answer InfoOf(const std::string& role, char run = '7') {
  const std::string info =
      "run_id:" + std::string(40, run) + "\r\nmaxmemory_policy:noeviction\r\nrole:" + role + "\r\n";
  return {.bytes = "$" + std::to_string(info.size()) + "\r\n" + info + "\r\n"};
}

std::shared_ptr<ListedLocator> NodeAt(std::vector<Place> places) {
  return std::make_shared<ListedLocator>("", std::move(places));
}

TEST(NodeConnection, IsMadeAnewWhereItsServerHasBecomeAReplica) {
  for (const std::string error :
       {"READONLY You can't write against a read only replica.",
        "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
        "LOADING Redis is loading the dataset in memory"}) {
    FakePeer old(AnswerTo("inspect", {.bytes = "-" + error + "\r\n"}));
    FakePeer master;
    Listened node(NodeAt({PlaceAt(old.url()), PlaceAt(master.url())}));
    ASSERT_TRUE(node.AwaitLine("ready"));
    ASSERT_TRUE(node.Send(1));
    ASSERT_TRUE(node.AwaitLine("ready", 2)) << error;
    EXPECT_THAT(node.heard, ElementsAre("ready " + old.peer().address(), "reply 1 " + error,
                                        "down " + error, "ready " + master.peer().address()));
  }
}

TEST(NodeConnection, IsMadeAnewAlsoWhereCallsWereJoined) {
  FakePeer old(AnswerTo("inspect", {.bytes = kReadOnly}));
  Listened node(NodeAt({PlaceAt(old.url())}));
  ASSERT_TRUE(node.AwaitLine("ready"));
  ASSERT_TRUE(node.SendFor({1, 2}));
  EXPECT_TRUE(node.AwaitLine("ready", 2));
}

// The pauses have no jitter here.
TEST(NodeConnection, IsMadeAnewMoreAndMoreRarelyWhereThatDoesNotHelp) {
  FakePeer peer(AnswerTo("inspect", {.bytes = kReadOnly}));
  const auto locator = NodeAt({PlaceAt(peer.url())});
  Listened node(locator);
  node.on_ready = [&] { EXPECT_TRUE(node.Send(1)); };
  ASSERT_TRUE(node.RunUntil([&] { return locator->found_at.size() == 4; }));
  EXPECT_GE(locator->found_at[2] - locator->found_at[1], 100ms);
  EXPECT_GE(locator->found_at[3] - locator->found_at[2], 200ms);
}

TEST(NodeConnection, ReplicaIsNeverReadyButTriedAgain) {
  FakePeer replica(AnswerTo("info", InfoOf("slave")));
  FakePeer master;
  const auto locator =
      NodeAt({PlaceAt(replica.url()), PlaceAt(replica.url()), PlaceAt(master.url())});
  Listened node(locator);
  ASSERT_TRUE(node.AwaitLine("ready"));
  EXPECT_THAT(node.heard,
              ElementsAre(std::string("down ") + kReplica, std::string("down ") + kReplica,
                          "ready " + master.peer().address()));
  EXPECT_GE(locator->found_at[2] - locator->found_at[1], 100ms);
}

// An idle connection gets no error that would reveal the demotion.
TEST(NodeConnection, IdleOneIsAskedWhetherItsServerStillIsAMaster) {
  std::atomic<bool> demoted = false;
  FakePeer old([&](const Received& received) -> std::optional<Answer> {
    if (NameOf(received.argv) != "info" || !demoted) return std::nullopt;
    return InfoOf("slave");
  });
  FakePeer master;
  Listened node(NodeAt({PlaceAt(old.url()), PlaceAt(master.url())}),
                {.policy = {.identity_interval = 20ms}});
  ASSERT_TRUE(node.AwaitLine("ready"));
  const std::size_t asked = old.Commands("info").size();
  ASSERT_TRUE(node.RunUntil([&] { return old.Commands("info").size() > asked + 1; }));
  EXPECT_EQ(node.heard.size(), 1U) << "its answers are not the client's";
  demoted = true;
  ASSERT_TRUE(node.AwaitLine("ready", 2));
  EXPECT_THAT(node.heard[1], HasSubstr("it has become a replica"));
}

constexpr char kNoScript[] = "NOSCRIPT No matching script. Please use EVAL.";

// A proxy may keep the connection while the server behind it is started again. The new server has
// the passes of the old one, if these were saved, but not its last locks.
TEST(NodeConnection, IsMadeAnewWhereAnotherServerAnswers) {
  std::atomic<bool> restarted = false;
  FakePeer proxy([&](const Received& received) -> std::optional<Answer> {
    const std::string name = NameOf(received.argv);
    if (name == "info") return InfoOf("master", restarted ? '8' : '7');
    if (name != "inspect" || !restarted) return std::nullopt;
    return Answer{.bytes = "-" + std::string(kNoScript) + "\r\n"};
  });
  Listened node(NodeAt({PlaceAt(proxy.url())}));
  ASSERT_TRUE(node.AwaitLine("ready"));
  restarted = true;
  node.on_reply = [&] { EXPECT_TRUE(node.Send(2)) << "the script is sent again"; };
  ASSERT_TRUE(node.Send(1));
  ASSERT_TRUE(node.AwaitLine("ready", 2));
  EXPECT_THAT(node.heard,
              ElementsAre("ready " + proxy.peer().address(), "reply 1 " + std::string(kNoScript),
                          "down it is another server than before, or was restarted", "no reply 2",
                          "ready " + proxy.peer().address()));
}

TEST(NodeConnection, LastsWhereTheServerOnlyForgotTheScripts) {
  std::atomic<bool> forgot = false;
  FakePeer server([&](const Received& received) -> std::optional<Answer> {
    if (NameOf(received.argv) == "info") return InfoOf("master");
    if (NameOf(received.argv) != "inspect" || !forgot.exchange(false)) return std::nullopt;
    return Answer{.bytes = "-" + std::string(kNoScript) + "\r\n"};
  });
  Listened node(NodeAt({PlaceAt(server.url())}));
  ASSERT_TRUE(node.AwaitLine("ready"));
  forgot = true;
  ASSERT_TRUE(node.Send(1));
  ASSERT_TRUE(node.AwaitLine("reply 1"));
  ASSERT_TRUE(node.Send(2));
  ASSERT_TRUE(node.AwaitLine("reply 2"));
  EXPECT_EQ(node.CountOf("down"), 0);
}

TEST(NodeConnection, IsTriedSoonerWhileSomebodyWaits) {
  const Fd bound = BindLoopback(0);  // Nobody listens, and nobody else gets the port.
  const auto locator = NodeAt({PlaceAt("redis://127.0.0.1:" + std::to_string(PortOf(bound)))});
  Listened node(locator);
  ASSERT_TRUE(node.AwaitLine("down", 5));  // The next pause is 800 ms.
  node.connection->ShortenBackoff(net::Now() + 10s);
  const core::TimePoint hurried = net::Now();
  ASSERT_TRUE(node.AwaitLine("down", 8));
  EXPECT_LT(net::Now() - hurried, 700ms);
}

}  // namespace
}  // namespace holdfast::testing::node_connection_test
