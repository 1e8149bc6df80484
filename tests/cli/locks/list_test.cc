// `holdfast list`.
#include "cli/program.h"

namespace holdfast::testing::list_test {
namespace {

constexpr char kToken[] = "0123456789abcdef0123456789abcdef";

std::vector<Json> Lines(const Finished& end) {
  std::istringstream out(end.out);
  std::vector<Json> lines;
  for (std::string line; std::getline(out, line);) lines.push_back(Json::parse(line));
  return lines;
}

std::vector<std::string> NamesOf(const std::vector<Json>& locks) {
  std::vector<std::string> names;
  for (const Json& lock : locks) names.push_back(lock["name"]);
  return names;
}

class ListTest : public ProgramTest {
 protected:
  // Waits until a new client finds all nodes voting, so that a node without the lock counts as
  // free.
  void SetUp() override { ASSERT_EQ(Run({"doctor"}).exit_status, 0); }

  std::vector<Json> List(Words more = {}) {
    more.insert(more.begin(), {"list", "--json"});
    // With a sanitizer, 20,000 locks take half a minute.
    const Finished end = Start(more)->Wait(4 * kPatience);
    EXPECT_EQ(end.exit_status, 0) << end;
    return Lines(end);
  }

  // Sets the key of a lock on the first nodes, as a client without fencing does.
  void Hold(const std::string& name, std::size_t nodes, const std::string& token = kToken) {
    for (std::size_t i = 0; i < nodes; ++i) Hold(name, nodes_[i], token);
  }
  static void Hold(const std::string& name, RedisServer& node, const std::string& token = kToken) {
    EXPECT_EQ(node.Command({"SET", "lock:" + name, token + ":0:bob", "PX", "60000"}), "OK");
  }
};

TEST_F(ListTest, CommandsThatOnlyReadWriteNothingToEmptyServers) {
  for (const auto& node : nodes_) node->Command({"DEL", "holdfast:guard"});
  for (const Words& words : {Words{"list"}, Words{"top", "--once"}, Words{"jobs"},
                             Words{"jobs", "history", "a"}, Words{"inspect", "a"}}) {
    const Finished end = Run(words);
    EXPECT_EQ(end.exit_status, words[0] == "inspect" ? 69 : 0) << end;
    EXPECT_THAT(end.out + end.err, HasSubstr("is not set up yet"));
  }
  const int scans = nodes_[2].CallsOf("scan");
  const auto watch = Start({"watch"});
  ASSERT_TRUE(Eventually([&] { return nodes_[2].CallsOf("scan") > scans; }));
  EXPECT_EQ(nodes_.CountWith("holdfast:guard"), 0);
  EXPECT_EQ(Run({"list", "--new-installation"}).exit_status, 0);
  const Finished taken = Run({"acquire", "--ttl", "30s", "--owner", "alice", "a"});
  ASSERT_TRUE(watch->WaitForOutput("a  alice\n")) << taken;
  EXPECT_EQ(Run({"release", "a", taken.out.substr(0, 32)}).exit_status, 0);
  EXPECT_TRUE(watch->WaitForOutput("a  free\n"));
}

TEST_F(ListTest, ANodeThatMayHaveLostItsLocksDoesNotMakeThemFree) {
  Hold("a", 3);
  for (const int i : {0, 1}) {
    nodes_[i].Kill();
    nodes_[i].RestartEmpty();
  }
  const Finished end = Run({"list"});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, HasSubstr("perhaps held: 1 of 3 nodes has a key of bob; 2 do not vote"));
  EXPECT_THAT(end.err, HasSubstr(nodes_[0].address() + " grants no locks: "));
}

// Each node has its own order of the keys, and some locks that the others lack.
TEST_F(ListTest, ShowsEachOfManyLocksOnceAndHoldsUpNoServer) {
  constexpr char kFill[] =
      "for i = 1, 20000 do redis.call('SET', 'lock:' .. i, ARGV[1] .. ':0:bob', 'PX', 600000) end "
      "for i = 1, 700 do redis.call('SET', 'lock:' .. ARGV[2] .. i, 'x') end";
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    nodes_[i].Command({"EVAL", kFill, "0", kToken, "own" + std::to_string(i) + ":"});
    nodes_[i].Command({"CONFIG", "RESETSTAT"});
  }
  const std::vector<Json> locks = List();
  const std::vector<std::string> names = NamesOf(locks);
  EXPECT_EQ(names.size(), 22'100U);
  EXPECT_EQ(std::set<std::string>(names.begin(), names.end()).size(), names.size());
  EXPECT_EQ(std::count_if(locks.begin(), locks.end(),
                          [](const Json& lock) { return lock["state"] == "held"; }),
            20'000);
  for (const auto& node : nodes_) {
    EXPECT_EQ(node->CallsOf("keys"), 0);
    // No call reads more than a small part of the names.
    EXPECT_GT(node->CallsOf("scan"), 15);
    EXPECT_GT(node->CallsOf("evalsha"), 40);
  }
}

TEST(ListOnACluster, ShowsTheLocksOfAllGroupsOnce) {
  RedisCluster cluster(3, 0);
  const auto run = [&](Words words) {
    words.insert(words.begin() + 1,
                 {"--new-installation", "--groups", "2", "--cluster", cluster[0].url()});
    return RunAlone(words);
  };
  Words names;
  for (int i = 0; i < 6; ++i) {
    names.push_back("order:" + std::to_string(i));
    const Finished end = run({"acquire", names.back(), "--ttl", "30s", "--owner", "alice"});
    ASSERT_EQ(end.exit_status, 0) << end;
  }
  const Finished end = run({"list", "order:*", "--json"});
  EXPECT_EQ(end.exit_status, 0) << end;
  std::vector<Json> locks = Lines(end);
  EXPECT_EQ(NamesOf(locks), names);
  for (const Json& lock : locks) EXPECT_EQ(lock["holder"], "alice");
}

TEST(ListOnAShardingService, FindsTheLocksBehindTheTag) {
  RedisServer server;
  const ShardingProxy service(server.port());
  const std::vector<std::string> env = {"HOLDFAST_NODES=" + UrlWithTimeout(service.url())};
  const Finished acquired = RunAlone({"acquire", "--ttl", "10s", "--new-installation", "a"}, env);
  ASSERT_EQ(acquired.exit_status, 0) << acquired;
  const Finished end = RunAlone({"list", "--json"}, env);
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_EQ(NamesOf(Lines(end)), Words{"a"});
}

}  // namespace
}  // namespace holdfast::testing::list_test
