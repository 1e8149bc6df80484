// What a client of commands says on a new connection.
#include "core/suite.h"
#include "redis/core/cluster/known_cluster.h"

namespace holdfast::core::login_test {
namespace {

using State = Login::State;

const TimePoint kDeadline{1000s};

Endpoint Account(std::string username, std::string password, int database = 0) {
  Endpoint endpoint;
  endpoint.username = std::move(username);
  endpoint.password = std::move(password);
  endpoint.database = database;
  return endpoint;
}

class LoginTest : public ::testing::Test, public Pipeline::Receiver {
 protected:
  std::vector<std::string> Start(const Endpoint& endpoint = {}, const LoginOptions& options = {}) {
    login_.Start(endpoint, options, pipeline_, kDeadline);
    std::vector<std::string> commands = ReadPieces({pipeline_.StartWrite()});
    pipeline_.FinishWrite();
    return commands;
  }
  State Receive(std::string_view bytes) {
    EXPECT_TRUE(pipeline_.Receive(bytes, *this));
    return state_;
  }
  void OnReply(Tag tag, ReplyView reply) override { state_ = login_.OnReply(tag, reply); }
  void OnNoReply(Tag) override {}

  Pipeline pipeline_{kOwnReplyLimits};
  Login login_;
  State state_ = State::kUnderWay;
};

TEST_F(LoginTest, PingAloneWhereNothingElseIsAsked) {
  EXPECT_THAT(Start(), ElementsAre("['PING']"));
  EXPECT_EQ(Receive("+PONG\r\n"), State::kDone);
}

TEST_F(LoginTest, AServerOfAClusterMustBeRecognized) {
  const auto known = std::make_shared<KnownCluster>();
  known->Inherit({{.address = {"a", 1}, .id = "aa"}});
  const std::string before_id = "*1\r\n*3\r\n:0\r\n:16383\r\n*3\r\n" + Bulk("a") + ":1\r\n";
  EXPECT_THAT(Start({}, {.cluster_check = known}), ElementsAre("['CLUSTER' 'SLOTS']", "['PING']"));
  EXPECT_EQ(Receive(before_id + Bulk("aa") + "+PONG\r\n"), State::kDone);
  Start({}, {.cluster_check = known});
  EXPECT_EQ(Receive("-LOADING wait\r\n+PONG\r\n"), State::kNotYet);
  Start({}, {.cluster_check = known});
  EXPECT_EQ(Receive(before_id + Bulk("xx")), State::kFailed);
  EXPECT_EQ(login_.problem().reason, "it belongs to another cluster");
}

TEST_F(LoginTest, TheReplyOfAFragmentedClusterFitsTheLimits) {
  Start({}, {.cluster_check = std::make_shared<KnownCluster>()});
  std::string slots = "*16384\r\n";
  for (int slot = 0; slot < kSlots; ++slot) {
    const std::string number = ":" + std::to_string(slot) + "\r\n";
    slots += "*3\r\n" + number + number + "*3\r\n" + Bulk("a") + ":1\r\n" + Bulk("aa");
  }
  EXPECT_EQ(Receive(slots + "+PONG\r\n"), State::kDone);
}

TEST_F(LoginTest, AllStepsInOnePiece) {
  EXPECT_THAT(Start(Account("ann", "pw", 3), {.client_name = "me", .replica_reads = true}),
              ElementsAre("['AUTH' 'ann' 'pw']", "['CLIENT' 'SETNAME' 'me']", "['SELECT' '3']",
                          "['READONLY']", "['PING']"));
  EXPECT_EQ(Receive("+OK\r\n+OK\r\n+OK\r\n+OK\r\n"), State::kUnderWay);
  EXPECT_EQ(Receive("+PONG\r\n"), State::kDone);
}

TEST_F(LoginTest, DefaultUserNeedsNoName) {
  EXPECT_THAT(Start(Account("", "pw")), ElementsAre("['AUTH' 'pw']", "['PING']"));
}

TEST_F(LoginTest, UserMayHaveNoPassword) {
  EXPECT_THAT(Start(Account("ann", "")), ElementsAre("['AUTH' 'ann' '']", "['PING']"));
}

TEST_F(LoginTest, ServerThatDoesNotServeYetIsAskedAgain) {
  for (const std::string error : {"-LOADING x\r\n", "-BUSY x\r\n", "-MASTERDOWN x\r\n"}) {
    Start(Account("", "", 3));
    EXPECT_EQ(Receive(error), State::kUnderWay);
    EXPECT_EQ(Receive(error), State::kNotYet);
    EXPECT_EQ(login_.problem().vote, Vote::kDown);
  }
  EXPECT_THAT(Start(Account("", "", 3)), ElementsAre("['SELECT' '3']", "['PING']"));
  EXPECT_EQ(Receive("+OK\r\n+PONG\r\n"), State::kDone);
}

TEST_F(LoginTest, StepThatWasRefusedForNowIsSaidAgainThoughPingWasNot) {
  Start(Account("", "", 3));
  EXPECT_EQ(Receive("-BUSY x\r\n"), State::kUnderWay);
  EXPECT_EQ(Receive("+PONG\r\n"), State::kNotYet);
}

TEST_F(LoginTest, WrongPasswordIsADenialInOurOwnWords) {
  Start(Account("", "hunter2"));
  EXPECT_EQ(Receive("-WRONGPASS invalid hunter2\r\n"), State::kFailed);
  EXPECT_EQ(login_.problem().vote, Vote::kDenied);
  EXPECT_THAT(login_.problem().reason, Not(HasSubstr("hunter2")));
}

TEST_F(LoginTest, MissingPasswordIsADenial) {
  Start();
  EXPECT_EQ(Receive("-NOAUTH Authentication required.\r\n"), State::kFailed);
  EXPECT_EQ(login_.problem().vote, Vote::kDenied);
}

TEST_F(LoginTest, WhoMayNotPingMayDoOtherThings) {
  Start();
  EXPECT_EQ(Receive("-NOPERM no permissions to run the 'ping' command\r\n"), State::kDone);
}

TEST_F(LoginTest, WhoMayNotSelectIsDenied) {
  Start(Account("", "", 3));
  EXPECT_EQ(Receive("-NOPERM no permissions to run the 'select' command\r\n"), State::kFailed);
  EXPECT_EQ(login_.problem().vote, Vote::kDenied);
}

// The server sends this error before reading any command, so the error does not answer AUTH.
TEST_F(LoginTest, FullServerIsDown) {
  Start(Account("", "pw"));
  EXPECT_EQ(Receive("-ERR max number of clients reached\r\n"), State::kFailed);
  EXPECT_EQ(login_.problem().vote, Vote::kDown);
  EXPECT_THAT(login_.problem().reason, HasSubstr("max number of clients"));
}

TEST_F(LoginTest, ServerInProtectedModeDenies) {
  Start(Account("", "pw"));
  EXPECT_EQ(Receive("-DENIED Redis is running in protected mode\r\n"), State::kFailed);
  EXPECT_EQ(login_.problem().vote, Vote::kDenied);
  EXPECT_THAT(login_.problem().reason, HasSubstr("protected mode"));
}

TEST_F(LoginTest, WhoAnswersPingWithAnythingElseIsNoRedis) {
  Start();
  EXPECT_EQ(Receive("+hello\r\n"), State::kFailed);
  EXPECT_EQ(login_.problem().vote, Vote::kError);
  EXPECT_THAT(login_.problem().reason, HasSubstr("hello"));
}

TEST_F(LoginTest, PasswordThatTheServerDoesNotWantIsSaidToBeThat) {
  Start(Account("", "pw"));
  EXPECT_EQ(Receive("-ERR AUTH <password> called without any password configured for the default "
                    "user. Are you sure your configuration is correct?\r\n"),
            State::kFailed);
  EXPECT_EQ(login_.problem().vote, Vote::kError);
  EXPECT_THAT(login_.problem().reason,
              StartsWith("a password was given, but the server has none configured"));
}

TEST_F(LoginTest, ASentinelMayRefuseTheName) {
  Start({}, {.client_name = "me", .sentinel = true});
  EXPECT_EQ(Receive("-NOPERM no\r\n+PONG\r\n"), State::kDone);
}

TEST_F(LoginTest, APasswordThatASentinelDoesNotNeedIsDenied) {
  Start(Account("", "pw"), {.sentinel = true});
  EXPECT_EQ(Receive("-ERR AUTH <password> called without any password\r\n"), State::kFailed);
  EXPECT_EQ(login_.problem().vote, Vote::kDenied);
}

TEST(StatusOfTest, NamesTheServerAndSaysWhetherTimeMayMendIt) {
  Endpoint server;
  server.host = "a";
  EXPECT_EQ(StatusOf(server, {Vote::kDown, "no"}), absl::UnavailableError("a:6379: no"));
  EXPECT_EQ(StatusOf(server, {Vote::kDenied, "no"}), absl::PermissionDeniedError("a:6379: no"));
  EXPECT_EQ(StatusOf(server, {Vote::kError, "no"}), absl::InternalError("a:6379: no"));
}

TEST_F(LoginTest, AServerThatCannotSaveIsReadyForReads) {
  Start();
  EXPECT_EQ(Receive("-MISCONF Redis is configured to save RDB snapshots\r\n"), State::kDone);
}

}  // namespace
}  // namespace holdfast::core::login_test
