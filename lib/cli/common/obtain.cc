#include "cli/common/obtain.h"

#include <signal.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "asio/bind_cancellation_slot.hpp"
#include "asio/cancellation_signal.hpp"
#include "asio/error_code.hpp"
#include "asio/steady_timer.hpp"
#include "base/remedies.h"
#include "base/status.h"
#include "base/time.h"
#include "cli/common/context.h"
#include "cli/common/exit_codes.h"
#include "cli/common/failover_pause.h"
#include "cli/common/lock_text.h"
#include "cli/common/report.h"
#include "holdfast/client.h"
#include "holdfast/errors.h"
#include "holdfast/lock.h"
#include "holdfast/names.h"
#include "holdfast/nodes.h"
#include "holdfast/options.h"
#include "lock/core/failure.h"

namespace holdfast::cli {
namespace {

constexpr std::chrono::seconds kPatience{1};
constexpr std::chrono::seconds kExplainAgain{5};
// Even a free lock with --keep-for can take two more seconds, to reach all nodes (K7).
constexpr std::chrono::seconds kPatienceForKeeping{2};
constexpr std::chrono::milliseconds kRestartPollInterval{100};
constexpr char kHowToSkipWait[] = "\n    To fail at once after a restart, use -w 0s.";
constexpr char kMayWaitForItself[] =
    "\n    This command was started under the same lock, so it may be waiting for itself.";
constexpr char kAwaitsResult[] =
    "\n    If that is this run, holdfast waits for its result, and takes over if it is "
    "interrupted.";

// Returns `options` with what is left of a wait that began at `start`.
AcquireOptions WithRestOfWait(AcquireOptions options, std::chrono::steady_clock::time_point start) {
  using std::chrono::milliseconds;
  if (options.wait == kWaitForever) return options;
  const auto waited = std::chrono::floor<milliseconds>(std::chrono::steady_clock::now() - start);
  options.wait = std::max(options.wait - waited, milliseconds(0));
  return options;
}

bool LooksNew(const Inspection& inspection) {
  return std::ranges::contains(inspection.nodes, NodeCause::kFirstWait, &NodeView::cause);
}

// Whether the wait will be over within seconds, so that a job need not explain it at once.
bool IsPassingWait(const Inspection& inspection, const absl::Status& attempt) {
  const bool is_failover =
      std::ranges::contains(inspection.nodes, NodeCause::kTrustedFailover, &NodeView::cause);
  // Another host may be about to start the job. That does not last until the next poll.
  const bool is_contended = QuorumVotes(inspection) && !IsNoQuorum(attempt) &&
                            inspection.verdict.state != LockVerdict::State::kForeign;
  return is_failover || is_contended;
}

// Lists the answers of the nodes that did not grant the lock.
std::string WaitingText(const Failure& refusal, const char* way_out) {
  if (core::IsFirstWait(refusal)) {
    return WithRemedyLines(refusal.summary, core::RemediesOf(refusal.votes));
  }
  std::string text = Printable(refusal.summary);
  for (const NodeVote& vote : refusal.votes) {
    if (vote.vote == Vote::kGranted || vote.vote == Vote::kPending) continue;
    const std::string reason = vote.reason.empty() ? VoteName(vote.vote) : ReasonInTable(vote);
    absl::StrAppend(&text, "\n    ", vote.node, "  ", reason);
  }
  return absl::StrCat(text, RemedyLines(core::RemediesOf(refusal.votes)), way_out);
}

// Returns whether an attempt failed although nobody holds the lock, as when servers refuse to
// write.
bool IsRefused(const absl::Status& attempt) {
  const auto failure = GetFailure(attempt);
  return failure && std::ranges::none_of(failure->votes, [](const NodeVote& vote) {
           return vote.vote == Vote::kHeld;
         });
}

// Returns false if the call may have left a kept lock, which a further call's result would hide.
bool IsRefusedFor(NodeCause cause, const absl::Status& status) {
  const Failure failure = GetFailure(status).value_or(Failure());
  if (!IsNoQuorum(status) || failure.may_stay_taken) return false;
  return std::ranges::contains(failure.votes, cause, &NodeVote::cause);
}

// Returns why the lock is not granted. `attempt` is the error of the last attempt. `way_out`
// follows the reason of a wait that may never end.
std::string WaitingText(const Inspection& inspection, const absl::Status& attempt,
                        const char* way_out) {
  if (!QuorumVotes(inspection)) {
    return MissingText(inspection) + (LooksNew(inspection) ? "" : way_out);
  }
  if (inspection.verdict.state != LockVerdict::State::kFree) {
    return SummaryOf(inspection) + core::QueuePositionText(GetFailure(attempt).value_or(Failure()));
  }
  if (attempt.ok()) return "it is free, but not granted yet";
  return IsRefused(attempt) ? WaitingText(*GetFailure(attempt), way_out) : "it was held until now";
}

// Whether a `holdfast run` of this name has started the program.
bool RunsUnder(const std::string& name) {
  const char* const outer = std::getenv("HOLDFAST_NAME");
  return outer != nullptr && absl::StrCat("\n", outer, "\n").contains("\n" + name + "\n");
}

// Explains a wait for which the holders alone seem to be no reason.
std::string WaitingNotes(const std::string& name, const LockVerdict& verdict, bool is_reader) {
  std::string text;
  if (is_reader && verdict.holders > 0 && verdict.max_holders == 0) {
    text += "\n    A writer is waiting for these readers, and new readers wait behind it.";
  }
  if (verdict.state == LockVerdict::State::kHeld && RunsUnder(name)) {
    text += kMayWaitForItself;
  }
  return text;
}

// New servers refuse a job for longer than their first wait announces.
std::string OncePerNote(std::chrono::milliseconds half_period) {
  if (half_period.count() == 0) return "";
  return absl::StrCat("\n    Without --new-installation, new servers also refuse this job for ",
                      "half its period (", core::FormatDuration(half_period), ").");
}

// Returns what a caller can do about a lock that it did not get.
core::Remedies RemediesForRefusal(const std::string& name, const absl::Status& status,
                                  const WaitOptions& options) {
  const Failure failure = GetFailure(status).value_or(Failure());
  if (IsHeldByOther(status) && failure.holder.empty()) {
    return {
        "If another lock library holds it, wait until it is free with -w TIME",
        "If that key is your data, choose another lock name or --key-prefix",
        "If its holder no longer runs, remove it with `holdfast break " + NameForShell(name) + "`"};
  }
  if (IsUndecided(status) && !failure.may_stay_taken) {
    return {"You do not hold the lock. Try again, or wait longer with -w TIME"};
  }
  if (!IsHeldByOther(status)) return {};
  if (options.once) return {"To wait until the lock is free, use -w TIME instead of -n"};
  if (IsUnfinishedRun(status)) {
    return {"To wait until the run has ended, allow more time with -w TIME"};
  }
  return {"Try again later, or wait longer with -w TIME"};
}

// As About(), but with the remedies that only the command line has.
absl::Status AboutRefusal(const std::string& name, const absl::Status& status,
                          const WaitOptions& options) {
  const int asked = options.sharing.max_holders;
  const int known = GetFailure(status).value_or(Failure()).max_holders;
  if (!IsMisconfigured(status) || asked == 0 || known == 0 || known == asked) {
    return core::WithRemedies(About(name, status), RemediesForRefusal(name, status, options));
  }
  const std::string problem = absl::StrCat(Printable(name), " has ", known,
                                           known == 1 ? " permit" : " permits", ", not ", asked);
  return core::WithRemedies(
      core::Reworded(status, status.code(), problem),
      {absl::StrCat("Use --max-holders ", known),
       absl::StrCat("Only if ", known, " is wrong for all callers, run `holdfast resize ",
                    NameForShell(name), " ", asked, "`")});
}

// One wait for a lock. Its handlers share it, because some of them may run after its end.
class Attempt : public std::enable_shared_from_this<Attempt> {
 public:
  Attempt(CommandContext& context, Names names)
      : client_(context.client()),
        events_(context.events()),
        names_(std::move(names)),
        patience_(context.io()) {}

