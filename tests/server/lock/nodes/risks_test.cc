// Setups in which a client refuses to acquire locks until the user acknowledges the risk.
#include <filesystem>
#include <fstream>

#include "holdfast/sync/init.h"
#include "server/suite.h"
#include "support/certificates.h"
#include "support/process.h"
#include "support/sharding_proxy.h"

namespace holdfast::testing::risks_test {
namespace {

// A call that waits this out fails the test by its timeout.
constexpr std::chrono::hours kLongWait{1};

// The servers must be ready for locks. `explanation` matches the risk and the way out.
void ExpectOnlyGrantsAreRefused(const ClientOptions& options, const std::string& risk,
                                const ::testing::Matcher<std::string>& explanation) {
  const auto expect_refusal = [&](const absl::Status& status) {
    EXPECT_THAT(status, FailsAs(IsMisconfigured));
    EXPECT_THAT(std::string(status.message()),
                AllOf(explanation, HasSubstr("acknowledged_warnings = {\"" + risk + "\"}")));
  };
  const BlockingClient refused = NewClient(options, kNoWait);
  expect_refusal(refused.Acquire("a", {.wait = kLongWait}).status());
  expect_refusal(refused.Acquire("a").status());
  expect_refusal(refused.Acquire("a", {.wait = kLongWait, .shared = true}).status());
  expect_refusal(InitServers(WithPatience(options), {.wait = kLongWait}));

  ClientOptions acknowledged = options;
  acknowledged.acknowledged_warnings = {risk};
  const BlockingClient accepted = NewClient(acknowledged, kNoWait);
  auto lock = accepted.Acquire("a", {.ttl = 30s, .wait = kPatience});
  ASSERT_THAT(lock, IsOk());

  EXPECT_THAT(refused.Inspect("a"), IsOk());
  const std::string token = lock->Detach();
  EXPECT_THAT(refused.ExtendByToken("a", token, 30s), IsOk());
  EXPECT_THAT(refused.ReleaseByToken("a", token), IsOk());
  EXPECT_THAT(accepted.Acquire("a"), IsOk());
}

TEST(RisksTest, AProxyThatHidesFailovers) {
  RedisServer server(Durability::kNone);
  ShardingProxy proxy(server.port(), /*sharded=*/false);
  proxy.HideRunId();
  ExpectOnlyGrantsAreRefused({.nodes = {proxy.url()}, .new_installation = true}, "hidden-fail-over",
                             AllOf(HasSubstr("two holders"), HasSubstr("without the proxy")));
}

TEST(RisksTest, ANodeFilterWithoutAMajority) {
  Nodes nodes(3);
  const auto filter = [&](const NodeInfo& node) { return node.address == nodes[0].address(); };
  ExpectOnlyGrantsAreRefused({.nodes = nodes.urls(), .node_filter = filter}, "node-filter",
                             AllOf(HasSubstr("1 of the 3 listed"), HasSubstr("remove the filter")));
}

// The name `db` leads to two masters, which have one port on 127.0.0.2 and 127.0.0.3. Each test
// starts itself again in a mount namespace, where /etc/hosts is a file of its own.
class HostNameTest : public ::testing::Test {
 protected:
  void InNamespace(const std::function<void()>& test) {
    if (std::getenv(kIsInside) == nullptr) return StartAgain();
    NameLeadsTo({"127.0.0.2", "127.0.0.3"});
    test();
  }

  void StartServers(const ServerSetup& setup = {}) {
    servers_.emplace(2, setup);
    const std::string port_setting = setup.has_tls() ? "tls-port" : "port";
    port_ = std::to_string(setup.has_tls() ? first().tls_port() : first().port());
    ASSERT_EQ(first().Command({"CONFIG", "SET", "bind", "127.0.0.2"}), "OK");
    ASSERT_EQ(second().Command({"CONFIG", "SET", "bind", "127.0.0.3", port_setting, port_}), "OK");
  }

  // The file is replaced in one write, because a client may be reading it.
  static void NameLeadsTo(const std::vector<std::string>& addresses) {
    std::string text;
    for (const std::string& address : addresses) text += address + " db\n";
    text.resize(1024, '\n');
    std::fstream("/etc/hosts") << text;
  }

  static bool IsRefused(const BlockingClient& client) {
    return IsMisconfigured(client.Acquire("a").status());
  }

  static int ConnectionsOf(RedisServer& server) {
    return std::stoi(FieldOf(server.Command({"INFO"}), "total_connections_received"));
  }

  RedisServer& first() { return (*servers_)[0]; }
  RedisServer& second() { return (*servers_)[1]; }
  ClientOptions Options() const { return {.nodes = {"redis://db:" + port_}}; }

  TempDir dir_;
  std::optional<Nodes> servers_;
  std::string port_;

 private:
  static constexpr char kIsInside[] = "HOLDFAST_TEST_HAS_OWN_HOSTS";

