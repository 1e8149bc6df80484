// `holdfast watch`.
#include "cli/program.h"

namespace holdfast::testing::watch_test {
namespace {

class WatchTest : public ProgramTest {
 protected:
  std::string Take(const std::string& name, const std::string& owner) {
    return Run({"acquire", "--ttl", "30s", "--owner", owner, name}).out.substr(0, 32);
  }
};

TEST_F(WatchTest, TellsWhoTakesAndWhoLetsGo) {
  const std::string first = Take("order:1", "alice");
  Take("other", "carol");
  const auto watch = Start({"watch", "order:*"});
  ASSERT_TRUE(watch->WaitForOutput("order:1  alice\n")) << "what is held at the start";
  EXPECT_EQ(Run({"release", "order:1", first}).exit_status, 0);
  ASSERT_TRUE(watch->WaitForOutput("order:1  free\n"));
  Take("order:2", "bob\x1b[31m");
  Take("order:1", "bob");
  ASSERT_TRUE(watch->WaitForOutput("order:1  bob\n"));
  watch->Signal(SIGINT);
  const Finished end = watch->Wait();
  EXPECT_EQ(end.signal, SIGINT) << end;
  EXPECT_THAT(end.out, Not(HasSubstr("other")));
  EXPECT_THAT(end.out, Not(HasSubstr("\x1b")));
}

TEST_F(WatchTest, SaysWhenItCannotTell) {
  TrustPersistence();
  const std::string token = Take("a", "alice");
  const auto watch = Start({"watch", "--json"});
  ASSERT_TRUE(watch->WaitForOutput("\"holder\":\"alice\""));
  nodes_[0].Kill();
  nodes_[1].Kill();
  ASSERT_TRUE(Eventually([&] { return Run({"list"}).exit_status == 69; }));
  nodes_[0].Restart();
  nodes_[1].Restart();
  ASSERT_TRUE(Eventually([&] { return Run({"release", "a", token}).exit_status == 0; }));
  ASSERT_TRUE(watch->WaitForOutput("\"state\":\"free\""));
  watch->Signal(SIGTERM);
  const Finished end = watch->Wait();
  EXPECT_EQ(Json::parse(end.out.substr(0, end.out.find('\n')))["state"], "held");
}

TEST_F(WatchTest, SaysWhyNodesDoNotVote) {
  for (const auto& node : nodes_) {
    node->Command({"CONFIG", "SET", "appendonly", "no"});
    node->Command({"DEL", "holdfast:guard"});  // Removes the mark of a new server.
  }
  const auto watch = Start({"watch"});
  for (const auto& node : nodes_) node->Command({"SET", "lock:a", "x"});
  ASSERT_TRUE(watch->WaitForOutput("another program"));
  watch->Signal(SIGTERM);
  EXPECT_THAT(watch->Wait().err, HasSubstr(nodes_[0].address() + " grants no locks: it is new"));
}

}  // namespace
}  // namespace holdfast::testing::watch_test
