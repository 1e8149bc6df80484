// Every kind of connection asks its locator before each try, and uses the answer.
#include "redis/core/locator.h"

#include "lock/group.h"
#include "redis/wire/session.h"
#include "redis/wire/subscriber.h"
#include "server/suite.h"

namespace holdfast::testing::locator_test {
namespace {

// Gives the answer that the test has set: inside the call, or in a later turn of the loop.
struct TestLocator final : core::Locator {
  explicit TestLocator(asio::io_context& loop) : io(loop) {}

  void Locate(core::TimePoint, Located done) override {
    ++asked;
    if (!posts) return done(answer);
    asio::post(io, [this, done = std::move(done)]() mutable { done(answer); });
  }

  asio::io_context& io;
  absl::StatusOr<Endpoint> answer;
  bool posts = true;
  std::size_t asked = 0;
};

// Starts one connection, whose name on the server is "located", on a loop that the test runs.
class LocatorTest : public ::testing::Test, public core::NodeConnection::Listener {
 protected:
  LocatorTest() {
    options_.login.client_name = "located";
    options_.max_queued = 1;
    options_.reconnect = [this](int, const absl::Status& why) {
      failures_.emplace_back(why.message());
      return ReconnectDecision::After(10ms);
    };
  }
  ~LocatorTest() override {
    if (connection_) connection_->Close({Vote::kDown, "the test has ended"});
    if (session_) session_->Disconnect();
    if (subscriber_) subscriber_->End(absl::CancelledError("the test has ended"));
    Poll();
  }

  void StartConnection() {
    connection_ = detail::MakeConnection(
        io_.get_executor(), 0, locator_, "",
        detail::ConnectionOptions{.policy = {.client_name = "located"}, .link = options_.link},
        *this);
    connection_->ShortenBackoff(core::kNever);
    connection_->Start();
  }
  void StartSession() {
    session_ = std::make_shared<wire::Session>(io_.get_executor(), options_, locator_,
                                               [this](const ConnectionEvent& event) {
                                                 if (event.kind == ConnectionEvent::Kind::kReady) {
                                                   ++connected_;
                                                 }
                                               });
    session_->Start();
  }
  void StartSubscriber() {
    const SubscriptionHandler handler([](const Message&) {}, [this] { ++connected_; },
                                      [](const absl::Status&) {});
    subscriber_ = std::make_shared<wire::Subscriber>(io_.get_executor(), options_, locator_);
    subscriber_->Subscribe(std::make_shared<wire::Listener>(handler), "channel", core::kNever,
                           [this](const absl::Status& status) { connected_ += status.ok(); });
  }

  // Sends PING on the session. The result goes to `pinged_`.
  void Ping() {
    wire::CommandBatch unit = {.deadline = net::Now() + kPatience};
    unit.Add("PING");
    unit.done = [this](absl::StatusOr<wire::Replies> replies) { pinged_ = replies.status(); };
    session_->Send(std::move(unit));
  }

  void Poll() {
    io_.restart();
    io_.poll();
  }
  bool Await(const std::function<bool()>& condition) {
    return Eventually([&] {
      Poll();
      return condition();
    });
  }
  bool Connects(int times) {
    return Await([&] { return connected_ >= times; });
  }
  bool Fails(std::size_t times) {
    return Await([&] { return failures_.size() >= times; });
  }

  asio::io_context io_;
  const std::shared_ptr<TestLocator> locator_ = std::make_shared<TestLocator>(io_);
  wire::SessionOptions options_;
  std::shared_ptr<core::NodeConnection> connection_;
  std::shared_ptr<wire::Session> session_;
  std::shared_ptr<wire::Subscriber> subscriber_;
  int connected_ = 0;
  std::vector<std::string> failures_;
  Vote vote_ = Vote::kPending;
  std::optional<absl::Status> pinged_;

