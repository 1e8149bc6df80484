// The rights that a user of the servers needs, and the keys that scripts declare.
#include "absl/strings/ascii.h"
#include "cli/program.h"
#include "support/replicated_master.h"

namespace holdfast::testing::acl_test {
namespace {

// Returns the words of the line in docs/advanced/security.md that starts so, from its start on.
Words WordsAfter(std::string_view start) {
  const auto root = std::filesystem::path(HOLDFAST_PROGRAM).parent_path() / "../../..";
  std::ifstream page(root / "docs/advanced/security.md");
  Words found;
  for (std::string line; found.empty() && std::getline(page, line);) {
    if (!line.starts_with(start)) continue;
    std::istringstream words(line);
    for (std::string word; words >> word;) found.push_back(word == ">PASSWORD" ? ">pw" : word);
  }
  EXPECT_FALSE(found.empty()) << start;
  return found;
}

// Returns the command that adds the rules of the table row that starts so.
Words RulesOfRow(std::string_view start) {
  Words rules = {"ACL", "SETUSER", "holdfast"};
  for (std::string word : WordsAfter(start)) {
    std::erase_if(word, [](char c) { return absl::StrContains("`\\,.", c); });
    if (word.starts_with("+") || word.starts_with("&")) rules.push_back(word);
  }
  return rules;
}

// docs/advanced/security.md gives these rules. Redis 6.0 must understand them, too, so they have no
// channels, no selectors, and no rights for only reading or writing.
TEST(Rights, ThoseOfTheDocsAreEnough) {
  const Words rules = WordsAfter("ACL SETUSER holdfast ");
  for (const std::string& rule : rules) {
    EXPECT_THAT(rule, AllOf(Not(HasSubstr("channels")), Not(StartsWith("&")), Not(StartsWith("%")),
                            Not(StartsWith("("))));
  }
  RedisServer node;
  ASSERT_EQ(node.Command(rules), "OK");
  const std::vector<std::string> env = {"HOLDFAST_NODES=" +
                                        UrlWithTimeout(node.url("holdfast:pw@"))};
  const Finished doctor = RunAlone({"doctor"}, env);
  EXPECT_EQ(doctor.exit_status, 0) << doctor;
  EXPECT_EQ(RunAlone({"run", "-n", "a", "--", "true"}, env).exit_status, 0);
  EXPECT_EQ(RunAlone({"acquire", "--ttl", "10s", "a", "--owner", "alice"}, env).exit_status, 0);
  const Finished list = RunAlone({"list"}, env);
  EXPECT_EQ(list.exit_status, 0) << list;
  EXPECT_THAT(list.out, HasSubstr("alice"));
}

TEST(Rights, ThoseOfTheDocsAreEnoughToWatchAReplica) {
  ReplicatedMaster service;
  RedisServer& master = service.master();
  ASSERT_EQ(master.Command(WordsAfter("ACL SETUSER holdfast ")), "OK");
  const Words env = {"HOLDFAST_NODES=" + UrlWithTimeout(master.url("holdfast:pw@"))};
  const Finished healthy = RunAlone({"run", "a", "--", "true"}, env);
  EXPECT_EQ(healthy.exit_status, 0) << healthy;
  service.Silence();
  const Words attempt = {"run", "-n", "a", "--", "true"};
  ASSERT_TRUE(Eventually([&] { return RunAlone(attempt, env).exit_status == 69; }));
  EXPECT_THAT(LastFinished().err, ExplainsSilentReplicas(/*had=*/1, /*hears=*/0));
  EXPECT_EQ(RunAlone({"reconfigure"}, env).exit_status, 0) << LastFinished();
  EXPECT_EQ(RunAlone(attempt, env).exit_status, 0) << LastFinished();
}

TEST(Rights, ADenialListsThoseOfTheDocs) {
  RedisServer node;
  ASSERT_EQ(node.Command({"ACL", "SETUSER", "holdfast", "on", ">pw", "~*", "+@read", "+ping"}),
            "OK");
  const std::vector<std::string> env = {"HOLDFAST_NODES=" +
                                        UrlWithTimeout(node.url("holdfast:pw@"))};
  const Finished denied = RunAlone({"run", "-n", "a", "--", "true"}, env);
  EXPECT_EQ(denied.exit_status, 77) << denied;
  for (const std::string& rule : WordsAfter("ACL SETUSER holdfast ")) {
    if (!rule.starts_with('+') && !rule.starts_with('~')) continue;
    EXPECT_THAT(denied.err, HasSubstr(rule));
  }
}

TEST(Rights, DoctorNamesThoseForQueues) {
  RedisServer node;
  ASSERT_EQ(node.Command(WordsAfter("ACL SETUSER holdfast ")), "OK");
  const std::vector<std::string> env = {"HOLDFAST_NODES=" +
                                        UrlWithTimeout(node.url("holdfast:pw@"))};
  const Finished lacking = RunAlone({"doctor"}, env);
  EXPECT_EQ(lacking.exit_status, 0) << "locks work without queues";
  EXPECT_THAT(lacking.out, HasSubstr("lacks the permissions for fair waiting"));
  EXPECT_THAT(RunAlone({"doctor", "--json"}, env).out, HasSubstr(R"("queues":false)"));
  const Words rules = RulesOfRow("| **fair waiting**");
  EXPECT_EQ(rules.size(), 3U + 8U);
  ASSERT_EQ(node.Command(rules), "OK");
  EXPECT_THAT(RunAlone({"doctor"}, env).out, Not(HasSubstr("queues")));
  EXPECT_THAT(RunAlone({"doctor", "--json"}, env).out, HasSubstr(R"("queues":true)"));
}

// Runs the program as the documented user.
class DocumentedUserTest : public ::testing::Test {
 protected:
  void Allow(const Words& rules) {
    for (const auto& node : nodes_) EXPECT_EQ(node->Command(rules), "OK");
  }

