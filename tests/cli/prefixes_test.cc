// Clients with different key prefixes on the same servers learn of each other.
#include <algorithm>
#include <fstream>
#include <string>

#include "cli/program.h"
#include "config/file.h"
#include "holdfast/config.h"
#include "support/temp_dir.h"

namespace holdfast::testing::prefixes_test {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class PrefixesTest : public ProgramTest {
 protected:
  // Returns what `run` says.
  std::string Lock(Words flags = {}) {
    flags.insert(flags.begin(), "run");
    flags.insert(flags.end(), {"-n", "a", "--", "true"});
    const Finished end = Run(flags);
    EXPECT_EQ(end.exit_status, 0) << end;
    return end.err;
  }
  std::string FileWith(const std::string& text) {
    std::ofstream(dir_.File("config")) << text;
    return dir_.File("config");
  }

  TempDir dir_;
};

TEST_F(PrefixesTest, OnlyAClientThatDidNotStateItsPrefixWarnsAndOnlyOnce) {
  EXPECT_EQ(Lock(), "");
  EXPECT_EQ(Lock({"--key-prefix", ""}), "");
  const std::string said = Lock();
  EXPECT_THAT(said, AllOf(HasSubstr("the key prefix \"\", and this one uses \"lock:\""),
                          HasSubstr("set --key-prefix")));
  EXPECT_EQ(std::ranges::count(said, '\n'), 1) << said;
  EXPECT_EQ(Lock({"--key-prefix", "lock:"}), "");
  EXPECT_EQ(Lock({"--config", FileWith("keyPrefix: 'lock:'")}), "");
  EXPECT_EQ(Lock({"--config", FileWith("acknowledgedWarnings: [key-prefix]")}), "");
}

TEST_F(PrefixesTest, AFileWithHostAndPortDoesNotStateItsPrefix) {
  RedisServer server;
  const Words by_file = {
      "run", "--config", FileWith("{host: 127.0.0.1, port: " + std::to_string(server.port()) + "}"),
      "a",   "--",       "true"};
  EXPECT_EQ(RunAlone(by_file).err, "");
  EXPECT_THAT(RunAlone({"run", "--nodes", server.url(), "a", "--", "true"}).err,
              HasSubstr("the key prefix \"\""));
  EXPECT_THAT(RunAlone(by_file).err, HasSubstr("the key prefix \"lock:\""));
}

TEST_F(PrefixesTest, AFileWhoseLocksIgnoreItsDatabaseAlwaysWarns) {
  const auto config = ReadConfigFile(FileWith("{host: a, db: 3}"));
  EXPECT_THAT(config.value().notices, ElementsAre(HasSubstr("database 0")));
}

TEST_F(PrefixesTest, CommandsThatLookNameOtherPrefixesAndRecordNone) {
  Lock({"--key-prefix", "x\x1b:"});
  const auto names_it = HasSubstr("the key prefix \"x\\x1b:\"");
  for (Words words : {Words{"doctor"}, Words{"inspect", "a"}}) {
    const Finished end = Run(words);
    EXPECT_EQ(end.exit_status, 0) << end;
    EXPECT_THAT(end.out, names_it);
    words.push_back("--json");
    EXPECT_EQ(Json::parse(Run(words).out)["other_key_prefixes"], Json::array({"x\x1b:"}));
  }
  EXPECT_THAT(Run({"list"}).err, names_it);
  const Finished list = Run({"list", "--json"});
  EXPECT_EQ(list.out, "");
  EXPECT_THAT(list.err, names_it);
  EXPECT_EQ(Run({"wait", "a"}).exit_status, 0);
  EXPECT_THAT(Run({"doctor", "--key-prefix", "x\x1b:"}).out, Not(HasSubstr("prefix")));
}

TEST(PrefixesInCodeTest, ABareAddressAlwaysGetsANotice) {
  const auto notices = [](const char* text) {
    return detail::ParseConfigInCode(text).value().notices;
  };
  EXPECT_THAT(notices("{host: a, port: 1}"), ElementsAre(HasSubstr("no key prefix")));
  EXPECT_THAT(notices("{host: a, db: 2, keyPrefix: 'app:'}"), ElementsAre(HasSubstr("database 0")));
  EXPECT_THAT(notices("{host: a, redlockOptions: {}}"), IsEmpty());
  EXPECT_THAT(notices("{url: 'redis://a'}"), IsEmpty());
}

}  // namespace
}  // namespace holdfast::testing::prefixes_test