  void Start(const AcquireOptions& options, Verbosity verbosity) {
    verbosity_ = verbosity;
    if (options.wait == kWaitForever && verbosity != Verbosity::kStandby) {
      way_out_ = kHowToLimitWait;
    }
    is_reader_ = options.shared;
    may_be_keeping_ = options.keep_for.count() > 0;
    if (options.firing && options.firing->unknown == Unknown::kSkip) {
      half_period_ = options.firing->apart;
    }
    awaits_result_ = options.firing && options.firing->recoveries > 0;
    client_->Acquire(names_, options, ResultHandler());
    if (verbosity != Verbosity::kNothing) ExplainAfter(kPatience);
  }

  void StartTakeOver(const std::string& token, const AcquireOptions& options) {
    client_->TakeOver(names_, token, options, ResultHandler());
  }

  void Interrupt(int signal) {
    if (signal_ != 0) return;
    signal_ = signal;
    if (!done()) cancel_.emit(asio::cancellation_type::terminal);
  }

  bool done() const { return result_.has_value(); }
  int signal() const { return signal_; }
  absl::StatusOr<Lock> TakeResult() { return *std::move(result_); }

 private:
  using Handler = std::function<void(absl::StatusOr<Lock>)>;

  asio::cancellation_slot_binder<Handler, asio::cancellation_slot> ResultHandler() {
    Handler finish = [self = shared_from_this()](absl::StatusOr<Lock> lock) {
      self->Finish(std::move(lock));
    };
    return asio::bind_cancellation_slot(cancel_.slot(), std::move(finish));
  }

