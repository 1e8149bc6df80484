// Waits until the servers grant locks, as `holdfast init` does (docs/production.md, Set up).
//
//   absl::Status ready = InitServers(config.locks, {.wait = 2min});
//
// An empty server looks like one that has just lost its locks, so it grants none at first. The time
// until it does is called a quarantine, and begins when the first client connects. InitServers
// connects, and waits until the quarantine is over. holdfast/init.h has the asynchronous form.
#ifndef HOLDFAST_SYNC_INIT_H_
#define HOLDFAST_SYNC_INIT_H_

#include <chrono>
#include <functional>
#include <optional>
#include <stop_token>
#include <vector>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/asio_check.h"
#include "holdfast/errors.h"
#include "holdfast/options.h"

namespace holdfast {

// A progress report of InitServers, which says why the servers do not grant locks yet.
struct InitProgress {
  // The time until the servers will grant locks. It is nullopt if waiting alone will not help, for
  // example because the servers are down.
  std::optional<std::chrono::milliseconds> ready_in = {};
  // The servers that do not grant locks yet, each with the reason.
  std::vector<NodeVote> missing = {};
};

// The options of InitServers.
struct InitOptions {
  // How long InitServers waits for the servers to grant locks, from 0 to kWaitForever.
  std::chrono::milliseconds wait = kWaitForever;
  // A callback that gets a progress report about once per second, until the servers grant locks.
  // The callback is optional.
  std::function<void(const InitProgress&)> on_progress = {};
};

// Waits until the servers grant locks. Returns OK once it has acquired and released a test lock.
//
// An empty server looks like one that has just lost its locks, so it grants none for 30 s after a
// client first connects. InitServers starts that time, and also waits for servers that are still
// starting. You may call it in every deploy, even on several hosts at once and while locks are
// held.
//
// With several servers, the call stores the list of servers on each of them. It does so only after
// a quorum (normally a majority) has replied as masters, to avoid storing a mistyped list.
// Time: new servers refuse scheduled jobs for a little longer than locks. The call waits up to 3 s
//   more, but not beyond `options.wait`, if a job that runs every minute will be accepted by then.
// Threads: callbacks such as `options.on_progress` run on the calling thread.
// Errors:
//   - If the servers are not ready within `options.wait`, IsNoQuorum(status) or IsUndecided(status)
//     is true.
//   - Errors that waiting cannot fix are returned at once: kPermissionDenied, kInvalidArgument, and
//     errors for which IsMisconfigured(status) is true.
//   - After a stop request on `cancel`, the error is kCancelled.
absl::Status InitServers(ClientOptions client, InitOptions options = {},
                         const std::stop_token& cancel = {});

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_INIT_H_
