// What the tests of readers and permits on real servers have in common.
#ifndef HOLDFAST_TESTS_SERVER_SHARE_HARNESS_H_
#define HOLDFAST_TESTS_SERVER_SHARE_HARNESS_H_

#include "server/suite.h"

namespace holdfast::testing {

inline constexpr AcquireOptions kToWrite = {.ttl = kPatience, .gives_way = false};
inline constexpr AcquireOptions kToRead = {.ttl = kPatience, .shared = true};
constexpr AcquireOptions OneOf(int permits) { return {.ttl = kPatience, .max_holders = permits}; }

// All locks have the name "a".
class ShareTest : public ::testing::Test {
 protected:
  using Waiter = std::future<absl::StatusOr<BlockingLock>>;

  // Returns when all nodes have answered, so that another client finds the same on each of them.
  BlockingLock Take(const AcquireOptions& options) {
    BlockingLock lock = alice_.Acquire("a", options).value();
    EXPECT_TRUE(OnAllNodes({"EXISTS", "lock:a"}, "1"));
    if (lock.shared() || lock.slot() > 0) {
      EXPECT_TRUE(OnAllNodes({"HEXISTS", "lock:a", NonceOf(lock)}, "1"));
    }
    return lock;
  }

  // Starts a client that waits, and returns when it has place number `position` in the queue.
  Waiter Wait(AcquireOptions options, int position, const std::stop_token& cancel = {}) {
    options.wait = kPatience / 2;
    Waiter waiter =
        std::async(std::launch::async, [client = NewClient(nodes_, "waiter"), options, cancel] {
          return client.Acquire("a", options, cancel);
        });
    // A client may have two places for a moment.
    constexpr char kCountClients[] =
        "local seen, n = {}, 0 for _, place in ipairs(redis.call('ZRANGE', KEYS[1], 0, -1)) do "
        "local client = place:sub(34, 49) n, seen[client] = n + (seen[client] or 1), 0 end return "
        "n";
    EXPECT_TRUE(
        OnAllNodes({"EVAL", kCountClients, "1", "holdfast:wait:lock:a"}, std::to_string(position)));
    for (const auto& node : nodes_) {
      EXPECT_TRUE(!node->runs() || Eventually([&] { return TicketsHavePassed(*node); }));
    }
    return waiter;
  }

  static bool Waits(const Waiter& waiter) {
    return waiter.wait_for(std::chrono::seconds(0)) == std::future_status::timeout;
  }

  static std::string NonceOf(const BlockingLock& lock) {
    return std::string(lock.token().substr(0, 32));
  }

  // Waits until all running nodes give this answer.
  bool OnAllNodes(const std::vector<std::string>& command, const std::string& answer) {
    return Eventually(
        [&] {
          return std::all_of(nodes_.begin(), nodes_.end(), [&](const auto& node) {
            return !node->runs() || node->Command(command) == answer;
          });
        },
        kPatience / 2);
  }
  bool BecomesFree() { return OnAllNodes({"EXISTS", "lock:a"}, "0"); }

  // A slow node that lacks the script to acquire would not get its text once the others have
  // decided. Without the script to release, a second attempt would overtake the release of the
  // first.
  void SetUp() override {
    for (const auto& node : nodes_) {
      node->Command({"SCRIPT", "LOAD", core::kShareAcquireScript.Text()});
      node->Command({"SCRIPT", "LOAD", core::kShareReleaseScript.Text()});
    }
  }

  Nodes nodes_{3};
  BlockingClient alice_ = NewClient(nodes_, "alice");
  BlockingClient bob_ = NewClient(nodes_, "bob");
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SERVER_SHARE_HARNESS_H_
