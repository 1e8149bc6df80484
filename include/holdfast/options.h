// The options of a client, and the options of a single Acquire call.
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

// Whether a lock's queue pauses now and then, so that clients that poll can get the lock. A
// released lock passes directly to the next waiter in its queue, so a client that polls instead of
// queueing never finds it free. A pause leaves the lock free for 300 ms every 9 s
// (docs/advanced/locks.md, Pauses for clients that poll).
enum class PauseForPollers : std::uint8_t {
  // Pauses only if there is a sign that some client polls. The signs are that a Holdfast client has
  // polled for the lock, another lock library was seen holding it, `key_prefix` is empty, or an
  // older version of Holdfast has used the server.
  kAuto,
  // Always pauses. Use this if another lock library has the same `key_prefix`.
  kAlways,
  // Never pauses, so clients that poll get the lock only when nobody is queued.
  kNever,
};

// Controls the warning about clients that use different key prefixes, and so do not exclude each
// other. The servers keep a list of the prefixes in use. If a client has the default prefix and
// finds another one in that list, it calls `Observer::OnNodeWarning` once.
struct PrefixCheck {
  // The value of `key_prefix` that counts as the default. Only a client with this prefix warns.
  // nullopt turns the warning off, as `keyPrefix` in a configuration file does.
  std::optional<std::string> implied = "lock:";

  // Whether the client adds its key prefix to the servers' list of the prefixes in use. A
  // `read_only` client never does.
  bool records = true;

  // The words that follow "set" in the warning's advice. Change them if the users of your program
  // set the key prefix by another name, such as a flag.
  std::string setting = "`key_prefix` and reset `prefix_check.implied`";
};

// How settings are spelled in error messages and warnings, so that the advice matches the way in
// which your users configure the client.
enum class SettingStyle : std::uint8_t {
  kMembers,  // As the C++ fields: `max_ttl`.
  kKeys,     // As in a configuration file, and in C and Python: `maxTtl`.
  kFlags,    // As on the command line: --max-ttl.
  // As in Node.js: like kKeys, but the options of single calls are in camel case too (`maxHold`).
  kCamelCase,
};

// The options of a lock client, for `BlockingClient::Create` and `Client::Create`. Most programs
// set only `nodes`. Create copies the options, and fails with kInvalidArgument if a value is out of
// bounds.
//
// A client holds a lock once a quorum of the servers, normally a majority, has granted it. An
// independent server, a Sentinel group and a seat of a cluster (see `seats`) each count as one
// server. Identifiers and messages call such a unit a "node".
//
// These options must be the same in all clients of the same servers: `nodes`, `clusters`, the names
// of `sentinel_groups`, `seats`, `groups`, `tolerate_forgetful`, `max_ttl` and `membership`.
// (Clients of one cluster may list different servers of it.) The servers store these options, and
// refuse a client that is configured differently (docs/advanced/servers.md, Changing the servers).
//
// `key_prefix` must be the same as well, because clients with different prefixes do not exclude
// each other. A different prefix causes at most a warning (see `prefix_check`). `drift_factor`
// should also be the same.
struct ClientOptions {
  // The URLs of the Redis servers, such as "redis://localhost" (holdfast/endpoint.h). Each URL must
  // lead to a different, independent server. `nodes`, `clusters` and `sentinel_groups` together
  // must have 1 to 15 entries. Host names are resolved again for each connection.
  std::vector<std::string> nodes = {};

  // The Redis Clusters to lock on, each given by the URLs of 1 to 100 of its servers. One of these
  // servers must be reachable, so that the client can find the others.
  //
  // If you give one cluster and no other servers, each lock is stored in several of its hash slots
  // (see `seats`). Otherwise, each cluster counts as one server, like an entry of `nodes`. See
  // docs/advanced/cluster.md.
  //
  // The credentials and the use of TLS in the URLs apply to all servers of the cluster, so they
  // should be the same in all its URLs. The client connects to the addresses that the cluster
  // announces, and certificates must be valid for these addresses. Behind NAT, set
  // `cluster-announce-ip` and similar options.
  std::vector<std::vector<std::string>> clusters = {};

  // The number of hash slots in which a single Redis Cluster stores each lock, 1 to 7. Holdfast
  // calls these fixed slots "seats", and treats each like an independent server: the master that
  // owns the slot grants or refuses the lock. Change `seats` only while no client is running
  // (docs/advanced/cluster.md, Seats and groups).
  int seats = 3;

