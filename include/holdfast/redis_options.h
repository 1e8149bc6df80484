// The options of Redis and BlockingRedis, the clients for ordinary commands.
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

#include "holdfast/credentials.h"
#include "holdfast/detail/abseil.h"
#include "holdfast/endpoint.h"
#include "holdfast/sentinel.h"
#include "holdfast/tls.h"
#include "holdfast/version.h"

namespace holdfast {

// What a ReconnectStrategy returns after a connection has failed: try again, or give up.
class ReconnectDecision {
 public:
  // Returns the decision to try again after `pause`. A negative pause counts as 0, and a pause of
  // more than a year counts as a year.
  static ReconnectDecision After(std::chrono::milliseconds pause) {
    return {pause, absl::OkStatus()};
  }

  // Returns the decision to stop reconnecting for good. Later commands fail with the error of the
  // last attempt.
  static ReconnectDecision Stop() { return {std::nullopt, absl::OkStatus()}; }

  // Returns the decision to stop reconnecting for good, and to fail later commands with `error`.
  static ReconnectDecision Fail(absl::Status error) { return {std::nullopt, std::move(error)}; }

  // Returns the time until the next attempt, or nullopt if the decision is to give up.
  const std::optional<std::chrono::milliseconds>& pause() const { return pause_; }

  // Returns the error that was passed to Fail, or OK for any other decision.
  const absl::Status& error() const { return error_; }

 private:
  ReconnectDecision(std::optional<std::chrono::milliseconds> pause, absl::Status error)
      : pause_(pause), error_(std::move(error)) {}

