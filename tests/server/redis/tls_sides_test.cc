// TLS on one side only, and how a connection through TLS ends.
#include "server/redis/harness.h"
#include "support/proxy.h"

namespace holdfast::testing::tls_sides_test {
namespace {

constexpr char kWriteRediss[] = "If the server uses TLS, start its URL with rediss://";
constexpr char kWriteRedis[] = "If the server does not use TLS, start its URL with redis://";

class TlsSidesTest : public ::testing::Test {
 protected:
  ServerSetup SetupOfServer() const {
    const CertificateFiles files =
        WriteTo(dir_, "server", authority_.Issue({.ips = {"127.0.0.1"}}));
    return {.tls_certificate_file = files.certificate,
            .tls_key_file = files.key,
            .tls_ca_file = authority_.WriteTo(dir_),
            .more = {"--loglevel", "verbose", "--logfile", log_}};
  }

  TlsOptions TlsFor(const std::string& url) const {
    return url.starts_with("rediss://") ? trust_ : TlsOptions();
  }

  // Pings once, without a retry.
  std::string Ping(const std::string& url) const {
    const auto reply = NewRedis({.url = url,
                                 .tls = TlsFor(url),
                                 .connect_timeout = 500ms,
                                 .reconnect = NeverReconnect()})
                           .Execute({"PING"});
    EXPECT_TRUE(WasNotSent(reply.status())) << reply.status();
    return std::string(reply.status().message());
  }

  std::string Acquire(const std::string& url) const {
    const auto lock =
        NewClient({.nodes = {url}, .tls = TlsFor(url), .command_timeout = 300ms}, kNoWait)
            .Acquire("a");
    EXPECT_TRUE(IsNoQuorum(lock.status())) << lock.status();
    return std::string(lock.status().message());
  }

  std::string Log() const {
    std::ifstream file(log_);
    return {std::istreambuf_iterator<char>(file), {}};
  }

