// Misuse of the event loop and of connections. Builds without assertions have nothing to test here.
#include <unistd.h>

#include "base/assert.h"
#include "net/dialer.h"
#include "net/poll_set_harness.h"
#include "net/suite.h"
#include "redis/wire/link.h"
#include "redis/wire/session.h"

namespace holdfast::net::invariants_test {
namespace {

using core::BrokenInvariant;

// Keeps a dialer away from the network.
absl::StatusOr<UniqueFd> NoSocket(const Endpoint&) { return absl::UnavailableError("no socket"); }

class SilentOwner final : public wire::Link::Owner {
  void OnEnd(core::NodeProblem) override {}
  void OnReply(core::Tag, core::ReplyView) override {}
  void OnNoReply(core::Tag) override {}
};

class InvariantsTest : public PollSetTest {
 protected:
  std::shared_ptr<wire::Link> NewLink() {
    return std::make_shared<wire::Link>(io_.get_executor(), wire::LinkOptions{.shortcut = NoSocket},
                                        owner_);
  }

  std::shared_ptr<wire::Session> NewSession(ReconnectStrategy reconnect) {
    wire::SessionOptions options;
    options.reconnect = std::move(reconnect);
    return std::make_shared<wire::Session>(io_.get_executor(), std::move(options),
                                           std::make_shared<core::FixedLocator>(Endpoint()),
                                           [](const ConnectionEvent&) {});
  }

  SilentOwner owner_;
};

TEST_F(InvariantsTest, OnlyAHandlerOfTheLoopAnswers) {
  if (!core::kAssertions) return;
  detail::IoLoop loop(/*busy_poll=*/false);
  detail::IoLoop::Call call;
  EXPECT_THROW(loop.Answer(call), BrokenInvariant);
}

TEST_F(InvariantsTest, ASocketIsRemovedBeforeItIsClosed) {
  if (!core::kAssertions) return;
  const auto a = Join("a");
  const auto b = std::make_shared<Member>(*set_, log_, "b");
  // Closes the socket of `a`, and gives its number to that of `b`.
  ASSERT_EQ(dup2(b->socket(), a->socket()), a->socket());
  EXPECT_THROW(set_->Add(a->socket(), b), BrokenInvariant);
  a->Leave();
  RunOut();
}

TEST_F(InvariantsTest, OnlySocketsInTheSetAreAwaited) {
  if (!core::kAssertions) return;
  const Member outsider(*set_, log_, "outsider");
  EXPECT_THROW(set_->AwaitRoom(outsider.socket()), BrokenInvariant);
  EXPECT_THROW(set_->SetAwaited(outsider.socket(), false), BrokenInvariant);
}

TEST_F(InvariantsTest, ADialerDialsOnce) {
  if (!core::kAssertions) return;
  const auto dialer =
      std::make_shared<Dialer>(io_.get_executor(), kDeadline, AddressChoice(), NoSocket);
  const auto ignore = [](const std::string&, UniqueFd) {};
  dialer->Dial(Endpoint(), ignore);
  RunOut();
  EXPECT_THROW(dialer->Dial(Endpoint(), ignore), BrokenInvariant);
}

TEST_F(InvariantsTest, ALinkIsStartedOnce) {
  if (!core::kAssertions) return;
  const auto link = NewLink();
  link->Start(Endpoint(), std::nullopt);
  RunOut();
  EXPECT_THROW(link->Start(Endpoint(), std::nullopt), BrokenInvariant);
}

TEST_F(InvariantsTest, ALinkIsNotReadyBeforeItsHandshake) {
  if (!core::kAssertions) return;
  const auto link = NewLink();
  EXPECT_THROW(link->SetReady(kDeadline), BrokenInvariant);
  EXPECT_THROW(link->DetachSocket(), BrokenInvariant);
}

TEST_F(InvariantsTest, ASessionHasAReconnectStrategy) {
  if (!core::kAssertions) return;
  EXPECT_THROW(NewSession(nullptr), BrokenInvariant);
}

TEST_F(InvariantsTest, AUnitHasACallback) {
  if (!core::kAssertions) return;
  const auto session = NewSession(NeverReconnect());
  EXPECT_THROW(session->Send({.commands = {Command("PING")}}), BrokenInvariant);
}

}  // namespace
}  // namespace holdfast::net::invariants_test
