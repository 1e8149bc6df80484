// One host name with several addresses. The program runs in a mount namespace, where /etc/hosts is
// a file of the test.
#include "cli/program.h"
#include "cli/refused_grants.h"

namespace holdfast::testing::addresses_test {
namespace {

// The servers have one port, on 127.0.0.2 and 127.0.0.3. Nothing listens on 127.0.0.4.
class AddressesTest : public ::testing::Test {
 protected:
  void SetUp() override {
    NameLeadsTo({});
    const Finished tried = Process(WithHosts({"true"})).Wait();
    if (tried.exit_status != 0) GTEST_SKIP() << "no mount namespace: " << tried;
    Move(first_, "127.0.0.2");
    Move(second_, "127.0.0.3");
  }

  void Move(RedisServer& server, const std::string& addresses) {
    ASSERT_EQ(server.Command({"CONFIG", "SET", "bind", addresses, "port", port_}), "OK");
  }

  void NameLeadsTo(const Words& addresses) const {
    std::ofstream hosts(dir_.File("hosts"));
    for (const std::string& address : addresses) hosts << address << " db\n";
  }

  void MakeFirstAReplica() {
    second_.Command({"CONFIG", "SET", "min-replicas-to-write", "1", "min-replicas-max-lag", "60"});
    first_.Command({"REPLICAOF", "127.0.0.3", port_});
    ASSERT_TRUE(Eventually([this] {
      return second_.Command({"INFO"}).find("min_slaves_good_slaves:1") != std::string::npos &&
             first_.Command({"INFO"}).find("master_link_status:up") != std::string::npos;
    }));
  }

  Words WithHosts(const Words& command) const {
    Words argv = {"unshare",
                  "--map-root-user",
                  "--mount",
                  "sh",
                  "-c",
                  R"(mount --bind "$0" /etc/hosts && exec "$@")",
                  dir_.File("hosts")};
    argv.insert(argv.end(), command.begin(), command.end());
    return argv;
  }

  std::unique_ptr<Process> Start(const Words& arguments, Words env = {}) const {
    env.push_back("HOLDFAST_NODES=" + UrlWithTimeout("redis://db:" + port_));
    return std::make_unique<Process>(WithHosts(ProgramWith(arguments)), env);
  }
  Finished Run(const Words& arguments) const { return Start(arguments)->Wait(); }

