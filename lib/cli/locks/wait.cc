// `holdfast wait`: waits until a lock is free, without taking it.
#include <signal.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "asio/error_code.hpp"
#include "asio/steady_timer.hpp"
#include "base/status.h"
#include "cli/common/app.h"
#include "cli/common/context.h"
#include "cli/common/exit_codes.h"
#include "cli/common/failover_pause.h"
#include "cli/common/lock_text.h"
#include "cli/common/obtain.h"
#include "cli/common/report.h"
#include "holdfast/errors.h"
#include "holdfast/nodes.h"
#include "holdfast/options.h"
#include "lock/core/failure.h"
#include "redis/core/errors.h"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;

// For this time, a replica may be the old master of a fail-over.
constexpr std::chrono::seconds kFailOverPatience{30};

struct WaitCommand {
  CommonOptions common;
  std::string name;
  milliseconds wait = kWaitForever;
  int held_code = kExitNotObtained;
};

absl::Status OpenForWait(CommandContext& context, const WaitCommand& command, bool is_read_only) {
  ASSIGN_OR_RETURN(Settings settings, ReadSettings(command.common));
  settings.client.read_only = is_read_only;
  return context.Open(command.common, std::move(settings), /*is_first_start=*/true);
}

// Looks at a lock again and again.
class FreeWait {
 public:
  FreeWait(CommandContext& context, const WaitCommand& command)
      : context_(context), command_(command), pause_(context.io()), end_(context.io()) {
    context.signals().Catch({SIGINT, SIGTERM, SIGHUP});
    context.signals().OnSignal([this](int signal) { signal_ = signal; });
    over_ = Start(end_, command.wait);
  }
  FreeWait(const FreeWait&) = delete;
  FreeWait& operator=(const FreeWait&) = delete;
  ~FreeWait() { context_.signals().OnSignal(nullptr); }