 private:
  void OnReady(int, const core::HandshakeResult&) override { ++connected_; }
  void OnDown(int, core::NodeProblem problem) override {
    failures_.push_back(problem.reason);
    vote_ = problem.vote;
  }
  void OnReply(int, core::Tag, core::ReplyView) override {}
  void OnNoReply(int, core::Tag) override {}
  std::uint64_t Random() override { return 0; }
};

// The parameters: the kind of connection, and whether the locator answers in a later turn.
class EachConnection : public LocatorTest,
                       public ::testing::WithParamInterface<std::tuple<std::string, bool>> {
 protected:
  void Start(absl::StatusOr<Endpoint> answer) {
    const auto& [kind, posts] = GetParam();
    locator_->answer = std::move(answer);
    locator_->posts = posts;
    if (kind == "Connection") StartConnection();
    if (kind == "Session") StartSession();
    if (kind == "Subscriber") StartSubscriber();
  }
};

INSTANTIATE_TEST_SUITE_P(
    Locator, EachConnection,
    ::testing::Combine(::testing::Values("Connection", "Session", "Subscriber"), ::testing::Bool()),
    [](const auto& test) {
      return std::get<0>(test.param) + (std::get<1>(test.param) ? "Later" : "");
    });

void DropClients(RedisServer& server) {
  for (const char* type : {"normal", "pubsub"}) server.Command({"CLIENT", "KILL", "TYPE", type});
}

TEST_P(EachConnection, FollowsAChangedAddressAndDatabase) {
  RedisServer first;
  RedisServer second;
  Start(ParseUrl(first.url()));
  ASSERT_TRUE(Connects(1));
  locator_->answer = ParseUrl(second.url("", "/3"));
  DropClients(first);
  ASSERT_TRUE(Connects(2));
  EXPECT_THAT(second.Command({"CLIENT", "LIST"}), ContainsRegex("name=located [^\n]* db=3 "));
  EXPECT_THAT(first.Command({"CLIENT", "LIST"}), Not(HasSubstr("name=located")));
  EXPECT_EQ(locator_->asked, failures_.size() + 1);
}

TEST_P(EachConnection, FollowsAChangedPassword) {
  RedisServer server(ServerSetup{.password = "old"});
  Start(ParseUrl(server.url(":old@")));
  ASSERT_TRUE(Connects(1));
  ASSERT_EQ(server.Command({"ACL", "SETUSER", "default", "resetpass", ">new"}), "OK");
  DropClients(server);
  ASSERT_TRUE(Fails(3));
  EXPECT_THAT(failures_, Contains(HasSubstr("it rejected the user name or the password")));
  locator_->answer = ParseUrl(server.url(":new@"));
  ASSERT_TRUE(Connects(2));
  EXPECT_EQ(locator_->asked, failures_.size() + 1);
}

TEST_P(EachConnection, FollowsAChangeToTls) {
  const TempDir dir;
  const CertificateAuthority authority;
  const CertificateFiles files = WriteTo(dir, "node", authority.Issue({.ips = {"127.0.0.1"}}));
  const std::string ca_file = authority.WriteTo(dir);
  RedisServer server(ServerSetup{.tls_certificate_file = files.certificate,
                                 .tls_key_file = files.key,
                                 .tls_ca_file = ca_file});
  const auto tls = net::TlsContext::Create({.ca_file = ca_file});
  ASSERT_TRUE(tls.ok()) << tls.status();
  options_.link.tls = *tls;
  Start(ParseUrl(server.url()));
  ASSERT_TRUE(Connects(1));
  locator_->answer = ParseUrl(server.tls_url());
  DropClients(server);
  ASSERT_TRUE(Connects(2));
  EXPECT_THAT(server.Command({"CLIENT", "LIST"}), HasSubstr("laddr=" + server.tls_address()));
}

TEST_P(EachConnection, CountsAnErrorOfTheLocatorAsAFailedTry) {
  RedisServer server;
  Start(absl::UnavailableError("no master is known"));
  ASSERT_TRUE(Fails(2));
  EXPECT_EQ(failures_[0], "no master is known");
  locator_->answer = ParseUrl(server.url());
  ASSERT_TRUE(Connects(1));
  EXPECT_EQ(locator_->asked, failures_.size() + 1);
}

TEST_F(LocatorTest, ItsErrorDecidesTheVoteOfTheNode) {
  locator_->posts = false;
  locator_->answer = absl::DeadlineExceededError("too late");
  StartConnection();
  std::vector<Vote> votes = {vote_};
  for (const absl::Status& error :
       {absl::PermissionDeniedError("a"), absl::FailedPreconditionError("b"),
        absl::UnauthenticatedError("c")}) {
    locator_->answer = error;
    ASSERT_TRUE(Fails(failures_.size() + 1));
    votes.push_back(vote_);
  }
  EXPECT_THAT(votes, ElementsAre(Vote::kDown, Vote::kDenied, Vote::kRefused, Vote::kDenied));
}

TEST_F(LocatorTest, CommandsWaitForItsFirstAnswer) {
  RedisServer server;
  locator_->answer = ParseUrl(server.url());
  options_.keep_queued = false;
  StartSession();
  Ping();
  ASSERT_TRUE(Await([&] { return pinged_.has_value(); }));
  EXPECT_EQ(pinged_, absl::OkStatus());
}

TEST_F(LocatorTest, ItsDenialFailsWaitingCommands) {
  locator_->answer = absl::PermissionDeniedError("no login");
  StartSession();
  Ping();
  Poll();
  EXPECT_TRUE(absl::IsPermissionDenied(pinged_.value_or(absl::OkStatus())));
}

TEST_F(LocatorTest, ItsAnswerDoesNotReopenASession) {
  locator_->answer = absl::UnavailableError("no master is known");
  StartSession();
  session_->Disconnect();
  Poll();
  EXPECT_FALSE(session_->is_open());
  EXPECT_TRUE(failures_.empty());
}

}  // namespace
}  // namespace holdfast::testing::locator_test
