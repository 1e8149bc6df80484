// Options of clients and of single acquisitions.
#ifndef HOLDFAST_OPTIONS_H_
#define HOLDFAST_OPTIONS_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "holdfast/credentials.h"
#include "holdfast/node_filter.h"
#include "holdfast/redis_options.h"
#include "holdfast/sentinel.h"
#include "holdfast/tls.h"

namespace holdfast {

class Observer;

namespace detail {
class ClusterHints;
class Connector;
}  // namespace detail

// A lock with queued waiters goes from one holder to the next, so a client that polls never finds
// it free. For such clients, the queue can pause for 300 ms every 9 s (docs/internals/locks.md,
// Polling clients).
enum class PauseForPollers : std::uint8_t {
  // Pauses on evidence of such a client: a Holdfast client has polled for the lock, another library
  // was seen holding it, `key_prefix` is empty, or an earlier release has used the server.
  kAuto,
  kAlways,  // For other lock libraries that use the same `key_prefix`.
  kNever,   // Polling clients get the lock only when nobody is queued.
};

// The nodes list the key prefixes in use. A client that did not choose its prefix calls
// `Observer::OnNodeWarning` once if it finds another one.
struct PrefixCheck {
  // A `key_prefix` with this value counts as not chosen. nullopt: it was chosen in any case, as by
  // `keyPrefix` in a configuration file.
  std::optional<std::string> implied = "lock:";
  // Whether the client adds its prefix to the list. A `read_only` client never does.
  bool records = true;
  // What the warning calls `key_prefix`, for programs that have their own name for it.
  std::string setting = "`key_prefix` and reset `prefix_check.implied`";
};

// How the messages of a client name the settings that they advise.
enum class SettingStyle : std::uint8_t {
  kMembers,  // As in C++: `max_ttl`.
  kKeys,     // As in a configuration file, and in C and Python: `maxTtl`.
  kFlags,    // As on the command line: --max-ttl.
  // As kKeys, but the options of single calls are in camel case too, as in Node: `maxHold`.
  kCamelCase,
};

// The options of `Client::Create`, which copies them. A value that is out of bounds is
// kInvalidArgument.
//
// These options must be the same in all clients of the same nodes: `nodes`, `clusters`, the names
// of `sentinel_groups`, `seats`, `groups`, `tolerate_forgetful`, `max_ttl` and `membership`.
// (Clients of one cluster may name different nodes of it.) The nodes store these options, and
// refuse a client that is configured otherwise (docs/internals/locks.md, Admission).
//
// `key_prefix` must be the same as well, because with two prefixes one name is two locks. The nodes
// only report a difference (`prefix_check`). `drift_factor` should be the same.
struct ClientOptions {
  // One URL (holdfast/endpoint.h) for each independent server. All URLs must name different
  // servers. `nodes`, `clusters` and `sentinel_groups` together have 1 to 15 entries. Names are
  // resolved again for each connection.
  std::vector<std::string> nodes = {};

  // For each Redis Cluster, the URLs of 1 to 100 of its nodes. One of these nodes must be
  // reachable, to find the others.
  //
  // A single cluster without other voters votes by its `seats`. Otherwise each cluster has one
  // vote, like each of `nodes`. See docs/internals/failover.md, Clusters.
  //
  // The user, the password and TLS in the URLs apply to all nodes of the cluster, so all URLs of a
  // cluster should have the same. The nodes are reached at the addresses that the cluster
  // announces: behind NAT, set `cluster-announce-ip` and similar options. Certificates must be
  // valid for these addresses.
  std::vector<std::vector<std::string>> clusters = {};

  // The number of votes of a single cluster, 1 to 7. Each vote is a fixed slot of the cluster, and
  // is cast by the master that owns this slot. Change `seats` only when no client runs.
  int seats = 3;

  // The number of groups of seats in a single cluster, 1 to 16. Several groups spread the locks
  // over more masters, because each group has its own seats. Each seat needs a connection. The
  // group of a lock depends on the hash tag of its name, or on the whole name if there is no tag.
  // Names that are locked together must be of one group. Change `groups` only when no client runs.
  int groups = 1;

  // Selects the servers that may be used (holdfast/node_filter.h). Empty: all servers.
  //
  // With independent servers, all clients must have the same filter, because the servers that it
  // leaves out do not count at all. A filter that leaves out all nodes is kInvalidArgument.
  //
  // With a cluster, the filter limits only this client. A seat whose master is left out does not
  // vote for this client, and the quorum stays the same. If too few seats remain, locks fail with
  // IsMisconfigured, and the error names the masters that are left out. The client still connects
  // to those masters, because it needs their fencing counters after a failover.
  NodeFilter node_filter = {};