  // The number of separate sets of `seats` in a single Redis Cluster, 1 to 16. More groups spread
  // the locks over more masters, but each seat needs a connection. The hash tag of a lock's name
  // selects its group, or the whole name does if it has no tag. Names that you lock together must
  // belong to the same group. Change `groups` only while no client is running.
  int groups = 1;

  // A function that selects the servers that this client may use for locks
  // (holdfast/node_filter.h). If it is empty, all servers are used.
  //
  // With independent servers, an excluded server counts as if it were not listed, so all clients
  // must have the same filter. If the filter excludes all servers, Create fails with
  // kInvalidArgument.
  //
  // With a cluster, the filter affects only this client. The client gets no locks from the seats on
  // an excluded master, but still needs the same number of seats for a quorum. If too few seats
  // remain, locks fail with IsMisconfigured, and the error names the excluded masters. The client
  // still connects to those masters, because it needs their counters for fencing tokens after a
  // failover.
  NodeFilter node_filter = {};

  // The zone of each server, such as its data center, which `node_filter` sees as `NodeInfo::zone`.
  // The keys are `host:port`, as written in the URLs or as the cluster announces them.
  std::map<std::string, std::string> zones = {};

  // The cluster's `cluster-node-timeout`, for clusters whose servers refuse CONFIG GET. It is at
  // most 10 min, and must be the same in all clients. If a server reports a longer time, the longer
  // time applies. With 0, the client uses the time that the server reports, or else the default of
  // Redis, 15 s.
  std::chrono::milliseconds cluster_node_timeout{0};

  // The certificates and other TLS settings for servers whose URL begins with `rediss://`.
  TlsOptions tls = {};

  // The name that CLIENT LIST shows for this client's connections, in printable ASCII without
  // spaces. If it is empty, the connections have no name.
  std::string client_name = {};

  // The server or cluster for caches and for the ordinary Redis commands of `Client::redis()`.
  // Example:
  //
  //   .cache = RedisOptions{.url = "redis://d/3"}
  //
  // If this option is not set and the locks are on a single server, cluster or Sentinel group, the
  // cache uses that too, with this client's `tls`, `credentials`, `client_name` and
  // `connect_timeout`. All other options have the defaults of RedisOptions, including
  // `command_timeout` (5 s). If you set this option, it inherits nothing from the lock client.
  //
  // A cache that shares a server with locks needs a prefix that overlaps neither `key_prefix` nor
  // `holdfast:`, and must not clear the whole database.
  std::optional<RedisOptions> cache = {};

  // The prefix that turns a lock's name into its Redis key, at most 1 KiB. If it is empty, the keys
  // are equal to the names, as in other Redlock libraries. (On a cluster, a hash tag that selects
  // the slot always comes before the prefix.)
  std::string key_prefix = "lock:";

  // The description of this client that other callers see when it holds a lock. It has at most 256
  // bytes and no control characters. If it is empty, they see `host:pid`, followed by `label`.
  std::string owner = {};

  // A string that is appended to the default `owner` of `host:pid`, such as the name of your
  // service. It has at most 100 bytes and no control characters, and is not used if `owner` is set.
  std::string label = {};

