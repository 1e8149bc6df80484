#include "lock/core/connections/refusals.h"

#include "absl/strings/str_cat.h"
#include "core/suite.h"

namespace holdfast::core::refusals_test {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr char kUnknown[] = "ERR Unknown Redis command called from script";
constexpr char kDenied[] = "ERR The user executing the script can't run this command or subcommand";

std::string ErrorAt(const char* error, const Script& script, std::int64_t line) {
  return absl::StrCat(error, " script: ", std::string(script.sha1), ", on @user_script:", line,
                      ".");
}

// Returns the error of the first line that has `code`.
std::string ErrorAt(const char* error, const Script& script, std::string_view code) {
  const std::string text = script.Text();
  return ErrorAt(error, script, 1 + std::ranges::count(text.substr(0, text.find(code)), '\n'));
}

std::string ReasonOf(const std::string& error, std::string_view hash_tag = "") {
  return ProblemOfScript(error, kAdmitScript, hash_tag, "app:").reason;
}

TEST(RefusalsTest, TheFailedLineNamesTheCommand) {
  EXPECT_THAT(ReasonOf(ErrorAt(kUnknown, kAdmitScript, "redis.call('HMGET'")),
              HasSubstr("HMGET inside scripts"));
  EXPECT_THAT(ReasonOf(ErrorAt(kDenied, kAdmitScript, "redis.call('HMGET'")),
              EndsWith("the ACL must allow HMGET"));
}

TEST(RefusalsTest, WritesAreNamedWithoutALineOfTheirOwn) {
  EXPECT_THAT(ReasonOf(kUnknown), HasSubstr("SET inside scripts"));
  EXPECT_THAT(ReasonOf(kDenied), EndsWith("the ACL must allow SET"));
  EXPECT_THAT(ReasonOf(ErrorAt(kDenied, kAdmitScript, "return call(...)")),
              EndsWith("the ACL must allow HSET"));
}

TEST(RefusalsTest, AnUnknownLineNamesNoCommand) {
  for (const std::string& error :
       {ErrorAt(kDenied, kAdmitScript, 0), ErrorAt(kDenied, kAdmitScript, 1'000'000),
        ErrorAt(kDenied, kAdmitScript, 1), absl::StrCat(kDenied, "."),
        std::string("NOPERM no permissions to run the 'evalsha' command or its subcommand")}) {
    EXPECT_THAT(ReasonOf(error), Not(HasSubstr("must allow"))) << error;
  }
}

TEST(RefusalsTest, ADeniedKeyNamesBothPatterns) {
  const std::string error =
      "NOPERM this user has no permissions to access one of the keys used as arguments";
  EXPECT_THAT(ReasonOf(error), EndsWith("the keys holdfast:* and app:*"));
  EXPECT_THAT(ReasonOf(error, "{7}"), EndsWith("the keys {*}holdfast:* and {*}app:*"));
}

TEST(RefusalsTest, OtherErrorsStayAsTheyAre) {
  for (const std::string error : {"OOM out of memory", "NOPERM no access to the channel"}) {
    EXPECT_EQ(ReasonOf(error), error);
  }
}

TEST(RefusalsTest, TheLineIsFoundInTheWordsOfEachServer) {
  const auto line_of = [](const Script& script, std::string_view code) {
    return 1 + std::ranges::count(script.Text().substr(0, script.Text().find(code)), '\n');
  };
  for (const Script* const script : {&kExtendScript, kExtendScript.wrapped}) {
    const auto line = line_of(*script, "redis.call('PEXPIRE'");
    const std::string sha1(script->sha1);
    const std::string errors[] = {
        ErrorAt(kUnknown, *script, line),
        absl::StrCat("ERR Error running script (call to f_", sha1, "): @user_script:", line,
                     ": @user_script: ", line, ": Unknown Redis command called from Lua script"),
        absl::StrCat("ERR Unknown command called from script script: on @user_script:", line, ".")};
    for (const std::string& error : errors) {
      EXPECT_THAT(MissingCommandProblem(error, &kExtendScript).reason,
                  ::testing::ContainsRegex("PEXPIRE( or [A-Z]+)? inside scripts"));
    }
  }
}

TEST(RefusalsTest, WithoutTheHashOfTheScriptBothOfItsFormsAreConsidered) {
  const std::string_view wrapped_text = "redis.call('HGET')\nredis.call('SET')\n\n";
  const std::string_view plain_text = "redis.call('GET')\nredis.call('SET')\nredis.call('DEL')";
  const Script wrapped = {"wrapped", "2222", &wrapped_text};
  const Script plain = {"plain", "1111", &plain_text, Script::kOnlyPiece, &wrapped};
  const std::pair<int, std::string> lines[] = {{1, "GET or HGET"}, {2, "SET"}, {3, "DEL"}};
  for (const auto& [line, command] : lines) {
    const std::string error = absl::StrCat(kUnknown, " script: on @user_script:", line, ".");
    EXPECT_THAT(MissingCommandProblem(error, &plain).reason, HasSubstr(": " + command + " inside"));
  }
}

}  // namespace
}  // namespace holdfast::core::refusals_test
