// One run of an asynchronous command: its loop, its signals, its client and the client's events.
#ifndef HOLDFAST_CLI_COMMON_CONTEXT_H_
#define HOLDFAST_CLI_COMMON_CONTEXT_H_

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "asio/io_context.hpp"
#include "base/time.h"
#include "cli/common/app.h"
#include "cli/common/connect.h"
#include "cli/common/report.h"
#include "cli/common/signals.h"
#include "holdfast/client.h"
#include "holdfast/detail/client_access.h"
#include "holdfast/observer.h"
#include "holdfast/options.h"
#include "lock/core/failure.h"
#include "net/stderr_log.h"

namespace holdfast::cli {

// Remembers what the client reports about its locks and nodes, and prints warnings at once, or
// everything. Used by the thread of the loop only.
class Events final : public Observer {
 public:
  // The last reported state of a node.
  struct Standing {
    const char* name = "unreachable";
    bool configured = false;  // The node has this client's configuration.
  };

  // Sets the callback for the result of each extension.
  void OnExtension(std::function<void(const absl::Status&)> callback) {
    on_extension_ = std::move(callback);
  }

  void PrintAll() { prints_all_ = true; }
  // Omits the warnings about servers, unless PrintAll() is called, too.
  void HideWarnings() { warns_ = false; }

  // Holds the warnings about servers back until PrintServerWarnings(). Cron mails each line, also
  // from the hosts that skip a job. And a scheduler warns once, so its runs need not.
  void HoldBackServerWarnings() { holds_back_server_warnings_ = true; }
  void PrintServerWarnings() {
    holds_back_server_warnings_ = false;
    for (const auto& [node, what] : std::exchange(held_back_warnings_, {})) {
      PrintWarning(node, what);
    }
  }

  // Says once why the program waits. It is hidden like a warning.
  void OnLongWaitForLastRelease() {
    if (has_explained_wait_) return;
    has_explained_wait_ = true;
    if (!warns_ && !prints_all_) return;
    PrintStderr(
        "waiting to undo a request that got no answer, because it could still take the lock; "
        "Ctrl-C or SIGTERM ends the wait");
  }

  // Returns why the last attempt to take a lock failed; OK before the first attempt.
  const absl::Status& refusal() const { return refusal_; }

  Standing StandingOf(const std::string& node) const {
    const auto found = standings_.find(node);
    return found == standings_.end() ? Standing() : found->second;
  }

  void OnAttemptFailed(const LockEvent&, const absl::Status& why) override { refusal_ = why; }
  void OnAcquired(const LockEvent& lock, std::chrono::nanoseconds took, int attempts) override {
    PrintEvent(lock.name, absl::StrCat("got it after ", core::FormatDuration(took), " and ",
                                       attempts, attempts == 1 ? " attempt" : " attempts"));
  }
  void OnExtended(const LockEvent& lock, std::chrono::nanoseconds valid_for, bool) override {
    PrintEvent(lock.name, "extended, valid for " + core::FormatDuration(valid_for));
    if (on_extension_) on_extension_(absl::OkStatus());
  }
  void OnExtendFailed(const LockEvent& lock, const absl::Status& why, bool) override {
    PrintEvent(lock.name, "not extended: " + Brief(why));
    if (on_extension_) on_extension_(why);
  }
  void OnRepairEnded(const LockEvent& lock, std::string_view why) override {
    PrintWarning(Printable(std::string(lock.name)), why);
  }
  void OnLost(const LockEvent& lock, std::string_view why) override {
    PrintEvent(lock.name, "lost: " + std::string(why));
  }
  void OnReleased(const LockEvent& lock, const absl::Status& status) override {
    PrintEvent(lock.name, status.ok() ? "released" : "not released: " + Brief(status));
  }
  void OnKeyLeftBehind(const LockEvent& lock, std::string_view node) override {
    PrintWarning(Printable(std::string(lock.name)), KeyLeftBehindText(node));
  }
  void OnKeptWithoutSpare(const LockEvent& lock, std::string_view why) override {
    PrintWarning(Printable(std::string(lock.name)), why);
  }
  void OnNodeUp(std::string_view node) override {
    PrintEvent(node, "grants locks");
    RecordStanding(node, {"voting", true});
  }
  void OnNodeDown(std::string_view node, std::string_view why) override {
    PrintEvent(node, "down: " + std::string(why));
    RecordStanding(node, {});
  }
  void OnNodeQuarantined(std::string_view node, std::string_view why,
                         std::chrono::milliseconds) override {
    PrintEvent(node, "grants no locks yet: " + std::string(why));
    RecordStanding(node, {"quarantined", true});
  }
  void OnNodeRefused(std::string_view node, std::string_view why) override {
    PrintEvent(node, "cannot be used: " + std::string(why));
    RecordStanding(node, {"refused", false});
  }
  void OnNodeWarning(std::string_view node, std::string_view what) override {
    if (holds_back_server_warnings_ && !prints_all_) {
      held_back_warnings_.emplace(node, what);
    } else {
      PrintWarning(node, what);
    }
  }
  void OnQueueUnavailable(std::string_view node, std::string_view why) override {
    if (prints_all_) PrintStderr(Printable(core::QueueUnavailableText(node, why)));
  }