  // The zones of servers, for the filter. The keys are `host:port`, as in the URLs or as the
  // cluster announces them.
  std::map<std::string, std::string> zones = {};

  // The `cluster-node-timeout` of clusters whose servers do not answer CONFIG GET, at most 10 min.
  // The value must be the same in all clients. If a server reports a longer time, the longer time
  // applies. 0: the time that the server reports, or else 15 s, the default of Redis.
  std::chrono::milliseconds cluster_node_timeout{0};

  // For servers with `rediss://`.
  TlsOptions tls = {};

  // The name of the connections in CLIENT LIST: printable ASCII without spaces. Empty: no name.
  std::string client_name = {};

  // The server or cluster of `Client::redis()`, which caches use. Example:
  //
  //   .cache = RedisOptions{.url = "redis://d/3"}
  //
  // Without this option, the only node, cluster or Sentinel group of the locks is used, with this
  // client's `tls`, `credentials`, `client_name` and `connect_timeout`. All other options have the
  // defaults of RedisOptions, also `command_timeout` (5 s). If RedisOptions are given here, they
  // inherit nothing.
  //
  // A cache on a server with locks needs a prefix that overlaps neither `key_prefix` nor
  // `holdfast:`, and must not clear the whole database.
  std::optional<RedisOptions> cache = {};

  // The prefix of the locks' keys, at most 1 KiB. If it is empty, the keys are equal to the names,
  // as in other Redlock libraries. (On a cluster, keys always start with the hash tag of their
  // seat.)
  std::string key_prefix = "lock:";

  // The name of the holder, which refused callers can see: at most 256 bytes without control
  // characters. Empty: `host:pid`, followed by `label` (at most 100 bytes) if that is set.
  std::string owner = {};
  std::string label = {};

