// Tests that the store refuses stale tokens, and that its check can fail.
#include "sim/locks/checks/fenced_store.h"

#include "sim/suite.h"

namespace holdfast::core::fenced_store_test {
namespace {

class FencedStoreTest : public ::testing::Test {
 protected:
  LuaRunner lua_;
  FencedStore store_{lua_};
};

TEST_F(FencedStoreTest, CountsWhatOneHolderAfterTheOtherWrites) {
  EXPECT_THAT(store_.Open(5), Optional(0));
  EXPECT_EQ(store_.Write(5, 0), "");
  EXPECT_THAT(store_.Open(6), Optional(1));
  EXPECT_EQ(store_.Write(6, 1), "");
  EXPECT_EQ(store_.writes(), 2);
}

TEST_F(FencedStoreTest, RefusesWhoWasOvertaken) {
  EXPECT_THAT(store_.Open(5), Optional(0));
  EXPECT_THAT(store_.Open(6), Optional(0));
  EXPECT_EQ(store_.Write(5, 0), "");
  EXPECT_EQ(store_.refused(), 1);
  EXPECT_EQ(store_.Open(5), std::nullopt);
  EXPECT_EQ(store_.Write(6, 0), "");
  EXPECT_EQ(store_.writes(), 1);
}

TEST_F(FencedStoreTest, SeesThatTwoHoldersWithOneTokenLoseAnUpdate) {
  EXPECT_THAT(store_.Open(5), Optional(0));
  EXPECT_THAT(store_.Open(5), Optional(0));
  EXPECT_EQ(store_.Write(5, 0), "");
  EXPECT_THAT(store_.Write(5, 0), HasSubstr("lost an update"));
}

TEST_F(FencedStoreTest, BeginsAnewWithTheTokens) {
  EXPECT_THAT(store_.Open(5), Optional(0));
  EXPECT_EQ(store_.Write(5, 0), "");
  store_.Forget();
  EXPECT_THAT(store_.Open(3), Optional(0));
  EXPECT_EQ(store_.Write(3, 0), "");
}

}  // namespace
}  // namespace holdfast::core::fenced_store_test