  TempDir dir_;
  RedisServer first_;
  RedisServer second_;
  const std::string port_ = std::to_string(first_.port());
};

TEST_F(AddressesTest, SeveralMastersAreRefused) {
  NameLeadsTo({"127.0.0.2", "127.0.0.3"});
  ExpectOnlyGrantsAreRefused(
      [this](const Words& arguments, const Words& env) { return Start(arguments, env)->Wait(); },
      "several-masters",
      AllOf(HasSubstr("2 different masters (127.0.0.2, 127.0.0.3)"),
            HasSubstr("List each server")));
}

TEST_F(AddressesTest, ClientsThatAcknowledgeAskNoOtherAddress) {
  NameLeadsTo({"127.0.0.2", "127.0.0.3"});
  const auto connections = [this] {
    return FieldOf(second_.Command({"INFO"}), "total_connections_received");
  };
  const std::string before = connections();
  const Words acknowledged = {"HOLDFAST_ACKNOWLEDGED_WARNINGS=several-masters"};
  EXPECT_EQ(Start({"run", "a", "--", "true"}, acknowledged)->Wait().exit_status, 0);
  EXPECT_EQ(Start({"list"}, acknowledged)->Wait().exit_status, 0);
  EXPECT_EQ(connections(), before);
}

TEST_F(AddressesTest, AFrozenAddressDelaysNoLockUntilItsTimeout) {
  NameLeadsTo({"127.0.0.2", "127.0.0.3"});
  second_.Stop();
  const Finished end = Run({"run", "-n", "a", "--", "true"});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(Run({"doctor"}).out, HasSubstr("127.0.0.3 (it has not replied yet)"));
}

TEST_F(AddressesTest, AClusterIsFoundBehindAnAddressThatIsResetOrFrozen) {
  RedisCluster cluster(1, 0);
  RedisServer reset({.cluster = true});
  const std::string port = std::to_string(cluster[0].port());
  ASSERT_EQ(cluster[0].Command({"CONFIG", "SET", "bind", "127.0.0.7"}), "OK");
  ASSERT_EQ(reset.Command({"CONFIG", "SET", "bind", "127.0.0.6", "port", port}), "OK");
  NameLeadsTo({"127.0.0.4", "127.0.0.6", "127.0.0.7"});
  const Words run = {
      "run", "--new-installation", "--cluster", "redis://db:" + port, "-w", "20s", "a", "--",
      "true"};
  const Finished beside_reset = Run(run);
  EXPECT_EQ(beside_reset.exit_status, 0) << beside_reset;
  reset.Stop();
  const Finished beside_frozen = Run(run);
  EXPECT_EQ(beside_frozen.exit_status, 0) << beside_frozen;
}

TEST_F(AddressesTest, AnotherClusterAtOneAddressOfTheNameHasToWait) {
  RedisCluster own(1, 0, {.durability = Durability::kAlways});
  RedisCluster other(1, 0);
  const std::string port = std::to_string(own[0].port());
  ASSERT_EQ(own[0].Command({"CONFIG", "SET", "bind", "127.0.0.6"}), "OK");
  NameLeadsTo({"127.0.0.6", "127.0.0.7"});
  const auto with_cluster = [&port](Words words) {
    words.insert(words.begin() + 1, {"--new-installation", "--cluster", "redis://db:" + port});
    return words;
  };
  ASSERT_EQ(Run(with_cluster({"acquire", "--keep-for", "1h", "a"})).exit_status, 0);
  const auto waiter = Start(with_cluster({"acquire", "--ttl", "10s", "-w", "8s", "a"}));
  ASSERT_TRUE(Eventually([&] { return !own[0].Command({"KEYS", "*holdfast:wait:*"}).empty(); }));
  ASSERT_EQ(other[0].Command({"CONFIG", "SET", "bind", "127.0.0.7", "port", port}), "OK");
  own.Kill(0);
  const Finished end = waiter->Wait();
  EXPECT_EQ(end.exit_status, 69) << end;
  EXPECT_THAT(end.err, HasSubstr("unless its own cluster returns"));
}

TEST_F(AddressesTest, OneServerWithSeveralAddressesIsNoFlaw) {
  Move(first_, "127.0.0.2 127.0.0.5");
  NameLeadsTo({"127.0.0.2", "127.0.0.5"});
  const Finished end = Run({"doctor"});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, Not(HasSubstr("host name")));
}

TEST_F(AddressesTest, DoctorNamesAnAddressThatItCouldNotCompare) {
  NameLeadsTo({"127.0.0.2", "127.0.0.4"});
  const Finished end = Run({"doctor"});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, HasSubstr("could not be checked for another master: 127.0.0.4"));
}

TEST_F(AddressesTest, MasterIsFoundBehindAReplica) {
  MakeFirstAReplica();
  NameLeadsTo({"127.0.0.2", "127.0.0.4", "127.0.0.3"});
  EXPECT_EQ(Run({"doctor"}).exit_status, 0);
  const Finished acquired = Run({"acquire", "-n", "--ttl", "30s", "a"});
  ASSERT_EQ(acquired.exit_status, 0) << acquired;
  const Finished broken = Run({"break", "--yes", "a"});
  EXPECT_EQ(broken.exit_status, 0) << broken;
  EXPECT_EQ(second_.Command({"EXISTS", "lock:a"}), "0");
}

TEST_F(AddressesTest, WaiterSubscribesAtTheMaster) {
  MakeFirstAReplica();
  NameLeadsTo({"127.0.0.2", "127.0.0.3"});
  ASSERT_EQ(second_.Command({"SET", "lock:a", "other"}), "OK");
  const auto waiter = Start({"run", "a", "--", "true"});
  EXPECT_TRUE(Eventually([this] {
    return second_.Command({"PUBSUB", "CHANNELS"}).find("holdfast:to:") != std::string::npos;
  }));
  second_.Command({"DEL", "lock:a"});
  EXPECT_EQ(waiter->Wait().exit_status, 0);
}

TEST_F(AddressesTest, ReplicaIsNamedIfNoMasterAnswers) {
  MakeFirstAReplica();
  NameLeadsTo({"127.0.0.2", "127.0.0.4"});
  const Finished end = Run({"acquire", "--ttl", "10s", "-n", "a"});
  EXPECT_EQ(end.exit_status, 78) << end;
  EXPECT_THAT(end.err, HasSubstr("it is a replica"));
}

}  // namespace
}  // namespace holdfast::testing::addresses_test
