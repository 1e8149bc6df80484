#include "redis/core/sentinel.h"

#include "core/suite.h"

namespace holdfast::core::sentinel_test {
namespace {

// One letter for each answer: the master a or b; silent, unknown group, denied, or no Sentinel.
std::string Outcome(std::size_t sentinels, std::string_view answers) {
  MasterVote vote("g", sentinels);
  for (const char answer : answers) {
    if (answer == 'a' || answer == 'b') vote.Add(GroupView{.master = {std::string(1, answer), 1}});
    if (answer == 's') vote.Add(absl::UnavailableError("silent"));
    if (answer == 'u') vote.Add(absl::NotFoundError("unknown"));
    if (answer == 'd') vote.Add(absl::PermissionDeniedError("denied"));
    if (answer == 'n') vote.Add(absl::FailedPreconditionError("no Sentinel"));
  }
  const auto result = vote.Result();
  if (!result) return "open";
  return result->ok() ? (*result)->master.host : result->status().ToString();
}

TEST(MasterVoteTest, SentinelUnderTwoNamesCountsOnce) {
  MasterVote vote("g", 3);
  vote.Add(GroupView{.master = {"a", 1}, .sentinel_id = "x"});
  vote.Add(GroupView{.master = {"a", 1}, .sentinel_id = "x"});
  EXPECT_FALSE(vote.Result().has_value());
  vote.Add(GroupView{.master = {"a", 1}, .sentinel_id = "y"});
  EXPECT_EQ(vote.Result().value()->named_sentinels, 2);
}

TEST(MasterVoteTest, OnlyTheCertificatesOfAMajorityEndAWait) {
  const absl::Status silent = absl::UnavailableError("silent");
  const absl::Status expired = detail::WithCause(silent, NodeCause::kInvalidCertificate);
  const auto cause_with = [&](const auto& third) {
    MasterVote vote("g", 3);
    vote.Add(expired);
    vote.Add(GroupView{.master = {"a", 1}});
    vote.Add(third);
    return detail::CauseOf(vote.Result().value().status());
  };
  EXPECT_EQ(cause_with(expired), NodeCause::kInvalidCertificate);
  EXPECT_EQ(cause_with(silent), NodeCause::kOther);
  EXPECT_EQ(cause_with(GroupView{.master = {"b", 1}}), NodeCause::kOther);
}

TEST(MasterVoteTest, AMajorityOfAllNamedSentinelsDecides) {
  const struct {
    std::size_t sentinels;
    const char* answers;
    const char* outcome;
  } cases[] = {
      {1, "a", "a"},
      {2, "a", "open"},
      {3, "a", "open"},
      {3, "aa", "a"},
      {3, "ab", "open"},
      {3, "abb", "b"},
      {3, "uaa", "a"},
      {4, "aabb", "UNAVAILABLE: 4 of 4 Sentinels answer, and 3 must name the same master (one "},
      {3, "ass", "UNAVAILABLE: 1 of 3 Sentinels answers, and 2 must name the same master (one "},
      {3, "aus", "UNAVAILABLE: 1 of 3"},
      {3, "dss", "UNAVAILABLE: 0 of 3"},
      {3, "sss", "UNAVAILABLE: 0 of 3 Sentinels answer, and 2 must"},
      {1, "s", "UNAVAILABLE: 0 of 1 Sentinel"},
      {3, "uuu", "FAILED_PRECONDITION: no Sentinel knows the group g"},
      {3, "nua", "FAILED_PRECONDITION: 1 of 3"},
      {3, "dda", "PERMISSION_DENIED: cannot log in to the Sentinels"},
  };
  for (const auto& [sentinels, answers, outcome] : cases) {
    EXPECT_THAT(Outcome(sentinels, answers), StartsWith(outcome)) << answers;
  }
}

TEST(MasterVoteTest, TheLargerNumberOfSentinelsCounts) {
  MasterVote vote("g", 3);
  vote.Add(GroupView{.sentinels = 3});
  vote.Add(GroupView{.sentinels = 5});
  const GroupView view = vote.Result().value().value();
  EXPECT_EQ(std::pair(view.sentinels, view.named_sentinels), std::pair(5, 3));
}

TEST(SentinelGroupTest, InvalidOptionsAreNamed) {
  const std::pair<SentinelGroup, const char*> cases[] = {
      {{.sentinels = {"redis://a"}}, "the name of a Sentinel group"},
      {{.name = "a b", .sentinels = {"redis://a"}}, "the name of a Sentinel group"},
      {{.name = "g"}, "1 to 50 Sentinels"},
      {{.name = "g", .sentinels = {"redis://a", "redis://:pw@a"}}, "a:6379 is given twice"},
      {{.name = "g", .sentinels = {"redis://a/2"}}, "set the group's `database`"},
      {{.name = "g", .sentinels = {"redis://a"}, .database = -1}, "negative"},
  };
  for (const auto& [group, error] : cases) {
    EXPECT_THAT(CheckSentinelGroup(group).status().ToString(), HasSubstr(error));
  }
}

}  // namespace
}  // namespace holdfast::core::sentinel_test
