// What the tests of event loops share. It includes no Asio, because old versions of Boost.Asio
// cannot be in one file with standalone Asio.
#ifndef HOLDFAST_TESTS_LOOPS_FIXTURE_H_
#define HOLDFAST_TESTS_LOOPS_FIXTURE_H_

#include <future>

#include "holdfast/sync.h"
#include "support/eventually.h"
#include "support/redis_server.h"
#include "support/status_matchers.h"

namespace holdfast::testing {

using Acquired = absl::StatusOr<BlockingLock>;

inline constexpr std::chrono::minutes kLongWait{10};

inline auto IsCancelled() { return StatusIs(absl::StatusCode::kCancelled); }

template <class Result>
Result Await(std::future<Result> future) {
  if (future.wait_for(kPatience) != std::future_status::ready) {
    ADD_FAILURE() << "the call has no result";
    std::abort();
  }
  return future.get();
}

class EventLoopTest : public ::testing::Test {
 protected:
  ClientOptions Options() const { return {.nodes = {server_.url()}, .command_timeout = kPatience}; }
  BlockingClient Connect() const { return BlockingClient::Create(Options()).value(); }

  // Takes the lock as another process would.
  BlockingLock Hold(const std::string& name) const {
    return other_.Acquire(name, {.ttl = 30s, .wait = kPatience, .auto_extend = true}).value();
  }

  bool IsTaken(const std::string& name) {
    return server_.Command({"EXISTS", "lock:" + name}) == "1";
  }
  // The locks that tests expect to be given back last far longer than this waits.
  bool BecomesFree(const std::string& name) {
    return Eventually([&] { return !IsTaken(name); }, 20s);
  }
  bool AllBecomeFree() {
    return Eventually([&] { return server_.Command({"KEYS", "lock:*"}).empty(); });
  }
  bool QueueBecomes(const std::string& name, int length) const {
    return Eventually([&] { return other_.Inspect(name)->nodes[0].queue_length == length; });
  }

  // Waits for the client's callbacks that are due, by making a round trip behind them.
  static void AwaitCallbacks(const BlockingClient& client) {
    EXPECT_THAT(client.Inspect("any"), IsOk());
  }

  RedisServer server_;
  const BlockingClient other_ = Connect();
};

// Lets the other threads run for a time that varies with `round`. This chooses a moment, and waits
// for no condition.
inline void Dawdle(int round) {
  const auto end = std::chrono::steady_clock::now() + (round % 300) * 3us;
  while (std::chrono::steady_clock::now() < end) std::this_thread::yield();
}

// Takes and releases the lock `name` with the Client of standalone Asio, on a thread of its own.
std::future<absl::StatusOr<std::uint64_t>> LockWithStandaloneAsio(ClientOptions options,
                                                                  std::string name);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_LOOPS_FIXTURE_H_
