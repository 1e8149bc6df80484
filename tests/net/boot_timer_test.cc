// A timer on the clock that runs on while the machine sleeps.
#include "net/boot_timer.h"

#include "net/suite.h"

namespace holdfast::testing::boot_timer_test {
namespace {

// Else one moment without memory would end all extensions.
TEST(BootTimer, GoesOnAfterAnException) {
  asio::io_context io;
  const auto owner = std::make_shared<int>();
  net::BootTimer timer(io.get_executor());
  int calls = 0;
  const auto on_time = [&] {
    if (++calls == 1) throw std::bad_alloc();
    timer.Close();
  };
  ASSERT_TRUE(timer.Open(owner, on_time).ok());
  timer.EnsureBy(net::Now());
  EXPECT_THROW(io.run(), std::bad_alloc);
  io.run();
  EXPECT_EQ(calls, 2);
}

}  // namespace
}  // namespace holdfast::testing::boot_timer_test
