#include "cli/run/held_run.h"

#include <signal.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "asio/posix/stream_descriptor.hpp"
#include "asio/steady_timer.hpp"
#include "cli/common/exit_codes.h"
#include "cli/common/report.h"
#include "holdfast/detail/client_access.h"
#include "lock/core/limits.h"
#include "lock/core/revocation.h"

namespace holdfast::cli {
namespace {

// Until the handler is replaced, a signal that asks the program to exit is noted in `result`.
void NoteExitSignals(CommandContext& context, RunResult& result) {
  context.signals().OnSignal([&result](int signal) {
    if (!IsExitSignal(signal)) return;
    result.interrupted = true;
    result.is_final = true;
  });
}

Names NamesOfLock(const Lock& lock) {
  return std::vector(lock.names().begin(), lock.names().end());
}

// Whether a reply has ended the lock. A loss for lack of replies comes before the lock's expiry.
bool ShowsMissingKey(const absl::Status& extended) {
  if (!IsLost(extended)) return false;
  const Failure failure = GetFailure(extended).value_or(Failure());
  return std::ranges::contains(failure.votes, Vote::kAbsent, &NodeVote::vote);
}

}  // namespace

int AwaitInput(CommandContext& context, int fd, std::chrono::milliseconds limit,
               const std::function<bool()>& done) {
  const auto over = std::make_shared<bool>(false);
  const auto end = [over](const asio::error_code&) { *over = true; };
  asio::steady_timer timer(context.io(), limit);
  timer.async_wait(end);
  asio::posix::stream_descriptor input(context.io());
  if (fd >= 0) {
    input.assign(fd);
    input.async_wait(asio::posix::stream_descriptor::wait_read, end);
  }
  int signal = 0;
  context.signals().OnSignal([&signal](int each) { signal = IsExitSignal(each) ? each : signal; });
  context.RunUntil([&] { return *over || signal != 0 || (done && done()); });
  context.signals().OnSignal(nullptr);
  input.release();
  return signal;
}

HeldRun::HeldRun(CommandContext& context, Lock lock, const LossPolicy& policy)
    : context_(context), policy_(policy), report_(lock.name(), policy), lock_(std::move(lock)) {}

RunResult HeldRun::Run(const ChildPlan& plan, const RunLimits& limits) {
  return std::make_shared<Supervisor>(context_, lock_, policy_, report_)->Run(plan, limits);
}

bool HeldRun::HasLock() const {
  return !lock_.lost().stop_requested() && lock_.valid_for().count() > 0;
}

bool HeldRun::HasTimeAfter(std::chrono::milliseconds pause) const {
  return !report_.MaxHoldIsOver(pause);
}

void HeldRun::Release(RunResult& result) {
  const std::string name = Printable(NamesText(lock_.names()));
  const bool lost = result.lost || lock_.lost().stop_requested();
  const bool may_reveal_loss = SeemsToHaveRunUnderLock(result);
  // The supervisor has judged all other losses, because it knows when the command has ended.
  const bool counts_loss = may_reveal_loss && policy_.on_lost != OnLost::kIgnore;
  if (result.outcome.empty()) lock_.NotRun();
  detail::ClientAccess::SetRunEnd(
      lock_, {.result = result.outcome,
              .loss_replaces =
                  counts_loss ? core::LossReplaces::kAnyResult : core::LossReplaces::kNothing});
  NoteExitSignals(context_, result);
  const absl::Status released = context_.Await([&](auto done) { lock_.Finish(done); });
  const bool reveals_loss = may_reveal_loss && IsLost(released);
  if (reveals_loss && !WasReleasedByToken(released)) NoteLoss(released, result);
  context_.signals().OnSignal(nullptr);
  if (lost || reveals_loss || released.ok()) return;
  // This failure proves no loss, so it does not change the exit status of the command.
  const bool stays = lock_.kept() && !result.outcome.empty() && !IsLost(released);
  const std::string what =
      stays ? name + " stays kept, and may last for one TTL longer" : "could not release " + name;
  PrintStderr(absl::StrCat("warning: ", what, ": ", Brief(released)));
  PrintErrorsOfNodes(released);
}

// There is no release that could reveal a loss, so a last extension takes its place.
void HeldRun::Detach(RunResult& result) {
  if (SeemsToHaveRunUnderLock(result)) {
    NoteExitSignals(context_, result);
    const auto extend = [&](auto done) { lock_.Extend(policy_.ttl, done); };
    const absl::Status extended = context_.Await(extend);
    if (ShowsMissingKey(extended) && !WasAttachedLockReleased()) NoteLoss(extended, result);
    context_.signals().OnSignal(nullptr);
  }
  lock_.Detach();
}

bool HeldRun::SeemsToHaveRunUnderLock(const RunResult& result) const {
  return !result.outcome.empty() && !result.lost && !lock_.lost().stop_requested();
}

void HeldRun::NoteLoss(const absl::Status& gone, RunResult& result) {
  report_.RecordExtension(gone);
  if (policy_.on_lost == OnLost::kIgnore) {
    PrintStderr(absl::StrCat("warning: ", report_.Loss(), "; ", kEndedTooLate));
    result.is_loss_ignored = true;
    return;
  }
  result.status = report_.AsStatus(kEndedTooLate);
  result.ending = kExitLost;
  result.outcome = core::OutcomeOfRun({.loss_replaces = core::LossReplaces::kAnyResult},
                                      core::LossShownBy(gone));
  result.lost = true;
}

// To be fast, most requests of a holder do not ask why their lock is gone. A release by token
// always does, and finds nothing left to release.
bool HeldRun::WasReleasedByToken(const absl::Status& gone) {
  std::optional<core::Revocation> why = core::WhyGone(gone);
  if (why == core::Revocation::kNone) {
    const auto release = [&](auto done) {
      context_.client().ReleaseByToken(NamesOfLock(lock_), lock_.token(), done);
    };
    why = core::WhyGone(context_.Await(release));
  }
  return why == core::Revocation::kReleased;
}

// If only the takeover lock is gone, the next worker may have the attached lock, which must then
// not be released (T3). So the shortest possible extension first shows whether that lock exists.
bool HeldRun::WasAttachedLockReleased() {
  const auto extend = [&](auto done) {
    context_.client().ExtendByToken(NamesOfLock(lock_), lock_.token(), core::kMinTtl, done);
  };
  const absl::Status extended =
      context_.Await<absl::StatusOr<std::chrono::nanoseconds>>(extend).status();
  return core::WhyGone(extended) && WasReleasedByToken(extended);
}

}  // namespace holdfast::cli
