#include "base/pool.h"

#include "core/suite.h"

namespace holdfast::core::pool_test {
namespace {

struct Item {
  bool used = false;
  int value = 0;
};

TEST(PoolTest, ReusesASlotWithItsAddress) {
  Pool<Item> pool;
  const auto first = pool.Take();
  const Item* const address = &pool[first];
  pool.Take();
  pool.GiveBack(first);
  EXPECT_FALSE(pool.InUse(first));
  EXPECT_FALSE(pool.InUse(2));
  EXPECT_EQ(pool.in_use(), 1U);
  EXPECT_EQ(&pool[pool.Take()], address);
}

TEST(PoolTest, AssertsThatASlotIsInUse) {
  if (!kAssertions) GTEST_SKIP() << "this build has no assertions";
  Pool<Item> pool;
  const auto number = pool.Take();
  const SlotPtr<Item> item = &pool[number];
  EXPECT_EQ(item->value, 0);
  pool.GiveBack(number);
  EXPECT_THROW(pool[number], BrokenInvariant);
  EXPECT_THROW(*item, BrokenInvariant);
}

}  // namespace
}  // namespace holdfast::core::pool_test
