// Finding the masters of a cluster's seats, among nodes that say what a test lets them.
#include "lock/cluster_seats.h"

#include "net/suite.h"
#include "support/redis_cluster.h"

namespace holdfast::testing::cluster_seats_test {
namespace {

struct Owned {
  int first;
  int last;
  std::uint16_t port;
};

std::string Slots(const std::vector<Owned>& all) {
  std::string reply = "*" + std::to_string(all.size()) + "\r\n";
  for (const auto& [first, last, port] : all) {
    reply += "*3\r\n:" + std::to_string(first) + "\r\n:" + std::to_string(last) + "\r\n*3\r\n" +
             Bulk("127.0.0.1") + ":" + std::to_string(port) + "\r\n" + Bulk("id");
  }
  return reply;
}

// One shard whose master is the first of these ports. Each node's ID is made of its port.
std::string Shard(const std::vector<std::uint16_t>& ports) {
  std::string reply = "*1\r\n*" + std::to_string(2 + ports.size()) + "\r\n:0\r\n:16383\r\n";
  for (const std::uint16_t port : ports) {
    const std::string number = std::to_string(port);
    reply += "*3\r\n" + Bulk("127.0.0.1") + ":" + number + "\r\n" + Bulk("node" + number);
  }
  return reply;
}

constexpr char kLoading[] = "-LOADING Redis is loading the dataset in memory\r\n";

// A node that says of the slots what it is told to.
class Node {
 public:
  Node() : peer_([this](const Received& received) { return ReplyTo(received.argv); }) {}

  std::uint16_t port() const { return ParseUrl(peer_.url())->port; }
  const std::string address() const { return peer_.address(); }
  Endpoint endpoint() const { return *ParseUrl(peer_.url()); }

  void Say(std::string reply) {
    const std::lock_guard lock(mutex_);
    reply_ = std::move(reply);
  }
  void Hold() { held_ = true; }  // The answer.
  void Go() { held_ = false; }
  int asked() const { return asked_; }
  int connections() { return peer_.connections(); }

 private:
  Answer ReplyTo(const Argv& argv) {
    if (argv[0] == "PING") return {.bytes = "+PONG\r\n"};
    if (argv[0] != "CLUSTER") return {.bytes = "+OK\r\n"};
    std::unique_lock lock(mutex_);
    const std::string reply = reply_;
    lock.unlock();
    ++asked_;
    Eventually([this] { return !held_; });
    return {.bytes = reply};
  }

  std::mutex mutex_;
  std::string reply_;  // Guarded by mutex_.
  std::atomic<bool> held_ = false;
  std::atomic<int> asked_ = 0;
  ScriptedPeer peer_;  // Last: its thread uses all of the above.
};

// Three seats of a cluster, and where they are found.
class ClusterSeatsTest : public ::testing::Test {
 protected:
  void Make(detail::ClusterSeats::Options options) {
    seats_ = std::make_shared<detail::ClusterSeats>(io_.get_executor(), std::move(options));
    for (const std::string tag : {"{a}", "{b}", "{c}"}) {
      locators_.push_back(seats_->LocatorFor(tag));
    }
  }
  void Make(const Node& root) { Make({.roots = {root.endpoint()}}); }
  ~ClusterSeatsTest() override {
    if (seats_) seats_->Stop();
    io_.restart();
    io_.poll();
  }

  // The answer is appended to `answers_`.
  void Ask(std::size_t seat, core::nanoseconds patience = kPatience) {
    locators_[seat]->Locate(net::Now() + patience, [this, seat](const Place& place) {
      answers_.push_back(std::to_string(seat) + " " + TextOf(place));
      code_ = place.status().code();
    });
  }
  static std::string TextOf(const Place& place) {
    return place.ok() ? place->name() : std::string(place.status().message());
  }
  bool Await(std::size_t answers) {
    return RunUntil(io_, [&] { return answers_.size() >= answers; });
  }
  std::string Find(std::size_t seat) {
    answers_.clear();
    Ask(seat);
    return Await(1) ? answers_[0].substr(2) : "(no answer)";
  }

