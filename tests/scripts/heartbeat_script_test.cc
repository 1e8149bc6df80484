// How a server stores the schedulers' heartbeats (J14) and their shadow (E12).
#include "absl/strings/str_split.h"
#include "scripts/script_node.h"
#include "server/suite.h"

namespace holdfast::testing::heartbeat_script_test {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::Not;

constexpr char kKey[] = "holdfast:client:schedulers:lock:";
constexpr std::int64_t kRetentionMs = 34'560'000'000;
constexpr std::size_t kMaxLength = 60'000;
// With its time and an ID of three characters, a line with these fields takes 1,000 bytes.
const std::string kLongFields(981, 'x');
constexpr int kLongLinesThatFit = 59;

// Moves all times in the heartbeats and in the guard, and the expiry, ARGV[1] ms into the past.
constexpr std::string_view kAgeText = R"lua(
local function aged(text)
  local function earlier(time) return string.format('%.0f', time - ARGV[1]) end
  return (string.gsub(text, string.rep('%d', 13), earlier))
end
local left_ms = string.format('%.0f', redis.call('PTTL', KEYS[1]) - ARGV[1])
local guard = redis.call('HGETALL', KEYS[2])
for i = 1, #guard, 2 do
  redis.call('HSET', KEYS[2], guard[i], aged(guard[i + 1]))
end
return redis.call('SET', KEYS[1], aged(redis.call('GET', KEYS[1])), 'PX', left_ms))lua";
constexpr core::Script kAgeScript = {"age", "", &kAgeText};

std::string IdOf(int number) { return absl::StrCat(100 + number); }

Words IdsIn(const std::string& text) {
  Words ids;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const Words fields = absl::StrSplit(line, '\t');
    ids.push_back(fields.at(1));
  }
  return ids;
}

// Returns the time of the line with this ID, or 0.
std::int64_t TimeIn(const std::string& text, const std::string& id) {
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const Words fields = absl::StrSplit(line, '\t');
    if (fields.at(1) == id) return std::stoll(fields[0]);
  }
  return 0;
}

class HeartbeatScriptTest : public ::testing::Test {
 protected:
  explicit HeartbeatScriptTest(const Words& settings = {})
      : server_(ServerSetup{.more = settings}) {
    server_.Command({"DEL", kGuard});
    server_.Command({"CONFIG", "SET", "appendfsync", "no"});
  }

  void TurnShadowsOn() {
    server_.Command({"HSET", kGuard, "job_shadows", "256:0"});
    script_ = core::kHeartbeatScript.wrapped;
  }

  std::string Run(const core::Script& script, const Words& arguments) {
    Words words = {"EVAL", script.Text(), "2", kKey, kGuard};
    words.insert(words.end(), arguments.begin(), arguments.end());
    return server_.Command(words);
  }
  // Returns the heartbeats in a script's reply, without the clock.
  static std::string TextIn(const std::string& reply) {
    EXPECT_FALSE(reply.starts_with("-")) << reply;
    return reply.substr(0, reply.rfind('\n', reply.size() - 2));
  }
  void BeatWith(const core::Script& script, const std::string& id, const std::string& fields) {
    const std::string line = absl::StrCat("0\t", id, "\t", fields);
    const std::string text = TextIn(Run(script, {line, absl::StrCat(kRetentionMs), ""}));
    EXPECT_EQ(text, Stored());
    EXPECT_LE(text.size(), kMaxLength);
  }
  void Beat(const std::string& id, const std::string& fields = "host") {
    BeatWith(*script_, id, fields);
  }
  void BeatAll(int count, const std::string& fields = kLongFields) {
    for (int i = 0; i < count; ++i) Beat(IdOf(i), fields);
  }
  std::string Read() { return TextIn(Run(*script_, {""})); }
  void Age(std::chrono::milliseconds time) {
    ASSERT_EQ(Run(kAgeScript, {absl::StrCat(time.count())}), "OK");
  }

