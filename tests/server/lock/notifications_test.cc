// The subscriptions of clients that wait in queues.
#include "lock/notifications.h"

#include "server/suite.h"

namespace holdfast::testing::notifications_test {
namespace {

class NotificationsTest : public ::testing::Test, public detail::Notifications::Owner {
 protected:
  NotificationsTest() {
    Listen("c");
    RunUntil([this] { return !said_.empty(); });
  }
  ~NotificationsTest() override {
    notices_->Close();
    io_.run_for(10ms);
  }
  void Listen(const std::string& channel) {
    notices_->Listen(0, {std::make_shared<core::FixedLocator>(*ParseUrl(server_.url())), channel});
  }
  void SetAcl(const std::string& rule) { server_.Command({"ACL", "SETUSER", "default", rule}); }
  void RunUntil(const std::function<bool()>& done) {
    const auto end = std::chrono::steady_clock::now() + 10s;
    io_.restart();
    while (!done() && std::chrono::steady_clock::now() < end) io_.run_one_for(100ms);
    EXPECT_TRUE(done());
  }
  // Publishes all messages at once.
  void Publish(int count, const std::string& text) {
    server_.Command({"EVAL", "for _ = 1, ARGV[1] do redis.call('PUBLISH', 'c', ARGV[2]) end", "0",
                     std::to_string(count), text});
  }

  asio::io_context io_;
  std::vector<std::string> said_;
  std::string failure_;

 private:
  void OnListening(int /*node*/, bool listening) override {
    said_.emplace_back(listening ? "listens" : "lost");
  }
  void OnSubscriptionFailed(int /*node*/, std::string_view why) override { failure_ = why; }
  void OnNotification(int /*node*/, std::string_view text, bool persisted) override {
    said_.emplace_back(persisted ? text : "unproven");
  }

  RedisServer server_;
  std::shared_ptr<detail::Notifications> notices_ = std::make_shared<detail::Notifications>(
      io_.get_executor(), *this, 1, wire::LinkOptions(), "");
};

TEST_F(NotificationsTest, BringWhatIsPublished) {
  Publish(2, "turn");
  RunUntil([this] { return said_.size() == 3; });
  EXPECT_THAT(said_, ElementsAre("listens", "turn", "turn"));
}

TEST_F(NotificationsTest, ARefusedSubscriptionCanBeRepeatedButNotDoubled) {
  SetAcl("resetchannels");
  RunUntil([this] { return said_.size() == 2; });
  SetAcl("allchannels");
  Listen("c");
  Listen("c");
  RunUntil([this] { return said_.back() == "listens"; });
  Listen("c");
  Publish(1, "turn");
  RunUntil([this] { return said_.back() == "turn"; });
  EXPECT_THAT(said_, ElementsAre("listens", "lost", "lost", "listens", "turn"));
  EXPECT_THAT(failure_, HasSubstr("NOPERM"));
}

// A durable server may have sent the notices before persisting the hand-over.
TEST_F(NotificationsTest, ThoseThatMayHaveWaitedInTheServerProveNothing) {
  Publish(100, std::string(10'000, 'x'));
  RunUntil([this] { return said_.size() == 101; });
  EXPECT_EQ(std::ranges::count(said_, "unproven"), 100);
  const std::size_t before = said_.size();
  RunUntil([&] {
    Publish(1, "turn");
    io_.run_for(20ms);
    return said_.back() == "turn";
  });
  EXPECT_GT(said_.size(), before);
}

}  // namespace
}  // namespace holdfast::testing::notifications_test
