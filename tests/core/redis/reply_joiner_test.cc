// Replies to the parts of a command that was cut by slot, joined to one.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "core/replies.h"
#include "core/words.h"
#include "redis/core/cluster/multi_key.h"
#include "redis/core/reply.h"

namespace holdfast::core::reply_joiner_test {
namespace {

holdfast::Reply Answer(std::string_view bytes) {
  ReplyReader reader;
  reader.Feed(bytes);
  EXPECT_EQ(reader.Next(), ReplyReader::Result::kReply) << reader.error();
  return detail::ReplyAccess::Copy(reader.reply().root());
}

SplitCommand SplitLine(std::string_view line) { return Split(WordsOf(line)).value(); }

// The joined reply, from those to the parts in their order.
std::string Join(std::string_view line, const std::vector<std::string_view>& answers) {
  const SplitCommand split = SplitLine(line);
  std::vector<holdfast::Reply> replies;
  for (const std::string_view bytes : answers) {
    replies.push_back(Answer(bytes));
    EXPECT_TRUE(IsReplyTo(split, replies.size() - 1, replies.back())) << bytes;
  }
  return Show(JoinReplies(split, replies).root());
}

TEST(JoinRepliesTest, ValuesComeInTheOrderOfTheKeys) {
  // The parts are foo {foo}2, bar {bar}2, and a.
  EXPECT_EQ(
      Join("MGET foo bar {foo}2 a {bar}2",
           {"*2\r\n$1\r\nF\r\n$2\r\nF2\r\n", "*2\r\n$-1\r\n$2\r\nB2\r\n", "*1\r\n$1\r\nA\r\n"}),
      "['F' nil 'F2' 'A' 'B2']");
}

TEST(JoinRepliesTest, CountsAreAdded) {
  for (const std::string name : {"DEL", "UNLINK", "EXISTS", "touch"}) {
    EXPECT_EQ(Join(name + " foo {foo}2 bar", {":2\r\n", ":1\r\n"}), ":3") << name;
  }
}

TEST(JoinRepliesTest, MsetIsOkWhenAllPartsAre) {
  EXPECT_EQ(Join("MSET foo 1 bar 2", {"+OK\r\n", "+OK\r\n"}), "+OK");
}

TEST(JoinRepliesTest, AnErrorOfAPartIsToldWithWhatBecameOfTheOthers) {
  EXPECT_EQ(Join("MSET foo 1 bar 2 a 3", {"+OK\r\n", "-OOM b\r\n", "-NOPERM c\r\n"}),
            "-OOM b (2 of the 3 slots refused MSET, the others executed it)");
}

TEST(JoinRepliesTest, RefusesAReplyThatTheCommandCannotHave) {
  for (const std::string_view bad : {"+OK\r\n", ":1\r\n", "$1\r\na\r\n", "$-1\r\n", "*1\r\n:1\r\n",
                                     "*3\r\n:1\r\n:1\r\n:1\r\n", "*0\r\n"}) {
    EXPECT_FALSE(IsReplyTo(SplitLine("MGET foo {foo}2 bar"), 0, Answer(bad))) << bad;
  }
  for (const std::string_view bad : {"+OK\r\n", ":-1\r\n", ":3\r\n", "$1\r\n1\r\n", "*0\r\n",
                                     ":9223372036854775807\r\n", "$-1\r\n"}) {
    EXPECT_FALSE(IsReplyTo(SplitLine("DEL foo {foo}2 bar"), 0, Answer(bad))) << bad;
  }
  EXPECT_FALSE(IsReplyTo(SplitLine("MSET foo 1 bar 2"), 0, Answer(":1\r\n")));
}

}  // namespace
}  // namespace holdfast::core::reply_joiner_test
