// Clients with the option `read_only`, on empty servers.
#include "server/lock/cluster/cluster_locks.h"
#include "server/suite.h"

namespace holdfast::testing::read_only_test {
namespace {

using State = LockVerdict::State;

State StateOf(const BlockingClient& reader) {
  EXPECT_THAT(reader.Nodes(), IsOk());
  return reader.Inspect("a").value().verdict.state;
}

TEST(ReadOnlyTest, LeavesEmptyServersEmptyUntilAnotherClientSetsThemUp) {
  Nodes nodes(3);
  for (const auto& node : nodes) node->Command({"DEL", "holdfast:guard"});
  const BlockingClient reader = NewClient({.nodes = nodes.urls(), .read_only = true}, kNoWait);
  EXPECT_EQ(StateOf(reader), State::kUnknown) << "the servers may have lost the lock";
  const LockPage page = reader.ListLocks(LockCursor()).value();
  ASSERT_EQ(page.missing.size(), 3U);
  EXPECT_THAT(page.missing[0].reason, HasSubstr("it is new or has lost its data"));
  for (const auto& node : nodes) EXPECT_EQ(node->Command({"DBSIZE"}), "0");
  const BlockingClient first =
      NewClient({.nodes = nodes.urls(), .new_installation = true, .read_only = true}, kNoWait);
  AwaitNodes(reader, 3);
  EXPECT_EQ(StateOf(reader), State::kFree);
}

TEST(ReadOnlyTest, KeepsTheMarkOfNewServersAndNoticesAnotherConfiguration) {
  Nodes nodes(3);
  const BlockingClient reader = NewClient({.nodes = {nodes[0].url()}, .read_only = true}, kNoWait);
  EXPECT_EQ(StateOf(reader), State::kFree);
  const int calls = ScriptCalls(nodes[0]);
  ASSERT_TRUE(Eventually([&] { return ScriptCalls(nodes[0]) >= calls + 2; }));
  EXPECT_EQ(StateOf(reader), State::kFree) << "also after the node was asked again";
  EXPECT_EQ(nodes[0].Command({"HKEYS", "holdfast:guard"}), "new\n");
  const BlockingClient writer = NewClient(nodes);
  EXPECT_TRUE(Eventually([&] { return reader.Nodes().value().at(0).vote == Vote::kRefused; }));
}

TEST(ReadOnlyTest, LeavesAClusterEmpty) {
  RedisCluster cluster(3, 0);
  ClientOptions options = LockOptions(cluster);
  options.groups = 2;
  ClientOptions reading = options;
  reading.new_installation = false;
  reading.read_only = true;
  const BlockingClient reader = NewClient(reading, kNoWait);
  EXPECT_EQ(StateOf(reader), State::kUnknown);
  EXPECT_EQ(reader.ListJobs().value().missing.size(), 6U);
  for (int master = 0; master < 3; ++master) EXPECT_EQ(cluster[master].Command({"DBSIZE"}), "0");
  const BlockingClient writer = NewClient(options);
  AwaitNodes(reader, 6);
  EXPECT_EQ(StateOf(reader), State::kFree);
}

TEST(ReadOnlyTest, RefusesCallsThatWrite) {
  const Nodes nodes(1);
  const BlockingClient reader = NewClient({.nodes = nodes.urls(), .read_only = true}, kNoWait);
  for (const absl::Status& status :
       {reader.Acquire("a").status(), reader.ReleaseByToken("a", std::string(32, 'a')),
        reader.ExtendByToken("a", std::string(32, 'a'), 1s).status(), reader.Resize("a", 2),
        reader.Probe().status(), reader.Reconfigure().status(),
        reader.Break(reader.PrepareBreak("a").value()).status(),
        reader.PauseJob("a", "me").status()}) {
    EXPECT_THAT(status.message(), HasSubstr("read_only"));
  }
}

}  // namespace
}  // namespace holdfast::testing::read_only_test