  void ExplainAfter(std::chrono::seconds pause) {
    patience_.expires_after(pause);
    patience_.async_wait([self = shared_from_this()](const asio::error_code& error) {
      if (!error && !self->done()) self->ExplainWait();
    });
  }

  // Prints why the lock is not granted, and prints again when that changes between "held" and
  // "refused".
  void ExplainWait() {
    if (std::exchange(may_be_keeping_, false) && events_.refusal().ok()) {
      ExplainAfter(kPatienceForKeeping);
      return;
    }
    if (told_refused_ != IsRefused(events_.refusal())) FindHolder(0);
    ExplainAfter(kExplainAgain);
  }

  void Finish(absl::StatusOr<Lock> lock) {
    result_ = std::move(lock);
    patience_.cancel();
    client_.reset();
  }

  // Inspects one name after another until one of them is held.
  void FindHolder(std::size_t i) {
    client_->Inspect(name(i),
                     [self = shared_from_this(), i](absl::StatusOr<Inspection> inspection) {
                       if (self->done() || self->signal_ != 0 || !inspection.ok()) return;
                       self->ReportHolder(i, *inspection);
                     });
  }

  void ReportHolder(std::size_t i, const Inspection& inspection) {
    const LockVerdict& verdict = inspection.verdict;
    const bool last = i + 1 == names_.list().size();
    if (verdict.state == LockVerdict::State::kFree && !last) return FindHolder(i + 1);
    const absl::Status& attempt = events_.refusal();
    const bool may_await_result = awaits_result_ && verdict.state == LockVerdict::State::kHeld;
    if (verbosity_ == Verbosity::kUnusual && IsPassingWait(inspection, attempt)) {
      // To wait for the result of another host is routine, and cron would mail the message.
      if (!may_await_result) verbosity_ = Verbosity::kAll;
      return;
    }
    const std::string text = WaitingText(inspection, attempt, way_out_);
    PrintStderr(absl::StrCat("waiting for ", Printable(name(i)), ": ", text,
                             LooksNew(inspection) ? OncePerNote(half_period_) : "",
                             may_await_result ? kAwaitsResult : "",
                             WaitingNotes(name(i), verdict, is_reader_)));
    // If the first attempt has not ended yet, the nodes tell whether it can succeed.
    told_refused_ = attempt.ok() ? !QuorumVotes(inspection) : IsRefused(attempt);
  }

