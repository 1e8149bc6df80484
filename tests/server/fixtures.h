// Fixtures that several tests on real servers share.
#ifndef HOLDFAST_TESTS_SERVER_FIXTURES_H_
#define HOLDFAST_TESTS_SERVER_FIXTURES_H_

#include "server/suite.h"

namespace holdfast::testing {

// A test that drives its own event loop.
class LoopTest : public ::testing::Test {
 protected:
  // Runs the loop until `done`.
  bool RunUntil(const std::function<bool()>& done, std::chrono::milliseconds deadline = kPatience) {
    return Eventually(
        [&] {
          io_.restart();
          io_.poll();
          return done();
        },
        deadline);
  }

  // Runs `coroutine` to its end; what it throws fails the test.
  void Run(asio::awaitable<void> coroutine) {
    bool ended = false;
    asio::co_spawn(io_, std::move(coroutine), [&](std::exception_ptr error) {
      EXPECT_EQ(error, nullptr);
      ended = true;
    });
    EXPECT_TRUE(RunUntil([&] { return ended; }));
  }

  asio::io_context io_;
};

class AsyncClientTest : public LoopTest {
 protected:
  AsyncClientTest() {
    auto client = Client::Create(
        io_.get_executor(),
        {.nodes = nodes_.urls(), .owner = "alice", .command_timeout = kPatientTimeout});
    EXPECT_THAT(client, IsOk());
    client_.emplace(*std::move(client));
  }

  Nodes nodes_{3};
  std::optional<Client> client_;
};

// The exit status of `child`, which is killed when it does not end.
inline int StatusOf(pid_t child) {
  int status = -1;
  if (!Eventually([&] { return waitpid(child, &status, WNOHANG) == child; })) {
    kill(child, SIGKILL);
    waitpid(child, nullptr, 0);
    ADD_FAILURE() << "the child hangs";
  }
  return status;
}

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SERVER_FIXTURES_H_
