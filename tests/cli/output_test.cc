// The output has no passwords and no invisible characters.
#include <string>

#include "cli/program.h"

namespace holdfast::testing::output_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

void ExpectNoSecret(const Words& words, const Words& env = {}) {
  const Finished end = RunAlone(words, env);
  EXPECT_GE(end.exit_status, 64) << end;
  EXPECT_THAT(end.out + end.err, Not(HasSubstr("s3"))) << ::testing::PrintToString(words);
}

TEST(Passwords, AreHiddenWhereverAUrlIsGiven) {
  for (const std::string& url :
       Words{"redis://:s3@127.0.0.1:1", "rediss://u:s3 @s3#,/'\"ü\ts3@127.0.0.1:1",
             "redis://:s3 ü" + std::string(200, 'x') + "s3@127.0.0.1:1",
             "redis://127.0.0.1:1?password=s3 s3@s3", "u:s3@127.0.0.1:1", "redis://:s3"}) {
    for (const Words& words :
         {Words{url}, Words{"help", url}, Words{"--node=" + url, "doctor"}, Words{"doctor", url},
          Words{"doctor", "--json", url}, Words{"doctor", "--node=" + url},
          Words{"doctor", "--config", url}, Words{"doctor", "--seats", url},
          Words{"doctor", "--json=" + url}, Words{"wait", "-w" + url, "a"},
          Words{"run", "--on-lost", url, "a", "--", "true"}, Words{"resize", "a", url},
          Words{"bench", "--compare", url}, Words{"schedule", url}}) {
      ExpectNoSecret(words);
    }
    ExpectNoSecret({"doctor"}, {"HOLDFAST_CONFIG=" + url});
  }
}

TEST(Passwords, AreHiddenInTheFormsOfOtherPrograms) {
  for (const std::string word : {"--password=s3", "--pass=s3", "-as3", "host:1,password=s3"}) {
    ExpectNoSecret({"doctor", word});
  }
  ExpectNoSecret({"doctor", "--nodes", "redis://:a", "s3", "s3@127.0.0.1:1"});
}

TEST(Passwords, TheRestOfTheMessageStays) {
  EXPECT_THAT(RunAlone({"doctor", "--node=redis://:e@127.0.0.1:1,redis://127.0.0.1:2"}).err,
              HasSubstr("unknown option '--node=redis://***@127.0.0.1:1,redis://127.0.0.1:2' "
                        "(did you mean --nodes?)"));
}

class OutputTest : public ProgramTest {};

TEST_F(OutputTest, NamesThatResembleLoginsStay) {
  for (const std::string name : {"user:bob@example.com", "https://example.com:8080/@bob?a=1"}) {
    EXPECT_THAT(Run({"acquire", "--ttl", "30s", name}).err, HasSubstr(name));
    EXPECT_THAT(Run({"acquire", "-n", name}).err, HasSubstr(name));
    EXPECT_THAT(Run({"list"}).out, HasSubstr(name));
  }
}

TEST_F(OutputTest, AUrlAsANameIsHidden) {
  const std::string url = "redis://:s3cret@127.0.0.1:1";
  for (const Words& words : {Words{"acquire", "--ttl", "30s", url}, Words{"inspect", url},
                             Words{"inspect", "--json", url}, Words{"list"}}) {
    const Finished end = Run(words);
    EXPECT_THAT(end.out + end.err, AllOf(HasSubstr("redis://***@"), Not(HasSubstr("s3cret"))));
  }
}

TEST_F(OutputTest, InvisibleCharactersAreEscaped) {
  const std::string reverse = "\xe2\x80\xae", tag = "\xf3\xa0\x81\x81";
  const std::string name = "z" + reverse + tag + "\\";
  for (const Words& words : {Words{"acquire", "--ttl", "30s", "--owner", name, name},
                             Words{"acquire", "-n", name}, Words{"inspect", name}, Words{"list"},
                             Words{"top", "--once"}, Words{"break", "-y", name}, Words{name}}) {
    const Finished end = Run(words);
    EXPECT_THAT(end.out + end.err,
                AllOf(HasSubstr(R"(z\xe2\x80\xae)"), Not(HasSubstr(reverse)), Not(HasSubstr(tag))));
  }
  ASSERT_EQ(Run({"acquire", "--ttl", "30s", name}).exit_status, 0);
  EXPECT_EQ(Run({"list", "--names"}).out, "z\\xe2\\x80\\xae\\xf3\\xa0\\x81\\x81\\x5c\n");
  const std::string json = Run({"list", "--json"}).out;
  EXPECT_THAT(json, AllOf(Not(HasSubstr(reverse)), Not(HasSubstr(tag))));
  EXPECT_EQ(Json::parse(json)["name"], name);
}

}  // namespace
}  // namespace holdfast::testing::output_test
