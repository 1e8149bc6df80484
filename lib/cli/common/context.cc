#include "cli/common/context.h"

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
  if (!is_first_start) settings.client.new_installation = false;
  settings.client.observer = events_;
  ASSIGN_OR_RETURN(client_, OpenClient(io_.get_executor(), options, settings.client));
  options_ = std::move(settings.client);
  return absl::OkStatus();
}

void CommandContext::RunUntil(const std::function<bool()>& done) {
  io_.restart();
  while (!done() && io_.run_one() > 0) {
  }
}

CommandContext::~CommandContext() {
  events_->OnClosing();
  client_.reset();
  signals_.Stop();
  io_.restart();
  io_.run_for(options_.command_timeout + kCloseBound);
}

}  // namespace holdfast::cli
