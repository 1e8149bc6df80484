// What clients of the same nodes must agree on, and how a difference is told.
#include "core/suite.h"

namespace holdfast::core::fingerprint_test {
namespace {

Endpoint At(const std::string& host, std::uint16_t port = 6379) {
  Endpoint endpoint;
  endpoint.host = host;
  endpoint.port = port;
  return endpoint;
}

const std::string kOurs = MakeFingerprint(5, 3, 30s, "a:6379,b:6379");

TEST(FingerprintTest, SaysAllThatMustBeTheSame) {
  EXPECT_EQ(kOurs, "schema=1 nodes=5 quorum=3 max_ttl=30000 membership=a:6379,b:6379");
}

TEST(FingerprintTest, MembersAreSortedAddresses) {
  EXPECT_EQ(MembershipOf({At("b", 1).name(), At("::1").name(), At("a").name()}),
            "[::1]:6379,a:6379,b:1");
}

TEST(FingerprintTest, MembersDoNotShowPasswords) {
  Endpoint endpoint = At("a");
  endpoint.username = "me";
  endpoint.password = "s3cret";
  EXPECT_EQ(MembershipOf({endpoint.name()}), "a:6379");
}

TEST(FingerprintDifferenceTest, IsEmptyBetweenEquals) {
  EXPECT_EQ(FingerprintDifference(kOurs, kOurs), "");
}

TEST(FingerprintDifferenceTest, NamesEachThingThatDiffers) {
  EXPECT_EQ(FingerprintDifference(MakeFingerprint(3, 3, 30s, "a:6379,b:6379"), kOurs),
            "it is configured for 3 nodes, not 5");
  EXPECT_EQ(FingerprintDifference(MakeFingerprint(2, 2, 30s, "a:1,b:1"),
                                  MakeFingerprint(1, 1, 30s, "a:1")),
            "it is configured as one of 2 servers (a:1,b:1), but this client lists no others");
  EXPECT_EQ(FingerprintDifference(MakeFingerprint(1, 1, 30s, "a:1"), kOurs),
            "it is configured as a single server, but this client lists other servers too");
  EXPECT_EQ(FingerprintDifference(MakeFingerprint(5, 4, 30s, "a:6379,b:6379"), kOurs),
            "it is configured for quorum 4, not 3");
  EXPECT_EQ(FingerprintDifference(MakeFingerprint(5, 3, 10s, "a:6379,b:6379"), kOurs),
            "it is configured for a maxTtl of 10000 ms, not 30000");
  EXPECT_EQ(FingerprintDifference(MakeFingerprint(5, 3, 30s, "a:1"), kOurs),
            "it is configured for other servers (a:1), not (a:6379,b:6379)");
  EXPECT_EQ(FingerprintDifference("schema=2" + kOurs.substr(8), kOurs),
            "it is configured for version 2 of the keys, not 1");
}

TEST(FingerprintDifferenceTest, NamesAllOfThem) {
  EXPECT_EQ(FingerprintDifference(MakeFingerprint(5, 2, 30s, "x"), kOurs),
            "it is configured for quorum 2, not 3; for other servers (x), not (a:6379,b:6379)");
}

TEST(FingerprintDifferenceTest, AMembershipMayHaveAnyName) {
  EXPECT_EQ(FingerprintDifference(MakeFingerprint(5, 3, 30s, "my nodes=2 "),
                                  MakeFingerprint(5, 3, 30s, "my nodes=3 ")),
            "it is configured for other servers (my nodes=2 ), not (my nodes=3 )");
}

TEST(FingerprintDifferenceTest, AnyOtherTextIsShownAsItIs) {
  for (const std::string text :
       {"", "schema=1", "nodes=5 schema=1", "hello", "schema=1 nodes=5 quorum=3 max_ttl=30000",
        "schema=1 nodes=5  quorum=3 max_ttl=30000 membership=a"}) {
    EXPECT_EQ(FingerprintDifference(text, kOurs),
              "it is configured in a way that is not understood here (" + text + ")");
  }
}

TEST(FingerprintDifferenceTest, HostileTextIsFitToBeShown) {
  const std::string evil = "\x1b[2J\r\n" + std::string(100'000, '\xff');
  for (const std::string& text : {evil, MakeFingerprint(5, 3, 30s, evil), "schema=" + evil}) {
    const std::string difference = FingerprintDifference(text, kOurs);
    EXPECT_THAT(difference, StartsWith("it is configured "));
    EXPECT_THAT(difference, HasSubstr("\\x1b"));
    EXPECT_LT(difference.size(), 10'000U);
    EXPECT_THAT(difference, Each(::testing::AllOf(::testing::Ge(' '), ::testing::Le('~'))));
  }
}

const std::string kSeats = MakeClusterFingerprint(3, 1, 2, 30s, "cluster");

TEST(ClusterFingerprintTest, SaysAllThatMustBeTheSame) {
  EXPECT_EQ(kSeats, "schema=1 seats=3 groups=1 quorum=2 max_ttl=30000 membership=cluster");
}

TEST(ClusterFingerprintTest, DifferenceNamesEachThingThatDiffers) {
  EXPECT_EQ(FingerprintDifference(kSeats, kSeats), "");
  EXPECT_EQ(FingerprintDifference(MakeClusterFingerprint(5, 1, 2, 30s, "cluster"), kSeats),
            "it is configured for 5 seats, not 3");
  EXPECT_EQ(FingerprintDifference(MakeClusterFingerprint(3, 4, 2, 30s, "cluster"), kSeats),
            "it is configured for 4 groups of seats, not 1");
  EXPECT_EQ(FingerprintDifference(MakeClusterFingerprint(3, 1, 3, 30s, "x y"), kSeats),
            "it is configured for quorum 3, not 2; for other servers (x y), not (cluster)");
}

TEST(ClusterFingerprintTest, TellsSeatsOfOneClusterFromIndependentNodes) {
  EXPECT_EQ(FingerprintDifference(kOurs, kSeats),
            "it is configured as one of 5 nodes, not for 3 seats of one cluster");
  EXPECT_EQ(FingerprintDifference(kSeats, kOurs),
            "it is configured for 3 seats of one cluster, not as one of 5 nodes");
}

TEST(ClusterFingerprintTest, OtherSeatsAreOtherKeys) {
  EXPECT_FALSE(HaveDifferentSeats(kSeats, kSeats));
  EXPECT_FALSE(HaveDifferentSeats(MakeClusterFingerprint(3, 1, 3, 9s, "x"), kSeats));
  EXPECT_TRUE(HaveDifferentSeats(MakeClusterFingerprint(5, 1, 2, 30s, "cluster"), kSeats));
  EXPECT_TRUE(HaveDifferentSeats(MakeClusterFingerprint(3, 2, 2, 30s, "cluster"), kSeats));
  EXPECT_TRUE(HaveDifferentSeats(kOurs, kSeats));
  EXPECT_TRUE(HaveDifferentSeats(kSeats, kOurs));
  EXPECT_TRUE(HaveDifferentSeats("rubbish", kSeats));
  EXPECT_FALSE(HaveDifferentSeats(MakeFingerprint(3, 2, 30s, "a"), kOurs));
  EXPECT_FALSE(HaveDifferentSeats("rubbish", kOurs));
}

TEST(FingerprintDifferenceTest, OursThatIsNotUnderstoodIsNotTakenApart) {
  EXPECT_THAT(FingerprintDifference(kOurs, "another"), HasSubstr("not understood here (schema=1 "));
}

TEST(MismatchCauseTest, TellsMembersFromOtherSettings) {
  const auto cause = [](int seats, int quorum, const char* members) {
    return MismatchCause(MakeClusterFingerprint(seats, 1, quorum, milliseconds(1), members),
                         MakeClusterFingerprint(3, 1, 2, milliseconds(1), "a"));
  };
  EXPECT_EQ(cause(3, 3, "a"), NodeCause::kOtherSettings);
  EXPECT_EQ(cause(3, 2, "b"), NodeCause::kOtherMembers);
  EXPECT_EQ(cause(5, 3, "b"), NodeCause::kOther);
}

TEST(FingerprintTest, OnlyTheAddressOfOnePlainServerIsReplaced) {
  const auto one = [](std::string_view name) { return MakeFingerprint(1, 1, 30s, name); };
  for (const char* address : {"b:2", "[::1]:6379", "unix:/run/a b"}) {
    EXPECT_EQ(WithStoredAddress(MakeFingerprint(1, 1, 5s, address), one("a:1")), one(address));
  }
  for (const std::string& other : {one("prod"), one("7"), one("sentinel(m:1)"),
                                   MakeFingerprint(2, 2, 30s, "a:1,b:2"), std::string("junk")}) {
    EXPECT_EQ(WithStoredAddress(other, one("a:1")), one("a:1"));
    EXPECT_EQ(WithStoredAddress(one("a:1"), other), other);
  }
}

}  // namespace
}  // namespace holdfast::core::fingerprint_test
