// Errors that new users meet say how to fix the problem.
#include <fstream>
#include <string>

#include "cli/program.h"
#include "support/redis_connection.h"
#include "support/socket.h"

namespace holdfast::testing::hints_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

Finished RunOnce(const std::string& url) {
  return RunAlone({"run", "-n", "--nodes", url, "a", "--", "true"});
}

TEST(Hints, NodeOfAClusterAmongNodes) {
  const RedisServer node({.cluster = true});
  const Finished end = RunOnce(node.url());
  EXPECT_EQ(end.exit_status, 78) << end;
  EXPECT_THAT(end.err, AllOf(HasSubstr("name its cluster in `clusters` (--cluster)"),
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

}  // namespace
}  // namespace holdfast::testing::hints_test
