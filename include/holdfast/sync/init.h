// Makes new servers ready for locks, as `holdfast init` does (docs/production.md, Set up).
//
//   absl::Status ready = InitServers(config.locks, {.wait = 2min});
//
// An empty server looks like one that has just lost its locks, so it grants none at first. The time
// until it does is called a quarantine. InitServers shortens the quarantine if it can prove that
// the servers have never granted a lock. So call InitServers when you set the servers up, before
// you create any client that takes locks: once such a client has connected, the proof is no longer
// possible.
//
// Do not call InitServers in every deploy. If your Redis address has come to point to a new server,
// InitServers cannot see that locks are still held on the old server. holdfast/init.h has the
// asynchronous form.
#ifndef HOLDFAST_SYNC_INIT_H_
#define HOLDFAST_SYNC_INIT_H_

#include <chrono>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "absl/status/status.h"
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
  // Why InitServers cannot shorten the wait before empty servers grant locks, as a message for
  // people. To shorten the wait, InitServers must prove that the servers have never granted a lock,
  // and the message says what prevented that proof. It is empty if the proof succeeded.
  std::string unproven = {};
};

// The options of InitServers.
struct InitOptions {
  // How long InitServers waits for the servers to grant locks, from 0 to kWaitForever. The time
  // starts after InitServers has made its first check of whether the servers are unused.
  std::chrono::milliseconds wait = kWaitForever;
  // A callback that gets a progress report about once per second, until the servers grant locks.
  // The callback is optional.
  std::function<void(const InitProgress&)> on_progress = {};
  // If true, InitServers only checks once whether the servers have ever granted a lock, and returns
  // without waiting for them. A result of OK then does not mean that locks are available. This is
  // meant for a health check that runs before any client connects.
  //
  // If the servers are unused, the call records that fact on them. A later InitServers without this
  // option can then shorten the wait before these empty servers grant locks, even if clients have
  // connected in the meantime. This call itself does not shorten the wait.
  bool only_examines = false;
};

// Prepares new, empty servers for locks, and waits until they grant locks. Returns OK once it has
// acquired and released a test lock.
//
// An empty server looks like one that has just lost its locks, so it normally grants none for 30 s
// after a client first connects. If InitServers can prove that no server has ever granted a lock,
// the 30 s count from the servers' start instead. If some servers are still starting, InitServers
// waits for them so that it can make this proof.
//
// You may repeat the call, even on several hosts at once and while locks are held. But do not call
// InitServers in every deploy: if your Redis address has come to point to a new server, the call
// cannot see that locks are still held on the old server.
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
