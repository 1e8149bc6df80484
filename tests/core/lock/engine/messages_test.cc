// Errors speak of "the server" if there is only one, and name settings as their reader does.
#include "core/suite.h"
#include "lock/core/engine/outcome.h"
#include "lock/core/limits.h"

namespace holdfast::core::messages_test {
namespace {

TEST(MessagesTest, OneServerHasNoVotes) {
  const std::pair<Vote, const char*> cases[] = {
      {Vote::kDenied, "permission denied by the server"},
      {Vote::kRefused, "misconfigured: this client cannot use the server"},
      {Vote::kAbsent, "lost: the server does not have this lock"},
      {Vote::kQuarantined, "the server grants no locks yet"},
      {Vote::kDown, "the server is unavailable"},
      {Vote::kError, "the server replied with an error"},
      {Vote::kLate, "undecided: the server did not reply in time"}};
  const std::string names[] = {"n0"};
  for (const auto& [vote, summary] : cases) {
    Votes votes;
    votes.Reset(1, 1);
    votes.Cast(0, vote);
    EXPECT_EQ(FailureOf(votes, names).summary, summary);
  }
}

TEST(MessagesTest, RefusedCertificateEndsAWaitAndNamesTheSetting) {
  const std::tuple<NodeCause, SettingStyle, const char*> cases[] = {
      {NodeCause::kUnknownAuthority, SettingStyle::kFlags, "--unsafe-skip-tls-verification"},
      {NodeCause::kWrongCertificateName, SettingStyle::kKeys, "`tls.serverName`"},
      {NodeCause::kNeedsClientCertificate, SettingStyle::kMembers, "`tls.certificate_file`"},
      {NodeCause::kInvalidCertificate, SettingStyle::kMembers, "Replace that certificate"}};
  for (const auto& [cause, style, advice] : cases) {
    EngineOptions options = EngineHarness::OptionsFor(1);
    options.admission.setting_style = style;
    EngineHarness h(options);
    h.engine()->OnNodeDown(0, {Vote::kError, "refused", cause}, h.now());
    h.Acquire({.wait = kWaitForever});
    ASSERT_TRUE(IsNoQuorum(h.status())) << h.status();
    EXPECT_THAT(std::string(h.status().message()), HasSubstr(advice));
    EXPECT_EQ(GetFailure(h.status())->votes.at(0).cause, cause);
  }
}

TEST(MessagesTest, OptionsOfACallAreNamedInTheCallersStyle) {
  const std::pair<SettingStyle, const char*> cases[] = {{SettingStyle::kMembers, "max_hold"},
                                                        {SettingStyle::kKeys, "max_hold"},
                                                        {SettingStyle::kCamelCase, "maxHold"},
                                                        {SettingStyle::kFlags, "--max-hold"}};
  const AcquireOptions wrong[] = {{.auto_extend = false, .max_hold = 1min},
                                  {.auto_extend = true, .max_hold = 1s},
                                  {.max_holders = kMaxPermits + 1},
                                  {.shared = true, .max_holders = 2}};
  for (const auto& [style, name] : cases) {
    for (const AcquireOptions& options : wrong) {
      EXPECT_THAT(std::string(CheckAcquire(options, 30s, style).message()), HasSubstr(name));
    }
  }
}

TEST(MessagesTest, WaitOutlastsARotationOfCertificates) {
  EngineHarness h(1);
  h.Up(0);
  h.engine()->OnNodeDown(0, {Vote::kError, "refused", NodeCause::kUnknownAuthority}, h.now());
  h.Acquire({.wait = kWaitForever});
  h.Advance(10s);
  EXPECT_FALSE(h.done());
}

TEST(MessagesTest, WaitOfAChosenLengthOutlastsARefusedCertificate) {
  for (const bool is_default : {false, true}) {
    EngineHarness h(1);
    h.engine()->OnNodeDown(0, {Vote::kError, "refused", NodeCause::kUnknownAuthority}, h.now());
    h.Acquire({.wait = 1min, .ends_at_refused_certificate = is_default});
    h.Advance(50s);
    EXPECT_EQ(h.done(), is_default);
    h.Advance(11s);
    EXPECT_TRUE(IsNoQuorum(h.status())) << h.status();
  }
}

}  // namespace
}  // namespace holdfast::core::messages_test