  std::string Stored() { return server_.Command({"GET", kKey}); }
  Words Ids() { return IdsIn(Stored()); }
  std::int64_t TimeOf(const std::string& id) { return TimeIn(Stored(), id); }
  std::int64_t Pttl() { return std::stoll(server_.Command({"PTTL", kKey})); }
  // Returns the guard without the fields of the sweep, which change every second.
  std::string Guard() {
    constexpr char kRead[] = R"(
      local fields = {}
      for _, field in ipairs(redis.call('HKEYS', KEYS[1])) do
        if not field:find('_cursor$') and not field:find('_swept$') then
          fields[#fields + 1] = field .. '=' .. redis.call('HGET', KEYS[1], field)
        end
      end
      table.sort(fields)
      return table.concat(fields, ' '))";
    return server_.Command({"EVAL", kRead, "1", kGuard});
  }
  int Rewrites() { return server_.CallsOf("set"); }

  // Returns how much 70 schedulers add to the append-only file in 30 s.
  std::int64_t BytesOfIdleSchedulers(const core::Script& script) {
    const auto size = [&] {
      return std::stoll(FieldOf(server_.Command({"INFO", "persistence"}), "aof_current_size"));
    };
    const auto beat_all = [&] {
      for (int i = 0; i < 70; ++i) BeatWith(script, IdOf(i), std::string(100, 'x'));
    };
    beat_all();
    std::int64_t bytes = 0;
    for (int round = 0; round < 6; ++round) {
      Age(5s);
      const std::int64_t before = size();
      beat_all();
      bytes += size() - before;
    }
    return bytes;
  }

  RedisServer server_;
  const core::Script* script_ = &core::kHeartbeatScript;
};

TEST_F(HeartbeatScriptTest, AnUnchangedHeartbeatOverwritesOnlyItsTime) {
  for (const char* id : {"a", "b", "c"}) Beat(id);
  Age(5s);
  const int rewrites = Rewrites();
  for (const char* id : {"a", "c", "b"}) {
    const std::int64_t before = TimeOf(id);
    Beat(id);
    EXPECT_GE(TimeOf(id), before + 5000);
  }
  EXPECT_EQ(Rewrites(), rewrites);
  EXPECT_THAT(Ids(), ElementsAre("c", "b", "a"));
}

TEST_F(HeartbeatScriptTest, AChangedHeartbeatReplacesItsLine) {
  Beat("a", "host\tmore");
  Beat("b", "1111111111111\ta\thost");  // This line ends like the next one of "a".
  Beat("a", "host");
  EXPECT_THAT(Ids(), ElementsAre("a", "b"));
  EXPECT_THAT(Stored(), HasSubstr("\ta\thost\n"));
  EXPECT_THAT(Stored(), HasSubstr("\t1111111111111\t"));
}