  const TempDir dir_;
  const std::string log_ = dir_.File("log");
  const CertificateAuthority authority_;
  const TlsOptions trust_ = {.ca = authority_.pem()};
};

TEST_F(TlsSidesTest, PlainClientOfATlsPortLearnsOfRediss) {
  const RedisServer server(SetupOfServer());
  EXPECT_THAT(Ping("redis://" + server.tls_address()), HasSubstr(kWriteRediss));
  EXPECT_THAT(Acquire("redis://" + server.tls_address()), HasSubstr(kWriteRediss));
}

TEST_F(TlsSidesTest, ALockClientRefusesCertificatesThatNoServerUses) {
  const std::string plain = "redis://127.0.0.1:1";
  const SentinelGroup group = {.name = "m", .sentinels = {plain}};
  const ClientOptions refused[] = {
      {.nodes = {plain}, .tls = trust_},
      {.clusters = {{plain}}, .tls = trust_},
      {.tls = trust_, .sentinel_groups = {group}},
      {.nodes = {plain}, .tls = trust_, .cache = RedisOptions{.url = plain}},
      {.nodes = {"rediss://127.0.0.1:1"}, .cache = RedisOptions{.url = plain, .tls = trust_}}};
  for (const ClientOptions& options : refused) {
    EXPECT_THAT(BlockingClient::Create(options),
                StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("no server uses TLS")));
  }
}

TEST_F(TlsSidesTest, LocksAndTheirCacheMayDifferInTls) {
  const RedisServer server(SetupOfServer());
  const std::pair<std::string, std::string> urls[] = {{server.tls_url(), server.url()},
                                                      {server.url(), server.tls_url()}};
  for (const auto& [locks, cache] : urls) {
    const BlockingClient client =
        NewClient({.nodes = {locks},
                   .tls = trust_,
                   .cache = RedisOptions{.url = cache, .tls = TlsFor(cache)}});
    EXPECT_THAT(client.redis().value().Execute({"PING"}), IsOk()) << cache;
  }
}

TEST_F(TlsSidesTest, AFilterMayLeaveOutTheOnlyNodeWithTls) {
  const RedisServer server;
  const BlockingClient client =
      NewClient({.nodes = {server.url(), "rediss://127.0.0.1:1"},
                 .node_filter = [](const NodeInfo& node) { return node.port != 1; },
                 .tls = trust_},
                kNoWait);
  EXPECT_THAT(client.redis().value().Execute({"PING"}), IsOk());
}

TEST_F(TlsSidesTest, TheServerFieldsSupplyWhatTheUrlLacks) {
  ServerSetup setup = SetupOfServer();
  setup.password = "secret";
  const RedisServer server(setup);
  const BlockingRedis redis = NewRedis({.url = "redis://" + server.tls_address(),
                                        .server = {.tls = true, .password = "secret"},
                                        .tls = trust_});
  EXPECT_THAT(redis.Execute({"SET", "k", "v"}), IsOk());
}

TEST_F(TlsSidesTest, AnAlertInsteadOfAReplyMeansTls) {
  ScriptedPeer peer([](const Received&) { return Answer{}; },
                    {.greeting = std::string("\x15\x03\x01\0\x02\x02\x46", 7)});
  EXPECT_THAT(Ping(peer.url()), HasSubstr("it requires TLS. Start its URL with rediss://"));
}

// A plain server waits for the end of a line, so only a timeout reveals the mismatch.
TEST_F(TlsSidesTest, TlsClientOfAPlainPortLearnsOfRedis) {
  const RedisServer server(SetupOfServer());
  EXPECT_THAT(Ping("rediss://" + server.address()), HasSubstr(kWriteRedis));
  EXPECT_THAT(Acquire("rediss://" + server.address()), HasSubstr(kWriteRedis))
      << "while the first try goes on";
}

TEST_F(TlsSidesTest, TlsClientOfAServerThatHangsUpLearnsOfRedis) {
  const Fd listener = BindLoopback(0);
  ASSERT_EQ(listen(listener.get(), 1), 0);
  std::thread server([&] {
    pollfd caller = {.fd = listener.get(), .events = POLLIN, .revents = 0};
    ASSERT_EQ(poll(&caller, 1, static_cast<int>(kPatience.count())), 1);
    const Fd client(accept(listener.get(), nullptr, nullptr));
    ASSERT_TRUE(client.is_open());
    std::array<char, 4096> hello;
    EXPECT_GT(recv(client.get(), hello.data(), hello.size(), 0), 0);
  });
  EXPECT_THAT(Ping("rediss://127.0.0.1:" + std::to_string(PortOf(listener))),
              AllOf(HasSubstr("the server closed the connection"), HasSubstr(kWriteRedis)));
  server.join();
}

// A proxy without a server behind it closes connections in silence, as during a failover.
TEST_F(TlsSidesTest, AnAddressThatHasAnsweredGetsNoHint) {
  RedisServer server(SetupOfServer());
  const Proxy plain(server.port());
  const Proxy secure(server.tls_port());
  const std::string urls[] = {plain.url(), "rediss://" + secure.address()};
  for (const std::string& url : urls) {
    ASSERT_THAT(NewRedis({.url = url, .tls = TlsFor(url)}).Execute({"PING"}), IsOk());
  }
  server.Kill();
  for (const std::string& url : urls) {
    const auto has_hint = HasSubstr("start its URL with");
    EXPECT_THAT(Ping(url), Not(has_hint));
    EXPECT_THAT(Acquire(url), Not(has_hint));
  }
  EXPECT_THAT(Ping("redis://" + secure.address()), HasSubstr(kWriteRediss))
      << "it has answered only with TLS";
}

TEST_F(TlsSidesTest, TheServerIsToldOfTheEnd) {
  const RedisServer server(SetupOfServer());
  EXPECT_THAT(NewRedis({.url = server.tls_url(), .tls = trust_}).Execute({"PING"}), IsOk());
  EXPECT_THAT(NewClient({.nodes = {server.tls_url()}, .tls = trust_}).Acquire("a"), IsOk());
  // Redis logs an announced end as an error of no kind, Valkey as the end of a connection.
  const std::string port = "laddr=" + server.tls_address() + " ";
  const auto ends = [&] {
    std::istringstream log(Log());
    int count = 0;
    for (std::string line; std::getline(log, line);) {
      const bool ended = line.find("Client closed connection") != line.npos;
      if (line.find("Reading from client") != line.npos) ++count;
      if (ended && line.find(port) != line.npos) ++count;
    }
    return count;
  };
  EXPECT_TRUE(Eventually([&] { return ends() == 2; })) << Log();
  EXPECT_THAT(Log(), Not(HasSubstr("unexpected eof")));
}

// TSan cannot follow a child that was forked while other threads ran.
#if !defined(HOLDFAST_TSAN)
TEST_F(TlsSidesTest, AForkedChildDoesNotEndTheConnectionOfItsParent) {
  RedisServer server(SetupOfServer());
  DrivenRedis redis({.url = server.tls_url(), .tls = trust_});
  ASSERT_THAT(redis.Execute({"PING"}), IsOk());
  const pid_t child = fork();
  if (child == 0) {
    redis->Disconnect();
    redis.LetGo();
    _exit(0);
  }
  int status = -1;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
  EXPECT_THAT(redis.Execute({"PING"}), IsOk());
  EXPECT_EQ(redis.events().Count(ConnectionEvent::Kind::kConnect), 1);
}
#endif

}  // namespace
}  // namespace holdfast::testing::tls_sides_test
