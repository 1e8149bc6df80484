// Fixtures that several tests on real servers share.
#ifndef HOLDFAST_TESTS_SERVER_FIXTURES_H_
#define HOLDFAST_TESTS_SERVER_FIXTURES_H_

#include "server/suite.h"

namespace holdfast::testing {

// Runs `io` until all servers grant `client` locks, as NewClient waits for a blocking client.
inline void AwaitAllServers(asio::io_context& io, const Client& client) {
  EXPECT_TRUE(Eventually([&] {
    std::optional<bool> are_all_ready;
    client.Nodes([&](const absl::StatusOr<std::vector<NodeStatus>>& nodes) {
      are_all_ready = nodes.ok() && std::ranges::all_of(*nodes, &NodeStatus::ready);
    });
    while (!are_all_ready.has_value()) {
      io.run_one();
      io.restart();
    }
    return *are_all_ready;
  }));
}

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
    AwaitAllServers(io_, *client_);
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