  // The longest ttl of a lock, 10 ms to 24 h. A node that may have forgotten locks waits for this
  // time before it grants any, because by then the forgotten locks have expired.
  std::chrono::milliseconds max_ttl{30'000};

  // The limit for resolving, connecting and the handshake together, for each try. 1 ms to 1 h.
  std::chrono::milliseconds connect_timeout{5'000};

  // If a node does not answer a command within this time, it votes "no answer", and its connection
  // is closed and opened again. So no attempt waits longer for its votes. 1 ms to 1 h.
  std::chrono::milliseconds command_timeout{2'000};

  // The share of the ttl by which a node's clock may run faster than the client's, 0 to 0.5. The
  // validity of a lock is shorter than its ttl by this share and 2 ms.
  double drift_factor = 0.01;

  // The number of nodes, or seats, that may lose their data within one ttl without causing two
  // holders at once. Examples are a crash without persistence and a FLUSHALL. This number f raises
  // the quorum from N/2+1 to ceil((N+f+1)/2), which must not exceed N: of 5 nodes with f = 1, 4
  // must be up.
  int tolerate_forgetful = 0;

  // Whether locks get fences (`Lock::fence`). For some names, such as contended ones, fencing costs
  // the nodes a second key until an hour after the name's last use. Without fencing, fences are 0.
  // If the fences of a lock are used, all clients that take this lock must have this option.
  bool fencing = true;

  // Whether a node that forgets nothing may vote right after a restart. The node must report
  // `appendonly yes`, `appendfsync always` and `no-appendfsync-on-rewrite no` before and after the
  // restart, must have had no replicas, and must still have its data. All other nodes wait for
  // `max_ttl` after a restart. Seats of a cluster always wait, and so does Redis 8 or later with
  // `io-threads` above 1.
  bool trust_persistence = true;

  // Declares that no client ever held a lock on the nodes that are empty. These nodes then vote at
  // once, even if other clients are already waiting for them. Use this only for a first start, and
  // for tests. If the option stays set, a node that lost its data votes at once, and two clients
  // can hold one lock.
  //
  // This has no effect on a server that was told to forget data (FLUSHALL, FLUSHDB, SWAPDB) since
  // its start. Prefer InitServers (holdfast/sync/init.h), which checks that the servers are unused.
  bool new_installation = false;

  // The name of the set of nodes, 1 to 512 bytes. Set it if clients know the same nodes under
  // different addresses. Empty: the sorted list of `nodes`, and for each of `clusters` its sorted
  // list. A single cluster has the name "cluster", because its clients may name different nodes.
  // The address of a single server is not compared.
  std::string membership = {};

  // The receiver of events (holdfast/observer.h), or null.
  std::shared_ptr<Observer> observer = {};

  // For clients that only inspect and list. Other clients store their list of nodes on each empty
  // node that they reach, so one mistyped URL would bind the other nodes to the wrong list. A
  // read-only client writes nothing to an empty node, unless `new_installation` is set. Such a node
  // counts as silent until another client sets it up. Calls that take, remove or change something
  // fail with kInvalidArgument.
  bool read_only = false;

  // Masters with replicas that Sentinels watch. Each group has one vote, like each of `nodes`, and
  // grants no lock for some time after a fail-over (docs/advanced/failover.md). A group whose
  // settings allow two holders is refused (IsMisconfigured). `node_filter` does not apply to
  // groups.
  std::vector<SentinelGroup> sentinel_groups = {};

  // The source of logins that change (holdfast/credentials.h). It replaces the passwords in the
  // URLs of `nodes` and `clusters`, and those of the data servers of `sentinel_groups`.
  CredentialsProvider credentials = {};

  // The names of warnings about servers that you cannot act on, such as "eviction". The client
  // leaves them out of `NodeStatus::warning`. docs/reference/servers.md lists the names.
  std::vector<std::string> acknowledged_warnings = {};

  // Whether this client's releases may pause a queue. Clients need not agree on this option, but
  // kAlways and kNever are reliable only if all clients of a lock have them.
  PauseForPollers pause_for_pollers = PauseForPollers::kAuto;

  // Replaces the network. Only `testing::InMemoryNodes` (holdfast/testing.h) sets this.
  std::shared_ptr<detail::Connector> connector = {};

  PrefixCheck prefix_check = {};

  SettingStyle setting_style = SettingStyle::kMembers;

  // Maps a lock's name to its label in `Stats::per_label`, such as "order:42" to "order". Of
  // several names, it gets the first in byte order. It runs on the client's executor when a call of
  // Acquire ends, and must be short and not use the client. Limits: 100 labels of up to 128 bytes.
  // Beyond that, or if it throws, the label is "other".
  std::function<std::string(std::string_view name)> metric_label = {};

  // Whether to poll briefly for a reply before sleeping, while calls are frequent and replies are
  // fast. This trades CPU time for latency (docs/advanced/performance.md). Other handlers of the
  // executor run between the polls. Each poll is a handler too, so io_context::poll() may return
  // later.
  bool busy_poll = true;

  // Declares that each server of `nodes` is stopped before its replica is promoted, and that the
  // replica has all its writes. A failover then pauses grants for only 2 s, holders keep their
  // locks, and no run of a job is refused. If a failover does lose a lock, two clients can hold it
  // (docs/production.md, Failovers). Set this in all clients. It has no effect on
  // `clusters` and `sentinel_groups`.
  bool trust_failover = false;

  // Passes on the servers that an earlier client has found in its clusters. Only the `holdfast`
  // command sets this, because it creates a client for each run of a job.
  std::shared_ptr<detail::ClusterHints> cluster_hints = {};

  // The shortest TTL of a lock that is extended automatically, up to `max_ttl`. 0: none. It raises
  // the TTL of Atomize, mutexes, semaphores, leaders, jobs, GetOrCompute, and of Acquire and
  // TakeOver with `auto_extend`, but not beyond their `max_hold`. With 30 s, holders survive a
  // failover (docs/production.md, Failovers). In return, a crashed holder blocks others for that
  // long.
  std::chrono::milliseconds min_ttl{0};
};

// The longest `AcquireOptions::wait`, a year. In practice it means no limit.
inline constexpr std::chrono::milliseconds kWaitForever = std::chrono::hours(24 * 365);

// The limit of `AcquireOptions::keep_for`.
inline constexpr std::chrono::milliseconds kMaxKeepFor = std::chrono::hours(30 * 24);

// The largest `AcquireOptions::max_holders`.
inline constexpr int kMaxPermits = 1'000;

// The policy for a job that is due while its previous run is still in progress, on any machine.
enum class Overlap : std::uint8_t {
  kSkip,   // The new run is skipped: the call fails at once with IsHeldByOther.
  kQueue,  // The new run waits for the previous run to end, for up to `AcquireOptions::wait`.
  // The runs overlap. The job's lock is held only until a run begins, and is then free for the next
  // run. So there is no lock to lose: Lock::lost() fires when `AcquireOptions::max_hold` is over or
  // the Lock is released, and Lock::Extend does nothing. Lock::Release waits until the outcome is
  // recorded, for no longer than any release, and succeeds even if it is not.
  kAllow,
};

// The policy for scheduled times that have passed while no scheduler was running or too few nodes
// were up. Only times of the last 31 days are caught up. Times from before a restart of too many
// nodes also need Unknown::kRun. A new or changed schedule has missed nothing.
enum class Missed : std::uint8_t {
  kNone,    // As kLatest, but a run that is more than a minute late does not start.
  kLatest,  // The job runs for the latest missed time.
  kAll,     // The job runs for each of the last 100 missed times, one after the other.
};

// The policy for a run whose record the nodes may have lost in a restart or failover.
enum class Unknown : std::uint8_t {
  kSkip,  // The run is refused, so it may be lost.
  kRun,   // One caller runs the job after the quarantine, so the run may be repeated.
};

// What has started a run of a job.
enum class Trigger : std::uint8_t {
  kSchedule,  // A scheduler, which gives all machines the same planned time.
  kTimer,     // A machine's own timer, such as cron, or an operator. The time is that of the start.
  kRepeat,    // An operator who repeats an earlier run. It never replaces a scheduled run.
};

// A planned run of a job that many machines start but only one machine may run. The nodes remember
// the instants for which each job has run (docs/internals/jobs.md). To run a function this way, see
// holdfast/sync/run_once.h.
//
// Acquire fails with IsAlreadyRun in these cases:
//   - A caller already got the lock for this instant or a later one.
//   - A caller already got the lock for an instant that is less than `apart` earlier.
//   - The job is paused (`holdfast jobs pause`).
// If you get the lock but do not start the job, call Lock::NotRun().
struct Firing {
  using Time = std::chrono::sys_time<std::chrono::milliseconds>;

  // The planned time or the start time of the run, at most 31 days ago and 1 s ahead.
  // A node that may have lost data does not vote on instants up to the start of its quarantine plus
  // `apart` and 2 s, because it may have forgotten that run (docs/internals/jobs.md, J3).
  Time instant{};

  // If machines start a job by their own clocks, their instants differ. Instants that differ by
  // less than `apart` count as the same run. Choose a little more than the spread of their start
  // times. All machines must have the same `apart`, which is at most a year.
  std::chrono::milliseconds apart{0};

  // RunOnce, Scheduler and the `holdfast` program default to kSkip instead.
  Overlap overlap = Overlap::kQueue;

  // To catch up on a missed run, set this field to the latest planned time that has passed (not
  // earlier than `instant`). A new job has missed no runs: the nodes mark the job as run up to this
  // time, and the error is IsAlreadyRun.
  std::optional<Time> catch_up_to = {};

  // With kRun, a node also votes on instants that it may have forgotten. See Lock::may_repeat.
  Unknown unknown = Unknown::kSkip;

  // If a quarantine prevents a quorum, a non-zero `AcquireOptions::wait` counts from its end.
  bool waits_for_quarantine = false;

  // Set this to kTimer if `instant` is read from the clock. The job's history keeps it.
  Trigger trigger = Trigger::kSchedule;
};

// Options of a single acquisition. The struct owns no memory, to avoid a bug of gcc 12
// (holdfast/client.h).
struct AcquireOptions {
  // How long the lock lasts unless it is extended: 10 ms to `ClientOptions::max_ttl` (30 s).
  // With `auto_extend`, it is raised to `ClientOptions::min_ttl`.
  // The time counts from the last request to the nodes. After a wait in a queue, up to about a
  // quarter of the ttl may be over when Acquire completes: see `Lock::valid_for`.
  std::chrono::milliseconds ttl{10'000};

  // The limit for the whole call, up to kWaitForever. If other clients hold the lock all that time,
  // the error is IsHeldByOther. 0: a single attempt, which ends after `command_timeout` at the
  // latest.
  std::chrono::milliseconds wait{0};

  // The limit for the number of attempts within `wait`. 0: no limit. If the limit is reached, the
  // error is that of the last attempt. A call with a limit polls, and does not queue.
  int max_attempts = 0;

  // The pause between two attempts is `retry_delay` (1 ms to 1 h), plus or minus a random time of
  // up to `retry_jitter`. A jitter that is larger than the delay counts as equal to the delay.
  // The pause applies while the client polls or too few nodes answer, but not in a queue.
  std::chrono::milliseconds retry_delay{200};
  std::chrono::milliseconds retry_jitter{100};

  // Whether waiting callers get the lock in order of arrival. If true, a call with a `wait` takes
  // a place in the lock's queue on the nodes, and is notified when its turn comes. If false, the
  // client polls, with the pauses above, and seldom gets the lock while other callers are queued.
  // Limits: the order is not guaranteed. The nodes may skip a client that was stopped for 5 s or
  //   lost its connections, and polling clients may go first (see PauseForPollers).
  // Several names: the call queues for one name at a time, and holds none meanwhile. The call may
  //   never succeed if the names are never free together.
  //
  // The client polls regardless of this option:
  //   - if the Redis user lacks the permissions for fair waiting (docs/advanced/security.md);
  //   - with `max_attempts` or `firing`;
  //   - on a cluster before Redis 7.0;
  //   - on a service that requires all keys to be in one slot.
  bool fair = true;

  // If false, this caller's release hands the lock to the next waiter at once, whatever
  // `ClientOptions::pause_for_pollers` says. The releases of readers and permits never pause.
  bool gives_way = true;

  // Whether the client extends the lock by itself: by `ttl`, after each third of the ttl, until the
  // lock is released or lost, or has been held for `max_hold`. A failed extension is tried again
  // while there is time. Extensions also repair the lock on nodes that lack it, as after a restart.
  //
  // `max_hold` requires `auto_extend`; 0 means no limit. It lowers a `ttl` that has its default
  // value, and must not be shorter than any other. The last automatic extension does not go beyond
  // `max_hold`. Then the lock expires and is lost, unless Extend is called.
  bool auto_extend = false;
  std::chrono::milliseconds max_hold{0};

  // Set this field for a job that many machines start but only one machine may run. The lock is
  // then granted once for each instant.
  // Limits: one name.
  std::optional<Firing> firing = {};

  // Whether the caller is a reader. Any number of readers hold the lock together. A caller without
  // this option is a writer, and holds it alone. While a writer waits, new readers wait behind it,
  // so a reader must not wait for the same lock a second time. See also holdfast/shared_mutex.h.
  // Limits: not with `max_holders` or `firing`. A writer that polls holds readers back for at most
  //   5 s after each attempt. Readers and permits need two more ACL permissions.
  bool shared = false;

  // If not 0, the caller asks for one of `max_holders` permits, and `Lock::slot` returns the
  // permit's number. The nodes store `max_holders`, and refuse a caller with a different value
  // (IsMisconfigured), until `Client::Resize` changes the value or no permit was used for a week.
  // Permits exclude readers and writers of the same name. See also holdfast/semaphore.h.
  // Limits: at most kMaxPermits; one name; not with `shared` or `firing`.
  int max_holders = 0;

  // A `wait` below kWaitForever outlasts a refused certificate, which may be replaced meanwhile.
  // With this option it ends at once, as an endless wait does, unless the client has reached the
  // server before. Use it for a long default wait that your user has not chosen.
  bool ends_at_refused_certificate = false;

  // If not 0, the lock stays taken for this long after its grant, with or without a living holder:
  // 10 ms to kMaxKeepFor. The call succeeds only once a quorum has confirmed that. The other nodes
  // get 1 s to connect, and 1 s to confirm it too (Observer::OnKeptWithoutSpare). `Lock::Release`
  // ends the lock at once. `Lock::Finish` and the destructor let it expire at the end of this time,
  // or release it if the time is over.
  // Limits: exclusive locks only, without `firing`. `Lock::valid_for` and automatic extension still
  //   count by `ttl`, because a server that loses its data forgets the lock (docs/guarantees.md).
  std::chrono::milliseconds keep_for{0};

  // If not empty, others see this text as the holder, instead of `ClientOptions::owner`, whose
  // limits apply. It costs a round trip. The text is copied when the operation starts.
  std::string_view owner = {};
};
static_assert(std::is_trivially_destructible_v<AcquireOptions>);

namespace detail {

inline constexpr std::chrono::milliseconds kShortestTtl{10};

// Returns the ttl of a lock with this `max_hold`, for a caller that has not set one.
constexpr std::chrono::milliseconds DefaultTtlWithin(std::chrono::milliseconds default_ttl,
                                                     std::chrono::milliseconds max_hold) {
  if (max_hold.count() <= 0 || max_hold >= default_ttl) return default_ttl;
  return max_hold < kShortestTtl ? kShortestTtl : max_hold;
}

// The same for options that do not record whether `ttl` was set: its default value counts as unset.
constexpr std::chrono::milliseconds TtlWithin(
    std::chrono::milliseconds ttl, std::chrono::milliseconds max_hold,
    std::chrono::milliseconds default_ttl = AcquireOptions{}.ttl) {
  return ttl == default_ttl ? DefaultTtlWithin(ttl, max_hold) : ttl;
}

}  // namespace detail

}  // namespace holdfast

#endif  // HOLDFAST_OPTIONS_H_