  const std::string& name(std::size_t i) const { return names_.list()[i]; }

  std::optional<Client> client_;  // Reset at the end, because the context waits for the last copy.
  const Events& events_;
  const Names names_;
  asio::steady_timer patience_;
  const char* way_out_ = "";          // Empty if the wait has a bound.
  std::optional<bool> told_refused_;  // The last printed reason. Absent before the first.
  asio::cancellation_signal cancel_;
  std::optional<absl::StatusOr<Lock>> result_;
  std::chrono::milliseconds half_period_{0};  // Of --once-per.
  Verbosity verbosity_ = Verbosity::kAll;
  int signal_ = 0;
  bool is_reader_ = false;
  bool may_be_keeping_ = false;
  bool awaits_result_ = false;  // Whether the lock is that of a job with recoveries.
};

// Waits for the result of the attempt that `start` begins, or for a signal.
Obtained AwaitAttempt(CommandContext& context, const Names& names,
                      const std::function<void(Attempt&)>& start) {
  context.signals().Catch({SIGINT, SIGTERM, SIGHUP});
  const auto attempt = std::make_shared<Attempt>(context, names);
  context.signals().OnSignal([attempt](int signal) { attempt->Interrupt(signal); });
  start(*attempt);
  context.RunUntil([&] { return attempt->done(); });
  // A signal that came with the last reply may still be queued. It must keep the work from
  // starting.
  context.io().poll();
  context.signals().OnSignal(nullptr);
  Obtained obtained{attempt->TakeResult(), attempt->signal()};
  if (obtained.signal == 0 || !obtained.lock.ok()) return obtained;
  // The lock was granted just when the signal arrived.
  obtained.lock = GiveBack(context, *obtained.lock);
  return obtained;
}

// Calls `try_with`. If a trusted failover's pause has refused it, tries once more after that pause.
// The client itself lets a job outlast the pause (F10).
Obtained TryAcrossFailoverPause(CommandContext& context, AcquireOptions options,
                                const std::function<Obtained(const AcquireOptions&)>& try_with) {
  Obtained first = try_with(options);
  if (options.firing || first.signal != 0) return first;
  if (!IsRefusedFor(NodeCause::kTrustedFailover, first.lock.status())) return first;
  context.signals().OnSignal([&first](int signal) { first.signal = signal; });
  AwaitFailoverPause(context, [&first] { return first.signal != 0; });
  context.signals().OnSignal(nullptr);
  if (first.signal != 0) return first;
  options.wait = {};
  return try_with(options);
}

}  // namespace

absl::Status GiveBack(CommandContext& context, Lock& lock) {
  lock.NotRun();
  const absl::Status released = context.Await([&](auto done) { lock.Finish(done); });
  return MakeError(lock.name(),
                   {.kind = Failure::Kind::kCancelled,
                    .summary = "the lock is given back",
                    .may_stay_taken = lock.kept() && !released.ok() && !IsLost(released)});
}

Obtained AcquireInteractive(CommandContext& context, const Names& names,
                            const AcquireOptions& options, Verbosity verbosity) {
  return TryAcrossFailoverPause(context, options, [&](const AcquireOptions& tried) {
    return AwaitAttempt(context, names, [&](Attempt& attempt) { attempt.Start(tried, verbosity); });
  });
}

// A takeover causes no events while it waits. So a short call comes first, whose error explains the
// wait.
Obtained TakeOverInteractive(CommandContext& context, const Names& names, const std::string& token,
                             const AcquireOptions& options, Verbosity verbosity) {
  using std::chrono::milliseconds;
  const auto take_over_within = [&](milliseconds wait) {
    AcquireOptions bounded = options;
    bounded.wait = wait;
    return TryAcrossFailoverPause(context, bounded, [&](const AcquireOptions& tried) {
      return AwaitAttempt(context, names,
                          [&](Attempt& attempt) { attempt.StartTakeOver(token, tried); });
    });
  };
  if (verbosity == Verbosity::kNothing || options.wait <= kPatience) {
    return take_over_within(options.wait);
  }
  const auto start = std::chrono::steady_clock::now();
  Obtained first = take_over_within(kPatience);
  const absl::Status refusal = first.lock.status();
  const int code = ExitCodeOf(refusal);
  const bool may_pass = code == kExitNotObtained || code == kExitNoQuorum;
  if (first.signal != 0 || !may_pass) return first;

  const bool is_endless = options.wait == kWaitForever;
  const bool is_nested = IsHeldByOther(refusal) && RunsUnder(names.list().front());
  PrintStderr(absl::StrCat("waiting for ", Printable(NamesText(names.list())), ": ", Brief(refusal),
                           is_endless ? kHowToLimitWait : "", is_nested ? kMayWaitForItself : ""));
  return take_over_within(WithRestOfWait(options, start).wait);
}

Obtained TryAcrossRestart(CommandContext& context, const Names& names, const WaitOptions& options,
                          const std::function<Obtained()>& try_once) {
  Obtained obtained = try_once();
  if (options.wait || obtained.signal != 0) return obtained;
  if (!IsRefusedFor(NodeCause::kRestarted, obtained.lock.status())) return obtained;
  if (!options.is_silent()) {
    PrintStderr(absl::StrCat("waiting for ", Printable(NamesText(names.list())), ": ",
                             WaitingText(*GetFailure(obtained.lock.status()), kHowToSkipWait)));
  }
  // A server that restarts again and again must not hold the command for ever.
  const auto deadline = std::chrono::steady_clock::now() + context.max_ttl() + kLongestOpening;
  const auto must_wait = [&] {
    const Failure failure = GetFailure(obtained.lock.status()).value_or(Failure());
    return obtained.signal == 0 && IsNoQuorum(obtained.lock.status()) && !failure.may_stay_taken;
  };
  while (must_wait() && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(kRestartPollInterval);  // The next attempt receives any signal.
    obtained = try_once();
  }
  return obtained;
}

absl::Status CheckTtl(std::chrono::milliseconds ttl, std::chrono::milliseconds max_ttl,
                      const core::Remedies& remedies) {
  if (ttl <= max_ttl || AcquireOptions().ttl > max_ttl) return absl::OkStatus();
  return core::InvalidArgument(
      absl::StrCat("--ttl ", absl::FormatDuration(absl::FromChrono(ttl)),
                   " exceeds the maximum of ", absl::FormatDuration(absl::FromChrono(max_ttl))),
      remedies);
}

std::string MissingText(const Inspection& inspection) {
  std::string text = SummaryOf(inspection);
  for (const NodeView& view : inspection.nodes) {
    const bool votes = view.state != NodeView::State::kUnreachable && view.admission.empty();
    if (votes || LooksNew(inspection)) continue;
    absl::StrAppend(&text, "\n    ", view.node, "  ", ReasonOf(view));
  }
  return text + RemedyLines(RemediesOf(inspection));
}

bool IsUnfinishedRun(const absl::Status& status) {
  return IsHeldByOther(status) &&
         GetFailure(status).value_or(Failure()).outcome == kOutcomeUnfinished;
}

int ReportNotObtained(const Obtained& obtained, const Names& names, const WaitOptions& options,
                      bool json) {
  const absl::Status& status = obtained.lock.status();
  const bool may_stay_taken = GetFailure(status).value_or(Failure()).may_stay_taken;
  if (obtained.signal == 0) {
    const bool is_held = ExitCodeOf(status) == kExitNotObtained && !may_stay_taken;
    if (is_held && options.is_silent() && !json) return options.not_obtained_code;
    return ReportError(AboutRefusal(NamesText(names.list()), status, options),
                       NotTakenCode(status, options), json);
  }
  const std::string message =
      absl::StrCat("interrupted while waiting for ", NamesText(names.list()),
                   may_stay_taken ? core::kMayStayTakenText : "");
  const absl::Status details = MakeError("", {.may_stay_taken = may_stay_taken});
  return ReportError(core::Reworded(details, absl::StatusCode::kCancelled, message),
                     kExitSignal + obtained.signal, json);
}

}  // namespace holdfast::cli
