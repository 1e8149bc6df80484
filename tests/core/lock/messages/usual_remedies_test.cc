// The advice that follows from the kind of a node's problem.
#include "lock/core/messages/usual_remedies.h"

#include "core/suite.h"

namespace holdfast::core::usual_remedies_test {
namespace {

std::string ReasonWithAdvice(const NodeProblem& problem) {
  return WithUsualRemedies(problem, SettingStyle::kFlags).reason;
}

TEST(UsualRemediesTest, EachCauseNamesItsWayOut) {
  const std::pair<NodeCause, std::string> cases[] = {
      {NodeCause::kNotRedis, "host and the port"},
      {NodeCause::kNotSetUp, "holdfast init"},
      {NodeCause::kOnlyUserName, "redis://:PASSWORD@HOST"},
      {NodeCause::kSentinelLogin, "sentinelPassword"},
      {NodeCause::kOtherMembers, "same list of servers"},
      {NodeCause::kNeedsClientCertificate, "tls"},
      {NodeCause::kInvalidCertificate, "clock"}};
  for (const auto& [cause, advice] : cases) {
    EXPECT_THAT(ReasonWithAdvice({Vote::kRefused, "it fails", cause}), HasSubstr(advice));
  }
}

TEST(UsualRemediesTest, AnUnreachableServerMayBeDown) {
  EXPECT_THAT(ReasonWithAdvice({.reason = "refused", .is_unreachable = true}),
              HasSubstr("server is running"));
}

TEST(UsualRemediesTest, AWaitThatEndsByItselfNeedsNone) {
  for (const NodeCause cause : {NodeCause::kFirstWait, NodeCause::kTrustedFailover}) {
    EXPECT_EQ(ReasonWithAdvice({Vote::kQuarantined, "it waits", cause}), "it waits");
  }
}

}  // namespace
}  // namespace holdfast::core::usual_remedies_test
