// Statuses, replies and enums in std::format.
#include <format>

#include "holdfast/admin.h"
#include "holdfast/errors.h"
#include "holdfast/job_health.h"
#include "holdfast/sync/config.h"
#include "net/parsed_reply.h"
#include "net/suite.h"

namespace format_test_of_user {
enum class Color { kRed };
}  // namespace format_test_of_user

namespace holdfast::testing::format_test {
namespace {

TEST(FormatTest, AStatusAndItsMessageAreTextWithoutThePayload) {
  const absl::Status held = HeldByOtherError("order:42");
  const std::string message(held.message());
  EXPECT_EQ(std::format("{}", held.message()), message);
  EXPECT_EQ(std::format("{}", held), "ABORTED: " + message);
  EXPECT_EQ(std::format("{:>4}|{:.5}", absl::OkStatus(), held.message()), "  OK|order");
}

TEST(FormatTest, AReplyLooksAsInRedisCli) {
  EXPECT_EQ(std::format("{}", Parsed("*2\n:1\n$1\na\n")), "1) (integer) 1\n2) \"a\"");
}

TEST(FormatTest, AnEnumeratorHasItsName) {
  EXPECT_EQ(std::format("{}", NodeCause::kNeedsClientCertificate), "needs_client_certificate");
  EXPECT_EQ(std::format("{}", NodeCause::kRestarted), "restarted");
  EXPECT_EQ(std::format("{:8}|", Reply::Type::kNil), "nil     |");
  EXPECT_EQ(std::format("{}", JobRecord::Gap::Kind::kMissed), "missed");
  EXPECT_EQ(std::format("{}", ConfigFormat::kNodeRedis), "node_redis");
  EXPECT_EQ(std::format("{}", Vote::kNoAnswer), VoteName(Vote::kNoAnswer));
  constexpr auto kProblem = JobProblem::Kind::kReloadFailed;
  EXPECT_EQ(std::format("{}", kProblem), JobProblemName(kProblem));
}

TEST(FormatTest, AValueWithoutANameIsANumber) {
  EXPECT_EQ(std::format("{} {}", Overlap{20}, Overlap{200}), "20 200");
}

static_assert(!std::formattable<format_test_of_user::Color, char>);

}  // namespace
}  // namespace holdfast::testing::format_test