  asio::io_context io_;
  std::shared_ptr<detail::ClusterSeats> seats_;
  std::vector<std::shared_ptr<core::Locator>> locators_;
  std::vector<std::string> answers_;
  absl::StatusCode code_ = absl::StatusCode::kUnknown;
};

constexpr int kLast = kClusterSlots - 1;

TEST_F(ClusterSeatsTest, EachSeatIsWithTheMasterOfItsSlot) {
  Node root;
  const int b = SlotOf("{b}");
  root.Say(Slots({{0, b - 1, 1001}, {b, b, 1002}, {b + 1, kLast, 1003}}));
  Make(root);
  EXPECT_EQ(Find(1), "127.0.0.1:1002");
  root.Say(Slots({{0, kLast, 1004}}));
  EXPECT_EQ(Find(1), "127.0.0.1:1004");
}

TEST_F(ClusterSeatsTest, OneReadingIsForAllOfATurn) {
  Node root;
  root.Say(Slots({{0, kLast, 1001}}));
  Make(root);
  for (const std::size_t seat : {0, 1, 2}) Ask(seat);
  EXPECT_THAT(answers_, ElementsAre()) << "not inside the call";
  ASSERT_TRUE(Await(3));
  EXPECT_THAT(answers_, ElementsAre("0 127.0.0.1:1001", "1 127.0.0.1:1001", "2 127.0.0.1:1001"));
  EXPECT_EQ(root.asked(), 1);
}

// A reading that is already in flight may predate the question.
TEST_F(ClusterSeatsTest, WhoAsksMeanwhileGetsTheNextReading) {
  Node root;
  root.Say(Slots({{0, kLast, 1001}}));
  Make(root);
  root.Hold();
  Ask(0);
  ASSERT_TRUE(RunUntil(io_, [&] { return root.asked() == 1; }));
  Ask(1);
  Ask(2);
  root.Say(Slots({{0, kLast, 1002}}));
  root.Go();
  ASSERT_TRUE(Await(3));
  EXPECT_THAT(answers_, ElementsAre("0 127.0.0.1:1001", "1 127.0.0.1:1002", "2 127.0.0.1:1002"));
  EXPECT_EQ(root.asked(), 2);
}

TEST_F(ClusterSeatsTest, MasterThatWasLostIsAskedLast) {
  Node a;
  Node b;
  const int slot = SlotOf("{a}");
  const std::vector<Owned> before = {
      {0, slot - 1, b.port()}, {slot, slot, a.port()}, {slot + 1, kLast, b.port()}};
  a.Say(Slots(before));  // For ever.
  b.Say(Slots(before));
  Make(a);
  ASSERT_EQ(Find(0), a.address());
  b.Say(Slots({{0, kLast, b.port()}}));
  for (int i = 0; i < 4; ++i) {  // Whoever's turn it would be.
    EXPECT_EQ(Find(0), b.address());
    EXPECT_EQ(Find(0), a.address());
    if (i == 1) Find(1);
  }
}

TEST_F(ClusterSeatsTest, MasterThatWasLostIsAskedWhenNobodyElseIsLeft) {
  Node a;
  a.Say(Slots({{0, kLast, a.port()}}));
  Make(a);
  EXPECT_EQ(Find(0), a.address());
  EXPECT_EQ(Find(0), a.address());
}

// Both ask in one turn, and neither may get its answer from its own master.
TEST_F(ClusterSeatsTest, TwoMastersThatWereLostTellOfEachOther) {
  Node a;
  Node b;
  const int split = std::max(SlotOf("{a}"), SlotOf("{b}"));
  const bool a_first = SlotOf("{a}") < SlotOf("{b}");
  const std::string before = Slots({{0, split - 1, a_first ? a.port() : b.port()},
                                    {split, kLast, a_first ? b.port() : a.port()}});
  a.Say(before);
  b.Say(before);
  Make(a);
  ASSERT_EQ(Find(0), a.address());
  ASSERT_EQ(Find(1), b.address());
  a.Say(Slots({{0, kLast, a.port()}}));  // Each node claims all slots.
  b.Say(Slots({{0, kLast, b.port()}}));
  answers_.clear();
  Ask(0);
  Ask(1);
  ASSERT_TRUE(Await(2));
  EXPECT_THAT(answers_, ::testing::UnorderedElementsAre("0 " + b.address(), "1 " + a.address()));
}

TEST_F(ClusterSeatsTest, NodeFilterIsShownTheMasterAndLeavesItOut) {
  Node root;
  root.Say(Slots({{0, kLast, 1001}}));
  std::vector<NodeInfo> shown;
  bool left_out = false;
  Make({.roots = {root.endpoint()},
        .filter =
            [&](const NodeInfo& node) {
              shown.push_back(node);
              return !left_out;
            },
        .zones = {{"127.0.0.1:1001", "b"}}});
  EXPECT_EQ(Find(0), "127.0.0.1:1001");
  ASSERT_EQ(shown.size(), 1U);
  EXPECT_EQ(shown[0].address, "127.0.0.1:1001");
  EXPECT_EQ(shown[0].host, "127.0.0.1");
  EXPECT_EQ(shown[0].port, 1001);
  EXPECT_EQ(shown[0].zone, "b");
  EXPECT_EQ(shown[0].id, "id");
  EXPECT_EQ(shown[0].role, "master");
  EXPECT_THAT(shown[0].slots, ElementsAre(SlotInterval{0, kLast}));
  left_out = true;
  EXPECT_EQ(Find(0), "its master 127.0.0.1:1001 (zone b) is left out by the node filter");
  EXPECT_EQ(code_, absl::StatusCode::kFailedPrecondition);
}

TEST_F(ClusterSeatsTest, FilterThatThrowsLeavesTheMasterOut) {
  Node root;
  root.Say(Slots({{0, kLast, 1001}}));
  Make({.roots = {root.endpoint()},
        .filter = [](const NodeInfo&) -> bool { throw std::runtime_error("oops"); }});
  EXPECT_EQ(Find(0), "its master 127.0.0.1:1001 is left out by the node filter");
}

TEST_F(ClusterSeatsTest, SlotThatNobodyOwnsIsTold) {
  Node root;
  root.Say(Slots({{SlotOf("{a}"), SlotOf("{a}"), 1001}}));
  Make(root);
  EXPECT_EQ(Find(1), "nobody owns its slot");
  EXPECT_EQ(code_, absl::StatusCode::kUnavailable);
}

TEST_F(ClusterSeatsTest, WhyTheTopologyCannotBeReadIsTold) {
  Node root;
  root.Say("-ERR This instance has cluster support disabled\r\n");
  Make(root);
  EXPECT_THAT(Find(0), HasSubstr(root.address()));
  EXPECT_EQ(code_, absl::StatusCode::kFailedPrecondition);
  root.Say("-NOPERM this user has no permissions\r\n");
  EXPECT_THAT(Find(0), HasSubstr("NOPERM"));
  EXPECT_EQ(code_, absl::StatusCode::kUnauthenticated);
}

TEST_F(ClusterSeatsTest, AnswersByTheDeadlineAndAsksAgain) {
  BlackHole hole(Hole::kAnswering);
  Make({.roots = {*ParseUrl(hole.url())}, .link = {.connect_timeout = 1h}});
  for (int i = 0; i < 2; ++i) {
    answers_.clear();
    Ask(0, 100ms);
    ASSERT_TRUE(Await(1));
    EXPECT_THAT(
        answers_[0],
        HasSubstr("the nodes of the cluster were not reached in time: " + hole.address() + ": "));
    EXPECT_EQ(code_, absl::StatusCode::kUnavailable);
  }
}

TEST_F(ClusterSeatsTest, OtherRootsAreAskedWhenOneIsSilent) {
  BlackHole hole(Hole::kAnswering);
  Node root;
  root.Say(Slots({{0, kLast, 1001}}));
  Make({.roots = {*ParseUrl(hole.url()), root.endpoint()}});
  EXPECT_EQ(Find(0), "127.0.0.1:1001");
}

TEST_F(ClusterSeatsTest, ReplicasAreAskedOnlyAfterMastersAndRoots) {
  Node root;
  Node master;
  Node replica;
  root.Say(Shard({master.port(), replica.port()}));
  master.Say(kLoading);
  replica.Say(Shard({replica.port()}));
  Make(root);
  ASSERT_EQ(Find(0), master.address());
  EXPECT_EQ(Find(1), master.address());
  root.Say(kLoading);
  master.Say(Shard({master.port(), replica.port()}));
  EXPECT_EQ(Find(1), master.address()) << "even after the seat's previous master";
  master.Say(kLoading);
  EXPECT_EQ(Find(2), replica.address());
}

TEST_F(ClusterSeatsTest, AnotherClusterAtAKnownAddressIsNeverUsed) {
  Node root;
  Node master;
  root.Say(Shard({master.port()}));
  Make(root);
  ASSERT_EQ(Find(0), master.address());
  root.Say(kLoading);
  master.Say(Shard({1001}));
  EXPECT_THAT(Find(0), HasSubstr(master.address() + ": it belongs to another cluster"));
  EXPECT_EQ(code_, absl::StatusCode::kUnavailable);
}

TEST_F(ClusterSeatsTest, AnotherClusterAtTheOnlyRootIsUsedOnceTheKnownOneIsSilent) {
  Node root;
  Node master;
  root.Say(Shard({master.port()}));
  master.Say(Shard({master.port()}));
  Make({.roots = {root.endpoint()}, .link = {.command_timeout = 3s}, .max_ttl = 1h});
  ASSERT_EQ(Find(0), master.address());
  root.Say(Shard({1001}));
  EXPECT_EQ(Find(0), master.address());
  master.Hold();
  // Each question gives up long before the silent master's timeout.
  EXPECT_TRUE(Eventually([this] {
    answers_.clear();
    Ask(0, 500ms);
    return Await(1) && answers_[0] == "0 127.0.0.1:1001";
  }));
  master.Go();
}

TEST_F(ClusterSeatsTest, AnotherClusterAtOneOfTwoRootsHasToWait) {
  Node first;
  Node second;
  first.Say(Shard({first.port()}));
  second.Say(kLoading);
  std::vector<std::string> replacements;
  const detail::ClusterSeats::Options options = {
      .roots = {first.endpoint(), second.endpoint()},
      .max_ttl = 30s,
      .on_replaced = [&](const std::string& root) { replacements.push_back(root); }};
  Make(options);
  ASSERT_EQ(Find(0), first.address());
  locators_[0]->OnNodeTimeout(20s);
  first.Say(Shard({1001}));
  EXPECT_THAT(Find(0), HasSubstr("moves to the one at " + first.address() + " in 50 s"));
  seats_->Stop();
  locators_.clear();
  Make(options);
  EXPECT_THAT(Find(0), HasSubstr(" in 50 s")) << "a later client inherits the node timeout";
  EXPECT_THAT(replacements, ElementsAre());
  second.Say(Shard({1001}));
  EXPECT_EQ(Find(0), "127.0.0.1:1001");
  EXPECT_THAT(replacements, ElementsAre(first.address()));
}

TEST_F(ClusterSeatsTest, TheOnlyMasterIsPolledOnOneConnectionForNewReplicas) {
  Node master;
  Node replica;
  master.Say(Shard({master.port()}));
  replica.Say(Shard({replica.port()}));
  const auto hints = std::make_shared<detail::ClusterHints>();
  Make({.roots = {master.endpoint()}, .hints = hints});
  ASSERT_EQ(Find(0), master.address());
  master.Say(Shard({master.port(), replica.port()}));
  ASSERT_TRUE(RunUntil(io_, [&] { return hints->Lines().size() == 2; }));
  EXPECT_LT(master.connections(), master.asked());
  master.Say(Shard({master.port()}));  // As after a partition.
  const int asked = master.asked();
  ASSERT_TRUE(RunUntil(io_, [&] { return master.asked() >= asked + 2; }));
  master.Say(kLoading);
  EXPECT_EQ(Find(0), replica.address());
}

TEST_F(ClusterSeatsTest, HintsLeadToTheClusterButAreNoRoots) {
  Node root;
  Node master;
  root.Say(Shard({master.port()}));
  master.Say(Shard({master.port()}));
  const auto parent = std::make_shared<detail::ClusterHints>();
  Make({.roots = {root.endpoint()}, .hints = parent});
  ASSERT_EQ(Find(0), master.address());
  const auto inherit = [&](const Node& its_root) {
    const auto child = std::make_shared<detail::ClusterHints>();
    child->AddLines(parent->Lines());
    seats_->Stop();
    locators_.clear();
    Make({.roots = {its_root.endpoint()}, .hints = child});
  };

  root.Say(Shard({1004, master.port()}));
  inherit(root);
  EXPECT_EQ(Find(0), "127.0.0.1:1004") << "the root may know better";

  root.Say(Shard({1001}));
  inherit(root);
  EXPECT_EQ(Find(0), master.address()) << "another cluster has the root's address";

  Node other_root;
  other_root.Say(Shard({1002}));
  inherit(other_root);
  EXPECT_EQ(Find(0), "127.0.0.1:1002") << "hints apply only to the same roots";

  root.Say(kLoading);
  master.Say(Shard({1003}));
  inherit(root);
  EXPECT_THAT(Find(0), HasSubstr("it belongs to another cluster"));
}

TEST(ClusterHintsTest, OfALargeClusterKeepSomeMasters) {
  std::vector<core::KnownServer> servers;
  for (std::uint16_t port = 1; port <= 1000; ++port) {
    using Role = core::KnownServer::Role;
    servers.push_back(
        {.address = {"::1", port}, .role = port % 2 == 0 ? Role::kMaster : Role::kReplica});
  }
  const std::vector<Endpoint> roots = {*ParseUrl("redis://a"), *ParseUrl("redis://b")};
  detail::ClusterHints parent;
  parent.StoreServers(roots, "b:6379", servers);
  detail::ClusterHints child;
  child.AddLines(parent.Lines());
  child.AddLines({"", "key a:1 host no-port id 0"});
  const detail::ClusterHints::Hint hint = child.Find({roots[1], roots[0]});
  EXPECT_EQ(hint.trusted_root, "b:6379");
  ASSERT_THAT(hint.servers, SizeIs(32));
  EXPECT_EQ(hint.servers.back(), servers[63]);
}

TEST_F(ClusterSeatsTest, WhoStillAsksAtTheEndIsTold) {
  BlackHole hole(Hole::kAnswering);
  Make({.roots = {*ParseUrl(hole.url())}});
  Ask(0);
  io_.poll();
  Ask(1);
  seats_->Stop();
  Ask(2);
  EXPECT_THAT(answers_, ElementsAre("0 the client was closed", "1 the client was closed",
                                    "2 the client was closed"));
}

}  // namespace
}  // namespace holdfast::testing::cluster_seats_test
