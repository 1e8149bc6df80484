// What is said on a new connection.
#include "lock/core/connections/handshake.h"

#include "core/suite.h"
#include "redis/core/cluster/known_cluster.h"

namespace holdfast::core::handshake_test {
namespace {

using State = Handshake::State;

const TimePoint kNow{1000s};

constexpr std::string_view kTime = "*2\r\n$10\r\n1700000000\r\n$6\r\n123456\r\n";
constexpr char kRunId[] = "0123456789abcdef0123456789abcdef01234567";
constexpr std::string_view kInfo =
    "# Server\r\nrun_id:0123456789abcdef0123456789abcdef01234567\r\nuptime_in_seconds:77\r\n"
    "# Memory\r\nmaxmemory_policy:noeviction\r\n"
    "# Persistence\r\naof_enabled:1\r\n# Replication\r\nrole:master\r\n";
constexpr std::string_view kStats = "# Commandstats\r\ncmdstat_get:calls=5,usec=9\r\n";
constexpr std::string_view kFsync =
    "*4\r\n$25\r\nno-appendfsync-on-rewrite\r\n$2\r\nno\r\n$11\r\nappendfsync\r\n$6\r\nalways\r\n";

Endpoint Login(std::string username, std::string password, int database = 0) {
  Endpoint endpoint;
  endpoint.username = std::move(username);
  endpoint.password = std::move(password);
  endpoint.database = database;
  return endpoint;
}

// A handshake on a pipeline, with a server that answers as the test says.
class HandshakeTest : public ::testing::Test, public Pipeline::Receiver {
 protected:
  void Start(Endpoint endpoint = {}) {
    handshake_.Start(endpoint, "", seat_, pipeline_, kNow, kNow + 5s);
  }

  // The commands sent so far, without those that ask after the server and its scripts, which
  // are checked to be last.
  std::vector<std::string> Commands() {
    std::vector<std::string> commands = ReadPieces({pipeline_.StartWrite()}, {.bytes = 1 << 20});
    EXPECT_EQ(commands.back(), "['EVALSHA' '" + std::string(kReceiptScript.sha1) + "' '0']");
    commands.pop_back();
    if (seat_) {
      EXPECT_EQ(commands.back(), "['CONFIG' 'GET' 'cluster-node-timeout']");
    } else {
      EXPECT_THAT(commands.back(), ::testing::StartsWith("['EVAL' "));
      EXPECT_THAT(commands.back(),
                  ::testing::EndsWith(" '3' 'holdfast:{54h}' 'holdfast:{fjl}' 'holdfast:{1x3}']"));
    }
    commands.pop_back();
    if (!seat_) {
      EXPECT_EQ(commands.back(), "['CONFIG' 'GET' 'io-threads']");
      commands.pop_back();
    }
    for (const char* question :
         {"['CONFIG' 'GET' 'client-output-buffer-limit']", "['CONFIG' 'GET' 'tcp-keepalive']",
          "['CONFIG' 'GET' 'repl-timeout']", "['CONFIG' 'GET' 'min-replicas-*']",
          "['CONFIG' 'GET' '*appendfsync*']", "['INFO' 'commandstats']", "['INFO']"}) {
      EXPECT_EQ(commands.back(), question);
      commands.pop_back();
    }
    return commands;
  }

  State Receive(std::string_view bytes) {
    EXPECT_TRUE(pipeline_.Receive(bytes, *this));
    return handshake_.state();
  }
  // What INFO, INFO commandstats and CONFIG GET *appendfsync* say.
  void ReceiveInfo(std::string_view info = kInfo, std::string_view stats = kStats,
                   std::string_view fsync = kFsync) {
    Receive(Bulk(info));
    Receive(Bulk(stats));
    Receive(fsync);
    Receive(min_replicas_);
    Receive(repl_timeout_ + keepalive_ + buffer_limits_);
    if (!seat_) Receive(threads_ + slots_);
  }
  State ReceiveReceipt(std::string_view reply = ":1\r\n") { return Receive(reply); }

