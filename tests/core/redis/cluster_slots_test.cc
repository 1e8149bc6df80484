// Reading CLUSTER SLOTS, including hostile replies.
#include "core/suite.h"

namespace holdfast::core::cluster_slots_test {
namespace {

const NodeAddress kAsked = {"asked", 7000};

std::string Read(std::string_view text) {
  const auto topology = ReadClusterSlots(ReplyText(text).reply(), kAsked);
  if (topology.ok()) return Show(*topology);
  return std::string(topology.status().message().data(), topology.status().message().size());
}

absl::StatusCode CodeOf(std::string_view text) {
  return ReadClusterSlots(ReplyText(text).reply(), kAsked).status().code();
}

TEST(ClusterSlotsTest, ReadsTheFormOfRedis6) {
  EXPECT_EQ(Read("[[0 5460 ['127.0.0.1' 7000 'aa'] ['127.0.0.1' 7003 'dd']]"
                 " [5461 16383 ['127.0.0.1' 7001 'bb']]]"),
            "127.0.0.1:7000 0-5460; 127.0.0.1:7003 of 127.0.0.1:7000; "
            "127.0.0.1:7001 5461-16383; nobody");
}

TEST(ClusterSlotsTest, ReadsTheFormOfRedis7) {
  EXPECT_EQ(Read("[[0 16383 ['Host-1' 7000 'aa' ['ip' '1.2.3.4']] ['::1' 7003 'dd' []]]]"),
            "host-1:7000 0-16383; [::1]:7003 of host-1:7000; nobody");
}

TEST(ClusterSlotsTest, ReadsNodesWithoutIdsAndWithMoreThanIsKnown) {
  EXPECT_EQ(Read("[[0 16383 ['a' 1] ['b' 2 'bb' [] 'more' 5]]]"),
            "a:1 0-16383; b:2 of a:1; nobody");
}

TEST(ClusterSlotsTest, ANodeMayOwnSeveralRanges) {
  EXPECT_EQ(Read("[[10 16383 ['a' 1 'aa']] [5 8 ['a' 1 'aa']] [9 9 ['b' 2 'bb'] ['c' 3 'cc']]]"),
            "a:1 5-8 10-16383; b:2 9-9; c:3 of b:2; nobody 0-4");
}

TEST(ClusterSlotsTest, ANodeWithoutAHostIsTheOneThatWasAsked) {
  EXPECT_EQ(Read("[[0 1 [nil 7001 'aa']] [2 16383 ['' 7002 'bb']]]"),
            "asked:7001 0-1; asked:7002 2-16383; nobody");
}

TEST(ClusterSlotsTest, SlotsOfAnUnknownHostAreNobodys) {
  EXPECT_EQ(Read("[[0 99 ['?' 7001 'aa'] ['b' 2 'bb']] [100 16383 ['c' 3 'cc'] ['?' 4 'dd']]]"),
            "c:3 100-16383; nobody 0-99");
}

TEST(ClusterSlotsTest, SaysWhatIsMalformed) {
  const std::string at = "CLUSTER SLOTS of asked:7000: entry 1: ";
  EXPECT_EQ(Read("[[0 16384 ['a' 1]]]"), at + "16384 is no slot");
  EXPECT_EQ(Read("[[-1 5 ['a' 1]]]"), at + "-1 is no slot");
  EXPECT_EQ(Read("[['0' 5 ['a' 1]]]"), at + "'0' is no slot");
  EXPECT_EQ(Read("[[5 4 ['a' 1]]]"), at + "slots 5 to 4 are no range");
  EXPECT_EQ(Read("[[0 5]]"), at + "an array of 2 is no range with its nodes");
  EXPECT_EQ(Read("[7]"), at + "7 is no range with its nodes");
  EXPECT_EQ(Read("[[0 5 'a']]"), at + "'a' is no node");
  EXPECT_EQ(Read("[[0 5 ['a']]]"), at + "an array of 1 is no node");
  EXPECT_EQ(Read("[[0 5 ['a' 65536]]]"), at + "65536 is no port");
  EXPECT_EQ(Read("[[0 5 ['a' '1']]]"), at + "'1' is no port");
  EXPECT_EQ(Read("[[0 5 ['a b' 1]]]"), at + "'a b' is no host");
  EXPECT_EQ(Read("[[0 5 ['\x1b' 1]]]"), at + "'\\x1b' is no host");
  EXPECT_EQ(Read("[[0 5 [7 1]]]"), at + "7 is no host");
  EXPECT_EQ(Read("5"), "CLUSTER SLOTS of asked:7000: 5 is no array");
  EXPECT_EQ(Read("nil"), "CLUSTER SLOTS of asked:7000: nil is no array");
  EXPECT_EQ(CodeOf("nil"), absl::StatusCode::kInternal);
  EXPECT_EQ(CodeOf("[7]"), absl::StatusCode::kInternal);
}

TEST(ClusterSlotsTest, AnUnusableEntryCostsOnlyItsOwnSlots) {
  for (const std::string entry : {"[0 5 ['' 0 'aa']]", "[0 5 ['a' 0 'aa'] ['c' 3 'cc']]",
                                  "[0 5 ['a b' 1]]", "[0 5 ['a' nil]]", "[0 5 ['a' 65536]]",
                                  "[0 5]", "[5 0 ['a' 1]]", "[0 16384 ['a' 1]]", "nil"}) {
    EXPECT_EQ(Read("[" + entry + " [6 16383 ['b' 2 'bb']]]"), "b:2 6-16383; nobody 0-5") << entry;
  }
}

TEST(ClusterSlotsTest, AnUnusableReplicaIsLeftOut) {
  for (const std::string replica : {"['' 0 'bb']", "['b' -1]", "['b']", "7"}) {
    EXPECT_EQ(Read("[[0 16383 ['a' 1] " + replica + " ['c' 3]]]"),
              "a:1 0-16383; c:3 of a:1; nobody")
        << replica;
  }
}

TEST(ClusterSlotsTest, ASlotThatIsListedTwiceStaysWithItsFirstMaster) {
  EXPECT_EQ(Read("[[0 16383 ['a' 1]] [5 6 ['b' 2]]]"), "a:1 0-16383; b:2; nobody");
}

TEST(ClusterSlotsTest, AServerThatKnowsNoOwnerIsOfNoUse) {
  EXPECT_EQ(Read("[]"), "asked:7000 knows no owner of any slot");
  EXPECT_EQ(CodeOf("[]"), absl::StatusCode::kUnavailable);
  EXPECT_EQ(Read("[[0 16383 ['?' 1]]]"), "asked:7000 knows no address of any master");
  EXPECT_EQ(CodeOf("[[0 16383 ['' 0]]]"), absl::StatusCode::kUnavailable);
  EXPECT_EQ(CodeOf("[[0 16383 ['?' 1]]]"), absl::StatusCode::kUnavailable);
}

absl::Status StatusOfText(ReplyType type, std::string_view text) {
  Reply reply;
  reply.AddText(Reply::kNone, type, text);
  return ReadClusterSlots(detail::ReplyAccess::Copy(reply.root()), kAsked).status();
}

absl::StatusCode CodeOfError(std::string_view text) {
  return StatusOfText(ReplyType::kError, text).code();
}

TEST(ClusterSlotsTest, ErrorsOfTheServerKeepTheirSense) {
  EXPECT_EQ(CodeOfError("ERR This instance has cluster support disabled"),
            absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(CodeOfError("NOPERM no"), absl::StatusCode::kPermissionDenied);
  EXPECT_EQ(CodeOfError("NOAUTH Authentication required."), absl::StatusCode::kPermissionDenied);
  EXPECT_EQ(CodeOfError("LOADING x"), absl::StatusCode::kUnavailable);
}

TEST(ClusterSlotsTest, TooManyNodesAreRefused) {
  std::string text = "[[0 16383";
  for (int i = 0; i < 4001; ++i) text += " ['a' " + std::to_string(i + 1) + "]";
  EXPECT_EQ(Read(text + "]]"), "CLUSTER SLOTS of asked:7000: more than 4000 nodes");
}

TEST(ClusterSlotsTest, TheLargestTopologyIsRead) {
  std::string text = "[";
  for (int slot = 0; slot < kSlots; ++slot) {
    const std::string port = std::to_string(slot % 1000 + 1);
    text += "[" + std::to_string(slot) + " " + std::to_string(slot) + " ['a' " + port + " 'x']]";
  }
  const auto topology = ReadClusterSlots(ReplyText(text + "]").reply(), kAsked);
  ASSERT_TRUE(topology.ok()) << topology.status();
  EXPECT_EQ(topology->nodes().size(), 1000U);
  EXPECT_EQ(topology->OwnerOf(16383), 383);
  EXPECT_EQ(Read(text + "[0 0 ['a' 1]]]"),
            "CLUSTER SLOTS of asked:7000: an array of 16385 is too large");
}

TEST(ClusterSlotsTest, TooManyMastersAreRefused) {
  std::string text = "[";
  for (int i = 0; i < 4001; ++i) {
    const std::string number = std::to_string(i);
    text += "[" + number + " " + number + " ['a' " + std::to_string(i + 1) + "]]";
  }
  EXPECT_EQ(Read(text + "]"), "CLUSTER SLOTS of asked:7000: more than 4000 nodes");
}

TEST(ClusterSlotsTest, AnIdThatIsNoShortWordIsIgnored) {
  const auto id_of = [](const std::string& id) {
    const auto topology = ReadClusterSlots(ReplyText("[[0 5 ['a' 1 " + id + "]]]").reply(), kAsked);
    return topology.ok() ? topology->nodes().front().id : "(error)";
  };
  EXPECT_EQ(id_of("'node-09azAZ'"), "node-09azAZ");
  EXPECT_EQ(id_of("'" + std::string(64, 'x') + "'"), std::string(64, 'x'));
  EXPECT_EQ(id_of("'" + std::string(65, 'x') + "'"), "");
  for (const std::string id : {"'b b'", "'\x1b'", "[]", "7"}) EXPECT_EQ(id_of(id), "") << id;
}

TEST(ClusterSlotsTest, StatusIsNoArray) {
  EXPECT_EQ(StatusOfText(ReplyType::kStatus, "QUEUED").message(),
            "CLUSTER SLOTS of asked:7000: 'QUEUED' is no array");
}

}  // namespace
}  // namespace holdfast::core::cluster_slots_test
