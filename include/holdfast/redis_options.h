// The options of a Redis client.
#ifndef HOLDFAST_REDIS_OPTIONS_H_
#define HOLDFAST_REDIS_OPTIONS_H_

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "holdfast/credentials.h"
#include "holdfast/endpoint.h"
#include "holdfast/sentinel.h"
#include "holdfast/tls.h"
#include "holdfast/version.h"

namespace holdfast {

// The decision of a ReconnectStrategy after a failed connection.
class ReconnectDecision {
 public:
  // Try again after this pause. A negative pause counts as none, and a pause of more than a year as
  // a year.
  static ReconnectDecision After(std::chrono::milliseconds pause) {
    return {pause, absl::OkStatus()};
  }
  // Give up for good. Later commands fail with the cause of the last failure.
  static ReconnectDecision Stop() { return {std::nullopt, absl::OkStatus()}; }
  // Give up for good. Later commands fail with `error`.
  static ReconnectDecision Fail(absl::Status error) { return {std::nullopt, std::move(error)}; }

  const std::optional<std::chrono::milliseconds>& pause() const { return pause_; }
  const absl::Status& error() const { return error_; }

 private:
  ReconnectDecision(std::optional<std::chrono::milliseconds> pause, absl::Status error)
      : pause_(pause), error_(std::move(error)) {}

