#include "cli/common/context.h"

#include <signal.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "absl/status/status.h"
#include "base/status.h"
#include "cli/common/app.h"
#include "cli/common/connect.h"

namespace holdfast::cli {
namespace {

// Longer than the client takes to send its releases, once the deadlines of its requests have
// passed. The loop ends as soon as the client has closed its connections.
constexpr std::chrono::milliseconds kCloseBound{1'500};

}  // namespace

absl::Status CommandContext::Open(const CommonOptions& options, bool is_first_start) {
  ASSIGN_OR_RETURN(auto settings, ReadSettings(options));
  return Open(options, std::move(settings), is_first_start);
}

absl::Status CommandContext::Open(const CommonOptions& options, Settings settings,
                                  bool is_first_start) {
  lock_ = settings.lock;
  has_configured_ttl_ = settings.sets_ttl;
  job_defaults_ = settings.jobs;
  if (!is_first_start) settings.client.new_installation = false;
  settings.client.observer = events_;
  // The commands raise their TTLs themselves, because the client does not know of --max-hold.
  settings.client.min_ttl = {};
  ASSIGN_OR_RETURN(client_, OpenClient(io_.get_executor(), options, settings.client));
  std::erase_if(watches_, std::mem_fn(&detail::ClosingWatch::is_closed));
  watches_.emplace_back(*client_);
  options_ = std::move(settings.client);
  return absl::OkStatus();
}

void CommandContext::RunUntil(const std::function<bool()>& done) {
  io_.restart();
  while (!done() && io_.run_one() > 0) {
  }
}

bool CommandContext::AwaitsLastRelease() const {
  return std::ranges::any_of(watches_, &detail::ClosingWatch::awaits_last_release);
}

void CommandContext::SkipLastRelease() {
  for (const detail::ClosingWatch& watch : watches_) watch.SkipLastRelease();
}

void CommandContext::RunUntilClosed(std::chrono::steady_clock::time_point deadline) {
  io_.restart();
  while (!std::ranges::all_of(watches_, &detail::ClosingWatch::is_closed)) {
    if (io_.run_one_until(deadline) == 0) return;
  }
}

CommandContext::~CommandContext() {
  const auto start = std::chrono::steady_clock::now();
  const auto deadline = start + options_.command_timeout + kCloseBound;
  signals_.OnSignal([this](int signal) {
    if (IsExitSignal(signal)) SkipLastRelease();
  });
  client_.reset();
  RunUntilClosed(start + kSilentWait);
  if (AwaitsLastRelease()) events_->OnLongWaitForLastRelease();
  RunUntilClosed(deadline);
  signals_.Stop();
  io_.restart();
  io_.run_until(deadline);
}

}  // namespace holdfast::cli