  std::optional<std::chrono::milliseconds> pause_;
  absl::Status error_;
};

// A function that decides whether and when to reconnect. The client calls it when a connection
// breaks or an attempt to connect fails, including the very first attempt. `cause` is the error,
// and `retries` is the number of retries so far, which returns to 0 whenever the connection is
// ready.
//
// The client also calls it when the connected server has become a replica, in order to reconnect to
// the new master. If the function gives up in that case, the client stays connected to the replica.
// Threads: it runs on the client's executor, one call at a time, and must not block or throw.
using ReconnectStrategy = std::function<ReconnectDecision(int retries, const absl::Status& cause)>;

// Returns a reconnect strategy that never retries. The client gives up when its connection breaks,
// and also if its first attempt to connect fails.
ReconnectStrategy NeverReconnect();

// Returns a reconnect strategy that always tries again after the same `pause`, and never gives up.
ReconnectStrategy ReconnectAfter(std::chrono::milliseconds pause);

// Returns a reconnect strategy that doubles its pause after each failure, from `least` up to
// `most`, and never gives up. `most` is capped at a day. Each pause is shortened at random by up to
// a half, so that clients that lost a server together do not all reconnect at once.
ReconnectStrategy ReconnectWithBackoff(
    std::chrono::milliseconds least = std::chrono::milliseconds(50),
    std::chrono::milliseconds most = std::chrono::milliseconds(2'000));

// A change in the state of a connection, as `RedisOptions::on_event` receives it. The events of a
// server come in this order, where the part in brackets repeats for each reconnection:
//
//   connect, ready [, error, reconnecting, connect, ready]… , end
//
// If an attempt fails, `error` comes in place of its `connect` or `ready`. `end` comes once for
// each server: after Quit() or Disconnect(), when the last copy of the client is destroyed, or when
// the reconnect strategy gives up.
struct ConnectionEvent {
  // The things that can happen to a connection.
  enum class Kind {
    // The socket is open and any TLS handshake is done, so the client starts to log in. With
    // `RedisOptions::connect_event_at_start`, this event comes when the attempt begins instead.
    kConnect,
    // The client has logged in and the server has loaded its data, so commands are sent.
    kReady,
    // The connection has failed, or could not be made. `error` has the reason.
    kError,
    // The client will try to connect again after `pause`.
    kReconnecting,
    // The connection is closed, and the client will not try again.
    kEnd,
  };

  // What has happened to the connection.
  Kind kind = Kind::kConnect;

  // The server's address, as host:port or unix:/path.
  std::string server = {};

  // Why the connection failed or ended. It is OK for kConnect and kReady.
  absl::Status error = {};

  // For kReconnecting, the number of the coming attempt, counted from 1. The count starts again
  // after each successful connection.
  int retries = 0;

  // For kReconnecting, the time until the next attempt. Otherwise 0.
  std::chrono::milliseconds pause{0};
};

// Returns the name of an event for logs: "connect", "ready", "error", "reconnecting" or "end".
const char* EventName(ConnectionEvent::Kind kind);

// The options of a client for ordinary Redis commands. `Redis::Create` fails with kInvalidArgument
// if one is out of range.
struct RedisOptions {
  // The URL of a single server, such as "redis://user:password@host:6379/0", in any form that
  // ParseUrl accepts. If it is set, it overrides the address and the database of `server`.
  std::string url = {};

  // The address and credentials of a single server. If you set `url` or `cluster`, this field only
  // supplies the credentials for URLs that have no password, and can turn TLS on.
  Endpoint server = {};

  // The URLs of up to 100 servers of a Redis Cluster, which the client asks for the topology one
  // after another. If you set this, leave `url` empty.
  //
  // The client logs in to all servers with the credentials in the URL whose server supplied the
  // topology, or with those of `server` if that URL has none. `cluster_credentials` overrides both.
  // All connections use TLS if `server` or any of these URLs does.
  std::vector<std::string> cluster = {};

  // The user and password for individual servers of a cluster. Each key is a server's "host:port"
  // as the cluster announces it.
  std::map<std::string, std::pair<std::string, std::string>> cluster_credentials = {};

  // Translates the address that a cluster announces for a server into one that this client can
  // reach, for example behind NAT. If it is empty, the announced addresses are used.
  NodeAddressMap node_address = {};

  // How many MOVED and ASK redirections one command may follow, from 0 to 1000. This limit does not
  // apply to other temporary failures of a cluster (TRYAGAIN, CLUSTERDOWN, or a server that is
  // gone), which the client retries until the command times out.
  int max_redirections = 16;

  // Whether to spread read-only commands on a cluster over the master and the replicas of the key's
  // slot, in rotation. Replicas may return older data, and these reads keep no order with other
  // commands. If this is false, only masters get commands.
  bool read_from_replicas = false;

  // The certificates and other settings for TLS connections. Setting them does not turn TLS on. For
  // that, use a `rediss://` URL or set `server.tls`. Certificates are an error if no server or
  // Sentinel uses TLS.
  TlsOptions tls = {};

  // The name under which the connections appear in CLIENT LIST, or empty for none. It must be
  // printable ASCII without spaces.
  std::string client_name = {};

  // The time limit for each attempt to resolve the host name, connect and log in, from 1 ms to 1 h.
  std::chrono::milliseconds connect_timeout{5'000};

  // The time limit for each command, from the call to its result, between 1 ms and 1 h. If a server
  // does not reply to a command within this time, the client closes the connection and opens it
  // again. If you send a blocking command such as BLPOP, its own timeout must therefore be shorter
  // than this limit. Use a separate client for blocking commands, because they hold up all other
  // commands on the connection.
  std::chrono::milliseconds command_timeout{5'000};

  // How long a connection may be idle before the client tests it with a PING, from 10 ms to 24 h. 0
  // turns the test off. If the PING gets no reply within `command_timeout`, the client treats the
  // connection as broken.
  std::chrono::milliseconds ping_interval{0};

  // How long a connection may be idle before the kernel tests it with TCP keep-alive, up to 24 h. 0
  // turns the test off. The time is rounded down to whole seconds, but is at least 1 s. Linux
  // allows at most 9 h, so a longer time counts as 9 h.
  std::chrono::milliseconds keep_alive{5'000};

  // Whether to set TCP_NODELAY, so that the kernel sends small commands without delay.
  bool no_delay = true;

  // Decides whether and when to reconnect after a failure. If it is empty, the client uses
  // ReconnectWithBackoff(), which never gives up.
  ReconnectStrategy reconnect = {};

  // Whether commands wait while the connection is not ready, each until it times out. If this is
  // false, a command fails at once unless the connection is ready. That includes commands that you
  // send just after creating the client.
  bool offline_queue = true;

  // The most commands that may wait for a connection. Further commands fail with
  // kResourceExhausted.
  std::size_t max_queued = 100'000;

  // How much longer than `command_timeout` a command may wait for a connection, from 0 to 24 h.
  // With 0, a command fails after `command_timeout` if the server is down. Set a long time if
  // commands should wait out an outage, as they do in node-redis.
  std::chrono::milliseconds offline_timeout{0};

  // The most bytes that all strings of one reply may have together, from 1 KiB to 512 MiB. A larger
  // reply is a protocol error, which closes the connection and fails all commands on it. For a
  // cache, this is the limit for each value.
  std::size_t max_reply_bytes = std::size_t{64} << 20;

  // The most elements that all arrays of one reply may have together, from 1 to 16,777,216. A
  // larger reply is a protocol error, which closes the connection and fails all commands on it. So
  // is a reply with more than 64 levels of nested arrays, which is a fixed limit.
  std::size_t max_reply_elements = std::size_t{1} << 20;

  // A callback that is notified when a connection opens, becomes ready, fails or ends. It runs on
  // the client's executor, one call at a time. It may call the client, because it never runs inside
  // one of your calls or with a mutex held. The callback must not throw. It must not own a copy of
  // the client either, because the client would then never be destroyed.
  std::function<void(const ConnectionEvent&)> on_event = {};

  // Whether `on_event` gets kConnect as soon as an attempt to connect starts, which is how
  // node-redis documents its event `connect`. If this is false, kConnect comes when the socket is
  // open.
  bool connect_event_at_start = false;

  // A Sentinel group whose master the client uses, instead of `url`, `server` or `cluster`. A
  // failover can lose the last writes, and fails the commands that are in progress.
  std::optional<SentinelGroup> sentinel = {};

  // A function that supplies credentials that change over time, such as `PasswordFromFile(path)`
  // for a rotated password. If you set it, it replaces the Redis servers' passwords in all other
  // options, and `cluster_credentials` must be empty.
  CredentialsProvider credentials = {};

  // Whether the client polls briefly for a reply before it sleeps, while calls are frequent and
  // replies are fast. That trades CPU time for latency (docs/reference/cpp.md, Busy polling). In
  // `ClientOptions::cache`, the lock client's `busy_poll` must also be true.
  bool busy_poll = true;
};

// The role of a server that `Redis::Nodes` lists.
enum class RedisRole {
  // The server is a master, which accepts writes.
  kMaster,
  // The server replicates a master.
  kReplica
};

}  // namespace holdfast

#endif  // HOLDFAST_REDIS_OPTIONS_H_
