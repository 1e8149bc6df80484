// Grants, slots and tokens of readers and permits.
#include "lock/core/share.h"

#include "core/suite.h"

namespace holdfast::core::share_test {
namespace {

using Grants = std::vector<Slots>;

TEST(ShareTest, AGrantIsACounterAndSlots) {
  const Grant grant = ParseGrant("7,3,1", 3).value();
  EXPECT_EQ(grant.counter, 7);
  EXPECT_TRUE(grant.slots == Slots({3, 1}));
  EXPECT_TRUE(ParseGrant("7,0", 0).value().slots.empty()) << "a reader has no slot";
  EXPECT_EQ(ParseGrant("7", 0).value().counter, 7);
}

TEST(ShareTest, MalformedGrantsAreNone) {
  for (const char* text : {"", ",1", "7", "7,", "7,0", "7,4", "7,-1", "7,1,", "7,1,4", "7,x", "x,1",
                           "-1,1", "9007199254740992,1", "7,4294967297"}) {
    EXPECT_FALSE(ParseGrant(text, 3)) << text;
  }
  std::string longest = "7";
  for (int slot = 1; slot <= 16; ++slot) longest += "," + std::to_string(slot);
  EXPECT_TRUE(ParseGrant(longest, 20));
  EXPECT_FALSE(ParseGrant(longest + ",17", 20));
}

TEST(ShareTest, OnlyGrantedSlotsAgree) {
  EXPECT_EQ(AgreedPermitSlot(Grants{{}, {1}, {2, 1}, {2}, {2}}, 3), 2);
  EXPECT_EQ(AgreedPermitSlot(Grants{{1, 2}, {2, 1}, {}}, 2), 0) << "a free slot is no grant";
}

TEST(ShareTest, TheLikeliestSlotIsFreeOnMostNodes) {
  for (unsigned choice = 0; choice < 6; ++choice) {
    EXPECT_EQ(MostOfferedPermitSlot(Grants{{1, 3}, {2, 3}, {3, 1}}, choice), 3);
  }
  EXPECT_EQ(MostOfferedPermitSlot(Grants{{}, {2}, {1}}, 0), 2);
  EXPECT_EQ(MostOfferedPermitSlot(Grants{{}, {2}, {1}}, 1), 1);
  EXPECT_EQ(MostOfferedPermitSlot(Grants(3), 0), 0);
}

TEST(ShareTest, ATokenTellsTheKindAndTheSlot) {
  const std::string nonce(32, 'a');
  EXPECT_FALSE(ShareOfToken(nonce).value().is_shared);
  for (const int slot : {0, 1, 1'000}) {
    const Share share = ShareOfToken(nonce + TokenSuffix(slot)).value();
    EXPECT_TRUE(share.is_shared);
    EXPECT_EQ(share.slot, slot);
  }
  for (const char* suffix : {"-", "1", "+1", "--1", "-01", "-1001", "-1 ", "-x"}) {
    EXPECT_FALSE(ShareOfToken(nonce + suffix)) << suffix;
  }
}

TEST(ShareTest, HoldersInWords) {
  EXPECT_EQ(HoldersText(1, 0), "1 reader");
  EXPECT_EQ(HoldersText(3, 0), "3 readers");
  EXPECT_EQ(HoldersText(1, 1), "1 of 1 permit");
  EXPECT_EQ(HoldersText(4, 5), "4 of 5 permits");
}

}  // namespace
}  // namespace holdfast::core::share_test
