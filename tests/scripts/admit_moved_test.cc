// Tests the admission of a server whose address has moved, whose data has gone back, or which has
// evicted keys, and the list of key prefixes (docs/internals/locks.md, Admission).
#include "lock/core/admission/prefixes.h"
#include "sim/suite.h"

namespace holdfast::core::admit_moved_test {
namespace {

constexpr std::int64_t kStart = 1'700'000'000'000;

// The servers are durable, and the max_ttl is 30 s.
struct Client {
  std::int64_t uptime_s = 0;
  bool first_use = false;
  bool reader = false;
  std::int64_t seen = 0;
  std::int64_t seen_till = 0;
  std::int64_t elsewhere = 0;  // 0: it saw no other server.
  bool older = false;
  std::string prefix = {};  // As PrefixEntry() returns it.
};

class AdmitMovedTest : public ::testing::Test {
 protected:
  AdmitMovedTest() {
    Admit("a", {.first_use = true});
    now_ += 100'000;
  }

  void Eval(const Script& script, const std::vector<std::string>& words) {
    const std::vector<std::string_view> keys = {"holdfast:guard", "job", "runs"};
    node_.Eval(script, keys, std::vector<std::string_view>(words.begin(), words.end()), now_ * 1000,
               reply_);
  }

  // Returns how long the node stays shut, in ms.
  std::int64_t Admit(const std::string& run_id, const Client& client = {}) {
    const auto flag = [](bool set) { return set ? "1" : "0"; };
    const auto time = [](std::int64_t ms) { return ms == 0 ? "" : std::to_string(ms); };
    Eval(kAdmitScript, AdmitArguments({{"run_id", run_id},
                                       {"fingerprint", "f"},
                                       {"max_ttl_ms", "30000"},
                                       {"uptime_s", std::to_string(client.uptime_s)},
                                       {"trusts_disk", "1"},
                                       {"is_declared_new", flag(client.first_use)},
                                       {"durability", "1"},
                                       {"seen_counter", std::to_string(client.seen)},
                                       {"client_now", time(now_)},
                                       {"overlap_ms", "12000"},
                                       {"is_overlap_exact", "1"},
                                       {"is_read_only", flag(client.reader)},
                                       {"seen_till", time(client.seen_till)},
                                       {"other_server_at", time(client.elsewhere)},
                                       {"ran_beside_other", flag(client.older)},
                                       {"prefix", client.prefix}}));
    EXPECT_EQ(reply_.root().at(0).text(), "STATE") << reply_.root().text();
    return reply_.root().at(2).integer();
  }

  void WaitAndOpen(const std::string& run_id) {
    now_ += Admit(run_id);
    Eval(kOpenScript, {run_id, "f", Field("till"), "0", "0"});
    ASSERT_NE(Field("pass"), "");
  }

  std::string Run(const std::vector<std::string_view>& command) {
    Reply reply;
    node_.redis().Execute(command, now_ * 1000, reply);
    return std::string(reply.root().text());
  }
  std::string Field(std::string_view name) { return Run({"HGET", "holdfast:guard", name}); }