  void OnReply(Tag tag, ReplyView reply) override { handshake_.OnReply(tag, reply, pipeline_); }
  void OnNoReply(Tag) override {}

  bool seat_ = false;
  std::string min_replicas_ = "*0\r\n";
  std::string repl_timeout_ = "*0\r\n";
  std::string keepalive_ = "*0\r\n";
  std::string buffer_limits_ = "*0\r\n";
  std::string threads_ = "*0\r\n";
  std::string slots_ = ":0\r\n";
  Pipeline pipeline_;
  Handshake handshake_;
};

TEST_F(HandshakeTest, LoadsTheWrappedScriptsOnAServerThatEvicts) {
  Start();
  Receive(kTime);
  ReceiveInfo(std::string(kInfo) + "maxmemory_policy:volatile-lru\r\n");
  ReceiveReceipt("-NOSCRIPT No matching script\r\n");
  for (const Script* script : kHandshakeScripts) {
    Receive(Bulk(script->wrapped != nullptr ? script->wrapped->sha1 : script->sha1));
  }
  EXPECT_EQ(handshake_.state(), State::kDone);
  EXPECT_NE(pipeline_.StartWrite().find(kAcquireScript.wrapped->Text()), std::string_view::npos);
}

TEST_F(HandshakeTest, TakesOneRoundTripIfTheServerHasTheScripts) {
  Start();
  EXPECT_THAT(Commands(), ElementsAre("['TIME']"));
  EXPECT_EQ(pipeline_.deadline(), kNow + 5s);
  EXPECT_EQ(Receive(kTime), State::kUnderWay);
  ReceiveInfo();
  EXPECT_EQ(ReceiveReceipt(), State::kDone);
  EXPECT_EQ(pipeline_.unanswered(), 0U);
}

TEST_F(HandshakeTest, LoadsTheScriptsUnlessTheReceiptRuns) {
  for (const char* answer : {"-NOSCRIPT No matching script.\r\n", "-ERR no key\r\n", "+OK\r\n"}) {
    handshake_ = {};
    Start();
    Commands();
    pipeline_.FinishWrite();
    Receive(kTime);
    ReceiveInfo();
    ReceiveReceipt(answer);
    EXPECT_EQ(pipeline_.deadline(), kNow + 5s);
    const auto commands = ReadPieces({pipeline_.StartWrite()}, {.bytes = 1 << 20});
    pipeline_.FinishWrite();
    std::vector<std::string> loads;
    for (const Script* script : {&kWatchScript, &kAdmitScript, &kOpenScript, &kAcquireScript,
                                 &kAcquireAllScript, &kFinaliseScript, &kReleaseScript,
                                 &kExtendScript, &kInspectScript, &kWaitScript, &kReceiptScript}) {
      loads.push_back("['SCRIPT' 'LOAD' '" + script->Text() + "']");
      EXPECT_EQ(handshake_.state(), State::kUnderWay) << answer;
      Receive(Bulk(script->sha1));
    }
    EXPECT_EQ(commands, loads) << answer;
    EXPECT_EQ(handshake_.state(), State::kDone) << answer;
  }
}

TEST_F(HandshakeTest, FailsIfTheServerReturnsAWrongHash) {
  Start();
  Receive(kTime);
  ReceiveInfo();
  Receive("-NOSCRIPT No matching script.\r\n");
  EXPECT_EQ(Receive(Bulk(kReceiptScript.sha1)), State::kFailed);
  EXPECT_EQ(handshake_.problem().cause, NodeCause::kNotRedis);
}

TEST_F(HandshakeTest, FailsIfTheServerIsStillLoadingItsData) {
  Start();
  Receive(kTime);
  ReceiveInfo();
  EXPECT_EQ(ReceiveReceipt("-LOADING Redis is loading the dataset in memory\r\n"), State::kFailed);
  EXPECT_EQ(handshake_.problem().vote, Vote::kError);
}

TEST_F(HandshakeTest, FailsIfALoadIsRefused) {
  Start();
  Receive(kTime);
  ReceiveInfo();
  ReceiveReceipt("-NOSCRIPT No matching script.\r\n");
  EXPECT_EQ(Receive("-NOPERM no permissions to run 'script|load'\r\n"), State::kFailed);
  EXPECT_EQ(handshake_.problem().vote, Vote::kDenied);
}

TEST_F(HandshakeTest, NoticesThatScriptsMayNotRunExists) {
  for (const auto& [answer, denies_exists] : std::map<std::string, bool>{
           {":0\r\n", false},
           {"-ERR The user executing the script can't run this command\r\n", true},
           {"-CROSSSLOT Keys in request don't hash to the same slot\r\n", true}}) {
    slots_ = answer;
    Start();
    Commands();
    Receive(kTime);
    ReceiveInfo();
    EXPECT_EQ(ReceiveReceipt(), State::kDone) << answer;
    EXPECT_EQ(handshake_.result().denies_exists, denies_exists) << answer;
    pipeline_.FinishWrite();
    handshake_ = {};
  }
}

TEST_F(HandshakeTest, NoticesThatAllKeysOfAScriptMustBeInOneSlot) {
  for (const auto& [answer, needs_one_slot] : std::map<std::string, bool>{
           {":0\r\n", false},
           {"-NOPERM this user has no permissions to run the 'eval' command\r\n", false},
           {"-CROSSSLOT Keys in request don't hash to the same slot\r\n", true},
           {"-ERR 'EVAL' command keys must in same slot\r\n", true}}) {
    slots_ = answer;
    Start();
    Commands();
    Receive(kTime);
    ReceiveInfo();
    EXPECT_EQ(ReceiveReceipt(), State::kDone) << answer;
    EXPECT_EQ(handshake_.result().needs_one_slot, needs_one_slot) << answer;
    pipeline_.FinishWrite();
    handshake_ = {};
  }
}

TEST_F(HandshakeTest, LogsInWithThePasswordAlone) {
  Start(Login("", "s3cret"));
  EXPECT_THAT(Commands(), ElementsAre("['AUTH' 's3cret']", "['TIME']"));
  Receive("+OK\r\n");
  Receive(kTime);
  ReceiveInfo();
  EXPECT_EQ(ReceiveReceipt(), State::kDone);
}

TEST_F(HandshakeTest, LogsInAsAUserAndSelectsTheDatabase) {
  Start(Login("u", "s3cret", 12));
  EXPECT_THAT(Commands(), ElementsAre("['AUTH' 'u' 's3cret']", "['SELECT' '12']", "['TIME']"));
  Receive("+OK\r\n+OK\r\n");
  Receive(kTime);
  ReceiveInfo();
  EXPECT_EQ(ReceiveReceipt(), State::kDone);
}

TEST_F(HandshakeTest, FirstErrorIsTheCause) {
  Start(Login("", "s3cret"));
  EXPECT_EQ(Receive("-WRONGPASS invalid username-password pair\r\n"), State::kFailed);
  EXPECT_EQ(Receive("-NOAUTH Authentication required.\r\n"), State::kFailed);
  EXPECT_EQ(handshake_.problem().vote, Vote::kDenied);
  EXPECT_THAT(handshake_.problem().reason, HasSubstr("WRONGPASS"));
}

TEST_F(HandshakeTest, MissingPasswordIsADenial) {
  Start();
  EXPECT_EQ(Receive("-NOAUTH Authentication required.\r\n"), State::kFailed);
  EXPECT_EQ(handshake_.problem().vote, Vote::kDenied);
}

// The server has not read the password, and closes the connection.
TEST_F(HandshakeTest, FullServerHasNotAnsweredToAuth) {
  Start(Login("", "s3cret"));
  EXPECT_EQ(Receive("-ERR max number of clients reached\r\n"), State::kFailed);
  EXPECT_EQ(handshake_.problem().vote, Vote::kDown);
  EXPECT_EQ(handshake_.problem().reason, "ERR max number of clients reached");
}

TEST_F(HandshakeTest, UnknownDatabaseIsARefusal) {
  Start(Login("", "", 99));
  EXPECT_EQ(Receive("-ERR DB index is out of range\r\n"), State::kFailed);
  EXPECT_EQ(handshake_.problem().vote, Vote::kRefused);
  EXPECT_THAT(handshake_.problem().reason, HasSubstr("ERR DB index is out of range"));
}

TEST_F(HandshakeTest, SentinelIsCalledThat) {
  Start(Login("", "s3cret", 3));
  Receive("-ERR AUTH <password> called without any password configured for the default user\r\n");
  Receive("-ERR unknown command 'select', with args beginning with: '3' \r\n");
  EXPECT_EQ(Receive("-ERR unknown command 'TIME', with args beginning with: \r\n"),
            State::kUnderWay);
  EXPECT_EQ(Receive(Bulk("# Server\r\nredis_mode:sentinel\r\nrun_id:" + std::string(kRunId))),
            State::kFailed);
  EXPECT_EQ(handshake_.problem().vote, Vote::kRefused);
  EXPECT_THAT(handshake_.problem().reason, HasSubstr("it is a Sentinel"));
}

TEST_F(HandshakeTest, OfAServerTheFirstErrorStaysTheCause) {
  Start(Login("", "s3cret"));
  Receive("-ERR AUTH <password> called without any password configured for the default user\r\n");
  Receive(kTime);
  EXPECT_EQ(Receive(Bulk(kInfo)), State::kFailed);
  EXPECT_THAT(handshake_.problem().reason, HasSubstr("the server has none configured"));
}

TEST_F(HandshakeTest, ErrorsThatMayEndAreNoRefusal) {
  for (const std::string error :
       {"LOADING Redis is loading the dataset in memory", "ERR upstream failure",
        "no upstream host", "OOM command not allowed when used memory > 'maxmemory'.",
        "ERR Error running script (call to f_0): @user_script:1: -OOM command not allowed"}) {
    handshake_ = {};
    Start();
    EXPECT_EQ(Receive("-" + error + "\r\n"), State::kFailed);
    EXPECT_EQ(handshake_.problem().vote, Vote::kError) << error;
    while (pipeline_.unanswered() > 0) Receive("+OK\r\n");
  }
}

TEST_F(HandshakeTest, PasswordThatAServerEchoesIsNotShown) {
  Start(Login("u", "s3cret"));
  Receive("-ERR unknown command `AUTH`, with args beginning with: `u`, `s3cret`, \r\n");
  EXPECT_EQ(handshake_.state(), State::kFailed);
  EXPECT_THAT(handshake_.problem().reason, HasSubstr("does not understand AUTH"));
  EXPECT_THAT(handshake_.problem().reason, Not(HasSubstr("s3cret")));
}

TEST_F(HandshakeTest, PasswordThatAServerEchoesInPartIsNotShown) {
  // Redis quotes 128 bytes of the arguments at the most, and replaces what would end the line.
  const std::string part = "s3cret" + std::string(100, 'x');
  Start(Login("", part + "the end"));
  Receive("-ERR unknown command `AUTH`, with args beginning with: `" + part + "\r\n");
  EXPECT_THAT(handshake_.problem().reason, Not(HasSubstr("s3cret")));
}

TEST_F(HandshakeTest, ServerWithOtherScriptsIsNoRedis) {
  Start();
  Receive(kTime);
  ReceiveInfo();
  ReceiveReceipt("-NOSCRIPT No matching script.\r\n");
  EXPECT_EQ(Receive(Bulk(std::string(40, 'a'))), State::kFailed);
  EXPECT_EQ(handshake_.problem().vote, Vote::kError);
  EXPECT_THAT(handshake_.problem().reason, HasSubstr("SHA-1"));
}

TEST_F(HandshakeTest, OffsetIsAtMostTooLargeByTheWayThere) {
  Start();
  Receive(kTime);
  ReceiveInfo();
  ReceiveReceipt();
  EXPECT_EQ(handshake_.result().clock_offset_ms, 1'700'000'000'123 + 1 - 1'000'000);
}

TEST_F(HandshakeTest, AnswerThatIsNoTimeIsAnError) {
  for (const std::string answer :
       {"+OK\r\n", "*0\r\n", "*1\r\n$1\r\n5\r\n", "*2\r\n$1\r\nx\r\n$1\r\n0\r\n", "$-1\r\n"}) {
    Pipeline pipeline;
    Handshake handshake;
    handshake.Start({}, "", false, pipeline, kNow, kNow);
    ReplyReader reader;
    reader.Feed(answer);
    ASSERT_EQ(reader.Next(), ReplyReader::Result::kReply);
    EXPECT_EQ(handshake.OnReply(2, reader.reply().root(), pipeline), State::kFailed) << answer;
    EXPECT_THAT(handshake.problem().reason, HasSubstr("TIME"));
  }
}

TEST_F(HandshakeTest, TimeThatCannotBeIsAnError) {
  Start();
  Receive("*2\r\n" + Bulk("9223372036854775807") + Bulk("0"));
  EXPECT_EQ(handshake_.state(), State::kFailed);
}

TEST_F(HandshakeTest, TellsWhatTheServerIs) {
  Start();
  Receive(kTime);
  ReceiveInfo();
  ReceiveReceipt();
  const ServerInfo& info = handshake_.result().info;
  EXPECT_EQ(info.run_id, kRunId);
  EXPECT_EQ(info.uptime_s, 77);
  EXPECT_FALSE(info.replica);
  EXPECT_FALSE(info.flushed);
  EXPECT_TRUE(handshake_.result().durable);
}

TEST_F(HandshakeTest, ServerThatWasToldToForgetSaysSo) {
  Start();
  Receive(kTime);
  ReceiveInfo(kInfo, "# Commandstats\r\ncmdstat_flushall:calls=1,usec=9\r\n");
  ReceiveReceipt();
  EXPECT_TRUE(handshake_.result().info.flushed);
}

TEST_F(HandshakeTest, ServerIsDurableOnlyIfItShowsIt) {
  const std::string no_aof = "# Server\r\nrun_id:" + std::string(kRunId) + "\r\naof_enabled:0\r\n";
  const std::pair<std::string, std::string_view> answers[] = {
      {no_aof, kFsync},
      {std::string(kInfo), "*2\r\n$11\r\nappendfsync\r\n$8\r\neverysec\r\n"},
      {std::string(kInfo),
       "*4\r\n$25\r\nno-appendfsync-on-rewrite\r\n$3\r\nyes\r\n$11\r\nappendfsync\r\n$"
       "6\r\nalways\r\n"},
      {std::string(kInfo), "*2\r\n$11\r\nappendfsync\r\n$6\r\nalways\r\n"},
      {std::string(kInfo), "*0\r\n"},
      {std::string(kInfo), "-NOPERM this user has no permissions to run 'config|get'\r\n"}};
  for (const auto& [info, fsync] : answers) {
    handshake_ = Handshake();
    Start();
    Receive(kTime);
    ReceiveInfo(info, kStats, fsync);
    EXPECT_EQ(ReceiveReceipt(), State::kDone) << fsync;
    EXPECT_FALSE(handshake_.result().durable) << info << fsync;
  }
}

constexpr char kNoConfig[] = "-NOPERM this user has no permissions to run 'config|get'\r\n";

TEST_F(HandshakeTest, Redis8WithThreadsIsNotDurable) {
  const auto threads = [](const char* count) {
    return "*2\r\n" + Bulk("io-threads") + Bulk(count);
  };
  const struct {
    std::string info, config;
    bool durable;
  } cases[] = {{"redis_version:8.8.0", threads("2"), false},
               {"redis_version:10.0.1", threads("16"), false},
               {"redis_version:8.0.0\r\nio_threads_active:1", kNoConfig, false},
               {"redis_version:8.8.0\r\nio_threads_active:0", threads("1"), true},
               {"redis_version:7.4.2\r\nio_threads_active:1", threads("4"), true},
               {"redis_version:7.2.4\r\nvalkey_version:9.1.0", threads("4"), true},
               {"redis_version:8.0.0\r\nvalkey_version:9.1.0", threads("4"), true}};
  for (const auto& [info, config, durable] : cases) {
    handshake_ = Handshake();
    threads_ = config;
    Start();
    Receive(kTime);
    ReceiveInfo(std::string(kInfo) + info);
    EXPECT_EQ(ReceiveReceipt(), State::kDone) << info;
    EXPECT_EQ(handshake_.result().durable, durable) << info;
    EXPECT_EQ(handshake_.result().acknowledges_before_fsync, !durable) << info;
  }
}

TEST_F(HandshakeTest, OverlapIsTheLagAndTwoSeconds) {
  const auto lag = [](const char* seconds) {
    return "*4\r\n" + Bulk("min-replicas-max-lag") + Bulk(seconds) + Bulk("min-replicas-to-write") +
           Bulk("2");
  };
  const std::pair<std::string, milliseconds> cases[] = {
      {lag("3"), 5s},  {lag("0"), 12s},  {lag("-4"), 12s},
      {lag("x"), 12s}, {kNoConfig, 12s}, {lag("2147483647"), 1'000'002s}};
  for (const auto& [config, overlap] : cases) {
    handshake_ = Handshake();
    min_replicas_ = config;
    Start();
    Receive(kTime);
    ReceiveInfo();
    EXPECT_EQ(ReceiveReceipt(), State::kDone) << config;
    EXPECT_EQ(handshake_.result().overlap, overlap) << config;
    EXPECT_EQ(handshake_.result().min_replicas.value_or(-1), config == kNoConfig ? -1 : 2);
  }
}

// The limits at which a master drops a replica (F14).
class ReplicaLimitsTest : public HandshakeTest {
 protected:
  static std::string Setting(std::string_view name, std::string_view value) {
    return "*2\r\n" + Bulk(name) + Bulk(value);
  }
  const HandshakeResult& Greet() {
    handshake_ = Handshake();
    Start();
    Receive(kTime);
    ReceiveInfo();
    EXPECT_EQ(ReceiveReceipt(), State::kDone);
    return handshake_.result();
  }
};

TEST_F(ReplicaLimitsTest, AreThoseOfRedisIfTheServerDoesNotTell) {
  for (const char* answer : {kNoConfig, "-ERR unknown command 'CONFIG'\r\n", "*0\r\n"}) {
    repl_timeout_ = keepalive_ = buffer_limits_ = answer;
    const HandshakeResult& result = Greet();
    EXPECT_EQ(result.replica_timeout, 60s) << answer;
    EXPECT_EQ(result.replica_buffer_bytes, 64 * 1024 * 1024) << answer;
  }
}

TEST_F(ReplicaLimitsTest, TheTimeoutIsReplTimeoutUnlessTheKeepaliveGivesUpEarlier) {
  const std::tuple<const char*, const char*, std::chrono::seconds> cases[] = {
      {"60", "300", 60s},   {"5", "300", 5s},  {"900", "0", 900s},
      {"900", "300", 600s}, {"60", "10", 19s}, {"60", "1", 4s},
      {"x", "x", 60s},      {"-5", "-5", 60s}, {"2147483647", "2147483647", 2'147'483'647s}};
  for (const auto& [repl_timeout, keepalive, timeout] : cases) {
    repl_timeout_ = Setting("repl-timeout", repl_timeout);
    keepalive_ = Setting("tcp-keepalive", keepalive);
    EXPECT_EQ(Greet().replica_timeout, timeout) << repl_timeout << " and " << keepalive;
  }
}

TEST_F(ReplicaLimitsTest, TheBufferIsTheSmallerOfTheSoftLimitAndHalfTheHardLimit) {
  const std::pair<std::string, std::int64_t> cases[] = {
      {"1000 300 60", 300}, {"1000 700 60", 500}, {"1000 0 0", 500},
      {"0 700 60", 700},    {"0 0 0", 0},         {"17179869184 0 0", 8'589'934'592}};
  for (const std::string name : {"slave", "replica"}) {
    for (const auto& [limits, bytes] : cases) {
      const std::string all = "normal 20 10 1 " + name + " " + limits + " pubsub 40 30 60";
      buffer_limits_ = Setting("client-output-buffer-limit", all);
      EXPECT_EQ(Greet().replica_buffer_bytes, bytes) << all;
    }
  }
}

TEST_F(ReplicaLimitsTest, TheBufferIsThatOfRedisIfTheLimitsOfReplicasAreMissing) {
  for (const char* limits : {"", "normal 20 10 1", "normal 20 10 1 slave 1000"}) {
    buffer_limits_ = Setting("client-output-buffer-limit", limits);
    EXPECT_EQ(Greet().replica_buffer_bytes, 64 * 1024 * 1024) << limits;
  }
}

TEST(ProblemTest, ErrorReplyIsShownPrintable) {
  EXPECT_EQ(ProblemOf("NOPERM\x1b[2J").reason, "NOPERM\\x1b[2J");
  EXPECT_EQ(ProblemOf("ERR x").vote, Vote::kError);
}

std::string NodeTimeout(const std::string& value) {
  return "*2\r\n$20\r\ncluster-node-timeout\r\n" + Bulk(value);
}

TEST_F(HandshakeTest, AsksAServerOfAClusterForItsNodeTimeout) {
  seat_ = true;
  Start();
  EXPECT_THAT(Commands(), ElementsAre("['TIME']"));
  Receive(kTime);
  ReceiveInfo();
  Receive(NodeTimeout("5000"));
  EXPECT_EQ(ReceiveReceipt(), State::kDone);
  EXPECT_EQ(handshake_.result().cluster_node_timeout, 5s);
}

TEST_F(HandshakeTest, NodeTimeoutThatIsNotToldIsNoFailure) {
  seat_ = true;
  for (const std::string& answer :
       {std::string("-NOPERM no permissions to run the 'config|get' command\r\n"),
        std::string("*0\r\n"), NodeTimeout("soon"), NodeTimeout("-5"), NodeTimeout("0")}) {
    handshake_ = Handshake();
    Start();
    Receive(kTime);
    ReceiveInfo();
    Receive(answer);
    EXPECT_EQ(ReceiveReceipt(), State::kDone) << answer;
    EXPECT_EQ(handshake_.result().cluster_node_timeout, 0s) << answer;
  }
}

TEST_F(HandshakeTest, NodeTimeoutBeyondAllMeasureIsALongOne) {
  seat_ = true;
  Start();
  Receive(kTime);
  ReceiveInfo();
  Receive(NodeTimeout("9223372036854775807"));
  EXPECT_EQ(handshake_.result().cluster_node_timeout, 1'000'000s);
}

class ClusterHandshakeTest : public HandshakeTest {
 protected:
  // The client knows the node "aa". Returns the state after a reply that lists only the node `id`.
  State ReceiveSlotsOf(const std::string& id, std::string_view info = kInfo) {
    const auto known = std::make_shared<KnownCluster>();
    known->Inherit({{.address = {"a", 1}, .id = "aa"}});
    handshake_ = Handshake(known);
    seat_ = true;
    Start();
    const std::string first_trip(pipeline_.StartWrite());
    pipeline_.FinishWrite();
    EXPECT_THAT(first_trip,
                AllOf(HasSubstr("SLOTS"), Not(HasSubstr("SCRIPT")), Not(HasSubstr("EVAL"))));
    Receive(kTime);
    ReceiveInfo(info);
    Receive(NodeTimeout("5000"));
    return Receive("*1\r\n*3\r\n:0\r\n:16383\r\n*3\r\n" + Bulk("a") + ":1\r\n" + Bulk(id));
  }
};

TEST_F(ClusterHandshakeTest, ScriptsFollowOnceTheClusterIsRecognized) {
  EXPECT_EQ(ReceiveSlotsOf("aa"), State::kUnderWay);
  EXPECT_EQ(ReceiveReceipt(), State::kDone);
  EXPECT_EQ(handshake_.result().replicas_of_only_master, 0);
}

TEST_F(ClusterHandshakeTest, AServerOfAnotherClusterGetsNoScript) {
  EXPECT_EQ(ReceiveSlotsOf("xx"), State::kFailed);
  EXPECT_EQ(handshake_.problem().reason, "it belongs to another cluster");
  EXPECT_EQ(handshake_.problem().vote, Vote::kDown);
  EXPECT_EQ(pipeline_.unwritten(), 0U);
}

std::string InfoWithOneListedReplicaOf(int connected) {
  return std::string(kInfo) + "connected_slaves:" + std::to_string(connected) +
         "\r\nslave0:ip=b,port=1,state=online,offset=7,lag=0\r\n";
}

TEST_F(ClusterHandshakeTest, UnlistedReplicasAreDiscountedOnlyDuringASlotMigration) {
  const std::pair<std::string, int> cases[] = {
      {Bulk("cluster_state:ok\r\ncluster_slot_migration_active_tasks:1\r\n"), 1},
      {Bulk("cluster_state:ok\r\ncluster_slot_migration_active_tasks:0\r\n"), 3},
      {Bulk("cluster_state:ok\r\n"), 3},
      {"-NOPERM this user has no permissions to run the 'cluster|info' command\r\n", 3}};
  for (const auto& [cluster_info, replicas] : cases) {
    ReceiveSlotsOf("aa", InfoWithOneListedReplicaOf(3));
    EXPECT_THAT(ReadPieces({pipeline_.StartWrite()}),
                ElementsAre("['CLUSTER' 'INFO']", HasSubstr("EVALSHA")));
    pipeline_.FinishWrite();
    Receive(cluster_info);
    EXPECT_EQ(ReceiveReceipt(), State::kDone) << cluster_info;
    EXPECT_EQ(handshake_.result().info.replicas, replicas) << cluster_info;
  }
}

TEST_F(ClusterHandshakeTest, AServerThatListsAllReplicasIsNotAskedAboutMigrations) {
  ReceiveSlotsOf("aa", InfoWithOneListedReplicaOf(1));
  EXPECT_THAT(ReadPieces({pipeline_.StartWrite()}), ElementsAre(HasSubstr("EVALSHA")));
}

TEST_F(HandshakeTest, UnlistedReplicasOutsideAClusterCount) {
  Start();
  Receive(kTime);
  ReceiveInfo(InfoWithOneListedReplicaOf(3));
  EXPECT_EQ(ReceiveReceipt(), State::kDone);
  EXPECT_EQ(handshake_.result().info.replicas, 3);
}

TEST_F(HandshakeTest, TimeBeforeTheEpochIsAnError) {
  Start();
  EXPECT_EQ(Receive("*2\r\n" + Bulk("-1") + Bulk("0")), State::kFailed);
  EXPECT_THAT(handshake_.problem().reason, HasSubstr("TIME"));
}

TEST_F(HandshakeTest, AnswerThatIsNoInfoIsAnError) {
  Start();
  Receive(kTime);
  EXPECT_EQ(Receive(Bulk("hello")), State::kFailed);
  EXPECT_THAT(handshake_.problem().reason, HasSubstr("not a Redis server"));
}

}  // namespace
}  // namespace holdfast::core::handshake_test