  // `rest` follows the address in each URL.
  void Prepare(int database, const std::string& rest) {
    Allow(WordsAfter("ACL SETUSER holdfast "));
    for (const auto& node : nodes_) {
      node->MarkAsNew(database);
      node->Command({"SELECT", std::to_string(database)});
      urls_ += (urls_.empty() ? "" : ",") + node->url("holdfast:pw@", rest);
    }
  }

  Words Env() const { return {"HOLDFAST_NODES=" + urls_}; }

  // Returns the first line of the output.
  std::string Use(const std::string& line, int exit_status = 0) {
    const Finished end = RunAlone(absl::StrSplit(line, ' '), Env());
    EXPECT_EQ(end.exit_status, exit_status) << line << ": " << end;
    return end.out.substr(0, end.out.find('\n'));
  }

  // Nobody waits for a lock here.
  void UsePlainLocks() {
    Use("doctor");
    const std::string token = Use("acquire --ttl 30s a b");
    Use("run -n a -- true", 75);
    Use("extend a b " + token);
    Use("inspect a");
    Use("list");
    Use("release a b " + token);
    Use("acquire --ttl 30s broken");
    Use("break -y broken");
    Use("run -n --keep-for 1m throttled -- true");
    Use("break -y throttled");
    RepairALock();
    Use("run --once-per 1h job -- true");
    for (const char* line : {"jobs pause job", "jobs resume job", "jobs history job", "jobs"}) {
      Use(line);
    }
    Use("doctor --can-restart -w 30s");
  }

  void RepairALock() {
    nodes_[0].Command({"SET", "lock:kept", "in the way"});
    // Without -n, it would queue on that node.
    Process holder(ProgramWith({"run", "-n", "--ttl", "4s", "kept", "--", "sleep", "600"}), Env());
    const auto is_everywhere = [&] { return nodes_.CountWith("lock:kept") == 3; };
    EXPECT_TRUE(Eventually(is_everywhere));
    nodes_[0].Command({"DEL", "lock:kept"});
    EXPECT_TRUE(Eventually(is_everywhere));
    holder.Signal(SIGTERM);
    holder.Wait();
  }

  Nodes nodes_{3};
  std::string urls_;
};

TEST_F(DocumentedUserTest, IsRefusedNoCommand) {
  Prepare(1, "/1?client_name=me");
  for (const char* row :
       {"| **fair waiting**", "| shared locks", "| a database", "| the setting `clientName`"}) {
    Allow(RulesOfRow(row));
  }
  UsePlainLocks();
  Use("run -s shared -- true");
  Use("run --max-holders 2 permits -- true");
  const std::string token = Use("acquire --ttl 30s awaited");
  Process waiter(ProgramWith({"run", "awaited", "--", "true"}), Env());
  EXPECT_TRUE(Eventually([&] { return nodes_.CountWith("holdfast:wait:lock:awaited") >= 2; }));
  Use("release awaited " + token);
  EXPECT_EQ(waiter.Wait().exit_status, 0);
  for (const auto& node : nodes_) EXPECT_EQ(node->Command({"ACL", "LOG"}), "");
}

// Returns the commands in an output of MONITOR that use a key which their script did not declare.
Words Undeclared(const std::string& log) {
  Words found;
  std::set<std::string> declared;
  for (const auto line : absl::StrSplit(log, '\n')) {
    const std::size_t start = line.find("] \"");
    if (start == line.npos) continue;
    const Words words = absl::StrSplit(line.substr(start + 3, line.size() - start - 4), "\" \"");
    const std::string command = absl::AsciiStrToUpper(words[0]);
    if (command.starts_with("EVAL")) {
      declared = {words.begin() + 3, words.begin() + 3 + std::stoi(words[2])};
    }
    if (!absl::StrContains(line, " lua] ") || command == "INFO" || command == "SCAN") continue;
    const std::size_t keys = command == "MGET" || command == "DEL" ? words.size() : 2;
    for (std::size_t i = 1; i < std::min(keys, words.size()); ++i) {
      if (!declared.contains(words[i])) found.emplace_back(line);
    }
  }
  return found;
}

TEST_F(DocumentedUserTest, PlainLocksDeclareTheirKeys) {
  Prepare(0, "");
  Allow(RulesOfRow("| **fair waiting**"));
  Process monitor({ServerCli(), "-p", std::to_string(nodes_[0].port()), "MONITOR"});
  ASSERT_TRUE(monitor.WaitForOutput("OK"));
  UsePlainLocks();
  nodes_[0].Command({"ECHO", "all done"});
  ASSERT_TRUE(monitor.WaitForOutput("all done"));
  EXPECT_THAT(monitor.out(), HasSubstr(R"(lua] "GET" "holdfast:guard:revoked:)"));
  EXPECT_EQ(Undeclared(monitor.out()), Words());
}

}  // namespace
}  // namespace holdfast::testing::acl_test
