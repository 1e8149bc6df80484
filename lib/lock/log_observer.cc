#include "holdfast/log_observer.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "holdfast/errors.h"
#include "lock/core/failure.h"
#include "net/background.h"
#include "net/stderr_log.h"

namespace holdfast {
namespace {

using core::ToAbsl;
using net::LogTopic;

std::string LineAbout(const LockEvent& lock, std::string_view text) {
  return absl::StrCat(core::Printable(lock.name), ": ", ToAbsl(text));
}

void LogLine(const LogObserver::Sink& sink, LogTopic topic, std::string_view line) {
  if (sink) {
    sink(line);
  } else {
    net::LogToStderr(line, topic);
  }
}

}  // namespace

std::shared_ptr<Observer> SilentObserver() {
  // Clients recognize this object by its address, and never call it.
  static Observer* const silent = new Observer();
  return {std::shared_ptr<void>(), silent};
}

LogObserver::LogObserver() : LogObserver(nullptr) {}

LogObserver::LogObserver(Sink sink) : sink_(std::move(sink)) {}

void LogObserver::OnRepairEnded(const LockEvent& lock, std::string_view why) {
  LogLine(sink_, LogTopic::kOther, LineAbout(lock, why));
}

void LogObserver::OnLost(const LockEvent& lock, std::string_view why) {
  LogLine(sink_, LogTopic::kLoss,
          LineAbout(lock, absl::StrCat("the lock was lost: ", ToAbsl(why))));
}

// A loss that only the release discovers is reported here, and not to OnLost.
void LogObserver::OnReleased(const LockEvent& /*lock*/, const absl::Status& status) {
  if (status.ok()) return;
  LogLine(sink_, IsLost(status) ? LogTopic::kLossAtRelease : LogTopic::kFailedRelease,
          absl::StrCat("a release has failed: ", status.message()));
}

void LogObserver::OnKeyLeftBehind(const LockEvent& lock, std::string_view node) {
  LogLine(
      sink_, LogTopic::kFailedRelease,
      LineAbout(lock,
                absl::StrCat(
                    ToAbsl(node),
                    " has not confirmed the release, so its key may stay there for the rest of the "
                    "kept time. This client tries again for an hour while it is open. Otherwise, "
                    "once the server is back, run `holdfast break` while nobody holds the lock")));
}

void LogObserver::OnKeptWithoutSpare(const LockEvent& lock, std::string_view why) {
  LogLine(sink_, LogTopic::kOther, LineAbout(lock, why));
}

void LogObserver::OnNodeUp(std::string_view node) {
  const State before = Record(node, State::kUp);
  if (before == State::kUp) return;
  LogLine(sink_, LogTopic::kServer, absl::StrCat(ToAbsl(node), " grants locks again"));
}

void LogObserver::OnNodeDown(std::string_view node, std::string_view why) {
  const State before = Record(node, State::kDown);
  if (before == State::kDown || before == State::kRefused) return;
  LogLine(sink_, LogTopic::kServer, absl::StrCat(ToAbsl(node), " cannot be used: ", ToAbsl(why)));
}

void LogObserver::OnNodeQuarantined(std::string_view node, std::string_view why,
                                    std::chrono::milliseconds /*votes_in*/) {
  Record(node, State::kQuarantined);
  LogLine(sink_, LogTopic::kServer, absl::StrCat(ToAbsl(node), ": ", ToAbsl(why)));
}

void LogObserver::OnNodeRefused(std::string_view node, std::string_view why) {
  const State before = Record(node, State::kRefused);
  if (before == State::kRefused) return;
  LogLine(sink_, LogTopic::kServer, absl::StrCat(ToAbsl(node), " cannot be used: ", ToAbsl(why)));
}

void LogObserver::OnNodeWarning(std::string_view node, std::string_view what) {
  // Many jobs can fail at the same moment, and the log may be the only record of their errors.
  const LogTopic topic = node == detail::kSchedulerLogSource ? LogTopic::kEvent : LogTopic::kOther;
  LogLine(sink_, topic, absl::StrCat(ToAbsl(node), ": ", ToAbsl(what)));
}

void LogObserver::OnQueueUnavailable(std::string_view node, std::string_view why) {
  LogLine(sink_, LogTopic::kServer, core::QueueUnavailableText(node, why));
}

LogObserver::State LogObserver::Record(std::string_view node, State state) {
  const detail::MutexLock guard(mutex_);
  State& logged = states_.try_emplace(std::string(node), State::kUp).first->second;
  // A client keeps reconnecting to a server that it cannot use, which is still the same outage.
  if (logged == State::kRefused && state == State::kDown) return logged;
  return std::exchange(logged, state);
}

}  // namespace holdfast