  LuaRunner lua_;
  LuaNode node_{lua_, 1};
  Reply reply_;
  std::int64_t now_ = kStart;
};

TEST_F(AdmitMovedTest, ServerThatWasOpenWhileAnotherServedIsShutForAllClients) {
  EXPECT_EQ(Admit("a", {.uptime_s = 100, .elsewhere = now_ - 1'000}), 30'000);
  EXPECT_EQ(Field("pass"), "");
  EXPECT_EQ(Field("cause"), "moved");
  EXPECT_EQ(Admit("a", {.first_use = true}), 30'000);
}

// J3: the other server may have had the run record.
TEST_F(AdmitMovedTest, JobsThatWereDueBeforeTheMoveAreRefused) {
  const std::string due = std::to_string(now_ - 5'000);
  Admit("a", {.uptime_s = 100, .elsewhere = now_ - 1'000});
  WaitAndOpen("a");
  Run({"SET", "job", "aa:1:me"});
  Eval(kFireScript, {"aa", due, "0", "1", "1000", "me", "0"});
  EXPECT_EQ(reply_.root().at(0).text(), "FORGOT");
}

TEST_F(AdmitMovedTest, ReaderShutsItToo) {
  EXPECT_EQ(Admit("a", {.reader = true, .elsewhere = now_ - 1'000}), 30'000);
}

TEST_F(AdmitMovedTest, OneMoveCausesOneQuarantine) {
  const Client witness = {.seen = 9, .seen_till = kStart, .elsewhere = now_ - 1, .older = true};
  EXPECT_EQ(Admit("a", witness), 30'000);
  now_ += 1'000;
  EXPECT_EQ(Admit("a", witness), 29'000);
  WaitAndOpen("a");
  EXPECT_EQ(Admit("a", witness), 0);
}

TEST_F(AdmitMovedTest, MoveDuringAQuarantineStartsItAgain) {
  Admit("a", {.elsewhere = now_ - 1});
  now_ += 10'000;
  EXPECT_EQ(Admit("a", {.elsewhere = now_ - 1, .older = true}), 30'000);
}

TEST_F(AdmitMovedTest, CopyThatRanBesideItsOriginalCannotCountItsUptime) {
  EXPECT_EQ(Admit("b", {.uptime_s = 90, .elsewhere = now_ - 1, .older = true}), 30'000);
}

TEST_F(AdmitMovedTest, GuardThatWentBackIsShutAndTakesTheLargerCounter) {
  EXPECT_EQ(Admit("a", {.seen_till = kStart}), 0);
  EXPECT_EQ(Admit("a", {.uptime_s = 100, .seen = 9, .seen_till = kStart}), 30'000);
  EXPECT_EQ(Field("hwm"), "9");
}

TEST_F(AdmitMovedTest, GuardFromBeforeAQuarantineIsShutWithoutAnyCounter) {
  EXPECT_EQ(Admit("a", {.seen_till = kStart + 1}), 30'000);
}

TEST_F(AdmitMovedTest, RestartWithAGuardFromBeforeAQuarantineIsNotTrusted) {
  EXPECT_EQ(Admit("b", {.uptime_s = 90, .seen_till = kStart + 1}), 30'000);
}

TEST_F(AdmitMovedTest, DurableRestartIsTrustedByTheFirstClientAndByLaterOnes) {
  Run({"HSET", "holdfast:guard", "hwm", "9"});
  const Client client = {.seen = 9, .seen_till = kStart, .elsewhere = now_ - 1};
  EXPECT_EQ(Admit("b", client), 0);
  now_ += 60'000;
  EXPECT_EQ(Admit("b", client), 0);
}

TEST_F(AdmitMovedTest, LossThatAnotherClientHasDealtWithIsOver) {
  const Client client = {.seen = 9, .seen_till = kStart, .elsewhere = now_ - 1};
  node_.RestartEmpty();
  WaitAndOpen("b");
  EXPECT_EQ(Admit("b", client), 0);
}

TEST_F(AdmitMovedTest, ServerThatEvictedItsGuardIsNotNew) {
  node_.redis().Evict("holdfast:guard");
  Run({"HSET", "holdfast:guard", "new", "a"});
  EXPECT_EQ(Admit("a", {.first_use = true}), 30'000);
  EXPECT_EQ(Field("cause"), "evicted");
}

TEST_F(AdmitMovedTest, EvictionKeepsAnEmptyServerFromBeingDeclaredNewLater) {
  node_.RestartEmpty();
  Admit("b");
  Run({"SET", "cached", "1"});
  node_.redis().Evict("cached");
  EXPECT_EQ(Admit("b", {.first_use = true}), 30'000);
}

TEST_F(AdmitMovedTest, CacheThatKeptItsGuardStaysOpenAlsoOverADurableRestart) {
  Run({"SET", "cached", "1"});
  node_.redis().Evict("cached");
  EXPECT_EQ(Admit("a"), 0);
  EXPECT_EQ(Admit("b"), 0);
}

class PrefixListTest : public AdmitMovedTest {
 protected:
  using Texts = std::vector<std::string>;

  void Use(std::string_view prefix) { Admit("a", {.prefix = PrefixEntry(prefix)}); }
  Texts OthersOf(std::string_view own) {
    Admit("a");
    return OtherPrefixes(reply_.root().at(10).text(), own);
  }
};

TEST_F(PrefixListTest, AnyBytesAreKept) {
  const std::string odd("1= \0\xff%\n", 7);
  for (const std::string& prefix : {std::string("lock:"), std::string(), odd}) Use(prefix);
  EXPECT_EQ(OthersOf("lock:"), (Texts{odd, ""}));
}

TEST_F(PrefixListTest, NumberAndLengthAreBounded) {
  const std::string common(1'000, 'x');
  for (int i = 0; i < 20; ++i) Use(common + std::to_string(i));
  EXPECT_EQ(OthersOf("").size(), 8U);
  EXPECT_EQ(OthersOf(common + "19").size(), 7U);
  EXPECT_LT(Field("prefixes").size(), 1'400U);
}

TEST_F(PrefixListTest, APrefixStaysForADayAfterItsLastUse) {
  Use("old:");
  Use("daily:");
  now_ += 24 * 3'600'000;
  EXPECT_EQ(OthersOf(""), (Texts{"daily:", "old:"}));
  Use("daily:");
  now_ += 3'600'000;
  EXPECT_EQ(OthersOf(""), Texts{"daily:"});
}

TEST_F(PrefixListTest, ARecentEntryIsNotWrittenAgain) {
  Use("a:");
  const std::string written = Field("prefixes");
  now_ += 60'000;
  Use("a:");
  EXPECT_EQ(Field("prefixes"), written);
}

TEST_F(PrefixListTest, RubbishInTheFieldIsSkipped) {
  Run({"HSET", "holdfast:guard", "prefixes", "x 9=61 " + std::to_string(now_ / 1000) + "=6"});
  Use("a:");
  EXPECT_EQ(OthersOf(""), Texts{"a:"});
}

}  // namespace
}  // namespace holdfast::core::admit_moved_test
