// A new login on an open connection, against a server that the test plays.
#include "net/suite.h"
#include "redis/wire/login.h"

namespace holdfast::net::link_login_test {
namespace {

using State = wire::LinkLogin::State;

// Has sent AUTH with a second password, followed by the commands 1 and 2.
class RenewalTest : public ::testing::Test, private core::Pipeline::Receiver {
 protected:
  void SetUp() override {
    ASSERT_TRUE(
        testing::Eventually([&] { return login_.Advance(Now(), core::kNever) == State::kSent; }));
    Receive("+OK\r\n");
    pipeline_.StartWrite();
    *password_ = 2;
    ASSERT_TRUE(testing::Eventually(
        [&] { return login_.Renew(Now(), core::kNever) && pipeline_.unwritten() > 0; }));
    for (const core::Tag tag : {1, 2}) pipeline_.Command(tag, {{"GET", "k"}}, core::kNever);
  }

  void Receive(const std::string& bytes) { EXPECT_TRUE(pipeline_.Receive(bytes, *this)); }
  bool IsAccepted() { return source_->Poll(Now()).accepted; }

  std::vector<std::string> replies_;  // Each is the tag and the text.
  bool ended_ = false;

 private:
  void OnReply(core::Tag tag, core::ReplyView reply) override {
    if (ended_) return;
    if (!std::exchange(ready_, true)) {
      EXPECT_EQ(login_.OnReply(reply, Now()), State::kDone);
    } else if (tag == core::kLinkTag) {
      ended_ = !login_.OnRenewed(reply, Now());
    } else {
      replies_.push_back(std::to_string(tag) + std::string(reply.text()));
    }
  }
  void OnNoReply(core::Tag /*tag*/) override {}

  std::shared_ptr<std::atomic<int>> password_ = std::make_shared<std::atomic<int>>(1);
  std::shared_ptr<wire::LoginSource> source_ = wire::LoginSource::For(
      [password = password_](const Endpoint&) {
        return Credentials{"ann", std::to_string(*password),
                           std::chrono::system_clock::now() + std::chrono::milliseconds(200)};
      },
      Endpoint());
  Endpoint endpoint_;
  core::Pipeline pipeline_;
  wire::LinkLogin login_{source_, endpoint_, pipeline_, Now()};
  bool ready_ = false;
};

TEST_F(RenewalTest, Accepted) {
  Receive("+OK\r\n-NOPERM no ping\r\n+a\r\n+b\r\n");
  EXPECT_THAT(replies_, ElementsAre("1a", "2b"));
  EXPECT_TRUE(IsAccepted());
}

TEST_F(RenewalTest, Refused) {
  Receive("-WRONGPASS no\r\n+PONG\r\n+a\r\n+b\r\n");
  EXPECT_THAT(replies_, ElementsAre("1a", "2b"));
  EXPECT_FALSE(IsAccepted());
}

TEST_F(RenewalTest, RefusedWithoutAReply) {
  Receive("+PONG\r\n+a\r\n+b\r\n");
  EXPECT_THAT(replies_, ElementsAre("1a", "2b"));
  EXPECT_FALSE(IsAccepted());
}

TEST_F(RenewalTest, AnErrorThatEitherCommandMayGetEndsTheConnection) {
  Receive("-NOPERM no ping\r\n+a\r\n+b\r\n");
  EXPECT_TRUE(ended_);
  EXPECT_THAT(replies_, IsEmpty());
}

}  // namespace
}  // namespace holdfast::net::link_login_test
