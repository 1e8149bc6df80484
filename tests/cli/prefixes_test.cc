// Configurations that get a notice about their key prefix or their database.
#include "cli/program.h"
#include "config/config.h"
#include "holdfast/sync/config.h"

namespace holdfast::testing::prefixes_test {
namespace {

TEST(PrefixesTest, AFileWhoseLocksIgnoreItsDatabaseAlwaysWarns) {
  const TempDir dir;
  const auto config = ReadConfigFile(dir.Write("config", "{host: a, db: 3}"));
  EXPECT_THAT(config.value().notices, ElementsAre(HasSubstr("database 0")));
}

TEST(PrefixesInCodeTest, ABareAddressAlwaysGetsANotice) {
  const auto notices = [](const char* text) {
    return config::ParseConfigInCode(text).value().notices;
  };
  EXPECT_THAT(notices("{host: a, port: 1}"), ElementsAre(HasSubstr("no key prefix")));
  EXPECT_THAT(notices("{host: a, db: 2, keyPrefix: 'app:'}"),
              ElementsAre(HasSubstr("database 0"), HasSubstr("{nodes:")));
  EXPECT_THAT(notices("{host: a, redlockOptions: {}}"), IsEmpty());
  EXPECT_THAT(notices("{url: 'redis://a'}"), IsEmpty());
}

}  // namespace
}  // namespace holdfast::testing::prefixes_test
