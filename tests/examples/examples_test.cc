// The programs in docs/examples/cpp do what their comments say.
#include "support/clients.h"
#include "support/process.h"
#include "support/socket.h"
#include "support/status_matchers.h"

namespace holdfast::testing {
namespace {

class CppExample : public ::testing::Test {
 protected:
  Process Start(const std::string& example, std::vector<std::string> argv = {}) {
    argv.insert(argv.begin(), HOLDFAST_EXAMPLES "/" + example);
    const std::vector<std::string> urls = nodes_.urls();
    return Process(argv, {"HOLDFAST_NODES=" + urls[0] + "," + urls[1] + "," + urls[2]});
  }

  void ExpectToWaitForTheLock(const std::string& example) {
    BlockingLock ours = client_.Acquire("order:42", {.auto_extend = true}).value();
    Process program = Start(example);
    ASSERT_TRUE(Eventually([&] { return client_.Inspect("order:42")->nodes[0].queue_length > 0; }));
    EXPECT_THAT(ours.Release(), IsOk());
    const Finished end = program.Wait();
    EXPECT_EQ(end.exit_status, 0) << end;
    EXPECT_THAT(end.out, HasSubstr("locked, with the fencing token"));
  }

  Nodes nodes_{3};
  BlockingClient client_ = NewClient(nodes_);
};

TEST_F(CppExample, FirstLock) { ExpectToWaitForTheLock("first_lock"); }

TEST_F(CppExample, FirstLockSaysWhyItWaits) {
  const RedisServer empty(Durability::kNone);
  Process program({"sh", "-c", "exec \"$0\" 2>&1", HOLDFAST_EXAMPLES "/first_lock"},
                  {"HOLDFAST_NODES=" + empty.url()});
  EXPECT_TRUE(program.WaitForOutput("is empty"));
}

TEST_F(CppExample, LibuvTask) { ExpectToWaitForTheLock("libuv_task"); }

TEST_F(CppExample, LibuvTaskStopsWaitingAtCtrlC) {
  const BlockingLock ours = client_.Acquire("order:42", {.auto_extend = true}).value();
  Process program = Start("libuv_task");
  ASSERT_TRUE(Eventually([&] { return client_.Inspect("order:42")->nodes[0].queue_length > 0; }));
  program.Signal(SIGINT);
  const Finished end = program.Wait();
  EXPECT_EQ(end.exit_status, 1) << end;
  EXPECT_THAT(end.err, HasSubstr("order:42: cancelled"));
}

class BeastService : public ::testing::Test {
 protected:
  void SetUp() override {
#ifndef HOLDFAST_HAS_BEAST_SERVICE
    GTEST_SKIP() << "the example needs Boost 1.77 or later";
#endif
    service_.emplace(std::vector<std::string>{HOLDFAST_EXAMPLES "/beast_service", "127.0.0.1",
                                              std::to_string(port_)},
                     std::vector<std::string>{"HOLDFAST_NODES=" + server_.url()});
    ASSERT_TRUE(service_->WaitForOutput("listening"));
  }

  TcpClient Request(const std::string& path) const {
    TcpClient browser(port_);
    EXPECT_TRUE(browser.AwaitConnected() && browser.Send("GET " + path + " HTTP/1.0\r\n\r\n"));
    return browser;
  }

  std::string Get(const std::string& path) const { return Request(path).ReceiveAll(); }

  RedisServer server_;
  const std::uint16_t port_ = FreePort();
  std::optional<Process> service_;
};

TEST_F(BeastService, CountsAndCaches) {
  EXPECT_THAT(Get("/count"), EndsWith("\r\n\r\n1"));
  EXPECT_THAT(Get("/count"), EndsWith("\r\n\r\n2"));
  EXPECT_THAT(Get("/about"), EndsWith("the page /about"));
  EXPECT_EQ(server_.Command({"GET", "site:/about"}), "the page /about");
}

TEST_F(BeastService, ABusyLockDelaysNoOtherRequestAndAClosedConnectionLeavesItsQueue) {
  const BlockingClient client = NewClient({.nodes = {server_.url()}});
  BlockingLock ours = client.Acquire("count", {.wait = kPatience, .auto_extend = true}).value();
  const auto has_waiters = [&] { return client.Inspect("count")->nodes[0].queue_length > 0; };
  std::vector<TcpClient> crowd;
  crowd.reserve(200);
  for (int i = 0; i < 200; ++i) crowd.push_back(Request("/count"));
  ASSERT_TRUE(Eventually(has_waiters));
  EXPECT_THAT(Get("/ship/42"), EndsWith("shipped 42"));
  EXPECT_THAT(Get("/about"), EndsWith("the page /about"));

  crowd.clear();
  EXPECT_TRUE(Eventually(std::not_fn(has_waiters)));
  EXPECT_THAT(ours.Release(), IsOk());
  EXPECT_THAT(Get("/count"), EndsWith("\r\n\r\n1"));
}

TEST_F(BeastService, ASlowPageDelaysNoOtherRequest) {
  const BlockingClient client = NewClient({.nodes = {server_.url()}});
  BlockingLock ours = client.Acquire("compute:site:/slow", {.wait = kPatience}).value();
  std::vector<TcpClient> crowd;
  crowd.reserve(100);
  for (int i = 0; i < 100; ++i) crowd.push_back(Request("/slow"));
  EXPECT_THAT(Get("/about"), EndsWith("the page /about"));

  EXPECT_THAT(ours.Release(), IsOk());
  for (TcpClient& browser : crowd) EXPECT_THAT(browser.ReceiveAll(), EndsWith("the page /slow"));
}

TEST_F(CppExample, CoroutineServiceHandlesLossAndShutdown) {
  Process service = Start("coroutine_service");
  ASSERT_TRUE(service.WaitForOutput("working"));
  ASSERT_THAT(client_.Break(client_.PrepareBreak("importer").value()), IsOk());
  ASSERT_TRUE(service.WaitForOutput("the lock was lost\nworking"));
  service.Signal(SIGTERM);
  const Finished end = service.Wait();
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(client_.Acquire("importer"), IsOk());
}

TEST_F(CppExample, WorkersShareTheJobAndTheLead) {
  const std::uint16_t first_port = FreePort(), second_port = FreePort();
  const auto reports = [&](std::uint16_t port, const std::string& sample) {
    return Eventually([&] {
      TcpClient scraper(port);
      return scraper.AwaitConnected() && scraper.Send("GET /metrics HTTP/1.0\r\n\r\n") &&
             scraper.ReceiveAll().find(sample) != std::string::npos;
    });
  };
  Process first = Start("worker", {"127.0.0.1", std::to_string(first_port)});
  ASSERT_TRUE(first.WaitForOutput("leading") && first.WaitForOutput("sweeping"));
  Process second = Start("worker", {"127.0.0.1", std::to_string(second_port)});
  EXPECT_TRUE(reports(first_port, "holdfast_leader_leading{lock_name=\"worker\"} 1"));
  EXPECT_TRUE(reports(second_port, "holdfast_leader_leading{lock_name=\"worker\"} 0"));
  first.Signal(SIGTERM);
  EXPECT_EQ(first.Wait().exit_status, 0);
  EXPECT_TRUE(second.WaitForOutput("leading") && second.WaitForOutput("sweeping"));
}

}  // namespace
}  // namespace holdfast::testing
