#include "cli/common/signals.h"

#include <asio/io_context.hpp>

#include "cli/program.h"

namespace holdfast::cli::signals_test {
namespace {

// The test fails if an event takes longer.
constexpr std::chrono::seconds kDeadline{10};

TEST(SignalsTest, StoppedOnesLetTheLoopEndAlsoWhereOneHasJustCome) {
  asio::io_context io;
  Signals signals(io);
  signals.Catch({SIGUSR1});
  ASSERT_EQ(raise(SIGUSR1), 0);
  ASSERT_EQ(io.run_one_for(kDeadline), 1U) << "what posts the handler";
  signals.Stop();
  io.run_for(kDeadline);
  EXPECT_TRUE(io.stopped()) << "something is still waited for";
}

}  // namespace
}  // namespace holdfast::cli::signals_test