  Finished RunWithOwnHosts(const std::vector<std::string>& command) {
    std::vector<std::string> argv = {"unshare",
                                     "--map-root-user",
                                     "--mount",
                                     "sh",
                                     "-c",
                                     R"(touch "$0" && mount --bind "$0" /etc/hosts && exec "$@")",
                                     dir_.File("hosts")};
    argv.insert(argv.end(), command.begin(), command.end());
    return Process(argv, {std::string(kIsInside) + "=1"}).Wait(2 * kPatience);
  }

  void StartAgain() {
    const Finished tried = RunWithOwnHosts({"true"});
    if (tried.exit_status != 0) GTEST_SKIP() << "no mount namespace: " << tried;
    const std::string name = ::testing::UnitTest::GetInstance()->current_test_info()->name();
    const Finished end = RunWithOwnHosts(
        {std::filesystem::read_symlink("/proc/self/exe"), "--gtest_filter=HostNameTest." + name});
    EXPECT_EQ(end.exit_status, 0) << end;
    EXPECT_THAT(end.out, HasSubstr("[  PASSED  ] 1 test"));
  }
};

TEST_F(HostNameTest, SeveralMastersAmongTwentyAddresses) {
  InNamespace([this] {
    StartServers();
    std::vector<std::string> addresses;
    for (int i = 2; i < 22; ++i) addresses.push_back("127.0.0." + std::to_string(i));
    NameLeadsTo(addresses);
    ExpectOnlyGrantsAreRefused(
        Options(), "several-masters",
        AllOf(HasSubstr("2 different masters"), HasSubstr("List each server")));
  });
}

TEST_F(HostNameTest, IsCheckedWithTheNamesCertificateAndTheFetchedPassword) {
  InNamespace([this] {
    const CertificateAuthority authority;
    const std::string ca_file = authority.WriteTo(dir_);
    const CertificateFiles files = WriteTo(dir_, "server", authority.Issue({.names = {"db"}}));
    StartServers({.password = "secret",
                  .tls_certificate_file = files.certificate,
                  .tls_key_file = files.key,
                  .tls_ca_file = ca_file});
    std::atomic<int> fetches = 0;
    ClientOptions options = {.nodes = {"rediss://db:" + port_ + "?ssl_ca_certs=" + ca_file}};
    options.credentials = [&fetches](const Endpoint&) {
      ++fetches;
      return Credentials{.password = "secret"};
    };
    const BlockingClient client = NewClient(options, kNoWait);
    EXPECT_TRUE(Eventually([&] { return IsRefused(client); }));

    ASSERT_EQ(second().Command({"CONFIG", "SET", "requirepass", "other"}), "OK");
    EXPECT_TRUE(Eventually([&] { return client.Acquire("a").ok(); }));
    EXPECT_THAT(client.Nodes().value()[0].unchecked_addresses, ElementsAre(HasSubstr("password")));
    const int fetches_before = fetches;
    const int connections_before = ConnectionsOf(second());
    ASSERT_TRUE(Eventually([&] { return ConnectionsOf(second()) >= connections_before + 2; }));
    EXPECT_EQ(fetches, fetches_before)
        << "another server's refusal says nothing about our password";
  });
}

TEST_F(HostNameTest, ARefusedClientMovesToTheMasterThatRemains) {
  InNamespace([this] {
    StartServers();
    const BlockingClient client = NewClient(Options(), kNoWait);
    ASSERT_TRUE(Eventually([&] { return IsRefused(client); }));
    NameLeadsTo({"127.0.0.3"});
    EXPECT_TRUE(Eventually([&] { return client.Nodes().value()[0].vote == Vote::kQuarantined; }));
    EXPECT_EQ(second().Command({"HGET", "holdfast:guard", "pass"}), "");
  });
}

TEST_F(HostNameTest, ARefusedClientRecoversWhenTheOtherMasterBecomesAReplica) {
  InNamespace([this] {
    StartServers();
    const BlockingClient client = NewClient(Options(), kNoWait);
    ASSERT_TRUE(Eventually([&] { return IsRefused(client); }));
    ASSERT_EQ(second().Command({"REPLICAOF", "127.0.0.2", port_}), "OK");
    EXPECT_TRUE(Eventually([&] { return client.Acquire("a").ok(); }));
  });
}

TEST_F(HostNameTest, ARunningClientIsNotRefusedAfterAReconnect) {
  InNamespace([this] {
    StartServers();
    NameLeadsTo({"127.0.0.2"});
    const BlockingClient client = NewClient(Options());
    NameLeadsTo({"127.0.0.2", "127.0.0.3"});
    const int connections_before = ConnectionsOf(first());
    ASSERT_EQ(first().Command({"CLIENT", "KILL", "TYPE", "normal"}), "1");
    ASSERT_TRUE(Eventually([&] { return ConnectionsOf(first()) > connections_before; }));
    EXPECT_THAT(client.Acquire("a", {.wait = kPatience}), IsOk());
  });
}

}  // namespace
}  // namespace holdfast::testing::risks_test