TEST_F(HeartbeatScriptTest, ARewriteEachMinuteRenewsTheTtlAndDropsOldLines) {
  BeatAll(20);
  Age(61s);
  Beat(IdOf(0), kLongFields);
  EXPECT_GT(Pttl(), kRetentionMs - 60'000);
  EXPECT_EQ(Ids().size(), 1U + 8U);
  server_.Command({"PERSIST", kKey});
  Beat(IdOf(0), kLongFields);
  EXPECT_GT(Pttl(), 0);
}

TEST_F(HeartbeatScriptTest, OldLinesAreKeptByTheirTimeAndNotByTheirPosition) {
  BeatAll(20);
  Age(10s);
  Beat(IdOf(0), kLongFields);  // Its line stays the last one.
  Age(35s);
  Beat("new");
  EXPECT_EQ(Ids().size(), 21U);
  Age(30s);
  Beat("newer");
  EXPECT_EQ(Ids().size(), 2U + 8U);
  EXPECT_EQ(Ids().at(2), IdOf(0));
}

TEST_F(HeartbeatScriptTest, ANewcomerWithoutRoomWritesTheMarkerAndDisplacesNobody) {
  BeatAll(kLongLinesThatFit);
  Words expected = Ids();
  EXPECT_THAT(expected, Not(Contains("full")));
  Age(10s);
  Beat("new", kLongFields);
  expected.push_back("full");
  EXPECT_THAT(Ids(), ::testing::UnorderedElementsAreArray(expected));
  EXPECT_EQ(Ids().front(), "full");

  Age(5s);
  const std::int64_t marked_at = TimeOf("full");
  const int rewrites = Rewrites();
  Beat("new", kLongFields);
  EXPECT_GE(TimeOf("full"), marked_at + 5000);
  EXPECT_EQ(Rewrites(), rewrites);

  Beat(IdOf(7), std::string(kLongFields.size(), 'y'));
  EXPECT_THAT(Ids(), ::testing::UnorderedElementsAreArray(expected));
  EXPECT_EQ(Ids().at(1), "full");
}

TEST_F(HeartbeatScriptTest, ANewcomerTakesTheRoomOfTheOldestLineAfter40Seconds) {
  BeatAll(kLongLinesThatFit);
  Beat("new", kLongFields);
  Age(1s);
  for (int i = 0; i < kLongLinesThatFit; ++i) {
    if (i != 30) Beat(IdOf(i), kLongFields);
  }
  Age(40s);
  Beat("new", kLongFields);
  EXPECT_THAT(Ids(), Contains("new"));
  EXPECT_THAT(Ids(), Not(Contains(IdOf(30))));
  Age(20s);
  Beat("newer");
  EXPECT_THAT(Ids(), Not(Contains("full")));
}

TEST_F(HeartbeatScriptTest, ALineThatOutgrowsItsRoomIsRemoved) {
  BeatAll(kLongLinesThatFit);
  Beat("new", kLongFields);
  Beat(IdOf(3), kLongFields + "\tconflicts");
  EXPECT_THAT(Ids(), Not(Contains(IdOf(3))));
  EXPECT_EQ(Ids().front(), "full");
  Beat(IdOf(3), kLongFields);
  EXPECT_THAT(Ids(), Contains(IdOf(3)));
}

TEST_F(HeartbeatScriptTest, LinesFromBeforeTheClockWasSetBackGiveUpTheirRoom) {
  BeatAll(kLongLinesThatFit);
  Age(-1h);
  Beat("new", kLongFields);
  EXPECT_THAT(Ids(), Contains("new"));
}

TEST_F(HeartbeatScriptTest, ReplacesForeignContent) {
  server_.Command({"HSET", kKey, "field", "value"});
  Beat("a");
  server_.Command({"SET", kKey, "\n\ta\thost\nfull\n" + std::string(70'000, '1')});
  Beat("a");
  EXPECT_THAT(Ids(), ElementsAre("a"));
}

TEST_F(HeartbeatScriptTest, RewritesWithoutThePermissionAndLeavesAclLogEmpty) {
  ASSERT_EQ(server_.Command({"ACL", "SETUSER", "default", "-setrange"}), "OK");
  BeatAll(kLongLinesThatFit + 1);
  Age(5s);
  const std::string before = Stored();
  BeatAll(kLongLinesThatFit + 1);
  for (const std::string& id : IdsIn(before)) EXPECT_GE(TimeOf(id), TimeIn(before, id) + 5000);
  EXPECT_THAT(server_.Command({"ACL", "LOG"}), Not(HasSubstr("setrange")));
}

class HeartbeatWithoutSetRangeTest : public HeartbeatScriptTest {
 protected:
  HeartbeatWithoutSetRangeTest() : HeartbeatScriptTest({"--rename-command", "SETRANGE", "OTHER"}) {}
};

TEST_F(HeartbeatWithoutSetRangeTest, Rewrites) {
  for (const char* id : {"a", "b", "a"}) Beat(id);
  EXPECT_THAT(Ids(), ElementsAre("a", "b"));
}

TEST_F(HeartbeatScriptTest, RewritesIfAServerThatCannotBeAskedRefusesSetRange) {
  const std::string text = absl::StrCat("local redis = {call = redis.call, pcall = redis.pcall}\n",
                                        core::kHeartbeatScript.Text());
  ASSERT_EQ(server_.Command({"ACL", "SETUSER", "default", "-setrange"}), "OK");
  const std::string_view piece = text;
  for (const char* id : {"a", "b", "a"}) BeatWith({"on Redis 6", "", &piece}, id, "host");
  EXPECT_THAT(Ids(), ElementsAre("a", "b"));
}

TEST_F(HeartbeatScriptTest, TheShadowLagsByOneHeartbeatButNotByTwo) {
  TurnShadowsOn();
  BeatAll(kLongLinesThatFit + 1);
  for (const std::string& id : {IdOf(0), IdOf(kLongLinesThatFit)}) {  // The second has no room.
    const std::string line_id = id == IdOf(0) ? id : "full";
    Age(8s);
    Beat(id, kLongFields);
    Age(1s);
    const std::string guard = Guard();
    Beat(id, kLongFields);
    Read();
    EXPECT_TRUE(Guard() == guard);

    Age(7s);
    Beat(id, kLongFields);
    const std::int64_t written_at = TimeOf(line_id);
    server_.Command({"DEL", kKey});
    EXPECT_EQ(TimeIn(Read(), line_id), written_at);
    Beat(id, kLongFields);
    EXPECT_EQ(Ids().size(), kLongLinesThatFit + 1U);
  }
}

TEST_F(HeartbeatScriptTest, TheShadowHasEveryOtherChangeAtOnce) {
  TurnShadowsOn();
  Beat("a", "stopped=0");
  Beat("a", "stopped=1");
  server_.Command({"DEL", kKey});
  EXPECT_THAT(Read(), HasSubstr("stopped=1"));
}

TEST_F(HeartbeatScriptTest, AReadCopiesTimesThatACallWithoutAWrapperHasAdvancedTooFar) {
  TurnShadowsOn();
  Beat("a");
  Age(8s);
  BeatWith(core::kHeartbeatScript, "a", "host");
  const std::string text = Read();
  server_.Command({"DEL", kKey});
  EXPECT_EQ(Read(), text);
}

TEST_F(HeartbeatScriptTest, ConstantEvictionHidesNoLiveScheduler) {
  TurnShadowsOn();
  BeatAll(3, "host");
  server_.Command({"CONFIG", "SET", "maxmemory-policy", "volatile-lru"});
  for (int round = 0; round < 5; ++round) {
    Age(5s);
    for (int i = 0; i < 3; ++i) {
      Beat(IdOf(i));
      const std::int64_t written_at = TimeOf(IdOf(i));
      server_.Command({"CONFIG", "SET", "maxmemory", "1"});
      ASSERT_TRUE(Eventually([&] { return server_.Command({"EXISTS", kKey}) == "0"; }));
      server_.Command({"CONFIG", "SET", "maxmemory", "0"});
      EXPECT_GT(TimeIn(Read(), IdOf(i)), written_at - 7500);
    }
    Beat("restorer");
  }
}

TEST_F(HeartbeatScriptTest, IdleSchedulersWriteLittle) {
  server_.Command({"CONFIG", "SET", "auto-aof-rewrite-percentage", "0"});
  constexpr std::int64_t kLimit = 350'000;  // A tenth of what rewriting the text each time takes.
  EXPECT_LT(BytesOfIdleSchedulers(core::kHeartbeatScript), kLimit);
  TurnShadowsOn();
  EXPECT_LT(BytesOfIdleSchedulers(*script_), kLimit);
}

}  // namespace
}  // namespace holdfast::testing::heartbeat_script_test
