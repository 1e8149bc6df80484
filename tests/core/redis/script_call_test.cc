// How a call of a script is written.
#include "core/suite.h"

namespace holdfast::core::script_call_test {
namespace {

constexpr std::string_view kPieces[] = {" 1", "unused", "return"};
constexpr std::uint16_t kOrder[] = {2, 0};
constexpr Script kScript = {"name", "0123456789012345678901234567890123456789", kPieces, kOrder};

TEST(ScriptCallTest, NamesTheScriptByItsHash) {
  ScriptCall call(kScript, false);
  EXPECT_TRUE(call.empty());
  call.Key("k1");
  call.Key("k2");
  call.Argument("text");
  call.Argument(-7);
  EXPECT_FALSE(call.empty());
  EXPECT_THAT(WordsOf(call), ElementsAre("EVALSHA", kScript.sha1, "2", "k1", "k2", "text", "-7"));
}

TEST(ScriptCallTest, CarriesTheTextForAServerThatForgotIt) {
  ScriptCall call(kScript, true);
  call.Key("k");
  EXPECT_THAT(WordsOf(call), ElementsAre("EVAL", "return 1", "1", "k"));
}

TEST(ScriptCallTest, GoesBehindWhatIsThere) {
  ScriptCall call(kScript, true);
  call.Key("a\r\nb");
  call.Argument("");
  std::string out = "before ";
  call.AppendTo(out);
  EXPECT_EQ(out,
            "before *5\r\n$4\r\nEVAL\r\n$8\r\nreturn 1\r\n$1\r\n1\r\n$4\r\na\r\nb\r\n$0\r\n\r\n");
}

TEST(ScriptCallTest, KeysAndArgumentsMayComeInTurns) {
  ScriptCall call(kScript, false);
  call.Key("guard");
  call.Argument("a");
  call.Keys(2, Bulk("k1") + Bulk("k2"));
  call.Argument("b");
  call.Argument("c");
  call.Keys(1, Bulk("k3"));
  EXPECT_THAT(WordsOf(call),
              ElementsAre("EVALSHA", kScript.sha1, "4", "guard", "k1", "k2", "k3", "a", "b", "c"));
}

// Each server must get the same call as if it were the only server.
TEST(ScriptCallTest, ArgumentsOfAServerKeepTheirPlace) {
  ScriptCall call(kScript, false);
  call.Key("k");
  call.Argument("a");
  call.ArgumentsOfServer(12, "pass");
  call.Argument("z");
  EXPECT_THAT(WordsOf(call),
              ElementsAre("EVALSHA", kScript.sha1, "1", "k", "a", "12", "pass", "z"));
  call.ArgumentsOfServer(3456, "");
  EXPECT_THAT(WordsOf(call), ElementsAre("EVALSHA", kScript.sha1, "1", "k", "a", "3456", "", "z"));
}

TEST(ScriptCallTest, IsBlankAfterItWasCleared) {
  static constexpr std::string_view kOtherText = "return 2";
  constexpr Script kOther = {"other", "9876543210987654321098765432109876543210", &kOtherText};
  ScriptCall call(kScript, true);
  call.Key("k");
  call.Argument("a");
  call.ArgumentsOfServer(12, "pass");
  call.Clear();
  EXPECT_TRUE(call.empty());
  call.Key("other");
  call.Argument(2);
  EXPECT_THAT(WordsOf(call), ElementsAre("EVAL", "return 1", "1", "other", "2"));
  call.Clear(kOther, false);
  call.Key("other");
  EXPECT_THAT(WordsOf(call), ElementsAre("EVALSHA", kOther.sha1, "1", "other"));
}

}  // namespace
}  // namespace holdfast::core::script_call_test
