// What survival.lua reads from INFO and from the record of the replica watch
// (docs/internals/kept.md, K9).
#include "scripts/script_node.h"
#include "sim/suite.h"

namespace holdfast::core::survival_script_test {
namespace {

constexpr std::int64_t kNowS = 1'700'000'000;
constexpr char kHidden[] = "hidden";

std::string Replica(int port, const std::string& state, int offset = 0) {
  return "slave0:ip=::1,port=" + std::to_string(port) + ",state=" + state +
         ",offset=" + std::to_string(offset) + ",lag=0\r\n";
}

class SurvivalScriptTest : public ::testing::Test {
 protected:
  // Returns "<replicas> at <copied offset>", followed by "+" if a further replica is expected.
  std::string Read(int connected, const std::string& lines) {
    node_.redis().SetReplicationInfo([connected, lines] {
      return "connected_slaves:" + std::to_string(connected) + "\r\n" + lines +
             "master_replid:a1\r\nmaster_repl_offset:90\r\n";
    });
    const std::vector<std::string_view> keys = {kGuardKey};
    Reply reply;
    node_.Eval(kSurvivalScript, keys, {}, kNowS * 1'000'000, reply);
    const ReplyView answer = reply.root();
    if (answer.size() == 1) return kHidden;
    return std::to_string(answer.at(2).integer()) + " at " +
           std::to_string(answer.at(7).integer()) + (answer.at(3).integer() == 1 ? "+" : "");
  }
  void Remember(const std::string& id, int replicas, std::int64_t missed_at) {
    const std::string record =
        id + " " + std::to_string(replicas) + " 0 0 " + std::to_string(missed_at) + " 0 0";
    const std::vector<std::string_view> command = {"HSET", kGuardKey, "replicas", record};
    Reply reply;
    node_.redis().Execute(command, kNowS * 1'000'000, reply);
  }

  LuaRunner lua_;
  LuaNode node_{lua_, 1};
};

TEST_F(SurvivalScriptTest, TheCopiedOffsetIsThatOfHalfOfTheReplicas) {
  const std::string two = Replica(1, "online", 80) + Replica(2, "online", 9);
  EXPECT_EQ(Read(2, two), "2 at 80");
  EXPECT_EQ(Read(3, two + Replica(3, "online", 50)), "3 at 50");
  Remember("a1", 4, 0);
  EXPECT_EQ(Read(2, two), "4 at 9");
  Remember("a1", 5, 0);
  EXPECT_EQ(Read(2, two), "5 at -1");
  Remember("b2", 5, kNowS);
  EXPECT_EQ(Read(2, two), "2 at 80") << "the record is about another history";
}

TEST_F(SurvivalScriptTest, AReplicaIsExpectedIfItSynchronizesIsRequiredOrHasLatelyGoneMissing) {
  EXPECT_EQ(Read(1, Replica(1, "wait_bgsave")), "0 at -1+");
  EXPECT_EQ(Read(0, "min_slaves_good_slaves:0\r\n"), "0 at -1+");
  Remember("a1", 0, kNowS - 3599);
  EXPECT_EQ(Read(0, ""), "0 at -1+");
  Remember("a1", 0, kNowS - 3600);
  EXPECT_EQ(Read(0, ""), "0 at -1");
}

TEST_F(SurvivalScriptTest, ABackupIsNoReplicaButAnUnlistedReplicaHidesTheFacts) {
  EXPECT_EQ(Read(1, Replica(0, "send_bulk")), "0 at -1");
  EXPECT_EQ(Read(1, Replica(0, "online")), kHidden);
  EXPECT_EQ(Read(1, ""), kHidden);
}

TEST_F(SurvivalScriptTest, ADeniedInfoHidesTheFacts) {
  node_.redis().SetRefuser(
      [](std::string_view command, Words) { return command == "INFO" ? "ERR denied" : ""; });
  EXPECT_EQ(Read(0, ""), kHidden);
}

// Runs the script on a real server, and returns the fields of its answer.
std::vector<std::string> FieldsOn(testing::RedisServer& server, const std::string& prelude = "",
                                  const std::vector<std::string>& arguments = {}) {
  std::vector<std::string> command = {"EVAL", prelude + kSurvivalScript.Text(), "1",
                                      testing::kGuard};
  command.append_range(arguments);
  std::istringstream lines(server.Command(command));
  std::vector<std::string> fields;
  for (std::string line; std::getline(lines, line);) fields.push_back(line);
  return fields;
}

std::string FileIn(const std::vector<std::string>& fields) {
  const bool lacks_file = fields.at(1) == "1";
  if (fields.at(8) == "1") return lacks_file ? "awaited" : "inconsistent";
  return lacks_file ? "missing" : "present";
}

// A server on which a rewrite or a snapshot does not end while there is a key.
class SlowSavingServer : public testing::RedisServer {
 public:
  explicit SlowSavingServer(testing::Durability durability)
      : RedisServer(testing::ServerSetup{.durability = durability,
                                         .more = {"--rdb-key-save-delay", "600000000",
                                                  "--auto-aof-rewrite-min-size", "10000"}}) {
    Command({"SET", "key", "value"});
  }
  // Ends the server's child process, which would outlive it.
  ~SlowSavingServer() {
    Command({"CONFIG", "SET", "appendonly", "no"});
    Command({"FLUSHALL"});
  }