  // The longest TTL that a lock may have, 10 ms to 24 h. It is also the length of a quarantine: a
  // server that may have lost locks, for example in a restart, grants no new locks for this long,
  // so that the lost ones have expired by then.
  std::chrono::milliseconds max_ttl{30'000};

  // The time limit for each attempt to connect to a server, 1 ms to 1 h. It covers name resolution,
  // connecting and the handshake together.
  std::chrono::milliseconds connect_timeout{5'000};

  // How long the client waits for a server's reply to a command, 1 ms to 1 h. After this time, the
  // server counts as unresponsive for that request, and the client reconnects to it. A single
  // attempt to acquire a lock therefore never waits longer for replies.
  std::chrono::milliseconds command_timeout{2'000};

  // How much faster than the client's clock a server's clock may run, as a fraction from 0 to 0.5.
  // To allow for that, the client considers a lock valid for its TTL minus this fraction of the TTL
  // and another 2 ms.
  double drift_factor = 0.01;

  // How many of several servers may lose their data within one TTL without the risk that two
  // clients hold the same lock. A server loses its data in a crash without persistence or a
  // FLUSHALL, for example. On a cluster, the number counts seats.
  //
  // The price is a larger quorum. With N servers and a value of f, a lock needs ceil((N+f+1)/2)
  // servers instead of N/2+1, which must not exceed N. For example, with 5 servers and a value of
  // 1, 4 servers must be up.
  int tolerate_forgetful = 0;

  // Whether locks get fencing tokens (`Lock::fence`). If this is false, the token is always 0. If
  // you use the fencing tokens of a lock, all clients that acquire that lock must have this option
  // on. For some names, such as contended ones, fencing costs a second key in Redis, which stays
  // until an hour after the name's last use.
  bool fencing = true;

  // Whether a server that writes every change to disk may grant locks right after a restart. Other
  // servers first wait for `max_ttl`, because they may have lost locks.
  //
  // The server must report `appendonly yes`, `appendfsync always` and `no-appendfsync-on-rewrite
  // no` before and after the restart, must have had no replicas, and must still have its data. The
  // servers of a cluster always wait, and so does Redis 8 or later with `io-threads` above 1.
  bool trust_persistence = true;

  // Declares that empty servers are new, so that they grant locks at once. Normally, an empty
  // server first waits for `max_ttl`, because it may have lost locks. This option also ends that
  // wait if other clients have already begun it.
  //
  // Use it only for a first start, and for tests. If it stays set, a server that has lost its data
  // grants locks at once, and two clients can hold the same lock. Prefer InitServers
  // (holdfast/sync/init.h), which checks that the servers are unused. The option has no effect on a
  // server that has run FLUSHALL, FLUSHDB or SWAPDB since its start.
  bool new_installation = false;

  // A name for this set of servers, 1 to 512 bytes, which all its clients must share. Set it if
  // clients reach the same servers at different addresses, because the servers refuse a client
  // whose list of addresses differs.
  //
  // If it is empty, the sorted addresses of `nodes` and of each of `clusters` serve as the name. A
  // single cluster has the name "cluster", because its clients may list different servers. The
  // address of a single server is not compared.
  std::string membership = {};

  // An object that is notified of events such as outages and lost locks (holdfast/observer.h). It
  // may be null.
  std::shared_ptr<Observer> observer = {};

  // Makes this a client that only inspects and lists locks and jobs. Calls that acquire, remove or
  // change something fail with kInvalidArgument.
  //
  // An ordinary client stores its list of servers on each empty server that it reaches, so one
  // mistyped URL would set up the other servers with the wrong list. A read-only client writes
  // nothing to an empty server, unless `new_installation` is set. It treats such a server as
  // unresponsive until another client has set it up.
  bool read_only = false;

  // The masters that the client finds through Redis Sentinel. Each group of a master and its
  // replicas counts as one server, like an entry of `nodes`, and grants no locks for some time
  // after a failover (docs/advanced/servers.md, Sentinel). If a group's replication settings would
  // allow two holders of a lock, the client refuses to use it (IsMisconfigured). `node_filter` does
  // not apply to these groups.
  std::vector<SentinelGroup> sentinel_groups = {};

  // A function that supplies credentials that change, such as rotated passwords
  // (holdfast/credentials.h). Its result replaces the passwords in the URLs of `nodes` and
  // `clusters`, and those for the Redis servers of `sentinel_groups`.
  CredentialsProvider credentials = {};

  // The names of warnings about the servers that you want to silence, such as "eviction". Use it
  // for problems that you cannot fix. The client leaves these warnings out of
  // `NodeStatus::warning`. For the names, see docs/reference/configuration.md, Warnings.
  std::vector<std::string> acknowledged_warnings = {};

  // Whether this client, when it releases a lock, may briefly leave it free for clients that poll
  // instead of passing it to the next waiter in the queue. Clients need not agree on this option,
  // but kAlways and kNever are reliable only if all clients of a lock use the same value.
  PauseForPollers pause_for_pollers = PauseForPollers::kAuto;

  // For internal use: replaces the network with simulated servers. Only `testing::InMemoryNodes`
  // (holdfast/testing.h) sets this.
  std::shared_ptr<detail::Connector> connector = {};

  // Controls the warning that other clients of the same servers use a different `key_prefix`.
  PrefixCheck prefix_check = {};

  // How this client's error messages and warnings spell the names of settings.
  SettingStyle setting_style = SettingStyle::kMembers;

  // A function that maps a lock's name to its label in `Stats::per_label`, such as "order:42" to
  // "order". For a lock with several names, it gets the first name in byte order. It runs on the
  // client's executor when a call of Acquire ends, and must be short and must not use the client.
  // Limits: there can be 100 labels of up to 128 bytes each. Beyond these limits, or if the
  //   function throws, the label is "other".
  std::function<std::string(std::string_view name)> metric_label = {};

  // Whether the client polls briefly for a reply before it sleeps, which trades CPU time for
  // latency. It does so only while calls are frequent and replies are fast
  // (docs/advanced/performance.md, Busy polling). Other handlers of the executor run between the
  // polls. Each poll is a handler too, so io_context::poll() may return later.
  bool busy_poll = true;

  // Declares that a failover loses no data, so that holders keep their locks through it. Set this
  // only if each server of `nodes` is stopped before its replica is promoted, and the replica has
  // all its writes. A failover then blocks new locks for only 2 s, and no run of a job is refused.
  // If a failover does lose a lock, two clients can hold it (docs/production.md, Failovers).
  //
  // Set this in all clients. It has no effect on `clusters` and `sentinel_groups`.
  bool trust_failover = false;

  // For internal use: the servers that an earlier client has discovered in its clusters. Only the
  // `holdfast` command sets this, because it creates a client for each run of a job.
  std::shared_ptr<detail::ClusterHints> cluster_hints = {};

  // The shortest TTL of a lock that is extended automatically, from 0 (no minimum) to `max_ttl`.
  // With 30 s, holders survive a failover (docs/production.md, Failovers). In return, a crashed
  // holder blocks others for that long.
  //
  // It raises the TTL of Atomize, mutexes, semaphores, leaders, jobs and GetOrCompute, and of
  // Acquire and TakeOver with `auto_extend`, but not beyond their `max_hold`.
  std::chrono::milliseconds min_ttl{0};
};

// The longest `AcquireOptions::wait`, a year. In practice it means no limit.
inline constexpr std::chrono::milliseconds kWaitForever = std::chrono::hours(24 * 365);

// The longest `AcquireOptions::keep_for`, 30 days.
inline constexpr std::chrono::milliseconds kMaxKeepFor = std::chrono::hours(30 * 24);

// The largest number of permits that a semaphore may have (`AcquireOptions::max_holders`).
inline constexpr int kMaxPermits = 1'000;

// The policy for a job that is due while its previous run is still in progress, on any machine.
enum class Overlap : std::uint8_t {
  kSkip,   // The new run is skipped: the call fails at once with IsHeldByOther.
  kQueue,  // The new run waits for the previous run to end, for up to `AcquireOptions::wait`.
  // The new run starts beside the previous one. The job's lock is held only until a run begins, so
  // a run has no lock to lose. Lock::lost() fires only when `AcquireOptions::max_hold` is over or
  // the Lock is released, and Lock::Extend does nothing. Lock::Release waits until the run's
  // outcome is recorded, for no longer than any release, and succeeds even if recording fails.
  kAllow,
};

// Which runs a scheduler catches up on, after they were missed because no scheduler was running or
// too few servers were up. Only scheduled times of the last 31 days are caught up. If the servers
// may have lost their run records in a restart, times before that restart are caught up only with
// Unknown::kRun. A new or changed schedule has no missed runs.
enum class Missed : std::uint8_t {
  kNone,    // As kLatest, but a run that is more than a minute late does not start.
  kLatest,  // The job runs once, for the latest scheduled time that was missed.
  kAll,     // The job runs for each of the last 100 missed times, one after the other.
};

// What to do if it is unknown whether a job has already run, because Redis may have lost the record
// of that run in a restart or failover.
enum class Unknown : std::uint8_t {
  // The run is refused, so the job may not run at all for this scheduled time.
  kSkip,
  // One caller runs the job as soon as the servers grant locks again, so it may run twice.
  kRun,
};

// What has started a run of a job.
enum class Trigger : std::uint8_t {
  kSchedule,  // A scheduler, which gives all machines the same planned time.
  kTimer,     // A machine's own timer, such as cron, or an operator. The time is that of the start.
  kRepeat,    // An operator who repeats an earlier run. It never replaces a scheduled run.
};

// One scheduled run of a job that many machines start but only one machine may run. The servers
// record the scheduled times for which each job has run (docs/cron.md). To run a function this way,
// see holdfast/sync/run_once.h.
//
// Acquire fails with IsAlreadyRun in these cases:
//   - A caller already got the lock for this scheduled time or a later one.
//   - A caller already got the lock for a scheduled time that is less than `apart` earlier.
//   - The job is paused (`holdfast jobs pause`).
//
// If you get the lock but do not start the job, call Lock::NotRun().
struct Firing {
  // A time of the system clock, in milliseconds since 1970.
  using Time = std::chrono::sys_time<std::chrono::milliseconds>;

  // The scheduled time of the run, or its start time if there is no schedule. It may be at most 31
  // days in the past and 1 s in the future.
  //
  // A server that may have lost data, as in a restart, cannot tell whether earlier runs took place.
  // So it refuses times up to the start of its quarantine plus `apart` and 2 s, unless `unknown` is
  // kRun (docs/cron.md, A lost run or a repeated run).
  Time instant{};

  // Two runs whose times (`instant`) differ by less than this count as the same run. Set it if each
  // machine starts the job by its own clock, to a little more than the spread of their start times.
  // It must be the same on all machines, and at most a year.
  std::chrono::milliseconds apart{0};

  // What happens if the job's previous run is still in progress. RunOnce, Scheduler and the
  // `holdfast` command default to kSkip instead of kQueue.
  Overlap overlap = Overlap::kQueue;

  // Marks this call as catching up on a missed run. Set it to the latest scheduled time that has
  // passed, which must not be earlier than `instant`. A job that is new to the servers has missed
  // nothing, so they record it as having run up to this time, and the call fails with IsAlreadyRun.
  std::optional<Time> catch_up_to = {};

  // What happens if Redis may have lost the record of this run in a restart or failover. With kRun,
  // the job runs anyway, and Lock::may_repeat reports that the run may be a repeat.
  Unknown unknown = Unknown::kSkip;

  // Whether the call also waits out a quarantine, the time after a restart or failover in which a
  // server grants no locks. If this is true and a quarantine blocks the lock, a non-zero
  // `AcquireOptions::wait` counts from the end of the quarantine.
  bool waits_for_quarantine = false;

  // What has started this run, as recorded in the job's history. Set it to kTimer if you read
  // `instant` from the clock instead of a schedule.
  Trigger trigger = Trigger::kSchedule;
};

// The options of one Acquire or TakeOver call. By default, the call tries once, and the lock
// expires after 10 s. The struct owns no memory, so that it is safe to write in braces in a
// `co_await` expression with gcc 12 (see Client).
struct AcquireOptions {
  // How long the lock lasts unless it is extended, from 10 ms to `ClientOptions::max_ttl` (by
  // default 30 s). With `auto_extend`, it is raised to at least `ClientOptions::min_ttl`.
  //
  // The time counts from the client's last request to the servers. So if the call had to wait in
  // the queue, up to about a quarter of the TTL may already be over when Acquire completes.
  // `Lock::valid_for` returns the time that is left.
  std::chrono::milliseconds ttl{10'000};

  // How long the call may wait for the lock, up to kWaitForever. If other clients hold the lock all
  // that time, the error is IsHeldByOther. With 0, the call makes a single attempt, which ends
  // after `ClientOptions::command_timeout` at the latest.
  std::chrono::milliseconds wait{0};

  // The largest number of attempts to acquire the lock within `wait`, or 0 for no limit. If the
  // limit is reached, the call fails with the error of the last attempt. A call with a limit polls
  // instead of joining the lock's queue.
  int max_attempts = 0;

  // The pause between two attempts to acquire the lock, 1 ms to 1 h, which `retry_jitter` varies.
  // It applies while the client polls or too few servers reply, but not while it waits in the
  // lock's queue.
  std::chrono::milliseconds retry_delay{200};

  // The largest random time that is added to or subtracted from each `retry_delay`, 0 to 1 h. A
  // jitter that is larger than the delay counts as equal to the delay.
  std::chrono::milliseconds retry_jitter{100};

  // Whether waiting callers get the lock in order of arrival. If true, a call with a `wait` joins
  // the lock's queue in Redis, and is notified when its turn comes. If false, the client polls
  // every `retry_delay`, and seldom gets the lock while other callers are queued.
  // Limits: the order is not guaranteed. The servers may skip a client that was stopped for 5 s or
  //   lost its connections, and polling clients may go first (see PauseForPollers).
  // Several names: the call queues for one name at a time, and holds none meanwhile. The call may
  //   never succeed if the names are never free together.
  //
  // The client polls regardless of this option:
  //   - if the Redis user lacks the ACL permissions for fair waiting (docs/advanced/security.md);
  //   - with `max_attempts` or `firing`;
  //   - on a cluster before Redis 7.0;
  //   - on a service that requires all keys to be in one slot.
  bool fair = true;

  // Whether the release of this lock may briefly leave it free for clients that poll (see
  // PauseForPollers). If false, the release passes the lock to the next waiter at once, whatever
  // `ClientOptions::pause_for_pollers` says. Releasing a read lock or a permit never causes such a
  // pause.
  bool gives_way = true;

  // Whether the client keeps extending the lock in the background, until it is released or lost, or
  // has been held for `max_hold`. After each third of the TTL, the client extends the lock to a
  // full `ttl`, and it retries a failed extension while there is time. An extension also restores
  // the lock on servers that lack it, for example after a restart.
  bool auto_extend = false;

  // The longest time for which `auto_extend` keeps the lock, or 0 for no limit. It requires
  // `auto_extend`. After this time, the lock expires and is lost, unless you call Extend yourself.
  // If `ttl` has its default value, a shorter `max_hold` lowers it. With any other `ttl`,
  // `max_hold` must be at least as long.
  std::chrono::milliseconds max_hold{0};

  // Makes this the lock of one scheduled run of a job, which many machines start but only one may
  // run. The lock is then granted only once for each scheduled time.
  // Limits: the lock must have a single name.
  std::optional<Firing> firing = {};

  // Whether to acquire a read lock, which any number of readers can hold together. A caller without
  // this option is a writer, and holds the lock alone. While a writer waits, new readers wait
  // behind it, so a reader must not wait for the same lock a second time. See also
  // holdfast/shared_mutex.h.
  // Limits: it cannot be combined with `max_holders` or `firing`. A writer that polls holds readers
  //   back for at most 5 s after each attempt. Read locks and permits need two more ACL permissions
  //   (docs/advanced/security.md).
  bool shared = false;

  // If not 0, the lock is a semaphore with this many permits, and the caller asks for one of them.
  // `Lock::slot` returns the permit's number. The servers store `max_holders`, and refuse a caller
  // with a different value (IsMisconfigured), until `Client::Resize` changes the value or no permit
  // was used for a week. Permits exclude readers and writers of the same name. See also
  // holdfast/semaphore.h.
  // Limits: it is at most kMaxPermits, needs a single name, and cannot be combined with `shared` or
  //   `firing`.
  int max_holders = 0;

  // Whether a waiting call fails at once if a TLS certificate is refused. Normally, a call whose
  // `wait` is below kWaitForever keeps trying, because the certificate may be replaced meanwhile.
  // With this option, or with kWaitForever, it keeps trying only if the client has reached the
  // server before. Use it for a long default wait that your user has not chosen.
  bool ends_at_refused_certificate = false;

  // If not 0, the lock stays taken for this long after it was acquired, even if its holder exits.
  // The range is 10 ms to kMaxKeepFor. `Lock::Release` ends such a "kept" lock at once.
  // `Lock::Finish` and the destructor let it expire at the end of this time, or release it if the
  // time is already over.
  //
  // The call succeeds only once a quorum of the servers has confirmed the longer expiry. The other
  // servers get 1 s to connect, and 1 s to confirm it too (see Observer::OnKeptWithoutSpare).
  // Limits: it is only for exclusive locks without `firing`. `Lock::valid_for` and automatic
  //   extension still count by `ttl`, because a server that loses its data also loses the lock
  //   (docs/guarantees.md, Kept locks).
  std::chrono::milliseconds keep_for{0};

  // The description of the holder that other callers see for this lock, instead of
  // `ClientOptions::owner`. It has the same limits, and is not used if it is empty. Setting it
  // costs an extra round trip. The string is copied when the call starts.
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
