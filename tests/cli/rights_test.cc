// The rights that a user of the servers needs.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "cli/program.h"

namespace holdfast::testing::rights_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

// Returns the words of the line in docs/operations.md that starts so, from its start on.
Words WordsAfter(std::string_view start) {
  const auto root = std::filesystem::path(HOLDFAST_PROGRAM).parent_path() / "../../..";
  std::ifstream page(root / "docs/operations.md");
  Words found;
  for (std::string line; found.empty() && std::getline(page, line);) {
    if (!line.starts_with(start)) continue;
    std::istringstream words(line);
    for (std::string word; words >> word;) found.push_back(word == ">PASSWORD" ? ">pw" : word);
  }
  EXPECT_FALSE(found.empty()) << start;
  return found;
}

// docs/operations.md gives these rules. Redis 6.0 must understand them, too, so they have no
// channels, no selectors, and no rights for only reading or writing.
TEST(Rights, ThoseOfTheDocsAreEnough) {
  const Words rules = WordsAfter("ACL SETUSER holdfast ");
  for (const std::string& rule : rules) {
    EXPECT_THAT(rule, AllOf(Not(HasSubstr("channels")), Not(StartsWith("&")), Not(StartsWith("%")),
                            Not(StartsWith("("))));
  }
  RedisServer node;
  ASSERT_EQ(node.Command(rules), "OK");
  const std::vector<std::string> env = {"HOLDFAST_NODES=" + node.url("holdfast:pw@")};
  const Finished doctor = RunAlone({"doctor"}, env);
  EXPECT_EQ(doctor.exit_status, 0) << doctor;
  EXPECT_EQ(RunAlone({"run", "-n", "a", "--", "true"}, env).exit_status, 0);
  EXPECT_EQ(RunAlone({"acquire", "a", "--owner", "alice"}, env).exit_status, 0);
  const Finished list = RunAlone({"list"}, env);
  EXPECT_EQ(list.exit_status, 0) << list;
  EXPECT_THAT(list.out, HasSubstr("alice"));
}

TEST(Rights, DoctorNamesThoseForQueues) {
  RedisServer node;
  ASSERT_EQ(node.Command(WordsAfter("ACL SETUSER holdfast ")), "OK");
  const std::vector<std::string> env = {"HOLDFAST_NODES=" + node.url("holdfast:pw@")};
  const Finished lacking = RunAlone({"doctor"}, env);
  EXPECT_EQ(lacking.exit_status, 0) << "locks work without queues";
  EXPECT_THAT(lacking.out, HasSubstr("lacks rights for queues"));
  EXPECT_THAT(RunAlone({"doctor", "--json"}, env).out, HasSubstr(R"("queues":false)"));
  Words rules = {"ACL", "SETUSER", "holdfast"};
  for (std::string word : WordsAfter("| **rights for queues**, so that callers wait in order |")) {
    word.erase(std::remove_if(word.begin(), word.end(),
                              [](char c) {
                                return std::string_view("`|,").find(c) != std::string_view::npos;
                              }),
               word.end());
    if (word.starts_with("+") || word.starts_with("&")) rules.push_back(word);
  }
  EXPECT_EQ(rules.size(), 3U + 8U);
  ASSERT_EQ(node.Command(rules), "OK");
  EXPECT_THAT(RunAlone({"doctor"}, env).out, Not(HasSubstr("queues")));
  EXPECT_THAT(RunAlone({"doctor", "--json"}, env).out, HasSubstr(R"("queues":true)"));
}

}  // namespace
}  // namespace holdfast::testing::rights_test
