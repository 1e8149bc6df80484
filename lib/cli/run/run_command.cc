#include "cli/run/run_command.h"

#include <signal.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/common/report.h"
#include "lock/core/admission/lock_timing.h"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;

// How long hosts stand by in case that the one that runs a job fails before it starts the command.
constexpr milliseconds kStandBy{10'000};

Trigger TriggerOf(const RunCommand& run) {
  if (run.once_per) return Trigger::kTimer;
  if (!run.order || run.is_scheduled()) return Trigger::kSchedule;
  return run.order->repeat_of ? Trigger::kRepeat : Trigger::kTimer;
}

// With --once-per, hosts may start the command up to half a period apart, by their own clocks, and
// one of them runs it. For that time the others stand by.
void SetFiring(const RunCommand& run, AcquireOptions& options) {
  const auto in_ms = [](absl::Time time) {
    return std::chrono::floor<milliseconds>(absl::ToChronoTime(time));
  };
  Firing firing = {.overlap = run.overlap,
                   .unknown = run.unknown.value_or(Unknown::kSkip),
                   .trigger = TriggerOf(run),
                   .recoveries = run.recoveries.value_or(0),
                   .waits_for_result = !run.is_scheduled()};
  if (run.once_at) {
    firing.instant = in_ms(*run.once_at);
  } else {
    firing.instant = TimeOfTimerRun();
    firing.apart = *run.once_per / 2;
  }
  if (run.catch_up_to) firing.catch_up_to = in_ms(*run.catch_up_to);
  if (!run.wait.once && !run.wait.wait) {
    options.wait = run.once_at ? kStandBy : firing.apart;
    options.ends_at_refused_certificate = true;
    firing.waits_for_quarantine = true;
  }
  options.firing = firing;
}

// Linux starts no command that has a variable of more than 128 KiB.
void DescribeNames(const Lock& lock, ChildPlan& plan) {
  constexpr std::size_t kLongestValue = (128 << 10) - sizeof "HOLDFAST_NAME=";
  std::string names = absl::StrJoin(lock.names(), "\n");
  if (names.size() <= kLongestValue) {
    plan.environment.emplace_back("HOLDFAST_NAME", std::move(names));
    return;
  }
  plan.unset.emplace_back("HOLDFAST_NAME");
  PrintStderr(
      "warning: HOLDFAST_NAME is not set, because the names exceed the 128 KiB of a variable; if "
      "the command needs it, use shorter names");
}

// A token reveals neither the fence nor the number of permits. Those of an outer `run` belong to
// another lock, so the command must not inherit them.
void DescribeTakenOverLock(const Lock& lock, ChildPlan& plan) {
  plan.unset.insert(plan.unset.end(), {"HOLDFAST_FENCE", "HOLDFAST_FENCES"});
  if (lock.slot() == 0) {
    plan.environment.emplace_back("HOLDFAST_MODE", Sharing{.shared = lock.shared()}.mode());
    return;
  }
  plan.environment.emplace_back("HOLDFAST_MODE", "permit");
  plan.environment.emplace_back("HOLDFAST_SLOT", absl::StrCat(lock.slot()));
  plan.unset.emplace_back("HOLDFAST_MAX_HOLDERS");
}

}  // namespace

LossPolicy PolicyFor(const RunCommand& run) {
  const milliseconds ttl = run.acquire.ttl;
  const milliseconds grace =
      run.grace.count() < 0 ? std::min(core::kLongestDefaultGrace, ttl / 4) : run.grace;
  return {run.on_lost, ttl, grace, run.max_hold};
}

// With --on-lost=ignore, the client ends the lock after --max-hold, and the command runs on.
// Otherwise the lock must last until the command has ended, which may be later.
AcquireOptions OptionsFor(const RunCommand& run) {
  AcquireOptions options = run.wait.sharing.AppliedTo(run.acquire);
  options.auto_extend = true;
  options.retry_delay = run.retry_delay;
  options.gives_way = run.gives_way;
  if (run.is_once()) SetFiring(run, options);
  if (run.on_lost == OnLost::kIgnore) options.max_hold = run.max_hold;
  return options;
}

Obtained AcquireForRun(CommandContext& context, const RunCommand& run,
                       const AcquireOptions& options, Verbosity verbosity) {
  context.signals().Catch({SIGQUIT, SIGUSR1, SIGUSR2});
  if (run.is_leader && verbosity == Verbosity::kAll) verbosity = Verbosity::kStandby;
  const auto try_once = [&] {
    if (run.token) return TakeOverInteractive(context, run.names, *run.token, options, verbosity);
    return AcquireInteractive(context, run.names, options, verbosity);
  };
  // The client itself lets a job outlast a restart.
  return options.firing ? try_once() : TryAcrossRestart(context, run.names, run.wait, try_once);
}

std::string InstantText(const RunCommand& run) {
  const bool is_repeat = run.order && run.order->repeat_of;
  const absl::Time time = is_repeat ? absl::FromChrono(*run.order->repeat_of) : *run.once_at;
  return absl::FormatTime(absl::RFC3339_sec, time, absl::UTCTimeZone());
}

void DescribeLock(const RunCommand& run, const Lock& lock, ChildPlan& plan) {
  auto& variables = plan.environment;
  DescribeNames(lock, plan);
  variables.emplace_back("HOLDFAST_TOKEN", lock.token());
  if (run.token) {
    DescribeTakenOverLock(lock, plan);
    return;
  }
  variables.emplace_back("HOLDFAST_MODE", run.wait.sharing.mode());
  variables.emplace_back("HOLDFAST_FENCE", absl::StrCat(lock.fence()));
  variables.emplace_back("HOLDFAST_FENCES", absl::StrJoin(lock.fences(), "\n"));
  // Under another kind of lock these stay as they are: an outer `run` still holds that permit.
  if (lock.slot() > 0) {
    variables.emplace_back("HOLDFAST_SLOT", absl::StrCat(lock.slot()));
    variables.emplace_back("HOLDFAST_MAX_HOLDERS", absl::StrCat(run.wait.sharing.max_holders));
  }
  if (run.once_at) variables.emplace_back("HOLDFAST_INSTANT", InstantText(run));
  // A job without recoveries sets it too, or its command would inherit the number of an outer job.
  if (run.is_once()) variables.emplace_back("HOLDFAST_RECOVERY", absl::StrCat(lock.recovery()));
}

std::vector<int> DefaultSignals(CommandContext& context, const RunCommand& run) {
  std::vector<int> signals = context.signals().caught();
  if (run.default_sigpipe) signals.push_back(SIGPIPE);
  signals.insert(signals.end(), {SIGCHLD, SIGTSTP, SIGCONT});
  return signals;
}

}  // namespace holdfast::cli