  std::optional<std::chrono::milliseconds> pause_;
  absl::Status error_;
};

// Decides what to do after a failed connection, including the first one. It is also called when
// the server has become a replica; giving up then keeps the connection. `retries` is 0 at the
// first failure since the connection was last ready. `cause` is the present failure. The function
// runs on the client's executor, one call at a time, and must not block or throw.
using ReconnectStrategy = std::function<ReconnectDecision(int retries, const absl::Status& cause)>;

ReconnectStrategy NeverReconnect();
ReconnectStrategy ReconnectAfter(std::chrono::milliseconds pause);
// Doubles the pause from `least` up to `most` (at most a day). A random part of up to a half is
// subtracted, so that clients which lost a server together do not come back together.
ReconnectStrategy ReconnectWithBackoff(
    std::chrono::milliseconds least = std::chrono::milliseconds(50),
    std::chrono::milliseconds most = std::chrono::milliseconds(2'000));

// An event of a connection. The order is
//
//   connect, ready [, error, reconnecting, connect, ready]… , end
//
// where an error may come instead of any connect or ready. `end` comes once for each server: after
// Quit(), Disconnect(), the destruction of the last copy, or a strategy that gave up.
struct ConnectionEvent {
  enum class Kind {
    kConnect,       // The socket is open, TLS done; logging in begins. See connect_event_at_start.
    kReady,         // Logged in, and the server has its data: commands are sent.
    kError,         // The connection failed, or could not be made; `error` says why.
    kReconnecting,  // Trying again after `pause`, for the `retries`-th time, from 1.
    kEnd,           // No connection any more, and no further try.
  };
  Kind kind = Kind::kConnect;
  std::string server = {};  // As Endpoint::name().
  absl::Status error = {};
  int retries = 0;
  std::chrono::milliseconds pause{0};
};

// Returns "connect", "ready", "error", "reconnecting" or "end".
const char* EventName(ConnectionEvent::Kind kind);

// The options for Redis::Create(), which fails with kInvalidArgument if a value is out of bounds.
struct RedisOptions {
  // One server: a URL (holdfast/endpoint.h) or, if that is empty, the fields of `server`. A URL
  // overrides all fields of `server`, also those that it does not mention.
  std::string url = {};
  Endpoint server = {};

  // Or a cluster: URLs of at most 100 of its nodes, which are asked for the topology one after the
  // other. `url` must be empty then. All nodes get the user, the password and the TLS setting of
  // `server`, unless `cluster_credentials` or the URL of the root node has others.
  std::vector<std::string> cluster = {};
  // User and password by "host:port", as the cluster announces it.
  std::map<std::string, std::pair<std::string, std::string>> cluster_credentials = {};
  NodeAddressMap node_address = {};  // May be empty.
  // How often one command follows MOVED and ASK: 0 to 1000. Other refusals of a changing cluster
  // (TRYAGAIN, CLUSTERDOWN, a node that is gone) are retried until the deadline of the command.
  int max_redirections = 16;
  // Sends commands that only read to the master and the replicas of their slot in turn. Replicas
  // may return older data.
  bool read_from_replicas = false;

  // Settings for connections with TLS. TLS itself is turned on by `rediss://` or Endpoint::tls.
  TlsOptions tls = {};

  // The name in CLIENT LIST: printable ASCII without spaces. Empty: none.
  std::string client_name = {};

  // The time limit for each attempt to resolve the name, connect and log in. 1 ms to 1 h.
  std::chrono::milliseconds connect_timeout{5'000};

  // The time limit for each command, from the call to its result: 1 ms to 1 h. If a server leaves a
  // command unanswered for this time, its connection is closed and opened again. A command that
  // waits in the server, as BLPOP does, must wait for a shorter time. It also holds up all other
  // commands on the connection, so use a separate client for it.
  std::chrono::milliseconds command_timeout{5'000};

  // After this idle time a PING tests the connection. The result is known after the command
  // timeout. 0: never. Else 10 ms to 24 h.
  std::chrono::milliseconds ping_interval{0};

  // After this idle time the kernel tests the connection (TCP keep-alive). 0: never. At most 24 h.
  // The time is rounded down to whole seconds, but is at least 1 s. Linux allows at most 9 h, so a
  // longer time counts as 9 h.
  std::chrono::milliseconds keep_alive{5'000};
  bool no_delay = true;  // TCP_NODELAY: small commands are not held back.

  ReconnectStrategy reconnect = {};  // Empty: ReconnectWithBackoff(), which never gives up.

  // Whether commands wait for a connection that is not ready, each until its own deadline. At most
  // `max_queued` commands wait; more fail with kResourceExhausted. If false, commands fail at once,
  // also before the first connection.
  bool offline_queue = true;
  std::size_t max_queued = 100'000;

  // How much longer than `command_timeout` a command may wait for a connection: 0 to 24 h. With 0
  // a command fails after `command_timeout` if there is no server. With a long time it waits for
  // the next connection, as in node-redis.
  std::chrono::milliseconds offline_timeout{0};

  // The largest reply that is accepted: the bytes of all its texts (1 KiB to 512 MiB), and the
  // elements of all its arrays (1 to 16 Mi). A larger reply is a protocol error, which closes the
  // connection, and all commands on it fail.
  std::size_t max_reply_bytes = std::size_t{64} << 20;
  std::size_t max_reply_elements = std::size_t{1} << 20;

  // The callback for each event of a connection. The callback runs on the client's executor, one
  // call at a time, never inside a call of the user, and with no mutex held. The callback must not
  // throw, and must not own a copy of the client, because the client would then never be destroyed.
  std::function<void(const ConnectionEvent&)> on_event = {};

  // Whether kConnect is reported when an attempt to connect starts, as node-redis documents its
  // event `connect`. If false, it is reported when the socket is open.
  bool connect_event_at_start = false;

  // The master of a Sentinel group, in place of `url`, `server` or `cluster`. A fail-over may lose
  // the last writes, and fails the commands that are under way.
  std::optional<SentinelGroup> sentinel = {};

  // The source of a login that changes (holdfast/credentials.h). It replaces the passwords in all
  // other options. Not together with `cluster_credentials`.
  CredentialsProvider credentials = {};
};

// The role of a server that `Redis::Nodes` lists.
enum class RedisRole { kMaster, kReplica };

}  // namespace holdfast

#endif  // HOLDFAST_REDIS_OPTIONS_H_
