#include "lock/core/nodes/startup_gate.h"

#include <algorithm>

namespace holdfast::core {
namespace {

// The limits of how long the first operations wait for the other nodes, once a quorum may vote.
constexpr milliseconds kMinWaitAfterQuorum{20};
constexpr milliseconds kMaxWaitAfterQuorum{200};

// Returns how many nodes must be ready before the first operations start without the others. A new
// installation waits for all nodes, because one that is not set up now would be quarantined later.
int VotersNeededToStart(const AdmissionOptions& options) {
  return options.new_installation ? static_cast<int>(options.nodes.size()) : options.quorum;
}

}  // namespace

StartupGate::StartupGate(Context& context, TimePoint now)
    : context_(context),
      started_at_(now),
      opens_at_(now + context.max_connect_wait()),
      startup_ends_at_(opens_at_) {
  context_.SetTimer(Timer::kStartupGate, 0, opens_at_);
}

StartupGate::Change StartupGate::OnNodeChecked(int node, int voter_count, TimePoint now) {
  if (is_startup_over_) return Change::kNothing;
  checked_nodes_.set(node);
  if (checked_nodes_ == context_.all_nodes()) return EndStartup();
  if (!had_quorum_ && voter_count >= VotersNeededToStart(context_.options.admission)) {
    had_quorum_ = true;
    const nanoseconds grace =
        std::clamp<nanoseconds>(now - started_at_, kMinWaitAfterQuorum, kMaxWaitAfterQuorum);
    opens_at_ = std::min(opens_at_, now + grace);
  }
  return OnTimer(now);
}

StartupGate::Change StartupGate::OnTimer(TimePoint now) {
  if (startup_ends_at_ <= now) return EndStartup();
  const bool opens = !is_open_ && opens_at_ <= now;
  if (opens) is_open_ = true;
  context_.SetTimer(Timer::kStartupGate, 0, is_open_ ? startup_ends_at_ : opens_at_);
  return opens ? Change::kOpened : Change::kNothing;
}

StartupGate::Change StartupGate::EndStartup() {
  if (is_startup_over_) return Change::kNothing;
  context_.ClearTimer(Timer::kStartupGate, 0);
  is_startup_over_ = true;
  is_open_ = true;
  return Change::kStartupEnded;
}

}  // namespace holdfast::core
