// Error texts taken from servers of each version.
#include "core/suite.h"

namespace holdfast::core::server_words_test {
namespace {

TEST(ServerWordsTest, DenialsAreKnownOfEveryVersion) {
  for (const std::string denial :
       {// Any version, by its code.
        "NOAUTH Authentication required.", "WRONGPASS invalid username-password pair",
        "NOPERM this user has no permissions to run the 'hget' command",
        "NOPERM User bob has no permissions to run the 'hget' command",
        "DENIED Running in protected mode because protected mode is enabled",
        // Redis 5.
        "ERR invalid password",
        // Inside a script: Redis 6.0 and 6.2.
        "ERR Error running script (call to f_c8c5): @user_script:1: @user_script: 1: The user "
        "executing the script can't run this command or subcommand",
        // Redis 7.0.
        "ERR The user executing the script can't run this command or subcommand script: c8c5, on "
        "@user_script:1.",
        "ERR The user executing the script can't access at least one of the keys mentioned in the "
        "command arguments script: 0a4e, on @user_script:1.",
        // Redis from 7.2 on, and Valkey.
        "ERR ACL failure in script: User bob has no permissions to run the 'hmget' command script: "
        "c8c5, on @user_script:1.",
        "ERR ACL failure in script: No permissions to access a key script: 0a4e, on "
        "@user_script:1."}) {
    EXPECT_TRUE(IsDenial(denial)) << denial;
    EXPECT_EQ(ProblemOf(denial).vote, Vote::kDenied) << denial;
  }
  for (const std::string other :
       {"", "ERR", "ERR syntax error", "NOPERMIT x", "WRONGTYPE Operation against a key"}) {
    EXPECT_FALSE(IsDenial(other)) << other;
  }
}

TEST(ServerWordsTest, AFullServerIsDownAndHasNotAnswered) {
  for (const std::string full : {"ERR max number of clients reached",
                                 "ERR max number of clients + cluster connections reached"}) {
    EXPECT_TRUE(IsTurnedAway(full)) << full;
    for (const NodeProblem& problem : {ProblemOf(full), AuthProblemOf(full)}) {
      EXPECT_EQ(problem.vote, Vote::kDown);
      EXPECT_EQ(problem.reason, full);
    }
  }
  EXPECT_FALSE(IsTurnedAway("ERR unknown command 'AUTH'"));
}

TEST(ServerWordsTest, AServerLoadsItsDataWhateverItsName) {
  EXPECT_TRUE(IsLoading("LOADING Redis is loading the dataset in memory"));
  EXPECT_TRUE(IsLoading("LOADING Valkey is loading the dataset in memory"));
  EXPECT_FALSE(IsLoading("LOADING the dataset"));
  EXPECT_FALSE(IsLoading("LOADING Redis is loading the dataset in memory script: c8c5"));
  EXPECT_FALSE(IsLoading("ERR Redis is loading the dataset in memory"));
}

TEST(ServerWordsTest, TheCodeOfACommandIsFoundInTheErrorsOfRedis6) {
  const std::string raised = "ERR Error running script (call to f_ab23): @user_script:2: ";
  for (const std::string& start :
       {raised + "@user_script: 2: -", std::string("@user_script: 221: -")}) {
    const std::string full = start + "OOM command not allowed when used memory > 'maxmemory'.";
    EXPECT_EQ(CauseOfReply(full), NodeCause::kOutOfMemory);
    EXPECT_FALSE(LacksCommand(full));
    EXPECT_EQ(detail::ErrorCodeOf(detail::ErrorReplyStatus(full)), "OOM");
    EXPECT_TRUE(WithoutScriptPrefix(full).starts_with("OOM command"));
    EXPECT_FALSE(
        LacksCommand(start + "MISCONF Commands that may modify the data set are disabled"));
    EXPECT_TRUE(ShowsReplica(start + "READONLY You can't write against a read only replica."));
    EXPECT_TRUE(LacksReplicas(start + "NOREPLICAS Not enough good replicas to write."));
  }
  EXPECT_TRUE(LacksCommand("@user_script: 2: Unknown Redis command called from Lua script"));
  EXPECT_EQ(ErrorCodeOf(raised + "WRONGTYPE Operation against a key"), "WRONGTYPE");
  EXPECT_EQ(ErrorCodeOf("OOM command not allowed script: on @user_script:2."), "OOM");
  EXPECT_EQ(ErrorCodeOf("ERR Error running script"), "ERR");
  EXPECT_EQ(ErrorCodeOf("@user_script: 2:"), "");
}

TEST(ServerWordsTest, AnErrorThatAScriptRaisesOnRedis6HasTheStatusOfERR) {
  const std::string raised = "ERR Error running script (call to f_ab23): @user_script:2: ";
  for (const char* const error : {"-OOM command not allowed", "BUSY doing", "DENIED by my rule"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(detail::ErrorReplyStatus(raised + error))) << error;
  }
}

}  // namespace
}  // namespace holdfast::core::server_words_test
