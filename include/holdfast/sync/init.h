// Makes new servers ready for locks, as `holdfast init` does (docs/production.md, Set up).
//
//   absl::Status ready = InitServers(config.locks, {.wait = 2min});
//
// An empty server looks like one that has just lost its locks, so it grants none at first. This
// wait is called a quarantine. InitServers shortens it if it can prove that the servers have never
// granted a lock. So call it when you set the servers up, before you create any client that takes
// locks: once such a client has connected, the proof is no longer possible.
//
// Do not call it in every deploy. If your address has moved to a new server, InitServers cannot see
// that locks are still held on the old one. holdfast/init.h has the asynchronous form.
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
  // example because they are down.
  std::optional<std::chrono::milliseconds> ready_in = {};
  // The servers that do not grant locks yet, each with the reason.
  std::vector<NodeVote> missing = {};
  // A message that explains why InitServers could not prove that the servers have never granted a
  // lock, and so cannot shorten the wait. It is empty if the proof succeeded.
  std::string unproven = {};
};

// The options of InitServers.
struct InitOptions {
  // How long InitServers waits for the servers to grant locks, from 0 to kWaitForever. The time
  // starts after it has examined the servers for the first time.
  std::chrono::milliseconds wait = kWaitForever;
  // A callback that gets a progress report about once per second, until the servers grant locks. It
  // may be empty.
  std::function<void(const InitProgress&)> on_progress = {};
  // Whether InitServers only examines the servers once and returns, as a health check needs. If the
  // servers have never granted a lock, it stores the proof of that on them, so that a later
  // InitServers can shorten their quarantine (the wait before an empty server grants locks) even if
  // clients have connected since. This call itself shortens no quarantine, and OK does not mean
  // that locks are available.
  bool only_examines = false;
};

// Sets up empty servers, and returns OK once it has acquired and released a test lock. An empty
// server grants no locks until its quarantine is over, which normally takes 30 s from the first
// client's contact. If InitServers can prove that no server has ever granted a lock, the quarantine
// counts from the servers' start instead. For that proof, it waits for servers that are still
// starting.
//
// You may repeat the call, also on several hosts at once and while locks are held. But do not call
// it in every deploy: if your address has moved to a new server, it cannot see that locks are still
// held on the old one. The list of servers is stored on them only after a quorum of them has
// replied as masters.
// Time: if the servers would accept a job that runs once per minute within another 3 s, the call
//   waits for that too, but not beyond `wait`.
// Threads: callbacks run on the calling thread.
// Errors: IsNoQuorum or IsUndecided after `wait`. IsMisconfigured, kPermissionDenied and
//   kInvalidArgument without waiting. kCancelled after a stop request on `cancel`.
absl::Status InitServers(ClientOptions client, InitOptions options = {},
                         const std::stop_token& cancel = {});

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_INIT_H_