  void TurnFileOn() { ASSERT_EQ(Command({"CONFIG", "SET", "appendonly", "yes"}), "OK"); }
  bool Shows(const std::string& flag) { return testing::FieldOf(Command({"INFO"}), flag) == "1"; }
  bool IsRewriting() { return Shows("aof_rewrite_in_progress"); }
  // Deletes all keys, and thereby ends a snapshot, so that the first file is written at once.
  void WriteFirstFile() {
    Command({"FLUSHALL"});
    ASSERT_TRUE(testing::Eventually([&] { return !Shows("aof_rewrite_scheduled"); }));
    ASSERT_TRUE(testing::Eventually([&] { return !IsRewriting(); }));
  }
  void CauseAutomaticRewrite() {
    Command({"SET", "key", std::string(20'000, 'x')});
    ASSERT_TRUE(testing::Eventually([&] { return IsRewriting(); }));
  }
  std::string File() { return FileIn(FieldsOn(*this)); }
};

TEST(SurvivalFileTest, TheFirstFileIsAwaitedWhileItIsWritten) {
  SlowSavingServer server(testing::Durability::kNone);
  EXPECT_EQ(server.File(), "missing");
  server.TurnFileOn();
  ASSERT_TRUE(server.IsRewriting());
  EXPECT_EQ(server.File(), "awaited");
  ASSERT_THAT(server.Command({"BGREWRITEAOF"}), StartsWith("-"));
  EXPECT_EQ(server.File(), "awaited") << "a failed command has not begun this rewrite";
  server.Command({"CONFIG", "RESETSTAT"});
  EXPECT_EQ(server.File(), "awaited");
}

TEST(SurvivalFileTest, TheFirstFileIsAwaitedWhileItIsScheduledBehindASnapshot) {
  SlowSavingServer server(testing::Durability::kNone);
  server.Command({"BGSAVE"});
  server.TurnFileOn();
  ASSERT_TRUE(server.Shows("aof_rewrite_scheduled"));
  EXPECT_EQ(server.File(), "awaited");
  server.WriteFirstFile();
  EXPECT_EQ(server.File(), "present");
}

TEST(SurvivalFileTest, AScheduledFirstFileIsAwaitedEvenIfAnOperatorOrdersARewriteToo) {
  SlowSavingServer server(testing::Durability::kNone);
  server.Command({"BGSAVE"});
  server.TurnFileOn();
  ASSERT_THAT(server.Command({"BGREWRITEAOF"}), HasSubstr("scheduled"));
  EXPECT_EQ(server.File(), "awaited");
}

TEST(SurvivalFileTest, ARewriteAfterTheFirstFileIsNotAwaited) {
  SlowSavingServer server(testing::Durability::kNone);
  server.Command({"FLUSHALL"});
  server.TurnFileOn();
  server.WriteFirstFile();
  server.CauseAutomaticRewrite();
  EXPECT_EQ(server.File(), "present");
}

TEST(SurvivalFileTest, AnOrderedRewriteOfAServerThatStartedWithAnEmptyFileIsNotAwaited) {
  for (const bool is_scheduled : {false, true}) {
    SlowSavingServer server(testing::Durability::kAlways);
    server.Command({"CONFIG", "SET", "maxmemory", "0"});
    if (is_scheduled) server.Command({"BGSAVE"});
    server.Command({"BGREWRITEAOF"});
    ASSERT_TRUE(server.Shows(is_scheduled ? "aof_rewrite_scheduled" : "aof_rewrite_in_progress"));
    EXPECT_EQ(server.File(), "present") << is_scheduled;
  }
}

TEST(SurvivalFileTest, AnAutomaticRewriteOfAServerThatStartedWithAnEmptyFileIsNotAwaited) {
  SlowSavingServer server(testing::Durability::kAlways);
  server.Command({"CONFIG", "GET", "appendfsync"});  // As in each handshake.
  server.CauseAutomaticRewrite();
  EXPECT_EQ(server.File(), "present");
}

TEST(SurvivalPolicyTest, IsReportedOnlyWithAMemoryLimit) {
  testing::RedisServer server(testing::Durability::kNone);
  server.Command({"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"});
  EXPECT_EQ(FieldsOn(server).at(0), "");
  server.Command({"CONFIG", "SET", "maxmemory", "1gb"});
  EXPECT_EQ(FieldsOn(server).at(0), "allkeys-lru");
}

// What other versions of Redis, and services that hide some facts, show to the script.
class SurvivalElsewhereTest : public ::testing::Test {
 protected:
  static constexpr char kDenied[] = "";

  // The arguments are the answers to INFO, INFO commandstats and CLUSTER INFO.
  std::vector<std::string> Fields(const std::string& info, const std::string& statistics = kDenied,
                                  const std::string& cluster = kDenied) {
    constexpr char kPrelude[] = R"lua(
      local function answer(command, section)
        local text = ARGV[command == 'CLUSTER' and 3 or section and 2 or 1]
        return text == '' and {err = 'NOPERM'} or '# Section\r\n' .. text
      end
      local redis = {call = redis.call, pcall = answer}
    )lua";
    return FieldsOn(server_, kPrelude,
                    {info + "master_replid:a1\r\nmaster_repl_offset:90\r\n", statistics, cluster});
  }
  // The server counts three replicas, and lists one. Returns the number that the script reports.
  std::string Replicas(const std::string& info, const std::string& statistics,
                       const std::string& cluster) {
    const std::vector<std::string> fields =
        Fields(info + "connected_slaves:3\r\n" + Replica(1, "online"), statistics, cluster);
    return fields.size() == 1 ? kHidden : fields.at(2);
  }

  testing::RedisServer server_{testing::Durability::kNone};
};

TEST_F(SurvivalElsewhereTest, ThePolicyCountsIfTheMemoryLimitIsHidden) {
  EXPECT_THAT(Fields("maxmemory_policy:allkeys-lru\r\n"), ElementsAre("allkeys-lru"));
  EXPECT_THAT(Fields("maxmemory:0\r\nmaxmemory_policy:allkeys-lru\r\n"), ElementsAre(""));
}

TEST_F(SurvivalElsewhereTest, ARewriteMayBeTheFirstIfTheStatisticsDoNotRuleThatOut) {
  const std::string rewriting =
      "connected_slaves:0\r\naof_enabled:1\r\naof_rewrite_in_progress:1\r\naof_rewrites:1\r\n";
  EXPECT_EQ(FileIn(Fields(rewriting + "aof_base_size:0\r\n", kDenied)), "awaited");
  EXPECT_EQ(FileIn(Fields(rewriting + "aof_base_size:88\r\n", kDenied)), "present");
  EXPECT_EQ(FileIn(Fields(rewriting, kDenied)), "present");
}

TEST_F(SurvivalElsewhereTest, OnRedis6TheFirstFileIsTheOneThatIsEmpty) {
  const std::string rewriting =
      "connected_slaves:0\r\naof_enabled:1\r\naof_rewrite_in_progress:1\r\naof_base_size:0\r\n";
  const std::string statistics = "cmdstat_config:calls=1\r\n";
  EXPECT_EQ(FileIn(Fields(rewriting + "aof_current_size:0\r\n", statistics)), "awaited");
  EXPECT_EQ(FileIn(Fields(rewriting + "aof_current_size:88\r\n", statistics)), "present");
}

TEST_F(SurvivalElsewhereTest, UnlistedReplicasAreDiscountedOnlyDuringASlotMigration) {
  const std::string redis_8 = "mem_cluster_slot_migration_output_buffer:0\r\n";
  const std::string in_cluster = "cluster_enabled:1\r\n";
  const std::string has_migrated = "cmdstat_cluster|syncslots:calls=2\r\n";
  const std::string has_not_migrated = "cmdstat_cluster|slots:calls=2\r\n";
  const std::string migrates = "cluster_slot_migration_active_tasks:1\r\n";
  const std::string is_idle = "cluster_slot_migration_active_tasks:0\r\n";
  EXPECT_EQ(Replicas(redis_8 + in_cluster, has_not_migrated, migrates), "1");
  EXPECT_EQ(Replicas(redis_8 + in_cluster, has_migrated, is_idle), kHidden);
  EXPECT_EQ(Replicas(redis_8 + in_cluster, has_migrated, kDenied), "1");
  EXPECT_EQ(Replicas(redis_8 + in_cluster, has_not_migrated, kDenied), kHidden);
  EXPECT_EQ(Replicas(redis_8 + in_cluster, kDenied, kDenied), kHidden);
  EXPECT_EQ(Replicas(redis_8 + "cluster_enabled:0\r\n", has_migrated, kDenied), kHidden);
  EXPECT_EQ(Replicas(in_cluster, has_migrated, kDenied), kHidden);
}

}  // namespace
}  // namespace holdfast::core::survival_script_test
