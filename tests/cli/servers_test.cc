// Servers as people run them: providers' URLs, servers that cannot hold locks, and warnings.
#include "cli/program.h"
#include "support/certificates.h"

namespace holdfast::testing::servers_test {
namespace {

// Waits without a bound.
Finished RunOn(const std::string& nodes, const std::string& flag = "--owner=me") {
  return RunAlone({"run", flag, "--nodes", nodes, "a", "--", "true"});
}

void ExpectEnd(const Finished& end, int exit_status, const std::string& words) {
  EXPECT_EQ(end.exit_status, exit_status) << end;
  EXPECT_THAT(end.err, AllOf(HasSubstr(words), Not(HasSubstr("s3cret"))));
}

ServerSetup Without(const std::string& command) {
  return {.more = {"--rename-command", command, ""}};
}

TEST(ProviderUrls, ReachTheServer) {
  const TempDir dir;
  const CertificateAuthority authority;
  const std::string ca = authority.WriteTo(dir);
  const CertificateFiles files = WriteTo(dir, "both", authority.Issue({.ips = {"127.0.0.1"}}));
  const RedisServer node({.password = "s3cret",
                          .tls_certificate_file = files.certificate,
                          .tls_key_file = files.key,
                          .tls_ca_file = ca,
                          .tls_client_auth = true});
  const Finished end = RunAlone(
      {"doctor", "--nodes",
       "valkeys://" + node.tls_address() + "?password=s3cret&protocol=3&ssl_ca_certs=" + ca +
           "&ssl_certfile=" + files.certificate + "&ssl_keyfile=" + files.key});
  EXPECT_EQ(end.exit_status, 0) << end;
  const std::string url = "rediss://:s3cret@" + node.tls_address();
  EXPECT_THAT(RunAlone({"doctor", "--nodes", url}).out, HasSubstr("add ?ssl_ca_certs=FILE"));
  EXPECT_THAT(RunAlone({"doctor", "--nodes", url + "?ssl_ca_certs=" + ca}).out,
              HasSubstr("Set tls.certFile"));
  ExpectEnd(RunOn(node.url("s3cret@")), 77, "redis://:PASSWORD@HOST");
}

ServerSetup WithCertificateFor(const std::string& name, const TempDir& dir) {
  const CertificateAuthority authority;
  const CertificateFiles files = WriteTo(dir, "server", authority.Issue({.names = {name}}));
  return {.tls_certificate_file = files.certificate,
          .tls_key_file = files.key,
          .tls_ca_file = authority.WriteTo(dir)};
}

TEST(MixedServers, DoctorReachesAPlainServerBesideOneWithTls) {
  const TempDir dir;
  const ServerSetup setup = WithCertificateFor("redis.example", dir);
  const RedisServer secure(setup);
  const RedisServer plain;
  const std::string path = dir.Write(
      "holdfast.yaml",
      absl::StrCat("nodes: ['", UrlWithTimeout(secure.tls_url()), "', '",
                   UrlWithTimeout(plain.url()),
                   "']\ntls: {serverName: redis.example, caFile: ", setup.tls_ca_file, "}"));
  const Finished end = RunAlone({"doctor", "--new-installation", "--config", path});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, Not(HasSubstr("lacks")));
}

// As on Heroku.
TEST(ManagedServices, UnverifiableCertificateNeedsTheUnsafeSetting) {
  const TempDir dir;
  const ServerSetup setup = WithCertificateFor("other.example", dir);
  const RedisServer node(setup);
  const std::string flag = "--unsafe-skip-tls-verification";
  const std::string variable = "HOLDFAST_UNSAFE_SKIP_TLS_VERIFICATION=true";
  ExpectEnd(RunOn(node.tls_url()), 69, flag + " or " + variable);
  ExpectEnd(RunOn(node.tls_url() + "?ssl_ca_certs=" + setup.tls_ca_file), 69, "tls.serverName");
  ExpectEnd(RunAlone({"acquire", "--ttl", "10s", "a", "--nodes", node.tls_url()},
                     {"SSL_CERT_FILE=" + dir.File("none"), "SSL_CERT_DIR="}),
            69, "no CA was found");
  EXPECT_EQ(RunOn(node.tls_url(), flag).exit_status, 0);
  EXPECT_EQ(RunAlone({"doctor", "--nodes", node.tls_url()}, {variable}).exit_status, 0);
}

TEST(ManagedServices, WaitsOfAChosenLengthOutlastAPlaceholderCertificate) {
  const TempDir dir;
  RedisServer node(WithCertificateFor("placeholder.example", dir));
  const CertificateAuthority authority;
  const CertificateFiles real = WriteTo(dir, "real", authority.Issue({.ips = {"127.0.0.1"}}));
  const Words env = {absl::StrCat("HOLDFAST_NODES=", node.tls_url(),
                                  "?ssl_ca_certs=", authority.WriteTo(dir, "real-ca.pem"))};
  EXPECT_EQ(RunAlone({"run", "--once-per", "1d", "a", "--", "true"}, env).exit_status, 69);
  EXPECT_EQ(RunAlone({"wait", "a"}, env).exit_status, 69);
  std::vector<std::unique_ptr<Process>> waiters;
  for (const std::string words : {"run -w 1h a -- true", "run -w 1h --once-per 2s b -- true",
                                  "acquire --ttl 10s -w 1h c", "wait -w 1h d", "init -w 1h"}) {
    const Words shell = {"sh", "-c", "exec \"$0\" " + words + " 2>&1", HOLDFAST_PROGRAM};
    waiters.push_back(std::make_unique<Process>(shell, env));
  }
  for (const auto& waiter : waiters) ASSERT_TRUE(waiter->WaitForOutput("waiting")) << waiter->out();
  ASSERT_EQ(
      node.Command({"CONFIG", "SET", "tls-cert-file", real.certificate, "tls-key-file", real.key}),
      "OK");
  for (const auto& waiter : waiters) {
    const Finished end = waiter->Wait();
    EXPECT_EQ(end.exit_status, 0) << end;
  }
}

// As on Azure Managed Redis.
TEST(ManagedServices, ClusterThatAnnouncesAddressesHasTheCertificateOfItsSeed) {
  const TempDir dir;
  const ServerSetup setup = WithCertificateFor("localhost", dir);
  RedisCluster cluster(2, 0,
                       {.tls_certificate_file = setup.tls_certificate_file,
                        .tls_key_file = setup.tls_key_file,
                        .tls_ca_file = setup.tls_ca_file});
  const std::string seed = absl::StrReplaceAll(cluster.tls_urls()[0], {{"127.0.0.1", "localhost"}});
  const Finished end = RunAlone({"run", "--new-installation", "--cluster",
                                 seed + "?ssl_ca_certs=" + setup.tls_ca_file, "a", "--", "true"});
  EXPECT_EQ(end.exit_status, 0) << end;
}

// Returns how many bytes the program sends to `node`.
long BytesOf(RedisServer& node, const std::string& line) {
  node.Command({"CONFIG", "RESETSTAT"});
  const Finished end =
      RunAlone(absl::StrSplit(line, ' '), {"HOLDFAST_NODES=" + UrlWithTimeout(node.url())});
  EXPECT_EQ(end.exit_status, 0) << line << ": " << end;
  const std::string stats = node.Command({"INFO", "stats"});
  const std::string field = "total_net_input_bytes:";
  return std::stol(stats.substr(stats.find(field) + field.size()));
}

TEST(ScriptCache, MakesLaterStartsCheap) {
  RedisServer node;
  int name = 0;
  for (const std::string flags : {"-n", "-w 30s", "--shared", "--max-holders 2", "--once-per 1h"}) {
    EXPECT_TRUE(Eventually([&] {
      const long bytes = BytesOf(node, "run " + flags + " " + std::to_string(++name) + " -- true");
      // The one EVAL is the handshake's test for hash slots.
      const std::string statistics = node.Command({"INFO", "commandstats"});
      return bytes < 4500 && statistics.contains("cmdstat_eval:calls=1,") &&
             !statistics.contains("cmdstat_script");
    })) << flags;
  }
}

TEST(ScriptCache, IsRefilledOnceWithoutTheOptionalPermissions) {
  RedisServer node;
  BytesOf(node, "run -n a -- true");
  ASSERT_EQ(node.Command({"SCRIPT", "FLUSH"}), "OK");
  ASSERT_EQ(node.Command({"ACL", "SETUSER", "default", "-script", "+script|load"}), "OK");
  EXPECT_GT(BytesOf(node, "run -n a -- true"), 4000);
  EXPECT_EQ(node.CallsOf("eval"), 1) << "only the test for one slot";
  EXPECT_LT(BytesOf(node, "run -n a -- true"), 4000);
  EXPECT_EQ(node.Command({"ACL", "LOG"}), "");
}

TEST(UnfitServers, EndAWaitAtOnce) {
  for (const std::string command : {"TIME", "SCRIPT", "EVALSHA", "SET"}) {
    const RedisServer node(Without(command));
    const auto run = RunOn(node.url());
    ExpectEnd(run, 78, "it lacks a command that locks need");
    ExpectEnd(run, 78, command);
    ExpectEnd(run, 78, "rename-command");
  }
  for (const std::string command : {"HMGET", "HSET"}) {
    RedisServer node(Without(command));
    const auto run = RunOn(node.url());
    ExpectEnd(run, 78, "it lacks a command that locks need");
    ExpectEnd(run, 78, command);
  }
  const RedisServer node(Without("CLIENT"));
  ExpectEnd(RunOn(node.url("", "/99")), 78, "does not have this database");
  ExpectEnd(RunOn(node.url("", "?client_name=n")), 78, "Remove the client name");
  ExpectEnd(RunOn(node.url(":s3cret@")), 78, "the server has none configured");
  ExpectEnd(RunAlone({"wait", "--nodes", node.url("", "/99"), "a"}), 78, "this database");
}

TEST(UnfitServers, OfOtherKindsEndAWaitAtOnce) {
  const std::pair<std::string, std::string> answers[] = {
      {"-ERR unknown command 'INFO'\r\n", "lacks a command"},
      {"-unsupported command 'INFO'\r\n", "lacks a command"},
      {"$8\r\n# Server\r\n", "HOLDFAST_ACKNOWLEDGED_WARNINGS=hidden-fail-over"},
      {"$68\r\nserver_mode:sentinel\nrun_id:" + std::string(40, 'a') + "\r\n", "--sentinel"},
      {"+OK\r\n", "not a Redis server"}};
  for (const auto& [answer, words] : answers) {
    const FakePeer peer(AnswerTo("info", {.bytes = answer}));
    ExpectEnd(RunOn(peer.url()), 78, words);
  }
  const ScriptedPeer web([](const Received&) { return Answer{"HTTP/1.1 400 Bad\r\n\r\n", true}; });
  ExpectEnd(RunOn(web.url()), 78, "it speaks HTTP");
}

TEST(UnfitServers, ThatCannotReleaseNameTheCommand) {
  RedisServer node(Without("DEL"));
  const auto run = RunOn(node.url());
  ExpectEnd(run, 0, "it lacks a command that locks need");
  ExpectEnd(run, 0, "DEL inside scripts");
}

TEST(UnfitServers, ThatCloseTheConnectionMayBeProxies) {
  const ScriptedPeer proxy([](const Received&) { return Answer{"", true}; });
  ExpectEnd(RunAlone({"run", "-n", "--nodes", proxy.url(), "a", "--", "true"}), 69, "a proxy");
}

TEST(UnfitServers, AreOutvoted) {
  const RedisServer unfit(Without("TIME"));
  Nodes good(2);
  const std::string nodes = unfit.url() + "," + good[0].url() + ",";
  good[1].Command({"SET", "lock:a", "another program", "PX", "1500"});
  EXPECT_EQ(RunOn(nodes + good[1].url()).exit_status, 0);
  ExpectEnd(RunOn(nodes + good[1].url("nobody:s3cret@")), 78, "2 of 3 nodes");
}

TEST(UnfitServers, NeedNoQueues) {
  RedisServer node(Without("ZADD"));
  node.Command({"SET", "lock:a", "another program", "PX", "1500"});
  EXPECT_EQ(RunOn(node.url()).exit_status, 0);
}

TEST(ServerWarnings, HaveNamesAndAreSilencedByQuiet) {
  const RedisServer node({.more = {"--maxmemory-policy", "allkeys-lru"}});
  ExpectEnd(RunOn(node.url()), 0, "HOLDFAST_ACKNOWLEDGED_WARNINGS=eviction");
  ExpectEnd(RunAlone({"doctor", "--nodes", node.url()},
                     {"HOLDFAST_ACKNOWLEDGED_WARNINGS=io-threads, eviction"}),
            0, "");
  EXPECT_EQ(RunOn(node.url(), "-q").err, "");
  EXPECT_EQ(RunAlone({"acquire", "--ttl", "10s", "-q", "--nodes", node.url(), "a"}).err, "");
}

// Returns the warning about the first node, or the error.
std::string WarningOf(const ClientOptions& options) {
  const auto client = BlockingClient::Create(options);
  if (!client.ok()) return client.status().ToString();
  const auto nodes = client->Nodes();
  return nodes.ok() ? nodes->front().warning : nodes.status().ToString();
}

TEST(ServerWarnings, CanBeAcknowledged) {
  const SentinelServers servers;
  ClientOptions options = {.sentinel_groups = {servers.group()}};
  EXPECT_EQ(WarningOf(options), "");
  options.sentinel_groups[0].sentinels.resize(1);
  options.acknowledged_warnings = {"eviction"};
  EXPECT_TRUE(
      Eventually([&] { return WarningOf(options).find("1 of its 3 Sent") != std::string::npos; }));
  options.acknowledged_warnings = {"few-sentinels"};
  EXPECT_EQ(WarningOf(options), "");
  options.acknowledged_warnings = {"all"};
  EXPECT_THAT(WarningOf(options), HasSubstr("the names are eviction, fail-over, few-sentinels"));
}

// Errors that new users meet say how to fix the problem.

Finished RunOnce(const std::string& url) {
  return RunAlone({"run", "-n", "--nodes", url, "a", "--", "true"});
}

TEST(Hints, NodeOfAClusterAmongNodes) {
  const RedisServer node({.cluster = true});
  const Finished end = RunOnce(node.url());
  EXPECT_EQ(end.exit_status, 78) << end;
  EXPECT_THAT(end.err, AllOf(HasSubstr("so list it in --cluster or HOLDFAST_CLUSTER"),
                             Not(HasSubstr("reconfigure"))));
}

TEST(Hints, PortOfASentinel) {
  const TempDir dir;
  const std::uint16_t port = FreePort();
  const std::string path = dir.File("sentinel.conf");
  std::ofstream(path) << "port " << port << "\nbind 127.0.0.1\ndir " << dir.path() << "\n";
  const Process sentinel({"redis-server", path, "--sentinel"});
  ASSERT_TRUE(Eventually([&] { return RedisConnection(port).Command({"PING"}) == "PONG"; }));
  const std::string address = "127.0.0.1:" + std::to_string(port);
  for (const std::string& url : {"redis://" + address, "redis://:secret@" + address + "/1"}) {
    const Finished end = RunOnce(url);
    EXPECT_EQ(end.exit_status, 78) << end;
    EXPECT_THAT(end.err, AllOf(HasSubstr("it is a Sentinel"), HasSubstr("SENTINEL MASTERS")));
  }
}

// The program with a service that requires all keys of a script in one hash slot.

TEST(OneSlotProgram, TakesLocksAndDoctorIsContent) {
  RedisServer server;
  const ShardingProxy service(server.port());
  const std::vector<std::string> env = {"HOLDFAST_NODES=" + UrlWithTimeout(service.url())};
  const Finished run =
      RunAlone({"run", "--new-installation", "-n", "a", "--", "echo", "done"}, env);
  EXPECT_EQ(run.exit_status, 0) << run;
  EXPECT_EQ(run.out, "done\n");
  EXPECT_EQ(server.Command({"EXISTS", "{holdfast}holdfast:guard"}), "1");
  const Finished doctor = RunAlone({"doctor"}, env);
  EXPECT_EQ(doctor.exit_status, 0) << doctor;
}

}  // namespace
}  // namespace holdfast::testing::servers_test
