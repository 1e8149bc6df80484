// What all commands must do on a setup that is refused until the user acknowledges its risk.
#ifndef HOLDFAST_TESTS_CLI_REFUSED_GRANTS_H_
#define HOLDFAST_TESTS_CLI_REFUSED_GRANTS_H_

#include "cli/program.h"

namespace holdfast::testing {

// Runs the program on the setup, with further variables.
using RunOnSetup = std::function<Finished(const Words& arguments, const Words& env)>;

// The servers must be ready for locks. `explanation` matches the risk and the way out.
inline void ExpectOnlyGrantsAreRefused(const RunOnSetup& run, const std::string& risk,
                                       const ::testing::Matcher<std::string>& explanation) {
  const std::string acknowledgement = "HOLDFAST_ACKNOWLEDGED_WARNINGS=" + risk;
  const auto message = AllOf(explanation, HasSubstr(acknowledgement));

  // These waits outlast the patience of Process::Wait.
  const Words refused[] = {{"run", "-w", "1h", "a", "--", "true"},
                           {"run", "-w", "1h", "--shared", "a", "--", "true"},
                           {"run", "--once-per", "1m", "job", "--", "true"},
                           {"acquire", "--ttl", "10s", "-w", "1h", "a"},
                           {"elect", "a", "--", "true"},
                           {"init", "-w", "1h"},
                           {"init", "--new-installation"},
                           {"doctor"}};
  for (const Words& command : refused) {
    SCOPED_TRACE(absl::StrJoin(command, " "));
    const Finished end = run(command, {});
    EXPECT_EQ(end.exit_status, 78) << end;
    EXPECT_THAT(end.out + end.err, message);
  }
  EXPECT_EQ(Json::parse(run({"doctor", "--json"}, {}).out)["quorum_votes"], false);
  EXPECT_THAT(run({"jobs", "--check"}, {}).out, AllOf(HasSubstr("no job can start"), message));

  const auto expect_success = [&run](const Words& command, const Words& env = {}) {
    const Finished end = run(command, env);
    EXPECT_EQ(end.exit_status, 0) << absl::StrJoin(command, " ") << ": " << end;
    return end.out;
  };
  const auto acquire = [&](const std::string& name) {
    const std::string out = expect_success({"acquire", "--ttl", "30s", name}, {acknowledgement});
    return out.substr(0, out.find('\n'));
  };
  expect_success({"init"}, {acknowledgement});
  expect_success({"doctor"}, {acknowledgement});

  const std::string token = acquire("released");
  EXPECT_THAT(expect_success({"list"}), HasSubstr("released"));
  expect_success({"inspect", "released"});
  expect_success({"extend", "--ttl", "30s", "released", token});
  expect_success({"release", "released", token});
  acquire("broken");
  expect_success({"break", "--yes", "broken"});
  EXPECT_THAT(expect_success({"list"}), Not(AnyOf(HasSubstr("released"), HasSubstr("broken"))));
}

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLI_REFUSED_GRANTS_H_
