#include "cli/run/failure_hook.h"

#include <chrono>
#include <optional>
#include <string>

#include "base/status.h"
#include "base/time.h"
#include "cli/run/held_run.h"
#include "cli/run/supervisor.h"
#include "cli/run/watchdog.h"
#include "net/clock.h"

namespace holdfast::cli {
namespace {

constexpr std::chrono::seconds kHookLimit{60};
constexpr std::chrono::seconds kHookGrace{2};

Deadlines HookDeadlines(std::chrono::seconds limit) {
  const auto end = net::Now() + limit;
  return {end, end + kHookGrace};
}

absl::Status AwaitHook(CommandContext& context, Watchdog& watchdog) {
  using Kind = WatchdogReport::Kind;
  std::string stopped;  // Why.
  while (!watchdog.gone()) {
    if (AwaitInput(context, watchdog.fd(), kHookLimit) != 0) {
      stopped = "by a signal to holdfast";
      watchdog.Send({.deadlines = HookDeadlines({})});
    }
    while (const std::optional<WatchdogReport> report = watchdog.Read()) {
      if (report->kind == Kind::kTerm && stopped.empty()) {
        stopped = "after its time limit of " + core::FormatDuration(kHookLimit);
      }
      if (report->kind == Kind::kRefused) return absl::UnknownError("it cannot be stopped");
      if (report->kind == Kind::kEmpty) return absl::UnknownError("it was stopped " + stopped);
      if (report->kind != Kind::kEnded || !stopped.empty()) continue;
      return report->value == 0 ? absl::OkStatus()
                                : absl::UnknownError(OutcomeOf(EndingOf(report->value)));
    }
  }
  return absl::UnknownError("its watchdog process ended");
}

}  // namespace

absl::Status RunFailureHook(CommandContext& context, const ChildPlan& plan) {
  ASSIGN_OR_RETURN(auto child, Child::Prepare(plan));
  ASSIGN_OR_RETURN(auto watchdog, Watchdog::Start(child, HookDeadlines(kHookLimit)));
  const absl::Status executed = child.Execute();
  return executed.ok() ? AwaitHook(context, watchdog) : executed;
}

}  // namespace holdfast::cli
