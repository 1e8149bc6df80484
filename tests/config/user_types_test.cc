// Templates of the public headers accept the users' own types, such as test doubles.
#include "config/suite.h"
#include "holdfast/command.h"
#include "holdfast/held.h"

namespace holdfast::user_types_test {
namespace {

struct FakeLock {
  std::span<const std::string> names() const { return {}; }
  std::span<const std::uint64_t> fences() const { return {}; }
  std::uint64_t fence() const { return 7; }
  std::stop_token lost() const { return {}; }
  std::chrono::nanoseconds valid_for() const { return std::chrono::seconds(1); }
};
struct FakePermit : FakeLock {
  int slot() const { return 3; }
};
struct FakeWithOtherSlot : FakeLock {
  std::string slot() const { return "morning"; }
};

TEST(UserTypesTest, HeldNeedsNoSlot) {
  const FakeLock lock;
  EXPECT_EQ(Held(lock).fence(), 7U);
  EXPECT_EQ(Held(lock).slot(), 0);
  EXPECT_EQ(Held(FakePermit()).slot(), 3);
  EXPECT_EQ(Held(FakeWithOtherSlot()).slot(), 0);
}

TEST(UserTypesTest, ATextWithAMemberFirstIsOneWord) {
  struct Name {
    operator std::string_view() const { return first; }  // NOLINT(google-explicit-constructor)
    std::string first;
  };
  EXPECT_EQ(Command("MGET").AddAll(std::vector<Name>{{"ann"}}), Command("MGET", "ann"));
}

}  // namespace
}  // namespace holdfast::user_types_test