  // Returns when the lock is free, the time is over, a signal has arrived, or the nodes refuse to
  // tell.
  absl::Status Run() {
    const auto start = std::chrono::steady_clock::now();
    while (true) {
      absl::Status status = Poll();
      if (status.ok() && IsHiddenByFailoverPause()) {
        AwaitFailoverPause(context_, [this] { return signal_ != 0; });
        seen_.reset();  // The new verdict counts even if the time is over.
        status = Poll();
      }
      if (!status.ok() || signal_ != 0 || *over_ || is_free() || code_ == kExitDenied) {
        return status;
      }
      const auto waited =
          std::chrono::floor<milliseconds>(std::chrono::steady_clock::now() - start);
      if (code_ == kExitNoQuorum) {
        RETURN_IF_ERROR(Refusal(waited < kFailOverPatience));
        RETURN_IF_ERROR(ReplaceStuckClient(waited < kFailOverPatience));
      }
      if (waited >= std::chrono::seconds(1)) ReportWaitOnce();
      // After a long wait, a longer pause costs little.
      Pause(std::clamp(waited / 10, milliseconds(100), milliseconds(1'000)));
    }
  }

  bool is_free() const { return seen_ && seen_->verdict.state == LockVerdict::State::kFree; }
  std::string summary() const { return SummaryOf(*seen_); }
  int signal() const { return signal_; }
  // kExitOk if the nodes told the state of the lock.
  int exit_code() const { return code_; }

 private:
  // The handler may run after the end of this object.
  static std::shared_ptr<bool> Start(asio::steady_timer& timer, milliseconds time) {
    auto expired = std::make_shared<bool>(false);
    timer.expires_after(time);
    timer.async_wait([expired](const asio::error_code& error) { *expired = !error; });
    return expired;
  }

  bool HasNodeWith(NodeCause cause) const {
    return seen_ && std::ranges::contains(seen_->nodes, cause, &NodeView::cause);
  }

  bool IsHiddenByFailoverPause() const {
    return code_ == kExitNoQuorum && HasNodeWith(NodeCause::kTrustedFailover);
  }

  // The client is read-only, so that it starts no quarantine for others after a failover. But such
  // a client never sets up an empty server, and stays connected to a replica.
  absl::Status ReplaceStuckClient(bool expects_failover) {
    if (!is_read_only_) return absl::OkStatus();
    is_read_only_ = !HasNodeWith(NodeCause::kNotSetUp);
    const bool may_find_master = expects_failover && HasNodeWith(NodeCause::kReplica);
    if (is_read_only_ && !may_find_master) return absl::OkStatus();
    return OpenForWait(context_, command_, is_read_only_);
  }

  // When the time is over, the last verdict stays, if there is one.
  absl::Status Poll() {
    const auto seen = std::make_shared<std::optional<absl::StatusOr<Inspection>>>();
    context_.client().Inspect(command_.name, [seen](absl::StatusOr<Inspection> inspection) {
      *seen = std::move(inspection);
    });
    context_.RunUntil([&] { return *seen || signal_ != 0 || (*over_ && seen_); });
    if (!*seen) return absl::OkStatus();
    const absl::StatusOr<Inspection>& inspection = **seen;
    if (!inspection.ok()) return inspection.status();
    seen_ = *inspection;
    code_ = ExitCodeOf(*inspection);
    has_read_ = has_read_ || code_ == kExitOk;
    return absl::OkStatus();
  }

  // Returns an error if too many of the lock's nodes will never answer.
  absl::Status Refusal(bool patient) {
    const auto found = std::make_shared<std::optional<std::vector<NodeStatus>>>();
    context_.client().Nodes([found](const absl::StatusOr<std::vector<NodeStatus>>& nodes) {
      *found = nodes.value_or(std::vector<NodeStatus>());
    });
    context_.RunUntil([&] { return *found || signal_ != 0 || *over_; });
    Failure failure = {.kind = Failure::Kind::kMisconfigured,
                       .summary = "this client can never read the lock"};
    const bool awaits_certificate = has_read_ || command_.wait < kWaitForever;
    for (const NodeStatus& node : found->value_or(std::vector<NodeStatus>())) {
      const bool may_pass = patient && node.cause == NodeCause::kReplica;
      const bool untrusted = !awaits_certificate && detail::IsAboutCertificate(node.cause);
      if (untrusted) failure.kind = Failure::Kind::kNoQuorum;
      const bool barred =
          untrusted || node.vote == Vote::kDenied || (node.vote == Vote::kRefused && !may_pass);
      if (barred && std::ranges::contains(seen_->nodes, node.node, &NodeView::node)) {
        failure.votes.push_back(VoteOf(node));
      }
    }
    const bool hopeless = std::ssize(seen_->nodes) - std::ssize(failure.votes) < seen_->quorum;
    return hopeless ? core::MakeFailure(command_.name, failure) : absl::OkStatus();
  }

  void ReportWaitOnce() {
    if (!told_) {
      PrintStderr(
          absl::StrCat("waiting for ", Printable(command_.name), ": ", MissingText(*seen_)));
    }
    told_ = true;
  }

  void Pause(milliseconds time) {
    const auto paused = Start(pause_, time);
    context_.RunUntil([&] { return *paused || signal_ != 0 || *over_; });
  }

  CommandContext& context_;
  const WaitCommand& command_;
  asio::steady_timer pause_;
  asio::steady_timer end_;
  std::shared_ptr<bool> over_;
  std::optional<Inspection> seen_;
  int code_ = kExitOk;
  int signal_ = 0;
  bool told_ = false;
  bool has_read_ = false;
  bool is_read_only_ = true;
};

// Returns the error of a wait that ended before the lock was free.
absl::Status NotFreeError(const FreeWait& wait, const WaitCommand& command) {
  if (wait.signal() != 0) {
    return WithExitCode(absl::CancelledError("interrupted while waiting for " + command.name),
                        kExitSignal + wait.signal());
  }
  const absl::Status status =
      absl::DeadlineExceededError(absl::StrCat(command.name, ": ", wait.summary()));
  return WithExitCode(status, wait.exit_code() == kExitOk ? command.held_code : wait.exit_code());
}

CommandResult Wait(const WaitCommand& command) {
  CommandContext context;
  absl::Status status = OpenForWait(context, command, /*is_read_only=*/true);
  if (!status.ok()) return status;
  FreeWait wait(context, command);
  status = wait.Run();
  if (!status.ok()) return About(command.name, status);
  if (wait.signal() != 0 || !wait.is_free()) return NotFreeError(wait, command);
  if (!command.common.json) return kExitOk;
  return PrintJson({{"name", command.name}, {"state", "free"}}) ? kExitOk : kExitSystem;
}

}  // namespace

Command AddWait(CLI::App& app) {
  CLI::App* const sub =
      app.add_subcommand("wait", "Wait until a lock is free, without acquiring it");
  const auto command = std::make_shared<WaitCommand>();
  sub->add_option("NAME", command->name, "Name of the lock")->required();
  AddDuration(*sub, "-w,--wait", command->wait, "Wait at most this long (default: no limit)");
  sub->add_option("-E,--conflict-exit-code", command->held_code,
                  "Exit code if the lock is still held (default: 75)")
      ->type_name("CODE")
      ->check(CLI::Range(0, 255).description(""));
  AddCommonOptions(*sub, command->common);
  sub->footer(
      "A lock is free only when all readers and permit holders have released it. Another client "
      "may acquire the lock immediately afterwards. To keep other clients out, use holdfast run.\n"
      "Example:\n"
      "  holdfast wait -w 10m nightly-backup && ./shut-down.sh");
  return {sub, [command] { return Wait(*command); }};
}

}  // namespace holdfast::cli
