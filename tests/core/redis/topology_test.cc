// What a client knows of a cluster, and how it changes.
#include "core/suite.h"
#include "redis/core/node_address.h"

namespace holdfast::core::topology_test {
namespace {

const NodeAddress kA = {"a", 1};
const NodeAddress kB = {"b", 2};
const NodeAddress kC = {"c", 3};

// Master a with replica c, and master b.
Topology Three() {
  Topology topology;
  topology.Assign({0, 8191}, topology.AddMaster(kA, "ida"));
  topology.Assign({8192, 16383}, topology.AddMaster(kB, "idb"));
  topology.AddReplica(kC, "idc", 0);
  return topology;
}

TEST(TopologyTest, KnowsNobodyAtFirst) {
  const Topology topology;
  EXPECT_EQ(Show(topology), "nobody 0-16383");
  EXPECT_EQ(topology.OwnerOf(0), Topology::kNobody);
  EXPECT_EQ(topology.Find(kA), Topology::kNobody);
}

TEST(TopologyTest, TellsOwnersReplicasAndAddresses) {
  const Topology topology = Three();
  EXPECT_EQ(topology.OwnerOf(8191), 0);
  EXPECT_EQ(topology.OwnerOf(8192), 1);
  EXPECT_EQ(topology.OwnerOf(16383), 1);
  EXPECT_EQ(topology.OwnerOf(16384), Topology::kNobody);
  EXPECT_EQ(topology.OwnerOf(65535), Topology::kNobody);
  EXPECT_EQ(topology.ReplicasOf(0), std::vector<int>{2});
  EXPECT_TRUE(topology.ReplicasOf(1).empty());
  EXPECT_TRUE(topology.ReplicasOf(Topology::kNobody).empty());
  EXPECT_EQ(topology.Find(kC), 2);
  EXPECT_TRUE(topology.Contains(kA));
  EXPECT_FALSE(topology.Contains({"a", 2}));
  EXPECT_EQ(topology.nodes()[2].id, "idc");
}

TEST(TopologyTest, ASlotMovesToAKnownNode) {
  Topology topology = Three();
  EXPECT_TRUE(topology.Move(5, kB));
  EXPECT_EQ(Show(topology), "a:1 0-4 6-8191; b:2 5-5 8192-16383; c:3 of a:1; nobody");
  EXPECT_FALSE(topology.Move(5, {"d", 4}));
  EXPECT_FALSE(topology.Move(16384, kA));
  EXPECT_EQ(topology.OwnerOf(5), 1);
}

TEST(TopologyTest, AReplicaThatIsMovedToIsAMaster) {
  Topology topology = Three();
  EXPECT_TRUE(topology.Move(0, kC));
  EXPECT_EQ(Show(topology), "a:1 1-8191; b:2 8192-16383; c:3 0-0; nobody");
  EXPECT_TRUE(topology.ReplicasOf(0).empty());
}

TEST(TopologyTest, ANodeIsItsAddress) {
  Topology topology = Three();
  EXPECT_EQ(topology.AddMaster(kA, "other"), 0);
  EXPECT_EQ(topology.AddReplica(kA, "other", 1), 0);
  EXPECT_EQ(topology.AddMaster(kC, "idc"), 2);
  EXPECT_EQ(Show(topology), "a:1 0-8191; b:2 8192-16383; c:3; nobody");
}

TEST(TopologyTest, ASlotIsAssignedOnce) {
  Topology topology = Three();
  EXPECT_FALSE(topology.Assign({100, 100}, 1));
  EXPECT_FALSE(topology.Assign({16383, 16384}, 1));
  EXPECT_FALSE(topology.Assign({5, 4}, 1));
  EXPECT_EQ(topology.OwnerOf(100), 0);
}

TEST(TopologyTest, TheNumberOfNodesIsBounded) {
  Topology topology;
  for (std::uint16_t i = 0; i < kMaxClusterNodes; ++i) {
    ASSERT_EQ(topology.AddMaster({"a", static_cast<std::uint16_t>(i + 1)}, ""), i);
  }
  EXPECT_EQ(topology.AddMaster(kB, ""), Topology::kNobody);
  EXPECT_EQ(topology.AddReplica(kB, "", 0), Topology::kNobody);
  EXPECT_EQ(topology.nodes().size(), kMaxClusterNodes);
}

TEST(TopologyTest, IsNotChangedByWhatHappensToItsCopy) {
  const Topology topology = Three();
  Topology copy = topology;
  copy.Move(0, kB);
  EXPECT_EQ(topology.OwnerOf(0), 0);
}

// Addresses of a cluster's nodes, as servers tell them.

TEST(NodeAddressTest, HostHasOneSpelling) {
  EXPECT_EQ(CleanHost("Node_1.Example-A"), "node_1.example-a");
  EXPECT_EQ(CleanHost("127.0.0.1"), "127.0.0.1");
  EXPECT_EQ(CleanHost("FE80::1%Eth0"), "fe80::1%eth0");
  EXPECT_EQ(CleanHost("::ffff:1.2.3.4"), "::ffff:1.2.3.4");
  EXPECT_EQ(CleanHost(std::string(255, 'a')), std::string(255, 'a'));
}

TEST(NodeAddressTest, WhatIsNoHostIsNone) {
  for (const std::string& host :
       {std::string(), std::string(256, 'a'), std::string("a b"), std::string("a/b"),
        std::string("a{b"), std::string("a\x1b"), std::string("a\xff"), std::string("a@b"),
        std::string("::g"), std::string("::1%"), std::string("::1%eth/0"), std::string("a:b_"),
        std::string("[::1]")}) {
    EXPECT_EQ(CleanHost(host), std::nullopt) << host;
  }
}

TEST(NodeAddressTest, PortIsFromOneTo65535) {
  EXPECT_EQ(CleanPort(1), 1);
  EXPECT_EQ(CleanPort(65535), 65535);
  for (const std::int64_t port : {-1L, 0L, 65536L, 1L << 32, (1L << 32) + 1}) {
    EXPECT_EQ(CleanPort(port), std::nullopt) << port;
  }
}

TEST(NodeAddressTest, IsHostAndPort) {
  const NodeAddress address = {"a", 1};
  EXPECT_EQ(address, (NodeAddress{"a", 1}));
  EXPECT_NE(address, (NodeAddress{"b", 1}));
  EXPECT_NE(address, (NodeAddress{"a", 2}));
  EXPECT_EQ(address.name(), "a:1");
  EXPECT_EQ((NodeAddress{"::1", 2}.name()), "[::1]:2");
}

// Slots of keys, as the servers compute them.

TEST(SlotsTest, AreThoseOfTheServers) {
  // As CLUSTER KEYSLOT answers.
  const std::pair<std::string, int> expected[] = {
      {"", 0},           {"123456789", 12739}, {"foo", 12182},
      {"bar", 5061},     {"somekey", 11058},   {"hello", 866},
      {"a", 15495},      {"{", 4092},          {std::string(1, '\0'), 0},
      {"\xff\xff", 7439}};
  for (const auto& [key, slot] : expected) EXPECT_EQ(SlotOf(key), slot) << key;
}

TEST(SlotsTest, AHashTagStandsForTheKey) {
  EXPECT_EQ(SlotOf("{foo}"), SlotOf("foo"));
  EXPECT_EQ(SlotOf("{user1000}.following"), SlotOf("{user1000}.followers"));
  EXPECT_EQ(SlotOf("x{foo}y{bar}z"), SlotOf("foo"));
}

TEST(SlotsTest, AHashTagEndsAtTheFirstBraceThatCloses) {
  EXPECT_EQ(SlotOf("foo{{bar}}zap"), 4015);
  EXPECT_EQ(SlotOf("}{foo}"), SlotOf("foo"));
}

TEST(SlotsTest, WithoutAFullHashTagTheWholeKeyCounts) {
  const std::pair<std::string, int> expected[] = {{"foo{}{bar}", 8363},
                                                  {"{}", 15257},
                                                  {"{}foo", 9500},
                                                  {"foo{bar", 15278},
                                                  {"foo}bar{", 11073}};
  for (const auto& [key, slot] : expected) EXPECT_EQ(SlotOf(key), slot) << key;
}

TEST(SlotsTest, KeysAreSpreadOverAllSlots) {
  std::array<int, kSlots> keys{};
  for (int i = 0; i < 400'000; ++i) ++keys.at(SlotOf("key:" + std::to_string(i)));
  for (int slot = 0; slot < kSlots; ++slot) EXPECT_GT(keys[static_cast<std::size_t>(slot)], 0);
}

}  // namespace
}  // namespace holdfast::core::topology_test