 private:
  void PrintWarning(std::string_view subject, std::string_view what) const {
    if (!warns_ && !prints_all_) return;
    PrintStderr("warning: " + std::string(subject) + ": " + Printable(std::string(what)),
                net::LogTopic::kOther);
  }
  void PrintEvent(std::string_view subject, const std::string& what) const {
    if (prints_all_) {
      PrintStderr(absl::StrCat(Printable(std::string(subject)), ": ", Printable(what)),
                  net::LogTopic::kEvent);
    }
  }
  void RecordStanding(std::string_view node, Standing standing) {
    standings_[std::string(node)] = standing;
  }

  bool prints_all_ = false;
  bool warns_ = true;
  bool holds_back_server_warnings_ = false;
  bool has_explained_wait_ = false;
  absl::Status refusal_;
  std::function<void(const absl::Status&)> on_extension_;
  std::map<std::string, Standing> standings_;
  std::set<std::pair<std::string, std::string>> held_back_warnings_;  // Nodes, and their warnings.
};

// How long the program waits for a last release before it says so.
inline constexpr std::chrono::milliseconds kSilentWait{1'000};

// The context must outlive its locks. The destructor gives the client a moment to send releases.
// After an unanswered acquire request it waits for the last release (rule 4), or for a signal.
class CommandContext {
 public:
  CommandContext() : signals_(io_), events_(std::make_shared<Events>()) {}
  CommandContext(const CommandContext&) = delete;
  CommandContext& operator=(const CommandContext&) = delete;
  ~CommandContext();

  // Replaces the client, if there is one. `new_installation` is a statement about the moment at
  // which the user started the program, so it applies only if this `is_first_start`.
  absl::Status Open(const CommonOptions& options, bool is_first_start = true);
  // The same, with settings that were read already. A file may be a pipe, which can be read only
  // once.
  absl::Status Open(const CommonOptions& options, Settings settings, bool is_first_start);

  asio::io_context& io() { return io_; }
  Signals& signals() { return signals_; }
  Client& client() { return *client_; }
  const ClientOptions& options() const { return options_; }
  Events& events() { return *events_; }
  std::chrono::milliseconds max_ttl() const { return options_.max_ttl; }
  // A command must apply this to each lock that it extends automatically (core::RaisedTtl).
  std::chrono::milliseconds min_ttl() const { return job_defaults_.min_ttl; }
  // The holder of this client's locks, as others see it, if CommonOptions::process is set.
  const std::string& owner() const { return options_.owner; }
  // The ttl and the wait of locks for which no flags give them.
  const AcquireOptions& lock_defaults() const { return lock_; }
  bool has_configured_ttl() const { return has_configured_ttl_; }
  const JobDefaults& job_defaults() const { return job_defaults_; }

  // Whether the destructor would wait for a last release now.
  bool AwaitsLastRelease() const;
  void SkipLastRelease();

  // Runs the loop until `done()` returns true.
  void RunUntil(const std::function<bool()>& done);

  // Calls `start` with a completion handler, and runs the loop until the handler has its result.
  template <class Result = absl::Status, class Start>
  Result Await(Start start) {
    const auto result = std::make_shared<std::optional<Result>>();
    start([result](Result value) { *result = std::move(value); });
    RunUntil([&] { return result->has_value(); });
    return std::move(*result).value();
  }

 private:
  void RunUntilClosed(std::chrono::steady_clock::time_point deadline);

  asio::io_context io_;
  Signals signals_;
  const std::shared_ptr<Events> events_;
  std::optional<Client> client_;
  std::vector<detail::ClosingWatch> watches_;  // Of the client, and of those that it has replaced.
  AcquireOptions lock_;
  bool has_configured_ttl_ = false;
  JobDefaults job_defaults_;
  ClientOptions options_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_CONTEXT_H_
