// Hundreds of locks in flight, when the loop wakes up only for the node that decides
// (core::Engine::QuorumCompletingNode).
#include "server/suite.h"

namespace holdfast::testing::crowd_test {
namespace {

using Clock = std::chrono::steady_clock;

constexpr int kInFlight = 300;

// Acquires and releases, each name again and again.
class Crowd {
 public:
  explicit Crowd(const Nodes& nodes)
      : client_(Client::Create(io_.get_executor(),
                               {.nodes = nodes.urls(), .command_timeout = kPatience})) {
    EXPECT_THAT(client_, IsOk());
  }

  // Runs `pairs` pairs and returns the longest acquisition time.
  Clock::duration Run(int pairs) {
    to_start_ = to_finish_ = pairs;
    longest_ = {};
    for (int i = 0; i < kInFlight; ++i) Start("name " + std::to_string(i));
    io_.restart();
    io_.run_for(30s);
    EXPECT_EQ(to_finish_, 0);
    return longest_;
  }

  // Waits until every node grants a lock. A node that is still connecting, or that has a backlog
  // after a pause, gets no requests, so the other two would have no node to spare.
  void AwaitAllNodes() {
    EXPECT_TRUE(Eventually([&] {
      bool all_grant = false;
      client_->Probe([&](const absl::StatusOr<std::vector<NodeVote>>& votes) {
        const auto grants = [](const NodeVote& vote) { return vote.vote == Vote::kGranted; };
        all_grant = votes.ok() && std::ranges::all_of(*votes, grants);
        io_.stop();
      });
      io_.restart();
      io_.run();
      return all_grant;
    }));
  }

 private:
  void Start(const std::string& name) {
    if (to_start_ == 0) return;
    --to_start_;
    const Clock::time_point start = Clock::now();
    client_->Acquire(name, {}, [this, name, start](absl::StatusOr<Lock> lock) {
      longest_ = std::max(longest_, Clock::now() - start);
      ASSERT_THAT(lock, IsOk());
      lock->Release([this, name](const absl::Status& status) {
        EXPECT_THAT(status, IsOk());
        if (--to_finish_ == 0) return io_.stop();
        Start(name);
      });
    });
  }

  asio::io_context io_{1};
  absl::StatusOr<Client> client_;
  int to_start_ = 0;
  int to_finish_ = 0;
  Clock::duration longest_{};
};

// If any node falls silent, even the deciding node, the other nodes decide long before the silence
// is noticed, or the ttl of 10 s ends the attempt.
TEST(CrowdTest, NobodyWaitsForANodeThatHasFallenSilent) {
  Nodes nodes(3);
  Crowd crowd(nodes);
  crowd.Run(10 * kInFlight);
  for (int i = 0; i < 3; ++i) {
    crowd.AwaitAllNodes();
    nodes[i].Stop();
    EXPECT_LT(crowd.Run(10 * kInFlight), 5s) << i;
    nodes[i].Continue();
    crowd.Run(10 * kInFlight);
  }
}

}  // namespace
}  // namespace holdfast::testing::crowd_test
