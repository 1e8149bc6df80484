// The commands that only read begin no quarantine that the settings of other clients could shorten.
#include "cli/program.h"
#include "support/managed_service.h"

namespace holdfast::testing::read_only_test {
namespace {

constexpr char kTrusting[] = "HOLDFAST_TRUST_FAILOVER=true";
constexpr char kDistrusting[] = "HOLDFAST_TRUST_FAILOVER=false";

class ReadOnlyCommandsTest : public ::testing::Test {
 protected:
  std::unique_ptr<Process> Start(const Words& arguments, const std::string& trust) const {
    const Words variables = {"HOLDFAST_NODES=" + UrlWithTimeout(url_), "HOLDFAST_MAX_TTL=2s",
                             "HOLDFAST_ACKNOWLEDGED_WARNINGS=persistence", trust};
    return std::make_unique<Process>(ProgramWith(arguments), variables);
  }

  void Install(const std::string& url) {
    url_ = url;
    for (const Words& command :
         {Words{"init", "--new-installation"}, Words{"acquire", "--keep-for", "1h", "kept"},
          Words{"run", "--once-per", "1d", "job", "--", "true"}}) {
      const Finished end = Start(command, kTrusting)->Wait();
      ASSERT_EQ(end.exit_status, 0) << end;
    }
  }

  // The commands run side by side, because some of them wait.
  void ExpectReadersToWriteNothing(RedisServer& server) const {
    const std::map<std::string, std::string> guard = ReadGuard(server);
    ASSERT_TRUE(guard.contains("run_id"));
    const std::string changes = ChangesOf(server);
    std::vector<std::unique_ptr<Process>> readers;
    for (const char* const trust : {kDistrusting, kTrusting}) {
      for (const char* const line :
           {"list", "inspect kept", "inspect -q free", "top --once", "jobs", "jobs --check",
            "jobs history job", "wait -w 1s free"}) {
        readers.push_back(Start(absl::StrSplit(line, ' '), trust));
      }
      EXPECT_TRUE(Start({"watch"}, trust)->WaitForOutput("kept"));
    }
    for (const auto& reader : readers) {
      const Finished end = reader->Wait();
      EXPECT_THAT(end.exit_status, AnyOf(0, 1, 69)) << "an answer, or a quarantine: " << end;
    }
    EXPECT_EQ(ReadGuard(server), guard);
    EXPECT_EQ(ChangesOf(server), changes);
  }

 private:
  // Redis may list the same fields in another order each time.
  static std::map<std::string, std::string> ReadGuard(RedisServer& server) {
    std::map<std::string, std::string> guard;
    const std::string names = server.Command({"HKEYS", "holdfast:guard"});
    for (const std::string& name : Words(absl::StrSplit(names, '\n', absl::SkipEmpty()))) {
      guard[name] = server.Command({"HGET", "holdfast:guard", name});
    }
    return guard;
  }

  static std::string ChangesOf(RedisServer& server) {
    return FieldOf(server.Command({"INFO", "persistence"}), "rdb_changes_since_last_save");
  }

  std::string url_;
};

TEST_F(ReadOnlyCommandsTest, LeaveAFailoverToTheClientsThatTrustIt) {
  ManagedService service({});
  // So there are no shadows, whose expiry a reader corrects if the server stalls in its script
  // (E11). The new master does evict, and the readers must leave turning them on to others too.
  ASSERT_EQ(service.master().Command({"CONFIG", "SET", "maxmemory-policy", "noeviction"}), "OK");
  ASSERT_NO_FATAL_FAILURE(Install(service.address().url()));
  ASSERT_TRUE(Eventually([&] { return service.replica_uptime() > 2s; }));
  ASSERT_NO_FATAL_FAILURE(service.FailOver());
  ExpectReadersToWriteNothing(service.master());
  // Without a wait, a command sits out only the pause of a trusted failover.
  const Finished end = Start({"run", "-n", "a", "--", "true"}, kTrusting)->Wait();
  EXPECT_EQ(end.exit_status, 0) << end;
}

TEST_F(ReadOnlyCommandsTest, BeginTheQuarantineOfAServerThatHasLoadedASnapshotIfTheyMayWrite) {
  RedisServer server(Durability::kNone);
  ASSERT_NO_FATAL_FAILURE(Install(server.url()));
  ASSERT_EQ(server.Command({"SAVE"}), "OK");
  server.Kill();
  server.RestartFromSnapshot();
  ASSERT_EQ(server.Command({"ACL", "SETUSER", "default", "-@write"}), "OK");
  ExpectReadersToWriteNothing(server);

  ASSERT_EQ(server.Command({"ACL", "SETUSER", "default", "+@write"}), "OK");
  Start({"list"}, kDistrusting)->Wait();
  EXPECT_EQ(server.Command({"HGET", "holdfast:guard", "run_id"}),
            FieldOf(server.Command({"INFO"}), "run_id"));
  EXPECT_TRUE(Eventually([&] { return Start({"list"}, kDistrusting)->Wait().exit_status == 0; }));
}

TEST_F(ReadOnlyCommandsTest, LeaveADurableServerAloneAfterItsRestart) {
  RedisServer server;
  ASSERT_NO_FATAL_FAILURE(Install(server.url()));
  server.Kill();
  server.Restart();
  ExpectReadersToWriteNothing(server);
  const TempDir folder;
  const std::string trusting = "HOLDFAST_CONFIG=" + folder.Write("trust.yaml", kTrustPersistence);
  EXPECT_EQ(Start({"inspect", "-q", "free"}, trusting)->Wait().exit_status, 0) << LastFinished();
  EXPECT_EQ(Start({"run", "-n", "a", "--", "true"}, trusting)->Wait().exit_status, 0)
      << LastFinished();
}

}  // namespace
}  // namespace holdfast::testing::read_only_test
